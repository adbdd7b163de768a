//! Checks of endpoint calls by stores and tills. This is the hot path: it touches few cache lines,
//! allocates nothing, and writes only the marks of grants that are used for the first time in a
//! while.

use std::hint::select_unpredictable;
use std::num::NonZeroU32;

use bailiwick_model::access::Levels;
use bailiwick_model::request::{Ask, Decision, Reason, Request, Subject};

use super::bucket::{self, Key};
use super::matcher::{Match, Matcher, Target};
use super::org::OrgRecord;
use super::stores::{Probe, TillState};
use super::usage_bits::{self, Use};
use super::{Index, split_till};

/// A check in progress: the org, and where the store's memory is.
#[derive(Clone, Copy)]
pub(crate) struct Check<'a> {
    org: Option<&'a OrgRecord>,
    key: Key<'a>,
    /// The till's code; `None` if the subject is a store.
    till: Option<&'a [u8]>,
    /// False for a till's id without a slash.
    names_store: bool,
    probe: Option<Probe<'a>>,
    endpoint: Match,
}

impl Index {
    /// Returns whether a request is an endpoint call by a store or a till. Most requests are.
    #[inline(always)]
    pub(crate) fn is_store_or_till_call(request: &Request<'_>) -> bool {
        matches!(request.subject, Subject::Store(_) | Subject::Till(_))
            && matches!(request.ask, Ask::Endpoint { .. })
    }

    /// Starts the check of a call by a store or a till: finds the org, and the bucket that would
    /// hold the store. No rule is applied yet.
    #[inline(always)]
    pub(crate) fn start_till_check<'a>(&'a self, request: &Request<'a>) -> Check<'a> {
        let (store, till, names_store) = match request.subject {
            Subject::Store(store) => (store.as_bytes(), None, true),
            Subject::Till(id) => match split_till(id.as_bytes()) {
                Some((store, till)) => (store, Some(till), true),
                None => (Default::default(), None, false),
            },
            Subject::User(_) | Subject::Application(_) => (Default::default(), None, false),
        };

        let org = self.orgs.get(request.org);
        let key = Key { org: org.map_or(u32::MAX, |org| org.number), store };
        let probe =
            if names_store && org.is_some() { Some(self.subjects.probe(key)) } else { None };

        let org = org.map(|org| &*org.record);
        Check { org, key, till, names_store, probe, endpoint: Match::Unknown }
    }

    /// Decides a check whose endpoint has been matched. The rules are applied in the same order as
    /// in `evaluate::decide`.
    #[inline(always)]
    pub(crate) fn finish(&self, check: &Check<'_>) -> Decision {
        self.decision::<false>(check).map_or_else(Decision::from, |(decision, _use)| decision)
    }

    /// Like `finish`, but also marks the grants that a permit is based on as used.
    #[inline(always)]
    pub(crate) fn finish_noting(&self, check: &Check<'_>) -> (Decision, Use) {
        let (decision, usage) =
            self.decision::<true>(check).unwrap_or_else(|reason| (reason.into(), Use::Untracked));
        (decision, usage.if_permitted(decision))
    }

    /// Clears all usage marks. The next use of each grant counts as new again.
    pub fn forget_use(&self) {
        self.orgs.iter().for_each(|org| org.record.forget_use());
        self.subjects.forget_use();
    }

    /// Takes the steps that [`crate`] lists. `Err` ends the decision early, and its reason
    /// may be a permit. With `NOTING`, the grants that a permit is based on are marked as used.
    #[inline(always)]
    fn decision<const NOTING: bool>(&self, check: &Check<'_>) -> Result<(Decision, Use), Reason> {
        // Step 2: the org.
        let Some(org) = check.org else { return Err(Reason::OrgUnknown) };
        if !org.active {
            return Err(Reason::OrgSuspended);
        }

        // Step 4: the endpoint.
        let target = matched_target(check.endpoint)?;
        let Some(cell) = target.cell else {
            return Ok((self.without_resource(org, check, target.route)?, Use::Untracked));
        };

        // Steps 6 and 7: the store and the till, then the store's access group.
        let store = self.active_store(check)?;
        check_group::<NOTING>(org, check, store, target, cell)
    }

