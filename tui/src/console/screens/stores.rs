//! Stores: the list in which they are marked and allocated, and each store's record.

use std::collections::BTreeSet;

use bailiwick_policy::ids::StoreCode;
use bailiwick_policy::impact::among;
use bailiwick_policy::name::search_form;
use bailiwick_policy::object::Store;

use super::allocate::{ALLOCATE, INHERIT, MOVE, TRY, group_cells};
use super::labels;
use super::marks::{self, MARK, MARK_ALL, MARKS_MAX, RANGE, UNMARK};
use super::places::{edit_till, new_till};
use super::prelude::*;
use crate::cli::args::{BreakGlass, GroupVerb, StoreFields, StoreVerb};
use crate::console::effect::Effects;
use crate::console::filter::{self, STORE_COLUMNS, parse_stores, with_column};
use crate::console::places;
use crate::parse::parse_lifetime;

/// The first tab of a record. Pane 0 is the list.
const OVERVIEW_PANE: u8 = 1;
const TILLS_PANE: u8 = 3;
const STORES: QueryKey = QueryKey::Rows(View::Allocate, 0);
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
        own(text("zone", 7, 14, 2), zone_cell),
        own(text("concept", 11, 14, 5), concept_cell),
        own(text("group", 16, 34, 1), |model, item| group_cells(model, item).0),
        own(text("from", 9, 18, 4), |model, item| group_cells(model, item).1),
        own(figure("tills", 5, 7), tills_cell),
        own(text("status", 9, 9, 6), status),
        labels::COLUMN,
    ],
    tabs: &[ABOUT, MAY_DO, TILLS, Tab::Report(&report_tabs::EDITORS), GRANTS, HISTORY],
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
    super::trials::ENFORCE_AT_STORES,
    super::trials::DROP_AT_STORES,
    TRY,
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
    super::suggest::OPEN,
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
    *pane_mut(model) = OVERVIEW_PANE;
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

/// The number of marked stores that the filter's selector does not match. Only a node can evaluate
/// a selector, so the result is `None` until the node has answered.
fn marks_not_selected(model: &Model) -> Option<usize> {
    let list = model.lists.get(&STORES)?;
    let matching = match model.requests.reply(MATCHING) {
        // A complete list already holds every match, and `MATCHING` is not requested for it.
        _ if list.is_whole() => &list.rows,
        Some((Read::ListAll(query, ..), Response::ListAll(rows, _))) if *query == list.query => {
            rows
        }
        _ => return None,
    };

    let marks = model.marks(View::Allocate);
    let matching_stores = matching.iter().filter_map(as_store);
    let matching_marks = matching_stores.filter(|store| marks.contains_key(store.code.as_str()));
    Some(marks.len().saturating_sub(matching_marks.count()))
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let mut queries = labels::queries(model)?;
    let has_marks = !model.marks(View::Allocate).is_empty();

    // Counting the marks that a selector hides takes all of its matches, not only the loaded ones.
    if has_marks
        && let Some(list) = model.lists.get(&STORES)
        && list.query.list.as_selection().is_some()
        && !list.is_whole()
    {
        let read = Read::ListAll(list.query.clone(), model.at(), MARKS_MAX);
        queries.push(Query::read(MATCHING, read, Fresh::OnChange));
    }
    queries.extend(marks::query(model));

    // To tell which marks a filter by a place hides, the places below it must be known.
    if has_marks && model.filter_text(View::Allocate).contains(':') {
        queries.extend(places::queries(model));
    }
    Ok(queries)
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    if pane(model) > 0 {
        return (RECORDS.draw)(model, canvas, area);
    }

    let [list, footer] = Layout::vertical([Constraint::Min(0), Constraint::Length(1)]).areas(area);
    draw_rows(model, canvas, list, 0, "Stores");
    draw_footer(model, canvas, footer);
}

