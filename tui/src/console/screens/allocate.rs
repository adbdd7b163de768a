//! Changes to the marked or selected stores: their access group, zone and status.

use std::collections::BTreeMap;

use bailiwick_policy::command::{Field, GroupRef, PutMode, StoreRow};
use bailiwick_policy::ids::{OrgCode, StoreCode};
use bailiwick_policy::limits::ALLOCATE_STORES_MAX;
use bailiwick_policy::object::GroupKind;
use bailiwick_policy::state::Via;

use super::marks::{self, chosen, in_reach, staged};
use super::prelude::*;
use super::stores;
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

pub const OBSERVE: Binding = Binding::change(
    "observe",
    "o",
    "Observe",
    "Toggle observe mode for the marked or selected stores",
    |model, _| observe(model),
)
.when(has_stores);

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
    |model, _| {
        let marks = marks::in_effect(model);
        if !marks.is_empty() && model.view == View::Users {
            super::users::toggle_marked(model);
        } else if !marks.is_empty() {
            let active = marks.values().filter_map(stores::as_store).all(|store| !store.active);
            let title = if active { "resume {}" } else { "suspend {}" };
            stage_chosen(model, title, |org, stores| Command::SetStoresActive {
                org,
                stores: stores.to_vec(),
                active,
            });
        } else if let Some((target, active)) = model.item().and_then(target) {
            stage_opposite(model, target, active);
        }
    },
)
.when(|model| match model.item() {
    _ if !marks::in_effect(model).is_empty() => has_stores(model),
    Some(Item::Group { group, .. }) if group.kind == GroupKind::BuiltIn => {
        Err("built-in groups cannot be deactivated")
    }
    item if item.and_then(target).is_none() => Err("select an item to suspend or resume"),
    _ if model.view == View::Allocate => has_stores(model),
    _ => Ok(()),
});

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

fn codes(model: &Model) -> Vec<StoreCode> {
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
    let (Some(org), stores) = (model.org.clone(), codes(model)) else { return };
    let to = group.as_ref().map_or("the default", |(_, name)| &**name);
    let text =
        format!("staged: {} → {to}; press p to preview", counted(stores.len() as u64, "store"));
    let done = model.stage.allocate(&org, group.as_ref(), false, stores);
    staged(model, done, text);
}

/// Stages a command about the chosen stores, or several if one has no room for all of them. In its
/// title, `{}` stands for their number.
fn stage_chosen(
    model: &mut Model,
    title: &str,
    command: impl Fn(OrgCode, &[StoreCode]) -> Command,
) {
    let (Some(org), stores) = (model.org.clone(), codes(model)) else { return };
    let mut parts = stores.chunks(ALLOCATE_STORES_MAX);
    let done = parts.try_for_each(|part| {
        model.stage.put(Staged::new(title, command(org.clone(), part))).map(|_| ())
    });
    staged(
        model,
        done,
        format!(
            "staged: {}; press p to preview",
            title.replacen("{}", &counted(stores.len() as u64, "store"), 1)
        ),
    );
}

/// A store with the group that it has explicitly, as staged or else in force, and whether this only
/// observes there. A group that is there by break-glass doesn't count: it goes by itself.
fn explicit(model: &Model, row: &Item) -> Option<(StoreCode, GroupLabel, bool)> {
    let Item::Store { store, group, over, .. } = row else { return None };
    if let Some((to, observes)) = model.stage.allocation(&store.code) {
        let (id, name) = to?;
        return Some((store.code.clone(), (id.parse().ok()?, name.into()), observes));
    }
    let group =
        group.clone().filter(|(id, _)| store.group.as_ref() == Some(id) && over.is_none())?;
    Some((store.code.clone(), group, store.observe))
}

