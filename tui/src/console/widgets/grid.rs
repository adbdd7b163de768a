//! The grid: a matrix with frozen headers that scrolls in both directions.
//!
//! The grid asks a [`Source`] only for the headers and cells that are on the screen, so drawing
//! takes the same time for any size of matrix. The screen owns the [`Viewport`].

mod heading;

use std::ops::Range;

use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::Span;

pub use self::heading::shorten;
use super::canvas::{Canvas, width};
use super::figures::count;
use super::table::first_shown;
use crate::console::mouse::Target;

/// The widest that a column gets when there is room to spare.
const COLUMN_WIDTH_MAX: u16 = 22;
/// The widest that a column gets for the sake of its name.
const NAME_WIDTH_MAX: u16 = 14;
/// The same in a grid that is narrower than `WIDE_GRID`, where more columns matter more.
const NARROW_NAME_WIDTH_MAX: u16 = 9;
const WIDE_GRID: u16 = 100;
/// The space between the names of two columns. A single one would join them into a phrase.
const NAME_GAP: u16 = 2;
/// The columns of the terminal around a cell's text: a bracket and a mark on each side.
const CELL_MARGIN: u16 = 4;
/// The columns of the terminal before a row's name: the cursor, a fold marker and a space.
const ROW_INDENT: u16 = 3;
/// The further indent of a row that belongs to a group.
const MEMBER_INDENT: u16 = 2;
/// The width of the row headers, even if their names are shorter.
const ROW_HEADER_WIDTH_MIN: u16 = 20;
/// From this height of the grid, a column's name may take three lines.
const TALL_HEIGHT_MIN: u16 = 14;
/// From this height of the grid, the notes of the columns are shown.
const NOTES_HEIGHT_MIN: u16 = 10;
/// The columns of the bottom rule that are reserved for the number of rows below the screen.
const INDICATOR_WIDTH: u16 = 18;

/// A value for each axis: a cell's position, or a size.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Point {
    pub row: usize,
    pub column: usize,
}

/// The cursor, and the first cell on the screen.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Viewport {
    pub cursor: Point,
    pub first: Point,
}

/// The header of a column.
pub struct ColumnHeader {
    pub name: String,
    /// A short fact below the name, such as the number of stores.
    pub note: String,
    pub style: Style,
}

/// The header of a row.
pub struct RowHeader {
    pub name: String,
    /// A short fact at the right edge of the header.
    pub note: String,
    pub kind: RowKind,
    pub style: Style,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RowKind {
    /// A row that belongs to no group.
    Plain,
    Group {
        folded: bool,
    },
    /// A row of a group.
    Member,
}

/// The content of a cell.
#[derive(Default)]
pub struct GridCell {
    /// The value, which is centred so that the values of a column line up.
    pub value: Vec<Span<'static>>,
    /// One character on each side of the value.
    pub before: Option<Span<'static>>,
    pub after: Option<Span<'static>>,
    pub is_selected: bool,
}

/// The content of a grid. Each method returns `None` for what hasn't been loaded yet.
pub trait Source {
    fn column(&self, column: usize) -> Option<ColumnHeader>;
    fn row(&self, row: usize) -> Option<RowHeader>;
    fn cell(&self, at: Point) -> Option<GridCell>;
}

/// The room that the content needs. It only grows as more is loaded, so that scrolling doesn't
/// move the columns back and forth.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Extent {
    row_header: u16,
    value: u16,
    /// The width at which every column name fits in two lines, and in three.
    name_in_lines: [u16; 2],
    /// The width of the longest column name.
    name: u16,
    note: u16,
}

impl Extent {
    /// Fits all headers of a grid that is loaded in full.
    pub fn of_headers(source: &impl Source, total: Point) -> Self {
        let mut extent = Self::default();
        for header in (0..total.row).filter_map(|at| source.row(at)) {
            extent.fit_row(&header);
        }
        for header in (0..total.column).filter_map(|at| source.column(at)) {
            extent.fit_column(&header);
        }
        extent
    }

