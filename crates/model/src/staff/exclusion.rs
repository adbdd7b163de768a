//! Exclusions: permission sets, user groups and roles of which nobody may hold two at a time. Only
//! planning and reports read them, so they cost a check nothing.

mod bypass;
mod extent;

use std::collections::{BTreeMap, BTreeSet};

use imbl::OrdSet;
use itertools::Itertools;
use serde::{Deserialize, Serialize};

use crate::ids::{ExclusionId, ObjectId, OrgCode, RoleId, SetId, Tick, UserGroupId};
use crate::object::{AttachmentKind, AttachmentValue, RoleGrant, User, UserType};
use crate::place::{Bounds, Place};
use crate::reach::Reach;
use crate::state::OrgState;
pub use bypass::{Bypass, BypassSearch};
pub use extent::Extents;

pub type Exclusions = BTreeMap<ExclusionId, Exclusion>;

/// The JSON form is stored, and is that of a policy file.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct Exclusion {
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub permission_sets: BTreeSet<SetId>,
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub user_groups: BTreeSet<UserGroupId>,
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub roles: BTreeSet<RoleId>,
    /// Allows two members at places that have no store in common.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub overlapping_places_only: bool,
}

/// Two members of an exclusion that one subject holds.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Conflict {
    pub exclusion: ExclusionId,
    pub members: [ObjectId; 2],
}

/// A user or an application. A user need not be stored yet. The default holds nothing.
#[derive(Clone, Copy, Default)]
pub struct Holder<'a> {
    user: Option<&'a User>,
    roles: &'a [RoleGrant],
}

/// An assignment of a member. Without places, it holds wherever its holder may act.
#[derive(Clone)]
struct Holding<'a> {
    member: ObjectId,
    places: &'a [Place],
    /// The place of a placed membership, which replaces the holder's own places.
    member_at: Option<&'a Place>,
    bounds: Bounds,
}

/// Two assignments that cause a conflict, and the period in which both hold.
struct Overlap<'a> {
    conflict: Conflict,
    is_by_place: bool,
    holdings: [Holding<'a>; 2],
    period: Period,
}

/// Places with the time limits during which they apply.
type TimedPlaces = (Vec<Place>, Bounds);

/// A period that is not empty. The end is exclusive.
#[derive(Clone, Copy)]
struct Period {
    start: Tick,
    end: Tick,
}

impl Exclusion {
    pub fn members(&self, org: &OrgCode) -> Vec<ObjectId> {
        let sets = self.permission_sets.iter().map(|id| ObjectId::Set(org.clone(), id.clone()));
        let groups = self.user_groups.iter().map(|id| ObjectId::UserGroup(org.clone(), id.clone()));
        let roles = self.roles.iter().map(|id| ObjectId::Role(org.clone(), id.clone()));
        sets.chain(groups).chain(roles).collect()
    }

    /// Whether an object is one of the members.
    pub fn names(&self, object: &ObjectId) -> bool {
        match object {
            ObjectId::Set(_, id) => self.permission_sets.contains(id),
            ObjectId::UserGroup(_, id) => self.user_groups.contains(id),
            ObjectId::Role(_, id) => self.roles.contains(id),
            _other => false,
        }
    }

    pub fn without(&self, member: &ObjectId) -> Self {
        let mut rest = self.clone();
        match member {
            ObjectId::Set(_, id) => _ = rest.permission_sets.remove(id),
            ObjectId::UserGroup(_, id) => _ = rest.user_groups.remove(id),
            ObjectId::Role(_, id) => _ = rest.roles.remove(id),
            _other => {}
        }
        rest
    }

