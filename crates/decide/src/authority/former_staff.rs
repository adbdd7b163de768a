//! Hides the history of the people who have left a viewer's places, such as those whom the seller
//! of a store had dismissed.

use bailiwick_model::command::Actor;
use bailiwick_model::ids::{ObjectId, Revision, UserId};
use bailiwick_model::object::{AttachmentValue, CredentialKind, Delta, Object, RecordValue, User};
use bailiwick_model::outcome::AuditRow;
use bailiwick_model::place::Place;
use bailiwick_model::state::OrgState;

use crate::authority::rights::AdminRights;

/// Judges the changes of one audit log entry.
pub struct FormerStaff<'a> {
    rights: &'a AdminRights<'a>,
    revision: Revision,
    is_own_entry: bool,
    /// A sale may replace only the admin, and leave the store as it is.
    predates_viewer: bool,
}

impl<'a> FormerStaff<'a> {
    pub fn new(rights: &'a AdminRights<'a>, row: &AuditRow) -> Self {
        Self {
            rights,
            revision: row.revision,
            is_own_entry: is_author(rights, &row.actor),
            predates_viewer: row.at < rights.user.meta.created_at,
        }
    }

    /// Whether a change is about a user who is now elsewhere, or who was removed or suspended at a
    /// place that may have been someone else's then.
    pub fn hides(&self, change: &Delta) -> bool {
        if self.rights.reaches(&Place::Org) {
            return false;
        }

        // An attachment or a reviewed right does not say where its user was.
        if let Some(user) = subject_of(change).and_then(|id| self.rights.org.users.get(&id)) {
            let may_have_moved = user.meta.revision > self.revision && !self.is_own_entry;
            return self.hides_user(user) || (may_have_moved && self.names_other_places(change));
        }
        let mut versions = change.before.iter().chain(&change.after);
        versions.any(|it| matches!(it, Object::User(user) if self.hides_user(user)))
    }

    /// Whether a change lists a membership at a place that is not the viewer's.
    fn names_other_places(&self, change: &Delta) -> bool {
        let versions = change.before.iter().chain(&change.after);
        versions.filter_map(Object::attachment).any(|attachment| match &attachment.value {
            AttachmentValue::PlacedMemberships(all) => {
                all.iter().any(|membership| !self.rights.reaches(&membership.place))
            }
            _other => false,
        })
    }

    fn hides_user(&self, then: &User) -> bool {
        let now = self.rights.org.users.get(&then.id);
        if now.is_some_and(|now| !now.more().places.iter().all(|it| self.rights.reaches(it))) {
            return true;
        }

        let has_left = now.is_none_or(|now| !now.active);
        let may_be_from_before_a_sale =
            || self.predates_viewer || then.more().places.iter().any(|it| self.has_changed(it));
        has_left && !self.is_own_entry && may_be_from_before_a_sale()
    }

    /// The state does not record when a place moved, so any later edit counts as a move.
    fn has_changed(&self, place: &Place) -> bool {
        let own = &self.rights.user.more().places;
        let Some((revision, parents)) = describe(self.rights.org, place) else { return false };

        let is_below_own = |parent: &Place| self.rights.reaches(parent) && !own.contains(parent);
        revision > self.revision
            || parents.iter().any(|it| is_below_own(it) && self.has_changed(it))
    }
}

/// The user to whom a changed attachment or reviewed right belongs.
fn subject_of(change: &Delta) -> Option<UserId> {
    if let Some((_, ObjectId::User(_, user))) = change.attachment_key() {
        return Some(user);
    }
    let RecordValue::ReviewedUser(reviewed) = &change.object()?.record()?.value else {
        return None;
    };
    Some(reviewed.user.clone())
}

fn is_author(rights: &AdminRights<'_>, actor: &Actor) -> bool {
    let Actor::Credential(id) = actor else { return false };
    rights.state.credentials.get(id).is_some_and(|credential| {
        matches!(&credential.kind, CredentialKind::User { org, user } if *org == rights.user.org && *user == rights.user.id)
    })
}

/// The revision at which a place was last changed, and the places that it lies directly in.
fn describe(org: &OrgState, place: &Place) -> Option<(Revision, Vec<Place>)> {
    let (meta, zone, concept) = match place {
        Place::Org => return None,
        Place::Zone(code) => org.zones.get(code).map(|it| (&it.meta, it.parent.clone(), None))?,
        Place::Concept(code) => {
            org.concepts.get(code).map(|it| (&it.meta, None, it.parent.clone()))?
        }
        Place::Store(code) => {
            org.stores.get(code).map(|it| (&it.meta, it.zone.clone(), it.concept.clone()))?
        }
    };

    let parents = zone.map(Place::Zone).into_iter().chain(concept.map(Place::Concept));
    Some((meta.revision, parents.collect()))
}
