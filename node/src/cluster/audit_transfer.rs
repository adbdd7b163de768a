//! Fetches the audit log entries that a snapshot did not carry, from a member that has them.
//!
//! A node's *floor* is the oldest revision in its audit log. The node lowers it one slice of
//! entries at a time, the newest slice first.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bailiwick_pdp::task::{BackgroundPool, ticker};
use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::ApiError;
use bailiwick_rpc::limits::SNAPSHOT_CHUNK_BYTES_MAX;
use bailiwick_storage::{AuditReader, Fault, Storage, Views};
use bytes::Bytes;
use parking_lot::Mutex;
use rand::seq::IndexedRandom;
use serde::{Deserialize, Serialize};
use tracing::{info, warn};

use super::consensus::Consensus;
use super::{clock, wire};
use crate::error::BoxError;

/// The topic of a request for a node's oldest revision.
pub const FLOOR_TOPIC: &str = "audit-floor";
/// The topic of a [`ChunkRequest`].
pub const CHUNK_TOPIC: &str = "audit-chunk";

/// How often a node that lacks entries looks for a member that has them.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// How long a member has to report its oldest revision.
const FLOOR_WAIT: Duration = Duration::from_secs(1);
/// How long a member has to send a chunk.
const CHUNK_WAIT: Duration = Duration::from_secs(30);

/// Asks for a part of the encoded entries before `end`. One entry can be larger than a message.
#[derive(Serialize, Deserialize)]
pub struct ChunkRequest {
    end: Revision,
    /// The revision that the requesting node has applied.
    as_of: Revision,
    offset: usize,
}

#[derive(Serialize, Deserialize)]
pub struct Chunk {
    data: Bytes,
    is_last: bool,
}

/// Both ends of the transfer.
pub struct AuditTransfer {
    pub consensus: Consensus,
    pub storage: Arc<Storage>,
    pub views: Views,
    pub audit: AuditReader,
    pub pool: BackgroundPool,
    /// The floor that each member last reported.
    pub known_floors: Mutex<BTreeMap<u64, Revision>>,
}

impl AuditTransfer {
    /// Fetches entries whenever some are missing. Never returns.
    pub async fn run(&self) {
        let mut ticks = ticker(POLL_INTERVAL);
        let mut has_failed = false;
        loop {
            ticks.tick().await;
            let Some((node, floor)) = self.source().await else { continue };

            let result = self.fetch_down_to(node, floor).await;
            match &result {
                Ok(()) => info!(node, from = floor.0, "older audit log entries fetched"),
                Err(_) if has_failed => {}
                Err(error) => warn!(node, %error, "cannot fetch older audit log entries: retrying"),
            }
            has_failed = result.is_err();
        }
    }

    /// Finds a member with retained entries that this node lacks, and returns it with its floor.
    /// The member may be down at the moment.
    pub async fn source(&self) -> Option<(u64, Revision)> {
        let own = self.floor().await.ok()?;
        if own <= self.views.load().state.oldest_retained() {
            return None;
        }

        let floors = self.ask_floors().await;
        let sources = Vec::from_iter(floors.known.into_iter().filter(|(_, floor)| *floor < own));
        // The choice is random, so that one member with a damaged log does not block the transfer.
        sources.choose(&mut rand::rng()).copied()
    }

    /// Fails while a member has not fetched all entries that another one has.
    pub async fn ensure_complete(&self) -> Result<(), ApiError> {
        self.ask_floors().await.ensure_complete()
    }

    /// Fails if a member is running, and has entries that no other running member has.
    pub async fn ensure_dispensable(&self, node: u64) -> Result<(), ApiError> {
        let mut floors = self.ask_floors().await;

        // A busy member reads its floor late, but tells the time at once.
        let ask_time = self.consensus.ask_member(node, clock::TOPIC, Bytes::new(), FLOOR_WAIT);
        floors.probe(node, ask_time).await;
        floors.ensure_dispensable(node)
    }

