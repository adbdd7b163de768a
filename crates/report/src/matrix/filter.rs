//! The text filter of an axis.

use bailiwick_model::name::{has_words, search_form};

use super::sheet::Entry;

/// Terms of which an entry must match one. A filter without terms matches every entry.
pub(super) struct Filter(Vec<Term>);

/// A term in its [`search_form`].
enum Term {
    Words(String),
    Exact(String),
}

impl Filter {
    pub fn parse(text: &str) -> Self {
        let parse = |term: &str| match term.strip_prefix('=') {
            Some(exact) => Term::Exact(search_form(exact)),
            None => Term::Words(search_form(term)),
        };
        Self(terms(text).map(parse).collect())
    }

    pub fn matches(&self, entry: &Entry<'_>) -> bool {
        self.0.is_empty() || self.has_term_for(entry)
    }

    /// Like [`Self::matches`], except that a filter without terms matches nothing.
    pub fn has_term_for(&self, entry: &Entry<'_>) -> bool {
        self.0.iter().any(|term| term.matches_entry(entry))
    }

    /// Removes the terms that match an entry.
    pub fn remove_terms_for(&mut self, entry: &Entry<'_>) {
        self.0.retain(|term| !term.matches_entry(entry));
    }
}

impl Term {
    fn matches_entry(&self, entry: &Entry<'_>) -> bool {
        self.matches(&entry.name) || self.matches(&entry.id)
    }

    fn matches(&self, text: &str) -> bool {
        match self {
            Self::Words(words) => has_words(text, words),
            Self::Exact(exact) if text.is_ascii() => text.eq_ignore_ascii_case(exact),
            Self::Exact(exact) => search_form(text) == *exact,
        }
    }
}

/// Splits a filter into its non-blank terms.
pub(super) fn terms(text: &str) -> impl Iterator<Item = &str> {
    text.split(',').map(str::trim).filter(|term| !term.is_empty())
}
