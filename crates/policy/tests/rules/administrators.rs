//! What a user administers, for the oracles of delegation. They judge the code in `authority`, so
//! this module derives its answers from the stored objects and from decisions instead.

use std::iter::successors;

use bailiwick_policy::decide::evaluate;
use bailiwick_policy::decide::request::{Ask, Context, Request, Subject, Verdict};
use bailiwick_policy::model::admin_module::AdminModule;
use bailiwick_policy::object::{User, UserType};
use bailiwick_policy::permission::Action;
use bailiwick_policy::place::Place;
use bailiwick_policy::state::{OrgState, State};

/// An active user of acme, who may also administer nothing.
#[derive(Clone, Copy)]
pub struct Administrator<'a> {
    pub state: &'a State,
    pub org: &'a OrgState,
    pub user: &'a User,
}

impl<'a> Administrator<'a> {
    pub fn find(state: &'a State, user: &str) -> Option<Self> {
        let org = &state.orgs["acme"];
        let user = org.users.get(user).filter(|user| user.active)?;
        Some(Self { state, org, user })
    }

    pub fn is_owner(&self) -> bool {
        self.user.user_type == UserType::Owner
    }

    /// An admin manages the standard users who have places, all within the admin's own (UM-3).
    pub fn manages(&self, other: &User) -> bool {
        let places = &other.more().places;
        let is_within_reach = !places.is_empty() && places.iter().all(|it| self.reaches(it));

        match self.user.user_type {
            UserType::Owner => true,
            UserType::Admin => other.user_type == UserType::Standard && is_within_reach,
            UserType::Standard => false,
        }
    }

    /// Whether the user administers anything at a place.
    pub fn administers(&self, place: &Place) -> bool {
        match self.user.user_type {
            UserType::Owner => true,
            UserType::Admin => self.reaches(place),
            UserType::Standard => self.reaches(place) && self.is_permitted_to_administer(place),
        }
    }

    pub fn administers_anywhere(&self) -> bool {
        let zones = self.org.zones.keys().cloned().map(Place::Zone);
        let concepts = self.org.concepts.keys().cloned().map(Place::Concept);
        let stores = self.org.stores.keys().cloned().map(Place::Store);
        let mut places = zones.chain(concepts).chain(stores).chain([Place::Org]);

        self.user.user_type != UserType::Standard || places.any(|place| self.administers(&place))
    }

    fn reaches(&self, place: &Place) -> bool {
        self.user.more().places.iter().any(|own| contains(self.org, own, place))
    }

    /// Whether a check permits any action on a sub-module that a standard user can hold.
    fn is_permitted_to_administer(&self, place: &Place) -> bool {
        let place = place.to_string();
        let is_permitted = |module: AdminModule, action: Action| {
            let request = Request {
                org: "acme",
                subject: Subject::User(self.user.id.as_str()),
                ask: Ask::Module { module: module.module(), action },
                context: Context { place: Some(&place), ..Context::default() },
            };
            evaluate::decide(self.state, &request).verdict() == Verdict::Permit
        };

        let mut modules = AdminModule::ALL.into_iter().filter(|module| !module.is_reserved());
        modules.any(|module| Action::ALL.into_iter().any(|action| is_permitted(module, action)))
    }
}

/// Whether a user is active and no owner, so that delegation limits their changes.
pub fn is_delegated(state: &State, user: &str) -> bool {
    Administrator::find(state, user).is_some_and(|user| !user.is_owner())
}

/// Whether `inner` is `outer`, or lies below it.
pub fn contains(org: &OrgState, outer: &Place, inner: &Place) -> bool {
    let (zone, concept) = match inner {
        Place::Org => (None, None),
        Place::Zone(code) => (Some(code), None),
        Place::Concept(code) => (None, Some(code)),
        Place::Store(code) => match org.stores.get(code) {
            Some(store) => (store.zone.as_ref(), store.concept.as_ref()),
            None => (None, None),
        },
    };
    let mut zones = successors(zone, |code| org.zones.get(*code)?.parent.as_ref());
    let mut concepts = successors(concept, |code| org.concepts.get(*code)?.parent.as_ref());

    match outer {
        Place::Org => true,
        Place::Zone(code) => zones.any(|zone| zone == code),
        Place::Concept(code) => concepts.any(|concept| concept == code),
        Place::Store(_) => outer == inner,
    }
}
