//! The few calls that `dev` makes to its own nodes. The console has a more complete client, but the
//! node must not depend on it.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, OrgCode, RequestId, Tick};
use bailiwick_policy::object::Org;
use bailiwick_rpc::api::*;
use bailiwick_rpc::call::{Call, GetRequest, encode_body};
use bailiwick_rpc::codec::{context_within, decode};
use bailiwick_rpc::connect::{ConnectError, connect};
use bailiwick_rpc::net::Tcp;
use bailiwick_rpc::preface::ClientHello;
use bailiwick_rpc::services::{AdminClient, CallsClient, CheckClient, ClusterClient};
use bailiwick_rpc::tls::{KeyFiles, caller_client_config, server_name_of};
use bailiwick_rpc::token::Token;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_bytes::ByteBuf;
use tarpc::client::RpcError;
use tokio::time::{interval, sleep};

use crate::error::BoxError;

/// How long one call may take.
const CALL_TIMEOUT: Duration = Duration::from_secs(15);

/// How long to wait before repeating a call that a node was too busy for.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// How often such a call is repeated.
const RETRIES_MAX: usize = 60;
/// The errors that a busy machine or a slow disk causes.
const TEMPORARY: [&str; 3] =
    [ApiError::OVERLOADED, ApiError::UNAVAILABLE, ApiError::OUTCOME_UNKNOWN];

/// A client that calls whichever node is reachable.
pub struct Calls {
    tls: Arc<rustls::ClientConfig>,
    /// The configuration without a certificate, for callers that present a token.
    token_tls: Arc<rustls::ClientConfig>,
    addresses: Vec<String>,
}

impl Calls {
    /// Creates a client that authenticates as the dev operator.
    pub fn new(ca: &Path, operator: &KeyFiles, addresses: Vec<String>) -> Result<Self, BoxError> {
        Ok(Self {
            tls: caller_client_config(ca, Some(operator))?,
            token_tls: caller_client_config(ca, None)?,
            addresses,
        })
    }

    async fn connect_to(
        &self,
        addr: &str,
        service: &str,
        token: Option<&Token>,
    ) -> Result<bailiwick_rpc::connect::Connected, ConnectError> {
        let name = server_name_of(addr)
            .map_err(|e| ConnectError::Tls { addr: addr.to_owned(), cause: e.to_string() })?;
        let hello =
            ClientHello::new(service, concat!("bailiwick-node dev ", env!("CARGO_PKG_VERSION")));
        let tls = if token.is_some() { &self.token_tls } else { &self.tls };
        connect(&Tcp, addr, tls.clone(), name, &hello.with_token(token.cloned())).await
    }

    /// Waits until every node is fresh and knows a leader.
    pub async fn wait_until_ready(
        &self,
        timeout: Duration,
        mut find_exited: impl FnMut() -> Option<String>,
    ) -> Result<(), BoxError> {
        let deadline = Instant::now() + timeout;
        let mut ticks = interval(Duration::from_millis(100));
        let mut last = "no node has responded yet".to_owned();
        while Instant::now() < deadline {
            ticks.tick().await;
            if let Some(error) = find_exited() {
                return Err(error.into());
            }
            match self.ensure_all_fresh().await {
                Ok(()) => return Ok(()),
                Err(error) => last = error,
            }
        }
        Err(format!("the cluster was not ready within {} s: {last}", timeout.as_secs()).into())
    }

    async fn status_of(&self, addr: &str) -> Result<NodeStatus, BoxError> {
        let connected = self.connect_to(addr, "cluster", None).await?;
        let client = ClusterClient::new(connected.client_config(), connected.transport()).spawn();
        Ok(retry(|| client.node(context_within(CALL_TIMEOUT), false)).await??)
    }

    async fn ensure_all_fresh(&self) -> Result<(), String> {
        for addr in &self.addresses {
            let status = self.status_of(addr).await.map_err(|error| error.to_string())?;
            if status.leader.is_none()
                || status.staleness_ms.is_none_or(|s| s > status.staleness_bound_ms)
            {
                return Err(format!("node {} is not up to date yet", status.id));
            }
        }
        Ok(())
    }

    /// The number of nodes.
    pub(super) fn nodes(&self) -> usize {
        self.addresses.len()
    }

    /// Connects to the check service of the node at `index`.
    pub(super) async fn checker(&self, index: usize) -> Result<CheckClient, BoxError> {
        let addr = self.addresses.get(index).ok_or("no such node")?;
        let connected = self.connect_to(addr, "check", None).await?;
        Ok(CheckClient::new(connected.client_config(), connected.transport()).spawn())
    }

    /// The address of the leader, to which changes need not be forwarded, or else of any node.
    pub(super) async fn leader(&self) -> Result<&str, BoxError> {
        for addr in &self.addresses {
            if self.status_of(addr).await?.state == "leader" {
                return Ok(addr);
            }
        }
        Ok(self.addresses.first().ok_or("no node addresses are configured")?)
    }

    /// Connects as the holder of `token`, or as the operator.
    pub(super) async fn admin(
        &self,
        addr: &str,
        token: Option<&Token>,
    ) -> Result<AdminClient, BoxError> {
        let connected = self.connect_to(addr, "admin", token).await?;
        Ok(AdminClient::new(connected.client_config(), connected.transport()).spawn())
    }