    async fn ask_floors(&self) -> Floors {
        let encoded = self.consensus.ask_members(FLOOR_TOPIC, Bytes::new(), FLOOR_WAIT).await;
        let mut replies: Vec<(u64, Option<Revision>)> = encoded
            .into_iter()
            .map(|(node, reply)| (node, reply.and_then(|reply| wire::decode(&reply).ok())))
            .collect();
        replies.push((self.consensus.id, self.floor().await.ok()));

        let mut last_reported = self.known_floors.lock();
        let oldest_retained = self.views.load().state.oldest_retained();
        let floors = Floors::new(&replies, &last_reported, oldest_retained);
        last_reported.clone_from(&floors.known);
        floors
    }

    /// The oldest revision whose entry this node has.
    pub async fn floor(&self) -> Result<Revision, BoxError> {
        self.read(AuditReader::floor).await
    }

    /// Reads the part of a slice that another node has requested.
    pub async fn read_chunk(&self, request: ChunkRequest) -> Result<Chunk, BoxError> {
        let ChunkRequest { end, as_of, offset } = request;
        let all = Bytes::from(self.read(move |audit| audit.encode_older(end, as_of)).await?);
        let to = offset.saturating_add(SNAPSHOT_CHUNK_BYTES_MAX).min(all.len());
        Ok(Chunk { data: all.slice(offset.min(to)..to), is_last: to == all.len() })
    }

    /// Fetches slices from `node` until this node has its entries from `floor` on.
    async fn fetch_down_to(&self, node: u64, floor: Revision) -> Result<(), BoxError> {
        loop {
            let end = self.floor().await?;
            let view = self.views.load();
            if end <= floor.max(view.state.oldest_retained()) {
                return Ok(());
            }
            if !self.storage.disk_free()?.has_spare_room() {
                return Err("the disk is nearly full".into());
            }

            let as_of = view.revision;
            let encoded = self.fetch_slice(node, end, as_of).await?;

            // Storage verifies the hash chain, and writes the entries and the new floor in one
            // unsynced batch. After a crash, the transfer resumes at the floor that is on disk.
            if !self.storage.prepend_audit(encoded, as_of).await? {
                return Err("the audit log changed during the transfer".into());
            }
        }
    }

    /// Fetches the encoded entries just before `end`, with the erasures up to `as_of` applied.
    async fn fetch_slice(
        &self,
        node: u64,
        end: Revision,
        as_of: Revision,
    ) -> Result<Vec<u8>, BoxError> {
        let mut encoded = Vec::new();
        loop {
            let request = wire::encode(&ChunkRequest { end, as_of, offset: encoded.len() })?;
            let reply = self.consensus.ask_member(node, CHUNK_TOPIC, request, CHUNK_WAIT).await?;

            let Chunk { data, is_last } = wire::decode(&reply)?;
            encoded.extend_from_slice(&data);
            if is_last {
                return Ok(encoded);
            }
        }
    }

    async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&AuditReader) -> Result<T, Fault> + Send + 'static,
    ) -> Result<T, BoxError> {
        let audit = self.audit.clone();
        Ok(self.pool.run_blocking(move || read(&audit)).await??)
    }
}

/// How much of the audit log each member has.
struct Floors {
    /// The oldest retained revision that each member has last reported.
    known: BTreeMap<u64, Revision>,
    /// The members that did not answer this time.
    silent: Vec<u64>,
    oldest_retained: Revision,
}

impl Floors {
    /// A silent member keeps the floor that it last reported. Entries before `oldest_retained` do
    /// not count, because they have been pruned.
    fn new(
        replies: &[(u64, Option<Revision>)],
        last_reported: &BTreeMap<u64, Revision>,
        oldest_retained: Revision,
    ) -> Self {
        let mut known = BTreeMap::new();
        let mut silent = Vec::new();
        for &(node, reply) in replies {
            if reply.is_none() {
                silent.push(node);
            }
            if let Some(floor) = reply.or(last_reported.get(&node).copied()) {
                known.insert(node, oldest_retained.max(floor));
            }
        }
        Self { known, silent, oldest_retained }
    }

