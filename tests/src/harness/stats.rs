//! Percentiles of measured durations.

use std::time::Duration;

/// Returns the smallest value `v` such that at least `per_cent` per cent of all values are at most
/// `v`, or zero if there are no values.
pub fn percentile(values: &mut [Duration], per_cent: f64) -> Duration {
    values.sort_unstable();
    let Some(last) = values.len().checked_sub(1) else { return Duration::ZERO };
    // The nearest-rank method.
    let rank = (values.len() as f64 * per_cent / 100.0).ceil() as usize;
    values[rank.saturating_sub(1).min(last)]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_values_that_occurred() {
        let mut values: Vec<Duration> = (1..=100).rev().map(Duration::from_millis).collect();
        assert_eq!(percentile(&mut values, 50.0), Duration::from_millis(50));
        assert_eq!(percentile(&mut values, 99.0), Duration::from_millis(99));
        assert_eq!(percentile(&mut values, 100.0), Duration::from_millis(100));
        assert_eq!(percentile(&mut [], 99.0), Duration::ZERO);
    }
}
