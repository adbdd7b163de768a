//! Turns a command into a preview, a proposal, a schedule or a change, under the request's preconditions.

mod files;

use std::ops::Deref;

use axum::http::StatusCode;
use bailiwick_admin::schedule::{Due, DueError};
use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::command::{Command, Idempotency};
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision};
use bailiwick_policy::limits::PROPOSAL_MS_MAX;
use bailiwick_policy::object::Secret;
use bailiwick_rpc::api::{At, PreviewRequest, encode_command};
use bailiwick_rpc::token::Token;
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::Deserialize;
use tokio::sync::OnceCell;

pub use self::files::{Confirmation, FileWritten};
use super::input::from_object;
use super::output::{etag, matches_etag};
use super::problem::code;
use super::table::{Input, Location};
use super::written::{Stage, Submitted};
use super::{Call, Describe, Description, Problem};
use crate::service::{Entry, Resolution, Snapshot, Submission};

/// Maximum length of an `Idempotency-Key`.
// limits.md: requests
const KEY_CHARS_MAX: usize = 255;

#[derive(Deserialize, JsonSchema)]
struct Options {
    /// Changes nothing, and returns a `Preview` of the change.
    #[serde(default)]
    dry_run: bool,
    /// The `digest` of a preview. The change fails with 409 if it or its impact now differs.
    expect: Option<String>,
    /// Proposes the change for a second person to approve.
    #[serde(default)]
    propose: bool,
    /// How many seconds the proposal waits for approval. The default is one week.
    #[schemars(range(min = 1, max = PROPOSAL_MS_MAX / 1_000))]
    proposal_duration_s: Option<u64>,
    /// Schedules the change for a time: an RFC 3339 timestamp, a local time such as
    /// `2026-12-31 24:00`, or a duration such as `2h`.
    schedule_at: Option<String>,
    /// The IANA time zone of `schedule_at`, such as `America/Chicago`. A local time needs one.
    schedule_time_zone: Option<String>,
    /// Why the change is made, for the audit log.
    reason: Option<Description>,
}

/// A request for a change.
pub struct Write {
    call: Call,
    options: Options,
    /// The time for which the change is scheduled.
    due: Option<Due>,
    idempotency: Option<Idempotency>,
    snapshot: OnceCell<Snapshot>,
    reads: Mutex<Vec<(ObjectId, Revision)>>,
    /// The key that the node generated for this request.
    token: Mutex<Option<Token>>,
}

impl Input for Write {
    fn describe(operation: &mut Describe<'_>) {
        operation.parameters::<Options>(Location::Query, true);
        operation.header(
            "Idempotency-Key",
            "Up to 255 characters. For 24 hours, a repeat of the request with the same key and \
             credential gets the first outcome.",
        );
        operation.problems(&[
            StatusCode::CONFLICT,
            StatusCode::PRECONDITION_FAILED,
            StatusCode::UNPROCESSABLE_ENTITY,
            StatusCode::GATEWAY_TIMEOUT,
        ]);
    }

    fn extract(call: &Call) -> Result<Self, Problem> {
        // Ignoring a precondition would make a change that the client wanted to prevent.
        for name in ["If-Match", "If-None-Match"] {
            if call.etags(name)?.is_some() {
                return Err(precondition_failed(
                    name,
                    "this operation has no ETag: omit the header",
                ));
            }
        }
        Self::new(call)
    }
}

impl Write {
    fn new(call: &Call) -> Result<Self, Problem> {
        let options: Options = from_object(call.query().clone())?;
        if options.proposal_duration_s.is_some() && !options.propose {
            return Err(Problem::invalid("proposal_duration_s", "requires `propose=true`"));
        }
        let due = due(&options)?;
        let idempotency = idempotency(call)?.filter(|_| !options.dry_run);
        Ok(Self {
            call: call.clone(),
            options,
            due,
            idempotency,
            snapshot: OnceCell::new(),
            reads: Mutex::default(),
            token: Mutex::default(),
        })
    }

    /// The current state. Every call returns the same one.
    pub async fn snapshot(&self) -> Result<&Snapshot, Problem> {
        self.snapshot.get_or_try_init(|| self.call.snapshot(At::Linearizable)).await
    }

    /// Makes the change depend on an object of [`Self::snapshot`] and on its attachments. If they
    /// change before the command is applied, the handler runs again.
    pub fn depend_on(&self, snapshot: &Snapshot, id: &ObjectId) {
        self.reads.lock().extend(snapshot.versions(id));
    }

    /// Generates a key, and returns its hash for the command. [`Submitted::secret`] reveals it.
    pub fn new_secret(&self) -> Result<Secret, Problem> {
        self.refuse_expect("a key")?;
        let token = Token::generate();
        let secret = Secret::TokenHash(token.hash());
        *self.token.lock() = Some(token);
        Ok(secret)
    }

    /// Fails if the request has `expect`. A digest covers the command, so it can never match one
    /// that contains a random value.
    pub fn refuse_expect(&self, generated: &str) -> Result<(), Problem> {
        if self.options.expect.is_none() {
            return Ok(());
        }
        let cause =
            format!("no preview can match this change, which generates {generated}: omit it");
        Err(Problem::invalid("expect", cause))
    }

