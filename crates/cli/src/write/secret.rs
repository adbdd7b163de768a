//! Secrets that are generated on this machine. The cluster receives only their hashes, so that no
//! secret is in the log. Each is printed once, or saved in a file that only its owner can read.

use std::fs;
use std::path::{Path, PathBuf};

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{CredentialId, RequestId};
use bailiwick_policy::impact::counted;
use bailiwick_policy::limits::CODE_CHARS_MAX;
use bailiwick_policy::object::Secret;
use bailiwick_rpc::token::Token;
use serde::Serialize;

use crate::api::SubmitOutcome;
use crate::context::Context;
use crate::exit::{CliError, Exit};
use crate::input::build;
use crate::output::new_file;
use crate::output::render::{Render, Text};
use crate::output::show::SCIM_URL_PATTERN;
use crate::write::invitation::Invitation;
use crate::write::{self, WriteResult, proposing};

/// A secret that a command registers.
pub(crate) struct NewSecret {
    pub token: Token,
    pub purpose: Purpose,
    /// The file in which it is saved instead of being printed.
    pub file: Option<PathBuf>,
}

/// What a secret is for, with IDs as they were given on the command line.
pub(crate) enum Purpose {
    Credential {
        id: String,
    },
    Invitation {
        user: String,
        mail: Option<Box<Invitation>>,
    },
    ApplicationKey {
        application: String,
        key_id: CredentialId,
    },
    DirectoryKey {
        directory: String,
        key_id: CredentialId,
        scim_url: Option<String>,
    },
    /// The secret is one of several followers' keys, which all go to files in a directory.
    Followers {
        directory: PathBuf,
        others: Vec<(PathBuf, Token)>,
    },
}

/// The outcome of registering a secret.
#[derive(Serialize)]
pub(crate) struct SecretResult {
    #[serde(flatten)]
    write: WriteResult,
    #[serde(flatten)]
    handover: Handover,
    #[serde(skip)]
    description: String,
}

/// The secret, unless it is in a file or was rejected. Each purpose has its own field names.
#[derive(Serialize)]
#[serde(untagged)]
enum Handover {
    Token {
        credential: String,
        token: Option<String>,
        token_file: Option<PathBuf>,
    },
    Code {
        user: String,
        code: Option<String>,
        code_file: Option<PathBuf>,
        /// The address to which the code was mailed.
        #[serde(skip_serializing_if = "Option::is_none")]
        sent_to: Option<String>,
        /// Why the code could not be mailed.
        #[serde(skip_serializing_if = "Option::is_none")]
        send_error: Option<String>,
    },
    Key {
        application: String,
        key_id: CredentialId,
        key: Option<String>,
        key_file: Option<PathBuf>,
    },
    Followers {
        token_directory: Option<PathBuf>,
    },
    Directory {
        directory: String,
        key_id: CredentialId,
        scim_url: Option<String>,
        token: Option<String>,
        token_file: Option<PathBuf>,
    },
}

impl NewSecret {
    /// Describes the secret, as in "token of credential gateway-1".
    pub fn description(&self) -> String {
        match &self.purpose {
            Purpose::Credential { id } => format!("token for credential {id}"),
            Purpose::Followers { others, .. } => {
                format!("keys of {}", counted(others.len() as u64 + 1, "follower"))
            }
            Purpose::Invitation { user, .. } => {
                let user = user.trim_start_matches("user:");
                // A quoted `bailiwick …` would be completed with the inviter's own credential.
                format!("one-time `login` code for user {user}")
            }
            Purpose::ApplicationKey { application, key_id } => {
                let application = application.trim_start_matches("application:");
                format!("key {key_id} for application {application}")
            }
            Purpose::DirectoryKey { directory, key_id, .. } => {
                format!("key {key_id} for directory {directory}")
            }
        }
    }
}

