//! The cluster's first entry, orgs, their default group, and suspending and resuming objects.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_decide::catalogue;
use bailiwick_model::command::GroupRef;
use bailiwick_model::ids::*;
use bailiwick_model::name::Name;
use bailiwick_model::not_found;
use bailiwick_model::object::*;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::state::State;

use super::access::{groups, trials};
use super::draft::Draft;
use super::identity::credentials::{is_open_invitation, put_revoked};
use super::org as org_of;

/// The id of the first operator's credential.
pub(crate) const FIRST_OPERATOR: &str = "operator-1";

pub(super) fn init_cluster(
    draft: &mut Draft<'_>,
    cluster: &Arc<str>,
    operator: &Secret,
) -> Result<(), Rejection> {
    if draft.state.cluster.is_some() {
        return Err(Rejection::new(
            RejectionCode::ClusterInitialised,
            "the cluster is already initialised",
        ));
    }

    let meta = draft.new_meta();
    draft.put(Object::Cluster(Arc::new(Cluster {
        id: cluster.clone(),
        incarnation: 1,
        catalogue: catalogue::VERSION,
        meta,
        retired_nodes: Vec::new(),
    })));
    draft.put(Object::Platform(Arc::new(Platform {
        meta: draft.new_meta_by(catalogue::VENDOR.into()),
        ..catalogue::authored()
    })));
    put_operator(draft, FIRST_OPERATOR, "first operator", operator);
    Ok(())
}

fn put_operator(draft: &mut Draft<'_>, id: &str, label: &str, secret: &Secret) {
    let meta = draft.new_meta();
    if let (Ok(id), Ok(label)) = (id.parse(), label.parse()) {
        draft.put(Object::Credential(Arc::new(Credential {
            id,
            label,
            kind: CredentialKind::Operator,
            secret: secret.clone(),
            revoked: false,
            meta,
            bounds: Bounds::ALWAYS,
        })));
    }
}

/// Restores the cluster with a new incarnation, so that earlier receipts are refused. An operator's
/// secret that is already valid gets no second credential.
pub(super) fn restore_cluster(
    draft: &mut Draft<'_>,
    incarnation: u64,
    retired_nodes: &[u64],
    operator: Option<&Secret>,
) -> Result<(), Rejection> {
    let cluster = cluster_of(draft.state)?;

    // The incarnation is made from a clock, which may be behind.
    let incarnation = incarnation.max(cluster.incarnation.saturating_add(1));
    let retired: BTreeSet<u64> = retired_nodes.iter().copied().collect();
    draft.put(Object::Cluster(Arc::new(Cluster {
        incarnation,
        retired_nodes: retired.into_iter().collect(),
        ..cluster.clone()
    })));

    // An old backup may have been restored in order to read entries that have expired since.
    super::audit_retention::set(draft, None)?;

    // Some invitations may have been redeemed since the backup was made.
    for invitation in draft.state.credentials.values().filter(|it| is_open_invitation(it)) {
        put_revoked(draft, invitation);
    }

    if let Some(secret) = operator
        && draft.state.credential_with(secret).is_none_or(|known| known.revoked)
    {
        put_operator(
            draft,
            &format!("operator-{incarnation}"),
            "operator since the cluster was restored",
            secret,
        );
    }
    Ok(())
}

fn cluster_of(state: &State) -> Result<&Cluster, Rejection> {
    state.cluster.as_deref().ok_or_else(|| {
        Rejection::new(RejectionCode::ClusterUninitialised, "the cluster is not initialised yet")
    })
}

/// An org has an owner (UM-6) and the built-in groups (AG-10) from its first moment.
pub(super) fn create(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    name: &Name,
    owner: &UserId,
    owner_name: &Name,
) -> Result<(), Rejection> {
    super::identity::credential_terms::check_not_reserved(draft.state, org)?;
    if draft.state.orgs.contains_key(org) {
        return Err(Rejection::new(
            RejectionCode::OrgExists,
            format!("organisation `{org}` already exists"),
        ));
    }

    let meta = draft.new_meta();
    draft.put(Object::Org(Arc::new(Org {
        org: org.clone(),
        name: name.clone(),
        active: true,
        default_group: None,
        meta: meta.clone(),
        default_observe: false,
        default_trial: None,
    })));

    let vendor_meta = draft.new_meta_by(catalogue::VENDOR.into());
    for group in catalogue::groups_of(&draft.state.platform, org, &vendor_meta) {
        draft.put(Object::Group(Arc::new(group)));
    }

    draft.put(Object::User(Arc::new(User {
        org: org.clone(),
        id: owner.clone(),
        name: owner_name.clone(),
        user_type: UserType::Owner,
        active: true,
        meta,
        more: None,
    })));
    Ok(())
}

