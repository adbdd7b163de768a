//! Applies log entries to the state machine's private copy of the state and the index. This runs on
//! a thread of its own, because a large change takes milliseconds and Raft has heartbeats to send.

use std::sync::Arc;

use bailiwick_decide::PolicyView;
use bailiwick_decide::index::Index;
use bailiwick_model::command::Envelope;
use bailiwick_model::effects::{AppliedStep, Effects};
use bailiwick_model::erasure::{Erased, Redactor};
use bailiwick_model::ids::RequestId;
use bailiwick_model::object::Delta;
use bailiwick_model::outcome::{AuditRow, Recorded};
use bailiwick_model::state::State;
use bailiwick_model::version::ClusterVersion;
use bailiwick_plan::execute::execute;
use tokio::sync::oneshot;

use super::persist::WriteSet;
use crate::audit::AuditReader;
use crate::codec::{Logged, decode_payload};
use crate::fault::{Fault, FaultKind};
use crate::keys;
use crate::keys::audit::ErasureRef;
use crate::keys::watermark::Watermark;
use crate::planted_bugs::{self, Planted};
use crate::redaction::{self, Job};
use crate::snapshot::Installed;
use crate::types::{Entry, EntryPayload, LogId, Reply, StoredMembership};
use crate::views::View;
use crate::worker::Step;

/// Rebuilding one record of the index takes as long as this many bytes of an audit entry: about
/// 40 µs, where 64 KiB take 10 ms.
const RECORD_COST_BYTES: usize = 256;

/// The state machine's private copy of the state and the index. Readers see only published views.
pub(crate) struct Applier {
    state: State,
    index: Index,
    /// While a new index is being built: the changes that it lacks, each with the state after it.
    index_backlog: Option<Vec<(State, Vec<Delta>)>>,
    applied: Option<LogId>,
    membership: StoredMembership,
    audit: AuditReader,
}

/// A request to the thread.
pub(crate) enum Request {
    /// Applies entries.
    Apply(Vec<Entry>, oneshot::Sender<Result<Applied, Fault>>),
    /// Continues from the state of a snapshot.
    Install(Box<Installed>, oneshot::Sender<View>),
    /// Returns the state, for which the caller builds a new index.
    BeginIndex(oneshot::Sender<State>),
    /// Brings that index up to date, and continues with it. The answer is `None` if a snapshot has
    /// been installed meanwhile.
    FinishIndex(Box<Index>, oneshot::Sender<Option<View>>),
}

/// The result of a batch: a reply to each entry, what remains to be persisted, and the new view.
pub(crate) struct Applied {
    pub(super) replies: Vec<Reply>,
    pub(super) write_set: WriteSet,
    pub(super) view: View,
}

impl Step for Applier {
    type Request = Request;
    const NAME: &'static str = "state machine";

    fn step(&mut self, requests: Vec<Request>) {
        for request in requests {
            match request {
                Request::Apply(entries, answer) => drop(answer.send(self.apply_all(&entries))),
                Request::Install(installed, answer) => {
                    let index = Index::build(&installed.state);
                    *self = Self::new(installed.state, index, &installed.mark, self.audit.clone());
                    drop(answer.send(self.view()));
                }
                Request::BeginIndex(answer) => {
                    self.index_backlog = Some(Vec::new());
                    drop(answer.send(self.state.clone()));
                }
                Request::FinishIndex(index, answer) => drop(answer.send(self.adopt_index(*index))),
            }
        }
    }

    fn close(&mut self) {}
}

impl Applier {
    pub(super) fn new(state: State, index: Index, mark: &Watermark, audit: AuditReader) -> Self {
        let membership = mark.membership.clone();
        Self { state, index, index_backlog: None, applied: mark.applied, membership, audit }
    }

    pub(super) fn view(&self) -> View {
        View {
            policy: Arc::new(PolicyView::with_index(self.index.clone(), self.state.clone())),
            applied: self.applied,
            membership: self.membership.clone(),
        }
    }

    pub(super) fn apply_all(&mut self, entries: &[Entry]) -> Result<Applied, Fault> {
        let mut write_set = WriteSet::default();
        let replies = entries
            .iter()
            .map(|entry| self.apply(entry, &mut write_set))
            .collect::<Result<_, _>>()?;
        write_set.set_state(&self.state, self.applied, &self.membership);
        Ok(Applied { replies, write_set, view: self.view() })
    }

    fn adopt_index(&mut self, mut index: Index) -> Option<View> {
        for (state, changes) in self.index_backlog.take()? {
            index.apply(&state, &changes);
        }
        self.index = index;
        Some(self.view())
    }

    fn advance_index(&mut self, changes: &[Delta]) {
        self.index.apply(&self.state, changes);
        if let Some(backlog) = &mut self.index_backlog {
            backlog.push((self.state.clone(), changes.to_vec()));
        }
    }

    /// Applies one entry. The result depends only on the entry and the state.
    fn apply(&mut self, entry: &Entry, write_set: &mut WriteSet) -> Result<Reply, Fault> {
        let index = entry.log_id.index;
        if Some(entry.log_id) <= self.applied {
            let applied = self.applied.map_or(0, |id| id.index);
            return Err(Fault::new(
                FaultKind::Misuse,
                "state machine",
                format_args!(
                    "entry {index} is out of order: entry {applied} has already been applied"
                ),
            ));
        }
        self.applied = Some(entry.log_id);

        match &entry.payload {
            EntryPayload::Blank => Ok(Reply::Blank { revision: self.state.revision }),
            EntryPayload::Membership(membership) => {
                self.membership = StoredMembership::new(Some(entry.log_id), membership.clone());
                Ok(Reply::Membership { revision: self.state.revision })
            }
            EntryPayload::Normal(payload) => {
                let logged = decode_payload(payload)
                    .map_err(|fault| fault.while_doing(format_args!("applying entry {index}")))?;
                Ok(match logged {
                    Logged::Command(envelope) => self.apply_command(&envelope, write_set),
                    Logged::Effects(effects) => self.apply_effects(effects, write_set)?,
                })
            }
        }
    }

