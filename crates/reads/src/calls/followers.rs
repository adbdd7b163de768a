//! Finds the followers whose calls may be missing from the nodes' records.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bailiwick_pdp::Error;
use bailiwick_policy::ids::{CredentialId, Tick};
use bailiwick_policy::place::Place;
use bailiwick_policy::report::calls::{Caller, Gap};
use bailiwick_policy::report::fleet::{self, Contact, FollowerRow, FollowerStatus};
use bailiwick_policy::state::OrgState;
use serde::{Deserialize, Serialize};

use super::{NodeCalls, RecordsRequest};
use crate::Context;

/// How often a follower reports although it has no new calls.
pub const FOLLOWER_HEARTBEAT: Duration = Duration::from_secs(300);
/// The age at which a report is overdue. A follower reports only between its polls.
const REPORT_OVERDUE_MS: u64 = (FOLLOWER_HEARTBEAT.as_secs() + 120) * 1_000;
/// The number of followers that a gap names.
const EXAMPLES: usize = 3;

/// How complete the reports of a follower are. The serialised form is stored.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct FollowerWindow {
    /// When it began its present records.
    pub started_at: Tick,
    /// The latest time before which it may have lost calls.
    pub lost_at: Option<Tick>,
    /// When it last had nothing more to report.
    pub reported_at: Option<Tick>,
}

/// The windows of an organisation's followers.
pub type FollowerWindows = BTreeMap<CredentialId, FollowerWindow>;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Problem {
    Unreported,
    Old,
    Incomplete,
}

impl FollowerWindow {
    /// Adds what another report or node says. A follower that has begun new records has lost the
    /// unreported rest of its old ones.
    pub fn merge(&mut self, other: Self) {
        let started_at = self.started_at.max(other.started_at);
        let restarted_at = (self.started_at != other.started_at).then_some(started_at);

        self.started_at = started_at;
        self.lost_at = self.lost_at.max(other.lost_at).max(restarted_at);
        self.reported_at = self.reported_at.max(other.reported_at);
    }
}

/// The gaps from the followers that decide for some of the requested callers.
pub(super) async fn gaps(
    cx: &Context,
    request: &RecordsRequest,
    replies: &[NodeCalls],
    since: Tick,
) -> Result<Vec<Gap>, Error> {
    let view = cx.latest();
    let org = view.state.orgs.get(&request.org);
    let Some(org) = org.filter(|org| !org.attachments.followers().is_empty()) else {
        return Ok(Vec::new());
    };

    let (contacts, _silent) = cx.contacts(&request.org).await?;
    let windows = merge_windows(replies);
    let is_concerned = concerned_places(org, request);
    let now = cx.now();

    let mut problems = BTreeMap::<Problem, Vec<FollowerRow>>::new();
    for (id, settings) in org.attachments.followers() {
        let problem = match contacts.get(id) {
            Some(contact) => {
                find_problem(contact, windows.get(id), settings.offline_seconds, since, now)
            }
            None => view.state.credential_in_force(id).map(|_| Problem::Unreported),
        };
        if let Some(problem) = problem.filter(|_| is_concerned(&settings.place)) {
            let row = FollowerRow::new(id.clone(), settings.clone(), FollowerStatus::Silent);
            problems.entry(problem).or_default().push(row);
        }
    }

    let mut gaps = Vec::new();
    for (problem, mut rows) in problems {
        fleet::hide_names(&mut rows, cx.viewer(), &view.state, org);
        let count = rows.len() as u64;
        let visible = rows.into_iter().filter(|row| !row.is_hidden);
        let examples = visible.map(|row| row.id).take(EXAMPLES).collect();

        gaps.push(match problem {
            Problem::Unreported => Gap::UnreportedFollowers { count, examples },
            Problem::Old => Gap::OldFollowers { count, examples },
            Problem::Incomplete => Gap::IncompleteFollowers { count, examples },
        });
    }
    Ok(gaps)
}

fn merge_windows(replies: &[NodeCalls]) -> FollowerWindows {
    let mut windows = FollowerWindows::new();
    for (id, window) in replies.iter().flat_map(|reply| &reply.followers) {
        windows.entry(id.clone()).or_insert(*window).merge(*window);
    }
    windows
}

