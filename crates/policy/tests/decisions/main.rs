//! Tests of decisions: the rules by name, and comparisons of every two ways to the same answer.

#![expect(clippy::unwrap_used, reason = "what makes a scene is right or the test is wrong")]
#![expect(
    clippy::indexing_slicing,
    reason = "a test that reaches beyond its own fixtures is to fail there"
)]

mod access_rules;
mod agreement;
mod cedar;
mod explanations;
mod files;
mod followers;
mod holders;
mod impact;
mod matrix;
mod people;
mod places;
mod reasons;
mod rights;
mod sizes;
mod usage;
mod whatcan;
mod whocan;