    /// Writes the objects that the leader planned. No rule is evaluated here.
    fn apply_effects(
        &mut self,
        effects: Effects,
        write_set: &mut WriteSet,
    ) -> Result<Reply, Fault> {
        if Planted::ApplyVoidEntry.is_active() {
            self.state.last_entry = effects.position.follows;
        }
        // Effects are valid only on the state on which they were planned.
        if !self.state.enter(effects.position) {
            return Ok(Reply::Void { revision: self.state.revision });
        }

        let mut costs = Vec::with_capacity(effects.steps.len());
        for step in effects.steps {
            let AppliedStep { row, evicted, erased } = self.state.apply_step(&step);
            if let Some(Erased { changes, requests, .. }) = &erased {
                self.advance_index(changes);
                write_set.requests.extend(requests.iter().map(|(id, it)| (*id, Some(it.clone()))));
            }
            costs.push(row.map_or(0, |row| self.add_revision(row, write_set)));
            self.add_requests(step.recorded, evicted, write_set);
            if let Some(erased) = erased {
                self.add_erasure(erased, write_set)?;
            }
        }
        Ok(Reply::Effects { revision: self.state.revision, costs })
    }

    /// Prepares the redaction of the rows before the erasure that was just applied.
    fn add_erasure(&mut self, erased: Erased, write_set: &mut WriteSet) -> Result<(), Fault> {
        let Erased { mut redactor, changes, .. } = erased;
        self.learn_earlier_values(&mut redactor, write_set)?;

        // No hash covers the messages of outcomes, so they may depend on the rows of this node.
        let requests = self.state.redact_requests(&redactor);
        write_set.requests.extend(requests.into_iter().map(|(id, recorded)| (id, Some(recorded))));

        let erasure = ErasureRef { revision: self.state.revision, head: self.state.history };
        write_set.erasures.push((Arc::new(Job { erasure, redactor }), changes));
        Ok(())
    }

    /// Gives the redactor the erased user's earlier values from the audit log.
    fn learn_earlier_values(
        &self,
        redactor: &mut Redactor,
        write_set: &WriteSet,
    ) -> Result<(), Fault> {
        // The reader knows neither the rows nor the erasures of this batch yet.
        let earlier: Vec<Arc<Job>> =
            write_set.erasures.iter().map(|(job, _)| job.clone()).collect();
        let oldest = self.state.oldest_retained();
        let unpublished = write_set.rows.iter().filter(|chained| chained.row.revision >= oldest);
        let unpublished = unpublished.map(|chained| Ok(chained.row.clone()));

        for row in self.audit.sources_of(redactor, &self.state)?.chain(unpublished) {
            let row = row?;
            let redacted = redaction::redact_row(&earlier, None, &row);
            redactor.learn_from(redacted.as_ref().map_or(&row, |(_, row)| row));
        }
        Ok(())
    }

    /// Executes a command on this node. Only the log of cluster version 1 carries commands.
    fn apply_command(&mut self, envelope: &Envelope, write_set: &mut WriteSet) -> Reply {
        // A leader may have logged this command before it applied the upgrade.
        if self.state.cluster_version > ClusterVersion::V1 {
            return Reply::Void { revision: self.state.revision };
        }

        let executed = execute(&mut self.state, envelope);
        if let Some(row) = executed.row {
            self.add_revision(row, write_set);
        }
        self.add_requests(executed.recorded.zip(executed.record), executed.evicted, write_set);
        Reply::Command { revision: self.state.revision }
    }

    /// Chains and queues a new revision's audit row, and updates the decision index. Returns the
    /// bytes that count against the write quota.
    fn add_revision(&mut self, row: AuditRow, write_set: &mut WriteSet) -> usize {
        let chained = keys::audit::chain(&self.state.history, row);
        self.state.history = chained.head;
        self.state.audit_rows += 1;

        let changes = &chained.row.changes;
        let records_before = self.index.written();
        planted_bugs::falsify(&mut self.state, changes);
        self.advance_index(changes);

        // Each changed object counts twice in any case: for the state and for its own record.
        let rebuilt =
            (self.index.written() - records_before).saturating_sub(2 * changes.len() as u64);
        let rebuilt = usize::try_from(rebuilt).unwrap_or(usize::MAX);
        let cost_bytes = chained.value.len() + rebuilt.saturating_mul(RECORD_COST_BYTES);

        write_set.rows.push(Arc::new(chained));
        cost_bytes
    }

    /// Queues a request's outcome, and the removal of evicted outcomes, for the persister.
    fn add_requests(
        &mut self,
        recorded: Option<(RequestId, Arc<Recorded>)>,
        evicted: Vec<RequestId>,
        write_set: &mut WriteSet,
    ) {
        if let Some((id, recorded)) = recorded {
            if Planted::DropRequestIds.is_active() {
                self.state.forget(id);
            } else {
                write_set.requests.push((id, Some(recorded)));
            }
        }
        write_set.requests.extend(evicted.into_iter().map(|id| (id, None)));
    }
}
