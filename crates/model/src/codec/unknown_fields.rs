//! Finds the fields that decoding would ignore, for every format that must not ignore any.

use serde::{Deserialize, Deserializer};
use serde_ignored::Path;

/// Decodes a value, and returns it with the path of the first field that its type does not have.
pub fn deserialize_noting_unknown<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
    deserializer: D,
) -> Result<(T, Option<String>), D::Error> {
    let mut unknown = None;
    let value = serde_ignored::deserialize(deserializer, note_first(&mut unknown))?;
    Ok((value, unknown))
}

/// This function must not be generic. The callback is part of the deserializer's type, so with a
/// closure for each `T`, the decoders of all nested types would be compiled again for each.
fn note_first(unknown: &mut Option<String>) -> impl FnMut(Path<'_>) {
    move |path| {
        unknown.get_or_insert_with(|| path.to_string());
    }
}
