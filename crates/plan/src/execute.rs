//! Executes a request: detects a retry, plans the command, applies its changes, and records the
//! outcome. The leader does this, and the other nodes apply the resulting [`Step`]. Every node does
//! it to replay a log of cluster version 1.

use std::sync::Arc;

use bailiwick_model::codec;
use bailiwick_model::command::{Actor, Command, Envelope, Idempotency};
use bailiwick_model::effects::{AuditHeader, Step, Write};
use bailiwick_model::erasure::Erasure;
use bailiwick_model::ids::{CredentialId, OrgCode, RequestId, Revision, Tick};
use bailiwick_model::limits::{
    REQUEST_KEPT_MS, REQUEST_TRAVEL_MS, REQUESTS_KEPT_MAX, STAMP_BACK_MS,
};
use bailiwick_model::mutation::{Mutation, Submission};
use bailiwick_model::object::Delta;
use bailiwick_model::outcome::{
    AuditRow, Outcome, Recorded, Rejection, RejectionCode, few_warnings,
};
use bailiwick_model::schedule::author_of_run;
use bailiwick_model::sign_in::changed_credential;
use bailiwick_model::state::State;

use crate::time::is_ahead;
use crate::{Plan, erasure, plan_submission};

/// The result of executing an envelope.
#[derive(Clone, Debug)]
pub struct Executed {
    /// What became of the command.
    pub outcome: Outcome,
    /// The changes that were applied.
    pub changes: Vec<Delta>,
    /// The entry for the audit log; `None` if nothing changed.
    pub row: Option<AuditRow>,
    /// The request whose outcome was stored; `None` for a retry, and for an ID that was refused.
    pub recorded: Option<RequestId>,
    /// The record that was stored for that request.
    pub record: Option<Arc<Recorded>>,
    /// Requests whose outcomes were removed.
    pub evicted: Vec<RequestId>,
    /// The ID up to which all outcomes were removed.
    pub evicted_upto: Option<RequestId>,
    /// Whether the outcome is that of an earlier attempt.
    pub repeated: bool,
    /// The erasure that preceded the changes.
    pub erasure: Option<Erasure>,
}

impl Executed {
    /// An execution that has changed no object, and recorded nothing.
    fn without_changes(outcome: Outcome) -> Self {
        Self {
            outcome,
            changes: Vec::new(),
            row: None,
            recorded: None,
            record: None,
            evicted: Vec::new(),
            evicted_upto: None,
            repeated: false,
            erasure: None,
        }
    }

    /// The step that repeats this execution on another node. `state` is the state right after it.
    pub fn step(&self, state: &State) -> Step {
        let is_above_bound = |id: &RequestId| self.evicted_upto.is_none_or(|upto| *id > upto);
        Step {
            tick: state.tick,
            requests_floor: Some(state.requests_floor),
            audit: self.row.as_ref().map(header_of),
            writes: Write::from_changes(&self.changes),
            recorded: self.recorded.zip(self.record.clone()),
            forget: self.evicted.iter().copied().filter(is_above_bound).collect(),
            forget_upto: self.evicted_upto,
            erasure: self.erasure.clone(),
        }
    }
}

fn header_of(row: &AuditRow) -> AuditHeader {
    AuditHeader {
        org: row.org.clone(),
        actor: row.actor.clone(),
        actor_label: row.actor_label.clone(),
        request_id: row.request_id,
        job: row.job,
        reason: row.reason.clone(),
        command: row.command.clone(),
    }
}

/// Executes an envelope. Never fails: a command that can't be done is an outcome too.
///
/// The audit chain (`history`, `audit_rows`) is advanced by storage, which knows the bytes it runs
/// over.
pub fn execute(state: &mut State, envelope: &Envelope) -> Executed {
    execute_with(state, envelope, plan_submission)
}

