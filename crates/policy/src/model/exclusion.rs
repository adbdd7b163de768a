//! Exclusions: permission sets, user groups and roles of which nobody may hold two at a time. Only
//! planning and reports read them, so they cost a check nothing.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::model::ids::{ExclusionId, ObjectId, OrgCode, RoleId, SetId, Tick, UserGroupId};
use crate::model::object::{RoleGrant, User};
use crate::model::place::{Bounds, Place, cover};
use crate::model::reach::Reach;
use crate::model::scopes::tighter;
use crate::model::state::OrgState;
use crate::model::stored::{AttachmentKind, AttachmentValue};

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
    /// Allows two of the permission sets at places that have no store in common.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub overlapping_places_only: bool,
}

/// Two members of an exclusion that one subject holds.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Conflict {
    pub exclusion: ExclusionId,
    pub members: [ObjectId; 2],
    /// Where each member is held, and from when until when both are.
    places: [Vec<Place>; 2],
    period: (Tick, Tick),
}

/// An assignment of a member. Without places, it holds wherever its holder may act.
type Holding<'a> = (ObjectId, &'a [Place], Bounds);

impl Exclusion {
    pub fn members(&self, org: &OrgCode) -> Vec<ObjectId> {
        let sets = self.permission_sets.iter().map(|id| ObjectId::Set(org.clone(), id.clone()));
        let groups = self.user_groups.iter().map(|id| ObjectId::UserGroup(org.clone(), id.clone()));
        let roles = self.roles.iter().map(|id| ObjectId::Role(org.clone(), id.clone()));
        sets.chain(groups).chain(roles).collect()
    }

    /// The users and applications that hold any member.
    pub(crate) fn holders(&self, org: &OrgState) -> BTreeSet<ObjectId> {
        let code = || org.org.org.clone();
        let of_sets = self.permission_sets.iter().flat_map(|set| org.set_holders(set));
        let of_groups = self.user_groups.iter().filter_map(|group| org.group_users.get(group));
        let of_roles = self.roles.iter().filter_map(|role| org.role_users.get(role));
        let users = of_sets.chain(of_groups.chain(of_roles).flatten().cloned());
        let applications = self.roles.iter().filter_map(|role| org.role_applications.get(role));
        let applications =
            applications.flatten().map(|id| ObjectId::Application(code(), id.clone()));
        users.map(|id| ObjectId::User(code(), id)).chain(applications).collect()
    }

    fn holdings<'a>(
        &self,
        org: &'a OrgState,
        user: Option<&'a User>,
        roles: &[RoleGrant],
    ) -> Vec<Holding<'a>> {
        let (code, mut all) = (|| org.org.org.clone(), Vec::<Holding<'a>>::new());
        for set in user.into_iter().flat_map(|user| org.sets_of(user)) {
            if self.permission_sets.contains(&set.grant.set) {
                all.push((
                    ObjectId::Set(code(), set.grant.set.clone()),
                    &set.grant.places,
                    set.bounds,
                ));
            }
        }
        for of in user.into_iter().flat_map(|user| &user.more().groups) {
            if self.user_groups.contains(&of.group) {
                all.push((ObjectId::UserGroup(code(), of.group.clone()), &[], of.bounds));
            }
        }
        for grant in roles.iter().filter(|grant| self.roles.contains(&grant.role)) {
            all.push((ObjectId::Role(code(), grant.role.clone()), &[], grant.bounds));
        }
        all
    }

    /// The period from `now` on in which two assignments conflict, if they do.
    fn overlap(
        &self,
        org: &OrgState,
        now: Tick,
        one: &Holding<'_>,
        other: &Holding<'_>,
    ) -> Option<(Tick, Tick)> {
        let Bounds { not_before, not_after } = tighter(one.2, other.2);
        let (start, end) =
            (now.max(not_before.unwrap_or(now)), not_after.unwrap_or(Tick(u64::MAX)));
        let meet = || Reach::of_grant(one.1).may_meet(org, &Reach::of_grant(other.1));
        (start < end && (!self.overlapping_places_only || meet())).then_some((start, end))
    }
}

impl Conflict {
    pub(crate) fn is_between_same(&self, other: &Self) -> bool {
        (&self.exclusion, &self.members) == (&other.exclusion, &other.members)
    }

    /// Whether this is no more than an earlier conflict, in time or in places.
    pub(crate) fn is_within(&self, org: &OrgState, earlier: &BTreeSet<Self>) -> bool {
        earlier.iter().filter(|old| old.is_between_same(self)).any(|old| {
            let mut sides = self.places.iter().zip(&old.places);
            old.period.0 <= self.period.0
                && self.period.1 <= old.period.1
                && sides.all(|(new, old)| new.iter().all(|place| cover(old, org, place)))
        })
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

    /// The conflicts that a user or an application has now or will have later.
    pub(crate) fn conflicts(
        &self,
        all: &Exclusions,
        subject: &ObjectId,
        now: Tick,
    ) -> BTreeSet<Conflict> {
        let found = match subject {
            ObjectId::User(_, id) => self.users.get(id).map(|it| self.user_conflicts(all, it, now)),
            ObjectId::Application(_, id) => {
                self.applications.get(id).map(|it| self.conflicts_among(all, None, &it.roles, now))
            }
            _other => None,
        };
        found.unwrap_or_default()
    }

    /// Like [`Self::conflicts`], for a user who need not be stored yet.
    pub(crate) fn user_conflicts(
        &self,
        all: &Exclusions,
        user: &User,
        now: Tick,
    ) -> BTreeSet<Conflict> {
        self.conflicts_among(all, Some(user), &user.more().roles, now)
    }

    fn conflicts_among(
        &self,
        all: &Exclusions,
        user: Option<&User>,
        roles: &[RoleGrant],
        now: Tick,
    ) -> BTreeSet<Conflict> {
        let mut found = BTreeSet::new();
        for (id, exclusion) in all {
            let held = exclusion.holdings(self, user, roles);
            for (one, other) in held.iter().flat_map(|one| held.iter().map(move |it| (one, it))) {
                if one.0 < other.0
                    && let Some(period) = exclusion.overlap(self, now, one, other)
                {
                    let members = [one.0.clone(), other.0.clone()];
                    let places = [one.1, other.1].map(|it| Reach::of_grant(it).places(self));
                    found.insert(Conflict { exclusion: id.clone(), members, places, period });
                }
            }
        }
        found
    }

    /// Everyone who violates one of some exclusions.
    pub(crate) fn violations(&self, all: &Exclusions, now: Tick) -> Vec<(ObjectId, Conflict)> {
        let subjects: BTreeSet<ObjectId> = all.values().flat_map(|it| it.holders(self)).collect();
        let each = |subject: ObjectId| {
            let mut conflicts = Vec::from_iter(self.conflicts(all, &subject, now));
            conflicts.dedup_by(|one, other| one.is_between_same(other));
            conflicts.into_iter().map(move |it| (subject.clone(), it))
        };
        subjects.into_iter().flat_map(each).collect()
    }
}

impl std::fmt::Display for Conflict {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { exclusion, members: [one, other], .. } = self;
        write!(f, "exclusion `{exclusion}` forbids holding both `{one}` and `{other}`")
    }
}
