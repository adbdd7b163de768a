//! Zones, concepts and tills as lists. The tree shows how they are nested.

use super::prelude::*;

pub static ZONES: Screen =
    Screen { title: "Zones", noun: "zone", list: |text| only(List::Zones, text), ..PLACES };

pub static CONCEPTS: Screen = Screen {
    title: "Concepts",
    noun: "concept",
    list: |text| only(List::Concepts, text),
    ..PLACES
};

const PLACES: Screen = Screen {
    keys: &[OPEN, NEW, EDIT, SUSPEND, REMOVE],
    new: (
        "parent: the code of the one above; empty is the org itself",
        &[("code", ""), ("--name", ""), ("--parent", "")],
    ),
    edit: (
        "parent: the code of the one above; empty is the org itself",
        &[("--name", "name"), ("--parent", "parent")],
    ),
    fields: &[
        field("code", 12, 24, 0),
        field("name", 14, 40, 1),
        field("parent", 8, 20, 3),
        field("stores", 6, 8, 2),
        own(text("status", 9, 9, 4), status),
    ],
    ..RECORDS
};

/// Tills of all stores.
pub static TILLS: Screen = Screen {
    title: "Tills",
    noun: "till",
    keys: &[
        OPEN,
        NEW,
        EDIT,
        Binding::change(
            "move-till",
            "m",
            "move",
            "move the till to another store: it has that store's access group from then on",
            |model, _| {
                fill(
                    model,
                    "Move",
                    "the code of the store that it goes to",
                    &["till", "move", IT],
                    &[("--to", "")],
                );
            },
        ),
        SUSPEND,
        REMOVE,
    ],
    new: ("its id is STORE/TILL: north-7/t9", &[("id", ""), ("--name", "")]),
    edit: ("an empty name clears it", &[("--name", "name")]),
    list: |text| only(List::Tills { store: None }, text),
    fields: &[
        field("id", 12, 30, 0),
        field("name", 14, 40, 1),
        own(text("status", 9, 9, 2), status),
    ],
    tabs: &[ABOUT, MAY_DO, HISTORY],
    ..RECORDS
};
