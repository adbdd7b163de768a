//! What people can see: queries, lists, counts, decisions and the audit (UM-2, UM-3).

use std::sync::Arc;

use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{approve, require_approval, two_owners};
use bailiwick_fixtures::sequences::{USERS, play, steps};
use bailiwick_fixtures::world::*;
use bailiwick_policy::authority::visibility::{Viewer, reduced, visible, visible_part};
use bailiwick_policy::command::*;
use bailiwick_policy::credential::Principal;
use bailiwick_policy::decide::request::Subject;
use bailiwick_policy::ids::*;
use bailiwick_policy::object::*;
use bailiwick_policy::outcome::AuditRow;
use bailiwick_policy::place::Place;
use bailiwick_policy::report::list::{Anchor, Item, List, ListQuery, Window, item, list};
use proptest::prelude::*;

use crate::app::set_platform;

fn without_closed_by(mut item: Item) -> Item {
    if let Item::Zone { closed_by, .. }
    | Item::Concept { closed_by, .. }
    | Item::Store { closed_by, .. }
    | Item::Till { closed_by, .. } = &mut item
    {
        *closed_by = None;
    }
    item
}

fn all_lists() -> Vec<List> {
    vec![
        List::Orgs,
        List::Zones,
        List::Concepts,
        List::Stores { zone: None, concept: None, group: None, active: None, below: false },
        List::Tills { store: None },
        List::Resources,
        List::Endpoints { resource: None, class: None },
        List::Groups { active: None },
        List::Users,
        List::Credentials,
        List::Scopes,
        List::Entities,
        List::Controls,
        List::UserGroups,
        List::Sets,
        List::Roles,
        List::Applications,
        List::Modules,
        List::Privileges,
    ]
}

fn first_page(world: &World, credential: &str, of: List) -> Window {
    let query = ListQuery {
        org: Some(id("acme")),
        list: of,
        text: String::new(),
        anchor: Anchor::Start,
        limit: 500,
    };
    list(&world.state, &world.viewer(credential), &query)
}

fn keys(world: &World, credential: &str, of: List) -> Vec<String> {
    first_page(world, credential, of).items.iter().map(Item::key).collect()
}

#[test]
fn um_2_a_standard_user_sees_themselves_and_nothing_else() {
    let world = people();
    for of in all_lists() {
        let seen = first_page(&world, "acme-sid", of.clone());
        let expected: &[&str] = match &of {
            List::Users => &["sid"],
            List::Credentials => &["acme-sid", "sid-code"],
            _other => &[],
        };
        assert_eq!(seen.items.iter().map(Item::key).collect::<Vec<_>>(), expected, "{of:?}");
        assert!(
            seen.total.is_none_or(|total| total == expected.len() as u64),
            "{of:?}: counts tell nothing"
        );
        assert!(!seen.more_before && !seen.more_after);
    }
    let viewer = world.viewer("acme-sid");
    let own = [
        user_id("sid"),
        ObjectId::Credential(id("acme-sid")),
        ObjectId::Credential(id("sid-code")),
    ];
    for object in world.state.objects() {
        let id = object.id();
        // An attachment is as visible as its object, but no list has it.
        let is_own = own.contains(&id.clone().subject());
        assert_eq!(visible(&viewer, &world.state, &id), is_own, "{id}");
        assert_eq!(item(&world.state, &viewer, &id).is_some(), own.contains(&id), "{id}");
    }
}

/// Sam sees the stores of the North, and no zones.
#[test]
fn um_2_a_store_that_a_hidden_zone_closes_is_shown_as_closed() {
    let mut world = people();
    world.ok(suspend(zone_id("North")));
    let stores =
        |active| List::Stores { zone: None, concept: None, group: None, active, below: false };
    assert_eq!(keys(&world, "acme-sam", stores(Some(true))), Vec::<String>::new());
    assert_eq!(keys(&world, "acme-sam", stores(Some(false))), ["north-1", "north-2"]);
    let shown = first_page(&world, "acme-sam", stores(None)).items;
    assert!(
        matches!(&shown[0], Item::Store { closed_by: Some(Place::Store(code)), .. } if code.as_str() == "north-1"),
        "{:?}",
        shown[0]
    );
}

