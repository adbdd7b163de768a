//! Generators and oracles that several test targets share. No shipped program depends on this crate.
//!
//! | Module | Provides |
//! |---|---|
//! | `random` | A seeded random number generator |
//! | `year` | A retailer, and a year of random changes to it |
//! | `policy_files` | Random policy files that change one field |
//! | `answers` | An oracle for the impact of a change, which compares every decision |
//! | `corpus` | The format of the decisions that were recorded from Cedar |

#[cfg(feature = "proptest")]
pub mod answers;
pub mod corpus;
pub mod policy_files;
pub mod random;
pub mod year;
