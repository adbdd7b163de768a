//! Actions, and the rules, action tables and conditions that permit them.

#[doc(hidden)]
pub mod access_rule;
#[doc(hidden)]
pub mod action_resource;
pub mod action_table;
#[doc(hidden)]
pub mod action_table_lint;
#[doc(hidden)]
pub mod alternatives;
#[doc(hidden)]
pub mod ceiling;
#[doc(hidden)]
pub mod condition;
#[doc(hidden)]
pub mod entity_action;
pub mod held_rules;
#[doc(hidden)]
pub mod hours;
#[doc(hidden)]
pub mod local_limits;
#[doc(hidden)]
pub mod rule_lint;
mod rule_tests;
