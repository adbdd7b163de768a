//! Memberships of user groups: ordinary ones, which hold at the user's own places, and placed ones,
//! which hold at one place regardless of those (UM-2).
//!
//! Placed memberships are an attachment of the user. Whatever asks what a user holds must therefore
//! use [`OrgState::memberships_of`].

use std::collections::BTreeSet;

use imbl::OrdSet;
use serde::{Deserialize, Serialize};

use crate::command::{Reference, Verb};
use crate::ids::{UserGroupId, UserId};
use crate::object::User;
use crate::place::{Bounds, Place};
use crate::reach::Reach;
use crate::state::OrgState;

/// A membership at one place. The JSON form is stored.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PlacedMembership {
    pub group: UserGroupId,
    pub place: Place,
    pub bounds: Bounds,
}

/// The placed memberships of one user.
pub type PlacedMemberships = BTreeSet<PlacedMembership>;

/// A membership of either kind.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct EffectiveMembership<'a> {
    pub group: &'a UserGroupId,
    /// `None` for an ordinary membership.
    pub place: Option<&'a Place>,
    pub bounds: Bounds,
}

/// Adds or ends placed memberships. A proposal stores the JSON form.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PlaceMembers {
    pub group: Reference,
    pub users: Vec<UserId>,
    pub places: Vec<Place>,
    pub change: Placement,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Placement {
    /// Unites this period with those that the user has at the place.
    Add(Bounds),
    Remove,
}

/// Changes the user groups that the admins in a group may assign. A proposal stores the JSON form.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EditMayAssign {
    pub group: Reference,
    pub verb: Verb,
    pub targets: Vec<Reference>,
}

impl Placement {
    pub fn verb(self) -> Verb {
        match self {
            Self::Add(_) => Verb::Add,
            Self::Remove => Verb::Remove,
        }
    }
}

impl EffectiveMembership<'_> {
    /// The part of the organisation to which this membership limits its group's grants.
    pub fn reach(&self, user: &User) -> Reach {
        Reach::of_member(user, self.place)
    }
}

impl OrgState {
    /// A user's memberships, ordinary ones first, including those that have expired or start later.
    pub fn memberships_of<'a>(
        &'a self,
        user: &'a User,
    ) -> impl Iterator<Item = EffectiveMembership<'a>> {
        let ordinary = user.more().groups.iter().map(|membership| EffectiveMembership {
            group: &membership.group,
            place: None,
            bounds: membership.bounds,
        });
        let placed = self.attachments.placed_memberships(&user.id).iter().map(|membership| {
            let PlacedMembership { group, place, bounds } = membership;
            EffectiveMembership { group, place: Some(place), bounds: *bounds }
        });

        ordinary.chain(placed)
    }

    /// The users with a membership of either kind. `group_users` has only the ordinary members.
    pub fn members_of(&self, group: &UserGroupId) -> OrdSet<UserId> {
        let mut members = self.group_users.get(group).cloned().unwrap_or_default();
        members.extend(self.attachments.placed_members(group).cloned());
        members
    }
}
