//! Converts between the engine's types and the released encodings.
//!
//! `Command`, `Object` and the types in them are released, so they cannot grow. Everything newer is
//! encoded in their existing values, on disk and on the wire. Only this module knows how.
//!
//! - **Each value has one encoding.** Every node encodes the previous objects of an audit entry
//!   from its own state, so one different byte would split the history hash of a mixed cluster.
//! - **An object is decoded only if it encodes to the same bytes again.**
//! - **A stored command is never encoded again.** Proposals and schedules keep what was sent.
//! - **At cluster version 1 nothing is unwrapped,** so that planning gives the released results.

mod commands;
mod credentials;
mod ids;
mod lists;
mod objects;
mod proposals;
mod redact;
pub mod released;
#[cfg(test)]
mod tests;
mod unknown_fields;

pub use commands::{Compound, Decoded, decode, without_expiry, without_key};
pub use credentials::PLATFORM_ORG;
pub use credentials::{platform_role, reserved_org};
pub use ids::IdKind;
pub(crate) use ids::tombstone_id;
pub use lists::{decode_selector, encode_selector};
pub use objects::{changes, deltas};
#[doc(hidden)]
pub use unknown_fields::deserialize_noting_unknown;
