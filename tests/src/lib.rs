//! Tests on real clusters on loopback: faults are caused on purpose, and what must hold all the
//! same is checked.
//!
//! The library holds the test harness, which `tools/` uses too. The test cases are in `cases/`;
//! scripts that can be read without knowing Rust are in `scenarios/`.

pub mod compat;
pub mod harness;
pub mod tidy;
