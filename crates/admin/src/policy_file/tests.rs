use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::encode_command;

use super::*;
use crate::submit::BATCH_BYTES_MAX;
use crate::testing::{TestBackend, acme, create_org, create_store};
use crate::yaml::Budget;

fn plan_text(
    backend: &TestBackend,
    text: &str,
    prune: bool,
) -> Result<Vec<Command>, PolicyFileError> {
    let options = ApplyOptions { prune, ..ApplyOptions::default() };
    plan(load(text.as_bytes(), Budget::LOCAL)?, &backend.cluster().state, &acme(), options)
}

fn apply(backend: &TestBackend, text: &str) {
    for command in plan_text(backend, text, false).unwrap() {
        backend.given(command);
    }
}

fn error_code(bytes: &[u8], budget: Budget) -> Option<String> {
    load(bytes, budget).err().map(|error| error.code().to_owned())
}

#[test]
fn an_export_changes_nothing_and_a_truncated_one_is_refused() {
    let backend = TestBackend::new();
    backend.given(create_store("a"));
    let state = backend.cluster().state.clone();
    let text = export(Caller::Operator, &state, &acme()).unwrap().to_yaml(Revision(3)).unwrap();
    assert_eq!(plan_text(&backend, &text, true), Ok(Vec::new()));
    let truncated = &text[..text.find("users:").unwrap()];
    for top in ["", "\u{feff}", "# Reviewed\n", "---\n"] {
        let planned = plan_text(&backend, &format!("{top}{truncated}"), true);
        assert_eq!(planned, Err(PolicyFileError::Truncated), "{top:?}");
    }
}

#[test]
fn only_operators_and_owners_of_the_organisation_may_export() {
    let backend = TestBackend::new();
    backend.given(create_org("other"));
    apply(&backend, "users:\n  max: {name: Max, type: admin, places: [org]}\n");
    let (state, acme, other) = (backend.cluster().state.clone(), acme(), "other".parse().unwrap());
    let error = |caller| export(caller, &state, &acme).err();
    assert_eq!(error(Caller::Operator), None);
    assert_eq!(error(Caller::User { org: &acme, id: "ada" }), None);
    for caller in [
        Caller::User { org: &acme, id: "max" },
        Caller::User { org: &other, id: "ada" },
        Caller::Other,
    ] {
        assert_eq!(error(caller), Some(PolicyFileError::ExportForbidden(acme.clone())));
    }
}

#[test]
fn pruning_is_refused_if_the_change_cant_be_previewed() {
    let backend = TestBackend::new();
    // Over 7 MB of descriptions, which is more than one preview holds.
    let description = "\u{1f3ea}".repeat(900);
    let resources: String = (0..2_000).map(|n| format!("  r{n}: {description}\n")).collect();
    let large = format!("resources:\n{resources}");
    let removes_nothing = plan_text(&backend, &large, true).unwrap();
    assert!(!can_be_previewed(&removes_nothing));
    for command in &removes_nothing {
        assert!(encode_command(command).unwrap().len() <= BATCH_BYTES_MAX);
    }

    apply(&backend, "resources:\n  obsolete: Obsolete\n");
    let error = plan_text(&backend, &large, true).unwrap_err();
    assert_eq!(error, PolicyFileError::PruneTooLarge);
    assert_eq!(error.code(), "too_large_to_preview");
    assert_eq!(plan_text(&backend, "resources: {}\n", true).unwrap().len(), 1);
}

#[test]
fn a_budget_limits_size_depth_and_nodes() {
    // 3 levels and 7 nodes.
    let text = b"zones:\n  a: {name: A}\n";
    let code = |bytes, depth, nodes| error_code(text, Budget { bytes, depth, nodes });
    assert_eq!(code(text.len(), 3, 7), None);
    assert_eq!(code(text.len() - 1, 3, 7).as_deref(), Some("document_too_large"));
    assert_eq!(code(text.len(), 2, 7).as_deref(), Some("document_too_complex"));
    assert_eq!(code(text.len(), 3, 6).as_deref(), Some("document_too_complex"));
}

#[test]
fn aliases_count_against_the_budget_as_they_are_expanded() {
    let stores: String = (0..50).map(|n| format!("  s{n}: *store\n")).collect();
    let ids = ["x"; 50].join(",");
    let text = format!("stores:\n  a: &store {{details: {{external_ids: [{ids}]}}}}\n{stores}");
    assert_eq!(error_code(text.as_bytes(), Budget::LOCAL), None);
    let budget = Budget { bytes: 10_000, depth: 16, nodes: 1_000 };
    assert_eq!(error_code(text.as_bytes(), budget).as_deref(), Some("document_too_complex"));
}

