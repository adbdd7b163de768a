//! The cursors of paged reports.
//!
//! All pages of a report come from one revision, which the cursor names. The view at that revision
//! is either retained or rebuilt from the audit log. If the revision is too old, the request fails
//! with `compacted` instead of being answered from another revision.

use bailiwick_pdp::Error;
use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::{At, REACH_PAGE_MAX};
use bailiwick_rpc::limits::FRAME_BYTES_MAX;
use serde::Serialize;

/// A page ends early at this size, because action tables and rules can be large.
const PAGE_BYTES: usize = FRAME_BYTES_MAX / 4;

/// The start of a page: a revision, and the position at which the previous page ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Cursor {
    revision: Revision,
    pub after: String,
}

impl Cursor {
    pub fn parse(text: &str) -> Result<Self, Error> {
        let parts = text
            .split_once('.')
            .and_then(|(revision, after)| Some((revision.parse().ok()?, after)));
        let (revision, after) = parts.ok_or_else(|| {
            Error::BadRequest(format!(
                "invalid cursor `{text}`: pass the cursor from the previous page unchanged"
            ))
        })?;
        Ok(Self { revision: Revision(revision), after: after.to_owned() })
    }

    pub fn encode(revision: Revision, after: impl std::fmt::Display) -> String {
        format!("{revision}.{after}")
    }

    /// The number of rows in the previous pages.
    fn offset(&self) -> Result<usize, Error> {
        self.after.parse().map_err(|_| {
            Error::BadRequest(format!(
                "invalid cursor `{}.{}`: pass the cursor from the previous page unchanged",
                self.revision, self.after
            ))
        })
    }
}

/// The consistency level for a page. A cursor pins its revision.
pub(super) fn page_at(cursor: Option<&str>, at: &At) -> Result<At, Error> {
    Ok(match cursor {
        Some(cursor) => At::AtExactly(Cursor::parse(cursor)?.revision),
        None => at.clone(),
    })
}

/// The number of rows before a page, if its cursor counts rows.
pub(super) fn page_offset(cursor: Option<&str>) -> Result<usize, Error> {
    cursor.map_or(Ok(0), |cursor| Cursor::parse(cursor)?.offset())
}

/// The number of rows in a page, given the requested maximum.
pub(super) fn page_size(max: usize) -> usize {
    if max == 0 { REACH_PAGE_MAX } else { max.min(REACH_PAGE_MAX) }
}

/// Takes a page from the rows that follow the first `skipped`. Also returns the next page's cursor.
pub(super) fn fill_page<Row: Serialize>(
    remaining: impl Iterator<Item = Row>,
    revision: Revision,
    skipped: usize,
    max: usize,
) -> (Vec<Row>, Option<String>) {
    let mut rows = Vec::new();
    let mut bytes = 0;
    for row in remaining {
        if rows.len() >= max || bytes >= PAGE_BYTES {
            let next = Cursor::encode(revision, skipped.saturating_add(rows.len()));
            return (rows, Some(next));
        }
        bytes += rmp_serde::to_vec_named(&row).map_or(PAGE_BYTES, |encoded| encoded.len());
        rows.push(row);
    }
    (rows, None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_ends_at_its_number_of_rows_or_of_bytes() {
        assert_eq!(fill_page(0..3, Revision(7), 4, 2), (vec![0, 1], Some("7.6".to_owned())));
        assert_eq!(fill_page(0..2, Revision(7), 4, 2), (vec![0, 1], None));

        let large = std::iter::repeat("x".repeat(PAGE_BYTES));
        assert_eq!(fill_page(large, Revision(7), 0, 2).1.as_deref(), Some("7.1"));
    }

    #[test]
    fn a_cursor_round_trips_with_its_revision() {
        let cursor = Cursor { revision: Revision(7), after: "till:north-7/t.1".to_owned() };
        assert_eq!(
            Cursor::parse(&Cursor::encode(cursor.revision, &cursor.after)).ok(),
            Some(cursor.clone())
        );
        assert!(cursor.offset().is_err());
        assert_eq!(Cursor::parse("7.250").and_then(|cursor| cursor.offset()).ok(), Some(250));
        for invalid in ["", "7", "x.1", ".1"] {
            assert!(Cursor::parse(invalid).is_err(), "{invalid}");
        }
    }
}
