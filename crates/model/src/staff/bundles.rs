//! Looks up what a permission set or a role grants. An org's own bundle wins over the platform's
//! bundle of the same id.

use crate::ids::*;
use crate::people::{RoleGrant, SetGrant};
use crate::permission::{ModuleGrant, Permission};
use crate::state::{OrgState, State};

/// Returns the grants of a permission set, including those that the catalogue no longer offers.
pub fn grants_of_set<'a>(state: &'a State, org: &'a OrgState, id: &SetId) -> &'a [ModuleGrant] {
    match org.sets.get(id) {
        Some(set) => &set.grants,
        None => state.platform.set(id.as_str()).map_or(&[], |set| &set.grants),
    }
}

/// Returns whether a permission set grants a permission. An org's own set grants only what the
/// catalogue still offers.
pub fn set_grants(
    state: &State,
    org: &OrgState,
    grant: &SetGrant,
    permission: &Permission,
) -> bool {
    let Some(offered) = org.offered(&state.platform, permission.module.as_str()) else {
        return false;
    };
    let has = |grants: &[ModuleGrant]| {
        grants.iter().any(|granted| {
            granted.module == permission.module && granted.actions.has(permission.action)
        })
    };
    match org.sets.get(&grant.set) {
        Some(set) => offered.has(permission.action) && has(&set.grants),
        None => state.platform.set(grant.set.as_str()).is_some_and(|set| has(&set.grants)),
    }
}

/// Returns the privileges of a role, without those that the catalogue no longer has.
pub fn rights_of_role<'a>(
    state: &'a State,
    org: &'a OrgState,
    id: &RoleId,
) -> impl Iterator<Item = &'a PrivilegeId> + use<'a> {
    let rights: &[PrivilegeId] = match org.roles.get(id) {
        Some(role) => &role.rights,
        None => state.platform.role(id.as_str()).map_or(&[], |role| &role.rights),
    };
    rights.iter().filter(|right| state.platform.privilege(right.as_str()).is_some())
}

/// The rights of roles that are in force, each with the role that gives it.
pub fn rights_of<'a>(
    state: &'a State,
    org: &'a OrgState,
    roles: &'a [RoleGrant],
) -> impl Iterator<Item = (&'a RoleGrant, &'a PrivilegeId)> {
    let in_force = roles.iter().filter(|grant| grant.bounds.hold(state.clock));
    in_force.flat_map(move |grant| {
        rights_of_role(state, org, &grant.role).map(move |right| (grant, right))
    })
}
