//! Setting opening hours, and the warnings about them.

use bailiwick_policy::limits::{HOURS_DATES_MAX, HOURS_WINDOWS_MAX};

use super::*;

fn while_open() -> Command {
    rule("till", "cashiers", "refund/issue", &["store is open"])
}

#[test]
fn ac_28_the_nearest_dated_entry_wins_and_then_the_nearest_weekly_one() {
    let mut world = chain();
    for (command, is_open) in [
        (while_open(), false),
        (weekly_hours("org", &["Sun 08:00-20:00"]), true),
        (weekly_hours("store:york", &["Mon-Sat 08:00-20:00"]), false),
        (dated_hours("org", "2025-06-15", &["16:00-17:00"]), true),
        (dated_hours("zone:north", "2025-06-15", &[]), false),
        (remove_hours("zone:north", Some("2025-06-15")), true),
    ] {
        world.ok(command.clone());
        assert_eq!(world.allows("kim refund/issue store:york"), is_open, "{command:?}");
    }
}

#[test]
fn ac_28_invalid_hours_are_refused() {
    let mut world = chain();
    world.ok(concepts(&[("outlet", "")]));
    for year in (2030..).take(HOURS_DATES_MAX) {
        world.ok(dated_hours("org", &format!("{year}-12-25"), &[]));
    }

    for (command, code) in [
        (weekly_hours("concept:outlet", &[]), "hours_invalid"),
        (weekly_hours("store:hull", &[]), "store_unknown"),
        (weekly_hours("org", &["Sun 08:00-20:00"; HOURS_WINDOWS_MAX + 1]), "too_many"),
        (dated_hours("org", "2029-12-25", &[]), "too_many"),
        (remove_hours("store:york", Some("2030-12-25")), "hours_unknown"),
    ] {
        assert_refused(&mut world, command, code);
    }
    assert_warns(&mut world, dated_hours("store:york", "2024-12-25", &[]), "in the past");
}

#[test]
fn ac_29_stores_that_can_never_be_open_are_named_once() {
    let mut world = chain();
    assert_silent(&mut world, weekly_hours("zone:north", &["Mon-Sat 08:00-20:00"]));
    assert_warns(&mut world, while_open(), "closed for `store is open`: `nice`");
    assert_silent(&mut world, rule("void", "cashiers", "sale/void", &["store is open"]));

    assert_warns(&mut world, stores(&["hull"]), "without a time zone: `hull`");
    assert_warns(&mut world, move_store("deal", "south"), "`store is open`: `deal`");
    assert_warns(&mut world, remove_hours("zone:north", None), "`store is open`: `york`");
}

#[test]
fn ac_29_edits_and_moves_name_the_changed_hours_and_the_affected_rules() {
    let mut world = chain();
    world.ok(weekly_hours("org", &["Sun 08:00-20:00"]));
    world.ok(dated_hours("zone:south", "2027-07-14", &[]));
    world.ok(while_open());

    let closure = "change from the weekly hours to closed";
    for (command, warning) in [
        (weekly_hours("store:york", &[]), "`store:york` change from Sun 08:00-20:00 to closed"),
        (move_store("york", "south"), closure),
        (zones(&[("north", "south")]), closure),
        (
            put_stores(PutMode::Edit, vec![shop("york", "north", "UTC")]),
            "time zone of `store:york`",
        ),
    ] {
        assert_warns(&mut world.clone(), command.clone(), warning);
        assert_warns(&mut world.clone(), command, "these rules: `till`");
    }

    world.ok(rule_except("till", &["zone:north"]));
    assert_silent(&mut world, weekly_hours("store:york", &[]));
}

#[test]
fn ac_29_excepted_stores_need_no_hours() {
    let mut world = chain();
    world.ok(weekly_hours("zone:north", &["Mon-Sat 08:00-20:00"]));

    let open = terms("cashiers", "refund/issue", &["store is open"]);
    let open = RuleTerms { except: places(&["zone:south"]), ..open };
    assert_silent(&mut world, set_rule("till", open));
    assert_warns(&mut world, rule_except("till", &[]), "closed for `store is open`: `nice`");
}
