//! Zones, concepts, stores and tills (AG-26, AG-37, AG-38, AG-40).

use bailiwick_fixtures::world::*;
use bailiwick_model::access::Class;
use bailiwick_model::command::{Command, Field, Idempotency, PutMode, StoreRow, Verb, ZoneRow};
use bailiwick_model::ids::*;
use bailiwick_model::limits::IMPORT_ROWS_MAX;
use bailiwick_model::object::Delta;
use bailiwick_model::outcome::RejectionCode;
use bailiwick_model::request::Reason;
use bailiwick_model::schedule::{NewSchedule, ScheduleCommand};
use bailiwick_plan::faults;

fn zone(code: &str) -> ObjectId {
    ObjectId::Zone(id("acme"), id(code))
}

fn concept(code: &str) -> ObjectId {
    ObjectId::Concept(id("acme"), id(code))
}

#[test]
fn ag_26_several_stores_need_a_default() {
    let mut world = World::orgs();
    world.ok(create_group("Kiosk", &[]));
    assert_eq!(world.no(stores(&["a", "b"])), RejectionCode::DefaultGroupRequired);
    assert!(world.acme_state().stores.is_empty(), "a batch is taken whole or not at all");
    let done = world.ok(stores(&["a", "a"]));
    assert_eq!(done.warnings.len(), 1, "a single store is let through with a warning");
    assert!(world.ok(stores(&["a"])).warnings.is_empty(), "an equal row is no new store");
    assert_eq!(world.no(stores(&["a", "b", "c"])), RejectionCode::DefaultGroupRequired);
    world.ok(stores(&["a", "b"]));
    world.ok(default(Some("POS")));
    assert!(world.ok(stores(&["c", "d"])).warnings.is_empty());
}

#[test]
fn ag_37_trees_have_no_cycles_and_five_levels() {
    let mut world = World::acme();
    world.ok(zones(&[("e", "d"), ("d", "c"), ("c", "b"), ("b", "a"), ("a", "")]));
    assert_eq!(world.no(zones(&[("f", "e")])), RejectionCode::TreeTooDeep);
    assert_eq!(
        world.no(zones(&[("top", ""), ("a", "top")])),
        RejectionCode::TreeTooDeep,
        "what hangs below counts"
    );
    assert_eq!(world.no(zones(&[("a", "e")])), RejectionCode::TreeCycle);
    assert_eq!(world.no(zones(&[("self", "self")])), RejectionCode::TreeCycle);
    assert_eq!(world.no(zones(&[("x", "y"), ("y", "x")])), RejectionCode::TreeCycle);
    world.ok(put_zones(PutMode::Edit, &[("c", "a")]));
    world.ok(zones(&[("f", "e")]));
    world.ok(concepts(&[("a", ""), ("b", "a")]));
    assert_eq!(
        world.no(concepts(&[("a", "b")])),
        RejectionCode::TreeCycle,
        "concepts are a tree of their own"
    );
}

#[test]
fn ag_37_a_zone_moves_to_the_top_when_its_parent_is_cleared() {
    let mut world = World::acme();
    world.ok(zones(&[("a", ""), ("b", "a")]));
    let row = ZoneRow { code: id("b"), name: None, parent: Field::Clear };
    let org = id("acme");
    world.ok(bailiwick_model::command::Command::PutZones {
        org,
        mode: PutMode::Edit,
        rows: vec![row],
    });
    world.ok(remove(zone("a")));
}

#[test]
fn ag_37_a_store_is_in_one_zone_and_at_most_one_concept() {
    let mut world = World::acme();
    world.ok(zones(&[("de", ""), ("fr", "")]));
    world.ok(concepts(&[("outlet", "")]));
    let placed = |zone: Field<ZoneCode>, concept| {
        put_stores(PutMode::Edit, vec![StoreRow { zone, concept, ..StoreRow::new(id("north-1")) }])
    };
    world.ok(placed(Field::To(id("de")), Field::To(id("outlet"))));
    world.ok(placed(Field::To(id("fr")), Field::Keep));
    let org = world.acme_state();
    assert!(!org.zone_stores.contains_key("de"));
    assert!(
        org.zone_stores["fr"].contains("north-1")
            && org.concept_stores["outlet"].contains("north-1")
    );
    world.ok(placed(Field::Clear, Field::Clear));
    assert_eq!(world.store("north-1").zone, None, "blank is the root zone");
    let done = world.ok(placed(Field::Clear, Field::Clear));
    assert!(!done.changed);
    assert_eq!(world.no(placed(Field::To(id("nope")), Field::Keep)), RejectionCode::ZoneUnknown);
    assert_eq!(world.no(placed(Field::Keep, Field::To(id("nope")))), RejectionCode::ConceptUnknown);
}