    /// Waits until every node has applied all acknowledged changes.
    pub(super) async fn wait_until_applied(&self, org: &OrgCode) -> Result<(), BoxError> {
        for addr in &self.addresses {
            self.org_name_on(addr, org).await?;
        }
        Ok(())
    }

    /// Waits until the cluster has applied time limits for the first time.
    pub(super) async fn wait_for_tick(&self, timeout: Duration) -> Result<(), BoxError> {
        #[derive(Deserialize)]
        struct Reply {
            entries: Vec<IgnoredAny>,
        }

        let leader = self.leader().await?;
        let query = AuditQuery { object: Some(ObjectId::Clock), max: 1, ..AuditQuery::default() };

        let deadline = Instant::now() + timeout;
        while decode::<Reply>(&self.read(leader, &query).await??)?.entries.is_empty() {
            if Instant::now() >= deadline {
                return Err("the node has not applied the policy's periods: see its log".into());
            }
            sleep(Duration::from_millis(50)).await;
        }
        Ok(())
    }

    /// The name of an org, if the org exists.
    pub async fn org_name(&self, org: &OrgCode) -> Result<Option<String>, BoxError> {
        let addr = self.addresses.first().ok_or("no node addresses are configured")?;
        self.org_name_on(addr, org).await
    }

    async fn org_name_on(&self, addr: &str, org: &OrgCode) -> Result<Option<String>, BoxError> {
        #[derive(Deserialize)]
        struct Reply {
            item: Item,
        }
        #[derive(Deserialize)]
        #[serde(rename_all = "snake_case")]
        enum Item {
            Org { org: Org },
        }

        let request = GetRequest::new(ObjectId::Org(org.clone()), At::Linearizable);
        let reply: Reply = match self.read(addr, &request).await? {
            Err(error) if error.code == ApiError::NOT_FOUND => return Ok(None),
            reply => decode(&reply?)?,
        };

        let Item::Org { org } = reply.item;
        Ok(Some(org.name.to_string()))
    }

    /// Returns the encoded reply to a read. Callers decode only the fields that they need, because
    /// the decoders of whole replies are slow to compile.
    async fn read<C: Call>(
        &self,
        addr: &str,
        request: &C,
    ) -> Result<Result<ByteBuf, ApiError>, BoxError> {
        let connected = self.connect_to(addr, "call", None).await?;
        let client = CallsClient::new(connected.client_config(), connected.transport()).spawn();

        let body = encode_body(request)?;
        let call = || client.call(context_within(CALL_TIMEOUT), C::NAME.to_owned(), body.clone());
        Ok(retry(call).await?)
    }
}

/// Submits a command. Returns the rejection, if it was rejected.
pub(super) async fn submit(
    client: &AdminClient,
    command: &Command,
    reason: &str,
) -> Result<Option<RejectionBody>, BoxError> {
    submit_at(client, command, reason, wall_clock()).await
}

/// Like [`submit`], for a cluster whose time is `now`. A request ID from another time is refused.
pub(super) async fn submit_at(
    client: &AdminClient,
    command: &Command,
    reason: &str,
    now: Tick,
) -> Result<Option<RejectionBody>, BoxError> {
    let request = SubmitRequest {
        request_id: RequestId(ulid::Ulid::generate().0).remade_at(now),
        command: encode_command(command)?,
        reads: Vec::new(),
        expect: None,
        reason: Some(reason.to_owned()),
        job: None,
    };
    let send = || async {
        let reply = client.submit(context_within(CALL_TIMEOUT), request.clone()).await?;
        Ok(reply.and_then(|reply| match reply {
            SubmitReply::Committed { .. } => Ok(None),
            SubmitReply::Rejected(rejection) => Ok(Some(rejection)),
            SubmitReply::Unknown { message } => Err(ApiError::new(
                ApiError::OUTCOME_UNKNOWN,
                format!("{}: outcome unknown: {message}", command.name()),
            )),
        }))
    };
    Ok(retry(send).await??)
}

/// Repeats a call while its error is temporary. A change keeps its request ID, so it applies once.
async fn retry<T, F>(call: impl Fn() -> F) -> F::Output
where
    F: Future<Output = Result<Result<T, ApiError>, RpcError>>,
{
    for _ in 0..RETRIES_MAX {
        match call().await {
            Ok(Err(error)) if TEMPORARY.iter().any(|code| error.code == *code) => {}
            result => return result,
        }
        sleep(RETRY_PAUSE).await;
    }
    call().await
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    /// Retries a call that fails `failures` times, and returns its error code and the attempts.
    async fn attempt(code: &str, failures: usize) -> (Option<String>, usize) {
        let attempts = Cell::new(0);
        let call = || async {
            attempts.set(attempts.get() + 1);
            Ok(if attempts.get() > failures { Ok(()) } else { Err(ApiError::new(code, "failed")) })
        };
        let error = retry(call).await.unwrap().err();
        (error.map(|error| error.code), attempts.get())
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_temporary_failure_is_retried_and_not_indefinitely() {
        for code in ["overloaded", "unavailable", "outcome_unknown"] {
            assert_eq!(attempt(code, 2).await, (None, 3), "{code}");
        }
        assert_eq!(attempt(ApiError::FORBIDDEN, 2).await, (Some("forbidden".to_owned()), 1));
        let given_up = (Some("overloaded".to_owned()), RETRIES_MAX + 1);
        assert_eq!(attempt(ApiError::OVERLOADED, usize::MAX).await, given_up);
    }
}
