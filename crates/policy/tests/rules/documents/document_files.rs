//! Partial files: what a file leaves out stays as it is, and what it contains is read as in
//! commands.

use bailiwick_fixtures::app::{DAY, HOUR, register, rotate};
use bailiwick_fixtures::people::{assign, people, put_users, typed, user_row};
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::{Actor, AllocationRow, Command, Field, PutMode, Verb};
use bailiwick_policy::document::{BadDocument, Document, PolicyFile};
use bailiwick_policy::ids::{ObjectId, Tick};
use bailiwick_policy::object::*;
use bailiwick_policy::place::Place;
use serde_json::{Value, json};

use crate::documents::document::{acme, content};
use crate::documents::document_omissions::{after_break_glass, during_break_glass};

fn read(world: &World, file: &Value) -> Result<Vec<Delta>, BadDocument> {
    read_pruning(world, file, false)
}

fn read_pruning(world: &World, file: &Value, prune: bool) -> Result<Vec<Delta>, BadDocument> {
    let file: PolicyFile =
        serde_json::from_value(file.clone()).unwrap_or_else(|why| unreachable!("{why}: {file}"));
    Document::from_file(file, acme(&world.state), prune)?.changes(
        &world.state,
        acme(&world.state),
        prune,
    )
}

/// Applies a file twice, and asserts that the second time changes nothing. Returns the changed
/// objects.
#[track_caller]
fn apply(world: &mut World, file: Value) -> Vec<String> {
    let changes = read(world, &file).expect("a good file");
    let changed = changes.iter().filter_map(Delta::id).map(|id| id.to_string()).collect();
    if !changes.is_empty() {
        world.ok(Command::Apply { org: id("acme"), changes });
    }
    assert_eq!(read(world, &file), Ok(Vec::new()), "a second time");
    changed
}

#[track_caller]
fn fault(world: &World, file: Value) -> String {
    read(world, &file).expect_err("a fault").to_string()
}

#[test]
fn an_org_with_a_name_and_no_more_gets_a_new_name_and_nothing_else() {
    let mut world = people();
    world.ok(default(Some("POS")));
    world.ok(put_users(PutMode::Create, vec![typed(UserType::Owner, user_row("eve", &["org"]))]));
    let contact = Field::To("desk@acme.example".into());
    world.ok(Command::EditSettings {
        org: id("acme"),
        contact,
        least_privilege_registration: Some(true),
        approval_required: None,
    });
    let before = Document::from_org(acme(&world.state));
    assert_eq!(apply(&mut world, json!({"org": {"name": "Harbour and Field"}})), ["org:acme"]);
    let mut after = Document::from_org(acme(&world.state));
    let renamed = after.org.as_mut().expect("the org");
    assert_eq!(renamed.name.replace(id("acme")), Some(id("Harbour and Field")));
    assert_eq!(after, before);
}

#[test]
fn correcting_the_name_of_a_suspended_user_leaves_them_suspended_with_all_they_had() {
    let mut world = people();
    world.ok(assign("sid", Verb::Add, &[("Care", &["zone:North"])]));
    world.ok(suspend(ObjectId::User(id("acme"), id("sid"))));
    let before = (**world.acme_state().users.get("sid").expect("sid")).clone();
    apply(&mut world, json!({"users": {"sid": {"name": "Sid Hale-Winter", "type": "standard"}}}));
    let after = (**world.acme_state().users.get("sid").expect("sid")).clone();
    assert_eq!((after.active, &after.more), (false, &before.more));
    assert_eq!(after.name, id("Sid Hale-Winter"));
}

#[test]
fn ac_13_other_spellings_of_scopes_are_understood_in_every_field_that_has_scopes() {
    let mut world = World::acme();
    let said = json!(["warranty.warranty_read_own", "warranty.warranty_manage_own"]);
    apply(
        &mut world,
        json!({
            "entities": {"warranty": "Warranty"},
            "access-controls": {"own-warranties": {"name": "Own warranties", "scopes": said}},
            "endpoints": {"GET /v2/warranties": {"scopes": said}},
            "applications": {"desk": {"name": "Desk", "type": "application", "scopes": said}},
        }),
    );
    let proper = ["warranty.warranty_manageOwn", "warranty.warranty_readOwn"].map(id);
    let org = world.acme_state();
    assert_eq!(*org.controls.get("own-warranties").expect("a control").scopes, proper);
    assert_eq!(*org.applications.get("desk").expect("an application").scopes, proper);
    assert_eq!(
        org.endpoints
            .get("GET /v2/warranties")
            .and_then(|endpoint| endpoint.routes.clone())
            .expect("routes")
            .scopes,
        proper
    );
}

