//! Derives the command that creates a column, empty or as a copy, with its cells already edited.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_model::access::{Grant, Levels, Narrow};
use bailiwick_model::command::{Command, Reference};
use bailiwick_model::ids::EndpointId;
use bailiwick_model::matrix_cells::{BundleKind, CellEdit, Creation};
use bailiwick_model::object::Group;
use bailiwick_model::outcome::Rejection;
use bailiwick_model::scopes;
use bailiwick_model::state::{OrgState, ROLE, State};

use super::commands::{module_grant, privilege, scope};
use super::narrowing::edited_grants;
use crate::access::{controls, groups};
use crate::names::Bundles;
use crate::staff::roles::{self, Known};

pub(super) fn command(
    state: &State,
    org: &OrgState,
    creation: &Creation,
    cells: &[CellEdit],
) -> Result<Command, Rejection> {
    let Creation { kind, name, description, like } = creation.clone();
    let like = like.as_deref().map(Reference::from);
    let code = org.org.org.clone();
    let platform = &state.platform;

    Ok(match kind {
        BundleKind::Group => {
            let original = like.map(|it| org.group(&it.0).ok_or_else(|| groups::unknown(&it.0)));
            let copied = original.transpose()?.map(|it| effective_grants(org, it));
            let grants = with_edits(org, copied.unwrap_or_default(), cells)?;
            Command::CreateGroup { org: code, name, description, grants }
        }
        BundleKind::Set => {
            let grants = cells.iter().filter_map(module_grant).collect();
            Command::CreateSet { org: code, name, description, grants, clone_of: like }
        }
        BundleKind::Control => {
            let original = like.map(|it| controls::find(state, org, &it)).transpose()?;
            let audience = original.as_ref().and_then(|id| controls::audience_of(state, org, id));
            let listed = original.and_then(|id| scopes::of_control(platform, org, &id));
            let copied = listed.into_iter().flatten();
            let copied = copied.filter(|id| scopes::find(platform, org, id).is_some());
            let scopes = edited_list(copied, cells, scope);
            Command::CreateControl { org: code, name, description, audience, scopes }
        }
        BundleKind::Role => {
            let listed = match like.map(|it| roles::find(platform, org, &it)).transpose()? {
                Some(Known::Own(role)) => role.rights.as_slice(),
                Some(Known::Predefined(role)) => role.rights.as_slice(),
                None => &[],
            };
            let copied = listed.iter().filter(|id| platform.privilege(id.as_str()).is_some());
            let rights = edited_list(copied, cells, privilege);
            let id = Bundles::new(state, org, ROLE).id_for(&name)?;
            Command::CreateRole { org: code, id, name, description, rights }
        }
    })
}

fn edited_list<'a, T: Ord + Clone + 'a>(
    copied: impl Iterator<Item = &'a T>,
    cells: &[CellEdit],
    item: impl Fn(&CellEdit) -> Option<T>,
) -> Vec<T> {
    let mut all = BTreeSet::from_iter(copied.cloned());
    for cell in cells {
        let Some(item) = item(cell) else { continue };
        if cell.value.is_granted() {
            all.insert(item);
        } else {
            all.remove(&item);
        }
    }
    Vec::from_iter(all)
}

fn with_edits(
    org: &OrgState,
    copied: Vec<Grant>,
    cells: &[CellEdit],
) -> Result<Vec<Grant>, Rejection> {
    let (changed, _) = edited_grants(org, &copied, cells)?;
    let all = copied.into_iter().chain(changed);
    let by_key = BTreeMap::from_iter(all.map(|it| ((it.resource.clone(), it.class), it)));
    Ok(by_key.into_values().collect())
}

/// A group's grants in their stored order, without absent resources and endpoints, which a new
/// group cannot name. A wildcard stands for the present catalogue.
fn effective_grants(org: &OrgState, group: &Group) -> Vec<Grant> {
    if group.wildcard {
        let keys = org.endpoints.values().filter_map(|it| Some((it.resource.clone()?, it.class)));
        let whole = |(resource, class)| Grant::whole(resource, class, Levels::all());
        return BTreeSet::from_iter(keys).into_iter().map(whole).collect();
    }

    let present = group.grants.iter().filter(|grant| org.resources.contains_key(&grant.resource));
    present.filter_map(|grant| without_absent_endpoints(org, grant)).collect()
}

fn without_absent_endpoints(org: &OrgState, grant: &Grant) -> Option<Grant> {
    let Some(narrow) = &grant.narrow else { return Some(grant.clone()) };
    let exists = |id: &&EndpointId| org.endpoints.get(*id).is_some_and(|it| it.is_of(grant));
    let listed = Vec::from_iter(narrow.endpoints().iter().filter(exists).cloned());

    let narrow = match (narrow, listed.is_empty()) {
        (Narrow::Only(_), true) => return None,
        (Narrow::Only(_), false) => Some(Narrow::Only(listed)),
        (Narrow::Except(_), true) => None,
        (Narrow::Except(_), false) => Some(Narrow::Except(listed)),
    };
    Some(Grant { narrow, ..grant.clone() })
}
