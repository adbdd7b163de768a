//! Applications: registering, editing, roles and keys (APP-1, APP-4, APP-12 to APP-19, AG-36).

use std::collections::BTreeSet;
use std::sync::Arc;

use super::draft::Draft;
use super::invariants::Transition;
use super::roles::{self, check_count};
use super::{credentials, groups, org as org_of};
use crate::limits::{KEY_MS_MAX, KEY_MS_MIN};
use crate::model::command::{Assign, Command, Field, NewKey, Verb};
use crate::model::ids::*;
use crate::model::object::*;
use crate::model::outcome::{Rejection, RejectionCode};
use crate::model::place::Bounds;
use crate::model::state::{OrgState, State};
use crate::model::stored::{Delta, Stored};
use crate::model::{not_found, scopes};

/// Registers an application (APP-1, APP-12, APP-13). If roles are given, it gets exactly these.
/// Otherwise it gets the default role and, for compatibility, internal roles that grant it nothing,
/// unless the org's settings say that it gets none.
pub(super) fn register(draft: &mut Draft<'_>, command: &Command) -> Result<(), Rejection> {
    let Command::RegisterApplication {
        org,
        id,
        name,
        kind,
        roles,
        scopes,
        group,
        source,
        external,
        key,
    } = command
    else {
        return Ok(());
    };
    let state = org_of(draft.state, org)?;
    if state.applications.contains_key(id) {
        return Err(Rejection::new(
            RejectionCode::ApplicationExists,
            format!("application `{id}` already exists: choose another ID"),
        ));
    }
    let platform = &draft.state.platform;
    let (roles, inert_roles) = match roles {
        Some(roles) => (roles::assigned(draft, state, &[], Verb::Set, roles)?, Vec::new()),
        None if state
            .settings
            .as_ref()
            .is_some_and(|settings| settings.least_privilege_registration) =>
        {
            (Vec::new(), Vec::new())
        }
        None => {
            let default = platform
                .default_role
                .iter()
                .map(|role| RoleGrant { role: role.clone(), bounds: Bounds::ALWAYS });
            if let Some(role) = &platform.default_role {
                let message = format!(
                    "no roles were specified, so application `{id}` has the default role \
                     `{role}`, which grants most of the API: specify narrower roles, or no roles"
                );
                draft.warn(message);
            }
            (default.collect(), platform.inert_roles.clone())
        }
    };
    let group = match group {
        Some(reference) => Some(groups::allocatable(state, reference)?.id.clone()),
        None => None,
    };
    let application = Application {
        org: org.clone(),
        id: id.clone(),
        name: name.clone(),
        kind: *kind,
        active: true,
        roles: Arc::new(roles),
        inert_roles: Arc::new(inert_roles),
        scopes: Arc::new(in_order(state, scopes)),
        group,
        source: source.clone(),
        external: *external,
        meta: draft.new_meta(),
    };
    warn(draft, state, &application);
    if let Some(key) = key {
        put_key(draft, &application, key)?;
    }
    draft.put(Stored::Application(Arc::new(application)));
    Ok(())
}

/// Edits an application, except for its type and its roles.
pub(super) fn edit(draft: &mut Draft<'_>, command: &Command) -> Result<(), Rejection> {
    let Command::EditApplication { org, application, name, group, scopes, source, external } =
        command
    else {
        return Ok(());
    };
    let state = org_of(draft.state, org)?;
    let mut record = (**state
        .applications
        .get(application)
        .ok_or_else(|| not_found::application(application))?)
    .clone();
    record.name = name.as_ref().unwrap_or(&record.name).clone();
    match group {
        Field::Keep => {}
        Field::Clear => record.group = None,
        Field::To(reference) => {
            record.group = Some(groups::allocatable(state, reference)?.id.clone())
        }
    }
    if let Some(scopes) = scopes {
        record.scopes = Arc::new(in_order(state, scopes));
    }
    source.clone().apply(&mut record.source);
    record.external = external.unwrap_or(record.external);
    if !group.is_keep() {
        warn(draft, state, &record);
    }
    draft.put(Stored::Application(Arc::new(record)));
    Ok(())
}

