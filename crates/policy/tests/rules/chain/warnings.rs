//! The warnings about rules, periods, hours and loans, by a command and by a policy file.

use bailiwick_fixtures::schedules;
use bailiwick_policy::document::Document;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::lint;
use bailiwick_policy::preview::preview;
use bailiwick_policy::usage::{Used, of_credential};
use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use serde_json::json;

use super::*;
use crate::conditions::apply;
use crate::documents::document::difference;

const LIMITED: [&str; 3] = ["resource.amount in 0..50", "creator != subject", "store is open"];

fn with_limit() -> World {
    let mut world = chain();
    world.ok(weekly_hours("org", &["Mon-Sun 00:00-24:00"]));
    world.ok(rule("till", "cashiers", "refund/issue", &LIMITED));
    world
}

fn north_rule(amount: u32, bounds: Bounds) -> Command {
    let range = format!("resource.amount in 0..{amount}");
    let terms = terms("cashiers", "refund/issue", &[&range, LIMITED[1], LIMITED[2]]);
    set_rule("north", RuleTerms { at: places(&["zone:north"]), bounds, ..terms })
}

fn member_until(user: &str, bounds: Bounds) -> Command {
    bailiwick_fixtures::ac::members_until("cashiers", Verb::Add, &[user], bounds)
}

/// Asserts the warning for the command, and for the file that has the same result.
#[track_caller]
fn assert_both_warn(world: &mut World, command: Command, text: &str) {
    let mut by_file = world.clone();
    assert_warns(world, command, text);

    let file = difference(&by_file.state, &Document::from_org(world.acme_state()), true);
    assert_warns(&mut by_file, file, text);
}

fn findings(world: &World, code: &str) -> Vec<String> {
    let all = lint::all(&world.state, world.acme_state()).into_iter();
    all.filter(|finding| &*finding.code == code).map(|finding| finding.place).collect()
}

#[test]
fn ac_26_raising_a_limit_names_only_the_tests_that_it_drops() {
    let mut world = with_limit();
    let raised = ["resource.amount in 0..75", LIMITED[1], LIMITED[2]];
    assert_silent(&mut world, rule("till", "cashiers", "refund/issue", &raised));

    let shortened = rule("till", "cashiers", "refund/issue", &["resource.amount in 0..90"]);
    let dropped = "no longer requires: `creator != subject`, `store is open`";
    assert_both_warn(&mut world, shortened, dropped);

    let unlimited = rule("till", "cashiers", "refund/issue", &[]);
    assert_both_warn(&mut world, unlimited, "no longer requires: `resource.amount in 0..90`");
}

#[test]
fn ac_26_a_row_that_loses_a_test_warns() {
    let table = |tests: &[&str]| {
        let row = json!({"action": "issue", "require": tests, "scopes": ["order.order_manage"]});
        json!({"entities": {"voucher": "Voucher"}, "action-tables": {"voucher": {"rows": [row]}}})
    };
    let mut world = chain();
    world.ok(apply(&world, table(&["creator != subject"])));

    let file = apply(&world, table(&[]));
    assert_warns(&mut world, file, "row 1 of `entity:voucher` no longer requires: `creator !=");
}

#[test]
fn a_removed_end_date_warns() {
    let mut world = with_limit();
    world.ok(north_rule(100, days(0, 7)));
    world.ok(member_until("joe", days(0, 7)));
    world.ok(loan("lee", "cashiers", "store:deal", days(0, 7)));

    for (command, what) in [
        (north_rule(100, Bounds::ALWAYS), "rule `north`"),
        (staff("cashiers", Verb::Add, &["joe"]), "for `user:joe`: unlimited instead of"),
        (loan("lee", "cashiers", "store:deal", Bounds::ALWAYS), "`user:lee at store:deal`"),
    ] {
        assert_both_warn(&mut world, command, what);
    }
}

