//! Stores, each with tabs about it: the group in force, its place, its ids, its tills, who may manage it, and its history.

use bailiwick_policy::object::Store;

use super::allocate::group_cells;
use super::matrix;
use super::places::create_till;
use super::prelude::*;
use crate::cli::args::{Asked, BreakGlass, StoreFields, StoreVerb, SubjectOf, WhoCan};
use crate::console::filter::{STORE_COLUMNS, parse_stores};
use crate::parse::parse_lifetime;

/// The pane of the tills.
const TILLS_PANE: u8 = 2;

pub static SCREEN: Screen = Screen {
    title: "Stores",
    parent: |_| Some(View::Allocate),
    keys: &[
        Binding::new(
            "open",
            "enter",
            "Matrix",
            "Open the matrix of the store's effective access group",
            |model, _| matrix::open_in_force(model),
        ),
        Binding::create(
            "new",
            "n",
            "Create",
            "Create a store (on the Tills tab: a till)",
            |model, fx| match record(model).map(Item::key) {
                Some(store) if pane(model) == TILLS_PANE => new_till(model, &store),
                _ => (NEW.run)(model, fx),
            },
        ),
        Binding::change_record(
            "edit",
            "e",
            "Edit",
            "Edit name, places, IDs, currency, language and time zone",
            EDIT.run,
        ),
        Binding::change(
            "break-glass",
            "L",
            "Break-glass",
            "Break-glass: assign an access group temporarily",
            |model, _| break_glass(model),
        ),
        SUSPEND,
        REMOVE,
    ],
    filter: Some(STORE_COLUMNS),
    noun: "store",
    new: new_store,
    edit: edit_store,
    list: parse_stores,
    empty: ("No stores", "Press esc to clear the filter, or run `bailiwick import stores FILE`."),
    fields: &[
        named("store", "code", 12, 20, 0),
        field("name", 16, 32, 1),
        own(text("status", 9, 9, 2), status),
    ],
    tabs: &[Tab::Text("Details", about), TILLS, Tab::Asked("Managers", managers), MAY_DO, HISTORY],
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
    empty: ("No tills", "Press n on the store's Tills tab to create one."),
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

/// Requests the users who may edit a store.
fn managers(model: &Model, store: &Item) -> Option<Read> {
    let asked = Asked {
        module: Some("Administration/Stores".to_owned()),
        act: Some("edit".to_owned()),
        place: Some(subject(store)?),
        ..Asked::default()
    };
    let args = WhoCan { asked, kind: Some(SubjectOf::User), limit: Some(100) };
    tab_request(model, Subcommand::WhoCan(args))
}

fn new_store(model: &mut Model) {
    let note = "Enter the zone and concept as codes. Example currency: GBP.";
    let lines = ["code", "--name", "--zone", "--concept", "--currency"].map(|label| (label, ""));
    create(model, note, lines, |[code, name, zone, concept, currency]| {
        let fields = Box::new(StoreFields {
            zone: zone.text,
            concept: concept.text,
            currency: currency.text,
            ..StoreFields::default()
        });
        let (code, name) = (code.required()?, name.required()?);
        Ok(Subcommand::Store(StoreVerb::Create { code, name, fields }))
    });
}

fn edit_store(model: &mut Model) {
    let note = "Empty a field to clear its value.";
    let lines = [
        ("--name", "name"),
        ("--zone", "zone"),
        ("--concept", "concept"),
        ("--external-ids", "external_ids"),
        ("--currency", "currency"),
        ("--language", "language"),
        ("--time-zone", "time_zone"),
        ("--latitude", "latitude"),
        ("--longitude", "longitude"),
    ];
    edit(model, note, &["store", "edit", IT], lines, |code, entries| {
        let [name, zone, concept, external_ids, currency, language, time_zone, latitude, longitude] =
            entries.map(|entry| entry.text);
        let fields = Box::new(StoreFields {
            zone,
            concept,
            external_ids,
            latitude,
            longitude,
            time_zone,
            language,
            currency,
        });
        Ok(Subcommand::Store(StoreVerb::Edit { code, name, fields }))
    });
}

fn new_till(model: &mut Model, store: &str) {
    let id = format!("{store}/");
    let lines = [("id", id.as_str()), ("--name", "")];
    Form::command(
        "New till",
        "The ID has the form STORE/TILL.",
        &["till", "create"],
        lines,
        create_till,
    )
    .open(model);
}

fn break_glass(model: &mut Model) {
    let note = match record(model) {
        Some(Item::Store { over: Some(_), .. }) => {
            "Break-glass is already active. The new expiry replaces the current one, even if it \
             is earlier."
        }
        _ => "Enter an access group, a duration (such as 2h) and a reason.",
    };
    let lines = [("--group", ""), ("--for", "2h"), ("--reason", "")];
    fill(
        model,
        "Break-glass",
        note,
        &["break-glass", IT],
        lines,
        |store, [group, lasts, reason]| {
            let (group, lasts) = (group.required()?, lasts.parse_required(parse_lifetime)?);
            let args = BreakGlass { stores: vec![store], group, lasts };
            Ok(Invocation::with_reason(reason.text, Subcommand::BreakGlass(args)))
        },
    );
}
