//! The order in which people see texts: Unicode's root collation, with numbers by their values.
//! It may change with Unicode, so nothing that is stored or paged by key uses it.

use std::cmp::Ordering;
use std::sync::LazyLock;

use icu_collator::options::CollatorOptions;
use icu_collator::preferences::CollationNumericOrdering;
use icu_collator::{CollatorBorrowed, CollatorPreferences};

static COLLATOR: LazyLock<CollatorBorrowed<'static>> = LazyLock::new(|| {
    let mut preferences = CollatorPreferences::default();
    preferences.numeric_ordering = Some(CollationNumericOrdering::True);
    CollatorBorrowed::try_new(preferences, CollatorOptions::default())
        .expect("the root collation is compiled in")
});

/// Compares two texts for display: `shop-2` comes before `shop-10`, and `Émile` before `Zoe`. Only
/// equal texts are equal.
pub fn compare(left: &str, right: &str) -> Ordering {
    COLLATOR.compare(left, right).then_with(|| left.cmp(right))
}

/// A key that orders texts as [`compare`] does.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct SortKey(Vec<u8>);

/// Returns the key of a text, for `sort_by_cached_key`.
pub fn sort_key(text: &str) -> SortKey {
    let mut key = Vec::with_capacity(3 * text.len() + 8);
    let Ok(()) = COLLATOR.write_sort_key_to(text, &mut key);

    // A collation key has no zero byte, so the text only breaks ties.
    key.push(0);
    key.extend(text.as_bytes());
    SortKey(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_count_by_value_and_accents_only_break_ties() {
        let expected = [
            "", "9", "010", "10", "100", "eclair", "Éclair", "Émile", "Lodi", "Łódź", "Lyon",
            "shop", "shop-2", "Shop-3", "shop-10", "Zoe",
        ];

        let mut by_comparison = expected;
        by_comparison.reverse();
        let mut by_key = by_comparison;
        by_comparison.sort_by(|left, right| compare(left, right));
        by_key.sort_by_key(|text| sort_key(text));

        assert_eq!(by_comparison, expected);
        assert_eq!(by_key, expected);
    }
}