#[test]
fn um_2_a_standard_user_checks_themselves_alone_unless_a_set_shows_more() {
    let world = people();
    let may = |credential: &str, subject| {
        world.viewer(credential).may_check(&world.state, "acme", subject, None)
    };
    let subjects = [
        Subject::User("sid"),
        Subject::User("sam"),
        Subject::Store("north-1"),
        Subject::Till("south-1/t1"),
        Subject::Application("erp"),
        Subject::User("who"),
    ];
    let row = |credential: &str| subjects.map(|subject| may(credential, subject));
    assert_eq!(row("acme-sid"), [true, false, false, false, false, false]);
    assert_eq!(row("acme-sam"), [false, true, true, false, false, false]);
    assert_eq!(row("acme-nor"), [false, true, true, false, false, false]);
    assert_eq!(row("acme-adm"), [true, true, true, true, false, false]);
    assert_eq!(row("acme-ann"), [true; 6]);
    assert_eq!(row("acme-gate"), [true; 6]);
    assert_eq!(row("operator-1"), [true; 6]);
    assert_eq!(row("beta-ann"), [false; 6]);
    assert_eq!(
        row("erp-key"),
        [false, false, false, false, true, false],
        "an application asks about itself"
    );
    assert_eq!(row("sid-code"), [false; 6]);
}

#[test]
fn um_2_an_answer_depends_only_on_places_that_its_asker_acts_at_or_sees() {
    let mut world = people();
    world.ok(put_users(
        PutMode::Edit,
        vec![UserRow {
            places: Field::To(places(&["store:north-1", "zone:South"])),
            ..UserRow::new(id("sam"))
        }],
    ));
    let asked = [
        "org",
        "store:north-1",
        "till:north-1/t1",
        "store:north-2",
        "zone:North",
        "ZONE:South",
        "store:south-1",
        "store:south-9",
        "zone:Nowhere",
    ];
    let row = |credential: &str, user| {
        let viewer = world.viewer(credential);
        asked.map(|place| viewer.may_check(&world.state, "acme", Subject::User(user), Some(place)))
    };
    assert_eq!(row("acme-sam", "sam"), [true, true, true, false, false, true, true, false, false]);
    assert_eq!(row("acme-nor", "nor"), [true, true, true, true, true, false, false, false, false]);
    assert_eq!(row("acme-adm", "adm"), [true; 9], "whoever acts everywhere learns of a wrong name");
    assert_eq!(row("acme-ann", "sam"), [true; 9]);
    assert_eq!(row("acme-gate", "sam"), [true; 9], "a gateway asks for others");
}

#[test]
fn um_2_a_set_shows_what_lies_at_its_places_and_the_bundles_of_its_kind() {
    let world = people();
    let stores =
        List::Stores { zone: None, concept: None, group: None, active: None, below: false };
    assert_eq!(keys(&world, "acme-sam", stores.clone()), ["north-1", "north-2"]);
    assert_eq!(
        first_page(&world, "acme-sam", stores).total,
        Some(2),
        "what isn't seen isn't counted"
    );
    assert_eq!(keys(&world, "acme-sam", List::Tills { store: None }), ["north-1/t1", "north-2/t1"]);
    assert_eq!(
        keys(&world, "acme-sam", List::Groups { active: None }),
        ["Admin", "Instore", "POS", "old"]
    );
    assert!(
        keys(&world, "acme-sam", List::Zones).is_empty()
            && keys(&world, "acme-sam", List::Sets).is_empty()
    );
    assert_eq!(keys(&world, "acme-sam", List::Users), ["sam"]);
    let counted = first_page(&world, "acme-sam", List::Groups { active: None }).items;
    let inherited = counted.iter().find_map(|item| match item {
        Item::Group { group, inherited, .. } if group.id.as_str() == "POS" => Some(*inherited),
        _other => None,
    });
    assert_eq!(inherited, Some(2), "south-1 inherits it too, and isn't seen");
}

