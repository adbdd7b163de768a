//! Replicated time: what happens when time limits begin or end, and break-glass, which ends by
//! itself.
//!
//! A tick is a log entry like any other, so every replica applies a time limit at the same
//! revision. A tick during which no time limit begins or ends changes nothing, so an idle cluster
//! creates no revisions.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::command::GroupRef;
use bailiwick_model::ids::*;
use bailiwick_model::limits::{BREAK_GLASS_MS_MAX, REQUEST_AHEAD_MS, TICK_EXPIRIES_MAX};
use bailiwick_model::moment::moment;
use bailiwick_model::object::*;
use bailiwick_model::outcome::{Rejection, RejectionCode};

use super::access::groups;
use super::draft::Draft;
use super::org as org_of;
use super::staff::temporary_places;

/// Whether a request comes from the future: its sender's clock is further ahead than clocks may
/// differ.
pub(super) fn is_ahead(made_at: Tick, now: Tick) -> bool {
    made_at.0 > now.0 + REQUEST_AHEAD_MS
}

/// Advances the clock, if a time limit begins or ends by that. The clock never passes the time of
/// the entry itself.
pub(super) fn tick(draft: &mut Draft<'_>, to: Tick) {
    let to = to.min(draft.now());
    if to <= draft.state.clock {
        return;
    }
    let flipping: BTreeSet<&ObjectId> = draft.state.flipping(to).collect();
    if flipping.is_empty() {
        return;
    }

    // Other objects compare their time limits with the clock, so only break-glass allocations,
    // proposals and users with temporary places need a change.
    let mut expired: Vec<Object> = flipping.iter().filter_map(|id| draft.state.get(id)).collect();
    expired.retain(|object| match object {
        Object::Override(allocation) => allocation.until <= to,
        Object::Proposal(proposal) => proposal.until <= to,
        _other => false,
    });
    let room = TICK_EXPIRIES_MAX.saturating_sub(expired.len());
    let (users, has_all_users) = temporary_places::due(draft.state, &flipping, to, room);

    // A tick cannot be rejected as too large. It leaves the rest, and the clock, to the next tick.
    let is_too_large = expired.len() > TICK_EXPIRIES_MAX || !has_all_users;
    if is_too_large && !draft.state.replays_version_1() {
        expired.truncate(TICK_EXPIRIES_MAX);
    } else {
        draft.put(Object::Clock(Arc::new(Clock { tick: to, meta: draft.new_meta() })));
    }

    for object in expired {
        if let Object::Override(allocation) = &object {
            restore_allocation(draft, allocation);
        }
        draft.remove(&object.id());
    }
    for (user, temporary) in users {
        temporary_places::put(draft, &user, temporary);
        draft.put(Object::User(Arc::new(user)));
    }
}

/// Restores the allocation that a store had before break-glass, unless another group has been
/// allocated since.
fn restore_allocation(draft: &mut Draft<'_>, ended: &Override) {
    let Some(org) = draft.state.orgs.get(&ended.org) else { return };
    let Some(store) = org.stores.get(&ended.store) else { return };
    if store.group.as_ref() != Some(&ended.group) {
        return;
    }

    let (group, observe) = org.group_after_break_glass(store);
    draft.put(Object::Store(Arc::new(Store { group, observe, ..(**store).clone() })));
}

/// Allocates a group to stores at once, for a while and for a reason.
pub(super) fn break_glass(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    stores: &[StoreCode],
    group: &GroupRef,
    lasts_ms: u64,
    reason: Option<&str>,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    groups::check_named_stores(state, stores)?;
    let group = groups::find_allocatable(state, group)?.id.clone();

    if lasts_ms == 0 || lasts_ms > BREAK_GLASS_MS_MAX {
        return Err(Rejection::new(
            RejectionCode::LifetimeInvalid,
            format!(
                "invalid break-glass duration of {lasts_ms} ms: it must be positive and at most \
                 one week"
            ),
        ));
    }
    if reason.is_none_or(|reason| reason.trim().is_empty()) {
        return Err(Rejection::new(
            RejectionCode::ReasonRequired,
            "break-glass access requires a reason",
        ));
    }

    draft.read(ObjectId::Group(org.clone(), group.clone()));
    let until = draft.later(lasts_ms);
    let named: BTreeSet<&StoreCode> = stores.iter().collect();
    for store in named.into_iter().filter_map(|code| state.stores.get(code)) {
        let existing = state.overrides.get(&store.code).map(|existing| &**existing);
        allocate_until(draft, store, existing, &group, until)?;
    }

    if lasts_ms != Override::ENDING_MS {
        draft.warn(format!(
            "access group `{group}` expires automatically after {} minutes",
            (until.0 - draft.now().0).div_ceil(60_000)
        ));
    }
    Ok(())
}

/// Starts or extends break-glass at one store. `existing` is the store's break-glass record, which
/// counts only while the store still has its group.
fn allocate_until(
    draft: &mut Draft<'_>,
    store: &Store,
    existing: Option<&Override>,
    group: &GroupId,
    until: Tick,
) -> Result<(), Rejection> {
    let running = existing.filter(|existing| store.group.as_ref() == Some(&existing.group));
    let before = match running {
        Some(running) => {
            check_extension(running, until)?;
            // The allocation from before the first break-glass is the one to restore.
            running.before.clone()
        }
        None => store.group.clone().map(|group| (group, store.observe)),
    };

    let record = Override {
        org: store.org.clone(),
        store: store.code.clone(),
        group: group.clone(),
        before,
        until,
        meta: draft.new_meta(),
    };
    let store = Store { group: Some(group.clone()), observe: false, ..store.clone() };
    draft.put(Object::Store(Arc::new(store)));
    draft.put(Object::Override(Arc::new(record)));
    Ok(())
}

/// Break-glass needs no approval, so it cannot be extended beyond a week from its start. Starting
/// it again after that is a new entry of the audit log, with its own reason.
fn check_extension(running: &Override, until: Tick) -> Result<(), Rejection> {
    let week_end = Tick(running.meta.created_at.0.saturating_add(BREAK_GLASS_MS_MAX));
    let latest = week_end.max(running.until);
    if until <= latest {
        return Ok(());
    }
    let message = format!(
        "break-glass access is already active at store `{}` and can last at most one week in \
         total: it must expire by {}",
        running.store,
        moment(latest)
    );
    Err(Rejection::new(RejectionCode::LifetimeInvalid, message))
}

/// Ends break-glass at a store without restoring the previous allocation, because somebody has
/// allocated a group by hand.
pub(super) fn settle(draft: &mut Draft<'_>, org: &OrgCode, store: &StoreCode) {
    draft.remove(&ObjectId::Override(org.clone(), store.clone()));
}
