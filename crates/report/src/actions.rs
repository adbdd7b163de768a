//! The actions that a subject or a user group has through action tables and rules, with their
//! conditions.
//!
//! Rules are listed only on request. A client that expects rows of tables would offer to edit a
//! rule as one.

mod places;

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_decide::authority::visibility::{Viewer, visible};
use bailiwick_decide::evaluate::people::named_place;
use bailiwick_model::access_rule::{AccessRule, RuleTerms};
use bailiwick_model::ids::{EntityId, ObjectId, ScopeId, StoreCode, Tick};
use bailiwick_model::local_limits::Derivation;
use bailiwick_model::object::{User, UserGroup};
use bailiwick_model::place::{Bounds, Place, cover};
use bailiwick_model::reach::Reach;
pub use bailiwick_model::report::actions::{ActionMatrix, ActionRight, GroupActions, LimitPlace};
use bailiwick_model::report::limit::Limit;
use bailiwick_model::request::{Obligations, Subject};
use bailiwick_model::scopes;
use bailiwick_model::state::{OrgState, State};
use itertools::Itertools;

use self::places::VisiblePlaces;
use super::entitlements::Held;
use super::split::places_of_rule;

/// The rows and rules that a user or an application can use, anywhere or at a place.
pub fn of_subject(
    state: &State,
    org: &OrgState,
    subject: Subject<'_>,
    place: Option<&str>,
    with_rules: bool,
) -> Vec<ActionRight> {
    let place = place.map(|text| named_place(org, text, false)).transpose();
    let (Some(held), Ok(place)) = (Held::by_subject(state, org, subject), place) else {
        return Vec::new();
    };
    let mut all = rights(org, &|scope| extents(org, &held, scope));
    if with_rules
        && let Subject::User(id) = subject
        && let Some(user) = org.users.get(id)
    {
        all.extend(rules_of_user(org, user, state.clock));
    }

    all.retain(|right| place.as_ref().is_none_or(|place| cover(&right.places, org, place)));
    if let Some(Place::Store(store)) = &place {
        all.sort_by_cached_key(|right| excludes_currency_of(org, store, right));
    }
    all
}

/// Whether a rule is for another currency than a store's, so that it is listed last there.
fn excludes_currency_of(org: &OrgState, store: &StoreCode, right: &ActionRight) -> bool {
    let currency = org.stores.get(store).and_then(|it| it.details.as_ref()?.currency.as_deref());
    let rule = right.rule.as_ref().and_then(|id| org.rules.get(id.as_str()));

    rule.zip(currency).is_some_and(|(rule, currency)| {
        rule.terms.lowered().any(|test| test.excludes_currency(currency))
    })
}

/// The user groups that an admin may assign, anywhere or at a place.
pub fn assignable(
    state: &State,
    org: &OrgState,
    subject: Subject<'_>,
    place: Option<&str>,
) -> Vec<ActionRight> {
    let place = place.map(|text| named_place(org, text, true)).transpose();
    let (Subject::User(id), Ok(place), Ok(entity)) = (subject, place, "user-group".parse()) else {
        return Vec::new();
    };
    let Some(user) = org.users.get(id).filter(|user| user.active && org.org.active) else {
        return Vec::new();
    };

    let mut all = Vec::new();
    for held in org.assignable_by(user, state.clock) {
        if place.as_ref().is_none_or(|place| cover(&held.places, org, place)) {
            let entity = EntityId::clone(&entity);
            let mut right = ActionRight::new(
                entity,
                "assign".into(),
                String::new(),
                String::new(),
                held.places,
            );
            right.assigns = Some(held.target.clone());
            right.bounds = held.bounds;
            all.push(right);
        }
    }
    all
}

