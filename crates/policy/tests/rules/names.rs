//! Names that look alike or show nothing, and names that were stored before the rules for them
//! (AG-9).

use std::sync::Arc;

use bailiwick_fixtures::ac::{create_control, create_user_group};
use bailiwick_fixtures::people::{create_set, forced, put_users, user_row};
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::*;
use bailiwick_policy::lint;
use bailiwick_policy::name::Name;
use bailiwick_policy::object::*;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::state::{EMAIL, GROUP, State};
use serde_json::json;

use crate::conditions::apply;

/// Names that look like `Kiosk`, or differ from it only in case: invisible characters,
/// compatibility forms, letters of other scripts.
const LIKE_KIOSK: [&str; 14] = [
    "KIOSK",
    "\u{212a}iosk",
    "Ki\u{180e}osk",
    "Kiosk\u{200b}",
    "\u{2060}Kiosk",
    "Ki\u{ad}osk",
    "Kiosk\u{fe0f}",
    "Kiosk \u{3164}",
    "Ki\u{34f}osk",
    "Ｋｉｏｓｋ",
    "𝐊𝐢𝐨𝐬𝐤",
    "Кiosk",
    "Kiοsk",
    "KІОSK",
];
const BLANK: [&str; 5] = ["\u{3164}", "\u{200b}\u{feff}", "\u{2800}", "\u{115f}", "\u{301}"];

/// Creates an object of each kind that has unique names.
fn named(kind: &str, number: usize, name: &str) -> Command {
    let org = || id("acme");
    match kind {
        "access group" => create_group(name, &[]),
        "access control" => create_control(name, &["product.product_read"]),
        "user group" => create_user_group(name),
        "permission set" => create_set(name, &[]),
        "role" => Command::CreateRole {
            org: org(),
            id: id(&format!("role-{number}")),
            name: id(name),
            description: "".into(),
            rights: Vec::new(),
        },
        "application" => {
            let Command::RegisterApplication {
                org,
                kind,
                roles,
                scopes,
                group,
                source,
                external,
                key,
                ..
            } = bailiwick_fixtures::app::register("x", None)
            else {
                unreachable!("it registers")
            };
            Command::RegisterApplication {
                org,
                id: id(&format!("app-{number}")),
                name: id(name),
                kind,
                roles,
                scopes,
                group,
                source,
                external,
                key,
            }
        }
        address => {
            assert_eq!(address, "address");
            let email = Field::To(format!("{}@shop.example", name.replace(' ', "")).into());
            put_users(
                PutMode::Create,
                vec![UserRow { email, ..user_row(&format!("user-{number}"), &["org"]) }],
            )
        }
    }
}

#[test]
fn case_profilarr_286_ag_9_what_looks_like_a_name_that_is_there_is_refused() {
    for kind in [
        "access group",
        "access control",
        "user group",
        "permission set",
        "role",
        "application",
        "address",
    ] {
        let mut world = World::acme();
        let taken =
            if kind == "address" { RejectionCode::EmailTaken } else { RejectionCode::NameTaken };
        world.ok(named(kind, 0, "Kiosk"));
        for (number, name) in (1..).zip(LIKE_KIOSK) {
            assert_eq!(world.no(named(kind, number, name)), taken, "{kind} {name:?}");
        }
        // Names that look different are different.
        for (number, name) in (100..).zip(["Kiosk 1", "Kiosk l", "Киоск", "Kiósk"]) {
            world.ok(named(kind, number, name));
        }
        // It also works the other way round, if the disguised name was first.
        let mut world = World::acme();
        world.ok(named(kind, 0, "Кiosk\u{200b}"));
        assert_eq!(world.no(named(kind, 1, "Kiosk")), taken, "{kind}");
    }
}

#[test]
fn ag_9_a_name_that_is_the_id_of_another_is_refused_as_that() {
    let mut world = World::acme();
    world.ok(create_group("Night", &[]));
    world.ok(rename_group("night", "Old night"));
    let refused = world.rejection(create_group("Night", &[]));
    assert_eq!(refused.code, RejectionCode::NameTaken);
    assert!(refused.message.contains("`night` already has the id `Night`"), "{refused}");
}

#[test]
fn ag_9_a_name_is_kept_as_typed() {
    let mut world = World::acme();
    world.ok(create_group("Ｃafé\u{200b} ☕\u{fe0f}", &[]));
    assert_eq!(world.group("café ☕").name.as_str(), "Ｃafé\u{200b} ☕\u{fe0f}");
    assert_eq!(
        world.no(create_group("Cafe\u{301} ☕", &[])),
        RejectionCode::NameTaken,
        "composed or not"
    );
}

