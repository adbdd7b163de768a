//! Trees of zones and concepts: removals, moves, and how they close a store (AG-25, AG-37).

use bailiwick_fixtures::people::{create_set, give, put_users, user_row, zone_id as zone};
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::{Command, Field, PutMode, StoreRow};
use bailiwick_policy::decide::request::{Reason, Request, Subject};
use bailiwick_policy::explain::explain;
use bailiwick_policy::ids::*;
use bailiwick_policy::object::CredentialKind;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::place::Place;
use bailiwick_policy::report::list::{Anchor, Item, List, ListQuery, list};

/// Zones europe → de → by, and europe → uk; concepts shops → express. North-1 is in by, north-2 in
/// de, south-1 in uk.
fn placed() -> World {
    let mut world = World::acme();
    world.ok(zones(&[("europe", ""), ("de", "europe"), ("by", "de"), ("uk", "europe")]));
    world.ok(concepts(&[("shops", ""), ("express", "shops")]));
    let row = |store: &str, zone: &str, concept: &str| StoreRow {
        zone: Field::To(id(zone)),
        concept: Field::To(id(concept)),
        ..StoreRow::new(id(store))
    };
    world.ok(put_stores(
        PutMode::Edit,
        vec![
            row("north-1", "by", "express"),
            row("north-2", "de", "shops"),
            row("south-1", "uk", "shops"),
        ],
    ));
    world
}

fn stores_in(world: &World, zone: &str, below: bool) -> Vec<String> {
    let list_of =
        List::Stores { zone: Some(id(zone)), concept: None, group: None, active: None, below };
    let query = ListQuery {
        org: Some(id("acme")),
        list: list_of,
        text: String::new(),
        anchor: Anchor::Start,
        limit: 100,
    };
    let window = list(&world.state, &world.viewer("acme-ann"), &query);
    assert_eq!(window.total, Some(window.items.len() as u64));
    window.items.iter().map(Item::key).collect()
}

#[test]
fn ag_37_a_zone_covers_all_below_it_stores_moved_in_later_too() {
    let mut world = placed();
    assert_eq!(stores_in(&world, "europe", true), ["north-1", "north-2", "south-1"]);
    assert_eq!(stores_in(&world, "de", true), ["north-1", "north-2"]);
    assert_eq!(stores_in(&world, "de", false), ["north-2"]);
    world.ok(put_zones(PutMode::Edit, &[("by", "uk")]));
    assert_eq!(
        (stores_in(&world, "de", true), stores_in(&world, "uk", true)),
        (vec!["north-2".to_owned()], vec!["north-1".to_owned(), "south-1".to_owned()])
    );
    let mut row = StoreRow::new(id("north-2"));
    row.zone = Field::To(id("by"));
    world.ok(put_stores(PutMode::Edit, vec![row]));
    assert_eq!(stores_in(&world, "uk", true).len(), 3);
}

#[test]
fn ag_37_zones_and_concepts_are_two_trees() {
    let world = placed();
    let acme = world.acme_state();
    assert_eq!(acme.concepts_below(&id("shops")).len(), 2);
    assert_eq!(acme.zones_below(&id("nowhere")).len(), 0);
    assert_eq!(acme.zones_below(&id("europe")).len(), 4);
}

/// The stores whose tills are permitted.
fn open(world: &World) -> Vec<&'static str> {
    let index = bailiwick_policy::index::Index::build(&world.state);
    let permits = |store: &&str| {
        let line = format!("till:{store}/t1 GET /v2/stores");
        let words: Vec<&str> = line.split(' ').collect();
        let request =
            Request::call("acme", Subject::parse(words[0]).expect("a till"), words[1], words[2]);
        let reason = world.check(&line);
        assert_eq!(bailiwick_policy::decide::decide(&index, &request).reason, reason);
        assert!(matches!(reason, Reason::PermitDefaultGroup | Reason::StoreInactive), "{reason}");
        reason == Reason::PermitDefaultGroup
    };
    ["north-1", "north-2", "south-1"].into_iter().filter(permits).collect()
}