#[test]
fn an_export_of_before_switches_nothing_back() {
    let mut world = people();
    world.ok(create_group("Kiosk", &[("Customer", "R")]));
    world.ok(register("crm", None));
    world.ok(put_users(PutMode::Create, vec![typed(UserType::Owner, user_row("eve", &["org"]))]));
    for user in ["ann", "eve"] {
        let kind = CredentialKind::User { org: id("acme"), user: id(user) };
        world.ok(credential(&format!("{user}-key"), kind, if user == "ann" { 81 } else { 82 }));
    }
    let file = serde_json::to_value(Document::from_org(acme(&world.state))).expect("JSON");
    let org = || id("acme");
    for target in [
        ObjectId::Zone(org(), id("North")),
        ObjectId::Store(org(), id("north-1")),
        ObjectId::Till(org(), id("north-2"), id("t1")),
        ObjectId::User(org(), id("sid")),
        ObjectId::Application(org(), id("crm")),
    ] {
        world.ok(suspend(target));
    }
    world.ok(Command::DeactivateGroup { org: org(), group: "Kiosk".into() });
    world.ok(Command::EditSettings {
        org: org(),
        contact: Field::Keep,
        least_privilege_registration: Some(true),
        approval_required: Some(true),
    });
    world.ok(suspend(ObjectId::Org(org())));
    assert_eq!(read(&world, &file), Ok(Vec::new()));
    // Written as `false`, they are switched back.
    let back = json!({"stores": {"north-1": {"suspended": false}}, "access-groups": {"kiosk": {"inactive": false}}});
    assert_eq!(read(&world, &back).map(|changes| changes.len()), Ok(2));
}

#[test]
fn a_list_is_the_whole_of_it_and_null_or_an_empty_one_empties_the_field() {
    let mut world = people();
    world.ok(assign("sid", Verb::Add, &[("Care", &["zone:North"])]));
    let set = world.acme_state().sets.keys().next().expect("a set").clone();
    apply(
        &mut world,
        json!({"users": {"sid": {"permission-sets": [{"id": set, "at": ["zone:South", "zone:North"]}]}}}),
    );
    assert_eq!(world.acme_state().users.get("sid").expect("sid").more().sets.len(), 1);
    for empty in [json!([]), Value::Null] {
        let mut world = world.clone();
        apply(&mut world, json!({"users": {"sid": {"permission-sets": empty, "email": null}}}));
        let sid = world.acme_state().users.get("sid").expect("sid").clone();
        assert!(
            sid.more().sets.is_empty()
                && sid.more().email.is_none()
                && !sid.more().places.is_empty()
        );
    }
    // An object isn't removed together with the section that lists it, nor because a file only
    // names it.
    let before = content(&world.state);
    assert_eq!(
        apply(
            &mut world,
            json!({"stores": null, "users": {}, "zones": {"North": null}, "org": null})
        ),
        [""; 0]
    );
    assert_eq!(content(&world.state), before);
}

#[test]
fn pruning_removes_what_a_section_lacks_and_no_section_that_a_file_lacks() {
    let world = people();
    let changed = |file: Value| -> Vec<String> {
        let changes = read_pruning(&world, &file, true).expect("a good file");
        changes.iter().filter_map(Delta::id).map(|id| id.to_string()).collect()
    };
    let export = serde_json::to_value(Document::from_org(acme(&world.state))).expect("JSON");
    assert_eq!(changed(export.clone()), [""; 0]);
    for section in export.as_object().expect("sections").keys() {
        let mut cut = export.clone();
        cut.as_object_mut().expect("sections").remove(section);
        assert_eq!(changed(cut.clone()), [""; 0], "without {section}");
        // Emptied by hand, all of it may be meant to go.
        cut[section] = Value::Null;
        let told = read_pruning(&world, &cut, true).expect_err("a fault").to_string();
        assert!(
            told.starts_with(&format!("{section}: the section is empty: write `{{}}`")),
            "{told}"
        );
    }
    assert_eq!(changed(json!({})), [""; 0]);
    assert_eq!(changed(json!({"applications": {}})), ["application:erp"]);
    // The tills of a store are a section too.
    let stores =
        |north: Value| json!({"stores": {"north-1": north, "north-2": {}, "south-1": null}});
    assert_eq!(changed(stores(json!({}))), [""; 0]);
    assert_eq!(changed(stores(json!({"tills": {}}))), ["till:north-1/t1"]);
    let told = read_pruning(&world, &stores(json!({"tills": null})), true)
        .expect_err("a fault")
        .to_string();
    assert!(told.starts_with("stores.north-1.tills: the section is empty"), "{told}");
}

