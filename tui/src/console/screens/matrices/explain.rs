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
use super::{DETAILS, USAGE, cells, current, describe, draw, edit, key_of};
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

pub fn queries(model: &Model) -> Vec<Query> {
    let Some((loaded, at)) = pane::fresh(model).zip(pane::selected(model)) else {
        return Vec::new();
    };
    let is_open = current(model).is_explaining;
    let mut queries = Vec::new();
    if at.row.children > 0
        && (is_open || draw::panel_area(loaded, draw::grid_area(model)).is_some())
    {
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

/// The answer to a query, if it answers this read.
fn answer<'a>(model: &'a Model, number: u8, read: &Read) -> Option<&'a Response> {
    let (asked, response) = model.requests.reply(QueryKey::Data(model.view, number))?;
    if asked == read { Some(response) } else { None }
}

/// When a cell of an access group was last used, if that has been loaded.
pub fn last_use(model: &Model, at: Located<'_>) -> Option<String> {
    let Response::Usage(usage) = answer(model, USAGE, &usage_read(model, at))? else { return None };
    let group: GroupId = at.column.id.parse().ok()?;
    let (resource, class): (ResourceId, _) = (at.row.id.parse().ok()?, at.kind.class()?);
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
    let edit = model.matrices.draft.edit(at)?;
    let access = describe::access_in(at.kind, describe::staged_access(at.kind, edit.to));
    Some(match &edit.overwrites {
        Some((by, revision)) => {
            (format!("{access}, overwriting the change by {by} in r{revision}"), model.theme.warn)
        }
        None => (access, model.theme.changed),
    })
}

/// Draws the explanation in the spare lines below the grid.
pub fn draw_below(model: &Model, canvas: &mut Canvas<'_>, area: Rect, at: Located<'_>) {
    let has_breakdown = at.row.children > 0 || !at.cell.value.sources.is_empty();
    let is_wide = has_breakdown && area.width >= SIDE_BY_SIDE_WIDTH;
    let left = Rect { width: if is_wide { area.width / 2 } else { area.width }, ..area };
    canvas.lines(left, &[(describe::title(at), model.theme.title)]);
    let facts = facts(model, at, left.width);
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
    let facts = facts(model, at, dialog_width.saturating_sub(4));
    let breakdown = breakdown(model, at);
    // The height doesn't depend on children that are still loading.
    let entries = at.row.children.max(breakdown.entries.len());
    let lines = facts.len() + if entries > 0 { entries + 2 } else { 0 };
    let height = u16::try_from(lines + 2).unwrap_or(u16::MAX).min(28);
    let inner = boxed(canvas, area, (dialog_width, height), &describe::title(at));
    let rest = draw_facts(canvas, inner, &facts);
    draw_breakdown(canvas, below(rest, 1), &breakdown);
    // A click anywhere closes the dialog.
    canvas.target(area, Target::Cursor { rows: 0, columns: 0 });
}

fn below(area: Rect, lines: u16) -> Rect {
    let lines = lines.min(area.height);
    Rect { y: area.y + lines, height: area.height - lines, ..area }
}

