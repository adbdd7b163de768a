//! The `role` commands (APP-6, APP-10, APP-11).

use bailiwick_policy::command::{Command, Reference};
use bailiwick_policy::document::SelectedKind;
use bailiwick_policy::reassignment::Transferable;
use bailiwick_policy::report::list::List;

use super::bundle::Kind;
use super::{
    list_edit, nothing_to_change, optional_description, remove_bundle, show_bundle, transfer,
    values,
};
use crate::args::{EndpointPrivilegeVerb, Listing, RoleVerb};
use crate::context::{Context, read};
use crate::input::build;
use crate::write::action::Action;

pub(crate) fn action<'a>(context: &'a Context<'_>, verb: &'a RoleVerb) -> Action<'a> {
    match verb {
        RoleVerb::Create { id, name, description, rights } => Action::command(async {
            Ok(Command::CreateRole {
                name: build::value("--name", name.as_deref().unwrap_or(id))?,
                id: build::value("role", id)?,
                description: build::description(description)?,
                rights: values("--right", rights)?,
                org: context.org().await?,
            })
        }),
        RoleVerb::Edit { role, name, description, rights } => Action::command(async {
            let org = context.org().await?;
            let (verb, rights) = list_edit([
                ("--right", &rights.set),
                ("--add-right", &rights.add),
                ("--drop-right", &rights.drop),
            ])?;
            if name.is_none() && description.is_none() && rights.is_empty() {
                let flags = "--name, --description, --right, --add-right or --drop-right";
                return Err(nothing_to_change(flags));
            }
            Ok(Command::EditRole {
                org,
                role: Reference::from(role.as_str()),
                name: build::optional("--name", name.as_deref())?,
                description: optional_description(description.as_deref())?,
                verb,
                rights,
            })
        }),
        RoleVerb::Transfer(args) => Action::command(transfer(context, Transferable::Role, args)),
        RoleVerb::Remove { role, force } => {
            Action::command(remove_bundle(context, Kind::Role, role, *force))
        }
        RoleVerb::EndpointPrivilege(verb) => endpoint_privilege_action(context, verb),
        RoleVerb::List(listing) => Action::query(read::catalogue(context, List::Roles, listing)),
        RoleVerb::Copy(args) => Action::copy(SelectedKind::Role, args),
        RoleVerb::Privileges(listing) => {
            Action::query(read::list(context, List::Privileges, listing))
        }
        RoleVerb::Show { role } => Action::query(show_bundle(context, Kind::Role, role)),
    }
}

fn endpoint_privilege_action<'a>(
    context: &'a Context<'_>,
    verb: &'a EndpointPrivilegeVerb,
) -> Action<'a> {
    match verb {
        // The cluster always rejects this, and its rejection explains why (APP-6).
        EndpointPrivilegeVerb::Create { id } => Action::command(async {
            let id = build::value("privilege", id)?;
            Ok(Command::CreateEndpointPrivilege { id, org: context.org().await? })
        }),
        EndpointPrivilegeVerb::List => Action::query(async {
            let listing = Listing { text: Some("endpoint.".to_owned()), limit: None };
            read::list(context, List::Privileges, &listing).await
        }),
    }
}