#[test]
fn ag_37_resuming_a_zone_opens_nothing_that_was_suspended_by_itself() {
    let mut world = placed();
    world.ok(suspend(store_id("north-2")));
    let row = world.ok_row(suspend(zone("europe")));
    assert_eq!(row.changes.len(), 1, "one change, however many stores");
    assert!(open(&world).is_empty());
    assert!(!world.ok(suspend(zone("europe"))).changed, "it is so already");
    world.ok(suspend(zone("uk")));
    world.ok(resume(zone("europe")));
    assert_eq!(open(&world), ["north-1"], "a store and a zone below stay suspended");
    world.ok(resume(zone("uk")));
    world.ok(resume(store_id("north-2")));
    assert_eq!(open(&world), ["north-1", "north-2", "south-1"]);
    // A suspended concept closes stores in any zone. A store is open only if it is so in both
    // trees.
    let shops = ObjectId::Concept(id("acme"), id("shops"));
    world.ok(suspend(shops.clone()));
    assert!(open(&world).is_empty());
    world.ok(suspend(zone("de")));
    world.ok(resume(shops));
    assert_eq!(open(&world), ["south-1"]);
    // An edit keeps the suspension, and undoing a resumption restores it.
    world.ok(put_zones(PutMode::Edit, &[("de", "")]));
    let row = world.ok_row(resume(zone("de")));
    world.ok(undo(&row));
    assert_eq!(open(&world), ["south-1"]);
    assert_eq!(world.no(suspend(zone("nowhere"))), RejectionCode::ZoneUnknown);
    assert_eq!(
        world.no(resume(ObjectId::Concept(id("acme"), id("nowhere")))),
        RejectionCode::ConceptUnknown
    );
}

#[test]
fn ag_37_a_store_opens_and_closes_with_where_it_lies() {
    let mut world = placed();
    world.ok(suspend(zone("de")));
    assert_eq!(open(&world), ["south-1"]);
    // The store's zone is moved out of the suspended one and back. Then the store itself is moved.
    world.ok(put_zones(PutMode::Edit, &[("by", "uk")]));
    assert_eq!(open(&world), ["north-1", "south-1"]);
    world.ok(put_zones(PutMode::Edit, &[("by", "de")]));
    assert_eq!(open(&world), ["south-1"]);
    let mut row = StoreRow::new(id("north-1"));
    row.zone = Field::To(id("uk"));
    world.ok(put_stores(PutMode::Edit, vec![row]));
    assert_eq!(open(&world), ["north-1", "south-1"]);
}

#[test]
fn ag_37_everything_says_which_place_closes_a_store() {
    let mut world = placed();
    world.ok(suspend(zone("de")));
    let stores =
        List::Stores { zone: None, concept: None, group: None, active: Some(false), below: false };
    let query = ListQuery {
        org: Some(id("acme")),
        list: stores,
        text: String::new(),
        anchor: Anchor::Start,
        limit: 100,
    };
    let closed = list(&world.state, &world.viewer("acme-ann"), &query).items;
    let by = |item: &Item| {
        if let Item::Store { closed_by, .. } = item { closed_by.clone() } else { None }
    };
    assert_eq!(
        closed.iter().map(by).collect::<Vec<_>>(),
        [Some(Place::Zone(id("de"))), Some(Place::Zone(id("de")))],
        "north-1 lies below"
    );
    let below = |of: List| {
        list(&world.state, &world.viewer("acme-ann"), &ListQuery { list: of, ..query.clone() })
            .items
    };
    let is_closed = |item: &Item| matches!(item, Item::Zone { closed_by: Some(place), .. } | Item::Till { closed_by: Some(place), .. } if *place == Place::Zone(id("de")));
    assert!(below(List::Tills { store: Some(id("north-1")) }).iter().all(is_closed));
    assert_eq!(
        below(List::Zones).iter().filter(|item| is_closed(item)).map(Item::key).collect::<Vec<_>>(),
        ["by", "de"]
    );
    let only = |of: List, active: bool| {
        below(List::Only { list: Box::new(of), active: Some(active), kind: None })
            .iter()
            .map(Item::key)
            .collect::<Vec<_>>()
    };
    assert_eq!(
        (only(List::Zones, false), only(List::Zones, true)),
        (vec!["by".to_owned(), "de".to_owned()], vec!["europe".to_owned(), "uk".to_owned()])
    );
    let tills = || List::Tills { store: Some(id("north-1")) };
    assert!(only(tills(), true).is_empty() && !only(tills(), false).is_empty());

    let till = Subject::parse("till:north-1/t1").expect("a till");
    let explained = explain(&world.state, &Request::call("acme", till, "GET", "/v2/stores"));
    assert_eq!(explained.reason, Reason::StoreInactive);
    let lines = explained.lines().join("\n");
    assert!(
        lines.contains("zone `de` is suspended") && lines.contains("resume zone `de`"),
        "{lines}"
    );

    let found = bailiwick_policy::lint::org(world.acme_state());
    assert!(
        found.iter().any(|one| (&*one.code, &*one.place) == ("place_suspended", "zone:de")
            && one.text.contains("2 stores")),
        "{found:?}"
    );
}

