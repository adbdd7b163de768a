//! The rules for sign-ins: starting, refreshing and ending them, and what they may not do.

use std::sync::Arc;

use bailiwick_model::command::Actor;
use bailiwick_model::ids::{CredentialId, ObjectId, OrgCode, Tick};
use bailiwick_model::limits::{LEEWAY_S_MAX, SIGN_IN_MS_MAX, SIGN_INS_OF_USER_MAX};
use bailiwick_model::name::Name;
use bailiwick_model::not_found;
use bailiwick_model::object::{
    AttachmentKind, AttachmentValue, Credential, CredentialKind, Delta, Object, Secret,
};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::Bounds;
use bailiwick_model::provider_session::{ProviderSession, ProviderSessions, SessionId};
use bailiwick_model::sign_in::*;
use bailiwick_model::state::State;

use super::credentials;
use crate::draft::Draft;
use crate::org as org_of;
use crate::staff::users;
use crate::workflow::deferred::Pending;

/// The credential of a sign-in, with its record.
type StoredSignIn<'a> = (&'a Arc<Credential>, &'a SignInRecord);

pub(crate) fn plan(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    command: &SignInCommand,
    session: ProviderSession,
) -> Result<(), Rejection> {
    match command {
        SignInCommand::Start { id, secret, token } => start(draft, org, id, secret, token, session),
        SignInCommand::Refresh { secret, token } => refresh(draft, org, secret, token, session),
        SignInCommand::End { secret } => {
            end(draft, secret);
            Ok(())
        }
    }
}

/// Exchanges an ID token for a credential with the given secret.
fn start(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    id: &CredentialId,
    secret: &Secret,
    token: &VerifiedToken,
    session: ProviderSession,
) -> Result<(), Rejection> {
    let state = draft.state;
    let (mut record, bounds) = accept_token(draft, org, token)?;
    let kind = CredentialKind::User { org: org.clone(), user: token.user.clone() };
    let existing: Vec<StoredSignIn<'_>> = state
        .credentials_of(kind.holder())
        .filter_map(|credential| Some((credential, state.sign_in_of(credential)?)))
        .collect();

    // The client repeats its request if the reply was lost.
    if existing.iter().any(|(own, _)| own.secret == *secret && state.is_refreshable(own)) {
        return Ok(());
    }

    check_token_unused(&existing, token)?;
    check_session_not_revoked(state, &kind, session, token)?;
    credentials::check_new(state, id, secret)?;

    let reused = sign_in_to_reuse(state, &existing);
    if let Some((credential, earlier)) = reused
        && state.is_refreshable(credential)
    {
        record.since = earlier.since;
    }
    let id = reused.map_or(id, |(credential, _)| &credential.id).clone();
    let label = format!("Single sign-on: {}", token.issuer).parse::<Name>().map_err(|error| {
        Rejection::new(RejectionCode::IssuerInvalid, format!("issuer `{}`: {error}", token.issuer))
    })?;

    put_session(draft, org, &kind, &id, session.id);
    let credential = Credential {
        id: id.clone(),
        label,
        kind,
        secret: secret.clone(),
        revoked: false,
        meta: draft.new_meta(),
        bounds,
    };
    put_credential(draft, credential);
    put_record(draft, org, id, record);
    Ok(())
}

/// Prevents replay. Tokens are not stored, so each must be newer than all that the user has used.
fn check_token_unused(
    existing: &[StoredSignIn<'_>],
    token: &VerifiedToken,
) -> Result<(), Rejection> {
    if existing.iter().any(|(_, earlier)| earlier.issued_at >= token.issued_at) {
        let message = "the ID token was already used, or is not newer than the last one that was: \
                       sign in again";
        return Err(Rejection::new(RejectionCode::IdTokenUsed, message));
    }
    Ok(())
}

/// Keeps the holder of a revoked sign-in from starting another with the same provider session.
fn check_session_not_revoked(
    state: &State,
    user: &CredentialKind,
    session: ProviderSession,
    token: &VerifiedToken,
) -> Result<(), Rejection> {
    let sessions = sessions_of(state, user);
    if sessions.is_revoked(session) || sessions.predates_revocation(session, token.issued_at) {
        let message = "a sign-in of this user was revoked after the session at the identity \
                       provider began: sign out there, and sign in again";
        return Err(Rejection::new(RejectionCode::SessionRevoked, message));
    }
    Ok(())
}

/// Chooses the sign-in to replace once a user has the maximum number: an ended one if possible, and
/// then the first to expire. Credentials are never removed, because the audit log refers to them.
fn sign_in_to_reuse<'a>(state: &State, existing: &[StoredSignIn<'a>]) -> Option<StoredSignIn<'a>> {
    if existing.len() < SIGN_INS_OF_USER_MAX {
        return None;
    }
    existing
        .iter()
        .copied()
        .min_by_key(|(own, _)| (state.is_refreshable(own), own.bounds.not_after))
}

