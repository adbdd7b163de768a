//! The differences between two revisions of an organisation, and their impact.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use bailiwick_pdp::Error;
use bailiwick_pdp::consistency::ReadError;
use bailiwick_policy::decision::Reason;
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision};
use bailiwick_policy::impact::impact;
use bailiwick_policy::object::{Meta, Object};
use bailiwick_policy::outcome::{AuditRow, Change};
use bailiwick_policy::state::State;
use bailiwick_policy::view::without_issuer_hosts;
use bailiwick_rpc::api::DiffReply;
use bailiwick_storage::{AuditPage, AuditReader, AuditSubject, Fault, Order};

use super::{fitting, wait_for_revision, weight};
use crate::service::access::Context;

/// The changes that a reply lists. Further ones are only counted.
const DIFF_CHANGES: usize = 200;
/// The most entries between the two revisions, by number and by weight.
const DIFF_ENTRIES_MAX: u64 = 100_000;
/// The most changed objects. Each takes about two kilobytes during the comparison.
const DIFF_OBJECTS_MAX: usize = if cfg!(test) { 100 } else { 100_000 };

pub(in crate::service) async fn diff(
    cx: Context,
    org: Option<OrgCode>,
    from: Revision,
    to: Revision,
) -> Result<DiffReply, Error> {
    let org = cx.resolve_whole_org(org)?;
    let (low, high) = (from.min(to), from.max(to));
    let entries = high.0 - low.0;
    if entries > DIFF_ENTRIES_MAX {
        return Err(Error::BadRequest(format!(
            "{entries} entries lie between {low} and {high}: at most {DIFF_ENTRIES_MAX} can be compared"
        )));
    }
    wait_for_revision(&cx, high).await?;
    let of = org.clone();
    let mut changes =
        cx.service.audit.read(move |audit| changes_between(audit, &of, low, high)).await??;
    if from > to {
        changes = changes.iter().map(Change::inverse).collect();
    }
    if cx.viewer().org().is_some() {
        changes = changes.into_iter().filter_map(without_issuer_hosts).collect();
    }
    if changes.is_empty() {
        return Ok(DiffReply { from, to, ..DiffReply::default() });
    }
    // The clock matters only through the grants of this organisation that it starts or expires.
    changes.retain(|change| change.id() != Some(ObjectId::Clock));
    let before = cx.service.cluster.state_at(from).await?;
    let after = cx.service.cluster.state_at(to).await?;
    cx.run_blocking(move || {
        let (earlier, later) =
            if before.clock <= after.clock { (&before, &after) } else { (&after, &before) };
        let timed = earlier
            .flipping(later.clock)
            .map(|id| Change { before: before.get(id), after: after.get(id) });
        let all: Vec<Change> = changes
            .iter()
            .cloned()
            .chain(timed.filter(|change| change.org() == Some(&org)))
            .collect();
        Ok(DiffReply {
            from,
            to,
            impact: impact(&alone(&before, &org), &alone(&after, &org), &all),
            changes_total: changes.len() as u64,
            changes: fitting(changes.into_iter().take(DIFF_CHANGES)),
        })
    })
    .await
}

/// Whether a change is about every org: of the platform's catalogue, or of the clock, by which time limits begin and end.
fn is_about_all(change: &Change) -> bool {
    matches!(change.id(), Some(ObjectId::Platform | ObjectId::Clock))
}

/// What differs over a run of rows, oldest first: each object once, as it was before the first and after the last.
fn folded(
    rows: impl Iterator<Item = AuditRow>,
    org: &OrgCode,
    into: &mut BTreeMap<String, Change>,
) {
    for change in
        rows.flat_map(|row| row.changes).filter(|c| c.org() == Some(org) || is_about_all(c))
    {
        let Some(id) = change.id() else { continue };
        match into.entry(id.to_string()) {
            Entry::Vacant(vacant) => drop(vacant.insert(change)),
            // It came and went.
            Entry::Occupied(held) if held.get().before.is_none() && change.after.is_none() => {
                drop(held.remove())
            }
            Entry::Occupied(mut held) => held.get_mut().after = change.after,
        }
    }
}

