//! Arguments for followers.

use std::path::PathBuf;
use std::time::Duration;

use bailiwick_policy::selector::Selector;
use clap::{ArgGroup, Args, Subcommand};

use super::PlaceName;
use crate::parse::{parse_lifetime, parse_switch};

/// Subcommands of `follower`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum FollowerVerb {
    /// Create a follower and an enforcement point for each store that has no follower, and write
    /// a directory to copy to each store
    #[command(
        alias = "enroll",
        after_help = "Example:\n  bailiwick --dev follower enrol shop --where zone:ireland --out shops --upstream https://bailiwick.example:7420 --host '{store}.shops.example'"
    )]
    Enrol(Box<Enrol>),
    /// Create a follower, and print the key for `bailiwick-node follow`
    #[command(
        group(ArgGroup::new("covered").required(true).args(["place", "selector"])),
        after_help = "Examples:\n  bailiwick --dev follower create north-7 --place store:north-7 --token-out north-7.token\n  bailiwick --dev follower create shop --where zone:ireland --token-out tokens"
    )]
    Create {
        /// Follower ID, which no credential in the cluster may have
        id: String,
        /// Create the follower ID-STORE for each store that matches a selector; `store list --help`
        /// has the syntax
        #[arg(long = "where", value_name = "SELECTOR", requires = "token_out")]
        selector: Option<Selector>,
        /// The follower's settings.
        #[command(flatten)]
        settings: FollowerFlags,
        /// Write the key to this new file (mode 0600) instead of printing it; with --where, a
        /// directory for the files ID-STORE.token
        #[arg(long, value_name = "FILE")]
        token_out: Option<PathBuf>,
    },
    /// List the followers, and whether each is current, late or silent
    #[command(after_help = "Example:\n  bailiwick --dev follower list")]
    List,
    /// Show which changes a follower lacks, who can still act there, and until when
    #[command(after_help = "Example:\n  bailiwick --dev follower show shop-west-21")]
    Show {
        /// Follower ID
        id: String,
    },
    /// Change the settings of followers
    #[command(after_help = "Example:\n  bailiwick --dev follower edit --all --offline-for 48h")]
    Edit {
        /// Follower IDs
        #[arg(value_name = "ID", required_unless_present = "all")]
        ids: Vec<String>,
        /// Change all followers of the organisation
        #[arg(long, conflicts_with_all = ["ids", "place"])]
        all: bool,
        /// The settings to change.
        #[command(flatten)]
        settings: FollowerFlags,
    },
    /// Give a follower a new key; its old keys stay valid until `retire-keys`
    #[command(
        after_help = "Examples:\n  bailiwick --dev follower rotate-key north-7 --token-out new.token\n  bailiwick --dev follower rotate-key --all --token-out new-keys"
    )]
    RotateKey {
        /// Follower ID
        #[arg(required_unless_present = "all")]
        id: Option<String>,
        /// Give each follower of the organisation a new key
        #[arg(long, conflicts_with = "id", requires = "token_out")]
        all: bool,
        /// Write the key to this new file (mode 0600) instead of printing it; with --all, a
        /// directory for the files ID/follower.token
        #[arg(long, value_name = "FILE")]
        token_out: Option<PathBuf>,
    },
    /// End the old keys of the followers that have connected with their newest key; this cannot be
    /// undone
    #[command(after_help = "Example:\n  bailiwick --dev follower retire-keys --all")]
    RetireKeys {
        /// Follower IDs
        #[arg(value_name = "ID", required_unless_present = "all")]
        ids: Vec<String>,
        /// Consider all followers of the organisation
        #[arg(long, conflicts_with = "ids")]
        all: bool,
        /// Also end a key that may still be in use; its follower then gets no changes
        #[arg(long)]
        force: bool,
    },
    /// Revoke a follower, which deletes its copy at its next contact; this cannot be undone
    #[command(alias = "remove", after_help = "Example:\n  bailiwick --dev follower revoke north-7")]
    Revoke {
        /// Follower ID
        id: String,
    },
}

/// Arguments of `follower enrol`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
#[command(group(ArgGroup::new("covered").required(true).args(["place", "selector"])))]
pub struct Enrol {
    /// Start of the IDs: each store gets the follower PREFIX-STORE and the enforcement point
    /// PREFIX-STORE-gateway
    pub prefix: String,
    /// Enrol the stores that match a selector, instead of the one store of --place; `store list
    /// --help` has the syntax
    #[arg(long = "where", value_name = "SELECTOR")]
    pub selector: Option<Selector>,
    /// Directory for the stores' directories and their CA; use the same one for every run
    #[arg(long, value_name = "DIR")]
    pub out: PathBuf,
    /// HTTPS URL at which the stores reach a node or the load balancer (repeatable)
    #[arg(long, value_name = "URL", value_delimiter = ',', required = true)]
    pub upstream: Vec<String>,
    /// CA certificates of the upstream, if it has another CA than the nodes (PEM)
    #[arg(long, value_name = "FILE")]
    pub upstream_ca: Option<PathBuf>,
    /// CA certificates in the nodes' `tls.peer_ca`, if they set it (PEM)
    #[arg(long, value_name = "FILE")]
    pub peer_ca: Option<PathBuf>,
    /// Host name or IP address at which a store's callers reach its follower; `{store}` stands for
    /// the store's code (repeatable)
    #[arg(long = "host", value_name = "HOST", value_delimiter = ',', required = true)]
    pub hosts: Vec<String>,
    /// TOML file with further settings for each follower.toml, such as `proxy`
    #[arg(long, value_name = "FILE")]
    pub template: Option<PathBuf>,
    /// The followers' settings.
    #[command(flatten)]
    pub settings: FollowerFlags,
}

/// The settings of a follower.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct FollowerFlags {
    /// Place that the copy covers: a code, org, zone:CODE, concept:CODE or store:CODE
    #[arg(long, value_name = "PLACE")]
    pub place: Option<PlaceName>,
    /// Enforcement point that may call the follower (repeatable); an edit replaces the list, and ''
    /// clears it
    #[arg(long = "enforcement-point", value_name = "ID", value_delimiter = ',')]
    pub enforcement_points: Option<Vec<String>>,
    /// How long the follower decides without contact, from 1m to 30d; 72h for a new one
    #[arg(long, value_name = "DURATION", value_parser = parse_lifetime)]
    pub offline_for: Option<Duration>,
    /// Include the owners, and the users whose place is the whole organisation
    #[arg(long, value_name = "ON|OFF", value_parser = parse_switch, num_args = 0..=1, require_equals = true, default_missing_value = "on")]
    pub org_wide_users: Option<bool>,
    /// Include email addresses, for tokens and requests that name users by them
    #[arg(long, value_name = "ON|OFF", value_parser = parse_switch, num_args = 0..=1, require_equals = true, default_missing_value = "on")]
    pub emails: Option<bool>,
}
