//! The time zones and currencies of an org's stores. Stores share a few of them, so the entry of a
//! store has only a number.

use std::sync::Arc;

use bailiwick_model::condition::TimeZone;
use bailiwick_model::object::Store;
use imbl::OrdMap;

use super::persistent_vec::PersistentVec;

/// The names of a time zone and a currency.
pub type LocaleKey = (Option<Arc<str>>, Option<Arc<str>>);

#[derive(Clone, Debug)]
pub struct Locale {
    /// `None` also if the name is unknown.
    pub time_zone: Option<TimeZone>,
    pub currency: Option<Arc<str>>,
}

/// A number stays the same for as long as the index lives.
#[derive(Clone, Debug)]
pub struct Locales {
    numbers: OrdMap<LocaleKey, u32>,
    all: PersistentVec<Locale>,
}

impl Locales {
    pub fn empty() -> Self {
        Self { numbers: OrdMap::new(), all: PersistentVec::new([]) }
    }

    /// `None` if a store has neither a time zone nor a currency.
    pub fn key(store: &Store) -> Option<LocaleKey> {
        let details = store.details.as_ref()?;
        Some((details.time_zone.clone(), details.currency.clone()))
            .filter(|key| *key != (None, None))
    }

    pub fn get(&self, number: u32) -> Option<&Locale> {
        self.all.get(number as usize)
    }

    pub fn number(&self, key: &LocaleKey) -> Option<u32> {
        self.numbers.get(key).copied()
    }

    /// Returns the number of a locale. A new one gets the next number.
    pub fn intern(&mut self, key: LocaleKey) -> u32 {
        if let Some(number) = self.number(&key) {
            return number;
        }

        let number = u32::try_from(self.all.len()).unwrap_or(u32::MAX);
        let time_zone = key.0.as_deref().and_then(TimeZone::find);
        self.all.push(Locale { time_zone, currency: key.1.clone() });
        self.numbers.insert(key, number);
        number
    }
}
