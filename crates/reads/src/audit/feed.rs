//! The audit log as a resumable feed: complete entries, oldest first, addressed by receipt.

use bailiwick_pdp::Error;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::{
    At, AuditEntry, AuditFeedReply, AuditQuery, FeedEntry, FeedStart, HistoryReply, Receipt,
};

use super::AuditLog;
use super::lineage::{Lineage, Resume};
use super::search::Search;
use crate::Context;

/// Reads the entries after a position, without waiting for one.
pub async fn read_feed(
    cx: Context,
    query: AuditQuery,
    start: FeedStart,
) -> Result<AuditFeedReply, Error> {
    cx.caller().ensure_own_org(query.org.as_ref())?;

    let start = match start {
        FeedStart::Oldest => Start::Oldest,
        FeedStart::Now => {
            // Without a leader, this node's newest entry has to do.
            let newest = cx.read(&At::Linearizable).await.map(|read| read.view);
            let view = newest.unwrap_or_else(|_| cx.latest());
            Start::After(incarnation_of(&view), view.revision)
        }
        FeedStart::After(receipt) => locate(&cx, &receipt).await?,
    };

    let snapshot = cx.snapshot(&query.at).await?;
    let viewer = snapshot.viewer()?;
    let view = snapshot.read.view;
    let latest = snapshot.caller.latest;
    if let Some(org) = query.org.as_ref().filter(|org| !latest.state.orgs.contains_key(*org)) {
        return Err(Error::org_not_found(org));
    }

    let search = Search::parse(&viewer, &view.state, query)?;
    let cluster = cx.node().cluster.to_owned();
    let read = move |audit: &dyn AuditLog| {
        Feed { audit, cluster: &cluster, viewer: &viewer, view: &view, latest: &latest }
            .page(search, start)
    };
    cx.read_audit(read).await
}

/// A position that is not ahead of this node.
#[derive(Clone, Copy)]
enum Start {
    Oldest,
    /// After this revision of this incarnation.
    After(u64, Revision),
}

/// Parses a receipt, and rejects one that this cluster cannot have issued.
async fn locate(cx: &Context, receipt: &Receipt) -> Result<Start, Error> {
    let invalid = |reason: &str| Error::BadRequest(format!("receipt `{receipt}`: {reason}"));
    let (cluster, incarnation, revision) = receipt
        .parts()
        .filter(|(_, incarnation, _)| *incarnation > 0)
        .ok_or_else(|| invalid("invalid format: expected CLUSTER.INCARNATION.REVISION"))?;

    if cluster != cx.node().cluster {
        return Err(invalid(&format!(
            "issued by another cluster, not by `{}`: check the profile or --nodes",
            cx.node().cluster
        )));
    }

    let is_ahead =
        |view: &PolicyView| (incarnation, revision) > (incarnation_of(view), view.revision);
    // This node may only be lagging.
    if is_ahead(&cx.latest()) && is_ahead(&cx.read(&At::Linearizable).await?.view) {
        return Err(invalid(
            "ahead of this cluster's history, so the cluster was created again or runs on older \
             data: check the profile or --nodes, or start again from the oldest entry",
        ));
    }
    Ok(Start::After(incarnation, revision))
}

fn incarnation_of(view: &PolicyView) -> u64 {
    view.state.cluster.as_ref().map_or(0, |cluster| cluster.incarnation)
}

/// What one page is read from.
struct Feed<'a> {
    audit: &'a dyn AuditLog,
    cluster: &'a str,
    viewer: &'a Viewer,
    /// The view at the requested consistency level, which ends the page.
    view: &'a PolicyView,
    /// The view against which positions are resolved.
    latest: &'a PolicyView,
}

