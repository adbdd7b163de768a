//! Trials in the console: starting, seeing, enforcing and dropping them (AG-33).

use bailiwick_policy::command::Command;
use bailiwick_rpc::api::ClusterVersion;

use super::driver::Driver;
use super::reports::apply;
use super::who_can::assert_shows;
use super::world::{ORG, retailer};
use crate::console::screen::View;

/// Stores that inherit POS.
pub const PILOTS: [&str; 3] = ["east-1", "east-5", "east-9"];

/// A console at 80 × 24, with a group on trial at the pilot stores.
pub fn trying(group: &str) -> Driver {
    let world = retailer();
    world.given(Command::Allocate {
        org: ORG.parse().expect("a code"),
        stores: PILOTS.map(|code| code.parse().expect("a code")).to_vec(),
        tills: Vec::new(),
        group: Some(group.into()),
        observe: true,
    });

    let mut driver = Driver::over(world);
    driver.size(80, 24);
    driver
}

/// The group in force at a store, and its trial.
fn groups_at(driver: &Driver, code: &str) -> (String, Option<String>) {
    let org = driver.world.org(ORG);
    let store = org.stores.get(code).expect("the store");
    let (group, _) = org.effective_group(store).expect("a group");
    (group.id.to_string(), org.trial_of(store).map(ToString::to_string))
}

fn pos_trying(trial: Option<&str>) -> (String, Option<String>) {
    ("POS".to_owned(), trial.map(str::to_owned))
}

#[test]
fn ag_33_a_trial_starts_at_marked_stores_and_leaves_their_group_in_force() {
    let mut driver = Driver::settled();
    driver.press("2 space space o");
    assert_shows(&driver, &["Try a group: nobody's access changes"], &[]);
    driver.type_text("pop").press("enter");
    assert_shows(&driver, &["POS, to try Pop-up staged"], &[]);

    apply(&mut driver);
    assert_eq!(groups_at(&driver, "east-5"), pos_trying(Some("pop-up")));
    assert_eq!(groups_at(&driver, "east-9"), pos_trying(None));
    assert_shows(
        driver.press("home"),
        &["POS, trying Pop-up inherited", "E Enforce", "O Drop trial"],
        &[],
    );
    assert_shows(driver.press("enter"), &["On trial Pop-up"], &[]);
}

#[test]
fn ag_33_a_trial_is_enforced_at_the_filtered_stores_and_that_is_undone() {
    let mut driver = trying("Pop-up");
    driver.press("2 /").type_text("store:east-1,east-5,east-13").press("enter * E");
    assert_shows(&driver, &["staged: Enforce the trial of Pop-up at"], &["●"]);

    apply(&mut driver);
    assert_eq!(groups_at(&driver, "east-5"), ("pop-up".to_owned(), None));
    assert_eq!(groups_at(&driver, "east-9"), pos_trying(Some("pop-up")));
    assert_eq!(groups_at(&driver, "east-13"), pos_trying(None));

    apply(driver.press("z"));
    assert_eq!(groups_at(&driver, "east-5"), pos_trying(Some("pop-up")));
}

#[test]
fn ag_33_a_trial_is_dropped_at_one_store_or_from_its_group() {
    let mut driver = trying("Pop-up");
    apply(driver.press("2 O"));
    assert_eq!(groups_at(&driver, "east-1"), pos_trying(None));
    assert_shows(driver.press("O"), &["no group is on trial at the selection"], &["pending"]);

    driver.press("4 /").type_text("pop").press("enter");
    assert_shows(&driver, &["On trial 2"], &[]);
    apply(driver.press("O"));
    assert_eq!(groups_at(&driver, "east-9"), pos_trying(None));
}

#[test]
fn ag_33_a_group_is_tried_and_enforced_as_the_default() {
    let mut driver = Driver::settled();
    driver.press("4 /").type_text("pop").press("enter o");
    assert_shows(&driver, &["± new trial", "nobody's access changes"], &[]);
    apply(&mut driver);
    assert_eq!(groups_at(&driver, "east-1"), pos_trying(Some("pop-up")));
    assert_shows(&driver, &["◑ on trial"], &[]);
    assert_shows(driver.press("2 O"), &["the trial is the default's"], &["pending"]);

    apply(driver.press("4 E"));
    assert_eq!(driver.model.default_group().map(|id| id.as_str()), Some("pop-up"));
    assert_eq!(groups_at(&driver, "east-1"), ("pop-up".to_owned(), None));
}

#[test]
fn no_trial_starts_before_the_cluster_is_upgraded() {
    let world = retailer();
    world.set_version(ClusterVersion::V5);
    let mut driver = Driver::over(world);

    for keys in ["2 o", "4 o"] {
        assert_shows(driver.press(keys), &["trials need cluster version 6"], &["pending", "Try a"]);
    }
}

#[test]
fn home_leads_to_the_stores_of_a_trial() {
    let mut driver = trying("Pop-up");
    select_on_home(&mut driver, "Pop-up is on trial at 3 stores");
    assert_shows(driver.press("enter"), &["1 of 3", "trying Pop-up"], &[]);
}

#[test]
fn ag_33_a_store_without_a_group_opens_is_listed_on_home_and_is_closed_with_one_key() {
    let world = retailer();
    let org = ORG.parse().expect("a code");
    world.given(Command::SetDefault { org, group: None, observe: false });
    let mut driver = Driver::over(world);

    driver.press("2 o");
    assert_shows(&driver, &["will permit every call"], &["nobody's access changes"]);
    apply(driver.type_text("pop").press("enter"));

    driver.press("1").seconds(1);
    select_on_home(&mut driver, "1 store open to every call");
    assert_shows(driver.press("enter"), &["1 of 1", "Pop-up ▲ open"], &["Drop trial"]);

    apply(driver.press("E"));
    assert!(!driver.world.org(ORG).stores.get("east-1").expect("the store").observe);
}

fn select_on_home(driver: &mut Driver, text: &str) {
    assert_eq!(driver.model.view, View::Home);
    let is_selected = |driver: &Driver| {
        let screen = driver.screen();
        let mut selections = screen.lines().filter_map(|line| line.split_once('▸'));
        selections.any(|(_, rest)| rest.split('│').next().is_some_and(|it| it.contains(text)))
    };

    for _ in 0..40 {
        if is_selected(driver) {
            return;
        }
        driver.press("down");
    }
    panic!("`{text}` is not on Home:\n{}", driver.screen());
}
