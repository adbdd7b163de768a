//! The rules of Bailiwick: what a command changes, and how an access request is decided. Everything
//! here is pure: no IO, no async, no clock and no randomness. The same arguments give the same
//! answer on every replica.
//!
//! This crate only re-exports four others. Read them in this order: [`model`], [`decide`], [`plan`]
//! and [`report`]. Each uses only those before it.

pub use bailiwick_decide::{self as decide, authority, catalogue};
pub use bailiwick_model::{self as model, limits};
pub use bailiwick_plan as plan;
pub use bailiwick_report as report;

// Shorter paths for the modules that other crates use most.
pub use decide::index;
pub use model::{
    access, action_resource, action_table, audit_retention, codec, command, condition, credential,
    directory, effects, erasure, exclusion, follower, group_sets, ids, intent, issuer, labels,
    matrix_cells, modules, moment, mutation, name, object, outcome, path, people, permission,
    place, platform, proposal, provider_session, reach, reassignment, review, schedule, scopes,
    sign_in, state, temporary_places, tree, trial, version,
};
pub use plan::execute;
pub use report::{
    audit, compare, document, entitlements, explain, impact, lint, preview, risk, selector,
    suggest, usage, whoami,
};
