//! The `permission-set` commands (UM-10 to UM-15), and those for their modules.

use bailiwick_admin::results::item::{HoldingGroup, ItemView, Related};
use bailiwick_policy::command::{Command, Reference};
use bailiwick_policy::document::SelectedKind;
use bailiwick_policy::ids::{ModuleId, ObjectId};
use bailiwick_policy::object::AttachmentEdit;
use bailiwick_policy::permission::{Actions, ModuleGrant};
use bailiwick_policy::reassignment::Transferable;
use bailiwick_policy::report::list::{Item, List};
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
                grants: with_sub_modules(context, grants).await?,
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
                grants: with_sub_modules(context, grants).await?,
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
        SetVerb::Copy(args) => Action::copy(SelectedKind::PermissionSet, args),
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

/// Replaces each `MODULE/*` with the sub-modules that the module has now. A grant that names a
/// sub-module overrides it.
async fn with_sub_modules(
    context: &Context<'_>,
    grants: &[ModuleGrant],
) -> Result<Vec<ModuleGrant>, CliError> {
    if grants.iter().all(|grant| !grant.module.as_str().ends_with("/*")) {
        return Ok(grants.to_vec());
    }
    let org = Some(context.org().await?);
    let listed = context.list_at(org, List::Modules, "", None, context.at_for_change()).await?;
    let modules = Vec::from_iter(listed.items.into_iter().filter_map(|item| match item {
        Item::Module { module } => Some(module.id),
        _other => None,
    }));

    let mut expanded = Vec::new();
    for grant in grants {
        let prefix = grant.module.as_str().strip_suffix('*').filter(|it| it.ends_with('/'));
        let is_matched = |id: &&ModuleId| prefix.is_some_and(|it| id.as_str().starts_with(it));
        let matched = Vec::from_iter(modules.iter().filter(is_matched));

        // The cluster reports a module that it does not know.
        if matched.is_empty() || modules.contains(&grant.module) {
            expanded.push(grant.clone());
            continue;
        }
        let unnamed = matched.into_iter().filter(|id| grants.iter().all(|it| it.module != **id));
        expanded.extend(unnamed.map(|id| ModuleGrant { module: id.clone(), ..grant.clone() }));
    }
    Ok(expanded)
}
