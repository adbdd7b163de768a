//! `Client`, which performs the I/O for calls to a cluster. `failover` chooses the node for each
//! attempt, `choice` keeps all calls within one cluster, and `write` decides what follows each reply
//! to a write.

use std::error::Error;
use std::fmt;
use std::future::Future;
use std::path::Path;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use arc_swap::ArcSwap;
use bailiwick_model::command::Command;
use bailiwick_model::ids::{ObjectId, RequestId, Revision};
use bailiwick_rpc::api::{ApiError, SubmitRequest, encode_command};
use bailiwick_rpc::call::{Call, OutcomeRequest, encode_body};
use bailiwick_rpc::codec::{NO_ROOM, context_within, decode};
use bailiwick_rpc::connect::{ConnectError, connect};
use bailiwick_rpc::pool::Link;
use bailiwick_rpc::preface::{ClientHello, RefusalCode};
use bailiwick_rpc::tls::{caller_client_config, server_name_of};
use futures::FutureExt;
use futures::future::{BoxFuture, join_all};
use tarpc::client::RpcError;
use tarpc::context::Context;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tokio_util::sync::{CancellationToken, DropGuard};
use tokio_util::task::TaskTracker;

use crate::arrivals::Counted;
use crate::calls::call;
use crate::choice::Choice;
use crate::clock::{ClusterClock, is_rejected_for_its_time};
use crate::config::{ClientConfig, Credential};
use crate::error::ClientError;
use crate::failover::{Event, Failover, Place as NodeIndex, Purpose};
use crate::health::{ClusterHealth, picture};
use crate::pool::{Calling, Changes, Dialled, Live, NodeSlots, Service};
use crate::write::{Heard, Next, NotMade, Write, WriteOutcome, is_passing};
use round::Round;
pub(crate) use stale::Quality;

mod round;
mod stale;
mod survey;

/// How long the client waits for an answer beyond the deadline that the node was given.
const ANSWER_SLACK: Duration = Duration::from_millis(250);

/// How long a node must have been silent to count as failed when its caller cancels a check.
const SILENCE_MIN: Duration = Duration::from_millis(100);

/// The timeout of a small write on one node. The node itself reports a timeout after 5 s.
const SMALL_WRITE_WAIT: Duration = Duration::from_secs(6);

/// The most time that a write reserves for the reply to its last attempt.
const REPLY_RESERVE_MAX: Duration = Duration::from_secs(1);

/// The size in bytes from which a command may take long to send.
const LARGE_COMMAND: usize = 64 * 1024;

/// The maximum timeout. Longer ones are clamped, because adding them to an `Instant` can overflow.
const TIME_MAX: Duration = Duration::from_secs(24 * 3600);

/// A client of a cluster. Clones share their connections.
#[derive(Clone)]
pub struct Client {
    inner: Arc<Inner>,
    /// Ends the probes when the last clone is dropped.
    _probes: Arc<DropGuard>,
}

struct Inner {
    config: ClientConfig,
    /// The credential for new connections.
    credential: ArcSwap<Credential>,
    /// The runtime on which the client was created. Connections run there, because a caller's
    /// runtime may end sooner.
    runtime: Handle,
    tls: Arc<ArcSwap<rustls::ClientConfig>>,
    nodes: Vec<NodeSlots>,
    machine: Mutex<Machine>,
    health: watch::Sender<ClusterHealth>,
    failing_over: AtomicUsize,
    /// When a stale answer may next cause the failed nodes to be probed.
    probe_at_ms: AtomicU64,
    started: Instant,
    clock: ClusterClock,
    tasks: TaskTracker,
    /// Ends the probes.
    stop: CancellationToken,
}

struct Machine {
    failover: Failover,
    troubles: Vec<Option<String>>,
    choice: Choice,
    /// Cancelled once the last survey has ended. `None` before the first.
    survey: Option<CancellationToken>,
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client").field("nodes", &self.inner.config.nodes).finish_non_exhaustive()
    }
}

/// A command, with the options for submitting it.
#[derive(Clone, PartialEq, Debug)]
pub struct Change {
    /// The command to apply.
    pub command: Command,
    /// The request ID, which makes a retry safe. By default, the client generates one.
    pub request_id: Option<RequestId>,
    /// The objects on which the change is based, each with the revision that last changed it.
    pub reads: Vec<(ObjectId, Revision)>,
    /// The digest of a preview. The change is rejected if its impact differs from that preview.
    pub expect: Option<String>,
    /// The reason for the audit log.
    pub reason: Option<String>,
    /// The ID of the import of which this change is a batch.
    pub job: Option<RequestId>,
    /// The timeout, including any queries for the outcome. Defaults to
    /// [`ClientConfig::write_timeout`].
    pub timeout: Option<Duration>,
}

impl Change {
    /// Creates a change that has only a command.
    pub fn new(command: Command) -> Self {
        Self {
            command,
            request_id: None,
            reads: Vec::new(),
            expect: None,
            reason: None,
            job: None,
            timeout: None,
        }
    }
}

