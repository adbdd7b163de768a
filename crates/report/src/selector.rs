//! Applies selectors. `matcher` resolves a selector's keys in an organisation and tests its stores.
//! `users` has the keys by which users are filtered.

pub(crate) mod matcher;
mod users;

pub use bailiwick_model::selector::{FIELD_KEYS, Selector, SelectorError};

pub(crate) use matcher::Matcher;
pub use matcher::select_stores;
pub(crate) use users::UserMatcher;
pub use users::UserSelector;
