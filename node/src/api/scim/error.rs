//! SCIM's error responses. None has the status 403, because directories stop provisioning after a
//! few of those.

use axum::http::header::{ALLOW, RETRY_AFTER, WWW_AUTHENTICATE};
use axum::http::{HeaderName, HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use bailiwick_pdp::Error;
use bailiwick_pdp::admission::Limit;
use bailiwick_pdp::http::body::BodyError;
use bailiwick_rpc::api::ApiError;
use serde_json::json;

use super::respond;
use crate::service::{ProvisionError, ScimOutcome};

/// Why a request failed.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{detail}")]
pub struct ScimError {
    status: StatusCode,
    scim_type: Option<&'static str>,
    detail: String,
    header: Option<Box<(HeaderName, HeaderValue)>>,
}

impl ScimError {
    pub fn new(status: StatusCode, detail: impl Into<String>) -> Self {
        Self { status, scim_type: None, detail: detail.into(), header: None }
    }

    pub fn invalid_syntax(detail: impl Into<String>) -> Self {
        Self::bad_request("invalidSyntax", detail)
    }

    pub fn invalid_value(detail: impl Into<String>) -> Self {
        Self::bad_request("invalidValue", detail)
    }

    pub fn invalid_filter(detail: impl Into<String>) -> Self {
        Self::bad_request("invalidFilter", detail)
    }

    pub fn invalid_path(detail: impl Into<String>) -> Self {
        Self::bad_request("invalidPath", detail)
    }

    pub fn no_target(detail: impl Into<String>) -> Self {
        Self::bad_request("noTarget", detail)
    }

    pub fn mutability(detail: impl Into<String>) -> Self {
        Self::bad_request("mutability", detail)
    }

    pub fn method_not_allowed(allowed: &'static str) -> Self {
        Self::new(StatusCode::METHOD_NOT_ALLOWED, format!("method not allowed: use {allowed}"))
            .with_header(ALLOW, HeaderValue::from_static(allowed))
    }

    pub fn outcome(&self) -> ScimOutcome {
        match self.status {
            StatusCode::UNAUTHORIZED => ScimOutcome::Unauthenticated,
            StatusCode::NOT_FOUND => ScimOutcome::NotFound,
            StatusCode::CONFLICT => ScimOutcome::Conflict,
            StatusCode::TOO_MANY_REQUESTS => ScimOutcome::Throttled,
            StatusCode::SERVICE_UNAVAILABLE => ScimOutcome::Unavailable,
            _ => ScimOutcome::Invalid,
        }
    }

    fn bad_request(scim_type: &'static str, detail: impl Into<String>) -> Self {
        Self { scim_type: Some(scim_type), ..Self::new(StatusCode::BAD_REQUEST, detail) }
    }

    fn retry_after(status: StatusCode, detail: String, seconds: u64) -> Self {
        Self::new(status, detail).with_header(RETRY_AFTER, seconds.into())
    }

    fn with_header(self, name: HeaderName, value: HeaderValue) -> Self {
        Self { header: Some(Box::new((name, value))), ..self }
    }
}

impl IntoResponse for ScimError {
    fn into_response(self) -> Response {
        let mut body = json!({
            "schemas": ["urn:ietf:params:scim:api:messages:2.0:Error"],
            "status": self.status.as_str(),
            "detail": self.detail,
        });
        if let (Some(body), Some(scim_type)) = (body.as_object_mut(), self.scim_type) {
            body.insert("scimType".to_owned(), scim_type.into());
        }
        let mut response = respond(self.status, &body);
        response.headers_mut().extend(self.header.map(|header| *header));
        response
    }
}

impl From<Error> for ScimError {
    fn from(error: Error) -> Self {
        let detail = error.to_string();
        match error {
            Error::Unauthenticated(_) | Error::Forbidden(_) => {
                let challenge = HeaderValue::from_static(r#"Bearer realm="bailiwick""#);
                Self::new(StatusCode::UNAUTHORIZED, detail).with_header(WWW_AUTHENTICATE, challenge)
            }
            Error::BadRequest(_) => Self::invalid_value(detail),
            Error::NotFound(_) => Self::new(StatusCode::NOT_FOUND, detail),
            Error::Overloaded(overloaded) => {
                let status = match overloaded.limit {
                    Limit::Connections => StatusCode::SERVICE_UNAVAILABLE,
                    Limit::Memory | Limit::Concurrency | Limit::Rate => {
                        StatusCode::TOO_MANY_REQUESTS
                    }
                };
                Self::retry_after(status, detail, overloaded.retry_after_s())
            }
            // The leader's quota, if the change was forwarded.
            Error::Other(other) if other.code == ApiError::OVERLOADED => {
                Self::retry_after(StatusCode::TOO_MANY_REQUESTS, detail, 1)
            }
            Error::Unavailable(_) | Error::Other(_) => {
                Self::retry_after(StatusCode::SERVICE_UNAVAILABLE, detail, 1)
            }
        }
    }
}

impl From<ProvisionError> for ScimError {
    fn from(error: ProvisionError) -> Self {
        let detail = error.to_string();
        match error {
            ProvisionError::Service(error) => error.into(),
            ProvisionError::NotFound(_) => Self::new(StatusCode::NOT_FOUND, detail),
            ProvisionError::Invalid(_) => Self::invalid_value(detail),
            ProvisionError::Duplicate(_) => {
                Self { scim_type: Some("uniqueness"), ..Self::new(StatusCode::CONFLICT, detail) }
            }
            ProvisionError::Protected(_) | ProvisionError::LastOwner(_) => Self::mutability(detail),
            ProvisionError::Conflict | ProvisionError::OutcomeUnknown(_) => {
                Self::retry_after(StatusCode::SERVICE_UNAVAILABLE, detail, 1)
            }
        }
    }
}

impl From<BodyError> for ScimError {
    fn from(error: BodyError) -> Self {
        let status = match error {
            BodyError::Service(error) => return error.into(),
            BodyError::TooLarge(_) => StatusCode::PAYLOAD_TOO_LARGE,
            BodyError::Timeout(_) => StatusCode::REQUEST_TIMEOUT,
        };
        Self::new(status, error.to_string())
    }
}