/// Returns a new request ID with the time of the local clock. The cluster rejects it if that clock
/// is wrong; [`Client::new_request_id`] uses the cluster's time.
pub fn new_request_id() -> RequestId {
    RequestId(ulid::Ulid::generate().0)
}

/// The time limits of a read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct TimeLimits {
    /// The timeout of the whole call, over all nodes.
    pub whole: Duration,
    /// How long one node may be silent before the next is tried.
    pub attempt: Duration,
    /// Whether the call's duration counts as a round trip to the node. It does not for long polls
    /// and other calls in which the node waits.
    pub measures: bool,
}

impl TimeLimits {
    /// Returns limits with the same timeout for one node and for the whole call. The call's
    /// duration does not count as a round trip.
    fn uniform(time: Duration) -> Self {
        Self { whole: time, attempt: time, measures: false }
    }

    fn bounded(self) -> Self {
        Self { whole: self.whole.min(TIME_MAX), attempt: self.attempt.min(TIME_MAX), ..self }
    }
}

/// Why a call to one node failed.
enum CallFault {
    /// No connection.
    NotConnected(Arc<ConnectError>),
    /// The node is not known to belong to the client's cluster. Nothing was sent.
    Unconfirmed(String),
    /// The node admits no more calls on this connection. The call was certainly not executed.
    Busy,
    /// The message can't be encoded, and nothing was sent.
    Unsendable(String),
    /// The node couldn't read the message.
    Garbled(String),
    /// The connection broke. The call may have been executed.
    Lost(String),
    /// No answer came in time. The call may have been executed.
    Late,
}

impl fmt::Display for CallFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotConnected(error) => error.fmt(f),
            Self::Busy => f.write_str("the node is overloaded"),
            Self::Unconfirmed(cause) | Self::Unsendable(cause) | Self::Garbled(cause) => {
                f.write_str(cause)
            }
            Self::Lost(cause) => write!(f, "connection lost: {cause}"),
            Self::Late => f.write_str("request timed out"),
        }
    }
}

impl Client {
    /// Creates a client, and reads its certificates. Connections are opened on first use, or by the
    /// probes if [`ClientConfig::probe_every`] is set. Fails outside a Tokio runtime.
    pub fn connect(mut config: ClientConfig) -> Result<Self, ClientError> {
        for time in
            [&mut config.read_timeout, &mut config.attempt_timeout, &mut config.write_timeout]
        {
            *time = TIME_MAX.min(*time);
        }
        if config.nodes.is_empty() {
            return Err(ClientError::Setup(
                "no nodes are configured: specify at least one as `host:port`".to_owned(),
            ));
        }
        for addr in &config.nodes {
            server_name_of(addr)?;
        }

        let tls = Arc::new(ArcSwap::new(tls_of(&config.ca, &config.credential)?));
        let runtime = Handle::try_current().map_err(|_| {
            ClientError::Setup("no Tokio runtime is running: create the client inside one".into())
        })?;

        let count = config.nodes.len();
        let machine = Machine {
            failover: Failover::new(config.failover, count, rand::random::<u16>().into()),
            troubles: vec![None; count],
            choice: Choice::default(),
            survey: None,
        };
        let health =
            watch::Sender::new(picture(&machine.failover, &config.nodes, &machine.troubles, false));
        let nodes = config.nodes.iter().map(|_| NodeSlots::default()).collect();
        let inner = Arc::new(Inner {
            credential: ArcSwap::from_pointee(config.credential.clone()),
            runtime,
            config,
            tls,
            nodes,
            machine: Mutex::new(machine),
            health,
            failing_over: AtomicUsize::new(0),
            probe_at_ms: AtomicU64::new(0),
            started: Instant::now(),
            clock: ClusterClock::default(),
            tasks: TaskTracker::new(),
            stop: CancellationToken::new(),
        });

        let stop = inner.stop.clone();
        if let Some(every) = inner.config.probe_every {
            inner.tasks.spawn(probe_for_ever(Arc::downgrade(&inner), every, stop.clone()));
        }
        Ok(Self { inner, _probes: Arc::new(stop.drop_guard()) })
    }

    /// Returns a receiver that is notified whenever the health of a node changes.
    pub fn health(&self) -> watch::Receiver<ClusterHealth> {
        self.inner.health.subscribe()
    }

    /// Returns the client's configuration.
    pub fn config(&self) -> &ClientConfig {
        &self.inner.config
    }

    /// Replaces the credential for new connections, for example before a token expires.
    pub fn authenticate(&self, credential: Credential) -> Result<(), ClientError> {
        tls_of(&self.inner.config.ca, &credential)?;
        self.inner.credential.store(Arc::new(credential));
        self.reload()
    }

    /// Reloads the client certificate and the CA for new connections. This is rarely needed: the
    /// client reads the CA for each connection, and the certificate when a node refuses it.
    pub fn reload(&self) -> Result<(), ClientError> {
        self.inner.tls.store(tls_of(&self.inner.config.ca, &self.inner.credential.load())?);
        self.inner.nodes.iter().for_each(NodeSlots::forget);
        self.inner.note(&Event::Reloaded, None);
        Ok(())
    }

