//! The explanation of a cell: what is granted, where, until when and through what, with the rows
//! or sources behind it.

use bailiwick_policy::access::Level;
use bailiwick_policy::ids::{GroupId, ResourceId};
use bailiwick_policy::report::matrix::{self, Access, Folding, HeadingKind, MatrixQuery};
use bailiwick_policy::usage::Used;
use bailiwick_rpc::api::{MatrixRequest, UsageRequest};
use ratatui::style::Style;
use ratatui::text::Span;

use super::pane::{self, Located};
use super::{DETAILS, USAGE, cells, current, describe, draw, edit, grants, key_of, unused};
use crate::console::mouse::Target;
use crate::console::screens::prelude::*;
use crate::console::widgets::canvas::{width, wrap};
use crate::console::widgets::dialog::boxed;
use crate::console::widgets::grid::shorten;

/// The most children of a row that are requested.
const CHILDREN_LISTED: usize = 120;
/// Milliseconds between requests for the last use. Each one goes to every node.
const USAGE_EVERY_MS: u64 = 30_000;
/// The width of the labels of the facts.
const LABEL_WIDTH: u16 = 11;
/// The width of the dialog, and the width from which the list stands beside the facts.
const DIALOG_WIDTH: u16 = 92;
const SIDE_BY_SIDE_WIDTH: u16 = 100;
const DIALOG_HEIGHT_MAX: u16 = 28;
/// The columns and the lines that the dialog's frame takes.
const DIALOG_FRAME_WIDTH: u16 = 4;
const DIALOG_FRAME_LINES: usize = 2;
/// The maximum number of lines of one fact.
const FACT_LINES_MAX: usize = 3;
/// A longer name is shortened if that makes room for another column of entries.
const ENTRY_WIDTH_MAX: u16 = 40;

/// A label, a line of text and its style. The label of a continuation line is empty.
type Fact = (&'static str, String, Style);

/// The rows or sources behind a cell.
#[derive(Default)]
struct Breakdown {
    title: String,
    entries: Vec<(Vec<Span<'static>>, TextLine)>,
    /// The number of entries that weren't loaded.
    more: usize,
    /// What to do to see all entries.
    hint: String,
}

impl Breakdown {
    /// The width of the widest signs of an entry.
    fn signs_width(&self) -> u16 {
        self.entries.iter().map(|(signs, _)| draw::spans_width(signs)).max().unwrap_or(0)
    }

    /// The width of the longest text of an entry.
    fn text_width(&self) -> u16 {
        self.entries.iter().map(|(_, (text, _))| width(text)).max().unwrap_or(0)
    }
}

pub fn queries(model: &Model) -> Vec<Query> {
    let Some(loaded) = pane::fresh(model) else { return Vec::new() };
    let Some(at) = pane::selected(model) else { return Vec::new() };
    let is_open = current(model).is_explaining;
    let is_visible = is_open || draw::panel_area(loaded, draw::grid_area(model)).is_some();

    let mut queries = Vec::new();
    if is_visible && at.row.children > 0 {
        let key = QueryKey::Data(model.view, DETAILS);
        queries.push(Query::read(key, children_read(model, at), Fresh::OnChange));
    }
    // A node lists all grants to answer this, which is too slow for every move of the cursor.
    if is_open && model.sees_all() && at.row.kind == HeadingKind::Resource {
        let key = QueryKey::Data(model.view, USAGE);
        queries.push(Query::read(key, usage_read(model, at), Fresh::Every(USAGE_EVERY_MS)));
    }
    queries
}

/// The request for the cell's column, in its row and the row's children.
fn children_read(model: &Model, at: Located<'_>) -> Read {
    let request = pane::window_request(model);
    let query = MatrixQuery {
        kind: at.kind,
        rows: matrix::Span { offset: 0, count: CHILDREN_LISTED },
        // The filter also matches other columns whose name equals the ID.
        columns: matrix::Span { offset: 0, count: 2 },
        row_filter: format!("={}", at.row.id),
        column_filter: format!("={}", at.column.id),
        folding: Folding { all: Some(false), ..Folding::default() },
        place: request.query.place.clone(),
        ..MatrixQuery::default()
    };
    Read::Matrix(MatrixRequest { query, compare_with: None, ..request })
}

fn usage_read(model: &Model, at: Located<'_>) -> Read {
    let of = Some(format!("resource:{}", at.row.id));
    Read::Usage(UsageRequest { org: model.org.clone(), of, ..UsageRequest::default() })
}

/// The stored response of a query, unless it belongs to another read.
fn response_to<'a>(model: &'a Model, number: u8, read: &Read) -> Option<&'a Response> {
    let (asked, response) = model.requests.reply(QueryKey::Data(model.view, number))?;
    if asked == read { Some(response) } else { None }
}

