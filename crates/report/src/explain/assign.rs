//! Finds remedies for users and applications: assignments of existing bundles that would permit a
//! request.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_decide::evaluate::people::{Principal, scopes_of_entity};
use bailiwick_decide::evaluate::{MatchedEndpoint, Trace, check_cell};
use bailiwick_model::bundles::set_grants;
use bailiwick_model::cell::Cell;
use bailiwick_model::command::{Assign, Command, Field, Verb};
use bailiwick_model::ids::*;
use bailiwick_model::object::*;
use bailiwick_model::permission::Permission;
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::platform::PrivilegeKind;
use bailiwick_model::reach::Reach;
use bailiwick_model::request::{Ask, Reason, Request};
use bailiwick_model::scopes;
use bailiwick_model::state::{OrgState, State, Via};

use super::remedy::{Fix, covers, describe_replacement};

/// Number of remedies of one kind that are offered at most. The smallest come first.
// limits.md: omitted
pub const OFFERED_MAX: usize = 3;

/// Returns assignments that might permit a user's or an application's request. The caller must try
/// each.
pub fn fixes(state: &State, org: &OrgState, request: &Request<'_>, trace: &Trace<'_>) -> Vec<Fix> {
    let at = trace.place.as_ref().and_then(|place| place.as_ref().ok()).unwrap_or(&Place::Org);
    match trace.principal {
        // What else is missing shows after the subject is resumed.
        Some(Principal::User(user)) if !user.active => {
            vec![resume(ObjectId::User(user.org.clone(), user.id.clone()))]
        }
        Some(Principal::Application(one)) if !one.active => {
            vec![resume(ObjectId::Application(one.org.clone(), one.id.clone()))]
        }
        Some(Principal::User(user)) => {
            of_user(state, org, user, request, trace.endpoint.as_ref(), at)
        }
        Some(Principal::Application(application)) => {
            of_application(state, org, application, request, trace.endpoint.as_ref())
        }
        Some(Principal::Place) | None => Vec::new(),
    }
}

fn of_user(
    state: &State,
    org: &OrgState,
    user: &Arc<User>,
    request: &Request<'_>,
    called: Option<&MatchedEndpoint<'_>>,
    at: &Place,
) -> Vec<Fix> {
    if let Ask::Rule { rule } = request.ask {
        return super::rule::fix(org, user, rule, at).into_iter().collect();
    }

    let mut fixes = Vec::new();
    for permission in permissions(request.ask, called) {
        fixes.extend(set(state, org, user, &permission, at));
    }
    let wanted = wanted_scopes(state, org, request.ask, called);
    fixes.extend(join(state, org, user, &wanted, at));
    fixes.extend(control(state, org, user, &wanted, at));
    if let Some(called) = called {
        let reaches =
            |rights: &[PrivilegeId]| rights.iter().any(|right| called.privileges().contains(right));
        let internal =
            state.platform.roles.iter().filter(|role| role.internal && reaches(&role.rights));
        fixes.extend(internal.take(OFFERED_MAX).map(|role| user_role(user, &role.id)));
    }
    fixes
}

fn of_application(
    state: &State,
    org: &OrgState,
    application: &Arc<Application>,
    request: &Request<'_>,
    called: Option<&MatchedEndpoint<'_>>,
) -> Vec<Fix> {
    let mut fixes = Vec::new();
    if let Some(called) = called {
        let reaches = |right: &PrivilegeId| {
            called.endpoint_privilege() == Some(right) || called.privileges().contains(right)
        };
        let for_applications = |right: &PrivilegeId| {
            state
                .platform
                .privilege(right.as_str())
                .is_some_and(|p| p.kind != PrivilegeKind::Internal)
        };
        let opens = |rights: &[PrivilegeId]| {
            rights.iter().any(|right| reaches(right) && for_applications(right))
        };
        let own = org
            .roles
            .values()
            .filter(|role| opens(&role.rights))
            .map(|role| (role.rights.len(), &role.id));
        let predefined = state
            .platform
            .roles
            .iter()
            .filter(|role| !role.internal && opens(&role.rights))
            .map(|role| (role.rights.len(), &role.id));
        let mut roles: Vec<(usize, &RoleId)> = own.chain(predefined).collect();
        roles.sort();
        fixes.extend(
            roles
                .into_iter()
                .take(OFFERED_MAX)
                .map(|(_, role)| application_role(application, role)),
        );
        if let Some(mapped) = called.mapped(org) {
            let would_do = |group: &Arc<Group>| {
                check_cell(Cell::for_endpoint(group, mapped), Via::Explicit) == Reason::PermitGroup
            };
            let groups = org.groups.values().filter(|group| group.active && would_do(group));
            let present =
                application.group.as_ref().and_then(|id| org.groups.get(id)).map(|group| &**group);
            let mut groups: Vec<_> = groups.collect();
            groups.sort_by_key(|group| {
                (
                    group.wildcard,
                    present.is_some_and(|present| !covers(group, present)),
                    group.grants.len(),
                    group.id.clone(),
                )
            });
            fixes.extend(
                groups
                    .into_iter()
                    .take(OFFERED_MAX)
                    .map(|group| application_group(application, group, present)),
            );
        }
    }
    fixes.extend(
        wanted_scopes(state, org, request.ask, called)
            .iter()
            .take(OFFERED_MAX)
            .map(|scope| application_scope(application, scope)),
    );
    fixes
}

