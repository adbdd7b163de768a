//! Draws the question, and below it the table of subjects or the open chooser.

use bailiwick_admin::results::holders::describe_hidden;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::report::holders::NamedPlace;
use bailiwick_policy::report::limit::Limit;

use super::chooser::{Chooser, Topic, date_of};
use super::holders::{Holders, Line};
use super::{FIRST_PAGE, KEYS, NEXT_PAGE, holders, past_revision, pending_query, period, selected};
use crate::cli::as_of::OVERDUE;
use crate::console::mouse::Target;
use crate::console::screens::explain::describe_access;
use crate::console::screens::prelude::*;
use crate::console::screens::records::styled::padded;
use crate::console::widgets::canvas::width;

/// A grant that ends within this time is highlighted.
const ENDS_SOON_MS: u64 = 14 * 86_400_000;
/// The height from which blank lines surround the question.
const SPACIOUS_HEIGHT: u16 = 16;
/// The number of columns between two parts of the question.
const PART_GAP: u16 = 3;

pub(super) fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let gap = u16::from(area.height >= SPACIOUS_HEIGHT);
    let heights = [gap, 2, gap].map(Constraint::Length);
    let [_, question, _, rest] =
        Layout::vertical(heights.into_iter().chain([Constraint::Min(1)])).areas(area);

    draw_question(model, canvas, padded(question, 2));
    match (&model.who_can.chooser, holders(model)) {
        (Some(chooser), _) => draw_chooser(model, canvas, rest, chooser),
        (None, Some(holders)) => draw_table(model, canvas, rest, holders),
        (None, None) => match period::loaded(model) {
            Some(loaded) => period::draw(model, canvas, rest, loaded),
            None => draw_placeholder(model, canvas, rest),
        },
    }
}

/// Draws the parts of the question. A click on one changes it.
fn draw_question(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let state = &model.who_can;
    let access = match &state.access {
        Some(access) => describe_access(&access.action, &access.resource),
        None => "…".to_owned(),
    };
    let place = match &state.place {
        Some(place) => format!("{} {}", place.id.split(':').next().unwrap_or_default(), place.name),
        None => "the organisation".to_owned(),
    };
    let (verb, when, date) = match &state.period {
        Some(period) => ("Who could", "during", period.text.as_str()),
        None => ("Who can", "as of", state.date.as_ref().map_or("now", |date| date.text.as_str())),
    };
    let kind = state.kind.map_or("everyone".to_owned(), |kind| format!("{}s", kind.word()));

    // The part that is being chosen shows the search text instead.
    let typed = format!("{}▏", model.filter_text(View::WhoCan));
    let topic = state.chooser.as_ref().map(Chooser::topic);
    let access = if topic == Some(Topic::Access) { &typed } else { &access };
    let place = if topic == Some(Topic::Place) { &typed } else { &place };
    let date = if topic == Some(Topic::Date) { &typed } else { date };

    let first_line = Rect { height: 1, ..area };
    draw_part(canvas, first_line, (verb, access), "edit-request");
    let mut rest = Rect { y: area.y + 1, ..first_line };
    rest = draw_part(canvas, rest, ("within ", place), "pick-place");
    rest = draw_part(canvas, rest, (when, date), "pick-date");
    draw_part(canvas, rest, ("showing", &kind), "pick-kind");
}

/// Draws a label and its value. Returns the area to their right.
fn draw_part(
    canvas: &mut Canvas<'_>,
    area: Rect,
    (label, value): (&str, &str),
    action: &str,
) -> Rect {
    let theme = canvas.theme;
    let indent = (width(label) + 1).min(area.width);
    canvas.text((area.x, area.y), area.width, label, theme.dim);
    canvas.text((area.x + indent, area.y), area.width - indent, value, theme.accent);

    let used = indent.saturating_add(width(value)).min(area.width);
    if let Some(binding) = KEYS.iter().find(|binding| binding.name == action) {
        canvas.target(Rect { width: used, ..area }, Target::Action(binding));
    }

    let taken = used.saturating_add(PART_GAP).min(area.width);
    Rect { x: area.x + taken, width: area.width - taken, ..area }
}

