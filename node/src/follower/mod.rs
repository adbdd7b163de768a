//! A follower: serves checks for one place from a signed copy, outside Raft.
//!
//! `sync` polls the `upstream`, has `verify` check each update, saves it to the `disk`, and
//! publishes it in the `source` that the PDP reads. Start at `sync`. The messages are in
//! `crate::lease`.

mod blocks;
mod calls;
mod clock;
mod disk;
mod proxy;
mod restrictions;
mod routes;
mod source;
mod sync;
#[cfg(test)]
mod tests;
mod upstream;
mod verify;

use std::convert::Infallible;
use std::fmt::Display;
use std::num::NonZeroU64;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bailiwick_pdp::admission::Admission;
use bailiwick_pdp::authn::jwks::KeySets;
use bailiwick_pdp::consistency::Reader;
use bailiwick_pdp::task::BackgroundPool;
use bailiwick_pdp::{Pdp, http};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::limits::{FOLLOWER_OFFLINE_MS_MAX, FOLLOWER_OFFLINE_MS_MIN};
use bailiwick_policy::report::fleet::Machine;
use bailiwick_rpc::net::Net;
use bailiwick_rpc::renewal;
use bailiwick_rpc::signed::is_node_certificate;
use bailiwick_rpc::tls::{CallerTls, read_certificates};
use bailiwick_rpc::token::Token;
use tokio::runtime::Handle;
use tokio::signal::unix::SignalKind;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

pub(crate) use self::blocks::Blocks;
use self::disk::Disk;
pub(crate) use self::disk::{applies_blocks, read_unverified};
use self::proxy::Proxied;
use self::source::Source;
use self::sync::Synchroniser;
pub use self::upstream::Upstream;
use self::verify::Trust;
use crate::config::{FollowerConfig, Shares};
use crate::error::BoxError;
use crate::server::{Host, StopSignals, Supervisor, flush_decision_log, start_decision_log};

const REQUEST_THREADS: usize = 2;
/// The default of `decision_log.rotate_bytes`, since nobody rotates the files of a shop's computer.
const LOG_ROTATE_BYTES: u64 = 100 << 20;
/// How often the blocks are read again.
const BLOCKS_INTERVAL: Duration = Duration::from_millis(250);
/// How often `token_file` is read again.
const KEY_INTERVAL: Duration = Duration::from_secs(2);
/// How often the listener's certificate is read again.
const RELOAD_INTERVAL: Duration = Duration::from_secs(60);

/// Runs a follower until it receives SIGTERM or SIGINT.
pub fn serve(host: &dyn Host, config: &FollowerConfig) -> Result<(), BoxError> {
    crate::process::raise_open_file_limit();
    let runtime = host.runtime().worker_threads(REQUEST_THREADS).build()?;
    let result = runtime.block_on(run(host, config));
    runtime.shutdown_timeout(Duration::from_secs(1));
    result
}

/// Reads the keys and certificates as [`serve`] does, and writes nothing.
pub(crate) fn check_files(config: &FollowerConfig) -> Result<(), BoxError> {
    build_trust(config, &read_token(config)?)?;
    read_certificates(&config.ca)?;
    if config.web_listen.is_some() {
        load_tls(config)?;
    }
    Ok(())
}

/// Keeps the denials bounded while they cannot be reported.
async fn collect_denials(pdp: Pdp) {
    let mut ticks = bailiwick_pdp::task::ticker(bailiwick_pdp::denials::COLLECT_INTERVAL);
    loop {
        ticks.tick().await;
        drop(pdp.denials().collect());
    }
}

