//! Stores: the list in which they are marked and allocated, and each store's record.

use std::collections::BTreeSet;

use bailiwick_policy::ids::StoreCode;
use bailiwick_policy::impact::among;
use bailiwick_policy::name::search_form;
use bailiwick_policy::object::Store;

use super::allocate::{ALLOCATE, INHERIT, MOVE, OBSERVE, group_cells};
use super::labels;
use super::marks::{self, MARK, MARK_ALL, MARKS_MAX, RANGE, UNMARK};
use super::places::{edit_till, new_till};
use super::prelude::*;
use crate::cli::args::{BreakGlass, StoreFields, StoreVerb};
use crate::console::effect::Effects;
use crate::console::filter::{self, STORE_COLUMNS, parse_stores, with_column};
use crate::console::places;
use crate::parse::parse_lifetime;

/// The pane of the tills.
const TILLS_PANE: u8 = 3;
/// All stores that a selector matches, if the list does not hold them all.
const MATCHING: QueryKey = QueryKey::Data(View::Allocate, u8::MAX);

const STORE_CODE: FormField = FormField::parsed::<StoreCode>("Code", fields::PERMANENT);
const ZONE: FormField =
    FormField::record("Zone", "Optional: the zone that it is in.", || List::Zones).flag("--zone");
const CONCEPT: FormField =
    FormField::record("Concept", "Optional: its kind of store.", || List::Concepts)
        .flag("--concept");
const TIME_ZONE: FormField =
    FormField::text("Time zone", "Optional: an IANA name, such as Europe/London.")
        .flag("--time-zone");
const CURRENCY: FormField =
    FormField::text("Currency", "Optional: an ISO 4217 code, such as GBP.").flag("--currency");
const EXTERNAL_IDS: FormField =
    FormField::text("External IDs", "IDs in other systems, with semicolons.")
        .replacing()
        .flag("--external-ids");
const LANGUAGE: FormField =
    FormField::text("Language", "Optional: a BCP 47 tag, such as en-GB.").flag("--language");
const LATITUDE: FormField =
    FormField::text("Latitude", "Optional: degrees north, such as 54.485.").flag("--latitude");
const LONGITUDE: FormField =
    FormField::text("Longitude", "Optional: degrees east, such as -0.614.").flag("--longitude");
const DURATION: FormField =
    FormField::duration("Duration", "How long it lasts, such as 30m or 2h. At most a week.")
        .flag("--for");

pub static SCREEN: Screen = Screen {
    title: "Stores",
    keys: KEYS,
    filter: Some(STORE_COLUMNS),
    noun: "store",
    new: new_store,
    edit: edit_store,
    list: parse_stores,
    empty: ("No stores", "Press i to import stores, or n to create one."),
    // Named fields would describe each visible store as JSON, for every frame.
    fields: &[
        own(text("store", 12, 20, 0), |_, item| item.key().into()),
        own(text("name", 16, 32, 3), name_cell),
        own(text("zone", 7, 14, 2), zone),
        own(text("concept", 11, 14, 5), |_, item| {
            as_store(item)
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
    tabs: &[ABOUT, MAY_DO, TILLS, Tab::Report(&report_tabs::MANAGERS), GRANTS, HISTORY],
    awaits: marks::awaits,
    queries,
    respond: marks::respond,
    refresh_derived: |model| {
        (RECORDS.refresh_derived)(model);
        marks::refresh(model);
    },
    close: |model| (RECORDS.close)(model) || marks::cancel_range(model),
    // The list has no summary beside it that would need names.
    prose: |model| if pane(model) > 0 { (RECORDS.prose)(model) } else { Vec::new() },
    draw,
    ..RECORDS
};

const KEYS: &[Binding] = &[
    MARK,
    ALLOCATE,
    UNMARK,
    Binding::new(
        "open",
        "enter",
        "Open",
        "Open the selected row; in a store's overview, list its staff",
        open_row_or_staff,
    )
    .when(|model| match shown_tab(model) {
        Some(Tab::Overview) => has_record(model),
        _ => OPEN.availability(model),
    }),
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
        "Edit name, places, IDs, currency and time zone (on the Tills tab: the till)",
        EDIT.run,
    ),
    MARK_ALL,
    INHERIT,
    SUSPEND,
    MOVE,
    REMOVE,
    RANGE,
    Binding::new(
        "pick-filter",
        "f",
        "Pick filter",
        "Pick a zone, concept or group to filter by",
        pick_filter,
    )
    .rowless(),
    OBSERVE,
    super::matrices::OPEN,
    labels::EDIT_LABELS,
    Binding::change_record(
        "break-glass",
        "L",
        "Break-glass",
        "Break-glass: assign an access group temporarily",
        |model, _| break_glass(model),
    ),
];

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

/// Opens the record with this key in the view that lists it.
pub fn open_record(model: &mut Model, view: View, key: &str) {
    // A list that is still loaded would show another record, and keep its cursor.
    model.lists.remove(&QueryKey::Rows(view, 0));

    // A short code can be part of more stores and tills than the first page holds.
    let filter = match (view, key.split_once('/')) {
        (View::Allocate, _) => format!("code:\"{key}\""),
        (View::Tills, Some((store, till))) => format!("store:\"{store}\" code:\"{till}\""),
        _ => key.to_owned(),
    };
    show_filtered(model, view, &filter);
    *pane_mut(model) = 1;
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
        |row: &&Item| as_store(row).is_some_and(|it| marks.contains_key(it.code.as_str()));
    Some(marks.len().saturating_sub(matching.iter().filter(is_marked).count()))
}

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
    if pane(model) > 0 {
        return (RECORDS.draw)(model, canvas, area);
    }

    let [list, foot] = Layout::vertical([Constraint::Min(0), Constraint::Length(1)]).areas(area);
    draw_rows(model, canvas, list, 0, "Stores");
    footer(model, canvas, foot);
}

fn footer(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let theme = &model.theme;
    let marks = model.marks(View::Allocate).len();
    let hidden = marks_hidden(model);
    let unknown = unknown_codes(model);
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
        (!unknown.is_empty())
            .then(|| format!("▲ no store: {}", among(&unknown, unknown.len() as u64))),
        (staged > 0).then(|| format!("{} staged", count(staged as u64))),
    ];
    let style = if hidden > 0 || !unknown.is_empty() {
        theme.warn
    } else if marks > 0 {
        theme.marked
    } else {
        theme.dim
    };
    let line = parts.into_iter().flatten().collect::<Vec<_>>().join(" · ");
    canvas.text((area.x + 1, area.y), area.width.saturating_sub(1), &line, style);
}

