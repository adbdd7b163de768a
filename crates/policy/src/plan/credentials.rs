//! Credentials. The client makes the secret; only its hash comes here.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::draft::Draft;
use super::objects::list_names;
use super::{credential_terms, follower_keys, org as org_of, sign_ins};
use crate::authority::rights::AdminRights;
use crate::authority::visibility::{Viewer, visible};
use crate::limits::EXAMPLES_MAX;
use crate::model::command::Actor;
use crate::model::group_sets::{group_of_sets, stored_sets};
use crate::model::ids::{CredentialId, ObjectId, OrgCode, UserGroupId, UserId};
use crate::model::name::Name;
use crate::model::not_found;
use crate::model::object::*;
use crate::model::outcome::{Rejection, RejectionCode};
use crate::model::place::{Bounds, Place};
use crate::model::state::{OrgState, State};
use crate::model::stored::{Delta, Grants, Stored};

/// Users whose credentials a warning names. Of the others it says how many they are.
const USERS_NAMED: usize = 5;

pub(super) fn create(
    draft: &mut Draft<'_>,
    id: &CredentialId,
    label: &Name,
    kind: &CredentialKind,
    secret: &Secret,
) -> Result<(), Rejection> {
    match kind {
        CredentialKind::Operator => {}
        CredentialKind::Application { .. } if credential_terms::is_role(draft.state, kind) => {}
        CredentialKind::EnforcementPoint { org } => {
            org_of(draft.state, org)?;
        }
        CredentialKind::Application { org, application } => {
            if !org_of(draft.state, org)?.applications.contains_key(application) {
                return Err(Rejection::new(
                    RejectionCode::ApplicationUnknown,
                    format!("application `{application}` not found"),
                ));
            }
        }
        CredentialKind::Invitation { .. } => {
            return Err(Rejection::new(
                RejectionCode::WrongKind,
                "an invitation cannot be created as a credential: invite the user instead",
            ));
        }
        CredentialKind::User { org, user } => {
            let record =
                org_of(draft.state, org)?.users.get(user).ok_or_else(|| not_found::user(user))?;
            super::users::check_can_sign_in(record)?;
            warn_of_requester_access(draft, org_of(draft.state, org)?, user);
        }
    }
    put(draft, id, label, kind, secret, Bounds::ALWAYS)
}

/// Creates a credential. Its id and its secret must be new.
pub(super) fn put(
    draft: &mut Draft<'_>,
    id: &CredentialId,
    label: &Name,
    kind: &CredentialKind,
    secret: &Secret,
    bounds: Bounds,
) -> Result<(), Rejection> {
    if !credential_terms::check_rebinding(draft, id, label, secret)? {
        check_new(draft.state, id, secret)?;
    }
    let credential = Credential {
        id: id.clone(),
        label: label.clone(),
        kind: kind.clone(),
        secret: secret.clone(),
        revoked: false,
        meta: draft.new_meta(),
        bounds,
    };
    draft.put(Stored::Credential(Arc::new(credential)));
    Ok(())
}

/// Checks that no credential has this id or this secret, not even a revoked one.
pub(super) fn check_new(
    state: &State,
    id: &CredentialId,
    secret: &Secret,
) -> Result<(), Rejection> {
    if state.credentials.contains_key(id) || state.credential_with(secret).is_some() {
        return Err(Rejection::new(
            RejectionCode::CredentialExists,
            format!(
                "credential `{id}`, or one with the same secret, already exists: choose another \
                 ID; credential IDs are unique across all organisations and are never reused"
            ),
        ));
    }
    Ok(())
}

/// Revokes a credential. Actors can't revoke their own last credential; another person must do it.
/// Warns if an application loses its last key and is still let in.
pub(super) fn revoke(
    draft: &mut Draft<'_>,
    id: &CredentialId,
    actor: &Actor,
) -> Result<(), Rejection> {
    let credential = draft.state.credentials.get(id).ok_or_else(|| not_found::credential(id))?;
    let is_own = *actor == Actor::Credential(id.clone());
    // At version 1, only application keys expire, and applications cannot revoke.
    let another = draft
        .state
        .valid_credentials_of(credential.kind.holder())
        .any(|other| other.id != *id && other.kind == credential.kind);
    if is_own && !another && draft.state.sign_in_of(credential).is_none() {
        let message = format!("`{id}` is your last credential: ask someone else to revoke it");
        return Err(Rejection::new(RejectionCode::SelfLockout, message));
    }
    if let CredentialKind::Application { org, application } = &credential.kind
        && let Some(org) = draft.state.orgs.get(org).filter(|org| org.tokens_name_applications())
        && let Some(record) = org.applications.get(application).filter(|record| record.active)
        && draft.state.valid_keys_of(record).map(|key| &key.id).eq([id])
    {
        draft.warn(format!(
            "`application:{application}` can still authenticate with tokens from an identity \
             provider: suspend the application to block it"
        ));
    }
    draft.put(Stored::Credential(Arc::new(Credential { revoked: true, ..(**credential).clone() })));
    sign_ins::revoke_session(draft, credential);
    follower_keys::complete_revocation(draft, credential);
    Ok(())
}

