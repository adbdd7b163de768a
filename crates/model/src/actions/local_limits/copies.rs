//! Unlinked copies: rules that differ from a wider one only in their amount and places. They are
//! how cluster version 4 stored a local limit, and no edit of the wider rule reaches them.
//! The upgrade to version 6 converts those that it can, but anybody can write another.

use std::sync::Arc;

use itertools::Itertools;

use super::LocalLimit;
use crate::access_rule::{AccessRule, RuleTerms};
use crate::ceiling::Ceiling;
use crate::ids::{RuleId, Tick};
use crate::limits::EXAMPLES_MAX;
use crate::moment::moment;
use crate::place::{Bounds, Place, cover};
use crate::state::OrgState;
use crate::temporary_places::{has_time_left, lasts_for};

/// The rule, as it was written, that a command for a local limit means by an ID. The ID may be that
/// of a derived rule or of a copy.
pub fn general_rule(org: &OrgState, id: &RuleId, now: Tick) -> Option<Arc<AccessRule>> {
    let named = org.written_rule(org.written_id(id))?;
    Some(original_of(org, &named, now).unwrap_or(named))
}

/// The widest rule of which a rule is a copy.
pub fn original_of(org: &OrgState, copy: &AccessRule, now: Tick) -> Option<Arc<AccessRule>> {
    if copy.terms.at.is_empty() {
        return None;
    }

    let wider = siblings(org, copy).filter(|other| is_wider(org, &other.terms, &copy.terms));
    let mut wider = wider.filter_map(|other| org.written_rule(&other.id));
    let original =
        wider.find(|other| copies_of(org, other, now).iter().any(|it| it.id == copy.id))?;
    Some(original_of(org, &original, now).unwrap_or(original))
}

/// The unexpired copies of a rule, which is given as it was written.
pub fn copies_of<'a>(org: &'a OrgState, general: &AccessRule, now: Tick) -> Vec<&'a AccessRule> {
    let Some(ceiling) = Ceiling::of(&general.terms.tests) else { return Vec::new() };
    let mut copies = local_rules(org, general, now);
    copies
        .retain(|copy| Ceiling::of(&copy.terms.tests).is_some_and(|it| it.is_variant_of(&ceiling)));

    // A rule within any other exception grants something that the general rule does not.
    let mut exceptions = general.terms.except.clone();
    exceptions.retain(|place| copies.iter().all(|copy| !copy.terms.at.contains(place)));
    copies.retain(|copy| copy.terms.at.iter().all(|place| !cover(&exceptions, org, place)));
    copies
}

/// Refuses new terms for a rule if one of its copies would keep what the rule loses. `is_meant`
/// tells the copies that the same change says something about.
pub fn check_followed(
    org: &OrgState,
    old: &AccessRule,
    new: &RuleTerms,
    now: Tick,
    is_meant: impl Fn(&RuleId) -> bool,
) -> Result<(), String> {
    let following = copies_of(org, &AccessRule { terms: new.clone(), ..old.clone() }, now);
    let mut missed = copies_of(org, old, now);
    missed.retain(|copy| !following.contains(copy) && !is_meant(&copy.id));

    if missed.is_empty() {
        return Ok(());
    }

    let names = missed.iter().take(EXAMPLES_MAX).map(|copy| format!("`{}`", copy.id)).join(", ");
    Err(format!(
        "rule `{}` has unlinked copies that the change would not reach, such as {names}: convert \
         them to local limits, or change them first; to leave them as they are, list them beside \
         the rule in a policy file",
        old.id
    ))
}

/// The command that repeats a copy's limit, and so converts all copies of the rule.
pub fn conversion_command(copy: &AccessRule, general: &AccessRule) -> String {
    let mut command = format!("bailiwick rule limit {}", general.id);
    if let Some(limit) = limits_of(&copy.terms, &general.terms).first() {
        let LocalLimit { place, bounds, amount } = limit;
        command += &format!(" --place {place} --up-to {amount}");
        command.extend(bounds.not_before.map(|start| format!(" --from {}", moment(start))));
        command.extend(bounds.not_after.map(|end| format!(" --until {}", moment(end))));
    }
    command
}

/// The rules that fill an exception of a rule and limit the same property, but have other
/// conditions. A copy ends up so once only one of the two is edited.
pub fn drifted_copies<'a>(
    org: &'a OrgState,
    general: &AccessRule,
    now: Tick,
) -> Vec<&'a AccessRule> {
    let Some(ceiling) = Ceiling::of(&general.terms.tests) else { return Vec::new() };
    let mut unfilled = general.terms.except.clone();
    for copy in copies_of(org, general, now) {
        unfilled.retain(|place| !copy.terms.at.contains(place));
    }

    let mut drifted = local_rules(org, general, now);
    drifted.retain(|rule| {
        rule.terms.at.iter().any(|place| unfilled.contains(place))
            && Ceiling::of(&rule.terms.tests)
                .is_some_and(|it| it.property == ceiling.property && !it.is_variant_of(&ceiling))
    });
    drifted
}

/// The limits that a copy stands for. Times that it shares with the general rule are not its own.
pub fn limits_of(copy: &RuleTerms, general: &RuleTerms) -> Vec<LocalLimit> {
    let Some(Ceiling { amount, .. }) = Ceiling::of(&copy.tests) else { return Vec::new() };
    let own = |time: Option<Tick>, shared: Option<Tick>| time.filter(|_| time != shared);
    let bounds = Bounds {
        not_before: own(copy.bounds.not_before, general.bounds.not_before),
        not_after: own(copy.bounds.not_after, general.bounds.not_after),
    };

    copy.at.iter().map(|place| LocalLimit { place: place.clone(), bounds, amount }).collect()
}

/// The rules that lie within a rule's places and period, and are neither derived nor have limits.
fn local_rules<'a>(org: &'a OrgState, general: &AccessRule, now: Tick) -> Vec<&'a AccessRule> {
    let is_local = |rule: &&AccessRule| {
        org.derived_from(rule.id.as_str()).is_none()
            && org.local_limits(&rule.id).is_none()
            && is_wider(org, &general.terms, &rule.terms)
            && has_time_left(rule.terms.bounds, now)
            && lasts_for(general.terms.bounds, rule.terms.bounds, now)
    };
    siblings(org, general).filter(is_local).collect()
}

/// The rules of the same user group and action.
fn siblings<'a>(org: &'a OrgState, rule: &AccessRule) -> impl Iterator<Item = &'a AccessRule> {
    let RuleTerms { group, allow, .. } = &rule.terms;
    let of_action = org.rules.of_action(&allow.entity, &allow.action);
    of_action.map(|other| &**other).filter(move |other| other.terms.group == *group)
}

/// Whether the places of one rule include those of another, and more.
fn is_wider(org: &OrgState, outer: &RuleTerms, inner: &RuleTerms) -> bool {
    let includes = |outer: &[Place], inner: &[Place]| {
        outer.is_empty() || (!inner.is_empty() && inner.iter().all(|it| cover(outer, org, it)))
    };
    includes(&outer.at, &inner.at) && !includes(&inner.at, &outer.at)
}
