//! The encodings of keys and values, with one file for each kind of record. Tag numbers are
//! explicit and never reused, and `tests/golden` holds the bytes of every version.

pub(crate) mod audit;
pub(crate) mod audit_index;
pub(crate) mod audit_relations;
pub(crate) mod content;
pub(crate) mod log;
pub(crate) mod mark;
pub(crate) mod object;
pub(crate) mod redaction;
pub(crate) mod request;
pub(crate) mod rules;
pub(crate) mod usage;
pub(crate) mod vote;
pub(crate) mod watermark;

/// An upper bound for scans. It exceeds every key that begins with a tag or an eight-byte index.
pub(crate) const END: &[u8] = &[0xff; 24];
