//! SCIM 2.0 (RFC 7643 and RFC 7644) below `/scim/v2`, through which a directory such as Entra ID or
//! Okta provisions users and groups. `docs/reference/scim.md` lists the deviations that it accepts.
//!
//! `routes` has the handlers. `patch` turns every kind of body into operations, which `user` and
//! `group` apply.

mod body;
mod discovery;
mod error;
mod filter;
mod group;
mod patch;
mod path;
mod query;
mod routes;
#[cfg(test)]
mod tests;
mod user;

use std::sync::Arc;

use axum::Router;
use axum::extract::{Extension, Request, State};
use axum::http::header::{CONTENT_TYPE, HOST, ORIGIN};
use axum::http::request::Parts;
use axum::http::uri::Authority;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use bailiwick_pdp::http::{Connection, echo_request_id};
use bailiwick_pdp::{Error, Pdp};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::moment::moment;
use serde_json::{Value, json};

use crate::service::{DirectorySession, ScimOutcome, Service};
use error::ScimError;

const ROOT: &str = "/scim/v2";
const PATHS: [&str; 3] = ["/scim", "/scim/", "/scim/{*rest}"];
const SCIM_JSON: &str = "application/scim+json";
const USER_SCHEMA: &str = "urn:ietf:params:scim:schemas:core:2.0:User";
const GROUP_SCHEMA: &str = "urn:ietf:params:scim:schemas:core:2.0:Group";

struct Backend {
    pdp: Pdp,
    service: Service,
    scheme: &'static str,
    public_url: Option<String>,
}

/// An authenticated request.
struct Call {
    pdp: Pdp,
    session: DirectorySession,
    head: Parts,
    /// The URL of [`ROOT`].
    base: String,
}

/// All routes. They take keys, so only TLS and loopback clients may reach them. Without
/// `public_url`, locations consist of `scheme` and the host that each request was sent to.
pub fn router(
    pdp: &Pdp,
    service: &Service,
    scheme: &'static str,
    public_url: Option<&str>,
) -> Router {
    let public_url = public_url.map(|url| url.trim_end_matches('/').to_owned());
    let backend = Backend { pdp: pdp.clone(), service: service.clone(), scheme, public_url };
    let routes = PATHS.into_iter().fold(Router::new(), |all, path| all.route(path, any(handle)));
    routes.with_state(Arc::new(backend))
}

/// The routes for clients whose keys would cross a network unencrypted. They refuse every request.
pub fn refusals() -> Router {
    let refuse = |headers: HeaderMap| async move {
        let detail =
            "plain HTTP serves SCIM only to loopback clients: connect to `web_listen` with HTTPS";
        echo_request_id(&headers, ScimError::new(StatusCode::BAD_REQUEST, detail).into_response())
    };
    PATHS.into_iter().fold(Router::new(), |router, path| router.route(path, any(refuse)))
}

async fn handle(
    State(backend): State<Arc<Backend>>,
    Extension(connection): Extension<Connection>,
    request: Request,
) -> Response {
    let (head, body) = request.into_parts();
    let headers = head.headers.clone();
    let result = match backend.accept(&connection, head).await {
        Ok(call) => routes::dispatch(&call, body).await,
        Err(error) => {
            connection.record_error(&headers, &error);
            Err(error.into())
        }
    };
    let outcome = result.as_ref().map_or_else(ScimError::outcome, |_| ScimOutcome::Success);
    backend.service.count_scim_request(outcome);
    echo_request_id(&headers, result.into_response())
}

impl Backend {
    async fn accept(&self, connection: &Connection, head: Parts) -> Result<Call, Error> {
        let caller = connection.caller(&head.headers)?;
        // A browser presents its certificate whichever site makes the request.
        let is_browser =
            caller.certificate_fingerprint.is_some() && head.headers.contains_key(ORIGIN);
        if caller.is_anonymous() || is_browser {
            let detail = "the request has no key: send `Authorization: Bearer KEY`";
            return Err(Error::Unauthenticated(detail.to_owned()));
        }
        let session = self.service.directory_session(&caller).await?;
        self.pdp.admission().admit_connection(session.tenant(), &connection.slot)?;
        let origin = self.public_url.clone().or_else(|| {
            let header = || head.headers.get(HOST)?.to_str().ok()?.parse::<Authority>().ok();
            let host = head.uri.authority().cloned().or_else(header)?;
            Some(format!("{}://{host}", self.scheme))
        });
        let base = format!("{}{ROOT}", origin.unwrap_or_default());
        Ok(Call { pdp: self.pdp.clone(), session, head, base })
    }
}

fn respond(status: StatusCode, body: &Value) -> Response {
    (status, [(CONTENT_TYPE, SCIM_JSON)], body.to_string()).into_response()
}

/// A page of a list. `start_index` counts from 1.
fn list_response(total: usize, start_index: usize, resources: Vec<Value>) -> Value {
    let mut list = json!({
        "schemas": ["urn:ietf:params:scim:api:messages:2.0:ListResponse"],
        "totalResults": total,
        "startIndex": start_index,
        "itemsPerPage": resources.len(),
    });
    if let Some(list) = list.as_object_mut() {
        list.insert("Resources".to_owned(), resources.into());
    }
    list
}

/// The `meta` attribute of a user or a group.
fn meta(base: &str, resource_type: &str, id: &str, created: Tick, modified: Tick) -> Value {
    json!({
        "resourceType": resource_type,
        "created": moment(created),
        "lastModified": moment(modified),
        "location": format!("{base}/{resource_type}s/{id}"),
    })
}
