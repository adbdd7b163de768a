//! Draws a matrix screen: the toolbar, the grid, the detail line and the legend.

use bailiwick_policy::permission::Action;
use bailiwick_policy::report::matrix::{Access, MatrixKind};
use ratatui::layout::Margin;
use ratatui::style::Modifier;
use ratatui::text::Span;

use super::cells::{self, Cells};
use super::pane::{self, Earlier, Loaded, Located};
use super::{WINDOW, current, describe, explain, grants, key_of, keys, options, unused, variants};
use crate::console::built_ins;
use crate::console::model::WAIT_MARK_MS;
use crate::console::mouse::Target;
use crate::console::screens::prelude::*;
use crate::console::widgets::canvas::width;
use crate::console::widgets::grid::{Grid, Point};
use crate::console::widgets::tabs;

/// The explanation is shown below the grid if at least this many lines are spare there.
const PANEL_LINES: u16 = 6;
/// A screen with fewer lines has no legend.
const LEGEND_MIN_HEIGHT: u16 = 14;
/// The columns between the title and the variant switch.
const TITLE_GAP: u16 = 3;
/// The toolbar shows at most this many characters of the column filter.
const FILTER_CHARS_MAX: usize = 40;

/// Splits the screen into the toolbar, the grid, the detail line and the legend.
fn split(area: Rect) -> [Rect; 4] {
    let line = Constraint::Length(1);
    let legend = Constraint::Length(u16::from(area.height >= LEGEND_MIN_HEIGHT));
    Layout::vertical([line, Constraint::Min(0), line, legend]).areas(area)
}

pub fn grid_area(model: &Model) -> Rect {
    let [_, grid, ..] = split(model.body());
    grid
}

/// The area below a short grid, if it is large enough for the explanation.
pub fn panel_area(loaded: &Loaded, grid: Rect) -> Option<Rect> {
    let used = u16::try_from(loaded.geometry(grid).full_height()).ok()?;
    // The explanation also takes the place of the detail line.
    let height = grid.height.checked_sub(used)? + 1;
    if height < PANEL_LINES { None } else { Some(Rect { y: grid.y + used, height, ..grid }) }
}

pub fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let theme = &model.theme;
    let [top, mut grid, detail, legend] = split(area);
    draw_toolbar(model, canvas, padded(top));

    // After an error, a window is drawn only if it matches the current options.
    let error = model.requests.error(QueryKey::Data(model.view, WINDOW));
    let is_fresh = pane::fresh(model).is_some();
    let Some(loaded) = current(model).loaded.as_ref().filter(|_| error.is_none() || is_fresh)
    else {
        let load = error.cloned().map_or(Load::Loading, Load::Failed);
        return absent(canvas, grid, &load, false, ("", ""));
    };
    if loaded.is_empty() {
        return draw_empty(model, canvas, grid, loaded, is_fresh);
    }

    let panel = panel_area(loaded, grid);
    if let Some(panel) = panel {
        grid.height = panel.y - grid.y;
    }
    let cursor = draw_grid(model, canvas, grid, loaded);
    draw_legend(model, canvas, padded(legend), loaded);

    if let Some(notice) = staleness_notice(model, loaded, is_fresh) {
        canvas.buffer.set_style(grid, theme.dim.remove_modifier(Modifier::BOLD));
        return canvas.lines(padded(detail), &[(notice, theme.warn)]);
    }
    let Some(at) = loaded.cell(cursor) else {
        return canvas.lines(padded(detail), &[("◌ loading…".to_owned(), theme.dim)]);
    };

    match (current(model).action.filter(|_| at.row.offered.is_some()), panel) {
        (Some(action), _) => draw_action_line(model, canvas, padded(detail), at, action),
        (None, Some(panel)) => explain::draw_below(model, canvas, padded(panel), at),
        (None, None) => draw_detail_line(model, canvas, padded(detail), at),
    }
    if current(model).is_explaining {
        explain::draw_dialog(model, canvas, area, at);
    }
}

/// Draws the cells with their headers, and returns the position of the cursor.
fn draw_grid(model: &Model, canvas: &mut Canvas<'_>, area: Rect, loaded: &Loaded) -> Point {
    let geometry = loaded.geometry(area);
    let viewport = geometry.follow(pane::viewport(model));
    let source = Cells { model, loaded, cursor: viewport.cursor, width: geometry.value_width() };

    // The headers of access groups show their number of stores.
    let unit = match loaded.kind().class() {
        None => "",
        Some(_) if pane::is_transposed(model) => "stores",
        Some(_) => "stores →",
    };
    let [corner, _] = loaded.titles();

    Grid { source: &source, geometry, viewport, corner, unit }.draw(canvas);
    viewport.cursor
}

/// The warning that the drawn cells may be out of date, if one is due.
fn staleness_notice(model: &Model, loaded: &Loaded, is_fresh: bool) -> Option<String> {
    match model.requests.error(QueryKey::Data(model.view, WINDOW)) {
        Some(error) => Some(format!("▲ these cells may be out of date: {error}")),
        None if !is_fresh && is_overdue(model, loaded) => Some("◌ updating…".to_owned()),
        None => None,
    }
}

