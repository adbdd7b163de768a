//! Describes days in everyday English, such as `26 March`. All days are in UTC.

use super::{DAY_S, SECOND_MS, civil_from_days};
use crate::ids::Tick;

const DAY_MS: u64 = DAY_S.unsigned_abs() * SECOND_MS;
/// The offset of every time zone is a multiple of a quarter of an hour.
const OFFSET_STEP_MS: u64 = 15 * 60 * SECOND_MS;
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

/// Describes a moment as `26 March`. The year is added unless the moment is within the coming
/// eleven months. Unless it is midnight, the time is added if the moment is less than two days away,
/// or may be midnight at a store, where the date would be another one.
pub fn describe_day(moment: Tick, now: Tick) -> String {
    let (year, month, day) = civil_from_days(day_of(moment));
    let name = usize::try_from(month - 1).ok().and_then(|at| MONTHS.get(at)).unwrap_or(&"");
    let mut text = format!("{day} {name}");
    if !(0..=334).contains(&(day_of(moment) - day_of(now))) {
        text.push_str(&format!(" {year}"));
    }
    let minutes = moment.0 % DAY_MS / 60_000;
    let is_near = moment.0.abs_diff(now.0) < 2 * DAY_MS;
    if minutes > 0 && (is_near || moment.0.is_multiple_of(OFFSET_STEP_MS)) {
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

#[cfg(test)]
mod tests {
    use super::*;

    /// Saturday, 26 December 2026, 11:00.
    const NOW: Tick = Tick(1_798_282_800_000);

    #[test]
    fn a_description_has_a_year_or_a_time_only_where_it_matters() {
        let hours = |hours: u64| Tick(NOW.0 + hours * 3_600_000);
        assert_eq!(describe_end(hours(8), NOW), "26 December, 19:00 UTC");
        assert_eq!(describe_end(hours(13), NOW), "26 December");
        assert_eq!(describe_day(hours(13), NOW), "27 December");
        assert_eq!(describe_end(Tick(hours(90 * 24).0 + 1), NOW), "26 March");
        assert_eq!(describe_end(hours(90 * 24 - 3), NOW), "26 March, 08:00 UTC");
        assert_eq!(describe_end(hours(365 * 24 + 13), NOW), "26 December 2027");
    }
}
