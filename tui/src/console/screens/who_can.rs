//! The screen that lists everyone who may do something.

use super::prelude::*;

/// The state of the screen.
#[derive(Clone, Debug, Default)]
pub struct WhoCan {}

pub static SCREEN: Screen = Screen { title: "Who can", ..BLANK };

/// Opens the screen for the selected endpoint, scope or place.
pub fn open(model: &mut Model) {
    super::answers::who_can(model);
}
