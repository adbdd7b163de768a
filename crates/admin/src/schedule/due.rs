//! Due times as people write and read them, in their time zones.

use std::sync::Arc;

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{OrgCode, Tick};
use bailiwick_policy::impact::counted;
use bailiwick_policy::moment::moment;
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::schedule::{NewSchedule, ScheduleCommand};
use jiff::tz::TimeZone;

use crate::time::{
    Direction, Parts, StoreZones, Zone, is_local, no_stores, timestamp, without_local,
};

const SECOND_MS: u64 = 1_000;
const MINUTE_MS: u64 = 60 * SECOND_MS;
const HOUR_MS: u64 = 60 * MINUTE_MS;
const DAY_MS: u64 = 24 * HOUR_MS;

/// The time at which a change is to run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Due {
    /// A whole second.
    pub at: Tick,
    /// The IANA name of the time zone in which the time is shown.
    pub time_zone: Option<Arc<str>>,
    /// How a date without a time was interpreted.
    pub note: Option<String>,
}

/// Why a due time is invalid.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum DueError {
    #[error("{0}")]
    Time(String),
    /// The time zone that is given separately is invalid, or is needed and missing.
    #[error("{0}")]
    Zone(String),
}

impl Due {
    /// Parses a duration from `now`, or a day with a time. The time zone is the one in `text`, or
    /// else `zone`, or else `default_zone`, which is ignored if it is invalid.
    pub fn parse(
        text: &str,
        zone: Option<&str>,
        default_zone: Option<&str>,
        now: Tick,
    ) -> Result<Self, DueError> {
        let zone = choose_zone(Parts::split(text), zone, default_zone)?;
        Self::in_zone(text, zone, now)
    }

    /// Whether a time is in the time zone of the stores concerned.
    pub fn depends_on_stores(text: &str) -> bool {
        is_local(text) || Parts::split(text).lacks_zone()
    }

    /// Parses a time that depends on some stores. If none has a time zone, `local` is UTC, and a
    /// time without a zone is in `default_zone`.
    pub fn at_stores(
        text: &str,
        stores: &StoreZones,
        default_zone: Option<&str>,
        now: Tick,
    ) -> Result<Self, DueError> {
        let time = without_local(text);
        let in_zone = |zone: &TimeZone| Self::in_zone(time, Some(zone.clone()), now);

        // An invalid time is reported below, as such.
        stores
            .resolve(time, |zone| Ok(in_zone(zone).ok().map(|due| due.at)))
            .map_err(DueError::Time)?;
        match stores.first() {
            Some(zone) => in_zone(zone),
            None if is_local(text) => in_zone(&TimeZone::UTC),
            None => Self::parse(time, None, default_zone, now),
        }
    }

    fn in_zone(text: &str, zone: Option<TimeZone>, now: Tick) -> Result<Self, DueError> {
        let parts = Parts::split(text);
        let (at, note) = match parts.duration_ms {
            Some(_) if text.trim().ends_with("ago") => return Err(DueError::Time(parts.invalid())),
            Some(ms) => (Tick(now.0.saturating_add(ms)), None),
            None => resolve(parts, zone.as_ref().unwrap_or(&TimeZone::UTC), now)
                .map_err(DueError::Time)?,
        };

        if zone.is_none() && parts.offset.is_none() && parts.duration_ms.is_none() {
            return Err(DueError::Zone(format!(
                "`{}` needs a time zone: specify one such as `America/Chicago` or `UTC`",
                abbreviate(text.trim())
            )));
        }
        Ok(Self {
            at: Tick(at.0.div_ceil(SECOND_MS).saturating_mul(SECOND_MS)),
            time_zone: zone.as_ref().and_then(TimeZone::iana_name).map(Arc::from),
            note,
        })
    }

    /// The command that schedules `command` for this time.
    pub fn schedule(&self, org: &OrgCode, command: Command) -> Command {
        let (time_zone, command) = (self.time_zone.clone(), Box::new(command));
        ScheduleCommand::Create(NewSchedule { due: self.at, time_zone, command }).into_command(org)
    }

    /// See [`describe_due`].
    pub fn describe(&self, now: Tick) -> String {
        describe_due(self.at, self.time_zone.as_deref(), now)
    }
}

/// `Fri 2027-01-01 00:00 America/Chicago (2027-01-01T06:00:00Z, in 4 days)`.
pub fn describe_due(at: Tick, zone: Option<&str>, now: Tick) -> String {
    format!("{} ({}, {})", local_time(at, zone), moment(at), describe_distance(at, now))
}

/// `Fri 2027-01-01 00:00 America/Chicago`. Without a known time zone, the time is in UTC.
pub fn local_time(at: Tick, zone: Option<&str>) -> String {
    let Some(time) = timestamp(at) else { return moment(at) };
    let zone = zone.and_then(|name| TimeZone::get(name).ok()).unwrap_or(TimeZone::UTC);
    let local = zone.to_datetime(time);
    let format = if local.second() == 0 { "%a %Y-%m-%d %H:%M" } else { "%a %Y-%m-%d %H:%M:%S" };
    format!("{} {}", local.strftime(format), zone.iana_name().unwrap_or("UTC"))
}

/// `in 4 days` or `3 hours ago`, rounded to the nearest unit.
pub fn describe_distance(at: Tick, now: Tick) -> String {
    let ms = at.0.abs_diff(now.0);
    let units = [(DAY_MS, "day"), (HOUR_MS, "hour"), (MINUTE_MS, "minute")];
    let (size, unit) =
        units.into_iter().find(|(size, _)| ms >= size / 2 * 3).unwrap_or((SECOND_MS, "second"));
    let distance = counted(ms.saturating_add(size / 2) / size, unit);
    if at >= now { format!("in {distance}") } else { format!("{distance} ago") }
}

fn resolve(parts: Parts<'_>, zone: &TimeZone, now: Tick) -> Result<(Tick, Option<String>), String> {
    let date = parts.date(zone, now, Direction::Future)?;
    let note = parts
        .clock
        .is_none()
        .then(|| format!("{date} means the start of that day: write `{date} 24:00` for its end"));
    Ok((parts.on(date, zone)?, note))
}

fn choose_zone(
    parts: Parts<'_>,
    given: Option<&str>,
    default: Option<&str>,
) -> Result<Option<TimeZone>, DueError> {
    let in_text = parts.zone().map_err(DueError::Time)?;
    let given: Option<Zone> = given.map(str::parse).transpose().map_err(DueError::Zone)?;
    if let (Some(one), Some(other)) = (&in_text, &given)
        && one != other
    {
        let message = format!("the time is in {one}, not in {other}: specify only one time zone");
        return Err(DueError::Zone(message));
    }

    match in_text.or(given).or_else(|| default?.parse().ok()) {
        Some(Zone::Named(zone)) => Ok(Some(zone)),
        Some(Zone::Local) => Err(DueError::Zone(no_stores())),
        None => Ok(None),
    }
}
