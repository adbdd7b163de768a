//! A service over in-memory storage, for tests that need no Raft, disk or network.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use bailiwick_pdp::admission::{Admission, Quotas};
use bailiwick_pdp::authn::jwks::KeySets;
use bailiwick_pdp::consistency::{ReadError, ReadView, Reader};
use bailiwick_pdp::decision_log::DecisionLog;
use bailiwick_pdp::freshness::{Freshness, Timestamp};
use bailiwick_pdp::task::BackgroundPool;
use bailiwick_pdp::{Pdp, StateSource};
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::{Actor, Command, Envelope, PutMode, StoreRow};
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::request::Reason;
use bailiwick_policy::effects::{EntryId, Position};
use bailiwick_policy::execute::{execute, is_retry};
use bailiwick_policy::ids::{CredentialId, RequestId, Revision, Tick};
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_policy::outcome::Outcome;
use bailiwick_policy::version::{ClusterVersion, VersionRange};
use bailiwick_rpc::api::*;
use bailiwick_rpc::certs::Authority;
use bailiwick_rpc::identity::CallerIdentity;
use bailiwick_rpc::token::Token;
use bailiwick_storage::codec::{EncodedStep, encode_effects};
use bailiwick_storage::{
    Driver, Entry, EntryPayload, LeaderId, LogId, MemoryDisk, Opened, Payload, Storage, TypeConfig,
    UsageStore, Views, encode_envelope,
};
use bytes::Bytes;
use futures::future::BoxFuture;
use openraft::storage::{RaftLogStorageExt, RaftStateMachine};
use parking_lot::Mutex;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

use super::{Dependencies, Service};
use crate::cluster::{
    Alarm, ClusterApi, Counters, Leader, PeerFailure, PeerHealth, Verdict, Write, WriteResult,
    compare_preview, preview_outdated,
};

pub const QUOTAS: Quotas = Quotas {
    memory_mib: 64,
    queries: 4,
    writes_per_s: 200,
    requests_per_s: 100_000,
    checks_per_s: None,
};

/// The CA that every [`Fixture`] trusts.
pub static CA: LazyLock<Authority> = LazyLock::new(|| Authority::create("c1").unwrap());

/// The time of the first entry. Each later entry is a millisecond later.
const EPOCH_MS: u64 = 1_780_000_000_000;
const OPERATOR_FINGERPRINT: [u8; 32] = [7; 32];

/// A node's storage in memory, with the organisations `acme` and `rival`, each owned by `ann`.
pub struct MemoryStore {
    pub disk: MemoryDisk,
    pub store: Opened,
}

impl MemoryStore {
    pub async fn new() -> Self {
        Self::at_version(VersionRange::SUPPORTED.max).await
    }

    async fn at_version(version: ClusterVersion) -> Self {
        let disk = MemoryDisk::new().unwrap();
        let mut store = Self { store: Storage::open_disk(&disk, Driver::Inline).unwrap(), disk };
        if version > ClusterVersion::V1 {
            store.append_effects(Vec::new()).await;
        }

        let operator = Secret::CertificateFingerprint(OPERATOR_FINGERPRINT);
        store.commit(Command::InitCluster { cluster: "c1".into(), operator }).await;
        for code in ["acme", "rival"] {
            let org = || code.parse().unwrap();
            let (name, owner, owner_name) =
                (code.parse().unwrap(), "ann".parse().unwrap(), "Ann".parse().unwrap());
            store.commit(Command::CreateOrg { org: org(), name, owner, owner_name }).await;
            store
                .commit(Command::SetDefault {
                    org: org(),
                    group: Some("Admin".into()),
                    observe: false,
                })
                .await;
        }
        store
    }

    /// Applies a command as the operator, and returns its revision.
    pub async fn commit(&mut self, command: Command) -> Revision {
        let actor = match self.view().revision {
            Revision(0) => Actor::System,
            _ => Actor::Credential("operator-1".parse().unwrap()),
        };
        let before = self.view().revision;
        let outcome = self.apply(actor, command).await;
        assert_eq!(self.view().revision, Revision(before.0 + 1), "{outcome:?}");
        self.view().revision
    }

    /// Creates or renames the stores with the given numbers.
    pub async fn stores(
        &mut self,
        org: &str,
        mode: PutMode,
        numbers: std::ops::Range<usize>,
        name: &str,
    ) -> Revision {
        let row = |n| StoreRow {
            name: Some(format!("{name} {n}").parse().unwrap()),
            ..StoreRow::new(format!("s{n}").parse().unwrap())
        };
        self.commit(Command::PutStores {
            org: org.parse().unwrap(),
            mode,
            rows: numbers.map(row).collect(),
        })
        .await
    }

