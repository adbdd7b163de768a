//! Secrets that are made on this machine. The cluster gets only their hashes, so that a retry is idempotent and no secret is
//! in the log. Each is shown once, or kept in a file that only its owner can read.

use std::fs;
use std::path::Path;

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{CredentialId, RequestId};
use bailiwick_policy::limits::CODE_CHARS_MAX;
use bailiwick_policy::object::Secret;
use bailiwick_rpc::token::Token;
use serde_json::{Value, json};

use super::context::Context;
use super::exit::{CliError, Exit};
use super::out::Out;
use super::{build, new_file, proposals, write};
use crate::api::{Api, Written};

/// A new secret, and how it is handed over.
pub(crate) struct Fresh<'a> {
    /// The secret.
    pub token: Token,
    /// Its description, such as "token of credential gateway-1".
    pub what: String,
    /// The name of its field for `--json`. The field for its file has `_file` at the end.
    pub field: &'static str,
    /// The file in which it is kept instead of being shown.
    pub file: Option<&'a Path>,
    /// Additional fields for `--json`.
    pub more: Value,
}

/// The form in which a secret is stored.
pub fn hash(token: &Token) -> Secret {
    Secret::TokenHash(token.hash())
}

/// The description of `token`, if the command brings it into force; none if it brings another secret or none.
pub fn named(command: &Command, token: &Token) -> Option<String> {
    let (what, secret) = match command {
        Command::CreateCredential { id, secret, .. } => {
            (format!("token of credential {id}"), secret)
        }
        Command::RegisterApplication { id, key: Some(key), .. } => {
            (format!("key {} of application {id}", key.id), &key.secret)
        }
        Command::RotateKey { application, key, .. } => {
            (format!("key {} of application {application}", key.id), &key.secret)
        }
        Command::Invite { user, secret, .. } => {
            (format!("one-time code of user {user}, for `bailiwick login`"), secret)
        }
        _without_secret => return None,
    };
    (*secret == hash(token)).then_some(what)
}

/// The id of a secret: the given one, or else one made of its holder's id and a part of its hash.
pub fn id(
    given: Option<&str>,
    holder: &str,
    kind: &str,
    token: &Token,
) -> Result<CredentialId, CliError> {
    if let Some(given) = given {
        return build::value("credential", given);
    }
    let end: String = token.hash().iter().take(4).map(|byte| format!("{byte:02x}")).collect();
    let room = CODE_CHARS_MAX.saturating_sub(kind.len() + end.len() + 2);
    let start: String = holder.chars().take(room).collect();
    build::value("credential", &format!("{start}-{kind}-{end}"))
}

/// Sends the command with the hash, and hands over the secret if it came into force.
pub(crate) async fn send<A: Api>(
    context: &Context<'_, A>,
    command: &Command,
    fresh: Fresh<'_>,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    context.writable()?;
    let id = request_id(context).await?;
    let written = submit(context, command, (id, fresh.file, &fresh.token)).await?;
    let in_force = in_force(&written);
    let shown = (in_force && fresh.file.is_none()).then(|| fresh.token.reveal());
    let proposed = proposals::made(context, &written, id);
    let mut more = fresh.more;
    if let Value::Object(fields) = &mut more {
        if let Value::Object(waiting) = proposals::waiting_json(context, proposed.as_slice()) {
            fields.extend(waiting);
        }
        fields.insert(fresh.field.to_owned(), json!(shown));
        fields.insert(format!("{}_file", fresh.field), json!(fresh.file));
    }
    let exit = report(
        &written,
        id,
        "`bailiwick credential list` shows whether it came into force",
        out,
        more,
    )?;
    proposals::waiting(proposed.as_slice(), out)?;
    if !out.json && in_force {
        match (fresh.file, shown) {
            (Some(path), _) => out.note(&format!("{} → {}", fresh.what, path.display()))?,
            (None, Some(token)) => {
                out.line(token)?;
                out.note(&format!(
                    "this is the {}; it is kept nowhere and shown only now",
                    fresh.what
                ))?;
            }
            (None, None) => {}
        }
    }
    Ok(exit)
}

/// The id for a write that makes a secret. It can't be given: the cluster would take a second try for the first, whose secret
/// was another one.
pub async fn request_id<A: Api>(context: &Context<'_, A>) -> Result<RequestId, CliError> {
    match context.common.request_id {
        Some(_) => Err(CliError::Usage("--request-id: this makes another secret each time, so it can't be sent again: run it without".to_owned())),
        None => context.request_id().await,
    }
}

/// Sends a command with a new secret. The file for the secret is written first, since one that can't be kept must not be
/// created, and is removed if the secret certainly didn't come into force. A signal that would end the program only ends the
/// wait: the command goes on, and the secret has to be handed over.
pub async fn submit<A: Api>(
    context: &Context<'_, A>,
    command: &Command,
    (id, file, token): (RequestId, Option<&Path>, &Token),
) -> Result<Written, CliError> {
    if let Some(path) = file {
        let failed =
            |error: std::io::Error| CliError::Local(format!("{}: {error}", path.display()));
        new_file::private(path, &format!("{}\n", token.reveal())).map_err(failed)?;
    }
    let written = tokio::select! {
        // Asked first, so that signals are caught before anything is sent.
        biased;
        Ok(()) = interrupted() => Ok(Written::Unknown(format!("interrupted while request {id} was under way"))),
        written = write::submit(context, command, id, None, context.common.reason.clone()) => written,
    };
    if let Some(path) = file.filter(|_| !written.as_ref().is_ok_and(in_force)) {
        let _ = fs::remove_file(path);
    }
    written
}

/// Reports the outcome. `find_out` says how to learn an unknown one.
pub fn report(
    written: &Written,
    id: RequestId,
    find_out: &str,
    out: &mut Out<'_>,
    more: Value,
) -> Result<Exit, CliError> {
    match written {
        Written::Unknown(message) if !out.json => {
            out.note(&format!("outcome unknown: {message}; {find_out}"))?;
            Ok(Exit::Unknown)
        }
        written => write::report(written, id, out, more),
    }
}

/// Whether the secret is or may be in force. If the outcome is unknown it may be, and is then the only way to sign in.
pub fn in_force(written: &Written) -> bool {
    match written {
        Written::Committed { .. } | Written::Unknown(_) => true,
        Written::Rejected(_) | Written::Failed(_) => false,
    }
}

/// Returns when a signal asks the program to end. From the first call on, no such signal ends it by itself.
#[cfg(not(test))]
async fn interrupted() -> std::io::Result<()> {
    use tokio::signal::unix::{SignalKind, signal};

    let (mut interrupt, mut terminate, mut hangup) = (
        signal(SignalKind::interrupt())?,
        signal(SignalKind::terminate())?,
        signal(SignalKind::hangup())?,
    );
    tokio::select! {
        _ = interrupt.recv() => Ok(()),
        _ = terminate.recv() => Ok(()),
        _ = hangup.recv() => Ok(()),
    }
}

#[cfg(test)]
thread_local! {
    /// Stands for a signal in tests, which catch none, so that they can be ended.
    pub(crate) static INTERRUPTED: std::cell::Cell<bool> = const { std::cell::Cell::new(false) };
}

#[cfg(test)]
async fn interrupted() -> std::io::Result<()> {
    if INTERRUPTED.get() { Ok(()) } else { std::future::pending().await }
}
