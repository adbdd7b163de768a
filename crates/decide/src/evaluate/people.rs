//! Steps 3, 6 and 7 for users and applications: what each of their grants permits, and where.

use std::sync::Arc;

use bailiwick_model::bundles::{rights_of, set_grants};
use bailiwick_model::cell::Cell;
pub use bailiwick_model::entity_action::scopes_of_entity;
use bailiwick_model::group_sets::EffectiveSet;
use bailiwick_model::held_rules::HeldRule;
use bailiwick_model::ids::{ControlId, ModuleId, PrivilegeId, ScopeId};
use bailiwick_model::object::{Application, Audience, RoleGrant, User, UserType};
use bailiwick_model::permission::{ADMINISTRATION, Action, Permission};
use bailiwick_model::place::Place;
use bailiwick_model::platform::ScopeLevel;
use bailiwick_model::reach::Reach;
use bailiwick_model::request::{Ask, Context, EntityAction, Obligations, Reason, Request, Subject};
use bailiwick_model::scopes::{self, GrantedScope};
use bailiwick_model::state::{OrgState, State, Via};

use super::outcomes::{Attempt, Basis, Outcomes, nearest_deny, permit, reach};
use super::{MatchedEndpoint, OwnReach, check_cell, codes, own_group};

/// The sub-module with customers' profiles. Users without `CUSTOMER_PII` see them masked (UM-21).
pub const CUSTOMER_PROFILE: &str = "Member Care/Customer Profile";
/// The sub-module whose View action unmasks `CUSTOMER_PROFILE`.
pub const CUSTOMER_PII: &str = "Member Care/Customer PII";

/// The subject whose access is checked.
#[derive(Clone, Copy, Debug)]
pub enum Principal<'a> {
    /// A till or a store. Its access depends on the store alone.
    Place,
    User(&'a Arc<User>),
    Application(&'a Arc<Application>),
}

impl<'a> Principal<'a> {
    /// Step 3: finds the subject. Users and applications must exist.
    pub fn find(org: &'a OrgState, subject: Subject<'_>) -> Result<Self, Reason> {
        match subject {
            Subject::Store(_) | Subject::Till(_) => Ok(Self::Place),
            Subject::User(id) => org.users.get(id).map(Self::User).ok_or(Reason::SubjectUnknown),
            Subject::Application(id) => {
                org.applications.get(id).map(Self::Application).ok_or(Reason::SubjectUnknown)
            }
        }
    }

    /// Step 3: checks that the user or the application is active. An application that has keys
    /// needs a valid one, unless a token of an identity provider names it.
    pub fn check_active(self, state: &State, by_token: bool) -> Result<(), Reason> {
        match self {
            Self::User(user) if !user.active => Err(Reason::SubjectInactive),
            Self::Application(application) if !application.active => Err(Reason::SubjectInactive),
            Self::Application(application) if !by_token && state.is_locked_out(application) => {
                Err(Reason::KeyExpired)
            }
            Self::Place | Self::User(_) | Self::Application(_) => Ok(()),
        }
    }

    /// Its scopes. Of a user's access controls, only the selected ones count.
    pub fn scopes(
        self,
        state: &State,
        org: &'a OrgState,
        is_selected: impl Fn(&ControlId) -> bool,
    ) -> Vec<GrantedScope<'a>> {
        match self {
            Self::User(user) => scopes::granted_through(state, org, user, is_selected),
            Self::Application(application) => {
                let held = scopes::of_application(state, org, application);
                held.into_iter().map(GrantedScope::from).collect()
            }
            Self::Place => Vec::new(),
        }
    }

    /// The places that limit a grant (UM-2).
    fn reach(self, member_at: Option<&Place>) -> Reach {
        match self {
            Self::User(user) => Reach::of_member(user, member_at),
            Self::Place | Self::Application(_) => Reach::Everywhere,
        }
    }

    /// Whether an instance names it: `ID` or `user:ID` a user, `application:ID` an application.
    fn is(self, named: &str) -> bool {
        match self {
            Self::Place => false,
            Self::User(user) => named.strip_prefix("user:").unwrap_or(named) == user.id.as_str(),
            Self::Application(application) => {
                named.strip_prefix("application:") == Some(application.id.as_str())
            }
        }
    }
}

