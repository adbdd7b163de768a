//! What an admin sees of the audit log and of denials, and who is listed at crossing places.

use bailiwick_decide::authority::visibility::visible_part;
use bailiwick_decide::index::Index;
use bailiwick_fixtures::chain::move_store;
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::world::*;
use bailiwick_model::command::*;
use bailiwick_model::object::Delta;
use bailiwick_model::outcome::AuditRow;
use bailiwick_model::request::{Ask, Context};
use bailiwick_report::history::{audit_part, sees_denial};
use bailiwick_report::holders::holders;
use bailiwick_report::who_can::{PageOf, SubjectlessRequest};

/// The objects that a credential sees in an entry, and whether it sees the reason.
fn visible_objects(world: &World, credential: &str, row: &AuditRow) -> Option<(String, bool)> {
    let row = AuditRow { reason: Some("for the summer".into()), ..row.clone() };
    let part = audit_part(&world.viewer(credential), &world.state, row)?;
    let ids: Vec<_> = part.changes.iter().filter_map(Delta::id).map(|id| id.to_string()).collect();
    Some((ids.join(" "), part.reason.is_some()))
}

#[test]
fn an_admin_sees_the_changes_to_their_own_users_and_stores() {
    let mut world = people();
    let own = world.ok_row(allocate(&["north-1"], Some("Admin")));
    let other = world.ok_row(allocate(&["south-1"], Some("Admin")));
    let both = world.ok_row(allocate(&["north-1", "south-1"], None));
    let own_user = world.ok_row(give("sam", "Care", "zone:North"));
    let other_user = world.ok_row(give("sid", "Care", "zone:South"));
    let other_admin = world.ok_row(give("adm", "Care", "zone:North"));
    let group = world.ok_row(create_group("New", &[]));
    let removed = world.ok_row(forced(store_id("north-2")));

    let part = |objects: &str, reason| Some((objects.to_owned(), reason));
    assert_eq!(visible_objects(&world, "acme-nor", &own), part("store:north-1", true));
    assert_eq!(visible_objects(&world, "acme-nor", &both), part("store:north-1", false));
    assert_eq!(visible_objects(&world, "acme-nor", &own_user), part("user:sam", true));
    assert_eq!(
        visible_objects(&world, "acme-nor", &removed),
        part("till:north-2/t1 store:north-2", true)
    );
    for hidden in [&other, &other_user, &other_admin, &group] {
        assert_eq!(visible_objects(&world, "acme-nor", hidden), None, "{}", hidden.command);
    }
    for credential in ["acme-sam", "acme-sid", "acme-gate", "beta-ann", "erp-key"] {
        assert_eq!(visible_objects(&world, credential, &own_user), None, "{credential}");
    }
    assert_eq!(visible_part(&world.viewer("acme-nor"), &world.state, own), None);
}

#[test]
fn an_admin_sees_nothing_of_a_store_while_it_belongs_to_another_zone() {
    let mut world = people();
    let before_leaving = world.ok_row(allocate(&["north-1"], Some("Admin")));
    let before_joining = world.ok_row(allocate(&["south-1"], Some("Admin")));
    let leaves = world.ok_row(move_store("north-1", "South"));
    let joins = world.ok_row(move_store("south-1", "North"));
    for hidden in [&before_leaving, &before_joining, &leaves, &joins] {
        assert_eq!(visible_objects(&world, "acme-nor", hidden), None, "{}", hidden.revision);
    }
    let after_joining = world.ok_row(allocate(&["south-1"], None));
    assert!(visible_objects(&world, "acme-nor", &after_joining).is_some());
}

#[test]
fn a_standard_user_sees_only_their_own_denials() {
    let world = people();
    let sees = |credential, subject| {
        sees_denial(&world.viewer(credential), &world.state, "acme", subject, None)
    };
    assert!(sees("acme-sam", "user:sam") && !sees("acme-sam", "till:north-1/t1"));
    assert!(sees("acme-nor", "user:sam") && sees("acme-nor", "till:north-1/t1"));
    assert!(!sees("acme-nor", "user:sid") && !sees("acme-nor", "till:south-1/t1"));
    assert!(sees("acme-ann", "malformed") && !sees("acme-nor", "malformed"));
    assert!(!sees("beta-ann", "user:sam") && !sees("acme-gate", "user:sam"));
}

#[test]
fn a_grant_at_a_concept_is_listed_at_its_stores_in_the_users_zone() {
    let mut world = people();
    let concept = ConceptRow { code: id("pop-up"), name: Some(id("Pop-up")), parent: Field::Keep };
    world.ok(Command::PutConcepts { org: id("acme"), mode: PutMode::Create, rows: vec![concept] });
    let joins = |code| StoreRow { concept: Field::To(id("pop-up")), ..StoreRow::new(id(code)) };
    world.ok(put_stores(PutMode::Edit, vec![joins("north-1"), joins("south-1")]));
    world.ok(create_set("Profiles", &[("Member Care/Customer Profile", "VE")]));
    world.ok(give("sid", "Profiles", "concept:pop-up"));

    let ask = Ask::parse("edit", "module:Member Care/Customer Profile").unwrap();
    let query = SubjectlessRequest { org: "acme", ask, context: Context::default() };
    let (index, page) = (Index::build(&world.state), PageOf { rows: 100, ..PageOf::default() });
    let sid = |credential| {
        let found = holders(&world.state, &index, &world.viewer(credential), &query, &page);
        found.unwrap().rows.into_iter().find(|row| row.subject == "user:sid")
    };
    let row = sid("acme-ann").unwrap();
    assert_eq!(row.places, ["store:south-1"]);
    assert_eq!(row.grants[0].through[0].name, "Profiles");
    assert_eq!(sid("acme-sid").unwrap().grants[0].through[0].name, "profiles", "the set is hidden");
    assert_eq!(sid("acme-nor"), None);
}
