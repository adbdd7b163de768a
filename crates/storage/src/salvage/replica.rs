//! A stored state, advanced in memory by the committed entries of the Raft log.

use std::cmp::Reverse;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bailiwick_model::ids::Revision;

use super::tolerate_damage;
use crate::audit::AuditReader;
use crate::chain::{self, ChainVerdict};
use crate::engine::rocks::Checks;
use crate::engine::{Condition, Database, Engine, MemoryEngine, Order, RocksEngine, Space, Visit};
use crate::fault::{Fault, FaultKind};
use crate::keys::audit::Head;
use crate::keys::watermark::Watermark;
use crate::log::{self, LogShared};
use crate::open::check_log_matches_state;
use crate::snapshot::format::Writer;
use crate::state::load::load_objects;
use crate::state::persist::watermark_of;
use crate::state::replay::replay;
use crate::types::{Entry, LogId};
use crate::views::View;
use crate::{create, keys, redaction};

/// A verified state, with the part of its audit log that is verified too.
pub struct Replica {
    /// The state after the committed entries.
    pub view: Arc<View>,
    /// The audit log. It begins after the last damaged entry.
    pub chain: ChainVerdict,
    /// The log entries that follow the state. They may have been acknowledged.
    pub unapplied: Vec<Entry>,
    /// Why the Raft log may lack changes, if it may.
    pub log_damage: Option<Fault>,
    /// Damage to the state's database that has spared its objects.
    pub(super) damage: Option<Fault>,
    audit: AuditReader,
    /// The first revision of `chain`, and the head before it.
    floor: (Revision, Head),
}

impl Replica {
    pub(super) fn read(
        engine: impl Engine,
        log: &Log,
        damage: Option<Fault>,
    ) -> Result<Self, Fault> {
        let engine: Arc<dyn Engine> = Arc::new(engine);
        let loaded = load_objects(&*engine)?;
        let mark = &loaded.mark;
        let mismatch = check_log_matches_state(&log.shared, mark, &log.directory).err();

        // An erasure reads the audit log. If that is damaged, the entries wait for its repair.
        let mut entries = log.entries_after(mark.applied)?;
        let committed = entries.iter().take_while(|it| Some(it.log_id) <= log.committed).count();
        let mut damage = damage;
        let (view, audit) = match replay(&engine, &loaded, entries.split_at(committed).0) {
            Err(fault) if fault.kind == FaultKind::DamagedState => {
                damage = Some(fault);
                replay(&engine, &loaded, &[])?
            }
            replayed => replayed?,
        };
        entries.retain(|entry| Some(entry.log_id) > view.applied);

        let retained = retained_floor(mark, &view);
        let verify = |floor| audit.verify_from(floor, &view).map(|chain| (floor, chain));
        let (floor, chain) = verify(retained).or_else(|fault| {
            damage = Some(fault);
            // RocksDB may be unable to scan past a damaged table, even to read later rows.
            verify(floor_after_damage(&*engine, mark, retained.0))
                .or_else(|_| verify((after(view.revision), view.state.history)))
        })?;

        let log_damage = log.damage.clone().or(mismatch);
        Ok(Self { view, chain, unapplied: entries, log_damage, damage, audit, floor })
    }

    /// The last entry of the state or, if there are any, of those that follow it.
    pub fn last_log_id(&self) -> Option<LogId> {
        self.unapplied.last().map(|entry| entry.log_id).or(self.view.applied)
    }

    /// Writes a backup of the state and the audit log. Faults refer to the output as `place`.
    pub fn write_backup(&self, place: &str, output: impl Write) -> Result<(), Fault> {
        let View { policy, applied, membership } = &*self.view;
        let state = &policy.state;
        let mark = watermark_of(state, *applied, membership);
        let (mut writer, _digest) = Writer::write_state(place, output, state, &mark)?;

        // The rows are read from the disk a second time, so their links are verified again.
        let (from, mut head) = self.floor;
        writer.begin_audit(from, head)?;
        self.audit.values(self.floor, state.revision, state.revision, &mut |revision, value| {
            head = chain::extend(&head, revision, value)?;
            writer.write_row(revision, value)
        })?;
        chain::ensure_ends_in(&head, &state.history)?;

        writer.finish(self.chain.rows).map(drop)
    }

