//! The searchable lists from which the access, the place and the date are chosen.
//!
//! A chooser takes the place of the table, and uses the screen's filter as its search field. It
//! ends when the filter does: Enter keeps the filter and so confirms, and Esc removes it.

use std::ops::Range;

use bailiwick_policy::action_resource::ActionResource;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::name::search_form;
use bailiwick_policy::permission::Action;
use bailiwick_policy::report::list::{Anchor, ListQuery};

use super::{Access, Date, Place};
use crate::cli::args::AsOf;
use crate::console::filter::parse_stores;
use crate::console::places;
use crate::console::screens::explain::{access_of, describe_access};
use crate::console::screens::limits;
use crate::console::screens::prelude::*;
use crate::time::{moment, parse_period};

const MODULES: QueryKey = QueryKey::Data(View::WhoCan, 3);
const ENDPOINTS: QueryKey = QueryKey::Data(View::WhoCan, 4);
const SCOPES: QueryKey = QueryKey::Data(View::WhoCan, 5);
const ACTIONS: QueryKey = QueryKey::Data(View::WhoCan, 8);
const STORES: QueryKey = QueryKey::Data(View::WhoCan, 6);
/// The most sub-modules, endpoints and scopes that are loaded. Others can be typed in full.
const CATALOGUE_ROWS: usize = 10_000;
/// The stores that are loaded for one search text.
const STORE_ROWS: usize = 100;
pub(super) const SECOND_MS: u64 = 1_000;
const DAY_MS: u64 = 86_400_000;
const MONTH_DAYS_MAX: u64 = 31;
/// The days of the week, starting with that of 1 January 1970.
const WEEKDAYS: [&str; 7] =
    ["Thursday", "Friday", "Saturday", "Sunday", "Monday", "Tuesday", "Wednesday"];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Topic {
    Access,
    Place,
    Date,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Choice {
    Access(Access),
    Place(Option<Place>),
    Date(Option<Date>),
    /// A period as it was typed, and its resolved range.
    Period(String, Range<Tick>),
}

#[derive(Clone, Debug)]
pub(super) struct Entry {
    pub label: String,
    /// The kind of the entry, or its ID.
    pub detail: String,
    choice: Choice,
}

#[derive(Clone, Debug)]
pub(super) struct Chooser {
    topic: Topic,
    /// The search text that `entries` match.
    text: String,
    entries: Vec<Entry>,
    /// The position in the screen history. The chooser closes once the user has been elsewhere.
    history_position: (usize, usize),
}

pub(super) fn open(model: &mut Model, topic: Topic) {
    let history_position = history_position(model);
    model.who_can.chooser =
        Some(Chooser { topic, text: String::new(), entries: Vec::new(), history_position });

    model.cursors.remove(&View::WhoCan);
    model.set_filter(View::WhoCan, "");
    model.is_filtering = true;
}

/// Updates the entries of the open chooser. Returns the choice if one has just been made.
pub(super) fn refresh(model: &mut Model) -> Option<Choice> {
    let mut chooser = model.who_can.chooser.take()?;
    let is_cancelled = !model.filters.contains_key(&View::WhoCan)
        || chooser.history_position != history_position(model);
    if is_cancelled {
        close(model);
        return None;
    }

    let text = model.filter_text(View::WhoCan).to_owned();
    if chooser.text != text {
        model.cursors.remove(&View::WhoCan);
    }
    chooser.entries = matching_entries(model, chooser.topic, &text);
    chooser.text = text;

    // Enter ends the filtering. It confirms the selected entry once all lists have arrived.
    if !model.is_filtering && chooser.awaits(model).is_none() {
        if let Some(entry) = chooser.entries.get(model.cursor(View::WhoCan).at) {
            close(model);
            return Some(entry.choice.clone());
        }
        // Nothing matches, so the search goes on.
        model.is_filtering = true;
    }

    model.who_can.chooser = Some(chooser);
    None
}

/// The index of the current screen in the history, and the length of the history.
fn history_position(model: &Model) -> (usize, usize) {
    (model.history_at, model.history.len())
}

fn close(model: &mut Model) {
    model.filters.remove(&View::WhoCan);
    model.cursors.remove(&View::WhoCan);
}

/// The place that a selected zone, concept, store or till stands for.
pub(super) fn place_of(item: &Item) -> Option<Place> {
    let (id, name) = match item {
        Item::Zone { zone, .. } => (format!("zone:{}", zone.code), zone.name.as_str()),
        Item::Concept { concept, .. } => {
            (format!("concept:{}", concept.code), concept.name.as_str())
        }
        Item::Store { store, .. } => (format!("store:{}", store.code), store.name.as_str()),
        Item::Till { till, .. } => (format!("store:{}", till.store), till.store.as_str()),
        _ => return None,
    };
    Some(Place { id, name: name.to_owned() })
}

/// The UTC date of a time, as in `2026-12-21`.
pub(super) fn date_of(time: Tick) -> String {
    moment(time).chars().take_while(|c| *c != 'T').collect()
}

impl Chooser {
    pub fn topic(&self) -> Topic {
        self.topic
    }

    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    pub fn queries(&self, model: &Model) -> Vec<Query> {
        match self.topic {
            Topic::Access => vec![
                catalogue_query(model, MODULES, List::Modules),
                catalogue_query(model, ENDPOINTS, List::Endpoints { resource: None, class: None }),
                catalogue_query(model, SCOPES, List::Scopes),
                limits::query(model, ACTIONS),
            ],
            Topic::Place => {
                let stores = Read::List(store_query(model, &self.text), model.at());
                let stores = Query::read(STORES, stores, Fresh::OnChange);
                places::queries(model).into_iter().chain([stores]).collect()
            }
            Topic::Date => Vec::new(),
        }
    }

    /// A list that has neither arrived nor failed.
    pub fn awaits(&self, model: &Model) -> Option<QueryKey> {
        let is_missing = |key: QueryKey| match key {
            STORES => stores(model, &self.text).is_none(),
            ACTIONS => limits::matrix(model, ACTIONS).is_none(),
            _ => places::loaded(model, key).is_none(),
        };

        let mut keys = self.queries(model).into_iter().map(|query| query.key);
        keys.find(|key| is_missing(*key) && model.requests.error(*key).is_none())
    }

    /// Explains why nothing matches the search text.
    pub fn explain_no_match(&self, model: &Model) -> String {
        let error = match self.topic {
            Topic::Date => date_error(model, &self.text),
            Topic::Access | Topic::Place => {
                let mut keys = self.queries(model).into_iter().map(|query| query.key);
                keys.find_map(|key| model.requests.error(key)).map(ToString::to_string)
            }
        };
        error.unwrap_or_else(|| format!("Nothing matches “{}”", self.text))
    }
}

/// The reason why a text is not accepted as a period or, if it does not look like one, as a date.
fn date_error(model: &Model, text: &str) -> Option<String> {
    let is_period = text.contains("..") || parse_period(text, Tick(model.wall_ms), None).is_ok();
    if is_period { period_entry(model, text, text).err() } else { parse_date(model, text).err() }
}

fn catalogue_query(model: &Model, key: QueryKey, list: List) -> Query {
    let query = list_query(model, list, "", PAGE_ROWS_MAX);
    Query::read(key, Read::ListAll(query, model.at(), CATALOGUE_ROWS), Fresh::OnChange)
}

fn list_query(model: &Model, list: List, text: &str, limit: usize) -> ListQuery {
    ListQuery { org: model.org.clone(), list, text: text.to_owned(), anchor: Anchor::Start, limit }
}

fn store_query(model: &Model, text: &str) -> ListQuery {
    let all_stores =
        List::Stores { zone: None, concept: None, group: None, active: None, below: false };
    let text = text.strip_prefix("store:").unwrap_or(text);

    // A filter such as `zone:north` is searched for as plain text. Otherwise the stores of that
    // zone would be listed beside the zone itself.
    let selected = parse_stores(text).ok().filter(|(list, _)| list.as_selection().is_some());
    let (list, text) = selected.unwrap_or_else(|| (all_stores, text.to_owned()));
    list_query(model, list, &text, STORE_ROWS)
}

/// The stores that the cluster has found for a search text.
fn stores<'a>(model: &'a Model, text: &str) -> Option<&'a [Item]> {
    match model.requests.reply(STORES)? {
        (Read::List(query, _), Response::List(reply)) if *query == store_query(model, text) => {
            Some(&reply.window.items)
        }
        _ => None,
    }
}

