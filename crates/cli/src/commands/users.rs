//! The `user` commands: profiles, assignments and invitations (UM-2 to UM-9, UM-23).

use std::path::Path;
use std::time::Duration;

use bailiwick_admin::results::item::{ItemView, Related};
use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::{Command, Field, PutMode, UserRow, Verb};
use bailiwick_policy::ids::{ObjectId, OrgCode, UserId};
use bailiwick_policy::limits::COMPOUND_PARTS_MAX;
use bailiwick_policy::object::Profile;
use bailiwick_policy::permission::Permission;
use bailiwick_policy::place::Place;
use bailiwick_policy::reassignment::Reassignment;
use bailiwick_policy::report::list::{Item, List};
use bailiwick_policy::selector::UserSelector;
use bailiwick_policy::stored::AttachmentValue;
use bailiwick_rpc::api::RuleFilter;
use bailiwick_rpc::token::Token;

use super::{assignments, ms, nothing_to_change, require_names, rules};
use crate::args::Smtp;
use crate::args::{
    Bundles, Job, Placed, RolesVerb, SetsVerb, UserFields, UserVerb, When, WidenWhen,
};
use crate::context::attachments::Edits;
use crate::context::instants::Concerned;
use crate::context::{Context, group_sets, read};
use crate::exit::CliError;
use crate::input::build::{self, text_field};
use crate::parse::parse_designation;
use crate::questions::who_can;
use crate::write::action::{Action, Plan};
use crate::write::invitation::Invitation;
use crate::write::secret::{self, NewSecret, Purpose};
use crate::write::{erase, widening};

pub(crate) fn action<'a>(context: &'a Context<'_>, verb: &'a UserVerb) -> Action<'a> {
    match verb {
        UserVerb::Create { id, name, user_type, audience, like, fields, job } => {
            Action::command(async {
                let mut row = row(id, fields)?;
                row.name = Some(build::value("--name", name.as_deref().unwrap_or(id))?);
                (row.user_type, row.audience) = (*user_type, *audience);
                let org = context.org().await?;
                let edits =
                    edits(Edits::of_new(ObjectId::User(org.clone(), row.id.clone())), fields)?;
                let assignments = job_commands(context, &row, job).await?;
                let command = match like {
                    Some(like) => Reassignment::Copy { row: Box::new(row), like: user_id(like)? }
                        .into_command(org.clone()),
                    None => Command::PutUsers {
                        org: org.clone(),
                        mode: PutMode::Create,
                        rows: vec![row],
                    },
                };
                edits.after(context, org, [command].into_iter().chain(assignments)).await
            })
        }
        UserVerb::Edit { id, name, user_type, fields } => Action::plan(async {
            let mut row = row(id, fields)?;
            (row.name, row.user_type) = (build::optional("--name", name.as_deref())?, *user_type);
            let changes_user = row != UserRow::new(user_id(id)?);
            if !changes_user && fields.external_id.is_none() && fields.service_account.is_none() {
                return Err(nothing_to_change(
                    "--name, --type, --email, --place, --no-place, --designation, --title, \
                     --first, --middle, --last, --mobile, --external-id or --service-account",
                ));
            }
            // A profile is replaced as a whole, so the parts that aren't given are read first.
            let mut reads = Vec::new();
            if row.profile.is_some() {
                let target = object_id(context, id).await?;
                let (item, _) = context.get_at(target.clone(), context.at_for_change()).await?;
                if let Item::User { user } = item {
                    row.profile = Some(edited_profile(user.more().profile.clone(), fields));
                    reads.push((target, user.meta.revision));
                }
            }
            let org = context.org().await?;
            let target = ObjectId::User(org.clone(), row.id.clone());
            let command =
                Command::PutUsers { org: org.clone(), mode: PutMode::Edit, rows: vec![row] };
            let edits = edits(Edits::of_existing(target), fields)?;
            let command = edits.after(context, org, changes_user.then_some(command)).await?;
            Ok(Plan { reads, ..Plan::from(vec![command]) })
        }),
        UserVerb::Move { ids, from_place, to_place } => Action::command(async {
            let users = ids.iter().map(|id| user_id(id)).collect::<Result<_, _>>()?;
            let from = match from_place {
                Some(place) => place.clone(),
                None => only_place(context, ids.first().map_or("", String::as_str)).await?,
            };
            Ok(Reassignment::Move { users, from, to: to_place.clone() }
                .into_command(context.org().await?))
        }),
        UserVerb::Remove { id, force } => Action::command(async {
            Ok(Command::Remove { target: object_id(context, id).await?, force: *force })
        }),
        UserVerb::Erase { id } => {
            Action::command(async { erase::command(context, user_id(id)?).await })
        }
        UserVerb::Sets(verb) => Action::commands(match verb {
            SetsVerb::Set(args) => assign_sets(context, Verb::Set, args, None),
            SetsVerb::Add(args) => {
                assign_sets(context, Verb::Add, &args.assignment, args.widen_places)
            }
            SetsVerb::Remove(args) => assign_sets(context, Verb::Remove, args, None),
        }),
        UserVerb::Roles(verb) => Action::commands(match verb {
            RolesVerb::Set(args) => assign_roles(context, Verb::Set, args, &[]),
            RolesVerb::Add(args) => {
                assign_roles(context, Verb::Add, &args.assignment, &args.widen_to)
            }
            RolesVerb::Remove(args) => assign_roles(context, Verb::Remove, args, &[]),
        }),
        UserVerb::Invite { id, lasts, code_out, send, smtp } => {
            Action::secret(invite(context, id, *lasts, code_out.as_deref(), send.then_some(smtp)))
        }
        UserVerb::List { listing, selector, place } => Action::query(read::list(
            context,
            selector.as_ref().or(place.as_ref()).map_or(List::Users, UserSelector::list),
            listing,
        )),
        UserVerb::Show { id } => Action::query(show(context, id)),
        UserVerb::Scopes { id } => Action::query(async {
            who_can::scopes(context, format!("user:{}", user_id(id)?)).await
        }),
    }
}

