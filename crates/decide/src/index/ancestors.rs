//! The zones or the concepts of an org by number, each with all places above it.
//!
//! A number stays the same for as long as the index lives, so that records of stores and people can
//! contain it. A code that a store or an assignment names has a number even if the org has no such
//! place.

use std::borrow::Borrow;

use bailiwick_model::limits::TREE_LEVELS_MAX;
use imbl::OrdMap;

use super::persistent_vec::PersistentVec;

/// No zone or concept.
pub const NOWHERE: u32 = u32::MAX;

/// The numbers of a zone or a concept and of all places above it, filled up with `NOWHERE`.
pub type Ancestors = [u32; TREE_LEVELS_MAX + 1];

pub const NO_ANCESTORS: Ancestors = [NOWHERE; TREE_LEVELS_MAX + 1];

#[derive(Clone, Copy, Debug)]
struct Node {
    /// Whether the org has this place.
    known: bool,
    /// Whether this place and all above it are active.
    open: bool,
    chain: Ancestors,
}

#[derive(Clone, Debug)]
pub struct Tree<C: Ord> {
    numbers: OrdMap<C, u32>,
    nodes: PersistentVec<Node>,
}

impl<C: Ord + Clone + Borrow<str>> Tree<C> {
    pub fn empty() -> Self {
        Self { numbers: OrdMap::new(), nodes: PersistentVec::new([]) }
    }

    /// The number of a code that has one.
    pub fn number(&self, code: &str) -> Option<u32> {
        self.numbers.get(code).copied()
    }

    /// Returns the number of a code. A new code gets the next number.
    pub fn intern(&mut self, code: &C) -> u32 {
        if let Some(number) = self.number(code.borrow()) {
            return number;
        }
        let number = u32::try_from(self.nodes.len()).unwrap_or(NOWHERE);
        let mut chain = NO_ANCESTORS;
        if let Some(first) = chain.first_mut() {
            *first = number;
        }
        self.nodes.push(Node { known: false, open: true, chain });
        self.numbers.insert(code.clone(), number);
        number
    }

    /// Returns the ancestors of a code, and whether the place is open; `None` if the org has no
    /// such place.
    pub fn known(&self, code: &str) -> Option<(&Ancestors, bool)> {
        let node = self.nodes.get(self.number(code)? as usize)?;
        node.known.then_some((&node.chain, node.open))
    }

    /// Whether the place with a number is open.
    pub fn is_open(&self, number: u32) -> bool {
        self.nodes.get(number as usize).is_some_and(|node| node.open)
    }

    /// Returns the ancestors of the place with a number.
    pub fn chain(&self, number: u32) -> &Ancestors {
        self.nodes.get(number as usize).map_or(&NO_ANCESTORS, |node| &node.chain)
    }

    /// Reads the tree again. `parent_of` returns the parent of a code, or `None` if the org has no
    /// such place. `is_open` tells whether a place is open.
    pub fn refresh<'a>(
        &mut self,
        codes: impl Iterator<Item = &'a C>,
        parent_of: impl Fn(&C) -> Option<Option<C>>,
        is_open: impl Fn(&C) -> bool,
    ) where
        C: 'a,
    {
        for code in codes {
            self.intern(code);
        }

        let all: Vec<(C, u32)> =
            self.numbers.iter().map(|(code, number)| (code.clone(), *number)).collect();
        for (code, number) in all {
            let known = parent_of(&code).is_some();
            let open = is_open(&code);

            let mut chain = NO_ANCESTORS;
            let mut next = Some(code);
            for slot in &mut chain {
                let Some(here) = next else { break };
                *slot = self.intern(&here);
                next = parent_of(&here).flatten();
            }

            if let Some(node) = self.nodes.get_mut(number as usize) {
                *node = Node { known, open, chain };
            }
        }
    }
}