/// The form in which a secret is stored.
pub fn hash(token: &Token) -> Secret {
    Secret::TokenHash(token.hash())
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

/// Submits the command that registers a secret.
pub(crate) async fn register(
    context: &Context<'_>,
    command: &Command,
    secret: NewSecret,
) -> Result<SecretResult, CliError> {
    let id = request_id(context).await?;
    let description = secret.description();
    let NewSecret { token, purpose, file } = secret;
    let mut files = Vec::from_iter(file.as_deref().map(|path| (path, &token)));
    if let Purpose::Followers { others, .. } = &purpose {
        files.extend(others.iter().map(|(path, token)| (path.as_path(), token)));
        for directory in files.iter().filter_map(|(path, _)| path.parent()) {
            fs::create_dir_all(directory).map_err(|error| file_failure(directory, &error))?;
        }
    }
    let outcome = submit(context, command, id, &files).await?;
    let shown = (may_be_valid(&outcome) && file.is_none()).then(|| token.reveal().to_owned());
    let handover = match purpose {
        Purpose::Credential { id } => {
            Handover::Token { credential: id, token: shown, token_file: file }
        }
        Purpose::Followers { directory, .. } => {
            Handover::Followers { token_directory: Some(directory) }
        }
        Purpose::Invitation { user, mail } => {
            let sent = match mail.filter(|_| shown.is_some()) {
                Some(mail) => Some(mail.send(&token).await),
                None => None,
            };
            let (sent_to, send_error) =
                (sent.clone().and_then(Result::ok), sent.and_then(Result::err));
            let code = shown.filter(|_| sent_to.is_none());
            Handover::Code { user, code, code_file: file, sent_to, send_error }
        }
        Purpose::ApplicationKey { application, key_id } => {
            Handover::Key { application, key_id, key: shown, key_file: file }
        }
        Purpose::DirectoryKey { directory, key_id, scim_url } => {
            Handover::Directory { directory, key_id, scim_url, token: shown, token_file: file }
        }
    };
    let proposals =
        context.proposing.map(|_| Vec::from_iter(proposing::created(context, &outcome, id)));
    let write = WriteResult { proposals, ..WriteResult::new(outcome, id) };
    Ok(SecretResult { write, handover, description })
}

impl Render for SecretResult {
    fn render(&self, text: &mut Text) {
        let advice = "run `bailiwick credential list` to check whether the credential was created";
        render_outcome(&self.write, advice, text);
        let (secret, file) = match &self.handover {
            Handover::Token { token: secret, token_file: file, .. }
            | Handover::Directory { token: secret, token_file: file, .. }
            | Handover::Code { code: secret, code_file: file, .. }
            | Handover::Key { key: secret, key_file: file, .. } => (secret, file),
            Handover::Followers { token_directory } => (&None, token_directory),
        };
        let description = &self.description;
        if let Handover::Code { sent_to: Some(address), .. } = &self.handover {
            text.note(format!("mailed the {description} to {address}"));
        }
        if let Handover::Code { send_error: Some(error), .. } = &self.handover {
            text.note(format!("error: {error}; give the code to the user yourself"));
        }
        if let Some(secret) = secret {
            text.line(secret);
            text.note(format!(
                "this is the {description}; save it now, because it is not stored and cannot be \
                 shown again"
            ));
        }
        if let Some(file) = file
            && may_be_valid(&self.write.outcome)
        {
            text.note(format!("wrote the {description} to {}", file.display()));
        }
        if let Handover::Directory { scim_url, .. } = &self.handover
            && may_be_valid(&self.write.outcome)
        {
            render_provider_settings(scim_url.as_deref(), file.as_deref(), text);
        }
    }

    fn exit(&self) -> Exit {
        match self.handover {
            Handover::Code { send_error: Some(_), .. } if self.write.exit() == Exit::Done => {
                Exit::Failed
            }
            _ => self.write.exit(),
        }
    }
}

/// Says what to enter in a directory's provisioning settings.
fn render_provider_settings(scim_url: Option<&str>, file: Option<&Path>, text: &mut Text) {
    let token = file.map(|file| format!("the content of {}", file.display()));
    text.note("enter these in the provider's SCIM settings:");
    text.note(format!("  base URL (tenant URL)  {}", scim_url.unwrap_or(SCIM_URL_PATTERN)));
    text.note(format!("  bearer (secret) token  {}", token.as_deref().unwrap_or("the key above")));
    if scim_url.is_none() {
        text.note("HOST is where the provider reaches the HTTP listener: see `public_url`");
    }
}

/// A new request ID. `--request-id` is refused: the cluster would treat a second attempt as a retry
/// of the first, whose secret was different.
pub async fn request_id(context: &Context<'_>) -> Result<RequestId, CliError> {
    if context.common.request_id.is_some() {
        return Err(CliError::Usage(
            "--request-id cannot be used with this command, because each run generates a new \
             secret"
                .to_owned(),
        ));
    }
    context.request_id().await
}

/// Submits a command with a new secret.
///
/// Each file is written first, so that a secret that cannot be saved is never registered, and is
/// removed if the command certainly failed. A termination signal only ends the wait, because the
/// command may still be applied and the secret must then be handed over.
pub async fn submit(
    context: &Context<'_>,
    command: &Command,
    id: RequestId,
    files: &[(&Path, &Token)],
) -> Result<SubmitOutcome, CliError> {
    let remove_first =
        |count| files.iter().take(count).for_each(|(path, _)| _ = fs::remove_file(path));
    for (written, (path, token)) in files.iter().enumerate() {
        if let Err(error) = new_file::private(path, &format!("{}\n", token.reveal())) {
            remove_first(written);
            return Err(file_failure(path, &error));
        }
    }
    let reason = context.common.reason.clone();
    let outcome = tokio::select! {
        // Polled first, so that signals are caught before anything is sent.
        biased;
        Ok(()) = interrupted() => {
            Ok(SubmitOutcome::Unknown(format!("interrupted while request {id} was in flight")))
        }
        outcome = write::submit(context, command, id, None, reason) => outcome,
    };
    if !outcome.as_ref().is_ok_and(may_be_valid) {
        remove_first(files.len());
    }
    outcome
}

fn file_failure(path: &Path, error: &std::io::Error) -> CliError {
    CliError::Local(format!("{}: {error}", path.display()))
}

/// Renders the outcome of a write that cannot be retried. `advice` says how to resolve an unknown
/// outcome.
pub fn render_outcome(write: &WriteResult, advice: &str, text: &mut Text) {
    match &write.outcome {
        SubmitOutcome::Unknown(message) => {
            text.note(format!("outcome unknown: {message}; {advice}"))
        }
        _ => write.render(text),
    }
}

/// Whether the secret is or may be registered. After an unknown outcome, it may be the only way to
/// sign in.
pub fn may_be_valid(outcome: &SubmitOutcome) -> bool {
    match outcome {
        SubmitOutcome::Committed { .. } | SubmitOutcome::Unknown(_) => true,
        SubmitOutcome::Rejected(_) | SubmitOutcome::Failed(_) => false,
    }
}

/// Returns when a signal asks the program to end. From the first call on, no such signal ends it by
/// itself.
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
