//! Moments, as people write them and as they are shown. Pure: a moment relative to now is computed
//! from a time that the caller gives, which is the cluster's.

mod days;

use jiff::civil::Date;
use jiff::tz::{Offset, TimeZoneDatabase};
use jiff::{SignedDuration, Timestamp};

pub use self::days::{describe_day, describe_end};
use crate::ids::Tick;

const SECOND_MS: u64 = 1_000;
const DAY_S: i64 = 86_400;
const EPOCH: Date = Date::constant(1970, 1, 1);
/// The period after which the Gregorian calendar repeats.
const CYCLE_YEARS: i64 = 400;
const CYCLE_DAYS: i64 = 146_097;
/// 9999-12-31T23:59:59Z: RFC 3339 has no later year, and many people write this day for "never".
const LAST_MS: u64 = 253_402_300_799_000;

/// A moment as a person gives it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Moment {
    /// A date, perhaps with a time.
    At(Tick),
    /// This many milliseconds from now.
    Ahead(u64),
    /// This many milliseconds ago.
    Ago(u64),
}

impl Moment {
    /// Whether the moment depends on the present time.
    pub fn is_length(self) -> bool {
        !matches!(self, Self::At(_))
    }

    /// The moment, if the present time is `now`.
    pub fn from(self, now: Tick) -> Tick {
        match self {
            Self::At(moment) => moment,
            Self::Ahead(ms) => Tick(now.0.saturating_add(ms)),
            Self::Ago(ms) => Tick(now.0.saturating_sub(ms)),
        }
    }
}

/// A date, a time as in RFC 3339 (without an offset it is UTC), or how long ago: `90s`, `30m`,
/// `2h`, `7d`, `2w`.
pub fn parse_past(text: &str) -> Result<Moment, String> {
    let wrong = || {
        format!(
            "invalid timestamp `{text}`: expected a date, a time such as \
             2026-05-01T08:30:00Z, or a duration before now such as 2h or 7d"
        )
    };
    length_ms(text.trim())
        .map(Moment::Ago)
        .or_else(|| written(text.trim()).map(Moment::At))
        .ok_or_else(wrong)
}

/// Like [`parse_past`], but a length counts from now into the future.
pub fn parse_ahead(text: &str) -> Result<Moment, String> {
    let wrong = || {
        format!(
            "invalid timestamp `{text}`: expected a date, a time such as \
             2026-05-01T08:30:00Z, or a duration from now such as 8h or 7d"
        )
    };
    length_ms(text.trim())
        .map(Moment::Ahead)
        .or_else(|| written(text.trim()).map(Moment::At))
        .ok_or_else(wrong)
}

/// Like [`parse_ahead`], but a date without a time means the end of that day: `--until 2026-12-31`
/// includes the 31st.
pub fn parse_until(text: &str) -> Result<Moment, String> {
    parse_ahead(text).map(|moment| end_of_day(text, moment))
}

/// Like [`parse_past`], but a date without a time means the end of that day.
pub fn parse_past_until(text: &str) -> Result<Moment, String> {
    parse_past(text).map(|moment| end_of_day(text, moment))
}

/// The instant at which the clocks of a time zone show what those of UTC show at `in_utc`. `None`
/// if the zone is unknown, or the instant is out of range.
pub fn same_clock_time(in_utc: Tick, zone: &str) -> Option<Tick> {
    let clock =
        Offset::UTC.to_datetime(Timestamp::from_millisecond(in_utc.0.try_into().ok()?).ok()?);
    let instant = TimeZoneDatabase::bundled().get(zone).ok()?.to_timestamp(clock).ok()?;
    instant.as_millisecond().try_into().ok().map(Tick)
}

/// The end of the day if `text` is a date without a time, else the moment as it is.
fn end_of_day(text: &str, moment: Moment) -> Moment {
    match moment {
        Moment::At(start) if days_of(text.trim()).is_some() => {
            Moment::At(Tick((start.0 + DAY_S.unsigned_abs() * SECOND_MS).min(LAST_MS)))
        }
        other => other,
    }
}