fn matching_entries(model: &Model, topic: Topic, text: &str) -> Vec<Entry> {
    match topic {
        Topic::Access => matching_accesses(model, text),
        Topic::Place => matching_places(model, text),
        Topic::Date => matching_dates(model, text),
    }
}

/// The known accesses that match a text, or else the access that the text spells out.
fn matching_accesses(model: &Model, text: &str) -> Vec<Entry> {
    let mut entries = search(known_accesses(model), text);
    if entries.is_empty() {
        entries.extend(parse_access(text));
    }
    entries
}

fn matching_places(model: &Model, text: &str) -> Vec<Entry> {
    let mut entries = vec![Entry {
        label: "The whole organisation".to_owned(),
        detail: "org".to_owned(),
        choice: Choice::Place(None),
    }];

    let zones = places::loaded(model, QueryKey::Zones).unwrap_or_default();
    let concepts = places::loaded(model, QueryKey::Concepts).unwrap_or_default();
    let stores = stores(model, text).unwrap_or_default();
    for place in zones.iter().chain(concepts).chain(stores).filter_map(place_of) {
        entries.push(Entry {
            label: place.name.clone(),
            detail: place.id.clone(),
            choice: Choice::Place(Some(place)),
        });
    }

    search(entries, text)
}

/// The date or the period that a text spells out, or else the suggestions that match the text.
fn matching_dates(model: &Model, text: &str) -> Vec<Entry> {
    if let Ok(date) = parse_date(model, text) {
        let detail = moment(date.time);
        return vec![Entry { label: text.to_owned(), detail, choice: Choice::Date(Some(date)) }];
    }
    if let Ok(period) = period_entry(model, text, text) {
        return vec![period];
    }

    search(suggested_dates(model), text)
}

