//! Finds the rules whose limits are weaker than they appear. The lint reports them, and a preview
//! those that planning accepts in a new rule.

mod gaps;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

pub use self::gaps::{Gap, warn_of_gaps};
use crate::access_rule::{AccessRule, RuleAction, RuleTerms};
use crate::action_table::STAND_IN_PREFIX;
use crate::action_table_lint::{RowFlaw, lacking_lower_limit};
use crate::alternatives::Origin;
use crate::ceiling::Ceiling;
use crate::condition::{Clause, Property, RuleTest, Source, Test};
use crate::ids::{ObjectId, OrgCode, RuleId, Tick, UserGroupId};
use crate::local_limits::{Derivation, LocalLimit, copies};
use crate::object::{Delta, Object};
use crate::place::{Bounds, Place};
use crate::place_set::PlaceSet;
use crate::right::scopes_for_all_instances;
use crate::scopes;
use crate::state::{OrgState, State};
use crate::temporary_places::{has_time_left, lasts_for};

/// A valid rule that is probably a mistake.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RuleFlaw<'a> {
    /// A number has an upper limit, and no lower one.
    LowerLimitMissing(&'a Property),
    /// At one of the rule's places, its group has an alternative that permits all that the rule
    /// does, and more.
    Ineffective { wider: Origin<'a>, place: Place },
    /// Another alternative permits more than one of the rule's local limits.
    LimitExceeded { limit: &'a LocalLimit, wider: String },
    /// The rule stands for local limits of another one, whose edits do not reach it.
    UnlinkedCopy { general: RuleId, conversion: String },
    /// Another rule fills one of this rule's exceptions, but has other conditions.
    DriftedCopy(&'a RuleId),
    /// When the rule expires, it leaves its group without any limit at a place.
    LeavesGap(Gap<'a>),
    /// A test compares a property with a text that other tools use for the subject.
    MisleadingValue(&'a RuleTest, &'a str),
    /// A property has the path of a field of an AuthZEN request, but does not read that field.
    MisleadingProperty(&'a Property),
}

/// The flaws of a derived rule are those of the rule that has its limit.
pub fn flaws<'a>(state: &'a State, org: &'a OrgState, rule: &'a AccessRule) -> Vec<RuleFlaw<'a>> {
    if org.derived_from(rule.id.as_str()).is_some() {
        let alternatives = without_exceptions(org, &rule.terms.allow);
        return Vec::from_iter(Limit { state, org, rule }.find_wider(&alternatives));
    }

    let gap = Gap::at_expiry(org, rule, state.clock).map(RuleFlaw::LeavesGap);
    if !has_time_left(rule.terms.bounds, state.clock) {
        return Vec::from_iter(gap);
    }

    let alternatives = without_exceptions(org, &rule.terms.allow);
    let ineffective = Limit { state, org, rule }.find_wider(&alternatives);
    let of_copies = flaws_of_copies(org, rule, state.clock);
    flaws_of_tests(rule).into_iter().chain(ineffective).chain(gap).chain(of_copies).collect()
}

/// Warns of the flaws of changed rules, and of the limits that a changed rule or table makes
/// ineffective. `changes` are in their written form.
pub fn warnings(after: &State, changes: &[Delta]) -> Vec<Arc<str>> {
    let mut warnings = Vec::new();
    for ((code, action), changed) in changed_actions(after, changes) {
        let Some(org) = after.orgs.get(code) else { continue };
        let all = without_exceptions(org, &action);
        let new = Vec::from_iter(all.iter().filter(|(it, _)| changed.includes(org, *it)).cloned());

        for rule in org.rules.of_action(&action.entity, &action.action) {
            let limit = Limit { state: after, org, rule };
            let flaws = if changed.rules.contains(&rule.id) {
                Vec::from_iter(misleading_properties(rule).chain(limit.find_wider(&all)))
            } else {
                Vec::from_iter(limit.find_wider(&new))
            };
            for flaw in flaws {
                warnings.push(format!("rule `{}` {flaw}", org.written_id(&rule.id)).into());
            }
        }
    }
    warnings
}

/// Warns of the limits that become ineffective because their group gets further scopes.
pub fn warn_of_controls(
    state: &State,
    old: &OrgState,
    org: &OrgState,
    changes: &[Delta],
) -> Vec<Arc<str>> {
    let groups = groups_with_changed_controls(org, changes);

    let mut by_action = BTreeMap::new();
    let mut warnings = Vec::new();
    for rule in groups.iter().flat_map(|group| org.rules.of_group(group)) {
        let scoped = by_action.entry(&rule.terms.allow).or_insert_with(|| {
            let mut all = without_exceptions(org, &rule.terms.allow);
            all.retain(|(origin, _)| origin.rule().is_none());
            all
        });

        let earlier = Limit { state, org: old, rule };
        let limit = Limit { state, org, rule };
        if let Some(flaw) = limit.find_wider(scoped)
            && earlier.find_wider(scoped).is_none()
        {
            warnings.push(format!("rule `{}` {flaw}", org.written_id(&rule.id)).into());
        }
    }
    warnings
}

fn groups_with_changed_controls(org: &OrgState, changes: &[Delta]) -> BTreeSet<UserGroupId> {
    let mut groups = BTreeSet::new();
    for change in changes {
        match &change.after {
            Some(Object::UserGroup(group)) => _ = groups.insert(group.id.clone()),
            Some(Object::Control(control)) => {
                groups.extend(org.control_groups.get(&control.id).into_iter().flatten().cloned());
            }
            _other => {}
        }
    }
    groups
}

/// The alternatives of one action that a change writes.
#[derive(Default)]
struct Changed<'a> {
    rules: BTreeSet<&'a RuleId>,
    has_table: bool,
}

impl Changed<'_> {
    fn includes(&self, org: &OrgState, origin: Origin<'_>) -> bool {
        origin.rule().map_or(self.has_table, |rule| self.rules.contains(org.written_id(&rule.id)))
    }
}

fn changed_actions<'a>(
    after: &State,
    changes: &'a [Delta],
) -> BTreeMap<(&'a OrgCode, RuleAction), Changed<'a>> {
    let mut actions: BTreeMap<_, Changed<'a>> = BTreeMap::new();
    for change in changes {
        if let Some(Object::Rule(rule)) = &change.after {
            actions
                .entry((&rule.org, rule.terms.allow.clone()))
                .or_default()
                .rules
                .insert(&rule.id);
        }

        // Clearing a table brings back the standard actions.
        if let Some(object) = change.after.as_ref().or(change.before.as_ref())
            && let Some(attachment) = object.attachment()
            && let ObjectId::Entity(code, id) = &attachment.target
            && let Some(org) = after.orgs.get(code)
        {
            let entity = id.as_str().strip_prefix(STAND_IN_PREFIX).unwrap_or(id.as_str());
            for action in org.rules.actions_of(entity) {
                let action = RuleAction { entity: entity.into(), action: action.clone() };
                actions.entry((code, action)).or_default().has_table = true;
            }
        }
    }
    actions
}

fn flaws_of_tests(rule: &AccessRule) -> Vec<RuleFlaw<'_>> {
    let tests = Vec::from_iter(rule.terms.lowered());
    let unbounded = BTreeSet::from_iter(lacking_lower_limit(&tests));
    let mut flaws = Vec::from_iter(unbounded.into_iter().map(RuleFlaw::LowerLimitMissing));

    for written in &rule.terms.tests {
        let word = written.lowered().iter().find_map(Test::foreign_word_for_subject);
        flaws.extend(word.map(|word| RuleFlaw::MisleadingValue(written, word)));
    }

    flaws.extend(misleading_properties(rule));
    flaws
}