/// A warning is given if something is granted where its user may not act, since it has no effect
/// there.
#[test]
fn um_2_a_grant_outside_the_users_own_places_warns() {
    let mut world = people();
    assert_eq!(world.ok(give("sam", "Care", "zone:South")).warnings.len(), 1);
    world.ok(Command::CreateScope {
        org: id("acme"),
        id: id("desk.use"),
        description: "".into(),
        own: false,
    });
    world.ok(Command::CreateControl {
        org: id("acme"),
        name: id("Clerks"),
        description: "".into(),
        audience: None,
        scopes: vec![id("desk.use")],
    });
    world.ok(Command::CreateUserGroup {
        org: id("acme"),
        name: id("Desk"),
        description: "".into(),
        audience: Audience::Employee,
    });
    let control = |place: &str| Command::AssignControls {
        org: id("acme"),
        group: "Desk".into(),
        verb: Verb::Set,
        controls: vec![Assign::new("clerks").at(places(&[place]))],
        users: Vec::new(),
    };
    let join = |verb, user: &str| Command::AssignMembers {
        org: id("acme"),
        group: "Desk".into(),
        verb,
        users: vec![id(user)],
        bounds: Default::default(),
        applications: Vec::new(),
    };
    assert!(world.ok(control("zone:South")).warnings.is_empty(), "nobody has it yet");
    let told = "access control `clerks` at zone:South has no effect for `user:sam`, because that is outside their own places";
    let mut warns =
        |command| world.ok(command).warnings.iter().map(ToString::to_string).collect::<Vec<_>>();
    assert_eq!(warns(join(Verb::Add, "sam")), [told]);
    assert!(warns(control("zone:North")).is_empty());
    assert_eq!(warns(control("zone:South")), [told]);
}

#[test]
fn um_2_a_warning_names_no_user_whom_its_reader_does_not_see() {
    let mut world = two_owners();
    world.ok(create_set("Groups", &[("Administration/User groups", "VE")]));
    world.ok(give("nor", "Groups", "zone:North"));
    world.ok(put_users(PutMode::Create, vec![user_row("clerk", &["store:north-1"])]));
    join(&mut world, "clerk", "nobody");
    join(&mut world, "sid", "nobody");
    let controls = vec![Assign::new("orders").at(places(&["zone:North-a"]))];
    let command = Command::AssignControls {
        org: id("acme"),
        group: "nobody".into(),
        verb: Verb::Set,
        controls,
        users: Vec::new(),
    };
    let named = |warnings: &[Arc<str>]| {
        ["clerk", "sid"].map(|user| {
            warnings.iter().filter(|warning| warning.contains(&format!("`user:{user}`"))).count()
        })
    };
    let made_by = |actor: &str| named(&world.clone().ok_as(by(actor), command.clone()).warnings);
    assert_eq!((made_by("acme-ann"), made_by("acme-nor")), ([1, 1], [1, 0]));
    world.ok_as(by("acme-ann"), require_approval(true));
    let proposal = world.proposed("acme-ann", command.clone());
    let approved_by =
        |actor: &str| named(&world.clone().ok_as(by(actor), approve(proposal)).warnings);
    assert_eq!((approved_by("acme-bob"), approved_by("acme-nor")), ([1, 1], [1, 0]));
}

#[test]
fn um_3_an_admin_sees_places_and_standard_users_within_their_own_and_all_bundles() {
    let world = people();
    assert_eq!(keys(&world, "acme-nor", List::Users), ["nor", "sam"]);
    assert_eq!(keys(&world, "acme-nor", List::Zones), ["North", "North-a"]);
    assert!(keys(&world, "acme-nor", List::Sets).contains(&"care".to_owned()));
    assert_eq!(
        keys(&world, "acme-nor", List::UserGroups),
        keys(&world, "acme-ann", List::UserGroups)
    );
    assert_eq!(
        keys(&world, "acme-adm", List::Users),
        ["adm", "cus", "sam", "sid"],
        "no other admin, and no owner"
    );
    assert_eq!(keys(&world, "acme-adm", List::Zones), keys(&world, "acme-ann", List::Zones));
    assert!(keys(&world, "acme-adm", List::Applications).is_empty(), "that takes a set");
}

