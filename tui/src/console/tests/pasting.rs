//! Columns that are pasted from a spreadsheet into filters and fields.

use crossterm::event::Event;

use super::changes::assert_shows;
use super::driver::Driver;
use super::records::staffed;
use crate::console::effect::Msg;

fn paste_after(keys: &str, column: &str) -> Driver {
    let mut driver = Driver::over(staffed());
    driver.press(keys).send(Msg::Input(Event::Paste(column.into())));
    driver.settle();
    driver.seconds(1);
    driver
}

#[test]
fn a_column_in_a_filter_matches_each_of_its_cells() {
    for (keys, column, shown, hidden) in [
        ("3 /", "mia\r\ntess\r\n", ["Mia Hart", "Tess Lowe"], "Ravi Sharma"),
        ("3 /", "Mia Hart\nRavi Sharma", ["mia", "ravi"], "Tess Lowe"),
        ("3 /", "Mia Hart\ntess", ["Mia Hart", "Tess Lowe"], "Ravi Sharma"),
        (":tills /", "north-4/t1\neast-1/t1", ["north-4/t1 ", "east-1/t1 "], "north-4/t2"),
        ("4 /", "Kiosk\nInstore\n", ["Kiosk", "Instore"], "Admin"),
    ] {
        let driver = paste_after(keys, column);
        assert_shows(&driver, &shown);
        assert!(!driver.screen().contains(hidden), "{}", driver.screen());
    }
}

#[test]
fn a_column_in_a_list_field_becomes_its_values() {
    let mut driver = paste_after("3 n z enter Z enter", "north-4\r\neast-1\r\n");
    driver.press("enter enter enter p").seconds(1);
    assert_shows(&driver, &["north-4", "east-1"]);
    assert_eq!(driver.model.stage.edits.len(), 1, "{}", driver.screen());
}

#[test]
fn a_column_in_the_column_filter_of_a_matrix_matches_each_of_its_cells() {
    let mut driver = paste_after("5 |", "POS\nPop-up\n");
    assert_shows(driver.press("enter"), &["column 1 of 2"]);
}
