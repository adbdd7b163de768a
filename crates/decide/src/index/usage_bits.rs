//! Usage marks: bits that say which grants were used lately. They are stored next to the data that
//! a check reads anyway, so a check that finds nothing new needs no extra memory access and writes
//! nothing.
//!
//! Marks only serve to find new uses. When an object changes, its marks are lost with its old
//! record, and its next use counts as new again. A mark that another thread sets or clears while a
//! record is copied may be missing in the copy. Then a use counts as new twice, or is taken for one
//! of the previous minute.

use std::sync::atomic::{AtomicU64, Ordering};

use bailiwick_model::request::{Decision, Verdict};

/// Number of marks in one word.
pub const MARKS: usize = 64;

/// A word of marks. It can be set through a shared reference.
#[derive(Debug, Default)]
pub struct UsageBits(AtomicU64);

impl Clone for UsageBits {
    fn clone(&self) -> Self {
        Self(AtomicU64::new(self.0.load(Ordering::Relaxed)))
    }
}

impl UsageBits {
    /// Clears all marks.
    pub fn clear(&self) {
        if self.0.load(Ordering::Relaxed) != 0 {
            self.0.store(0, Ordering::Relaxed);
        }
    }
}

/// Some of the marks in a word.
#[derive(Clone, Copy, Debug)]
pub struct Marked<'a> {
    pub marks: &'a UsageBits,
    pub bits: u64,
}

impl Marked<'_> {
    #[inline(always)]
    fn missing(self) -> u64 {
        self.bits & !self.marks.0.load(Ordering::Relaxed)
    }

    #[cold]
    fn set(self) {
        self.marks.0.fetch_or(self.bits, Ordering::Relaxed);
    }
}

/// What the marks say about a permit. If a permit is based on several grants, the greatest value
/// counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Use {
    /// Everything that the permit is based on was marked before.
    Seen,
    /// Something that the permit is based on was not marked.
    New,
    /// Something that the permit is based on has no mark.
    Untracked,
}

impl Use {
    /// Returns the value for a decision. A deny uses nothing, so it counts as `Seen`.
    #[inline(always)]
    pub fn if_permitted(self, decision: Decision) -> Self {
        if self == Self::Seen || decision.verdict() == Verdict::Permit { self } else { Self::Seen }
    }
}

/// Marks what a permit is based on: the levels of a group's cell, and the group's allocation to the
/// store. For a deny both are empty.
#[inline(always)]
pub fn note(cell: Marked<'_>, allocation: Marked<'_>) -> Use {
    if cell.missing() | allocation.missing() == 0 {
        return Use::Seen;
    }
    cell.set();
    allocation.set();
    Use::New
}
