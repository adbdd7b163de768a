//! Matches a path to an org's endpoint with an automaton over segments: one step for each segment,
//! without allocation or backtracking.
//!
//! A state stands for all prefixes of templates that the path can still match, in order of
//! precedence from the left: a literal, text with a parameter, a parameter, a tail. So the first
//! endpoint of a method in a final state is the match for that method.
//!
//! The automaton answers only for ordinary paths. While it reads a path, it notes everything that
//! could make a server read another path (`path::readings`): special characters, and literals that
//! differ by case. Such a path is matched by the general rules, on a trie of the templates. So is a
//! path for which the automaton has no state: some catalogues would need exponentially many states,
//! and then states are left out.

use std::num::NonZeroU32;
use std::sync::Arc;

use bailiwick_model::access::Levels;
use bailiwick_model::limits::{PATH_BYTES_MAX, PATH_SEGMENTS_MAX};
use bailiwick_model::path::suffixes;

use scan::{CASE, Segment, Signs, has_dot_at_end, next_segment, signs};
use trie::Tries;

mod automaton;
mod scan;
#[cfg(test)]
mod tests;
mod trie;

/// The result of a match.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Match {
    /// The path can't be read.
    Malformed,
    Unknown,
    Endpoint(Target),
}

/// The part of an endpoint that decisions read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Target {
    /// Its number, which no other endpoint of the matcher has.
    pub endpoint: u32,
    /// The number of its resource and class; `None` if it has no resource.
    pub cell: Option<NonZeroU32>,
    /// The levels that permit a call. One is enough.
    pub needed: Levels,
    /// The number of its routes other than the resource; 0 if it has none.
    pub route: u32,
}

/// The automaton, and the tries for paths that it can't answer. Clones share them.
#[derive(Clone, Debug)]
pub struct Matcher {
    automaton: Table,
    /// All bits are set if a template has a tail: a slash at the end of a path counts then.
    tails: u64,
    /// All bits are set if a template has a dot or a colon next to a parameter.
    punctuated_templates: u64,
    /// Whether states are left out. A path without a state may then still have an endpoint.
    partial: bool,
    /// Methods other than those in `METHODS`, by number.
    methods: Arc<[Box<str>]>,
    tries: Arc<Tries>,
}

/// States and the literals that lead from one to another.
#[derive(Clone, Debug)]
struct Table {
    states: Arc<[State]>,
    accepts: Arc<[Accept]>,
    /// Steps by a literal: a hash table with open addressing, at most a quarter full.
    edges: Arc<[Edge]>,
    /// Right shift that turns a hash into a slot of `edges`.
    shift: u32,
    /// Literals longer than sixteen bytes.
    text: Arc<[u8]>,
}

#[derive(Clone, Copy, Debug, Default)]
struct State {
    /// The next state for a segment that is none of the literals; 0 if there is none.
    other: u32,
    /// Index of its first endpoint in `accepts`.
    accepts_from: u32,
    accepts_count: u32,
}

/// An endpoint that a path can match in a state.
#[derive(Clone, Copy, Debug)]
struct Accept {
    cell: Option<NonZeroU32>,
    route: u32,
    /// Identifies the endpoint among those of the matcher.
    endpoint: u32,
    method: u16,
    needed: Levels,
    /// Whether the template ends in a parameter or a tail. A server may then match a path that ends
    /// in `.json` to a literal instead.
    by_suffix: bool,
}

#[derive(Clone, Copy, Debug, Default)]
struct Edge {
    /// The state that it leads from, and the length of its literal; 0 is an empty slot.
    key: u64,
    /// The literal, as `Segment` has it.
    first: u64,
    second: u64,
    to: u32,
    /// Index in `text` of a literal with more than sixteen bytes.
    text: u32,
}

/// Bytes of a literal that its edge holds itself.
const EDGE_BYTES: usize = 16;

#[inline(always)]
fn key(from: u32, len: usize) -> u64 {
    u64::from(from) << 32 | len as u64
}

/// The state at the start of a path. State 0 means that nothing can match any more.
const ROOT: u32 = 1;

/// An endpoint from which a matcher is built.
#[derive(Clone, Copy, Debug)]
pub struct Source<'a> {
    pub method: &'a str,
    pub template: &'a str,
    pub target: Target,
}

/// Common methods, by number. Other methods get the numbers after these.
const METHODS: [&str; 7] = ["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD", "OPTIONS"];

