//! The payload of a log entry from cluster version 2 on: `[version u16][positional MessagePack]`,
//! with the entry's position and its steps. Each step is encoded on its own, so that the planner
//! can reject one that is too large, and a large step is compressed.

use std::io::{Read, Write as _};
use std::sync::Arc;

use bailiwick_model::effects::{AuditHeader, Effects, Position, Step, Write};
use bailiwick_model::erasure::Erasure;
use bailiwick_model::ids::{RequestId, Tick};
use bailiwick_model::object::Object;
use bailiwick_model::outcome::Recorded;
use bailiwick_model::version::VersionRange;
use bytes::Bytes;
use flate2::Compression;
use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use super::strict;
use crate::fault::{Fault, FaultKind};
use crate::types::Payload;

/// The payload version of effects.
pub(super) const VERSION: u16 = 2;

/// Maximum size of the objects that one change writes, after compression.
///
/// Together with the changes that share its log entry, it must fit into a frame.
// limits.md: requests
pub const STEP_BYTES_MAX: usize = 6 * 1024 * 1024;

/// Maximum size of the objects that one change writes, before compression.
///
/// Bounds the memory that each node needs to apply the change.
// limits.md: requests
pub const STEP_INFLATED_BYTES_MAX: usize = 128 * 1024 * 1024;

/// A larger step is compressed.
const PLAIN_STEP_BYTES: usize = 64 * 1024;

const PLACE: &str = "log entry effects";

/// A step that fits into a log entry, and that every node can decode.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct EncodedStep {
    is_deflated: bool,
    bytes: ByteBuf,
    /// The size before compression. Only the encoder knows it.
    #[serde(skip)]
    inflated_len: usize,
}

/// Why a step cannot be logged.
#[derive(Debug, thiserror::Error)]
pub enum StepError {
    /// The step exceeds a size limit.
    #[error("{bytes} bytes in the Raft log, the limit is {limit}")]
    TooLarge { bytes: usize, limit: usize },
    /// The step would stop every node that tried to apply it.
    #[error(transparent)]
    Undecodable(Fault),
}

type EntryRecord = (Position, Vec<EncodedStep>);

#[derive(Serialize, Deserialize)]
struct StepRecord {
    tick: Tick,
    requests_floor: Option<RequestId>,
    audit: Option<AuditHeader>,
    writes: Vec<Write>,
    recorded: Option<(RequestId, Arc<Recorded>)>,
    forget: Vec<RequestId>,
    forget_upto: Option<RequestId>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    erasure: Option<Erasure>,
}

impl StepRecord {
    /// Also refuses an attachment or a record with an unknown kind or field, which would otherwise
    /// be applied as a tombstone.
    fn decode(bytes: &[u8]) -> Result<Self, Fault> {
        let record: Self = strict::from_slice(PLACE, bytes)?;

        let written = record.writes.iter().filter_map(|write| match write {
            Write::Put(object) => Some(object),
            Write::Remove(_) => None,
        });
        let rewritten = record.erasure.iter().flat_map(|erasure| &erasure.rewritten);
        match written.chain(rewritten).find(|object| object.is_undecodable()).map(Object::id) {
            Some(id) => Err(Fault::new(
                FaultKind::Newer,
                PLACE,
                format_args!("unknown kind or field in `{id}`"),
            )),
            None => Ok(record),
        }
    }
}

impl EncodedStep {
    /// Encodes a step, and verifies that it can be decoded.
    pub fn new(step: Step) -> Result<Self, StepError> {
        let Step { tick, requests_floor, audit, writes, recorded, forget, forget_upto, erasure } =
            step;
        let record = StepRecord {
            tick,
            requests_floor,
            audit,
            writes,
            recorded,
            forget,
            forget_upto,
            erasure,
        };

        let plain = strict::to_positional(&record);
        let inflated_len = plain.len();
        ensure_within(inflated_len, STEP_INFLATED_BYTES_MAX)?;
        StepRecord::decode(&plain).map_err(StepError::Undecodable)?;

        let is_deflated = inflated_len > PLAIN_STEP_BYTES;
        let bytes = if is_deflated { deflate(&plain) } else { plain };
        ensure_within(bytes.len(), STEP_BYTES_MAX)?;
        Ok(Self { is_deflated, bytes: bytes.into(), inflated_len })
    }

    /// The size of the step before compression.
    pub fn inflated_len(&self) -> usize {
        self.inflated_len
    }

    /// Decodes the step.
    pub fn decode(&self) -> Result<Step, Fault> {
        let record = if self.is_deflated {
            StepRecord::decode(&inflate(&self.bytes)?)?
        } else {
            StepRecord::decode(&self.bytes)?
        };

        let StepRecord {
            tick,
            requests_floor,
            audit,
            writes,
            recorded,
            forget,
            forget_upto,
            erasure,
        } = record;
        Ok(Step { tick, requests_floor, audit, writes, recorded, forget, forget_upto, erasure })
    }
}

