//! Words of understanding: the audit, undo, differences, denials, the lint, a group from a log.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::LayoutFlags;
use crate::time::{Moment, parse_past, parse_past_until};

/// Which entries of the audit.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct AuditFilter {
    /// By this person: a user's id, name or address
    #[arg(long, value_name = "PERSON", conflicts_with = "actor")]
    pub by: Option<String>,
    /// By this credential
    #[arg(long, value_name = "CREDENTIAL")]
    pub actor: Option<String>,
    /// About this object: store:CODE, till:STORE/TILL, access-group:ID, `endpoint:GET /path`, zone:, concept:, resource:, user:, credential:, org:
    #[arg(long, value_name = "KIND:ID")]
    pub object: Option<String>,
    /// Not before: a date (its start in UTC), a time as in RFC 3339, or how long ago (30m, 2h, 7d)
    #[arg(long, value_name = "TIME", value_parser = parse_past)]
    pub since: Option<Moment>,
    /// Before: written as `--since`, but a date includes that day
    #[arg(long, value_name = "TIME", value_parser = parse_past_until)]
    pub until: Option<Moment>,
}

/// The audit.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum AuditVerb {
    /// Entries, the newest first
    #[command(
        after_help = "Examples:\n  bailiwick --dev audit list --object store:north-7 --since 7d\n  bailiwick --dev audit list --by ada\n  bailiwick --dev audit list --follow --json"
    )]
    List {
        /// Which.
        #[command(flatten)]
        filter: AuditFilter,
        /// Only those with this in command, actor, reason or object
        #[arg(
            long,
            value_name = "TEXT",
            default_value = "",
            hide_default_value = true,
            conflicts_with = "follow"
        )]
        text: String,
        /// At most so many entries [default: 50, or without end with --follow]
        #[arg(long, value_name = "N")]
        limit: Option<usize>,
        /// The oldest first
        #[arg(long)]
        oldest_first: bool,
        /// Entries as they come, from --since or from now on, until interrupted or --limit
        #[arg(long, conflicts_with_all = ["oldest_first", "until"])]
        follow: bool,
    },
    /// One entry with all that it changed
    #[command(after_help = "Example:\n  bailiwick --dev audit show 41")]
    Show {
        /// Its revision.
        revision: u64,
    },
    /// Every entry with all that it changed to a file, the oldest first: a line of JSON each
    #[command(
        after_help = "Example:\n  bailiwick --dev audit export audit.jsonl --since 2026-01-01"
    )]
    Export {
        /// A new file; `-` is standard output.
        file: PathBuf,
        /// Which.
        #[command(flatten)]
        filter: AuditFilter,
    },
}

/// Two revisions.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Diff {
    /// The first revision
    #[arg(value_name = "FROM")]
    pub from: u64,
    /// The second [default: the present one]
    #[arg(value_name = "TO")]
    pub to: Option<u64>,
}

/// The deny feed.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Denies {
    /// Only those whose subject, method, path or reason contains this
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    pub text: String,
    /// Only what was refused
    #[arg(long, conflicts_with = "observed")]
    pub denied: bool,
    /// Only what would have been refused, were its group not observing
    #[arg(long)]
    pub observed: bool,
    /// At most so many rows, the latest first
    #[arg(long, value_name = "N", default_value_t = 50)]
    pub limit: usize,
    /// Then those that come, until interrupted
    #[arg(long)]
    pub follow: bool,
}

/// When grants were last used.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Usage {
    /// Only grants of, to or at this object: user:ID, user-group:ID, access-group:ID, permission-set:ID, role:ID, access-control:ID, application:ID, store:CODE, …
    #[arg(long, value_name = "KIND:ID")]
    pub of: Option<String>,
    /// Only those that were not used in so many days; what was created since is marked as new
    #[arg(long, value_name = "DAYS", num_args = 0..=1, default_missing_value = UNUSED)]
    pub unused: Option<u32>,
    /// At most so many grants [default: all]
    #[arg(long, value_name = "N")]
    pub limit: Option<usize>,
}

/// Days of `--unused` without any.
const UNUSED: &str = "30";

/// The lint: of the organisation, or of a file.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Lint {
    /// Every finding by itself: else what is said of many things is said once, with some of them
    #[arg(long, global = true)]
    pub all: bool,
    /// Something else than the organisation.
    #[command(subcommand)]
    pub what: Option<LintVerb>,
}

/// What else can be looked through.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum LintVerb {
    /// A catalogue of endpoints in a CSV or TSV file, without any cluster
    #[command(
        after_help = "Example:\n  bailiwick lint endpoints endpoints.tsv --map resource=access_group_resource"
    )]
    Endpoints {
        /// The file.
        file: PathBuf,
        /// How it is written.
        #[command(flatten)]
        layout: LayoutFlags,
    },
    /// Permission sets in a CSV or TSV file, without any cluster: names that lie, sub-modules that no catalogue knows
    #[command(after_help = "Example:\n  bailiwick lint permission-sets sets.tsv")]
    PermissionSets {
        /// The file; columns set, module, submodule, actions.
        file: PathBuf,
        /// How it is written.
        #[command(flatten)]
        layout: LayoutFlags,
    },
}

/// Suggestions.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum SuggestVerb {
    /// The smallest access group under which every call of a log would have passed
    #[command(after_help = "\
Columns (only those marked * are needed):  method* path* count

Examples:
  bailiwick --dev suggest access-group --log calls.csv --map path=request_path --narrow
  bailiwick --dev preview suggest access-group --log calls.csv --name Kiosk --create")]
    AccessGroup {
        /// The file that says what was called
        #[arg(long, value_name = "FILE")]
        log: PathBuf,
        /// How it is written.
        #[command(flatten)]
        layout: LayoutFlags,
        /// The name of the group
        #[arg(long, value_name = "NAME", required_if_eq("create", "true"))]
        name: Option<String>,
        /// Narrow each cell to the endpoints that were called
        #[arg(long)]
        narrow: bool,
        /// Create it
        #[arg(long)]
        create: bool,
    },
}
