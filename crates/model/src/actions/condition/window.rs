//! Windows of local time, such as `08:00-12:00` and `Mon-Sat 08:00-20:00`.
//!
//! `09:00-05:30` is more often a mistake than a night, so people must add the word `overnight`. The
//! stored form, which the alternate format `{:#}` writes, is released and never has that word.

use std::fmt;
use std::ops::Range;
use std::str::FromStr;

use super::Date;
use super::parse::as_text;
use crate::ids::Tick;
use crate::name::abbreviate;

const DAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];
const DAY_MINUTES: u16 = 24 * 60;
const WEEK_MINUTES: u16 = 7 * DAY_MINUTES;
const NOON: u16 = DAY_MINUTES / 2;
/// Many shops close an hour or two after midnight, but few that open in the morning close later.
const LATE_NIGHT: u16 = 3 * 60;
/// The times that are twelve hours later if they lack `pm`.
const REPEATED: Range<u16> = 60..NOON;
/// The first time that only the 24-hour clock has.
const ONE_PM: u16 = NOON + 60;
const OVERNIGHT: &str = " overnight";

/// The minutes that a wall clock shows since Monday 00:00.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct MinuteOfWeek(u16);

/// The same hours on some days. If they cross midnight, the days are those on which they start.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Window {
    /// The first and last day of each range, from 0 for Monday. A range may wrap around.
    days: Vec<(u16, u16)>,
    hours: DayWindow,
}

/// The hours that start on one day. They may cross midnight.
#[derive(Clone, Copy, Debug)]
pub struct DayWindow {
    from: u16,
    /// The first minute after the window.
    to: u16,
    /// Whether the text that it was parsed from probably meant other hours.
    is_ambiguous: bool,
}

impl PartialEq for DayWindow {
    fn eq(&self, other: &Self) -> bool {
        (self.from, self.to) == (other.from, other.to)
    }
}

impl Eq for DayWindow {}

impl MinuteOfWeek {
    /// `None` if the time zone is unknown.
    pub fn in_zone(time: Tick, zone: &str) -> Option<Self> {
        Date::with_minute(time, zone).map(Self::of)
    }

    pub fn of((date, minute): (Date, u16)) -> Self {
        Self(date.weekday() * DAY_MINUTES + minute)
    }
}

impl Window {
    pub fn contains(&self, MinuteOfWeek(now): MinuteOfWeek) -> bool {
        self.starts().any(|start| (now + WEEK_MINUTES - start) % WEEK_MINUTES < self.hours.length())
    }

    pub(crate) fn stored_text(&self) -> String {
        format!("{self:#}")
    }

    /// The hours that start on a date.
    pub(crate) fn on(&self, date: Date) -> Option<DayWindow> {
        self.has_day(date.weekday()).then_some(self.hours)
    }

    pub(crate) fn hours(&self) -> DayWindow {
        self.hours
    }

    /// Whether it matters if one of two windows adds to the other on their common days, or
    /// replaces it. Late opening on some of the other's days means the same in both readings.
    pub(crate) fn conflicts_with(&self, other: &Self) -> bool {
        self.hours.overlaps(other.hours)
            && self.weekdays().any(|day| other.has_day(day))
            && !self.extends(other)
            && !other.extends(self)
    }

    fn extends(&self, other: &Self) -> bool {
        let own = self.hours;
        let others = other.hours;
        self.weekdays().all(|day| other.has_day(day))
            && own.from <= others.from
            && others.from + others.length() <= own.from + own.length()
    }

    fn has_day(&self, day: u16) -> bool {
        self.weekdays().any(|it| it == day)
    }

    /// The minutes at which the window opens or closes.
    pub(super) fn boundaries(&self) -> impl Iterator<Item = MinuteOfWeek> {
        let both = |start| [start, (start + self.hours.length()) % WEEK_MINUTES];
        self.starts().flat_map(both).map(MinuteOfWeek)
    }

    fn starts(&self) -> impl Iterator<Item = u16> {
        self.weekdays().map(|day| day * DAY_MINUTES + self.hours.from)
    }

    fn weekdays(&self) -> impl Iterator<Item = u16> {
        let each = |&(first, last): &(u16, u16)| first..=first + (last + 7 - first) % 7;
        self.days.iter().flat_map(each).map(|day| day % 7)
    }
}

impl DayWindow {
    pub(crate) fn stored_text(self) -> String {
        format!("{self:#}")
    }

    /// The window's minutes of the day on which it starts.
    pub(crate) fn before_midnight(self) -> Range<u16> {
        self.from..DAY_MINUTES.min(self.from + self.length())
    }

    /// The window's minutes of the following day.
    pub(crate) fn after_midnight(self) -> Range<u16> {
        0..(self.from + self.length()).saturating_sub(DAY_MINUTES)
    }

    /// Fails if the hours were written in a way that probably means other ones.
    pub fn check_unambiguous(self) -> Result<(), String> {
        if !self.is_ambiguous {
            return Ok(());
        }
        Err(match self.on_twelve_hour_clock() {
            Some(intended) => format!(
                "the times look like the 12-hour clock: write `{intended}`, or `{self}` if you do \
                 mean the morning"
            ),
            None => format!(
                "the times last until the next afternoon: correct them, or write `{self}` if they \
                 are right"
            ),
        })
    }

