//! Lists everything that a subject may do, exactly at one revision, and the grants that permit it.
//!
//! Endpoints and navigation nodes are checked with the index one by one, so the results are those
//! of real checks. Trials are ignored, because they change nobody's access.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_decide::decide;
use bailiwick_decide::evaluate::people::{Principal, named_place};
use bailiwick_decide::evaluate::{MatchedEndpoint, without_trial};
use bailiwick_decide::index::Index;
use bailiwick_model::bundles::{grants_of_set, rights_of};
use bailiwick_model::group_sets::EffectiveSet;
use bailiwick_model::ids::*;
use bailiwick_model::limits::PATH_SEGMENTS_MAX;
use bailiwick_model::object::{RoleGrant, User, UserType};
use bailiwick_model::path::{TAIL, example};
use bailiwick_model::permission::{ADMINISTRATION, Actions};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::reach::Reach;
pub use bailiwick_model::report::what_can::{
    EndpointCan, NodeCan, PermissionCan, PrivilegeCan, WhatCan,
};
use bailiwick_model::request::{
    Ask, Context, Decision, EntityAction, Obligations, Reason, Request, Subject, Verdict,
};
use bailiwick_model::scopes;
use bailiwick_model::state::{OrgState, State};

/// Returns everything that a subject may do. If the context names a place, only what holds there.
pub fn what_can(
    state: &State,
    index: &Index,
    org: &str,
    subject: Subject<'_>,
    context: Context<'_>,
) -> WhatCan {
    let by_token =
        context.by_token || state.orgs.get(org).is_some_and(|org| org.tokens_name_applications());
    let context = Context { by_token, ..context };

    let (of, principal, place) = match resolve(state, org, subject, context) {
        Ok(found) => found,
        Err(reason) => return WhatCan { closed: Some(reason), ..WhatCan::default() },
    };

    let mut can = WhatCan::default();
    match principal {
        Principal::Place => {}
        Principal::User(user) => {
            can.permissions =
                permissions(state, of, user).into_iter().map(|(row, _)| row).collect();
            can.scopes = scopes::of_user(state, of, user);
            can.privileges = privileges(state, of, &user.more().roles);
        }
        Principal::Application(application) => {
            can.scopes = scopes::of_application(state, of, application);
            can.privileges = privileges(state, of, &application.roles);
        }
    }

    if let Some(place) = place {
        can.permissions.retain(|row| Reach::of_grant(&row.places).covers(of, &place));
        can.scopes.retain(|held| Reach::of_grant(&held.places).covers(of, &place));
        // At a suspended store, only administration goes on.
        if context.place.is_some_and(|text| named_place(of, text, false).is_err()) {
            can.permissions.retain(|row| row.module.as_str().starts_with(ADMINISTRATION));
            can.scopes.clear();
        }
    }

    can.endpoints = endpoints(state, of, |method, path| {
        let request = Request { org, subject, ask: Ask::Endpoint { method, path }, context };
        let (decision, extensions_only) = decide_endpoint(index, &request);
        (without_trial(state, &request, decision), extensions_only)
    });
    can.nodes = navigation(state, of, index, subject, context);
    can
}

/// Finds the organisation, the subject and the context's place, or the reason why every request of
/// the subject is denied.
fn resolve<'a>(
    state: &'a State,
    org: &str,
    subject: Subject<'_>,
    context: Context<'_>,
) -> Result<(&'a OrgState, Principal<'a>, Option<Place>), Reason> {
    let org = state.orgs.get(org).ok_or(Reason::OrgUnknown)?;
    if !org.org.active {
        return Err(Reason::OrgSuspended);
    }

    let principal = Principal::find(org, subject)?;
    principal.check_active(state, context.by_token)?;

    let place = context.place.map(|text| named_place(org, text, true)).transpose()?;
    Ok((org, principal, place))
}

/// Decides a call in the context that favours its subject most. Also returns whether the decision
/// holds only for extensions.
fn decide_endpoint(index: &Index, request: &Request<'_>) -> (Decision, bool) {
    let decision = decide(index, request);
    match decision.reason {
        Reason::NotOwner => {
            let creator = request.subject.to_string();
            let context = Context { created_by: Some(&creator), ..request.context };
            let own = decide(index, &Request { context, ..*request });
            (Decision { obligations: own.obligations | Obligations::OWN_ONLY, ..own }, false)
        }
        Reason::ForbiddenToApplications => {
            let context = Context { body_type: Some("extension"), ..request.context };
            (decide(index, &Request { context, ..*request }), true)
        }
        _other => (decision, false),
    }
}

/// Returns the items of the back office's menu that the subject sees.
fn navigation(
    state: &State,
    org: &OrgState,
    index: &Index,
    subject: Subject<'_>,
    context: Context<'_>,
) -> Vec<NodeCan> {
    let domains = state.platform.domains.iter().map(|domain| domain.id.as_str());
    let nodes: BTreeSet<&str> = domains.chain(org.entities.keys().map(EntityId::as_str)).collect();

    let mut visible = Vec::new();
    for node in nodes {
        let ask = Ask::Entity { entity: node, action: EntityAction::View };
        let decision = decide(index, &Request { org: org.org.org.as_str(), subject, ask, context });
        if decision.verdict() == Verdict::Permit {
            visible.push(NodeCan {
                node: node.into(),
                full: !decision.obligations.contains(Obligations::EMPTY),
                limited: decision.obligations.contains(Obligations::PLACES),
            });
        }
    }
    visible
}

