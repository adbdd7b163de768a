//! Tests on real clusters on loopback: faults are caused on purpose, and what must hold all the
//! same is checked.
//!
//! The library holds the test harness, which `tools/` uses too. The test cases are in `cases/`;
//! scripts that can be read without knowing Rust are in `scenarios/`.

pub mod compat;
pub mod harness;
pub mod tidy;
/// A generated year of changes at a retailer. The tests of `policy` run it in memory; here real
/// nodes are compared with it.
#[path = "../../crates/policy/tests/support/year/mod.rs"]
pub mod year;
