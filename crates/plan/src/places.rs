//! Zones, concepts, stores and tills (AG-37, AG-38, AG-40).

pub(crate) mod time_zones;
pub(crate) mod warnings;

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::command::*;
use bailiwick_model::ids::*;
use bailiwick_model::name::Name;
use bailiwick_model::object::*;
use bailiwick_model::outcome::{Rejection, RejectionCode};

use super::draft::Draft;
use super::rows::TreeRow;
use super::{org as org_of, rows};

/// Checks all rows before any change is planned: either all rows are applied, or none.
fn check_rows(draft: &Draft<'_>, command: &Command, count: usize) -> Result<(), Rejection> {
    rows::check_row_count(count)?;
    rows::reject(&rows::faults_of(draft.state, command))
}

/// Returns the name of a new object. The check of the rows has refused rows without one, so the
/// code is only a fallback.
fn name_or_code(name: Option<&Name>, code: &str) -> Result<Name, Rejection> {
    match name {
        Some(name) => Ok(name.clone()),
        None => code.parse().map_err(|why| {
            Rejection::new(RejectionCode::NameRequired, format!("`{code}` requires a name: {why}"))
        }),
    }
}

/// Creates, edits or imports zones or concepts. `command` is the one that has the rows.
pub(super) fn put_tree<R: TreeRow>(
    draft: &mut Draft<'_>,
    command: &Command,
    org: &OrgCode,
    rows: &[R],
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    check_rows(draft, command, rows.len())?;

    let mut done = BTreeSet::new();
    for row in rows.iter().filter(|row| done.insert(row.fields().0)) {
        let (code, name, _) = row.fields();
        let name = name_or_code(name.or(row.present_name(state)), &code.to_string())?;
        draft.put(row.applied(state, name, draft.new_meta()));
    }
    Ok(())
}

pub(super) fn put_stores(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    mode: PutMode,
    rows: &[StoreRow],
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let command = Command::PutStores { org: org.clone(), mode, rows: rows.to_vec() };
    check_rows(draft, &command, rows.len())?;

    let mut done = BTreeSet::new();
    let mut created = 0;
    for row in rows.iter().filter(|row| done.insert(row.code.clone())) {
        let mut store = match state.stores.get(&row.code) {
            Some(store) => (**store).clone(),
            None => {
                created += 1;
                new_store(draft, org, row)?
            }
        };
        if let Some(name) = &row.name {
            store.name = name.clone();
        }
        row.zone.clone().apply(&mut store.zone);
        row.concept.clone().apply(&mut store.concept);
        put_details(&mut store, row);
        draft.put(Object::Store(Arc::new(store)));
    }

    if state.org.default_group.is_none() && draft.state.expects_default_group(state) {
        check_without_default_group(created)?;
    }
    Ok(())
}

fn new_store(draft: &Draft<'_>, org: &OrgCode, row: &StoreRow) -> Result<Store, Rejection> {
    Ok(Store {
        org: org.clone(),
        code: row.code.clone(),
        name: name_or_code(row.name.as_ref(), row.code.as_str())?,
        zone: None,
        concept: None,
        active: true,
        group: None,
        details: None,
        meta: draft.new_meta(),
        observe: false,
        trial: None,
    })
}

/// Several new stores need a default group first; a single one only causes a warning (AG-26).
fn check_without_default_group(created: usize) -> Result<(), Rejection> {
    if created <= 1 {
        return Ok(());
    }
    let message =
        format!("{created} new stores require a default group: set one, then import again");
    Err(Rejection::new(RejectionCode::DefaultGroupRequired, message))
}

fn put_details(store: &mut Store, row: &StoreRow) {
    let untouched = row.external_ids.is_keep()
        && row.latitude_e7.is_keep()
        && row.longitude_e7.is_keep()
        && row.time_zone.is_keep()
        && row.language.is_keep()
        && row.currency.is_keep();
    if untouched {
        return;
    }

    let mut details = store.details.as_deref().cloned().unwrap_or_default();
    match &row.external_ids {
        Field::Keep => {}
        Field::Clear => details.external_ids.clear(),
        Field::To(ids) => details.external_ids = ids.clone(),
    }
    row.latitude_e7.clone().apply(&mut details.latitude_e7);
    row.longitude_e7.clone().apply(&mut details.longitude_e7);
    row.time_zone.clone().apply(&mut details.time_zone);
    row.language.clone().apply(&mut details.language);
    row.currency.clone().apply(&mut details.currency);

    store.details = (details != StoreDetails::default()).then(|| Arc::new(details));
}

pub(super) fn put_tills(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    mode: PutMode,
    rows: &[TillRow],
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let command = Command::PutTills { org: org.clone(), mode, rows: rows.to_vec() };
    check_rows(draft, &command, rows.len())?;

    let mut done = BTreeSet::new();
    for row in rows.iter().filter(|row| done.insert((row.store.clone(), row.code.clone()))) {
        let mut till = match state.tills.get(&(row.store.clone(), row.code.clone())) {
            Some(till) => (**till).clone(),
            None => Till {
                org: org.clone(),
                store: row.store.clone(),
                code: row.code.clone(),
                name: None,
                active: true,
                meta: draft.new_meta(),
            },
        };
        row.name.clone().apply(&mut till.name);
        draft.put(Object::Till(Arc::new(till)));
    }
    Ok(())
}
