//! The differences between two revisions of an organisation, and their impact.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use bailiwick_pdp::Error;
use bailiwick_pdp::consistency::ReadError;
use bailiwick_policy::authority::visibility::without_issuer_hosts;
use bailiwick_policy::decide::request::Reason;
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision};
use bailiwick_policy::impact::impact;
use bailiwick_policy::object::{Delta, Meta, Object};
use bailiwick_policy::outcome::AuditRow;
use bailiwick_policy::report::cancel;
use bailiwick_policy::state::State;
use bailiwick_rpc::api::DiffReply;
use bailiwick_rpc::call::DiffRequest;

use super::{AuditLog, AuditPage, AuditSubject, Order, take_fitting, wait_for_revision, weight};
use crate::{Context, Read, abridge};

/// The changes that a reply lists. Further ones are only counted.
const DIFF_CHANGES: usize = 200;
/// Maximum number of audit log entries between the two revisions of a `policy diff`. Large entries
/// count more than once.
// limits.md: requests
const DIFF_ENTRIES_MAX: u64 = 100_000;
/// Maximum number of changed objects in a `policy diff`.
///
/// Each takes about two kilobytes during the comparison.
// limits.md: requests
const DIFF_OBJECTS_MAX: usize = if cfg!(test) { 100 } else { 100_000 };

impl Read for DiffRequest {
    async fn serve(self, cx: Context) -> Result<DiffReply, Error> {
        diff(cx, self.org, self.from, self.to).await
    }
}

async fn diff(
    cx: Context,
    org: Option<OrgCode>,
    from: Revision,
    to: Revision,
) -> Result<DiffReply, Error> {
    let org = cx.caller().resolve_whole_org(org)?;
    let low = from.min(to);
    let high = from.max(to);
    let entries = high.0 - low.0;
    if entries > DIFF_ENTRIES_MAX {
        return Err(Error::BadRequest(format!(
            "too many audit log entries between revisions {low} and {high} ({entries}, the limit \
             is {DIFF_ENTRIES_MAX}): choose a smaller range"
        )));
    }

    wait_for_revision(&cx, high).await?;
    let of = org.clone();
    let mut changes = cx.read_audit(move |audit| changes_between(audit, &of, low, high)).await?;
    if from > to {
        changes = changes.iter().map(Delta::inverse).collect();
    }
    if cx.viewer().org().is_some() {
        changes = changes.into_iter().filter_map(without_issuer_hosts).collect();
    }

    if changes.is_empty() {
        return Ok(DiffReply { from, to, ..DiffReply::default() });
    }

    // The clock matters only through the grants of this organisation that it starts or expires.
    changes.retain(|change| change.id() != Some(ObjectId::Clock) && !change.is_internal());

    let before = cx.state_at(from).await?;
    let after = cx.state_at(to).await?;
    cx.run_blocking(move || {
        let mut all = changes.clone();
        all.extend(timed_changes(&before, &after, &org));
        let mut impact = impact(&isolate_org(&before, &org), &isolate_org(&after, &org), &all);
        abridge::impact(&mut impact);
        Ok(DiffReply {
            from,
            to,
            impact,
            changes_total: changes.len() as u64,
            changes: take_fitting(changes.into_iter().take(DIFF_CHANGES)),
        })
    })
    .await
}

/// Returns the organisation's objects with a time limit that lies between two states. Their stored
/// values can be equal, although they grant different access.
fn timed_changes(before: &State, after: &State, org: &OrgCode) -> Vec<Delta> {
    let (earlier, later) =
        if before.clock <= after.clock { (before, after) } else { (after, before) };

    earlier
        .flipping(later.clock)
        .map(|id| Delta { before: before.get(id), after: after.get(id) })
        .filter(|change| change.org() == Some(org))
        .collect()
}

/// Whether a change affects every org: a change to the platform's catalogue, or to the clock, which
/// starts and expires time-limited grants.
fn affects_all_orgs(change: &Delta) -> bool {
    matches!(change.id(), Some(ObjectId::Platform | ObjectId::Clock))
}

/// Merges `rows`, oldest first, into one change per object: from its state before the first row to
/// its state after the last.
fn merge_changes(
    rows: impl Iterator<Item = AuditRow>,
    org: &OrgCode,
    into: &mut BTreeMap<String, Delta>,
) {
    for change in
        rows.flat_map(|row| row.changes).filter(|c| c.org() == Some(org) || affects_all_orgs(c))
    {
        let Some(id) = change.id() else { continue };
        match into.entry(id.to_string()) {
            Entry::Vacant(vacant) => drop(vacant.insert(change)),
            // The object was created and removed again.
            Entry::Occupied(existing)
                if existing.get().before.is_none() && change.after.is_none() =>
            {
                drop(existing.remove())
            }
            Entry::Occupied(mut existing) => existing.get_mut().after = change.after,
        }
    }
}

