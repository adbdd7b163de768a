//! Creates and revokes credentials, and revokes the invitations that a change makes unsafe. The
//! client generates each secret, and sends only its hash.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_decide::authority::rights::AdminRights;
use bailiwick_decide::authority::visibility::{Viewer, visible};
use bailiwick_model::command::Actor;
use bailiwick_model::group_sets::{group_of_sets, stored_sets};
use bailiwick_model::ids::{CredentialId, ObjectId, OrgCode, UserGroupId, UserId};
use bailiwick_model::limits::EXAMPLES_MAX;
use bailiwick_model::name::Name;
use bailiwick_model::not_found;
use bailiwick_model::object::*;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::state::{OrgState, State};
use bailiwick_model::version::ClusterVersion;

use super::{credential_terms, follower_keys, sign_ins};
use crate::draft::Draft;
use crate::objects::{list_items, list_names};
use crate::org as org_of;

/// The most users whose credentials a warning names. The others are only counted.
const USERS_NAMED: usize = 5;

pub(crate) fn create(
    draft: &mut Draft<'_>,
    id: &CredentialId,
    label: &Name,
    kind: &CredentialKind,
    secret: &Secret,
) -> Result<(), Rejection> {
    match kind {
        CredentialKind::Operator => {}
        CredentialKind::Application { .. } if credential_terms::is_role(draft.state, kind) => {}
        CredentialKind::EnforcementPoint { org, place } => {
            let org = org_of(draft.state, org)?;
            if place.is_some() {
                draft.state.cluster_version.require(ClusterVersion::V6)?;
                crate::staff::users::check_places_known(org, place)?;
            }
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
            let org = org_of(draft.state, org)?;
            let record = org.users.get(user).ok_or_else(|| not_found::user(user))?;
            crate::staff::users::check_can_sign_in(record)?;
            warn_of_requester_access(draft, org, user);
        }
    }

    put(draft, id, label, kind, secret, Bounds::ALWAYS)
}

