//! Routes a request to its operation: authenticates the caller, checks the parameters, reads the
//! body, and runs the handler.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use axum::Router;
use axum::body::{Body, HttpBody};
use axum::extract::rejection::RawPathParamsRejection;
use axum::extract::{Extension, RawPathParams, Request, State};
use axum::http::header::{ALLOW, CONTENT_TYPE, ORIGIN};
use axum::http::request::Parts;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::routing::{any, get};
use bailiwick_pdp::admission::{Permit, Tenant};
use bailiwick_pdp::http::{Connection, body, echo_request_id};
use bailiwick_pdp::{Error, Pdp};
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::name::abbreviate;
use bailiwick_rpc::api::{ApiError, At};
use bailiwick_rpc::identity::CallerIdentity;
use bytes::Bytes;
use serde_json::{Map, Value};

use super::input::query_parameters;
use super::problem::code;
use super::table::{Api, JSON, Operation};
use super::{Problem, openapi, routes};
use crate::service::{Service, Snapshot};

/// How often a handler runs when the objects that it read keep changing before it can submit.
const ATTEMPTS: u32 = 8;
/// The longest pause after the first conflict. It doubles with each further one.
const BACKOFF: Duration = Duration::from_millis(4);
/// The longest body that can count as empty.
const EMPTY_BODY_BYTES: usize = 64;
/// The paths below which an unknown route is answered with a problem.
const PREFIXES: [&str; 4] = ["/v1", "/v1/", "/v1/{*rest}", "/ccadmin/{*rest}"];

static OPERATIONS: LazyLock<Vec<Operation>> = LazyLock::new(|| table().operations);
/// The OpenAPI document as JSON. Its first request builds it, so that it does not delay the start.
static DOCUMENT: LazyLock<String> =
    LazyLock::new(|| openapi::with_authzen(openapi::document(&mut table())).to_string());

fn table() -> Api {
    let mut api = Api::default();
    routes::register(&mut api);
    api
}

/// An authenticated request. Clones share it.
#[derive(Clone)]
pub struct Call(Arc<Inner>);

struct Inner {
    service: Service,
    caller: CallerIdentity,
    head: Parts,
    org: Option<OrgCode>,
    path: Map<String, Value>,
    query: Map<String, Value>,
    body: Bytes,
    _memory: Option<Permit>,
}

impl Call {
    pub fn service(&self) -> &Service {
        &self.0.service
    }

    pub fn caller(&self) -> &CallerIdentity {
        &self.0.caller
    }

    /// The organisation in the path, if the path has one.
    pub fn org(&self) -> Option<&OrgCode> {
        self.0.org.as_ref()
    }

    pub fn head(&self) -> &Parts {
        &self.0.head
    }

    pub fn body(&self) -> &Bytes {
        &self.0.body
    }

    /// The decoded parameters of the path.
    pub fn path(&self) -> &Map<String, Value> {
        &self.0.path
    }

    /// The parameters of the query, with the types of their schemas.
    pub fn query(&self) -> &Map<String, Value> {
        &self.0.query
    }

    /// A header that may occur at most once.
    pub fn header(&self, name: &str) -> Result<Option<&str>, Problem> {
        let mut values = self.0.head.headers.get_all(name).iter();
        match (values.next().map(|value| value.to_str()), values.next()) {
            (None, _) => Ok(None),
            (Some(Ok(value)), None) => Ok(Some(value)),
            (Some(Err(_)), None) => Err(Problem::invalid(name, "must contain only visible ASCII")),
            (Some(_), Some(_)) => Err(Problem::invalid(name, "must occur only once")),
        }
    }

    /// A header with a list of ETags, which may be spread over several lines.
    pub fn etags(&self, name: &str) -> Result<Option<String>, Problem> {
        let lines: Result<Vec<_>, _> =
            self.0.head.headers.get_all(name).iter().map(|value| value.to_str()).collect();
        let lines = lines.map_err(|_| Problem::invalid(name, "must contain only visible ASCII"))?;
        Ok((!lines.is_empty()).then(|| lines.join(", ")))
    }

