//! A list in the console: the few pages around the cursor that are loaded, out of perhaps a million
//! rows.
//!
//! Invariants: the cursor is on a row unless there are none; the loaded rows are contiguous, and in
//! the order of their keys unless the whole list is loaded; of a longer one, no more than
//! `ROWS_HELD_MAX` are loaded, or a page if that is more.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::name::fold;
use bailiwick_policy::report::list::{Anchor, Item, List, ListQuery, Window};

/// Rows asked for at once.
pub const PAGE_ROWS: usize = 100;
/// Maximum number of rows kept. Beyond it, the rows farthest from the cursor are dropped.
const ROWS_HELD_MAX: usize = 600;
/// A list of up to this many rows is loaded whole, and can be sorted by its columns. Whether a list
/// is longer, only the answer tells: so this many rows are asked for at first, though a page of a
/// longer list is enough.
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
    outdated: bool,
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
            outdated: true,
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

    /// Changes what is listed. If `stays` is true, the rows stay on the screen until the new ones
    /// come.
    pub fn aim(&mut self, query: &ListQuery, stays: bool) {
        if self.query == *query {
            return;
        }
        if !stays {
            *self = Self { order: self.order, ..Self::new(query.clone()) };
        }
        (self.outdated, self.seeking, self.wanted) = (true, None, None);
        self.query.clone_from(query);
    }

    /// The row under the cursor.
    pub fn current(&self) -> Option<&Item> {
        self.rows.get(self.cursor)
    }

    /// The place of the cursor in the whole list, from 1, if known.
    pub fn position(&self) -> Option<u64> {
        let offset = self.offset.filter(|_| !self.rows.is_empty())?;
        Some(offset + self.cursor as u64 + 1)
    }

    /// Whether all rows of the list are loaded.
    pub fn is_whole(&self) -> bool {
        !self.outdated && !self.more_before && !self.more_after
    }

    /// The query for the page that must be read now, if any. `due` says that the loaded rows have
    /// aged, `failed` that the last read has failed: the next one then waits until it is due.
    pub fn next_query(&mut self, due: bool, failed: bool) -> Option<ListQuery> {
        let page = self.query.limit;
        let margin = MARGIN_ROWS.min(page / 2);
        let may = due || !failed;
        let seek = match self.wanted.take() {
            Some(wanted) => wanted,
            None if self.seeking.is_some() => return None,
            None if may && self.outdated => Seek::Start,
            None if may && self.more_after && self.cursor + margin >= self.rows.len() => {
                Seek::After
            }
            None if may && self.more_before && self.cursor < margin => Seek::Before,
            None if due => Seek::Again,
            None => return None,
        };
        let first = || self.rows.first().map(Item::key);
        // A list whose first rows had to be dropped is too long.
        let is_long = self.more_before && !self.outdated;
        let whole = if page < PAGE_ROWS || is_long { page } else { WHOLE_ROWS };
        let held = self.rows.len().max(page);
        let (anchor, limit) = match seek {
            Seek::Start => (Anchor::Start, whole),
            Seek::End => (Anchor::End, page),
            Seek::Again if self.more_before => (first().map_or(Anchor::Start, Anchor::From), held),
            Seek::Again => (Anchor::Start, if self.more_after { held } else { whole }),
            Seek::Before => (first().map_or(Anchor::End, Anchor::Before), page),
            Seek::After => {
                (self.rows.last().map(Item::key).map_or(Anchor::Start, Anchor::After), page)
            }
        };
        self.seeking = Some(seek);
        Some(ListQuery { anchor, limit, ..self.query.clone() })
    }

    /// Takes in the rows of the read in progress; none if it has failed.
    pub fn on_page(&mut self, window: Option<Window>) {
        let (Some(seek), Some(window)) = (self.seeking.take(), window) else { return };
        let (shown, was) = (std::mem::take(&mut self.rows), self.cursor);
        (self.rows, self.more_before, self.more_after) = match seek {
            Seek::Before => {
                ([window.items, shown.clone()].concat(), window.more_before, self.more_after)
            }
            Seek::After => {
                ([shown.clone(), window.items].concat(), self.more_before, window.more_after)
            }
            Seek::Start | Seek::End | Seek::Again => {
                (window.items, window.more_before, window.more_after)
            }
        };
        // A list that is too long to be loaded whole loses the rows farthest from the cursor.
        let held_max =
            if seek == Seek::Start { self.query.limit } else { ROWS_HELD_MAX.max(shown.len()) };
        if self.rows.len() > held_max && (self.more_before || self.more_after) {
            let over = self.rows.len() - held_max;
            if seek == Seek::After {
                self.rows.drain(..over.min(was));
                self.more_before = true;
            } else {
                self.rows.truncate(held_max);
                self.more_after = true;
            }
        }
        match seek {
            Seek::Start => (self.cursor, self.top) = (self.first_place(shown.get(was)), 0),
            Seek::End => {
                self.cursor = self.rows.len();
                self.offset =
                    window.total.map(|total| total.saturating_sub(self.rows.len() as u64));
            }
            Seek::Again => self.cursor = self.place_after(&shown),
            Seek::Before | Seek::After => {
                // The cursor stays on its row, and that in its place on the screen.
                self.cursor = self.place_after(&shown);
                self.top = (self.top + self.cursor).saturating_sub(was);
                self.offset = self
                    .offset
                    .map(|offset| (offset + was as u64).saturating_sub(self.cursor as u64));
            }
        }
        if !self.more_before {
            self.offset = Some(0);
        }
        self.outdated = false;
        self.total = window.total.or_else(|| self.is_whole().then_some(self.rows.len() as u64));
        self.step(0);
    }

    /// Whether the wanted rows aren't loaded yet, and a read for them is in progress.
    pub fn is_expected(&self) -> bool {
        self.seeking.is_some_and(|seek| {
            self.outdated || self.rows.is_empty() || matches!(seek, Seek::Start | Seek::End)
        })
    }

    /// Moves the cursor within the loaded rows. At their edge it stops until the next page has
    /// come.
    pub fn step(&mut self, by: isize) {
        let last = self.rows.len().saturating_sub(1);
        self.cursor = self.cursor.saturating_add_signed(by).min(last);
    }

    /// Moves the cursor to the row with this key, if it is loaded.
    pub fn go_to(&mut self, key: &str) {
        self.cursor = self.place_of(key).unwrap_or(self.cursor);
    }

    /// Moves the cursor to the first row or the last, of the whole list.
    pub fn go_to_edge(&mut self, first: bool) {
        let (more, seek, by) = if first {
            (self.more_before, Seek::Start, isize::MIN)
        } else {
            (self.more_after, Seek::End, isize::MAX)
        };
        if more {
            self.wanted = Some(seek);
        } else {
            self.step(by);
        }
    }

    /// The place of the row that was under the cursor. If it is gone: of the next one, in the order
    /// in which the rows were shown, that is still there, else of the one before.
    fn place_after(&self, shown: &[Item]) -> usize {
        let places: BTreeMap<String, usize> = self.rows.iter().map(Item::key).zip(0..).collect();
        let (before, after) = shown.split_at(self.cursor.min(shown.len()));
        after
            .iter()
            .chain(before.iter().rev())
            .find_map(|row| places.get(&row.key()).copied())
            .unwrap_or(self.cursor)
    }

    /// The rows from the one with this key to the cursor, whichever comes first; none if that row
    /// isn't loaded.
    pub fn range_from(&self, key: &str) -> Option<RangeInclusive<usize>> {
        let start = self.place_of(key)?;
        Some(start.min(self.cursor)..=start.max(self.cursor))
    }

    fn place_of(&self, key: &str) -> Option<usize> {
        self.rows.iter().position(|row| row.key() == key)
    }

    /// Where the cursor goes when the list is read from its start: to the row whose key matches the
    /// filter text best. If the filter was cleared, the cursor stays on its row.
    fn first_place(&self, here: Option<&Item>) -> usize {
        let text = fold(match self.query.list.as_selection() {
            Some((List::Users, selector)) => selector,
            _ => &self.query.text,
        });
        if text.is_empty() {
            return here
                .filter(|_| self.outdated)
                .and_then(|row| self.place_of(&row.key()))
                .unwrap_or(0);
        }
        let rank = |row: &Item| {
            let key = fold(&row.key());
            (key != text, !key.starts_with(&text), !key.contains(&text))
        };
        self.rows.iter().enumerate().min_by_key(|(_, row)| rank(row)).map_or(0, |(at, _)| at)
    }
}
