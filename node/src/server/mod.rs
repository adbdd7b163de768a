//! Runs one node: builds its layers in dependency order, supervises them, and stops them in
//! reverse.

mod data_directory;
mod decision_log;
mod host;
mod node_id;
mod reload;
mod signals;
mod supervisor;
mod waiting;

use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_pdp::admission::{Admission, CONNECTIONS_MAX};
use bailiwick_pdp::authn::jwks::KeySets;
use bailiwick_pdp::consistency::Reader;
use bailiwick_pdp::freshness::wall_clock;
use bailiwick_pdp::task::BackgroundPool;
use bailiwick_pdp::{Pdp, http};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::object::Secret;
use bailiwick_rpc::accept::Stats;
use bailiwick_rpc::net::{Listener, Net};
use bailiwick_rpc::renewal::NodeTls;
use bailiwick_rpc::server::{Limits, NodeName, serve_connections};
use tokio::runtime::Handle;
use tokio::signal::unix::SignalKind;
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

use crate::cluster::{Cluster, PeerApi, Task};
use crate::config::Config;
use crate::error::BoxError;
use crate::service::{Dependencies, Service};
use crate::{api, process, recovery};
use data_directory::{DataDirectory, Opening};
pub(crate) use decision_log::{flush_decision_log, start_decision_log};
pub use host::Host;
pub(crate) use host::System;
use signals::StopSignal;
pub(crate) use signals::StopSignals;
pub(crate) use supervisor::Supervisor;
use supervisor::TaskStopped;

/// Threads for Raft and the peers. They are separate so that requests cannot delay heartbeats.
const RAFT_THREADS: usize = 2;
/// The fewest threads for requests, so that one slow request does not block all others.
const REQUEST_THREADS_MIN: usize = 2;
/// Threads that drive queries while they wait for a view or for other nodes.
const BACKGROUND_ASYNC_THREADS: usize = 2;

/// Runs a node until it receives SIGTERM or SIGINT, or fails. `moved` confirms that the data
/// directory was moved as a whole and is not an older copy.
///
/// After a failure with a damaged state, the next start repairs that state.
pub fn serve(host: Arc<dyn Host>, config: Config, moved: bool) -> Result<(), BoxError> {
    serve_at(host, config, moved, None)
}

/// Like [`serve`], but a `fixed_time` stops the cluster's clock. Only `dev --time` may pass one.
pub(crate) fn serve_at(
    host: Arc<dyn Host>,
    config: Config,
    moved: bool,
    fixed_time: Option<Tick>,
) -> Result<(), BoxError> {
    let started = Instant::now();
    recovery::ensure_same_owner(&config.data.join("identity"))?;
    recovery::ensure_accessible(&config.data)?;
    process::raise_open_file_limit();
    if moved {
        warn!(
            "`--moved` or `BAILIWICK_MOVED` is set, so a copied data directory is accepted: remove \
             it after this start"
        );
    }

    let runtime = |name: &str, threads: usize| {
        let mut builder = host.runtime();
        builder.worker_threads(threads).thread_name(name);
        builder
    };
    let raft = runtime("raft", RAFT_THREADS).build()?;
    let requests = runtime("requests", request_threads(&config)).build()?;
    let background = runtime("background", BACKGROUND_ASYNC_THREADS)
        .max_blocking_threads(BackgroundPool::THREADS)
        .build()?;
    let pool = BackgroundPool::new(background.handle().clone());

    let result =
        raft.block_on(run(&host, config.clone(), moved, fixed_time, requests.handle(), pool));

    background.shutdown_background();
    requests.shutdown_timeout(Duration::from_secs(1));
    raft.shutdown_timeout(Duration::from_secs(2));
    result.map_err(|error| data_directory::limit_restarts(error, &config, started))
}