impl Matcher {
    /// Builds a matcher for endpoints.
    pub fn new<'a>(sources: impl IntoIterator<Item = Source<'a>>) -> Self {
        automaton::build(sources.into_iter(), automaton::Budget::default())
    }

    /// Returns a number that differs between all matchers alive at the same time: the address of
    /// its endpoints.
    pub fn identity(&self) -> u64 {
        Arc::as_ptr(&self.automaton.accepts).addr() as u64
    }

    /// Matches a path to an endpoint of the method. HEAD also uses the endpoints of GET.
    #[inline(always)]
    pub fn find(&self, method: &str, path: &str) -> Match {
        let bytes = path.as_bytes();
        if bytes.first() != Some(&b'/') {
            return Match::Malformed;
        }

        // The fast path: the automaton finds an endpoint, and no server could read the path
        // differently. A path of this length can't have too many segments.
        if bytes.len() <= 2 * PATH_SEGMENTS_MAX
            && let Walk { special: 0, punctuation, found: Some(accept) } =
                self.walk_as_written(method, bytes)
            && (punctuation == 0 || self.is_punctuation_harmless(path, accept))
        {
            return Match::Endpoint(accept.target());
        }

        self.find_special(method, path)
    }

    /// Matches a path that is long or not ordinary, or for which the automaton has no state.
    #[inline(never)]
    fn find_special(&self, method: &str, path: &str) -> Match {
        // Gateways send the query with the path. Usually nothing else about such a path is special.
        let path = path.split('?').next().unwrap_or_default();
        if path.len() > PATH_BYTES_MAX {
            return Match::Malformed;
        }

        // Without its query, the path may be ordinary enough for the automaton.
        let slashes =
            path.strip_suffix('/').unwrap_or(path).bytes().filter(|byte| *byte == b'/').count();
        if slashes <= PATH_SEGMENTS_MAX {
            match self.walk(method, path.as_bytes()) {
                Some(Some(found))
                    if !found.by_suffix || self.is_suffix_harmless(method, path, found) =>
                {
                    return Match::Endpoint(found.target());
                }
                Some(None) if !self.partial => return Match::Unknown,
                Some(_) | None => {}
            }
        }

        // The general rules answer for every other path.
        self.tries.find(self.method(method), path)
    }

    /// Returns whether a path with dots matches the same endpoint, or none, if the part after any
    /// of the dots is left out.
    fn is_suffix_harmless(&self, method: &str, path: &str, found: &Accept) -> bool {
        suffixes(path.strip_suffix('/').unwrap_or(path)).all(|(at, path)| {
            match self.walk(method, path.as_bytes().get(..at).unwrap_or_default()) {
                Some(Some(accept)) => accept.endpoint == found.endpoint,
                Some(None) => !self.partial,
                None => false,
            }
        })
    }

    /// Walks a path that starts with a slash and doesn't have too many segments. Returns `None` if
    /// the path isn't ordinary, and `Some(None)` if the automaton finds no endpoint for it.
    fn walk(&self, method: &str, path: &[u8]) -> Option<Option<&Accept>> {
        let walk = self.walk_as_written(method, path);
        let is_plain = walk.special == 0
            && (walk.punctuation & self.punctuated_templates == 0)
            && !(walk.punctuation != 0 && has_dot_at_end(path));
        is_plain.then_some(walk.found)
    }

    /// Returns whether the dots and colons in a path can't change which endpoint it matches.
    #[inline(never)]
    fn is_punctuation_harmless(&self, path: &str, accept: &Accept) -> bool {
        let has_suffix = || suffixes(path.strip_suffix('/').unwrap_or(path)).next().is_some();
        self.punctuated_templates == 0
            && !has_dot_at_end(path.as_bytes())
            && !(accept.by_suffix && has_suffix())
    }

    /// Walks a path once, exactly as it is written.
    #[inline(always)]
    fn walk_as_written(&self, method: &str, path: &[u8]) -> Walk<'_> {
        let table = &self.automaton;
        let Signs { mut special, punctuation } = signs(path);

        // Each segment is one step: by its literal if the state has that, else as a parameter.
        let mut state = ROOT;
        let mut at = 1;
        while at < path.len() {
            let segment = next_segment(path, at);
            state = match table.literal::<CASE>(state, &segment, path, at, &mut special) {
                0 => {
                    // An empty segment is special too.
                    special |= u64::from(segment.end == at);
                    table.states.get(state as usize).map_or(0, |state| state.other)
                }
                next => next,
            };
            at = segment.end + 1;
        }

        // A trailing slash is special if any template has a tail. Without that slash, `at` ends
        // beyond the path's length.
        special |= u64::from(at == path.len()) & self.tails;

        let found = table.endpoint_of(state, self.method(method));
        Walk { special, punctuation, found }
    }

    #[inline(always)]
    fn method(&self, method: &str) -> Option<u16> {
        // Comparing bytes compiles to a few instructions instead of a call.
        let usual = match method.as_bytes() {
            b"GET" => GET,
            b"POST" => 1,
            b"PUT" => 2,
            b"PATCH" => 3,
            b"DELETE" => 4,
            b"HEAD" => HEAD,
            b"OPTIONS" => 6,
            _other => return self.unusual_method(method),
        };
        Some(usual)
    }

    #[inline(never)]
    fn unusual_method(&self, method: &str) -> Option<u16> {
        let at = self.methods.iter().position(|known| **known == *method)?;
        u16::try_from(METHODS.len() + at).ok()
    }
}

