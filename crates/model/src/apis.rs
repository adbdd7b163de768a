//! An organisation's APIs, and the access groups and scopes that lead to them.

pub mod access;
pub mod cell;
pub mod method;
pub mod path;
pub mod platform;
pub mod scopes;
pub mod trial;
