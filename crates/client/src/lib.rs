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

// Of the internals, `failover` chooses the next node and `write` tracks the state of one write;
// both are pure. `pool`, `arrivals` and `client` do the I/O. Modules that are hidden from the
// documentation stay public, because released programs use them.

pub mod authz;

#[doc(hidden)]
pub mod failover;
#[doc(hidden)]
pub mod write;

mod arrivals;
pub mod calls;
pub mod client;
mod clock;
pub mod config;
mod deprecated;
pub mod error;
mod generic;
pub mod health;
#[doc(hidden)]
pub mod pool;
pub mod session;
mod sign_in;

#[doc(hidden)]
pub mod dev;
#[doc(hidden)]
pub mod home;
#[doc(hidden)]
pub mod profile;

pub use client::{Change, Client, TimeLimits, new_request_id};
pub use config::{ClientConfig, Credential};
#[expect(deprecated, reason = "this is the alias itself")]
pub use deprecated::Patience;
pub use error::ClientError;
pub use session::Session;
#[doc(inline)]
pub use write::{Committed, WriteOutcome};
