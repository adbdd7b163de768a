//! The services of the client listener. They are separate from their messages because each
//! generates a request type that is named after the service.

use bailiwick_model::ids::OrgCode;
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
}

/// The status, membership and backups of the cluster.
#[tarpc::service]
pub trait Cluster {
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
