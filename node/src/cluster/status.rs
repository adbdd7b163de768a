//! Builds the status of this node, and collects that of the other members.

use std::time::Duration;

use bailiwick_pdp::freshness::millis_rounded_up;
use bailiwick_rpc::api::{ClusterStatus, Member, NodeStatus};
use bailiwick_storage::{LogId, PeerNode, content_hash};
use futures::future::join_all;

use super::consensus::Consensus;
use super::membership::{Role, current_address, quorum_alarm, quorum_line};
use super::{Alarm, AlarmKind, Cluster, certificates};
use crate::config::Config;
use crate::process;

/// How long a peer has to report its status.
const STATUS_WAIT: Duration = Duration::from_secs(1);
/// How long a peer has to report its status if it must hash its state first.
const HASH_WAIT: Duration = Duration::from_secs(30);

/// This node's status. The service layer adds the alarms and the counts of checks and writes.
pub(super) async fn node(cluster: &Cluster, hashes: bool) -> NodeStatus {
    let Cluster { config, storage, .. } = cluster;
    let metrics = cluster.consensus.metrics();
    let view = cluster.views.load();
    let membership = metrics.membership_config.membership();
    let staleness_ms = cluster.reader.staleness().map(millis_rounded_up);
    let space = storage.disk_free().ok();
    let role = cluster.membership.role();

    let mut hash = None;
    if hashes {
        let view = view.clone();
        hash = tokio::task::spawn_blocking(move || content_hash(&view.state)).await.ok();
    }

    let index = |log_id: Option<LogId>| log_id.map_or(0, |id| id.index);
    NodeStatus {
        id: config.node,
        client: client_address(config, membership.get_node(&config.node)),
        cluster: config.cluster.clone(),
        state: if role == Role::Waiting {
            "waiting".to_owned()
        } else {
            format!("{:?}", metrics.state).to_lowercase()
        },
        role: role.as_str().to_owned(),
        term: metrics.current_term,
        leader: metrics.current_leader,
        last_log: metrics.last_log_index.unwrap_or(0),
        committed: index(metrics.local_committed),
        applied: index(view.applied),
        persisted: storage.persisted().unwrap_or(0),
        snapshot: index(metrics.snapshot),
        purged: index(metrics.purged),
        revision: view.revision,
        staleness_ms,
        staleness_bound_ms: config.staleness_bound_ms,
        read_index_us: cluster.replica.freshness.round_trip_us(),
        uptime_s: cluster.started.elapsed().as_secs(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        disk_free_bytes: space.map_or(0, |space| space.free_bytes),
        resident_bytes: process::resident_bytes(),
        history_hash: hex::encode(view.state.history),
        content_hash: hash.map(hex::encode),
        members: members(&cluster.consensus),
        ..NodeStatus::default()
    }
}

/// The status of every member. One that does not reply in time is reported as unreachable.
pub(super) async fn cluster(consensus: &Consensus, own: NodeStatus, hashes: bool) -> ClusterStatus {
    let wait = if hashes { HASH_WAIT } else { STATUS_WAIT };
    let mut requests = Vec::new();
    for member in own.members.iter().filter(|member| member.id != own.id) {
        requests.push(async move {
            let status = consensus.status_of((member.id, &member.peer), hashes, wait).await;
            status.unwrap_or_else(|error| NodeStatus {
                id: member.id,
                client: member.client.clone(),
                role: member.role.clone(),
                state: if error.is_foreign() { NodeStatus::FOREIGN } else { "unreachable" }
                    .to_owned(),
                error: Some(error.to_string()),
                ..NodeStatus::default()
            })
        });
    }
    let mut nodes = join_all(requests).await;

    // A removed node knows only who the voters used to be.
    let is_voter = |member: &&Member| {
        member.role == Role::Voter.as_str() && own.role != Role::Removed.as_str()
    };
    let voters: Vec<u64> = own.members.iter().filter(is_voter).map(|member| member.id).collect();

    nodes.push(own);
    nodes.sort_by_key(|node| node.id);

    let unreachable = nodes.iter().filter(|node| voters.contains(&node.id) && node.error.is_some());
    let quorum = quorum_line(voters.len(), unreachable.count());

    ClusterStatus { answered_by: consensus.id, nodes, quorum }
}

/// Whether this node knows a leader that has recently confirmed its quorum. Raft keeps naming the
/// last leader until another is elected, which never happens without a quorum.
pub(super) fn has_leader(cluster: &Cluster) -> bool {
    let Config { freshness_interval_ms, raft, .. } = &*cluster.config;
    let silence_max = Duration::from_millis(*freshness_interval_ms)
        + 2 * Duration::from_millis(raft.election_ms_max);
    cluster.consensus.leader().is_some() && cluster.reader.is_fresh_within(silence_max)
}

/// The active alarms of the cluster layer.
pub(super) fn alarms(cluster: &Cluster) -> Vec<Alarm> {
    let mut alarms = Vec::new();

    // Staleness.
    if cluster.reader.is_serving_stale() {
        alarms.push(AlarmKind::ServingStale.alarm(
            "the state is older than the staleness bound: checks get stale answers from the last \
             known policy",
        ));
    } else if !cluster.reader.is_fresh() {
        let message = "the state is older than the staleness bound: checks return indeterminate";
        alarms.push(AlarmKind::StaleState.alarm(message));
    }

    // Local resources.
    let space = cluster.storage.disk_free().ok();
    if space.is_none_or(|space| space.near_full()) {
        let free = space.map_or_else(|| "0 MiB".to_owned(), |space| space.free());
        alarms.push(AlarmKind::DiskSpace.alarm(format!("disk nearly full: {free} free")));
    }
    if let Some(fault) = cluster.storage.snapshot_fault() {
        // Only a snapshot that was received can be damaged.
        let disk = if fault.kind.is_damage() { "the leader's disk" } else { "the disk" };
        alarms.push(AlarmKind::SnapshotFailed.alarm(format!(
            "snapshot failed: {}: {}; check {disk} (the node retries automatically)",
            fault.place, fault.cause
        )));
    }
    alarms.extend(cluster.disk_watch.alarms(&cluster.config));
    alarms.extend(AlarmKind::OpenFiles.each(process::open_file_alarm()));
    let fault = cluster.storage.health().fault().map(|fault| fault.to_string());
    alarms.extend(AlarmKind::StorageFault.each(fault));

    // Agreement with the other nodes.
    alarms.extend(AlarmKind::Divergence.each(cluster.divergence.alarms()));
    alarms.extend(AlarmKind::Clock.each(cluster.clock.alarms()));
    alarms.extend(certificates::alarms(cluster.consensus.peers.tls()));
    alarms.extend(AlarmKind::IncompatibleBuild.each(cluster.consensus.peers.admission().alarms()));

    // Membership and quorum.
    alarms.extend(AlarmKind::NotMember.each(cluster.membership.role_alarm()));
    let unlisted = unlisted_alarm(&cluster.config, &members(&cluster.consensus));
    alarms.extend(AlarmKind::UnlistedVoters.each(unlisted));
    if let Some((state, _)) = cluster.membership.state() {
        alarms.extend(quorum_alarm(&state));
        if is_changing_voters(&cluster.consensus) {
            alarms.push(AlarmKind::MembershipChange.alarm(
                "a membership change is in progress: writes may need a quorum of both the old and \
                 the new voters",
            ));
        }
    }
    alarms
}

fn is_changing_voters(consensus: &Consensus) -> bool {
    let metrics = consensus.metrics();
    let effective = metrics.membership_config.membership().get_joint_config();
    let committed = metrics.committed_membership_config.membership().get_joint_config();
    effective.len() > 1 || effective != committed
}

fn members(consensus: &Consensus) -> Vec<Member> {
    let metrics = consensus.metrics();
    let membership = metrics.membership_config.membership();
    let voters: Vec<u64> = membership.voter_ids().collect();
    membership
        .nodes()
        .map(|(id, node)| {
            let role = if voters.contains(id) { Role::Voter } else { Role::Learner };
            Member {
                id: *id,
                peer: node.peer.clone(),
                client: node.client.clone(),
                role: role.as_str().to_owned(),
            }
        })
        .collect()
}

/// The address at which clients reach this node. A non-member has no address in the log, so it
/// reports its listen address.
fn client_address(config: &Config, logged: Option<&PeerNode>) -> String {
    logged.map_or_else(
        || config.client_listen.clone(),
        |logged| current_address(&config.initial_members, config.node, logged).client,
    )
}

/// An alarm that names the voters to add to `initial_members`. A node that lists only itself has
/// nobody to ask, so it forms a new cluster if it starts without data.
fn unlisted_alarm(config: &Config, members: &[Member]) -> Option<String> {
    let is_alone = config.initial_members.len() == 1 && config.own_member().is_some();
    let voters = members.iter().filter(|member| member.role == Role::Voter.as_str());
    let unlisted = Vec::from_iter(
        voters.filter(|voter| config.listed_member(voter.id, &voter.peer).is_none()),
    );
    if !is_alone || unlisted.is_empty() {
        return None;
    }

    let entries: Vec<String> = unlisted
        .iter()
        .map(|voter| {
            format!(
                "{{ id = {}, peer = \"{}\", client = \"{}\" }}",
                voter.id, voter.peer, voter.client
            )
        })
        .collect();
    let message = "this node would bootstrap a second cluster if it lost its data: add these \
        entries to `initial_members` in its configuration, then restart it";
    Some(format!("{message}: {}", entries.join(", ")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::InitialMember;

    /// The configuration of node 4, which was added.
    fn added() -> Config {
        let text = r#"
            cluster = "dev"
            node = 4
            data = "data"
            peer_listen = "0.0.0.0:7400"
            client_listen = "0.0.0.0:7410"
            first_operator = "operator.pem"
            initial_members = [{ id = 1, peer = "10.0.0.1:7400", client = "10.0.0.1:7410" }]
            tls = { ca = "ca.pem", certificate = "n4.pem", key = "n4.key" }
        "#;
        toml::from_str(text).expect("a configuration")
    }

    #[test]
    fn a_member_with_a_wildcard_listener_reports_its_reachable_address() {
        let added = added();
        let logged =
            PeerNode { peer: "10.0.0.4:7400".to_owned(), client: "10.0.0.4:7410".to_owned() };
        assert_eq!(client_address(&added, Some(&logged)), "10.0.0.4:7410");
        assert_eq!(client_address(&added, None), "0.0.0.0:7410", "not a member yet");
        assert_eq!(
            client_address(&Config { node: 1, ..added }, Some(&logged)),
            "10.0.0.1:7410",
            "it has moved since it was added"
        );
    }

    #[test]
    fn a_node_that_could_form_a_second_cluster_names_the_voters_to_list() {
        let alarm = |node: u64, listed: &[u64], voters: &[u64]| {
            let address = |id: u64, port: u64| format!("10.0.0.{id}:{port}");
            let initial_members = listed
                .iter()
                .map(|id| InitialMember {
                    name: None,
                    id: Some(*id),
                    peer: address(*id, 7400),
                    client: address(*id, 7410),
                })
                .collect();
            let member = |id: u64, role: &str| Member {
                id,
                peer: address(id, 7400),
                client: address(id, 7410),
                role: role.to_owned(),
            };
            let members: Vec<Member> = voters
                .iter()
                .map(|id| member(*id, "voter"))
                .chain([member(9, "learner")])
                .collect();
            unlisted_alarm(&Config { node, initial_members, ..added() }, &members)
        };
        assert!(alarm(1, &[1], &[1, 4]).is_some_and(|message| {
            message.ends_with(r#": { id = 4, peer = "10.0.0.4:7400", client = "10.0.0.4:7410" }"#)
        }));
        assert_eq!(alarm(1, &[1, 2, 3], &[1, 4, 5]), None, "it would wait for nodes 2 and 3");
        assert_eq!(alarm(1, &[1], &[1]), None);
        assert_eq!(alarm(4, &[1], &[1, 4]), None, "only node 1 forms a cluster");
    }
}
