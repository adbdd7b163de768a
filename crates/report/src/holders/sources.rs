//! Describes a permitted subject: the grants that permit it, their places and their end dates.

use std::sync::Arc;

use bailiwick_decide::authority::visibility::{Viewer, visible};
use bailiwick_decide::evaluate::people::{Principal, outcomes_with};
use bailiwick_decide::evaluate::{Attempt, Basis, MatchedEndpoint, codes};
use bailiwick_model::held_rules::HeldRule;
use bailiwick_model::ids::{ObjectId, ScopeId, Tick, UserGroupId};
use bailiwick_model::name::Name;
use bailiwick_model::object::{Group, Store, User};
use bailiwick_model::place::Place;
use bailiwick_model::reach::Reach;
use bailiwick_model::report::holders::{HeldGrant, Holder, NamedPlace, Source};
use bailiwick_model::request::{Ask, Decision, Obligations, Reason, Subject};
use bailiwick_model::scopes::{self, HeldScope};
use bailiwick_model::state::{OrgState, State, Via};

use super::relevance::Relevance;
use crate::who_can::{PermittedSubject, SubjectlessRequest};

pub(super) struct Describer<'a> {
    state: &'a State,
    org: &'a OrgState,
    /// `None` shows every name.
    viewer: Option<&'a Viewer>,
    request: SubjectlessRequest<'a>,
    within: Place,
    endpoint: Option<MatchedEndpoint<'a>>,
    relevance: Relevance<'a>,
}

/// A grant without its places.
#[derive(Clone, PartialEq, Eq)]
struct Terms {
    through: Vec<Source>,
    until: Option<Tick>,
    obligations: Obligations,
}

impl<'a> Describer<'a> {
    pub fn new(
        state: &'a State,
        org: &'a OrgState,
        viewer: Option<&'a Viewer>,
        request: SubjectlessRequest<'a>,
        within: Place,
    ) -> Self {
        let endpoint = match request.ask {
            Ask::Endpoint { method, path } => {
                MatchedEndpoint::find(&state.platform, org, method, path).ok()
            }
            Ask::Module { .. } | Ask::Scope { .. } | Ask::Entity { .. } | Ask::Rule { .. } => None,
        };
        let relevance = Relevance::new(state, org, vec![request.ask]);
        Self { state, org, viewer, request, within, endpoint, relevance }
    }

    /// Describes a user, given the places at which the user is permitted.
    pub fn user(&self, user: &'a Arc<User>, permits: &[(Place, Decision)]) -> Holder {
        let subject = Subject::User(user.id.as_str());
        let Some((first, mut decision)) = permits.first().cloned() else {
            return Holder { subject: subject.to_string(), ..Holder::default() };
        };
        let mut places = Vec::new();
        if first != self.within {
            let all = permits.iter().map(|(place, _)| place.clone()).collect();
            places = Reach::At(all).places(self.org);
            decision.obligations = permits
                .iter()
                .fold(Obligations::PLACES, |all, (_, decision)| all | decision.obligations);
        }
        Holder {
            places: places.iter().map(ToString::to_string).collect(),
            grants: self.grants(Principal::User(user), subject, permits),
            ..holder(subject.to_string(), user.name.as_str(), decision)
        }
    }

    /// Describes an application, a store or a till.
    pub fn other(&self, permitted: &PermittedSubject) -> Holder {
        let subject = Subject::parse(&permitted.subject).ok();
        let described = match subject {
            Some(Subject::Application(id)) => self.application(id, permitted.decision),
            Some(subject) => self.store_or_till(subject, permitted.decision),
            None => None,
        };
        let (name, grants) = described.unwrap_or_default();
        Holder { grants, ..holder(permitted.subject.to_string(), name, permitted.decision) }
    }

    fn application(&self, id: &str, decision: Decision) -> Option<(&'a str, Vec<HeldGrant>)> {
        let application = self.org.applications.get(id)?;
        let subject = Subject::Application(application.id.as_str());
        let permits = [(self.within.clone(), decision)];
        let grants = self.grants(Principal::Application(application), subject, &permits);
        Some((application.name.as_str(), grants))
    }

    fn store_or_till(
        &self,
        subject: Subject<'_>,
        decision: Decision,
    ) -> Option<(&'a str, Vec<HeldGrant>)> {
        let (code, till) = codes(subject)?;
        let store = self.org.stores.get(code)?;
        let till =
            till.and_then(|till| self.org.tills.get(&(store.code.clone(), till.parse().ok()?)));
        let name = till.and_then(|till| till.name.as_ref()).unwrap_or(&store.name);
        let terms = match decision.reason {
            Reason::PermitOpen => open_endpoint(decision),
            _ => self.allocation(store)?,
        };
        Some((name.as_str(), vec![self.grant(terms, &[Place::Store(store.code.clone())])]))
    }

