//! Why a request was not served. Each API maps these variants to its own status codes.

use bailiwick_rpc::api::ApiError;
use tokio::task::JoinError;

use crate::admission::Overloaded;

/// Why a request was not served. The text says what is wrong and what to do about it.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    /// The credential is unknown, expired or revoked.
    #[error("{0}")]
    Unauthenticated(String),
    /// The credential is valid, but may not make this request.
    #[error("{0}")]
    Forbidden(String),
    /// The request is malformed or exceeds a fixed limit.
    #[error("{0}")]
    BadRequest(String),
    /// The object does not exist, or is hidden from the caller.
    #[error("{0}")]
    NotFound(String),
    /// This node cannot serve the request now. Nothing was changed, so a retry is safe.
    #[error("{0}")]
    Unavailable(String),
    /// The caller exceeded a quota. Nothing was changed, so a retry is safe.
    #[error(transparent)]
    Overloaded(#[from] Overloaded),
    /// An error with a more specific code, or one that another node returned.
    #[error("{}", .0.message)]
    Other(ApiError),
}

impl Error {
    /// The stable code of the error on the wire.
    pub fn code(&self) -> &str {
        match self {
            Self::Unauthenticated(_) | Self::Forbidden(_) => ApiError::FORBIDDEN,
            Self::BadRequest(_) => ApiError::BAD_REQUEST,
            Self::NotFound(_) => ApiError::NOT_FOUND,
            Self::Unavailable(_) => ApiError::UNAVAILABLE,
            Self::Overloaded(_) => ApiError::OVERLOADED,
            Self::Other(error) => &error.code,
        }
    }

    /// The error for an organisation that does not exist or that the caller may not see.
    pub fn org_not_found(org: impl std::fmt::Display) -> Self {
        Self::NotFound(format!("org_unknown: organisation `{org}` not found"))
    }

    /// The error for an operator's request that names no organisation.
    pub fn org_required() -> Self {
        Self::BadRequest(
            "an organisation is required: this credential is not limited to one, so the request \
             must specify it"
                .to_owned(),
        )
    }
}

impl From<ApiError> for Error {
    fn from(error: ApiError) -> Self {
        match error.code.as_str() {
            ApiError::FORBIDDEN => Self::Forbidden(error.message),
            ApiError::BAD_REQUEST => Self::BadRequest(error.message),
            ApiError::NOT_FOUND => Self::NotFound(error.message),
            ApiError::UNAVAILABLE => Self::Unavailable(error.message),
            _ => Self::Other(error),
        }
    }
}

impl From<Error> for ApiError {
    fn from(error: Error) -> Self {
        Self::new(error.code(), error.to_string())
    }
}

impl From<JoinError> for Error {
    fn from(error: JoinError) -> Self {
        Self::Unavailable(format!("the request was aborted on this node: {error}"))
    }
}
