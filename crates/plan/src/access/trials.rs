//! Trials of access groups (AG-33): starting, enforcing and dropping them, and the rule that no
//! change opens a store that has a group in force.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::command::GroupRef;
use bailiwick_model::ids::{GroupId, ObjectId, OrgCode, StoreCode};
use bailiwick_model::limits::REVERT_CHANGES_MAX;
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::{Delta, Group, Object, Org, Store};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::{OrgState, State};
use bailiwick_model::trial::{EndTrial, TrialEnd};
use bailiwick_model::version::ClusterVersion;

use super::groups;
use crate::draft::Draft;
use crate::invariants::Transition;
use crate::objects::list_items;
use crate::{org as org_of, time};

/// Puts a group on trial at stores. Their allocations and break-glass continue.
pub(super) fn start(draft: &mut Draft<'_>, org: &OrgState, stores: &[StoreCode], group: &Group) {
    let mut in_force = Vec::new();
    for store in named(org, stores) {
        let observed = org.store_observing(store, &group.id);
        if ![observed.trial.as_ref(), org.open_group(&observed)].contains(&Some(&group.id)) {
            in_force.push(&store.code);
        }
        draft.put(Object::Store(Arc::new(observed)));
    }

    if !in_force.is_empty() {
        draft.warn(format!(
            "access group `{}` is already the group of these stores, so they get no trial: {}",
            group.name,
            list_items(in_force)
        ));
    }
}

/// Puts a group on trial as the default.
pub(crate) fn start_as_default(
    draft: &mut Draft<'_>,
    code: &OrgCode,
    reference: &GroupRef,
) -> Result<(), Rejection> {
    let org = org_of(draft.state, code)?;
    let group = groups::find_allocatable(org, reference)?;
    draft.read(ObjectId::Group(code.clone(), group.id.clone()));

    let observed = org.org.observing(&group.id);
    if !is_observed_default(&observed, &group.id) {
        let name = &group.name;
        draft.warn(format!("access group `{name}` is already the default, so it gets no trial"));
    }
    draft.put(Object::Org(Arc::new(observed)));
    Ok(())
}

/// Enforces or drops the trial of a group.
pub(crate) fn end(
    draft: &mut Draft<'_>,
    code: &OrgCode,
    request: &EndTrial,
) -> Result<(), Rejection> {
    draft.state.cluster_version.require(ClusterVersion::V6)?;
    let org = org_of(draft.state, code)?;
    let group = groups::known(org, &request.group)?;
    draft.read(ObjectId::Group(code.clone(), group.id.clone()));

    let candidates = match &request.stores {
        Some(stores) => {
            groups::check_named_stores(org, stores)?;
            named(org, stores)
        }
        None => with_own_reference(org, &group.id),
    };
    let id = Some(&group.id);
    let (stores, others): (Vec<&Store>, Vec<&Store>) = candidates
        .into_iter()
        .partition(|store| org.trial_of(store) == id || org.open_group(store) == id);

    let includes_default = request.stores.is_none() && is_observed_default(&org.org, &group.id);
    let not_on_trial = format!("access group `{}` is not on trial", group.name);
    if request.stores.is_some() && !others.is_empty() {
        let others = list_items(others.iter().map(|store| &store.code));
        draft.warn(format!("{not_on_trial} at these stores, so they stay as they are: {others}"));
    } else if stores.is_empty() && !includes_default {
        draft.warn(not_on_trial);
    }

    match request.end {
        TrialEnd::Enforce => enforce(draft, org, &stores, includes_default, group),
        TrialEnd::Drop => drop_trial(draft, org, &stores, includes_default, group),
    }
    check_size(draft.changes().len())
}

/// Refuses changes that open a store, or the default, while a group is in force there. An undo may,
/// because it is the way back from an enforcement that has stopped a till.
pub(crate) fn check_not_opened(
    before: &State,
    after: &State,
    mutation: &Mutation,
    changes: &[Delta],
) -> Result<(), Rejection> {
    let is_undo = || matches!(*before.effective_mutation(mutation), Mutation::Revert { .. });
    let Some(Transition { old, new, .. }) = Transition::of_changes(before, after, changes) else {
        return Ok(());
    };

    let had_group = |store: &&Store| {
        old.stores
            .get(&store.code)
            .is_some_and(|old_store| old.effective_group(old_store).is_some())
    };
    let stores =
        opened_stores(old, new, changes).filter(had_group).map(|store| store.code.to_string());
    let opens_default = is_default_opened(old, new) && old.org.default_group.is_some();
    let default = opens_default.then(|| ObjectId::Org(new.org.org.clone()).to_string());

    let opened: Vec<String> = stores.chain(default).collect();
    if opened.is_empty() || before.replays_version_1() || is_undo() {
        return Ok(());
    }

    let remedy = if old.org.default_observe {
        "the default group is open, so enforce it first with `access-group trial enforce`"
    } else {
        "put the group on trial instead"
    };
    let message = format!(
        "the change would open stores that have an access group in force to every call: {remedy}"
    );
    Err(Rejection::new(RejectionCode::WrongKind, message).with_examples(opened))
}

