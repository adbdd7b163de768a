//! Warns of changes that let rules and action tables permit more in ways that are easily overlooked
//! (AC-26).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_model::access_rule::{AccessRule, RuleTerms};
use bailiwick_model::action_table::{Row, Table};
use bailiwick_model::command::Actor;
use bailiwick_model::condition::{Clause, RuleTest, Test};
use bailiwick_model::ids::{RuleId, Tick};
use bailiwick_model::limits::EXAMPLES_MAX;
use bailiwick_model::local_limits::LocalLimits;
use bailiwick_model::object::{Attachment, AttachmentValue, Delta, Object};
use bailiwick_model::place::Place;
use bailiwick_model::place_set::PlaceSet;
use bailiwick_model::state::OrgState;
use bailiwick_model::temporary_places::{has_time_left, lasts_for};

use super::list_rules;
use crate::invariants::Transition;
use crate::objects::list_items;
use crate::staff::exclusions::moved_places;

pub(crate) fn warnings(org: Transition<'_>, changes: &[Delta], actor: &Actor) -> Vec<Arc<str>> {
    let mut warnings = Vec::new();
    for change in changes {
        let (Some(before), Some(after)) = (&change.before, &change.after) else { continue };
        if let (Object::Rule(old), Object::Rule(new)) = (before, after) {
            warnings.extend(warn_of_rule(org.new, &old.terms, new));
        }
        if let (Some(old), Some(new)) = (before.attachment(), after.attachment()) {
            warnings.extend(warn_of_table(old, new));
        }
    }

    warnings.extend(warn_of_moves(org, changes, actor));
    warnings.into_iter().map(Arc::from).collect()
}

/// Names the restrictions that a rule loses. A removed place restricts nothing any more.
fn warn_of_rule(org: &OrgState, old: &RuleTerms, rule: &AccessRule) -> Vec<String> {
    let new = &rule.terms;

    let tests = RuleTest::dropped(&old.tests, &new.tests);
    let covered = PlaceSet::new(org, &new.at);
    let (left, widened): (Vec<_>, Vec<_>) = (old.at.iter())
        .filter(|it| new.at.is_empty() || (it.is_known(org) && !new.at.contains(it)))
        .partition(|it| !new.at.is_empty() && !covered.covers(it));
    // A converted copy keeps the amount at its place.
    let limited = org.local_limits(&rule.id).map(LocalLimits::places).unwrap_or_default();
    let excepted = PlaceSet::new(org, &new.except);
    let exceptions = old.except.iter().filter(|it| it.is_known(org) && !excepted.covers(it));
    let exceptions = exceptions.filter(|it| !limited.contains(it));

    let losses = [
        ("no longer requires", list_items(tests)),
        ("is no longer limited to these places", list_items(widened)),
        ("no longer applies at these places", list_items(left)),
        ("no longer excepts these places", list_items(exceptions)),
    ];
    let losses = losses.into_iter().filter(|(_, items)| !items.is_empty());
    losses.map(|(loss, items)| format!("rule `{}` {loss}: {items}", rule.id)).collect()
}

fn warn_of_table(before: &Attachment, after: &Attachment) -> Vec<String> {
    let (AttachmentValue::ActionTable(old), AttachmentValue::ActionTable(new)) =
        (&before.value, &after.value)
    else {
        return Vec::new();
    };

    let mut warnings = Vec::new();
    for (number, row) in (1..).zip(&new.rows) {
        let dropped = dropped_from_row(old, row);
        if !dropped.is_empty() {
            let entity = &after.target;
            let tests = list_items(dropped);
            warnings.push(format!("row {number} of `{entity}` no longer requires: {tests}"));
        }
    }
    warnings
}

/// The tests that a row lacks, compared with the most similar old row for the same action and scopes.
fn dropped_from_row<'a>(old: &'a Table, row: &Row) -> Vec<&'a Test> {
    let kept = Clause { tests: row.require.clone(), ..Clause::default() };
    let is_same_grant =
        |it: &&Row| it.action == row.action && it.when == row.when && it.scopes == row.scopes;

    let predecessors = old.rows.iter().filter(is_same_grant);
    predecessors
        .map(|it| Vec::from_iter(it.require.iter().filter(|test| kept.drops(test))))
        .min_by_key(Vec::len)
        .unwrap_or_default()
}

/// Names the rules that raise a limit at the places that move into their reach.
fn warn_of_moves(org: Transition<'_>, changes: &[Delta], actor: &Actor) -> Vec<String> {
    let moved = moved_places(changes);
    if moved.is_empty() {
        return Vec::new();
    }

    let clock = org.after.clock;
    let old_areas = Area::of_rules(org.old, clock);
    let new_areas = Area::of_rules(org.new, clock);

    let mut by_rules: BTreeMap<BTreeSet<&RuleId>, Vec<&Place>> = BTreeMap::new();
    for place in with_exceptions_inside(org, &moved) {
        let had = Vec::from_iter(applying_at(&old_areas, place));
        let raising = applying_at(&new_areas, place).filter(|it| permits_more(it, &had, clock));
        let ids = BTreeSet::from_iter(raising.map(|rule| &rule.id));
        if !ids.is_empty() {
            by_rules.entry(ids).or_default().push(place);
        }
    }

    let mut warnings = Vec::new();
    for (ids, places) in by_rules.into_iter().take(EXAMPLES_MAX) {
        let rules = list_rules(org, &Vec::from_iter(ids), actor).unwrap_or_default();
        let places = list_items(places);
        warnings.push(format!("moving {places} raises the limits there, through {rules}"));
    }
    warnings
}

/// The moved places, and the places within them that a rule excepted, whose limits are their own.
fn with_exceptions_inside<'a>(org: Transition<'a>, moved: &'a [Place]) -> BTreeSet<&'a Place> {
    let inside = PlaceSet::new(org.new, moved);
    let excepted = org.old.rules.iter().flat_map(|rule| &rule.terms.except);
    excepted.filter(|place| inside.covers(place)).chain(moved).collect()
}

/// Where a rule applies.
struct Area<'a> {
    rule: &'a AccessRule,
    at: PlaceSet<'a>,
    except: PlaceSet<'a>,
}

impl<'a> Area<'a> {
    fn of_rules(org: &'a OrgState, clock: Tick) -> Vec<Self> {
        let unexpired = org.rules.iter().filter(|rule| has_time_left(rule.terms.bounds, clock));
        unexpired
            .map(|rule| Self {
                rule,
                at: PlaceSet::new(org, &rule.terms.at),
                except: PlaceSet::new(org, &rule.terms.except),
            })
            .collect()
    }

    fn covers(&self, place: &Place) -> bool {
        (self.rule.terms.at.is_empty() || self.at.covers(place)) && !self.except.covers(place)
    }
}

fn applying_at<'a>(areas: &[Area<'a>], place: &Place) -> impl Iterator<Item = &'a AccessRule> {
    areas.iter().filter(|area| area.covers(place)).map(|area| area.rule)
}

/// Whether a rule permits its group something that none of the earlier ones did.
fn permits_more(rule: &AccessRule, earlier: &[&AccessRule], clock: Tick) -> bool {
    let new = &rule.terms;
    let includes_it = |old: &RuleTerms| {
        old.group == new.group
            && old.allow == new.allow
            && lasts_for(old.bounds, new.bounds, clock)
            && new.conditions().implies(&old.conditions())
    };

    // An edit of the rule itself is not an effect of the move.
    !earlier.iter().any(|it| it.id == rule.id) && !earlier.iter().any(|it| includes_it(&it.terms))
}
