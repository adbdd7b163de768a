//! The history of an object, including the changes to its relations with other objects.

mod history;
mod wording;

pub use bailiwick_model::relations::{changes_group_sets, related_objects};
pub use bailiwick_model::report::history::HistoryEvent;

pub use self::history::ObjectHistory;