/// Step 6 for users and applications: the named place must exist. It must also be open, except for
/// administration. A till stands for its store.
pub fn named_place(org: &OrgState, text: &str, administers: bool) -> Result<Place, Reason> {
    // The org, a zone or a concept.
    let Some(subject) = store_or_till(text) else {
        let known = text.parse::<Place>().ok().filter(|place| place.is_known(org));
        let place = known.ok_or(Reason::PlaceUnknown)?;
        if !administers && !org.is_place_open(&place) {
            return Err(Reason::StoreInactive);
        }
        return Ok(place);
    };

    // A store or a till. Administration needs only the store to exist.
    let store = if administers {
        codes(subject)
            .and_then(|(store, _)| org.stores.get(store))
            .map(|store| &**store)
            .ok_or(Reason::StoreUnknown)?
    } else {
        super::Trace::default().enter(org, subject)?
    };
    Ok(Place::Store(store.code.clone()))
}

/// Reads a place that is a store or a till. Its kind is read in any case (UM-16), so that another
/// spelling can't avoid a check.
pub fn store_or_till(place: &str) -> Option<Subject<'_>> {
    match place.trim().split_once(':')? {
        (level, id) if level.trim().eq_ignore_ascii_case("store") => Some(Subject::Store(id)),
        (level, id) if level.trim().eq_ignore_ascii_case("till") => Some(Subject::Till(id)),
        _other => None,
    }
}

/// Returns whether a request is about administration, which goes on at suspended places.
pub fn administers(ask: Ask<'_>) -> bool {
    matches!(ask, Ask::Module { module, .. } if module.starts_with(ADMINISTRATION))
}

/// Returns the places where a permit with the obligation `places` holds (AC-22), without those that
/// lie in another one. The list is empty if the grants and the limits on them have no open store in
/// common at present.
pub fn places(state: &State, request: &Request<'_>) -> Vec<Place> {
    let (_, trace) = super::evaluate(state, request);
    trace
        .org
        .zip(trace.outcomes)
        .map(|(org, outcomes)| places_of(org, request.ask, &outcomes))
        .unwrap_or_default()
}

/// Like [`places`], for an evaluation. A zone or concept with a closed store is replaced with its
/// open stores, so that a list that is limited to these places leaves out that store.
pub fn places_of(org: &OrgState, ask: Ask<'_>, outcomes: &Outcomes<'_>) -> Vec<Place> {
    let reach = org.within_extent(outcomes.reach());
    if administers(ask) {
        return reach.places(org);
    }

    let places = reach.open(org).places(org);
    let open = Vec::from_iter(places.iter().flat_map(|place| without_closed_stores(org, place)));
    Reach::of_places(&open).places(org)
}

/// Returns the place itself, or its open stores if it is a zone or a concept with a closed one.
fn without_closed_stores(org: &OrgState, place: &Place) -> Vec<Place> {
    let (open, closed): (Vec<Place>, Vec<Place>) = match place {
        Place::Zone(_) | Place::Concept(_) => {
            let stores = org.stores_in(place).into_iter().map(Place::Store);
            stores.partition(|store| org.is_place_open(store))
        }
        Place::Org | Place::Store(_) => Default::default(),
    };
    if closed.is_empty() { vec![place.clone()] } else { open }
}

/// Returns the obligations of every permit, whatever it is based on (APP-9).
pub(super) fn always(
    state: &State,
    principal: Principal<'_>,
    endpoint: Option<MatchedEndpoint<'_>>,
) -> Obligations {
    let omits = matches!(principal, Principal::Application(_))
        && endpoint.is_some_and(|endpoint| endpoint.leaves_out_card_data(&state.platform));
    if omits { Obligations::OMIT_PCI } else { Obligations::empty() }
}

/// Steps 7 and 8 for a user or an application, at a place if the request names one.
pub(crate) fn outcomes<'a>(
    state: &'a State,
    org: &'a OrgState,
    principal: Principal<'a>,
    request: &Request<'a>,
    endpoint: Option<MatchedEndpoint<'a>>,
    at: Option<&Place>,
) -> Outcomes<'a> {
    let needs_scopes = !matches!(request.ask, Ask::Rule { .. });
    let held = principal.scopes(state, org, |_| needs_scopes);
    outcomes_with(state, org, principal, &held, request, endpoint, at)
}

