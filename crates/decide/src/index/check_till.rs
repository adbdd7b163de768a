//! Checks of endpoint calls by stores and tills. This is the hot path: it touches few cache lines,
//! and writes only for a grant or an endpoint that is used for the first time in a while.

use std::hint::select_unpredictable;
use std::num::NonZeroU32;

use bailiwick_model::access::Levels;
use bailiwick_model::ids::StoreCode;
use bailiwick_model::request::{Ask, Decision, Reason, Request, Subject, Verdict};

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
    pub(crate) endpoint: Match,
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
            return Ok((self.without_resource(org, check, target)?, Use::Untracked));
        };

        // Steps 6 and 7: the store and the till, then the store's access group.
        let store = self.active_store(check)?;
        let (decision, usage) = check_group::<NOTING>(org, check, store, target, cell)?;
        if store.has_trial() | org.default_trial.is_some() {
            return Ok((with_trial(org, store, target, decision), usage));
        }
        Ok((decision, usage))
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
        target: Target,
    ) -> Result<Decision, Reason> {
        let route = org.route(target.route).ok_or(Reason::EndpointUnmapped)?;
        if route.open {
            return Err(Reason::PermitOpen);
        }
        if route.closed {
            return Err(Reason::EndpointUnmapped);
        }

        let store = self.active_store(check)?;
        let inherits = store.group_plus_one() == 0;
        let group = if inherits { org.default } else { store.group_plus_one() };
        let slot = group.checked_sub(1).ok_or(Reason::NoAccessGroup)?;
        Ok(with_trial(org, store, target, unusual_deny(org, store, slot, target)))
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
        return Ok((unusual_deny(org, store, slot, target), Use::Untracked));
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

/// Decides a call that the store's group does not permit, with the exact reason for a narrowed
/// cell. A group that only observes turns the deny into a permit (AG-33).
#[cold]
fn unusual_deny(org: &OrgRecord, store: bucket::Entry<'_>, slot: u32, target: Target) -> Decision {
    let deny = org.group_reason(slot, target);
    let (observes, permit) = match store.group_plus_one() {
        0 => (org.default_observes, Reason::PermitDefaultGroup),
        _own => (store.observes(), Reason::PermitGroup),
    };

    if observes && deny != Reason::NoAccessGroup {
        Decision { would_deny: Some(deny), ..permit.into() }
    } else {
        deny.into()
    }
}

/// Marks a permit that the store's trial would deny: its own trial, or else the default's if the
/// store inherits (AG-33).
#[cold]
fn with_trial(
    org: &OrgRecord,
    store: bucket::Entry<'_>,
    target: Target,
    decision: Decision,
) -> Decision {
    let inherited = org.default_trial.filter(|_| store.group_plus_one() == 0);
    let trial = store.trial().or(inherited).filter(|_| decision.verdict() == Verdict::Permit);

    match trial.map(|slot| org.group_reason(slot, target)) {
        None | Some(Reason::NoAccessGroup) => decision,
        Some(Reason::PermitGroup) => Decision { would_deny: None, ..decision },
        Some(deny) => Decision { would_deny: Some(deny), ..decision },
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

    /// Returns the key under which the store's calls are recorded.
    #[inline(always)]
    pub(crate) fn caller_key(&self) -> u64 {
        self.probe.map_or(0, Probe::hash) ^ self.org.map_or(0, |org| org.endpoints.fingerprint)
    }

    /// Returns the store's code, if the store exists.
    pub(super) fn known_store(&self) -> Option<StoreCode> {
        let is_known = self.probe?.find(self.key)?.is_known();
        std::str::from_utf8(self.key.store).ok().filter(|_| is_known)?.parse().ok()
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
