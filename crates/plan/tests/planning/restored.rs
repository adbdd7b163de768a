//! A cluster that was restored from a backup.

use bailiwick_decide::authority::visibility::Viewer;
use bailiwick_fixtures::world::*;
use bailiwick_model::command::{Actor, Command};
use bailiwick_model::object::{CredentialKind, Secret};
use bailiwick_model::outcome::RejectionCode;

fn restore(
    world: &mut World,
    incarnation: u64,
    retired_nodes: &[u64],
    operator: Option<Secret>,
) -> (u64, Vec<u64>) {
    world.ok_as(
        Actor::System,
        Command::RestoreCluster { incarnation, retired_nodes: retired_nodes.to_vec(), operator },
    );
    let cluster = world.state.cluster.as_ref().expect("a cluster");
    (cluster.incarnation, cluster.retired_nodes.clone())
}

#[test]
fn each_restoration_is_another_incarnation_whatever_the_clock_says() {
    let mut world = World::acme();
    world.ok(Command::RetireNode { node: 9 });
    assert_eq!(restore(&mut world, 1_000, &[3, 2, 3], None), (1_000, vec![2, 3]));
    assert_eq!(restore(&mut world, 1_000, &[], None), (1_001, vec![]));
    assert_eq!(restore(&mut world, 7, &[], None), (1_002, vec![]));
    let mut empty = World::empty();
    let refused = empty.rejection_as(
        Actor::System,
        Command::RestoreCluster { incarnation: 2, retired_nodes: Vec::new(), operator: None },
    );
    assert_eq!(refused.code, RejectionCode::ClusterUninitialised);
}

#[test]
fn an_operator_is_let_in_once() {
    let mut world = World::acme();
    let operators = |world: &World| world.state.credentials.len();
    let before = operators(&world);
    restore(&mut world, 2, &[], Some(secret(1)));
    assert_eq!(operators(&world), before, "the first operator is known");
    for _again in 0..2 {
        restore(&mut world, 3, &[], Some(secret(200)));
        assert_eq!(operators(&world), before + 1);
    }
    let new = Viewer::of_secret(&world.state, &secret(200)).expect("let in");
    world.ok_as(Actor::Credential(new.credential), create_org("gamma"));
}

/// The token stands in a file of whoever restores the cluster. It must let in, also if it had been
/// revoked.
#[test]
fn a_revoked_operator_is_let_in_again_by_a_restoration() {
    let mut world = World::acme();
    world.ok(credential("spare", CredentialKind::Operator, 201));
    world.ok(revoke("spare"));
    assert_eq!(Viewer::of_secret(&world.state, &secret(201)), None);
    restore(&mut world, 2, &[], Some(secret(201)));
    let new = Viewer::of_secret(&world.state, &secret(201)).expect("let in");
    assert_eq!(new.credential, id("operator-2"));
}
