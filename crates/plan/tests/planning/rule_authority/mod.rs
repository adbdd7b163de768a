//! Who may see and change rules, opening hours, placed memberships and `may-assign`, by every route.

mod deferred;
mod hiring;
mod loans;
mod owners;

use bailiwick_fixtures::chain::{chain, may_assign, rule};
use bailiwick_fixtures::people::{create_set, give, put_users, user_row};
use bailiwick_fixtures::world::{World, by, credential, id};
use bailiwick_model::command::{Command, PutMode, Verb};
use bailiwick_model::ids::{ObjectId, Revision};
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::{AttachmentEdit, AttachmentValue, CredentialKind, Delta};
use bailiwick_model::outcome::Code;

const DEAL: &str = "store:deal";
const NICE: &str = "store:nice";
const YORK: &str = "store:york";

/// The chain, where cashiers refund up to 50, and managers may assign that group. `pat` is a
/// standard user who administers all places and user groups.
fn world() -> World {
    let estate = ["Administration/Stores", "Administration/Places", "Administration/User groups"];
    let mut world = chain();
    for command in [
        till_rule(&[]),
        may_assign("managers", Verb::Add, &["cashiers"]),
        create_set("Estate", &estate.map(|module| (module, "VCED"))),
        put_users(PutMode::Create, vec![user_row("pat", &["org"])]),
        give("pat", "Estate", "org"),
        credential_for("pat", 60),
    ] {
        world.ok(command);
    }
    world
}

fn till_rule(more_tests: &[&str]) -> Command {
    let mut tests = vec!["resource.amount in 0..50"];
    tests.extend(more_tests);
    rule("till", "cashiers", "refund/issue", &tests)
}

fn credential_for(user: &str, byte: u8) -> Command {
    let kind = CredentialKind::User { org: id("acme"), user: id(user) };
    credential(&format!("acme-{user}"), kind, byte)
}

fn attach(target: ObjectId, value: AttachmentValue) -> Command {
    AttachmentEdit::Set { target, value }.into_command(id("acme"))
}

/// An undo that makes the changes of a command.
#[track_caller]
fn as_undo(world: &World, command: Command) -> Command {
    undo_with(world.clone().ok_row(command).changes)
}

fn undo_with(changes: Vec<Delta>) -> Command {
    Mutation::Revert { of: Revision(1), changes }.into_command()
}

fn refunds(world: &World, user: &str, store: &str) -> bool {
    world.allows(&format!("{user} refund/issue {store} resource.amount=20"))
}

#[track_caller]
fn accept(world: &mut World, user: &str, command: Command) {
    assert!(world.ok_as(by(&format!("acme-{user}")), command).changed);
}

#[track_caller]
fn refusal(world: &World, user: &str, command: Command) -> Code {
    world.clone().rejection_as(by(&format!("acme-{user}")), command).code
}
