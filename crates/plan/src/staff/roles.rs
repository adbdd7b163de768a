//! Roles: the org's own roles, and the predefined roles that users hold (APP-5, APP-6, APP-10,
//! APP-11, APP-20).

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::command::{Assign, Reference, Verb};
use bailiwick_model::ids::*;
use bailiwick_model::limits::HELD_MAX;
use bailiwick_model::name::{Name, fold};
use bailiwick_model::not_found;
use bailiwick_model::object::*;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::platform::{Platform, PlatformRole, PrivilegeKind};
use bailiwick_model::state::{OrgState, ROLE};

use super::user_groups;
use crate::draft::Draft;
use crate::invariants::Transition;
use crate::org as org_of;

/// An existing role: the org's own, or a predefined one.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Known<'a> {
    /// A role of the org, which is for applications.
    Own(&'a Arc<Role>),
    Predefined(&'a PlatformRole),
}

impl Known<'_> {
    pub(crate) fn id(&self) -> &RoleId {
        match self {
            Self::Own(role) => &role.id,
            Self::Predefined(role) => &role.id,
        }
    }
}

/// Finds a role by id, or by name if none has that id.
pub(crate) fn find<'a>(
    platform: &'a Platform,
    org: &'a OrgState,
    reference: &Reference,
) -> Result<Known<'a>, Rejection> {
    let text = &*reference.0;
    if let Some(role) = org.roles.get(text) {
        return Ok(Known::Own(role));
    }
    if let Some(role) = platform.role(text) {
        return Ok(Known::Predefined(role));
    }

    if let Some(role) = org.named(ROLE, text).and_then(|id| org.roles.get(&**id)) {
        return Ok(Known::Own(role));
    }
    let folded = fold(text);
    let predefined = platform.roles.iter().find(|role| *role.name.folded() == *folded);
    predefined.map(Known::Predefined).ok_or_else(|| not_found::role(text))
}

/// Returns the id of a role that exists, or that is held although it no longer exists.
pub(crate) fn held_or_found(
    platform: &Platform,
    org: &OrgState,
    held: &[RoleGrant],
    reference: &Reference,
) -> Result<RoleId, Rejection> {
    match find(platform, org, reference) {
        Ok(known) => Ok(known.id().clone()),
        Err(unknown) => held
            .iter()
            .map(|grant| &grant.role)
            .find(|id| id.as_str() == &*reference.0)
            .cloned()
            .ok_or(unknown),
    }
}

/// Returns the roles after an assignment. If any role is unknown, the assignment fails as a whole
/// (APP-16).
pub(crate) fn assigned(
    draft: &mut Draft<'_>,
    org: &OrgState,
    held: &[RoleGrant],
    verb: Verb,
    roles: &[Assign],
) -> Result<Vec<RoleGrant>, Rejection> {
    if roles.is_empty() && verb != Verb::Set {
        return Err(Rejection::new(
            RejectionCode::NothingNamed,
            format!("no roles specified to {verb}"),
        ));
    }
    check_count("roles", roles.len())?;

    let platform = &draft.state.platform;
    let mut grants: Vec<RoleGrant> = match verb {
        Verb::Set => Vec::new(),
        Verb::Add | Verb::Remove => held.to_vec(),
    };
    for assign in roles {
        if !assign.places.is_empty() {
            let message = format!(
                "role `{}` cannot be assigned at a place: roles apply everywhere",
                assign.bundle
            );
            return Err(Rejection::new(RejectionCode::PlaceForbidden, message));
        }

        match verb {
            Verb::Remove => {
                let role = held_or_found(platform, org, held, &assign.bundle)?;
                user_groups::reject_bounds_on_removal("roles", assign.bounds)?;
                grants.retain(|grant| grant.role != role);
            }
            Verb::Set | Verb::Add => {
                let role = find(platform, org, &assign.bundle)?.id().clone();
                user_groups::check_future_bounds(draft, assign.bounds)?;
                grants.retain(|grant| grant.role != role);
                grants.push(RoleGrant { role, bounds: assign.bounds });
            }
        }
    }

    grants.sort();
    Ok(grants)
}

