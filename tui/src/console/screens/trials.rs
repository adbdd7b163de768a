//! Trials of access groups (AG-33): the keys that enforce and drop them, at some stores or
//! everywhere. `allocate` and `access_groups` start them.

use std::collections::BTreeSet;

use bailiwick_policy::ids::{OrgCode, StoreCode, Tick};
use bailiwick_policy::limits::ALLOCATE_STORES_MAX;
use bailiwick_policy::object::Store;
use bailiwick_policy::trial::{EndTrial, TrialEnd};
use bailiwick_rpc::api::ClusterVersion;

use super::denies;
use super::marks::{chosen, in_reach};
use super::prelude::*;
use super::stores::as_store;
use crate::console::stage::GroupLabel;
use crate::sentence::{self, Names};

/// What every message about a new trial promises.
pub const NOTHING_CHANGES: &str = "nobody's access changes";

pub const ENFORCE_AT_STORES: Binding = Binding::change(
    "enforce-trial",
    "E",
    "Enforce",
    "Enforce the trial at the marked or selected stores, or close those that are open",
    |model, _| end_at_stores(model, TrialEnd::Enforce),
)
.when(|model| can_end_at_stores(model, TrialEnd::Enforce));

pub const DROP_AT_STORES: Binding = Binding::change(
    "drop-trial",
    "O",
    "Drop trial",
    "Drop the trial at the marked or selected stores",
    |model, _| end_at_stores(model, TrialEnd::Drop),
)
.when(|model| can_end_at_stores(model, TrialEnd::Drop));

pub const ENFORCE_EVERYWHERE: Binding = Binding::change(
    "enforce-trial",
    "E",
    "Enforce",
    "Enforce the group at all stores that have it on trial, or are open with it",
    |model, _| end_everywhere(model, TrialEnd::Enforce),
)
.when(|model| selected_group(model, TrialEnd::Enforce).map(drop));

pub const DROP_EVERYWHERE: Binding = Binding::change(
    "drop-trial",
    "O",
    "Drop trial",
    "Drop the group's trial at all stores",
    |model, _| end_everywhere(model, TrialEnd::Drop),
)
.when(|model| selected_group(model, TrialEnd::Drop).map(drop));

/// Fails below the cluster version that has trials. A node of the previous release would open the
/// stores instead of starting one.
pub fn are_supported(model: &Model) -> Result<(), &'static str> {
    let version = model.who.as_ref().and_then(|who| who.cluster_version);
    if version >= Some(ClusterVersion::V6) {
        Ok(())
    } else {
        Err("trials need cluster version 6: an operator must run `cluster upgrade`")
    }
}

/// Whether a store's group permits even the calls that it would deny.
pub fn is_open(model: &Model, store: &Store) -> bool {
    if store.group.is_some() { store.observe } else { model.is_default_open() }
}

fn can_end_at_stores(model: &Model, end: TrialEnd) -> Result<(), &'static str> {
    in_reach(model)?;
    if chosen(model).any(|row| group_to_end(model, row, end).is_some()) {
        return Ok(());
    }

    if chosen(model).any(|row| matches!(row, Item::Store { trial: Some(_), .. })) {
        Err("the trial is the default's: press 4 to drop it")
    } else {
        Err("no group is on trial at the selection: press o to try one")
    }
}

/// The group that a store would enforce, or whose trial it would drop.
fn group_to_end<'a>(model: &Model, row: &'a Item, end: TrialEnd) -> Option<&'a GroupLabel> {
    let Item::Store { store, group, trial, .. } = row else { return None };
    match end {
        TrialEnd::Enforce => trial.as_ref().or(group.as_ref().filter(|_| is_open(model, store))),
        TrialEnd::Drop => trial.as_ref().filter(|_| store.trial.is_some()),
    }
}

/// Stages the end of each trial that the chosen stores have.
fn end_at_stores(model: &mut Model, end: TrialEnd) {
    let Some(org) = model.org.clone() else { return };
    let groups = BTreeSet::from_iter(chosen(model).filter_map(|row| group_to_end(model, row, end)));

    let mut edits = Vec::new();
    for group in groups {
        // A row without a trial may be out of date, so the node decides whether its store has one.
        let rows =
            chosen(model).filter(|row| group_to_end(model, row, end).is_none_or(|it| it == group));
        let stores = Vec::from_iter(rows.filter_map(as_store).map(|store| store.code.clone()));

        for batch in stores.chunks(ALLOCATE_STORES_MAX) {
            edits.push(ending(model, &org, group, end, Some(batch.to_vec())));
        }
    }

    if !pipeline::stage(model, edits).is_empty() && pane(model) == 0 {
        model.marks.remove(&model.view);
    }
}

/// The group under the cursor, or that of the selected denial, if its trial can end in this way.
fn selected_group(model: &Model, end: TrialEnd) -> Result<GroupLabel, &'static str> {
    let group = match model.view {
        View::Denies => denies::group_to_end(model, end),
        _ => listed_group_to_end(model, end),
    };
    let group = group.ok_or("the group is not on trial")?;

    if !model.sees_all() {
        return Err("you administer only some stores: press 2, and mark them");
    }
    Ok(group)
}

fn listed_group_to_end(model: &Model, end: TrialEnd) -> Option<GroupLabel> {
    let Item::Group { group, trial, .. } = record(model)? else { return None };

    let is_on_trial = trial.stores > 0 || trial.default;
    let can_close = end == TrialEnd::Enforce && trial.open > 0;
    (is_on_trial || can_close).then(|| (group.id.clone(), group.name.as_str().into()))
}

fn end_everywhere(model: &mut Model, end: TrialEnd) {
    let (Some(org), Ok(group)) = (model.org.clone(), selected_group(model, end)) else { return };

    let edit = ending(model, &org, &group, end, None);
    pipeline::stage(model, [Staged { target: Some(ObjectId::Group(org, group.0)), ..edit }]);
}

/// The edit that ends a group's trial at some stores, or else everywhere.
fn ending(
    model: &Model,
    org: &OrgCode,
    (id, name): &GroupLabel,
    end: TrialEnd,
    stores: Option<Vec<StoreCode>>,
) -> Staged {
    let command = EndTrial { group: id.clone().into(), end, stores }.into_command(org);
    let names = Names::from([(ObjectId::Group(org.clone(), id.clone()), name.to_string())]);
    Staged::new(sentence::describe(&command, &names, Tick(model.wall_ms)), command)
}
