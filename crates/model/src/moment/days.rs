//! Days in everyday English, such as `next monday` and `26 March`. All days are in UTC.

use std::ops::Range;

use super::{DAY_S, SECOND_MS, civil_from_days, days_from_civil, parse_past, parse_past_until};
use crate::ids::Tick;

const DAY_MS: u64 = DAY_S.unsigned_abs() * SECOND_MS;
const WEEKDAYS: [&str; 7] =
    ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"];
const MONTHS: [&str; 12] = [
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];

/// Where to look for a day that is given without a year or a week.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Direction {
    Past,
    Future,
}

/// Returns the date, as `YYYY-MM-DD`, of `today`, `tomorrow`, `yesterday`, `[next|last] monday`,
/// `26 March [2027]` or `March 26[, 2027]`. Names may be abbreviated to three letters. A weekday
/// never means today.
pub fn date_of(text: &str, now: Tick, direction: Direction) -> Option<String> {
    let today = day_of(now);
    let text = text.to_ascii_lowercase();
    let words: Vec<&str> = text.split([' ', ',']).filter(|word| !word.is_empty()).collect();
    let day = match *words.as_slice() {
        ["today"] => today,
        ["tomorrow"] => today + 1,
        ["yesterday"] => today - 1,
        ["next", name] => nearest_weekday(name, today, Direction::Future)?,
        ["last", name] => nearest_weekday(name, today, Direction::Past)?,
        [name] => nearest_weekday(name, today, direction)?,
        [first, second] => nearest_date(month_and_day(first, second)?, today, direction)?,
        [first, second, year] if year.len() == 4 => {
            existing_day(year.parse().ok()?, month_and_day(first, second)?)?
        }
        _ => return None,
    };
    let (year, month, day) = civil_from_days(day);
    Some(format!("{year:04}-{month:02}-{day:02}"))
}

/// Parses a past period: `FROM..TO`, or one day or month such as `March` or `2026-03`. A day or a
/// month as `TO` is included, and an empty `TO` means now.
pub fn parse_period(text: &str, now: Tick) -> Result<Range<Tick>, String> {
    let invalid = |_| {
        format!(
            "invalid period `{text}`: expected FROM..TO with dates, timestamps or durations before \
             now, or a month such as March"
        )
    };
    // A day without a year is the last such day by `latest`.
    let span = |text: &str, latest: Tick| {
        if let Some(month) = month_of(text, latest) {
            return Ok(month);
        }
        let is_date = text.contains(|it: char| it.is_ascii_digit());
        let day = date_of(text, if is_date { latest } else { now }, Direction::Past);
        let text = day.as_deref().unwrap_or(text);
        Ok::<_, String>(parse_past(text)?.from(now)..parse_past_until(text)?.from(now))
    };
    let (from, to) = text.split_once("..").unwrap_or((text, text));
    let end = if matches!(to.trim(), "" | "now") {
        now
    } else {
        span(to.trim(), now).map_err(invalid)?.end
    };
    let start = span(from.trim(), Tick(end.0.saturating_sub(1)).min(now)).map_err(invalid)?.start;
    if start > now {
        return Err(format!("invalid period `{text}`: it starts in the future"));
    }
    if start >= end {
        return Err(format!("invalid period `{text}`: expected FROM..TO, with FROM before TO"));
    }
    Ok(start..end)
}

/// The month `March`, `March 2026` or `2026-03`. Without a year, it is the last that has started.
fn month_of(text: &str, now: Tick) -> Option<Range<Tick>> {
    let text = text.to_ascii_lowercase();
    let (this_year, this_month, _) = civil_from_days(day_of(now));
    let (year, month) = match *text.split([' ', '-']).collect::<Vec<_>>().as_slice() {
        [name] => {
            let month = position(&MONTHS, name)? + 1;
            (this_year - i64::from(month > this_month), month)
        }
        [name, year] if year.len() == 4 => (year.parse().ok()?, position(&MONTHS, name)? + 1),
        [year, month] if year.len() == 4 => (year.parse().ok()?, month.parse().ok()?),
        _ => return None,
    };
    let start =
        |year, month| Some(Tick(u64::try_from(existing_day(year, (month, 1))?).ok()? * DAY_MS));
    Some(start(year, month)?..start(year + month / 12, month % 12 + 1)?)
}

/// Describes a moment as `26 March`. The year is added unless the moment is within the coming
/// eleven months, and the time if it is less than two days away and not midnight.
pub fn describe_day(moment: Tick, now: Tick) -> String {
    let (year, month, day) = civil_from_days(day_of(moment));
    let name = usize::try_from(month - 1).ok().and_then(|at| MONTHS.get(at)).unwrap_or(&"");
    let mut text = format!("{day} {name}");
    if !(0..=334).contains(&(day_of(moment) - day_of(now))) {
        text.push_str(&format!(" {year}"));
    }
    let minutes = moment.0 % DAY_MS / 60_000;
    if moment.0.abs_diff(now.0) < 2 * DAY_MS && minutes > 0 {
        text.push_str(&format!(", {:02}:{:02} UTC", minutes / 60, minutes % 60));
    }
    text
}

/// Like [`describe_day`] for the end of a period. One that ends at midnight is described by its
/// last day.
pub fn describe_end(end: Tick, now: Tick) -> String {
    if end.0.is_multiple_of(DAY_MS) {
        describe_day(Tick(end.0.saturating_sub(DAY_MS)), now)
    } else {
        describe_day(end, now)
    }
}

