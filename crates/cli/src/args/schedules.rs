//! Arguments for scheduled changes.

use bailiwick_admin::schedule::parse_status;
use bailiwick_policy::schedule::{ScheduleId, ScheduleStatus};

/// Subcommands of `schedule`.
#[derive(clap::Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum ScheduleVerb {
    /// List the scheduled changes: failed, then pending, then finished ones
    #[command(after_help = "Example:\n  bailiwick --dev schedule list --status pending")]
    List {
        /// Only schedules with this status: pending, done, failed or cancelled
        #[arg(long, value_name = "STATUS", value_parser = parse_status)]
        status: Option<ScheduleStatus>,
    },
    /// Show a scheduled change, and what it would do to the current policy
    #[command(after_help = "Example:\n  bailiwick --dev schedule show 42")]
    Show {
        /// Schedule ID
        id: ScheduleId,
    },
    /// Cancel a pending schedule, or dismiss a failed one and its alarm
    #[command(after_help = "Example:\n  bailiwick --dev schedule cancel 42 --reason 'renewed'")]
    Cancel {
        /// Schedule ID
        id: ScheduleId,
        /// Propose the cancellation, which an approved schedule requires
        #[arg(long)]
        propose: bool,
    },
}