    /// Waits for the calls in progress, and closes all connections, including those of clones.
    /// Calls that are still waiting for a connection fail, and so do later calls on clones.
    pub async fn close(self) {
        self.inner.stop.cancel();
        self.inner.nodes.iter().for_each(NodeSlots::forget);
        let tasks = self.inner.tasks.clone();
        // A connection ends when nobody has it any more.
        drop(self);
        tasks.close();
        tasks.wait().await;
    }

    /// Returns the configured time limits of a read.
    pub(crate) fn limits(&self) -> TimeLimits {
        let config = &self.inner.config;
        TimeLimits { whole: config.read_timeout, attempt: config.attempt_time(), measures: true }
    }

    /// Sends a read to any node, and fails over to the others.
    pub(crate) async fn read<S, T, F, Fut>(
        &self,
        limits: TimeLimits,
        call: F,
    ) -> Result<T, ClientError>
    where
        S: Service,
        F: Fn(S::Stub, Context) -> Fut,
        Fut: Future<Output = Result<Result<T, ApiError>, RpcError>>,
    {
        self.read_until::<S, _, _, _>(limits, call, |_| Quality::Final).await
    }

    /// Like `read`, but tries the other nodes while the answers are not final. If none is, returns
    /// the best one.
    pub(crate) async fn read_until<S, T, F, Fut>(
        &self,
        limits: TimeLimits,
        call: F,
        quality: impl Fn(&T) -> Quality,
    ) -> Result<T, ClientError>
    where
        S: Service,
        F: Fn(S::Stub, Context) -> Fut,
        Fut: Future<Output = Result<Result<T, ApiError>, RpcError>>,
    {
        let limits = limits.bounded();
        let mut until = Instant::now() + limits.whole;
        let mut round = Round::new(&self.inner);
        let mut last_refusal = None;
        let mut is_unsupported = false;
        let mut best: Option<(Quality, T)> = None;
        let mut passed_over = Vec::new();
        loop {
            let left = until.saturating_duration_since(Instant::now());
            let next = if matches!(best, Some((Quality::Stale(_), _))) {
                // During an outage, checks must not wait for the failed nodes again and again.
                self.inner.probe_failed_nodes();
                round.next_not_down().filter(|_| !left.is_zero())
            } else if best.is_some() || is_unsupported {
                round.next_at_once().filter(|_| !left.is_zero())
            } else {
                round.next(Purpose::Read, left).await
            };
            let Some(index) = next else {
                return match (best, last_refusal) {
                    (Some((_, answer)), _) => Ok(answer),
                    (None, Some(refusal)) => Err(ClientError::Api(refusal)),
                    (None, None) => Err(round.error()),
                };
            };

            let remaining = TimeLimits { whole: left, ..limits };
            match self.inner.call::<S, _, _, _>(index, remaining, &call).await {
                Ok(Ok(answer)) if quality(&answer) == Quality::Final => {
                    // Others are asked first from now on.
                    for index in passed_over {
                        let cause = "the node could not serve the request".to_owned();
                        self.inner.failed(index, false, cause);
                    }
                    return Ok(answer);
                }
                Ok(Ok(answer)) => {
                    if best.is_none() {
                        // The others may be silent, and this answer is true. They may also be far
                        // away.
                        until = until.min(Instant::now() + self.inner.config.attempt_timeout);
                    }
                    let quality = quality(&answer);
                    if best.as_ref().is_none_or(|(known, _)| *known <= quality) {
                        best = Some((quality, answer));
                    }
                    passed_over.push(index);
                }
                // Another node may be fresher, or have room.
                Ok(Err(error)) if is_passing(&error) => {
                    round.refused(&error, until).await;
                    last_refusal = Some(error);
                }
                // During a rolling upgrade, another node may know the read.
                Ok(Err(error)) if error.code == ApiError::UNSUPPORTED => {
                    is_unsupported = true;
                    last_refusal.get_or_insert(error);
                }
                Ok(Err(error)) => return Err(ClientError::Api(error)),
                Err(CallFault::Unsendable(cause)) => {
                    return Err(ApiError::new(ApiError::BAD_REQUEST, cause).into());
                }
                Err(CallFault::Garbled(cause)) => return Err(ClientError::Message(cause)),
                Err(CallFault::Late) if S::LONG_ANSWERS && best.is_none() => {
                    if let Some(error) = self.give_up_if_too_slow(index, limits, until).await {
                        return Err(error);
                    }
                    round.failing_over();
                }
                Err(
                    CallFault::NotConnected(_)
                    | CallFault::Unconfirmed(_)
                    | CallFault::Busy
                    | CallFault::Lost(_)
                    | CallFault::Late,
                ) => round.failing_over(),
            }
        }
    }

    /// Returns the error for a read that has timed out on a healthy node. Another node would have
    /// even less time for the same work, so it is not tried.
    async fn give_up_if_too_slow(
        &self,
        index: NodeIndex,
        limits: TimeLimits,
        until: Instant,
    ) -> Option<ClientError> {
        let left = until.saturating_duration_since(Instant::now());
        if left.is_zero() || left >= limits.attempt {
            return None;
        }

        // If the node hangs, most of the time must remain for another one.
        let probe = self.inner.probe(index).boxed();
        if !timeout(left / 4, probe).await.unwrap_or(false) {
            return None;
        }

        let sentence = self.inner.sentence(index, &CallFault::Late);
        let cause = format!(
            "{sentence} after {:.1} s although the node is responsive: allow more time, or narrow \
             the request",
            limits.attempt.as_secs_f64()
        );
        Some(ClientError::NoNode { tried: vec![cause] })
    }

