//! Allocate: stores on the left, groups on the right, and at the foot the number of marked stores,
//! with those that the filter hides.

use std::collections::BTreeMap;

use bailiwick_policy::command::{Field, GroupRef, PutMode, StoreRow};
use bailiwick_policy::ids::{OrgCode, StoreCode};
use bailiwick_policy::limits::ALLOCATE_STORES_MAX;
use bailiwick_policy::name::search_form;
use bailiwick_policy::object::GroupKind;
use bailiwick_policy::state::Via;

use super::access_groups::{MAKE_DEFAULT, OBSERVE, default_word};
use super::marks::{self, MARK, MARK_ALL, MARKS_MAX, RANGE, UNMARK, chosen, in_reach, staged};
use super::prelude::*;
use super::{Draw, access_groups, grants, labels, panes, stores};
use crate::console::effect::Effects;
use crate::console::filter::{self, STORE_COLUMNS, parse_stores, with_column};
use crate::console::mouse::Target;
use crate::console::places;
use crate::console::stage::GroupLabel;
use crate::console::widgets::canvas::width;

/// All stores that a selector matches, if the list does not hold them all.
const MATCHING: QueryKey = QueryKey::Data(View::Allocate, u8::MAX);

pub static SCREEN: Screen = Screen {
    title: "Allocate",
    keys: KEYS,
    filter: Some(STORE_COLUMNS),
    noun: "store",
    list: parse_stores,
    empty: ("No stores", "Press i to import stores from a CSV file."),
    // Named fields would describe each visible store as JSON, for every frame.
    fields: &[
        own(text("store", 12, 20, 0), |_, item| item.key().into()),
        own(text("name", 16, 32, 3), |_, item| {
            stores::as_store(item).map_or("", |store| store.name.as_str()).into()
        }),
        own(text("zone", 7, 14, 2), zone),
        own(text("concept", 11, 14, 5), |_, item| {
            stores::as_store(item)
                .and_then(|store| store.concept.as_ref())
                .map_or("", |concept| concept.as_str())
                .into()
        }),
        own(text("group", 16, 34, 1), |model, item| group_cells(model, item).0),
        own(text("from", 9, 18, 4), |model, item| group_cells(model, item).1),
        own(figure("tills", 5, 7), |_, item| {
            if let Item::Store { tills, .. } = item {
                count(*tills).into()
            } else {
                Cell::default()
            }
        }),
        own(text("status", 9, 9, 6), status),
        labels::COLUMN,
    ],
    tabs: &[Tab::Rows {
        name: "Groups",
        list: |_| Some(List::Groups { active: Some(true) }),
        fields: &[
            own(text("group", 10, 26, 0), |_, item| {
                access_groups::as_group(item).map_or("", |group| group.name.as_str()).into()
            }),
            own(figure("stores", 6, 1), |_, item| {
                if let Item::Group { explicit, inherited, .. } = item {
                    count(explicit + inherited).into()
                } else {
                    Cell::default()
                }
            }),
            own(text("", 13, 13, 2), default_word),
        ],
        empty: ("No active groups", "Press 4, then n to create one."),
    }],
    awaits: marks::awaits,
    queries,
    respond: marks::respond,
    refresh_derived: marks::refresh,
    close: |model| marks::cancel_range(model) || (RECORDS.close)(model),
    trail: BLANK.trail,
    draw,
    ..RECORDS
};

const KEYS: &[Binding] = &[
    MARK,
    Binding::change(
        "allocate",
        "a",
        "Allocate",
        "Allocate a group to the marked or selected stores",
        pick_group,
    )
    .when(has_stores),
    MAKE_DEFAULT,
    UNMARK,
    MARK_ALL,
    RANGE,
    Binding::change(
        "inherit",
        "C",
        "Inherit",
        "Clear the stores' group so that they inherit the default",
        |model, _| allocate(model, None),
    )
    .when(has_stores),
    Binding::new(
        "pick-filter",
        "f",
        "Pick filter",
        "Pick a zone, concept or group to filter by",
        pick_filter,
    )
    .rowless(),
    Binding::change(
        "observe",
        "o",
        "Observe",
        "Toggle observe mode for the stores or the default group",
        |model, fx| {
            if pane(model) > 0 { (OBSERVE.run)(model, fx) } else { observe(model) }
        },
    )
    .when(|model| if pane(model) > 0 { OBSERVE.availability(model) } else { has_stores(model) }),
    SUSPEND,
    Binding::change(
        "move-stores",
        "m",
        "Move",
        "Move the marked or selected stores to another zone",
        |model, _| Picker::open_for_row(model, "Select the destination zone", View::Zones, move_to),
    )
    .when(has_stores),
    Binding::new("open", "enter", "", "Open the store's details or the group's grants", open),
];

