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

/// Upgrades of the cluster version.
#[tarpc::service]
pub trait Versions {
    /// Raises the cluster version. The upgrade continues if the caller disconnects.
    async fn upgrade(request: api::UpgradeRequest) -> Result<api::UpgradeReply, api::ApiError>;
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

/// Every read in the [table of reads](crate::call), except for checks.
#[tarpc::service]
pub trait Calls {
    /// Serves the read with this name, or fails with `unsupported` if the node does not know it.
    /// The body and the result are MessagePack with named fields.
    async fn call(name: String, body: ByteBuf) -> Result<ByteBuf, api::ApiError>;
}
