//! A cluster in memory, for tests of the console and the command line. It runs the real commands
//! and reads on one state, and fails on demand.

#![expect(clippy::indexing_slicing, reason = "only tests use it")]

mod cluster;
mod host;
mod reads;

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, RwLock, RwLockReadGuard, RwLockWriteGuard};

use bailiwick_policy::audit_retention::Floor;
use bailiwick_policy::command::{Actor, Command, Envelope};
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::request::{Request, Subject, Verdict};
use bailiwick_policy::directory::Provision;
use bailiwick_policy::execute::execute;
use bailiwick_policy::explain::explain;
use bailiwick_policy::ids::{CredentialId, ObjectId, OrgCode, RequestId, Revision, Tick};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::Secret;
use bailiwick_policy::outcome::{AuditRow, Outcome, Rejection, RejectionCode};
use bailiwick_policy::preview::preview;
use bailiwick_policy::report::fleet::Contacts;
use bailiwick_policy::schedule::{Failure, ScheduleId};
use bailiwick_policy::state::{OrgState, State};
use bailiwick_reads::calls::CallTable;
use bailiwick_reads::outcome::to_reply;
use bailiwick_reads::preview::preview_digest;
use bailiwick_rpc::api::*;
use bailiwick_rpc::call::Call;
use futures::future::BoxFuture;

use crate::api::{
    Api, CallError, Connection, Health, Message, SavedProfile, SubmitOutcome, Target,
};
use crate::args::Common;

/// The time in the command line's tests. Request ids are made at it, so that none is too old or
/// ahead of it.
pub const NOW: u64 = 1_700_000_000_000;
/// The cluster's name.
const CLUSTER: &str = "test";

/// The content of the fake's backup.
pub const BACKUP: &[u8] = b"all that the cluster has, in one file";

/// A cell that can be shared between threads, since a cluster may be called from any.
#[derive(Default)]
pub struct Shared<T> {
    value: RwLock<T>,
    /// How often the value may have changed.
    version: AtomicU64,
}

impl<T> Shared<T> {
    fn new(value: T) -> Self {
        Self { value: RwLock::new(value), version: AtomicU64::new(0) }
    }

    pub fn borrow(&self) -> RwLockReadGuard<'_, T> {
        self.value.read().expect("unpoisoned")
    }

    pub fn borrow_mut(&self) -> RwLockWriteGuard<'_, T> {
        self.version.fetch_add(1, Ordering::Relaxed);
        self.value.write().expect("unpoisoned")
    }

    pub fn get(&self) -> T
    where
        T: Copy,
    {
        *self.borrow()
    }

    pub fn set(&self, value: T) {
        *self.borrow_mut() = value;
    }
}

/// A cluster in memory.
pub struct Fake {
    pub state: Shared<State>,
    /// The state of a node that lags behind, which reads at `local` get instead.
    pub behind: Shared<Option<State>>,
    /// The results of the next writes. `None` applies the command by the rules.
    pub writes: Shared<VecDeque<Option<SubmitOutcome>>>,
    /// Writes that arrived, in order.
    pub arrived: Shared<Vec<SubmitRequest>>,
    /// The error of every other call, until it is removed.
    pub down: Shared<Option<CallError>>,
    /// Whether all calls wait for ever.
    pub mute: Shared<bool>,
    /// The errors of the next other calls.
    pub faults: Shared<VecDeque<CallError>>,
    /// Changes of members that were requested.
    pub members: Shared<Vec<MemberChangeRequest>>,
    /// Nodes whose build lacks the newest cluster version.
    pub other_builds: Shared<Vec<u64>>,
    /// Upgrades that were requested.
    pub upgrades: Shared<Vec<UpgradeRequest>>,
    /// How often a backup breaks off after its first piece.
    pub breaks: Shared<usize>,
    /// Nodes that don't answer.
    pub dead: Shared<Vec<u64>>,
    /// What the nodes last heard from each follower.
    pub contacts: Shared<Contacts>,
    /// The maximum number of audit entries, holders or review items in one answer.
    pub page: Shared<usize>,
    /// The first revision that the audit still has.
    pub floor: Shared<Revision>,
    /// The same for the nodes that answer the next pages of the audit.
    pub floors: Shared<VecDeque<Revision>>,
    /// The maximum number of changes in an answer with one audit entry.
    pub changes_max: Shared<usize>,
    /// The replies to the next watches, in place of what has happened.
    pub watch_replies: Shared<VecDeque<WatchReply>>,
    /// The watches that were answered, in order.
    pub watched: Shared<Vec<WatchRequest>>,
    /// Calls that were refused.
    pub refused: Shared<Vec<Denial>>,
    /// The audit.
    pub rows: Shared<Vec<AuditRow>>,
    /// The next replies about denials.
    pub denies: Shared<VecDeque<Result<DenialsReply, CallError>>>,
    /// Used grants as text, and when each was last used.
    pub used: Shared<Vec<(String, Tick)>>,
    /// Whether every node has recorded all uses. Otherwise node 1 has missed some, and node 3 does
    /// not reply.
    pub is_usage_complete: Shared<bool>,
    /// The recorded calls. The nodes in `dead` are gaps in them.
    pub calls: Shared<CallTable>,
    /// The saved profiles, each with the cluster that it leads to.
    pub profiles: Shared<Vec<(SavedProfile, Arc<Fake>)>>,
    /// Directory of job files.
    pub jobs: tempfile::TempDir,
    pub health: tokio::sync::watch::Sender<Health>,
    /// The state with its index, and the version of `state` that it was built from.
    view: Shared<Option<(u64, Arc<PolicyView>)>>,
    actor: CredentialId,
    now: u64,
    /// Notifies watches of a new revision.
    changed: tokio::sync::watch::Sender<Revision>,
    /// The number of status requests so far. The nodes' counters grow with it.
    asked: Shared<u64>,
    next: Shared<u128>,
}