    fn allocation(&self, store: &Store) -> Option<Terms> {
        let (group, via) = self.org.effective_group(store)?;
        let temporary = self.org.overrides.get(&store.code);
        let until = temporary
            .filter(|temporary| store.group.as_ref() == Some(&temporary.group))
            .map(|temporary| temporary.until);
        let kind = match (until, via) {
            (Some(_), _) => "break-glass",
            (None, Via::Explicit) => "access-group",
            (None, Via::Default) => "default-group",
        };
        let through = vec![self.access_group(kind, group)];
        Some(Terms { through, until, obligations: Obligations::empty() })
    }

    /// The grants that permit at any of the places, each with the largest of its places.
    fn grants(
        &self,
        principal: Principal<'a>,
        subject: Subject<'a>,
        permits: &[(Place, Decision)],
    ) -> Vec<HeldGrant> {
        let request = self.request.by(subject);
        let held = principal.scopes(self.state, self.org, |id| self.relevance.has_control(id));

        let mut grants: Vec<(Terms, Vec<Place>)> = Vec::new();
        for (place, decision) in permits {
            let found = if decision.reason == Reason::PermitOpen {
                vec![open_endpoint(*decision)]
            } else {
                let tried = outcomes_with(
                    self.state,
                    self.org,
                    principal,
                    &held,
                    &request,
                    self.endpoint,
                    Some(place),
                );
                let permitting = tried.attempts.iter().filter(|attempt| attempt.permits());
                permitting.map(|attempt| self.terms(attempt, tried.always)).collect()
            };

            for terms in found {
                match grants.iter_mut().find(|(known, _)| *known == terms) {
                    Some((_, places)) => places.push(place.clone()),
                    None => grants.push((terms, vec![place.clone()])),
                }
            }
        }

        grants
            .into_iter()
            .map(|(terms, places)| self.grant(terms, &Reach::At(places).places(self.org)))
            .collect()
    }

    fn terms(&self, attempt: &Attempt<'_>, always: Obligations) -> Terms {
        let platform = &self.state.platform;
        let org = self.org;
        let code = || org.org.org.clone();
        let (through, until) = match &attempt.basis {
            Basis::Owner => (vec![unnamed("owner")], None),
            Basis::Scope(held) => (self.scope(held), held.bounds.not_after),
            Basis::EveryScope(wanted, attempts) => self.every_scope(wanted, attempts),
            Basis::Permission(_, Some(held)) => {
                let id = held.grant.set.as_str();
                let own = org.sets.get(id).map(|set| &set.name);
                let name = own.or_else(|| platform.set(id).map(|set| &set.name));
                let object = ObjectId::Set(code(), held.grant.set.clone());
                let mut through = vec![self.source("permission-set", id, name, &object)];
                through.extend(held.group.map(|group| self.user_group(group)));
                (through, held.bounds.not_after)
            }
            Basis::Privilege(_, Some(grant)) => {
                let id = grant.role.as_str();
                let own = org.roles.get(id).map(|role| &role.name);
                let name = own.or_else(|| platform.role(id).map(|role| &role.name));
                let object = ObjectId::Role(code(), grant.role.clone());
                (vec![self.source("role", id, name, &object)], grant.bounds.not_after)
            }
            Basis::Group(Some(group)) => (vec![self.access_group("access-group", group)], None),
            Basis::Rule(held) => (self.rule(held), held.bounds.not_after),
            // These never permit.
            Basis::ScopeNotHeld(_)
            | Basis::RuleNotHeld(_)
            | Basis::Permission(_, None)
            | Basis::Privilege(_, None)
            | Basis::Group(None) => (Vec::new(), None),
        };
        Terms { through, until, obligations: attempt.obligations | always }
    }

    /// The access control and the user group that grant a scope. An application holds it directly.
    fn scope(&self, held: &HeldScope) -> Vec<Source> {
        let platform = &self.state.platform;
        let org = self.org;
        let mut through = Vec::new();
        if let Some(control) = &held.control {
            let id = control.as_str();
            let own = org.controls.get(id).map(|control| &control.name);
            let name = own.or_else(|| platform.control(id).map(|control| &control.name));
            let object = ObjectId::Control(org.org.org.clone(), control.clone());
            through.push(self.source("access-control", id, name, &object));
        } else {
            let id = held.implied_by.as_ref().unwrap_or(&held.scope).to_string();
            through.push(Source { kind: "scope".to_owned(), name: id.clone(), id });
        }
        through.extend(held.group.as_ref().map(|group| self.user_group(group)));
        through
    }