    /// Sends a call to one node, without failover.
    pub(crate) async fn ask_node<S, T, F, Fut>(
        &self,
        index: usize,
        limits: TimeLimits,
        call: F,
    ) -> Result<T, ClientError>
    where
        S: Service,
        F: Fn(S::Stub, Context) -> Fut,
        Fut: Future<Output = Result<Result<T, ApiError>, RpcError>>,
    {
        match self.inner.call::<S, _, _, _>(index, limits.bounded(), &call).await {
            Ok(answer) => answer.map_err(ClientError::Api),
            Err(fault) => {
                Err(ClientError::NoNode { tried: vec![self.inner.sentence(index, &fault)] })
            }
        }
    }

    /// Submits a change. After an error, nothing was changed. If the change may have been applied,
    /// the outcome is [`WriteOutcome::Unknown`] instead.
    ///
    /// A change without a request ID does not depend on the local clock: if the cluster rejects the
    /// time in the generated ID, the client fetches the cluster's time and sends a new ID.
    pub async fn submit(&self, change: Change) -> Result<WriteOutcome, ClientError> {
        let time = change.timeout.unwrap_or(self.inner.config.write_timeout).min(TIME_MAX);
        let until = Instant::now() + time;
        let left = || until.saturating_duration_since(Instant::now());
        let mut request = SubmitRequest {
            request_id: change.request_id.unwrap_or_else(|| self.new_request_id()),
            command: encode_command(&change.command)?,
            reads: change.reads,
            expect: change.expect,
            reason: change.reason,
            job: change.job,
        };

        let outcome = self.write(&request, time).await?;
        if change.request_id.is_some() || !is_rejected_for_its_time(&outcome) {
            return Ok(outcome);
        }

        // The cluster rejected the time in the generated id. `whoami` learns the cluster's time.
        match timeout(left(), self.whoami()).await {
            Ok(Ok(who)) if who.now.is_some() => {
                request.request_id = self.new_request_id();
                self.write(&request, left()).await
            }
            Ok(_) | Err(_) => Ok(outcome),
        }
    }

    /// Returns a new request ID with the cluster's time, for a caller that needs the ID before it
    /// submits. Call [`Client::whoami`] first, or the ID has the local time.
    pub fn new_request_id(&self) -> RequestId {
        self.inner.clock.new_request_id()
    }

    pub(crate) fn clock(&self) -> &ClusterClock {
        &self.inner.clock
    }

    /// Submits a request that is already encoded, for retries that must be byte-identical.
    pub async fn submit_request(
        &self,
        request: SubmitRequest,
        time: Duration,
    ) -> Result<WriteOutcome, ClientError> {
        self.write(&request, time).await
    }

    /// Sends a request, and asks for its outcome if the reply is lost.
    async fn write(
        &self,
        request: &SubmitRequest,
        time: Duration,
    ) -> Result<WriteOutcome, ClientError> {
        let until = Instant::now() + time.min(TIME_MAX);
        let last_retry = until - (time / 10).min(REPLY_RESERVE_MAX);
        let mut write = Write::new(request.request_id);
        let mut round = Round::new(&self.inner);
        let mut next = Next::Send;

        loop {
            let asks_outcome = match next {
                Next::Send => false,
                Next::AskOutcome => true,
                Next::Done(outcome) => return Ok(outcome),
                Next::NotMade(NotMade::Refused(error)) => return Err(ClientError::Api(error)),
                Next::NotMade(NotMade::NotSent(_)) => return Err(round.error()),
            };

            // A retry that the deadline cuts off would turn a refusal into an unknown outcome.
            let give_up = if write.may_have_happened() { until } else { last_retry };
            let left = give_up.saturating_duration_since(Instant::now());
            let purpose = if asks_outcome { Purpose::Read } else { Purpose::Write };
            let Some(index) = round.next(purpose, left).await else {
                next = write.on(Heard::TimeIsUp);
                continue;
            };

            // Choosing the node may have included a pause.
            let left = until.saturating_duration_since(Instant::now());
            let heard = if asks_outcome {
                self.ask_outcome(index, request.request_id, left).await
            } else {
                self.send(index, request, left).await
            };

            match &heard {
                Heard::NotSent(_) | Heard::Lost(_) => round.failing_over(),
                Heard::Error(error) => round.refused(error, until).await,
                Heard::Answer(_) | Heard::Outcome(_) | Heard::TimeIsUp => {}
            }
            next = write.on(heard);
        }
    }

