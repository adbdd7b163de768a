//! Users, their groups and their places.

pub(crate) mod auditors;
pub(crate) mod erasure;
pub(crate) mod franchisees;
pub(crate) mod group_sets;
pub(crate) mod people;
pub(crate) mod placed_members;
pub(crate) mod reassignment;
pub(crate) mod temporary_places;
