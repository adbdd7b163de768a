//! Waits until a condition holds, with a bound, instead of for a fixed time.

use std::time::{Duration, Instant};

/// How long any condition may take unless a test promises less. A test that needs all of it has
/// failed.
pub const BOUND: Duration = Duration::from_secs(30);

/// A time that the release build promises, which `scripts/test --all` checks. The debug build
/// promises none, so its limit only ends a test that hangs.
pub const fn promised(limit: Duration) -> Duration {
    if cfg!(debug_assertions) { Duration::from_mins(10) } else { limit }
}

/// How often a condition is looked at.
const LOOK: Duration = Duration::from_millis(10);

/// Calls `probe` until it returns a value. Its error says what was seen instead, and is printed if
/// time runs out.
pub async fn until<T>(
    what: &str,
    bound: Duration,
    mut probe: impl AsyncFnMut() -> Result<T, String>,
) -> T {
    let began = Instant::now();
    let mut seen = "nothing".to_owned();
    loop {
        match tokio::time::timeout(bound.saturating_sub(began.elapsed()), probe()).await {
            Ok(Ok(answer)) => return answer,
            Ok(Err(now)) => seen = now,
            Err(_) => seen.push_str("; the last probe did not end"),
        }
        assert!(began.elapsed() < bound, "{what}: not within {bound:?}; seen last: {seen}");
        tokio::time::sleep(LOOK).await;
    }
}

/// Returns an error with both numbers while `have` is below `want`, for use in a probe.
pub fn enough<T: PartialOrd + std::fmt::Display>(have: T, want: T) -> Result<(), String> {
    if have >= want { Ok(()) } else { Err(format!("{have} of {want}")) }
}

/// Waits between two attempts at something that was refused.
pub async fn pause() {
    tokio::time::sleep(LOOK).await;
}
