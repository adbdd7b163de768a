//! The services of the client listener. They are separate from their messages because each
//! generates a request type that is named after the service.

use bailiwick_model::ids::{ObjectId, OrgCode, RequestId, Revision};
use bailiwick_model::report::list::ListQuery;
use serde_bytes::ByteBuf;

use crate::api;
use crate::token::Token;

/// The checks that enforcement points call.
#[tarpc::service]
pub trait Check {
    /// Decides a check.
    async fn check(request: api::CheckRequest) -> Result<api::CheckReply, api::ApiError>;
    /// Decides several checks at one revision.
    async fn check_many(
        request: api::CheckManyRequest,
    ) -> Result<api::CheckManyReply, api::ApiError>;
    /// Decides a check, and explains the decision.
    async fn explain(request: api::CheckRequest) -> Result<api::ExplainReply, api::ApiError>;
}

/// The changes that administrators and scripts make.
#[tarpc::service]
pub trait Admin {
    /// Submits a change, which continues if the caller disconnects.
    async fn submit(request: api::SubmitRequest) -> Result<api::SubmitReply, api::ApiError>;
    /// The outcome of an earlier request.
    async fn outcome(request_id: RequestId) -> Result<api::OutcomeReply, api::ApiError>;
    /// Previews changes without applying them.
    async fn preview(request: api::PreviewRequest) -> Result<api::PreviewReply, api::ApiError>;
    /// Every invalid row of an encoded command, and the revision at which it was validated.
    async fn faults(command: ByteBuf) -> Result<(Revision, Vec<api::RowFault>), api::ApiError>;
    /// The encoded command that would undo an audit log entry. It is previewed and submitted like
    /// any other.
    async fn inverse(of: Revision) -> Result<ByteBuf, api::ApiError>;
}

/// Reads of the policy and its history: lists, objects, watches, the audit log and reports.
#[tarpc::service]
pub trait Browse {
    /// Who the caller is.
    async fn whoami() -> Result<api::WhoAmI, api::ApiError>;
    /// A window of a list.
    async fn list(query: ListQuery, at: api::At) -> Result<api::ListReply, api::ApiError>;
    /// One object.
    async fn get(id: ObjectId, at: api::At) -> Result<api::GetReply, api::ApiError>;
    /// Waits for changes.
    async fn watch(request: api::WatchRequest) -> Result<api::WatchReply, api::ApiError>;
    /// A page of the audit log.
    async fn audit(query: api::AuditQuery) -> Result<api::AuditReply, api::ApiError>;
    /// One audit log entry with its changes.
    async fn audit_entry(revision: Revision) -> Result<api::AuditEntry, api::ApiError>;
    /// The objects and the access that differ between two revisions of an organisation. Either may
    /// be the older.
    async fn diff(
        org: Option<OrgCode>,
        from: Revision,
        to: Revision,
    ) -> Result<api::DiffReply, api::ApiError>;
    /// Recent denials, merged from all nodes.
    async fn denies(request: api::DeniesRequest) -> Result<api::DeniesReply, api::ApiError>;
    /// When grants were last used, merged from all nodes.
    async fn usage(request: api::UsageRequest) -> Result<api::UsageReply, api::ApiError>;
    /// Suggests an access group that permits the given calls.
    async fn suggest(request: api::SuggestRequest) -> Result<api::SuggestReply, api::ApiError>;
    /// Who may do something.
    async fn who_can(request: api::WhoCanRequest) -> Result<api::WhoCanReply, api::ApiError>;
    /// What a subject may do.
    async fn what_can(request: api::WhatCanRequest) -> Result<api::WhatCanReply, api::ApiError>;
    /// The scopes that a subject holds, and how.
    async fn effective_scopes(
        request: api::ScopesRequest,
    ) -> Result<api::ScopesReply, api::ApiError>;
    /// The rights of a user or an application, with their source and expiry.
    async fn holdings(request: api::HoldingsRequest) -> Result<api::HoldingsReply, api::ApiError>;
    /// Likely mistakes in an organisation's policy.
    async fn lint(org: Option<OrgCode>) -> Result<api::LintReply, api::ApiError>;
}

