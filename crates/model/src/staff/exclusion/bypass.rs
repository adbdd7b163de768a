//! Finds subjects who have the rights of two members of an exclusion without holding both members,
//! for example through a clone of one. That is pointed out, but not refused.
//!
//! A group is described by its rules as they were written. A local limit adds a way to match such a
//! rule at its place, and never takes one away.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::rc::Rc;

use super::{Conflict, Exclusion, Exclusions, Holder, Period};
use crate::bundles::{grants_of_set, rights_of_role};
use crate::ids::{ControlId, ObjectId, RoleId, RuleId, SetId, Tick, UserGroupId};
use crate::object::UserType;
use crate::permission::{Action, Permission};
use crate::place::{Bounds, Place};
use crate::reach::Reach;
use crate::right::Right;
use crate::scopes::{closure, of_control, tighter};
use crate::state::{OrgState, State};

/// Two members of an exclusion whose rights one subject has by other means.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Bypass(Conflict);

/// Examines subjects in one version of an organisation, and caches the rights of its bundles.
pub struct BypassSearch<'a> {
    state: &'a State,
    org: &'a OrgState,
    exclusions: &'a Exclusions,
    now: Tick,
    /// The members of each exclusion, in the order of `exclusions`.
    sides: Vec<Vec<Side>>,
    rights: BTreeMap<Bundle, Rc<BTreeSet<Right>>>,
}

/// A member of an exclusion, with the rights that characterise it. They are never empty.
struct Side {
    member: ObjectId,
    /// For each right, the matches of which any one includes it.
    rights: Vec<Vec<Match>>,
}

/// A right that includes one of a member's.
struct Match {
    right: Right,
    /// The places of the local limits that were compared. The right must apply at each of them.
    at: Vec<Place>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Bundle {
    Set(SetId),
    Control(ControlId),
    Role(RoleId),
    Rule(RuleId),
    /// The groups that the admins in this one may assign.
    Assignable(UserGroupId),
}

/// The rights that one assignment gives. Without places, it holds in the whole organisation.
struct Grant<'a> {
    rights: Rc<BTreeSet<Right>>,
    places: &'a [Place],
    /// Where the holder may use the assignment. Empty if that is the same for all of theirs.
    limit: &'a [Place],
    /// The holder's own places, or that of the placed membership.
    acts_at: &'a [Place],
    bounds: Bounds,
}

impl<'a> BypassSearch<'a> {
    pub fn new(state: &'a State, org: &'a OrgState, exclusions: &'a Exclusions, now: Tick) -> Self {
        let mut search =
            Self { state, org, exclusions, now, sides: Vec::new(), rights: BTreeMap::new() };
        for exclusion in exclusions.values() {
            let members = exclusion.members(&org.org.org).into_iter();
            let sides = members.filter_map(|member| search.side(member)).collect();
            search.sides.push(sides);
        }
        search
    }

    /// The bypasses that a subject has now or will have later. An owner has every right anyway.
    pub fn find(&mut self, subject: &ObjectId) -> BTreeSet<Bypass> {
        let Some(holder) = Holder::find(self.org, subject) else { return BTreeSet::new() };
        if holder.user.is_some_and(|user| user.user_type == UserType::Owner) {
            return BTreeSet::new();
        }

        // Rights are gained only when an assignment starts.
        let grants = self.grants_of(holder);
        let starts = grants.iter().filter_map(|grant| grant.bounds.not_before);
        let mut times: BTreeSet<Tick> = starts.filter(|start| *start > self.now).collect();
        times.insert(self.now);

        let mut pairs = BTreeSet::new();
        for time in times {
            let in_force: Vec<&Grant<'_>> =
                grants.iter().filter(|grant| grant.bounds.hold(time)).collect();
            pairs.extend(self.pairs_granted_by(&in_force));
        }
        if pairs.is_empty() {
            return BTreeSet::new();
        }

        let violated = holder.conflicts(self.org, self.exclusions, self.now);
        pairs.difference(&violated).cloned().map(Bypass).collect()
    }

