//! The `user-group` commands: groups, their access controls, permission sets and members (AC-2,
//! AC-21, AC-22, UM-25).

use bailiwick_admin::results::item::{ItemView, Member, Related};
use bailiwick_policy::command::{Command, Reference, Verb};
use bailiwick_policy::group_sets::AssignGroupSets;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::reassignment::Transferable;
use bailiwick_policy::report::list::{Item, List};

use super::bundle::{self, Kind};
use super::{
    assignments, nothing_to_change, optional_description, remove_bundle, require_names, transfer,
};
use crate::api::Api;
use crate::cli::action::Action;
use crate::cli::args::{Bundles, ControlsVerb, GroupSetsVerb, MembersVerb, Placed, UserGroupVerb};
use crate::cli::context::Context;
use crate::cli::exit::CliError;
use crate::cli::{build, read, versions, widening};

pub(crate) fn action<'a, A: Api>(
    context: &'a Context<'_, A>,
    verb: &'a UserGroupVerb,
) -> Action<'a> {
    match verb {
        UserGroupVerb::Create { name, description, audience } => Action::command(async {
            Ok(Command::CreateUserGroup {
                name: build::value("--name", name)?,
                description: build::description(description)?,
                audience: audience.unwrap_or_default(),
                org: context.org().await?,
            })
        }),
        UserGroupVerb::Edit { group, name, description } => Action::command(async {
            if name.is_none() && description.is_none() {
                return Err(nothing_to_change("--name or --description"));
            }
            Ok(Command::EditUserGroup {
                group: Reference::from(group.as_str()),
                name: build::optional("--name", name.as_deref())?,
                description: optional_description(description.as_deref())?,
                org: context.org().await?,
            })
        }),
        UserGroupVerb::Transfer(args) => {
            Action::command(transfer(context, Transferable::UserGroup, args))
        }
        UserGroupVerb::Remove { group, force } => {
            Action::command(remove_bundle(context, Kind::UserGroup, group, *force))
        }
        UserGroupVerb::Controls(verb) => Action::command(match verb {
            ControlsVerb::Set(args) => assign_controls(context, Verb::Set, args),
            ControlsVerb::Add(args) => assign_controls(context, Verb::Add, args),
            ControlsVerb::Remove(args) => assign_controls(context, Verb::Remove, args),
        }),
        UserGroupVerb::Sets(verb) => Action::command(match verb {
            GroupSetsVerb::Set(args) => assign_sets(context, Verb::Set, args),
            GroupSetsVerb::Add(args) => assign_sets(context, Verb::Add, args),
            GroupSetsVerb::Remove(args) => assign_sets(context, Verb::Remove, args),
        }),
        UserGroupVerb::Members(verb) => match verb {
            MembersVerb::Set(args) => Action::command(assign_members(context, Verb::Set, args)),
            MembersVerb::Add(args) => Action::command(async {
                let command = assign_members(context, Verb::Add, &args.assignment).await?;
                widening::to_places(context, command, &args.widen_to).await
            }),
            MembersVerb::Remove(args) => {
                Action::command(assign_members(context, Verb::Remove, args))
            }
        },
        UserGroupVerb::List(listing) => {
            Action::query(read::list(context, List::UserGroups, listing))
        }
        UserGroupVerb::Show { group } => Action::query(show(context, group)),
    }
}

async fn assign_controls<A: Api>(
    context: &Context<'_, A>,
    verb: Verb,
    args: &Placed,
) -> Result<Command, CliError> {
    let (org, bounds) = (context.org().await?, context.bounds(args.when).await?);
    require_names(verb, &args.bundles, "access control")?;
    Ok(Command::AssignControls {
        org,
        group: Reference::from(args.holder.as_str()),
        verb,
        controls: assignments(&args.bundles, &args.places.places, bounds),
        users: Vec::new(),
    })
}

async fn assign_sets<A: Api>(
    context: &Context<'_, A>,
    verb: Verb,
    args: &Placed,
) -> Result<Command, CliError> {
    let (org, bounds) = (context.org().await?, context.bounds(args.when).await?);
    require_names(verb, &args.bundles, "permission set")?;
    versions::require_version_2(context, "a user group with permission sets").await?;
    let group = Reference::from(args.holder.as_str());
    let sets = assignments(&args.bundles, &args.places.places, bounds);
    Ok(Mutation::AssignGroupSets {
        org: org.clone(),
        request: AssignGroupSets { group, verb, sets },
    }
    .into_command())
}

/// Applications cannot be members. They are passed on so that the cluster explains why (AC-6).
async fn assign_members<A: Api>(
    context: &Context<'_, A>,
    verb: Verb,
    args: &Bundles,
) -> Result<Command, CliError> {
    let (org, bounds) = (context.org().await?, context.bounds(args.when).await?);
    require_names(verb, &args.bundles, "user")?;
    let (mut users, mut applications) = (Vec::new(), Vec::new());
    for member in args.bundles.iter().flat_map(|members| members.split(',')) {
        match member.trim().strip_prefix("application:") {
            Some(id) => applications.push(build::value("application", id)?),
            None => users.push(build::value("user", member.trim().trim_start_matches("user:"))?),
        }
    }
    let group = Reference::from(args.holder.as_str());
    Ok(Command::AssignMembers { org, group, verb, users, bounds, applications })
}

/// Reads a group with its members, which are stored with the users.
async fn show<A: Api>(context: &Context<'_, A>, name: &str) -> Result<ItemView, CliError> {
    let org = context.org().await?;
    let id = bundle::find(context, &org, Kind::UserGroup, name, context.at()).await?;
    let ObjectId::UserGroup(_, group) = &id else {
        return Err(CliError::Usage("expected a user group".to_owned()));
    };
    let listed = context.list(Some(org), List::Members { group: group.clone() }, "", None).await?;
    let mut members = Vec::new();
    for item in &listed.items {
        let Item::User { user } = item else { continue };
        let membership = user.more().groups.iter().find(|membership| membership.group == *group);
        let validity = membership.map(|membership| membership.bounds).unwrap_or_default().into();
        members.push(Member { user: user.id.clone(), name: user.name.clone(), validity });
    }
    Ok(ItemView { related: Some(Related::Members { members }), ..read::show(context, id).await? })
}
