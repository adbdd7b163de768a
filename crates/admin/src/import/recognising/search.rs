//! Finds the header among the first rows of a file or sheet.

use std::cmp::Reverse;

use csv::StringRecord;

use super::columns::Column;
use super::header::Header;
use super::layout::Layout;
use crate::import::limits::{COLUMNS_MAX, ROW_BYTES_MAX};

/// How many rows are searched, since reports often have a title above the header.
const SEARCH_ROWS: usize = 20;
/// The number of words from which a row counts as a header rather than as a title.
const WORDS_MAX: usize = 3;

/// A candidate for the header row.
pub(crate) struct Candidate {
    /// The number of its cells, including blank ones at its end.
    pub width: usize,
    pub header: Header,
}

impl Candidate {
    /// Lower is better. Of invalid rows, one with several known columns is more likely the header
    /// than a title is, and otherwise one with several words that could name columns.
    pub fn rank(&self) -> (usize, bool, Reverse<usize>, u64) {
        let Header { errors, indexes, line, names, .. } = &self.header;
        let is_unknown = !errors.is_empty() && indexes.len() < 2;
        let words = if is_unknown { count_column_names(names) } else { 0 };
        (errors.len(), errors.is_empty() || is_unknown, Reverse(words), *line)
    }
}

/// Counts the words that could name columns, up to [`WORDS_MAX`].
fn count_column_names(cells: &[String]) -> usize {
    // The row may have been split at the wrong delimiter.
    let words = cells.iter().flat_map(|cell| cell.split([';', '\t', '|', ',']));
    words.filter(|word| could_name_column(word)).take(WORDS_MAX).count()
}

fn could_name_column(word: &str) -> bool {
    word.starts_with(char::is_alphabetic) && !word.contains(|c: char| c.is_numeric() || c == '@')
}

/// Looks for the first row that has all required columns, or else the one that comes closest.
pub(crate) struct HeaderSearch<'a> {
    columns: &'static [Column],
    layout: &'a Layout,
    best: Option<Candidate>,
    seen: usize,
}

impl<'a> HeaderSearch<'a> {
    pub fn new(columns: &'static [Column], layout: &'a Layout) -> Self {
        Self { columns, layout, best: None, seen: 0 }
    }

    /// Considers the next row. Returns whether to continue the search.
    pub fn consider(&mut self, line: u64, row: &StringRecord) -> bool {
        if row.as_slice().len() > ROW_BYTES_MAX && self.best.is_some() {
            return false;
        }

        let mut names: Vec<String> =
            row.iter().take(COLUMNS_MAX).map(|name| name.trim().to_owned()).collect();
        names.truncate(names.iter().rposition(|name| !name.is_empty()).map_or(0, |last| last + 1));

        if names.iter().any(|name| name.contains(char::is_alphanumeric)) {
            let header = Header::new(line, names, self.columns, self.layout);
            let candidate = Candidate { width: row.len(), header };
            if self.best.as_ref().is_none_or(|best| candidate.rank() < best.rank()) {
                self.best = Some(candidate);
            }
            self.seen += 1;
        }

        let is_found = self.best.as_ref().is_some_and(|best| best.header.errors.is_empty());
        self.seen < SEARCH_ROWS && !is_found
    }

    /// The best row; `None` if no row has a letter or a digit.
    pub fn finish(self) -> Option<Candidate> {
        self.best
    }
}