/// Starts the node, serves until a signal or a failure, and shuts the node down.
async fn run(
    host: &Arc<dyn Host>,
    config: Config,
    moved: bool,
    fixed_time: Option<Tick>,
    requests: &Handle,
    pool: BackgroundPool,
) -> Result<(), BoxError> {
    // Install these handlers first, because SIGHUP terminates a process that has no handler.
    let hangup = host.signal(SignalKind::hangup())?;
    let reload_requests = host.signal(SignalKind::hangup())?;
    let mut signals = StopSignals::default();
    // The kernel discards an unhandled signal to PID 1, so a container would miss it during
    // recovery.
    if std::process::id() == 1 {
        signals.listen(&**host)?;
    }

    let Some(node) = node_id::resolve(&**host, &config, &mut signals).await? else { return Ok(()) };
    let config = Arc::new(Config { node, ..config });
    let tls = Arc::new(NodeTls::load(config.tls.settings(), &config.cluster, config.node)?);

    let opening = Opening { host, config: &config, tls: &tls, moved };
    let Some((listeners, data)) = opening.run(&mut signals).await? else { return Ok(()) };
    let first_operator = first_operator(&config, &data)?;
    let (layers, (proposals_name, proposals)) =
        Layers::start(&**host, &config, &tls, data, pool, fixed_time).await?;
    let Layers { cluster, pdp, service, .. } = &layers;

    let mut tasks = Tasks::default();
    let stop_clients = CancellationToken::new();
    let stop_peers = CancellationToken::new();
    let watchdog = cluster.start_watchdog([stop_clients.clone(), stop_peers.clone()])?;

    let raft = &Handle::current();
    tasks.write_path.spawn(proposals_name, raft, proposals);
    for (name, task) in cluster.tasks(first_operator, hangup) {
        tasks.maintenance.spawn(name, raft, task);
    }
    tasks.maintenance.spawn("watchdog", raft, watchdog.stopped());
    let active = Config::clone(&config);
    let reloading =
        reload::run(host.clone(), reload_requests, active, service.clone(), pdp.clone());
    tasks.maintenance.spawn("configuration", requests, reloading);
    spawn_service_tasks(&mut tasks.maintenance, requests, service, pdp);

    layers.serve_peers(listeners.peer, &mut tasks.peer_listener, raft, &stop_peers);

    // A node that has answered a client must shut down gracefully, also while it builds its
    // routers.
    signals.listen(&**host)?;
    let clients = &mut tasks.client_listeners;
    layers.serve_clients(listeners.client, clients, requests, &stop_clients);
    layers.serve_http(listeners.http, listeners.plain, clients, requests, &stop_clients);
    info!(
        node = config.node,
        peers = config.peer_listen,
        callers = config.client_listen,
        web = config.web_listen,
        plain = config.plain_listen,
        "serving"
    );

    let result = tokio::select! {
        () = shutdown_requested(signals, service, config.shutdown_delay()) => Ok(()),
        error = cluster.failed() => Err(error),
        stopped = tasks.first_stopped(&stop_clients) => {
            error!(%stopped, "a background task has stopped: exiting");
            Err(cluster.root_cause(stopped.into()))
        }
    };

    // Stop the clients first: their requests in flight still need Raft and the peers.
    service.begin_shutdown();
    stop_clients.cancel();
    drop(tasks.maintenance);
    tasks.client_listeners.join().await;
    if result.is_ok() {
        cluster.drain().await;
    }

    stop_peers.cancel();
    cluster.stop_raft().await;
    tasks.peer_listener.join().await;

    // A crash before the storage is closed loses no acknowledged change: whatever the state lacks
    // is applied from the Raft log after the next start.
    cluster.apply_committed().await;
    service.flush_usage().await;
    flush_decision_log(pdp).await;
    cluster.close_storage().await?;
    drop(watchdog);
    result
}

/// The layers that answer requests. Each is dropped before those that it is built on.
struct Layers<'a> {
    service: Service,
    client_stats: Arc<Stats>,
    peer_stats: Arc<Stats>,
    pdp: Pdp,
    cluster: Arc<Cluster>,
    name: NodeName,
    tls: &'a NodeTls,
    config: &'a Config,
}

