//! Pagination of searches. A token pins the revision of the first page, and is valid only for the
//! search that it was issued for. It grants nothing, so it needs no signature.

use std::fmt;

use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::REACH_PAGE_MAX;

use crate::Error;

/// The page that a search asks for.
#[derive(Debug)]
pub(super) struct PageRequest {
    /// `None` for the first page.
    pub token: Option<PageToken>,
    pub limit: usize,
}

/// Where the next page of a search starts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct PageToken {
    pub revision: Revision,
    /// The limit of the previous page.
    pub limit: usize,
    /// Identifies the search.
    pub digest: String,
    /// The last result so far. Empty if there was none.
    pub after: String,
}

impl PageRequest {
    /// A request with a token may omit the limit, but not change it. Only a limit of 0 can be
    /// changed, since that search would never end.
    pub fn parse(token: Option<&str>, limit: Option<u64>) -> Result<Self, Error> {
        let token = token.filter(|text| !text.is_empty());
        let token =
            token.map(|text| PageToken::parse(text).ok_or_else(invalid_token)).transpose()?;
        let limit = limit.map(|limit| limit.min(REACH_PAGE_MAX as u64) as usize);
        let previous = token.as_ref().map(|token| token.limit).filter(|limit| *limit > 0);
        if let (Some(limit), Some(previous)) = (limit, previous)
            && limit != previous
        {
            return Err(Error::BadRequest(format!(
                "invalid `page.limit`: the previous page had the limit {previous}; keep it, or \
                 omit it"
            )));
        }
        Ok(Self { token, limit: limit.or(previous).unwrap_or(REACH_PAGE_MAX) })
    }
}

impl PageToken {
    fn parse(text: &str) -> Option<Self> {
        let mut parts = text.splitn(4, '.');
        Some(Self {
            revision: Revision(parts.next()?.parse().ok()?),
            limit: parts.next()?.parse::<usize>().ok().filter(|limit| *limit <= REACH_PAGE_MAX)?,
            digest: parts.next()?.to_owned(),
            after: parts.next()?.to_owned(),
        })
    }
}

impl fmt::Display for PageToken {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { revision, limit, digest, after } = self;
        write!(formatter, "{revision}.{limit}.{digest}.{after}")
    }
}

/// The error for a token that is malformed or belongs to another search.
pub(super) fn invalid_token() -> Error {
    Error::BadRequest(
        "invalid `page.token`: send the previous page's `next_token` with the same subject, \
         action, resource and context"
            .to_owned(),
    )
}
