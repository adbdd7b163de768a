//! Workflow records, as audit log entries and other changes show them.

use bailiwick_policy::object::RecordValue;
use serde::Serialize;

use super::reviews::{ReviewFields, ReviewedUserFields};
use super::schedules::ScheduleFields;

/// The fields that depend on the kind of record.
#[derive(Clone, Debug, Serialize)]
#[serde(untagged)]
pub enum RecordFields {
    Schedule(ScheduleFields),
    Review(ReviewFields),
    ReviewedUser(ReviewedUserFields),
}

impl From<&RecordValue> for RecordFields {
    fn from(value: &RecordValue) -> Self {
        match value {
            RecordValue::Schedule(schedule) => Self::Schedule(schedule.into()),
            RecordValue::Review(review) => Self::Review(review.into()),
            RecordValue::ReviewedUser(user) => Self::ReviewedUser(user.into()),
        }
    }
}
