//! The records and forms of zones, concepts and tills, which the tree and the pickers use.

use super::prelude::*;
use super::tills;
use crate::cli::args::{PlaceVerb, TillVerb};
use crate::console::filter::{STORE_COLUMNS, parse_tills};

const PARENT_ZONE: FormField =
    FormField::record("Parent zone", "Empty for a top-level zone.", || List::Zones)
        .flag("--parent");
const PARENT_CONCEPT: FormField =
    FormField::record("Parent concept", "Empty for a top-level concept.", || List::Concepts)
        .flag("--parent");

/// The note of the forms for zones and concepts.
const PARENT_NOTE: &str = "Parent: the parent's code. Leave it empty for the top level.";

const CODE: FormField = FormField::text("Code", fields::PERMANENT);
const TILL_ID: FormField =
    FormField::text("Till", "The store's code and the till's, as in north-7/t9.");
const TO_STORE: FormField =
    FormField::record("To store", "The store that gets the till.", fields::all_stores).flag("--to");

pub static ZONES: Screen = Screen {
    title: "Zones",
    noun: "zone",
    list: |text| only(List::Zones, text),
    new: |model| new_place(model, "zone", PARENT_ZONE, Subcommand::Zone),
    edit: |model| edit_place(model, "zone", PARENT_ZONE, Subcommand::Zone),
    ..PLACES
};

pub static CONCEPTS: Screen = Screen {
    title: "Concepts",
    noun: "concept",
    list: |text| only(List::Concepts, text),
    new: |model| new_place(model, "concept", PARENT_CONCEPT, Subcommand::Concept),
    edit: |model| edit_place(model, "concept", PARENT_CONCEPT, Subcommand::Concept),
    ..PLACES
};

const PLACES: Screen = Screen {
    parent: |_| Some(View::Tree),
    keys: &[OPEN, NEW, EDIT, SUSPEND, REMOVE],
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
            "Move",
            "Move the till to another store (and its access group)",
            |model, _| move_till(model),
        ),
        SUSPEND,
        REMOVE,
    ],
    new: |model| new_till(model, ""),
    edit: edit_till,
    filter: Some(STORE_COLUMNS),
    list: parse_tills,
    fields: &[
        field("id", 12, 30, 0),
        field("name", 14, 40, 1),
        own(text("group", 14, 30, 2), tills::group_cell),
        own(text("from", 9, 18, 4), tills::origin_cell),
        own(text("status", 9, 9, 3), status),
    ],
    tabs: SUBJECT_TABS,
    queries: tills::queries,
    respond: tills::respond,
    ..RECORDS
};

fn new_place(
    model: &mut Model,
    noun: &str,
    parent: FormField,
    subcommand: fn(PlaceVerb) -> Subcommand,
) {
    let lines = [(CODE, ""), (fields::NAME, ""), (parent, "")];
    let build = move |[code, name, parent]: [FormEntry; 3]| {
        let code = code.required()?;
        let name = name.required()?;
        Ok(subcommand(PlaceVerb::Create { code, name, parent: parent.text }))
    };

    Form::command(format!("New {noun}"), PARENT_NOTE, &[noun, "create"], lines, build).open(model);
}

fn edit_place(
    model: &mut Model,
    noun: &str,
    parent: FormField,
    subcommand: fn(PlaceVerb) -> Subcommand,
) {
    let words = [noun, "edit", IT];
    let lines = [(fields::NAME, "name"), (parent, "parent")];
    edit(model, PARENT_NOTE, &words, lines, move |code, [name, parent]| {
        Ok(subcommand(PlaceVerb::Edit { code, name: name.text, parent: parent.text }))
    });
}

/// Opens the form that creates a till, with `id_prefix` already typed as its ID.
pub fn new_till(model: &mut Model, id_prefix: &str) {
    let note = "The ID has the form STORE/TILL, as in north-7/t9.";
    let lines = [(TILL_ID, id_prefix), (fields::NAME, "")];
    let build = |[id, name]: [FormEntry; 2]| {
        Ok(Subcommand::Till(TillVerb::Create { id: id.required()?, name: name.text }))
    };
    Form::command("New till", note, &["till", "create"], lines, build).open(model);
}

pub fn edit_till(model: &mut Model) {
    let Some(till) = model.item() else { return };
    let name = typed(till, "name");
    let build = |id, [name]: [FormEntry; 1]| {
        Ok(Subcommand::Till(TillVerb::Edit { id, name: name.required()? }))
    };

    let note = "Leave the name empty to clear it.";
    let form =
        form_about(till, "Edit", note, &["till", "edit", IT], [(fields::NAME, &name)], build);
    Form { only_changed: true, ..form }.open(model);
}

pub fn move_till(model: &mut Model) {
    let Some(till) = model.item() else { return };
    let build =
        |id, [to]: [FormEntry; 1]| Ok(Subcommand::Till(TillVerb::Move { id, to: to.required()? }));

    let note = "Enter the code of the destination store.";
    form_about(till, "Move", note, &["till", "move", IT], [(TO_STORE, "")], build).open(model);
}
