//! Questions about the past: which revision was in effect at a time, when a decision last changed,
//! and which parts of the audit log and of the recorded denials a viewer sees.

use std::collections::BTreeSet;

use bailiwick_decide::authority::former_staff::FormerStaff;
use bailiwick_decide::authority::rights::AdminRights;
use bailiwick_decide::authority::visibility::{Viewer, visible, visible_part};
use bailiwick_decide::reason::DecisionReason;
use bailiwick_model::ids::{ObjectId, OrgCode, Revision, StoreCode, Tick};
use bailiwick_model::object::{CredentialKind, Delta, Object, Store, User};
use bailiwick_model::outcome::AuditRow;
use bailiwick_model::place::Place;
use bailiwick_model::request::Subject;
use bailiwick_model::state::State;

/// The revision that represents a point in time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct InEffect {
    pub revision: Revision,
    /// Whether every time limit has the state in this revision that it had at that time.
    pub is_exact: bool,
}

/// Chooses the revision for `time`, given the last state committed by then and the entry after it.
///
/// A time limit takes effect through a log entry, which follows it with some delay. If that entry
/// is the next one, and applies exactly the limits that were due at `time`, its revision is chosen.
pub fn in_effect(
    state: &State,
    next: Option<&AuditRow>,
    org: Option<&OrgCode>,
    time: Tick,
) -> InEffect {
    let concerns_org = |id: &&ObjectId| {
        let owner = match id {
            ObjectId::Credential(id) => state.credentials.get(id).and_then(|one| one.kind.org()),
            other => other.org(),
        };
        org.is_none() || owner == org
    };

    let due_by = |time: Tick| state.flipping(time).filter(concerns_org).count();
    let due = due_by(time);
    if due == 0 {
        return InEffect { revision: state.revision, is_exact: true };
    }

    match next {
        Some(row) if advances_clock(row).is_some_and(|to| due_by(to) == due) => {
            InEffect { revision: row.revision, is_exact: true }
        }
        _ => InEffect { revision: state.revision, is_exact: false },
    }
}

/// The time up to which an entry applies time limits, if it does.
pub fn advances_clock(row: &AuditRow) -> Option<Tick> {
    row.changes.iter().find_map(|change| match &change.after {
        Some(Object::Clock(clock)) => Some(clock.tick),
        _ => None,
    })
}

/// Undoes audit log entries, newest first, to find the one that led to the current decision.
pub struct Rewind<'a> {
    state: State,
    outcome: &'a dyn Fn(&State) -> Outcome,
    current: Outcome,
}

/// The reason for which a request is denied or would be, and whether it is permitted.
pub type Outcome = (Option<DecisionReason>, bool);

impl<'a> Rewind<'a> {
    /// `outcome` decides the request in a state.
    pub fn new(state: &State, outcome: &'a dyn Fn(&State) -> Outcome) -> Self {
        Self { state: state.clone(), outcome, current: outcome(state) }
    }

    /// Undoes an entry. Returns whether the request had another outcome before it.
    pub fn undo(&mut self, row: &AuditRow) -> bool {
        for change in row.changes.iter().rev() {
            self.state.apply(&change.inverse());
        }
        (self.outcome)(&self.state) != self.current
    }
}

/// Whether a viewer sees a recorded denial. An admin sees those of the subjects and places that
/// they can check, and a standard user only their own.
pub fn sees_denial(
    viewer: &Viewer,
    state: &State,
    org: &str,
    subject: &str,
    place: Option<&str>,
) -> bool {
    if viewer.reads_all(state, org) {
        return true;
    }
    let (Some(rights), Ok(subject)) = (viewer.admin_rights(state), Subject::parse(subject)) else {
        return false;
    };
    (rights.is_admin() || subject == Subject::User(rights.user.id.as_str()))
        && viewer.may_check(state, org, subject, place)
}

