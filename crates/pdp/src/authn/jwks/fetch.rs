//! Fetches one key set, directly or through an OpenID Connect discovery document.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bailiwick_policy::issuer::{KeySet, PublicKey, host_of};
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::platform::Platform;
use bailiwick_rpc::tls::read_certificates;
use reqwest::header::ACCEPT;
use reqwest::{Client, NoProxy, Proxy, Url, redirect};
use rustls::{ClientConfig, RootCertStore};
use serde::{Deserialize, Serialize};

use super::problem::{Cause, Problem};

/// Timeout for fetching a JSON Web Key Set.
// limits.md: gateways
const FETCH_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum size of a JSON Web Key Set.
///
/// Real ones have a few kilobytes.
// limits.md: gateways
const SET_BYTES_MAX: usize = 256 * 1_024;
/// Maximum number of keys in a JSON Web Key Set.
// limits.md: gateways
const KEYS_MAX: usize = 100;

/// The CAs for identity providers cannot be loaded.
#[derive(Debug, thiserror::Error)]
#[error("`issuer_ca`: {0}")]
pub struct IssuerCaError(String);

/// How a node connects to identity providers.
#[derive(Clone, Default)]
pub(super) struct Fetcher {
    /// A PEM file with the CAs to trust instead of the system's.
    pub ca_file: Option<PathBuf>,
    /// A proxy to use instead of the one in the environment.
    pub proxy: Option<String>,
}

/// The members of a discovery document that nodes use.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Discovery {
    pub issuer: Arc<str>,
    pub jwks_uri: Arc<str>,
}

/// What an issuer publishes at its URL.
#[derive(Debug)]
pub(super) struct Published {
    pub keys: Arc<[PublicKey]>,
    /// The document that led to the keys, unless the URL served them itself.
    pub discovery: Option<Discovery>,
    /// Why there are no keys.
    pub problem: Option<Problem>,
}

impl Fetcher {
    /// Fetches the keys at `url`, which must be on an allowed host.
    pub async fn fetch(&self, url: &str, platform: &Platform) -> Result<Published, Problem> {
        let client = self.client().await?;
        let body = get(&client, url).await?;
        let discovery = match (parse_key_set(&body), serde_json::from_slice::<Discovery>(&body)) {
            (Err(_), Ok(discovery)) => discovery,
            (published, _) => return published,
        };
        discovery.check_host(platform)?;
        let published = parse_key_set(&get(&client, &discovery.jwks_uri).await?)?;
        Ok(Published { discovery: Some(discovery), ..published })
    }

    async fn client(&self) -> Result<Client, Problem> {
        let failed = |error: &dyn std::error::Error| Cause::Settings.problem(format_chain(error));
        // The CAs are read for each fetch, because they can be replaced while the node runs.
        let ca_file = self.ca_file.clone();
        let tls = tokio::task::spawn_blocking(move || tls_config(ca_file.as_deref())).await;
        let tls = tls.map_err(|error| failed(&error))?.map_err(|error| failed(&error))?;
        let mut builder = Client::builder()
            .tls_backend_preconfigured(tls)
            .https_only(true)
            .redirect(redirect::Policy::none())
            .timeout(FETCH_TIMEOUT)
            .user_agent("bailiwick");
        if let Some(url) = &self.proxy {
            let proxy = Proxy::https(url.as_str()).map_err(|error| failed(&error))?;
            builder = builder.proxy(proxy.no_proxy(NoProxy::from_env()));
        }
        builder.build().map_err(|error| failed(&error))
    }
}

impl Discovery {
    /// Fails unless nodes may contact the host of the key set.
    pub fn check_host(&self, platform: &Platform) -> Result<(), Problem> {
        let host = host_of(&self.jwks_uri).map_err(|why| {
            let url = abbreviate(&self.jwks_uri);
            Cause::Content.problem(format!("invalid `jwks_uri` `{url}`: {why}"))
        })?;
        if platform.allows_host(host) {
            return Ok(());
        }
        Err(Cause::HostNotAllowed.problem(format!(
            "ask a platform operator to run `bailiwick cluster catalogue allow-host {}`",
            abbreviate(host)
        )))
    }
}

