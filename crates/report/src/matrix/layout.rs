//! Decides which rows and columns a query shows, and in which order.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use bailiwick_model::report::matrix::query::MatrixQuery;
use bailiwick_model::report::matrix::window::HeadingKind;

use super::axis::{Axis, ColumnGrants, Grid};
use super::filter::{Filter, terms};
use crate::built_ins::UnusedBuiltIns;
use crate::cancel;

/// The rows and columns that pass the filters and switches, as indices into the grid.
pub(super) struct Layout {
    pub columns: Vec<usize>,
    /// The top-level rows.
    pub branches: Vec<Branch>,
}

/// A top-level row and its children.
pub(super) struct Branch {
    pub row: usize,
    /// The children that match the row filter.
    pub children: Vec<usize>,
    /// The children that are displayed: none if the row is folded.
    pub displayed: Vec<usize>,
    pub folded: bool,
    /// Whether the switches consider the row's own cells.
    uses_own_cells: bool,
    /// Whether the switches consider the children's cells. The cell of a resource already accounts
    /// for its endpoints, which are far more numerous, unless they can change alone.
    uses_children: bool,
}

impl Branch {
    /// The rows that decide whether the switches keep this row, and which columns they keep.
    fn deciding_rows(&self) -> impl Iterator<Item = usize> {
        let children = if self.uses_children { self.children.as_slice() } else { &[] };
        self.uses_own_cells.then_some(self.row).into_iter().chain(children.iter().copied())
    }
}

impl Layout {
    pub fn new(grid: &Grid<'_>, query: &MatrixQuery, unused: &UnusedBuiltIns) -> Self {
        let mut layout =
            Self { columns: matching_columns(grid, query), branches: matching_rows(grid, query) };
        layout.hide_unused(grid, query, unused);

        // Only output for people hides unused objects. All other output is released as it is.
        let is_for_people = *unused != UnusedBuiltIns::default();
        if is_for_people
            && query.kind.class().is_some()
            && terms(&query.column_filter).next().is_some()
        {
            layout.hide_unknown_resources(grid);
        }
        grid.columns().sort(&mut layout.columns);
        if !query.granted_only && !query.differences_only {
            return layout;
        }

        let tallies = layout.apply_switches(grid, query);
        if is_for_people && query.granted_only && query.kind.class().is_none() {
            layout.sort_by_first_grant(&tallies);
        }
        layout
    }

    /// Moves the rows that the first columns grant to the top, so that the first screen of a sparse
    /// matrix is not empty.
    fn sort_by_first_grant(&mut self, tallies: &[Tally]) {
        let first_column =
            |row: usize| tallies.get(row).and_then(|it| it.first_column).unwrap_or(usize::MAX);

        self.branches.sort_by_cached_key(|branch| branch.deciding_rows().map(first_column).min());
        for branch in &mut self.branches {
            branch.displayed.sort_by_key(|&row| first_column(row));
        }
    }

    /// Hides unused built-in objects on each axis without a filter. A section stays whole unless
    /// all of its rows are unused.
    fn hide_unused(&mut self, grid: &Grid<'_>, query: &MatrixQuery, unused: &UnusedBuiltIns) {
        let is_used = |axis: Axis<'_, '_>, index: usize| {
            axis.entry(index).is_some_and(|entry| !unused.contains(entry.kind, &entry.id))
        };
        if terms(&query.column_filter).next().is_none() {
            self.columns.retain(|&column| is_used(grid.columns(), column));
        }

        // An unused column has grants in unused rows.
        let are_columns_used = self.columns.iter().all(|&column| is_used(grid.columns(), column));
        if are_columns_used && terms(&query.row_filter).next().is_none() {
            self.branches
                .retain(|branch| branch.deciding_rows().any(|row| is_used(grid.rows(), row)));
        }
    }

    /// Hides the resources that are not in the catalogue, unless a shown column grants them.
    fn hide_unknown_resources(&mut self, grid: &Grid<'_>) {
        let rows = self.branches.iter().map(|branch| branch.row);
        let is_unknown = |row: &usize| grid.rows().entry(*row).is_some_and(|entry| entry.inactive);
        let mut hidden: BTreeSet<usize> = rows.filter(is_unknown).collect();

        let wanted = grid.want_rows(hidden.iter().copied());
        for &column in &self.columns {
            visit_cells(&grid.grants(column, &wanted), |row, _, _| {
                hidden.remove(&row);
            });
        }
        self.branches.retain(|branch| !hidden.contains(&branch.row));
    }

