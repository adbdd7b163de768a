//! Changes to what can be granted: APIs, access groups, scopes, controls and rules.

pub(crate) mod action_tables;
pub(crate) mod catalogue;
pub(crate) mod conditions;
pub(crate) mod controls;
pub(crate) mod fallbacks;
pub(crate) mod groups;
pub(crate) mod hours;
pub(crate) mod limits;
pub(crate) mod platform;
pub(crate) mod routes;
pub(crate) mod rules;
pub(crate) mod scopes;
pub(crate) mod trials;
