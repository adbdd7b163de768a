//! Keeps this node's denials on its disk, removes erased users from them, and collects the denials of
//! all nodes for a query.

#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bailiwick_pdp::denials::{COLLECT_INTERVAL, Part, Query, Table, merge};
use bailiwick_pdp::freshness::wall_clock;
use bailiwick_pdp::task::ticker;
use bailiwick_pdp::{Error, Pdp};
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::erasure::Redactor;
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::report::history::sees_denial;
use bailiwick_rpc::api::Denial;
use bailiwick_rpc::peer::{PeerFault, PeerFaultCode};
use bailiwick_storage::{Section, SectionWriter, UsageRead, UsageStore, Views};
use bytes::Bytes;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::TryRecvError;
use tokio::time::Instant;
use tracing::warn;

use super::Inner;
use super::peer_requests::ask_members;
use crate::cluster::wire;

/// The topic of the request between nodes.
pub(super) const TOPIC: &str = "denies";

/// How long the other nodes have to answer. The reply names those that do not.
const PEER_WAIT: Duration = Duration::from_secs(2);
/// How often a node saves its denials. A crash loses those since the last save.
// limits.md: node
const SAVE_INTERVAL: Duration = Duration::from_secs(60);

/// This node's denials.
pub(super) struct DenialLog {
    node: u64,
    pdp: Pdp,
    views: Views,
    writer: Mutex<SectionWriter>,
    erasures: Mutex<Receiver<Arc<Redactor>>>,
    /// Whether the disk may still have a user who has been removed from the table.
    has_unsaved_erasure: AtomicBool,
}

impl DenialLog {
    /// Loads the stored denials.
    pub fn open(
        node: u64,
        pdp: &Pdp,
        views: &Views,
        (store, read): &mut (UsageStore, UsageRead),
    ) -> Self {
        let (mut writer, records) = store.take_section(Section::Denials);
        if !records.is_empty() {
            match Table::from_records(&records, read.window.since) {
                Some(table) => *pdp.denials().collect() = table,
                None => {
                    warn!("cannot decode the stored denials: discarding them");
                    writer.discard_stored();
                }
            }
        }

        Self {
            node,
            pdp: pdp.clone(),
            views: views.clone(),
            writer: Mutex::new(writer),
            erasures: Mutex::new(views.subscribe_erasures()),
            has_unsaved_erasure: AtomicBool::new(false),
        }
    }

    /// Collects the denials, and saves them regularly and after an erasure. Never returns.
    pub async fn run(self: &Arc<Self>) {
        let mut ticks = ticker(COLLECT_INTERVAL);
        let mut save_due = Instant::now();
        loop {
            let now = ticks.tick().await;
            let is_due = now >= save_due;
            if is_due {
                save_due = now + SAVE_INTERVAL;
            }
            self.collect(is_due).await;
        }
    }

    /// Saves the remaining denials.
    pub async fn flush(self: &Arc<Self>) {
        self.collect(true).await;
    }

    /// Adds a follower's denials, and the number of those that it had no room for.
    pub async fn import(
        self: &Arc<Self>,
        org: OrgCode,
        rows: Vec<Denial>,
        dropped: u64,
    ) -> Result<(), Error> {
        self.run_blocking(move |log| {
            log.table().import(&log.views.policy(), &org, (&rows, dropped), wall_clock());
        })
        .await
    }

    /// This node's part of an answer. The caller has already been authorized.
    pub async fn select(self: &Arc<Self>, query: Query) -> Result<Part, Error> {
        self.run_blocking(move |log| {
            let state = &log.views.policy().state;
            let org = query.org.as_ref().map_or("", OrgCode::as_str);
            // If this node does not know the credential yet, the asking node filters the rows alone.
            let viewer = query.seen_by.as_ref().and_then(|id| Viewer::of_credential(state, id));

            let mut part = log.table().select(&query, wall_clock(), |subject, place| {
                viewer.as_ref().is_none_or(|it| sees_denial(it, state, org, subject, place))
            });
            part.answered_by = vec![log.node];
            part
        })
        .await
    }

    async fn collect(self: &Arc<Self>, must_save: bool) {
        let collecting = self.run_blocking(move |log| {
            drop(log.table());
            if must_save || log.has_unsaved_erasure.load(Ordering::Relaxed) {
                log.save();
            }
        });
        if let Err(error) = collecting.await {
            warn!(%error, "cannot collect the recent denials");
        }
    }

    fn save(&self) {
        let mut writer = self.writer.lock();
        let has_erased = self.has_unsaved_erasure.swap(false, Ordering::Relaxed);
        writer.save(|needs_all| self.table().take_changes(needs_all));

        if has_erased && let Err(error) = writer.compact() {
            warn!(%error, "cannot compact the usage database: erased data may remain in its files");
        }
    }

    /// The table with the latest denials, and without the users whom this node has erased.
    fn table(&self) -> MutexGuard<'_, Table> {
        let mut table = self.pdp.denials().collect();

        // A view that is loaded afterwards includes the erasure of each redactor.
        let redactors = self.take_redactors();
        if table.apply_erasures(&self.views.policy().state, &redactors) {
            self.has_unsaved_erasure.store(true, Ordering::Relaxed);
        }
        table
    }

    fn take_redactors(&self) -> Vec<Arc<Redactor>> {
        let mut erasures = self.erasures.lock();
        let mut redactors = Vec::new();
        loop {
            match erasures.try_recv() {
                Ok(redactor) => redactors.push(redactor),
                // The table also applies erasures without their redactors.
                Err(TryRecvError::Lagged(_)) => {}
                Err(TryRecvError::Empty | TryRecvError::Closed) => return redactors,
            }
        }
    }

    /// Runs work on the background pool, since others can hold the table for a long time.
    async fn run_blocking<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Self) -> T + Send + 'static,
    ) -> Result<T, Error> {
        let log = self.clone();
        self.pdp.admission().pool().run_blocking(move || work(&log)).await
    }
}

/// The parts of all nodes that respond in time, and the nodes that do not.
pub(super) async fn collect(service: &Inner, query: Query) -> Result<(Vec<Part>, Vec<u64>), Error> {
    let peers = ask_members::<Part>(service, TOPIC, &query, PEER_WAIT);
    let ((others, silent), own) = tokio::try_join!(peers, service.denials.select(query.clone()))?;

    let grouping = service.denials.run_blocking(move |log| {
        let view = log.views.policy();
        let others = others.into_iter().map(|part| part.with_groups(&view, &query, wall_clock()));
        others.chain([own]).collect::<Vec<_>>()
    });
    Ok((grouping.await?, silent))
}

/// Answers another node.
pub(super) async fn answer(service: &Inner, request: &[u8]) -> Result<Bytes, PeerFault> {
    let query: Query = wire::decode(request)?;
    let wants_groups = query.wants_groups;

    let part = service.denials.select(query).await;
    let part = part.map_err(|error| PeerFault::new(PeerFaultCode::STOPPED, error.to_string()))?;
    Ok(if wants_groups { wire::encode(&part) } else { wire::encode(&merge(&[part], 0)) }?)
}
