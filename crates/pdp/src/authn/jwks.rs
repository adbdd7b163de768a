//! Fetches the public keys that issuers publish, outside the request path. A key set stays in use
//! until the issuer publishes another.
//!
//! An org chooses the URL, so nodes contact only hosts that an operator has allowed, use only
//! HTTPS, and follow no redirects.

mod cache;
mod fetch;
mod problem;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bailiwick_policy::issuer::{Issuer, KeySource, PublicKey, host_of};
use bailiwick_policy::limits::TEXT_CHARS_MAX;
use bailiwick_policy::platform::Platform;
use bailiwick_policy::state::{OrgState, State};
use parking_lot::{Mutex, RwLock};
use tokio::sync::{Notify, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};
use tracing::{info, warn};

use self::fetch::{Discovery, Fetcher, Published};
pub use self::fetch::{IssuerCaError, is_proxy_url};
use self::problem::{Cause, Problem};
use super::signatures;
use crate::Pdp;
use crate::task::ticker;

/// Interval at which a node refreshes each JSON Web Key Set.
// limits.md: gateways
const REFRESH_INTERVAL: Duration = Duration::from_secs(300);
/// How soon a set is fetched again if a token names an unknown key or the last fetch failed.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);
/// How often the sets are checked for being due.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// The state of the URL of a key set or a discovery document.
#[derive(Clone, Default)]
struct Set {
    /// The last good keys.
    keys: Option<Arc<[PublicKey]>>,
    /// The document that led to those keys.
    discovery: Option<Discovery>,
    /// When those keys were fetched, unless they come from the cache.
    last_success: Option<Instant>,
    /// When the last fetch finished, whether or not it succeeded.
    last_fetch: Option<Instant>,
    /// Whether a token has named a key that is not in the set.
    wanted: bool,
    problem: Option<Problem>,
}

/// What a node has of one issuer's keys.
#[derive(Default)]
pub(crate) struct KeyStatus {
    /// The last good keys, which remain in use if a later fetch has a problem.
    pub keys: Option<Arc<[PublicKey]>>,
    pub problem: Option<Problem>,
}

impl Set {
    fn is_due(&self) -> bool {
        let is_good = self.keys.is_some() && self.problem.is_none() && !self.wanted;
        self.last_fetch.is_none_or(|last_fetch| {
            last_fetch.elapsed() >= if is_good { REFRESH_INTERVAL } else { RETRY_INTERVAL }
        })
    }

    /// Stores the result of a fetch. Returns whether the keys or their source changed.
    fn store(&mut self, url: &str, fetched: Result<Published, Problem>) -> bool {
        self.last_fetch = Some(Instant::now());
        self.wanted = false;
        let (changed, problem) = match fetched {
            Ok(Published { keys, discovery, problem }) => {
                let changed = self.keys.as_ref() != Some(&keys) || self.discovery != discovery;
                (self.keys, self.discovery) = (Some(keys), discovery);
                self.last_success = self.last_fetch;
                (changed, problem)
            }
            Err(problem) => (false, Some(problem)),
        };
        if let Some(error) = &problem
            && self.problem != problem
        {
            warn!(%url, %error, "cannot refresh issuer keys");
        }
        self.problem = problem;
        changed
    }

    /// Issuers can share a URL, so a discovery document is compared with each of them.
    fn status(&self, issuer: &Issuer, platform: &Platform) -> KeyStatus {
        let objection = self.discovery.as_ref().and_then(|discovery| {
            if discovery.issuer == issuer.issuer {
                return discovery.check_host(platform).err();
            }
            Some(Cause::IssuerMismatch.problem(format!(
                "it names `{}`, which must equal the configured issuer `{}`",
                discovery.issuer.escape_debug().take(TEXT_CHARS_MAX).collect::<String>(),
                issuer.issuer
            )))
        });
        match objection {
            Some(problem) => KeyStatus { keys: None, problem: Some(problem) },
            None => KeyStatus { keys: self.keys.clone(), problem: self.problem.clone() },
        }
    }
}

/// The issuers of an organisation whose keys nodes fetch, with their URLs.
fn fetched_issuers<'a>(
    platform: &'a Platform,
    org: &'a OrgState,
) -> impl Iterator<Item = (&'a Issuer, &'a Arc<str>)> {
    org.issuers().iter().filter_map(move |issuer| match &issuer.keys {
        KeySource::Url(url) if host_of(url).is_ok_and(|host| platform.allows_host(host)) => {
            Some((issuer, url))
        }
        KeySource::Url(_) | KeySource::Fixed(_) => None,
    })
}

/// The key sets of all issuers, by URL.
pub struct KeySets {
    fetcher: Fetcher,
    sets: RwLock<BTreeMap<Arc<str>, Set>>,
    /// Signals that a token is waiting for a set.
    wanted: Notify,
    /// Counts finished fetches.
    fetches: watch::Sender<u64>,
    /// The directory of the cache. The lock serialises writes.
    data_dir: Mutex<PathBuf>,
}

