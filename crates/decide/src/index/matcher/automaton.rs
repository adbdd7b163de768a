//! Builds the automaton: first a trie of the templates, then deterministic states from it, as long
//! as there are few enough.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_model::path::{Part, canonical_segments, fold};
use hashbrown::HashMap;

use super::trie::{Branch, Trie, Tries};
use super::{
    Accept, EDGE_BYTES, Edge, METHODS, Matcher, ROOT, Source, State, Table, Target, key, scan,
};

/// Limits the number of the automaton's states. Beyond it only the trie is used.
#[derive(Clone, Copy, Debug)]
pub struct Budget {
    /// States allowed for each node of the trie, in addition to `states_free`.
    pub states_per_node: usize,
    pub states_free: usize,
}

impl Default for Budget {
    fn default() -> Self {
        Self { states_per_node: 4, states_free: 256 }
    }
}

/// A state while the matcher is built. In the trie it stands for one prefix of templates, in the
/// automaton for several.
#[derive(Debug, Default)]
struct Node<'a> {
    literals: BTreeMap<&'a str, usize>,
    /// Text with parameters, in order of precedence.
    texts: BTreeMap<Part<'a>, usize>,
    parameter: Option<usize>,
    /// A node that leads to itself.
    tail: Option<usize>,
    accepts: Vec<Accept>,
}

/// The matcher of these endpoints.
pub fn build<'a>(sources: impl Iterator<Item = Source<'a>>, budget: Budget) -> Matcher {
    let mut methods: Vec<Box<str>> = Vec::new();
    let endpoints: Vec<(&str, Accept)> = sources
        .filter_map(|source| Some((source.template, accept(source, &mut methods)?)))
        .collect();

    // The general rules need one trie of the templates as they are, and one that ignores case.
    let folded_templates: Vec<String> =
        endpoints.iter().map(|(template, _)| fold(template)).collect();
    let exact = trie(endpoints.iter().copied());
    let folded = trie(
        folded_templates
            .iter()
            .zip(&endpoints)
            .map(|(template, (_, accept))| (&**template, *accept)),
    );

    // An automaton that exceeds its budget gets no states, which leaves every path to the tries.
    let (states, partial) = determine(&exact, budget).unwrap_or((Vec::new(), true));

    let all_if = |found: bool| if found { u64::MAX } else { 0 };
    Matcher {
        automaton: lay_out(&states),
        tails: all_if(exact.iter().any(|node| node.tail.is_some())),
        punctuated_templates: all_if(
            exact.iter().flat_map(|node| node.texts.keys()).any(has_punctuation),
        ),
        partial,
        methods: methods.into(),
        tries: Arc::new(Tries { exact: lay_out_trie(&exact), folded: lay_out_trie(&folded) }),
    }
}

/// Converts an endpoint. `None` if there are too many methods to number its own.
fn accept(source: Source<'_>, methods: &mut Vec<Box<str>>) -> Option<Accept> {
    let Target { endpoint, cell, needed, route } = source.target;
    let by_suffix = !matches!(canonical_segments(source.template).last(), Some(Part::Literal(_)));
    let method = method_number(source.method, methods)?;
    Some(Accept { cell, route, endpoint, method, needed, by_suffix })
}

/// Returns whether a part's text has a dot or a colon, so that only segments with one can match it.
fn has_punctuation(part: &Part<'_>) -> bool {
    part.as_str().contains(['.', ':'])
}

fn trie<'a>(endpoints: impl Iterator<Item = (&'a str, Accept)>) -> Vec<Node<'a>> {
    let mut nodes = vec![Node::default()];
    for (template, accept) in endpoints {
        let mut at = 0;
        for part in canonical_segments(template) {
            let next = nodes.len();
            let Some(node) = nodes.get_mut(at) else { break };
            at = match part {
                Part::Literal(literal) => *node.literals.entry(literal).or_insert(next),
                Part::Text(..) => *node.texts.entry(part).or_insert(next),
                Part::Parameter => *node.parameter.get_or_insert(next),
                Part::Tail => *node.tail.get_or_insert(next),
            };
            if at == next {
                let tail = (part == Part::Tail).then_some(next);
                nodes.push(Node { tail, ..Node::default() });
            }
        }
        if let Some(node) = nodes.get_mut(at) {
            node.accepts.push(accept);
        }
    }
    nodes
}

