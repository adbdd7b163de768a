//! Access controls: named sets of scopes (AC-1, AC-3, AC-5, AC-7, AC-9). Those of the platform can
//! be assigned, not changed.

use std::sync::Arc;

use bailiwick_model::command::{Reference, Verb};
use bailiwick_model::ids::*;
use bailiwick_model::limits::CONTROL_SCOPES_MAX;
use bailiwick_model::name::Name;
use bailiwick_model::not_found;
use bailiwick_model::object::*;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::scopes::find as find_scope;
use bailiwick_model::state::{CONTROL, OrgState, State};

use super::scopes;
use crate::draft::Draft;
use crate::invariants::Transition;
use crate::names::Bundles;
use crate::org as org_of;

/// The control that a reference means: the org's own or a predefined one.
pub(crate) fn find(
    state: &State,
    org: &OrgState,
    reference: &Reference,
) -> Result<ControlId, Rejection> {
    Bundles::new(state, org, CONTROL)
        .find(&reference.0)
        .and_then(|id| id.parse().ok())
        .ok_or_else(|| not_found::control(&reference.0))
}

/// Returns the audience of a control; `None` if it is for both, or unknown.
pub(crate) fn audience_of(state: &State, org: &OrgState, id: &ControlId) -> Option<Audience> {
    match org.controls.get(id) {
        Some(control) => control.audience,
        None => state.platform.control(id.as_str()).and_then(|control| control.audience),
    }
}

/// Returns a control of the org. Refuses predefined ones, which can't be changed (AC-3).
fn find_custom<'a>(
    state: &State,
    org: &'a OrgState,
    id: &ControlId,
) -> Result<&'a Arc<Control>, Rejection> {
    match (org.controls.get(id), state.platform.control(id.as_str())) {
        (Some(control), _) => Ok(control),
        (None, Some(predefined)) => {
            let message = format!(
                "access control `{}` is predefined and cannot be changed: create a custom one",
                predefined.name
            );
            Err(Rejection::new(RejectionCode::BuiltinImmutable, message))
        }
        (None, None) => Err(not_found::control(id.as_str())),
    }
}

/// Creates a custom control. It needs at least one scope, and all its scopes must exist (AC-1,
/// AC-11).
pub(crate) fn create(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    name: &Name,
    description: &Arc<str>,
    audience: Option<Audience>,
    named: &[ScopeId],
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let control = Control {
        org: org.clone(),
        id: Bundles::new(draft.state, state, CONTROL).id_for(name)?,
        name: name.clone(),
        description: description.clone(),
        audience,
        scopes: Arc::new(scopes::resolve(draft.state, state, named, &[])?),
        meta: draft.new_meta(),
    };
    draft.put(Object::Control(Arc::new(control)));
    Ok(())
}

/// The edits to a control. Fields that are `None` stay as they are.
pub(crate) struct Edit<'a> {
    pub(crate) name: Option<&'a Name>,
    pub(crate) description: Option<&'a Arc<str>>,
    pub(crate) verb: Verb,
    pub(crate) scopes: &'a [ScopeId],
    pub(crate) audience: Option<Audience>,
}

/// Edits a custom control. The change affects every group that has the control (AC-7). Scopes that
/// no longer exist stay in the control until its scopes are edited.
pub(crate) fn edit(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    reference: &Reference,
    edit: &Edit<'_>,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let id = find(draft.state, state, reference)?;
    let mut control = (**find_custom(draft.state, state, &id)?).clone();

    control.audience = edit.audience.or(control.audience);
    control.name = edit.name.unwrap_or(&control.name).clone();
    control.description = edit.description.unwrap_or(&control.description).clone();
    if edit.verb == Verb::Set || !edit.scopes.is_empty() {
        control.scopes = Arc::new(edited_scopes(draft, state, &control.scopes, edit)?);
    }
    draft.put(Object::Control(Arc::new(control)));
    Ok(())
}

