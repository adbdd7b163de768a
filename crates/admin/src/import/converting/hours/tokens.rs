//! Splits published opening hours into days, times and the words between them.

use super::week::{DAY_MINUTES, NOON, Span};

const EARLIEST_OPENING: u16 = 5 * 60;
const DAYS: [&str; 7] =
    ["mondays", "tuesdays", "wednesdays", "thursdays", "fridays", "saturdays", "sundays"];

/// Phrases and their replacements, in the order in which they are tried.
const PHRASES: &[(&str, &str)] = &[
    ("\n", ","),
    ("24/7", " allday "),
    ("24 hours", " allday "),
    ("24 hrs", " allday "),
    ("24hrs", " allday "),
    ("24hr", " allday "),
    ("all day", " allday "),
    ("7 days a week", " daily "),
    ("7 days", " daily "),
    ("every day", " daily "),
    ("public holiday", " holiday"),
    ("bank holiday", " holiday"),
    ("12 noon", " noon "),
    ("12 midnight", " midnight "),
    ("closed - closed", "closed"),
    ("closed-closed", "closed"),
    ("a.m", "am"),
    ("p.m", "pm"),
];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Token {
    /// The day, from 0 for Monday, and whether it has OpenStreetMap's two letters.
    Day(usize, bool),
    /// The first and the last day of `daily`, `weekdays` or `weekends`.
    Days(usize, usize),
    Holidays,
    Time(Clock),
    Dash,
    Colon,
    /// Separates the items of a list.
    Comma,
    AllDay,
    Closed,
    /// Confirms that the range before it lasts until the next day.
    Overnight,
}

/// A time as it is written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Clock {
    pub minutes: u16,
    pub style: Style,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Style {
    /// With `am` or `pm`, which `minutes` includes.
    TwelveHour,
    /// With a leading zero, or an hour after 12.
    TwentyFourHour,
    /// Such as `9:30`.
    Minutes,
    /// Such as `9`.
    Hour,
}

/// Returns the tokens, or the first word that is not understood.
pub(super) fn tokenize(text: &str) -> Result<Vec<Token>, String> {
    let text = PHRASES.iter().fold(text.to_lowercase(), |text, (from, to)| text.replace(from, to));

    let mut tokens = Vec::new();
    for word in words(&text) {
        if let (Some(Token::Time(clock)), "am" | "a" | "pm" | "p") = (tokens.last_mut(), word) {
            *clock = clock.with_meridiem(word.starts_with('p')).ok_or_else(|| word.to_owned())?;
        } else if !is_filler(word) {
            tokens.push(token(word).ok_or_else(|| word.to_owned())?);
        }
    }
    Ok(tokens)
}

/// The span between two times; `None` if it has several readings, or none.
pub(super) fn span(from: Clock, to: Clock) -> Option<Span> {
    let (start, end) = match (from.style, to.style) {
        (Style::Hour | Style::Minutes, Style::TwelveHour) => (from.start_before(to)?, to.minutes),
        // `01:00 - 05:00 PM`.
        (Style::TwentyFourHour, Style::TwelveHour)
            if (60..EARLIEST_OPENING).contains(&from.minutes) =>
        {
            (from.start_before(to)?, to.minutes)
        }
        (Style::TwelveHour, Style::Hour | Style::Minutes) => (from.minutes, to.end_after(from)?),
        _ if lacks_meridiems(from, to) => (from.minutes, to.afternoon_after(from)?),
        _ => (from.minutes, to.minutes),
    };

    // Some chains write `00:00-00:00` for a closed day, and others for one that never closes.
    let is_all_day = (start, end) == (0, 0) && from.style == Style::TwelveHour;
    let end = if end < start || is_all_day { end + DAY_MINUTES } else { end };
    let is_valid = start < DAY_MINUTES && start < end && end < start + DAY_MINUTES;
    Some(Span { from: start, to: end }).filter(|span| is_valid || *span == Span::ALL_DAY)
}

/// Whether a range is on the 12-hour clock without saying so, like `9-5` and `9:30-6`.
pub(super) fn lacks_meridiems(from: Clock, to: Clock) -> bool {
    matches!(
        (from.style, to.style),
        (Style::Hour, Style::Hour | Style::Minutes) | (Style::Minutes, Style::Hour)
    )
}

impl Clock {
    fn parse(word: &str) -> Option<Self> {
        let (hour, minute) = match *word.split([':', '.']).collect::<Vec<_>>().as_slice() {
            [digits] if digits.len() > 2 => {
                let (hour, minute) = digits.split_at(digits.len() - 2);
                (hour, Some(minute))
            }
            [hour] => (hour, None),
            [hour, minute] | [hour, minute, "00"] if minute.len() == 2 => (hour, Some(minute)),
            _ => return None,
        };

        // OpenStreetMap counts hours after midnight on from 24.
        let hours = hour.parse::<u16>().ok().filter(|hours| *hours <= 48)?;
        let minutes = minute.unwrap_or("0").parse::<u16>().ok().filter(|minutes| *minutes < 60)?;
        let style = match minute {
            _ if hour.starts_with('0') || hours > 12 => Style::TwentyFourHour,
            Some(_) => Style::Minutes,
            None => Style::Hour,
        };
        Some(Self { minutes: hours * 60 + minutes, style })
    }