#[test]
fn ag_9_nothing_gets_a_name_that_shows_nothing() {
    let mut world = World::acme();
    world.ok(zones(&[("north", "")]));
    for blank in BLANK {
        let name = || id::<Name>(blank);
        let store = StoreRow { name: Some(name()), ..StoreRow::new(id("north-1")) };
        let till = TillRow { store: id("north-1"), code: id("t1"), name: Field::To(name()) };
        let endpoint =
            EndpointRow { name: Field::To(name()), ..EndpointRow::new("GET", "/v2/stores") };
        let mut group = (**world.group("POS")).clone();
        (group.id, group.kind, group.name) = (id("blank"), GroupKind::Custom, name());
        let commands = [
            create_group(blank, &[]),
            named("role", 1, blank),
            named("application", 1, blank),
            Command::EditOrg { org: id("acme"), name: name() },
            Command::CreateOrg {
                org: id("other"),
                name: id("Other"),
                owner: id("ann"),
                owner_name: name(),
            },
            Command::PutZones {
                org: id("acme"),
                mode: PutMode::Edit,
                rows: vec![ZoneRow { code: id("north"), name: Some(name()), parent: Field::Keep }],
            },
            put_stores(PutMode::Edit, vec![store]),
            Command::PutTills { org: id("acme"), mode: PutMode::Edit, rows: vec![till] },
            put_endpoints(PutMode::Edit, vec![endpoint]),
            put_users(
                PutMode::Edit,
                vec![UserRow { name: Some(name()), ..UserRow::new(id("ann")) }],
            ),
            Command::CreateEntity { org: id("acme"), id: id("boat"), name: name() },
            Command::CreateCredential {
                id: id("gate-2"),
                label: name(),
                kind: CredentialKind::EnforcementPoint { org: id("acme"), place: None },
                secret: secret(99),
            },
            Command::Apply {
                org: id("acme"),
                changes: vec![Delta { before: None, after: Some(Object::Group(group.into())) }],
            },
        ];
        for command in commands {
            let rejection = world.rejection(command.clone());
            assert_eq!(
                rejection.code,
                RejectionCode::NameRequired,
                "{blank:?} {rejection}: {command:?}"
            );
        }
    }
}

fn old_group(world: &World, id_: &str, name: &str) -> Object {
    let group = (**world.group("POS")).clone();
    Object::Group(Arc::new(Group {
        id: id(id_),
        name: id(name),
        kind: GroupKind::Custom,
        grants: Arc::default(),
        ..group
    }))
}

/// Two groups with the same name, and one whose name shows nothing, as earlier rules allowed them.
fn old_world(order: [usize; 3]) -> World {
    let mut world = World::acme();
    let all = [("kiosk", "Kiosk"), ("kiosk-2", "Kiosk\u{200b}"), ("group", "\u{3164}")];
    for at in order {
        let old = old_group(&world, all[at].0, all[at].1);
        world.state.put(&old);
    }
    world
}

#[test]
fn ag_9_names_of_old_load_in_any_order_and_are_all_found() {
    for order in [[0, 1, 2], [1, 0, 2], [2, 1, 0]] {
        let world = old_world(order);
        let first = old_world([0, 1, 2]);
        assert_eq!(world.acme_state().names, first.acme_state().names);
        for (reference, expected) in [
            ("kiosk", "kiosk"),
            ("Kiosk", "kiosk"),
            ("Kiosk\u{200b}", "kiosk-2"),
            ("KIOSK", "kiosk"),
            ("\u{3164}", "group"),
        ] {
            assert_eq!(world.group(reference).id.as_str(), expected, "{reference:?}");
        }
        let found: Vec<String> = lint::all(&world.state, world.acme_state())
            .iter()
            .filter(|one| ["name_blank", "names_alike"].contains(&&*one.code))
            .map(|one| format!("{} {}", one.place, one.code))
            .collect();
        assert_eq!(found, ["access-group:group name_blank", "access-group:kiosk-2 names_alike"]);
    }
}

