//! The forms of the screens for users, user groups and applications.

use std::time::Duration;

use bailiwick_policy::ids::{ApplicationId, ExternalId, UserId};
use bailiwick_policy::object::{ApplicationType, User, UserType};
use bailiwick_policy::place::Place;
use bailiwick_policy::report::abilities::Ability;
use clap::ValueEnum;

use super::prelude::*;
use super::records::{group_sets, permanent_places};
use crate::cli::args::{
    ApplicationRoles, ApplicationVerb, Bundles, BundlesAddition, ControlsVerb, GroupSetsVerb, Job,
    KeyFlags, MembersAddition, MembersRemoval, MembersVerb, Placed, Places, RolesVerb,
    SetsAddition, SetsVerb, UserFields, UserGroupVerb, UserVerb, When, WidenWhen,
};
use crate::cli::invocation::Parsed;
use crate::console::abilities;
use crate::console::widgets::form::fields::REVOKE_NOW;
use crate::parse::{parse_audience, parse_lifetime, parse_switch, parse_user_type};
use crate::time::{parse_ahead, parse_until};

const LOAN_PLACES: FormField = FormField::new(
    "At",
    "For a loan: stores or zones. Empty means the user's own places.",
    Kind::Place,
)
.list()
.flag("--place");
const USER_ID: FormField = FormField::parsed::<UserId>("User ID", fields::PERMANENT);
const EXTERNAL_ID: FormField = FormField::parsed::<ExternalId>(
    "External ID",
    "Optional: the ID that AuthZEN requests use, such as an identity provider's.",
)
.extra()
.flag("--external-id");
const SERVICE_ACCOUNT: FormField = FormField::choice(
    "Service account",
    "Optional: whether the user is automation. Only an owner can set this.",
    &[("off", "a person"), ("on", "can propose changes, but cannot approve them")],
)
.extra()
.flag("--service-account");
const FROM_PLACE: FormField =
    FormField::new("From", "The store, zone or concept that is left.", Kind::Place)
        .flag("--from-place");
const TO_PLACE: FormField =
    FormField::new("To", "The new store, zone or concept.", Kind::Place).flag("--to-place");
const WIDEN_PLACES: FormField = FormField::choice(
    "Let them act there",
    "Adds the places to the user's own, for as long as the assignment lasts.",
    &[
        ("auto", "if one of them lies outside the user's own"),
        ("always", "also a zone or concept that contains the user's own"),
        ("never", "the set applies only within the user's own"),
    ],
)
.extra()
.flag("--widen-places");
const ASSIGNED_SET: FormField =
    FormField::new("Permission set", "The set to take away.", Kind::Held);
const REMOVED_PLACES: FormField =
    FormField::new("Places", "Leave empty to take the set away everywhere.", Kind::Place)
        .list()
        .flag("--place");
const ENDED_LOAN_PLACES: FormField = FormField::new(
    "At",
    "Ends only the loan to these places. Empty ends the membership and all loans.",
    Kind::Place,
)
.list()
.flag("--place");
const WIDEN_TO: FormField = FormField::new(
    "Let them act at",
    "Optional: places to add to the user's own, for as long as this lasts.",
    Kind::Place,
)
.list()
.extra()
.flag("--widen-to");
const AUDIENCE: FormField = FormField::choice(
    "Audience",
    "It cannot be changed later.",
    &[("employee", ""), ("customer", "")],
)
.flag("--audience");
const GROUP_PLACES: FormField = FormField::new(
    "Places",
    "Stores, zones or concepts, separated by commas. Empty means everywhere.",
    Kind::Place,
)
.list()
.flag("--place");
const ASSIGNED_CONTROL: FormField =
    FormField::new("Access control", "The one to remove.", Kind::Held);
const GROUP_SET: FormField =
    FormField::new("Permission set", "The set to take away.", Kind::GroupSet);
const APPLICATION_ID: FormField =
    FormField::parsed::<ApplicationId>("Application ID", fields::PERMANENT);
const APPLICATION_TYPE: FormField = FormField::choice(
    "Type",
    "It cannot be changed later.",
    &[("application", ""), ("extension", "")],
)
.flag("--type");
const NEW_ROLES: FormField =
    FormField::record("Roles", "Separate roles with commas. Empty means no roles.", || List::Roles)
        .list()
        .flag("--role")
        .or_else("--no-roles");
const SOURCE: FormField =
    FormField::text("Source", "Optional: where the application comes from.").flag("--source");
