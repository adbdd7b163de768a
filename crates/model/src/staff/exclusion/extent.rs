//! Where and when a subject violates exclusions. An existing violation is tolerated, but must not
//! grow, so planning compares its extents before and after a change.

use std::collections::BTreeSet;

use super::{Conflict, Exclusions, Holder, Holding, Overlap, Period, TimedPlaces};
use crate::ids::{ObjectId, Tick};
use crate::place::{Bounds, Place, cover};
use crate::place_set::PlaceSet;
use crate::reach::intersection;
use crate::state::OrgState;

/// The extents of one subject's conflicts in one version of an organisation.
pub struct Extents<'a> {
    org: &'a OrgState,
    all: Vec<Extent>,
}

/// Places at which a subject has one member of a conflict, during one period.
struct Extent {
    conflict: Conflict,
    member: ObjectId,
    kind: Kind,
    /// A place belongs to the extent if each of these lists covers it.
    limits: Vec<Vec<Place>>,
    /// The exceptions of a rule, which do not belong to the extent.
    except: Vec<Place>,
    period: Period,
}

/// Where and when a member grants something.
struct Granted {
    places: Vec<Place>,
    except: Vec<Place>,
    bounds: Bounds,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// The member is assigned there, even if that has no effect yet.
    Assigned,
    /// The member gives access there.
    Effective,
}

impl<'a> Extents<'a> {
    pub fn new(org: &'a OrgState, holder: Holder<'_>, exclusions: &Exclusions, now: Tick) -> Self {
        let mut extents = Self { org, all: Vec::new() };
        for overlap in holder.overlaps(org, exclusions, now) {
            let [one, other] = &overlap.holdings;
            for (holding, other) in [(one, other), (other, one)] {
                extents.add_assigned(&overlap, holding, other);
                extents.add_effective(&overlap, holding, other, &holder.places_for(org, holding));
            }
        }
        extents
    }

    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    pub fn has(&self, conflict: &Conflict) -> bool {
        self.all.iter().any(|extent| extent.conflict == *conflict)
    }

    /// The conflicts that are new, or have more places or a longer period than earlier. `moved` are
    /// the places that have got another parent since.
    pub fn grown_since(&self, earlier: &Extents<'_>, moved: &[Place]) -> BTreeSet<Conflict> {
        let mut inner = self.excepted_places(earlier);
        inner.extend_from_slice(moved);

        let grown = self.all.iter().filter(|extent| !self.is_within(extent, earlier, &inner));
        grown.map(|extent| extent.conflict.clone()).collect()
    }

    /// The places that were exceptions earlier, and their stores where a zone crosses a concept.
    fn excepted_places(&self, earlier: &Extents<'_>) -> Vec<Place> {
        let mut places: BTreeSet<&Place> = earlier.all.iter().flat_map(|it| &it.except).collect();
        places.retain(|place| place.is_known(self.org));
        if places.is_empty() {
            return Vec::new();
        }

        let limits = self.all.iter().flat_map(|extent| &extent.limits).flatten();
        let named = PlaceSet::new(self.org, limits.chain(places.iter().copied()));
        let mut all = named.crossing(&named);
        all.extend(places.iter().copied().cloned());
        all
    }

    fn add_assigned(&mut self, overlap: &Overlap<'_>, holding: &Holding<'_>, other: &Holding<'_>) {
        let mut places = explicit(holding.places);
        if overlap.is_by_place {
            let others = explicit(other.places);
            let others = PlaceSet::new(self.org, &others);
            places.retain(|place| others.may_meet(place));
        }

        let mut limits = vec![places];
        limits.extend(holding.member_at.map(|place| vec![place.clone()]));
        self.all.push(Extent {
            conflict: overlap.conflict.clone(),
            member: holding.member.clone(),
            kind: Kind::Assigned,
            limits,
            except: Vec::new(),
            period: overlap.period,
        });
    }