/// Whether `text` can be the `issuer_proxy` setting. It excludes credentials, because nodes print
/// their settings.
pub fn is_proxy_url(text: &str) -> bool {
    Url::parse(text).is_ok_and(|url| {
        matches!(url.scheme(), "http" | "https")
            && url.username().is_empty()
            && url.password().is_none()
            && url.path() == "/"
            && url.query().is_none()
    })
}

async fn get(client: &Client, url: &str) -> Result<Vec<u8>, Problem> {
    let request = client.get(url).header(ACCEPT, "application/json, application/jwk-set+json");
    let mut response = request.send().await.map_err(|error| transport_problem(&error))?;
    let status = response.status();
    if status != 200 {
        let note = if status.is_redirection() { ", and nodes follow no redirects" } else { "" };
        let detail = format!("`{url}` responded with {status}{note}");
        return Err(Cause::Status(status.as_u16()).problem(detail));
    }
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(|error| transport_problem(&error))? {
        body.extend_from_slice(&chunk);
        if body.len() > SET_BYTES_MAX {
            return Err(Cause::Content.problem(format!("it exceeds {SET_BYTES_MAX} bytes")));
        }
    }
    Ok(body)
}

/// The client's errors expose a TLS or proxy failure only in their text.
fn transport_problem(error: &reqwest::Error) -> Problem {
    let source = std::error::Error::source(error).map(format_chain).unwrap_or_default();
    let cause = if error.is_timeout() {
        Cause::Timeout
    } else if source.contains("certificate") {
        Cause::Certificate
    } else if source.contains("tunnel") {
        Cause::Proxy
    } else {
        Cause::Connection
    };
    cause.problem(format_chain(error))
}

/// Parses a JSON Web Key Set. A set without usable keys is no error, because a key that the issuer
/// has withdrawn must be dropped even if nodes cannot use its replacement.
pub(super) fn parse_key_set(text: &[u8]) -> Result<Published, Problem> {
    let set: KeySet =
        serde_json::from_slice(text).map_err(|error| Cause::Content.problem(error.to_string()))?;
    let (keys, unusable) = set.read();
    if keys.len() > KEYS_MAX {
        let detail = format!("it has {} keys, but the limit is {KEYS_MAX}", keys.len());
        return Err(Cause::Content.problem(detail));
    }
    let why = unusable.first().map_or("the set is empty", String::as_str);
    let problem = keys.is_empty().then(|| Cause::NoUsableKey.problem(why));
    Ok(Published { keys: keys.into(), discovery: None, problem })
}

pub(super) fn tls_config(ca_file: Option<&Path>) -> Result<ClientConfig, IssuerCaError> {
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
    #[expect(deprecated, reason = "only because ring has no post-quantum key exchange")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let builder = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(|error| failed(&error))?;
    Ok(builder.with_root_certificates(roots).with_no_client_auth())
}

/// Formats an error with its sources, because the outermost error says only that something failed.
fn format_chain(error: &dyn std::error::Error) -> String {
    let causes = std::iter::successors(Some(error), |error| error.source());
    causes.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn cas_are_reloaded_for_each_fetch() {
        let dir = tempfile::tempdir().unwrap();
        let file =
            bailiwick_rpc::certs::Authority::create("issuers").unwrap().write(dir.path()).unwrap();
        let fetcher = Fetcher { ca_file: Some(file.clone()), proxy: None };
        assert!(fetcher.client().await.is_ok());
        std::fs::remove_file(&file).unwrap();
        let problem = fetcher.client().await.unwrap_err();
        assert!(problem.detail.contains("`issuer_ca`"), "{problem}");
    }

    #[test]
    fn a_proxy_url_has_only_a_scheme_a_host_and_a_port() {
        assert!(
            is_proxy_url("http://proxy.example:3128") && is_proxy_url("https://proxy.example/")
        );
        for wrong in [
            "",
            "proxy.example:3128",
            "socks5://proxy.example",
            "http://ann:secret@proxy.example",
            "http://proxy.example/proxy.pac",
        ] {
            assert!(!is_proxy_url(wrong), "{wrong}");
        }
    }
}
