//! Executes a request: detects a retry, plans the command, applies its changes, and records the
//! outcome. At cluster version 1 every node does this. From version 2 on only the leader does, and
//! the other nodes apply the resulting [`Step`].

use std::sync::Arc;

use crate::limits::{REQUEST_KEPT_MS, REQUEST_TRAVEL_MS, REQUESTS_KEPT_MAX, STAMP_BACK_MS};
use crate::model::codec;
use crate::model::command::{Actor, Command, Envelope};
use crate::model::effects::{AuditHeader, Step, Write};
use crate::model::erasure::Erasure;
use crate::model::ids::{CredentialId, OrgCode, RequestId, Revision, Tick};
use crate::model::mutation::{Mutation, Submission};
use crate::model::outcome::{AuditRow, Outcome, Recorded, Rejection, RejectionCode, few_warnings};
use crate::model::schedule::author_of_run;
use crate::model::sign_in::changed_credential;
use crate::model::state::State;
use crate::model::stored::Delta;
use crate::plan::time::is_ahead;
use crate::plan::{Plan, erasure, plan_submission, version_gate};

/// The result of executing an envelope.
#[derive(Clone, Debug)]
pub struct Executed {
    /// What became of the command.
    pub outcome: Outcome,
    /// The changes that were applied.
    pub changes: Vec<Delta>,
    /// The entry for the audit log; `None` if nothing changed.
    pub row: Option<AuditRow>,
    /// The request whose outcome was stored; `None` for a repeated request, and for an id that was
    /// refused.
    pub recorded: Option<RequestId>,
    /// What was stored for it.
    pub record: Option<Arc<Recorded>>,
    /// Requests whose outcomes were removed.
    pub evicted: Vec<RequestId>,
    /// Every outcome up to this ID is among them.
    pub evicted_upto: Option<RequestId>,
    /// Whether the outcome is that of an earlier try.
    pub repeated: bool,
    /// The erasure that preceded the changes.
    pub erasure: Option<Erasure>,
}

impl Executed {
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
    // If a stamp is far behind the last one, the last one was wrong. Time then continues from the
    // new stamp.
    let is_back = envelope.proposed_at.0.saturating_add(STAMP_BACK_MS) < state.tick.0;
    state.tick = if is_back { envelope.proposed_at } else { state.tick.max(envelope.proposed_at) };
    let now = state.tick;
    if is_back {
        // Outcomes of the wrong time were the latest, and what they have displaced may be of any
        // time until now.
        let last_of = |at: u64| RequestId(u128::MAX).remade_at(Tick(at));
        state.requests_floor = state
            .requests_floor
            .clamp(last_of(now.0.saturating_sub(REQUEST_TRAVEL_MS)), last_of(now.0));
    }
    let mut executed = Executed {
        outcome: refused_id(RejectionCode::RequestExpired),
        changes: Vec::new(),
        row: None,
        recorded: None,
        record: None,
        evicted: Vec::new(),
        evicted_upto: None,
        repeated: false,
        erasure: None,
    };
    if let Some(earlier) = state.requests.get(&envelope.request_id) {
        executed.repeated = earlier.actor == envelope.actor;
        executed.outcome = if executed.repeated {
            earlier.outcome.clone()
        } else {
            refused_id(RejectionCode::RequestIdTaken)
        };
        return executed;
    }
    let made_at = envelope.request_id.made_at();
    if state.is_forgotten(&envelope.actor, envelope.request_id)
        || made_at.0 + REQUEST_KEPT_MS < now.0
    {
        return executed;
    }
    if is_ahead(made_at, now) {
        executed.outcome = refused_id(RejectionCode::RequestAhead);
        return executed;
    }
    let version = state.cluster_version;
    let decoded = codec::decode(&envelope.command, version);
    let idempotency = decoded.as_ref().ok().and_then(|decoded| decoded.idempotency);
    let replayed = match (&envelope.actor, &idempotency) {
        (Actor::Credential(id), Some(idempotency)) => state.outcome_for_key(id, idempotency),
        _without => None,
    };
    let is_replay = replayed.is_some();
    let planned = |state: &State| {
        let mutation = decoded?.mutation;
        Ok((plan(state, Submission::new(envelope, &mutation), now)?, mutation))
    };
    executed.outcome = replayed.unwrap_or_else(|| match planned(state) {
        Err(rejection) => {
            Outcome::Rejected(version_gate::explain(version, &envelope.command, rejection))
        }
        Ok((mut plan, mutation)) => {
            let redactor = erasure::redact(state, &mut plan);
            let changed = plan.after.is_some();
            if let Some(after) = plan.after {
                *state = after;
                state.revision = Revision(state.revision.0 + 1);
                let mut row =
                    row(state.revision, now, envelope, &mutation, plan.actor_label, &plan.changes);
                if let (Some(redactor), Some(reason)) = (&redactor, &mut row.reason) {
                    redactor.text(reason);
                }
                executed.row = Some(row);
                executed.erasure = plan.erasure;
                executed.changes = plan.changes;
            }
            Outcome::Committed {
                revision: state.revision,
                changed,
                warnings: few_warnings(plan.warnings),
            }
        }
    });
    // A replay is recorded too, so that its own ID can be queried, but the key stays with the first
    // request. After a conflict the key stays free, so that the sender can read again and retry.
    let is_conflict =
        matches!(&executed.outcome, Outcome::Rejected(it) if it.code == RejectionCode::Conflict);
    let idempotency = idempotency.filter(|_| !is_replay && !is_conflict).map(Box::new);
    // The outcome is stored last.
    let actor = executed.row.as_ref().map_or(&envelope.actor, |row| &row.actor).clone();
    let outcome = executed.outcome.clone();
    let record = Arc::new(Recorded { actor: actor.clone(), at: now, outcome, idempotency });
    state.remember(envelope.request_id, record.clone());
    (executed.recorded, executed.record) = (Some(envelope.request_id), Some(record));
    (executed.evicted, executed.evicted_upto) = evict(state, &actor, now);
    executed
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

fn row(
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
    let mut upto = None;
    let mut evicted: Vec<RequestId> = state.excess_request(actor).into_iter().collect();
    evicted.iter().for_each(|id| state.forget(*id));
    while let Some((oldest, _)) = state.requests.get_min() {
        let oldest = *oldest;
        let too_old = oldest.made_at().0 + REQUEST_KEPT_MS < now.0;
        if !too_old && state.requests.len() <= REQUESTS_KEPT_MAX {
            break;
        }
        // Of a time that was wrong: otherwise what is made now would go at once.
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
