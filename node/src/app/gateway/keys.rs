//! Public keys that issuers publish, fetched off the path of calls. A set stays in use until the issuer publishes another, and is on
//! the node's disk, for the case that the issuer is down when the node starts.
//!
//! An org chooses the address, so nodes call only hosts that an operator has allowed, by https, and follow nobody further.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{fs, io};

use bailiwick_policy::issuer::{KeySet, KeySource, PublicKey, host_of};
use bailiwick_policy::state::State;
use bailiwick_rpc::net::dial;
use bailiwick_rpc::tls::{read_certificates, server_name_of};
use bytes::Bytes;
use http_body_util::{BodyExt, Empty, Limited};
use hyper::Request;
use hyper::client::conn::http1;
use hyper::header::{ACCEPT, HOST, USER_AGENT};
use hyper_util::rt::TokioIo;
use rustls::{ClientConfig, RootCertStore};
use tokio::sync::{Notify, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};
use tokio_rustls::TlsConnector;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use super::signatures;
use crate::app::App;
use crate::serve::ServeError;

/// How often each set is fetched.
const RENEW_EVERY: Duration = Duration::from_secs(300);
/// How soon a set is fetched again because a token names a key that isn't in it, or because it could not be had.
const AGAIN_AFTER: Duration = Duration::from_secs(10);
/// How often it is looked which sets are due.
const LOOK: Duration = Duration::from_secs(5);
/// How long a call waits for a set that is being fetched.
const WAIT: Duration = Duration::from_secs(1);
/// How long an issuer has to send one.
const FETCH_MAX: Duration = Duration::from_secs(5);
/// Bytes of one: real ones have a few thousand.
const SET_BYTES_MAX: usize = 256 * 1_024;
/// Keys of one.
const KEYS_MAX: usize = 100;

/// The file of the last good sets, in the node's data folder. One that is lost or damaged is made again.
const FILE: &str = "issuer-keys.json";

/// What one address has given.
#[derive(Clone, Default)]
struct Set {
    /// The last good ones.
    keys: Option<Arc<[PublicKey]>>,
    /// When it was last asked, whatever came of it.
    asked: Option<Instant>,
    /// A token names a key that isn't in it.
    wanted: bool,
    fault: Option<String>,
}

impl Set {
    fn is_due(&self) -> bool {
        let is_good = self.keys.is_some() && self.fault.is_none() && !self.wanted;
        self.asked
            .is_none_or(|asked| asked.elapsed() >= if is_good { RENEW_EVERY } else { AGAIN_AFTER })
    }

    /// Takes in what its address has just given. Returns whether the keys are others than before.
    fn take(&mut self, url: &str, fetched: Fetched) -> bool {
        self.asked = Some(Instant::now());
        self.wanted = false;
        let before = self.keys.clone();
        let fault = match fetched {
            Ok((keys, fault)) => {
                self.keys = Some(keys);
                fault
            }
            Err(why) => Some(format!("{why}; the last good ones stay in use")),
        };
        if let Some(why) = &fault
            && self.fault != fault
        {
            warn!(%url, why, "an issuer gives no keys that can be used");
        }
        self.fault = fault;
        self.keys != before
    }
}

/// The keys of an address, and if none of them can be used, why; or why it has sent no set of keys.
type Fetched = Result<(Arc<[PublicKey]>, Option<String>), String>;

/// Reads a set as issuers publish it.
fn published(text: &[u8]) -> Fetched {
    let set: KeySet = serde_json::from_slice(text)
        .map_err(|why| format!("it sends no JSON Web Key Set: {why}"))?;
    let (keys, others) = set.read();
    if keys.len() > KEYS_MAX {
        return Err(format!("it sends {} keys: at most {KEYS_MAX} are looked at", keys.len()));
    }
    // An issuer that withdraws a key means it, also if nodes can't use the new one.
    let fault = others
        .first()
        .filter(|_why| keys.is_empty())
        .map(|why| format!("none of its keys can be used: {why}"));
    Ok((keys.into(), fault))
}

/// The sets of all issuers, by their addresses.
pub struct IssuerKeys {
    /// The file of the authorities that are believed, if they aren't the system's.
    authorities: Option<PathBuf>,
    sets: Mutex<BTreeMap<Arc<str>, Set>>,
    /// Rings when a set is wanted at once.
    wanted: Notify,
    /// Counts the sets that were asked for.
    asked: watch::Sender<u64>,
    /// Where the last good sets are written, by one at a time.
    file: Mutex<PathBuf>,
}

impl IssuerKeys {
    /// Believes the authorities of the system, or only those of a PEM file. Begins with the sets that are in the data folder.
    pub fn new(authorities: Option<&Path>, data: &Path) -> Result<Self, ServeError> {
        signatures::install();
        // A node with a wrong file doesn't start.
        connector(authorities)?;
        let file = data.join(FILE);
        let sets = read(&file).unwrap_or_else(|why| {
            warn!(file = %file.display(), %why, "the keys of issuers can't be read: they are fetched again");
            BTreeMap::new()
        });
        Ok(Self {
            authorities: authorities.map(Path::to_owned),
            sets: Mutex::new(sets),
            wanted: Notify::new(),
            asked: watch::Sender::new(0),
            file: Mutex::new(file),
        })
    }

