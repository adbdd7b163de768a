//! Tests on real clusters on loopback: faults are caused on purpose, and what must hold all the
//! same is checked.
//!
//! The library holds the test harness and the benchmarks. The test cases are in `cases/`; scripts
//! that can be read without knowing Rust are in `scenarios/`.

pub mod bench;
pub mod chaos;
pub mod compat;
pub mod harness;
pub mod lived;
pub mod tidy;
/// A generated year of changes at a retailer. The tests of `policy` run it in memory; here real
/// nodes are compared with it.
#[path = "../../crates/policy/tests/support/year/mod.rs"]
pub mod year;
