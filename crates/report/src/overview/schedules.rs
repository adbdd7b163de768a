//! The scheduled changes that a viewer sees, in words.

use std::cmp::Reverse;

use bailiwick_decide::authority::visibility::{Viewer, Visibility, visible};
use bailiwick_model::ids::{OrgCode, Tick};
use bailiwick_model::moment::moment;
use bailiwick_model::mutation::EntryKind;
use bailiwick_model::object::{Record, RecordId};
use bailiwick_model::outcome::AuditRow;
pub use bailiwick_model::report::overview::ScheduleSummary;
use bailiwick_model::report::overview::{LISTED, Listed};
use bailiwick_model::schedule::{Schedule, ScheduleId, ScheduleStatus};
use bailiwick_model::state::State;

use super::names::Names;

/// The schedules that a viewer sees, or only the one with an ID. Failed ones come first, then
/// pending ones by due time, then finished ones, the latest first. Returns `None` if the
/// organisation does not exist for the viewer.
pub fn schedules(
    state: &State,
    viewer: &Viewer,
    org: &OrgCode,
    id: Option<ScheduleId>,
) -> Option<Vec<ScheduleSummary>> {
    if viewer.org().is_some_and(|own| own != org) {
        return None;
    }
    let visibility = Visibility::new(state, viewer);
    let names = Names::new(&visibility, org)?;
    let found = select(state, viewer, org, |schedule| id.is_none_or(|id| id == schedule.id));
    Some(found.into_iter().map(|(record, schedule)| summarize(record, schedule, &names)).collect())
}

/// The failed and pending schedules.
pub(super) fn open(state: &State, viewer: &Viewer, names: &Names<'_>) -> Listed<ScheduleSummary> {
    let found = select(state, viewer, &names.org.org.org, |schedule| schedule.status.is_open());
    let listed = found.iter().take(LISTED);
    let items = listed.map(|(record, schedule)| summarize(record, schedule, names)).collect();
    Listed { items, total: found.len() as u64 }
}

/// Describes an audit log entry that creates, cancels or runs a schedule, or records its failure.
pub(super) fn describe_entry(row: &AuditRow, names: &Names<'_>) -> Option<String> {
    let mut records = row.changes.iter().filter_map(|it| it.after.as_ref()?.record());
    let schedule = records.find_map(Record::as_schedule)?;
    let id = schedule.id;

    // A suspension or a revocation fails and rewrites schedules too.
    let is_side_effect = match schedule.status {
        ScheduleStatus::Pending => id.0 != row.revision.0,
        ScheduleStatus::Failed => row.kind() != Some(EntryKind::ScheduleFail),
        ScheduleStatus::Done | ScheduleStatus::Cancelled => false,
    };
    if is_side_effect {
        return None;
    }

    let change = names.describe(&schedule.command);
    Some(match schedule.status {
        ScheduleStatus::Pending => {
            format!("scheduled a change for {}: {change}", moment(schedule.due))
        }
        ScheduleStatus::Done => format!("ran schedule {id}: {change}"),
        ScheduleStatus::Failed => format!("could not run schedule {id}: {change}"),
        ScheduleStatus::Cancelled => format!("cancelled schedule {id}: {change}"),
    })
}

fn select<'a>(
    state: &'a State,
    viewer: &Viewer,
    org: &OrgCode,
    is_wanted: impl Fn(&Schedule) -> bool,
) -> Vec<(&'a Record, &'a Schedule)> {
    let is_visible = |id| visible(viewer, state, &RecordId::Schedule(id).object_id(org));
    let all = state.orgs.get(org).into_iter().flat_map(|org| org.records.schedules());
    let mut found: Vec<_> = all.filter(|(_, it)| is_wanted(it) && is_visible(it.id)).collect();
    found.sort_by_key(|(record, schedule)| match schedule.status {
        ScheduleStatus::Failed => (0, schedule.due, Reverse(0)),
        ScheduleStatus::Pending => (1, schedule.due, Reverse(0)),
        ScheduleStatus::Done | ScheduleStatus::Cancelled => {
            (2, Tick(0), Reverse(record.meta.revision.0))
        }
    });
    found
}

fn summarize(record: &Record, schedule: &Schedule, names: &Names<'_>) -> ScheduleSummary {
    ScheduleSummary {
        id: schedule.id,
        due: schedule.due,
        time_zone: schedule.time_zone.clone(),
        status: schedule.status,
        command: schedule.command.name().to_owned(),
        change: names.describe(&schedule.command),
        author: match &schedule.user {
            Some(user) => names.user(user),
            None => record.meta.created_by.to_string(),
        },
        user: schedule.user.clone(),
        credential: schedule.credential.clone(),
        reason: schedule.reason.clone(),
        approved: schedule.approved,
        failure: names.failure(schedule),
        meta: record.meta.clone(),
    }
}