/// Applies an edit to the scopes of a control, and drops those that no longer exist.
fn edited_scopes(
    draft: &mut Draft<'_>,
    org: &OrgState,
    current: &[ScopeId],
    edit: &Edit<'_>,
) -> Result<Vec<ScopeId>, Rejection> {
    // A scope that no longer exists can still be named, to remove it or to keep it.
    let named = scopes::resolve(draft.state, org, edit.scopes, current)?;
    let wanted: Vec<ScopeId> = match edit.verb {
        Verb::Set => named,
        Verb::Add => [named.as_slice(), current].concat(),
        Verb::Remove => current.iter().filter(|id| !named.contains(id)).cloned().collect(),
    };

    let (mut kept, dropped): (Vec<ScopeId>, Vec<ScopeId>) =
        wanted.into_iter().partition(|id| find_scope(&draft.state.platform, org, id).is_some());
    if !dropped.is_empty() {
        let names = dropped.iter().map(ScopeId::as_str).collect::<Vec<_>>().join("`, `");
        draft.warn(format!("removed scopes that no longer exist and had no effect: `{names}`"));
    }

    kept.sort();
    kept.dedup();
    Ok(kept)
}

/// Removes a custom control. An assigned control needs `force`, which also removes it from all
/// groups in the same entry (AC-9).
pub(crate) fn remove(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    id: &ControlId,
    force: bool,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    find_custom(draft.state, state, id)?;
    if !force {
        return Ok(());
    }

    for group in groups_with(state, id) {
        let controls =
            group.controls.iter().filter(|grant| grant.control != *id).cloned().collect();
        draft.put(Object::UserGroup(Arc::new(UserGroup {
            controls: Arc::new(controls),
            ..(**group).clone()
        })));
    }
    Ok(())
}

/// The user groups that have a control.
fn groups_with<'a>(org: &'a OrgState, id: &ControlId) -> impl Iterator<Item = &'a Arc<UserGroup>> {
    let ids = org.control_groups.get(id).into_iter().flatten();
    ids.filter_map(|group| org.user_groups.get(group))
}

/// Checks that no user group has a control.
pub(crate) fn check_unassigned(org: &OrgState, id: &ControlId) -> Result<(), Rejection> {
    let groups = org.control_groups.get(id).into_iter().flatten();
    let message = format!(
        "access control `{id}` is assigned: remove it from these user groups first, or force the \
         removal"
    );
    Rejection::new(RejectionCode::ControlAssigned, message).if_any(groups)
}

/// Checks that a custom control holds at least one scope, and only existing ones by their canonical
/// names without duplicates (AC-1, AC-11), and that its audience hasn't changed (AC-5).
pub(crate) fn validate(org: Transition<'_>, control: &Control) -> Result<(), Rejection> {
    let Control { id, name, .. } = control;
    let old = org.old.controls.get(id);
    if old.is_some_and(|old| old.audience != control.audience) {
        let message = format!(
            "the audience of access control `{name}` cannot be changed: create a new access control"
        );
        return Err(Rejection::new(RejectionCode::AudienceImmutable, message));
    }
    if org.after.platform.control(id.as_str()).is_some() {
        let message = format!("access control `{id}` is predefined and cannot be changed");
        return Err(Rejection::new(RejectionCode::BuiltinImmutable, message));
    }

    check_scope_count(control)?;
    for group in groups_with(org.new, id) {
        crate::staff::user_groups::check_scope_count(org, group)?;
    }

    let old_scopes: &[ScopeId] = old.map_or(&[], |old| &old.scopes);
    if scopes::resolve(org.after, org.new, &control.scopes, old_scopes)? != *control.scopes {
        let message = format!("the scopes of access control `{name}` must be sorted and unique");
        return Err(Rejection::new(RejectionCode::ControlEmpty, message));
    }
    Ok(())
}

fn check_scope_count(control: &Control) -> Result<(), Rejection> {
    let count = control.scopes.len();
    if count == 0 {
        let message = format!(
            "access control `{}` must have at least one scope: add one, or remove the access \
             control",
            control.name
        );
        return Err(Rejection::new(RejectionCode::ControlEmpty, message));
    }
    if count > CONTROL_SCOPES_MAX {
        let message = format!(
            "too many scopes ({count}): an access control can have at most {CONTROL_SCOPES_MAX}; \
             split it into several"
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }
    Ok(())
}
