//! Users, user groups and applications: which rights they have, where, and until when.

use bailiwick_policy::ids::{OrgCode, UserId};
use bailiwick_policy::limits::{IMPORT_ROWS_MAX, PAGE_ROWS_MAX};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{Audience, User};

use super::marks::{self, MARK, MARK_ALL, RANGE, UNMARK};
use super::prelude::*;
use super::records::group_sets;
use super::{directories, user_forms as forms};
use crate::console::effect::Effects;
use crate::console::filter::{USER_COLUMNS, parse_users};
use crate::console::{abilities, places};

/// The tab of a group's members.
const MEMBERS_PANE: u8 = 2;
/// The permission sets, for their names. The lower numbers belong to the tabs.
const SETS: QueryKey = QueryKey::Data(View::Users, u8::MAX);
/// The user groups, for their names.
const GROUP_NAMES: QueryKey = QueryKey::Data(View::Users, u8::MAX - 17);

/// The users who have a permission set outside their own places.
const WITH_INACTIVE_SETS: QueryKey = QueryKey::Data(View::Users, u8::MAX - 16);

pub static USERS: Screen = Screen {
    title: "Users",
    keys: &[
        OPEN,
        Binding::create(
            "new",
            "n",
            "Create",
            "Create a user: hire them for a store, a user group and a period",
            NEW.run,
        ),
        Binding::change(
            "give-set",
            "a",
            "Assign set",
            "Assign a permission set to the user at given places",
            pick_set,
        )
        .when(can_manage),
        Binding::change(
            "move-users",
            "m",
            "Move",
            "Move the user to another place, with their permission sets",
            |model, _| forms::move_users(model),
        )
        .when(can_manage),
        Binding::change_record(
            "edit",
            "e",
            "Edit",
            "Edit the user's name, email, type, places and external ID",
            EDIT.run,
        ),
        MARK,
        Binding::change(
            "join-group",
            "+",
            "Add to group",
            "Add the user to a user group, or lend them to another store",
            pick_group_to_join,
        )
        .when(can_manage),
        Binding::change(
            "leave-group",
            "ctrl-t",
            "",
            "Remove the user from a user group, or end a loan",
            pick_group_to_leave,
        )
        .when(can_manage),
        Binding::change(
            "give-role",
            "I",
            "Assign role",
            "Assign an internal role to the user",
            pick_user_role,
        )
        .when(can_manage),
        Binding::change(
            "take-set",
            "t",
            "Remove set",
            "Remove a permission set from the user",
            |model, _| forms::unassign_set(model),
        )
        .when(has_sets),
        Binding::change(
            "invite",
            "K",
            "Invite",
            "Invite the user: create a one-time `bailiwick login` code to copy or email",
            |model, _| forms::invite(model),
        )
        .when(can_manage_one),
        Binding::change(
            "new-like",
            "N",
            "Clone",
            "Create a user with the same rights as this one",
            |model, _| forms::copy_user(model),
        )
        .when(can_manage_one),
        SUSPEND,
        REMOVE.when(|model| can_manage_one(model).and_then(|()| is_local(model))),
        MARK_ALL,
        RANGE,
        UNMARK,
        Binding::change(
            "erase",
            "",
            "Erase",
            "Permanently erase the suspended user's personal data, with a preview",
            |model, _| forms::erase(model),
        )
        .when(is_erasable),
    ],
    noun: "user",
    new: forms::new_user,
    edit: forms::edit_user,
    filter: Some(USER_COLUMNS),
    list: parse_users,
    fields: USER_FIELDS,
    awaits: marks::awaits,
    queries: user_queries,
    respond: marks::respond,
    refresh_derived: |model| {
        (RECORDS.refresh_derived)(model);
        marks::refresh(model);
    },
    close: |model| marks::cancel_range(model) || (RECORDS.close)(model),
    tabs: SUBJECT_TABS,
    ..RECORDS
};

pub static GROUPS: Screen = Screen {
    title: "User groups",
    keys: &[
        OPEN,
        Binding::create(
            "new",
            "n",
            "Create",
            "Create a user group (then add access controls and members)",
            NEW.run,
        ),
        Binding::change_record(
            "give-control",
            "a",
            "Assign control",
            "Assign an access control to the group's members",
            pick_control,
        ),
        Binding::change(
            "take-control",
            "t",
            "Remove control",
            "Remove an access control from the group",
            |model, _| forms::unassign_control(model),
        )
        .when(has_controls),
        Binding::change_record(
            "add-member",
            "+",
            "Add member",
            "Add a user to the group",
            pick_member,
        )
        .when(is_local),
        Binding::change(
            "give-set",
            "I",
            "Assign set",
            "Assign a permission set to the group's members at given places",
            pick_group_set,
        )
        .when(is_employee_group),
        Binding::change(
            "take-set",
            "ctrl-t",
            "Remove set",
            "Remove a permission set from the group",
            |model, _| forms::unassign_group_set(model),
        )
        .when(has_group_sets),
        super::bundles::TRANSFER,
        EDIT,
        Binding::change_record(
            "remove",
            "d delete",
            "Delete",
            "Delete the group, or remove the selected member",
            remove_group_or_member,
        ),
    ],
    noun: "user-group",
    new: forms::new_group,
    edit: forms::edit_group,
    list: |text| only(List::UserGroups, text),
    fields: &[
        field("name", 16, 36, 0),
        named("members", "members_total", 7, 8, 1),
        field("audience", 8, 8, 3),
        field("controls", 16, 60, 2),
        own(text("sets", 12, 60, 4), group_set_ids),
    ],
    tabs: &[
        ABOUT,
        Tab::Rows {
            name: "Members",
            list: |chosen| {
                if let Some(Item::UserGroup { group, .. }) = chosen.first() {
                    Some(List::Members { group: group.id.clone() })
                } else {
                    None
                }
            },
            fields: &[field("id", 10, 20, 0), field("name", 12, 30, 1), field("type", 8, 8, 2)],
            empty: ("No ordinary members", "Press + to add one. Overview lists members at places."),
        },
        GRANTS,
        HISTORY,
    ],
    ..RECORDS
};