    pub fn view(&self) -> Arc<PolicyView> {
        self.store.views.policy()
    }

    pub fn operator(&self) -> Viewer {
        Viewer::of_credential(&self.view().state, &"operator-1".parse().unwrap()).unwrap()
    }

    async fn apply(&mut self, actor: Actor, command: Command) -> Option<Outcome> {
        self.execute(&self.envelope(actor, command)).await
    }

    fn next_index(&self) -> u64 {
        self.store.views.load().applied_index().map_or(0, |last| last + 1)
    }

    fn envelope(&self, actor: Actor, command: Command) -> Envelope {
        let (index, at) = (self.next_index(), EPOCH_MS + self.next_index());
        Envelope {
            request_id: RequestId(u128::from(at) << 80 | u128::from(index)),
            actor,
            proposed_at: Tick(at),
            reads: Vec::new(),
            reason: None,
            job: None,
            command,
        }
    }

    async fn execute(&mut self, envelope: &Envelope) -> Option<Outcome> {
        let mut state = self.view().state.clone();
        if state.cluster_version == ClusterVersion::V1 {
            self.append(encode_envelope(envelope)).await;
        } else {
            let step = execute(&mut state, envelope).step(&state);
            self.append_effects(vec![EncodedStep::new(step).unwrap()]).await;
        }
        self.view().state.requests.get(&envelope.request_id).map(|it| it.outcome.clone())
    }

    /// Appends an entry of the newest cluster version. The first one raises the version.
    async fn append_effects(&mut self, steps: Vec<EncodedStep>) {
        let (id, follows) = (EntryId(self.next_index().into()), self.view().state.last_entry);
        let position = Position { id, follows, version: VersionRange::SUPPORTED.max };
        self.append(encode_effects(position, steps)).await;
    }

    async fn append(&mut self, payload: Payload) {
        let log_id =
            LogId { leader_id: LeaderId { term: 1, node_id: 1 }, index: self.next_index() };
        let entry = Entry { log_id, payload: EntryPayload::Normal(payload) };
        RaftLogStorageExt::<TypeConfig>::blocking_append(&mut self.store.log, [entry.clone()])
            .await
            .unwrap();
        let entries = futures::stream::iter([Ok((entry, None))]);
        RaftStateMachine::<TypeConfig>::apply(&mut self.store.machine, entries).await.unwrap();
    }
}

/// A cluster of one node that applies each write at once.
pub struct MemoryCluster {
    store: tokio::sync::Mutex<MemoryStore>,
    views: Views,
    /// Commands that other nodes have committed, and that the next read barrier applies here.
    unapplied: Mutex<Vec<Command>>,
    /// Commands that are committed just before the next write.
    racing: Mutex<Vec<Command>>,
    loses_reply: AtomicBool,
    is_partitioned: AtomicBool,
    fresh: Freshness,
    never_fresh: Freshness,
}

impl MemoryCluster {
    /// Makes the node lag by one command until its next read barrier.
    pub fn commit_elsewhere(&self, command: Command) {
        self.unapplied.lock().push(command);
    }

    /// Commits a command after the next write has been submitted, and before it is planned.
    pub fn commit_before_next_write(&self, command: Command) {
        self.racing.lock().push(command);
    }

    /// Applies the next write, but reports its outcome as unknown.
    pub fn lose_next_reply(&self) {
        self.loses_reply.store(true, Ordering::Relaxed);
    }

    /// Raises the cluster version from 1 to the newest.
    pub async fn raise_version(&self) {
        self.store.lock().await.append_effects(Vec::new()).await;
    }

    /// Cuts the node off: its state is stale, and it knows no leader.
    pub fn partition(&self) {
        self.is_partitioned.store(true, Ordering::Relaxed);
    }

    fn is_connected(&self) -> bool {
        !self.is_partitioned.load(Ordering::Relaxed)
    }
}

impl StateSource for MemoryCluster {
    fn view(&self) -> Arc<PolicyView> {
        self.views.policy()
    }

    fn freshness(&self) -> &Freshness {
        self.fresh.record(Timestamp::now(), Duration::ZERO);
        if self.is_connected() { &self.fresh } else { &self.never_fresh }
    }

    fn corruption(&self) -> Option<Arc<String>> {
        None
    }

    fn now(&self) -> Tick {
        self.view().state.tick
    }

    fn read_barrier(&self) -> BoxFuture<'_, Option<ReadView>> {
        Box::pin(async move {
            let commands = std::mem::take(&mut *self.unapplied.lock());
            for command in commands {
                self.store.lock().await.commit(command).await;
            }
            self.is_connected().then(|| ReadView { view: self.view(), staleness: Duration::ZERO })
        })
    }

    fn wait_for(&self, revision: Revision) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            self.read_barrier().await.is_some_and(|read| read.view.revision >= revision)
        })
    }

    fn view_at(&self, revision: Revision) -> BoxFuture<'_, Result<Arc<PolicyView>, ReadError>> {
        Box::pin(async move {
            self.views
                .at(revision)
                .map(|view| view.policy.clone())
                .ok_or(ReadError::Indeterminate(Reason::Compacted))
        })
    }
}

