//! The invariants, and their checks at the end of a run. Those that can be checked at once are
//! checked where the observation is made.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::time::Duration;

use bailiwick_policy::decide::request::{Request, Subject};
use bailiwick_policy::explain::explain;
use bailiwick_policy::ids::{RequestId, Revision};
use bailiwick_policy::object::Object;
use bailiwick_policy::outcome::AuditRow;
use bailiwick_policy::state::State;
use bailiwick_policy::version::WRITABLE_MIN;
use bailiwick_rpc::api::At;
use bailiwick_storage::AuditReader;

use crate::history::{Answer, History, Read};
use crate::machine::true_time;
use crate::scheduler::now;
use crate::workload::{CALL, ORG, subjects};

/// How far the cluster's time may be ahead of the true time: the permitted skew, the error of
/// healthy clocks, and the time that a clock reading may take.
const CLOCK_TOLERANCE: Duration = Duration::from_millis(2_000 + 300 + 500);

/// What must hold in every run. Determinism is checked by running a seed twice.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Invariant {
    /// Equal entries give equal states, no committed entry changes, and no vote is forgotten.
    Agreement,
    /// Every acknowledged change survives, in order. No request applies twice, or if rejected.
    Durability,
    /// Every decision is right for its revision, and that revision is as recent as promised.
    Decisions,
    /// No answer rests on an entry that has not been applied.
    AppliedAnswers,
    /// Each schedule runs once and not early, and the replicated clock never goes back.
    Time,
    /// Removed IDs never return. The version never falls, and rises only if all members confirm.
    Membership,
    /// The storage opens after every crash.
    Reopening,
    /// No node fails without a reason, and the cluster recovers when the faults have ended.
    Recovery,
}

/// Ends the run with a failure.
pub fn violated(invariant: Invariant, reason: impl Display) -> ! {
    panic!("{invariant:?} violated: {reason}")
}

/// Ends the run with a failure unless `holds`.
pub fn ensure(invariant: Invariant, holds: bool, reason: impl Display) {
    if !holds {
        violated(invariant, reason);
    }
}

/// Checks a run against the final audit log of a node.
pub fn check(history: &History, audit: &AuditReader) {
    let verdict = audit.verify();
    ensure(Invariant::Agreement, verdict.is_ok(), format_args!("audit log: {verdict:?}"));
    let rows = audit.rows(Revision(1), usize::MAX).expect("the audit log");
    check_states(history);
    check_writes(history, &rows);
    check_decisions(history, &rows);
    check_schedules(history, &rows);
    let text = format!("{rows:?}");
    for name in &history.erased_names {
        ensure(Invariant::Durability, !text.contains(name), format_args!("{name} was erased"));
    }
}

fn check_states(history: &History) {
    let mut removed = BTreeSet::new();
    for (old, new) in history.states.values().zip(history.states.values().skip(1)) {
        let step = format_args!("{old:?} is followed by {new:?}");
        ensure(Invariant::Agreement, old.entry < new.entry && old.revision <= new.revision, step);
        ensure(Invariant::Time, old.time <= new.time && old.clock <= new.clock, step);
        removed.extend(old.members.difference(&new.members).copied());
        ensure(Invariant::Membership, new.members.is_disjoint(&removed), step);
        ensure(Invariant::Membership, old.version <= new.version, step);
        // A leader raises older data to `WRITABLE_MIN` without asking the members.
        if old.version.max(WRITABLE_MIN) < new.version && old.revision > Revision(0) {
            // A stopped node could come back with an older build. A node goes on with a request
            // whose client has given up, so any request for this version may have raised it.
            let requested = history.upgrades[&new.version];
            let raised = history.applied_at(new.revision).expect("it was seen");
            let is_confirmed = old.members.intersection(&new.members).all(|node| {
                history.uptimes[node].iter().any(|up| up.start < raised && requested < up.end)
            });
            let reason = format_args!("a member was down during the upgrade to {new:?}");
            ensure(Invariant::Membership, is_confirmed, reason);
        }
    }
}

