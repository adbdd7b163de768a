//! Scheduled changes: their due times and statuses.

mod due;
#[cfg(test)]
mod tests;

use bailiwick_policy::schedule::ScheduleStatus;

pub use self::due::{Due, DueError, describe_distance, describe_due, local_time};

/// Parses the name of a status.
pub fn parse_status(text: &str) -> Result<ScheduleStatus, String> {
    use ScheduleStatus::{Cancelled, Done, Failed, Pending};
    [Pending, Done, Failed, Cancelled]
        .into_iter()
        .find(|status| text.trim().eq_ignore_ascii_case(status.as_str()))
        .ok_or_else(|| "expected `pending`, `done`, `failed` or `cancelled`".to_owned())
}
