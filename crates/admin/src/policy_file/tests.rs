use bailiwick_policy::ids::Revision;

use super::*;
use crate::testing::{TestBackend, acme, create_org, create_store};

fn plan_text(
    backend: &TestBackend,
    text: &str,
    prune: bool,
) -> Result<Vec<Command>, PolicyFileError> {
    plan(load(text.as_bytes(), Budget::Unlimited)?, &backend.cluster().state, &acme(), prune)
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
    assert_eq!(plan_text(&backend, &large, true).err(), Some(PolicyFileError::PruneTooLarge));
    assert_eq!(plan_text(&backend, "resources: {}\n", true).unwrap().len(), 1);
}

#[test]
fn a_budget_limits_size_depth_and_nodes() {
    // 3 levels and 7 nodes.
    let text = b"zones:\n  a: {name: A}\n";
    let code = |bytes, depth, nodes| error_code(text, Budget::Limited { bytes, depth, nodes });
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
    assert_eq!(error_code(text.as_bytes(), Budget::Unlimited), None);
    let budget = Budget::Limited { bytes: 10_000, depth: 16, nodes: 1_000 };
    assert_eq!(error_code(text.as_bytes(), budget).as_deref(), Some("document_too_complex"));
}

#[test]
fn an_unlimited_budget_exceeds_the_parsers_default_of_250_000_nodes() {
    let ids = vec!["x"; 260_000].join(",");
    let text = format!("stores:\n  a:\n    details:\n      external_ids: [{ids}]\n");
    assert_eq!(error_code(text.as_bytes(), Budget::Unlimited), None);
}

#[test]
fn invalid_utf_8_is_reported_with_its_location() {
    let error = load(b"zones:\n  a: {name: M\xfcller}\n", Budget::Unlimited).err().unwrap();
    assert!(error.to_string().starts_with("line 2, column 14: "), "{error}");
    assert_eq!(error.code(), "invalid_encoding");
}