/// The matrix of the entities, user groups and places that a viewer sees.
pub fn matrix(state: &State, org: &OrgState, viewer: &Viewer, with_rules: bool) -> ActionMatrix {
    let code = &org.org.org;
    let sees = |id: ObjectId| visible(viewer, state, &id);
    let sees_entity = |entity: &EntityId| sees(ObjectId::Entity(code.clone(), entity.clone()));

    let mut actions = BTreeSet::new();
    for (entity, table) in org.tables().filter(|(entity, _)| sees_entity(entity)) {
        actions.extend(table.rows.iter().map(|row| (entity.clone(), row.action.clone())));
    }

    let visible_places = VisiblePlaces { state, org, viewer };
    let mut groups = Vec::new();
    let mut dormant_rules = Vec::new();
    for group in org.user_groups.values() {
        if !sees(ObjectId::UserGroup(code.clone(), group.id.clone())) {
            continue;
        }

        let mut rights = rights(org, &|scope| group_extents(state, org, group, scope));
        rights.retain(|right| sees_entity(&right.entity));
        if with_rules {
            rights.iter_mut().for_each(|row| row.at = visible_places.parts_of(&row.places));
            let rules = org.rules.of_group(&group.id);
            for rule in rules.filter(|rule| sees(AccessRule::object_id(code, &rule.id))) {
                if rule.terms.bounds.hold(state.clock) {
                    rights.extend(rule_in_matrix(rule, &visible_places));
                } else if org.derivation(rule).is_none() {
                    dormant_rules.push(rule.id.clone());
                }
            }
        }

        for ActionRight { entity, action, places, .. } in &mut rights {
            places.retain(|it| visible_places.contains(it));
            actions.insert((entity.clone(), action.clone()));
        }
        if !rights.is_empty() {
            groups.push(GroupActions::new(group.id.to_string(), group.name.to_string(), rights));
        }
    }

    let rights = groups.iter().flat_map(|group| &group.rights);
    let named = BTreeSet::from_iter(rights.flat_map(|it| it.at.iter().chain(&it.except)));
    let places = named.into_iter().filter_map(|place| visible_places.describe(place)).collect();
    ActionMatrix::new(actions.into_iter().collect(), groups, places, dormant_rules)
}

/// The tests of a rule as its author wrote them, joined with `and`.
pub(super) fn written_tests(terms: &RuleTerms) -> String {
    terms.tests.iter().join(" and ")
}

/// The rules that a user holds at a moment, once for each period in which they are held.
fn rules_of_user(org: &OrgState, user: &User, clock: Tick) -> Vec<ActionRight> {
    let mut reached = BTreeMap::new();
    for held in org.rules_of(user).filter(|held| held.bounds.hold(clock)) {
        let key = (&held.rule.terms.allow, &held.rule.id, held.bounds);
        let (_, places) = reached.entry(key).or_insert((held.rule, Vec::new()));
        places.extend(Reach::of_member(user, held.member_at()).places(org));
    }

    let mut rights: Vec<ActionRight> = Vec::new();
    for ((.., bounds), (rule, places)) in reached {
        rights.extend(rule_right(org, rule, &Reach::of_places(&places), bounds));
    }
    rights.retain(|right| !right.places.is_empty());
    rights
}

fn rule_in_matrix(rule: &AccessRule, visible: &VisiblePlaces<'_>) -> Option<ActionRight> {
    let terms = &rule.terms;
    let mut right = rule_right(visible.org, rule, &Reach::Everywhere, terms.bounds)?;
    right.at = if terms.at.is_empty() { vec![Place::Org] } else { visible.parts_of(&terms.at) };
    right.except = visible.parts_of(&terms.except);

    // A derived rule also ends when the limits within its place change.
    if let Some(Derivation { limit: Some(limit), general }) = visible.org.derivation(rule) {
        let general = visible.org.rules.get(general.as_str())?;
        right.bounds = scopes::tighter(limit.bounds, general.terms.bounds);

        // A store's admin sees the limit of its zone as the store's, unless that has a lower one.
        right.at.retain(|place| !cover(&terms.except, visible.org, place));
        return Some(right).filter(|right| !right.at.is_empty());
    }
    Some(right)
}

/// Describes a rule within a reach.
fn rule_right(
    org: &OrgState,
    rule: &AccessRule,
    within: &Reach,
    bounds: Bounds,
) -> Option<ActionRight> {
    let terms = &rule.terms;
    let places = places_of_rule(org, terms, within);
    let entity = terms.allow.entity.parse().ok()?;
    let action = terms.allow.action.clone();
    let limit = Limit::of_tests(terms.lowered()).to_string();

    let mut right = ActionRight::new(entity, action, written_tests(terms), limit, places);
    right.rule = Some(rule.id.clone());
    right.limit_of = org.derived_from(rule.id.as_str()).cloned();
    right.bounds = bounds;
    Some(right)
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
            let limit = Limit::of_conditions(&clause.to_string());
            let held = Vec::from_iter(row.scopes.iter().flat_map(extents));
            for (own_only, places) in places_by_ownership(org, &held) {
                if places.is_empty() {
                    continue;
                }

                let limit = limit.to_string() + if own_only { ", own" } else { "" };
                let action = row.action.clone();
                let mut right =
                    ActionRight::new(entity.clone(), action, clause.to_string(), limit, places);
                right.row = number;
                right.is_first_match = is_first_match;
                right.own_only = own_only;
                all.push(right);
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