#[test]
fn ag_37_what_has_stores_or_children_cannot_be_removed() {
    let mut world = World::acme();
    world.ok(zones(&[("de", ""), ("north", "de")]));
    world.ok(concepts(&[("outlet", ""), ("city", "outlet")]));
    let zoned = StoreRow {
        zone: Field::To(id("north")),
        concept: Field::To(id("city")),
        ..store_row("north-1")
    };
    world.ok(put_stores(PutMode::Edit, vec![zoned]));
    for (target, code) in [
        (zone("de"), RejectionCode::ZoneInUse),
        (zone("north"), RejectionCode::ZoneInUse),
        (concept("outlet"), RejectionCode::ConceptInUse),
        (concept("city"), RejectionCode::ConceptInUse),
    ] {
        let rejection = world.rejection(remove(target));
        assert_eq!((rejection.code.clone(), rejection.count), (code.into(), 1), "{rejection}");
    }
    let bare =
        StoreRow { zone: Field::Clear, concept: Field::Clear, ..StoreRow::new(id("north-1")) };
    world.ok(put_stores(PutMode::Edit, vec![bare]));
    for target in [zone("north"), zone("de"), concept("city"), concept("outlet")] {
        world.ok(remove(target));
    }
}

#[test]
fn ag_37_a_store_never_changes_its_org() {
    let mut world = World::acme();
    let objects = content(&world.state).len();
    let there = bailiwick_model::command::Command::PutStores {
        org: id("beta"),
        mode: PutMode::Import,
        rows: vec![store_row("north-1")],
    };
    world.ok(there);
    assert_eq!(
        content(&world.state).len(),
        objects + 1,
        "the same code in another org is another store"
    );
    assert!(world.state.orgs["beta"].tills.is_empty());
}

#[test]
fn ag_38_suspend_and_resume_are_the_only_states() {
    let mut world = World::acme();
    for (target, reason) in [
        (acme(), Reason::OrgSuspended),
        (store_id("north-1"), Reason::StoreInactive),
        (till_id("north-1", "t1"), Reason::TillSuspended),
    ] {
        assert!(world.ok(suspend(target.clone())).changed);
        assert_eq!(world.check("till:north-1/t1 GET /v2/customers"), reason);
        assert!(!world.ok(suspend(target.clone())).changed);
        assert!(world.ok(resume(target.clone())).changed);
        assert!(!world.ok(resume(target)).changed);
        assert_eq!(world.check("till:north-1/t1 GET /v2/customers"), Reason::PermitDefaultGroup);
    }
    for target in [
        ObjectId::Resource(id("acme"), id("Customer")),
        ObjectId::Cluster,
        ObjectId::Credential(id("acme-ann")),
    ] {
        assert_eq!(world.no(suspend(target.clone())), RejectionCode::WrongKind);
        assert_eq!(world.no(resume(target)), RejectionCode::WrongKind);
    }
}

#[test]
fn ag_38_codes_are_unique_in_their_org_and_tills_in_their_store() {
    let mut world = World::acme();
    assert_eq!(
        world.no(put_stores(PutMode::Create, vec![store_row("north-1")])),
        RejectionCode::StoreExists
    );
    assert_eq!(
        world.no(put_tills(PutMode::Create, &[("north-1", "t1")])),
        RejectionCode::TillExists
    );
    world.ok(put_tills(PutMode::Create, &[("north-1", "T1"), ("north-2", "t2")]));
    assert_eq!(
        world.no(put_tills(PutMode::Import, &[("nowhere", "t1")])),
        RejectionCode::StoreUnknown
    );
}

