//! Labels and selectors in the lists of stores and tills.

use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::{Command, PutMode, StoreRow};
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::labels::parse_edit;
use bailiwick_policy::object::AttachmentEdit;

use super::changes::{assert_shows, title};
use super::driver::Driver;
use super::records::{id, staffed};
use super::world::ORG;
use crate::console::query::QueryKey;
use crate::console::screen::{View, open_tab};
use crate::console::screens::stores::marks_hidden;

/// A console on the stores, with additional stores `x0`, `x1` … whose label `zip` is their number.
fn with_stores(count: usize) -> Driver {
    let world = staffed();
    let row = |n: usize| StoreRow {
        name: Some(id(&format!("Town {n}, TX"))),
        ..StoreRow::new(id(&format!("x{n}")))
    };
    let rows = (0..count).map(row).collect();
    let label = |n: usize| AttachmentEdit::Labels {
        target: ObjectId::Store(id(ORG), id(&format!("x{n}"))),
        edits: [parse_edit(&format!("zip={n:05}")).unwrap()].into(),
    };
    let commands = vec![Command::PutStores { org: id(ORG), mode: PutMode::Create, rows }];
    let attachments = (0..count).map(label).collect();
    world.given(Compound { org: id(ORG), commands, attachments }.into_command());
    let mut driver = Driver::over(world);
    driver.size(200, 24);
    open_tab(&mut driver.model, View::Allocate);
    driver
}

fn filter(driver: &mut Driver, text: &str) {
    driver.press("/ ctrl-u").type_text(text).press("enter").seconds(1);
}

#[test]
fn a_list_shows_labels_and_is_filtered_by_them_or_by_name() {
    let mut driver = with_stores(3);
    filter(&mut driver, "name:TX");
    assert_shows(&driver, &["1 of 3", "zip=00002"]);
    filter(&mut driver, "zip:1..");
    assert_shows(&driver, &["1 of 2"]);
}

#[test]
fn a_misspelt_label_key_leaves_no_rows_to_mark() {
    let mut driver = with_stores(3);
    filter(&mut driver, "!zpi:1");
    assert_shows(&driver, &["did you mean `zip`?"]);
    assert!(driver.model.rows(QueryKey::Rows(View::Allocate, 0)).is_empty());
    driver.press("*").seconds(1);
    assert!(driver.model.marks(View::Allocate).is_empty());
}

#[test]
fn mark_all_covers_the_matching_stores_beyond_the_loaded_rows() {
    let mut driver = with_stores(1_100);
    filter(&mut driver, "zip:*");
    driver.press("*").seconds(1);
    filter(&mut driver, "zip:10..");
    assert_eq!(
        (driver.model.marks(View::Allocate).len(), marks_hidden(&driver.model)),
        (1_100, 10)
    );
    filter(&mut driver, "zip:..9");
    assert_eq!(marks_hidden(&driver.model), 1_090);
}

#[test]
fn the_form_stages_only_the_labels_that_were_edited() {
    let mut driver = with_stores(1);
    filter(&mut driver, "zip:*");
    driver.press("# end").type_text(", \"owner=Ace, Inc.\"").press("enter").seconds(1);
    let staged = title(&driver);
    assert!(staged.ends_with("with owner=Ace, Inc."), "{staged}");
}
