//! Space `marks`, key `rules`: the version of the rules by which the entries of this log are
//! applied. A log without it is of the first version, which wrote none.

use crate::codec::{frame, strict};
use crate::fault::Fault;

/// Its key.
pub(crate) const KEY: &[u8] = b"rules";
/// The rules of logs without this row.
pub(crate) const FIRST: u32 = 1;

const VERSION: u16 = 1;

/// Its value.
pub(crate) fn value(rules: u32) -> Vec<u8> {
    frame::wrap(VERSION, &strict::to_named(&rules))
}

/// The version of a value.
pub(crate) fn decode(place: &str, value: &[u8]) -> Result<u32, Fault> {
    let (_version, payload) = frame::unwrap(place, VERSION, value)?;
    strict::from_slice(place, payload)
}