    fn sets(&self) -> MutexGuard<'_, BTreeMap<Arc<str>, Set>> {
        // What is under this lock is right after every statement.
        self.sets.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The keys that are known.
    pub fn present(&self, url: &str) -> Option<Arc<[PublicKey]>> {
        self.sets().get(url)?.keys.clone()
    }

    /// The same, after the address was asked again, unless that was just done. Nobody waits for long.
    pub async fn renewed(&self, url: &str) -> Option<Arc<[PublicKey]>> {
        let mut asked = self.asked.subscribe();
        let before = {
            let mut sets = self.sets();
            let set = sets.entry(url.into()).or_default();
            set.wanted = true;
            if !set.is_due() {
                return set.keys.clone();
            }
            set.asked
        };
        self.wanted.notify_one();
        let is_asked = |_count: &u64| {
            self.sets().get(url).is_none_or(|set| set.asked != before && !set.wanted)
        };
        // Too late is as good as not at all: what is known is what counts.
        drop(timeout(WAIT, asked.wait_for(is_asked)).await);
        self.present(url)
    }

    /// How many sets there are, and how many could not be had when they were last asked for.
    pub fn counts(&self) -> (u64, u64) {
        let sets = self.sets();
        (sets.len() as u64, sets.values().filter(|set| set.fault.is_some()).count() as u64)
    }

    /// The addresses to ask now: those that issuers name and nodes may call. What nobody names any more is forgotten.
    fn due(&self, state: &State) -> Vec<Arc<str>> {
        let named = state.orgs.values().flat_map(|org| org.issuers()).filter_map(|issuer| {
            match &issuer.keys {
                KeySource::Url(url) => Some(url)
                    .filter(|url| host_of(url).is_ok_and(|host| state.platform.allows_host(host))),
                KeySource::Fixed(_) => None,
            }
        });
        let named: BTreeSet<&Arc<str>> = named.collect();
        let mut sets = self.sets();
        sets.retain(|url, _| named.contains(url));
        named
            .into_iter()
            .filter(|url| sets.entry((*url).clone()).or_default().is_due())
            .cloned()
            .collect()
    }

    async fn fetch(&self, url: &str) -> Fetched {
        let body = timeout(FETCH_MAX, self.get(url))
            .await
            .map_err(|_late| format!("it didn't answer within {} s", FETCH_MAX.as_secs()))??;
        published(&body)
    }

    /// What an address answers with status 200. A redirection is no answer.
    async fn get(&self, url: &str) -> Result<Bytes, String> {
        let host = host_of(url)?;
        let path = url
            .strip_prefix("https://")
            .and_then(|rest| rest.strip_prefix(host))
            .filter(|path| !path.is_empty())
            .unwrap_or("/");
        let address = if host.contains(':') { host.to_owned() } else { format!("{host}:443") };
        let name = server_name_of(&address).map_err(|why| why.to_string())?;
        // Read again each time, since authorities are replaced while the node runs.
        let authorities = self.authorities.clone();
        let tls = tokio::task::spawn_blocking(move || connector(authorities.as_deref())).await;
        let tls = tls.map_err(ServeError::from).flatten().map_err(|why| why.to_string())?;
        let stream = dial(&address).await.map_err(|why| why.to_string())?;
        let stream = tls.connect(name, stream).await.map_err(|why| why.to_string())?;
        let (mut sender, connection) =
            http1::handshake(TokioIo::new(stream)).await.map_err(|why| chain(&why))?;
        // Ends with this call.
        let mut task = JoinSet::new();
        task.spawn(connection);
        let request = Request::get(path)
            .header(HOST, host)
            .header(ACCEPT, "application/json")
            .header(USER_AGENT, "bailiwick");
        let request = request.body(Empty::<Bytes>::new()).map_err(|why| why.to_string())?;
        let response = sender.send_request(request).await.map_err(|why| chain(&why))?;
        if response.status() != 200 {
            return Err(format!("it answers with status {}", response.status()));
        }
        let body = Limited::new(response.into_body(), SET_BYTES_MAX)
            .collect()
            .await
            .map_err(|why| chain(&*why))?;
        Ok(body.to_bytes())
    }

    /// Writes the last good sets into their file.
    fn write(&self) {
        let file = self.file.lock().unwrap_or_else(PoisonError::into_inner);
        let good: BTreeMap<Arc<str>, Arc<[PublicKey]>> = self
            .sets()
            .iter()
            .filter_map(|(url, set)| Some((url.clone(), set.keys.clone()?)))
            .collect();
        let beside = file.with_extension("new");
        let written = serde_json::to_vec(&good)
            .map_err(io::Error::from)
            .and_then(|text| fs::write(&beside, text))
            .and_then(|()| fs::rename(&beside, &*file));
        if let Err(why) = written {
            warn!(file = %file.display(), %why, "the keys of issuers can't be written");
        }
    }

