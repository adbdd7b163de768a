//! A list in the console: the few pages around the cursor that are loaded, out of perhaps a million
//! rows.
//!
//! Invariants: the cursor is on a row unless there are none; the loaded rows are contiguous, and in
//! the node's order unless the whole list is loaded; of a longer one, no more than
//! `LOADED_ROWS_MAX` are loaded, or a page if that is more.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::name::search_form;
use bailiwick_policy::report::list::{Anchor, Item, List, ListQuery, Window};

/// Rows asked for at once.
pub const PAGE_ROWS: usize = 100;
/// Maximum number of rows kept. Beyond it, the rows farthest from the cursor are dropped.
const LOADED_ROWS_MAX: usize = 600;
/// A list of up to this many rows is loaded whole, and can be sorted by its columns. The length of
/// a list is unknown before its first read, so that read always asks for this many rows.
const WHOLE_ROWS: usize = PAGE_ROWS_MAX;
/// Distance from the edge, in rows, at which the cursor causes the next page to be loaded.
const MARGIN_ROWS: usize = 40;

/// Where the rows of a page go.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Seek {
    /// They replace all rows, from the start of the list.
    Start,
    /// They replace all rows, up to the end of the list. The cursor goes to the last one.
    End,
    /// They replace all rows, from the first loaded one. The cursor stays on its row, or goes to
    /// the next one that is left.
    Again,
    /// They go before the first loaded row.
    Before,
    /// They go after the last loaded row.
    After,
}

#[derive(Clone, Debug)]
pub struct Listing {
    /// What is listed, and what text it is filtered by.
    pub query: ListQuery,
    pub rows: Vec<Item>,
    /// Whether the rows of the query are still to come. Until then those of an earlier one are
    /// shown.
    is_outdated: bool,
    pub more_before: bool,
    pub more_after: bool,
    /// The number of rows in the whole list, if the cluster reports it.
    pub total: Option<u64>,
    /// The number of rows before the first loaded one, if known.
    offset: Option<u64>,
    pub cursor: usize,
    /// The first row on the screen.
    pub top: usize,
    /// Where the rows of the read in progress go.
    seeking: Option<Seek>,
    /// The edge of the list that the cursor goes to, if its rows are to be read first.
    wanted: Option<Seek>,
    /// The column that the list is sorted by, and whether backwards.
    pub order: (usize, bool),
}

impl Listing {
    /// Creates a list that hasn't been asked for.
    pub fn new(query: ListQuery) -> Self {
        Self {
            query,
            rows: Vec::new(),
            is_outdated: true,
            more_before: false,
            more_after: false,
            total: None,
            offset: None,
            cursor: 0,
            top: 0,
            seeking: None,
            wanted: None,
            order: (0, false),
        }
    }

    /// Changes what is listed. If `keep_rows` is true, the old rows stay on the screen until the
    /// new ones arrive.
    pub fn set_query(&mut self, query: &ListQuery, keep_rows: bool) {
        if self.query == *query {
            return;
        }

        if !keep_rows {
            *self = Self { order: self.order, ..Self::new(query.clone()) };
        }
        self.is_outdated = true;
        self.seeking = None;
        self.wanted = None;
        self.query.clone_from(query);
    }

    /// The row under the cursor.
    pub fn current(&self) -> Option<&Item> {
        self.rows.get(self.cursor)
    }

    /// The position of the cursor in the whole list, from 1, if known.
    pub fn position(&self) -> Option<u64> {
        let offset = self.offset.filter(|_| !self.rows.is_empty())?;
        Some(offset + self.cursor as u64 + 1)
    }

    /// Whether all rows of the list are loaded.
    pub fn is_whole(&self) -> bool {
        !self.is_outdated && !self.more_before && !self.more_after
    }

    /// The query for the page that must be read now, if any. `is_due` says that the loaded rows
    /// have aged. After a read `has_failed`, the next one waits until it is due.
    pub fn next_query(&mut self, is_due: bool, has_failed: bool) -> Option<ListQuery> {
        // A jump to an edge replaces the read in progress.
        let seek = self.wanted.take().or_else(|| self.needed_seek(is_due, has_failed))?;
        self.seeking = Some(seek);

        let (anchor, limit) = self.anchor_and_limit(seek);
        Some(ListQuery { anchor, limit, ..self.query.clone() })
    }

