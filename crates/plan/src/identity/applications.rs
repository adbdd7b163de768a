//! Applications: registering, editing, roles and keys (APP-1, APP-4, APP-12 to APP-19, AG-36).

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::command::{Assign, Command, Field, NewKey, Verb};
use bailiwick_model::ids::*;
use bailiwick_model::limits::{KEY_MS_MAX, KEY_MS_MIN};
use bailiwick_model::object::*;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::Bounds;
use bailiwick_model::state::{OrgState, State};
use bailiwick_model::{not_found, scopes};

use super::credentials;
use crate::access::groups;
use crate::draft::Draft;
use crate::invariants::Transition;
use crate::org as org_of;
use crate::staff::roles::{self, check_count};

/// Registers an application (APP-1, APP-12, APP-13). If roles are given, it gets exactly these.
/// Otherwise it gets the default role and, for compatibility, internal roles that grant it nothing,
/// unless the org's settings say that it gets none.
pub(crate) fn register(draft: &mut Draft<'_>, command: &Command) -> Result<(), Rejection> {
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

    let (roles, inert_roles) = match roles {
        Some(roles) => (roles::assigned(draft, state, &[], Verb::Set, roles)?, Vec::new()),
        None => default_roles(draft, state, id),
    };
    let group = match group {
        Some(reference) => Some(groups::find_allocatable(state, reference)?.id.clone()),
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
        scopes: Arc::new(canonical_scopes(state, scopes)),
        group,
        source: source.clone(),
        external: *external,
        meta: draft.new_meta(),
    };

    read_group(draft, state, &application);
    if let Some(key) = key {
        put_key(draft, &application, key)?;
    }
    draft.put(Object::Application(Arc::new(application)));
    Ok(())
}

/// The roles and the inert roles of an application that is registered without specifying any.
fn default_roles(
    draft: &mut Draft<'_>,
    org: &OrgState,
    id: &ApplicationId,
) -> (Vec<RoleGrant>, Vec<RoleId>) {
    if org.settings.as_ref().is_some_and(|settings| settings.least_privilege_registration) {
        return (Vec::new(), Vec::new());
    }

    let platform = &draft.state.platform;
    let mut roles = Vec::new();
    if let Some(role) = &platform.default_role {
        roles.push(RoleGrant { role: role.clone(), bounds: Bounds::ALWAYS });
        draft.warn(format!(
            "no roles were specified, so application `{id}` has the default role `{role}`, which \
             grants most of the API: specify narrower roles, or no roles"
        ));
    }
    (roles, platform.inert_roles.clone())
}

/// Edits an application, except for its type and its roles.
pub(crate) fn edit(draft: &mut Draft<'_>, command: &Command) -> Result<(), Rejection> {
    let Command::EditApplication { org, application, name, group, scopes, source, external } =
        command
    else {
        return Ok(());
    };
    let state = org_of(draft.state, org)?;
    let current =
        state.applications.get(application).ok_or_else(|| not_found::application(application))?;

    let mut record = (**current).clone();
    record.name = name.as_ref().unwrap_or(&record.name).clone();
    match group {
        Field::Keep => {}
        Field::Clear => record.group = None,
        Field::To(reference) => {
            record.group = Some(groups::find_allocatable(state, reference)?.id.clone())
        }
    }
    if let Some(scopes) = scopes {
        record.scopes = Arc::new(canonical_scopes(state, scopes));
    }
    source.clone().apply(&mut record.source);
    record.external = external.unwrap_or(record.external);

    if !group.is_keep() {
        read_group(draft, state, &record);
    }
    draft.put(Object::Application(Arc::new(record)));
    Ok(())
}