pub fn spans_width(spans: &[Span<'_>]) -> u16 {
    spans.iter().map(|span| width(&span.content)).sum()
}

fn padded(area: Rect) -> Rect {
    area.inner(Margin::new(1, 0))
}

/// Whether a window that is being replaced must be marked. A quick answer replaces it unmarked,
/// which avoids flicker, unless it predates a change that was made from this console.
fn is_overdue(model: &Model, loaded: &Loaded) -> bool {
    let since = model.requests.since(QueryKey::Data(model.view, WINDOW));
    loaded.request.at != model.at()
        || since.is_none_or(|since| model.now_ms.saturating_sub(since) >= WAIT_MARK_MS)
}

fn draw_empty(model: &Model, canvas: &mut Canvas<'_>, area: Rect, loaded: &Loaded, is_fresh: bool) {
    let query = &loaded.request.query;
    let [rows, columns] = loaded.titles();
    let axis = if loaded.total().column == 0 { columns } else { rows };
    let axis = axis.to_lowercase();
    let is_filtered = options::is_restricted(&current(model).options)
        || !model.filter_text(model.view).is_empty();

    let (text, hint) = if !is_fresh {
        ("Loading…".to_owned(), "")
    } else if query.differences_only {
        ("No differences".to_owned(), "Press esc to clear the filters.")
    } else if query.granted_only {
        let hint = if built_ins::are_hidden(model) {
            "Press B for unused built-in objects, or T for empty rows."
        } else {
            "Press T for empty rows."
        };
        ("Nothing is granted here".to_owned(), hint)
    } else if is_filtered {
        (format!("No {axis} match the filters"), "Press esc to clear the filters.")
    } else {
        let text = format!("No {axis}");
        let hint = if built_ins::are_hidden(model) { built_ins::HINT } else { "" };
        let (text, hint) = model.none((&text, hint));
        return canvas.centered(area, text, model.theme.text, hint);
    };
    canvas.centered(area, &text, model.theme.text, hint);
}

/// Draws the title, the variant switch, and the options that are in force.
fn draw_toolbar(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let theme = &model.theme;
    let chips = option_chips(model);
    let key = key_of(model, "toggle-variant");
    let variants = variants(model);
    let controls_width = switch_width(variants, &key) + spans_width(&chips);

    // In a narrow terminal the title gives way first, and then the other variants.
    let kind = pane::kind(model);
    let title = grants::title(model)
        .unwrap_or_else(|| format!("{} × {}", kind.columns_title(), kind.rows_title()));
    let mut x = area.x;
    if width(&title) + TITLE_GAP + controls_width <= area.width {
        canvas.text((x, area.y), area.width, &title, theme.title);
        x += width(&title) + TITLE_GAP;
    }

    if variants.len() > 1 {
        canvas.text((x, area.y), width(&key), &key, theme.key);
        x += width(&key) + 1;
        let room = Rect { x, width: area.right().saturating_sub(x), ..area };
        x += draw_variants(model, canvas, room, controls_width <= area.width) + 2;
    }

    draw_chips(model, canvas, area, x, chips);
}

/// The width of the variant switch with its key and its gaps.
fn switch_width(variants: &[(&str, MatrixKind)], key: &str) -> u16 {
    let tabs_width: u16 = variants.iter().map(|(name, _)| width(name) + 2).sum();
    width(key) + tabs_width + 3
}

/// Draws a tab for each variant, or only for the active one. Returns the width of the tabs.
fn draw_variants(model: &Model, canvas: &mut Canvas<'_>, area: Rect, shows_all: bool) -> u16 {
    let active = current(model).options.variant;
    let names = variants(model).iter().map(|(name, _)| *name);
    let all = Vec::from_iter(names.map(|name| (name, Target::Action(&keys::NEXT_VARIANT))));

    if shows_all {
        tabs::draw(canvas, area, &all, active)
    } else {
        tabs::draw(canvas, area, all.get(active..=active).unwrap_or_default(), 0)
    }
}

/// Draws the chips at the right edge of the toolbar, no further left than `left`.
fn draw_chips(
    model: &Model,
    canvas: &mut Canvas<'_>,
    area: Rect,
    left: u16,
    mut chips: Vec<Span<'static>>,
) {
    let room = area.right().saturating_sub(left);
    if spans_width(&chips) > room {
        chips.insert(0, Span::styled("… ", model.theme.dim));
    }

    let used = spans_width(&chips).min(room);
    canvas.spans(Rect { x: area.right() - used, width: used, ..area }, chips);
}

/// A short text for each option that is in force, with separators between them.
fn option_chips(model: &Model) -> Vec<Span<'static>> {
    let theme = &model.theme;
    let options = &current(model).options;
    let mut texts = Vec::new();
    if !options.column_filter.is_empty() {
        let filter: String = options.column_filter.chars().take(FILTER_CHARS_MAX).collect();
        texts.push((format!("columns: {filter}"), theme.accent));
    }
    texts.extend(options.stores.as_ref().map(|stores| (format!("stores {stores}"), theme.accent)));
    texts.extend(options.place.as_ref().map(|named| (format!("at {}", named.name), theme.accent)));
    texts.extend(options.earlier.map(|earlier| match earlier {
        Earlier::Revision(revision) => (format!("compared with r{revision}"), theme.warn),
        Earlier::Time(time) => (format!("◌ looking up {}", describe::day(model, time)), theme.dim),
    }));
    if pane::is_granted_only(model) {
        texts.push(("granted only".to_owned(), theme.accent));
    }
    if options.differences_only {
        texts.push(("differences only".to_owned(), theme.accent));
    }

    if options.marks_unused {
        texts.push(("usage".to_owned(), theme.accent));
    }

    let staged = model.matrices.draft.changes().count();
    if staged > 0 {
        texts.push((format!("± {} staged", counted(staged as u64, "cell")), theme.changed));
    }

    let separated = |(text, style)| [Span::styled(" · ", theme.dim), Span::styled(text, style)];
    texts.into_iter().flat_map(separated).skip(1).collect()
}

