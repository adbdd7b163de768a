//! Conditions, exclusions and custom modules.

use crate::exit::Exit;
use crate::testing::Fake;
use crate::tests::in_acme::{done, run};
use crate::tests::{assert_has, file};

const POLICY: &str = include_str!("../../../../../tests/data/refund-table.yaml");
const REFUND: &str = "user:cashier payback/issue --place store:dover \
                      --created-by manager --time 2027-03-22T10:00:00Z resource.amount=80";
const RAISE: &str = "access-control entity actions edit payback --row 1 --yes --drop-omitted \
                     --require 'resource.amount >= 0 and resource.amount <= 80'";

fn shop() -> Fake {
    let fake = Fake::acme();
    done(&fake, &format!("policy apply {} --yes", file(&fake, "policy.yaml", POLICY)));
    fake
}

#[track_caller]
fn assert_refused(fake: &Fake, line: &str, parts: &[&str]) {
    let seen = run(fake, line);
    assert_ne!(seen.exit, Exit::Done, "{line}");
    parts.iter().for_each(|part| assert_has(&format!("{}{}", seen.stdout, seen.stderr), part));
}

#[test]
fn a_limit_is_explained_previewed_reviewed_and_undone() {
    let fake = shop();
    let failure = ["deny: Cashier may not issue", "row 1 requires amount <= 50, but amount is 80"];
    assert_refused(&fake, &format!("explain {REFUND}"), &failure);
    assert_refused(&fake, &format!("explain {REFUND} --json"), &["condition_failed"]);
    assert_has(&done(&fake, "what-can user:cashier").stdout, "resource.amount <= 50 and");
    let gain = "action payback/issue: up to 80";
    assert_has(&done(&fake, &format!("--dry-run {RAISE}")).stdout, gain);
    let promotion = done(&fake, "--dry-run user-group members add managers cashier").stdout;
    assert_has(&promotion, "action payback/issue: up to 500");

    done(&fake, "review create spring --place org");
    done(&fake, "review confirm spring cashier");
    let review = || done(&fake, "review show spring cashier --json").json()["rights"][0].clone();
    assert_eq!(review()["decision"], "confirmed");
    done(&fake, RAISE);
    done(&fake, &format!("check {REFUND}"));
    assert_eq!(review()["decision"], "undecided");
    assert_has(&review()["details"].to_string(), "and resource.amount <= 80");

    done(&fake, &format!("undo {} --yes", fake.revision()));
    assert_eq!(run(&fake, &format!("check {REFUND}")).exit, Exit::Denied);
    let fake = fake.later(60_000);
    let past = done(&fake, "who-can payback/issue resource.amount=80 --during 2020-01-01..");
    assert_has(&past.stdout, "user:cashier");
}

#[test]
fn an_edit_of_a_row_drops_a_condition_only_on_request() {
    let fake = shop();

    assert_refused(&fake, &RAISE.replace("--drop-omitted", ""), &["would lose the condition"]);
    assert_eq!(run(&fake, &format!("check {REFUND}")).exit, Exit::Denied);
}

#[test]
fn a_faulty_condition_is_rejected_with_its_line() {
    for (test, problem) in [
        ("resource.amount =< 20", "expected a number"),
        ("resource.total <= 20", "declare resource.total"),
        ("resource.amount > 9, resource.amount < 9", "no request can meet"),
        ("time in Fri 22-06", "DAYS FROM-TO"),
    ] {
        let fake = Fake::acme();
        let faulty = file(&fake, "faulty.yaml", &POLICY.replace("resource.amount <= 20", test));
        assert_refused(&fake, &format!("policy apply {faulty} --yes"), &[problem, "line 22"]);
    }
}

#[test]
fn a_keyword_as_a_value_is_refused_in_every_input() {
    let fake = shop();
    let test = "resource.soldBy != subject";
    let table = format!(
        "{{properties: {{resource.soldBy: text}}, rows: [{{action: issue, require: [{test}], \
         scopes: [payback.small]}}]}}"
    );
    let table_file = file(&fake, "table.yaml", &table);
    let policy_file = file(&fake, "keyword.yaml", &format!("action-tables: {{payback: {table}}}"));
    let from_files = [
        format!("access-control entity actions set payback --file {table_file}"),
        format!("policy apply {policy_file}"),
    ];
    let typed = [
        format!("access-control entity actions set payback --row 'issue=payback.small if {test}'"),
        format!("access-control entity actions edit payback --row 1 --require '{test}'"),
    ];
    for line in from_files.iter().chain(&typed) {
        assert_refused(&fake, &format!("{line} --yes"), &["would be compared as text"]);
    }

    let quoted = r#"resource.soldBy != "subject""#;
    done(
        &fake,
        &format!(
            "access-control entity actions set payback --row 'issue=payback.small if {quoted}' --yes"
        ),
    );
    assert_has(&done(&fake, "access-control entity actions show payback").stdout, quoted);
    for line in from_files {
        done(&fake, &format!("{line} --yes"));
    }
}