impl Fake {
    /// An empty cluster with its first operator, at this time.
    pub fn at(now: u64) -> Self {
        let fake = Self {
            state: Shared::default(),
            behind: Shared::default(),
            writes: Shared::default(),
            arrived: Shared::default(),
            down: Shared::default(),
            mute: Shared::default(),
            faults: Shared::default(),
            members: Shared::default(),
            other_builds: Shared::default(),
            upgrades: Shared::default(),
            breaks: Shared::default(),
            dead: Shared::default(),
            contacts: Shared::default(),
            page: Shared::new(usize::MAX),
            floor: Shared::new(Revision(1)),
            floors: Shared::default(),
            changes_max: Shared::new(usize::MAX),
            watch_replies: Shared::default(),
            watched: Shared::default(),
            refused: Shared::default(),
            view: Shared::default(),
            rows: Shared::default(),
            denies: Shared::default(),
            used: Shared::default(),
            is_usage_complete: Shared::default(),
            calls: Shared::new(CallTable::new(Tick(0))),
            profiles: Shared::default(),
            jobs: tempfile::tempdir().expect("a folder"),
            health: tokio::sync::watch::Sender::new(Health {
                node: Some(1),
                connected: true,
                leader: Some(2),
                ..Health::default()
            }),
            actor: "first-operator".parse().expect("an id"),
            now,
            changed: tokio::sync::watch::Sender::default(),
            asked: Shared::default(),
            next: Shared::new(1 << 40),
        };
        let command =
            Command::InitCluster { cluster: CLUSTER.into(), operator: Secret::TokenHash([1; 32]) };
        fake.execute(Actor::System, fake.new_request_id(), command, Vec::new(), None);
        fake.set_version(VersionRange::SUPPORTED.max);
        let operator = fake.state.borrow().credentials.keys().next().cloned();
        Self { actor: operator.expect("the first operator"), ..fake }
    }

    /// Another cluster with the same policy and audit.
    pub fn copy(&self) -> Self {
        let fake = Self {
            actor: self.actor.clone(),
            next: Shared::new(*self.next.borrow()),
            ..Self::at(self.now)
        };
        *fake.state.borrow_mut() = self.state.borrow().clone();
        *fake.rows.borrow_mut() = self.rows.borrow().clone();
        fake
    }

    /// Saves a profile that leads to an organisation of another cluster.
    pub fn save_profile(&self, name: &str, org: &str, cluster: impl Into<Arc<Self>>) {
        let profile = SavedProfile {
            name: name.to_owned(),
            org: Some(org.to_owned()),
            ..SavedProfile::default()
        };
        self.profiles.borrow_mut().push((profile, cluster.into()));
    }

    pub fn version(&self) -> ClusterVersion {
        self.state.borrow().cluster_version
    }

    pub fn set_version(&self, version: ClusterVersion) {
        self.state.borrow_mut().cluster_version = version;
    }

    /// The same cluster, called with another credential.
    pub fn acting_as(self, actor: CredentialId) -> Self {
        Self { actor, ..self }
    }

    /// The same cluster, some milliseconds later.
    pub fn later(self, ms: u64) -> Self {
        Self { now: self.now + ms, ..self }
    }

