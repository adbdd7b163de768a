//! Converts the unlinked copies of a rule into its local limits.

use std::collections::BTreeSet;

use bailiwick_model::access_rule::{AccessRule, RuleTerms};
use bailiwick_model::ceiling::Ceiling;
use bailiwick_model::condition::Decimal;
use bailiwick_model::ids::Tick;
use bailiwick_model::local_limits::{LimitCommand, LocalLimits, copies};
use bailiwick_model::mutation::Mutation;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::Place;
use bailiwick_model::state::OrgState;

use crate::draft::Draft;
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
        let in_force = self.amounts.iter().filter(|(terms, _)| terms.bounds.hold(time));
        let applying = in_force.filter(|(terms, _)| terms.applies_at(self.org, place));
        applying.map(|(_, amount)| *amount).max()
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

    fn has_copy_at(&self, place: &Place) -> bool {
        let mut places = self.copies.iter().flat_map(|copy| &copy.terms.at);
        places.any(|own| own.may_meet(self.org, place))
    }

    /// Pending work stores what to do to a copy, which cannot be told as a change of a limit.
    fn check_not_pending(&self, draft: &Draft<'_>) -> Result<(), Rejection> {
        for work in Pending::all(self.org) {
            let named = match work.mutation() {
                Mutation::Schedule { scheduled, .. } => {
                    targets(draft.state, self.org, &scheduled.mutation)
                }
                mutation => targets(draft.state, self.org, &mutation),
            };
            let is_named =
                |it: &&&AccessRule| named.contains(&AccessRule::object_id(&it.org, &it.id));
            let Some(copy) = self.copies.iter().find(is_named) else { continue };

            let message = format!(
                "`{}` is pending, and changes rule `{}`, an unlinked copy of rule `{}`: wait for \
                 it, or cancel it; if it was to end a limit, then remove that limit, and set it \
                 again with an end",
                work.id(),
                copy.id,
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
        let moments = self.amounts.iter().flat_map(|(terms, _)| terms.bounds.moments());
        let times = BTreeSet::from_iter(moments.filter(|time| *time > now).chain([now]));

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
        let named = self.amounts.iter().flat_map(|(terms, _)| terms.at.iter().chain(&terms.except));
        let named = BTreeSet::from_iter(named);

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
