//! Which endpoints stores and applications have called, and when last.
//!
//! Each node keeps a [`CallTable`] of the calls that it and its followers permitted. [`collect`]
//! merges the answers of all nodes, and says what they cannot cover.

mod followers;
mod report;
mod selection;
mod table;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use bailiwick_pdp::Error;
use bailiwick_policy::authority::visibility::{Viewer, sees};
use bailiwick_policy::ids::{EndpointId, OrgCode, Tick};
use bailiwick_policy::report::calls::{
    CALLERS_MAX, CALLS_PERIOD_MS, Caller, CallsQuery, Coverage, EndpointCalls, Gap,
};
use bailiwick_policy::state::State;
use serde::{Deserialize, Serialize};

pub use self::followers::{FOLLOWER_HEARTBEAT, FollowerWindow, FollowerWindows};
pub use self::selection::select_callers;
pub use self::table::{CALL_RETENTION_MS, CallTable, DamagedCalls};
use crate::Context;
use crate::usage::last_node_removal;

/// Asks a node for its records. The viewer has already been authorized.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RecordsRequest {
    org: OrgCode,
    since: Tick,
    queries: Vec<NodeQuery>,
}

/// A [`CallsQuery`] whose hidden callers are blank, so that the others keep their positions.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct NodeQuery {
    callers: Vec<Option<Caller>>,
    endpoints: Vec<EndpointId>,
}

/// A node's answer to a [`RecordsRequest`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeCalls {
    pub node: u64,
    /// When it began to record calls. `None` if its release does not.
    recorded_since: Option<Tick>,
    /// When it last started after a crash.
    interrupted_at: Option<Tick>,
    /// When it last had no room for a call in the organisation.
    dropped_at: Option<Tick>,
    followers: FollowerWindows,
    /// The calls for each query.
    results: Vec<Vec<EndpointCalls>>,
}

/// The start of the period in which a call counts as a use, unless the user gives another.
pub fn default_since(now: Tick) -> Tick {
    Tick(now.0.saturating_sub(CALLS_PERIOD_MS))
}

/// The start of the period that a user has asked for, or of the default one.
pub(crate) fn start_of_period(since: Option<Tick>, now: Tick) -> Result<Tick, Error> {
    if since.is_some_and(|since| since > now) {
        let message = "the period starts in the future: choose an earlier time";
        return Err(Error::BadRequest(message.to_owned()));
    }
    Ok(since.unwrap_or_else(|| default_since(now)))
}

/// For each query, the endpoints that its callers have called since a time, sorted by ID.
///
/// The viewer must see the organisation. Callers that are hidden from it have no calls, and are a
/// gap in the coverage. A node that fails is a gap too, not an error.
pub async fn collect(
    cx: &Context,
    org: &OrgCode,
    queries: &[CallsQuery],
    since: Tick,
) -> Result<(Vec<Vec<EndpointCalls>>, Coverage), Error> {
    let now = cx.now();
    let since = since.clamp(Tick(now.0.saturating_sub(CALL_RETENTION_MS)), now);
    let mut coverage = Coverage { since, gaps: Vec::new() };
    if queries.iter().all(|query| query.callers.is_empty()) {
        return Ok((vec![Vec::new(); queries.len()], coverage));
    }

    let view = cx.latest();
    let permitted = restrict(queries, cx.viewer(), &view.state, org, &mut coverage.gaps);
    let request = RecordsRequest { org: org.clone(), since, queries: permitted };
    let (mut replies, silent) = cx.calls(request.clone()).await?;
    if replies.is_empty() && silent.is_empty() {
        let coverage = Coverage { since: now, gaps: vec![Gap::NoRecords] };
        return Ok((vec![Vec::new(); queries.len()], coverage));
    }
    replies.sort_by_key(|reply| reply.node);

    let starts = replies.iter().filter_map(|reply| reply.recorded_since);
    let starts = starts.chain(request.oldest_caller(&view.state)).chain([since]);
    coverage.since = starts.fold(last_node_removal(cx).await?, Tick::max).min(now);

    coverage.gaps.extend(silent.into_iter().map(|node| Gap::SilentNode { node }));
    coverage.gaps.extend(replies.iter().flat_map(|reply| reply.gaps(coverage.since)));
    coverage.gaps.extend(followers::gaps(cx, &request, &replies, coverage.since).await?);

    Ok((merge(queries.len(), replies, now), coverage))
}

