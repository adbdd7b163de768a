//! Days and months in everyday English, such as `next monday`, `26 March` and `the 31st`.

use bailiwick_policy::condition;
use bailiwick_policy::name::abbreviate;
use jiff::civil::{Date, Weekday};
use jiff::tz::Offset;
use jiff::{Timestamp, ToSpan};

const WEEKDAYS: [&str; 7] =
    ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];
const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];
/// Leap days can be eight years apart.
const YEARS_SEARCHED: i16 = 8;
/// Of any two consecutive months, one has 31 days.
const DAYS_SEARCHED: usize = 2 * 31;

/// Where to look for a day that is given without a year or a week.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Direction {
    Past,
    Future,
}

impl Direction {
    fn sign(self) -> i16 {
        match self {
            Self::Past => -1,
            Self::Future => 1,
        }
    }
}

/// Parses a day that has the same date in every time zone, such as a holiday.
pub fn parse_calendar_day(text: &str) -> Result<condition::Date, String> {
    let today = Offset::UTC.to_datetime(Timestamp::now()).date();
    let Some(date) = parse_day(text.trim(), today, Direction::Future) else {
        return Err(format!(
            "invalid date `{}`: expected a calendar date such as 2027-12-25 or `25 December`",
            abbreviate(text)
        ));
    };
    date.to_string().parse()
}

/// Parses `2027-03-26`, `today`, `tomorrow`, `yesterday`, `[next|last] monday`, `[the] 26th`,
/// `26 March [2027]` or `March 26[, 2027]`. Names may be abbreviated to three letters. A weekday
/// never means today.
pub(super) fn parse_day(text: &str, today: Date, direction: Direction) -> Option<Date> {
    if text.len() == "2027-03-26".len()
        && let Ok(date) = text.parse()
    {
        return Some(date);
    }

    let text = text.to_ascii_lowercase();
    let words: Vec<&str> = text.split([' ', ',']).filter(|word| !word.is_empty()).collect();
    match *words.as_slice() {
        ["today"] => Some(today),
        ["tomorrow"] => today.tomorrow().ok(),
        ["yesterday"] => today.yesterday().ok(),
        ["next", name] => nearest_weekday(name, today, Direction::Future),
        ["last", name] => nearest_weekday(name, today, Direction::Past),
        ["the", word] | [word] => match without_ordinal_suffix(word) {
            Some(day) => nearest_day_of_month(day, today, direction),
            None => nearest_weekday(word, today, direction),
        },
        [first, second] => nearest_date(month_and_day(first, second)?, today, direction),
        [first, second, year] if year.len() == 4 => {
            let (month, day) = month_and_day(first, second)?;
            Date::new(year.parse().ok()?, month, day).ok()
        }
        _ => None,
    }
}

/// Returns the first day of `March`, `March 2026` or `2026-03`. Without a year, the month is the
/// last that has started.
pub(super) fn parse_month(text: &str, today: Date) -> Option<Date> {
    let text = text.to_ascii_lowercase();
    let words: Vec<&str> = text.split([' ', '-']).collect();
    match *words.as_slice() {
        [name] => nearest_date((position(&MONTHS, name)?, 1), today, Direction::Past),
        [name, year] if year.len() == 4 => {
            Date::new(year.parse().ok()?, position(&MONTHS, name)?, 1).ok()
        }
        [year, month] if year.len() == 4 => {
            Date::new(year.parse().ok()?, month.parse().ok()?, 1).ok()
        }
        _ => None,
    }
}

/// The position of a name, from 1.
fn position(names: &[&str], word: &str) -> Option<i8> {
    let mut numbered = (1..).zip(names);
    numbered.find(|(_, name)| word.len() >= 3 && name.starts_with(word)).map(|(number, _)| number)
}

fn without_ordinal_suffix(word: &str) -> Option<i8> {
    ["st", "nd", "rd", "th"].iter().find_map(|suffix| word.strip_suffix(suffix))?.parse().ok()
}

fn month_and_day(first: &str, second: &str) -> Option<(i8, i8)> {
    let (month, day) = match position(&MONTHS, first) {
        Some(month) => (month, second),
        None => (position(&MONTHS, second)?, first),
    };
    Some((month, without_ordinal_suffix(day).or_else(|| day.parse().ok())?))
}

fn nearest_weekday(name: &str, today: Date, direction: Direction) -> Option<Date> {
    let weekday = Weekday::from_monday_one_offset(position(&WEEKDAYS, name)?).ok()?;
    today.nth_weekday(direction.sign().into(), weekday).ok()
}

fn nearest_day_of_month(day: i8, today: Date, direction: Direction) -> Option<Date> {
    today.series(direction.sign().days()).take(DAYS_SEARCHED).find(|date| date.day() == day)
}

fn nearest_date((month, day): (i8, i8), today: Date, direction: Direction) -> Option<Date> {
    let years = (0..=YEARS_SEARCHED).map(|years| today.year() + direction.sign() * years);
    let mut dates = years.filter_map(|year| Date::new(year, month, day).ok());
    dates.find(|date| match direction {
        Direction::Past => *date <= today,
        Direction::Future => *date >= today,
    })
}
