//! Users: creating, editing, importing, removing and inviting them (UM-1, UM-2, UM-6, UM-17, UM-18,
//! UM-23, UM-24), and the org's settings.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_decide::authority::visibility::Viewer;
use bailiwick_model::command::{Actor, Command, Field, PutMode, UserRow};
use bailiwick_model::ids::*;
use bailiwick_model::limits::{INVITATION_MS_MAX, PLACES_MAX};
use bailiwick_model::mutation::Mutation;
use bailiwick_model::name::Name;
use bailiwick_model::not_found;
use bailiwick_model::object::*;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::state::{OrgState, State};
use bailiwick_model::version::ClusterVersion;

use super::temporary_places;
use crate::draft::Draft;
use crate::identity::credentials;
use crate::invariants::Transition;
use crate::{org as org_of, rows};

/// Creates, edits or imports users. Either all rows are applied, or none.
pub(crate) fn put(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    mode: PutMode,
    rows: &[UserRow],
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    rows::check_row_count(rows.len())?;
    let command = Command::PutUsers { org: org.clone(), mode, rows: rows.to_vec() };
    rows::reject(&rows::faults_of(draft.state, &command))?;

    let mut done = BTreeSet::new();
    for row in rows.iter().filter(|row| done.insert(row.id.clone())) {
        let present = state.users.get(&row.id);
        let (user_type, more) = row.applied_to(present.map(|user| &**user), mode);
        let name = match (&row.name, present) {
            (Some(name), _) => name.clone(),
            (None, Some(user)) => user.name.clone(),
            // The check of the rows has refused this row.
            (None, None) => continue,
        };

        let active = present.is_none_or(|user| user.active);
        let blank = User {
            org: org.clone(),
            id: row.id.clone(),
            name,
            user_type,
            active,
            meta: draft.new_meta(),
            more: None,
        };
        draft.put(Object::User(Arc::new(blank.with_more(more))));
    }

    temporary_places::apply_rows(draft, state, mode, rows);
    Ok(())
}

/// Suspends or resumes several users.
pub(crate) fn set_active(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    users: &[UserId],
    active: bool,
    missing: bool,
) -> Result<(), Rejection> {
    if missing {
        draft.state.cluster_version.require(ClusterVersion::V6)?;
    }
    rows::check_row_count(users.len())?;

    let state = org_of(draft.state, org)?;
    for id in BTreeSet::from_iter(users) {
        let user = state.users.get(id).ok_or_else(|| not_found::user(id))?;
        let mut changed = user.with_active(active);
        // A user whom somebody has suspended since the sync read them must stay suspended.
        if missing && !active && (user.active || user.more().sync.missing) {
            changed = changed.with_sync_marks(SyncMarks { missing, ..user.more().sync.clone() });
        }
        draft.put(Object::User(Arc::new(changed)));
    }
    Ok(())
}

/// Tells an admin that they cannot take a suspension back (UM-3).
pub(crate) fn warn_of_owner_resuming(
    state: &State,
    actor: &Actor,
    mutation: &Mutation,
) -> Option<Arc<str>> {
    mutation.suspended().iter().find(|target| matches!(target, ObjectId::User(..)))?;
    let viewer = Viewer::of_actor(state, actor)?;
    let is_admin = viewer.admin_rights(state)?.is_admin();
    is_admin.then(|| "only an owner can resume a suspended user, or undo this change".into())
}

/// Checks that an org has an active owner (UM-6).
pub(crate) fn check_has_owner(org: &OrgState) -> Result<(), Rejection> {
    if org.owners().any(|user| user.active) {
        return Ok(());
    }
    let message = format!(
        "organisation `{}` would have no active owner: make another user an owner first",
        org.org.org
    );
    Err(Rejection::new(RejectionCode::LastOwner, message))
}

/// Removes a user, and revokes the user's credentials in the same entry.
pub(crate) fn remove(draft: &mut Draft<'_>, org: &OrgCode, id: &UserId) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    if !state.users.contains_key(id) {
        return Err(not_found::user(id));
    }

    for credential in draft.state.credentials_of(ObjectId::User(org.clone(), id.clone())) {
        revoke(draft, credential);
    }
    Ok(())
}

