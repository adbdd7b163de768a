//! The operations on users, their groups and their permissions.

pub(crate) mod assignments;
pub(crate) mod exclusions;
pub(crate) mod may_assign;
pub(crate) mod members;
pub(crate) mod permission_sets;
pub(crate) mod placed_members;
pub(crate) mod reassignments;
pub(crate) mod roles;
pub(crate) mod user_assignments;
pub(crate) mod user_groups;
pub(crate) mod users;
