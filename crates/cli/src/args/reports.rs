//! Arguments for the audit log, diffs, denials, usage, lint and suggestions.

use std::path::PathBuf;

use bailiwick_policy::audit_retention::DAY_MS;
use bailiwick_policy::moment::length_ms;
use bailiwick_rpc::api::FeedStart;
use clap::{Args, Subcommand};

use super::{CallerArgs, LayoutFlags, Notify, Watch};
use crate::parse::parse_feed_start;
use crate::time::{TimeSpec, parse_past, parse_past_until};

/// Filters for audit log entries.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct AuditFilter {
    /// Filter by user ID, name or email
    #[arg(long, value_name = "PERSON", conflicts_with = "actor")]
    pub by: Option<String>,
    /// Filter by credential ID
    #[arg(long, value_name = "CREDENTIAL")]
    pub actor: Option<String>,
    /// Show the history of an object, including who joined, got or lost it: store:CODE,
    /// till:STORE/TILL, `endpoint:GET /path`, or an ID after access-group:, user:, user-group:,
    /// permission-set:, role:, access-control:, application:, zone:, concept:, resource:,
    /// rule:, credential: or org:; for opening hours, hours:PLACE:weekly or hours:PLACE:DATE
    #[arg(long, value_name = "KIND:ID")]
    pub object: Option<String>,
    /// Start of the time range: a day (2027-03-26, yesterday), a day with a time, or a duration ago
    /// (30m, 2h, 7d), optionally with a time zone [default zone: UTC]
    #[arg(long, value_name = "TIME", value_parser = parse_past)]
    pub since: Option<TimeSpec>,
    /// End of the time range, in the same formats as --since; a timestamp is exclusive, and a date
    /// includes that whole day
    #[arg(long, value_name = "TIME", value_parser = parse_past_until)]
    pub until: Option<TimeSpec>,
}

/// Subcommands of `audit`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum AuditVerb {
    /// List audit log entries, newest first
    #[command(
        after_help = "Examples:\n  bailiwick --dev audit list --object store:north-7 --since 7d\n  bailiwick --dev audit list --by ada\n  bailiwick --dev audit list --right 'view module:Member Care/Customer PII' --since 30d\n  bailiwick --dev audit list --follow --json\n  bailiwick --dev audit list --follow --json --from dev.1.41"
    )]
    List {
        /// The filter.
        #[command(flatten)]
        filter: AuditFilter,
        /// Filter by text in the command, actor, reason or object, or in what was assigned
        #[arg(
            long,
            value_name = "TEXT",
            default_value = "",
            hide_default_value = true,
            conflicts_with_all = ["follow", "from"]
        )]
        text: String,
        /// List the changes that gave or took a right: `METHOD /path`, `ACTION
        /// module:MODULE/SUB-MODULE`, `ACTION entity:ID` or `scope:SCOPE`
        #[arg(long, value_name = "RIGHT", conflicts_with_all = ["follow", "from", "text", "by", "actor", "object"])]
        right: Option<String>,
        /// Maximum number of entries [default: 50, or unlimited with --follow or --from]
        #[arg(long, value_name = "N")]
        limit: Option<usize>,
        /// List the oldest entries first
        #[arg(long)]
        oldest_first: bool,
        /// Stream entries, starting at --from, --since or now, until interrupted or --limit is
        /// reached
        #[arg(long, conflicts_with_all = ["oldest_first", "until"])]
        follow: bool,
        /// Print one line for each entry after this receipt, oldest first, also across a restore;
        /// `oldest` starts with the oldest retained entry
        #[arg(long, value_name = "RECEIPT", value_parser = parse_feed_start, conflicts_with = "since")]
        from: Option<FeedStart>,
    },
    /// Show an audit log entry with all of its changes
    #[command(after_help = "Example:\n  bailiwick --dev audit show 41")]
    Show {
        /// Revision of the entry
        revision: u64,
    },
    /// Export audit log entries, oldest first, as JSON lines with their changes or as CSV
    #[command(
        after_help = "Example:\n  bailiwick --dev audit export audit.jsonl --since 2026-01-01"
    )]
    Export {
        /// File to create, or `-` for standard output; a name that ends in .csv gets the table of
        /// `audit list`
        file: PathBuf,
        /// The filter.
        #[command(flatten)]
        filter: AuditFilter,
        /// Export only the entries that mention this text
        #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
        text: String,
    },
    /// List what the last restore undid: the commands that repeat the revocations, suspensions,
    /// removals, erasures and moves of tills, and every other object that had changed
    #[command(
        after_help = "Example:\n  bailiwick --profile shop audit undone audit.jsonl audit.jsonl.1"
    )]
    Undone {
        /// The lost cluster's audit feed, or an `audit export` of all its organisations; the files
        /// may overlap and be in any order, but must have every entry since the backup
        #[arg(required = true, value_name = "FILE")]
        files: Vec<PathBuf>,
    },
    /// Verify the hash chain on every node, and count the redacted entries; exit with code 1 if an
    /// entry was altered or a node does not answer. Only a platform operator or an audit credential
    /// can run this, because the chain covers every organisation
    #[command(after_help = "Example:\n  bailiwick --dev audit verify")]
    Verify,
    /// Show how long audit log entries are kept, or set it; older entries are deleted, which
    /// cannot be undone
    #[command(
        after_help = "Examples:\n  bailiwick --dev audit retention\n  bailiwick --dev audit retention 7y --dry-run\n  bailiwick --dev audit retention forever"
    )]
    Retention {
        /// A whole number of days, such as 400d or 7y, or `forever`
        #[arg(value_parser = parse_retention)]
        period: Option<RetentionPeriod>,
    },
    /// List the denials of the last 30 days on all nodes, grouped by endpoint, reason and access
    /// group
    #[command(
        after_help = "Examples:\n  bailiwick --dev audit denies --observed\n  bailiwick --dev audit denies --where 'store:north-7 at:\"yesterday 14:02\"' --explain\n  bailiwick --dev audit denies --text needs_write --follow"
    )]
    Denies(Denies),
    /// Show when grants were last used on any node, to find unused ones
    #[command(
        after_help = "Examples:\n  bailiwick --dev audit usage --of user:bob\n  bailiwick --dev audit usage --unused 90 --json"
    )]
    Usage(Usage),
    /// Show which endpoints stores and applications were permitted to call, and when last; without
    /// a selection, for all that you can see
    #[command(
        after_help = "Examples:\n  bailiwick --dev audit calls --group POS\n  bailiwick --dev audit calls --where zone:north --since 7d"
    )]
    Calls(super::Calls),
    /// Stream changes as they take effect, until interrupted
    #[command(after_help = "Example:\n  bailiwick --dev audit watch --json --from 100")]
    Watch(Watch),
    /// Tell people about proposals, reviews, expiring access and failed schedules, by email or
    /// webhook, until interrupted
    #[command(
        after_help = "Example:\n  bailiwick audit notify --smtp smtp://mail.example.com --mail-from access@example.com --state sent"
    )]
    Notify(Notify),
}