#[test]
fn ag_40_a_row_updates_what_exists_and_removes_nothing() {
    let mut world = World::acme();
    world.ok(allocate(&["north-1"], Some("Admin")));
    world.ok(suspend(store_id("north-1")));
    let row = StoreRow {
        name: Some(id("North One")),
        external_ids: Field::To(vec!["erp-1".into()]),
        latitude_e7: Field::To(525_000_000),
        time_zone: Field::To("Europe/Berlin".into()),
        ..StoreRow::new(id("north-1"))
    };
    let executed = world
        .try_as(operator(), put_stores(PutMode::Import, vec![row.clone(), store_row("north-2")]));
    assert_eq!(executed.changes.len(), 1);
    let store = world.store("north-1");
    assert_eq!(
        (store.name.as_str(), store.active, store.group.is_some()),
        ("North One", false, true)
    );
    let details = store.details.as_ref().expect("details");
    assert_eq!(
        (&*details.external_ids[0], details.latitude_e7, details.longitude_e7),
        ("erp-1", Some(525_000_000), None)
    );
    assert!(!world.ok(put_stores(PutMode::Import, vec![row])).changed);
    assert_eq!(world.acme_state().stores.len(), 3);
    let bare = StoreRow {
        external_ids: Field::Clear,
        latitude_e7: Field::Clear,
        time_zone: Field::Clear,
        ..StoreRow::new(id("north-1"))
    };
    world.ok(put_stores(PutMode::Edit, vec![bare]));
    assert_eq!(world.store("north-1").details, None, "all blank is none");
}

#[test]
fn ag_40_faults_name_row_column_and_cause() {
    let world = World::acme();
    let rows = vec![
        StoreRow::new(id("fresh")),
        StoreRow { zone: Field::To(id("nope")), concept: Field::To(id("nope")), ..store_row("a") },
        StoreRow {
            latitude_e7: Field::To(900_000_001),
            longitude_e7: Field::To(-1_800_000_001),
            ..store_row("b")
        },
        StoreRow {
            currency: Field::To("x".repeat(101).into()),
            external_ids: Field::To(vec!["a\u{7}".into()]),
            ..store_row("c")
        },
        store_row("a"),
        store_row("c-2"),
        store_row("c-2"),
    ];
    let found: Vec<_> = faults(&world.state, &put_stores(PutMode::Import, rows))
        .into_iter()
        .map(|f| (f.row, f.column, f.code))
        .collect();
    assert_eq!(
        found,
        [
            (0, "name", RejectionCode::NameRequired.into()),
            (1, "zone", RejectionCode::ZoneUnknown.into()),
            (1, "concept", RejectionCode::ConceptUnknown.into()),
            (2, "latitude", RejectionCode::TextInvalid.into()),
            (2, "longitude", RejectionCode::TextInvalid.into()),
            (3, "currency", RejectionCode::TextInvalid.into()),
            (3, "external_ids", RejectionCode::TextInvalid.into()),
            (4, "code", RejectionCode::KeyRepeated.into()),
        ]
    );
}

/// Whoever sees a store and not its zone can import the list that they have exported.
#[test]
fn ag_40_what_a_row_leaves_as_it_is_need_not_be_seen() {
    let mut world = World::acme();
    world.ok(zones(&[("north", ""), ("coast", "north")]));
    let in_zone = |zone: &str| StoreRow { zone: Field::To(id(zone)), ..store_row("north-1") };
    world.ok(put_stores(PutMode::Import, vec![in_zone("north")]));
    let mut seen = world.state.clone();
    let hidden = seen.get(&ObjectId::Zone(id("acme"), id("north")));
    seen.apply(&Delta { before: hidden, after: None });
    let told = |command: Command| {
        faults(&seen, &command).into_iter().map(|fault| fault.column).collect::<Vec<_>>()
    };
    assert_eq!(told(put_stores(PutMode::Import, vec![in_zone("north")])), [""; 0]);
    assert_eq!(told(put_stores(PutMode::Import, vec![in_zone("south")])), ["zone"]);
    assert_eq!(told(zones(&[("coast", "north")])), [""; 0]);
    assert_eq!(told(zones(&[("coast", "south")])), ["parent"]);
}

#[test]
fn a_wrapper_reveals_no_rows_of_another_organisation() {
    let mut world = World::acme();
    world.ok(stores(&["0012"]));
    let rows = || Box::new(stores(&["12"]));
    let wrapped = |org: &str| {
        let schedule = NewSchedule { due: Tick(1), time_zone: None, command: rows() };
        let keyed = rows().with_idempotency(Idempotency::new(b"key", b"request"));
        let Command::Apply { changes, .. } = keyed else { panic!("a key is wrapped in an apply") };
        [
            Command::Propose { org: id(org), command: rows(), lasts_ms: None },
            ScheduleCommand::Create(schedule).into_command(&id(org)),
            Command::Apply { org: id(org), changes },
        ]
        .map(|command| faults(&world.state, &command).len())
    };
    assert_eq!(wrapped("acme"), [1; 3]);
    assert_eq!(wrapped("beta"), [0; 3]);
}

