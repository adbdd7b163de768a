//! Derives ordinary rules from a rule's local limits.
//!
//! Rules only permit. The general rule therefore excepts each place that has a lower limit at any
//! time. Each limit becomes a rule at its place, which excepts the places within or across it while
//! their limits are lower. While no limit covers an excepted place, a rule with the general amount
//! fills it.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;

use super::{LocalLimit, LocalLimits};
use crate::access_rule::{AccessRule, RuleTerms, unused_id};
use crate::ceiling::Ceiling;
use crate::condition::Decimal;
use crate::ids::{ObjectId, RuleId, Tick};
use crate::object::{Meta, Object};
use crate::place::{Bounds, Place};
use crate::scopes::overlap;
use crate::state::{OrgState, State};
use crate::temporary_places::has_time_left;

/// New versions of objects, where `None` removes one.
pub type Rewrites = BTreeMap<ObjectId, Option<Object>>;

/// Returns the objects that must change for a rule to decide by `limits`: the rule, its derived
/// rules and its attachment. Expanding the result changes nothing. New objects get `meta`.
///
/// The error completes a sentence about an invalid rule.
pub fn expand(
    org: &OrgState,
    id: &RuleId,
    mut limits: LocalLimits,
    clock: Tick,
    meta: &Meta,
) -> Result<Rewrites, String> {
    let code = &org.org.org;
    let previous = std::mem::take(&mut limits.derived);
    limits.drop_past(clock);

    let mut rules = Vec::new();
    if let Some(general) = org.rules.get(id.as_str()) {
        let written = limits.written_terms(&general.terms);
        let derived = Expansion::new(org, &written, &limits, clock)?.map(|it| it.derive());
        let Derived { exceptions, terms } = derived.transpose()?.unwrap_or_default();

        rules = assign_ids(org, id, &previous, terms)?;
        limits.derived = rules.iter().map(|(id, _)| id.clone()).collect();

        let except = written.except.iter().chain(&exceptions).cloned().sorted().collect();
        rules.push((id.clone(), RuleTerms { except, ..written }));
        limits.exceptions = exceptions;
    } else {
        limits = LocalLimits::default();
    }

    let unused = previous.difference(&limits.derived).filter(|unused| *unused != id);
    let mut rewrites: Rewrites = unused.map(|it| (AccessRule::object_id(code, it), None)).collect();
    for (id, terms) in rules {
        if org.rules.get(id.as_str()).is_none_or(|stored| stored.terms != terms) {
            let rule =
                Object::from(AccessRule { org: code.clone(), id, terms, meta: meta.clone() });
            rewrites.insert(rule.id(), Some(rule));
        }
    }

    let limits = Some(limits).filter(|it| !it.limits.is_empty());
    if limits.as_ref() != org.local_limits(id) {
        let attachment = limits.map(|it| it.into_stored(code, id, meta.clone()));
        rewrites.insert(LocalLimits::object_id(code, id), attachment);
    }
    Ok(rewrites)
}

impl State {
    /// Applies the result of [`expand`].
    pub fn rewrite(&mut self, rewrites: &Rewrites) {
        for (id, object) in rewrites {
            match object {
                Some(object) => self.put(object),
                None => self.remove(id),
            }
        }
    }
}

/// A rule as it was written, with its limits.
struct Expansion<'a> {
    org: &'a OrgState,
    written: &'a RuleTerms,
    ceiling: Ceiling,
    limits: &'a LocalLimits,
    clock: Tick,
}

#[derive(Default)]
struct Derived {
    /// The further exceptions of the general rule.
    exceptions: BTreeSet<Place>,
    /// By place, and then by time.
    terms: Vec<RuleTerms>,
}

/// What a place's derived rule permits for a while.
#[derive(PartialEq)]
struct Permit {
    amount: Decimal,
    except: BTreeSet<Place>,
}

impl<'a> Expansion<'a> {
    /// Returns `None` if there are no limits.
    fn new(
        org: &'a OrgState,
        written: &'a RuleTerms,
        limits: &'a LocalLimits,
        clock: Tick,
    ) -> Result<Option<Self>, String> {
        if limits.limits.is_empty() {
            return Ok(None);
        }

        let ceiling = Ceiling::of(&written.tests).ok_or(
            "local limits need a rule with a single highest amount, such as `resource.amount in \
             0..50`: change that amount instead of adding or removing one, or remove the limits \
             first",
        )?;
        Ok(Some(Self { org, written, ceiling, limits, clock }))
    }

    fn derive(&self) -> Result<Derived, String> {
        let places = self.limits.places();
        places.iter().try_for_each(|place| self.check_place(place))?;
        self.check_crossings()?;

        let lower = self.limits.limits.iter().filter(|limit| limit.amount < self.ceiling.amount);
        let exceptions: BTreeSet<Place> = lower.map(|limit| limit.place.clone()).collect();

        let mut terms = Vec::new();
        for place in places {
            for (bounds, permit) in self.periods_at(place, exceptions.contains(place)) {
                terms.push(self.derived_terms(place, bounds, permit)?);
            }
        }
        Ok(Derived { exceptions, terms })
    }

    fn check_place(&self, place: &Place) -> Result<(), String> {
        if *place == Place::Org {
            let fault = "`org` cannot have a local limit: change the rule's own amount instead, \
                         which can be scheduled";
            return Err(fault.to_owned());
        }
        if !place.is_known(self.org) {
            return Err(format!("it has a limit at `{place}`, which does not exist"));
        }
        if !self.written.applies_at(self.org, place) {
            return Err(format!(
                "it would have a limit at {place}, but does not apply in all of {place}: keep the \
                 place within the rule's places and outside its exceptions, or remove the limit \
                 first"
            ));
        }
        Ok(())
    }

