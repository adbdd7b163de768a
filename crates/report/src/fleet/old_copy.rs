//! Compares the copy that a follower holds with the one that it should have.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_decide::authority::visibility::{Viewer, visible};
use bailiwick_model::follower::Follower;
use bailiwick_model::ids::{ObjectId, OrgCode, Tick, UserId};
use bailiwick_model::object::{AttachmentKind, Delta, Object, User};
use bailiwick_model::outcome::AuditRow;
use bailiwick_model::report::fleet::FollowerRow;
pub use bailiwick_model::report::fleet::{CopyUser, Standing};
use bailiwick_model::state::{OrgState, State};

use crate::projection::{Part, Projector, assemble};

/// A follower's copy of an earlier state, and how it differs from a copy of the present one.
pub struct OldCopy<'a> {
    row: &'a FollowerRow,
    then: Side<'a>,
    present: Side<'a>,
    outdated: BTreeSet<ObjectId>,
}

/// Until when a follower's copy of an earlier state lets a user act. `None` if it does not, or if the
/// shop has blocked the user.
pub fn access_in_copy(
    then: &State,
    org: &OrgCode,
    row: &FollowerRow,
    user: &UserId,
    now: Tick,
) -> Option<Tick> {
    if row.contact.as_ref().is_some_and(|it| it.machine.blocked.contains(user)) {
        return None;
    }

    let settings = then.orgs.get(org)?.attachments.followers().get(&row.id);
    let side = Side::new(then, org, settings.unwrap_or(&row.settings))?;
    side.end_of_access(row, side.copy.users.get(user)?, now)
}

struct Side<'a> {
    state: &'a State,
    org: &'a OrgState,
    parts: [Part; 2],
    copy: Arc<OrgState>,
}

impl<'a> OldCopy<'a> {
    /// Returns `None` if one of the states lacks the organisation.
    pub fn new(
        then: &'a State,
        present: &'a State,
        org: &OrgCode,
        row: &'a FollowerRow,
    ) -> Option<Self> {
        // An edit of the follower itself may not have arrived either.
        let held_settings = then.orgs.get(org)?.attachments.followers().get(&row.id);
        let settings = held_settings.unwrap_or(&row.settings);
        let then = Side::new(then, org, settings)?;
        let present = Side::new(present, org, settings)?;

        let mut outdated = differing_objects(&then, &present);
        let key = ObjectId::Credential(row.id.clone());
        outdated.extend([AttachmentKind::Follower.id(org, &key), key]);
        Some(Self { row, then, present, outdated })
    }

    /// Whether a later audit log entry changed something in which the copy is outdated.
    pub fn misses(&self, entry: &AuditRow) -> bool {
        entry.changes.iter().any(Delta::marks_erasure)
            || entry.changes.iter().filter_map(Delta::id).any(|id| self.outdated.contains(&id))
    }

    /// The users who can still act by this copy, by standing, and their number. The list lacks those
    /// whom the viewer does not see.
    pub fn users(&self, viewer: &Viewer, now: Tick) -> (Vec<CopyUser>, u64) {
        let blocked = self.row.contact.as_ref().map(|it| &it.machine.blocked);

        let mut users = Vec::new();
        let mut total = 0;
        for user in self.then.copy.users.values() {
            let Some(until) = self.then.end_of_access(self.row, user, now) else { continue };
            total += 1;
            if !self.is_visible(viewer, user) {
                continue;
            }

            let named = self.then.org.users.get(&user.id).unwrap_or(user);
            users.push(CopyUser::new(
                user.id.clone(),
                named.name.to_string(),
                self.standing(user),
                until,
                blocked.is_some_and(|all| all.contains(&user.id)),
            ));
        }

        users.sort_by_key(|user| user.standing);
        (users, total)
    }

    fn is_visible(&self, viewer: &Viewer, user: &User) -> bool {
        let id = ObjectId::User(user.org.clone(), user.id.clone());
        let past_viewer = || viewer.at(self.present.state, self.then.state);

        visible(viewer, self.present.state, &id)
            || past_viewer().is_some_and(|it| visible(&it, self.then.state, &id))
    }

    fn standing(&self, user: &User) -> Standing {
        let id = ObjectId::User(user.org.clone(), user.id.clone());
        let attached =
            |side: &Side<'_>| Vec::from_iter(side.copy.attachments.objects_of(id.clone()));
        let is_changed =
            self.outdated.contains(&id) || attached(&self.then) != attached(&self.present);

        match self.present.org.users.get(&user.id) {
            None => Standing::Removed,
            Some(present) if !present.active => Standing::Suspended,
            Some(_) if !self.present.copy.users.contains_key(&user.id) => Standing::Moved,
            Some(_) if is_changed => Standing::Changed,
            Some(_) => Standing::Unchanged,
        }
    }
}

impl<'a> Side<'a> {
    fn new(state: &'a State, code: &OrgCode, settings: &Follower) -> Option<Self> {
        let org: &OrgState = state.orgs.get(code)?;
        let projector = Projector::new(state, org);
        let selections = [projector.common(|_, _| Vec::new()), projector.local(settings)];

        let parts = selections.map(|it| it.redact());
        let copy = assemble(parts.each_ref(), state.revision, state.clock).orgs.remove(code)?;
        Some(Self { state, org, parts, copy })
    }

    /// Until when a user can act by the copy, apart from blocks. `None` if they cannot.
    fn end_of_access(&self, row: &FollowerRow, user: &User, now: Tick) -> Option<Tick> {
        let copy_ends = row.decides_until?;
        let until = self.end_of_loans(user).map_or(copy_ends, |end| end.min(copy_ends));
        (user.active && until > now).then_some(until)
    }

    /// When a user who is only lent to the place leaves it. `None` for those who stay.
    fn end_of_loans(&self, user: &User) -> Option<Tick> {
        let copy = &self.copy;
        if !copy.permanent_places(user).is_empty() {
            return None;
        }

        let places = copy.temporary_places(&user.id).iter().map(|it| it.bounds.not_after);
        let memberships = copy.attachments.placed_memberships(&user.id);
        let ends: Option<Vec<Tick>> =
            places.chain(memberships.iter().map(|it| it.bounds.not_after)).collect();
        ends?.into_iter().max()
    }

    fn objects(&self) -> BTreeMap<ObjectId, &Object> {
        self.parts.iter().flat_map(|part| &part.objects).map(|it| (it.id(), it)).collect()
    }
}

fn differing_objects(then: &Side<'_>, present: &Side<'_>) -> BTreeSet<ObjectId> {
    let old = then.objects();
    let new = present.objects();
    old.keys().chain(new.keys()).filter(|id| old.get(*id) != new.get(*id)).cloned().collect()
}
