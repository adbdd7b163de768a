//! Draws the rights grid: a summary of the subject, the outline, and the selected right in full.

use bailiwick_policy::access::Class;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::model::memberships::PlacedMembership;
use bailiwick_policy::object::UserType;
use bailiwick_policy::permission::Action;
use bailiwick_policy::place::Bounds;
use bailiwick_policy::report::rights::{AppliedGroup, Basis, Rights};
use bailiwick_policy::temporary_places::has_time_left;
use ratatui::style::Style;

use super::outline::{self, Cells, Extent, Line, Widths};
use super::{FullRights, filter, loaded, own_subject, query_key, selected_line, shown_subject};
use crate::console::mouse::Target;
use crate::console::reasons;
use crate::console::screens::prelude::*;
use crate::console::screens::records::styled::{self, Spans, padded};
use crate::console::theme::Theme;
use crate::console::widgets::canvas::width;
use crate::console::widgets::table::first_shown;

/// The terminal width from which actions are headed by their names instead of their initials.
const ACTION_NAMES_FROM_COLUMNS: u16 = 100;
/// The terminal width from which the Through column is shown.
const THROUGH_FROM_COLUMNS: u16 = 72;
const GAP: u16 = 2;
/// The most lines of the summary above the grid.
const SUMMARY_LINES_MAX: usize = 4;
/// The height from which a blank line follows the summary.
const SUMMARY_GAP_FROM_LINES: u16 = 21;
/// The height from which the description of the selected line gets a second line.
const TALL_FOOTER_FROM_LINES: u16 = 14;
/// The free width beside a right's label from which its note is shown.
const NOTE_WIDTH_MIN: u16 = 6;

/// The left edge and the width of each column.
struct Columns {
    label: (u16, u16),
    /// The room of a label that has no cells beside it.
    wide_label: u16,
    cells: u16,
    places: (u16, u16),
    until: (u16, u16),
    through: (u16, u16),
    has_action_names: bool,
}

pub fn draw_screen(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let title = match loaded(model).map(|full| &full.rights) {
        Some(rights) if is_own(model, rights) => {
            format!("Your rights, {}", rights.name)
        }
        Some(rights) => format!("Rights of {}", rights.name),
        None => "Rights".to_owned(),
    };
    let inner = canvas.titled(area, &title, "", true);

    if shown_subject(model).is_some() {
        draw_grid(model, canvas, inner);
    } else {
        let hint = "Press f to select a user, an application, a store or a till.";
        canvas.centered(inner, "No subject selected", model.theme.text, hint);
    }
}

/// Whether the rights are those of the signed-in user.
fn is_own(model: &Model, rights: &Rights) -> bool {
    Some(&rights.subject) == own_subject(model).as_ref()
}

pub fn draw_grid(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let Some(full) = loaded(model) else {
        let error = model.requests.error(query_key(model)).cloned();
        return absent(canvas, area, &error.map_or(Load::Loading, Load::Failed), false, ("", ""));
    };

    let summary = folded(names::in_lines(model, summary(model, full)), usize::from(area.width));
    let summary_gap = u16::from(area.height >= SUMMARY_GAP_FROM_LINES);
    let heights = [
        Constraint::Length(summary.len().min(SUMMARY_LINES_MAX) as u16 + summary_gap),
        Constraint::Min(0),
        Constraint::Length(if area.height >= TALL_FOOTER_FROM_LINES { 3 } else { 2 }),
    ];
    let [top, grid, footer] = Layout::vertical(heights).areas(area);

    canvas.lines(padded(top, 1), &summary);
    if model.rights.outline.lines.is_empty() {
        let is_filtered = !filter(model).is_empty();
        return absent(canvas, grid, &Load::Ready, is_filtered, ("No rights are granted", ""));
    }

    let columns = lay_out_columns(model, &full.rights, grid);
    draw_lines(model, canvas, grid, &columns);
    draw_selection(model, canvas, footer, &columns);
}

pub fn prose(model: &Model) -> Vec<TextLine> {
    let Some(full) = loaded(model) else { return Vec::new() };
    let places = full.rights.sources.iter().map(|it| (outline::places(it), model.theme.text));
    summary(model, full).into_iter().chain(places).collect()
}

