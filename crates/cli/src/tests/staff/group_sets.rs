//! Permission sets of user groups on the command line.

use serde_json::json;

use crate::testing::Fake;
use crate::tests::in_acme::{done, run};

const ASSIGN: &str = "user-group sets add Managers Care --place org";
const REQUEST: &str = "'Member Care/Customer Profile=edit' --place store:north-7";

/// `bob`, who acts in the zone `north`, is a member of `Managers`, which has no sets yet.
fn acme() -> Fake {
    let fake = Fake::acme();
    for line in [
        "permission-set create Care --grant 'Member Care/Customer Profile=VE'",
        "user-group create Managers",
        "user create bob --place zone:north",
        "user-group members add Managers bob",
    ] {
        done(&fake, line);
    }
    fake
}

#[test]
fn reports_name_the_group_that_a_set_comes_from() {
    let fake = acme();
    done(&fake, ASSIGN);
    let field = |line: &str, name: &str| done(&fake, &format!("--json {line}")).json()[name].take();
    let inherited = json!([{"set": "care", "through": "managers", "places": ["zone:north"]}]);
    assert_eq!(field("user show bob", "inherited_sets"), inherited);
    assert_eq!(field("user show bob", "sets"), json!([]));
    assert_eq!(
        field("user-group show Managers", "sets"),
        json!([{"set": "care", "places": ["org"]}])
    );
    let groups = json!([{"group": "managers", "places": ["org"]}]);
    assert_eq!(field("permission-set show Care", "user_groups"), groups);
    assert_eq!(field("permission-set show Care", "users"), 1);
    for (line, expected) in [
        ("user show bob".to_owned(), "care at zone:north through managers"),
        ("what-can user:bob".to_owned(), "inherited from user groups"),
        (format!("explain user:bob {REQUEST}"), "user-group:managers, permission-set:care"),
        (format!("who-can {REQUEST}"), "Managers"),
    ] {
        let output = done(&fake, &line).stdout;
        assert!(output.contains(expected), "{line}: no `{expected}` in:\n{output}");
    }
}

#[test]
fn a_preview_shows_the_change_and_what_the_members_gain() {
    let fake = acme();
    let preview = done(&fake, &format!("--dry-run {ASSIGN}")).stdout;
    for expected in ["~ user-group:managers", "care at org", "user:bob: 2 gained"] {
        assert!(preview.contains(expected), "no `{expected}` in:\n{preview}");
    }
}

#[test]
fn an_export_restores_the_sets() {
    let fake = acme();
    done(&fake, ASSIGN);
    let sets = || done(&fake, "--json user-group show Managers").field("sets");
    let (before, exported) = (sets(), done(&fake, "export org").stdout);
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("org.yaml");
    std::fs::write(&file, &exported).unwrap();
    done(&fake, "user-group sets remove Managers Care");
    assert_eq!(sets(), "[]");
    done(&fake, &format!("policy apply {}", file.display()));
    assert_eq!(sets(), before);

    std::fs::write(&file, "user-groups: {managers: {permission-sets: [{id: care}]}}").unwrap();
    let error = run(&fake, &format!("policy apply {}", file.display())).stderr;
    assert!(error.contains("user-groups.managers.permission-sets.care"), "{error}");
}

#[test]
fn whoami_lists_a_loan_with_its_sets_and_rules() {
    let fake = acme();
    for line in [
        ASSIGN,
        "rule create till --group Managers --allow refund/issue",
        "user create kim --place store:east-1",
        "user-group members add Managers kim --place store:north-7",
        "credential create user kim-1 --user kim",
    ] {
        done(&fake, line);
    }
    let fake = fake.acting_as("kim-1".parse().unwrap());

    let identity = done(&fake, "--json whoami").json();
    assert_eq!(identity["holds"]["groups"], json!([]));
    assert_eq!(identity["placed_memberships"][0]["place"], "store:north-7");
    assert_eq!(identity["inherited_sets"][0]["places"], json!(["store:north-7"]));
    assert_eq!(identity["rules"][0]["rule"], "till");

    let text = done(&fake, "whoami").stdout;
    assert!(text.contains("managers  store:north-7") && text.contains("refund"), "{text}");
}
