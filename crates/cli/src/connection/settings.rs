//! Determines the cluster and the credential from the flags, the environment, the profile or the
//! local development cluster.

use std::time::Duration;

use bailiwick_client::dev::DevCluster;
use bailiwick_client::home::{Lookup, config_file};
use bailiwick_client::profile::{PROFILE_FILE, Profiles};
use bailiwick_client::{ClientConfig, Credential};
use bailiwick_policy::ids::OrgCode;
use bailiwick_rpc::tls::KeyFiles;

use crate::api::Target;
use crate::args::Common;
use crate::connection::environment::Environment;
use crate::connection::profiles;
use crate::connection::sso::Store;
use crate::exit::CliError;
use crate::input::build;
use crate::input::token::read_token;
use crate::output::new_file;

/// The profile that is used if none is named.
pub(crate) const DEFAULT_PROFILE: &str = "default";

/// The settings from flags, variables, the profile and `dev.json`.
pub struct Settings {
    /// The configuration of the client.
    pub client: ClientConfig,
    /// The organisation for commands that name none.
    pub org: Option<OrgCode>,
    /// The profile that the settings come from.
    pub profile: Option<String>,
    /// The name of the environment, or else of the profile, or else the address of a node.
    pub environment: String,
    /// Whether all changes are refused.
    pub read_only: bool,
    /// The sign-in from `login --sso` that the credential belongs to.
    pub sign_in: Option<Store>,
}

impl Settings {
    /// Describes where the settings lead. `common` has the flags that they were resolved from.
    pub fn target(&self, common: &Common) -> Target {
        Target {
            common: common.clone(),
            profile: self.profile.clone(),
            environment: self.environment.clone(),
            org: self.org.clone(),
            read_only: self.read_only,
        }
    }

    /// Fails if there is no credential, since every node would refuse the client.
    pub fn signed_in(self) -> Result<Self, CliError> {
        match self.client.credential {
            // `sso::prepare` reports that the profile is signed out.
            Credential::None if self.sign_in.is_some() => Ok(self),
            Credential::None => Err(CliError::Usage(
                "no credential specified: run `bailiwick login --sso`, or `bailiwick login CODE` \
                 with a code from `user invite`; pass --token-file, or --certificate and --key; \
                 or set BAILIWICK_TOKEN"
                    .to_owned(),
            )),
            Credential::Certificate(_) | Credential::Token(_) => Ok(self),
        }
    }
}

/// Resolves the settings. Reads only files, and calls no node.
pub fn resolve(common: &Common, lookup: Lookup<'_>) -> Result<Settings, CliError> {
    let environment = Environment::new(common, lookup)?;
    let common = &environment.complete(common)?;
    let mut settings = base(common, lookup)?;
    if !common.nodes.is_empty() {
        settings.client.nodes = common.nodes.clone();
    }
    if let Some(ca) = &common.ca {
        settings.client.ca = ca.clone();
    }
    let (credential, token_file) = match credential(common)? {
        None => (environment.credential()?, environment.token_file()?),
        from_flags => (from_flags, common.token_file.clone()),
    };
    if let Some(credential) = credential {
        settings.sign_in = token_file.as_deref().and_then(Store::find);
        settings.client.credential = credential;
        // The profile names the org of its own credential.
        settings.org = None;
    }
    let Some(first_node) = settings.client.nodes.first() else {
        let saved = profiles::list(lookup)?.profiles;
        return Err(CliError::NoCluster(saved.into_iter().map(|profile| profile.name).collect()));
    };
    if settings.environment.is_empty() {
        settings.environment = settings.profile.as_ref().unwrap_or(first_node).clone();
    }
    if settings.client.ca.as_os_str().is_empty() {
        return Err(CliError::Usage(
            "no CA certificate specified: pass --ca FILE, or set BAILIWICK_CA".to_owned(),
        ));
    }
    settings.client.name = concat!("bailiwick ", env!("CARGO_PKG_VERSION")).to_owned();
    if let Some(deadline) = common.deadline {
        limit(&mut settings.client, deadline);
    }
    if let Some(org) = &common.org {
        settings.org = Some(build::value("--org", org)?);
    }
    settings.read_only |= common.read_only;
    Ok(settings)
}

