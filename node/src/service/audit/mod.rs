//! Reads the audit log. An owner sees their organisation's entries, whoever made them, and an
//! operator sees all entries.

mod diff;
mod entry;
mod search;

use std::sync::Arc;

use bailiwick_pdp::Error;
use bailiwick_pdp::task::BackgroundPool;
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision};
use bailiwick_policy::outcome::{AuditRow, Change};
use bailiwick_rpc::api::At;
use bailiwick_storage::{AuditReader, AuditSubject, Fault};
use tokio::sync::Semaphore;

pub(super) use diff::diff;
pub(super) use entry::{entry, inverse};
pub(super) use search::search;

use super::access::Context;
use super::redact;

/// Concurrent readers of the audit log on this node. A single entry can take megabytes.
const READERS_MAX: usize = 4;
/// How many entries about one object are searched for a related entry.
pub(super) const BATCH_ROWS: usize = 32;
/// This many changes in an entry cost as much to read as another entry. An import has thousands.
const WEIGHT_CHANGES: usize = 32;
/// The size of the changes in one reply: half a frame, which leaves space for the rest.
const ANSWER_BYTES: usize = bailiwick_rpc::limits::FRAME_BYTES_MAX / 2;

/// The audit log, with a limit on concurrent readers.
pub(super) struct AuditLog {
    reader: AuditReader,
    pool: BackgroundPool,
    readers: Arc<Semaphore>,
}

impl AuditLog {
    pub fn new(reader: AuditReader, pool: BackgroundPool) -> Self {
        Self { reader, pool, readers: Arc::new(Semaphore::new(READERS_MAX)) }
    }

    /// Reads on the background pool.
    pub async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&AuditReader) -> Result<T, Fault> + Send + 'static,
    ) -> Result<T, Error> {
        let reader = self.reader.clone();
        let result = self.pool.run_limited(&self.readers, move || read(&reader)).await?;
        result.map_err(|fault| Error::Unavailable(fault.to_string()))
    }
}

/// What it costs to read an entry, as a number of small ones.
pub(super) fn weight(row: &AuditRow) -> usize {
    1 + row.changes.len() / WEIGHT_CHANGES
}

/// What the entries that an org sees are read by: its own, and what was done to the platform's catalogue. Without an org, all are.
pub(super) fn subjects_of(org: Option<&OrgCode>) -> Vec<AuditSubject> {
    org.map_or_else(Vec::new, |org| {
        vec![AuditSubject::Org(org.clone()), AuditSubject::Object(ObjectId::Platform)]
    })
}

/// An entry as an org sees it. One that is no org's, such as a new catalogue or the end of what was limited in time, has only what
/// changed for this org; `None` if that is nothing.
pub(super) fn of_org(mut row: AuditRow, org: &OrgCode) -> Option<AuditRow> {
    if row.org.is_some() {
        return Some(row).filter(|row| row.org.as_ref() == Some(org));
    }
    // The cluster's first entry has the first catalogue in it, and is none's.
    let is_new_catalogue = &*row.command == "catalogue apply";
    row.changes.retain(|change| {
        change.org() == Some(org) || is_new_catalogue && change.id() == Some(ObjectId::Platform)
    });
    Some(row).filter(|row| !row.changes.is_empty())
}

/// Bytes of a change on the wire. Plain data into memory can't fail to be encoded; were it to, it would count as large.
fn size(change: &Change) -> usize {
    rmp_serde::to_vec_named(change).map_or(ANSWER_BYTES, |bytes| bytes.len())
}

/// As many changes, from the first, as one answer bears.
fn fitting(changes: impl IntoIterator<Item = Change>) -> Vec<Change> {
    let mut bytes = 0;
    let fits = |change: &Change| {
        bytes += size(change);
        bytes <= ANSWER_BYTES
    };
    changes.into_iter().map(redact::secrets).take_while(fits).collect()
}

/// Waits for a revision that this node has not applied yet. Fails if it does not exist.
async fn wait_for_revision(cx: &Context, revision: Revision) -> Result<(), Error> {
    if cx.latest().revision >= revision {
        return Ok(());
    }
    let newest = cx.read(&At::Linearizable).await?.view.revision;
    if newest >= revision {
        return Ok(());
    }
    Err(Error::NotFound(format!(
        "there is no revision {revision} yet: the current one is {newest}"
    )))
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::command::Actor;
    use bailiwick_policy::ids::{RequestId, Tick};
    use bailiwick_policy::object::{Meta, Object, Zone};

    use super::*;

    pub(super) fn zone(name: &str, by: &str) -> Object {
        let meta = Meta { updated_by: by.into(), ..Meta::default() };
        Object::Zone(Arc::new(Zone {
            org: "acme".parse().unwrap(),
            code: "north".parse().unwrap(),
            name: name.parse().unwrap(),
            parent: None,
            meta,
            suspended: false,
        }))
    }

    pub(super) fn row(revision: u64, org: Option<&str>, changes: Vec<Change>) -> AuditRow {
        AuditRow {
            revision: Revision(revision),
            at: Tick(revision),
            org: org.map(|org| org.parse().unwrap()),
            actor: Actor::System,
            actor_label: "cluster".into(),
            request_id: RequestId(u128::from(revision)),
            job: None,
            reason: None,
            command: "zone edit".into(),
            changes,
        }
    }

    pub(super) fn change(before: Option<Object>, after: Option<Object>) -> Vec<Change> {
        vec![Change { before, after }]
    }

    #[test]
    fn an_org_sees_what_the_clusters_entries_change_for_it() {
        let org: OrgCode = "acme".parse().unwrap();
        let platform = change(None, Some(Object::Platform(Arc::default())));
        let ours = change(None, Some(zone("N", "the cluster")));
        let seen = |of: Option<&str>, command: &str, changes: Vec<Change>| {
            of_org(AuditRow { command: command.into(), ..row(1, of, changes) }, &org)
                .map(|row| row.changes)
        };
        assert_eq!(seen(Some("acme"), "zone create", ours.clone()), Some(ours.clone()));
        assert_eq!(seen(Some("rival"), "zone create", Vec::new()), None);
        assert_eq!(seen(None, "catalogue apply", platform.clone()), Some(platform.clone()));
        assert_eq!(seen(None, "init", platform.clone()), None);
        assert_eq!(seen(None, "tick", [platform, ours.clone()].concat()), Some(ours));
    }
}