pub static APPLICATIONS: Screen = Screen {
    title: "Applications",
    keys: &[
        OPEN,
        Binding::create(
            "new",
            "n",
            "Create",
            "Register an application (the key is shown once)",
            |model, _| forms::register_application(model),
        ),
        Binding::change_record(
            "give-role",
            "a",
            "Assign role",
            "Assign an additional role to the application",
            pick_application_role,
        ),
        Binding::change(
            "take-role",
            "t",
            "Remove role",
            "Remove a role from the application",
            |model, _| forms::unassign_application_role(model),
        )
        .when(has_roles),
        Binding::change_record(
            "set-roles",
            "",
            "",
            "Replace all of the application's roles",
            |model, _| forms::set_application_roles(model),
        ),
        Binding::change_record(
            "rotate-key",
            "K",
            "Rotate key",
            "Rotate the key: revoke the old keys now, or after an overlap",
            |model, _| forms::rotate_key(model),
        ),
        Binding::change_record(
            "edit",
            "e",
            "Edit",
            "Edit the application's name, access group, scopes, source and external ID",
            EDIT.run,
        ),
        super::suggest::OPEN,
        SUSPEND,
        REMOVE,
    ],
    noun: "application",
    edit: forms::edit_application,
    list: |text| only(List::Applications, text),
    fields: &[
        field("id", 10, 24, 0),
        field("name", 14, 30, 1),
        own(text("status", 9, 9, 3), status),
        own(text("type", 11, 11, 5), directories::application_type),
        field("roles", 12, 50, 2),
        field("keys", 4, 5, 4),
    ],
    queries: directories::application_queries,
    tabs: SUBJECT_TABS,
    ..RECORDS
};

fn user_queries(model: &Model) -> Result<Vec<Query>, String> {
    let mut queries = (RECORDS.queries)(model)?;
    let (with_inactive_sets, _) = parse_users("inactive:*")?;

    queries.push(Query::all(model, WITH_INACTIVE_SETS, with_inactive_sets, PAGE_ROWS_MAX));
    queries.push(Query::all(model, GROUP_NAMES, List::UserGroups, PAGE_ROWS_MAX));
    queries.extend(marks::query(model));
    queries.push(Query::all(model, SETS, List::Sets, PAGE_ROWS_MAX));
    Ok(queries)
}

/// The name of a permission set, or its ID if the set isn't loaded.
pub(super) fn set_name<'a>(model: &'a Model, id: &'a str) -> &'a str {
    let name = |item: &'a Item| match item {
        Item::Set { set, .. } if set.id.as_str() == id => Some(set.name.as_str()),
        _ => None,
    };
    places::loaded(model, SETS).into_iter().flatten().find_map(name).unwrap_or(id)
}

/// The groups of a user's ordinary memberships that have not expired.
pub(super) fn group_names(model: &Model, item: &Item) -> Cell {
    let Item::User { user } = item else { return Cell::default() };
    let memberships = user.more().groups.iter();
    let unexpired = memberships
        .filter(|membership| membership.bounds.not_after.is_none_or(|end| end.0 > model.wall_ms));

    let names: Vec<&str> =
        unexpired.map(|membership| group_name(model, membership.group.as_str())).collect();
    if names.is_empty() { Cell::new("·", model.theme.dim) } else { names.join(", ").into() }
}

fn group_name<'a>(model: &'a Model, id: &'a str) -> &'a str {
    let name = |item: &'a Item| match item {
        Item::UserGroup { group, .. } if group.id.as_str() == id => Some(group.name.as_str()),
        _ => None,
    };
    places::loaded(model, GROUP_NAMES).into_iter().flatten().find_map(name).unwrap_or(id)
}

/// Whether a user has a permission set outside their own places, where it has no effect.
pub(super) fn has_inactive_set(model: &Model, user: &User) -> bool {
    let all = places::loaded(model, WITH_INACTIVE_SETS).unwrap_or_default();
    all.iter().any(|item| matches!(item, Item::User { user: listed } if listed.id == user.id))
}

