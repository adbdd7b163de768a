//! Proposals go to Raft in batches: those that come while earlier batches are under way wait, and form the next.
//!
//! Each batch costs every node a sync, some messages and a new view, however few entries it has. Left to itself Raft begins one as soon as
//! a disk or a follower is free, and a busy node spends its time on many small ones. A proposal that comes alone waits for nothing.

use std::sync::Arc;
use std::time::Duration;

use bailiwick_pdp::admission::Permit;
use futures::FutureExt;
use futures::stream::{BoxStream, StreamExt};
use tokio::sync::{Semaphore, mpsc, oneshot};

/// Batches under way at once: one can be replicated while the other is applied.
const BATCHES_MAX: usize = 2;
/// Proposals of one batch at most.
const BATCH_MAX: usize = 1_024;
/// The time after which a batch no longer keeps the next one waiting. It may be large, or have no quorum.
const WAIT_MAX: Duration = Duration::from_millis(50);

/// The queue of proposals `P`, each of which has a result `R`. Clones share it.
pub struct Proposals<P, R>(mpsc::UnboundedSender<(P, Waiter<R>)>);

/// Who is told a result, and what is held until then.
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
        // Admission bounds what orgs put into it. Operators have no share.
        let (queue, mut queued) = mpsc::unbounded_channel::<(P, Waiter<R>)>();
        let batching = async move {
            let turns = Arc::new(Semaphore::new(BATCHES_MAX));
            while let Ok(turn) = turns.clone().acquire_owned().await {
                let mut batch = Vec::new();
                if queued.recv_many(&mut batch, BATCH_MAX).await == 0 {
                    return;
                }
                // Whoever has given up may have done something else since.
                batch.retain(|(_, (answer, _))| !answer.is_closed());
                if batch.is_empty() {
                    continue;
                }
                let (proposals, waiters): (_, Vec<_>) = batch.into_iter().unzip();
                let mut answering = answer(write(proposals), waiters).boxed();
                tokio::spawn(async move {
                    let is_late = tokio::time::timeout(WAIT_MAX, &mut answering).await.is_err();
                    drop(turn);
                    if is_late {
                        answering.await;
                    }
                });
            }
        };
        (Self(queue), batching)
    }

    /// Proposes something, and returns its result; none if its batch has ended without. Its `permit` is held until the result is
    /// there, also if the caller has gone. What is given up before its batch begins is left out.
    pub async fn propose(&self, proposal: P, permit: Permit) -> Option<R> {
        let (answer, result) = oneshot::channel();
        self.0.send((proposal, (answer, permit))).ok()?;
        result.await.ok()
    }
}

async fn answer<R>(mut results: BoxStream<'static, R>, waiters: Vec<Waiter<R>>) {
    for (answer, permit) in waiters {
        let Some(result) = results.next().await else { return };
        drop(permit);
        drop(answer.send(result));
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

    /// Proposes a number each millisecond to batches that take so long. Returns of each the size of its batch, and when that began.
    async fn batches(count: u32, takes: Duration) -> Vec<(usize, Duration)> {
        let began = Instant::now();
        let proposals = start(move |numbers: Vec<u32>| {
            let batch = (numbers.len(), began.elapsed());
            sleep(takes)
                .map(move |()| futures::stream::iter(numbers).map(move |number| (number, batch)))
                .flatten_stream()
                .boxed()
        });
        let proposed = (0..count).map(async |number| {
            sleep(number * MS).await;
            let (answered, batch) =
                proposals.propose(number, Permit::default()).await.expect("a result");
            assert_eq!(answered, number);
            batch
        });
        join_all(proposed).await
    }

    #[tokio::test(start_paused = true)]
    async fn the_first_wait_for_nothing_and_those_that_come_meanwhile_go_together() {
        assert_eq!(
            batches(5, 10 * MS).await,
            [(1, Duration::ZERO), (1, MS), (3, 10 * MS), (3, 10 * MS), (3, 10 * MS)]
        );
    }

    #[tokio::test(start_paused = true)]
    async fn slow_batches_keep_the_next_one_waiting_for_a_moment_only() {
        assert_eq!(
            batches(3, Duration::from_secs(60)).await,
            [(1, Duration::ZERO), (1, MS), (1, WAIT_MAX)]
        );
    }

    #[tokio::test(start_paused = true)]
    async fn what_is_given_up_while_it_waits_is_not_proposed() {
        let (write, mut written) = mpsc::unbounded_channel();
        let proposals = start(move |numbers: Vec<u32>| {
            write.send(numbers).expect("a receiver");
            futures::stream::pending::<()>().boxed()
        });
        for (number, patience) in [(1, MS), (2, MS), (3, MS), (4, 2 * WAIT_MAX)] {
            tokio::time::timeout(patience, proposals.propose(number, Permit::default()))
                .await
                .expect_err("no result");
        }
        assert_eq!(
            std::iter::from_fn(|| written.try_recv().ok()).collect::<Vec<_>>(),
            [[1], [2], [4]]
        );
    }

    #[tokio::test]
    async fn who_gets_no_result_does_not_wait_for_ever() {
        let proposals = start(|_: Vec<()>| futures::stream::empty::<()>().boxed());
        for _ in 0..=BATCHES_MAX {
            assert_eq!(proposals.propose((), Permit::default()).await, None);
        }
    }
}
