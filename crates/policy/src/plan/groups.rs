//! Access groups: creating, editing, allocating, deactivating (AG-6, AG-9 to AG-18, AG-24, AG-27 to
//! AG-29).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::catalogue::resource_unknown;
use super::draft::Draft;
use super::invariants::Transition;
use super::names::Bundles;
use super::org as org_of;
use crate::limits::{ALLOCATE_STORES_MAX, EXAMPLES_MAX, NARROW_ENDPOINTS_MAX};
use crate::model::access::{Class, Grant, Narrow};
use crate::model::command::{AllocationRow, Command, GroupRef};
use crate::model::ids::*;
use crate::model::name::Name;
use crate::model::not_found;
use crate::model::object::*;
use crate::model::outcome::{Rejection, RejectionCode};
use crate::model::state::{GROUP, OrgState};
use crate::model::stored::{Delta, Stored};

fn known<'a>(org: &'a OrgState, reference: &GroupRef) -> Result<&'a Arc<Group>, Rejection> {
    org.group(&reference.0).ok_or_else(|| {
        Rejection::new(RejectionCode::GroupUnknown, format!("access group `{reference}` not found"))
    })
}

/// A group that may be given to stores: it exists and is active (AG-18, AG-22).
pub(super) fn allocatable<'a>(
    org: &'a OrgState,
    reference: &GroupRef,
) -> Result<&'a Arc<Group>, Rejection> {
    let group = known(org, reference)?;
    if group.active {
        Ok(group)
    } else {
        Err(Rejection::new(
            RejectionCode::GroupInactive,
            format!("access group `{}` is inactive: reactivate it first", group.name),
        ))
    }
}

pub(super) fn create(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    name: &Name,
    description: &Arc<str>,
    grants: &[Grant],
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let grants = merged(state, &[], grants)?;
    let group = Group {
        org: org.clone(),
        id: Bundles::new(draft.state, state, GROUP).id_for(name)?,
        name: name.clone(),
        description: description.clone(),
        kind: GroupKind::Custom,
        active: true,
        wildcard: false,
        grants: Arc::new(grants),
        meta: draft.new_meta(),
    };
    draft.put(Stored::Group(Arc::new(group)));
    Ok(())
}

pub(super) fn edit(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    reference: &GroupRef,
    name: Option<&Name>,
    description: Option<&Arc<str>>,
    cells: &[Grant],
    widen: &[(ResourceId, Class)],
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let mut group = (**known(state, reference)?).clone();
    match group.kind {
        GroupKind::BuiltIn => {
            let message = format!(
                "access group `{}` is built-in and cannot be edited: create a custom one",
                group.name
            );
            return Err(Rejection::new(RejectionCode::BuiltinImmutable, message));
        }
        GroupKind::Custom => {}
    }
    if let Some(name) = name {
        group.name = name.clone();
    }
    if let Some(description) = description {
        group.description = description.clone();
    }
    if !cells.is_empty() || !widen.is_empty() {
        let wide: Vec<Grant> = group
            .grants
            .iter()
            .cloned()
            .map(|cell| {
                if widen.contains(&(cell.resource.clone(), cell.class)) {
                    Grant { narrow: None, ..cell }
                } else {
                    cell
                }
            })
            .collect();
        group.grants = Arc::new(merged(state, &wide, cells)?);
    }
    draft.put(Stored::Group(Arc::new(group)));
    Ok(())
}

/// Only a custom group that no store has can be deactivated (AG-12, AG-27).
pub(super) fn deactivate(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    reference: &GroupRef,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let group = known(state, reference)?;
    if group.kind == GroupKind::BuiltIn {
        let message =
            format!("access group `{}` is built-in and cannot be deactivated", group.name);
        return Err(Rejection::new(RejectionCode::BuiltinImmutable, message));
    }
    draft.put(Stored::Group(Arc::new(Group { active: false, ..(**group).clone() })));
    Ok(())
}

/// A deactivated group can be allocated again (AG-29).
pub(super) fn reactivate(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    reference: &GroupRef,
) -> Result<(), Rejection> {
    let group = known(org_of(draft.state, org)?, reference)?;
    draft.put(Stored::Group(Arc::new(Group { active: true, ..(**group).clone() })));
    Ok(())
}

/// Checks that a removed group was a custom one that no store has (AG-12, AG-27).
pub(super) fn removable(org: &OrgState, group: &Group) -> Result<(), Rejection> {
    if group.kind == GroupKind::BuiltIn {
        return Err(Rejection::new(
            RejectionCode::BuiltinImmutable,
            format!("access group `{}` is built-in and cannot be removed", group.name),
        ));
    }
    unallocated(org, group)
}

