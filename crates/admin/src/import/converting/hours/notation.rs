//! Parses opening hours as they are published: OpenStreetMap's notation, and the English of store
//! locators. Both are a list of rules, each with days and their hours.

use bailiwick_policy::condition::DayWindow;
use bailiwick_policy::name::abbreviate;

use super::tokens::{Clock, Style, Token, lacks_meridiems, span, tokenize};
use super::week::{DAY_MINUTES, NOON, Span, Week, clock};
use super::{CLOSED, Findings, INHERIT};

/// How OpenStreetMap's rules for some dates of the year start.
const DATE_WORDS: [&str; 14] = [
    "jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec", "easter",
    "week",
];

/// Consecutive tokens of one kind.
enum Run {
    Days(Days),
    /// No span means closed.
    Hours(Vec<Span>),
}

#[derive(Default)]
struct Days {
    /// From 0 for Monday.
    weekdays: Vec<usize>,
    has_holidays: bool,
    /// Whether the weekdays count only if they are holidays, as in `SH Mo-Fr`.
    is_only_on_holidays: bool,
    is_open_street_map: bool,
}

/// Parses the hours of a week.
pub(super) fn parse_week(cell: &str, found: &mut Findings) -> Result<Week, String> {
    let cell = ["<br>", "<br/>", "<br />"]
        .iter()
        .fold(cell.to_owned(), |text, tag| text.replace(tag, "\n"));
    let cell = without_comments(&cell, &mut found.remarks);

    let mut week = Week::default();
    let mut has_weekly_rule = false;
    for part in cell.split(';').map(str::trim).filter(|part| !part.is_empty()) {
        if is_for_dates(part) {
            found.remarks.push(not_kept(part));
            continue;
        }

        for (position, (days, spans)) in rules(part, has_weekly_rule)?.into_iter().enumerate() {
            if days.has_holidays {
                let is_alone =
                    (days.weekdays.is_empty() || days.is_only_on_holidays) && position == 0;
                found.remarks.push(not_kept(if is_alone { part } else { "PH" }));
            }
            if days.is_only_on_holidays {
                continue;
            }
            if replaces_all(&week, &days, &spans, position) {
                found.remarks.push(format!(
                    "`{}` replaces the earlier hours of its days: to keep both, separate them with \
                     a comma",
                    abbreviate(part)
                ));
            }
            has_weekly_rule |= !days.weekdays.is_empty();
            apply(&mut week, &days, &spans, position);
        }
        check_times(part, found);
    }

    if !has_weekly_rule {
        return Err(format!(
            "the cell has no weekly hours: list some, or write `{CLOSED}` or `{INHERIT}`"
        ));
    }
    Ok(week)
}

/// Parses the cell of one day.
pub(super) fn parse_day(cell: &str, found: &mut Findings) -> Result<Vec<Span>, String> {
    check_times(cell, found);
    match runs(&cell.replace(';', ","))?.as_slice() {
        [Run::Hours(spans)] => Ok(spans.clone()),
        _ => Err(format!(
            "invalid hours `{}`: expected times such as `9am-5:30pm` or `09:00-17:30`, or \
             `{CLOSED}`",
            abbreviate(cell)
        )),
    }
}

/// Notes the ranges that may mean other hours than those that they are read as.
pub(super) fn check_times(text: &str, found: &mut Findings) {
    let tokens = tokenize(&text.replace(';', ",")).unwrap_or_default();

    let mut rest = tokens.as_slice();
    while let [first, following @ ..] = rest {
        if let (Token::Time(from), [Token::Dash, Token::Time(to), after @ ..]) = (first, following)
            && after.first() != Some(&Token::Overnight)
            && let Some(read) = span(*from, *to)
        {
            found.remarks.extend(describe_assumption(*from, *to, read));
            if let Err(cause) = check_unambiguous(*from, *to, read) {
                let message = format!("ambiguous hours `{}`: {cause}", abbreviate(text));
                found.ambiguity.get_or_insert(message);
            }
        }
        rest = following;
    }
}

/// Checks a range as if it were typed in a command, unless it says in which half of the day it ends.
fn check_unambiguous(from: Clock, to: Clock, read: Span) -> Result<(), String> {
    let ends_next_afternoon = read.to >= DAY_MINUTES + NOON;
    if to.minutes > DAY_MINUTES || (to.style == Style::TwelveHour && !ends_next_afternoon) {
        return Ok(());
    }

    let closes = clock(if read.to > DAY_MINUTES { read.to - DAY_MINUTES } else { read.to });
    let lacks_zero =
        matches!(to.style, Style::Minutes | Style::Hour) && from.style != Style::TwelveHour;
    let closes = closes.strip_prefix('0').filter(|_| lacks_zero).unwrap_or(&closes);
    format!("{}-{closes}", clock(read.from)).parse::<DayWindow>()?.check_unambiguous()
}