#[test]
fn the_local_budget_exceeds_the_parsers_default_of_250_000_nodes() {
    let ids = vec!["x"; 260_000].join(",");
    let text = format!("stores:\n  a:\n    details:\n      external_ids: [{ids}]\n");
    assert_eq!(error_code(text.as_bytes(), Budget::LOCAL), None);
}

#[test]
fn invalid_utf_8_is_reported_with_its_location() {
    let error = load(b"zones:\n  a: {name: M\xfcller}\n", Budget::LOCAL).err().unwrap();
    assert!(error.to_string().starts_with("line 2, column 14: "), "{error}");
    assert_eq!(error.code(), "invalid_encoding");
}

const ATTACHED: &str = "\
users:
  ci: {name: CI, type: standard, external-id: 007, service-account: true}
  max: {name: Max, type: standard, external-id: 'a: #b'}
applications:
  erp: {name: ERP, type: application, external-id: 'true'}
entities:
  todo: Todo
action-tables:
  todo:
    creator-property: ownerID
    rows:
      - {action: edit, when: {of: resource, property: a, equals: 'true'}, scopes: [todo.todo_read]}
      - {action: edit, when: {of: resource, property: a, equals: true}, scopes: [todo.todo_read]}
      - {action: edit, when: {of: action, property: b, equals: '7'}, scopes: [todo.todo_read]}
      - {action: edit, when: {of: action, property: b, equals: 7}, scopes: [todo.todo_read]}
      - {action: edit, scopes: [todo.todo_manage_own, todo.todo_manage]}
";

fn exported(backend: &TestBackend) -> String {
    let state = backend.cluster().state.clone();
    export(Caller::Operator, &state, &acme()).unwrap().to_yaml(Revision(1)).unwrap()
}

fn attachment_ids(backend: &TestBackend) -> Vec<String> {
    let state = backend.cluster().state.clone();
    let all = find_org(&state, &acme()).unwrap().attachments.iter();
    all.map(|one| format!("{}:{}", one.value.kind().as_str(), one.target)).collect()
}

#[test]
fn an_export_reproduces_attachments() {
    let (source, copy) = (TestBackend::new(), TestBackend::new());
    apply(&source, ATTACHED);
    assert_eq!(attachment_ids(&source).len(), 5);
    let text = exported(&source);
    for file in [ATTACHED, &text] {
        assert_eq!(plan_text(&source, file, false), Ok(Vec::new()), "{file}");
    }
    assert_eq!(plan_text(&source, &text, true), Ok(Vec::new()));
    apply(&copy, &text);
    assert_eq!(exported(&copy), text);
    let state = copy.cluster().state.clone();
    let ci = find_org(&state, &acme()).unwrap().attachments.user_with_external_id("007");
    assert_eq!(ci.map(|id| id.as_str()), Some("ci"));
}

#[test]
fn a_file_without_the_fields_keeps_attachments_even_when_pruning() {
    let backend = TestBackend::new();
    apply(&backend, ATTACHED);
    let partial = "users: {ada: {}, ci: {name: CI}, max: {}}\napplications: {erp: {}}\n\
                    entities: {todo: Todo}\n";
    assert_eq!(plan_text(&backend, partial, true), Ok(Vec::new()));
}

#[test]
fn attachments_are_cleared_moved_and_pruned() {
    let changed = |text: &str, prune| {
        let backend = TestBackend::new();
        apply(&backend, ATTACHED);
        let before = attachment_ids(&backend);
        plan_text(&backend, text, prune).unwrap().into_iter().for_each(|it| backend.given(it));
        assert_eq!(plan_text(&backend, text, prune), Ok(Vec::new()), "{text}");
        let after = attachment_ids(&backend);
        before.into_iter().filter(|id| !after.contains(id)).collect::<Vec<_>>().join(" ")
    };
    assert_eq!(changed("users: {ci: {service-account: false}}", false), "service-account:user:ci");
    let moved = "users: {ada: {external-id: '007'}, ci: {external-id: null}}";
    assert_eq!(changed(moved, true).matches("user:ci").count(), 1);
    let replaced = "users: {ada: {}, max: {external-id: '007'}}";
    assert_eq!(changed(replaced, true), "external-id:user:ci service-account:user:ci");
    for (text, prune) in [
        ("action-tables: {todo: null}", false),
        ("action-tables: {}", true),
        ("entities: {}", true),
    ] {
        assert_eq!(changed(text, prune), "action-table:entity:todo", "{text}");
    }
}