fn misleading_properties(rule: &AccessRule) -> impl Iterator<Item = RuleFlaw<'_>> {
    let properties = rule.terms.lowered().flat_map(|test| test.typed_properties());
    let paths = properties.map(|(property, _)| property).filter(|it| is_authzen_path(it));
    BTreeSet::from_iter(paths).into_iter().map(RuleFlaw::MisleadingProperty)
}

fn flaws_of_copies<'a>(org: &'a OrgState, rule: &AccessRule, now: Tick) -> Vec<RuleFlaw<'a>> {
    let Some(written) = org.written_rule(&rule.id) else { return Vec::new() };
    let drifted = copies::drifted_copies(org, &written, now);
    let mut flaws = Vec::from_iter(drifted.into_iter().map(|it| RuleFlaw::DriftedCopy(&it.id)));

    if let Some(general) = copies::original_of(org, &written, now) {
        let conversion = copies::conversion_command(&written, &general);
        flaws.push(RuleFlaw::UnlinkedCopy { general: general.id.clone(), conversion });
    }
    flaws
}

fn is_authzen_path(Property { of, name }: &Property) -> bool {
    match of {
        Source::Resource => &**name == "id" || name.starts_with("properties."),
        Source::Action => name.starts_with("properties."),
        Source::Context => false,
    }
}

