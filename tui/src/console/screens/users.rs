//! Users, user groups and applications: which rights they have, where, and until when.

use super::prelude::*;

/// The tab of a group's members.
const MEMBERS: u8 = 2;
/// The note of a form that gives something for a time.
const UNTIL: &str = "until: a date (included), or from now: 8h, 30d; empty is for good";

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
                Picker::open_for_row(model, "Which permission set?", View::Sets, |model, set| {
                    // The form starts with the user's own places.
                    let places =
                        record(model).map(|user| typed(user, "places")).unwrap_or_default();
                    let note = "places by commas; until: a date (included), or from now: 8h, 30d; empty is for good";
                    fill(
                        model,
                        "Give a permission set",
                        note,
                        &["user", "sets", "add", IT, &set.key()],
                        &[("--place", &places), ("--until", "")],
                    );
                });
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
                    |model, group| {
                        fill(
                            model,
                            "Join a group",
                            UNTIL,
                            &["user-group", "members", "add", &group.key(), IT],
                            &[("--until", "")],
                        );
                    },
                );
            },
        ),
        Binding::change_record(
            "give-role",
            "r",
            "role",
            "give the user an internal role",
            |model, _| {
                Picker::open_for_row(model, "Which role?", View::Roles, |model, role| {
                    fill(
                        model,
                        "Give a role",
                        UNTIL,
                        &["user", "roles", "add", IT, &role.key()],
                        &[("--until", "")],
                    );
                });
            },
        ),
        Binding::change(
            "take-set",
            "t",
            "take away",
            "take a permission set away from the user",
            |model, _| {
                let Some(first) = first_held(model, "sets") else { return };
                fill(
                    model,
                    "Take a permission set away",
                    "place: only there; empty is everywhere",
                    &["user", "sets", "remove", IT],
                    &[("set", &first), ("--place", "")],
                );
            },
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
            |model, _| {
                ask(model, &["user", "invite", IT]);
            },
        ),
        SUSPEND,
        REMOVE,
    ],
    noun: "user",
    new: (
        "type: standard, admin, owner; place: org, zone:CODE, concept:CODE, store:CODE",
        &[("id", ""), ("--name", ""), ("--email", ""), ("--type", "standard"), ("--place", "org")],
    ),
    edit: (
        "type: standard, admin, owner; places by commas: org, zone:CODE, concept:CODE, store:CODE",
        &[("--name", "name"), ("--email", "email"), ("--type", "type"), ("--place", "places")],
    ),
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
                    |model, control| {
                        let note = "places by commas, empty is everywhere; until: a date (included), or from now: 8h, 30d";
                        fill(
                            model,
                            "Give an access control",
                            note,
                            &["user-group", "controls", "add", IT, &control.key()],
                            &[("--place", ""), ("--until", "")],
                        );
                    },
                );
            },
        ),
        Binding::change(
            "take-control",
            "t",
            "take away",
            "take an access control away from the group",
            |model, _| {
                let Some(first) = first_held(model, "controls") else { return };
                fill(
                    model,
                    "Take an access control away",
                    "its members lose what they have by it alone",
                    &["user-group", "controls", "remove", IT],
                    &[("control", &first)],
                );
            },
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
            |model, _| {
                Picker::open_for_row(model, "Who joins?", View::Users, |model, user| {
                    fill(
                        model,
                        "Add a member",
                        UNTIL,
                        &["user-group", "members", "add", IT, &user.key()],
                        &[("--until", "")],
                    );
                });
            },
        ),
        EDIT,
        Binding::change_record(
            "remove",
            "d delete",
            "remove",
            "remove the group; on a member: the user leaves it",
            |model, fx| match model.item().map(Item::key) {
                Some(user) if pane(model) == MEMBERS => {
                    ask(model, &["user-group", "members", "remove", IT, &user])
                }
                _ => (REMOVE.run)(model, fx),
            },
        ),
    ],
    noun: "user-group",
    new: (
        "audience: employee or customer, for good",
        &[("name", ""), ("--description", ""), ("--audience", "employee")],
    ),
    edit: ("the id stays as it is", &[("--name", "name"), ("--description", "description")]),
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
            |model, _| {
                let fields = [
                    ("id", ""),
                    ("--name", ""),
                    ("--type", "application"),
                    ("--role", ""),
                    ("--key-lasts", ""),
                ];
                Form::words(
                    "Register an application",
                    "without a role it gets the default one, which may call much; key lasts: 90d",
                    &["application", "register"],
                    &fields,
                )
                .open(model);
            },
        ),
        Binding::change_record(
            "give-role",
            "a",
            "role",
            "give the application a role beside those that it has",
            |model, _| {
                Picker::open_for_row(model, "Which role?", View::Roles, |model, role| {
                    fill(
                        model,
                        "Give a role",
                        UNTIL,
                        &["application", "roles", "add", IT, &role.key()],
                        &[("--until", "")],
                    );
                });
            },
        ),
        Binding::change(
            "take-role",
            "t",
            "take away",
            "take a role away from the application",
            |model, _| {
                let Some(first) = first_held(model, "roles") else { return };
                fill(
                    model,
                    "Take a role away",
                    "it may call less from then on",
                    &["application", "roles", "remove", IT],
                    &[("role", &first)],
                );
            },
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
            |model, _| {
                fill(
                    model,
                    "A new key",
                    "leaked? empty the first line: the older keys end at once, not after 2h",
                    &["application", "rotate-key", IT],
                    &[("--overlap", "2h"), ("--key-lasts", "")],
                );
            },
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
    edit: (
        "group: an access group of its own; scopes by commas",
        &[("--name", "name"), ("--group", "group"), ("--scope", "scopes"), ("--source", "source")],
    ),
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