const GET: u16 = 0;
const HEAD: u16 = 5;

/// The result of a walk. It is valid only if `special` is zero.
struct Walk<'a> {
    /// Not zero if the general rules must match the path.
    special: u64,
    /// Not zero if a dot or a colon is anywhere.
    punctuation: u64,
    found: Option<&'a Accept>,
}

impl Accept {
    /// Like `path::serves`, for the number of a method.
    fn serves(&self, method: u16) -> bool {
        self.method == method || (self.method == GET && method == HEAD)
    }

    #[inline(always)]
    fn target(&self) -> Target {
        Target { endpoint: self.endpoint, cell: self.cell, needed: self.needed, route: self.route }
    }
}

impl Table {
    /// Returns the state to which a literal segment leads; 0 if there is none. Also finds literals
    /// that differ only in the `IGNORED` bits, and then sets bits in `special`. The segment starts
    /// at index `at` of the path.
    #[inline(always)]
    fn literal<const IGNORED: u64>(
        &self,
        state: u32,
        segment: &Segment,
        path: &[u8],
        at: usize,
        special: &mut u64,
    ) -> u32 {
        let len = segment.end - at;
        let key = key(state, len);
        let mut slot = automaton::first_slot(segment.hash, state, self.shift);

        // The table is at most a quarter full, so an empty slot comes soon.
        loop {
            let Some(edge) = self.edges.get(slot) else { return 0 };
            if edge.key == key {
                let mut differing = (edge.first ^ segment.first) | (edge.second ^ segment.second);
                if len > EDGE_BYTES {
                    differing |=
                        self.differing(edge, path.get(at..segment.end).unwrap_or_default());
                }
                if differing & !IGNORED == 0 {
                    *special |= differing;
                    return edge.to;
                }
            }
            if edge.key == 0 {
                return 0;
            }
            slot = (slot + 1) & (self.edges.len() - 1);
        }
    }

    /// Compares a long literal with a text of the same length. Returns 0 if they are equal, `CASE`
    /// if they differ only by case, and all bits otherwise.
    #[inline(never)]
    fn differing(&self, edge: &Edge, text: &[u8]) -> u64 {
        let from = edge.text as usize;
        let literal = self.text.get(from..from + text.len()).unwrap_or_default();
        if literal == text {
            0
        } else if literal.eq_ignore_ascii_case(text) {
            CASE
        } else {
            u64::MAX
        }
    }

    /// Returns the endpoint of a method in a final state. A state has one for HEAD only if no
    /// endpoint of GET is more specific (AG-4).
    #[inline(always)]
    fn endpoint_of(&self, state: u32, method: Option<u16>) -> Option<&Accept> {
        let accepts = self.accepts_of(state);
        let of_method = |method: u16| accepts.iter().find(|accept| accept.method == method);
        match method.and_then(of_method) {
            Some(accept) => Some(accept),
            None if method == Some(HEAD) => of_method(GET),
            None => None,
        }
    }

    #[inline(always)]
    fn accepts_of(&self, state: u32) -> &[Accept] {
        let Some(state) = self.states.get(state as usize) else { return &[] };
        let from = state.accepts_from as usize;
        self.accepts.get(from..from + state.accepts_count as usize).unwrap_or_default()
    }
}
