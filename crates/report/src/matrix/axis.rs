//! The rows and columns of a matrix, merged across the two revisions of a comparison.

use bailiwick_model::name::sort_key;
use bailiwick_model::report::matrix::window::{Heading, HeadingChange};

use super::grants::Grants;
use super::sheet::{Entry, Map, Sheet};

/// A matrix at the current revision and, in a comparison, at an earlier one.
pub(super) struct Grid<'a> {
    pub current: Sheet<'a>,
    pub earlier: Option<Sheet<'a>>,
    columns: Merge,
    rows: Merge,
}

/// How an axis of the earlier sheet maps to the grid. The current sheet's entries keep their
/// indices, and those that exist only in the earlier sheet follow them.
#[derive(Default)]
struct Merge {
    /// For each index in the grid: the index in the earlier sheet.
    to_earlier: Vec<Option<usize>>,
    /// For each index in the earlier sheet: the index in the grid.
    from_earlier: Vec<usize>,
}

impl Merge {
    fn new(current: &[Entry<'_>], earlier: &[Entry<'_>]) -> Self {
        let mut merge = Self { to_earlier: vec![None; current.len()], from_earlier: Vec::new() };
        if earlier.is_empty() {
            return merge;
        }
        let indices: Map<_, _> = current
            .iter()
            .enumerate()
            .map(|(index, entry)| ((entry.kind, &*entry.id), index))
            .collect();
        for (earlier_index, entry) in earlier.iter().enumerate() {
            let index = indices.get(&(entry.kind, &*entry.id)).copied();
            merge.from_earlier.push(index.unwrap_or(merge.to_earlier.len()));
            match index.and_then(|index| merge.to_earlier.get_mut(index)) {
                Some(slot) => *slot = Some(earlier_index),
                None => merge.to_earlier.push(Some(earlier_index)),
            }
        }
        merge
    }
}

/// The rows or the columns of a grid.
#[derive(Clone, Copy)]
pub(super) struct Axis<'g, 'a> {
    current: &'g [Entry<'a>],
    earlier: Option<&'g [Entry<'a>]>,
    merge: &'g Merge,
}

impl<'g, 'a> Axis<'g, 'a> {
    pub fn len(self) -> usize {
        self.merge.to_earlier.len()
    }

    /// The entry at the current revision.
    pub fn current(self, index: usize) -> Option<&'g Entry<'a>> {
        self.current.get(index)
    }

    /// The entry at the earlier revision.
    pub fn earlier(self, index: usize) -> Option<&'g Entry<'a>> {
        self.earlier?.get(self.earlier_index(index)?)
    }

    /// The latest version of an entry.
    pub fn entry(self, index: usize) -> Option<&'g Entry<'a>> {
        self.current(index).or_else(|| self.earlier(index))
    }

    /// The latest version of every entry, with its index.
    pub fn entries(self) -> impl Iterator<Item = (usize, &'g Entry<'a>)> {
        (0..self.len()).filter_map(move |index| Some((index, self.entry(index)?)))
    }

    pub fn parent(self, index: usize) -> Option<usize> {
        match self.current(index) {
            Some(entry) => entry.parent,
            None => self.merge.from_earlier.get(self.earlier(index)?.parent?).copied(),
        }
    }

    /// Whether an endpoint's cells can change while those of its resource do not: it is open to
    /// all, or it was added, removed, moved or given other requirements between the revisions.
    pub fn can_change_alone(self, index: usize) -> bool {
        let (Some(current), Some(earlier)) = (self.current(index), self.earlier(index)) else {
            return true;
        };
        let earlier_parent = earlier.parent.and_then(|parent| self.merge.from_earlier.get(parent));
        current.open
            || earlier.open
            || current.needs != earlier.needs
            || current.parent != earlier_parent.copied()
    }

    pub fn heading(self, index: usize) -> Heading {
        let change = match (self.current(index), self.earlier(index)) {
            (None, _) => Some(HeadingChange::Removed),
            (Some(_), None) if self.earlier.is_some() => Some(HeadingChange::Added),
            (Some(_), _) => None,
        };
        let parent = self.parent(index).and_then(|parent| self.entry(parent));
        Heading {
            change,
            parent: parent.map(|parent| parent.id.to_string()),
            ..self.entry(index).map(Entry::heading).unwrap_or_default()
        }
    }

    /// Sorts indices into display order.
    pub fn sort(self, indices: &mut [usize]) {
        indices.sort_by_cached_key(|&index| {
            let entry = self.entry(index)?;
            Some((entry.rank, sort_key(entry.sort_text.unwrap_or(&entry.name)), &entry.id))
        });
    }

    fn earlier_index(self, index: usize) -> Option<usize> {
        *self.merge.to_earlier.get(index)?
    }
}

/// The rows whose grants are needed, in the form that [`Grants`] takes for each sheet.
pub(super) struct WantedRows {
    current: Vec<Option<usize>>,
    earlier: Vec<Option<usize>>,
}

/// The grants of a column at both revisions. Either is empty if the column does not exist then.
pub(super) struct ColumnGrants<'a, 'w> {
    pub current: Grants<'a, 'w>,
    pub earlier: Grants<'a, 'w>,
}

impl<'a> Grid<'a> {
    pub fn new(current: Sheet<'a>, earlier: Option<Sheet<'a>>) -> Self {
        let (earlier_columns, earlier_rows) = match &earlier {
            Some(sheet) => (sheet.columns.as_slice(), sheet.rows.as_slice()),
            None => Default::default(),
        };
        let columns = Merge::new(&current.columns, earlier_columns);
        let rows = Merge::new(&current.rows, earlier_rows);
        Self { current, earlier, columns, rows }
    }

    pub fn is_comparison(&self) -> bool {
        self.earlier.is_some()
    }

    pub fn columns(&self) -> Axis<'_, 'a> {
        let earlier = self.earlier.as_ref().map(|sheet| sheet.columns.as_slice());
        Axis { current: &self.current.columns, earlier, merge: &self.columns }
    }

    pub fn rows(&self) -> Axis<'_, 'a> {
        let earlier = self.earlier.as_ref().map(|sheet| sheet.rows.as_slice());
        Axis { current: &self.current.rows, earlier, merge: &self.rows }
    }

    /// Selects the rows whose grants [`Self::grants`] returns.
    pub fn want_rows(&self, rows: impl IntoIterator<Item = usize>) -> WantedRows {
        let mut wanted = WantedRows {
            current: vec![None; self.current.rows.len()],
            earlier: vec![None; self.rows.from_earlier.len()],
        };
        for row in rows {
            let earlier = self.rows().earlier_index(row);
            let earlier = earlier.and_then(|index| wanted.earlier.get_mut(index));
            for slot in wanted.current.get_mut(row).into_iter().chain(earlier) {
                *slot = Some(row);
            }
        }
        wanted
    }

    pub fn grants<'w>(&self, column: usize, wanted: &'w WantedRows) -> ColumnGrants<'a, 'w> {
        let collect = |sheet: Option<&Sheet<'a>>, column: Option<usize>, wanted| {
            let mut grants = Grants::new(wanted);
            if let (Some(sheet), Some(column)) = (sheet, column)
                && let Some((_, cells)) = &sheet.content
                && column < sheet.columns.len()
            {
                cells.collect(column, &mut grants);
                grants.finish();
            }
            grants
        };
        let earlier_column = self.columns().earlier_index(column);
        ColumnGrants {
            current: collect(Some(&self.current), Some(column), wanted.current.as_slice()),
            earlier: collect(self.earlier.as_ref(), earlier_column, wanted.earlier.as_slice()),
        }
    }
}
