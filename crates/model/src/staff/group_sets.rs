//! Permission sets that a user group gives to its members (UM-25).
//!
//! The sets are an attachment of the group, and are never copied onto its members. Whatever asks
//! what a user holds must therefore use [`OrgState::sets_of`].

use imbl::OrdSet;
use serde::{Deserialize, Serialize};

use crate::command::{Assign, Reference, Verb};
use crate::ids::{SetId, Tick, UserGroupId, UserId};
use crate::memberships::EffectiveMembership;
use crate::object::{Grants, Membership, Object, SetGrant, User};
use crate::place::{Bounds, Place};
use crate::reach::Reach;
use crate::scopes::overlap;
use crate::state::OrgState;

/// Changes the permission sets of a user group, as `Command::AssignSets` does for a user.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AssignGroupSets {
    pub group: Reference,
    pub verb: Verb,
    pub sets: Vec<Assign>,
}

/// A permission set of a user, with its source.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct EffectiveSet<'a> {
    /// The assignment to the user or to the group.
    pub grant: &'a SetGrant,
    /// The user group that has the assignment; `None` if the user has it directly.
    pub group: Option<&'a UserGroupId>,
    /// The place of a placed membership, which limits the assignment instead of the user's own
    /// places (UM-2).
    pub member_at: Option<&'a Place>,
    /// The period in which both the assignment and the membership hold.
    pub bounds: Bounds,
}

impl<'a> EffectiveSet<'a> {
    /// An assignment to the user.
    pub fn direct(grant: &'a SetGrant) -> Self {
        Self { grant, group: None, member_at: None, bounds: grant.bounds }
    }

    /// What an ordinary member gets from one of the group's assignments; `None` if their periods do
    /// not overlap.
    pub fn inherited(membership: &'a Membership, grant: &'a SetGrant) -> Option<Self> {
        let Membership { group, bounds } = membership;
        Self::through(EffectiveMembership { group, place: None, bounds: *bounds }, grant)
    }

    /// Like [`Self::inherited`], for a membership of either kind.
    pub fn through(membership: EffectiveMembership<'a>, grant: &'a SetGrant) -> Option<Self> {
        let bounds = overlap(grant.bounds, membership.bounds)?;
        Some(Self { grant, group: Some(membership.group), member_at: membership.place, bounds })
    }

    /// Where the user has the set, including closed places.
    pub fn reach(&self, org: &OrgState, user: &User) -> Reach {
        Reach::of_grant(&self.grant.places).and(org, &Reach::of_member(user, self.member_at))
    }
}

impl OrgState {
    /// A user's permission sets, direct ones first, including those that have expired or start
    /// later.
    pub fn sets_of<'a>(&'a self, user: &'a User) -> impl Iterator<Item = EffectiveSet<'a>> {
        let direct = user.more().sets.iter().map(EffectiveSet::direct);
        let inherited = self.memberships_of(user).flat_map(move |membership| {
            let sets = self.attachments.group_sets(membership.group).iter();
            sets.filter_map(move |grant| EffectiveSet::through(membership, grant))
        });
        direct.chain(inherited)
    }

    /// Like [`Self::sets_of`], limited to the sets that hold at a moment.
    pub fn sets_in_force<'a>(
        &'a self,
        user: &'a User,
        clock: Tick,
    ) -> impl Iterator<Item = EffectiveSet<'a>> {
        self.sets_of(user).filter(move |set| set.bounds.hold(clock))
    }

    /// The users who have a permission set, directly or through a user group.
    pub fn set_holders(&self, set: &SetId) -> OrdSet<UserId> {
        let groups = self.attachments.groups_with_set(set.as_str());
        let members = groups.map(|group| self.members_of(group));
        let mut lists: Vec<_> = members.chain(self.set_users.get(set).cloned()).collect();
        // Cloning a list takes constant time, so the others are added to the longest.
        lists.sort_by_key(|users| users.len());
        let mut all = lists.pop().unwrap_or_default();
        all.extend(lists.into_iter().flatten());
        all
    }

    /// Whether a user or a user group has a permission set.
    pub fn is_set_assigned(&self, set: &str) -> bool {
        self.set_users.contains_key(set) || self.attachments.groups_with_set(set).next().is_some()
    }
}

/// The user group whose permission sets a stored object holds, if it is such an attachment.
pub fn group_of_sets(object: &Object) -> Option<UserGroupId> {
    let Grants::GroupSets(group, _) = object.attached_grants() else { return None };
    Some(group.clone())
}

/// The permission sets in a stored object. Empty unless it is a user group's attachment of them.
pub fn stored_sets(object: Option<&Object>) -> &[SetGrant] {
    match object.map(Object::attached_grants) {
        Some(Grants::GroupSets(_, sets)) => sets,
        _other => &[],
    }
}

/// Brings assignments into their stored form: sorted, and without repetitions.
pub fn normalise(sets: &mut Vec<SetGrant>) {
    for grant in sets.iter_mut() {
        grant.places.sort();
        grant.places.dedup();
    }
    sets.sort();
    sets.dedup();
}
