//! Due times as people write and read them, in their time zones.

use std::sync::Arc;

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{OrgCode, Tick};
use bailiwick_policy::impact::counted;
use bailiwick_policy::moment::{Direction, date_of, length_ms, moment};
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::schedule::{NewSchedule, ScheduleCommand};
use jiff::Timestamp;
use jiff::civil::{Date, DateTime, Time};
use jiff::tz::{AmbiguousOffset, Offset, TimeZone};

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

/// The parts of a date and time, before they are interpreted.
#[derive(Default)]
struct Parts<'a> {
    day: &'a str,
    clock: Option<&'a str>,
    offset: Option<&'a str>,
    zone: Option<&'a str>,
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
        let text = text.trim();
        let duration = length_ms(text.strip_prefix("in ").unwrap_or(text));
        let parts = if duration.is_some() { Parts::default() } else { Parts::split(text) };
        let zone = choose_zone(parts.zone, zone, default_zone)?;
        let (at, note) = match duration {
            Some(ms) => (now.0.saturating_add(ms), None),
            None => parts.resolve(text, zone.as_ref(), now)?,
        };
        Ok(Self {
            at: Tick(at.div_ceil(SECOND_MS).saturating_mul(SECOND_MS)),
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

impl<'a> Parts<'a> {
    fn split(text: &'a str) -> Self {
        let is_clock = |c: char| c.is_ascii_digit() || matches!(c, ':' | '.');
        let Some((head, _)) = text.split_once(':') else {
            let is_zone = |(_, word): &(&str, &str)| {
                word.starts_with(char::is_alphabetic) && (word.contains('/') || *word == "UTC")
            };
            return match text.rsplit_once(' ').filter(is_zone) {
                Some((day, zone)) => Self { day: day.trim(), zone: Some(zone), ..Self::default() },
                None => Self { day: text, ..Self::default() },
            };
        };
        let day = head.trim_end_matches(|c: char| c.is_ascii_digit());
        let rest = text.strip_prefix(day).unwrap_or_default();
        let (clock, rest) = split_while(rest, is_clock);
        let rest = rest.trim_start();
        let (offset, zone) = if rest.starts_with(['+', '-']) {
            split_while(rest, |c| is_clock(c) || matches!(c, '+' | '-'))
        } else {
            match rest.strip_prefix(['Z', 'z']) {
                Some(zone) if !zone.starts_with(char::is_alphabetic) => ("Z", zone),
                _ => ("", rest),
            }
        };
        let zone = zone.trim();
        let zone = zone.strip_prefix('[').and_then(|it| it.strip_suffix(']')).unwrap_or(zone);
        let day = day.strip_suffix(['T', 't']).unwrap_or(day).trim();
        Self {
            day: day.strip_suffix(" at").unwrap_or(day),
            clock: Some(clock),
            offset: Some(offset).filter(|offset| !offset.is_empty()),
            zone: Some(zone).filter(|zone| !zone.is_empty()),
        }
    }

    /// Returns the time in milliseconds, and a note on its interpretation.
    fn resolve(
        &self,
        text: &str,
        zone: Option<&TimeZone>,
        now: Tick,
    ) -> Result<(u64, Option<String>), DueError> {
        let invalid = || {
            DueError::Time(format!(
                "invalid time `{}`: expected a date and a time such as `2026-12-31 24:00` or \
                 `2027-01-01 08:30 America/Chicago`, or a duration such as `2h`",
                abbreviate(text)
            ))
        };
        let offset = self.offset.map(|it| parse_offset(it).ok_or_else(invalid)).transpose()?;
        let offset_now = zone.zip(timestamp(now)).map(|(zone, now)| zone.to_offset(now));
        let date = parse_day(self.day, offset.or(offset_now).unwrap_or(Offset::UTC), now);
        let date = date.ok_or_else(invalid)?;
        let local = at_clock(date, self.clock.unwrap_or("00:00")).ok_or_else(invalid)?;
        let offset = match (offset, zone) {
            (Some(offset), _) => offset,
            (None, Some(zone)) => offset_in(zone, local)?,
            (None, None) => {
                let message = format!(
                    "`{}` needs a time zone: specify one such as `America/Chicago` or `UTC`",
                    abbreviate(text)
                );
                return Err(DueError::Zone(message));
            }
        };
        let time = offset.to_timestamp(local).map_err(|_| invalid())?;
        // In RFC 9557, `Z` makes no claim about the local offset.
        if let (Some(name), Some(zone)) = (self.zone, zone)
            && self.offset != Some("Z")
            && zone.to_offset(time) != offset
        {
            return Err(DueError::Time(format!(
                "`{}` contradicts itself, because the offset of {name} is then {}: omit the offset",
                abbreviate(text),
                format_offset(zone.to_offset(time))
            )));
        }
        let note = self.clock.is_none().then(|| {
            format!("{date} means the start of that day: write `{date} 24:00` for its end")
        });
        Ok((u64::try_from(time.as_millisecond()).map_err(|_| invalid())?, note))
    }
}

fn split_while(text: &str, belongs: impl Fn(char) -> bool) -> (&str, &str) {
    let rest = text.trim_start_matches(belongs);
    (text.strip_suffix(rest).unwrap_or_default(), rest)
}

fn timestamp(at: Tick) -> Option<Timestamp> {
    Timestamp::from_millisecond(i64::try_from(at.0).ok()?).ok()
}

fn choose_zone(
    in_text: Option<&str>,
    given: Option<&str>,
    default: Option<&str>,
) -> Result<Option<TimeZone>, DueError> {
    let in_text = in_text.map(parse_zone).transpose().map_err(DueError::Time)?;
    let given = given.map(parse_zone).transpose().map_err(DueError::Zone)?;
    let [one, other] = [&in_text, &given].map(|it| it.as_ref().and_then(TimeZone::iana_name));
    if let (Some(one), Some(other)) = (one, other)
        && one != other
    {
        let message = format!("the time is in {one}, not in {other}: specify only one time zone");
        return Err(DueError::Zone(message));
    }
    Ok(in_text.or(given).or_else(|| parse_zone(default?).ok()))
}

/// Accepts `UTC` and the IANA names of the form `AREA/LOCATION`. An abbreviation can stand for
/// several zones, and says nothing about daylight saving time.
fn parse_zone(name: &str) -> Result<TimeZone, String> {
    let name = name.trim();
    if name.eq_ignore_ascii_case("UTC") {
        return Ok(TimeZone::UTC);
    }
    let known = TimeZone::get(name).ok();
    if let Some(zone) = known.filter(|zone| name.contains('/') && zone.iana_name().is_some()) {
        return Ok(zone);
    }
    const USE_NAME: &str = "use an IANA name such as `America/Chicago`, or `UTC`";
    let (text, first) = (abbreviate(name), name.split(' ').next().unwrap_or_default());
    Err(if ["am", "pm"].contains(&first.to_ascii_lowercase().as_str()) {
        format!("`{first}` is not supported: use the 24-hour clock")
    } else if name.starts_with(|c: char| c.is_ascii_digit()) {
        format!("the offset `{text}` has no sign: add `+` (`%2B` in a URL) or `-`")
    } else if (2..=5).contains(&name.len()) && name.bytes().all(|b| b.is_ascii_uppercase()) {
        format!("the abbreviation `{text}` is ambiguous: {USE_NAME}")
    } else {
        format!("unknown time zone `{text}`: {USE_NAME}")
    })
}

/// Parses `Z`, `+01`, `+0100` or `+01:00`.
fn parse_offset(text: &str) -> Option<Offset> {
    let Some(digits) = text.strip_prefix(['+', '-']) else { return Some(Offset::UTC) };
    let (hours, minutes) = digits.split_once(':').or_else(|| digits.split_at_checked(2))?;
    let minutes = if minutes.is_empty() { "00" } else { minutes };
    let seconds = two_digits(hours, 24)? * 3_600 + two_digits(minutes, 60)? * 60;
    Offset::from_seconds(if text.starts_with('-') { -seconds } else { seconds }).ok()
}

fn two_digits(text: &str, limit: i32) -> Option<i32> {
    let is_valid = text.len() == 2 && text.bytes().all(|b| b.is_ascii_digit());
    text.parse::<i32>().ok().filter(|number| is_valid && *number < limit)
}

fn format_offset(offset: Offset) -> String {
    let (sign, minutes) = (if offset.is_negative() { '-' } else { '+' }, offset.seconds() / 60);
    format!("{sign}{:02}:{:02}", minutes.abs() / 60, minutes.abs() % 60)
}

/// Parses a date, or a day such as `tomorrow`, `31st` or `31 December` in the calendar of an
/// offset.
fn parse_day(text: &str, offset: Offset, now: Tick) -> Option<Date> {
    if text.len() == "2026-12-31".len()
        && let Ok(date) = text.parse::<Date>()
    {
        return Some(date);
    }
    let local_now = Tick(now.0.saturating_add_signed(i64::from(offset.seconds()) * 1_000));
    if let Some(day) = day_of_month(text) {
        let today = Offset::UTC.to_datetime(timestamp(local_now)?).date();
        let days = std::iter::successors(Some(today), |date| date.tomorrow().ok());
        // Of any two consecutive months, one has 31 days.
        return days.take(2 * 31).find(|date| date.day() == day);
    }
    date_of(text, local_now, Direction::Future)?.parse().ok()
}

/// Parses `31st` or `the 31st`.
fn day_of_month(text: &str) -> Option<i8> {
    let text = text.strip_prefix("the ").unwrap_or(text);
    let number = ["st", "nd", "rd", "th"].into_iter().find_map(|end| text.strip_suffix(end))?;
    number.parse::<i8>().ok()
}

/// `24:00` is the end of the day.
fn at_clock(date: Date, clock: &str) -> Option<DateTime> {
    if matches!(clock, "24:00" | "24:00:00") {
        return Some(date.tomorrow().ok()?.to_datetime(Time::midnight()));
    }
    let padding = if clock.find(':') == Some(1) { "0" } else { "" };
    Some(date.to_datetime(format!("{padding}{clock}").parse::<Time>().ok()?))
}

/// The offset of a local time, unless the clocks skip or repeat that time.
fn offset_in(zone: &TimeZone, local: DateTime) -> Result<Offset, DueError> {
    let name = zone.iana_name().unwrap_or("UTC");
    let written = |time: DateTime| time.strftime("%Y-%m-%d %H:%M").to_string();
    let time = written(local);
    match zone.to_ambiguous_timestamp(local).offset() {
        AmbiguousOffset::Unambiguous { offset } => Ok(offset),
        AmbiguousOffset::Gap { before, .. } => {
            let later = before.to_timestamp(local).map(|it| written(zone.to_datetime(it)));
            Err(DueError::Time(format!(
                "{time} does not exist in {name}, because the clocks go forward: choose another \
                 time, such as `{}`",
                later.unwrap_or_default()
            )))
        }
        AmbiguousOffset::Fold { before, after } => Err(DueError::Time(format!(
            "{time} occurs twice in {name}, because the clocks go back: write `{time}{}` for the \
             first or `{time}{}` for the second",
            format_offset(before),
            format_offset(after)
        ))),
    }
}
