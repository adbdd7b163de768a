//! Unused built-in objects stay out of text output until they are asked for.

use super::shelled;
use crate::exit::Exit;
use crate::testing::Fake;

const NOUNS: [&str; 6] = [
    "access-group",
    "permission-set",
    "access-control",
    "role",
    "access-control scope",
    "org module",
];

fn new_org() -> Fake {
    let fake = Fake::acme();
    let seen = shelled(&fake, "org create fresh --name Fresh --owner eve");
    assert_eq!(seen.exit, Exit::Done, "{}", seen.stderr);
    fake
}

#[track_caller]
fn output(fake: &Fake, line: &str) -> String {
    let seen = shelled(fake, &format!("--org fresh {line}"));
    assert_eq!(seen.exit, Exit::Done, "{line}: {}", seen.stderr);
    seen.stdout
}

#[test]
fn a_new_organisation_looks_empty_except_in_json() {
    let fake = new_org();
    let lists = NOUNS.map(|noun| format!("{noun} list"));
    let matrices = ["access-groups", "permission-sets", "users", "access-controls", "roles"]
        .map(|kind| format!("policy matrix {kind}"));

    for line in lists.into_iter().chain(matrices).chain(["policy lint".to_owned()]) {
        let with = |flags: &str| output(&fake, &format!("{line} {flags}"));
        assert_eq!(with(""), "", "{line}");
        assert_ne!(with("--built-in"), "", "{line}");
        assert_eq!(with("--json"), with("--json --built-in"), "{line}");
    }
    assert!(shelled(&fake, "--org fresh role list").stderr.contains("--built-in"));
}

#[test]
fn searches_and_csv_find_unused_objects() {
    let fake = new_org();
    assert!(output(&fake, "access-group list pos").contains("POS"));
    assert!(output(&fake, "policy matrix access-groups --columns POS").contains("Coupon"));
    assert!(output(&fake, "policy matrix users --rows membercare").contains("MemberCare Create"));
    assert!(output(&fake, "policy matrix access-groups --csv").contains("Instore"));
}

#[test]
fn an_object_appears_once_it_is_used_and_in_a_comparison_with_that_time() {
    let fake = new_org();
    output(&fake, "user create kim --place org");
    output(&fake, "user sets add kim membercare-create --place org");
    let assigned = fake.state.borrow().revision;

    assert_eq!(output(&fake, "permission-set list").lines().count(), 2);
    assert!(output(&fake, "org module list").contains("Member Care/"));

    output(&fake, "--yes user sets remove kim membercare-create");
    assert_eq!(output(&fake, "policy matrix users"), "");
    let comparison = output(&fake, &format!("policy matrix users --compare-with {assigned}"));
    assert!(comparison.contains("MemberCare Create"), "{comparison}");
}
