//! Turns what people type into the values that commands take, and validates it while they type.

use bailiwick_policy::ids::Tick;
use bailiwick_policy::report::list::Anchor;

use super::field::{Choices, Day, Kind};
use super::{FieldError, Form, suggest};
use crate::console::model::Model;
use crate::console::query::{Query, QueryKey};
use crate::console::text_input::TextInput;
use crate::time::{describe_day, describe_end, parse_ahead, parse_until, without_local};

/// The most IDs without a kind that are looked up for one form.
const LOOKUPS_MAX: usize = 12;

/// A search for an ID without a kind in one of the lists that may have it.
struct Lookup<'a> {
    id: &'a str,
    prefix: &'static str,
    query: Query,
}

/// The values of a field.
fn values(form: &Form, at: usize) -> Vec<&str> {
    let text = form.text(at);
    let parts: Vec<&str> =
        if form.field(at).is_list { text.split(',').map(str::trim).collect() } else { vec![text] };
    parts.into_iter().filter(|part| !part.is_empty()).collect()
}

/// Whether a value is a bare ID, such as `north-7` for `store:north-7`.
fn lacks_kind(kind: &Kind, value: &str) -> bool {
    match kind {
        Kind::Place => !value.contains(':') && !value.eq_ignore_ascii_case("org"),
        Kind::Subject => !value.contains(':'),
        _ => false,
    }
}

/// The searches that find the kinds of the form's bare IDs.
fn lookups<'a>(model: &Model, form: &'a Form) -> Vec<Lookup<'a>> {
    if model.org.is_none() {
        return Vec::new();
    }

    let mut ids = Vec::new();
    for at in 0..form.lines.len() {
        let kind = form.field(at).kind;
        let bare = values(form, at).into_iter().filter(|value| lacks_kind(&kind, value));
        ids.extend(bare.map(|id| (id, suggest::lists(&kind))));
    }

    // The lower keys are those of the suggestions.
    let keys = 2 * suggest::LISTS_MAX..;
    let searches = ids
        .into_iter()
        .take(LOOKUPS_MAX)
        .flat_map(|(id, lists)| lists.into_iter().map(move |(prefix, list)| (id, prefix, list)));

    let mut lookups = Vec::new();
    for ((id, prefix, list), key) in searches.zip(keys) {
        let query = Query::rows(model, QueryKey::Suggest(key), list, "").with(|query| {
            query.anchor = Anchor::From(id.to_owned());
            query.limit = 1;
        });
        lookups.push(Lookup { id, prefix, query });
    }
    lookups
}

pub fn queries(model: &Model, form: &Form) -> Vec<Query> {
    lookups(model, form).into_iter().map(|lookup| lookup.query).collect()
}

/// Whether an ID is still being looked up. Enter waits for that.
pub fn is_loading(model: &Model, form: &Form) -> bool {
    lookups(model, form).iter().any(|Lookup { query, .. }| {
        model.requests.since(query.key).is_some() && suggest::rows(model, query).is_none()
    })
}

/// Adds the kind to an ID, if exactly one kind of object has it.
fn with_kind(model: &Model, form: &Form, kind: &Kind, id: &str) -> Result<String, String> {
    let lookups = lookups(model, form);
    let mut found = Vec::new();
    for (prefix, _) in suggest::lists(kind) {
        let lookup = lookups.iter().find(|lookup| lookup.id == id && lookup.prefix == prefix);
        // A pasted column has more IDs than are looked up here. The command resolves the others.
        let Some(lookup) = lookup else { return Ok(id.to_owned()) };
        let Some(rows) = suggest::rows(model, &lookup.query) else {
            return Err(format!("cannot look up `{id}`: add its kind, as in `store:{id}`"));
        };
        if rows.iter().any(|row| row.key() == id) {
            found.push(format!("{prefix}{id}"));
        }
    }

    match found.as_slice() {
        [only] => Ok(only.clone()),
        [] if matches!(kind, Kind::Place) => {
            Err(format!("no store, zone or concept has the code `{id}`"))
        }
        // The node resolves a person's other names, such as an email address.
        [] => Ok(id.to_owned()),
        _ => Err(format!("`{id}` is ambiguous: write `{}`", found.join("` or `"))),
    }
}

/// The text of a field as its command takes it.
fn canonical(model: &Model, form: &Form, at: usize) -> Result<String, String> {
    let values: Result<Vec<String>, String> =
        values(form, at).into_iter().map(|value| canonical_value(model, form, at, value)).collect();
    Ok(values?.join(","))
}