    /// What the caller sees of the organisation in the path.
    pub async fn snapshot(&self, at: At) -> Result<Snapshot, Problem> {
        Ok(self.service().snapshot(self.caller(), self.org().cloned(), at).await?)
    }
}

#[derive(Clone)]
struct Backend {
    pdp: Pdp,
    service: Service,
}

/// All routes. They take keys, so only TLS and loopback clients may reach them.
pub fn router(pdp: &Pdp, service: &Service) -> Router {
    let mut by_path = BTreeMap::<&str, Vec<&'static Operation>>::new();
    for operation in OPERATIONS.iter() {
        by_path.entry(&operation.path).or_default().push(operation);
    }

    let mut router = Router::<Backend>::new()
        .route("/openapi.json", get(async || ([(CONTENT_TYPE, JSON)], DOCUMENT.as_str())));
    for (path, operations) in by_path {
        let operations: Arc<[&'static Operation]> = operations.into();
        let handler = move |State(backend): State<Backend>,
                            Extension(connection): Extension<Connection>,
                            path: Result<RawPathParams, RawPathParamsRejection>,
                            request: Request| {
            handle(backend, connection, operations.clone(), path, request)
        };
        router = router.route(path, any(handler));
    }

    for prefix in PREFIXES {
        router = router.route(prefix, any(unknown_route));
    }
    router.with_state(Backend { pdp: pdp.clone(), service: service.clone() })
}

/// The routes for clients whose keys would cross a network unencrypted. They refuse every request.
pub fn refusals() -> Router {
    let refuse = |headers: HeaderMap| async move {
        let detail = "plain HTTP serves the management API only to loopback clients: connect to \
                      `web_listen` with HTTPS";
        let problem = Problem::new(StatusCode::FORBIDDEN, ApiError::FORBIDDEN, detail);
        echo_request_id(&headers, problem.into_response())
    };
    PREFIXES.into_iter().fold(Router::new(), |router, prefix| router.route(prefix, any(refuse)))
}

async fn unknown_route(uri: Uri, headers: HeaderMap) -> Response {
    let detail = format!("no route matches `{}`: see /openapi.json", abbreviate(uri.path()));
    let problem = Problem::new(StatusCode::NOT_FOUND, code::ROUTE_UNKNOWN, detail);
    echo_request_id(&headers, problem.into_response())
}

async fn handle(
    backend: Backend,
    connection: Connection,
    operations: Arc<[&'static Operation]>,
    path: Result<RawPathParams, RawPathParamsRejection>,
    request: Request,
) -> Response {
    let (head, body) = request.into_parts();
    let headers = head.headers.clone();

    let serve = async {
        let operation = select(&operations, &head.method)?;
        let call = backend.accept(&connection, operation, path, head, body).await?;
        run(operation, &call).await
    };

    let response = serve.await.unwrap_or_else(|problem: Problem| {
        if problem.status() == StatusCode::UNAUTHORIZED {
            connection.record_error(&headers, &Error::Unauthenticated(problem.detail().to_owned()));
        }
        problem.into_response()
    });

    echo_request_id(&headers, response)
}

fn select(
    operations: &[&'static Operation],
    method: &Method,
) -> Result<&'static Operation, Problem> {
    let method = if method == Method::HEAD { Method::GET } else { method.clone() };
    operations.iter().copied().find(|operation| operation.method == method).ok_or_else(|| {
        let allowed: Vec<&str> = operations.iter().map(|it| it.method.as_str()).collect();
        let allowed = allowed.join(", ");
        let detail = format!("method not allowed: use {allowed}");
        Problem::new(StatusCode::METHOD_NOT_ALLOWED, code::METHOD_NOT_ALLOWED, detail)
            .with_header(ALLOW, &allowed)
    })
}

async fn run(operation: &Operation, call: &Call) -> Result<Response, Problem> {
    let mut attempt = 1;
    loop {
        let handling = (operation.start)(call)?;
        match handling.await {
            Err(problem) if problem.is_stale_read() && attempt < ATTEMPTS => {}
            result => return result,
        }
        tokio::time::sleep((BACKOFF * (1 << (attempt - 1))).mul_f64(rand::random())).await;
        attempt += 1;
    }
}

impl Backend {
    async fn accept(
        &self,
        connection: &Connection,
        operation: &Operation,
        path: Result<RawPathParams, RawPathParamsRejection>,
        head: Parts,
        body: Body,
    ) -> Result<Call, Problem> {
        let caller = connection.caller(&head.headers)?;
        if caller.is_anonymous() {
            let detail = "the request has no credential: send `Authorization: Bearer KEY`, or use \
                          a client certificate";
            return Err(Error::Unauthenticated(detail.to_owned()).into());
        }
        // A browser presents its certificate whichever site makes the request.
        if caller.certificate_fingerprint.is_some() && head.headers.contains_key(ORIGIN) {
            let detail = "a web page cannot use a client certificate: send the request without \
                          `Origin`, or use a key";
            return Err(Error::Forbidden(detail.to_owned()).into());
        }
        let authenticated = self.pdp.authenticate(&caller)?;
        let tenant = Tenant::from_viewer(&authenticated);
        let admission = self.pdp.admission();
        admission.admit_connection(tenant, &connection.slot).map_err(Error::from)?;

        let path = path.map_err(|error| Problem::bad_request(error.body_text()))?;
        let path: Map<String, Value> =
            path.iter().map(|(name, value)| (name.to_owned(), value.into())).collect();
        let org = path.get("org").and_then(Value::as_str).map(str::parse::<OrgCode>).transpose();
        let org = org.map_err(|error| Problem::invalid("org", error))?;
        // Some operations of the service imply the caller's organisation, whatever the path says.
        if let Some(org) = &org
            && authenticated.principal.org().is_some_and(|own| own != org)
        {
            return Err(Error::org_not_found(org).into());
        }
        let query = query_parameters(operation, head.uri.query().unwrap_or(""))?;

        let (body, memory) = if operation.body.is_empty() {
            // Ignoring a body would apply a change whose sender put `dry_run` there.
            if !body.is_end_stream() {
                let sent = body::read(admission, tenant, body, EMPTY_BODY_BYTES).await;
                if !sent.is_ok_and(|(bytes, _)| matches!(bytes.trim_ascii(), b"" | b"{}" | b"null"))
                {
                    let detail = "this operation takes no body: send its options in the query";
                    return Err(Problem::bad_request(detail));
                }
            }
            (Vec::new(), None)
        } else {
            check_media_type(operation, &head.headers)?;
            let (body, memory) =
                body::read(admission, tenant, body, operation.body_bytes_max).await?;
            (body, Some(memory))
        };
        let service = self.service.clone();
        let body = body.into();
        Ok(Call(Arc::new(Inner { service, caller, head, org, path, query, body, _memory: memory })))
    }
}

fn media_type(headers: &HeaderMap) -> Option<String> {
    let value = String::from_utf8_lossy(headers.get(CONTENT_TYPE)?.as_bytes());
    value.split(';').next().map(|media_type| media_type.trim().to_ascii_lowercase())
}

fn check_media_type(operation: &Operation, headers: &HeaderMap) -> Result<(), Problem> {
    // curl sends the type of a form unless it is told otherwise.
    const IMPLICIT: [&str; 2] = ["", "application/x-www-form-urlencoded"];
    let sent = media_type(headers).unwrap_or_default();
    let accepts_json = operation.body.keys().any(|accepted| accepted.ends_with("json"));
    if operation.body.contains_key(&sent)
        || IMPLICIT.contains(&sent.as_str())
        || (accepts_json && sent == JSON)
    {
        return Ok(());
    }
    let accepted: Vec<&str> = operation.body.keys().map(String::as_str).collect();
    let detail = format!("`Content-Type`: expected {}", accepted.join(" or "));
    let status = StatusCode::UNSUPPORTED_MEDIA_TYPE;
    Err(Problem::new(status, code::MEDIA_TYPE_UNSUPPORTED, detail).at("Content-Type"))
}