    fn execute(
        &self,
        actor: Actor,
        request_id: RequestId,
        command: Command,
        reads: Vec<(ObjectId, Revision)>,
        reason: Option<&str>,
    ) -> Outcome {
        let reason = reason.map(std::sync::Arc::from);
        let envelope = Envelope {
            request_id,
            actor,
            proposed_at: Tick(self.now),
            reads,
            reason,
            job: None,
            command,
        };
        let executed = execute(&mut self.state.borrow_mut(), &envelope);
        self.rows.borrow_mut().extend(executed.row);
        self.changed.send_replace(self.revision());
        executed.outcome
    }

    /// Runs a command as the operator.
    pub fn run(&self, command: Command) -> Outcome {
        self.execute(
            Actor::Credential(self.actor.clone()),
            self.new_request_id(),
            command,
            Vec::new(),
            None,
        )
    }

    /// Runs a command that must be accepted.
    #[track_caller]
    pub fn given(&self, command: Command) {
        let outcome = self.run(command);
        assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
    }

    /// Applies a change that must succeed, with a key of a directory.
    #[track_caller]
    pub fn provision(&self, org: &str, directory: &str, change: Provision) {
        let org: OrgCode = org.parse().expect("a code");
        let holder = ObjectId::Application(org.clone(), directory.parse().expect("an ID"));
        let state = self.state.borrow().clone();
        let key = state.valid_credentials_of(holder).next().expect("a key").id.clone();
        let id = self.new_request_id();
        let command = Mutation::Provision { org: org.clone(), request: change }.into_command();
        let outcome = self.execute(Actor::Credential(key), id, command, Vec::new(), None);
        assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
    }

    /// Prunes all entries so far, which must have expired.
    #[track_caller]
    pub fn prune_audit_log(&self) {
        let newest = self.rows.borrow().last().expect("an entry").at;
        let floor = Floor { revision: Revision(self.revision().0 + 1), head: [0; 32] };
        let command = Mutation::PruneAudit { floor, newest }.into_command();
        let outcome = self.execute(Actor::System, self.new_request_id(), command, Vec::new(), None);
        assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
        self.floor.set(floor.revision);
    }

    /// Applies the time limits that have passed.
    pub fn apply_time_limits(&self) {
        let command = Command::Tick { to: Tick(self.now) };
        self.execute(Actor::System, self.new_request_id(), command, Vec::new(), None);
    }

    /// Runs the next schedule if it is due, as a leader does. Returns its ID and its rejection.
    pub fn run_due_schedule(&self) -> Option<(ScheduleId, Option<Rejection>)> {
        let state = self.state.borrow().clone();
        let (org, schedule) = state.next_schedule().filter(|(_, it)| it.due <= Tick(self.now))?;
        let org = org.clone();
        let id = schedule.id;
        let submit = |mutation: Mutation| {
            self.execute(
                Actor::System,
                self.new_request_id(),
                mutation.into_command(),
                Vec::new(),
                None,
            )
        };

        let Outcome::Rejected(rejection) = submit(Mutation::RunSchedule { org: org.clone(), id })
        else {
            return Some((id, None));
        };
        let failure =
            Failure { code: rejection.code_name().into(), message: rejection.message.clone() };
        submit(Mutation::FailSchedule { org, id, failure });
        Some((id, Some(rejection)))
    }

    /// Ids of the writes that arrived.
    pub fn ids(&self) -> Vec<RequestId> {
        self.arrived.borrow().iter().map(|request| request.request_id).collect()
    }

    /// An org, as it is now.
    #[track_caller]
    pub fn org(&self, code: &str) -> Arc<OrgState> {
        self.state.borrow().orgs.get(code).expect("the org").clone()
    }

    /// Calls an endpoint from a till `count` times. Calls that are denied, or would be if the group
    /// weren't only observed, are recorded.
    pub fn call_endpoint(&self, org: &str, till: &str, method: &str, path: &str, count: u64) {
        let subject = Subject::Till(till);
        let explanation = explain(&self.state.borrow(), &Request::call(org, subject, method, path));
        let observed = explanation.would_deny.is_some();
        let reason = explanation.would_deny.unwrap_or(explanation.reason);
        if observed || reason.verdict() == Verdict::Deny {
            let state = self.org(org);
            let store = till.split_once('/').and_then(|(store, _)| state.stores.get(store));
            let is_trial = observed && store.is_some_and(|store| state.trial_of(store).is_some());
            let access_group = explanation.denying_group().map(|(group, _)| group.clone());
            self.refused.borrow_mut().push(Denial {
                place: None,
                other_requests: Vec::new(),
                access_group,
                is_trial,
                revision: Some(self.revision()),
                subject: subject.to_string(),
                method: method.to_owned(),
                path: path.to_owned(),
                reason: reason.as_str().to_owned(),
                observed,
                count,
                first: Tick(self.now - 1_740_000),
                last: Tick(self.now + 56_000),
            });
        }
    }