/// Keeps the entries that contain every word of the text. Exact matches come first.
fn search(mut entries: Vec<Entry>, text: &str) -> Vec<Entry> {
    let text = search_form(text);
    if text.is_empty() {
        return entries;
    }

    entries.retain(|entry| {
        let search_text = search_form(&format!("{} {}", entry.label, entry.detail));
        // A rule writes `issue refund` as `refund/issue`.
        text.split([' ', '/']).all(|word| search_text.contains(word))
    });

    entries.sort_by_cached_key(|entry| !is_exact_match(entry, &text));
    entries
}

/// Whether a case-folded text is an entry's label, its detail, or the code in its ID.
fn is_exact_match(entry: &Entry, text: &str) -> bool {
    let code = entry.detail.split_once(':').map_or("", |(_, code)| code);
    [&entry.label, &entry.detail, code].iter().any(|name| search_form(name) == text)
}

/// Every action on a sub-module, of a rule or of an action table, and every endpoint and scope.
fn known_accesses(model: &Model) -> Vec<Entry> {
    let loaded = |key| places::loaded(model, key).unwrap_or_default();
    let mut entries = Vec::new();

    // Standard sets can grant actions that a sub-module does not offer to custom sets. Those
    // actions are listed last.
    let mut not_offered = Vec::new();
    for item in loaded(MODULES) {
        let Item::Module { module } = item else { continue };
        for action in Action::ALL {
            let verb =
                if action == Action::Approval { "approve".to_owned() } else { action.to_string() };
            let entry = access_entry(verb, format!("module:{}", module.id), "sub-module");
            if module.offered.has(action) { entries.push(entry) } else { not_offered.push(entry) }
        }
    }

    for (entity, action) in limits::matrix(model, ACTIONS).iter().flat_map(|matrix| &matrix.actions)
    {
        let resource = ActionResource::new(entity.as_str(), action).to_string();
        entries.push(access_entry(action.to_string(), resource, "action"));
    }

    entries
        .extend(loaded(ENDPOINTS).iter().chain(loaded(SCOPES)).filter_map(endpoint_or_scope_entry));
    entries.extend(not_offered);
    entries
}

