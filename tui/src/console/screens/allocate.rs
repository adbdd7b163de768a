//! Changes to the marked or selected stores: their access group, trial, zone and status.

use bailiwick_policy::command::{Field, GroupRef, PutMode, StoreRow};
use bailiwick_policy::ids::{OrgCode, StoreCode};
use bailiwick_policy::limits::ALLOCATE_STORES_MAX;
use bailiwick_policy::object::GroupKind;
use bailiwick_policy::state::Via;

use super::marks::{self, chosen, in_reach, staged};
use super::prelude::*;
use super::{stores, trials};
use crate::console::stage::GroupLabel;

pub const ALLOCATE: Binding = Binding::change(
    "allocate",
    "a",
    "Allocate",
    "Allocate a group to the marked or selected stores",
    |model, _| {
        Picker::open_for_row(model, "Select a group to allocate", View::Groups, allocate_group)
    },
)
.when(has_stores);

pub const INHERIT: Binding = Binding::change(
    "inherit",
    "C",
    "Inherit",
    "Clear the stores' group so that they inherit the default",
    |model, _| allocate(model, None),
)
.when(has_stores);

pub const TRY: Binding = Binding::change(
    "observe",
    "o",
    "Try",
    "Start a trial of a group at the marked or selected stores: count what it would deny",
    |model, _| {
        let title = if would_open(model) {
            "Try a group: stores without any group will permit every call"
        } else {
            "Try a group: nobody's access changes"
        };
        Picker::open_for_row(model, title, View::Groups, try_group);
    },
)
.when(|model| trials::are_supported(model).and_then(|()| has_stores(model)));

pub const MOVE: Binding = Binding::change(
    "move-stores",
    "m",
    "Move",
    "Move the marked or selected stores to another zone, or the till to another store",
    |model, _| match model.item() {
        Some(Item::Till { .. }) => super::places::move_till(model),
        _ => Picker::open_for_row(model, "Select the destination zone", View::Zones, move_to),
    },
)
.when(has_stores);

/// Suspends or resumes the marked stores, else the object under the cursor. Also a key of other
/// screens.
pub const SUSPEND: Binding = Binding::change(
    "suspend-or-resume",
    "A",
    "Suspend",
    "Suspend or resume the selection and everything below it",
    |model, _| suspend_or_resume(model),
)
.when(can_suspend);

fn suspend_or_resume(model: &mut Model) {
    if marks::in_effect(model).is_empty() {
        if let Some((target, is_active)) = model.item().and_then(suspension_target) {
            stage_opposite(model, target, is_active);
        }
    } else if model.view == View::Users {
        super::users::toggle_marked(model);
    } else {
        toggle_marked_stores(model);
    }
}

/// Resumes the marked stores if all of them are suspended, and otherwise suspends them.
fn toggle_marked_stores(model: &mut Model) {
    let marks = marks::in_effect(model);
    let should_resume = marks.values().filter_map(stores::as_store).all(|store| !store.active);

    let title = if should_resume { "resume {}" } else { "suspend {}" };
    stage_chosen(model, title, |org, stores| Command::SetStoresActive {
        org,
        stores: stores.to_vec(),
        active: should_resume,
    });
}

fn can_suspend(model: &Model) -> Result<(), &'static str> {
    if !marks::in_effect(model).is_empty() {
        return has_stores(model);
    }

    match model.item() {
        Some(Item::Group { group, .. }) if group.kind == GroupKind::BuiltIn => {
            Err("built-in groups cannot be deactivated")
        }
        item if item.and_then(suspension_target).is_none() => {
            Err("select an item to suspend or resume")
        }
        _ if model.view == View::Allocate => has_stores(model),
        _ => Ok(()),
    }
}

fn move_to(model: &mut Model, item: &Item) {
    let Item::Zone { zone, .. } = item else { return };

    let row = |store: &StoreCode| StoreRow {
        zone: Field::To(zone.code.clone()),
        ..StoreRow::new(store.clone())
    };
    let command = |org, stores: &[StoreCode]| Command::PutStores {
        org,
        mode: PutMode::Edit,
        rows: stores.iter().map(row).collect(),
    };

    stage_chosen(model, &format!("move {{}} to {}", zone.name), command);
}