    async fn send(&self, index: NodeIndex, request: &SubmitRequest, left: Duration) -> Heard {
        // The leader computes a confirmation's impact again, which takes as long as its preview.
        let may_take_long = request.command.len() >= LARGE_COMMAND || request.expect.is_some();
        let time = time_of_write(may_take_long, left, self.inner.config.attempt_timeout);
        let call = |stub: <Changes as Service>::Stub, context| {
            let request = request.clone();
            async move { stub.submit(context, request).await }
        };
        match self.inner.call::<Changes, _, _, _>(index, TimeLimits::uniform(time), call).await {
            Ok(Ok(reply)) => Heard::Answer(reply),
            Ok(Err(error)) => Heard::Error(error),
            Err(fault) => heard(fault, &self.inner, index),
        }
    }

    async fn ask_outcome(&self, index: NodeIndex, id: RequestId, left: Duration) -> Heard {
        let body = match encode_body(&OutcomeRequest::new(id)) {
            Ok(body) => body,
            Err(error) => return Heard::NotSent(error.to_string()),
        };
        let name = OutcomeRequest::NAME.to_owned();

        let limits = TimeLimits::uniform(self.inner.config.attempt_timeout.min(left));
        match self.inner.call::<Calling, _, _, _>(index, limits, call!(call, name, body)).await {
            Ok(Ok(reply)) => match decode(&reply) {
                Ok(outcome) => Heard::Outcome(outcome),
                Err(error) => heard(CallFault::Garbled(error.to_string()), &self.inner, index),
            },
            Ok(Err(error)) => Heard::Error(error),
            Err(fault) => heard(fault, &self.inner, index),
        }
    }

    /// The index of a node in the configuration, once the node has reported its ID.
    pub(crate) fn index_of(&self, id: u64) -> Option<NodeIndex> {
        self.inner.lock().failover.nodes().iter().position(|node| node.id == Some(id))
    }

    /// Notes the leader that a node has named.
    pub(crate) fn leader_is(&self, id: Option<u64>) {
        self.inner.note(&Event::Leader { id }, None);
    }
}

/// The timeout of a write on one node, which waits for a quorum and perhaps for an election. It is
/// half of the remaining time, so that the rest can be used to query the outcome.
fn time_of_write(may_take_long: bool, left: Duration, attempt: Duration) -> Duration {
    let half = left / 2;
    let time = if may_take_long { half } else { half.min(SMALL_WRITE_WAIT) };
    time.max(attempt).min(left)
}

/// Translates the failure of a call into what it means for the write.
fn heard(fault: CallFault, inner: &Inner, index: NodeIndex) -> Heard {
    let sentence = inner.sentence(index, &fault);
    match fault {
        CallFault::NotConnected(_) | CallFault::Unconfirmed(_) | CallFault::Busy => {
            Heard::NotSent(sentence)
        }
        CallFault::Unsendable(cause) => Heard::Error(ApiError::new(ApiError::BAD_REQUEST, cause)),
        // Perhaps only the answer couldn't be read: then the request has arrived.
        CallFault::Garbled(_) | CallFault::Lost(_) | CallFault::Late => Heard::Lost(sentence),
    }
}

fn tls_of(ca: &Path, credential: &Credential) -> Result<Arc<rustls::ClientConfig>, ClientError> {
    let own = match credential {
        Credential::Certificate(files) => Some(files),
        Credential::None | Credential::Token(_) => None,
    };
    Ok(caller_client_config(ca, own)?)
}

/// Returns `tls` with the CAs that the file has now, so that a removed CA is no longer trusted. If
/// the file can't be read, nothing changes.
fn with_current_cas(tls: &Arc<rustls::ClientConfig>, ca: &Path) -> Arc<rustls::ClientConfig> {
    let Ok(mut renewed) = caller_client_config(ca, None) else { return Arc::clone(tls) };
    Arc::make_mut(&mut renewed).client_auth_cert_resolver =
        Arc::clone(&tls.client_auth_cert_resolver);
    renewed
}

/// Whether the node refused the connection because it is overloaded.
fn is_busy(error: &ConnectError) -> bool {
    error.refusal().is_some_and(|refusal| refusal.code == RefusalCode::BUSY)
}

impl Inner {
    /// Makes one call to one node, and reports the result to `failover`.
    async fn call<S, T, F, Fut>(
        self: &Arc<Self>,
        index: NodeIndex,
        limits: TimeLimits,
        call: F,
    ) -> Result<Result<T, ApiError>, CallFault>
    where
        S: Service,
        F: Fn(S::Stub, Context) -> Fut,
        Fut: Future<Output = Result<Result<T, ApiError>, RpcError>>,
    {
        self.ask_home::<S>();
        let answer = self.ask::<S, _, _, _>(index, limits, call).await;
        if let Err(fault) = &answer {
            self.blame(index, fault);
        }
        answer
    }

    /// Probes the home node in the background, so that reads return to it once it has recovered.
    /// Calls in progress stay on their connections.
    fn ask_home<S: Service>(self: &Arc<Self>) {
        let Some(home) = self.lock().failover.home_to_ask(self.now_ms()) else { return };
        let inner = Arc::clone(self);
        self.tasks.spawn_on(
            async move {
                if inner.probe(home).await && inner.connection::<S>(home).await.is_ok() {
                    inner.note(&Event::HomeIsWell, None);
                }
            },
            &self.runtime,
        );
    }