#[test]
fn ac_26_a_move_warns_only_if_it_raises_a_limit() {
    let mut world = with_limit();
    world.ok(north_rule(30, Bounds::ALWAYS));
    assert_silent(&mut world.clone(), move_store("nice", "north"));

    world.ok(north_rule(1_000, Bounds::ALWAYS));
    let warning = "moving `store:nice` raises the limits there, through these rules: `north`";
    assert_both_warn(&mut world, move_store("nice", "north"), warning);
}

#[test]
fn ac_29_inherited_hours_for_a_date_name_the_closed_stores_that_they_open() {
    let close = || weekly_hours("store:deal", &[]);
    let short_day = || dated_hours("org", "2025-12-24", &["08:00-12:00"]);

    for [first, second] in [[close(), short_day()], [short_day(), close()]] {
        let mut world = with_limit();
        world.ok(first);
        assert_both_warn(&mut world, second, "2025-12-24 at org open `store:deal`,");
    }
}

#[test]
fn ac_26_a_local_limit_that_ends_under_an_exception_is_reported() {
    let mut world = with_limit();
    assert_warns(&mut world, north_rule(30, days(0, 7)), "a local limit of that rule");

    let gap = "no rule permits `refund/issue` to user group `cashiers` at zone:north";
    assert_both_warn(&mut world, rule_except("till", &["zone:north"]), gap);
    world.advance_to_day(8);
    assert_eq!(findings(&world, "limit_expires"), ["rule:north"]);

    assert_silent(&mut world, north_rule(30, Bounds::ALWAYS));
    assert!(findings(&world, "limit_expires").is_empty());
    assert_both_warn(&mut world.clone(), remove_rule("north"), gap);
    assert_both_warn(&mut world.clone(), rule_at("north", &["store:york"]), gap);
    assert_both_warn(&mut world, north_rule(30, days(0, 9)), gap);
}

#[test]
fn ac_26_the_spellings_of_other_tools_are_reported() {
    for (test, warning) in [
        ("resource.properties.status = open", "tests resource.properties.status, which"),
        ("resource.id = 7", "tests resource.id, which"),
    ] {
        let mut world = chain();
        assert_both_warn(&mut world, rule("till", "cashiers", "refund/issue", &[test]), warning);
        assert_eq!(findings(&world, "test_misleading"), ["rule:till"]);
    }
    for test in ["context.role = user", r#"context.role != "principal""#] {
        assert_silent(&mut chain(), rule("till", "cashiers", "refund/issue", &[test]));
    }
}

#[test]
fn um_43_a_loan_that_outlasts_its_membership_is_named() {
    let remains = "ordinary membership, so these remain: `user:kim in cashiers at store:deal`";
    let lend = || loan("kim", "cashiers", "store:deal", days(0, 7));
    let mut world = with_limit();

    let mut leaver = world.clone();
    leaver.ok(member_until("kim", days(0, 1)));
    assert_both_warn(&mut leaver, lend(), remains);

    assert_silent(&mut world, lend());
    assert_both_warn(&mut world.clone(), member_until("kim", days(0, 1)), remains);
    assert_both_warn(&mut world.clone(), staff("cashiers", Verb::Set, &["lee"]), remains);
    assert_both_warn(&mut world.clone(), move_store("deal", "south"), "a moved place");
    assert_both_warn(&mut world, staff("cashiers", Verb::Remove, &["kim"]), "also ends these");
}

#[test]
fn um_43_a_scheduled_removal_ends_a_loan_that_began_while_it_waited() {
    let mut world = with_limit();
    let removal = staff("cashiers", Verb::Remove, &["kim"]);
    let schedule = schedules::schedule(&mut world, "acme-ann", removal);
    world.ok(loan("kim", "cashiers", "store:deal", days(0, 7)));
    world.ok(loan("kim", "managers", "store:deal", days(0, 7)));

    schedules::run(&mut world, schedule);
    let held = world.acme_state().attachments.placed_memberships(&id("kim"));
    assert_eq!(Vec::from_iter(held.iter().map(|it| it.group.as_str())), ["managers"]);
}

