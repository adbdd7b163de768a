//! An access review: its summary, its progress and its items.

pub mod usage;

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::ids::{ApplicationId, BadId, Revision, Tick, UserId};
use crate::name::abbreviate;
use crate::review::{Review, ReviewedRight, RightKey, SeenRight, Verdict};

/// A review with its progress.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ReviewSummary {
    pub review: Review,
    pub opened_by: Arc<str>,
    pub opened_at: Tick,
    pub closed: Option<Closing>,
    /// Counts only the items that the viewer sees.
    pub progress: Progress,
}

/// Who closed a review, and when.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Closing {
    pub by: Arc<str>,
    pub at: Tick,
    pub revision: Revision,
}

/// One right of one user.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ReviewItem {
    pub user: UserId,
    pub user_name: Arc<str>,
    /// While the review is open, a held right has its current last use. Otherwise it has the last
    /// use as of its decision, or of the closing.
    pub right: ReviewedRight,
    /// Whether the right is the viewer's own, so that someone else must review it.
    pub is_own: bool,
    /// The directory that owns the membership, and where it must be revoked.
    pub directory: Option<ApplicationId>,
}

/// Some items of a review.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ReviewPage {
    /// Only the first page has this.
    pub summary: Option<ReviewSummary>,
    /// The progress of each admin's people, on the first page of an open review, for owners.
    pub managers: Vec<Share>,
    /// The progress by the zone or place of each user, on the first page of an open review.
    pub places: Vec<Share>,
    pub items: Vec<ReviewItem>,
    /// The item after which the next page starts.
    pub next: Option<Target>,
}

impl ReviewItem {
    /// Names this item.
    pub fn target(&self) -> Target {
        Target { user: self.user.clone(), right: Some(self.right.key.clone()) }
    }

    pub fn status(&self) -> ItemStatus {
        self.right.verdict().into()
    }
}

impl From<&ReviewItem> for SeenRight {
    fn from(item: &ReviewItem) -> Self {
        Self {
            user: item.user.clone(),
            right: item.right.key.clone(),
            fingerprint: item.right.fingerprint.clone(),
            last_use: item.right.last_use,
        }
    }
}

/// Counts of users, and of their rights by decision.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Progress {
    pub users: u64,
    pub confirmed: u64,
    pub revoked: u64,
    pub undecided: u64,
}

/// The progress of a part of a review.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Share {
    /// `user:ID` or `owners` for managers, and a place or `no place` for places.
    pub id: String,
    pub progress: Progress,
}

impl Progress {
    /// The number of rights.
    pub fn total(&self) -> u64 {
        self.decided() + self.undecided
    }

    pub fn decided(&self) -> u64 {
        self.confirmed + self.revoked
    }

    /// The progress of one user's rights.
    pub fn from_rights(rights: &[ReviewedRight]) -> Self {
        let count = |verdict| rights.iter().filter(|it| it.verdict() == verdict).count() as u64;
        Self {
            users: 1,
            confirmed: count(Some(Verdict::Confirmed)),
            revoked: count(Some(Verdict::Revoked)),
            undecided: rights.iter().filter(|it| it.awaits_decision()).count() as u64,
        }
    }

    /// The progress of one user without decisions.
    pub fn undecided(rights: usize) -> Self {
        Self { users: 1, undecided: rights as u64, ..Self::default() }
    }

    pub fn add(&mut self, other: Self) {
        self.users += other.users;
        self.confirmed += other.confirmed;
        self.revoked += other.revoked;
        self.undecided += other.undecided;
    }
}

/// The conditions that an item must all meet. The default selects every item.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ItemFilter {
    /// Any of these.
    pub targets: Vec<Target>,
    /// This right, by its ID or its name.
    pub right: Option<RightKey>,
    pub status: Option<ItemStatus>,
    /// Words that occur in the user, the right or its places.
    pub text: String,
    /// Rights that are known to be unused for so many days. With 0, those without any observed use.
    pub unused_days: Option<u32>,
}

/// All rights of a user, written `USER`, or one of them, written `USER/KIND:ID`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Target {
    pub user: UserId,
    pub right: Option<RightKey>,
}

/// Whether and how an item has been decided.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ItemStatus {
    Undecided,
    Confirmed,
    Revoked,
}

impl Target {
    /// Whether this names an item.
    pub fn includes(&self, item: &ReviewItem) -> bool {
        self.user == item.user && self.right.as_ref().is_none_or(|right| is_named(right, item))
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.right {
            Some(right) => write!(f, "{}/{right}", self.user),
            None => write!(f, "{}", self.user),
        }
    }
}

impl FromStr for Target {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let text = text.strip_prefix("user:").unwrap_or(text);
        let (user, right) = match text.split_once('/') {
            Some((user, right)) => (user, Some(right.parse::<RightKey>()?)),
            None => (text, None),
        };
        Ok(Self { user: user.parse().map_err(|error: BadId| error.to_string())?, right })
    }
}

impl ItemStatus {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Undecided => "undecided",
            Self::Confirmed => "confirmed",
            Self::Revoked => "revoked",
        }
    }
}

impl From<Option<Verdict>> for ItemStatus {
    fn from(verdict: Option<Verdict>) -> Self {
        match verdict {
            None => Self::Undecided,
            Some(Verdict::Confirmed) => Self::Confirmed,
            Some(Verdict::Revoked) => Self::Revoked,
        }
    }
}

impl FromStr for ItemStatus {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let all = [Self::Undecided, Self::Confirmed, Self::Revoked];
        all.into_iter().find(|status| status.as_str() == text).ok_or_else(|| {
            format!(
                "invalid status `{}`: expected `undecided`, `confirmed` or `revoked`",
                abbreviate(text)
            )
        })
    }
}

pub fn is_named(key: &RightKey, item: &ReviewItem) -> bool {
    let right = &item.right;
    key.kind == right.key.kind && (key.id == right.key.id || key.id == right.name)
}