/// Returns the test of whether a follower at a place decides for a requested caller. Every follower
/// decides for the applications.
fn concerned_places(org: &OrgState, request: &RecordsRequest) -> impl Fn(&Place) -> bool {
    let mut stores = BTreeSet::new();
    let mut has_applications = false;
    for caller in request.callers() {
        match caller {
            Caller::Store(code) => _ = stores.insert(code.clone()),
            Caller::Application(_) => has_applications = true,
        }
    }

    move |place| has_applications || !org.stores_in(place).is_disjoint(&stores)
}

/// Why the nodes may lack calls that a follower permitted after `since`.
fn find_problem(
    contact: &Contact,
    window: Option<&FollowerWindow>,
    offline_seconds: u64,
    since: Tick,
    now: Tick,
) -> Option<Problem> {
    let offline_seconds = contact.offline_seconds.unwrap_or(0).max(offline_seconds);
    let offline_ms = if contact.is_wiped { 0 } else { offline_seconds.saturating_mul(1_000) };
    if contact.at.0.saturating_add(offline_ms) < since.0 {
        return None;
    }

    let is_connected = contact.is_current(now);
    let Some(window) = window else {
        return Some(if is_connected { Problem::Old } else { Problem::Unreported });
    };

    let is_recent = |at: Tick| contact.at.0 <= at.0.saturating_add(REPORT_OVERDUE_MS);
    if !(is_connected || contact.is_wiped) || !window.reported_at.is_some_and(is_recent) {
        return Some(Problem::Unreported);
    }
    (window.lost_at >= Some(since)).then_some(Problem::Incomplete)
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_MS: u64 = 3_600_000;
    const NOW: Tick = Tick(1_000 * HOUR_MS);

    fn hours_ago(hours: u64) -> Tick {
        Tick(NOW.0 - hours * HOUR_MS)
    }

    /// The problem in the last 100 hours of a follower that may decide offline for 8.
    fn problem(
        contact_at: Tick,
        is_wiped: bool,
        window: Option<FollowerWindow>,
    ) -> Option<Problem> {
        let mut contact = Contact::default();
        contact.at = contact_at;
        contact.confirmed_at = (!is_wiped).then_some(contact_at);
        contact.is_wiped = is_wiped;
        find_problem(&contact, window.as_ref(), 8 * 3_600, hours_ago(100), NOW)
    }

    fn window(reported_at: Tick, lost_at: Option<Tick>) -> Option<FollowerWindow> {
        Some(FollowerWindow { started_at: Tick(1), lost_at, reported_at: Some(reported_at) })
    }

    #[test]
    fn a_connected_follower_is_a_gap_unless_it_has_reported_everything() {
        assert_eq!(problem(NOW, false, window(NOW, None)), None);
        assert_eq!(problem(NOW, false, None), Some(Problem::Old));
        assert_eq!(problem(NOW, false, window(hours_ago(1), None)), Some(Problem::Unreported));

        let lost = |hours| problem(NOW, false, window(NOW, Some(hours_ago(hours))));
        assert_eq!((lost(99), lost(101)), (Some(Problem::Incomplete), None));
    }

    #[test]
    fn an_offline_follower_is_a_gap_if_it_may_have_decided_in_the_period() {
        let offline = |hours| problem(hours_ago(hours), false, window(hours_ago(hours), None));
        assert_eq!(offline(1), Some(Problem::Unreported));
        assert_eq!(offline(107), Some(Problem::Unreported));
        assert_eq!(offline(109), None);
    }

    #[test]
    fn a_revoked_follower_is_a_gap_if_it_deleted_unreported_calls() {
        let wiped = |reported| problem(hours_ago(5), true, window(hours_ago(reported), None));
        assert_eq!((wiped(5), wiped(7)), (None, Some(Problem::Unreported)));
    }

    #[test]
    fn new_records_imply_that_the_old_ones_were_lost() {
        let mut known = FollowerWindow { started_at: Tick(1), ..FollowerWindow::default() };
        known.merge(known);
        assert_eq!(known.lost_at, None);

        known.merge(FollowerWindow { started_at: Tick(9), ..FollowerWindow::default() });
        assert_eq!(known.lost_at, Some(Tick(9)));
    }
}