const ROLES: FormField =
    FormField::record("Roles", "Separate roles with commas. Empty removes all.", || List::Roles)
        .list();
const ASSIGNED_ROLE: FormField = FormField::new("Role", "The role to take away.", Kind::Held);

const JOB_GROUPS: FormField =
    FormField::record("User groups", "Optional: their job, such as Cashiers.", || List::UserGroups)
        .flag("--group")
        .list();

/// The lines of the forms that add a member to a user group.
const MEMBERSHIP: [(FormField, &str); 3] =
    [(LOAN_PLACES, ""), (fields::UNTIL, ""), (fields::FROM, "")];

/// Opens the form that creates a user and their group memberships in one change.
pub fn new_user(model: &mut Model) {
    let note = "The user works at these places, as a member of these groups.";
    let store = match abilities::own_places(model) {
        [store @ Place::Store(_)] => store.to_string(),
        _several_stores => String::new(),
    };
    let lines = [
        (USER_ID, ""),
        (fields::NAME, ""),
        (fields::USER_PLACES, &store),
        (JOB_GROUPS, ""),
        (fields::UNTIL, ""),
        (fields::FROM, ""),
        (fields::EMAIL.extra(), ""),
        (fields::USER_TYPE.extra(), "standard"),
        (EXTERNAL_ID, ""),
        (SERVICE_ACCOUNT, ""),
    ];

    create(model, note, lines, |entries| {
        let [id, name, places, groups, until, from, email, user_type, external_id, service] =
            entries;
        let when = When { from: from.parse(parse_ahead)?, until: until.parse(parse_until)? };

        let id = id.required()?;
        let user_type = user_type.parse(parse_user_type)?;
        if places.text.is_none() && user_type != Some(UserType::Owner) {
            return Err("Places is required: enter a store, a zone, or org".to_owned());
        }

        Ok(Subcommand::User(UserVerb::Create {
            id,
            name: name.text,
            user_type,
            audience: None,
            like: None,
            fields: user_fields(email.text, &places, external_id, &service)?,
            job: Box::new(Job { groups: groups.list(), sets: Vec::new(), when }),
        }))
    });
}

pub fn edit_user(model: &mut Model) {
    if !abilities::has(model, Ability::EditUser) {
        return correct_name(model);
    }
    if is_linked(model) {
        return edit_linked_user(model);
    }

    let note = "Permission sets apply only within the user's places.";
    let lines = [
        (fields::NAME, "name"),
        (fields::EMAIL, "email"),
        (fields::USER_TYPE, "type"),
        (fields::USER_PLACES, "places"),
        (EXTERNAL_ID, "external_id"),
        (SERVICE_ACCOUNT, "service_account"),
    ];

    edit(model, note, &["user", "edit", IT], lines, |id, entries| {
        let [name, email, user_type, places, external_id, service] = entries;
        Ok(Subcommand::User(UserVerb::Edit {
            id,
            name: name.text,
            user_type: user_type.parse(parse_user_type)?,
            fields: user_fields(email.text, &places, external_id, &service)?,
        }))
    });
}

/// Opens a form for the name alone, which is the only edit of a user that can be proposed.
fn correct_name(model: &mut Model) {
    let note = "Only an owner can change a name. You can request it in the preview.";

    edit(model, note, &["user", "edit", IT], [(fields::NAME, "name")], |id, [name]| {
        let name = Some(name.required()?);
        Ok(Subcommand::User(UserVerb::Edit { id, name, user_type: None, fields: Box::default() }))
    });
}

fn edit_linked_user(model: &mut Model) {
    let note = "A directory manages the name and the email address.";
    let lines = [
        (fields::USER_TYPE, "type"),
        (fields::USER_PLACES, "places"),
        (EXTERNAL_ID, "external_id"),
        (SERVICE_ACCOUNT, "service_account"),
    ];

    edit(model, note, &["user", "edit", IT], lines, |id, entries| {
        let [user_type, places, external_id, service] = entries;
        Ok(Subcommand::User(UserVerb::Edit {
            id,
            name: None,
            user_type: user_type.parse(parse_user_type)?,
            fields: user_fields(None, &places, external_id, &service)?,
        }))
    });
}

