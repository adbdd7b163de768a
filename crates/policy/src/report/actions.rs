//! The actions of action tables that a subject or a user group has, with their conditions.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::entitlements::{Entitlement, Held};
use crate::authority::visibility::{Viewer, visible};
use crate::decide::evaluate::people::{named_place, scopes_of_entity};
use crate::decide::request::{EntityAction, Obligations, Subject};
use crate::decide::target::STANDARD_ACTIONS;
use crate::model::action_table::{STAND_IN_PREFIX, Table};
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

/// One way to do an action at one place.
#[derive(Clone, PartialEq)]
struct Way {
    action: Arc<str>,
    row: usize,
    clause: Clause,
    place: Place,
}

/// What a subject can do to one entity.
pub(super) struct EntityWays<'a> {
    org: &'a OrgState,
    entity: &'a EntityId,
    ways: Vec<Way>,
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

fn extents(org: &OrgState, held: &Held<'_>, scope: &ScopeId) -> Vec<(Place, bool)> {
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
        let ways = table_ways(table, extents);
        for row in ways.chunk_by(|one, next| one.row == next.row) {
            let reach = |is_own: bool| {
                let ways = row.iter().filter(|way| way.clause.is_own == is_own);
                Reach::of_places(&Vec::from_iter(ways.map(|way| way.place.clone())))
            };
            let (any, mut own) = (reach(false), reach(true).places(org));
            own.retain(|place| !any.covers(org, place));
            for (own_only, places) in [(false, any.places(org)), (true, own)] {
                all.extend(row.first().filter(|_| !places.is_empty()).map(|way| ActionRight {
                    entity: entity.clone(),
                    action: way.action.clone(),
                    row: way.row,
                    is_first_match: table.rows.iter().any(|row| row.when.is_some()),
                    conditions: way.clause.to_string(),
                    limit: limit(&way.clause) + if own_only { " own" } else { "" },
                    own_only,
                    places,
                }));
            }
        }
    }
    all
}

fn table_ways(table: &Table, extents: Extents<'_>) -> Vec<Way> {
    let mut ways = Vec::new();
    for (number, (row, clause)) in (1..).zip(table.clauses()) {
        for (place, is_own) in row.scopes.iter().flat_map(extents) {
            let clause = Clause { is_own, ..clause.clone() };
            ways.push(Way { action: row.action.clone(), row: number, clause, place });
        }
    }
    ways
}

impl<'a> EntityWays<'a> {
    pub fn new(
        state: &State,
        org: &'a OrgState,
        held: Option<&Held<'_>>,
        entity: &'a EntityId,
    ) -> Self {
        let extents =
            |scope: &ScopeId| held.map(|held| extents(org, held, scope)).unwrap_or_default();
        let table = org.attachments.action_table(&org.org.org, entity);
        if let Some(table) = table.filter(|table| !table.rows.is_empty()) {
            return Self { org, entity, ways: table_ways(table, &extents) };
        }
        let kind = entity.as_str().strip_prefix(STAND_IN_PREFIX).unwrap_or(entity.as_str());
        let mut ways = Vec::new();
        for (name, action, _) in STANDARD_ACTIONS {
            for (place, is_own) in
                scopes_of_entity(state, org, kind, action).iter().flat_map(extents)
            {
                let clause = Clause {
                    is_own: is_own && action != EntityAction::Create,
                    ..Clause::default()
                };
                ways.push(Way { action: name.into(), row: 0, clause, place });
            }
        }
        Self { org, entity, ways }
    }

    /// The ways that permit some request that `other` does not. `moved` are the places that lie
    /// elsewhere in the other's organisation.
    pub fn beyond(&self, other: &Self, moved: &BTreeSet<Place>) -> Vec<Entitlement> {
        let [own_creator, other_creator] = [self, other].map(|side| {
            side.org
                .attachments
                .action_table(&side.org.org.org, side.entity)?
                .creator_property
                .as_ref()
        });
        let is_comparable =
            |way: &&Way| own_creator == other_creator || !way.clause.reads_creator();
        let mut found = Vec::new();
        for way in &self.ways {
            let below = moved.iter().filter(|place| way.place.covers(self.org, place));
            for place in below.chain([&way.place]) {
                let others = other.ways.iter().filter(|it| it.action == way.action);
                let others =
                    others.filter(|it| it.place.covers(other.org, place)).filter(is_comparable);
                if !way.clause.is_covered_by(&Vec::from_iter(others.map(|it| &it.clause))) {
                    let name = format!("{}/{}", self.entity, way.action);
                    found.push(Entitlement::action(&name, &way.clause, place.clone()));
                }
            }
        }
        let is_implied =
            |one: &Entitlement| found.iter().any(|it| it != one && it.covers(self.org, one));
        found.iter().filter(|one| !is_implied(one)).cloned().collect()
    }
}
