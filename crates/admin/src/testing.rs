//! An in-memory backend for unit tests, which runs the real rules as the first operator.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard};

use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::{Actor, Command, Envelope, PutMode, StoreRow};
use bailiwick_policy::ids::{CredentialId, ObjectId, OrgCode, RequestId, Revision, Tick, UserId};
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::model::hours::Hours;
use bailiwick_policy::object::{Attachment, Secret};
use bailiwick_policy::outcome::{Outcome, Rejection};
use bailiwick_policy::plan::execute::{Known, execute, outcome_of};
use bailiwick_policy::plan::pending_resumptions;
use bailiwick_policy::report::attachments::visible_attachments;
use bailiwick_policy::report::list::{self, Anchor, Item, List, ListQuery};
use bailiwick_policy::report::preview::preview;
use bailiwick_policy::state::State;
use bailiwick_policy::version::{ClusterVersion, VersionRange};
use bailiwick_rpc::api::{
    ApiError, OutcomeReply, PreviewReply, Receipt, RejectionBody, RowFault, SubmitReply,
    SubmitRequest, decode_command,
};

use crate::backend::{CallError, Reader, SubmitOutcome, Writer};
use crate::submit::digest_conflict;

pub const NOW: Tick = Tick(1_800_000_000_000);

/// What happens when a submission arrives.
pub enum Event {
    Nothing,
    /// Another client's command is applied just before it.
    Before(Command),
    /// Another client's command is applied just after it.
    After(Command),
    /// It is lost, and its outcome is unknown.
    Lost,
}

#[derive(Default)]
pub struct Cluster {
    pub state: State,
    /// The time since [`NOW`].
    pub elapsed_ms: u64,
    /// One event for each of the next submissions.
    pub events: VecDeque<Event>,
    /// The submissions that have arrived.
    pub requests: Vec<SubmitRequest>,
    /// The organisation of each change.
    changes: Vec<(Revision, OrgCode)>,
    /// Numbers the commands of `given`, including those that change nothing.
    given_count: u128,
}

#[derive(Default)]
pub struct TestBackend(Mutex<Cluster>);

impl TestBackend {
    /// A cluster with the empty organisation `acme`, whose owner is `ada`.
    pub fn new() -> Self {
        let backend = Self::default();
        let operator = Secret::TokenHash([1; 32]);
        let init = Command::InitCluster { cluster: "test".into(), operator };
        backend.cluster().execute(Actor::System, base_id(0), init);
        backend.cluster().state.cluster_version = VersionRange::SUPPORTED.max;
        backend.given(create_org("acme"));
        backend
    }

    pub fn cluster(&self) -> MutexGuard<'_, Cluster> {
        self.0.lock().unwrap()
    }

    /// Applies a command that must succeed.
    pub fn given(&self, command: Command) {
        self.cluster().given(command);
    }
}

impl Cluster {
    pub fn now(&self) -> Tick {
        Tick(NOW.0 + self.elapsed_ms)
    }

    fn operator(&self) -> CredentialId {
        let is_operator = |id: &&CredentialId| self.state.credentials[*id].kind.org().is_none();
        self.state.credentials.keys().find(is_operator).unwrap().clone()
    }

    fn actor(&self) -> Actor {
        Actor::Credential(self.operator())
    }

    fn viewer(&self) -> Viewer {
        Viewer::of_credential(&self.state, &self.operator()).unwrap()
    }

    fn given(&mut self, command: Command) {
        self.given_count += 1;
        let id = base_id(1_000 + self.given_count).remade_at(self.now());
        let reply = self.execute(self.actor(), id, command);
        assert!(matches!(reply, SubmitReply::Committed { .. }), "{reply:?}");
    }

    fn execute(&mut self, actor: Actor, request_id: RequestId, command: Command) -> SubmitReply {
        let (reads, reason, job) = (Vec::new(), None, None);
        let envelope =
            Envelope { request_id, actor, proposed_at: self.now(), reads, reason, job, command };
        let executed = execute(&mut self.state, &envelope);
        let orgs = executed.changes.iter().filter_map(|change| change.org());
        self.changes.extend(orgs.map(|org| (self.state.revision, org.clone())));
        reply(&executed.outcome)
    }

    fn preview(&self, commands: &[Command], with_impact: bool) -> PreviewReply {
        let preview = preview(&self.state, &self.actor(), commands, self.now(), with_impact);
        PreviewReply {
            revision: self.state.revision,
            rejected: preview.rejected.map(|(index, rejection)| (index, body(&rejection))),
            digest: format!("{commands:?} {:?}", preview.impact),
            warnings: preview.warnings.iter().map(ToString::to_string).collect(),
            ..PreviewReply::default()
        }
    }
}