pub fn copy_user(model: &mut Model) {
    let title = "New user with the same rights";
    let note = "The new user gets the same permission sets, user groups and roles.";
    let places = permanent_places(model);
    let lines = [
        (USER_ID, ""),
        (fields::NAME, ""),
        (fields::EMAIL, ""),
        (fields::USER_PLACES, places.as_str()),
    ];

    let words = ["user", "create", "--like", IT];
    fill(model, title, note, &words, lines, |like, [id, name, email, places]| {
        let places = places.parse_list(str::parse)?;
        Ok(Subcommand::User(UserVerb::Create {
            id: id.required()?,
            name: name.text,
            user_type: None,
            audience: None,
            like: Some(like),
            job: Box::default(),
            fields: Box::new(UserFields { email: email.text, places, ..UserFields::default() }),
        }))
    });
}

pub fn move_users(model: &mut Model) {
    let Some(Item::User { user }) = super::marks::chosen(model).next() else { return };
    let note = "Permission sets move along. To move later, schedule the change in its preview.";
    let from = suggest_origin(model, user).map(Place::to_string).unwrap_or_default();
    let lines = [(FROM_PLACE, from.as_str()), (TO_PLACE, "")];

    fill_for_users(model, "Move", note, &["user", "move", IT], lines, |ids, [from, to]| {
        Ok(Subcommand::User(UserVerb::Move {
            ids: ids.split(',').map(str::to_owned).collect(),
            from_place: Some(from.parse_required(str::parse)?),
            to_place: to.parse_required(str::parse)?,
        }))
    });
}

/// The place that a user most likely moves from. A permission set that was left behind shows where
/// the user came from; without one, the result is the user's first place.
fn suggest_origin<'a>(model: &Model, user: &'a User) -> Option<&'a Place> {
    let details = user.more();
    let mut set_places = details.sets.iter().flat_map(|set| &set.places);

    match set_places.find(|place| !details.places.contains(place)) {
        Some(left_behind) if super::users::has_inactive_set(model, user) => Some(left_behind),
        _ => details.places.first(),
    }
}

pub fn assign_set(model: &mut Model, set: &Item) {
    let title = format!("Assign {}", name_of(set));
    let set = set.key();

    // Marked users may work at different places, so their form starts with the signed-in user's
    // places and widens nobody's own.
    let has_marks = !super::marks::in_effect(model).is_empty();
    let note = if has_marks { "Each user gets the set within their own places." } else { "" };
    let places = if has_marks {
        Vec::from_iter(abilities::own_places(model).iter().map(Place::to_string)).join(",")
    } else {
        permanent_places(model)
    };
    let lines = [
        (fields::USER_PLACES, places.as_str()),
        (fields::UNTIL, ""),
        (WIDEN_PLACES, if has_marks { "never" } else { "auto" }),
        (fields::FROM, ""),
    ];

    let words = ["user", "sets", "add", IT, &set.clone()];
    fill_for_users(model, &title, note, &words, lines, move |user, entries| {
        let [places, until, widen, from] = entries;
        let mut assignment = placed_bundle_args(user, &set, Some(&places), Some(&until))?;
        assignment.when.from = from.parse(parse_ahead)?;
        let args = SetsAddition { assignment, widen_places: widen.parse(parse_widen_when)? };
        Ok(Subcommand::User(UserVerb::Sets(SetsVerb::Add(args))))
    });
}

pub fn unassign_set(model: &mut Model) {
    let Some(first) = first_held(model, "sets") else { return };
    let lines = [(ASSIGNED_SET, first.as_str()), (REMOVED_PLACES, "")];

    let words = ["user", "sets", "remove", IT];
    fill_for_users(model, "Remove a permission set", "", &words, lines, |user, [set, places]| {
        let args = placed_bundle_args(user, &set.required()?, Some(&places), None)?;
        Ok(Subcommand::User(UserVerb::Sets(SetsVerb::Remove(args))))
    });
}

pub fn join_group(model: &mut Model, group: &Item) {
    let title = format!("Add to {}", name_of(group));
    let group = group.key();
    let words = ["user-group", "members", "add", &group.clone(), IT];
    fill_for_users(model, &title, "", &words, MEMBERSHIP, move |user, entries| {
        add_member_command(group.clone(), &user, entries)
    });
}

