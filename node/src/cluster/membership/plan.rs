//! The rules for membership changes. Each is a pure function of the leader's view of the cluster,
//! and returns a plan or an error with a suggested fix. `execute` carries out the plan.
//!
//! Node IDs are never reused: a node that returned under an old ID with an empty disk would have
//! forgotten its votes and the entries that it acknowledged.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use bailiwick_policy::state::State;
use bailiwick_rpc::api::{ApiError, ClusterVersion, MemberChange, MemberSets};
use bailiwick_storage::PeerNode;

use super::quorum_text;
use crate::config::address;

/// A node counts as reachable if it responded within this time: ten heartbeats.
const REACHABLE_WITHIN_MS: u64 = 1_000;
/// Maximum number of log entries that a node can lag and still be promoted or made the leader.
///
/// A second or two of a busy log.
// limits.md: node
pub(super) const LAG_MAX: u64 = 5_000;
/// Lags that differ by at most this many entries count as equal: under load, they differ by the
/// entries in flight.
const LAG_TOLERANCE: u64 = 100;

/// The cluster as its leader sees it.
#[derive(Clone, Debug, Default)]
pub struct MembershipState {
    /// The leader's node ID.
    pub leader: u64,
    /// The voters' node IDs.
    pub voters: BTreeSet<u64>,
    /// The addresses of every member.
    pub nodes: BTreeMap<u64, PeerNode>,
    /// The IDs of removed nodes.
    pub retired: BTreeSet<u64>,
    /// Milliseconds since each node last responded. Nodes that never responded are absent.
    pub last_contact_ms: BTreeMap<u64, u64>,
    /// How many entries each node lags. Nodes with an unknown lag are absent.
    pub lag: BTreeMap<u64, u64>,
    /// The newest cluster version that each node supports. Nodes that never connected are absent.
    pub newest_version: BTreeMap<u64, ClusterVersion>,
}

/// The action that carries out a membership change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step {
    /// The cluster is already in the requested state.
    Nothing,
    /// Add a learner.
    Add(PeerNode),
    /// Correct the address of a learner that never responded, by removing and re-adding it.
    Correct(PeerNode),
    /// Promote a learner to voter.
    Promote,
    /// Remove a learner.
    RemoveLearner,
    /// Remove a voter other than the leader.
    RemoveVoter,
    /// Transfer leadership, so that the new leader can remove the current one.
    RemoveLeader {
        /// The new leader.
        to: u64,
    },
    /// Transfer leadership.
    Transfer,
}

/// A step and its effect on the cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Plan {
    /// The action to take.
    pub step: Step,
    /// The affected node. For a transfer, the new leader.
    pub node: u64,
    /// The members before the change.
    pub before: MemberSets,
    /// The members after the change.
    pub after: MemberSets,
    /// A description of the effect for the operator.
    pub lines: Vec<String>,
}

impl MembershipState {
    pub(super) fn is_reachable(&self, node: u64) -> bool {
        node == self.leader
            || self.last_contact_ms.get(&node).is_some_and(|ms| *ms <= REACHABLE_WITHIN_MS)
    }

    /// Whether the node has ever responded to this leader.
    fn has_ever_responded(&self, node: u64) -> bool {
        self.last_contact_ms.contains_key(&node) || self.lag.contains_key(&node)
    }

    /// Why the node is unreachable or not caught up, if it is either.
    pub(super) fn lag_reason(&self, node: u64) -> Option<String> {
        match (self.is_reachable(node), self.last_contact_ms.get(&node), self.lag.get(&node)) {
            (true, _, Some(lag)) if *lag <= LAG_MAX => None,
            (true, _, Some(lag)) => {
                Some(format!("is {lag} log entries behind (the limit is {LAG_MAX})"))
            }
            (true, _, None) => Some("has not reported its replication progress yet".to_owned()),
            (false, Some(ms), _) => {
                Some(format!("last responded {}.{} s ago", ms / 1_000, ms % 1_000 / 100))
            }
            (false, None, _) => Some("has not responded yet".to_owned()),
        }
    }

