//! Weekly windows of local time, such as `Mon-Sat 08:00-20:00`.

use std::fmt;
use std::str::FromStr;

use jiff::Timestamp;
use jiff::tz::TimeZoneDatabase;

use crate::model::ids::Tick;

const DAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];
const DAY_MINUTES: u16 = 24 * 60;
const WEEK_MINUTES: u16 = 7 * DAY_MINUTES;

/// The minutes that a wall clock shows since Monday 00:00.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct MinuteOfWeek(u16);

/// The same hours on some days. If they cross midnight, the days are those on which they start.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Window {
    /// The first and last day of each range, from 0 for Monday. A range may wrap around.
    days: Vec<(u16, u16)>,
    from: u16,
    /// The first minute after the window.
    to: u16,
}

/// The bundled database makes every node of a build read a zone in the same way.
pub fn is_time_zone(name: &str) -> bool {
    TimeZoneDatabase::bundled().get(name).is_ok()
}

impl MinuteOfWeek {
    /// `None` if the time zone is unknown.
    pub fn in_zone(time: Tick, zone: &str) -> Option<Self> {
        let time = Timestamp::from_millisecond(i64::try_from(time.0).ok()?).ok()?;
        let local = TimeZoneDatabase::bundled().get(zone).ok()?.to_datetime(time);
        let [day, hour, minute] =
            [local.weekday().to_monday_zero_offset(), local.hour(), local.minute()]
                .map(|number| u16::from(number.unsigned_abs()));
        Some(Self(day * DAY_MINUTES + hour * 60 + minute))
    }
}

impl Window {
    pub fn contains(&self, MinuteOfWeek(now): MinuteOfWeek) -> bool {
        self.starts().any(|start| (now + WEEK_MINUTES - start) % WEEK_MINUTES < self.length())
    }

    /// The minutes at which the window opens or closes.
    pub(super) fn boundaries(&self) -> impl Iterator<Item = MinuteOfWeek> {
        let both = |start| [start, (start + self.length()) % WEEK_MINUTES];
        self.starts().flat_map(both).map(MinuteOfWeek)
    }

    fn starts(&self) -> impl Iterator<Item = u16> {
        let each = |&(first, last): &(u16, u16)| first..=first + (last + 7 - first) % 7;
        self.days.iter().flat_map(each).map(|day| day % 7 * DAY_MINUTES + self.from)
    }

    fn length(&self) -> u16 {
        if self.to > self.from { self.to - self.from } else { self.to + DAY_MINUTES - self.from }
    }
}

impl FromStr for Window {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let (days, hours) = text.split_once(' ').ok_or(())?;
        let range = |text: &str| {
            let (first, last) = text.split_once('-').unwrap_or((text, text));
            Ok((parse_day(first)?, parse_day(last)?))
        };
        let days = days.split('|').map(range).collect::<Result<Vec<_>, ()>>()?;
        let (from, to) = hours.trim_start().split_once('-').ok_or(())?;
        let (from, to) = (parse_time(from)?, parse_time(to)?);
        let is_valid = from != to && from < DAY_MINUTES && days.len() <= DAYS.len();
        is_valid.then_some(Self { days, from, to }).ok_or(())
    }
}

fn parse_day(text: &str) -> Result<u16, ()> {
    (0..).zip(DAYS).find(|(_, name)| name.eq_ignore_ascii_case(text)).map(|(day, _)| day).ok_or(())
}

fn parse_time(text: &str) -> Result<u16, ()> {
    let (hour, minute) = text.split_once(':').filter(|(_, minute)| minute.len() == 2).ok_or(())?;
    let (hour, minute): (u8, u8) = (hour.parse().map_err(drop)?, minute.parse().map_err(drop)?);
    let time = u16::from(hour) * 60 + u16::from(minute);
    (minute < 60 && time <= DAY_MINUTES).then_some(time).ok_or(())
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
        write!(f, "{} {}-{}", days.join("|"), clock(self.from), clock(self.to))
    }
}

impl fmt::Display for MinuteOfWeek {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", day_name(self.0 / DAY_MINUTES), clock(self.0 % DAY_MINUTES))
    }
}