impl<'a> Layers<'a> {
    /// Starts Raft, and builds the other layers on it. Also returns the task that proposes writes.
    async fn start(
        host: &dyn Host,
        config: &'a Arc<Config>,
        tls: &'a Arc<NodeTls>,
        data: DataDirectory,
        pool: BackgroundPool,
        fixed_time: Option<Tick>,
    ) -> Result<(Self, Task), BoxError> {
        let DataDirectory { opened, usage, registry } = data;
        let views = opened.views.clone();
        let audit = opened.audit.clone();
        let name = NodeName {
            node: config.node,
            cluster: config.cluster.clone(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            folder: registry.own().to_owned(),
        };

        let (cluster, proposals) = Cluster::start(
            config.clone(),
            opened,
            registry,
            host.net(),
            tls.clone(),
            pool.clone(),
            fixed_time,
        )
        .await?;

        let pdp = decision_point(config, cluster.reader(), pool)?;
        record_first_operator(&pdp, &config.first_operator);

        let peer_stats = Stats::named("peer");
        let client_stats = Stats::named("client");
        for listener in [&peer_stats, &client_stats] {
            listener.auth_log.set_observer(pdp.decision_log().clone());
        }

        let service = Service::new(Dependencies {
            cluster_name: config.cluster.clone(),
            node: config.node,
            pdp: pdp.clone(),
            cluster: cluster.clone(),
            views,
            audit,
            usage,
            listeners: vec![("peer", peer_stats.clone()), ("client", client_stats.clone())],
            public_url: config.public_url.clone(),
            signer: {
                let tls = tls.clone();
                Box::new(move |message| tls.sign(message))
            },
            client_ca: {
                let tls = tls.clone();
                Box::new(move || tls.client_ca())
            },
        });

        let layers = Self { service, client_stats, peer_stats, pdp, cluster, name, tls, config };
        Ok((layers, proposals))
    }

    fn serve_peers(
        &self,
        listener: Box<dyn Listener>,
        tasks: &mut Supervisor,
        runtime: &Handle,
        stop: &CancellationToken,
    ) {
        let peer_api = Arc::new(PeerApi::new(self.cluster.clone(), Arc::new(self.service.clone())));
        let serving = serve_connections(
            listener,
            self.tls.peers().clone(),
            Limits::default(),
            self.name.clone(),
            peer_api,
            self.peer_stats.clone(),
            stop.clone(),
        );
        tasks.spawn("peer listener", runtime, serving);
    }

    fn serve_clients(
        &self,
        listener: Box<dyn Listener>,
        tasks: &mut Supervisor,
        runtime: &Handle,
        stop: &CancellationToken,
    ) {
        let connections_max = bailiwick_rpc::open_files::scaled(CONNECTIONS_MAX);
        let limits = Limits { connections_max, ..Limits::default() };
        let name = NodeName { folder: String::new(), ..self.name.clone() };
        let rpc_api = Arc::new(api::rpc::RpcApi(self.service.clone()));
        let serving = serve_connections(
            listener,
            self.tls.callers().clone(),
            limits,
            name,
            rpc_api,
            self.client_stats.clone(),
            stop.clone(),
        );
        tasks.spawn("client listener", runtime, serving);
    }

    fn serve_http(
        &self,
        with_tls: Option<Box<dyn Listener>>,
        plain: Option<Box<dyn Listener>>,
        tasks: &mut Supervisor,
        runtime: &Handle,
        stop: &CancellationToken,
    ) {
        let idle_timeout =
            self.config.http_idle_timeout_ms.map(|ms| Duration::from_millis(ms.get()));
        let server = http::Server::new(self.pdp.clone(), idle_timeout, stop.clone());
        let public_url = self.config.public_url.as_deref();

        if let Some(listener) = with_tls {
            let router = api::http::tls_router(&self.pdp, &self.service, public_url);
            let serving = server.clone().serve_tls(listener, self.tls.callers().clone(), router);
            tasks.spawn("HTTP listener", runtime, serving);
        }
        if let Some(listener) = plain {
            let (local, remote) = api::http::plain_routers(&self.pdp, &self.service, public_url);
            let serving = server.serve_plain(listener, local, remote);
            tasks.spawn("plain HTTP listener", runtime, serving);
        }
    }
}

/// The node's tasks. Each group stops at a different stage of the shutdown.
#[derive(Default)]
struct Tasks {
    write_path: Supervisor,
    peer_listener: Supervisor,
    client_listeners: Supervisor,
    maintenance: Supervisor,
}

impl Tasks {
    /// Waits until a task stops, unless the watchdog has stopped it.
    async fn first_stopped(&mut self, stop_clients: &CancellationToken) -> TaskStopped {
        let stopped = tokio::select! {
            stopped = self.maintenance.first_stopped() => stopped,
            stopped = self.client_listeners.first_stopped() => stopped,
            stopped = self.peer_listener.first_stopped() => stopped,
            stopped = self.write_path.first_stopped() => stopped,
        };
        if stop_clients.is_cancelled() {
            // The watchdog has closed the listeners, and is about to abort the process.
            std::future::pending::<()>().await;
        }
        stopped
    }
}

struct Listeners {
    peer: Box<dyn Listener>,
    client: Box<dyn Listener>,
    http: Option<Box<dyn Listener>>,
    plain: Option<Box<dyn Listener>>,
}

impl Listeners {
    async fn bind(host: &dyn Host, config: &Config) -> Result<Self, BoxError> {
        let bind = async |net: Arc<dyn Net>, key: &str, address: &str| {
            net.bind(address)
                .await
                .map_err(|error| format!("cannot listen on `{address}` (`{key}`): {error}"))
        };

        Ok(Self {
            peer: bind(host.net(), "peer_listen", &config.peer_listen).await?,
            client: bind(host.net(), "client_listen", &config.client_listen).await?,
            http: match &config.web_listen {
                Some(address) => Some(bind(host.web_net(), "web_listen", address).await?),
                None => None,
            },
            plain: match &config.plain_listen {
                Some(address) => Some(bind(host.net(), "plain_listen", address).await?),
                None => None,
            },
        })
    }
}

/// The first operator's certificate, if the cluster has yet to form. Only the first entry needs it,
/// and afterwards the file may be long gone.
fn first_operator(config: &Config, data: &DataDirectory) -> Result<Option<Secret>, BoxError> {
    if data.opened.views.load().state.cluster.is_some() {
        return Ok(None);
    }
    recovery::operator_secret(&config.first_operator).map(Some)
}

fn decision_point(config: &Config, reader: Reader, pool: BackgroundPool) -> Result<Pdp, BoxError> {
    let key_sets = KeySets::load(config.issuer_ca.as_deref(), &config.data)?
        .with_proxy(config.issuer_proxy.clone());
    let decision_log = start_decision_log(config.decision_log.clone())?;
    Ok(Pdp::new(reader, Admission::new(config.shares.quotas(), pool), key_sets, decision_log))
}

/// Tells the expiry alarm about the first operator's certificate, which may be used rarely. The
/// file is optional once the cluster has formed.
fn record_first_operator(pdp: &Pdp, file: &Path) {
    let chain = bailiwick_rpc::tls::read_certificates(file).ok();
    let operator = bailiwick_rpc::identity::CallerIdentity::of_certificates(chain.as_deref());
    if let Some((hash, facts)) = operator.certificate_fingerprint.zip(operator.certificate) {
        pdp.seen_certificates().record(&Secret::CertificateFingerprint(hash), &facts, wall_clock());
    }
}

fn spawn_service_tasks(tasks: &mut Supervisor, runtime: &Handle, service: &Service, pdp: &Pdp) {
    let publisher = service.clone();
    tasks.spawn("copies", runtime, async move { publisher.publish_copies().await });

    let collector = service.clone();
    tasks.spawn("usage", runtime, async move { collector.collect_usage().await });

    let counter = pdp.clone();
    tasks.spawn("traffic", runtime, async move { counter.usage().traffic().run().await });

    let key_sets = pdp.clone();
    tasks.spawn("issuer keys", runtime, async move { key_sets.refresh_key_sets().await });

    let accounts = pdp.clone();
    tasks.spawn("quota accounts", runtime, async move {
        accounts.admission().evict_idle_accounts().await
    });
}

fn request_threads(config: &Config) -> usize {
    let cores = || std::thread::available_parallelism().map_or(0, NonZeroUsize::get);
    config.request_threads.map_or_else(|| cores().max(REQUEST_THREADS_MIN), NonZeroUsize::get)
}

/// Returns when the listeners should close. After SIGTERM, the node reports that it is not ready
/// but keeps serving for `delay`, so that load balancers can stop sending it requests first. SIGINT
/// or a second signal skips the delay.
async fn shutdown_requested(mut signals: StopSignals, service: &Service, delay: Duration) {
    let delay = match signals.received().await {
        StopSignal::Terminate => delay,
        StopSignal::Interrupt => Duration::ZERO,
    };
    info!(delay_ms = delay.as_millis() as u64, "stopping");
    service.begin_shutdown();

    tokio::select! {
        () = tokio::time::sleep(delay) => {}
        _ = signals.received() => {}
    }
}
