//! The `access-control` commands (the AC rules).

use bailiwick_policy::command::{Command, Reference};
use bailiwick_policy::document::SelectedKind;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::report::list::List;

use super::bundle::Kind;
use super::{
    action_tables, list_edit, nothing_to_change, optional_description, remove_bundle, show_bundle,
    values,
};
use crate::args::{ControlVerb, EntityVerb, ScopeVerb};
use crate::context::{Context, read};
use crate::exit::CliError;
use crate::input::build;
use crate::write::action::Action;

fn scope_action<'a>(context: &'a Context<'_>, verb: &'a ScopeVerb) -> Action<'a> {
    match verb {
        ScopeVerb::Create { id, description, own } => Action::command(async {
            Ok(Command::CreateScope {
                id: build::value("scope", id)?,
                description: build::description(description)?,
                own: *own,
                org: context.org().await?,
            })
        }),
        ScopeVerb::Remove { id } => Action::command(async {
            Ok(Command::Remove { target: scope_id(context, id).await?, force: false })
        }),
        ScopeVerb::List(listing) => Action::query(read::catalogue(context, List::Scopes, listing)),
        ScopeVerb::Show { id } => {
            Action::query(async { read::show(context, scope_id(context, id).await?).await })
        }
    }
}

fn entity_action<'a>(context: &'a Context<'_>, verb: &'a EntityVerb) -> Action<'a> {
    match verb {
        EntityVerb::Create { id, name } => Action::command(async {
            Ok(Command::CreateEntity {
                name: build::value("--name", name.as_deref().unwrap_or(id))?,
                id: build::value("entity", id)?,
                org: context.org().await?,
            })
        }),
        EntityVerb::Remove { id } => Action::command(async {
            Ok(Command::Remove { target: entity_id(context, id).await?, force: false })
        }),
        EntityVerb::Actions(verb) => action_tables::action(context, verb),
        EntityVerb::List(listing) => Action::query(read::list(context, List::Entities, listing)),
        EntityVerb::Show { id } => {
            Action::query(async { read::show(context, entity_id(context, id).await?).await })
        }
    }
}

pub(crate) fn control_action<'a>(context: &'a Context<'_>, verb: &'a ControlVerb) -> Action<'a> {
    match verb {
        ControlVerb::Create { name, description, audience, scopes } => Action::command(async {
            Ok(Command::CreateControl {
                name: build::value("--name", name)?,
                description: build::description(description)?,
                audience: *audience,
                scopes: values("--scope", scopes)?,
                org: context.org().await?,
            })
        }),
        ControlVerb::Edit { control, name, description, scopes } => Action::command(async {
            let org = context.org().await?;
            let (verb, scopes) = list_edit([
                ("--scope", &scopes.set),
                ("--add-scope", &scopes.add),
                ("--drop-scope", &scopes.drop),
            ])?;
            if name.is_none() && description.is_none() && scopes.is_empty() {
                let flags = "--name, --description, --scope, --add-scope or --drop-scope";
                return Err(nothing_to_change(flags));
            }
            Ok(Command::EditControl {
                org,
                control: Reference::from(control.as_str()),
                name: build::optional("--name", name.as_deref())?,
                description: optional_description(description.as_deref())?,
                verb,
                scopes,
                audience: None,
            })
        }),
        ControlVerb::Remove { control, force } => {
            Action::command(remove_bundle(context, Kind::Control, control, *force))
        }
        ControlVerb::Scope(verb) => scope_action(context, verb),
        ControlVerb::Entity(verb) => entity_action(context, verb),
        ControlVerb::List(listing) => {
            Action::query(read::catalogue(context, List::Controls, listing))
        }
        ControlVerb::Copy(args) => Action::copy(SelectedKind::AccessControl, args),
        ControlVerb::Show { control } => {
            Action::query(show_bundle(context, Kind::Control, control))
        }
    }
}

async fn scope_id(context: &Context<'_>, id: &str) -> Result<ObjectId, CliError> {
    Ok(ObjectId::Scope(context.org().await?, build::value("scope", id)?))
}

pub(super) async fn entity_id(context: &Context<'_>, id: &str) -> Result<ObjectId, CliError> {
    Ok(ObjectId::Entity(context.org().await?, build::value("entity", id)?))
}
