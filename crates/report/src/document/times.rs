//! The starts and ends of periods as a file has them.

use bailiwick_model::condition::is_time_zone;
use bailiwick_model::ids::Tick;
use bailiwick_model::moment::{Moment, moment, parse_ahead, parse_until, same_clock_time};
use bailiwick_model::place::Bounds;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A start or an end. It is written as milliseconds since 1970.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct FileTime {
    pub(super) at: Tick,
    /// Whether `at` is only the reading in UTC of a time whose zone is that of its stores.
    pub(super) is_local: bool,
}

impl From<Tick> for FileTime {
    fn from(at: Tick) -> Self {
        Self { at, is_local: false }
    }
}

impl Serialize for FileTime {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.at.serialize(serializer)
    }
}

pub(super) fn bounds(from: Option<FileTime>, until: Option<FileTime>) -> Bounds {
    Bounds { not_before: from.map(|time| time.at), not_after: until.map(|time| time.at) }
}

/// A moment in a file.
#[derive(Deserialize)]
#[serde(
    untagged,
    expecting = "a timestamp must be a date, an RFC 3339 time, or milliseconds since 1970"
)]
enum Written {
    Ms(u64),
    Text(String),
}

/// Reads the moment at which an assignment begins.
pub(super) fn beginning<'de, D: Deserializer<'de>>(from: D) -> Result<Option<FileTime>, D::Error> {
    Option::deserialize(from)?
        .map(|written| read(written, parse_ahead))
        .transpose()
        .map_err(D::Error::custom)
}

/// Reads the moment at which an assignment ends. A date includes that day.
pub(super) fn end<'de, D: Deserializer<'de>>(from: D) -> Result<Option<FileTime>, D::Error> {
    Option::deserialize(from)?
        .map(|written| read(written, parse_until))
        .transpose()
        .map_err(D::Error::custom)
}

fn read(written: Written, parse: fn(&str) -> Result<Moment, String>) -> Result<FileTime, String> {
    /// Seconds since 1970, of the years 2000 to 2286. As milliseconds they would lie in the first
    /// months of 1970.
    const SECONDS: std::ops::Range<u64> = 946_684_800..10_000_000_000;
    /// Milliseconds since 1970, of April 1970 to 9999. What is less or more was meant otherwise.
    const MILLISECONDS: std::ops::Range<u64> = 10_000_000_000..253_402_300_800_000;
    let text = match written {
        Written::Ms(seconds) if SECONDS.contains(&seconds) => {
            let meant = moment(Tick(seconds * 1_000));
            return Err(format!(
                "timestamp `{seconds}` is in seconds, but milliseconds are expected: write \
                 {seconds}000, or {meant}"
            ));
        }
        Written::Ms(ms) if ms == 0 || (MILLISECONDS.contains(&ms) && !is_date(&ms.to_string())) => {
            return Ok(Tick(ms).into());
        }
        Written::Ms(other) => other.to_string(),
        Written::Text(text) => match read_text(text.trim(), parse) {
            Some(time) => return Ok(time),
            None => text,
        },
    };
    Err(format!(
        "invalid timestamp `{text}`: expected a date such as 2031-05-01 or \
         `2031-05-01 Europe/London`, a time such as 2031-05-01T08:30:00Z, \
         or milliseconds since 1970"
    ))
}

/// Reads a date or a time, which the name of a time zone may follow.
fn read_text(text: &str, parse: fn(&str) -> Result<Moment, String>) -> Option<FileTime> {
    let is_zone = |name: &str| (name == "UTC" || name.contains('/')) && is_time_zone(name);
    let (text, zone) = match text.rsplit_once(' ') {
        Some((time, zone)) if is_zone(zone) => (time, Some(zone)),
        _ => (text, None),
    };

    // A file can be applied again at any time, so lengths from now mean nothing there.
    let Ok(Moment::At(at)) = parse(text) else { return None };
    let clock = text.get("2031-05-01".len()..).unwrap_or_default();
    match (clock.contains(['Z', 'z', '+', '-']), zone) {
        (true, Some(_)) => None,
        (false, Some(zone)) => Some(same_clock_time(at, zone).unwrap_or(at).into()),
        (has_offset, None) => Some(FileTime { at, is_local: !has_offset }),
    }
}

/// Whether a number is a year or a date without dashes, perhaps with a time: `2031`, `20310501`,
/// `20310501083000`.
fn is_date(digits: &str) -> bool {
    let mut date = String::new();
    for (at, digit) in digits.chars().enumerate() {
        match at {
            4 | 6 => date.push('-'),
            8 => date.push('T'),
            10 | 12 => date.push(':'),
            _within_a_part => {}
        }
        date.push(digit);
    }
    ("1900".."2200").contains(&digits) && (digits.len() == 4 || parse_ahead(&date).is_ok())
}
