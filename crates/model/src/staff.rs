//! Users, their memberships and assignments, and the permissions that those give.

pub mod admin_module;
pub mod bundles;
#[doc(hidden)]
pub mod exclusion;
pub mod group_sets;
#[doc(hidden)]
pub mod memberships;
#[doc(hidden)]
pub mod modules;
pub mod people;
pub mod permission;
pub mod reassignment;
#[doc(hidden)]
pub mod right;
pub mod temporary_places;
