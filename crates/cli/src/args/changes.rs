//! Arguments for changes and policy files.

use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::Duration;

use bailiwick_policy::credential::CertificateName;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::selector::Selector;
use bailiwick_rpc::api::{MemberRef, Receipt};
use clap::{Args, Subcommand};

use super::{CatalogueVerb, Listing, PlaceName};
use crate::parse::{parse_duration, parse_lifetime, parse_start, parse_switch};

/// Arguments of `store allocate`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
#[command(group(clap::ArgGroup::new("what").required(true).args(["group", "clear"])))]
pub struct Allocate {
    /// Access group ID or name
    #[arg(long, value_name = "GROUP")]
    pub group: Option<String>,
    /// Remove the allocation, so that the stores inherit the default group
    #[arg(long)]
    pub clear: bool,
    /// Put the group on trial: the present group keeps deciding, and `audit denies` counts what
    /// this one would deny. A store without any group becomes open instead, and may call everything
    #[arg(long, requires = "group")]
    pub observe: bool,
    /// The stores.
    #[command(flatten)]
    pub choice: StoreChoice,
}

/// Stores that are named, or selected by conditions.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct StoreChoice {
    /// Store codes
    #[arg(value_name = "STORE")]
    pub targets: Vec<String>,
    /// Store code (repeatable)
    #[arg(long = "store", value_name = "STORE")]
    pub stores: Vec<String>,
    /// Select the stores in this zone and its descendants; a store must match all selectors
    #[arg(long, value_name = "ZONE")]
    pub zone: Option<String>,
    /// Select the stores in this concept and its descendants
    #[arg(long, value_name = "CONCEPT")]
    pub concept: Option<String>,
    /// Select the stores whose effective access group is this one, allocated or inherited
    #[arg(long, value_name = "GROUP")]
    pub from_group: Option<String>,
    /// Select the stores that match a selector; `store list --help` has the syntax
    #[arg(long = "where", value_name = "SELECTOR")]
    pub selector: Option<Selector>,
}

impl StoreChoice {
    /// Whether the stores depend on the current state.
    pub fn has_conditions(&self) -> bool {
        self.zone.is_some()
            || self.concept.is_some()
            || self.from_group.is_some()
            || self.selector.is_some()
    }
}

/// Subcommands of `access-group trial`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum TrialVerb {
    /// List the access groups that are on trial, or with which stores are open
    #[command(after_help = "Example:\n  bailiwick --dev access-group trial list")]
    List,
    /// Allocate a group where it is on trial: at the given stores, or else everywhere and as the
    /// default. This also closes the stores that are open with it
    #[command(
        after_help = "Example:\n  bailiwick --dev access-group trial enforce Self-checkout --zone germany --dry-run"
    )]
    Enforce(Trial),
    /// End a trial without changing any access: at the given stores, or else everywhere
    #[command(after_help = "Example:\n  bailiwick --dev access-group trial drop Self-checkout")]
    Drop(Trial),
}

/// Arguments of `access-group trial enforce` and `drop`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Trial {
    /// Access group ID or name
    pub group: String,
    /// The stores.
    #[command(flatten)]
    pub choice: StoreChoice,
}

/// Subcommands of `access-group default`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum DefaultVerb {
    /// Set the default access group
    #[command(after_help = "Example:\n  bailiwick --dev access-group default set POS")]
    Set {
        /// Access group ID or name
        group: String,
        /// Put the group on trial: the present default keeps deciding, and `audit denies` counts
        /// what this one would deny. Without a default, the inheriting stores become open instead,
        /// and may call everything
        #[arg(long)]
        observe: bool,
    },
    /// Clear the default access group; stores without an allocation are then denied all access
    #[command(after_help = "Example:\n  bailiwick --dev access-group default clear --dry-run")]
    Clear,
    /// Show the default access group
    #[command(after_help = "Example:\n  bailiwick --dev access-group default show")]
    Show,
}

/// Arguments of `policy apply`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Apply {
    /// Policy file in the format of `export org`, or `-` for standard input
    pub file: PathBuf,
    /// Remove objects that are missing from a section of the file; sections that the file omits are
    /// left unchanged. A script confirms the removals with --yes or --expect
    #[arg(long)]
    pub prune: bool,
    /// Remove endpoints even if a broader endpoint would then permit their calls; apply a file from
    /// `export org --only` even if it then grants other access than at its source
    #[arg(long)]
    pub force: bool,
    /// Accept the export of another organisation; this one keeps its name and its owners
    #[arg(long)]
    pub from_other_org: bool,
    /// Apply a change of several batches even if someone has access between them that neither the
    /// present policy nor the file gives, or lacks access that both give
    #[arg(long)]
    pub allow_interim_access: bool,
    /// Apply only if the change and its impact still match this `digest` from
    /// `policy apply --json --dry-run`
    #[arg(long, value_name = "DIGEST")]
    pub expect: Option<String>,
    /// The selection that `copy` applies. `file` then only describes it.
    #[arg(skip)]
    pub copied: Option<String>,
}

