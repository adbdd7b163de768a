//! Lists the grants of an org in pages, sorted by key.
//!
//! Grants that nobody holds have no effect and are left out: cells of a group that no store or
//! application has, permissions of a set that is not assigned, scopes of a control that no user
//! group has, and rights of a role that nobody has.

use bailiwick_model::access::{Level, Levels};
use bailiwick_model::ids::*;
use bailiwick_model::name::abbreviate;
use bailiwick_model::object::{Group, UserType};
use bailiwick_model::permission::Permission;
use bailiwick_model::place::Place;
use bailiwick_model::report::usage::{KINDS, Used};
use bailiwick_model::scopes;
use bailiwick_model::state::{OrgState, State};

/// Kinds of objects by which a list can be narrowed.
const OBJECTS: [&str; 16] = [
    "access-group",
    "store",
    "resource",
    "endpoint",
    "user",
    "user-group",
    "access-control",
    "scope",
    "permission-set",
    "module",
    "role",
    "privilege",
    "application",
    "credential",
    "zone",
    "concept",
];

/// A page of an org's grants.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Page {
    /// The grants, sorted by key.
    pub grants: Vec<Used>,
    /// Whether more grants follow.
    pub more: bool,
}

/// Returns an error if grants can't be filtered by this kind of object. Doesn't check whether the
/// object exists.
pub fn unknown_kind(object: &str) -> Option<String> {
    let known =
        object.split_once(':').is_some_and(|(kind, id)| OBJECTS.contains(&kind) && !id.is_empty());
    (!known).then(|| {
        format!(
            "invalid object `{}`: expected KIND:ID, where KIND is one of {}",
            abbreviate(object),
            OBJECTS.join(", ")
        )
    })
}

/// Returns at most `max` grants whose keys come after `after`: all of them, or those that involve
/// an object.
pub fn listed(
    state: &State,
    org: &OrgState,
    of: Option<&str>,
    after: Option<&str>,
    max: usize,
) -> Page {
    let mut page = Page::default();
    for ordinal in 1..=KINDS {
        let first = format!("{ordinal:02}\t");
        // Kinds before that of the cursor are finished, and needn't be listed again.
        let from = match after {
            Some(after) if after.get(..first.len()).is_some_and(|kind| kind > first.as_str()) => {
                continue;
            }
            Some(after) if after.starts_with(&first) => Some(after),
            Some(_) | None => None,
        };
        let wanted = |used: &Used| {
            of.is_none_or(|object| used.touches(object) || is_at(org, used, object))
                && from.is_none_or(|after| used.key().as_str() > after)
        };
        let lacking = max.saturating_add(1).saturating_sub(page.grants.len());
        if ordinal == 1 {
            // There may be a million allocations, so only as many are created as the page shows.
            page.grants.extend(allocations(org, from).filter(wanted).take(lacking));
        } else {
            let mut all: Vec<Used> =
                of_kind(state, org, ordinal).into_iter().filter(wanted).collect();
            all.sort_by_cached_key(Used::key);
            all.dedup();
            page.grants.extend(all.into_iter().take(lacking));
        }
        if page.grants.len() > max {
            page.grants.truncate(max);
            page.more = true;
            break;
        }
    }
    page
}

/// Whether a grant is assigned at a place that its key does not name.
fn is_at(org: &OrgState, used: &Used, object: &str) -> bool {
    let is_named = |place: &Place| place.to_string() == object;
    if let Used::Membership(user, group) = used {
        let mut placed = org.attachments.placed_memberships(user).iter();
        return placed.any(|it| it.group == *group && is_named(&it.place));
    }

    let Used::Control(group, control) = used else { return false };
    let mut grants = org.user_groups.get(group).into_iter().flat_map(|group| group.controls.iter());
    grants.any(|grant| grant.control == *control && grant.places.iter().any(is_named))
}

