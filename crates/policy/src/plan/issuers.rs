//! Issuers of tokens. They are stored and removed as a whole. An issuer lets in everybody whom its
//! tokens name, so only owners may change issuers.

use std::sync::Arc;

use super::draft::Draft;
use super::invariants::Transition;
use super::users::settings_of;
use super::{issuer_options, org as org_of};
use crate::limits::{ISSUER_LIST_MAX, ISSUERS_MAX, LEEWAY_S_MAX, TEXT_CHARS_MAX};
use crate::model::ids::*;
use crate::model::issuer::*;
use crate::model::not_found;
use crate::model::object::*;
use crate::model::outcome::{Rejection, RejectionCode};
use crate::model::stored::{Delta, Stored};
use crate::model::version::ClusterVersion;

/// Adds an issuer, or replaces the one with its id.
pub(super) fn put(draft: &mut Draft<'_>, org: &OrgCode, issuer: &Issuer) -> Result<(), Rejection> {
    let mut settings = settings_of(draft, org)?;
    let stored = issuer.clone().in_order();
    match settings.issuers.binary_search_by(|there| there.id.cmp(&issuer.id)) {
        Ok(at) => settings.issuers.splice(at..=at, [stored]).for_each(drop),
        Err(at) => settings.issuers.insert(at, stored),
    }
    draft.put(Stored::Settings(Arc::new(settings)));
    let state = draft.state;
    issuer_options::initialise(draft, org_of(state, org)?, issuer);
    Ok(())
}

/// Removes an issuer. Its tokens are no longer accepted.
pub(super) fn remove(draft: &mut Draft<'_>, org: &OrgCode, id: &IssuerId) -> Result<(), Rejection> {
    let mut settings = settings_of(draft, org)?;
    if org_of(draft.state, org)?.issuer(id).is_none() {
        return Err(not_found::issuer(id));
    }
    settings.issuers.retain(|there| there.id != *id);
    draft.put(Stored::Settings(Arc::new(settings)));
    Ok(())
}

/// Checks that each new or changed issuer is usable, and that no token could belong to two issuers.
pub(super) fn validate(org: Transition<'_>, settings: &Settings) -> Result<(), Rejection> {
    let invalid = |id: &IssuerId, why: &str| {
        Rejection::new(RejectionCode::IssuerInvalid, format!("issuer `{id}`: {why}"))
    };
    let no = |id: &IssuerId, why: &str| Err(invalid(id, why));
    let issuers = &settings.issuers;
    if issuers.len() > ISSUERS_MAX {
        return Err(Rejection::new(
            RejectionCode::TooMany,
            format!(
                "too many issuers ({}): an organisation can have at most {ISSUERS_MAX}",
                issuers.len()
            ),
        ));
    }
    for (before, issuer) in std::iter::once(None).chain(issuers.iter().map(Some)).zip(issuers) {
        if before.is_some_and(|before| before.id >= issuer.id)
            || issuer.clone().in_order() != *issuer
        {
            return no(&issuer.id, "issuers, audiences and algorithms must be sorted and unique");
        }
    }
    for issuer in issuers.iter().filter(|issuer| org.old.issuer(&issuer.id) != Some(issuer)) {
        if let Some(why) = fault(issuer) {
            return no(&issuer.id, &why);
        }
        if let KeySource::Url(url) = &issuer.keys {
            let host =
                host_of(url).map_err(|why| invalid(&issuer.id, &format!("`{url}`: {why}")))?;
            if url.contains('@') && org.after.cluster_version < ClusterVersion::V2 {
                return no(
                    &issuer.id,
                    &format!("`{url}`: a URL with `@` requires cluster version 2"),
                );
            }
            if !org.after.platform.allows_host(host) {
                let message = format!(
                    "issuer `{}`: nodes are not allowed to fetch keys from `{host}`: have the \
                     host allowed, or provide the keys directly",
                    issuer.id
                );
                return Err(Rejection::new(RejectionCode::HostNotAllowed, message));
            }
        }
        let is_same = |other: &&Issuer| {
            other.id != issuer.id
                && other.issuer == issuer.issuer
                && other.audiences.iter().any(|one| issuer.audiences.contains(one))
        };
        if let Some(other) = issuers.iter().find(is_same) {
            return no(
                &issuer.id,
                &format!(
                    "issuer `{}` has the same `iss` value and shares an audience, so a token \
                     could identify two callers: give each issuer its own audience",
                    other.id
                ),
            );
        }
    }
    let options = org.new.attachments.issuer_options(&settings.org);
    options.map_or(Ok(()), |all| issuer_options::validate(org.new, all))
}

/// Whether a text can be an `iss` value, an audience, the name of a claim, a client or a scope.
pub(super) fn is_text(text: &str) -> bool {
    !text.is_empty()
        && text.len() <= TEXT_CHARS_MAX
        && !text.chars().any(|c| c.is_control() || c.is_whitespace())
}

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
    let KeySource::Fixed(keys) = &issuer.keys else { return None };
    if keys.is_empty() || keys.len() > ISSUER_LIST_MAX {
        return Some(format!(
            "invalid number of keys ({}): expected 1 to {ISSUER_LIST_MAX}",
            keys.len()
        ));
    }
    if let Some((at, why)) =
        keys.iter().enumerate().find_map(|(at, key)| Some((at + 1, key.fault()?)))
    {
        return Some(format!("key {at}: {why}"));
    }
    let is_used = |algorithm: &Algorithm| {
        keys.iter().any(|key| {
            algorithm.fits(&key.numbers) && key.algorithm.is_none_or(|only| only == *algorithm)
        })
    };
    let idle = issuer.algorithms.iter().find(|algorithm| !is_used(algorithm))?;
    Some(format!("no key supports {idle}: remove the algorithm, or add a key for it"))
}

/// Returns warnings for a preview. A changed issuer doesn't change the decisions about a caller,
/// but it changes who counts as that caller.
pub(super) fn warnings(changes: &[Delta]) -> impl Iterator<Item = Arc<str>> + '_ {
    let issuers = |object: &Option<Stored>| match object {
        Some(Stored::Settings(settings)) => settings.issuers.clone(),
        Some(_) | None => Vec::new(),
    };
    changes.iter().flat_map(move |change| {
        let (before, after) = (issuers(&change.before), issuers(&change.after));
        let gone = before.iter().filter(|old| !after.iter().any(|new| new.id == old.id));
        let gone = gone.map(|old| {
            format!("tokens from issuer `{}` (`{}`) are no longer accepted", old.id, old.issuer)
                .into()
        });
        let come = after.iter().filter(|new| !before.contains(new));
        let come = come.map(|new| {
            if new.gateway_audiences().next().is_none() {
                return format!("gateways accept no tokens from issuer `{}`", new.id).into();
            }
            let risk = if new.subject.is_chosen() {
                "; if users can change that name at the issuer, anyone can impersonate anyone"
            } else {
                ""
            };
            format!(
                "anyone holding a token from issuer `{}` (`{}`) authenticates as {}{risk}",
                new.id, new.issuer, new.subject
            )
            .into()
        });
        gone.chain(come).collect::<Vec<Arc<str>>>()
    })
}
