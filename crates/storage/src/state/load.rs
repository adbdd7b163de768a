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
    let in_engine =
        |fault: Fault| Fault { place: format!("{} {}", engine.place(), fault.place), ..fault };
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

    check_audit_end(engine, &mark).map_err(in_engine)?;
    if engine.condition() == Condition::Unverified {
        check_audit_chain(engine, &mark).map_err(in_engine)?;
        check_content(engine, &mark, &state).map_err(in_engine)?;
    }
    Ok(Loaded { state, mark })
}

/// Reads the watermark, which every generation has.
pub(crate) fn read_watermark(engine: &dyn Engine) -> Result<Watermark, Fault> {
    let value = engine.get(Space::Watermark, watermark::KEY)?.ok_or_else(|| {
        Fault::new(FaultKind::Missing, engine.place(), "the state watermark is missing")
    })?;
    watermark::decode(&value)
        .map_err(|fault| Fault { place: format!("{} {}", engine.place(), fault.place), ..fault })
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
    })
}

/// Compares the state with the hash that an older release recorded at a clean shutdown, unless the
/// state has advanced since.
fn check_content(engine: &dyn Engine, mark: &Watermark, state: &State) -> Result<(), Fault> {
    let Some(value) = engine.get(Space::Watermark, keys::content::KEY)? else { return Ok(()) };
    let (applied, content) = keys::content::decode(&value)?;
    if Some(applied) == mark.applied && content_hash(state) != content {
        return Err(Fault::corrupt(
            "objects",
            "the content hash does not match the one recorded at shutdown",
        ));
    }
    Ok(())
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
