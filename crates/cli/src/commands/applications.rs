//! The `application` commands: applications, their roles and their keys (APP-1, APP-12 to APP-19).

use std::time::Duration;

use bailiwick_admin::keys::{self, Lifetime, Rotation};
use bailiwick_admin::results::item::{ApplicationKey, ItemView, Related};
use bailiwick_admin::rights::read_rights;
use bailiwick_policy::command::{Command, Field, GroupRef, NewKey, Verb};
use bailiwick_policy::ids::{ApplicationId, ObjectId};
use bailiwick_policy::impact::counted;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::place::Bounds;
use bailiwick_policy::report::list::List;
use bailiwick_policy::whoami::Who;
use bailiwick_rpc::api::{At, HoldingsRequest, WhatCanRequest};
use bailiwick_rpc::token::Token;

use super::{assignments, ms, nothing_to_change, require_names, set_active, values};
use crate::args::{ApplicationRoles, ApplicationVerb, Bundles, KeyFlags};
use crate::context::attachments::Edits;
use crate::context::instants::Concerned;
use crate::context::{Context, read};
use crate::exit::CliError;
use crate::input::build::{self, text_field};
use crate::write::action::Action;
use crate::write::secret::{self, NewSecret, Purpose};

pub(crate) fn action<'a>(context: &'a Context<'_>, verb: &'a ApplicationVerb) -> Action<'a> {
    match verb {
        ApplicationVerb::Create {
            id,
            name,
            kind,
            roles,
            no_roles,
            scopes,
            group,
            source,
            external,
            external_id,
            without_key,
            key,
        } => {
            let register = async move |key: Option<NewKey>| {
                let org = context.org().await?;
                let names_roles = *no_roles || !roles.is_empty();
                let command = Command::RegisterApplication {
                    name: build::value("--name", name.as_deref().unwrap_or(id))?,
                    kind: *kind,
                    roles: names_roles.then(|| assignments(roles, &[], Bounds::default())),
                    scopes: values("--scope", scopes)?,
                    group: group.as_deref().map(GroupRef::from),
                    source: text_field(source.as_deref()).value().cloned(),
                    external: *external,
                    key,
                    id: application_id(id)?,
                    org: org.clone(),
                };
                let edits = Edits::of_new(ObjectId::Application(org.clone(), application_id(id)?));
                let edits = edits.external_id(external_id.as_deref())?;
                Ok::<_, CliError>(edits.after(org, Some(command)))
            };
            if *without_key {
                return Action::command(async move { register(None).await });
            }
            Action::secret(async move {
                let (key, secret) = generate_key(id, key)?;
                Ok((register(Some(key)).await?, secret))
            })
        }
        ApplicationVerb::RotateKey { id, overlap, key, key_for_ever } => {
            Action::secret(rotate_key(context, id, *overlap, key, *key_for_ever))
        }
        ApplicationVerb::Edit {
            id,
            name,
            group,
            scopes,
            no_scopes,
            source,
            external,
            external_id,
        } => Action::command(async {
            let org = context.org().await?;
            let sets_scopes = *no_scopes || !scopes.is_empty();
            let command = Command::EditApplication {
                application: application_id(id)?,
                name: build::optional("--name", name.as_deref())?,
                group: group_field(group.as_deref()),
                scopes: if sets_scopes { Some(values("--scope", scopes)?) } else { None },
                source: text_field(source.as_deref()),
                external: *external,
                org: org.clone(),
            };
            let sets_text = name.is_some() || group.is_some() || source.is_some();
            let changes_application = sets_text || sets_scopes || external.is_some();
            if !changes_application && external_id.is_none() {
                return Err(nothing_to_change(
                    "--name, --group, --scope, --no-scopes, --source, --external or \
                     --external-id",
                ));
            }
            let target = ObjectId::Application(org.clone(), application_id(id)?);
            let edits = Edits::of_existing(target).external_id(external_id.as_deref())?;
            Ok(edits.after(org, changes_application.then_some(command)))
        }),
        ApplicationVerb::Remove { id, force } => Action::command(async {
            let target = ObjectId::Application(context.org().await?, application_id(id)?);
            Ok(Command::Remove { target, force: *force })
        }),
        ApplicationVerb::Roles(verb) => Action::command(match verb {
            ApplicationRoles::Set(args) => assign_roles(context, Verb::Set, args),
            ApplicationRoles::Add(args) => assign_roles(context, Verb::Add, args),
            ApplicationRoles::Remove(args) => assign_roles(context, Verb::Remove, args),
        }),
        ApplicationVerb::Suspend { id } | ApplicationVerb::Resume { id } => {
            Action::command(async move {
                let target =
                    ObjectId::Application(context.org().await?, build::value("application", id)?);
                Ok(set_active(target, matches!(verb, ApplicationVerb::Resume { .. })))
            })
        }
        ApplicationVerb::List(listing) => {
            Action::query(read::list(context, List::Applications, listing))
        }
        ApplicationVerb::Show { id } => Action::query(show(context, id)),
    }
}

