//! Finds a person's names, addresses and numbers in free text.

use std::collections::BTreeSet;

use caseless::Caseless;
use serde::{Deserialize, Serialize};

/// What replaces a term.
const PLACEHOLDER: &str = "[erased]";
/// A shorter term would mostly match text that is about something else.
const WORD_CHARS_MIN: usize = 3;
/// The shortest term that counts as distinctive.
const DISTINCTIVE_CHARS_MIN: usize = 6;

/// The values by which a text can mention one person.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Terms {
    /// Terms with a space, a digit or punctuation, such as a full name or an address, in lower
    /// case. They match in any case.
    distinctive: BTreeSet<String>,
    /// Other terms, such as a first name. They match only as written, because `Mark` is not `mark`.
    words: BTreeSet<String>,
}

/// Which terms a replacement covers.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Match {
    All,
    Distinctive,
}

impl Terms {
    pub(super) fn add(&mut self, term: &str) {
        let term = term.trim();
        let weight: usize = term.chars().map(|c| if is_ideographic(c) { 2 } else { 1 }).sum();
        if !self.add_if_distinctive(term) && weight >= WORD_CHARS_MIN {
            self.words.insert(term.to_owned());
        }
    }

    pub(super) fn extend(&mut self, other: &Self) {
        self.distinctive.extend(other.distinctive.iter().cloned());
        self.words.extend(other.words.iter().cloned());
    }

    /// Returns whether the term is distinctive.
    pub(super) fn add_if_distinctive(&mut self, term: &str) -> bool {
        let is_distinctive = term.chars().count() >= DISTINCTIVE_CHARS_MIN
            && term.chars().any(|c| c.is_ascii() && !c.is_ascii_alphabetic());
        if is_distinctive {
            self.distinctive.insert(term.chars().map(lower).collect());
        }
        is_distinctive
    }

    /// Replaces each term that is not part of a longer word. Returns `None` if there is none.
    pub(super) fn replace(&self, text: &str, covered: Match) -> Option<String> {
        let lowered: String = text.chars().map(lower).collect();
        let words = self.words.iter().filter(|_| covered == Match::All);
        let words = words.filter(|word| text.contains(word.as_str())).map(|word| (word, false));
        let distinctive = self.distinctive.iter().filter(|term| lowered.contains(term.as_str()));
        let present: Vec<(Vec<char>, bool)> = words
            .chain(distinctive.map(|term| (term, true)))
            .map(|(term, ignores_case)| (term.chars().collect(), ignores_case))
            .collect();
        if present.is_empty() {
            return None;
        }
        let [written, lowered] = [text, &lowered].map(|text| Vec::from_iter(text.chars()));
        let (mut result, mut at) = (String::new(), 0);
        while let Some(next) = written.get(at) {
            let matching = present.iter().filter(|(term, ignores_case)| {
                is_at(if *ignores_case { &lowered } else { &written }, at, term)
            });
            match matching.map(|(term, _)| term.len()).max() {
                Some(length) => {
                    result.push_str(PLACEHOLDER);
                    at += length;
                }
                None => {
                    result.push(*next);
                    at += 1;
                }
            }
        }
        (result != text).then_some(result)
    }
}

/// Whether a term starts at a position, and is not part of a longer word, ID or address.
fn is_at(text: &[char], at: usize, term: &[char]) -> bool {
    let Some((before, rest)) = text.split_at_checked(at) else { return false };
    let Some(after) = rest.strip_prefix(term) else { return false };
    !continues(term.first(), before.iter().rev()) && !continues(term.last(), after.iter())
}

/// Whether the characters next to one end of a term belong to the same word.
fn continues<'a>(end: Option<&char>, mut neighbours: impl Iterator<Item = &'a char>) -> bool {
    end.is_some_and(is_in_word)
        && match neighbours.next() {
            Some('.' | '-' | '_' | '@') => neighbours.next().is_some_and(is_in_word),
            other => other.is_some_and(is_in_word),
        }
}

/// Fixed ranges, because the standard library's classes change with the compiler's version.
fn is_in_word(c: &char) -> bool {
    c.is_ascii_alphanumeric() || ('\u{c0}'..'\u{2000}').contains(c)
}

/// Whether a character belongs to a script that does not separate its words.
fn is_ideographic(c: char) -> bool {
    c >= '\u{2e80}'
}

/// Folds the case of one character to one character, with pinned tables.
fn lower(c: char) -> char {
    if c.is_ascii() {
        return c.to_ascii_lowercase();
    }
    std::iter::once(c).default_case_fold().next().unwrap_or(c)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn terms() -> Terms {
        let mut terms = Terms::default();
        for term in ["Mark Öst", "Mark", "most", "m@x.example", "+441915550123", "B", "", "山田"]
        {
            terms.add(term);
        }
        terms
    }

    #[test]
    fn terms_are_replaced_as_whole_words() {
        for (text, expected) in [
            ("for MARK ÖST.", "for [erased]."),
            ("Mark's mark", "[erased]'s mark"),
            ("`user:most` <M@X.example>", "`user:[erased]` <[erased]>"),
            ("tel+441915550123, 山田さん", "tel[erased], [erased]さん"),
        ] {
            assert_eq!(terms().replace(text, Match::All).as_deref(), Some(expected));
        }
    }

    #[test]
    fn other_words_and_addresses_are_kept() {
        for text in ["Market", "almost most-2", "tim@x.example", "a.m@x.example", "plan B", ""] {
            assert_eq!(terms().replace(text, Match::All), None, "{text}");
        }
    }

    #[test]
    fn single_words_can_be_left_out() {
        let replaced = terms().replace("Mark 2 tills: ask Mark Öst", Match::Distinctive);
        assert_eq!(replaced.as_deref(), Some("Mark 2 tills: ask [erased]"));
    }
}
