//! The reads of the policy and of its audit log, limited to what the caller may see.
//!
//! Each request type under `policy` in [`bailiwick_rpc::call`] implements [`Read`]. Most select a
//! state, and pass it to a pure function of a [`Snapshot`] and, if needed, an
//! [`AuditLog`](audit::AuditLog). This crate uses no clock, disk, network or runtime. It gets its
//! inputs from a [`Host`], which is a node, a policy file, or the console's test cluster.

mod abilities;
mod abridge;
mod actions;
mod advice;
mod attachments;
pub mod audit;
pub mod browse;
mod built_ins;
pub mod calls;
mod context;
mod deferred;
mod denials;
mod directories;
mod display_order;
mod erasure;
mod fixed_host;
mod followers;
mod history;
mod holders;
mod host;
pub mod matrix;
mod matrix_comparison;
mod memberships;
mod names;
mod notices;
pub mod outcome;
mod overview;
mod page;
pub mod preview;
pub mod redact;
mod reviews;
mod rights;
mod rows;
mod rules;
mod schedules;
mod selection;
mod subjects;
mod suggest;
mod tenures;
mod test_checks;
#[cfg(test)]
mod testing;
mod time_zones;
pub mod usage;
pub mod watch;

use bailiwick_pdp::Error;
use bailiwick_rpc::api::At;
use bailiwick_rpc::call::Call;
use serde_bytes::ByteBuf;

pub use context::{Caller, Context, Snapshot};
pub use fixed_host::FixedHost;
pub use followers::delivery;
pub use host::{AuditJob, Host, Job, NodeInfo};

/// The implementation of a read. The host applies `callers`, `cost` and `size` before `serve`.
pub trait Read: Call {
    /// The credentials that may send the request.
    fn callers(&self) -> Callers {
        Callers::Users
    }

    /// The quota that the request counts against.
    fn cost(&self) -> Cost {
        Cost::Query
    }

    /// Whether a revocation may be waiting for this query, which must then not wait for others.
    fn is_urgent(&self) -> bool {
        false
    }

    /// The encoded commands that this query previews. A preview of revocations is urgent too.
    fn previewed_commands(&self) -> &[ByteBuf] {
        &[]
    }

    /// The bytes of memory for which the caller is charged while the request is served.
    fn size(&self) -> usize {
        0
    }

    /// Computes the reply.
    fn serve(self, cx: Context) -> impl Future<Output = Result<Self::Reply, Error>> + Send;
}

/// The credentials that may send a read. Operators may send all of them.
#[derive(Clone, Copy, Debug)]
pub enum Callers {
    /// Every valid credential.
    Any,
    /// Users.
    Users,
    /// Users, and applications asking about themselves.
    Subjects,
    /// Users and the audit role.
    Auditors,
    /// Only operators. The text completes "only a platform operator can …".
    Operators(&'static str),
}

/// The quota that a read counts against, besides the request rate.
#[derive(Clone, Debug)]
pub enum Cost {
    /// None.
    Free,
    /// The same as a check at this consistency level.
    Lookup(At),
    /// The concurrent queries, which run on the background pool.
    Query,
    /// The concurrent requests that wait for other nodes.
    Remote,
}
