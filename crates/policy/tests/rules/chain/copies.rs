//! Unlinked copies of a rule: their conversion by the upgrade, and the changes that would miss them.

use bailiwick_fixtures::schedules;
use bailiwick_policy::document::Document;
use bailiwick_policy::ids::{RequestId, Tick};
use bailiwick_policy::plan::ClusterEvent;
use itertools::iproduct;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use serde_json::json;

use super::*;
use crate::conditions::apply;

const PLACES: [&str; 5] = ["zone:north", "zone:south", "store:deal", "store:york", "store:nice"];
const AMOUNTS: [u32; 3] = [20, 50, 80];
const WITH_MFA: [&str; 2] = ["resource.amount in 0..50", "context.mfa = true"];

fn refunds(amount: u32, at: &[&str], except: &[&str]) -> RuleTerms<Reference> {
    let plain = terms("cashiers", "refund/issue", &[&format!("resource.amount in 0..{amount}")]);
    RuleTerms { at: places(at), except: places(except), ..plain }
}

/// `till` permits 50, and its copy `york` permits 20.
fn with_copy() -> World {
    let mut world = chain();
    world.ok(set_rule("till", refunds(50, &[], &["store:york"])));
    world.ok(set_rule("york", refunds(20, &["store:york"], &[])));
    world
}

fn require_mfa() -> Command {
    edit_rule("till", RuleEdit { tests: Some(parsed(&WITH_MFA)), ..RuleEdit::default() })
}

fn refunds_at_york(world: &World) -> bool {
    world.allows("kim refund/issue store:york resource.amount=10")
}

/// Returns how many rules had their copies converted.
fn upgrade(world: &mut World) -> usize {
    let event = ClusterEvent {
        request_id: RequestId(1),
        actor: operator(),
        at: Tick(world.now),
        description: "cluster upgrade".into(),
        reason: None,
    };

    let steps = event.conversions(&world.state);
    for step in &steps {
        world.state.apply_step(step);
    }
    steps.len()
}

/// What the owner may refund at each place and without one, before, during and after a period.
fn decisions(world: &World) -> Vec<bool> {
    let mut all = Vec::new();
    for number in [0, 2, 4] {
        let mut then = world.clone();
        then.advance_to_day(number);

        let places = PLACES.into_iter().chain(["org", "resource.note=nowhere"]);
        for (place, amount) in iproduct!(places, AMOUNTS) {
            all.push(then.allows(&format!("ann refund/issue {place} resource.amount={amount}")));
        }
    }
    all
}

#[test]
fn ac_30_a_change_that_would_miss_a_copy_is_refused_until_the_upgrade() {
    let mut world = with_copy();
    let ending = RuleTerms { bounds: days(0, 2), ..refunds(50, &[], &["store:york"]) };
    for command in [
        require_mfa(),
        set_rule("till", ending),
        rule_at("till", &["zone:south"]),
        rule_except("till", &["store:york", "zone:north"]),
    ] {
        assert_refused(&mut world, command, "limit_unlinked");
    }
    world.ok(set_rule("till", refunds(40, &[], &["store:york", "store:nice"])));

    assert_eq!([upgrade(&mut world), upgrade(&mut world)], [1, 0]);
    assert!(refunds_at_york(&world));
    world.ok(require_mfa());
    assert!(!refunds_at_york(&world));
}

#[test]
fn ac_30_the_upgrade_leaves_only_the_copies_whose_pending_work_it_would_void() {
    for (pending, converted) in
        [(remove_rule("york"), 0), (rule_except("till", &[]), 0), (remove_rule("till"), 1)]
    {
        let mut world = with_copy();
        schedules::schedule(&mut world, "acme-ann", pending);
        assert_eq!(upgrade(&mut world), converted);
    }
}

#[test]
fn ac_30_a_removed_rule_takes_its_copies_along() {
    let mut world = with_copy();
    let mut by_file = world.clone();

    assert_warns(&mut world, remove_rule("till"), "removed too: `york`");
    by_file.ok(apply(&by_file, json!({"rules": {"till": null}})));
    assert!(!refunds_at_york(&world) && !refunds_at_york(&by_file));
}

#[test]
fn ac_30_a_file_misses_no_copy_that_it_does_not_list() {
    let mut world = with_copy();
    let org = world.acme_state();
    let file = serde_json::from_value(json!({"rules": {"till": {"if": WITH_MFA}}})).unwrap();
    let document = Document::from_file(file, org, false).unwrap();
    assert!(document.changes(&world.state, org, false).unwrap_err().cause.contains("`york`"));

    for till in [json!({"if": WITH_MFA}), json!(null)] {
        let mut world = world.clone();
        world.ok(apply(&world, json!({"rules": {"till": till, "york": {}}})));
        assert!(refunds_at_york(&world));
    }

    world.ok(apply(&world, json!({"rules": {"york": {"if": WITH_MFA}}})));
    world.ok(require_mfa());
}

fn copy() -> impl Strategy<Value = RuleTerms<Reference>> {
    let except = prop_oneof![3 => Just(Vec::new()), 1 => subsequence(&PLACES, 1)];
    let bounds = select(vec![Bounds::ALWAYS, Bounds::ALWAYS, days(0, 3), days(1, 3)]);

    (select(&AMOUNTS), subsequence(&PLACES, 1..=2), except, bounds).prop_map(
        |(amount, at, except, bounds)| RuleTerms { bounds, ..refunds(amount, &at, &except) },
    )
}

proptest! {
    #[test]
    fn ac_30_the_upgrade_changes_no_decision(
        except in subsequence(&PLACES, 0..3),
        copies in vec(copy(), 1..3),
    ) {
        let mut world = chain();
        world.ok(set_rule("till", refunds(50, &[], &except)));
        for (number, copy) in copies.into_iter().enumerate() {
            world.ok(set_rule(&format!("copy-{number}"), copy));
        }

        let before = decisions(&world);
        upgrade(&mut world);
        prop_assert_eq!(decisions(&world), before);
    }
}
