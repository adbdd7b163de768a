//! The calls that the console and the command line make to a cluster, as a trait, so that tests can
//! implement it in memory.

use std::any::Any;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

pub use bailiwick_admin::backend::{CallError, SubmitOutcome};
use bailiwick_policy::ids::{OrgCode, RequestId};
use bailiwick_rpc::api::{
    At, BackupReply, BackupRequest, MemberChangeReply, MemberChangeRequest, SubmitRequest,
    UpgradeReply, UpgradeRequest,
};
use bailiwick_rpc::call::Call;
use futures::future::BoxFuture;
use serde::Serialize;
use tokio::sync::watch;

use crate::args::Common;

/// The state of the connection to the cluster.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Health {
    /// The node that the client uses.
    pub node: Option<u64>,
    /// Its address.
    pub address: String,
    /// Whether this node answers.
    pub connected: bool,
    /// Whether the client is looking for another node.
    pub failing_over: bool,
    /// The Raft leader, as far as the client knows.
    pub leader: Option<u64>,
    /// Nodes that don't answer.
    pub down: Vec<u64>,
    /// Why the sign-in cannot be refreshed, with the remedy.
    pub sign_in_problem: Option<String>,
}

/// Where a connection leads.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Target {
    /// The flags that selected it.
    pub common: Common,
    /// The profile that the settings come from, which may be the default one.
    pub profile: Option<String>,
    /// The cluster's name for people: the profile's environment or name, `dev`, or an address.
    pub environment: String,
    /// The organisation for commands that name none.
    pub org: Option<OrgCode>,
    /// Whether all changes are refused.
    pub read_only: bool,
}

/// A further connection, usually to another cluster.
#[derive(Clone)]
pub struct Connection {
    pub api: Arc<dyn Api>,
    pub target: Target,
    /// Keeps a sign-in from `login --sso` valid until it is dropped.
    pub(crate) _refresher: Arc<dyn Send + Sync>,
}

impl PartialEq for Connection {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.api, &other.api)
    }
}

impl Eq for Connection {}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Connection").field(&self.target).finish()
    }
}

/// A profile of the configuration file, without its secrets.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct SavedProfile {
    pub name: String,
    pub environment: Option<String>,
    pub org: Option<String>,
    pub nodes: Vec<String>,
    /// `certificate`, `token`, `sso` or `none`.
    pub authentication: &'static str,
    pub read_only: bool,
}

/// A request or a reply.
pub type Message = Box<dyn Any + Send>;

/// The calls to a cluster. An implementation of `submit` asks for the outcome itself if the answer
/// to a write is lost, so a write is over when `submit` returns.
///
/// Handlers take `dyn Api`, so that each is compiled once.
pub trait Api: Send + Sync + 'static {
    /// Sends the read with this name. Callers use `call`, which checks the types.
    fn call_named(
        &self,
        name: &'static str,
        request: Message,
    ) -> BoxFuture<'_, Result<Message, CallError>>;
    /// Whether a decision with this staleness is a stale answer from a node's last known policy.
    fn is_stale(&self, _staleness_ms: u64) -> bool {
        false
    }
    /// The consistency level of reads for which the user has chosen none.
    fn default_at(&self) -> At {
        At::Local
    }
    fn submit(&self, request: SubmitRequest) -> BoxFuture<'_, SubmitOutcome>;
    fn change_members(
        &self,
        request: MemberChangeRequest,
    ) -> BoxFuture<'_, Result<MemberChangeReply, CallError>>;
    /// Raises the cluster version.
    fn upgrade(&self, request: UpgradeRequest) -> BoxFuture<'_, Result<UpgradeReply, CallError>>;
    fn backup(&self, request: BackupRequest) -> BoxFuture<'_, Result<BackupReply, CallError>>;
    /// The state of the connection to the cluster, updated as it changes.
    fn health(&self) -> watch::Receiver<Health>;
    /// An id for a new request.
    fn new_request_id(&self) -> RequestId;
    /// The file with the certificates of the cluster's authorities.
    fn ca(&self) -> PathBuf;
    /// The addresses at which the client reaches the nodes.
    fn nodes(&self) -> Vec<String>;
    /// The directory in which imports record their progress, if there is one.
    fn jobs_directory(&self) -> Option<PathBuf>;
    /// The user's saved profiles, in the order of their names.
    fn profiles(&self) -> Result<Vec<SavedProfile>, CallError> {
        Ok(Vec::new())
    }
    /// Opens the connection that these flags select. It calls a node only to refresh a sign-in.
    fn connect<'a>(&'a self, _common: &'a Common) -> BoxFuture<'a, Result<Connection, CallError>> {
        Box::pin(async { Err(CallError::Refused("no other cluster is available".to_owned())) })
    }
}

impl dyn Api {
    /// Sends a read.
    pub async fn call<C: Call>(&self, request: C) -> Result<C::Reply, CallError> {
        let reply = self.call_named(C::NAME, Box::new(request)).await?;
        unpack(C::NAME, reply)
    }
}

/// Restores the type of a request or a reply of the read with this name.
pub(crate) fn unpack<T: Any>(name: &str, message: Message) -> Result<T, CallError> {
    match message.downcast() {
        Ok(message) => Ok(*message),
        Err(_) => Err(CallError::Refused(format!("a message of `{name}` has the wrong type"))),
    }
}
