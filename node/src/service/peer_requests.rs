//! Requests between the service layers of different nodes. The sending node has already
//! authenticated and authorized its client.

use std::time::Duration;

use bailiwick_pdp::Error;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{CredentialId, ObjectId, RequestId, Tick};
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_policy::sign_in::RESCUE_ACTOR_PREFIX;
use bailiwick_policy::state::State;
use bailiwick_policy::version::ClusterVersion;
use bailiwick_rpc::api::{ApiError, NodeStatus, SubmitReply, SubmitRequest, encode_command};
use bailiwick_rpc::identity::Source;
use bailiwick_rpc::peer::{PeerFault, PeerFaultCode};
use bytes::Bytes;
use futures::future::BoxFuture;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::write::{Origin, receive, replicate};
use super::{
    Inner, Service, audit, credential_expiry, denials, diagnostics, directories, followers,
    sign_in, status, traffic, usage,
};
use crate::cluster::{PeerRequests, wire};

/// The topic of [`OperatorRequest`]. A node accepts it only from the holder of its own key.
pub const OPERATOR_TOPIC: &str = "operator";

/// Asks for a new operator credential when no operator can sign in.
#[derive(Debug, Serialize, Deserialize)]
pub struct OperatorRequest {
    /// The ID of the new credential.
    pub id: String,
    /// The hash of its token.
    pub token_hash: [u8; 32],
    pub request_id: RequestId,
    /// The lifetime of the credential in milliseconds, if it is to expire.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lasts_ms: Option<u64>,
}

impl PeerRequests for Service {
    fn submit_forwarded(
        &self,
        credential: CredentialId,
        request: SubmitRequest,
    ) -> BoxFuture<'_, Result<SubmitReply, ApiError>> {
        Box::pin(async move { Ok(replicate(&self.0, &credential, request, Origin::Peer).await?) })
    }

    fn local_status(&self, hashes: bool) -> BoxFuture<'_, NodeStatus> {
        Box::pin(status::local(&self.0, hashes))
    }

    fn answer<'a>(
        &'a self,
        from: u64,
        topic: &'a str,
        request: &'a [u8],
    ) -> BoxFuture<'a, Result<Bytes, PeerFault>> {
        Box::pin(async move {
            let reply = match topic {
                denials::TOPIC => return denials::answer(&self.0, request).await,
                credential_expiry::TOPIC => {
                    let ids: Vec<CredentialId> = wire::decode(request)?;
                    wire::encode(&credential_expiry::seen_here(&self.0, &ids))
                }
                directories::TOPIC => {
                    wire::encode(&directories::local_activity(&self.0, &wire::decode(request)?))
                }
                directories::SKIPPED_TOPIC => {
                    wire::encode(&self.0.directory_activity.skipped(&wire::decode(request)?))
                }
                diagnostics::TOPIC => wire::encode(&diagnostics::local(&self.0).await),
                diagnostics::FAILURES_TOPIC => wire::encode(&self.0.cluster.peer_failures().await),
                diagnostics::BACKUP_TOPIC => {
                    wire::encode(&self.0.cluster.counters().last_backup_seconds)
                }
                followers::TOPIC => {
                    let org: Option<_> = wire::decode(request)?;
                    wire::encode(&followers::known_contacts(&self.0, org.as_ref()))
                }
                traffic::TOPIC => {
                    let org: Option<_> = wire::decode(request)?;
                    wire::encode(&traffic::local(&self.0, org.as_ref()))
                }
                sign_in::TOPIC => {
                    wire::encode(&sign_in::catch_up(&self.0, wire::decode(request)?).await)
                }
                audit::verify::TOPIC => wire::encode(&audit::verify::local(&self.0).await),
                usage::TOPIC => return usage::answer(&self.0, request).await,
                OPERATOR_TOPIC if from == self.0.node => {
                    let reply = create_operator(&self.0, wire::decode(request)?).await;
                    wire::encode(&reply.map_err(ApiError::from))
                }
                _ => {
                    return Err(PeerFault::new(
                        PeerFaultCode::MALFORMED,
                        format!("unknown peer request topic `{topic}`"),
                    ));
                }
            };
            Ok(reply?)
        })
    }
}

/// Sends a request to all other members. Returns their replies, and the IDs of those that did not
/// reply in time.
pub(super) async fn ask_members<R: DeserializeOwned>(
    service: &Inner,
    topic: &str,
    request: &impl Serialize,
    within: Duration,
) -> Result<(Vec<R>, Vec<u64>), Error> {
    let (replies, silent) = ask_each_member(service, topic, request, within).await?;
    Ok((replies.into_iter().map(|(_, reply)| reply).collect(), silent))
}

/// Like [`ask_members`], with the ID of the sender of each reply.
pub(super) async fn ask_each_member<R: DeserializeOwned>(
    service: &Inner,
    topic: &str,
    request: &impl Serialize,
    within: Duration,
) -> Result<(Vec<(u64, R)>, Vec<u64>), Error> {
    let request = wire::encode(request).map_err(|error| Error::BadRequest(error.to_string()))?;
    let (mut replies, mut silent) = (Vec::new(), Vec::new());
    for (node, reply) in service.cluster.ask_members(topic, request, within).await {
        match reply.and_then(|bytes| wire::decode(&bytes).ok()) {
            Some(reply) => replies.push((node, reply)),
            None => silent.push(node),
        }
    }
    Ok((replies, silent))
}

/// Creates an operator credential. The audit log says how it was made.
async fn create_operator(service: &Inner, request: OperatorRequest) -> Result<SubmitReply, Error> {
    let invalid = |error: &dyn std::fmt::Display| {
        Error::BadRequest(format!("`{}`: {error}", request.id.escape_debug()))
    };
    let id: CredentialId = request.id.parse().map_err(|error| invalid(&error))?;
    let label = request.id.parse().map_err(|error| invalid(&error))?;
    let view = service.views.policy();
    let (actor, reason) = rescuer(&view.state, service.node)?;
    let secret = Secret::TokenHash(request.token_hash);
    let mut command =
        Command::CreateCredential { id, label, kind: CredentialKind::Operator, secret };
    if let Some(lasts_ms) = request.lasts_ms {
        command =
            command.with_expiry(Tick(request.request_id.made_at().0.saturating_add(lasts_ms)));
    }
    let request = SubmitRequest {
        request_id: request.request_id,
        command: encode_command(&command)?,
        reads: Vec::new(),
        expect: None,
        reason: Some(reason),
        job: None,
    };
    receive(service, &actor, &Source::default(), request).await
}

/// The actor and the reason of a rescue. The actor is the node, unless a credential has its ID, or a
/// leader of release 9dcfe096 still runs a version without that kind of actor. It is then an
/// operator, which may have expired.
fn rescuer(state: &State, node: u64) -> Result<(CredentialId, String), Error> {
    let reason = format!("made by `bailiwick-node operator` on node {node}");
    if let Ok(own) = format!("{RESCUE_ACTOR_PREFIX}{node}").parse::<CredentialId>()
        && state.cluster_version >= ClusterVersion::V3
        && !state.credentials.contains_key(&own)
    {
        return Ok((own, reason));
    }
    let operator = state
        .credentials_of(ObjectId::Cluster)
        .filter(|credential| !credential.revoked)
        .min_by_key(|credential| !credential.bounds.hold(state.clock))
        .ok_or_else(|| {
            Error::BadRequest("this node has no operator credential in its state".to_owned())
        })?;
    Ok((operator.id.clone(), format!("{reason}, not by the credential named")))
}
