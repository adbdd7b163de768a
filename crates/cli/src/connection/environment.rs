//! The environment variables that select a cluster and a credential.
//!
//! clap does not read them: their precedence depends on other flags, and `--help` would print the
//! token.

use std::path::{Path, PathBuf};

use bailiwick_client::Credential;
use bailiwick_client::home::Lookup;
use bailiwick_rpc::tls::KeyFiles;

use crate::args::Common;
use crate::exit::CliError;

const PROFILE: &str = "BAILIWICK_PROFILE";
const NODES: &str = "BAILIWICK_NODES";
const CA: &str = "BAILIWICK_CA";
const TOKEN: &str = "BAILIWICK_TOKEN";
const TOKEN_FILE: &str = "BAILIWICK_TOKEN_FILE";
const CERTIFICATE: &str = "BAILIWICK_CERTIFICATE";
const KEY: &str = "BAILIWICK_KEY";

/// The variables that apply to one invocation. An empty variable counts as unset.
pub(crate) struct Environment<'a> {
    /// `None` if the flags select a cluster to which the variables do not belong.
    lookup: Option<Lookup<'a>>,
}

impl<'a> Environment<'a> {
    /// Decides whether the variables apply, given the flags.
    pub fn new(flags: &Common, lookup: Lookup<'a>) -> Result<Self, CliError> {
        let (all, none) = (Self { lookup: Some(lookup) }, Self { lookup: None });
        if flags.dev {
            return Ok(none);
        }
        // As with a profile: nodes and a CA are another cluster, which must not get the credential.
        if !flags.nodes.is_empty() && flags.ca.is_some() {
            return Ok(if all.get(NODES).is_some() { none } else { all });
        }
        if flags.profile.is_none() {
            return Ok(all);
        }
        // Guessing between two variables could send a change to the wrong cluster.
        if all.get(NODES).is_some() && flags.profile == all.get(PROFILE) {
            return Err(CliError::Usage(format!("both {PROFILE} and {NODES} are set: unset one")));
        }
        Ok(none)
    }

    /// Returns the flags, with the nodes and the CA from the variables where no flag gives them.
    pub fn complete(&self, flags: &Common) -> Result<Common, CliError> {
        let mut common = flags.clone();
        if common.nodes.is_empty()
            && let Some(list) = self.get(NODES)
        {
            common.nodes = list.split(',').map(|node| node.trim().to_owned()).collect();
            if let Some(node) = common.nodes.iter().find(|node| !is_address(node)) {
                return Err(CliError::Usage(format!(
                    "invalid address {node:?} in {NODES}: expected a comma-separated list of \
                     HOST:PORT"
                )));
            }
        }
        if common.ca.is_none() {
            common.ca = self.file(CA)?;
        }
        Ok(common)
    }

    /// The credential in the variables. `BAILIWICK_KEY` is read only with a certificate, because
    /// the gateway configurations in `contrib/` use that name for a gateway's key.
    pub fn credential(&self) -> Result<Option<Credential>, CliError> {
        let mut set =
            [TOKEN, TOKEN_FILE, CERTIFICATE].into_iter().filter(|name| self.get(name).is_some());
        if let (Some(first), Some(second)) = (set.next(), set.next()) {
            return Err(CliError::Usage(format!(
                "both {first} and {second} are set: set only one credential"
            )));
        }
        if let Some(text) = self.get(TOKEN) {
            let token = crate::input::token::parse_token(&text)
                .map_err(|error| CliError::Usage(format!("{TOKEN}: {error}")))?;
            return Ok(Some(Credential::Token(token)));
        }
        if let Some(file) = self.token_file()? {
            let token = crate::input::token::read_token(&file)
                .map_err(|error| CliError::Local(format!("{TOKEN_FILE}: {error}")))?;
            return Ok(Some(Credential::Token(token)));
        }
        let Some(certificate) = self.file(CERTIFICATE)? else { return Ok(None) };
        let key = self
            .file(KEY)?
            .ok_or_else(|| CliError::Usage(format!("{CERTIFICATE} requires {KEY}")))?;
        Ok(Some(Credential::Certificate(KeyFiles { certificate, key })))
    }

    pub fn token_file(&self) -> Result<Option<PathBuf>, CliError> {
        self.file(TOKEN_FILE)
    }

    fn get(&self, name: &str) -> Option<String> {
        self.lookup.and_then(|lookup| lookup(name)).filter(|value| !value.is_empty())
    }

    /// The path in a variable. The error omits the value, which may be the secret itself.
    fn file(&self, name: &str) -> Result<Option<PathBuf>, CliError> {
        let Some(path) = self.get(name) else { return Ok(None) };
        match Path::new(&path).metadata() {
            Ok(_) => Ok(Some(path.into())),
            Err(error) => {
                Err(CliError::Local(format!("{name} must be the path of a file: {error}")))
            }
        }
    }
}