/// Like [`execute`], with a function that wraps [`plan_submission`], for example to reject a plan
/// that is too large. If that function panics, only `tick` and `requests_floor` of the state have
/// moved.
pub fn execute_with(
    state: &mut State,
    envelope: &Envelope,
    plan: impl FnOnce(&State, Submission<'_>, Tick) -> Result<Plan, Rejection>,
) -> Executed {
    let now = advance_time(state, envelope.proposed_at);
    if let Some(answer) = answer_from_request_id(state, envelope, now) {
        return answer;
    }

    let decoded = codec::decode(&envelope.command, state.cluster_version);
    let idempotency = decoded.as_ref().ok().and_then(|decoded| decoded.idempotency);

    // A replay is recorded too, so that its own ID can be queried, but the key stays with the first
    // request.
    if let (Actor::Credential(id), Some(key)) = (&envelope.actor, &idempotency)
        && let Some(outcome) = state.outcome_for_key(id, key)
    {
        return record_outcome(state, envelope, Executed::without_changes(outcome), None, now);
    }

    let planned = decoded.and_then(|decoded| {
        let plan = plan(state, Submission::new(envelope, &decoded.mutation), now)?;
        Ok((plan, decoded.mutation))
    });
    let executed = match planned {
        Ok((plan, mutation)) => commit(state, envelope, &mutation, plan, now),
        Err(rejection) => Executed::without_changes(Outcome::Rejected(rejection)),
    };

    // After a conflict the key stays free, so that the sender can read again and retry.
    let is_conflict =
        matches!(&executed.outcome, Outcome::Rejected(it) if it.code == RejectionCode::Conflict);
    let idempotency = idempotency.filter(|_| !is_conflict);
    record_outcome(state, envelope, executed, idempotency, now)
}

/// Whether executing an envelope would only return the outcome of an earlier attempt.
pub fn is_retry(state: &State, envelope: &Envelope) -> bool {
    let has_key = |id| {
        let decoded = codec::decode(&envelope.command, state.cluster_version).ok();
        decoded.and_then(|decoded| state.outcome_for_key(id, &decoded.idempotency?)).is_some()
    };
    state.requests.contains_key(&envelope.request_id)
        || matches!(&envelope.actor, Actor::Credential(id) if has_key(id))
}

/// Moves replicated time to an envelope's timestamp, and returns the new time. Time goes back only
/// if the timestamp is so far behind that an earlier one must have been wrong.
fn advance_time(state: &mut State, proposed_at: Tick) -> Tick {
    let was_wrong = proposed_at.0.saturating_add(STAMP_BACK_MS) < state.tick.0;
    if !was_wrong {
        state.tick = state.tick.max(proposed_at);
        return state.tick;
    }
    state.tick = proposed_at;

    // Outcomes with the wrong time counted as the newest, so they may have evicted those of any
    // time until now. The floor must refuse such requests, and still admit new ones.
    let last_id_at = |ms: u64| RequestId(u128::MAX).remade_at(Tick(ms));
    let lowest = last_id_at(proposed_at.0.saturating_sub(REQUEST_TRAVEL_MS));
    let highest = last_id_at(proposed_at.0);
    state.requests_floor = state.requests_floor.clamp(lowest, highest);
    proposed_at
}

/// Answers a retry with its earlier outcome, and refuses a request ID that is taken, expired or in
/// the future. Returns `None` for a new request.
fn answer_from_request_id(state: &State, envelope: &Envelope, now: Tick) -> Option<Executed> {
    let id = envelope.request_id;
    let refuse = |code| Some(Executed::without_changes(refused_id(code)));

    if let Some(earlier) = state.requests.get(&id) {
        if earlier.actor != envelope.actor {
            return refuse(RejectionCode::RequestIdTaken);
        }
        let outcome = earlier.outcome.clone();
        return Some(Executed { repeated: true, ..Executed::without_changes(outcome) });
    }

    if state.is_forgotten(&envelope.actor, id) || has_expired(id, now) {
        return refuse(RejectionCode::RequestExpired);
    }
    if is_ahead(id.made_at(), now) {
        return refuse(RejectionCode::RequestAhead);
    }
    None
}

fn has_expired(id: RequestId, now: Tick) -> bool {
    id.made_at().0 + REQUEST_KEPT_MS < now.0
}

/// Applies a plan as the next revision. A plan without changes gets no revision and no audit entry.
fn commit(
    state: &mut State,
    envelope: &Envelope,
    mutation: &Mutation,
    mut plan: Plan,
    now: Tick,
) -> Executed {
    let redactor = erasure::redact(state, &mut plan);
    let warnings = few_warnings(plan.warnings);
    let Some(after) = plan.after else {
        let outcome = Outcome::Committed { revision: state.revision, changed: false, warnings };
        return Executed::without_changes(outcome);
    };

    *state = after;
    state.revision = Revision(state.revision.0 + 1);

    let mut row =
        audit_row(state.revision, now, envelope, mutation, plan.actor_label, &plan.changes);
    if let (Some(redactor), Some(reason)) = (&redactor, &mut row.reason) {
        redactor.text(reason);
    }

    let outcome = Outcome::Committed { revision: state.revision, changed: true, warnings };
    Executed {
        changes: plan.changes,
        row: Some(row),
        erasure: plan.erasure,
        ..Executed::without_changes(outcome)
    }
}

/// Stores the outcome for retries, and evicts older ones. This is the last step of an execution.
fn record_outcome(
    state: &mut State,
    envelope: &Envelope,
    mut executed: Executed,
    idempotency: Option<Idempotency>,
    now: Tick,
) -> Executed {
    let actor = executed.row.as_ref().map_or(&envelope.actor, |row| &row.actor).clone();
    let record = Arc::new(Recorded {
        actor: actor.clone(),
        at: now,
        outcome: executed.outcome.clone(),
        idempotency: idempotency.map(Box::new),
    });
    state.remember(envelope.request_id, record.clone());
    executed.recorded = Some(envelope.request_id);
    executed.record = Some(record);

    (executed.evicted, executed.evicted_upto) = evict(state, &actor, now);
    executed
}

fn audit_row(
    revision: Revision,
    at: Tick,
    envelope: &Envelope,
    mutation: &Mutation,
    actor_label: Arc<str>,
    changes: &[Delta],
) -> AuditRow {
    AuditRow {
        revision,
        at,
        org: org_of(mutation, changes),
        actor: on_behalf_of(mutation, changes)
            .map_or_else(|| envelope.actor.clone(), Actor::Credential),
        actor_label,
        request_id: envelope.request_id,
        job: envelope.job,
        reason: envelope.reason.clone(),
        command: match mutation {
            Mutation::Revert { of, .. } => format!("undo {of}").into(),
            other => other.operation().name.into(),
        },
        changes: changes.to_vec(),
    }
}

/// The credential to which the entry of a sign-in or of a due schedule is attributed.
fn on_behalf_of(mutation: &Mutation, changes: &[Delta]) -> Option<CredentialId> {
    match mutation {
        Mutation::RunSchedule { .. } => author_of_run(changes),
        Mutation::SignIn { .. } => changed_credential(changes),
        _own => None,
    }
}

/// The organisation of an entry. Changes of the platform's catalogue and of time belong to the
/// whole cluster, whichever organisations they affect.
fn org_of(mutation: &Mutation, changes: &[Delta]) -> Option<OrgCode> {
    match mutation.command() {
        Some(
            Command::SetPlatform { .. } | Command::Tick { .. } | Command::RestoreCluster { .. },
        ) => None,
        _ => mutation.operation().org.or_else(|| changes.iter().find_map(Delta::org)).cloned(),
    }
}

fn refused_id(code: RejectionCode) -> Outcome {
    let message = match code {
        RejectionCode::RequestIdTaken => {
            "another caller has already used this request ID: choose a new one"
        }
        RejectionCode::RequestAhead => {
            "the request ID is more than one minute in the future: correct the client's clock"
        }
        _expired => {
            "the request ID has expired, because outcomes are kept for at most 24 hours (less if \
             an organisation makes very many changes): choose a new ID, or correct the client's \
             clock"
        }
    };
    Outcome::Rejected(Rejection::new(code, message))
}

/// Removes outcomes that are too old or too many. The outcomes that the actor's org has beyond its
/// limit go first, so that no org displaces the outcomes of others. A request whose outcome was
/// removed can't be repeated. Returns the removed IDs, and the ID up to which all were removed.
fn evict(state: &mut State, actor: &Actor, now: Tick) -> (Vec<RequestId>, Option<RequestId>) {
    let mut evicted: Vec<RequestId> = state.excess_request(actor).into_iter().collect();
    evicted.iter().for_each(|id| state.forget(*id));

    let mut upto = None;
    while let Some((oldest, _)) = state.requests.get_min() {
        let oldest = *oldest;
        let too_old = has_expired(oldest, now);
        if !too_old && state.requests.len() <= REQUESTS_KEPT_MAX {
            break;
        }

        // Outcomes with a wrong time in the future go first. Otherwise they would stay, and each
        // new outcome would be evicted at once as the oldest.
        let latest = state.requests.get_max().map(|(latest, _)| *latest);
        if let Some(wrong) = latest.filter(|latest| !too_old && state.is_of_the_future(*latest)) {
            state.forget(wrong);
            evicted.push(wrong);
            continue;
        }

        state.forget(oldest);
        state.requests_floor = state.requests_floor.max(oldest);
        evicted.push(oldest);
        upto = Some(oldest);
    }
    (evicted, upto)
}

/// What is known about a request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Known {
    /// The request was applied, with this outcome.
    Applied(Outcome),
    /// The request has not been applied in this state.
    NotApplied,
    /// The request is too old: its outcome may have been removed.
    Expired,
}

/// Returns what is known about an actor's request. Requests of other actors are reported as not
/// applied.
pub fn outcome_of(state: &State, actor: &Actor, id: RequestId) -> Known {
    match state.requests.get(&id) {
        Some(recorded) if recorded.actor == *actor => Known::Applied(recorded.outcome.clone()),
        Some(_) => Known::NotApplied,
        None if state.is_forgotten(actor, id) => Known::Expired,
        None => Known::NotApplied,
    }
}
