//! Reads the audit log. An owner sees their organisation's entries, whoever made them, and an
//! operator sees all entries. An admin sees the changes to their own users and stores.

mod diff;
mod entry;
mod feed;
mod history;
mod lineage;
mod log;
mod retention;
mod search;

use bailiwick_pdp::Error;
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision};
use bailiwick_policy::mutation::EntryKind;
use bailiwick_policy::object::Delta;
use bailiwick_policy::outcome::AuditRow;
use bailiwick_rpc::api::At;

pub use entry::{entry, inverse};
pub use feed::read_feed;
pub use log::{AuditLog, AuditPage, AuditRows, AuditSubject, MemoryLog, Order};
pub(super) use retention::history_start;
pub(super) use search::find_first_not_before;

use crate::{Context, redact};

/// How many entries about one object are searched for a related entry.
pub(super) const BATCH_ROWS: usize = 32;
/// This many changes in an entry cost as much to read as another entry. An import has thousands.
const WEIGHT_CHANGES: usize = 32;
/// The size of the changes in one reply: half a frame, which leaves space for the rest.
pub(crate) const REPLY_BYTES_MAX: usize = bailiwick_rpc::limits::FRAME_BYTES_MAX / 2;

/// The cost of reading an entry, in units of one small entry.
pub(super) fn weight(row: &AuditRow) -> usize {
    1 + row.changes.len() / WEIGHT_CHANGES
}

/// The index keys of the entries that an org sees: its own, and changes to the platform's
/// catalogue. Without an org the list is empty, which selects all entries.
pub(super) fn subjects_of(org: Option<&OrgCode>) -> Vec<AuditSubject> {
    org.map_or_else(Vec::new, |org| {
        vec![AuditSubject::Org(org.clone()), AuditSubject::Object(ObjectId::Platform)]
    })
}

/// Restricts an entry to what an org sees. An entry that belongs to no org, such as a new catalogue
/// or the expiry of time-limited grants, keeps only the changes that affect this org. Returns
/// `None` if nothing is left.
pub(super) fn restrict_to_org(mut row: AuditRow, org: &OrgCode) -> Option<AuditRow> {
    if row.org.is_some() {
        return Some(row).filter(|row| row.org.as_ref() == Some(org));
    }
    // The cluster's first entry contains the initial catalogue, but no org sees it.
    let is_new_catalogue = row.kind() == Some(EntryKind::CatalogueApply);
    row.changes.retain(|change| {
        change.org() == Some(org) || is_new_catalogue && change.id() == Some(ObjectId::Platform)
    });
    Some(row).filter(|row| !row.changes.is_empty())
}

/// The encoded size of a change. Encoding plain data into memory cannot fail, but a failure would
/// count as a large change.
fn encoded_size(change: &Delta) -> usize {
    rmp_serde::to_vec_named(change).map_or(REPLY_BYTES_MAX, |bytes| bytes.len())
}

/// Takes as many leading changes as fit into one reply, with their secrets redacted.
fn take_fitting(changes: impl IntoIterator<Item = Delta>) -> Vec<Delta> {
    let mut bytes = 0;
    let fits = |change: &Delta| {
        bytes += encoded_size(change);
        bytes <= REPLY_BYTES_MAX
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
        "revision {revision} does not exist yet: the current revision is {newest}"
    )))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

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

    pub(super) fn row(revision: u64, org: Option<&str>, changes: Vec<Delta>) -> AuditRow {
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

    pub(super) fn change(before: Option<Object>, after: Option<Object>) -> Vec<Delta> {
        vec![Delta { before, after }]
    }

    #[test]
    fn cluster_entries_are_restricted_to_an_organisations_changes() {
        let org: OrgCode = "acme".parse().unwrap();
        let platform = change(None, Some(Object::Platform(Arc::default())));
        let ours = change(None, Some(zone("N", "the cluster")));
        let seen = |of: Option<&str>, command: &str, changes: Vec<Delta>| {
            restrict_to_org(AuditRow { command: command.into(), ..row(1, of, changes) }, &org)
                .map(|row| row.changes)
        };
        assert_eq!(seen(Some("acme"), "zone create", ours.clone()), Some(ours.clone()));
        assert_eq!(seen(Some("rival"), "zone create", Vec::new()), None);
        assert_eq!(seen(None, "catalogue apply", platform.clone()), Some(platform.clone()));
        assert_eq!(seen(None, "init", platform.clone()), None);
        assert_eq!(seen(None, "tick", [platform, ours.clone()].concat()), Some(ours));
    }
}