pub fn leave_group(model: &mut Model, group: &Item) {
    let title = format!("Remove from {}", name_of(group));
    let group = group.key();

    let words = ["user-group", "members", "remove", &group.clone(), IT];
    fill_for_users(model, &title, "", &words, [(ENDED_LOAN_PLACES, "")], move |user, [places]| {
        let assignment = bundle_args(group.clone(), &user, None)?;
        let args = MembersRemoval { assignment, places: places.parse_list(str::parse)? };
        Ok(Subcommand::UserGroup(UserGroupVerb::Members(MembersVerb::Remove(args))))
    });
}

pub fn assign_user_role(model: &mut Model, role: &Item) {
    let role = role.key();

    let words = ["user", "roles", "add", IT, &role.clone()];
    let lines = [(fields::UNTIL, ""), (WIDEN_TO, "")];
    fill_for_users(model, "Assign a role", "", &words, lines, move |user, [until, widen_to]| {
        let assignment = bundle_args(user, &role, Some(&until))?;
        let args = BundlesAddition { assignment, widen_to: widen_to.parse_list(str::parse)? };
        Ok(Subcommand::User(UserVerb::Roles(RolesVerb::Add(args))))
    });
}

/// Invites the selected user. The invitation is also prepared as an email if the user has an
/// address and a mail server is configured.
pub fn invite(model: &mut Model) {
    let Some(item @ Item::User { user }) = record(model) else { return };
    let about = id(item);

    // The parser reads the mail settings from the environment.
    let words = ["user", "invite", user.id.as_str()].map(str::to_owned).to_vec();
    let mut command = match Invocation::parse(words) {
        Ok(Parsed::Command(command)) => command,
        Ok(Parsed::Help(_)) => return,
        Err(error) => return model.notify(Tone::Bad, error.to_string()),
    };

    if let Subcommand::User(UserVerb::Invite { send, smtp, .. }) = &mut *command.subcommand
        && smtp.smtp.is_some()
        && smtp.mail_from.is_some()
        && user.more().email.is_some()
    {
        *send = true;
        command.words.push("--send".to_owned());
    }
    command_line::ask(model, command, about, None);
}

pub fn erase(model: &mut Model) {
    ask(model, &["user", "erase", IT], |id| Subcommand::User(UserVerb::Erase { id }));
}

pub fn new_group(model: &mut Model) {
    let note = "Add members and rules afterwards.";
    let lines =
        [(fields::NAME.positional(), ""), (fields::DESCRIPTION, ""), (AUDIENCE, "employee")];

    let build = |[name, description, audience]: [FormEntry; 3]| {
        Ok(Subcommand::UserGroup(UserGroupVerb::Create {
            name: name.required()?,
            description: description.text.unwrap_or_default(),
            audience: audience.parse(parse_audience)?,
        }))
    };

    Form::command("New user group", note, &["user-group", "create"], lines, build).open(model);
}

pub fn edit_group(model: &mut Model) {
    let words = ["user-group", "edit", IT];
    if is_linked(model) {
        let note = "A directory manages the name and the members.";
        let lines = [(fields::DESCRIPTION, "description")];
        return edit(model, note, &words, lines, |group, [description]| {
            let description = description.text;
            Ok(Subcommand::UserGroup(UserGroupVerb::Edit { group, name: None, description }))
        });
    }

    let lines = [(fields::NAME, "name"), (fields::DESCRIPTION, "description")];
    edit(model, "The ID does not change.", &words, lines, |group, [name, description]| {
        Ok(Subcommand::UserGroup(UserGroupVerb::Edit {
            group,
            name: name.text,
            description: description.text,
        }))
    });
}

pub fn assign_control(model: &mut Model, control: &Item) {
    let title = format!("Assign {}", name_of(control));
    let control = control.key();
    let lines = [(GROUP_PLACES, ""), (fields::UNTIL, "")];

    let words = ["user-group", "controls", "add", IT, &control.clone()];
    fill(model, &title, "", &words, lines, move |group, [places, until]| {
        let args = placed_bundle_args(group, &control, Some(&places), Some(&until))?;
        Ok(Subcommand::UserGroup(UserGroupVerb::Controls(ControlsVerb::Add(args))))
    });
}

pub fn unassign_control(model: &mut Model) {
    let Some(first) = first_held(model, "controls") else { return };
    let title = "Remove an access control";
    let note = "Members lose any scope that only this access control grants.";

    let words = ["user-group", "controls", "remove", IT];
    fill(model, title, note, &words, [(ASSIGNED_CONTROL, &first)], |group, [control]| {
        let args = placed_bundle_args(group, &control.required()?, None, None)?;
        Ok(Subcommand::UserGroup(UserGroupVerb::Controls(ControlsVerb::Remove(args))))
    });
}