/// Checks that users whose creation is undone have no valid credentials (UM-1).
pub(crate) fn check_no_credentials(
    new: &State,
    org: &OrgCode,
    users: &BTreeSet<&UserId>,
) -> Result<(), Rejection> {
    let Some(id) = users.first() else { return Ok(()) };
    let valid: BTreeSet<&CredentialId> = users
        .iter()
        .flat_map(|user| new.credentials_of(ObjectId::User(org.clone(), (*user).clone())))
        .filter(|credential| !credential.revoked)
        .filter(|credential| credential.bounds.not_after.is_none_or(|until| new.clock < until))
        .map(|credential| &credential.id)
        .collect();

    let whose = if users.len() == 1 {
        format!("`user:{id}` has")
    } else {
        "the users being removed have".to_owned()
    };
    let message =
        format!("{whose} credentials: revoke them first, or remove the user, which revokes them");
    Rejection::new(RejectionCode::NotUndoable, message).if_any(valid)
}

/// Checks that the org has a place.
pub(crate) fn check_place_known(org: &OrgState, place: &Place) -> Result<(), Rejection> {
    if place.is_known(org) { Ok(()) } else { Err(not_found::place(place)) }
}

/// Checks that new places exist. Those that were named before may have been removed since.
pub(crate) fn check_new_places_known<'a>(
    org: &OrgState,
    had: impl IntoIterator<Item = &'a Place>,
    named: &[Place],
) -> Result<(), Rejection> {
    let had: BTreeSet<&Place> = had.into_iter().collect();
    check_places_known(org, named.iter().filter(|place| !had.contains(place)))
}

/// Checks the number of places that a user or a user group names. One that has more already may
/// keep them.
pub(crate) fn check_place_count(whose: &str, had: usize, named: usize) -> Result<(), Rejection> {
    if named <= PLACES_MAX.max(had) {
        return Ok(());
    }
    let message = format!(
        "`{whose}` would have {named} places, but the maximum is {PLACES_MAX}: use zones or \
         concepts instead of stores"
    );
    Err(Rejection::new(RejectionCode::TooMany, message))
}

pub(crate) fn check_places_known<'a>(
    org: &OrgState,
    places: impl IntoIterator<Item = &'a Place>,
) -> Result<(), Rejection> {
    places.into_iter().try_for_each(|place| check_place_known(org, place))
}

/// Checks that the places of a user's assignments are of the kind that the designation requires
/// (UM-17).
pub(crate) fn validate_place_levels<'a>(
    designation: Option<&Designation>,
    user: &UserId,
    places: impl Iterator<Item = &'a Place>,
) -> Result<(), Rejection> {
    let Some(designation) = designation else { return Ok(()) };
    let others = places.filter(|place| place.level() != designation.level);
    let message = format!(
        "`user:{user}` has the designation `{}`, which requires assignments at {} level: specify \
         places of that kind, or change the designation",
        designation.name, designation.level
    );
    Rejection::new(RejectionCode::LevelMismatch, message).if_any(others)
}

/// Checks that time limits end after they begin.
pub(crate) fn validate_bounds(bounds: Bounds) -> Result<(), Rejection> {
    match (bounds.not_before, bounds.not_after) {
        (Some(from), Some(until)) if until <= from => Err(Rejection::new(
            RejectionCode::BoundsInvalid,
            "the expiry time must be later than the start time",
        )),
        (Some(_) | None, Some(_) | None) => Ok(()),
    }
}

/// Checks that a user only has what users of this type may have, at existing places. What the user
/// had before may stay.
pub(crate) fn validate(org: Transition<'_>, user: &User) -> Result<(), Rejection> {
    let old = org.old.users.get(&user.id).map(|old| &**old);
    let blank = UserMore::default();
    let had = old.map_or(&blank, User::more);
    let more = user.more();

    rows::users::validate_texts(user)
        .map_err(|(code, why)| Rejection::new(code, format!("`user:{}`: {why}", user.id)))?;
    if old.is_some_and(|old| old.audience() != more.audience) {
        let message =
            format!("the audience of `user:{}` cannot be changed: create a new user", user.id);
        return Err(Rejection::new(RejectionCode::AudienceImmutable, message));
    }

    check_new_places_known(org.new, &had.places, &more.places)?;
    check_place_count(&format!("user:{}", user.id), had.places_named(), more.places_named())?;
    check_customer_rights(user)?;

    let is_new_type = old.is_none_or(|old| old.user_type != user.user_type);
    validate_sets(org, user, had, is_new_type)?;

    // A user who is already above a limit may keep that many.
    if more.roles.len() > had.roles.len() {
        super::roles::check_count("roles", more.roles.len())?;
    }
    if more.groups.len() > had.groups.len() {
        super::roles::check_count("user groups", more.groups.len())?;
    }

    validate_memberships(org.new, user, had)?;
    validate_roles(org.after, user, had)
}

