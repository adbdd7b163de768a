//! The dialogs that create a rule and change a limit.

use bailiwick_policy::command::Reference;
use bailiwick_policy::condition::{RuleTest, split_tests};
use bailiwick_policy::model::access_rule::{RuleAction, RuleCommand, RuleEdit, RuleTerms};
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::report::actions::{ActionRight, LimitPlace};
use bailiwick_policy::report::limit::Limit;

use super::staging::{loaded, pending_rules, stage, unused_id};
use super::{Selection, selected};
use crate::cli::args::{ActionsVerb, EntityVerb, parse_amount};
use crate::cli::limits::{self, Ceiling};
use crate::console::effect::Effects;
use crate::console::places;
use crate::console::screens::prelude::*;
use crate::limit_table::{granted_at, parse_tests};

const GROUP: FormField = fields::USER_GROUP;
const ALLOW: FormField =
    FormField::text("Action", "A type of resource and an action, such as refund/issue.");
const UP_TO: FormField = FormField::text("Up to", "The highest amount, such as 50 or 49.99.");
const TESTS: FormField =
    FormField::text("Only if", "Optional, as in: creator != subject and store is open");
const AT: FormField = FormField::new(
    "Only at",
    "Stores, zones or concepts, separated by commas. Empty means everywhere.",
    Kind::Place,
)
.list()
.extra();
const EXCEPT: FormField = FormField::new(
    "Except at",
    "Optional: stores, zones or concepts, separated by commas.",
    Kind::Place,
)
.list()
.extra();

/// The fields over which the tests of a table's row are spread.
const ROW_LINES: usize = 4;

const CONDITION: FormField = FormField::new(
    "Condition",
    "Such as resource.amount <= 50, or creator != subject. Optional.",
    Kind::Checked(|text| bailiwick_policy::condition::parse_all(text).map(drop)),
)
.flag("--require");

/// Opens Limits with the form for a new rule.
pub fn new_rule(model: &mut Model) {
    go(model, View::LimitMatrix);
    let fields = [GROUP, ALLOW, UP_TO, TESTS, AT, EXCEPT].map(|field| (field, ""));
    let note = "Members may do this where they work. An empty amount is unlimited.";
    Form::new("New rule", note, &fields, submit_rule).open(model);
}

/// Asks for the amount at the row's place. A limit without one, and a row of an action table at
/// its own place, have their conditions edited instead.
pub(super) fn edit(model: &mut Model, fx: &mut Effects) {
    let Some(selection) = selected(model) else { return };
    let right = &selection.right;
    let is_own_row = right.rule.is_none() && granted_at(right).contains(&selection.place.place);

    if is_own_row || Ceiling::of(right).is_none() {
        edit_conditions(model, fx);
    } else {
        ask_amount(model, selection);
    }
}

pub(super) fn pick_place(model: &mut Model, _: &mut Effects) {
    model.limits.edited = selected(model);
    let lists = [View::Zones, View::Allocate, View::Concepts];
    Picker::open(model, "Where does the limit differ?", &lists, |model, item| {
        match (model.limits.edited.take(), locate(model, item)) {
            (Some(selection), Some(place)) => ask_amount(model, Selection { place, ..selection }),
            _loading => model.notify(Tone::Warn, "the places are still loading: try again"),
        }
    });
}

pub(super) fn edit_conditions(model: &mut Model, _: &mut Effects) {
    let Some(selection) = selected(model) else { return };
    let right = &selection.right;
    let Some(rule) = &right.rule else { return edit_row(model, right) };

    let list = |places: &[Place]| Vec::from_iter(places.iter().map(Place::to_string)).join(",");
    let at = list(&right.at);
    let except = list(&right.except);
    let fields = [(TESTS, right.conditions.as_str()), (AT, at.as_str()), (EXCEPT, except.as_str())];

    let note = "All conditions must hold.";
    Form::new(format!("Rule {rule}"), note, &fields, submit_conditions).open(model);
    model.limits.edited = Some(selection);
}

pub(super) fn remove(model: &mut Model, _: &mut Effects) {
    let Some(Selection { group_name, right, .. }) = selected(model) else { return };
    let Some(rule) = right.rule.clone() else { return };

    let title = format!("delete rule {rule} of {group_name}: {}", right.words().headline());
    if let Err(error) = stage(model, title, vec![(rule, RuleCommand::Remove)]) {
        model.notify(Tone::Warn, error);
    }
}

fn submit_rule(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let group = form.entry_for(GROUP).required()?;
    let allow = form.entry_for(ALLOW).parse_required(str::parse::<RuleAction>)?;
    let mut tests = Vec::from_iter(form.entry_for(UP_TO).parse(parse_range)?);
    tests.extend(entered_tests(form)?);

    let rule = unused_id(model, &format!("{group} {allow}"))?;
    let title = format!("let {group} {} {}: {}", allow.action, allow.entity, in_words(&tests));
    let terms: RuleTerms<Reference> = RuleTerms {
        group: group.as_str().into(),
        allow,
        tests,
        at: entered_places(form, AT)?,
        except: entered_places(form, EXCEPT)?,
        bounds: Bounds::ALWAYS,
    };
    stage(model, title, vec![(rule, RuleCommand::Create(terms))])
}

