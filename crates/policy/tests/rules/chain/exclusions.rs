//! Exclusions of groups that have rules or placed members.

use bailiwick_fixtures::group_sets::{at, group_sets};
use bailiwick_fixtures::people::{CARE, create_set};
use bailiwick_policy::lint;
use bailiwick_policy::model::local_limits::{LimitCommand, LocalLimit};
use serde_json::{Value as Json, json};

use super::*;
use crate::conditions::apply;

const VIOLATED: &str = "exclusion_violated";

fn with_duties() -> World {
    let mut world = chain();
    world.ok(rule("till", "cashiers", "refund/issue", &[]));
    world.ok(rule("void", "managers", "sale/void", &[]));
    world
}

fn exclude(world: &mut World, exclusion: Json) {
    world.ok(apply(world, json!({"exclusions": {"duties": exclusion}})));
}

fn both_groups(by_place: bool) -> Json {
    json!({"user-groups": ["cashiers", "managers"], "overlapping-places-only": by_place})
}

#[test]
fn um_47_placed_memberships_conflict_while_their_periods_overlap() {
    let mut world = with_duties();
    exclude(&mut world, both_groups(false));
    assert_refused(&mut world, loan("max", "cashiers", "store:nice", days(1, 2)), VIOLATED);

    world.ok(loan("joe", "cashiers", "store:nice", days(1, 2)));
    assert_refused(&mut world, staff("managers", Verb::Add, &["joe"]), VIOLATED);
    assert_silent(&mut world, loan("joe", "managers", "store:nice", days(2, 3)));
}

#[test]
fn um_47_a_manager_here_can_be_a_cashier_there_until_the_places_meet() {
    let of_set = json!({"user-groups": ["managers"], "permission-sets": ["care"], "overlapping-places-only": true});
    for exclusion in [both_groups(true), of_set] {
        let mut world = with_duties();
        world.ok(create_set("Care", CARE));
        world.ok(group_sets("cashiers", Verb::Add, vec![at("care", &["org"])]));
        exclude(&mut world, exclusion);
        assert_silent(&mut world, loan("nor", "cashiers", "store:nice", Bounds::ALWAYS));

        for command in [
            loan("nor", "cashiers", "store:deal", days(1, 2)),
            loan("nor", "managers", "zone:south", days(1, 2)),
            put_users(PutMode::Edit, vec![user_row("nor", &["org"])]),
            move_store("nice", "north"),
        ] {
            assert_refused(&mut world, command, VIOLATED);
        }
    }
}

#[test]
fn um_47_neither_a_loan_nor_a_rule_extends_an_existing_violation() {
    let mut world = with_duties();
    world.ok(rule_at("till", &["store:york", "store:nice"]));
    world.ok(staff("cashiers", Verb::Add, &["nor"]));
    exclude(&mut world, both_groups(false));

    assert_refused(&mut world, loan("nor", "cashiers", "store:nice", days(0, 1)), VIOLATED);
    assert_refused(&mut world, rule_at("till", &["zone:north"]), VIOLATED);
    world.ok(rule_at("till", &["store:york"]));
}

#[test]
fn um_47_a_copy_of_a_rule_is_reported_as_a_bypass() {
    let mut world = with_duties();
    exclude(&mut world, both_groups(false));
    assert_silent(&mut world, rule("own", "managers", "refund/issue", &["context.mfa = true"]));
    assert_warns(&mut world, rule("own", "managers", "refund/issue", &[]), "by other means");
}

/// Managers approve up to 500. Cashiers, who are kept apart from them, approve up to `amount`.
fn with_approvals(amount: u32) -> World {
    let approval = |name, group, amount: u32| {
        rule(name, group, "refund/approve", &[&format!("resource.amount in 0..{amount}")])
    };
    let mut world = chain();
    world.ok(approval("approve", "managers", 500));
    world.ok(rule("till", "cashiers", "refund/issue", &[]));
    world.ok(staff_group("Cover"));
    world.ok(approval("cover", "cover", amount));
    exclude(&mut world, both_groups(false));
    world
}

fn limit(rule: &str, place: &str, amount: &str) -> Command {
    let limit = LocalLimit { place: id(place), bounds: Bounds::ALWAYS, amount: id(amount) };
    rule_command(rule, RuleCommand::Limit(LimitCommand::Set(limit)))
}

fn bypassers(world: &World) -> Vec<String> {
    let all = lint::all(&world.state, world.acme_state()).into_iter();
    all.filter(|it| &*it.code == "exclusion_bypassed").map(|it| it.place).collect()
}

#[test]
fn um_47_a_local_limit_silences_no_bypass() {
    for (rule, amount) in [("approve", "800"), ("approve", "20"), ("till-2", "80")] {
        let mut world = with_approvals(500);
        world.ok(super::rule("till-2", "cashiers", "sale/void", &["resource.amount in 0..50"]));
        world.ok(limit(rule, "store:nice", amount));

        let cover = staff("cover", Verb::Add, &["kim", "lee"]);
        assert_warns(&mut world, cover, "`user:kim`, `user:lee` will have the rights of both");
        assert_eq!(bypassers(&world), ["user:kim", "user:lee"]);
    }
}

#[test]
fn um_47_a_local_limit_makes_a_bypass_only_at_its_place() {
    for change in [limit("approve", "store:nice", "100"), limit("cover", "zone:south", "500")] {
        let mut world = with_approvals(100);
        assert_silent(&mut world, staff("cover", Verb::Add, &["kim", "lee"]));

        assert_warns(&mut world, change, "`user:lee` will have the rights of both");
        assert_eq!(bypassers(&world), ["user:lee"]);
    }
}

#[test]
fn um_47_leaving_an_exception_does_not_extend_an_existing_violation() {
    let mut world = with_duties();
    world.ok(rule_except("till", &["store:deal", "store:nice"]));
    world.ok(staff("cashiers", Verb::Add, &["nor"]));
    exclude(&mut world, both_groups(false));

    assert_refused(&mut world, rule_except("till", &[]), VIOLATED);
    assert_refused(&mut world, rule("sell", "cashiers", "sale/open", &[]), VIOLATED);
    world.ok(rule_except("till", &["store:deal"]));

    world.ok(rule_except("till", &["zone:north"]));
    assert_refused(&mut world, rule_except("till", &["store:deal"]), VIOLATED);
}
