//! Keeps *Administration* permissions out of the user groups that have placed members or that
//! another group may assign (UM-26). Administrative rights follow a user's own places, and can be
//! delegated only by those who hold them.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_decide::authority::rights::is_administrative;
use bailiwick_model::bundles::grants_of_set;
use bailiwick_model::group_sets::group_of_sets;
use bailiwick_model::ids::UserGroupId;
use bailiwick_model::object::{Delta, Object};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::platform::Platform;
use bailiwick_model::state::{OrgState, State};
use bailiwick_model::temporary_places::has_time_left;

use super::{may_assign, placed_memberships};
use crate::invariants::Transition;

/// Checks the groups whose permissions the changes can extend.
pub(crate) fn check(org: Transition<'_>, changes: &[Delta]) -> Result<(), Rejection> {
    let mut groups = BTreeSet::new();
    for object in changes.iter().filter_map(|change| change.after.as_ref()) {
        groups.extend(group_of_sets(object));
        if let Object::Set(set) = object {
            groups.extend(org.new.attachments.groups_with_set(set.id.as_str()).cloned());
        }
    }

    groups.iter().try_for_each(|group| check_group(org.after, org.new, group))
}

pub(crate) fn check_group(
    state: &State,
    org: &OrgState,
    group: &UserGroupId,
) -> Result<(), Rejection> {
    let Some(fault) = find_fault(state, org, group) else { return Ok(()) };
    let message = format!("{fault}: assign that set directly, or through another group");
    Err(Rejection::new(RejectionCode::PermissionUnavailable, message))
}

/// Describes the groups to which a new catalogue would give such permissions.
pub(crate) fn catalogue_faults(state: &State, platform: &Platform) -> Vec<String> {
    let after = State { platform: Arc::new(platform.clone()), ..state.clone() };

    let mut faults = Vec::new();
    for (code, org) in &after.orgs {
        let groups = org.attachments.all_group_sets();
        let found = groups.filter_map(|(group, _)| find_fault(&after, org, group));
        faults.extend(found.map(|fault| format!("in organisation `{code}`, {fault}")));
    }
    faults
}

fn find_fault(state: &State, org: &OrgState, group: &UserGroupId) -> Option<String> {
    let sets = org.attachments.group_sets(group).iter();
    let mut unexpired = sets.filter(|grant| has_time_left(grant.bounds, state.clock));
    let set =
        &unexpired.find(|grant| is_administrative(grants_of_set(state, org, &grant.set)))?.set;

    let usage = match may_assign::assigners(org, group).next() {
        Some(assigner) => format!("be assignable by `{assigner}`"),
        None => {
            placed_memberships::unexpired_members(org, group, state.clock).next()?;
            "have placed members".to_owned()
        }
    };
    Some(format!(
        "user group `{group}` cannot both {usage} and grant the Administration permissions of \
         permission set `{set}`"
    ))
}