/// The part of an audit log entry that a viewer sees: what [`visible_part`] returns, and for an
/// admin also the changes to their own users and stores. `None` if that is nothing.
pub fn audit_part(viewer: &Viewer, state: &State, mut row: AuditRow) -> Option<AuditRow> {
    row.changes.retain(|change| !change.is_internal());

    let Some(rights) = viewer.admin_rights(state).filter(|it| it.is_admin() && !it.reads_all())
    else {
        return visible_part(viewer, state, row);
    };

    let audited = visible_part(viewer, state, row.clone());
    let admin = Admin { viewer, rights, former_staff: FormerStaff::new(&rights, &row) };
    let owned: BTreeSet<ObjectId> = row
        .changes
        .iter()
        .filter_map(|change| Some((change.id()?, change)))
        .filter(|(id, _)| matches!(id, ObjectId::Store(..) | ObjectId::User(..)))
        .filter_map(|(id, change)| admin.owns(change, &BTreeSet::new()).then_some(id))
        .collect();

    let mut granted = audited.iter().flat_map(|part| &part.changes).peekable();
    let (seen, hidden): (Vec<Delta>, Vec<Delta>) = row.changes.into_iter().partition(|change| {
        granted.next_if(|next| *next == change).is_some() || admin.owns(change, &owned)
    });

    // The reason may name any object of the entry.
    let reason = row.reason.filter(|_| hidden.iter().all(Delta::is_side_effect));
    (!seen.is_empty()).then_some(AuditRow { reason, changes: seen, ..row })
}

struct Admin<'a> {
    viewer: &'a Viewer,
    rights: AdminRights<'a>,
    former_staff: FormerStaff<'a>,
}

impl Admin<'_> {
    /// Whether the object was the admin's before and after the change, and still is unless it has
    /// been removed. `owned` are the admin's stores and users that the same entry changes.
    fn owns(&self, change: &Delta, owned: &BTreeSet<ObjectId>) -> bool {
        let state = self.rights.state;
        let Some(id) = change.id() else { return false };
        if change.org() != Some(&self.rights.org.org.org) || self.former_staff.hides(change) {
            return false;
        }

        if let Some((_, target)) = change.attachment_key() {
            let is_own = match state.get(&target) {
                Some(Object::User(user)) => self.had_user(&user),
                Some(Object::Store(store)) => self.had_store(&store),
                _other => false,
            };
            return owned.contains(&target) || (is_own && visible(self.viewer, state, &target));
        }

        let has_store = |code: &StoreCode| {
            owned.contains(&ObjectId::Store(self.rights.org.org.org.clone(), code.clone()))
        };
        let is_visible = visible(self.viewer, state, &id);
        let is_visible_or_removed = is_visible || state.get(&id).is_none();
        let is_own = |object: &Object| match object {
            Object::Store(store) => is_visible_or_removed && self.had_store(store),
            Object::User(user) => is_visible_or_removed && self.had_user(user),
            Object::Till(till) => is_visible || has_store(&till.store),
            Object::Override(temporary) => is_visible || has_store(&temporary.store),
            Object::Credential(credential) => {
                is_visible
                    && matches!(
                        credential.kind,
                        CredentialKind::User { .. } | CredentialKind::Invitation { .. }
                    )
            }
            _ => false,
        };

        [&change.before, &change.after].into_iter().flatten().all(is_own)
    }

    /// Whether a past version of a store lies within the admin's places, and names no zone or
    /// concept that is hidden from the admin and that the store has since left.
    fn had_store(&self, store: &Store) -> bool {
        let rights = &self.rights;
        let parents = |store: &Store| {
            let zone = store.zone.clone().map(Place::Zone);
            zone.into_iter().chain(store.concept.clone().map(Place::Concept)).collect::<Vec<_>>()
        };
        let past = parents(store);
        let current = rights.org.stores.get(&store.code).map(|store| parents(store));
        let was_within = rights.reaches(&Place::Org)
            || rights.user.more().places.contains(&Place::Store(store.code.clone()))
            || past.iter().any(|parent| rights.reaches(parent));
        let is_known = |parent: &Place| {
            rights.reaches(parent) || current.as_ref().is_none_or(|now| now.contains(parent))
        };
        was_within && past.iter().all(is_known)
    }

    /// Whether the admin manages a past version of a user, and its permission sets name no place
    /// that is hidden from the admin and that they no longer name.
    fn had_user(&self, user: &User) -> bool {
        let rights = &self.rights;
        let was_within = user.more().places.iter().all(|place| rights.reaches(place));
        let was_own = rights.manages(user) || (user.id == rights.user.id && was_within);
        let current = rights.org.users.get(&user.id);
        let is_still_named = |place: &Place| {
            current.is_some_and(|now| now.more().sets.iter().any(|set| set.places.contains(place)))
        };
        let mut named = user.more().sets.iter().flat_map(|grant| &grant.places);
        was_own
            && named
                .all(|place| *place == Place::Org || rights.reaches(place) || is_still_named(place))
    }
}
