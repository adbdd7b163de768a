//! `follower rotate-key` and `follower retire-keys`. The overlap between them has no time limit,
//! because a shop may be unreachable for longer than any limit.

use std::path::Path;

use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::Command;
use bailiwick_policy::follower::{self, FollowerKey};
use bailiwick_policy::limits::{ATTACHMENT_EDITS_MAX, EXAMPLES_MAX};
use bailiwick_rpc::token::Token;

use super::followers::find;
use crate::context::Context;
use crate::exit::CliError;
use crate::write::action::Plan;
use crate::write::secret::{self, NewSecret, Purpose};

/// The name of the key's file in a follower's directory.
pub(super) const KEY_FILE: &str = "follower.token";

/// Adds a key to the one follower in `ids`, or to all followers if it is empty.
pub(super) async fn rotate(
    context: &Context<'_>,
    ids: &[String],
    token_out: Option<&Path>,
) -> Result<(Command, NewSecret), CliError> {
    let mut keys = Vec::new();
    let mut tokens = Vec::new();
    for row in find(context, ids).await? {
        let token = Token::generate();
        let key_id = secret::id(None, row.id.as_str(), "key", &token)?;

        keys.push((key_id, secret::hash(&token), row.id.clone()));
        tokens.push((row.id.to_string(), token));
    }

    let Some((id, token)) = tokens.pop() else {
        return Err(CliError::Local("the organisation has no followers".to_owned()));
    };
    let secret = match token_out {
        Some(directory) if ids.is_empty() => {
            let file = |id: String| directory.join(id).join(KEY_FILE);
            let others = tokens.into_iter().map(|(id, token)| (file(id), token)).collect();
            let purpose = Purpose::Followers { directory: directory.to_owned(), others };
            NewSecret { token, purpose, file: Some(file(id)) }
        }
        file => {
            NewSecret { token, purpose: Purpose::Credential { id }, file: file.map(Path::to_owned) }
        }
    };

    Ok((follower::add_keys(&context.org().await?, keys).into_command(), secret))
}

/// Retires all but the newest key of each follower whose last contact used that key.
pub(super) async fn retire(
    context: &Context<'_>,
    ids: &[String],
    force: bool,
) -> Result<Plan, CliError> {
    let mut edits = Vec::new();
    let mut waiting = Vec::new();
    for row in find(context, ids).await? {
        let Some((newest, older)) = row.keys.split_last() else { continue };
        let used = row.contact.as_ref().and_then(|contact| contact.key.as_ref());

        if force || used == Some(newest) {
            edits.extend(older.iter().map(|key| FollowerKey::retire(row.id.clone(), key.clone())));
        } else if !older.is_empty() {
            waiting.push(format!("`{}`", row.id));
        }
    }

    if waiting.len() > EXAMPLES_MAX {
        let others = waiting.split_off(EXAMPLES_MAX);
        waiting.push(format!("and {} more", others.len()));
    }
    let warning = (!waiting.is_empty()).then(|| {
        format!(
            "the old keys of {} stay valid, because the newest key is not in use: install it and \
             retry, or pass --force",
            waiting.join(", ")
        )
    });
    if edits.is_empty() {
        let no_keys = "there are no old keys: add a new one with `follower rotate-key` first";
        return Err(CliError::Local(warning.unwrap_or_else(|| no_keys.to_owned())));
    }

    let org = context.org().await?;
    let commands = edits.chunks(ATTACHMENT_EDITS_MAX).map(|edits| {
        Compound { org: org.clone(), commands: Vec::new(), attachments: edits.to_vec() }
            .into_command()
    });
    Ok(Plan { commands: commands.collect(), warnings: Vec::from_iter(warning), ..Plan::default() })
}
