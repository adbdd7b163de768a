//! The table that all screens use: headings, columns that are hidden by priority, the visible rows,
//! and the cursor. Also the message that is shown if there are no rows, or if they couldn't be
//! loaded.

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

/// Rows beside the visible ones that count for the widths of the columns. These change at most once
/// while so many rows are scrolled.
const MEASURED_ROWS: usize = 16;

/// A column with a fixed title.
pub type Column = ColumnOf<'static>;

#[derive(Clone, Copy, Debug)]
pub struct ColumnOf<'a> {
    pub title: &'a str,
    /// The smallest width, in columns of the terminal. It is less where its own texts leave room
    /// that those of other columns need.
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
}

impl Cell {
    pub fn new(text: impl Into<String>, style: Style) -> Self {
        Self { text: text.into(), style, value: None }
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

    /// What a column is sorted by.
    pub fn order(&self) -> (Option<u64>, Natural) {
        (self.value, natural(&self.text))
    }
}

/// Whether a text is empty, its characters ignoring case, and the text. A number counts as one
/// character, with its length and its digits.
pub type Natural = (bool, Vec<(char, usize, String)>, String);

/// What a text is sorted by in natural order: `north-2` comes before `north-10`, and `17` before
/// `1,204`. Empty texts come last.
pub fn natural(text: &str) -> Natural {
    let mut rest = text.chars().flat_map(char::to_lowercase).peekable();
    let parts = std::iter::from_fn(|| {
        if !rest.peek()?.is_ascii_digit() {
            return Some((rest.next()?, 0, String::new()));
        }
        let digits = std::iter::from_fn(|| rest.next_if(|c| c.is_ascii_digit() || *c == ','));
        let number: String = digits.filter(|c| *c != ',').skip_while(|c| *c == '0').collect();
        Some(('0', number.len(), number))
    });
    (text.is_empty(), parts.collect(), text.to_owned())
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
    /// What stands on the right of the title.
    pub note: String,
    pub focused: bool,
    pub columns: &'a [ColumnOf<'a>],
    /// The column that it is sorted by, and whether backwards.
    pub order: Option<(usize, bool)>,
}

impl<'a> Table<'a> {
    /// A table with a cursor.
    pub fn new(title: &'a str, columns: &'a [ColumnOf<'a>], focused: bool) -> Self {
        Self { title, note: String::new(), focused, columns, order: None }
    }

    /// Draws the visible ones of `all` rows; without a cursor, from the first. Returns the area
    /// below them.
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
        let headings = u16::from(
            inner.height > 0 && self.columns.iter().any(|column| !column.title.is_empty()),
        );
        let height = usize::from(inner.height - headings);

        // Rows near the visible ones are measured too, so that scrolling seldom resizes a column.
        let top = cursor.map_or(0, |cursor| first_shown(cursor.top, cursor.at, all.len(), height));
        let above = top % MEASURED_ROWS;
        let rows: Vec<(usize, Row)> = all
            .iter()
            .enumerate()
            .skip(top - above)
            .take(height + MEASURED_ROWS)
            .map(|(at, of)| (at, row(at, of)))
            .collect();

        let titles = self.titles(canvas.theme);
        let places = fit(self.columns, &wanted(self.columns, &titles, &rows), table.width);
        if headings > 0 {
            self.cells(canvas, (table.x, inner.y), &places, &titles);
        }

        let mut y = inner.y + headings;
        for (at, Row { cells, marked, changed }) in rows.into_iter().skip(above).take(height) {
            match cells.as_slice() {
                [cell] if self.columns.len() > 1 => {
                    canvas.text((table.x, y), table.width, &cell.text, cell.style)
                }
                cells => self.cells(canvas, (table.x, y), &places, cells),
            }

            if let Some(cursor) = cursor {
                let target = if self.focused {
                    Target::Cursor { rows: at as isize - cursor.at as isize, columns: 0 }
                } else {
                    Target::Sideways { right: area.x > 2 }
                };
                canvas.target(Rect { y, height: 1, ..inner }, target);
            }
            if cursor.is_some_and(|cursor| cursor.at == at) {
                canvas.select(Rect { y, height: 1, ..inner }, self.focused);
            }

            let (sign, style) = if marked {
                ("●", canvas.theme.marked)
            } else {
                (if changed { "±" } else { "" }, canvas.theme.changed)
            };
            canvas.text((inner.x + 1, y), 1, sign, style);
            y += 1;
        }
        Rect { y, height: inner.bottom().saturating_sub(y), ..inner }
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
        let (list, load) = (model.lists.get(&key), model.load(key));
        let has_selector = list.is_some_and(|list| list.query.list.as_selection().is_some());
        let load = match load {
            Load::Failed(error) if has_selector && error.code() == ApiError::BAD_REQUEST => {
                Load::Refused(error.to_string())
            }
            other => other,
        };
        self.note = list.map(place).unwrap_or_default();
        // Of a list that is loaded window by window, only some rows would be sorted.
        self.order = list
            .filter(|list| list.is_whole())
            .map(|list| list.order)
            .filter(|order| *order != (0, false));
        let Some(list) = list.filter(|list| !list.rows.is_empty()) else {
            let inner = canvas.titled(area, self.title, &self.note, self.focused);
            return absent(
                canvas,
                inner,
                &load,
                list.is_some_and(|list| !list.query.text.is_empty()),
                empty,
            );
        };
        let cursor = Cursor { at: list.cursor, top: list.top, scroll: 0 };
        self.rows(canvas, area, &list.rows, Some(cursor), row);
        if let Load::Failed(error) = load {
            let y = area.bottom().saturating_sub(1);
            let text = format!("▲ refresh failed: {error}");
            canvas.text(
                (area.x, y),
                area.width,
                &format!("{text:<width$}", width = usize::from(area.width)),
                canvas.theme.warn,
            );
        }
    }

