//! Health probes, over HTTP and as the gRPC service `grpc.health.v1.Health`. They need no
//! credential.

use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::response::Response;
use prost::Message;

use super::grpc::{self, Code};
use super::plain_text;
use crate::Pdp;
use crate::consistency::Reader;
use crate::stale::StaleRefusal;

/// The path of the gRPC method.
pub const GRPC_PATH: &str = "/grpc.health.v1.Health/Check";

/// A rolling restart must not go on past a node that cannot count towards the leader's quorum.
const UNREACHABLE: &str = "the leader has not contacted this node since it started: check that \
    the other nodes can resolve and reach its peer address";
/// The size limit for a gRPC request, which holds only the name of a service.
const REQUEST_BYTES_MAX: usize = 1_024;

/// `grpc.health.v1.HealthCheckRequest`.
#[derive(Clone, PartialEq, Message)]
pub struct HealthCheckRequest {
    /// The service to report on. Empty for the whole server.
    #[prost(string, tag = "1")]
    pub service: String,
}

/// `grpc.health.v1.HealthCheckResponse`.
#[derive(Clone, PartialEq, Message)]
pub struct HealthCheckResponse {
    /// [`SERVING`] or [`NOT_SERVING`].
    #[prost(int32, tag = "1")]
    pub status: i32,
}

/// The status of a node that is ready.
pub const SERVING: i32 = 1;
/// The status of a node that is not ready.
pub const NOT_SERVING: i32 = 2;

/// What a readiness probe requires.
#[derive(Clone, Copy)]
enum Requirement {
    /// The node answers checks, possibly from its last known policy.
    Answers,
    /// The node's state is within the staleness bound.
    Fresh,
}

/// Succeeds as long as the process responds. A restart does not help a node that has no leader.
pub(super) async fn livez() -> Response {
    plain_text(StatusCode::OK, "alive\n")
}

/// Succeeds if the node answers checks, and is not shutting down.
pub(super) async fn readyz(State(pdp): State<Pdp>) -> Response {
    to_response(readiness(pdp.reader(), Requirement::Answers))
}

/// Like [`readyz`], but fails on a node that serves stale answers.
pub(super) async fn readyz_fresh(State(pdp): State<Pdp>) -> Response {
    to_response(readiness(pdp.reader(), Requirement::Fresh))
}

/// Handles `Health/Check`.
pub(super) async fn grpc_check(State(pdp): State<Pdp>, request: Request) -> Response {
    if !grpc::is_grpc(&request) {
        return super::not_found();
    }
    let message =
        grpc::read_message::<HealthCheckRequest>(request.into_body(), REQUEST_BYTES_MAX).await;
    let reply = message.and_then(|message| {
        let requirement = match message.service.as_str() {
            "" | "envoy.service.auth.v3.Authorization" => Requirement::Answers,
            "fresh" => Requirement::Fresh,
            _ => return Err((Code::NotFound, "unknown service: use an empty name, or `fresh`")),
        };
        let is_ready = readiness(pdp.reader(), requirement).is_ok();
        Ok(HealthCheckResponse { status: if is_ready { SERVING } else { NOT_SERVING } })
    });
    grpc::respond(reply.as_ref().map_err(|failure| *failure))
}

/// Describes why the node meets the requirement, or why it does not.
fn readiness(reader: &Reader, requirement: Requirement) -> Result<String, String> {
    if reader.is_shutting_down() {
        return Err("this node is shutting down".to_owned());
    }
    if reader.is_unreachable() {
        return Err(UNREACHABLE.to_owned());
    }
    let Err(reason) = reader.readiness() else { return Ok("ready".to_owned()) };
    match (requirement, reader.read_stale()) {
        (Requirement::Answers, Ok(read)) => Ok(format!(
            "stale: answering from a policy that is up to {} ms old",
            read.staleness_ms()
        )),
        (Requirement::Fresh, _) | (_, Err(StaleRefusal::Disabled | StaleRefusal::Diverged)) => {
            Err(reason.to_string())
        }
        (Requirement::Answers, Err(refusal)) => {
            Err(format!("{reason}; this node serves no stale answers, because {refusal}"))
        }
    }
}

fn to_response(readiness: Result<String, String>) -> Response {
    match readiness {
        Ok(text) => plain_text(StatusCode::OK, text + "\n"),
        Err(text) => plain_text(StatusCode::SERVICE_UNAVAILABLE, text + "\n"),
    }
}