#[test]
fn details_that_a_file_leaves_out_stay_and_null_empties_them() {
    let mut world = people();
    let file = |details: Value, profile: Value| json!({"stores": {"north-1": {"details": details}}, "users": {"sid": {"profile": profile}}});
    apply(
        &mut world,
        file(
            json!({"external_ids": ["erp-1"], "latitude_e7": 545_000_000}),
            json!({"first": "Sid", "last": "Hale"}),
        ),
    );
    apply(
        &mut world,
        file(json!({"time_zone": "Europe/London", "latitude_e7": null}), json!({"last": "Winter"})),
    );
    let details = world.store("north-1").details.as_deref().cloned().expect("details");
    assert_eq!(
        (details.external_ids.len(), details.latitude_e7, details.time_zone.as_deref()),
        (1, None, Some("Europe/London"))
    );
    let profile =
        |world: &World| world.acme_state().users.get("sid").expect("sid").more().profile.clone();
    assert_eq!(
        (profile(&world).first.as_deref(), profile(&world).last.as_deref()),
        (Some("Sid"), Some("Winter"))
    );
    apply(&mut world, file(Value::Null, Value::Null));
    assert_eq!(
        (world.store("north-1").details.clone(), profile(&world)),
        (None, Profile::default())
    );
}

#[test]
fn ends_are_dates_times_or_milliseconds_and_one_that_has_passed_is_told() {
    let mut world = people();
    let file = |until: Value| json!({"user-groups": {"pickers": {"controls": [{"id": "orders", "until": until}]}}});
    let until = |world: &World| {
        world.acme_state().user_groups.get("pickers").expect("a group").controls[0].bounds.not_after
    };
    for (written, read) in [
        (json!("2031-12-31"), 1_956_528_000_000),
        (json!("2031-01-01T00:00:00Z"), 1_924_992_000_000),
        (json!(1_924_992_000_001_u64), 1_924_992_000_001),
        (json!(888_710_400_000_u64), 888_710_400_000),
    ] {
        apply(&mut world, file(written));
        assert_eq!(until(&world), Some(Tick(read)));
    }
    for (wrong, told) in [
        (json!(1_924_992_000), "write 1924992000000, or 2031-01-01T00:00:00Z"),
        (json!(20_310_501), "invalid timestamp `20310501`: expected a date such as 2031-05-01"),
        (json!(2_031), "invalid timestamp `2031`"),
        (json!(20_310_501_083_000_u64), "invalid timestamp `20310501083000`"),
        (json!(31_122_031), "invalid timestamp `31122031`"),
        (json!(1_924_992_000_000_000_u64), "invalid timestamp"),
        (json!("8h"), "invalid timestamp `8h`"),
        (json!(true), "a timestamp must be a date"),
    ] {
        let why =
            serde_json::from_value::<PolicyFile>(file(wrong)).expect_err("no moment").to_string();
        assert!(why.contains(told), "{why}");
    }
    // An export can have such an assignment, and changes nothing when it is applied.
    let passed = file(json!(world.now - 86_400_000));
    let changes = read(&world, &passed).expect("a good file");
    let told = world.ok(Command::Apply { org: id("acme"), changes }).warnings;
    assert!(
        told.iter()
            .any(|line| line.contains("have already expired")
                && line.ends_with("`user-group:pickers`")),
        "{told:?}"
    );
    assert_eq!(read(&world, &passed), Ok(Vec::new()));
}

/// By the clock that judges time limits, tomorrow has passed after the clocks of most nodes were
/// two days ahead.
#[test]
fn a_beginning_that_comes_too_early_after_clocks_were_wrong_is_told() {
    let mut world = people();
    let file = |from: Option<u64>, until: u64| json!({"user-groups": {"pickers": {"controls": [{"id": "orders", "from": from, "until": until}]}}});
    let (right, wrong) = (world.now, world.now + 2 * DAY);
    apply(&mut world, file(None, right + HOUR));
    world.now = wrong;
    world.try_as(Actor::System, Command::Tick { to: Tick(wrong) }).row.expect("it ends");
    world.now = right;
    let warned = |world: &mut World, from: u64| {
        let changes = read(world, &file(Some(from), right + 9 * DAY)).expect("a good file");
        world.ok(Command::Apply { org: id("acme"), changes }).warnings
    };
    let told = warned(&mut world, right + DAY);
    assert!(
        matches!(&told[..], [one] if one.contains("start immediately") && one.ends_with("`user-group:pickers`")),
        "{told:?}"
    );
    let told = warned(&mut world, right + 3 * DAY);
    assert!(matches!(&told[..], [one] if one.contains("replaces the period")), "{told:?}");
}