fn draw_footer(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let marked = model.marks(View::Allocate).len();
    let hidden = marks_hidden(model);
    let unknown = unknown_codes(model);
    let staged = count_staged_stores(model);

    let mut line = match marked {
        0 => "0 marked".to_owned(),
        _ => format!("● {} marked", count(marked as u64)),
    };
    if hidden > 0 {
        line += &format!(" · {} hidden by the filter", count(hidden as u64));
    }
    if !unknown.is_empty() {
        line += &format!(" · ▲ no store: {}", among(&unknown, unknown.len() as u64));
    }
    if staged > 0 {
        line += &format!(" · {} staged", count(staged as u64));
    }

    let style = if hidden > 0 || !unknown.is_empty() {
        model.theme.warn
    } else if marked > 0 {
        model.theme.marked
    } else {
        model.theme.dim
    };
    canvas.text((area.x + 1, area.y), area.width.saturating_sub(1), &line, style);
}

/// The number of stores in staged allocations.
fn count_staged_stores(model: &Model) -> usize {
    let mut total = 0;
    for command in model.stage.commands() {
        if let Command::Allocate { stores, .. } = command {
            total += stores.len();
        }
    }
    total
}

/// The codes of a pasted column that match no store.
fn unknown_codes(model: &Model) -> Vec<&str> {
    let codes = model.filter_text(View::Allocate).strip_prefix("store:").unwrap_or_default();
    if !is_code_list(codes) {
        return Vec::new();
    }

    // Only a complete list proves that a store does not exist.
    let Some(list) = model.lists.get(&STORES).filter(|list| list.is_whole()) else {
        return Vec::new();
    };
    let listed = BTreeSet::from_iter(list.rows.iter().map(|row| search_form(&row.key())));
    codes.split(',').filter(|code| !listed.contains(&search_form(code))).collect()
}

/// Whether a text consists of several store codes separated by commas, without any range.
fn is_code_list(text: &str) -> bool {
    text.contains(',')
        && text.split(',').all(|code| code.parse::<StoreCode>().is_ok() && !code.contains(".."))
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
fn zone_cell(model: &Model, item: &Item) -> Cell {
    let Some(store) = as_store(item) else { return Cell::default() };
    match model.stage.zone(&store.code) {
        Some(to) => {
            Cell::new(format!("→ {}", to.map_or("no zone", |to| to.as_str())), model.theme.changed)
        }
        None => Cell::from(store.zone.as_ref().map_or("", |zone| zone.as_str())),
    }
}

fn concept_cell(_: &Model, item: &Item) -> Cell {
    let concept = as_store(item).and_then(|store| store.concept.as_ref());
    concept.map_or("", |concept| concept.as_str()).into()
}

fn tills_cell(_: &Model, item: &Item) -> Cell {
    let Item::Store { tills, .. } = item else { return Cell::default() };
    count(*tills).into()
}

fn open_row_or_staff(model: &mut Model, effects: &mut Effects) {
    if let Some(Tab::Overview) = shown_tab(model)
        && let Some(store) = record(model).and_then(as_store)
    {
        let filter = staff_filter(store);
        show_filtered(model, View::Users, &filter);
    } else {
        (OPEN.run)(model, effects);
    }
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

    create(model, note, lines, |[code, name, zone, concept, time_zone, currency, label_edits]| {
        let fields = Box::new(StoreFields {
            zone: zone.text,
            concept: concept.text,
            time_zone: time_zone.text,
            currency: currency.text,
            labels: label_edits.parse(|text| labels::edits("", text))?.unwrap_or_default(),
            ..StoreFields::default()
        });
        let code = code.required()?;
        let name = name.required()?;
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

    let words = ["access-group", "break-glass", IT];
    fill(model, "Break-glass", note, &words, lines, |store, [group, duration, reason]| {
        let group = group.required()?;
        let lasts = duration.parse_required(parse_lifetime)?;
        let args = BreakGlass { stores: vec![store], selector: None, group, lasts };
        Ok(Invocation::with_reason(
            reason.text,
            Subcommand::AccessGroup(GroupVerb::BreakGlass(args)),
        ))
    });
}