pub fn assign_group_set(model: &mut Model, set: &Item) {
    let title = format!("Assign {}", name_of(set));
    let note = "Each member gets the set within their own places.";
    let set = set.key();
    let lines = [(fields::USER_PLACES, ""), (fields::UNTIL, "")];

    let words = ["user-group", "sets", "add", IT, &set.clone()];
    fill(model, &title, note, &words, lines, move |group, [places, until]| {
        let args = placed_bundle_args(group, &set, Some(&places), Some(&until))?;
        Ok(Subcommand::UserGroup(UserGroupVerb::Sets(GroupSetsVerb::Add(args))))
    });
}

pub fn unassign_group_set(model: &mut Model) {
    let Some(group) = record(model) else { return };
    let first = group_sets::of_group(model, group).first().map(|grant| grant.set.to_string());
    let Some(first) = first else { return };

    let title = "Remove a permission set";
    let note = "Members lose any permission that only this set grants.";
    let lines = [(GROUP_SET, first.as_str()), (REMOVED_PLACES, "")];

    let words = ["user-group", "sets", "remove", IT];
    fill(model, title, note, &words, lines, |group, [set, places]| {
        let args = placed_bundle_args(group, &set.required()?, Some(&places), None)?;
        Ok(Subcommand::UserGroup(UserGroupVerb::Sets(GroupSetsVerb::Remove(args))))
    });
}

pub fn add_member(model: &mut Model, user: &Item) {
    let user = user.key();
    let words = ["user-group", "members", "add", IT, &user.clone()];
    fill(model, "Add a member", "", &words, MEMBERSHIP, move |group, entries| {
        add_member_command(group, &user, entries)
    });
}

pub fn remove_member(model: &mut Model, user: &str) {
    ask(model, &["user-group", "members", "remove", IT, user], |group| {
        let args = Bundles { holder: group, bundles: vec![user.to_owned()], when: When::default() };
        Subcommand::UserGroup(UserGroupVerb::Members(MembersVerb::Remove(args.into())))
    });
}

pub fn register_application(model: &mut Model) {
    let title = "Register an application";
    let note = "The application may do only what its roles and its access group grant.";
    let lines = [
        (APPLICATION_ID, ""),
        (fields::NAME, ""),
        (APPLICATION_TYPE, "application"),
        (NEW_ROLES, ""),
        (fields::ACCESS_GROUP, ""),
        (fields::KEY_TTL, ""),
        (EXTERNAL_ID, ""),
    ];

    let build = |[id, name, kind, roles, group, lifetime, external_id]: [FormEntry; 7]| {
        Ok(Subcommand::Application(ApplicationVerb::Create {
            id: id.required()?,
            name: name.text,
            kind: kind.parse(str::parse)?.unwrap_or(ApplicationType::Application),
            roles: roles.list(),
            no_roles: roles.text.is_none(),
            scopes: Vec::new(),
            group: group.text,
            source: None,
            external: false,
            external_id: external_id.text,
            without_key: false,
            key: key_flags(&lifetime)?,
        }))
    };

    Form::command(title, note, &["application", "create"], lines, build).open(model);
}

pub fn edit_application(model: &mut Model) {
    let note = "The ID and the type do not change.";
    let lines = [
        (fields::NAME, "name"),
        (fields::ACCESS_GROUP, "group"),
        (fields::SCOPES, "scopes"),
        (SOURCE, "source"),
        (EXTERNAL_ID, "external_id"),
    ];

    edit(model, note, &["application", "edit", IT], lines, |id, entries| {
        let [name, group, scopes, source, external_id] = entries;
        Ok(Subcommand::Application(ApplicationVerb::Edit {
            id,
            name: name.text,
            group: group.text,
            scopes: scopes.list(),
            no_scopes: false,
            source: source.text,
            external: None,
            external_id: external_id.text,
        }))
    });
}

pub fn assign_application_role(model: &mut Model, role: &Item) {
    let role = role.key();
    let words = ["application", "roles", "add", IT, &role.clone()];
    fill(model, "Assign a role", "", &words, [(fields::UNTIL, "")], move |application, [until]| {
        let args = bundle_args(application, &role, Some(&until))?;
        Ok(Subcommand::Application(ApplicationVerb::Roles(ApplicationRoles::Add(args))))
    });
}