/// Checks that a customer has none of the rights that are for employees.
fn check_customer_rights(user: &User) -> Result<(), Rejection> {
    let more = user.more();
    let has_employee_rights =
        user.user_type != UserType::Standard || !more.sets.is_empty() || !more.roles.is_empty();
    if more.audience == Audience::Customer && has_employee_rights {
        let message = format!(
            "`user:{}` is a customer: only employees can have permission sets, roles or \
             administrative rights",
            user.id
        );
        return Err(Rejection::new(RejectionCode::AudienceMismatch, message));
    }
    Ok(())
}

/// Checks a user's permission sets. `had` is the user before the change.
fn validate_sets(
    org: Transition<'_>,
    user: &User,
    had: &UserMore,
    is_new_type: bool,
) -> Result<(), Rejection> {
    let more = user.more();
    let places = more.sets.iter().flat_map(|grant| &grant.places);
    validate_place_levels(more.designation.as_ref(), &user.id, places)?;

    for grant in &more.sets {
        let is_new_grant = !had.sets.contains(grant);
        // An existing grant stays valid if the platform adds reserved permissions to its set.
        if is_new_grant || is_new_type {
            super::sets::check_may_hold(org.after, org.new, user.user_type, &grant.set)?;
        }
        if is_new_grant {
            validate_new_set_grant(org, grant, had)?;
        }
    }
    Ok(())
}

/// Checks a new or changed grant. It may name a removed set or place that the user had already.
fn validate_new_set_grant(
    org: Transition<'_>,
    grant: &SetGrant,
    had: &UserMore,
) -> Result<(), Rejection> {
    let exists = org.new.sets.contains_key(&grant.set)
        || org.after.platform.set(grant.set.as_str()).is_some();
    if !exists && !had.sets.iter().any(|old| old.set == grant.set) {
        return Err(not_found::set(&grant.set));
    }

    if grant.places.is_empty() {
        let message = format!("permission set `{}` must be assigned at a place", grant.set);
        return Err(Rejection::new(RejectionCode::PlaceRequired, message));
    }
    let old_places = had.sets.iter().filter(|old| old.set == grant.set).flat_map(|old| &old.places);
    check_new_places_known(org.new, old_places, &grant.places)?;

    validate_bounds(grant.bounds)
}

/// Checks the order of a user's ordinary memberships, and each one that is new or changed.
fn validate_memberships(org: &OrgState, user: &User, had: &UserMore) -> Result<(), Rejection> {
    let memberships = &user.more().groups;
    if !memberships.is_sorted_by(|a, b| a.group < b.group) {
        let message = format!("the user groups of `user:{}` must be sorted and unique", user.id);
        return Err(Rejection::new(RejectionCode::KeyRepeated, message));
    }

    for membership in memberships {
        if had.groups.binary_search(membership).is_err() {
            validate_membership(org, user, &membership.group, membership.bounds)?;
        }
    }
    Ok(())
}

/// Checks that each new or changed role of a user is a predefined internal one.
fn validate_roles(state: &State, user: &User, had: &UserMore) -> Result<(), Rejection> {
    for grant in user.more().roles.iter().filter(|grant| !had.roles.contains(grant)) {
        if !state.platform.role(grant.role.as_str()).is_some_and(|role| role.internal) {
            let message = format!(
                "role `{}` is for applications: a user can have only predefined internal roles, \
                 such as `csAgent`",
                grant.role
            );
            return Err(Rejection::new(RejectionCode::ApplicationOnlyPrivilege, message));
        }
        validate_bounds(grant.bounds)?;
    }
    Ok(())
}

/// Validates a new membership of either kind.
pub(crate) fn validate_membership(
    org: &OrgState,
    user: &User,
    group: &UserGroupId,
    bounds: Bounds,
) -> Result<(), Rejection> {
    let group = org.user_groups.get(group).ok_or_else(|| not_found::user_group(group.as_str()))?;
    if group.audience != user.audience() {
        let message = format!(
            "user group `{}` is for the {} audience, but `user:{}` has a different audience",
            group.name, group.audience, user.id
        );
        return Err(Rejection::new(RejectionCode::AudienceMismatch, message));
    }
    validate_bounds(bounds)
}

