//! Access controls: named sets of scopes (AC-1, AC-3, AC-5, AC-7, AC-9). Those of the platform can
//! be assigned, not changed.

use std::sync::Arc;

use super::draft::Draft;
use super::invariants::Transition;
use super::names::Bundles;
use super::{org as org_of, scopes};
use crate::limits::CONTROL_SCOPES_MAX;
use crate::model::command::{Reference, Verb};
use crate::model::ids::*;
use crate::model::name::Name;
use crate::model::not_found;
use crate::model::object::*;
use crate::model::outcome::{Rejection, RejectionCode};
use crate::model::scopes::find as find_scope;
use crate::model::state::{CONTROL, OrgState, State};
use crate::model::stored::Stored;

/// The control that a reference means: the org's own or a predefined one.
pub(super) fn find(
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
pub(super) fn audience_of(state: &State, org: &OrgState, id: &ControlId) -> Option<Audience> {
    match org.controls.get(id) {
        Some(control) => control.audience,
        None => state.platform.control(id.as_str()).and_then(|control| control.audience),
    }
}

/// Returns a control of the org. Refuses predefined ones, which can't be changed (AC-3).
fn own<'a>(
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
pub(super) fn create(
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
        scopes: Arc::new(scopes::known(draft.state, state, named, &[])?),
        meta: draft.new_meta(),
    };
    draft.put(Stored::Control(Arc::new(control)));
    Ok(())
}

/// The edits to a control. Fields that are `None` stay as they are.
pub(super) struct Edit<'a> {
    pub(super) name: Option<&'a Name>,
    pub(super) description: Option<&'a Arc<str>>,
    pub(super) verb: Verb,
    pub(super) scopes: &'a [ScopeId],
    pub(super) audience: Option<Audience>,
}

/// Edits a custom control. The change affects every group that has the control (AC-7). Scopes that
/// no longer exist stay in the control until its scopes are edited.
pub(super) fn edit(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    reference: &Reference,
    edit: &Edit<'_>,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let id = find(draft.state, state, reference)?;
    let mut control = (**own(draft.state, state, &id)?).clone();
    control.audience = edit.audience.or(control.audience);
    control.name = edit.name.unwrap_or(&control.name).clone();
    control.description = edit.description.unwrap_or(&control.description).clone();
    if edit.verb == Verb::Set || !edit.scopes.is_empty() {
        // A scope that no longer exists can still be named, to remove it or to keep it.
        let mut named = scopes::known(draft.state, state, edit.scopes, &control.scopes)?;
        let present = control.scopes.iter();
        match edit.verb {
            Verb::Set => {}
            Verb::Add => named.extend(present.cloned()),
            Verb::Remove => named = present.filter(|id| !named.contains(id)).cloned().collect(),
        }
        let (kept, gone): (Vec<ScopeId>, Vec<ScopeId>) = named
            .into_iter()
            .partition(|id| find_scope(&draft.state.platform, state, id).is_some());
        if !gone.is_empty() {
            let gone = gone.iter().map(ScopeId::as_str).collect::<Vec<_>>().join("`, `");
            draft.warn(format!("removed scopes that no longer exist and had no effect: `{gone}`"));
        }
        control.scopes = Arc::new(sorted(kept));
    }
    draft.put(Stored::Control(Arc::new(control)));
    Ok(())
}

fn sorted(mut scopes: Vec<ScopeId>) -> Vec<ScopeId> {
    scopes.sort();
    scopes.dedup();
    scopes
}

/// Removes a custom control. An assigned control needs `force`, which also removes it from all
/// groups in the same entry (AC-9).
pub(super) fn remove(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    id: &ControlId,
    force: bool,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    own(draft.state, state, id)?;
    for group in state
        .control_groups
        .get(id)
        .into_iter()
        .flatten()
        .filter(|_| force)
        .filter_map(|group| state.user_groups.get(group))
    {
        let controls =
            group.controls.iter().filter(|grant| grant.control != *id).cloned().collect();
        draft.put(Stored::UserGroup(Arc::new(UserGroup {
            controls: Arc::new(controls),
            ..(**group).clone()
        })));
    }
    Ok(())
}

/// No user group has a control.
pub(super) fn unassigned(org: &OrgState, id: &ControlId) -> Result<(), Rejection> {
    let groups = org.control_groups.get(id).into_iter().flatten();
    let message = format!(
        "access control `{id}` is assigned: remove it from these user groups first, or force the \
         removal"
    );
    Rejection::new(RejectionCode::ControlAssigned, message).if_any(groups)
}

/// Checks that a custom control holds at least one scope, and only existing ones by their canonical
/// names without duplicates (AC-1, AC-11), and that its audience hasn't changed (AC-5).
pub(super) fn validate(org: Transition<'_>, control: &Control) -> Result<(), Rejection> {
    let no = |code: RejectionCode, message: String| Err(Rejection::new(code, message));
    let old = org.old.controls.get(&control.id);
    if old.is_some_and(|old| old.audience != control.audience) {
        return no(
            RejectionCode::AudienceImmutable,
            format!(
                "the audience of access control `{}` cannot be changed: create a new access \
                 control",
                control.name
            ),
        );
    }
    if org.after.platform.control(control.id.as_str()).is_some() {
        return no(
            RejectionCode::BuiltinImmutable,
            format!("access control `{}` is predefined and cannot be changed", control.id),
        );
    }
    match control.scopes.len() {
        0 => {
            return no(
                RejectionCode::ControlEmpty,
                format!(
                    "access control `{}` must have at least one scope: add one, or remove the \
                     access control",
                    control.name
                ),
            );
        }
        n if n > CONTROL_SCOPES_MAX => {
            return no(
                RejectionCode::TooMany,
                format!(
                    "too many scopes ({n}): an access control can have at most \
                     {CONTROL_SCOPES_MAX}; split it into several"
                ),
            );
        }
        _fits => {}
    }
    for group in org
        .new
        .control_groups
        .get(&control.id)
        .into_iter()
        .flatten()
        .filter_map(|group| org.new.user_groups.get(group))
    {
        super::user_groups::check_scope_count(org, group)?;
    }
    let had: &[ScopeId] = old.map_or(&[], |old| &old.scopes);
    if scopes::known(org.after, org.new, &control.scopes, had)? == *control.scopes {
        Ok(())
    } else {
        no(
            RejectionCode::ControlEmpty,
            format!("the scopes of access control `{}` must be sorted and unique", control.name),
        )
    }
}