fn ask_amount(model: &mut Model, selection: Selection) {
    let amount = Ceiling::of(&selection.right).map(|it| it.amount.to_string()).unwrap_or_default();
    let note = "Other conditions stay, as do the limits of places within this one.";
    Form::new(selection.describe(), note, &[(UP_TO, amount.as_str())], submit_amount).open(model);
    model.limits.edited = Some(selection);
}

fn submit_amount(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let amount = form.entry_for(UP_TO).parse_required(parse_amount)?;
    let selection = edited(model)?;

    let Selection { group, right, place, .. } = selection;
    let cell = limits::Selection { group, right, place };
    let change = limits::plan(loaded(model)?, &cell, amount, pending_rules(model))?;

    let before = change.before.map(|before| format!("{before} → ")).unwrap_or_default();
    let title = format!("{}: up to {before}{amount}", selection.describe());
    stage(model, title, change.rules)
}

fn submit_conditions(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let rule = edited(model)?.right.rule.clone().ok_or("no rule selected")?;
    let tests = entered_tests(form)?;

    let title = format!("edit rule {rule}: {}", in_words(&tests));
    let edit = RuleEdit {
        tests: Some(tests),
        at: Some(entered_places(form, AT)?),
        except: Some(entered_places(form, EXCEPT)?),
        ..RuleEdit::default()
    };
    stage(model, title, vec![(rule, RuleCommand::Edit(edit))])
}

/// The cell of the open form. Fails if someone has changed its limit, which the form would undo.
fn edited(model: &Model) -> Result<&Selection, &'static str> {
    let selection = model.limits.edited.as_ref().ok_or("no limit selected")?;
    let group = loaded(model)?.groups.iter().find(|group| group.id == selection.group);
    if group.is_some_and(|group| group.rights.contains(&selection.right)) {
        return Ok(selection);
    }
    Err("this limit has changed since you opened the form: press esc to see it")
}

fn edit_row(model: &mut Model, right: &ActionRight) {
    let entity = right.entity.to_string();
    let row = right.row;
    let build = move |lines: [FormEntry; ROW_LINES]| {
        let require = lines.into_iter().filter_map(|line| line.text).collect();
        let edit = ActionsVerb::Edit { entity: entity.clone(), row, require };
        Ok(Subcommand::Entity(EntityVerb::Actions(edit)))
    };

    let tests = split_tests(&right.conditions);
    let mut chunks = tests.chunks(tests.len().div_ceil(ROW_LINES).max(1));
    let texts = [(); ROW_LINES].map(|()| chunks.next().unwrap_or_default().join(" and "));
    let lines = texts.each_ref().map(|text| (CONDITION, text.as_str()));

    let title = format!("Limits of {} {}", right.action, right.entity);
    let note = "All conditions must hold. They apply to everyone who has this row.";
    let words = ["entity", "actions", "edit", right.entity.as_str(), &format!("--row={row}")];
    Form::command(title, note, &words, lines, build).open(model);
}

/// Finds the zones and concepts above a picked place. `None` until they are loaded.
fn locate(model: &Model, item: &Item) -> Option<LimitPlace> {
    let (zone, concept) = match item {
        Item::Zone { zone, .. } => (zone.parent.as_ref(), None),
        Item::Concept { concept, .. } => (None, concept.parent.as_ref()),
        Item::Store { store, .. } => (store.zone.as_ref(), store.concept.as_ref()),
        _other => return None,
    };
    let zone = zone.map(|code| (QueryKey::Zones, code.as_str()));
    let concept = concept.map(|code| (QueryKey::Concepts, code.as_str()));

    let mut within = Vec::new();
    for (tree, parent) in zone.into_iter().chain(concept) {
        let all = places::loaded(model, tree)?.iter().filter_map(as_place);
        within.extend(all.filter(|it| places::is_within(model, tree, parent, it.code())));
    }
    Some(LimitPlace::new(as_place(item)?, name_of(item), within))
}

fn as_place(item: &Item) -> Option<Place> {
    id(item)?.to_string().parse().ok()
}

fn entered_tests(form: &Form) -> Result<Vec<RuleTest>, String> {
    Ok(form.entry_for(TESTS).parse(parse_tests)?.unwrap_or_default())
}

fn entered_places(form: &Form, field: FormField) -> Result<Vec<Place>, String> {
    form.entry_for(field).parse_list(str::parse::<Place>)
}

fn in_words(tests: &[RuleTest]) -> Limit {
    Limit::of_tests(tests.iter().flat_map(RuleTest::lowered))
}

/// The range starts at zero, because tills often record a return as a negative amount.
fn parse_range(text: &str) -> Result<RuleTest, String> {
    let range = format!("resource.amount in 0..{}", parse_amount(text)?);
    range.parse().map_err(|_empty| "the amount must be at least 0".to_owned())
}