/// Creates a credential. Its id and its secret must be new.
pub(crate) fn put(
    draft: &mut Draft<'_>,
    id: &CredentialId,
    label: &Name,
    kind: &CredentialKind,
    secret: &Secret,
    bounds: Bounds,
) -> Result<(), Rejection> {
    let is_rebinding = credential_terms::check_rebinding(draft, id, label, secret)?;
    if !is_rebinding {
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
    draft.put(Object::Credential(Arc::new(credential)));
    Ok(())
}

/// Checks that no credential has this id or this secret, not even a revoked one.
pub(crate) fn check_new(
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
pub(crate) fn revoke(
    draft: &mut Draft<'_>,
    id: &CredentialId,
    actor: &Actor,
) -> Result<(), Rejection> {
    let credential = draft.state.credentials.get(id).ok_or_else(|| not_found::credential(id))?;

    let is_own = *actor == Actor::Credential(id.clone());
    // Replay is unaffected: at version 1 only applications' keys expire, and they cannot revoke.
    let has_another = draft
        .state
        .valid_credentials_of(credential.kind.holder())
        .any(|other| other.id != *id && other.kind == credential.kind);
    if is_own && !has_another && draft.state.sign_in_of(credential).is_none() {
        let message = format!("`{id}` is your last credential: ask someone else to revoke it");
        return Err(Rejection::new(RejectionCode::SelfLockout, message));
    }

    warn_of_token_access(draft, credential);
    put_revoked(draft, credential);
    sign_ins::revoke_session(draft, credential);
    follower_keys::complete_revocation(draft, credential);
    Ok(())
}

/// Marks a credential as revoked, without any check or further effect.
pub(crate) fn put_revoked(draft: &mut Draft<'_>, credential: &Credential) {
    draft.put(Object::Credential(Arc::new(Credential { revoked: true, ..credential.clone() })));
}

/// Warns if an application loses its last key, but can still authenticate with tokens.
fn warn_of_token_access(draft: &mut Draft<'_>, revoked: &Credential) {
    if let CredentialKind::Application { org, application } = &revoked.kind
        && let Some(org) = draft.state.orgs.get(org).filter(|org| org.tokens_name_applications())
        && let Some(record) = org.applications.get(application).filter(|record| record.active)
        && draft.state.valid_keys_of(record).map(|key| &key.id).eq([&revoked.id])
    {
        draft.warn(format!(
            "`application:{application}` can still authenticate with tokens from an identity \
             provider: suspend the application to block it"
        ));
    }
}

/// Revokes the invitations that would now give more than they were issued for: those of promoted
/// users, and all of an org that begins to require approval. The inviter may have kept the code.
///
/// The inviter may also have redeemed it already, so warnings name the credentials of the promoted
/// users, and of the admins who will approve each other's changes.
pub(crate) fn revoke_outdated_invitations(draft: &mut Draft<'_>) {
    let state = draft.state;
    let mut affected = BTreeSet::new();
    let mut more_trusted = BTreeSet::new();
    for change in draft.changes() {
        match (&change.before, &change.after) {
            // A higher rank sorts first.
            (Some(Object::User(old)), Some(Object::User(new))) if new.user_type < old.user_type => {
                more_trusted.extend(change.id())
            }
            (_, Some(Object::Settings(new))) if new.approval_required => {
                let Some(org) = state.orgs.get(&new.org).filter(|org| !org.approval_required())
                else {
                    continue;
                };
                for user in org.users.values() {
                    let id = ObjectId::User(new.org.clone(), user.id.clone());
                    // The cheap test comes first: few users can sign in.
                    let is_approver = state.valid_credentials_of(id.clone()).next().is_some()
                        && AdminRights { state, org, user }.administers();
                    if is_approver {
                        more_trusted.insert(id);
                    } else {
                        affected.insert(id);
                    }
                }
            }
            _other => {}
        }
    }
    affected.extend(more_trusted.iter().cloned());
    if affected.is_empty() {
        return;
    }

    let invitations = affected
        .into_iter()
        .flat_map(|user| state.credentials_of(user))
        .filter(|credential| is_open_invitation(credential));
    let invitees = revoke_invitations(draft, invitations);
    if !invitees.is_empty() {
        draft.warn("this change revokes unused invitations: invite those users again");
    }

    warn_of_credentials(draft, more_trusted);
}

/// Revokes the invitations whose issuers lose trust, because an issuer who kept a code could sign
/// in as the invited user. A warning names the other valid credentials that they issued, such as
/// the keys of applications. Both are limited to the credentials that the actor sees.
pub(crate) fn revoke_invitations_by_distrusted(draft: &mut Draft<'_>, actor: &Actor) {
    let state = draft.state;
    let distrusted = Distrusted::new(state, draft.changes());
    if distrusted.holders.is_empty() {
        return;
    }

    let viewer = Viewer::of_actor(state, actor);
    let is_visible = |credential: &Credential| {
        let id = ObjectId::Credential(credential.id.clone());
        viewer.as_ref().is_none_or(|viewer| visible(viewer, state, &id))
    };

    let invitations = state.credentials.values().filter(|credential| {
        is_open_invitation(credential)
            && distrusted.rank_of_issuer(credential) == Some(IssuerRank::MayInvite)
            && is_visible(credential)
    });
    let invitees = revoke_invitations(draft, invitations);
    if !invitees.is_empty() {
        draft.warn(format!(
            "this change also revokes invitations whose creators lose access, because they may \
             have kept the codes: invite {} again",
            list_items(&invitees)
        ));
    }

    let exposed: Vec<&str> = state
        .credentials
        .values()
        .filter(|credential| distrusted.exposes(credential, actor) && is_visible(credential))
        .map(|credential| credential.id.as_str())
        .collect();
    if !exposed.is_empty() {
        draft.warn(format!(
            "users who lose access created credentials that are still valid, and may have kept \
             the secrets: rotate or revoke {}",
            list_names(&exposed)
        ));
    }
}

/// The issuers of credentials who lose trust by a change: a user who is removed, suspended or
/// demoted or has a credential revoked, and an operator's credential that is revoked.
struct Distrusted<'a> {
    /// The state before the change.
    state: &'a State,
    /// The users and credentials that the change removes, suspends, demotes or revokes.
    objects: BTreeSet<ObjectId>,
    /// The holders of the affected credentials that can issue others.
    holders: BTreeSet<ObjectId>,
    /// The labels under which they may be recorded as creators, by org. An operator has no org,
    /// and issues credentials in all of them.
    labels: BTreeMap<(Option<&'a OrgCode>, Arc<str>), IssuerRank>,
}

impl<'a> Distrusted<'a> {
    fn new(state: &'a State, changes: &[Delta]) -> Self {
        let objects: BTreeSet<ObjectId> =
            changes.iter().filter(|change| withdraws_trust(change)).filter_map(Delta::id).collect();
        let credentials = objects.iter().flat_map(|id| match id {
            ObjectId::Credential(id) => state.credentials.get(id).into_iter().collect::<Vec<_>>(),
            user => state.credentials_of(user.clone()).collect(),
        });

        let mut holders = BTreeSet::new();
        let mut labels = BTreeMap::new();
        for credential in credentials {
            let Some(rank) = IssuerRank::of(state, credential) else { continue };
            holders.insert(credential.kind.holder());
            for label in creator_labels(credential) {
                let highest = labels.entry((credential.kind.org(), label)).or_insert(rank);
                *highest = rank.max(*highest);
            }
        }
        Self { state, objects, holders, labels }
    }

    /// The rank of a credential's issuer; `None` unless that issuer is distrusted.
    fn rank_of_issuer(&self, credential: &Credential) -> Option<IssuerRank> {
        if let Some(issuer) = self.state.issuer_of(credential) {
            let is_distrusted = match issuer.kind {
                // All operators have the same holder, so only the credential tells them apart.
                CredentialKind::Operator => {
                    self.objects.contains(&ObjectId::Credential(issuer.id.clone()))
                }
                _ => self.holders.contains(&issuer.kind.holder()),
            };
            return IssuerRank::of(self.state, issuer).filter(|_| is_distrusted);
        }

        // A credential from before cluster version 3 has only its issuer's label, so this also
        // matches other issuers with the same label.
        let label = &credential.meta.created_by;
        [credential.kind.org(), None]
            .into_iter()
            .filter_map(|org| self.labels.get(&(org, label.clone())).copied())
            .max()
    }

    /// Whether a credential stays valid although a distrusted issuer may know its secret.
    fn exposes(&self, credential: &Credential, actor: &Actor) -> bool {
        let is_valid = !credential.revoked
            && credential.bounds.hold(self.state.clock)
            && !is_open_invitation(credential)
            && !self.state.is_retired_key(credential);
        if !is_valid || self.rank_of_issuer(credential).is_none() {
            return false;
        }

        let holder = credential.kind.holder();
        let is_itself_distrusted =
            self.objects.contains(&ObjectId::Credential(credential.id.clone()))
                || self.objects.contains(&holder);
        // An actor who revokes an old credential of their own continues with the new one.
        let is_replacement =
            *actor == Actor::Credential(credential.id.clone()) && self.holders.contains(&holder);
        !is_itself_distrusted && !is_replacement
    }
}

/// What a credential's holder may issue.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum IssuerRank {
    /// A standard user, who cannot invite.
    Standard,
    /// An admin, an owner or an operator.
    MayInvite,
}

impl IssuerRank {
    /// Returns `None` for a credential that cannot issue others.
    fn of(state: &State, credential: &Credential) -> Option<Self> {
        match &credential.kind {
            CredentialKind::Operator => Some(Self::MayInvite),
            CredentialKind::User { org, user } => {
                let user = state.orgs.get(org).and_then(|org| org.users.get(user));
                let may_invite = user.is_some_and(|user| user.user_type != UserType::Standard);
                Some(if may_invite { Self::MayInvite } else { Self::Standard })
            }
            CredentialKind::EnforcementPoint { .. }
            | CredentialKind::Application { .. }
            | CredentialKind::Invitation { .. } => None,
        }
    }
}

/// Whether a change removes, suspends or demotes a user, or revokes a credential.
fn withdraws_trust(change: &Delta) -> bool {
    match (&change.before, &change.after) {
        (Some(Object::User(old)), Some(Object::User(new))) => {
            (old.active && !new.active) || new.user_type > old.user_type
        }
        (Some(Object::User(_)), None) => true,
        (Some(Object::Credential(old)), Some(Object::Credential(new))) => {
            new.revoked && !old.revoked
        }
        _other => false,
    }
}

/// The values of `Meta::created_by` that can stand for a credential: its label, unless that could
/// pass for the ID of a user, and the ID of its holder.
fn creator_labels(credential: &Credential) -> Vec<Arc<str>> {
    let mut labels = Vec::new();
    if !credential.label.as_str().starts_with("user:") {
        labels.push(credential.label.as_str().into());
    }
    labels.push(credential.kind.holder().to_string().into());
    labels
}

/// Revokes invitations, except those that the plan has changed already: an approved change brings
/// its own. Returns the users who could still have used one.
fn revoke_invitations<'a>(
    draft: &mut Draft<'_>,
    invitations: impl Iterator<Item = &'a Arc<Credential>>,
) -> Vec<String> {
    let changed: BTreeSet<ObjectId> = draft.changes().iter().filter_map(Delta::id).collect();

    let mut invitees = Vec::new();
    for invitation in invitations {
        if changed.contains(&ObjectId::Credential(invitation.id.clone())) {
            continue;
        }
        if invitation.bounds.hold(draft.state.clock) {
            invitees.push(invitation.kind.holder().to_string());
        }
        put_revoked(draft, invitation);
    }
    invitees
}

