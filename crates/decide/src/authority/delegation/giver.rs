//! Which bundles a user could assign at some place and for some time.

use std::collections::BTreeSet;

use bailiwick_model::bundles::grants_of_set;
use bailiwick_model::ids::{ControlId, RoleId, SetId};
use bailiwick_model::object::{RoleGrant, SetGrant, User, UserGroup, UserMore, UserType};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::scopes;

use super::Snapshot;
use super::holder::{Holder, Right};
use crate::authority::rights::{AdminRights, reserved};

/// The rights of a user other than an owner, without their places and periods. The delegation rule
/// rejects every assignment of a bundle with other rights, unless the recipient already has them.
pub struct Giver<'a> {
    snapshot: Snapshot<'a>,
    user: &'a User,
    rights: BTreeSet<Right>,
}

impl<'a> Giver<'a> {
    pub fn new(giver: &AdminRights<'a>) -> Self {
        let snapshot = Snapshot { state: giver.state, org: giver.org };
        let holders = Holder::all_of_user(snapshot, giver.user);
        let grants = holders.iter().flat_map(|holder| holder.unexpired_grants(giver.state.clock));
        let rights = grants.map(|(right, _)| right.clone()).collect();
        Self { snapshot, user: giver.user, rights }
    }

    /// Only owners assign sets to admins, so a set that is reserved for admins doesn't count.
    pub fn holds_set(&self, set: &SetId) -> bool {
        let Snapshot { state, org } = self.snapshot;
        let grant = SetGrant { set: set.clone(), places: vec![Place::Org], bounds: Bounds::ALWAYS };
        reserved(grants_of_set(state, org, set)).is_none()
            && self.holds_assignments(UserMore { sets: vec![grant], ..UserMore::default() })
    }

    pub fn holds_role(&self, role: &RoleId) -> bool {
        let grant = RoleGrant { role: role.clone(), bounds: Bounds::ALWAYS };
        self.holds_assignments(UserMore { roles: vec![grant], ..UserMore::default() })
    }

    pub fn holds_control(&self, control: &ControlId) -> bool {
        let Snapshot { state, org } = self.snapshot;
        let listed = scopes::of_control(&state.platform, org, control).unwrap_or_default();
        let mut all = scopes::closure(&state.platform, org, listed).into_keys();
        all.all(|scope| self.rights.contains(&Right::Scope(scope)))
    }

    /// A group that the user may assign counts as held.
    pub fn holds_user_group(&self, group: &UserGroup) -> bool {
        let may_assign = self.user.user_type == UserType::Admin
            && self.rights.contains(&Right::Assign(group.id.clone()));
        may_assign || self.holds_all(&Holder::from_user_group(self.snapshot, group))
    }

    fn holds_assignments(&self, assignments: UserMore) -> bool {
        self.holds_all(&Holder::from_user(self.snapshot, &self.user.with_more(assignments)))
    }

    fn holds_all(&self, recipient: &Holder<'_>) -> bool {
        let mut grants = recipient.unexpired_grants(self.snapshot.state.clock);
        grants.all(|(right, _)| self.rights.contains(right))
    }
}