fn is_address(text: &str) -> bool {
    text.rsplit_once(':').is_some_and(|(host, port)| {
        !host.is_empty() && !host.contains('/') && port.parse::<u16>().is_ok()
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::connection::settings::resolve;

    /// Resolves the settings in a home directory with two profiles. Returns the nodes and the
    /// credential. In a value, `~` stands for that directory.
    fn connect(flags: &Common, variables: &[(&str, &str)]) -> Result<String, String> {
        let home = tempfile::tempdir().unwrap();
        let directory = home.path().join("bailiwick");
        std::fs::create_dir(&directory).unwrap();
        let profiles = ["default", "prod"].map(|name| {
            std::fs::write(directory.join(name), format!("{name}-token")).unwrap();
            format!("[profile.{name}]\nnodes = ['{name}:1']\nca = 'ca'\ntoken_file = '{name}'\n")
        });
        std::fs::write(directory.join("config.toml"), profiles.concat()).unwrap();
        std::fs::write(home.path().join("file"), "file-token\n").unwrap();
        let lookup = |name: &str| {
            let mut all = variables.iter().copied().chain([("XDG_CONFIG_HOME", "~")]);
            let (_, value) = all.find(|(variable, _)| *variable == name)?;
            Some(value.replace('~', home.path().to_str().unwrap()))
        };
        let client = resolve(flags, &lookup).map_err(|error| error.to_string())?.client;
        let credential = match &client.credential {
            Credential::None => "none",
            Credential::Certificate(_) => "certificate",
            Credential::Token(token) => token.reveal(),
        };
        Ok(format!("{} {credential}", client.nodes.join(",")))
    }

    const CLUSTER: [(&str, &str); 3] = [(NODES, "a:1, b:1"), (CA, "~/file"), (TOKEN, "secret")];

    #[test]
    fn variables_select_the_cluster_and_the_credential() {
        let [nodes, ca, token] = CLUSTER;
        let cases: [(&[(&str, &str)], &str); 6] = [
            (&CLUSTER, "a:1,b:1 secret"),
            (&[nodes, ca, (TOKEN_FILE, "~/file")], "a:1,b:1 file-token"),
            (&[nodes, ca, (CERTIFICATE, "~/file"), (KEY, "~/file")], "a:1,b:1 certificate"),
            (&[token], "default:1 secret"),
            (&[(NODES, ""), (TOKEN, "")], "default:1 default-token"),
            (&[(KEY, "bw_gateway")], "default:1 default-token"),
        ];
        for (variables, expected) in cases {
            assert_eq!(connect(&Common::default(), variables).unwrap(), expected);
        }
    }

    #[test]
    fn a_credential_stays_with_its_cluster() {
        assert_eq!(connect(&Common::default(), &CLUSTER[..2]).unwrap(), "a:1,b:1 none");
        let prod = Common { profile: Some("prod".to_owned()), ..Common::default() };
        assert_eq!(connect(&prod, &CLUSTER).unwrap(), "prod:1 prod-token");
        assert_eq!(
            connect(&prod, &[(PROFILE, "prod"), (NODES, "a:1")]).unwrap_err(),
            "both BAILIWICK_PROFILE and BAILIWICK_NODES are set: unset one"
        );
        assert_eq!(
            connect(&prod, &[(PROFILE, "prod"), (TOKEN, "x")]).unwrap(),
            "prod:1 prod-token"
        );
        let one_node = Common { nodes: vec!["c:1".to_owned()], ..Common::default() };
        assert_eq!(connect(&one_node, &CLUSTER).unwrap(), "c:1 secret");
        let other = Common { ca: Some("other.pem".into()), ..one_node };
        assert_eq!(connect(&other, &CLUSTER).unwrap(), "c:1 none");
        assert_eq!(connect(&other, &[(TOKEN, "secret")]).unwrap(), "c:1 secret");
    }

    #[test]
    fn flags_override_variables() {
        let (certificate, key) = (Some("me.pem".into()), Some("me.key".into()));
        let flags = Common { certificate, key, ..Common::default() };
        assert_eq!(connect(&flags, &CLUSTER).unwrap(), "a:1,b:1 certificate");
        let dev = Common { dev: true, ..Common::default() };
        let everything = |_: &str| Some("a:1".to_owned());
        assert_eq!(Environment::new(&dev, &everything).unwrap().complete(&dev).unwrap(), dev);
    }

    #[test]
    fn an_error_names_the_variable_but_not_a_secret() {
        let cases: [(&[(&str, &str)], &str); 7] = [
            (&[(TOKEN, "eyJhIjoxfQ.e30.secret")], "BAILIWICK_TOKEN: expected a Bailiwick token"),
            (&[(NODES, "https://a:1")], "invalid address \"https://a:1\" in BAILIWICK_NODES"),
            (&[(TOKEN, "a secret")], "BAILIWICK_TOKEN: invalid access token"),
            (&[(TOKEN_FILE, "secret")], "BAILIWICK_TOKEN_FILE must be the path of a file"),
            (&[(CERTIFICATE, "~/file"), (KEY, "secret")], "BAILIWICK_KEY must be the path"),
            (&[(CERTIFICATE, "~/file")], "BAILIWICK_CERTIFICATE requires BAILIWICK_KEY"),
            (&[(TOKEN, "secret"), (TOKEN_FILE, "~/file")], "both BAILIWICK_TOKEN and"),
        ];
        for (variables, expected) in cases {
            let error = connect(&Common::default(), variables).unwrap_err();
            assert!(error.starts_with(expected) && !error.contains("secret"), "{error}");
        }
    }
}
