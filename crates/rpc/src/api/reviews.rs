//! The messages of the reads `reviews` and `review`.

use bailiwick_model::ids::{OrgCode, ReviewId, Revision, Tick};
use bailiwick_model::report::reviews::{ItemFilter, ReviewPage, ReviewSummary};
use serde::{Deserialize, Serialize};

use super::At;

/// A request for the read `reviews`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ReviewsRequest {
    /// Defaults to the caller's organisation.
    pub org: Option<OrgCode>,
    pub at: At,
}

/// The access reviews that the caller sees: the open ones, then the newest.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ReviewsReply {
    pub reviews: Vec<ReviewSummary>,
    pub revision: Revision,
    /// An upper bound for the staleness of the node's state, in milliseconds.
    pub staleness_ms: u64,
}

/// A request for the read `review`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ReviewRequest {
    /// Defaults to the caller's organisation.
    #[serde(default)]
    pub org: Option<OrgCode>,
    pub id: ReviewId,
    #[serde(default)]
    pub filter: ItemFilter,
    /// The `next` of the previous page. It pins the revision, so `at` is then ignored.
    #[serde(default)]
    pub cursor: Option<String>,
    /// The maximum number of items. 0 requests a full page.
    #[serde(default)]
    pub max: usize,
    /// The consistency level of the first page.
    #[serde(default)]
    pub at: At,
}

/// A page of a review. It may be short or empty although another follows.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ReviewReply {
    pub page: ReviewPage,
    /// The cursor of the next page.
    pub next: Option<String>,
    /// Whether the page is limited to the users whom the caller manages.
    pub visible_only: bool,
    /// When the observation of usage began. `None` if the page needed no usage.
    pub usage_since: Option<Tick>,
    /// Whether a node did not report its usage, or has dropped or not yet processed some.
    pub has_usage_gaps: bool,
    /// The revision of all pages.
    pub revision: Revision,
    /// An upper bound for the staleness of the node's state, in milliseconds.
    pub staleness_ms: u64,
}

impl ReviewRequest {
    /// A request for the first page of all items.
    pub fn new(org: Option<OrgCode>, id: ReviewId, at: At) -> Self {
        Self { org, id, filter: ItemFilter::default(), cursor: None, max: 0, at }
    }
}