#[test]
fn an_invalid_external_id_is_reported_with_its_place() {
    let error =
        plan_text(&TestBackend::new(), "users: {ada: {external-id: ' a'}}", false).unwrap_err();
    assert!(error.to_string().starts_with("line 1: users.ada.external-id: "), "{error}");
}

/// A `users` section in which everybody has the same groups.
fn staff(count: usize, groups: &str) -> String {
    let user =
        |n| format!("  u{n}: {{name: U, type: standard, places: [org], groups: {groups}}}\n");
    format!("users:\n{}", (0..count).map(user).collect::<String>())
}

/// The group `desk`, whose access control has one scope.
fn desk(scope: &str) -> String {
    format!(
        "access-controls:\n  orders: {{name: Orders, scopes: [{scope}]}}\n\
         user-groups:\n  desk: {{name: Desk, controls: [{{id: orders}}]}}\n"
    )
}

#[test]
fn every_batch_leaves_users_with_their_external_ids() {
    let backend = TestBackend::new();
    let user =
        |n| format!("  u{n}: {{name: U, type: standard, places: [org], external-id: x{n}}}\n");
    // The zone puts the thousandth change between a user and their ID.
    let text =
        format!("zones:\n  a: {{name: A}}\nusers:\n{}", (0..600).map(user).collect::<String>());

    let commands = plan_text(&backend, &text, false).unwrap();
    assert_eq!(commands.len(), 2);
    for command in commands {
        backend.given(command);
        let document = Document::from_org(&backend.cluster().state.orgs["acme"]);
        let lacking = document.users.values().filter(|user| user.external_id.is_none());
        assert_eq!(lacking.count(), 1, "only the owner has no ID");
    }
    assert_eq!(plan_text(&backend, &text, false), Ok(Vec::new()));
}

fn is_interim(backend: &TestBackend, text: &str) -> bool {
    let commands = plan_text(backend, text, false).unwrap();
    assert!(commands.len() > 1);
    has_interim_access(&backend.cluster().state, &commands)
}

#[test]
fn only_access_of_stores_that_a_later_batch_reverses_is_interim() {
    let policy = |old: &str, new: &str, group: &str| {
        let store = |n| format!("  s{n}: {{name: S{n}, group: {group}}}\n");
        let stores: String = (0..1_100).map(store).collect();
        format!(
            "resources: {{Parcels: Parcels}}
endpoints:
  GET /parcels: {{name: List, resource: Parcels}}
  POST /parcels: {{name: Send, resource: Parcels}}
access-groups:
  old: {{name: Old, grants: {{Parcels: {{data: {old}}}}}}}
  new: {{name: New, grants: {{Parcels: {{data: {new}}}}}}}
stores:
{stores}"
        )
    };
    let backend = TestBackend::new();
    apply(&backend, &policy("Read", "Read", "old"));

    assert!(is_interim(&backend, &policy("Read+Write", "Read", "new")));
    assert!(!is_interim(&backend, &policy("Read+Write", "Read+Write", "new")));
    assert!(!is_interim(&backend, &policy("Read", "Read+Write", "new")));
}

#[test]
fn users_do_not_get_the_new_scopes_of_a_group_that_they_leave_unannounced() {
    let backend = TestBackend::new();
    apply(&backend, &(desk("order.order_read") + &staff(1_100, "[{id: desk}]")));
    let widened = desk("order.order_manage");

    let all_leave = widened.clone() + &staff(1_100, "[]");
    assert!(is_interim(&backend, &all_leave));
    assert!(!is_interim(&backend, &staff(1_100, "[]")));

    // The one who leaves sorts after a thousand who are only renamed.
    let renamed: String = (0..1_100)
        .map(|n| match n {
            999 => "  u999: {groups: []}\n".to_owned(),
            _ => format!("  u{n}: {{name: Renamed}}\n"),
        })
        .collect();
    let mut commands = plan_text(&backend, &format!("{widened}users:\n{renamed}"), false).unwrap();
    assert_eq!(commands.len(), 2);
    backend.given(commands.remove(0));
    assert!(backend.cluster().state.orgs["acme"].users["u999"].more().groups.is_empty());
}
