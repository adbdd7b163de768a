//! The user's configuration file, which holds named connection profiles and the console's settings.
//!
//! An unknown key is an error, because a misspelt one would otherwise have no effect.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

use bailiwick_rpc::tls::KeyFiles;
use bailiwick_rpc::token::Token;
use serde::Deserialize;

use crate::config::{ClientConfig, Credential};
use crate::home::{Lookup, config_file, home};

/// The file's name in the user's configuration directory.
pub const PROFILE_FILE: &str = "config.toml";

/// The contents of the configuration file.
#[derive(Clone, PartialEq, Eq, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Profiles {
    /// The profiles by name.
    #[serde(default)]
    pub profile: BTreeMap<String, Profile>,
    /// The console's settings, which apply to every profile.
    #[serde(default)]
    pub console: ConsoleSettings,
}

/// The console's theme and key bindings.
#[derive(Clone, PartialEq, Eq, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ConsoleSettings {
    /// The theme. By default, one is chosen for the terminal.
    pub theme: Option<ThemeName>,
    /// The keys for each action, separated by spaces.
    pub keys: BTreeMap<String, String>,
}

/// The name of a theme.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ThemeName {
    /// 24-bit colours. The names `light` and `dark` also state the terminal's background.
    #[serde(alias = "light", alias = "dark")]
    Default,
    /// The sixteen colours of the terminal's own palette.
    #[serde(rename = "16")]
    Sixteen,
    /// Only bold, reverse and underlined text, as with `NO_COLOR`.
    #[serde(rename = "mono")]
    Monochrome,
    /// Monochrome, with only ASCII characters.
    Ascii,
}

/// The addresses of a cluster, and the user's credential for it.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Profile {
    /// The addresses of the nodes' client listeners, as `host:port`.
    pub nodes: Vec<String>,
    /// The path of the cluster's CA certificate.
    pub ca: PathBuf,
    /// The path of the user's client certificate.
    #[serde(default)]
    pub certificate: Option<PathBuf>,
    /// The path of the certificate's private key.
    #[serde(default)]
    pub key: Option<PathBuf>,
    /// A file with an access token, instead of a certificate.
    #[serde(default)]
    pub token_file: Option<PathBuf>,
    /// The default organisation.
    #[serde(default)]
    pub org: Option<String>,
    /// A name that the console displays, such as `production` or `test`.
    #[serde(default)]
    pub environment: Option<String>,
    /// Whether the console sends no changes. This only prevents mistakes: the cluster decides what
    /// the user may do.
    #[serde(default)]
    pub read_only: bool,
}

/// Why a profile could not be loaded.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ProfileError {
    /// Neither `XDG_CONFIG_HOME` nor `HOME` is set.
    NoHome,
    /// A file cannot be read or parsed.
    File {
        /// The file's path.
        path: PathBuf,
        /// The cause of the error.
        cause: String,
    },
    /// No profile has the requested name.
    Unknown {
        /// The requested name.
        name: String,
        /// The profiles that exist.
        known: Vec<String>,
    },
    /// The settings of a profile are inconsistent.
    Profile {
        /// The profile's name.
        name: String,
        /// What is wrong, and how to correct it.
        cause: String,
    },
}

impl fmt::Display for ProfileError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoHome => f.write_str(
                "cannot locate the profiles: neither `XDG_CONFIG_HOME` nor `HOME` is set",
            ),
            Self::File { path, cause } => write!(f, "`{}`: {}", path.display(), cause.trim_end()),
            Self::Unknown { name, known } if known.is_empty() => write!(
                f,
                "profile `{name}` not found: no profiles are configured; create one with \
                 `bailiwick --nodes HOST:PORT --ca ca.pem login CODE --as {name}`"
            ),
            Self::Unknown { name, known } => write!(
                f,
                "profile `{name}` not found: the configured profiles are {}",
                known.join(", ")
            ),
            Self::Profile { name, cause } => write!(f, "profile `{name}`: {cause}"),
        }
    }
}

impl std::error::Error for ProfileError {}

impl Profiles {
    /// Returns the path of the current user's configuration file.
    pub fn path(lookup: Lookup<'_>) -> Result<PathBuf, ProfileError> {
        config_file(lookup, PROFILE_FILE).ok_or(ProfileError::NoHome)
    }

