//! The time zones that a store may get. An undo restores any that a store has had.

use bailiwick_model::condition::check_time_zone;
use bailiwick_model::ids::StoreCode;
use bailiwick_model::object::{Delta, Object};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::{OrgState, State};

/// Fails if a time zone is unknown or misleading, unless the store has it already.
pub(crate) fn check(
    state: &State,
    org: &OrgState,
    store: &StoreCode,
    zone: &str,
) -> Result<(), String> {
    if state.replays_version_1() || org.time_zone(store.as_str()) == Some(zone) {
        return Ok(());
    }
    check_time_zone(zone)
}

/// Checks the stores that a policy file changes.
pub(crate) fn check_changes(
    state: &State,
    org: &OrgState,
    changes: &[Delta],
) -> Result<(), Rejection> {
    for change in changes {
        let Some(Object::Store(store)) = &change.after else { continue };
        let Some(zone) = store.details.as_ref().and_then(|it| it.time_zone.as_deref()) else {
            continue;
        };

        check(state, org, &store.code, zone).map_err(|cause| {
            let message = format!("store `{}`: {cause}", store.code);
            Rejection::new(RejectionCode::TimeZoneInvalid, message)
        })?;
    }
    Ok(())
}