/// Returns the allocations of groups to stores, starting with the group in a key.
fn allocations<'a>(org: &'a OrgState, after: Option<&str>) -> impl Iterator<Item = Used> + use<'a> {
    let first: Option<GroupId> =
        after.and_then(|key| key.split('\t').nth(1)).and_then(|group| group.parse().ok());
    let groups = org
        .allocated
        .iter()
        .skip_while(move |(group, _)| first.as_ref().is_some_and(|first| *group < first));
    groups.flat_map(|(group, stores)| {
        stores.iter().map(move |store| Used::Allocation(group.clone(), store.clone()))
    })
}

/// Returns the grants of the kind that [`Used::ordinal`] gives this number.
fn of_kind(state: &State, org: &OrgState, ordinal: u8) -> Vec<Used> {
    match ordinal {
        2 => org.org.default_group.iter().cloned().map(Used::Default).collect(),
        3 => groups(org).filter(|group| !group.wildcard).flat_map(cells).collect(),
        4 => wildcard_groups(org),
        5 => open_endpoints(org),
        6 => owners(org),
        7 => memberships(org),
        8 => group_controls(org),
        9 => control_scopes(state, org),
        10 => user_sets(org),
        11 => set_permissions(state, org),
        12 => user_roles(org),
        13 => role_rights(state, org),
        14 => application_roles(org),
        15 => application_scopes(org),
        16 => application_groups(org),
        17 => org.users.values().map(|user| Used::User(user.id.clone())).collect(),
        18 => org.applications.values().map(|app| Used::Application(app.id.clone())).collect(),
        19 => credentials(state, org),
        20 => group_sets(org),
        // Allocations are listed apart, and there are no other kinds.
        _none => Vec::new(),
    }
}

fn wildcard_groups(org: &OrgState) -> Vec<Used> {
    let wildcards = groups(org).filter(|group| group.wildcard);
    wildcards.map(|group| Used::Wildcard(group.id.clone())).collect()
}

fn open_endpoints(org: &OrgState) -> Vec<Used> {
    let endpoints = org.endpoints.values();
    let open =
        endpoints.filter(|endpoint| endpoint.routes.as_ref().is_some_and(|routes| routes.open));
    open.map(|endpoint| Used::Open(endpoint.id.clone())).collect()
}

fn owners(org: &OrgState) -> Vec<Used> {
    let owners = org.users.values().filter(|user| user.user_type == UserType::Owner);
    owners.map(|user| Used::Owner(user.id.clone())).collect()
}

fn memberships(org: &OrgState) -> Vec<Used> {
    let mut grants = Vec::new();
    for user in org.users.values() {
        for membership in org.memberships_of(user) {
            grants.push(Used::Membership(user.id.clone(), membership.group.clone()));
        }
    }
    grants
}

fn group_controls(org: &OrgState) -> Vec<Used> {
    let mut grants = Vec::new();
    for group in org.user_groups.values() {
        for grant in group.controls.iter() {
            grants.push(Used::Control(group.id.clone(), grant.control.clone()));
        }
    }
    grants
}

fn control_scopes(state: &State, org: &OrgState) -> Vec<Used> {
    let assigned = org.control_groups.iter().filter(|(_, groups)| !groups.is_empty());
    assigned.flat_map(|(control, _)| scopes_of(state, org, control)).collect()
}

fn user_sets(org: &OrgState) -> Vec<Used> {
    let mut grants = Vec::new();
    for user in org.users.values() {
        for grant in user.more().sets.iter() {
            let whole_org = grant.places.is_empty().then_some(Place::Org);
            for place in grant.places.iter().cloned().chain(whole_org) {
                grants.push(Used::Set(user.id.clone(), grant.set.clone(), place));
            }
        }
    }
    grants
}

fn set_permissions(state: &State, org: &OrgState) -> Vec<Used> {
    let sets = org.sets.keys().chain(state.platform.sets.iter().map(|set| &set.id));
    let assigned = sets.filter(|set| org.is_set_assigned(set.as_str()));
    assigned.flat_map(|set| permissions_of(state, org, set)).collect()
}

fn user_roles(org: &OrgState) -> Vec<Used> {
    let mut grants = Vec::new();
    for user in org.users.values() {
        for grant in user.more().roles.iter() {
            grants.push(Used::UserRole(user.id.clone(), grant.role.clone()));
        }
    }
    grants
}

