//! Finds the stores and applications that a request about calls selects.

use std::collections::BTreeSet;

use bailiwick_pdp::Error;
use bailiwick_policy::authority::visibility::{Viewer, visible};
use bailiwick_policy::ids::{GroupId, ObjectId, OrgCode, StoreCode};
use bailiwick_policy::name::{abbreviate, fold};
use bailiwick_policy::object::Store;
use bailiwick_policy::report::calls::{Caller, CallerSelection};
use bailiwick_policy::selector::{SelectorError, select_stores};
use bailiwick_policy::state::{OrgState, State};

use super::visibility;

/// The selected callers that the viewer sees: stores first, each kind sorted. The result can be
/// empty. A store, an application or a group that is named must exist and be visible.
pub fn select_callers(
    state: &State,
    viewer: &Viewer,
    code: &OrgCode,
    selection: &CallerSelection,
) -> Result<Vec<Caller>, Error> {
    let org = state.orgs.get(code).ok_or_else(|| Error::org_not_found(code))?;
    let is_visible = visibility(viewer, state, code);

    let stores = selection.stores.iter().cloned().map(Caller::Store);
    let applications = selection.applications.iter().cloned().map(Caller::Application);
    let mut callers = BTreeSet::from_iter(stores.chain(applications));
    if let Some(unknown) = callers.iter().find(|it| it.created_at(org).is_none() || !is_visible(it))
    {
        return Err(Error::NotFound(match unknown {
            Caller::Store(code) => format!("store `{code}` not found"),
            Caller::Application(id) => format!("application `{id}` not found"),
        }));
    }

    if callers.is_empty() || selection.selector.is_some() || selection.group.is_some() {
        let matching = matching(state, viewer, org, selection)?;
        callers.extend(matching.into_iter().filter(is_visible));
    }
    Ok(Vec::from_iter(callers))
}

/// The callers that match the selector and the group. A selector matches only stores.
fn matching(
    state: &State,
    viewer: &Viewer,
    org: &OrgState,
    selection: &CallerSelection,
) -> Result<Vec<Caller>, Error> {
    let mut stores: Vec<StoreCode> = match &selection.selector {
        Some(text) => {
            let invalid = |error: SelectorError| Error::BadRequest(error.0);
            let selector = text.parse().map_err(invalid)?;
            select_stores(state, viewer, &org.org.org, &selector).map_err(invalid)?
        }
        None => org.stores.keys().cloned().collect(),
    };
    let mut applications = Vec::from_iter(org.applications.values());
    applications.retain(|_| selection.selector.is_none());

    if let Some(text) = &selection.group {
        let group = find_group(state, viewer, org, text)?;
        stores.retain(|code| org.stores.get(code).is_some_and(|it| has_group(org, it, group)));
        applications.retain(|it| it.group.as_ref() == Some(group));
    }

    let applications = applications.into_iter().map(|it| Caller::Application(it.id.clone()));
    Ok(stores.into_iter().map(Caller::Store).chain(applications).collect())
}

/// Whether a group is in force at a store, or will be again when its break-glass access ends.
fn has_group(org: &OrgState, store: &Store, group: &GroupId) -> bool {
    let (lasting, _) = org.group_after_break_glass(store);
    let default = org.org.default_group.as_ref();
    [&store.group, &lasting].into_iter().any(|own| own.as_ref().or(default) == Some(group))
}

/// Finds a visible access group by its ID, or else by its name.
fn find_group<'a>(
    state: &State,
    viewer: &Viewer,
    org: &'a OrgState,
    text: &str,
) -> Result<&'a GroupId, Error> {
    let name = fold(text);
    let by_name = || org.groups.values().find(|group| fold(group.name.as_str()) == name);

    let found = org.groups.get(text).or_else(by_name).map(|group| &group.id);
    found
        .filter(|id| visible(viewer, state, &ObjectId::Group(org.org.org.clone(), (*id).clone())))
        .ok_or_else(|| Error::NotFound(format!("access group `{}` not found", abbreviate(text))))
}