fn limit(client: &mut ClientConfig, deadline: Duration) {
    client.read_timeout = deadline;
    client.write_timeout = deadline;
    client.attempt_timeout = client.attempt_timeout.min(deadline);
}

fn base(common: &Common, lookup: Lookup<'_>) -> Result<Settings, CliError> {
    let local = |error: &dyn std::fmt::Display| CliError::Local(error.to_string());
    if common.dev {
        let dev = DevCluster::path(lookup)
            .and_then(|path| DevCluster::read(&path))
            .map_err(|e| local(&e))?;
        let org = Some(build::value("dev.json", &dev.org)?);
        return Ok(Settings {
            client: dev.client_config(),
            org,
            profile: None,
            environment: "dev".to_owned(),
            read_only: false,
            sign_in: None,
        });
    }
    let from_flags = || Settings {
        client: ClientConfig::new(Vec::new(), Default::default(), Credential::None),
        org: None,
        profile: None,
        environment: String::new(),
        read_only: false,
        sign_in: None,
    };
    // Nodes and an authority are another cluster, whose nodes must not get the token of a profile.
    if !common.nodes.is_empty() && common.ca.is_some() {
        return Ok(from_flags());
    }
    let Some(path) = config_file(lookup, PROFILE_FILE) else { return Ok(from_flags()) };
    let profiles = Profiles::read(&path, lookup).map_err(|e| local(&e))?;
    let name = match &common.profile {
        Some(name) => name.as_str(),
        None if common.nodes.is_empty() && profiles.profile.contains_key(DEFAULT_PROFILE) => {
            DEFAULT_PROFILE
        }
        None => return Ok(from_flags()),
    };
    let profile =
        profiles.get(name).map_err(|e| CliError::Local(format!("{}: {e}", path.display())))?;
    let sign_in = profile.token_file.as_deref().and_then(Store::find);
    let is_signed_out = match &profile.token_file {
        Some(file) if sign_in.is_some() => !new_file::exists(file)?,
        Some(_) | None => false,
    };
    let client = if is_signed_out {
        ClientConfig::new(profile.nodes.clone(), profile.ca.clone(), Credential::None)
    } else {
        profiles.client_config(name).map_err(|e| local(&e))?
    };
    let org =
        profile.org.as_deref().map(|org| build::value("`org` in the profile", org)).transpose()?;
    Ok(Settings {
        client,
        org,
        profile: Some(name.to_owned()),
        environment: profile.environment.clone().unwrap_or_default(),
        read_only: profile.read_only,
        sign_in,
    })
}

