//! Expands the assignments of a user, user group or application into individual rights.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use bailiwick_model::bundles::{grants_of_set, rights_of_role, set_grants};
use bailiwick_model::ids::{Tick, UserGroupId};
use bailiwick_model::memberships::PlacedMembership;
use bailiwick_model::object::{Application, RoleGrant, SetGrant, User, UserGroup};
use bailiwick_model::permission::Permission;
use bailiwick_model::place::{Bounds, Place};
pub(super) use bailiwick_model::right::Right;
use bailiwick_model::scopes::{self, overlap, tighter};
use bailiwick_model::state::OrgState;
use bailiwick_model::temporary_places::{TemporaryPlace, has_time_left, lasts_for};

use super::Snapshot;

/// All rights of a user, user group or application, including those that start later.
pub(super) struct Holder<'a> {
    snapshot: Snapshot<'a>,
    /// Where the holder acts. A right is usable only where these and its grant's places overlap.
    pub own_places: Cow<'a, [Place]>,
    /// The periods of the own places that are temporary, including those that start later.
    temporary_places: &'a [TemporaryPlace],
    rights: BTreeMap<Right, Vec<Grant<'a>>>,
    /// The number of place lists so far, not counting [`PlaceList::EVERYWHERE`].
    list_count: usize,
}

/// Where and when one assignment grants a right.
#[derive(Clone, Copy)]
pub(super) struct Grant<'a> {
    pub list: PlaceList<'a>,
    pub bounds: Bounds,
}

/// The places of one assignment. An access control can grant a thousand scopes at thousands of
/// places, so all rights of an assignment share one list, and comparisons are cached by its id.
#[derive(Clone, Copy)]
pub(super) struct PlaceList<'a> {
    pub id: ListId,
    pub places: &'a [Place],
}

/// Identifies a [`PlaceList`] within one [`Holder`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ListId(usize);

impl PlaceList<'_> {
    /// The list of every assignment that has no places of its own.
    const EVERYWHERE: PlaceList<'static> = PlaceList { id: ListId(0), places: &[Place::Org] };
}

impl<'a> Holder<'a> {
    /// Collects all that a user holds: first at their own places, and then through each placed
    /// membership.
    pub fn all_of_user(snapshot: Snapshot<'a>, user: &'a User) -> Vec<Self> {
        let mut all = vec![Self::from_user(snapshot, user)];
        let placed = snapshot.org.attachments.placed_memberships(&user.id);
        for ((group, period), places) in places_by_membership(placed) {
            all.push(Self::from_membership(snapshot, group, places, period));
        }
        all
    }

    /// Collects what a user holds at their own places, through permission sets, user groups and
    /// roles.
    pub fn from_user(snapshot: Snapshot<'a>, user: &'a User) -> Self {
        let assigned = user.more();
        let mut holder = Self::new(snapshot, &assigned.places);
        holder.temporary_places = snapshot.org.temporary_places(&user.id);
        for assignment in &assigned.sets {
            holder.add_set(assignment, assignment.bounds);
        }
        for membership in &assigned.groups {
            holder.add_group(&membership.group, membership.bounds);
        }
        for assignment in &assigned.roles {
            holder.add_role(assignment);
        }
        holder
    }

    /// Collects what a user group grants to a permanent member who acts everywhere.
    pub fn from_user_group(snapshot: Snapshot<'a>, group: &'a UserGroup) -> Self {
        Self::from_membership(snapshot, &group.id, vec![Place::Org], Bounds::ALWAYS)
    }

    /// Collects what a user group grants to a member at some places.
    pub fn from_membership(
        snapshot: Snapshot<'a>,
        group: &UserGroupId,
        places: Vec<Place>,
        period: Bounds,
    ) -> Self {
        let mut holder = Self::new(snapshot, places);
        holder.add_group(group, period);
        holder
    }

    /// A holder of a single right.
    pub fn from_right(
        snapshot: Snapshot<'a>,
        right: Right,
        places: &'a [Place],
        period: Bounds,
    ) -> Self {
        let mut holder = Self::new(snapshot, places);
        holder.add(right, Grant { list: PlaceList::EVERYWHERE, bounds: period });
        holder
    }