/// Encodes the payload of a log entry.
pub fn encode_effects(position: Position, steps: Vec<EncodedStep>) -> Payload {
    let body = strict::to_positional::<EntryRecord>(&(position, steps));
    Payload(Bytes::from([VERSION.to_be_bytes().as_slice(), &body].concat()))
}

/// Decodes a payload without its version.
pub(super) fn decode(body: &[u8]) -> Result<Effects, Fault> {
    let (position, steps): EntryRecord = strict::from_slice(PLACE, body)?;

    let version = position.version;
    let supported = VersionRange::SUPPORTED;
    if !supported.contains(version) {
        let cause = format_args!("unsupported cluster version {version} (supported: {supported})");
        return Err(Fault::new(FaultKind::Newer, PLACE, cause));
    }

    let steps = steps.iter().map(EncodedStep::decode).collect::<Result<_, _>>()?;
    Ok(Effects { position, steps })
}

fn ensure_within(bytes: usize, limit: usize) -> Result<(), StepError> {
    if bytes > limit { Err(StepError::TooLarge { bytes, limit }) } else { Ok(()) }
}

fn deflate(plain: &[u8]) -> Vec<u8> {
    let mut encoder = DeflateEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(plain).and_then(|()| encoder.finish()).expect("a vector accepts all writes")
}

fn inflate(deflated: &[u8]) -> Result<Vec<u8>, Fault> {
    let mut plain = Vec::new();
    DeflateDecoder::new(deflated)
        .take(STEP_INFLATED_BYTES_MAX as u64 + 1)
        .read_to_end(&mut plain)
        .map_err(|error| Fault::corrupt(PLACE, error))?;
    ensure_within(plain.len(), STEP_INFLATED_BYTES_MAX)
        .map_err(|error| Fault::corrupt(PLACE, error))?;
    Ok(plain)
}

#[cfg(test)]
mod tests {
    use bailiwick_model::object::{Meta, Tombstone};
    use bailiwick_model::version::ClusterVersion;
    use proptest::prelude::*;

    use super::*;
    use crate::codec::{Logged, decode_payload};
    use crate::sample;

    fn step_with_stores(count: usize) -> Step {
        let store = |n| Write::Put(sample::store(&format!("s{n}"), "Store", true));
        Step { writes: (0..count).map(store).collect(), ..sample::effects().steps.remove(0) }
    }

    #[test]
    fn a_large_step_is_compressed_and_restored() {
        let step = step_with_stores(2_000);
        let encoded = EncodedStep::new(step.clone()).unwrap();
        assert!(encoded.is_deflated && encoded.bytes.len() < encoded.inflated_len / 4);
        assert_eq!(encoded.decode(), Ok(step));
    }

    #[test]
    fn a_step_that_is_too_large_after_compression_is_refused() {
        let mut step = step_with_stores(0);
        step.forget = (0..STEP_BYTES_MAX / 15).map(|_| RequestId(rand::random())).collect();
        let error = EncodedStep::new(step).unwrap_err();
        assert!(matches!(error, StepError::TooLarge { limit: STEP_BYTES_MAX, .. }), "{error}");
    }

    #[test]
    fn an_attachment_with_an_unknown_field_halts_the_node() {
        let step = |json: &str| {
            let what = format!("attachment:link:user:ann\n{json}").into();
            let link = Tombstone::new("acme".parse().unwrap(), what, Meta::default());
            Step { writes: vec![Write::Put(Object::Tombstone(link.into()))], ..step_with_stores(0) }
        };
        assert!(EncodedStep::new(step(r#"{"link":{"directory":"okta"}}"#)).is_ok());
        let error =
            EncodedStep::new(step(r#"{"link":{"directory":"okta","later":1}}"#)).unwrap_err();
        assert!(
            matches!(&error, StepError::Undecodable(it) if it.kind == FaultKind::Newer),
            "{error}"
        );
    }

    #[test]
    fn inflation_is_bounded() {
        let bytes = deflate(&vec![0; STEP_INFLATED_BYTES_MAX + 1]).into();
        let fault = EncodedStep { is_deflated: true, bytes, inflated_len: 0 }.decode().unwrap_err();
        assert!(fault.cause.contains("the limit is"), "{fault}");
    }

    #[test]
    fn an_unsupported_cluster_version_halts_the_node() {
        let position = sample::effects().position;
        let decode =
            |version| decode_payload(&encode_effects(Position { version, ..position }, Vec::new()));
        let newest = VersionRange::SUPPORTED.max;
        assert!(matches!(decode(newest), Ok(Logged::Effects(_))));
        assert_eq!(decode(ClusterVersion(newest.0 + 1)).unwrap_err().kind, FaultKind::Newer);
    }

    proptest! {
        #[test]
        fn arbitrary_bytes_do_not_panic(bytes: Vec<u8>) {
            let _ = decode(&bytes);
        }
    }
}
