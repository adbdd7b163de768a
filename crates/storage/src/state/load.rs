//! Loads the state from its database, and verifies it: the watermark exists, every object and
//! request has a valid checksum, and the audit log ends where the watermark says. The engine has
//! verified that no row is missing, unless an older release wrote last.

use std::sync::Arc;

use bailiwick_model::state::State;

use crate::content::content_hash;
use crate::engine::{Condition, Engine, Order, Space, Visit};
use crate::fault::{Fault, FaultKind};
use crate::keys::watermark::{self, Watermark};
use crate::{chain, keys};

/// A loaded state and its watermark.
pub(crate) struct Loaded {
    pub(crate) state: State,
    pub(crate) mark: Watermark,
}

/// Loads and verifies the state of one generation.
pub(crate) fn load(engine: &dyn Engine) -> Result<Loaded, Fault> {
    let loaded = load_rows(engine)?;

    check_audit_end(engine, &loaded.mark).map_err(|fault| locate(engine, fault))?;
    if engine.condition() == Condition::Unverified {
        check_audit_chain(engine, &loaded.mark).map_err(|fault| locate(engine, fault))?;
        check_content(engine, &loaded).map_err(|fault| locate(engine, fault))?;
    }
    Ok(loaded)
}

/// Like [`load`], but reads the audit log only if nothing else can verify the objects.
#[cfg(feature = "rocksdb")]
pub(crate) fn load_objects(engine: &dyn Engine) -> Result<Loaded, Fault> {
    let loaded = load_rows(engine)?;

    if engine.condition() == Condition::Unverified && !check_content(engine, &loaded)? {
        check_audit_chain(engine, &loaded.mark)?;
    }
    Ok(loaded)
}

fn load_rows(engine: &dyn Engine) -> Result<Loaded, Fault> {
    let in_engine = |fault| locate(engine, fault);
    let mark = read_watermark(engine)?;

    let mut state = with_mark(State::default(), &mark);
    engine.scan(Space::Objects, &[0], keys::END, Order::Ascending, &mut |key, value| {
        state.put(&keys::object::decode(key, value).map_err(in_engine)?);
        Ok(Visit::On)
    })?;
    engine.scan(Space::Requests, &[0], keys::END, Order::Ascending, &mut |key, value| {
        let (id, recorded) = keys::request::decode(key, value).map_err(in_engine)?;
        state.remember(id, Arc::new(recorded));
        Ok(Visit::On)
    })?;

    Ok(Loaded { state, mark })
}

/// Adds the database to a fault's place.
fn locate(engine: &dyn Engine, fault: Fault) -> Fault {
    Fault { place: format!("{} {}", engine.place(), fault.place), ..fault }
}

/// Reads the watermark, which every generation has.
pub(crate) fn read_watermark(engine: &dyn Engine) -> Result<Watermark, Fault> {
    let value = engine.get(Space::Watermark, watermark::KEY)?.ok_or_else(|| {
        Fault::new(FaultKind::Missing, engine.place(), "the state watermark is missing")
    })?;
    watermark::decode(&value).map_err(|fault| locate(engine, fault))
}

/// How far a generation had got, however damaged it is, if its watermark is still readable.
#[cfg(feature = "rocksdb")]
pub(crate) fn peek_watermark(generation: &std::path::Path) -> Option<Watermark> {
    use crate::engine::rocks::Checks;
    use crate::engine::{Database, RocksEngine};

    let engine = RocksEngine::open_read_only(generation, Database::State, Checks::Nothing).ok()?;
    read_watermark(&engine).ok()
}

/// Sets the fields of a state that the watermark stores.
pub(crate) fn with_mark(state: State, mark: &Watermark) -> State {
    State {
        revision: mark.revision,
        tick: mark.tick,
        cluster_version: mark.cluster_version,
        last_entry: mark.last_entry,
        requests_floor: mark.requests_floor,
        history: mark.history,
        audit_rows: mark.audit_rows,
        ..state
    }
}

/// Verifies every link of the audit log. A change's objects and its audit row are written in one
/// batch, so a state that has ever lost a batch has a broken chain.
fn check_audit_chain(engine: &dyn Engine, mark: &Watermark) -> Result<(), Fault> {
    tracing::info!("the state has no checksum yet: verifying its audit log");

    let (floor, mut head) = mark.audit_floor;
    let from = keys::audit::key(floor);
    engine.scan(Space::Audit, &from, keys::END, Order::Ascending, &mut |key, value| {
        head = chain::extend(&head, keys::audit::revision(key)?, value)?;
        Ok(Visit::On)
    })?;
    chain::ensure_ends_in(&head, &mark.history)
}

/// Compares the state with the hash that an older release recorded at a clean shutdown. Returns
/// `false` if there is none, or if the state has advanced since.
fn check_content(engine: &dyn Engine, Loaded { state, mark }: &Loaded) -> Result<bool, Fault> {
    let Some(value) = engine.get(Space::Watermark, keys::content::KEY)? else { return Ok(false) };
    let (applied, content) = keys::content::decode(&value)?;
    let is_current = Some(applied) == mark.applied;
    if is_current && content_hash(state) != content {
        return Err(Fault::corrupt(
            "objects",
            "the content hash does not match the one recorded at shutdown",
        ));
    }
    Ok(is_current)
}

/// Checks that the last audit row has the chain head that the watermark records.
fn check_audit_end(engine: &dyn Engine, mark: &Watermark) -> Result<(), Fault> {
    let mut head = mark.audit_floor.1;
    engine.scan(
        Space::Audit,
        &keys::audit::key(mark.audit_floor.0),
        keys::END,
        Order::Descending,
        &mut |key, value| {
            head = keys::audit::decode(key, value)?.head;
            Ok(Visit::Stop)
        },
    )?;

    if head != mark.history {
        return Err(Fault::corrupt(
            "audit",
            "the hash of the last entry does not match the state watermark",
        ));
    }
    Ok(())
}
