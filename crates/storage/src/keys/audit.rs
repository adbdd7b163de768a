//! Space `audit`: one row per revision. Key: revision, eight bytes, big-endian. Value: a frame
//! around `[head of the chain after this row, 32 bytes][row by position]`.
//!
//! The head of row n is `sha256(head of row n-1 ‖ version of the row ‖ row)`; the first row's
//! predecessor is zero.
//!
//! A redacted row has frame version 2, and keeps its original head: `[head][seal, 32 bytes]
//! [revision of the erasure u64][head after the erasure, 32 bytes][row by position]`. The seal is
//! `sha256(head of row n-1 ‖ version ‖ head ‖ everything after the seal)`.

use bailiwick_model::ids::Revision;
use bailiwick_model::outcome::AuditRow;
use sha2::{Digest, Sha256};

use crate::codec::{frame, strict};
use crate::fault::Fault;

const VERSION: u16 = 1;
const REDACTED_VERSION: u16 = 2;
const PLACE: &str = "audit";

/// A head of the hash chain, which covers all rows up to one revision.
pub(crate) type Head = [u8; 32];

/// A row with its place in the hash chain and its stored encoding.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Chained {
    /// The head after this row.
    pub head: Head,
    pub row: AuditRow,
    /// The encoded value.
    pub value: Vec<u8>,
    /// Set if the row is redacted.
    pub redaction: Option<Redaction>,
}

/// Identifies the audit row of an erasure.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ErasureRef {
    pub revision: Revision,
    /// The head after that row.
    pub head: Head,
}

/// What a redacted row has in place of a verifiable head.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Redaction {
    /// The last erasure that changed the row.
    pub erasure: ErasureRef,
    pub seal: Head,
}

pub(crate) fn key(revision: Revision) -> [u8; 8] {
    revision.0.to_be_bytes()
}

pub(crate) fn revision(key: &[u8]) -> Result<Revision, Fault> {
    let bytes = key
        .try_into()
        .map_err(|_length| Fault::corrupt(PLACE, "invalid key: expected a revision"))?;
    Ok(Revision(u64::from_be_bytes(bytes)))
}

/// Adds a row to the chain.
pub(crate) fn chain(previous: &Head, row: AuditRow) -> Chained {
    let body = strict::to_positional(&row);
    let head = link_hash(previous, VERSION, &body);
    let mut payload = Vec::with_capacity(32 + body.len());
    payload.extend_from_slice(&head);
    payload.extend_from_slice(&body);
    Chained { head, row, value: frame::wrap(VERSION, &payload), redaction: None }
}

/// The value of a redacted row, which lies between the heads `previous` and `head`.
pub(crate) fn redacted(
    previous: &Head,
    head: &Head,
    erasure: ErasureRef,
    row: &AuditRow,
) -> Vec<u8> {
    let revision = key(erasure.revision);
    let sealed = [revision.as_slice(), &erasure.head, &strict::to_positional(row)].concat();
    let seal = seal(previous, head, &sealed);
    frame::wrap(REDACTED_VERSION, &[head.as_slice(), &seal, &sealed].concat())
}

/// The head of a value, without decoding its row.
pub(crate) fn head(value: &[u8]) -> Result<Head, Fault> {
    Ok(split_head(value)?.1)
}

/// The redaction of a value, without decoding its row.
pub(crate) fn redaction(value: &[u8]) -> Result<Option<Redaction>, Fault> {
    let (version, _head, body) = split_head(value)?;
    Ok(split_redaction(version, body)?.0)
}

/// Decodes a row, and checks its checksum and key. [`follows`] checks its link in the chain.
pub(crate) fn decode(key: &[u8], value: &[u8]) -> Result<Chained, Fault> {
    let (version, head, body) = split_head(value)?;
    let (redaction, body) = split_redaction(version, body)?;
    let row: AuditRow = strict::from_slice(PLACE, body)?;
    if self::key(row.revision) != key {
        return Err(Fault::corrupt(
            PLACE,
            format_args!("the entry for revision {} is stored under the wrong key", row.revision),
        ));
    }
    Ok(Chained { head, row, value: value.to_vec(), redaction })
}

/// Whether a row's hash, or its seal if it is redacted, continues the chain from `previous`.
pub(crate) fn follows(previous: &Head, value: &[u8]) -> Result<bool, Fault> {
    let (version, head, body) = split_head(value)?;
    Ok(match body.split_first_chunk::<32>() {
        Some((stored, sealed)) if version == REDACTED_VERSION => {
            seal(previous, &head, sealed) == *stored
        }
        _intact => link_hash(previous, version, body) == head,
    })
}

fn split_redaction(version: u16, body: &[u8]) -> Result<(Option<Redaction>, &[u8]), Fault> {
    if version != REDACTED_VERSION {
        return Ok((None, body));
    }
    let truncated = || Fault::corrupt(PLACE, "truncated entry: the redaction is incomplete");
    let (seal, rest) = body.split_first_chunk::<32>().ok_or_else(truncated)?;
    let (revision, rest) = rest.split_first_chunk::<8>().ok_or_else(truncated)?;
    let (head, row) = rest.split_first_chunk::<32>().ok_or_else(truncated)?;
    let erasure = ErasureRef { revision: Revision(u64::from_be_bytes(*revision)), head: *head };
    Ok((Some(Redaction { erasure, seal: *seal }), row))
}

fn seal(previous: &Head, head: &Head, sealed: &[u8]) -> Head {
    link_hash(previous, REDACTED_VERSION, &[head.as_slice(), sealed].concat())
}

fn split_head(value: &[u8]) -> Result<(u16, Head, &[u8]), Fault> {
    let (version, payload) = frame::unwrap(PLACE, REDACTED_VERSION, value)?;
    let (head, body) = payload
        .split_first_chunk::<32>()
        .ok_or_else(|| Fault::corrupt(PLACE, "truncated entry: the chain hash is missing"))?;
    Ok((version, *head, body))
}

fn link_hash(previous: &Head, version: u16, body: &[u8]) -> Head {
    let mut hash = Sha256::new();
    hash.update(previous);
    hash.update(version.to_be_bytes());
    hash.update(body);
    hash.finalize().into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn rows_come_back_and_follow_their_head_alone(revision: u64, head: [u8; 32], other: [u8; 32]) {
            let chained = chain(&head, sample::audit_row(revision));
            prop_assert_eq!(decode(&key(Revision(revision)), &chained.value), Ok(chained.clone()));
            prop_assert_eq!(super::revision(&key(Revision(revision))), Ok(Revision(revision)));
            prop_assert_eq!(follows(&head, &chained.value), Ok(true));
            prop_assert_eq!(follows(&other, &chained.value), Ok(head == other));
        }
    }
}