    /// Reads the file. A missing file has no profiles. Relative paths in it start at its directory,
    /// and `~/` at the user's home directory.
    pub fn read(path: &Path, lookup: Lookup<'_>) -> Result<Self, ProfileError> {
        let bad = |cause: String| ProfileError::File { path: path.to_owned(), cause };
        let text = match bailiwick_text::read(path) {
            Ok(text) => text,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
                return Ok(Self::default());
            }
            Err(error) => return Err(bad(error.to_string())),
        };
        let mut profiles: Self = toml::from_str(&text).map_err(|error| {
            let offset = error.span().map_or(0, |place| place.start);
            if let Some(cause) = bailiwick_text::explain_error(&text, offset) {
                return bad(cause);
            }
            let line = bailiwick_text::line_at(&text, offset);
            let remedy = if error.message().ends_with("expected `profile` or `console`") {
                ": define each profile in a `[profile.NAME]` section"
            } else {
                ""
            };
            bad(format!("line {line}: {}{remedy}", error.message()))
        })?;
        let directory = path.parent().unwrap_or(Path::new("."));
        for profile in profiles.profile.values_mut() {
            profile.root(directory, home(lookup).as_deref());
        }
        Ok(profiles)
    }

    /// Returns a profile by its name.
    pub fn get(&self, name: &str) -> Result<&Profile, ProfileError> {
        self.profile.get(name).ok_or_else(|| ProfileError::Unknown {
            name: name.to_owned(),
            known: self.profile.keys().cloned().collect(),
        })
    }

    /// Returns the client configuration for a profile.
    pub fn client_config(&self, name: &str) -> Result<ClientConfig, ProfileError> {
        let profile = self.get(name)?;
        let credential = profile
            .credential()
            .map_err(|cause| ProfileError::Profile { name: name.to_owned(), cause })?;
        if profile.nodes.is_empty() {
            return Err(ProfileError::Profile {
                name: name.to_owned(),
                cause: "`nodes` is empty: specify at least one node as `host:port`".to_owned(),
            });
        }
        Ok(ClientConfig::new(profile.nodes.clone(), profile.ca.clone(), credential))
    }
}

impl Profile {
    /// The credential, with the token read from its file.
    fn credential(&self) -> Result<Credential, String> {
        match (&self.certificate, &self.key, &self.token_file) {
            (Some(certificate), Some(key), None) => Ok(Credential::Certificate(KeyFiles {
                certificate: certificate.clone(),
                key: key.clone(),
            })),
            (None, None, Some(file)) => {
                let text = bailiwick_text::read(file)
                    .map_err(|error| format!("`{}`: {error}", file.display()))?;
                let token = Token::parse(bailiwick_text::trim(&text))
                    .map_err(|error| format!("`{}`: {error}", file.display()))?;
                Ok(Credential::Token(token))
            }
            (None, None, None) => {
                Err("no credential: set `certificate` and `key`, or `token_file`".to_owned())
            }
            (Some(_), None, _) => Err("`certificate` is set but `key` is missing".to_owned()),
            (None, Some(_), _) => Err("`key` is set but `certificate` is missing".to_owned()),
            (Some(_), Some(_), Some(_)) => {
                Err("both `certificate` and `token_file` are set: remove one of them".to_owned())
            }
        }
    }

    fn root(&mut self, directory: &Path, home: Option<&Path>) {
        let optional = [&mut self.certificate, &mut self.key, &mut self.token_file];
        for path in std::iter::once(&mut self.ca).chain(optional.into_iter().flatten()) {
            *path = match (path.strip_prefix("~"), home) {
                (Ok(rest), Some(home)) => home.join(rest),
                (Ok(_), None) | (Err(_), _) => directory.join(&*path),
            };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> (tempfile::TempDir, Result<Profiles, ProfileError>) {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join(PROFILE_FILE);
        std::fs::write(&path, text).unwrap();
        let profiles =
            Profiles::read(&path, &|name| (name == "HOME").then(|| "/home/a".to_owned()));
        (directory, profiles)
    }

    #[test]
    fn paths_count_from_the_file_or_from_home() {
        let (directory, profiles) = read(
            "[profile.north]\nnodes = [\"n1:7001\"]\nca = \"ca.pem\"\ncertificate = \"~/me.pem\"\nkey = \"/k\"\nread_only = true",
        );
        let profiles = profiles.unwrap();
        let config = profiles.client_config("north").unwrap();
        assert_eq!(config.ca, directory.path().join("ca.pem"));
        assert_eq!(
            config.credential,
            Credential::Certificate(KeyFiles {
                certificate: "/home/a/me.pem".into(),
                key: "/k".into()
            })
        );
        assert!(profiles.get("north").unwrap().read_only);
    }

    #[test]
    fn an_unknown_key_is_an_error_that_shows_its_place() {
        let (_directory, profiles) =
            read("[profile.north]\nnodes = [\"n1:7001\"]\nca = \"ca.pem\"\nreadonly = true");
        let told = profiles.unwrap_err().to_string();
        assert!(
            told.contains("config.toml") && told.contains("line 4") && told.contains("readonly"),
            "{told}"
        );
        // One line, as everything is that the console and scripts show.
        assert!(!told.contains('\n'), "{told}");
        let (_directory, profiles) = read("[north]\nnodes = []");
        assert!(profiles.unwrap_err().to_string().ends_with("in a `[profile.NAME]` section"));
    }

    #[test]
    fn an_unknown_profile_is_told_with_those_there_are() {
        let (_directory, profiles) = read(
            "[profile.north]\nnodes = []\nca = \"c\"\ntoken_file = \"t\"\n[profile.south]\nnodes = []\nca = \"c\"",
        );
        let profiles = profiles.unwrap();
        assert_eq!(
            profiles.client_config("west").unwrap_err().to_string(),
            "profile `west` not found: the configured profiles are north, south"
        );
        assert!(
            profiles
                .client_config("south")
                .unwrap_err()
                .to_string()
                .starts_with("profile `south`: no credential")
        );
        assert!(profiles.client_config("north").unwrap_err().to_string().contains("No such file"));
    }

    #[test]
    fn no_file_means_no_profiles() {
        assert_eq!(
            Profiles::read(Path::new("/nowhere/config.toml"), &|_| None),
            Ok(Profiles::default())
        );
    }
}
