//! A client for a cluster of nodes, and the only crate that knows there is more than one. Callers see a single `Client`. If a
//! node fails, a call takes longer; if the outcome of a write can't be found out, the result says so.
//!
//! Read the modules in this order: `failover` chooses the next node and `write` tracks the state of one write; both are pure.
//! `pool`, `arrivals` and `client` do the I/O. `calls` has a method for each call, `session` makes reads see earlier writes,
//! and `health` describes the nodes for a display. `config`, `dev` and `profile` configure a client.
//!
//! A service that asks whether something is permitted denies whatever isn't a full permit, errors included:
//!
//! ```no_run
//! use bailiwick_client::{Client, ClientConfig, Credential};
//! use bailiwick_rpc::api::CheckRequest;
//! use bailiwick_rpc::token::Token;
//!
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! let nodes = vec!["n1.example.org:7001".to_owned(), "n2.example.org:7001".to_owned()];
//! let token = Token::parse(&std::fs::read_to_string("service.token")?)?;
//! let client = Client::connect(ClientConfig::for_service(nodes, "ca.pem".into(), Credential::Token(token)))?;
//!
//! let request = CheckRequest {
//!     subject: "till:north-7/1".to_owned(),
//!     action: "GET".to_owned(),
//!     resource: "/v2/tasks".to_owned(),
//!     ..CheckRequest::default()
//! };
//! if !client.check(request).await.is_ok_and(|reply| reply.permits_fully()) {
//!     return Err("not permitted".into());
//! }
//! # Ok(())
//! # }
//! ```

pub mod failover;
pub mod write;

mod arrivals;
pub mod calls;
pub mod client;
mod clock;
pub mod config;
mod deprecated;
pub mod error;
pub mod health;
pub mod pool;
pub mod session;

pub mod dev;
pub mod home;
pub mod profile;

pub use client::{Change, Client, TimeLimits, new_request_id};
pub use config::{ClientConfig, Credential};
#[expect(deprecated, reason = "this is the alias itself")]
pub use deprecated::Patience;
pub use error::ClientError;
pub use session::Session;
pub use write::{Committed, WriteOutcome};
