//! The Stores and Places screens.

use crossterm::event::Event;

use super::driver::{Driver, STORES};
use super::reports::apply;
use super::tasks::stores_jobs::{import, with_refunds};
use super::who_can::assert_shows;
use super::world::ORG;
use crate::console::effect::Msg;
use crate::console::screen::View;

#[test]
fn a_store_shows_its_hours_its_staff_and_those_on_loan() {
    let mut driver = Driver::over(with_refunds());
    driver.press("2 /").type_text("code:dover").press("enter enter");
    assert_shows(
        &driver,
        &["Weekly Mon-Sat 08:00-20:00", "2027-12-25 closed", "Cashier Cashiers"],
        &[],
    );

    driver.press("/").type_text("code:york").press("enter enter");
    assert_shows(&driver, &["Cashier · Cashiers · from 22 Mar"], &["Cashier Cashiers"]);
}

#[test]
fn enter_in_the_overview_of_a_store_leads_to_its_staff() {
    let mut driver = Driver::over(with_refunds());
    driver.press("2 /").type_text("code:dover").press("enter enter");
    assert_shows(&driver, &["Press enter to list them in Users."], &[]);

    assert_eq!(driver.press("enter").model.view, View::Users);
    assert_shows(&driver, &["store:\"dover\"", "Cashier"], &["Ines"]);
    assert_shows(driver.press("enter"), &["Overview", "Dover"], &[]);
    assert_shows(driver.press("-"), &["Opening hours"], &[]);
}

#[test]
fn a_new_store_without_a_time_zone_gets_a_warning() {
    let mut driver = Driver::over(with_refunds());
    import(&mut driver, "code,name,zone\npier-1,Pier One,north\n");
    driver.press("right right");
    assert_shows(&driver, &["without a time zone"], &[]);
}

#[test]
fn the_form_for_a_new_store_takes_its_time_zone() {
    let mut driver = Driver::settled();
    driver.press("2 n");
    for text in ["pier-1", "Pier One", "", "", "Europe/London", ""] {
        driver.type_text(text).press("enter");
    }
    apply(&mut driver);

    let details = driver.world.org(ORG).stores["pier-1"].details.clone().unwrap();
    assert_eq!(details.time_zone.as_deref(), Some("Europe/London"));
}

#[test]
fn a_pasted_column_of_codes_selects_exactly_those_stores() {
    for typed in ["", "code:"] {
        let mut driver = Driver::settled();
        driver.press("2 /").type_text(typed);
        driver.send(Msg::Input(Event::Paste("north-4\r\neast-1\r\n".into())));
        driver.settle();

        let codes = Vec::from_iter(driver.model.rows(STORES).iter().map(|row| row.key()));
        assert_eq!(codes, ["east-1", "north-4"]);
    }
}

#[test]
fn an_action_in_an_open_record_does_not_affect_the_marked_stores() {
    let mut driver = Driver::settled();
    apply(driver.press("2 down space space home enter A"));

    let org = driver.world.org(ORG);
    let suspended = org.stores.values().filter(|store| !store.active);
    assert_eq!(Vec::from_iter(suspended.map(|store| store.code.as_str())), ["east-1"]);
    assert_shows(driver.press("2").seconds(1), &["2 marked", "east-1 ✗ Scarborough"], &[]);
}

#[test]
fn zones_and_concepts_are_edited_in_the_tree() {
    let mut driver = Driver::settled();
    apply(driver.press("2 tab down e").type_text("Anglia").press("enter enter"));
    assert_eq!(driver.world.org(ORG).zones["east"].name.as_str(), "Anglia");

    driver.press("2 tab ~ ~ n").type_text("airport").press("enter");
    apply(driver.type_text("Airport").press("enter enter"));
    driver.press("2 tab").seconds(1);
    assert_shows(&driver, &["By concept", "airport Airport", "flagship Flagship 70 stores"], &[]);

    driver.press("down O");
    assert_shows(&driver, &["Airport · concept"], &[]);
}

#[test]
fn the_tree_hides_unused_built_in_groups() {
    let mut driver = Driver::settled();
    assert_shows(driver.press("2 tab ~"), &["Self-checkout"], &["Instore"]);
    assert_shows(driver.press("B"), &["Instore"], &[]);
    assert_shows(driver.press("B"), &["Self-checkout"], &["Instore"]);
}

#[test]
fn the_tree_opens_the_records_of_a_store_and_a_till() {
    let mut driver = Driver::settled();
    assert_shows(
        driver.press("2 tab down right down O"),
        &["Scarborough Station Square · store"],
        &[],
    );
    assert_shows(
        driver.press("- right down down enter"),
        &["Front till 2 · till", "east-1/t2"],
        &[],
    );
}
