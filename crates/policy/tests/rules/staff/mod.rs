//! Users, their permissions and their places.

pub(crate) mod exclusions;
mod former_users;
pub(crate) mod group_sets;
pub(crate) mod reassignment;
pub(crate) mod temporary_places;
pub(crate) mod temporary_places_delegation;
pub(crate) mod um;
pub(crate) mod um_admin;
pub(crate) mod um_visibility;
pub(crate) mod user_status;
