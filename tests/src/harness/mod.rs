//! Starts real node processes on loopback, watches them, breaks them and repairs them.
//!
//! The modules, in reading order:
//!
//! - `progress` prints what a test is doing and how to run it again.
//! - `wait` waits for a condition, with a bound; `ended` waits for the end of a process.
//! - `process` and `cluster` run the nodes, on free `ports`. A node can have its own `clock`, its
//!   own `disk`, and its own network in `namespaces`, whose nodes are joined by a `link` with a
//!   delay if a test wants one.
//! - `caller` calls one node and no other. `writes` reports the outcome of a write.
//! - `cli` runs the command line, and the console in a `terminal`. `frames` finds whole frames in
//!   its output, `keys` translates names of keys, and `picture` draws a screen for the docs.
//! - `checks` and `stream` send checks and writes while a test does something else. `flood` attacks
//!   with the credential of an org.
//! - `gateway` asks as gateways do, and `authzen` as applications do, over the HTTP client in
//!   `web`.
//! - `nginx` runs the shipped gateway configuration. `slow_sync` delays and records a node's syncs,
//!   and `power_loss` damages what they have not covered.
//! - `scim` provisions as a directory does.
//! - `script` runs both programs from a shell.
//! - `old_log` writes the log of an older cluster version, and `upgrade` waits for its raise.
//! - `seed` and `ask` have constructors for commands and checks.
//! - `restored` sends a state by snapshot without a cluster.
//! - `stats` computes percentiles.

pub mod ask;
pub mod authzen;
pub mod caller;
pub mod checks;
pub mod cli;
pub mod clock;
pub mod cluster;
pub mod disk;
mod ended;
pub mod flood;
mod frames;
pub mod gateway;
mod keys;
mod link;
pub mod namespaces;
pub mod nginx;
pub mod old_log;
mod picture;
pub mod ports;
pub mod power_loss;
pub mod process;
pub mod progress;
pub mod restored;
pub mod scim;
pub mod script;
pub mod seed;
pub mod slow_sync;
pub mod stats;
pub mod stream;
pub mod terminal;
pub mod upgrade;
pub mod wait;
pub mod web;
pub mod writes;

pub use ask::{check_of, code, new_id};
pub use authzen::Authzen;
pub use caller::{CallFailed, Caller, Credential};
pub use checks::CheckLoop;
pub use cli::{Cli, Ran};
pub use clock::Clock;
pub use cluster::{Cluster, Node, Settings};
pub use disk::Disk;
pub use gateway::{Answered, Asked, Gateway, Identity};
pub use namespaces::Namespaces;
pub use nginx::Nginx;
pub use progress::Progress;
pub use stream::{Route, Stream};
pub use terminal::Terminal;
pub use wait::{BOUND, enough, pause, promised, until};