#[test]
fn ag_16_a_group_may_be_called_by_its_name_as_in_a_command() {
    let mut world = World::acme();
    world.ok(create_group("Kiosk", &[("Customer", "R")]));
    apply(
        &mut world,
        json!({
            "access-groups": {"lobby": {"name": "Foyer", "grants": {"Customer": {"data": "Read"}}}},
            "org": {"default-group": "FOYER"},
            "stores": {"north-1": {"group": "Kiosk"}},
            "applications": {"desk": {"name": "Desk", "type": "application", "access-group": "Kiosk"}},
        }),
    );
    let org = world.acme_state();
    assert_eq!(
        (org.org.default_group.clone(), world.store("north-1").group.clone()),
        (Some(id("lobby")), Some(id("kiosk")))
    );
    assert_eq!(org.applications.get("desk").expect("an application").group, Some(id("kiosk")));
    assert_eq!(
        world.check("till:north-1/t1 GET /v2/customers"),
        bailiwick_policy::decide::request::Reason::PermitGroup
    );
}

#[test]
fn what_is_there_is_found_however_a_file_writes_it() {
    let mut world = people();
    world.ok(register("crm", None));
    world.ok(rotate("crm", 60, None, None));
    // Endpoints with other names for their parameters, and an assignment that names the org as its
    // place.
    apply(
        &mut world,
        json!({
            "endpoints": {"get /v2/points/{number}": {"name": "One account"}},
            "access-groups": {"kiosk": {"name": "Kiosk", "grants": {"Points": {"data": {"levels": "Read", "only": ["GET /v2/points/{id}"]}}}}},
            "entities": {"gift": "Gift"},
            "access-controls": {"gifts": {"name": "Gifts", "scopes": ["gift.gift_read"]}},
            "user-groups": {"desk-2": {"name": "Second desk", "controls": [{"id": "gifts", "at": ["zone:North", "org"]}]}},
        }),
    );
    let org = world.acme_state();
    let points = org.endpoints.get("GET /v2/points/{}").expect("the endpoint");
    assert_eq!(
        (points.resource.clone(), points.name.clone()),
        (Some(id("Points")), Some(id("One account")))
    );
    assert!(
        org.user_groups.get("desk-2").expect("a group").controls[0].places.is_empty(),
        "the whole org"
    );
    // An owner may act in the whole org, as one that was created by a command.
    apply(&mut world, json!({"users": {"eve": {"name": "Eve", "type": "owner"}}}));
    assert_eq!(world.acme_state().users.get("eve").expect("eve").more().places, [Place::Org]);
    // An existing key stays, whatever a file says of its application.
    apply(&mut world, json!({"applications": {"crm": {"external": true}}}));
    assert!(
        world
            .state
            .credentials
            .values()
            .any(|credential| credential.id.as_str() == "key-60" && !credential.revoked)
    );
}

#[test]
fn a_fault_names_its_place_and_what_is_missing() {
    let world = World::acme();
    let required = "is required to create this object";
    assert_eq!(
        fault(&world, json!({"stores": {"north-9": {"zone": "North"}}})),
        format!("stores.north-9: `name` {required}")
    );
    assert_eq!(
        fault(&world, json!({"users": {"bob": {"name": "Bob"}}})),
        format!("users.bob: `type` {required}")
    );
    assert_eq!(
        fault(&world, json!({"entities": {"gift": null}})),
        "entities.gift: a name is required"
    );
    let twice = json!({"endpoints": {"GET /v2/points/{id}": {"name": "A"}, "GET /v2/points/{x}": {"name": "B"}}});
    assert_eq!(fault(&world, twice), "endpoint:GET /v2/points/{}: defined twice in the file");
    assert_eq!(
        fault(&world, json!({"org": {"name": null}})),
        "org.name: the organisation's name cannot be empty"
    );
    for unread in [
        json!({"stores": {"north-1": {"name": null}}}),
        json!({"stores": {"north-1": {"nmae": "A"}}}),
        json!({"shops": {}}),
    ] {
        assert!(serde_json::from_value::<PolicyFile>(unread.clone()).is_err(), "{unread}");
    }
}