fn has_stores(model: &Model) -> Result<(), &'static str> {
    in_reach(model)?;
    chosen(model).next().map(|_| ()).ok_or("no store selected")
}

fn chosen_store_codes(model: &Model) -> Vec<StoreCode> {
    chosen(model).filter_map(|row| Some(stores::as_store(row)?.code.clone())).collect()
}

fn allocate_group(model: &mut Model, item: &Item) {
    match item {
        Item::Group { group, .. } if group.active => {
            allocate(model, Some((group.id.clone(), group.name.as_str().into())))
        }
        _ => model.notify(Tone::Warn, "cannot allocate an inactive group"),
    }
}

/// Stages a group for the chosen stores. Without a group they inherit the default.
fn allocate(model: &mut Model, group: Option<GroupLabel>) {
    let Some(org) = model.org.clone() else { return };
    let stores = chosen_store_codes(model);

    let group_name = group.as_ref().map_or("the default", |(_, name)| &**name);
    let store_count = counted(stores.len() as u64, "store");
    let text = format!("staged: {store_count} → {group_name}; press p to preview");

    let result = model.stage.allocate(&org, group.as_ref(), false, stores);
    staged(model, result, text);
}

/// Whether a trial would open one of the chosen stores, because it has no group that could decide.
fn would_open(model: &Model) -> bool {
    chosen(model).any(|row| matches!(row, Item::Store { group: None, .. }))
}

fn try_group(model: &mut Model, item: &Item) {
    let (Some(org), Item::Group { group, .. }) = (model.org.clone(), item) else { return };
    let stores = chosen_store_codes(model);

    let effect =
        if would_open(model) { "opens those without a group" } else { trials::NOTHING_CHANGES };
    let store_count = counted(stores.len() as u64, "store");
    let text = format!("staged: try {} at {store_count} ({effect}); press p", group.name);

    let group = (group.id.clone(), group.name.as_str().into());
    let result = model.stage.allocate(&org, Some(&group), true, stores);
    staged(model, result, text);
}

/// Stages a command about the chosen stores, or several if one has no room for all of them. In its
/// title, `{}` stands for their number.
fn stage_chosen(
    model: &mut Model,
    title: &str,
    command: impl Fn(OrgCode, &[StoreCode]) -> Command,
) {
    let Some(org) = model.org.clone() else { return };
    let stores = chosen_store_codes(model);

    let result = stores.chunks(ALLOCATE_STORES_MAX).try_for_each(|chunk| {
        model.stage.put(Staged::new(title, command(org.clone(), chunk))).map(|_| ())
    });

    let summary = title.replacen("{}", &counted(stores.len() as u64, "store"), 1);
    staged(model, result, format!("staged: {summary}; press p to preview"));
}

/// The ID of an object that can be suspended or resumed, and whether the object itself is active. A
/// suspended place above it may still close it.
fn suspension_target(item: &Item) -> Option<(ObjectId, bool)> {
    let is_active = match item {
        Item::Zone { zone, .. } => !zone.suspended,
        Item::Concept { concept, .. } => !concept.suspended,
        Item::Store { store, .. } => store.active,
        Item::Till { till, .. } => till.active,
        Item::Credential { .. } => return None,
        _ => item.is_active()?,
    };
    Some((id(item)?, is_active))
}

/// Stages the opposite of an object's present state, or removes this edit if it is staged already.
pub fn stage_opposite(model: &mut Model, target: ObjectId, is_active: bool) {
    if is_in_bulk_change(model, &target) {
        return model.notify(
            Tone::Warn,
            "the store is part of a pending bulk change; press p, then d to discard it",
        );
    }

    // A staged edit is repeated, which removes it, even if another user has made it meanwhile.
    let should_activate = model.stage.active(&target).unwrap_or(!is_active);
    let (verb, command) = activation_command(&target, should_activate);
    let title = format!("{verb} {target}");
    let result =
        model.stage.toggle(Staged { target: Some(target), ..Staged::new(title.clone(), command) });

    let text = if result == Ok(true) {
        format!("staged: {title}; press p to preview")
    } else {
        format!("unstaged: {title}")
    };
    pipeline::staged(model, result.map(|_| ()), text);
}

