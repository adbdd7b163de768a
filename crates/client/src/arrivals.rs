//! Counts the bytes that arrive from a node, to distinguish a slow link from a silent node.

use std::future::Future;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bailiwick_rpc::net::{BoxIo, Listener, Net};
use futures::future::BoxFuture;
use tokio::time::error::Elapsed;
use tokio::time::{Instant, timeout};
use tokio_util::io::InspectReader;

/// How much has arrived from one node, on all connections to it.
#[derive(Default, Debug)]
pub(crate) struct Arrivals {
    bytes: AtomicU64,
    /// The value of `bytes` when the last answer was complete.
    answered: AtomicU64,
}

impl Arrivals {
    /// How many bytes have arrived so far.
    pub fn received(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Notes that an answer is complete.
    pub fn answered(&self) {
        self.answered.store(self.bytes.load(Ordering::Relaxed), Ordering::Relaxed);
    }

    /// Waits for an answer until the node has been silent for the time `silence`, or until the time
    /// `whole` is over. A node isn't silent while part of an answer arrives from it, even if that
    /// answer is for another call.
    pub async fn unless_silent<T>(
        &self,
        silence: Duration,
        whole: Duration,
        answer: impl Future<Output = T>,
    ) -> Result<T, Elapsed> {
        let until = Instant::now() + whole;
        let (mut answer, mut time) = (pin!(answer), silence);
        loop {
            let before = self.bytes.load(Ordering::Relaxed);
            let waited =
                timeout(time.min(until.saturating_duration_since(Instant::now())), &mut answer)
                    .await;
            let bytes = self.bytes.load(Ordering::Relaxed);
            if waited.is_ok() || bytes == before || Instant::now() >= until {
                return waited;
            }
            time = match bytes > self.answered.load(Ordering::Relaxed) {
                true => silence,
                // An answer to another call has just come. More of this one may follow it: that
                // shows in a moment.
                false if time == silence => silence / 4,
                false => return waited,
            };
        }
    }
}

/// A network that counts the bytes that arrive.
#[derive(Debug)]
pub(crate) struct Counted {
    pub net: Arc<dyn Net>,
    pub arrivals: Arc<Arrivals>,
}

impl Net for Counted {
    fn connect<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<BoxIo>> {
        Box::pin(async move {
            let arrivals = Arc::clone(&self.arrivals);
            let count = move |bytes: &[u8]| {
                arrivals
                    .bytes
                    .fetch_add(u64::try_from(bytes.len()).unwrap_or_default(), Ordering::Relaxed);
            };
            Ok(Box::new(InspectReader::new(self.net.connect(addr).await?, count)) as BoxIo)
        })
    }

    fn bind<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Listener>>> {
        self.net.bind(addr)
    }
}

#[cfg(test)]
mod tests {
    use futures::future::{pending, ready};
    use tokio::time::sleep;

    use super::*;

    const SILENCE: Duration = Duration::from_millis(50);

    /// How long a node is waited for that sends a byte every 20 ms, and a whole answer with each if
    /// it is `answering` others.
    async fn waited(whole: Duration, answering: bool) -> Duration {
        let (arrivals, began) = (Arrivals::default(), Instant::now());
        let arriving = async {
            loop {
                arrivals.bytes.fetch_add(1, Ordering::Relaxed);
                if answering {
                    arrivals.answered();
                }
                sleep(Duration::from_millis(20)).await;
            }
        };
        tokio::select! {
            waited = arrivals.unless_silent(SILENCE, whole, pending::<()>()) => assert!(waited.is_err()),
            () = arriving => {}
        }
        began.elapsed()
    }

    #[tokio::test(start_paused = true)]
    async fn an_answer_is_waited_for_while_it_arrives_and_no_longer_than_the_whole_time() {
        assert!(waited(4 * SILENCE, false).await >= 4 * SILENCE);
        let others = waited(100 * SILENCE, true).await;
        assert!(others < 50 * SILENCE, "answers to others say nothing about this one: {others:?}");
        let (arrivals, part) = (Arrivals::default(), SILENCE / 5);
        let arriving = async {
            for parts in 1..=u32::MAX {
                sleep(part).await;
                arrivals.bytes.fetch_add(1, Ordering::Relaxed);
                if parts % 5 == 4 {
                    arrivals.answered();
                }
            }
        };
        let began = Instant::now();
        tokio::select! {
            _ = arrivals.unless_silent(SILENCE, 10 * SILENCE, pending::<()>()) => {}
            () = arriving => {}
        }
        assert!(
            began.elapsed() >= 10 * SILENCE,
            "parts of an answer came all the time, between answers to others: {:?}",
            began.elapsed()
        );
        let arrivals = Arrivals::default();
        assert!(arrivals.unless_silent(SILENCE, 100 * SILENCE, pending::<()>()).await.is_err());
        assert_eq!(arrivals.unless_silent(SILENCE, SILENCE, ready(7)).await.ok(), Some(7));
    }
}
