//! Replaces the platform's catalogue as a whole. It is in force in every org from the revision of
//! its entry (UM-10).

use std::collections::BTreeSet;
use std::sync::Arc;

use super::administrative_groups;
use super::draft::Draft;
use super::names::Bundles;
use super::objects::list_names;
use super::routes::never_for_applications;
use crate::catalogue::{self, check};
use crate::model::ids::{EndpointId, GroupId};
use crate::model::issuer::{KeySource, host_of};
use crate::model::object::*;
use crate::model::outcome::{Rejection, RejectionCode};
use crate::model::state::{CONTROL, GROUP, OrgState, ROLE, SET, State};
use crate::model::stored::Stored;

/// Replaces the catalogue, and every org's built-in groups. What bundles refer to and the catalogue
/// no longer has stays in them without effect, until they are edited.
pub(super) fn set(draft: &mut Draft<'_>, platform: &Platform) -> Result<(), Rejection> {
    let state = draft.state;
    let next = state.platform.version.saturating_add(1);
    if platform.version != next {
        let message = format!(
            "invalid catalogue version {}: the current version is {}, so the next must be {next}",
            platform.version, state.platform.version
        );
        return Err(Rejection::new(RejectionCode::CatalogueInvalid, message));
    }
    let mut faults = check::faults(platform);
    let kept = |id: &GroupId| platform.groups.iter().any(|group| group.id == *id);
    let dropped = state.platform.groups.iter().filter(|group| !kept(&group.id));
    // Groups are never deleted (AG-29), and every org has the built-in ones (AG-10), so stores may
    // have them.
    faults.extend(dropped.map(|group| {
        format!("groups: `{}` cannot be removed, because stores may use it", group.id)
    }));
    let new: Vec<&EndpointId> = platform
        .endpoints
        .iter()
        .map(|endpoint| &endpoint.id)
        .filter(|id| state.platform.endpoint(id).is_none())
        .collect();
    for org in state.orgs.values() {
        let replaced: Vec<&str> = new
            .iter()
            .filter(|id| org.endpoints.contains_key(**id))
            .map(|id| id.as_str())
            .collect();
        if !replaced.is_empty() {
            let message = format!(
                "organisation `{}` has endpoints that override new platform endpoints, whose \
                 privileges therefore have no effect there: {}",
                org.org.org,
                list_names(&replaced)
            );
            draft.warn(message);
        }
        faults.extend(
            taken(state, org, platform)
                .map(|what| format!("organisation `{}` already has {what}", org.org.org)),
        );
        let takes = |id: &&EndpointId| {
            never_for_applications(platform, id) && !never_for_applications(&state.platform, id)
        };
        let endpoints = org
            .endpoints
            .values()
            .filter(|endpoint| endpoint.matchable)
            .map(|endpoint| &endpoint.id)
            .filter(takes);
        faults.extend(endpoints.map(|id| {
            format!(
                "organisation `{}` has an endpoint `{id}` that would match calls that no \
                 application may make",
                org.org.org
            )
        }));
        for issuer in org.settings.iter().flat_map(|settings| &settings.issuers) {
            if let KeySource::Url(url) = &issuer.keys
                && let Ok(host) = host_of(url)
                && state.platform.allows_host(host)
                && !platform.allows_host(host)
            {
                let message = format!(
                    "organisation `{}`: tokens from issuer `{}` are no longer accepted, because \
                     its keys are hosted at `{host}`",
                    org.org.org, issuer.id
                );
                draft.warn(message);
            }
        }
    }
    faults.extend(administrative_groups::catalogue_faults(state, platform));
    if let [first, ..] = faults.as_slice() {
        let message = format!("invalid catalogue: {first}");
        let rejection = Rejection::new(RejectionCode::CatalogueInvalid, message);
        return Err(if faults.len() > 1 { rejection.with_examples(faults) } else { rejection });
    }
    if let Some(cluster) = &state.cluster {
        draft.put(Stored::Cluster(Arc::new(Cluster {
            catalogue: platform.version,
            ..(**cluster).clone()
        })));
    }
    draft.put(Stored::Platform(Arc::new(Platform {
        meta: draft.new_meta_by(catalogue::VENDOR.into()),
        ..platform.clone()
    })));
    for org in state.orgs.values() {
        for group in catalogue::groups_of(
            platform,
            &org.org.org,
            &draft.new_meta_by(catalogue::VENDOR.into()),
        ) {
            draft.put(Stored::Group(Arc::new(group)));
        }
    }
    Ok(())
}

/// Returns objects of an org that a reference to an object of the new catalogue could also mean, by
/// id or by name. Neither may hide the other (AC-11, AC-13, UM-11).
fn taken<'a>(
    state: &'a State,
    org: &'a OrgState,
    platform: &'a Platform,
) -> impl Iterator<Item = String> + 'a {
    let scopes = platform
        .scopes
        .iter()
        .filter(|scope| org.scopes.contains_key(&scope.id))
        .map(|scope| format!("a scope `{}`", scope.id));
    let theirs = platform
        .domains
        .iter()
        .map(|domain| domain.id.as_str())
        .chain(platform.scopes.iter().map(|scope| scope.entity.as_str()));
    let theirs: BTreeSet<&str> = theirs.filter(|id| org.entities.contains_key(*id)).collect();
    let entities = theirs.into_iter().map(|id| format!("an entity `{id}`"));
    let [own_controls, own_sets, own_roles, own_groups] =
        [CONTROL, SET, ROLE, GROUP].map(|kind| Bundles::new(state, org, kind));
    let controls = platform
        .controls
        .iter()
        .filter(move |control| own_controls.is_own(control.id.as_str(), control.name.as_str()));
    let sets =
        platform.sets.iter().filter(move |set| own_sets.is_own(set.id.as_str(), set.name.as_str()));
    let roles = platform
        .roles
        .iter()
        .filter(move |role| own_roles.is_own(role.id.as_str(), role.name.as_str()));
    let groups = platform
        .groups
        .iter()
        .filter(move |group| own_groups.is_own(group.id.as_str(), group.name.as_str()));
    scopes
        .chain(entities)
        .chain(controls.map(|control| format!("an access control `{}`", control.id)))
        .chain(sets.map(|set| format!("a permission set `{}`", set.id)))
        .chain(roles.map(|role| format!("a role `{}`", role.id)))
        .chain(groups.map(|group| format!("an access group `{}`", group.id)))
}