/// Returns the number of a method. An unusual one is added to `methods` if it is new.
fn method_number(method: &str, methods: &mut Vec<Box<str>>) -> Option<u16> {
    let at = METHODS.iter().position(|known| *known == method).unwrap_or_else(|| {
        let at = methods.iter().position(|known| **known == *method).unwrap_or_else(|| {
            methods.push(method.into());
            methods.len() - 1
        });
        METHODS.len() + at
    });
    u16::try_from(at).ok()
}

/// Computes the deterministic states by subset construction, and whether the automaton is partial.
/// Returns `None` if there would be too many states.
///
/// A step that depends on more than whether a segment equals a literal is left out, which makes the
/// automaton partial. This concerns literals that differ only by case, and text with a parameter,
/// unless only segments with a dot or a colon match it.
fn determine<'a>(trie: &[Node<'a>], budget: Budget) -> Option<(Vec<Node<'a>>, bool)> {
    let mut subsets = Subsets::new(budget.states_free + budget.states_per_node * trie.len());
    let mut states = Vec::new();
    let mut partial = false;

    while let Some(subset) = subsets.lists.get(states.len()) {
        let nodes: Vec<&Node<'a>> = subset.iter().filter_map(|node| trie.get(*node)).collect();
        let mut state = Node::default();

        let (literals, is_complete) = unambiguous_literals(&nodes);
        partial |= !is_complete;
        for literal in literals {
            state.literals.insert(literal, subsets.intern(after_literal(&nodes, literal))?);
        }

        // A segment whose step was left out must not be taken for a parameter.
        let after_other: Vec<usize> =
            nodes.iter().flat_map(|node| node.parameter.into_iter().chain(node.tail)).collect();
        if is_complete && !after_other.is_empty() {
            state.parameter = Some(subsets.intern(after_other)?);
        }

        // The nodes are in order of precedence, so the first that serves a method has its endpoint.
        for node in &nodes {
            let is_new = |it: &&Accept| !state.accepts.iter().any(|known| known.serves(it.method));
            let new: Vec<Accept> = node.accepts.iter().filter(is_new).copied().collect();
            state.accepts.extend(new);
        }
        states.push(state);
    }
    Some((states, partial))
}

/// The states of the automaton that were found so far, by number. Each is a list of trie nodes in
/// order of precedence.
struct Subsets {
    lists: Vec<Vec<usize>>,
    numbers: HashMap<Vec<usize>, usize, foldhash::fast::FixedState>,
    states_max: usize,
    /// Long lists cost as much as many states do, so their total length is limited too.
    length_left: usize,
}

impl Subsets {
    /// Starts with the state for the trie's root.
    fn new(states_max: usize) -> Self {
        let mut numbers = HashMap::default();
        numbers.insert(vec![0], 0);
        Self { lists: vec![vec![0]], numbers, states_max, length_left: 8 * states_max }
    }

    /// Returns the number of a state, and adds the state if it is new. `None` if that exceeds the
    /// budget.
    fn intern(&mut self, list: Vec<usize>) -> Option<usize> {
        if let Some(known) = self.numbers.get(&list) {
            return Some(*known);
        }

        self.length_left = self.length_left.checked_sub(list.len())?;
        let number = self.lists.len();
        self.numbers.insert(list.clone(), number);
        self.lists.push(list);
        (number < self.states_max).then_some(number)
    }
}

