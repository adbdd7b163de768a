//! Formats numbers, times and sizes for people.

/// `4,640`.
pub fn count(n: u64) -> String {
    indicatif::HumanCount(n).to_string()
}

/// `0.3 s`, `42 s`, `7 min`, `3 h`, `12 d`.
pub fn span_of(ms: u64) -> String {
    match ms {
        0..10_000 => format!("{}.{} s", ms / 1_000, ms % 1_000 / 100),
        10_000..120_000 => format!("{} s", ms / 1_000),
        120_000..7_200_000 => format!("{} min", ms / 60_000),
        7_200_000..172_800_000 => format!("{} h", ms / 3_600_000),
        _ => format!("{} d", ms / 86_400_000),
    }
}

/// How long ago something was, by the wall clock. A time in the future is `now`.
pub fn ago(wall_ms: u64, then_ms: u64) -> String {
    match then_ms {
        0 => "never".to_owned(),
        _ if wall_ms < then_ms + 1_000 => "now".to_owned(),
        _ => format!("{} ago", span_of(wall_ms - then_ms)),
    }
}

/// `40 min`, `5 h`, `2 days`: the time until something, rounded to the nearest unit.
pub fn time_left(ms: u64) -> String {
    const DAY_MS: u64 = 86_400_000;
    if ms < DAY_MS * 3 / 2 {
        return span_of(ms);
    }
    format!("{} days", ms.saturating_add(DAY_MS / 2) / DAY_MS)
}

/// `0/s`, `0.4/s`, `1,250/s`.
pub fn rate(events: u64, seconds: u64) -> String {
    let tenths = events.saturating_mul(10).div_ceil(seconds.max(1));
    match tenths {
        1..100 if !tenths.is_multiple_of(10) => format!("{}.{}/s", tenths / 10, tenths % 10),
        _ => format!("{}/s", count(tenths / 10)),
    }
}

/// `850 µs`, `3.2 ms`, `1.4 s`.
pub fn micros(us: u64) -> String {
    match us {
        0 => "0".to_owned(),
        1..1_000 => format!("{us} µs"),
        1_000..1_000_000 => format!("{}.{} ms", us / 1_000, us % 1_000 / 100),
        _ => format!("{}.{} s", us / 1_000_000, us % 1_000_000 / 100_000),
    }
}

/// `512 B`, `3.45 GB`.
pub fn bytes(n: u64) -> String {
    indicatif::DecimalBytes(n).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_are_formatted_with_separators_and_units() {
        assert_eq!(
            (count(0), count(999), count(4_640), count(1_000_000)),
            ("0".into(), "999".into(), "4,640".into(), "1,000,000".into())
        );
        assert_eq!(
            (span_of(340), span_of(42_000), span_of(7_200_000)),
            ("0.3 s".into(), "42 s".into(), "2 h".into())
        );
        assert_eq!([rate(0, 0), rate(2, 5), rate(15, 5)], ["0/s", "0.4/s", "3/s"]);
        assert_eq!([time_left(7_200_000), time_left(172_790_000)], ["2 h", "2 days"]);
        assert_eq!((bytes(512), bytes(3_450_000_000)), ("512 B".into(), "3.45 GB".into()));
    }
}
