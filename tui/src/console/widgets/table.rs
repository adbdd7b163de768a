//! The table that all screens use: headings, columns that are hidden by priority, the visible rows,
//! and the cursor. Also the message that is shown if there are no rows, or if they couldn't be
//! loaded.

use bailiwick_policy::name::{SortKey, sort_key};
use bailiwick_policy::report::list::Item;
use bailiwick_rpc::api::ApiError;
use ratatui::layout::Rect;
use ratatui::style::Style;

use super::canvas::{Canvas, width};
use super::figures::{ago, count, span_of};
use crate::console::listing::Listing;
use crate::console::model::{Cursor, Model};
use crate::console::mouse::Target;
use crate::console::query::{Load, QueryKey};
use crate::console::theme::Theme;

/// The number of off-screen rows that are measured too. The widths of the columns change at most
/// once while this many rows are scrolled.
const MEASURED_ROWS: usize = 16;
/// The columns of the terminal between two columns of the table.
const GAP: u16 = 2;

/// A column with a fixed title.
pub type Column = ColumnOf<'static>;

#[derive(Clone, Copy, Debug)]
pub struct ColumnOf<'a> {
    pub title: &'a str,
    /// The smallest width, in columns of the terminal. A column with short texts gets less if other
    /// columns need the room.
    pub min: u16,
    /// The largest width, if there is room.
    pub max: u16,
    /// Columns with a higher priority are hidden sooner. 0 is never hidden.
    pub priority: u8,
    /// Whether the text is aligned to the right, as figures are.
    pub right: bool,
}

pub const fn text(title: &str, min: u16, max: u16, priority: u8) -> ColumnOf<'_> {
    ColumnOf { title, min, max, priority, right: false }
}

pub const fn figure(title: &str, min: u16, priority: u8) -> ColumnOf<'_> {
    ColumnOf { title, min, max: min, priority, right: true }
}

/// A column, and what it shows of a row.
pub type FieldOf<T> = (Column, fn(&Model, &T) -> Cell);

#[derive(Clone, Debug, Default)]
pub struct Cell {
    pub text: String,
    pub style: Style,
    /// The value that the cell is sorted by, if that isn't its text.
    value: Option<u64>,
    /// Whether a text that is too long loses its middle rather than its end.
    keeps_end: bool,
}

impl Cell {
    pub fn new(text: impl Into<String>, style: Style) -> Self {
        Self { text: text.into(), style, value: None, keeps_end: false }
    }

    /// A method and a path. Paths differ mostly at their ends.
    pub fn request(text: String) -> Self {
        Self { keeps_end: true, ..Self::from(text) }
    }

    /// A text that sorts by a value, such as a date.
    pub fn sorted_by(text: String, value: u64) -> Self {
        Self { value: Some(value), ..Self::from(text) }
    }

    /// How long ago something was: the newest sorts first.
    pub fn age(model: &Model, then_ms: u64) -> Self {
        Self {
            value: Some(u64::MAX - then_ms),
            ..Self::new(ago(model.wall_ms, then_ms), model.theme.dim)
        }
    }

    /// How long it is until something: the next sorts first.
    pub fn time_left(model: &Model, then_ms: u64) -> Self {
        Self {
            value: Some(then_ms),
            ..Self::new(span_of(then_ms.saturating_sub(model.wall_ms)), model.theme.dim)
        }
    }

    /// What a column is sorted by. Empty texts come last, and `17` comes before `1,204`.
    pub fn order(&self) -> (Option<u64>, bool, SortKey) {
        (self.value, self.text.is_empty(), sort_key(&self.text.replace(',', "")))
    }
}

impl<T: Into<String>> From<T> for Cell {
    fn from(text: T) -> Self {
        Self::new(text, Style::new())
    }
}

/// A row. One with a single cell has the whole width for it.
#[derive(Clone, Debug, Default)]
pub struct Row {
    pub cells: Vec<Cell>,
    pub marked: bool,
    /// Whether a change is staged for the row.
    pub changed: bool,
}

impl From<Vec<Cell>> for Row {
    fn from(cells: Vec<Cell>) -> Self {
        Self { cells, ..Self::default() }
    }
}

