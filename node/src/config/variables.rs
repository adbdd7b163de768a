//! Converts environment variables to the values of settings.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};

use toml::{Table, Value};

use super::FollowerConfig;
use super::keys::{Kind, PREFIX, Setting};

/// The ports of a member that `BAILIWICK_INITIAL_MEMBERS` lists by host alone.
const PEER_PORT: u16 = 7400;
const CLIENT_PORT: u16 = 7410;

/// The variables of `bailiwick`, which may run in the same container, without the prefix.
const CLIENT_VARIABLES: [&str; 7] =
    ["PROFILE", "NODES", "CA", "TOKEN", "TOKEN_FILE", "CERTIFICATE", "KEY"];

/// The environment variables whose names begin with `BAILIWICK_`. Some hold secrets, so the type
/// does not implement `Debug`.
#[derive(Default)]
pub struct Variables(BTreeMap<String, OsString>);

impl Variables {
    /// Reads the environment of this process.
    pub fn of_process() -> Self {
        std::env::vars_os().collect()
    }

    /// The names that are probably misspelt: those that belong to no setting, are not in `known`,
    /// and are not meant for the CLI or injected by Kubernetes.
    pub fn unrecognised(&self, known: &[String]) -> Vec<&str> {
        let settings = [Setting::all(), Setting::below::<FollowerConfig>(Vec::new())].concat();
        let settings: Vec<String> = settings.iter().map(Setting::variable).collect();

        let is_foreign = |name: &str| {
            is_service_link(name) || CLIENT_VARIABLES.contains(&name.trim_start_matches(PREFIX))
        };
        let names = self.0.keys().filter(|name| !settings.contains(name) && !known.contains(name));
        names.map(String::as_str).filter(|name| !is_foreign(name)).collect()
    }

    /// The value that the setting's variable gives it, or the reason why it is invalid.
    pub(super) fn value_of(&self, setting: &Setting) -> Option<Result<Value, String>> {
        self.0.get(&setting.variable()).map(|text| parse(setting, text))
    }
}

impl<N: Into<OsString>, V: Into<OsString>> FromIterator<(N, V)> for Variables {
    fn from_iter<I: IntoIterator<Item = (N, V)>>(pairs: I) -> Self {
        let own = pairs.into_iter().filter_map(|(name, value)| {
            let name = name.into().into_string().ok().filter(|name| name.starts_with(PREFIX))?;
            // Templates often leave a variable empty to mean that it is unset.
            Some((name, value.into())).filter(|(_, value): &(_, OsString)| !value.is_empty())
        });
        Self(own.collect())
    }
}

/// Whether Kubernetes sets the variable for a Service whose name begins with `bailiwick`, like
/// `BAILIWICK_SERVICE_HOST` and `BAILIWICK_PORT_7410_TCP`.
fn is_service_link(name: &str) -> bool {
    name.ends_with("_SERVICE_HOST") || name.ends_with("_PORT") || name.contains("_PORT_")
}

fn parse(setting: &Setting, text: &OsStr) -> Result<Value, String> {
    let text = text.to_str().ok_or("the value is not valid UTF-8")?;
    // Later errors would quote the value as a path, and so write a private key to the log.
    if text.contains("-----BEGIN ") {
        return Err("the value is PEM data: mount it as a file, and set the path".to_owned());
    }
    let trimmed = text.trim();
    match setting.kind {
        Kind::Text => Ok(text.into()),
        Kind::Integer => match trimmed.parse() {
            Ok(number) => Ok(Value::Integer(number)),
            Err(_) => Err(format!("invalid value {text:?}: expected an integer")),
        },
        Kind::Boolean => match trimmed.parse() {
            Ok(value) => Ok(Value::Boolean(value)),
            Err(_) => Err(format!("invalid value {text:?}: expected `true` or `false`")),
        },
        Kind::Other if trimmed.starts_with(['[', '{']) => {
            trimmed.parse::<Value>().map_err(|error| format!("invalid TOML: {}", error.message()))
        }
        Kind::Other if setting.path == ["initial_members"] => {
            let entries = trimmed.split(',').map(str::trim).filter(|entry| !entry.is_empty());
            entries.map(parse_member).collect::<Result<Vec<_>, _>>().map(Value::Array)
        }
        Kind::Other => Ok(trimmed.parse::<Value>().unwrap_or_else(|_| text.into())),
    }
}

/// Parses `NAME=HOST` or `NAME=PEER/CLIENT`. A name that is a number is the member's ID.
fn parse_member(entry: &str) -> Result<Value, String> {
    let invalid = || {
        format!(
            "invalid member {entry:?}: expected NAME=HOST for the ports {PEER_PORT} and \
             {CLIENT_PORT}, or NAME=HOST:PEER_PORT/HOST:CLIENT_PORT"
        )
    };
    let (name, place) = entry.split_once('=').ok_or_else(invalid)?;
    let (peer, client) = match place.split_once('/') {
        Some((peer, client)) => (peer.to_owned(), client.to_owned()),
        // A colon is part of a host only within the brackets of an IPv6 address.
        None if place.contains(':') && !place.ends_with(']') => return Err(invalid()),
        None => (format!("{place}:{PEER_PORT}"), format!("{place}:{CLIENT_PORT}")),
    };
    let identity = match name.parse() {
        Ok(id) => ("id", Value::Integer(id)),
        Err(_) => ("name", Value::from(name)),
    };
    let fields = [identity, ("peer", Value::String(peer)), ("client", Value::String(client))];
    let fields = fields.into_iter().map(|(key, value)| (key.to_owned(), value));
    Ok(Value::Table(fields.collect::<Table>()))
}