    fn add_effective(
        &mut self,
        overlap: &Overlap<'_>,
        holding: &Holding<'_>,
        other: &Holding<'_>,
        own: &[TimedPlaces],
    ) {
        for granted in granted_places(self.org, holding) {
            for (own_places, own_bounds) in own {
                let period = overlap.period.within(granted.bounds);
                let Some(period) = period.and_then(|period| period.within(*own_bounds)) else {
                    continue;
                };

                let mut limits = vec![granted.places.clone(), own_places.clone()];
                if overlap.is_by_place {
                    limits.push(explicit(other.places));
                    limits.extend(other.member_at.map(|place| vec![place.clone()]));
                }
                self.all.push(Extent {
                    conflict: overlap.conflict.clone(),
                    member: holding.member.clone(),
                    kind: Kind::Effective,
                    limits,
                    except: granted.except.clone(),
                    period,
                });
            }
        }
    }

    /// Whether each place of an extent was in an earlier one, for the whole period. One change can
    /// merge assignments, so several earlier extents may be needed. The `inner` places are checked
    /// separately, because an earlier extent may have covered only their surroundings.
    fn is_within(&self, extent: &Extent, earlier: &Extents<'_>, inner: &[Place]) -> bool {
        // A zone or a concept includes the places that are created in it later.
        let (mut existing, mut created): (Vec<Place>, Vec<Place>) = extent
            .places(self.org, inner)
            .into_iter()
            .partition(|place| place.is_known(earlier.org));

        for old in earlier.all.iter().filter(|old| old.outlasts(extent)) {
            old.remove_covered(earlier.org, &mut existing);
            old.remove_covered(self.org, &mut created);
        }
        existing.is_empty() && created.is_empty()
    }
}

impl Extent {
    /// The largest places of the extent, and those of `inner` that belong to it.
    fn places(&self, org: &OrgState, inner: &[Place]) -> Vec<Place> {
        let mut places = vec![Place::Org];
        for limit in &self.limits {
            places = intersection(org, &places, limit);
        }

        if self.kind == Kind::Effective {
            let inside = inner.iter().filter(|place| cover(&places, org, place));
            let inside: Vec<Place> = inside.cloned().collect();
            places.extend(inside);
        }

        let excepted = PlaceSet::new(org, &self.except);
        places.retain(|place| !excepted.covers(place));
        places
    }

    /// Whether both extents describe the same thing, and this one includes the other's period.
    fn outlasts(&self, other: &Self) -> bool {
        self.conflict == other.conflict
            && self.member == other.member
            && self.kind == other.kind
            && self.period.contains(other.period)
    }

    fn remove_covered(&self, org: &OrgState, places: &mut Vec<Place>) {
        let limits: Vec<PlaceSet<'_>> =
            self.limits.iter().map(|limit| PlaceSet::new(org, limit)).collect();
        let excepted = PlaceSet::new(org, &self.except);
        places.retain(|place| {
            excepted.covers(place) || !limits.iter().all(|limit| limit.covers(place))
        });
    }
}

impl Granted {
    fn new(places: &[Place], except: &[Place], bounds: Bounds) -> Self {
        Self { places: explicit(places), except: except.to_vec(), bounds }
    }
}

/// Where an assignment grants something. For a membership, the group's assignments decide that.
fn granted_places(org: &OrgState, holding: &Holding<'_>) -> Vec<Granted> {
    let ObjectId::UserGroup(_, id) = &holding.member else {
        return vec![Granted::new(holding.places, &[], Bounds::ALWAYS)];
    };

    let assigned = org.places_assigned_to(id).map(|(at, bounds)| Granted::new(at, &[], bounds));
    let rules = org.rules.of_group(id).map(|rule| &rule.terms);
    assigned.chain(rules.map(|it| Granted::new(&it.at, &it.except, it.bounds))).collect()
}

/// An assignment without places holds in the whole organisation.
fn explicit(places: &[Place]) -> Vec<Place> {
    if places.is_empty() { vec![Place::Org] } else { places.to_vec() }
}