async fn run(host: &dyn Host, config: &FollowerConfig) -> Result<(), BoxError> {
    let mut signals = StopSignals::default();
    // Listening for SIGHUP keeps it from ending the process.
    let _hangup = host.signal(SignalKind::hangup())?;
    signals.listen(host)?;

    let token = read_token(config)?;
    let trust = build_trust(config, &token)?;
    let upstream = build_upstream(host.web_net(), config, token.clone())?;
    let disk = Disk::open(&config.data)?;

    // The blocks and the stored copy are loaded before any listener opens, so a restart never
    // permits a blocked user.
    let source = build_source(host, config, &disk)?;
    let pdp = build_pdp(config, &source)?;
    let mut synchroniser = Synchroniser::open(pdp.clone(), source.clone(), disk, trust, upstream);
    synchroniser.checkpoint();

    let runtime = &Handle::current();
    let mut reloaders = Supervisor::default();
    let mut listeners = Supervisor::default();
    let stop = CancellationToken::new();
    reloaders.spawn("blocks", runtime, reload_blocks(config.data.clone(), source.clone()));
    reloaders.spawn("denials", runtime, collect_denials(pdp.clone()));

    let server = http::Server::new(pdp.clone(), None, stop.clone());
    let net = host.net();
    let bind = async |address: &str| {
        net.bind(address).await.map_err(|error| format!("cannot listen on `{address}`: {error}"))
    };
    if let Some(address) = &config.web_listen {
        let (tls, expires) = load_tls(config)?;
        source.machine.lock().certificate_expires = expires;

        let tls = Arc::new(tls);
        reloaders.spawn(
            "certificates",
            runtime,
            reload_tls(config.clone(), tls.clone(), source.clone()),
        );
        let serving =
            server.clone().serve_tls(bind(address).await?, tls, routes::all(&pdp, &source));
        listeners.spawn("HTTP listener", runtime, serving);
    }
    if let Some(address) = &config.plain_listen {
        let local = routes::all(&pdp, &source);
        let remote = routes::monitoring(&pdp, &source);
        listeners.spawn(
            "plain HTTP listener",
            runtime,
            server.serve_plain(bind(address).await?, local, remote),
        );
    }
    info!(web = config.web_listen, plain = config.plain_listen, "serving");

    // The synchroniser blocks on the disk, so it runs on this thread, which serves no requests.
    let result = tokio::select! {
        _ = signals.received() => Ok(()),
        stopped = listeners.first_stopped() => Err(stopped.into()),
        stopped = reloaders.first_stopped() => Err(stopped.into()),
        never = synchronise(&mut synchroniser, host, config, token) => match never {},
    };

    pdp.reader().begin_shutdown();
    stop.cancel();
    listeners.join().await;
    synchroniser.close();
    flush_decision_log(&pdp).await;
    result
}

/// Runs the synchroniser, and gives it each new key that appears in `token_file`.
async fn synchronise(
    synchroniser: &mut Synchroniser,
    host: &dyn Host,
    config: &FollowerConfig,
    mut token: Token,
) -> Infallible {
    loop {
        let (trust, upstream) = tokio::select! {
            biased;
            changed = wait_for_new_key(host, config, &mut token) => changed,
            never = synchroniser.run() => match never {},
        };

        info!("switching to the new key in `token_file`");
        synchroniser.switch_key(trust, upstream);
    }
}

async fn wait_for_new_key(
    host: &dyn Host,
    config: &FollowerConfig,
    token: &mut Token,
) -> (Trust, Upstream) {
    let mut has_failed = false;
    loop {
        tokio::time::sleep(KEY_INTERVAL).await;

        match load_new_key(host, config, token) {
            Ok(Some(changed)) => return changed,
            Ok(None) => has_failed = false,
            Err(_) if has_failed => {}
            Err(error) => {
                warn!(%error, "cannot reload the key: the previous one stays in use");
                has_failed = true;
            }
        }
    }
}

/// Replaces `token` if the file has another key.
fn load_new_key(
    host: &dyn Host,
    config: &FollowerConfig,
    token: &mut Token,
) -> Result<Option<(Trust, Upstream)>, BoxError> {
    let new = read_token(config)?;
    if new == *token {
        return Ok(None);
    }

    let trust = build_trust(config, &new)?;
    let upstream = build_upstream(host.web_net(), config, new.clone())?;
    *token = new;
    Ok(Some((trust, upstream)))
}

/// Creates a source that has the stored blocks, but no copy yet.
fn build_source(
    host: &dyn Host,
    config: &FollowerConfig,
    disk: &Disk,
) -> Result<Arc<Source>, BoxError> {
    let has_hardware_clock =
        clock::has_kept_time(host.hardware_clock(), disk.saved_anchor().as_ref());
    if !has_hardware_clock {
        warn_of_missing_clock(config);
    }
    let source = Source::new(host.boot_id(), has_hardware_clock, config.require_hardware_clock);

    *source.machine.lock() = describe_machine(has_hardware_clock);
    source.set_blocks(Blocks::read(&config.data)?);
    Ok(Arc::new(source))
}

