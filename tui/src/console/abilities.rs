//! What the signed-in user may change, so that the console offers nothing that would be refused.

use super::model::Model;
use super::query::Query;
use super::screen::View;

/// The queries for the user's abilities. They are sent on every screen.
pub fn queries(_model: &Model) -> Vec<Query> {
    Vec::new()
}

/// Whether the user may perform an action of a view that changes something.
pub fn allows(model: &Model, _view: View, _action: &str) -> bool {
    model.who.as_ref().and_then(|who| who.administers) != Some(false)
}