    /// Collects the scopes and privileges of an application, but not its access group.
    pub fn from_application(snapshot: Snapshot<'a>, application: &'a Application) -> Self {
        let Snapshot { state, org } = snapshot;
        let mut holder = Self::new(snapshot, PlaceList::EVERYWHERE.places);
        let grant = Grant { list: PlaceList::EVERYWHERE, bounds: Bounds::ALWAYS };
        for scope in scopes::closure(&state.platform, org, application.scopes.iter()).into_keys() {
            holder.add(Right::Scope(scope), grant);
        }
        for assignment in application.roles.iter() {
            holder.add_role(assignment);
        }
        holder
    }

    /// Limits a user to some of their own places, and to the period in which they have those.
    pub fn limited_to(mut self, places: &'a [Place], period: Bounds) -> Self {
        self.own_places = places.into();
        self.temporary_places = &[];
        if !period.is_always() {
            let now = self.snapshot.state.clock;
            for grants in self.rights.values_mut() {
                grants.iter_mut().for_each(|grant| grant.bounds = tighter(grant.bounds, period));
                grants.retain(|grant| has_time_left(grant.bounds, now));
            }
        }
        self
    }

    pub fn has_temporary_places(&self) -> bool {
        !self.temporary_places.is_empty()
    }

    /// Returns the own places that the holder has for the rest of `period`. A temporary place
    /// without an end lasts like an assignment without one.
    pub fn places_lasting(&self, period: Bounds, now: Tick) -> impl Iterator<Item = &Place> {
        let own = &*self.own_places;
        let temporary = self.temporary_places;
        let limited: BTreeSet<&Place> = temporary.iter().map(|it| &it.place).collect();
        let lasting = temporary.iter().filter(move |it| lasts_for(it.bounds, period, now));
        own.iter().filter(move |place| !limited.contains(place)).chain(lasting.map(|it| &it.place))
    }

