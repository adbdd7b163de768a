//! The command-line arguments, as clap parses them. The doc comments are the `--help` text.
//!
//! `questions` has the access checks, `changes` the policy changes, `files` the imports and
//! exports, and `reports` the audit log and other reports. Each of the other modules has the
//! subcommands for one or a few kinds of object.

mod applications;
mod as_of;
mod assign;
mod bundles;
mod callers;
mod catalogue;
mod changes;
mod common;
mod directories;
mod files;
mod followers;
mod issuers;
mod matrix;
mod mode;
mod notify;
mod people;
mod place_name;
mod places;
mod platform;
mod policy;
mod proposals;
mod questions;
mod reports;
mod reviews;
mod rules;
mod schedules;
mod scopes;
mod users;

use std::path::PathBuf;
use std::sync::LazyLock;

use bailiwick_help::completion::Shell;
use bailiwick_rpc::api::Build;
use clap::Parser;

pub use self::applications::*;
pub use self::as_of::*;
pub use self::assign::*;
pub use self::bundles::*;
pub use self::callers::*;
pub use self::catalogue::*;
pub use self::changes::*;
pub use self::common::*;
pub use self::directories::*;
pub use self::files::*;
pub use self::followers::*;
pub use self::issuers::*;
pub use self::matrix::*;
pub use self::mode::*;
pub use self::notify::*;
pub use self::people::*;
pub use self::place_name::PlaceName;
pub use self::places::*;
pub use self::platform::*;
pub use self::policy::*;
pub use self::proposals::*;
pub use self::questions::*;
use self::questions::{access_forms, subject_forms};
pub use self::reports::*;
pub use self::reviews::*;
pub use self::rules::*;
pub use self::schedules::*;
pub use self::scopes::*;
pub use self::users::*;

/// The exit codes and an example, printed after the top-level help.
const AFTER_HELP: &str = "\
Run without a subcommand to open the interactive console.

Environment (flags take precedence; not used with --dev or --profile):
  BAILIWICK_NODES, BAILIWICK_CA          like --nodes and --ca
  BAILIWICK_TOKEN                        the token itself
  BAILIWICK_TOKEN_FILE                   like --token-file
  BAILIWICK_CERTIFICATE, BAILIWICK_KEY   like --certificate and --key

Exit codes:
  0  success, or access permitted
  1  error, or change rejected
  2  usage error
  3  denied
  4  indeterminate
  5  outcome unknown
  6  differences found (`policy diff --exit-code`)
  7  applied, but not yet at every follower (`--wait-for-followers`)

Example:
  bailiwick --dev check kit refund/issue amount=80";

static LONG_VERSION: LazyLock<String> =
    LazyLock::new(|| Build::current(env!("BUILD_COMMIT")).long_version());

/// Manage and query the access policy of a Bailiwick cluster
#[derive(Parser, Clone, Debug)]
#[command(name = "bailiwick", version, about, after_help = AFTER_HELP, max_term_width = 110, subcommand_help_heading = "Commands")]
#[command(long_version = LONG_VERSION.as_str())]
pub struct Cli {
    /// The flags that preview, propose or schedule a change.
    #[command(flatten)]
    pub(crate) mode: Mode,
    /// The flags that every subcommand accepts.
    #[command(flatten)]
    pub common: Common,
    /// The subcommand. Without one, the console opens.
    #[command(subcommand)]
    pub verb: Option<Verb>,
}

/// The top-level subcommands.
#[derive(clap::Subcommand, Clone, PartialEq, Eq, Debug)]
#[expect(clippy::large_enum_variant, reason = "one is parsed in the life of the program")]
pub enum Verb {
    /// The queries and changes, which the console also runs.
    #[command(flatten)]
    Subcommand(Subcommand),
    /// Open the console with a five-minute guided tour of the demo organisation
    #[command(after_help = "Example:\n  bailiwick --dev tour")]
    Tour,
    /// List the saved profiles
    #[command(subcommand, arg_required_else_help = true)]
    Profile(ProfileVerb),
    /// Generate shell completion and man pages
    #[command(subcommand, arg_required_else_help = true)]
    Setup(SetupVerb),
}

/// Subcommands of `profile`.
#[derive(clap::Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum ProfileVerb {
    /// List the profiles that --profile can select, without their credentials
    #[command(after_help = "Example:\n  bailiwick profile list")]
    List,
}

/// Subcommands of `setup`.
#[derive(clap::Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum SetupVerb {
    /// Generate a shell completion script
    #[command(
        after_help = "Example:\n  bailiwick setup completions bash > /etc/bash_completion.d/bailiwick"
    )]
    Completions {
        /// Shell to generate the script for
        shell: Shell,
    },
    /// Generate the man pages
    #[command(after_help = "Example:\n  bailiwick setup man /usr/local/share/man/man1")]
    Man {
        /// Directory to write the pages to
        dir: PathBuf,
    },
}

