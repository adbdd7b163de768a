//! The `rule` commands, and access queries about the actions of rules.

use bailiwick_rpc::api::{ApiError, At, RowsRequest, RuleFilter};
use futures::executor::block_on;
use serde_json::{Value, json};

use crate::testing::Fake;
use crate::tests::in_acme::{done, run};
use crate::tests::{Exit, assert_has};

const CREATE: &str = "rule create till-refund --group Cashiers --allow refund/issue";
const REFUND: &str = "refund/issue";

/// A change of a rule, of opening hours, of a placed membership and of assignable groups.
const CHANGES: [&str; 4] = [
    "rule create void --group Cashiers --allow sale/void --until 7d",
    "store hours set org --open 'Mon-Sat 08:00-20:00'",
    "user-group members add Cashiers kim --place store:east-1 --until 7d",
    "user-group may-assign add Managers Cashiers",
];

/// `kim` is a cashier at `north-7`, where `max` is an admin. Cashiers may refund up to 50.
pub(crate) fn shop() -> Fake {
    let fake = Fake::acme();
    for line in [
        "user create kim --place store:north-7",
        "user create max --type admin --place store:north-7",
        "credential create user kim-key --user kim",
        "credential create user max-key --user max",
        "user-group create Cashiers",
        "user-group create Managers",
        "user-group members add Cashiers kim",
        "user-group members add Managers max",
        &format!("{CREATE} --if 'resource.amount in 0..50'"),
    ] {
        done(&fake, line);
    }
    fake
}

pub(crate) fn signed_in(fake: Fake, user: &str) -> Fake {
    fake.acting_as(format!("{user}-key").parse().unwrap())
}

/// One field of a command's JSON output.
#[track_caller]
pub(crate) fn field(fake: &Fake, line: &str, name: &str) -> Value {
    done(fake, &format!("--json {line}")).json()[name].take()
}

#[track_caller]
pub(crate) fn assert_fails(fake: &Fake, line: &str, exit: Exit, message: &str) {
    let seen = run(fake, line);
    assert_eq!(seen.exit, exit, "{line}: {seen:?}");
    assert_has(&seen.stderr, message);
}

/// The arguments of a query about a refund by `kim`.
pub(crate) fn refund(store: &str, amount: u32) -> String {
    format!("user:kim {REFUND} --place store:{store} resource.amount={amount}")
}

#[track_caller]
pub(crate) fn may_refund(fake: &Fake, store: &str, amount: u32) -> bool {
    let seen = run(fake, &format!("check {}", refund(store, amount)));
    assert!(matches!(seen.exit, Exit::Done | Exit::Denied), "{seen:?}");
    seen.exit == Exit::Done
}

fn listed(fake: &Fake, flags: &str) -> Vec<Value> {
    let rules = field(fake, &format!("rule list {flags}"), "rules");
    rules.as_array().unwrap().iter().map(|rule| rule["id"].clone()).collect()
}

#[test]
fn three_commands_give_the_user_of_a_new_organisation_a_refund_limit() {
    let fake = Fake::empty();
    done(&fake, "org create acme --name Acme --owner ada");
    done(&fake, "store create deal --name Deal");
    done(&fake, "user create kim --place store:deal");

    done(&fake, "user-group create Cashiers");
    done(&fake, "user-group members add Cashiers kim");
    done(&fake, &format!("{CREATE} --if 'resource.amount in 0..50'"));

    assert!(may_refund(&fake, "deal", 50));
    assert!(!may_refund(&fake, "deal", 51));
}

#[test]
fn access_queries_need_no_table_and_no_entity() {
    let fake = shop();
    let explain = |amount| run(&fake, &format!("explain {}", refund("north-7", amount))).stdout;
    assert_has(&explain(20), "till-refund");
    assert_has(&explain(80), "requires amount in 0..50, but amount is 80");

    let who_can =
        |amount: u32| done(&fake, &format!("who-can {REFUND} resource.amount={amount}")).stdout;
    assert_has(&who_can(20), "user:kim");
    assert!(!who_can(80).contains("user:kim"));

    let misspelt = "check user:kim refund/isue --place store:north-7";
    assert_fails(&fake, misspelt, Exit::Failed, "`rule list`");
}

#[test]
fn a_zone_gets_a_lower_limit_and_lists_follow_the_exception() {
    let fake = shop();
    let local = "--place zone:north --if 'resource.amount in 0..30'";
    done(&fake, "rule edit till-refund --except-place zone:north");
    done(&fake, &format!("rule create north-refund --group Cashiers --allow refund/issue {local}"));
    done(&fake, "rule create void --group Managers --allow sale/void --place store:north-8");

    assert!(may_refund(&fake, "north-7", 30));
    assert!(!may_refund(&fake, "north-7", 31));
    for (flags, expected) in [
        ("", &["north-refund", "till-refund", "void"][..]),
        ("--group Managers", &["void"]),
        ("--allow refund", &["north-refund", "till-refund"]),
        ("--allow sale/void", &["void"]),
        ("--allow sale/issue", &[]),
        ("--place zone:north", &["north-refund", "void"]),
        ("--place store:east-1", &["till-refund"]),
        ("--user kim", &["north-refund"]),
        ("--user max", &[]),
        ("--user ada", &["north-refund", "till-refund", "void"]),
    ] {
        assert_eq!(listed(&fake, flags), expected, "{flags}");
    }
}

