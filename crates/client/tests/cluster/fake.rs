//! Fake nodes that share one record of requests, and that misbehave on command.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use bailiwick_client::{Client, ClientConfig, Credential, new_request_id};
use bailiwick_model::ids::{RequestId, Revision, Tick};
use bailiwick_model::limits::REQUEST_KEPT_MS;
use bailiwick_rpc::accept::Stats;
use bailiwick_rpc::api::*;
use bailiwick_rpc::call::*;
use bailiwick_rpc::certs::Authority;
use bailiwick_rpc::cluster_id::ClusterId;
use bailiwick_rpc::codec::decode;
use bailiwick_rpc::identity::CallerIdentity;
use bailiwick_rpc::net::{Net, Tcp};
use bailiwick_rpc::preface::{ClientHello, Refusal, RefusalCode};
use bailiwick_rpc::server::{Connection, Handler, Limits, NodeName, serve_connections};
use bailiwick_rpc::services::{Admin, Calls, Check, Cluster};
use bailiwick_rpc::tls::{CallerTls, KeyFiles, NodeFiles};
use bailiwick_rpc::token::Token;
use futures::future::BoxFuture;
use serde_bytes::ByteBuf;
use tarpc::context::Context;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

/// Longer than anything here takes; a test that needs it has failed.
pub const PATIENCE: Duration = Duration::from_secs(20);

/// The cluster of the nodes that [`Fakes::start`] starts.
pub const OURS: ClusterId = ClusterId { created_at: Tick(1_000), incarnation: 1 };

/// How a node treats its next requests.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Mood {
    /// Answers.
    #[default]
    Well,
    /// Holds every request, and never answers.
    Hangs,
    /// Applies writes without answering them. Answers other requests.
    AppliesMutely,
    /// Accepts writes, but neither applies nor answers them. Answers other requests.
    SwallowsWrites,
    /// Can't decide checks, as if it were cut off from the others. Answers other requests.
    CutOff,
    /// Decides checks from a policy that is ten seconds old for each unit of its ID.
    Stale,
    /// Lacks the revision of every receipt: waits until shortly before a check's deadline, and then
    /// can't decide it. Answers other requests.
    Behind,
    /// Holds questions about its status. Answers other requests.
    HidesStatus,
    /// Answers after 100 ms.
    Slow,
    /// Answers `unavailable`.
    Unavailable,
    /// Answers `unavailable` after 100 ms.
    UnavailableSlowly,
    /// Answers `overloaded`.
    Overloaded,
    /// Refuses the credential of new connections. Answers on existing ones.
    Revoked,
    /// Applies writes, and answers that their outcome is unknown.
    AppliesUnsurely,
}

/// The state that all nodes of a cluster share.
#[derive(Debug, Default)]
pub struct Truth {
    pub applied: BTreeMap<RequestId, SubmitReply>,
    /// How often each request reached a node.
    pub sent: BTreeMap<RequestId, u32>,
    pub revision: u64,
    /// How many milliseconds the cluster's clock is ahead of the local one.
    pub clock_offset_ms: i64,
    /// For each node id, the time until the deadline of each check that it received.
    pub check_timeouts: BTreeMap<u64, Vec<Duration>>,
    /// The replies to all checks and all batches, if they are set.
    pub check_reply: Option<Result<CheckReply, ApiError>>,
    pub batch_reply: Option<CheckManyReply>,
    /// The checks and the batches that the nodes received.
    pub checks: Vec<CheckRequest>,
    pub batches: Vec<CheckManyRequest>,
    /// The time until the deadline of each read that a node received.
    pub read_timeouts: Vec<Duration>,
}

impl Truth {
    fn now(&self) -> Tick {
        Tick(new_request_id().made_at().0.saturating_add_signed(self.clock_offset_ms))
    }

    fn apply(&mut self, id: RequestId) -> SubmitReply {
        if let Some(reply) = self.applied.get(&id) {
            return reply.clone();
        }
        let rejected = |code: &str| {
            SubmitReply::Rejected(RejectionBody { code: code.into(), ..RejectionBody::default() })
        };
        if id.made_at().0 > self.now().0 + 60_000 {
            return rejected("request_ahead");
        }
        if id.made_at().0 + REQUEST_KEPT_MS < self.now().0 {
            return rejected("request_expired");
        }
        self.revision += 1;
        let revision = Revision(self.revision);
        let reply = SubmitReply::Committed {
            receipt: Receipt::new("demo", 1, revision),
            revision,
            changed: true,
            warnings: vec![],
        };
        self.applied.insert(id, reply.clone());
        reply
    }
}

