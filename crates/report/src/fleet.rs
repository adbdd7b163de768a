//! Which followers are current, and which of the others a change concerns.

mod old_copy;

use std::collections::BTreeMap;

use bailiwick_decide::authority::visibility::{Viewer, visible};
pub use bailiwick_model::follower::Follower;
use bailiwick_model::ids::{CredentialId, ObjectId, OrgCode, Tick};
use bailiwick_model::limits::FOLLOWER_OFFLINE_MS_MAX;
use bailiwick_model::moment::moment;
use bailiwick_model::object::{AttachmentKind, Meta};
use bailiwick_model::place::Place;
pub use bailiwick_model::report::fleet::{
    Contact, CopyUser, FollowerRow, FollowerStatus, Machine, Processes, Standing,
};
use bailiwick_model::state::{OrgState, State};

pub use self::old_copy::{OldCopy, access_in_copy};
use super::projection::{Projector, Selection};

/// How long before its expiry a follower's certificate needs attention.
pub const CERTIFICATE_NOTICE_MS: u64 = 14 * 24 * 3_600_000;
/// The error above which a follower's clock needs attention.
pub const CLOCK_NOTICE_MS: u64 = 60_000;
/// How long after a recorded contact a follower can have got a lease. A node holds a poll for a
/// while, and a contact that is read from disk is rounded down to the minute.
const CONTACT_ERROR_MS: u64 = 90_000;

/// The last contact of each follower.
pub type Contacts = BTreeMap<CredentialId, Contact>;

/// The followers whose keys are valid.
pub fn rows(state: &State, org: &OrgState, contacts: &Contacts, now: Tick) -> Vec<FollowerRow> {
    let fleet = Fleet::new(state, org, contacts, now);
    state.followers(org).map(|(id, settings)| fleet.row(id, settings)).collect()
}

/// The followers of some contacts that are deciding, but cannot be reached.
pub fn offline_rows(
    state: &State,
    org: &OrgState,
    contacts: &Contacts,
    now: Tick,
) -> Vec<FollowerRow> {
    let fleet = Fleet::new(state, org, contacts, now);
    let followers = org.attachments.followers();

    let rows = contacts.keys().filter_map(|id| Some(fleet.row(id, followers.get(id)?)));
    rows.filter(|row| !row.is_reachable() && row.decides_until.is_some()).collect()
}

/// The revoked followers that may still decide, or hold an erased user.
pub fn revoked_rows(
    state: &State,
    org: &OrgState,
    contacts: &Contacts,
    now: Tick,
) -> Vec<FollowerRow> {
    let fleet = Fleet::new(state, org, contacts, now);
    let valid = BTreeMap::from_iter(state.followers(org));
    let revoked = org.attachments.followers().iter().filter(|(id, _)| !valid.contains_key(id));

    revoked
        .map(|(id, settings)| fleet.row(id, settings))
        .filter(|row| may_use_its_copy(row, now))
        .collect()
}

/// Removes the users and the credentials that a viewer does not see, and everything that identifies
/// a follower which decides for none of their places. Such a follower stays, because whether a change
/// has arrived must not depend on who asks.
pub fn hide_names(rows: &mut [FollowerRow], viewer: &Viewer, state: &State, org: &OrgState) {
    let code = &org.org.org;
    if viewer.reads_all(state, code.as_str()) {
        return;
    }

    let user = viewer.user().and_then(|id| org.users.get(id));
    let admin = user.filter(|_| viewer.administers(state));
    let sees_place = |place: &Place| {
        admin.is_some_and(|admin| {
            viewer.knows_place(state, &place.to_string())
                || admin.more().places.iter().any(|own| place.covers(org, own))
        })
    };

    let sees = |id: ObjectId| visible(viewer, state, &id);
    for row in rows {
        if !sees_place(&row.settings.place) {
            row.hide();
        }

        row.settings.enforcement_points.retain(|id| sees(ObjectId::Credential(id.clone())));
        row.keys.clear();
        if let Some(contact) = &mut row.contact {
            contact.key = None;
            contact.machine.blocked.retain(|id| sees(ObjectId::User(code.clone(), id.clone())));
        }
    }
}

/// Those of some followers whose copies or settings differ between two states.
pub fn affected<'a>(
    before: &State,
    after: &State,
    org: &OrgCode,
    followers: &'a [FollowerRow],
) -> Vec<&'a FollowerRow> {
    let (Some(old), Some(new)) = (before.orgs.get(org), after.orgs.get(org)) else {
        return Vec::new();
    };
    let sides = [Projector::new(before, old), Projector::new(after, new)];
    let differ = |[old, new]: [Selection; 2]| old != new && old.redact() != new.redact();
    let concerns_all = old.issuers() != new.issuers()
        || old.last_erasure() != new.last_erasure()
        || differ(sides.each_ref().map(|it| it.common(|_, _| Vec::new())));

    let old_settings = BTreeMap::from_iter(before.followers(old));
    let new_settings = BTreeMap::from_iter(after.followers(new));
    let is_affected = |row: &&FollowerRow| {
        let existed = before.credentials.contains_key(&row.id);
        existed
            && (concerns_all
                || old_settings.get(&row.id) != new_settings.get(&row.id)
                || differ(sides.each_ref().map(|it| it.local(&row.settings))))
    };
    followers.iter().filter(is_affected).collect()
}

