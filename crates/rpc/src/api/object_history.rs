//! The reply of the read `object_history`.

use bailiwick_model::ids::{ObjectId, Revision};
pub use bailiwick_model::report::history::HistoryEvent;
use serde::{Deserialize, Serialize};

use super::{AuditEntry, AuditReply};

/// A page of the audit log that also has the entries that changed an object's relations.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct HistoryReply {
    /// The object of the query.
    pub object: Option<ObjectId>,
    /// The entries. Each lists the changes to the object itself first.
    pub page: AuditReply,
    /// The events of all entries, in the same order.
    pub events: Vec<HistoryEvent>,
}

impl HistoryReply {
    /// One line for each entry that changed the object itself, and one for each event.
    pub fn lines(&self) -> impl Iterator<Item = (&AuditEntry, Option<&HistoryEvent>)> {
        self.page.entries.iter().flat_map(|entry| {
            let events = events_of(&self.events, entry.revision);
            let is_own = events.is_empty()
                || entry
                    .changes
                    .iter()
                    .any(|change| change.id().map(ObjectId::subject) == self.object);
            is_own
                .then_some(None)
                .into_iter()
                .chain(events.iter().map(Some))
                .map(move |it| (entry, it))
        })
    }
}

/// The events of one entry, among events in ascending or descending order of revision.
pub fn events_of(events: &[HistoryEvent], revision: Revision) -> &[HistoryEvent] {
    let is_ascending = events.first().map(|it| it.revision) <= events.last().map(|it| it.revision);
    let is_earlier =
        |it: &HistoryEvent| it.revision != revision && (it.revision < revision) == is_ascending;
    let start = events.partition_point(is_earlier);
    let end = events.partition_point(|it| is_earlier(it) || it.revision == revision);
    events.get(start..end).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_are_found_in_either_order() {
        for revisions in [[2, 4, 4, 7], [7, 4, 4, 2]] {
            let events = revisions
                .map(|at| HistoryEvent { revision: Revision(at), ..HistoryEvent::default() });
            let counts = [1, 2, 3, 4, 7, 8].map(|at| events_of(&events, Revision(at)).len());
            assert_eq!(counts, [0, 1, 0, 2, 1, 0]);
        }
    }
}