#[test]
fn ag_9_what_has_a_name_of_old_goes_on_working_until_it_is_renamed() {
    let mut world = old_world([0, 1, 2]);
    // Commands that don't change the name aren't checked for it.
    for group in ["kiosk", "kiosk-2", "group"] {
        world.ok(edit_group(group, &[("Customer", "R")]));
        world.ok(allocate(&["north-1"], Some(group)));
        let name = world.group(group).name.to_string();
        world.ok(rename_group(group, &name));
    }
    assert_eq!(world.no(create_group("Kiosk", &[])), RejectionCode::NameTaken);
    assert_eq!(
        world.no(rename_group("kiosk", "KIOSK")),
        RejectionCode::NameTaken,
        "a new name is judged again"
    );
    let renamed = world.ok_row(rename_group("kiosk-2", "Kiosk north"));
    assert_eq!(world.group("Kiosk\u{200b}").id.as_str(), "kiosk", "the one that is left");
    assert_eq!(world.no(undo(&renamed)), RejectionCode::NameTaken);
    world.ok(rename_group("\u{3164}", "Corner"));
    assert_eq!(world.group("corner").id.as_str(), "group");
}

#[test]
fn ag_9_of_two_addresses_of_old_neither_is_lost() {
    let mut world = World::acme();
    let user = |name: &str, email: &str| {
        let ann = world.acme_state().users.get("ann").expect("ann").clone();
        let more = UserMore { email: Some(email.into()), ..UserMore::default() };
        Object::User(Arc::new(User {
            id: id(name),
            user_type: UserType::Owner,
            ..ann.with_more(more)
        }))
    };
    let two = [user("one", "jo@x.example"), user("two", "jo\u{200b}@x.example")];
    let found = |state: &State, email: &str| {
        state.orgs["acme"].named(EMAIL, email).map(ToString::to_string)
    };
    two.iter().for_each(|user| world.state.put(user));
    assert_eq!(found(&world.state, "jo@x.example").as_deref(), Some("one"));
    assert_eq!(found(&world.state, "jo\u{200b}@x.example").as_deref(), Some("two"));
    let again = UserRow {
        email: Field::To("jo\u{200b}@x.example".into()),
        name: Some(id("Two")),
        ..UserRow::new(id("two"))
    };
    world.ok(put_users(PutMode::Import, vec![again]));
    let removed = world.ok_row(forced(user_id("one")));
    assert_eq!(found(&world.state, "JO@x.example").as_deref(), Some("two"));
    assert!(removed.changes.iter().any(|change| change.after.is_none()));
    assert!(world.acme_state().named(GROUP, "jo@x.example").is_none(), "a kind of its own");
}

/// The next free number is found by halving, and somebody may have taken those that are looked at.
#[test]
fn a_name_whose_numbers_are_taken_is_refused() {
    let mut world = World::acme();
    world.ok(create_user_group("Foo"));
    (1..17).for_each(|power| drop(world.ok(create_user_group(&format!("Foo {}", 1 << power)))));
    let rejection = world.rejection(create_user_group("Foo!"));
    assert!(
        rejection.code == RejectionCode::NameTaken && rejection.message.contains("too many"),
        "{rejection}"
    );
}

#[test]
fn a_sub_module_cannot_imitate_another_or_its_module() {
    let mut world = World::acme();
    let add = |world: &World, name: &str| apply(world, json!({"modules": {name: "V"}}));
    world.ok(add(&world, "Kiosk/Sales"));

    for (name, problem) in [
        ("\u{410}dministration/Keys", "looks like `Administration`"),
        ("Member C\u{430}re/Refunds", "looks like `Member Care`"),
        ("Kiosk/S\u{430}les", "looks like `Kiosk/Sales`"),
        ("Ki\u{200b}osk/Stock", "looks like `Kiosk`"),
        ("Kiosk/\u{202e}skcots", "control characters"),
        ("Kiosk/\u{2800}", "visible names"),
    ] {
        let rejection = world.rejection(add(&world, name));
        assert!(rejection.message.contains(problem), "{name}: {rejection}");
    }
    for name in ["Kiosk/Stock", "Касса/Возвраты", "Касса/Продажи", "Kiosk/Café"]
    {
        world.ok(add(&world, name));
    }
}

#[test]
fn a_scope_cannot_imitate_another() {
    let mut world = World::acme();
    let create = |name: &str| Command::CreateScope {
        org: id("acme"),
        id: id(name),
        description: "".into(),
        own: false,
    };
    world.ok(create("refund.small"));

    for name in ["refund.sm\u{430}ll", "\u{43e}rder.order_read", "refund.\u{200b}small"] {
        let rejection = world.rejection(create(name));
        assert!(rejection.message.contains("looks like"), "{name}: {rejection}");
    }
    world.ok(create("возврат.малый"));
}
