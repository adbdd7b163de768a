//! The history of an object, including the changes to its relations with other objects.

mod history;
mod wording;

pub use self::history::ObjectHistory;
pub use crate::model::relations::{changes_group_sets, related_objects};
pub use crate::model::report::history::HistoryEvent;
