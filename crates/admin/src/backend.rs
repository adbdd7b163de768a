//! The calls that this crate makes on behalf of one authenticated caller. The command line
//! implements them with RPCs; a node can implement them with its service layer.
//!
//! Implementations authorize every call and return only what the caller may see.

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, OrgCode, RequestId, Revision, Tick, UserId};
use bailiwick_policy::model::hours::Hours;
use bailiwick_policy::object::Attachment;
use bailiwick_policy::report::list::{Item, List};
use bailiwick_policy::version::ClusterVersion;
use bailiwick_rpc::api::{
    ApiError, OutcomeReply, PreviewReply, Receipt, RejectionBody, RowFault, SubmitReply,
    SubmitRequest,
};

/// Reads the state on which a change is based.
pub trait Reader {
    /// Returns one object, or the error `not_found`.
    fn get(&self, id: ObjectId) -> impl Future<Output = Result<Item, CallError>>;

    /// Returns all rows of a list, at one revision.
    fn list(&self, org: &OrgCode, list: List)
    -> impl Future<Output = Result<Vec<Item>, CallError>>;

    /// Returns the attachments of all objects.
    fn attachments(
        &self,
        org: &OrgCode,
    ) -> impl Future<Output = Result<Vec<Attachment>, CallError>>;

    /// Returns the opening hours of all places.
    fn hours(&self, org: &OrgCode) -> impl Future<Output = Result<Vec<Hours>, CallError>>;

    /// Returns the users whom a pending proposal or schedule would resume. Only for owners.
    fn resumptions(&self, org: &OrgCode) -> impl Future<Output = Result<Vec<ObjectId>, CallError>>;

    /// Returns the cluster's current time.
    fn time(&self) -> impl Future<Output = Result<Tick, CallError>>;

    /// Returns the cluster version, which decides what a change may store.
    fn cluster_version(&self) -> impl Future<Output = Result<ClusterVersion, CallError>>;

    /// Returns the caller's ID, if the caller is a user.
    fn caller(&self) -> impl Future<Output = Result<Option<UserId>, CallError>>;

    /// Returns whether the caller is an owner or a platform operator.
    fn is_owner(&self) -> impl Future<Output = Result<bool, CallError>>;

    /// Validates every row of a bulk command without applying it.
    fn validate_rows(
        &self,
        command: &Command,
    ) -> impl Future<Output = Result<Vec<RowFault>, CallError>>;
}

/// Previews and submits commands.
pub trait Writer {
    /// Submits one command and waits for its outcome.
    fn submit(&self, request: SubmitRequest) -> impl Future<Output = SubmitOutcome>;

    /// Returns the recorded outcome of an earlier request.
    fn outcome(&self, id: RequestId) -> impl Future<Output = Result<OutcomeReply, CallError>>;

    /// Previews commands in order, on a state that includes every change committed so far.
    fn preview(
        &self,
        commands: &[Command],
        with_impact: bool,
    ) -> impl Future<Output = Result<PreviewReply, CallError>>;

    /// Returns whether the organisation's policy or access differs between two revisions.
    fn has_changed(
        &self,
        org: &OrgCode,
        from: Revision,
        to: Revision,
    ) -> impl Future<Output = Result<bool, CallError>>;
}

/// Why a call failed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum CallError {
    /// A node returned an error.
    #[error("{0}")]
    Api(ApiError),
    /// No node answered before the deadline.
    #[error("{0}")]
    NoNode(String),
    /// The caller isn't authenticated or is misconfigured. A retry won't help.
    #[error("{0}")]
    Refused(String),
}

impl CallError {
    /// Creates an error with one of the API's codes.
    pub fn new(code: &str, message: impl Into<String>) -> Self {
        Self::Api(ApiError::new(code, message))
    }

    /// The API's code for this error, or `refused`.
    pub fn code(&self) -> &str {
        match self {
            Self::Api(error) => &error.code,
            Self::NoNode(_) => ApiError::UNAVAILABLE,
            Self::Refused(_) => "refused",
        }
    }

    /// Whether a retry may succeed soon.
    pub fn is_temporary(&self) -> bool {
        matches!(self.code(), ApiError::UNAVAILABLE | ApiError::BEHIND | ApiError::OVERLOADED)
    }
}

/// The outcome of a write.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum SubmitOutcome {
    /// The change is in effect from this revision on.
    Committed {
        /// Lets a later read ask for a state that includes this change.
        receipt: Receipt,
        revision: Revision,
        /// False if the state already was as requested.
        changed: bool,
        warnings: Vec<String>,
    },
    /// A rule forbids the change; nothing was changed.
    Rejected(RejectionBody),
    /// The change may or may not have been applied.
    Unknown(String),
    /// The command didn't reach the log, so it has no effect.
    Failed(CallError),
}

impl From<SubmitReply> for SubmitOutcome {
    fn from(reply: SubmitReply) -> Self {
        match reply {
            SubmitReply::Committed { receipt, revision, changed, warnings } => {
                Self::Committed { receipt, revision, changed, warnings }
            }
            SubmitReply::Rejected(body) => Self::Rejected(body),
            SubmitReply::Unknown { message } => Self::Unknown(message),
        }
    }
}
