//! Records: workflow data, such as scheduled changes, that belongs to no other object.
//!
//! Unlike an attachment, a record is not policy: only its own commands change it, and undo and
//! policy files leave it alone.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::ids::{OrgCode, ReviewId, UserId};
use crate::object::Meta;
use crate::review::{Review, ReviewedUser};
use crate::schedule::{Schedule, ScheduleId};

/// One item of workflow data.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Record {
    pub org: OrgCode,
    pub value: RecordValue,
    pub meta: Meta,
}

/// The content of a record. The JSON form is stored, so it must never change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RecordValue {
    Schedule(Schedule),
    Review(Review),
    ReviewedUser(ReviewedUser),
}

/// Identifies a record within its organisation. It is displayed as `KIND:ID`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RecordId {
    Schedule(ScheduleId),
    Review(ReviewId),
    /// Displayed as `review-user:REVIEW/USER`.
    ReviewedUser(ReviewId, UserId),
}

impl Record {
    pub fn as_schedule(&self) -> Option<&Schedule> {
        match &self.value {
            RecordValue::Schedule(schedule) => Some(schedule),
            RecordValue::Review(_) | RecordValue::ReviewedUser(_) => None,
        }
    }
}

impl RecordValue {
    pub fn id(&self) -> RecordId {
        match self {
            Self::Schedule(schedule) => RecordId::Schedule(schedule.id),
            Self::Review(review) => RecordId::Review(review.id.clone()),
            Self::ReviewedUser(it) => RecordId::ReviewedUser(it.review.clone(), it.user.clone()),
        }
    }
}

impl RecordId {
    /// Parses `KIND:ID`.
    pub fn parse(text: &str) -> Option<Self> {
        match text.split_once(':')? {
            ("schedule", id) => id.parse().ok().map(Self::Schedule),
            ("review", id) => id.parse().ok().map(Self::Review),
            ("review-user", ids) => {
                let (review, user) = ids.split_once('/')?;
                Some(Self::ReviewedUser(review.parse().ok()?, user.parse().ok()?))
            }
            _other => None,
        }
    }

    pub fn kind(&self) -> &'static str {
        match self {
            Self::Schedule(_) => "schedule",
            Self::Review(_) => "review",
            Self::ReviewedUser(..) => "review-user",
        }
    }
}

impl fmt::Display for RecordId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Schedule(id) => write!(f, "{}:{id}", self.kind()),
            Self::Review(id) => write!(f, "{}:{id}", self.kind()),
            Self::ReviewedUser(review, user) => write!(f, "{}:{review}/{user}", self.kind()),
        }
    }
}