/// When a cell of an access group was last used, if that has been loaded.
pub fn last_use(model: &Model, at: Located<'_>) -> Option<String> {
    let Response::Usage(usage) = response_to(model, USAGE, &usage_read(model, at))? else {
        return None;
    };
    let group: GroupId = at.column.id.parse().ok()?;
    let resource: ResourceId = at.row.id.parse().ok()?;
    let class = at.kind.class()?;
    let grant = |level| Used::Cell(group.clone(), resource.clone(), class, level);
    let grants = [Level::Read, Level::Write].map(|level| grant(level).to_string());
    let rows = usage.rows.iter().filter(|row| grants.contains(&row.grant));

    Some(match rows.map(|row| row.last).max()? {
        Some(last) => ago(model.wall_ms, last.0),
        None => format!("never (recorded since {})", describe::day(model, usage.since)),
    })
}

/// The staged value of a cell, and its style.
pub fn staged(model: &Model, at: Located<'_>) -> Option<TextLine> {
    let draft = &model.matrices.draft;
    let text = match cells::staged_access(draft, at) {
        Some(access) => describe::access_in(at.kind, access),
        None if edit::is_narrowing_staged(draft, at) => "other endpoints".to_owned(),
        None if cells::is_undecided(draft, at) => "may change: see the preview".to_owned(),
        None => return None,
    };

    Some(if draft.cell(at).is_some_and(|cell| cell.is_conflict) {
        let [keep, overwrite] = ["unstage", "overwrite"].map(|action| key_of(model, action));
        (
            format!("{text}, in conflict ({keep} keeps theirs, {overwrite} overwrites)"),
            model.theme.warn,
        )
    } else {
        (text, model.theme.changed)
    })
}

/// Draws the explanation in the spare lines below the grid.
pub fn draw_below(model: &Model, canvas: &mut Canvas<'_>, area: Rect, at: Located<'_>) {
    let has_breakdown = at.row.children > 0 || !at.cell.value.sources.is_empty();
    let is_wide = has_breakdown && area.width >= SIDE_BY_SIDE_WIDTH;
    let left = Rect { width: if is_wide { area.width / 2 } else { area.width }, ..area };

    canvas.lines(left, &[(describe::title(at), model.theme.title)]);
    let facts = wrap_facts(facts(model, at), left.width);
    let rest = draw_facts(canvas, below(left, 1), &facts);

    let breakdown = breakdown(model, at);
    if !is_wide {
        draw_breakdown(canvas, below(rest, 1), &breakdown);
    } else if !breakdown.entries.is_empty() {
        let right = Rect { x: left.right() + 1, width: area.width - left.width - 1, ..area };
        let right = canvas.left_border(right);
        draw_breakdown(canvas, right, &breakdown);
    }
}

/// Draws the explanation on top of the grid.
pub fn draw_dialog(model: &Model, canvas: &mut Canvas<'_>, area: Rect, at: Located<'_>) {
    let dialog_width = DIALOG_WIDTH.min(area.width);
    let facts = wrap_facts(facts(model, at), dialog_width.saturating_sub(DIALOG_FRAME_WIDTH));
    let breakdown = breakdown(model, at);

    // The height doesn't depend on children that are still loading.
    let entries = at.row.children.max(breakdown.entries.len());
    // The entries follow a blank line and their title.
    let breakdown_lines = if entries > 0 { entries + 2 } else { 0 };
    let lines = facts.len() + breakdown_lines + DIALOG_FRAME_LINES;
    let height = u16::try_from(lines).unwrap_or(u16::MAX).min(DIALOG_HEIGHT_MAX);
    let inner = boxed(canvas, area, (dialog_width, height), &describe::title(at));
    let rest = draw_facts(canvas, inner, &facts);
    draw_breakdown(canvas, below(rest, 1), &breakdown);

    // A click anywhere closes the dialog.
    canvas.target(area, Target::Cursor { rows: 0, columns: 0 });
}

