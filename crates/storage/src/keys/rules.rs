//! Space `marks`, key `rules`: the rules version with which this log's commands are applied.

use crate::codec::{frame, strict};
use crate::fault::Fault;

pub(crate) const KEY: &[u8] = b"rules";
/// The version of a log without this key, which the first version did not write.
pub(crate) const FIRST: u32 = 1;

const VERSION: u16 = 1;

pub(crate) fn value(rules: u32) -> Vec<u8> {
    frame::wrap(VERSION, &strict::to_named(&rules))
}

pub(crate) fn decode(place: &str, value: &[u8]) -> Result<u32, Fault> {
    let (_version, payload) = frame::unwrap(place, VERSION, value)?;
    strict::from_slice(place, payload)
}