/// No store has the group, and it is not the default, which stores inherit (AG-27).
pub(crate) fn unallocated(org: &OrgState, group: &Group) -> Result<(), Rejection> {
    if org.org.default_group.as_ref() == Some(&group.id) {
        let inheriting = org.stores_inherited(&group.id);
        let message = format!(
            "access group `{}` is the default, which {inheriting} stores inherit: set another default first",
            group.name
        );
        return Err(Rejection::new(RejectionCode::GroupIsDefault, message));
    }
    let awaiting =
        org.groups_awaited().filter(|(awaited, _)| **awaited == group.id).map(|(_, store)| store);
    let stores = org.allocated.get(&group.id).into_iter().flatten().chain(awaiting);
    let applications = org
        .group_applications
        .get(&group.id)
        .into_iter()
        .flatten()
        .map(|id| format!("application:{id}"));
    let message = format!(
        "access group `{}` is allocated: allocate another group to its stores and applications \
         first",
        group.name
    );
    Rejection::new(RejectionCode::GroupAllocated, message)
        .if_any(stores.map(ToString::to_string).chain(applications))
}

/// Checks that an object's group, if it has one, exists and is active (AG-18, AG-22).
pub(super) fn is_allocatable(org: &OrgState, group: Option<&GroupId>) -> Result<(), Rejection> {
    match group {
        None => Ok(()),
        Some(id) if org.groups.contains_key(id) => {
            allocatable(org, &GroupRef::from(id.clone())).map(|_| ())
        }
        Some(id) => Err(Rejection::new(
            RejectionCode::GroupUnknown,
            format!("access group with ID `{id}` not found"),
        )),
    }
}

/// Checks a changed group. Built-in groups must stay as the catalogue defines them (AG-11, AG-12).
/// The cells of a custom group must be sorted and valid, and it can only be inactive if nobody has
/// it (AG-27).
pub(super) fn validate(org: Transition<'_>, group: &Group) -> Result<(), Rejection> {
    let old = org.old.groups.get(&group.id);
    if old.is_some_and(|old| old.kind == GroupKind::BuiltIn)
        || group.kind == GroupKind::BuiltIn
        || group.wildcard
    {
        return Err(Rejection::new(
            RejectionCode::BuiltinImmutable,
            format!("access group `{}` is built-in and cannot be changed", group.name),
        ));
    }
    let is_filled = |cell: &Grant| {
        !cell.levels.is_empty()
            && cell
                .narrow
                .as_ref()
                .is_none_or(|n| !n.endpoints().is_empty() && n.clone().in_order() == *n)
    };
    if !group.grants.is_sorted_by(|a, b| (&a.resource, a.class) < (&b.resource, b.class))
        || !group.grants.iter().all(is_filled)
    {
        return Err(Rejection::new(
            RejectionCode::NarrowInvalid,
            format!(
                "the cells of access group `{}` must be sorted, unique and not empty",
                group.name
            ),
        ));
    }
    if group.active { Ok(()) } else { unallocated(org.new, group) }
}

/// Allocates a group to stores, instead of the one that they have. `None` makes them inherit the
/// default (AG-16, AG-17).
pub(super) fn allocate(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    stores: &[StoreCode],
    tills: &[(StoreCode, TillCode)],
    group: Option<&GroupRef>,
    observe: bool,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    if !tills.is_empty() {
        let message = "a till uses its store's access group and cannot have its own: allocate the \
                       group to the store";
        return Err(Rejection::new(RejectionCode::TillOverrideForbidden, message)
            .with_examples(tills.iter().map(|(s, t)| format!("{s}/{t}"))));
    }
    named(state, stores)?;
    let group = match group {
        Some(reference) => Some(allocatable(state, reference)?.id.clone()),
        None => None,
    };
    if let Some(id) = &group {
        draft.read(ObjectId::Group(org.clone(), id.clone()));
    } else if state.org.default_group.is_none() {
        draft.warn(
            "the organisation has no default group, so stores without an allocated group are \
             denied all access",
        );
    }
    let mut done = BTreeSet::new();
    for store in
        stores.iter().filter(|s| done.insert((*s).clone())).filter_map(|s| state.stores.get(s))
    {
        let observe = observe && group.is_some();
        draft.put(Stored::Store(Arc::new(Store {
            group: group.clone(),
            observe,
            ..(**store).clone()
        })));
        super::time::settle(draft, org, &store.code);
    }
    Ok(())
}

/// Allocates groups by rows (AG-40). Either all rows are applied, or none.
pub(super) fn put_allocations(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    rows: &[AllocationRow],
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    super::rows::bounded(rows.len())?;
    super::rows::reject(&super::rows::refused(
        draft.state,
        &Command::PutAllocations { org: org.clone(), rows: rows.to_vec() },
    ))?;
    let mut done = BTreeSet::new();
    for row in rows.iter().filter(|row| done.insert(row.store.clone())) {
        let Some(store) = state.stores.get(&row.store) else { continue };
        let group = match &row.group {
            Some(reference) => Some(allocatable(state, reference)?.id.clone()),
            None => None,
        };
        // A row with the group that a store has already changes nothing: the group may go on
        // observing, and break-glass goes on. So importing a list that was exported during an
        // emergency, or before it, doesn't end break-glass.
        if group == store.group || group == state.group_after_break_glass(store).0 {
            continue;
        }
        if let Some(id) = &group {
            draft.read(ObjectId::Group(org.clone(), id.clone()));
        }
        draft.put(Stored::Store(Arc::new(Store { group, observe: false, ..(**store).clone() })));
        super::time::settle(draft, org, &store.code);
    }
    Ok(())
}

