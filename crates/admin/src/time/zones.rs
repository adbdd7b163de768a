//! Time zones: those that people name, and those of stores.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use bailiwick_policy::ids::Tick;
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::object::Store;
use bailiwick_rpc::api::TimeZonesReply;
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};

use super::period::without_local;
use super::spec::TimeSpec;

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

/// The time zones of the stores that a time concerns. Stores without a valid one do not count, and
/// if no store has one, the time is in UTC.
#[derive(Clone, Debug, Default)]
pub struct StoreZones {
    by_name: BTreeMap<String, TimeZone>,
    has_stores: bool,
    /// Whether the zones depend on stores that the caller may not see.
    is_hidden: bool,
}

impl StoreZones {
    pub fn add(&mut self, store: &Store) {
        self.has_stores = true;
        if let Some(name) = store.details.as_ref().and_then(|it| it.time_zone.as_deref()) {
            self.add_name(name);
        }
    }

    fn add_name(&mut self, name: &str) {
        if let Ok(zone) = TimeZone::get(name) {
            self.by_name.entry(zone.iana_name().unwrap_or("UTC").to_owned()).or_insert(zone);
        }
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.by_name.keys().map(String::as_str)
    }

    pub(crate) fn first(&self) -> Option<&TimeZone> {
        self.by_name.values().next()
    }

    /// Whether stores were added, and none has a time zone.
    pub(crate) fn assumes_utc(&self) -> bool {
        self.has_stores && self.by_name.is_empty()
    }

    /// The instant of a time at these stores.
    pub fn instant(&self, time: &TimeSpec, now: Tick) -> Result<Tick, String> {
        match self.resolve(time.as_str(), |zone| time.resolve(now, zone)) {
            // The hour at which a period began or ended makes no difference once it is over.
            Err(_) if time.looks_ahead() && time.has_passed(now) => {
                time.resolve(now, &TimeZone::UTC)
            }
            resolved => resolved,
        }
    }

    /// Resolves the time `text` in each of the zones, and fails unless they agree.
    pub fn resolve<T: PartialEq>(
        &self,
        text: &str,
        resolve_in: impl Fn(&TimeZone) -> Result<T, String>,
    ) -> Result<T, String> {
        if self.is_hidden {
            let cause = "the time zone depends on stores that you cannot see";
            return Err(format!("{cause}: {}", self.explicit_forms(text)));
        }

        let mut zones = self.by_name.iter();
        let Some((first, zone)) = zones.next() else { return resolve_in(&TimeZone::UTC) };

        let resolved = resolve_in(zone)?;
        for (other, zone) in zones {
            if resolve_in(zone)? != resolved {
                return Err(format!(
                    "the stores concerned are in different time zones, such as {first} and \
                     {other}: {}, or make a separate change for each",
                    self.explicit_forms(text)
                ));
            }
        }
        Ok(resolved)
    }

    fn explicit_forms(&self, text: &str) -> String {
        let text = abbreviate(without_local(text));
        let zone = self.names().find(|name| name.contains('/')).unwrap_or("Europe/London");
        format!("add a time zone, as in `{text} {zone}` or `{text} UTC`")
    }
}

impl From<&TimeZonesReply> for StoreZones {
    fn from(reply: &TimeZonesReply) -> Self {
        let mut zones = Self { is_hidden: reply.is_hidden, ..Self::default() };
        reply.zones.iter().for_each(|name| zones.add_name(name));
        zones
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
