//! Draws a suggestion: what it is based on, its cells, and the calls of the selected one.

use bailiwick_admin::results::suggest::{caveats, describe_basis, describe_changes};
use bailiwick_policy::report::calls;
use bailiwick_policy::report::matrix::{Access, CellValue, Fraction};
use bailiwick_policy::suggest::{CellChange, EndpointUse, SuggestedCell};
use bailiwick_rpc::api::UsageSuggestReply;

use super::{SUGGESTION, reply, response};
use crate::console::screens::prelude::*;
use crate::console::screens::records::styled::padded;
use crate::console::widgets::grid::shorten;
use crate::sentence::capitalised;

/// The lines below the table, for the calls of the selected row and their title.
const DETAIL_LINES: u16 = 4;
/// The lines that the table keeps however much there is to say above it.
const TABLE_LINES_MIN: u16 = 5;
/// The widest title of the present group's column.
const GROUP_WIDTH: u16 = 18;

enum Entry<'a> {
    Cell(&'a SuggestedCell),
    /// A called endpoint that no group can permit, and the reason code.
    Left(&'a EndpointUse, &'a str),
}

pub(super) fn row_count(reply: &UsageSuggestReply) -> usize {
    reply.suggestion.cells.len() + reply.suggestion.left.len()
}

/// What needs attention comes first.
fn entries(reply: &UsageSuggestReply) -> Vec<Entry<'_>> {
    let mut cells = Vec::from_iter(&reply.suggestion.cells);
    cells.sort_by_key(|cell| cell.change != CellChange::Widened);

    let left = reply.suggestion.left.iter().map(|(calls, reason)| Entry::Left(calls, reason));
    left.chain(cells.into_iter().map(Entry::Cell)).collect()
}

pub(super) fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let Some((_, source)) = &model.suggest.source else {
        let hint = "Press H on an access group, on stores or on an application.";
        return canvas.centered(area, "No suggestion", model.theme.text, hint);
    };
    let granularity = if model.suggest.is_by_cell { "by cell" } else { "by endpoint" };
    let title = format!("Suggested from {source}, {granularity}");

    let Some(reply) = reply(model) else {
        let inner = canvas.titled(area, &title, "", true);
        if let Some(Response::NoSuggestion(why)) = response(model) {
            return canvas.centered(
                inner,
                "Nothing to suggest",
                model.theme.text,
                &capitalised(why),
            );
        }

        let load = model.requests.error(SUGGESTION).cloned().map_or(Load::Loading, Load::Failed);
        return absent(canvas, inner, &load, false, ("", ""));
    };

    let summary = folded(summary(model, reply), usize::from(area.width.saturating_sub(2)));
    let [top, list, detail] = split(area, summary.len());
    canvas.lines(padded(top, 1), &summary);

    let present = reply.present.as_ref().map_or("no group", |group| group.name.as_str());
    let present = shorten(present, GROUP_WIDTH);
    let columns = [
        text("cell", 14, 44, 0),
        text(&present, 10, GROUP_WIDTH, 0),
        text("suggested", 10, GROUP_WIDTH, 0),
        text("change", 8, 10, 1),
        text("last call", 11, 12, 2),
    ];
    let entries = entries(reply);
    let cursor = model.cursor(View::Suggest);
    Table { note: describe_changes(reply), ..Table::new(&title, &columns, true) }.rows(
        canvas,
        list,
        &entries,
        Some(cursor),
        |_, entry| row(model, reply, entry),
    );

    if let Some(entry) = entries.get(cursor.at) {
        let detail = canvas.titled(detail, "Calls", "", false);
        let lines = detail_lines(model, reply, entry, usize::from(detail.height));
        canvas.lines(padded(detail, 1), &lines);
    }
}

/// Splits the screen into the summary, the table and the calls. The calls give way first.
fn split(area: Rect, summary_lines: usize) -> [Rect; 3] {
    let spare = area.height.saturating_sub(TABLE_LINES_MIN);
    let top = u16::try_from(summary_lines).unwrap_or(u16::MAX).min(spare);
    let detail = DETAIL_LINES.min(spare - top);

    Layout::vertical([Constraint::Length(top), Constraint::Min(0), Constraint::Length(detail)])
        .areas(area)
}

fn summary(model: &Model, reply: &UsageSuggestReply) -> Vec<TextLine> {
    let theme = &model.theme;
    let facts = capitalised(&describe_basis(reply));

    let warnings = caveats(reply).into_iter().map(|it| format!("▲ {}", capitalised(&it)));
    [(facts, theme.text)].into_iter().chain(warnings.map(|it| (it, theme.warn))).collect()
}

fn row(model: &Model, reply: &UsageSuggestReply, entry: &Entry<'_>) -> Row {
    let theme = &model.theme;
    let last_call = |called: Option<&EndpointUse>| {
        Cell::new(called.map_or("·".to_owned(), |it| calls::ago(it.last, reply.now)), theme.dim)
    };

    let cells = match entry {
        Entry::Left(called, _) => vec![
            Cell::new(called.endpoint.as_str(), theme.warn),
            Cell::new("·", theme.dim),
            Cell::new("·", theme.dim),
            Cell::new("▲ no grant", theme.warn),
            last_call(Some(called)),
        ],
        Entry::Cell(cell) => {
            let style = match cell.change {
                CellChange::Widened => theme.warn,
                CellChange::Narrowed => theme.accent,
                CellChange::Kept => theme.text,
                CellChange::Removed => theme.dim,
            };
            vec![
                cell.name().into(),
                access(model, &cell.present),
                access(model, &cell.suggested),
                Cell::new(cell.change.as_str(), style),
                last_call(cell.calls.first()),
            ]
        }
    };
    cells.into()
}

/// A grant, as in `Read 2/31`.
fn access(model: &Model, value: &CellValue) -> Cell {
    let Access::Levels(levels) = value.access else { return Cell::new("·", model.theme.dim) };
    match value.endpoints {
        Some(Fraction { count, of }) => format!("{levels} {count}/{of}").into(),
        None if value.limited => format!("{levels} ◑").into(),
        None => levels.to_string().into(),
    }
}

/// The calls of a row, in at most `height` lines.
fn detail_lines(
    model: &Model,
    reply: &UsageSuggestReply,
    entry: &Entry<'_>,
    height: usize,
) -> Vec<TextLine> {
    let theme = &model.theme;
    let describe = |called: &EndpointUse| {
        let when = calls::ago(called.last, reply.now);
        let callers = counted(called.callers, "caller");
        (format!("{} · {when} · {callers}", called.endpoint), theme.text)
    };

    match entry {
        Entry::Left(called, reason) => {
            vec![describe(called), (format!("No access group can permit it: {reason}"), theme.warn)]
        }
        Entry::Cell(cell) if cell.calls.is_empty() => {
            vec![(format!("{}: no recorded call", cell.name()), theme.dim)]
        }
        Entry::Cell(cell) if cell.calls.len() <= height => {
            cell.calls.iter().map(describe).collect()
        }
        Entry::Cell(cell) => {
            let shown = height.saturating_sub(1);
            let more = (format!("and {} more", cell.calls.len() - shown), theme.dim);
            cell.calls.iter().take(shown).map(describe).chain([more]).collect()
        }
    }
}
