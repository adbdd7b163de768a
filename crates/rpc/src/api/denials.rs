//! The messages of the read `denials`.

use bailiwick_model::ids::{GroupId, OrgCode, Revision, Tick};
use serde::{Deserialize, Serialize};

/// A request for the read `denials`. A denial must meet all of its conditions.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DenialsRequest {
    /// Defaults to the caller's organisation.
    pub org: Option<OrgCode>,
    /// Text in the subject, method, path or reason, in any case.
    pub text: String,
    /// The filter as the user wrote it, such as `store:158 at:"yesterday 14:02"`.
    pub filter: String,
    /// Selects only the denials of one group.
    pub group: Option<DenialKey>,
    /// The maximum number of groups, and of rows. 0 requests as many as a reply can have.
    pub max: usize,
    /// Selects only requests that were permitted nonetheless, or only enforced denials.
    pub observed: Option<bool>,
    /// Selects only denials at or after this time.
    pub since: Option<Tick>,
    /// Selects only denials before this time.
    pub until: Option<Tick>,
}

/// The denied requests that the caller may see. Counts and times are those of the selected period.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DenialsReply {
    /// The most recent first.
    pub groups: Vec<DenialGroup>,
    /// The same denials by subject, the most recent first.
    pub rows: Vec<Denial>,
    /// The number of matching groups, including those beyond the maximum.
    pub groups_total: u64,
    /// The number of matching rows, including those beyond the maximum.
    pub rows_total: u64,
    /// False if the node is of release 0.1.4, which has no groups and ignores `filter`, `group` and
    /// `until`.
    pub is_grouped: bool,
    /// Whether the period divides an interval that has only one count, so that counts are estimates.
    pub is_approximate: bool,
    /// The nodes whose denials are included.
    pub answered_by: Vec<u64>,
    /// The nodes that did not respond. Rows and counts lack their denials.
    pub silent: Vec<u64>,
    /// The time since which all responding nodes have recorded denials.
    pub since: Tick,
    /// The number of denials that the nodes had no room for. 0 if `visible_only`.
    pub dropped: u64,
    /// Whether the caller sees only a part of the organisation, and the rows are limited to that.
    pub visible_only: bool,
}

/// What the denials of a group have in common.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DenialKey {
    /// The HTTP method or another action, or [`Self::UNKNOWN`].
    pub method: String,
    /// The endpoint's template or another resource, or [`Self::UNKNOWN`].
    pub resource: String,
    /// The reason code.
    pub reason: String,
    /// The access group that lacks the grant, if that is the reason.
    pub access_group: Option<GroupId>,
    pub mode: DenialMode,
}

impl DenialKey {
    /// The method and the resource of all requests for something that does not exist.
    pub const UNKNOWN: &str = "*";

    /// Whether the requests were for paths or other resources that do not exist.
    pub fn is_unknown(&self) -> bool {
        self.resource == Self::UNKNOWN
    }
}

/// Whether a denial took effect.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(rename_all = "snake_case")]
pub enum DenialMode {
    /// The request was denied.
    #[default]
    Enforced,
    /// The request was permitted, but the access group on trial would deny it.
    Trial,
    /// The request was permitted only because its store is open.
    Open,
}

impl DenialMode {
    /// The word for users and for JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Enforced => "enforced",
            Self::Trial => "trial",
            Self::Open => "open",
        }
    }
}

/// The denials with one key, of all subjects.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DenialGroup {
    pub key: DenialKey,
    /// The name of the key's access group, if it still exists.
    pub access_group_name: Option<String>,
    /// The number of denials.
    pub count: u64,
    /// The number of stores at which they occurred.
    pub stores: u64,
    /// The number of tills, users and other subjects.
    pub subjects: u64,
    /// The time of the first denial.
    pub first: Tick,
    /// The row with the last denial, whose `last` is also the group's.
    pub latest: Denial,
}

/// The denials of one group that have the same subject and place.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Denial {
    /// `type:id`.
    pub subject: String,
    /// The HTTP method or another action of a recent request.
    pub method: String,
    /// The path of that request without its query, or another resource.
    pub path: String,
    /// A few other requests, each as `METHOD PATH`.
    pub other_requests: Vec<String>,
    /// The place that the request named.
    pub place: Option<String>,
    /// The reason code.
    pub reason: String,
    /// The access group that lacks the grant, if that is the reason.
    pub access_group: Option<GroupId>,
    /// Whether the requests were permitted nonetheless. See [`Self::mode`].
    pub observed: bool,
    /// Whether the access group was on trial.
    pub is_trial: bool,
    /// The number of denials.
    pub count: u64,
    /// The time of the first denial, by the clock of its node.
    pub first: Tick,
    /// The time of the last denial.
    pub last: Tick,
    /// The revision of the last denial.
    pub revision: Option<Revision>,
}

impl Denial {
    /// Whether the denials took effect.
    pub fn mode(&self) -> DenialMode {
        match (self.observed, self.is_trial) {
            (false, _) => DenialMode::Enforced,
            (true, true) => DenialMode::Trial,
            (true, false) => DenialMode::Open,
        }
    }
}