    /// Submits a command that does not depend on the current state.
    pub async fn submit(&self, command: Command) -> Result<Submitted, Problem> {
        let org = self.call.org().or(command.org()).cloned();
        let command = self.deferred(command, org.clone())?;
        if self.options.dry_run {
            return self.preview(&command).await;
        }

        let reads = std::mem::take(&mut *self.reads.lock());
        let has_reads = !reads.is_empty();
        let submission = Submission {
            command,
            reads,
            expect: self.options.expect.clone(),
            reason: self.options.reason.as_ref().map(|reason| reason.0.to_string()),
            idempotency: self.idempotency,
        };

        match self.call.service().change(self.call.caller(), submission).await? {
            // A conflict with the preview names no objects.
            Resolution::Rejected(it) if has_reads && it.code == "conflict" && it.count > 0 => {
                Err(Problem::from(it).stale_read())
            }
            resolution => self.resolved(resolution, org),
        }
    }

    /// Submits the command that `derive` makes from the current state. If `derive` fails because
    /// an earlier request with the same idempotency key has changed that state, this returns the
    /// outcome of the earlier request.
    pub async fn submit_with(
        &self,
        derive: impl Future<Output = Result<Command, Problem>>,
    ) -> Result<Submitted, Problem> {
        match derive.await {
            Ok(command) => self.submit(command).await,
            Err(problem) => self.replay_or(problem).await,
        }
    }

    async fn replay_or(&self, problem: Problem) -> Result<Submitted, Problem> {
        let Some(idempotency) = self.idempotency else { return Err(problem) };
        match self.call.service().replay(self.call.caller(), idempotency).await? {
            Some(resolution) => self.resolved(resolution, self.call.org().cloned()),
            None => Err(problem),
        }
    }

    /// Wraps a command in a schedule, a proposal or both, as the options request.
    fn deferred(&self, command: Command, org: Option<OrgCode>) -> Result<Command, Problem> {
        let command = match (&self.due, &org) {
            (Some(due), Some(org)) if !matches!(command, Command::CreateOrg { .. }) => {
                due.schedule(org, command)
            }
            (Some(_), _) => {
                return Err(Problem::invalid("schedule_at", "this change cannot be scheduled"));
            }
            (None, _) => command,
        };
        if !self.options.propose {
            return Ok(command);
        }
        let org =
            org.ok_or_else(|| Problem::invalid("propose", "this change cannot be proposed"))?;
        let lasts_ms = self.options.proposal_duration_s.map(|it| it.saturating_mul(1_000));
        Ok(Command::Propose { org, command: Box::new(command), lasts_ms })
    }

    fn due_note(&self) -> Option<String> {
        self.due.as_ref()?.note.clone()
    }

    async fn preview(&self, command: &Command) -> Result<Submitted, Problem> {
        let service = self.call.service();
        let caller = self.call.caller();
        let snapshot = self.snapshot().await?;
        let request = PreviewRequest {
            commands: vec![encode_command(command)?],
            without_impact: false,
            at_least: Some(service.receipt(snapshot.revision())),
        };
        let mut preview = service.preview_in_time(caller, request).await?;
        if let Some((_, rejection)) = preview.rejected.take() {
            return Err(rejection.into());
        }
        preview.warnings.extend(self.due_note());
        Ok(Submitted::new(&self.call, Stage::Previewed(Box::new(preview)), None))
    }

    fn resolved(&self, resolution: Resolution, org: Option<OrgCode>) -> Result<Submitted, Problem> {
        let base = format!("/v1/orgs/{}", org.as_ref().map_or("", OrgCode::as_str));
        let mut applied = match resolution {
            Resolution::Applied(applied) => applied,
            Resolution::Rejected(rejection) => return Err(rejection.into()),
            Resolution::Unknown { request_id, message } => {
                let url = format!("{base}/requests/{request_id}");
                return Err(Problem::outcome_unknown(&message, url));
            }
        };
        applied.warnings.extend(self.due_note());

        // A replay has generated a key too, but the first request's key is the one that was stored.
        let token = self.token.lock().take().filter(|_| !applied.is_replay);

        // A change without effect creates no proposal.
        let stage = if self.options.propose && applied.changed {
            let url = format!("{base}/proposals/{}", applied.request_id);
            Stage::Proposed(applied, url)
        } else if let Some(due) = self.due.as_ref().filter(|_| !self.options.propose) {
            let url = format!("{base}/schedules/{}", applied.revision);
            // A replay has resolved a duration again, so only the stored time is right.
            let due = (!applied.is_replay).then(|| due.at.into());
            Stage::Scheduled(applied, url, due)
        } else {
            Stage::Applied(applied)
        };
        Ok(Submitted::new(&self.call, stage, token))
    }
}

/// A request for a change of an existing object. The handler must call [`Self::current`] or
/// [`Self::check`] within [`Write::submit_with`], or use [`Self::act`].
pub struct Update(Write);

