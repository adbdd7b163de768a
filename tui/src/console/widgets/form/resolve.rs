//! Turns what people type into the values that commands take, and validates it while they type.

use bailiwick_policy::ids::Tick;
use bailiwick_policy::report::list::Anchor;

use super::field::{Day, Kind};
use super::{Form, suggest};
use crate::console::abilities;
use crate::console::model::Model;
use crate::console::query::{Query, QueryKey};
use crate::console::text_input::TextInput;
use crate::time::{LOCAL, describe_day, describe_end, parse_ahead, parse_until, without_local};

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

fn lacks_kind(kind: &Kind, value: &str) -> bool {
    match kind {
        Kind::Place => !value.contains(':') && !value.eq_ignore_ascii_case("org"),
        Kind::Subject => !value.contains(':'),
        _ => false,
    }
}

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
    let searches = ids
        .into_iter()
        .take(LOOKUPS_MAX)
        .flat_map(|(id, lists)| lists.into_iter().map(move |(prefix, list)| (id, prefix, list)));
    // The lower keys are those of the suggestions.
    let lookup = |((id, prefix, list), key): ((&'a str, _, _), u8)| {
        let query = Query::rows(model, QueryKey::Suggest(key), list, "").with(|query| {
            query.anchor = Anchor::From(id.to_owned());
            query.limit = 1;
        });
        Lookup { id, prefix, query }
    };
    searches.zip(2 * suggest::LISTS_MAX..).map(lookup).collect()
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
    let prefixes: Vec<&str> = suggest::lists(kind).iter().map(|(prefix, _)| *prefix).collect();
    let (lookups, mut found) = (lookups(model, form), Vec::new());
    for prefix in &prefixes {
        let lookup = lookups.iter().find(|lookup| lookup.id == id && lookup.prefix == *prefix);
        let Some(rows) = lookup.and_then(|lookup| suggest::rows(model, &lookup.query)) else {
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
        [] => Err(format!("no user, application, store or till has the ID `{id}`")),
        _ => Err(format!("`{id}` is ambiguous: write `{}`", found.join("` or `"))),
    }
}

/// The text of a field as its command takes it.
pub fn canonical(model: &Model, form: &Form, at: usize) -> Result<String, String> {
    let kind = form.field(at).kind;
    let initial = form.lines.get(at).map_or("", |(_, text)| text);
    let value = |value: &str| match &kind {
        // A stored date may have passed.
        Kind::Day(_) if value == initial => Ok(value.to_owned()),
        _ if lacks_kind(&kind, value) => with_kind(model, form, &kind, value),
        Kind::Day(Day::Last) => check_order(model, form, value).and(day(model, value, true)),
        Kind::Day(meaning) => day(model, value, *meaning == Day::First),
        Kind::Choice(choices) => {
            let mut names = choices.iter().map(|(name, _)| *name);
            // `DELETE` and `delete` are different actions.
            let exact = names.clone().find(|name| *name == value);
            let found = exact.or_else(|| names.find(|name| name.eq_ignore_ascii_case(value)));
            Ok(found.unwrap_or(value).to_owned())
        }
        _ => Ok(value.to_owned()),
    };
    let values: Result<Vec<String>, String> = values(form, at).into_iter().map(value).collect();
    Ok(values?.join(","))
}

/// Refuses a last day that is not after the form's first day.
fn check_order(model: &Model, form: &Form, last: &str) -> Result<(), String> {
    let now = Tick(model.wall_ms);
    let is_first = |at: &usize| matches!(form.field(*at).kind, Kind::Day(Day::First));
    let first = (0..form.lines.len()).find(is_first).map_or("", |at| form.text(at));

    let start = parse_ahead(without_local(first)).ok().and_then(|it| it.in_utc(now).ok());
    let end = parse_until(without_local(last))?.in_utc(now).ok();
    match start.zip(end) {
        Some((start, end)) if end <= start => {
            Err(format!("{last} is not after the start, {first}"))
        }
        _ => Ok(()),
    }
}

/// Access starts and ends by the store's clock, unless the text names a time zone.
fn day(model: &Model, text: &str, limits_access: bool) -> Result<String, String> {
    let end = parse_until(text)?;
    if end.has_passed(Tick(model.wall_ms)) {
        return Err(format!("{text} is in the past"));
    }
    // A user who administers nothing cannot read a store's time zone.
    let is_local = limits_access && !abilities::is_staff(model);
    Ok(if is_local && end.lacks_zone() { format!("{text} {LOCAL}") } else { text.to_owned() })
}

/// A copy of the form with canonical texts, or the first invalid field and its error.
pub fn resolved(model: &Model, form: &Form) -> Result<Form, (usize, String)> {
    let mut resolved = form.clone();
    for (at, input) in resolved.inputs.iter_mut().enumerate() {
        let text = canonical(model, form, at).map_err(|error| (at, error))?;
        if text != input.value() {
            *input = TextInput { selected: false, ..TextInput::new(text) };
        }
    }
    Ok(resolved)
}

/// What is wrong with each field, as far as that is known without submitting the form.
pub fn problems(model: &Model, form: &Form) -> Vec<Option<String>> {
    let rejected = resolved(model, form).ok().and_then(|form| form.build_error());
    let problem = |at: usize| {
        let (field, text) = (form.field(at), form.text(at));
        match (canonical(model, form, at), field.kind) {
            _ if text.is_empty() => None,
            (Err(_), Kind::Place | Kind::Subject) if is_loading(model, form) => None,
            (Err(error), _) => Some(error),
            (Ok(_), Kind::Checked(check)) => check(text).err(),
            (Ok(_), _) => {
                let error = rejected.as_deref()?.strip_prefix(&format!("{}: ", field.label))?;
                Some(error.to_owned())
            }
        }
    };
    (0..form.lines.len()).map(problem).collect()
}

/// How the text of a field is understood, if that isn't obvious.
pub fn meaning(model: &Model, form: &Form, at: usize) -> Option<String> {
    let text = canonical(model, form, at).ok().filter(|text| !text.is_empty())?;
    match form.field(at).kind {
        Kind::Day(day) => describe_limit(&text, day == Day::First, Tick(model.wall_ms)),
        _ => (text != values(form, at).join(",")).then(|| text.replace(',', ", ")),
    }
}

fn describe_limit(text: &str, is_start: bool, now: Tick) -> Option<String> {
    let day = without_local(text);
    let limit = if is_start {
        format!("from {}", describe_day(parse_ahead(day).ok()?.in_utc(now).ok()?, now))
    } else {
        format!("until {}", describe_end(parse_until(day).ok()?.in_utc(now).ok()?, now))
    };
    Some(if day == text {
        limit
    } else {
        format!("{}, store time", limit.trim_end_matches(" UTC"))
    })
}