/// A query or a change.
#[derive(clap::Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum Subcommand {
    /// Check whether a subject has access (exit code 0 permit, 3 deny, 4 indeterminate)
    #[command(
        override_usage = "bailiwick check [WHO] WHAT [NAME=VALUE]... [OPTIONS]",
        after_help = concat!(subject_forms!(), access_forms!(), "
Examples:
  bailiwick --dev check kit refund/issue amount=80
  bailiwick --dev check north-7/t1 POST /v2/customers/42 --json
  bailiwick --dev check bob 'Member Care/Customer PII=view' --place north-7")
    )]
    Check(Question),
    /// Check access and explain the decision, including the nearest miss for a denial
    #[command(
        override_usage = "bailiwick explain [WHO] WHAT [NAME=VALUE]... [OPTIONS]",
        after_help = concat!(subject_forms!(), access_forms!(), "
Examples:
  bailiwick --dev explain kit refund/issue amount=80
  bailiwick --dev explain north-7/t1 DELETE /v2/customers/42")
    )]
    Explain(Question),
    /// Manage organisations
    #[command(subcommand, arg_required_else_help = true)]
    Org(OrgVerb),
    /// Manage zones
    #[command(subcommand, arg_required_else_help = true)]
    Zone(PlaceVerb),
    /// Manage concepts
    #[command(subcommand, arg_required_else_help = true)]
    Concept(PlaceVerb),
    /// Manage stores
    #[command(subcommand, arg_required_else_help = true)]
    Store(StoreVerb),
    /// Manage tills
    #[command(subcommand, arg_required_else_help = true)]
    Till(TillVerb),
    /// Manage the endpoints in the API catalogue
    #[command(subcommand, arg_required_else_help = true)]
    Endpoint(EndpointVerb),
    /// Manage access groups
    #[command(subcommand, arg_required_else_help = true)]
    AccessGroup(GroupVerb),
    /// Manage access controls (sets of scopes assigned to user groups)
    #[command(subcommand, arg_required_else_help = true)]
    AccessControl(ControlVerb),
    /// Manage rules, such as "cashiers may refund up to 50 while the store is open"
    #[command(subcommand, arg_required_else_help = true)]
    Rule(RuleVerb),
    /// Manage user groups
    #[command(subcommand, arg_required_else_help = true)]
    UserGroup(UserGroupVerb),
    /// Manage users
    #[command(subcommand, arg_required_else_help = true)]
    User(UserVerb),
    /// Manage permission sets (actions on sub-modules, assigned to users at places)
    #[command(subcommand, arg_required_else_help = true)]
    PermissionSet(SetVerb),
    /// Manage roles (sets of privileges assigned to applications)
    #[command(subcommand, arg_required_else_help = true)]
    Role(RoleVerb),
    /// Manage applications and their keys
    #[command(subcommand, arg_required_else_help = true)]
    Application(ApplicationVerb),
    /// Manage followers: servers in shops that keep deciding while the cluster is unreachable
    #[command(subcommand, arg_required_else_help = true)]
    Follower(FollowerVerb),
    /// Manage directories: the systems, such as Entra ID or Okta, that provision users with SCIM
    #[command(subcommand, arg_required_else_help = true)]
    Directory(DirectoryVerb),
    /// List the tills, users and applications that have a given access
    ///
    /// Lists everyone who is permitted anywhere within --place or the organisation, with place,
    /// source and end date. All pages of the result are read at one revision.
    #[command(
        override_usage = "bailiwick who-can WHAT [NAME=VALUE]... [OPTIONS]",
        after_help = concat!(access_forms!(), "
Examples:
  bailiwick --dev who-can refund/issue amount=80 --place north-7
  bailiwick --dev who-can POST /v2/customers --kind till --limit 20
  bailiwick --dev who-can 'Member Care/Customer PII=view' --during 90d..")
    )]
    WhoCan(WhoCan),
    /// List what a subject can access: endpoints, sub-modules, scopes or navigation nodes
    #[command(
        after_help = "Examples:\n  bailiwick --dev what-can erp\n  bailiwick --dev what-can bob --navigation"
    )]
    WhatCan(WhatCan),
    /// Import a CSV file, a workbook or an OpenAPI document; if any part is invalid, nothing is
    /// imported
    #[command(after_help = "\
Columns (* = required):
  endpoints  method* path* resource class level name scopes all_scopes permissions open instance
             Separate scopes with spaces, commas or `|`, and permissions with commas or `|`.
             A row can have several methods. Declare an unusual one, as in custom:BREW.
  zones      code* name* parent
  concepts   code* name* parent
  stores     code* name* external_ids zone concept latitude longitude time_zone language currency
             hours.weekly, such as 'Mon-Sat 9am-8pm' or 'Mo-Fr 08:00-18:00; Su off', or inherit
             zone and concept take a code or a name, as parent does.
             With --daily-hours, each day has its own column instead.
             access_group and tills are read only if you name their columns with --map.
  tills      store* code* name
  allocations  store* access_group* via trial observing
             If access_group is blank or via is `default`, the store inherits the default group.
  users      email* id name userRole groupName title firstName middleName lastName mobile
             accessibleEntities userType audience active externalId startDate endDate
             A staff list can have Name, Email, Store, Group, Start date and End date instead,
             with a store's code or name. Each row is one job: a group at a store for a period.
             Either email or id is required. userRole is NAME:LEVEL. accessibleEntities lists
             places such as zone:north, separated by `;`. An import only adds jobs, unless
             you add --sync. If active or Status says so, the user is suspended. Files from
             Entra ID, Google Workspace and Okta are recognised by their headers.

