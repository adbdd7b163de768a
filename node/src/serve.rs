//! `serve`: one node from its configuration to its end. Things start in the order they need each other and stop in
//! the reverse.

use std::sync::Arc;
use std::time::Duration;

use bailiwick_policy::object::Secret;
use bailiwick_rpc::net::{Net, Tcp};
use bailiwick_rpc::renewal::NodeTls;
use bailiwick_rpc::server::{Limits, NodeName, Stats, serve_connections};
use bailiwick_rpc::tls::{KeyFiles, NodeFiles};
use bailiwick_storage::{Fault, Folders, IdentityExpectation, Opened, Storage, UsageStore};
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

use crate::app::App;
use crate::app::admission::PatientThreads;
use crate::app::gateway::keys;
use crate::app::usage::{self, Usage};
use crate::app::write::now;
use crate::app::{disk_space, history};
use crate::config::Config;
use crate::doors::callers::CallersDoor;
use crate::doors::peers::PeersDoor;
use crate::doors::web;
use crate::open_files;
use crate::raft::{
    Consensus, background, network::Network, peers::Peers, raft_config, time, watchdog::Watchdog,
};
use crate::renewal::renewals;
use crate::scheduling::{be_patient, be_prompt};

/// Why a node didn't start, or ended.
pub type ServeError = Box<dyn std::error::Error + Send + Sync>;

/// Threads for Raft, its peers and its loops.
const RAFT_THREADS: usize = 2;
/// Threads for callers: a flood of checks can't starve heartbeats.
pub(crate) const DOOR_THREADS: usize = 2;
/// Turns of connections after which such a thread looks for what has arrived on others. Until then a busy one doesn't notice a check.
const DOOR_TURNS: u32 = 4;
/// Questions that take long and are worked on at once; the system prefers all other threads to theirs.
const QUESTION_THREADS: usize = 8;
/// Large messages that are read, and large changes that are tried, at once: by such threads too. One org has two or three changes there.
const MESSAGE_THREADS: usize = 4;
/// Callers' connections.
pub(crate) const CONNECTIONS_MAX: usize = 4_096;

/// How long a node that stops waits for what is committed to be applied.
const APPLY_WAIT: Duration = Duration::from_secs(10);
/// How long a node that takes no more changes goes on with Raft, and for how long nothing may be logged before it ends sooner.
const SETTLE_WAIT: Duration = Duration::from_secs(3);
const SETTLED_AFTER: Duration = Duration::from_millis(500);

/// Runs a node until it is told to stop. `moved` says that its data folder was moved whole, and is no older copy.
pub fn serve(config: Config, moved: bool) -> Result<(), ServeError> {
    crate::backup::not_for_another_user(&config.data.join("identity"))?;
    open_files::raise_limit();
    let runtime = |name: &str, threads: usize| {
        let mut builder = tokio::runtime::Builder::new_multi_thread();
        builder.worker_threads(threads).thread_name(name).enable_all();
        builder
    };
    let raft_runtime = runtime("raft", RAFT_THREADS).build()?;
    let doors_runtime = runtime("doors", DOOR_THREADS)
        .event_interval(DOOR_TURNS)
        .on_thread_start(be_prompt)
        .build()?;
    let questions = runtime("questions", 1)
        .max_blocking_threads(QUESTION_THREADS)
        .on_thread_start(be_patient)
        .build()?;
    let messages = runtime("messages", 2)
        .max_blocking_threads(MESSAGE_THREADS)
        .on_thread_start(be_patient)
        .build()?;
    let threads = PatientThreads {
        questions: questions.handle().clone(),
        messages: messages.handle().clone(),
    };
    let result = raft_runtime.block_on(run(config, moved, doors_runtime.handle().clone(), threads));
    questions.shutdown_background();
    messages.shutdown_background();
    doors_runtime.shutdown_timeout(Duration::from_secs(1));
    raft_runtime.shutdown_timeout(Duration::from_secs(2));
    result
}

