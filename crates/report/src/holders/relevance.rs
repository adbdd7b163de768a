//! Selects the assignments that can permit a request, so that a search ignores a user's others.

use std::cell::{OnceCell, RefCell};
use std::collections::{BTreeMap, BTreeSet};

use bailiwick_decide::evaluate::MatchedEndpoint;
use bailiwick_decide::evaluate::people::scopes_of_entity;
use bailiwick_model::access_rule::AccessRule;
use bailiwick_model::ids::{ControlId, ScopeId, UserGroupId};
use bailiwick_model::object::{ControlGrant, Delta, Object, User};
use bailiwick_model::place::Place;
use bailiwick_model::platform::ScopeLevel;
use bailiwick_model::request::{Ask, EntityAction};
use bailiwick_model::scopes;
use bailiwick_model::state::{OrgState, State};

/// Which assignments matter to some requests, in one state. It may accept more than those that
/// permit, but never fewer.
pub(super) struct Relevance<'a> {
    state: &'a State,
    org: &'a OrgState,
    asks: Vec<Ask<'a>>,
    /// The scopes that a check looks for. `None` if any scope may matter.
    scopes: OnceCell<Option<BTreeSet<ScopeId>>>,
    /// The answers of `has_control` so far.
    controls: RefCell<BTreeMap<ControlId, bool>>,
}

impl<'a> Relevance<'a> {
    pub fn new(state: &'a State, org: &'a OrgState, asks: Vec<Ask<'a>>) -> Self {
        Self { state, org, asks, scopes: OnceCell::new(), controls: RefCell::default() }
    }

    /// Whether an access control can contribute to a permit.
    pub fn has_control(&self, id: &ControlId) -> bool {
        if let Some(is_relevant) = self.controls.borrow().get(id) {
            return *is_relevant;
        }

        let listed = scopes::of_control(&self.state.platform, self.org, id);
        let is_relevant = listed.is_some_and(|listed| self.has_any_scope(listed));
        self.controls.borrow_mut().insert(id.clone(), is_relevant);
        is_relevant
    }

    /// The places of each relevant assignment that a user has through the memberships at a place, or
    /// with `None` at their own places. An empty list means the whole org.
    pub fn assigned_places<'u>(
        &'u self,
        user: &'u User,
        member_at: Option<&Place>,
    ) -> Vec<&'u [Place]> {
        let mut lists = Vec::from_iter(self.rules().map(|rule| &rule.terms.at[..]));
        if self.asks.iter().any(|ask| matches!(ask, Ask::Module { .. } | Ask::Endpoint { .. })) {
            let sets = self.org.sets_in_force(user, self.state.clock);
            let sets = sets.filter(|set| set.member_at == member_at);
            lists.extend(sets.map(|set| &set.grant.places[..]));
        }

        for membership in self.org.memberships_of(user).filter(|it| it.place == member_at) {
            let grants = self.controls_of(membership.group);
            lists.extend(grants.into_iter().map(|grant| &grant.places[..]));
        }
        lists
    }

    /// The rules that the requests ask for.
    pub fn rules(&self) -> impl Iterator<Item = &'a AccessRule> {
        self.asks.iter().filter_map(|ask| rule_of(self.org, *ask))
    }

    /// Whether a change between this state and another alters a relevant scope, access control or
    /// user group. Changes of other objects always count.
    pub fn is_altered_by(&self, change: &Delta, other: &Self) -> bool {
        match change.object() {
            Some(Object::Scope(scope)) => {
                let ids = std::slice::from_ref(&scope.id);
                self.has_any_scope(ids) || other.has_any_scope(ids)
            }
            Some(Object::Entity(entity)) => {
                let ids: Vec<ScopeId> = ScopeLevel::ALL
                    .into_iter()
                    .filter_map(|level| scopes::generated(&entity.id, level))
                    .collect();
                self.has_any_scope(&ids) || other.has_any_scope(&ids)
            }
            Some(Object::Control(control)) => {
                self.scopes_of(&control.id) != other.scopes_of(&control.id)
            }
            Some(Object::UserGroup(group)) => {
                self.controls_of(&group.id) != other.controls_of(&group.id)
            }
            _other => true,
        }
    }

    /// The scopes that an access control lists, if it is relevant.
    fn scopes_of(&self, id: &ControlId) -> Option<&'a [ScopeId]> {
        scopes::of_control(&self.state.platform, self.org, id).filter(|_| self.has_control(id))
    }

    /// The relevant access controls of a user group.
    fn controls_of(&self, id: &UserGroupId) -> Vec<&'a ControlGrant> {
        let Some(group) = self.org.user_groups.get(id) else { return Vec::new() };
        group.controls.iter().filter(|grant| self.has_control(&grant.control)).collect()
    }

    /// Whether any of these scopes, or of those that they include, is relevant.
    fn has_any_scope(&self, listed: &[ScopeId]) -> bool {
        match self.scopes.get_or_init(|| self.find_scopes()) {
            Some(wanted) => self.includes_any(listed, wanted),
            None => true,
        }
    }

    fn includes_any(&self, listed: &[ScopeId], wanted: &BTreeSet<ScopeId>) -> bool {
        if wanted.is_empty() {
            return false;
        }
        let held = scopes::closure(&self.state.platform, self.org, listed);
        held.keys().any(|scope| wanted.contains(scope))
    }

    fn find_scopes(&self) -> Option<BTreeSet<ScopeId>> {
        let platform = &self.state.platform;
        let mut wanted = BTreeSet::new();
        for ask in &self.asks {
            for scope in self.scopes_named_by(*ask)? {
                wanted.extend(scopes::wider(platform, self.org, &scope));
                wanted.insert(scope);
            }
        }

        // Every access control brings the default scopes (AC-4).
        let mut defaults = platform.default_scopes.iter();
        let has_default = defaults.any(|(_, listed)| self.includes_any(listed, &wanted));
        (!has_default).then_some(wanted)
    }

    /// `None` for a navigation node, which any access control may open (AC-14).
    fn scopes_named_by(&self, ask: Ask<'_>) -> Option<Vec<ScopeId>> {
        match ask {
            Ask::Scope { scope } => {
                let id = scope.parse::<ScopeId>().ok();
                Some(id.iter().map(|id| scopes::canonical(self.org, id)).collect())
            }
            Ask::Entity { action: EntityAction::View, .. } => None,
            Ask::Entity { entity, action } => {
                Some(scopes_of_entity(self.state, self.org, entity, action))
            }
            Ask::Endpoint { method, path } => {
                let endpoint = MatchedEndpoint::find(&self.state.platform, self.org, method, path);
                let routes = endpoint.ok().and_then(|endpoint| endpoint.routes());
                Some(routes.map(|routes| routes.scopes.to_vec()).unwrap_or_default())
            }
            Ask::Module { .. } | Ask::Rule { .. } => Some(Vec::new()),
        }
    }
}

/// The rule that a request asks for, if any.
pub(super) fn rule_of<'a>(org: &'a OrgState, ask: Ask<'_>) -> Option<&'a AccessRule> {
    let Ask::Rule { rule } = ask else { return None };
    org.rules.get(rule).map(|rule| &**rule)
}
