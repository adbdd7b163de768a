//! Files from templates and from other organisations, and the lines of errors.

use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::RejectionBody;

use super::*;
use crate::testing::{TestBackend, acme};
use crate::yaml::Budget;

const PRUNE: ApplyOptions = ApplyOptions { prune: true, force: false, from_other_org: false };

fn plan_with(
    backend: &TestBackend,
    text: &str,
    options: ApplyOptions,
) -> Result<Vec<Command>, PolicyFileError> {
    plan(load(text.as_bytes(), Budget::LOCAL)?, &backend.cluster().state, &acme(), options)
}

fn apply(backend: &TestBackend, text: &str, options: ApplyOptions) {
    for command in plan_with(backend, text, options).unwrap() {
        backend.given(command);
    }
}

fn refusal(text: &str) -> String {
    plan_with(&TestBackend::new(), text, PRUNE).unwrap_err().to_string()
}

#[test]
fn documents_are_merged_before_anything_is_pruned() {
    let backend = TestBackend::new();
    let one = "zones: {a: {name: A}, b: {name: B}}\nentities: {gift: Gift}\n";
    let several = "zones:\n---\nzones: {a: {name: A}}\n---\nentities: {gift: Gift}\n---\n\
                   zones: {b: {name: B}}\n---\nzones:\n";
    assert_eq!(plan_with(&backend, several, PRUNE), plan_with(&backend, one, PRUNE));
    assert_eq!(plan_with(&backend, several, PRUNE).unwrap().len(), 1);
    let twice = refusal("zones:\n  a: {name: A}\n---\nzones:\n  a: {name: B}\n");
    assert!(twice.starts_with("`zones.a` is in two documents, on lines 2 and 5"), "{twice}");
    assert!(refusal("org: {name: A}\n---\norg: {name: B}\n").contains("on lines 1 and 3"));
}

#[test]
fn a_file_without_sections_is_refused() {
    for text in ["", "# Nothing\n", "null", "{}", "--- {}\n---\n", "x-base: &a {name: A}\n"] {
        assert!(refusal(text).starts_with("the file has no content"), "{text:?}");
    }
    let empty_loop = plan_with(&TestBackend::new(), "zones:\n", ApplyOptions::default());
    assert_eq!(empty_loop, Ok(Vec::new()));
}

#[test]
fn a_placeholder_is_refused_unless_it_is_literal() {
    for name in ["${NAME}", "$NAME", "'Zone {{ .Values.name }}'", "<no value>"] {
        let (backend, text) = (TestBackend::new(), format!("zones:\n  a:\n    name: {name}\n"));
        let error = plan_with(&backend, &text, PRUNE).unwrap_err();
        assert_eq!(error.code(), "unprocessed_text");
        assert!(error.to_string().starts_with("line 3: "), "{error}");
        apply(&backend, &text.replace("name: ", "name: !!str "), PRUNE);
        assert_eq!(plan_with(&backend, &text, PRUNE), Ok(Vec::new()), "{name}");
    }
    let ordinary = "resources: {Fees: 'Up to $5, or <10%'}\nendpoints: {'GET /a/{b}/{c}': {}}\n";
    assert_eq!(plan_with(&TestBackend::new(), ordinary, PRUNE).unwrap().len(), 1);
}

#[test]
fn another_organisations_export_is_refused_or_copied_without_its_name_and_owners() {
    let source = TestBackend::new();
    let other = "org: {name: Globex}\nzones: {east: {name: East}}\n\
                 users: {gus: {name: Gus, type: owner}, sam: {name: Sam, type: standard}}\n";
    apply(&source, other, ApplyOptions::default());
    let state = source.cluster().state.clone();
    let exported = export(Caller::Operator, &state, &acme()).unwrap();
    let yaml = exported.to_yaml(Revision(1)).unwrap().replace("org acme at", "org globex at");
    let mut json = exported.to_json().unwrap();
    // The same owner and another name is what renaming looks like.
    assert!(plan_with(&TestBackend::new(), &json.to_string(), PRUNE).is_ok());
    json["users"].as_object_mut().unwrap().remove("ada");

    let helm = format!("\u{feff}---\n# Source: a.yaml\n{yaml}");
    for (text, origin) in [(helm, "`globex` (line 3)"), (json.to_string(), "\"Globex\"")] {
        let target = TestBackend::new();
        let name = find_org(&target.cluster().state, &acme()).unwrap().org.name.clone();
        let error = plan_with(&target, &text, ApplyOptions::default()).unwrap_err();
        let message = error.to_string();
        assert_eq!(error.code(), "export_of_other_org");
        assert!(message.contains(origin) && message.contains("`acme`"), "{message}");

        apply(&target, &text, ApplyOptions { from_other_org: true, ..PRUNE });
        let state = target.cluster().state.clone();
        let org = find_org(&state, &acme()).unwrap();
        let users: Vec<&str> = org.users.keys().map(|id| id.as_str()).collect();
        assert_eq!((&org.org.name, users), (&name, vec!["ada", "sam"]));
        assert!(org.zones.contains_key("east"));
    }
}

#[test]
fn an_invalid_entry_is_reported_with_its_line() {
    for (text, start) in [
        ("zones:\n  a: {name: A}\n  b_c: {parent: a}\n", "line 3: zones.b"),
        ("zones: {}\n---\nendpoints:\n  GET /v1.0: {}\n  /v1.1: {}\n", "line 5: endpoints./v1.1"),
        ("zones: {}\nusers:\n", "line 2: users: "),
    ] {
        assert!(refusal(text).starts_with(start), "{}", refusal(text));
    }
}

#[test]
fn a_rejection_is_traced_to_its_line() {
    let text = "stores:\n  east: {name: east}\n  b:\n    zone: east\nzones:\n  b: {name: B}\n\
                users:\n  ann:\n    places: [zone:west]\n    groups:\n      - id: b\n";
    for (code, message, place) in [
        ("zone_unknown", "zone `east` not found", Some("line 4 (`stores.b.zone`)")),
        ("zone_unknown", "zone `west` not found", Some("line 9 (`users.ann.places.0`)")),
        (
            "user_group_unknown",
            "user group `b` not found",
            Some("line 11 (`users.ann.groups.0.id`)"),
        ),
        ("tree_too_deep", "zone `b` would be at level 6", Some("line 6 (`zones.b`)")),
        ("email_invalid", "`user:ann`: invalid email address `a`", Some("line 8 (`users.ann`)")),
        ("concept_in_use", "concept `east` is in use", None),
        ("conflict", "the policy has changed", None),
    ] {
        let body =
            RejectionBody { code: code.into(), message: message.into(), ..Default::default() };
        assert_eq!(locate_rejection(text.as_bytes(), &body).as_deref(), place, "{message}");
    }
}
