//! When grants were last used. A report merges the marks of all nodes.

use bailiwick_pdp::Error;
use bailiwick_pdp::usage::MINUTE_MS;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::ids::{ObjectId, OrgCode, Tick};
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::object::{Cluster, Delta, Object};
use bailiwick_policy::report::names::describe_ambiguity;
use bailiwick_policy::state::{OrgState, State};
use bailiwick_policy::usage::{self, Used};
use bailiwick_rpc::api::*;
use serde::{Deserialize, Serialize};

use crate::audit::{AuditPage, AuditSubject, BATCH_ROWS, Order, history_start};
use crate::{Context, Read};

/// The grants that are examined for one page of unused ones, which bounds the request to the peers.
const SCAN_MAX: usize = 4_096;
const DAY_MS: u64 = 24 * 60 * MINUTE_MS;

/// A node's marks, as it sends them to other nodes.
#[derive(Serialize, Deserialize, Default)]
#[serde(default)]
pub struct MarksReply {
    pub window: UsageWindow,
    /// The index of a grant in the request, its first use, and its last use.
    pub marks: Vec<(u64, Tick, Tick)>,
}

impl Read for UsageRequest {
    async fn serve(self, cx: Context) -> Result<UsageReply, Error> {
        report(cx, self).await
    }
}

/// A page of an organisation's grants. Nodes that do not reply in time are named.
async fn report(cx: Context, request: UsageRequest) -> Result<UsageReply, Error> {
    let UsageRequest { org, of, cursor, max, unused_days } = request;
    if let Some(message) = of.as_deref().and_then(usage::unknown_kind) {
        return Err(Error::BadRequest(message));
    }
    let org = cx.caller().resolve_whole_org(org)?;
    let view = cx.read(&At::Local).await?.view;
    let max = if max == 0 { USAGE_PAGE_MAX } else { max.min(USAGE_PAGE_MAX) };
    let scan = if unused_days.is_some() { SCAN_MAX } else { max };
    let list = {
        let view = view.clone();
        let org = org.clone();
        let viewer = cx.viewer().clone();
        move || {
            let org = view.state.orgs.get(&org).ok_or_else(|| Error::org_not_found(&org))?;
            let of = of.map(|object| resolve(&view.state, org, &viewer, &object)).transpose()?;
            Ok(usage::listed(&view.state, org, of.as_deref(), cursor.as_deref(), scan))
        }
    };
    let listed = cx.run_blocking(list).await?;

    let Marks { replies, silent, since } = collect(&cx, &org, &listed.grants).await?;
    let now = cx.now();
    let unused_before =
        unused_days.map(|days| Tick(now.0.saturating_sub(u64::from(days).saturating_mul(DAY_MS))));
    let is_new = |grant: &Used| {
        unused_before.is_some_and(|before| {
            grant.created_at(&view.state, &org).is_some_and(|at| at >= before)
        })
    };
    let (rows, next) = page(&listed.grants, listed.more, &replies, unused_before, is_new, max);
    let mut windows: Vec<UsageWindow> = replies.into_iter().map(|reply| reply.window).collect();
    windows.sort_by_key(|window| window.node);
    Ok(UsageReply { rows, next, windows, silent, since, revision: view.revision })
}

/// The one object that `KIND:NAME` means, as `KIND:ID`.
fn resolve(state: &State, org: &OrgState, viewer: &Viewer, object: &str) -> Result<String, Error> {
    let mut meanings = usage::meanings(state, org, viewer, object);
    if meanings.len() > 1 {
        return Err(Error::BadRequest(describe_ambiguity(object, &meanings)));
    }

    meanings.pop().ok_or_else(|| {
        let (kind, name) = object.split_once(':').unwrap_or_default();
        Error::NotFound(format!(
            "{} `{}` not found in organisation `{}`: check its ID or name",
            kind.replace('-', " "),
            abbreviate(name),
            org.org.org
        ))
    })
}

/// What the nodes know about the use of some grants.
pub(super) struct Marks {
    pub replies: Vec<MarksReply>,
    /// The nodes that did not reply in time.
    pub silent: Vec<u64>,
    /// The start of the period that all replies cover.
    pub since: Tick,
}

