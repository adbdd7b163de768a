//! What a viewer sees of one organisation at one revision, and the place that limits the matrix.

use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::slice;
use std::sync::Arc;

use bailiwick_decide::authority::visibility::{Visibility, visible};
use bailiwick_model::group_sets::EffectiveSet;
use bailiwick_model::ids::{ObjectId, OrgCode, StoreCode, UserId};
use bailiwick_model::object::{User, UserType};
use bailiwick_model::place::{Place, cover};
use bailiwick_model::platform::{Module, Platform};
use bailiwick_model::reach::intersection;
use bailiwick_model::report::matrix::query::MatrixQuery;
use bailiwick_model::report::matrix::window::NamedPlace;
use bailiwick_model::state::{OrgState, State};

use super::Viewpoint;
use crate::cancel;

/// The whole organisation, as a list of places. In this module an empty list means nowhere.
pub(super) static EVERYWHERE: [Place; 1] = [Place::Org];

/// Up to this many pairs of places are compared directly, which is faster than building sets.
const DIRECT_COMPARISONS: usize = 32;

pub(super) struct MatrixContext<'a> {
    pub visibility: &'a Visibility<'a>,
    /// The organisation without hidden kinds of objects. Stores and users need `visibility` too.
    pub org: &'a OrgState,
    /// The platform's catalogue without hidden kinds of objects.
    pub platform: &'a Platform,
    /// The unfiltered state, from which access is computed as a check computes it.
    pub full_state: &'a State,
    /// The unfiltered organisation.
    pub full_org: &'a OrgState,
    /// All sub-modules, including hidden ones.
    pub modules: Vec<Module>,
    /// Whether the viewer sees the platform's own record, which lists its endpoints.
    pub sees_platform: bool,
    /// The place that limits the matrix. Never the whole organisation.
    pub place: Option<&'a Place>,
    /// The stores that a selector limits the matrix to, in order.
    pub stores: Option<&'a [StoreCode]>,
    /// The IDs of the only users who need to be read, if that is not all of them.
    users: Option<&'a [Arc<str>]>,
    /// Whether each zone or concept has a store in common with `place`, which is slow to find out.
    crossings: RefCell<BTreeMap<Place, bool>>,
}

impl<'a> MatrixContext<'a> {
    /// Returns `None` if the organisation does not exist or is hidden.
    pub fn new(
        Viewpoint { state, viewer }: Viewpoint<'a>,
        visibility: &'a Visibility<'a>,
        org: &OrgCode,
        query: &'a MatrixQuery,
        stores: Option<&'a [StoreCode]>,
        users: Option<&'a [Arc<str>]>,
    ) -> Option<Self> {
        if !viewer.sees_org(org.as_str()) {
            return None;
        }
        Some(Self {
            visibility,
            org: visibility.state.orgs.get(org)?,
            platform: &visibility.state.platform,
            full_state: state,
            full_org: state.orgs.get(org)?,
            modules: state.orgs.get(org)?.modules(&state.platform),
            sees_platform: visible(viewer, state, &ObjectId::Platform),
            place: query.place.as_ref().filter(|place| **place != Place::Org),
            stores,
            users,
            crossings: RefCell::default(),
        })
    }

    /// Whether a place overlaps the place that limits the matrix.
    pub fn overlaps(&self, other: &Place) -> bool {
        let Some(place) = self.place else { return true };
        match (place, other) {
            (Place::Zone(_), Place::Concept(_)) | (Place::Concept(_), Place::Zone(_)) => {
                let crosses = || {
                    !intersection(self.full_org, slice::from_ref(place), slice::from_ref(other))
                        .is_empty()
                };
                *self.crossings.borrow_mut().entry(other.clone()).or_insert_with(crosses)
            }
            _ => place.covers(self.full_org, other) || other.covers(self.full_org, place),
        }
    }

    /// All users whom the viewer sees.
    pub fn visible_users(&self) -> impl Iterator<Item = &'a User> + use<'a> {
        let org = self.org;
        let visibility = self.visibility;
        let all = org.users.values().map(|user| &**user).inspect(|_| cancel::checkpoint());
        all.filter(move |user| visibility.sees_user(&user.id))
    }

    /// The visible users whom the matrix needs to read.
    pub fn selected_users(&self) -> Vec<&'a User> {
        let Some(ids) = self.users else { return self.visible_users().collect() };
        let org = self.org;
        let selected = ids.iter().filter_map(|id| org.users.get(&**id)).map(|user| &**user);
        selected.filter(|user| self.visibility.sees_user(&user.id)).collect()
    }

    /// Whether the viewer sees any of these users.
    pub fn sees_any(&self, users: Option<&imbl::OrdSet<UserId>>) -> bool {
        users.into_iter().flatten().any(|user| self.visibility.sees_user(user))
    }

    /// Whether any of the places overlaps the place that limits the matrix.
    pub fn overlaps_any(&self, places: &[Place]) -> bool {
        places.iter().any(|place| self.overlaps(place))
    }

    /// The part of an assignment's places that lies within the user's own, or within the place of a
    /// placed membership (UM-2).
    pub fn effective_places(&self, held: EffectiveSet<'a>, user: &'a User) -> Cow<'a, [Place]> {
        let assigned = assigned_places(&held.grant.places);
        let own = held.member_at.map_or_else(|| user_places(user), slice::from_ref);

        if *own == EVERYWHERE || assigned == own {
            Cow::Borrowed(assigned)
        } else if *assigned == EVERYWHERE {
            Cow::Borrowed(own)
        } else if assigned.len() * own.len() <= DIRECT_COMPARISONS
            && assigned.iter().all(|place| cover(own, self.full_org, place))
        {
            Cow::Borrowed(assigned)
        } else {
            Cow::Owned(intersection(self.full_org, assigned, own))
        }
    }

    /// Adds the display name to a place, if the viewer sees the place.
    pub fn name_place(&self, place: &Place) -> NamedPlace {
        let name = match place {
            Place::Org => None,
            Place::Zone(code) => self.org.zones.get(code).map(|zone| &zone.name),
            Place::Concept(code) => self.org.concepts.get(code).map(|concept| &concept.name),
            Place::Store(code) if self.visibility.sees_store(code) => {
                self.org.stores.get(code).map(|store| &store.name)
            }
            Place::Store(_) => None,
        };
        let name = name.map_or(place.code(), |name| name.as_str());
        NamedPlace { place: place.clone(), name: name.to_owned() }
    }
}

/// The places of an assignment, in which an empty list means the whole organisation.
pub(super) fn assigned_places(places: &[Place]) -> &[Place] {
    if places.is_empty() || places.contains(&Place::Org) { &EVERYWHERE } else { places }
}

/// The places at which a user may act.
pub(super) fn user_places(user: &User) -> &[Place] {
    let places = &user.more().places;
    if user.user_type == UserType::Owner || places.contains(&Place::Org) {
        &EVERYWHERE
    } else {
        places
    }
}

/// Keeps the places that satisfy `keep`, without copying a list in which all do.
pub(super) fn retain_places(
    places: Cow<'_, [Place]>,
    keep: impl Fn(&Place) -> bool,
) -> Cow<'_, [Place]> {
    if places.iter().all(&keep) {
        places
    } else {
        places.iter().filter(|place| keep(place)).cloned().collect()
    }
}
