//! The wire protocol: how messages are encoded, how each end of a connection is authenticated, and
//! which requests exist. This crate knows nothing of a command's meaning, or of failover.
//!
//! Read `limits` first. `codec` and `transport` encode and frame messages. `token`, `identity`,
//! `certs`, `tls` and `renewal` authenticate. `preface`, `cluster_id`, `compatibility`, `net`,
//! `connect`, `accept` and `server` set up connections. `api`, `reports`, `call` and `services`
//! define the requests of clients, and `peer` and `discovery` those between nodes.

pub mod limits;

pub mod codec;
pub mod transport;

pub mod certs;
pub mod client_certificate;
pub mod identity;
mod peer_names;
pub mod renewal;
pub mod signed;
pub mod tls;
pub mod token;

pub mod accept;
pub mod auth_log;
pub mod cluster_id;
pub mod compatibility;
pub mod connect;
pub mod net;
pub mod open_files;
pub mod pool;
pub mod preface;
pub mod server;

pub mod api;
pub mod call;
pub mod discovery;
pub mod peer;
mod reports;
pub mod services;
