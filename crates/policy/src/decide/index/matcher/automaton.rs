//! Builds the automaton: first a trie of the templates, then deterministic states from it, as long
//! as there are few enough.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hashbrown::HashMap;

use super::trie::{Branch, Trie, Tries};
use super::{Accept, EDGE_BYTES, Edge, METHODS, Matcher, ROOT, Source, State, Table, key, scan};
use crate::model::path::{Part, canonical_segments, fold};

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
        .zip(0u32..)
        .filter_map(|(source, endpoint)| {
            let target = source.target;
            let by_suffix =
                !matches!(canonical_segments(source.template).last(), Some(Part::Literal(_)));
            let method = method_number(source.method, &mut methods)?;
            Some((
                source.template,
                Accept {
                    cell: target.cell,
                    route: target.route,
                    endpoint,
                    method,
                    needed: target.needed,
                    by_suffix,
                },
            ))
        })
        .collect();
    let folded: Vec<String> = endpoints.iter().map(|(template, _)| fold(template)).collect();
    let trie = trie(endpoints.iter().copied());
    let folded = self::trie(
        folded.iter().zip(&endpoints).map(|(template, (_, accept))| (&**template, *accept)),
    );
    let mut partial = false;
    let determined = determine(&trie, budget, &mut partial).unwrap_or_else(|| {
        partial = true;
        Vec::new()
    });
    let all_if = |found: bool| if found { u64::MAX } else { 0 };
    Matcher {
        automaton: lay_out(&determined),
        tails: all_if(trie.iter().any(|node| node.tail.is_some())),
        punctuated_templates: all_if(
            trie.iter().flat_map(|node| node.texts.keys()).any(has_punctuation),
        ),
        partial,
        methods: methods.into(),
        tries: Arc::new(Tries { exact: lay_out_trie(&trie), folded: lay_out_trie(&folded) }),
    }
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

/// Computes the deterministic states. Each is a list of trie nodes in order of precedence. Returns
/// `None` if there would be too many. A step that depends on more than whether a segment equals a
/// literal is left out, and the automaton is then partial. This concerns literals that differ only
/// by case, and text with a parameter, unless only segments with a dot or a colon match it.
fn determine<'a>(trie: &[Node<'a>], budget: Budget, partial: &mut bool) -> Option<Vec<Node<'a>>> {
    let states_max = budget.states_free + budget.states_per_node * trie.len();
    // Long lists cost as much as many states do, so their total length is limited too.
    let mut listed_left = 8 * states_max;
    let mut lists: Vec<Vec<usize>> = vec![vec![0]];
    let mut numbers: HashMap<Vec<usize>, usize, foldhash::fast::FixedState> = HashMap::default();
    numbers.insert(vec![0], 0);
    let mut table = Vec::new();
    while let Some(list) = lists.get(table.len()).cloned() {
        let nodes: Vec<&Node<'a>> = list.iter().filter_map(|node| trie.get(*node)).collect();
        let mut state = Node::default();
        let mut reach = |next: Vec<usize>| -> Option<usize> {
            if let Some(known) = numbers.get(&next) {
                return Some(*known);
            }
            listed_left = listed_left.checked_sub(next.len())?;
            numbers.insert(next.clone(), lists.len());
            lists.push(next);
            (lists.len() <= states_max).then_some(lists.len() - 1)
        };
        let mut literals: BTreeMap<String, BTreeSet<&'a str>> = BTreeMap::new();
        for literal in nodes.iter().flat_map(|node| node.literals.keys()) {
            literals.entry(fold(literal)).or_default().insert(literal);
        }
        // A literal that other parts match when case is ignored is left to the general rules, as is
        // one that is ASCII only then: a path in ASCII, which has another length, may mean it.
        let texts: Vec<(&Part<'a>, String)> = nodes
            .iter()
            .flat_map(|node| node.texts.keys())
            .map(|text| (text, fold(text.as_str())))
            .collect();
        let is_alone = |folded: &str, alike: &BTreeSet<&str>| {
            let same = |literal: &&str| {
                texts.iter().all(|(text, ignoring)| {
                    text.takes(literal) == Part::text(ignoring).takes(folded)
                })
            };
            alike.len() == 1
                && alike
                    .iter()
                    .all(|literal| literal.is_ascii() == folded.is_ascii() && same(literal))
        };
        let all = literals.len();
        literals.retain(|folded, alike| is_alone(folded, alike));
        let is_plain = literals.len() == all && texts.iter().all(|(text, _)| has_punctuation(text));
        *partial |= !is_plain;
        for literal in literals.into_values().flatten() {
            let next = nodes.iter().flat_map(|node| {
                let texts =
                    node.texts.iter().filter(|(text, _)| text.takes(literal)).map(|(_, to)| *to);
                node.literals
                    .get(literal)
                    .copied()
                    .into_iter()
                    .chain(texts)
                    .chain(node.parameter)
                    .chain(node.tail)
            });
            state.literals.insert(literal, reach(next.collect())?);
        }
        let next: Vec<usize> =
            nodes.iter().flat_map(|node| node.parameter.into_iter().chain(node.tail)).collect();
        if is_plain && !next.is_empty() {
            state.parameter = Some(reach(next)?);
        }
        for accept in nodes.iter().flat_map(|node| &node.accepts) {
            if state.accepts.iter().all(|known| known.method != accept.method) {
                state.accepts.push(*accept);
            }
        }
        table.push(state);
    }
    Some(table)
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
    let (mut states, mut accepts, mut text) = (vec![State::default()], Vec::new(), Vec::new());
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
            let mut slot = first_slot(segment.hash, numbered(at), shift);
            while let Some(taken) = edges.get(slot)
                && taken.key != 0
            {
                slot = (slot + 1) & (size - 1);
            }
            if let Some(slot) = edges.get_mut(slot) {
                *slot = edge;
            }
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

/// Returns the slot in which the search for a literal of a state begins.
#[inline(always)]
pub fn first_slot(hash: u64, state: u32, shift: u32) -> usize {
    (hash.wrapping_add(u64::from(state).wrapping_mul(0x9e37_79b9_7f4a_7c15)) >> shift) as usize
}
