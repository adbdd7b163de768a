//! Named points at which a test harness kills or delays this process. They exist only in builds
//! with debug assertions.
//!
//! `BAILIWICK_FAILPOINT=name:kill:3` aborts the process the third time it reaches the point, and
//! `BAILIWICK_FAILPOINT=name:delay:50` sleeps for 50 ms each time. Separate several with commas.

#[cfg(not(debug_assertions))]
#[inline(always)]
pub(crate) fn at(_name: &'static str) {}

/// Runs the actions that are configured for the failpoint `name`.
#[cfg(debug_assertions)]
pub(crate) fn at(name: &'static str) {
    use std::sync::atomic::Ordering;
    for point in points().iter().filter(|point| point.name == name) {
        match point.action {
            Action::Delay(time) => std::thread::sleep(time),
            Action::Kill(nth) => {
                if point.hits.fetch_add(1, Ordering::SeqCst) + 1 == nth {
                    // Like SIGKILL, an abort runs no destructors and flushes nothing.
                    std::process::abort();
                }
            }
        }
    }
}

#[cfg(debug_assertions)]
enum Action {
    Kill(u64),
    Delay(std::time::Duration),
}

#[cfg(debug_assertions)]
struct Point {
    name: String,
    action: Action,
    hits: std::sync::atomic::AtomicU64,
}

#[cfg(debug_assertions)]
fn points() -> &'static [Point] {
    static POINTS: std::sync::OnceLock<Vec<Point>> = std::sync::OnceLock::new();
    POINTS.get_or_init(|| {
        let text = std::env::var("BAILIWICK_FAILPOINT").unwrap_or_default();
        text.split(',').filter_map(parse).collect()
    })
}

#[cfg(debug_assertions)]
fn parse(text: &str) -> Option<Point> {
    let mut parts = text.trim().split(':');
    let name = parts.next()?.to_owned();
    let action = match (parts.next()?, parts.next()?.parse().ok()?) {
        ("kill", nth) => Action::Kill(nth),
        ("delay", ms) => Action::Delay(std::time::Duration::from_millis(ms)),
        _unknown => return None,
    };
    Some(Point { name, action, hits: std::sync::atomic::AtomicU64::new(0) })
}
