//! The connection to a real cluster. The client fails over, and finds out the outcome of a write
//! before it answers.

use std::path::PathBuf;
use std::time::Duration;

use bailiwick_client::health::ClusterHealth;
use bailiwick_client::home::{environment, state_file};
use bailiwick_client::{Client, ClientError, Committed, WriteOutcome};
use bailiwick_policy::ids::{RequestId, Revision};
use bailiwick_rpc::api::*;
use bailiwick_rpc::call::*;
use futures::future::BoxFuture;
use tokio::sync::watch;

use crate::api::{Api, CallError, Health, Message, SubmitOutcome, unpack};
use crate::connection::last_change::{LastChange, Unconfirmed};

/// How long a command waits for a node to have the user's last change. The client gives one node
/// two seconds, so another can still be asked.
const CATCH_UP_WAIT: Duration = Duration::from_secs(3);

/// A cluster that is called over the network.
pub struct Remote {
    client: Client,
    /// How long the client tries to make a write and to find out its outcome.
    write_timeout: Duration,
    sign_in_problem: Option<watch::Receiver<Option<String>>>,
    last_change: Option<LastChange>,
    default_at: At,
    changes: watch::Sender<Option<[Revision; 2]>>,
}

impl Remote {
    /// Creates the connection from a client.
    pub fn new(client: Client) -> Self {
        let write_timeout = client.config().write_timeout;
        Self {
            client,
            write_timeout,
            sign_in_problem: None,
            last_change: None,
            default_at: At::Local,
            changes: watch::Sender::new(None),
        }
    }

    /// Includes the problems of refreshing a sign-in in the health.
    pub fn with_sign_in(self, sign_in_problem: Option<watch::Receiver<Option<String>>>) -> Self {
        Self { sign_in_problem, ..self }
    }

    /// Records the receipt of each committed change.
    pub(crate) fn with_last_change(self, last_change: Option<LastChange>) -> Self {
        Self { last_change, ..self }
    }

    /// The first and the last revision that this connection has committed.
    pub(crate) fn changes(&self) -> Option<[Revision; 2]> {
        *self.changes.borrow()
    }

    /// Makes reads include the last change of an earlier command. If that fails, they stay local.
    pub(crate) async fn read_own_writes(&mut self) -> Result<(), Unconfirmed> {
        let Some(last_change) = &self.last_change else { return Ok(()) };
        let wait = CATCH_UP_WAIT.min(self.client.config().read_timeout / 2);
        let at = last_change.catch_up(&*self, wait).await?;
        self.default_at = at;
        Ok(())
    }
}

fn health_of(cluster: &ClusterHealth, sign_in_problem: Option<String>) -> Health {
    let reading = cluster.reading_from.and_then(|place| cluster.nodes.get(place));
    Health {
        node: reading.and_then(|node| node.id),
        address: reading.map(|node| node.addr.clone()).unwrap_or_default(),
        connected: cluster.is_connected(),
        failing_over: cluster.failing_over,
        leader: cluster.leader,
        sign_in_problem,
        down: cluster
            .nodes
            .iter()
            .filter(|node| node.up == Some(false))
            .filter_map(|node| node.id)
            .collect(),
    }
}

pub(crate) fn call_error(error: ClientError) -> CallError {
    match error {
        ClientError::Api(error) => CallError::Api(error),
        ClientError::NoNode { .. } => CallError::NoNode(error.to_string()),
        ClientError::Refused { .. } | ClientError::Message(_) | ClientError::Setup(_) => {
            CallError::Refused(error.to_string())
        }
    }
}

fn send<C: Call>(client: &Client, request: Message) -> BoxFuture<'_, Result<Message, CallError>> {
    Box::pin(async move {
        let reply = client.call::<C>(unpack(C::NAME, request)?).await.map_err(call_error)?;
        Ok(Box::new(reply) as Message)
    })
}

impl Api for Remote {
    fn call_named(
        &self,
        name: &'static str,
        request: Message,
    ) -> BoxFuture<'_, Result<Message, CallError>> {
        Box::pin(async move {
            macro_rules! send {
            ($($section:ident { $($name:literal: $kind:ty => $reply:ty,)* })*) => {
                match name {
                    $($($name => send::<$kind>(&self.client, request),)*)*
                    _unknown => return Err(CallError::Refused(format!("unknown read `{name}`"))),
                }
            };
        }
            bailiwick_rpc::with_calls!(send).await
        })
    }

    fn is_stale(&self, staleness_ms: u64) -> bool {
        self.client.is_stale(staleness_ms)
    }

    fn default_at(&self) -> At {
        self.default_at.clone()
    }

    fn submit(&self, request: SubmitRequest) -> BoxFuture<'_, SubmitOutcome> {
        Box::pin(async move {
            match self.client.submit_request(request, self.write_timeout).await {
                Ok(WriteOutcome::Committed(Committed {
                    receipt,
                    revision,
                    changed,
                    warnings,
                    ..
                })) => {
                    if let Some(last_change) = &self.last_change {
                        last_change.record(&receipt);
                    }
                    if changed {
                        let first = self.changes().map_or(revision, |[first, _]| first);
                        self.changes.send_replace(Some([first, revision]));
                    }
                    SubmitOutcome::Committed { receipt, revision, changed, warnings }
                }
                Ok(WriteOutcome::Rejected(body)) => SubmitOutcome::Rejected(body),
                Ok(WriteOutcome::Unknown { message, .. }) => SubmitOutcome::Unknown(message),
                Err(error) => SubmitOutcome::Failed(call_error(error)),
            }
        })
    }

    fn change_members(
        &self,
        request: MemberChangeRequest,
    ) -> BoxFuture<'_, Result<MemberChangeReply, CallError>> {
        Box::pin(async move { self.client.change_members(request).await.map_err(call_error) })
    }

    fn upgrade(&self, request: UpgradeRequest) -> BoxFuture<'_, Result<UpgradeReply, CallError>> {
        Box::pin(async move { self.client.upgrade(request).await.map_err(call_error) })
    }

    fn backup(&self, request: BackupRequest) -> BoxFuture<'_, Result<BackupReply, CallError>> {
        Box::pin(async move { self.client.backup(request).await.map_err(call_error) })
    }

    fn health(&self) -> watch::Receiver<Health> {
        let mut cluster = self.client.health();
        let sign_in = self.sign_in_problem.clone();
        // The console's probes update the cluster's health every second, which picks this up too.
        let problem = move || sign_in.as_ref().and_then(|problem| problem.borrow().clone());
        let (sender, receiver) = watch::channel(health_of(&cluster.borrow_and_update(), problem()));
        // The client publishes its health after each call; pass it on only if something that the
        // console shows has changed. The task ends with either side.
        tokio::spawn(async move {
            while cluster.changed().await.is_ok() {
                let now = health_of(&cluster.borrow_and_update(), problem());
                sender.send_if_modified(|shown| std::mem::replace(shown, now.clone()) != now);
                if sender.is_closed() {
                    return;
                }
            }
        });
        receiver
    }

    fn new_request_id(&self) -> RequestId {
        self.client.new_request_id()
    }

    fn ca(&self) -> PathBuf {
        self.client.config().ca.clone()
    }

    fn nodes(&self) -> Vec<String> {
        self.client.config().nodes.clone()
    }

    /// `$XDG_STATE_HOME/bailiwick/jobs`, or below `~/.local/state`.
    fn jobs_directory(&self) -> Option<PathBuf> {
        state_file(&environment, "jobs")
    }
}
