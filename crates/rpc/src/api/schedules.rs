//! The messages of `Reports::schedules`.

use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{OrgCode, Revision};
use bailiwick_policy::report::overview::{ScheduleSummary, schedules};
use bailiwick_policy::schedule::ScheduleId;
use bailiwick_policy::state::State;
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
    pub revision: Revision,
    pub staleness_ms: u64,
}

impl SchedulesReply {
    /// Reads the reply from a state. Returns `None` if the viewer does not see the organisation.
    pub fn read(
        state: &State,
        viewer: &Viewer,
        org: &OrgCode,
        id: Option<ScheduleId>,
    ) -> Option<Self> {
        let schedules = schedules(state, viewer, org, id)?;
        let records = &state.orgs.get(org)?.records;
        let selected = id.filter(|_| !schedules.is_empty()).and_then(|id| records.schedule(id));
        let command = selected.map(|(_, schedule)| Box::new(Command::clone(&schedule.command)));
        Some(Self { schedules, command, revision: state.revision, staleness_ms: 0 })
    }
}
