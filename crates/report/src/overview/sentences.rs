//! Describes audit log entries in one line each.

use std::collections::BTreeSet;

use bailiwick_decide::authority::visibility::{Viewer, Visibility};
use bailiwick_model::codec::IdKind;
use bailiwick_model::credential::Principal;
use bailiwick_model::ids::{GroupId, ObjectId, OrgCode, Tick};
use bailiwick_model::local_limits::written_changes;
use bailiwick_model::memberships::PlacedMemberships;
use bailiwick_model::mutation::EntryKind;
use bailiwick_model::object::{
    AttachmentKind, Credential, Delta, Grants, Object, Org, Store, User,
};
use bailiwick_model::outcome::AuditRow;
use bailiwick_model::place::Bounds;
use bailiwick_model::report::audit::who;
pub use bailiwick_model::report::overview::ChangeSummary;
use bailiwick_model::report::wording::counted;
use bailiwick_model::state::State;

use super::names::Names;
use super::{DAY_MS, directories, schedules};
use crate::attachments::{changed_object, describe_change};
use crate::audit::undoes;
use crate::history::audit_part;
use crate::sentence::describe_object;

/// Summarizes the part of an entry that the viewer sees. Returns `None` if that is nothing.
pub fn summarize_change(
    state: &State,
    viewer: &Viewer,
    org: &OrgCode,
    row: AuditRow,
) -> Option<ChangeSummary> {
    let mut row = audit_part(viewer, state, row)?;
    row.changes = written_changes(&row.changes).into_owned();

    let visibility = Visibility::new(state, viewer);
    let names = Names::new(&visibility, org)?;

    let changes = main_changes(&row);
    let action = match undoes(&row) {
        Some(revision) => format!("undid revision {revision}"),
        None if row.changes.iter().any(Delta::marks_erasure) => "erased a user".to_owned(),
        None if row.kind() == Some(EntryKind::FollowerCreate) => describe_new_followers(&row),
        None if row.kind() == Some(EntryKind::Login) => "accepted an invitation".to_owned(),
        None => describe_proposal(&row, &names)
            .or_else(|| schedules::describe_entry(&row, &names))
            .or_else(|| super::reviews::describe(&row, &names))
            .or_else(|| directories::describe(&row, &names))
            .or_else(|| describe_changes(&changes, row.at, &names))
            .unwrap_or_else(|| format!("ran `{}`", row.command)),
    };

    Some(ChangeSummary {
        revision: row.revision,
        at: row.at,
        actor: who(state, &row.actor, &row.actor_label).name.to_string(),
        action,
        reason: row.reason.as_deref().map(str::to_owned),
        object: changes.first().and_then(|change| changed_object(change)),
    })
}

/// An entry's changes without bookkeeping, and without the objects that accompany another, such as
/// a new application's key, a removed store's tills or a new user's external ID.
fn main_changes(row: &AuditRow) -> Vec<&Delta> {
    let changed: BTreeSet<ObjectId> = row.changes.iter().filter_map(Delta::id).collect();
    let is_main_attachment = |change: &Delta| {
        change.attachment_key().is_some_and(|(_, target)| !changed.contains(&target))
    };

    // Only the changes with the lowest rank are described.
    let is_removal = row.changes.iter().any(removes_group_or_place);
    let rank = |change: &Delta| match change.object() {
        Some(Object::Rule(_) | Object::Hours(_)) if is_removal => 2,
        Some(object) if is_removal && object.local_limits().is_some() => 2,
        Some(Object::Org(_)) if change.before.is_none() => 0,
        Some(Object::Attachment(_)) if is_main_attachment(change) => 1,
        Some(Object::Override(_)) => 0,
        Some(Object::Till(_) | Object::Resource(_)) => 2,
        Some(Object::Credential(_)) if change.before.is_none() => 2,
        Some(Object::Credential(_) | Object::Proposal(_)) => 3,
        Some(
            Object::Tombstone(_)
            | Object::Attachment(_)
            | Object::Record(_)
            | Object::Erasure(_)
            | Object::AuditRetention(_)
            | Object::Clock(_),
        )
        | None => 4,
        Some(_) => 1,
    };

    let main = row.changes.iter().map(rank).min();
    row.changes.iter().filter(|change| Some(rank(change)) == main).collect()
}

fn removes_group_or_place(change: &Delta) -> bool {
    matches!(
        (&change.before, &change.after),
        (
            Some(Object::UserGroup(_) | Object::Store(_) | Object::Zone(_) | Object::Concept(_)),
            None
        )
    )
}

fn describe_new_followers(row: &AuditRow) -> String {
    let keys = row.changes.iter().filter_map(Delta::attachment_key);
    match Vec::from_iter(keys.filter(|(kind, _)| *kind == AttachmentKind::Follower)).as_slice() {
        [(_, ObjectId::Credential(id))] => format!("created follower {id}"),
        all => format!("created {}", counted(all.len() as u64, "follower")),
    }
}