/// Changes the roles of an application. In any case this removes the internal roles that came with
/// the registration (APP-14 to APP-16).
pub(crate) fn assign(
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

    let removed: Vec<&str> = record
        .roles
        .iter()
        .filter(|old| !granted.iter().any(|grant| grant.role == old.role))
        .map(|old| old.role.as_str())
        .collect();
    if verb == Verb::Set && !removed.is_empty() {
        draft.warn(format!("replacing the roles removes: {}", removed.join(", ")));
    }

    let changed =
        Application { roles: Arc::new(granted), inert_roles: Arc::default(), ..(**record).clone() };
    read_group(draft, state, &changed);
    draft.put(Object::Application(Arc::new(changed)));
    Ok(())
}

/// Makes the plan depend on an application's access group.
fn read_group(draft: &mut Draft<'_>, org: &OrgState, application: &Application) {
    if let Some(group) = &application.group {
        draft.read(ObjectId::Group(org.org.org.clone(), group.clone()));
    }
}

/// Warns of the access groups that don't narrow what the default role grants.
pub(crate) fn warn_of_ineffective_groups(after: &State, changes: &[Delta]) -> Vec<Arc<str>> {
    let Some(role) = &after.platform.default_role else { return Vec::new() };

    let mut warnings = Vec::new();
    for change in changes {
        let Some(Object::Application(new)) = &change.after else { continue };
        let is_as_before = matches!(&change.before, Some(Object::Application(old))
            if old.group == new.group && old.roles == new.roles);

        if let Some(group) = new.group.as_ref().filter(|_| !is_as_before)
            && new.roles.iter().any(|grant| grant.role == *role)
        {
            let warning = format!(
                "access group `{group}` does not restrict what role `{role}` grants: remove the \
                 role to restrict the application"
            );
            warnings.push(warning.into());
        }
    }
    warnings
}

/// Warns of the applications that the changes create without any access, or leave without it.
pub(crate) fn warn_of_no_access(after: &State, changes: &[Delta]) -> Vec<Arc<str>> {
    let mut warnings = Vec::new();
    for change in changes {
        let Some(Object::Application(new)) = &change.after else { continue };
        let Some(org) = after.orgs.get(&new.org) else { continue };

        let had_none =
            matches!(&change.before, Some(Object::Application(old)) if has_no_access(old));
        let is_directory = org.attachments.directory(&new.org, &new.id).is_some();
        if has_no_access(new) && !had_none && !is_directory {
            let warning = format!(
                "application `{}` has no roles, scopes or access group, so all its calls are \
                 denied",
                new.id
            );
            warnings.push(warning.into());
        }
    }
    warnings
}

/// Whether an application has no roles, scopes or access group.
pub(crate) fn has_no_access(application: &Application) -> bool {
    application.roles.is_empty() && application.scopes.is_empty() && application.group.is_none()
}

/// The canonical names of the scopes, sorted and without duplicates.
fn canonical_scopes(org: &OrgState, given: &[ScopeId]) -> Vec<ScopeId> {
    let all: BTreeSet<ScopeId> = given.iter().map(|scope| scopes::canonical(org, scope)).collect();
    all.into_iter().collect()
}