#[test]
fn owners_and_operators_see_everything_of_the_org() {
    let world = people();
    for of in all_lists().into_iter().filter(|of| !matches!(of, List::Orgs | List::Credentials)) {
        assert_eq!(
            first_page(&world, "acme-ann", of.clone()),
            first_page(&world, "operator-1", of.clone()),
            "{of:?}"
        );
    }
    let viewer = world.viewer("acme-ann");
    assert!(viewer.sees_all(&world.state, "acme") && !viewer.sees_all(&world.state, "beta"));
    assert!(
        ["acme-adm", "acme-sam", "acme-gate", "erp-key"]
            .iter()
            .all(|credential| !world.viewer(credential).sees_all(&world.state, "acme"))
    );
}

#[test]
fn the_audit_is_seen_by_owners_and_where_it_is_held() {
    let mut world = people();
    world.ok(create_set("Auditor", &[("Administration/Audit", "V")]));
    world.ok(give("nor", "Auditor", "zone:North"));
    let north = world.ok_row(allocate(&["north-1"], Some("Admin")));
    let south = world.ok_row(allocate(&["south-1"], Some("Admin")));
    let both = world.ok_row(allocate(&["north-1", "south-1"], None));
    let group = world.ok_row(create_group("New", &[]));
    let leaves = world.ok_row(put_stores(
        PutMode::Edit,
        vec![StoreRow { zone: Field::To(id("South")), ..StoreRow::new(id("north-2")) }],
    ));
    let till = world.ok_row(remove(till_id("north-1", "t1")));
    let user = world.ok_row(give("sam", "Care", "zone:North"));
    let platform = world.ok_row(create_org("gamma"));
    let rows = [&north, &south, &both, &group, &leaves, &till, &user, &platform];
    // How many changes of each entry are seen.
    let seen = |credential: &str| {
        let viewer = world.viewer(credential);
        rows.map(|row| {
            visible_part(&viewer, &world.state, row.clone()).map_or(0, |row| row.changes.len())
        })
    };
    assert_eq!(
        seen("acme-nor"),
        [1, 0, 1, 0, 0, 1, 1, 0],
        "of what reaches beyond the North, the part there"
    );
    let mut whole = rows.map(|row| row.changes.len());
    assert_eq!(seen("operator-1"), whole);
    whole[7] = 0;
    assert_eq!(seen("acme-ann"), whole, "operators' acts in it included");
    for credential in ["acme-adm", "acme-sam", "acme-sid", "acme-gate", "beta-ann", "erp-key"] {
        assert_eq!(seen(credential), [0; 8], "{credential}");
    }
    assert_eq!(CredentialKind::Operator.org(), None);
}

/// The hosts tell whose tokens other orgs trust.
#[test]
fn only_operators_see_the_hosts_of_identity_providers() {
    let mut world = people();
    let hosts = world.ok_row(set_platform(&world, |platform| {
        platform.issuer_hosts = vec!["login.rival.example".into()]
    }));
    let more = world.ok_row(set_platform(&world, |platform| {
        platform.issuer_hosts.clear();
        platform.endpoints.clear();
    }));
    world.ok(set_platform(&world, |platform| {
        platform.issuer_hosts = vec!["login.rival.example".into()]
    }));
    // Whether the catalogue names the host, and whether each entry does.
    let told = |credential: &str| {
        let viewer = world.viewer(credential);
        let entry = |row: &AuditRow| {
            // A node leaves out what isn't about this org.
            let changes = row
                .changes
                .iter()
                .filter(|change| change.id() == Some(ObjectId::Platform))
                .cloned()
                .collect();
            visible_part(&viewer, &world.state, AuditRow { changes, ..row.clone() })
                .map(|row| format!("{row:?}"))
        };
        let shown =
            item(&world.state, &viewer, &ObjectId::Platform).map(|item| format!("{item:?}"));
        [shown, entry(&hosts), entry(&more)]
            .map(|text| text.map(|text| text.contains("login.rival.example")))
    };
    assert_eq!(told("operator-1"), [Some(true); 3]);
    assert_eq!(told("acme-ann"), [Some(false), None, Some(false)]);
}

