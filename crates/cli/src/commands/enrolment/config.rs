//! The files that all shops share: `follower.toml` and the CAs that it names.

use std::path::Path;

use bailiwick_rpc::tls::read_certificates;
use reqwest::Url;
use toml::{Table, Value};

use super::directories::{CERTIFICATE_FILE, CERTIFICATE_KEY_FILE, Files, failure};
use crate::args::Enrol;
use crate::commands::follower_keys::KEY_FILE;
use crate::exit::CliError;

const CA_FILE: &str = "ca.pem";
const UPSTREAM_CA_FILE: &str = "upstream-ca.pem";
const PEER_CA_FILE: &str = "peer-ca.pem";

pub(super) fn files(args: &Enrol, cluster_ca: &Path) -> Result<Files, CliError> {
    let mut files =
        vec![("follower.toml", settings(args)?.to_string()), (CA_FILE, read_ca(cluster_ca)?)];

    for (name, path) in [(UPSTREAM_CA_FILE, &args.upstream_ca), (PEER_CA_FILE, &args.peer_ca)] {
        if let Some(path) = path {
            files.push((name, read_ca(path)?));
        }
    }
    Ok(files)
}

fn settings(args: &Enrol) -> Result<Table, CliError> {
    let mut all = args.template.as_deref().map(read_template).transpose()?.unwrap_or_default();
    all.entry("data").or_insert("data".into());
    all.entry("web_listen").or_insert("0.0.0.0:7420".into());

    let urls = args.upstream.iter().map(|url| origin(url)).collect::<Result<Vec<_>, _>>()?;
    set(&mut all, "upstream", urls.join(","))?;
    set(&mut all, "ca", if args.upstream_ca.is_some() { UPSTREAM_CA_FILE } else { CA_FILE })?;
    set(&mut all, "token_file", KEY_FILE)?;
    set(&mut all, "relative_to_config", true)?;

    let Value::Table(tls) = all.entry("tls").or_insert(Table::new().into()) else {
        return Err(CliError::Usage("--template: `tls` must be a table".to_owned()));
    };
    set(tls, "certificate", CERTIFICATE_FILE)?;
    set(tls, "key", CERTIFICATE_KEY_FILE)?;

    // The upstream's CA must vouch neither for copies nor for callers.
    set(tls, "peer_ca", if args.peer_ca.is_some() { PEER_CA_FILE } else { CA_FILE })?;
    tls.entry("ca").or_insert(CA_FILE.into());
    Ok(all)
}

/// Sets a key that the template must not have.
fn set(table: &mut Table, key: &str, value: impl Into<Value>) -> Result<(), CliError> {
    match table.insert(key.to_owned(), value.into()) {
        Some(_) => {
            Err(CliError::Usage(format!("--template: remove `{key}`, which is set for you")))
        }
        None => Ok(()),
    }
}

fn read_template(path: &Path) -> Result<Table, CliError> {
    let text = bailiwick_text::read(path).map_err(|error| failure(path, error))?;

    // The parser's own text would quote the line, which may have a proxy's password.
    text.parse::<Table>().map_err(|error| {
        let line = bailiwick_text::line_at(&text, error.span().map_or(0, |span| span.start));
        failure(path, format!("line {line}: {}", error.message()))
    })
}

/// Normalises an HTTPS URL that has only a host and a port.
fn origin(text: &str) -> Result<String, CliError> {
    let invalid =
        || CliError::Usage(format!("invalid --upstream {text:?}: expected https://HOST[:PORT]"));
    let url = Url::parse(text).map_err(|_| invalid())?;
    let origin = url.origin().ascii_serialization();

    if url.scheme() != "https" || url.as_str() != format!("{origin}/") {
        return Err(invalid());
    }
    Ok(origin)
}

fn read_ca(path: &Path) -> Result<String, CliError> {
    read_certificates(path).map_err(|error| CliError::Local(error.to_string()))?;

    let text = bailiwick_text::read_keys(path).map_err(|error| failure(path, error))?;
    if text.contains("PRIVATE KEY-----") {
        return Err(failure(path, "every shop would get the private key in this file: remove it"));
    }
    Ok(text)
}