/// Changes the roles of an application. In any case this removes the internal roles that came with
/// the registration (APP-14 to APP-16).
pub(super) fn assign(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    application: &ApplicationId,
    verb: Verb,
    roles: &[Assign],
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let record =
        state.applications.get(application).ok_or_else(|| not_found::application(application))?;
    let granted = roles::assigned(draft, state, &record.roles, verb, roles)?;
    let gone: Vec<&RoleId> = record
        .roles
        .iter()
        .map(|grant| &grant.role)
        .filter(|role| !granted.iter().any(|grant| grant.role == **role))
        .collect();
    if verb == Verb::Set && !gone.is_empty() {
        let names: Vec<&str> = gone.iter().map(|role| role.as_str()).collect();
        draft.warn(format!("replacing the roles removes: {}", names.join(", ")));
    }
    let changed =
        Application { roles: Arc::new(granted), inert_roles: Arc::default(), ..(**record).clone() };
    warn(draft, state, &changed);
    draft.put(Stored::Application(Arc::new(changed)));
    Ok(())
}

/// Warns about an access group that doesn't narrow what the default role grants.
fn warn(draft: &mut Draft<'_>, org: &OrgState, application: &Application) {
    let default = draft.state.platform.default_role.as_ref();
    if let Some(group) = &application.group {
        draft.read(ObjectId::Group(org.org.org.clone(), group.clone()));
        if let Some(role) =
            application.roles.iter().map(|grant| &grant.role).find(|role| Some(*role) == default)
        {
            draft.warn(format!(
                "access group `{group}` does not restrict what role `{role}` grants: remove the \
                 role to restrict the application"
            ));
        }
    }
}

/// Warns of the applications that the changes create without any access, or leave without it.
pub(super) fn warn_of_no_access(after: &State, changes: &[Delta]) -> Vec<Arc<str>> {
    let has_none =
        |it: &Application| it.roles.is_empty() && it.scopes.is_empty() && it.group.is_none();
    let warning = |change: &Delta| {
        let Some(Stored::Application(new)) = &change.after else { return None };
        let had_none = matches!(&change.before, Some(Stored::Application(old)) if has_none(old));
        let is_directory =
            after.orgs.get(&new.org)?.attachments.directory(&new.org, &new.id).is_some();
        let id = &new.id;
        (has_none(new) && !had_none && !is_directory).then(|| {
        format!("application `{id}` has no roles, scopes or access group, so all its calls are denied").into()
    })
    };
    changes.iter().filter_map(warning).collect()
}

/// Scopes under their proper names, sorted, each once.
fn in_order(org: &OrgState, given: &[ScopeId]) -> Vec<ScopeId> {
    let all: BTreeSet<ScopeId> = given.iter().map(|scope| scopes::canonical(org, scope)).collect();
    all.into_iter().collect()
}

/// A new key: the client made the secret, and only its hash is kept (APP-12).
fn put_key(
    draft: &mut Draft<'_>,
    application: &Application,
    key: &NewKey,
) -> Result<(), Rejection> {
    credentials::check_new(draft.state, &key.id, &key.secret)?;
    let not_after = match key.lasts_ms {
        None => None,
        Some(ms) if (KEY_MS_MIN..=KEY_MS_MAX).contains(&ms) => Some(draft.later(ms)),
        Some(ms) => {
            let message = format!(
                "invalid key lifetime of {ms} ms: expected one day to one year, or no expiry"
            );
            return Err(Rejection::new(RejectionCode::KeyLifetime, message));
        }
    };
    draft.put(Stored::Credential(Arc::new(Credential {
        id: key.id.clone(),
        label: application.name.clone(),
        kind: CredentialKind::Application {
            org: application.org.clone(),
            application: application.id.clone(),
        },
        secret: key.secret.clone(),
        revoked: false,
        meta: draft.new_meta(),
        bounds: Bounds { not_before: None, not_after },
    })));
    Ok(())
}