/// Like `outcomes`, given the subject's scopes. Those that the request does not need may be left
/// out.
pub fn outcomes_with<'a>(
    state: &'a State,
    org: &'a OrgState,
    principal: Principal<'a>,
    held: &[GrantedScope<'a>],
    request: &Request<'a>,
    endpoint: Option<MatchedEndpoint<'a>>,
    at: Option<&Place>,
) -> Outcomes<'a> {
    let administers = administers(request.ask);
    let evaluator =
        Evaluator { state, org, principal, held, at, administers, context: request.context };

    let mut outcomes = Outcomes::none(request.ask);
    outcomes.attempts = match principal {
        Principal::User(user) if user.user_type == UserType::Owner => {
            evaluator.owner(user, request.ask)
        }
        Principal::User(user) => evaluator.user(user, request.ask, endpoint),
        Principal::Application(application) => {
            evaluator.application(application, request.ask, endpoint)
        }
        Principal::Place => Vec::new(),
    };
    outcomes.always = always(state, principal, endpoint);
    outcomes
}

/// Properties of the requested operation that matter for own scopes and for places.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Operation {
    /// Whether it only reads. Without a place in the request, a read is permitted where the grant
    /// holds; other operations are denied (AC-22).
    is_read: bool,
    /// Whether it creates an instance, which a manageOwn scope permits (AC-18).
    is_create: bool,
    /// Whether it is about a single instance, rather than a list.
    on_instance: bool,
}

/// Evaluates the grants of one user or application.
struct Evaluator<'a, 'r> {
    state: &'a State,
    org: &'a OrgState,
    principal: Principal<'a>,
    held: &'r [GrantedScope<'a>],
    at: Option<&'r Place>,
    /// Whether the request is about administration, which goes on at closed places.
    administers: bool,
    context: Context<'a>,
}