fn endpoint_or_scope_entry(item: &Item) -> Option<Entry> {
    let (action, resource) = access_of(item)?;
    let detail = match item {
        Item::Endpoint { endpoint } => match &endpoint.resource {
            Some(resource) => format!("endpoint of {resource}"),
            None => "endpoint".to_owned(),
        },
        _ => "scope".to_owned(),
    };
    Some(access_entry(action, resource, &detail))
}

/// Parses an access that is typed in full, as in `GET /v2/customers/42` or `read entity:warranty`.
fn parse_access(text: &str) -> Option<Entry> {
    let (action, resource) = text.split_once(' ')?;
    let resource = resource.trim();
    let action = if resource.starts_with('/') { action.to_uppercase() } else { action.to_owned() };

    bailiwick_policy::decide::selection::Asked::parse(&action, resource).ok()?;
    Some(access_entry(action, resource.to_owned(), "as typed"))
}

fn access_entry(action: String, resource: String, detail: &str) -> Entry {
    Entry {
        label: describe_access(&action, &resource),
        detail: detail.to_owned(),
        choice: Choice::Access(Access { action, resource }),
    }
}

fn parse_date(model: &Model, text: &str) -> Result<Date, String> {
    let time = AsOf::parse(text)?.time(Tick(model.wall_ms), None)?;

    // The text is made absolute, so that it means the same time when the list is saved later.
    let is_end_of_day = (time.0 + 1).is_multiple_of(DAY_MS);
    if is_end_of_day {
        return Ok(Date { text: date_of(time), time });
    }
    let time = Tick(time.0 / SECOND_MS * SECOND_MS);
    Ok(Date { text: moment(time), time })
}

fn period_entry(model: &Model, label: &str, text: &str) -> Result<Entry, String> {
    if !model.sees_all() {
        return Err("only owners can ask about a period: enter a single day".to_owned());
    }

    let range = parse_period(text, Tick(model.wall_ms), None)?;
    let detail = format!("{} to {}", date_of(range.start), date_of(Tick(range.end.0 - 1)));
    Ok(Entry { label: label.to_owned(), detail, choice: Choice::Period(label.to_owned(), range) })
}

/// The present, the ends of the last seven days and of the last month, and some periods.
fn suggested_dates(model: &Model) -> Vec<Entry> {
    let today = model.wall_ms / DAY_MS;
    let mut entries = vec![Entry {
        label: "Now".to_owned(),
        detail: "live".to_owned(),
        choice: Choice::Date(None),
    }];

    for day in (today.saturating_sub(7)..today).rev() {
        let weekday = WEEKDAYS.get((day % 7) as usize).copied().unwrap_or_default();
        let label = if day + 1 == today { "Yesterday," } else { "Last" };
        entries.push(day_entry(format!("{label} {weekday}"), day));
    }

    let mut past_days = today.saturating_sub(MONTH_DAYS_MAX)..today;
    if let Some(day) = past_days.rfind(|day| is_last_of_month(*day)) {
        entries.push(day_entry("End of last month".to_owned(), day));
    }

    for (label, text) in [("The past 30 days", "30d.."), ("The past year", "1y..")] {
        entries.extend(period_entry(model, label, text));
    }
    entries
}

fn day_entry(label: String, day: u64) -> Entry {
    let time = end_of_day(day);
    let text = date_of(time);
    Entry { label, detail: text.clone(), choice: Choice::Date(Some(Date { text, time })) }
}

/// The last millisecond of a UTC day, which is counted from 1 January 1970.
fn end_of_day(day: u64) -> Tick {
    Tick((day + 1) * DAY_MS - 1)
}

fn is_last_of_month(day: u64) -> bool {
    date_of(end_of_day(day + 1)).ends_with("-01")
}
