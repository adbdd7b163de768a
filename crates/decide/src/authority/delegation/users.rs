//! The delegation rule for one user: their rights, their places and their type.

use std::collections::BTreeMap;
use std::slice::from_ref;

use bailiwick_model::ids::{ObjectId, UserGroupId};
use bailiwick_model::object::{SetGrant, User, UserMore, UserType};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::place_set::PlaceSet;
use bailiwick_model::scopes::{overlap, tighter};

use super::Delegation;
use super::holder::{Holder, places_by_membership};
use super::may_assign::Exemption;
use crate::authority::placed_memberships::includes;

impl Delegation<'_> {
    /// Checks what `user` has gained since `old`. Without `old`, all of the user's access counts.
    pub(super) fn user_excess(
        &self,
        old: Option<&User>,
        user: &User,
        exemption: Exemption,
    ) -> Vec<String> {
        let mut excess = self.ordinary_excess(old, user, exemption);
        excess.extend(self.placed_excess(old, user, exemption));
        excess
    }

    /// Checks everything but the placed memberships.
    pub(super) fn ordinary_excess(
        &self,
        old: Option<&User>,
        user: &User,
        exemption: Exemption,
    ) -> Vec<String> {
        let nothing = UserMore::default();
        let before = old.map_or(&nothing, User::more);
        let changed = self.changed_assignments(before, user);

        let mut excess = self.sets_out_of_reach(before, &changed.sets);
        excess.extend(self.dormant_sets_excess(before, user, exemption));
        excess.extend(self.assignments_excess(old, user, &changed, exemption));

        // A user can be given only places where the giver acts.
        for place in &user.more().places {
            if !self.giver_reaches(place) && !before.places.contains(place) {
                excess.push(place.to_string());
            }
        }

        // Only owners appoint admins and owners.
        if user.user_type != UserType::Standard
            && old.is_none_or(|old| old.user_type != user.user_type)
        {
            excess.push(user.user_type.to_string());
        }
        excess
    }

    /// Checks the rights that the `changed` assignments give at the user's own places. At a
    /// temporary place, the giver needs them only for the period of that place (UM-32).
    fn assignments_excess(
        &self,
        old: Option<&User>,
        user: &User,
        changed: &UserMore,
        exemption: Exemption,
    ) -> Vec<String> {
        let mut excess = Vec::new();
        for (period, places) in self.places_by_period(user) {
            let mut checked = changed.clone();
            checked.groups.retain(|it| {
                !self.is_exempt(exemption, &it.group, &places, tighter(it.bounds, period))
            });

            let checked = user.with_more(checked);
            let recipient = Holder::from_user(self.after, &checked).limited_to(&places, period);
            excess.extend(self.rights_excess(&recipient, || self.previous_rights(old)));
        }
        excess
    }

    /// Checks the placed memberships that are new or extended. Without `old`, all of them count.
    fn placed_excess(&self, old: Option<&User>, user: &User, exemption: Exemption) -> Vec<String> {
        let [had, has] =
            [self.before, self.after].map(|it| it.org.attachments.placed_memberships(&user.id));
        let now = self.after.state.clock;
        let added = has.iter().filter(|it| old.is_none() || !includes(had, it, now));

        let mut excess = Vec::new();
        for ((group, period), mut places) in places_by_membership(added) {
            places.retain(|place| !self.is_exempt(exemption, group, from_ref(place), period));
            if places.is_empty() {
                continue;
            }
            excess.extend(self.sets_excess(user, self.sets_elsewhere(group, &places, period)));
            let recipient = Holder::from_membership(self.after, group, places, period);
            excess.extend(self.rights_excess(&recipient, || self.previous_rights(old)));
        }
        excess
    }

    fn previous_rights<'u>(&'u self, old: Option<&'u User>) -> Vec<Holder<'u>> {
        old.map(|old| Holder::all_of_user(self.before, old)).unwrap_or_default()
    }

    /// Groups a user's own places by when the user has them, including those that start later.
    fn places_by_period(&self, user: &User) -> BTreeMap<Bounds, Vec<Place>> {
        let mut all = BTreeMap::from([(Bounds::ALWAYS, self.after.org.permanent_places(user))]);
        for temporary in self.after.org.temporary_places(&user.id) {
            all.entry(temporary.bounds).or_default().push(temporary.place.clone());
        }
        all
    }

    /// Returns the user's assignments without those that grant the same as before. When many users
    /// change at once, this leaves very little to check.
    fn changed_assignments(&self, before: &UserMore, user: &User) -> UserMore {
        let mut changed = user.more().clone();
        // With different own places, any assignment may apply somewhere new.
        let [had, has] = [self.before, self.after].map(|it| it.org.temporary_places(&user.id));
        if before.places != changed.places || had != has {
            return changed;
        }

        changed.sets.retain(|assignment| {
            !before.sets.contains(assignment) || self.changes_set(user, assignment)
        });
        changed.roles.retain(|assignment| {
            let role = ObjectId::Role(user.org.clone(), assignment.role.clone());
            !before.roles.contains(assignment) || self.changed.contains(&role)
        });
        // A change of a user group is checked once, with the group as the recipient.
        changed.groups.retain(|membership| !before.groups.contains(membership));
        changed
    }

    /// Describes permission sets that are newly assigned at places where the giver does not act.
    fn sets_out_of_reach(&self, before: &UserMore, assignments: &[SetGrant]) -> Vec<String> {
        let mut excess = Vec::new();
        for assignment in assignments {
            for place in &assignment.places {
                if !self.giver_reaches(place)
                    && assignments_at(before, assignment, place).next().is_none()
                {
                    excess.push(format!("{} at {place}", assignment.set));
                }
            }
        }
        excess
    }

    /// Checks permission sets at places where the user does not act, as if the user did. Such an
    /// assignment takes effect as soon as a store or zone is moved, which needs different rights.
    fn dormant_sets_excess(
        &self,
        before: &UserMore,
        user: &User,
        exemption: Exemption,
    ) -> Vec<String> {
        let permanent = self.after.org.permanent_places(user);
        let own_places = PlaceSet::new(self.after.org, &permanent);

        let mut dormant = Vec::new();
        for set in self.after.org.sets_of(user).filter(|set| set.member_at.is_none()) {
            // A change of a user group is checked once, with the group as the recipient.
            if set.group.is_some_and(|group| was_member_as_long(before, group, set.bounds)) {
                continue;
            }
            if set.group.is_some_and(|it| self.is_exempt(exemption, it, &permanent, set.bounds)) {
                continue;
            }

            let assignment = &SetGrant { bounds: set.bounds, ..set.grant.clone() };
            let set_changed = self.changes_set(user, assignment);
            let mut places = assignment.places.clone();
            places.retain(|place| {
                !own_places.may_meet(place)
                    && (set_changed || !was_assigned_as_long(before, assignment, place))
            });
            dormant.push(SetGrant { places, ..assignment.clone() });
        }
        self.sets_excess(user, dormant)
    }

    /// The permission sets of a group that are dormant for a member at some places.
    fn sets_elsewhere(
        &self,
        group: &UserGroupId,
        places: &[Place],
        period: Bounds,
    ) -> Vec<SetGrant> {
        let area = PlaceSet::new(self.after.org, places);
        let mut dormant = Vec::new();
        for assignment in self.after.org.attachments.group_sets(group) {
            let Some(bounds) = overlap(assignment.bounds, period) else { continue };
            let places =
                assignment.places.iter().filter(|it| !area.may_meet(it)).cloned().collect();
            dormant.push(SetGrant { set: assignment.set.clone(), places, bounds });
        }
        dormant
    }

    /// Checks permission sets as if the user acted at all of their places.
    fn sets_excess(&self, user: &User, mut sets: Vec<SetGrant>) -> Vec<String> {
        sets.retain(|assignment| !assignment.places.is_empty());
        if sets.is_empty() {
            return Vec::new();
        }

        let places = sets.iter().flat_map(|assignment| assignment.places.clone()).collect();
        let user = user.with_more(UserMore { places, sets, ..UserMore::default() });
        self.rights_excess(&Holder::from_user(self.after, &user), Vec::new)
    }

    /// Returns whether the plan changes the permission set that `assignment` refers to.
    fn changes_set(&self, user: &User, assignment: &SetGrant) -> bool {
        self.changed.contains(&ObjectId::Set(user.org.clone(), assignment.set.clone()))
    }
}

/// Returns whether the user already was a member of `group` for the whole `period`.
fn was_member_as_long(before: &UserMore, group: &UserGroupId, period: Bounds) -> bool {
    before.groups.iter().any(|old| old.group == *group && tighter(old.bounds, period) == period)
}

/// Returns whether the set of `new` was already assigned at `place` for the whole period of `new`.
fn was_assigned_as_long(before: &UserMore, new: &SetGrant, place: &Place) -> bool {
    assignments_at(before, new, place).any(|old| tighter(old.bounds, new.bounds) == new.bounds)
}

/// Returns the earlier assignments of the same set as `new` that list `place` itself.
fn assignments_at<'a>(
    before: &'a UserMore,
    new: &SetGrant,
    place: &Place,
) -> impl Iterator<Item = &'a SetGrant> {
    before.sets.iter().filter(move |old| old.set == new.set && old.places.contains(place))
}
