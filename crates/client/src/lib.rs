//! The Rust client of Bailiwick, an authorization service.
//!
//! | To | Use |
//! |---|---|
//! | Check access from an application | [`authz::Authorizer`], which needs no other Bailiwick crate |
//! | Change or query the policy, or manage a cluster | [`Client`], with the types of `bailiwick-rpc` and `bailiwick-model` |
//!
//! Both run on Tokio and fail over between the nodes of a cluster.
//!
//! # Example
//!
//! This program is `examples/check.rs`. Its key belongs to an enforcement point credential.
//!
#![doc = concat!("```no_run\n", include_str!("../examples/check.rs"), "```")]

// Of the internals, `choice` chooses the cluster, `failover` chooses the next node and `write`
// tracks the state of one write; all are pure. `pool`, `arrivals` and `client` do the I/O. The
// modules that are hidden from the documentation are public only for Bailiwick's own programs and
// tests.

pub mod authz;

#[doc(hidden)]
pub mod failover;
mod write;

mod arrivals;
mod calls;
mod choice;
mod client;
mod clock;
mod config;
mod error;
mod generic;
pub mod health;
mod pool;
mod session;
mod sign_in;

#[doc(hidden)]
pub mod dev;
#[doc(hidden)]
pub mod home;
#[doc(hidden)]
pub mod profile;

pub use client::{Change, Client, new_request_id};
pub use config::{ClientConfig, Credential};
pub use error::ClientError;
pub use session::Session;
pub use write::{Committed, WriteOutcome};