fn draw_chooser(model: &Model, canvas: &mut Canvas<'_>, area: Rect, chooser: &Chooser) {
    const COLUMNS: &[Column] = &[text("", 24, 28, 0), text("", 12, 40, 1)];
    let (title, note) = match chooser.topic() {
        Topic::Access => ("Choose an action", "type to search: approve goodwill, POST coupon"),
        Topic::Place => ("Choose a place", "type to search zones, concepts and stores"),
        Topic::Date if !model.sees_all() => ("Choose a date", "or type: 31 March, 3d"),
        Topic::Date => ("Choose a date or period", "or type: 31 March, 3d, March, 1 May..5 May"),
    };

    let theme = &model.theme;
    if chooser.entries().is_empty() {
        let inner = canvas.titled(area, title, note, true);
        return match chooser.awaits(model) {
            Some(_) => canvas.centered(inner, "Loading…", theme.dim, ""),
            None => canvas.centered(
                inner,
                &chooser.explain_no_match(model),
                theme.text,
                "Press esc to cancel.",
            ),
        };
    }

    let table = Table { note: note.to_owned(), ..Table::new(title, COLUMNS, true) };
    table.rows(canvas, area, chooser.entries(), Some(model.cursor(View::WhoCan)), |_, entry| {
        vec![Cell::from(entry.label.as_str()), Cell::new(entry.detail.as_str(), theme.dim)].into()
    });
}

/// Draws a hint, an error or a loading notice in place of the table.
fn draw_placeholder(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let theme = &model.theme;
    let inner = canvas.titled(area, "Subjects", "", true);
    let Some(query) = pending_query(model) else {
        let key = model.keymap.key(Some(View::WhoCan), "edit-request");
        let hint =
            format!("Press {key} to choose an action on a sub-module, an endpoint or a scope.");
        return canvas.centered(inner, "List everyone who may do something", theme.text, &hint);
    };

    match model.requests.error(query) {
        None => canvas.centered(inner, "Loading…", theme.dim, ""),
        Some(error) => absent(canvas, inner, &Load::Failed(error.clone()), false, ("", "")),
    }
}

fn draw_table(model: &Model, canvas: &mut Canvas<'_>, area: Rect, holders: &Holders) {
    let footer = footer_lines(model, holders);
    let height = u16::try_from(footer.len()).unwrap_or(u16::MAX).min(area.height / 3);
    let [list, below] =
        Layout::vertical([Constraint::Min(1), Constraint::Length(height)]).areas(area);
    canvas.lines(padded(below, 2), &footer);

    let title = describe_totals(holders);
    let note = format!("at r{}", holders.revision());
    if holders.shown_count() == 0 {
        let inner = canvas.titled(list, &title, &note, true);
        return draw_no_rows(canvas, inner, holders);
    }

    let columns = columns(holders.has_conditions());
    let table = Table { note, ..Table::new(&title, &columns, true) };
    table.rows(canvas, list, holders.indices(), Some(model.cursor(View::WhoCan)), |_, index| {
        holders.line(*index).map(|line| cells(model, line)).unwrap_or_default()
    });
}

fn draw_no_rows(canvas: &mut Canvas<'_>, area: Rect, holders: &Holders) {
    // A later page may still have rows that match the filter.
    let load = if holders.next_cursor().is_some() { Load::Loading } else { Load::Ready };
    let is_filtered = holders.subject_count() > 0;
    let message = if holders.summary().visible_only {
        "Nobody whom you see"
    } else {
        "Nobody may do this here"
    };

    absent(canvas, area, &load, is_filtered, (message, ""));
}

fn columns(has_conditions: bool) -> [Column; 6] {
    [
        text("name", 12, 26, 0),
        text("subject", 12, 26, 2),
        text("place", 10, 40, 0),
        conditions_column(has_conditions),
        if has_conditions { text("through", 24, 56, 1) } else { text("through", 14, 56, 0) },
        text("until", 10, 12, 0),
    ]
}

/// The column of conditions. The rows of one subject may differ in nothing else, so a narrow table
/// keeps this column if any row has conditions.
pub(super) fn conditions_column(has_conditions: bool) -> Column {
    if has_conditions { text("limit", 18, 50, 0) } else { text("limit", 5, 5, 5) }
}

/// The number of subjects, as in `3 users, 1 application`.
fn describe_totals(holders: &Holders) -> String {
    let summary = holders.summary();
    let totals = summary.totals.iter().filter(|(_, total)| *total > 0);
    let totals: Vec<String> = totals.map(|(kind, total)| counted(*total, kind)).collect();
    if !totals.is_empty() {
        return totals.join(", ");
    }

    let prefix = if summary.next.is_some() { "More than " } else { "" };
    let suffix = if summary.visible_only { " in your scope" } else { "" };
    format!("{prefix}{}{suffix}", counted(holders.subject_count(), "subject"))
}