/// Checks the stores that a command names: there must be some, not too many, and all must exist.
pub(super) fn named(org: &OrgState, stores: &[StoreCode]) -> Result<(), Rejection> {
    match stores.len() {
        0 => return Err(Rejection::new(RejectionCode::NothingNamed, "no stores specified")),
        n if n > ALLOCATE_STORES_MAX => {
            let message = format!(
                "too many stores ({n}): one change can have at most {ALLOCATE_STORES_MAX}; send \
                 them in batches"
            );
            return Err(Rejection::new(RejectionCode::TooMany, message));
        }
        _fits => {}
    }
    let unknown: Vec<&StoreCode> = stores.iter().filter(|s| !org.stores.contains_key(*s)).collect();
    if unknown.is_empty() { Ok(()) } else { Err(not_found::stores(&unknown)) }
}

/// Merges cells into the present ones. A cell without levels is removed. Resources must exist
/// (AG-9), except for cells that are removed.
fn merged(org: &OrgState, present: &[Grant], cells: &[Grant]) -> Result<Vec<Grant>, Rejection> {
    let unknown: BTreeSet<&ResourceId> = cells
        .iter()
        .filter(|c| !c.levels.is_empty())
        .map(|c| &c.resource)
        .filter(|r| !org.resources.contains_key(*r))
        .collect();
    if !unknown.is_empty() {
        return Err(resource_unknown(unknown.into_iter()));
    }
    let mut all: BTreeMap<(ResourceId, Class), Grant> =
        present.iter().map(|g| ((g.resource.clone(), g.class), g.clone())).collect();
    for cell in cells {
        let key = (cell.resource.clone(), cell.class);
        let narrow = match &cell.narrow {
            Some(narrow) => Some(own_endpoints(org, cell, narrow, all.get(&key))?),
            None => all.get(&key).and_then(|present| present.narrow.clone()),
        };
        all.insert(key, Grant { narrow, ..cell.clone() });
    }
    Ok(all.into_values().filter(|cell| !cell.levels.is_empty()).collect())
}

/// Warnings about cells of changed groups that no command would make: their resource is unknown
/// (AG-9), or they are narrowed by endpoints of others. In a policy file that is a typing error, or
/// what an org has had since these were removed.
pub(super) fn invalid_cell_warnings(
    old: &OrgState,
    new: &OrgState,
    changes: &[Delta],
) -> Vec<Arc<str>> {
    let changed = changes.iter().filter_map(|change| {
        if let Some(Stored::Group(group)) = &change.after { Some(group) } else { None }
    });
    let strange = changed.flat_map(|group| {
        let before = old.groups.get(&group.id).map_or(&[][..], |group| &group.grants);
        let of_cell = move |cell: &Grant| {
            let present = before
                .iter()
                .find(|grant| (&grant.resource, grant.class) == (&cell.resource, cell.class));
            if present.is_none() && !new.resources.contains_key(&cell.resource) {
                return Some(resource_unknown(std::iter::once(&cell.resource)));
            }
            own_endpoints(new, cell, cell.narrow.as_ref()?, present).err()
        };
        group
            .grants
            .iter()
            .filter_map(of_cell)
            .map(|why| format!("access group `{}`: {why}", group.name).into())
    });
    strange.take(EXAMPLES_MAX).collect()
}

/// Checks that a narrowing lists endpoints of the cell's own resource and class (AG-6). Endpoints
/// that were listed before may have been removed since.
fn own_endpoints(
    org: &OrgState,
    cell: &Grant,
    narrow: &Narrow,
    present: Option<&Grant>,
) -> Result<Narrow, Rejection> {
    let narrow = narrow.clone().in_order();
    let (resource, class) = (&cell.resource, cell.class);
    match narrow.endpoints().len() {
        0 => {
            return Err(Rejection::new(
                RejectionCode::NarrowInvalid,
                format!(
                    "the narrowing of cell {resource} ({class}) is empty: specify at least one \
                     of its endpoints"
                ),
            ));
        }
        n if n > NARROW_ENDPOINTS_MAX => {
            let message = format!(
                "the narrowing of cell {resource} ({class}) has too many endpoints ({n}): the \
                 maximum is {NARROW_ENDPOINTS_MAX}"
            );
            return Err(Rejection::new(RejectionCode::TooMany, message));
        }
        _fits => {}
    }
    let was = |id: &EndpointId| {
        present.and_then(|p| p.narrow.as_ref()).is_some_and(|n| n.endpoints().contains(id))
    };
    let own = |id: &EndpointId| org.endpoints.get(id).is_some_and(|endpoint| endpoint.is_of(cell));
    let strange: Vec<&EndpointId> =
        narrow.endpoints().iter().filter(|id| !own(id) && !was(id)).collect();
    if strange.is_empty() {
        return Ok(narrow);
    }
    let message = format!(
        "cell {resource} ({class}) can be narrowed only by endpoints of that resource and class"
    );
    Err(Rejection::new(RejectionCode::NarrowInvalid, message).with_examples(strange))
}