    /// The most urgent read: the first page, then a page near the cursor, then a refresh.
    fn needed_seek(&self, is_due: bool, has_failed: bool) -> Option<Seek> {
        let is_backing_off = has_failed && !is_due;
        if self.seeking.is_some() || is_backing_off {
            return None;
        }

        let margin = MARGIN_ROWS.min(self.query.limit / 2);
        if self.is_outdated {
            Some(Seek::Start)
        } else if self.more_after && self.cursor + margin >= self.rows.len() {
            Some(Seek::After)
        } else if self.more_before && self.cursor < margin {
            Some(Seek::Before)
        } else if is_due {
            Some(Seek::Again)
        } else {
            None
        }
    }

    /// Where a read starts, and how many rows it asks for.
    fn anchor_and_limit(&self, seek: Seek) -> (Anchor, usize) {
        let page_rows = self.query.limit;
        let loaded_rows = self.rows.len().max(page_rows);

        // A read from the start tries to get the whole list, unless the query asks for a short page
        // or the first rows of the list have already been dropped.
        let is_known_to_be_long = self.more_before && !self.is_outdated;
        let initial_rows =
            if page_rows < PAGE_ROWS || is_known_to_be_long { page_rows } else { WHOLE_ROWS };

        let first_key = || self.rows.first().map(Item::key);
        let last_key = || self.rows.last().map(Item::key);
        match seek {
            Seek::Start => (Anchor::Start, initial_rows),
            Seek::End => (Anchor::End, page_rows),
            Seek::Again if self.more_before => {
                (first_key().map_or(Anchor::Start, Anchor::From), loaded_rows)
            }
            Seek::Again if self.more_after => (Anchor::Start, loaded_rows),
            Seek::Again => (Anchor::Start, initial_rows),
            Seek::Before => (first_key().map_or(Anchor::End, Anchor::Before), page_rows),
            Seek::After => (last_key().map_or(Anchor::Start, Anchor::After), page_rows),
        }
    }

    /// Stores the result of the read in progress. `window` is `None` if the read has failed.
    pub fn on_page(&mut self, window: Option<Window>) {
        let Some(seek) = self.seeking.take() else { return };
        let Some(window) = window else { return };
        let total = window.total;

        let old_rows = std::mem::take(&mut self.rows);
        self.merge_page(seek, window, &old_rows);
        self.evict_distant_rows(seek, old_rows.len());
        self.restore_position(seek, &old_rows, total);

        self.is_outdated = false;
        self.total = total.or_else(|| self.is_whole().then_some(self.rows.len() as u64));
        self.cursor = self.cursor.min(self.rows.len().saturating_sub(1));
    }

    /// Sets the rows to a new page, joined with the old rows if the page is adjacent to them.
    fn merge_page(&mut self, seek: Seek, window: Window, old_rows: &[Item]) {
        match seek {
            Seek::Before => {
                self.rows = window.items;
                self.rows.extend_from_slice(old_rows);
                self.more_before = window.more_before;
            }
            Seek::After => {
                self.rows = old_rows.to_vec();
                self.rows.extend(window.items);
                self.more_after = window.more_after;
            }
            Seek::Start | Seek::End | Seek::Again => {
                self.rows = window.items;
                self.more_before = window.more_before;
                self.more_after = window.more_after;
            }
        }
    }

    /// Drops the rows farthest from the cursor, if the list is too long to be loaded whole.
    fn evict_distant_rows(&mut self, seek: Seek, old_len: usize) {
        let rows_max =
            if seek == Seek::Start { self.query.limit } else { LOADED_ROWS_MAX.max(old_len) };
        let is_partial = self.more_before || self.more_after;
        if !is_partial || self.rows.len() <= rows_max {
            return;
        }

        if seek == Seek::After {
            // The row under the cursor is never dropped.
            let excess = self.rows.len() - rows_max;
            self.rows.drain(..excess.min(self.cursor));
            self.more_before = true;
        } else {
            self.rows.truncate(rows_max);
            self.more_after = true;
        }
    }