impl<'a> Evaluator<'a, '_> {
    /// An owner holds everything that exists, but a rule only at its places and in its period.
    fn owner(&self, user: &'a User, ask: Ask<'_>) -> Vec<Attempt<'a>> {
        let Self { state, org, .. } = self;
        let exists = match ask {
            Ask::Rule { rule } => return self.rule(user, rule),
            // Step 4 has checked that both exist.
            Ask::Endpoint { .. } | Ask::Module { .. } => true,
            Ask::Scope { scope } => scope.parse().is_ok_and(|id| {
                scopes::find(&state.platform, org, &scopes::canonical(org, &id)).is_some()
            }),
            Ask::Entity { entity, action } => {
                let is_node =
                    || state.platform.domains.iter().any(|domain| domain.id.as_str() == entity);
                let has_scopes =
                    || state.platform.scopes.iter().any(|scope| scope.entity.as_str() == entity);
                org.entities.contains_key(entity)
                    || if action == EntityAction::View { is_node() } else { has_scopes() }
            }
        };

        if exists { vec![Attempt::new(Basis::Owner, Reason::PermitOwner)] } else { Vec::new() }
    }

    /// Tries the grants of a user who isn't an owner. The first one that permits gives the reason.
    fn user(
        &self,
        user: &'a User,
        ask: Ask<'_>,
        endpoint: Option<MatchedEndpoint<'a>>,
    ) -> Vec<Attempt<'a>> {
        let Some(endpoint) = endpoint else {
            return match ask {
                Ask::Module { module, action } => match module.parse::<ModuleId>() {
                    Ok(module) => self.permission(user, &Permission { module, action }),
                    Err(_invalid) => Vec::new(),
                },
                Ask::Rule { rule } => self.rule(user, rule),
                Ask::Scope { .. } | Ask::Entity { .. } | Ask::Endpoint { .. } => {
                    self.scopes_of_ask(ask, user.audience())
                }
            };
        };

        // A call can be permitted by a scope, a permission set or a role.
        let mut attempts = self.scopes_of_endpoint(endpoint);

        let permissions = endpoint.routes().map_or(&[][..], |routes| &routes.permissions);
        attempts
            .extend(permissions.iter().flat_map(|permission| self.permission(user, permission)));

        let roles = &user.more().roles;
        let privileges =
            endpoint.privileges().iter().chain(endpoint.endpoint_privilege()).collect();
        attempts.extend(self.privilege(roles, endpoint, privileges, Reason::PermitPrivilege));
        attempts
    }

    /// Tries the grants of an application. The first one that permits gives the reason.
    fn application(
        &self,
        application: &'a Application,
        ask: Ask<'_>,
        endpoint: Option<MatchedEndpoint<'a>>,
    ) -> Vec<Attempt<'a>> {
        // Navigation nodes are for people. An application sees those of which it has a scope.
        let Some(endpoint) = endpoint else { return self.scopes_of_ask(ask, Audience::Customer) };

        // The endpoint's own privilege (APP-7), then its functional privileges (APP-8).
        let roles = &application.roles;
        let own = endpoint.endpoint_privilege().into_iter().collect();
        let mut attempts = self.privilege(roles, endpoint, own, Reason::PermitEndpointPrivilege);
        let functional = endpoint.privileges().iter().collect();
        attempts.extend(self.privilege(roles, endpoint, functional, Reason::PermitPrivilege));

        attempts.extend(self.scopes_of_endpoint(endpoint));

        // The application's own access group (AG-36).
        if let Some(mapped) = endpoint.mapped(self.org) {
            let group = own_group(self.org, application);
            let reason = group.map_or(Reason::NoAccessGroup, |group| {
                check_cell(Cell::for_endpoint(group, mapped), Via::Explicit)
            });
            attempts.push(Attempt::new(Basis::Group(group), reason));
        }
        attempts
    }

    /// Tries privileges of which one is enough. A role holds wherever its holder may act (UM-2).
    fn privilege(
        &self,
        roles: &'a [RoleGrant],
        endpoint: MatchedEndpoint<'a>,
        wanted: Vec<&'a PrivilegeId>,
        permit: Reason,
    ) -> Vec<Attempt<'a>> {
        if wanted.is_empty() {
            return Vec::new();
        }

        let held: Vec<_> = rights_of(self.state, self.org, roles)
            .filter(|(_, right)| wanted.contains(right))
            .collect();
        if held.is_empty() {
            return vec![Attempt::new(Basis::Privilege(wanted, None), Reason::PrivilegeMissing)];
        }

        let permit = Ok((permit, Obligations::empty()));
        let attempt = |(role, right)| {
            let basis = Basis::Privilege(vec![right], Some(role));
            self.at_places(basis, &Reach::Everywhere, None, endpoint.is_read(), permit)
        };
        held.into_iter().map(attempt).collect()
    }

    /// Leaves out closed places, unless the request is about administration.
    fn without_closed_places(&self, reach: Reach) -> Reach {
        if self.administers { reach } else { reach.open(self.org) }
    }

    /// Tries a grant that holds at certain places. `member_at` is the place of the placed
    /// membership that it comes from. `permit` is the grant's result if the place is right.
    fn at_places(
        &self,
        basis: Basis<'a>,
        held_at: &Reach,
        member_at: Option<&'a Place>,
        is_read: bool,
        permit: Result<(Reason, Obligations), Reason>,
    ) -> Attempt<'a> {
        let attempt = |reason| Attempt { member_at, ..Attempt::new(basis, reason) };
        let limit = self.principal.reach(member_at);

        let covers = |reach: &Reach| reach.covers(self.org, self.at.unwrap_or(&Place::Org));
        let reach = if covers(held_at) && covers(&limit) {
            // The grant holds at the requested place, or in the whole org if there is none.
            Reach::Everywhere
        } else if self.at.is_none() && is_read && held_at.may_meet(self.org, &limit) {
            // A read without a place is permitted where the grant holds (AC-22). Closed places are
            // left out, unless the request is about administration.
            let open = self.without_closed_places(held_at.clone());
            let open_limit = self.without_closed_places(limit.clone());
            if !open.may_meet(self.org, &open_limit) {
                let reach = held_at.and(self.org, &limit);
                return Attempt { reach, ..attempt(Reason::StoreInactive) };
            }
            // An open zone and an open concept can have closed stores in common.
            self.without_closed_places(open.and(self.org, &open_limit))
        } else {
            let beyond_own = member_at.is_none() && covers(held_at);
            return Attempt { beyond_own, ..attempt(Reason::OutOfScope) };
        };

        match permit {
            Err(reason) => attempt(reason),
            Ok((reason, mut obligations)) => {
                obligations.set(Obligations::PLACES, reach != Reach::Everywhere);
                Attempt { obligations, reach, ..attempt(reason) }
            }
        }
    }

    /// Tries a rule through each membership of its group. A request without a place needs the rule
    /// in the whole org, whatever its action.
    fn rule(&self, user: &'a User, id: &str) -> Vec<Attempt<'a>> {
        let Some(rule) = self.org.rules.get(id) else { return Vec::new() };
        let held = self.org.rules_of(user).filter(|held| held.rule.id == rule.id);
        let in_force = held.filter(|held| held.bounds.hold(self.state.clock));

        let permit = Ok((Reason::PermitScope, Obligations::empty()));
        let attempt = |held: HeldRule<'a>| {
            self.at_places(Basis::Rule(held), &rule.terms.reach(), held.member_at(), false, permit)
        };
        let attempts: Vec<Attempt<'a>> = in_force.map(attempt).collect();
        if attempts.is_empty() {
            vec![Attempt::new(Basis::RuleNotHeld(rule), Reason::ScopeMissing)]
        } else {
            attempts
        }
    }

    /// Tries one scope: it must be held, at the place, and for an own scope the instance must be
    /// the subject's (AC-15 to AC-18, AC-22).
    fn scope(&self, scope: &ScopeId, operation: Operation) -> Vec<Attempt<'a>> {
        let platform = &self.state.platform;
        let found = scopes::find(platform, self.org, scope);
        let is_own = found.as_ref().is_some_and(|info| info.own);
        // A scope for reading creates nothing: a POST that it permits is a search.
        let is_create =
            operation.is_create && found.is_none_or(|info| info.level != Some(ScopeLevel::ReadOwn));
        let operation = Operation { is_create, ..operation };

        // Scopes for all instances come first, since they win over own scopes (AC-17).
        let wider = scopes::wider(platform, self.org, scope);
        let by_wider = self
            .held
            .iter()
            .filter(|granted| wider.contains(&granted.held.scope))
            .map(|granted| self.held_scope(granted, false, operation));
        let by_itself = self
            .held
            .iter()
            .filter(|granted| granted.held.scope == *scope)
            .map(|granted| self.held_scope(granted, is_own, operation));

        let attempts: Vec<Attempt<'a>> = by_wider.chain(by_itself).collect();
        if attempts.is_empty() {
            vec![Attempt::new(Basis::ScopeNotHeld(scope.clone()), Reason::ScopeMissing)]
        } else {
            attempts
        }
    }

    /// Tries one grant of a scope.
    fn held_scope(
        &self,
        GrantedScope { held, member_at }: &GrantedScope<'a>,
        is_own: bool,
        operation: Operation,
    ) -> Attempt<'a> {
        let permit = if is_own {
            self.owns(operation)
        } else {
            Ok((Reason::PermitScope, Obligations::empty()))
        };
        let basis = Basis::Scope(held.clone());
        self.at_places(basis, &Reach::of_grant(&held.places), *member_at, operation.is_read, permit)
    }

    /// Returns what a scope for the subject's own instances permits: creating an instance, a list
    /// that is limited to its own, or an instance that it created or is assigned (AC-18).
    fn owns(&self, operation: Operation) -> Result<(Reason, Obligations), Reason> {
        if operation.is_create {
            return Ok((Reason::PermitOwn, Obligations::empty()));
        }
        if !operation.on_instance {
            return Ok((Reason::PermitOwn, Obligations::OWN_ONLY));
        }

        let named = [self.context.created_by, self.context.assigned_to];
        let is_own = named.into_iter().flatten().any(|name| self.principal.is(name));
        if is_own { Ok((Reason::PermitOwn, Obligations::empty())) } else { Err(Reason::NotOwner) }
    }

    /// Tries scopes of which one is enough. A scope for all instances gives the reason before an
    /// own scope does (AC-17).
    fn any_scope(&self, wanted: &[ScopeId], operation: Operation) -> Vec<Attempt<'a>> {
        let mut all: Vec<_> = wanted.iter().map(|scope| self.scope(scope, operation)).collect();
        all.sort_by_key(|one| permit(one).map(|(reason, _)| reason));
        all.concat()
    }

    /// Tries the scopes that an endpoint lists.
    fn scopes_of_endpoint(&self, endpoint: MatchedEndpoint<'a>) -> Vec<Attempt<'a>> {
        let Some(routes) = endpoint.routes().filter(|routes| !routes.scopes.is_empty()) else {
            return Vec::new();
        };

        let reach = endpoint.own_reach();
        let operation = Operation {
            is_read: endpoint.is_read(),
            is_create: reach == OwnReach::New,
            on_instance: reach == OwnReach::Instance,
        };
        if routes.all_scopes {
            vec![self.every_scope(&routes.scopes, operation)]
        } else {
            self.any_scope(&routes.scopes, operation)
        }
    }

    /// Tries scopes that are all needed. The result is that of the worst one, and holds only where
    /// each of them holds.
    fn every_scope(&self, wanted: &'a [ScopeId], operation: Operation) -> Attempt<'a> {
        let mut per_scope: Vec<_> =
            wanted.iter().map(|scope| self.scope(scope, operation)).collect();

        // Of the scopes that are denied, the one farthest from a permit gives the reason.
        let denial = per_scope
            .iter()
            .filter_map(|attempts| deciding_deny(attempts))
            .min_by_key(|attempt| super::nearness(attempt.reason));
        let basis = Basis::EveryScope(wanted, per_scope.concat());
        if let Some(denial) = denial {
            return Attempt { reach: denial.reach.clone(), ..Attempt::new(basis, denial.reason) };
        }

        // The permit has the obligations of all scopes.
        spread_own_only(&mut per_scope);
        let permits: Vec<_> = per_scope.iter().filter_map(|attempts| permit(attempts)).collect();
        let obligations = permits.iter().fold(Obligations::empty(), |all, (_, one)| all | *one);
        let reason = permits.iter().map(|(reason, _)| *reason).max().unwrap_or(Reason::PermitScope);
        let common_reach = per_scope
            .iter()
            .fold(Reach::Everywhere, |all, attempts| all.and(self.org, &reach(attempts)));
        Attempt {
            obligations,
            reach: self.without_closed_places(common_reach),
            ..Attempt::new(basis, reason)
        }
    }

    /// Tries the scopes for a request about a scope or an entity.
    fn scopes_of_ask(&self, ask: Ask<'_>, audience: Audience) -> Vec<Attempt<'a>> {
        let on_instance = self.context.instance;
        match ask {
            Ask::Scope { scope } => {
                let Ok(id) = scope.parse::<ScopeId>() else { return Vec::new() };
                let id = scopes::canonical(self.org, &id);

                let level =
                    scopes::find(&self.state.platform, self.org, &id).and_then(|info| info.level);
                let is_read = matches!(level, Some(ScopeLevel::Read | ScopeLevel::ReadOwn));
                self.scope(&id, Operation { is_read, is_create: false, on_instance })
            }
            Ask::Entity { entity, action: EntityAction::View } => self.node(entity, audience),
            Ask::Entity { entity, action } => {
                let is_read = action == EntityAction::Read;
                let is_create = action == EntityAction::Create;
                let operation =
                    Operation { is_read, is_create, on_instance: on_instance && !is_create };

                let wanted = scopes_of_entity(self.state, self.org, entity, action);
                self.any_scope(&wanted, operation)
            }
            Ask::Endpoint { .. } | Ask::Module { .. } | Ask::Rule { .. } => Vec::new(),
        }
    }

    /// Tries the scopes that open a node of the navigation tree (AC-14). Any scope of the node's
    /// domain opens it. A custom entity's node is open to every employee with a control, but is
    /// empty without a scope of the entity.
    fn node(&self, node: &str, audience: Audience) -> Vec<Attempt<'a>> {
        let platform = &self.state.platform;
        let is_custom = self.org.entities.contains_key(node);
        if !is_custom && !platform.domains.iter().any(|domain| domain.id.as_str() == node) {
            return Vec::new();
        }

        let is_of_node = |GrantedScope { held, .. }: &&GrantedScope<'a>| {
            scopes::find(platform, self.org, &held.scope).is_some_and(|info| info.domain == node)
        };
        let attempt = |GrantedScope { held, member_at }: &GrantedScope<'a>, obligations| {
            let basis = Basis::Scope(held.clone());
            let permit = Ok((Reason::PermitScope, obligations));
            self.at_places(basis, &Reach::of_grant(&held.places), *member_at, true, permit)
        };

        let with_content = self
            .held
            .iter()
            .filter(is_of_node)
            .map(|granted| attempt(granted, Obligations::empty()));

        // `Obligations::EMPTY` is the flag for a node without content, unlike `empty()` above.
        let opens_empty = is_custom && audience == Audience::Employee;
        let without_content = self
            .held
            .iter()
            .filter(|granted| opens_empty && granted.held.control.is_some() && !is_of_node(granted))
            .map(|granted| attempt(granted, Obligations::EMPTY));

        with_content.chain(without_content).collect()
    }

    /// Tries the permission sets of a user, at their places (UM-8, UM-9), and adds masking if
    /// needed.
    fn permission(&self, user: &'a User, permission: &Permission) -> Vec<Attempt<'a>> {
        let mut attempts = self.set(user, permission);

        let shows_profile = permission.module.as_str() == CUSTOMER_PROFILE
            && matches!(permission.action, Action::View | Action::Edit);
        if shows_profile && self.lacks_personal_data(user) {
            for attempt in attempts.iter_mut().filter(|attempt| attempt.permits()) {
                attempt.obligations |= Obligations::MASK;
            }
        }
        attempts
    }

    /// Returns whether a user may not view personal data at the requested place, or in the whole
    /// org if there is none. Such a user sees a customer's profile masked (UM-21).
    fn lacks_personal_data(&self, user: &'a User) -> bool {
        let Ok(module) = CUSTOMER_PII.parse() else { return false };
        let attempts = self.set(user, &Permission { module, action: Action::View });
        permit(&attempts).is_none_or(|(_, obligations)| obligations.contains(Obligations::PLACES))
    }

    /// Tries the permission sets that grant a permission.
    fn set(&self, user: &'a User, permission: &Permission) -> Vec<Attempt<'a>> {
        let in_force = self.org.sets_in_force(user, self.state.clock);
        let granting =
            in_force.filter(|set| set_grants(self.state, self.org, set.grant, permission));

        let permit = Ok((Reason::PermitSet, Obligations::empty()));
        let is_read = permission.action == Action::View;
        let attempt = |set: EffectiveSet<'a>| {
            let basis = Basis::Permission(permission.clone(), Some(set));
            let held_at = Reach::of_grant(&set.grant.places);
            self.at_places(basis, &held_at, set.member_at, is_read, permit)
        };

        let attempts: Vec<Attempt<'a>> = granting.map(attempt).collect();
        if attempts.is_empty() {
            let basis = Basis::Permission(permission.clone(), None);
            vec![Attempt::new(basis, Reason::PermissionMissing)]
        } else {
            attempts
        }
    }
}

/// If one required scope permits only the subject's own instances, limits every grant to those. A
/// grant for all instances is then no better than an own one, so the places of both count.
fn spread_own_only(per_scope: &mut [Vec<Attempt<'_>>]) {
    let is_own_only = per_scope
        .iter()
        .filter_map(|attempts| permit(attempts))
        .any(|(_, obligations)| obligations.contains(Obligations::OWN_ONLY));
    if !is_own_only {
        return;
    }

    for attempt in per_scope.iter_mut().flatten().filter(|attempt| attempt.permits()) {
        attempt.obligations |= Obligations::OWN_ONLY;
    }
}

/// Returns the attempt that gives the reason for a deny; `None` if any attempt permits.
fn deciding_deny<'r, 'a>(attempts: &'r [Attempt<'a>]) -> Option<&'r Attempt<'a>> {
    if permit(attempts).is_some() {
        return None;
    }
    let reason = nearest_deny(attempts)?;
    attempts.iter().find(|attempt| attempt.reason == reason)
}
