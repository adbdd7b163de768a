//! The in-memory cluster's past: its earlier states, `Api::revision_at` and
//! `Api::decision_history`.

use bailiwick_policy::command::{Actor, Command};
use bailiwick_policy::decide::evaluate::decide;
use bailiwick_policy::decision::{Ask, Request};
use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::report::history::{Rewind, advances_clock, audit_part, in_effect};
use bailiwick_policy::state::State;
use bailiwick_rpc::api::*;

use super::{Fake, subject};
use crate::api::{Api, CallError};

impl Fake {
    /// The state at exactly the requested revision, or else the current state.
    pub(super) fn past_state(&self, at: &At) -> State {
        let mut state = self.state.borrow().clone();
        let At::AtExactly(revision) = at else { return state };
        for row in self.rows.borrow().iter().rev().take_while(|row| row.revision > *revision) {
            row.changes.iter().rev().for_each(|change| state.apply(&change.inverse()));
            state.revision = Revision(row.revision.0 - 1);
        }
        state
    }

    /// Applies the time limits that have passed.
    pub fn apply_time_limits(&self) {
        let command = Command::Tick { to: Tick(self.now) };
        self.execute(Actor::System, self.new_request_id(), command, Vec::new(), None);
    }
}

pub(super) fn answer(
    fake: &Fake,
    request: RevisionAtRequest,
) -> Result<RevisionAtReply, CallError> {
    let rows = fake.rows.borrow().clone();
    let last = rows.iter().rev().find(|row| row.at <= request.time);
    let Some(last) = last.filter(|row| row.revision >= fake.floor.get()) else {
        return Err(CallError::new(ApiError::COMPACTED, "the time is before the retained history"));
    };
    let state = fake.past_state(&At::AtExactly(last.revision));
    let next = rows.iter().find(|row| row.revision > last.revision);
    let found = in_effect(&state, next, request.org.as_ref(), request.time);
    Ok(RevisionAtReply { revision: found.revision, has_overdue_limits: !found.is_exact })
}

pub(super) fn decision(
    fake: &Fake,
    request: DecisionHistoryRequest,
) -> Result<DecisionHistoryReply, CallError> {
    let state = fake.state.borrow().clone();
    let parsed = Request {
        org: request.org.as_ref().map_or("acme", |org| org.as_str()),
        subject: subject(&request.subject)?,
        ask: Ask::parse(&request.action, &request.resource)
            .map_err(|why| CallError::new(ApiError::BAD_REQUEST, why))?,
        context: request.context.read(),
    };
    let decision = decide(&state, &parsed);
    let current = CheckReply {
        decision: decision.verdict().as_str().to_owned(),
        code: decision.verdict().code(),
        reason: decision.reason.as_str().to_owned(),
        would_deny: decision.would_deny.map(|reason| reason.as_str().to_owned()),
        revision: state.revision,
        ..CheckReply::default()
    };
    let (rows, mut rewind) = (fake.rows.borrow().clone(), Rewind::new(&state, parsed));
    let mut later = rows.into_iter().rev().take_while(|row| row.revision > request.since);
    let row = later.find(|row| rewind.undo(row));
    Ok(DecisionHistoryReply {
        current,
        changed_at: row.as_ref().map(|row| row.revision),
        is_time_limit: row.as_ref().and_then(advances_clock).is_some(),
        entry: row
            .and_then(|row| audit_part(&fake.viewer(), &state, row))
            .map(|row| fake.entry(&row)),
        is_truncated: false,
    })
}