fn permissions(ask: Ask<'_>, called: Option<&MatchedEndpoint<'_>>) -> Vec<Permission> {
    match ask {
        Ask::Module { module, action } => {
            module.parse().ok().map(|module| Permission { module, action }).into_iter().collect()
        }
        Ask::Endpoint { .. } => called
            .and_then(MatchedEndpoint::routes)
            .map(|routes| routes.permissions.clone())
            .unwrap_or_default(),
        Ask::Scope { .. } | Ask::Entity { .. } | Ask::Rule { .. } => Vec::new(),
    }
}

fn wanted_scopes(
    state: &State,
    org: &OrgState,
    ask: Ask<'_>,
    called: Option<&MatchedEndpoint<'_>>,
) -> Vec<ScopeId> {
    match ask {
        Ask::Endpoint { .. } => called
            .and_then(MatchedEndpoint::routes)
            .map(|routes| routes.scopes.clone())
            .unwrap_or_default(),
        Ask::Scope { scope } => scope
            .parse::<ScopeId>()
            .ok()
            .map(|id| scopes::canonical(org, &id))
            .into_iter()
            .collect(),
        Ask::Entity { entity, action } => scopes_of_entity(state, org, entity, action),
        Ask::Module { .. } | Ask::Rule { .. } => Vec::new(),
    }
}

fn resume(target: ObjectId) -> Fix {
    Fix { text: format!("resume `{target}`"), command: Command::Resume { target } }
}

/// The smallest sets that grant the permission, at the place.
fn set(
    state: &State,
    org: &OrgState,
    user: &Arc<User>,
    permission: &Permission,
    at: &Place,
) -> Vec<Fix> {
    let grant = |set: &SetId| SetGrant {
        set: set.clone(),
        places: vec![at.clone()],
        bounds: Bounds::ALWAYS,
    };

    let own = org.sets.values().map(|set| (set.grants.len(), &set.id, &set.name));
    let standard = state
        .platform
        .sets
        .iter()
        .filter(|set| !org.sets.contains_key(&set.id))
        .map(|set| (set.grants.len(), &set.id, &set.name));

    // Assigned once more, a set that is held there for a while would be held for ever.
    let ended = |bounds: Bounds| bounds.not_after.is_some_and(|until| until <= state.clock);
    let limits = |held: &SetGrant| {
        !held.bounds.is_always() && !ended(held.bounds) && held.places.contains(at)
    };
    let is_limited =
        |id: &SetId| user.more().sets.iter().any(|held| held.set == *id && limits(held));

    let mut sets: Vec<_> = own
        .chain(standard)
        .filter(|(_, id, _)| !is_limited(id) && set_grants(state, org, &grant(id), permission))
        .collect();
    sets.sort_by(|a, b| (a.0, a.1).cmp(&(b.0, b.1)));

    let fix = |(_, id, name): (usize, &SetId, &bailiwick_model::name::Name)| Fix {
        text: format!("assign permission set `{name}` to `user:{}` at {at}", user.id),
        command: Command::AssignSets {
            org: user.org.clone(),
            user: user.id.clone(),
            verb: Verb::Add,
            sets: vec![Assign::new(id.as_str()).at(vec![at.clone()])],
            permissions: Vec::new(),
        },
    };
    sets.into_iter().take(OFFERED_MAX).map(fix).collect()
}

/// Returns the controls that grant any of the scopes, directly or by inclusion.
fn granting_controls<'a>(
    state: &'a State,
    org: &'a OrgState,
    wanted: &[ScopeId],
) -> BTreeSet<&'a ControlId> {
    if wanted.is_empty() {
        return BTreeSet::new();
    }
    let gives = |control: &&ControlId| {
        let held = scopes::of_control(&state.platform, org, control).unwrap_or_default();
        let all = scopes::closure(&state.platform, org, held);
        wanted.iter().any(|scope| all.contains_key(scope))
    };
    org.controls
        .keys()
        .chain(state.platform.controls.iter().map(|control| &control.id))
        .filter(gives)
        .collect()
}