    fn titles(&self, theme: &Theme) -> Vec<Cell> {
        let title = |(at, column): (usize, &ColumnOf<'_>)| match self.order {
            Some((by, backwards)) if by == at => Cell::new(
                format!("{}{}", column.title, if backwards { "↓" } else { "↑" }),
                theme.accent,
            ),
            _ => Cell::new(column.title, theme.heading),
        };
        self.columns.iter().enumerate().map(title).collect()
    }

    fn cells(
        &self,
        canvas: &mut Canvas<'_>,
        at: (u16, u16),
        places: &[(usize, u16, u16)],
        row: &[Cell],
    ) {
        for (place, left, wide) in places {
            let (Some(column), Some(cell)) = (self.columns.get(*place), row.get(*place)) else {
                continue;
            };
            let indent = if column.right { wide.saturating_sub(width(&cell.text)) } else { 0 };
            canvas.text((at.0 + left + indent, at.1), wide - indent, &cell.text, cell.style);
        }
    }
}

/// Draws the message for a list without rows.
pub fn absent(
    canvas: &mut Canvas<'_>,
    area: Rect,
    load: &Load,
    filtered: bool,
    empty: (&str, &str),
) {
    let theme = canvas.theme;
    match load {
        Load::Loading => canvas.centered(area, "Loading…", theme.dim, ""),
        Load::Ready if filtered => canvas.centered(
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
            let again = if error.is_temporary() {
                "Retrying automatically. Press R to retry now."
            } else {
                "Press R to retry."
            };
            canvas.centered(area, &format!("✗ {error}"), theme.bad, again);
        }
    }
}

/// `17 of 4,640`.
fn place(list: &Listing) -> String {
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

/// Columns of the terminal that the heading and the widest cell of each column need. Figures and
/// times need the column's smallest width at least: they change by themselves, and mustn't move the
/// columns behind them.
fn wanted(columns: &[ColumnOf<'_>], titles: &[Cell], rows: &[(usize, Row)]) -> Vec<u16> {
    let rows = || {
        rows.iter()
            .map(|(_, row)| row.cells.as_slice())
            .filter(|cells| cells.len() > 1)
            .chain([titles])
    };
    let needs = |column: &ColumnOf<'_>, cell: &Cell| {
        width(&cell.text).max(if column.right || cell.value.is_some() { column.min } else { 0 })
    };
    let widest = |(at, column): (usize, &ColumnOf<'_>)| {
        rows().filter_map(|cells| cells.get(at)).map(|cell| needs(column, cell)).max().unwrap_or(0)
    };
    columns.iter().enumerate().map(widest).collect()
}

/// The columns that fit: their index, left edge and width. Each one gets the width that it wants
/// before any gets more.
fn fit(columns: &[ColumnOf<'_>], wanted: &[u16], width: u16) -> Vec<(usize, u16, u16)> {
    const GAP: u16 = 2;
    let mut shown: Vec<(usize, &ColumnOf<'_>, u16)> =
        columns.iter().enumerate().map(|(at, column)| (at, column, column.min)).collect();
    let taken = |shown: &[(usize, &ColumnOf<'_>, u16)]| {
        shown.iter().map(|(.., wide)| wide + GAP).sum::<u16>().saturating_sub(GAP)
    };
    while taken(&shown) > width {
        let worst =
            shown.iter().enumerate().map(|(place, (_, column, _))| (column.priority, place)).max();
        let Some((1.., place)) = worst else { break };
        shown.remove(place);
    }
    let wanted = |at: usize| wanted.get(at).copied().unwrap_or(0);
    shown.iter_mut().for_each(|(at, _, wide)| *wide = wanted(*at).min(*wide));
    let mut spare = width.saturating_sub(taken(&shown));
    // The remaining width is handed out in turn to the columns that can still grow.
    let limits: [fn(u16, &ColumnOf<'_>) -> u16; 3] =
        [|wanted, _| wanted, |_, column| column.min, |_, column| column.max];
    for limit in limits {
        for _ in 0..width {
            for (at, column, wide) in &mut shown {
                if spare > 0 && *wide < limit(wanted(*at), column) {
                    *wide += 1;
                    spare -= 1;
                }
            }
        }
    }
    let mut left = 0;
    let place = |(at, _, wide): (usize, &ColumnOf<'_>, u16)| {
        let (start, wide) = (left, wide.min(width.saturating_sub(left)));
        left = width.min(left + wide + GAP);
        (at, start, wide)
    };
    shown.into_iter().map(place).collect()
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
        let (theme, area) = (Theme::default(), Rect::new(0, 0, 40, 8));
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
    fn numbers_are_sorted_as_people_count() {
        let mut names =
            ["north-10", "north-2", "North-3", "east-011", "east-11", "1,204", "17", "", "north"];
        names.sort_by_key(|name| natural(name));
        assert_eq!(
            names,
            ["17", "1,204", "east-011", "east-11", "north", "north-2", "North-3", "north-10", ""]
        );
    }

    #[test]
    fn rows_move_only_at_an_edge() {
        assert_eq!(first_shown(5, 7, 100, 10), 5);
        assert_eq!(first_shown(5, 3, 100, 10), 3);
        assert_eq!(first_shown(5, 15, 100, 10), 6);
        assert_eq!(first_shown(95, 99, 100, 10), 90);
    }
}
