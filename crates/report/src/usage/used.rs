//! The grants that a permit rests on, read off the trace of its evaluation.

use std::collections::BTreeSet;

use bailiwick_decide::evaluate::people::{CUSTOMER_PII, CUSTOMER_PROFILE, Principal, administers};
use bailiwick_decide::evaluate::{Attempt, Basis, MatchedEndpoint, Trace, evaluate};
use bailiwick_model::access::{Level, Levels};
use bailiwick_model::admin_module::AdminModule;
use bailiwick_model::bundles::grants_of_set;
use bailiwick_model::cell::Cell;
use bailiwick_model::group_sets::EffectiveSet;
use bailiwick_model::ids::*;
use bailiwick_model::object::{CredentialKind, Group, User, UserType};
use bailiwick_model::permission::{Action, Permission};
use bailiwick_model::place::Place;
use bailiwick_model::reach::Reach;
use bailiwick_model::report::usage::Used;
use bailiwick_model::request::{Ask, Obligations, Reason, Request, Verdict};
use bailiwick_model::scopes::{self, HeldScope};
use bailiwick_model::state::{OrgState, State, Via};

/// Returns the grants that permit a request; empty if the request is denied.
pub fn used_by(state: &State, request: &Request<'_>) -> BTreeSet<Used> {
    let mut used = BTreeSet::new();
    let (decision, trace) = evaluate(state, request);
    let Some(org) = trace.org.filter(|_| decision.verdict() == Verdict::Permit) else {
        return used;
    };

    if decision.reason == Reason::PermitOpen {
        used.extend(trace.endpoint.map(|endpoint| Used::Open(endpoint.id().clone())));
    }

    if let Some((group, via)) = trace.group {
        // If the group only observes, and its cell wouldn't permit the call, only the group's
        // allocation counts as used (AG-33).
        used.extend(trace.endpoint.iter().flat_map(|endpoint| cells(org, group, *endpoint)));
        used.extend(trace.store.map(|store| match via {
            Via::Explicit => Used::Allocation(group.id.clone(), store.code.clone()),
            Via::Default => Used::Default(group.id.clone()),
        }));
    }

    let collector = Collector { state, org, request, trace: &trace };
    trace
        .outcomes
        .iter()
        .flat_map(|outcomes| &outcomes.attempts)
        .for_each(|attempt| collector.attempt(attempt, &mut used));

    // A user or an application is used whenever anything of theirs is.
    match trace.principal {
        Some(Principal::User(user)) => used.insert(Used::User(user.id.clone())),
        Some(Principal::Application(application)) => {
            // Without a key in force its calls are denied, also if it shows that key to nobody.
            // Only an identity provider's token needs no key.
            let mut in_force =
                state.valid_keys_of(application).filter(|_| !request.context.by_token);
            if let (Some(only), None) = (in_force.next(), in_force.next()) {
                used.insert(Used::Credential(only.id.clone()));
            }
            used.insert(Used::Application(application.id.clone()))
        }
        Some(Principal::Place) | None => false,
    };
    used
}

/// Returns what is used by whoever signs in with a credential. A user may then list and change
/// things here, so all that they have for administration counts.
pub fn of_credential(state: &State, id: &CredentialId) -> BTreeSet<Used> {
    let mut used = BTreeSet::from([Used::Credential(id.clone())]);
    let Some(CredentialKind::User { org, user }) =
        state.credentials.get(id).map(|credential| &credential.kind)
    else {
        return used;
    };
    let Some((org, user)) = state.orgs.get(org).and_then(|org| Some((org, org.users.get(user)?)))
    else {
        return used;
    };
    used.insert(Used::User(user.id.clone()));
    if user.user_type == UserType::Owner {
        used.insert(Used::Owner(user.id.clone()));
    }
    let administers =
        |module: &ModuleId| AdminModule::ALL.iter().any(|sub| sub.module() == module.as_str());
    for held in org.sets_in_force(user, state.clock) {
        let grant = held.grant;
        let granted = grants_of_set(state, org, &grant.set)
            .iter()
            .filter(|granted| administers(&granted.module));
        let permissions = granted.flat_map(|granted| {
            granted
                .actions
                .each()
                .map(|action| Permission { module: granted.module.clone(), action })
        });
        let permissions: Vec<Used> =
            permissions.map(|permission| Used::Permission(grant.set.clone(), permission)).collect();
        if !permissions.is_empty() {
            used.extend(assignment(user, held, grant.places.iter()));
            used.extend(permissions);
        }
    }

    let assignable = org.assignable_by(user, state.clock).into_iter();
    used.extend(assignable.map(|held| Used::Membership(user.id.clone(), held.through.clone())));
    used
}

