//! The facts that tests read from a request for an action. Those that are expensive to find are
//! looked up once, however many rules read them.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use bailiwick_model::action_table::Table;
use bailiwick_model::alternatives::Definition;
use bailiwick_model::condition::{Facts, MinuteOfWeek, Properties, Property, Test, Value};
use bailiwick_model::ids::{StoreCode, Tick};
use bailiwick_model::place::{Place, cover};
use bailiwick_model::request::Subject;
use bailiwick_model::state::OrgState;

use super::Target;
use crate::evaluate::codes;
use crate::evaluate::people::store_or_till;
use crate::names::Owner;

/// The facts about a store at one time.
pub struct StoreFacts<'a> {
    org: &'a OrgState,
    code: &'a StoreCode,
    /// With `None`, tests of the time have no answer.
    now: Option<Tick>,
    local_time: OnceLock<Option<MinuteOfWeek>>,
    is_open: OnceLock<Option<bool>>,
}

/// The facts that are the same for every subject.
pub(super) struct RequestFacts<'a> {
    pub properties: &'a Properties,
    /// `None` unless the request names a store that exists.
    pub store: Option<StoreFacts<'a>>,
    /// The person that each property names, for the properties that rules compare with the subject.
    people: BTreeMap<&'a Property, Owner<'a>>,
}

/// The facts of a target for one subject.
pub(super) struct SubjectFacts<'a> {
    request: Option<&'a RequestFacts<'a>>,
    creator: Option<&'a Owner<'a>>,
    subject: Subject<'a>,
    is_creator: OnceLock<Option<bool>>,
}

impl<'a> StoreFacts<'a> {
    pub fn new(org: &'a OrgState, code: &'a StoreCode, now: Option<Tick>) -> Self {
        Self { org, code, now, local_time: OnceLock::new(), is_open: OnceLock::new() }
    }

    /// Whether the store is open. `None` if it has no time zone, or no hours for the day.
    pub(super) fn opening(&self) -> Option<bool> {
        *self.is_open.get_or_init(|| self.org.is_store_open(self.code.as_str(), self.now?))
    }
}

impl<'a> RequestFacts<'a> {
    pub fn new(
        org: &'a OrgState,
        Definition { table, rules, .. }: &Definition<'a>,
        properties: &'a Properties,
        place: Option<&str>,
        now: impl FnOnce() -> Option<Tick>,
    ) -> Self {
        let mut reads_time = table.is_some_and(Table::reads_time);
        let mut people = BTreeMap::new();
        for test in rules.iter().flat_map(|&rule| rule.terms.lowered()) {
            reads_time |= test.reads_time();
            if let Test::Subject { property, .. } = test
                && let Some(name) = properties.get(property).and_then(Value::as_name)
            {
                people.entry(property).or_insert_with(|| Owner::new(Some(org), name));
            }
        }

        let reads_store = reads_time || rules.iter().any(|rule| !rule.terms.except.is_empty());
        let code = place.filter(|_| reads_store).and_then(|place| store_code(org, place));
        let store = code.map(|code| StoreFacts::new(org, code, reads_time.then(now).flatten()));
        Self { properties, store, people }
    }
}

impl<'a> SubjectFacts<'a> {
    pub fn new(target: &'a Target<'a>, subject: Subject<'a>) -> Self {
        Self {
            request: target.action().map(|action| &action.facts),
            creator: target.creator.as_ref(),
            subject,
            is_creator: OnceLock::new(),
        }
    }

    pub fn store(&self) -> Option<&StoreFacts<'a>> {
        self.request?.store.as_ref()
    }
}

impl Facts for StoreFacts<'_> {
    fn property(&self, _: &Property) -> Option<&Value> {
        None
    }

    fn local_time(&self) -> Option<MinuteOfWeek> {
        *self.local_time.get_or_init(|| self.org.local_time(self.code.as_str(), self.now?))
    }

    fn is_store_open(&self) -> Option<bool> {
        self.now.map(|_| self.opening() == Some(true))
    }

    fn is_outside(&self, places: &[Place]) -> Option<bool> {
        Some(!cover(places, self.org, &Place::Store(self.code.clone())))
    }
}

impl Facts for SubjectFacts<'_> {
    fn property(&self, property: &Property) -> Option<&Value> {
        self.request?.properties.get(property)
    }

    fn is_creator(&self) -> Option<bool> {
        *self.is_creator.get_or_init(|| self.creator?.is(self.subject))
    }

    fn is_subject(&self, property: &Property) -> Option<bool> {
        self.request?.people.get(property)?.is(self.subject)
    }

    fn local_time(&self) -> Option<MinuteOfWeek> {
        self.store()?.local_time()
    }

    fn is_store_open(&self) -> Option<bool> {
        self.store()?.is_store_open()
    }

    fn is_outside(&self, places: &[Place]) -> Option<bool> {
        self.store()?.is_outside(places)
    }
}

/// The store that a request's place names. A till stands for its store.
fn store_code<'a>(org: &'a OrgState, place: &str) -> Option<&'a StoreCode> {
    let (store, _) = codes(store_or_till(place)?)?;
    Some(&org.stores.get(store)?.code)
}