/// What applies to all rights of the subject.
fn summary(model: &Model, FullRights { rights, placements, .. }: &FullRights) -> Vec<TextLine> {
    let theme = &model.theme;
    let mut lines = Vec::new();
    if let Some(error) = model.requests.error(query_key(model)) {
        lines.push((format!("▲ refresh failed: {error}"), theme.warn));
    }
    if let Some(reason) = rights.closed {
        let reason = reasons::describe(reason.as_str()).unwrap_or(reason.as_str());
        lines.push((format!("✗ Access is denied: {reason}"), theme.bad));
    }

    lines.extend(describe_places(model, rights, placements));
    lines.extend(describe_temporary_places(model, rights));
    lines.extend(describe_placements(model, placements));
    lines.extend(rights.group.as_ref().map(|group| describe_group(model, group)));

    if rights.omitted > 0 {
        let omitted = count(rights.omitted);
        lines.push((format!("▲ {omitted} more are listed by `bailiwick what-can`"), theme.warn));
    }
    if let Some(contact) = &rights.contact
        && is_own(model, rights)
        && !model.sees_all()
    {
        lines.push((format!("For more access, ask {contact}"), theme.dim));
    }
    lines
}

/// Describes where a user can act; `None` for other subjects.
fn describe_places(
    model: &Model,
    rights: &Rights,
    placements: &[PlacedMembership],
) -> Option<TextLine> {
    let theme = &model.theme;
    let places = styled::places(&rights.places);

    // An owner needs no places, so that arm comes before the arms for users without any.
    Some(match rights.user_type? {
        UserType::Owner => ("Owner: holds every right, everywhere".to_owned(), theme.text),
        _ if rights.places.is_empty() && !placements.is_empty() => {
            ("The user has no places of their own".to_owned(), theme.text)
        }
        _ if rights.places.is_empty() => {
            ("▲ The user has no places and cannot act anywhere".to_owned(), theme.warn)
        }
        UserType::Admin => (format!("Places: {places} · manages standard users there"), theme.text),
        UserType::Standard => (format!("Places: {places}"), theme.text),
    })
}

fn describe_temporary_places(model: &Model, rights: &Rights) -> Option<TextLine> {
    let places: Vec<String> = rights
        .temporary_places
        .iter()
        .map(|temporary| styled::temporary_place(model.wall_ms, &temporary.place, temporary.bounds))
        .collect();
    (!places.is_empty()).then(|| (format!("Temporary: {}", places.join(", ")), model.theme.text))
}

/// Describes the placed memberships that have not expired.
fn describe_placements(model: &Model, placements: &[PlacedMembership]) -> Option<TextLine> {
    let descriptions: Vec<String> = placements
        .iter()
        .filter(|placement| has_time_left(placement.bounds, Tick(model.wall_ms)))
        .map(|placement| describe_placement(model, placement))
        .collect();
    (!descriptions.is_empty()).then(|| (descriptions.join(" · "), model.theme.accent))
}

/// A membership at one place, which is a loan if it ends.
fn describe_placement(model: &Model, placement: &PlacedMembership) -> String {
    let PlacedMembership { group, place, bounds } = placement;
    let kind = if bounds.not_after.is_some() { "On loan to" } else { "Works at" };
    let period = styled::period(model.wall_ms, *bounds);
    format!("{kind} {place} in user-group:{group} {period}").trim_end().to_owned()
}

fn describe_group(model: &Model, group: &AppliedGroup) -> TextLine {
    let basis = match group.basis {
        Basis::Allocated => "allocated".to_owned(),
        Basis::Inherited => "inherited from the organisation's default".to_owned(),
        Basis::BreakGlass(until) => format!("break-glass until {}", styled::date_and_time(until)),
    };
    let trial = group.trial.as_ref().map(|name| format!(" · trying {name}")).unwrap_or_default();
    let text = format!("Access group: {} · {basis}{trial}", group.name);

    if group.observes {
        (format!("▲ {text} · open: denials are logged, not enforced"), model.theme.warn)
    } else if let Basis::BreakGlass(_) = group.basis {
        (format!("▲ {text}"), model.theme.warn)
    } else {
        (text, model.theme.text)
    }
}

/// Divides the width among the columns. The Until column is never truncated.
fn lay_out_columns(model: &Model, rights: &Rights, area: Rect) -> Columns {
    // Measure the content. A column is at least as wide as its heading.
    let Widths { label, label_and_note, through } = model.rights.outline.widths;
    let has_action_names = area.width >= ACTION_NAMES_FROM_COLUMNS;
    let cells = cells_width(rights, has_action_names);
    let places = places_width(model, rights);
    let until = until_width(model, rights);
    // In the narrowest terminals, only the description of the selected line names the assignment.
    let through =
        if area.width >= THROUGH_FROM_COLUMNS { through.max(width("Through")) } else { 0 };

    // Places and assignments give way to the name of a right, but less so to its note.
    let room = area.width.saturating_sub(2 + until + 2 * GAP + through.min(GAP));
    let room_after_reserving =
        |each: u16| room.saturating_sub(places.min(each) + through.min(each));
    let label_and_cells = (label + GAP + cells).min(room_after_reserving(area.width / 7));
    let wide_label = label_and_cells.max(label_and_note.min(room_after_reserving(area.width / 5)));
    let label = label.min(wide_label.saturating_sub(GAP + cells));

    // Places get half of the rest, or more if the assignments need less.
    let rest = room - wide_label;
    let places = places.min((rest / 2).max(rest.saturating_sub(through)));
    let through = through.min(rest - places);

    let x = area.x + 1;
    let places_x = x + wide_label + GAP;
    let until_x = places_x + places + GAP;
    Columns {
        label: (x, label),
        wide_label,
        cells: x + label + GAP,
        places: (places_x, places),
        until: (until_x, until),
        through: (until_x + until + GAP, through),
        has_action_names,
    }
}