/// How a table is drawn.
pub struct Table<'a> {
    pub title: &'a str,
    /// The text on the right of the title.
    pub note: String,
    pub focused: bool,
    pub columns: &'a [ColumnOf<'a>],
    /// The column that the table is sorted by, and whether the order is descending.
    pub order: Option<(usize, bool)>,
}

impl<'a> Table<'a> {
    /// A table with a cursor.
    pub fn new(title: &'a str, columns: &'a [ColumnOf<'a>], focused: bool) -> Self {
        Self { title, note: String::new(), focused, columns, order: None }
    }

    /// Draws the visible part of `all`, which starts at the first row if there is no cursor.
    /// Returns the area below the rows.
    pub fn rows<T>(
        &self,
        canvas: &mut Canvas<'_>,
        area: Rect,
        all: &[T],
        cursor: Option<Cursor>,
        row: impl Fn(usize, &T) -> Row,
    ) -> Rect {
        let inner = canvas.titled(area, self.title, &self.note, self.focused);
        // Left of the first column there is room for the cursor and for marks.
        let gutter = if cursor.is_some() { 3 } else { 1 };
        let table =
            Rect { x: inner.x + gutter, width: inner.width.saturating_sub(gutter), ..inner };
        let has_headings =
            inner.height > 0 && self.columns.iter().any(|column| !column.title.is_empty());
        let height = usize::from(inner.height - u16::from(has_headings));

        // Rows near the visible ones are measured too, so that scrolling seldom resizes a column.
        let top = cursor.map_or(0, |cursor| first_shown(cursor.top, cursor.at, all.len(), height));
        let above = top % MEASURED_ROWS;
        let rows: Vec<(usize, Row)> = all
            .iter()
            .enumerate()
            .skip(top - above)
            .take(height + MEASURED_ROWS)
            .map(|(at, item)| (at, row(at, item)))
            .collect();

        let titles = self.titles(canvas.theme);
        let slots = fit(self.columns, &wanted_widths(self.columns, &titles, &rows), table.width);
        if has_headings {
            self.draw_cells(canvas, (table.x, inner.y), &slots, &titles);
        }

        let mut y = inner.y + u16::from(has_headings);
        for (at, row) in rows.iter().skip(above).take(height) {
            match row.cells.as_slice() {
                [cell] if self.columns.len() > 1 => {
                    canvas.text((table.x, y), table.width, &cell.text, cell.style)
                }
                cells => self.draw_cells(canvas, (table.x, y), &slots, cells),
            }
            if let Some(cursor) = cursor {
                self.draw_cursor_and_target(canvas, Rect { y, height: 1, ..inner }, *at, cursor);
            }
            draw_mark(canvas, (inner.x + 1, y), row);
            y += 1;
        }
        Rect { y, height: inner.bottom().saturating_sub(y), ..inner }
    }

    /// Makes the row `at` clickable, and highlights it if it is under the cursor.
    fn draw_cursor_and_target(
        &self,
        canvas: &mut Canvas<'_>,
        line: Rect,
        at: usize,
        cursor: Cursor,
    ) {
        // A click on a table without the focus moves the focus to that side of the screen.
        let target = if self.focused {
            Target::Cursor { rows: at as isize - cursor.at as isize, columns: 0 }
        } else {
            Target::Sideways { right: line.x > 2 }
        };
        canvas.target(line, target);

        if cursor.at == at {
            canvas.select(line, self.focused);
        }
    }

    /// Draws a list from the cluster. `empty` is the message for a list without rows, and a hint
    /// what to do.
    pub fn list(
        mut self,
        canvas: &mut Canvas<'_>,
        area: Rect,
        model: &Model,
        key: QueryKey,
        empty: (&str, &str),
        row: impl Fn(usize, &Item) -> Row,
    ) {
        let list = model.lists.get(&key);
        let load = load_state(model, key);
        self.note = list.map(describe_position).unwrap_or_default();
        self.order = list.and_then(shown_order);

        let Some(list) = list.filter(|list| !list.rows.is_empty()) else {
            let inner = canvas.titled(area, self.title, &self.note, self.focused);
            let is_filtered = list.is_some_and(|list| !list.query.text.is_empty());
            return absent(canvas, inner, &load, is_filtered, empty);
        };

        let cursor = Cursor { at: list.cursor, top: list.top, scroll: 0 };
        self.rows(canvas, area, &list.rows, Some(cursor), row);

        if let Load::Failed(error) = load {
            let text = format!("▲ refresh failed: {error}");
            let padded = format!("{text:<width$}", width = usize::from(area.width));
            let y = area.bottom().saturating_sub(1);
            canvas.text((area.x, y), area.width, &padded, canvas.theme.warn);
        }
    }

    /// The headings, with an arrow on the column that the table is sorted by.
    fn titles(&self, theme: &Theme) -> Vec<Cell> {
        let title = |(at, column): (usize, &ColumnOf<'_>)| match self.order {
            Some((sorted_column, is_descending)) if sorted_column == at => {
                let arrow = if is_descending { "↓" } else { "↑" };
                Cell::new(format!("{}{arrow}", column.title), theme.accent)
            }
            _ => Cell::new(column.title, theme.heading),
        };
        self.columns.iter().enumerate().map(title).collect()
    }

    fn draw_cells(
        &self,
        canvas: &mut Canvas<'_>,
        (x, y): (u16, u16),
        slots: &[Slot],
        cells: &[Cell],
    ) {
        for &(index, left, slot_width) in slots {
            let Some(column) = self.columns.get(index) else { continue };
            let Some(cell) = cells.get(index) else { continue };

            let indent =
                if column.right { slot_width.saturating_sub(width(&cell.text)) } else { 0 };
            let shortened =
                cell.keeps_end.then(|| without_middle(&cell.text, slot_width)).flatten();
            let text = shortened.as_deref().unwrap_or(&cell.text);
            canvas.text((x + left + indent, y), slot_width - indent, text, cell.style);
        }
    }
}

/// Shortens a text to its first word and its end. Returns `None` if the text fits, or if there is
/// no room for more than that word.
fn without_middle(text: &str, columns: u16) -> Option<String> {
    if width(text) <= columns {
        return None;
    }

    let (first_word, rest) = text.split_once(' ')?;
    let room = columns.checked_sub(width(first_word) + width(" …"))?;

    let mut start = rest.len();
    for (at, _) in rest.char_indices().rev() {
        if width(rest.get(at..)?) > room {
            break;
        }
        start = at;
    }
    Some(format!("{first_word} …{}", rest.get(start..)?))
}

/// Draws the sign of a row that is marked or has a staged change.
fn draw_mark(canvas: &mut Canvas<'_>, at: (u16, u16), row: &Row) {
    if row.marked {
        canvas.text(at, 1, "●", canvas.theme.marked);
    } else if row.changed {
        canvas.text(at, 1, "±", canvas.theme.changed);
    }
}

/// The state of a list's query. A selector that the node rejects counts as an invalid filter.
fn load_state(model: &Model, key: QueryKey) -> Load {
    let list = model.lists.get(&key);
    let has_selector = list.is_some_and(|list| list.query.list.as_selection().is_some());
    match model.load(key) {
        Load::Failed(error) if has_selector && error.code() == ApiError::BAD_REQUEST => {
            Load::Refused(error.to_string())
        }
        other => other,
    }
}

/// The sort order that the headings show. The default order is not shown, and a list that is loaded
/// window by window cannot be sorted.
fn shown_order(list: &Listing) -> Option<(usize, bool)> {
    let is_default = list.order == (0, false);
    (list.is_whole() && !is_default).then_some(list.order)
}

/// Draws the message for a list without rows.
pub fn absent(
    canvas: &mut Canvas<'_>,
    area: Rect,
    load: &Load,
    is_filtered: bool,
    empty: (&str, &str),
) {
    let theme = canvas.theme;
    match load {
        Load::Loading => canvas.centered(area, "Loading…", theme.dim, ""),
        Load::Ready if is_filtered => canvas.centered(
            area,
            "No rows match the filter",
            theme.text,
            "Press esc to clear the filter.",
        ),
        Load::Ready => canvas.centered(area, empty.0, theme.text, empty.1),
        Load::Refused(why) => {
            canvas.centered(area, &format!("✗ {why}"), theme.bad, "Press esc to clear the filter.")
        }
        Load::Failed(error) => {
            let retry_hint = if error.is_temporary() {
                "Retrying automatically. Press R to retry now."
            } else {
                "Press R to retry."
            };
            canvas.centered(area, &format!("✗ {error}"), theme.bad, retry_hint);
        }
    }
}

/// `17 of 4,640`.
fn describe_position(list: &Listing) -> String {
    match (list.position(), list.total) {
        (Some(at), Some(total)) => format!("{} of {}", count(at), count(total)),
        (Some(at), None) => format!("{} of many", count(at)),
        (None, _) => String::new(),
    }
}

/// The first row to show in `height` lines. The cursor is always visible, and the rows scroll only
/// when it reaches an edge.
pub fn first_shown(top: usize, cursor: usize, len: usize, height: usize) -> usize {
    let height = height.max(1);
    let top = top.min(len.saturating_sub(height));
    top.min(cursor).max((cursor + 1).saturating_sub(height))
}

/// The width that the heading and the widest cell of each column need. A row with a single cell
/// spans the table, and is not measured.
fn wanted_widths(columns: &[ColumnOf<'_>], titles: &[Cell], rows: &[(usize, Row)]) -> Vec<u16> {
    let rows = rows.iter().map(|(_, row)| row.cells.as_slice());
    let measured = rows.filter(|cells| cells.len() > 1).chain([titles]);

    let widest = |(at, column): (usize, &ColumnOf<'_>)| {
        let cells = measured.clone().filter_map(|cells| cells.get(at));
        cells.map(|cell| cell_width(column, cell)).max().unwrap_or(0)
    };
    columns.iter().enumerate().map(widest).collect()
}

/// The width that a cell needs. Figures and times get at least the column's minimum: they change by
/// themselves, and must not move the columns after them.
fn cell_width(column: &ColumnOf<'_>, cell: &Cell) -> u16 {
    let is_figure_or_time = column.right || cell.value.is_some();
    let min = if is_figure_or_time { column.min } else { 0 };
    width(&cell.text).max(min)
}

/// Where a column is drawn: its index, its left edge and its width.
type Slot = (usize, u16, u16);

/// A visible column while the widths are computed.
struct ShownColumn<'a> {
    index: usize,
    column: &'a ColumnOf<'a>,
    /// The width that the column's texts need.
    wanted: u16,
    width: u16,
}

/// Lays out the columns that fit in `width`. Each one gets its wanted width before any gets more.
fn fit(columns: &[ColumnOf<'_>], wanted: &[u16], width: u16) -> Vec<Slot> {
    let mut shown = Vec::with_capacity(columns.len());
    for (index, column) in columns.iter().enumerate() {
        let wanted = wanted.get(index).copied().unwrap_or(0);
        shown.push(ShownColumn { index, column, wanted, width: column.min });
    }
    hide_columns(&mut shown, width);

    for column in &mut shown {
        column.width = column.width.min(column.wanted);
    }
    grow_columns(&mut shown, width, |shown| shown.wanted);
    grow_columns(&mut shown, width, |shown| shown.column.min);
    grow_columns(&mut shown, width, |shown| shown.column.max);

    // Columns that are never hidden may still be too wide, and are cut at the right edge.
    let mut slots = Vec::with_capacity(shown.len());
    let mut left = 0;
    for column in shown {
        let slot_width = column.width.min(width.saturating_sub(left));
        slots.push((column.index, left, slot_width));
        left = width.min(left + slot_width + GAP);
    }
    slots
}

/// Hides columns by priority, the rightmost first among equals, until the rest fit in `width`.
fn hide_columns(shown: &mut Vec<ShownColumn<'_>>, width: u16) {
    while total_width(shown) > width {
        let next = shown.iter().enumerate().map(|(at, shown)| (shown.column.priority, at)).max();
        match next {
            Some((priority, at)) if priority > 0 => shown.remove(at),
            _ => break,
        };
    }
}

/// Hands out what is left of `width` in turn to the columns that are narrower than their `limit`.
fn grow_columns(
    shown: &mut [ShownColumn<'_>],
    width: u16,
    limit: impl Fn(&ShownColumn<'_>) -> u16,
) {
    let mut spare = width.saturating_sub(total_width(shown));
    for _ in 0..width {
        for column in shown.iter_mut() {
            if spare > 0 && column.width < limit(column) {
                column.width += 1;
                spare -= 1;
            }
        }
    }
}

fn total_width(shown: &[ShownColumn<'_>]) -> u16 {
    shown.iter().map(|column| column.width + GAP).sum::<u16>().saturating_sub(GAP)
}

#[cfg(test)]
mod tests {
    use ratatui::buffer::Buffer;

    use super::*;
    use crate::console::runtime::text_of;

    #[test]
    fn columns_hide_by_priority_and_the_last_stays() {
        let columns = [text("name", 10, 20, 0), figure("stores", 8, 1), text("updated", 12, 12, 2)];
        let shown =
            |width| fit(&columns, &[], width).iter().map(|(at, ..)| *at).collect::<Vec<_>>();
        assert_eq!(shown(60), [0, 1, 2]);
        assert_eq!(shown(24), [0, 1]);
        assert_eq!(shown(12), [0]);
        assert_eq!(shown(3), [0]);
        assert!(fit(&columns, &[], 60).iter().all(|(_, left, width)| left + width <= 60));
        // A long name has room before anything is left empty, also in the other columns.
        assert_eq!(fit(&columns, &[30, 3, 4], 60).first().map(|(.., width)| *width), Some(30));
        assert_eq!(fit(&columns, &[30, 3, 4], 41), [(0, 0, 30), (1, 32, 3), (2, 37, 4)]);
    }

    #[test]
    fn columns_stay_in_their_places_while_a_page_is_scrolled() {
        let columns = [text("code", 12, 20, 0), text("name", 10, 60, 0), text("status", 9, 9, 0)];
        let theme = Theme::default();
        let area = Rect::new(0, 0, 40, 8);
        // Six rows are visible, and one name is long.
        let names: Vec<String> =
            (0..40).map(|at| "x".repeat(if at == 12 { 20 } else { 5 })).collect();
        let headings = |top: usize| {
            let mut buffer = Buffer::empty(area);
            let cursor = Some(Cursor { at: top, top, scroll: 0 });
            let row = |_: usize, name: &String| {
                Row::from(vec![Cell::from("n-1"), Cell::from(name.as_str()), Cell::from("active")])
            };
            Table::new("", &columns, true).rows(
                &mut Canvas::new(&mut buffer, &theme),
                area,
                &names,
                cursor,
                row,
            );
            text_of(&buffer).lines().nth(1).map(str::to_owned)
        };
        assert!((0..MEASURED_ROWS).all(|top| headings(top) == headings(0)));
    }

    #[test]
    fn a_long_request_keeps_its_method_and_the_end_of_its_path() {
        let request = "GET /v2/customers/{id}/coupons";
        assert_eq!(without_middle(request, 18).as_deref(), Some("GET …/{id}/coupons"));
        assert_eq!(without_middle("GET /v2/店舗/在庫", 10).as_deref(), Some("GET …/在庫"));
        assert_eq!([without_middle(request, 30), without_middle(request, 4)], [None, None]);
    }

    #[test]
    fn numbers_in_texts_are_sorted_by_value() {
        let mut names =
            ["north-10", "north-2", "North-3", "east-011", "east-11", "1,204", "17", "", "north"];
        names.sort_by_key(|name| Cell::from(*name).order());
        assert_eq!(
            names,
            ["17", "1,204", "east-011", "east-11", "north", "north-2", "North-3", "north-10", ""]
        );
    }

    #[test]
    fn rows_scroll_only_when_the_cursor_reaches_an_edge() {
        assert_eq!(first_shown(5, 7, 100, 10), 5);
        assert_eq!(first_shown(5, 3, 100, 10), 3);
        assert_eq!(first_shown(5, 15, 100, 10), 6);
        assert_eq!(first_shown(95, 99, 100, 10), 90);
    }
}
