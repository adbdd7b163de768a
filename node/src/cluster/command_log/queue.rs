//! Submits proposals to Raft in batches. Proposals that arrive while earlier batches are in flight
//! wait and form the next batch.
//!
//! Each batch costs every node a sync, several messages and a new view, however few entries it has.
//! Raft would otherwise start a batch as soon as a disk or follower is free, and a busy node would
//! spend its time on many small ones. A lone proposal is not delayed.

use std::sync::Arc;
use std::time::Duration;

use bailiwick_pdp::admission::Permit;
use futures::FutureExt;
use futures::stream::{BoxStream, StreamExt};
use tokio::sync::{Semaphore, mpsc, oneshot};

/// The most batches in flight: one can be replicated while the other is applied.
const BATCHES_MAX: usize = 2;
/// The most proposals in one batch.
const BATCH_MAX: usize = 1_024;
/// How long a batch may delay the next one. A batch can be large or lack a quorum.
const WAIT_MAX: Duration = Duration::from_millis(50);

/// The queue of proposals `P`, each of which has a result `R`. Clones share it.
pub struct Proposals<P, R>(mpsc::UnboundedSender<(P, Waiter<R>)>);

/// The channel for a proposal's result, and the permit that is held until the result is sent.
type Waiter<R> = (oneshot::Sender<R>, Permit);

impl<P, R> Clone for Proposals<P, R> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<P: Send + 'static, R: Send + 'static> Proposals<P, R> {
    /// Creates a queue, and the future that submits its batches for as long as the queue exists.
    /// `write` returns the results of a batch in order.
    pub fn new(
        write: impl Fn(Vec<P>) -> BoxStream<'static, R> + Send + 'static,
    ) -> (Self, impl Future<Output = ()> + Send) {
        // Admission control bounds what organisations can enqueue. Operators have no quota.
        let (queue, queued) = mpsc::unbounded_channel::<(P, Waiter<R>)>();
        (Self(queue), submit_batches(queued, write))
    }

    /// Submits a proposal and returns its result, or `None` if its batch ended without one.
    /// `permit` is held until the result arrives, even if the caller is cancelled. A proposal that
    /// is cancelled before its batch starts is skipped.
    pub async fn propose(&self, proposal: P, permit: Permit) -> Option<R> {
        let (sender, result) = oneshot::channel();
        self.0.send((proposal, (sender, permit))).ok()?;
        result.await.ok()
    }
}

/// Submits the queued proposals in batches, until all senders are gone.
async fn submit_batches<P, R: Send + 'static>(
    mut queued: mpsc::UnboundedReceiver<(P, Waiter<R>)>,
    write: impl Fn(Vec<P>) -> BoxStream<'static, R>,
) {
    let permits = Arc::new(Semaphore::new(BATCHES_MAX));
    while let Ok(batch_permit) = permits.clone().acquire_owned().await {
        let mut batch = Vec::new();
        if queued.recv_many(&mut batch, BATCH_MAX).await == 0 {
            return;
        }

        // Skip cancelled proposals: their callers may have made other changes since.
        batch.retain(|(_, (sender, _))| !sender.is_closed());
        if batch.is_empty() {
            continue;
        }

        // A late batch gives up its permit, but its callers still get their results.
        let (proposals, waiters): (_, Vec<_>) = batch.into_iter().unzip();
        let mut sending = send_results(write(proposals), waiters).boxed();
        tokio::spawn(async move {
            let is_late = tokio::time::timeout(WAIT_MAX, &mut sending).await.is_err();
            drop(batch_permit);
            if is_late {
                sending.await;
            }
        });
    }
}

async fn send_results<R>(mut results: BoxStream<'static, R>, waiters: Vec<Waiter<R>>) {
    for (sender, permit) in waiters {
        let Some(result) = results.next().await else { return };
        drop(permit);
        drop(sender.send(result));
    }
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;
    use tokio::time::{Instant, sleep};

    use super::*;

    const MS: Duration = Duration::from_millis(1);

    fn start<P: Send + 'static, R: Send + 'static>(
        write: impl Fn(Vec<P>) -> BoxStream<'static, R> + Send + 'static,
    ) -> Proposals<P, R> {
        let (proposals, batching) = Proposals::new(write);
        tokio::spawn(batching);
        proposals
    }

    /// Proposes one number per millisecond, with each batch taking `latency`. Returns the size and
    /// start time of each proposal's batch.
    async fn run_batches(count: u32, latency: Duration) -> Vec<(usize, Duration)> {
        let started = Instant::now();
        let proposals = start(move |numbers: Vec<u32>| {
            let batch = (numbers.len(), started.elapsed());
            sleep(latency)
                .map(move |()| futures::stream::iter(numbers).map(move |number| (number, batch)))
                .flatten_stream()
                .boxed()
        });
        let proposed = (0..count).map(async |number| {
            sleep(number * MS).await;
            let (result, batch) =
                proposals.propose(number, Permit::default()).await.expect("a result");
            assert_eq!(result, number);
            batch
        });
        join_all(proposed).await
    }

    #[tokio::test(start_paused = true)]
    async fn the_first_proposals_are_immediate_and_later_ones_are_batched() {
        assert_eq!(
            run_batches(5, 10 * MS).await,
            [(1, Duration::ZERO), (1, MS), (3, 10 * MS), (3, 10 * MS), (3, 10 * MS)]
        );
    }

    #[tokio::test(start_paused = true)]
    async fn slow_batches_delay_the_next_only_briefly() {
        assert_eq!(
            run_batches(3, Duration::from_secs(60)).await,
            [(1, Duration::ZERO), (1, MS), (1, WAIT_MAX)]
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_proposal_cancelled_in_the_queue_is_skipped() {
        let (write, mut written) = mpsc::unbounded_channel();
        let proposals = start(move |numbers: Vec<u32>| {
            write.send(numbers).expect("a receiver");
            futures::stream::pending::<()>().boxed()
        });
        for (number, wait) in [(1, MS), (2, MS), (3, MS), (4, 2 * WAIT_MAX)] {
            tokio::time::timeout(wait, proposals.propose(number, Permit::default()))
                .await
                .expect_err("no result");
        }
        assert_eq!(
            std::iter::from_fn(|| written.try_recv().ok()).collect::<Vec<_>>(),
            [[1], [2], [4]]
        );
    }

    #[tokio::test]
    async fn a_batch_without_results_releases_its_callers() {
        let proposals = start(|_: Vec<()>| futures::stream::empty::<()>().boxed());
        for _ in 0..=BATCHES_MAX {
            assert_eq!(proposals.propose((), Permit::default()).await, None);
        }
    }
}
