//! The messages of the read `holders`.

use bailiwick_model::ids::{OrgCode, Revision};
use bailiwick_model::report::holders::Holder;
use serde::{Deserialize, Serialize};

use super::{AbleRow, At, CheckContext, WhoCanReply, WhoCanRequest};

/// A request for the read `holders`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct HoldersRequest {
    /// Defaults to the caller's organisation.
    pub org: Option<OrgCode>,
    /// As in a check.
    pub action: String,
    /// As in a check.
    pub resource: String,
    /// As in a check. Its place limits the search, and defaults to the whole organisation.
    pub context: CheckContext,
    /// Lists only subjects of this kind: `user`, `application`, `store` or `till`.
    pub kind: Option<String>,
    /// The `next` of the previous page. It pins the revision, so `at` is then ignored.
    pub cursor: Option<String>,
    /// The maximum number of subjects. 0 requests a full page.
    pub max: usize,
    /// The consistency level of the first page.
    pub at: At,
}

/// Everyone who may do something within a place, with where, through what and until when.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct HoldersReply {
    /// The subjects, by kind and then by ID.
    pub rows: Vec<Holder>,
    /// The cursor of the next page. `None` if no subject follows.
    pub next: Option<String>,
    /// The number of subjects of each kind. Only the first page has it, and not if `visible_only`.
    pub totals: Vec<(String, u64)>,
    /// Whether the caller sees only a part of the organisation, and the list is limited to that.
    pub visible_only: bool,
    /// The revision of all pages.
    pub revision: Revision,
    /// An upper bound for the staleness of the node's state, in milliseconds.
    pub staleness_ms: u64,
}

impl From<WhoCanRequest> for HoldersRequest {
    fn from(request: WhoCanRequest) -> Self {
        let WhoCanRequest { org, action, resource, context, kind, cursor, max, at } = request;
        Self { org, action, resource, context, kind, cursor, max, at }
    }
}

impl From<HoldersReply> for WhoCanReply {
    fn from(reply: HoldersReply) -> Self {
        let row = |Holder { subject, reason, obligations, places, would_deny, .. }| AbleRow {
            subject,
            reason,
            obligations,
            places,
            would_deny,
        };
        let HoldersReply { rows, next, totals, revision, staleness_ms, .. } = reply;
        Self { rows: rows.into_iter().map(row).collect(), next, totals, revision, staleness_ms }
    }
}
