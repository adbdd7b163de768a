//! A user's placed memberships in a document. They have their own field, `groups-at`, so that
//! applying `groups` keeps loans.

use std::collections::BTreeMap;

use bailiwick_model::ids::{UserGroupId, UserId};
use bailiwick_model::memberships::{PlacedMembership, PlacedMemberships};
use bailiwick_model::place::{Bounds, Place};

use super::parts::AssignedPart;
use super::{BadDocument, bad};

/// One entry for each group and period, with all its places.
pub(super) fn placed_parts(memberships: &PlacedMemberships) -> Vec<AssignedPart> {
    let mut places: BTreeMap<(&UserGroupId, Bounds), Vec<Place>> = BTreeMap::new();
    for PlacedMembership { group, place, bounds } in memberships {
        places.entry((group, *bounds)).or_default().push(place.clone());
    }

    let entries = places.into_iter();
    entries.map(|((group, bounds), at)| AssignedPart::new(group.as_str(), &at, bounds)).collect()
}

pub(super) fn placed_memberships(
    user: &UserId,
    parts: &[AssignedPart],
) -> Result<PlacedMemberships, BadDocument> {
    let mut memberships = PlacedMemberships::new();
    for (index, part) in parts.iter().enumerate() {
        let path = || format!("users.{user}.groups-at.{index}");
        let group: UserGroupId = part.id.parse().map_err(|why| bad(path(), why))?;
        let Some(places) = part.at.clone().filter(|places| !places.is_empty()) else {
            let cause = "`at` is required: list places, or move the entry to `groups`, which \
                         hold at the user's own places";
            return Err(bad(path(), cause));
        };

        let bounds = part.bounds();
        for place in places {
            memberships.insert(PlacedMembership { group: group.clone(), place, bounds });
        }
    }
    Ok(memberships)
}
