//! The permission matrices: many bundles or subjects side by side on one grid.

use super::prelude::*;

/// The state of the matrix screens.
#[derive(Clone, Debug, Default)]
pub struct Matrices {}

pub static GROUPS: Screen = Screen { title: "Access groups", ..BLANK };
pub static SETS: Screen = Screen { title: "Permission sets", ..BLANK };
pub static USERS: Screen = Screen { title: "Users", ..BLANK };
pub static CONTROLS: Screen = Screen { title: "Access controls", ..BLANK };
pub static ROLES: Screen = Screen { title: "Roles", ..BLANK };
