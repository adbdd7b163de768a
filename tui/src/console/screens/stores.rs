//! Stores, each with its rights, its tills, the users who manage it, and its history.

use bailiwick_policy::object::Store;

use super::allocate::group_cells;
use super::labels;
use super::places::create_till;
use super::prelude::*;
use crate::cli::args::{BreakGlass, StoreFields, StoreVerb};
use crate::console::effect::Effects;
use crate::console::filter::{STORE_COLUMNS, parse_stores};
use crate::parse::parse_lifetime;

/// The pane of the tills.
const TILLS_PANE: u8 = 3;

pub static SCREEN: Screen = Screen {
    title: "Stores",
    parent: |_| Some(View::Allocate),
    keys: &[
        OPEN,
        Binding::create(
            "new",
            "n",
            "Create",
            "Create a store (on the Tills tab: a till)",
            new_store_or_till,
        ),
        Binding::change_record(
            "edit",
            "e",
            "Edit",
            "Edit name, places, IDs, currency, language and time zone",
            EDIT.run,
        ),
        labels::EDIT_LABELS,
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
    empty: ("No stores", "Press i to import stores, or n to create one."),
    fields: &[
        named("store", "code", 12, 20, 0),
        field("name", 16, 32, 1),
        field("zone", 7, 14, 4),
        own(text("group", 14, 30, 2), |model, item| group_cells(model, item).0),
        own(text("from", 9, 18, 5), |model, item| group_cells(model, item).1),
        own(figure("tills", 5, 6), |_, item| value(item, "tills").into()),
        own(text("status", 9, 9, 3), status),
        labels::COLUMN,
    ],
    queries: labels::queries,
    tabs: &[ABOUT, MAY_DO, TILLS, Tab::Report(&report_tabs::MANAGERS), GRANTS, HISTORY],
    ..RECORDS
};

/// The tills of the store that was chosen.
pub const TILLS: Tab = Tab::Rows {
    name: "Tills",
    list: |chosen| {
        chosen
            .iter()
            .find_map(|row| as_store(row))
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
pub fn as_store(item: &Item) -> Option<&Arc<Store>> {
    if let Item::Store { store, .. } = item { Some(store) } else { None }
}

fn new_store_or_till(model: &mut Model, _: &mut Effects) {
    match record(model).map(Item::key) {
        Some(store) if pane(model) == TILLS_PANE => new_till(model, &store),
        _ => new_store(model),
    }
}

fn new_store(model: &mut Model) {
    let note = "Enter the zone and concept as codes. Example currency: GBP.";
    let lines =
        ["code", "--name", "--zone", "--concept", "--currency", "--label"].map(|label| (label, ""));
    create(model, note, lines, |[code, name, zone, concept, currency, line]| {
        let fields = Box::new(StoreFields {
            zone: zone.text,
            concept: concept.text,
            currency: currency.text,
            labels: line.parse(|text| labels::edits("", text))?.unwrap_or_default(),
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
            labels: Vec::new(),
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
            let args = BreakGlass { stores: vec![store], selector: None, group, lasts };
            Ok(Invocation::with_reason(reason.text, Subcommand::BreakGlass(args)))
        },
    );
}