    fn ensure_complete(&self) -> Result<(), ApiError> {
        let lowest = self.known.values().min();
        let unknown = self.silent.iter().find(|node| !self.known.contains_key(node));
        if let Some(node) = unknown.filter(|_| lowest > Some(&self.oldest_retained)) {
            let message = format!(
                "node {node} does not answer, and may have older audit log entries than the \
                 others: start or remove it"
            );
            return Err(ApiError::new(ApiError::UNAVAILABLE, message));
        }

        let Some((node, _)) = self.known.iter().find(|(_, floor)| Some(*floor) > lowest) else {
            return Ok(());
        };

        let message = if self.silent.contains(node) {
            format!(
                "node {node} stopped while fetching older audit log entries: start or remove it"
            )
        } else {
            format!("node {node} is still fetching older audit log entries: try again later")
        };
        Err(ApiError::new(ApiError::UNAVAILABLE, message))
    }

    /// Counts a silent member as running if it answers another request.
    async fn probe(&mut self, node: u64, request: impl Future<Output = Result<Bytes, BoxError>>) {
        if self.silent.contains(&node) && request.await.is_ok() {
            self.silent.retain(|other| *other != node);
        }
    }

    fn ensure_dispensable(mut self, node: u64) -> Result<(), ApiError> {
        self.known.retain(|member, _| !self.silent.contains(member));

        let own = self.known.remove(&node);
        if own.zip(self.known.values().min()).is_some_and(|(own, others)| own < *others) {
            let message = format!(
                "only node {node} has the oldest audit log entries: remove it after the others \
                 have fetched them, or stop it first to give them up"
            );
            return Err(ApiError::new(ApiError::VOTER_BEHIND, message));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn floors(revisions: [u64; 3], silent: &[u64]) -> Floors {
        let known = (1..).zip(revisions.map(Revision)).collect();
        Floors { known, silent: silent.to_vec(), oldest_retained: Revision(1) }
    }

    #[test]
    fn an_erasure_waits_for_an_unknown_member_only_if_the_others_lack_entries() {
        for (floor, is_complete) in [(1, true), (40, false)] {
            let replies = [(1, None), (2, Some(Revision(floor))), (3, Some(Revision(floor)))];
            let floors = Floors::new(&replies, &BTreeMap::new(), Revision(1));
            assert_eq!(floors.ensure_complete().is_ok(), is_complete, "{floor}");
        }
    }

    #[test]
    fn an_erasure_waits_for_every_member_that_lacks_entries() {
        assert!(floors([1, 1, 1], &[3]).ensure_complete().is_ok());
        assert!(floors([40, 40, 40], &[]).ensure_complete().is_ok(), "nobody has older ones");
        for silent in [&[][..], &[1], &[3]] {
            let error = floors([1, 1, 40], silent).ensure_complete().unwrap_err();
            assert!(error.message.starts_with("node 3 "), "{error}");
        }
    }

    #[test]
    fn the_only_holder_of_entries_is_removed_only_after_it_has_stopped() {
        assert!(floors([1, 40, 40], &[]).ensure_dispensable(1).is_err());
        assert!(floors([1, 40, 40], &[1]).ensure_dispensable(1).is_ok());
        assert!(floors([1, 40, 40], &[]).ensure_dispensable(2).is_ok());
        assert!(floors([1, 1, 40], &[]).ensure_dispensable(1).is_ok());
        assert!(floors([1, 1, 40], &[2]).ensure_dispensable(1).is_err(), "node 2 may be lost");
    }

    #[tokio::test]
    async fn a_busy_member_with_the_oldest_entries_is_kept_and_a_stopped_one_is_not() {
        let last_reported = floors([1, 40, 40], &[]).known;
        let replies = [(1, None), (2, Some(Revision(40))), (3, Some(Revision(40)))];

        for (reply, is_dispensable) in [(Ok(Bytes::new()), false), (Err("timeout".into()), true)] {
            let mut floors = Floors::new(&replies, &last_reported, Revision(1));
            floors.probe(1, std::future::ready(reply)).await;
            assert_eq!(floors.ensure_dispensable(1).is_ok(), is_dispensable);
        }
    }
}
