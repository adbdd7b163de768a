//! The facts that tests read from a request for an action. Those that are expensive to find are
//! looked up once, however many rules read them.

use std::sync::OnceLock;

use bailiwick_model::condition::{Facts, MinuteOfWeek, Properties, Property, Value};
use bailiwick_model::ids::{StoreCode, Tick};
use bailiwick_model::object::Store;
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
    /// That store's currency.
    pub currency: Option<&'a str>,
    pub org: &'a OrgState,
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
        properties: &'a Properties,
        store: Option<&'a Store>,
        now: impl FnOnce() -> Option<Tick>,
    ) -> Self {
        let currency = store.and_then(|store| store.details.as_ref()?.currency.as_deref());
        let store = store.map(|store| StoreFacts::new(org, &store.code, now()));

        Self { properties, store, currency, org }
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
        let name = self.property(property)?.as_name()?;

        Owner::new(Some(self.request?.org), name).is(self.subject)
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
pub(super) fn named_store<'a>(org: &'a OrgState, place: &str) -> Option<&'a Store> {
    let (store, _) = codes(store_or_till(place)?)?;
    org.stores.get(store).map(|store| &**store)
}

/// The places that contain a request's place. Only `org` contains a missing or unknown one.
pub(super) fn covering_places(
    org: &OrgState,
    store: Option<&Store>,
    place: Option<&str>,
) -> Vec<Place> {
    let other: Option<Place> = place.filter(|_| store.is_none()).and_then(|it| it.parse().ok());
    let (zone, concept) = match (store, &other) {
        (Some(store), _) => (store.zone.as_ref(), store.concept.as_ref()),
        (None, Some(Place::Zone(zone))) => (Some(zone), None),
        (None, Some(Place::Concept(concept))) => (None, Some(concept)),
        (None, Some(Place::Org | Place::Store(_)) | None) => (None, None),
    };

    let mut places = vec![Place::Org];
    places.extend(store.map(|store| Place::Store(store.code.clone())));
    places.extend(org.zones_above(zone).cloned().map(Place::Zone));
    places.extend(org.concepts_above(concept).cloned().map(Place::Concept));
    places
}