/// The width of the headings above the cells: actions for a user, and classes for other subjects.
fn cells_width(rights: &Rights, has_action_names: bool) -> u16 {
    width(match rights.user_type {
        Some(_) if has_action_names => "View Create Edit Delete Approve",
        Some(_) => "V C E D A",
        None => "Data Config",
    })
}

fn places_width(model: &Model, rights: &Rights) -> u16 {
    let texts = rights.sources.iter().map(|source| names::in_cell(model, &outline::places(source)));
    texts.map(|text| width(&text)).fold(width("Where"), u16::max)
}

fn until_width(model: &Model, rights: &Rights) -> u16 {
    let texts = rights.sources.iter().map(|source| describe_end(model, source.bounds).0);
    texts.map(|text| width(&text)).fold(width("Until"), u16::max)
}

fn draw_lines(model: &Model, canvas: &mut Canvas<'_>, area: Rect, columns: &Columns) {
    let lines = &model.rights.outline.lines;
    let cursor = model.cursor(model.view);

    let top = first_shown(cursor.top, cursor.at, lines.len(), usize::from(area.height));
    // The first row holds the heading of the section, so the cursor must stay below it.
    let top = top.min(cursor.at.saturating_sub(1));
    let heading = lines.iter().take(top + 1).rposition(|line| line.depth == 0);
    let shown = heading.into_iter().chain(top + 1..lines.len());

    for (y, at) in (area.top()..area.bottom()).zip(shown) {
        let Some(line) = lines.get(at) else { break };
        let row = Rect { y, height: 1, ..area };
        if at == cursor.at {
            styled::draw_cursor(canvas, row, line.fold.is_some());
        }
        draw_line(model, canvas, y, columns, line);
        canvas.target(row, Target::Cursor { rows: at as isize - cursor.at as isize, columns: 0 });
    }
}

fn draw_line(model: &Model, canvas: &mut Canvas<'_>, y: u16, columns: &Columns, line: &Line) {
    draw_label(canvas, y, columns, line);
    match &line.fold {
        None => draw_right(model, canvas, y, columns, line),
        // The heading of an open section also shows the column headings.
        Some(fold) if fold.is_open && line.depth == 0 => {
            draw_headings(canvas, y, columns, line.cells)
        }
        Some(_) => {}
    }
}

fn draw_label(canvas: &mut Canvas<'_>, y: u16, columns: &Columns, line: &Line) {
    let theme = canvas.theme;
    let (x, label_width) = columns.label;
    let room = if let Cells::None = line.cells { columns.wide_label } else { label_width };
    let style = match (&line.fold, &line.extent) {
        (Some(_), _) if line.depth == 0 => theme.accent,
        (Some(_), _) => theme.title,
        (None, Some(_)) => Style::new(),
        (None, None) => theme.dim,
    };

    if let Some(fold) = &line.fold {
        canvas.text((x + line.depth, y), 1, styled::fold_sign(fold.is_open), style);
    }

    let mut spans = vec![(line.label.clone(), style)];
    if line.indent() + width(&line.label) + NOTE_WIDTH_MIN <= room || line.fold.is_some() {
        spans.push((format!("  {}", line.note).trim_end().to_owned(), theme.dim));
    }

    let area = Rect::new(x + line.indent(), y, room.saturating_sub(line.indent()), 1);
    styled::draw(canvas, area, &spans);
}

fn draw_headings(canvas: &mut Canvas<'_>, y: u16, columns: &Columns, cells: Cells) {
    let style = canvas.theme.heading;
    let titles = match cells {
        Cells::None => String::new(),
        Cells::Actions(_) => Action::ALL.map(|action| action_title(columns, action)).join(" "),
        Cells::Levels(_) => "Data Config".to_owned(),
    };
    canvas.text((columns.cells, y), width(&titles), &titles, style);

    let rest = [(columns.places, "Where"), (columns.until, "Until"), (columns.through, "Through")];
    for ((x, column_width), title) in rest {
        canvas.text((x, y), column_width, title, style);
    }
}

