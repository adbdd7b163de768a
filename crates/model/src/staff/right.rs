//! Rights: the smallest units of access, which delegation and exclusions compare.

use crate::access_rule::AccessRule;
use crate::alternatives::Origin;
use crate::ids::{PrivilegeId, RuleId, ScopeId, Tick, UserGroupId};
use crate::object::{User, UserType};
use crate::permission::Permission;
use crate::place::{Bounds, Place};
use crate::reach::Reach;
use crate::scopes;
use crate::state::{OrgState, State};

/// The smallest unit of access that a bundle grants.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Right {
    Scope(ScopeId),
    Permission(Permission),
    Privilege(PrivilegeId),
    /// Its tests and exceptions are the same for every holder.
    Rule(RuleId),
    /// Lets an admin assign this user group without holding its rights.
    Assign(UserGroupId),
}

/// A user group that an admin may assign through one membership (UM-46).
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct HeldAssign<'a> {
    pub target: &'a UserGroupId,
    /// The admin's own group.
    pub through: &'a UserGroupId,
    pub places: Vec<Place>,
    pub bounds: Bounds,
}

impl Right {
    /// Describes this right at a place, as an example in a rejection.
    pub fn describe_at(&self, org: &OrgState, place: &Place) -> String {
        match self {
            Self::Scope(scope) => format!("{scope} at {place}"),
            Self::Permission(permission) => format!("{permission} at {place}"),
            Self::Privilege(privilege) => format!("privilege {privilege}"),
            Self::Rule(rule) => format!("rule:{} at {place}", org.written_id(rule)),
            Self::Assign(group) => format!("may-assign user-group:{group} at {place}"),
        }
    }

    /// This right, and every other that permits at least as much. Places are not compared.
    pub fn with_wider(&self, state: &State, org: &OrgState) -> Vec<Self> {
        let mut all = vec![self.clone()];
        if let Self::Rule(id) = self
            && let Some(rule) = org.rules.get(id.as_str())
        {
            all.extend(wider_than_rule(state, org, rule));
        }
        all
    }
}

impl OrgState {
    /// The user groups that an admin may assign at a time. An owner needs no such right.
    pub fn assignable_by<'a>(&'a self, user: &'a User, clock: Tick) -> Vec<HeldAssign<'a>> {
        if user.user_type != UserType::Admin {
            return Vec::new();
        }

        let mut all = Vec::new();
        for membership in self.memberships_of(user).filter(|it| it.bounds.hold(clock)) {
            for target in self.attachments.may_assign(membership.group) {
                let places = Reach::of_member(user, membership.place).places(self);
                let through = membership.group;
                all.push(HeldAssign { target, through, places, bounds: membership.bounds });
            }
        }
        all
    }
}

/// The rules, and the scopes of rows and standard actions, that permit all that a rule does.
fn wider_than_rule(state: &State, org: &OrgState, rule: &AccessRule) -> Vec<Right> {
    let allow = &rule.terms.allow;
    let own = rule.terms.conditions();

    let mut all = Vec::new();
    for (origin, clause) in org.alternatives(&allow.entity, &allow.action) {
        match origin.rule() {
            Some(other) if own.implies(&other.terms.conditions()) => {
                all.push(Right::Rule(other.id.clone()));
            }
            None if own.implies(&clause) => {
                let scopes = scopes_for_all_instances(state, org, origin, &allow.entity);
                all.extend(scopes.into_iter().map(Right::Scope));
            }
            Some(_) | None => {}
        }
    }
    all
}

/// The scopes of which any one gives a row or a standard action for everyone's instances.
pub(crate) fn scopes_for_all_instances(
    state: &State,
    org: &OrgState,
    origin: Origin<'_>,
    entity: &str,
) -> Vec<ScopeId> {
    let mut all = Vec::new();
    for scope in origin.scopes(state, org, entity) {
        all.extend(scopes::wider(&state.platform, org, &scope));
        if scopes::find(&state.platform, org, &scope).is_some_and(|info| !info.own) {
            all.push(scope);
        }
    }
    all
}