pub struct FakeNode {
    pub id: u64,
    pub addr: String,
    mood: Arc<Mutex<Mood>>,
    stop: CancellationToken,
    task: Option<JoinHandle<()>>,
}

impl FakeNode {
    pub fn set(&self, mood: Mood) {
        *self.mood.lock().unwrap() = mood;
    }

    /// Stops the node at once. Its connections break.
    pub async fn kill(&mut self) {
        self.stop.cancel();
        if let Some(task) = self.task.take() {
            task.await.unwrap();
        }
    }
}

/// A cluster of fakes with its authority.
pub struct Fakes {
    pub directory: PathBuf,
    pub nodes: Vec<FakeNode>,
    pub truth: watch::Sender<Truth>,
    authority: Authority,
}

impl Fakes {
    /// Sets the cluster's clock this many milliseconds ahead of the local one.
    pub fn set_clock(&self, offset_ms: i64) {
        self.truth.send_modify(|truth| truth.clock_offset_ms = offset_ms);
    }

    pub async fn start(count: u64) -> Self {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        let number = NEXT.fetch_add(1, Ordering::Relaxed);
        let directory =
            std::env::temp_dir().join(format!("bailiwick-client-{}-{number}", std::process::id()));
        std::fs::create_dir_all(&directory).unwrap();
        let authority = Authority::create("demo").unwrap();
        authority.write(&directory).unwrap();
        let mut fakes =
            Self { directory, nodes: Vec::new(), truth: watch::Sender::default(), authority };
        for id in 1..=count {
            let node = fakes.node(id, "127.0.0.1:0", Some(OURS)).await;
            fakes.nodes.push(node);
        }
        fakes
    }

    async fn node(&self, id: u64, addr: &str, cluster: Option<ClusterId>) -> FakeNode {
        let stem = format!("n{id}");
        let (certificate, key) = self
            .authority
            .issue_node(id, &["127.0.0.1"])
            .unwrap()
            .write(&self.directory, &stem)
            .unwrap();
        let files =
            NodeFiles { ca: self.directory.join("ca.pem"), own: KeyFiles { certificate, key } };
        let listener = Tcp.bind(addr).await.unwrap();
        let addr = listener.local_addr().unwrap();
        let (mood, stop) = (Arc::new(Mutex::new(Mood::Well)), CancellationToken::new());
        let mind = Mind { id, cluster, mood: mood.clone(), truth: self.truth.clone() };
        let us = NodeName {
            node: id,
            cluster: "demo".into(),
            version: "0".into(),
            folder: String::new(),
        };
        let limits = Limits { grace: Duration::ZERO, ..Limits::default() };
        let tls = Arc::new(CallerTls::load(&files).unwrap());
        let task = tokio::spawn(serve_connections(
            listener,
            tls,
            limits,
            us,
            Arc::new(mind),
            Arc::new(Stats::default()),
            stop.clone(),
        ));
        FakeNode { id, addr, mood, stop, task: Some(task) }
    }

    /// Starts a killed node again at its old address.
    pub async fn restart(&mut self, place: usize) {
        self.restart_in(place, Some(OURS)).await;
    }

    /// Replaces a node with one that states this cluster. All clusters share one [`Truth`].
    pub async fn restart_in(&mut self, place: usize, cluster: Option<ClusterId>) {
        self.nodes[place].kill().await;
        let (id, addr) = (self.nodes[place].id, self.nodes[place].addr.clone());
        self.nodes[place] = self.node(id, &addr, cluster).await;
    }

    pub fn config(&self) -> ClientConfig {
        let nodes = self.nodes.iter().map(|node| node.addr.clone()).collect();
        let token = Credential::Token(Token::parse("bw_good").unwrap());
        let mut config = ClientConfig::new(nodes, self.directory.join("ca.pem"), token);
        config.read_timeout = PATIENCE;
        config.attempt_timeout = Duration::from_millis(300);
        config
    }

    pub fn client(&self) -> Client {
        Client::connect(self.config()).unwrap()
    }

