//! The decisions of the empty member `a`, which is listed first, before `b` and `c`.

use bailiwick_rpc::api::Member;
use bailiwick_rpc::discovery::NodeDescription;

use super::decide::{Answer, EmptyNode, Obstacle, decide};

type Reply = Result<NodeDescription, String>;

fn decide_a(b: Reply, c: Reply) -> Result<u64, Obstacle> {
    decide_for(EmptyNode::Named { initial_id: 1, peer: "a" }, b, c)
}

fn decide_for(node: EmptyNode<'_>, b: Reply, c: Reply) -> Result<u64, Obstacle> {
    let answer =
        |expected_id, peer: &str, result| Answer { expected_id, peer: peer.into(), result };
    decide(node, &[answer(2, "b", b), answer(3, "c", c)])
}

fn empty() -> Reply {
    Ok(NodeDescription::default())
}

fn down() -> Reply {
    Err("down".to_owned())
}

/// A follower in a cluster of `b`, `c` and the given member at `a`.
fn follower(node: u64, at_a: Option<(u64, &str)>, used: &[u64]) -> Reply {
    let member = |(id, role): (u64, &str), peer: &str| Member {
        id,
        peer: peer.to_owned(),
        role: role.to_owned(),
        ..Member::default()
    };
    let mut members = vec![member((2, "voter"), "b"), member((3, "voter"), "c")];
    members.extend(at_a.map(|at_a| member(at_a, "a")));
    Ok(NodeDescription { node: Some(node), members, used: used.to_vec(), ..Default::default() })
}

fn leader(node: u64, at_a: Option<(u64, &str)>, used: &[u64]) -> Reply {
    follower(node, at_a, used).map(|node| NodeDescription { is_leader: true, ..node })
}

fn unreachable(count: usize) -> Result<u64, Obstacle> {
    Err(Obstacle::Unreachable(vec!["down".to_owned(); count]))
}

const FIRST: Option<(u64, &str)> = Some((1, "voter"));
const LEARNER: Option<(u64, &str)> = Some((4, "learner"));

#[test]
fn a_new_cluster_needs_an_answer_from_every_member() {
    let started = |id| Ok(NodeDescription { node: Some(id), ..NodeDescription::default() });
    assert_eq!(decide_a(empty(), empty()), Ok(1));
    assert_eq!(decide_a(started(2), empty()), Ok(1));
    assert_eq!(decide_a(empty(), down()), unreachable(1));
    assert_eq!(decide_a(down(), down()), unreachable(2));
    assert_eq!(decide_a(started(4), empty()), Err(Obstacle::StaleData));
}

#[test]
fn an_initial_id_is_free_only_if_no_voter_has_seen_its_data() {
    let lost = |has_leader| Err(Obstacle::Lost { id: 1, has_leader });
    assert_eq!(decide_a(follower(2, FIRST, &[]), empty()), Ok(1));
    assert_eq!(decide_a(leader(2, FIRST, &[3]), follower(3, FIRST, &[2])), Ok(1));
    assert_eq!(decide_a(leader(2, FIRST, &[3]), follower(3, FIRST, &[1])), lost(true));
    assert_eq!(decide_a(follower(2, FIRST, &[1]), down()), lost(false));
    assert_eq!(decide_a(follower(2, FIRST, &[3]), down()), unreachable(1));
    assert_eq!(decide_a(follower(2, FIRST, &[3]), empty()), Err(Obstacle::WitnessLost));
}

#[test]
fn a_replacement_takes_the_new_id_from_the_leader_once() {
    assert_eq!(decide_a(leader(2, None, &[1]), down()), Err(Obstacle::NotMember));
    assert_eq!(decide_a(leader(2, LEARNER, &[1]), follower(3, FIRST, &[1])), Ok(4));
    assert_eq!(decide_a(follower(2, LEARNER, &[1]), down()), Err(Obstacle::NoLeader));
    let lost = Err(Obstacle::Lost { id: 4, has_leader: true });
    assert_eq!(decide_a(leader(2, LEARNER, &[1, 4]), down()), lost);
    let promoted = Some((4, "voter"));
    assert_eq!(decide_a(leader(2, promoted, &[1]), follower(3, promoted, &[1])), lost);
}

#[test]
fn a_listed_fixed_id_follows_the_rules_of_a_name() {
    let replies = |node| {
        let members = [&[][..], &[1], &[2, 3]].map(|used| follower(node, FIRST, used));
        [down(), empty(), leader(node, FIRST, &[])].into_iter().chain(members)
    };
    let fixed = EmptyNode::Fixed { id: 1, is_listed: true };

    for b in replies(2) {
        for c in replies(3) {
            let named = decide_a(b.clone(), c.clone());
            assert_eq!(decide_for(fixed, b.clone(), c.clone()), named, "{b:?}, {c:?}");
        }
    }
}

#[test]
fn an_unlisted_fixed_id_joins_only_as_a_new_learner() {
    let decide_4 = |b, c| decide_for(EmptyNode::Fixed { id: 4, is_listed: false }, b, c);
    let lost = Err(Obstacle::Lost { id: 4, has_leader: true });

    assert_eq!(decide_4(empty(), empty()), Err(Obstacle::NotMember));
    assert_eq!(decide_4(leader(2, FIRST, &[1]), down()), Err(Obstacle::NotMember));
    assert_eq!(decide_4(follower(2, LEARNER, &[]), down()), Err(Obstacle::NoLeader));
    assert_eq!(decide_4(leader(2, LEARNER, &[]), down()), Ok(4));
    assert_eq!(decide_4(leader(2, LEARNER, &[4]), down()), lost);
    assert_eq!(decide_4(leader(2, Some((4, "voter")), &[]), down()), lost);
    assert_eq!(decide_4(leader(2, None, &[4]), down()), Err(Obstacle::IdRetired));
}