/// Reports across many objects. This is a service of its own because the requests of [`Browse`] are
/// a released enum, which cannot gain variants.
#[tarpc::service]
pub trait Reports {
    /// A window of a permission matrix.
    async fn matrix(request: api::MatrixRequest) -> Result<api::MatrixReply, api::ApiError>;
    /// Everyone who may do something within a place, with where, through what and until when.
    async fn holders(request: api::HoldersRequest) -> Result<api::HoldersReply, api::ApiError>;
    /// The revision that was current at a time.
    async fn revision_at(
        request: api::RevisionAtRequest,
    ) -> Result<api::RevisionAtReply, api::ApiError>;
    /// The current decision on a request, and the change that led to it.
    async fn decision_history(
        request: api::DecisionHistoryRequest,
    ) -> Result<api::DecisionHistoryReply, api::ApiError>;
    /// Decisions as if the caller had made a change.
    async fn check_assuming(
        request: api::AssumedChecksRequest,
    ) -> Result<api::AssumedChecksReply, api::ApiError>;
    /// Recently denied requests that the caller may see, with their revisions.
    async fn denials(request: api::DenialsRequest) -> Result<api::DenialsReply, api::ApiError>;
    /// The access reviews that the caller sees, with their progress.
    async fn reviews(request: api::ReviewsRequest) -> Result<api::ReviewsReply, api::ApiError>;
    /// A page of the rights in an access review, with their last use.
    async fn review(request: api::ReviewRequest) -> Result<api::ReviewReply, api::ApiError>;
    /// The rights of one subject, with where, through what and until when.
    async fn rights(request: api::RightsRequest) -> Result<api::RightsReply, api::ApiError>;
    /// What the caller may change and assign.
    async fn abilities(
        request: api::AbilitiesRequest,
    ) -> Result<api::AbilitiesReply, api::ApiError>;
    /// An organisation's key figures.
    async fn overview(request: api::OverviewRequest) -> Result<api::OverviewReply, api::ApiError>;
    /// The audit log entries after a receipt, also across a restore. Waits if there is none yet.
    async fn audit_feed(
        request: api::AuditFeedRequest,
    ) -> Result<api::AuditFeedReply, api::ApiError>;
    /// A page of the audit log, with the entries that changed the relations of the query's object.
    async fn object_history(query: api::AuditQuery) -> Result<api::HistoryReply, api::ApiError>;
    /// Has every member verify the hash chain of its audit log.
    async fn verify_audit() -> Result<api::AuditVerification, api::ApiError>;
    /// A page of the attachments of some objects, or of a whole organisation.
    async fn attachments(
        request: api::AttachmentsRequest,
    ) -> Result<api::AttachmentsReply, api::ApiError>;
    /// An organisation's directories, and when they last synchronised.
    async fn directories(
        request: api::DirectoriesRequest,
    ) -> Result<api::DirectoriesReply, api::ApiError>;
    /// A window of a list that has a selector. An older node refuses this request, whereas it would
    /// answer [`Browse::list`] with no rows.
    async fn select(query: ListQuery, at: api::At) -> Result<api::ListReply, api::ApiError>;
    /// The scheduled changes that the caller may see.
    async fn schedules(
        request: api::SchedulesRequest,
    ) -> Result<api::SchedulesReply, api::ApiError>;
}

/// The status, membership and backups of the cluster.
#[tarpc::service]
pub trait Cluster {
    /// The status of every member. One that does not respond within a second is reported as such.
    async fn status(hashes: bool) -> Result<api::ClusterStatus, api::ApiError>;
    /// The status of the responding node.
    async fn node(hashes: bool) -> Result<api::NodeStatus, api::ApiError>;
    /// Adds, promotes or removes a node, or transfers leadership. The change continues if the
    /// caller disconnects.
    async fn change_members(
        request: api::MemberChangeRequest,
    ) -> Result<api::MemberChangeReply, api::ApiError>;
    /// Starts a backup, or returns its next chunk.
    async fn backup(request: api::BackupRequest) -> Result<api::BackupReply, api::ApiError>;
}

/// The cluster version and member names. This is a service of its own because the requests of
/// [`Cluster`] are a released enum, which cannot gain variants.
#[tarpc::service]
pub trait Versions {
    /// The build and the cluster version of every member.
    async fn report() -> Result<api::VersionReport, api::ApiError>;
    /// Raises the cluster version. The upgrade continues if the caller disconnects.
    async fn upgrade(request: api::UpgradeRequest) -> Result<api::UpgradeReply, api::ApiError>;
    /// Looks up a member by its name or ID. This needs a quorum, so that the result is current.
    async fn member(member: api::MemberRef) -> Result<api::MemberDetails, api::ApiError>;
}

/// Single sign-on. Its connections need no credential, and each request can safely be repeated.
#[tarpc::service]
pub trait SingleSignOn {
    /// The issuers through which the users of an organisation can sign in.
    async fn issuers(org: OrgCode) -> Result<Vec<api::SignInIssuer>, api::ApiError>;
    /// Exchanges an ID token for a short-lived credential.
    async fn sign_in(request: api::SignInRequest) -> Result<api::SignInReply, api::ApiError>;
    /// Extends a sign-in with a newer ID token, also after it has expired.
    async fn refresh(request: api::SignInRequest) -> Result<api::SignInReply, api::ApiError>;
    /// Revokes the sign-in that has this token.
    async fn sign_out(token: Token) -> Result<api::SignOutReply, api::ApiError>;
}

/// Every read in the [table of reads](crate::call). The requests of the other services are released
/// enums, which cannot gain variants, so new reads are served only here.
#[tarpc::service]
pub trait Calls {
    /// Serves the read with this name, or fails with `unsupported` if the node does not know it.
    /// The body and the result are MessagePack with named fields.
    async fn call(name: String, body: ByteBuf) -> Result<ByteBuf, api::ApiError>;
}
