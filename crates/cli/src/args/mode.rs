//! The flags that preview, propose or schedule any change.

use std::time::Duration;

use clap::Args;

use super::{ClusterVerb, Propose, Schedule, ScheduleTarget, Subcommand, Verb};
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
    /// or after a duration such as 2h [default time zone: this machine's]
    #[arg(long, global = true, value_name = "TIME")]
    pub when: Option<String>,
}

impl Mode {
    /// Combines the flags with a command. Returns `None` if that cannot be a change.
    pub(crate) fn apply(mut self, verb: Option<Verb>) -> Option<Verb> {
        let subcommand = match verb? {
            Verb::Subcommand(subcommand) => Box::new(subcommand),
            Verb::Preview { subcommand } => {
                self.dry_run = true;
                subcommand
            }
            Verb::Propose(args) => {
                self.propose = true;
                self.propose_for = self.propose_for.or(args.lasts);
                args.subcommand
            }
            Verb::Schedule(args) => return Some(self.schedule(args.time_zone, args.target)),
            Verb::Tour | Verb::Completions { .. } | Verb::Man { .. } => return None,
        };

        Some(if self.when.is_some() {
            self.schedule(None, ScheduleTarget::Change(subcommand))
        } else if self.proposes() {
            Verb::Propose(Propose { lasts: self.propose_for, dry_run: self.dry_run, subcommand })
        } else if self.dry_run && !is_dry_run(&subcommand) {
            Verb::Preview { subcommand }
        } else {
            Verb::Subcommand(*subcommand)
        })
    }

    fn proposes(&self) -> bool {
        self.propose || self.propose_for.is_some()
    }

    fn schedule(self, time_zone: Option<String>, target: ScheduleTarget) -> Verb {
        let propose = self.proposes();
        let Self { dry_run, propose_for: lasts, when, .. } = self;
        Verb::Schedule(Schedule { when, time_zone, dry_run, propose, lasts, target })
    }
}

/// Whether a subcommand that has its own `--dry-run` was given it.
fn is_dry_run(subcommand: &Subcommand) -> bool {
    match subcommand {
        Subcommand::Import(args) => args.dry_run,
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
