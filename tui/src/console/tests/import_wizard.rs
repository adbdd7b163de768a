//! The import wizard: columns, faulty rows, preview and progress.

use std::path::PathBuf;

use super::driver::Driver;
use super::few_rights::admin_of;
use super::who_can::assert_shows;
use super::world::{ORG, retailer};
use crate::console::screen::View;
use crate::console::stage::Risk;
use crate::console::widgets::dialog::Overlay;

const ONE_STORE: &str = "code,name,zone\npier-1,Pier One,north\n";

fn upgraded() -> Driver {
    let world = retailer();
    Driver::over(world)
}

fn write(driver: &Driver, rows: &str) -> PathBuf {
    let file = driver.world.jobs.path().join("stores.csv");
    std::fs::write(&file, rows).expect("written");
    file
}

/// Types the path of a store file into the wizard's form.
fn name_file(driver: &mut Driver, rows: &str) {
    let file = write(driver, rows);
    driver.press("2 i").type_text(&file.display().to_string());
}

fn open(driver: &mut Driver, rows: &str) {
    name_file(driver, rows);
    driver.press("enter enter");
    assert_eq!(driver.model.view, View::Import, "{}", driver.screen());
}

fn has_store(driver: &Driver, code: &str) -> bool {
    driver.world.org(ORG).stores.contains_key(code)
}

#[test]
fn a_zone_admin_is_not_offered_an_import_of_stores() {
    let mut driver = admin_of("zone:north");
    driver.press("2 i");
    assert!(driver.model.overlay.is_none(), "{}", driver.screen());
}

#[test]
fn an_unrecognised_column_is_mapped_from_a_list() {
    let mut driver = upgraded();
    open(&mut driver, "Filiale,name,Postal Code\npier-1,Pier One,75201\n");
    assert_shows(&driver, &["Filiale · Not imported", "Choose a column for Code"], &[]);
    driver.press("enter");
    assert_shows(&driver, &["Import “Filiale” as", "Code required", "Name now from name"], &[]);
    driver.press("down down enter down down enter down enter");
    assert_shows(&driver, &["Filiale ✓ Code", "Postal Code ✓ Label", "No errors in 1 row"], &[]);
    driver.press("right right enter y esc /").type_text("postal_code:75201").press("enter");
    assert_shows(&driver, &["Pier One"], &[]);
}

#[test]
fn an_error_is_shown_at_its_cell_and_the_corrected_file_can_be_reloaded() {
    let mut driver = upgraded();
    open(&mut driver, "code,name,zone\npier-1,Pier One,north\npier-2,Pier Two,nowhere\n");
    assert_shows(&driver, &["zone ✗ Zone", "1 error in 2 rows"], &[]);
    driver.press("right");
    assert_shows(&driver, &["3 pier-2 Pier Two ✗ nowhere", "Line 3, zone:"], &["Pier One", "--"]);
    driver.press("right enter");
    assert!(!has_store(&driver, "pier-1"));

    write(&driver, ONE_STORE);
    driver.press("R right enter y");
    assert!(has_store(&driver, "pier-1"), "{}", driver.screen());
}

#[test]
fn a_file_that_has_changed_since_its_preview_is_not_imported() {
    let mut driver = upgraded();
    open(&mut driver, ONE_STORE);
    write(&driver, "code,name,zone\npier-9,Pier Nine,north\n");
    driver.press("right right enter y");
    assert!(!has_store(&driver, "pier-1") && !has_store(&driver, "pier-9"));
    assert_shows(&driver, &["The import stopped", "has changed since the dry run"], &[]);
}

#[test]
fn a_missing_file_is_reported_and_another_can_be_named() {
    let mut driver = upgraded();
    let file = write(&driver, ONE_STORE).display().to_string();
    driver.press("2 i").type_text(&format!("{file}x")).press("enter enter");
    assert_shows(&driver, &["The file cannot be imported", "Press e"], &[]);
    driver.press("e ctrl-u").type_text(&file).press("enter enter");
    assert_shows(&driver, &["No errors in 1 row"], &[]);
}

#[test]
fn default_values_from_the_form_fill_missing_columns() {
    let mut driver = upgraded();
    name_file(&mut driver, "code,name\npier-1,Pier One\n");
    driver.press("tab tab").type_text("zone=north");
    driver.press("enter enter enter enter enter right right enter y");
    let org = driver.world.org(ORG);
    let store = org.stores.get("pier-1").unwrap_or_else(|| panic!("{}", driver.screen()));
    assert_eq!(store.zone.as_ref().map(|it| it.as_str()), Some("north"));
}

#[test]
fn the_form_selects_the_worksheet_to_import() {
    let mut driver = upgraded();
    let workbook = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/stores.xlsx");
    driver.press("2 i").type_text(workbook).press("backtab").type_text("Open");
    driver.press("enter right right enter y");
    assert!(has_store(&driver, "0071"), "{}", driver.screen());
}

#[test]
fn an_import_that_removes_access_is_confirmed_as_a_loss() {
    let mut driver = upgraded();
    let file = write(&driver, "store,access_group\neast-1,Pop-up\n");
    driver.press(":jobs i").type_text("allocations").press("enter");
    driver.type_text(&file.display().to_string()).press("enter enter right right enter");
    let Some(Overlay::Confirm(confirm)) = &driver.model.overlay else {
        panic!("{}", driver.screen())
    };
    assert_eq!(confirm.risk, Risk::Loss, "{}", driver.screen());
}
