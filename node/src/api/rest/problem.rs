//! Error responses, as RFC 9457 problem details.

use axum::http::header::{CONTENT_TYPE, LOCATION, RETRY_AFTER, WWW_AUTHENTICATE};
use axum::http::{HeaderName, HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use bailiwick_pdp::Error;
use bailiwick_pdp::admission::Limit;
use bailiwick_pdp::http::body::BodyError;
use bailiwick_rpc::api::{ApiError, RejectionBody};
use schemars::JsonSchema;
use serde::Serialize;

pub const PROBLEM_JSON: &str = "application/problem+json";

/// The codes that only this API has. The others are those of rejections and of `ApiError`.
pub mod code {
    pub const UNAUTHENTICATED: &str = "unauthenticated";
    pub const ROUTE_UNKNOWN: &str = "route_unknown";
    pub const METHOD_NOT_ALLOWED: &str = "method_not_allowed";
    pub const BODY_TIMEOUT: &str = "body_timeout";
    pub const PRECONDITION_FAILED: &str = "precondition_failed";
    pub const BODY_TOO_LARGE: &str = "body_too_large";
    pub const CONFIRMATION_REQUIRED: &str = "confirmation_required";
    pub const PARTIALLY_APPLIED: &str = "partially_applied";
    pub const MEDIA_TYPE_UNSUPPORTED: &str = "media_type_unsupported";
}

/// Why a request failed.
#[derive(Debug)]
pub struct Problem(Box<Inner>);

#[derive(Debug)]
struct Inner {
    status: StatusCode,
    details: ProblemDetails,
    headers: Vec<(HeaderName, HeaderValue)>,
    is_stale_read: bool,
}

/// An error, as specified by RFC 9457.
#[derive(Debug, Default, Serialize, JsonSchema)]
#[schemars(rename = "Problem")]
pub struct ProblemDetails {
    /// The name of the HTTP status.
    title: &'static str,
    /// The HTTP status.
    status: u16,
    /// A stable identifier of the error. Later versions may add codes.
    code: String,
    /// What is wrong, and what to do about it. The wording may change.
    detail: String,
    /// The body field, parameter or header that is wrong, such as `stores[2]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    field: Option<String>,
    /// Up to 20 of the objects that the error is about.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    examples: Vec<String>,
    /// The number of objects that the error is about.
    #[serde(skip_serializing_if = "Option::is_none")]
    count: Option<u64>,
    /// The path at which the outcome of the change can be queried.
    #[serde(skip_serializing_if = "Option::is_none")]
    outcome_url: Option<String>,
    /// The first 1,000 errors in a file.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    errors: Vec<RowProblem>,
    /// The number of batches in a change that has several.
    #[serde(skip_serializing_if = "Option::is_none")]
    batches: Option<usize>,
    /// How many of them, from the first, are known to be applied.
    #[serde(skip_serializing_if = "Option::is_none")]
    batches_applied: Option<usize>,
}

/// An error in a file.
#[derive(Debug, Serialize, JsonSchema)]
pub struct RowProblem {
    /// The line on which the row starts, from 1.
    pub line: u64,
    /// The column or, in an OpenAPI document, the operation, path or field.
    pub column: String,
    pub code: String,
    pub detail: String,
}

impl Problem {
    pub fn new(status: StatusCode, code: &str, detail: impl Into<String>) -> Self {
        let details = ProblemDetails {
            title: status.canonical_reason().unwrap_or("Error"),
            status: status.as_u16(),
            code: code.to_owned(),
            detail: detail.into(),
            ..ProblemDetails::default()
        };
        Self(Box::new(Inner { status, details, headers: Vec::new(), is_stale_read: false }))
    }

    /// A 400 that is about the request as a whole.
    pub fn bad_request(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, ApiError::BAD_REQUEST, detail)
    }

    /// A 400 about a body field, a parameter or a header.
    pub fn invalid(field: &str, cause: impl std::fmt::Display) -> Self {
        Self::bad_request(format!("`{field}`: {cause}")).at(field)
    }

    /// A 404 for an object that does not exist or is hidden.
    pub fn not_found(what: impl std::fmt::Display) -> Self {
        Self::new(StatusCode::NOT_FOUND, ApiError::NOT_FOUND, format!("`{what}` not found"))
    }

    /// A 504 for a change that may have been applied.
    pub fn outcome_unknown(message: &str, outcome_url: String) -> Self {
        let detail = format!(
            "{message}; the change may have been applied: query {outcome_url}, or retry with the \
             same `Idempotency-Key`"
        );
        let mut problem = Self::new(StatusCode::GATEWAY_TIMEOUT, ApiError::OUTCOME_UNKNOWN, detail)
            .with_header(LOCATION, &outcome_url);
        problem.0.details.outcome_url = Some(outcome_url);
        problem
    }

    /// Names the field that the problem is about.
    pub fn at(mut self, field: &str) -> Self {
        self.0.details.field = Some(field.to_owned());
        self
    }

    /// Lists some of the `count` things that the problem is about.
    pub fn with_examples(mut self, examples: Vec<String>, count: u64) -> Self {
        self.0.details.examples = examples;
        self.0.details.count = (count > 0).then_some(count);
        self
    }

    /// Lists some of the `count` errors in a file.
    pub fn with_errors(mut self, errors: Vec<RowProblem>, count: u64) -> Self {
        (self.0.details.errors, self.0.details.count) = (errors, Some(count));
        self
    }

    /// Tells how far a change of several batches got.
    pub fn with_progress(mut self, applied: usize, batches: usize) -> Self {
        (self.0.details.batches_applied, self.0.details.batches) = (Some(applied), Some(batches));
        self
    }

    pub fn with_header(mut self, name: HeaderName, value: &str) -> Self {
        self.0.headers.extend(HeaderValue::from_str(value).ok().map(|value| (name, value)));
        self
    }

    /// Marks a conflict with what the handler itself has read. The handler is then run again.
    pub fn stale_read(mut self) -> Self {
        self.0.is_stale_read = true;
        self
    }

    pub fn is_stale_read(&self) -> bool {
        self.0.is_stale_read
    }

    pub fn status(&self) -> StatusCode {
        self.0.status
    }

    pub fn code(&self) -> &str {
        &self.0.details.code
    }

    /// Starts the detail with the place in a file that it is about.
    pub fn located(mut self, place: &str) -> Self {
        self.0.details.detail = format!("{place}: {}", self.0.details.detail);
        self
    }

    pub fn detail(&self) -> &str {
        &self.0.details.detail
    }

    pub fn into_details(self) -> ProblemDetails {
        self.0.details
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let Inner { status, details, headers, .. } = *self.0;
        let content_type = [(CONTENT_TYPE, PROBLEM_JSON)];
        let mut response = (status, content_type, axum::Json(details)).into_response();
        response.headers_mut().extend(headers);
        response
    }
}