#[test]
fn ag_40_a_list_of_allocations_from_an_emergency_doesnt_make_it_last() {
    let rows = |world: &World| -> Vec<AllocationRow> {
        world
            .acme_state()
            .stores
            .values()
            .map(|store| AllocationRow {
                store: store.code.clone(),
                group: store.group.clone().map(Into::into),
                trial: Field::Keep,
            })
            .collect()
    };
    let mut world = during_break_glass();
    let ended = after_break_glass(&world);
    for exported in [rows(&world), rows(&ended)] {
        assert!(!world.ok(Command::PutAllocations { org: id("acme"), rows: exported }).changed);
    }
    assert_eq!(content(&after_break_glass(&world).state), content(&ended.state));
    // An allocation of another group ends break-glass.
    let row =
        AllocationRow { store: id("north-1"), group: Some("Instore".into()), trial: Field::Keep };
    world.ok(Command::PutAllocations { org: id("acme"), rows: vec![row] });
    assert_eq!(after_break_glass(&world).store("north-1").group, Some(id("Instore")));
}

#[test]
fn ag_6_a_cell_that_no_command_would_make_is_told() {
    let world = World::acme();
    let cell = |resource: &str, cell: Value| json!({"access-groups": {"kiosk": {"name": "Kiosk", "grants": {resource: {"data": cell}}}}});
    let nothing = fault(&world, cell("Customer", json!({"levels": "Read", "only": []})));
    assert!(
        nothing.contains("access-groups.kiosk.grants.Customer.data: `only` or `except` is empty"),
        "{nothing}"
    );
    let told = |file: Value| {
        let changes = read(&world, &file).expect("a good file");
        world.clone().ok(Command::Apply { org: id("acme"), changes }).warnings.join("; ")
    };
    let mistyped =
        told(cell("Customer", json!({"levels": "Read", "except": ["DELETE /v2/customer"]})));
    assert!(
        mistyped.contains("`Kiosk`: ") && mistyped.contains("DELETE /v2/customer"),
        "{mistyped}"
    );
    assert!(told(cell("Custommer", json!("Read"))).contains("resource `Custommer` not found"));
    assert_eq!(
        told(cell("Customer", json!({"levels": "Read", "only": ["GET /v2/customers"]}))),
        ""
    );
}

#[test]
fn ac_22_a_control_keeps_its_places_unless_a_file_names_others() {
    let mut world = people();
    let controls = |control: Value| json!({"user-groups": {"pickers": {"controls": [control]}}});
    let held = |world: &World| {
        let held =
            world.acme_state().user_groups.get("pickers").expect("a group").controls[0].clone();
        (held.places, held.bounds.not_after)
    };
    let north = vec!["zone:North".parse::<Place>().expect("a place")];
    let until = world.now + 86_400_000;
    apply(&mut world, controls(json!({"id": "orders", "until": until})));
    assert_eq!(held(&world), (north, Some(Tick(until))));
    for nowhere in [json!([]), Value::Null] {
        let told = fault(&world, controls(json!({"id": "orders", "at": nowhere})));
        assert_eq!(
            told,
            "user-groups.pickers.controls.orders: `at` is empty: list places, or use `org` for the whole organisation"
        );
    }
    // An export of a control that holds everywhere brings that back.
    apply(&mut world, controls(json!({"id": "orders", "at": ["org"]})));
    assert_eq!(held(&world), (Vec::new(), None));
    let exported = serde_json::to_value(Document::from_org(acme(&world.state))).expect("JSON");
    assert_eq!(
        exported["user-groups"]["pickers"]["controls"],
        json!([{"id": "orders", "at": ["org"]}])
    );
    apply(&mut world, controls(json!({"id": "orders", "at": ["zone:South"]})));
    apply(&mut world, exported);
    assert_eq!(held(&world), (Vec::new(), None));
    // One that the group didn't have holds everywhere, as after a command without places.
    apply(&mut world, controls(json!({"id": "stock"})));
    assert_eq!(held(&world), (Vec::new(), None));
}

#[test]
fn what_has_no_places_of_its_own_takes_none() {
    let world = people();
    for field in ["groups", "roles"] {
        let told = fault(
            &world,
            json!({"users": {"sid": {field: [{"id": "desk", "at": ["zone:North"]}]}}}),
        );
        assert!(
            told.contains(&format!("users.sid.{field}.desk: `at` is not supported here")),
            "{told}"
        );
    }
}

#[test]
fn ag_27_a_group_is_deactivated_after_its_stores_have_another() {
    let mut world = World::acme();
    world.ok(create_group("Old", &[("Customer", "R")]));
    world.ok(allocate(&["north-1"], Some("Old")));
    let file = json!({"access-groups": {"old": {"inactive": true}}, "stores": {"north-1": {"group": null}}});
    assert_eq!(
        apply(&mut world, file),
        ["store:north-1", "access-group:old"],
        "in this order, as a long file is applied in parts"
    );
}
