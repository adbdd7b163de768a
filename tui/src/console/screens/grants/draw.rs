//! Draws the sheet of a bundle on the grid.

use std::collections::BTreeSet;

use bailiwick_policy::access::Narrow;
use bailiwick_policy::name::Name;
use ratatui::text::Span;

use super::outline::{Entry, Heading};
use super::{
    BUNDLE, Comparison, EARLIER_VERSION, NO_ACCESS, ROWS, can_edit, cell_state, cells, last_index,
};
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

/// The maximum number of lines below the sheet.
const NOTE_LINES: usize = 3;
/// The room for a remark after an access level, and after a tick.
const LEVEL_REMARK_WIDTH: u16 = 5;
const TICK_REMARK_WIDTH: u16 = 2;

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
    let Some(bundle) = &model.grants.bundle else { return draw_no_bundle(model, canvas, area) };
    let notes = notes(model, bundle);
    let heights = [Constraint::Min(0), Constraint::Length(notes.len().min(NOTE_LINES) as u16)];
    let [above, below] = Layout::vertical(heights).areas(area);
    canvas.lines(padded(below, 1), &notes);

    let list = model.lists.get(&ROWS).filter(|list| !list.rows.is_empty());
    let summary = list.map(|list| summary(model, list)).unwrap_or_default();
    let inner = canvas.titled(above, &title(model, bundle), &summary, true);
    match (list, &model.grants.outline) {
        (None, _) => draw_no_rows(model, canvas, inner),
        (Some(_), Some(outline)) if outline.entries.is_empty() => {
            let hint = "Press T to list all rows.";
            canvas.centered(inner, "No listed row has a grant", model.theme.text, hint);
        }
        (Some(list), _) => SheetCells::new(model, bundle, list).draw(canvas, inner),
    }
}

fn draw_no_bundle(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let load = match model.requests.error(BUNDLE) {
        _ if model.grants.open.is_none() => Load::Ready,
        Some(error) => Load::Failed(error.clone()),
        None => Load::Loading,
    };
    let empty = ("No group selected", "Press g to select a group, or 4 to list all groups.");
    absent(canvas, area, &load, false, empty);
}

fn draw_no_rows(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let hint = "Run `bailiwick import endpoints FILE` to load a catalogue.";
    let is_filtered = !model.filter_text(View::Grants).is_empty();
    absent(canvas, area, &model.load(ROWS), is_filtered, model.none(("No resources", hint)));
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
    let switch = if model.grants.is_granted_only { "granted only · " } else { "" };
    format!("{switch}{} of {} granted", outline.granted, list.rows.len())
}

/// The lines below the sheet, the most important first.
fn notes(model: &Model, bundle: &Bundle) -> Vec<TextLine> {
    let theme = &model.theme;
    let mut notes = Vec::new();
    if let Some(error) = refresh_error(model) {
        notes.push((format!("▲ refresh failed: {error}"), theme.warn));
    }
    if let Some(comparison) = &model.grants.comparison {
        let other = describe_comparison(comparison);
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

/// The error of a failed query, unless an error is already drawn in place of the rows.
fn refresh_error(model: &Model) -> Option<&CallError> {
    if model.rows(ROWS).is_empty() && model.requests.error(ROWS).is_some() {
        return None;
    }
    [ROWS, BUNDLE, EARLIER_VERSION].into_iter().find_map(|key| model.requests.error(key))
}

fn describe_comparison(comparison: &Comparison) -> String {
    match comparison.replaced_in {
        Some(revision) => format!("before r{revision}"),
        None => comparison.bundle.name.to_string(),
    }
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
        parts.push(granted_actions(model, bundle, &row.key()).join(", "));
    }

    parts.retain(|part| !part.is_empty());
    parts.join(" · ")
}

/// The headings of the columns in which a module has a grant.
fn granted_actions(model: &Model, bundle: &Bundle, module: &str) -> Vec<&'static str> {
    let mut actions = Vec::new();
    for (column, heading) in (0..).zip(bundle.sheet().columns) {
        let (value, ..) = cell_state(model, bundle, module, column);
        if value != NO_ACCESS {
            actions.push(*heading);
        }
    }
    actions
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
        let value = width(sheet.word(last_index(sheet.values)));
        let remark = if sheet.has_levels() { LEVEL_REMARK_WIDTH } else { TICK_REMARK_WIDTH };
        if self.model.grants.comparison.is_some() { 2 * value + remark } else { value + remark }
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
        if value == NO_ACCESS {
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

    fn mark_inert(&self, spans: &mut Vec<Span<'static>>, value: u8) {
        let theme = &self.model.theme;
        match (value, self.bundle.sheet().has_levels()) {
            (NO_ACCESS, true) => {}
            (NO_ACCESS, false) => *spans = vec![Span::styled("-", theme.dim)],
            (_, true) => spans.push(Span::styled(" n/a", theme.dim)),
            (_, false) => spans.push(Span::styled("▲", theme.warn)),
        }
    }
}

impl Source for SheetCells<'_> {
    fn column(&self, column: usize) -> Option<ColumnHeader> {
        let name = (*self.bundle.sheet().columns.get(column)?).to_owned();
        Some(ColumnHeader { name, note: String::new(), style: self.model.theme.title })
    }

    fn row(&self, row: usize) -> Option<RowHeader> {
        let outline = self.model.grants.outline.as_ref();
        if let Some(Entry::Heading(heading)) = outline.and_then(|outline| outline.entries.get(row))
        {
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
            self.mark_inert(&mut spans, value);
        }
        if is_staged {
            spans.iter_mut().for_each(|span| span.style = theme.changed);
        }

        if let Some(Comparison { bundle: other, .. }) = &self.model.grants.comparison {
            let other_value = (sheet.value)(&other.item, &key, column);
            let other_narrow = access_groups::narrowed(&other.item, &key, column);
            if (other_value, &other_narrow) != (value, &narrow) {
                let separator = if sheet.has_levels() { " | " } else { "|" };
                spans.push(Span::styled(separator, theme.accent));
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
