//! Why a check returned no decision.

use std::fmt;

use bailiwick_rpc::api::ApiError;

use crate::ClientError;

/// Why an authorizer could not be built, or a check returned no decision.
///
/// Branch on [`kind`](Self::kind()) or [`is_retryable`](Self::is_retryable). The message can change
/// between releases.
#[derive(Clone, Debug)]
pub struct Error {
    kind: ErrorKind,
    message: String,
}

/// The category of an [`Error`].
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum ErrorKind {
    /// A setting is missing or invalid, a file cannot be read, or no Tokio runtime is running.
    Config,
    /// The request or its receipt is invalid, or the batch is too large.
    InvalidRequest,
    /// The credential is invalid or may not send checks, or the TLS handshake fails on every node.
    Refused,
    /// No node could serve the check in time. Retryable.
    Unavailable,
    /// The caller exceeded a quota, or the nodes are at capacity. Retryable.
    Overloaded,
    /// A message could not be encoded or decoded, or a node returned an error that this version of
    /// the library does not expect.
    Protocol,
}

impl Error {
    /// Returns the category of the error.
    pub fn kind(&self) -> ErrorKind {
        self.kind
    }

    /// Returns whether the same check may succeed later. The authorizer has already tried the other
    /// nodes, so retry with backoff.
    pub fn is_retryable(&self) -> bool {
        matches!(self.kind, ErrorKind::Unavailable | ErrorKind::Overloaded)
    }

    pub(super) fn new(kind: ErrorKind, message: impl Into<String>) -> Self {
        Self { kind, message: message.into() }
    }

    /// Not a `From` implementation, which would make `ClientError` part of this module's API.
    pub(super) fn from_client(error: ClientError) -> Self {
        let kind = match &error {
            ClientError::Setup(_) => ErrorKind::Config,
            ClientError::Refused { .. } => ErrorKind::Refused,
            ClientError::NoNode { .. } => ErrorKind::Unavailable,
            ClientError::Message(_) => ErrorKind::Protocol,
            ClientError::Api(error) => match error.code.as_str() {
                ApiError::BAD_REQUEST | ApiError::NOT_FOUND | ApiError::COMPACTED => {
                    ErrorKind::InvalidRequest
                }
                ApiError::FORBIDDEN => ErrorKind::Refused,
                ApiError::UNAVAILABLE | ApiError::BEHIND => ErrorKind::Unavailable,
                ApiError::OVERLOADED => ErrorKind::Overloaded,
                _ => ErrorKind::Protocol,
            },
        };
        Self::new(kind, error.to_string())
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Error {}
