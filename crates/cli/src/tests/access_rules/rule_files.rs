//! Rules, hours and loans in policy files, policy tests and store sheets.

use crate::testing::Fake;
use crate::tests::in_acme::{done, run};
use crate::tests::{assert_has, file};

const POLICY: &str = include_str!("../../../../../examples/refunds.yaml");
const SHEET: &str = "code,name,hours.weekly\ndeal,Deal,Mon-Fri 09:00-17:00\n";

fn shop() -> Fake {
    let fake = Fake::acme();
    done(&fake, &format!("policy apply {} --yes", file(&fake, "policy.yaml", POLICY)));
    fake
}

fn test_case(store: &str, day: &str, refund: &str, expect: &str) -> String {
    format!(
        "- {{subject: 'user:cashier', table: refund, do: issue, place: 'store:{store}', \
         created-by: manager, time: '2027-{day}T10:00:00Z', expect: {expect}, \
         properties: {{resource: {{{refund}}}}}}}\n"
    )
}

#[test]
fn an_export_has_everything_and_changes_nothing() {
    let fake = shop();
    let exported = done(&fake, "export org").stdout;
    for part in ["till-refund:", "2027-12-25", "may-assign:", "groups-at:"] {
        assert_has(&exported, part);
    }

    let path = file(&fake, "export.yaml", &exported);
    assert_has(&done(&fake, &format!("policy apply {path} --prune")).stdout, "nothing to change");
}

#[test]
fn the_example_has_two_currencies_a_local_limit_a_holiday_and_a_loan() {
    let cases = [
        test_case("dover", "03-22", "currency: GBP, amount: 50", "permit"),
        test_case("dover", "03-22", "currency: GBP, amount: 60", "deny"),
        test_case("dover", "03-22", "currency: EUR, amount: 60", "permit"),
        test_case("dover", "12-25", "currency: GBP, amount: 30", "deny"),
        test_case("york", "03-22", "currency: GBP, amount: 30", "permit"),
        test_case("york", "03-22", "currency: GBP, amount: 50", "deny"),
        test_case("york", "03-29", "currency: GBP, amount: 30", "deny"),
    ];
    let fake = shop();
    let path = file(&fake, "tests.yaml", &format!("tests:\n{}", cases.concat()));
    assert_has(&done(&fake, &format!("policy test {path}")).stdout, "7 passed");
}

#[test]
fn a_typo_does_not_pass_as_the_denial_of_a_rule() {
    let cases = [
        test_case("dover", "03-22", "currency: GBP, amuont: 20", "deny"),
        test_case("dover", "03-22", "currency: GBP, amount: '20'", "deny"),
        test_case("dover", "03-22", "currency: GBP, amount: 20", "deny").replace("issue", "isue"),
    ];
    let fake = shop();
    let path = file(&fake, "tests.yaml", &format!("tests:\n{}", cases.concat()));
    assert_has(&run(&fake, &format!("policy test {path}")).stdout, "0 passed, 3 failed");
}

#[test]
fn a_store_sheet_carries_weekly_hours() {
    let fake = shop();
    let import = done(&fake, &format!("import stores {} --yes", file(&fake, "stores.csv", SHEET)));
    assert_has(&import.stderr, "batch 2 of 2: related changes, revision");
    assert_has(&done(&fake, "export stores").stdout, ",Mon-Fri 09:00-17:00\n");
}

#[test]
fn an_export_of_users_reports_a_loan_without_making_it_an_ordinary_membership() {
    let fake = shop();
    done(&fake, "user-group sets add managers membercare-explore --place org --yes");
    done(&fake, "user-group members add managers cashier --place store:deal --yes");

    let export = done(&fake, "export users --with-sets");
    assert_has(&export.stdout, "through user-group:managers at store:deal");
    assert_has(&export.stdout, ",cashier,Cashier,,cashiers,");
    assert_has(&export.stderr, "omits memberships at places");
}

#[test]
fn a_store_is_opened_around_the_clock_as_in_an_import() {
    let fake = shop();
    done(&fake, "store hours set store:deal --open 24/7");
    assert_has(&done(&fake, "store hours list store:deal").stdout, "00:00-24:00");
}

#[test]
fn a_new_resource_that_a_built_in_group_lists_gets_a_warning() {
    let fake = shop();
    assert_has(&done(&fake, "endpoint resource create Staff").stderr, "its endpoints: `Instore`");
    assert!(
        !done(&fake, "endpoint resource create Payslips").stderr.contains("already have cells")
    );
}
