//! Suggestions for the focused field, and the queries that they come from.
//!
//! A node only finds words that a record contains. The start of each list is therefore loaded too,
//! and searched here for abbreviations.

use bailiwick_policy::name::{search_form, sort_key};
use bailiwick_policy::report::list::{Item, List};

use super::Form;
use super::field::Kind;
use super::fields::{USER_TYPES, all_stores};
use crate::console::abilities;
use crate::console::effect::{Read, Response};
use crate::console::model::Model;
use crate::console::query::{Fresh, Query, QueryKey};
use crate::console::screens::{limits, records};

const ACTIONS: QueryKey = QueryKey::Suggest(0);
/// The number of suggestions that are shown.
pub const SHOWN: usize = 5;
/// The rows that are loaded from the start of a list.
const FIRST_ROWS: usize = 200;
/// The most rows that a search returns.
const SEARCH_ROWS: usize = 20;
/// The interval at which a directory is listed again.
const DIRECTORY_REFRESH_MS: u64 = 2_000;
/// The rank of a record that has only the typed letters, in their order.
const SCATTERED: u8 = 3;
/// The most lists that one field draws on. Each has two query keys.
pub const LISTS_MAX: u8 = 4;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Suggestion {
    /// The text that is put into the field.
    pub value: String,
    /// A name or a description.
    pub note: String,
}

impl Suggestion {
    fn new(value: impl Into<String>, note: impl Into<String>) -> Self {
        Self { value: value.into(), note: note.into() }
    }

    /// Whether a typed text is this value already, with or without its kind.
    pub fn has_value(&self, typed: &str) -> bool {
        [self.value.as_str(), self.key()].iter().any(|text| text.eq_ignore_ascii_case(typed))
    }

    /// Whether the value or the name has the typed words, rather than just their letters.
    pub fn contains(&self, typed: &str) -> bool {
        rank(typed, &self.value, &self.note).is_some_and(|rank| rank < SCATTERED)
    }

    fn key(&self) -> &str {
        self.value.split_once(':').map_or(self.value.as_str(), |(_, key)| key)
    }
}

/// The lists in which the values of a field are found, each with the prefix of its values.
pub fn lists(kind: &Kind) -> Vec<(&'static str, List)> {
    match kind {
        Kind::Record(list) => vec![("", list())],
        Kind::Place => {
            vec![("zone:", List::Zones), ("concept:", List::Concepts), ("store:", all_stores())]
        }
        Kind::Subject => vec![
            ("user:", List::Users),
            ("application:", List::Applications),
            ("store:", all_stores()),
            ("till:", List::Tills { store: None }),
        ],
        Kind::Resource => {
            vec![("", List::Endpoints { resource: None, class: None }), ("module:", List::Modules)]
        }
        _ => Vec::new(),
    }
}

/// The query for the start of a list, in the slot of one of a field's lists.
pub fn first_rows(model: &Model, slot: u8, list: List) -> Query {
    Query::rows(model, QueryKey::Suggest(2 * slot), list, "").with(|query| query.limit = FIRST_ROWS)
}

/// The queries for the suggestions of the focused field, each with the prefix of its values.
fn sources(model: &Model, form: &Form) -> Vec<(&'static str, Query)> {
    let typed = form.typed();
    let mut sources = Vec::new();
    for (slot, (prefix, list)) in (0..LISTS_MAX).zip(lists(&form.field(form.focus).kind)) {
        sources.push((prefix, first_rows(model, slot, list.clone())));

        let text = typed.strip_prefix(prefix).unwrap_or(typed);
        if !text.is_empty() {
            let search = Query::rows(model, QueryKey::Suggest(2 * slot + 1), list, text);
            sources.push((prefix, search.with(|query| query.limit = SEARCH_ROWS)));
        }
    }
    sources
}

pub fn queries(model: &Model, form: &Form) -> Vec<Query> {
    match form.field(form.focus).kind {
        Kind::File { .. } => {
            let read = Read::Directory(split_path(form.typed()).0.to_owned());
            vec![Query::read(QueryKey::Suggest(0), read, Fresh::Every(DIRECTORY_REFRESH_MS))]
        }
        _ if model.org.is_none() => Vec::new(),
        Kind::Action(_) => vec![limits::query(model, ACTIONS)],
        _ => sources(model, form).into_iter().map(|(_, query)| query).collect(),
    }
}

