//! The value of a flag or a field that holds a time.

use std::sync::Arc;

use bailiwick_policy::ids::Tick;
use bailiwick_policy::moment::{self, Moment};
use jiff::tz::{Offset, TimeZone};

use super::days::Direction;
use super::parts::Parts;
use super::zones::{LOCAL, Zone};

/// The present time with which a text is validated. Validity does not depend on it.
const ANY_TIME: Tick = Tick(1_800_000_000_000);

/// The end of a period that has none.
const NEVER: &str = "never";

/// A valid time, whose instant may depend on the present time and on stores' time zones.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TimeSpec {
    text: Arc<str>,
    direction: Direction,
    /// Whether a day without a clock time is included, and so means its end.
    is_end: bool,
    zone: Option<Zone>,
    /// The meaning of a spelling that policy files accept too.
    plain: Option<Moment>,
}

/// Parses the start of a future period.
pub fn parse_ahead(text: &str) -> Result<TimeSpec, String> {
    TimeSpec::new(text, Direction::Future, false, moment::parse_ahead(text).ok())
}

/// Parses the end of a future period.
pub fn parse_until(text: &str) -> Result<TimeSpec, String> {
    TimeSpec::new(text, Direction::Future, true, moment::parse_until(text).ok())
}

/// Parses the start of a past period.
pub fn parse_past(text: &str) -> Result<TimeSpec, String> {
    TimeSpec::new(text, Direction::Past, false, moment::parse_past(text).ok())
}

/// Parses the end of a past period.
pub fn parse_past_until(text: &str) -> Result<TimeSpec, String> {
    TimeSpec::new(text, Direction::Past, true, moment::parse_past_until(text).ok())
}

impl TimeSpec {
    fn new(
        text: &str,
        direction: Direction,
        is_end: bool,
        plain: Option<Moment>,
    ) -> Result<Self, String> {
        let zone = Parts::split(text).zone()?;
        let spec = Self { text: text.trim().into(), direction, is_end, zone, plain };
        if !spec.is_never() {
            spec.resolve(ANY_TIME, &TimeZone::UTC)?;
        }
        Ok(spec)
    }

    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// The instant or the duration, if the text is a duration or in RFC 3339 format.
    pub fn plain(&self) -> Option<Moment> {
        self.plain
    }

    /// Whether the text says that a future period has no end. It then has no instant.
    pub fn is_never(&self) -> bool {
        self.is_end && self.looks_ahead() && self.text.eq_ignore_ascii_case(NEVER)
    }

    pub fn is_local(&self) -> bool {
        self.zone == Some(Zone::Local)
    }

    /// Whether the text is a day or a time that names neither a time zone nor an offset.
    pub fn lacks_zone(&self) -> bool {
        self.zone.is_none() && Parts::split(&self.text).lacks_zone()
    }

    /// Whether the time is in the time zone of the stores concerned.
    pub fn depends_on_stores(&self) -> bool {
        self.is_local() || (self.looks_ahead() && self.lacks_zone())
    }

    /// The same time, in UTC if it names no time zone.
    pub fn or_in_utc(&self) -> Self {
        let zone = if self.lacks_zone() { Some(Zone::UTC) } else { self.zone.clone() };
        Self { zone, ..self.clone() }
    }

    pub(super) fn looks_ahead(&self) -> bool {
        self.direction == Direction::Future
    }

    /// Whether the time is over in every time zone that it can be in.
    pub fn has_passed(&self, now: Tick) -> bool {
        let westernmost = TimeZone::fixed(Offset::constant(-12));
        self.resolve(now, &westernmost).is_ok_and(|at| at <= now)
    }

    /// The instant, for a caller that knows of no stores.
    pub fn in_utc(&self, now: Tick) -> Result<Tick, String> {
        if self.is_local() {
            return Err(no_stores());
        }
        self.resolve(now, &TimeZone::UTC)
    }

    /// The instant. `zone` applies if the text says `local`, or names no time zone.
    pub fn resolve(&self, now: Tick, zone: &TimeZone) -> Result<Tick, String> {
        // People write a day in the last year for "never", which other zones may not have.
        let is_last_year = self.text.starts_with("9999-");
        if let Some(plain) = self.plain.filter(|_| *zone == TimeZone::UTC || is_last_year) {
            return Ok(plain.from(now));
        }

        let parts = Parts::split(&self.text);
        if let Some(ms) = parts.duration_ms {
            return match self.direction {
                Direction::Future if !self.text.ends_with("ago") => Ok(Moment::Ahead(ms).from(now)),
                Direction::Past if !self.text.starts_with("in") => Ok(Moment::Ago(ms).from(now)),
                Direction::Future | Direction::Past => Err(parts.invalid()),
            };
        }

        let zone = if let Some(Zone::Named(named)) = &self.zone { named } else { zone };
        let mut date = parts.date(zone, now, self.direction)?;
        if self.is_end && parts.clock.is_none() {
            date = date.tomorrow().map_err(|_| parts.invalid())?;
        }
        parts.on(date, zone)
    }
}

pub(crate) fn no_stores() -> String {
    format!("`{LOCAL}` refers to no store here: name a time zone such as `Europe/London`")
}
