//! The rules for the options of issuers: they follow their issuers, and a new issuer requires
//! verified email addresses.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::ids::{IssuerId, ObjectId, OrgCode};
use bailiwick_model::issuer::*;
use bailiwick_model::limits::{ISSUER_LIST_MAX, TEXT_CHARS_MAX};
use bailiwick_model::not_found;
use bailiwick_model::object::{Attachment, AttachmentKind, AttachmentValue, Delta, Meta, Object};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::{OrgState, State};

use super::issuers::is_text;
use crate::draft::Draft;
use crate::invariants::Transition;

/// Updates the options of an issuer that the draft adds or replaces.
pub(crate) fn initialise(draft: &mut Draft<'_>, org: &OrgState, issuer: &Issuer) {
    if draft.state.replays_version_1() {
        return;
    }

    let mut all = stored(org);
    all.insert(issuer.id.clone(), IssuerOptions::after_put(org, issuer));
    put(draft, &org.org.org, all);
}

/// Applies an edit of one issuer's options to a scratch state.
pub(crate) fn edit(
    state: &mut State,
    org: &OrgCode,
    issuer: &IssuerId,
    edit: &IssuerOptionsEdit,
    meta: Meta,
) -> Result<(), Rejection> {
    let current = crate::org(state, org)?;
    current.issuer(issuer).ok_or_else(|| not_found::issuer(issuer))?;
    let mut all = stored(current);
    all.insert(issuer.clone(), edit.applied_to(current.issuer_options(issuer).clone()));
    match Attachment::of_issuer_options(org, all, meta) {
        Some(attachment) => state.put(&attachment.into()),
        None => state.remove(&id(org)),
    }
    Ok(())
}

/// Removes the options that no longer apply after the draft's change of issuers. A draft that
/// changes the options itself is validated instead.
pub(crate) fn follow_issuers(draft: &mut Draft<'_>) {
    let state = draft.state;
    let settings = draft.changes().iter().find_map(|change| match &change.after {
        Some(Object::Settings(settings)) => Some(settings.clone()),
        _other => None,
    });
    let Some(settings) = settings else { return };
    let Some(org) = state.orgs.get(&settings.org) else { return };

    let options_id = Some(id(&settings.org));
    if draft.changes().iter().any(|change| change.id() == options_id) {
        return;
    }

    let kept = settings.issuers.iter().map(|issuer| {
        (issuer.id.clone(), org.issuer_options(&issuer.id).clone().applicable_to(issuer))
    });
    put(draft, &settings.org, kept.collect());
}

/// Validates the options of an organisation against its issuers.
pub(crate) fn validate(org: Transition<'_>, all: &OptionsByIssuer) -> Result<(), Rejection> {
    let invalid = |message: String| Err(Rejection::new(RejectionCode::IssuerInvalid, message));
    if all.is_empty() {
        return invalid("empty issuer options are not stored: clear them instead".to_owned());
    }
    for (id, options) in all {
        let issuer = org.new.issuer(id).ok_or_else(|| not_found::issuer(id))?;
        let why = fault(issuer, options)
            .or_else(|| shared_client(org.new, issuer))
            .or_else(|| newly_exposed_client(org, issuer));
        if let Some(why) = why {
            return invalid(format!("issuer `{id}`: {why}"));
        }
    }
    Ok(())
}

/// Warns of the effects that the options have on the issuers that a plan changes.
pub(crate) fn warnings(before: &State, after: &State, changes: &[Delta]) -> Vec<Arc<str>> {
    let is_about_issuers = |change: &&Delta| {
        matches!(change.after, Some(Object::Settings(_)))
            || matches!(change.attachment_key(), Some((AttachmentKind::IssuerOptions, _)))
    };
    let orgs: BTreeSet<&OrgCode> =
        changes.iter().filter(is_about_issuers).filter_map(Delta::org).collect();

    let mut warnings = Vec::new();
    for org in orgs {
        let (Some(old), Some(new)) = (before.orgs.get(org), after.orgs.get(org)) else { continue };
        for issuer in new.issuers() {
            let old_options = old.issuer_options(&issuer.id);
            let new_options = new.issuer_options(&issuer.id);
            if old.issuer(&issuer.id) != Some(issuer) || old_options != new_options {
                warnings.extend(email_warning(issuer, new_options));
                warnings.extend(sign_in_warning(issuer, old_options, new_options));
            }
        }
    }
    warnings.into_iter().map(Arc::from).collect()
}