    /// Step 6: the store and the till must be known and active. Returns the store's entry.
    #[inline(always)]
    fn active_store<'a>(&self, check: &Check<'a>) -> Result<bucket::Entry<'a>, Reason> {
        if !check.names_store {
            return Err(Reason::TillUnknown);
        }
        let Some(entry) = check.probe.and_then(|probe| probe.find(check.key)) else {
            return Err(Reason::StoreUnknown);
        };
        if !entry.is_known() {
            return Err(Reason::StoreUnknown);
        }
        if !entry.is_open() {
            return Err(Reason::StoreInactive);
        }

        if let Some(till) = check.till {
            match self.subjects.till(entry.tills(), till) {
                TillState::Unknown => return Err(Reason::TillUnknown),
                TillState::Suspended => return Err(Reason::TillSuspended),
                TillState::Active => {}
            }
        }
        Ok(entry)
    }

    /// Decides a call of an endpoint without a resource. No access group can grant it, so the call
    /// is denied unless the endpoint is open or the store's group only observes (AG-33). `Err` ends
    /// the decision early, and its reason may be a permit.
    #[cold]
    #[inline(never)]
    fn without_resource(
        &self,
        org: &OrgRecord,
        check: &Check<'_>,
        route: u32,
    ) -> Result<Decision, Reason> {
        let route = org.route(route).ok_or(Reason::EndpointUnmapped)?;
        if route.open {
            return Err(Reason::PermitOpen);
        }
        if route.closed {
            return Err(Reason::EndpointUnmapped);
        }

        let store = self.active_store(check)?;
        let inherits = store.group_plus_one() == 0;
        let group = if inherits { org.default } else { store.group_plus_one() };
        // `levels` returns `None` only if the group doesn't exist, so any cell serves as the test.
        let group_exists =
            group.checked_sub(1).is_some_and(|slot| org.levels(slot, NonZeroU32::MIN).is_some());
        if !group_exists {
            return Err(Reason::NoAccessGroup);
        }

        // The group denies the call, unless it only observes (AG-33).
        let deny = Reason::ResourceNone;
        let observes = if inherits { org.default_observes } else { store.observes() };
        if !observes {
            return Ok(deny.into());
        }
        let permit = if inherits { Reason::PermitDefaultGroup } else { Reason::PermitGroup };
        Ok(Decision { would_deny: Some(deny), ..permit.into() })
    }
}

/// Step 4: the path must be well formed and match an endpoint.
#[inline(always)]
pub(super) fn matched_target(found: Match) -> Result<Target, Reason> {
    match found {
        Match::Malformed => Err(Reason::PathMalformed),
        Match::Unknown => Err(Reason::EndpointUnknown),
        Match::Endpoint(target) => Ok(target),
    }
}

