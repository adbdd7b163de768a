//! Converts the unlinked copies of a rule into its local limits: in the upgrade to cluster version
//! 6, and whenever the rule gets a limit.

use std::collections::BTreeSet;

use bailiwick_model::access_rule::{AccessRule, Amendment, RuleCommand, RuleTerms};
use bailiwick_model::ceiling::Ceiling;
use bailiwick_model::command::Actor;
use bailiwick_model::condition::Decimal;
use bailiwick_model::ids::Tick;
use bailiwick_model::local_limits::{LimitCommand, LocalLimits, copies};
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::AttachmentValue;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::Place;
use bailiwick_model::state::OrgState;

use crate::draft::Draft;
use crate::invariants;
use crate::objects::list_items;
use crate::workflow::deferred::{Pending, targets};

/// A rule with its copies and its derived rules.
pub(super) struct Family<'a> {
    org: &'a OrgState,
    /// As it was written.
    general: &'a AccessRule,
    copies: Vec<&'a AccessRule>,
    /// All of the rules as they are stored, with their highest amounts.
    amounts: Vec<(&'a RuleTerms, Decimal)>,
}

/// Converts the copies of a rule, which is given as it was written. Returns `None` if there are
/// none, or if the conversion would change a decision or void pending work.
pub(crate) fn convert_exactly(draft: &mut Draft<'_>, general: &AccessRule) -> Option<()> {
    let before = draft.state;
    let now = draft.later(0);
    let org = before.orgs.get(&general.org)?;
    let family = Family::new(org, general, now);
    if family.copies.is_empty() || copies::original_of(org, general, now).is_some() {
        return None;
    }
    family.check_not_pending(draft).ok()?;

    let target = AccessRule::object_id(&general.org, &general.id);
    draft.attach(&general.org, target, AttachmentValue::Limits(family.limits()));
    super::follow(draft, &Actor::System).ok()?;

    let mut after = before.clone();
    draft.changes().iter().for_each(|change| after.apply(change));
    invariants::check(before, &after, draft.changes()).ok()?;

    let org = after.orgs.get(&general.org)?;
    let converted = org.written_rule(&general.id)?;
    family.decides_like(&Family::new(org, &converted, now), now).then_some(())
}

/// Returns the limits of a rule, including those that its copies stand for. The copies become
/// derived rules, and so keep their IDs. Copies that cannot be converted stay, unless they concern
/// the place whose limit is about to change.
pub(super) fn convert_copies(
    draft: &mut Draft<'_>,
    org: &OrgState,
    general: &AccessRule,
    command: &LimitCommand,
) -> Result<LocalLimits, Rejection> {
    let now = draft.later(0);
    let stored = org.local_limits(&general.id).cloned().unwrap_or_default();
    if copies::copies_of(org, general, now).is_empty() {
        return Ok(stored);
    }

    let family = Family::new(org, general, now);
    let limits = family.limits();
    family.check_not_pending(draft)?;

    let id = &general.id;
    let copies = list_items(family.copies.iter().map(|copy| &copy.id));
    match family.check_same_amounts(&limits, command, now) {
        Ok(()) => {
            draft.warn(format!(
                "these unlinked copies become local limits of rule `{id}`, so a policy file must \
                 list them under `limits` instead of `rules`: {copies}"
            ));
            Ok(limits)
        }
        Err(refusal) if family.has_copy_at(command.place()) => Err(refusal),
        Err(_elsewhere) => {
            draft.warn(format!(
                "these copies of rule `{id}` stay unlinked, because converting them would change \
                 a store's amount: {copies}"
            ));
            Ok(stored)
        }
    }
}

impl<'a> Family<'a> {
    pub fn new(org: &'a OrgState, general: &'a AccessRule, now: Tick) -> Self {
        let copies = copies::copies_of(org, general, now);

        let derived = org.local_limits(&general.id).into_iter().flat_map(|all| &all.derived);
        let ids = derived.chain([&general.id]).chain(copies.iter().map(|copy| &copy.id));
        let terms = ids.filter_map(|id| org.rules.get(id.as_str())).map(|rule| &rule.terms);
        let amounts = terms.filter_map(|it| Some((it, Ceiling::of(&it.tests)?.amount))).collect();

        Self { org, general, copies, amounts }
    }

    /// The highest amount that the stored rules permit in all of a place.
    pub fn amount_at(&self, place: &Place, time: Tick) -> Option<Decimal> {
        self.highest(time, |terms| terms.applies_at(self.org, place))
    }

    /// The rule's limits, if its copies were converted.
    pub fn limits(&self) -> LocalLimits {
        let general = &self.general.terms;
        let mut all = self.org.local_limits(&self.general.id).cloned().unwrap_or_default();
        for AccessRule { id, terms, .. } in &self.copies {
            all.limits.extend(copies::limits_of(terms, general));
            all.derived.insert(id.clone());
            all.exceptions
                .extend(terms.at.iter().filter(|it| general.except.contains(it)).cloned());
        }
        all
    }

    fn highest(&self, time: Tick, applies: impl Fn(&RuleTerms) -> bool) -> Option<Decimal> {
        let applying = self.amounts.iter().filter(|(it, _)| it.bounds.hold(time) && applies(it));
        applying.map(|(_, amount)| *amount).max()
    }

