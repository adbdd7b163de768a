//! The memberships through which users hold rules.
//!
//! An action can have hundreds of rules, but many users have the same group at the same places. A
//! report about many users therefore evaluates each [`RuleMember`] once.

use bailiwick_model::access_rule::AccessRule;
use bailiwick_model::ids::{Tick, UserGroupId};
use bailiwick_model::object::{User, UserType};
use bailiwick_model::place::Place;
use bailiwick_model::state::OrgState;

/// Anyone who is a member of a user group at some places.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RuleMember<'a> {
    /// `None` for an owner, who counts as a member of every group.
    pub group: Option<&'a UserGroupId>,
    pub places: &'a [Place],
}

impl RuleMember<'_> {
    /// Whether a rule is for this member's group.
    pub fn has(&self, rule: &AccessRule) -> bool {
        self.group.is_none_or(|group| *group == rule.terms.group)
    }
}

/// A user's memberships at a moment. Empty if the user or the organisation is suspended.
pub(super) fn rule_members<'a>(
    org: &'a OrgState,
    user: &'a User,
    clock: Tick,
) -> Vec<RuleMember<'a>> {
    static EVERYWHERE: [Place; 1] = [Place::Org];

    if !user.active || !org.org.active {
        return Vec::new();
    }
    if user.user_type == UserType::Owner {
        return vec![RuleMember { group: None, places: &EVERYWHERE }];
    }

    let mut members = Vec::new();
    for membership in org.memberships_of(user).filter(|it| it.bounds.hold(clock)) {
        let places = membership.place.map_or(&user.more().places[..], std::slice::from_ref);
        members.push(RuleMember { group: Some(membership.group), places });
    }
    members
}