/// Milliseconds of a length of time: `90s`, `30m`, `2h`, `7d`, `2w`, `3mo`, `1y` or `3 months`. A
/// month has 30 days and a year 365.
pub fn length_ms(text: &str) -> Option<u64> {
    let unit = text
        .strip_prefix(|c: char| c.is_ascii_digit())?
        .trim_start_matches(|c: char| c.is_ascii_digit());
    let scale = match unit.trim_start() {
        "s" | "second" | "seconds" => 1,
        "m" | "min" | "minute" | "minutes" => 60,
        "h" | "hour" | "hours" => 3_600,
        "d" | "day" | "days" => 86_400,
        "w" | "week" | "weeks" => 7 * 86_400,
        "mo" | "month" | "months" => 30 * 86_400,
        "y" | "year" | "years" => 365 * 86_400,
        _other => return None,
    };
    let number: u64 = text.strip_suffix(unit)?.parse().ok()?;
    number.checked_mul(scale)?.checked_mul(SECOND_MS)
}

/// Parses a date, perhaps with a time.
fn written(text: &str) -> Option<Tick> {
    let (date, rest) = (text.get(..10)?, text.get(10..)?);
    let days = days_of(date)?;
    let (seconds, millis, offset) = match rest.strip_prefix(['T', 't', ' ']) {
        None if rest.is_empty() => (0, 0, 0),
        None => return None,
        Some(time) => time_of(time)?,
    };
    let seconds = days * DAY_S + seconds - offset;
    u64::try_from(seconds).ok()?.checked_mul(SECOND_MS)?.checked_add(millis).map(Tick)
}

fn number(text: &str, digits: usize) -> Option<i64> {
    (text.len() == digits && text.bytes().all(|b| b.is_ascii_digit())).then(|| text.parse().ok())?
}

/// The days from 1970 to a date such as `2026-05-01`.
fn days_of(date: &str) -> Option<i64> {
    let (year, rest) = date.split_once('-')?;
    let (month, day) = rest.split_once('-')?;

    let year = i16::try_from(number(year, 4)?).ok()?;
    let month = i8::try_from(number(month, 2)?).ok()?;
    let day = i8::try_from(number(day, 2)?).ok()?;

    Some(Date::new(year, month, day).ok()?.duration_since(EPOCH).as_secs() / DAY_S)
}

/// Seconds of the day, milliseconds, and the offset from UTC in seconds.
fn time_of(text: &str) -> Option<(i64, u64, i64)> {
    let at = text.find(['Z', 'z', '+', '-']).unwrap_or(text.len());
    let (clock, zone) = (text.get(..at)?, text.get(at..)?);
    let offset = match zone {
        "" | "Z" | "z" => 0,
        zone => {
            let sign = if zone.starts_with('-') { -1 } else { 1 };
            let (hours, minutes) = zone.get(1..)?.split_once(':')?;
            let (hours, minutes) =
                (number(hours, 2).filter(|h| *h < 24)?, number(minutes, 2).filter(|m| *m < 60)?);
            sign * (hours * 3_600 + minutes * 60)
        }
    };
    let (clock, fraction) =
        clock.split_once('.').map_or((clock, None), |(clock, fraction)| (clock, Some(fraction)));
    let mut parts = clock.split(':');
    let hours = number(parts.next()?, 2).filter(|h| *h < 24)?;
    let minutes = number(parts.next()?, 2).filter(|m| *m < 60)?;
    let seconds = parts.next().map_or(Some(0), |s| number(s, 2).filter(|s| *s < 61))?;
    let millis = match fraction {
        None => 0,
        Some(f) if !f.is_empty() && f.bytes().all(|b| b.is_ascii_digit()) => {
            format!("{f:0<3}").get(..3)?.parse().ok()?
        }
        Some(_) => return None,
    };
    parts.next().is_none().then_some((hours * 3_600 + minutes * 60 + seconds, millis, offset))
}