impl ClusterApi for MemoryCluster {
    fn ensure_member(&self) -> Result<(), ApiError> {
        Ok(())
    }

    fn leader(&self, _: Duration) -> BoxFuture<'_, Option<Leader>> {
        Box::pin(async move { self.is_connected().then_some(Leader::Local) })
    }

    fn propose<'a>(
        &'a self,
        write: Write<'a>,
    ) -> BoxFuture<'a, Result<(WriteResult, usize), ApiError>> {
        Box::pin(async move {
            let command = decode_command(&write.request.command)?;
            let name = command.name();
            let mut store = self.store.lock().await;
            let racing = std::mem::take(&mut *self.racing.lock());
            for command in racing {
                store.commit(command).await;
            }
            let SubmitRequest { request_id, reads, expect, reason, job, .. } =
                write.request.clone();
            let mut envelope = store.envelope(Actor::Credential(write.credential.clone()), command);
            (envelope.reads, envelope.reason) = (reads, reason.map(Into::into));
            envelope.job = job;
            // Tests that don't care about the request ID send one that has expired.
            if request_id.made_at() >= Tick(EPOCH_MS) {
                envelope.request_id = request_id;
            }
            let state = store.view().state.clone();
            let is_outdated = expect.is_some_and(|digest| {
                compare_preview(&state, &envelope, &digest) == Verdict::Differs
                    && !is_retry(&state, &envelope)
            });
            let outcome = if is_outdated {
                Outcome::Rejected(preview_outdated())
            } else {
                store.execute(&envelope).await.unwrap()
            };
            if self.loses_reply.swap(false, Ordering::Relaxed) {
                return Ok((WriteResult::Unknown("the reply was lost".to_owned()), write.size));
            }
            Ok((WriteResult::Done { command: name, outcome }, write.size))
        })
    }

    fn forward<'a>(
        &'a self,
        _: u64,
        _: &'a CredentialId,
        _: &'a SubmitRequest,
        _: Duration,
    ) -> BoxFuture<'a, Result<SubmitReply, ApiError>> {
        Box::pin(async move { unreachable!("the only node is the leader") })
    }

    fn timestamp(&self) -> BoxFuture<'_, Option<Tick>> {
        Box::pin(async move { Some(self.now()) })
    }

    fn state_at(
        &self,
        revision: Revision,
    ) -> BoxFuture<'_, Result<bailiwick_policy::state::State, ReadError>> {
        Box::pin(async move { Ok(self.view_at(revision).await?.state.clone()) })
    }

    fn ask_members<'a>(
        &'a self,
        _: &'a str,
        _: Bytes,
        _: Duration,
    ) -> BoxFuture<'a, Vec<(u64, Option<Bytes>)>> {
        Box::pin(async move { Vec::new() })
    }

    fn node_status(&self, _: bool) -> BoxFuture<'_, NodeStatus> {
        Box::pin(async move {
            NodeStatus { id: 1, revision: self.view().revision, ..NodeStatus::default() }
        })
    }

    fn cluster_status(&self, own: NodeStatus, _: bool) -> BoxFuture<'_, ClusterStatus> {
        Box::pin(async move {
            ClusterStatus { answered_by: 1, nodes: vec![own], ..ClusterStatus::default() }
        })
    }

    fn alarms(&self) -> Vec<Alarm> {
        Vec::new()
    }

    fn peer_failures(&self) -> BoxFuture<'_, Vec<PeerFailure>> {
        Box::pin(async { Vec::new() })
    }

    fn peer_health(&self) -> BoxFuture<'_, Vec<PeerHealth>> {
        Box::pin(async move { Vec::new() })
    }

    fn counters(&self) -> Counters {
        Counters::default()
    }

    fn change_members<'a>(
        &'a self,
        _: &'a CredentialId,
        _: MemberChangeRequest,
    ) -> BoxFuture<'a, Result<MemberChangeReply, ApiError>> {
        Box::pin(async move { Err(ApiError::new(ApiError::LAST_VOTER, "the only node")) })
    }

    fn member<'a>(&'a self, _: &'a MemberRef) -> BoxFuture<'a, Result<MemberDetails, ApiError>> {
        Box::pin(async move { Ok(MemberDetails::default()) })
    }

    fn version_report(&self) -> BoxFuture<'_, VersionReport> {
        Box::pin(async move { VersionReport::default() })
    }

    fn upgrade<'a>(
        &'a self,
        _: &'a CredentialId,
        _: UpgradeRequest,
    ) -> BoxFuture<'a, Result<UpgradeReply, ApiError>> {
        Box::pin(async move { Ok(UpgradeReply::default()) })
    }

    fn backup<'a>(
        &'a self,
        _: &'a CredentialId,
        _: BackupRequest,
    ) -> BoxFuture<'a, Result<BackupReply, ApiError>> {
        Box::pin(async move { Ok(BackupReply::default()) })
    }
}