impl RecordsRequest {
    fn callers(&self) -> impl Iterator<Item = &Caller> {
        self.queries.iter().flat_map(|query| &query.callers).flatten()
    }

    /// When the oldest caller was created. Before that, a lack of calls means nothing.
    fn oldest_caller(&self, state: &State) -> Option<Tick> {
        let org = state.orgs.get(&self.org)?;
        self.callers().filter_map(|caller| caller.created_at(org)).min()
    }
}

impl NodeCalls {
    /// Why this node may lack calls that were made after a time.
    fn gaps(&self, since: Tick) -> impl Iterator<Item = Gap> + use<> {
        let node = self.node;
        let is_relevant = |at: &Tick| *at >= since;

        let gaps = [
            self.recorded_since.is_none().then_some(Gap::OldNode { node }),
            self.dropped_at.filter(is_relevant).map(|at| Gap::Dropped { node, at }),
            self.interrupted_at.filter(is_relevant).map(|at| Gap::Interrupted { node, at }),
        ];
        gaps.into_iter().flatten()
    }
}

/// Limits queries to [`CALLERS_MAX`] callers that the viewer sees, and notes what that leaves out.
fn restrict(
    queries: &[CallsQuery],
    viewer: &Viewer,
    state: &State,
    org: &OrgCode,
    gaps: &mut Vec<Gap>,
) -> Vec<NodeQuery> {
    let is_visible = visibility(viewer, state, org);
    let mut room = CALLERS_MAX;
    let mut is_cut = false;

    let mut restricted = Vec::new();
    for query in queries {
        let mut callers = Vec::new();
        for caller in &query.callers {
            if !is_visible(caller) {
                callers.push(None);
            } else if room == 0 {
                is_cut = true;
                break;
            } else {
                room -= 1;
                callers.push(Some(caller.clone()));
            }
        }
        restricted.push(NodeQuery { callers, endpoints: query.endpoints.clone() });
    }

    if restricted.iter().any(|query| query.callers.contains(&None)) {
        gaps.push(Gap::HiddenCallers);
    }
    if is_cut {
        gaps.push(Gap::TooManyCallers);
    }
    restricted
}

/// Returns the test of whether a viewer sees a caller.
fn visibility(viewer: &Viewer, state: &State, org: &OrgCode) -> impl Fn(&Caller) -> bool {
    let reads_all = viewer.reads_all(state, org.as_str());
    let rights = viewer.admin_rights(state);
    move |caller| reads_all || rights.as_ref().is_some_and(|it| sees(it, &caller.id(org)))
}

/// Unites the results of all nodes. A time from a clock that is ahead becomes `now`.
fn merge(queries: usize, replies: Vec<NodeCalls>, now: Tick) -> Vec<Vec<EndpointCalls>> {
    let mut merged = vec![BTreeMap::<EndpointId, EndpointCalls>::new(); queries];

    for reply in replies {
        for (known, results) in merged.iter_mut().zip(reply.results) {
            for mut calls in results {
                calls.last = calls.last.min(now);
                match known.entry(calls.endpoint.clone()) {
                    Entry::Vacant(entry) => _ = entry.insert(calls),
                    Entry::Occupied(entry) => {
                        let known = entry.into_mut();
                        known.last = known.last.max(calls.last);
                        known.callers.union_with(&calls.callers);
                    }
                }
            }
        }
    }
    merged.into_iter().map(|calls| calls.into_values().collect()).collect()
}