    /// Fetches a set. Returns whether its keys are others than before.
    async fn renew(&self, url: &Arc<str>) -> bool {
        let fetched = self.fetch(url).await;
        let changed = self.sets().get_mut(url).is_some_and(|set| set.take(url, fetched));
        if changed {
            info!(%url, "the keys of an issuer have changed");
        }
        self.asked.send_modify(|count| *count += 1);
        changed
    }
}

/// Connects to whoever has a certificate by an authority of this file, or of the system.
fn connector(authorities: Option<&Path>) -> Result<TlsConnector, ServeError> {
    let mut roots = RootCertStore::empty();
    match authorities {
        Some(file) => {
            let failed = |why: &dyn std::fmt::Display| format!("`issuer_ca`: {why}");
            for certificate in read_certificates(file).map_err(|why| failed(&why))? {
                roots.add(certificate).map_err(|why| failed(&why))?;
            }
        }
        // A system without any is one whose orgs give their keys as files.
        None => {
            drop(roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs))
        }
    }
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config =
        ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
    Ok(TlsConnector::from(Arc::new(config.with_root_certificates(roots).with_no_client_auth())))
}

/// Reads the sets that were written last; none if there is no file.
fn read(file: &Path) -> io::Result<BTreeMap<Arc<str>, Set>> {
    let text = match fs::read(file) {
        Err(why) if why.kind() == io::ErrorKind::NotFound => return Ok(BTreeMap::new()),
        text => text?,
    };
    let sets: BTreeMap<Arc<str>, Arc<[PublicKey]>> = serde_json::from_slice(&text)?;
    Ok(sets
        .into_iter()
        .map(|(url, keys)| (url, Set { keys: Some(keys), ..Set::default() }))
        .collect())
}

/// An error with what caused it: by itself, it says only that something failed.
fn chain(error: &dyn std::error::Error) -> String {
    let causes = std::iter::successors(Some(error), |error| error.source());
    causes.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

/// Fetches what is due until stopped. Each address has a task of its own: one that hangs keeps no other waiting.
pub async fn rounds(app: App, stop: CancellationToken) {
    let mut looks = interval(LOOK);
    looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let (mut under_way, mut tasks) = (BTreeSet::<Arc<str>>::new(), JoinSet::new());
    loop {
        tokio::select! {
            () = stop.cancelled() => return,
            _ = looks.tick() => {}
            () = app.issuer_keys.wanted.notified() => {}
            Some(ended) = tasks.join_next(), if !tasks.is_empty() => {
                match ended {
                    Ok(url) => { under_way.remove(&url); }
                    Err(fault) => {
                        warn!(%fault, "fetching the keys of an issuer ended early");
                        // Whose it was isn't told: asking one twice does no harm.
                        under_way.clear();
                    }
                }
                continue;
            }
        }
        for url in app.issuer_keys.due(&app.views.load().state) {
            if under_way.insert(url.clone()) {
                let app = app.clone();
                tasks.spawn(async move {
                    if app.issuer_keys.renew(&url).await {
                        let app = app.clone();
                        // Calls don't wait for the disk, and neither do other addresses.
                        tokio::task::spawn_blocking(move || app.issuer_keys.write());
                    }
                    url
                });
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_withdrawn_by_another_that_nodes_cannot_use_but_not_by_an_error() {
        let mut set = Set::default();
        let mut keys_after = |text: &str| {
            set.take("https://login.example/keys", published(text.as_bytes()));
            (set.keys.as_ref().map(|keys| keys.len()), set.fault.is_some())
        };
        let number = "x".repeat(43);
        let good = format!(
            r#"{{"keys": [{{"kty": "EC", "crv": "P-256", "x": "{number}", "y": "{number}"}}]}}"#
        );
        assert_eq!(keys_after(&good), (Some(1), false));
        for error in ["<html>Please sign in</html>", r#"{"error": "unavailable"}"#, ""] {
            assert_eq!(keys_after(error), (Some(1), true), "{error}");
        }
        assert_eq!(
            keys_after(r#"{"keys": [{"kty": "EC", "crv": "P-521", "x": "x", "y": "y"}]}"#),
            (Some(0), true)
        );
        assert_eq!(keys_after(&good), (Some(1), false));
        assert_eq!(keys_after(r#"{"keys": []}"#), (Some(0), false));
    }

    #[tokio::test]
    async fn authorities_are_read_again_for_each_fetch() {
        let folder = tempfile::tempdir().unwrap();
        let file = bailiwick_rpc::certs::Authority::create("issuers")
            .unwrap()
            .write(folder.path())
            .unwrap();
        let keys = IssuerKeys::new(Some(&file), folder.path()).unwrap();
        fs::remove_file(&file).unwrap();
        let told = keys.fetch("https://127.0.0.1:1/keys").await.unwrap_err();
        assert!(told.contains("`issuer_ca`"), "{told}");
    }
}