/// Stages the suspension of the marked users, or resumes them if all are suspended.
pub(super) fn toggle_marked(model: &mut Model) {
    let Some(org) = model.org.clone() else { return };
    let should_resume = marks::chosen(model).all(|user| user.is_active() == Some(false));
    let users: Vec<UserId> =
        marks::chosen(model).filter_map(|user| user.key().parse().ok()).collect();

    let changes =
        users.chunks(IMPORT_ROWS_MAX).map(|users| status_change(&org, users, should_resume));
    let staged = pipeline::stage(model, changes);
    if !staged.is_empty() {
        model.marks.remove(&View::Users);
    }
}

/// The change that resumes users if `active` is true, and otherwise suspends them.
fn status_change(org: &OrgCode, users: &[UserId], active: bool) -> Staged {
    let verb = if active { "resume" } else { "suspend" };
    let title = format!("{verb} {}", counted(users.len() as u64, "user"));

    let mutation = Mutation::SetUsersActive {
        org: org.clone(),
        users: users.to_vec(),
        active,
        missing: false,
    };
    Staged::new(title, mutation.into_command())
}

/// Whether the signed-in user may change the assignments of the marked or selected users.
fn can_manage(model: &Model) -> Result<(), &'static str> {
    marks::in_reach(model)?;
    marks::chosen(model).next().ok_or("no row selected")?;

    if marks::chosen(model).all(|user| abilities::may_assign(model, user)) {
        Ok(())
    } else {
        Err("only an owner may manage admins and owners")
    }
}

fn can_manage_one(model: &Model) -> Result<(), &'static str> {
    has_no_marks(model)?;
    can_manage(model)
}

fn is_local(model: &Model) -> Result<(), &'static str> {
    has_record(model)?;
    if is_linked(model) { Err("a directory manages this: make the change there") } else { Ok(()) }
}

fn is_erasable(model: &Model) -> Result<(), &'static str> {
    can_manage_one(model)?;
    let is_suspended = record(model).and_then(Item::is_active) == Some(false);
    if is_suspended { Ok(()) } else { Err("suspend the user first") }
}

fn has_sets(model: &Model) -> Result<(), &'static str> {
    can_manage(model)?;
    first_held(model, "sets").map(drop).ok_or("no permission set is assigned directly to the user")
}

fn has_controls(model: &Model) -> Result<(), &'static str> {
    has_record(model)?;
    first_held(model, "controls").map(drop).ok_or("the group has no access controls")
}

fn is_employee_group(model: &Model) -> Result<(), &'static str> {
    match record(model).ok_or("no row selected")? {
        Item::UserGroup { group, .. } if group.audience == Audience::Employee => Ok(()),
        _ => Err("only groups of employees can have permission sets"),
    }
}

fn has_group_sets(model: &Model) -> Result<(), &'static str> {
    let sets = group_sets::of_group(model, record(model).ok_or("no row selected")?);
    if sets.is_empty() { Err("the group has no permission sets") } else { Ok(()) }
}

fn group_set_ids(model: &Model, item: &Item) -> Cell {
    let sets = group_sets::of_group(model, item);
    let mut ids: Vec<&str> = sets.iter().map(|grant| grant.set.as_str()).collect();
    ids.dedup();
    ids.join(", ").into()
}

fn has_roles(model: &Model) -> Result<(), &'static str> {
    has_record(model)?;
    first_held(model, "roles").map(drop).ok_or("the application has no roles")
}

fn remove_group_or_member(model: &mut Model, effects: &mut Effects) {
    match model.item().map(Item::key) {
        Some(user) if pane(model) == MEMBERS_PANE => forms::remove_member(model, &user),
        _ => (REMOVE.run)(model, effects),
    }
}

fn pick_set(model: &mut Model, _: &mut Effects) {
    Picker::open_for_row(model, "Select a permission set", View::Sets, forms::assign_set);
}

fn pick_group_set(model: &mut Model, _: &mut Effects) {
    Picker::open_for_row(model, "Select a permission set", View::Sets, forms::assign_group_set);
}

fn pick_group_to_join(model: &mut Model, _: &mut Effects) {
    Picker::open_for_row(model, "Select a user group", View::UserGroups, forms::join_group);
}

fn pick_group_to_leave(model: &mut Model, _: &mut Effects) {
    Picker::open(model, "Select a user group", &[View::UserGroups], forms::leave_group);
}

fn pick_user_role(model: &mut Model, _: &mut Effects) {
    Picker::open_for_row(model, "Select a role", View::Roles, forms::assign_user_role);
}

fn pick_control(model: &mut Model, _: &mut Effects) {
    Picker::open_for_row(model, "Select an access control", View::Controls, forms::assign_control);
}

fn pick_member(model: &mut Model, _: &mut Effects) {
    Picker::open_for_row(model, "Select a user to add", View::Users, forms::add_member);
}

fn pick_application_role(model: &mut Model, _: &mut Effects) {
    Picker::open_for_row(model, "Select a role", View::Roles, forms::assign_application_role);
}