    /// The caught-up voter with the least lag, excluding the leader. Among equally up-to-date
    /// voters it prefers the newest build, which a rolling upgrade does not restart again.
    pub(super) fn successor(&self) -> Option<u64> {
        let candidates = self
            .voters
            .iter()
            .copied()
            .filter(|id| *id != self.leader && self.lag_reason(*id).is_none());

        let lag = |id: &u64| self.lag.get(id).copied().unwrap_or(u64::MAX);
        let least = candidates.clone().map(|id| lag(&id)).min()?;
        candidates
            .filter(|id| lag(id) - least <= LAG_TOLERANCE)
            .min_by_key(|id| (Reverse(self.newest_version.get(id)), lag(id)))
    }

    pub(super) fn sets(&self) -> MemberSets {
        sets_of(&self.voters, self.nodes.keys().copied())
    }

    /// The names of those voters that are unreachable, such as `node 3`.
    pub(super) fn unreachable_names(&self, voters: &BTreeSet<u64>) -> Vec<String> {
        voters.iter().filter(|id| !self.is_reachable(**id)).map(|id| format!("node {id}")).collect()
    }

    /// A warning if some of these voters are unreachable, which reduces the fault tolerance.
    fn unreachable_warning(&self, voters: &BTreeSet<u64>) -> Option<String> {
        let unreachable = self.unreachable_names(voters);
        let verb = match unreachable.len() {
            0 => return None,
            1 => "is",
            _ => "are",
        };
        Some(format!(
            "{} {verb} currently unreachable, which counts towards the tolerated failures",
            unreachable.join(" and ")
        ))
    }

    /// Requires that a majority of these voters is reachable.
    fn ensure_quorum(&self, voters: &BTreeSet<u64>) -> Result<(), ApiError> {
        let unreachable = self.unreachable_names(voters);
        let reachable = voters.len() - unreachable.len();
        if reachable >= majority(voters.len()) {
            return Ok(());
        }

        let message = format!(
            "no quorum: {reachable} of the {} responded within a second, and the quorum is {}; \
             start {} first, or remove any node that is permanently lost",
            quorum_text::voters(voters.len()),
            majority(voters.len()),
            unreachable.join(" and "),
        );
        Err(ApiError::new(ApiError::QUORUM_AT_RISK, message))
    }

    /// Requires a quorum of both the old and the new voters. A new voter that is reachable but lags
    /// does not count: no change could commit until it caught up.
    fn ensure_joint_quorum(&self, after: &BTreeSet<u64>) -> Result<(), ApiError> {
        self.ensure_quorum(&self.voters)?;
        self.ensure_quorum(after)?;

        let lagging = self.describe_lagging(after);
        if after.len() - lagging.len() >= majority(after.len()) {
            return Ok(());
        }
        let message = format!(
            "the cluster could not commit writes after this change, because {}: wait for a node \
             to catch up",
            lagging.join(" and ")
        );
        Err(ApiError::new(ApiError::VOTER_BEHIND, message))
    }

    /// Describes each of these voters that is unreachable or not caught up.
    fn describe_lagging(&self, voters: &BTreeSet<u64>) -> Vec<String> {
        let others = voters.iter().filter(|id| **id != self.leader);
        others
            .filter_map(|id| self.lag_reason(*id).map(|reason| format!("node {id} {reason}")))
            .collect()
    }

    pub(super) fn not_a_member(&self, id: u64) -> ApiError {
        if self.retired.contains(&id) {
            let message = format!(
                "node {id} was removed, and node IDs cannot be reused: give the new node a \
                 different ID"
            );
            return ApiError::new(ApiError::NODE_RETIRED, message);
        }

        let message = format!(
            "node {id} is not a member of the cluster: add it with `bailiwick cluster add {id} \
             --peer HOST:PORT --client HOST:PORT`"
        );
        ApiError::new(ApiError::NODE_UNKNOWN, message)
    }
}

/// The IDs of removed nodes.
pub fn retired(state: &State) -> BTreeSet<u64> {
    state
        .cluster
        .as_ref()
        .map(|cluster| cluster.retired_nodes.iter().copied().collect())
        .unwrap_or_default()
}

fn sets_of(voters: &BTreeSet<u64>, nodes: impl Iterator<Item = u64>) -> MemberSets {
    MemberSets {
        voters: voters.iter().copied().collect(),
        learners: nodes.filter(|id| !voters.contains(id)).collect(),
    }
}

/// The quorum size for a number of voters.
pub(super) fn majority(voters: usize) -> usize {
    voters / 2 + 1
}