    /// A newer policy is worth more than a longer audit log.
    pub(super) fn is_better_than(&self, other: &Self) -> bool {
        let rank = |replica: &Self| (replica.view.applied, Reverse(replica.floor.0));
        rank(self) > rank(other)
    }
}

/// The stored floor, unless the applied entries have pruned the audit log further.
fn retained_floor(mark: &Watermark, view: &View) -> (Revision, Head) {
    let pruned = view.state.retention().floor.map(|floor| (floor.revision, floor.head));
    pruned.map_or(mark.audit_floor, |pruned| pruned.max(mark.audit_floor))
}

/// Follows the stored chain back from its end, down to `lowest` at most. Returns the oldest
/// revision that it reaches, and the head before it.
fn floor_after_damage(engine: &dyn Engine, mark: &Watermark, lowest: Revision) -> (Revision, Head) {
    let head_before = |revision: Revision, head: &Head| {
        let previous = redaction::read_value(engine, Revision(revision.0.checked_sub(1)?)).ok()?;
        let previous = keys::audit::head(&previous).ok()?;
        let value = redaction::read_value(engine, revision).ok()?;
        (chain::extend(&previous, revision, &value).ok()? == *head).then_some(previous)
    };

    let mut floor = (after(mark.revision), mark.history);
    for revision in (lowest.0..=mark.revision.0).rev().map(Revision) {
        let Some(head) = head_before(revision, &floor.1) else { break };
        floor = (revision, head);
    }
    floor
}

fn after(revision: Revision) -> Revision {
    Revision(revision.0.saturating_add(1))
}

/// What can be trusted of the Raft log: all of it, its beginning, or nothing.
pub(super) struct Log {
    directory: PathBuf,
    engine: Box<dyn Engine>,
    shared: LogShared,
    committed: Option<LogId>,
    damage: Option<Fault>,
}

impl Log {
    /// Reads the log of a data directory whose state has applied the entry `applied`.
    pub(super) fn read(directory: &Path, applied: Option<LogId>) -> Result<Self, Fault> {
        let load = |engine: Box<dyn Engine>, damage| {
            let shared =
                log::load(&*engine).map_err(|it| log::reclassify_if_newer(&*engine, it))?;
            let committed = shared.committed().max(applied);
            Ok(Self { directory: directory.to_owned(), engine, shared, committed, damage })
        };

        let path = directory.join(create::RAFT);
        let stored = RocksEngine::open_read_only(&path, Database::Raft, Checks::All);
        let stored = stored.and_then(|engine| match engine.condition() {
            Condition::Truncated(loss) => load(Box::new(engine), Some(loss)),
            Condition::Intact | Condition::Unverified => load(Box::new(engine), None),
        });

        tolerate_damage(stored)?.or_else(|damage| {
            let empty = MemoryEngine::default();
            log::init(&empty)?;
            load(Box::new(empty), Some(damage))
        })
    }

    /// The entries that follow a committed one. A log without that entry has none that do.
    fn entries_after(&self, base: Option<LogId>) -> Result<Vec<Entry>, Fault> {
        log::check_rules(&*self.engine, base)?;

        let (purged, _last) = self.shared.ends();
        let mut has_base = purged == base;
        let mut entries = Vec::new();
        let from = keys::log::key(base.map_or(0, |id| id.index));
        self.engine.scan(Space::Log, &from, keys::END, Order::Ascending, &mut |key, value| {
            let entry = keys::log::decode(key, value)?;
            if has_base {
                entries.push(entry);
            } else {
                has_base = Some(entry.log_id) == base;
            }
            Ok(if has_base { Visit::On } else { Visit::Stop })
        })?;
        Ok(entries)
    }
}