impl From<Error> for Problem {
    fn from(error: Error) -> Self {
        let problem = |status| Self::new(status, error.code(), error.to_string());
        match &error {
            Error::Unauthenticated(detail) => {
                Self::new(StatusCode::UNAUTHORIZED, code::UNAUTHENTICATED, detail)
                    .with_header(WWW_AUTHENTICATE, r#"Bearer realm="bailiwick""#)
            }
            Error::Forbidden(_) => problem(StatusCode::FORBIDDEN),
            Error::BadRequest(_) => problem(StatusCode::BAD_REQUEST),
            Error::NotFound(_) => problem(StatusCode::NOT_FOUND),
            Error::Other(other) if other.code == ApiError::COMPACTED => problem(StatusCode::GONE),
            Error::Unavailable(_) | Error::Other(_) => {
                problem(StatusCode::SERVICE_UNAVAILABLE).with_header(RETRY_AFTER, "1")
            }
            Error::Overloaded(overloaded) => {
                let status = match overloaded.limit {
                    Limit::Rate => StatusCode::TOO_MANY_REQUESTS,
                    Limit::Connections | Limit::Memory | Limit::Concurrency => {
                        StatusCode::SERVICE_UNAVAILABLE
                    }
                };
                problem(status).with_header(RETRY_AFTER, &overloaded.retry_after_s().to_string())
            }
        }
    }
}

impl From<ApiError> for Problem {
    fn from(error: ApiError) -> Self {
        Error::from(error).into()
    }
}

impl From<BodyError> for Problem {
    fn from(error: BodyError) -> Self {
        let (status, code) = match error {
            BodyError::Service(error) => return error.into(),
            BodyError::TooLarge(_) => (StatusCode::PAYLOAD_TOO_LARGE, code::BODY_TOO_LARGE),
            BodyError::Timeout(_) => (StatusCode::REQUEST_TIMEOUT, code::BODY_TIMEOUT),
        };
        Self::new(status, code, error.to_string())
    }
}

impl From<RejectionBody> for Problem {
    fn from(rejection: RejectionBody) -> Self {
        let RejectionBody { code, message, examples, count } = rejection;
        let status = rejection_status(&code);
        let problem = Self::new(status, &code, message).with_examples(examples, count);
        match status {
            StatusCode::UNAUTHORIZED => problem.with_header(WWW_AUTHENTICATE, "Bearer"),
            StatusCode::SERVICE_UNAVAILABLE => problem.with_header(RETRY_AFTER, "1"),
            _ => problem,
        }
    }
}

/// A handler returns 404 for the object in the path before it submits, so an unknown object in a
/// rejection is one that the body refers to.
fn rejection_status(code: &str) -> StatusCode {
    const CONFLICTS: [&str; 4] = ["_exists", "_in_use", "_taken", "_assigned"];
    match code {
        "credential_refused" => StatusCode::UNAUTHORIZED,
        "forbidden"
        | "owner_only"
        | "delegation_exceeds_own"
        | "approver_conflict"
        | "self_approval"
        | "self_review"
        | "service_account_forbidden" => StatusCode::FORBIDDEN,
        "org_unknown" | "proposal_unknown" | "review_unknown" | "schedule_unknown" => {
            StatusCode::NOT_FOUND
        }
        // The node makes the request ID, so these mean that its clock is wrong.
        "request_expired" | "request_ahead" | "cluster_uninitialised" => {
            StatusCode::SERVICE_UNAVAILABLE
        }
        "conflict" | "cell_conflict" | "id_retired" | "identifier_retired" | "last_owner"
        | "approval_required" | "version_required" | "group_allocated" | "group_is_default"
        | "schedule_finished" => StatusCode::CONFLICT,
        _ if CONFLICTS.iter().any(|suffix| code.ends_with(suffix)) => StatusCode::CONFLICT,
        _ => StatusCode::UNPROCESSABLE_ENTITY,
    }
}

/// The description of a status in the OpenAPI document.
pub fn meaning(status: StatusCode) -> &'static str {
    match status.as_u16() {
        400 => "The request is malformed. `field` names the part that is wrong.",
        401 => "The credential is missing, unknown, expired or revoked.",
        403 => "The credential may not make this request.",
        404 => "The object does not exist, or is hidden from the caller.",
        408 => "The body did not arrive in time.",
        409 => "The change conflicts with the current state.",
        410 => "The requested revision is no longer available.",
        412 => "`If-Match` or `If-None-Match` does not hold.",
        413 => "The body is too large.",
        415 => "The operation does not accept this `Content-Type`.",
        422 => "The change was rejected by a rule of the policy.",
        429 => "The caller exceeded a rate limit. Nothing was changed.",
        503 => "This node cannot serve the request now. Nothing was changed.",
        504 => "The outcome of the change is unknown. Query `outcome_url`.",
        _ => status.canonical_reason().unwrap_or("Error"),
    }
}
