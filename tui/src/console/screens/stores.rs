//! Stores, each with tabs about it: the group in force, its place, its ids, its tills, who may manage it, and its history.

use bailiwick_policy::object::Store;

use super::allocate::group_cells;
use super::matrix;
use super::prelude::*;
use crate::console::filter::{STORE_COLUMNS, parse_stores};

/// The pane of the tills.
const TILLS_PANE: u8 = 2;

pub static SCREEN: Screen = Screen {
    title: "Stores",
    parent: |_| Some(View::Allocate),
    keys: &[
        Binding::new(
            "open",
            "enter",
            "matrix",
            "open the matrix of the group in force",
            |model, _| matrix::open_in_force(model),
        ),
        Binding::create(
            "new",
            "n",
            "new",
            "create a store; in the tab of its tills: a till of it",
            |model, fx| match record(model).map(Item::key) {
                Some(store) if pane(model) == TILLS_PANE => {
                    Form::words(
                        "New till",
                        "its id is STORE/TILL",
                        &["till", "create"],
                        &[("id", &format!("{store}/")), ("--name", "")],
                    )
                    .open(model);
                }
                _ => (NEW.run)(model, fx),
            },
        ),
        Binding::change_record(
            "edit",
            "e",
            "edit",
            "edit name, places, ids, currency, language and time zone",
            EDIT.run,
        ),
        Binding::change(
            "break-glass",
            "L",
            "lend",
            "lend the store an access group for a while: it goes back by itself",
            |model, _| {
                let note = match record(model) {
                    Some(Item::Store { over: Some(_), .. }) => {
                        "it is lent already: the new end replaces the old one, even if it is sooner"
                    }
                    _ => "which access group, for how long, and why: 2h",
                };
                fill(
                    model,
                    "Break-glass",
                    note,
                    &["break-glass", IT],
                    &[("--group", ""), ("--for", "2h"), ("--reason", "")],
                );
            },
        ),
        SUSPEND,
        REMOVE,
    ],
    filter: Some(STORE_COLUMNS),
    noun: "store",
    new: (
        "zone and concept by their codes; currency: GBP",
        &[("code", ""), ("--name", ""), ("--zone", ""), ("--concept", ""), ("--currency", "")],
    ),
    edit: (
        "an emptied line clears what stood there",
        &[
            ("--name", "name"),
            ("--zone", "zone"),
            ("--concept", "concept"),
            ("--external-ids", "external_ids"),
            ("--currency", "currency"),
            ("--language", "language"),
            ("--time-zone", "time_zone"),
            ("--latitude", "latitude"),
            ("--longitude", "longitude"),
        ],
    ),
    list: parse_stores,
    empty: ("no stores", "esc clears the filter; `bailiwick import stores FILE` brings some in"),
    fields: &[
        named("store", "code", 12, 20, 0),
        field("name", 16, 32, 1),
        own(text("status", 9, 9, 2), status),
    ],
    tabs: &[
        Tab::Text("About", about),
        TILLS,
        Tab::Asked("Managers", |model, item| {
            printed(
                model,
                &[
                    "who-can",
                    "--limit=100",
                    "--do",
                    "edit",
                    "--module",
                    "Administration/Stores",
                    "--kind",
                    "user",
                    "--place",
                    &subject(item)?,
                ],
            )
        }),
        MAY_DO,
        HISTORY,
    ],
    ..RECORDS
};

/// The tills of the store that was chosen.
pub const TILLS: Tab = Tab::Rows {
    name: "Tills",
    list: |chosen| {
        chosen
            .iter()
            .find_map(|row| of(row))
            .map(|store| List::Tills { store: Some(store.code.clone()) })
    },
    fields: &[
        named("till", "code", 6, 16, 0),
        field("name", 8, 30, 1),
        own(text("status", 9, 9, 2), status),
    ],
    empty: ("no tills", "n makes one, on the page of the store"),
};

/// The store in a row of a list.
pub fn of(item: &Item) -> Option<&Arc<Store>> {
    if let Item::Store { store, .. } = item { Some(store) } else { None }
}

/// The group in force and where the store has it from, followed by all fields of the store.
fn about(model: &Model, item: &Item) -> Vec<TextLine> {
    let (group, from) = group_cells(model, item);
    let from = if from.text.is_empty() { String::new() } else { format!(" ({})", from.text) };
    let first = (format!("{:<14} {}{from}", "access group", group.text), model.theme.accent);
    std::iter::once(first)
        .chain(card(
            model,
            item,
            &["access_group", "effective_group", "group", "via", "observing", "observe"],
        ))
        .collect()
}