fn check_writes(history: &History, rows: &[AuditRow]) {
    let mut applied = BTreeMap::<RequestId, Revision>::new();
    let sent: BTreeSet<RequestId> = history.writes.iter().map(|write| write.id).collect();
    for row in rows.iter().filter(|row| sent.contains(&row.request_id)) {
        let earlier = applied.insert(row.request_id, row.revision);
        let reason =
            format_args!("{} was applied at {earlier:?} and at {}", row.request_id, row.revision);
        ensure(Invariant::Durability, earlier.is_none(), reason);
    }
    let mut maybe_sent = BTreeSet::new();
    for write in &history.writes {
        // An erasure leaves only the time in the request IDs of the entries that it rewrites.
        let is_rewritten = |row: &&AuditRow| {
            matches!(write.answer, Answer::Changed(revision) if revision == row.revision)
                && row.request_id == RequestId(0).remade_at(write.id.made_at())
        };
        let rewritten = || rows.iter().find(is_rewritten).map(|row| row.revision);
        let actual = applied.get(&write.id).copied().or_else(rewritten);
        let (expected, revision) = match write.answer {
            Answer::Changed(revision) => (Some(revision), Some(revision)),
            Answer::Unchanged(revision) => (None, Some(revision)),
            Answer::Rejected => (None, None),
            Answer::NotSent => continue,
            Answer::Unknown => (actual, None),
        };
        maybe_sent.insert(write.id);
        let reason = format_args!("{write:?}, but the audit log has it at {actual:?}");
        ensure(Invariant::Durability, actual == expected, reason);
        let first_sent =
            history.writes.iter().filter(|it| it.id == write.id).map(|it| it.during.start);
        let earlier = acknowledged_before(history, first_sent.min().expect("this write"));
        let reason = format_args!("{write:?} was sent after {earlier} was acknowledged");
        ensure(Invariant::Durability, revision.is_none_or(|it| it >= earlier), reason);
    }
    for id in applied.keys() {
        let reason = format_args!("{id} was applied, but its client was certain that it was not");
        ensure(Invariant::Durability, maybe_sent.contains(id), reason);
    }
}

/// Replays the audit log, and explains each decision from the objects instead of the index.
fn check_decisions(history: &History, rows: &[AuditRow]) {
    let mut reads = BTreeMap::<Revision, Vec<&Read>>::new();
    history.reads.iter().for_each(|read| reads.entry(read.revision).or_default().push(read));
    let (mut state, subjects) = (State::default(), subjects());
    for row in rows {
        for change in &row.changes {
            if let Some(store @ Object::Store(_)) = &change.before {
                let reason = format_args!("{row:?} was planned on another state");
                ensure(
                    Invariant::Agreement,
                    state.get(&store.id()).as_ref() == Some(store),
                    reason,
                );
            }
            if let Some(Object::Store(store)) = &change.after {
                let reason = format_args!("{row:?} suspends a store, which no client does");
                ensure(Invariant::Agreement, store.active, reason);
            }
            state.apply(change);
        }
        let Some(reads) = reads.remove(&row.revision) else { continue };
        let reason_for = |subject: &String| {
            let subject = Subject::parse(subject).expect("a subject");
            explain(&state, &Request::call(ORG, subject, CALL.0, CALL.1)).reason.as_str()
        };
        let expected: Vec<&str> = subjects.iter().map(reason_for).collect();
        for read in reads {
            let reason = format_args!("{read:?} should have been {expected:?}");
            ensure(Invariant::Decisions, read.reasons == expected, reason);
            check_recency(history, read);
        }
    }
    let reason = format_args!("these revisions were lost: {:?}", reads.keys());
    ensure(Invariant::Decisions, reads.is_empty(), reason);
}

fn check_recency(history: &History, read: &Read) {
    let as_reported = acknowledged_before(history, read.sent.saturating_sub(read.staleness));
    let holds = match &read.at {
        At::AtExactly(revision) => read.revision == *revision,
        At::Linearizable => read.revision >= acknowledged_before(history, read.sent),
        At::Local => read.revision >= as_reported,
        At::MaxStaleness(ms) => {
            let oldest = read.sent.saturating_sub(Duration::from_millis(*ms));
            read.revision >= as_reported.max(acknowledged_before(history, oldest))
        }
        At::AtLeast(receipt) => {
            read.revision >= as_reported.max(receipt.parts().expect("a receipt").2)
        }
    };
    let reason = format_args!("{read:?} is older than promised: {as_reported} was acknowledged");
    ensure(Invariant::Decisions, holds, reason);
}

fn check_schedules(history: &History, rows: &[AuditRow]) {
    let mut ran = BTreeSet::new();
    for row in rows.iter().filter(|row| &*row.command == "schedule run") {
        let name = row.reason.as_deref().expect("every schedule has a reason");
        let due = history.schedules[name];
        ensure(Invariant::Time, ran.insert(name), format_args!("{name} ran twice"));
        let seen = true_time() - now() + history.applied_at(row.revision).expect("it was seen");
        let is_due = row.at >= due && seen + CLOCK_TOLERANCE >= Duration::from_millis(due.0);
        let reason = format_args!("{name} is due at {due:?}, but ran at {:?} ({seen:?})", row.at);
        ensure(Invariant::Time, is_due, reason);
    }
    for name in &history.acknowledged_schedules {
        ensure(Invariant::Time, ran.contains(&**name), format_args!("{name} never ran"));
    }
}

/// The highest revision that any client had been told of before a moment.
fn acknowledged_before(history: &History, moment: Duration) -> Revision {
    let ended = history.writes.iter().take_while(|write| write.during.end < moment);
    ended.filter_map(|write| write.answer.revision()).max().unwrap_or_default()
}
