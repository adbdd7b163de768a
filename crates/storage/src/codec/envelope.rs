//! The payload of a log entry at cluster version 1: `[version u16][named MessagePack]` of a command
//! with its envelope.

use bailiwick_model::command::Envelope;
use bytes::{BufMut, Bytes};

use super::strict;
use crate::fault::{Fault, FaultKind};
use crate::types::Payload;

/// The payload version of commands.
pub const ENVELOPE_VERSION: u16 = 1;

const PLACE: &str = "log entry envelope";

/// Encodes an envelope. The log, the peers and the state machine then share these bytes.
pub fn encode_envelope(envelope: &Envelope) -> Payload {
    let body = strict::to_named(envelope);
    let mut out = Vec::with_capacity(2 + body.len());
    out.put_u16(ENVELOPE_VERSION);
    out.extend_from_slice(&body);
    Payload(Bytes::from(out))
}

/// Decodes an envelope. An unknown version, an unknown field or trailing data is a fault, because
/// every replica must execute the same command or stop.
pub fn decode_envelope(payload: &Payload) -> Result<Envelope, Fault> {
    let Some((&version, body)) = payload.0.split_first_chunk::<2>() else {
        return Err(Fault::corrupt(PLACE, "the version is missing"));
    };
    match u16::from_be_bytes(version) {
        ENVELOPE_VERSION => strict::from_slice(PLACE, body),
        other => Err(Fault::new(
            FaultKind::Newer,
            PLACE,
            format_args!("unsupported payload version {other}"),
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use serde::Serialize;

    #[test]
    fn every_sample_command_survives_the_log() {
        for envelope in sample::envelopes() {
            assert_eq!(decode_envelope(&encode_envelope(&envelope)), Ok(envelope));
        }
    }

    #[test]
    fn an_unknown_field_halts_the_node() {
        #[derive(Serialize)]
        struct Later<'a> {
            #[serde(flatten)]
            envelope: &'a Envelope,
            urgency: u8,
        }
        let envelope = sample::envelope(1);
        let mut bytes = 1u16.to_be_bytes().to_vec();
        bytes.extend(rmp_serde::to_vec_named(&Later { envelope: &envelope, urgency: 9 }).unwrap());
        let fault = decode_envelope(&Payload::from_bytes(bytes.into())).unwrap_err();
        assert_eq!(fault.kind, FaultKind::Newer);
        assert!(fault.cause.contains("`urgency`"), "{fault}");
    }

    #[test]
    fn an_unknown_version_halts_the_node() {
        let mut bytes = encode_envelope(&sample::envelope(1)).bytes().to_vec();
        bytes[1] = 3;
        assert_eq!(
            decode_envelope(&Payload::from_bytes(bytes.into())).unwrap_err().kind,
            FaultKind::Newer
        );
        assert_eq!(
            decode_envelope(&Payload::from_bytes(Bytes::new())).unwrap_err().kind,
            FaultKind::Corrupt
        );
    }
}
