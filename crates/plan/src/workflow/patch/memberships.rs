//! Merges the placed memberships of a user, and the `may-assign` of a user group.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_model::ids::UserGroupId;
use bailiwick_model::memberships::{PlacedMembership, PlacedMemberships};
use bailiwick_model::object::{AttachmentValue, Object};
use bailiwick_model::place::{Bounds, Place};

use super::merge::{self, Conflict, Versions};

/// Merges the periods of each group at each place as a whole. `None` if no membership remains.
pub(super) fn placed(
    versions: Versions<Option<&Object>>,
) -> Result<Option<AttachmentValue>, Conflict> {
    let mut all = PlacedMemberships::new();
    for ((group, place), periods) in merge::by_id(&versions.map(periods_by_key))? {
        for bounds in periods {
            all.insert(PlacedMembership { group: group.clone(), place: place.clone(), bounds });
        }
    }
    Ok((!all.is_empty()).then_some(AttachmentValue::PlacedMemberships(all)))
}

/// Merges the targets one by one. `None` if none remains.
pub(super) fn may_assign(versions: Versions<Option<&Object>>) -> Option<AttachmentValue> {
    let targets = versions.map(|object| match value(object) {
        Some(AttachmentValue::MayAssign(all)) => Vec::from_iter(all.iter().cloned()),
        _other => Vec::new(),
    });
    let all = BTreeSet::from_iter(targets.as_ref().items(Vec::as_slice));
    (!all.is_empty()).then_some(AttachmentValue::MayAssign(all))
}

/// The placed memberships in a stored object. Empty unless it is an attachment of them.
pub(super) fn periods_by_key(
    object: Option<&Object>,
) -> BTreeMap<(&UserGroupId, &Place), Vec<Bounds>> {
    let mut periods: BTreeMap<_, Vec<Bounds>> = BTreeMap::new();
    if let Some(AttachmentValue::PlacedMemberships(all)) = value(object) {
        for PlacedMembership { group, place, bounds } in all {
            periods.entry((group, place)).or_default().push(*bounds);
        }
    }
    periods
}

fn value(object: Option<&Object>) -> Option<&AttachmentValue> {
    Some(&object?.attachment()?.value)
}
