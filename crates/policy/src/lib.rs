//! The rules of Bailiwick: what a command changes, and how an access request is decided. Everything
//! here is pure: no IO, no async, no clock and no randomness. The same arguments give the same
//! answer on every replica.
//!
//! Read in the order below. Each module may use those above it and none below: a test compares
//! their imports with the table in ARCHITECTURE.md.

pub mod authority;
pub mod catalogue;
pub mod decide;
pub mod limits;
pub mod model;
pub mod plan;
pub mod report;

// Shorter paths for the modules that other crates use most.
pub use decide::index;
pub use model::{
    access, action_table, attachment, command, credential, directory, effects, erasure, group_sets,
    ids, issuer, labels, moment, name, object, outcome, path, people, permission, place, platform,
    proposal, reach, record, review, schedule, scopes, sign_in, state, temporary_places, tree,
    version,
};
#[doc(hidden)]
pub use model::{
    action_resource, audit_retention, codec, condition, exclusion, follower, intent, modules,
    mutation, provider_session, reassignment, stored,
};
pub use plan::execute;
pub use report::{
    audit, compare, document, entitlements, explain, impact, lint, preview, selector, suggest,
    usage, whoami,
};

// Second names under which releases exported some modules.
#[doc(hidden)]
pub use self::{
    authority::{rights as powers, visibility as view},
    decide::{evaluate as reference, request as decision},
    report::{list as query, what_can as whatcan, who_can as whocan},
};

#[doc(hidden)]
pub mod holdings {
    pub use crate::report::entitlements::Entitlement as Holding;
}
