//! The hours that apply at a store.

use bailiwick_fixtures::chain::{chain, dated_hours, weekly_hours};
use bailiwick_fixtures::world::*;
use bailiwick_policy::action_resource::parse_time;
use bailiwick_policy::condition::{Date, DayWindow, Window};

/// `time` is in UTC, in 2027.
fn is_open(world: &World, store: &str, time: &str) -> Option<bool> {
    world
        .acme_state()
        .is_store_open(store, parse_time(&format!("2027-{time}:00Z")).expect("a time"))
}

#[test]
fn the_nearest_dated_entry_wins_over_the_nearest_weekly_one() {
    let mut world = chain();
    world.ok(weekly_hours("org", &["Mon-Sun 00:00-24:00"]));
    world.ok(weekly_hours("zone:north", &["Mon-Sat 08:00-12:00", "Mon-Fri 14:00-20:00"]));
    world.ok(weekly_hours("store:deal", &["Mon-Sat 10:00-16:00"]));
    world.ok(dated_hours("org", "2027-12-24", &[]));
    world.ok(dated_hours("store:york", "2027-12-24", &["06:00-12:00"]));

    for (time, expected) in [
        ("12-23T07:59", [false, false, true]),
        ("12-23T08:00", [false, true, true]),
        ("12-23T12:00", [true, false, true]),
        ("12-23T14:00", [true, true, true]),
        // The holiday has begun in Paris.
        ("12-23T23:00", [false, false, false]),
        ("12-24T11:00", [false, true, false]),
        ("12-24T15:00", [false, false, false]),
        ("12-26T11:00", [false, false, true]),
    ] {
        let found = ["deal", "york", "nice"].map(|store| is_open(&world, store, time));
        assert_eq!(found, expected.map(Some), "{time}");
    }

    let effective = world.acme_state().effective_hours(&id("store:york"));
    let sources = Vec::from_iter(effective.iter().map(|hours| hours.place.to_string()));
    assert_eq!(sources, ["zone:north", "store:york"]);
}

#[test]
fn an_overnight_window_belongs_to_its_first_day() {
    let mut world = chain();
    world.ok(weekly_hours("org", &["Mon-Sun 22:00-02:00"]));
    world.ok(dated_hours("org", "2027-12-25", &[]));
    world.ok(dated_hours("org", "2027-12-28", &["20:00-05:00"]));

    for time in ["12-25T01:59", "12-27T01:00", "12-29T04:59"] {
        assert_eq!(is_open(&world, "york", time), Some(true), "{time}");
    }
    for time in ["12-25T02:00", "12-25T23:00", "12-26T01:00", "12-28T04:00"] {
        assert_eq!(is_open(&world, "york", time), Some(false), "{time}");
    }
}

#[test]
fn hours_follow_the_wall_clock_when_summer_time_begins_and_ends() {
    let mut world = chain();
    world.ok(weekly_hours("org", &["Sat 22:00-06:00"]));

    let times = ["03-28T04:59", "03-28T05:00", "10-30T21:00", "10-31T05:59", "10-31T06:00"];
    let found = times.map(|time| is_open(&world, "york", time));
    assert_eq!(found, [true, false, true, true, false].map(Some));
}

#[test]
fn a_store_without_hours_or_a_time_zone_is_not_open() {
    let mut world = chain();
    world.ok(stores(&["kiosk"]));
    world.ok(weekly_hours("store:kiosk", &["Mon-Sun 00:00-24:00"]));

    for store in ["york", "kiosk", "unknown"] {
        assert_eq!(is_open(&world, store, "12-23T12:00"), None, "{store}");
    }
}

#[test]
fn faulty_dates_and_windows_are_rejected_with_their_form() {
    for text in ["2027-02-29", "20271225", "2027-12-25T10:00", "25/12/2027", "-000001-01-01", ""] {
        assert!(text.parse::<Date>().unwrap_err().contains("YYYY-MM-DD"), "{text}");
    }
    for text in ["Mon 08:00-12:00", "08:00-08:00", "24:00-02:00", "8-12"] {
        assert!(text.parse::<DayWindow>().unwrap_err().contains("FROM-TO"), "{text}");
    }
    assert!("08:00-12:00".parse::<Window>().unwrap_err().contains("DAYS FROM-TO"));
}