    pub fn truth(&self) -> watch::Ref<'_, Truth> {
        self.truth.borrow()
    }

    /// Waits until the shared state satisfies `holds`.
    pub async fn comes_to(&self, holds: impl FnMut(&Truth) -> bool) {
        self.truth.subscribe().wait_for(holds).await.unwrap();
    }
}

impl Drop for Fakes {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.directory);
    }
}

#[derive(Clone)]
struct Mind {
    id: u64,
    cluster: Option<ClusterId>,
    mood: Arc<Mutex<Mood>>,
    truth: watch::Sender<Truth>,
}

impl Handler<CallerIdentity> for Mind {
    type Admitted = ();

    fn services(&self) -> &[&'static str] {
        &["check", "admin", "cluster", CALL_SERVICE]
    }

    fn cluster_id(&self) -> Option<ClusterId> {
        self.cluster
    }

    fn stale_after_ms(&self) -> Option<u64> {
        Some(5_000)
    }

    fn admit(&self, _: &ClientHello, who: &CallerIdentity) -> Result<(), Refusal> {
        let good = Token::parse("bw_good").map(|token| token.hash()).ok();
        match who.token_hash == good && *self.mood.lock().unwrap() != Mood::Revoked {
            true => Ok(()),
            false => {
                Err(Refusal::new(RefusalCode::CREDENTIAL, "the access token is unknown or revoked"))
            }
        }
    }

    fn serve(&self, connection: Connection<CallerIdentity>, (): ()) -> BoxFuture<'static, ()> {
        let mind = self.clone();
        match connection.hello.service.as_str() {
            "check" => Box::pin(connection.run(Check::serve(mind))),
            "admin" => Box::pin(connection.run(Admin::serve(mind))),
            "cluster" => Box::pin(connection.run(Cluster::serve(mind))),
            CALL_SERVICE => Box::pin(connection.run(Calls::serve(mind))),
            other => panic!("nothing here asks for `{other}`"),
        }
    }
}

impl Mind {
    fn apply(&self, id: RequestId) -> SubmitReply {
        let mut reply = None;
        self.truth.send_modify(|truth| reply = Some(truth.apply(id)));
        reply.unwrap()
    }

    async fn mood(&self) -> Result<Mood, ApiError> {
        let mood = *self.mood.lock().unwrap();
        match mood {
            Mood::Hangs => std::future::pending().await,
            Mood::Slow => {
                tokio::time::sleep(Duration::from_millis(100)).await;
                Ok(mood)
            }
            Mood::Unavailable => Err(ApiError::new(ApiError::UNAVAILABLE, "no leader")),
            Mood::UnavailableSlowly => {
                tokio::time::sleep(Duration::from_millis(100)).await;
                Err(ApiError::new(ApiError::UNAVAILABLE, "no leader"))
            }
            Mood::Overloaded => Err(ApiError::new(ApiError::OVERLOADED, "too many changes")),
            Mood::Well
            | Mood::CutOff
            | Mood::Stale
            | Mood::Behind
            | Mood::HidesStatus
            | Mood::Revoked
            | Mood::AppliesMutely
            | Mood::SwallowsWrites
            | Mood::AppliesUnsurely => Ok(mood),
        }
    }
}

fn unasked<T>() -> Result<T, ApiError> {
    Err(ApiError::new(ApiError::NOT_FOUND, "the tests don't ask this"))
}