    /// Makes one call to one node: connects if necessary, and applies the time limits. Reports an
    /// answer to `failover`, and leaves it to the caller to report a failure.
    async fn ask<S, T, F, Fut>(
        self: &Arc<Self>,
        index: NodeIndex,
        limits: TimeLimits,
        call: F,
    ) -> Result<Result<T, ApiError>, CallFault>
    where
        S: Service,
        F: Fn(S::Stub, Context) -> Fut,
        Fut: Future<Output = Result<Result<T, ApiError>, RpcError>>,
    {
        let arrivals = &self.node(index).arrivals;
        let silence = limits.attempt.min(limits.whole);
        let until = Instant::now() + limits.whole;
        let left = || until.saturating_duration_since(Instant::now());

        // A node that is starting accepts connections long before it answers.
        let connecting = silence.min(self.config.attempt_timeout).min(limits.whole);
        let live =
            match arrivals.unless_silent(connecting, left(), self.connection::<S>(index)).await {
                Ok(connected) => connected.map_err(CallFault::NotConnected)?,
                Err(_) => return Err(self.connect_timed_out::<S>(index, connecting)),
            };
        self.admit(index, &live, left()).await?;

        // The call's time starts once it is connected, because on a slow link connecting takes
        // longer than the answer.
        let asked = Instant::now();
        let time = if S::LONG_ANSWERS { left() } else { silence.min(left()) };
        let call = call(live.stub.clone(), context_within(time));

        // People cancel other reads, which may take long.
        let is_check = limits.measures && !S::LONG_ANSWERS;
        let waiting = is_check.then(|| Waiting {
            inner: self,
            index,
            live: &live,
            asked,
            received: arrivals.received(),
        });
        let answer =
            arrivals.unless_silent(silence + ANSWER_SLACK, time + ANSWER_SLACK, call).await;
        // The caller hasn't given up.
        std::mem::forget(waiting);

        let took = asked.elapsed();
        let answer = self.classify(index, answer, &live, limits.measures.then_some(took));
        // A silent connection may hang for as long as TCP likes: the next call makes a new one.
        if matches!(answer, Err(CallFault::Late)) && self.is_long_wait(time) {
            live.discard();
        }
        answer
    }

    /// Returns the fault for a connection that was not made in time. After a long wait, it also
    /// abandons the attempt to connect.
    fn connect_timed_out<S: Service>(&self, index: NodeIndex, waited: Duration) -> CallFault {
        if self.is_long_wait(waited) {
            S::slot(self.node(index)).give_up();
        }
        let addr = self.config.nodes.get(index).cloned().unwrap_or_default();
        CallFault::NotConnected(Arc::new(ConnectError::Unreachable {
            addr,
            source: std::io::ErrorKind::TimedOut.into(),
        }))
    }

    /// Whether a timeout after this time justifies abandoning a connection. On a slow link, a
    /// caller with less time finds the connection ready when it retries.
    fn is_long_wait(&self, time: Duration) -> bool {
        time >= self.config.attempt_timeout / 2
    }

    /// Reports a failed call to `failover`, if the node is to blame.
    fn blame(&self, index: NodeIndex, fault: &CallFault) {
        let lasting = matches!(fault, CallFault::NotConnected(error) if !error.is_passing());
        match fault {
            // The fault lies in this call, not in the node.
            CallFault::Unsendable(_) | CallFault::Garbled(_) => {}
            CallFault::NotConnected(_)
            | CallFault::Unconfirmed(_)
            | CallFault::Busy
            | CallFault::Lost(_)
            | CallFault::Late => {
                self.failed(index, lasting, fault.to_string());
            }
        }
    }

    fn failed(&self, index: NodeIndex, lasting: bool, cause: String) {
        let jitter_permille = rand::random_range(0..1_000);
        self.note(&Event::Failed { place: index, lasting, jitter_permille }, Some((index, cause)));
    }

    /// Reports an answer to `failover`, or converts a transport error into a `CallFault`.
    fn classify<S: Service, T>(
        &self,
        index: NodeIndex,
        answer: Result<Result<Result<T, ApiError>, RpcError>, tokio::time::error::Elapsed>,
        live: &Live<S>,
        took: Option<Duration>,
    ) -> Result<Result<T, ApiError>, CallFault> {
        match answer {
            Ok(Ok(answer)) => {
                self.node(index).arrivals.answered();
                if !S::LONG_ANSWERS {
                    self.node(index).answered_check.store(true, Ordering::Relaxed);
                }
                let event = match took {
                    Some(took) => Event::Answered {
                        place: index,
                        round_trip_us: u64::try_from(took.as_micros()).unwrap_or(u64::MAX),
                    },
                    None => Event::Connected { place: index, id: live.hello.node },
                };
                self.note(&event, None);
                Ok(answer)
            }
            Ok(Err(RpcError::Server(error))) if error.kind == std::io::ErrorKind::WouldBlock => {
                Err(CallFault::Busy)
            }
            // The call was served.
            Ok(Err(RpcError::Server(error))) if error.kind == NO_ROOM => {
                Err(CallFault::Lost(error.detail))
            }
            Ok(Err(RpcError::Server(error))) => Err(CallFault::Garbled(error.detail)),
            Ok(Err(RpcError::Send(error))) => {
                // tarpc's own message does not give the reason, such as the size limit.
                let cause = std::iter::successors(Some(&*error as &dyn Error), |it| (*it).source());
                Err(CallFault::Unsendable(
                    cause.last().map(ToString::to_string).unwrap_or_default(),
                ))
            }
            Ok(Err(error @ (RpcError::Shutdown | RpcError::Channel(_)))) => {
                live.discard();
                Err(CallFault::Lost(error.to_string()))
            }
            Ok(Err(RpcError::DeadlineExceeded)) | Err(_) => Err(CallFault::Late),
        }
    }