/// Names the credentials with which users can already sign in: somebody else may hold one of them.
pub(crate) fn warn_of_credentials(draft: &mut Draft<'_>, users: BTreeSet<ObjectId>) {
    let state = draft.state;
    let mut with_credentials =
        users.into_iter().filter(|user| state.valid_credentials_of(user.clone()).next().is_some());

    for user in with_credentials.by_ref().take(USERS_NAMED) {
        let ids = state.valid_credentials_of(user.clone()).map(|credential| credential.id.as_str());
        draft.warn(format!(
            "`{user}` can already sign in with {}: revoke any credential that the user does not \
             recognise",
            list_items(ids)
        ));
    }

    let more = with_credentials.count();
    if more > 0 {
        draft
            .warn(format!("other users who can already sign in: {more}; review their credentials"));
    }
}

/// Warns an actor who gives access to a user whom somebody else has invited: whoever holds the code
/// gains that access too.
pub(crate) fn warn_of_open_invitations(draft: &mut Draft<'_>, actor: &Actor) {
    let state = draft.state;
    let changes = draft.changes();
    let assignees = changes.iter().filter(|change| adds_assignment(change)).filter_map(Delta::id);
    let members = changes.iter().flat_map(|change| members_gaining_sets(state, change));
    let invitations = assignees
        .map(ObjectId::subject)
        .chain(members)
        .flat_map(|user| state.credentials_of(user))
        .filter(|credential| is_open_invitation(credential) && credential.bounds.hold(state.clock));

    let viewer = Viewer::of_actor(state, actor);
    let actor_label = draft.new_meta().created_by;
    let invitees: BTreeSet<String> = invitations
        .filter(|invitation| !is_issued_by(state, invitation, viewer.as_ref(), &actor_label))
        .map(|invitation| invitation.kind.holder().to_string())
        .collect();
    if invitees.is_empty() {
        return;
    }

    let quoted = invitees.iter().take(EXAMPLES_MAX).map(|user| format!("`{user}`"));
    let names = quoted.collect::<Vec<_>>().join(", ");
    draft.warn(format!(
        "someone else has a pending invitation for {names}: anyone holding that code gains this \
         access too, unless you invite them again"
    ));
}