fn credential(common: &Common) -> Result<Option<Credential>, CliError> {
    match (&common.certificate, &common.key, &common.token_file) {
        (None, None, None) => Ok(None),
        (Some(certificate), Some(key), None) => Ok(Some(Credential::Certificate(KeyFiles {
            certificate: certificate.clone(),
            key: key.clone(),
        }))),
        (None, None, Some(file)) => read_token(file).map(|token| Some(Credential::Token(token))),
        (Some(_), Some(_), Some(_)) => Err(CliError::Usage(
            "--certificate cannot be combined with --token-file: pass only one credential"
                .to_owned(),
        )),
        (Some(_), None, _) => Err(CliError::Usage("--certificate requires --key".to_owned())),
        (None, Some(_), _) => Err(CliError::Usage("--key requires --certificate".to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use bailiwick_rpc::token::Token;

    use super::*;

    fn nowhere(_name: &str) -> Option<String> {
        None
    }

    fn resolve_error(common: Common) -> String {
        resolve(&common, &nowhere).err().map(|trouble| trouble.to_string()).unwrap_or_default()
    }

    #[test]
    fn the_token_of_a_profile_stays_with_its_cluster() {
        let home = tempfile::tempdir().expect("a folder");
        let directory = home.path().join("bailiwick");
        std::fs::create_dir(&directory).expect("made");
        std::fs::write(directory.join("prod.token"), Token::generate().reveal()).expect("written");
        let text = "[profile.prod]\nnodes = [\"p1:7410\"]\nca = \"prod.pem\"\ntoken_file = \"prod.token\"\norg = \"acme\"\n";
        std::fs::write(directory.join("config.toml"), text).expect("written");
        let lookup =
            |name: &str| (name == "XDG_CONFIG_HOME").then(|| home.path().display().to_string());
        let prod = Common { profile: Some("prod".to_owned()), ..Common::default() };
        let settings = resolve(&prod, &lookup).expect("resolved");
        assert!(
            matches!(settings.client.credential, Credential::Token(_)) && settings.org.is_some()
        );
        let someone_else =
            Common { token_file: Some(directory.join("prod.token")), ..prod.clone() };
        assert_eq!(
            resolve(&someone_else, &lookup).expect("resolved").org,
            None,
            "whose org isn't that of the profile"
        );
        let other = Common { nodes: vec!["t1:7410".to_owned()], ca: Some("t.pem".into()), ..prod };
        let settings = resolve(&other, &lookup).expect("resolved");
        assert!(matches!(settings.client.credential, Credential::None) && settings.org.is_none());
    }

    #[test]
    fn an_inaccessible_token_is_not_taken_for_a_logout() {
        let home = tempfile::tempdir().expect("a directory");
        let directory = home.path().join("bailiwick");
        let text = "[profile.default]\nnodes = ['p1:7410']\nca = 'ca.pem'\ntoken_file = 'a.token'";
        std::fs::create_dir(&directory).expect("created");
        std::fs::write(directory.join("config.toml"), text).expect("written");
        std::fs::write(directory.join("a.sso.json"), "{}").expect("written");
        let lookup =
            |name: &str| (name == "XDG_CONFIG_HOME").then(|| home.path().display().to_string());
        assert!(resolve(&Common::default(), &lookup).is_ok());

        std::os::unix::fs::symlink("a.token", directory.join("a.token")).expect("a link to itself");
        let error = resolve(&Common::default(), &lookup).err().expect("an error");
        assert!(error.to_string().contains("a.token"), "{error}");
    }

    #[test]
    fn without_a_cluster_the_remedy_is_named() {
        assert_eq!(
            resolve_error(Common::default()),
            "no cluster specified: pass --dev, --profile NAME, or --nodes and --ca with a \
             credential such as --token-file"
        );
        let nodes = Common { nodes: vec!["n1:7001".to_owned()], ..Common::default() };
        assert_eq!(
            resolve_error(nodes.clone()),
            "no CA certificate specified: pass --ca FILE, or set BAILIWICK_CA"
        );
        let stranger = resolve(&Common { ca: Some("ca.pem".into()), ..nodes.clone() }, &nowhere)
            .and_then(Settings::signed_in);
        assert!(
            stranger
                .err()
                .is_some_and(|trouble| trouble.to_string().contains("`bailiwick login CODE`"))
        );
        let half =
            Common { ca: Some("ca.pem".into()), certificate: Some("me.pem".into()), ..nodes };
        assert_eq!(resolve_error(half), "--certificate requires --key");
        assert!(
            resolve_error(Common { dev: true, ..Common::default() })
                .contains("cannot locate the development cluster")
        );
    }

    #[test]
    fn flags_are_enough() {
        let common = Common {
            nodes: vec!["n1:7001".to_owned()],
            ca: Some("ca.pem".into()),
            certificate: Some("me.pem".into()),
            key: Some("me.key".into()),
            org: Some("acme".to_owned()),
            deadline: Some(Duration::from_millis(700)),
            read_only: true,
            ..Common::default()
        };
        let settings = resolve(&common, &nowhere).expect("complete");
        assert_eq!(settings.client.nodes, ["n1:7001"]);
        assert_eq!(settings.environment, "n1:7001");
        assert_eq!(
            (settings.client.write_timeout, settings.client.attempt_timeout),
            (Duration::from_millis(700), Duration::from_millis(700))
        );
        assert!(settings.read_only && settings.org.is_some_and(|org| org.as_str() == "acme"));
    }
}