fn build_pdp(config: &FollowerConfig, source: &Arc<Source>) -> Result<Pdp, BoxError> {
    let reader = Reader::new(source.clone(), Duration::from_millis(FOLLOWER_OFFLINE_MS_MIN));
    // The source applies the offline period of each copy.
    reader.set_stale_answers(Some(Duration::from_millis(FOLLOWER_OFFLINE_MS_MAX)));

    let mut log = config.decision_log.clone();
    if let Some(log) = &mut log {
        log.rotate_bytes = log.rotate_bytes.or(NonZeroU64::new(LOG_ROTATE_BYTES));
    }

    let pool = BackgroundPool::new(Handle::current());
    let admission = Admission::new(Shares::default().quotas(), pool);
    Ok(Pdp::new(reader, admission, KeySets::load(None, &config.data)?, start_decision_log(log)?))
}

fn describe_machine(has_hardware_clock: bool) -> Machine {
    let build = crate::cluster::build();

    let mut machine = Machine::default();
    machine.build = Some(format!("{} ({})", build.version_text(), build.commit_text()));
    machine.lacks_hardware_clock = !has_hardware_clock;
    machine.process = Some(rand::random());
    machine
}

fn warn_of_missing_clock(config: &FollowerConfig) {
    let consequence = match config.require_hardware_clock {
        None => "the follower denies whatever depends on the time",
        Some(true) => "the follower does not decide",
        Some(false) => "the follower permits expired grants unless a time server sets the clock",
    };
    warn!(
        "this machine has no hardware clock, or its battery has failed: after a reboot while \
         offline, {consequence}"
    );
}

fn build_upstream(
    mut net: Arc<dyn Net>,
    config: &FollowerConfig,
    token: Token,
) -> Result<Upstream, BoxError> {
    if let Some(proxy) = config.proxy.clone() {
        net = Arc::new(Proxied { net, proxy });
    }
    Upstream::new(net, config.addresses()?, config.ca.clone(), token)
}

fn build_trust(config: &FollowerConfig, token: &Token) -> Result<Trust, BoxError> {
    let ca = config.tls.peer_ca.as_ref().unwrap_or(&config.ca);
    read_certificates(ca)?;

    Ok(Trust { ca: ca.clone(), peer_name: config.tls.peer_name.clone(), key: token.hash().into() })
}

fn read_token(config: &FollowerConfig) -> Result<Token, String> {
    let failed = |error: &dyn Display| format!("`token_file` {:?}: {error}", config.token_file);
    let text = bailiwick_text::read(&config.token_file).map_err(|error| failed(&error))?;
    Token::parse(bailiwick_text::trim(&text)).map_err(|error| failed(&error))
}

/// Loads the listener's certificate, and returns when it expires.
fn load_tls(config: &FollowerConfig) -> Result<(CallerTls, Option<Tick>), BoxError> {
    let files = config.tls_files()?;
    let chain = read_certificates(&files.own.certificate)?;
    if chain.iter().any(|it| is_node_certificate(it, config.tls.peer_name.as_deref())) {
        let message = "`tls.certificate` is a node's certificate, with which a thief could join \
                       the cluster: use an ordinary server certificate";
        return Err(message.into());
    }

    let end_seconds = chain.iter().filter_map(|it| renewal::end(it)).min();
    Ok((CallerTls::load(&files)?, end_seconds.map(|seconds| Tick(seconds * 1_000))))
}

async fn reload_blocks(data: PathBuf, source: Arc<Source>) {
    let mut has_failed = false;
    loop {
        tokio::time::sleep(BLOCKS_INTERVAL).await;

        let result = Blocks::read(&data).map(|blocks| source.set_blocks(blocks));
        if let Err(error) = &result
            && !has_failed
        {
            warn!(%error, "cannot read the blocks in `data`: the previous ones stay in force");
        }
        has_failed = result.is_err();
    }
}

async fn reload_tls(config: FollowerConfig, tls: Arc<CallerTls>, source: Arc<Source>) {
    loop {
        tokio::time::sleep(RELOAD_INTERVAL).await;
        match load_tls(&config) {
            Ok((new, expires)) => {
                tls.replace_with(&new);
                source.machine.lock().certificate_expires = expires;
            }
            Err(error) => {
                warn!(%error, "cannot reload the certificate: the previous one stays in use")
            }
        }
    }
}
