//! Issuers of tokens. They are stored and removed as a whole. An issuer lets in everybody whom its
//! tokens name, so only owners may change issuers.

use std::sync::Arc;

use bailiwick_model::ids::*;
use bailiwick_model::issuer::*;
use bailiwick_model::limits::{ISSUER_LIST_MAX, ISSUERS_MAX, LEEWAY_S_MAX, TEXT_CHARS_MAX};
use bailiwick_model::not_found;
use bailiwick_model::object::*;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::State;

use super::issuer_options;
use crate::draft::Draft;
use crate::invariants::Transition;
use crate::org as org_of;
use crate::staff::users::settings_of;

/// Adds an issuer, or replaces the one with its id.
pub(crate) fn put(draft: &mut Draft<'_>, org: &OrgCode, issuer: &Issuer) -> Result<(), Rejection> {
    let mut settings = settings_of(draft, org)?;
    let stored = issuer.clone().in_order();
    match settings.issuers.binary_search_by(|other| other.id.cmp(&issuer.id)) {
        Ok(index) => settings.issuers.splice(index..=index, [stored]).for_each(drop),
        Err(index) => settings.issuers.insert(index, stored),
    }
    draft.put(Object::Settings(Arc::new(settings)));

    let state = draft.state;
    issuer_options::initialise(draft, org_of(state, org)?, issuer);
    Ok(())
}

/// Removes an issuer. Its tokens are no longer accepted.
pub(crate) fn remove(draft: &mut Draft<'_>, org: &OrgCode, id: &IssuerId) -> Result<(), Rejection> {
    let mut settings = settings_of(draft, org)?;
    if org_of(draft.state, org)?.issuer(id).is_none() {
        return Err(not_found::issuer(id));
    }
    settings.issuers.retain(|other| other.id != *id);
    draft.put(Object::Settings(Arc::new(settings)));
    Ok(())
}