fn describe_proposal(row: &AuditRow, names: &Names<'_>) -> Option<String> {
    let verb = match row.kind()? {
        EntryKind::Propose => "proposed",
        EntryKind::Approve => "approved a proposal",
        EntryKind::Decline => "declined a proposal",
        EntryKind::Withdraw => "withdrew a proposal",
        _ => return None,
    };
    row.changes.iter().find_map(|change| match change.object()? {
        Object::Proposal(proposal) => {
            Some(format!("{verb} to {}", names.describe(proposal.requested())))
        }
        _ => None,
    })
}

/// What a change did, as the words before and after the name of its object.
#[derive(PartialEq, Eq)]
struct Phrase(String, String);

impl Phrase {
    fn verb(verb: &str) -> Self {
        Self(verb.to_owned(), String::new())
    }
}

fn describe_changes(changes: &[&Delta], at: Tick, names: &Names<'_>) -> Option<String> {
    let (first, rest) = changes.split_first()?;
    let object = first.object()?;
    let about = changed_object(first)?;
    let objects: BTreeSet<ObjectId> = changes.iter().filter_map(|c| changed_object(c)).collect();
    let total = objects.len() as u64;
    let subject = match total {
        1 if about == object.id() => name(object, names),
        1 => names.target(&about),
        _ => counted(total, noun(&about)),
    };
    if objects.iter().any(|id| id.kind() != about.kind()) {
        return Some(format!("changed {}", counted(total, "object")));
    }
    let phrase = phrase_of(first, at, names);
    if rest.iter().any(|change| phrase_of(change, at, names) != phrase) {
        return Some(format!("changed {subject}"));
    }
    Some(format!("{} {subject}{}", phrase.0, phrase.1))
}

fn phrase_of(change: &Delta, at: Tick, names: &Names<'_>) -> Phrase {
    if let Some(phrase) =
        placement_phrase(change, at, names).or_else(|| limit_phrase(change, at, names))
    {
        return phrase;
    }
    if let Some((before, after)) = describe_change(change) {
        return Phrase(before.to_owned(), after.to_owned());
    }

    let specific = match (&change.before, &change.after) {
        (_, Some(Object::Override(running))) => {
            let group = names.access_group(running.group.as_str());
            Some(Phrase("gave".to_owned(), format!(" break-glass access to {group}")))
        }
        (Some(Object::Override(_)), None) => Some(Phrase::verb("ended break-glass access at")),
        (None, Some(Object::Credential(_))) => Some(Phrase::verb("issued")),
        (_, Some(Object::Credential(new))) if new.revoked => Some(Phrase::verb("revoked")),
        (_, Some(Object::Settings(_) | Object::Platform(_))) => None,
        (_, Some(Object::Clock(_))) => Some(Phrase::verb("applied")),
        (_, Some(Object::Hours(_))) => Some(Phrase::verb("set")),
        (None, _) => Some(Phrase::verb("created")),
        (_, None) => Some(Phrase::verb("removed")),
        (Some(Object::Org(old)), Some(Object::Org(new))) => org_phrase(old, new, names),
        (Some(Object::Store(old)), Some(Object::Store(new))) => store_phrase(old, new, names),
        (Some(Object::User(old)), Some(Object::User(new))) => user_phrase(old, new, at, names),
        (Some(Object::Group(old)), Some(Object::Group(new))) if old.active != new.active => {
            Some(Phrase::verb(if new.active { "reactivated" } else { "deactivated" }))
        }
        (Some(Object::Group(old)), Some(Object::Group(new))) if old.grants != new.grants => {
            Some(Phrase::verb("changed the grants of"))
        }
        _ => None,
    };

    match (change.before.as_ref().and_then(is_active), change.after.as_ref().and_then(is_active)) {
        (Some(true), Some(false)) => Phrase::verb("suspended"),
        (Some(false), Some(true)) => Phrase::verb("resumed"),
        _ => specific.unwrap_or_else(|| Phrase::verb("edited")),
    }
}

/// Whether an object is active, if it can be suspended.
fn is_active(object: &Object) -> Option<bool> {
    match object {
        Object::Org(org) => Some(org.active),
        Object::Zone(zone) => Some(!zone.suspended),
        Object::Concept(concept) => Some(!concept.suspended),
        Object::Store(store) => Some(store.active),
        Object::Till(till) => Some(till.active),
        Object::User(user) => Some(user.active),
        Object::Application(application) => Some(application.active),
        _ => None,
    }
}

