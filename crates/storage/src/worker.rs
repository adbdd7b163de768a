//! A worker that processes a queue of requests in batches. A node runs each worker on its own
//! thread. Tests can run it inline in the caller, which makes the order of events deterministic.

use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use parking_lot::Mutex;
use tokio::sync::mpsc;

use crate::fault::{Fault, FaultKind};
use crate::health::Health;

/// Where the storage runs its background work.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Driver {
    /// On dedicated threads.
    Thread,
    /// On the caller's thread, before the call returns.
    Inline,
}

impl Driver {
    /// Runs a long blocking job. The thread driver spawns a thread, so that the caller's is not
    /// blocked.
    pub(crate) async fn run<T: Send + 'static>(
        self,
        name: &str,
        work: impl FnOnce() -> Result<T, Fault> + Send + 'static,
    ) -> Result<T, Fault> {
        match self {
            Self::Inline => work(),
            Self::Thread => {
                let (tx, rx) = tokio::sync::oneshot::channel();
                std::thread::Builder::new()
                    .name(name.to_owned())
                    .spawn(move || drop(tx.send(work())))
                    .map_err(|e| Fault::io(name, &e))?;
                rx.await.map_err(|_gone| {
                    Fault::new(FaultKind::Stopped, name, "the thread exited without a response")
                })?
            }
        }
    }
}

/// The logic of a worker. Each step processes the queued requests as one batch.
pub(crate) trait Step: Send + 'static {
    type Request: Send + 'static;
    /// The name of the thread, which faults also use.
    const NAME: &'static str;
    /// How long the thread waits for further requests before each step, to form larger batches.
    const LINGER: Duration = Duration::ZERO;
    /// Processes the requests in order.
    fn step(&mut self, requests: Vec<Self::Request>);
    /// Whether the next step should run even without a request.
    fn has_backlog(&self) -> bool {
        false
    }
    /// Runs once, after the last step.
    fn close(&mut self);
}

/// The capacity of a worker's queue, beyond which senders wait. A request holds at most one Raft
/// append or one batch of applied entries, so this bounds memory.
const QUEUE_MAX: usize = 256;

/// Owns a [`Step`] and its thread, which it joins when it is closed or dropped.
pub(crate) struct Worker<S: Step>(Inner<S>);

enum Inner<S: Step> {
    Thread { tx: ArcSwapOption<mpsc::Sender<S::Request>>, handle: Mutex<Option<JoinHandle<()>>> },
    Inline(Mutex<Option<S>>),
}

impl<S: Step> Worker<S> {
    pub(crate) fn start(driver: Driver, step: S, health: Health) -> Result<Self, Fault> {
        match driver {
            Driver::Inline => Ok(Self(Inner::Inline(Mutex::new(Some(step))))),
            Driver::Thread => {
                let (tx, rx) = mpsc::channel(QUEUE_MAX);
                let handle = std::thread::Builder::new()
                    .name(S::NAME.to_owned())
                    .spawn(move || run(step, rx, &health))
                    .map_err(|e| Fault::io(S::NAME, &e))?;
                let tx = ArcSwapOption::from_pointee(tx);
                Ok(Self(Inner::Thread { tx, handle: Mutex::new(Some(handle)) }))
            }
        }
    }

    /// Queues a request, waiting while the queue is full.
    pub(crate) async fn send(&self, request: S::Request) -> Result<(), Fault> {
        match &self.0 {
            Inner::Inline(step) => run_inline(step, request),
            Inner::Thread { tx, .. } => {
                let tx: Arc<_> = tx.load_full().ok_or_else(stopped::<S>)?;
                tx.send(request).await.map_err(|_gone| stopped::<S>())
            }
        }
    }

    /// Queues a request, or drops it if the queue is full. That suits a wake-up, because a full
    /// queue means that a step is about to run anyway.
    pub(crate) fn try_send(&self, request: S::Request) {
        match &self.0 {
            Inner::Inline(step) => drop(run_inline(step, request)),
            Inner::Thread { tx, .. } => {
                if let Some(tx) = tx.load_full() {
                    drop(tx.try_send(request));
                }
            }
        }
    }

    /// Processes the queued requests, and then joins the thread.
    pub(crate) fn close(&self) {
        match &self.0 {
            Inner::Inline(step) => {
                if let Some(mut step) = step.lock().take() {
                    step.close();
                }
            }
            Inner::Thread { tx, handle } => {
                tx.store(None);
                let handle = handle.lock().take();
                if let Some(handle) = handle
                    && handle.thread().id() != std::thread::current().id()
                    && handle.join().is_err()
                {
                    tracing::error!(thread = S::NAME, "thread panicked");
                }
            }
        }
    }
}

impl<S: Step> Drop for Worker<S> {
    fn drop(&mut self) {
        self.close();
    }
}

fn stopped<S: Step>() -> Fault {
    Fault::new(FaultKind::Stopped, S::NAME, "the thread has been stopped")
}

fn run_inline<S: Step>(step: &Mutex<Option<S>>, request: S::Request) -> Result<(), Fault> {
    let mut step = step.lock();
    let step = step.as_mut().ok_or_else(stopped::<S>)?;
    step.step(vec![request]);
    Ok(())
}

/// Latches a fault if the thread panics, so that nobody waits for it forever.
struct PanicGuard<'a>(&'a Health, &'static str);

impl Drop for PanicGuard<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.0.fail(&Fault::new(FaultKind::Misuse, self.1, "the thread panicked"));
        }
    }
}

/// Runs steps until the queue closes. An unfinished backlog is left for the next start.
fn run<S: Step>(mut step: S, mut rx: mpsc::Receiver<S::Request>, health: &Health) {
    let _guard = PanicGuard(health, S::NAME);
    loop {
        let mut requests = Vec::new();
        // A backlog does not delay closing.
        if !step.has_backlog() || rx.is_closed() {
            let Some(first) = rx.blocking_recv() else { break };
            requests.push(first);
        }

        std::thread::sleep(S::LINGER);
        while requests.len() < QUEUE_MAX
            && let Ok(next) = rx.try_recv()
        {
            requests.push(next);
        }

        step.step(requests);
    }
    step.close();
}
