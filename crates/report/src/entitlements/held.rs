//! What one subject holds, and the entitlements that follow from it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_model::ids::{PrivilegeId, ScopeId};
use bailiwick_model::object::Group;
use bailiwick_model::permission::{ADMINISTRATION, Action};
use bailiwick_model::place::Place;
use bailiwick_model::platform::ScopeLevel;
use bailiwick_model::report::entitlements::{Entitlement, What, covers};
use bailiwick_model::request::Obligations;
use bailiwick_model::state::{OrgState, State};

use super::extent::{Extent, best_per_place, with_list_limit};

mod calls;
mod collect;

/// What a user or an application holds at the state's time. Used to find out what that permits.
pub struct Held<'a> {
    state: &'a State,
    org: &'a OrgState,
    /// Whether the subject is an owner, who holds everything.
    pub is_owner: bool,
    is_application: bool,
    extents: BTreeMap<What, Vec<Extent>>,
    privileges: BTreeSet<&'a PrivilegeId>,
    /// The places where the privileges hold.
    own_places: Vec<Place>,
    group: Option<&'a Arc<Group>>,
}

impl Held<'_> {
    fn extents(&self, what: &What) -> &[Extent] {
        self.extents.get(what).map_or(&[], Vec::as_slice)
    }

    /// Returns where a scope is held, whichever entity and level it has.
    pub(crate) fn extents_of_scope(&self, scope: &ScopeId) -> &[Extent] {
        let first = self.extents.range(What::Scope(scope.clone(), None, None)..).next();
        first
            .filter(|(what, _)| matches!(what, What::Scope(of, ..) if of == scope))
            .map_or(&[], |(_, extents)| extents)
    }

    /// Returns everything that is held, apart from endpoints.
    pub fn facts(&self) -> BTreeSet<Entitlement> {
        let mut facts = Vec::new();
        for (what, extents) in &self.extents {
            let extents = extents.iter().map(|extent| with_list_limit(extent, is_read(what)));
            facts.extend(self.entitlements_for(what, extents.collect()));
        }
        BTreeSet::from_iter(facts)
    }

    /// Whether something can be done at a place: at a closed one, only administration can.
    fn is_open(&self, what: &What, place: &Place) -> bool {
        let is_gone = matches!(place, Place::Store(code) if !self.org.stores.contains_key(code));
        if administers(what) { !is_gone } else { self.org.is_place_open(place) }
    }

    /// Returns what is held at a place, including what is held at places that cover it.
    pub fn facts_at(&self, place: &Place) -> impl Iterator<Item = Entitlement> {
        self.extents.iter().filter(|(what, _)| self.is_open(what, place)).filter_map(
            move |(what, extents)| {
                let covering = extents.iter().filter(|(of, _)| of.covers(self.org, place));
                let obligations = covering.map(|(_, obligations)| *obligations).min()?;
                Some(Entitlement::new(what.clone(), place.clone(), obligations))
            },
        )
    }

    /// Returns an entitlement for each extent that can decide a request. Omits extents that another
    /// one covers, and closed places, except for administration.
    fn entitlements_for(&self, what: &What, extents: Vec<Extent>) -> Vec<Entitlement> {
        let extents = best_per_place(extents);

        // A store covers no other place.
        let wide =
            Vec::from_iter(extents.iter().filter(|(place, _)| !matches!(place, Place::Store(_))));

        let mut entitlements = Vec::new();
        for (place, obligations) in &extents {
            let is_covered = wide.iter().any(|(outer, of_outer)| {
                outer != place && covers(self.org, (outer, *of_outer), (place, *obligations))
            });
            // An administrative list is permitted even if its place no longer exists.
            let is_usable = self.is_open(what, place)
                || (administers(what) && obligations.contains(Obligations::PLACES));

            if is_usable && !is_covered {
                entitlements.push(Entitlement::new(what.clone(), place.clone(), *obligations));
            }
        }
        entitlements
    }
}

/// Whether a right is about administering the policy. An owner's right to everything is not listed.
pub(crate) fn administers(what: &What) -> bool {
    match what {
        What::Permission(permission) => permission.module.as_str().starts_with(ADMINISTRATION),
        What::StandardUsers | What::Node(_) => what.manages_users(),
        What::Everything | What::Scope(..) | What::Endpoint(_) => false,
    }
}

fn is_read(what: &What) -> bool {
    match what {
        What::Scope(_, _, level) => matches!(level, Some(ScopeLevel::Read | ScopeLevel::ReadOwn)),
        What::Permission(permission) => permission.action == Action::View,
        What::Node(_) => !what.manages_users(),
        What::Everything | What::Endpoint(_) | What::StandardUsers => false,
    }
}