pub(crate) fn check_count(what: &str, count: usize) -> Result<(), Rejection> {
    if count <= HELD_MAX {
        Ok(())
    } else {
        Err(Rejection::new(
            RejectionCode::TooMany,
            format!("too many {what} ({count}): the maximum is {HELD_MAX}"),
        ))
    }
}

/// Changes the internal roles of a user. Roles for applications are refused: custom roles, the
/// default role, and roles of endpoint privileges (APP-5).
pub(crate) fn assign_to_user(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    user: &UserId,
    verb: Verb,
    roles: &[Assign],
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let record = state.users.get(user).ok_or_else(|| {
        Rejection::new(RejectionCode::UserUnknown, format!("user `{user}` not found"))
    })?;
    let more = record.more();
    let grants = assigned(draft, state, &more.roles, verb, roles)?;
    let user = record.with_more(UserMore { roles: grants, ..more.clone() });
    draft.put(Object::User(Arc::new(user)));
    Ok(())
}

/// Creates a custom role (APP-10).
pub(crate) fn create(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    id: &RoleId,
    name: &Name,
    description: &Arc<str>,
    rights: &[PrivilegeId],
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let platform = &draft.state.platform;
    if state.roles.contains_key(id) || platform.role(id.as_str()).is_some() {
        return Err(Rejection::new(
            RejectionCode::RoleExists,
            format!("role `{id}` already exists: choose another ID"),
        ));
    }

    let role = Role {
        org: org.clone(),
        id: id.clone(),
        name: name.clone(),
        description: description.clone(),
        rights: Arc::new(sorted_unique(rights)),
        meta: draft.new_meta(),
    };
    draft.put(Object::Role(Arc::new(role)));
    Ok(())
}

/// Edits a custom role. Changing its rights removes those that the catalogue no longer has.
pub(crate) fn edit(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    reference: &Reference,
    name: Option<&Name>,
    description: Option<&Arc<str>>,
    verb: Verb,
    rights: &[PrivilegeId],
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let platform = &draft.state.platform;
    let mut role = (**find_custom(platform, state, reference)?).clone();
    role.name = name.unwrap_or(&role.name).clone();
    role.description = description.unwrap_or(&role.description).clone();

    if !rights.is_empty() || verb == Verb::Set {
        let is_known = |right: &PrivilegeId| platform.privilege(right.as_str()).is_some();
        let kept = role.rights.iter().filter(|right| is_known(right)).cloned();
        let all: Vec<PrivilegeId> = match verb {
            Verb::Set => rights.to_vec(),
            Verb::Add => kept.chain(rights.iter().cloned()).collect(),
            Verb::Remove => {
                check_rights(platform, rights.iter().filter(|right| !role.rights.contains(right)))?;
                kept.filter(|right| !rights.contains(right)).collect()
            }
        };
        role.rights = Arc::new(sorted_unique(&all));
    }

    draft.put(Object::Role(Arc::new(role)));
    Ok(())
}

/// Finds a role of the org. Refuses predefined ones, which can't be changed (APP-20).
pub(crate) fn find_custom<'a>(
    platform: &'a Platform,
    org: &'a OrgState,
    reference: &Reference,
) -> Result<&'a Arc<Role>, Rejection> {
    match find(platform, org, reference)? {
        Known::Own(role) => Ok(role),
        Known::Predefined(role) => {
            let message = format!(
                "role `{}` is predefined and cannot be changed: create a custom one",
                role.id
            );
            Err(Rejection::new(RejectionCode::BuiltinImmutable, message))
        }
    }
}

/// Returns the refusal to create an endpoint privilege: they are predefined (APP-6).
pub(crate) fn no_endpoint_privilege(
    draft: &Draft<'_>,
    org: &OrgCode,
    id: &PrivilegeId,
) -> Rejection {
    if let Err(unknown_org) = org_of(draft.state, org) {
        return unknown_org;
    }

    let known = draft
        .state
        .platform
        .privileges
        .iter()
        .filter(|privilege| privilege.kind == PrivilegeKind::Endpoint);
    let message =
        format!("cannot create `{id}`: endpoint privileges are predefined; use an existing one");
    Rejection::new(RejectionCode::EndpointPrivilegeReadonly, message)
        .with_examples(known.map(|privilege| &privilege.id))
}

