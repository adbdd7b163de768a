//! Splits a written time into its day, clock time, offset and time zone, and interprets them.

use bailiwick_policy::ids::Tick;
use bailiwick_policy::moment::length_ms;
use bailiwick_policy::name::abbreviate;
use jiff::civil::{Date, DateTime, Time};
use jiff::tz::{AmbiguousOffset, Offset, TimeZone};

use super::days::{Direction, parse_day};
use super::zones::{LOCAL, Zone};
use super::{tick, timestamp};

/// The parts of a time, before they are interpreted.
#[derive(Clone, Copy, Default)]
pub(crate) struct Parts<'a> {
    text: &'a str,
    pub duration_ms: Option<u64>,
    pub day: &'a str,
    pub clock: Option<&'a str>,
    pub offset: Option<&'a str>,
    zone: Option<&'a str>,
}

impl<'a> Parts<'a> {
    pub fn split(text: &'a str) -> Self {
        let text = text.trim();
        let duration = text.strip_prefix("in ").or(text.strip_suffix(" ago")).unwrap_or(text);
        let parts = Self { text, duration_ms: length_ms(duration), ..Self::default() };

        match text.split_once(':') {
            _ if parts.duration_ms.is_some() => parts,
            Some((head, _)) => parts.with_clock(head),
            None => {
                let (day, zone) = split_zone(text);
                Self { day, zone, ..parts }
            }
        }
    }

    /// `head` is the text before the first colon.
    fn with_clock(self, head: &'a str) -> Self {
        let day = head.trim_end_matches(|c: char| c.is_ascii_digit());
        let (clock, rest) = split_while(self.text.strip_prefix(day).unwrap_or_default(), is_clock);
        let (offset, zone) = split_offset(rest.trim_start());

        let zone = zone.trim();
        let zone = zone.strip_prefix('[').and_then(|it| it.strip_suffix(']')).unwrap_or(zone);
        let day = day.strip_suffix(['T', 't']).unwrap_or(day).trim();
        Self {
            day: day.strip_suffix(" at").unwrap_or(day),
            clock: Some(clock),
            offset: Some(offset).filter(|offset| !offset.is_empty()),
            zone: Some(zone).filter(|zone| !zone.is_empty()),
            ..self
        }
    }

    pub fn zone(&self) -> Result<Option<Zone>, String> {
        self.zone.map(str::parse).transpose()
    }

    /// Whether this is a day or a time that names neither a time zone nor an offset.
    pub fn lacks_zone(&self) -> bool {
        self.zone.is_none() && self.offset.is_none() && self.duration_ms.is_none()
    }

    /// The day, in the calendar of the written offset or else of `zone`.
    pub fn date(&self, zone: &TimeZone, now: Tick, direction: Direction) -> Result<Date, String> {
        let now = timestamp(now).ok_or_else(|| self.invalid())?;
        let offset = self.written_offset()?.unwrap_or_else(|| zone.to_offset(now));
        parse_day(self.day, offset.to_datetime(now).date(), direction).ok_or_else(|| self.invalid())
    }

    /// The time on a date. Without a clock time, it is the start of that day.
    pub fn on(&self, date: Date, zone: &TimeZone) -> Result<Tick, String> {
        let Some(clock) = self.clock else {
            return start_of(date, zone).ok_or_else(|| self.invalid());
        };
        let local = at_clock(date, clock).ok_or_else(|| self.invalid())?;
        let offset = self.written_offset()?.map_or_else(|| offset_in(zone, local), Ok)?;
        let time = offset.to_timestamp(local).map_err(|_| self.invalid())?;

        // In RFC 9557, `Z` makes no claim about the local offset.
        if let Some(name) = self.zone
            && self.offset != Some("Z")
            && zone.to_offset(time) != offset
        {
            return Err(format!(
                "`{}` contradicts itself, because the offset of {name} is then {}: omit the offset",
                abbreviate(self.text),
                format_offset(zone.to_offset(time))
            ));
        }
        tick(time).ok_or_else(|| self.invalid())
    }

    pub fn invalid(&self) -> String {
        format!(
            "invalid time `{}`: expected a date such as `2026-12-31` or `next friday`, a time such \
             as `2026-12-31 24:00` or `2027-01-01 08:30 America/Chicago`, or a duration such as \
             `2h`",
            abbreviate(self.text)
        )
    }

    fn written_offset(&self) -> Result<Option<Offset>, String> {
        self.offset.map(|text| parse_offset(text).ok_or_else(|| self.invalid())).transpose()
    }
}

/// The first instant of a day, which is not midnight if the clocks skip that.
pub(super) fn start_of(date: Date, zone: &TimeZone) -> Option<Tick> {
    tick(zone.to_timestamp(date.to_datetime(Time::midnight())).ok()?)
}

/// Splits off a time zone that follows a space or is in brackets.
pub(super) fn split_zone(text: &str) -> (&str, Option<&str>) {
    let is_zone = |word: &str| {
        let is_name = word.starts_with(char::is_alphabetic) && word.contains('/');
        is_name || word.eq_ignore_ascii_case("UTC") || word.eq_ignore_ascii_case(LOCAL)
    };

    let bracketed = text.strip_suffix(']').and_then(|text| text.rsplit_once('['));
    match bracketed.or_else(|| text.rsplit_once(' ').filter(|(_, word)| is_zone(word))) {
        Some((rest, zone)) => (rest.trim(), Some(zone)),
        None => (text, None),
    }
}

fn split_offset(text: &str) -> (&str, &str) {
    if text.starts_with(['+', '-']) {
        return split_while(text, |c| is_clock(c) || matches!(c, '+' | '-'));
    }
    match text.strip_prefix(['Z', 'z']) {
        Some(zone) if !zone.starts_with(char::is_alphabetic) => ("Z", zone),
        _ => ("", text),
    }
}

fn is_clock(c: char) -> bool {
    c.is_ascii_digit() || matches!(c, ':' | '.')
}

fn split_while(text: &str, belongs: impl Fn(char) -> bool) -> (&str, &str) {
    let rest = text.trim_start_matches(belongs);
    (text.strip_suffix(rest).unwrap_or_default(), rest)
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
    let sign = if offset.is_negative() { '-' } else { '+' };
    let minutes = offset.seconds() / 60;
    format!("{sign}{:02}:{:02}", minutes.abs() / 60, minutes.abs() % 60)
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
fn offset_in(zone: &TimeZone, local: DateTime) -> Result<Offset, String> {
    let name = zone.iana_name().unwrap_or("UTC");
    let written = |time: DateTime| time.strftime("%Y-%m-%d %H:%M").to_string();
    let time = written(local);
    match zone.to_ambiguous_timestamp(local).offset() {
        AmbiguousOffset::Unambiguous { offset } => Ok(offset),
        AmbiguousOffset::Gap { before, .. } => {
            let later = before.to_timestamp(local).map(|it| written(zone.to_datetime(it)));
            Err(format!(
                "{time} does not exist in {name}, because the clocks go forward: choose another \
                 time, such as `{}`",
                later.unwrap_or_default()
            ))
        }
        AmbiguousOffset::Fold { before, after } => Err(format!(
            "{time} occurs twice in {name}, because the clocks go back: write `{time}{}` for the \
             first or `{time}{}` for the second",
            format_offset(before),
            format_offset(after)
        )),
    }
}