/// The year, month and day that lie a number of days after 1970. A tick can exceed jiff's last year.
fn civil_from_days(days: i64) -> (i64, i8, i8) {
    let cycles = days.div_euclid(CYCLE_DAYS);
    let date = EPOCH.saturating_add(SignedDuration::from_hours(24 * days.rem_euclid(CYCLE_DAYS)));

    (i64::from(date.year()) + cycles * CYCLE_YEARS, date.month(), date.day())
}

/// A moment in UTC as in RFC 3339, to the second.
pub fn moment(tick: Tick) -> String {
    let seconds = i64::try_from(tick.0 / SECOND_MS).unwrap_or(i64::MAX);
    let (year, month, day) = civil_from_days(seconds.div_euclid(DAY_S));
    let of_day = seconds.rem_euclid(DAY_S);
    format!(
        "{year:04}-{month:02}-{day:02}T{:02}:{:02}:{:02}Z",
        of_day / 3_600,
        of_day / 60 % 60,
        of_day % 60
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn moments_as_people_write_them() {
        for (text, expected) in [
            ("1970-01-01", 0),
            ("2026-05-01", 1_777_593_600_000),
            ("2026-05-01T08:30:00Z", 1_777_624_200_000),
            ("2026-05-01 08:30", 1_777_624_200_000),
            ("2026-05-01T10:30:00+02:00", 1_777_624_200_000),
            ("2026-05-01T08:30:00.25Z", 1_777_624_200_250),
            ("2024-02-29", 1_709_164_800_000),
        ] {
            assert_eq!(
                (parse_past(text), parse_ahead(text)),
                (Ok(Moment::At(Tick(expected))), Ok(Moment::At(Tick(expected)))),
                "{text}"
            );
        }
        for wrong in [
            "",
            "yesterday",
            "2026-02-30",
            "2026-13-01",
            "2026-05-01T25:00",
            "2026-05-01X",
            "2h30",
            "5",
            "-2h",
            "1969-12-31",
            "é",
        ] {
            assert!(parse_past(wrong).is_err() && parse_ahead(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn lengths_run_from_the_clock_that_is_given() {
        let now = Tick(10_000_000);
        assert_eq!(parse_past("2h").map(|moment| moment.from(now)), Ok(Tick(2_800_000)));
        assert_eq!(parse_ahead("2h").map(|moment| moment.from(now)), Ok(Tick(17_200_000)));
        assert_eq!(
            parse_ahead("2026-05-01").map(|moment| moment.from(now)),
            Ok(Tick(1_777_593_600_000))
        );
        for (text, ms) in
            [("90s", 90_000), ("2h", 7_200_000), ("7d", 604_800_000), ("1w", 604_800_000)]
        {
            assert_eq!(length_ms(text), Some(ms), "{text}");
        }
        for (text, same) in [("3mo", "90d"), ("3 months", "90d"), ("1y", "365d"), ("2 hours", "2h")]
        {
            assert_eq!(length_ms(text), length_ms(same), "{text}");
        }
        assert_eq!(length_ms("99999999999999999999d"), None);
    }

    #[test]
    fn until_a_day_includes_that_day() {
        for (text, end) in [
            ("2026-12-31", "2027-01-01T00:00:00Z"),
            (" 2024-02-29 ", "2024-03-01T00:00:00Z"),
            ("9999-12-31", "9999-12-31T23:59:59Z"),
            ("2026-12-31T08:30:00Z", "2026-12-31T08:30:00Z"),
        ] {
            let ends = [parse_until(text), parse_past_until(text)]
                .map(|parsed| parsed.map(|at| moment(at.from(Tick(0)))));
            assert_eq!(ends, [Ok(end.to_owned()), Ok(end.to_owned())], "{text}");
        }
        assert_eq!(
            (parse_until("2h"), parse_past_until("2h")),
            (parse_ahead("2h"), parse_past("2h"))
        );
    }

    proptest! {
        #[test]
        fn what_is_shown_is_read_back(seconds in 0u64..253_402_300_800) {
            let tick = Tick(seconds * SECOND_MS);
            prop_assert_eq!(parse_past(&moment(tick)), Ok(Moment::At(tick)));
        }
    }
}