/// Extends a sign-in with a newer ID token of the same user and issuer.
fn refresh(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    secret: &Secret,
    token: &VerifiedToken,
    session: ProviderSession,
) -> Result<(), Rejection> {
    let state = draft.state;
    let (latest, mut bounds) = accept_token(draft, org, token)?;
    let kind = CredentialKind::User { org: org.clone(), user: token.user.clone() };

    let (credential, record) = state
        .credential_with(secret)
        .filter(|own| own.kind == kind && state.is_refreshable(own))
        .and_then(|own| Some((own, state.sign_in_of(own)?)))
        .filter(|(_, record)| record.issuer == token.issuer)
        .filter(|_| !sessions_of(state, &kind).is_revoked(session))
        .ok_or_else(|| {
            Rejection::new(RejectionCode::SignInEnded, "the sign-in was revoked or replaced")
        })?;

    // Only a newer token shows that the provider still accepts the user.
    if token.issued_at <= record.issued_at {
        return Ok(());
    }

    bounds.not_after = bounds.not_after.max(credential.bounds.not_after);
    put_credential(draft, Credential { bounds, ..Credential::clone(credential) });
    let record = SignInRecord { issued_at: latest.issued_at, ..record.clone() };
    put_record(draft, org, credential.id.clone(), record);

    // The sign-in may have started before cluster version 3.
    if session.id.is_some() {
        put_session(draft, org, &kind, &credential.id, session.id);
    }
    Ok(())
}

/// Revokes the sign-in with this secret, if there is one. Other credentials are never affected.
fn end(draft: &mut Draft<'_>, secret: &Secret) {
    let state = draft.state;
    if let Some(credential) = state.credential_with(secret)
        && state.sign_in_of(credential).is_some()
    {
        put_credential(draft, Credential { revoked: true, ..Credential::clone(credential) });
    }
}

/// Checks a token against the current state. Returns the record and the lifetime that it gives.
fn accept_token(
    draft: &Draft<'_>,
    org: &OrgCode,
    token: &VerifiedToken,
) -> Result<(SignInRecord, Bounds), Rejection> {
    let org = org_of(draft.state, org)?;
    let (issuer, client) = org
        .sign_in_issuers()
        .find(|(issuer, _)| issuer.id == token.issuer)
        .ok_or_else(|| not_found::issuer(&token.issuer))?;

    let user = org.users.get(&token.user).ok_or_else(|| not_found::user(&token.user))?;
    users::check_can_sign_in(user)?;
    if !user.active {
        let message = format!("`user:{}` is suspended: ask an owner to resume the user", user.id);
        return Err(Rejection::new(RejectionCode::CredentialRefused, message));
    }

    // An issue time in the future would block the user's other sign-ins until then.
    let latest_issue = draft.later(u64::from(LEEWAY_S_MAX) * 1_000);
    if token.expires_at <= draft.later(0) || token.issued_at > latest_issue {
        let message = "the ID token has expired or is not valid yet: sign in again, or synchronise \
                       the clocks of the nodes and the identity provider";
        return Err(Rejection::new(RejectionCode::LifetimeInvalid, message));
    }

    let until: Tick = token.expires_at.min(draft.later(SIGN_IN_MS_MAX));
    let record = SignInRecord {
        issuer: issuer.id.clone(),
        iss: issuer.issuer.clone(),
        client_id: client.client_id.clone(),
        issued_at: token.issued_at,
        since: draft.new_meta().revision,
    };
    Ok((record, Bounds { not_before: None, not_after: Some(until) }))
}

fn put_credential(draft: &mut Draft<'_>, credential: Credential) {
    draft.put(Object::Credential(Arc::new(credential)));
}

fn put_record(draft: &mut Draft<'_>, org: &OrgCode, id: CredentialId, record: SignInRecord) {
    draft.attach(org, ObjectId::Credential(id), AttachmentValue::SignIn(record));
}

