//! The HTTPS binding of AuthZEN 1.0. A handler authenticates its caller, then reads the body, and
//! passes it to [`Pdp`] or to a [`Searcher`].

mod body;
mod discovery;
mod failure;
mod selection;

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::Body;
use axum::extract::{Extension, Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, Method};
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use axum::{Json, Router};
use bailiwick_policy::ids::Revision;
use bailiwick_rpc::identity::CallerIdentity;
use futures::future::BoxFuture;
use serde::Serialize;

pub use discovery::{discovery, is_base_url};
pub use selection::consistency;

use super::{Connection, headers};
use crate::admission::Tenant;
use crate::authn::Authenticated;
use crate::authzen::request::{Evaluations, SearchKind};
use crate::authzen::{SearchReply, SearchRequest};
use crate::{Error, Pdp};
use failure::Failure;

/// Longest time that an AuthZEN evaluation waits for its consistency level.
///
/// The caller then tries another node.
// limits.md: gateways
const EVALUATION_TIMEOUT: Duration = Duration::from_secs(2);

/// Each API with its path, and its parameter in the discovery document.
const APIS: [(Api, &str, &str); 5] = [
    (Api::Evaluation, "/access/v1/evaluation", "access_evaluation_endpoint"),
    (Api::Evaluations, "/access/v1/evaluations", "access_evaluations_endpoint"),
    (Api::Search(SearchKind::Subject), "/access/v1/search/subject", "search_subject_endpoint"),
    (Api::Search(SearchKind::Resource), "/access/v1/search/resource", "search_resource_endpoint"),
    (Api::Search(SearchKind::Action), "/access/v1/search/action", "search_action_endpoint"),
];

/// The list filter is not part of AuthZEN, so the discovery document omits it.
const FILTER: (Api, &str) = (Api::Search(SearchKind::Filter), "/access/v1/filter");

#[derive(Clone, Copy)]
enum Api {
    Evaluation,
    Evaluations,
    Search(SearchKind),
}

/// Serves searches, which are reports and have the authorization and quotas of reports.
pub trait Searcher: Send + Sync + 'static {
    /// Authenticates and admits the caller, and runs the search.
    fn search<'a>(
        &'a self,
        caller: &'a CallerIdentity,
        request: SearchRequest,
    ) -> BoxFuture<'a, Result<SearchReply, Error>>;
}

#[derive(Clone)]
struct Backend {
    pdp: Pdp,
    searcher: Arc<dyn Searcher>,
}

/// The routes of evaluations and searches. They take keys, so only TLS and loopback clients may
/// reach them.
pub fn routes(pdp: Pdp, searcher: Arc<dyn Searcher>) -> Router {
    let mut router = Router::<Backend>::new();
    for (api, path) in APIS.map(|(api, path, _)| (api, path)).into_iter().chain([FILTER]) {
        let handler =
            move |State(backend): State<Backend>,
                  Extension(connection): Extension<Connection>,
                  request: Request| { handle(backend, connection, api, request) };
        router = router.route(path, any(handler));
    }
    router.with_state(Backend { pdp, searcher })
}

async fn handle(backend: Backend, connection: Connection, api: Api, request: Request) -> Response {
    let (head, body) = request.into_parts();
    let response = backend.serve(&connection, api, &head, body).await.unwrap_or_else(|failure| {
        if let Failure::Service(error) = &failure {
            connection.record_error(&head.headers, error);
        }
        failure.into_response()
    });
    headers::echo_request_id(&head.headers, response)
}

impl Backend {
    async fn serve(
        &self,
        connection: &Connection,
        api: Api,
        head: &Parts,
        body: Body,
    ) -> Result<Response, Failure> {
        if head.method != Method::POST {
            return Err(Failure::Method("POST"));
        }
        let (caller, authenticated) = self.authenticate(connection, &head.headers)?;
        let tenant = Tenant::from_viewer(&authenticated);
        let admission = self.pdp.admission();
        admission.admit_connection(tenant, &connection.slot).map_err(Error::from)?;
        let selection = selection::parse(&head.headers)?;
        if selection.org.is_none() && tenant.org.is_none() {
            let message = "missing header `X-Bailiwick-Org`: a platform operator must name the \
                organisation";
            return Err(Error::BadRequest(message.to_owned()).into());
        }
        let (body, memory) = body::read_json(admission, tenant, &head.headers, body).await?;
        let request = match api {
            Api::Evaluation => Evaluations::parse_single(&body)?,
            Api::Evaluations => Evaluations::parse_batch(&body)?,
            Api::Search(kind) => {
                let request = SearchRequest::parse(kind, selection, &body)?;
                drop((body, memory));
                let reply = self.searcher.search(&caller, request).await?;
                return Ok(self.respond(&reply, reply.revision, reply.staleness_ms));
            }
        };
        // An operation reserves its own memory if it has to wait.
        drop((body, memory));
        let deadline = Instant::now() + EVALUATION_TIMEOUT;
        let reply = self.pdp.evaluate(authenticated, selection, request, deadline).await?;
        Ok(self.respond(&reply.body, reply.revision, reply.staleness_ms))
    }

    fn authenticate(
        &self,
        connection: &Connection,
        headers: &HeaderMap,
    ) -> Result<(CallerIdentity, Authenticated), Error> {
        let caller = connection.caller(headers)?;
        if caller.is_anonymous() {
            return Err(Error::Unauthenticated(
                "the request has no credential: send `Authorization: Bearer KEY`, or use a client \
                 certificate"
                    .to_owned(),
            ));
        }
        let authenticated = self.pdp.authenticate(&caller)?;
        Ok((caller, authenticated))
    }

    fn respond(&self, body: &impl Serialize, revision: Revision, staleness_ms: u64) -> Response {
        let mut response = Json(body).into_response();
        let fields = response.headers_mut();
        fields.insert(headers::REVISION, revision.0.into());
        fields.insert(headers::STALENESS, staleness_ms.into());
        if self.pdp.reader().is_stale(staleness_ms) {
            fields.insert(headers::STALE, staleness_ms.into());
        }
        response
    }
}
