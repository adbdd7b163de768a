//! A Bailiwick node: replicates the policy with Raft and serves it through several APIs.
//!
//! Requests flow from `api` through `service` to `cluster`, and `server` wires the three together.
//! A test compares the imports between these modules with the table in ARCHITECTURE.md.

mod api;
pub mod cli;
pub mod cluster;
pub mod config;
mod error;
pub mod follower;
pub mod lease;
pub mod process;
pub mod recovery;
pub mod server;
mod service;

/// A write allocates a lot and frees it on other threads, which the system allocator does slowly.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
