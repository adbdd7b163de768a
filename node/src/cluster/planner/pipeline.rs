//! The planner's loop: decides when to plan a batch and on which state, and answers the requests
//! when Raft has finished with their entry.
//!
//! Each entry costs every node a sync, several messages and a new view, however few steps it has.
//! So requests that arrive while two entries are in flight wait, and form the next batch. A lone
//! request is not delayed.

use std::collections::VecDeque;
use std::time::Duration;

use bailiwick_pdp::task::BackgroundPool;
use bailiwick_policy::effects::EntryId;
use bailiwick_policy::state::State;
use bailiwick_rpc::api::ApiError;
use bailiwick_storage::Planted;
use futures::future::LocalBoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::time::{Instant, sleep_until};

use super::batch::{Answer, Batch};
use super::expect::{Comparisons, Verdict};
use super::progress::Stage;
use super::{Appended, Log, Pending, Request};
use crate::cluster::propose::Proposed;

/// The most entries in flight: one can be replicated while the other is applied.
const IN_FLIGHT_MAX: usize = 2;
/// How long an entry may delay the next one. An entry can be large or lack a quorum.
pub(super) const DELAY_MAX: Duration = Duration::from_millis(50);
/// The tip and the published view hold separate copies of what was written since the tip was taken.
/// After this many bytes, the planner waits for its entries and takes the view again.
const UNSHARED_BYTES_MAX: usize = 64 * 1024 * 1024;
/// The memory that a request takes beyond its step, mostly for copied tree nodes.
const REQUEST_BYTES: usize = 1024;
/// How long the planner waits for its entries before it takes the view anyway.
const DRAIN_WAIT: Duration = Duration::from_secs(5);
/// How often the tip may be replaced under a comparison before its request fails. Another node is
/// then probably the leader.
pub(super) const COMPARISONS_MAX: u32 = 3;

/// The requests of one entry, with the answers that they get if it is applied.
type Answers = Vec<(Pending, Answer)>;

pub(super) struct Pipeline<L> {
    log: L,
    /// The state after the entries in flight. `None` if the next batch starts from the published
    /// view.
    tip: Option<State>,
    /// The entries in flight that the tip includes, and when they were proposed.
    tip_entries: VecDeque<(EntryId, Instant)>,
    unshared_bytes: usize,
    /// The last entry that the latest batch produced or started from.
    last_entry: Option<EntryId>,
    /// All entries in flight, including those of a tip that was dropped.
    in_flight: FuturesUnordered<LocalBoxFuture<'static, (EntryId, Answers, Appended)>>,
    waiting: VecDeque<Pending>,
    /// Whether `waiting` may have a request that no comparison holds back.
    has_work: bool,
    comparisons: Comparisons,
}

impl<L: Log> Pipeline<L> {
    pub(super) fn new(log: L, pool: BackgroundPool) -> Self {
        Self {
            log,
            tip: None,
            tip_entries: VecDeque::new(),
            unshared_bytes: 0,
            last_entry: None,
            in_flight: FuturesUnordered::new(),
            waiting: VecDeque::new(),
            has_work: false,
            comparisons: Comparisons::new(pool),
        }
    }

    /// Runs until all senders are gone.
    pub(super) async fn run(mut self, mut inbox: UnboundedReceiver<Pending>) {
        loop {
            let busy_until = self.busy_until().filter(|until| *until > Instant::now());
            let is_ready = busy_until.is_none();
            let has_work = self.has_work || self.comparisons.has_ended();

            tokio::select! {
                biased;
                Some((id, answers, appended)) = self.in_flight.next() => {
                    self.settle(id, answers, appended);
                }
                () = self.comparisons.wait() => {}
                () = async {}, if is_ready && has_work => {
                    self.waiting.extend(std::iter::from_fn(|| inbox.try_recv().ok()));
                    self.propose_batch().await;
                }
                // While the planner is busy, new requests do not wake its thread.
                received = inbox.recv(), if is_ready => {
                    let Some(pending) = received else { return };
                    self.waiting.push_back(pending);
                    self.has_work = true;
                }
                () = sleep_until(busy_until.unwrap_or_else(Instant::now)), if !is_ready => {}
            }
        }
    }

