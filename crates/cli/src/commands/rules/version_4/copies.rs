//! Works out the changes of rules that give a user group another highest amount at one place.
//!
//! Rules only permit. A higher amount takes a rule for the place, and a lower one must also remove
//! the place from each rule that permits more.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::Command;
use bailiwick_policy::condition::Decimal;
use bailiwick_policy::ids::{OrgCode, RuleId, Tick};
use bailiwick_policy::model::access_rule::{
    AccessRule, RuleCommand, RuleEdit, RuleTerms, unused_id,
};
use bailiwick_policy::model::ceiling::Ceiling;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::report::actions::{ActionMatrix, ActionRight, LimitPlace};
use bailiwick_policy::scopes::tighter;

use crate::output::limit_table::{self, applies_at, find_place, granted_at};

/// A user group's limit, and the place at which it is to differ.
pub(super) struct Selection<'a> {
    pub group: &'a str,
    pub right: &'a ActionRight,
    pub place: &'a LimitPlace,
}

pub(super) struct AmountChange {
    /// The highest amount that applies at the place now.
    pub before: Option<Decimal>,
    pub rules: Vec<(RuleId, RuleCommand)>,
}

/// Plans the change.
pub(super) fn plan(
    matrix: &ActionMatrix,
    selection: &Selection<'_>,
    amount: Decimal,
) -> Result<AmountChange, String> {
    let Selection { group, right, place, .. } = selection;
    let ceiling = limit_table::ceiling(right).ok_or("this limit has no highest amount")?;
    let tests = ceiling.tests_up_to(amount)?;
    let variants = find_variants(matrix, selection, &ceiling);
    let applying = Vec::from_iter(variants.iter().filter(|(it, _)| applies_at(it, place)));

    let before = applying.iter().map(|(_, own)| *own).max();
    if before == Some(amount) {
        return Err(format!("the limit is already {amount}"));
    }

    let mut rules = Vec::new();
    let mut has_own_rule = false;
    for (variant, own_amount) in applying {
        if let Some(id) = &variant.rule
            && variant.at == std::slice::from_ref(&place.place)
        {
            let edit = RuleEdit { tests: Some(tests.clone()), ..RuleEdit::default() };
            rules.push((id.clone(), RuleCommand::Edit(edit)));
            has_own_rule |= variant.bounds.not_after == right.bounds.not_after;
        } else if *own_amount > amount {
            rules.push(withdraw(variant, place)?);
        }
    }

    if !has_own_rule {
        let terms = RuleTerms {
            group: (*group).into(),
            allow: right.rule_action(),
            tests,
            at: vec![place.place.clone()],
            except: inherited_exceptions(matrix, selection, &variants),
            bounds: Bounds { not_before: None, ..right.bounds },
        };
        rules.push((local_id(matrix, selection)?, RuleCommand::Create(terms)));
    }
    Ok(AmountChange { before, rules })
}

/// Excepts the place from the higher limits of wider places that start later, which the matrix omits.
pub(super) fn except_from_later(
    all: &[Arc<AccessRule>],
    Selection { group, right, place }: &Selection<'_>,
    amount: Decimal,
    now: Tick,
) -> Vec<(RuleId, RuleCommand)> {
    let Some(ceiling) = limit_table::ceiling(right) else { return Vec::new() };

    let would_override = |terms: &RuleTerms| {
        let own = Ceiling::of(&terms.tests);
        let is_wider = terms.at.is_empty()
            || (place.is_in(&terms.at) && terms.at != std::slice::from_ref(&place.place));

        terms.bounds.not_before.is_some_and(|start| now < start)
            && (terms.group.as_str(), &terms.allow) == (*group, &right.rule_action())
            && is_wider
            && !place.is_in(&terms.except)
            && own.is_some_and(|own| own.is_variant_of(&ceiling) && own.amount > amount)
    };

    let later = all.iter().filter(|rule| would_override(&rule.terms));
    later.map(|rule| (rule.id.clone(), except_place(&rule.terms.except, place))).collect()
}