impl Marks {
    /// Whether a use within the period may be missing.
    pub fn has_gaps(&self) -> bool {
        let is_partial = |reply: &MarksReply| reply.window.missed > 0 || reply.window.pending > 0;
        !self.silent.is_empty() || self.replies.iter().any(is_partial)
    }
}

/// Asks every node for its marks. The caller has already been authorized to see these grants.
pub(super) async fn collect(cx: &Context, org: &OrgCode, grants: &[Used]) -> Result<Marks, Error> {
    let removed = last_node_removal(cx).await?;
    let (replies, silent) = cx.marks(org, grants).await?;
    let since = replies.iter().map(|reply| reply.window.since).fold(removed, Tick::max);
    Ok(Marks { replies, silent, since })
}

/// When a node was last removed, and its records with it. Zero if none was.
pub(super) async fn last_node_removal(cx: &Context) -> Result<Tick, Error> {
    let latest = AuditPage { from: cx.latest().revision, order: Order::Down, max: BATCH_ROWS };
    let subjects = [AuditSubject::Object(ObjectId::Cluster)];
    let rows: Vec<_> =
        cx.read_audit(move |audit| audit.about(&subjects, latest)?.collect()).await?;
    let mut removed = last_removal(rows.into_iter().map(|row| (row.at, row.changes)));
    if removed == Tick(0) {
        removed = cx
            .read_audit(history_start)
            .await?
            .map_or(removed, |start| pruned_removal(cx.latest().state.cluster.as_deref(), start));
    }
    Ok(removed)
}

/// The first and the last use of each of the requested grants, on any node.
pub(super) fn merge(grants: usize, replies: &[MarksReply]) -> Vec<Option<(Tick, Tick)>> {
    let mut marks: Vec<Option<(Tick, Tick)>> = vec![None; grants];
    for (index, first, last) in replies.iter().flat_map(|reply| &reply.marks) {
        if let Some(mark) = usize::try_from(*index).ok().and_then(|index| marks.get_mut(index)) {
            *mark = Some(mark.map_or((*first, *last), |(a, b)| (a.min(*first), b.max(*last))));
        }
    }
    marks
}

/// Builds the row for a grant from the merged marks of all nodes.
fn row(grant: &Used, mark: Option<(Tick, Tick)>) -> UsageRow {
    UsageRow {
        kind: grant.kind().to_owned(),
        grant: grant.to_string(),
        first: mark.map(|(first, _)| first),
        last: mark.map(|(_, last)| last),
        is_new: false,
    }
}

/// Merges the nodes' marks and returns at most `max` matching rows, with the cursor for the next
/// page. `is_new` is called only for grants that were never used.
fn page(
    grants: &[Used],
    more: bool,
    replies: &[MarksReply],
    unused_before: Option<Tick>,
    is_new: impl Fn(&Used) -> bool,
    max: usize,
) -> (Vec<UsageRow>, Option<String>) {
    let marks = merge(grants.len(), replies);

    let mut rows = Vec::new();
    let mut last = None;
    for (grant, mark) in grants.iter().zip(marks) {
        if rows.len() >= max {
            return (rows, last.map(Used::key));
        }

        last = Some(grant);
        if unused_before.is_none_or(|before| mark.is_none_or(|(_, last)| last < before)) {
            rows.push(UsageRow { is_new: mark.is_none() && is_new(grant), ..row(grant, mark) });
        }
    }

    (rows, last.filter(|_| more).map(Used::key))
}

/// Finds when a node was last removed, given the latest entries about the cluster. Uses that only
/// that node had recorded are lost. Returns zero if no node was removed.
fn last_removal(entries: impl IntoIterator<Item = (Tick, Vec<Delta>)>) -> Tick {
    let retired = |side: &Option<Object>| {
        if let Some(Object::Cluster(cluster)) = side { cluster.retired_nodes.len() } else { 0 }
    };
    let removes = |(_, changes): &(Tick, Vec<Delta>)| {
        changes.iter().any(|change| retired(&change.after) > retired(&change.before))
    };
    entries.into_iter().find(removes).map(|(at, _)| at).unwrap_or_default()
}

