//! Draws the sheet of a bundle on the grid.

use std::collections::BTreeSet;

use bailiwick_policy::access::Narrow;
use bailiwick_policy::name::Name;
use ratatui::text::Span;

use super::outline::{Entry, Heading};
use super::{BEFORE, BUNDLE, ROWS, can_edit, cell_state, cells, last};
use crate::console::listing::Listing;
use crate::console::screens::access_groups;
use crate::console::screens::bundles::is_predefined;
use crate::console::screens::prelude::*;
use crate::console::screens::records::styled::padded;
use crate::console::stage::Bundle;
use crate::console::widgets::canvas::width;
use crate::console::widgets::grid::{
    ColumnHeader, Extent, Geometry, Grid, GridCell, Point, RowHeader, RowKind, Source, Viewport,
};

const NOTE_LINES: usize = 3;

/// The loaded rows of a bundle, with the staged cells on top.
struct SheetCells<'a> {
    model: &'a Model,
    bundle: &'a Bundle,
    list: &'a Listing,
    /// The number of rows before the loaded ones.
    offset: usize,
    selected: BTreeSet<(String, u8)>,
}

pub fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let Some(bundle) = &model.grants.bundle else {
        let load = match model.requests.error(BUNDLE) {
            _ if model.grants.open.is_none() => Load::Ready,
            Some(error) => Load::Failed(error.clone()),
            None => Load::Loading,
        };
        let empty = ("No group selected", "Press g to select a group, or 4 to list all groups.");
        return absent(canvas, area, &load, false, empty);
    };
    let notes = notes(model, bundle);
    let heights = [Constraint::Min(0), Constraint::Length(notes.len().min(NOTE_LINES) as u16)];
    let [above, below] = Layout::vertical(heights).areas(area);
    canvas.lines(padded(below, 1), &notes);
    let list = model.lists.get(&ROWS).filter(|list| !list.rows.is_empty());
    let summary = list.map(|list| summary(model, list)).unwrap_or_default();
    let inner = canvas.titled(above, &title(model, bundle), &summary, true);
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
        (Some(list), _) => SheetCells::new(model, bundle, list).draw(canvas, inner),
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

fn summary(model: &Model, list: &Listing) -> String {
    let Some(outline) = &model.grants.outline else { return String::new() };
    let switch = if model.grants.granted_only { "granted only · " } else { "" };
    format!("{switch}{} of {} granted", outline.granted, list.rows.len())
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
        notes.extend(model.item().map(|row| (describe_row(model, bundle, row), theme.text)));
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

/// The full name of a row, with its details.
fn describe_row(model: &Model, bundle: &Bundle, row: &Item) -> String {
    let mut parts = vec![row.key(), value(row, "description")];
    let includes = value(row, "includes");
    if !includes.is_empty() {
        parts.push(format!("includes {includes}"));
    }
    if let Item::Resource { data, config, .. } = row {
        parts.extend([counted(*data, "Data endpoint"), counted(*config, "Config endpoint")]);
    }
    if let Item::Module { .. } = row {
        let held = |(column, _): &(u8, &&str)| cell_state(model, bundle, &row.key(), *column).0 > 0;
        let actions = (0..).zip(bundle.sheet().columns).filter(held).map(|(_, title)| *title);
        parts.push(actions.collect::<Vec<_>>().join(", "));
    }
    parts.retain(|part| !part.is_empty());
    parts.join(" · ")
}

impl<'a> SheetCells<'a> {
    fn new(model: &'a Model, bundle: &'a Bundle, list: &'a Listing) -> Self {
        let selected = match model.grants.selection {
            Some(_) => cells::selected(model).unwrap_or_default(),
            None => BTreeSet::new(),
        };
        let offset = list.position().map_or(0, |at| (at as usize).saturating_sub(list.cursor + 1));
        Self { model, bundle, list, offset, selected }
    }

    fn draw(&self, canvas: &mut Canvas<'_>, area: Rect) {
        let sheet = self.bundle.sheet();
        let total = Point { row: self.row_count(), column: sheet.columns.len() };
        let mut extent = Extent::of_headers(self, total);
        extent.fit_value(self.value_width());

        let geometry = Geometry::new(area, total, extent);
        let viewport = geometry.follow(self.viewport());
        Grid { source: self, geometry, viewport, corner: sheet.row, unit: "" }.draw(canvas);
    }

    fn row_count(&self) -> usize {
        let loaded = self.offset + self.list.rows.len();
        match &self.model.grants.outline {
            Some(outline) => outline.entries.len(),
            None => loaded.max(self.list.total.unwrap_or_default() as usize),
        }
    }

    fn viewport(&self) -> Viewport {
        let cursor = self.model.cursor(View::Grants);
        let (row, top) = match self.model.grants.outline {
            Some(_) => (cursor.at, cursor.top),
            None => (self.offset + self.list.cursor, self.offset + self.list.top),
        };
        let column = usize::from(self.model.grants.column);
        Viewport { cursor: Point { row, column }, first: Point { row: top, column: 0 } }
    }

    /// The room for the longest value with its remark. A comparison shows two values.
    fn value_width(&self) -> u16 {
        let sheet = self.bundle.sheet();
        let value = width(sheet.word(last(sheet.values)));
        let remark = if sheet.has_levels() { 5 } else { 2 };
        if self.model.grants.beside.is_some() { 2 * value + remark } else { value + remark }
    }

    /// The item in a row; none for a heading.
    fn item(&self, row: usize) -> Option<&'a Item> {
        let Some(outline) = &self.model.grants.outline else {
            return self.list.rows.get(row.checked_sub(self.offset)?);
        };
        match outline.entries.get(row)? {
            Entry::Row(at, _) => self.list.rows.get(*at),
            Entry::Heading(_) => None,
        }
    }

    fn group_header(&self, heading: &Heading) -> RowHeader {
        let theme = &self.model.theme;
        let staged = if heading.is_staged { "± " } else { "" };
        RowHeader {
            name: heading.name.clone(),
            note: format!("{staged}{} of {}", heading.granted, heading.total),
            kind: RowKind::Group { folded: !heading.is_open },
            style: if heading.granted > 0 { theme.title } else { theme.text },
        }
    }

    /// A value, followed by `◑` if it applies to some endpoints only.
    fn spans(&self, value: u8, narrow: Option<&Narrow>) -> Vec<Span<'static>> {
        let theme = &self.model.theme;
        if value == 0 {
            return vec![Span::styled("·", theme.dim)];
        }

        let style = |word: &str| match word.trim_end_matches('+') {
            "Read" => theme.read,
            "Write" => theme.write,
            _ => theme.good,
        };
        let words = self.bundle.sheet().word(value).split_inclusive('+');
        let mut spans = Vec::from_iter(words.map(|word| Span::styled(word, style(word))));
        spans.extend(narrow.map(|_| Span::styled(" ◑", theme.accent)));
        spans
    }

    /// Whether a grant in a cell has no effect. Standard sets may grant actions that are not
    /// offered to custom ones.
    fn is_inert(&self, item: &Item, column: u8) -> bool {
        let is_custom = self.bundle.is_new || !is_predefined(&self.bundle.item);
        is_custom && !(self.bundle.sheet().offered)(item, column)
    }
}

