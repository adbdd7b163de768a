//! The rules for the retention of the audit log.

use std::sync::Arc;

use bailiwick_model::audit_retention::{AuditRetention, Floor, Retention};
use bailiwick_model::ids::Tick;
use bailiwick_model::moment::moment;
use bailiwick_model::object::Object;
use bailiwick_model::outcome::{Rejection, RejectionCode};

use super::draft::Draft;

pub(super) fn set(draft: &mut Draft<'_>, days: Option<u32>) -> Result<(), Rejection> {
    if days == Some(0) {
        let message = "the retention must be at least one day";
        return Err(Rejection::new(RejectionCode::BoundsInvalid, message));
    }

    let old = draft.state.retention();
    let new = Retention { days, ..old };
    if new == old {
        return Ok(());
    }

    if let Some(cutoff) = new.cutoff(draft.now()) {
        draft.warn(format!(
            "every organisation's audit log entries from before {} will be deleted permanently, \
             and later ones as they expire: export them first if you need them, and erase former \
             employees first, because an erasure learns their earlier names from these entries",
            moment(cutoff)
        ));
    }
    put(draft, new);
    Ok(())
}

/// Moves the floor, below which audit entries are deleted. `newest` is the time of the last entry
/// below it.
pub(super) fn prune(draft: &mut Draft<'_>, floor: Floor, newest: Tick) -> Result<(), Rejection> {
    let state = draft.state;
    let old = state.retention();

    // An operator may have extended the retention since the leader chose the floor.
    let has_expired = old.cutoff(draft.now()).is_some_and(|cutoff| newest < cutoff);
    let possible = state.oldest_retained().0 + 1..=state.revision.0 + 1;
    if !has_expired || !possible.contains(&floor.revision.0) {
        let message = format!("the entries before revision {} are not due", floor.revision);
        return Err(Rejection::new(RejectionCode::Conflict, message));
    }

    put(draft, Retention { floor: Some(floor), ..old });
    Ok(())
}

fn put(draft: &mut Draft<'_>, value: Retention) {
    let meta = draft.new_meta();
    draft.put(Object::AuditRetention(Arc::new(AuditRetention { value, meta })));
}
