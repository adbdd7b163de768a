//! A chain of stores, and constructors for commands about rules, opening hours, placed memberships
//! and `may-assign`.

mod auditors;
mod copies;
mod exclusions;
mod follower_changes;
mod hours;
mod memberships;
mod new_conditions;
mod requests;
mod restricted_groups;
mod rules;
mod sequences;
mod warnings;

use bailiwick_fixtures::chain::{
    chain, dated_hours, day, days, edit_rule, end_loan, loan, may_assign, move_store, parsed,
    remove_hours, remove_rule, rule, rule_at, rule_command, rule_except, set_rule, shop, staff,
    staff_group, staff_group_id, terms, weekly_hours,
};
use bailiwick_fixtures::people::{places, put_users, user_row};
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::{Command, Field, PutMode, Reference, Verb};
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::model::access_rule::{RuleCommand, RuleEdit, RuleTerms};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::Audience;
use bailiwick_policy::place::Bounds;

/// Executes a command that must be accepted with a warning.
#[track_caller]
fn assert_warns(world: &mut World, command: Command, text: &str) {
    let warnings = world.ok(command).warnings;
    assert!(warnings.iter().any(|warning| warning.contains(text)), "{warnings:#?}");
}

#[track_caller]
fn assert_silent(world: &mut World, command: Command) {
    let warnings = world.ok(command).warnings;
    assert!(warnings.is_empty(), "{warnings:#?}");
}

#[track_caller]
fn assert_refused(world: &mut World, command: Command, code: &str) {
    let rejection = world.rejection(command);
    assert_eq!(rejection.code_name(), code, "{rejection}");
}
