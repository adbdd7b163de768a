//! Finds the grants, keys and invitations that end soon.

use std::collections::BTreeSet;

use bailiwick_decide::authority::visibility::{Viewer, Visibility, visible};
use bailiwick_model::ids::{ObjectId, Tick};
use bailiwick_model::local_limits::{Derivation, LocalLimit};
use bailiwick_model::object::{Credential, CredentialKind, Grants, Object, User};
use bailiwick_model::place::Bounds;
pub use bailiwick_model::report::overview::Expiry;
use bailiwick_model::report::overview::Listed;
use bailiwick_model::state::State;
use bailiwick_model::temporary_places::TemporaryPlace;

use super::names::Names;
use super::{DAY_MS, EXPIRY_DAYS};

/// An object's holder, the holder's name, and the things that it holds with their time limits.
pub(super) type Held = (ObjectId, String, Vec<(Bounds, String)>);

pub(super) fn break_glass(visibility: &Visibility<'_>, names: &Names<'_>) -> Listed<Expiry> {
    let mut found = Vec::new();
    for running in
        names.org.overrides.values().filter(|running| visibility.sees_store(&running.store))
    {
        found.push(Expiry {
            holder: ObjectId::Store(running.org.clone(), running.store.clone()),
            holder_name: names.store(&running.store),
            what: names.access_group(running.group.as_str()),
            until: running.until,
        });
    }
    found.sort_by_key(|expiry| expiry.until);
    found.into()
}

pub(super) fn within_period(
    state: &State,
    viewer: &Viewer,
    names: &Names<'_>,
    now: Tick,
) -> Listed<Expiry> {
    let end = Tick(now.0.saturating_add(EXPIRY_DAYS * DAY_MS));
    let code = &names.org.org.org;

    // A credential's ID does not name its org.
    let candidates: BTreeSet<&ObjectId> =
        state.flipping(end).filter(|id| id.org().is_none_or(|org| org == code)).collect();

    let mut found = Vec::new();
    for id in candidates.into_iter().filter(|id| visible(viewer, state, id)) {
        let object = state.get(id).filter(|object| object.org() == Some(code));
        let Some((holder, holder_name, things)) = object.and_then(|object| held(&object, names))
        else {
            continue;
        };
        for (bounds, what) in things {
            if let Some(until) = bounds.not_after.filter(|until| now < *until && *until <= end) {
                let holder = holder.clone();
                let holder_name = holder_name.clone();
                found.push(Expiry { holder, holder_name, what, until });
            }
        }
    }

    found.sort_by_key(|expiry| expiry.until);
    found.into()
}

pub(super) fn held(object: &Object, names: &Names<'_>) -> Option<Held> {
    match object {
        Object::User(user) => Some((object.id(), user.name.to_string(), grants_of(user, names))),
        Object::UserGroup(group) => {
            let controls = group.controls.iter().map(|grant| {
                (grant.bounds, names.at(names.control(grant.control.as_str()), &grant.places))
            });
            Some((object.id(), group.name.to_string(), controls.collect()))
        }
        Object::Attachment(attachment) => {
            let (name, held) = match attachment.grants() {
                Grants::TemporaryPlaces(user, places) => {
                    let user = names.org.users.get(user)?;
                    (user.name.to_string(), places_of(user, places, names))
                }
                Grants::GroupSets(group, sets) => {
                    let sets = sets.iter().map(|grant| {
                        (grant.bounds, names.at(names.set(grant.set.as_str()), &grant.places))
                    });
                    (names.user_group(group.as_str()), sets.collect())
                }
                Grants::PlacedMemberships(user, memberships) => {
                    let memberships =
                        memberships.iter().map(|it| (it.bounds, names.placed_membership(it)));
                    (names.user(user), memberships.collect())
                }
                Grants::Nothing
                | Grants::Actions(_)
                | Grants::Modules(_)
                | Grants::Identity(_)
                | Grants::Tokens(_) => return None,
            };
            Some((attachment.target.clone(), name, held))
        }
        Object::Rule(rule) => {
            let terms = &rule.terms;
            let holder = ObjectId::UserGroup(rule.org.clone(), terms.group.clone());
            let (bounds, what) = match names.org.derivation(rule) {
                Some(Derivation { general, limit }) => {
                    let LocalLimit { bounds, amount, .. } = limit?;
                    (*bounds, format!("the limit of {amount} of rule {general}"))
                }
                None => (terms.bounds, format!("rule {} for {}", rule.id, terms.allow)),
            };

            // Of the rules that are derived from one limit, only the last ends with it.
            let what = names.at(what, &terms.at);
            (bounds.not_after == terms.bounds.not_after)
                .then(|| (holder, names.user_group(terms.group.as_str()), vec![(bounds, what)]))
        }
        Object::Application(application) => {
            let roles = application
                .roles
                .iter()
                .map(|grant| (grant.bounds, format!("role {}", names.role(grant.role.as_str()))));
            Some((object.id(), application.name.to_string(), roles.collect()))
        }
        Object::Credential(credential) if !credential.revoked => key_of(credential, names),
        // Proposals and break-glass allocations have their own lists.
        _ => None,
    }
}

fn grants_of(user: &User, names: &Names<'_>) -> Vec<(Bounds, String)> {
    let more = user.more();
    let mut grants = Vec::new();
    for grant in &more.sets {
        grants.push((grant.bounds, names.at(names.set(grant.set.as_str()), &grant.places)));
    }
    for membership in &more.groups {
        let group = names.user_group(membership.group.as_str());
        grants.push((membership.bounds, format!("membership of {group}")));
    }
    for grant in &more.roles {
        grants.push((grant.bounds, format!("role {}", names.role(grant.role.as_str()))));
    }
    grants
}

/// The temporary places that end before their assignment. The others are listed as that assignment.
fn places_of(
    user: &User,
    temporary: &[TemporaryPlace],
    names: &Names<'_>,
) -> Vec<(Bounds, String)> {
    let mut places = Vec::new();
    for it in temporary {
        let periods = it.source.periods(user.more(), &it.place);
        if periods.iter().all(|period| period.not_after != it.bounds.not_after) {
            let what = names.at("temporary access".to_owned(), std::slice::from_ref(&it.place));
            places.push((it.bounds, what));
        }
    }
    places
}

fn key_of(credential: &Credential, names: &Names<'_>) -> Option<Held> {
    let (name, what) = match &credential.kind {
        CredentialKind::Application { application, .. } => (names.application(application), "key"),
        CredentialKind::Invitation { user, .. } => (names.user(user), "invitation"),
        CredentialKind::User { user, .. } => (names.user(user), "credential"),
        CredentialKind::Operator | CredentialKind::EnforcementPoint { .. } => return None,
    };
    Some((credential.kind.holder(), name, vec![(credential.bounds, what.to_owned())]))
}