    /// Users and applications, among which are all that hold two members.
    pub fn possible_violators(&self, org: &OrgState) -> BTreeSet<ObjectId> {
        let code = &org.org.org;
        let of_sets = self.permission_sets.iter().map(|set| org.set_holders(set));
        let of_roles = self.roles.iter().filter_map(|role| org.role_users.get(role));
        let mut by_member: Vec<(OrdSet<_>, Option<&UserGroupId>)> =
            of_sets.chain(of_roles.cloned()).map(|holders| (holders, None)).collect();
        for group in &self.user_groups {
            by_member.push((org.group_users.get(group).cloned().unwrap_or_default(), Some(group)));
        }

        // A violator holds two members, so the longest list and its placed members are not read.
        by_member.sort_by_key(|(holders, _)| holders.len());
        by_member.pop();
        let groups = by_member.iter().filter_map(|(_, group)| *group);
        let placed = groups.flat_map(|group| org.attachments.placed_members(group));
        let users = by_member.iter().flat_map(|(holders, _)| holders).chain(placed);
        let users = users.map(|id| ObjectId::User(code.clone(), id.clone()));

        let applications = self.roles.iter().filter_map(|role| org.role_applications.get(role));
        let applications =
            applications.flatten().map(|id| ObjectId::Application(code.clone(), id.clone()));
        users.chain(applications).collect()
    }

    fn holdings<'a>(&self, org: &'a OrgState, holder: Holder<'a>) -> Vec<Holding<'a>> {
        let code = &org.org.org;
        let mut all = Vec::new();
        for set in holder.user.into_iter().flat_map(|user| org.sets_of(user)) {
            if self.permission_sets.contains(&set.grant.set) {
                let member = ObjectId::Set(code.clone(), set.grant.set.clone());
                all.push(Holding {
                    member,
                    places: &set.grant.places,
                    member_at: set.member_at,
                    bounds: set.bounds,
                });
            }
        }
        for membership in holder.user.into_iter().flat_map(|user| org.memberships_of(user)) {
            if self.user_groups.contains(membership.group) {
                let member = ObjectId::UserGroup(code.clone(), membership.group.clone());
                all.push(Holding {
                    member,
                    places: &[],
                    member_at: membership.place,
                    bounds: membership.bounds,
                });
            }
        }
        for grant in holder.roles.iter().filter(|grant| self.roles.contains(&grant.role)) {
            let member = ObjectId::Role(code.clone(), grant.role.clone());
            all.push(Holding { member, places: &[], member_at: None, bounds: grant.bounds });
        }
        all
    }

    /// The period from `now` on in which two assignments conflict, if they do.
    fn conflict_period(
        &self,
        org: &OrgState,
        holder: Holder<'_>,
        one: &Holding<'_>,
        other: &Holding<'_>,
        now: Tick,
    ) -> Option<Period> {
        let period = Period::starting_at(now).within(one.bounds)?.within(other.bounds)?;
        let is_separate =
            self.overlapping_places_only && !holder.may_meet(org, [one, other], period);
        (!is_separate).then_some(period)
    }
}

impl<'a> Holder<'a> {
    pub fn of_user(user: &'a User) -> Self {
        Self { user: Some(user), roles: &user.more().roles }
    }

    pub fn find(org: &'a OrgState, subject: &ObjectId) -> Option<Self> {
        match subject {
            ObjectId::User(_, id) => Some(Self::of_user(org.users.get(id)?)),
            ObjectId::Application(_, id) => {
                Some(Self { user: None, roles: &org.applications.get(id)?.roles })
            }
            _other => None,
        }
    }

    /// The conflicts that the holder has now or will have later.
    pub fn conflicts(self, org: &'a OrgState, all: &Exclusions, now: Tick) -> BTreeSet<Conflict> {
        self.overlaps(org, all, now).into_iter().map(|overlap| overlap.conflict).collect()
    }

