//! Users, their memberships and assignments, and the permissions that those give.

pub mod admin_module;
pub mod bundles;
pub mod exclusion;
pub mod group_sets;
pub mod memberships;
pub mod modules;
pub mod people;
pub mod permission;
pub mod reassignment;
pub mod right;
pub mod temporary_places;