/// Whether the actor issued a credential. Only the label is compared if no issuer is recorded.
fn is_issued_by(
    state: &State,
    credential: &Credential,
    actor: Option<&Viewer>,
    actor_label: &str,
) -> bool {
    match state.issuer_of(credential).zip(actor) {
        Some((issuer, actor)) if actor.user().is_none() => issuer.id == actor.credential,
        Some((issuer, actor)) => state.principal(issuer) == actor.principal,
        None => *credential.meta.created_by == *actor_label,
    }
}

/// Whether a change gives a user another permission set, user group, role or placed membership.
fn adds_assignment(change: &Delta) -> bool {
    match (&change.before, &change.after) {
        (Some(Object::User(old)), Some(Object::User(new))) => {
            let old = old.more();
            let new = new.more();
            has_new_key(&old.sets, &new.sets, |grant| &grant.set)
                || has_new_key(&old.groups, &new.groups, |membership| &membership.group)
                || has_new_key(&old.roles, &new.roles, |grant| &grant.role)
        }
        (before, after) => {
            !placed_groups(after.as_ref()).is_subset(&placed_groups(before.as_ref()))
        }
    }
}

fn has_new_key<T, K: Ord>(old: &[T], new: &[T], key: impl Fn(&T) -> &K) -> bool {
    let old_keys: BTreeSet<&K> = old.iter().map(&key).collect();
    new.iter().any(|item| !old_keys.contains(key(item)))
}

/// The groups and places of the placed memberships in a stored object.
fn placed_groups(object: Option<&Object>) -> BTreeSet<(&UserGroupId, &Place)> {
    match object.map(Object::attached_grants) {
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
    if !gains {
        return Vec::new();
    }

    let members = org.members_of(&group).into_iter();
    members.map(|user| ObjectId::User(org.org.org.clone(), user)).collect()
}

/// Whether a credential is an invitation that hasn't been used.
pub(crate) fn is_open_invitation(credential: &Credential) -> bool {
    !credential.revoked && matches!(credential.kind, CredentialKind::Invitation { .. })
}

/// Warns the approver of a user's credential or invitation that its requester knows the secret.
pub(crate) fn warn_of_requester_access(draft: &mut Draft<'_>, org: &OrgState, user: &UserId) {
    if org.approval_required() {
        draft.warn(format!(
            "the requester knows the code or token, and could sign in as `user:{user}` with it"
        ));
    }
}