#[test]
fn edit_replaces_or_clears_the_given_fields() {
    let fake = shop();
    let limits =
        "--place zone:north --except-place store:north-8 --from 2098-01-01 --until 2098-12-31";
    let edited = done(&fake, &format!("rule edit till-refund {limits}"));
    assert_has(&edited.stderr, "access ends on ");
    let limited = json!([{
        "id": "till-refund", "group": "cashiers", "allow": "refund/issue",
        "tests": ["resource.amount in 0..50"],
        "places": ["zone:north"], "except_places": ["store:north-8"],
        "from": "2098-01-01T00:00:00Z", "until": "2099-01-01T00:00:00Z",
    }]);
    assert_eq!(field(&fake, "rule list", "rules"), limited);

    let unlimited = json!([{
        "id": "till-refund", "group": "cashiers", "allow": "refund/issue",
        "tests": [], "places": ["org"], "except_places": [],
    }]);
    let clear = "rule edit till-refund --place org --no-if --no-except-place --no-from --no-until";
    done(&fake, clear);
    assert_eq!(field(&fake, "rule list", "rules"), unlimited);
}

#[test]
fn an_edit_that_looks_like_an_addition_drops_nothing() {
    let fake = shop();
    let edit = "rule edit till-refund --if 'context.mfa = true'";
    assert_fails(&fake, edit, Exit::Usage, "requires `resource.amount in 0..50`");
    assert!(may_refund(&fake, "north-7", 50));

    done(&fake, &format!("{edit} --if 'resource.amount in 0..75'"));
    done(&fake, "rule edit till-refund --no-if --if 'resource.amount in 0..60'");
    assert!(may_refund(&fake, "north-7", 60) && !may_refund(&fake, "north-7", 61));

    done(&fake, "rule edit till-refund --except-place store:north-7");
    let other = "rule edit till-refund --except-place store:north-8";
    assert_fails(&fake, other, Exit::Usage, "excepts store:north-7");
    done(&fake, &format!("{other} --no-except-place"));
    assert!(may_refund(&fake, "north-7", 60));
}

#[test]
fn a_rule_appears_in_cards_diffs_and_the_audit_log_and_its_removal_is_undone() {
    let fake = shop();
    let created = fake.revision();
    let phrase = "cashiers may refund/issue at org if resource.amount in 0..50";
    for line in ["user show kim", "user-group show Cashiers"] {
        assert_has(&done(&fake, line).stdout, &format!("rules:\n  till-refund: {phrase}\n"));
    }
    assert_has(&done(&fake, "rule show till-refund").stdout, "tests:\n  resource.amount in 0..50");
    let entry = done(&fake, &format!("audit show {created}")).stdout;
    assert_has(&entry, &format!("+ rule:till-refund  {phrase}"));

    done(&fake, "rule edit till-refund --no-if");
    let diff = done(&fake, &format!("policy diff {created} {}", fake.revision())).stdout;
    assert_has(&diff, &format!("- {phrase}\n"));
    assert_has(&diff, "+ cashiers may refund/issue at org\n");

    done(&fake, "rule remove till-refund");
    let history = field(&fake, "audit list --object rule:till-refund", "entries");
    let commands: Vec<_> = history.as_array().unwrap().iter().map(|it| &it["command"]).collect();
    assert_eq!(commands, ["rule remove", "rule edit", "rule set"]);

    done(&fake, &format!("undo {}", fake.revision()));
    assert!(may_refund(&fake, "north-7", 900));
}

#[test]
fn an_error_names_its_flag_or_its_remedy() {
    let fake = shop();
    for (line, exit, message) in [
        ("rule edit till-refund --allow refund", Exit::Usage, "write TYPE/ACTION"),
        ("rule edit till-refund --if 'shop is open'", Exit::Usage, "'shop is open' for '--if"),
        ("rule edit till-refund --except-place till:north", Exit::Usage, "--except-place"),
        ("rule edit till-refund --until 1d --no-until", Exit::Usage, "cannot be used with"),
        ("rule edit till-refund", Exit::Usage, "nothing to change"),
        ("rule edit till-refund --group Nobody", Exit::Failed, "`bailiwick user-group list`"),
        ("rule edit other --no-if", Exit::Failed, "`bailiwick rule list`"),
        ("rule show other", Exit::Failed, "`bailiwick rule list`"),
        ("rule list --place zone:west", Exit::Failed, "`zone:west` not found"),
    ] {
        assert_fails(&fake, line, exit, message);
    }
}

