//! Space `watermark`, keys `redaction` ‖ revision: the erasures whose audit rows are not all
//! rewritten yet. The value has named fields. It holds the user's data, and is never in a snapshot.

use bailiwick_model::erasure::Redactor;
use bailiwick_model::ids::Revision;
use serde::{Deserialize, Serialize};

use super::audit::{ErasureRef, Head};
use crate::codec::{frame, strict};
use crate::fault::Fault;
use crate::redaction::Job;

const PREFIX: &[u8] = b"redaction";
const VERSION: u16 = 1;
const PLACE: &str = "redaction";

#[derive(Serialize, Deserialize)]
struct Record {
    revision: Revision,
    #[serde(with = "serde_bytes")]
    head: Head,
    redactor: Redactor,
}

pub(crate) fn key(erasure: Revision) -> Vec<u8> {
    [PREFIX, &erasure.0.to_be_bytes()].concat()
}

pub(crate) fn value(job: &Job) -> Vec<u8> {
    let ErasureRef { revision, head } = job.erasure;
    let record = Record { revision, head, redactor: job.redactor.clone() };
    frame::wrap(VERSION, &strict::to_named(&record))
}

pub(crate) fn decode(value: &[u8]) -> Result<Job, Fault> {
    let (_version, payload) = frame::unwrap(PLACE, VERSION, value)?;
    let Record { revision, head, redactor } = strict::from_slice(PLACE, payload)?;
    Ok(Job { erasure: ErasureRef { revision, head }, redactor })
}
