//! Selects items of a review.

use std::collections::BTreeMap;

use bailiwick_model::ids::UserId;
use bailiwick_model::name::{has_words, search_form};
pub use bailiwick_model::report::reviews::{ItemFilter, ItemStatus, Target};
use bailiwick_model::report::reviews::{ReviewItem, is_named};

/// A filter that is prepared for many items.
pub(super) struct Matcher<'a> {
    filter: &'a ItemFilter,
    targets: BTreeMap<&'a UserId, Vec<&'a Target>>,
    words: String,
}

impl<'a> Matcher<'a> {
    pub fn new(filter: &'a ItemFilter) -> Self {
        let mut targets = BTreeMap::<&UserId, Vec<&Target>>::new();
        for target in &filter.targets {
            targets.entry(&target.user).or_default().push(target);
        }
        Self { filter, targets, words: search_form(&filter.text) }
    }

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
        has_words(&text, &self.words)
    }
}
