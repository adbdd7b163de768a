//! The `permission-set` commands (UM-10 to UM-15), and those for their modules.

use bailiwick_admin::results::item::{HoldingGroup, ItemView, Related};
use bailiwick_policy::command::{Command, Reference};
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::permission::Actions;
use bailiwick_policy::reassignment::Transferable;
use bailiwick_policy::report::list::List;
use bailiwick_policy::stored::AttachmentEdit;
use bailiwick_rpc::api::At;

use super::bundle::{self, Kind};
use super::{nothing_to_change, optional_description, remove_bundle, transfer};
use crate::args::{ModuleVerb, SetVerb};
use crate::context::{Context, attachments, group_sets, read};
use crate::exit::CliError;
use crate::input::build;
use crate::write::action::Action;

pub(crate) fn action<'a>(context: &'a Context<'_>, verb: &'a SetVerb) -> Action<'a> {
    match verb {
        SetVerb::Create { name, description, grants, clone_of } => Action::command(async {
            Ok(Command::CreateSet {
                name: build::value("--name", name)?,
                description: build::description(description)?,
                grants: grants.clone(),
                clone_of: clone_of.as_deref().map(Reference::from),
                org: context.org().await?,
            })
        }),
        SetVerb::Edit { set, name, description, grants } => Action::command(async {
            if name.is_none() && description.is_none() && grants.is_empty() {
                return Err(nothing_to_change("--name, --description or --grant"));
            }
            Ok(Command::EditSet {
                set: Reference::from(set.as_str()),
                name: build::optional("--name", name.as_deref())?,
                description: optional_description(description.as_deref())?,
                grants: grants.clone(),
                org: context.org().await?,
            })
        }),
        SetVerb::Transfer(args) => {
            Action::command(transfer(context, Transferable::PermissionSet, args))
        }
        SetVerb::Remove { set, force } => {
            Action::command(remove_bundle(context, Kind::Set, set, *force))
        }
        SetVerb::List(listing) => Action::query(read::catalogue(context, List::Sets, listing)),
        SetVerb::Modules(listing) => Action::query(read::list(context, List::Modules, listing)),
        SetVerb::Show { set } => Action::query(show(context, set)),
    }
}

pub(crate) fn module_action<'a>(context: &'a Context<'_>, verb: &'a ModuleVerb) -> Action<'a> {
    let (id, offered) = match verb {
        ModuleVerb::List(listing) => {
            return Action::query(read::catalogue(context, List::Modules, listing));
        }
        ModuleVerb::Set { id, actions } => (id, *actions),
        ModuleVerb::Remove { id } => (id, Actions::empty()),
    };
    Action::command(async move {
        let (org, id) = (context.org().await?, build::value("ID", id)?);
        Ok(AttachmentEdit::Module { target: ObjectId::Org(org.clone()), id, offered }
            .into_command(org))
    })
}

/// Reads a set with the user groups that have it.
async fn show(context: &Context<'_>, name: &str) -> Result<ItemView, CliError> {
    let org = context.org().await?;
    let id = bundle::find(context, &org, Kind::Set, name, context.at()).await?;
    let view = read::show(context, id.clone()).await?;
    let request = group_sets::request(Some(org), At::AtExactly(view.at_revision));
    let all = attachments::read_all(context.api, request).await?;
    let user_groups = group_sets::assignments(&all)
        .filter(|(_, grant)| matches!(&id, ObjectId::Set(_, set) if *set == grant.set))
        .map(|(group, grant)| HoldingGroup {
            group: group.clone(),
            places: grant.places.clone(),
            validity: grant.bounds.into(),
        })
        .collect();
    Ok(ItemView { related: Some(Related::UserGroups { user_groups }), ..view })
}