/// Creates a key. The client has generated the secret, and only its hash is stored (APP-12).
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

    draft.put(Object::Credential(Arc::new(Credential {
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

/// Replaces an application's keys with a new one. Without an overlap the old keys are revoked at
/// once. With one, they expire at its end, or earlier if they would anyway (APP-19).
pub(crate) fn rotate_key(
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

    warn_of_lost_expiry(draft, record, key);
    for old in draft.state.keys_of(record).filter(|key| !key.revoked) {
        if overlap == 0 {
            credentials::put_revoked(draft, old);
        } else {
            expire_key_by(draft, old, draft.later(overlap));
        }
    }
    put_key(draft, record, key)
}

/// Warns if a key that never expires replaces one that does.
fn warn_of_lost_expiry(draft: &mut Draft<'_>, application: &Application, key: &NewKey) {
    // Only the newest key still has its original lifetime: an overlap has shortened the others.
    let newest = draft.state.keys_of(application).max_by_key(|old| old.meta.created_at);
    let old_lifetime =
        newest.and_then(|old| Some(old.bounds.not_after?.0.saturating_sub(old.meta.created_at.0)));

    if let (None, Some(ms)) = (key.lasts_ms, old_lifetime) {
        let days = ms.div_ceil(24 * 60 * 60 * 1_000);
        draft.warn(format!(
            "key `{}` never expires, but the previous key had a lifetime of {days} days: rotate \
             it again with a lifetime to keep that limit",
            key.id
        ));
    }
}

/// Makes a key expire no later than the deadline.
fn expire_key_by(draft: &mut Draft<'_>, key: &Credential, deadline: Tick) {
    let end = key.bounds.not_after.map_or(deadline, |end| end.min(deadline));
    if key.bounds.hold(draft.state.clock) {
        let minutes = end.0.saturating_sub(draft.now().0).div_ceil(60_000);
        draft.warn(format!("key `{}` remains valid for {minutes} min", key.id));
    }

    let bounds = Bounds { not_after: Some(end), ..key.bounds };
    draft.put(Object::Credential(Arc::new(Credential { bounds, ..key.clone() })));
}

/// Removes an application. Its keys are revoked, and its id is never used again.
pub(crate) fn remove(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    id: &ApplicationId,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let record = state.applications.get(id).ok_or_else(|| not_found::application(id))?;
    for key in draft.state.keys_of(record).filter(|key| !key.revoked) {
        credentials::put_revoked(draft, key);
    }
    Ok(())
}

/// Checks that an application holds existing scopes (AC-6, AC-11) and roles for applications, and
/// that its type hasn't changed.
pub(crate) fn validate(org: Transition<'_>, application: &Application) -> Result<(), Rejection> {
    let id = &application.id;
    let platform = &org.after.platform;
    let old = org.old.applications.get(id).map(|old| &**old);
    if old.is_some_and(|old| old.kind != application.kind) {
        let message = format!("the type of application `{id}` cannot be changed");
        return Err(Rejection::new(RejectionCode::WrongKind, message));
    }

    check_count("roles", application.roles.len())?;
    for grant in application.roles.iter() {
        if old.is_none_or(|old| !old.roles.contains(grant)) {
            validate_new_grant(org, grant)?;
        }
    }

    check_count("scopes", application.scopes.len())?;
    let old_scopes: &[ScopeId] = old.map_or(&[], |old| &old.scopes);
    let scopes =
        crate::access::scopes::resolve(org.after, org.new, &application.scopes, old_scopes)?;

    // An undo or a policy file must bring the lists in the form in which a command stores them.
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
        let message =
            format!("the roles and scopes of application `{id}` must be sorted and unique");
        return Err(Rejection::new(RejectionCode::NotUndoable, message));
    }

    groups::check_allocatable(org.new, application.group.as_ref())
}

fn validate_new_grant(org: Transition<'_>, grant: &RoleGrant) -> Result<(), Rejection> {
    let platform = &org.after.platform;
    if platform.role(grant.role.as_str()).is_some_and(|role| role.internal) {
        let message = format!(
            "role `{}` is for users and grants an application nothing: assign an application role",
            grant.role
        );
        return Err(Rejection::new(RejectionCode::InternalOnlyRole, message));
    }

    roles::find(platform, org.new, &grant.role.as_str().into())?;
    crate::staff::users::validate_bounds(grant.bounds)
}

/// Checks that a removed application has no valid keys.
pub(crate) fn check_no_keys(
    new: &State,
    org: &OrgState,
    id: &ApplicationId,
) -> Result<(), Rejection> {
    let keys = new
        .credentials_of(ObjectId::Application(org.org.org.clone(), id.clone()))
        .filter(|key| !key.revoked);
    let message =
        format!("application `{id}` has keys: remove the application instead, which revokes them");
    Rejection::new(RejectionCode::NotUndoable, message).if_any(keys.map(|key| &key.id))
}
