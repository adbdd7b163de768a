//! Finds the header of a matrix, which may follow titles and have two rows.

use std::cmp::Reverse;

use super::marks::{is_mark, is_tick, plain};
use super::options::MatrixOptions;
use crate::import::reading::table::grid::{Grid, GridRow};
use crate::import::recognising::matrix_headers::{EXPORT_HEADERS, Field};
use crate::import::spelling::have_same_letters;

/// How many rows are searched, since titles and legends may come first.
const SEARCH_ROWS: usize = 20;

pub(super) struct Header<'a> {
    /// The index of the first row below the header.
    pub body: usize,
    /// The last row of the header.
    pub titles: &'a GridRow,
    /// The row above it, if that groups the columns.
    pub groups: Option<&'a GridRow>,
    /// In an export: the indexes of the columns `parent`, `id` and `name`.
    pub export: Option<[usize; 3]>,
}

impl<'a> Header<'a> {
    /// Returns `None` for an empty file.
    pub fn find(grid: &'a Grid, options: &MatrixOptions) -> Option<Self> {
        let rows = || grid.rows.iter().enumerate().take(SEARCH_ROWS);
        if let Some((index, titles, export)) =
            rows().find_map(|(index, row)| Some((index, row, export_columns(row)?)))
        {
            return Some(Self { body: index + 1, titles, groups: None, export: Some(export) });
        }

        // The first column has names in every row, so it does not tell the header from the others.
        let first = rows().filter_map(|(_, row)| Some(row.filled().next()?.0)).min()?;
        let (index, row) = rows().min_by_key(|(_, row)| Reverse(score(row, first, options)))?;

        if let Some(next) = grid.rows.get(index + 1).filter(|next| subdivides(next, row, first)) {
            return Some(Self { body: index + 2, titles: next, groups: Some(row), export: None });
        }
        let previous = index.checked_sub(1).and_then(|index| grid.rows.get(index));
        let groups = previous.filter(|above| {
            above.line + 1 == row.line
                && above.filled().count() > 1
                && shares_label(above, row, first)
        });
        Some(Self { body: index + 1, titles: row, groups, export: None })
    }

    /// The header of a column. A cell that spans both rows has its text in the upper one.
    pub fn title(&self, index: usize) -> String {
        match (self.titles.text(index), self.groups) {
            ("", Some(groups)) => plain(groups.text(index)),
            (title, _) => plain(title),
        }
    }

    /// The number of columns up to the last one with a header.
    pub fn width(&self) -> usize {
        let filled = self.groups.into_iter().chain([self.titles]).flat_map(GridRow::filled);
        filled.map(|(index, _)| index + 1).max().unwrap_or_default()
    }
}

fn export_columns(row: &GridRow) -> Option<[usize; 3]> {
    let find = |name: &str| row.cells.iter().position(|title| have_same_letters(title, name));
    let [parent, id, name] = EXPORT_HEADERS.map(find);
    Some([parent?, id?, name?])
}

/// How much a row looks like a header: it has names where the other rows have marks.
fn score(row: &GridRow, first: usize, options: &MatrixOptions) -> (usize, bool) {
    let texts = row.filled().filter(|(index, _)| *index > first).map(|(_, text)| text);
    let weight = |text: &str| match Field::of(text) {
        Some(Field::Description) | None => usize::from(!is_mark(text, options)),
        Some(_) if is_tick(text) => 0,
        Some(_) => 2,
    };
    (texts.map(weight).sum(), row.filled().count() > 1)
}

/// Whether a row divides cells of the row above it, as `View` and `Edit` do below a role.
fn subdivides(row: &GridRow, above: &GridRow, first: usize) -> bool {
    let start = above.filled().map(|(index, _)| index).find(|index| *index > first);
    let continues_group = |index: usize| {
        start.is_some_and(|start| index > start)
            && ["", above.text(index - 1)].contains(&above.text(index))
    };

    (shares_label(row, above, first) || above.text(first).is_empty())
        && row.filled().all(|(_, text)| !is_tick(text))
        && row.filled().any(|(index, _)| continues_group(index))
}

/// Whether a row leaves the header of the first column to another row.
fn shares_label(row: &GridRow, other: &GridRow, first: usize) -> bool {
    let label = row.text(first);
    label.is_empty()
        || label == other.text(first)
        || (other.text(first).is_empty() && Field::of(label).is_some())
}