#[test]
fn um_47_a_wider_rule_is_a_bypass_however_it_arises() {
    let limit = |name, group, amount: u32| {
        rule(name, group, "refund/approve", &[&format!("resource.amount in 0..{amount}")])
    };
    let mut world = with_limit();
    world.ok(limit("approve", "managers", 500));
    world.ok(apply(
        &world,
        json!({"exclusions": {"duties": {"user-groups": ["cashiers", "managers"]}}}),
    ));
    assert_silent(&mut world, limit("cover", "cashiers", 100));

    for command in [
        limit("cover", "cashiers", 600),
        limit("approve", "managers", 50),
        rule("other", "cashiers", "refund/approve", &[]),
    ] {
        let mut world = world.clone();
        assert_both_warn(&mut world, command, "exclusion `duties` separates");
        assert_eq!(findings(&world, "exclusion_bypassed"), ["user:kim", "user:lee"]);
    }
}

#[test]
fn um_46_the_right_to_assign_is_in_the_impact_and_counts_as_used() {
    let mut world = chain();
    let command = may_assign("managers", Verb::Add, &["cashiers"]);
    let commands = std::slice::from_ref(&command);
    let lines = preview(&world.state, &operator(), commands, Tick(world.now), true).impact.lines();
    assert!(lines.concat().contains("may-assign user-group:cashiers at store:york"), "{lines:?}");

    let membership = Used::Membership(id("max"), id("managers"));
    assert!(!of_credential(&world.state, &id("acme-max")).contains(&membership));
    world.ok(command);
    assert!(of_credential(&world.state, &id("acme-max")).contains(&membership));
}

#[test]
fn ac_26_replacing_the_places_of_a_rule_warns_and_a_deliberate_exception_does_not() {
    let at = |place: &str| {
        let terms = terms("cashiers", "refund/issue", &[]);
        set_rule("local", RuleTerms { at: places(&[place]), ..terms })
    };
    let mut world = chain();
    world.ok(at("store:nice"));
    assert_both_warn(
        &mut world,
        at("store:york"),
        "no longer applies at these places: `store:nice`",
    );
    assert_both_warn(
        &mut world,
        at("zone:north"),
        "no longer limited to these places: `store:york`",
    );

    let mut world = with_limit();
    let terms = terms("cashiers", "refund/issue", &LIMITED);
    assert_silent(
        &mut world,
        set_rule("till", RuleTerms { except: places(&["zone:north"]), ..terms }),
    );
}

/// The tests of a rule, its places, and whether it expires.
type Restrictions = (Vec<&'static str>, &'static [&'static str], bool);

fn restrictions() -> impl Strategy<Value = Restrictions> {
    let places = vec![&[][..], &["zone:north"], &["store:york", "store:nice"]];
    (subsequence(&LIMITED, 0..=LIMITED.len()), select(places), any::<bool>())
}

fn restricted_rule((tests, at, expires): &Restrictions) -> Command {
    let bounds = if *expires { days(0, 7) } else { Bounds::ALWAYS };
    let terms = terms("cashiers", "refund/issue", tests);
    set_rule("till", RuleTerms { at: places(at), bounds, ..terms })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn ac_26_every_route_names_every_dropped_restriction(old in restrictions(), new in restrictions()) {
        let mut world = with_limit();
        world.ok(restricted_rule(&old));

        let tests = old.0.iter().filter(|test| !new.0.contains(test));
        let places = old.1.iter().filter(|place| !new.1.contains(place));
        let mut dropped = Vec::from_iter(tests.chain(places).map(|it| format!("`{it}`")));
        dropped.extend((old.2 && !new.2).then(|| "unlimited instead of".to_owned()));

        for text in dropped {
            assert_both_warn(&mut world.clone(), restricted_rule(&new), &text);
        }
    }
}