/// Returns the grants by which a user has a permission set at some of its places.
fn assignment<'a>(
    user: &User,
    held: EffectiveSet<'_>,
    places: impl Iterator<Item = &'a Place>,
) -> Vec<Used> {
    let user = &user.id;
    let set = &held.grant.set;
    let at = |place: &Place| match held.group {
        Some(group) => Used::GroupSet(group.clone(), set.clone(), place.clone()),
        None => Used::Set(user.clone(), set.clone(), place.clone()),
    };
    let membership = held.group.map(|group| Used::Membership(user.clone(), group.clone()));
    places.map(at).chain(membership).collect()
}

/// Returns the levels of a group's cell that permit a call; empty if the cell doesn't permit it.
fn cells(org: &OrgState, group: &Group, endpoint: MatchedEndpoint<'_>) -> Vec<Used> {
    let Some(mapped) = endpoint.mapped(org) else { return Vec::new() };
    let Cell { held, needed, admitted } = Cell::for_endpoint(group, mapped);
    if !admitted || !held.intersects(needed) {
        return Vec::new();
    }
    if group.wildcard {
        return vec![Used::Wildcard(group.id.clone())];
    }
    let (endpoint, resource) = mapped;
    let both = [(Levels::R, Level::Read), (Levels::W, Level::Write)];
    let does = both.into_iter().filter(|(bit, _)| (held & needed).contains(*bit));
    does.map(|(_, level)| Used::Cell(group.id.clone(), resource.clone(), endpoint.class, level))
        .collect()
}

/// Names the grants of a user or an application.
struct Collector<'a> {
    state: &'a State,
    org: &'a OrgState,
    request: &'a Request<'a>,
    trace: &'a Trace<'a>,
}

