//! A condition means what it appears to mean: misleading values, missing lower limits, and creators
//! in other spellings.

use bailiwick_fixtures::world::*;
use bailiwick_policy::action_table::Table;
use bailiwick_policy::decide::request::{Context, Subject, Verdict};
use bailiwick_policy::decide::selection::Asked;
use bailiwick_policy::decide::{PolicyView, decide};
use bailiwick_policy::document::{BadDocument, Document};
use bailiwick_policy::follower::Follower;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::object::{Attachment, AttachmentValue, Meta};
use bailiwick_policy::report::lint;
use serde_json::{Value as Json, json};

use crate::conditions::apply;
use crate::followers::copy_of;

const UUID: &str = "6f9619ff-8b86-d011-b42d-00c04fc964ff";
const BARE: &str = "resource.approver != subject";
const QUOTED: &str = r#"resource.approver != "subject""#;

fn table(tests: &[&str]) -> Json {
    json!({
        "properties": {"resource.approver": "text", "resource.total": "number"},
        "rows": [{"action": "void", "require": tests, "scopes": ["sale.void"]}],
    })
}

fn file(tests: &[&str]) -> Json {
    json!({"action-tables": {"sale": table(tests)}})
}

fn shop(tests: &[&str]) -> World {
    let clerk = |external_id: &str, email: &str| {
        json!({
            "name": "Clerk", "type": "standard", "places": ["org"], "groups": [{"id": "clerks"}],
            "external-id": external_id, "email": email,
        })
    };
    let policy = json!({
        "entities": {"sale": "Sales"},
        "scopes": {"sale.void": {}},
        "action-tables": {"sale": table(tests)},
        "access-controls": {"voids": {"name": "Voids", "scopes": ["sale.void"]}},
        "user-groups": {"clerks": {"name": "Clerks", "controls": [{"id": "voids"}]}},
        "users": {
            "rene": clerk("aB3xK", "Rene@shop.example"),
            "ola": clerk("00815", "ola@shop.example"),
            "uma": clerk(UUID, "uma@shop.example"),
            "vic": clerk("815", "vic@shop.example"),
        },
    });

    let mut world = World::orgs();
    world.ok(apply(&world, policy));
    world
}

/// Stores a table as an earlier release has accepted it.
fn store(world: &mut World, tests: &[&str]) {
    let table: Table = serde_json::from_value(table(tests)).expect("a table");
    let target = ObjectId::Entity(id("acme"), id("sale"));
    let value = AttachmentValue::ActionTable(table);
    world.state.put(&Attachment { org: id("acme"), target, value, meta: Meta::default() }.into());
}

fn read(world: &World, file: Json) -> Result<Document, BadDocument> {
    Document::from_file(serde_json::from_value(file).expect("a file"), world.acme_state(), false)
}

fn findings(world: &World) -> Vec<String> {
    let mut found = lint::all(&world.state, world.acme_state());
    found.retain(|finding| finding.place == "entity:sale");
    found.iter().map(|finding| finding.code.to_string()).collect()
}

fn may_void(view: &PolicyView, user: &str, creator: &str) -> bool {
    let asked = Asked::parse("", "action:sale/void").expect("an action");
    let context = Context { created_by: Some(creator), ..Context::default() };
    let target = asked.target(&view.state, "acme", context, || None);
    let selected = target.check(&view.index, "acme", Subject::User(user));
    decide(&view.index, &selected.request).verdict() == Verdict::Permit
}

