//! The payload of a log entry: a command at cluster version 1, and effects from version 2 on.

use bailiwick_model::command::Envelope;
use bailiwick_model::effects::Effects;

use super::{decode_envelope, effects};
use crate::fault::Fault;
use crate::types::Payload;

/// A decoded payload.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Logged {
    /// A command that each node plans.
    Command(Box<Envelope>),
    /// What the leader has planned.
    Effects(Effects),
}

/// Decodes a payload strictly. A node halts at anything unknown instead of skipping it.
pub fn decode_payload(payload: &Payload) -> Result<Logged, Fault> {
    match effects_body(payload) {
        Some(body) => effects::decode(body).map(Logged::Effects),
        None => decode_envelope(payload).map(|envelope| Logged::Command(Box::new(envelope))),
    }
}

/// Whether applying a payload depends on the rules version.
pub(crate) fn is_command(payload: &Payload) -> bool {
    effects_body(payload).is_none()
}

fn effects_body(payload: &Payload) -> Option<&[u8]> {
    payload.0.strip_prefix(&effects::VERSION.to_be_bytes())
}
