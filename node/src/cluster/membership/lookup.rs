//! Finds a member by its name or ID, and reports what a replacement needs to know about it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bailiwick_rpc::api::{ApiError, At, MemberDetails, MemberRef};
use bailiwick_storage::PeerNode;

use super::current_address;
use super::plan::{MembershipState, retired};
use crate::cluster::{Cluster, discovery};
use crate::config::{Config, InitialMember};

/// How long a member has to show that it is running.
const STATUS_WAIT: Duration = Duration::from_secs(2);

/// Looks up a member in the latest committed membership, and checks whether it is running.
pub async fn look_up(cluster: &Cluster, member: &MemberRef) -> Result<MemberDetails, ApiError> {
    let Cluster { config, consensus, .. } = cluster;
    if let Err(error) = cluster.reader.read(&At::Linearizable).await {
        let error = bailiwick_pdp::Error::from(error);
        let message = format!(
            "a membership change needs a quorum ({error}): start the members that are down, and \
             check `bailiwick cluster status`"
        );
        return Err(ApiError::new(ApiError::UNAVAILABLE, message));
    }

    let mut details = find(config, &committed_state(cluster), member)?;
    let Some(id) = details.id.filter(|id| *id != config.node) else { return Ok(details) };

    // The first request to a restarted node finds the connection to its old process.
    let status = || consensus.status_of((id, &details.peer), false, STATUS_WAIT);
    let error = match status().await {
        Ok(_) => None,
        Err(_) => status().await.err(),
    };

    // A node that has lost its data refuses that request, but reports the loss in discovery.
    if let Some(error) = error {
        let peers = &consensus.peers;
        let description =
            discovery::request_description(peers.net(), peers.tls().peers(), &details.peer).await;
        details.is_lost |= description.is_ok_and(|node| node.lost == Some(id));
        details.error = Some(error.to_string());
    }
    Ok(details)
}

/// The members, without what only the leader knows about them.
fn committed_state(cluster: &Cluster) -> MembershipState {
    let view = cluster.views.load();
    let membership = view.membership.membership();
    let listed = &cluster.config.initial_members;

    let nodes: BTreeMap<u64, PeerNode> =
        membership.nodes().map(|(id, node)| (*id, current_address(listed, *id, node))).collect();
    let voters: BTreeSet<u64> = membership.voter_ids().collect();
    MembershipState { voters, nodes, retired: retired(&view.state), ..MembershipState::default() }
}

fn find(
    config: &Config,
    state: &MembershipState,
    member: &MemberRef,
) -> Result<MemberDetails, ApiError> {
    match member {
        MemberRef::Name(name) => find_by_name(config, state, name),
        MemberRef::Peer(peer) => Ok(find_by_address(config, state, peer)),
        MemberRef::Id(id) => find_by_id(config, state, *id),
    }
}

fn find_by_name(
    config: &Config,
    state: &MembershipState,
    name: &str,
) -> Result<MemberDetails, ApiError> {
    let Some((_, entry)) = config.member_named(name) else {
        let message = format!("on node {}, {}", config.node, config.unknown_name(name));
        return Err(ApiError::new(ApiError::NODE_UNKNOWN, message));
    };
    Ok(describe_entry(config, state, entry))
}

/// An address that is neither listed nor a member's is described without a node ID.
fn find_by_address(config: &Config, state: &MembershipState, peer: &str) -> MemberDetails {
    if let Some(entry) = config.initial_members.iter().find(|entry| entry.peer == peer) {
        return describe_entry(config, state, entry);
    }
    if let Some((id, node)) = state.nodes.iter().find(|(_, node)| node.peer == peer) {
        return describe(config, state, Some(*id), node.clone(), None);
    }

    let node = PeerNode { peer: peer.to_owned(), client: String::new() };
    describe(config, state, None, node, None)
}

fn find_by_id(
    config: &Config,
    state: &MembershipState,
    id: u64,
) -> Result<MemberDetails, ApiError> {
    if let Some(node) = state.nodes.get(&id) {
        let entry = config.listed_member(id, &node.peer);
        return Ok(describe(config, state, Some(id), node.clone(), entry));
    }
    if !state.retired.contains(&id) {
        return Err(state.not_a_member(id));
    }

    // An entry with a retired ID still has the addresses of an interrupted replacement. The
    // replacement is complete once the member at those addresses is a voter.
    let entry = config.initial_members.iter().find(|entry| entry.id == Some(id));
    entry
        .map(|entry| describe_entry(config, state, entry))
        .filter(|found| found.id.is_none_or(|new_id| !state.voters.contains(&new_id)))
        .ok_or_else(|| already_removed(id))
}

