//! Arguments for proposals: changes that wait for a second person's approval.

use std::str::FromStr;

use bailiwick_policy::ids::RequestId;
use clap::Args;

use super::Listing;

/// A shorter prefix would too easily name a newer proposal than the one that was listed.
const PREFIX_CHARS_MIN: usize = 4;

/// A proposal, as it is named on the command line.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ProposalName {
    Id(RequestId),
    /// The start of an ID, in upper case.
    Prefix(String),
}

impl FromStr for ProposalName {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if let Ok(id) = text.parse() {
            return Ok(Self::Id(id));
        }

        let starts_an_id = format!("{text:0<26}").parse::<RequestId>().is_ok();
        if starts_an_id && text.len() >= PREFIX_CHARS_MIN {
            return Ok(Self::Prefix(text.to_ascii_uppercase()));
        }
        Err(format!(
            "expected an ID from `bailiwick proposal list`, or at least its first \
             {PREFIX_CHARS_MIN} characters"
        ))
    }
}

/// Subcommands of `proposal`.
#[derive(clap::Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum ProposalVerb {
    /// List the proposals awaiting approval
    #[command(after_help = "Example:\n  bailiwick --dev proposal list --json")]
    List(Listing),
    /// Show a proposal's changes, impact and digest, evaluated against the current policy
    #[command(after_help = "Example:\n  bailiwick --dev proposal show 01JD3ZK5V8ABCDEFGHJKMNPQRS")]
    Show {
        /// Proposal ID, or a unique prefix of it
        id: ProposalName,
    },
    /// Approve and apply another person's proposal
    #[command(after_help = "\
Examples:
  bailiwick --dev proposal approve 01JD3ZK5V8ABCDEFGHJKMNPQRS --dry-run
  bailiwick --dev proposal approve 01JD3ZK5V8ABCDEFGHJKMNPQRS --expect 3f2a9c")]
    Approve(Approve),
    /// Decline another person's proposal (requires --reason)
    #[command(after_help = "\
Example:
  bailiwick --dev proposal decline 01JD3ZK5V8ABCDEFGHJKMNPQRS --reason 'not before the sale'")]
    Decline {
        /// Proposal ID, or a unique prefix of it
        id: ProposalName,
    },
    /// Withdraw your own proposal
    #[command(
        after_help = "Example:\n  bailiwick --dev proposal withdraw 01JD3ZK5V8ABCDEFGHJKMNPQRS"
    )]
    Withdraw {
        /// Proposal ID, or a unique prefix of it
        id: ProposalName,
    },
}

/// Arguments of `proposal approve`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Approve {
    /// Proposal ID, as listed by `proposal list`, or a unique prefix of it
    pub id: ProposalName,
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
