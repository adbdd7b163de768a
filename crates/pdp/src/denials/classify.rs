//! Assigns a denied request to its group. A key is made only of what the policy defines, so callers
//! cannot add groups.

use bailiwick_policy::action_resource::ActionResource;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::evaluate::codes;
use bailiwick_policy::decide::evaluate::people::store_or_till;
use bailiwick_policy::decide::request::{Ask, Reason, Subject};
use bailiwick_policy::ids::{EndpointId, GroupId, ScopeId};
use bailiwick_policy::place::Place;
use bailiwick_policy::platform::Platform;
use bailiwick_policy::scopes;
use bailiwick_policy::state::OrgState;
use bailiwick_rpc::api::{DenialKey, DenialMode};

use super::row::{PATH_BYTES, Row, SUBJECT_BYTES, truncate};

/// Stands for an erased user about whom an application still asks.
const ERASED_SUBJECT: &str = "user:[erased]";

/// The reasons that mean that an access group lacks a grant.
const OF_ACCESS_GROUPS: [Reason; 4] =
    [Reason::ResourceNone, Reason::NeedsRead, Reason::NeedsWrite, Reason::EndpointExcluded];

/// A request to record.
#[derive(Clone, Copy)]
pub(crate) struct DeniedRequest<'a> {
    pub org: &'a str,
    pub subject: Subject<'a>,
    /// The HTTP method or another action.
    pub method: &'a str,
    /// The path or another resource, in its form for logs.
    pub path: &'a str,
    pub place: Option<&'a str>,
    pub reason: &'static str,
    /// Whether the request was permitted nonetheless.
    pub observed: bool,
}

impl DeniedRequest<'_> {
    /// Whether the request is a call of a path, which may be unknown or malformed.
    pub(super) fn is_call(&self) -> bool {
        self.path.starts_with('/') || self.is_malformed()
    }

    pub(super) fn endpoint<'v>(&self, view: &'v PolicyView) -> Option<&'v EndpointId> {
        if !self.is_call() || self.is_malformed() {
            return None;
        }
        view.index.endpoint_of(self.org, self.method, self.path)
    }

    /// The subject to record, and a row without denials.
    pub(super) fn classify(&self, view: &PolicyView, org: &OrgState) -> (Box<str>, Row) {
        // A till's decisions ignore the place, so an unknown one is not worth a row.
        let is_known_place = self.place.is_none_or(|place| has_place(org, place));
        let place = self.place.filter(|_| is_known_place || codes(self.subject).is_none());
        let is_stranger = !has_subject(org, self.subject) || (place.is_some() && !is_known_place);

        let target = if is_stranger { None } else { self.known_target(view, org) };
        let (method, resource) = target.unwrap_or((DenialKey::UNKNOWN, DenialKey::UNKNOWN));
        let (access_group, mode) = self.access_group(org);
        let is_of_group = OF_ACCESS_GROUPS.iter().any(|reason| reason.as_str() == self.reason);
        let key = DenialKey {
            method: method.to_owned(),
            resource: truncate(resource, PATH_BYTES).to_owned(),
            reason: self.reason.to_owned(),
            access_group: access_group.filter(|_| is_of_group).cloned(),
            mode,
        };

        let subject = if is_stranger && is_erased(org, self.subject) {
            ERASED_SUBJECT.into()
        } else {
            truncate(&self.subject.to_string(), SUBJECT_BYTES).into()
        };
        (subject, Row::new(key, place, is_stranger))
    }

    fn is_malformed(&self) -> bool {
        self.reason == Reason::PathMalformed.as_str()
    }

    /// The method and the template, or another action and its resource, if the policy has them.
    fn known_target<'a>(
        &'a self,
        view: &'a PolicyView,
        org: &'a OrgState,
    ) -> Option<(&'a str, &'a str)> {
        let platform = &view.state.platform;
        if !self.is_call() {
            let is_known = has_resource(platform, org, self.method, self.path);
            return is_known.then_some((self.method, self.path));
        }

        let id = self.endpoint(view)?;
        let (method, _) = id.as_str().split_once(' ')?;
        Some((method, template_of(platform, org, id)?))
    }

    /// The access group that applies to the subject, and how.
    fn access_group<'o>(&self, org: &'o OrgState) -> (Option<&'o GroupId>, DenialMode) {
        if let Subject::Application(id) = self.subject {
            let group = org.applications.get(id).and_then(|it| it.group.as_ref());
            return (group, DenialMode::Enforced);
        }

        let store = codes(self.subject).and_then(|(code, _)| org.stores.get(code));
        let Some(store) = store else { return (None, DenialMode::Enforced) };
        let in_force = org.effective_group(store).map(|(group, _)| &group.id);
        match org.trial_of(store) {
            _ if !self.observed => (in_force, DenialMode::Enforced),
            Some(trial) => (Some(trial), DenialMode::Trial),
            None => (in_force, DenialMode::Open),
        }
    }
}

/// The template of an endpoint, with its parameters named.
pub(crate) fn template_of<'a>(
    platform: &'a Platform,
    org: &'a OrgState,
    id: &EndpointId,
) -> Option<&'a str> {
    let own = org.endpoints.get(id).map(|endpoint| &*endpoint.template);
    own.or_else(|| platform.endpoint(id).map(|endpoint| &*endpoint.template))
}

fn has_subject(org: &OrgState, subject: Subject<'_>) -> bool {
    match subject {
        Subject::User(id) => org.users.contains_key(id),
        Subject::Application(id) => org.applications.contains_key(id),
        Subject::Store(code) => org.stores.contains_key(code),
        Subject::Till(id) => {
            let parse = |(store, till): (&str, &str)| store.parse().ok().zip(till.parse().ok());
            id.rsplit_once('/').and_then(parse).is_some_and(|key| org.tills.get(&key).is_some())
        }
    }
}

fn has_place(org: &OrgState, text: &str) -> bool {
    match store_or_till(text) {
        Some(subject) => has_subject(org, subject),
        None => text.parse::<Place>().is_ok_and(|place| place.is_known(org)),
    }
}

fn is_erased(org: &OrgState, subject: Subject<'_>) -> bool {
    let Subject::User(id) = subject else { return false };
    !org.erasures.is_empty()
        && id.parse().is_ok_and(|id| org.retired.contains_key(&org.org.erased_id(&id)))
}

/// Whether the policy defines a resource that is not a path.
fn has_resource(platform: &Platform, org: &OrgState, action: &str, resource: &str) -> bool {
    let has_entity = |entity: &str| {
        org.entities.contains_key(entity)
            || platform.scopes.iter().any(|scope| scope.entity.as_str() == entity)
            || platform.domains.iter().any(|domain| domain.id.as_str() == entity)
    };

    if let Ok(Some(ActionResource { entity, action, .. })) = ActionResource::parse(resource) {
        let is_defined = org.rules.actions_of(&entity).next().is_some()
            || org.table_for(&entity).is_some()
            || has_entity(&entity);
        return is_defined && org.actions_of(&entity).contains(action.as_str());
    }

    match Ask::parse(action, resource) {
        Ok(Ask::Module { module, .. }) => platform.module(module).is_some(),
        Ok(Ask::Entity { entity, .. }) => has_entity(entity),
        Ok(Ask::Scope { scope }) => scope
            .parse::<ScopeId>()
            .is_ok_and(|id| scopes::find(platform, org, &scopes::canonical(org, &id)).is_some()),
        Ok(Ask::Endpoint { .. } | Ask::Rule { .. }) | Err(_) => false,
    }
}
