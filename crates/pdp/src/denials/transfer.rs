//! Moves denials between processes as flat rows, which followers upload. Nodes and followers of
//! release 0.1.4 send such rows too, with one count for all the time between `first` and `last`.

use bailiwick_policy::action_resource::failed_test;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::reason::DecisionReason;
use bailiwick_policy::decide::request::Subject;
use bailiwick_policy::ids::{OrgCode, Tick};
use bailiwick_policy::state::OrgState;
use bailiwick_rpc::api::{Denial, DenialKey};

use super::classify::DeniedRequest;
use super::denial_codes;
use super::row::Row;
use super::table::{Edit, Table};
use super::timeline::{Period, Portion, RETENTION, Timeline, before};
use crate::usage::MINUTE_MS;

impl Table {
    /// Removes rows until they have yielded `count` flat ones, or a few more. A row yields one for
    /// each minute in which it was denied, so that the receiver learns its timeline.
    pub fn take_rows(&mut self, count: usize) -> Vec<Denial> {
        let mut taken = Vec::new();
        for org in self.orgs.values_mut() {
            org.edit(|subject, row| {
                if taken.len() >= count {
                    return Edit::Unchanged;
                }
                taken.extend(flatten(subject, row));
                Edit::Remove
            });
        }
        taken
    }

    /// Returns the number of denials for which there was no room, and resets it.
    pub fn take_dropped(&mut self) -> u64 {
        let timelines = self.orgs.values_mut().map(|org| std::mem::take(&mut org.dropped));
        let total = |timeline: Timeline| timeline.within(Period::default()).map(|it| it.count);
        timelines.filter_map(total).sum::<u64>() + std::mem::take(&mut self.missed)
    }

    /// Adds flat rows, and the number of denials that their sender has dropped. Rows with an unknown
    /// reason are ignored.
    pub fn import(
        &mut self,
        view: &PolicyView,
        org: &OrgCode,
        (rows, dropped): (&[Denial], u64),
        now: Tick,
    ) {
        let Some(state) = view.state.orgs.get(org) else { return };
        let table = self.org_mut(org);

        table.count_dropped(now, dropped);
        for (subject, row) in rows.iter().filter_map(|row| restore(view, state, row, now)) {
            table.add(subject, row);
        }
    }
}

fn flatten(subject: &str, row: &Row) -> Vec<Denial> {
    let flat = row.timeline.slots().map(|(start, count, revision)| {
        let first = start.max(row.first);
        let last = if row.last.0 < start.0 + MINUTE_MS { row.last } else { first };
        let portion = Portion { count, first, last, revision, is_approximate: false };
        row.to_denial(subject, row.examples.last(), portion)
    });
    flat.collect()
}

/// Classifies a flat row again, because its sender must not choose the key.
fn restore(view: &PolicyView, org: &OrgState, flat: &Denial, now: Tick) -> Option<(Box<str>, Row)> {
    let oldest = before(now, RETENTION);
    if flat.count == 0 || flat.last < oldest {
        return None;
    }

    let request = DeniedRequest {
        org: org.org.org.as_str(),
        subject: Subject::parse(&flat.subject).ok()?,
        method: &flat.method,
        path: &flat.path,
        place: flat.place.as_deref(),
        reason: denial_codes().find(|code| *code == restored_reason(flat))?,
        observed: flat.is_trial,
    };
    let (subject, mut row) = request.classify(view, org);

    // The allocation may have changed since the denial.
    let reported = flat.access_group.clone().filter(|group| org.groups.contains_key(group));
    let access_group = reported.or_else(|| row.key.access_group.clone());
    row.key = DenialKey { access_group, mode: flat.mode(), ..DenialKey::clone(&row.key) }.into();

    let revision = flat.revision.unwrap_or(view.revision);
    let last = flat.last.min(now);
    let first = flat.first.clamp(oldest, last);
    if flat.count > 1 {
        row.count(first, 1, revision);
    }
    row.count(last, (flat.count - 1).max(1), revision);
    row.has_gaps = flat.count > 2 && first.0 / MINUTE_MS != last.0 / MINUTE_MS;

    let others = flat.other_requests.iter().rev().filter_map(|request| request.split_once(' '));
    for (method, path) in others.chain([(request.method, request.path)]) {
        row.add_example(method, path, revision);
    }
    Some((subject, row))
}

/// Release 9dcfe096 reports a failed condition under a more general code, but the resource names the
/// test.
fn restored_reason(row: &Denial) -> &str {
    let failed = DecisionReason::ConditionFailed;
    if row.reason == failed.to_released().as_str() && failed_test(&row.path).is_some() {
        return failed.as_str();
    }
    &row.reason
}