/// The facts about a cell, wrapped to a width.
fn facts(model: &Model, at: Located<'_>, columns: u16) -> Vec<Fact> {
    let (theme, value) = (&model.theme, &at.cell.value);
    let style = match value.access {
        Access::None => theme.dim,
        Access::Inactive => theme.warn,
        _ => theme.good,
    };
    let mut facts = vec![("Access", describe::what(at.kind, value), style)];
    if let Some((text, style)) = staged(model, at) {
        let sentence = model.matrices.draft.sentence(at).filter(|_| style == theme.changed);
        facts.push(("Staged", sentence.unwrap_or(text), style));
    }
    facts.extend(describe::earlier(model, at).map(|earlier| ("Before", earlier, theme.warn)));
    facts.extend(
        at.row.needs.map(|needs| ("Needs", needs.to_string().replace('+', " or "), theme.text)),
    );
    facts.extend(describe::places(at).map(|places| ("Where", places, theme.text)));
    match value.until {
        Some(until) => facts.push(("Until", describe::end(model, until), theme.warn)),
        None if matches!(value.access, Access::Levels(_) | Access::Actions(_) | Access::Held) => {
            facts.push(("Until", "no end date".to_owned(), theme.text))
        }
        None => {}
    }
    facts.extend(describe::through(at).map(|names| ("Through", names, theme.text)));
    facts.extend(last_use(model, at).map(|when| ("Last used", when, theme.text)));
    if let Err(why) = edit::check_editable(at) {
        facts.push(("Read-only", why.to_owned(), theme.dim));
    }
    let mut label = "About";
    for heading in [at.column, at.row].into_iter().filter(|heading| !heading.description.is_empty())
    {
        let text = format!("{}: {}", heading.name, heading.description);
        facts.push((std::mem::take(&mut label), text, theme.dim));
    }
    let columns = usize::from(columns.saturating_sub(LABEL_WIDTH)).max(1);
    let mut lines = Vec::new();
    for (mut label, text, style) in facts {
        for line in wrap(&text, columns).into_iter().take(3) {
            lines.push((std::mem::take(&mut label), line, style));
        }
    }
    lines
}

/// Draws the facts, and returns the area below them.
fn draw_facts(canvas: &mut Canvas<'_>, area: Rect, facts: &[Fact]) -> Rect {
    for ((label, text, style), y) in facts.iter().zip(area.top()..area.bottom()) {
        canvas.text((area.x, y), LABEL_WIDTH, label, canvas.theme.dim);
        canvas.text(
            (area.x + LABEL_WIDTH, y),
            area.width.saturating_sub(LABEL_WIDTH),
            text,
            *style,
        );
    }
    below(area, u16::try_from(facts.len()).unwrap_or(u16::MAX))
}

fn breakdown(model: &Model, at: Located<'_>) -> Breakdown {
    if at.row.children > 0 { children(model, at).unwrap_or_default() } else { sources(model, at) }
}

/// The children of the cell's row, those with a grant first.
fn children(model: &Model, at: Located<'_>) -> Option<Breakdown> {
    let theme = &model.theme;
    let Response::Matrix(reply) = answer(model, DETAILS, &children_read(model, at))? else {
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
    let (theme, value) = (&model.theme, &at.cell.value);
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
    let area = below(area, 1);
    let signs =
        entries.iter().map(|(signs, _)| signs.iter().map(|sign| width(&sign.content)).sum());
    let indent: u16 = signs.max().unwrap_or(0) + 1;
    let texts = entries.iter().map(|(_, (text, _))| width(text)).max().unwrap_or(0);
    let is_long = entries.len() > usize::from(area.height);
    let columns = if is_long { (area.width / (indent + texts.min(40) + 2)).max(1) } else { 1 };
    let column_width = area.width / columns;
    let lines = |column: u16| {
        let x = area.x + column * column_width;
        (area.top()..area.bottom()).map(move |y| Rect { x, y, width: column_width, height: 1 })
    };
    let places: Vec<Rect> = (0..columns).flat_map(lines).collect();
    let fits = *more == 0 && entries.len() <= places.len();
    let shown = entries.len().min(places.len() - usize::from(!fits));
    for ((signs, (text, style)), place) in entries.iter().take(shown).zip(&places) {
        canvas.spans(*place, signs.clone());
        let room = place.width.saturating_sub(indent + 1);
        canvas.text((place.x + indent, place.y), room, &shorten(text, room), *style);
    }
    if let Some(place) = places.get(shown).filter(|_| !fits) {
        let text = format!("… {} more{hint}", count((entries.len() - shown + more) as u64));
        canvas.lines(*place, &[(text, theme.dim)]);
    }
}