fn action_title(columns: &Columns, action: Action) -> String {
    if columns.has_action_names {
        styled::action_name(action).to_owned()
    } else {
        action.letter().to_string()
    }
}

fn draw_right(model: &Model, canvas: &mut Canvas<'_>, y: u16, columns: &Columns, line: &Line) {
    let theme = &model.theme;
    let cells = cell_spans(theme, columns, line.cells);
    let room = columns.places.0.saturating_sub(columns.cells);
    styled::draw(canvas, Rect::new(columns.cells, y, room, 1), &cells);

    let Some(extent) = &line.extent else { return };
    let texts = [
        (columns.places, (names::in_cell(model, &extent.places), Style::new())),
        (columns.until, describe_end(model, extent.bounds)),
        (columns.through, (extent.through_text(), theme.dim)),
    ];
    for ((x, column_width), (text, style)) in texts {
        canvas.text((x, y), column_width, &text, style);
    }
}

/// The ticks of a module, or the access levels of a resource.
fn cell_spans(theme: &Theme, columns: &Columns, cells: Cells) -> Spans {
    let mut spans = Spans::new();
    match cells {
        Cells::None => {}
        Cells::Actions(granted) => {
            for action in Action::ALL {
                let (sign, style) =
                    if granted.has(action) { ("✓", theme.good) } else { ("·", theme.dim) };
                let column_width = action_title(columns, action).len();
                spans.push((format!("{sign:^column_width$} "), style));
            }
        }
        Cells::Levels(classes) => {
            for cell in classes {
                spans.extend(styled::levels(theme, cell.levels, cell.is_limited));
                spans.push(("  ".to_owned(), Style::new()));
            }
        }
    }
    spans
}

/// The text of the Until column, with a warning if the end is near.
fn describe_end(model: &Model, bounds: Bounds) -> TextLine {
    let theme = &model.theme;
    let now_ms = model.wall_ms;
    match bounds.not_after {
        Some(end) if styled::is_soon(now_ms, end) => {
            (format!("▲ {}", styled::end_date(now_ms, end)), theme.warn)
        }
        Some(end) => (styled::end_date(now_ms, end), Style::new()),
        None => ("·".to_owned(), theme.dim),
    }
}

/// Draws the legend, and below it the selected line without abbreviations.
fn draw_selection(model: &Model, canvas: &mut Canvas<'_>, area: Rect, columns: &Columns) {
    let lines = &model.rights.outline.lines;
    let at = model.cursor(model.view).at;
    let section = lines.iter().take(at + 1).rfind(|line| line.depth == 0);
    let legend = match section.map(|section| section.cells) {
        Some(Cells::Actions(_)) if !columns.has_action_names => "View Create Edit Delete Approve",
        Some(Cells::Levels(_)) => "R read  W write  ◑ some endpoints only",
        _ => "",
    };

    let mode = if model.rights.shows_all { "All rights" } else { "Granted only" };
    let inner = padded(canvas.titled(area, mode, legend, false), 1);
    if let Some(line) = selected_line(model) {
        let text = folded([describe_line(model, line)], usize::from(inner.width));
        canvas.lines(inner, &text);
    }
}

fn describe_line(model: &Model, line: &Line) -> TextLine {
    let theme = &model.theme;
    if let Some(fold) = &line.fold {
        let verb = if fold.is_open { "fold" } else { "unfold" };
        return (format!("{}: {}. Press enter to {verb}.", line.label, line.note), theme.dim);
    }
    let Some(Extent { places, bounds, through }) = &line.extent else {
        return (format!("{}: not granted", line.name), theme.dim);
    };

    let mut parts = vec![name_and_cells(line), line.note.clone()];
    parts.push(format!("through {}", through.join(", ")));
    parts.extend(bounds.not_after.map(|end| format!("until {}", styled::end_date_and_time(end))));
    parts.push(names::in_text(model, places));
    parts.retain(|part| !part.is_empty());
    (parts.join(" · "), theme.text)
}

/// The full name of a right, followed by its cells in words.
fn name_and_cells(Line { name, cells, .. }: &Line) -> String {
    match *cells {
        Cells::None => name.clone(),
        Cells::Actions(actions) => format!("{name}: {}", styled::action_names(actions)),
        Cells::Levels([data, config]) => {
            format!("{name}: {} {}, {} {}", Class::Data, data.levels, Class::Config, config.levels)
        }
    }
}