    /// Until when the next batch must wait for entries in flight.
    fn busy_until(&self) -> Option<Instant> {
        if self.unshared_bytes >= UNSHARED_BYTES_MAX {
            return self.tip_entries.back().map(|(_, since)| *since + DRAIN_WAIT);
        }
        let (_, since) = self.tip_entries.iter().nth_back(IN_FLIGHT_MAX - 1)?;
        Some(*since + DELAY_MAX)
    }

    /// Plans as many requests as fit in a batch, and appends their effects to the log as one entry.
    async fn propose_batch(&mut self) {
        let mut batch = Batch::new(self.take_tip());
        let mut answers = Answers::new();
        self.plan_compared(&mut batch, &mut answers);
        self.plan_waiting(&mut batch, &mut answers);
        self.has_work = batch.is_full();

        if batch.is_empty() {
            // With no entry in flight, the next batch starts from the published view.
            self.tip = (!self.tip_entries.is_empty()).then_some(batch.into_tip());
            return;
        }

        // The next batch builds on this entry without waiting for it to be applied.
        let entry = batch.finish();
        self.last_entry = Some(entry.id);
        self.tip = entry.tip;
        self.tip_entries.push_back((entry.id, Instant::now()));
        self.unshared_bytes += entry.bytes + answers.len() * REQUEST_BYTES;

        // From here on, the entry may be committed even if this process dies. Its requests are
        // answered only in `settle`.
        let appending = self.log.append(entry.payload).await;
        let completion = appending.map(move |appended| (entry.id, answers, appended));
        self.in_flight.push(completion.boxed_local());
    }

    /// The state on which to plan the next batch: the tip, or else the published view.
    fn take_tip(&mut self) -> State {
        if let Some(tip) = self.tip.take().filter(|_| self.unshared_bytes < UNSHARED_BYTES_MAX) {
            return tip;
        }

        self.drop_tip();
        let applied = self.log.applied();

        // If the view ends in another entry than the tip did, the comparisons used another state.
        let expected_entry = std::mem::replace(&mut self.last_entry, applied.last_entry);
        if expected_entry != applied.last_entry {
            self.comparisons.invalidate_all();
        }
        applied
    }

    fn drop_tip(&mut self) {
        self.tip = None;
        self.tip_entries.clear();
        self.unshared_bytes = 0;
    }

    /// Plans the requests whose previews have been compared, and queues the overtaken ones first.
    fn plan_compared(&mut self, batch: &mut Batch, answers: &mut Answers) {
        while !batch.is_full()
            && let Some((mut pending, result)) = self.comparisons.take_ended()
        {
            match result {
                Some(Ok(verdict)) => self.plan(pending, verdict, batch, answers),
                Some(Err(error)) => pending.answer(Proposed::Failed(error)),
                None if pending.invalidations < COMPARISONS_MAX => {
                    match pending.restarts.record() {
                        Ok(()) => self.waiting.push_front(pending),
                        Err(error) => pending.answer(Proposed::Failed(error)),
                    }
                }
                None => pending.answer(Proposed::Failed(ApiError::new(
                    ApiError::UNAVAILABLE,
                    "the policy kept changing while the change was compared with its preview: \
                     retry with the same request ID",
                ))),
            }
        }
    }