impl Deref for Update {
    type Target = Write;

    fn deref(&self) -> &Write {
        &self.0
    }
}

impl Input for Update {
    fn describe(operation: &mut Describe<'_>) {
        Write::describe(operation);
        operation.header("If-Match", "An ETag. The change fails with 412 if the object differs.");
    }

    fn extract(call: &Call) -> Result<Self, Problem> {
        Write::new(call).map(Self)
    }
}

impl Update {
    /// Reads the object to change, checks the preconditions, and makes the change depend on it.
    pub async fn current(&self, id: &ObjectId) -> Result<Entry, Problem> {
        let entry = self.snapshot().await?.entry(id).ok_or_else(|| Problem::not_found(id))?;
        self.check(id, true).await?;
        Ok(entry)
    }

    /// Checks the preconditions against the ETag of `id`, and makes the change depend on it.
    /// `exists` tells whether a GET of the request's URL would find something.
    pub async fn check(&self, id: &ObjectId, exists: bool) -> Result<(), Problem> {
        let snapshot = self.snapshot().await?;
        let etag = etag(snapshot, id);
        let matches = |tags: &str| exists && matches_etag(tags, &etag);
        if self.call.etags("If-Match")?.is_some_and(|tags| !matches(&tags)) {
            let cause = format!("`{id}` has changed: read it again, and send its ETag with quotes");
            return Err(precondition_failed("If-Match", &cause));
        }
        if self.call.etags("If-None-Match")?.is_some_and(|tags| matches(&tags)) {
            return Err(precondition_failed("If-None-Match", &format!("`{id}` exists")));
        }
        self.depend_on(snapshot, id);
        Ok(())
    }

    /// Submits a command about an object that must exist, and that the command is not derived from.
    pub async fn act(&self, id: &ObjectId, command: Command) -> Result<Submitted, Problem> {
        let derive = async {
            self.current(id).await?;
            self.release_unless_conditional()?;
            Ok(command)
        };
        self.submit_with(derive).await
    }

    /// Like [`Self::act`], for a rule or opening hours, which need not exist.
    pub async fn set_stored(&self, id: &ObjectId, command: Command) -> Result<Submitted, Problem> {
        let derive = async {
            let exists = self.snapshot().await?.stored(id).is_some();
            self.check(id, exists).await?;
            self.release_unless_conditional()?;
            Ok(command)
        };
        self.submit_with(derive).await
    }

    /// Like [`Self::set_stored`], but the object must exist.
    pub async fn act_on_stored(
        &self,
        id: &ObjectId,
        command: Command,
    ) -> Result<Submitted, Problem> {
        if self.snapshot().await?.stored(id).is_none() {
            return self.replay_or(Problem::not_found(id)).await;
        }
        self.set_stored(id, command).await
    }

    /// Without a precondition, concurrent edits must not be able to hold up a revocation.
    fn release_unless_conditional(&self) -> Result<(), Problem> {
        if self.call.etags("If-Match")?.or(self.call.etags("If-None-Match")?).is_none() {
            self.reads.lock().clear();
        }
        Ok(())
    }
}

fn due(options: &Options) -> Result<Option<Due>, Problem> {
    let zone = options.schedule_time_zone.as_deref();
    let Some(text) = &options.schedule_at else {
        return match zone {
            Some(_) => Err(Problem::invalid("schedule_time_zone", "requires `schedule_at`")),
            None => Ok(None),
        };
    };
    match Due::parse(text, zone, None, wall_clock()) {
        Ok(due) => Ok(Some(due)),
        Err(DueError::Time(cause)) => Err(Problem::invalid("schedule_at", cause)),
        Err(DueError::Zone(cause)) => Err(Problem::invalid("schedule_time_zone", cause)),
    }
}

fn precondition_failed(header: &str, cause: &str) -> Problem {
    let detail = format!("`{header}`: {cause}");
    Problem::new(StatusCode::PRECONDITION_FAILED, code::PRECONDITION_FAILED, detail).at(header)
}

/// The request's key, with everything that a repeat must have in common with the first request.
fn idempotency(call: &Call) -> Result<Option<Idempotency>, Problem> {
    let Some(key) = call.header("Idempotency-Key")? else { return Ok(None) };
    if !(1..=KEY_CHARS_MAX).contains(&key.len()) {
        let cause = format!("must have 1 to {KEY_CHARS_MAX} characters");
        return Err(Problem::invalid("Idempotency-Key", cause));
    }
    let head = call.head();
    let mut request = format!(
        // The key salts the stored hash, from which a user's ID in the path could be guessed.
        "{key}\n{} {}?{}\n{}\n{}\n",
        head.method,
        head.uri.path(),
        head.uri.query().unwrap_or(""),
        call.etags("If-Match")?.unwrap_or_default(),
        call.etags("If-None-Match")?.unwrap_or_default(),
    )
    .into_bytes();
    request.extend_from_slice(call.body());
    Ok(Some(Idempotency::new(key.as_bytes(), &request)))
}