    /// A rule that excepts a zone also excepts the zones within it. It then cannot give its amount
    /// to the stores of an inner zone whose own limit is higher. The same holds for concepts.
    fn check_crossings(&self) -> Result<(), String> {
        let areas = self.limits.filtered(|limit| !matches!(limit.place, Place::Store(_)));
        let times = areas.moments().into_iter().filter(|time| *time > self.clock);

        for time in times.chain([self.clock]) {
            let in_force = Vec::from_iter(areas.in_force(time).into_values());
            let (zones, concepts): (Vec<_>, Vec<_>) = (in_force.iter())
                .map(|&limit| (limit, self.lowest_around(limit, &in_force)))
                .partition(|(limit, _)| matches!(limit.place, Place::Zone(_)));

            for (&(zone, around_zone), &(concept, around_concept)) in
                zones.iter().cartesian_product(&concepts)
            {
                // The lower of the two rules applies, unless it excepts a place around the other.
                if zone.amount > around_concept && concept.amount > around_zone {
                    return Err(format!(
                        "the limits of {zone} and {concept} cannot be combined, because one of \
                         them lies within a place with a limit below both: omit one of them, and \
                         give its stores their own limits instead"
                    ));
                }
            }
        }
        Ok(())
    }

    /// The lowest amount of a limit, and of those at the places around its own.
    fn lowest_around(&self, limit: &LocalLimit, all: &[&LocalLimit]) -> Decimal {
        let around = all.iter().filter(|other| other.place.covers(self.org, &limit.place));
        around.map(|other| other.amount).fold(limit.amount, Decimal::min)
    }

    /// The periods in which a place needs a rule. A new one starts whenever the permit changes.
    fn periods_at(&self, place: &Place, is_excepted: bool) -> Vec<(Bounds, Permit)> {
        let related = self.limits.filtered(|limit| limit.place.may_meet(self.org, place));
        let starts = [None].into_iter().chain(related.moments().into_iter().map(Some));
        let permit_from = |start: Option<Tick>| {
            self.permit_at(place, is_excepted, &related.in_force(start.unwrap_or_default()))
        };

        let mut permits = (starts.map(|start| (start, permit_from(start))))
            .dedup_by(|(_, earlier), (_, later)| earlier == later)
            .peekable();
        let mut periods = Vec::new();
        while let Some((not_before, permit)) = permits.next() {
            let not_after = permits.peek().and_then(|(next, _)| *next);
            let bounds = overlap(self.written.bounds, Bounds { not_before, not_after });
            periods.extend(bounds.filter(|it| has_time_left(*it, self.clock)).zip(permit));
        }
        periods
    }

    /// `related` are the limits in force at the places around, within and across this one.
    fn permit_at(
        &self,
        place: &Place,
        is_excepted: bool,
        related: &BTreeMap<&Place, &LocalLimit>,
    ) -> Option<Permit> {
        let is_around = |other: &Place| other.covers(self.org, place);
        let needs_filling = is_excepted && !related.keys().any(|other| is_around(other));
        let own = related.get(place).map(|limit| limit.amount);
        let amount = own.or(needs_filling.then_some(self.ceiling.amount))?;

        let lower = related.values().filter(|it| it.amount < amount && !is_around(&it.place));
        Some(Permit { amount, except: lower.map(|limit| limit.place.clone()).collect() })
    }

    fn derived_terms(
        &self,
        place: &Place,
        bounds: Bounds,
        Permit { amount, mut except }: Permit,
    ) -> Result<RuleTerms, String> {
        let tests = (self.ceiling.tests_up_to(amount))
            .map_err(|fault| format!("its limit of {amount} at {place} is too low: {fault}"))?;
        except
            .extend(self.written.except.iter().filter(|it| it.may_meet(self.org, place)).cloned());

        Ok(RuleTerms {
            group: self.written.group.clone(),
            allow: self.written.allow.clone(),
            tests,
            at: vec![place.clone()],
            except: except.into_iter().collect(),
            bounds,
        })
    }
}

/// Gives each place's rules the IDs that its earlier ones had, and new IDs to the rest.
fn assign_ids(
    org: &OrgState,
    general: &RuleId,
    previous: &BTreeSet<RuleId>,
    derived: Vec<RuleTerms>,
) -> Result<Vec<(RuleId, RuleTerms)>, String> {
    let earlier = previous.iter().filter(|id| *id != general);
    let earlier = earlier.filter_map(|id| org.rules.get(id.as_str()));
    let latest_first = earlier.sorted_by_key(|rule| rule.terms.bounds).rev();
    let mut reusable = latest_first.into_group_map_by(|rule| rule.terms.at.first());

    let mut rules: Vec<(RuleId, RuleTerms)> = Vec::new();
    for terms in &derived {
        let place = terms.at.first();
        let id = match reusable.get_mut(&place).and_then(Vec::pop) {
            Some(earlier) => earlier.id.clone(),
            None => {
                let is_taken = |id: &RuleId| {
                    org.rules.get(id.as_str()).is_some() || rules.iter().any(|(own, _)| own == id)
                };
                unused_id(&format!("{general} {}", place.map_or("", Place::code)), is_taken)
                    .ok_or("its ID needs an ASCII letter or digit")?
            }
        };
        rules.push((id, terms.clone()));
    }
    Ok(rules)
}
