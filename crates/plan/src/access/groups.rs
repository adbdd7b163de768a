//! Access groups: creating, editing, allocating, deactivating (AG-6, AG-9 to AG-18, AG-24, AG-27 to
//! AG-29).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_model::access::{Class, Grant, Narrow};
use bailiwick_model::command::{AllocationRow, Command, Field, GroupRef};
use bailiwick_model::ids::*;
use bailiwick_model::limits::{ALLOCATE_STORES_MAX, EXAMPLES_MAX, NARROW_ENDPOINTS_MAX};
use bailiwick_model::name::Name;
use bailiwick_model::not_found;
use bailiwick_model::object::*;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::{GROUP, OrgState, State};
use bailiwick_model::version::ClusterVersion;

use super::catalogue::resource_unknown;
use super::trials;
use crate::draft::Draft;
use crate::invariants::Transition;
use crate::names::Bundles;
use crate::org as org_of;

pub(super) fn known<'a>(
    org: &'a OrgState,
    reference: &GroupRef,
) -> Result<&'a Arc<Group>, Rejection> {
    org.group(&reference.0).ok_or_else(|| unknown(&reference.0))
}

pub(crate) fn unknown(reference: &str) -> Rejection {
    Rejection::new(RejectionCode::GroupUnknown, format!("access group `{reference}` not found"))
}

/// A group that may be given to stores: it exists and is active (AG-18, AG-22).
pub(crate) fn find_allocatable<'a>(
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

pub(crate) fn create(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    name: &Name,
    description: &Arc<str>,
    grants: &[Grant],
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let grants = merge_cells(state, &[], grants)?;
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
    draft.put(Object::Group(Arc::new(group)));
    Ok(())
}

pub(crate) fn edit(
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
        let mut current = group.grants.to_vec();
        let widened = BTreeSet::from_iter(widen.iter().map(|(resource, class)| (resource, *class)));
        for cell in &mut current {
            if widened.contains(&(&cell.resource, cell.class)) {
                cell.narrow = None;
            }
        }
        group.grants = Arc::new(merge_cells(state, &current, cells)?);
    }

    draft.put(Object::Group(Arc::new(group)));
    Ok(())
}

/// Only a custom group that no store has can be deactivated (AG-12, AG-27).
pub(crate) fn deactivate(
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
    draft.put(Object::Group(Arc::new(Group { active: false, ..(**group).clone() })));
    Ok(())
}

/// A deactivated group can be allocated again (AG-29).
pub(crate) fn reactivate(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    reference: &GroupRef,
) -> Result<(), Rejection> {
    let group = known(org_of(draft.state, org)?, reference)?;
    draft.put(Object::Group(Arc::new(Group { active: true, ..(**group).clone() })));
    Ok(())
}

/// Checks that a removed group was a custom one that no store has (AG-12, AG-27).
pub(crate) fn check_removable(org: &OrgState, group: &Group) -> Result<(), Rejection> {
    if group.kind == GroupKind::BuiltIn {
        return Err(Rejection::new(
            RejectionCode::BuiltinImmutable,
            format!("access group `{}` is built-in and cannot be removed", group.name),
        ));
    }
    unallocated(org, group)
}

/// Checks that a group is not the default or on trial, and that no store or application has it
/// (AG-27).
pub fn unallocated(org: &OrgState, group: &Group) -> Result<(), Rejection> {
    if org.org.default_group.as_ref() == Some(&group.id) {
        let inheriting = org.stores_inherited(&group.id);
        let message = format!(
            "access group `{}` is the default, which {inheriting} stores inherit: set another \
             default first",
            group.name
        );
        return Err(Rejection::new(RejectionCode::GroupIsDefault, message));
    }

    // A store under break-glass will return to its earlier group.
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
        .if_any(stores.map(ToString::to_string).chain(applications))?;

    let is_default_trial = org.org.default_trial.as_ref() == Some(&group.id);
    let default = is_default_trial.then(|| ObjectId::Org(group.org.clone()).to_string());
    let stores = org.on_trial.get(&group.id).into_iter().flatten().map(ToString::to_string);
    let message = format!(
        "access group `{}` is on trial: drop the trial first, with `access-group trial drop`",
        group.name
    );
    Rejection::new(RejectionCode::GroupAllocated, message).if_any(default.into_iter().chain(stores))
}