    /// Updates the cursor, the scroll position and the offset, which still refer to `old_rows`. The
    /// cursor may end up beyond the last row.
    fn restore_position(&mut self, seek: Seek, old_rows: &[Item], total: Option<u64>) {
        let old_cursor = self.cursor;
        match seek {
            Seek::Start => {
                self.cursor = self.initial_cursor(old_rows.get(old_cursor));
                self.top = 0;
            }
            Seek::End => {
                self.cursor = self.rows.len();
                self.offset = total.map(|total| total.saturating_sub(self.rows.len() as u64));
            }
            Seek::Again => self.cursor = self.follow_cursor(old_rows),
            Seek::Before | Seek::After => {
                // The cursor stays on its row, and the row stays on its line of the screen.
                self.cursor = self.follow_cursor(old_rows);
                self.top = (self.top + self.cursor).saturating_sub(old_cursor);
                self.offset = self
                    .offset
                    .map(|offset| (offset + old_cursor as u64).saturating_sub(self.cursor as u64));
            }
        }

        if !self.more_before {
            self.offset = Some(0);
        }
    }

    /// Whether the wanted rows aren't loaded yet, and a read for them is in progress.
    pub fn is_expected(&self) -> bool {
        self.seeking.is_some_and(|seek| {
            self.is_outdated || self.rows.is_empty() || matches!(seek, Seek::Start | Seek::End)
        })
    }

    /// Moves the cursor within the loaded rows. At their edge it stops until the next page has
    /// come.
    pub fn step(&mut self, delta: isize) {
        let last = self.rows.len().saturating_sub(1);
        self.cursor = self.cursor.saturating_add_signed(delta).min(last);
    }

    /// Moves the cursor to the row with this key, if it is loaded.
    pub fn go_to(&mut self, key: &str) {
        self.cursor = self.index_of(key).unwrap_or(self.cursor);
    }

    /// Moves the cursor to the first row or the last, of the whole list.
    pub fn go_to_edge(&mut self, first: bool) {
        if first && self.more_before {
            self.wanted = Some(Seek::Start);
        } else if !first && self.more_after {
            self.wanted = Some(Seek::End);
        } else {
            self.step(if first { isize::MIN } else { isize::MAX });
        }
    }

    /// The new index of the row that was under the cursor. If that row is gone, the nearest
    /// remaining row after it is used, or else the nearest before it.
    fn follow_cursor(&self, old_rows: &[Item]) -> usize {
        let indices: BTreeMap<String, usize> = self.rows.iter().map(Item::key).zip(0..).collect();
        let (before, after) = old_rows.split_at(self.cursor.min(old_rows.len()));
        after
            .iter()
            .chain(before.iter().rev())
            .find_map(|row| indices.get(&row.key()).copied())
            .unwrap_or(self.cursor)
    }

    /// The rows from the one with this key to the cursor, whichever comes first; none if that row
    /// isn't loaded.
    pub fn range_from(&self, key: &str) -> Option<RangeInclusive<usize>> {
        let start = self.index_of(key)?;
        Some(start.min(self.cursor)..=start.max(self.cursor))
    }

    fn index_of(&self, key: &str) -> Option<usize> {
        self.rows.iter().position(|row| row.key() == key)
    }

    /// Where the cursor goes when the list is read from its start: to the row whose key matches the
    /// filter text best. If the filter was cleared, the cursor stays on its row.
    fn initial_cursor(&self, old_row: Option<&Item>) -> usize {
        let text = search_form(match self.query.list.as_selection() {
            Some((List::Users, selector)) => selector,
            _ => &self.query.text,
        });

        if text.is_empty() {
            return old_row
                .filter(|_| self.is_outdated)
                .and_then(|row| self.index_of(&row.key()))
                .unwrap_or(0);
        }

        // `false` sorts first: an exact match beats a prefix, which beats a substring.
        let rank = |row: &Item| {
            let key = search_form(&row.key());
            (key != text, !key.starts_with(&text), !key.contains(&text))
        };
        self.rows.iter().enumerate().min_by_key(|(_, row)| rank(row)).map_or(0, |(index, _)| index)
    }
}
