//! Compares the rights of two holders, by place and by time.
//!
//! A recipient can use a right where the place of the grant overlaps one of the recipient's own
//! places, now or after a store is moved. A holder *covers* the grant if, for every such overlap,
//! the holder both acts there and holds the right there for the whole period of the grant. An
//! overlap lies within both of its places, so each of the two conditions may be met at either.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use bailiwick_model::ids::Tick;
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::place_set::PlaceSet;

use super::holder::{Grant, Holder, ListId, PlaceList, Right};

/// The search stops after this much excess for one recipient. One item already rejects the plan;
/// the rest only adds to the rejection's examples and count.
const EXCESS_MAX: usize = 100;

/// Describes the rights of `recipient` that are covered neither by `giver` nor by the recipient's
/// earlier rights. `previous` builds those, and is called only if the giver's rights fall short.
/// A user with placed memberships consists of several holders, any of which can cover a grant.
pub(super) fn find_excess<'p>(
    giver: &[Holder<'_>],
    recipient: &Holder<'_>,
    previous: impl FnOnce() -> Vec<Holder<'p>>,
    now: Tick,
) -> Vec<String> {
    // Usually the giver's rights cover everything.
    let mut coverages = Vec::from_iter(giver.iter().map(|it| Coverage::new(it, recipient, now)));
    let mut grants = recipient.unexpired_grants(now);
    if grants.all(|(right, grant)| uncovered_by_all(&mut coverages, right, grant).is_empty()) {
        return Vec::new();
    }

    // Otherwise, what the recipient already held is no gain.
    let previous = previous();
    let holders = previous.iter().chain(giver);
    let mut coverages = Vec::from_iter(holders.map(|it| Coverage::new(it, recipient, now)));

    let mut excess = Vec::new();
    for (right, grant) in recipient.unexpired_grants(now) {
        let gained = uncovered_by_all(&mut coverages, right, grant);
        for place in gained.into_iter().filter_map(|index| grant.list.places.get(index)) {
            for overlap in overlaps(recipient, place) {
                excess.push(right.describe_at(recipient.org(), overlap));
                if excess.len() == EXCESS_MAX {
                    return excess;
                }
            }
        }
    }
    excess
}

/// Returns the indexes of the places of `grant` that no holder covers.
fn uncovered_by_all(coverages: &mut [Coverage<'_>], right: &Right, grant: Grant<'_>) -> Vec<usize> {
    let all = Vec::from_iter(coverages.iter_mut().map(|it| it.uncovered(right, grant)));
    let Some(fewest) = all.iter().min_by_key(|uncovered| uncovered.len()) else {
        return (0..grant.list.places.len()).collect();
    };
    fewest.iter().copied().filter(|index| all.iter().all(|it| it.contains(index))).collect()
}

/// Names each overlap of `granted` with one of the recipient's own places: by the own place if it
/// lies within `granted`, and otherwise by `granted`.
fn overlaps<'a>(recipient: &'a Holder<'a>, granted: &'a Place) -> impl Iterator<Item = &'a Place> {
    let area = PlaceSet::new(recipient.org(), [granted]);
    recipient.own_places.iter().filter_map(move |own| {
        if area.covers(own) {
            Some(own)
        } else if area.may_come_to_meet(own) {
            Some(granted)
        } else {
            None
        }
    })
}

/// Determines which grants of one recipient a holder covers.
struct Coverage<'a> {
    holder: &'a Holder<'a>,
    /// The holder's own places, unless some of them are temporary.
    reach: PlaceSet<'a>,
    recipient: &'a Holder<'a>,
    now: Tick,
    /// Results of [`uncovered_places`]. The rights of a bundle mostly have the same key.
    cache: BTreeMap<CacheKey, BTreeSet<usize>>,
}

/// The arguments of [`uncovered_places`] that vary within one [`Coverage`].
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct CacheKey {
    /// Lists of the holder.
    held: Vec<ListId>,
    /// A list of the recipient.
    granted: ListId,
    /// The period of the grant, if the holder's own places depend on it.
    period: Option<Bounds>,
}

impl<'a> Coverage<'a> {
    fn new(holder: &'a Holder<'a>, recipient: &'a Holder<'a>, now: Tick) -> Self {
        let reach = PlaceSet::new(holder.org(), holder.own_places.iter());
        Self { holder, reach, recipient, now, cache: BTreeMap::new() }
    }

    /// Returns the indexes of the places of `grant`, one of the recipient's, that are not covered.
    fn uncovered(&mut self, right: &Right, grant: Grant<'_>) -> &BTreeSet<usize> {
        let lists = self.holder.lists_lasting(right, grant.bounds, self.now);
        let period = self.holder.has_temporary_places().then_some(grant.bounds);
        let held = lists.iter().map(|list| list.id).collect();
        let key = CacheKey { held, granted: grant.list.id, period };

        self.cache.entry(key).or_insert_with(|| {
            let held = PlaceSet::new(self.holder.org(), lists.iter().flat_map(|list| list.places));
            let lasting = period.map(|period| {
                PlaceSet::new(self.holder.org(), self.holder.places_lasting(period, self.now))
            });
            let reach = lasting.as_ref().unwrap_or(&self.reach);
            uncovered_places(reach, &held, self.recipient, grant.list)
        })
    }
}

/// Returns the indexes of the `granted` places that are not covered by a holder who acts in
/// `reach` and holds the right in `held`.
fn uncovered_places(
    reach: &PlaceSet<'_>,
    held: &PlaceSet<'_>,
    recipient: &Holder<'_>,
    granted: PlaceList<'_>,
) -> BTreeSet<usize> {
    let not_reached = LazyCell::new(|| own_places_where(recipient, |own| !reach.covers(own)));
    let not_held = LazyCell::new(|| own_places_where(recipient, |own| !held.covers(own)));

    let mut uncovered = BTreeSet::new();
    for (index, place) in granted.places.iter().enumerate() {
        // A condition fails if it is met neither at the granted place nor at an own place of the
        // recipient that overlaps it.
        let lacks_reach = !reach.covers(place) && not_reached.may_come_to_meet(place);
        let lacks_right = !held.covers(place) && not_held.may_come_to_meet(place);
        if lacks_reach || lacks_right {
            uncovered.insert(index);
        }
    }
    uncovered
}

fn own_places_where<'a>(
    holder: &'a Holder<'a>,
    condition: impl Fn(&Place) -> bool,
) -> PlaceSet<'a> {
    PlaceSet::new(holder.org(), holder.own_places.iter().filter(|place| condition(place)))
}
