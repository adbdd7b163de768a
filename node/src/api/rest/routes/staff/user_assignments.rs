//! What is assigned to a user: permission sets, internal roles and memberships.

use std::collections::BTreeMap;

use bailiwick_policy::command::{Assign, Command, PutMode, UserRow, Verb};
use bailiwick_policy::ids::{ObjectId, OrgCode, SetId, UserGroupId, UserId};
use bailiwick_policy::object::{Membership, SetGrant};
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::report::list::Item;
use bailiwick_policy::temporary_places::Widening;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::assignments::{Assignment, Assignments, bounds};
use super::members::members_command;
use super::roles::{AssignedRolePath, RoleAssignment};
use super::users::Users;
use crate::api::rest::routes::fields::{sorted, valid_list};
use crate::api::rest::{Edits, NoFilter, Problem, Time, Valid};
use crate::service::Entry;

/// A permission set of a user or a user group.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetAssignment {
    set: Valid<SetId>,
    /// Where it applies: `org`, `zone:CODE`, `concept:CODE` or `store:CODE`.
    #[schemars(length(min = 1))]
    places: Vec<Valid<Place>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    from: Option<Time>,
    #[serde(skip_serializing_if = "Option::is_none")]
    until: Option<Time>,
}

/// A user group of a user.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GroupMembership {
    group: Valid<UserGroupId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    from: Option<Time>,
    #[serde(skip_serializing_if = "Option::is_none")]
    until: Option<Time>,
}

impl From<&SetGrant> for SetAssignment {
    fn from(grant: &SetGrant) -> Self {
        Self {
            set: Valid(grant.set.clone()),
            places: valid_list(&grant.places),
            from: grant.bounds.not_before.map(Time),
            until: grant.bounds.not_after.map(Time),
        }
    }
}

impl Assignment for SetAssignment {
    const HAS_PLACES: bool = true;

    fn to_assign(&self) -> Assign {
        let bundle = self.set.0.as_str().into();
        Assign { bundle, places: sorted(&self.places), bounds: bounds(self.from, self.until) }
    }
}

impl From<&Membership> for GroupMembership {
    fn from(membership: &Membership) -> Self {
        Self {
            group: Valid(membership.group.clone()),
            from: membership.bounds.not_before.map(Time),
            until: membership.bounds.not_after.map(Time),
        }
    }
}

pub struct UserSets;

#[derive(Deserialize, JsonSchema)]
pub struct AssignedSetPath {
    /// The permission set's ID.
    set: Valid<SetId>,
}

#[derive(Deserialize, JsonSchema)]
pub struct SetRemoval {
    /// Removes the permission set only at these places and below them.
    #[serde(default)]
    place: Vec<Valid<Place>>,
}

#[derive(Deserialize, JsonSchema)]
pub struct WidenPlaces {
    /// Also adds the places to the user's own, for as long as the assignment lasts.
    widen_places: Option<bool>,
}

#[derive(Deserialize, JsonSchema)]
pub struct WidenTo {
    /// Places to add to the user's own, for as long as the assignment lasts.
    #[serde(default)]
    widen_to: Vec<Valid<Place>>,
}

impl WidenTo {
    /// The places to add, if there are any.
    pub fn places(&self) -> Option<Vec<Place>> {
        Some(sorted(&self.widen_to)).filter(|places| !places.is_empty())
    }
}

impl Assignments for UserSets {
    const LIST: &'static str = "permission-sets";
    const PARAMETER: &'static str = "set";
    const OPERATION: &'static str = "UserPermissionSet";
    const WORDS: (&'static str, &'static str) = ("a user", "permission set");

    type Holder = Users;
    type Item = SetAssignment;
    type Path = AssignedSetPath;
    type Addition = WidenPlaces;
    type Removal = SetRemoval;

    fn current(holder: &Entry) -> Option<Vec<SetAssignment>> {
        let Item::User { user } = &holder.item else { return None };
        Some(user.more().sets.iter().map(Into::into).collect())
    }