    /// Returns the tally of each row of the grid.
    fn apply_switches(&mut self, grid: &Grid<'_>, query: &MatrixQuery) -> Vec<Tally> {
        let wanted = grid.want_rows(
            self.branches
                .iter()
                .flat_map(|branch| branch.deciding_rows().chain(branch.displayed.iter().copied())),
        );
        let changes_only = query.differences_only && grid.is_comparison();
        let mut tallies = vec![Tally::default(); grid.rows().len()];
        let mut rows_by_column = Vec::with_capacity(self.columns.len());
        for (position, &column) in self.columns.iter().enumerate() {
            cancel::checkpoint();
            let mut rows = Vec::new();
            visit_cells(&grid.grants(column, &wanted), |row, current, earlier| {
                if (!changes_only || current != earlier)
                    && let Some(tally) = tallies.get_mut(row)
                {
                    tally.add(position, current);
                    rows.push(row);
                }
            });
            rows_by_column.push(rows);
        }

        let column_count = self.columns.len();
        let passes = |row: usize| {
            tallies.get(row).is_some_and(|tally| {
                let is_uniform = tally.cells == column_count && !tally.varies;
                tally.cells > 0 && (changes_only || !query.differences_only || !is_uniform)
            })
        };
        let mut keeps_column = vec![false; tallies.len()];
        self.branches.retain_mut(|branch| {
            branch.displayed.retain(|&row| passes(row));
            let mut is_kept = false;
            for row in branch.deciding_rows().filter(|&row| passes(row)) {
                is_kept = true;
                if let Some(keeps) = keeps_column.get_mut(row) {
                    *keeps = true;
                }
            }
            is_kept
        });
        if query.granted_only || changes_only {
            let is_kept =
                |rows: &[usize]| rows.iter().any(|&row| keeps_column.get(row) == Some(&true));
            let columns = self.columns.iter().zip(&rows_by_column);
            self.columns =
                columns.filter(|(_, rows)| is_kept(rows)).map(|(&column, _)| column).collect();
        }
        tallies
    }
}

/// The non-empty cells of a row.
#[derive(Clone, Default)]
struct Tally {
    cells: usize,
    first: Option<u64>,
    /// The position of the first cell's column, in display order.
    first_column: Option<usize>,
    varies: bool,
}

impl Tally {
    fn add(&mut self, column: usize, fingerprint: Option<u64>) {
        if self.cells == 0 {
            self.first = fingerprint;
            self.first_column = Some(column);
        }
        self.varies |= self.first != fingerprint;
        self.cells += 1;
    }
}

/// Calls `visit` with the row and both fingerprints of each cell that has a grant at either
/// revision.
fn visit_cells(
    grants: &ColumnGrants<'_, '_>,
    mut visit: impl FnMut(usize, Option<u64>, Option<u64>),
) {
    let mut earlier = grants.earlier.fingerprints().peekable();
    for (row, current) in grants.current.fingerprints() {
        let mut previous = None;
        while let Some(&(earlier_row, fingerprint)) = earlier.peek() {
            match earlier_row.cmp(&row) {
                Ordering::Less => visit(earlier_row, None, Some(fingerprint)),
                Ordering::Equal => previous = Some(fingerprint),
                Ordering::Greater => break,
            }
            earlier.next();
        }
        visit(row, Some(current), previous);
    }
    for (row, fingerprint) in earlier {
        visit(row, None, Some(fingerprint));
    }
}

fn matching_columns(grid: &Grid<'_>, query: &MatrixQuery) -> Vec<usize> {
    let columns = grid.columns();
    let filter = Filter::parse(&query.column_filter);
    let is_in_use = |index: usize| {
        let versions = [columns.current(index), columns.earlier(index)];
        versions.into_iter().flatten().any(|entry| !entry.elsewhere)
    };
    columns
        .entries()
        .inspect(|_| cancel::checkpoint())
        .filter(|&(index, entry)| is_in_use(index) && filter.matches(entry))
        .map(|(index, _)| index)
        .collect()
}

fn matching_rows(grid: &Grid<'_>, query: &MatrixQuery) -> Vec<Branch> {
    let rows = grid.rows();
    let filter = Filter::parse(&query.row_filter);
    let mut top_level = Vec::new();
    let mut children_of = vec![Vec::new(); rows.len()];
    for row in 0..rows.len() {
        match rows.parent(row).and_then(|parent| children_of.get_mut(parent)) {
            Some(children) => children.push(row),
            None => top_level.push(row),
        }
    }
    rows.sort(&mut top_level);

    // A term that names a resource does not also select the endpoints of other resources.
    let mut child_filter = Filter::parse(&query.row_filter);
    for (_, entry) in rows.entries().filter(|(_, entry)| entry.kind == HeadingKind::Resource) {
        child_filter.remove_terms_for(entry);
    }

    let changes_only = query.differences_only && grid.is_comparison();
    let branch = |row: usize| {
        let entry = rows.entry(row)?;
        let mut children = std::mem::take(children_of.get_mut(row)?);
        let matches = filter.matches(entry);
        if !matches {
            children.retain(|&child| {
                rows.entry(child).is_some_and(|child| child_filter.has_term_for(child))
            });
        }
        let uses_own_cells = matches && entry.kind != HeadingKind::Section;
        if children.is_empty() && !uses_own_cells {
            return None;
        }
        let starts_folded = query.folding.all.unwrap_or(matches && query.kind.starts_folded());
        let is_toggled = query.folding.toggled.contains(&*entry.id);
        let folded = !children.is_empty() && starts_folded != is_toggled;
        let mut displayed = if folded { Vec::new() } else { children.clone() };
        rows.sort(&mut displayed);
        let uses_children = !uses_own_cells
            || (changes_only && children.iter().any(|&child| rows.can_change_alone(child)));
        Some(Branch { row, children, displayed, folded, uses_own_cells, uses_children })
    };
    top_level.into_iter().filter_map(branch).collect()
}