async fn run(
    config: Config,
    moved: bool,
    doors: tokio::runtime::Handle,
    threads: PatientThreads,
) -> Result<(), ServeError> {
    // Before anything that takes time: until it is received, SIGHUP ends a process.
    let hangup = signal(SignalKind::hangup())?;
    let files = NodeFiles {
        ca: config.tls.ca.clone(),
        own: KeyFiles { certificate: config.tls.certificate.clone(), key: config.tls.key.clone() },
    };
    let tls = Arc::new(NodeTls::load(files, &config.cluster, config.node)?);

    crate::backup::refuse_unfinished(&config.data)?;
    // Listening comes before the disk is opened: a port that is taken must not cost a recovery.
    let net: Arc<dyn Net> = Arc::new(Tcp);
    let taken = |what: &str, addr: &str, e: std::io::Error| {
        format!("can't listen for {what} on `{addr}`: {e}")
    };
    let peer_listener =
        net.bind(&config.peer_listen).await.map_err(|e| taken("nodes", &config.peer_listen, e))?;
    let client_listener = net
        .bind(&config.client_listen)
        .await
        .map_err(|e| taken("callers", &config.client_listen, e))?;

    let web_listener = match &config.web_listen {
        Some(addr) => Some(net.bind(addr).await.map_err(|e| taken("gateways", addr, e))?),
        None => None,
    };

    let expected = IdentityExpectation { cluster: config.cluster.clone(), node: config.node };
    let data = config.data.clone();
    let opening = tokio::task::spawn_blocking(move || {
        // The state first: a folder that is another node's is nobody's to write to.
        let opened = Storage::open(&data, &expected)?;
        Ok::<_, Fault>((
            opened,
            Usage::new(UsageStore::open(&data, now())),
            Folders::start(&data, moved)?,
        ))
    });
    let (mut opened, used, folders) = opening.await??;
    let name = NodeName {
        node: config.node,
        cluster: config.cluster.clone(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        folder: folders.own().to_owned(),
    };
    if opened.log.has_other_rules()? {
        info!("this version has other rules: a snapshot takes the place of what was logged before");
        crate::backup::replace_log(&mut opened).await?;
    }
    let Opened { log, machine, views, audit, storage } = opened;
    info!(node = config.node, revision = %views.load().revision, "recovered");

    // Only the first entry needs it: years later that certificate may be gone.
    let first_operator = match views.load().state.cluster {
        Some(_) => None,
        None => Some(Secret::CertificateFingerprint(crate::dev::fingerprint_of(
            &config.first_operator,
        )?)),
    };

    let configured =
        config.initial_members.iter().map(|member| (member.id, member.peer.clone())).collect();
    let peers = Peers::new(net, tls.clone(), folders, configured, views.clone());
    let settings = raft_config(&config.cluster, &config.raft)?;
    let raft =
        openraft::Raft::new(config.node, settings, Network::new(peers.clone()), log, machine)
            .await?;
    let app = App::new(
        config,
        views,
        Consensus::new(raft, peers, name.node),
        storage,
        audit,
        used,
        threads,
    )?;

    let (stop, stop_raft) = (CancellationToken::new(), CancellationToken::new());
    let watchdog = Watchdog::start(app.clone(), [stop.clone(), stop_raft.clone()])?;
    let limits = Limits { connections_max: CONNECTIONS_MAX, ..Limits::default() };
    let peer_door = tokio::spawn(serve_connections(
        peer_listener,
        tls.peers().clone(),
        Limits::default(),
        name.clone(),
        Arc::new(PeersDoor::new(app.clone())),
        Arc::new(Stats::default()),
        stop_raft.clone(),
    ));
    let caller_door = doors.spawn(serve_connections(
        client_listener,
        tls.callers().clone(),
        limits,
        NodeName { folder: String::new(), ..name },
        Arc::new(CallersDoor(app.clone())),
        Arc::new(Stats::default()),
        stop.clone(),
    ));
    let web_door = web_listener.map(|listener| {
        doors.spawn(web::serve(listener, tls.callers().clone(), app.clone(), stop.clone()))
    });
    let bootstrap = first_operator
        .map(|operator| tokio::spawn(background::bootstrap(app.clone(), operator, stop.clone())));
    let loops = [
        tokio::spawn(background::freshness(app.clone(), stop.clone())),
        tokio::spawn(background::snapshots(app.clone(), stop.clone())),
        tokio::spawn(background::members(app.clone(), stop.clone())),
        tokio::spawn(time::ticks(app.clone(), stop.clone())),
        tokio::spawn(usage::rounds(app.clone(), stop.clone())),
        tokio::spawn(renewals(tls, hangup, stop.clone())),
        tokio::spawn(disk_space::looks(app.clone(), stop.clone())),
        tokio::spawn(history::rounds(app.clone(), stop.clone())),
        doors.spawn(keys::rounds(app.clone(), stop.clone())),
    ];
    info!(
        node = app.config.node,
        peers = app.config.peer_listen,
        callers = app.config.client_listen,
        web = app.config.web_listen,
        "serving"
    );

    let health = app.storage.health();
    let mut result = Ok(());
    tokio::select! {
        () = told_to_stop() => info!("stopping"),
        why = background::death(app.clone()) => {
            error!(why, "raft has stopped: this node ends");
            result = Err(format!("raft has stopped: {why}").into());
        }
        why = app.consensus.peers.refused_as_outdated() => {
            error!(why, "this node has forgotten what it acknowledged: it ends");
            // An empty folder has nothing to be an older copy of. If a backup was restored, whoever refuses it is left over from before.
            if app.views.load().state.cluster.is_none() {
                result = Err(format!("{why}. If a backup was restored, end the nodes of before first, and start this one again").into());
            } else {
                if let Err(fault) = app.consensus.peers.folders().refused() {
                    error!(%fault, "it will try again when it is started");
                }
                result = Err(why.into());
            }
        }
        fault = health.failed() => {
            error!(%fault, "the disk can't be trusted: this node ends");
            result = Err(fault.to_string().into());
        }
    }
    stop.cancel();
    for task in loops.into_iter().chain(bootstrap) {
        task.abort();
    }
    caller_door.await?;
    if let Some(door) = web_door {
        door.await?;
    }
    if result.is_ok() {
        // First, since the next leader commits what is under way: while this node settles, it can still answer that.
        app.hand_over().await;
        settle(&app).await;
    }
    stop_raft.cancel();
    if let Err(why) = app.consensus.raft.shutdown().await {
        error!(%why, "raft didn't stop in order");
    }
    peer_door.await?;
    // What is committed goes to the disk, so that another version may start on this folder.
    match tokio::time::timeout(APPLY_WAIT, app.storage.applied_all()).await {
        Ok(Ok(())) if app.storage.log_ends().1 > app.views.load().applied => {
            warn!(
                "the log ends with changes that no majority has confirmed: if another version refuses it, start this one again first"
            );
        }
        Ok(Ok(())) => {}
        Ok(Err(fault)) => error!(%fault, "not all that is committed is applied"),
        Err(_late) => {
            error!("not all that is committed is applied: start this version again before another")
        }
    }
    app.end_use().await;
    let closing = app.clone();
    tokio::task::spawn_blocking(move || closing.storage.close()).await?;
    drop(watchdog);
    result
}

/// Waits until what this node has logged is applied, and nothing more comes. Otherwise changes that were on their way when all
/// nodes are stopped would stay in their logs, and another version couldn't start on these.
async fn settle(app: &App) {
    let mut progress = app.views.subscribe();
    let settled = async {
        loop {
            match tokio::time::timeout(SETTLED_AFTER, progress.changed()).await {
                Ok(Ok(())) => {}
                Ok(Err(_closed)) => return,
                Err(_quiet) if app.storage.log_ends().1 <= app.views.load().applied => return,
                Err(_quiet) => {}
            }
        }
    };
    // Where other nodes go on, more comes all the time.
    drop(tokio::time::timeout(SETTLE_WAIT, settled).await);
}

async fn told_to_stop() {
    match (signal(SignalKind::terminate()), signal(SignalKind::interrupt())) {
        (Ok(mut terminate), Ok(mut interrupt)) => {
            tokio::select! {
                _ = terminate.recv() => {}
                _ = interrupt.recv() => {}
            }
        }
        (Err(why), _) | (_, Err(why)) => {
            error!(%why, "signals can't be received: end this node with SIGKILL");
            std::future::pending::<()>().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn root_starts_no_node_on_the_data_of_another_user() {
        let folder = tempfile::tempdir().unwrap();
        let text = r#"
            cluster = "dev"
            node = 1
            data = "data"
            peer_listen = "127.0.0.1:0"
            client_listen = "127.0.0.1:0"
            first_operator = "operator.pem"
            initial_members = [{ id = 1, peer = "127.0.0.1:1", client = "127.0.0.1:2" }]
            tls = { ca = "ca.pem", certificate = "n1.pem", key = "n1.key" }
        "#;
        let config = Config { data: folder.path().to_owned(), ..toml::from_str(text).unwrap() };
        // Only root can give a folder away.
        if std::os::unix::fs::chown(folder.path(), Some(12_345), None).is_ok() {
            let told = serve(config, false).unwrap_err().to_string();
            assert!(
                told.contains("user 12345") && told.contains(crate::verify::AS_THE_NODE),
                "{told}"
            );
        }
    }
}