/// Describes an entry of `initial_members`, with the ID of the member at its peer address.
fn describe_entry(
    config: &Config,
    state: &MembershipState,
    entry: &InitialMember,
) -> MemberDetails {
    let id = state.nodes.iter().find(|(_, node)| node.peer == entry.peer).map(|(id, _)| *id);
    let node = PeerNode { peer: entry.peer.clone(), client: entry.client.clone() };
    describe(config, state, id, node, Some(entry))
}

fn describe(
    config: &Config,
    state: &MembershipState,
    id: Option<u64>,
    node: PeerNode,
    entry: Option<&InitialMember>,
) -> MemberDetails {
    MemberDetails {
        name: entry.and_then(|entry| entry.name.clone()),
        id,
        peer: node.peer,
        client: node.client,
        error: None,
        is_lost: id.is_some_and(|id| state.retired.contains(&id)),
        unused_id: unused_id(config, state, entry),
        members: state.sets(),
    }
}

/// The entry's own `id` if that has never been used. Otherwise an ID above all that have been used
/// or that another entry reserves.
fn unused_id(config: &Config, state: &MembershipState, entry: Option<&InitialMember>) -> u64 {
    let used = || state.nodes.keys().chain(&state.retired).copied();
    let reserved = config.initial_members.iter().filter_map(|entry| entry.id);
    let own = entry.and_then(|entry| entry.id).filter(|id| used().all(|used| used != *id));
    own.unwrap_or_else(|| used().chain(reserved).max().unwrap_or(0).saturating_add(1))
}

fn already_removed(id: u64) -> ApiError {
    let message = format!(
        "node {id} was already removed: if its replacement is unfinished, repeat the command with \
         the member's name or its new ID, or use `bailiwick cluster add`"
    );
    ApiError::new(ApiError::NODE_RETIRED, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `a` was replaced by node 4, and `b` was removed as node 2. `d` has never been a member.
    fn found(member: &str, entry_b: &str, entry_d: &str) -> Result<MemberDetails, ApiError> {
        let text = format!(
            r#"
            cluster = "shop"
            name = "c"
            data = "data"
            peer_listen = "0.0.0.0:7400"
            client_listen = "0.0.0.0:7410"
            first_operator = "operator.pem"
            initial_members = [
                {{ name = "a", peer = "a:7400", client = "a:7410" }},
                {{ name = "b", {entry_b} peer = "b:7400", client = "b:7410" }},
                {{ name = "c", peer = "c:7400", client = "c:7410" }},
                {{ name = "d", {entry_d} peer = "d:7400", client = "d:7410" }},
            ]
            tls = {{ ca = "ca.pem", certificate = "node.pem", key = "node.key" }}
            "#
        );
        let at = |host| PeerNode { peer: format!("{host}:7400"), client: format!("{host}:7410") };
        let state = MembershipState {
            voters: [3, 4].into(),
            nodes: [(3, at("c")), (4, at("a"))].into(),
            retired: [1, 2].into(),
            ..MembershipState::default()
        };
        find(&toml::from_str(&text).expect("a configuration"), &state, &member.into())
    }

    #[test]
    fn names_and_ids_are_related_by_address() {
        let pair = |member| found(member, "", "").map(|found| (found.name, found.id)).unwrap();
        assert_eq!(pair("a"), (Some("a".to_owned()), Some(4)));
        assert_eq!(pair("4"), pair("a"));
        assert_eq!(pair("d"), (Some("d".to_owned()), None), "its position is another's ID");
        for (member, code) in [
            ("e", ApiError::NODE_UNKNOWN),
            ("9", ApiError::NODE_UNKNOWN),
            ("2", ApiError::NODE_RETIRED),
        ] {
            assert_eq!(found(member, "", "").unwrap_err().code, code, "{member}");
        }
        assert_eq!(found("2", "id = 2,", "").unwrap().peer, "b:7400");
    }

    #[test]
    fn a_new_id_is_neither_used_nor_reserved() {
        let unused = |member, b, d| found(member, b, d).unwrap().unused_id;
        assert_eq!(unused("d", "", ""), 5);
        assert_eq!(unused("b", "id = 2,", "id = 5,"), 6);
        assert_eq!(unused("d", "id = 2,", "id = 5,"), 5);
    }
}