/// The days for which audit log entries are kept, or `None` for ever.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RetentionPeriod(pub Option<u32>);

fn parse_retention(text: &str) -> Result<RetentionPeriod, &'static str> {
    if text == "forever" {
        return Ok(RetentionPeriod(None));
    }
    length_ms(text)
        .filter(|ms| *ms > 0 && ms.is_multiple_of(DAY_MS))
        .and_then(|ms| u32::try_from(ms / DAY_MS).ok())
        .map(|days| RetentionPeriod(Some(days)))
        .ok_or("expected a whole number of days, such as 90d, 18mo or 7y, or `forever`")
}

/// Arguments of `policy diff`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Diff {
    /// Revision to compare from
    #[arg(value_name = "FROM", required_unless_present = "file")]
    pub from: Option<u64>,
    /// Revision to compare to [default: the current revision]
    #[arg(value_name = "TO")]
    pub to: Option<u64>,
    /// Show what applying this policy file would change, or `-` for standard input
    #[arg(long, value_name = "FILE", conflicts_with = "from")]
    pub file: Option<PathBuf>,
    /// With --file: also show the objects that `policy apply --prune` would remove
    #[arg(long, conflicts_with = "from")]
    pub prune: bool,
    /// With --file: accept the export of another organisation, and ignore its name and its owners
    #[arg(long, conflicts_with = "from")]
    pub from_other_org: bool,
    /// Exit with 6 if there are differences
    #[arg(long)]
    pub exit_code: bool,
}

