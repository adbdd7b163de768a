//! Fetches the public keys that issuers publish, outside the request path. A key set stays in use
//! until the issuer publishes another. It is also cached on disk, in case the issuer is down when
//! the node starts.
//!
//! An org chooses the URL, so nodes contact only hosts that an operator has allowed, use only
//! HTTPS, and follow no redirects.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use bailiwick_policy::issuer::{KeySet, KeySource, PublicKey, host_of};
use bailiwick_policy::state::State;
use bailiwick_rpc::tls::read_certificates;
use parking_lot::{Mutex, RwLock};
use reqwest::header::ACCEPT;
use reqwest::redirect;
use rustls::{ClientConfig, RootCertStore};
use tokio::sync::{Notify, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};
use tracing::{info, warn};

use super::signatures;
use crate::Pdp;
use crate::task::ticker;

/// How often each set is fetched.
const REFRESH_INTERVAL: Duration = Duration::from_secs(300);
/// How soon a set is fetched again if a token names an unknown key or the last fetch failed.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);
/// How often the sets are checked for being due.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// The time limit for one fetch.
const FETCH_TIMEOUT: Duration = Duration::from_secs(5);
/// The size limit for a set. Real sets have a few kilobytes.
const SET_BYTES_MAX: usize = 256 * 1_024;
/// The most keys in a set.
const KEYS_MAX: usize = 100;

/// The file in the data directory that caches the last good sets. It is recreated if it is lost or
/// damaged.
const CACHE_FILE: &str = "issuer-keys.json";

/// The state of one key set URL.
#[derive(Clone, Default)]
struct Set {
    /// The last good keys.
    keys: Option<Arc<[PublicKey]>>,
    /// When the last fetch finished, whether or not it succeeded.
    last_fetch: Option<Instant>,
    /// Whether a token has named a key that is not in the set.
    wanted: bool,
    problem: Option<String>,
}

impl Set {
    fn is_due(&self) -> bool {
        let is_good = self.keys.is_some() && self.problem.is_none() && !self.wanted;
        self.last_fetch.is_none_or(|last_fetch| {
            last_fetch.elapsed() >= if is_good { REFRESH_INTERVAL } else { RETRY_INTERVAL }
        })
    }

    /// Stores the result of a fetch. Returns whether the keys changed.
    fn store(&mut self, url: &str, fetched: Fetched) -> bool {
        self.last_fetch = Some(Instant::now());
        self.wanted = false;
        let before = self.keys.clone();
        let problem = match fetched {
            Ok((keys, problem)) => {
                self.keys = Some(keys);
                problem
            }
            Err(error) => Some(format!("{error}; the last valid keys remain in use")),
        };
        if let Some(error) = &problem
            && self.problem != problem
        {
            warn!(%url, error, "cannot refresh issuer keys");
        }
        self.problem = problem;
        self.keys != before
    }
}

/// The fetched keys, with the reason if none of them is usable. An error means that the URL
/// returned no key set.
type Fetched = Result<(Arc<[PublicKey]>, Option<String>), String>;

/// Parses a JSON Web Key Set.
fn parse_key_set(text: &[u8]) -> Fetched {
    let set: KeySet = serde_json::from_slice(text)
        .map_err(|error| format!("the response is not a JSON Web Key Set: {error}"))?;
    let (keys, unusable) = set.read();
    if keys.len() > KEYS_MAX {
        return Err(format!(
            "the key set has too many keys ({}, the limit is {KEYS_MAX})",
            keys.len()
        ));
    }
    // A key that the issuer has withdrawn is dropped, even if nodes cannot use its replacement.
    let problem = unusable
        .first()
        .filter(|_| keys.is_empty())
        .map(|error| format!("the key set has no usable key: {error}"));
    Ok((keys.into(), problem))
}

/// The CAs for identity providers cannot be loaded.
#[derive(Debug, thiserror::Error)]
#[error("`issuer_ca`: {0}")]
pub struct IssuerCaError(String);

/// The key sets of all issuers, by URL.
pub struct KeySets {
    /// A PEM file with the CAs to trust instead of the system's.
    ca_file: Option<PathBuf>,
    sets: RwLock<BTreeMap<Arc<str>, Set>>,
    /// Signals that a token is waiting for a set.
    wanted: Notify,
    /// Counts finished fetches.
    fetches: watch::Sender<u64>,
    /// The cache file. The lock serialises writes.
    file: Mutex<PathBuf>,
}

