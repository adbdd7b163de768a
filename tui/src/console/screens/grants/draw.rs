//! Draws the sheet of a bundle.

use std::collections::BTreeSet;

use bailiwick_policy::access::Narrow;
use bailiwick_policy::name::Name;
use ratatui::style::Style;

use super::outline::{Entry, Heading};
use super::{BEFORE, BUNDLE, ROWS, Sheet, can_edit, cell_state, cells, last};
use crate::console::listing::Listing;
use crate::console::model::Cursor;
use crate::console::mouse::Target;
use crate::console::screens::bundles::is_predefined;
use crate::console::screens::prelude::*;
use crate::console::screens::records::styled::{self, Spans, padded};
use crate::console::screens::{access_groups, records};
use crate::console::stage::Bundle;
use crate::console::widgets::canvas::width;
use crate::console::widgets::table::first_shown;

/// The columns left of a row's label, for the cursor and the mark of a staged edit.
const GUTTER: u16 = 3;
const NOTE_LINES: usize = 3;

/// The left edge and the width of each column.
struct Columns {
    label: (u16, u16),
    cells: Vec<(u16, u16)>,
    /// The columns beside the cells that fit.
    beside: Vec<(u16, u16)>,
}

/// What is needed to draw any row.
struct Grid<'a> {
    model: &'a Model,
    bundle: &'a Bundle,
    columns: Columns,
    selected: BTreeSet<(String, u8)>,
}

pub fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let Some(bundle) = &model.grants.bundle else {
        let load = match model.requests.error(BUNDLE) {
            _ if model.grants.open.is_none() => Load::Ready,
            Some(error) => Load::Failed(error.clone()),
            None => Load::Loading,
        };
        let empty = ("No group selected", "Press g to select a group, or 2 to list all groups.");
        return absent(canvas, area, &load, false, empty);
    };
    let notes = notes(model, bundle);
    let heights = [Constraint::Min(0), Constraint::Length(notes.len().min(NOTE_LINES) as u16)];
    let [above, below] = Layout::vertical(heights).areas(area);
    canvas.lines(padded(below, 1), &notes);
    let list = model.lists.get(&ROWS).filter(|list| !list.rows.is_empty());
    let position = list.map(|list| position(model, list)).unwrap_or_default();
    let inner = canvas.titled(above, &title(model, bundle), &position, true);
    match (list, &model.grants.outline) {
        (None, _) => {
            let hint = "Run `bailiwick import endpoints FILE` to load a catalogue.";
            let is_filtered = !model.filter_text(View::Grants).is_empty();
            absent(
                canvas,
                inner,
                &model.load(ROWS),
                is_filtered,
                model.none(("No resources", hint)),
            );
        }
        (Some(_), Some(outline)) if outline.entries.is_empty() => {
            let hint = "Press T to list all rows.";
            canvas.centered(inner, "No listed row has a grant", model.theme.text, hint);
        }
        (Some(list), _) => draw_table(model, canvas, inner, bundle, list),
    }
}

fn title(model: &Model, bundle: &Bundle) -> String {
    let staged = model.stage.cells(&bundle.id).and_then(|cells| cells.name.as_ref());
    let name = staged.map_or(&*bundle.name, Name::as_str);
    let kind = match &bundle.item {
        _ if bundle.is_new => "new".to_owned(),
        Item::Group { group, .. } => group.kind.to_string(),
        Item::Set { standard: true, .. } => "standard".to_owned(),
        item if is_predefined(item) => "predefined".to_owned(),
        _ => "custom".to_owned(),
    };
    format!("{name} ({kind})")
}

fn position(model: &Model, list: &Listing) -> String {
    match (&model.grants.outline, list.position(), list.total) {
        (Some(outline), ..) => {
            let switch = if model.grants.granted_only { "granted only · " } else { "" };
            format!("{switch}{} of {} granted", outline.granted, list.rows.len())
        }
        (None, Some(at), Some(total)) => format!("{} of {}", count(at), count(total)),
        (None, Some(at), None) => format!("{} of many", count(at)),
        (None, None, _) => String::new(),
    }
}

