//! Scheduled changes: commands that the leader runs at a later time. `plan` has the
//! rules. The JSON forms are stored, so they must never change.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::command::Command;
use crate::credential::Principal;
use crate::ids::{CredentialId, Tick, UserId};
use crate::name::abbreviate;
use crate::object::{CredentialKind, Delta};

/// Identifies a scheduled change. It is the revision at which the change was scheduled.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ScheduleId(pub u64);

/// A command that runs once, at its due time.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Schedule {
    pub id: ScheduleId,
    pub due: Tick,
    /// The time zone in which the author gave the time. It is only displayed.
    pub time_zone: Option<Arc<str>>,
    pub command: Arc<Command>,
    /// The credential that scheduled the change, and with which it runs.
    pub credential: CredentialId,
    /// The holder of that credential; `None` for a platform operator.
    pub user: Option<UserId>,
    pub reason: Option<Arc<str>>,
    /// Whether a second person approved the schedule.
    pub approved: bool,
    /// The record's `Meta` says who set the status, when, and at which revision.
    pub status: ScheduleStatus,
    /// Why the run failed. Cancelling a failed schedule keeps this.
    pub failure: Option<Failure>,
}

/// The progress of a scheduled change.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ScheduleStatus {
    Pending,
    Done,
    /// The run was rejected. This raises an alarm until the schedule is cancelled.
    Failed,
    Cancelled,
}

/// The rejection of a run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Failure {
    pub code: Arc<str>,
    pub message: Arc<str>,
}

/// A command about a scheduled change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum ScheduleCommand {
    Create(NewSchedule),
    /// Cancels a pending schedule, or dismisses a failed one.
    Cancel {
        id: ScheduleId,
    },
    /// Runs a due schedule. Only the leader submits this.
    Run {
        id: ScheduleId,
    },
    /// Records that a run was rejected. Only the leader submits this.
    Fail {
        id: ScheduleId,
        failure: Failure,
    },
}

/// A request to run a command later.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewSchedule {
    pub due: Tick,
    pub time_zone: Option<Arc<str>>,
    pub command: Box<Command>,
}

impl Schedule {
    /// Whether the holder of a credential of the schedule's organisation, or an operator, is the
    /// author. All operators count as one person.
    pub fn is_by(&self, kind: &CredentialKind) -> bool {
        self.is_made_by(&kind.into())
    }

    pub fn is_made_by(&self, principal: &Principal) -> bool {
        principal.is_person(self.user.as_ref())
    }
}

impl ScheduleStatus {
    /// Whether the schedule still waits for its time, or for someone to notice its failure.
    pub fn is_open(self) -> bool {
        matches!(self, Self::Pending | Self::Failed)
    }

    pub fn as_str(self) -> &'static str {
        match self {
            Self::Pending => "pending",
            Self::Done => "done",
            Self::Failed => "failed",
            Self::Cancelled => "cancelled",
        }
    }
}

/// The author's credential, if these changes are the run of a schedule. The audit log attributes
/// the run to it.
pub fn author_of_run(changes: &[Delta]) -> Option<CredentialId> {
    let mut schedules = changes.iter().filter_map(|it| it.after.as_ref()?.record()?.as_schedule());
    schedules.find(|it| it.status == ScheduleStatus::Done).map(|it| it.credential.clone())
}

impl fmt::Display for ScheduleId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl FromStr for ScheduleId {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let invalid = |_| format!("invalid schedule ID `{}`: expected a number", abbreviate(text));
        text.parse().map(Self).map_err(invalid)
    }
}