/// Checks that an object's group, if it has one, exists and is active (AG-18, AG-22).
pub(crate) fn check_allocatable(org: &OrgState, group: Option<&GroupId>) -> Result<(), Rejection> {
    match group {
        None => Ok(()),
        Some(id) if org.groups.contains_key(id) => {
            find_allocatable(org, &GroupRef::from(id.clone())).map(|_| ())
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
pub(crate) fn validate(org: Transition<'_>, group: &Group) -> Result<(), Rejection> {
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

    if !group.grants.is_sorted_by(|a, b| (&a.resource, a.class) < (&b.resource, b.class))
        || !group.grants.iter().all(is_well_formed)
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

/// Whether a cell has a level, and its narrowing, if any, lists endpoints in their stored order.
fn is_well_formed(cell: &Grant) -> bool {
    !cell.levels.is_empty()
        && cell.narrow.as_ref().is_none_or(|narrow| {
            !narrow.endpoints().is_empty() && narrow.clone().in_order() == *narrow
        })
}

/// Allocates a group to stores, instead of the one that they have. `None` makes them inherit the
/// default (AG-16, AG-17). With `observe`, the group goes on trial instead (AG-33).
pub(crate) fn allocate(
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
            .with_examples(tills.iter().map(|(store, till)| format!("{store}/{till}"))));
    }
    check_named_stores(state, stores)?;

    let group = group.map(|reference| find_allocatable(state, reference)).transpose()?;
    if let Some(group) = group {
        draft.read(ObjectId::Group(org.clone(), group.id.clone()));
        if observe && !draft.state.replays_version_1() {
            trials::start(draft, state, stores, group);
            return Ok(());
        }
    }

    let group = group.map(|group| group.id.clone());
    let observe = observe && group.is_some();
    let mut seen = BTreeSet::new();
    for code in stores.iter().filter(|code| seen.insert(*code)) {
        let Some(store) = state.stores.get(code) else { continue };
        draft.put(Object::Store(Arc::new(Store { observe, ..store.with_group(group.clone()) })));
        crate::time::settle(draft, org, &store.code);
    }
    Ok(())
}

/// Allocates groups by rows (AG-40). Either all rows are applied, or none.
pub(crate) fn put_allocations(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    rows: &[AllocationRow],
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    crate::rows::check_row_count(rows.len())?;
    crate::rows::reject(&crate::rows::faults_of(
        draft.state,
        &Command::PutAllocations { org: org.clone(), rows: rows.to_vec() },
    ))?;

    // A proposal or a schedule stores the rows, and older nodes cannot decode that field.
    if rows.iter().any(|row| !row.trial.is_keep()) {
        draft.state.cluster_version.require(ClusterVersion::V6)?;
    }

    let mut seen = BTreeSet::new();
    for row in rows.iter().filter(|row| seen.insert(row.store.clone())) {
        let Some(store) = state.stores.get(&row.store) else { continue };
        put_allocation(draft, state, store, row)?;
    }
    Ok(())
}

fn put_allocation(
    draft: &mut Draft<'_>,
    org: &OrgState,
    store: &Store,
    row: &AllocationRow,
) -> Result<(), Rejection> {
    let resolve = |reference: &GroupRef| find_allocatable(org, reference).map(|it| it.id.clone());
    let group = row.group.as_ref().map(resolve).transpose()?;

    // A row with the store's current group, or with the one that it returns to, does not allocate:
    // an open store stays open, and break-glass continues. So importing a list that was exported
    // before or during an emergency does not end break-glass.
    let reallocates = group != store.group && group != org.group_after_break_glass(store).0;
    let mut wanted = if reallocates { store.with_group(group) } else { store.clone() };
    match &row.trial {
        Field::Keep => {}
        Field::Clear => wanted.trial = None,
        Field::To(reference) => {
            let trial = resolve(reference)?;
            // The row of an export repeats the stored trial, which must stay.
            if wanted.trial.as_ref() != Some(&trial) {
                wanted = org.store_with_trial(&wanted, Some(trial));
            }
        }
    }
    if wanted == *store {
        return Ok(());
    }

    for id in wanted.group.iter().chain(&wanted.trial) {
        draft.read(ObjectId::Group(store.org.clone(), id.clone()));
    }
    draft.put(Object::Store(Arc::new(wanted)));
    if reallocates {
        crate::time::settle(draft, &store.org, &store.code);
    }
    Ok(())
}

/// Checks the stores that a command names: there must be some, not too many, and all must exist.
pub(crate) fn check_named_stores(org: &OrgState, stores: &[StoreCode]) -> Result<(), Rejection> {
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
fn merge_cells(
    org: &OrgState,
    present: &[Grant],
    cells: &[Grant],
) -> Result<Vec<Grant>, Rejection> {
    let unknown: BTreeSet<&ResourceId> = cells
        .iter()
        .filter(|cell| !cell.levels.is_empty())
        .map(|cell| &cell.resource)
        .filter(|resource| !org.resources.contains_key(*resource))
        .collect();
    if !unknown.is_empty() {
        return Err(resource_unknown(unknown.into_iter()));
    }

    let mut all: BTreeMap<(ResourceId, Class), Grant> =
        present.iter().map(|cell| ((cell.resource.clone(), cell.class), cell.clone())).collect();
    for cell in cells {
        let key = (cell.resource.clone(), cell.class);
        let narrow = match &cell.narrow {
            Some(narrow) => Some(validate_narrowing(org, cell, narrow, all.get(&key))?),
            None => all.get(&key).and_then(|present| present.narrow.clone()),
        };
        all.insert(key, Grant { narrow, ..cell.clone() });
    }
    Ok(all.into_values().filter(|cell| !cell.levels.is_empty()).collect())
}

/// Warns of cells that no command would create: their resource is unknown (AG-9), or they are
/// narrowed by endpoints of another resource or class. A policy file may have them, because they
/// may be left over from removed objects, but they may also be typing errors.
pub(crate) fn invalid_cell_warnings(
    old: &OrgState,
    new: &OrgState,
    changes: &[Delta],
) -> Vec<Arc<str>> {
    let groups = changes.iter().filter_map(|change| match &change.after {
        Some(Object::Group(group)) => Some(group),
        _other => None,
    });
    let warnings = groups.flat_map(|group| {
        let old_group = old.groups.get(&group.id).map(Arc::as_ref);
        let faults = group.grants.iter().filter_map(move |cell| cell_fault(new, old_group, cell));
        faults.map(|fault| format!("access group `{}`: {fault}", group.name).into())
    });
    warnings.take(EXAMPLES_MAX).collect()
}

/// Warns that the organisation has lost its default group (AG-23).
pub(crate) fn warn_of_cleared_default(old: &OrgState, new: &OrgState) -> Option<Arc<str>> {
    let is_cleared = old.org.default_group.is_some() && new.org.default_group.is_none();
    let text = "without a default group, stores that have no allocated group are denied all access";
    is_cleared.then(|| text.into())
}

/// Warns of the stores that the changes leave with neither a group nor a default (AG-26).
pub(crate) fn warn_of_stores_without_group(
    state: &State,
    org: &OrgState,
    changes: &[Delta],
) -> Option<Arc<str>> {
    if org.org.default_group.is_some() || !state.expects_default_group(org) {
        return None;
    }

    let stores = changes.iter().filter_map(|change| match (&change.before, &change.after) {
        (Some(Object::Store(old)), _) if old.group.is_none() => None,
        (_, Some(Object::Store(new))) => new.group.is_none().then_some(&new.code),
        _other => None,
    });
    let stores = crate::objects::list_items(stores);

    let problem = "the organisation has no default group, so calls by these stores and their tills \
                   are denied until a group is allocated to them";
    (!stores.is_empty()).then(|| format!("{problem}: {stores}").into())
}

fn cell_fault(org: &OrgState, old_group: Option<&Group>, cell: &Grant) -> Option<Rejection> {
    let old = old_group.and_then(|group| group.cell(&cell.resource, cell.class));
    if old.is_none() && !org.resources.contains_key(&cell.resource) {
        return Some(resource_unknown(std::iter::once(&cell.resource)));
    }
    validate_narrowing(org, cell, cell.narrow.as_ref()?, old).err()
}

/// Checks that a narrowing lists endpoints of the cell's own resource and class (AG-6), and returns
/// it sorted. Endpoints that were listed before may have been removed since.
fn validate_narrowing(
    org: &OrgState,
    cell: &Grant,
    narrow: &Narrow,
    present: Option<&Grant>,
) -> Result<Narrow, Rejection> {
    let narrow = narrow.clone().in_order();
    let Grant { resource, class, .. } = cell;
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

    let old_narrow = present.and_then(|present| present.narrow.as_ref());
    let was_listed = |id: &EndpointId| old_narrow.is_some_and(|old| old.endpoints().contains(id));
    let is_of_cell =
        |id: &EndpointId| org.endpoints.get(id).is_some_and(|endpoint| endpoint.is_of(cell));
    let foreign: Vec<&EndpointId> =
        narrow.endpoints().iter().filter(|id| !is_of_cell(id) && !was_listed(id)).collect();
    if foreign.is_empty() {
        return Ok(narrow);
    }

    let message = format!(
        "cell {resource} ({class}) can be narrowed only by endpoints of that resource and class"
    );
    Err(Rejection::new(RejectionCode::NarrowInvalid, message).with_examples(foreign))
}