/// If a committed command registered an application with the default role, says how much that
/// permits. Returns `None` as well if the rights cannot be read now.
pub(crate) async fn default_role_note(context: &Context<'_>, command: &Command) -> Option<String> {
    let mutation = Mutation::from(command);
    let first =
        if let Mutation::Compound { parts, .. } = &mutation { parts.first()? } else { &mutation };
    let Command::RegisterApplication { org, id, roles: None, .. } = first.command()? else {
        return None;
    };
    let subject = format!("application:{id}");
    let request = WhatCanRequest {
        org: Some(org.clone()),
        subject: subject.clone(),
        at: At::Linearizable,
        ..WhatCanRequest::default()
    };
    let page = |request| context.api.call(request);
    let rights = read_rights(&page, request, None).await.ok()?;
    let endpoints = counted(rights.can.endpoints.len() as u64, "endpoint");
    Some(format!(
        "the application can call {endpoints}: run `bailiwick what-can {subject}` to \
         list them; `--role` and `--no-roles` avoid the default role"
    ))
}

fn application_id(id: &str) -> Result<ApplicationId, CliError> {
    build::value("application", id.trim_start_matches("application:"))
}

/// An empty `--group` clears the access group.
fn group_field(flag: Option<&str>) -> Field<GroupRef> {
    match flag.map(str::trim) {
        None => Field::Keep,
        Some("") => Field::Clear,
        Some(text) => Field::To(GroupRef::from(text)),
    }
}

async fn rotate_key(
    context: &Context<'_>,
    id: &str,
    overlap: Option<Duration>,
    flags: &KeyFlags,
    is_unlimited: bool,
) -> Result<(Command, NewSecret), CliError> {
    let org = context.org().await?;
    let application = application_id(id)?;
    let (NewKey { id: key_id, secret, lasts_ms }, new_secret) = generate_key(id, flags)?;

    let lifetime = match lasts_ms {
        Some(ms) => Lifetime::Millis(ms),
        None if is_unlimited => Lifetime::Unlimited,
        None => Lifetime::Inherited,
    };
    let overlap_ms = overlap.map(ms);
    let rotation = Rotation { org, application, key_id, secret, lifetime, overlap_ms };
    Ok((keys::rotate(context, rotation).await?, new_secret))
}

/// Generates a key. Returns its hash for the command, and the secret for the caller (APP-12).
fn generate_key(application: &str, flags: &KeyFlags) -> Result<(NewKey, NewSecret), CliError> {
    let token = Token::generate();
    let key_id = secret::id(flags.key_id.as_deref(), application, "key", &token)?;
    let key = NewKey {
        id: key_id.clone(),
        secret: secret::hash(&token),
        lasts_ms: flags.key_lasts.map(ms),
    };
    let purpose = Purpose::ApplicationKey { application: application.to_owned(), key_id };
    Ok((key, NewSecret { token, purpose, file: flags.key_out.clone() }))
}

async fn assign_roles(
    context: &Context<'_>,
    verb: Verb,
    args: &Bundles,
) -> Result<Command, CliError> {
    require_names(verb, &args.bundles, "role")?;
    let bounds = context.bounds(&args.when, &Concerned::default()).await?;
    let roles = assignments(&args.bundles, &[], bounds);
    let application = application_id(&args.holder)?;
    Ok(Command::AssignRoles { application, verb, roles, org: context.org().await? })
}

/// Reads an application with its keys.
async fn show(context: &Context<'_>, id: &str) -> Result<ItemView, CliError> {
    let (org, id) = (context.org().await?, application_id(id)?);
    let subject = format!("application:{id}");
    let request = HoldingsRequest { org: Some(org.clone()), subject, at: context.at() };
    // An unknown application is reported when the object itself is read.
    let keys = match context.api.call(request).await.map(|reply| reply.held.who) {
        Ok(Who::Application { keys, .. }) => keys,
        Ok(Who::User { .. }) | Err(_) => Vec::new(),
    };
    let keys =
        keys.into_iter().map(|key| ApplicationKey { key: key.id, validity: key.bounds.into() });
    let view = read::show(context, ObjectId::Application(org, id)).await?;
    Ok(ItemView { related: Some(Related::Keys { lets_in: keys.collect() }), ..view })
}
