//! The discovery document, which needs no credential.

use axum::extract::{Request, State};
use axum::http::Method;
use axum::http::header::HOST;
use axum::http::uri::Authority;
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use axum::{Json, Router};
use serde_json::{Map, Value, json};

use super::APIS;
use super::failure::Failure;
use crate::Error;
use crate::authzen::OBLIGATION_TYPE;
use crate::http::headers::echo_request_id;

/// The route of the discovery document. A client verifies that the document names the URL that it
/// was fetched from, so without `public_url` it names the host of each request.
pub fn discovery(public_url: Option<&str>) -> Router {
    let base_url = public_url.map(|url| url.trim_end_matches('/').to_owned());
    Router::new().route("/.well-known/authzen-configuration", any(handle)).with_state(base_url)
}

/// Whether a URL can identify a decision point: `https://HOST` with an optional port.
pub fn is_base_url(url: &str) -> bool {
    let Some(rest) = url.strip_prefix("https://") else { return false };
    rest.strip_suffix('/').unwrap_or(rest).parse::<Authority>().is_ok_and(|authority| {
        let (text, host) = (authority.as_str(), authority.host());
        !host.is_empty() && !text.contains('@') && (text == host || authority.port_u16().is_some())
    })
}

async fn handle(State(base_url): State<Option<String>>, request: Request) -> Response {
    echo_request_id(request.headers(), document(base_url, &request).into_response())
}

fn document(base_url: Option<String>, request: &Request) -> Result<Json<Value>, Failure> {
    if !matches!(*request.method(), Method::GET | Method::HEAD) {
        return Err(Failure::Method("GET, HEAD"));
    }
    let base_url = base_url.or_else(|| requested_url(request)).ok_or_else(|| {
        Error::BadRequest("invalid header `Host`: expected HOST or HOST:PORT".to_owned())
    })?;
    let mut document = Map::new();
    for (_, path, parameter) in APIS {
        document.insert(parameter.to_owned(), format!("{base_url}{path}").into());
    }
    document.insert("policy_decision_point".to_owned(), base_url.into());
    document.insert("supported_obligations".to_owned(), json!([OBLIGATION_TYPE]));
    Ok(Json(document.into()))
}

fn requested_url(request: &Request) -> Option<String> {
    let host = match request.uri().authority() {
        Some(authority) => authority.as_str(),
        None => request.headers().get(HOST)?.to_str().ok()?,
    };
    Some(format!("https://{host}")).filter(|url| is_base_url(url) && !url.ends_with('/'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_base_url_has_only_a_host_and_a_port() {
        for valid in ["https://pdp.example", "https://pdp.example/", "https://[::1]:7420"] {
            assert!(is_base_url(valid), "{valid}");
        }
        for rest in ["", ":1", "a/b", "a//", "a?b", "a#b", "a:port", "a:", "user@a:1", "a b"] {
            assert!(!is_base_url(&format!("https://{rest}")), "{rest}");
        }
        assert!(!is_base_url("http://pdp.example"));
    }
}