impl KeySets {
    /// Loads the sets cached in `data_dir`. Fetches trust the CAs in `ca_file`, or the system's.
    pub fn load(ca_file: Option<&Path>, data_dir: &Path) -> Result<Self, IssuerCaError> {
        signatures::install();
        if ca_file.is_some() {
            fetch::tls_config(ca_file)?;
        }
        let sets = cache::read(data_dir).unwrap_or_else(|error| {
            warn!(%error, "cannot read the cached issuer keys: fetching them again");
            BTreeMap::new()
        });
        Ok(Self {
            fetcher: Fetcher { ca_file: ca_file.map(Path::to_owned), proxy: None },
            sets: RwLock::new(sets),
            wanted: Notify::new(),
            fetches: watch::Sender::new(0),
            data_dir: Mutex::new(data_dir.to_owned()),
        })
    }

    /// Fetches through a proxy. `None` leaves the choice to the environment's `HTTPS_PROXY`.
    pub fn with_proxy(mut self, url: Option<String>) -> Self {
        self.fetcher.proxy = url;
        self
    }

    /// What was last fetched from `url` for an issuer.
    pub(crate) fn status(&self, issuer: &Issuer, url: &str, platform: &Platform) -> KeyStatus {
        self.sets.read().get(url).map(|set| set.status(issuer, platform)).unwrap_or_default()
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

    /// The URLs to fetch now. Forgets the sets that no issuer on an allowed host uses.
    fn due(&self, state: &State) -> Vec<Arc<str>> {
        let issuers = state.orgs.values().flat_map(|org| fetched_issuers(&state.platform, org));
        let urls: BTreeSet<&Arc<str>> = issuers.map(|(_, url)| url).collect();
        let mut sets = self.sets.write();
        sets.retain(|url, _| urls.contains(url));
        urls.into_iter()
            .filter(|url| sets.entry((*url).clone()).or_default().is_due())
            .cloned()
            .collect()
    }

    /// Fetches a set and stores the result. Returns whether its keys changed.
    async fn update(&self, url: &Arc<str>, platform: &Platform) -> bool {
        let fetched = self.fetcher.fetch(url, platform).await;
        let changed = self.sets.write().get_mut(url).is_some_and(|set| set.store(url, fetched));
        if changed {
            info!(%url, "issuer keys changed");
        }
        self.fetches.send_modify(|count| *count += 1);
        changed
    }

    /// Writes the last good sets to the cache.
    fn save(&self) {
        let data_dir = self.data_dir.lock();
        let sets = self.sets.read().clone();
        if let Err(error) = cache::write(&data_dir, &sets) {
            warn!(directory = %data_dir.display(), %error, "cannot cache the issuer keys");
        }
    }
}

impl Pdp {
    /// The keys that this node accepts for an issuer that publishes them at `url`.
    pub fn fetched_keys(&self, issuer: &Issuer, url: &str, platform: &Platform) -> Vec<PublicKey> {
        let is_allowed = host_of(url).is_ok_and(|host| platform.allows_host(host));
        let keys = self.0.key_sets.status(issuer, url, platform).keys;
        keys.filter(|_| is_allowed).unwrap_or_default().to_vec()
    }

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
        let platform = self.reader().latest().state.platform.clone();
        if self.0.key_sets.update(&url, &platform).await {
            self.log_mismatches(&url);
            // Neither calls nor other fetches wait for the disk.
            tokio::task::spawn_blocking(move || self.0.key_sets.save());
        }
        url
    }

    /// A fetch cannot know that a discovery document is not that of an issuer, so it logs nothing.
    fn log_mismatches(&self, url: &Arc<str>) {
        let view = self.reader().latest();
        let platform = &view.state.platform;
        let issuers = view.state.orgs.values().flat_map(|org| fetched_issuers(platform, org));
        for (issuer, _) in issuers.filter(|(_, own)| *own == url) {
            let problem = self.0.key_sets.status(issuer, url, platform).problem;
            if let Some(error) = problem.filter(|problem| problem.cause == Cause::IssuerMismatch) {
                warn!(%url, %error, "cannot use issuer keys");
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unusable_key_set_withdraws_the_old_keys_but_an_error_does_not() {
        let mut set = Set::default();
        let mut keys_after = |text: &str| {
            set.store("https://login.example/keys", fetch::parse_key_set(text.as_bytes()));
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
        assert_eq!(keys_after(r#"{"keys": []}"#), (Some(0), true));
    }

    #[test]
    fn the_cache_restores_a_discovery_document_with_the_latest_keys() {
        let published = |kid: &str| {
            let key = serde_json::json!({"kty": "OKP", "crv": "Ed25519", "kid": kid, "x": "x".repeat(43)});
            fetch::parse_key_set(serde_json::json!({"keys": [key]}).to_string().as_bytes()).unwrap()
        };
        let (document, keys) = ("https://a.example/discovery", "https://a.example/keys");
        let discovery =
            Some(Discovery { issuer: "https://a.example".into(), jwks_uri: keys.into() });
        let mut fetched = Set::default();
        fetched.store(document, Ok(Published { discovery: discovery.clone(), ..published("new") }));
        let cached = Set { keys: Some(published("old").keys), ..Set::default() };
        let dir = tempfile::tempdir().unwrap();
        let sets = BTreeMap::from([(document.into(), fetched.clone()), (keys.into(), cached)]);
        cache::write(dir.path(), &sets).unwrap();

        let restored = cache::read(dir.path()).unwrap();
        assert_eq!(
            (&restored[document].keys, &restored[keys].keys),
            (&fetched.keys, &fetched.keys)
        );
        assert_eq!(restored[document].discovery, discovery);
    }
}
