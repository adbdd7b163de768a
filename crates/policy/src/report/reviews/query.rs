//! Selects items of a review.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::ReviewItem;
use crate::model::ids::{BadId, UserId};
use crate::model::name::{abbreviate, fold};
use crate::model::review::{RightKey, Verdict};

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

/// A filter that is prepared for many items.
pub(super) struct Matcher<'a> {
    filter: &'a ItemFilter,
    targets: BTreeMap<&'a UserId, Vec<&'a Target>>,
    words: Vec<String>,
}

impl ItemFilter {
    pub(super) fn matcher(&self) -> Matcher<'_> {
        let mut targets = BTreeMap::<&UserId, Vec<&Target>>::new();
        for target in &self.targets {
            targets.entry(&target.user).or_default().push(target);
        }
        Matcher { filter: self, targets, words: self.text.split_whitespace().map(fold).collect() }
    }
}

impl Matcher<'_> {
    /// Whether any item of a user can match.
    pub fn has_user(&self, user: &UserId) -> bool {
        self.targets.is_empty() || self.targets.contains_key(user)
    }

    /// Applies all conditions but that on usage, to an item of a user who [`Self::has_user`].
    pub fn matches(&self, item: &ReviewItem) -> bool {
        let targets = self.targets.get(&item.user);
        targets.is_none_or(|targets| targets.iter().any(|target| target.includes(item)))
            && self.filter.right.as_ref().is_none_or(|right| is_named(right, item))
            && self.filter.status.is_none_or(|status| status == item.status())
            && (self.filter.status != Some(ItemStatus::Undecided) || item.right.is_held())
            && self.has_words(item)
    }

    fn has_words(&self, item: &ReviewItem) -> bool {
        if self.words.is_empty() {
            return true;
        }
        let ReviewItem { user, user_name, right, .. } = item;
        let places: Vec<String> = right.places.iter().map(ToString::to_string).collect();
        let text = format!("{user} {user_name} {} {} {}", right.key, right.name, places.join(" "));
        let text = fold(&text);
        self.words.iter().all(|word| text.contains(word.as_str()))
    }
}

impl Target {
    /// Whether this names an item.
    pub fn includes(&self, item: &ReviewItem) -> bool {
        self.user == item.user && self.right.as_ref().is_none_or(|right| is_named(right, item))
    }
}

fn is_named(key: &RightKey, item: &ReviewItem) -> bool {
    let right = &item.right;
    key.kind == right.key.kind && (key.id == right.key.id || key.id == right.name)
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
