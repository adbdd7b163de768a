//! Arguments for scheduled changes.

use std::time::Duration;

use bailiwick_admin::schedule::parse_status;
use bailiwick_policy::schedule::{ScheduleId, ScheduleStatus};
use clap::Args;

use super::Subcommand;

/// Arguments of `schedule`. [`Mode`](super::Mode) supplies those that are not flags here.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Schedule {
    #[arg(skip)]
    pub when: Option<String>,
    /// The time zone of `when`.
    #[arg(long, value_name = "ZONE", hide = true)]
    pub time_zone: Option<String>,
    #[arg(skip)]
    pub dry_run: bool,
    #[arg(skip)]
    pub propose: bool,
    /// The time until the proposal expires.
    #[arg(skip)]
    pub lasts: Option<Duration>,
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