fn org_phrase(old: &Org, new: &Org, names: &Names<'_>) -> Option<Phrase> {
    if old.name != new.name {
        return Some(Phrase("renamed".to_owned(), format!(" to {}", new.name)));
    }
    if (&old.default_group, old.default_observe) == (&new.default_group, new.default_observe) {
        let trials = [&old.default_trial, &new.default_trial].map(Option::as_ref);
        return trial_phrase(trials, "as the default of", names);
    }

    let Some(group) = &new.default_group else {
        return Some(Phrase::verb("cleared the default group of"));
    };
    let group = names.access_group(group.as_str());
    Some(Phrase(format!("made {group} the default group of"), left_open(new.default_observe)))
}

fn store_phrase(old: &Store, new: &Store, names: &Names<'_>) -> Option<Phrase> {
    if (&old.group, old.observe) == (&new.group, new.observe) {
        return trial_phrase([old.trial.as_ref(), new.trial.as_ref()], "at", names);
    }

    let Some(group) = &new.group else {
        return Some(Phrase("reset".to_owned(), " to the default group".to_owned()));
    };
    let group = names.access_group(group.as_str());
    Some(Phrase(format!("allocated {group} to"), left_open(new.observe)))
}

fn left_open(observe: bool) -> String {
    if observe { ", open to every call" } else { "" }.to_owned()
}

/// Returns `None` unless the trial changes. `place` leads to the name of the object.
fn trial_phrase(trials: [Option<&GroupId>; 2], place: &str, names: &Names<'_>) -> Option<Phrase> {
    let name = |group: &GroupId| names.access_group(group.as_str());
    let verb = match trials {
        [old, Some(new)] if old != Some(new) => format!("put {} on trial", name(new)),
        [Some(old), None] => format!("dropped the trial of {}", name(old)),
        _unchanged => return None,
    };
    Some(Phrase::verb(&format!("{verb} {place}")))
}

fn user_phrase(old: &User, new: &User, at: Tick, names: &Names<'_>) -> Option<Phrase> {
    // The grants that the first user has and the second lacks.
    let only_of = |user: &User, other: &User| {
        let more = user.more();
        let other = other.more();
        let mut grants = Vec::new();
        for grant in more.sets.iter().filter(|grant| !other.sets.contains(grant)) {
            grants.push((names.at(names.set(grant.set.as_str()), &grant.places), grant.bounds));
        }
        for member in more.groups.iter().filter(|member| !other.groups.contains(member)) {
            let group = names.user_group(member.group.as_str());
            grants.push((format!("membership of {group}"), member.bounds));
        }
        for grant in more.roles.iter().filter(|grant| !other.roles.contains(grant)) {
            grants.push((format!("the role {}", names.role(grant.role.as_str())), grant.bounds));
        }
        grants
    };
    let has_moved = old.more().places != new.more().places;

    grant_phrase(only_of(new, old), only_of(old, new), at)
        .or_else(|| has_moved.then(|| Phrase::verb("changed the places of")))
}

/// Returns `None` unless the change is to a user's placed memberships.
fn placement_phrase(change: &Delta, at: Tick, names: &Names<'_>) -> Option<Phrase> {
    let none = PlacedMemberships::new();
    let [old, new] = [&change.before, &change.after].map(|side| {
        match side.as_ref().map(Object::attached_grants) {
            Some(Grants::PlacedMemberships(_, memberships)) => memberships,
            _other => &none,
        }
    });
    let only_of = |one: &PlacedMemberships, other: &PlacedMemberships| {
        Vec::from_iter(one.difference(other).map(|it| (names.placed_membership(it), it.bounds)))
    };

    grant_phrase(only_of(new, old), only_of(old, new), at)
}

/// Returns `None` unless the change sets one local limit.
fn limit_phrase(change: &Delta, at: Tick, names: &Names<'_>) -> Option<Phrase> {
    let (_, new) = change.after.as_ref()?.local_limits()?;
    let old = change.before.as_ref().and_then(Object::local_limits);
    let added = new.limits.iter().filter(|it| old.iter().all(|(_, old)| !old.limits.contains(it)));
    let [limit] = Vec::from_iter(added)[..] else { return None };

    let amount = names.at(format!(" to {}", limit.amount), std::slice::from_ref(&limit.place));
    Some(Phrase("limited".to_owned(), amount + &duration(limit.bounds, at)))
}