/// The lines below the sheet, the most important first.
fn notes(model: &Model, bundle: &Bundle) -> Vec<TextLine> {
    let theme = &model.theme;
    let mut notes = Vec::new();
    let error = [ROWS, BUNDLE, BEFORE].into_iter().find_map(|key| model.requests.error(key));
    // Without rows, the error of the list takes their place.
    let is_shown_above = model.rows(ROWS).is_empty() && model.requests.error(ROWS).is_some();
    if let Some(error) = error.filter(|_| !is_shown_above) {
        notes.push((format!("▲ refresh failed: {error}"), theme.warn));
    }
    if let Some((other, before)) = &model.grants.beside {
        let other =
            before.map_or_else(|| other.name.to_string(), |revision| format!("before r{revision}"));
        notes.push((format!("Cells that differ show: current | {other}"), theme.accent));
    }
    if access_groups::as_group(&bundle.item).is_some() {
        notes.extend(access_groups::notes(model, bundle));
        return notes;
    }
    notes.push(match model.item() {
        Some(row) => (describe_row(model, bundle, row), theme.text),
        None if model.grants.outline.is_none() => Default::default(),
        None => ("Press enter to fold or unfold a group.".to_owned(), theme.dim),
    });
    if let Err(why) = can_edit(model) {
        notes.push((format!("{why}; press esc, then N to clone one"), theme.dim));
    } else if let Item::Set { .. } = bundle.item {
        let legend = "✓ granted  · not granted  - not available to custom sets  ± staged";
        notes.push((legend.to_owned(), theme.dim));
    }
    notes
}

/// The full name of a row, with the details that its columns may cut off.
fn describe_row(model: &Model, bundle: &Bundle, row: &Item) -> String {
    let mut parts = vec![row.key(), value(row, "description")];
    let includes = value(row, "includes");
    if !includes.is_empty() {
        parts.push(format!("includes {includes}"));
    }
    if let Item::Module { .. } = row {
        let held = |(column, _): &(u8, &&str)| cell_state(model, bundle, &row.key(), *column).0 > 0;
        let actions = (0..).zip(bundle.sheet().columns).filter(held).map(|(_, title)| *title);
        parts.push(actions.collect::<Vec<_>>().join(", "));
    }
    parts.retain(|part| !part.is_empty());
    parts.join(" · ")
}

fn draw_table(model: &Model, canvas: &mut Canvas<'_>, area: Rect, bundle: &Bundle, list: &Listing) {
    let selected = match model.grants.selection {
        Some(_) => cells::selected(model).unwrap_or_default(),
        None => BTreeSet::new(),
    };
    let grid =
        Grid { model, bundle, columns: columns(model, bundle.sheet(), list, area), selected };
    grid.draw_headings(canvas, area.y);
    let outline = model.grants.outline.as_ref();
    let (cursor, len) = match outline {
        Some(outline) => (model.cursor(View::Grants), outline.entries.len()),
        None => (Cursor { at: list.cursor, top: list.top, scroll: 0 }, list.rows.len()),
    };
    let top = first_shown(cursor.top, cursor.at, len, usize::from(area.height.saturating_sub(1)));
    for (y, at) in (area.y + 1..area.bottom()).zip(top..len) {
        let (line, rows) = (Rect { y, height: 1, ..area }, at as isize - cursor.at as isize);
        canvas.target(line, Target::Cursor { rows, columns: 0 });
        let item = match outline.and_then(|outline| outline.entries.get(at)) {
            Some(Entry::Heading(heading)) => {
                draw_heading(canvas, line, heading, rows == 0);
                continue;
            }
            Some(Entry::Row(row, _)) => list.rows.get(*row),
            None => list.rows.get(at),
        };
        if let Some(item) = item {
            grid.draw_row(canvas, line, item, rows);
        }
    }
}