/// Step 7: the store's access group must grant one of the needed levels in the endpoint's cell.
///
/// The processor can't predict the group or the answer, so this selects values without branching.
#[inline(always)]
fn check_group<const NOTING: bool>(
    org: &OrgRecord,
    check: &Check<'_>,
    store: bucket::Entry<'_>,
    target: Target,
    cell: NonZeroU32,
) -> Result<(Decision, Use), Reason> {
    // A store without a group of its own inherits the org's default.
    let inherits = store.group_plus_one() == 0;
    let group = select_unpredictable(inherits, org.default, store.group_plus_one());
    let Some(slot) = group.checked_sub(1) else { return Err(Reason::NoAccessGroup) };
    let Some(held) = org.held(slot, cell) else { return Err(Reason::NoAccessGroup) };

    // Both possible reasons are computed, and `permits` selects one.
    let permit = select_unpredictable(inherits, Reason::PermitDefaultGroup, Reason::PermitGroup);
    let lacking = if target.needed == Levels::R { Reason::NeedsRead } else { Reason::NeedsWrite };
    let deny = select_unpredictable(held.levels.is_empty(), Reason::ResourceNone, lacking);
    let permits = held.levels.intersects(target.needed);

    if org.is_unusual() && !permits {
        let observes = if inherits { org.default_observes } else { store.observes() };
        let decision = unusual_deny(org, slot, target, deny, observes.then_some(permit));
        return Ok((decision, Use::Untracked));
    }

    let decision = select_unpredictable(permits, permit, deny).into();
    if !NOTING {
        return Ok((decision, Use::Untracked));
    }

    // A permit uses the cell's levels, and the store's allocation unless the group is inherited.
    // For a deny, both sets of marks are empty.
    let levels = held.marked(held.levels & target.needed, inherits);
    let allocation = check.probe.and_then(|probe| probe.allocation(store, permits & !inherits));
    let usage =
        allocation.map_or(Use::Untracked, |allocation| usage_bits::note(levels, allocation));
    Ok((decision, usage))
}

/// Decides a denied call in an org where cells are narrowed or groups observe. The reason may be
/// another one, and an observing group turns the deny into the permit `observing`.
#[cold]
fn unusual_deny(
    org: &OrgRecord,
    slot: u32,
    target: Target,
    deny: Reason,
    observing: Option<Reason>,
) -> Decision {
    let left_out = target.cell.and_then(|cell| org.left_out(slot, cell));
    let deny = match left_out {
        Some(held) if held.intersects(target.needed) => Reason::EndpointExcluded,
        Some(_) if target.needed == Levels::R => Reason::NeedsRead,
        Some(_) => Reason::NeedsWrite,
        None => deny,
    };

    match observing {
        Some(permit) => Decision { would_deny: Some(deny), ..permit.into() },
        None => deny.into(),
    }
}

impl Check<'_> {
    /// Prefetches the store's bucket.
    #[inline(always)]
    pub(crate) fn prefetch(&self) {
        if let Some(probe) = self.probe {
            probe.prefetch();
        }
    }

    /// Prefetches only the head of the store's bucket. For batches, which have the time to fetch
    /// the entry later.
    #[inline(always)]
    pub(crate) fn prefetch_head(&self) {
        if let Some(probe) = self.probe {
            probe.prefetch_head();
        }
    }

    /// Prefetches the store's entry. The bucket's head must have been fetched.
    #[inline(always)]
    pub(crate) fn prefetch_entry(&self) {
        if let Some(probe) = self.probe {
            probe.prefetch_entry();
        }
    }

    /// Matches the endpoint while the store's memory is being fetched.
    #[inline(always)]
    pub(crate) fn match_endpoint(&mut self, request: &Request<'_>) {
        if let Some(org) = self.org {
            self.endpoint = org.matcher.find(request.method(), request.path());
        }
    }

    /// Returns what the call was matched to.
    pub(crate) fn trace(&self) -> Trace {
        self.org.map_or_else(Trace::default, |org| Trace::from_match(&org.matcher, self.endpoint))
    }
}

/// Identifies what a call was matched to. Two calls of one subject with the same trace are
/// permitted by the same grants, as long as the org's endpoints don't change. Blank for other
/// requests, and for calls that match no endpoint.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Trace {
    /// The numbers of the cell, the levels and the routes.
    pub target: u64,
    /// Identifies the matcher that gave these numbers. A new matcher gives other numbers.
    pub numbering: u64,
}

impl Trace {
    #[inline(always)]
    pub fn from_match(matcher: &Matcher, found: Match) -> Self {
        match found {
            Match::Malformed | Match::Unknown => Self::default(),
            Match::Endpoint(target) => {
                let cell = target.cell.map_or(0, NonZeroU32::get);
                let needed = u64::from(target.needed.bits()) << 62;
                Self {
                    target: (u64::from(cell) << 31 | u64::from(target.route)) ^ needed,
                    numbering: matcher.identity(),
                }
            }
        }
    }
}