/// Whether the target is a store that a staged command suspends or resumes along with others.
fn is_in_bulk_change(model: &Model, target: &ObjectId) -> bool {
    let ObjectId::Store(_, store) = target else { return false };
    model.stage.commands().any(|command| {
        matches!(command, Command::SetStoresActive { stores, .. } if stores.contains(store))
    })
}

/// The verb and the command that make an object active or inactive.
fn activation_command(target: &ObjectId, should_activate: bool) -> (&'static str, Command) {
    match (target, should_activate) {
        (ObjectId::Group(org, group), true) => (
            "reactivate",
            Command::ReactivateGroup { org: org.clone(), group: GroupRef::from(group.clone()) },
        ),
        (ObjectId::Group(org, group), false) => (
            "deactivate",
            Command::DeactivateGroup { org: org.clone(), group: GroupRef::from(group.clone()) },
        ),
        (_, true) => ("resume", Command::Resume { target: target.clone() }),
        (_, false) => ("suspend", Command::Suspend { target: target.clone() }),
    }
}

/// The cells for a store's group and trial, as staged or else as in force, and for the source of
/// that group.
pub fn group_cells(model: &Model, item: &Item) -> (Cell, Cell) {
    let theme = &model.theme;
    let Item::Store { store, group, via, trial, over: break_glass, .. } = item else {
        return Default::default();
    };
    let current_name = group.as_ref().map_or("no group", |(_, name)| name);

    if let Some((staged_group, is_trial)) = model.stage.allocation(&store.code) {
        let staged_name = staged_group.map_or("default", |(_, name)| name);
        // A store may only change how it gets its group, which the second cell then says.
        if staged_name == current_name && !is_trial {
            return (Cell::from(current_name), Cell::new("→ explicit", theme.changed));
        }

        let link = if is_trial { ", to try" } else { " →" };
        let change = format!("{current_name}{link} {staged_name}");
        return (Cell::new(change, theme.changed), Cell::new("staged", theme.dim));
    }

    let name = match (group, trial) {
        (_, Some((_, trial))) => Cell::new(format!("{current_name}, trying {trial}"), theme.accent),
        (Some(_), None) => Cell::from(current_name),
        (None, None) => Cell::new(current_name, theme.warn),
    };
    let source = match (via, break_glass) {
        (_, Some(break_glass)) => {
            let remaining = span_of(break_glass.until.0.saturating_sub(model.wall_ms));
            Cell::new(format!("break-glass, {remaining}"), theme.warn)
        }
        (Some(_), None) if trials::is_open(model, store) => Cell::new("▲ open", theme.warn),
        (Some(Via::Explicit), None) => Cell::new("explicit", theme.dim),
        (Some(Via::Default), None) => Cell::new("inherited", theme.dim),
        (None, None) => Cell::default(),
    };
    (name, source)
}

/// Whether an object is active, or will be after the staged edits. It is closed if a place above it
/// is suspended.
pub fn status(model: &Model, item: &Item) -> Cell {
    let theme = &model.theme;
    let Some((id, is_active)) = suspension_target(item) else { return Cell::default() };
    let (inactive_label, staged_label) = if matches!(item, Item::Group { .. }) {
        ("inactive", "inactive")
    } else {
        ("suspended", "suspend")
    };

    match model.stage.active(&id) {
        Some(true) => Cell::new("→ active", theme.changed),
        Some(false) => Cell::new(format!("→ {staged_label}"), theme.changed),
        None if !is_active => Cell::new(inactive_label, theme.warn),
        None if item.is_active() == Some(false) => Cell::new("closed", theme.warn),
        None => Cell::new("active", theme.dim),
    }
}
