//! Works out the changes of rules that give a user group another highest amount at one place.
//!
//! Rules only permit. A higher amount takes a rule for the place, and a lower one must also remove
//! the place from each rule that permits more.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::Command;
use bailiwick_policy::condition::{Comparison, Decimal, Property, RuleTest, Test};
use bailiwick_policy::ids::{OrgCode, RuleId, Tick};
use bailiwick_policy::model::access_rule::{AccessRule, RuleCommand, RuleEdit, RuleTerms};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::report::actions::{ActionMatrix, ActionRight, LimitPlace};
use bailiwick_policy::scopes::tighter;

use crate::output::limit_table::{applies_at, find_place, granted_at, parse_tests};

/// The length of a generated ID, which leaves room for a number.
const STEM_CHARS_MAX: usize = 44;

/// A user group's limit, and the place at which it is to differ.
pub struct Selection<'a> {
    pub group: &'a str,
    pub right: &'a ActionRight,
    pub place: &'a LimitPlace,
}

/// The tests of a limit, divided into its highest amount and the others.
pub struct Ceiling {
    pub amount: Decimal,
    property: Property,
    comparison: Comparison,
    others: BTreeSet<String>,
    written: Vec<RuleTest>,
}

pub struct AmountChange {
    /// The highest amount that applies at the place now.
    pub before: Option<Decimal>,
    pub rules: Vec<(RuleId, RuleCommand)>,
}

/// Plans the change. A new rule gets an ID that is not in the matrix or in `reserved`.
pub fn plan(
    matrix: &ActionMatrix,
    selection: &Selection<'_>,
    amount: Decimal,
    reserved: BTreeSet<RuleId>,
) -> Result<AmountChange, String> {
    let Selection { group, right, place, .. } = selection;
    let ceiling = Ceiling::of(right).ok_or("this limit has no highest amount")?;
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
        rules.push((local_id(matrix, selection, reserved)?, RuleCommand::Create(terms)));
    }
    Ok(AmountChange { before, rules })
}