    /// `18:00 pm` is redundant, and `18:00 am` is a contradiction.
    fn with_meridiem(self, is_pm: bool) -> Option<Self> {
        let minutes = self.minutes % NOON + if is_pm { NOON } else { 0 };
        let is_valid = self.minutes < NOON + 60 || minutes == self.minutes;
        is_valid.then_some(Self { minutes, style: Style::TwelveHour })
    }

    /// The start of `9-5pm` is in the morning, that of `1-5pm` is not, and `7-9pm` could be either.
    fn start_before(self, end: Self) -> Option<u16> {
        let morning = self.minutes % NOON;
        let end =
            if end.minutes < EARLIEST_OPENING { end.minutes + DAY_MINUTES } else { end.minutes };
        only([morning, morning + NOON], |start| EARLIEST_OPENING <= start && start < end)
    }

    /// The end of `9-5` is in the afternoon, and that of `7-10` could be in the morning too.
    fn afternoon_after(self, start: Self) -> Option<u16> {
        let is_next_half_day = self.minutes <= start.minutes && self.minutes < NOON;
        (is_next_half_day && start.minutes >= EARLIEST_OPENING).then_some(self.minutes + NOON)
    }

    /// The end of `9am-5` is in the afternoon, and that of `9am-11` could be either.
    fn end_after(self, start: Self) -> Option<u16> {
        let morning = self.minutes % NOON;
        let readings = if morning == 0 { [NOON, DAY_MINUTES] } else { [morning, morning + NOON] };
        only(readings, |end| start.minutes < end)
    }
}

fn only(readings: [u16; 2], is_possible: impl Fn(u16) -> bool) -> Option<u16> {
    let mut possible = readings.into_iter().filter(|reading| is_possible(*reading));
    possible.next().filter(|_| possible.next().is_none())
}

/// Splits a text into times, runs of letters, and single other characters.
fn words(text: &str) -> impl Iterator<Item = &str> {
    let mut rest = text.trim_start();
    std::iter::from_fn(move || {
        let first = rest.chars().next()?;
        let after = if first.is_ascii_digit() {
            rest.trim_start_matches(|c: char| c.is_ascii_digit() || matches!(c, ':' | '.'))
        } else if let Some(after) = rest.strip_prefix("am").or(rest.strip_prefix("pm")) {
            // A day may follow without a space.
            after
        } else if first.is_alphabetic() {
            rest.trim_start_matches(char::is_alphabetic)
        } else {
            rest.strip_prefix(first)?
        };

        let word = rest.strip_suffix(after)?;
        rest = after.trim_start();
        Some(if first.is_ascii_digit() { word.trim_end_matches([':', '.']) } else { word })
    })
}

fn is_filler(word: &str) -> bool {
    const LABELS: [&str; 8] =
        ["store", "shop", "branch", "normal", "regular", "opening", "business", "trading"];
    LABELS.contains(&word)
        || [".", "(", ")", "open", "opens", "from", "on", "hours", "hrs"].contains(&word)
}

fn token(word: &str) -> Option<Token> {
    let fixed = |minutes| Token::Time(Clock { minutes, style: Style::TwelveHour });
    Some(match word {
        "-" | "‐" | "‑" | "–" | "—" | "−" | "~" => Token::Dash,
        "to" | "thru" | "through" | "till" | "til" | "until" => Token::Dash,
        ":" => Token::Colon,
        "," | "&" | "and" | "/" | "|" | "•" | "·" => Token::Comma,
        "closed" | "off" => Token::Closed,
        "allday" => Token::AllDay,
        "overnight" => Token::Overnight,
        "noon" | "midday" => fixed(NOON),
        "midnight" => fixed(0),
        "daily" | "everyday" => Token::Days(0, 6),
        "weekday" | "weekdays" => Token::Days(0, 4),
        "weekend" | "weekends" => Token::Days(5, 6),
        "ph" | "sh" | "holiday" | "holidays" => Token::Holidays,
        "m" => Token::Day(0, false),
        "weds" => Token::Day(2, false),
        "thr" => Token::Day(3, false),
        "f" => Token::Day(4, false),
        _ if word.starts_with(|c: char| c.is_ascii_digit()) => Token::Time(Clock::parse(word)?),
        _ => {
            let day = DAYS.iter().position(|name| word.len() >= 2 && name.starts_with(word))?;
            Token::Day(day, word.len() == 2)
        }
    })
}
