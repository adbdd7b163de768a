//! Profiles: the clusters a person works with, each under a name, in one TOML file, with the
//! settings of the console.
//!
//! An unknown key is an error, since a mistyped one would otherwise be silently without effect.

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

/// The content of the file.
#[derive(Clone, PartialEq, Eq, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Profiles {
    /// The profiles by name.
    #[serde(default)]
    pub profile: BTreeMap<String, Profile>,
    /// The settings of the console, for every cluster.
    #[serde(default)]
    pub console: ConsoleSettings,
}

/// The look and the keys of the console.
#[derive(Clone, PartialEq, Eq, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ConsoleSettings {
    /// The theme; none chooses one for the terminal.
    pub theme: Option<ThemeName>,
    /// The keys of actions, separated by spaces, by the action's name.
    pub keys: BTreeMap<String, String>,
}

/// The name of a theme.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ThemeName {
    /// True colours. `light` and `dark` also say which background the terminal has.
    #[serde(alias = "light", alias = "dark")]
    Default,
    /// The sixteen colours of the terminal's own palette.
    #[serde(rename = "16")]
    Sixteen,
    /// No colour at all: bold, reverse, underline. What `NO_COLOR` asks for.
    #[serde(rename = "mono")]
    Monochrome,
    /// Monochrome, and nothing but ASCII.
    Ascii,
}

/// A cluster, and the user's credential there.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Profile {
    /// Where callers reach the nodes: `host:port` of each.
    pub nodes: Vec<String>,
    /// The certificate of the cluster's authority.
    pub ca: PathBuf,
    /// The user's certificate.
    #[serde(default)]
    pub certificate: Option<PathBuf>,
    /// Its key.
    #[serde(default)]
    pub key: Option<PathBuf>,
    /// A file with an access token, instead of a certificate.
    #[serde(default)]
    pub token_file: Option<PathBuf>,
    /// The org to begin with.
    #[serde(default)]
    pub org: Option<String>,
    /// The name of the environment in the console: `production`, `test`.
    #[serde(default)]
    pub environment: Option<String>,
    /// Whether the console sends no changes. This only prevents mistakes: the cluster decides what
    /// the user may do.
    #[serde(default)]
    pub read_only: bool,
}

/// What is wrong with a profile.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ProfileError {
    /// Neither `XDG_CONFIG_HOME` nor `HOME` is set.
    NoHome,
    /// A file can't be read or understood.
    File {
        /// Its path.
        path: PathBuf,
        /// What is wrong with it.
        cause: String,
    },
    /// No profile of that name.
    Unknown {
        /// The name.
        name: String,
        /// The profiles that exist.
        known: Vec<String>,
    },
    /// The keys of a profile don't fit together.
    Profile {
        /// The profile's name.
        name: String,
        /// What is wrong and what would be right.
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
    /// The path of the file for this user.
    pub fn path(lookup: Lookup<'_>) -> Result<PathBuf, ProfileError> {
        config_file(lookup, PROFILE_FILE).ok_or(ProfileError::NoHome)
    }

    /// Reads the file; one that isn't there has no profiles. Relative paths in it count from its
    /// directory, `~/` from the user's home.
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

    /// The configuration of a client for a profile.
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
