//! The rules that a user holds: those of their user groups, or every rule for an owner.

use std::sync::Arc;

use crate::access_rule::AccessRule;
use crate::memberships::EffectiveMembership;
use crate::object::{User, UserType};
use crate::place::{Bounds, Place};
use crate::reach::Reach;
use crate::scopes::overlap;
use crate::state::OrgState;

/// A rule of a user, with its source.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct HeldRule<'a> {
    pub rule: &'a Arc<AccessRule>,
    /// `None` for an owner, who needs no membership.
    pub membership: Option<EffectiveMembership<'a>>,
    /// The period in which both the rule and the membership hold.
    pub bounds: Bounds,
}

impl<'a> HeldRule<'a> {
    /// The place of the membership, if it is a placed one.
    pub fn member_at(&self) -> Option<&'a Place> {
        self.membership?.place
    }

    /// Where the rule and the membership overlap, including closed places and the rule's exceptions.
    pub fn reach(&self, org: &OrgState, user: &User) -> Reach {
        self.rule.terms.reach().and(org, &Reach::of_member(user, self.member_at()))
    }

    fn of_owner(rule: &'a Arc<AccessRule>) -> Self {
        Self { rule, membership: None, bounds: rule.terms.bounds }
    }

    fn of_member(rule: &'a Arc<AccessRule>, membership: EffectiveMembership<'a>) -> Option<Self> {
        let bounds = overlap(rule.terms.bounds, membership.bounds)?;
        Some(Self { rule, membership: Some(membership), bounds })
    }
}

impl OrgState {
    /// A user's rules, once for each membership that grants them, including those that have expired
    /// or start later.
    pub fn rules_of<'a>(&'a self, user: &'a User) -> impl Iterator<Item = HeldRule<'a>> {
        let is_owner = user.user_type == UserType::Owner;
        let owned = is_owner.then(|| self.rules.iter().map(HeldRule::of_owner));

        let memberships = self.memberships_of(user).filter(move |_| !is_owner);
        let inherited = memberships.flat_map(move |membership| {
            let rules = self.rules.of_group(membership.group);
            rules.filter_map(move |rule| HeldRule::of_member(rule, membership))
        });

        owned.into_iter().flatten().chain(inherited)
    }
}
