//! Scheduled changes.

use std::fmt;
use std::sync::Arc;

use bailiwick_policy::report::overview::ScheduleSummary;
use bailiwick_policy::schedule::Schedule;
use bailiwick_rpc::call::{PreviewBasis, ScheduleObjects};
use schemars::JsonSchema;
use serde::Serialize;

use super::time::Timestamp;

/// The stored fields of a scheduled change, without its content.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ScheduleFields {
    /// The revision at which the change was scheduled.
    pub id: u64,
    pub due: Timestamp,
    /// The time zone in which the author gave the time.
    pub time_zone: Option<Arc<str>>,
    /// `pending`, `done`, `failed` or `cancelled`.
    pub status: &'static str,
    pub command: String,
    /// The credential with which the change runs.
    pub credential: String,
    /// The holder of that credential. Null for a platform operator.
    pub user: Option<String>,
    pub reason: Option<Arc<str>>,
    /// Whether a second person approved the schedule.
    pub approved: bool,
    /// The code with which the run was rejected.
    pub failure_code: Option<Arc<str>>,
    pub failure_message: Option<Arc<str>>,
}

/// A scheduled change.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ScheduleRecord {
    #[serde(flatten)]
    pub fields: ScheduleFields,
    /// The change in words.
    pub change: String,
    /// The author's name.
    pub author: String,
    pub scheduled_at: Timestamp,
    /// Who set the status.
    pub status_by: Arc<str>,
    pub status_at: Timestamp,
    /// The revision that set the status. For `done`, it contains the change.
    pub status_revision: u64,
    /// The IDs of the objects that the change names, such as `store:north-7`. A list has the first
    /// 200 for each schedule. Absent in an overview, and if the nodes are too old.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub objects: Option<Vec<String>>,
    /// The number of those objects.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub objects_total: Option<u64>,
}

/// What a proposal or a schedule was planned for.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct BasisRecord {
    /// With whose rights it runs: `user:ID`, or the label of another credential.
    pub rights_of: String,
    /// The time for which it was planned.
    pub time: Timestamp,
}

impl From<PreviewBasis> for BasisRecord {
    fn from(basis: PreviewBasis) -> Self {
        Self { rights_of: basis.rights_of, time: basis.time.into() }
    }
}

impl fmt::Display for BasisRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "for {}, with the rights of {}", self.time, self.rights_of)
    }
}

impl ScheduleRecord {
    /// The records of some schedules. `objects` has the same order, or is empty if they are unknown.
    pub fn all(schedules: Vec<ScheduleSummary>, objects: Vec<ScheduleObjects>) -> Vec<Self> {
        let mut records: Vec<Self> = schedules.into_iter().map(Self::from).collect();
        for (record, objects) in records.iter_mut().zip(objects) {
            record.objects = Some(objects.ids);
            record.objects_total = Some(objects.total);
        }
        records
    }
}

impl From<&Schedule> for ScheduleFields {
    fn from(schedule: &Schedule) -> Self {
        Self {
            id: schedule.id.0,
            due: schedule.due.into(),
            time_zone: schedule.time_zone.clone(),
            status: schedule.status.as_str(),
            command: schedule.command.name().to_owned(),
            credential: schedule.credential.to_string(),
            user: schedule.user.as_ref().map(ToString::to_string),
            reason: schedule.reason.clone(),
            approved: schedule.approved,
            failure_code: schedule.failure.as_ref().map(|failure| failure.code.clone()),
            failure_message: schedule.failure.as_ref().map(|failure| failure.message.clone()),
        }
    }
}

impl From<ScheduleSummary> for ScheduleRecord {
    fn from(summary: ScheduleSummary) -> Self {
        let failure = summary.failure.map(|failure| (failure.code, failure.message));
        let (failure_code, failure_message) = failure.unzip();
        Self {
            fields: ScheduleFields {
                id: summary.id.0,
                due: summary.due.into(),
                time_zone: summary.time_zone,
                status: summary.status.as_str(),
                command: summary.command,
                credential: summary.credential.to_string(),
                user: summary.user.map(|user| user.to_string()),
                reason: summary.reason,
                approved: summary.approved,
                failure_code,
                failure_message,
            },
            change: summary.change,
            author: summary.author,
            scheduled_at: summary.meta.created_at.into(),
            status_by: summary.meta.updated_by,
            status_at: summary.meta.updated_at.into(),
            status_revision: summary.meta.revision.0,
            objects: None,
            objects_total: None,
        }
    }
}