    /// The organisation whose zones and concepts give this holder's places their meaning.
    pub fn org(&self) -> &'a OrgState {
        self.snapshot.org
    }

    /// Returns every grant that is in force or starts later, ordered by right.
    pub fn unexpired_grants(&self, now: Tick) -> impl Iterator<Item = (&Right, Grant<'a>)> {
        self.rights
            .iter()
            .flat_map(|(right, grants)| grants.iter().map(move |grant| (right, *grant)))
            .filter(move |(_, grant)| grant.bounds.not_after.is_none_or(|end| now < end))
    }

    /// Returns the places at which a single grant of `right` lasts for the rest of `period`.
    pub fn lists_lasting(&self, right: &Right, period: Bounds, now: Tick) -> Vec<PlaceList<'a>> {
        let grants = self.rights.get(right).into_iter().flatten();
        grants.filter(|grant| grant.lasts(period, now)).map(|grant| grant.list).collect()
    }

    /// Returns the rights that the holder can use in the whole organisation, from now on and
    /// without expiry.
    pub fn unrestricted_rights(&self, now: Tick) -> BTreeSet<&Right> {
        let mut rights = BTreeSet::new();
        if !self.places_lasting(Bounds::ALWAYS, now).any(|place| *place == Place::Org) {
            return rights;
        }
        let mut org_wide_lists = BTreeMap::new();
        for (right, grant) in self.unexpired_grants(now) {
            let is_org_wide = *org_wide_lists
                .entry(grant.list.id)
                .or_insert_with(|| grant.list.places.contains(&Place::Org));
            if is_org_wide && grant.lasts(Bounds::ALWAYS, now) {
                rights.insert(right);
            }
        }
        rights
    }

    fn new(snapshot: Snapshot<'a>, own_places: impl Into<Cow<'a, [Place]>>) -> Self {
        let own_places = own_places.into();
        Self { snapshot, own_places, temporary_places: &[], rights: BTreeMap::new(), list_count: 0 }
    }

    fn new_list(&mut self, places: &'a [Place]) -> PlaceList<'a> {
        self.list_count += 1;
        PlaceList { id: ListId(self.list_count), places }
    }

    /// The list of an access control or a rule, which applies everywhere if it has no places.
    fn list_or_everywhere(&mut self, places: &'a [Place]) -> PlaceList<'a> {
        if places.is_empty() { PlaceList::EVERYWHERE } else { self.new_list(places) }
    }

    fn add(&mut self, right: Right, grant: Grant<'a>) {
        self.rights.entry(right).or_default().push(grant);
    }

    fn add_set(&mut self, assignment: &'a SetGrant, bounds: Bounds) {
        let Snapshot { state, org } = self.snapshot;
        let grant = Grant { list: self.new_list(&assignment.places), bounds };
        for entry in grants_of_set(state, org, &assignment.set) {
            for action in entry.actions.each() {
                let permission = Permission { module: entry.module.clone(), action };
                if set_grants(state, org, assignment, &permission) {
                    self.add(Right::Permission(permission), grant);
                }
            }
        }
    }

    /// Adds all that a user group grants, for the period of a membership.
    fn add_group(&mut self, id: &UserGroupId, membership: Bounds) {
        let org = self.snapshot.org;
        let Some(group) = org.user_groups.get(id) else { return };
        self.add_controls(group, membership);

        for assignment in org.attachments.group_sets(id) {
            if let Some(bounds) = overlap(assignment.bounds, membership) {
                self.add_set(assignment, bounds);
            }
        }

        for rule in org.rules.of_group(id) {
            if let Some(bounds) = overlap(rule.terms.bounds, membership) {
                let list = self.list_or_everywhere(&rule.terms.at);
                self.add(Right::Rule(rule.id.clone()), Grant { list, bounds });
            }
        }

        let everywhere = Grant { list: PlaceList::EVERYWHERE, bounds: membership };
        for target in org.attachments.may_assign(id) {
            self.add(Right::Assign(target.clone()), everywhere);
        }
    }

    /// Adds the scopes of a group's access controls, and the scopes that those imply, for the
    /// period of a membership.
    fn add_controls(&mut self, group: &'a UserGroup, membership: Bounds) {
        let Snapshot { state, org } = self.snapshot;
        for assignment in group.controls.iter() {
            let list = self.list_or_everywhere(&assignment.places);
            let grant = Grant { list, bounds: tighter(assignment.bounds, membership) };
            let listed =
                scopes::of_control(&state.platform, org, &assignment.control).unwrap_or_default();
            for scope in scopes::closure(&state.platform, org, listed).into_keys() {
                self.add(Right::Scope(scope), grant);
            }
        }
    }

    /// Adds the privileges of a role. A role has no places: it applies wherever its holder acts.
    fn add_role(&mut self, assignment: &RoleGrant) {
        let Snapshot { state, org } = self.snapshot;
        let grant = Grant { list: PlaceList::EVERYWHERE, bounds: assignment.bounds };
        for privilege in rights_of_role(state, org, &assignment.role) {
            self.add(Right::Privilege(privilege.clone()), grant);
        }
    }
}

impl Grant<'_> {
    /// Returns whether this grant is in force for all of `period` that is not yet past.
    fn lasts(&self, period: Bounds, now: Tick) -> bool {
        let period_start = period.not_before.unwrap_or(now).max(now);
        let starts_in_time = self.bounds.not_before.is_none_or(|start| start <= period_start);
        let ends_late_enough = match (self.bounds.not_after, period.not_after) {
            (None, _) => true,
            (Some(_), None) => false,
            (Some(end), Some(period_end)) => period_end <= end,
        };
        starts_in_time && ends_late_enough
    }
}

/// Groups the places of placed memberships by user group and period.
pub(super) fn places_by_membership<'a>(
    memberships: impl IntoIterator<Item = &'a PlacedMembership>,
) -> BTreeMap<(&'a UserGroupId, Bounds), Vec<Place>> {
    let mut all: BTreeMap<_, Vec<Place>> = BTreeMap::new();
    for PlacedMembership { group, place, bounds } in memberships {
        all.entry((group, *bounds)).or_default().push(place.clone());
    }
    all
}