fn draw_heading(canvas: &mut Canvas<'_>, line: Rect, heading: &Heading, is_on: bool) {
    let theme = canvas.theme;
    if is_on {
        styled::draw_cursor(canvas, line, true);
    }
    if heading.is_staged {
        canvas.text((line.x + 1, line.y), 1, "±", theme.changed);
    }
    let (name, counts) =
        if heading.granted > 0 { (theme.title, theme.good) } else { (theme.text, theme.dim) };
    let spans = [
        (format!("{} {}", styled::fold_sign(heading.is_open), heading.name), name),
        (format!("  {} of {}", heading.granted, heading.total), counts),
    ];
    styled::draw(canvas, padded(line, GUTTER - 1), &spans);
}

/// The label of a row: indented and without its group's name in an outline, else its key.
fn label(model: &Model, sheet: &Sheet, item: &Item) -> String {
    match (sheet.group)(item) {
        Some((_, label)) if model.grants.outline.is_some() => format!("  {label}"),
        _ => item.key(),
    }
}

/// Gives the width to the cells first, then to the labels, and the rest to the other columns.
fn columns(model: &Model, sheet: &Sheet, list: &Listing, area: Rect) -> Columns {
    let value = sheet.values.iter().map(|value| width(value)).max().unwrap_or(0);
    // Brackets and marks need room too, and a comparison shows two values.
    let marks = if sheet.has_levels() { 5 } else { 3 };
    let value = if model.grants.beside.is_some() { 2 * value + marks + 1 } else { value + marks };
    let gap = if area.width >= 100 { 3 } else { 1 };
    let most = area.width.saturating_sub(GUTTER + 14) / sheet.columns.len().max(1) as u16;
    let wanted = |title: &&str| (value.max(width(title)) + gap).min(most);
    let widths: Vec<u16> = sheet.columns.iter().map(wanted).collect();
    let room = area.width.saturating_sub(GUTTER + 1 + widths.iter().sum::<u16>());
    let labels = list.rows.iter().map(|item| width(&label(model, sheet, item)));
    let label_width = (labels.max().unwrap_or(0).max(20) + 1).min(room);
    let mut x = area.x + GUTTER + label_width + 1;
    let mut place = |wanted: u16| {
        let column = (x, wanted.min(area.right().saturating_sub(x)));
        x += column.1;
        column
    };
    let cells = widths.into_iter().map(&mut place).collect();
    let fitting = |field: &Field| {
        let (x, wide) = place(field.column.max + 2);
        (wide >= field.column.min + 2).then(|| (x + 1, wide - 2))
    };
    let beside = sheet.beside.iter().map_while(fitting).collect();
    Columns { label: (area.x + GUTTER, label_width), cells, beside }
}

