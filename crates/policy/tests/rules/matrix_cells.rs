//! How edits of matrix cells are worded (AG-42).

use bailiwick_fixtures::matrix_cells::{put, resource};
use bailiwick_fixtures::proposals::{propose, two_owners};
use bailiwick_fixtures::world::*;
use bailiwick_policy::access::Levels;
use bailiwick_policy::matrix_cells::{BundleKind, Column, EditCells, Row};
use bailiwick_policy::report::overview::summarize_change;

#[test]
fn ag_42_the_audit_log_words_proposed_cells() {
    let mut world = two_owners();
    let read = |name| (Column::Group(id("old")), put(resource(name), Levels::R));
    let kiosk = (Column::New(BundleKind::Group, id("Kiosk")), put(resource("Points"), Levels::R));
    let orders = (Column::UserGroup(id("pickers")), put(Row::Control(id("orders")), false));

    for (edits, expected) in [
        (vec![read("Customer")], "set Customer (Data) to Read in Old"),
        (vec![orders], "take orders away from pickers"),
        (
            vec![read("Customer"), read("Points"), kiosk],
            "change 2 cells of Old, and create access group Kiosk",
        ),
    ] {
        let entry = world.ok_row(propose(EditCells::from_iter(edits).into_command(&id("acme"))));
        let summary = summarize_change(&world.state, &world.viewer("acme-ann"), &id("acme"), entry);
        assert_eq!(summary.expect("visible").action, format!("proposed to {expected}"));
    }
}