/// Whether the two sides differ in more than who modified them and when.
fn differs(change: &Delta) -> bool {
    let without_meta = |object: &Option<Object>| {
        object.clone().map(|mut object| {
            *object.meta_mut() = Meta::default();
            object
        })
    };
    without_meta(&change.before) != without_meta(&change.after)
}

/// Copies a state without the other orgs.
fn isolate_org(state: &State, org: &OrgCode) -> State {
    let mut isolated = state.clone();
    isolated.orgs = state.orgs.get(org).map(|own| (org.clone(), own.clone())).into_iter().collect();
    isolated
}

/// Returns the net change of each of an org's objects after `low`, up to and including `high`.
/// Expired time limits and new versions of the platform's catalogue also change an org. Fails if
/// some entries have been compacted, or if there are too many changes to hold in memory.
fn changes_between(
    audit: &dyn AuditLog,
    org: &OrgCode,
    low: Revision,
    high: Revision,
) -> Result<Vec<Delta>, Error> {
    if audit.floor()? > Revision(low.0.saturating_add(1)) {
        return Err(ReadError::Indeterminate(Reason::Compacted).into());
    }

    let subjects = [
        AuditSubject::Org(org.clone()),
        AuditSubject::Object(ObjectId::Clock),
        AuditSubject::Object(ObjectId::Platform),
    ];
    let page = AuditPage {
        from: Revision(low.0.saturating_add(1)),
        order: Order::Up,
        max: usize::try_from(high.0 - low.0).unwrap_or(usize::MAX),
    };

    let mut changes = BTreeMap::new();
    let mut read = 0;
    for row in audit.about(&subjects, page)? {
        cancel::checkpoint();
        let row = row?;
        if row.revision > high {
            break;
        }

        read += weight(&row) as u64;
        merge_changes(std::iter::once(row), org, &mut changes);
        if changes.len() > DIFF_OBJECTS_MAX || read > DIFF_ENTRIES_MAX {
            let message = format!(
                "too many changes in `{org}` between revisions {low} and {high} (the limit is \
                 {DIFF_OBJECTS_MAX} objects): choose a smaller range, or write all changes to a \
                 file with `audit export`"
            );
            return Err(Error::BadRequest(message));
        }
    }

    Ok(changes.into_values().filter(differs).collect())
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::command::PutMode;

    use super::*;
    use crate::audit::tests::{change, row, zone};
    use crate::testing::Memory;

    #[test]
    fn a_diff_of_too_many_objects_is_rejected() {
        let mut memory = Memory::new();
        let before = memory.view().revision;
        let half = memory.stores("acme", PutMode::Create, 0..60, "Store");
        let rivals = memory.stores("rival", PutMode::Create, 0..60, "Store");
        let all = memory.stores("acme", PutMode::Create, 60..120, "Store");
        let between =
            |low, high| changes_between(&memory.audit, &"acme".parse().unwrap(), low, high);
        assert_eq!(between(before, half).unwrap().len(), 60);
        assert_eq!(between(before, rivals).unwrap().len(), 60);
        assert_eq!(between(half, all).unwrap().len(), 60);
        let error = between(before, all).unwrap_err();
        assert!(matches!(error, Error::BadRequest(_)), "{error:?}");
        assert!(error.to_string().contains("choose a smaller range"), "{error:?}");
    }

    #[test]
    fn a_diff_lists_each_object_once_and_omits_transient_ones() {
        let between = |rows: Vec<AuditRow>| {
            let mut changes = BTreeMap::new();
            merge_changes(rows.into_iter(), &"acme".parse().unwrap(), &mut changes);
            changes.into_values().filter(differs).collect::<Vec<_>>()
        };
        let acme = Some("acme");
        let renamed = between(vec![
            row(1, acme, change(Some(zone("North", "ann")), Some(zone("N", "ann")))),
            row(2, acme, change(Some(zone("N", "ann")), Some(zone("The North", "bob")))),
        ]);
        assert_eq!(renamed, change(Some(zone("North", "ann")), Some(zone("The North", "bob"))));
        let renamed_back = between(vec![
            row(1, acme, change(Some(zone("North", "ann")), Some(zone("N", "ann")))),
            row(2, acme, change(Some(zone("N", "ann")), Some(zone("North", "bob")))),
        ]);
        assert_eq!(renamed_back, [], "a different last modifier is not a change");
        let created_and_removed = between(vec![
            row(1, acme, change(None, Some(zone("N", "ann")))),
            row(2, acme, change(Some(zone("N", "ann")), None)),
        ]);
        assert_eq!(created_and_removed, []);
    }
}
