//! Draws a screen of records: the list with a summary of the selected record, or the open record.

use super::report_tabs::{self, ReportTab};
use super::styled::{self, padded};
use super::{overview, tab_key, tab_response};
use crate::console::built_ins;
use crate::console::mouse::Target;
use crate::console::screens::answers::sheet::output_style;
use crate::console::screens::prelude::*;
use crate::console::screens::rights;
use crate::console::widgets::canvas::width;
use crate::console::widgets::tabs;

/// The terminal width from which a summary is shown beside the list.
const SUMMARY_FROM_COLUMNS: u16 = 150;
const SUMMARY_WIDTH: u16 = 50;
/// The fewest free lines in which a summary is shown below the list.
const SUMMARY_LINES: u16 = 5;
/// The most lines of notes below a report.
const NOTE_LINES: usize = 4;
/// The width that an open overview needs for each of its columns.
const OVERVIEW_COLUMN_WIDTH: u16 = 55;
/// The height from which an open overview starts with a blank line.
const OVERVIEW_GAP_FROM_LINES: u16 = 21;

pub fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    match (record(model), shown_tab(model)) {
        (Some(record), Some(tab)) => draw_record(model, canvas, area, record, tab),
        (Some(record), None) if area.width >= SUMMARY_FROM_COLUMNS => {
            let widths = [Constraint::Min(0), Constraint::Length(SUMMARY_WIDTH)];
            let [list, side] = Layout::horizontal(widths).spacing(1).areas(area);
            draw_list(model, canvas, list);
            let side = canvas.left_border(side);
            draw_summary(model, canvas, side, record, 1);
        }
        _ => draw_list(model, canvas, area),
    }
}

pub fn prose(model: &Model) -> Vec<TextLine> {
    let Some(record) = record(model) else { return Vec::new() };
    let mut prose = match (shown_tab(model), tab_response(model)) {
        (None | Some(Tab::Overview), _) => overview::card(model, record).prose,
        (Some(Tab::Rights), _) => rights::prose(model),
        (Some(Tab::Text { lines, .. }), Some(response)) => lines(model, record, response),
        (Some(Tab::Report(_)), Some(response)) => report_tabs::prose(model, response),
        _ => Vec::new(),
    };

    if let Some(list) = model.lists.get(&QueryKey::Rows(model.view, pane(model))) {
        prose.extend(names::of_rows(model, &list.rows, list.top, places_of_user));
    }
    prose
}

/// The places of a user; empty for any other record.
fn places_of_user(item: &Item) -> String {
    match item {
        Item::User { user } => styled::places(&user.more().places),
        _ => String::new(),
    }
}

/// Like `draw`, but with the summary in the space that a short list leaves free.
pub fn draw_list_above_summary(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let rows = u16::try_from(model.rows(QueryKey::Rows(model.view, 0)).len()).unwrap_or(u16::MAX);
    // The list has a title, column headings and a blank line below.
    let height = rows.saturating_add(3);

    match record(model) {
        Some(record) if pane(model) == 0 && height.saturating_add(SUMMARY_LINES) <= area.height => {
            let heights = [Constraint::Length(height), Constraint::Min(0)];
            let [list, below] = Layout::vertical(heights).areas(area);
            draw_list(model, canvas, list);
            draw_summary(model, canvas, below, record, (area.width / SUMMARY_WIDTH).clamp(2, 4));
        }
        _ => draw(model, canvas, area),
    }
}

/// Draws the list of a pane.
pub fn draw_rows(model: &Model, canvas: &mut Canvas<'_>, area: Rect, at: u8, title: &str) {
    let (fields, empty) = listed_in(model.view, at);
    // A filter by columns alone leaves no search text by which the table would recognise it.
    let empty = if at == 0 && !model.filter_text(model.view).is_empty() {
        ("No rows match the filter", "Press esc to clear the filter.")
    } else if at == 0 && built_ins::are_hidden(model) {
        model.none((empty.0, built_ins::HINT))
    } else if model.view == View::Proposals && !model.sees_all() {
        // Anyone can have proposals, so none are missing for lack of a permission.
        (empty.0, "Press n to request access. Your requests wait here for approval.")
    } else {
        model.none(empty)
    };

    let columns: Vec<Column> = fields.iter().map(|field| field.column).collect();
    let row = |_, item: &Item| Row {
        cells: cells(model, fields, item),
        marked: at == 0 && model.marks(model.view).contains_key(&item.key()),
        changed: is_staged(model, item),
    };

    let key = QueryKey::Rows(model.view, at);
    Table::new(title, &columns, at == pane(model)).list(canvas, area, model, key, empty, row);
}

