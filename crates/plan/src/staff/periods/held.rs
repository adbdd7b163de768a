//! Lists what an object holds, with the period of each.

use std::collections::BTreeSet;

use bailiwick_model::object::{Grants, Object, RoleGrant, SetGrant};
use bailiwick_model::place::{Bounds, Place};

/// Something that an object holds for a period.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Held<'a> {
    pub kind: &'static str,
    pub id: &'a str,
    /// The place, if each place can have its own period.
    pub place: Option<&'a Place>,
}

pub(super) fn periods_of(object: &Object) -> BTreeSet<(Held<'_>, Bounds)> {
    let mut all = BTreeSet::new();
    match (object, object.attached_grants()) {
        (Object::User(user), _) => {
            let groups = user.more().groups.iter();
            all.extend(groups.map(|it| (placeless("user group", it.group.as_str()), it.bounds)));
            all.extend(user.more().sets.iter().flat_map(periods_of_set));
            all.extend(user.more().roles.iter().map(period_of_role));
        }
        (Object::Application(application), _) => {
            all.extend(application.roles.iter().map(period_of_role));
        }
        (Object::UserGroup(group), _) => {
            for grant in group.controls.iter() {
                all.insert((placeless("access control", grant.control.as_str()), grant.bounds));
            }
        }
        (Object::Rule(rule), _) => {
            all.insert((placeless("rule", rule.id.as_str()), rule.terms.bounds));
        }
        (_, Grants::GroupSets(_, sets)) => all.extend(sets.iter().flat_map(periods_of_set)),
        (_, Grants::PlacedMemberships(_, memberships)) => {
            for membership in memberships {
                let group = placeless("user group", membership.group.as_str());
                all.insert((Held { place: Some(&membership.place), ..group }, membership.bounds));
            }
        }
        _other => {}
    }
    all
}

fn periods_of_set(grant: &SetGrant) -> impl Iterator<Item = (Held<'_>, Bounds)> {
    let set = placeless("permission set", grant.set.as_str());
    grant.places.iter().map(move |place| (Held { place: Some(place), ..set }, grant.bounds))
}

fn period_of_role(grant: &RoleGrant) -> (Held<'_>, Bounds) {
    (placeless("role", grant.role.as_str()), grant.bounds)
}

fn placeless<'a>(kind: &'static str, id: &'a str) -> Held<'a> {
    Held { kind, id, place: None }
}
