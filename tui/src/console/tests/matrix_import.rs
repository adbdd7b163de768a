//! Importing a matrix in the console: its questions, the staged differences, and conflicts.

use std::fmt::Write;
use std::path::Path;

use bailiwick_policy::access::Levels;

use super::driver::Driver;
use super::matrices::{
    apply, assert_hides, assert_shows, edit_group, grant, levels, opened, titles,
};
use super::world::{ORG, retailer};
use crate::console::screen::View;

fn import<'a>(driver: &'a mut Driver, file: &Path) -> &'a mut Driver {
    driver.press("i").type_text(file.to_str().expect("UTF-8")).press("enter")
}

/// Gives the answer that starts with a text.
#[track_caller]
fn choose(driver: &mut Driver, choice: &str) {
    let selected = format!("▸ {choice}");
    for _ in 0..12 {
        if driver.screen().contains(&selected) {
            driver.press("enter");
            return;
        }
        driver.press("down");
    }
    panic!("no choice `{choice}`:\n{}", driver.screen());
}

#[test]
fn a_file_with_open_marks_and_new_names_becomes_one_change_with_one_undo() {
    let directory = tempfile::tempdir().expect("a directory");
    let file = directory.path().join("roles.csv");
    let text = "Permission,Buyer,Clerk\nsuppliers.export,Y,X\nsuppliers.view,Y,Y\n";
    std::fs::write(&file, text).expect("it is written");
    let mut driver = opened(retailer(), "4 tab tab");
    driver.size(80, 24);
    let before = driver.world.revision();

    assert_shows(import(&mut driver, &file), "`X`");
    for choice in ["No", "Create all 2", "Create all 2", "Stage the differences"] {
        choose(&mut driver, choice);
    }
    insta::assert_snapshot!("staged-import", driver.screen());
    assert_eq!(driver.world.revision(), before);

    apply(&mut driver);
    let org = driver.world.org(ORG);
    assert_eq!(["buyer", "clerk"].map(|id| org.controls[id].scopes.len()), [2, 1]);
    assert_eq!((driver.world.revision().0, driver.model.view), (before.0 + 1, View::Controls));

    apply(driver.press("z"));
    assert!(driver.world.org(ORG).controls.is_empty());
}

#[test]
fn a_saved_workbook_has_no_differences_even_after_a_colleagues_change() {
    let directory = tempfile::tempdir().expect("a directory");
    let file = directory.path().join("groups.xlsx");
    let mut driver = opened(retailer(), "5 X");
    driver.type_text(file.to_str().expect("UTF-8")).press("enter");
    edit_group(&driver.world, "pop-up", grant("Points", Levels::W));

    assert_shows(import(driver.press("5"), &file), "The file changes nothing");
    assert_shows(&driver, "Kept the present value of 1 cell");
    assert!(titles(&driver).is_empty());
}

#[test]
fn each_conflict_of_an_import_is_kept_or_overwritten() {
    let directory = tempfile::tempdir().expect("a directory");
    let file = directory.path().join("groups.csv");
    let mut driver = opened(retailer(), "5 |");
    driver
        .type_text("Pop-up")
        .press("enter X")
        .type_text(file.to_str().expect("UTF-8"))
        .press("enter");

    let resources = ["Coupon", "Customer", "Points"];
    let mut text = std::fs::read_to_string(&file).expect("it was saved");
    for resource in resources {
        text = text
            .replace(&format!(",{resource},{resource},"), &format!(",{resource},{resource},Read"));
    }
    std::fs::write(&file, text).expect("it is written");
    edit_group(&driver.world, "pop-up", grant("Customer", Levels::W));
    edit_group(&driver.world, "pop-up", grant("Points", Levels::W));

    assert_shows(import(driver.press("5"), &file), "It has 2 conflicts");
    driver.press("enter");
    assert_shows(&driver, "▲ Pop-up × Customer (Data): Write now, Read staged");
    assert_eq!(titles(&driver), ["Set Coupon (Data) to Read in Pop-up, leaving out 2 conflicts"]);

    driver.press("u o");
    assert_hides(&driver, "▲");
    apply(&mut driver);
    let result = resources.map(|resource| levels(&driver.world, "pop-up", resource));
    assert_eq!(result, [Levels::R, Levels::W, Levels::R]);
}

#[test]
fn a_file_that_is_no_matrix_says_why_and_stages_nothing() {
    let directory = tempfile::tempdir().expect("a directory");
    let file = directory.path().join("tasks.md");
    std::fs::write(&file, "| Task | Clerk |\n|---|---|\n| Refund | Y |\n").expect("it is written");

    let mut driver = opened(retailer(), "5");
    assert_shows(import(&mut driver, &file), "The file cannot be imported");
    driver.press("enter esc");
    assert_eq!((titles(&driver).len(), driver.model.view), (0, View::GroupMatrix));
}

#[test]
fn differences_beyond_one_change_become_a_job() {
    let directory = tempfile::tempdir().expect("a directory");
    let file = directory.path().join("roles.csv");
    let mut text = "Permission,Buyer\n".to_owned();
    for number in 0..bailiwick_policy::limits::CELL_COLUMNS_MAX {
        writeln!(text, "stock.action{number},{}", if number < 5 { "Y" } else { "N" })
            .expect("a line");
    }
    std::fs::write(&file, text).expect("it is written");

    let mut driver = opened(retailer(), "4 tab tab");
    import(&mut driver, &file);
    for choice in ["Create Buyer", "Create all", "Import them as a job"] {
        choose(&mut driver, choice);
    }
    assert_eq!(driver.model.view, View::Jobs);
    assert_shows(&driver, "dry run: press enter to import");
}