async fn only_place(context: &Context<'_>, id: &str) -> Result<Place, CliError> {
    let (item, _) = context.get_at(object_id(context, id).await?, context.at_for_change()).await?;
    if let Item::User { user } = item
        && let [place] = user.more().places.as_slice()
    {
        return Ok(place.clone());
    }
    Err(CliError::Usage(format!("user `{id}` does not have exactly one place: pass --from-place")))
}

pub(super) fn user_id(id: &str) -> Result<UserId, CliError> {
    build::value("user", id.trim().trim_start_matches("user:"))
}

async fn object_id(context: &Context<'_>, id: &str) -> Result<ObjectId, CliError> {
    Ok(ObjectId::User(context.org().await?, user_id(id)?))
}

fn row(id: &str, fields: &UserFields) -> Result<UserRow, CliError> {
    let mut row = UserRow::new(user_id(id)?);
    row.email = text_field(fields.email.as_deref());
    row.places = match (fields.no_place, fields.places.is_empty()) {
        (true, _) => Field::Clear,
        (false, true) => Field::Keep,
        (false, false) => Field::To(fields.places.clone()),
    };
    row.designation = match fields.designation.as_deref().map(str::trim) {
        None => Field::Keep,
        Some("") => Field::Clear,
        Some(text) => Field::To(
            parse_designation(text)
                .map_err(|error| CliError::Usage(format!("--designation: {error}")))?,
        ),
    };
    if profile_flags(fields).into_iter().any(Option::is_some) {
        row.profile = Some(edited_profile(Profile::default(), fields));
    }
    Ok(row)
}

fn edits(edits: Edits, fields: &UserFields) -> Result<Edits, CliError> {
    let edits = edits.external_id(fields.external_id.as_deref())?;
    Ok(edits.switch(fields.service_account, AttachmentValue::ServiceAccount))
}

fn profile_flags(fields: &UserFields) -> [&Option<String>; 5] {
    [&fields.title, &fields.first, &fields.middle, &fields.last, &fields.mobile]
}

/// Replaces the parts of a profile for which a flag is given.
fn edited_profile(mut profile: Profile, fields: &UserFields) -> Profile {
    let Profile { title, first, middle, last, mobile } = &mut profile;
    let parts = [title, first, middle, last, mobile];
    for (part, flag) in parts.into_iter().zip(profile_flags(fields)) {
        text_field(flag.as_deref()).apply(part);
    }
    profile
}

/// The commands that give a new user their user groups and permission sets.
async fn job_commands(
    context: &Context<'_>,
    row: &UserRow,
    Job { groups, sets, when }: &Job,
) -> Result<Vec<Command>, CliError> {
    let places = row.places.value().map_or(&[][..], Vec::as_slice);
    let is_empty = groups.is_empty() && sets.is_empty();
    if is_empty && *when == When::default() {
        return Ok(Vec::new());
    }
    if is_empty {
        let message = "--from and --until limit an assignment: add --group or --set";
        return Err(CliError::Usage(message.to_owned()));
    }
    if places.is_empty() {
        let message = "--group and --set apply at the user's own places: add --place";
        return Err(CliError::Usage(message.to_owned()));
    }

    let org = context.org().await?;
    let bounds = context.bounds(when, &Concerned::at(places)).await?;

    let mut commands = Vec::from_iter(groups.iter().map(|group| Command::AssignMembers {
        org: org.clone(),
        group: group.as_str().into(),
        verb: Verb::Add,
        users: vec![row.id.clone()],
        bounds,
        applications: Vec::new(),
    }));
    if !sets.is_empty() {
        commands.push(Command::AssignSets {
            org,
            user: row.id.clone(),
            verb: Verb::Add,
            sets: assignments(sets, places, bounds),
            permissions: Vec::new(),
        });
    }
    Ok(commands)
}