/// An area without its first lines.
fn below(area: Rect, lines: u16) -> Rect {
    let lines = lines.min(area.height);
    Rect { y: area.y + lines, height: area.height - lines, ..area }
}

/// The facts about a cell.
fn facts(model: &Model, at: Located<'_>) -> Vec<Fact> {
    let theme = &model.theme;
    let value = &at.cell.value;
    let access_style = match value.access {
        Access::None => theme.dim,
        Access::Inactive => theme.warn,
        _ => theme.good,
    };

    let mut facts = vec![("Access", describe::cell_access(at.kind, value), access_style)];
    facts.extend(grants::narrowing(model, at).map(|text| ("Endpoints", text, theme.accent)));
    facts.extend(staged(model, at).map(|(text, style)| ("Staged", text, style)));
    facts.extend(describe::earlier(model, at).map(|earlier| ("Before", earlier, theme.warn)));
    if let Some(needs) = at.row.needs {
        facts.push(("Needs", needs.to_string().replace('+', " or "), theme.text));
    }

    facts.extend(describe::places(at).map(|places| ("Where", places, theme.text)));
    facts.extend(expiry_fact(model, at));
    facts.extend(describe::source_names(at).map(|names| ("Through", names, theme.text)));
    facts.extend(last_use(model, at).map(|when| ("Last used", when, theme.text)));
    if let Some((part, records)) = unused::describe(model, at).zip(unused::records(model, at)) {
        let coverage = records.coverage.describe(records.now);
        facts.push(("Usage", format!("{part}: {coverage}"), theme.warn));
    }
    if let Err(why) = edit::check_editable(at) {
        facts.push(("Read-only", why.to_owned(), theme.dim));
    }

    // Only the first description has a label.
    let mut label = "About";
    for heading in [at.column, at.row] {
        if !heading.description.is_empty() {
            let text = format!("{}: {}", heading.name, heading.description);
            facts.push((std::mem::take(&mut label), text, theme.dim));
        }
    }
    facts
}

fn expiry_fact(model: &Model, at: Located<'_>) -> Option<Fact> {
    let value = &at.cell.value;
    let is_granted = matches!(value.access, Access::Levels(_) | Access::Actions(_) | Access::Held);
    match value.until {
        Some(until) => Some(("Until", describe::end(model, until), model.theme.warn)),
        None if is_granted => Some(("Until", "no end date".to_owned(), model.theme.text)),
        None => None,
    }
}

/// Wraps facts to a width that includes their labels.
fn wrap_facts(facts: Vec<Fact>, columns: u16) -> Vec<Fact> {
    let columns = usize::from(columns.saturating_sub(LABEL_WIDTH)).max(1);
    let mut lines = Vec::new();
    for (mut label, text, style) in facts {
        for line in wrap(&text, columns).into_iter().take(FACT_LINES_MAX) {
            lines.push((std::mem::take(&mut label), line, style));
        }
    }
    lines
}

/// Draws the facts, and returns the area below them.
fn draw_facts(canvas: &mut Canvas<'_>, area: Rect, facts: &[Fact]) -> Rect {
    let text_width = area.width.saturating_sub(LABEL_WIDTH);
    for ((label, text, style), y) in facts.iter().zip(area.top()..area.bottom()) {
        canvas.text((area.x, y), LABEL_WIDTH, label, canvas.theme.dim);
        canvas.text((area.x + LABEL_WIDTH, y), text_width, text, *style);
    }
    below(area, u16::try_from(facts.len()).unwrap_or(u16::MAX))
}

fn breakdown(model: &Model, at: Located<'_>) -> Breakdown {
    if at.row.children > 0 { children(model, at).unwrap_or_default() } else { sources(model, at) }
}

