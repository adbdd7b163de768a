//! The IDs of the records of cluster version 2, as `bailiwick-client` exposes them. This type is
//! frozen.

use std::fmt;

use crate::ids::{ObjectId, OrgCode, ReviewId, UserId};
use crate::schedule::ScheduleId;
use crate::stored;

/// Identifies a record within its organisation. It is displayed as `KIND:ID`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RecordId {
    Schedule(ScheduleId),
    Review(ReviewId),
    /// Displayed as `review-user:REVIEW/USER`.
    ReviewedUser(ReviewId, UserId),
}

impl RecordId {
    /// Parses `KIND:ID`.
    pub fn parse(text: &str) -> Option<Self> {
        stored::RecordId::parse(text).map(|id| match id {
            stored::RecordId::Schedule(id) => Self::Schedule(id),
            stored::RecordId::Review(id) => Self::Review(id),
            stored::RecordId::ReviewedUser(review, user) => Self::ReviewedUser(review, user),
        })
    }

    pub fn kind(&self) -> &'static str {
        self.to_stored().kind()
    }

    /// The ID under which the record is stored.
    pub fn object_id(&self, org: &OrgCode) -> ObjectId {
        self.to_stored().object_id(org)
    }

    fn to_stored(&self) -> stored::RecordId {
        match self.clone() {
            Self::Schedule(id) => stored::RecordId::Schedule(id),
            Self::Review(id) => stored::RecordId::Review(id),
            Self::ReviewedUser(review, user) => stored::RecordId::ReviewedUser(review, user),
        }
    }
}

impl fmt::Display for RecordId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_stored().fmt(f)
    }
}