fn email_warning(issuer: &Issuer, options: &IssuerOptions) -> Option<String> {
    let id = &issuer.id;
    issuer.subject.may_hold_email().then(|| match options.email_verification {
        EmailVerification::Required => format!(
            "a token from issuer `{id}` that names a user by email address is refused unless it \
             marks the address as verified: if the provider verifies every address without saying \
             so, set email verification to `vouched`"
        ),
        EmailVerification::Vouched => format!(
            "issuer `{id}` vouches for its email addresses: anyone who can choose their address \
             there can impersonate a user"
        ),
        EmailVerification::Assumed => format!(
            "email addresses from issuer `{id}` are assumed to be verified: set email \
             verification to `required` or `vouched`"
        ),
    })
}

fn sign_in_warning(issuer: &Issuer, old: &IssuerOptions, new: &IssuerOptions) -> Option<String> {
    let id = &issuer.id;
    let Some(SignIn { client_id, .. }) = &new.sign_in else {
        let ended = format!("users can no longer sign in through issuer `{id}`");
        return old.sign_in.is_some().then_some(ended);
    };

    Some(format!(
        "anyone holding an ID token from issuer `{id}` for client `{client_id}` can sign in to \
         Bailiwick as its user, with that user's administrative rights"
    ))
}

/// The ID under which an organisation's issuer options are stored.
fn id(org: &OrgCode) -> ObjectId {
    AttachmentKind::IssuerOptions.id(org, &ObjectId::Settings(org.clone()))
}

/// The options that a stored object holds. Any other object holds none.
pub(crate) fn stored_options(object: Option<&Object>) -> OptionsByIssuer {
    match object.and_then(Object::attachment) {
        Some(Attachment { value: AttachmentValue::IssuerOptions(all), .. }) => all.clone(),
        _other => OptionsByIssuer::new(),
    }
}

fn stored(org: &OrgState) -> OptionsByIssuer {
    org.attachments.issuer_options(&org.org.org).cloned().unwrap_or_default()
}

fn put(draft: &mut Draft<'_>, org: &OrgCode, all: OptionsByIssuer) {
    match Attachment::of_issuer_options(org, all, draft.new_meta()) {
        Some(attachment) => draft.put(attachment.into()),
        None => draft.remove(&id(org)),
    }
}

fn fault(issuer: &Issuer, options: &IssuerOptions) -> Option<String> {
    if options == IssuerOptions::NONE || options.clone().normalised() != *options {
        return Some("the options are not in their stored form".to_owned());
    }
    if options.clone().applicable_to(issuer) != *options {
        return Some(
            "email verification and sign-in apply only to issuers that identify users: remove \
             these options, or identify users by a claim"
                .to_owned(),
        );
    }

    let of_sign_in = options
        .sign_in
        .iter()
        .flat_map(|sign_in| std::iter::once(&sign_in.client_id).chain(&sign_in.scopes));
    if !options.audience_claim.iter().chain(of_sign_in).all(|text| is_text(text)) {
        return Some(format!(
            "the audience claim, the sign-in client and each scope must have 1 to \
             {TEXT_CHARS_MAX} characters and no whitespace"
        ));
    }

    let scopes = options.sign_in.as_ref()?.scopes.len();
    (scopes > ISSUER_LIST_MAX)
        .then(|| format!("too many sign-in scopes ({scopes}): the maximum is {ISSUER_LIST_MAX}"))
}

/// Describes a sign-in client that the change makes an audience at gateways too.
fn newly_exposed_client(org: Transition<'_>, issuer: &Issuer) -> Option<String> {
    let client = exposed_client(org.new, issuer)?;
    let stored = org.old.issuer(&issuer.id).filter(|old| old.issuer == issuer.issuer);
    if stored.and_then(|old| exposed_client(org.old, old)) == Some(client) {
        return None;
    }

    Some(format!(
        "the sign-in client `{client}` is also an audience at gateways, so an API that receives a \
         user's token could sign in as that user: register a separate client for sign-in"
    ))
}

/// The sign-in client of an issuer, if gateways accept the provider's tokens for that client.
fn exposed_client<'a>(org: &'a OrgState, issuer: &Issuer) -> Option<&'a str> {
    let client = &org.issuer_options(&issuer.id).sign_in.as_ref()?.client_id;
    let mut of_provider = org.issuers().iter().filter(|other| other.issuer == issuer.issuer);
    of_provider.any(|other| other.audiences.contains(client)).then_some(&**client)
}

/// An ID token must belong to one issuer, or it could identify two users.
fn shared_client(org: &OrgState, issuer: &Issuer) -> Option<String> {
    let client = &org.issuer_options(&issuer.id).sign_in.as_ref()?.client_id;
    let (other, _) = org.sign_in_issuers().find(|(other, sign_in)| {
        other.id != issuer.id && other.issuer == issuer.issuer && sign_in.client_id == *client
    })?;
    Some(format!(
        "issuer `{}` has the same `iss` value and sign-in client: turn off sign-in for one of them",
        other.id
    ))
}