/// Returns the org's settings, to be changed.
pub(crate) fn settings_of(draft: &Draft<'_>, org: &OrgCode) -> Result<Settings, Rejection> {
    let present = org_of(draft.state, org)?.settings.as_deref().cloned();
    Ok(present.unwrap_or_else(|| Settings::blank(org.clone(), draft.new_meta())))
}

/// Changes the org's settings.
pub(crate) fn edit_settings(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    contact: &Field<Arc<str>>,
    least_privilege_registration: Option<bool>,
    approval_required: Option<bool>,
) -> Result<(), Rejection> {
    let mut settings = settings_of(draft, org)?;
    contact.clone().apply(&mut settings.contact);
    settings.least_privilege_registration =
        least_privilege_registration.unwrap_or(settings.least_privilege_registration);
    settings.approval_required = approval_required.unwrap_or(settings.approval_required);
    draft.put(Object::Settings(Arc::new(settings)));
    Ok(())
}

/// Creates a one-time code for a user, and revokes the earlier ones (UM-23). No mail is sent: the
/// inviting user must pass the code on.
pub(crate) fn invite(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    user: &UserId,
    id: &CredentialId,
    secret: &Secret,
    lasts_ms: u64,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let record = state.users.get(user).ok_or_else(|| not_found::user(user))?;
    check_can_sign_in(record)?;
    if lasts_ms == 0 || lasts_ms > INVITATION_MS_MAX {
        let days = INVITATION_MS_MAX / (24 * 60 * 60 * 1_000);
        return Err(Rejection::new(
            RejectionCode::LifetimeInvalid,
            format!("invalid invitation lifetime: it must be positive and at most {days} days"),
        ));
    }

    if !record.active {
        draft.warn(format!(
            "`user:{user}` is suspended: the invitation works only after the user is resumed"
        ));
    }
    if state.settings.as_ref().is_none_or(|settings| settings.contact.is_none()) {
        draft.warn(
            "the organisation has no contact, so invited users cannot see whom to ask for \
             access: set one in the organisation's settings",
        );
    }
    credentials::warn_of_requester_access(draft, state, user);
    let kind = CredentialKind::Invitation { org: org.clone(), user: user.clone() };
    credentials::warn_of_credentials(draft, BTreeSet::from([kind.holder()]));

    for earlier in draft.state.credentials_of(kind.holder()) {
        if credentials::is_open_invitation(earlier) {
            revoke(draft, earlier);
        }
    }

    let bounds = Bounds { not_before: None, not_after: Some(draft.later(lasts_ms)) };
    credentials::put(draft, id, &record.name, &kind, secret, bounds)
}

/// Checks that a user can sign in to the console. Customers can't (UM-24).
pub(crate) fn check_can_sign_in(user: &User) -> Result<(), Rejection> {
    match user.audience() {
        Audience::Employee => Ok(()),
        Audience::Customer => {
            let message = format!("`user:{}` is a customer, and customers cannot sign in", user.id);
            Err(Rejection::new(RejectionCode::AudienceMismatch, message))
        }
    }
}

/// Exchanges the one-time code with which the actor is authenticated for a credential. The code is
/// revoked in the same entry.
pub(crate) fn redeem(
    draft: &mut Draft<'_>,
    id: &CredentialId,
    label: &Name,
    secret: &Secret,
    actor: &Actor,
) -> Result<(), Rejection> {
    let credential = match actor {
        Actor::System => None,
        Actor::Credential(id) => draft.state.credentials.get(id),
    };
    let not_an_invitation = || {
        let message = "only an invitation can be exchanged for a credential";
        Rejection::new(RejectionCode::Forbidden, message)
    };
    let invitation = credential.ok_or_else(not_an_invitation)?;
    let CredentialKind::Invitation { org, user } = &invitation.kind else {
        return Err(not_an_invitation());
    };

    let kind = CredentialKind::User { org: org.clone(), user: user.clone() };
    credentials::put(draft, id, label, &kind, secret, Bounds::ALWAYS)?;
    revoke(draft, invitation);
    Ok(())
}

fn revoke(draft: &mut Draft<'_>, credential: &Credential) {
    draft.put(Object::Credential(Arc::new(Credential { revoked: true, ..credential.clone() })));
}
