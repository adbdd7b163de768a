//! The requests that this process has denied, or that a trial or an open store's group would deny.
//!
//! A check adds its denial to the `inbox`, and never waits. The inbox is emptied into the [`Table`],
//! which has a `row` for each group, subject and place. `classify` assigns the group, and a row's
//! `timeline` says when it was denied. `query` selects a node's [`Part`] of an answer, and `merge`
//! combines the parts. `records` and `transfer` convert rows for the disk and for followers.

mod classify;
mod erasure;
mod inbox;
mod merge;
mod query;
mod records;
mod row;
mod table;
#[cfg(test)]
mod tests;
mod timeline;
mod transfer;

use std::time::Duration;

use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::reason::DecisionReason;
use bailiwick_policy::decide::request::Verdict;
use parking_lot::{Mutex, MutexGuard};

pub(crate) use self::classify::{DeniedRequest, template_of};
use self::inbox::Inbox;
pub use self::merge::{merge, most_denied};
pub use self::query::{Part, Query, Term, Test};
pub use self::table::Table;
pub use self::timeline::Period;
use crate::freshness::wall_clock;
use crate::gateway::PLACES_TOO_MANY;
use crate::obligations::OBLIGATIONS_UNSUPPORTED;

/// How often the owner must call [`Denials::collect`].
pub const COLLECT_INTERVAL: Duration = Duration::from_secs(1);

/// The denials of one process.
pub struct Denials {
    inbox: Inbox,
    table: Mutex<Table>,
}

impl Default for Denials {
    fn default() -> Self {
        Self { inbox: Inbox::default(), table: Mutex::new(Table::new(wall_clock())) }
    }
}

impl Denials {
    /// Records a denial that was decided on `view`.
    pub(crate) fn record(&self, view: &PolicyView, request: &DeniedRequest<'_>) {
        self.inbox.add(view, request, wall_clock());
    }

    /// Moves the latest denials into the table, applies its limits and returns it. This blocks while
    /// another thread has the table, which delays no check.
    pub fn collect(&self) -> MutexGuard<'_, Table> {
        let now = wall_clock();
        let mut table = self.table.lock();

        self.inbox.empty_into(&mut table, now);
        table.apply_limits(now);
        table
    }
}

/// The code of every reason for which a caller can be denied.
pub fn denial_codes() -> impl Iterator<Item = &'static str> {
    let of_policy = DecisionReason::all().filter(|reason| reason.verdict() == Verdict::Deny);
    of_policy.map(DecisionReason::as_str).chain([PLACES_TOO_MANY, OBLIGATIONS_UNSUPPORTED])
}
