//! Users, user groups and applications: which rights they have, where, and until when.

use super::prelude::*;
use super::user_forms as forms;

/// The tab of a group's members.
const MEMBERS: u8 = 2;

pub static USERS: Screen = Screen {
    title: "Users",
    keys: &[
        OPEN,
        Binding::create(
            "new",
            "n",
            "new",
            "create a user: then give it permission sets, and invite it",
            NEW.run,
        ),
        Binding::change_record(
            "give-set",
            "a",
            "permission set",
            "give the user a permission set, at places",
            |model, _| {
                Picker::open_for_row(model, "Which permission set?", View::Sets, forms::give_set)
            },
        ),
        Binding::change_record(
            "join-group",
            "g",
            "group",
            "let the user join a user group, and have its access controls",
            |model, _| {
                Picker::open_for_row(
                    model,
                    "Which user group?",
                    View::UserGroups,
                    forms::join_group,
                )
            },
        ),
        Binding::change_record(
            "give-role",
            "r",
            "role",
            "give the user an internal role",
            |model, _| {
                Picker::open_for_row(model, "Which role?", View::Roles, forms::give_user_role)
            },
        ),
        Binding::change(
            "take-set",
            "t",
            "take away",
            "take a permission set away from the user",
            |model, _| forms::take_set(model),
        )
        .when(|model| {
            has_record(model).and_then(|()| {
                first_held(model, "sets").map(|_| ()).ok_or("it has no permission set")
            })
        }),
        Binding::change_record(
            "edit",
            "e",
            "edit",
            "edit name, address, type and places",
            EDIT.run,
        ),
        Binding::change_record(
            "invite",
            "i",
            "invite",
            "make a code with which the user signs in by `bailiwick login`: it is shown once",
            |model, _| forms::invite(model),
        ),
        SUSPEND,
        REMOVE,
    ],
    noun: "user",
    new: forms::new_user,
    edit: forms::edit_user,
    list: |text| only(List::Users, text),
    fields: &[
        field("id", 10, 24, 0),
        field("name", 14, 30, 1),
        field("type", 8, 8, 2),
        own(text("status", 9, 9, 3), status),
        field("places", 10, 40, 4),
        field("email", 12, 40, 5),
    ],
    tabs: &[ABOUT, MAY_DO, GRANTS, HISTORY],
    ..RECORDS
};

pub static GROUPS: Screen = Screen {
    title: "User groups",
    keys: &[
        OPEN,
        Binding::create(
            "new",
            "n",
            "new",
            "create a user group: then give it access controls and members",
            NEW.run,
        ),
        Binding::change_record(
            "give-control",
            "a",
            "access control",
            "give the group an access control: its members have the scopes",
            |model, _| {
                Picker::open_for_row(
                    model,
                    "Which access control?",
                    View::Controls,
                    forms::give_control,
                )
            },
        ),
        Binding::change(
            "take-control",
            "t",
            "take away",
            "take an access control away from the group",
            |model, _| forms::take_control(model),
        )
        .when(|model| {
            has_record(model).and_then(|()| {
                first_held(model, "controls").map(|_| ()).ok_or("it has no access control")
            })
        }),
        Binding::change_record(
            "add-member",
            "m",
            "member",
            "let a user join the group",
            |model, _| Picker::open_for_row(model, "Who joins?", View::Users, forms::add_member),
        ),
        EDIT,
        Binding::change_record(
            "remove",
            "d delete",
            "remove",
            "remove the group; on a member: the user leaves it",
            |model, fx| match model.item().map(Item::key) {
                Some(user) if pane(model) == MEMBERS => forms::remove_member(model, &user),
                _ => (REMOVE.run)(model, fx),
            },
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
            empty: ("no members", "m adds one"),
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
            "new",
            "register an application: its key is shown once",
            |model, _| forms::register_application(model),
        ),
        Binding::change_record(
            "give-role",
            "a",
            "role",
            "give the application a role beside those that it has",
            |model, _| {
                Picker::open_for_row(
                    model,
                    "Which role?",
                    View::Roles,
                    forms::give_application_role,
                )
            },
        ),
        Binding::change(
            "take-role",
            "t",
            "take away",
            "take a role away from the application",
            |model, _| forms::take_application_role(model),
        )
        .when(|model| {
            has_record(model)
                .and_then(|()| first_held(model, "roles").map(|_| ()).ok_or("it has no role"))
        }),
        Binding::change_record(
            "rotate-key",
            "K",
            "new key",
            "a new key, shown once; the older ones end after the overlap, or at once",
            |model, _| forms::rotate_key(model),
        ),
        Binding::change_record(
            "edit",
            "e",
            "edit",
            "edit name, access group, scopes and where it came from",
            EDIT.run,
        ),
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
        field("type", 11, 11, 5),
        field("roles", 12, 50, 2),
        field("keys", 4, 5, 4),
    ],
    tabs: &[ABOUT, MAY_DO, GRANTS, HISTORY],
    ..RECORDS
};