/// One value of the field `at`, as its command takes it.
fn canonical_value(model: &Model, form: &Form, at: usize, value: &str) -> Result<String, String> {
    let kind = form.field(at).kind;
    let initial = form.lines.get(at).map_or("", |(_, text)| text);

    match kind {
        // A stored date may have passed, so it is not validated.
        Kind::Day(_) if value == initial => Ok(value.to_owned()),
        Kind::Day(day) => {
            if day == Day::Last {
                check_order(model, form, value)?;
            }
            canonical_day(model, value)
        }
        Kind::Choice(choices) | Kind::Action(choices) => {
            Ok(find_choice(choices, value).unwrap_or(value).to_owned())
        }
        _ if lacks_kind(&kind, value) => with_kind(model, form, &kind, value),
        _ => Ok(value.to_owned()),
    }
}

/// Finds a choice in any case. An exact match wins: `DELETE` and `delete` are different actions.
fn find_choice(choices: Choices, value: &str) -> Option<&'static str> {
    let names = || choices.iter().map(|(name, _)| *name);
    let exact = names().find(|name| *name == value);
    exact.or_else(|| names().find(|name| name.eq_ignore_ascii_case(value)))
}

/// Refuses a last day that is not after the form's first day.
fn check_order(model: &Model, form: &Form, last: &str) -> Result<(), String> {
    let now = Tick(model.wall_ms);
    let is_first = |at: &usize| matches!(form.field(*at).kind, Kind::Day(Day::First));
    let first = (0..form.lines.len()).find(is_first).map_or("", |at| form.text(at));

    let start = parse_ahead(without_local(first)).ok().and_then(|start| start.in_utc(now).ok());
    let end = parse_until(without_local(last))?.in_utc(now).ok();
    match start.zip(end) {
        Some((start, end)) if end <= start => {
            Err(format!("{last} is not after the start, {first}"))
        }
        _ => Ok(()),
    }
}

/// Refuses a day in the past.
fn canonical_day(model: &Model, text: &str) -> Result<String, String> {
    if parse_until(text)?.has_passed(Tick(model.wall_ms)) {
        return Err(format!("{text} is in the past"));
    }
    Ok(text.to_owned())
}

/// A copy of the form with canonical texts, or the first invalid field and its error.
pub fn resolve(model: &Model, form: &Form) -> Result<Form, FieldError> {
    let mut resolved = form.clone();
    for (at, input) in resolved.inputs.iter_mut().enumerate() {
        let text = canonical(model, form, at).map_err(|error| FieldError {
            field: at,
            message: format!("{}: {error}", form.field(at).label),
        })?;
        if text != input.value() {
            *input = TextInput { selected: false, ..TextInput::new(text) };
        }
    }
    Ok(resolved)
}

/// What is wrong with each field, as far as that is known without submitting the form.
pub fn problems(model: &Model, form: &Form) -> Vec<Option<String>> {
    let build_error = resolve(model, form).ok().and_then(|form| form.build_error());
    (0..form.lines.len()).map(|at| field_problem(model, form, at, build_error.as_deref())).collect()
}

/// What is wrong with one field. `build_error` counts only if it starts with the field's label.
fn field_problem(
    model: &Model,
    form: &Form,
    at: usize,
    build_error: Option<&str>,
) -> Option<String> {
    let field = form.field(at);
    let text = form.text(at);
    if text.is_empty() {
        return None;
    }

    match (canonical(model, form, at), field.kind) {
        // The lookup may still find the ID.
        (Err(_), Kind::Place | Kind::Subject) if is_loading(model, form) => None,
        (Err(error), _) => Some(error),
        (Ok(_), Kind::Checked(check)) => check(text).err(),
        (Ok(_), _) => build_error?.strip_prefix(&format!("{}: ", field.label)).map(str::to_owned),
    }
}

/// How the text of a field is understood, if that isn't obvious.
pub fn meaning(model: &Model, form: &Form, at: usize) -> Option<String> {
    let text = canonical(model, form, at).ok().filter(|text| !text.is_empty())?;
    match form.field(at).kind {
        Kind::Day(day) => describe_limit(&text, day, Tick(model.wall_ms)),
        _ => (text != values(form, at).join(",")).then(|| text.replace(',', ", ")),
    }
}

fn describe_limit(text: &str, kind: Day, now: Tick) -> Option<String> {
    let day = without_local(text);
    let limit = if kind == Day::First {
        format!("from {}", describe_day(parse_ahead(day).ok()?.in_utc(now).ok()?, now))
    } else {
        format!("until {}", describe_end(parse_until(day).ok()?.in_utc(now).ok()?, now))
    };

    let is_store_time = day != text || (kind != Day::Due && parse_ahead(day).ok()?.lacks_zone());
    if is_store_time {
        return Some(format!("{}, store time", limit.trim_end_matches(" UTC")));
    }
    Some(limit)
}
