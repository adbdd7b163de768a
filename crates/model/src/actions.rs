//! Actions, and the rules, action tables and conditions that permit them.

pub mod access_rule;
pub mod action_resource;
pub mod action_table;
pub mod action_table_lint;
pub mod alternatives;
pub mod ceiling;
pub mod condition;
pub mod entity_action;
pub mod held_rules;
pub mod hours;
pub mod local_limits;
pub mod rule_lint;
mod rule_tests;
