//! Past periods, such as `March` and `monday..yesterday`.

use std::ops::Range;

use bailiwick_policy::ids::Tick;
use jiff::tz::TimeZone;

use super::days::parse_month;
use super::parts::{split_zone, start_of};
use super::spec::{no_stores, parse_past, parse_past_until};
use super::timestamp;
use super::zones::Zone;

/// Whether a time or a period ends with the time zone `local`.
pub fn is_local(text: &str) -> bool {
    split_zone(text.trim()).1.is_some_and(|zone| zone.parse() == Ok(Zone::Local))
}

/// Removes the time zone `local` from the end of a text.
pub fn without_local(text: &str) -> &str {
    if is_local(text) { split_zone(text.trim()).0 } else { text }
}

/// Parses `FROM..TO`, or one day or month. A day or a month as `TO` is included, and an empty `TO`
/// means now. A time zone at the end applies to both. `local` is the zone of the stores concerned.
pub fn parse_period(
    text: &str,
    now: Tick,
    local: Option<&TimeZone>,
) -> Result<Range<Tick>, String> {
    let (range, zone) = split_zone(text.trim());
    let zone = match zone.map(str::parse).transpose()? {
        Some(Zone::Named(zone)) => zone,
        Some(Zone::Local) => local.cloned().ok_or_else(no_stores)?,
        None => TimeZone::UTC,
    };
    let invalid = || {
        format!(
            "invalid period `{text}`: expected FROM..TO with dates, timestamps or durations before \
             now, or a month such as March"
        )
    };

    let (from, to) = range.split_once("..").unwrap_or((range, range));
    let end = match to.trim() {
        "" | "now" => now,
        to => span(to, now, now, &zone).ok_or_else(invalid)?.end,
    };
    let latest = Tick(end.0.saturating_sub(1)).min(now);
    let start = span(from.trim(), now, latest, &zone).ok_or_else(invalid)?.start;

    if start > now {
        return Err(format!("invalid period `{text}`: it starts in the future"));
    }
    if start >= end {
        return Err(format!("invalid period `{text}`: expected FROM..TO, with FROM before TO"));
    }
    Ok(start..end)
}

/// The time that a month, a day or an instant takes. Without a year, a month or a date is the last
/// such one by `latest`.
fn span(text: &str, now: Tick, latest: Tick, zone: &TimeZone) -> Option<Range<Tick>> {
    if let Some(first) = parse_month(text, zone.to_datetime(timestamp(latest)?).date()) {
        let following = first.last_of_month().tomorrow().ok()?;
        return Some(start_of(first, zone)?..start_of(following, zone)?);
    }

    let start = parse_past(text).ok()?;
    let end = parse_past_until(text).ok()?;
    let is_date = start.lacks_zone() && start.as_str().contains(|it: char| it.is_ascii_digit());
    let reference = if is_date { latest } else { now };
    Some(start.resolve(reference, zone).ok()?..end.resolve(reference, zone).ok()?)
}