/// A spreadsheet turns `0012` into `12`. An import warns of such a code. A command accepts it, for
/// those who mean it.
#[test]
fn ag_40_a_code_that_lost_its_zeros_is_a_doubt_of_imports_and_no_rule() {
    let mut world = World::acme();
    world.ok(stores(&["0012"]));
    world.ok(put_tills(PutMode::Import, &[("0012", "01")]));
    let told = |world: &World, command: Command| -> Vec<String> {
        faults(&world.state, &command).into_iter().map(|fault| fault.cause).collect()
    };
    assert!(
        told(&world, stores(&["12"]))[0]
            .starts_with("new store `12` resembles the existing `0012`")
    );
    assert!(
        told(&world, put_tills(PutMode::Import, &[("0012", "1")]))[0]
            .starts_with("new till `1` resembles the existing `01`")
    );
    assert!(
        told(&world, put_tills(PutMode::Import, &[("12", "01")]))[0]
            .starts_with("store `12` not found; did you mean `0012`?")
    );
    assert!(told(&world, put_stores(PutMode::Create, vec![store_row("12")])).is_empty());
    world.ok(put_stores(PutMode::Create, vec![store_row("12")]));
    assert!(told(&world, stores(&["12", "0012", "13", "north-9"])).is_empty());
}

/// An import finds them in a few steps each, and a command accepts them, for those who mean them.
#[test]
fn ag_40_what_differs_only_in_capitals_or_unseen_is_a_doubt_of_imports_and_no_rule() {
    use bailiwick_fixtures::people::{put_users, user_row};
    let mut world = World::acme();
    world.ok(zones(&[("north", ""), ("North-East", "north"), ("01", "")]));
    world.ok(concepts(&[("Quayside", "")]));
    world.ok(put_users(PutMode::Create, vec![user_row("Ann.Lee", &["org"])]));
    world.ok(endpoints(&[("GET", "/v2/tables", "Café", Class::Data)]));
    let endpoint = |resource: &str| endpoints(&[("POST", "/v2/tables", resource, Class::Data)]);
    let told = |command: Command| {
        faults(&world.state, &command)
            .into_iter()
            .map(|fault| (fault.column, fault.cause))
            .collect::<Vec<_>>()
    };
    for (command, column, cause) in [
        (
            zones(&[("NORTH", "")]),
            "code",
            "new zone `NORTH` resembles the existing `north`: they differ only in letter case",
        ),
        (
            zones(&[("north-eASt", "")]),
            "code",
            "new zone `north-eASt` resembles the existing `North-East`",
        ),
        (
            zones(&[("1", "")]),
            "code",
            "new zone `1` resembles the existing `01`: spreadsheets drop leading zeros",
        ),
        (
            concepts(&[("quayside", "")]),
            "code",
            "new concept `quayside` resembles the existing `Quayside`",
        ),
        (tills(&[("north-1", "T1")]), "code", "new till `T1` resembles the existing `t1`"),
        (
            put_users(PutMode::Import, vec![user_row("ann.lee", &["org"])]),
            "id",
            "new user `ann.lee` resembles the existing `Ann.Lee`",
        ),
        (
            endpoint("customer"),
            "resource",
            "new resource `customer` resembles the existing `Customer`",
        ),
        (
            endpoint("Customer\u{200b}"),
            "resource",
            "new resource `Customer\\u{200b}` resembles the existing `Customer`",
        ),
        (
            endpoint("Cafe\u{301}"),
            "resource",
            "new resource `Cafe\u{301}` resembles the existing `Café`",
        ),
    ] {
        let found = told(command);
        assert!(
            matches!(&found[..], [(at, why)] if *at == column && why.starts_with(cause)),
            "{cause}: {found:?}"
        );
    }
    for meant in [
        zones(&[("north", ""), ("north-", ""), ("NORTHERN", ""), ("11", "")]),
        tills(&[("south-1", "t1"), ("south-1", "T2")]),
        put_zones(PutMode::Create, &[("NORTH", "")]),
    ] {
        assert!(told(meant.clone()).is_empty(), "{meant:?}");
    }
}

/// Otherwise each row of an import would cost as many steps as the org has spellings.
#[test]
fn ag_40_of_very_many_spellings_only_some_are_followed() {
    let mut world = World::acme();
    world.ok(zones(&[("abcde-1", "")]));
    assert_eq!(faults(&world.state, &zones(&[("ABCDE-1", "")])).len(), 1);
    let mut spellings = vec![String::new()];
    for letter in ["a", "b", "c", "d", "e"] {
        spellings = spellings
            .iter()
            .flat_map(|start| {
                [format!("{start}{letter}"), format!("{start}{}", letter.to_uppercase())]
            })
            .collect();
    }
    world.ok(put_zones(
        PutMode::Create,
        &spellings.iter().map(|code| (code.as_str(), "")).collect::<Vec<_>>(),
    ));
    assert!(faults(&world.state, &zones(&[("ABCDE-1", "")])).is_empty());
}