fn describe_assumption(from: Clock, to: Clock, read: Span) -> Option<String> {
    let closes = clock(to.minutes);
    if lacks_meridiems(from, to) {
        return Some(format!(
            "the closing time {closes} has no `pm`, and is read as {}",
            clock(read.to)
        ));
    }

    // Times from 10:00 on have no leading zero on either clock, so these cannot be refused.
    let closes_before_noon =
        [from.style, to.style] == [Style::Minutes; 2] && (10 * 60..NOON).contains(&read.to);
    closes_before_noon.then(|| {
        format!("the store closes at {closes}: did you mean {}?", clock(to.minutes + NOON))
    })
}

/// In OpenStreetMap's notation, a rule after a semicolon replaces the hours of its days, and one
/// after a comma adds to them. In English, a rule replaces only hours that it contradicts.
fn apply(week: &mut Week, days: &Days, spans: &[Span], position: usize) {
    for &day in &days.weekdays {
        let held = week.on(day);
        let overlaps = spans.iter().any(|span| held.iter().any(|it| it.overlaps(*span)));
        let replaces = if days.is_open_street_map { position == 0 } else { overlaps };

        let kept = if replaces || spans.is_empty() { &[] } else { held };
        week.replace(day, [kept, spans].concat());
    }
}

/// Whether a rule such as the second of `Mo 08:00-12:00; Mo 14:00-18:00` was probably meant to add.
fn replaces_all(week: &Week, days: &Days, spans: &[Span], position: usize) -> bool {
    let is_apart = |day: &usize| {
        let held = week.on(*day);
        !held.is_empty() && !spans.iter().any(|span| held.iter().any(|it| it.overlaps(*span)))
    };
    days.is_open_street_map
        && position == 0
        && !spans.is_empty()
        && days.weekdays.iter().any(is_apart)
}

/// Pairs days with hours, in either order. Hours alone apply to every day, unless they follow a
/// rule or are vague.
fn rules(part: &str, follows_rule: bool) -> Result<Vec<(Days, Vec<Span>)>, String> {
    let mut runs = runs(part)?;
    if matches!(runs.as_slice(), [Run::Hours(spans)] if !follows_rule && !is_vague(part, spans)) {
        runs.push(Run::Days(Days { weekdays: (0..7).collect(), ..Days::default() }));
    }

    let mut rules = Vec::new();
    let mut runs = runs.into_iter();
    while let Some(first) = runs.next() {
        match (first, runs.next()) {
            (Run::Days(days), Some(Run::Hours(spans)))
            | (Run::Hours(spans), Some(Run::Days(days))) => {
                rules.push((days, spans));
            }
            _ => return Err(invalid(part, "days and times do not pair up")),
        }
    }
    Ok(rules)
}

/// Whether hours without days are like `9 to 5`, or overlap as those of different days would.
fn is_vague(part: &str, spans: &[Span]) -> bool {
    if spans.windows(2).any(|pair| matches!(pair, [one, next] if one.overlaps(*next))) {
        return true;
    }

    let tokens = tokenize(part).unwrap_or_default();
    let [Token::Time(from), Token::Dash, Token::Time(to)] = tokens.as_slice() else { return false };
    lacks_meridiems(*from, *to)
}

fn runs(text: &str) -> Result<Vec<Run>, String> {
    let not_understood =
        |word: String| invalid(text, &format!("`{}` is not understood", abbreviate(&word)));
    let tokens = tokenize(text).map_err(not_understood)?;

    let mut runs = Vec::new();
    let mut rest = tokens.as_slice();
    while let [first, following @ ..] = rest {
        rest = match (*first, following) {
            (Token::Day(from, is_short), [Token::Dash, Token::Day(to, _), rest @ ..]) => {
                add_days(&mut runs, from, *to, is_short);
                rest
            }
            (Token::Time(from), [Token::Dash, Token::Time(to), rest @ ..]) => {
                add_span(&mut runs, resolve(text, from, *to)?);
                rest
            }
            // Some files have lost their dashes.
            (Token::Time(from), [Token::Time(to), rest @ ..])
                if [from.style, to.style] == [Style::TwelveHour; 2] =>
            {
                add_span(&mut runs, resolve(text, from, *to)?);
                rest
            }
            (Token::Holidays, [Token::Day(..) | Token::Days(..), ..]) => {
                let days =
                    Days { has_holidays: true, is_only_on_holidays: true, ..Days::default() };
                if matches!(runs.last(), Some(Run::Days(_))) {
                    return Err(invalid(text, "holidays are mixed with other days"));
                }
                extend_days(&mut runs, days);
                following
            }
            (Token::Dash | Token::Colon, _) if lacks_hours(&runs, following) => {
                return Err(invalid(text, "a day has no hours"));
            }
            (Token::Time(_), _) => return Err(invalid(text, "a time is not part of a range")),
            (token, rest) => {
                add_token(&mut runs, token);
                rest
            }
        };
    }
    Ok(runs)
}