`openapi` imports each operation as an endpoint. Its first tag is the resource, its operationId is
the name, and its security requirements give the scopes.

Examples:
  bailiwick --dev import stores stores.csv --map code=store_id --map name=address --dry-run
  bailiwick --dev import stores stores.csv --label 'Postal Code' --label owner=Franchisee --dry-run
  bailiwick --dev import endpoints scopes.tsv --map scopes=scopes_any_of --dry-run
  bailiwick --dev import users users.csv --map email='E-mail' --dry-run
  bailiwick --dev import users staff.csv --sync --missing suspend --where zone:north --dry-run
  bailiwick --dev import users entra.csv --default place=zone:north --map externalId=id --dry-run
  bailiwick --dev import stores stores.csv --ignore zone --default currency=GBP --dry-run
  bailiwick --dev import stores stores.xlsx --sheet Open --dry-run
  bailiwick --dev import stores stores.csv --code-from-name --create-zones --dry-run
  bailiwick --dev import openapi openapi.yaml --read-prefix /search --dry-run
  bailiwick --dev import endpoints --resume 01JD3ZK5V8ABCDEFGHJKMNPQRS")]
    Import(ImportVerb),
    /// Export the policy as YAML, or lists of objects as CSV
    #[command(subcommand, arg_required_else_help = true)]
    Export(Export),
    /// Search and export the audit log
    #[command(subcommand, arg_required_else_help = true)]
    Audit(AuditVerb),
    /// Undo an audit log entry, provided that its objects have not changed since
    #[command(
        after_help = "Examples:\n  bailiwick --dev undo 41 --dry-run\n  bailiwick --dev undo 41 --reason 'wrong zone'"
    )]
    Undo {
        /// Revision of the audit log entry
        revision: u64,
        /// Remove endpoints even if a broader endpoint would then permit their calls
        #[arg(long)]
        force: bool,
    },
    /// Run access reviews, in which managers confirm or revoke their people's rights
    #[command(subcommand, arg_required_else_help = true)]
    Review(ReviewVerb),
    /// List, show, approve, decline and withdraw proposals
    #[command(subcommand, arg_required_else_help = true)]
    Proposal(ProposalVerb),
    /// List, show and cancel the changes that were scheduled with --when
    #[command(
        subcommand,
        arg_required_else_help = true,
        after_help = "\
Examples:
  bailiwick --dev zone suspend north --when '31 December 24:00 America/Chicago'
  bailiwick --dev schedule list"
    )]
    Schedule(ScheduleVerb),
    /// Show cluster status, manage members, take backups and raise the cluster version
    #[command(subcommand, arg_required_else_help = true)]
    Cluster(ClusterVerb),
    /// Manage credentials
    #[command(subcommand, arg_required_else_help = true)]
    Credential(CredentialVerb),
    /// Show the identity that you are authenticated as
    #[command(after_help = "Example:\n  bailiwick --dev whoami")]
    Whoami,
    /// Sign in with an invitation code or by single sign-on, and save the credential in a profile
    #[command(
        override_usage = "bailiwick login [OPTIONS] <CODE>\n       bailiwick login --sso [OPTIONS]",
        after_help = "Examples:\n  bailiwick --nodes 10.0.0.1:7410,10.0.0.2:7410 --ca ca.pem login bw_0123 --as north\n  bailiwick --dev login - --as bob\n  bailiwick --nodes 10.0.0.1:7410 --ca ca.pem --org acme login --sso\n  bailiwick --profile north login --sso --device-code"
    )]
    Login(Login),
    /// End a sign-in from `login --sso`: revoke its credential and delete its tokens. Or remove a
    /// profile from `login` whose credential has been revoked or has expired
    #[command(after_help = "Example:\n  bailiwick --profile north logout")]
    Logout,
    /// Apply and test policy files, and inspect the policy as a whole
    #[command(subcommand, arg_required_else_help = true)]
    Policy(PolicyVerb),
}

impl Subcommand {
    /// The arguments, if this is the import of a file.
    pub fn as_import(&self) -> Option<&Import> {
        match self {
            Self::Import(ImportVerb::File(args)) => Some(args),
            _other => None,
        }
    }
}

impl From<Import> for Subcommand {
    fn from(args: Import) -> Self {
        Self::Import(ImportVerb::File(Box::new(args)))
    }
}