fn cells(model: &Model, line: &Line) -> Row {
    let theme = &model.theme;
    let dot = || Cell::new("·", theme.dim);
    let until = line.until.map_or_else(dot, |end| last_day_cell(model, end));
    let conditions = describe_obligations(&line.obligations)
        .map_or_else(dot, |text| Cell::new(text, theme.warn));

    vec![
        Cell::new(line.name.as_str(), theme.title),
        Cell::new(line.subject.as_str(), theme.dim),
        // A store or till is already named, so its place is shown by ID.
        Cell::from(list_places(line, if line.is_store_or_till() { place_id } else { place_name })),
        conditions,
        Cell::new(line.through.as_str(), theme.good),
        until,
    ]
    .into()
}

fn last_day_cell(model: &Model, end: Tick) -> Cell {
    let ends_soon = end.0 < model.wall_ms.saturating_add(ENDS_SOON_MS);

    // The end is exclusive, so a grant that ends at midnight last holds on the day before.
    let last_day = date_of(Tick(end.0.saturating_sub(1)));
    Cell::new(last_day, if ends_soon { model.theme.warn } else { model.theme.text })
}

fn place_id(place: &NamedPlace) -> String {
    place.id.clone()
}

pub(super) fn place_name(place: &NamedPlace) -> String {
    match place.id.split_once(':') {
        None => "everywhere".to_owned(),
        Some(("store", _)) => place.name.clone(),
        Some((level, _)) => format!("{level} {}", place.name),
    }
}

/// Lists the first places of a line, and counts the others.
fn list_places(line: &Line, name: fn(&NamedPlace) -> String) -> String {
    const NAMED_MAX: usize = 3;
    let names: Vec<String> = line.places.iter().take(NAMED_MAX).map(name).collect();

    if line.places.len() <= NAMED_MAX {
        names.join(", ")
    } else {
        format!("{} places: {}, …", count(line.places.len() as u64), names.join(", "))
    }
}

/// The obligations of a grant, in words.
pub(super) fn describe_obligations(obligations: &[String]) -> Option<String> {
    let phrases = obligations.iter().map(|obligation| describe_obligation(obligation));
    let text = phrases.collect::<Vec<_>>().join(", ");
    if text.is_empty() { None } else { Some(text) }
}

fn describe_obligation(obligation: &str) -> String {
    match obligation {
        "mask" => "personal data masked".to_owned(),
        "omit_pci" => "without card data".to_owned(),
        "own_only" => "own records only".to_owned(),
        "empty" => "without content".to_owned(),
        other => match other.strip_prefix("if ") {
            Some(tests) => Limit::of_conditions(tests).to_string(),
            None => other.to_owned(),
        },
    }
}

/// The lines below the table: warnings, and the selected row's text that the columns may truncate.
fn footer_lines(model: &Model, holders: &Holders) -> Vec<TextLine> {
    let theme = &model.theme;
    let warnings = collect_warnings(model, holders).into_iter();
    let mut lines = Vec::from_iter(warnings.map(|warning| (format!("▲ {warning}"), theme.warn)));

    if let Some(line) = selected(model) {
        let mut parts = Vec::from_iter(describe_obligations(&line.obligations));
        parts.extend([line.through.clone(), list_places(line, place_id)]);
        parts.extend(line.until.map(|end| format!("until {}", styled::end_date_and_time(end))));
        lines.push((parts.join(" · "), theme.dim));
    }
    lines
}

/// The reasons why the table may be outdated or incomplete.
fn collect_warnings(model: &Model, holders: &Holders) -> Vec<String> {
    let mut warnings = Vec::new();

    if let Some(error) = model.requests.error(FIRST_PAGE).or(model.requests.error(NEXT_PAGE)) {
        warnings.push(format!("refresh failed: {error}"));
    }
    if holders.is_truncated() {
        let loaded = count(holders.subject_count());
        warnings.push(format!("showing the first {loaded} subjects: save the list to get all"));
    }
    warnings.extend(describe_hidden(holders.hidden_users));
    if past_revision(model).is_some_and(|past| past.has_overdue_limits) {
        warnings.push(OVERDUE.to_owned());
    }
    warnings
}
