//! Local limits, which give places their own highest amount under a rule (AC-30).
//!
//! No decision reads them. `expansion` derives ordinary rules from them, which planning stores in
//! the same commit, and `written` hides those rules from people again. `copies` finds the unlinked
//! rules that stood for local limits at cluster version 4.

pub mod copies;
mod expansion;
mod written;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use itertools::Itertools;
use serde::{Deserialize, Serialize};

pub use self::expansion::{Rewrites, expand};
pub use self::written::{Derivation, written_changes};
use crate::access_rule::{AccessRule, RuleTerms};
use crate::ceiling::Ceiling;
use crate::condition::Decimal;
use crate::ids::{ObjectId, OrgCode, RuleId, Tick};
use crate::moment::moment;
use crate::object::{Attachment, AttachmentKind, AttachmentValue, Meta, Object};
use crate::place::{Bounds, Place, cover};
use crate::state::OrgState;

/// The attachment of a rule that has local limits. The JSON form is stored.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LocalLimits {
    /// What was asked for.
    pub limits: BTreeSet<LocalLimit>,
    /// The rules that planning has derived from the limits.
    pub derived: BTreeSet<RuleId>,
    /// The exceptions that planning has added to the rule itself.
    pub exceptions: BTreeSet<Place>,
}

/// One place's highest amount. It is temporary if it has an end, and otherwise lasting.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LocalLimit {
    pub place: Place,
    pub bounds: Bounds,
    pub amount: Decimal,
}

/// A requested change of one place's limits. A proposal stores the JSON form.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum LimitCommand {
    Set(LocalLimit),
    /// Removes the place's limits that have the given start and end, or all if neither is given.
    Remove {
        place: Place,
        bounds: Bounds,
    },
}

impl LocalLimits {
    /// Limits from which nothing is derived yet.
    pub fn new(limits: impl IntoIterator<Item = LocalLimit>) -> Self {
        Self { limits: limits.into_iter().collect(), ..Self::default() }
    }

    /// The ID under which a rule's limits are stored.
    pub fn object_id(org: &OrgCode, rule: &RuleId) -> ObjectId {
        AttachmentKind::Limits.id(org, &AccessRule::object_id(org, rule))
    }

    pub fn into_stored(self, org: &OrgCode, rule: &RuleId, meta: Meta) -> Object {
        let target = AccessRule::object_id(org, rule);
        Attachment { org: org.clone(), target, value: AttachmentValue::Limits(self), meta }.into()
    }

    /// The places that have a limit at any time.
    pub fn places(&self) -> BTreeSet<&Place> {
        self.limits.iter().map(|limit| &limit.place).collect()
    }

    pub fn apply(&mut self, command: &LimitCommand, now: Tick) {
        match command {
            LimitCommand::Set(new) => {
                self.limits.retain(|old| !new.replaces(old, now));
                self.limits.insert(new.clone());
            }
            LimitCommand::Remove { place, bounds } => {
                self.limits.retain(|old| old.place != *place || !old.bounds.has_times(*bounds));
            }
        }
    }

    /// Drops the limits that have expired, or that a later lasting one has replaced.
    pub fn drop_past(&mut self, clock: Tick) {
        self.limits.retain(|limit| limit.bounds.not_after.is_none_or(|end| clock < end));

        let lasting = self.filtered(|limit| !limit.is_temporary());
        let current = lasting.in_force(clock);
        self.limits.retain(|limit| {
            limit.is_temporary()
                || !limit.bounds.hold(clock)
                || current.get(&limit.place) == Some(&limit)
        });
    }

    /// The limits that remain at a time, without the starts that have passed. A stored start takes
    /// effect only with a tick, and the place would have no limit until then.
    pub fn as_of(&self, now: Tick) -> Self {
        let mut remaining = self.filtered(|_| true);
        remaining.drop_past(now);

        let started = remaining.limits.into_iter().map(|limit| limit.as_of(now)).sorted();
        Self::new(started.dedup_by(|a, b| (&a.place, a.bounds) == (&b.place, b.bounds)))
    }

    /// Each place's own limit at a time.
    pub fn in_force(&self, time: Tick) -> BTreeMap<&Place, &LocalLimit> {
        let mut all = BTreeMap::new();
        for limit in self.limits.iter().filter(|limit| limit.bounds.hold(time)) {
            let own = all.entry(&limit.place).or_insert(limit);
            if limit.rank() < own.rank() {
                *own = limit;
            }
        }
        all
    }