fn draw_list(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let title = &match model.marks(model.view).len() {
        0 => model.view.title().to_owned(),
        marks => format!("{} · {} marked", model.view.title(), count(marks as u64)),
    };
    draw_rows(model, canvas, area, 0, title);

    if record(model).is_some_and(opens_another_screen) {
        draw_details_hint(model, canvas, area, title);
    }
}

/// Whether Enter opens a record's grants or endpoints, so that the key bar does not lead to its
/// tabs.
fn opens_another_screen(record: &Item) -> bool {
    matches!(
        record,
        Item::Group { .. }
            | Item::Set { .. }
            | Item::Control { .. }
            | Item::Role { .. }
            | Item::Resource { .. }
    )
}

/// Draws the key that opens the tabs, beside the title of the list.
fn draw_details_hint(model: &Model, canvas: &mut Canvas<'_>, area: Rect, title: &str) {
    const KEY: &str = " →";
    const LABEL: &str = " Details ";
    let theme = &model.theme;

    let x = area.x + width(title) + 5;
    let hint = Rect::new(x, area.y, width(KEY) + width(LABEL), 1).intersection(area);
    styled::draw(canvas, hint, &[(KEY.into(), theme.key), (LABEL.into(), theme.dim)]);
    canvas.target(hint, Target::Pane(1));
}

fn draw_summary(model: &Model, canvas: &mut Canvas<'_>, area: Rect, record: &Item, columns: u16) {
    let theme = &model.theme;
    let below = draw_rule(canvas, area);
    let blank = vec![(" ".to_owned(), theme.text)];
    let heading = [blank.clone(), overview::heading(model, record), blank].concat();
    styled::draw(canvas, Rect { x: area.x + 1, width: area.width - 1, ..area }, &heading);

    overview::card(model, record).draw_summary(canvas, padded(below, 2), columns);
    canvas.target(area, Target::Pane(1));
}

/// Draws a horizontal rule, and returns the area below it.
fn draw_rule(canvas: &mut Canvas<'_>, area: Rect) -> Rect {
    let rule = "─".repeat(usize::from(area.width));
    canvas.text((area.x, area.y), area.width, &rule, canvas.theme.frame);
    Rect { y: area.y + 1, height: area.height.saturating_sub(1), ..area }
}

fn draw_record(model: &Model, canvas: &mut Canvas<'_>, area: Rect, record: &Item, tab: &Tab) {
    let [heading, body] = Layout::vertical([Constraint::Length(1), Constraint::Min(0)]).areas(area);
    styled::draw(canvas, padded(heading, 1), &overview::heading(model, record));

    // The content starts with a rule, and the tabs are drawn over it.
    match tab {
        Tab::Overview => draw_overview(model, canvas, body, record),
        Tab::Rights => {
            let inner = canvas.titled(body, "", "", true);
            rights::draw_grid(model, canvas, inner);
        }
        Tab::Rows { .. } => draw_rows(model, canvas, body, pane(model), ""),
        Tab::Report(report) => draw_report(model, canvas, body, record, report),
        Tab::Asked(..) => draw_text(model, canvas, body, record, output_lines),
        Tab::Text { lines, .. } => draw_text(model, canvas, body, record, *lines),
    }

    let names = model.view.screen().tabs.iter().zip(1..);
    let names: Vec<_> = names.map(|(tab, at)| (tab.name(), Target::Pane(at))).collect();
    tabs::draw(canvas, padded(body, 1), &names, usize::from(pane(model)).saturating_sub(1));
}