/// Revokes invitations that were made for less than they would give now: those of users who rise in
/// rank, and those of a whole org that begins to require approval. Whoever made a code can have
/// kept it. They can also have signed in with it, so warnings name the credentials of users who
/// rise, and of all who are to approve each other's changes.
pub(super) fn end_invitations(draft: &mut Draft<'_>) {
    let state = draft.state;
    let (mut users, mut trusted) = (BTreeSet::new(), BTreeSet::new());
    for change in draft.changes() {
        match (&change.before, &change.after) {
            (Some(Stored::User(old)), Some(Stored::User(new))) if new.user_type < old.user_type => {
                trusted.extend(change.id())
            }
            (_, Some(Stored::Settings(new))) if new.approval_required => {
                let Some(org) = state.orgs.get(&new.org).filter(|org| !org.approval_required())
                else {
                    continue;
                };
                for user in org.users.values() {
                    let id = ObjectId::User(new.org.clone(), user.id.clone());
                    // Few people can sign in, and it takes longer to find out what somebody
                    // administers.
                    let approves = state.valid_credentials_of(id.clone()).next().is_some()
                        && AdminRights { state, org, user }.administers();
                    let among = if approves { &mut trusted } else { &mut users };
                    among.insert(id);
                }
            }
            _other => {}
        }
    }
    users.extend(trusted.iter().cloned());
    if users.is_empty() {
        return;
    }
    let open = users
        .into_iter()
        .flat_map(|user| state.credentials_of(user))
        .filter(|one| is_open_invitation(one));
    if !revoke_invitations(draft, open).is_empty() {
        draft.warn("this change revokes unused invitations: invite those users again");
    }
    warn_of_credentials(draft, trusted);
}