    async fn connection<S: Service>(self: &Arc<Self>, index: NodeIndex) -> Dialled<S> {
        let dial = || {
            // The first call then waits for concurrent handshakes instead of consecutive ones.
            if self.lock().survey.is_none() {
                self.survey::<S>(index);
            }
            self.dial::<S>(index)
        };
        S::slot(self.node(index)).get(dial).await
    }

    /// Fails unless the node belongs to the client's cluster, and otherwise records what it states
    /// about itself.
    async fn admit<S: Service>(
        self: &Arc<Self>,
        index: NodeIndex,
        live: &Live<S>,
        left: Duration,
    ) -> Result<(), CallFault> {
        let cluster = live.cluster_id();
        if !self.lock().choice.admit(cluster) {
            let Ok(is_confirmed) = timeout(left, self.confirm::<S>(index, cluster)).await else {
                let cause = "timed out waiting for the other nodes to confirm this node's cluster";
                return Err(CallFault::Unconfirmed(cause.to_owned()));
            };
            if !is_confirmed {
                // Behind a load balancer, the next connection may reach another node.
                live.discard();
                return Err(CallFault::Unconfirmed(self.lock().choice.objection(cluster)));
            }
        }

        let stale_after_ms = live.hello.stale_after_ms.unwrap_or(0);
        self.node(index).stale_after_ms.store(stale_after_ms, Ordering::Relaxed);
        let id = live.hello.node;
        if self.lock().failover.nodes().get(index).is_some_and(|node| node.id != Some(id)) {
            self.note(&Event::Connected { place: index, id }, None);
        }
        Ok(())
    }

    /// Connects on a task of its own, so that the other callers get the connection even if the
    /// first one stops waiting.
    fn dial<S: Service>(&self, index: NodeIndex) -> BoxFuture<'static, Dialled<S>> {
        let addr = self.config.nodes.get(index).cloned().unwrap_or_default();
        let closed = Arc::new(ConnectError::Unreachable {
            addr: addr.clone(),
            source: std::io::Error::other("the client is closed"),
        });

        let credential = self.credential.load_full();
        let token = match &*credential {
            Credential::Token(token) => Some(token.clone()),
            Credential::None | Credential::Certificate(_) => None,
        };
        let hello = ClientHello::new(S::NAME, &self.config.name)
            .with_token(token)
            .compressed(S::LONG_ANSWERS);
        let net = Counted {
            net: self.config.net.clone(),
            arrivals: Arc::clone(&self.node(index).arrivals),
        };

        let shared_tls = Arc::clone(&self.tls);
        let ca = self.config.ca.clone();
        let tasks = self.tasks.clone();
        let tls_error = |addr: &str, cause: String| {
            Arc::new(ConnectError::Tls { addr: addr.to_owned(), cause })
        };
        let task_addr = addr.clone();
        let connecting = async move {
            let name =
                server_name_of(&addr).map_err(|error| tls_error(&addr, error.to_string()))?;
            shared_tls.rcu(|tls| with_current_cas(tls, &ca));
            let tls = shared_tls.load_full();
            let mut connected = connect(&net, &addr, Arc::clone(&tls), name.clone(), &hello).await;

            // The certificate may have been renewed since it was read.
            let reload_may_help = connected.as_ref().is_err_and(|error| !error.is_passing())
                && matches!(&*credential, Credential::Certificate(_));
            if reload_may_help
                && let Ok(renewed) = tls_of(&ca, &credential)
                && let Ok(again) = connect(&net, &addr, Arc::clone(&renewed), name, &hello).await
            {
                // Unless the client has got another credential in the meantime.
                shared_tls.compare_and_swap(&tls, renewed);
                connected = Ok(again);
            }
            Ok(Live::new(connected.map_err(Arc::new)?, &tasks))
        };