fn day_of(moment: Tick) -> i64 {
    i64::try_from(moment.0 / DAY_MS).unwrap_or_default()
}

/// The position of a name, from 0.
fn position(names: &[&str], word: &str) -> Option<i64> {
    let is_it = |name: &&str| word.len() >= 3 && name.to_ascii_lowercase().starts_with(word);
    names.iter().zip(0..).find(|(name, _)| is_it(name)).map(|(_, at)| at)
}

fn nearest_weekday(name: &str, today: i64, direction: Direction) -> Option<i64> {
    // 1 January 1970 was a Thursday.
    let ahead = (position(&WEEKDAYS, name)? - (today + 3)).rem_euclid(7);
    Some(match direction {
        Direction::Future if ahead == 0 => today + 7,
        Direction::Future => today + ahead,
        Direction::Past => today + ahead - 7,
    })
}

fn month_and_day(first: &str, second: &str) -> Option<(i64, i64)> {
    let (month, day) = match position(&MONTHS, first) {
        Some(month) => (month, second),
        None => (position(&MONTHS, second)?, first),
    };
    let suffix = ["st", "nd", "rd", "th"].iter().find_map(|suffix| day.strip_suffix(suffix));
    Some((month + 1, i64::from(suffix.unwrap_or(day).parse::<u8>().ok()?)))
}

fn existing_day(year: i64, (month, day): (i64, i64)) -> Option<i64> {
    let days = days_from_civil(year, month, day);
    (year >= 1970 && civil_from_days(days) == (year, month, day)).then_some(days)
}

fn nearest_date(date: (i64, i64), today: i64, direction: Direction) -> Option<i64> {
    let (year, ..) = civil_from_days(today);
    let sign = if direction == Direction::Future { 1 } else { -1 };
    // Leap days can be eight years apart.
    let mut days = (0..=8).filter_map(|years| existing_day(year + sign * years, date));
    days.find(|day| sign * (day - today) >= 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Saturday, 26 December 2026, 11:00.
    const NOW: Tick = Tick(1_798_282_800_000);

    #[test]
    fn a_period_includes_its_last_day_or_month() {
        let period =
            |text| parse_period(text, NOW).map(|it| [it.start, it.end].map(super::super::moment));
        for (text, start, end) in [
            ("March", "2026-03-01T00", "2026-04-01T00"),
            ("dec 2025", "2025-12-01T00", "2026-01-01T00"),
            ("2026-02..2026-03", "2026-02-01T00", "2026-04-01T00"),
            ("1 March..31 March", "2026-03-01T00", "2026-04-01T00"),
            ("November..February", "2025-11-01T00", "2026-03-01T00"),
            ("20 December..5 January", "2025-12-20T00", "2026-01-06T00"),
            ("2026-03-03", "2026-03-03T00", "2026-03-04T00"),
            ("monday..yesterday", "2026-12-21T00", "2026-12-26T00"),
            ("2h..", "2026-12-26T09", "2026-12-26T11"),
            ("2h..now", "2026-12-26T09", "2026-12-26T11"),
        ] {
            assert_eq!(period(text), Ok([start, end].map(|it| format!("{it}:00:00Z"))), "{text}");
        }
        for text in ["", "..", "2h", "2026-13", "2026-04..2026-03", "2027-01..2027-02", "soon"] {
            assert!(period(text).is_err_and(|error| error.starts_with("invalid period")), "{text}");
        }
    }

    #[test]
    fn a_day_is_found_in_the_given_direction() {
        for (text, future, past) in [
            ("today", "2026-12-26", "2026-12-26"),
            ("Tomorrow", "2026-12-27", "2026-12-27"),
            ("monday", "2026-12-28", "2026-12-21"),
            ("sat", "2027-01-02", "2026-12-19"),
            ("next monday", "2026-12-28", "2026-12-28"),
            ("last Mon", "2026-12-21", "2026-12-21"),
            ("26 March", "2027-03-26", "2026-03-26"),
            ("dec 26th", "2026-12-26", "2026-12-26"),
            ("29 feb", "2028-02-29", "2024-02-29"),
            ("March 1, 2030", "2030-03-01", "2030-03-01"),
        ] {
            let found = [Direction::Future, Direction::Past].map(|way| date_of(text, NOW, way));
            assert_eq!(found, [future, past].map(|date| Some(date.to_owned())), "{text}");
        }
        for text in ["", "mo", "next", "30 February", "0 May", "1 May 27", "3mo", "2026-05-01"] {
            assert_eq!(date_of(text, NOW, Direction::Future), None, "{text}");
        }
    }

    #[test]
    fn a_description_has_a_year_or_a_time_only_where_it_matters() {
        let hours = |hours: u64| Tick(NOW.0 + hours * 3_600_000);
        assert_eq!(describe_end(hours(8), NOW), "26 December, 19:00 UTC");
        assert_eq!(describe_end(hours(13), NOW), "26 December");
        assert_eq!(describe_day(hours(13), NOW), "27 December");
        assert_eq!(describe_end(hours(90 * 24), NOW), "26 March");
        assert_eq!(describe_end(hours(365 * 24), NOW), "26 December 2027");
    }
}