/// A single permission cannot be assigned. It is passed on so that the cluster explains why (UM-7).
async fn assign_sets(
    context: &Context<'_>,
    verb: Verb,
    args: &Placed,
    widen: Option<WidenWhen>,
) -> Result<Vec<Command>, CliError> {
    let org = context.org().await?;
    let bounds = context.bounds(&args.when, &concerned(&args.holder, &args.places.places)?).await?;
    require_names(verb, &args.bundles, "permission set")?;
    let (mut names, mut permissions) = (Vec::new(), Vec::new());
    for name in &args.bundles {
        match name.parse::<Permission>() {
            Ok(permission) if name.contains('/') => permissions.push(permission),
            _ => names.push(name.clone()),
        }
    }
    let sets = assignments(&names, &args.places.places, bounds);
    let mut commands = Vec::new();
    for user in args.holder.split(',') {
        let (org, sets, permissions) = (org.clone(), sets.clone(), permissions.clone());
        let command = Command::AssignSets { org, user: user_id(user)?, verb, sets, permissions };
        commands.push(widening::to_own_places(context, command, widen).await?);
    }
    Ok(combined(&org, commands))
}

fn concerned(users: &str, places: &[Place]) -> Result<Concerned, CliError> {
    let users = users.split(',').map(user_id).collect::<Result<_, _>>()?;
    Ok(Concerned { places: places.to_vec(), users })
}

/// Reads a user with the permission sets and the rules of their groups.
async fn show(context: &Context<'_>, id: &str) -> Result<ItemView, CliError> {
    let filter = RuleFilter { user: Some(user_id(id)?), ..RuleFilter::written() };
    let id = object_id(context, id).await?;
    let view = read::show(context, id.clone()).await?;
    let org = context.org().await?;
    let inherited_sets =
        group_sets::inherited(context.api, org, id.to_string(), view.at_revision).await?;
    let rules = rules::related(context, filter, view.at_revision).await?;
    Ok(ItemView { related: Some(Related::Inherited { inherited_sets, rules }), ..view })
}

async fn assign_roles(
    context: &Context<'_>,
    verb: Verb,
    args: &Bundles,
    widen_to: &[Place],
) -> Result<Vec<Command>, CliError> {
    let org = context.org().await?;
    let bounds = context.bounds(&args.when, &concerned(&args.holder, widen_to)?).await?;
    require_names(verb, &args.bundles, "role")?;
    let roles = assignments(&args.bundles, &[], bounds);
    let mut commands = Vec::new();
    for user in args.holder.split(',') {
        let command = Command::AssignUserRoles {
            org: org.clone(),
            user: user_id(user)?,
            verb,
            roles: roles.clone(),
        };
        commands.push(widening::to_places(context, command, widen_to).await?);
    }
    Ok(combined(&org, commands))
}

/// Combines the commands for several users into as few changes as possible.
fn combined(org: &OrgCode, commands: Vec<Command>) -> Vec<Command> {
    let compound = |part: &[Command]| Compound {
        org: org.clone(),
        commands: part.to_vec(),
        attachments: Vec::new(),
    };
    commands.chunks(COMPOUND_PARTS_MAX).map(|part| compound(part).into_command()).collect()
}

async fn invite(
    context: &Context<'_>,
    user: &str,
    lifetime: Duration,
    file: Option<&Path>,
    smtp: Option<&Smtp>,
) -> Result<(Command, NewSecret), CliError> {
    let token = Token::generate();
    let mail = match smtp {
        Some(smtp) => {
            Some(Box::new(Invitation::prepare(context, smtp, user_id(user)?, lifetime).await?))
        }
        None => None,
    };
    let command = Command::Invite {
        user: user_id(user)?,
        id: secret::id(None, user, "invitation", &token)?,
        secret: secret::hash(&token),
        lasts_ms: ms(lifetime),
        org: context.org().await?,
    };
    let purpose = Purpose::Invitation { user: user.to_owned(), mail };
    Ok((command, NewSecret { token, purpose, file: file.map(Path::to_owned) }))
}
