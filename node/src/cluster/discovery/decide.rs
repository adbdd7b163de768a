//! Decides which node ID an empty node may take. No I/O.
//!
//! A node that took the ID of lost data would vote and acknowledge as if it still had that data. An
//! ID therefore counts as unused only if every node that could have seen its data denies that.

use bailiwick_rpc::api::Member;
use bailiwick_rpc::discovery::NodeDescription;

use crate::cluster::membership::Role;
use crate::config::Config;

/// How an empty node recognises itself in a membership.
#[derive(Clone, Copy)]
pub(super) enum EmptyNode<'a> {
    /// It is the member at the address of its entry, which has this ID in a new cluster.
    Named { initial_id: u64, peer: &'a str },
    /// It is the member with its configured ID, which `initial_members` may not list.
    Fixed { id: u64, is_listed: bool },
}

/// What another member has answered.
pub(super) struct Answer {
    /// The member's ID in a new cluster or, if it is not listed, in the membership that names it.
    pub expected_id: u64,
    pub peer: String,
    pub result: Result<NodeDescription, String>,
}

/// Why an empty node cannot take an ID yet.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Obstacle {
    /// These nodes must respond first. Each item is an error that names the address.
    Unreachable(Vec<String>),
    /// The member that this node would be has lost its data.
    Lost { id: u64, has_leader: bool },
    /// The cluster has no member with this node's address or fixed ID.
    NotMember,
    /// This node's fixed ID is that of a former member.
    IdRetired,
    /// Only the leader can confirm that a learner is new.
    NoLeader,
    /// Another member has lost its data, and with it the record of whether this ID was used.
    WitnessLost,
    /// No node knows of a cluster, but some have data from an earlier one.
    StaleData,
}

impl<'a> EmptyNode<'a> {
    pub fn of(config: &'a Config) -> Self {
        match (&config.name, config.own_member()) {
            (Some(_), Some((initial_id, entry))) => Self::Named { initial_id, peer: &entry.peer },
            (_, entry) => Self::Fixed { id: config.node, is_listed: entry.is_some() },
        }
    }

    pub fn is(self, member: &Member) -> bool {
        match self {
            Self::Named { peer, .. } => member.peer == peer,
            Self::Fixed { id, .. } => member.id == id,
        }
    }

    /// The node's ID in a new cluster, if it belongs to one.
    fn initial_id(self) -> Option<u64> {
        match self {
            Self::Named { initial_id, .. } => Some(initial_id),
            Self::Fixed { id, is_listed } => is_listed.then_some(id),
        }
    }
}

/// The ID that an empty node may take.
pub(super) fn decide(node: EmptyNode<'_>, answers: &[Answer]) -> Result<u64, Obstacle> {
    // Use the leader's membership if it has answered, or else that of any node that has one.
    let informed = descriptions(answers).filter(|other| !other.members.is_empty());
    let Some(view) = informed.max_by_key(|other| other.is_leader) else {
        return decide_without_cluster(node, answers);
    };
    let Some(own) = view.members.iter().find(|member| node.is(member)) else {
        return Err(match node {
            EmptyNode::Fixed { id, .. } if is_used(id, answers) => Obstacle::IdRetired,
            EmptyNode::Fixed { .. } | EmptyNode::Named { .. } => Obstacle::NotMember,
        });
    };

    // Only an initial member becomes a voter without having responded.
    if is_used(own.id, answers) || (is_voter(own) && Some(own.id) != node.initial_id()) {
        return Err(Obstacle::Lost { id: own.id, has_leader: view.is_leader });
    }
    if !is_voter(own) {
        return if view.is_leader { Ok(own.id) } else { Err(Obstacle::NoLeader) };
    }

    // The cluster has just been formed or restored, unless another voter has seen this one's data.
    ensure_witnesses(own.id, &view.members, answers)?;
    Ok(own.id)
}

/// Requires that every other voter has answered, and that none of them has lost its own data.
fn ensure_witnesses(own_id: u64, members: &[Member], answers: &[Answer]) -> Result<(), Obstacle> {
    let mut errors = Vec::new();
    for voter in members.iter().filter(|member| is_voter(member) && member.id != own_id) {
        match answers.iter().find(|answer| answer.peer == voter.peer).map(|answer| &answer.result) {
            None => errors.push(format!("`{}` is not in `initial_members`", voter.peer)),
            Some(Err(error)) => errors.push(error.clone()),
            Some(Ok(node)) if node.node != Some(voter.id) && is_used(voter.id, answers) => {
                return Err(Obstacle::WitnessLost);
            }
            Some(Ok(_)) => {}
        }
    }

    if errors.is_empty() { Ok(()) } else { Err(Obstacle::Unreachable(errors)) }
}