/// Records which provider session a credential belongs to, or that it belongs to none.
fn put_session(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    user: &CredentialKind,
    credential: &CredentialId,
    session: Option<SessionId>,
) {
    let mut sessions = sessions_of(draft.state, user);
    let previous = match session {
        Some(session) => sessions.by_credential.insert(credential.clone(), session),
        None => sessions.by_credential.remove(credential),
    };
    if previous != session {
        draft.attach(org, user.holder(), AttachmentValue::ProviderSessions(sessions));
    }
}

fn sessions_of(state: &State, user: &CredentialKind) -> ProviderSessions {
    let org = user.org().and_then(|org| state.orgs.get(org));
    org.and_then(|org| org.attachments.provider_sessions(&user.holder()))
        .cloned()
        .unwrap_or_default()
}

/// Locks out the provider session of a sign-in that is being revoked, even after a logout.
pub(crate) fn revoke_session(draft: &mut Draft<'_>, credential: &Credential) {
    let state = draft.state;
    let user = credential.kind.holder();
    let is_sign_in = state.sign_in_of(credential).is_some() && state.get(&user).is_some();
    let Some(org) = credential.kind.org().filter(|_| is_sign_in) else { return };

    let mut sessions = sessions_of(state, &credential.kind);
    sessions.revoke(&credential.id, draft.now());
    draft.attach(org, user, AttachmentValue::ProviderSessions(sessions));
    draft.warn(
        "the session at the identity provider continues: if the sign-in was stolen, end that \
         session too, and suspend the user until then",
    );
}

/// Keeps other commands from forging or removing the record of a sign-in.
pub(crate) fn check_records_unchanged(draft: &Draft<'_>) -> Result<(), Rejection> {
    let attachments = draft.changes().iter().filter_map(Delta::attachment_key);
    let targets = attachments.filter(|(kind, _)| *kind == AttachmentKind::SignIn);
    let message = "a sign-in cannot be edited: revoke its credential instead";
    Rejection::new(RejectionCode::Forbidden, message).if_any(targets.map(|(_, target)| target))
}

/// Keeps a sign-in from creating a credential for its own user. That credential, or one created
/// with it, would keep working after the provider stops accepting the user.
pub(crate) fn check_no_own_credential(draft: &Draft<'_>, actor: &Actor) -> Result<(), Rejection> {
    let Some(own) = sign_in_of_actor(draft.state, actor) else { return Ok(()) };
    let holder = own.kind.holder();
    let is_for_holder = |change: &Delta| match (&change.before, &change.after) {
        (None, Some(Object::Credential(new))) => new.kind.holder() == holder,
        _other => false,
    };
    if !draft.changes().iter().any(is_for_holder) {
        return Ok(());
    }

    let message = "a sign-in through an identity provider cannot create a credential or an \
                   invitation for its own user: ask another owner, or use a service account";
    Err(Rejection::new(RejectionCode::Forbidden, message))
}

/// Warns if a change of issuers ends the actor's own sign-in.
pub(crate) fn warn_of_own_end(state: &State, after: &State, actor: &Actor) -> Option<Arc<str>> {
    let message = "this change ends all sign-ins through the issuer, including yours: make sure \
                   that an owner has another credential";
    after.has_lost_issuer(sign_in_of_actor(state, actor)?).then(|| message.into())
}

/// The side effects of ending a sign-in. They replace the usual warnings, which name objects that
/// the user may not see.
pub(crate) fn warnings(state: &State, command: &SignInCommand, changes: &[Delta]) -> Vec<Arc<str>> {
    let SignInCommand::End { secret } = command else { return Vec::new() };
    let [_sign_in, invitations @ ..] = changes else { return Vec::new() };
    let Some(own) = state.credential_with(secret) else { return Vec::new() };

    let org = own.kind.org().and_then(|org| state.orgs.get(org));
    let voided_proposals = org
        .into_iter()
        .flat_map(|org| Pending::all(org))
        .filter(|work| *work.author() == own.id && work.ends_with_logout(state))
        .count();

    let effects = [
        (
            voided_proposals,
            "proposals from this sign-in can no longer be approved",
            "propose them again",
        ),
        (
            invitations.len(),
            "unused invitations that you made are revoked",
            "invite the users again",
        ),
    ];
    effects
        .into_iter()
        .filter(|(count, ..)| *count > 0)
        .map(|(count, what, remedy)| format!("{what} ({count}): {remedy}").into())
        .collect()
}

fn sign_in_of_actor<'a>(state: &'a State, actor: &Actor) -> Option<&'a Arc<Credential>> {
    let Actor::Credential(id) = actor else { return None };
    state.credentials.get(id).filter(|own| state.sign_in_of(own).is_some())
}