/// Suspends or resumes the marked stores, else the object under the cursor. Also a key of other
/// screens.
pub const SUSPEND: Binding = Binding::change(
    "suspend-or-resume",
    "A",
    "Suspend",
    "Suspend or resume the selection and everything below it",
    |model, _| {
        let marks = model.marks(model.view);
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
    _ if !model.marks(model.view).is_empty() => has_stores(model),
    Some(Item::Group { group, .. }) if group.kind == GroupKind::BuiltIn => {
        Err("built-in groups cannot be deactivated")
    }
    item if item.and_then(target).is_none() => Err("select an item to suspend or resume"),
    _ if model.view == View::Allocate => has_stores(model),
    _ => Ok(()),
});

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let mut queries = labels::queries(model)?;
    let list = model.lists.get(&QueryKey::Rows(View::Allocate, 0));
    if let Some(list) =
        list.filter(|list| list.query.list.as_selection().is_some() && !list.is_whole())
        && !model.marks(View::Allocate).is_empty()
    {
        let read = Read::ListAll(list.query.clone(), model.at(), MARKS_MAX);
        queries.push(Query::read(MATCHING, read, Fresh::OnChange));
    }
    queries.extend(marks::query(model));
    // To tell which marks a filter by a place hides, the places below it must be known.
    if !model.marks(View::Allocate).is_empty() && model.filter_text(View::Allocate).contains(':') {
        queries.extend(places::queries(model));
    }
    Ok(queries)
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let [lists, foot] = Layout::vertical([Constraint::Min(0), Constraint::Length(1)]).areas(area);
    let both: [Draw; 2] = [
        |model, canvas, area| draw_rows(model, canvas, area, 0, "Stores"),
        |model, canvas, area| draw_rows(model, canvas, area, 1, "Groups"),
    ];
    panes(model, canvas, lists, [5, 2], both);
    footer(model, canvas, foot);
}

/// Allocates the group under the cursor, or else one from a picker.
fn pick_group(model: &mut Model, _: &mut Effects) {
    match model.item().cloned() {
        Some(group @ Item::Group { .. }) => allocate_group(model, &group),
        _ => {
            Picker::open_for_row(model, "Select a group to allocate", View::Groups, allocate_group)
        }
    }
}

fn pick_filter(model: &mut Model, _: &mut Effects) {
    let views = [View::Zones, View::Concepts, View::Groups];
    Picker::open(model, "Filter by zone, concept or group", &views, filter_by);
}

fn filter_by(model: &mut Model, item: &Item) {
    let column = id(item).map_or("", |id| id.kind().trim_start_matches("access-"));
    let text = with_column(model.filter_text(View::Allocate), column, Some(&item.key()));
    model.set_filter(View::Allocate, &text);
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

fn open(model: &mut Model, _: &mut Effects) {
    match model.item().cloned() {
        Some(Item::Store { store, .. }) => {
            show_filtered(model, View::Stores, store.code.as_str());
            *pane_mut(model) = 1;
        }
        _ => grants::open_in_force(model),
    }
}

fn has_stores(model: &Model) -> Result<(), &'static str> {
    in_reach(model)?;
    chosen(model).next().map(|_| ()).ok_or("no store selected")
}

/// The number of marked stores that the filter hides.
pub fn marks_hidden(model: &Model) -> usize {
    let filter = parse_stores(model.filter_text(View::Allocate))
        .map(|(list, text)| (list, search_form(&text)));
    if filter.as_ref().is_ok_and(|(list, _)| list.as_selection().is_some()) {
        return marks_not_selected(model).unwrap_or_default();
    }
    let is_hidden =
        |store: &&Item| !filter.as_ref().is_ok_and(|filter| filter::matches(filter, store, model));
    model.marks(View::Allocate).values().filter(is_hidden).count()
}

/// Only a node can evaluate a selector, so this is `None` until its answer has come.
fn marks_not_selected(model: &Model) -> Option<usize> {
    let list = model.lists.get(&QueryKey::Rows(View::Allocate, 0))?;
    let matching = match model.requests.reply(MATCHING) {
        _ if list.is_whole() => &list.rows,
        Some((Read::ListAll(query, ..), Response::ListAll(rows, _))) if *query == list.query => {
            rows
        }
        _ => return None,
    };
    let marks = model.marks(View::Allocate);
    let is_marked =
        |row: &&Item| stores::as_store(row).is_some_and(|it| marks.contains_key(it.code.as_str()));
    Some(marks.len().saturating_sub(matching.iter().filter(is_marked).count()))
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
            "observe mode needs an explicit group; to observe the default, press o on it",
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

/// The zone of a store, or the one that it is to be moved to.
fn zone(model: &Model, item: &Item) -> Cell {
    let Some(store) = stores::as_store(item) else { return Cell::default() };
    match model.stage.zone(&store.code) {
        Some(to) => {
            Cell::new(format!("→ {}", to.map_or("no zone", |to| to.as_str())), model.theme.changed)
        }
        None => Cell::from(store.zone.as_ref().map_or("", |zone| zone.as_str())),
    }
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

fn footer(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let theme = &model.theme;
    let (marks, hidden) = (model.marks(View::Allocate).len(), marks_hidden(model));
    let staged: usize = model
        .stage
        .commands()
        .map(
            |command| if let Command::Allocate { stores, .. } = command { stores.len() } else { 0 },
        )
        .sum();
    let parts = [
        Some(if marks == 0 {
            "0 marked".to_owned()
        } else {
            format!("● {} marked", count(marks as u64))
        }),
        (hidden > 0).then(|| format!("{} hidden by the filter", count(hidden as u64))),
        (staged > 0).then(|| format!("{} staged", count(staged as u64))),
    ];
    let style = if hidden > 0 {
        theme.warn
    } else if marks > 0 {
        theme.marked
    } else {
        theme.dim
    };
    let line = parts.into_iter().flatten().collect::<Vec<_>>().join(" · ");
    canvas.text((area.x + 1, area.y), area.width.saturating_sub(1), &line, style);
    // A narrow terminal shows one list at a time, so this says where the other one is.
    let hint = if pane(model) > 0 { "← stores" } else { "→ access groups" };
    let x = area.right().saturating_sub(width(hint) + 1);
    if model.is_narrow() && area.x + width(&line) + 3 <= x {
        canvas.text((x, area.y), width(hint), hint, theme.key);
        let to = Target::Pane(u8::from(pane(model) == 0));
        canvas.target(Rect { x, width: width(hint), ..area }, to);
    }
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
