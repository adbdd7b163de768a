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
#[doc(hidden)]
pub mod audit_retention;
#[doc(hidden)]
pub mod codec;
pub mod command;
pub mod effects;
pub mod erasure;
mod identity;
pub mod ids;
pub mod limits;
pub mod moment;
#[doc(hidden)]
pub mod mutation;
pub mod name;
#[doc(hidden)]
pub mod not_found;
pub mod object;
pub mod outcome;
mod places;
#[doc(hidden)]
pub mod relations;
pub mod report;
pub mod request;
mod staff;
pub mod state;
pub mod version;
mod workflow;

#[doc(hidden)]
pub use actions::{
    access_rule, action_resource, action_table_lint, alternatives, ceiling, condition,
    entity_action, hours, local_limits, rule_lint,
};
pub use actions::{action_table, held_rules};
pub use apis::{access, cell, path, platform, scopes};
pub use identity::{credential, directory, issuer, sign_in};
#[doc(hidden)]
pub use identity::{follower, provider_session};
#[doc(hidden)]
pub use places::place_set;
pub use places::{labels, place, reach, selector, tree};
pub use staff::{
    admin_module, bundles, group_sets, people, permission, reassignment, temporary_places,
};
#[doc(hidden)]
pub use staff::{exclusion, memberships, modules, right};
#[doc(hidden)]
pub use workflow::intent;
pub use workflow::{proposal, review, schedule};