#[test]
fn a_new_test_with_a_bare_keyword_is_refused() {
    let world = shop(&["creator != subject"]);

    let refusal = read(&world, file(&[BARE])).expect_err("a refusal");

    assert!(refusal.place.starts_with("action-tables.sale"), "{refusal}");
    assert!(refusal.cause.contains("`creator != subject`"), "{refusal}");
    assert!(read(&world, file(&[QUOTED])).is_ok());
    assert!(read(&world, file(&["resource.approver != principal"])).is_err());
    assert!(read(&world, file(&[r#"resource.approver != "principal""#])).is_ok());
    assert!(!world.state.has_misleading_tests());
}

#[test]
fn a_stored_bare_keyword_is_reported_exported_in_quotes_and_still_applies() {
    let mut world = shop(&["creator != subject"]);

    store(&mut world, &[BARE]);
    assert_eq!(findings(&world), ["test_misleading"]);
    assert!(world.state.has_misleading_tests());

    let export = serde_json::to_value(Document::from_org(world.acme_state())).expect("JSON");
    assert_eq!(export["action-tables"]["sale"]["rows"][0]["require"], json!([QUOTED]));

    for test in [BARE, QUOTED] {
        let document = read(&world, file(&[test])).expect("a document");
        assert_eq!(document.changes(&world.state, world.acme_state(), false), Ok(Vec::new()));
    }
    assert!(read(&world, file(&[BARE, "resource.approver != creator"])).is_err());
}

#[test]
fn ac_25_an_upper_limit_without_a_lower_one_is_refused_when_new_and_reported_when_stored() {
    for (tests, is_flawed) in [
        (&["resource.total < 90"][..], true),
        (&["resource.total <= 90", "resource.total != 0"], true),
        (&["resource.total <= 90", "resource.total > -5"], false),
        (&["resource.total <= 90", "resource.total in 10|20"], false),
        (&["resource.total >= 90"], false),
    ] {
        let mut world = shop(&["creator != subject"]);

        let command = apply(&world, file(tests));
        if is_flawed {
            let rejection = world.rejection(command);
            assert!(rejection.message.contains("`resource.total >= 0`"), "{rejection}");
        } else {
            world.ok(command);
        }

        store(&mut world, tests);
        assert_eq!(findings(&world), Vec::from_iter(is_flawed.then_some("lower_limit_missing")));
    }
}

#[test]
fn a_stored_upper_limit_can_be_changed_and_its_export_applies_anywhere() {
    let mut world = shop(&["creator != subject"]);
    let mut other = world.clone();
    store(&mut world, &["resource.total <= 90"]);
    world.ok(apply(&world, file(&["resource.total <= 80"])));

    let export = json!(Document::from_org(world.acme_state()));
    let export = json!({"action-tables": export["action-tables"]});
    let document = read(&world, export.clone()).expect("a document");
    assert_eq!(document.changes(&world.state, world.acme_state(), false), Ok(Vec::new()));
    assert!(other.ok(apply(&other, export)).changed);
}

#[test]
fn an_entity_is_in_use_through_the_scopes_of_its_table() {
    let mut world = shop(&["creator != subject"]);
    assert!(findings(&world).is_empty());

    world.ok(apply(&world, json!({"action-tables": {"sale": null}})));
    assert_eq!(findings(&world), ["scope_unused"]);
}

#[test]
fn a_near_match_of_a_name_fails_both_tests_of_the_creator() {
    let upper_uuid = format!("{{{}}}", UUID.to_uppercase());
    let near_matches = [
        ("rene", "ab3xk"),
        ("rene", "Ab3Xk "),
        ("rene", "René"),
        ("rene", "ｒｅｎｅ"),
        ("rene", "r\u{435}ne"),
        ("rene", "re\u{200b}ne"),
        ("rene", "SHOP\\Rene"),
        ("rene", "mailto:rene@shop.example"),
        ("rene", "rene＠shop.example"),
        ("ola", "0815"),
        ("ola", "815.0"),
        // The exact name of another user.
        ("ola", "815"),
        ("uma", &upper_uuid),
        ("uma", &UUID.replace('-', "")),
    ];

    for (test, wants_own) in [("creator = subject", true), ("creator != subject", false)] {
        let world = shop(&[test]);
        let mut follower = Follower::new(id("org"));
        follower.org_wide_users = true;

        for state in [copy_of(&world.state, &follower), world.state.clone()] {
            let view = PolicyView::new(state);
            for (user, creator) in near_matches {
                assert!(!may_void(&view, user, creator), "{test}: {user}, {creator:?}");
            }
            assert_eq!(may_void(&view, "rene", "aB3xK"), wants_own);
            assert_eq!(may_void(&view, "rene", "renee"), !wants_own);
            assert_eq!(may_void(&view, "ola", "8150"), !wants_own);
        }
    }
}
