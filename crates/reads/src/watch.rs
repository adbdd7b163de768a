//! The changes after a revision, as events. The host does the waiting.

use bailiwick_pdp::Error;
use bailiwick_policy::audit::who;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::ids::{OrgCode, Revision};
use bailiwick_policy::model::local_limits::written_changes;
use bailiwick_policy::object::Delta;
use bailiwick_policy::outcome::AuditRow;
use bailiwick_policy::report::attachments::subjects;
use bailiwick_policy::report::history::audit_part;
use bailiwick_policy::state::State;
use bailiwick_rpc::api::*;

use crate::Context;
use crate::audit::{AuditLog, AuditPage, Order, restrict_to_org, subjects_of, weight};

/// Maximum number of events in one watch response.
///
/// Also bounds the audit entries, by weight, that are read for it.
// limits.md: requests
const EVENTS_MAX: usize = 1_000;
/// The objects that an event names. Further ones are only counted.
const EVENT_OBJECTS: usize = 20;

/// Reads the events after a revision, up to the latest one.
pub async fn read_events(
    cx: Context,
    org: Option<OrgCode>,
    after: Revision,
    max: usize,
) -> Result<WatchReply, Error> {
    let view = cx.latest();
    let viewer = cx.viewer().clone();
    let max = max.clamp(1, EVENTS_MAX);
    let org = org.or_else(|| viewer.org().cloned());
    cx.read_audit(move |audit| scan_events(audit, &view, &viewer, org.as_ref(), after, max)).await
}

/// Returns the events after a revision that the viewer may see. The reply's `next` also skips the
/// entries of other orgs.
pub fn scan_events(
    audit: &dyn AuditLog,
    view: &PolicyView,
    viewer: &Viewer,
    org: Option<&OrgCode>,
    after: Revision,
    max: usize,
) -> Result<WatchReply, Error> {
    let from = Revision(after.0.saturating_add(1));
    let page = AuditPage { from, order: Order::Up, max: EVENTS_MAX };

    let mut events = Vec::new();
    let mut next = view.revision;
    let mut scanned = 0;
    for row in audit.about(&subjects_of(org), page)? {
        let row = row?;
        let revision = row.revision;
        if revision > view.revision {
            break;
        }

        scanned += weight(&row);
        let row = if let Some(org) = org { restrict_to_org(row, org) } else { Some(row) };
        events.extend(
            row.and_then(|row| audit_part(viewer, &view.state, row))
                .map(|row| event(&row, &view.state)),
        );

        if events.len() >= max || scanned >= EVENTS_MAX {
            next = revision;
            break;
        }
    }

    // The floor is read last, because a snapshot may have been installed in the meantime.
    let floor = audit.floor()?;
    if floor > from {
        return Ok(WatchReply {
            next: view.revision,
            compacted: Some(floor),
            ..WatchReply::default()
        });
    }

    Ok(WatchReply { events, next, ..WatchReply::default() })
}

fn event(row: &AuditRow, state: &State) -> Event {
    let objects = subjects(written_changes(&row.changes).iter().filter_map(Delta::id));
    Event {
        revision: row.revision,
        at: row.at,
        org: row.org.clone(),
        actor: who(state, &row.actor, &row.actor_label).name.to_string(),
        command: row.command.to_string(),
        reason: row.reason.as_deref().map(str::to_owned),
        objects: objects.iter().take(EVENT_OBJECTS).map(ToString::to_string).collect(),
        objects_total: objects.len() as u64,
    }
}