#[test]
fn ag_40_parents_may_come_later_in_the_same_file() {
    let mut world = World::acme();
    world.ok(zones(&[("child", "parent"), ("parent", "")]));
    assert_eq!(world.no(zones(&[("other", "nowhere")])), RejectionCode::ZoneUnknown);
    assert_eq!(world.no(concepts(&[("other", "nowhere")])), RejectionCode::ConceptUnknown);
}

#[test]
fn ag_40_an_import_is_as_large_as_an_entry_may_be() {
    let mut world = World::acme();
    let codes: Vec<String> = (0..=IMPORT_ROWS_MAX).map(|n| format!("s{n}")).collect();
    let codes: Vec<&str> = codes.iter().map(String::as_str).collect();
    assert_eq!(world.no(stores(&codes)), RejectionCode::TooMany);
    assert_eq!(world.no(stores(&[])), RejectionCode::NothingNamed);
    world.ok(stores(&codes[1..]));
    assert_eq!(world.acme_state().stores_inherited(&id("POS")), 3 + IMPORT_ROWS_MAX as u64);
}

/// An edit of a tree is checked against the whole tree, and one in a second full batch also against
/// the first batch.
#[test]
fn ag_37_full_batches_of_a_large_tree() {
    let mut world = World::acme();
    for part in 0..2 {
        let rows: Vec<ZoneRow> = (0..IMPORT_ROWS_MAX)
            .map(|n| {
                let parent =
                    if n % 5 == 0 { String::new() } else { format!("zone-{part}-{}", n - 1) };
                zone_row(&format!("zone-{part}-{n}"), &parent)
            })
            .collect();
        world.ok(bailiwick_model::command::Command::PutZones {
            org: id("acme"),
            mode: PutMode::Import,
            rows,
        });
    }
}

/// Each of these users is in the audit's entry as a whole, before and after it.
#[test]
fn a_change_rewrites_so_many_places_at_most() {
    use bailiwick_fixtures::people::{put_users, user_row};
    let mut world = World::acme();
    let codes: Vec<String> = (0..300).map(|n| format!("s-{n}")).collect();
    world.ok(stores(&codes.iter().map(String::as_str).collect::<Vec<_>>()));
    let places: Vec<String> = codes.iter().map(|code| format!("store:{code}")).collect();
    let places: Vec<&str> = places.iter().map(String::as_str).collect();
    let users: Vec<String> = (0..1_800).map(|n| format!("u-{n}")).collect();
    world
        .ok(put_users(PutMode::Create, users.iter().map(|user| user_row(user, &places)).collect()));
    let members = |users: &[String]| Command::AssignMembers {
        org: id("acme"),
        group: "All".into(),
        verb: Verb::Add,
        users: users.iter().map(|user| id(user)).collect(),
        bounds: Default::default(),
        applications: Vec::new(),
    };
    world.ok(Command::CreateUserGroup {
        org: id("acme"),
        name: id("All"),
        description: "".into(),
        audience: bailiwick_model::object::Audience::Employee,
    });
    assert_eq!(world.no(members(&users)), RejectionCode::TooMany);
    world.ok(members(&users[..900]));
    world.ok(members(&users[900..]));
}

#[test]
fn whoever_is_at_thousands_of_stores_names_a_zone() {
    use bailiwick_fixtures::people::user_row;
    use bailiwick_model::limits::PLACES_MAX;
    let mut world = World::acme();
    let codes: Vec<String> = (0..=PLACES_MAX).map(|n| format!("s-{n}")).collect();
    for part in codes.chunks(IMPORT_ROWS_MAX) {
        world.ok(stores(&part.iter().map(String::as_str).collect::<Vec<_>>()));
    }
    let places: Vec<String> = codes.iter().map(|code| format!("store:{code}")).collect();
    let at = |count: usize| {
        vec![user_row("max", &places.iter().take(count).map(String::as_str).collect::<Vec<_>>())]
    };
    assert_eq!(
        world.no(Command::PutUsers {
            org: id("acme"),
            mode: PutMode::Create,
            rows: at(PLACES_MAX + 1)
        }),
        RejectionCode::TooMany
    );
    world.ok(Command::PutUsers { org: id("acme"), mode: PutMode::Create, rows: at(PLACES_MAX) });
}