/// Plans a higher amount for a period: one more rule, which leaves the others as they are.
pub(super) fn raise_during(
    matrix: &ActionMatrix,
    selection: &Selection<'_>,
    amount: Decimal,
    period: Bounds,
) -> Result<(RuleId, RuleCommand), String> {
    let Selection { group, right, place } = selection;
    let ceiling = limit_table::ceiling(right).ok_or("this limit has no highest amount")?;
    let variants = find_variants(matrix, selection, &ceiling);

    let terms = RuleTerms {
        group: (*group).into(),
        allow: right.rule_action(),
        tests: ceiling.tests_up_to(amount)?,
        at: vec![place.place.clone()],
        except: inherited_exceptions(matrix, selection, &variants),
        bounds: tighter(period, Bounds { not_before: None, ..right.bounds }),
    };
    Ok((local_id(matrix, selection)?, RuleCommand::Create(terms)))
}

/// The commands that take back those of [`plan`]. `before` are the rules that it changes.
pub(super) fn reverse(
    commands: &[(RuleId, RuleCommand)],
    before: &[Arc<AccessRule>],
) -> Vec<(RuleId, RuleCommand)> {
    let reverse_one = |id: &RuleId, command: &RuleCommand| {
        let old = before.iter().find(|rule| rule.id == *id).map(|rule| rule.terms.clone());
        let (RuleCommand::Edit(edit), Some(old)) = (command, old) else {
            return RuleCommand::Remove;
        };

        RuleCommand::Edit(RuleEdit {
            tests: edit.tests.as_ref().map(|_| old.tests),
            except: edit.except.as_ref().map(|_| old.except),
            ..RuleEdit::default()
        })
    };

    commands.iter().map(|(id, command)| (id.clone(), reverse_one(id, command))).collect()
}

/// The edits that let wider limits apply again where a rule is removed. `None` if none excepts it.
fn restore(local: &AccessRule, all: &[Arc<AccessRule>]) -> Option<Vec<(RuleId, RuleCommand)>> {
    let ceiling = Ceiling::of(&local.terms.tests)?;
    let is_variant = |other: &&Arc<AccessRule>| {
        other.id != local.id
            && Ceiling::of(&other.terms.tests).is_some_and(|own| own.is_variant_of(&ceiling))
    };
    let variants = Vec::from_iter(all.iter().filter(is_variant));

    // A place that has another lasting limit of its own keeps its exception.
    let is_kept = |place: &Place| {
        let mut lasting = variants.iter().filter(|it| it.terms.bounds.not_after.is_none());
        lasting.any(|it| it.terms.at == std::slice::from_ref(place))
    };
    let freed = Vec::from_iter(local.terms.at.iter().filter(|place| !is_kept(place)));

    let mut rules = Vec::new();
    for wider in &variants {
        let mut except = wider.terms.except.clone();
        except.retain(|place| !freed.contains(&place));
        if except.len() == wider.terms.except.len() {
            continue;
        }

        // The parts of the place that have lower limits must not get the wider one.
        except.extend(local.terms.except.iter().cloned());
        let edit = RuleEdit { except: Some(except), ..RuleEdit::default() };
        rules.push((wider.id.clone(), RuleCommand::Edit(edit)));
    }

    (!rules.is_empty()).then_some(rules)
}

/// The commands that remove a place's own limits with the given times, and restore the wider ones.
pub(super) fn removal(
    all: &[Arc<AccessRule>],
    named: &AccessRule,
    place: &Place,
    times: Bounds,
) -> Result<Vec<(RuleId, RuleCommand)>, String> {
    let ceiling = Ceiling::of(&named.terms.tests).ok_or("this limit has no highest amount")?;
    let (own, others): (Vec<_>, Vec<_>) = all.iter().cloned().partition(|rule| {
        rule.terms.at == std::slice::from_ref(place)
            && rule.terms.bounds.has_times(times)
            && Ceiling::of(&rule.terms.tests).is_some_and(|it| it.is_variant_of(&ceiling))
    });
    let local =
        own.first().ok_or_else(|| format!("rule `{}` has no such limit at {place}", named.id))?;

    let mut rules = restore(local, &others).unwrap_or_default();
    rules.extend(own.iter().map(|rule| (rule.id.clone(), RuleCommand::Remove)));
    Ok(rules)
}

