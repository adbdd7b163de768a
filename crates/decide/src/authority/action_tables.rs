//! Only owners change the limits in action tables (UM-4). `attachments` guards the tables
//! themselves. This file guards the other objects that decide whether a table applies, and when.

use bailiwick_model::action_table::STAND_IN_PREFIX;
use bailiwick_model::ids::{EntityId, ObjectId};
use bailiwick_model::object::{Delta, Object};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::OrgState;

use super::rights::AdminRights;

/// Checks the plan of a user other than an owner. `new` is their organisation after the plan.
pub(super) fn check(
    rights: &AdminRights<'_>,
    new: &OrgState,
    changes: &[Delta],
) -> Result<(), Rejection> {
    check_entities(rights, new, changes)?;
    check_time_zones(rights.org, new, changes)
}

fn check_entities(
    rights: &AdminRights<'_>,
    new: &OrgState,
    changes: &[Delta],
) -> Result<(), Rejection> {
    for id in changes.iter().filter_map(Delta::id) {
        if let ObjectId::Entity(_, entity) = &id
            && let Some(kind) = type_with_other_table(rights.org, new, entity)
        {
            return Err(rights.owner_required(&format!(
                "creating or removing `{id}` changes which action table applies to `{kind}`, so it"
            )));
        }
    }
    Ok(())
}

/// The resource type that has another table after an entity is created or removed. Removing an
/// entity removes its table, and creating one hides the table of its stand-in.
fn type_with_other_table<'a>(
    old: &OrgState,
    new: &OrgState,
    entity: &'a EntityId,
) -> Option<&'a str> {
    let stands_in_for = entity.as_str().strip_prefix(STAND_IN_PREFIX);
    let mut types = stands_in_for.into_iter().chain([entity.as_str()]);
    types.find(|kind| old.table_for(kind) != new.table_for(kind))
}

fn check_time_zones(old: &OrgState, new: &OrgState, changes: &[Delta]) -> Result<(), Rejection> {
    let mut stores = changes.iter().filter(|it| may_change_time_zone(old, new, it)).peekable();
    if stores.peek().is_none() || !old.tables().any(|(_, table)| table.reads_time()) {
        return Ok(());
    }

    let message = "an action table has opening hours, so changing the time zone of a store, or \
                   undoing its creation or removal, requires an owner";
    Rejection::new(RejectionCode::OwnerOnly, message).if_any(stores.filter_map(Delta::id))
}

/// Whether a store code gets another time zone, or can get one afterwards.
pub(super) fn may_change_time_zone(old: &OrgState, new: &OrgState, change: &Delta) -> bool {
    match (&change.before, &change.after) {
        (Some(_), Some(Object::Store(store))) => {
            old.time_zone(store.code.as_str()) != new.time_zone(store.code.as_str())
        }
        _other => recycles_store_code(old, new, change),
    }
}

/// Whether an undo frees the code of a store or uses it again. Its sender then chooses the contents
/// of the store.
pub(super) fn recycles_store_code(old: &OrgState, new: &OrgState, change: &Delta) -> bool {
    let Some(id @ ObjectId::Store(..)) = change.id() else { return false };

    match (&change.before, &change.after) {
        (Some(_), Some(_)) => false,
        (None, _) => old.is_retired(&id),
        (Some(_), None) => !new.is_retired(&id),
    }
}