/// Makes the groups of the chosen stores only observe (AG-33), or enforce again if all of them
/// observe. Stores that inherit the default are left out: they observe if the default does.
fn observe(model: &mut Model) {
    let Some(org) = model.org.clone() else { return };
    let stores: Vec<_> = chosen(model).filter_map(|row| explicit(model, row)).collect();
    let (count, left) = (stores.len(), chosen(model).count() - stores.len());
    if count == 0 {
        return model.notify(
            Tone::Warn,
            "observe mode needs an explicit group; the default observes under Access",
        );
    }
    let on = stores.iter().any(|(.., observes)| !observes);
    let mut by_group = BTreeMap::<GroupLabel, Vec<StoreCode>>::new();
    stores.into_iter().for_each(|(store, group, _)| by_group.entry(group).or_default().push(store));
    let done = by_group
        .into_iter()
        .try_for_each(|(group, stores)| model.stage.allocate(&org, Some(&group), on, stores));
    let left = if left > 0 {
        format!("; skipped {left} (inherited or break-glass)")
    } else {
        String::new()
    };
    let word = if on { "observing" } else { "enforcing" };
    staged(
        model,
        done,
        format!("staged: {} {word}{left}; press p to preview", counted(count as u64, "store")),
    );
}

/// An object that can be suspended or resumed, and whether it is active by itself: a place above
/// may close it.
fn target(item: &Item) -> Option<(ObjectId, bool)> {
    let active = match item {
        Item::Zone { zone, .. } => !zone.suspended,
        Item::Concept { concept, .. } => !concept.suspended,
        Item::Store { store, .. } => store.active,
        Item::Till { till, .. } => till.active,
        Item::Credential { .. } => return None,
        _ => item.is_active()?,
    };
    Some((id(item)?, active))
}

/// Stages the opposite of an object's present state, or removes this edit if it is staged already.
pub fn stage_opposite(model: &mut Model, target: ObjectId, active: bool) {
    let is_of_many = |command: &Command| matches!((command, &target), (Command::SetStoresActive { stores, .. }, ObjectId::Store(_, store)) if stores.contains(store));
    if model.stage.commands().any(is_of_many) {
        return model.notify(
            Tone::Warn,
            "the store is part of a pending bulk change; press p, then d to discard it",
        );
    }
    // Others may have made the staged change meanwhile.
    let active = model.stage.active(&target).unwrap_or(!active);
    let (word, command) = match (&target, active) {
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
    };
    let title = format!("{word} {target}");
    let staged =
        model.stage.toggle(Staged { target: Some(target), ..Staged::new(title.clone(), command) });
    let text = if staged == Ok(true) {
        format!("staged: {title}; press p to preview")
    } else {
        format!("unstaged: {title}")
    };
    pipeline::staged(model, staged.map(|_| ()), text);
}

/// The group of a store, as staged or else as it is, and where the store has it from.
pub fn group_cells(model: &Model, item: &Item) -> (Cell, Cell) {
    let theme = &model.theme;
    let Item::Store { store, group, via, over, .. } = item else { return Default::default() };
    let now = group.as_ref().map_or("no group", |(_, name)| name);
    if let Some((to, observe)) = model.stage.allocation(&store.code) {
        let to = to.map_or("default", |(_, name)| name);
        let group = format!("{now} → {to}{}", if observe { " observing" } else { "" });
        return (Cell::new(group, theme.changed), Cell::new("staged", theme.dim));
    }
    let from = match (via, over) {
        (_, Some(over)) => Cell::new(
            format!("break-glass, {}", span_of(over.until.0.saturating_sub(model.wall_ms))),
            theme.warn,
        ),
        (Some(Via::Explicit), None) if store.observe => Cell::new("observing", theme.accent),
        (Some(Via::Explicit), None) => Cell::new("explicit", theme.dim),
        (Some(Via::Default), None) if model.default_observes() => {
            Cell::new("default, observing", theme.accent)
        }
        (Some(Via::Default), None) => Cell::new("inherited", theme.dim),
        (None, None) => Cell::default(),
    };
    (if group.is_some() { Cell::from(now) } else { Cell::new(now, theme.warn) }, from)
}

/// Whether an object is active, or will be after the staged edits. It is closed if a place above it
/// is suspended.
pub fn status(model: &Model, item: &Item) -> Cell {
    let theme = &model.theme;
    let Some((id, active)) = target(item) else { return Cell::default() };
    let (is, becomes) = if matches!(item, Item::Group { .. }) {
        ("inactive", "inactive")
    } else {
        ("suspended", "suspend")
    };
    match model.stage.active(&id) {
        Some(true) => Cell::new("→ active", theme.changed),
        Some(false) => Cell::new(format!("→ {becomes}"), theme.changed),
        None if !active => Cell::new(is, theme.warn),
        None if item.is_active() == Some(false) => Cell::new("closed", theme.warn),
        None => Cell::new("active", theme.dim),
    }
}
