//! The dialogs that create, edit and delete a rule.

use bailiwick_policy::condition::RuleTest;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::model::access_rule::{AccessRule, RuleAction, RuleCommand};
use bailiwick_policy::moment::moment;
use bailiwick_policy::place::Place;

use super::staging::{check_not_pending, pending_rules, seen, stage};
use super::{all, limit_of};
use crate::cli::args::parse_amount;
use crate::cli::limits::{self, Ceiling};
use crate::console::effect::Effects;
use crate::console::screens::prelude::*;
use crate::limit_table::parse_tests;
use crate::parse::parse_place;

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

const RESTORE: &str = "general limit";
const AFTERWARDS: FormField = FormField::choice(
    "Afterwards",
    "A wider rule excepts this place.",
    &[
        (RESTORE, "the exception is removed too"),
        ("nothing", "the group can no longer do it there"),
    ],
);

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

/// Stages the removal of a rule. For a local limit, it first asks what applies afterwards.
pub fn remove(model: &mut Model, rule: &AccessRule) {
    let limit = limit_of(&rule.terms.tests);
    let title = format!("delete rule {} of user-group:{}: {limit}", rule.id, rule.terms.group);
    let removal = (rule.id.clone(), RuleCommand::Remove);

    let own = Ceiling::of_tests(rule.terms.tests.clone());
    let Some((own, general)) = own.zip(limits::restore(rule, &all(model))) else {
        if let Err(error) = stage(model, title, vec![removal], None) {
            model.notify(Tone::Warn, error);
        }
        return;
    };

    let restored = general.amount.map_or_else(|| "the wider limit".to_owned(), |it| it.to_string());
    let restoring = format!("delete rule {}: up to {} → {restored}", rule.id, own.amount);
    let before = seen(model);
    let submit = move |model: &mut Model, form: &Form, _: &mut Effects| {
        let choices = one_of([(RESTORE, true), ("nothing", false)]);
        if seen(model) != before {
            return Err("the rules have changed: press esc, and delete the rule again".to_owned());
        }

        if form.entry_for(AFTERWARDS).parse_required(choices)? {
            let rules = [general.rules.clone(), vec![removal.clone()]].concat();
            stage(model, restoring.clone(), rules, Some(form))
        } else {
            stage(model, title.clone(), vec![removal.clone()], Some(form))
        }
    };
    Form::new(format!("Delete rule {}", rule.id), "", &[(AFTERWARDS, RESTORE)], submit)
        .reopen(model);
}

fn submit_new(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let group = form.entry_for(GROUP).required()?;
    let allow = form.entry_for(ALLOW).parse_required(str::parse::<RuleAction>)?;
    let range = form.entry_for(UP_TO).parse(parse_range)?;
    let tests = form.entry_for(TESTS).parse(parse_tests)?.unwrap_or_default();

    let mut taken = pending_rules(model, Some(form));
    taken.extend(all(model).iter().map(|rule| rule.id.clone()));

    // The place keeps the ID apart from those of other places' rules, which may be hidden.
    let places = form.entry_for(AT).parse_list(parse_place)?;
    let place = places.first().filter(|it| **it != Place::Org).map_or("", Place::code);
    let id = limits::unused_id(&taken, &format!("{place} {group} {allow}"))?;

    let mut words = ["rule", "create", id.as_str()].map(str::to_owned).to_vec();
    words.push(format!("--allow={allow}"));
    words.extend(range.iter().chain(&tests).map(|test| format!("--if={test}")));
    words.extend([GROUP, AT, EXCEPT, FROM, UNTIL].into_iter().filter_map(|it| form.flag(it)));
    command_line::ask_in_words(model, words, form)
}

/// The flags of `rule edit` for the fields that were changed.
fn edit_flags(form: &Form) -> Result<Vec<String>, String> {
    let clearing = [
        (TESTS, "--no-if"),
        (AT, "--place=org"),
        (EXCEPT, "--no-except-place"),
        (FROM, "--no-from"),
        (UNTIL, "--no-until"),
    ];

    let mut flags = Vec::new();
    for (field, cleared) in clearing {
        let entry = form.entry_for(field);
        match entry.text.as_deref() {
            None => {}
            Some("") => flags.push(cleared.to_owned()),
            Some(_) if field == TESTS => {
                let tests = entry.parse_required(parse_tests)?;
                flags.extend(tests.iter().map(|test| format!("--if={test}")));
            }
            Some(_) => flags.extend(form.flag(field)),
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