#[test]
fn lists_reveal_no_hidden_rule_user_or_place() {
    let admin = signed_in(shop(), "max");
    assert_eq!(listed(&admin, "--user kim"), ["till-refund"]);
    assert_fails(&admin, "rule list --user ada", Exit::Failed, "`user:ada` not found");
    assert_fails(&admin, "rule list --place zone:east", Exit::Failed, "`zone:east` not found");

    let cashier = signed_in(admin, "kim");
    assert_has(&done(&cashier, "rule list").stderr, "no results that you are permitted to see");
    assert_fails(&cashier, "rule show till-refund", Exit::Failed, "not found");
}

#[test]
fn the_rules_of_another_organisation_are_not_found() {
    let fake = shop();
    done(&fake, "org create rival --name Rival --owner rae");
    let request = RowsRequest::new("rival".parse().ok(), RuleFilter::default(), At::Local);
    let error = block_on(signed_in(fake, "max").call(request)).unwrap_err();
    assert_eq!(error.code(), ApiError::NOT_FOUND);
}

#[test]
fn all_pages_come_from_the_revision_of_the_first() {
    let fake = shop();
    done(&fake, "rule create void --group Managers --allow sale/void");
    let mut request = RowsRequest::new("acme".parse().ok(), RuleFilter::default(), At::Local);
    let all = block_on(fake.call(request.clone())).unwrap();

    request.max = 1;
    let first = block_on(fake.call(request.clone())).unwrap();
    done(&fake, "rule remove till-refund");
    request.cursor = first.next;
    let second = block_on(fake.call(request)).unwrap();

    assert_eq!([first.rows, second.rows].concat(), all.rows);
    assert_eq!(second.next, None);
}

#[test]
fn every_change_can_be_previewed_scheduled_and_approved() {
    let fake = shop();
    done(&fake, "user create bob --type owner");
    done(&fake, "credential create owner ada-key --user ada");
    done(&fake, "credential create owner bob-key --user bob");

    for line in CHANGES {
        let fake = signed_in(fake.copy(), "ada");
        assert_eq!(field(&fake, &format!("--dry-run {line}"), "changes_total"), 1, "{line}");

        let schedule = field(&fake, &format!("--when 2h {line}"), "revision");
        let preview = field(&fake, &format!("schedule show {schedule}"), "preview");
        assert_eq!(preview["changes_total"], 1, "{line}");
        done(&fake, &format!("schedule cancel {schedule}"));

        let proposals = field(&fake, &format!("--propose {line}"), "proposals");
        let fake = signed_in(fake, "bob");
        done(&fake, &format!("proposal approve {}", proposals[0].as_str().unwrap()));
        if line.starts_with("rule create") {
            assert_fails(&fake, line, Exit::Failed, "rule_exists");
        } else {
            assert_eq!(field(&fake, line, "changed"), false, "{line}");
        }
    }
}

#[test]
fn a_later_retry_is_recognised_and_a_different_change_is_not() {
    let others = [
        "rule create own --group Cashiers --allow sale/void --until 7d",
        "rule edit void --until 7d --if 'creator != subject'",
        "rule edit void --until 8d",
        "rule edit void --until 8d --no-if",
        "user-group members add Cashiers kim --place store:north-8 --until 7d",
        "user-group members remove Cashiers kim --place store:east-1",
        "user-group members remove Cashiers kim",
        "user-group members add Cashiers kim --until 7d",
    ];
    let mut fake = shop();
    for change in CHANGES.into_iter().chain(others) {
        let line = format!("{change} --request-id 01HF7YAT00ABCDEFGHJKMNPQRS");
        let next = fake.revision().0 + 1;
        assert_eq!(field(&fake, &line, "revision"), next, "{change}");

        fake = fake.later(1_000);
        assert_eq!(field(&fake, &line, "revision"), next, "the retry of {change}");
    }
}

#[test]
fn a_preview_leads_with_the_old_and_the_new_limit() {
    let preview = done(&shop(), "--dry-run rule edit till-refund --if 'resource.amount in 0..75'");
    assert_has(
        &preview.stdout,
        "impact:\n  ~ refund/issue for user-group:cashiers: up to 50 → 75\n",
    );
}

#[test]
fn a_leaver_loses_groups_and_limits_first_however_many_other_rights_they_have() {
    let fake = shop();
    let mut control = "access-control create Desk".to_owned();
    for number in 0..21 {
        done(&fake, &format!("access-control scope create desk.task{number}"));
        control += &format!(" --scope desk.task{number}");
    }
    done(&fake, &control);
    done(&fake, "user-group controls add Cashiers Desk");

    let preview = done(&fake, "--dry-run user suspend kim").stdout;
    assert_has(&preview, "impact:\n  - user:kim loses user-group:cashiers\n");
    assert_has(&preview, " lost\n    loses action refund/issue: up to 50 (rule till-refund) at");
    assert!(!preview.contains("country"), "{preview}");
}

#[test]
fn a_revocation_is_never_previewed_as_no_change() {
    let preview = done(&shop(), "--dry-run credential revoke kim-key").stdout;
    assert_has(&preview, "stops working at once, and cannot be restored\nnothing was changed");
}