/// Checks that each new or changed issuer is usable, and that no token could belong to two issuers.
pub(crate) fn validate(org: Transition<'_>, settings: &Settings) -> Result<(), Rejection> {
    let issuers = &settings.issuers;
    if issuers.len() > ISSUERS_MAX {
        let message = format!(
            "too many issuers ({}): an organisation can have at most {ISSUERS_MAX}",
            issuers.len()
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }
    check_sorted(issuers)?;

    for issuer in issuers.iter().filter(|issuer| org.old.issuer(&issuer.id) != Some(issuer)) {
        if let Some(why) = fault(issuer) {
            return Err(invalid(issuer, &why));
        }
        check_key_url(org.after, issuer)?;
        check_unambiguous(issuer, issuers)?;
    }

    let options = org.new.attachments.issuer_options(&settings.org);
    options.map_or(Ok(()), |all| issuer_options::validate(org, all))
}

fn check_sorted(issuers: &[Issuer]) -> Result<(), Rejection> {
    let mut previous: Option<&Issuer> = None;
    for issuer in issuers {
        if previous.is_some_and(|previous| previous.id >= issuer.id)
            || issuer.clone().in_order() != *issuer
        {
            let why = "issuers, audiences and algorithms must be sorted and unique";
            return Err(invalid(issuer, why));
        }
        previous = Some(issuer);
    }
    Ok(())
}

/// Nodes fetch the keys themselves, so the platform must allow the host.
fn check_key_url(state: &State, issuer: &Issuer) -> Result<(), Rejection> {
    let KeySource::Url(url) = &issuer.keys else { return Ok(()) };
    let host = host_of(url).map_err(|why| invalid(issuer, &format!("`{url}`: {why}")))?;
    if url.contains('@') && state.replays_version_1() {
        let why = format!("`{url}`: a URL must not contain `@`");
        return Err(invalid(issuer, &why));
    }

    if !state.platform.allows_host(host) {
        let message = format!(
            "issuer `{}`: nodes are not allowed to fetch keys from `{host}`: have the host \
             allowed, or provide the keys directly",
            issuer.id
        );
        return Err(Rejection::new(RejectionCode::HostNotAllowed, message));
    }
    Ok(())
}

/// Checks that no token of an issuer could also belong to another.
fn check_unambiguous(issuer: &Issuer, all: &[Issuer]) -> Result<(), Rejection> {
    let overlapping = all.iter().find(|other| {
        other.id != issuer.id
            && other.issuer == issuer.issuer
            && other.audiences.iter().any(|audience| issuer.audiences.contains(audience))
    });
    let Some(other) = overlapping else { return Ok(()) };

    let why = format!(
        "issuer `{}` has the same `iss` value and shares an audience, so a token could identify \
         two callers: give each issuer its own audience",
        other.id
    );
    Err(invalid(issuer, &why))
}

fn invalid(issuer: &Issuer, why: &str) -> Rejection {
    Rejection::new(RejectionCode::IssuerInvalid, format!("issuer `{}`: {why}", issuer.id))
}

/// Whether a text can be an `iss` value, an audience, the name of a claim, a client or a scope.
pub(crate) fn is_text(text: &str) -> bool {
    !text.is_empty()
        && text.len() <= TEXT_CHARS_MAX
        && !text.chars().any(|c| c.is_control() || c.is_whitespace())
}

/// Describes the first thing that makes an issuer unusable or unsafe.
fn fault(issuer: &Issuer) -> Option<String> {
    if !is_text(&issuer.issuer)
        || !issuer.audiences.iter().all(|audience| is_text(audience))
        || !issuer.subject.claims().into_iter().all(|claim| is_text(claim))
    {
        return Some(format!(
            "the `iss` value, audiences and claims must each have 1 to {TEXT_CHARS_MAX} \
             characters and no whitespace"
        ));
    }
    if let Some(claim) = issuer.subject.self_described_claim() {
        return Some(format!(
            "users choose their own `{claim}` claim, so anyone could impersonate anyone: use a \
             claim that the issuer verifies, such as `sub` or `email`"
        ));
    }

    if issuer.audiences.is_empty() || issuer.algorithms.is_empty() {
        return Some(
            "an audience and an algorithm are required, so that tokens for other services are \
             rejected"
                .to_owned(),
        );
    }
    if issuer.audiences.len() > ISSUER_LIST_MAX {
        return Some(format!(
            "too many audiences ({}): the maximum is {ISSUER_LIST_MAX}",
            issuer.audiences.len()
        ));
    }
    if issuer.leeway_s > LEEWAY_S_MAX {
        return Some(format!(
            "a leeway of {} s exceeds the maximum of {LEEWAY_S_MAX} s: synchronize the clocks \
             instead",
            issuer.leeway_s
        ));
    }

    fixed_keys_fault(issuer)
}

/// Like [`fault`], for the keys that an issuer provides directly.
fn fixed_keys_fault(issuer: &Issuer) -> Option<String> {
    let KeySource::Fixed(keys) = &issuer.keys else { return None };
    if keys.is_empty() || keys.len() > ISSUER_LIST_MAX {
        return Some(format!(
            "invalid number of keys ({}): expected 1 to {ISSUER_LIST_MAX}",
            keys.len()
        ));
    }

    for (number, key) in (1..).zip(keys.iter()) {
        if let Some(why) = key.fault() {
            return Some(format!("key {number}: {why}"));
        }
    }

    let has_key = |algorithm: &Algorithm| {
        keys.iter().any(|key| {
            algorithm.fits(&key.numbers) && key.algorithm.is_none_or(|only| only == *algorithm)
        })
    };
    let unsupported = issuer.algorithms.iter().find(|algorithm| !has_key(algorithm))?;
    Some(format!("no key supports {unsupported}: remove the algorithm, or add a key for it"))
}

/// Returns warnings for a preview. A changed issuer doesn't change the decisions about a caller,
/// but it changes who counts as that caller.
pub(crate) fn warnings(changes: &[Delta]) -> Vec<Arc<str>> {
    let mut warnings = Vec::new();
    for change in changes {
        let before = issuers_in(change.before.as_ref());
        let after = issuers_in(change.after.as_ref());

        for old in before.iter().filter(|old| !after.iter().any(|new| new.id == old.id)) {
            warnings.push(format!(
                "tokens from issuer `{}` (`{}`) are no longer accepted",
                old.id, old.issuer
            ));
        }
        warnings.extend(after.iter().filter(|new| !before.contains(new)).map(describe_trust));
    }
    warnings.into_iter().map(Arc::from).collect()
}

fn issuers_in(object: Option<&Object>) -> &[Issuer] {
    match object {
        Some(Object::Settings(settings)) => &settings.issuers,
        Some(_) | None => &[],
    }
}

/// Describes whom the tokens of a new or changed issuer authenticate.
fn describe_trust(issuer: &Issuer) -> String {
    if issuer.gateway_audiences().next().is_none() {
        return format!("gateways accept no tokens from issuer `{}`", issuer.id);
    }

    let risk = if issuer.subject.is_chosen() {
        "; if users can change that name at the issuer, anyone can impersonate anyone"
    } else {
        ""
    };
    format!(
        "anyone holding a token from issuer `{}` (`{}`) authenticates as {}{risk}",
        issuer.id, issuer.issuer, issuer.subject
    )
}