impl Collector<'_> {
    fn attempt(&self, attempt: &Attempt<'_>, used: &mut BTreeSet<Used>) {
        let Some(principal) = self.trace.principal.filter(|_| attempt.permits()) else { return };
        match (&attempt.basis, principal) {
            (Basis::Owner, Principal::User(user)) => {
                used.insert(Used::Owner(user.id.clone()));
            }
            (Basis::Rule(held), Principal::User(user)) => {
                used.insert(match held.membership {
                    Some(membership) => Used::Membership(user.id.clone(), membership.group.clone()),
                    None => Used::Owner(user.id.clone()),
                });
            }
            (Basis::EveryScope(_, each), _) => each.iter().for_each(|one| self.attempt(one, used)),
            (Basis::Scope(held), Principal::User(user)) => {
                self.scope(user, held, attempt.obligations.contains(Obligations::EMPTY), used)
            }
            (Basis::Scope(held), Principal::Application(application)) => {
                let id = &application.id;
                used.extend(
                    self.including(&application.scopes, held)
                        .map(|scope| Used::ApplicationScope(id.clone(), scope)),
                );
            }
            (Basis::Permission(permission, Some(held)), Principal::User(user)) => {
                self.set(user, *held, permission, used);
                let profile = permission.module.as_str() == CUSTOMER_PROFILE
                    && matches!(permission.action, Action::View | Action::Edit);
                if profile && !attempt.obligations.contains(Obligations::MASK) {
                    self.add_unmasking_grants(used);
                }
            }
            (Basis::Privilege(rights, Some(role)), principal) => {
                used.extend(
                    rights.iter().map(|right| Used::Right(role.role.clone(), (*right).clone())),
                );
                match principal {
                    Principal::User(user) => {
                        used.insert(Used::UserRole(user.id.clone(), role.role.clone()))
                    }
                    Principal::Application(application) => used
                        .insert(Used::ApplicationRole(application.id.clone(), role.role.clone())),
                    Principal::Place => false,
                };
            }
            (Basis::Group(Some(group)), Principal::Application(application)) => {
                used.insert(Used::ApplicationGroup(application.id.clone(), group.id.clone()));
                used.extend(
                    self.trace
                        .endpoint
                        .iter()
                        .flat_map(|endpoint| cells(self.org, group, *endpoint)),
                );
            }
            // A grant that isn't held permits nothing, and no other subjects hold these.
            (
                Basis::Owner
                | Basis::Scope(_)
                | Basis::ScopeNotHeld(_)
                | Basis::Rule(_)
                | Basis::RuleNotHeld(_)
                | Basis::Permission(..)
                | Basis::Privilege(..)
                | Basis::Group(_),
                _,
            ) => {}
        }
    }

    /// Adds the membership, the control and the scope by which a scope is held. The platform's
    /// default scopes come with any control, so for these all controls of the group are added
    /// (AC-4).
    fn scope(&self, user: &User, held: &HeldScope, opens_empty: bool, used: &mut BTreeSet<Used>) {
        let Some(group) = held.group.as_ref().and_then(|id| self.org.user_groups.get(id)) else {
            return;
        };

        used.insert(Used::Membership(user.id.clone(), group.id.clone()));
        let listed = |id: &ControlId| scopes::of_control(&self.state.platform, self.org, id);
        let Some(named) = &held.control else {
            let in_force = group.controls.iter().filter(|grant| {
                grant.bounds.hold(self.state.clock) && listed(&grant.control).is_some()
            });
            used.extend(
                in_force.map(|grant| Used::Control(group.id.clone(), grant.control.clone())),
            );
            return;
        };

        used.insert(Used::Control(group.id.clone(), named.clone()));
        // With any control, a custom entity's node opens empty. No scope is used for that (AC-14).
        if !opens_empty {
            used.extend(
                self.including(listed(named).unwrap_or_default(), held)
                    .map(|scope| Used::Scope(named.clone(), scope)),
            );
        }
    }

    /// Returns those of the listed scopes that include a held one, by their canonical names.
    fn including<'s>(
        &'s self,
        listed: &'s [ScopeId],
        held: &'s HeldScope,
    ) -> impl Iterator<Item = ScopeId> + 's {
        let includes = |scope: &&ScopeId| {
            scopes::closure(&self.state.platform, self.org, [*scope]).contains_key(&held.scope)
        };
        listed.iter().filter(includes).map(|scope| scopes::canonical(self.org, scope))
    }

    /// Adds the permission set at those of its places that count for this request, and its
    /// permission.
    fn set(
        &self,
        user: &User,
        held: EffectiveSet<'_>,
        permission: &Permission,
        used: &mut BTreeSet<Used>,
    ) {
        let grant = held.grant;
        let at = self.trace.place.as_ref().and_then(|place| place.as_ref().ok());
        let open =
            |reach: Reach| if administers(self.request.ask) { reach } else { reach.open(self.org) };
        let limit = open(Reach::of_member(user, held.member_at));

        let counts = |place: &&Place| match at {
            Some(at) => place.covers(self.org, at),
            None if permission.action == Action::View => {
                open(Reach::of_places(std::slice::from_ref(*place))).may_meet(self.org, &limit)
            }
            None => **place == Place::Org,
        };
        let places = if grant.places.is_empty() { &[Place::Org][..] } else { &grant.places };
        used.extend(assignment(user, held, places.iter().filter(counts)));
        used.insert(Used::Permission(grant.set.clone(), permission.clone()));
    }

    /// Adds the grants that unmask a customer's profile. Without them the decision would have
    /// another obligation (UM-21).
    fn add_unmasking_grants(&self, used: &mut BTreeSet<Used>) {
        let ask = Ask::Module { module: CUSTOMER_PII, action: Action::View };
        used.extend(used_by(self.state, &Request { ask, ..*self.request }));
    }
}