/// Whether the sides differ in more than who touched them and when.
fn differs(change: &Change) -> bool {
    let blank = |object: &Option<Object>| {
        object.clone().map(|mut object| {
            *object.meta_mut() = Meta::default();
            object
        })
    };
    blank(&change.before) != blank(&change.after)
}

/// A state without the other orgs.
fn alone(state: &State, org: &OrgCode) -> State {
    let mut alone = state.clone();
    alone.orgs = state.orgs.get(org).map(|own| (org.clone(), own.clone())).into_iter().collect();
    alone
}

/// The changes of an org's entries after `low` up to `high`, one for each object; refused if some are no longer held, or if they are
/// too many to be held at once. Time limits that ended and new versions of the platform's catalogue change an org, too.
fn changes_between(
    audit: &AuditReader,
    org: &OrgCode,
    low: Revision,
    high: Revision,
) -> Result<Result<Vec<Change>, Error>, Fault> {
    if audit.floor()? > Revision(low.0.saturating_add(1)) {
        return Ok(Err(ReadError::Indeterminate(Reason::Compacted).into()));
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
    let (mut changes, mut read) = (BTreeMap::new(), 0);
    for row in audit.about(&subjects, page)? {
        let row = row?;
        if row.revision > high {
            break;
        }
        read += weight(&row) as u64;
        folded(std::iter::once(row), org, &mut changes);
        if changes.len() > DIFF_OBJECTS_MAX || read > DIFF_ENTRIES_MAX {
            let message = format!(
                "too much of `{org}` changed between {low} and {high}, at most {DIFF_OBJECTS_MAX} objects can be compared: name revisions \
                 that lie closer together, or have `audit export` write all changes to a file"
            );
            return Ok(Err(Error::BadRequest(message)));
        }
    }
    Ok(Ok(changes.into_values().filter(differs).collect()))
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::command::PutMode;

    use super::*;
    use crate::service::audit::tests::{change, row, zone};
    use crate::service::testing::MemoryStore;

    #[tokio::test]
    async fn a_difference_of_too_many_objects_is_refused() {
        let mut memory = MemoryStore::new().await;
        let before = memory.view().revision;
        let half = memory.stores("acme", PutMode::Create, 0..60, "Store").await;
        let rivals = memory.stores("rival", PutMode::Create, 0..60, "Store").await;
        let all = memory.stores("acme", PutMode::Create, 60..120, "Store").await;
        let between = |low, high| {
            changes_between(&memory.store.audit, &"acme".parse().unwrap(), low, high).unwrap()
        };
        assert_eq!(between(before, half).unwrap().len(), 60);
        assert_eq!(between(before, rivals).unwrap().len(), 60);
        assert_eq!(between(half, all).unwrap().len(), 60);
        let refused = between(before, all).unwrap_err();
        assert!(matches!(refused, Error::BadRequest(_)), "{refused:?}");
        assert!(refused.to_string().contains("closer together"), "{refused:?}");
    }

    #[test]
    fn a_difference_has_each_object_once_and_nothing_that_came_and_went() {
        let between = |rows: Vec<AuditRow>| {
            let mut changes = BTreeMap::new();
            folded(rows.into_iter(), &"acme".parse().unwrap(), &mut changes);
            changes.into_values().filter(differs).collect::<Vec<_>>()
        };
        let acme = Some("acme");
        let renamed = between(vec![
            row(1, acme, change(Some(zone("North", "ann")), Some(zone("N", "ann")))),
            row(2, acme, change(Some(zone("N", "ann")), Some(zone("The North", "bob")))),
        ]);
        assert_eq!(renamed, change(Some(zone("North", "ann")), Some(zone("The North", "bob"))));
        let there_and_back = between(vec![
            row(1, acme, change(Some(zone("North", "ann")), Some(zone("N", "ann")))),
            row(2, acme, change(Some(zone("N", "ann")), Some(zone("North", "bob")))),
        ]);
        assert_eq!(there_and_back, [], "who touched it last is no difference");
        let came_and_went = between(vec![
            row(1, acme, change(None, Some(zone("N", "ann")))),
            row(2, acme, change(Some(zone("N", "ann")), None)),
        ]);
        assert_eq!(came_and_went, []);
    }
}