fn draw_overview(model: &Model, canvas: &mut Canvas<'_>, area: Rect, record: &Item) {
    let mut inner = padded(canvas.titled(area, "", "", true), 2);
    if inner.height >= OVERVIEW_GAP_FROM_LINES {
        inner = Rect { y: inner.y + 1, height: inner.height - 1, ..inner };
    }

    let columns = (area.width / OVERVIEW_COLUMN_WIDTH).clamp(1, 3);
    let top = model.cursor(model.view).scroll;
    overview::card(model, record).draw_scrolled(canvas, inner, columns, top);
}

/// Draws the loading message or the error of a tab that has no response.
fn draw_loading(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let load = model.requests.error(tab_key(model)).cloned().map_or(Load::Loading, Load::Failed);
    let inner = canvas.titled(area, "", "", true);
    absent(canvas, inner, &load, false, ("", ""));
}

fn refresh_failure(model: &Model) -> Option<TextLine> {
    let error = model.requests.error(tab_key(model))?;
    Some((format!("▲ refresh failed: {error}"), model.theme.warn))
}

fn draw_report(model: &Model, canvas: &mut Canvas<'_>, area: Rect, item: &Item, tab: &ReportTab) {
    if let Err(reason) = (tab.read)(model, item) {
        return draw_message(model, canvas, area, reason);
    }
    let Some(response) = tab_response(model) else { return draw_loading(model, canvas, area) };

    let notes = report_tabs::notes(model, response, model.cursor(model.view).at);
    let notes = refresh_failure(model).into_iter().chain(notes);
    let notes = folded(notes, usize::from(area.width.saturating_sub(2)));

    // The notes have a rule above them.
    let height = if notes.is_empty() { 0 } else { notes.len().clamp(2, NOTE_LINES) as u16 + 1 };
    let [table, footer] =
        Layout::vertical([Constraint::Min(0), Constraint::Length(height)]).areas(area);

    draw_report_table(model, canvas, table, tab, response);
    if height > 0 {
        let inner = draw_rule(canvas, footer);
        canvas.lines(padded(inner, 1), &notes);
    }
}

fn draw_report_table(
    model: &Model,
    canvas: &mut Canvas<'_>,
    area: Rect,
    tab: &ReportTab,
    response: &Response,
) {
    let row_count = report_tabs::row_count(response);
    if row_count == 0 {
        return draw_message(model, canvas, area, tab.empty);
    }

    let cursor = model.cursor(model.view);
    let note = format!("{} of {}", count(cursor.at as u64 + 1), count(row_count as u64));
    let table = Table { note, ..Table::new("", tab.columns, true) };

    // A report builds its rows by position, so the table needs only placeholders.
    let row = |at, (): &()| report_tabs::row(model, response, at).into();
    table.rows(canvas, area, &vec![(); row_count], Some(cursor), row);
}

/// Draws a tab that has only a message.
fn draw_message(model: &Model, canvas: &mut Canvas<'_>, area: Rect, message: &str) {
    let inner = canvas.titled(area, "", "", true);
    canvas.centered(inner, message, model.theme.text, "");
}

fn output_lines(model: &Model, _: &Item, response: &Response) -> Vec<TextLine> {
    let Response::Answer(Answer::Lines(lines, _)) = response else { return Vec::new() };
    lines.iter().map(|line| (line.clone(), output_style(&model.theme, line))).collect()
}

fn draw_text(
    model: &Model,
    canvas: &mut Canvas<'_>,
    area: Rect,
    record: &Item,
    lines: fn(&Model, &Item, &Response) -> Vec<TextLine>,
) {
    let Some(response) = tab_response(model) else { return draw_loading(model, canvas, area) };
    let lines = names::in_lines(model, lines(model, record, response)).into_iter();

    let inner = padded(canvas.titled(area, "", "", true), 2);
    let lines = folded(lines.chain(refresh_failure(model)), usize::from(inner.width) + 2);
    canvas.paged(inner, &lines, model.cursor(model.view).scroll);
}