/// Validates a change against the state of the cluster, and plans it.
pub fn plan(state: &MembershipState, change: &MemberChange) -> Result<Plan, ApiError> {
    match change {
        MemberChange::Add { id, peer, client } => {
            add(state, *id, PeerNode { peer: peer.clone(), client: client.clone() })
        }
        MemberChange::Promote { id } => promote(state, *id),
        MemberChange::Remove { id } => remove(state, *id),
        MemberChange::Transfer { to } => transfer(state, *to),
    }
}

fn unchanged(state: &MembershipState, node: u64, line: String) -> Plan {
    Plan { step: Step::Nothing, node, before: state.sets(), after: state.sets(), lines: vec![line] }
}

fn add(state: &MembershipState, id: u64, node: PeerNode) -> Result<Plan, ApiError> {
    if id == 0 {
        return Err(ApiError::new(ApiError::BAD_REQUEST, "invalid node ID 0: node IDs start at 1"));
    }
    if state.retired.contains(&id) {
        return Err(state.not_a_member(id));
    }
    ensure_valid_addresses(state, id, &node)?;

    let known = state.nodes.get(&id);
    if let Some(known) = known {
        let is_voter = state.voters.contains(&id);
        if !is_voter && *known == node {
            let line =
                format!("node {id} is already a learner at {}: nothing to change", node.peer);
            return Ok(unchanged(state, id, line));
        }

        // A learner that never responded has received nothing, and its address may be a mistake.
        if is_voter || state.has_ever_responded(id) {
            let role = if is_voter { "voter" } else { "learner" };
            let message = format!(
                "node {id} is already a {role} at {known}: give the new node a different ID, or \
                 remove the existing node permanently"
            );
            return Err(ApiError::new(ApiError::NODE_KNOWN, message));
        }
    }

    ensure_unused_addresses(state, id, &node)?;
    state.ensure_quorum(&state.voters)?;

    let mut lines = vec![
        format!(
            "{} (unchanged): node {id} joins as a learner, which replicates the log and serves \
             checks but does not vote",
            quorum_text::quorum(state.voters.len())
        ),
        format!("once it has caught up, make it a voter with `bailiwick cluster promote {id}`"),
    ];
    let step = match known {
        None => Step::Add(node),
        Some(known) => {
            lines.push(format!(
                "the node never responded at {known}, so its address changes to {node}"
            ));
            Step::Correct(node)
        }
    };

    let members: BTreeSet<u64> = state.nodes.keys().copied().chain([id]).collect();
    let after = sets_of(&state.voters, members.into_iter());
    Ok(Plan { step, node: id, before: state.sets(), after, lines })
}

/// Requires addresses that are well-formed, and usable together with those of the other members.
fn ensure_valid_addresses(
    state: &MembershipState,
    id: u64,
    node: &PeerNode,
) -> Result<(), ApiError> {
    let others = || state.nodes.iter().filter(|(other, _)| **other != id).map(|(_, node)| node);
    let peer_error = address::validate(&node.peer, others().map(|other| &*other.peer));
    let client_error = address::validate(&node.client, others().map(|other| &*other.client));

    match peer_error.or(client_error) {
        Some(message) => Err(ApiError::new(ApiError::BAD_REQUEST, message)),
        None => Ok(()),
    }
}

/// Requires two different addresses, neither of which another member uses for any listener.
fn ensure_unused_addresses(
    state: &MembershipState,
    id: u64,
    node: &PeerNode,
) -> Result<(), ApiError> {
    for address in [&node.peer, &node.client] {
        for (other_id, other) in &state.nodes {
            if *other_id != id && (other.peer == *address || other.client == *address) {
                let message = format!(
                    "address `{address}` is already used by node {other_id}: each node needs its \
                     own addresses"
                );
                return Err(ApiError::new(ApiError::ADDRESS_TAKEN, message));
            }
        }
    }

    if node.peer == node.client {
        let message = format!(
            "the peer and client addresses are both `{}`: use two different ports",
            node.peer
        );
        return Err(ApiError::new(ApiError::ADDRESS_TAKEN, message));
    }
    Ok(())
}