    /// Returns the error that a test has set for this call, if any.
    async fn next_fault(&self) -> Result<(), CallError> {
        if self.mute.get() {
            std::future::pending::<()>().await;
        }
        let next = self.faults.borrow_mut().pop_front();
        next.or_else(|| self.down.borrow().clone()).map_or(Ok(()), Err)
    }

    /// The present revision.
    pub fn revision(&self) -> Revision {
        self.state.borrow().revision
    }

    /// Sends a read as a handler does.
    pub async fn call<C: Call>(&self, request: C) -> Result<C::Reply, CallError> {
        <dyn Api>::call(self, request).await
    }
}

impl Api for Fake {
    fn call_named(
        &self,
        name: &'static str,
        request: Message,
    ) -> BoxFuture<'_, Result<Message, CallError>> {
        Box::pin(self.serve(name, request))
    }

    fn submit(&self, request: SubmitRequest) -> BoxFuture<'_, SubmitOutcome> {
        Box::pin(async move {
            self.arrived.borrow_mut().push(request.clone());
            if let Some(Some(written)) = self.writes.borrow_mut().pop_front() {
                return written;
            }
            let command = decode_command(&request.command).expect("a command");
            let (state, actor) =
                (self.state.borrow().clone(), Actor::Credential(self.actor.clone()));
            let is_retry = state.requests.contains_key(&request.request_id);
            if let Some(expected) = request.expect.filter(|_| !is_retry) {
                let commands = std::slice::from_ref(&command);
                let current = preview(&state, &actor, commands, Tick(self.now), true);
                if current.rejected.is_none()
                    && preview_digest(&state, commands, &current) != expected
                {
                    return SubmitOutcome::Rejected(RejectionBody {
                        code: RejectionCode::Conflict.as_str().to_owned(),
                        message:
                            "the change or its impact differs from the preview: preview it again"
                                .to_owned(),
                        ..RejectionBody::default()
                    });
                }
            }
            let SubmitRequest { request_id, reads, reason, .. } = request;
            let outcome = self.execute(actor, request_id, command, reads, reason.as_deref());
            to_reply(CLUSTER, &state, &outcome).into()
        })
    }

    fn upgrade(&self, request: UpgradeRequest) -> BoxFuture<'_, Result<UpgradeReply, CallError>> {
        Box::pin(async move {
            self.next_fault().await?;
            cluster::upgrade(self, request)
        })
    }

    fn backup(&self, request: BackupRequest) -> BoxFuture<'_, Result<BackupReply, CallError>> {
        Box::pin(async move {
            self.next_fault().await?;
            self.backup_piece(request)
        })
    }

    fn change_members(
        &self,
        request: MemberChangeRequest,
    ) -> BoxFuture<'_, Result<MemberChangeReply, CallError>> {
        Box::pin(async move {
            self.next_fault().await?;
            Ok(self.record_member_change(request))
        })
    }

    fn health(&self) -> tokio::sync::watch::Receiver<Health> {
        self.health.subscribe()
    }

    fn new_request_id(&self) -> RequestId {
        self.next.set(self.next.get() + (1 << 40));
        RequestId((u128::from(self.now) << 80) | self.next.get())
    }

    /// The file exists only if a test writes it.
    fn ca(&self) -> PathBuf {
        self.jobs.path().join("ca.pem")
    }

    fn nodes(&self) -> Vec<String> {
        Vec::new()
    }

    fn jobs_directory(&self) -> Option<PathBuf> {
        Some(self.jobs.path().to_owned())
    }

    fn profiles(&self) -> Result<Vec<SavedProfile>, CallError> {
        Ok(self.profiles.borrow().iter().map(|(profile, _)| profile.clone()).collect())
    }

    fn connect<'a>(&'a self, common: &'a Common) -> BoxFuture<'a, Result<Connection, CallError>> {
        Box::pin(async move {
            let name = common.profile.clone().unwrap_or_default();
            let found = self.profiles.borrow().iter().find(|(it, _)| it.name == name).cloned();
            let (profile, api) =
                found.ok_or_else(|| CallError::Refused(format!("profile `{name}` not found")))?;

            let org = common.org.clone().or(profile.org);
            let target = Target {
                common: common.clone(),
                environment: profile.environment.unwrap_or_else(|| name.clone()),
                profile: Some(name),
                org: org.map(|org| org.parse().expect("a code")),
                read_only: profile.read_only || common.read_only,
            };
            Ok(Connection { api, target, _refresher: Arc::new(()) })
        })
    }
}
