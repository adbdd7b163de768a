//! Scheduling a staged change, and the Schedules screen.

use bailiwick_policy::command::{Command, Field, PutMode, StoreRow};
use bailiwick_policy::schedule::ScheduleStatus;

use super::changes::assert_shows;
use super::driver::Driver;
use super::records::staffed;
use super::world::ORG;
use crate::console::screen::{View, open_tab};

fn statuses(driver: &Driver) -> Vec<ScheduleStatus> {
    driver.world.org(ORG).records.schedules().map(|(_, schedule)| schedule.status).collect()
}

#[test]
fn a_time_without_a_zone_is_that_of_the_stores() {
    let world = staffed();
    let code = "east-1".parse().unwrap();
    let rows = vec![StoreRow { time_zone: Field::To("Asia/Tokyo".into()), ..StoreRow::new(code) }];
    world.given(Command::PutStores { org: ORG.parse().unwrap(), mode: PutMode::Edit, rows });

    let mut driver = Driver::over(world);
    driver.size(160, 40);
    driver.press("2").seconds(1).press("space A p").seconds(1);
    driver.press("@").seconds(1).type_text("31 December 24:00").press("enter enter").seconds(1);
    assert_shows(&driver, &["-01-01 00:00 Asia/Tokyo"]);
}

#[test]
fn a_staged_change_is_scheduled_listed_and_cancelled() {
    let world = staffed();
    let mut driver = Driver::over(world);
    driver.size(160, 40);
    let stores = driver.world.org(ORG).stores.clone();
    driver.press("2").seconds(1).press("space space A p").seconds(1);
    driver.press("@").type_text("2020-01-01 10:00").press("enter enter");
    assert_shows(&driver, &["has passed"]);
    driver.press("esc @").type_text("31 December 24:00").press("enter");
    driver.type_text("Asia/Tokyo").press("enter").seconds(1);
    assert_shows(&driver, &["Schedule: Suspend 2 stores", "-01-01 00:00 Asia/Tokyo"]);
    driver.press("enter y").seconds(1);
    assert_eq!(statuses(&driver), [ScheduleStatus::Pending], "{}", driver.screen());
    assert!(driver.world.org(ORG).stores == stores);

    driver.press("1").seconds(2);
    assert_shows(
        &driver,
        &["days: suspend Scarborough Station Square and", "scheduled a change for"],
    );
    open_tab(&mut driver.model, View::Schedules);
    driver.seconds(2);
    assert_shows(&driver, &["pending", "-12-31T15:00:00Z", "lose access"]);
    driver.press("d p").seconds(1).press("enter y").seconds(2);
    assert_eq!(statuses(&driver), [ScheduleStatus::Cancelled], "{}", driver.screen());
}
