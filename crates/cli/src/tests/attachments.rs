//! External IDs, service accounts, action tables and search rights on the command line.

use serde_json::json;

use super::assert_has;
use super::in_acme::{done, run};
use crate::exit::Exit;
use crate::testing::Fake;

const ROWS: &str = "--row 'view[resource.void=true]=todo.todo_manage' --row view=todo.todo_read";

fn acme() -> Fake {
    let fake = Fake::acme();
    done(&fake, "access-control entity create todo");
    fake
}

/// The values of some fields of an object.
fn fields(fake: &Fake, object: &str, names: &[&str]) -> String {
    let seen = done(fake, &format!("--json {object}"));
    names.iter().map(|name| seen.field(name)).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_user_and_their_attachments_are_one_change_that_can_be_undone() {
    let fake = acme();
    let ci = || fields(&fake, "user show ci", &["name", "external_id", "service_account"]);
    let before = fake.revision().0;
    done(&fake, "user create ci --place org --external-id 007 --service-account");
    assert_eq!((ci().as_str(), fake.revision().0), ("ci 007 true", before + 1));
    assert_has(&done(&fake, "user list").stdout.to_lowercase(), "007");

    let edit = "user edit ci --name CI --external-id '' --service-account=off";
    let preview = done(&fake, &format!("--dry-run {edit}")).stdout;
    assert_has(&preview, "~ user:ci\n    external_id: 007 → none\n");
    assert_has(&preview, "~ user:ci\n    service_account: yes → no\n");
    done(&fake, edit);
    assert_eq!(ci(), "CI null false");
    assert!(!done(&fake, "user show ci").stdout.contains("service_account"));
    done(&fake, &format!("undo {}", fake.revision()));
    assert_eq!(ci(), "ci 007 true");
}

#[test]
fn a_rejected_attachment_leaves_no_object_behind() {
    let fake = acme();
    done(&fake, "application register erp --without-key --external-id client-1");
    let seen = run(&fake, "application register crm --external-id client-1");
    assert_has(&seen.stderr, "external_id_taken");
    assert_eq!(run(&fake, "application show crm").exit, Exit::Failed);
    done(&fake, "application edit erp --external-id client-2");
    assert_eq!(fields(&fake, "application show erp", &["external_id"]), "client-2");
    let too_long = run(&fake, &format!("application edit erp --external-id {}", "x".repeat(256)));
    assert_eq!(too_long.exit, Exit::Usage);
}

#[test]
fn an_action_table_is_set_shown_reordered_and_cleared() {
    let fake = acme();
    let table = || {
        done(&fake, "--json access-control entity actions show todo").json().get("actions").cloned()
    };
    done(
        &fake,
        &format!("access-control entity actions set todo --creator-property ownerID {ROWS}"),
    );
    let when = json!({"of": "resource", "property": "void", "equals": true});
    let expected = json!({"creator_property": "ownerID", "rows": [
        {"action": "view", "when": when, "scopes": ["todo.todo_manage"]},
        {"action": "view", "when": null, "scopes": ["todo.todo_read"]},
    ]});
    assert_eq!(table(), Some(expected.clone()));
    assert_has(
        &done(&fake, "access-control entity show todo").stdout,
        "actions:\n  view[resource.void=true]=",
    );

    let extended = format!(
        "--dry-run access-control entity actions set todo --row list=todo.todo_read {ROWS}"
    );
    let lines = "    creator_property: ownerID → none\n    actions: + list=todo.todo_read\nimpact";
    assert_has(&done(&fake, &extended).stdout, lines);

    done(&fake, "access-control entity actions clear todo");
    assert_eq!(table(), Some(json!(null)));
    let file = fake.jobs.path().join("table.json");
    std::fs::write(&file, expected.to_string()).expect("a file");
    done(&fake, &format!("access-control entity actions set todo --file {}", file.display()));
    assert_eq!(table(), Some(expected));
}

#[test]
fn only_an_enforcement_point_gets_the_search_right() {
    let fake = acme();
    let portal = || fields(&fake, "credential show portal", &["allow_search"]);
    done(&fake, "credential create enforcement-point portal --allow-search --lasts 9d");
    assert_eq!(portal(), "true");
    done(&fake, "credential edit portal --allow-search=off");
    assert_eq!(portal(), "false");
    done(&fake, "credential create user laptop --user ada");
    assert_eq!(fields(&fake, "credential show laptop", &["allow_search"]), "absent");
    assert_has(&run(&fake, "credential edit laptop --allow-search").stderr, "enforcement point");
}

#[test]
fn the_audit_log_attributes_an_attachment_to_its_target() {
    let fake = acme();
    done(&fake, "user edit ada --external-id a-1");
    let entry = done(&fake, &format!("--json audit show {}", fake.revision())).json();
    let field = |name: &str| entry.pointer(&format!("/changes/0/{name}")).cloned();
    assert_eq!(field("target"), Some(json!("user:ada")));
    assert_eq!(field("after/external_id"), Some(json!("a-1")));
    let text = done(&fake, &format!("audit show {}", fake.revision())).stdout;
    assert_has(&text, "~ user:ada\n    external_id: none → a-1");
    let list = done(&fake, "audit list --limit 1").stdout;
    assert!(list.contains(" user:ada") && !list.contains("attachment"), "{list}");
}

#[test]
fn a_request_id_tells_changes_of_attachments_apart() {
    let fake = acme();
    let id = crate::api::Api::new_request_id(&fake);
    let edit = |value: &str| {
        done(&fake, &format!("--request-id {id} user edit ada --external-id {value}"));
        fields(&fake, "user show ada", &["external_id"])
    };
    assert_eq!([edit("a"), edit("b"), edit("a")], ["a", "b", "b"]);
}

#[test]
fn an_export_has_the_attachments_of_all_pages() {
    let fake = acme();
    for user in ["a", "b", "c"] {
        done(
            &fake,
            &format!("user create {user} --place org --external-id id-{user} --service-account"),
        );
    }
    let text = done(&fake, "export org").stdout;
    assert_eq!(text.matches("service-account: true").count(), 3, "{text}");
    assert_has(&text, "external-id: id-c");
}
