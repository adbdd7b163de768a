//! The connection to a real cluster. The client fails over, and finds out the outcome of a write
//! before it answers.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bailiwick_client::health::ClusterHealth;
use bailiwick_client::home::{environment, state_file};
use bailiwick_client::{Client, ClientConfig, ClientError, Committed, WriteOutcome};
use bailiwick_policy::ids::{RequestId, Revision};
use bailiwick_rpc::api::*;
use bailiwick_rpc::call::*;
use futures::future::BoxFuture;
use tokio::sync::watch;

use crate::api::{
    Api, CallError, Connection, Health, Message, SavedProfile, SubmitOutcome, unpack,
};
use crate::args::Common;
use crate::connection::last_change::{LastChange, Unconfirmed};
use crate::connection::profiles;
use crate::connection::settings::{self, Settings};
use crate::connection::sso::{self, Refresher};
use crate::exit::CliError;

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
    /// Adjusts the configuration of this connection, and of those that it opens.
    configure: fn(&mut ClientConfig),
}

/// A new connection.
pub(crate) struct Opened {
    pub remote: Remote,
    /// Keeps a sign-in from `login --sso` valid until it is dropped.
    pub refresher: Option<Refresher>,
    pub warning: Option<String>,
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
            configure: |_| {},
        }
    }

    /// Connects, after refreshing the sign-in if that is due.
    pub(crate) async fn open(
        settings: Settings,
        configure: fn(&mut ClientConfig),
    ) -> Result<Opened, CliError> {
        let Settings { client: mut config, sign_in, .. } = settings;
        configure(&mut config);
        let warning = match &sign_in {
            Some(store) => sso::prepare(store, &config).await?,
            None => None,
        };

        let last_change = LastChange::of_cluster(&config.ca, &environment);
        let client = Client::connect(config).map_err(call_error)?;
        let refresher = match sign_in {
            Some(store) => Refresher::start(store, client.clone())?,
            None => None,
        };

        let sign_in_problem = refresher.as_ref().map(Refresher::problem);
        let remote = Self { sign_in_problem, last_change, configure, ..Self::new(client) };
        Ok(Opened { remote, refresher, warning })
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

    fn profiles(&self) -> Result<Vec<SavedProfile>, CallError> {
        Ok(profiles::list(&environment)?.profiles)
    }

    fn connect<'a>(&'a self, common: &'a Common) -> BoxFuture<'a, Result<Connection, CallError>> {
        Box::pin(async move {
            let settings = settings::resolve(common, &environment)?.signed_in()?;
            let target = settings.target(common);

            let Opened { remote, refresher, .. } = Self::open(settings, self.configure).await?;
            Ok(Connection { api: Arc::new(remote), target, _refresher: Arc::new(refresher) })
        })
    }
}
