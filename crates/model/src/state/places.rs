//! Finds users by place, without reading the organisation's other users.
//!
//! A user holds nothing beyond their own places and those of their placed memberships (UM-2), so
//! these lookups give the candidates for any question about a place. They include suspended users,
//! and periods that start later.

use std::collections::BTreeSet;
use std::ops::Bound;
use std::sync::Arc;

use imbl::OrdSet;

use super::OrgState;
use crate::ids::{StoreCode, UserId};
use crate::object::{User, UserType};
use crate::place::Place;

impl OrgState {
    /// The users who may act at a place or in a part of it, ordered by ID: those with an own place
    /// or a placed membership that [may meet](Place::may_meet) it. For a store, that is the store
    /// itself, a zone or a concept above it, or the org.
    pub fn users_at(&self, place: &Place) -> Vec<&Arc<User>> {
        if let Place::Store(store) = place {
            return self.users_with_places(&self.places_covering(store));
        }

        let own = self.place_users.keys().chain(self.attachments.temporary_users.keys());
        let named = own.chain(self.attachments.memberships.by_place.keys());
        self.users_with_places(named.filter(|named| named.may_meet(self, place)))
    }

    /// The users whose present places cover a store, ordered by ID from `start`. It reads only as
    /// many as the caller takes, so a later page costs no more than the first.
    pub fn users_at_store<'a>(
        &'a self,
        code: &StoreCode,
        start: Bound<&str>,
    ) -> impl Iterator<Item = &'a Arc<User>> + use<'a> {
        let places = self.places_covering(code);
        let lists: Vec<&OrdSet<UserId>> =
            places.iter().filter_map(|place| self.place_users.get(place)).collect();

        let first = first_id(&lists, start);
        std::iter::successors(first, move |last| first_id(&lists, Bound::Excluded(last.as_str())))
            .filter_map(move |id| self.users.get(id))
    }

    /// The users whose own places or placed memberships name any of these, ordered by ID. The
    /// trees are ignored. An owner's only place is the org.
    pub fn users_with_places<'a>(
        &self,
        places: impl IntoIterator<Item = &'a Place>,
    ) -> Vec<&Arc<User>> {
        let mut ids = BTreeSet::<&UserId>::new();
        for place in places {
            ids.extend(self.place_users.get(place).into_iter().flatten());

            let temporary = self.attachments.temporary_users.get(place).into_iter().flatten();
            let placed = self.attachments.placed_at(place);
            ids.extend(temporary.chain(placed).filter(|id| !self.is_owner(id)));
        }

        ids.into_iter().filter_map(|id| self.users.get(id)).collect()
    }

    /// The owners, suspended ones too, ordered by ID.
    pub fn owners(&self) -> impl Iterator<Item = &Arc<User>> {
        let ids = self.place_users.get(&Place::Org).into_iter().flatten();
        ids.filter_map(|id| self.users.get(id)).filter(|user| user.user_type == UserType::Owner)
    }

    /// A store, the zones and concepts above it, and the org.
    fn places_covering(&self, code: &StoreCode) -> Vec<Place> {
        let mut places = vec![Place::Org, Place::Store(code.clone())];
        if let Some(store) = self.stores.get(code) {
            places.extend(self.zones_above(store.zone.as_ref()).cloned().map(Place::Zone));
            places.extend(self.concepts_above(store.concept.as_ref()).cloned().map(Place::Concept));
        }
        places
    }

    fn is_owner(&self, id: &UserId) -> bool {
        self.users.get(id).is_some_and(|user| user.user_type == UserType::Owner)
    }
}

/// The smallest ID from `start` in any of the lists.
fn first_id<'a>(lists: &[&'a OrdSet<UserId>], start: Bound<&str>) -> Option<&'a UserId> {
    let range: (Bound<&str>, Bound<&str>) = (start, Bound::Unbounded);
    lists.iter().copied().filter_map(|ids| ids.range::<_, str>(range).next()).min()
}

/// The places under which a user is indexed.
pub(super) fn own_places(user: &User) -> &[Place] {
    static EVERYWHERE: [Place; 1] = [Place::Org];
    match user.user_type {
        UserType::Owner => &EVERYWHERE,
        UserType::Admin | UserType::Standard => &user.more().places,
    }
}
