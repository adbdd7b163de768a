//! The objects of the policy, the commands that change them, and the state that holds them. The
//! rules are in `bailiwick-plan` and `bailiwick-decide`.
//!
//! Read in this order: `ids`, `name`, `access`, `path`, `place` and `object` define what
//! exists; `mutation` defines the requests, `outcome` their results, and `state` the data that they
//! change. `codec` converts between these types and their encodings. `request` and
//! `report` define what clients ask and receive.
//!
//! The other modules lie in a directory for each subject, and are all named from the crate's root.

mod actions;
mod apis;
pub mod audit_retention;
pub mod codec;
pub mod command;
pub mod effects;
pub mod erasure;
mod identity;
pub mod ids;
pub mod limits;
pub mod matrix_cells;
pub mod moment;
pub mod mutation;
pub mod name;
pub mod not_found;
pub mod object;
pub mod outcome;
mod places;
pub mod relations;
pub mod report;
pub mod request;
mod staff;
pub mod state;
pub mod version;
mod workflow;

pub use actions::{
    access_rule, action_resource, action_table, action_table_lint, alternatives, ceiling,
    condition, entity_action, held_rules, hours, local_limits, rule_lint,
};
pub use apis::{access, cell, method, path, platform, scopes, trial};
pub use identity::{
    credential, directory, follower, former_user, issuer, provider_session, sign_in,
};
pub use places::{labels, mentions, place, place_set, reach, selector, tree};
pub use staff::{
    admin_module, bundles, exclusion, group_sets, memberships, modules, people, permission,
    reassignment, right, temporary_places,
};
pub use workflow::{intent, proposal, review, schedule};
