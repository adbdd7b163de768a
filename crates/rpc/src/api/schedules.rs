//! The messages of the read `schedules`.

use bailiwick_model::command::Command;
use bailiwick_model::ids::{ObjectId, OrgCode, Revision};
use bailiwick_model::report::overview::ScheduleSummary;
use bailiwick_model::schedule::ScheduleId;
use serde::{Deserialize, Serialize};

use super::At;

/// A request for the scheduled changes that the caller may see.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct SchedulesRequest {
    /// The organisation; by default the caller's own.
    pub org: Option<OrgCode>,
    /// Selects one schedule, and requests its command.
    pub id: Option<ScheduleId>,
    pub at: At,
}

/// Scheduled changes: failed ones, pending ones by due time, then finished ones, the latest first.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct SchedulesReply {
    pub schedules: Vec<ScheduleSummary>,
    /// The command of the schedule that the request selects.
    pub command: Option<Box<Command>>,
    /// The users whom a pending schedule or proposal would resume. Empty unless the caller may read
    /// the whole organisation.
    pub resumptions: Vec<ObjectId>,
    pub revision: Revision,
    pub staleness_ms: u64,
}
