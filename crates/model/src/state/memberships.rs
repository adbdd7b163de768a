//! The lookups of placed memberships and of `may-assign`, which are derived from attachments.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};

use super::put::{join, leave};
use super::{Attachments, OrgState};
use crate::ids::{ObjectId, UserGroupId, UserId};
use crate::memberships::PlacedMemberships;
use crate::object::{Attachment, AttachmentValue};
use crate::place::Place;

/// Placed memberships are listed whatever their periods are.
#[derive(Clone, Debug, Default)]
pub(super) struct MembershipLookups {
    by_user: OrdMap<UserId, Arc<PlacedMemberships>>,
    by_group: OrdMap<UserGroupId, OrdSet<UserId>>,
    /// The number of each group's placed memberships.
    counts: OrdMap<UserGroupId, usize>,
    pub(super) by_place: OrdMap<Place, OrdSet<UserId>>,
    may_assign: OrdMap<UserGroupId, Arc<BTreeSet<UserGroupId>>>,
}

impl Attachments {
    pub fn placed_memberships(&self, user: &UserId) -> &PlacedMemberships {
        static NONE: PlacedMemberships = BTreeSet::new();
        self.memberships.by_user.get(user).map_or(&NONE, Arc::as_ref)
    }

    pub fn all_placed_memberships(&self) -> impl Iterator<Item = (&UserId, &PlacedMemberships)> {
        self.memberships.by_user.iter().map(|(user, placed)| (user, &**placed))
    }

    /// The users with a placed membership of a group, ordered by ID.
    pub fn placed_members(&self, group: &UserGroupId) -> impl Iterator<Item = &UserId> + use<'_> {
        self.memberships.by_group.get(group).into_iter().flatten()
    }

    /// The users with a membership that names a place, ordered by ID. The trees are ignored.
    pub fn placed_at(&self, place: &Place) -> impl Iterator<Item = &UserId> + use<'_> {
        self.memberships.by_place.get(place).into_iter().flatten()
    }

    /// The user groups that the admins in a group may assign.
    pub fn may_assign(&self, group: &UserGroupId) -> &BTreeSet<UserGroupId> {
        static NONE: BTreeSet<UserGroupId> = BTreeSet::new();
        self.memberships.may_assign.get(group).map_or(&NONE, Arc::as_ref)
    }

    pub fn all_may_assign(&self) -> impl Iterator<Item = (&UserGroupId, &BTreeSet<UserGroupId>)> {
        self.memberships.may_assign.iter().map(|(group, targets)| (group, &**targets))
    }
}

impl OrgState {
    /// The number of a group's ordinary members and placed memberships.
    pub fn membership_count(&self, group: &UserGroupId) -> usize {
        let ordinary = self.group_users.get(group).map_or(0, OrdSet::len);
        ordinary + self.attachments.memberships.counts.get(group).copied().unwrap_or(0)
    }
}

impl MembershipLookups {
    pub(super) fn add(&mut self, attachment: &Attachment) {
        match (&attachment.value, &attachment.target) {
            (AttachmentValue::PlacedMemberships(placed), ObjectId::User(_, user)) => {
                for membership in placed {
                    join(&mut self.by_group, &membership.group, user);
                    join(&mut self.by_place, &membership.place, user);
                    *self.counts.entry(membership.group.clone()).or_default() += 1;
                }
                self.by_user.insert(user.clone(), Arc::new(placed.clone()));
            }
            (AttachmentValue::MayAssign(targets), ObjectId::UserGroup(_, group)) => {
                self.may_assign.insert(group.clone(), Arc::new(targets.clone()));
            }
            _other => {}
        }
    }

    pub(super) fn remove(&mut self, attachment: &Attachment) {
        match (&attachment.value, &attachment.target) {
            (AttachmentValue::PlacedMemberships(placed), ObjectId::User(_, user)) => {
                for membership in placed {
                    leave(&mut self.by_group, &membership.group, user);
                    leave(&mut self.by_place, &membership.place, user);
                    self.decrement(&membership.group);
                }
                self.by_user.remove(user);
            }
            (AttachmentValue::MayAssign(_), ObjectId::UserGroup(_, group)) => {
                self.may_assign.remove(group);
            }
            _other => {}
        }
    }

    fn decrement(&mut self, group: &UserGroupId) {
        if let Some(count @ 2..) = self.counts.remove(group) {
            self.counts.insert(group.clone(), count - 1);
        }
    }
}