#[test]
fn ag_37_who_may_edit_places_there_suspends_a_zone() {
    let mut world = placed();
    world.ok(put_users(PutMode::Create, vec![user_row("zoe", &["zone:de"])]));
    world.ok(credential("zoe", CredentialKind::User { org: id("acme"), user: id("zoe") }, 90));
    assert_eq!(world.rejection_as(by("zoe"), suspend(zone("de"))).code, RejectionCode::Forbidden);
    world.ok(create_set("Places", &[("Administration/Places", "VE")]));
    world.ok(give("zoe", "places", "zone:de"));
    world.ok_as(by("zoe"), suspend(zone("by")));
    world.ok_as(by("zoe"), resume(zone("by")));
    for elsewhere in ["uk", "europe"] {
        let refused = world.rejection_as(by("zoe"), suspend(zone(elsewhere))).code;
        assert_eq!(refused, RejectionCode::ZoneUnknown, "what isn't seen isn't there");
    }
}

#[test]
fn ag_37_stores_are_suspended_as_a_batch() {
    let mut world = placed();
    let batch = |active: bool| Command::SetStoresActive {
        org: id("acme"),
        stores: vec![id("north-1"), id("north-2")],
        active,
    };
    let row = world.ok_row(batch(false));
    assert_eq!(row.changes.len(), 2);
    assert_eq!(world.check("till:north-1/t1 GET /v2/stores"), Reason::StoreInactive);
    assert_eq!(world.check("till:south-1/t1 GET /v2/stores"), Reason::PermitDefaultGroup);
    world.ok(batch(true));
    assert_eq!(world.check("till:north-1/t1 GET /v2/stores"), Reason::PermitDefaultGroup);
    let unknown = Command::SetStoresActive {
        org: id("acme"),
        stores: vec![id("north-1"), id("nowhere")],
        active: false,
    };
    assert_eq!(world.no(unknown), RejectionCode::StoreUnknown);
    assert!(world.store("north-1").active, "all or none");
}

#[test]
fn ag_37_what_is_in_use_is_not_removed_and_a_removed_id_is_never_given_again() {
    let mut world = placed();
    let zone = |code: &str| ObjectId::Zone(id("acme"), id(code));
    assert_eq!(world.no(remove(zone("europe"))), RejectionCode::ZoneInUse);
    let rejection = world.rejection(remove(store_id("north-1")));
    assert_eq!(
        (rejection.code, &*rejection.examples[0]),
        (RejectionCode::StoreInUse.into(), "till:north-1/t1")
    );
    let row = world.ok_row(Command::Remove { target: store_id("north-1"), force: true });
    assert_eq!(
        row.changes.iter().filter(|c| c.after.is_none()).count(),
        2,
        "the store and its till, in one entry"
    );
    assert_eq!(world.no(stores(&["north-1"])), RejectionCode::IdRetired);
    world.ok(remove(till_id("north-2", "t1")));
    assert_eq!(world.no(tills(&[("north-2", "t1")])), RejectionCode::IdRetired);
    world.ok(remove(store_id("north-2")));
    world.ok(remove(zone("by")));
    assert_eq!(world.no(zones(&[("by", "")])), RejectionCode::IdRetired);
    // The ids of another org, or of another kind of object, aren't affected.
    world.ok(concepts(&[("by", "")]));
}

#[test]
fn ag_25_a_moved_till_has_its_new_stores_group_and_the_history_keeps_both() {
    let mut world = World::acme();
    world.ok(tills(&[("north-1", "t9")]));
    world.ok(allocate(&["south-1"], Some("Admin")));
    assert_eq!(world.check("till:north-1/t9 GET /v2/webhooks"), Reason::ResourceNone);
    let row = world.ok_row(move_till("north-1", "t9", "south-1"));
    let ids: Vec<String> =
        row.changes.iter().filter_map(|c| c.id()).map(|id| id.to_string()).collect();
    assert_eq!(ids, ["till:north-1/t9", "till:south-1/t9"]);
    assert_eq!(world.check("till:south-1/t9 GET /v2/webhooks"), Reason::PermitGroup);
    assert_eq!(world.check("till:north-1/t9 GET /v2/webhooks"), Reason::TillUnknown);
    // It can be moved back, since its id wasn't retired.
    world.ok(move_till("south-1", "t9", "north-1"));
    let taken = world.rejection(move_till("north-1", "t1", "south-1"));
    assert_eq!(taken.code, RejectionCode::TillExists);
    assert!(!taken.message.contains("remove"), "a removed id is never given again: {taken}");
    assert_eq!(world.no(move_till("north-1", "t9", "nowhere")), RejectionCode::StoreUnknown);
    assert_eq!(world.no(move_till("north-1", "nope", "south-1")), RejectionCode::TillUnknown);
    assert!(!world.ok(move_till("north-1", "t9", "north-1")).changed);
    // A suspended till stays suspended when it is moved.
    world.ok(suspend(till_id("north-1", "t9")));
    world.ok(move_till("north-1", "t9", "south-1"));
    assert_eq!(world.check("till:south-1/t9 GET /v2/webhooks"), Reason::TillSuspended);
}