/// What the rows of an organisation's followers are made from.
struct Fleet<'a> {
    state: &'a State,
    org: &'a OrgState,
    contacts: &'a Contacts,
    now: Tick,
    last_erasure: Option<&'a Meta>,
}

impl<'a> Fleet<'a> {
    fn new(state: &'a State, org: &'a OrgState, contacts: &'a Contacts, now: Tick) -> Self {
        let last_erasure = org.erasures.values().map(|it| &it.meta).max_by_key(|it| it.revision);
        Self { state, org, contacts, now, last_erasure }
    }

    fn row(&self, id: &CredentialId, settings: &Follower) -> FollowerRow {
        let mut contact = self.contacts.get(id).cloned();
        if let Some(contact) = &mut contact {
            // The follower may not know of an erasure yet.
            contact.machine.blocked.retain(|user| self.org.users.contains_key(user));
            self.allow_for_clone(contact, settings);
        }

        let last = contact.as_ref();
        let offline_seconds = last.and_then(|it| it.offline_seconds);
        let offline_ms = offline_seconds.unwrap_or(settings.offline_seconds).saturating_mul(1_000);
        let expiry = last.and_then(|it| it.machine.certificate_expires);
        let target = ObjectId::Credential(id.clone());
        let stored = self.org.attachments.get(&target, AttachmentKind::Follower);

        // A contact from disk lacks the period in the copy, which a later edit may have shortened.
        let is_edited = last
            .zip(stored)
            .is_some_and(|(last, it)| it.meta.updated_at > last.at.max(it.meta.created_at));
        let is_period_unknown = offline_seconds.is_none() && is_edited;
        let longest_ms = if is_period_unknown { FOLLOWER_OFFLINE_MS_MAX } else { offline_ms };
        let end = last.map(|it| end_of_use(it, longest_ms));

        let status = last.map_or(FollowerStatus::Silent, |it| self.status(it, offline_ms));

        let mut row = FollowerRow::new(id.clone(), settings.clone(), status);
        row.edited = stored.map(|it| it.meta.revision).unwrap_or_default();
        row.is_erasure_pending = self.is_erasure_pending(id, last);
        row.certificate_left_ms = expiry.map(|at| at.0.saturating_sub(self.now.0));
        row.decides_until = end.filter(|end| *end > self.now);
        row.is_revoked = self.state.credential_in_force(id).is_none();
        row.keys = self.state.follower_keys(self.org, id);
        row.contact = contact;
        row
    }

    /// While a clone may be deciding, what one process reports says nothing of the other's copy.
    fn allow_for_clone(&self, contact: &mut Contact, settings: &Follower) {
        let offline_seconds = contact.offline_seconds.unwrap_or(0).max(settings.offline_seconds);
        let offline_ms = offline_seconds.saturating_mul(1_000).saturating_add(CONTACT_ERROR_MS);
        let seen_at = contact.clone_seen_at(offline_ms, self.now);
        contact.processes = Processes::default();

        let Some(seen_at) = seen_at else { return };
        contact.revision = None;
        contact.is_wiped = false;
        contact.machine.blocked.clear();
        contact.confirmed_at = Some(contact.confirmed_at.map_or(seen_at, |at| at.min(seen_at)));
        contact.problem = Some(format!(
            "cloned: two servers used its key at {}, so create a follower for each",
            moment(seen_at)
        ));
    }

    fn status(&self, contact: &Contact, offline_ms: u64) -> FollowerStatus {
        if contact.is_current(self.now) {
            return FollowerStatus::Current;
        }

        match contact.confirmed_at.map(|at| self.now.0.saturating_sub(at.0)) {
            Some(age_ms) if age_ms < offline_ms => FollowerStatus::Late,
            Some(_) | None => FollowerStatus::Silent,
        }
    }

    fn is_erasure_pending(&self, id: &CredentialId, contact: Option<&Contact>) -> bool {
        let Some(erasure) = self.last_erasure else { return false };

        let credential = self.state.credentials.get(id);
        let is_newer = credential.is_some_and(|it| it.meta.created_at > erasure.updated_at);
        let has_applied =
            contact.is_some_and(|it| it.revision >= Some(erasure.revision) && it.problem.is_none());
        !is_newer && !has_applied
    }
}

/// Counts from the poll rather than from the age of the copy, since the answer may have arrived.
fn end_of_use(contact: &Contact, offline_ms: u64) -> Tick {
    Tick(contact.at.0.saturating_add(offline_ms).saturating_add(CONTACT_ERROR_MS))
}

/// A running follower deletes a copy that is older than the longest offline period.
fn may_use_its_copy(row: &FollowerRow, now: Tick) -> bool {
    let Some(contact) = row.contact.as_ref().filter(|it| !it.is_wiped) else { return false };

    let may_be_stored = now < end_of_use(contact, FOLLOWER_OFFLINE_MS_MAX);
    row.decides_until.is_some() || (row.is_erasure_pending && may_be_stored)
}