    /// The limit that applies at a place: its own, or else that of the nearest zone or concept,
    /// whichever is lower.
    pub fn winner(&self, org: &OrgState, place: &Place, time: Tick) -> Option<&LocalLimit> {
        let in_force = self.in_force(time);
        if let Some(own) = in_force.get(place) {
            return Some(own);
        }

        let around =
            Vec::from_iter(in_force.into_values().filter(|it| it.place.covers(org, place)));
        let is_nearest = |limit: &&LocalLimit| {
            around.iter().all(|other| other == limit || !limit.place.covers(org, &other.place))
        };
        around.iter().copied().filter(is_nearest).min_by_key(|limit| limit.amount)
    }

    /// The highest amount that a rule with these limits permits at a place, if it applies there.
    pub fn amount_at(
        &self,
        org: &OrgState,
        written: &RuleTerms,
        place: &Place,
        time: Tick,
    ) -> Option<Decimal> {
        if !written.bounds.hold(time) || !written.applies_at(org, place) {
            return None;
        }

        match self.winner(org, place, time) {
            Some(limit) => Some(limit.amount),
            None => Ceiling::of(&written.tests).map(|ceiling| ceiling.amount),
        }
    }

    /// The times at which a limit starts or ends.
    pub fn moments(&self) -> BTreeSet<Tick> {
        self.limits.iter().flat_map(|limit| limit.bounds.moments()).collect()
    }

    /// Some of the limits, without what is derived from them.
    pub fn filtered(&self, is_kept: impl Fn(&LocalLimit) -> bool) -> Self {
        Self::new(self.limits.iter().filter(|limit| is_kept(limit)).cloned())
    }
}

impl LocalLimit {
    pub fn is_temporary(&self) -> bool {
        self.bounds.not_after.is_some()
    }

    /// The first time at which the limit holds, from `now` on.
    pub fn start(&self, now: Tick) -> Tick {
        self.bounds.not_before.map_or(now, |start| start.max(now))
    }

    /// The limit without a start that has passed.
    pub fn as_of(&self, now: Tick) -> Self {
        let not_before = self.bounds.not_before.filter(|start| *start > now);
        Self { bounds: Bounds { not_before, ..self.bounds }, ..self.clone() }
    }

    /// The period after a blank; nothing if the limit always holds.
    pub fn period(&self) -> String {
        let from = self.bounds.not_before.map(|start| format!(" from {}", moment(start)));
        let until = self.bounds.not_after.map(|end| format!(" until {}", moment(end)));
        from.into_iter().chain(until).collect()
    }

    /// Of one place's limits, the one with the lowest rank wins: the lowest temporary one, or else
    /// the lasting one that started last.
    fn rank(&self) -> impl Ord + use<> {
        let lasting_since = (!self.is_temporary()).then_some(Reverse(self.bounds.not_before));
        (lasting_since, self.amount)
    }

    /// A limit replaces one with the same place and period. A lasting one that starts now also ends
    /// the higher ones that are running.
    fn replaces(&self, old: &Self, now: Tick) -> bool {
        let starts_with_it = self.place == old.place && self.start(now) == old.start(now);
        let ends_higher = !self.is_temporary() && self.bounds.hold(now) && old.amount > self.amount;

        starts_with_it && (self.bounds.not_after == old.bounds.not_after || ends_higher)
    }
}

impl Bounds {
    /// Whether the period has each of the given times. People see and type whole seconds.
    pub fn has_times(self, given: Self) -> bool {
        let matches = |given: Option<Tick>, own: Option<Tick>| {
            given.is_none() || given.map(moment) == own.map(moment)
        };
        matches(given.not_before, self.not_before) && matches(given.not_after, self.not_after)
    }
}

/// Such as `20 at store:york until 2027-03-01T00:00:00Z`.
impl fmt::Display for LocalLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}{}", self.amount, self.place, self.period())
    }
}

impl LimitCommand {
    pub fn place(&self) -> &Place {
        match self {
            Self::Set(LocalLimit { place, .. }) | Self::Remove { place, .. } => place,
        }
    }
}

impl RuleTerms {
    /// Whether a place lies within the rule's places, and in none of its exceptions.
    pub fn applies_at(&self, org: &OrgState, place: &Place) -> bool {
        (self.at.is_empty() || cover(&self.at, org, place)) && !cover(&self.except, org, place)
    }
}