/// Returns memberships of user groups that grant one of the scopes now, at the place.
fn join(
    state: &State,
    org: &OrgState,
    user: &Arc<User>,
    wanted: &[ScopeId],
    at: &Place,
) -> Vec<Fix> {
    let granting = granting_controls(state, org, wanted);
    let is_member = |group: &UserGroup| {
        user.more().groups.iter().any(|membership| membership.group == group.id)
    };

    let groups = org
        .user_groups
        .values()
        .filter(|group| group.audience == user.audience() && !is_member(group));

    let reaches =
        |grant: &ControlGrant| *at == Place::Org || Reach::of_grant(&grant.places).covers(org, at);
    let gives = |grant: &ControlGrant| {
        granting.contains(&grant.control) && grant.bounds.hold(state.clock) && reaches(grant)
    };

    let mut groups: Vec<_> = groups.filter(|group| group.controls.iter().any(gives)).collect();
    groups.sort_by_key(|group| (group.controls.len(), group.id.clone()));
    groups.into_iter().take(OFFERED_MAX).map(|group| membership(user, group)).collect()
}

pub fn membership(user: &User, group: &UserGroup) -> Fix {
    Fix {
        text: format!("add `user:{}` to user group `{}`", user.id, group.name),
        command: Command::AssignMembers {
            org: user.org.clone(),
            group: group.id.as_str().into(),
            verb: Verb::Add,
            users: vec![user.id.clone()],
            bounds: Bounds::ALWAYS,
            applications: Vec::new(),
        },
    }
}

/// Returns assignments of controls with one of the scopes, at the place, to a group of the user.
/// All members of the group would get the control. One whose limits that would lift is left out.
fn control(
    state: &State,
    org: &OrgState,
    user: &Arc<User>,
    wanted: &[ScopeId],
    at: &Place,
) -> Vec<Fix> {
    let Some(group) =
        user.more().groups.iter().find_map(|membership| org.user_groups.get(&membership.group))
    else {
        return Vec::new();
    };

    let granting = granting_controls(state, org, wanted);
    let own =
        org.controls.values().map(|control| (&control.id, control.audience, control.scopes.len()));
    let predefined =
        state.platform.controls.iter().filter(|control| !org.controls.contains_key(&control.id));
    let predefined =
        predefined.map(|control| (&control.id, control.audience, control.scopes.len()));

    let fits =
        |audience: Option<Audience>| audience.is_none_or(|audience| audience == group.audience);
    let stays = |grant: &ControlGrant| grant.bounds.is_always() && *at != Place::Org;
    let is_new =
        |id: &ControlId| group.controls.iter().all(|grant| grant.control != *id || stays(grant));

    let mut controls: Vec<_> = own
        .chain(predefined)
        .filter(|(id, audience, _)| fits(*audience) && granting.contains(id) && is_new(id))
        .collect();
    controls.sort_by_key(|(id, _, scopes)| (*scopes, (*id).clone()));

    let members = org.members_of(&group.id).len() as u64;
    let fix = |(id, _, _): (&ControlId, Option<Audience>, usize)| Fix {
        text: format!(
            "assign access control `{id}` at {at} to user group `{}` ({})",
            group.name,
            crate::impact::counted(members, "member")
        ),
        command: Command::AssignControls {
            org: group.org.clone(),
            group: group.id.as_str().into(),
            verb: Verb::Add,
            controls: vec![Assign::new(id.as_str()).at(vec![at.clone()])],
            users: Vec::new(),
        },
    };
    controls.into_iter().take(OFFERED_MAX).map(fix).collect()
}

fn user_role(user: &Arc<User>, role: &RoleId) -> Fix {
    Fix {
        text: format!("assign role `{role}` to `user:{}`", user.id),
        command: Command::AssignUserRoles {
            org: user.org.clone(),
            user: user.id.clone(),
            verb: Verb::Add,
            roles: vec![Assign::new(role.as_str())],
        },
    }
}

fn application_role(application: &Arc<Application>, role: &RoleId) -> Fix {
    Fix {
        text: format!("add role `{role}` to `application:{}`", application.id),
        command: Command::AssignRoles {
            org: application.org.clone(),
            application: application.id.clone(),
            verb: Verb::Add,
            roles: vec![Assign::new(role.as_str())],
        },
    }
}

fn application_group(
    application: &Arc<Application>,
    group: &Arc<Group>,
    present: Option<&Group>,
) -> Fix {
    Fix {
        text: format!(
            "assign access group `{}` to `application:{}`{}",
            group.name,
            application.id,
            describe_replacement(group, present)
        ),
        command: edit(application, Field::To(group.id.clone().into()), None),
    }
}

fn application_scope(application: &Arc<Application>, scope: &ScopeId) -> Fix {
    let mut scopes = (*application.scopes).clone();
    scopes.push(scope.clone());
    scopes.sort();
    scopes.dedup();
    Fix {
        text: format!("add scope `{scope}` to the credential of `application:{}`", application.id),
        command: edit(application, Field::Keep, Some(scopes)),
    }
}

fn edit(
    application: &Application,
    group: Field<bailiwick_model::command::GroupRef>,
    scopes: Option<Vec<ScopeId>>,
) -> Command {
    Command::EditApplication {
        org: application.org.clone(),
        application: application.id.clone(),
        name: None,
        group,
        scopes,
        source: Field::Keep,
        external: None,
    }
}
