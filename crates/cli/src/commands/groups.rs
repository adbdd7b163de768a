//! The `user-group` commands: groups, their access controls, permission sets and members (AC-2,
//! AC-21, AC-22, UM-25).

use bailiwick_admin::results::item::{ItemView, Member, Related};
use bailiwick_policy::command::{Command, Reference, Verb};
use bailiwick_policy::group_sets::AssignGroupSets;
use bailiwick_policy::ids::{ObjectId, OrgCode, UserGroupId};
use bailiwick_policy::model::memberships::{PlaceMembers, Placement};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::place::Place;
use bailiwick_policy::reassignment::Transferable;
use bailiwick_policy::report::list::{Item, List};
use bailiwick_rpc::api::{At, PlacedMemberFilter, RuleFilter};

use super::bundle::{self, Kind};
use super::{
    assignments, may_assign, nothing_to_change, optional_description, remove_bundle, require_names,
    rules, transfer,
};
use crate::args::{Bundles, ControlsVerb, GroupSetsVerb, MembersVerb, Placed, UserGroupVerb};
use crate::context::instants::Concerned;
use crate::context::{Context, read, rows};
use crate::exit::CliError;
use crate::input::build;
use crate::write::action::Action;
use crate::write::widening;

pub(crate) fn action<'a>(context: &'a Context<'_>, verb: &'a UserGroupVerb) -> Action<'a> {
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
            MembersVerb::List { group } => Action::query(show(context, group)),
            MembersVerb::Set(args) => {
                Action::command(assign_members(context, Verb::Set, args, &[]))
            }
            MembersVerb::Add(args) => Action::command(async {
                let places = context.names().places(&args.places).await?;
                let widen_to = context.names().places(&args.addition.widen_to).await?;

                let concerned = [&places[..], &widen_to].concat();
                let command =
                    assign_members(context, Verb::Add, &args.addition.assignment, &concerned)
                        .await?;
                let command = at_places(command, &places)?;
                Ok(widening::to_places(command, &widen_to))
            }),
            MembersVerb::Remove(args) => Action::command(async {
                let command = assign_members(context, Verb::Remove, &args.assignment, &[]).await?;
                at_places(command, &context.names().places(&args.places).await?)
            }),
        },
        UserGroupVerb::MayAssign(verb) => may_assign::action(context, verb),
        UserGroupVerb::List(listing) => {
            Action::query(read::list(context, List::UserGroups, listing))
        }
        UserGroupVerb::Show { group } => Action::query(show(context, group)),
    }
}

async fn assign_controls(
    context: &Context<'_>,
    verb: Verb,
    args: &Placed,
) -> Result<Command, CliError> {
    let org = context.org().await?;
    let places = context.names().places(&args.places.places).await?;
    let bounds = context.bounds(&args.when, &Concerned::at(&places)).await?;
    require_names(verb, &args.bundles, "access control")?;
    Ok(Command::AssignControls {
        org,
        group: Reference::from(args.holder.as_str()),
        verb,
        controls: assignments(&args.bundles, &places, bounds),
        users: Vec::new(),
    })
}

async fn assign_sets(
    context: &Context<'_>,
    verb: Verb,
    args: &Placed,
) -> Result<Command, CliError> {
    let org = context.org().await?;
    let places = context.names().places(&args.places.places).await?;
    let bounds = context.bounds(&args.when, &Concerned::at(&places)).await?;
    require_names(verb, &args.bundles, "permission set")?;
    let group = Reference::from(args.holder.as_str());
    let sets = assignments(&args.bundles, &places, bounds);
    Ok(Mutation::AssignGroupSets {
        org: org.clone(),
        request: AssignGroupSets { group, verb, sets },
    }
    .into_command())
}

/// Applications cannot be members. They are passed on so that the cluster explains why (AC-6).
async fn assign_members(
    context: &Context<'_>,
    verb: Verb,
    args: &Bundles,
    places: &[Place],
) -> Result<Command, CliError> {
    let org = context.org().await?;
    require_names(verb, &args.bundles, "user")?;

    let mut users = Vec::new();
    let mut applications = Vec::new();
    for member in args.bundles.iter().flat_map(|members| members.split(',')) {
        match member.trim().strip_prefix("application:") {
            Some(id) => applications.push(build::value("application", id)?),
            None => users.push(member),
        }
    }

    let users = context.names().users(users).await?;
    let concerned = Concerned { places: places.to_vec(), users: users.clone() };
    let bounds = context.bounds(&args.when, &concerned).await?;
    let group = Reference::from(args.holder.as_str());
    Ok(Command::AssignMembers { org, group, verb, users, bounds, applications })
}

/// Applies `--place` to a command that adds or removes members.
fn at_places(command: Command, places: &[Place]) -> Result<Command, CliError> {
    if places.is_empty() {
        return Ok(command);
    }

    match command {
        Command::AssignMembers { org, group, verb, users, bounds, applications }
            if applications.is_empty() =>
        {
            let change = if verb == Verb::Add { Placement::Add(bounds) } else { Placement::Remove };
            let request = PlaceMembers { group, users, places: places.to_vec(), change };
            Ok(Mutation::PlaceMembers { org, request }.into_command())
        }
        _with_applications => Err(CliError::Usage(
            "an application cannot be a member of a user group: name only users".to_owned(),
        )),
    }
}

/// Reads a group with its rules, and with its members, which are stored with the users.
async fn show(context: &Context<'_>, name: &str) -> Result<ItemView, CliError> {
    let org = context.org().await?;
    let group = bundle::user_group_id(context, &org, name).await?;
    let members = ordinary_members(context, &org, &group).await?;
    let view = read::show(context, ObjectId::UserGroup(org.clone(), group.clone())).await?;

    let filter = PlacedMemberFilter { group: Some(group.clone()), ..PlacedMemberFilter::default() };
    let placed = rows::read_all(context.api, &org, filter, At::AtExactly(view.at_revision)).await?;
    let placed_members = placed.rows.into_iter().map(Into::into).collect();

    let filter = RuleFilter { group: Some(group), ..RuleFilter::written() };
    let rules = rules::related(context, filter, view.at_revision).await?;
    Ok(ItemView { related: Some(Related::Members { members, placed_members, rules }), ..view })
}

async fn ordinary_members(
    context: &Context<'_>,
    org: &OrgCode,
    group: &UserGroupId,
) -> Result<Vec<Member>, CliError> {
    let list = List::Members { group: group.clone() };
    let listed = context.list(Some(org.clone()), list, "", None).await?;

    let mut members = Vec::new();
    for item in &listed.items {
        let Item::User { user } = item else { continue };
        let membership = user.more().groups.iter().find(|membership| membership.group == *group);
        let validity = membership.map(|membership| membership.bounds).unwrap_or_default().into();
        members.push(Member { user: user.id.clone(), name: user.name.clone(), validity });
    }
    Ok(members)
}
