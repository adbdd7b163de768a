//! A cluster in memory, for tests of the console and the command line. It runs the real `plan`, `list` and `explain` on one
//! state, and fails on demand.

mod abilities;
mod attachments;
mod audit_feed;
mod denials;
mod directories;
mod history;
mod holders;
mod matrix;
mod object_history;
mod overview;
mod reviews;
mod rights;
mod schedules;
mod versions;

use std::collections::VecDeque;
use std::sync::{Arc, RwLock, RwLockReadGuard, RwLockWriteGuard};

use bailiwick_policy::audit::{credentials_of, undoes, undone_by};
use bailiwick_policy::command::{Actor, Command, Envelope};
use bailiwick_policy::decision::{Ask, Request, Subject, Verdict};
use bailiwick_policy::execute::{Known, execute, outcome_of};
use bailiwick_policy::explain::explain;
use bailiwick_policy::ids::{CredentialId, ObjectId, OrgCode, RequestId, Revision, Tick};
use bailiwick_policy::index::Index;
use bailiwick_policy::name::fold;
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_policy::outcome::{AuditRow, Outcome, Rejection, RejectionCode};
use bailiwick_policy::preview::Preview;
use bailiwick_policy::query::{ListQuery, item, try_list};
use bailiwick_policy::report::attachments::{changed_object, changed_objects};
use bailiwick_policy::report::history::audit_part;
use bailiwick_policy::state::{OrgState, State};
use bailiwick_policy::view::Viewer;
use bailiwick_policy::whatcan::{WhatCan, what_can};
use bailiwick_policy::whoami::whoami as holdings;
use bailiwick_policy::{impact, lint, plan, preview, suggest, usage, whocan};
use bailiwick_rpc::api::*;
use sha2::Digest;

use crate::api::{Api, CallError, Health, SubmitOutcome};

/// The time in the command line's tests. Request ids are made at it, so that none is too old or ahead of it.
pub const NOW: u64 = 1_700_000_000_000;
/// The staleness of every answer, in milliseconds.
const STALENESS_MS: u64 = 40;

/// The content of the fake's backup.
pub const BACKUP: &[u8] = b"all that the cluster has, in one file";

/// A cell that can be shared between threads, since a cluster may be called from any.
#[derive(Default)]
pub struct Shared<T>(RwLock<T>);

impl<T> Shared<T> {
    fn new(value: T) -> Self {
        Self(RwLock::new(value))
    }