/// A credential with a token.
pub struct Key {
    pub id: CredentialId,
    pub token: Token,
    pub identity: CallerIdentity,
}

impl Key {
    /// Generates a key that is not registered yet.
    pub fn generate(id: &str) -> Self {
        let token = Token::generate();
        let identity =
            CallerIdentity { token_hash: Some(token.hash()), ..CallerIdentity::default() };
        Self { id: id.parse().unwrap(), token, identity }
    }
}

/// A service with its decision point and cluster.
pub struct Fixture {
    pub service: Service,
    pub pdp: Pdp,
    pub cluster: Arc<MemoryCluster>,
    pub operator: CallerIdentity,
    _data_dir: tempfile::TempDir,
}

impl Fixture {
    pub async fn new(quotas: Quotas) -> Self {
        Self::with_store(MemoryStore::new().await, quotas)
    }

    /// A node that applies the commands of a leader of release 9dcfe096 at cluster version 1.
    pub async fn at_version_1() -> Self {
        Self::with_store(MemoryStore::at_version(ClusterVersion::V1).await, QUOTAS)
    }

    fn with_store(store: MemoryStore, quotas: Quotas) -> Self {
        let (views, audit) = (store.store.views.clone(), store.store.audit.clone());
        let cluster = Arc::new(MemoryCluster {
            store: store.into(),
            views: views.clone(),
            unapplied: Mutex::default(),
            racing: Mutex::default(),
            loses_reply: AtomicBool::new(false),
            is_partitioned: AtomicBool::new(false),
            fresh: Freshness::default(),
            never_fresh: Freshness::default(),
        });
        let data_dir = tempfile::tempdir().unwrap();
        let pdp = Pdp::new(
            Reader::new(cluster.clone(), Duration::from_secs(5)),
            Admission::new(quotas, BackgroundPool::new(tokio::runtime::Handle::current())),
            KeySets::load(None, data_dir.path()).unwrap(),
            DecisionLog::default(),
        );
        let service = Service::new(Dependencies {
            cluster_name: "c1".to_owned(),
            node: 1,
            pdp: pdp.clone(),
            cluster: cluster.clone(),
            views,
            audit,
            usage: UsageStore::memory(Tick(EPOCH_MS)),
            listeners: vec![("client", Arc::default())],
            public_url: Some("https://bailiwick.example".to_owned()),
            signer: Box::new(|_| Err(bailiwick_rpc::tls::TlsError::Setup("no key".to_owned()))),
            client_ca: Box::new(|| {
                vec![CertificateDer::from_pem_slice(CA.certificate_pem().as_bytes()).unwrap()]
            }),
        });
        let operator = CallerIdentity {
            certificate_fingerprint: Some(OPERATOR_FINGERPRINT),
            ..CallerIdentity::default()
        };
        Self { service, pdp, cluster, operator, _data_dir: data_dir }
    }

    /// Applies a command as the operator, bypassing the service.
    pub async fn commit(&self, command: Command) -> Revision {
        self.cluster.store.lock().await.commit(command).await
    }

    /// Applies the time limits up to `to`, and returns the resulting revision.
    pub async fn tick(&self, to: Tick) -> Revision {
        let mut store = self.cluster.store.lock().await;
        store.apply(Actor::System, Command::Tick { to }).await;
        store.view().revision
    }

    /// Creates a credential for the owner of `acme`.
    pub async fn owner(&self, id: &str) -> Key {
        let (org, user) = ("acme".parse().unwrap(), "ann".parse().unwrap());
        self.credential(id, CredentialKind::User { org, user }).await
    }

    /// Creates an enforcement point of `acme`.
    pub async fn gateway(&self) -> Key {
        self.credential(
            "gateway",
            CredentialKind::EnforcementPoint { org: "acme".parse().unwrap(), place: None },
        )
        .await
    }

    /// Creates a credential of any kind that needs no command of its own.
    pub async fn credential(&self, id: &str, kind: CredentialKind) -> Key {
        let key = Key::generate(id);
        let (label, secret) = (id.parse().unwrap(), Secret::TokenHash(key.token.hash()));
        self.commit(Command::CreateCredential { id: key.id.clone(), label, kind, secret }).await;
        key
    }
}
