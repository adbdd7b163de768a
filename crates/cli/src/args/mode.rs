//! The flags that preview, propose or schedule any change.

use std::time::Duration;

use clap::Args;

use super::{ClusterVerb, ImportVerb, Subcommand};
use crate::parse::parse_lifetime;

/// How a change is made. A subcommand's own flag with one of these IDs has the same value.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
#[command(next_help_heading = "Flags of a change")]
pub struct Mode {
    /// Show the changes and who would gain or lose access, without changing anything
    #[arg(long, global = true)]
    pub dry_run: bool,
    /// Propose the change, which takes effect once a second person approves it
    #[arg(long, global = true)]
    pub propose: bool,
    /// Like --propose, with the time until the proposal expires, such as 3d; at most 30d [default:
    /// 7d]
    #[arg(long, global = true, value_name = "DURATION", value_parser = parse_lifetime)]
    pub propose_for: Option<Duration>,
    /// Schedule the change for a time such as `2026-12-31 24:00` or `friday 08:00 America/Chicago`,
    /// or after a duration such as 2h [default time zone: that of the stores concerned]
    #[arg(long, global = true, value_name = "TIME")]
    pub when: Option<String>,
}

impl Mode {
    pub(crate) fn proposes(&self) -> bool {
        self.propose || self.propose_for.is_some()
    }

    /// Whether the subcommand runs as it is, instead of being previewed, proposed or scheduled.
    pub(crate) fn is_direct(&self, subcommand: &Subcommand) -> bool {
        let previews = self.dry_run && !is_dry_run(subcommand);
        !previews && !self.proposes() && self.when.is_none()
    }
}

/// Whether a subcommand that has its own `--dry-run` was given it.
fn is_dry_run(subcommand: &Subcommand) -> bool {
    match subcommand {
        Subcommand::Import(ImportVerb::File(args)) => args.dry_run,
        Subcommand::Import(ImportVerb::Matrix(args)) => args.dry_run,
        Subcommand::Cluster(ClusterVerb::Replace(args)) => args.sure.dry_run,
        Subcommand::Cluster(
            ClusterVerb::Add { sure, .. }
            | ClusterVerb::Promote { sure, .. }
            | ClusterVerb::Remove { sure, .. }
            | ClusterVerb::Transfer { sure, .. }
            | ClusterVerb::Upgrade { sure },
        ) => sure.dry_run,
        _other => false,
    }
}