/// The alternatives of an action. Exceptions are compared as places, and not as tests.
fn without_exceptions<'a>(org: &'a OrgState, action: &RuleAction) -> Vec<(Origin<'a>, Clause)> {
    let mut alternatives = org.alternatives(&action.entity, &action.action);
    for (_, clause) in &mut alternatives {
        clause.tests.retain(|test| !matches!(test, Test::Outside(_)));
    }
    alternatives
}

/// A rule, seen as a limit on its group.
struct Limit<'a> {
    state: &'a State,
    org: &'a OrgState,
    rule: &'a AccessRule,
}

impl<'a> Limit<'a> {
    fn find_wider(&self, alternatives: &[(Origin<'a>, Clause)]) -> Option<RuleFlaw<'a>> {
        let Self { org, rule, .. } = *self;
        if !has_time_left(rule.terms.bounds, self.state.clock) {
            return None;
        }

        // The rules that are derived from one rule overlap on purpose.
        let general = org.written_id(&rule.id);
        let is_related = |origin: Origin<'_>| {
            origin.rule().is_some_and(|other| org.written_id(&other.id) == general)
        };

        let own = rule.terms.conditions();
        let (wider, place) = alternatives.iter().find_map(|(origin, other)| {
            let place = (!is_related(*origin)).then(|| self.shared_place(*origin))??;
            let is_wider = own.implies(other) && !other.implies(&own);
            (is_wider || self.is_exceeded_by(*origin)).then_some((*origin, place))
        })?;

        match org.derivation(rule) {
            Some(derivation) => {
                Some(RuleFlaw::LimitExceeded { limit: derivation.limit?, wider: wider.name(org) })
            }
            // A local limit of another rule raises this one on purpose.
            None if wider.rule().is_some_and(|it| org.derivation(it).is_some()) => None,
            None => Some(RuleFlaw::Ineffective { wider, place }),
        }
    }

    /// One of the rule's places at which its group also has another alternative.
    fn shared_place(&self, origin: Origin<'_>) -> Option<Place> {
        let terms = &self.rule.terms;
        if let Some(AccessRule { terms: other, .. }) = origin.rule() {
            if other.group != terms.group {
                return None;
            }
            return self.covered_place(&other.at, &other.except, other.bounds);
        }

        let platform = &self.state.platform;
        let wanted = scopes_for_all_instances(self.state, self.org, origin, &terms.allow.entity);
        self.org.user_groups.get(&terms.group)?.controls.iter().find_map(|grant| {
            let place = self.covered_place(&grant.places, &[], grant.bounds)?;
            let listed = scopes::of_control(platform, self.org, &grant.control)?;
            let held = scopes::closure(platform, self.org, listed.iter());
            wanted.iter().any(|scope| held.contains_key(scope)).then_some(place)
        })
    }

    /// Whether the rule is derived from a limit, and another one permits a higher amount that only
    /// the general rule should. The other one may have further conditions.
    fn is_exceeded_by(&self, origin: Origin<'_>) -> bool {
        let exceeds = || {
            let other = &origin.rule()?.terms;
            let Derivation { general, limit } = self.org.derivation(self.rule)?;
            let general = &self.org.rules.get(general.as_str())?.terms;

            let is_higher = Ceiling::of(&other.tests)?.amount > limit?.amount;
            let tests_only =
                |terms: &RuleTerms| RuleTerms { except: Vec::new(), ..terms.clone() }.conditions();
            Some(is_higher && tests_only(other).implies(&tests_only(general)))
        };
        exceeds().unwrap_or(false)
    }

    /// One of the rule's places that a grant covers until the rule expires. A grant for a part of
    /// the place or of the period raises the limit on purpose, unless that is a local limit.
    fn covered_place(&self, at: &[Place], except: &[Place], bounds: Bounds) -> Option<Place> {
        let own = &self.rule.terms;
        let clock = self.state.clock;
        let is_local = self.org.derived_from(self.rule.id.as_str()).is_some();
        let overlaps =
            scopes::overlap(bounds, own.bounds).is_some_and(|it| has_time_left(it, clock));
        if !(lasts_for(bounds, own.bounds, clock) || (is_local && overlaps)) {
            return None;
        }

        let granted = PlaceSet::new(self.org, at);
        let excepted = PlaceSet::new(self.org, except);
        let is_covered =
            |place: &Place| (at.is_empty() || granted.covers(place)) && !excepted.covers(place);
        own.at.iter().cloned().chain(own.at.is_empty().then_some(Place::Org)).find(is_covered)
    }
}

/// Completes a sentence that starts with the rule.
impl fmt::Display for RuleFlaw<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (wider, place) = match self {
            Self::LowerLimitMissing(property) => {
                return RowFlaw::LowerLimitMissing(property).fmt(f);
            }
            Self::LeavesGap(gap) => return gap.fmt(f),
            Self::LimitExceeded { limit, wider } => {
                return write!(
                    f,
                    "has a limit of {limit}, but {wider} permits more to the same group there: \
                     narrow that too"
                );
            }
            Self::UnlinkedCopy { general, conversion } => {
                return write!(
                    f,
                    "is an unlinked copy of rule `{general}`, whose edits do not reach it: \
                     convert it with `{conversion}`"
                );
            }
            Self::DriftedCopy(copy) => {
                return write!(
                    f,
                    "excepts a place at which rule `{copy}` has other conditions: if that is meant \
                     as a local limit, give it the same conditions, and then convert it"
                );
            }
            Self::MisleadingValue(test, word) => {
                return write!(
                    f,
                    "has the test `{test}`, which compares with the text \"{word}\" and not with a \
                     person: for the person who acts, write `subject`"
                );
            }
            Self::MisleadingProperty(property) => {
                return write!(
                    f,
                    "tests {property}, which reads a member of `properties` that is named `{}`: \
                     write `resource.NAME` for `resource.properties.NAME`, and send an instance's \
                     ID as a property",
                    property.name
                );
            }
            Self::Ineffective { wider, place } => (wider, place),
        };

        write!(f, "limits nothing at {place}, because {wider} permits more to the same group: ")?;
        match wider {
            Origin::Rule(rule) if *place == Place::Org || rule.terms.at.contains(place) => {
                f.write_str("narrow or remove that rule")
            }
            Origin::Rule(_) => write!(
                f,
                "give {place} a local limit of that rule instead, or add it to that rule's \
                 exceptions"
            ),
            Origin::Row(..) => {
                f.write_str("narrow that row of the action table, or take its scope from the group")
            }
            Origin::Standard(_) => f.write_str("take the entity's scope from the group"),
        }
    }
}
