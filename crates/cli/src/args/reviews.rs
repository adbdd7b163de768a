//! Arguments for access reviews.

use bailiwick_policy::ids::ReviewId;
use bailiwick_policy::name::Name;
use bailiwick_policy::report::reviews::ItemStatus;
use bailiwick_policy::review::RightKey;
use clap::Args;

use super::Destination;
use super::PlaceName;
use crate::time::{TimeSpec, parse_until};

/// Subcommands of `review`.
#[derive(clap::Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum ReviewVerb {
    /// Open a review of the rights that users hold at a place
    #[command(
        after_help = "Example:\n  bailiwick --dev review create q4-north --place zone:north --due 14d"
    )]
    Create {
        /// ID of the new review
        id: ReviewId,
        /// Place to review: a code, org, zone:CODE, concept:CODE or store:CODE
        #[arg(long, value_name = "PLACE")]
        place: PlaceName,
        /// Display name [default: the ID]
        #[arg(long, value_name = "NAME")]
        name: Option<Name>,
        /// Due date, as a reminder: a date, an RFC 3339 timestamp, or a duration from now (14d)
        #[arg(long, value_name = "TIME", value_parser = parse_until)]
        due: Option<TimeSpec>,
    },
    /// List the reviews with their progress
    #[command(after_help = "Example:\n  bailiwick --dev review list")]
    List,
    /// Show a review's progress, and the rights of your people with their last use
    #[command(
        after_help = "Examples:\n  bailiwick --dev review show q4-north --decision undecided\n  bailiwick --dev review show q4-north --by manager"
    )]
    Show(ShowReview),
    /// Confirm that users still need their rights
    #[command(
        after_help = "Examples:\n  bailiwick --dev review confirm q4-north bob --comment 'still in Returns'\n  bailiwick --dev review confirm q4-north --all"
    )]
    Confirm(DecideRights),
    /// Take rights away, and record that decision
    #[command(
        after_help = "Examples:\n  bailiwick --dev review revoke q4-north bob/user-group:returns\n  bailiwick --dev review revoke q4-north --unused 90 --dry-run"
    )]
    Revoke(DecideRights),
    /// Close a review, so that its report no longer changes; undecided rights stay in force
    #[command(after_help = "Example:\n  bailiwick --dev review close q4-north")]
    Close {
        /// Review ID
        id: ReviewId,
    },
    /// Export a review as CSV: every right, who decided what and when, and what is undecided
    #[command(after_help = "Example:\n  bailiwick --dev review export q4-north q4-north.csv")]
    Export {
        /// Review ID
        id: ReviewId,
        #[command(flatten)]
        to: Destination,
    },
    /// Remove a closed review and its report; this cannot be undone
    #[command(after_help = "Example:\n  bailiwick --dev review remove q4-north")]
    Remove {
        /// Review ID
        id: ReviewId,
    },
}

/// Arguments of `review show`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct ShowReview {
    /// Review ID
    pub id: ReviewId,
    #[command(flatten)]
    pub rights: RightsFlags,
    /// Only rights that are undecided, confirmed or revoked
    #[arg(long, value_name = "DECISION")]
    pub decision: Option<ItemStatus>,
    /// Show the progress of each manager or place instead of the rights
    #[arg(long, value_name = "GROUPING")]
    #[arg(conflicts_with_all = ["targets", "right", "text", "unused", "decision", "limit"])]
    pub by: Option<Breakdown>,
    /// Maximum number of rights to show
    #[arg(long, value_name = "N")]
    pub limit: Option<usize>,
}

/// How the progress of a review is broken down.
#[derive(clap::ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub enum Breakdown {
    Manager,
    Place,
}

/// Arguments of `review confirm` and `review revoke`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct DecideRights {
    /// Review ID
    pub id: ReviewId,
    #[command(flatten)]
    pub rights: RightsFlags,
    /// All undecided rights of your people
    #[arg(long, conflicts_with_all = ["targets", "right", "text", "unused"])]
    pub all: bool,
    /// Comment for the report
    #[arg(long, value_name = "TEXT")]
    pub comment: Option<String>,
}

/// Selects the rights that meet all of the given conditions.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct RightsFlags {
    /// A user, or one right of a user, such as bob/permission-set:desk
    #[arg(value_name = "USER[/RIGHT]")]
    pub targets: Vec<String>,
    /// Only this right: permission-set:ID, user-group:ID, role:ID or user-type:admin
    #[arg(long, value_name = "RIGHT")]
    pub right: Option<RightKey>,
    /// Only rights with these words in the user, the right or its places
    #[arg(long, value_name = "TEXT")]
    pub text: Option<String>,
    /// Only rights known to be unused for this many days; 0 means never seen in use
    #[arg(long, value_name = "DAYS")]
    pub unused: Option<u32>,
}