impl Source for SheetCells<'_> {
    fn column(&self, column: usize) -> Option<ColumnHeader> {
        let name = (*self.bundle.sheet().columns.get(column)?).to_owned();
        Some(ColumnHeader { name, note: String::new(), style: self.model.theme.title })
    }

    fn row(&self, row: usize) -> Option<RowHeader> {
        let outline = self.model.grants.outline.as_ref();
        if let Some(Entry::Heading(heading)) = outline.and_then(|it| it.entries.get(row)) {
            return Some(self.group_header(heading));
        }

        let item = self.item(row)?;
        let (name, kind) = match (self.bundle.sheet().group)(item) {
            Some((_, label)) if outline.is_some() => (label.to_owned(), RowKind::Member),
            _ => (item.key(), RowKind::Plain),
        };
        Some(RowHeader { name, note: String::new(), kind, style: self.model.theme.text })
    }

    fn cell(&self, at: Point) -> Option<GridCell> {
        let theme = &self.model.theme;
        let sheet = self.bundle.sheet();
        let item = self.item(at.row)?;
        let key = item.key();
        let column = u8::try_from(at.column).ok()?;
        let (value, narrow, is_staged) = cell_state(self.model, self.bundle, &key, column);

        let mut spans = self.spans(value, narrow.as_ref());
        if self.is_inert(item, column) {
            match (value, sheet.has_levels()) {
                (0, true) => {}
                (0, false) => spans = vec![Span::styled("-", theme.dim)],
                (_, true) => spans.push(Span::styled(" n/a", theme.dim)),
                (_, false) => spans.push(Span::styled("▲", theme.warn)),
            }
        }
        if is_staged {
            spans.iter_mut().for_each(|span| span.style = theme.changed);
        }

        if let Some((other, _)) = &self.model.grants.beside {
            let other_value = (sheet.value)(&other.item, &key, column);
            let other_narrow = access_groups::narrowed(&other.item, &key, column);
            if (other_value, &other_narrow) != (value, &narrow) {
                spans
                    .push(Span::styled(if sheet.has_levels() { " | " } else { "|" }, theme.accent));
                spans.extend(self.spans(other_value, other_narrow.as_ref()));
            }
        }

        Some(GridCell {
            value: spans,
            before: is_staged.then(|| Span::styled("±", theme.changed)),
            after: None,
            is_selected: self.selected.contains(&(key, column)),
        })
    }
}