impl Grid<'_> {
    fn draw_headings(&self, canvas: &mut Canvas<'_>, y: u16) {
        let (theme, sheet) = (&self.model.theme, self.bundle.sheet());
        canvas.text((self.columns.label.0, y), self.columns.label.1, sheet.row, theme.heading);
        for ((column, title), (x, wide)) in (0..).zip(sheet.columns).zip(&self.columns.cells) {
            let style =
                if self.model.grants.column == column { theme.accent } else { theme.heading };
            let indent = u16::from(sheet.has_levels());
            canvas.text((x + indent, y), wide.saturating_sub(indent), title, style);
        }
        for (field, (x, wide)) in sheet.beside.iter().zip(&self.columns.beside) {
            canvas.text((*x, y), *wide, field.column.title, theme.heading);
        }
    }

    /// Draws a row that is `rows` below the cursor.
    fn draw_row(&self, canvas: &mut Canvas<'_>, line: Rect, item: &Item, rows: isize) {
        let (model, sheet, key) = (self.model, self.bundle.sheet(), item.key());
        let theme = &model.theme;
        let state = |column| cell_state(model, self.bundle, &key, column);
        let states: Vec<_> = (0..=last(sheet.columns)).map(state).collect();
        // Only the selected cell is highlighted, so that it stands out from its row.
        let style = if rows == 0 {
            canvas.text((line.x, line.y), 1, "▸", theme.accent);
            theme.accent
        } else if states.iter().any(|(value, ..)| *value > 0) {
            theme.text
        } else {
            theme.dim
        };
        if states.iter().any(|(.., is_staged)| *is_staged) {
            canvas.text((line.x + 1, line.y), 1, "±", theme.changed);
        }
        let (x, wide) = self.columns.label;
        canvas.text((x, line.y), wide, &label(model, sheet, item), style);
        for ((column, title), (x, wide)) in (0u8..).zip(sheet.columns).zip(&self.columns.cells) {
            let columns = isize::from(column) - isize::from(model.grants.column);
            let area = Rect { x: *x, width: *wide, ..line };
            canvas.target(area, Target::Cursor { rows, columns });
            let is_on = (rows, columns) == (0, 0);
            // A lone tick is centred under its heading.
            let is_centred = !sheet.has_levels() && model.grants.beside.is_none();
            let indent = if is_centred { width(title).saturating_sub(3) / 2 } else { 0 };
            let area = Rect { x: x + indent, width: wide.saturating_sub(indent), ..area };
            let used = styled::draw(canvas, area, &self.cell(item, &key, column, is_on));
            if is_on {
                canvas.buffer.set_style(Rect { width: used, ..area }, theme.cursor);
            }
        }
        let beside = records::cells(model, sheet.beside, item);
        for (cell, (x, wide)) in beside.iter().zip(&self.columns.beside) {
            canvas.text((*x, line.y), *wide, &cell.text, theme.dim);
        }
    }

    /// A cell: in brackets under the cursor, in parentheses if selected, with `±` if it is staged.
    fn cell(&self, item: &Item, key: &str, column: u8, is_on: bool) -> Spans {
        let (model, bundle, sheet) = (self.model, self.bundle, self.bundle.sheet());
        let theme = &model.theme;
        let (value, narrow, is_staged) = cell_state(model, bundle, key, column);
        // Standard sets may grant actions that are not offered to custom ones.
        let is_inert =
            !(sheet.offered)(item, column) && (bundle.is_new || !is_predefined(&bundle.item));
        let mut body = match value {
            0 if is_inert && !sheet.has_levels() => vec![("-".to_owned(), theme.dim)],
            _ => self.value(value, narrow.as_ref()),
        };
        if is_inert && value > 0 {
            body.push(if sheet.has_levels() {
                (" n/a".to_owned(), theme.dim)
            } else {
                ("▲".to_owned(), theme.warn)
            });
        }
        if is_staged {
            body.insert(0, ("±".to_owned(), theme.changed));
            body.iter_mut().for_each(|(_, style)| *style = theme.changed);
        }
        if let Some((other, _)) = &model.grants.beside {
            let other_value = (sheet.value)(&other.item, key, column);
            let other_narrow = access_groups::narrowed(&other.item, key, column);
            if (other_value, &other_narrow) != (value, &narrow) {
                body.push((if sheet.has_levels() { " | " } else { "|" }.to_owned(), theme.accent));
                body.extend(self.value(other_value, other_narrow.as_ref()));
            }
        }
        let (open, close, style) = if is_on {
            ("[", "]", Style::new())
        } else if self.selected.contains(&(key.to_owned(), column)) {
            ("(", ")", theme.marked)
        } else {
            (" ", "", Style::new())
        };
        [vec![(open.to_owned(), style)], body, vec![(close.to_owned(), style)]].concat()
    }

    /// A value, followed by `◑` if it applies to some endpoints only.
    fn value(&self, value: u8, narrow: Option<&Narrow>) -> Spans {
        let (theme, sheet) = (&self.model.theme, self.bundle.sheet());
        if value == 0 {
            return vec![("·".to_owned(), theme.dim)];
        }
        let style = |word: &str| match word.trim_end_matches('+') {
            "Read" => theme.read,
            "Write" => theme.write,
            _ => theme.good,
        };
        let words = sheet.word(value).split_inclusive('+');
        let mut spans: Spans = words.map(|word| (word.to_owned(), style(word))).collect();
        spans.extend(narrow.map(|_| (" ◑".to_owned(), theme.accent)));
        spans
    }
}