    /// Plans the waiting requests in order, except those that wait for a comparison.
    fn plan_waiting(&mut self, batch: &mut Batch, answers: &mut Answers) {
        let mut held_back = VecDeque::new();
        while !batch.is_full()
            && let Some(pending) = self.waiting.pop_front()
        {
            // An upgrade starts a new entry. Followers apply a whole entry at its new version, and
            // the result of an erasure depends on the version.
            if matches!(pending.request, Request::RaiseVersion { .. }) && !batch.is_empty() {
                self.waiting.push_front(pending);
                break;
            }

            if let Request::Command { envelope, expect, is_revocation, .. } = &pending.request
                && !pending.reply.is_closed()
            {
                let is_revocation = *is_revocation;
                if self.comparisons.holds_back(batch.tip(), envelope, is_revocation) {
                    pending.progress.set(Stage::HeldBack);
                    held_back.push_back(pending);
                    continue;
                }

                // A confirmation is first compared with its preview, unless it is a retry.
                if let Some(expected) = expect
                    && !batch.tip().requests.contains_key(&envelope.request_id)
                {
                    let envelope = envelope.clone();
                    let expected = expected.clone();
                    self.comparisons.start(batch.tip(), pending, envelope, expected, is_revocation);
                    continue;
                }
            }

            self.plan(pending, Verdict::Matches, batch, answers);
        }

        // The requests that were held back keep their place at the front of the queue.
        held_back.append(&mut self.waiting);
        self.waiting = held_back;
    }

    /// Adds one request to the batch, unless its caller has given up.
    fn plan(
        &mut self,
        pending: Pending,
        verdict: Verdict,
        batch: &mut Batch,
        answers: &mut Answers,
    ) {
        // A caller that gave up may have made other changes since. It reads the stage after it has
        // closed the channel, so the stage must be set first.
        pending.progress.set(Stage::Planned(Instant::now()));
        if pending.reply.is_closed() {
            return;
        }

        if Planted::RetryFromTip.is_active()
            && let Request::Command { envelope, .. } = &pending.request
            && let Some(recorded) = batch.tip().requests.get(&envelope.request_id)
        {
            let outcome = recorded.outcome.clone();
            return pending.answer(Proposed::Applied { outcome, cost_bytes: 0 });
        }

        let answer = match &pending.request {
            Request::Command { envelope, redactor, .. } => {
                let (answer, changes) = match redactor {
                    Some(redactor) => batch.add_erasure(envelope, verdict, redactor),
                    None => batch.add_command(envelope, verdict),
                };
                self.comparisons.invalidate(&changes);
                answer
            }
            Request::Event(event) => batch.add_event(event),
            Request::RaiseVersion { to, event } => batch.raise_version(*to, event.as_ref()),
        };
        answers.push((pending, answer));
    }

    /// Answers the requests of an entry that Raft has finished with, or queues them again.
    fn settle(&mut self, id: EntryId, answers: Answers, appended: Appended) {
        self.remove_tip_entry(id, &appended);

        let answers = answers.into_iter();
        match appended {
            // A quorum has synced the entry, so its outcomes survive a crash of this node.
            Appended::Applied { revision, costs } => {
                for (pending, answer) in answers {
                    pending.answer(answer.complete(revision, &costs));
                }
            }
            // The entry changed nothing, so its requests are planned again, in the same order.
            Appended::Void => {
                answers.rev().for_each(|(pending, _)| self.waiting.push_front(pending));
                self.has_work = true;
            }
            Appended::Refused => {
                answers.for_each(|(pending, _)| pending.answer(Proposed::NotLeader));
            }
            // A later leader may still commit the entry, so no request is reported as failed.
            Appended::Unknown(reason) => {
                answers.for_each(|(pending, _)| pending.answer(Proposed::Unknown(reason.clone())));
            }
        }
    }

    /// Removes a finished entry from those of the tip. Drops the tip if that was its last entry,
    /// or if the tip includes effects that may not have been applied.
    fn remove_tip_entry(&mut self, id: EntryId, appended: &Appended) {
        let Some(position) = self.tip_entries.iter().position(|(entry, _)| *entry == id) else {
            return;
        };
        self.tip_entries.remove(position);
        if self.tip_entries.is_empty() || !matches!(appended, Appended::Applied { .. }) {
            self.drop_tip();
        }
    }
}