    /// A rule and its user group. An owner needs no membership.
    fn rule(&self, held: &HeldRule<'_>) -> Vec<Source> {
        let id = self.org.written_id(&held.rule.id).to_string();
        let holder = match held.membership {
            Some(membership) => self.user_group(membership.group),
            None => unnamed("owner"),
        };
        vec![Source { kind: "rule".to_owned(), name: id.clone(), id }, holder]
    }

    fn user_group(&self, id: &UserGroupId) -> Source {
        let name = self.org.user_groups.get(id).map(|group| &group.name);
        let object = ObjectId::UserGroup(self.org.org.org.clone(), id.clone());
        self.source("user-group", id.as_str(), name, &object)
    }

    /// The longest-lasting grant of each required scope. The access ends with the first of them.
    fn every_scope(
        &self,
        wanted: &[ScopeId],
        attempts: &[Attempt<'_>],
    ) -> (Vec<Source>, Option<Tick>) {
        let mut through = Vec::new();
        let mut ends = Vec::new();
        for scope in wanted {
            let wider = scopes::wider(&self.state.platform, self.org, scope);
            let held = attempts.iter().filter_map(|attempt| match &attempt.basis {
                Basis::Scope(held) if attempt.permits() => Some(held),
                _ => None,
            });
            let longest = held
                .filter(|held| held.scope == *scope || wider.contains(&held.scope))
                .max_by_key(|held| held.bounds.not_after.unwrap_or(Tick(u64::MAX)));
            let Some(held) = longest else { continue };
            ends.extend(held.bounds.not_after);
            for source in self.scope(held) {
                if !through.contains(&source) {
                    through.push(source);
                }
            }
        }
        (through, ends.into_iter().min())
    }

    fn access_group(&self, kind: &str, group: &Group) -> Source {
        let object = ObjectId::Group(group.org.clone(), group.id.clone());
        self.source(kind, group.id.as_str(), Some(&group.name), &object)
    }

    fn source(&self, kind: &str, id: &str, name: Option<&Name>, object: &ObjectId) -> Source {
        Source { kind: kind.to_owned(), id: id.to_owned(), name: self.name(id, name, object) }
    }

    fn grant(&self, terms: Terms, places: &[Place]) -> HeldGrant {
        HeldGrant {
            places: places.iter().map(|place| self.place(place)).collect(),
            through: terms.through,
            until: terms.until,
            obligations: terms.obligations.names().map(str::to_owned).collect(),
        }
    }

    fn place(&self, place: &Place) -> NamedPlace {
        let org = self.org;
        let (code, name) = match place {
            Place::Org => (org.org.org.as_str(), Some(&org.org.name)),
            Place::Zone(code) => (code.as_str(), org.zones.get(code).map(|zone| &zone.name)),
            Place::Concept(code) => (code.as_str(), org.concepts.get(code).map(|one| &one.name)),
            Place::Store(code) => (code.as_str(), org.stores.get(code).map(|store| &store.name)),
        };
        NamedPlace { id: place.to_string(), name: self.name(code, name, &place.id(&org.org.org)) }
    }

    /// The name of an object that the viewer sees, or else its ID.
    fn name(&self, id: &str, name: Option<&Name>, object: &ObjectId) -> String {
        match name {
            Some(name) if self.viewer.is_none_or(|it| visible(it, self.state, object)) => {
                name.as_str().to_owned()
            }
            _ => id.to_owned(),
        }
    }
}

fn holder(subject: String, name: &str, decision: Decision) -> Holder {
    Holder {
        subject,
        name: name.to_owned(),
        reason: decision.reason.as_str().to_owned(),
        obligations: decision.obligations.names().map(str::to_owned).collect(),
        would_deny: decision.would_deny.map(|reason| reason.as_str().to_owned()),
        ..Holder::default()
    }
}

fn open_endpoint(decision: Decision) -> Terms {
    Terms {
        through: vec![unnamed("open-endpoint")],
        until: None,
        obligations: decision.obligations,
    }
}

fn unnamed(kind: &str) -> Source {
    Source { kind: kind.to_owned(), ..Source::default() }
}