impl Calls for Mind {
    /// Only node 2 knows `history_start`, and only node 3 retains the audit log. `lint` never ends.
    async fn call(
        self,
        context: Context,
        name: String,
        body: ByteBuf,
    ) -> Result<ByteBuf, ApiError> {
        let timeout = context.deadline.saturating_duration_since(Instant::now());
        self.truth.send_modify(|truth| truth.read_timeouts.push(timeout));
        self.mood().await?;

        let reply = match name.as_str() {
            WhoAmIRequest::NAME => {
                let now = Some(self.truth.borrow().now());
                encode_body(&WhoAmI { node: self.id, now, ..WhoAmI::default() })
            }
            OutcomeRequest::NAME => {
                let request: OutcomeRequest = decode(&body).unwrap();
                let known = self.truth.borrow().applied.get(&request.id).cloned();
                encode_body(&known.map_or(OutcomeReply::NotApplied, OutcomeReply::Known))
            }
            WatchRequest::NAME => {
                let request: WatchRequest = decode(&body).unwrap();
                tokio::time::sleep(Duration::from_millis(request.wait_ms)).await;
                encode_body(&WatchReply::default())
            }
            StatusRequest::NAME => {
                let nodes = vec![NodeStatus { leader: Some(self.id), ..NodeStatus::default() }];
                encode_body(&ClusterStatus { answered_by: self.id, nodes, ..Default::default() })
            }
            AuditFeedRequest::NAME => {
                let next = (self.id == 3).then(|| Receipt::new("demo", 1, Revision(7)));
                encode_body(&AuditFeedReply { next, ..AuditFeedReply::default() })
            }
            VerifyAuditRequest::NAME => encode_body(&AuditVerification::default()),
            HistoryStartRequest::NAME if self.id == 2 => encode_body(&Some(Tick(5))),
            LintRequest::NAME => std::future::pending().await,
            _ => return Err(ApiError::new(ApiError::UNSUPPORTED, "unknown read")),
        };
        Ok(reply.unwrap())
    }
}

impl Check for Mind {
    async fn check(self, context: Context, request: CheckRequest) -> Result<CheckReply, ApiError> {
        let timeout = context.deadline.saturating_duration_since(Instant::now());
        self.truth
            .send_modify(|truth| truth.check_timeouts.entry(self.id).or_default().push(timeout));
        self.truth.send_modify(|truth| truth.checks.push(request));
        let mood = self.mood().await?;
        let scripted = self.truth.borrow().check_reply.clone();
        if let Some(reply) = scripted {
            return reply;
        }
        if mood == Mood::Behind {
            tokio::time::sleep_until((context.deadline - Duration::from_millis(100)).into()).await;
        }
        let decision =
            if matches!(mood, Mood::CutOff | Mood::Behind) { "indeterminate" } else { "permit" };
        Ok(CheckReply {
            decision: decision.into(),
            revision: Revision(self.id),
            staleness_ms: if mood == Mood::Stale { 10_000 * self.id } else { 0 },
            ..CheckReply::default()
        })
    }

    async fn check_many(
        self,
        _: Context,
        request: CheckManyRequest,
    ) -> Result<CheckManyReply, ApiError> {
        self.truth.send_modify(|truth| truth.batches.push(request));
        let scripted = self.truth.borrow().batch_reply.clone();
        scripted.map_or_else(unasked, Ok)
    }

    async fn explain(self, _: Context, _: CheckRequest) -> Result<ExplainReply, ApiError> {
        unasked()
    }
}

impl Admin for Mind {
    async fn submit(self, _: Context, request: SubmitRequest) -> Result<SubmitReply, ApiError> {
        self.truth.send_modify(|truth| *truth.sent.entry(request.request_id).or_default() += 1);
        match self.mood().await? {
            Mood::AppliesMutely => {
                self.apply(request.request_id);
                std::future::pending().await
            }
            Mood::AppliesUnsurely => {
                self.apply(request.request_id);
                Ok(SubmitReply::Unknown { message: "the leader is gone".into() })
            }
            Mood::SwallowsWrites => std::future::pending().await,
            Mood::Well
            | Mood::CutOff
            | Mood::Stale
            | Mood::Behind
            | Mood::HidesStatus
            | Mood::Revoked
            | Mood::Slow
            | Mood::Hangs
            | Mood::Unavailable
            | Mood::UnavailableSlowly
            | Mood::Overloaded => Ok(self.apply(request.request_id)),
        }
    }
}

impl Cluster for Mind {
    async fn node(self, _: Context, _: bool) -> Result<NodeStatus, ApiError> {
        if self.mood().await? == Mood::HidesStatus {
            std::future::pending::<()>().await;
        }
        Ok(NodeStatus { id: self.id, leader: Some(2), ..NodeStatus::default() })
    }

    async fn change_members(
        self,
        _: Context,
        _: MemberChangeRequest,
    ) -> Result<MemberChangeReply, ApiError> {
        unasked()
    }

    async fn backup(self, _: Context, _: BackupRequest) -> Result<BackupReply, ApiError> {
        unasked()
    }
}

pub async fn within<T>(what: &str, future: impl Future<Output = T>) -> T {
    match tokio::time::timeout(PATIENCE, future).await {
        Ok(value) => value,
        Err(_) => panic!("{what}: not in time"),
    }
}