    fn pairs_granted_by(&self, grants: &[&Grant<'_>]) -> Vec<Conflict> {
        let mut found = Vec::new();
        for ((id, exclusion), sides) in self.exclusions.iter().zip(&self.sides) {
            let held: Vec<&Side> =
                sides.iter().filter(|side| side.is_granted_by(self.org, grants)).collect();
            for (one, other) in held.iter().flat_map(|one| held.iter().map(move |it| (one, it))) {
                if one.member < other.member && !self.are_separate(exclusion, one, other, grants) {
                    let members = [one.member.clone(), other.member.clone()];
                    found.push(Conflict { exclusion: id.clone(), members });
                }
            }
        }
        found
    }

    /// Whether the exclusion allows both sides, because they are held at different places.
    fn are_separate(
        &self,
        exclusion: &Exclusion,
        one: &Side,
        other: &Side,
        grants: &[&Grant<'_>],
    ) -> bool {
        exclusion.overlapping_places_only
            && !one.reach(self.org, grants).may_meet(self.org, &other.reach(self.org, grants))
    }

    /// Returns `None` for a member that grants nothing.
    fn side(&mut self, member: ObjectId) -> Option<Side> {
        let grants = match &member {
            ObjectId::Set(_, id) => vec![self.grant(Bundle::Set(id.clone()), &[], Bounds::ALWAYS)],
            ObjectId::Role(_, id) => {
                vec![self.grant(Bundle::Role(id.clone()), &[], Bounds::ALWAYS)]
            }
            ObjectId::UserGroup(_, id) => self.grants_of_group(id, Bounds::ALWAYS, true),
            _other => Vec::new(),
        };
        let remaining = Period::starting_at(self.now);
        let unexpired = grants.iter().filter(|grant| remaining.within(grant.bounds).is_some());
        let mut rights: BTreeSet<Right> =
            unexpired.flat_map(|grant| grant.rights.iter().cloned()).collect();

        // Someone can perform a duty without everything that its bundle lets them view or assign.
        if !rights.iter().all(is_incidental) {
            rights.retain(|right| !is_incidental(right));
        }

        let written = rights.iter().filter(|right| self.place_of_limit(right).is_none());
        let rights = Vec::from_iter(written.map(|right| self.matches(right)));
        (!rights.is_empty()).then_some(Side { member, rights })
    }

    /// The rights that include a right as it was written, or as a local limit leaves it.
    fn matches(&self, written: &Right) -> Vec<Match> {
        let limits = if let Right::Rule(id) = written { self.org.local_limits(id) } else { None };
        let derived = limits.into_iter().flat_map(|it| &it.derived).cloned().map(Right::Rule);

        let mut all = Vec::new();
        for variant in derived.chain([written.clone()]) {
            let own_place = self.place_of_limit(&variant);
            for right in variant.with_wider(self.state, self.org) {
                let place = self.place_of_limit(&right);
                if own_place.zip(place).is_none_or(|(own, other)| own.may_meet(self.org, other)) {
                    let at = own_place.into_iter().chain(place).cloned().collect();
                    all.push(Match { right, at });
                }
            }
        }
        all
    }

    /// The place of a rule that is derived from a local limit.
    fn place_of_limit(&self, right: &Right) -> Option<&'a Place> {
        let Right::Rule(id) = right else { return None };
        self.org.derived_from(id.as_str())?;
        self.org.rules.get(id.as_str())?.terms.at.first()
    }

    fn grants_of(&mut self, holder: Holder<'a>) -> Vec<Grant<'a>> {
        let mut all = Vec::new();
        for role in holder.roles {
            all.push(self.grant(Bundle::Role(role.role.clone()), &[], role.bounds));
        }

        let Some(user) = holder.user else { return all };
        let is_admin = user.user_type == UserType::Admin;
        for set in &user.more().sets {
            all.push(self.grant(Bundle::Set(set.set.clone()), &set.places, set.bounds));
        }
        for membership in &user.more().groups {
            all.extend(self.grants_of_group(&membership.group, membership.bounds, is_admin));
        }

        let placed = self.org.attachments.placed_memberships(&user.id);
        for grant in &mut all {
            grant.acts_at = &user.more().places;
            if !placed.is_empty() {
                grant.limit = grant.acts_at;
            }
        }
        for membership in placed {
            let limit = std::slice::from_ref(&membership.place);
            let grants = self.grants_of_group(&membership.group, membership.bounds, is_admin);
            all.extend(grants.into_iter().map(|grant| Grant { limit, acts_at: limit, ..grant }));
        }
        all
    }

    fn grants_of_group(
        &mut self,
        id: &UserGroupId,
        membership: Bounds,
        is_admin: bool,
    ) -> Vec<Grant<'a>> {
        let org = self.org;
        let mut all = Vec::new();
        for set in org.attachments.group_sets(id) {
            let bounds = tighter(set.bounds, membership);
            all.push(self.grant(Bundle::Set(set.set.clone()), &set.places, bounds));
        }
        for control in org.user_groups.get(id).into_iter().flat_map(|it| it.controls.iter()) {
            let bounds = tighter(control.bounds, membership);
            all.push(self.grant(Bundle::Control(control.control.clone()), &control.places, bounds));
        }
        for rule in org.rules.of_group(id) {
            let bounds = tighter(rule.terms.bounds, membership);
            all.push(self.grant(Bundle::Rule(rule.id.clone()), &rule.terms.at, bounds));
        }
        if is_admin {
            all.push(self.grant(Bundle::Assignable(id.clone()), &[], membership));
        }
        all
    }

    fn grant(&mut self, bundle: Bundle, places: &'a [Place], bounds: Bounds) -> Grant<'a> {
        let cached = self.rights.entry(bundle);
        let rights = cached.or_insert_with_key(|it| Rc::new(it.rights(self.state, self.org)));
        Grant { rights: rights.clone(), places, limit: &[], acts_at: &[], bounds }
    }
}

impl Side {
    fn is_granted_by(&self, org: &OrgState, grants: &[&Grant<'_>]) -> bool {
        self.rights.iter().all(|right| grants.iter().any(|grant| grant.gives_any(org, right)))
    }

    /// Where the grants give all of the rights.
    fn reach(&self, org: &OrgState, grants: &[&Grant<'_>]) -> Reach {
        let mut of_all = Reach::Everywhere;
        for right in &self.rights {
            let giving = grants.iter().filter(|grant| grant.gives_any(org, right));
            let reaches = giving
                .map(|grant| Reach::of_grant(grant.places).and(org, &Reach::of_grant(grant.limit)));
            of_all = of_all.and(org, &reaches.fold(Reach::At(Vec::new()), Reach::or));
        }
        of_all
    }
}

impl Bundle {
    fn rights(&self, state: &State, org: &OrgState) -> BTreeSet<Right> {
        match self {
            Self::Set(id) => {
                let mut all = BTreeSet::new();
                for grant in grants_of_set(state, org, id) {
                    let permission = |action| Permission { module: grant.module.clone(), action };
                    all.extend(grant.actions.each().map(permission).map(Right::Permission));
                }
                all
            }
            Self::Control(id) => {
                let scopes = of_control(&state.platform, org, id).unwrap_or_default();
                closure(&state.platform, org, scopes).into_keys().map(Right::Scope).collect()
            }
            Self::Role(id) => {
                rights_of_role(state, org, id).cloned().map(Right::Privilege).collect()
            }
            Self::Rule(id) => BTreeSet::from([Right::Rule(id.clone())]),
            Self::Assignable(id) => {
                org.attachments.may_assign(id).iter().cloned().map(Right::Assign).collect()
            }
        }
    }
}

impl Grant<'_> {
    fn gives_any(&self, org: &OrgState, matches: &[Match]) -> bool {
        matches.iter().any(|Match { right, at }| {
            self.rights.contains(right) && at.iter().all(|place| self.may_apply_at(org, place))
        })
    }

    fn may_apply_at(&self, org: &OrgState, place: &Place) -> bool {
        let meets = |places: &[Place]| places.iter().any(|it| it.may_meet(org, place));
        meets(self.acts_at) && (self.places.is_empty() || meets(self.places))
    }
}

fn is_incidental(right: &Right) -> bool {
    matches!(right, Right::Permission(Permission { action: Action::View, .. }) | Right::Assign(_))
}

impl fmt::Display for Bypass {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Conflict { exclusion, members: [one, other] } = &self.0;
        write!(
            f,
            "the rights of both `{one}` and `{other}`, which exclusion `{exclusion}` separates"
        )
    }
}