pub fn set_application_roles(model: &mut Model) {
    let Some(Item::Application { application, .. }) = record(model) else { return };
    let note = "The application gets exactly these roles, without time limits.";
    let roles = Vec::from_iter(application.roles.iter().map(|grant| grant.role.as_str())).join(",");

    let words = ["application", "roles", "set", IT];
    fill(model, "Replace the roles", note, &words, [(ROLES, &roles)], |holder, [roles]| {
        let args = Bundles { holder, bundles: roles.list(), when: When::default() };
        Ok(Subcommand::Application(ApplicationVerb::Roles(ApplicationRoles::Set(args))))
    });
}

pub fn unassign_application_role(model: &mut Model) {
    let Some(first) = first_held(model, "roles") else { return };
    let title = "Remove a role";
    let note = "The application loses any access that only this role grants.";

    let words = ["application", "roles", "remove", IT];
    fill(model, title, note, &words, [(ASSIGNED_ROLE, &first)], |application, [role]| {
        let args = bundle_args(application, &role.required()?, None)?;
        Ok(Subcommand::Application(ApplicationVerb::Roles(ApplicationRoles::Remove(args))))
    });
}

pub fn rotate_key(model: &mut Model) {
    let note = "The new key is shown once. Decide what happens to the old keys.";
    let words = ["application", "rotate-key", IT];

    // Neither choice is safe as a default: one keeps a leaked key, the other causes an outage.
    let lines = [(fields::OVERLAP, ""), (fields::NEW_KEY_TTL, "")];
    fill(model, "Rotate the key", note, &words, lines, |id, [overlap, lifetime]| {
        Ok(Subcommand::Application(ApplicationVerb::RotateKey {
            id,
            overlap: overlap.parse_required(parse_overlap)?,
            key: key_flags(&lifetime)?,
            key_for_ever: false,
        }))
    });
}

/// Parses how long old keys stay valid; `None` revokes them at once.
pub(super) fn parse_overlap(text: &str) -> Result<Option<Duration>, String> {
    if text == REVOKE_NOW {
        return Ok(None);
    }
    parse_lifetime(text)
        .map(Some)
        .map_err(|_| format!("expected {REVOKE_NOW}, or a duration such as 2h"))
}

fn user_fields(
    email: Option<String>,
    places: &FormEntry,
    external_id: FormEntry,
    service_account: &FormEntry,
) -> Result<Box<UserFields>, String> {
    Ok(Box::new(UserFields {
        email,
        places: places.parse_list(str::parse)?,
        external_id: external_id.text,
        service_account: service_account.parse(parse_switch)?,
        ..UserFields::default()
    }))
}

fn key_flags(lifetime: &FormEntry) -> Result<KeyFlags, String> {
    Ok(KeyFlags { key_lasts: lifetime.parse(parse_lifetime)?, ..KeyFlags::default() })
}

/// The arguments that assign one bundle to a holder.
fn bundle_args(holder: String, name: &str, until: Option<&FormEntry>) -> Result<Bundles, String> {
    let until = until.map_or(Ok(None), |until| until.parse(parse_until))?;
    Ok(Bundles { holder, bundles: vec![name.to_owned()], when: When { from: None, until } })
}

/// The subcommand for the lines of [`MEMBERSHIP`].
fn add_member_command(
    group: String,
    user: &str,
    [places, until, from]: [FormEntry; 3],
) -> Result<Subcommand, String> {
    let mut assignment = bundle_args(group, user, Some(&until))?;
    assignment.when.from = from.parse(parse_ahead)?;

    let addition = BundlesAddition { assignment, widen_to: Vec::new() };
    let args = MembersAddition { addition, places: places.parse_list(str::parse)? };
    Ok(Subcommand::UserGroup(UserGroupVerb::Members(MembersVerb::Add(args))))
}

fn parse_widen_when(text: &str) -> Result<WidenWhen, &'static str> {
    WidenWhen::from_str(text, false).map_err(|_| "expected auto, always or never")
}

/// The arguments that assign one bundle to a holder at given places.
fn placed_bundle_args(
    holder: String,
    name: &str,
    places: Option<&FormEntry>,
    until: Option<&FormEntry>,
) -> Result<Placed, String> {
    let places = places.map_or(Ok(Vec::new()), |places| places.parse_list(str::parse))?;
    let Bundles { holder, bundles, when } = bundle_args(holder, name, until)?;
    Ok(Placed { holder, bundles, places: Places { places }, when })
}