impl KeySets {
    /// Loads the sets cached in `data_dir`. Fetches trust the CAs in `ca_file`, or the system's.
    pub fn load(ca_file: Option<&Path>, data_dir: &Path) -> Result<Self, IssuerCaError> {
        signatures::install();
        if ca_file.is_some() {
            tls_config(ca_file)?;
        }
        let file = data_dir.join(CACHE_FILE);
        let sets = read_cache(&file).unwrap_or_else(|error| {
            warn!(
                file = %file.display(),
                %error,
                "cannot read the cached issuer keys: fetching them again"
            );
            BTreeMap::new()
        });
        Ok(Self {
            ca_file: ca_file.map(Path::to_owned),
            sets: RwLock::new(sets),
            wanted: Notify::new(),
            fetches: watch::Sender::new(0),
            file: Mutex::new(file),
        })
    }

    /// The keys last fetched from `url`.
    pub(crate) fn get(&self, url: &str) -> Option<Arc<[PublicKey]>> {
        self.sets.read().get(url)?.keys.clone()
    }

    /// Fetches `url` again, unless that was just done. Returns `false` if the fetch is still
    /// running after `wait`.
    pub(crate) async fn refresh(&self, url: &str, wait: Duration) -> bool {
        let mut fetches = self.fetches.subscribe();
        let previous = {
            let mut sets = self.sets.write();
            let set = sets.entry(url.into()).or_default();
            set.wanted = true;
            if !set.is_due() {
                return true;
            }
            set.last_fetch
        };
        self.wanted.notify_one();
        let is_fetched =
            |_: &u64| self.sets.read().get(url).is_none_or(|set| set.last_fetch != previous);
        timeout(wait, fetches.wait_for(is_fetched)).await.is_ok()
    }

    /// The number of sets, and the number whose last fetch failed.
    pub(crate) fn counts(&self) -> (u64, u64) {
        let sets = self.sets.read();
        (sets.len() as u64, sets.values().filter(|set| set.problem.is_some()).count() as u64)
    }

    /// The URLs to fetch now. Forgets the sets that no issuer on an allowed host uses.
    fn due(&self, state: &State) -> Vec<Arc<str>> {
        let is_allowed =
            |url: &&Arc<str>| host_of(url).is_ok_and(|host| state.platform.allows_host(host));
        let urls: BTreeSet<&Arc<str>> = state
            .orgs
            .values()
            .flat_map(|org| org.issuers())
            .filter_map(|issuer| match &issuer.keys {
                KeySource::Url(url) => Some(url),
                KeySource::Fixed(_) => None,
            })
            .filter(is_allowed)
            .collect();
        let mut sets = self.sets.write();
        sets.retain(|url, _| urls.contains(url));
        urls.into_iter()
            .filter(|url| sets.entry((*url).clone()).or_default().is_due())
            .cloned()
            .collect()
    }

    /// Fetches a set and stores the result. Returns whether its keys changed.
    async fn update(&self, url: &Arc<str>) -> bool {
        let fetched = self.fetch(url).await;
        let changed = self.sets.write().get_mut(url).is_some_and(|set| set.store(url, fetched));
        if changed {
            info!(%url, "issuer keys changed");
        }
        self.fetches.send_modify(|count| *count += 1);
        changed
    }

    async fn fetch(&self, url: &str) -> Fetched {
        // The CAs are read for each fetch, because they can be replaced while the node runs.
        let ca_file = self.ca_file.clone();
        let tls = tokio::task::spawn_blocking(move || tls_config(ca_file.as_deref())).await;
        let tls =
            tls.map_err(|error| format_chain(&error))?.map_err(|error| format_chain(&error))?;
        let client = reqwest::Client::builder()
            .tls_backend_preconfigured(tls)
            .https_only(true)
            .redirect(redirect::Policy::none())
            .timeout(FETCH_TIMEOUT)
            .user_agent("bailiwick")
            .build()
            .map_err(|error| format_chain(&error))?;
        let request = client.get(url).header(ACCEPT, "application/json, application/jwk-set+json");
        let mut response = request.send().await.map_err(|error| format_chain(&error))?;
        if response.status() != 200 {
            return Err(format!("the server responded with status {}", response.status()));
        }
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(|error| format_chain(&error))? {
            body.extend_from_slice(&chunk);
            if body.len() > SET_BYTES_MAX {
                return Err(format!("the response is larger than {SET_BYTES_MAX} bytes"));
            }
        }
        parse_key_set(&body)
    }