#[test]
fn the_example_denies_a_negative_refund() {
    let negative = REFUND.replace("=80", "=-900");
    assert_refused(&shop(), &format!("check {negative}"), &["requires amount >= 0"]);
}

#[test]
fn only_an_owner_changes_limits_hours_exclusions_and_modules() {
    let fake = shop();
    for line in [
        "user edit manager --type admin --place org --yes",
        "permission-set create Stores --grant Administration/Stores=VE",
        "user sets add manager Stores --place org",
        "policy exclusion set tills --user-group Cashiers --permission-set Stores",
        "credential create user manager --user manager",
    ] {
        done(&fake, line);
    }
    let admin = fake.acting_as("manager".parse().unwrap());
    done(&admin, "store edit dover --name Docks");
    for line in [
        RAISE,
        "store edit dover --time-zone Asia/Tokyo",
        "policy exclusion remove tills",
        "org module set Till/Drawer --actions V",
    ] {
        assert_refused(&admin, line, &["requires an owner"]);
    }
}

#[test]
fn a_custom_module_works_like_the_platforms_and_survives_an_export() {
    let fake = shop();
    done(&fake, "org module set Till/Drawer --actions view,edit");
    assert_refused(&fake, "org module set administration/Tills --actions V", &["reserved"]);
    assert_refused(&fake, "permission-set create Drawer --grant Till/Drawer=D", &["Till/Drawer D"]);
    done(&fake, "permission-set create Drawer --grant Till/Drawer=V");
    done(&fake, "user sets add cashier Drawer --place store:dover");
    done(&fake, "check user:cashier Till/Drawer=view --place store:dover");
    assert_has(&done(&fake, "who-can Till/Drawer=view").stdout, "user:cashier");
    assert_has(&done(&fake, "policy matrix permission-sets --rows Till --unfold").stdout, "Drawer");
    assert_refused(
        &fake,
        "org module remove Till/Drawer --yes",
        &["in use", "permission-set:drawer"],
    );

    done(&fake, "policy exclusion set cash --permission-set Drawer --user-group 'Dover managers'");
    let export = file(&fake, "export.yaml", &done(&fake, "export org").stdout);
    done(&fake, &format!("policy diff --file {export} --prune --exit-code"));
    let copy = Fake::acme();
    done(&copy, &format!("policy apply {export} --yes"));
    assert_has(
        &done(&copy, "policy exclusion list").stdout,
        "permission-set:drawer, user-group:managers",
    );
    let other = file(&copy, "other.yaml", "roles: {}");
    done(&copy, &format!("policy diff --file {other} --prune --exit-code"));
    let empty = file(&copy, "empty.yaml", "exclusions: {}\nmodules: {}\npermission-sets: {}\n");
    done(&copy, "user sets remove cashier Drawer --yes");
    done(&copy, &format!("policy apply {empty} --prune --yes"));
    assert!(
        copy.org("acme").custom_modules().is_empty() && copy.org("acme").exclusions().is_empty()
    );
}

#[test]
fn a_careless_request_is_not_permitted() {
    let fake = shop();
    let refund = REFUND.replace("=80", "=5").replace("--created-by manager", "");
    done(&fake, &format!("check {refund} --created-by leaver"));
    for name in ["'cashier '", "Cashier", "identity:cashier", "CASHIER@shop.example", "''"] {
        assert_refused(
            &fake,
            &format!("check {refund} --created-by {name}"),
            &["creator != subject"],
        );
    }
    assert_refused(&fake, &format!("check {refund} resource.soldBy=null"), &["creator != subject"]);
    let contradictory = "tests: [{subject: 'user:cashier', action: issue, \
                         resource: 'action:payback/view', expect: deny}]";
    let contradictory = file(&fake, "contradictory.yaml", contradictory);
    assert_refused(&fake, &format!("policy test {contradictory}"), &["names `view`"]);
    for (property, problem) in
        [("amont=80", "does not declare"), ("amount=80,5", "expected number")]
    {
        assert_refused(&fake, &format!("who-can payback/issue resource.{property}"), &[problem]);
    }
    let tests = file(
        &fake,
        "tests.yaml",
        "tests: [{subject: 'user:cashier', table: paybak, do: view, expect: deny}]",
    );
    assert_refused(&fake, &format!("policy test {tests}"), &["not found"]);
}
