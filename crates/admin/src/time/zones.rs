//! Time zones: those that people name, and those of stores.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use bailiwick_policy::name::abbreviate;
use bailiwick_policy::object::Store;
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};

/// Stands for the time zone of the stores concerned.
pub const LOCAL: &str = "local";

/// A time zone as a person names it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Zone {
    /// That of the stores concerned.
    Local,
    Named(TimeZone),
}

impl Zone {
    pub const UTC: Self = Self::Named(TimeZone::UTC);
}

/// Accepts `local`, `UTC` and the IANA names of the form `AREA/LOCATION`. An abbreviation can stand
/// for several zones, and says nothing about daylight saving time.
impl FromStr for Zone {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let name = name.trim();
        if name.eq_ignore_ascii_case(LOCAL) {
            return Ok(Self::Local);
        }
        if name.eq_ignore_ascii_case("UTC") {
            return Ok(Self::UTC);
        }

        let known = TimeZone::get(name).ok();
        let known = known.filter(|zone| name.contains('/') && zone.iana_name().is_some());
        known.map(Self::Named).ok_or_else(|| describe_unknown(name))
    }
}

impl fmt::Display for Zone {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Local => LOCAL,
            Self::Named(zone) => zone.iana_name().unwrap_or("UTC"),
        })
    }
}

impl TryFrom<String> for Zone {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        name.parse()
    }
}

impl From<Zone> for String {
    fn from(zone: Zone) -> Self {
        zone.to_string()
    }
}

/// The time zones of some stores. Stores without a valid one are in UTC.
#[derive(Clone, Debug, Default)]
pub struct StoreZones {
    by_name: BTreeMap<String, TimeZone>,
    /// Whether one of the stores has no valid time zone.
    pub assumes_utc: bool,
}

impl StoreZones {
    pub fn add(&mut self, store: &Store) {
        let name = store.details.as_ref().and_then(|details| details.time_zone.as_deref());
        let zone = name.and_then(|name| TimeZone::get(name).ok());
        self.assumes_utc |= zone.is_none();

        let zone = zone.unwrap_or(TimeZone::UTC);
        self.by_name.entry(zone.iana_name().unwrap_or("UTC").to_owned()).or_insert(zone);
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.by_name.keys().map(String::as_str)
    }

    /// Resolves a time in each of the zones, and fails unless they agree.
    pub fn resolve<T: PartialEq>(
        &self,
        resolve_in: impl Fn(&TimeZone) -> Result<T, String>,
    ) -> Result<T, String> {
        let mut zones = self.by_name.iter();
        let Some((first, zone)) = zones.next() else { return resolve_in(&TimeZone::UTC) };

        let resolved = resolve_in(zone)?;
        for (other, zone) in zones {
            if resolve_in(zone)? != resolved {
                return Err(format!(
                    "the stores are in different time zones, such as {first} and {other}: name a \
                     time zone instead of `{LOCAL}`, or make a separate change for each"
                ));
            }
        }
        Ok(resolved)
    }
}

fn describe_unknown(name: &str) -> String {
    const USE_NAME: &str = "use an IANA name such as `America/Chicago`, or `UTC`";
    let text = abbreviate(name);
    let first = name.split(' ').next().unwrap_or_default();

    if ["am", "pm"].contains(&first.to_ascii_lowercase().as_str()) {
        format!("`{first}` is not supported: use the 24-hour clock")
    } else if name.starts_with(|c: char| c.is_ascii_digit()) {
        format!("the offset `{text}` has no sign: add `+` (`%2B` in a URL) or `-`")
    } else if (2..=5).contains(&name.len()) && name.bytes().all(|b| b.is_ascii_uppercase()) {
        format!("the abbreviation `{text}` is ambiguous: {USE_NAME}")
    } else {
        format!("unknown time zone `{text}`: {USE_NAME}")
    }
}