/// Arguments of `copy`.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
#[command(group = clap::ArgGroup::new("destination").required(true).multiple(true))]
pub struct CopyArgs {
    /// ID or name of the original; one of the same name at the destination is replaced
    pub name: String,
    /// Organisation to copy to [default: that of --to-profile]
    #[arg(long, value_name = "ORG", group = "destination")]
    pub to_org: Option<String>,
    /// Saved profile with the cluster and the credential of the destination [default: the same as
    /// for the original]
    #[arg(long, value_name = "NAME", group = "destination")]
    pub to_profile: Option<String>,
    /// Copy even if the destination's definitions make the copy grant other access than the original
    #[arg(long)]
    pub force: bool,
    /// Copy only if the change and its impact still match this `digest` from `--json --dry-run`
    #[arg(long, value_name = "DIGEST")]
    pub expect: Option<String>,
}

/// Arguments of `policy test`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct TestFiles {
    /// YAML or JSON files with a `tests` list, or `-` for standard input; each case has a
    /// `subject`, a request as in `check`, and `expect`
    #[arg(required = true, value_name = "FILE")]
    pub files: Vec<PathBuf>,
    /// Run the tests as if this quoted command had been applied; nothing is changed (repeatable)
    #[arg(long = "if", value_name = "COMMAND")]
    pub given: Vec<String>,
}

/// Arguments of `audit watch`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Watch {
    /// Start after this revision or receipt; a receipt also detects a restore from backup [default:
    /// now]
    #[arg(long, value_name = "REVISION", value_parser = parse_start)]
    pub from: Option<(Revision, Option<Receipt>)>,
    /// Exit after N changes
    #[arg(long, value_name = "N")]
    pub count: Option<u64>,
}

/// Arguments of `cluster backup`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct BackupArgs {
    /// File to create, which must not exist; a directory, in which a file is named after the
    /// cluster and the time; or `-` for standard output
    pub file: PathBuf,
    /// Encrypt the backup to this age public key; can be repeated
    #[arg(long, value_name = "RECIPIENT")]
    pub encrypt_to: Vec<String>,
    /// Encrypt the backup to the age public keys in this file, one per line; can be repeated
    #[arg(long, value_name = "FILE")]
    pub recipients_file: Vec<PathBuf>,
    /// After a successful backup to a directory, delete all but the newest N backups of this
    /// cluster in it
    #[arg(long, value_name = "N", value_parser = parse_keep)]
    pub keep: Option<NonZeroUsize>,
}

impl BackupArgs {
    /// Whether the backup is written to standard output.
    pub fn is_stdout(&self) -> bool {
        self.file.as_os_str() == "-"
    }
}

fn parse_keep(text: &str) -> Result<NonZeroUsize, &'static str> {
    text.parse().map_err(|_| "expected a number of at least 1, which includes the new backup")
}

/// Subcommands of `cluster`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum ClusterVerb {
    /// Show the cluster version, and the status and build of every node (exit code 1 if no quorum
    /// of voters responds)
    #[command(after_help = "Example:\n  bailiwick --dev cluster status --hashes --json")]
    Status {
        /// Also compute a hash of each node's state
        #[arg(long)]
        hashes: bool,
    },
    /// Back up the cluster, including every acknowledged change; restore it with
    /// `bailiwick-node backup restore`
    #[command(
        after_help = "Examples:\n  bailiwick --dev cluster backup prod-monday.backup\n  bailiwick --dev cluster backup /var/backups/bailiwick --keep 14 --recipients-file recipients.txt"
    )]
    Backup(BackupArgs),
    /// Write the status, and every node's settings and metrics, to one file for a support request;
    /// it contains no keys, tokens or policy
    #[command(after_help = "Example:\n  bailiwick --dev cluster report report.json")]
    Report {
        /// File to create
        file: PathBuf,
    },
    /// Add a running, empty node as a learner, which replicates the log and serves checks but does
    /// not vote
    #[command(after_help = "\