fn privileges(state: &State, org: &OrgState, roles: &[RoleGrant]) -> Vec<PrivilegeCan> {
    let held = rights_of(state, org, roles);
    let mut all: Vec<_> = held
        .map(|(grant, right)| PrivilegeCan {
            privilege: right.clone(),
            role: grant.role.clone(),
            bounds: grant.bounds,
        })
        .collect();
    all.sort();
    all
}

/// A user's permissions, each with the user group that it comes through, if any.
pub(super) fn permissions<'a>(
    state: &State,
    org: &'a OrgState,
    user: &'a User,
) -> Vec<(PermissionCan, Option<&'a UserGroupId>)> {
    let modules = org.modules(&state.platform);

    if user.user_type == UserType::Owner {
        let everywhere = |module: &bailiwick_model::platform::Module| PermissionCan {
            module: module.id.clone(),
            actions: Actions::all(),
            set: None,
            places: vec![Place::Org],
            bounds: Bounds::ALWAYS,
        };
        return modules.iter().map(|module| (everywhere(module), None)).collect();
    }

    let offered: BTreeMap<&ModuleId, Actions> =
        modules.iter().map(|module| (&module.id, module.offered)).collect();

    let mut met = BTreeMap::new();
    let mut all = Vec::new();
    for set in org.sets_in_force(user, state.clock) {
        let EffectiveSet { grant, group, member_at, bounds } = set;
        let [held, open] = &*met.entry((&grant.places, member_at)).or_insert_with(|| {
            let held = set.reach(org, user);
            [held.clone(), held.open(org)].map(|reach| reach.places(org))
        });
        let is_custom = org.sets.contains_key(&grant.set);
        for granted in grants_of_set(state, org, &grant.set) {
            let Some(offered) = offered.get(&granted.module) else { continue };
            let actions = if is_custom { granted.actions & *offered } else { granted.actions };
            let places =
                if granted.module.as_str().starts_with(ADMINISTRATION) { held } else { open };
            if !actions.is_empty() && !places.is_empty() {
                let module = granted.module.clone();
                let set = Some(grant.set.clone());
                let places = places.clone();
                all.push((PermissionCan { module, actions, set, places, bounds }, group));
            }
        }
    }

    all.sort();
    all
}

/// Endpoints that may be called: each is asked about by a path that only it matches.
fn endpoints(
    state: &State,
    org: &OrgState,
    mut ask: impl FnMut(&str, &str) -> (Decision, bool),
) -> Vec<EndpointCan> {
    let own = org
        .endpoints
        .values()
        .filter(|endpoint| endpoint.matchable)
        .map(|endpoint| (&endpoint.id, &endpoint.template));
    let beneath = state
        .platform
        .endpoints
        .iter()
        .filter(|endpoint| !org.endpoints.contains_key(&endpoint.id));
    let all: Vec<_> =
        own.chain(beneath.map(|endpoint| (&endpoint.id, &endpoint.template))).collect();

    let unknown = unused_segment(all.iter().map(|(id, _)| id.as_str()));
    let mut open: Vec<EndpointCan> = all
        .into_iter()
        .filter_map(|(id, template)| {
            let (method, canonical) = id.as_str().split_once(' ')?;
            let path = if canonical.ends_with(TAIL) {
                tail_example(state, org, id, &unknown)?
            } else {
                example(canonical, &unknown)
            };
            let (decision, extensions_only) = ask(method, &path);
            let can = || EndpointCan {
                endpoint: id.clone(),
                template: template.clone(),
                decision,
                extensions_only,
            };
            (decision.verdict() == Verdict::Permit).then(can)
        })
        .collect();

    open.sort_by(|left, right| left.endpoint.cmp(&right.endpoint));
    open
}

/// A path that is routed to an endpoint whose last parameter matches any number of segments. Other
/// endpoints can take the paths of some lengths; `None` if they take all.
fn tail_example(state: &State, org: &OrgState, id: &EndpointId, filling: &str) -> Option<String> {
    let (method, canonical) = id.as_str().split_once(' ')?;
    let is_routed_here = |path: &String| {
        MatchedEndpoint::find(&state.platform, org, method, path)
            .is_ok_and(|found| found.id() == id)
    };
    (1..=PATH_SEGMENTS_MAX)
        .map(|segments| vec![filling; segments].join("/"))
        .map(|tail| example(&canonical.replace(TAIL, &tail), filling))
        .find(is_routed_here)
}

/// A segment that no template has as a literal. It is a plain ID, since applications are denied
/// calls about a registration with any other ID (APP-4).
fn unused_segment<'a>(templates: impl Iterator<Item = &'a str>) -> String {
    let only = |literal: &str| literal.bytes().all(|byte| byte == b'_');
    let longest =
        templates.flat_map(|id| id.split('/')).filter(|literal| only(literal)).map(str::len).max();
    "_".repeat(longest.unwrap_or(0) + 1)
}
