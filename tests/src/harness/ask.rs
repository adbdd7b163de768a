//! Constructors for request ids and checks.

use bailiwick_policy::ids::RequestId;
use bailiwick_rpc::api::{At, CheckRequest};

/// Returns a new request id.
pub fn new_id() -> RequestId {
    RequestId(ulid::Ulid::generate().0)
}

/// Parses an identifier.
///
/// # Panics
/// If the text isn't valid.
pub fn code<T: std::str::FromStr<Err: std::fmt::Display>>(text: &str) -> T {
    text.parse().unwrap_or_else(|why| panic!("{why}"))
}

/// A check of this org, subject, action and resource.
pub fn check_of(org: &str, subject: &str, action: &str, resource: &str, at: At) -> CheckRequest {
    CheckRequest {
        org: Some(org.to_owned()),
        subject: subject.to_owned(),
        action: action.to_owned(),
        resource: resource.to_owned(),
        at,
        ..CheckRequest::default()
    }
}