/// Returns the literals of some nodes that the automaton can step by, and whether that leaves no
/// step out.
fn unambiguous_literals<'a>(nodes: &[&Node<'a>]) -> (Vec<&'a str>, bool) {
    let mut by_folded: BTreeMap<String, BTreeSet<&'a str>> = BTreeMap::new();
    for literal in nodes.iter().flat_map(|node| node.literals.keys()) {
        by_folded.entry(fold(literal)).or_default().insert(literal);
    }
    let texts: Vec<(&Part<'a>, String)> = nodes
        .iter()
        .flat_map(|node| node.texts.keys())
        .map(|text| (text, fold(text.as_str())))
        .collect();

    let count = by_folded.len();
    by_folded.retain(|folded, spellings| {
        spellings.len() == 1
            && spellings.iter().all(|literal| is_alike_in_any_case(literal, folded, &texts))
    });

    let is_complete =
        by_folded.len() == count && texts.iter().all(|(text, _)| has_punctuation(text));
    (by_folded.into_values().flatten().collect(), is_complete)
}

/// Returns whether a literal matches the same `texts` when case is ignored. Each text comes with
/// its folded form.
///
/// A literal that is ASCII only when folded never qualifies: an ASCII path, which has another
/// length, may mean it.
fn is_alike_in_any_case(literal: &str, folded: &str, texts: &[(&Part<'_>, String)]) -> bool {
    literal.is_ascii() == folded.is_ascii()
        && texts
            .iter()
            .all(|(text, folded_text)| text.takes(literal) == Part::text(folded_text).takes(folded))
}

/// Returns the trie nodes to which a segment that equals a literal leads, in order of precedence.
fn after_literal(nodes: &[&Node<'_>], literal: &str) -> Vec<usize> {
    let mut next = Vec::new();
    for node in nodes {
        next.extend(node.literals.get(literal).copied());
        next.extend(node.texts.iter().filter(|(text, _)| text.takes(literal)).map(|(_, to)| *to));
        next.extend(node.parameter);
        next.extend(node.tail);
    }
    next
}

/// Returns the number of a state. State 0 means "no match", so the others start at 1.
fn numbered(state: usize) -> u32 {
    u32::try_from(state).map_or(0, |state| state.saturating_add(ROOT))
}

fn lay_out_trie(nodes: &[Node<'_>]) -> Trie {
    let text = |(text, to): (&Part<'_>, &usize)| (text.as_str().into(), numbered(*to));
    let branch = |node: &Node<'_>| Branch {
        texts: node.texts.iter().map(text).collect(),
        tail: node.tail.map_or(0, numbered),
    };
    let branches: Vec<Branch> =
        std::iter::once(Branch::default()).chain(nodes.iter().map(branch)).collect();
    let none = branches.iter().all(|branch| branch.texts.is_empty() && branch.tail == 0);
    Trie { table: lay_out(nodes), branches: if none { Arc::default() } else { branches.into() } }
}

/// Lays states out for walking.
fn lay_out(nodes: &[Node<'_>]) -> Table {
    let literals: usize = nodes.iter().map(|state| state.literals.len()).sum();
    let size = (4 * literals + 1).next_power_of_two().max(2);
    let shift = 64 - size.trailing_zeros();
    let mut edges = vec![Edge::default(); size];

    let mut states = vec![State::default()];
    let mut accepts = Vec::new();
    let mut text = Vec::new();
    for (at, node) in nodes.iter().enumerate() {
        states.push(State {
            other: node.parameter.map_or(0, numbered),
            accepts_from: u32::try_from(accepts.len()).unwrap_or(u32::MAX),
            accepts_count: u32::try_from(node.accepts.len()).unwrap_or(0),
        });
        accepts.extend(&node.accepts);

        for (literal, to) in &node.literals {
            let segment = scan::of_literal(literal.as_bytes());
            let edge = Edge {
                key: key(numbered(at), literal.len()),
                first: segment.first,
                second: segment.second,
                to: numbered(*to),
                text: u32::try_from(text.len()).unwrap_or(u32::MAX),
            };
            if literal.len() > EDGE_BYTES {
                text.extend(literal.as_bytes());
            }
            insert_edge(&mut edges, first_slot(segment.hash, numbered(at), shift), edge);
        }
    }

    Table {
        states: states.into(),
        accepts: accepts.into(),
        edges: edges.into(),
        shift,
        text: text.into(),
    }
}

/// Puts an edge into the first empty slot from `slot` on. The table's size is a power of two.
fn insert_edge(edges: &mut [Edge], mut slot: usize, edge: Edge) {
    while edges.get(slot).is_some_and(|taken| taken.key != 0) {
        slot = (slot + 1) & (edges.len() - 1);
    }
    if let Some(empty) = edges.get_mut(slot) {
        *empty = edge;
    }
}

/// Returns the slot in which the search for a literal of a state begins.
#[inline(always)]
pub fn first_slot(hash: u64, state: u32, shift: u32) -> usize {
    (hash.wrapping_add(u64::from(state).wrapping_mul(0x9e37_79b9_7f4a_7c15)) >> shift) as usize
}
