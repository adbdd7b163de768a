//! The Raft log of a cluster below version 5, which today's nodes replay but cannot write.

use std::collections::BTreeMap;

use bailiwick_node::config::Config;
use bailiwick_node::recovery::fingerprint_of;
use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::command::{Actor, Command, Envelope};
use bailiwick_policy::effects::{EntryId, Position};
use bailiwick_policy::ids::RequestId;
use bailiwick_policy::object::Secret;
use bailiwick_policy::plan::ClusterEvent;
use bailiwick_policy::state::State;
use bailiwick_policy::version::ClusterVersion;
use bailiwick_storage::codec::{EncodedStep, encode_effects};
use bailiwick_storage::{
    Entry, EntryPayload, LeaderId, LogId, Membership, Opened, Payload, PeerNode, TypeConfig, Vote,
    encode_envelope, offline,
};
use openraft::storage::{RaftLogStorage, RaftLogStorageExt};

use super::ask::code;
use super::upgrade::UPGRADE_EVENT;

/// The leader that has written all entries.
const LEADER: LeaderId = LeaderId { term: 1, node_id: 1 };

/// A log under construction.
#[derive(Clone)]
pub struct OldLog {
    /// The state after all entries.
    pub state: State,
    /// The version at which commands are logged.
    version: ClusterVersion,
    entries: Vec<Entry>,
    committed: Option<LogId>,
}

impl OldLog {
    /// The committed entries that form the configured cluster at `version`.
    pub fn new(config: &Config, version: ClusterVersion) -> Self {
        let state = State { cluster_version: version, ..State::default() };
        let mut log = Self { state, version, entries: Vec::new(), committed: None };

        let addresses = config
            .initial_members
            .iter()
            .map(|member| PeerNode { peer: member.peer.clone(), client: member.client.clone() });
        let nodes: BTreeMap<u64, PeerNode> = (1..).zip(addresses).collect();
        let membership = Membership::new(vec![nodes.keys().copied().collect()], nodes);
        log.push(EntryPayload::Membership(membership.expect("a valid membership")));

        let fingerprint = fingerprint_of(&config.first_operator).expect("a certificate");
        let operator = Secret::CertificateFingerprint(fingerprint);
        let init = Command::InitCluster { cluster: config.cluster.as_str().into(), operator };
        log.append_as(Actor::System, init);
        log.commit();
        log
    }

    /// Appends a command of the first operator, in the format of the log's original version.
    pub fn append(&mut self, command: Command) {
        self.append_as(Actor::Credential(code("operator-1")), command);
    }

    /// Appends a raise to version 5.
    pub fn append_raise(&mut self) {
        let event = ClusterEvent {
            request_id: self.next_request_id(),
            actor: Actor::System,
            at: wall_clock(),
            description: UPGRADE_EVENT.into(),
            reason: None,
        };
        let step = EncodedStep::new(event.step(&self.state)).expect("a small step");
        let follows = self.state.last_entry;
        let position = Position { id: EntryId(1), follows, version: ClusterVersion::V5 };
        self.append_payload(encode_effects(position, vec![step]));
    }

    /// Marks the entries so far as known to be committed.
    pub fn commit(&mut self) {
        self.committed = self.entries.last().map(|entry| entry.log_id);
    }

    /// The index of the last entry.
    pub fn last_index(&self) -> u64 {
        self.entries.len() as u64 - 1
    }

    /// Writes the log to an empty storage, as a node leaves it that is killed before it has flushed
    /// its state.
    pub async fn write(&self, mut opened: Opened) {
        let log = &mut opened.log;
        let vote = Vote::new_committed(LEADER.term, LEADER.node_id);
        RaftLogStorage::<TypeConfig>::save_vote(log, &vote).await.expect("a saved vote");
        let appending = RaftLogStorageExt::<TypeConfig>::blocking_append(log, self.entries.clone());
        appending.await.expect("appended entries");
        let committing = RaftLogStorage::<TypeConfig>::save_committed(log, self.committed);
        committing.await.expect("a saved commit");

        log.adopt_rules().expect("a saved rules version");
        opened.storage.close();
    }

    fn append_as(&mut self, actor: Actor, command: Command) {
        let envelope = Envelope {
            request_id: self.next_request_id(),
            actor,
            proposed_at: wall_clock(),
            reads: Vec::new(),
            reason: None,
            job: None,
            command,
        };
        let payload = if self.version == ClusterVersion::V1 {
            encode_envelope(&envelope)
        } else {
            offline::payload_for(&self.state, &envelope).expect("a small step")
        };
        self.append_payload(payload);
    }

    fn append_payload(&mut self, payload: Payload) {
        offline::replay(&mut self.state, &payload).expect("a valid payload");
        self.push(EntryPayload::Normal(payload));
    }

    fn push(&mut self, payload: EntryPayload) {
        let log_id = LogId { leader_id: LEADER, index: self.entries.len() as u64 };
        self.entries.push(Entry { log_id, payload });
    }

    fn next_request_id(&self) -> RequestId {
        RequestId(self.entries.len() as u128).remade_at(wall_clock())
    }
}
