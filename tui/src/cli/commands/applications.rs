//! Applications, their roles and their keys (APP-1, APP-12 to APP-19).

use bailiwick_admin::keys::{self, Lifetime, Rotation};
use bailiwick_policy::command::{Command, Field, GroupRef, NewKey, Verb};
use bailiwick_policy::ids::{ApplicationId, ObjectId};
use bailiwick_policy::impact::counted;
use bailiwick_policy::query::List;
use bailiwick_policy::whoami::Who;
use bailiwick_rpc::api::{At, HoldingsRequest, WhatCanRequest};
use bailiwick_rpc::token::Token;
use serde_json::{Value, json};

use super::groups::named;
use super::{assigns, ms, name, nothing, text_field, values};
use crate::api::Api;
use crate::cli::args::{ApplicationRoles, ApplicationVerb, KeyFlags};
use crate::cli::context::Context;
use crate::cli::exit::{CliError, Exit};
use crate::cli::out::Out;
use crate::cli::secret::{self, Fresh};
use crate::cli::{build, read, who_can};
use crate::show;

fn application(id: &str) -> Result<ApplicationId, CliError> {
    build::value("application", id.trim_start_matches("application:"))
}

/// The commands for applications; none for subcommands that only read. `token` becomes the new key.
pub(crate) async fn commands<A: Api>(
    context: &Context<'_, A>,
    verb: &ApplicationVerb,
    token: &Token,
) -> Result<Option<Vec<Command>>, CliError> {
    Ok(Some(vec![match verb {
        ApplicationVerb::Register { .. } | ApplicationVerb::RotateKey { .. } => {
            keyed(context, verb, token).await?
        }
        ApplicationVerb::Edit { id, name: new, group, scopes, no_scopes, source, external } => {
            let command = Command::EditApplication {
                application: application(id)?,
                name: name(new.as_deref())?,
                group: match group.as_deref().map(str::trim) {
                    None => Field::Keep,
                    Some("") => Field::Clear,
                    Some(text) => Field::To(GroupRef::from(text)),
                },
                scopes: if *no_scopes || !scopes.is_empty() {
                    Some(values("--scope", scopes)?)
                } else {
                    None
                },
                source: text_field(source.as_deref()),
                external: *external,
                org: context.org().await?,
            };
            let said = new.is_some()
                || group.is_some()
                || *no_scopes
                || !scopes.is_empty()
                || source.is_some()
                || external.is_some();
            if !said {
                return Err(nothing(
                    "--name, --group, --scope, --no-scopes, --source or --external",
                ));
            }
            command
        }
        ApplicationVerb::Remove { id, force } => Command::Remove {
            target: ObjectId::Application(context.org().await?, application(id)?),
            force: *force,
        },
        ApplicationVerb::Roles(verb) => {
            let (verb, of) = match verb {
                ApplicationRoles::Set(of) => (Verb::Set, of),
                ApplicationRoles::Add(of) => (Verb::Add, of),
                ApplicationRoles::Remove(of) => (Verb::Remove, of),
            };
            named(verb, &of.bundles, "a role")?;
            let roles = assigns(&of.bundles, &[], context.bounds(of.when).await?);
            Command::AssignRoles {
                application: application(&of.holder)?,
                verb,
                roles,
                org: context.org().await?,
            }
        }
        ApplicationVerb::List(_) | ApplicationVerb::Show { .. } => return Ok(None),
    }]))
}

fn key(flags: &KeyFlags, id: &str, token: &Token) -> Result<NewKey, CliError> {
    Ok(NewKey {
        id: secret::id(flags.key_id.as_deref(), id, "key", token)?,
        secret: secret::hash(token),
        lasts_ms: flags.key_lasts.map(ms),
    })
}

