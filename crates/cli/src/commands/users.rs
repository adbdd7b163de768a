//! The `user` commands: profiles, assignments and invitations (UM-2 to UM-9, UM-23).

use std::path::Path;
use std::time::Duration;

use bailiwick_admin::results::item::{ItemView, Related};
use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::{Command, Field, PutMode, UserRow, Verb};
use bailiwick_policy::ids::{ObjectId, OrgCode, UserId};
use bailiwick_policy::limits::COMPOUND_PARTS_MAX;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{AttachmentValue, Profile};
use bailiwick_policy::permission::Permission;
use bailiwick_policy::place::Place;
use bailiwick_policy::reassignment::Reassignment;
use bailiwick_policy::report::list::{Item, List};
use bailiwick_policy::report::names::NameKind;
use bailiwick_policy::selector::UserSelector;
use bailiwick_rpc::api::RuleFilter;
use bailiwick_rpc::token::Token;

use super::{assignments, ms, nothing_to_change, require_names, rules, set_active};
use crate::args::Smtp;
use crate::args::{
    Bundles, Job, PlaceName, Placed, RolesVerb, SetsVerb, UserFields, UserVerb, When, WidenWhen,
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
                let mut row = row(context, new_id(id)?, fields).await?;
                row.name = Some(build::value("--name", name.as_deref().unwrap_or(id))?);
                (row.user_type, row.audience) = (*user_type, *audience);
                let org = context.org().await?;
                let edits =
                    edits(Edits::of_new(ObjectId::User(org.clone(), row.id.clone())), fields)?;
                let assignments = job_commands(context, &row, job).await?;
                let command = match like {
                    Some(like) => Reassignment::Copy {
                        row: Box::new(row),
                        like: context.names().user(like).await?,
                    }
                    .into_command(org.clone()),
                    None => Command::PutUsers {
                        org: org.clone(),
                        mode: PutMode::Create,
                        rows: vec![row],
                    },
                };
                Ok(edits.after(org, [command].into_iter().chain(assignments)))
            })
        }
        UserVerb::Edit { id, name, user_type, fields } => Action::plan(async {
            let id = context.names().user(id).await?;
            let mut row = row(context, id.clone(), fields).await?;
            (row.name, row.user_type) = (build::optional("--name", name.as_deref())?, *user_type);
            let changes_user = row != UserRow::new(id.clone());
            if !changes_user && fields.external_id.is_none() && fields.service_account.is_none() {
                return Err(nothing_to_change(
                    "--name, --type, --email, --place, --no-place, --designation, --title, \
                     --first, --middle, --last, --mobile, --external-id or --service-account",
                ));
            }
            // A profile is replaced as a whole, so the parts that aren't given are read first.
            let mut reads = Vec::new();
            if row.profile.is_some() {
                let target = ObjectId::User(context.org().await?, id);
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
            let command = edits.after(org, changes_user.then_some(command));
            Ok(Plan { reads, ..Plan::from(vec![command]) })
        }),
        UserVerb::Move { ids, from_place, to_place } => Action::command(async {
            let users = context.names().users(ids.iter()).await?;
            let to = context.names().place(to_place).await?;
            let from = match from_place {
                Some(place) => context.names().place(place).await?,
                None => only_place(context, ids.first().map_or("", String::as_str)).await?,
            };
            Ok(Reassignment::Move { users, from, to }.into_command(context.org().await?))
        }),
        UserVerb::Remove { id, force } => Action::command(async {
            Ok(Command::Remove { target: object_id(context, id).await?, force: *force })
        }),
        UserVerb::Erase { id } => Action::command(async {
            erase::command(context, context.names().user(id).await?).await
        }),
        UserVerb::Readmit { identifier } => Action::command(async {
            let identifier = identifier.trim().into();
            Ok(Mutation::ReadmitUser { org: context.org().await?, identifier }.into_command())
        }),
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
        UserVerb::Suspend { id } | UserVerb::Resume { id } => Action::command(async move {
            let target = ObjectId::User(context.org().await?, context.names().user(id).await?);
            Ok(set_active(target, matches!(verb, UserVerb::Resume { .. })))
        }),
        UserVerb::List { listing, selector, place } => Action::query(async {
            let selector = match place {
                Some(place) => Some(select_place(context, place).await?),
                None => selector.clone(),
            };
            read::list(context, selector.as_ref().map_or(List::Users, UserSelector::list), listing)
                .await
        }),
        UserVerb::Show { id } => Action::query(show(context, id)),
        UserVerb::Scopes { id } => Action::query(async {
            who_can::scopes(context, format!("user:{}", context.names().user(id).await?)).await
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

/// A bare code has always meant a store here, so it means another place only if no store has it.
async fn select_place(context: &Context<'_>, name: &PlaceName) -> Result<UserSelector, CliError> {
    let place = match name {
        PlaceName::Typed(Place::Org) => {
            return Err(CliError::Usage("omit --place to list everyone".to_owned()));
        }
        PlaceName::Typed(place) => place.to_string(),
        PlaceName::Code(code) => {
            let store = format!("store:{code}");
            let meanings = context.names().meanings_of(NameKind::Place, code).await?;
            if meanings.is_empty() || meanings.contains(&store) {
                store
            } else {
                context.names().place(name).await?.to_string()
            }
        }
    };
    build::value("--place", &place)
}

fn new_id(id: &str) -> Result<UserId, CliError> {
    id.trim().trim_start_matches("user:").parse().map_err(|error| {
        CliError::Usage(format!(
            "user: {error}; if this is an identity provider's ID, choose another and pass this one \
             as --external-id"
        ))
    })
}

async fn object_id(context: &Context<'_>, name: &str) -> Result<ObjectId, CliError> {
    Ok(ObjectId::User(context.org().await?, context.names().user(name).await?))
}

async fn row(context: &Context<'_>, id: UserId, fields: &UserFields) -> Result<UserRow, CliError> {
    let mut row = UserRow::new(id);
    row.email = text_field(fields.email.as_deref());
    row.places = match (fields.no_place, fields.places.is_empty()) {
        (true, _) => Field::Clear,
        (false, true) => Field::Keep,
        (false, false) => Field::To(context.names().places(&fields.places).await?),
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
    let concerned = concerned(context, &args.holder, &args.places.places).await?;
    let bounds = context.bounds(&args.when, &concerned).await?;
    require_names(verb, &args.bundles, "permission set")?;
    let (mut names, mut permissions) = (Vec::new(), Vec::new());
    for name in &args.bundles {
        match name.parse::<Permission>() {
            Ok(permission) if name.contains('/') => permissions.push(permission),
            _ => names.push(name.clone()),
        }
    }
    let sets = assignments(&names, &concerned.places, bounds);
    let mut commands = Vec::new();
    for user in concerned.users {
        let (org, sets, permissions) = (org.clone(), sets.clone(), permissions.clone());
        let command = Command::AssignSets { org, user, verb, sets, permissions };
        commands.push(widening::to_own_places(context, command, widen).await?);
    }
    Ok(combined(&org, commands))
}

/// Resolves a list of users, which commas separate, and some places.
async fn concerned(
    context: &Context<'_>,
    users: &str,
    places: &[PlaceName],
) -> Result<Concerned, CliError> {
    let users = context.names().users(users.split(',')).await?;
    Ok(Concerned { places: context.names().places(places).await?, users })
}

/// Reads a user with the permission sets and the rules of their groups.
async fn show(context: &Context<'_>, id: &str) -> Result<ItemView, CliError> {
    let org = context.org().await?;
    let user = context.names().user(id).await?;
    let filter = RuleFilter { user: Some(user.clone()), ..RuleFilter::written() };
    let id = ObjectId::User(org.clone(), user);

    let view = read::show(context, id.clone()).await?;
    let inherited_sets =
        group_sets::inherited(context.api, org, id.to_string(), view.at_revision).await?;
    let rules = rules::related(context, filter, view.at_revision).await?;
    Ok(ItemView { related: Some(Related::Inherited { inherited_sets, rules }), ..view })
}

async fn assign_roles(
    context: &Context<'_>,
    verb: Verb,
    args: &Bundles,
    widen_to: &[PlaceName],
) -> Result<Vec<Command>, CliError> {
    let org = context.org().await?;
    let concerned = concerned(context, &args.holder, widen_to).await?;
    let bounds = context.bounds(&args.when, &concerned).await?;
    require_names(verb, &args.bundles, "role")?;
    let roles = assignments(&args.bundles, &[], bounds);
    let mut commands = Vec::new();
    for user in concerned.users {
        let command =
            Command::AssignUserRoles { org: org.clone(), user, verb, roles: roles.clone() };
        commands.push(widening::to_places(command, &concerned.places));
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
    let user = context.names().user(user).await?;
    let token = Token::generate();
    let mail = match smtp {
        Some(smtp) => {
            Some(Box::new(Invitation::prepare(context, smtp, user.clone(), lifetime).await?))
        }
        None => None,
    };
    let command = Command::Invite {
        user: user.clone(),
        id: secret::id(None, user.as_str(), "invitation", &token)?,
        secret: secret::hash(&token),
        lasts_ms: ms(lifetime),
        org: context.org().await?,
    };
    let purpose = Purpose::Invitation { user: user.to_string(), mail };
    Ok((command, NewSecret { token, purpose, file: file.map(Path::to_owned) }))
}