/// Refuses a policy file that sets `observe` where it is not set already, with the same group.
pub(crate) fn check_file(changes: &[Delta]) -> Result<(), Rejection> {
    let sets_observe = |change: &&Delta| {
        let wanted = open_allocation(change.after.as_ref());
        wanted.is_some() && wanted != open_allocation(change.before.as_ref())
    };

    let message = "`observe` would open stores to every call, so a policy file cannot set it: keep \
                   the group in force, and name the other one in `trial` or `default-trial`";
    Rejection::new(RejectionCode::WrongKind, message)
        .if_any(changes.iter().filter(sets_observe).filter_map(Delta::id))
}

/// Warns of the stores that the changes open.
pub(crate) fn warnings(org: Transition<'_>, changes: &[Delta]) -> Vec<Arc<str>> {
    let Transition { old, new, .. } = org;
    let mut all = Vec::new();

    let open = "will be open, with every call permitted until their access group is enforced";
    let opened = opened_stores(old, new, changes).filter(|store| store.observe);
    let opened = list_items(opened.map(|store| &store.code));
    if !opened.is_empty() {
        all.push(format!("these stores {open}: {opened}"));
    }
    if is_default_opened(old, new) {
        all.push(format!("the stores that inherit the default {open}"));
    }
    all.into_iter().map(Arc::from).collect()
}

fn enforce(
    draft: &mut Draft<'_>,
    org: &OrgState,
    stores: &[&Store],
    includes_default: bool,
    group: &Group,
) {
    if includes_default {
        draft.put(Object::Org(Arc::new(org.org.with_default(Some(group.id.clone())))));
    }
    for store in stores {
        draft.put(Object::Store(Arc::new(store.with_group(Some(group.id.clone())))));
        time::settle(draft, &store.org, &store.code);
    }
}

fn drop_trial(
    draft: &mut Draft<'_>,
    org: &OrgState,
    stores: &[&Store],
    includes_default: bool,
    group: &Group,
) {
    let id = Some(&group.id);
    if includes_default && org.org.default_trial.as_ref() == id {
        draft.put(Object::Org(Arc::new(Org { default_trial: None, ..Org::clone(&org.org) })));
    }
    for store in stores.iter().filter(|store| store.trial.as_ref() == id) {
        draft.put(Object::Store(Arc::new(org.store_with_trial(store, None))));
    }

    let name = &group.name;
    let is_default_trial_kept = !includes_default && org.org.default_trial.as_ref() == id;
    if is_default_trial_kept && stores.iter().any(|store| store.group.is_none()) {
        draft.warn(format!(
            "access group `{name}` stays on trial at the stores that inherit the default's trial: \
             drop it without naming stores"
        ));
    }

    let is_default_open =
        includes_default && org.org.default_observe && org.org.default_group.as_ref() == id;
    if is_default_open || stores.iter().any(|store| org.open_group(store) == id) {
        draft.warn(format!(
            "stores that are open with access group `{name}` stay open, because they have no group \
             to return to: enforce it, or allocate another"
        ));
    }
}

/// Each of some stores once.
fn named<'a>(org: &'a OrgState, stores: &[StoreCode]) -> Vec<&'a Store> {
    let codes: BTreeSet<&StoreCode> = stores.iter().collect();
    codes.into_iter().filter_map(|code| org.stores.get(code)).map(|store| &**store).collect()
}

/// The stores that themselves name a group, as their allocation or their trial.
fn with_own_reference<'a>(org: &'a OrgState, group: &GroupId) -> Vec<&'a Store> {
    let sets =
        [&org.on_trial, &org.allocated].into_iter().filter_map(|by_group| by_group.get(group));
    named(org, &Vec::from_iter(sets.flatten().cloned()))
}

/// Whether a group is the default's trial, or the open default.
fn is_observed_default(org: &Org, group: &GroupId) -> bool {
    let open = org.default_group.as_ref().filter(|_| org.default_observe);
    org.default_trial.as_ref() == Some(group) || open == Some(group)
}

/// The end of a trial must remain undoable.
fn check_size(changes: usize) -> Result<(), Rejection> {
    if changes <= REVERT_CHANGES_MAX {
        return Ok(());
    }
    let message = format!(
        "ending the trial changes {changes} objects, but an undo can restore at most \
         {REVERT_CHANGES_MAX}: select the stores with `--where 'trial:*'`, which sends batches"
    );
    Err(Rejection::new(RejectionCode::TooMany, message))
}

fn written_stores(changes: &[Delta]) -> impl Iterator<Item = &Store> {
    changes.iter().filter_map(|change| match &change.after {
        Some(Object::Store(store)) => Some(&**store),
        _other => None,
    })
}

/// The changed stores that are open, and were not.
fn opened_stores<'a>(
    old: &'a OrgState,
    new: &'a OrgState,
    changes: &'a [Delta],
) -> impl Iterator<Item = &'a Store> {
    let was_open = |store: &Store| old.stores.get(&store.code).is_some_and(|it| old.observes(it));
    written_stores(changes).filter(move |store| new.observes(store) && !was_open(store))
}

fn is_default_opened(old: &OrgState, new: &OrgState) -> bool {
    new.org.default_observe && !old.org.default_observe
}

/// The group of a store or of an org's default, if it is stored as open.
fn open_allocation(object: Option<&Object>) -> Option<&GroupId> {
    match object? {
        Object::Store(store) => store.group.as_ref().filter(|_| store.observe),
        Object::Org(org) => org.default_group.as_ref().filter(|_| org.default_observe),
        _other => None,
    }
}
