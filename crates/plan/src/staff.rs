//! Changes to users, their groups and their permissions.

pub(crate) mod administrative_groups;
pub(crate) mod exclusions;
pub(crate) mod former_users;
pub(crate) mod group_sets;
pub(crate) mod may_assign;
pub(crate) mod modules;
pub(crate) mod periods;
pub(crate) mod placed_memberships;
pub(crate) mod reassignment;
pub(crate) mod roles;
pub(crate) mod sets;
pub(crate) mod temporary_places;
pub(crate) mod user_groups;
pub(crate) mod users;
pub(crate) mod widening;
