//! A store selector travels as the `kind` of a `List::Only`. No row has such a kind, so a build
//! without selectors lists nothing.

use std::sync::Arc;

const SELECTOR: &str = "selector:";

pub fn encode_selector(text: &str) -> Arc<str> {
    format!("{SELECTOR}{text}").into()
}

/// Returns `None` for an ordinary kind.
pub fn decode_selector(kind: &str) -> Option<&str> {
    kind.strip_prefix(SELECTOR)
}