/// Revokes the invitations that were made by an admin or an owner who is removed, is suspended,
/// falls in rank or has a credential revoked, and by an operator's credential that is revoked:
/// whoever kept a code would be let in as somebody else. A warning names what else they made and
/// still lets in, such as keys of applications. A credential from before cluster version 3 has only
/// a label for its issuer, so invitations by others with the same label end too, if the actor sees
/// them.
pub(super) fn end_invitations_by(draft: &mut Draft<'_>, actor: &Actor) {
    let state = draft.state;
    let stops = |change: &&Delta| match (&change.before, &change.after) {
        (Some(Stored::User(old)), Some(Stored::User(new))) => {
            (old.active && !new.active) || new.user_type > old.user_type
        }
        (Some(Stored::User(_)), None) => true,
        (Some(Stored::Credential(old)), Some(Stored::Credential(new))) => {
            new.revoked && !old.revoked
        }
        _other => false,
    };
    let stopped: BTreeSet<ObjectId> =
        draft.changes().iter().filter(stops).filter_map(Delta::id).collect();
    let theirs = stopped.iter().flat_map(|id| match id {
        ObjectId::Credential(id) => state.credentials.get(id).into_iter().collect::<Vec<_>>(),
        holder => state.credentials_of(holder.clone()).collect(),
    });
    // Whether the holder of a credential may invite; none if nothing is made with it.
    let invites = |one: &Credential| match &one.kind {
        CredentialKind::Operator => Some(true),
        CredentialKind::User { org, user } => Some(
            state
                .orgs
                .get(org)
                .and_then(|org| org.users.get(user))
                .is_some_and(|user| user.user_type != UserType::Standard),
        ),
        CredentialKind::EnforcementPoint { .. }
        | CredentialKind::Application { .. }
        | CredentialKind::Invitation { .. } => None,
    };
    // Operators, who have no org, make credentials in each.
    let (mut makers, mut holders) =
        (BTreeMap::<(Option<&OrgCode>, Arc<str>), bool>::new(), BTreeSet::new());
    for one in theirs {
        if let Some(invites) = invites(one) {
            // A label may look like somebody else's id.
            let label =
                (!one.label.as_str().starts_with("user:")).then(|| one.label.as_str().into());
            for name in label.into_iter().chain([one.kind.holder().to_string().into()]) {
                *makers.entry((one.kind.org(), name)).or_default() |= invites;
            }
            holders.insert(one.kind.holder());
        }
    }
    if makers.is_empty() {
        return;
    }
    let viewer = Viewer::of_actor(state, actor);
    let sees = |one: &Credential| {
        viewer
            .as_ref()
            .is_none_or(|viewer| visible(viewer, state, &ObjectId::Credential(one.id.clone())))
    };
    // Whether the maker of a credential may invite; none if it is by somebody else.
    let maker = |one: &Credential| {
        if let Some(issuer) = state.issuer_of(one) {
            let has_stopped = match issuer.kind {
                CredentialKind::Operator => {
                    stopped.contains(&ObjectId::Credential(issuer.id.clone()))
                }
                _ => holders.contains(&issuer.kind.holder()),
            };
            return invites(issuer).filter(|_| has_stopped);
        }
        [one.kind.org(), None]
            .into_iter()
            .filter_map(|org| makers.get(&(org, one.meta.created_by.clone())).copied())
            .max()
    };
    let open = state
        .credentials
        .values()
        .filter(|one| is_open_invitation(one) && maker(one) == Some(true) && sees(one));
    let ended = revoke_invitations(draft, open);
    if !ended.is_empty() {
        let users: Vec<&str> = ended.iter().map(String::as_str).collect();
        draft.warn(format!(
            "this change also revokes invitations whose creators lose access, because they may \
             have kept the codes: invite {} again",
            list_names(&users)
        ));
    }
    let lets_in = |one: &Credential| {
        !one.revoked
            && one.bounds.hold(state.clock)
            && !is_open_invitation(one)
            && !state.is_retired_key(one)
    };
    let is_stopped = |one: &Credential| {
        stopped.contains(&ObjectId::Credential(one.id.clone()))
            || stopped.contains(&one.kind.holder())
    };
    // Whoever replaces a credential of their own goes on with this one.
    let replaces = |one: &Credential| {
        *actor == Actor::Credential(one.id.clone()) && holders.contains(&one.kind.holder())
    };
    let kept = state.credentials.values().filter(|one| {
        lets_in(one) && maker(one).is_some() && !is_stopped(one) && !replaces(one) && sees(one)
    });
    let kept: Vec<&str> = kept.map(|one| one.id.as_str()).collect();
    if !kept.is_empty() {
        draft.warn(format!(
            "users who lose access created credentials that are still valid, and may have kept \
             the secrets: rotate or revoke {}",
            list_names(&kept)
        ));
    }
}

/// Revokes invitations, except those that the plan has changed already: an approved change brings
/// its own. Returns the users who could still have used one.
fn revoke_invitations<'a>(
    draft: &mut Draft<'_>,
    open: impl Iterator<Item = &'a Arc<Credential>>,
) -> Vec<String> {
    let done: BTreeSet<ObjectId> = draft.changes().iter().filter_map(Delta::id).collect();
    let mut ended = Vec::new();
    for invitation in open.filter(|one| !done.contains(&ObjectId::Credential(one.id.clone()))) {
        if invitation.bounds.hold(draft.state.clock) {
            ended.push(invitation.kind.holder().to_string());
        }
        draft.put(Stored::Credential(Arc::new(Credential {
            revoked: true,
            ..(**invitation).clone()
        })));
    }
    ended
}

/// Tells with which credentials users can sign in already: somebody else may have one of them.
pub(super) fn warn_of_credentials(draft: &mut Draft<'_>, users: BTreeSet<ObjectId>) {
    let state = draft.state;
    let mut more = 0;
    for (user, place) in users
        .into_iter()
        .filter(|user| state.valid_credentials_of(user.clone()).next().is_some())
        .zip(1..)
    {
        if place > USERS_NAMED {
            more += 1;
            continue;
        }
        let theirs: Vec<&str> =
            state.valid_credentials_of(user.clone()).map(|one| one.id.as_str()).collect();
        draft.warn(format!(
            "`{user}` can already sign in with {}: revoke any credential that the user does not \
             recognise",
            list_names(&theirs)
        ));
    }
    if more > 0 {
        draft
            .warn(format!("other users who can already sign in: {more}; review their credentials"));
    }
}