    pub fn fit_row(&mut self, header: &RowHeader) {
        let indent = if header.kind == RowKind::Member { MEMBER_INDENT } else { 0 };
        let note = if header.note.is_empty() { 0 } else { width(&header.note).saturating_add(2) };
        let needed = width(&header.name).saturating_add(ROW_INDENT + indent + 1);
        self.row_header = self.row_header.max(needed.saturating_add(note));
    }

    pub fn fit_column(&mut self, header: &ColumnHeader) {
        for (needed, lines) in self.name_in_lines.iter_mut().zip([2, 3]) {
            *needed = ((*needed).max(1)..COLUMN_WIDTH_MAX)
                .find(|columns| heading::fits(&header.name, *columns, lines))
                .unwrap_or(COLUMN_WIDTH_MAX);
        }

        self.name = self.name.max(width(&header.name));
        self.note = self.note.max(width(&header.note));
    }

    pub fn fit_value(&mut self, columns: u16) {
        self.value = self.value.max(columns);
    }
}

/// Where the parts of a grid are drawn.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Geometry {
    area: Rect,
    /// The size of the whole matrix.
    total: Point,
    /// The rows and columns that fit on the screen.
    pub page: Point,
    row_header: u16,
    column: u16,
    name_lines: u16,
    has_notes: bool,
}

impl Geometry {
    pub fn new(area: Rect, total: Point, extent: Extent) -> Self {
        let columns = u16::try_from(total.column).unwrap_or(u16::MAX).max(1);
        let [width_in_two_lines, width_in_three_lines] = extent.name_in_lines;
        let is_tall = area.height >= TALL_HEIGHT_MIN;
        let name_max = if area.width < WIDE_GRID { NARROW_NAME_WIDTH_MAX } else { NAME_WIDTH_MAX };
        let name = name_max.min(if is_tall { width_in_three_lines } else { width_in_two_lines });
        let narrowest = (extent.value + CELL_MARGIN).max(name.max(extent.note) + NAME_GAP);

        // Row names get what the columns leave, and at least two fifths of the width.
        let spare = area.width.saturating_sub(narrowest.saturating_mul(columns).saturating_add(2));
        let row_header =
            extent.row_header.max(ROW_HEADER_WIDTH_MIN).min(spare.max(area.width / 5 * 2));

        // A rule follows the row headers, and the last column of the area is the scroll bar.
        let room = area.width.saturating_sub(row_header + 2);
        let visible_columns = (room / narrowest).clamp(1, columns);
        let column = (room / visible_columns).clamp(1, COLUMN_WIDTH_MAX.max(narrowest));

        let name_lines = match column.saturating_sub(NAME_GAP) {
            text if extent.name <= text => 1,
            text if width_in_two_lines <= text || !is_tall => 2,
            _ => 3,
        };
        let has_notes = extent.note > 0 && area.height >= NOTES_HEIGHT_MIN;

        let rows = area.height.saturating_sub(name_lines + u16::from(has_notes) + 2);
        let page = Point { row: usize::from(rows).max(1), column: usize::from(visible_columns) };
        Self { area, total, page, row_header, column, name_lines, has_notes }
    }

    /// The room for the value of a cell.
    pub fn value_width(&self) -> u16 {
        self.column.saturating_sub(CELL_MARGIN)
    }

    /// The lines that the grid needs to show all its rows.
    pub fn full_height(&self) -> usize {
        usize::from(self.header_height()) + self.total.row + 2
    }

    /// Moves the cursor into the matrix, and scrolls until the cursor is on the screen.
    pub fn follow(&self, viewport: Viewport) -> Viewport {
        let Viewport { cursor, first } = viewport;
        let cursor = Point {
            row: cursor.row.min(self.total.row.saturating_sub(1)),
            column: cursor.column.min(self.total.column.saturating_sub(1)),
        };
        let first = Point {
            row: first_shown(first.row, cursor.row, self.total.row, self.page.row),
            column: first_shown(first.column, cursor.column, self.total.column, self.page.column),
        };
        Viewport { cursor, first }
    }

    pub fn rows(&self, viewport: Viewport) -> Range<usize> {
        viewport.first.row..(viewport.first.row + self.page.row).min(self.total.row)
    }

