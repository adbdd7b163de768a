//! Connections: one for each node and service.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use bailiwick_rpc::cluster_id::ClusterId;
use bailiwick_rpc::connect::Connected;
use bailiwick_rpc::pool::{self, Link};
use bailiwick_rpc::preface::Accepted;
use bailiwick_rpc::services::{
    AdminClient, CallsClient, CheckClient, ClusterClient, SingleSignOnClient, VersionsClient,
};
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio_util::task::TaskTracker;
use tracing::debug;

use crate::arrivals::Arrivals;
use crate::choice::UNSTATED;

/// A service that the nodes offer to callers, with its generated client.
pub trait Service: Sized + Send + Sync + 'static {
    /// Its name in the preface.
    const NAME: &'static str;
    /// Whether a reply can be large enough to exceed the node's timeout on a slow link. Such
    /// replies are compressed, and the client waits as long as data keeps arriving.
    const LONG_ANSWERS: bool;
    /// The generated client.
    type Stub: Clone + Send + Sync + 'static;

    /// Creates the client of a connection, and the future that must run for it to work. This future
    /// ends when the connection breaks or the last clone of the client is dropped.
    fn open(connected: Connected) -> (Self::Stub, BoxFuture<'static, Result<(), String>>);

    /// Where a node's connection for this service is kept.
    fn slot(node: &NodeSlots) -> &pool::Slot<Live<Self>>;
}

macro_rules! services {
    ($($(#[$doc:meta])* $service:ident, $name:literal, $long:literal, $stub:ident, $field:ident;)*) => {
        $(
            $(#[$doc])*
            #[derive(Debug)]
            pub enum $service {}

            impl Service for $service {
                const NAME: &'static str = $name;
                const LONG_ANSWERS: bool = $long;
                type Stub = $stub;

                fn open(connected: Connected) -> ($stub, BoxFuture<'static, Result<(), String>>) {
                    let config = connected.client_config();
                    let made = $stub::new(config, connected.transport());
                    let dispatch = made.dispatch.map(|ended| ended.map_err(|error| error.to_string()));
                    (made.client, dispatch.boxed())
                }

                fn slot(node: &NodeSlots) -> &pool::Slot<Live<Self>> {
                    &node.$field
                }
            }
        )*

        /// The connections to one node.
        #[derive(Default)]
        pub struct NodeSlots {
            $($field: pool::Slot<Live<$service>>,)*
            pub(crate) arrivals: Arc<Arrivals>,
            /// Whether a check has been answered since the last probe.
            pub(crate) answered_check: AtomicBool,
            /// The staleness above which the node's decisions are stale answers, or 0 if it serves
            /// none.
            pub(crate) stale_after_ms: AtomicU64,
        }

        impl NodeSlots {
            /// Forgets all connections. Calls in progress on them still end; new calls connect
            /// again.
            pub(crate) fn forget(&self) {
                $(self.$field.forget();)*
            }
        }
    };
}

services! {
    /// The service for checks.
    Checks, "check", false, CheckClient, check;
    /// The service for changes.
    Changes, "admin", true, AdminClient, admin;
    /// The service for the cluster and its members.
    Members, "cluster", true, ClusterClient, cluster;
    /// The service for the cluster version.
    Versioning, "versions", true, VersionsClient, versions;
    /// The service for single sign-on.
    SigningIn, "sign-in", true, SingleSignOnClient, sign_in;
    /// The service for reads.
    Calling, "call", true, CallsClient, call;
}

/// A shared handle to an open connection.
pub struct Live<S: Service> {
    /// The generated client.
    pub stub: S::Stub,
    /// The preface with which the node accepted the connection.
    pub hello: Arc<Accepted>,
    alive: Arc<AtomicBool>,
}

impl<S: Service> Clone for Live<S> {
    fn clone(&self) -> Self {
        Self { stub: self.stub.clone(), hello: self.hello.clone(), alive: self.alive.clone() }
    }
}

impl<S: Service> fmt::Debug for Live<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Live")
            .field("service", &S::NAME)
            .field("hello", &self.hello)
            .finish_non_exhaustive()
    }
}

impl<S: Service> Live<S> {
    /// Sets up a connection. `tasks` owns the task that runs for it.
    pub(crate) fn new(connected: Connected, tasks: &TaskTracker) -> Self {
        let hello = Arc::new(connected.hello.clone());
        let alive = Arc::new(AtomicBool::new(true));
        let (stub, dispatch) = S::open(connected);
        let ended = alive.clone();
        tasks.spawn(async move {
            let result = dispatch.await;
            ended.store(false, Ordering::Release);
            if let Err(error) = result {
                debug!(service = S::NAME, error, "connection lost");
            }
        });
        Self { stub, hello, alive }
    }

    pub(crate) fn cluster_id(&self) -> ClusterId {
        self.hello.cluster_id.unwrap_or(UNSTATED)
    }
}

impl<S: Service> Link for Live<S> {
    fn is_alive(&self) -> bool {
        self.alive.load(Ordering::Acquire)
    }

    fn discard(&self) {
        self.alive.store(false, Ordering::Release);
    }
}

/// The result of connecting.
pub(crate) type Dialled<S> = bailiwick_rpc::pool::Dialled<Live<S>>;