/// Arguments of `audit denies`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Denies {
    /// Filter by text in the subject, method, path or reason
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    pub text: String,
    /// Filter by a store selector, text, and the keys place, till, user, application, endpoint,
    /// reason, group, trial, status, since, until and at
    #[arg(long = "where", value_name = "FILTER")]
    pub filter: Option<String>,
    /// Show only enforced denials
    #[arg(long, conflicts_with = "observed")]
    pub denied: bool,
    /// Show only permitted requests that a trial, or the group of an open store, would deny
    #[arg(long)]
    pub observed: bool,
    /// List the tills and other subjects of the groups, each with a recent path
    #[arg(long)]
    pub rows: bool,
    /// Maximum number of groups or rows, newest first
    #[arg(long, value_name = "N", default_value_t = 50)]
    pub limit: usize,
    /// Count only denials since a day (2027-03-26, yesterday), a day with a time, or a duration ago
    /// (30m, 2h, 7d), optionally with a time zone [default zone: UTC]
    #[arg(long, value_name = "TIME", value_parser = parse_past)]
    pub since: Option<TimeSpec>,
    /// Count only denials before a time, or up to the end of a day
    #[arg(long, value_name = "TIME", value_parser = crate::time::parse_past_until, conflicts_with = "follow")]
    pub until: Option<TimeSpec>,
    /// Explain each row at its own revision, with the changes that caused and ended the denial
    #[arg(long, conflicts_with = "follow")]
    pub explain: bool,
    /// Keep streaming new denials until interrupted
    #[arg(long)]
    pub follow: bool,
}

/// Arguments of `audit usage`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Usage {
    /// Show only grants that involve this object, by ID or name: user:ID, user-group:ID,
    /// access-group:ID, permission-set:ID, role:ID, access-control:ID, application:ID, store:CODE, …
    #[arg(long, value_name = "KIND:ID")]
    pub of: Option<String>,
    /// Show only grants unused for this many days (30 if no value is given); grants created in that
    /// period are marked as new
    #[arg(long, value_name = "DAYS", num_args = 0..=1, default_missing_value = UNUSED)]
    pub unused: Option<u32>,
    /// Maximum number of grants [default: all]
    #[arg(long, value_name = "N")]
    pub limit: Option<usize>,
}

/// The number of days for `--unused` without a value.
pub(super) const UNUSED: &str = "30";

/// Arguments of `policy lint`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Lint {
    /// List every finding individually instead of grouping similar ones
    #[arg(long, global = true)]
    pub all: bool,
    /// Include the built-in objects that the organisation does not use, as --json does
    #[arg(long)]
    pub built_in: bool,
    /// A file to lint instead of the organisation.
    #[command(subcommand)]
    pub what: Option<LintVerb>,
}

/// The kinds of file that can be linted.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum LintVerb {
    /// Check the syntax and the fields of a policy file offline
    #[command(after_help = "Example:\n  bailiwick policy lint policy acme.yaml")]
    Policy {
        /// Policy file, or `-` for standard input
        file: PathBuf,
    },
    /// Lint a CSV or TSV file of endpoints offline
    #[command(
        after_help = "Example:\n  bailiwick policy lint endpoints endpoints.tsv --map resource=access_group_resource"
    )]
    Endpoints {
        /// CSV or TSV file
        file: PathBuf,
        /// The format of the file.
        #[command(flatten)]
        layout: LayoutFlags,
    },
    /// Lint a CSV or TSV file of permission sets offline, for misleading names and unknown
    /// sub-modules
    #[command(after_help = "Example:\n  bailiwick policy lint permission-sets sets.tsv")]
    PermissionSets {
        /// CSV or TSV file with the columns set, module, submodule and actions
        file: PathBuf,
        /// The format of the file.
        #[command(flatten)]
        layout: LayoutFlags,
    },
}

/// Arguments of `access-group suggest`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Suggest {
    /// Whose recorded calls count.
    #[command(flatten)]
    pub callers: CallerArgs,
    /// Start of the period: a day (2027-03-26, yesterday), a day with a time, or a duration ago
    /// (30m, 2h, 7d) [default: 30d, or the whole of a log]
    #[arg(long, value_name = "TIME", value_parser = parse_past)]
    pub since: Option<TimeSpec>,
    /// Read all calls from these files instead: decision logs, or tables (CSV, TSV or a workbook)
    #[arg(long, value_name = "FILE", num_args = 1.., conflicts_with = "CallerArgs")]
    pub log: Vec<PathBuf>,
    /// Also grant the calls that a decision log records as denied
    #[arg(long, requires = "log")]
    pub include_denied: bool,
    /// The format of a table.
    #[command(flatten)]
    pub layout: LayoutFlags,
    /// Name of the access group
    #[arg(long, value_name = "NAME", required_if_eq("create", "true"))]
    pub name: Option<String>,
    /// Grant only the endpoints that were called, instead of whole cells
    #[arg(long)]
    pub narrow: bool,
    /// Create the suggested access group
    #[arg(long)]
    pub create: bool,
}