fn sorted_unique(rights: &[PrivilegeId]) -> Vec<PrivilegeId> {
    let all: BTreeSet<PrivilegeId> = rights.iter().cloned().collect();
    all.into_iter().collect()
}

/// Checks that rights exist and are for applications: functional privileges and endpoint
/// privileges, but not those of people (APP-11).
fn check_rights<'a>(
    platform: &Platform,
    rights: impl Iterator<Item = &'a PrivilegeId> + Clone,
) -> Result<(), Rejection> {
    let unknown: Vec<&PrivilegeId> =
        rights.clone().filter(|right| platform.privilege(right.as_str()).is_none()).collect();
    match unknown.as_slice() {
        [] => {}
        [one] => {
            let message = format!("privilege `{one}` not found");
            return Err(Rejection::new(RejectionCode::RightUnknown, message));
        }
        several => {
            let message = format!("{} privileges not found", several.len());
            return Err(Rejection::new(RejectionCode::RightUnknown, message).with_examples(several));
        }
    }

    for right in rights {
        let privilege = platform.privilege(right.as_str());
        if privilege.is_some_and(|privilege| privilege.kind == PrivilegeKind::Internal) {
            let message = format!(
                "privilege `{right}` is for users: a custom role can contain only application \
                 privileges"
            );
            return Err(Rejection::new(RejectionCode::InternalOnlyRole, message));
        }
    }
    Ok(())
}

/// Checks that a custom role holds existing rights for applications, without duplicates (APP-11).
/// Rights that the catalogue has dropped stay without effect, as long as the rights aren't edited.
pub(crate) fn validate(org: Transition<'_>, role: &Role) -> Result<(), Rejection> {
    let old = org.old.roles.get(&role.id);
    if old.is_none_or(|old| old.rights != role.rights) {
        check_rights(&org.after.platform, role.rights.iter())?;
    }
    if *role.rights != sorted_unique(&role.rights) {
        return Err(Rejection::new(
            RejectionCode::RightUnknown,
            format!("the privileges of role `{}` must be sorted and unique", role.id),
        ));
    }
    if org.after.platform.role(role.id.as_str()).is_some() {
        return Err(Rejection::new(
            RejectionCode::BuiltinImmutable,
            format!("role `{}` is predefined and cannot be changed", role.id),
        ));
    }
    check_count("rights", role.rights.len())
}

/// Checks that neither an application nor a user has the role.
pub(crate) fn check_unassigned(org: &OrgState, id: &RoleId) -> Result<(), Rejection> {
    let applications =
        org.role_applications.get(id).into_iter().flatten().map(|id| format!("application:{id}"));
    let users = org.role_users.get(id).into_iter().flatten().map(|id| format!("user:{id}"));
    let message =
        format!("role `{id}` is assigned: remove its assignments first, or force the removal");
    Rejection::new(RejectionCode::RoleAssigned, message).if_any(applications.chain(users))
}

/// Removes a role. With `force`, it is also taken from everybody who has it, in the same entry.
pub(crate) fn remove(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    id: &RoleId,
    force: bool,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    find_custom(&draft.state.platform, state, &Reference(id.as_str().into()))?;
    if !force {
        return Ok(());
    }

    let applications = state.role_applications.get(id).into_iter().flatten();
    for application in applications.filter_map(|id| state.applications.get(id)) {
        draft.put(Object::Application(Arc::new(Application {
            roles: Arc::new(without_role(&application.roles, id)),
            inert_roles: Arc::default(),
            ..(**application).clone()
        })));
    }

    let users = state.role_users.get(id).into_iter().flatten();
    for user in users.filter_map(|id| state.users.get(id)) {
        let more = UserMore { roles: without_role(&user.more().roles, id), ..user.more().clone() };
        draft.put(Object::User(Arc::new(user.with_more(more))));
    }
    Ok(())
}

fn without_role(grants: &[RoleGrant], id: &RoleId) -> Vec<RoleGrant> {
    grants.iter().filter(|grant| grant.role != *id).cloned().collect()
}