impl Writer for TestBackend {
    async fn submit(&self, request: SubmitRequest) -> SubmitOutcome {
        let mut cluster = self.cluster();
        cluster.requests.push(request.clone());
        let event = cluster.events.pop_front().unwrap_or(Event::Nothing);
        match &event {
            Event::Lost => return SubmitOutcome::Unknown("lost".to_owned()),
            Event::Before(other) => cluster.given(other.clone()),
            Event::After(_) | Event::Nothing => {}
        }
        let command = decode_command(&request.command).unwrap();
        let digest = cluster.preview(std::slice::from_ref(&command), true).digest;
        if request.expect.is_some_and(|expected| expected != digest) {
            return SubmitOutcome::Rejected(digest_conflict());
        }
        let actor = cluster.actor();
        let reply = cluster.execute(actor, request.request_id, command);
        if let Event::After(other) = event {
            cluster.given(other);
        }
        reply.into()
    }

    async fn outcome(&self, id: RequestId) -> Result<OutcomeReply, CallError> {
        let cluster = self.cluster();
        Ok(match outcome_of(&cluster.state, &cluster.actor(), id) {
            Known::Applied(outcome) => OutcomeReply::Known(reply(&outcome)),
            Known::NotApplied => OutcomeReply::NotApplied,
            Known::Expired => OutcomeReply::Expired,
        })
    }

    async fn preview(
        &self,
        commands: &[Command],
        with_impact: bool,
    ) -> Result<PreviewReply, CallError> {
        Ok(self.cluster().preview(commands, with_impact))
    }

    async fn has_changed(
        &self,
        org: &OrgCode,
        from: Revision,
        to: Revision,
    ) -> Result<bool, CallError> {
        Ok(self.cluster().changes.iter().any(|(at, of)| of == org && from < *at && *at <= to))
    }
}

impl Reader for TestBackend {
    async fn get(&self, id: ObjectId) -> Result<Item, CallError> {
        let cluster = self.cluster();
        list::item(&cluster.state, &cluster.viewer(), &id)
            .ok_or_else(|| CallError::new(ApiError::NOT_FOUND, id.to_string()))
    }

    async fn list(&self, org: &OrgCode, list: List) -> Result<Vec<Item>, CallError> {
        let cluster = self.cluster();
        let (org, text) = (Some(org.clone()), String::new());
        let query = ListQuery { org, list, text, anchor: Anchor::Start, limit: PAGE_ROWS_MAX };
        Ok(list::list(&cluster.state, &cluster.viewer(), &query).items)
    }

    async fn attachments(&self, org: &OrgCode) -> Result<Vec<Attachment>, CallError> {
        let cluster = self.cluster();
        Ok(visible_attachments(&cluster.state, &cluster.viewer(), org, &[], None, 0, usize::MAX))
    }

    async fn hours(&self, org: &OrgCode) -> Result<Vec<Hours>, CallError> {
        Ok(self.cluster().state.orgs[org].hours.values().map(|hours| (**hours).clone()).collect())
    }

    async fn resumptions(&self, org: &OrgCode) -> Result<Vec<ObjectId>, CallError> {
        Ok(pending_resumptions(&self.cluster().state.orgs[org]))
    }

    async fn time(&self) -> Result<Tick, CallError> {
        Ok(self.cluster().now())
    }

    async fn cluster_version(&self) -> Result<ClusterVersion, CallError> {
        Ok(self.cluster().state.cluster_version)
    }

    async fn caller(&self) -> Result<Option<UserId>, CallError> {
        Ok(None)
    }

    async fn is_owner(&self) -> Result<bool, CallError> {
        Ok(true)
    }

    async fn validate_rows(&self, command: &Command) -> Result<Vec<RowFault>, CallError> {
        let errors = bailiwick_policy::plan::faults(&self.cluster().state, command);
        let on_wire = |error: bailiwick_policy::plan::RowFault| RowFault {
            row: error.row as u64,
            column: error.column.to_owned(),
            code: error.code.as_str().to_owned(),
            cause: error.cause,
        };
        Ok(errors.into_iter().map(on_wire).collect())
    }
}

pub fn acme() -> OrgCode {
    "acme".parse().unwrap()
}

/// A base ID that is valid at [`NOW`].
pub fn base_id(number: u128) -> RequestId {
    RequestId(number << 32).remade_at(NOW)
}

pub fn create_org(code: &str) -> Command {
    Command::CreateOrg {
        org: code.parse().unwrap(),
        name: code.parse().unwrap(),
        owner: "ada".parse().unwrap(),
        owner_name: "Ada".parse().unwrap(),
    }
}

pub fn create_store(code: &str) -> Command {
    let row = StoreRow { name: code.parse().ok(), ..StoreRow::new(code.parse().unwrap()) };
    Command::PutStores { org: acme(), mode: PutMode::Create, rows: vec![row] }
}

fn reply(outcome: &Outcome) -> SubmitReply {
    match outcome {
        Outcome::Committed { revision, changed, warnings } => SubmitReply::Committed {
            receipt: Receipt::new("test", 1, *revision),
            revision: *revision,
            changed: *changed,
            warnings: warnings.iter().map(ToString::to_string).collect(),
        },
        Outcome::Rejected(rejection) => SubmitReply::Rejected(body(rejection)),
    }
}

fn body(rejection: &Rejection) -> RejectionBody {
    let (code, message) = (rejection.code_name().to_owned(), rejection.message.to_string());
    RejectionBody { code, message, ..RejectionBody::default() }
}