/// The actions that start with the typed text. Any other text may be an action without its entity.
fn actions(model: &Model, typed: &str) -> Vec<Suggestion> {
    let Some(Response::ActionMatrix(reply)) = reply(model, &limits::query(model, ACTIONS)) else {
        return Vec::new();
    };

    let names = reply.matrix.actions.iter().map(|(entity, action)| format!("{entity}/{action}"));
    names.filter(|name| name.starts_with(typed)).map(|name| Suggestion::new(name, "")).collect()
}

/// Whether all queries for the suggestions have been answered, or have failed.
pub fn is_loaded(model: &Model, form: &Form) -> bool {
    queries(model, form)
        .iter()
        .all(|query| reply(model, query).is_some() || model.requests.error(query.key).is_some())
}

fn reply<'a>(model: &'a Model, query: &Query) -> Option<&'a Response> {
    let (read, response) = model.requests.reply(query.key)?;
    (*read == query.read).then_some(response)
}

/// The rows that answer a query; `None` until they have arrived.
pub fn rows<'a>(model: &'a Model, query: &Query) -> Option<&'a [Item]> {
    if let Response::List(list) = reply(model, query)? { Some(&list.window.items) } else { None }
}

/// Every record that was loaded for a suggestion or to look up an ID.
pub fn loaded(model: &Model) -> impl Iterator<Item = &Item> {
    let rows = |key| match model.requests.reply(QueryKey::Suggest(key)) {
        Some((_, Response::List(list))) => list.window.items.as_slice(),
        _ => &[],
    };
    (0..=u8::MAX).flat_map(rows)
}

/// The best suggestions for the focused field.
pub fn suggestions(model: &Model, form: &Form) -> Vec<Suggestion> {
    let field = form.field(form.focus);
    let (candidates, is_ordered) = match field.kind {
        Kind::File { .. } => return files(model, form),
        // Only owners appoint admins and owners.
        Kind::Choice(choices) if choices == USER_TYPES && abilities::is_limited(model) => {
            (from_choices(choices.get(..1).unwrap_or_default()), true)
        }
        Kind::Choice(choices) => (from_choices(choices), true),
        Kind::Action(choices) => {
            ([from_choices(choices), actions(model, form.typed())].concat(), true)
        }
        Kind::Held => (assigned_bundles(form.about.as_ref()), true),
        Kind::GroupSet => (group_sets(model, form), true),
        _ => (records(model, form, &field.kind), form.typed().is_empty()),
    };
    best_matches(form, candidates, is_ordered)
}