impl Feed<'_> {
    fn page(&self, search: Search, start: Start) -> Result<AuditFeedReply, Error> {
        let head = self.latest.revision;
        let current = incarnation_of(self.latest);
        let before_floor = Revision(self.audit.floor()?.0.saturating_sub(1));

        let (lineage, resume) = match start {
            Start::Oldest => (
                Lineage::read(self.audit, before_floor, head, current)?,
                Resume::After(before_floor),
            ),
            Start::After(incarnation, revision) => {
                // A reader of the current incarnation needs no earlier restore.
                let after = if incarnation == current { revision } else { before_floor };
                let lineage = Lineage::read(self.audit, after, head, current)?;
                let resume = lineage.resume(incarnation, revision);
                (lineage, resume)
            }
        };

        let compacted = |floor| AuditFeedReply { floor, ..AuditFeedReply::default() };
        let position = match resume {
            Resume::After(position) | Resume::Discarded(position) => position,
            // `locate` has rejected a position that is ahead.
            Resume::Compacted | Resume::Unknown => return Ok(compacted(self.audit.floor()?)),
        };

        let HistoryReply { page, events, .. } =
            search.feed_after(position).run_with_relations(self.audit, self.viewer, self.view)?;
        let receipt = |at| Receipt::new(self.cluster, lineage.incarnation_at(at), at);
        let mut entries = Vec::new();
        for entry in page.entries {
            let hash = self.hash_of(&entry)?;
            entries.push(FeedEntry { receipt: receipt(entry.revision), entry, hash });
        }

        // The floor is read last, because a snapshot may have been installed in the meantime.
        let floor = self.audit.floor()?;
        if floor.0 > position.0.saturating_add(1) {
            return Ok(compacted(floor));
        }

        let end = page.next.or(page.in_force).unwrap_or(page.revision).max(position);
        let restores = lineage.restores().filter(|at| *at > position && *at <= end);
        Ok(AuditFeedReply {
            entries,
            next: Some(receipt(end)),
            has_more: page.next.is_some(),
            floor,
            restores: restores.map(receipt).collect(),
            is_incarnation_discarded: matches!(resume, Resume::Discarded(_)),
            events,
        })
    }

    /// The chain hash of an entry, if the viewer sees all of the entry.
    fn hash_of(&self, entry: &AuditEntry) -> Result<Option<String>, Error> {
        let reads_all = self.viewer.org().is_none_or(|org| {
            entry.org.as_ref() == Some(org) && self.viewer.reads_all(&self.view.state, org.as_str())
        });
        Ok(if reads_all { self.audit.head_at(entry.revision)?.map(hex::encode) } else { None })
    }
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::command::PutMode;
    use bailiwick_policy::object::CredentialKind;

    use super::*;
    use crate::testing::Memory;

    #[test]
    fn a_filtered_feed_has_complete_entries_and_advances_past_the_others() {
        let mut memory = Memory::new();
        let before = memory.view().revision;
        let ours = memory.stores("acme", PutMode::Create, 0..40, "Store");
        let head = memory.stores("rival", PutMode::Create, 0..1, "Store");
        let (view, viewer, audit) = (memory.view(), memory.operator(), &memory.audit);
        let feed = Feed { audit, cluster: "c", viewer: &viewer, view: &view, latest: &view };
        let query = AuditQuery { org: "acme".parse().ok(), ..AuditQuery::default() };
        let search = Search::parse(&viewer, &view.state, query).unwrap();
        let reply = feed.page(search, Start::After(1, before)).unwrap();
        let [FeedEntry { entry, receipt, hash }] = reply.entries.as_slice() else {
            panic!("{reply:?}");
        };
        assert_eq!((entry.changes.len(), receipt), (40, &Receipt::new("c", 1, ours)));
        assert_eq!(*hash, audit.head_at(ours).unwrap().map(hex::encode));
        assert_eq!((reply.next, reply.has_more), (Some(Receipt::new("c", 1, head)), false));
    }

    #[test]
    fn pages_join_without_a_gap_or_a_duplicate() {
        let mut memory = Memory::new();
        memory.stores("acme", PutMode::Create, 0..1, "Store");
        let (view, viewer, audit) = (memory.view(), memory.operator(), &memory.audit);
        let feed = Feed { audit, cluster: "c", viewer: &viewer, view: &view, latest: &view };
        let (mut start, mut revisions) = (Some(Start::Oldest), Vec::new());
        while let Some(position) = start {
            let query = AuditQuery { max: 2, ..AuditQuery::default() };
            let search = Search::parse(&viewer, &view.state, query).unwrap();
            let reply = feed.page(search, position).unwrap();
            revisions.extend(reply.entries.iter().map(|found| found.entry.revision.0));
            let next = reply.next.unwrap().parts().unwrap().2;
            start = reply.has_more.then_some(Start::After(1, next));
        }
        assert!(revisions.len() > 4);
        assert_eq!(revisions, Vec::from_iter(1..=view.revision.0));
    }

    #[test]
    fn the_hash_is_withheld_from_a_viewer_of_part_of_an_organisation() {
        let mut memory = Memory::new();
        let revision = memory.stores("acme", PutMode::Create, 0..1, "Store");
        let (view, audit) = (memory.view(), &memory.audit);
        let entry =
            AuditEntry::from_row(&audit.first_from(revision).unwrap().unwrap(), &view.state);
        let has_hash = |viewer: &Viewer| {
            let feed = Feed { audit, cluster: "c", viewer, view: &view, latest: &view };
            feed.hash_of(&entry).unwrap().is_some()
        };
        let kind =
            CredentialKind::User { org: "acme".parse().unwrap(), user: "bob".parse().unwrap() };
        let user = Viewer {
            credential: "bob".parse().unwrap(),
            label: "Bob".into(),
            principal: (&kind).into(),
        };
        assert_eq!((has_hash(&memory.operator()), has_hash(&user)), (true, false));
    }
}
