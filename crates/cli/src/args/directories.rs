//! Arguments for directories and their links.

use std::path::PathBuf;
use std::time::Duration;

use clap::{ArgGroup, Args, Subcommand};

use super::LayoutFlags;
use super::PlaceName;
use crate::parse::parse_lifetime;

/// Options for a new key of a directory, which its provider calls a token.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct DirectoryKeyFlags {
    /// Write the key, which is the provider's bearer token, to this new file (mode 0600) instead of
    /// printing it
    #[arg(long, value_name = "FILE")]
    pub token_out: Option<PathBuf>,
    /// Time until the key expires, from 1d to 366d [default: no expiry for a first key, and the
    /// previous key's lifetime in a rotation]
    #[arg(long, value_name = "DURATION", value_parser = parse_lifetime)]
    pub key_ttl: Option<Duration>,
    /// Key ID, unique in the cluster [default: derived from the directory ID]
    #[arg(long, value_name = "ID")]
    pub key_id: Option<String>,
}

/// Subcommands of `directory`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum DirectoryVerb {
    /// Create a directory, and print what to enter at the provider
    #[command(
        after_help = "Example:\n  bailiwick --dev directory create okta --name Okta --place zone:north --token-out okta.token"
    )]
    Create {
        /// Directory ID, such as entra or okta; no application may have it
        id: String,
        /// Display name [default: the ID]
        #[arg(long)]
        name: Option<String>,
        /// Place of the users that the directory creates: a code, org, zone:CODE, concept:CODE or
        /// store:CODE (repeatable)
        #[arg(long = "place", value_name = "PLACE", required = true, value_delimiter = ',')]
        places: Vec<PlaceName>,
        /// Options for the first key.
        #[command(flatten)]
        key: DirectoryKeyFlags,
    },
    /// List the directories, and when they last synchronised
    #[command(after_help = "Example:\n  bailiwick --dev directory list")]
    List,
    /// Show a directory, its keys and the fields that it manages
    #[command(after_help = "Example:\n  bailiwick --dev directory show okta")]
    Show {
        /// Directory ID
        id: String,
    },
    /// Edit a directory; existing users keep their places
    #[command(after_help = "Example:\n  bailiwick --dev directory edit okta --place zone:south")]
    Edit {
        /// Directory ID
        id: String,
        /// New name
        #[arg(long)]
        name: Option<String>,
        /// Replace the places of the users that the directory creates with these (repeatable)
        #[arg(long = "place", value_name = "PLACE", value_delimiter = ',')]
        places: Vec<PlaceName>,
    },
    /// Create a new key, and revoke the older keys immediately or after --overlap; this cannot be
    /// undone
    #[command(
        after_help = "Example:\n  bailiwick --dev directory rotate-key okta --overlap 1d --token-out okta-2.token"
    )]
    RotateKey {
        /// Directory ID
        id: String,
        /// Time for which the older keys remain valid, such as 30m, 2h or 7d
        #[arg(long, value_name = "DURATION", value_parser = parse_lifetime)]
        overlap: Option<Duration>,
        /// Options for the new key.
        #[command(flatten)]
        key: DirectoryKeyFlags,
        /// Create a key that never expires, even if the previous key had an expiry
        #[arg(long, conflicts_with = "key_ttl")]
        key_no_expiry: bool,
    },
    /// Refuse a directory's requests; its users keep their access
    #[command(after_help = "Example:\n  bailiwick --dev directory suspend okta")]
    Suspend {
        /// Directory ID
        id: String,
    },
    /// Accept a suspended directory's requests again
    #[command(after_help = "Example:\n  bailiwick --dev directory resume okta")]
    Resume {
        /// Directory ID
        id: String,
    },
    /// Remove a directory and revoke its keys; this cannot be undone, and the ID cannot be reused
    #[command(after_help = "Example:\n  bailiwick --dev directory remove okta --unlink --dry-run")]
    Remove {
        /// Directory ID
        id: String,
        /// First unlink its users and user groups, which keep their access
        #[arg(long)]
        unlink: bool,
    },
    /// Let a directory manage existing users and user groups
    #[command(after_help = "\
Columns of --file:
  user         the user's ID; if it is blank or absent, `email` identifies the user
  email        the user's email address
  user_name    the user's userName in the directory [default: the email address]
  external_id  the user's externalId in the directory

Examples:
  bailiwick --dev directory link okta --user bob --user-name bob@example.com
  bailiwick --dev directory link okta --user-group 'North store managers'
  bailiwick --dev directory link okta --all-users --dry-run
  bailiwick --dev directory link entra --file users.csv --map email=mail --map user_name=userPrincipalName")]
    Link(LinkArgs),
    /// Return users and user groups to local administration; they keep their access
    #[command(
        after_help = "Examples:\n  bailiwick --dev directory unlink okta --user bob\n  bailiwick --dev directory unlink okta --all --dry-run"
    )]
    Unlink(UnlinkArgs),
}

/// Arguments of `directory link`.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
#[command(group(ArgGroup::new("objects").required(true).multiple(true)))]
pub struct LinkArgs {
    /// Directory ID
    pub id: String,
    /// ID of a user to link (repeatable)
    #[arg(long = "user", value_name = "USER", value_delimiter = ',', group = "objects")]
    pub users: Vec<String>,
    /// ID or name of a user group to link; the directory then decides who gets its access
    /// (repeatable)
    #[arg(long = "user-group", value_name = "GROUP", group = "objects")]
    pub user_groups: Vec<String>,
    /// With one --user: its userName in the directory [default: the user's email address]
    #[arg(long, value_name = "NAME", conflicts_with_all = ["all_users", "file"])]
    pub user_name: Option<String>,
    /// With one --user or --user-group: its externalId in the directory
    #[arg(long, value_name = "ID", conflicts_with_all = ["all_users", "file"])]
    pub external_id: Option<String>,
    /// Link every unlinked standard employee who has an email address, except service accounts
    #[arg(long, group = "objects", conflicts_with_all = ["users", "file"])]
    pub all_users: bool,
    /// Link the users in a CSV or TSV file
    #[arg(long, value_name = "FILE", group = "objects", conflicts_with = "users")]
    pub file: Option<PathBuf>,
    /// Skip the rows of --file that name no existing user
    #[arg(long)]
    pub skip_unknown: bool,
    /// The format of the file.
    #[command(flatten)]
    pub layout: LayoutFlags,
}

/// Arguments of `directory unlink`.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
#[command(group(ArgGroup::new("objects").required(true).multiple(true)))]
pub struct UnlinkArgs {
    /// Directory ID
    pub id: String,
    /// ID of a user to unlink (repeatable)
    #[arg(long = "user", value_name = "USER", value_delimiter = ',', group = "objects")]
    pub users: Vec<String>,
    /// ID or name of a user group to unlink (repeatable)
    #[arg(long = "user-group", value_name = "GROUP", group = "objects")]
    pub user_groups: Vec<String>,
    /// Unlink every user and user group of the directory
    #[arg(long, group = "objects", conflicts_with_all = ["users", "user_groups"])]
    pub all: bool,
}