/// Whether the days before a dash or a colon are followed by another day instead of their hours.
fn lacks_hours(runs: &[Run], following: &[Token]) -> bool {
    let next = following.iter().find(|token| !matches!(token, Token::Comma | Token::Dash));
    matches!((runs.last(), next), (Some(Run::Days(_)), Some(Token::Day(..) | Token::Days(..))))
}

fn add_token(runs: &mut Vec<Run>, token: Token) {
    match token {
        Token::Day(day, is_short) => add_days(runs, day, day, is_short),
        Token::Days(from, to) => add_days(runs, from, to, false),
        Token::Holidays => extend_days(runs, Days { has_holidays: true, ..Days::default() }),
        Token::AllDay => add_span(runs, Span::ALL_DAY),
        Token::Closed => runs.push(Run::Hours(Vec::new())),
        Token::Dash | Token::Colon | Token::Comma | Token::Time(_) | Token::Overnight => {}
    }
}

fn add_days(runs: &mut Vec<Run>, from: usize, to: usize, is_open_street_map: bool) {
    let weekdays = (from..=from + (to + 7 - from) % 7).map(|day| day % 7).collect();
    extend_days(runs, Days { weekdays, is_open_street_map, ..Days::default() });
}

fn extend_days(runs: &mut Vec<Run>, added: Days) {
    let Some(Run::Days(days)) = runs.last_mut() else { return runs.push(Run::Days(added)) };
    days.weekdays.extend(added.weekdays);
    days.has_holidays |= added.has_holidays;
    days.is_open_street_map |= added.is_open_street_map;
}

fn add_span(runs: &mut Vec<Run>, span: Span) {
    match runs.last_mut() {
        Some(Run::Hours(spans)) if !spans.is_empty() => spans.push(span),
        _ => runs.push(Run::Hours(vec![span])),
    }
}

fn resolve(text: &str, from: Clock, to: Clock) -> Result<Span, String> {
    span(from, to).ok_or_else(|| {
        format!(
            "invalid hours `{}`: the times are ambiguous; add `am` and `pm`, or use the 24-hour \
             clock, as in `09:00-17:30` and `00:00-24:00`",
            abbreviate(text)
        )
    })
}

/// Removes OpenStreetMap's comments, which are in double quotes.
fn without_comments(cell: &str, remarks: &mut Vec<String>) -> String {
    let mut kept = String::new();
    for (index, text) in cell.split('"').enumerate() {
        if index % 2 == 0 {
            kept.push_str(text);
        } else {
            remarks.push(format!("the comment `{}` is not imported", abbreviate(text)));
        }
    }
    kept
}

/// Whether a rule of OpenStreetMap applies to some dates, as `Dec 25 off` and `Su[1] 10:00-14:00`
/// do.
fn is_for_dates(part: &str) -> bool {
    let (selector, _) = part.split_once(':').unwrap_or((part, ""));
    let first = selector.split(|c: char| !c.is_alphabetic()).find(|word| !word.is_empty());
    let is_nth_weekday = part.find('[') == Some("Su".len());
    is_nth_weekday || first.is_some_and(|word| DATE_WORDS.contains(&word.to_lowercase().as_str()))
}

fn not_kept(part: &str) -> String {
    format!(
        "`{}` is not imported, because it is not weekly: set those dates with `bailiwick store \
         hours set --date`",
        abbreviate(part)
    )
}

fn invalid(text: &str, cause: &str) -> String {
    format!(
        "invalid hours `{}`: {cause}; expected days and times, such as `Mon-Sat 9am-8:30pm` or \
         `Mo-Fr 08:00-18:00; Su off`",
        abbreviate(text)
    )
}
