//! Tests of the membership rules: a cluster state, a change, and the resulting plan or error.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_rpc::api::{ClusterVersion, MemberChange};

use super::plan::*;
use super::*;

fn node(id: u64) -> PeerNode {
    PeerNode { peer: format!("10.0.0.{id}:7400"), client: format!("10.0.0.{id}:7410") }
}

/// Node 1 is the leader, and every node is reachable and caught up.
fn cluster(voters: &[u64], learners: &[u64]) -> MembershipState {
    let all = || voters.iter().chain(learners).copied();
    MembershipState {
        leader: 1,
        voters: voters.iter().copied().collect(),
        nodes: all().map(|id| (id, node(id))).collect(),
        retired: BTreeSet::from([9]),
        last_contact_ms: all().map(|id| (id, 80)).collect(),
        lag: all().map(|id| (id, 0)).collect(),
        newest_version: BTreeMap::new(),
    }
}

fn add(id: u64) -> MemberChange {
    MemberChange::Add { id, peer: node(id).peer, client: node(id).client }
}

fn expect_plan(state: &MembershipState, change: MemberChange) -> Plan {
    plan(state, &change).unwrap_or_else(|error| panic!("{change:?}: {error}"))
}

#[track_caller]
fn assert_rejected(state: &MembershipState, change: MemberChange, code: &str, fragment: &str) {
    let error = plan(state, &change).expect_err("a rejection");
    assert_eq!(error.code, code, "{error}");
    assert!(error.message.contains(fragment), "{error}");
}

#[test]
fn a_node_joins_as_a_learner_without_changing_the_quorum() {
    let plan = expect_plan(&cluster(&[1, 2, 3], &[]), add(4));
    assert_eq!(plan.step, Step::Add(node(4)));
    assert_eq!((plan.after.voters, plan.after.learners), (vec![1, 2, 3], vec![4]));
    assert_eq!(
        plan.lines.first().map(String::as_str),
        Some(
            "3 voters, quorum 2 (unchanged): node 4 joins as a learner, which replicates the log \
             and serves checks but does not vote"
        )
    );
}

#[test]
fn ids_and_addresses_must_be_valid_and_unique() {
    let three = cluster(&[1, 2, 3], &[]);
    assert_rejected(&three, add(9), "node_retired", "give the new node a different ID");
    assert_rejected(&three, add(2), "node_known", "a different ID");
    assert_rejected(&three, add(0), "bad_request", "start at 1");
    let at = |peer: &str, client: &str| MemberChange::Add {
        id: 4,
        peer: peer.into(),
        client: client.into(),
    };
    assert_rejected(
        &three,
        at("10.0.0.2:7400", "10.0.0.4:7410"),
        "address_taken",
        "used by node 2",
    );
    assert_rejected(
        &three,
        at("10.0.0.4:7400", "10.0.0.3:7400"),
        "address_taken",
        "used by node 3",
    );
    assert_rejected(
        &three,
        at("10.0.0.4:7400", "10.0.0.4:7400"),
        "address_taken",
        "two different ports",
    );
    assert_rejected(&three, at("10.0.0.4", "10.0.0.4:7410"), "bad_request", "HOST:PORT");
    assert_rejected(
        &three,
        at("localhost:7400", "10.0.0.4:7410"),
        "bad_request",
        "is a loopback address",
    );
    assert_rejected(
        &three,
        at("10.0.0.4:7400", "0.0.0.0:7410"),
        "bad_request",
        "is a wildcard address",
    );
}

#[test]
fn a_moved_member_frees_its_old_address_and_holds_its_new_one() {
    let mut state = cluster(&[1, 2, 3], &[]);
    let moved = InitialMember {
        name: None,
        id: Some(2),
        peer: "10.0.0.22:7400".to_owned(),
        client: "10.0.0.22:7410".to_owned(),
    };
    for (id, node) in &mut state.nodes {
        *node = current_address(std::slice::from_ref(&moved), *id, node);
    }
    let at = |host: &str| MemberChange::Add {
        id: 4,
        peer: format!("{host}:7400"),
        client: format!("{host}:7410"),
    };
    assert_eq!(expect_plan(&state, at("10.0.0.2")).step, Step::Add(node(2)));
    assert_rejected(&state, at("10.0.0.22"), "address_taken", "used by node 2");
    assert_rejected(&state, at("10.0.0.3"), "address_taken", "used by node 3");
}

#[test]
fn a_change_already_in_effect_is_a_no_op() {
    let state = cluster(&[1, 2, 3], &[4]);
    for change in [
        add(4),
        MemberChange::Promote { id: 2 },
        MemberChange::Remove { id: 9 },
        MemberChange::Transfer { to: Some(1) },
    ] {
        let plan = expect_plan(&state, change);
        assert_eq!((&plan.step, &plan.before), (&Step::Nothing, &plan.after), "{plan:?}");
        assert!(plan.lines.iter().any(|line| line.contains("nothing to change")), "{plan:?}");
    }
    let mut moved = add(4);
    if let MemberChange::Add { peer, .. } = &mut moved {
        *peer = "10.0.0.44:7400".to_owned();
    }
    assert_rejected(&state, moved, "node_known", "learner at 10.0.0.4:7400");
}

