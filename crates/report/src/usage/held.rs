//! The grants that one object holds or contains, under the names of their usage marks.

use std::collections::BTreeSet;

use bailiwick_model::ids::{ObjectId, UserGroupId};
use bailiwick_model::object::{Application, User, UserType};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::report::usage::Used;
use bailiwick_model::scopes;
use bailiwick_model::state::{OrgState, State};

use super::listed::{permissions_of, rights_of, scopes_of};

/// A grant with the period and a place for which it is given, although its mark covers them all.
pub type Term = (Used, Bounds, Option<Place>);

/// Returns the grants of a user, an application or a bundle. An application's access group is
/// omitted, because the recorded calls say more about it.
pub fn held_by(state: &State, org: &OrgState, id: &ObjectId) -> BTreeSet<Term> {
    let terms = match id {
        ObjectId::User(_, id) => org.users.get(id).map(|user| of_user(org, user)),
        ObjectId::Application(_, id) => org.applications.get(id).map(|it| of_application(org, it)),
        ObjectId::UserGroup(_, id) => Some(of_user_group(org, id)),
        ObjectId::Control(_, id) => Some(unlimited(scopes_of(state, org, id))),
        ObjectId::Set(_, id) => Some(unlimited(permissions_of(state, org, id))),
        ObjectId::Role(_, id) => Some(unlimited(rights_of(state, org, id))),
        _no_grants => None,
    };
    terms.into_iter().flatten().collect()
}

fn unlimited(grants: impl IntoIterator<Item = Used>) -> Vec<Term> {
    grants.into_iter().map(|grant| (grant, Bounds::ALWAYS, None)).collect()
}

fn of_user(org: &OrgState, user: &User) -> Vec<Term> {
    let id = || user.id.clone();
    let mut terms = unlimited((user.user_type == UserType::Owner).then(|| Used::Owner(id())));

    for it in org.memberships_of(user) {
        terms.push((Used::Membership(id(), it.group.clone()), it.bounds, it.place.cloned()));
    }
    for it in &user.more().sets {
        for place in places_of(&it.places) {
            terms.push((Used::Set(id(), it.set.clone(), place.clone()), it.bounds, None));
        }
    }
    for it in &user.more().roles {
        terms.push((Used::UserRole(id(), it.role.clone()), it.bounds, None));
    }
    terms
}

fn of_application(org: &OrgState, application: &Application) -> Vec<Term> {
    let id = || application.id.clone();
    let held = application.scopes.iter().map(|scope| scopes::canonical(org, scope));
    let mut terms = unlimited(held.map(|scope| Used::ApplicationScope(id(), scope)));

    for it in application.roles.iter() {
        terms.push((Used::ApplicationRole(id(), it.role.clone()), it.bounds, None));
    }
    terms
}

fn of_user_group(org: &OrgState, id: &UserGroupId) -> Vec<Term> {
    let mut terms = Vec::new();
    for it in org.user_groups.get(id).into_iter().flat_map(|group| group.controls.iter()) {
        for place in places_of(&it.places) {
            let grant = Used::Control(id.clone(), it.control.clone());
            terms.push((grant, it.bounds, Some(place.clone())));
        }
    }

    for it in org.attachments.group_sets(id) {
        for place in places_of(&it.places) {
            terms.push((
                Used::GroupSet(id.clone(), it.set.clone(), place.clone()),
                it.bounds,
                None,
            ));
        }
    }
    terms
}

/// A grant without places holds in the whole org.
fn places_of(places: &[Place]) -> &[Place] {
    if places.is_empty() { &[Place::Org] } else { places }
}