    pub fn columns(&self, viewport: Viewport) -> Range<usize> {
        viewport.first.column..(viewport.first.column + self.page.column).min(self.total.column)
    }

    fn header_height(&self) -> u16 {
        self.name_lines + u16::from(self.has_notes)
    }

    /// The lines of the rows.
    fn body(&self) -> Rect {
        let above = self.header_height() + 1;
        let height = self.area.height.saturating_sub(above + 1);
        Rect { y: self.area.y + above, height, ..self.area }
    }

    /// The columns on the screen, each with its left edge.
    fn column_edges(&self, viewport: Viewport) -> impl Iterator<Item = (usize, u16)> + use<> {
        let left = self.area.x + self.row_header + 1;
        self.columns(viewport).zip((left..u16::MAX).step_by(usize::from(self.column)))
    }
}

/// A grid that is ready to be drawn.
pub struct Grid<'a> {
    pub source: &'a dyn Source,
    pub geometry: Geometry,
    pub viewport: Viewport,
    /// The heading of the row headers.
    pub corner: &'a str,
    /// What the notes of the columns count, if they are figures.
    pub unit: &'a str,
}

impl Grid<'_> {
    pub fn draw(&self, canvas: &mut Canvas<'_>) {
        if self.geometry.body().is_empty() {
            return;
        }

        self.highlight_cursor(canvas);
        self.draw_column_headers(canvas);

        let body = self.geometry.body();
        for (row, y) in self.geometry.rows(self.viewport).zip(body.top()..body.bottom()) {
            self.draw_row_header(canvas, row, y);
            for (column, x) in self.geometry.column_edges(self.viewport) {
                let area = Rect { x, y, width: self.geometry.column, height: 1 };
                self.draw_cell(canvas, Point { row, column }, area);
            }
        }

        self.draw_rules(canvas);
        self.draw_scroll_indicators(canvas);
        self.draw_cursor_position(canvas);
        self.draw_scroll_bar(canvas);
    }

    /// Shades the row and the column of the cursor.
    fn highlight_cursor(&self, canvas: &mut Canvas<'_>) {
        let Viewport { cursor, first } = self.viewport;
        let area = self.geometry.area;
        let body = self.geometry.body();
        let shade = Style { bg: canvas.theme.header.bg, ..Style::new() };

        let y = body.y + saturating_u16(cursor.row.saturating_sub(first.row));
        canvas.buffer.set_style(Rect { y, height: 1, width: body.width - 1, ..body }, shade);

        let mut edges = self.geometry.column_edges(self.viewport);
        if let Some((_, x)) = edges.find(|(column, _)| *column == cursor.column) {
            let height = body.y - area.y + saturating_u16(self.geometry.rows(self.viewport).len());
            canvas.buffer.set_style(Rect { x, width: self.geometry.column, height, ..area }, shade);
        }
    }

    fn draw_column_headers(&self, canvas: &mut Canvas<'_>) {
        self.draw_corner(canvas);

        let geometry = &self.geometry;
        let height = geometry.header_height();
        for (column, x) in geometry.column_edges(self.viewport) {
            let area = Rect { x, width: geometry.column, height, ..geometry.area };
            self.draw_column_header(canvas, column, area);
        }
    }

    /// Draws the heading of the row headers and, if there is room, the unit of the column notes.
    fn draw_corner(&self, canvas: &mut Canvas<'_>) {
        let theme = canvas.theme;
        let Geometry { area, row_header, has_notes, .. } = self.geometry;
        let y = area.y + self.geometry.header_height() - 1;
        canvas.text((area.x + ROW_INDENT, y), row_header - ROW_INDENT, self.corner, theme.heading);

        let unit_width = width(self.unit);
        if has_notes && ROW_INDENT + width(self.corner) + unit_width + 2 <= row_header {
            canvas.text(
                (area.x + row_header - unit_width - 1, y),
                unit_width,
                self.unit,
                theme.dim,
            );
        }
    }

    fn draw_column_header(&self, canvas: &mut Canvas<'_>, column: usize, area: Rect) {
        let theme = canvas.theme;
        let geometry = &self.geometry;
        canvas.target(area, self.target(Point { column, ..self.viewport.cursor }));
        let Some(header) = self.source.column(column) else { return };

        let is_current = column == self.viewport.cursor.column;
        let style = if is_current { header.style.patch(theme.accent) } else { header.style };
        let name = heading::wrap(
            &header.name,
            geometry.column.saturating_sub(NAME_GAP),
            geometry.name_lines,
        );

        // All names end on the same line.
        let top = area.y + geometry.name_lines - saturating_u16(name.len());
        for (line, y) in name.iter().zip(top..) {
            draw_centred(canvas, Rect { y, ..area }, line, style);
        }

        if geometry.has_notes {
            draw_centred(canvas, Rect { y: area.bottom() - 1, ..area }, &header.note, theme.dim);
        }
    }

    fn draw_row_header(&self, canvas: &mut Canvas<'_>, row: usize, y: u16) {
        let theme = canvas.theme;
        let area = Rect { y, width: self.geometry.row_header, height: 1, ..self.geometry.area };
        canvas.target(area, self.target(Point { row, ..self.viewport.cursor }));

        let is_current = row == self.viewport.cursor.row;
        if is_current {
            canvas.text((area.x, y), 1, "┃", theme.accent);
        }

        let Some(header) = self.source.row(row) else {
            return canvas.text((area.x + ROW_INDENT, y), 1, "…", theme.dim);
        };
        if let RowKind::Group { folded } = header.kind {
            canvas.text((area.x + 1, y), 1, if folded { "▸" } else { "▾" }, theme.key);
        }

        let indent = ROW_INDENT + if header.kind == RowKind::Member { MEMBER_INDENT } else { 0 };
        let room = area.width.saturating_sub(indent + 1);
        let style = if is_current { header.style.patch(theme.accent) } else { header.style };
        canvas.text((area.x + indent, y), room, &shorten(&header.name, room), style);

        let note = width(&header.note);
        if width(&header.name).saturating_add(note).saturating_add(2) <= room {
            canvas.text((area.right() - note - 1, y), note, &header.note, theme.dim);
        }
    }

    fn draw_cell(&self, canvas: &mut Canvas<'_>, at: Point, area: Rect) {
        let theme = canvas.theme;
        canvas.target(area, self.target(at));
        let is_cursor = at == self.viewport.cursor;
        if is_cursor {
            canvas.buffer.set_style(area, theme.cursor);
        }

        let cell = self.source.cell(at).unwrap_or_default();
        let value_width = saturating_u16(cell.value.iter().map(Span::width).sum()).min(area.width);
        let x = area.x + (area.width - value_width) / 2;
        canvas.spans(Rect { x, width: value_width, ..area }, cell.value);

        let (open, close) = match (is_cursor, cell.is_selected) {
            (true, _) => (Some(Span::raw("[")), Some(Span::raw("]"))),
            (false, true) => {
                (Some(Span::styled("(", theme.marked)), Some(Span::styled(")", theme.marked)))
            }
            (false, false) => (None, None),
        };
        let marks = [
            (x.checked_sub(2), open),
            (x.checked_sub(1), cell.before),
            (Some(x + value_width), cell.after),
            (Some(x + value_width + 1), close),
        ];
        for (x, mark) in marks {
            if let (Some(x), Some(mark)) = (x, mark)
                && (area.left()..area.right()).contains(&x)
            {
                canvas.text((x, area.y), 1, &mark.content, mark.style);
            }
        }
    }

    /// Draws the rules above and below the rows, and the one after the row headers.
    fn draw_rules(&self, canvas: &mut Canvas<'_>) {
        let style = canvas.theme.frame;
        let area = self.geometry.area;
        let body = self.geometry.body();

        let divider = area.x + self.geometry.row_header;
        for y in area.top()..body.bottom() {
            canvas.text((divider, y), 1, "│", style);
        }

        let rule = "─".repeat(usize::from(area.width));
        for (y, crossing) in [(body.y - 1, "┼"), (body.bottom(), "┴")] {
            canvas.text((area.x, y), area.width, &rule, style);
            canvas.text((divider, y), 1, crossing, style);
        }
    }

    /// Writes on the rules how many rows and columns are off screen. A click moves by a page.
    fn draw_scroll_indicators(&self, canvas: &mut Canvas<'_>) {
        let Geometry { area, total, page, row_header, .. } = self.geometry;
        let body = self.geometry.body();
        let top = body.y - 1;
        let more = |hidden: usize| format!("{} more", count(hidden as u64));

        let rows = self.geometry.rows(self.viewport);
        let page_rows = page.row.cast_signed();
        if rows.start > 0 {
            let text = format!(" ↑ {} ", more(rows.start));
            draw_indicator(canvas, (area.x + 2, top), &text, -page_rows, 0);
        }
        if rows.end < total.row {
            let text = format!(" ↓ {} ", more(total.row - rows.end));
            draw_indicator(canvas, (area.x + 2, body.bottom()), &text, page_rows, 0);
        }

        let columns = self.geometry.columns(self.viewport);
        let page_columns = page.column.cast_signed();
        if columns.start > 0 {
            let text = format!(" ← {} ", more(columns.start));
            draw_indicator(canvas, (area.x + row_header + 2, top), &text, 0, -page_columns);
        }
        if columns.end < total.column {
            let text = format!(" {} → ", more(total.column - columns.end));
            let x = area.right().saturating_sub(width(&text) + 1);
            draw_indicator(canvas, (x, top), &text, 0, page_columns);
        }
    }

    /// Writes the cursor's row and column on the bottom rule, unless that would hide an indicator.
    fn draw_cursor_position(&self, canvas: &mut Canvas<'_>) {
        let Geometry { area, total, .. } = self.geometry;
        let Point { row, column } = self.viewport.cursor;
        let position = |at: usize, total: usize| {
            format!("{} of {}", count(at as u64 + 1), count(total as u64))
        };
        let text = format!(
            " row {} · column {} ",
            position(row, total.row),
            position(column, total.column)
        );

        let x = area.right().saturating_sub(width(&text) + 1);
        if x > area.x + INDICATOR_WIDTH {
            canvas.text((x, self.geometry.body().bottom()), width(&text), &text, canvas.theme.dim);
        }
    }

    fn draw_scroll_bar(&self, canvas: &mut Canvas<'_>) {
        let body = self.geometry.body();
        let total = self.geometry.total.row;
        let page = usize::from(body.height);
        if total <= page {
            return;
        }

        let length = (page * page / total).max(1);
        let start = self.viewport.first.row * (page - length) / (total - page);
        for (line, y) in (body.top()..body.bottom()).enumerate() {
            let (sign, style) = if (start..start + length).contains(&line) {
                ("┃", canvas.theme.frame_on)
            } else {
                ("│", canvas.theme.frame)
            };
            canvas.text((body.right() - 1, y), 1, sign, style);
        }
    }

    /// The target of a click that selects a cell.
    fn target(&self, at: Point) -> Target {
        let cursor = self.viewport.cursor;
        Target::Cursor {
            rows: at.row.cast_signed() - cursor.row.cast_signed(),
            columns: at.column.cast_signed() - cursor.column.cast_signed(),
        }
    }
}

/// Draws a text that moves the cursor by `rows` and `columns` when it is clicked.
fn draw_indicator(
    canvas: &mut Canvas<'_>,
    (x, y): (u16, u16),
    text: &str,
    rows: isize,
    columns: isize,
) {
    canvas.text((x, y), width(text), text, canvas.theme.key);
    canvas.target(Rect::new(x, y, width(text), 1), Target::Cursor { rows, columns });
}
fn saturating_u16(number: usize) -> u16 {
    u16::try_from(number).unwrap_or(u16::MAX)
}

/// Writes a text in the middle of the first line of a column, and leaves a gap to the next column.
fn draw_centred(canvas: &mut Canvas<'_>, area: Rect, text: &str, style: Style) {
    let shown = width(text).min(area.width.saturating_sub(NAME_GAP));
    canvas.text((area.x + (area.width - shown) / 2, area.y), shown, text, style);
}