#[test]
fn a_learner_that_never_responded_can_change_its_address() {
    let mut state = cluster(&[1, 2, 3], &[4]);
    let at = |peer: &str| MemberChange::Add { id: 4, peer: peer.into(), client: node(4).client };
    assert_rejected(&state, at("10.0.0.4:7401"), "node_known", "learner at 10.0.0.4:7400");
    state.last_contact_ms.remove(&4);
    state.lag.remove(&4);
    let plan = expect_plan(&state, at("10.0.0.4:7401"));
    assert_eq!(plan.step, Step::Correct(PeerNode { peer: "10.0.0.4:7401".into(), ..node(4) }));
    assert_eq!(plan.before, plan.after);
    assert!(
        plan.lines.iter().any(|line| line.contains("never responded at 10.0.0.4:7400")),
        "{plan:?}"
    );
    assert_rejected(&state, at("10.0.0.2:7400"), "address_taken", "used by node 2");
    assert_rejected(
        &state,
        MemberChange::Add { id: 2, peer: "10.0.0.22:7400".into(), client: node(2).client },
        "node_known",
        "voter",
    );
}

#[test]
fn a_learner_is_promoted_once_reachable_and_caught_up() {
    let mut state = cluster(&[1, 2, 3], &[4]);
    let plan = expect_plan(&state, MemberChange::Promote { id: 4 });
    assert_eq!(
        (plan.step, plan.after.voters, plan.after.learners),
        (Step::Promote, vec![1, 2, 3, 4], vec![])
    );
    assert_eq!(
        plan.lines,
        [
            "3 voters, quorum 2 → 4 voters, quorum 3; tolerates 1 failure (unchanged)",
            "an even number of voters adds no fault tolerance: 4 voters tolerate 1 failure, the \
             same as 3",
        ]
    );
    state.lag.insert(4, LAG_MAX + 1);
    assert_rejected(
        &state,
        MemberChange::Promote { id: 4 },
        "learner_behind",
        "is 5001 log entries behind",
    );
    state.lag.insert(4, LAG_MAX);
    state.last_contact_ms.insert(4, 2_300);
    assert_rejected(
        &state,
        MemberChange::Promote { id: 4 },
        "learner_behind",
        "last responded 2.3 s ago",
    );
    state.last_contact_ms.remove(&4);
    assert_rejected(
        &state,
        MemberChange::Promote { id: 4 },
        "learner_behind",
        "has not responded yet",
    );
    assert_rejected(
        &state,
        MemberChange::Promote { id: 7 },
        "node_unknown",
        "bailiwick cluster add 7",
    );
    assert_rejected(&state, MemberChange::Promote { id: 9 }, "node_retired", "a different ID");
}

#[test]
fn a_learner_being_removed_cannot_be_promoted() {
    let mut state = cluster(&[1, 2, 3], &[4]);
    state.retired.insert(4);
    assert_rejected(&state, MemberChange::Promote { id: 4 }, "node_retired", "cannot be reused");
    assert_eq!(expect_plan(&state, MemberChange::Remove { id: 4 }).step, Step::RemoveLearner);
}

#[test]
fn a_majority_must_be_reachable_before_and_after_a_change() {
    let mut state = cluster(&[1, 2, 3], &[4]);
    state.last_contact_ms.insert(3, 1_500);
    // The unreachable voter can be removed, and a reachable learner can replace it.
    assert_eq!(expect_plan(&state, MemberChange::Remove { id: 3 }).step, Step::RemoveVoter);
    let promoted = expect_plan(&state, MemberChange::Promote { id: 4 });
    assert_eq!(promoted.step, Step::Promote);
    assert_eq!(
        promoted.lines.last().map(String::as_str),
        Some("node 3 is currently unreachable, which counts towards the tolerated failures")
    );
    // A reachable voter cannot be removed: only one of the remaining two would be reachable.
    assert_rejected(&state, MemberChange::Remove { id: 2 }, "quorum_at_risk", "start node 3 first");
    state.last_contact_ms.insert(2, 1_500);
    for change in [
        add(5),
        MemberChange::Promote { id: 4 },
        MemberChange::Remove { id: 3 },
        MemberChange::Transfer { to: None },
    ] {
        let error = plan(&state, &change).expect_err("a rejection");
        assert!(
            ["quorum_at_risk", "voter_behind"].contains(&error.code.as_str()),
            "{change:?}: {error}"
        );
    }
}

