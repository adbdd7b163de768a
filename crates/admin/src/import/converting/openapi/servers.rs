//! Finds the base path that precedes the paths of a document.

use bailiwick_policy::limits::PATH_BYTES_MAX;
use bailiwick_policy::name::abbreviate;

use super::Problem;
use super::tree::Node;
use crate::import::recognising::syntax::OptionSyntax;

/// A base path, which is empty or starts with a slash, and does not end with one.
#[derive(Clone, Debug, Default)]
pub(super) struct BasePath {
    pub path: String,
    /// The base path of another server in the same list, if one differs.
    pub ignored: Option<String>,
}

impl BasePath {
    pub fn new(path: &str) -> Self {
        let path = path.trim_matches('/');
        let path = if path.is_empty() { String::new() } else { format!("/{path}") };
        Self { path, ignored: None }
    }

    pub fn describe(&self) -> String {
        let quoted = |path: &str| format!("`{}`", if path.is_empty() { "/" } else { path });
        match &self.ignored {
            Some(other) => format!("{}, not {}", quoted(&self.path), quoted(other)),
            None => quoted(&self.path),
        }
    }
}

/// The base path of the first server; `None` if there are no servers.
pub(super) fn base_path(
    servers: &[Node],
    syntax: OptionSyntax,
) -> Result<Option<BasePath>, Problem> {
    let Some((first, others)) = servers.split_first() else { return Ok(None) };
    let path = server_path(first, syntax)?;
    let ignored = others
        .iter()
        .filter_map(|other| server_path(other, syntax).ok())
        .find(|other| *other != path);
    Ok(Some(BasePath { path, ignored }))
}

fn server_path(server: &Node, syntax: OptionSyntax) -> Result<String, Problem> {
    let template = server.get_text("url").unwrap_or_default().trim();
    let unknown = |why: &str| {
        let message = format!(
            "cannot determine the base path, because the server URL `{}` {why}: pass {}",
            abbreviate(template),
            syntax.name("base-path")
        );
        Problem::new(server.get("url").unwrap_or(server).line, message)
    };

    let url = substitute(template, server).ok_or_else(|| unknown("is too long"))?;
    let url = url.split(['?', '#']).next().unwrap_or_default();
    let after_scheme = url.split_once("://").map(|(_, rest)| rest).or(url.strip_prefix("//"));
    let path = match after_scheme {
        Some(rest) => rest.split_once('/').map_or("", |(_host, path)| path),
        None if url.is_empty() || url.starts_with('/') => url,
        None => return Err(unknown("has no scheme and does not start with `/`")),
    };

    if path.contains('{') {
        return Err(unknown("has a variable without a default"));
    }
    Ok(BasePath::new(path).path)
}

/// Replaces each variable that has a default. Returns `None` if the result is too long.
fn substitute(template: &str, server: &Node) -> Option<String> {
    let mut parts = template.split('{');
    let mut url = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let replaced = part.split_once('}').and_then(|(name, rest)| {
            Some([server.get("variables")?.get(name)?.get_text("default")?, rest])
        });
        url.extend(replaced.unwrap_or(["{", part]));
        if url.len() > PATH_BYTES_MAX {
            return None;
        }
    }
    (url.len() <= PATH_BYTES_MAX).then_some(url)
}
