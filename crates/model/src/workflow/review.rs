//! Access reviews: campaigns in which managers confirm or revoke their people's rights.
//! `plan` has the rules. The JSON forms are stored, so they must never change.
//!
//! A review is one small record, and one [`ReviewedUser`] record for each user with a decision.
//! While it is open, its items are the rights that users hold now, joined with those decisions.
//! Closing stores the undecided items too, so a closed review is read from its records alone.

mod command;
mod right;
mod scope;

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::ids::{ReviewId, Revision, Tick, UserId};
use crate::object::{Delta, Record, RecordValue};
use crate::place::Place;
pub use command::{ReviewCommand, SeenRight};
pub use right::{RightKey, RightKind};
pub use scope::ReviewScope;

/// A campaign. The record's `Meta` says who opened it, and who set its status.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Review {
    pub id: ReviewId,
    pub name: Arc<str>,
    pub place: Place,
    /// A reminder. Nothing happens at this time.
    pub due: Option<Tick>,
    pub status: ReviewStatus,
}

/// The stage of a review.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ReviewStatus {
    Open,
    Closed,
    /// Some of its records have been deleted, and the others have not yet.
    Deleting,
}

/// The stored items of one user in one review.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ReviewedUser {
    pub review: ReviewId,
    pub user: UserId,
    pub name: Arc<str>,
    /// Sorted by key.
    pub rights: Vec<ReviewedRight>,
}

/// A right as it was reviewed. It describes the right completely, so that it outlasts it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ReviewedRight {
    pub key: RightKey,
    pub name: Arc<str>,
    /// The first places where the right applies.
    pub places: Vec<Place>,
    /// The number of further places.
    pub more_places: u64,
    pub until: Option<Tick>,
    /// What a user group gives, and time limits that `until` does not express.
    pub details: Arc<str>,
    /// Changes with the right's places, its time limits and what it grants.
    pub fingerprint: Arc<str>,
    pub last_use: LastUse,
    pub decision: Option<Decision>,
    pub note: Option<Note>,
}

/// What is known about the use of a right.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LastUse {
    #[default]
    Unknown,
    At(Tick),
    /// No use has been recorded since this time, at which the observation began.
    NoneSince(Tick),
}

/// Who decided what, and when.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Decision {
    pub verdict: Verdict,
    /// `user:ID`, or the label of an operator's credential.
    pub by: Arc<str>,
    pub at: Tick,
    pub revision: Revision,
    pub comment: Option<Arc<str>>,
}

/// The outcome of a decision.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    Confirmed,
    Revoked,
}

/// What happened to a right after the decision of a revision.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Note {
    /// It changed after its confirmation, so it is undecided again.
    Changed(Revision),
    /// The user has it again after its revocation, so it is undecided again.
    Restored(Revision),
    /// The user no longer has it. The revision is that of its confirmation, or 0 without one.
    Ended(Revision),
}

impl ReviewStatus {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Open => "open",
            Self::Closed => "closed",
            Self::Deleting => "deleting",
        }
    }
}

impl Verdict {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Confirmed => "confirmed",
            Self::Revoked => "revoked",
        }
    }
}

impl ReviewedRight {
    pub fn verdict(&self) -> Option<Verdict> {
        self.decision.as_ref().map(|decision| decision.verdict)
    }

    /// Whether the user has the right, and nobody has decided on it.
    pub fn awaits_decision(&self) -> bool {
        self.decision.is_none() && self.is_held()
    }

    /// Whether the user still has the right.
    pub fn is_held(&self) -> bool {
        self.verdict() != Some(Verdict::Revoked) && !matches!(self.note, Some(Note::Ended(_)))
    }
}

impl LastUse {
    /// Whether the right is known to be unused since `cutoff`. Without a cutoff, whether no use was
    /// observed at all.
    pub fn is_unused(self, cutoff: Option<Tick>) -> bool {
        match self {
            Self::Unknown => false,
            Self::At(last) => cutoff.is_some_and(|cutoff| last < cutoff),
            Self::NoneSince(start) => cutoff.is_none_or(|cutoff| start <= cutoff),
        }
    }
}

impl Note {
    /// The right ended before anyone decided on it.
    pub(crate) const ENDED_UNDECIDED: Self = Self::Ended(Revision(0));

    /// The note in words.
    pub fn describe(self) -> String {
        match self {
            Self::Changed(at) => format!("changed after its confirmation at revision {at}"),
            Self::Restored(at) => format!("restored after its revocation at revision {at}"),
            Self::ENDED_UNDECIDED => "ended without a decision".to_owned(),
            Self::Ended(at) => format!("ended after its confirmation at revision {at}"),
        }
    }
}

impl Delta {
    /// If this stores a user's items: the record, with only the decisions that this change made.
    pub fn review_decisions(&self) -> Option<ReviewedUser> {
        let Record { value, meta, .. } = self.after.as_ref()?.record()?;
        let RecordValue::ReviewedUser(mut user) = value.clone() else { return None };
        user.rights
            .retain(|it| it.decision.as_ref().is_some_and(|it| it.revision == meta.revision));
        Some(user)
    }
}
