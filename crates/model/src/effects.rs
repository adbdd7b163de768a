//! Effects: what the leader has planned for a batch of requests, in the form that the Raft log
//! carries from cluster version 2 on. Applying them involves no rules, so builds with different
//! rules reach the same state.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::command::Actor;
use crate::erasure::{Erased, Erasure};
use crate::ids::{ObjectId, OrgCode, RequestId, Revision, Tick};
use crate::object::{Delta, Object};
use crate::outcome::{AuditRow, Recorded};
use crate::state::State;
use crate::version::ClusterVersion;

/// The random ID of a log entry with effects.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct EntryId(pub u128);

/// The content of one log entry.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Effects {
    /// Where the entry belongs.
    pub position: Position,
    /// One step for each request, in order.
    pub steps: Vec<Step>,
}

/// Ties an entry to the state that it was planned on.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Position {
    /// The ID of this entry.
    pub id: EntryId,
    /// The last entry that the planner's state included. If another one was applied last, this
    /// entry is void on every node. Raft's term cannot replace this field, because a leader may
    /// refuse one entry and accept the next.
    pub follows: Option<EntryId>,
    /// The cluster version from this entry on.
    pub version: ClusterVersion,
}

/// The effects of one request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Step {
    /// Replicated time after the step. Even a refused request moves it.
    pub tick: Tick,
    /// The new [`State::requests_floor`]. A step without one may follow commands that its planner
    /// has not seen, so it keeps the floor, and cannot move time backwards.
    pub requests_floor: Option<RequestId>,
    /// The audit entry, if the step creates a revision.
    pub audit: Option<AuditHeader>,
    /// The changes of that revision, in order.
    pub writes: Vec<Write>,
    /// The outcome to keep for retries.
    pub recorded: Option<(RequestId, Arc<Recorded>)>,
    /// Individual outcomes to evict.
    pub forget: Vec<RequestId>,
    /// Evicts every outcome up to this ID. One eviction can cover a million outcomes.
    pub forget_upto: Option<RequestId>,
    /// The user to erase, before the writes.
    pub erasure: Option<Erasure>,
}

/// An [`AuditRow`] without the fields that each node takes from its own state.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AuditHeader {
    pub org: Option<OrgCode>,
    pub actor: Actor,
    pub actor_label: Arc<str>,
    pub request_id: RequestId,
    pub job: Option<RequestId>,
    pub reason: Option<Arc<str>>,
    pub command: Arc<str>,
}

/// A [`Delta`] without the previous object.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Write {
    /// Creates or replaces an object.
    Put(Object),
    /// Removes an object.
    Remove(ObjectId),
}

impl Write {
    /// The writes that make some changes.
    pub fn from_changes(changes: &[Delta]) -> Vec<Self> {
        let to_write = |change: &Delta| match &change.after {
            Some(object) => Some(Self::Put(object.clone())),
            None => change.id().map(Self::Remove),
        };
        changes.iter().filter_map(to_write).collect()
    }
}

/// What applying a step did.
#[derive(Clone, Debug)]
pub struct AppliedStep {
    /// The audit entry with its changes, if the step created a revision.
    pub row: Option<AuditRow>,
    /// The requests whose outcomes were evicted.
    pub evicted: Vec<RequestId>,
    /// What an erasure rewrote before the changes of `row`.
    pub erased: Option<Erased>,
}

impl State {
    /// Starts applying an entry. Returns `false` and changes nothing if the entry is void.
    pub fn enter(&mut self, position: Position) -> bool {
        if position.follows != self.last_entry {
            return false;
        }
        self.last_entry = Some(position.id);
        self.cluster_version = position.version;
        true
    }

    /// Applies a step. The audit entry gets the previous objects from this state, not from the
    /// leader, so that a node whose objects differ produces a different history hash.
    pub fn apply_step(&mut self, step: &Step) -> AppliedStep {
        match step.requests_floor {
            Some(floor) => (self.tick, self.requests_floor) = (step.tick, floor),
            None => self.tick = self.tick.max(step.tick),
        }
        let erased = step.erasure.as_ref().and_then(|erasure| self.erase(erasure));
        let row = step.audit.clone().map(|header| self.apply_writes(header, &step.writes));
        // This comes after the writes, which may create the actor's credential.
        if let Some((id, recorded)) = &step.recorded {
            self.remember(*id, recorded.clone());
        }
        let mut evicted = step.forget.clone();
        if let Some(upto) = step.forget_upto {
            evicted.extend(self.requests.range(..=upto).map(|(id, _)| *id));
        }
        evicted.iter().for_each(|id| self.forget(*id));
        AppliedStep { row, evicted, erased }
    }

    fn apply_writes(&mut self, header: AuditHeader, writes: &[Write]) -> AuditRow {
        // Like planning, this reads all previous objects before the first write.
        let to_change = |write: &Write| match write {
            Write::Put(object) => {
                Some(Delta { before: self.get(&object.id()), after: Some(object.clone()) })
            }
            Write::Remove(id) => Some(Delta { before: Some(self.get(id)?), after: None }),
        };
        let changes: Vec<Delta> = writes.iter().filter_map(to_change).collect();
        changes.iter().for_each(|change| self.apply(change));
        self.revision = Revision(self.revision.0 + 1);
        let AuditHeader { org, actor, actor_label, request_id, job, reason, command } = header;
        let (revision, at) = (self.revision, self.tick);
        AuditRow {
            revision,
            at,
            org,
            actor,
            actor_label,
            request_id,
            job,
            reason,
            command,
            changes,
        }
    }
}
