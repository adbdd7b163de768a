//! The lists of permission sets, access controls and roles, which are bundles of rights.

use super::grants::{EDIT, NEW, NEW_LIKE, OPEN};
use super::matrices;
use super::prelude::*;
use crate::cli::args::{RoleVerb, SetVerb, Transfer, UserGroupVerb};
use crate::console::built_ins;
use crate::console::filter::parse_users;

const BUNDLES: Screen = Screen {
    keys: &[
        OPEN,
        NEW,
        NEW_LIKE,
        matrices::OPEN,
        EDIT,
        REMOVE,
        matrices::IMPORT,
        super::copy::COPY_TO,
        built_ins::TOGGLE,
    ],
    ..RECORDS
};

/// A screen of bundles that users can hold.
const HELD_BUNDLES: Screen = Screen {
    keys: &[
        OPEN,
        NEW,
        NEW_LIKE,
        TRANSFER,
        matrices::OPEN,
        EDIT,
        REMOVE,
        matrices::IMPORT,
        super::copy::COPY_TO,
        built_ins::TOGGLE,
    ],
    tabs: &[ABOUT, HOLDERS, GRANTS, HISTORY],
    // The keys act on the bundle, also while one of its holders is selected.
    item: record,
    ..RECORDS
};

const HOLDERS: Tab = Tab::Rows {
    name: "Holders",
    list: |chosen| {
        let bundle = chosen.first()?;
        let key = if matches!(bundle, Item::Set { .. }) { "set" } else { "role" };
        parse_users(&format!("{key}:{}", bundle.key())).ok().map(|(list, _)| list)
    },
    fields: &[
        field("name", 14, 26, 0),
        field("id", 10, 24, 2),
        field("type", 8, 8, 3),
        own(text("places", 12, 60, 1), user_places),
    ],
    empty: ("No user has it", "Assign it in Users."),
};

/// Gives the holders of the selected set, user group or role another one.
pub const TRANSFER: Binding = Binding::change_record(
    "transfer",
    "m",
    "Move holders",
    "Move all holders to another one, in one change",
    |model, _| Picker::open_for_row(model, "Move the holders to", model.view, transfer),
);

fn transfer(model: &mut Model, destination: &Item) {
    let view = model.view;
    let to = destination.key();

    ask(model, &[view.screen().noun, "transfer", IT, &to], |from| {
        let args = Transfer { from, to: to.clone(), users: Vec::new() };
        match view {
            View::Sets => Subcommand::PermissionSet(SetVerb::Transfer(args)),
            View::Roles => Subcommand::Role(RoleVerb::Transfer(args)),
            _ => Subcommand::UserGroup(UserGroupVerb::Transfer(args)),
        }
    });
}

/// What users may do to the sub-modules of the back office.
pub static SETS: Screen = Screen {
    title: "Permission sets",
    noun: "permission-set",
    list: |text| only(List::Sets, text),
    fields: &[
        field("name", 16, 36, 0),
        own(text("kind", 8, 8, 2), kind_cell),
        field("users", 5, 8, 1),
        field("description", 12, 60, 3),
    ],
    ..HELD_BUNDLES
};

/// Sets of scopes, which user groups have.
pub static CONTROLS: Screen = Screen {
    title: "Access controls",
    noun: "access-control",
    list: |text| only(List::Controls, text),
    fields: &[
        field("name", 16, 36, 0),
        own(text("kind", 10, 10, 2), kind_cell),
        field("groups", 6, 8, 1),
        field("scopes", 12, 60, 3),
    ],
    ..BUNDLES
};

/// Privileges, for applications; the internal ones for users too.
pub static ROLES: Screen = Screen {
    title: "Roles",
    noun: "role",
    list: |text| only(List::Roles, text),
    fields: &[
        field("name", 16, 36, 0),
        own(text("kind", 10, 10, 2), kind_cell),
        field("applications", 12, 12, 1),
        field("users", 5, 8, 3),
        field("description", 12, 60, 4),
    ],
    ..HELD_BUNDLES
};

/// Whether a bundle belongs to the platform, and so can't be changed.
pub fn is_predefined(item: &Item) -> bool {
    matches!(
        item,
        Item::Set { standard: true, .. }
            | Item::Control { predefined: true, .. }
            | Item::Role { predefined: true, .. }
    )
}

fn kind_cell(model: &Model, item: &Item) -> Cell {
    let platform = if matches!(item, Item::Set { .. }) { "standard" } else { "predefined" };
    Cell::new(if is_predefined(item) { platform } else { "custom" }, model.theme.dim)
}
