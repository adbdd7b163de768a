//! Computes the headings and cells of a window, within the size limits.

use bailiwick_model::limits::{MATRIX_WINDOW_BYTES_MAX, MATRIX_WINDOW_CELLS_MAX, PAGE_ROWS_MAX};
use bailiwick_model::report::matrix::query::MatrixQuery;
use bailiwick_model::report::matrix::window::{
    Access, CellValue, Editability, Fraction, Heading, HeadingKind, MatrixCell, MatrixRow,
    MatrixWindow,
};

use super::axis::{ColumnGrants, Grid};
use super::grants::Grants;
use super::layout::Branch;
use super::sheet::Sheet;

/// Upper estimates of encoded sizes, without the text that each item contains.
const HEADING_BYTES: usize = 250;
const CELL_BYTES: usize = 100;
const SOURCE_BYTES: usize = 130;
const PLACE_BYTES: usize = 30;

/// A displayed row.
#[derive(Clone, Copy)]
struct Line<'l> {
    row: usize,
    /// `None` for a child.
    branch: Option<&'l Branch>,
}

impl<'l> Line<'l> {
    fn children(self) -> &'l [usize] {
        self.branch.map_or(&[], |branch| &branch.children)
    }
}

/// The columns that a query asks for, up to the most that a window can have.
pub(super) fn requested_columns<'c, T>(all: &'c [T], query: &MatrixQuery) -> &'c [T] {
    let rest = all.get(query.columns.offset..).unwrap_or_default();
    rest.get(..query.columns.count.min(PAGE_ROWS_MAX)).unwrap_or(rest)
}

/// Fills a window. `columns` are the [`requested_columns`] of the `column_total` in the layout.
pub(super) fn window(
    grid: &Grid<'_>,
    branches: &[Branch],
    columns: &[usize],
    column_total: usize,
    query: &MatrixQuery,
) -> MatrixWindow {
    let all_lines = branches.iter().flat_map(|branch| {
        let children = branch.displayed.iter().map(|&row| Line { row, branch: None });
        std::iter::once(Line { row: branch.row, branch: Some(branch) }).chain(children)
    });
    let mut window = MatrixWindow {
        column_offset: query.columns.offset,
        row_offset: query.rows.offset,
        column_total,
        row_total: all_lines.clone().count(),
        ..MatrixWindow::default()
    };
    let row_limit = PAGE_ROWS_MAX.min(MATRIX_WINDOW_CELLS_MAX / columns.len().max(1));
    let lines: Vec<Line<'_>> =
        all_lines.skip(query.rows.offset).take(query.rows.count.min(row_limit)).collect();
    let wanted = grid
        .want_rows(lines.iter().flat_map(|line| line.children().iter().copied().chain([line.row])));

    // Columns are added while their headings and the first row fit, and then rows while they fit.
    let mut bytes = 0;
    let mut grants = Vec::new();
    for &column in columns {
        let heading = grid.columns().heading(column);
        let granted = grid.grants(column, &wanted);
        bytes += heading_bytes(&heading);
        if let Some(&line) = lines.first() {
            bytes += cell_bytes(&cell(grid, column, &granted, line, query.complete));
        }
        if bytes > MATRIX_WINDOW_BYTES_MAX && !grants.is_empty() {
            break;
        }
        window.columns.push(heading);
        grants.push((column, granted));
    }
    let mut bytes: usize = window.columns.iter().map(heading_bytes).sum();
    for line in lines {
        let heading = Heading {
            children: line.children().len(),
            folded: line.branch.is_some_and(|branch| branch.folded),
            revision: None,
            ..grid.rows().heading(line.row)
        };
        let cells: Vec<MatrixCell> = grants
            .iter()
            .map(|(column, granted)| cell(grid, *column, granted, line, query.complete))
            .collect();
        bytes += heading_bytes(&heading) + cells.iter().map(cell_bytes).sum::<usize>();
        if bytes > MATRIX_WINDOW_BYTES_MAX && !window.rows.is_empty() {
            break;
        }
        window.rows.push(MatrixRow { heading, cells });
    }
    window
}

fn cell(
    grid: &Grid<'_>,
    column: usize,
    grants: &ColumnGrants<'_, '_>,
    line: Line<'_>,
    complete: bool,
) -> MatrixCell {
    let is_section =
        grid.rows().entry(line.row).is_some_and(|row| row.kind == HeadingKind::Section);
    let value = |sheet: &Sheet<'_>, grants: &Grants<'_, '_>| match &sheet.content {
        Some(_) if is_section => summary(grants, line.children()),
        Some((context, _)) => grants.value(context, line.row, complete),
        None => CellValue::default(),
    };

    let has_changed =
        |&row: &usize| grants.current.fingerprint(row) != grants.earlier.fingerprint(row);
    let earlier = match &grid.earlier {
        Some(sheet) if has_changed(&line.row) || line.children().iter().any(has_changed) => {
            Some(Box::new(value(sheet, &grants.earlier)))
        }
        Some(_) | None => None,
    };

    MatrixCell {
        value: value(&grid.current, &grants.current),
        earlier,
        edit: editability(&grid.current, column, line.row),
    }
}

fn summary(grants: &Grants<'_, '_>, children: &[usize]) -> CellValue {
    let count = children.iter().filter(|&&child| grants.access(child) != Access::None).count();
    if count == 0 {
        return CellValue::default();
    }
    CellValue {
        access: Access::Summary(Fraction { count, of: children.len() }),
        ..CellValue::default()
    }
}

fn editability(sheet: &Sheet<'_>, column: usize, row: usize) -> Editability {
    let (Some(column_entry), Some(row_entry), Some((_, cells))) =
        (sheet.columns.get(column), sheet.rows.get(row), &sheet.content)
    else {
        return Editability::Removed;
    };
    if row_entry.kind == HeadingKind::Section {
        return Editability::Derived;
    }
    match cells.editability(column, row) {
        Editability::Direct | Editability::NotOffered if column_entry.built_in => {
            Editability::BuiltIn
        }
        editability => editability,
    }
}

fn heading_bytes(heading: &Heading) -> usize {
    let parent = heading.parent.as_ref().map_or(0, String::len);
    HEADING_BYTES + heading.id.len() + heading.name.len() + heading.description.len() + parent
}

fn cell_bytes(cell: &MatrixCell) -> usize {
    let mut bytes = 0;
    for value in cell.earlier.as_deref().into_iter().chain([&cell.value]) {
        bytes += CELL_BYTES;
        for source in &value.sources {
            bytes += SOURCE_BYTES + source.id.len() + source.name.len();
            for place in &source.places {
                bytes += PLACE_BYTES + place.place.code().len() + place.name.len();
            }
        }
    }
    bytes
}