    /// Whether two assignments may have a store in common during a period.
    fn may_meet(self, org: &OrgState, holdings: [&Holding<'_>; 2], period: Period) -> bool {
        let mut limits = Vec::from(holdings.map(|holding| Reach::of_grant(holding.places)));

        // Own places cannot separate two assignments that both depend on them.
        if holdings.iter().any(|holding| holding.member_at.is_some()) {
            for holding in holdings {
                let timed = self.places_for(org, holding).into_iter();
                let current = timed.filter(|(_, bounds)| period.within(*bounds).is_some());
                let places: Vec<Place> = current.flat_map(|(places, _)| places).collect();
                limits.push(Reach::of_places(&places));
            }
        }
        limits.iter().array_combinations().all(|[one, other]| one.may_meet(org, other))
    }

    /// Where the holder may use an assignment, including the temporary places that start later.
    fn places_for(self, org: &OrgState, holding: &Holding<'_>) -> Vec<TimedPlaces> {
        if let Some(place) = holding.member_at {
            return vec![(vec![place.clone()], Bounds::ALWAYS)];
        }
        let Some(user) = self.user.filter(|user| user.user_type != UserType::Owner) else {
            return vec![(vec![Place::Org], Bounds::ALWAYS)];
        };

        let temporary = org.temporary_places(&user.id).iter();
        let mut all = vec![(org.permanent_places(user), Bounds::ALWAYS)];
        all.extend(temporary.map(|it| (vec![it.place.clone()], it.bounds)));
        all
    }

    fn overlaps(self, org: &'a OrgState, all: &Exclusions, now: Tick) -> Vec<Overlap<'a>> {
        let mut found = Vec::new();
        for (id, exclusion) in all {
            let held = exclusion.holdings(org, self);
            for (one, other) in held.iter().flat_map(|one| held.iter().map(move |it| (one, it))) {
                if one.member < other.member
                    && let Some(period) = exclusion.conflict_period(org, self, one, other, now)
                {
                    let members = [one.member.clone(), other.member.clone()];
                    found.push(Overlap {
                        conflict: Conflict { exclusion: id.clone(), members },
                        is_by_place: exclusion.overlapping_places_only,
                        holdings: [one.clone(), other.clone()],
                        period,
                    });
                }
            }
        }
        found
    }
}

impl Period {
    fn starting_at(start: Tick) -> Self {
        Self { start, end: Tick(u64::MAX) }
    }

    /// The part of the period that lies within some time limits, if there is one.
    fn within(self, bounds: Bounds) -> Option<Self> {
        let start = bounds.not_before.map_or(self.start, |start| start.max(self.start));
        let end = bounds.not_after.map_or(self.end, |end| end.min(self.end));
        (start < end).then_some(Self { start, end })
    }

    fn contains(self, other: Self) -> bool {
        self.start <= other.start && other.end <= self.end
    }
}

impl OrgState {
    pub fn exclusions(&self) -> &Exclusions {
        static NONE: Exclusions = Exclusions::new();
        let target = ObjectId::Org(self.org.org.clone());
        match self.attachments.get(&target, AttachmentKind::Exclusions).map(|it| &it.value) {
            Some(AttachmentValue::Exclusions(exclusions)) => exclusions,
            _none => &NONE,
        }
    }

    /// The places and the period of each permission set, access control and rule of a user group.
    /// No places mean the whole organisation.
    pub fn places_granted_by(
        &self,
        group: &UserGroupId,
    ) -> impl Iterator<Item = (&[Place], Bounds)> + use<'_> {
        let rules = self.rules.of_group(group);
        self.places_assigned_to(group)
            .chain(rules.map(|rule| (rule.terms.at.as_slice(), rule.terms.bounds)))
    }

    /// Like [`Self::places_granted_by`], without the rules.
    fn places_assigned_to(
        &self,
        group: &UserGroupId,
    ) -> impl Iterator<Item = (&[Place], Bounds)> + use<'_> {
        let sets = self.attachments.group_sets(group).iter();
        let controls = self.user_groups.get(group).into_iter().flat_map(|it| it.controls.iter());

        sets.map(|grant| (grant.places.as_slice(), grant.bounds))
            .chain(controls.map(|grant| (grant.places.as_slice(), grant.bounds)))
    }

    /// Everyone who violates one of some exclusions.
    pub fn violations(&self, all: &Exclusions, now: Tick) -> Vec<(ObjectId, Conflict)> {
        let subjects: BTreeSet<ObjectId> =
            all.values().flat_map(|exclusion| exclusion.possible_violators(self)).collect();

        let mut found = Vec::new();
        for subject in subjects {
            let Some(holder) = Holder::find(self, &subject) else { continue };
            let conflicts = holder.conflicts(self, all, now);
            found.extend(conflicts.into_iter().map(|conflict| (subject.clone(), conflict)));
        }
        found
    }
}

impl std::fmt::Display for Conflict {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { exclusion, members: [one, other] } = self;
        write!(f, "exclusion `{exclusion}` forbids holding both `{one}` and `{other}`")
    }
}
