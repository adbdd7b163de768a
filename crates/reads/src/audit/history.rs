//! The history of an object: its own changes, and those of its relations.

use bailiwick_pdp::Error;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::ids::{ObjectId, Revision};
use bailiwick_policy::report::relations::ObjectHistory;
use bailiwick_policy::state::State;
use bailiwick_rpc::api::{AuditQuery, HistoryEvent, HistoryReply};
use bailiwick_rpc::call::HistoryRequest;

use super::search::Search;
use super::{AuditLog, AuditPage, AuditSubject, Order, REPLY_BYTES_MAX};
use crate::{Callers, Context, Read, Snapshot};

/// The size of one entry's events.
const EVENTS_BYTES_MAX: usize = REPLY_BYTES_MAX / 4;

impl Read for HistoryRequest {
    fn callers(&self) -> Callers {
        Callers::Auditors
    }

    async fn serve(self, cx: Context) -> Result<HistoryReply, Error> {
        cx.evaluate_with_audit(self.query.at.clone(), self.query, page).await
    }
}

fn page(
    snapshot: &Snapshot,
    audit: &dyn AuditLog,
    query: AuditQuery,
) -> Result<HistoryReply, Error> {
    snapshot.caller.ensure_own_org(query.org.as_ref())?;
    let view = &snapshot.read.view;
    let viewer = snapshot.viewer()?;
    Search::parse(&viewer, &view.state, query)?.run_with_relations(audit, &viewer, view)
}

/// Prepares the history of an object for the entries from a revision on.
pub(super) fn load<'a>(
    audit: &dyn AuditLog,
    state: &'a State,
    viewer: &'a Viewer,
    object: &ObjectId,
    from: Revision,
) -> Result<ObjectHistory<'a>, Error> {
    let subject = [AuditSubject::GroupAssignments(object.clone())];
    let rows = audit.about(&subject, AuditPage { from, order: Order::Up, max: usize::MAX })?;
    ObjectHistory::new(state, viewer, object.clone(), rows)
}

/// An upper bound of an event's encoded size.
pub(super) fn event_size(event: &HistoryEvent) -> usize {
    let through = event.through.as_ref().map_or(0, String::len);
    80 + event.subject.len() + through + event.text.len()
}

/// Replaces the events of an entry that do not fit into a reply with one that counts them.
pub(super) fn truncate_events(events: &mut Vec<HistoryEvent>, revision: Revision) {
    let mut bytes = 0;
    let fits = |event: &&HistoryEvent| {
        bytes += event_size(event);
        bytes <= EVENTS_BYTES_MAX
    };
    let kept = events.iter().take_while(fits).count();
    let omitted = events.len() - kept;
    if omitted > 0 {
        events.truncate(kept);
        events.push(HistoryEvent {
            revision,
            action: "omitted".to_owned(),
            text: format!("and {omitted} more: see `audit show {revision}`"),
            ..HistoryEvent::default()
        });
    }
}
