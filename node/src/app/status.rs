//! How this node is, and, by asking each, how the others are.

use std::time::{Duration, Instant};

use bailiwick_rpc::api::{ClusterStatus, Member, NodeStatus};
use bailiwick_storage::{PeerNode, content_hash};
use futures::future::join_all;

use super::members::{Standing, addresses, quorum_alarm, quorum_line};
use super::{App, millis_up};
use crate::config::Config;
use crate::open_files;
use crate::raft::peers::Purpose;
use crate::raft::{hex, wire};
use crate::renewal;

/// How long a peer has to say how it is.
const STATUS_WAIT: Duration = Duration::from_secs(1);
/// The same when it must hash its content first.
const HASH_WAIT: Duration = Duration::from_secs(30);
/// How long the status of the cluster is given to orgs before the members are asked again.
const STATUS_KEPT: Duration = Duration::from_millis(100);

impl App {
    /// How this node is.
    pub async fn node_status(&self, hashes: bool) -> NodeStatus {
        let m = self.consensus.metrics();
        let view = self.views.load();
        let membership = m.membership_config.membership();
        let voters: Vec<u64> = membership.voter_ids().collect();
        let role = |id: &u64| if voters.contains(id) { "voter" } else { "learner" }.to_owned();
        let members: Vec<Member> = membership
            .nodes()
            .map(|(id, node)| Member {
                id: *id,
                peer: node.peer.clone(),
                client: node.client.clone(),
                role: role(id),
            })
            .collect();
        let index = |log_id: Option<bailiwick_storage::LogId>| log_id.map_or(0, |l| l.index);
        let (writes, write_p50_us, write_p99_us) = self.metrics.writes();
        let staleness_ms = self.fresh.staleness().map(millis_up);
        let space = self.storage.disk_free().ok();
        let disk_free_bytes = space.map_or(0, |s| s.free_bytes);
        let hashed = view.clone();
        let content_hash = if hashes {
            tokio::task::spawn_blocking(move || hex(&content_hash(&hashed.state))).await.ok()
        } else {
            None
        };
        let mut alarms = Vec::new();
        if staleness_ms.is_none_or(|s| s > self.config.staleness_bound_ms) {
            alarms.push("state staler than the bound: checks answer indeterminate".to_owned());
        }
        if space.is_none_or(|s| s.near_full()) {
            alarms.push(format!(
                "disk nearly full: {} free",
                space.map_or_else(|| "0 MiB".to_owned(), |s| s.free())
            ));
        }
        if let Some(fault) = self.storage.snapshot_trouble() {
            alarms.push(format!(
                "no new snapshot: {}: {}: see to the disk, it is tried again by itself",
                fault.place, fault.cause
            ));
        }
        alarms.extend(self.disk.alarm(self.config.node));
        alarms.extend(self.admission.alarm());
        alarms.extend(open_files::alarm());
        if let Some(fault) = self.storage.health().fault() {
            alarms.push(fault.to_string());
        }
        alarms.extend(
            self.differs.load().iter().chain(self.disagrees.load().iter()).map(ToString::to_string),
        );
        alarms.extend(
            self.clock
                .alarms()
                .chain(self.clock.limits_alarm(view.state.clock))
                .filter(|_| m.current_leader == Some(self.config.node)),
        );
        alarms.extend(renewal::alarms(self.consensus.peers.tls()));
        let standing = self.standing();
        alarms.extend(self.standing_alarm());
        alarms.extend(unlisted_alarm(&self.config, &members));
        if let Some((picture, _)) = self.picture() {
            alarms.extend(quorum_alarm(&picture));
            if membership.get_joint_config().len() > 1 {
                alarms.push(
                    "a change of members is under way: both the old and the new voters must agree"
                        .to_owned(),
                );
            }
        }
        NodeStatus {
            id: self.config.node,
            client: reached_at(&self.config, membership.get_node(&self.config.node)),
            error: None,
            cluster: self.config.cluster.clone(),
            state: if standing == Standing::Waiting {
                "waiting".to_owned()
            } else {
                format!("{:?}", m.state).to_lowercase()
            },
            role: standing.as_str().to_owned(),
            term: m.current_term,
            leader: m.current_leader,
            last_log: m.last_log_index.unwrap_or(0),
            committed: index(m.local_committed),
            applied: index(view.applied),
            persisted: self.storage.persisted().unwrap_or(0),
            snapshot: index(m.snapshot),
            purged: index(m.purged),
            revision: view.revision,
            staleness_ms,
            staleness_bound_ms: self.config.staleness_bound_ms,
            read_index_us: self.fresh.round_trip_us(),
            uptime_s: self.started.elapsed().as_secs(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            decisions: self.metrics.decisions(),
            writes,
            write_p50_us,
            write_p99_us,
            disk_free_bytes,
            resident_bytes: resident_bytes(),
            history_hash: hex(&view.state.history),
            content_hash,
            members,
            alarms,
        }
    }

    /// The status of the cluster without hashes, kept for a tenth of a second. However often orgs ask, the other nodes have little to do.
    pub async fn recent_cluster_status(&self) -> ClusterStatus {
        if let Some(recent) =
            self.recent_status.load_full().filter(|recent| recent.0.elapsed() < STATUS_KEPT)
        {
            return recent.1.clone();
        }
        let status = self.cluster_status(false).await;
        self.recent_status.store(Some((Instant::now(), status.clone()).into()));
        status
    }

    /// How every member is. One that doesn't answer in time is said not to.
    pub async fn cluster_status(&self, hashes: bool) -> ClusterStatus {
        let own = self.node_status(hashes).await;
        let within = if hashes { HASH_WAIT } else { STATUS_WAIT };
        let others = own.members.iter().filter(|m| m.id != own.id).map(|member| async move {
            let asked = self.consensus.peers.call(
                (member.id, &member.peer),
                Purpose::Ask,
                within,
                |client, ctx| async move { client.node_status(ctx, hashes).await },
            );
            let answer = asked
                .await
                .map_err(|e| e.to_string())
                .and_then(|bytes| wire::decode(&bytes).map_err(|e| e.to_string()));
            match answer {
                Ok(status) => status,
                Err(error) => NodeStatus {
                    id: member.id,
                    client: member.client.clone(),
                    role: member.role.clone(),
                    state: "unreachable".to_owned(),
                    error: Some(error),
                    ..NodeStatus::default()
                },
            }
        });
        let mut nodes = join_all(others).await;
        nodes.push(own);
        nodes.sort_by_key(|n| n.id);
        // One that was removed knows only who the members were.
        let own =
            nodes.iter().find(|n| n.id == self.config.node && n.role != Standing::Removed.as_str());
        let voters: Vec<u64> = own.map_or_else(Vec::new, |own| {
            own.members.iter().filter(|m| m.role == "voter").map(|m| m.id).collect()
        });
        let silent =
            nodes.iter().filter(|node| node.error.is_some() && voters.contains(&node.id)).count();
        let quorum = quorum_line(voters.len(), silent);
        ClusterStatus { answered_by: self.config.node, nodes, quorum }
    }
}

/// Where callers reach this node. One that is no member, and so isn't in the log, knows only where it listens.
fn reached_at(config: &Config, logged: Option<&PeerNode>) -> String {
    logged.map_or_else(
        || config.client_listen.clone(),
        |logged| addresses::present(&config.initial_members, config.node, logged).client,
    )
}

/// What to add to `initial_members`. The node with the least id there forms a cluster if it starts without data, and none of the
/// others there knows of one. So some of them must be among any majority of the present voters.
fn unlisted_alarm(config: &Config, members: &[Member]) -> Option<String> {
    let listed: Vec<u64> = config.initial_members.iter().map(|member| member.id).collect();
    let (known, unlisted): (Vec<_>, Vec<_>) = members
        .iter()
        .filter(|member| member.role == "voter")
        .partition(|voter| listed.contains(&voter.id));
    if listed.iter().min() != Some(&config.node)
        || unlisted.is_empty()
        || unlisted.len() < known.len()
    {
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
    let told = "if this node lost its data, it would form a second cluster: in its configuration, add to `initial_members`, and restart it";
    Some(format!("{told}: {}", entries.join(", ")))
}

/// Resident memory of this process, from the kernel; 0 where it doesn't say.
fn resident_bytes() -> u64 {
    let Ok(text) = std::fs::read_to_string("/proc/self/status") else { return 0 };
    let kib = text
        .lines()
        .find_map(|l| l.strip_prefix("VmRSS:"))
        .and_then(|l| l.split_whitespace().next())
        .and_then(|n| n.parse::<u64>().ok());
    kib.unwrap_or(0) * 1024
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
    fn a_member_that_listens_on_all_addresses_says_the_one_where_it_is_reached() {
        let added = added();
        let logged =
            PeerNode { peer: "10.0.0.4:7400".to_owned(), client: "10.0.0.4:7410".to_owned() };
        assert_eq!(reached_at(&added, Some(&logged)), "10.0.0.4:7410");
        assert_eq!(reached_at(&added, None), "0.0.0.0:7410", "it is no member yet");
        assert_eq!(
            reached_at(&Config { node: 1, ..added }, Some(&logged)),
            "10.0.0.1:7410",
            "it has moved since it was added"
        );
    }

    #[test]
    fn a_node_that_would_form_a_second_cluster_says_whom_to_list() {
        let alarm = |node: u64, listed: &[u64], voters: &[u64]| {
            let place = |id: u64, port: u64| format!("10.0.0.{id}:{port}");
            let initial_members = listed
                .iter()
                .map(|id| InitialMember {
                    id: *id,
                    peer: place(*id, 7400),
                    client: place(*id, 7410),
                })
                .collect();
            let member = |id: u64, role: &str| Member {
                id,
                peer: place(id, 7400),
                client: place(id, 7410),
                role: role.to_owned(),
            };
            let members: Vec<Member> = voters
                .iter()
                .map(|id| member(*id, "voter"))
                .chain([member(9, "learner")])
                .collect();
            unlisted_alarm(&Config { node, initial_members, ..added() }, &members)
        };
        assert!(alarm(1, &[1], &[1, 4]).is_some_and(|told| {
            told.ends_with(r#": { id = 4, peer = "10.0.0.4:7400", client = "10.0.0.4:7410" }"#)
        }));
        assert!(alarm(1, &[1, 2, 3], &[1, 4, 5]).is_some(), "nodes 2 and 3 are gone");
        assert_eq!(alarm(1, &[1], &[1]), None);
        assert_eq!(alarm(1, &[1, 2, 3], &[1, 2, 3, 4]), None, "no majority without nodes 2 and 3");
        assert_eq!(alarm(4, &[1], &[1, 4]), None, "only node 1 forms a cluster");
    }
}
