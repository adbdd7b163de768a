//! The general rules for matching, for paths that the automaton can't answer. They walk a trie of
//! the org's templates with backtracking, and a second trie that ignores case.

use std::sync::Arc;

use bailiwick_model::path::{Part, RequestPath, fold, readings};

use super::scan::next_segment;
use super::{Accept, GET, Match, ROOT, Table};

/// The trie of the templates as they are, and that of the case-folded templates.
#[derive(Debug)]
pub struct Tries {
    pub exact: Trie,
    pub folded: Trie,
}

/// A trie: a state for each prefix of a template.
#[derive(Debug)]
pub struct Trie {
    pub table: Table,
    /// For each state, the steps other than literals and a parameter; empty if no state has any.
    pub branches: Arc<[Branch]>,
}

/// The steps from a state other than literals and a parameter.
#[derive(Clone, Debug, Default)]
pub struct Branch {
    /// Text with parameters, in order of precedence, with the next state.
    pub texts: Box<[(Box<str>, u32)]>,
    /// The next state for all remaining segments; 0 if there is none.
    pub tail: u32,
}

impl Tries {
    /// Matches a path without its query. One that a server may take for another endpoint is
    /// malformed.
    pub fn find(&self, method: Option<u16>, path: &str) -> Match {
        let Some(path) = RequestPath::parse(path) else { return Match::Malformed };
        let Some(found) = self.exact.winners(method, &path.decoded()).next() else {
            return Match::Unknown;
        };

        let Some(readings) = readings(path, found.by_suffix) else { return Match::Malformed };
        let is_ambiguous = readings.iter().any(|reading| {
            self.exact.matches_other(method, reading, found)
                || self.folded.matches_other(method, &fold(reading), found)
        });
        if is_ambiguous { Match::Malformed } else { Match::Endpoint(found.target()) }
    }
}

impl Trie {
    /// Returns whether a decoded path matches an endpoint, but not the expected one.
    fn matches_other(&self, method: Option<u16>, path: &str, expected: &Accept) -> bool {
        let mut winners = self.winners(method, path).peekable();
        winners.peek().is_some() && winners.all(|accept| accept.endpoint != expected.endpoint)
    }

    /// Returns the best endpoints for a decoded path. There can be several only if case is ignored.
    fn winners(&self, method: Option<u16>, path: &str) -> impl Iterator<Item = &Accept> {
        let found = method.and_then(|method| Some((self.descend(method, path, ROOT, 0)?, method)));

        found.into_iter().flat_map(|(accepts, method)| {
            // Only HEAD can end in a state that lacks an endpoint of its own.
            let has_own = accepts.iter().any(|accept| accept.method == method);
            let method = if has_own { method } else { GET };
            accepts.iter().filter(move |accept| accept.method == method)
        })
    }

    /// Matches the rest of a path from a state on. Tries the steps in order of precedence, and goes
    /// back if one leads to no endpoint. No state is visited twice.
    fn descend(&self, method: u16, path: &str, state: u32, at: usize) -> Option<&[Accept]> {
        let end_in = |state: u32| {
            Some(self.table.accepts_of(state))
                .filter(|accepts| accepts.iter().any(|accept| accept.serves(method)))
        };
        if at > path.len() || path.is_empty() {
            return end_in(state);
        }

        let segment = next_segment(path.as_bytes(), at);
        let text = path.get(at..segment.end)?;
        let branch = self.branches.get(state as usize);

        // Only a tail matches an empty segment.
        if text.is_empty() {
            return end_in(branch?.tail);
        }

        let go_to = |state: u32| {
            if state == 0 { None } else { self.descend(method, path, state, segment.end + 1) }
        };
        let by_text_with_parameter = || {
            let texts = branch?.texts.iter();
            texts
                .filter(|(pattern, _)| Part::text(pattern).takes(text))
                .find_map(|(_, to)| go_to(*to))
        };
        let by_parameter = || go_to(self.table.states.get(state as usize)?.other);
        let by_tail = || end_in(branch?.tail);

        let by_literal =
            go_to(self.table.literal::<0>(state, &segment, path.as_bytes(), at, &mut 0));
        by_literal.or_else(by_text_with_parameter).or_else(by_parameter).or_else(by_tail)
    }
}
