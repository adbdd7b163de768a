//! Arguments for proposals: changes that wait for a second person's approval.

use std::time::Duration;

use bailiwick_policy::ids::RequestId;
use clap::Args;

use super::Subcommand;
use crate::parse::parse_lifetime;

/// Arguments of `propose`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Propose {
    /// Time until the proposal expires, such as 12h or 3d; at most 30d [default: 7d]
    #[arg(long = "for", value_name = "DURATION", value_parser = parse_lifetime)]
    pub lasts: Option<Duration>,
    /// Show what the change would do once approved, without proposing it
    #[arg(long)]
    pub dry_run: bool,
    /// The command to propose.
    #[command(subcommand)]
    pub subcommand: Box<Subcommand>,
}

/// Subcommands of `proposal`.
#[derive(clap::Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum ProposalVerb {
    /// Show a proposal's changes, impact and digest, evaluated against the current policy
    #[command(after_help = "Example:\n  bailiwick --dev proposal show 01JD3ZK5V8ABCDEFGHJKMNPQRS")]
    Show {
        /// Proposal ID
        id: RequestId,
    },
}

/// Arguments of `approve`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Approve {
    /// Proposal ID, as listed by `proposals`
    pub id: RequestId,
    /// Approve only if the impact still matches this digest from `proposal show`
    #[arg(long, value_name = "DIGEST")]
    pub expect: Option<String>,
}

/// Parses the approval setting: `required` or `off`.
pub fn parse_approval(text: &str) -> Result<bool, String> {
    match text.trim().to_ascii_lowercase().as_str() {
        "required" => Ok(true),
        "off" => Ok(false),
        _other => Err("expected `required` or `off`".to_owned()),
    }
}