fn role_rights(state: &State, org: &OrgState) -> Vec<Used> {
    let of_users =
        org.role_users.iter().filter(|(_, users)| !users.is_empty()).map(|(role, _)| role);
    let of_applications =
        org.role_applications.iter().filter(|(_, all)| !all.is_empty()).map(|(role, _)| role);
    of_users.chain(of_applications).flat_map(|role| rights_of(state, org, role)).collect()
}

fn application_roles(org: &OrgState) -> Vec<Used> {
    let mut grants = Vec::new();
    for app in org.applications.values() {
        for grant in app.roles.iter() {
            grants.push(Used::ApplicationRole(app.id.clone(), grant.role.clone()));
        }
    }
    grants
}

fn application_scopes(org: &OrgState) -> Vec<Used> {
    let mut grants = Vec::new();
    for app in org.applications.values() {
        for scope in app.scopes.iter() {
            grants.push(Used::ApplicationScope(app.id.clone(), scopes::canonical(org, scope)));
        }
    }
    grants
}

fn application_groups(org: &OrgState) -> Vec<Used> {
    org.applications
        .values()
        .filter_map(|app| Some(Used::ApplicationGroup(app.id.clone(), app.group.clone()?)))
        .collect()
}

fn credentials(state: &State, org: &OrgState) -> Vec<Used> {
    let of_org = state
        .credentials
        .values()
        .filter(|credential| credential.kind.org() == Some(&org.org.org) && !credential.revoked);
    of_org.map(|credential| Used::Credential(credential.id.clone())).collect()
}

fn group_sets(org: &OrgState) -> Vec<Used> {
    let mut grants = Vec::new();
    for (group, sets) in org.attachments.all_group_sets() {
        for grant in sets.iter() {
            for place in grant.places.iter() {
                grants.push(Used::GroupSet(group.clone(), grant.set.clone(), place.clone()));
            }
        }
    }
    grants
}

/// Groups that a store or an application has.
fn groups(org: &OrgState) -> impl Iterator<Item = &Group> {
    let applies = |id: &GroupId| org.group_applications.get(id).is_some_and(|all| !all.is_empty());
    let is_had = move |id: &GroupId| {
        org.stores_explicit(id) > 0 || org.org.default_group.as_ref() == Some(id) || applies(id)
    };
    org.groups.values().map(|group| &**group).filter(move |group| is_had(&group.id))
}

fn cells(group: &Group) -> impl Iterator<Item = Used> + '_ {
    group.grants.iter().flat_map(|cell| {
        let both = [(Levels::R, Level::Read), (Levels::W, Level::Write)].into_iter();
        let held = both.filter(|(bit, _)| cell.levels.contains(*bit));
        held.map(|(_, level)| {
            Used::Cell(group.id.clone(), cell.resource.clone(), cell.class, level)
        })
    })
}

pub(super) fn scopes_of(state: &State, org: &OrgState, control: &ControlId) -> Vec<Used> {
    let listed = scopes::of_control(&state.platform, org, control).unwrap_or_default();
    listed.iter().map(|scope| Used::Scope(control.clone(), scopes::canonical(org, scope))).collect()
}

pub(super) fn permissions_of(state: &State, org: &OrgState, set: &SetId) -> Vec<Used> {
    let grants = match org.sets.get(set) {
        Some(own) => own.grants.as_slice(),
        None => state.platform.set(set.as_str()).map_or(&[][..], |standard| &standard.grants),
    };
    let each = grants.iter().flat_map(|grant| {
        grant.actions.each().map(|action| Permission { module: grant.module.clone(), action })
    });
    each.map(|permission| Used::Permission(set.clone(), permission)).collect()
}

pub(super) fn rights_of(state: &State, org: &OrgState, role: &RoleId) -> Vec<Used> {
    let rights = match org.roles.get(role) {
        Some(own) => own.rights.as_slice(),
        None => state.platform.role(role.as_str()).map_or(&[][..], |predefined| &predefined.rights),
    };
    rights.iter().map(|right| Used::Right(role.clone(), right.clone())).collect()
}
