//! The requests and replies that consist of a few plain fields.

use std::collections::BTreeMap;

use bailiwick_model::ids::{
    ApplicationId, CredentialId, ObjectId, OrgCode, RequestId, Revision, Tick, UserId,
};
use bailiwick_model::report::actions::{ActionMatrix, ActionRight};
use bailiwick_model::report::fleet::{CopyUser, FollowerRow};
use bailiwick_model::report::holders::Tenure;
use bailiwick_model::report::list::ListQuery;
use bailiwick_model::report::names::NameKind;
use bailiwick_model::report::notices::Notice;
use bailiwick_model::report::overview::ChangeSummary;
use bailiwick_model::report::zone_groups::ZoneGroups;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use crate::api::{
    At, AuditQuery, CheckRequest, HoldersRequest, PreviewReply, RejectionBody, RowFault,
    SchedulesReply, SchedulesRequest,
};

macro_rules! requests {
    ($($(#[$attribute:meta])* $name:ident { $($field:ident: $kind:ty),* })*) => {$(
        $(#[$attribute])*
        #[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
        #[non_exhaustive]
        pub struct $name {
            $(pub $field: $kind,)*
        }

        impl $name {
            /// Creates the request.
            pub fn new($($field: $kind),*) -> Self {
                Self { $($field),* }
            }
        }
    )*};
}

/// Reads a window of a list.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ListRequest {
    pub query: ListQuery,
    pub at: At,
    /// Whether to page through the keys in the order that people expect, unless the list is too
    /// long for that. A window that has the whole list is left for the client to sort.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_for_display: bool,
}

impl ListRequest {
    /// Creates the request.
    pub fn new(query: ListQuery, at: At) -> Self {
        Self { query, at, is_for_display: false }
    }
}

/// A read without the built-in objects that the organisation does not use.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct InUse<Request>(pub Request);

requests! {
    /// The actions and the user groups that the caller sees.
    ActionMatrixReply { matrix: ActionMatrix, revision: Revision }
    /// Reads one audit log entry with its changes.
    AuditEntryRequest { revision: Revision }
    /// Plans a proposal or a schedule as it will run, or as it has run.
    DeferredPreviewRequest { id: ObjectId, at: At }
    /// `basis` is `None` if the effect is withheld. `refusal` says why the caller cannot approve
    /// a proposal. Of work that has run, at the revision `ran_at`, the preview has only the warnings.
    DeferredPreviewReply {
        preview: PreviewReply,
        basis: Option<PreviewBasis>,
        refusal: Option<RejectionBody>,
        ran_at: Option<Revision>
    }
    /// With whose rights a change is planned, as `user:ID` or a credential's label, and for when.
    PreviewBasis { rights_of: String, time: Tick }
    /// Returns the settings and the metrics of every member that answers.
    #[derive(Default)]
    DiagnosticsRequest {}
    /// One member's settings as TOML, which hold no secrets, and its metrics as OpenMetrics text.
    NodeDiagnostics { node: u64, settings: String, metrics: String }
    /// Compares two revisions of an organisation. Either may be the older.
    DiffRequest { org: Option<OrgCode>, from: Revision, to: Revision }
    /// Decides a check, and explains the decision.
    ExplainRequest { check: CheckRequest }
    /// Finds every invalid row of an encoded command that imports rows.
    FaultsRequest { command: ByteBuf }
    /// Lists the IDs of removed permission sets, access controls, roles and user groups, as `KIND:ID`.
    RetiredIdsRequest { org: Option<OrgCode>, at: At }
    /// Exports objects, each as `KIND:NAME`, with what they depend on, as a JSON or YAML policy file.
    SelectionRequest { org: Option<OrgCode>, objects: Vec<String>, as_json: bool, at: At }
    /// The file, and the revision that it is from.
    SelectionReply { text: String, revision: Revision }
    /// Lists the parts of recent SCIM requests that the nodes skipped.
    SkippedRequest { org: Option<OrgCode> }
    /// A part of a directory's request that was skipped, although the request succeeded.
    Skipped { directory: ApplicationId, at: Tick, message: String }
    /// Asks who can act by a follower's copy, and which changes it lacks.
    FollowerRequest { org: Option<OrgCode>, id: CredentialId, at: At }
    /// A follower, its copy unless that is unknown, and the nodes that did not reply.
    FollowerReply { follower: FollowerRow, copy: Option<FollowerCopy>, silent: Vec<u64> }
    /// The first users in a follower's copy and the latest changes that it lacks, with their totals.
    FollowerCopy { users: Vec<CopyUser>, users_total: u64, missed: Vec<ChangeSummary>, missed_total: u64 }
    /// Lists an organisation's followers, with what the nodes last heard from them.
    FollowersRequest { org: Option<OrgCode>, at: At }
    /// Lists the followers that have not confirmed the revision `last`. With `first`, it lists only
    /// those that the changes from there to `last` concern.
    UndeliveredRequest { org: Option<OrgCode>, first: Option<Revision>, last: Revision }
    /// Reads one object.
    GetRequest { id: ObjectId, at: At }
    /// Reads a page of the audit log, with the entries that changed the relations of its object.
    HistoryRequest { query: AuditQuery }
    /// Returns the earliest time that queries can ask about, if older entries have been deleted.
    #[derive(Default)]
    HistoryStartRequest {}
    /// Returns the encoded command that would undo an audit log entry.
    InverseRequest { of: Revision }
    /// Finds likely mistakes in an organisation's policy.
    LintRequest { org: Option<OrgCode> }
    /// Counts the permitted users at the caller's places whom the caller does not see.
    HiddenHoldersRequest { holders: HoldersRequest }
    /// Returns the members that some other member cannot reach. It needs no quorum.
    #[derive(Default)]
    FailedNodesRequest {}
    /// `last_contact` is the latest reply to any running member. `is_lost` says that the member has
    /// started again without its data. `errors` has the error of each member that cannot reach it.
    FailedNode {
        id: u64,
        name: Option<String>,
        last_contact: Option<Tick>,
        is_lost: bool,
        errors: BTreeMap<u64, String>
    }
    /// Returns when a client last confirmed that it had stored a complete backup.
    #[derive(Default)]
    LastBackupRequest {}
    /// Looks up typed names. The reply has the meanings of each as `KIND:ID`, which are none if the
    /// caller sees nothing with that name, and several if it is ambiguous.
    NamesRequest { org: Option<OrgCode>, kind: NameKind, names: Vec<String>, at: At }
    /// Lists what awaits people's attention, including what is due or expires within `ahead_ms`.
    /// Without `org`, it covers everything that the caller sees. `after` is the key of a notice.
    NoticesRequest { org: Option<OrgCode>, ahead_ms: u64, after: Option<String> }
    /// A page of notices, sorted by key.
    NoticesReply { notices: Vec<Notice>, has_more: bool }
    /// Lists the unreachable followers whose copies let a user act. `decides_until` is when that ends.
    OfflineAccessRequest { org: Option<OrgCode>, user: UserId }
    /// Returns the outcome of an earlier change by the same credential.
    OutcomeRequest { id: RequestId }
    /// Returns how long the audit log is kept.
    #[derive(Default)]
    RetentionRequest {}
    /// The retention period, and the revision before which entries have been deleted.
    RetentionReply { days: Option<u32>, pruned_before: Option<Revision> }
    /// Reads scheduled changes, with the objects that each is about.
    ScheduleObjectsRequest { schedules: SchedulesRequest }
    /// The schedules, and their objects in the same order.
    ScheduleObjectsReply { schedules: SchedulesReply, objects: Vec<ScheduleObjects> }
    /// The objects of one schedule as `kind:id`, sorted, and their number. A list of schedules has
    /// only the first objects of each.
    ScheduleObjects { ids: Vec<String>, total: u64 }
    /// Returns the status of every member. With `hashes`, each member hashes its whole state.
    StatusRequest { hashes: bool }
    /// Describes audit log entries in one sentence each. Those that the caller doesn't see are left out.
    SummariesRequest { org: Option<OrgCode>, revisions: Vec<Revision> }
    /// Lists everyone who was permitted at any time from `from` to just before `until`. The `at` of
    /// `holders` is ignored.
    TenuresRequest { holders: HoldersRequest, from: Tick, until: Tick }
    /// A page of tenures, by subject and then oldest first. `revision` ends the period.
    TenuresReply { rows: Vec<Tenure>, next: Option<String>, revision: Revision }
    /// Has every member verify the hash chain of its audit log.
    #[derive(Default)]
    VerifyAuditRequest {}
    /// Returns the build and the cluster version of every member.
    #[derive(Default)]
    VersionsRequest {}
    /// Describes the caller's credential.
    #[derive(Default)]
    WhoAmIRequest {}
    /// Counts the stores that the caller sees by zone and access group.
    ZoneGroupsRequest { org: Option<OrgCode>, at: At }
    /// The counts, and the revision that they are from.
    ZoneGroupsReply { counts: ZoneGroups, revision: Revision }
}

/// The revision at which rows were validated, and the invalid ones.
pub type FaultsReply = (Revision, Vec<RowFault>);

/// The reply to a [`SkippedRequest`], newest first.
pub type SkippedReply = Vec<Skipped>;

/// The reply to a [`SummariesRequest`].
pub type SummariesReply = Vec<ChangeSummary>;

/// The reply to an [`ActionsRequest`](super::ActionsRequest).
pub type ActionsReply = Vec<ActionRight>;