#[test]
fn a_voter_cannot_be_removed_while_the_others_lag() {
    let mut state = cluster(&[1, 2, 3], &[4]);
    state.lag.insert(2, LAG_MAX + 1);
    assert_rejected(
        &state,
        MemberChange::Remove { id: 3 },
        "voter_behind",
        "node 2 is 5001 log entries behind",
    );
    assert_eq!(expect_plan(&state, MemberChange::Remove { id: 2 }).step, Step::RemoveVoter);
    assert_eq!(expect_plan(&state, MemberChange::Promote { id: 4 }).step, Step::Promote);
    let mut five = cluster(&[1, 2, 3, 4, 5], &[]);
    five.lag.insert(2, LAG_MAX + 1);
    assert_eq!(expect_plan(&five, MemberChange::Remove { id: 3 }).step, Step::RemoveVoter);
}

#[test]
fn the_last_voter_cannot_be_removed() {
    let state = cluster(&[1], &[4]);
    assert_rejected(
        &state,
        MemberChange::Remove { id: 1 },
        "last_voter",
        "promote another node first",
    );
    assert_rejected(
        &state,
        MemberChange::Transfer { to: None },
        "last_voter",
        "promote another node first",
    );
    assert_eq!(expect_plan(&state, MemberChange::Promote { id: 4 }).after.voters, [1, 4]);
}

#[test]
fn removing_the_leader_first_transfers_to_the_most_caught_up_voter() {
    let mut state = cluster(&[1, 2, 3], &[4]);
    state.lag = BTreeMap::from([(1, 0), (2, 12), (3, 4), (4, 0)]);
    let plan = expect_plan(&state, MemberChange::Remove { id: 1 });
    assert_eq!((plan.step, plan.after.voters), (Step::RemoveLeader { to: 3 }, vec![2, 3]));
    assert!(
        plan.lines.contains(
            &"3 voters, quorum 2 → 2 voters, quorum 2; tolerates no failures (previously \
             1 failure)"
                .to_owned()
        ),
        "{:?}",
        plan.lines
    );
    state.lag.insert(2, LAG_MAX + 1);
    state.lag.remove(&3);
    assert_rejected(
        &state,
        MemberChange::Remove { id: 1 },
        "voter_behind",
        "node 3 has not reported",
    );
}

#[test]
fn leadership_transfers_only_to_caught_up_voters() {
    let mut state = cluster(&[1, 2, 3], &[4]);
    state.lag.insert(2, 3);
    let best = expect_plan(&state, MemberChange::Transfer { to: None });
    assert_eq!((best.step, best.node, &best.before), (Step::Transfer, 3, &best.after));
    assert_eq!(expect_plan(&state, MemberChange::Transfer { to: Some(2) }).node, 2);
    assert_rejected(
        &state,
        MemberChange::Transfer { to: Some(4) },
        "not_voter",
        "cluster promote 4",
    );
    assert_rejected(
        &state,
        MemberChange::Transfer { to: Some(7) },
        "node_unknown",
        "cluster add 7",
    );
    state.last_contact_ms.insert(2, 5_000);
    assert_rejected(
        &state,
        MemberChange::Transfer { to: Some(2) },
        "voter_behind",
        "last responded 5.0 s ago",
    );
}

#[test]
fn quorum_descriptions_and_alarms() {
    assert_eq!(quorum_line(0, 0), "");
    assert_eq!(quorum_line(1, 0), "1 voter, quorum 1; tolerates no failures");
    assert_eq!(quorum_line(5, 0), "5 voters, quorum 3; tolerates 2 failures");
    assert_eq!(quorum_line(5, 1), "5 voters, quorum 3, 1 unreachable; tolerates 1 failure now");
    assert_eq!(quorum_line(3, 1), "3 voters, quorum 2, 1 unreachable; tolerates no failures now");
    assert_eq!(
        quorum_line(3, 2),
        "3 voters, quorum 2, 2 unreachable: writes are unavailable until quorum is restored"
    );
    let alarm = |voters: &[u64], silent: &[u64]| {
        let mut state = cluster(voters, &[]);
        state.last_contact_ms.retain(|id, _| !silent.contains(id));
        quorum_alarm(&state).map(|alarm| alarm.message).unwrap_or_default()
    };
    assert_eq!(alarm(&[1, 2, 3], &[]), "");
    assert_eq!(
        alarm(&[1, 2, 3], &[3]),
        "quorum at risk: 1 of 3 voters unreachable (node 3); one more failure will stop writes"
    );
    assert_eq!(alarm(&[1, 2, 3, 4, 5], &[3]), "1 of 5 voters unreachable (node 3)");
    assert_eq!(
        alarm(&[1, 2, 3], &[2, 3]),
        "quorum lost: 2 of 3 voters unreachable (node 2, node 3); writes are unavailable until \
         quorum is restored"
    );
}

#[test]
fn the_successor_has_the_newest_build_among_equally_up_to_date_voters() {
    let mut state = cluster(&[1, 2, 3], &[4]);
    state.newest_version =
        [(2, 1), (3, 2), (4, 3)].map(|(id, max)| (id, ClusterVersion(max))).into();
    assert_eq!(state.successor(), Some(3));
    state.lag.insert(3, 2);
    assert_eq!(state.successor(), Some(3), "two entries are in flight");
    state.lag.insert(3, 1_000);
    assert_eq!(state.successor(), Some(2));
}
