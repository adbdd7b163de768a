//! The `directory` commands: the external systems that provision users and user groups.

mod links;
mod report;

use std::time::Duration;

use bailiwick_admin::directories::DirectoryRef;
use bailiwick_admin::keys::{self, Lifetime, Rotation};
use bailiwick_policy::command::{Command, NewKey};
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::object::{Attachment, AttachmentKind};
use bailiwick_rpc::api::{ApiError, AttachmentsRequest, DirectoriesRequest};
use bailiwick_rpc::token::Token;

use super::{ms, nothing_to_change};
use crate::api::CallError;
use crate::args::{DirectoryKeyFlags, DirectoryVerb, PlaceName};
use crate::context::{Context, attachments};
use crate::exit::CliError;
use crate::input::build;
use crate::write::action::Action;
use crate::write::secret::{self, NewSecret, Purpose};

pub(crate) fn action<'a>(context: &'a Context<'_>, verb: &'a DirectoryVerb) -> Action<'a> {
    match verb {
        DirectoryVerb::Create { id, name, places, key } => {
            Action::secret(create(context, id, name.as_deref(), places, key))
        }
        DirectoryVerb::List => Action::query(report::list(context)),
        DirectoryVerb::Show { id } => Action::query(report::show(context, id)),
        DirectoryVerb::Edit { id, name, places } => {
            Action::command(edit(context, id, name.as_deref(), places))
        }
        DirectoryVerb::RotateKey { id, overlap, key, key_no_expiry } => {
            Action::secret(rotate_key(context, id, *overlap, key, *key_no_expiry))
        }
        DirectoryVerb::Suspend { id } => Action::command(async {
            Ok(Command::Suspend { target: existing(context, id).await?.object_id() })
        }),
        DirectoryVerb::Resume { id } => Action::command(async {
            Ok(Command::Resume { target: existing(context, id).await?.object_id() })
        }),
        DirectoryVerb::Remove { id, unlink } => Action::commands(remove(context, id, *unlink)),
        DirectoryVerb::Link(args) => Action::plan(links::link(context, args)),
        DirectoryVerb::Unlink(args) => Action::commands(links::unlink(context, args)),
    }
}

async fn create(
    context: &Context<'_>,
    id: &str,
    name: Option<&str>,
    places: &[PlaceName],
    key: &DirectoryKeyFlags,
) -> Result<(Command, NewSecret), CliError> {
    let directory = named(context, id).await?;
    let name = build::value("--name", name.unwrap_or(directory.id.as_str()))?;
    let (key, secret) = generate_key(context, &directory, key).await?;
    Ok((directory.create(name, context.names().places(places).await?, key), secret))
}

async fn edit(
    context: &Context<'_>,
    id: &str,
    name: Option<&str>,
    places: &[PlaceName],
) -> Result<Command, CliError> {
    if name.is_none() && places.is_empty() {
        return Err(nothing_to_change("--name or --place"));
    }
    let places = Some(context.names().places(places).await?).filter(|it| !it.is_empty());
    Ok(existing(context, id).await?.edit(build::optional("--name", name)?, places))
}

async fn rotate_key(
    context: &Context<'_>,
    id: &str,
    overlap: Option<Duration>,
    key: &DirectoryKeyFlags,
    never_expires: bool,
) -> Result<(Command, NewSecret), CliError> {
    let directory = existing(context, id).await?;
    let (NewKey { id: key_id, secret, lasts_ms }, new_secret) =
        generate_key(context, &directory, key).await?;
    let lifetime = match lasts_ms {
        Some(ms) => Lifetime::Millis(ms),
        None if never_expires => Lifetime::Unlimited,
        None => Lifetime::Inherited,
    };
    let (DirectoryRef { org, id: application }, overlap_ms) = (directory, overlap.map(ms));
    let rotation = Rotation { org, application, key_id, secret, lifetime, overlap_ms };
    Ok((keys::rotate(context, rotation).await?, new_secret))
}

async fn remove(context: &Context<'_>, id: &str, unlinks: bool) -> Result<Vec<Command>, CliError> {
    let directory = existing(context, id).await?;
    let linked = if unlinks { links::linked_to(context, &directory).await? } else { Vec::new() };
    Ok(directory.remove(&linked))
}

/// Generates a key. Returns its hash for the command, and the secret for the caller.
async fn generate_key(
    context: &Context<'_>,
    directory: &DirectoryRef,
    flags: &DirectoryKeyFlags,
) -> Result<(NewKey, NewSecret), CliError> {
    let token = Token::generate();
    let key_id = secret::id(flags.key_id.as_deref(), directory.id.as_str(), "key", &token)?;
    let lasts_ms = flags.key_ttl.map(ms);
    let key = NewKey { id: key_id.clone(), secret: secret::hash(&token), lasts_ms };
    // The URL is only advice, so the change goes ahead without it.
    let request = DirectoriesRequest { org: Some(directory.org.clone()), ..Default::default() };
    let scim_url = context.api.call(request).await.ok().and_then(|reply| reply.scim_url);
    let purpose = Purpose::DirectoryKey { directory: directory.id.to_string(), key_id, scim_url };
    Ok((key, NewSecret { token, purpose, file: flags.token_out.clone() }))
}

/// The directory that an argument names, which need not exist.
async fn named(context: &Context<'_>, id: &str) -> Result<DirectoryRef, CliError> {
    let id = build::value("directory", id.trim_start_matches("directory:"))?;
    Ok(DirectoryRef { org: context.org().await?, id })
}

/// Like [`named`], but fails unless the directory exists, so that no command reaches an ordinary
/// application of that ID.
async fn existing(context: &Context<'_>, id: &str) -> Result<DirectoryRef, CliError> {
    let directory = named(context, id).await?;
    let attached = read_attachments(context, &directory, vec![directory.object_id()]).await?;
    if attached.iter().any(|attachment| attachment.value.kind() == AttachmentKind::Directory) {
        return Ok(directory);
    }
    Err(not_found(directory.id.as_str()))
}

fn not_found(id: &str) -> CliError {
    let message = format!("directory `{id}` not found: see `bailiwick directory list`");
    CallError::Api(ApiError::new(ApiError::NOT_FOUND, message)).into()
}

/// Reads the attachments of some objects in the directory's organisation; no targets select all.
async fn read_attachments(
    context: &Context<'_>,
    directory: &DirectoryRef,
    targets: Vec<ObjectId>,
) -> Result<Vec<Attachment>, CliError> {
    let (org, at) = (Some(directory.org.clone()), context.at_for_change());
    let request = AttachmentsRequest { org, targets, at, ..AttachmentsRequest::default() };
    Ok(attachments::read_all(context.api, request).await?)
}
