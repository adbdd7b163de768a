//! Space `watermark`, key `state`: the position of the stored state in the log, with named fields.
//! It is written when the database is created and in every applied batch, so a missing one
//! indicates corruption.

use bailiwick_model::effects::EntryId;
use bailiwick_model::ids::{RequestId, Revision, Tick};
use bailiwick_model::version::{ClusterVersion, VersionRange};
use serde::{Deserialize, Serialize};

use super::audit::Head;
use crate::codec::record::{LogIdRecord, StoredMembershipRecord};
use crate::codec::{frame, strict};
use crate::fault::{Fault, FaultKind};
use crate::types::{LogId, StoredMembership};

pub(crate) const KEY: &[u8] = b"state";

const VERSION: u16 = 1;
const PLACE: &str = "watermark";

/// The position of a state in the log, and the state's fields that are not objects.
#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct Watermark {
    /// The last entry applied.
    pub applied: Option<LogId>,
    /// Voters and learners as of that entry.
    pub membership: StoredMembership,
    /// The revision after that entry.
    pub revision: Revision,
    /// The replicated time after that entry.
    pub tick: Tick,
    /// The head of the audit log's hash chain.
    pub history: Head,
    /// The number of rows in that chain.
    pub audit_rows: u64,
    /// No outcome of a request up to this one is kept.
    pub requests_floor: RequestId,
    /// The last entry of the snapshot from which this generation was built, if any.
    pub installed: Option<LogId>,
    /// The oldest revision whose audit row is kept, and the chain's head before it.
    pub audit_floor: (Revision, Head),
    /// The cluster version.
    pub cluster_version: ClusterVersion,
    /// The last entry whose effects were applied.
    pub last_entry: Option<EntryId>,
}

#[derive(Serialize, Deserialize)]
struct Record {
    applied: Option<LogIdRecord>,
    membership: StoredMembershipRecord,
    revision: Revision,
    tick: Tick,
    #[serde(with = "serde_bytes")]
    history: Head,
    audit_rows: u64,
    requests_floor: RequestId,
    installed: Option<LogIdRecord>,
    audit_floor: Revision,
    #[serde(with = "serde_bytes")]
    audit_floor_head: Head,
    // Both are absent at cluster version 1, whose format predates them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    cluster_version: Option<ClusterVersion>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    last_entry: Option<EntryId>,
}

pub(crate) fn value(mark: &Watermark) -> Vec<u8> {
    let record = Record {
        applied: mark.applied.map(LogIdRecord::from),
        membership: StoredMembershipRecord::from(&mark.membership),
        revision: mark.revision,
        tick: mark.tick,
        history: mark.history,
        audit_rows: mark.audit_rows,
        requests_floor: mark.requests_floor,
        installed: mark.installed.map(LogIdRecord::from),
        audit_floor: mark.audit_floor.0,
        audit_floor_head: mark.audit_floor.1,
        cluster_version: Some(mark.cluster_version).filter(|version| *version > ClusterVersion::V1),
        last_entry: mark.last_entry,
    };
    frame::wrap(VERSION, &strict::to_named(&record))
}

/// Decodes a watermark, and refuses a cluster version that this build does not support.
pub(crate) fn decode(value: &[u8]) -> Result<Watermark, Fault> {
    let (_version, payload) = frame::unwrap(PLACE, VERSION, value)?;
    let record: Record = strict::from_slice(PLACE, payload)?;

    let cluster_version = record.cluster_version.unwrap_or_default();
    let supported = VersionRange::SUPPORTED;
    if !supported.contains(cluster_version) {
        let cause =
            format_args!("unsupported cluster version {cluster_version} (supported: {supported})");
        return Err(Fault::new(FaultKind::Newer, PLACE, cause));
    }

    Ok(Watermark {
        applied: record.applied.map(LogId::from),
        membership: record.membership.into_stored(PLACE)?,
        revision: record.revision,
        tick: record.tick,
        history: record.history,
        audit_rows: record.audit_rows,
        requests_floor: record.requests_floor,
        installed: record.installed.map(LogId::from),
        audit_floor: (record.audit_floor, record.audit_floor_head),
        cluster_version,
        last_entry: record.last_entry,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use proptest::prelude::*;

    #[test]
    fn a_newer_cluster_version_is_refused() {
        let cluster_version = ClusterVersion(VersionRange::SUPPORTED.max.0 + 1);
        let fault = decode(&value(&Watermark { cluster_version, ..Watermark::default() }));
        assert_eq!(fault.unwrap_err().kind, FaultKind::Newer);
    }

    proptest! {
        #[test]
        fn a_watermark_comes_back(index: u64, revision: u64, tick: u64, history: [u8; 32], audit_rows: u64, floor: u128, last_entry: Option<u128>) {
            let mark = Watermark {
                applied: Some(sample::log_id(3, 1, index)),
                membership: sample::stored_membership(index),
                revision: Revision(revision),
                tick: Tick(tick),
                history,
                audit_rows,
                requests_floor: RequestId(floor),
                installed: None,
                audit_floor: (Revision(1), [0; 32]),
                cluster_version: last_entry.map_or(ClusterVersion::V1, |_| ClusterVersion::V2),
                last_entry: last_entry.map(EntryId),
            };
            prop_assert_eq!(decode(&value(&mark)), Ok(mark));
        }
    }
}
