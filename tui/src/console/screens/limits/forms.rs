//! The dialogs that change a limit.

use bailiwick_policy::condition::{Decimal, split_tests};
use bailiwick_policy::model::access_rule::AccessRule;
use bailiwick_policy::place::Place;
use bailiwick_policy::report::actions::{ActionRight, LimitPlace};

use super::{MATRIX, Selection, matrix, selected};
use crate::cli::args::{ActionsVerb, AnyMatrix, ControlVerb, EntityVerb, PolicyVerb, parse_amount};
use crate::console::effect::Effects;
use crate::console::places;
use crate::console::screens::prelude::*;
use crate::console::screens::rules;
use crate::console::screens::rules::forms::{FROM, UNTIL, UP_TO};
use crate::console::screens::rules::staging::{check_not_pending, seen};
use crate::limit_table::{applies_at, ceiling, granted_at};

/// The number of form fields over which the tests of a table's row are spread.
const ROW_LINES: usize = 4;

const CONDITION: FormField = FormField::new(
    "Condition",
    "Such as resource.amount >= 0, or creator != subject. Optional.",
    Kind::Checked(|text| bailiwick_policy::condition::parse_all(text).map(drop)),
)
.flag("--require");

/// Opens Limits with the form for a new rule.
pub fn new_rule(model: &mut Model) {
    go(model, View::LimitMatrix);
    rules::forms::create(model);
}

/// Asks for the amount at the row's place. A limit without one, and a row of an action table at
/// its own place, have their conditions edited instead.
pub(super) fn edit(model: &mut Model, effects: &mut Effects) {
    let Some(selection) = selected(model) else { return };
    let right = &selection.right;
    let is_own_row = right.rule.is_none() && granted_at(right).contains(&selection.place.place);

    if is_own_row || ceiling(right).is_none() {
        edit_conditions(model, effects);
    } else {
        open_amount_form(model, selection);
    }
}

pub(super) fn pick_place(model: &mut Model, _: &mut Effects) {
    model.limits.edited = selected(model);
    let lists = [View::Zones, View::Allocate, View::Concepts];
    Picker::open(model, "Where does the limit differ?", &lists, on_place_picked);
}

fn on_place_picked(model: &mut Model, item: &Item) {
    match (model.limits.edited.take(), locate(model, item)) {
        (Some(selection), Some(place)) => open_amount_form(model, Selection { place, ..selection }),
        _loading => model.notify(Tone::Warn, "the places are still loading: try again"),
    }
}

pub(super) fn edit_conditions(model: &mut Model, _: &mut Effects) {
    let Some(Selection { right, .. }) = selected(model) else { return };

    match right.rule {
        Some(_) => with_rule(model, &right, rules::forms::edit),
        None => edit_row(model, &right),
    }
}

pub(super) fn remove(model: &mut Model, _: &mut Effects) {
    let Some(Selection { right, .. }) = selected(model) else { return };

    match (&right.limit_of, right.at.as_slice()) {
        (Some(rule), [place]) => rules::forms::remove_limit(model, rule, place, right.bounds),
        _other => with_rule(model, &right, rules::forms::remove),
    }
}

pub(super) fn export(model: &mut Model, _: &mut Effects) {
    let note = "The file has all actions and places. An existing file is never overwritten.";
    let lines = [(fields::NEW_FILE.flag("--out"), "limits.csv")];
    let build = |[file]: [FormEntry; 1]| {
        Ok(Subcommand::Policy(PolicyVerb::Matrix(AnyMatrix::Actions {
            out: Some(file.required()?.into()),
        })))
    };

    Form::command("Save the limits as CSV", note, &["policy", "matrix", "actions"], lines, build)
        .open(model);
}

/// Calls `open` with the rule behind a right, if the rules are loaded.
fn with_rule(model: &mut Model, right: &ActionRight, open: fn(&mut Model, &AccessRule)) {
    match rules::all(model).iter().find(|rule| Some(&rule.id) == right.written_rule()) {
        Some(rule) => open(model, rule),
        None => model.notify(Tone::Warn, "the rules are still loading: try again"),
    }
}

fn open_amount_form(model: &mut Model, selection: Selection) {
    let amount =
        ceiling(&selection.right).map(|ceiling| ceiling.amount.to_string()).unwrap_or_default();
    let note = "Other conditions stay, as do the limits of places within this one.";
    let mut lines = vec![(UP_TO, amount.as_str())];
    if selection.right.rule.is_some() {
        lines.extend([(UNTIL, ""), (FROM, "")]);
    }

    let title = selection.describe();
    let submit = move |model: &mut Model, form: &Form, _: &mut Effects| {
        submit_amount(model, form, &selection)
    };
    Form { seen: seen(model), ..Form::new(title, note, &lines, submit) }.open(model);
}

fn submit_amount(model: &mut Model, form: &Form, selection: &Selection) -> Result<(), String> {
    let amount = form.entry_for(UP_TO).parse_required(parse_amount)?;
    let Selection { right, place, .. } = selection;
    let Some(rule) = right.written_rule() else { return raise_row(model, form, selection, amount) };
    check_not_pending(model, rule, Some(form))?;

    // The rule itself is edited only if the place is its whole scope, and the change is permanent.
    // Any other change becomes a local limit.
    let is_whole_rule = right.limit_of.is_none()
        && right.at == std::slice::from_ref(&place.place)
        && !has_wider_rule(model, selection);
    let period = Vec::from_iter([FROM, UNTIL].into_iter().filter_map(|field| form.flag(field)));

    let mut words = if is_whole_rule && period.is_empty() {
        ["rule", "edit", rule.as_str()].map(str::to_owned).to_vec()
    } else {
        let place = format!("--place={}", place.place);
        ["rule", "limit", rule.as_str(), &place].map(str::to_owned).to_vec()
    };
    words.push(format!("--up-to={amount}"));
    stage_amount(model, form, [words, period].concat(), selection, amount)
}

