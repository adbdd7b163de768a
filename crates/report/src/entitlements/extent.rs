//! Compares and combines the places where something is held.
//!
//! Of two sets of obligations, the less strict is the one that [`Obligations::either`] chooses. It
//! need not be a subset of the other.

use std::slice;

use bailiwick_model::place::Place;
use bailiwick_model::reach::intersection;
pub(super) use bailiwick_model::report::entitlements::at_named_place;
use bailiwick_model::request::Obligations;
use bailiwick_model::state::OrgState;

/// A place where something is held, and the obligations of a permit there.
pub(super) type Extent = (Place, Obligations);

/// Keeps the least strict extent at each place. It permits lists if any extent there did.
pub(super) fn best_per_place(mut extents: Vec<Extent>) -> Vec<Extent> {
    extents.sort_by_key(|(place, obligations)| (place.clone(), at_named_place(*obligations)));
    extents.dedup_by(|(place, obligations), (kept_place, kept)| {
        let is_same_place = place == kept_place;
        if is_same_place {
            *kept |= *obligations & Obligations::PLACES;
        }
        is_same_place
    });
    extents
}

/// Adds the `places` obligation to a read below the org: a request without a place is permitted,
/// but limited to where the read is held (AC-22).
pub(super) fn with_list_limit((place, obligations): &Extent, is_read: bool) -> Extent {
    let limit =
        if is_read && *place != Place::Org { Obligations::PLACES } else { Obligations::empty() };
    (place.clone(), *obligations | limit)
}

/// Returns where both are held, with the obligations of both.
pub(super) fn within_both(org: &OrgState, left: &[Extent], right: &[Extent]) -> Vec<Extent> {
    let mut extents = Vec::new();
    for (left_place, of_left) in left {
        for (right_place, of_right) in right {
            let common =
                intersection(org, slice::from_ref(left_place), slice::from_ref(right_place));
            extents.extend(common.into_iter().map(|place| (place, *of_left | *of_right)));
        }
    }
    extents
}