/// Excepts the place from the higher limits of wider places that start later, which the matrix omits.
pub fn except_from_later(
    all: &[Arc<AccessRule>],
    Selection { group, right, place }: &Selection<'_>,
    amount: Decimal,
    now: Tick,
) -> Vec<(RuleId, RuleCommand)> {
    let Some(ceiling) = Ceiling::of(right) else { return Vec::new() };

    let would_override = |terms: &RuleTerms| {
        let own = Ceiling::of_tests(terms.tests.clone());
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
    let ceiling = Ceiling::of(right).ok_or("this limit has no highest amount")?;
    let variants = find_variants(matrix, selection, &ceiling);

    let terms = RuleTerms {
        group: (*group).into(),
        allow: right.rule_action(),
        tests: ceiling.tests_up_to(amount)?,
        at: vec![place.place.clone()],
        except: inherited_exceptions(matrix, selection, &variants),
        bounds: tighter(period, Bounds { not_before: None, ..right.bounds }),
    };
    Ok((local_id(matrix, selection, BTreeSet::new())?, RuleCommand::Create(terms)))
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

/// The edits that let wider limits apply again where a local one is removed.
pub struct Restoration {
    /// The wider limit, if there is only one.
    pub amount: Option<Decimal>,
    pub rules: Vec<(RuleId, RuleCommand)>,
}

/// Plans the restoration for the removal of a rule. `None` if no wider limit excepts its places.
pub fn restore(local: &AccessRule, all: &[Arc<AccessRule>]) -> Option<Restoration> {
    let ceiling = Ceiling::of_tests(local.terms.tests.clone())?;
    let amount_of = |other: &AccessRule| {
        let is_related = other.id != local.id
            && (&other.terms.group, &other.terms.allow) == (&local.terms.group, &local.terms.allow);
        let own = Ceiling::of_tests(other.terms.tests.clone()).filter(|_| is_related)?;
        own.is_variant_of(&ceiling).then_some(own.amount)
    };
    let variants = Vec::from_iter(all.iter().filter_map(|it| Some((it, amount_of(it)?))));

    // A place that has another lasting limit of its own keeps its exception.
    let is_kept = |place: &Place| {
        let mut lasting = variants.iter().filter(|(it, _)| it.terms.bounds.not_after.is_none());
        lasting.any(|(it, _)| it.terms.at == std::slice::from_ref(place))
    };
    let freed = Vec::from_iter(local.terms.at.iter().filter(|place| !is_kept(place)));

    let mut rules = Vec::new();
    let mut amounts = BTreeSet::new();
    for (wider, amount) in &variants {
        let mut except = wider.terms.except.clone();
        except.retain(|place| !freed.contains(&place));
        if except.len() == wider.terms.except.len() {
            continue;
        }

        // The parts of the place that have lower limits must not get the wider one.
        except.extend(local.terms.except.iter().cloned());
        let edit = RuleEdit { except: Some(except), ..RuleEdit::default() };
        rules.push((wider.id.clone(), RuleCommand::Edit(edit)));
        amounts.insert(*amount);
    }

    let amount = amounts.first().copied().filter(|_| amounts.len() == 1);
    (!rules.is_empty()).then_some(Restoration { amount, rules })
}

/// The commands that remove a place's own lower limit, if it has one of this amount.
pub(super) fn removal_of_lower(
    all: &[Arc<AccessRule>],
    place: &Place,
    amount: Decimal,
) -> Option<Vec<(RuleId, RuleCommand)>> {
    let local = all.iter().find(|rule| {
        rule.terms.at == std::slice::from_ref(place)
            && Ceiling::of_tests(rule.terms.tests.clone()).is_some_and(|it| it.amount == amount)
    })?;

    let mut rules = restore(local, all)?.rules;
    rules.push((local.id.clone(), RuleCommand::Remove));
    Some(rules)
}

fn local_id(
    matrix: &ActionMatrix,
    Selection { group, right, place }: &Selection<'_>,
    mut taken: BTreeSet<RuleId>,
) -> Result<RuleId, String> {
    let rights = matrix.groups.iter().flat_map(|group| &group.rights);
    taken.extend(rights.filter_map(|right| right.rule.clone()));
    taken.extend(matrix.dormant_rules.iter().cloned());

    unused_id(&taken, &format!("{} {group} {}", place.place.code(), right.entity))
}

/// Makes an ID from some words. The cluster refuses the new rule if someone takes the ID meanwhile.
pub fn unused_id(taken: &BTreeSet<RuleId>, words: &str) -> Result<RuleId, String> {
    let parts = words.split(|it: char| !it.is_ascii_alphanumeric()).filter(|it| !it.is_empty());
    let mut stem = Vec::from_iter(parts).join("-").to_ascii_lowercase();
    stem.truncate(STEM_CHARS_MAX);

    let numbered = (2..=taken.len() + 1).map(|number| format!("{stem}-{number}"));
    let mut ids = [stem.clone()].into_iter().chain(numbered).flat_map(|it| it.parse::<RuleId>());
    ids.find(|id| !taken.contains(id))
        .ok_or_else(|| "Action: the type of resource needs ASCII letters or digits".to_owned())
}

impl Ceiling {
    /// Returns `None` unless the right has exactly one upper bound, and a rule could express it.
    pub fn of(right: &ActionRight) -> Option<Self> {
        if right.own_only || right.is_first_match {
            return None;
        }

        Self::of_tests(parse_tests(&right.conditions).ok()?)
    }

    fn is_variant_of(&self, other: &Self) -> bool {
        self.property == other.property && self.others == other.others
    }

    pub fn of_tests(written: Vec<RuleTest>) -> Option<Self> {
        let (bounds, others): (Vec<Test>, Vec<Test>) =
            written.iter().flat_map(RuleTest::lowered).cloned().partition(is_upper_bound);
        let [Test::Compare(property, comparison, amount)] = bounds.as_slice() else { return None };

        Some(Self {
            amount: *amount,
            property: property.clone(),
            comparison: *comparison,
            others: others.iter().map(Test::to_string).collect(),
            written,
        })
    }

    pub(super) fn tests_up_to(&self, amount: Decimal) -> Result<Vec<RuleTest>, String> {
        let property = &self.property;
        let mut tests = Vec::new();
        for test in &self.written {
            tests.push(match test.lowered() {
                [Test::Compare(_, _, low), _] if *low > amount => {
                    return Err(format!("the amount must be at least {low}"));
                }
                [Test::Compare(_, _, low), _] => {
                    format!("{property} in {low}..{amount}").parse()?
                }
                [bound] if is_upper_bound(bound) => {
                    format!("{property} {} {amount}", self.comparison.as_str()).parse()?
                }
                _other => test.clone(),
            });
        }
        Ok(tests)
    }
}

fn is_upper_bound(test: &Test) -> bool {
    matches!(test, Test::Compare(_, Comparison::AtMost | Comparison::Below, _))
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
            && let Some(own) = Ceiling::of(other)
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
pub fn combine(org: &OrgCode, rules: Vec<(RuleId, RuleCommand)>) -> Command {
    let command = |(id, request)| Mutation::Rule { org: org.clone(), id, request }.into_command();
    let commands = rules.into_iter().map(command).collect();

    Compound { org: org.clone(), commands, attachments: Vec::new() }.into_command()
}