fn grant_phrase(
    gained: Vec<(String, Bounds)>,
    lost: Vec<(String, Bounds)>,
    at: Tick,
) -> Option<Phrase> {
    let (gained, bounds): (Vec<String>, Vec<Bounds>) = gained.into_iter().unzip();
    let lost: Vec<String> = lost.into_iter().map(|(what, _)| what).collect();
    let is_new_period = gained == lost;
    let duration = match bounds.as_slice() {
        [first, rest @ ..] if rest.iter().all(|other| other == first) => duration(*first, at),
        _ => String::new(),
    };
    let new_duration = if duration.is_empty() { String::new() } else { format!(", now{duration}") };

    match (first_of(gained), first_of(lost)) {
        (Some(gained), None) => Some(Phrase(format!("gave {gained} to"), duration)),
        (None, Some(lost)) => Some(Phrase::verb(&format!("took {lost} from"))),
        (Some(kept), Some(_)) if is_new_period => {
            Some(Phrase(format!("changed the period of {kept} for"), new_duration))
        }
        (Some(gained), Some(lost)) => {
            Some(Phrase(format!("replaced {lost} with {gained} for"), new_duration))
        }
        (None, None) => None,
    }
}

/// ` for 3 days`, or nothing if there is no end.
fn duration(bounds: Bounds, at: Tick) -> String {
    const HOUR_MS: u64 = DAY_MS / 24;
    let Some(until) = bounds.not_after else { return String::new() };
    let ms = until.0.saturating_sub(bounds.not_before.unwrap_or(at).max(at).0);
    let (unit_ms, unit) = match ms.div_ceil(HOUR_MS) {
        0..=1 => (HOUR_MS / 60, "minute"),
        2..24 => (HOUR_MS, "hour"),
        _ => (DAY_MS, "day"),
    };
    format!(" for {}", counted(ms.saturating_add(unit_ms / 2) / unit_ms, unit))
}

/// `A`, or `A and 2 more`.
fn first_of(items: Vec<String>) -> Option<String> {
    let more = items.len().saturating_sub(1);
    let first = items.into_iter().next()?;
    Some(if more == 0 { first } else { format!("{first} and {more} more") })
}

/// The word for a kind of object, which takes an `s` in the plural.
fn noun(id: &ObjectId) -> &'static str {
    match id {
        ObjectId::Group(..) => "access group",
        ObjectId::Control(..) => "access control",
        ObjectId::UserGroup(..) => "user group",
        ObjectId::Set(..) => "permission set",
        ObjectId::Entity(..) => "entity type",
        ObjectId::Override(..) => "store",
        _ if matches!(id.classify(), IdKind::Hours(..)) => "opening time",
        _ => id.kind(),
    }
}

fn name(object: &Object, names: &Names<'_>) -> String {
    let name = match object {
        Object::Org(_) => return "the organisation".to_owned(),
        Object::Settings(_) => return "the organisation's settings".to_owned(),
        Object::Platform(_) => return "the platform catalogue".to_owned(),
        Object::Clock(_) => return "time limits".to_owned(),
        Object::Proposal(_) => return "a proposal".to_owned(),
        Object::User(user) => return user.name.to_string(),
        Object::Store(store) => return store.name.to_string(),
        Object::Override(running) => return names.store(&running.store),
        Object::Credential(credential) => return credential_name(credential, names),
        Object::Till(till) => return format!("till {}/{}", till.store, till.code),
        Object::Endpoint(endpoint) => {
            return format!("endpoint {} {}", endpoint.method, endpoint.template);
        }
        Object::Application(it) if names.is_directory(&it.id) => return names.directory(&it.id),
        Object::Rule(_) | Object::Hours(_) => return describe_object(&object.id(), names),
        Object::Cluster(_)
        | Object::Tombstone(_)
        | Object::Attachment(_)
        | Object::Record(_)
        | Object::Erasure(_)
        | Object::AuditRetention(_) => return object.id().to_string(),
        Object::Zone(zone) => zone.name.as_str(),
        Object::Concept(concept) => concept.name.as_str(),
        Object::Resource(resource) => resource.id.as_str(),
        Object::Group(group) => group.name.as_str(),
        Object::Scope(scope) => scope.id.as_str(),
        Object::Entity(entity) => entity.name.as_str(),
        Object::Control(control) => control.name.as_str(),
        Object::UserGroup(group) => group.name.as_str(),
        Object::Set(set) => set.name.as_str(),
        Object::Role(role) => role.name.as_str(),
        Object::Application(application) => application.name.as_str(),
    };
    format!("{} {name}", noun(&object.id()))
}

fn credential_name(credential: &Credential, names: &Names<'_>) -> String {
    match &Principal::from(&credential.kind) {
        Principal::Platform(role) => format!("{} credential {}", role.name(), credential.label),
        Principal::Invitation { user, .. } => format!("an invitation for {}", names.user(user)),
        Principal::User { user, .. } => format!("a credential for {}", names.user(user)),
        Principal::Application { application: id, .. } | Principal::Directory { id, .. } => {
            format!("a key for {}", names.application(id))
        }
        Principal::Operator | Principal::EnforcementPoint { .. } | Principal::Follower { .. } => {
            format!("credential {}", credential.label)
        }
    }
}
