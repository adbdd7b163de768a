//! Finds the places that move in the trees, and the users for whom that can matter.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_model::ids::{StoreCode, UserGroupId, UserId};
use bailiwick_model::object::{Delta, Object, User, UserType};
use bailiwick_model::place::Place;
use bailiwick_model::reach::Reach;
use bailiwick_model::request::Subject;
use bailiwick_model::state::OrgState;

use super::covering::places_covering;

/// The places that lie in other zones or concepts after a change.
pub struct Moves {
    moved: BTreeSet<Place>,
    /// The moved places that each place covers, before or after the change.
    covered: BTreeMap<Place, Vec<Place>>,
    /// The places that cover one that moves, opens or closes.
    surrounding: BTreeSet<Place>,
    /// Those of `surrounding` that grow or shrink.
    resized: BTreeSet<Place>,
}

impl Moves {
    /// Finds the moved places, given the organisation before and after the changes. `surrounding`
    /// and `resized` stay empty until [`Self::find_resized`] is called.
    pub fn new(orgs: [&OrgState; 2], changes: &[&Delta]) -> Self {
        let roots = changed_places(changes).filter(|place| has_moved(orgs, place));
        let mut moved = with_descendants(orgs, roots);
        // A place that is created, removed, opened or closed is reported as a place instead.
        moved.retain(|place| !opens_or_closes(orgs, place));

        let mut covered: BTreeMap<Place, Vec<Place>> = BTreeMap::new();
        for place in &moved {
            let [was, is] = orgs.map(|org| places_covering(org, place));
            for outer in was.union(&is) {
                covered.entry(outer.clone()).or_default().push(place.clone());
            }
        }
        Self { moved, covered, surrounding: BTreeSet::new(), resized: BTreeSet::new() }
    }

    /// Finds the places that grow or shrink because others move, open or close. Until then, the
    /// moves affect no user and no rule.
    pub fn find_resized(&mut self, orgs: [&OrgState; 2], changes: &[&Delta]) {
        for place in moved_opened_or_closed(orgs, changes) {
            let [was, is] = orgs.map(|org| places_covering(org, &place));
            self.surrounding.extend(was.union(&is).cloned());
            if opens_or_closes(orgs, &place) {
                self.resized.extend(was.union(&is).cloned());
            } else {
                self.resized.extend(was.symmetric_difference(&is).cloned());
            }
        }
        // What is held in the whole org is one entitlement, whichever places the org has.
        self.resized.remove(&Place::Org);
    }

    pub fn is_empty(&self) -> bool {
        self.moved.is_empty()
    }

    pub fn contains(&self, place: &Place) -> bool {
        self.moved.contains(place)
    }

    /// Whether a place covers a moved one, before or after the change.
    pub fn has_any_in(&self, place: &Place) -> bool {
        self.covered.contains_key(place)
    }

    pub fn resizes(&self, place: &Place) -> bool {
        self.resized.contains(place)
    }

    pub fn surrounding(&self) -> &BTreeSet<Place> {
        &self.surrounding
    }

    pub fn stores(&self) -> impl Iterator<Item = &StoreCode> {
        self.moved.iter().filter_map(|place| match place {
            Place::Store(code) => Some(code),
            Place::Org | Place::Zone(_) | Place::Concept(_) => None,
        })
    }

    /// Returns the moved places at which a subject may act, before or after the change (UM-2).
    pub fn within_reach(&self, orgs: [&OrgState; 2], subject: Subject<'_>) -> BTreeSet<Place> {
        let Subject::User(id) = subject else { return self.moved.clone() };

        let mut places = BTreeSet::new();
        for org in orgs {
            let Some(user) = org.users.get(id) else { continue };
            let Reach::At(own) = Reach::of_user(user) else { return self.moved.clone() };
            let placed = org.memberships_of(user).filter_map(|membership| membership.place);
            let covered = own.iter().chain(placed).filter_map(|place| self.covered.get(place));
            places.extend(covered.flatten().cloned());
        }
        places
    }

    /// Returns the users whose entitlements, apart from rules, can change because places move, open
    /// or close. They may act at such a place, and their own places or their assignments name a
    /// place that grows or shrinks.
    ///
    /// Only the assignments after the change are read, because a user whose assignments change is
    /// compared in any case.
    pub fn affected_users(&self, org: &OrgState) -> Vec<UserId> {
        let mut users = org.users_with_places(&self.surrounding);
        users.retain(|user| user.user_type != UserType::Owner);
        users_naming(org, users, &self.resized)
    }
}

/// Returns the users whose own places or assignments name a suspended place that opens again.
pub fn users_at_reopened_places(orgs: [&OrgState; 2], changes: &[&Delta]) -> BTreeSet<UserId> {
    let [old, new] = orgs;
    let roots = changed_places(changes).filter(|place| {
        place.is_known(old) && !old.is_place_open(place) && new.is_place_open(place)
    });
    let reopened = with_descendants(orgs, roots);
    if reopened.is_empty() {
        return BTreeSet::new();
    }

    BTreeSet::from_iter(users_naming(new, new.users.values(), &reopened))
}