    pub fn borrow(&self) -> RwLockReadGuard<'_, T> {
        self.0.read().expect("unpoisoned")
    }

    pub fn borrow_mut(&self) -> RwLockWriteGuard<'_, T> {
        self.0.write().expect("unpoisoned")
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
    pub cluster_version: Shared<ClusterVersion>,
    /// Nodes whose build predates cluster versions.
    pub old_builds: Shared<Vec<u64>>,
    /// Upgrades that were requested.
    pub upgrades: Shared<Vec<UpgradeRequest>>,
    /// How often a backup breaks off after its first piece.
    pub breaks: Shared<usize>,
    /// Nodes that don't answer.
    pub dead: Shared<Vec<u64>>,
    /// The maximum number of audit entries in one answer.
    pub page: Shared<usize>,
    /// The first revision that the audit still has.
    pub floor: Shared<Revision>,
    /// The same for the nodes that answer the next pages of the audit.
    pub floors: Shared<VecDeque<Revision>>,
    /// The maximum number of changes in an answer with one audit entry.
    pub changes_max: Shared<usize>,
    /// The replies to the next watches, in place of what has happened.
    pub told: Shared<VecDeque<WatchReply>>,
    /// The watches that were answered, in order.
    pub watched: Shared<Vec<WatchRequest>>,
    /// Calls that were refused.
    pub refused: Shared<Vec<DenyRow>>,
    /// The revision of each of these calls.
    refused_at: Shared<Vec<Revision>>,
    /// The audit.
    pub rows: Shared<Vec<AuditRow>>,
    /// The next answers of the deny feed.
    pub denies: Shared<VecDeque<Result<DeniesReply, CallError>>>,
    /// Used grants as text, and when each was last used.
    pub used: Shared<Vec<(String, Tick)>>,
    /// Folder of job files.
    pub jobs: tempfile::TempDir,
    pub health: tokio::sync::watch::Sender<Health>,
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
            cluster_version: Shared::new(ClusterVersion::V2),
            old_builds: Shared::default(),
            upgrades: Shared::default(),
            breaks: Shared::default(),
            dead: Shared::default(),
            page: Shared::new(usize::MAX),
            floor: Shared::new(Revision(1)),
            floors: Shared::default(),
            changes_max: Shared::new(usize::MAX),
            told: Shared::default(),
            watched: Shared::default(),
            refused: Shared::default(),
            refused_at: Shared::default(),
            rows: Shared::default(),
            denies: Shared::default(),
            used: Shared::default(),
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
            Command::InitCluster { cluster: "test".into(), operator: Secret::TokenHash([1; 32]) };
        fake.execute(Actor::System, fake.new_request_id(), command, Vec::new(), None);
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

    /// The same cluster, called with another credential.
    pub fn acting_as(self, actor: CredentialId) -> Self {
        Self { actor, ..self }
    }

    /// The same cluster, some milliseconds later.
    pub fn later(self, ms: u64) -> Self {
        Self { now: self.now + ms, ..self }
    }

    /// Fails unless the caller sees the whole org, or all orgs if none is given.
    fn whole_org(&self, org: Option<&OrgCode>) -> Result<(), CallError> {
        let viewer = self.viewer();
        let org = org.or(viewer.org()).map_or("", |org| org.as_str());
        let whole = viewer.sees_all(&self.state.borrow(), org);
        if whole {
            Ok(())
        } else {
            Err(CallError::new(ApiError::FORBIDDEN, format!("this is asked of `{org}` as a whole")))
        }
    }

    fn viewer(&self) -> Viewer {
        Viewer::of_credential(&self.state.borrow(), &self.actor).expect("the operator")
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

    /// Ids of the writes that arrived.
    pub fn ids(&self) -> Vec<RequestId> {
        self.arrived.borrow().iter().map(|request| request.request_id).collect()
    }

    /// An org, as it is now.
    #[track_caller]
    pub fn org(&self, code: &str) -> Arc<OrgState> {
        self.state.borrow().orgs.get(code).expect("the org").clone()
    }

    /// Calls an endpoint from a till `count` times. Calls that are denied, or would be if the group weren't only
    /// observed, are recorded.
    pub fn call(&self, org: &str, till: &str, method: &str, path: &str, count: u64) {
        let subject = Subject::Till(till);
        let explanation = explain(&self.state.borrow(), &Request::call(org, subject, method, path));
        let observed = explanation.would_deny.is_some();
        let reason = explanation.would_deny.unwrap_or(explanation.reason);
        if observed || reason.verdict() == Verdict::Deny {
            self.refused_at.borrow_mut().push(self.revision());
            self.refused.borrow_mut().push(DenyRow {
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
    async fn answers(&self) -> Result<(), CallError> {
        if self.mute.get() {
            std::future::pending::<()>().await;
        }
        let next = self.faults.borrow_mut().pop_front();
        next.or_else(|| self.down.borrow().clone()).map_or(Ok(()), Err)
    }

    fn previewed(&self, commands: &[Command], impact: bool) -> Preview {
        let actor = Actor::Credential(self.actor.clone());
        preview::preview(&self.state.borrow(), &actor, commands, Tick(self.now), impact)
    }

    fn written(&self, outcome: &Outcome) -> SubmitOutcome {
        match outcome {
            Outcome::Committed { revision, changed, warnings } => SubmitOutcome::Committed {
                receipt: Receipt::new("test", 1, *revision),
                revision: *revision,
                changed: *changed,
                warnings: warnings.iter().map(ToString::to_string).collect(),
            },
            Outcome::Rejected(rejection) => SubmitOutcome::Rejected(body(rejection)),
        }
    }

    fn row(&self, revision: Revision) -> Result<AuditRow, CallError> {
        if revision < self.floor.get() {
            let message = format!(
                "entry {revision} is no longer held: the first that is kept is {}",
                self.floor.get()
            );
            return Err(CallError::new(ApiError::COMPACTED, message));
        }
        let missing =
            || CallError::new(ApiError::NOT_FOUND, format!("there is no entry {revision}"));
        self.rows.borrow().iter().find(|row| row.revision == revision).cloned().ok_or_else(missing)
    }

    fn entry(&self, row: &AuditRow) -> AuditEntry {
        let undoing: Vec<_> = self
            .rows
            .borrow()
            .iter()
            .filter_map(|later| Some((later.revision, undoes(later)?)))
            .collect();
        AuditEntry {
            changes: row.changes.clone(),
            undone_by: undone_by(row.revision, &undoing),
            ..AuditEntry::of(row, &self.state.borrow())
        }
    }

    /// The present revision.
    pub fn revision(&self) -> Revision {
        self.state.borrow().revision
    }

    fn node(&self, id: u64, asked: u64, hashes: bool) -> NodeStatus {
        if self.dead.borrow().contains(&id) {
            return NodeStatus {
                id,
                error: Some("no answer".into()),
                role: "voter".into(),
                ..NodeStatus::default()
            };
        }
        // Grows by a different amount each time, so that charts show something.
        let swell: u64 = (0..asked).map(|n| 300 + n % 7 * 90).sum();
        let applied = self.revision().0 + 41;
        let member = |id: u64| Member {
            id,
            peer: format!("127.0.0.1:71{id:02}"),
            client: format!("127.0.0.1:70{id:02}"),
            role: "voter".into(),
        };
        let decisions = [
            ("permit_group", 51_000 * id + swell),
            ("permit_default_group", 912_000),
            ("needs_write", 3_100 + asked * 4),
        ];
        NodeStatus {
            id,
            client: format!("127.0.0.1:70{id:02}"),
            error: None,
            cluster: "test".into(),
            state: if id == 2 { "leader" } else { "follower" }.into(),
            role: "voter".into(),
            term: 4,
            leader: Some(2),
            last_log: applied,
            committed: applied,
            applied: applied - u64::from(id == 3) * 2,
            persisted: applied - 3,
            snapshot: 0,
            purged: 0,
            revision: self.revision(),
            staleness_ms: Some(40 + id * 7),
            staleness_bound_ms: 5_000,
            read_index_us: 180 + id * 15,
            uptime_s: 7_320,
            version: "0.1.1".into(),
            decisions: decisions.map(|(reason, count)| (reason.to_owned(), count)).into(),
            writes: if id == 2 { 1_204 } else { 0 },
            write_p50_us: if id == 2 { 1_140 } else { 0 },
            write_p99_us: if id == 2 { 4_870 } else { 0 },
            disk_free_bytes: 41_200_000_000,
            resident_bytes: 88_000_000,
            history_hash: if id == 3 { "77b0".repeat(16) } else { "c4e1".repeat(16) },
            content_hash: hashes.then(|| "ab".repeat(32)),
            members: vec![member(1), member(2), member(3)],
            alarms: Vec::new(),
        }
    }
}

fn body(rejection: &Rejection) -> RejectionBody {
    RejectionBody {
        code: rejection.code_name().to_owned(),
        message: rejection.message.to_string(),
        examples: rejection.examples.iter().map(ToString::to_string).collect(),
        count: rejection.count,
    }
}

fn event(row: &AuditRow) -> Event {
    let objects: Vec<String> =
        changed_objects(&row.changes).iter().map(ToString::to_string).collect();
    Event {
        revision: row.revision,
        at: row.at,
        org: row.org.clone(),
        actor: row.actor_label.to_string(),
        command: row.command.to_string(),
        reason: None,
        objects_total: objects.len() as u64,
        objects: objects.into_iter().take(20).collect(),
    }
}

fn change_sets(sets: &mut MemberSets, change: &MemberChange) {
    match change {
        MemberChange::Add { id, .. } => sets.learners.push(*id),
        MemberChange::Promote { id } if sets.voters.contains(id) => {}
        MemberChange::Promote { id } => {
            sets.learners.retain(|learner| learner != id);
            sets.voters.push(*id);
        }
        MemberChange::Remove { id } => sets.voters.retain(|voter| voter != id),
        MemberChange::Transfer { .. } => {}
    }
}

/// A short digest, which is the same for equal commands with equal impacts.
fn digest(state: &State, commands: &[Command], impact: &impact::Impact) -> String {
    let commands: Vec<_> =
        commands.iter().map(|command| preview::effective_command(state, command)).collect();
    let bytes = format!("{}{commands:?}", impact.lines().join("|")).into_bytes();
    format!(
        "{:x}",
        bytes.iter().fold(7u64, |sum, byte| sum.wrapping_mul(31).wrapping_add(u64::from(*byte)))
    )
}

impl Api for Fake {
    async fn check(&self, request: CheckRequest) -> Result<CheckReply, CallError> {
        self.explain(request).await.map(|explained| explained.reply)
    }

    async fn explain(&self, request: CheckRequest) -> Result<ExplainReply, CallError> {
        self.answers().await?;
        let mut state = self.past_state(&request.at);
        let org = request.org.clone().unwrap_or_else(|| {
            state.orgs.keys().next().map_or_else(String::new, ToString::to_string)
        });
        let bad = |why: String| CallError::new(ApiError::BAD_REQUEST, why);
        let subject = Subject::parse(&request.subject).map_err(bad)?;
        let ask = Ask::parse(&request.action, &request.resource).map_err(bad)?;
        let given: Vec<Command> =
            request.given.iter().map(|bytes| decode_command(bytes).expect("a command")).collect();
        self.previewed(&given, false).changes.iter().for_each(|change| state.apply(change));
        let explanation =
            explain(&state, &Request { org: &org, subject, ask, context: request.context.read() });
        let verdict = explanation.reason.verdict();
        let reply = CheckReply {
            decision: verdict.as_str().to_owned(),
            code: verdict.code(),
            reason: explanation.reason.as_str().to_owned(),
            obligations: explanation.obligations.names().map(str::to_owned).collect(),
            places: explanation.places.iter().map(ToString::to_string).collect(),
            revision: state.revision,
            staleness_ms: STALENESS_MS,
            would_deny: explanation.would_deny.map(|reason| reason.as_str().to_owned()),
        };
        Ok(ExplainReply { reply, explanation: Some(explanation) })
    }

    async fn submit(&self, request: SubmitRequest) -> SubmitOutcome {
        self.arrived.borrow_mut().push(request.clone());
        if let Some(Some(written)) = self.writes.borrow_mut().pop_front() {
            return written;
        }
        let command = decode_command(&request.command).expect("a command");
        let known = self.state.borrow().requests.contains_key(&request.request_id);
        if let Some(expect) = request.expect.as_ref().filter(|_| !known) {
            let preview = self.previewed(std::slice::from_ref(&command), true);
            if preview.rejected.is_none()
                && digest(&self.state.borrow(), std::slice::from_ref(&command), &preview.impact)
                    != *expect
            {
                let message =
                    "the change or its impact is no longer what was previewed: preview it again"
                        .to_owned();
                return SubmitOutcome::Rejected(RejectionBody {
                    code: RejectionCode::Conflict.as_str().to_owned(),
                    message,
                    ..RejectionBody::default()
                });
            }
        }
        let actor = Actor::Credential(self.actor.clone());
        self.written(&self.execute(
            actor,
            request.request_id,
            command,
            request.reads,
            request.reason.as_deref(),
        ))
    }

    async fn outcome(&self, id: RequestId) -> Result<OutcomeReply, CallError> {
        self.answers().await?;
        let known = outcome_of(&self.state.borrow(), &Actor::Credential(self.actor.clone()), id);
        Ok(match known {
            Known::NotApplied => OutcomeReply::NotApplied,
            Known::Expired => OutcomeReply::Expired,
            Known::Applied(outcome) => OutcomeReply::Known(match self.written(&outcome) {
                SubmitOutcome::Committed { receipt, revision, changed, warnings } => {
                    SubmitReply::Committed { receipt, revision, changed, warnings }
                }
                SubmitOutcome::Rejected(body) => SubmitReply::Rejected(body),
                SubmitOutcome::Unknown(message) => SubmitReply::Unknown { message },
                SubmitOutcome::Failed(error) => return Err(error),
            }),
        })
    }

    async fn preview(&self, request: PreviewRequest) -> Result<PreviewReply, CallError> {
        self.answers().await?;
        let commands: Vec<Command> = request
            .commands
            .iter()
            .map(|bytes| decode_command(bytes).expect("a command"))
            .collect();
        let preview = self.previewed(&commands, !request.without_impact);
        Ok(PreviewReply {
            revision: self.revision(),
            rejected: preview.rejected.as_ref().map(|(place, rejection)| (*place, body(rejection))),
            changes_total: preview.changes.len() as u64,
            changes: preview.changes.into_iter().take(200).collect(),
            digest: digest(&self.state.borrow(), &commands, &preview.impact),
            impact: preview.impact,
            reads: preview.reads,
            warnings: preview.warnings.iter().map(ToString::to_string).collect(),
        })
    }

    async fn faults(&self, command: &Command) -> Result<(Revision, Vec<RowFault>), CallError> {
        self.answers().await?;
        let faults = plan::faults(&self.state.borrow(), command);
        let on_wire = |f: plan::RowFault| RowFault {
            row: f.row as u64,
            column: f.column.to_owned(),
            code: f.code.as_str().to_owned(),
            cause: f.cause,
        };
        Ok((self.revision(), faults.into_iter().map(on_wire).collect()))
    }

    async fn whoami(&self) -> Result<WhoAmI, CallError> {
        self.answers().await?;
        let state = self.state.borrow();
        let Some(viewer) = Viewer::of_credential(&state, &self.actor) else {
            return Err(CallError::Refused("revoked".to_owned()));
        };
        let only: Option<OrgCode> = state.orgs.keys().next().cloned();
        Ok(WhoAmI {
            credential: self.actor.to_string(),
            label: viewer.label.to_string(),
            kind: match &viewer.kind {
                CredentialKind::Operator => "operator",
                CredentialKind::User { .. } => "user",
                CredentialKind::Application { .. } => "application",
                CredentialKind::EnforcementPoint { .. } | CredentialKind::Invitation { .. } => {
                    "other"
                }
            }
            .to_owned(),
            org: only,
            user: viewer.user().map(ToString::to_string),
            application: None,
            until: None,
            administers: Some(viewer.administers(&state)),
            sees_all: Some(viewer.sees_all(&state, viewer.org().map_or("", |org| org.as_str()))),
            cluster: "test".to_owned(),
            node: 1,
            now: Some(Tick(self.now)),
        })
    }

    async fn list(&self, query: ListQuery, at: At) -> Result<ListReply, CallError> {
        self.answers().await?;
        let (behind, newest) = (self.behind.borrow(), self.past_state(&at));
        let state = behind.as_ref().filter(|_| at == At::Local).unwrap_or(&newest);
        let window = try_list(state, &self.viewer(), &query)
            .map_err(|error| CallError::new(ApiError::BAD_REQUEST, error.to_string()))?;
        Ok(ListReply { window, revision: state.revision, staleness_ms: STALENESS_MS })
    }

    async fn get(&self, id: ObjectId, at: At) -> Result<GetReply, CallError> {
        self.answers().await?;
        let missing = || CallError::new(ApiError::NOT_FOUND, format!("there is no `{id}`"));
        let (behind, newest) = (self.behind.borrow(), self.past_state(&at));
        let state = behind.as_ref().filter(|_| at == At::Local).unwrap_or(&newest);
        let item = item(state, &self.viewer(), &id).ok_or_else(missing)?;
        Ok(GetReply { item, revision: state.revision, staleness_ms: STALENESS_MS })
    }

    /// Returns when something has happened, or at once if `wait_ms` is 0.
    async fn watch(&self, request: WatchRequest) -> Result<WatchReply, CallError> {
        self.answers().await?;
        self.watched.borrow_mut().push(request.clone());
        let told = self.told.borrow_mut().pop_front();
        if let Some(reply) = told {
            return Ok(reply);
        }
        let mut changed = self.changed.subscribe();
        let from = request.from.unwrap_or_else(|| self.revision());
        loop {
            let is_asked = |row: &&AuditRow| {
                row.revision > from
                    && request.org.as_ref().is_none_or(|org| row.org.as_ref() == Some(org))
            };
            let events: Vec<Event> =
                self.rows.borrow().iter().filter(is_asked).take(request.max).map(event).collect();
            if request.wait_ms == 0 || !events.is_empty() {
                let next = events.last().map_or(from, |event| event.revision);
                return Ok(WatchReply {
                    events,
                    next,
                    receipt: Some(Receipt::new("test", 1, next)),
                    compacted: None,
                });
            }
            if changed.changed().await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    }

    async fn inverse(&self, of: Revision) -> Result<Command, CallError> {
        self.answers().await?;
        self.row(of).map(|row| plan::inverse(&row))
    }

    async fn audit(&self, query: AuditQuery) -> Result<AuditReply, CallError> {
        self.answers().await?;
        if let Some(floor) = self.floors.borrow_mut().pop_front() {
            self.floor.set(floor);
        }
        let (rows, state, viewer) = (self.rows.borrow(), self.state.borrow(), self.viewer());
        let text = fold(&query.text);
        let person = query.actor.as_deref().and_then(|actor| actor.strip_prefix("user:"));
        let actor = query.actor.as_deref().filter(|_| person.is_none());
        let theirs = person.map(|person| credentials_of(&state, None, person));
        let wanted = |row: &&AuditRow| {
            let behind = |cursor: Revision| {
                if query.oldest_first { row.revision > cursor } else { row.revision < cursor }
            };
            row.revision >= self.floor.get()
                && query.org.as_ref().is_none_or(|org| row.org.as_ref() == Some(org))
                && actor.is_none_or(
                    |actor| matches!(&row.actor, Actor::Credential(id) if id.as_str() == actor),
                )
                && query.cursor.is_none_or(behind)
                && theirs.as_ref().is_none_or(
                    |theirs| matches!(&row.actor, Actor::Credential(id) if theirs.contains(id)),
                )
                && query.object.as_ref().is_none_or(|id| {
                    row.changes.iter().any(|c| changed_object(c).as_ref() == Some(id))
                })
                && (text.is_empty() || AuditEntry::of(row, &state).mentions(&row.changes, &text))
                && query.since.is_none_or(|since| row.at >= since)
                && query.until.is_none_or(|until| row.at < until)
        };
        let seen: Vec<AuditRow> =
            rows.iter().filter_map(|row| audit_part(&viewer, &state, row.clone())).collect();
        let mut found: Vec<&AuditRow> = seen.iter().filter(wanted).collect();
        if !query.oldest_first {
            found.reverse();
        }
        let shown = |row: &&AuditRow| AuditEntry {
            changes: row.changes.iter().take(3).cloned().collect(),
            ..self.entry(row)
        };
        let page: Vec<AuditEntry> =
            found.iter().take(query.max.clamp(1, self.page.get())).map(shown).collect();
        let next = page.last().map(|e| e.revision).filter(|_| found.len() > page.len());
        let in_force = query
            .until
            .and_then(|until| rows.iter().rev().find(|row| row.at < until))
            .map(|row| row.revision);
        Ok(AuditReply {
            entries: page,
            next,
            floor: self.floor.get(),
            revision: self.revision(),
            in_force,
        })
    }

    /// The in-memory cluster has no hash chain, like a node that predates this call.
    async fn verify_audit(&self) -> Result<AuditVerification, CallError> {
        Err(CallError::Api(ApiError::new(ApiError::UNSUPPORTED, "no hash chain")))
    }

    async fn object_history(&self, query: AuditQuery) -> Result<HistoryReply, CallError> {
        object_history::answer(self, query).await
    }

    async fn audit_feed(&self, request: AuditFeedRequest) -> Result<AuditFeedReply, CallError> {
        audit_feed::answer(self, request).await
    }

    async fn audit_entry(&self, revision: Revision) -> Result<AuditEntry, CallError> {
        self.answers().await?;
        let mut entry = self.row(revision).map(|row| self.entry(&row))?;
        entry.changes.truncate(self.changes_max.get());
        Ok(entry)
    }

    async fn diff(
        &self,
        org: Option<OrgCode>,
        from: Revision,
        to: Revision,
    ) -> Result<DiffReply, CallError> {
        self.answers().await?;
        self.whole_org(org.as_ref())?;
        let after = self.state.borrow().clone();
        let rows = self.rows.borrow();
        let changes: Vec<_> = rows
            .iter()
            .filter(|row| row.revision > from && row.revision <= to)
            .flat_map(|row| row.changes.clone())
            .collect();
        let mut before = after.clone();
        changes.iter().rev().for_each(|change| before.apply(&change.inverse()));
        let impact = impact::impact(&before, &after, &changes);
        Ok(DiffReply { changes_total: changes.len() as u64, changes, impact, from, to })
    }

    async fn denies(&self, request: DeniesRequest) -> Result<DeniesReply, CallError> {
        self.answers().await?;
        self.whole_org(request.org.as_ref())?;
        let next = self.denies.borrow_mut().pop_front();
        let refused = self.refused.borrow();
        let has = |row: &&DenyRow| {
            [&row.subject, &row.path, &row.reason, &row.method]
                .iter()
                .any(|field| field.contains(&request.text))
        };
        next.unwrap_or_else(|| {
            let dead = self.dead.borrow().clone();
            let rows = refused.iter().filter(has).take(request.max).cloned().collect();
            let answered_by = (1..=3).filter(|id| !dead.contains(id)).collect();
            Ok(DeniesReply {
                rows,
                answered_by,
                silent: dead,
                since: Tick(self.now - 3_540_000),
                dropped: 0,
            })
        })
    }

    async fn suggest(&self, request: SuggestRequest) -> Result<SuggestReply, CallError> {
        self.answers().await?;
        self.whole_org(request.org.as_ref())?;
        let state = self.state.borrow();
        let org = state.orgs.values().next().expect("an org");
        let found = suggest::suggest(
            org,
            request.calls.iter().map(|(m, p, _)| (m.as_str(), p.as_str())),
            request.narrow,
        );
        let mut reply = SuggestReply {
            grants: found.grants,
            revision: state.revision,
            ..SuggestReply::default()
        };
        for ((method, path, count), reason) in request.calls.into_iter().zip(found.left) {
            match reason {
                None => reply.covered += count,
                Some(reason) => reply.left.push((method, path, reason.as_str().to_owned(), count)),
            }
        }
        reply.left_total = reply.left.len() as u64;
        Ok(reply)
    }

    /// Returns pages of two rows of the real list, so that callers have to read on. Which grants were used is up to the
    /// test.
    async fn usage(&self, request: UsageRequest) -> Result<UsageReply, CallError> {
        self.answers().await?;
        self.whole_org(request.org.as_ref())?;
        let state = self.state.borrow();
        let org = request.org.as_ref().and_then(|org| state.orgs.get(org)).expect("an org");
        if let Some(why) = request.of.as_deref().and_then(usage::unknown_kind) {
            return Err(CallError::new(ApiError::BAD_REQUEST, why));
        }
        let page = usage::listed(&state, org, request.of.as_deref(), request.cursor.as_deref(), 2);
        let used = self.used.borrow();
        let since = self.now - u64::from(request.unused_days.unwrap_or(0)) * 86_400_000;
        let row = |grant: &usage::Used| {
            let at = used.iter().find(|(text, _)| *text == grant.to_string()).map(|(_, at)| *at);
            let created = grant.created_at(&state, &org.org.org);
            let is_new = request.unused_days.is_some()
                && at.is_none()
                && created.is_some_and(|created| created.0 >= since);
            UsageRow {
                kind: grant.kind().to_owned(),
                grant: grant.to_string(),
                first: at,
                last: at,
                is_new,
            }
        };
        let unused = |row: &UsageRow| {
            request.unused_days.is_none() || row.last.is_none_or(|last| last.0 < since)
        };
        Ok(UsageReply {
            rows: page.grants.iter().map(row).filter(unused).collect(),
            next: page.grants.last().filter(|_| page.more).map(usage::Used::key),
            windows: vec![
                UsageWindow { node: 1, since: Tick(self.now - 1_000), missed: 3, pending: 0 },
                UsageWindow { node: 2, since: Tick(self.now - 2_000), ..UsageWindow::default() },
            ],
            silent: vec![3],
            since: Tick(self.now - 1_000),
            revision: state.revision,
        })
    }

    async fn lint(&self, org: Option<OrgCode>) -> Result<LintReply, CallError> {
        self.answers().await?;
        self.whole_org(org.as_ref())?;
        let state = self.state.borrow();
        let findings = lint::all(&state, state.orgs.values().next().expect("an org"));
        let mut counts = std::collections::BTreeMap::new();
        findings.iter().for_each(|f| *counts.entry(f.code.to_string()).or_default() += 1);
        Ok(LintReply { findings, counts, revision: state.revision })
    }

    /// Returns pages of two rows, so that callers have to read on.
    async fn who_can(&self, request: WhoCanRequest) -> Result<WhoCanReply, CallError> {
        self.answers().await?;
        let state = self.state.borrow();
        let index = Index::build(&state);
        let bad = |why: String| CallError::new(ApiError::BAD_REQUEST, why);
        let org = request.org.as_ref().map_or("acme", |org| org.as_str());
        let ask = Ask::parse(&request.action, &request.resource).map_err(bad)?;
        let deed = whocan::SubjectlessRequest { org, ask, context: request.context.read() };
        let kind = request
            .kind
            .as_deref()
            .map(|kind| serde_json::from_value(kind.into()).expect("a kind"));
        let page = whocan::PageOf {
            kind,
            after: request.cursor.map(Into::into),
            rows: if request.max == 0 { 2 } else { request.max.min(2) },
        };
        let found = whocan::who_can(&state, &index, &deed, &page).map_err(bad)?;
        let row = |able: &whocan::Able| AbleRow {
            subject: able.subject.to_string(),
            reason: able.decision.reason.as_str().to_owned(),
            obligations: able.decision.obligations.names().map(str::to_owned).collect(),
            ..AbleRow::default()
        };
        Ok(WhoCanReply {
            rows: found.rows.iter().map(row).collect(),
            next: found.next.map(|next| next.to_string()),
            // Only who sees the whole org is told how many there are.
            totals: found
                .totals
                .iter()
                .filter(|_| self.whole_org(request.org.as_ref()).is_ok())
                .map(|(kind, count)| (format!("{kind:?}").to_lowercase(), *count))
                .collect(),
            revision: state.revision,
            staleness_ms: STALENESS_MS,
        })
    }

    async fn what_can(&self, request: WhatCanRequest) -> Result<WhatCanReply, CallError> {
        self.answers().await?;
        let state = self.past_state(&request.at);
        let org = request.org.as_ref().map_or("acme", |org| org.as_str());
        let subject = subject(&request.subject)?;
        let mut can = what_can(&state, &Index::build(&state), org, subject, request.context.read());
        if request.nodes {
            can = WhatCan { closed: can.closed, nodes: can.nodes, ..WhatCan::default() };
        }
        let total = (can.endpoints.len()
            + can.permissions.len()
            + can.scopes.len()
            + can.nodes.len()
            + can.privileges.len()) as u64;
        Ok(WhatCanReply {
            can,
            total,
            next: None,
            revision: state.revision,
            staleness_ms: STALENESS_MS,
        })
    }

    async fn matrix(&self, request: MatrixRequest) -> Result<MatrixReply, CallError> {
        self.answers().await?;
        matrix::answer(self, request)
    }

    async fn holders(&self, request: HoldersRequest) -> Result<HoldersReply, CallError> {
        self.answers().await?;
        holders::answer(self, request)
    }

    async fn reviews(&self, request: ReviewsRequest) -> Result<ReviewsReply, CallError> {
        self.answers().await?;
        reviews::list(self, request)
    }

    async fn review(&self, request: ReviewRequest) -> Result<ReviewReply, CallError> {
        self.answers().await?;
        reviews::page(self, request)
    }

    async fn revision_at(&self, request: RevisionAtRequest) -> Result<RevisionAtReply, CallError> {
        self.answers().await?;
        history::answer(self, request)
    }

    /// Answers as a released node does, so callers fall back to `explain`.
    async fn check_assuming(
        &self,
        _: AssumedChecksRequest,
    ) -> Result<AssumedChecksReply, CallError> {
        Err(CallError::new(ApiError::UNSUPPORTED, "the node does not have this service"))
    }

    async fn decision_history(
        &self,
        request: DecisionHistoryRequest,
    ) -> Result<DecisionHistoryReply, CallError> {
        self.answers().await?;
        history::decision(self, request)
    }

    async fn denials(&self, request: DenialsRequest) -> Result<DenialsReply, CallError> {
        self.answers().await?;
        denials::answer(self, request)
    }

    async fn rights(&self, request: RightsRequest) -> Result<RightsReply, CallError> {
        self.answers().await?;
        rights::answer(self, request)
    }

    async fn attachments(
        &self,
        request: AttachmentsRequest,
    ) -> Result<AttachmentsReply, CallError> {
        self.answers().await?;
        attachments::answer(self, request)
    }

    async fn directories(
        &self,
        request: DirectoriesRequest,
    ) -> Result<DirectoriesReply, CallError> {
        self.answers().await?;
        directories::answer(self, request)
    }

    async fn schedules(&self, request: SchedulesRequest) -> Result<SchedulesReply, CallError> {
        self.answers().await?;
        schedules::answer(self, request)
    }

    async fn abilities(&self, request: AbilitiesRequest) -> Result<AbilitiesReply, CallError> {
        self.answers().await?;
        abilities::answer(self, request)
    }

    async fn overview(&self, request: OverviewRequest) -> Result<OverviewReply, CallError> {
        self.answers().await?;
        overview::answer(self, request)
    }

    async fn holdings(&self, request: HoldingsRequest) -> Result<HoldingsReply, CallError> {
        self.answers().await?;
        let state = self.state.borrow();
        let subject = match &self.viewer().kind {
            CredentialKind::User { user, .. } if request.subject.is_empty() => {
                format!("user:{user}")
            }
            CredentialKind::Application { application, .. } if request.subject.is_empty() => {
                format!("application:{application}")
            }
            _named => request.subject,
        };
        let org = state.orgs.keys().next().expect("an org");
        let held = holdings(&state, org, self::subject(&subject)?);
        let missing = || CallError::new(ApiError::NOT_FOUND, format!("there is no {subject}"));
        Ok(HoldingsReply { held: held.ok_or_else(missing)?, staleness_ms: STALENESS_MS })
    }

    async fn effective_scopes(&self, request: ScopesRequest) -> Result<ScopesReply, CallError> {
        self.answers().await?;
        let state = self.state.borrow();
        let org = state.orgs.values().next().expect("an org");
        let user = request.subject.strip_prefix("user:").and_then(|id| org.users.get(id));
        let missing =
            || CallError::new(ApiError::NOT_FOUND, format!("there is no {}", request.subject));
        let held = bailiwick_policy::scopes::of_user(&state, org, user.ok_or_else(missing)?);
        let from: usize =
            request.cursor.as_deref().map_or(0, |cursor| cursor.parse().expect("a cursor"));
        let scopes: Vec<_> = held.iter().skip(from).take(2).cloned().collect();
        let next = (from + scopes.len() < held.len()).then(|| (from + scopes.len()).to_string());
        Ok(ScopesReply {
            scopes,
            total: held.len() as u64,
            next,
            revision: state.revision,
            staleness_ms: STALENESS_MS,
        })
    }

    async fn cluster_status(&self, hashes: bool) -> Result<ClusterStatus, CallError> {
        self.answers().await?;
        let asked = self.asked.get();
        self.asked.set(asked + 1);
        let quorum = "3 voters, quorum 2; tolerates 1 failure".to_owned();
        let is_operator = Viewer::of_credential(&self.state.borrow(), &self.actor)
            .is_none_or(|viewer| viewer.org().is_none());
        let seen = |node: NodeStatus| {
            if is_operator {
                node
            } else {
                NodeStatus { decisions: Default::default(), writes: 0, ..node }
            }
        };
        Ok(ClusterStatus {
            answered_by: 1,
            nodes: (1..=3).map(|id| seen(self.node(id, asked, hashes))).collect(),
            quorum,
        })
    }

    /// Member `pod-N` starts as node N, and is replaced by whichever node is added at `hN:7400`.
    async fn member(&self, member: MemberRef) -> Result<MemberDetails, CallError> {
        self.answers().await?;
        let text = member.to_string();
        let number = text.trim_end_matches(":7400").trim_start_matches(|c: char| !c.is_numeric());
        let first: u64 = number.parse().expect("a listed member");
        let (peer, client) = (format!("h{first}:7400"), format!("h{first}:7410"));
        let mut members = MemberSets { voters: vec![1, 2, 3], learners: Vec::new() };
        let (mut id, mut highest) = (first, 3);
        for made in self.members.borrow().iter().filter(|made| !made.dry_run) {
            change_sets(&mut members, &made.change);
            if let MemberChange::Add { id: added, peer: at, .. } = &made.change {
                highest = *added;
                id = if *at == peer { *added } else { id };
            }
        }
        let is_member = members.voters.contains(&id) || members.learners.contains(&id);
        Ok(MemberDetails {
            name: Some(format!("pod-{first}")),
            id: is_member.then_some(id),
            peer,
            client,
            error: self.dead.borrow().contains(&id).then(|| "no answer".to_owned()),
            is_lost: false,
            unused_id: highest + 1,
            members,
        })
    }

    async fn version_report(&self) -> Result<VersionReport, CallError> {
        self.answers().await?;
        versions::report(self)
    }

    async fn upgrade(&self, request: UpgradeRequest) -> Result<UpgradeReply, CallError> {
        self.answers().await?;
        versions::upgrade(self, request)
    }

    /// The first request only starts the backup. Later ones return pieces of ten bytes.
    async fn backup(&self, request: BackupRequest) -> Result<BackupReply, CallError> {
        self.answers().await?;
        let reply = BackupReply {
            node: 2,
            index: 9,
            bytes: BACKUP.len() as u64,
            revision: Revision(7),
            ..BackupReply::default()
        };
        if request.index.is_none() {
            return Ok(reply);
        }
        assert_eq!(
            (request.node, request.index),
            (Some(2), Some(9)),
            "the node that has it, and what it has"
        );
        if request.offset > 0 && self.breaks.get() > 0 {
            self.breaks.set(self.breaks.get() - 1);
            return Err(CallError::NoNode("node 2 has gone".to_owned()));
        }
        let from = usize::try_from(request.offset).expect("a small backup");
        let piece = BACKUP.get(from..BACKUP.len().min(from + 10)).unwrap_or_default();
        let id = sha2::Sha256::digest(BACKUP).iter().map(|byte| format!("{byte:02x}")).collect();
        Ok(BackupReply { id, data: piece.to_vec().into(), ..reply })
    }

    /// The cluster has three voters, and the members that were added since.
    async fn change_members(
        &self,
        request: MemberChangeRequest,
    ) -> Result<MemberChangeReply, CallError> {
        self.answers().await?;
        let mut sets = MemberSets { voters: vec![1, 2, 3], learners: Vec::new() };
        let made: Vec<MemberChange> = self
            .members
            .borrow()
            .iter()
            .filter(|made| !made.dry_run)
            .map(|made| made.change.clone())
            .collect();
        made.iter().for_each(|change| change_sets(&mut sets, change));
        self.members.borrow_mut().push(request.clone());
        let before = sets.clone();
        change_sets(&mut sets, &request.change);
        let (node, moves) = match request.change {
            MemberChange::Add { id, .. }
            | MemberChange::Promote { id }
            | MemberChange::Remove { id } => (id, false),
            MemberChange::Transfer { to } => (to.unwrap_or(2), true),
        };
        let changed = moves || before != sets;
        let lines = vec![format!("{} voters → {} voters", before.voters.len(), sets.voters.len())];
        Ok(MemberChangeReply { done: !request.dry_run, changed, node, before, after: sets, lines })
    }

    fn health(&self) -> tokio::sync::watch::Receiver<Health> {
        self.health.subscribe()
    }

    fn new_request_id(&self) -> RequestId {
        self.next.set(self.next.get() + (1 << 40));
        RequestId((u128::from(self.now) << 80) | self.next.get())
    }

    /// The file exists only if a test writes it.
    fn ca(&self) -> std::path::PathBuf {
        self.jobs.path().join("ca.pem")
    }
}

/// Parses a subject as a node does.
fn subject(text: &str) -> Result<Subject<'_>, CallError> {
    Subject::parse(text).map_err(|why| CallError::new(ApiError::BAD_REQUEST, why))
}