/// Whether another rule of the group applies at a place that contains the selected one. The
/// selected rule may then be an unlinked copy of it.
fn has_wider_rule(model: &Model, Selection { group, right, place, .. }: &Selection) -> bool {
    let groups = matrix(model, MATRIX).into_iter().flat_map(|matrix| &matrix.groups);
    let mut rights = groups.filter(|other| other.id == *group).flat_map(|group| &group.rights);

    rights.any(|other| {
        other.rule.is_some()
            && other.rule_action() == right.rule_action()
            && other.at != right.at
            && place.is_in(&other.at)
    })
}

/// A row of an action table has no exceptions, so a place can only get a rule with a higher amount.
fn raise_row(
    model: &mut Model,
    form: &Form,
    selection: &Selection,
    amount: Decimal,
) -> Result<(), String> {
    let Selection { group, right, place, .. } = selection;
    let ceiling = ceiling(right).ok_or("this limit has no highest amount")?;
    if amount <= ceiling.amount {
        return Err("a row of an action table permits more, and cannot except a place: lower the \
                    row itself, then raise the limit at the other places"
            .to_owned());
    }

    let id_words = format!("{} {group} {}", place.place.code(), right.entity);
    let id = rules::forms::new_id(model, form, &id_words)?;
    let mut words = ["rule", "create", id.as_str()].map(str::to_owned).to_vec();
    words.push(format!("--group={group}"));
    words.push(format!("--allow={}", right.rule_action()));
    words.push(format!("--place={}", place.place));
    words.extend(ceiling.tests_up_to(amount)?.iter().map(|test| format!("--if={test}")));
    stage_amount(model, form, words, selection, amount)
}

/// Stages a command under a title with the old and the new amount.
fn stage_amount(
    model: &mut Model,
    form: &Form,
    words: Vec<String>,
    selection: &Selection,
    amount: Decimal,
) -> Result<(), String> {
    command_line::ask_in_words(model, words, form)?;

    // With a period, the command's own description is more informative.
    let has_period = [FROM, UNTIL].into_iter().any(|field| form.flag(field).is_some());
    if !has_period && let Some(asked) = model.asked.get_mut(&QueryKey::Words) {
        asked.title.get_or_insert(describe_new_amount(selection, amount));
    }
    Ok(())
}

fn describe_new_amount(selection: &Selection, amount: Decimal) -> String {
    // The old amount is unknown at a picked place where the selected limit does not apply.
    let old = ceiling(&selection.right).filter(|_| applies_at(&selection.right, &selection.place));
    match old {
        Some(old) => format!("{}: up to {} → {amount}", selection.describe(), old.amount),
        None => format!("{}: up to {amount}", selection.describe()),
    }
}

fn edit_row(model: &mut Model, right: &ActionRight) {
    let entity = right.entity.to_string();
    let row = right.row;
    let build = move |lines: [FormEntry; ROW_LINES]| {
        let require = lines.into_iter().filter_map(|line| line.text).collect();
        // The form starts with the row's conditions, so the user has deleted any that it lacks.
        let edit = ActionsVerb::Edit { entity: entity.clone(), row, require, drop_omitted: true };
        Ok(Subcommand::AccessControl(ControlVerb::Entity(EntityVerb::Actions(edit))))
    };

    let tests = split_tests(&right.conditions);
    let mut chunks = tests.chunks(tests.len().div_ceil(ROW_LINES).max(1));
    let texts = [(); ROW_LINES].map(|()| chunks.next().unwrap_or_default().join(" and "));
    let lines = texts.each_ref().map(|text| (CONDITION, text.as_str()));

    let title = format!("Limits of {} {}", right.action, right.entity);
    let note = "All conditions must hold. They apply to everyone who has this row.";
    let words = [
        "access-control",
        "entity",
        "actions",
        "edit",
        right.entity.as_str(),
        &format!("--row={row}"),
        "--drop-omitted",
    ];
    Form::command(title, note, &words, lines, build).open(model);
}

/// Finds the zones and concepts above a picked place. Returns `None` until they are loaded.
fn locate(model: &Model, item: &Item) -> Option<LimitPlace> {
    let (zone, concept) = match item {
        Item::Zone { zone, .. } => (zone.parent.as_ref(), None),
        Item::Concept { concept, .. } => (None, concept.parent.as_ref()),
        Item::Store { store, .. } => (store.zone.as_ref(), store.concept.as_ref()),
        _other => return None,
    };

    // The direct parents are taken from the item, because a store's admin cannot list them.
    let parents =
        zone.cloned().map(Place::Zone).into_iter().chain(concept.cloned().map(Place::Concept));
    let mut within = Vec::from_iter(parents);

    let zone = zone.map(|code| (QueryKey::Zones, code.as_str()));
    let concept = concept.map(|code| (QueryKey::Concepts, code.as_str()));

    for (tree, parent) in zone.into_iter().chain(concept) {
        let loaded = places::loaded(model, tree)?.iter().filter_map(as_place);
        within.extend(loaded.filter(|place| places::is_within(model, tree, parent, place.code())));
    }
    Some(LimitPlace::new(as_place(item)?, name_of(item), within))
}

fn as_place(item: &Item) -> Option<Place> {
    id(item)?.to_string().parse().ok()
}