Examples:
  bailiwick --dev cluster add 4 --peer 10.0.0.4:7400 --client 10.0.0.4:7410 --dry-run
  bailiwick --dev cluster add bailiwick-3 --dry-run")]
    Add {
        /// Member name, or a node ID that has never been used in this cluster
        #[arg(value_name = "MEMBER")]
        id: MemberRef,
        /// Address at which other nodes reach the node [default for a name: from `initial_members`]
        #[arg(long, value_name = "HOST:PORT")]
        peer: Option<String>,
        /// Address at which clients reach the node [default for a name: from `initial_members`]
        #[arg(long, value_name = "HOST:PORT")]
        client: Option<String>,
        /// The dry run flag.
        #[command(flatten)]
        sure: Sure,
    },
    /// Promote a learner to voter once it has caught up
    #[command(after_help = "Example:\n  bailiwick --dev cluster promote 4 --dry-run")]
    Promote {
        /// Member name or node ID
        #[arg(value_name = "MEMBER")]
        id: MemberRef,
        /// The dry run flag.
        #[command(flatten)]
        sure: Sure,
    },
    /// Remove a node; this cannot be undone, and its ID cannot be reused
    #[command(after_help = "Example:\n  bailiwick --dev cluster remove 3 --reason 'disk failed'")]
    Remove {
        /// Member name or node ID
        #[arg(value_name = "MEMBER")]
        id: MemberRef,
        /// The dry run flag.
        #[command(flatten)]
        sure: Sure,
    },
    /// Replace a member that has lost its data: remove its node ID, add a new ID at the same
    /// addresses, and promote it once it has caught up; repeat the command if it is interrupted
    ///
    /// First start the member with an empty data directory. One without a name also needs the new
    /// node ID in its settings, and a certificate for that ID. --dry-run lists these steps.
    #[command(after_help = "\
Examples:
  bailiwick --dev cluster replace bailiwick-1 --dry-run
  bailiwick --dev cluster replace bailiwick-1 --reason 'volume lost'")]
    Replace(Replace),
    /// Transfer leadership to another voter; changes pause briefly, but checks do not
    #[command(after_help = "Example:\n  bailiwick --dev cluster transfer --to 2 --yes")]
    Transfer {
        /// Member name or node ID of the new leader [default: the most up-to-date voter]
        #[arg(long, value_name = "MEMBER")]
        to: Option<MemberRef>,
        /// The dry run flag.
        #[command(flatten)]
        sure: Sure,
    },
    /// Raise the cluster version to the newest that all nodes support, after a rolling upgrade;
    /// only restoring a backup can reverse this
    #[command(after_help = "\
Examples:
  bailiwick --dev cluster upgrade --dry-run
  bailiwick --dev cluster backup before-upgrade.backup
  bailiwick --dev cluster upgrade --reason 'all nodes run the new build'")]
    Upgrade {
        /// The dry run flag.
        #[command(flatten)]
        sure: Sure,
    },
    /// Manage the platform catalogue shared by all organisations: standard permission sets,
    /// predefined access controls and roles, scopes and modules
    #[command(subcommand, arg_required_else_help = true)]
    Catalogue(CatalogueVerb),
}

/// Arguments of `cluster replace`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Replace {
    /// Member name or node ID
    pub member: MemberRef,
    /// How long to wait for the new node to catch up
    #[arg(long, value_name = "DURATION", default_value = "10m", value_parser = parse_duration)]
    pub wait: Duration,
    /// The dry run flag.
    #[command(flatten)]
    pub sure: Sure,
}

/// The dry run flag of membership changes and upgrades.
#[derive(Args, Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Sure {
    /// Show what would happen without changing anything
    #[arg(long, conflicts_with = "yes")]
    pub dry_run: bool,
}

/// Subcommands of `credential`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum CredentialVerb {
    /// Create a credential; its token is printed once and is not stored
    #[command(subcommand, arg_required_else_help = true)]
    Create(CredentialOf),
    /// List the credentials visible to you
    #[command(after_help = "Example:\n  bailiwick --dev credential list")]
    List(Listing),
    /// Show a credential, including its holder and expiry
    #[command(after_help = "Example:\n  bailiwick --dev credential show gateway-1")]
    Show {
        /// Credential ID
        id: String,
    },
    /// Allow or forbid AuthZEN searches with an enforcement point's credential
    #[command(
        after_help = "Examples:\n  bailiwick --dev credential edit gateway-1 --allow-search\n  bailiwick --dev credential edit gateway-1 --allow-search=off"
    )]
    Edit {
        /// Credential ID
        id: String,
        /// Allow AuthZEN searches, which list the organisation's subjects, resources and actions
        #[arg(long, required = true, action = clap::ArgAction::Set, value_name = "ON|OFF", value_parser = parse_switch, num_args = 0..=1, require_equals = true, default_missing_value = "on")]
        allow_search: bool,
    },
    /// Revoke a credential and the invitations created with it; this cannot be undone
    #[command(
        after_help = "Example:\n  bailiwick --dev credential revoke gateway-1 --reason 'laptop lost'"
    )]
    Revoke {
        /// Credential ID
        id: String,
    },
}

