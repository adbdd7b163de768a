//! Encodings that later versions must still read: checksummed frames, strict decoding, and our own
//! records for Raft's types, because openraft's serialisation is not a stable format.

mod effects;
mod entry;
mod envelope;
pub mod frame;
mod payload;
pub(crate) mod record;
pub mod strict;

pub use effects::{
    EncodedStep, STEP_BYTES_MAX, STEP_INFLATED_BYTES_MAX, StepError, encode_effects,
};
pub(crate) use entry::verify_entry;
pub use entry::{decode_entry, encode_entry};
pub use envelope::{ENVELOPE_VERSION, decode_envelope, encode_envelope};
pub(crate) use payload::is_command;
pub use payload::{Logged, decode_payload};
