//! This node's recorded calls: collects them from checks and followers, and saves them.
//!
//! The table's lock is never held while the disk is written, so a preview does not wait for it.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bailiwick_pdp::freshness::wall_clock;
use bailiwick_pdp::task::ticker;
use bailiwick_pdp::usage::MINUTE_MS;
use bailiwick_pdp::{Error, Pdp};
use bailiwick_policy::ids::{CredentialId, OrgCode, Tick};
use bailiwick_policy::place::Place;
use bailiwick_policy::report::calls::Caller;
use bailiwick_policy::state::{OrgState, State};
use bailiwick_reads::calls::{CallTable, FollowerWindow, NodeCalls, RecordsRequest};
use bailiwick_storage::{Section, SectionWriter, UsageRead, UsageStore, Views};
use parking_lot::Mutex;
use tracing::warn;

use crate::lease::{CallReport, Calls};

/// The most that one minute's save writes. In an organisation of 20,000 stores that each use 300
/// endpoints, a store's turn comes every 25 minutes.
const SAVE_BYTES_MAX: usize = 2 * 1_024 * 1_024;
/// The minutes between two prunings, each of which reads all calls.
const PRUNE_MINUTES: u64 = 24 * 60;

/// The calls that this node and the followers that report to it have permitted.
pub struct CallLog {
    node: u64,
    pdp: Pdp,
    views: Views,
    table: Mutex<CallTable>,
    writer: Mutex<SectionWriter>,
    /// The table's size at the last save, which the metrics read without its lock.
    bytes: AtomicUsize,
}

impl CallLog {
    pub fn new(node: u64, pdp: Pdp, views: Views, usage: &mut (UsageStore, UsageRead)) -> Self {
        let (store, read) = usage;
        let (mut writer, rows) = store.take_section(Section::Calls);
        let last_minute = read.rows.iter().map(|row| row.mark.last).max().unwrap_or(0);
        let last_use = Tick(u64::from(last_minute) * MINUTE_MS);
        let now = pdp.reader().now();

        let table =
            CallTable::load(rows, read.window.since, last_use, now).unwrap_or_else(|error| {
                warn!(%error, "cannot decode the recorded calls: beginning new records");
                writer.discard_stored();
                CallTable::new(now)
            });
        let bytes = table.bytes().into();
        Self { node, pdp, views, table: table.into(), writer: writer.into(), bytes }
    }

    /// Collects and saves the calls at once, and then every minute. Never returns.
    pub async fn run(self: &Arc<Self>) {
        let mut ticks = ticker(Duration::from_millis(MINUTE_MS));
        for minute in (0..PRUNE_MINUTES).cycle() {
            ticks.tick().await;

            // A node that has just started may still be rebuilding its state.
            let prunes = minute == 60;
            self.update_and_save(move |log, table| {
                if prunes {
                    table.prune(&log.views.policy().state, log.pdp.reader().now());
                }
            })
            .await;
        }
    }

    /// Saves everything before the node stops.
    pub async fn close(self: &Arc<Self>) {
        // The uses of grants are stamped by either clock, and must not seem to be later.
        let now = wall_clock().max(self.pdp.reader().now());
        self.update_and_save(move |_, table| table.close(now)).await;
    }

    /// This node's records, including its most recent calls.
    pub async fn answer(self: &Arc<Self>, request: RecordsRequest) -> Result<NodeCalls, Error> {
        self.run_blocking(move |log| {
            let mut table = log.table.lock();
            log.collect(&mut table);
            table.answer(log.node, &log.views.policy().state, &request)
        })
        .await
    }

    /// Adds the report of an authenticated follower.
    pub async fn import(
        self: &Arc<Self>,
        org: OrgCode,
        follower: CredentialId,
        report: CallReport,
    ) -> Result<(), Error> {
        self.run_blocking(move |log| log.record_report(&org, &follower, report)).await
    }

    /// The memory of the recorded calls, as of the last minute.
    pub fn bytes(&self) -> usize {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Moves the calls that checks have noted into the table.
    fn collect(&self, table: &mut CallTable) {
        let now = self.pdp.reader().now();
        let dropped = self.pdp.usage().take_calls(|org, caller, endpoints| {
            // The view is loaded after the call, so it has a caller that was only just created.
            if let Some(org) = self.views.policy().state.orgs.get(org) {
                table.record(org, caller, endpoints.iter().copied(), now);
            }
        });

        for org in dropped.keys() {
            table.record_drop(org, now);
        }
    }

    fn record_report(&self, code: &OrgCode, follower: &CredentialId, report: CallReport) {
        let CallReport { mut calls, started_at, has_lost_calls, is_complete } = report;
        let view = self.views.policy();
        let Some(org) = view.state.orgs.get(code) else { return };
        let Some(settings) = org.attachments.followers().get(follower) else { return };
        retain_possible(&mut calls, &view.state, org, &settings.place);

        let now = self.pdp.reader().now();
        let mut table = self.table.lock();
        for (endpoint, callers) in &calls {
            for (caller, at) in callers {
                table.record(org, caller, [endpoint], now.min(*at));
            }
        }

        let lost_at = has_lost_calls.then_some(now);
        let reported_at = is_complete.then_some(now);
        table.record_report(code, follower, FollowerWindow { started_at, lost_at, reported_at });
    }

    async fn update_and_save(
        self: &Arc<Self>,
        update: impl FnOnce(&Self, &mut CallTable) + Send + 'static,
    ) {
        let saving = self.run_blocking(move |log| {
            log.writer.lock().save(|needs_all| {
                let mut table = log.table.lock();
                log.collect(&mut table);
                update(log, &mut table);
                log.bytes.store(table.bytes(), Ordering::Relaxed);

                if needs_all {
                    table.mark_all_unsaved();
                }
                table.take_changes(SAVE_BYTES_MAX)
            });
        });

        if let Err(error) = saving.await {
            warn!(%error, "cannot save the recorded calls");
        }
    }

    async fn run_blocking<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Self) -> T + Send + 'static,
    ) -> Result<T, Error> {
        let log = self.clone();
        self.pdp.admission().pool().run_blocking(move || work(&log)).await
    }
}

/// Keeps the calls that a follower at a place can have permitted: those of existing endpoints, by
/// the applications and by the stores there.
fn retain_possible(calls: &mut Calls, state: &State, org: &OrgState, place: &Place) {
    let is_local = |caller: &Caller| match caller {
        Caller::Store(code) => place.covers(org, &Place::Store(code.clone())),
        Caller::Application(_) => true,
    };

    calls.retain(|id, _| org.endpoints.contains_key(id) || state.platform.endpoint(id).is_some());
    for callers in calls.values_mut() {
        // An offline follower may have served an earlier store with the same code.
        callers.retain(|caller, at| {
            is_local(caller) && caller.created_at(org).is_some_and(|created| created <= *at)
        });
    }
}
