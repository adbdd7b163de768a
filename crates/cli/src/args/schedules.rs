//! Arguments for scheduled changes.

use bailiwick_admin::schedule::parse_status;
use bailiwick_policy::schedule::{ScheduleId, ScheduleStatus};
use clap::Args;

use super::Subcommand;

/// Arguments of `schedule`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Schedule {
    /// When the change runs: a date and time such as `2026-12-31 24:00` or `2027-01-01 00:00
    /// America/Chicago`, an RFC 3339 timestamp, or a duration such as 2h
    #[arg(long, value_name = "TIME")]
    pub when: Option<String>,
    /// IANA time zone of --when, such as America/Chicago [default: this machine's]
    #[arg(long, value_name = "ZONE", requires = "when")]
    pub time_zone: Option<String>,
    /// Show what the change would do to the current policy, without scheduling it
    #[arg(long, requires = "when")]
    pub dry_run: bool,
    /// Propose the schedule, which a second person must approve before it is due
    #[arg(long, requires = "when")]
    pub propose: bool,
    /// The command to schedule, or a command about schedules.
    #[command(subcommand)]
    pub target: ScheduleTarget,
}

/// What follows `schedule`.
#[derive(clap::Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum ScheduleTarget {
    #[command(flatten)]
    Manage(ScheduleVerb),
    #[command(flatten)]
    Change(Box<Subcommand>),
}

/// The subcommands about existing schedules.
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