/// Tells whoever gives a user more that somebody else has invited that user: who has the code gets
/// it too.
pub(super) fn warn_of_open_invitations(draft: &mut Draft<'_>, actor: &Actor) {
    let gains = |change: &Delta| match (&change.before, &change.after) {
        (Some(Stored::User(old)), Some(Stored::User(new))) => {
            let (old, new) = (old.more(), new.more());
            let sets = |of: &UserMore| {
                of.sets.iter().map(|grant| grant.set.clone()).collect::<BTreeSet<_>>()
            };
            let groups = |of: &UserMore| {
                of.groups.iter().map(|membership| membership.group.clone()).collect::<BTreeSet<_>>()
            };
            let roles = |of: &UserMore| {
                of.roles.iter().map(|grant| grant.role.clone()).collect::<BTreeSet<_>>()
            };
            !(sets(new).is_subset(&sets(old))
                && groups(new).is_subset(&groups(old))
                && roles(new).is_subset(&roles(old)))
        }
        (before, after) => {
            !placed_groups(after.as_ref()).is_subset(&placed_groups(before.as_ref()))
        }
    };
    let (state, by) = (draft.state, draft.new_meta().created_by);
    let gaining = draft.changes().iter().filter(|change| gains(change)).filter_map(Delta::id);
    let members = draft.changes().iter().flat_map(|change| members_gaining_sets(state, change));
    let open = gaining
        .map(ObjectId::subject)
        .chain(members)
        .flat_map(|user| state.credentials_of(user))
        .filter(|one| is_open_invitation(one) && one.bounds.hold(state.clock));
    let viewer = Viewer::of_actor(state, actor);
    let is_own = |one: &Credential| match state.issuer_of(one).zip(viewer.as_ref()) {
        Some((issuer, viewer)) if viewer.user().is_none() => issuer.id == viewer.credential,
        Some((issuer, viewer)) => state.principal(issuer) == viewer.principal,
        None => one.meta.created_by == by,
    };
    let users: BTreeSet<String> =
        open.filter(|one| !is_own(one)).map(|one| one.kind.holder().to_string()).collect();
    if !users.is_empty() {
        let names = users
            .iter()
            .take(EXAMPLES_MAX)
            .map(|user| format!("`{user}`"))
            .collect::<Vec<_>>()
            .join(", ");
        draft.warn(format!(
            "someone else has a pending invitation for {names}: anyone holding that code gains \
             this access too, unless you invite them again"
        ));
    }
}

/// The groups and places of the placed memberships in a stored object.
fn placed_groups(object: Option<&Stored>) -> BTreeSet<(&UserGroupId, &Place)> {
    match object.map(Stored::attached_grants) {
        Some(Grants::PlacedMemberships(_, all)) => {
            all.iter().map(|membership| (&membership.group, &membership.place)).collect()
        }
        _other => BTreeSet::new(),
    }
}

/// The members of the user group to which a change gives another permission set.
fn members_gaining_sets(state: &State, change: &Delta) -> Vec<ObjectId> {
    let Some(group) = change.after.as_ref().and_then(group_of_sets) else { return Vec::new() };
    let Some(org) = change.org().and_then(|org| state.orgs.get(org)) else { return Vec::new() };
    let had = org.attachments.group_sets(&group);
    let sets = stored_sets(change.after.as_ref());
    let gains = sets.iter().any(|grant| had.iter().all(|old| old.set != grant.set));
    let members = gains.then(|| org.members_of(&group)).into_iter().flatten();
    members.map(|user| ObjectId::User(org.org.org.clone(), user)).collect()
}

/// Whether a credential is an invitation that hasn't been used.
pub(super) fn is_open_invitation(credential: &Credential) -> bool {
    !credential.revoked && matches!(credential.kind, CredentialKind::Invitation { .. })
}

/// Tells whoever approves a way in that its maker has it too.
pub(super) fn warn_of_requester_access(draft: &mut Draft<'_>, org: &OrgState, user: &UserId) {
    if org.approval_required() {
        draft.warn(format!(
            "the requester knows the code or token, and could sign in as `user:{user}` with it"
        ));
    }
}
