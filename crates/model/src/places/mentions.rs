//! Finds the places that a message or a value names, whatever its kind.

use std::collections::BTreeSet;
use std::ops::Range;

use serde::Serialize;

use crate::place::Place;

/// The places that a text names as `zone:CODE`, `concept:CODE` or `store:CODE`, with their
/// positions.
pub fn in_text(text: &str) -> impl Iterator<Item = (Range<usize>, Place)> {
    text.match_indices(':').filter_map(move |(colon, _)| {
        let level = text.get(..colon)?.rsplit(|it: char| !it.is_ascii_alphabetic()).next();
        let level = level.filter(|level| ["zone", "concept", "store"].contains(level))?;
        let code = words(text.get(colon + 1..)?).next()?;

        let range = colon - level.len()..colon + 1 + code.len();
        let place = text.get(range.clone())?.parse().ok()?;
        Some((range, place))
    })
}

/// The places that a command or an object names in that way. The parents of a place are plain codes.
pub fn in_value(value: &impl Serialize) -> BTreeSet<Place> {
    in_text(&json(value)).map(|(_, place)| place).collect()
}

/// Every word of a command that could be the code of a place.
pub fn codes_in(value: &impl Serialize) -> BTreeSet<String> {
    BTreeSet::from_iter(words(&json(value))).into_iter().map(str::to_owned).collect()
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|it: char| !it.is_ascii_alphanumeric() && !matches!(it, '.' | '_' | '-'))
}

/// Commands and objects are plain data, so encoding them cannot fail.
fn json(value: &impl Serialize) -> String {
    serde_json::to_string(value).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_is_found_by_its_level_and_its_whole_code() {
        let text = "`user:é at store:a.b-1`: restore:x, zone:North; store: hours:concept:c/d";
        let found = Vec::from_iter(in_text(text).filter_map(|(range, _)| text.get(range)));
        assert_eq!(found, ["store:a.b-1", "zone:North", "concept:c"]);
    }
}