/// Removals and approvals change objects of the org too. The reason is hidden if it may be about
/// other places.
#[test]
fn an_auditor_of_a_place_sees_its_part_of_an_entry_and_hears_nothing_of_the_rest() {
    let mut world = two_owners();
    world.ok(create_set("Auditor", &[("Administration/Audit", "V")]));
    world.ok(give("nor", "Auditor", "zone:North"));
    let both = world.ok_row(allocate(&["north-1", "south-1"], Some("Admin")));
    let removed = world.ok_row(forced(store_id("north-2")));
    world.ok_as(by("acme-ann"), require_approval(true));
    let proposal = world.proposed("acme-ann", allocate(&["north-1"], None));
    let approved = world.try_as(by("acme-bob"), approve(proposal)).row.expect("an entry");
    let viewer = world.viewer("acme-nor");
    let seen = |row: &AuditRow| {
        let changes = without_internal(&row.changes);
        let row = AuditRow { reason: Some("for the summer".into()), changes, ..row.clone() };
        let seen = visible_part(&viewer, &world.state, row).expect("a part of it");
        let objects: Vec<String> =
            seen.changes.iter().filter_map(Delta::id).map(|id| id.to_string()).collect();
        (objects.join(" "), seen.reason.is_some())
    };
    assert_eq!(seen(&both), ("store:north-1".to_owned(), false));
    assert_eq!(seen(&removed), ("till:north-2/t1 store:north-2".to_owned(), true));
    assert_eq!(seen(&approved), ("store:north-1".to_owned(), true));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 60, ..ProptestConfig::default() })]

    /// The state that a person is shown consists of exactly the objects that they can see, after
    /// any history.
    #[test]
    fn what_is_shown_is_what_is_seen(steps in steps(30)) {
        let mut world = bailiwick_fixtures::sequences::world();
        for step in &steps {
            play(&mut world, step);
        }
        for user in USERS {
            let kind = CredentialKind::User { org: id("acme"), user: id(user) };
            let viewer = Viewer { credential: id("x"), label: "x".into(), principal: (&kind).into() };
            let Some(shown) = reduced(&world.state, &viewer) else { continue };
            // The org's own record contains everything else, so it is there whether the person can
            // see it or not.
            let counted = |object: &Object| !matches!(object, Object::Org(_) | Object::Platform(_) | Object::Cluster(_) | Object::Clock(_));
            let seen = world.state.objects().filter(counted).map(|object| object.id()).filter(|id| visible(&viewer, &world.state, id));
            prop_assert_eq!(shown.objects().filter(counted).map(|object| object.id()).collect::<Vec<_>>(), seen.collect::<Vec<_>>(), "{}", user);
            // Pages are computed without that reduced state. They must equal what it would show to
            // somebody who sees all of it.
            let whole = Viewer { principal: Principal::Operator, ..viewer.clone() };
            for of in all_lists().into_iter().filter(|of| *of != List::Orgs) {
                for anchor in [Anchor::Start, Anchor::After("north-1".to_owned()), Anchor::Before("north-2/t1".to_owned()), Anchor::End] {
                    let query = ListQuery { org: Some(id("acme")), list: of.clone(), text: String::new(), anchor, limit: 3 };
                    let (page, expected) = (list(&world.state, &viewer, &query), list(&shown, &whole, &query));
                    prop_assert!(page.total.is_none() || page.total == expected.total, "{}: {:?}", user, query);
                    // The place that closes a store is known to the org alone.
                    let open = |window: Window| Window { total: None, items: window.items.into_iter().map(without_closed_by).collect(), ..window };
                    prop_assert_eq!(open(page), open(expected), "{}: {:?}", user, query);
                }
            }
        }
    }
}