/// The latest time at which a node may have been removed before the retained history starts.
fn pruned_removal(cluster: Option<&Cluster>, history_start: Tick) -> Tick {
    let shrunk = cluster.filter(|cluster| !cluster.retired_nodes.is_empty());
    shrunk.map(|cluster| cluster.meta.updated_at.min(history_start)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use bailiwick_policy::object::Meta;

    use super::*;

    fn user(id: &str) -> Used {
        Used::User(id.parse().unwrap())
    }

    fn reply(marks: &[(u64, u64, u64)]) -> MarksReply {
        let marks =
            marks.iter().map(|(index, first, last)| (*index, Tick(*first), Tick(*last))).collect();
        MarksReply { marks, ..MarksReply::default() }
    }

    #[test]
    fn the_last_node_removal_is_found_in_the_cluster_entries() {
        let cluster = |retired_nodes: &[u64]| {
            let (id, meta, retired_nodes) = ("c".into(), Meta::default(), retired_nodes.to_vec());
            Some(Object::Cluster(Arc::new(Cluster {
                id,
                incarnation: 1,
                catalogue: 1,
                meta,
                retired_nodes,
            })))
        };
        let entry = |at, before, after| {
            (Tick(at), vec![Delta { before: cluster(before), after: cluster(after) }])
        };
        assert_eq!(last_removal([entry(12, &[3], &[3]), entry(9, &[], &[3])]), Tick(9));
        assert_eq!(last_removal([entry(12, &[3], &[3])]), Tick(0));
    }

    #[test]
    fn a_node_removal_whose_entry_is_pruned_still_limits_the_period() {
        let meta = Meta { updated_at: Tick(9), ..Meta::default() };
        let mut cluster =
            Cluster { id: "c".into(), incarnation: 1, catalogue: 1, meta, retired_nodes: vec![3] };
        assert_eq!(pruned_removal(Some(&cluster), Tick(20)), Tick(9));
        assert_eq!(pruned_removal(Some(&cluster), Tick(5)), Tick(5));

        cluster.retired_nodes.clear();
        assert_eq!(pruned_removal(Some(&cluster), Tick(20)), Tick(0));
    }

    #[test]
    fn marks_of_several_nodes_merge_into_the_first_and_last_use() {
        let grants = [user("ann"), user("bob"), user("cy")];
        let (rows, next) = page(
            &grants,
            false,
            &[reply(&[(0, 5, 9), (9, 1, 1)]), reply(&[(0, 3, 4), (2, 7, 7)])],
            None,
            |_| false,
            10,
        );
        let seen: Vec<_> =
            rows.iter().map(|row| (row.grant.as_str(), row.first, row.last)).collect();
        assert_eq!(
            seen,
            [
                ("user `ann`", Some(Tick(3)), Some(Tick(9))),
                ("user `bob`", None, None),
                ("user `cy`", Some(Tick(7)), Some(Tick(7)))
            ]
        );
        assert_eq!(next, None);
    }

    #[test]
    fn a_page_of_unused_grants_has_a_cursor_even_if_it_is_empty() {
        let grants = [user("ann"), user("bob"), user("cy")];
        let used = [reply(&[(0, 5, 9), (1, 5, 9)])];
        let names =
            |rows: &[UsageRow]| rows.iter().map(|row| row.grant.clone()).collect::<Vec<_>>();
        let (rows, next) =
            page(&grants, true, &used, Some(Tick(9)), |grant| *grant == user("cy"), 10);
        assert_eq!((names(&rows), next), (vec!["user `cy`".to_owned()], Some(user("cy").key())));
        assert!(rows[0].is_new);
        let (rows, next) = page(&grants[..2], true, &used, Some(Tick(9)), |_| true, 10);
        assert_eq!(
            (names(&rows), next),
            (vec![], Some(user("bob").key())),
            "an empty page has a cursor"
        );
        let (rows, next) = page(&grants, false, &used, Some(Tick(10)), |_| true, 1);
        assert_eq!(
            (names(&rows), next),
            (vec!["user `ann`".to_owned()], Some(user("ann").key())),
            "a full page has a cursor"
        );
        assert!(!rows[0].is_new, "it was used");
    }
}
