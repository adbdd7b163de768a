//! Walks sorted maps and sets from an end or from a key, forwards or backwards, and collects
//! windows of lists.

use std::sync::Arc;

use bailiwick_model::ids::*;
use bailiwick_model::object::Till;
use bailiwick_model::report::list::{Anchor, Item, ListQuery, Window};
use bailiwick_model::state::OrgState;

/// Where a walk begins.
pub(super) enum Bound {
    Open,
    Beyond(String),
    At(String),
}

/// A list: how to walk it, and the keys of its rows.
pub(super) struct Rows<W, K> {
    pub(super) walk: W,
    pub(super) key: K,
}

impl<'a, T: 'a, W, K> Rows<W, K>
where
    W: Fn(Bound, bool) -> Box<dyn Iterator<Item = T> + 'a>,
    K: Fn(&T) -> String,
{
    /// Walks from the anchor, collects the rows to keep, and checks whether there are more rows on
    /// either side.
    pub(super) fn window(
        &self,
        query: &ListQuery,
        limit: usize,
        keep: impl Fn(&T) -> bool,
        shown: impl Fn(&T) -> Item,
        total: Option<u64>,
    ) -> Window {
        let (from, back) = match &query.anchor {
            Anchor::Start => (Bound::Open, false),
            Anchor::After(key) => (Bound::Beyond(key.clone()), false),
            Anchor::From(key) => (Bound::At(key.clone()), false),
            Anchor::Before(key) => (Bound::Beyond(key.clone()), true),
            Anchor::End => (Bound::Open, true),
        };

        let mut rows: Vec<T> =
            (self.walk)(from, back).filter(|row| keep(row)).take(limit + 1).collect();
        let more_ahead = rows.len() > limit;
        rows.truncate(limit);

        let first = rows.first().map(&self.key);
        let more_behind = match (&query.anchor, first) {
            (Anchor::Start | Anchor::End, _) => false,
            (_, Some(first)) => (self.walk)(Bound::Beyond(first), !back).any(|row| keep(&row)),
            (Anchor::After(key) | Anchor::From(key) | Anchor::Before(key), None) => {
                (self.walk)(Bound::At(key.clone()), !back).any(|row| keep(&row))
            }
        };

        if back {
            rows.reverse();
        }
        let (more_before, more_after) =
            if back { (more_ahead, more_behind) } else { (more_behind, more_ahead) };
        Window { items: rows.iter().map(shown).collect(), more_before, more_after, total }
    }
}

pub(super) type Walk<'a, T> = Box<dyn Iterator<Item = T> + 'a>;
pub(super) type Ends<'k> = (std::ops::Bound<&'k str>, std::ops::Bound<&'k str>);

impl Bound {
    /// Returns the range of keys for a walk in a direction. A key that doesn't exist stands for the
    /// position where it would be.
    pub(super) fn ends(&self, back: bool) -> Ends<'_> {
        use std::ops::Bound::{Excluded, Included, Unbounded};
        match (self, back) {
            (Self::Open, _) => (Unbounded, Unbounded),
            (Self::Beyond(key), false) => (Excluded(key), Unbounded),
            (Self::At(key), false) => (Included(key), Unbounded),
            (Self::Beyond(key), true) => (Unbounded, Excluded(key)),
            (Self::At(key), true) => (Unbounded, Included(key)),
        }
    }
}

pub(super) fn walk<K, V>(map: &imbl::OrdMap<K, V>, from: Bound, back: bool) -> Walk<'_, V>
where
    K: Ord + Clone + std::borrow::Borrow<str>,
    V: Clone,
{
    let rows = map.range::<Ends<'_>, str>(from.ends(back));
    if back {
        Box::new(rows.rev().map(|(_, v)| v.clone()))
    } else {
        Box::new(rows.map(|(_, v)| v.clone()))
    }
}

/// Walks tills in order of their store and code. So `a/t1` comes before `a-b/t1`, although their
/// texts sort the other way.
pub(super) fn walk_tills(org: &OrgState, from: Bound, back: bool) -> Walk<'_, Arc<Till>> {
    use std::ops::Bound::{Excluded, Included, Unbounded};
    let parse = |key: &str| {
        let (store, till) = key.split_once('/')?;
        Some((store.parse::<StoreCode>().ok()?, till.parse::<TillCode>().ok()?))
    };

    let edge = match &from {
        Bound::Open => None,
        Bound::Beyond(key) => parse(key).map(Excluded),
        Bound::At(key) => parse(key).map(Included),
    };
    let range = match (edge, back) {
        (None, _) => (Unbounded, Unbounded),
        (Some(edge), false) => (edge, Unbounded),
        (Some(edge), true) => (Unbounded, edge),
    };

    // A key that no till can have, such as a store's code alone, is compared with each row.
    let rows = org.tills.range(range).map(|(_, till)| till);
    if back {
        Box::new(rows.rev().filter(move |till| from.admits(till, back)).cloned())
    } else {
        Box::new(rows.filter(move |till| from.admits(till, back)).cloned())
    }
}

/// The tills of one store: few, and sorted by code.
pub(super) fn walk_vec(all: &[Arc<Till>], from: Bound, back: bool) -> Walk<'static, Arc<Till>> {
    let mut rows: Vec<Arc<Till>> =
        all.iter().filter(|till| from.admits(till, back)).cloned().collect();
    if back {
        rows.reverse();
    }
    Box::new(rows.into_iter())
}

impl Bound {
    /// Converts the start of a walk over tills to one over their stores.
    pub(super) fn of_store(&self) -> Self {
        match self {
            Self::Open => Self::Open,
            Self::Beyond(key) | Self::At(key) => {
                Self::At(key.split_once('/').map_or(&**key, |(store, _)| store).to_owned())
            }
        }
    }

    /// Returns whether a key is part of a walk from here.
    pub(super) fn reaches(&self, key: &str, back: bool) -> bool {
        match (self, back) {
            (Self::Open, _) => true,
            (Self::Beyond(end), false) => key > end.as_str(),
            (Self::At(end), false) => key >= end.as_str(),
            (Self::Beyond(end), true) => key < end.as_str(),
            (Self::At(end), true) => key <= end.as_str(),
        }
    }

    /// Returns whether a till is part of a walk from here. Compares by store first, then by code.
    pub(super) fn admits(&self, till: &Till, back: bool) -> bool {
        let place = |key: &str| {
            (till.store.as_str(), till.code.as_str()).cmp(&key.split_once('/').unwrap_or((key, "")))
        };
        match (self, back) {
            (Self::Open, _) => true,
            (Self::Beyond(key), false) => place(key).is_gt(),
            (Self::At(key), false) => place(key).is_ge(),
            (Self::Beyond(key), true) => place(key).is_lt(),
            (Self::At(key), true) => place(key).is_le(),
        }
    }
}
