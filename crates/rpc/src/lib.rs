//! The only crate that knows bytes between processes: how messages are written, who is at the other
//! end, and what may be asked. It knows neither what a command means nor that there is more than
//! one node.
//!
//! Read in this order: `limits`; `codec` and `transport` are bytes; `token`, `identity`, `certs`,
//! `tls` and `renewal` are who; `preface`, `compatibility`, `net`, `connect`, `accept` and `server`
//! are how two come together; `api`, `reports`, `call` and `services` are what callers say, `peer`
//! and `discovery` are what nodes say to each other.

pub mod limits;

pub mod codec;
mod legacy;
pub mod transport;

pub mod certs;
pub mod client_certificate;
pub mod identity;
mod peer_names;
pub mod renewal;
#[doc(hidden)]
pub mod signed;
pub mod tls;
pub mod token;

pub mod accept;
pub mod auth_log;
pub mod compatibility;
pub mod connect;
pub mod net;
pub mod pool;
pub mod preface;
pub mod server;

pub mod api;
pub mod call;
pub mod discovery;
pub mod peer;
pub mod reports;
pub mod services;

/// The former name of [`reports`].
#[deprecated(note = "renamed to `reports`")]
pub mod insight {
    pub use crate::reports::*;
}