    fn command(holder: &Entry, verb: Verb, list: Vec<Assign>) -> Option<Command> {
        let Item::User { user } = &holder.item else { return None };
        Some(sets_command(&user.org, &user.id, verb, list))
    }

    fn blank_edit(holder: &Entry) -> Option<Command> {
        UserRoles::blank_edit(holder)
    }

    fn removal(path: AssignedSetPath, query: SetRemoval) -> Assign {
        Assign::new(path.set.0).at(sorted(&query.place))
    }

    fn widening(holder: &ObjectId, query: WidenPlaces, added: &Assign) -> Option<Widening> {
        let ObjectId::User(_, user) = holder else { return None };
        let sets = vec![added.clone()];
        (query.widen_places == Some(true)).then(|| Widening::Sets { user: user.clone(), sets })
    }
}

pub struct UserRoles;

impl Assignments for UserRoles {
    const LIST: &'static str = "roles";
    const PARAMETER: &'static str = "role";
    const OPERATION: &'static str = "UserRole";
    const WORDS: (&'static str, &'static str) = ("a user", "role");

    type Holder = Users;
    type Item = RoleAssignment;
    type Path = AssignedRolePath;
    type Addition = WidenTo;
    type Removal = NoFilter;

    fn current(holder: &Entry) -> Option<Vec<RoleAssignment>> {
        let Item::User { user } = &holder.item else { return None };
        Some(user.more().roles.iter().map(Into::into).collect())
    }

    fn command(holder: &Entry, verb: Verb, list: Vec<Assign>) -> Option<Command> {
        let Item::User { user } = &holder.item else { return None };
        Some(roles_command(&user.org, &user.id, verb, list))
    }

    fn blank_edit(holder: &Entry) -> Option<Command> {
        let Item::User { user } = &holder.item else { return None };
        let rows = vec![UserRow::new(user.id.clone())];
        Some(Command::PutUsers { org: user.org.clone(), mode: PutMode::Edit, rows })
    }

    fn removal(path: AssignedRolePath, _: NoFilter) -> Assign {
        Assign::new(path.role.0)
    }

    fn widening(holder: &ObjectId, query: WidenTo, added: &Assign) -> Option<Widening> {
        let ObjectId::User(_, user) = holder else { return None };
        let user = user.clone();
        let roles = vec![added.clone()];
        Some(Widening::Roles { user, roles, places: query.places()? })
    }
}

pub fn sets_command(org: &OrgCode, user: &UserId, verb: Verb, sets: Vec<Assign>) -> Command {
    let org = org.clone();
    let user = user.clone();
    Command::AssignSets { org, user, verb, sets, permissions: Vec::new() }
}

pub fn roles_command(org: &OrgCode, user: &UserId, verb: Verb, roles: Vec<Assign>) -> Command {
    Command::AssignUserRoles { org: org.clone(), user: user.clone(), verb, roles }
}

/// Adds one command for each membership that differs.
pub fn assign_groups(
    edits: &mut Edits<'_>,
    user: &UserId,
    current: &[Membership],
    wanted: &[GroupMembership],
) -> Result<(), Problem> {
    let mut periods = BTreeMap::new();
    for (index, membership) in wanted.iter().enumerate() {
        let period = bounds(membership.from, membership.until);
        if periods.insert(&membership.group.0, period).is_some_and(|earlier| earlier != period) {
            let cause = "repeats a user group with other time limits: remove one entry";
            return Err(Problem::invalid(&format!("groups[{index}]"), cause));
        }
    }

    // End the memberships that are no longer wanted, and skip those that are unchanged.
    let org = edits.org.clone();
    for membership in current {
        let group = &membership.group;
        let users = vec![user.clone()];
        match periods.get(group).copied() {
            None => {
                edits.push(members_command(&org, group, Verb::Remove, users, Bounds::ALWAYS));
            }
            Some(period) if period == membership.bounds => {
                periods.remove(group);
            }
            Some(_) => {}
        }
    }

    for (group, period) in periods {
        edits.push(members_command(&org, group, Verb::Add, vec![user.clone()], period));
    }
    Ok(())
}