/// The codes of a pasted column that match no store.
fn unknown_codes(model: &Model) -> Vec<&str> {
    let codes = model.filter_text(View::Allocate).strip_prefix("store:").unwrap_or_default();
    let is_plain = |code: &str| code.parse::<StoreCode>().is_ok() && !code.contains("..");
    let list = model.lists.get(&QueryKey::Rows(View::Allocate, 0)).filter(|list| list.is_whole());
    let Some(list) = list.filter(|_| codes.contains(',') && codes.split(',').all(is_plain)) else {
        return Vec::new();
    };

    let listed = BTreeSet::from_iter(list.rows.iter().map(|row| search_form(&row.key())));
    codes.split(',').filter(|code| !listed.contains(&search_form(code))).collect()
}

/// Marks a closed store, because a narrow terminal has no room for the status.
fn name_cell(model: &Model, item: &Item) -> Cell {
    let name = as_store(item).map_or("", |store| store.name.as_str());
    if item.is_active() == Some(false) {
        Cell::new(format!("✗ {name}"), model.theme.warn)
    } else {
        name.into()
    }
}

/// The zone of a store, or the one that it is to be moved to.
fn zone(model: &Model, item: &Item) -> Cell {
    let Some(store) = as_store(item) else { return Cell::default() };
    match model.stage.zone(&store.code) {
        Some(to) => {
            Cell::new(format!("→ {}", to.map_or("no zone", |to| to.as_str())), model.theme.changed)
        }
        None => Cell::from(store.zone.as_ref().map_or("", |zone| zone.as_str())),
    }
}

fn open_row_or_staff(model: &mut Model, fx: &mut Effects) {
    let (Some(Tab::Overview), Some(store)) = (shown_tab(model), record(model).and_then(as_store))
    else {
        return (OPEN.run)(model, fx);
    };
    let filter = staff_filter(store);
    show_filtered(model, View::Users, &filter);
}

/// The filter of users that selects a store's staff.
pub fn staff_filter(store: &Store) -> String {
    format!("store:\"{}\"", store.code)
}

fn pick_filter(model: &mut Model, _: &mut Effects) {
    let views = [View::Zones, View::Concepts, View::Groups];
    Picker::open(model, "Filter by zone, concept or group", &views, filter_by);
}

fn filter_by(model: &mut Model, item: &Item) {
    let column = id(item).map_or("", |id| id.kind().trim_start_matches("access-"));
    let text = with_column(model.filter_text(View::Allocate), column, Some(&item.key()));
    show_filtered(model, View::Allocate, &text);
}

fn new_store_or_till(model: &mut Model, _: &mut Effects) {
    match record(model).map(Item::key) {
        Some(store) if pane(model) == TILLS_PANE => new_till(model, &format!("{store}/")),
        _ => new_store(model),
    }
}

fn new_store(model: &mut Model) {
    let note = "Rules that test opening hours permit nothing at a store without a time zone.";
    let lines = [STORE_CODE, fields::NAME, ZONE, CONCEPT, TIME_ZONE, CURRENCY, fields::LABELS]
        .map(|field| (field, ""));
    create(model, note, lines, |[code, name, zone, concept, time_zone, currency, line]| {
        let fields = Box::new(StoreFields {
            zone: zone.text,
            concept: concept.text,
            time_zone: time_zone.text,
            currency: currency.text,
            labels: line.parse(|text| labels::edits("", text))?.unwrap_or_default(),
            ..StoreFields::default()
        });
        let (code, name) = (code.required()?, name.required()?);
        Ok(Subcommand::Store(StoreVerb::Create { code, name, fields }))
    });
}

fn edit_store(model: &mut Model) {
    if pane(model) == TILLS_PANE {
        return edit_till(model);
    }

    let note = "Empty a field to clear its value.";
    let lines = [
        (fields::NAME, "name"),
        (ZONE, "zone"),
        (CONCEPT, "concept"),
        (EXTERNAL_IDS, "external_ids"),
        (CURRENCY, "currency"),
        (LANGUAGE, "language"),
        (TIME_ZONE, "time_zone"),
        (LATITUDE, "latitude"),
        (LONGITUDE, "longitude"),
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

fn break_glass(model: &mut Model) {
    let note = match record(model) {
        Some(Item::Store { over: Some(_), .. }) => {
            "Break-glass is already active. The new expiry replaces the current one, even if it \
             is earlier."
        }
        _ => "Enter an access group, a duration (such as 2h) and a reason.",
    };
    let lines = [(fields::ACCESS_GROUP, ""), (DURATION, "2h"), (fields::REASON, "")];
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