    /// Writes the last good sets to the cache file.
    fn save(&self) {
        let file = self.file.lock();
        let sets: BTreeMap<Arc<str>, Arc<[PublicKey]>> = self
            .sets
            .read()
            .iter()
            .filter_map(|(url, set)| Some((url.clone(), set.keys.clone()?)))
            .collect();
        let temporary = file.with_extension("new");
        let written = serde_json::to_vec(&sets)
            .map_err(io::Error::from)
            .and_then(|text| fs::write(&temporary, text))
            .and_then(|()| fs::rename(&temporary, &*file));
        if let Err(error) = written {
            warn!(file = %file.display(), %error, "cannot cache the issuer keys");
        }
    }
}

fn tls_config(ca_file: Option<&Path>) -> Result<ClientConfig, IssuerCaError> {
    let failed = |error: &dyn std::error::Error| IssuerCaError(error.to_string());
    let mut roots = RootCertStore::empty();
    if let Some(file) = ca_file {
        for certificate in read_certificates(file).map_err(|error| failed(&error))? {
            roots.add(certificate).map_err(|error| failed(&error))?;
        }
    } else {
        // A system without CAs still works for issuers whose keys are given as files.
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    }
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let builder = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(|error| failed(&error))?;
    Ok(builder.with_root_certificates(roots).with_no_client_auth())
}

/// Reads the cached sets. A missing file counts as empty.
fn read_cache(file: &Path) -> io::Result<BTreeMap<Arc<str>, Set>> {
    let text = match fs::read(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(BTreeMap::new()),
        text => text?,
    };
    let sets: BTreeMap<Arc<str>, Arc<[PublicKey]>> = serde_json::from_slice(&text)?;
    Ok(sets
        .into_iter()
        .map(|(url, keys)| (url, Set { keys: Some(keys), ..Set::default() }))
        .collect())
}

/// Formats an error with its sources, because the outermost error says only that something failed.
fn format_chain(error: &dyn std::error::Error) -> String {
    let causes = std::iter::successors(Some(error), |error| error.source());
    causes.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

impl Pdp {
    /// Keeps the issuers' key sets up to date. Never returns. Each URL is fetched on its own task,
    /// so that a slow issuer does not delay the others.
    pub async fn refresh_key_sets(&self) {
        let key_sets = &self.0.key_sets;
        let mut ticks = ticker(POLL_INTERVAL);
        let (mut in_flight, mut tasks) = (BTreeSet::<Arc<str>>::new(), JoinSet::new());
        loop {
            tokio::select! {
                _ = ticks.tick() => {}
                () = key_sets.wanted.notified() => {}
                Some(finished) = tasks.join_next() => {
                    match finished {
                        Ok(url) => {
                            in_flight.remove(&url);
                        }
                        Err(error) => {
                            warn!(%error, "issuer key fetch aborted");
                            // The URL is unknown, and fetching another one twice is harmless.
                            in_flight.clear();
                        }
                    }
                    continue;
                }
            }
            for url in key_sets.due(&self.reader().latest().state) {
                if in_flight.insert(url.clone()) {
                    tasks.spawn(self.clone().update_key_set(url));
                }
            }
        }
    }

    async fn update_key_set(self, url: Arc<str>) -> Arc<str> {
        if self.0.key_sets.update(&url).await {
            // Neither calls nor other fetches wait for the disk.
            tokio::task::spawn_blocking(move || self.0.key_sets.save());
        }
        url
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unusable_key_set_withdraws_the_old_keys_but_an_error_does_not() {
        let mut set = Set::default();
        let mut keys_after = |text: &str| {
            set.store("https://login.example/keys", parse_key_set(text.as_bytes()));
            (set.keys.as_ref().map(|keys| keys.len()), set.problem.is_some())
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
    async fn cas_are_reloaded_for_each_fetch() {
        let dir = tempfile::tempdir().unwrap();
        let file =
            bailiwick_rpc::certs::Authority::create("issuers").unwrap().write(dir.path()).unwrap();
        let keys = KeySets::load(Some(&file), dir.path()).unwrap();
        fs::remove_file(&file).unwrap();
        let message = keys.fetch("https://127.0.0.1:1/keys").await.unwrap_err();
        assert!(message.contains("`issuer_ca`"), "{message}");
    }
}