/// A majority is not enough to rule out a cluster: the silent member may be the only one with data.
fn decide_without_cluster(node: EmptyNode<'_>, answers: &[Answer]) -> Result<u64, Obstacle> {
    let errors: Vec<String> =
        answers.iter().filter_map(|answer| answer.result.as_ref().err().cloned()).collect();
    if !errors.is_empty() {
        return Err(Obstacle::Unreachable(errors));
    }

    let initial_id = node.initial_id().ok_or(Obstacle::NotMember)?;
    if is_used(initial_id, answers) || answers.iter().any(has_later_id) {
        return Err(Obstacle::StaleData);
    }
    Ok(initial_id)
}

/// Whether a node runs under another ID than its initial one, which only a cluster can assign.
fn has_later_id(answer: &Answer) -> bool {
    answer.result.as_ref().is_ok_and(|node| node.node.is_some_and(|id| id != answer.expected_id))
}

fn descriptions(answers: &[Answer]) -> impl Iterator<Item = &NodeDescription> {
    answers.iter().filter_map(|answer| answer.result.as_ref().ok())
}

/// Whether any node runs under this ID, has seen its data directory, or knows that it is retired.
fn is_used(id: u64, answers: &[Answer]) -> bool {
    descriptions(answers).any(|node| node.node == Some(id) || node.used.contains(&id))
}

fn is_voter(member: &Member) -> bool {
    member.role == Role::Voter.as_str()
}

impl Obstacle {
    /// What is wrong with the node that has this configuration, and what to do.
    pub fn message(&self, config: &Config) -> String {
        let (subject, argument) = match &config.name {
            Some(name) => (format!("member `{name}`"), name.clone()),
            None => (format!("node {}", config.node), config.node.to_string()),
        };
        let replace = format!("`bailiwick cluster replace {argument}`");
        let loss = |id: &u64| match config.name {
            Some(_) => format!("{subject} has lost the data of node {id}"),
            None => format!("{subject} has lost its data"),
        };

        match self {
            Self::Unreachable(errors) => format!(
                "{subject} has no data, and waits for the other members to tell whether it \
                 is new ({}): start them, or run {replace} if the cluster is running",
                errors.join("; ")
            ),
            Self::Lost { id, has_leader: true } => format!("{}: run {replace}", loss(id)),
            Self::Lost { id, has_leader: false } => format!(
                "{}: run {replace} once the cluster has a leader. If most members have lost their \
                 data, restore a backup, or run `bailiwick-node force-new-cluster` on a member \
                 that has data. If a backup was restored, stop the old nodes and move their data \
                 directories aside",
                loss(id)
            ),
            Self::NotMember => match EmptyNode::of(config) {
                EmptyNode::Fixed { .. } => format!(
                    "{subject} is not a member of the cluster yet: add it with {}",
                    config.add_command()
                ),
                // The other nodes know a new member's addresses only once they have been restarted.
                EmptyNode::Named { peer, .. } => {
                    let client = config.own_member().map_or("", |(_, entry)| &entry.client);
                    format!(
                        "`{argument}` is not a member of the cluster: run `bailiwick cluster add \
                         {argument} --peer {peer} --client {client}`, or {replace} to finish a \
                         replacement"
                    )
                }
            },
            Self::IdRetired => format!(
                "{subject} has no data, and its ID has been used before: set `node` to an unused \
                 ID, and install a certificate for it"
            ),
            Self::NoLeader => {
                format!("{subject} has been added, and joins once the cluster has a leader")
            }
            Self::WitnessLost => format!(
                "{subject} has no data, and cannot tell whether it is new, because another \
                 member has lost its data: see `bailiwick cluster status`"
            ),
            Self::StaleData => format!(
                "{subject} has no data and no member knows of a cluster, but some have \
                 belonged to one: stop all members and move their data directories aside, then \
                 start them or restore a backup"
            ),
        }
    }
}
