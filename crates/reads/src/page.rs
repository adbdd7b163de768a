//! The cursors of paged reports.
//!
//! All pages of a report come from one revision, which the cursor names. The view at that revision
//! is either retained or rebuilt from the audit log. If the revision is too old, the request fails
//! with `compacted` instead of being answered from another revision.

use bailiwick_pdp::Error;
use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::{At, REACH_PAGE_MAX};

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

#[cfg(test)]
mod tests {
    use super::*;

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
