//! Recently denied calls.

use bailiwick_policy::ids::Tick;
use bailiwick_rpc::api::{DeniesReply, DenyRow};
use serde::Serialize;

use super::time::Timestamp;

/// Denied calls, collected from all nodes.
#[derive(Clone, Debug, Serialize)]
pub struct DeniesReport {
    pub rows: Vec<DeniedCall>,
    pub answered_by: Vec<u64>,
    /// The nodes that did not answer. The calls that they denied are missing.
    pub silent: Vec<u64>,
    pub since: Tick,
    /// The number of denials that the nodes had no room to record.
    pub dropped: u64,
}

impl From<DeniesReply> for DeniesReport {
    fn from(DeniesReply { rows, answered_by, silent, since, dropped }: DeniesReply) -> Self {
        let rows = rows.into_iter().map(Into::into).collect();
        Self { rows, answered_by, silent, since, dropped }
    }
}

/// Denials with the same subject, method, path and reason.
#[derive(Clone, Debug, Serialize)]
pub struct DeniedCall {
    pub subject: String,
    pub method: String,
    pub path: String,
    pub reason: String,
    /// Whether the calls were permitted because the access group only observes.
    pub observed: bool,
    pub count: u64,
    pub first: Tick,
    pub last: Tick,
    pub first_time: Timestamp,
    pub last_time: Timestamp,
}

impl From<DenyRow> for DeniedCall {
    fn from(row: DenyRow) -> Self {
        let DenyRow { subject, method, path, reason, observed, count, first, last } = row;
        let (first_time, last_time) = (first.into(), last.into());
        Self { subject, method, path, reason, observed, count, first, last, first_time, last_time }
    }
}
