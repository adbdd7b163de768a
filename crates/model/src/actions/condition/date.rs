//! Calendar dates, such as that of a holiday.

use std::fmt;
use std::str::FromStr;

use jiff::tz::TimeZoneDatabase;
use jiff::{Timestamp, civil};

use super::parse::as_text;
use crate::ids::Tick;
use crate::name::abbreviate;

/// A date without a time zone, written as `2027-12-25`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Date(civil::Date);

/// A time zone of the bundled database, which makes every node of a build read it in the same way.
#[derive(Clone, Debug)]
pub struct TimeZone(jiff::tz::TimeZone);

/// A date, and the minutes that a wall clock shows since its 00:00.
pub type LocalTime = (Date, u16);

impl TimeZone {
    pub fn find(name: &str) -> Option<Self> {
        TimeZoneDatabase::bundled().get(name).ok().map(Self)
    }

    pub fn local_time(&self, time: Tick) -> Option<LocalTime> {
        let time = Timestamp::from_millisecond(i64::try_from(time.0).ok()?).ok()?;
        let local = self.0.to_datetime(time);

        let minute = i16::from(local.hour()) * 60 + i16::from(local.minute());
        Some((Date(local.date()), minute.unsigned_abs()))
    }
}

impl Date {
    /// `None` if the time zone is unknown.
    pub fn in_zone(time: Tick, zone: &str) -> Option<Self> {
        Self::with_minute(time, zone).map(|(date, _)| date)
    }

    pub fn with_minute(time: Tick, zone: &str) -> Option<LocalTime> {
        TimeZone::find(zone)?.local_time(time)
    }

    pub fn previous(self) -> Option<Self> {
        self.0.yesterday().ok().map(Self)
    }

    pub(crate) fn following(self) -> Option<Self> {
        self.0.tomorrow().ok().map(Self)
    }

    /// The day of the week, from 0 for Monday.
    pub(super) fn weekday(self) -> u16 {
        self.0.weekday().to_monday_zero_offset().unsigned_abs().into()
    }
}

/// Accepts only the displayed form, because a date is part of an object's ID.
impl FromStr for Date {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.parse::<civil::Date>() {
            Ok(date) if date.year() > 0 && date.to_string() == text => Ok(Self(date)),
            Ok(_) | Err(_) => Err(format!(
                "invalid date `{}`: expected a calendar date as YYYY-MM-DD, such as 2027-12-25",
                abbreviate(text)
            )),
        }
    }
}

impl fmt::Display for Date {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0.to_string())
    }
}

as_text!(Date, "a date such as 2027-12-25", to_string, str::parse);
