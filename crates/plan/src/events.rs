//! Audit entries for operations on the cluster that change no object: raising the cluster version,
//! and changing the members. Such an entry has a revision of its own, and no changes. The upgrade
//! to version 6 is preceded by entries that convert unlinked copies of rules.

use std::sync::Arc;

use bailiwick_model::command::{Actor, CLUSTER_LABEL};
use bailiwick_model::effects::{AuditHeader, Step, Write};
use bailiwick_model::ids::{RequestId, Revision, Tick};
use bailiwick_model::outcome::{Outcome, Recorded};
use bailiwick_model::state::State;

use crate::access::limits::conversion::convert_exactly;
use crate::draft::Draft;

/// An operation on the cluster. The caller has authorized it.
#[derive(Clone, Debug)]
pub struct ClusterEvent {
    /// Identifies the operation across retries.
    pub request_id: RequestId,
    pub actor: Actor,
    /// The leader's clock.
    pub at: Tick,
    /// What was done, as the audit log shows it in place of a command name.
    pub description: Arc<str>,
    /// The reason that the operator gave.
    pub reason: Option<Arc<str>>,
}

impl ClusterEvent {
    /// The step that adds the audit entry. It is also valid on any later state, so it can follow
    /// commands that are still in flight.
    pub fn step(&self, state: &State) -> Step {
        let header = AuditHeader {
            org: None,
            actor: self.actor.clone(),
            actor_label: label_of(state, &self.actor),
            request_id: self.request_id,
            job: None,
            reason: self.reason.clone(),
            command: self.description.clone(),
        };
        Step {
            tick: state.tick.max(self.at),
            requests_floor: None,
            audit: Some(header),
            writes: Vec::new(),
            recorded: None,
            forget: Vec::new(),
            forget_upto: None,
            erasure: None,
        }
    }

    /// The steps that convert unlinked copies into local limits, one for each rule. They change no
    /// decision. Each is valid only after the previous ones, so the last ones can be left out.
    pub fn conversions(&self, state: &State) -> Vec<Step> {
        let mut tip = state.clone();
        let mut steps = Vec::new();
        for rule in state.orgs.values().flat_map(|org| org.written_rules()) {
            let mut step = self.step(&tip);
            let mut draft = Draft::new(&tip, step.tick, label_of(&tip, &self.actor));
            if convert_exactly(&mut draft, &rule).is_none() {
                continue;
            }

            step.writes = Write::from_changes(draft.changes());
            step.audit = step.audit.map(|header| AuditHeader {
                org: Some(rule.org.clone()),
                command: "rule limit".into(),
                reason: Some("the cluster upgrade converts unlinked copies".into()),
                ..header
            });
            tip.apply_step(&step);
            steps.push(step);
        }
        steps
    }

    /// Like [`Self::step`], but also records the request ID. Returns `None` for a retry.
    pub fn step_once(&self, state: &State) -> Option<Step> {
        if state.requests.contains_key(&self.request_id) {
            return None;
        }

        let step = self.step(state);
        let revision = Revision(state.revision.0 + 1);
        let outcome = Outcome::Committed { revision, changed: true, warnings: Vec::new() };
        let recorded =
            Recorded { actor: self.actor.clone(), at: step.tick, outcome, idempotency: None };
        Some(Step { recorded: Some((self.request_id, Arc::new(recorded))), ..step })
    }
}

fn label_of(state: &State, actor: &Actor) -> Arc<str> {
    match actor {
        Actor::System => CLUSTER_LABEL.into(),
        Actor::Credential(id) => match state.credentials.get(id) {
            Some(credential) => credential.label.as_str().into(),
            None => id.as_str().into(),
        },
    }
}