fn promote(state: &MembershipState, id: u64) -> Result<Plan, ApiError> {
    if !state.nodes.contains_key(&id) || state.retired.contains(&id) {
        return Err(state.not_a_member(id));
    }
    if state.voters.contains(&id) {
        let line = format!("node {id} is already a voter: nothing to change");
        return Ok(unchanged(state, id, line));
    }

    if let Some(reason) = state.lag_reason(id) {
        let message = format!(
            "node {id} {reason}: check that it is running, wait for it to catch up, and retry"
        );
        return Err(ApiError::new(ApiError::LEARNER_BEHIND, message));
    }
    let voters: BTreeSet<u64> = state.voters.iter().copied().chain([id]).collect();
    state.ensure_joint_quorum(&voters)?;

    let mut lines = quorum_text::effect(state.voters.len(), voters.len());
    lines.extend(state.unreachable_warning(&voters));

    let after = sets_of(&voters, state.nodes.keys().copied());
    Ok(Plan { step: Step::Promote, node: id, before: state.sets(), after, lines })
}

fn remove(state: &MembershipState, id: u64) -> Result<Plan, ApiError> {
    // A retired node that is still a member is left from an interrupted removal, which continues.
    if !state.nodes.contains_key(&id) {
        return if state.retired.contains(&id) {
            Ok(unchanged(state, id, format!("node {id} was already removed: nothing to change")))
        } else {
            Err(state.not_a_member(id))
        };
    }

    let voters: BTreeSet<u64> = state.voters.iter().copied().filter(|voter| *voter != id).collect();
    if voters.is_empty() {
        return Err(only_voter(id));
    }
    state.ensure_joint_quorum(&voters)?;

    let mut lines = Vec::new();
    let step = if !state.voters.contains(&id) {
        let quorum = quorum_text::quorum(voters.len());
        lines.push(format!("{quorum} (unchanged): node {id} is not a voter"));
        Step::RemoveLearner
    } else if id == state.leader {
        let to = state.successor().ok_or_else(|| no_successor(state))?;
        lines.push(format!("node {id} is the leader: leadership moves to node {to} first"));
        lines.extend(quorum_text::effect(state.voters.len(), voters.len()));
        Step::RemoveLeader { to }
    } else {
        lines.extend(quorum_text::effect(state.voters.len(), voters.len()));
        Step::RemoveVoter
    };
    lines.extend(state.unreachable_warning(&voters));
    lines.push(format!("node {id} stops serving checks, and its ID cannot be reused"));

    let after = sets_of(&voters, state.nodes.keys().copied().filter(|node| *node != id));
    Ok(Plan { step, node: id, before: state.sets(), after, lines })
}

fn transfer(state: &MembershipState, to: Option<u64>) -> Result<Plan, ApiError> {
    let to = match to {
        Some(to) if to == state.leader => {
            let line = format!("node {to} is already the leader: nothing to change");
            return Ok(unchanged(state, to, line));
        }
        Some(to) => {
            ensure_can_lead(state, to)?;
            to
        }
        None if state.voters.len() < 2 => return Err(only_voter(state.leader)),
        None => state.successor().ok_or_else(|| no_successor(state))?,
    };
    state.ensure_quorum(&state.voters)?;

    let lines = vec![
        format!(
            "leadership: node {} → node {to}; writes pause during the transfer, checks continue",
            state.leader
        ),
        format!("{} (unchanged)", quorum_text::quorum(state.voters.len())),
    ];
    Ok(Plan { step: Step::Transfer, node: to, before: state.sets(), after: state.sets(), lines })
}

/// Requires a voter that is reachable and caught up.
fn ensure_can_lead(state: &MembershipState, id: u64) -> Result<(), ApiError> {
    if state.voters.contains(&id) {
        let Some(reason) = state.lag_reason(id) else { return Ok(()) };
        let message =
            format!("node {id} {reason}: wait for it to catch up, or choose another voter");
        return Err(ApiError::new(ApiError::VOTER_BEHIND, message));
    }

    if state.nodes.contains_key(&id) {
        let message = format!(
            "node {id} is a learner, and only a voter can be the leader: run `bailiwick cluster \
             promote {id}` first"
        );
        return Err(ApiError::new(ApiError::NOT_VOTER, message));
    }
    Err(state.not_a_member(id))
}

fn only_voter(id: u64) -> ApiError {
    let message = format!("node {id} is the only voter: promote another node first");
    ApiError::new(ApiError::LAST_VOTER, message)
}

fn no_successor(state: &MembershipState) -> ApiError {
    let reasons = state.describe_lagging(&state.voters).join("; ");
    ApiError::new(
        ApiError::VOTER_BEHIND,
        format!("no other voter can become the leader ({reasons}): wait for one to catch up"),
    )
}
