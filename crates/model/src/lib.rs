//! The objects of the policy, the commands that change them, and the state that holds them. The
//! rules are in `bailiwick-plan` and `bailiwick-decide`.
//!
//! Read in this order: `ids`, `name`, `access`, `path`, `place`, `object` and `stored` define what
//! exists; `mutation` defines the requests, `outcome` their results, and `state` the data that they
//! change. `codec` converts between these types and the released encodings. `request` and
//! `report` define what clients ask and receive.

pub mod access;
#[doc(hidden)]
pub mod access_rule;
#[doc(hidden)]
pub mod action_resource;
pub mod action_table;
#[doc(hidden)]
pub mod action_table_lint;
pub mod admin_module;
#[doc(hidden)]
pub mod alternatives;
#[doc(hidden)]
pub mod audit_retention;
pub mod bundles;
pub mod cell;
#[doc(hidden)]
pub mod codec;
pub mod command;
#[doc(hidden)]
pub mod condition;
pub mod credential;
pub mod directory;
pub mod effects;
#[doc(hidden)]
pub mod entity_action;
pub mod erasure;
#[doc(hidden)]
pub mod exclusion;
#[doc(hidden)]
pub mod follower;
pub mod group_sets;
pub mod held_rules;
#[doc(hidden)]
pub mod hours;
pub mod ids;
#[doc(hidden)]
pub mod intent;
pub mod issuer;
pub mod labels;
pub mod limits;
#[doc(hidden)]
pub mod memberships;
#[doc(hidden)]
pub mod modules;
pub mod moment;
#[doc(hidden)]
pub mod mutation;
pub mod name;
#[doc(hidden)]
pub mod not_found;
pub mod object;
pub mod outcome;
pub mod path;
pub mod people;
pub mod permission;
pub mod place;
#[doc(hidden)]
pub mod place_set;
pub mod platform;
pub mod proposal;
#[doc(hidden)]
pub mod provider_session;
pub mod reach;
pub mod reassignment;
#[doc(hidden)]
pub mod relations;
pub mod report;
pub mod request;
pub mod review;
#[doc(hidden)]
pub mod right;
#[doc(hidden)]
pub mod rule_lint;
mod rule_tests;
pub mod schedule;
pub mod scopes;
pub mod selector;
pub mod sign_in;
pub mod state;
#[doc(hidden)]
pub mod stored;
pub mod temporary_places;
pub mod tree;
pub mod version;

pub use codec::released::{attachment, record};
