//! The actions of action tables that a subject or a user group has, with their conditions.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::entitlements::Held;
use crate::authority::visibility::{Viewer, visible};
use crate::decide::evaluate::people::named_place;
use crate::decide::request::{Obligations, Subject};
use crate::model::condition::{Clause, Test};
use crate::model::ids::{EntityId, ObjectId, ScopeId};
use crate::model::object::UserGroup;
use crate::model::place::{Place, cover};
use crate::model::reach::Reach;
use crate::model::scopes;
use crate::model::state::{OrgState, State};

/// A row of an action table that someone has.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ActionRight {
    pub entity: EntityId,
    pub action: Arc<str>,
    /// The row's number in its table, from 1.
    pub row: usize,
    /// The tests, joined with `and`. Empty if there are none.
    pub conditions: String,
    /// The conditions in short: the bounds of numbers, and how many other tests there are.
    pub limit: String,
    /// Whether the table selects a row by `when`, and so cannot have other conditions.
    pub is_first_match: bool,
    pub own_only: bool,
    pub places: Vec<Place>,
}

/// Actions × user groups.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ActionMatrix {
    /// Each action with its entity.
    pub actions: Vec<(EntityId, Arc<str>)>,
    /// The user groups that have any of them.
    pub groups: Vec<GroupActions>,
}

/// A user group, and the rows that its access controls give to its members.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct GroupActions {
    pub id: String,
    pub name: String,
    pub rights: Vec<ActionRight>,
}

/// The rows that a user or an application can use, anywhere or at a place.
pub fn of_subject(
    state: &State,
    org: &OrgState,
    subject: Subject<'_>,
    place: Option<&str>,
) -> Vec<ActionRight> {
    let place = place.map(|text| named_place(org, text, false)).transpose();
    let (Some(held), Ok(place)) = (Held::by_subject(state, org, subject), place) else {
        return Vec::new();
    };
    let mut all = rights(org, &|scope| extents(org, &held, scope));
    all.retain(|right| place.as_ref().is_none_or(|place| cover(&right.places, org, place)));
    all
}

/// The matrix of the entities, user groups and places that a viewer sees.
pub fn matrix(state: &State, org: &OrgState, viewer: &Viewer) -> ActionMatrix {
    let code = || org.org.org.clone();
    let sees =
        |entity: &EntityId| visible(viewer, state, &ObjectId::Entity(code(), entity.clone()));
    let tables = org.tables().filter(|(entity, _)| sees(entity));
    let actions: BTreeSet<_> = tables
        .flat_map(|(id, table)| table.rows.iter().map(|row| (id.clone(), row.action.clone())))
        .collect();
    let describe = |group: &Arc<UserGroup>| {
        let mut rights = rights(org, &|scope| group_extents(state, org, group, scope));
        rights.retain_mut(|right| {
            right
                .places
                .retain(|it| *it == Place::Org || viewer.knows_place(state, &it.to_string()));
            sees(&right.entity)
        });
        GroupActions { id: group.id.to_string(), name: group.name.to_string(), rights }
    };
    let groups = (org.user_groups.values())
        .filter(|group| visible(viewer, state, &ObjectId::UserGroup(code(), group.id.clone())));
    let groups = groups.map(describe).filter(|group| !group.rights.is_empty()).collect();
    ActionMatrix { actions: actions.into_iter().collect(), groups }
}

impl GroupActions {
    /// The rows of one action.
    pub fn rows(&self, (entity, action): &(EntityId, Arc<str>)) -> Vec<&ActionRight> {
        self.rights.iter().filter(|it| it.entity == *entity && it.action == *action).collect()
    }

    /// The limits of one action, such as `<= 50 +2` or `any`. Empty if the group lacks it.
    pub fn cell(&self, action: &(EntityId, Arc<str>)) -> String {
        Vec::from_iter(self.rows(action).into_iter().map(|it| it.limit.as_str())).join(", ")
    }
}

impl fmt::Display for ActionRight {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let own = if self.own_only { "own " } else { "" };
        write!(f, "{} {own}{}", self.action, self.entity)?;
        if self.conditions.is_empty() { Ok(()) } else { write!(f, " if {}", self.conditions) }
    }
}

fn limit(clause: &Clause) -> String {
    let bound = |test: &Test| match test {
        Test::Compare(_, comparison, bound) => Some(format!("{} {bound}", comparison.as_str())),
        _other => None,
    };
    let bounds: Vec<String> = clause.tests.iter().filter_map(bound).collect();
    let text = if bounds.is_empty() { "any".to_owned() } else { bounds.join(" ") };
    match clause.tests.len() + clause.unless.len() - bounds.len() {
        0 => text,
        others => format!("{text} +{others}"),
    }
}

/// The places at which a scope is held, each with whether it covers only own instances there.
type Extents<'a> = &'a dyn Fn(&ScopeId) -> Vec<(Place, bool)>;

pub(super) fn extents(org: &OrgState, held: &Held<'_>, scope: &ScopeId) -> Vec<(Place, bool)> {
    let open = held.extents_of_scope(scope).iter().filter(|(place, _)| org.is_place_open(place));
    open.map(|(place, it)| (place.clone(), it.contains(Obligations::OWN_ONLY))).collect()
}

fn group_extents(
    state: &State,
    org: &OrgState,
    group: &UserGroup,
    scope: &ScopeId,
) -> Vec<(Place, bool)> {
    let platform = &state.platform;
    let is_own = scopes::find(platform, org, scope).is_some_and(|info| info.own);
    let wider = scopes::wider(platform, org, scope);
    let mut all = Vec::new();
    for grant in group.controls.iter().filter(|grant| grant.bounds.hold(state.clock)) {
        let listed = scopes::of_control(platform, org, &grant.control).unwrap_or_default();
        let held = scopes::closure(platform, org, listed.iter());
        let has = |wanted: &ScopeId| held.contains_key(wanted);
        let is_wider = wider.iter().any(has);
        if is_wider || has(scope) {
            let places = Reach::of_grant(&grant.places).places(org).into_iter();
            all.extend(places.map(|place| (place, is_own && !is_wider)));
        }
    }
    all
}

fn rights(org: &OrgState, extents: Extents<'_>) -> Vec<ActionRight> {
    let mut all = Vec::new();
    for (entity, table) in org.tables() {
        let is_first_match = table.rows.iter().any(|row| row.when.is_some());
        for (number, (row, clause)) in (1..).zip(table.clauses()) {
            let held = Vec::from_iter(row.scopes.iter().flat_map(extents));
            for (own_only, places) in places_by_ownership(org, &held) {
                if places.is_empty() {
                    continue;
                }
                all.push(ActionRight {
                    entity: entity.clone(),
                    action: row.action.clone(),
                    row: number,
                    is_first_match,
                    conditions: clause.to_string(),
                    limit: limit(&clause) + if own_only { " own" } else { "" },
                    own_only,
                    places,
                });
            }
        }
    }
    all
}

/// The places at which a row is held for all instances, and those at which it is held only for own
/// ones.
fn places_by_ownership(org: &OrgState, held: &[(Place, bool)]) -> [(bool, Vec<Place>); 2] {
    let reach = |own_only: bool| {
        let matching = held.iter().filter(|(_, is_own)| *is_own == own_only);
        Reach::of_places(&Vec::from_iter(matching.map(|(place, _)| place.clone())))
    };

    let for_all = reach(false);
    let mut own = reach(true).places(org);
    own.retain(|place| !for_all.covers(org, place));
    [(false, for_all.places(org)), (true, own)]
}