/// The kind of credential to create.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum CredentialOf {
    /// Create a credential for a platform operator, who has full access to every organisation
    #[command(
        after_help = "Example:\n  bailiwick --dev credential create operator night-shift --label 'Night shift'\n  bailiwick --dev credential create operator ines-2030 --with-certificate certs/ines-2030.pem"
    )]
    Operator(NewCredential),
    /// Create a credential for a user of the organisation (owner, admin or standard)
    #[command(
        name = "user",
        visible_alias = "owner",
        after_help = "Example:\n  bailiwick --dev credential create user ada-laptop --user ada"
    )]
    Owner {
        /// The arguments common to all kinds of credential.
        #[command(flatten)]
        new: NewCredential,
        /// User ID
        #[arg(long, value_name = "USER")]
        user: String,
    },
    /// Create a credential for a gateway or service that checks access for the organisation's
    /// subjects
    #[command(
        after_help = "Example:\n  bailiwick --dev credential create enforcement-point gateway-1 --label 'Gateway, rack 1'\n  bailiwick --dev credential create enforcement-point gateway-2 --with-name DNS:gateway.example\n  bailiwick --dev credential create enforcement-point portal --allow-search"
    )]
    EnforcementPoint {
        /// The arguments common to all kinds of credential.
        #[command(flatten)]
        new: NewCredential,
        /// Limit it to the subjects and decisions at this place: a code, org, zone:CODE,
        /// concept:CODE or store:CODE; a follower of a part of the organisation requires one
        #[arg(long, value_name = "PLACE")]
        place: Option<PlaceName>,
        /// Allow AuthZEN searches, which list the organisation's subjects, resources and actions
        #[arg(long, value_name = "ON|OFF", value_parser = parse_switch, num_args = 0..=1, require_equals = true, default_missing_value = "on")]
        allow_search: Option<bool>,
    },
    /// Create a credential that can only take backups
    #[command(
        after_help = "Example:\n  bailiwick --dev credential create backup nightly --ttl 365d --token-out backup.token"
    )]
    Backup(NewCredential),
    /// Create a credential that can only read the audit log, of every organisation
    #[command(
        after_help = "Example:\n  bailiwick --dev credential create audit siem --token-out siem.token"
    )]
    Audit(NewCredential),
    /// Create a credential that can only read the nodes' metrics
    #[command(
        after_help = "Example:\n  bailiwick --dev credential create metrics prometheus --token-out prometheus.token"
    )]
    Metrics(NewCredential),
}

/// The arguments common to all kinds of credential.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct NewCredential {
    /// Credential ID, unique in the cluster
    pub id: String,
    /// Label that describes the credential's purpose [default: the ID]
    #[arg(long)]
    pub label: Option<String>,
    /// Write the token to this file (mode 0600) instead of printing it
    #[arg(long, value_name = "FILE")]
    pub token_out: Option<PathBuf>,
    /// Register this certificate (PEM), signed by the cluster's CA, instead of generating a token
    #[arg(long, value_name = "FILE", conflicts_with = "token_out")]
    pub with_certificate: Option<PathBuf>,
    /// Accept every certificate from the cluster's CA that has this name, so that renewal needs no
    /// step: DNS:HOST, URI:URI, EMAIL:ADDRESS or CN:NAME. The name becomes the label. Only platform
    /// operators can use this option
    #[arg(long, value_name = "NAME", conflicts_with_all = ["token_out", "with_certificate", "label"])]
    pub with_name: Option<CertificateName>,
    /// Time until the credential expires, such as 8h or 90d [default: until the certificate given
    /// by --with-certificate expires, otherwise no expiry]
    #[arg(long = "ttl", alias = "lasts", value_name = "DURATION", value_parser = parse_lifetime)]
    pub lasts: Option<Duration>,
}