/// The children of the cell's row, those with a grant first.
fn children(model: &Model, at: Located<'_>) -> Option<Breakdown> {
    let theme = &model.theme;
    let Response::Matrix(reply) = response_to(model, DETAILS, &children_read(model, at))? else {
        return None;
    };
    let window = &reply.window;

    let column = window.columns.iter().position(|column| column.id == at.column.id)?;
    let mut rows: Vec<_> = window
        .rows
        .iter()
        .filter(|row| row.heading.parent.as_ref() == Some(&at.row.id))
        .filter_map(|row| Some((&row.heading, row.cells.get(column)?.value.access)))
        .collect();
    rows.sort_by_key(|(_, access)| *access == Access::None);

    let more = window.row_total.saturating_sub(window.rows.len());
    let granted = rows.iter().filter(|(_, access)| *access != Access::None).count();
    let noun =
        if at.row.kind == HeadingKind::Resource { "Endpoints" } else { at.kind.rows_title() };
    let title = match more {
        0 => format!("{noun}: {granted} of {} granted", rows.len()),
        _ => noun.to_owned(),
    };

    let entry = |(row, access): (&matrix::Heading, Access)| {
        let style = if access == Access::None { theme.dim } else { theme.text };
        (cells::signs(theme, row, access), (row.name.clone(), style))
    };
    let hint =
        if at.row.folded { format!(" ({} unfolds)", key_of(model, "fold")) } else { String::new() };
    Some(Breakdown { title, entries: rows.into_iter().map(entry).collect(), more, hint })
}

/// The assignments, privileges or scopes that give the cell its access.
fn sources(model: &Model, at: Located<'_>) -> Breakdown {
    let theme = &model.theme;
    let value = &at.cell.value;
    let entry = |source: &matrix::Source| {
        let access = if source.inactive.is_some() { Access::Inactive } else { Access::Held };
        let parts =
            [vec![describe::source_name(source)], describe::source_limits(model, source)].concat();
        (cells::signs(theme, at.row, access), (parts.join(" · "), theme.text))
    };

    Breakdown {
        title: "Sources".to_owned(),
        entries: value.sources.iter().map(entry).collect(),
        more: value.more_sources,
        hint: format!(" ({} saves all)", key_of(model, "export")),
    }
}

/// Draws the entries in as many columns as fit.
fn draw_breakdown(canvas: &mut Canvas<'_>, area: Rect, breakdown: &Breakdown) {
    let Breakdown { title, entries, more, hint } = breakdown;
    if entries.is_empty() || area.height < 2 {
        return;
    }
    let theme = canvas.theme;
    canvas.text((area.x, area.y), area.width, title, theme.heading);

    // If entries are left out, one slot is reserved for their number.
    let indent = breakdown.signs_width() + 1;
    let slots = entry_slots(below(area, 1), breakdown, indent);
    let is_complete = *more == 0 && entries.len() <= slots.len();
    let shown = entries.len().min(slots.len() - usize::from(!is_complete));

    for ((signs, (text, style)), slot) in entries.iter().take(shown).zip(&slots) {
        canvas.spans(*slot, signs.clone());
        let room = slot.width.saturating_sub(indent + 1);
        canvas.text((slot.x + indent, slot.y), room, &shorten(text, room), *style);
    }

    if !is_complete && let Some(slot) = slots.get(shown) {
        let text = format!("… {} more{hint}", count((entries.len() - shown + more) as u64));
        canvas.lines(*slot, &[(text, theme.dim)]);
    }
}

/// Divides an area into lines for entries, column by column. Entries that fit in one column get
/// the whole width.
fn entry_slots(area: Rect, breakdown: &Breakdown, indent: u16) -> Vec<Rect> {
    let columns = if breakdown.entries.len() > usize::from(area.height) {
        let entry_width = indent + breakdown.text_width().min(ENTRY_WIDTH_MAX) + 2;
        (area.width / entry_width).max(1)
    } else {
        1
    };

    let column_width = area.width / columns;
    let mut slots = Vec::new();
    for column in 0..columns {
        let x = area.x + column * column_width;
        let lines = area.top()..area.bottom();
        slots.extend(lines.map(|y| Rect { x, y, width: column_width, height: 1 }));
    }
    slots
}