/// A new key; the older ones are revoked at once, or end when the overlap does if they don't end
/// before (APP-19).
pub(super) fn rotate_key(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    application: &ApplicationId,
    key: &NewKey,
    overlap_ms: Option<u64>,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let record =
        state.applications.get(application).ok_or_else(|| not_found::application(application))?;
    let overlap = overlap_ms.unwrap_or(0);
    if overlap > KEY_MS_MAX {
        return Err(Rejection::new(
            RejectionCode::KeyLifetime,
            format!("invalid overlap of {overlap} ms: the maximum is one year"),
        ));
    }
    // Only the newest key still has the term that it was made with: an overlap shortens it.
    let newest = draft.state.keys_of(record).max_by_key(|old| old.meta.created_at);
    let term =
        newest.and_then(|old| Some(old.bounds.not_after?.0.saturating_sub(old.meta.created_at.0)));
    if let (None, Some(ms)) = (key.lasts_ms, term) {
        let days = ms.div_ceil(24 * 60 * 60 * 1_000);
        draft.warn(format!(
            "key `{}` never expires, but the previous key had a lifetime of {days} days: rotate \
             it again with a lifetime to keep that limit",
            key.id
        ));
    }
    let until = draft.later(overlap);
    for old in draft.state.keys_of(record).filter(|key| !key.revoked) {
        if overlap > 0 && old.bounds.hold(draft.state.clock) {
            let end = old.bounds.not_after.map_or(until, |end| end.min(until));
            draft.warn(format!(
                "key `{}` remains valid for {} min",
                old.id,
                end.0.saturating_sub(draft.now().0).div_ceil(60_000)
            ));
        }
        let ended = if overlap == 0 {
            Credential { revoked: true, ..(**old).clone() }
        } else {
            let not_after = Some(old.bounds.not_after.map_or(until, |end| end.min(until)));
            Credential { bounds: Bounds { not_after, ..old.bounds }, ..(**old).clone() }
        };
        draft.put(Stored::Credential(Arc::new(ended)));
    }
    put_key(draft, record, key)
}

/// Removes an application. Its keys are revoked, and its id is never used again.
pub(super) fn remove(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    id: &ApplicationId,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let record = state.applications.get(id).ok_or_else(|| not_found::application(id))?;
    for key in draft.state.keys_of(record).filter(|key| !key.revoked) {
        draft.put(Stored::Credential(Arc::new(Credential { revoked: true, ..(**key).clone() })));
    }
    Ok(())
}

/// Checks that an application holds existing scopes (AC-6, AC-11) and roles for applications, and
/// that its type hasn't changed.
pub(super) fn validate(org: Transition<'_>, application: &Application) -> Result<(), Rejection> {
    let no = |code: RejectionCode, message: String| Err(Rejection::new(code, message));
    let platform = &org.after.platform;
    let old = org.old.applications.get(&application.id).map(|old| &**old);
    if old.is_some_and(|old| old.kind != application.kind) {
        return no(
            RejectionCode::WrongKind,
            format!("the type of application `{}` cannot be changed", application.id),
        );
    }
    check_count("roles", application.roles.len())?;
    for grant in
        application.roles.iter().filter(|grant| !old.is_some_and(|old| old.roles.contains(grant)))
    {
        if platform.role(grant.role.as_str()).is_some_and(|role| role.internal) {
            let message = format!(
                "role `{}` is for users and grants an application nothing: assign an application \
                 role",
                grant.role
            );
            return no(RejectionCode::InternalOnlyRole, message);
        }
        roles::find(platform, org.new, &grant.role.as_str().into())?;
        super::users::validate_bounds(grant.bounds)?;
    }
    check_count("scopes", application.scopes.len())?;
    let had: &[ScopeId] = old.map_or(&[], |old| &old.scopes);
    let scopes = super::scopes::known(org.after, org.new, &application.scopes, had)?;
    let inert: Vec<RoleId> = platform
        .inert_roles
        .iter()
        .filter(|role| application.inert_roles.contains(role))
        .cloned()
        .collect();
    let inert_is_new = old.is_none_or(|old| old.inert_roles != application.inert_roles);
    if scopes != *application.scopes
        || !application.roles.is_sorted()
        || (inert_is_new && inert != *application.inert_roles)
    {
        return no(
            RejectionCode::NotUndoable,
            format!(
                "the roles and scopes of application `{}` must be sorted and unique",
                application.id
            ),
        );
    }
    groups::is_allocatable(org.new, application.group.as_ref())
}

/// Checks that a removed application has no valid keys.
pub(super) fn unkeyed(new: &State, org: &OrgState, id: &ApplicationId) -> Result<(), Rejection> {
    let keys = new
        .credentials_of(ObjectId::Application(org.org.org.clone(), id.clone()))
        .filter(|key| !key.revoked);
    let message =
        format!("application `{id}` has keys: remove the application instead, which revokes them");
    Rejection::new(RejectionCode::NotUndoable, message).if_any(keys.map(|key| &key.id))
}