pub(super) fn edit(draft: &mut Draft<'_>, org: &OrgCode, name: &Name) -> Result<(), Rejection> {
    let mut record = (*org_of(draft.state, org)?.org).clone();
    record.name = name.clone();
    draft.put(Object::Org(Arc::new(record)));
    Ok(())
}

/// Sets the org's default group. This is a single change, whatever the number of stores (AG-20).
/// With `observe`, the group goes on trial instead (AG-33).
pub(super) fn set_default(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    group: Option<&GroupRef>,
    observe: bool,
) -> Result<(), Rejection> {
    if let Some(group) = group.filter(|_| observe && !draft.state.replays_version_1()) {
        return trials::start_as_default(draft, org, group);
    }

    let state = org_of(draft.state, org)?;
    let group = group.map(|group| groups::find_allocatable(state, group)).transpose()?;
    if let Some(group) = group {
        draft.read(ObjectId::Group(org.clone(), group.id.clone()));
    }

    let record = state.org.with_default(group.map(|group| group.id.clone()));
    draft.put(Object::Org(Arc::new(Org { default_observe: observe && group.is_some(), ..record })));
    Ok(())
}

/// Suspends or resumes an object, which has one flag for that (AG-38). Suspending a zone or a
/// concept closes all stores below it, and leaves the stores' own flags as they are (AG-37).
pub(super) fn set_active(
    draft: &mut Draft<'_>,
    target: &ObjectId,
    active: bool,
) -> Result<(), Rejection> {
    if let Some(org) = target.org() {
        org_of(draft.state, org)?;
    }

    let object = match (target, draft.state.get(target)) {
        (ObjectId::Org(org), None) => return Err(not_found::org(org)),
        (ObjectId::Org(_), Some(Object::Org(o))) => {
            Object::Org(Arc::new(Org { active, ..(*o).clone() }))
        }
        (ObjectId::Zone(_, code), None) => {
            return Err(not_found::place(&Place::Zone(code.clone())));
        }
        (ObjectId::Zone(..), Some(Object::Zone(o))) => {
            Object::Zone(Arc::new(Zone { suspended: !active, ..(*o).clone() }))
        }
        (ObjectId::Concept(_, code), None) => {
            return Err(not_found::place(&Place::Concept(code.clone())));
        }
        (ObjectId::Concept(..), Some(Object::Concept(o))) => {
            Object::Concept(Arc::new(Concept { suspended: !active, ..(*o).clone() }))
        }
        (ObjectId::Store(_, code), None) => return Err(not_found::store(code)),
        (ObjectId::Store(..), Some(Object::Store(o))) => {
            Object::Store(Arc::new(Store { active, ..(*o).clone() }))
        }
        (ObjectId::Till(_, store, code), None) => return Err(not_found::till(store, code)),
        (ObjectId::Till(..), Some(Object::Till(o))) => {
            Object::Till(Arc::new(Till { active, ..(*o).clone() }))
        }
        (ObjectId::User(_, user), None) => return Err(not_found::user(user)),
        (ObjectId::User(..), Some(Object::User(o))) => {
            Object::User(Arc::new(o.with_active(active)))
        }
        (ObjectId::Application(_, id), None) => return Err(not_found::application(id)),
        (ObjectId::Application(..), Some(Object::Application(o))) => {
            Object::Application(Arc::new(Application { active, ..(*o).clone() }))
        }
        (other, _) => {
            return Err(Rejection::new(
                RejectionCode::WrongKind,
                format!(
                    "`{other}` cannot be suspended or resumed: expected an organisation, zone, \
                     concept, store, till, user or application"
                ),
            ));
        }
    };
    draft.put(object);
    Ok(())
}

/// Retires a node's id, so that it is never used again. This is part of removing the node.
pub(super) fn retire_node(draft: &mut Draft<'_>, node: u64) -> Result<(), Rejection> {
    let mut record = cluster_of(draft.state)?.clone();
    if let Err(at) = record.retired_nodes.binary_search(&node) {
        record.retired_nodes.insert(at, node);
    }
    draft.put(Object::Cluster(Arc::new(record)));
    Ok(())
}

/// Suspends or resumes several stores, as a batch.
pub(super) fn set_stores_active(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    stores: &[StoreCode],
    active: bool,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    super::access::groups::check_named_stores(state, stores)?;

    let codes: BTreeSet<&StoreCode> = stores.iter().collect();
    for store in codes.into_iter().filter_map(|code| state.stores.get(code)) {
        draft.put(Object::Store(Arc::new(Store { active, ..(**store).clone() })));
    }
    Ok(())
}