/// The commands that remove a place's own lower limit, if it has one of this amount.
pub(super) fn removal_of_lower(
    all: &[Arc<AccessRule>],
    place: &Place,
    amount: Decimal,
) -> Option<Vec<(RuleId, RuleCommand)>> {
    let local = all.iter().find(|rule| {
        rule.terms.at == std::slice::from_ref(place)
            && Ceiling::of(&rule.terms.tests).is_some_and(|it| it.amount == amount)
    })?;

    let mut rules = restore(local, all)?;
    rules.push((local.id.clone(), RuleCommand::Remove));
    Some(rules)
}

fn local_id(
    matrix: &ActionMatrix,
    Selection { group, right, place }: &Selection<'_>,
) -> Result<RuleId, String> {
    let rights = matrix.groups.iter().flat_map(|group| &group.rights);
    let in_force = rights.filter_map(|right| right.rule.as_ref());
    let taken = BTreeSet::from_iter(in_force.chain(&matrix.dormant_rules));

    let words = format!("{} {group} {}", place.place.code(), right.entity);
    unused_id(&words, |id| taken.contains(id))
        .ok_or_else(|| format!("no ID can be made of `{words}`"))
}

/// The group's limits that differ from the selected one only in amount and places, with their
/// amounts. A limit for another currency is none of them.
fn find_variants<'a>(
    matrix: &'a ActionMatrix,
    Selection { group, right, .. }: &Selection<'_>,
    ceiling: &Ceiling,
) -> Vec<(&'a ActionRight, Decimal)> {
    let mut variants = Vec::new();
    for other in matrix.groups.iter().filter(|it| it.id == *group).flat_map(|it| &it.rights) {
        if other.rule_action() == right.rule_action()
            && !outlasts(other, right)
            && let Some(own) = limit_table::ceiling(other)
            && own.is_variant_of(ceiling)
        {
            variants.push((other, own.amount));
        }
    }
    variants
}

/// A place that is excepted from such a limit would have none once its own rule expires.
fn outlasts(one: &ActionRight, other: &ActionRight) -> bool {
    other.bounds.not_after.is_some_and(|end| one.bounds.not_after.is_none_or(|own| own > end))
}

/// Stops a limit from applying at a place.
fn withdraw(right: &ActionRight, place: &LimitPlace) -> Result<(RuleId, RuleCommand), String> {
    let id = right.rule.clone().ok_or(
        "a row of an action table permits more, and cannot except a place: lower the row itself, \
         then raise the limit at the other places",
    )?;

    Ok((id, except_place(&right.except, place)))
}

/// The place stays among the rule's own, so that removing the exception restores the limit.
fn except_place(except: &[Place], place: &LimitPlace) -> RuleCommand {
    let except = except.iter().chain([&place.place]).cloned().collect();

    RuleCommand::Edit(RuleEdit { except: Some(except), ..RuleEdit::default() })
}

/// The parts of the place that wider rules except. Without them, a rule for a zone would lift the
/// lower limit of one of its stores.
fn inherited_exceptions(
    matrix: &ActionMatrix,
    Selection { place, .. }: &Selection<'_>,
    variants: &[(&ActionRight, Decimal)],
) -> Vec<Place> {
    let wider = variants.iter().filter(|(it, _)| place.is_in(granted_at(it)));
    let exceptions = wider.flat_map(|(it, _)| &it.except);
    exceptions.filter(|it| is_part_of(matrix, it, &place.place)).cloned().collect()
}

/// Whether a place can have some of the stores of another, without enclosing it.
fn is_part_of(matrix: &ActionMatrix, part: &Place, whole: &Place) -> bool {
    match (part, whole) {
        (Place::Zone(_), Place::Concept(_)) | (Place::Concept(_), Place::Zone(_)) => true,
        _same_tree => find_place(matrix, part).within.contains(whole),
    }
}

/// Makes one change of the commands of several rules.
pub(super) fn combine(org: &OrgCode, rules: Vec<(RuleId, RuleCommand)>) -> Command {
    let command = |(id, request)| Mutation::Rule { org: org.clone(), id, request }.into_command();
    let commands = rules.into_iter().map(command).collect();

    Compound { org: org.clone(), commands, attachments: Vec::new() }.into_command()
}
