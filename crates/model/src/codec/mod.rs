//! The encodings of objects and commands, on disk and on the wire.
//!
//! The audit log hashes these bytes, so they cannot change. Kinds of object and command that the
//! first format lacked are encoded in its existing values, and only this module knows how.
//!
//! - **Each value has one encoding.** Every node encodes the previous objects of an audit entry
//!   from its own state, so one different byte would split the history hash of a mixed cluster.
//! - **An object is decoded only if it encodes to the same bytes again.**
//! - **A stored command is never encoded again.** Proposals and schedules keep what was sent.
//! - **At cluster version 1 nothing is unwrapped,** so that its log replays to the same state.

mod commands;
mod credentials;
mod ids;
mod lists;
mod objects;
mod proposals;
mod redact;
#[cfg(test)]
mod tests;
mod unknown_fields;

pub use commands::{Compound, Decoded, decode, without_expiry, without_key};
pub use credentials::PLATFORM_ORG;
pub use credentials::{platform_role, reserved_org};
pub use ids::IdKind;
pub(crate) use ids::tombstone_id;
pub use lists::{decode_selector, encode_selector};
pub use objects::{Fields, decode_tombstone};
pub use unknown_fields::deserialize_noting_unknown;
