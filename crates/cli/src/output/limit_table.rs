//! Arranges limits by action, place and user group, for the console and the command line.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_policy::condition::{Clause, Properties, RuleTest, Test, split_tests};
use bailiwick_policy::ids::EntityId;
use bailiwick_policy::model::ceiling::Ceiling;
use bailiwick_policy::place::Place;
use bailiwick_policy::report::actions::{ActionMatrix, ActionRight, GroupActions, LimitPlace};

/// The limits of one action at one place.
#[derive(Clone, Debug)]
pub struct Line {
    pub action: (EntityId, Arc<str>),
    pub place: LimitPlace,
    /// Whether the line continues the previous one, for groups that have several limits there.
    pub is_alternative: bool,
    /// One entry for each user group.
    pub cells: Vec<Option<LimitCell>>,
}

#[derive(Clone, Debug)]
pub struct LimitCell {
    /// The position among the group's rights.
    pub right: usize,
    pub text: String,
}

/// Each action has lines for the organisation, and then for every place that its limits name.
pub fn lines(matrix: &ActionMatrix) -> Vec<Line> {
    let mut lines = Vec::new();
    for action in &matrix.actions {
        let mut places = BTreeSet::from([&Place::Org]);
        for right in matrix.groups.iter().flat_map(|group| group.rows(action)) {
            places.extend(granted_at(right).iter().chain(&right.except));
        }

        for place in places {
            lines.extend(lines_at(matrix, action, &find_place(matrix, place)));
        }
    }
    lines
}

pub fn find_place(matrix: &ActionMatrix, place: &Place) -> LimitPlace {
    let position = matrix.places.binary_search_by(|it| it.place.cmp(place));
    if let Some(found) = position.ok().and_then(|at| matrix.places.get(at)) {
        return found.clone();
    }

    let name = if *place == Place::Org { "everywhere" } else { place.code() };
    LimitPlace::new(place.clone(), name.to_owned(), Vec::new())
}

/// Where a right is granted, before its exceptions.
pub fn granted_at(right: &ActionRight) -> &[Place] {
    if right.at.is_empty() { &right.places } else { &right.at }
}

pub fn applies_at(right: &ActionRight, place: &LimitPlace) -> bool {
    place.is_in(granted_at(right)) && !place.is_in(&right.except)
}

/// Parses tests that are joined with `and`.
pub fn parse_tests(conditions: &str) -> Result<Vec<RuleTest>, String> {
    split_tests(conditions).into_iter().map(str::parse).collect()
}

/// Returns `None` unless the right has exactly one upper bound, and a rule could express it.
pub fn ceiling(right: &ActionRight) -> Option<Ceiling> {
    if right.own_only || right.is_first_match {
        return None;
    }

    Ceiling::of(&parse_tests(&right.conditions).ok()?)
}

/// The requests that a right permits. `None` if no rule could express its tests.
pub fn clause(right: &ActionRight) -> Option<Clause> {
    let written = parse_tests(&right.conditions).ok()?;
    let tests = written.iter().flat_map(RuleTest::lowered).cloned().collect();
    Some(Clause { tests, is_own: right.own_only, ..Clause::default() })
}

/// Compares the amount of a request with a limit, as in `80 is outside: up to 50 GBP`. Also returns
/// whether it is within. `None` if the request has no amount that the limit bounds.
pub fn compare_amount(right: &ActionRight, properties: &Properties) -> Option<(String, bool)> {
    let tests = clause(right)?.tests;
    let bounds = Vec::from_iter(tests.iter().filter(|test| matches!(test, Test::Compare(..))));
    let amount = bounds.iter().find_map(|test| properties.get(test.property()?))?;

    let is_within = bounds.iter().all(|test| test.result(properties) != Some(false));
    let relation = if is_within { "within" } else { "outside" };
    Some((format!("{amount} is {relation}: {}", right.words()), is_within))
}

fn lines_at(matrix: &ActionMatrix, action: &(EntityId, Arc<str>), place: &LimitPlace) -> Vec<Line> {
    let columns = Vec::from_iter(matrix.groups.iter().map(|it| cells_at(it, action, place)));
    let height = columns.iter().map(Vec::len).fold(1, usize::max);

    let line = |at: usize| Line {
        action: action.clone(),
        place: place.clone(),
        is_alternative: at > 0,
        cells: columns.iter().map(|cells| cells.get(at).cloned()).collect(),
    };
    (0..height).map(line).collect()
}

/// The limits of a group at a place, the nearest first. An inherited limit is left out if a nearer
/// one exceeds it.
fn cells_at(
    group: &GroupActions,
    (entity, action): &(EntityId, Arc<str>),
    place: &LimitPlace,
) -> Vec<LimitCell> {
    let is_set_at = |right: &ActionRight, at: &Place| granted_at(right).contains(at);
    let mut rights = Vec::from_iter(group.rights.iter().enumerate());
    rights.retain(|(_, it)| it.entity == *entity && it.action == *action && applies_at(it, place));
    rights.sort_by_key(|(_, it)| (!is_set_at(it, &place.place), is_set_at(it, &Place::Org)));

    let mut cells = Vec::new();
    let mut nearer: Vec<Clause> = Vec::new();
    for (position, right) in rights {
        let own = clause(right);
        let is_exceeded = |own: &Clause| nearer.iter().any(|other| own.is_covered_by(&[other]));
        if is_set_at(right, &place.place) || !own.as_ref().is_some_and(is_exceeded) {
            cells.push(LimitCell { right: position, text: cell_text(right, place) });
            nearer.extend(own);
        }
    }
    cells
}

/// The amount, in brackets if the place inherits it.
fn cell_text(right: &ActionRight, place: &LimitPlace) -> String {
    let limit = right.words();
    let has_only_conditions = limit.amount.is_empty() && !limit.also.is_empty();
    let text = if has_only_conditions { "no limit, if…" } else { limit.headline() };

    if granted_at(right).contains(&place.place) { text.to_owned() } else { format!("({text})") }
}
