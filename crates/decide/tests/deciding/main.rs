//! Tests of the index and the reference evaluator.

#![expect(clippy::unwrap_used, reason = "what makes a scene is right or the test is wrong")]

mod calls;
mod equivalence;
mod group_sets;
mod million;
mod paths;
mod trials;
