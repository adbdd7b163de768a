//! The dialogs that create, edit and delete a rule.

use bailiwick_policy::condition::RuleTest;
use bailiwick_policy::ids::{RuleId, Tick};
use bailiwick_policy::model::access_rule::{AccessRule, RuleAction, unused_id};
use bailiwick_policy::model::ceiling::Ceiling;
use bailiwick_policy::moment::moment;
use bailiwick_policy::place::{Bounds, Place};

use super::staging::{check_not_pending, pending_rules, seen, stage_removal};
use super::{all, limit_of};
use crate::cli::args::parse_amount;
use crate::cli::invocation::{Invocation, Parsed};
use crate::console::effect::Effects;
use crate::console::screens::prelude::*;
use crate::limit_table::parse_tests;

const GROUP: FormField = fields::USER_GROUP.flag("--group");
const ALLOW: FormField =
    FormField::text("Action", "A type of resource and an action, such as refund/issue.");
pub const UP_TO: FormField = FormField::text("Up to", "The highest amount, such as 50 or 49.99.");
const TESTS: FormField =
    FormField::text("Only if", "Optional, as in: creator != subject and store is open");
const AT: FormField = FormField::new(
    "Only at",
    "Stores, zones or concepts, separated by commas. Empty means everywhere.",
    Kind::Place,
)
.flag("--place")
.list()
.extra();
const EXCEPT: FormField = FormField::new(
    "Except at",
    "Optional: stores, zones or concepts, separated by commas.",
    Kind::Place,
)
.flag("--except-place")
.list()
.extra();
pub const FROM: FormField = fields::FROM;
pub const UNTIL: FormField = fields::UNTIL.extra();

pub fn create(model: &mut Model) {
    let lines = [GROUP, ALLOW, UP_TO, TESTS, AT, EXCEPT, FROM, UNTIL].map(|field| (field, ""));
    let note = "Members may do this where they work. An empty amount is unlimited.";

    Form::new("New rule", note, &lines, submit_new).open(model);
}

pub fn edit(model: &mut Model, rule: &AccessRule) {
    let terms = &rule.terms;
    let list = |places: &[Place]| Vec::from_iter(places.iter().map(Place::to_string)).join(",");
    let time = |tick: Option<Tick>| tick.map(moment).unwrap_or_default();
    let texts = [
        (TESTS, Vec::from_iter(terms.tests.iter().map(RuleTest::to_string)).join(" and ")),
        (AT, list(&terms.at)),
        (EXCEPT, list(&terms.except)),
        (FROM, time(terms.bounds.not_before)),
        (UNTIL, time(terms.bounds.not_after)),
    ];
    let lines = texts.each_ref().map(|(field, text)| (*field, text.as_str()));

    let id = rule.id.clone();
    let submit = move |model: &mut Model, form: &Form, _: &mut Effects| {
        check_not_pending(model, &id, Some(form))?;
        let command = ["rule", "edit", id.as_str()].map(str::to_owned);
        command_line::ask_in_words(model, [command.to_vec(), edit_flags(form)?].concat(), form)
    };

    let form = Form::new(format!("Rule {}", rule.id), "All conditions must hold.", &lines, submit);
    Form { only_changed: true, seen: seen(model), ..form }.open(model);
}

/// Stages the removal of a rule. If the rule is an unlinked copy that fills an exception of another
/// rule, that exception is removed too.
pub fn remove(model: &mut Model, rule: &AccessRule) {
    let terms = &rule.terms;
    if let [place] = terms.at.as_slice()
        && all(model).iter().any(|general| fills_exception(rule, general))
    {
        return remove_limit(model, &rule.id, place, terms.bounds);
    }

    let limit = limit_of(&terms.tests);
    let title = format!("delete rule {} of user-group:{}: {limit}", rule.id, terms.group);
    if let Err(error) = stage_removal(model, title, &rule.id) {
        model.notify(Tone::Warn, error);
    }
}

/// Whether `local` is a variant of `general` for places that `general` excludes.
fn fills_exception(local: &AccessRule, general: &AccessRule) -> bool {
    let ceilings = Ceiling::of(&general.terms.tests).zip(Ceiling::of(&local.terms.tests));

    general.terms.group == local.terms.group
        && general.terms.allow == local.terms.allow
        && local.terms.at.iter().all(|place| general.terms.except.contains(place))
        && ceilings.is_some_and(|(general, local)| local.is_variant_of(&general))
}