    /// The highest amount of a request at a place. A rule with exceptions permits only at stores.
    fn permitted_at(&self, place: &Place, time: Tick) -> Option<Decimal> {
        let is_store = matches!(place, Place::Store(_));
        self.highest(time, |it| {
            it.applies_at(self.org, place) && (is_store || it.except.is_empty())
        })
    }

    /// Whether both permit the same amounts from now on, also at the stores that a place gets later.
    fn decides_like(&self, other: &Family<'_>, now: Tick) -> bool {
        let named = self.named_places().into_iter().cloned();
        let places = BTreeSet::from_iter(named.chain(self.distinct_stores()).chain([Place::Org]));

        self.times(now).union(&other.times(now)).all(|&time| {
            places.iter().all(|place| {
                self.amount_at(place, time) == other.amount_at(place, time)
                    && self.permitted_at(place, time) == other.permitted_at(place, time)
            })
        })
    }

    /// Now, and each later time at which one of the rules starts or ends.
    fn times(&self, now: Tick) -> BTreeSet<Tick> {
        let moments = self.amounts.iter().flat_map(|(terms, _)| terms.bounds.moments());
        moments.filter(|time| *time > now).chain([now]).collect()
    }

    fn named_places(&self) -> BTreeSet<&Place> {
        self.amounts.iter().flat_map(|(terms, _)| terms.at.iter().chain(&terms.except)).collect()
    }

    fn has_copy_at(&self, place: &Place) -> bool {
        let mut places = self.copies.iter().flat_map(|copy| &copy.terms.at);
        places.any(|own| own.may_meet(self.org, place))
    }

    /// Pending work stores what to do to a copy, or to the exceptions that make room for one. That
    /// cannot be told as a change of a limit.
    fn check_not_pending(&self, draft: &Draft<'_>) -> Result<(), Rejection> {
        for work in Pending::all(self.org) {
            let mutation = match work.mutation() {
                Mutation::Schedule { scheduled, .. } => *scheduled.mutation,
                mutation => mutation,
            };
            let named = targets(draft.state, self.org, &mutation);
            let general = may_list_exceptions(&mutation).then_some(self.general);

            let mut rules = self.copies.iter().copied().chain(general);
            let is_named =
                |it: &&AccessRule| named.contains(&AccessRule::object_id(&it.org, &it.id));
            let Some(rule) = rules.find(is_named) else { continue };

            let message = format!(
                "`{}` is pending, and changes rule `{}`, so the unlinked copies of rule `{}` cannot \
                 be converted: wait for it, or cancel it; if it was to end a limit, then remove \
                 that limit, and set it again with an end",
                work.id(),
                rule.id,
                self.general.id
            );
            return Err(Rejection::new(RejectionCode::LimitUnlinked, message));
        }
        Ok(())
    }

    /// Among copies the highest amount wins, and among limits the nearest place's. An amount may
    /// change only where the command's own limit wins, and the store has one at all.
    fn check_same_amounts(
        &self,
        limits: &LocalLimits,
        command: &LimitCommand,
        now: Tick,
    ) -> Result<(), Rejection> {
        let written = limits.written_terms(&self.general.terms);
        let times = self.times(now);

        let mut commanded = limits.clone();
        commanded.apply(command, now);
        let is_asked = |store: &Place, time| {
            let winner = commanded.winner(self.org, store, time).cloned();
            winner.map(LimitCommand::Set).as_ref() == Some(command)
        };

        for store in self.distinct_stores() {
            for &time in &times {
                let present = self.amount_at(&store, time);
                let converted = limits.amount_at(self.org, &written, &store, time);
                if present != converted && (present.is_none() || !is_asked(&store, time)) {
                    return Err(self.would_change(&store, [present, converted]));
                }
            }
        }
        Ok(())
    }

    /// The stores that the rules name, and one other for each pair of a zone and a concept.
    fn distinct_stores(&self) -> Vec<Place> {
        let named = self.named_places();

        let mut seen = BTreeSet::new();
        let mut stores = Vec::new();
        for store in self.org.stores.values() {
            let place = Place::Store(store.code.clone());
            if named.contains(&place) || seen.insert((&store.zone, &store.concept)) {
                stores.push(place);
            }
        }
        stores
    }

    fn would_change(&self, store: &Place, amounts: [Option<Decimal>; 2]) -> Rejection {
        let [present, converted] =
            amounts.map(|amount| amount.map_or("nothing".to_owned(), |it| it.to_string()));
        let there = |copy: &&&AccessRule| copy.terms.reach().covers(self.org, store);

        let message = format!(
            "the unlinked copies of rule `{}` must become local limits first, which would change \
             the amount at {store} from {present} to {converted}: give these copies the intended \
             amount, or remove them: {}",
            self.general.id,
            list_items(self.copies.iter().filter(there).map(|copy| &copy.id))
        );
        Rejection::new(RejectionCode::LimitUnlinked, message)
    }
}

fn may_list_exceptions(mutation: &Mutation) -> bool {
    let Mutation::Rule { request, .. } = mutation else { return true };
    match request {
        RuleCommand::Set(_) | RuleCommand::Create(_) => true,
        RuleCommand::Edit(edit) | RuleCommand::Amend(Amendment { edit, .. }) => {
            edit.except.is_some()
        }
        RuleCommand::Limit(_) | RuleCommand::Remove => false,
    }
}
