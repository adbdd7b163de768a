//! Rules, `may-assign` and placed memberships in access reviews.

use bailiwick_fixtures::chain::{
    chain, days, loan, may_assign, remove_rule, rule, rule_except, staff, staff_group,
};
use bailiwick_model::place::Bounds;

use super::*;

const KIM: &str = "kim/user-group:cashiers";

/// Kim, a cashier at York, is lent to Deal and Nice.
fn lending(reviewed: &str) -> World {
    let mut world = chain();
    world.ok(rule("refund", "cashiers", "refund/issue", &[]));
    world.ok(loan("kim", "cashiers", "store:deal", days(0, 7)));
    world.ok(loan("kim", "cashiers", "store:nice", days(0, 7)));
    world.ok(create(reviewed));
    world
}

fn stores_of_kim(world: &World) -> String {
    let stores = ["deal", "nice", "york"].into_iter();
    Vec::from_iter(stores.filter(|it| world.allows(&format!("kim refund/issue store:{it}"))))
        .join(" ")
}

#[test]
fn a_membership_is_reviewed_and_revoked_only_within_the_place_of_the_review() {
    for (reviewed, reviewer, shown, remaining) in [
        ("store:deal", "nor", &["store:deal"][..], "nice york"),
        ("store:york", "max", &["store:york"], "deal nice"),
        ("zone:north", "nor", &["store:deal", "store:york"], "nice"),
        ("org", "ann", &["store:deal", "store:nice", "store:york"], ""),
    ] {
        let mut world = lending(reviewed);
        assert_eq!(item(&world, KIM).right.places, places(shown), "{reviewed}");

        let revocation = take(&world, KIM);
        let row = done(&mut world, reviewer, revocation);
        assert_eq!(stores_of_kim(&world), remaining, "{reviewed}");
        assert_eq!(item(&world, KIM).right.verdict(), Some(Verdict::Revoked));

        world.ok(undo(&row));
        assert_eq!(stores_of_kim(&world), "deal nice york");
    }
}

#[test]
fn the_host_admin_does_not_review_borrowed_staff() {
    let mut world = lending("store:york");
    world.ok(loan("lee", "cashiers", "store:york", days(3, 7)));

    let lee = "lee/user-group:cashiers".to_owned();
    assert!(targets(&world, "ann").contains(&lee));
    assert!(!targets(&world, "max").contains(&lee));
}

#[test]
fn rules_and_may_assign_enter_the_fingerprint_only_while_present() {
    let mut world = chain();
    world.ok(staff_group("Trainees"));
    world.ok(create("store:york"));
    world.ok(confirm(&world, KIM));
    let mut seen = vec![item(&world, KIM).right.fingerprint];

    for change in [
        rule("refund", "cashiers", "refund/issue", &["resource.amount in 0..50"]),
        rule("refund", "cashiers", "refund/issue", &["resource.amount in 0..90"]),
        rule_except("refund", &["store:deal"]),
        may_assign("cashiers", Verb::Add, &["trainees"]),
    ] {
        world.ok(change);
        let right = item(&world, KIM).right;
        assert!(right.awaits_decision() && !seen.contains(&right.fingerprint), "{right:?}");
        seen.push(right.fingerprint);
    }
    assert_eq!(
        &*item(&world, KIM).right.details,
        "gives refund/issue except at store:deal if resource.amount in 0..90 (rule refund); the \
         right to assign Trainees"
    );

    world.ok(remove_rule("refund"));
    world.ok(may_assign("cashiers", Verb::Remove, &["trainees"]));
    world.ok(loan("kim", "cashiers", "store:nice", days(0, 7)));
    assert_eq!(item(&world, KIM).right.verdict(), Some(Verdict::Confirmed));
}

#[test]
fn an_ordinary_membership_keeps_its_released_fingerprint_and_a_placed_one_differs() {
    const RELEASED: &str = "949dc4bfd29636a396783aa3c80a8b22";
    let mut world = chain();
    world.ok(create("store:york"));
    assert_eq!(&*item(&world, KIM).right.fingerprint, RELEASED);

    world.ok(staff("cashiers", Verb::Remove, &["kim"]));
    world.ok(loan("kim", "cashiers", "store:york", Bounds::ALWAYS));
    assert_ne!(&*item(&world, KIM).right.fingerprint, RELEASED);
}

#[test]
fn a_use_that_may_be_at_another_place_is_not_shown_as_that_of_a_loan() {
    for (reviewed, expected) in [("store:deal", LastUse::Unknown), ("org", LastUse::At(Tick(7)))] {
        let world = lending(reviewed);
        let org = world.acme_state();
        let review = id("q4");
        let mut page = page(&world, "ann").unwrap();
        let mut usage = ObservedUsage::default();
        usage.last.extend(page.grants(org, &review).into_iter().map(|grant| (grant, Tick(7))));

        page.add_usage(org, &review, &usage, &ItemFilter::default(), Tick(8));
        let kim = page.items.iter().find(|item| item.target().to_string() == KIM).unwrap();
        assert_eq!(kim.right.last_use, expected, "{reviewed}");
    }
}
