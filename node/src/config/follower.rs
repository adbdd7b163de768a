//! The configuration of a follower.

use std::path::{Path, PathBuf};

use axum::http::Uri;
use bailiwick_rpc::tls::{KeyFiles, NodeFiles};
use serde::{Deserialize, Serialize};

use super::{ConfigError, DecisionLog, Proxy, Variables, load};

/// A follower's settings. Those with a flag are described in [`FollowerFlags`].
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct FollowerConfig {
    pub upstream: String,
    pub proxy: Option<Proxy>,
    pub ca: PathBuf,
    pub token_file: PathBuf,
    pub data: PathBuf,
    /// Whether relative paths start at the file's directory instead of the working directory.
    pub relative_to_config: bool,
    pub plain_listen: Option<String>,
    pub web_listen: Option<String>,
    pub tls: FollowerTls,
    /// What a machine without a hardware clock decides between a reboot and its next contact: with
    /// `true` nothing, with `false` everything, and by default what does not depend on the time.
    pub require_hardware_clock: Option<bool>,
    pub decision_log: Option<DecisionLog>,
    /// The log filter.
    pub log: Option<String>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct FollowerTls {
    /// The CAs that verify the certificates of clients, instead of `ca`.
    pub ca: Option<PathBuf>,
    /// The certificate and the key of `web_listen`.
    pub certificate: Option<PathBuf>,
    pub key: Option<PathBuf>,
    /// The CAs that verify the nodes' signatures, instead of `ca`.
    pub peer_ca: Option<PathBuf>,
    /// The nodes' `tls.peer_name`, if they set one.
    pub peer_name: Option<String>,
}

/// Flags that override the environment and the configuration file.
#[derive(Clone, Debug, Serialize, clap::Args)]
pub struct FollowerFlags {
    /// URLs of the nodes' HTTP listeners or of their load balancer, separated by commas
    #[arg(long, env = "BAILIWICK_UPSTREAM", value_name = "URL")]
    upstream: Option<String>,
    /// CA certificates that verify the upstream and the nodes' signatures (PEM)
    #[arg(long, env = "BAILIWICK_CA", value_name = "FILE")]
    ca: Option<PathBuf>,
    /// File with the key from `bailiwick follower create`
    #[arg(long, env = "BAILIWICK_TOKEN_FILE", value_name = "FILE")]
    token_file: Option<PathBuf>,
    /// Data directory for the copy of the policy
    #[arg(long, env = "BAILIWICK_DATA", value_name = "DIR")]
    data: Option<PathBuf>,
    /// Address of the plain HTTP listener, for probes, metrics and a gateway on this host
    #[arg(long, env = "BAILIWICK_PLAIN_LISTEN", value_name = "HOST:PORT")]
    plain_listen: Option<String>,
    /// Address of the HTTPS listener, which needs `tls.certificate` and `tls.key`
    #[arg(long, env = "BAILIWICK_WEB_LISTEN", value_name = "HOST:PORT")]
    web_listen: Option<String>,
}

impl FollowerConfig {
    /// Whether a configuration has a setting that only a follower has.
    pub fn is_meant(file: Option<&Path>) -> bool {
        let text = file.and_then(|file| bailiwick_text::read(file).ok());
        let table: toml::Table = text.and_then(|text| text.parse().ok()).unwrap_or_default();
        let has_variable = std::env::var_os("BAILIWICK_UPSTREAM").is_some_and(|it| !it.is_empty());

        !table.contains_key("cluster")
            && (has_variable || table.contains_key("upstream") || table.contains_key("token_file"))
    }

    /// Merges the file, the environment and the flags, and validates the result.
    pub fn resolve(
        file: Option<&Path>,
        variables: &Variables,
        flags: &impl Serialize,
    ) -> Result<Self, ConfigError> {
        let mut config =
            load::resolve(file, variables, flags, |config: &mut Self, _| config.check())?;

        if config.relative_to_config
            && let Some(directory) = file.and_then(Path::parent)
        {
            config.start_paths_at(directory);
        }
        Ok(config)
    }

    /// The upstreams as `HOST:PORT`.
    pub fn addresses(&self) -> Result<Vec<String>, String> {
        let address = |url: &str| {
            let uri: Uri = url.trim().parse().ok()?;
            let (host, authority) = (uri.host()?, uri.authority()?);
            let address = format!("{host}:{}", uri.port_u16().unwrap_or(443));
            let is_plain =
                (*authority == host || *authority == address) && uri.path_and_query()? == "/";
            (uri.scheme_str()? == "https" && !host.is_empty() && is_plain).then_some(address)
        };
        let invalid = |url| format!("invalid `upstream` {url:?}: expected https://HOST[:PORT]");
        self.upstream.split(',').map(|url| address(url).ok_or_else(|| invalid(url))).collect()
    }

    /// The files of `web_listen`.
    pub fn tls_files(&self) -> Result<NodeFiles, String> {
        let FollowerTls { ca, certificate: Some(certificate), key: Some(key), .. } =
            self.tls.clone()
        else {
            return Err("`web_listen` requires `tls.certificate` and `tls.key`".to_owned());
        };
        Ok(NodeFiles {
            ca: ca.unwrap_or_else(|| self.ca.clone()),
            own: KeyFiles { certificate, key },
        })
    }

    fn start_paths_at(&mut self, directory: &Path) {
        let FollowerTls { ca, certificate, key, peer_ca, peer_name: _ } = &mut self.tls;
        let tls_files = [ca, certificate, key, peer_ca].into_iter().flatten();
        let log_file = self.decision_log.as_mut().map(|log| &mut log.file);
        let log_file = log_file.filter(|file| file.as_os_str() != "-");

        let required = [&mut self.ca, &mut self.token_file, &mut self.data];
        for path in required.into_iter().chain(tls_files).chain(log_file) {
            *path = directory.join(path.as_path());
        }
    }

    fn check(&self) -> Result<(), String> {
        let required = [
            ("upstream", Path::new(&self.upstream)),
            ("ca", &self.ca),
            ("token_file", &self.token_file),
            ("data", &self.data),
        ];
        if let Some((key, _)) = required.iter().find(|(_, value)| value.as_os_str().is_empty()) {
            return Err(format!(
                "`{key}` is required: set it, or pass --{}",
                key.replace('_', "-")
            ));
        }
        self.addresses()?;
        match (&self.plain_listen, &self.web_listen) {
            (None, None) => {
                Err("a follower needs a listener: set `plain_listen` or `web_listen`".to_owned())
            }
            (_, Some(_)) => self.tls_files().map(drop),
            (Some(_), None) => Ok(()),
        }
    }
}