/// Returns the zones and concepts that stay open, but get their first closed store. A permit that
/// named such a place names its open stores from then on (AC-22).
pub fn newly_expanded_places(orgs: [&OrgState; 2], changes: &[&Delta]) -> BTreeSet<Place> {
    let [old, new] = orgs;

    // An owner's permits are never limited to places.
    if old.users.values().all(|user| user.user_type == UserType::Owner) {
        return BTreeSet::new();
    }

    let closed_stores = moved_opened_or_closed(orgs, changes).into_iter().filter(|place| {
        matches!(place, Place::Store(_)) && place.is_known(new) && !new.is_place_open(place)
    });
    let mut places = BTreeSet::from_iter(closed_stores.flat_map(|it| places_covering(new, &it)));

    let was_open = |store: StoreCode| old.is_place_open(&Place::Store(store));
    places.retain(|place| {
        matches!(place, Place::Zone(_) | Place::Concept(_))
            && orgs.iter().all(|org| place.is_known(org) && org.is_place_open(place))
            && old.stores_in(place).into_iter().all(was_open)
    });
    places
}

/// The places that move, open or close, and all that lie in them.
fn moved_opened_or_closed(orgs: [&OrgState; 2], changes: &[&Delta]) -> BTreeSet<Place> {
    let roots = changed_places(changes)
        .filter(|place| has_moved(orgs, place) || opens_or_closes(orgs, place));
    with_descendants(orgs, roots)
}

/// Selects the users whose own places, assignments or user groups name any of these places.
fn users_naming<'a>(
    org: &OrgState,
    users: impl IntoIterator<Item = &'a Arc<User>>,
    places: &BTreeSet<Place>,
) -> Vec<UserId> {
    let groups = groups_naming(org, places);
    let selected = users.into_iter().filter(|user| {
        names_any(org, user, places)
            || org.memberships_of(user).any(|membership| groups.contains(membership.group))
    });
    selected.map(|user| user.id.clone()).collect()
}

/// The user groups that have an access control or a permission set at any of these places.
fn groups_naming(org: &OrgState, places: &BTreeSet<Place>) -> BTreeSet<UserGroupId> {
    let mut groups = BTreeSet::new();
    for group in org.user_groups.values() {
        let of_controls = group.controls.iter().flat_map(|grant| &grant.places);
        let of_sets = org.attachments.group_sets(&group.id).iter().flat_map(|grant| &grant.places);
        if of_controls.chain(of_sets).any(|place| places.contains(place)) {
            groups.insert(group.id.clone());
        }
    }
    groups
}

/// Whether a user's own places, placed memberships or direct permission sets name any of these
/// places, now or later.
fn names_any(org: &OrgState, user: &User, places: &BTreeSet<Place>) -> bool {
    let more = user.more();
    let temporary = org.temporary_places(&user.id).iter().map(|temporary| &temporary.place);
    let of_sets = more.sets.iter().flat_map(|grant| &grant.places);
    let placed = org.memberships_of(user).filter_map(|membership| membership.place);
    more.places
        .iter()
        .chain(temporary)
        .chain(placed)
        .chain(of_sets)
        .any(|place| places.contains(place))
}

fn changed_places(changes: &[&Delta]) -> impl Iterator<Item = Place> {
    changes.iter().filter_map(|change| match change.object()? {
        Object::Zone(zone) => Some(Place::Zone(zone.code.clone())),
        Object::Concept(concept) => Some(Place::Concept(concept.code.clone())),
        Object::Store(store) => Some(Place::Store(store.code.clone())),
        _other => None,
    })
}

/// The places, and all that lie in them before or after the change.
fn with_descendants(orgs: [&OrgState; 2], roots: impl Iterator<Item = Place>) -> BTreeSet<Place> {
    let mut places = BTreeSet::new();
    for root in roots {
        for org in orgs {
            places.extend(org.stores_in(&root).into_iter().map(Place::Store));
            match &root {
                Place::Zone(code) => {
                    places.extend(org.zones_below(code).into_iter().map(Place::Zone));
                }
                Place::Concept(code) => {
                    places.extend(org.concepts_below(code).into_iter().map(Place::Concept));
                }
                Place::Org | Place::Store(_) => {}
            }
        }
    }
    places
}

fn has_moved([old, new]: [&OrgState; 2], place: &Place) -> bool {
    places_covering(old, place) != places_covering(new, place)
}

/// Whether a place is created, removed, opened or closed.
fn opens_or_closes([old, new]: [&OrgState; 2], place: &Place) -> bool {
    let is_open = |org: &OrgState| place.is_known(org).then(|| org.is_place_open(place));
    is_open(old) != is_open(new)
}