/// Describes the cell under the cursor in one line.
fn draw_detail_line(model: &Model, canvas: &mut Canvas<'_>, area: Rect, at: Located<'_>) {
    let theme = &model.theme;
    let title = (format!("{}: ", describe::title(at)), theme.title);
    let details = cell_details(model, at).into_iter();
    let separated = details.flat_map(|detail| [(" · ".to_owned(), theme.dim), detail]).skip(1);

    let mut x = area.x;
    for (text, style) in std::iter::once(title).chain(separated) {
        canvas.text((x, area.y), area.right().saturating_sub(x), &text, style);
        x = x.saturating_add(width(&text));
    }
}

/// The parts of the detail line, the most important first.
fn cell_details(model: &Model, at: Located<'_>) -> Vec<TextLine> {
    let theme = &model.theme;
    let value = &at.cell.value;

    let mut parts = vec![(describe::cell_access(at.kind, value), theme.text)];
    if let Some((text, style)) = explain::staged(model, at) {
        parts.push((format!("staged: {text}"), style));
    }
    parts.extend(grants::narrowing(model, at).map(|text| (text, theme.accent)));
    parts.extend(unused::describe(model, at).map(|text| (text, theme.warn)));
    if let Some(earlier) = describe::earlier(model, at) {
        parts.push((format!("before: {earlier}"), theme.warn));
    }
    if value.access == Access::Inactive
        && let Some(reason) = value.sources.iter().find_map(|source| source.inactive)
    {
        parts.push((reason.as_str().to_owned(), theme.warn));
    }

    parts.extend(describe::places(at).map(|places| (places, theme.dim)));
    if let Some(until) = value.until {
        parts.push((format!("until {}", describe::end(model, until)), theme.warn));
    }
    parts.extend(describe::source_names(at).map(|names| (format!("through {names}"), theme.dim)));
    parts.extend(explain::last_use(model, at).map(|when| (format!("last used {when}"), theme.dim)));
    parts
}

/// Names the actions of the cell under the cursor while they are edited one by one.
fn draw_action_line(
    model: &Model,
    canvas: &mut Canvas<'_>,
    area: Rect,
    at: Located<'_>,
    selected: Action,
) {
    let theme = &model.theme;
    let access = cells::staged_access(&model.matrices.draft, at).unwrap_or(at.cell.value.access);
    let mut spans = Vec::new();
    for action in Action::ALL {
        let (sign, style) = match access {
            Access::Actions(granted) if granted.has(action) => ("✓", theme.good),
            _ if at.row.offered.is_some_and(|offered| offered.has(action)) => ("·", theme.text),
            _ => ("×", theme.dim),
        };
        let name = styled::action_name(action);
        spans.push(if action == selected {
            Span::styled(format!("[{sign} {name}]"), theme.cursor)
        } else {
            Span::styled(format!(" {sign} {name} "), style)
        });
    }

    let end = if model.view == View::Grants { "" } else { ", esc ends" };
    let hint = format!("  {} toggles{end}", key_of(model, "cycle"));
    spans.push(Span::styled(hint, theme.dim));
    canvas.spans(area, spans);
}

/// Draws as many whole items of the legend as fit.
fn draw_legend(model: &Model, canvas: &mut Canvas<'_>, area: Rect, loaded: &Loaded) {
    if let Some(line) = unused::legend(model) {
        return canvas.lines(area, &[line]);
    }

    let mut spans = Vec::new();
    let mut used = 0;
    for (sign, style, meaning) in cells::legend(model, loaded) {
        used += width(&sign) + 1 + width(meaning);
        if used > area.width {
            break;
        }
        used += 2;
        spans.push(Span::styled(sign, style));
        spans.push(Span::styled(format!(" {meaning}  "), model.theme.dim));
    }
    canvas.spans(area, spans);
}