/// The commands that can create a key.
async fn keyed<A: Api>(
    context: &Context<'_, A>,
    verb: &ApplicationVerb,
    token: &Token,
) -> Result<Command, CliError> {
    match verb {
        ApplicationVerb::Register {
            id,
            name,
            kind,
            roles,
            no_roles,
            scopes,
            group,
            source,
            external,
            without_key,
            key: flags,
        } => Ok(Command::RegisterApplication {
            name: build::value("--name", name.as_deref().unwrap_or(id))?,
            kind: *kind,
            roles: if *no_roles || !roles.is_empty() {
                Some(assigns(roles, &[], Default::default()))
            } else {
                None
            },
            scopes: values("--scope", scopes)?,
            group: group.as_deref().map(GroupRef::from),
            source: text_field(source.as_deref()).value().cloned(),
            external: *external,
            key: if *without_key { None } else { Some(key(flags, id, token)?) },
            id: application(id)?,
            org: context.org().await?,
        }),
        ApplicationVerb::RotateKey { id, overlap, key: flags, key_for_ever } => {
            let (org, application) = (context.org().await?, application(id)?);
            let NewKey { id: key_id, secret, lasts_ms } = key(flags, id, token)?;
            let lifetime = match lasts_ms {
                Some(ms) => Lifetime::Millis(ms),
                None if *key_for_ever => Lifetime::Unlimited,
                None => Lifetime::Inherited,
            };
            let overlap_ms = overlap.map(ms);
            let rotation = Rotation { org, application, key_id, secret, lifetime, overlap_ms };
            Ok(keys::rotate(context, rotation).await?)
        }
        ApplicationVerb::List(_)
        | ApplicationVerb::Show { .. }
        | ApplicationVerb::Edit { .. }
        | ApplicationVerb::Remove { .. }
        | ApplicationVerb::Roles(_) => Err(CliError::Usage("no key is made".to_owned())),
    }
}

/// The flags of the key that a subcommand creates; none if it creates no key.
pub fn makes_key(verb: &ApplicationVerb) -> Option<(&str, &KeyFlags)> {
    match verb {
        ApplicationVerb::Register { id, without_key: false, key, .. }
        | ApplicationVerb::RotateKey { id, key, .. } => Some((id, key)),
        ApplicationVerb::Register { without_key: true, .. }
        | ApplicationVerb::List(_)
        | ApplicationVerb::Show { .. }
        | ApplicationVerb::Edit { .. }
        | ApplicationVerb::Remove { .. }
        | ApplicationVerb::Roles(_) => None,
    }
}

/// Creates a key and shows it, once (APP-12, APP-19).
pub(crate) async fn with_key<A: Api>(
    context: &Context<'_, A>,
    verb: &ApplicationVerb,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let Some((id, flags)) = makes_key(verb) else {
        return Err(CliError::Usage("no key is made".to_owned()));
    };
    context.writable()?;
    let token = Token::generate();
    let command = keyed(context, verb, &token).await?;
    let key_id = secret::id(flags.key_id.as_deref(), id, "key", &token)?;
    let what = secret::named(&command, &token).unwrap_or_default();
    let fresh = Fresh {
        token,
        what,
        field: "key",
        file: flags.key_out.as_deref(),
        more: json!({"application": id, "key_id": key_id}),
    };
    let exit = secret::send(context, &command, fresh, out).await?;
    if matches!(&command, Command::RegisterApplication { roles: None, .. })
        && exit == Exit::Done
        && context.proposing.is_none()
        && !out.json
    {
        let subject = format!("application:{}", application(id)?);
        let mut question = WhatCanRequest {
            org: Some(context.org().await?),
            subject: subject.clone(),
            at: At::Linearizable,
            ..WhatCanRequest::default()
        };
        // The application is registered, even if its rights can't be read now.
        if let Ok(reply) = who_can::all_of(context, &mut question, None).await {
            out.note(&format!(
                "it may call {}: `bailiwick what-can --subject {subject}` lists them",
                counted(reply.can.endpoints.len() as u64, "endpoint")
            ))?;
        }
    }
    Ok(exit)
}

/// Shows applications.
pub(crate) async fn reading<A: Api>(
    context: &Context<'_, A>,
    verb: &ApplicationVerb,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let org = context.org().await?;
    match verb {
        ApplicationVerb::List(listing) => {
            read::list(context, Some(org), List::Applications, listing, out).await
        }
        ApplicationVerb::Show { id } => {
            let id = application(id)?;
            let question = HoldingsRequest {
                org: Some(org.clone()),
                subject: format!("application:{id}"),
                at: context.at(),
            };
            // Whether the application exists is found out when the object itself is read.
            let keys = match context.api.holdings(question).await.map(|reply| reply.held.who) {
                Ok(Who::Application { keys, .. }) => keys,
                Ok(Who::User { .. }) | Err(_) => Vec::new(),
            };
            let keys: Vec<Value> = keys
                .iter()
                .map(|key| show::people::bounded(json!({"key": key.id}), key.bounds))
                .collect();
            read::show_with(context, ObjectId::Application(org, id), json!({"lets_in": keys}), out)
                .await
        }
        ApplicationVerb::Register { .. }
        | ApplicationVerb::Edit { .. }
        | ApplicationVerb::Remove { .. }
        | ApplicationVerb::Roles(_)
        | ApplicationVerb::RotateKey { .. } => Err(CliError::Usage("nothing to read".to_owned())),
    }
}