        let stop = self.stop.clone();
        let dialling = self.tasks.spawn_on(
            async move { stop.run_until_cancelled(connecting).await.unwrap_or(Err(closed)) },
            &self.runtime,
        );
        let task_failed = move |error: tokio::task::JoinError| {
            Arc::new(ConnectError::Unreachable {
                addr: task_addr,
                source: std::io::Error::other(error),
            })
        };
        dialling.map(|ended| ended.unwrap_or_else(|error| Err(task_failed(error)))).boxed()
    }

    fn node(&self, index: NodeIndex) -> &NodeSlots {
        static NOBODY: std::sync::LazyLock<NodeSlots> =
            std::sync::LazyLock::new(NodeSlots::default);
        self.nodes.get(index).unwrap_or(&NOBODY)
    }

    fn now_ms(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    /// Reports an event to `failover`, and publishes the new health.
    fn note(&self, event: &Event, trouble: Option<(NodeIndex, String)>) {
        let now = self.now_ms();
        let mut machine = self.lock();
        machine.failover.on(now, event);
        match (event, trouble) {
            (Event::Connected { place: index, .. } | Event::Answered { place: index, .. }, _) => {
                if let Some(known) = machine.troubles.get_mut(*index) {
                    *known = None;
                }
            }
            (
                Event::Failed { .. } | Event::Leader { .. } | Event::Reloaded | Event::HomeIsWell,
                Some((index, cause)),
            ) => {
                if let Some(known) = machine.troubles.get_mut(index) {
                    *known = Some(cause);
                }
            }
            (
                Event::Failed { .. } | Event::Leader { .. } | Event::Reloaded | Event::HomeIsWell,
                None,
            ) => {}
        }
        self.publish(&machine);
    }

    fn publish(&self, machine: &Machine) {
        let failing_over = self.failing_over.load(Ordering::Relaxed) > 0;
        self.health.send_replace(picture(
            &machine.failover,
            &self.config.nodes,
            &machine.troubles,
            failing_over,
        ));
    }

    fn sentence(&self, index: NodeIndex, fault: &CallFault) -> String {
        match fault {
            // These errors name the address themselves.
            CallFault::NotConnected(error) => error.to_string(),
            _ => format!("`{}`: {fault}", self.config.nodes.get(index).map_or("?", String::as_str)),
        }
    }

    /// Ignores poisoning, because the data under the lock is consistent after every statement.
    fn lock(&self) -> MutexGuard<'_, Machine> {
        self.machine.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A check that waits for its answer. If its caller gives up while the node is silent, the node
/// counts as failed. Otherwise callers with a shorter time limit than the client's would never
/// leave a node that hangs.
struct Waiting<'a, S: Service> {
    inner: &'a Inner,
    index: NodeIndex,
    live: &'a Live<S>,
    asked: Instant,
    /// How many bytes had arrived from the node when it was asked.
    received: u64,
}

impl<S: Service> Drop for Waiting<'_, S> {
    fn drop(&mut self) {
        let is_silent = self.inner.node(self.index).arrivals.received() == self.received;
        let usual = self
            .inner
            .lock()
            .failover
            .nodes()
            .get(self.index)
            .and_then(|node| node.round_trip_us)
            .unwrap_or_default();

        // A busy node may be late once, and over a long line every answer takes a while.
        let enough = SILENCE_MIN
            .max(self.inner.config.attempt_timeout / 2)
            .max(2 * Duration::from_micros(usual));
        if is_silent && self.asked.elapsed() >= enough {
            self.live.discard();
            self.inner.failed(self.index, false, CallFault::Late.to_string());
        }
    }
}

/// Probes every node at an interval, until the client is dropped.
async fn probe_for_ever(client: std::sync::Weak<Inner>, every: Duration, stop: CancellationToken) {
    loop {
        let Some(inner) = client.upgrade() else { return };
        let probes = (0..inner.nodes.len()).map(|index| inner.probe(index));
        tokio::select! {
            _ = join_all(probes) => {}
            () = stop.cancelled() => return,
        }
        drop(inner);
        tokio::select! {
            () = sleep(every) => {}
            () = stop.cancelled() => return,
        }
    }
}

impl Inner {
    /// Requests one node's status, which also names the leader. Returns whether the node is
    /// healthy.
    async fn probe(self: &Arc<Self>, index: NodeIndex) -> bool {
        let call = |stub: <crate::pool::Members as Service>::Stub, context| async move {
            stub.node(context, false).await
        };
        let asked = self
            .ask::<crate::pool::Members, _, _, _>(
                index,
                TimeLimits { measures: true, ..TimeLimits::uniform(self.config.attempt_timeout) },
                call,
            )
            .await;
        let answers_checks = self.node(index).answered_check.swap(false, Ordering::Relaxed);

        match asked {
            Ok(Ok(status)) if status.leader.is_some() => {
                self.note(&Event::Leader { id: status.leader }, None);
                return true;
            }
            Ok(Ok(_)) => {}
            // Many callers may not ask this. A node says so only while its state is fresh.
            Ok(Err(error)) => return !is_passing(&error),
            // Checks have a connection of their own, which may be well.
            Err(CallFault::NotConnected(error)) if is_busy(&error) => {}
            Err(_) if answers_checks => {}
            Err(fault) => self.blame(index, &fault),
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_write_leaves_a_silent_node_soon_after_a_node_would_have_given_it_up() {
        let seconds = Duration::from_secs;
        assert_eq!(time_of_write(false, seconds(20), seconds(2)), seconds(6));
        assert_eq!(
            time_of_write(true, seconds(20), seconds(2)),
            seconds(10),
            "it may take long to send, or to compare with its preview"
        );
        assert_eq!(time_of_write(false, seconds(3), seconds(2)), seconds(2));
        assert_eq!(time_of_write(false, seconds(1), seconds(2)), seconds(1));
    }
}
