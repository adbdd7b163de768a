//! Joins policy, storage and rpc into a process: Raft wiring, doors, configuration, and the operator's verbs.

pub mod app;
pub mod backup;
pub mod certs;
pub mod cli;
pub mod config;
pub mod dev;
pub mod doors;
mod log_writer;
pub mod metrics;
pub mod open_files;
pub mod operator;
pub mod raft;
pub mod renewal;
mod scheduling;
pub mod serve;
pub mod verify;

/// A change allocates a lot, and frees it on other threads: the C library's allocator is slower at that (docs/BENCHMARKS.md).
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
