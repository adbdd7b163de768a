//! Replaces the platform's catalogue as a whole. It is in force in every org from the revision of
//! its entry (UM-10).

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_decide::catalogue::{self, check};
use bailiwick_model::ids::EndpointId;
use bailiwick_model::issuer::{KeySource, host_of};
use bailiwick_model::object::*;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::{CONTROL, GROUP, OrgState, ROLE, SET, State};

use super::routes::never_for_applications;
use crate::draft::Draft;
use crate::names::Bundles;
use crate::objects::list_names;
use crate::staff::administrative_groups;

/// Replaces the catalogue, and every org's built-in groups. A bundle keeps its references to what
/// the catalogue has dropped, without effect, until it is edited.
pub(crate) fn set(draft: &mut Draft<'_>, platform: &Platform) -> Result<(), Rejection> {
    let state = draft.state;
    check_next_version(&state.platform, platform)?;

    let mut faults = check::faults(platform);
    faults.extend(dropped_group_faults(&state.platform, platform));

    let new_endpoints: Vec<&EndpointId> = platform
        .endpoints
        .iter()
        .map(|endpoint| &endpoint.id)
        .filter(|id| state.platform.endpoint(id).is_none())
        .collect();
    for org in state.orgs.values() {
        warn_of_overridden_endpoints(draft, org, &new_endpoints);
        warn_of_dropped_key_hosts(draft, org, platform);

        for object in name_clashes(state, org, platform) {
            faults.push(format!("organisation `{}` already has {object}", org.org.org));
        }
        faults.extend(forbidden_endpoint_faults(&state.platform, platform, org));
    }
    faults.extend(administrative_groups::catalogue_faults(state, platform));

    if let [first, ..] = faults.as_slice() {
        let message = format!("invalid catalogue: {first}");
        let rejection = Rejection::new(RejectionCode::CatalogueInvalid, message);
        return Err(if faults.len() > 1 { rejection.with_examples(faults) } else { rejection });
    }

    put(draft, platform);
    Ok(())
}

fn check_next_version(old: &Platform, new: &Platform) -> Result<(), Rejection> {
    let next = old.version.saturating_add(1);
    if new.version == next {
        return Ok(());
    }
    let message = format!(
        "invalid catalogue version {}: the current version is {}, so the next must be {next}",
        new.version, old.version
    );
    Err(Rejection::new(RejectionCode::CatalogueInvalid, message))
}

/// Groups are never deleted (AG-29), and every org has the built-in ones (AG-10), so stores may
/// have them.
fn dropped_group_faults(old: &Platform, new: &Platform) -> Vec<String> {
    old.groups
        .iter()
        .filter(|group| !new.groups.iter().any(|kept| kept.id == group.id))
        .map(|group| format!("groups: `{}` cannot be removed, because stores may use it", group.id))
        .collect()
}

/// An org's own endpoint must not match calls that the new catalogue forbids to applications.
fn forbidden_endpoint_faults(old: &Platform, new: &Platform, org: &OrgState) -> Vec<String> {
    org.endpoints
        .values()
        .filter(|endpoint| endpoint.matchable)
        .map(|endpoint| &endpoint.id)
        .filter(|id| never_for_applications(new, id) && !never_for_applications(old, id))
        .map(|id| {
            format!(
                "organisation `{}` has an endpoint `{id}` that would match calls that no \
                 application may make",
                org.org.org
            )
        })
        .collect()
}

fn warn_of_overridden_endpoints(
    draft: &mut Draft<'_>,
    org: &OrgState,
    new_endpoints: &[&EndpointId],
) {
    let overridden: Vec<&str> = new_endpoints
        .iter()
        .filter(|id| org.endpoints.contains_key(**id))
        .map(|id| id.as_str())
        .collect();
    if !overridden.is_empty() {
        draft.warn(format!(
            "organisation `{}` has endpoints that override new platform endpoints, whose \
             privileges therefore have no effect there: {}",
            org.org.org,
            list_names(&overridden)
        ));
    }
}

/// Warns of issuers whose keys are at a host that the new catalogue no longer allows.
fn warn_of_dropped_key_hosts(draft: &mut Draft<'_>, org: &OrgState, platform: &Platform) {
    for issuer in org.settings.iter().flat_map(|settings| &settings.issuers) {
        if let KeySource::Url(url) = &issuer.keys
            && let Ok(host) = host_of(url)
            && draft.state.platform.allows_host(host)
            && !platform.allows_host(host)
        {
            draft.warn(format!(
                "organisation `{}`: tokens from issuer `{}` are no longer accepted, because its \
                 keys are hosted at `{host}`",
                org.org.org, issuer.id
            ));
        }
    }
}

/// Stores the catalogue, its version, and the built-in groups that it gives every org.
fn put(draft: &mut Draft<'_>, platform: &Platform) {
    let state = draft.state;
    if let Some(cluster) = &state.cluster {
        let cluster = Cluster { catalogue: platform.version, ..(**cluster).clone() };
        draft.put(Object::Cluster(Arc::new(cluster)));
    }

    let meta = draft.new_meta_by(catalogue::VENDOR.into());
    draft.put(Object::Platform(Arc::new(Platform { meta: meta.clone(), ..platform.clone() })));

    for org in state.orgs.values() {
        for group in catalogue::groups_of(platform, &org.org.org, &meta) {
            draft.put(Object::Group(Arc::new(group)));
        }
    }
}

/// Returns objects of an org that a reference to an object of the new catalogue could also mean, by
/// id or by name. Neither may hide the other (AC-11, AC-13, UM-11).
fn name_clashes<'a>(
    state: &'a State,
    org: &'a OrgState,
    platform: &'a Platform,
) -> impl Iterator<Item = String> + 'a {
    let scopes = platform
        .scopes
        .iter()
        .filter(|scope| org.scopes.contains_key(&scope.id))
        .map(|scope| format!("a scope `{}`", scope.id));

    let platform_entities = platform
        .domains
        .iter()
        .map(|domain| domain.id.as_str())
        .chain(platform.scopes.iter().map(|scope| scope.entity.as_str()));
    let shared: BTreeSet<&str> =
        platform_entities.filter(|id| org.entities.contains_key(*id)).collect();
    let entities = shared.into_iter().map(|id| format!("an entity `{id}`"));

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