/// Stages the removal of a place's limit, or of all its limits if `bounds` has no end.
pub fn remove_limit(model: &mut Model, rule: &RuleId, place: &Place, bounds: Bounds) {
    if let Err(error) = check_not_pending(model, rule, None) {
        return model.notify(Tone::Warn, error);
    }

    let mut words = ["rule", "limit", rule.as_str(), "--remove"].map(str::to_owned).to_vec();
    words.push(format!("--place={place}"));

    // A right also ends when its rule does. That end belongs to no limit, so it cannot select one.
    let general = all(model).into_iter().find(|general| general.id == *rule);
    let rule_end = general.and_then(|general| general.terms.bounds.not_after);
    let limit_end = bounds.not_after.filter(|end| Some(*end) != rule_end);
    words.extend(limit_end.map(|end| format!("--until={}", moment(end))));

    if let Ok(Parsed::Command(command)) = Invocation::parse(words) {
        command_line::ask(model, command, None, None);
    }
}

/// Makes the ID of a new rule. The cluster refuses the rule if someone takes the ID meanwhile.
pub fn new_id(model: &Model, form: &Form, words: &str) -> Result<RuleId, String> {
    let mut taken = pending_rules(model, Some(form));
    taken.extend(all(model).iter().map(|rule| rule.id.clone()));

    unused_id(words, |id| taken.contains(id))
        .ok_or_else(|| "Action: the type of resource needs ASCII letters or digits".to_owned())
}

fn submit_new(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let group = form.entry_for(GROUP).required()?;
    let allow = form.entry_for(ALLOW).parse_required(str::parse::<RuleAction>)?;
    let range = form.entry_for(UP_TO).parse(parse_range)?;
    let tests = form.entry_for(TESTS).parse(parse_tests)?.unwrap_or_default();

    // The place keeps the ID apart from those of other places' rules, which may be hidden.
    let places = form.entry_for(AT).parse_list(str::parse)?;
    let place = places.first().filter(|place| **place != Place::Org).map_or("", Place::code);
    let id = new_id(model, form, &format!("{place} {group} {allow}"))?;

    let mut words = ["rule", "create", id.as_str()].map(str::to_owned).to_vec();
    words.push(format!("--allow={allow}"));
    words.extend(range.iter().chain(&tests).map(|test| format!("--if={test}")));
    words.extend([GROUP, AT, EXCEPT, FROM, UNTIL].into_iter().filter_map(|field| form.flag(field)));
    command_line::ask_in_words(model, words, form)
}

/// The flags of `rule edit` for the fields that were changed.
fn edit_flags(form: &Form) -> Result<Vec<String>, String> {
    let clearing_flags = [
        (TESTS, "--no-if"),
        (AT, "--place=org"),
        (EXCEPT, "--no-except-place"),
        (FROM, "--no-from"),
        (UNTIL, "--no-until"),
    ];

    let mut flags = Vec::new();
    for (field, clearing_flag) in clearing_flags {
        let entry = form.entry_for(field);
        let Some(text) = entry.text.as_deref() else { continue };

        // The form has shown the whole list, so an item that it lacks was deleted on purpose.
        if text.is_empty() || field == TESTS || field == EXCEPT {
            flags.push(clearing_flag.to_owned());
        }
        if field == TESTS {
            let tests = entry.parse(parse_tests)?.unwrap_or_default();
            flags.extend(tests.iter().map(|test| format!("--if={test}")));
        } else if !text.is_empty() {
            flags.extend(form.flag(field));
        }
    }

    if flags.is_empty() {
        return Err("nothing to change: edit a field, or press esc".to_owned());
    }
    Ok(flags)
}

/// The range starts at zero, because tills often record a return as a negative amount.
fn parse_range(text: &str) -> Result<RuleTest, String> {
    let range = format!("resource.amount in 0..{}", parse_amount(text)?);
    range.parse().map_err(|_empty| "the amount must be at least 0".to_owned())
}