/// Picks the candidates that best match the typed value and are not in the field yet. Equally good
/// ones keep their order if `is_ordered`; otherwise the shortest ID comes first.
fn best_matches(form: &Form, candidates: Vec<Suggestion>, is_ordered: bool) -> Vec<Suggestion> {
    let typed = form.typed();
    let earlier: Vec<&str> = form.earlier_values().split(',').map(str::trim).collect();

    let mut ranked = Vec::new();
    for candidate in candidates {
        // The descriptions of choices aren't names.
        let name = if is_ordered { "" } else { &candidate.note };
        let is_repeated = ranked.iter().any(|(_, other)| *other == candidate)
            || earlier.iter().any(|value| candidate.has_value(value));
        if !is_repeated && let Some(rank) = rank(typed, &candidate.value, name) {
            ranked.push((rank, candidate));
        }

        // All candidates match an empty text equally well.
        if typed.is_empty() && ranked.len() == SHOWN {
            break;
        }
    }

    if !is_ordered {
        ranked.sort_by_cached_key(|(_, candidate)| {
            (candidate.key().len(), sort_key(&candidate.value))
        });
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().take(SHOWN).map(|(_, suggestion)| suggestion).collect()
}

/// How well a record matches a typed text, the best first: the same ID, a prefix, all typed words,
/// or the typed letters in their order. `None` if it doesn't match.
pub fn rank(typed: &str, value: &str, name: &str) -> Option<u8> {
    let typed = search_form(typed);
    let value = search_form(value);
    let name = search_form(name);
    let key = value.split_once(':').map_or(&*value, |(_, key)| key);
    let texts = [&*value, key, &*name];

    if typed.is_empty() || texts.contains(&&*typed) {
        Some(0)
    } else if texts.iter().any(|text| text.starts_with(&*typed)) {
        Some(1)
    } else if typed.split_whitespace().all(|word| texts.iter().any(|text| text.contains(word))) {
        Some(2)
    } else {
        texts.iter().any(|text| is_subsequence(&typed, text)).then_some(SCATTERED)
    }
}

/// Whether a text has the typed characters, other than spaces, in their order.
fn is_subsequence(typed: &str, text: &str) -> bool {
    let mut letters = text.chars();
    typed.chars().filter(|c| *c != ' ').all(|c| letters.any(|letter| letter == c))
}

fn from_choices(choices: &[(&str, &str)]) -> Vec<Suggestion> {
    choices.iter().map(|(value, note)| Suggestion::new(*value, *note)).collect()
}

fn records(model: &Model, form: &Form, kind: &Kind) -> Vec<Suggestion> {
    let mut found = Vec::new();
    if matches!(kind, Kind::Place) && model.sees_all() {
        found.push(Suggestion::new("org", "the whole organisation"));
    }

    for (prefix, query) in sources(model, form) {
        // The rows of the previous search stay until those of this one arrive.
        let Some((Read::List(answered, _), Response::List(list))) = model.requests.reply(query.key)
        else {
            continue;
        };
        if matches!(&query.read, Read::List(wanted, _) if wanted.list == answered.list) {
            let is_offered = |item: &&Item| {
                matches!(item, Item::User { .. }) || abilities::may_assign(model, item)
            };
            let offered = list.window.items.iter().filter(is_offered);
            found.extend(offered.map(|item| from_item(prefix, item)));
        }
    }
    found
}

fn from_item(prefix: &str, item: &Item) -> Suggestion {
    match item {
        // A request has values in place of the template's parameters.
        Item::Endpoint { endpoint } => {
            let segments = endpoint.template.split('/');
            let path: Vec<&str> =
                segments.map(|part| if part.starts_with('{') { "1" } else { part }).collect();
            Suggestion::new(path.join("/"), endpoint.method.to_string())
        }
        _ => Suggestion::new(format!("{prefix}{}", item.key()), name(item)),
    }
}

/// The name of a record, if it has one besides its ID.
pub fn name(item: &Item) -> String {
    match item {
        Item::Zone { zone, .. } => zone.name.to_string(),
        Item::Concept { concept, .. } => concept.name.to_string(),
        Item::Store { store, .. } => store.name.to_string(),
        Item::User { user } => user.name.to_string(),
        Item::Till { .. } | Item::Scope { .. } | Item::Module { .. } | Item::Resource { .. } => {
            String::new()
        }
        _ => records::value(item, "name"),
    }
}

/// The sets of a user, the controls of a user group, or the roles of an application.
fn assigned_bundles(record: Option<&Item>) -> Vec<Suggestion> {
    let plain = |id: &str| Suggestion::new(id, "");
    match record {
        Some(Item::User { user }) => {
            user.more().sets.iter().map(|grant| plain(grant.set.as_str())).collect()
        }
        Some(Item::UserGroup { group, .. }) => {
            group.controls.iter().map(|grant| plain(grant.control.as_str())).collect()
        }
        Some(Item::Application { application, .. }) => {
            application.roles.iter().map(|grant| plain(grant.role.as_str())).collect()
        }
        _ => Vec::new(),
    }
}

fn group_sets(model: &Model, form: &Form) -> Vec<Suggestion> {
    let grants = form.about.iter().flat_map(|group| records::group_sets::of_group(model, group));
    let mut ids: Vec<&str> = grants.map(|grant| grant.set.as_str()).collect();
    ids.dedup();
    ids.into_iter().map(|id| Suggestion::new(id, "")).collect()
}

/// Splits a path after its last slash.
fn split_path(path: &str) -> (&str, &str) {
    path.rfind('/').map_or(("", path), |at| path.split_at(at + 1))
}

fn files(model: &Model, form: &Form) -> Vec<Suggestion> {
    let (directory, start) = split_path(form.typed());
    let queries = queries(model, form);
    let Some(Response::Directory(names)) = queries.first().and_then(|query| reply(model, query))
    else {
        return Vec::new();
    };

    let takes_files = matches!(form.field(form.focus).kind, Kind::File { must_exist: true });
    let names = names.iter().filter(|name| is_suggested_file(name, start, takes_files));
    names.take(SHOWN).map(|name| Suggestion::new(format!("{directory}{name}"), "")).collect()
}

/// Whether a directory entry completes `start`. Hidden entries appear once their dot is typed.
fn is_suggested_file(name: &str, start: &str, takes_files: bool) -> bool {
    let is_hidden = start.is_empty() && name.starts_with('.');
    let is_directory = name.ends_with('/');
    name.starts_with(start) && !is_hidden && (takes_files || is_directory)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn closer_matches_rank_first() {
        let rank = |typed| rank(typed, "store:north-7", "Whitby Church Street");
        let typed = ["NORTH-7", "store:north", "street whit", "wcs", "south"];
        assert_eq!(typed.map(rank), [Some(0), Some(1), Some(2), Some(3), None]);
    }
}