    /// The closing time that was probably meant, if the window looks like `09:00-05:30`.
    pub(crate) fn intended_closing_time(self) -> Option<String> {
        self.on_twelve_hour_clock().filter(|_| self.is_unusual_night()).map(|it| clock(it.to))
    }

    /// The hours that these times would mean if they only lacked `pm`.
    fn on_twelve_hour_clock(self) -> Option<Self> {
        let starts_after_noon = (REPEATED.start..LATE_NIGHT).contains(&self.from);
        let from = if starts_after_noon { self.from + NOON } else { self.from };
        (self.from < ONE_PM && REPEATED.contains(&self.to)).then_some(Self {
            from,
            to: self.to + NOON,
            is_ambiguous: false,
        })
    }

    /// Whether the window crosses midnight, and lasts for most of a day.
    fn is_unusual_night(self) -> bool {
        let earliest_end = if self.from < ONE_PM { LATE_NIGHT } else { NOON };
        (earliest_end..self.from).contains(&self.to)
    }

    fn overlaps(self, other: Self) -> bool {
        self.from < other.from + other.length() && other.from < self.from + self.length()
    }

    fn length(self) -> u16 {
        if self.to > self.from { self.to - self.from } else { self.to + DAY_MINUTES - self.from }
    }
}

impl FromStr for Window {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        parse_window(text).ok_or_else(|| {
            format!(
                "invalid weekly hours `{}`: expected DAYS FROM-TO, such as `Mon-Sat 08:00-20:00`, \
                 `Fri|Sun 22:00-06:00` or `Mon-Sun 00:00-24:00`",
                abbreviate(text)
            )
        })
    }
}

impl FromStr for DayWindow {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        parse_hours(text).ok_or_else(|| {
            format!(
                "invalid hours `{}` for a date: expected FROM-TO without days, such as \
                 `08:00-12:00` or `00:00-24:00`",
                abbreviate(text)
            )
        })
    }
}

as_text!(Window, "weekly hours such as `Mon-Sat 08:00-20:00`", stored_text, str::parse);
as_text!(DayWindow, "hours such as `08:00-12:00`", stored_text, str::parse);

fn parse_window(text: &str) -> Option<Window> {
    let (days, hours) = text.trim().split_once(' ')?;
    let days: Vec<_> = days.split('|').map(parse_days).collect::<Option<_>>()?;
    let hours = parse_hours(hours)?;

    (days.len() <= DAYS.len()).then_some(Window { days, hours })
}

fn parse_days(text: &str) -> Option<(u16, u16)> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    parse_day(first).zip(parse_day(last))
}

fn parse_day(text: &str) -> Option<u16> {
    (0..).zip(DAYS).find(|(_, name)| name.eq_ignore_ascii_case(text)).map(|(day, _)| day)
}

fn parse_hours(text: &str) -> Option<DayWindow> {
    let marked = text.trim().strip_suffix(OVERNIGHT);
    let (from, to) = marked.unwrap_or(text).trim().split_once('-')?;
    let mut hours = DayWindow { from: parse_time(from)?, to: parse_time(to)?, is_ambiguous: false };

    // In `9:00-1:00`, the missing zero gives the 12-hour clock away.
    let lacks_zero = to.len() < "00:00".len() && hours.on_twelve_hour_clock().is_some();
    hours.is_ambiguous = marked.is_none() && (hours.is_unusual_night() || lacks_zero);

    let is_marked_wrongly = marked.is_some() && hours.from < hours.to;
    (hours.from != hours.to && hours.from < DAY_MINUTES && !is_marked_wrongly).then_some(hours)
}

fn parse_time(text: &str) -> Option<u16> {
    let (hour, minute) = text.split_once(':').filter(|(_, minute)| minute.len() == 2)?;
    let hour: u8 = hour.parse().ok()?;
    let minute: u8 = minute.parse().ok()?;

    let time = u16::from(hour) * 60 + u16::from(minute);
    (minute < 60 && time <= DAY_MINUTES).then_some(time)
}

fn day_name(day: u16) -> &'static str {
    DAYS.get(usize::from(day)).copied().unwrap_or_default()
}

fn clock(minutes: u16) -> String {
    format!("{:02}:{:02}", minutes / 60, minutes % 60)
}

impl fmt::Display for Window {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let range = |&(first, last): &(u16, u16)| {
            if first == last {
                day_name(first).to_owned()
            } else {
                format!("{}-{}", day_name(first), day_name(last))
            }
        };
        let days: Vec<String> = self.days.iter().map(range).collect();
        write!(f, "{} ", days.join("|"))?;
        self.hours.fmt(f)
    }
}

impl fmt::Display for DayWindow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let marker = if self.is_unusual_night() && !f.alternate() { OVERNIGHT } else { "" };
        write!(f, "{}-{}{marker}", clock(self.from), clock(self.to))
    }
}

impl fmt::Display for MinuteOfWeek {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", day_name(self.0 / DAY_MINUTES), clock(self.0 % DAY_MINUTES))
    }
}
