//! Arguments of `policy matrix`, `export matrix` and `import matrix`.

use std::path::PathBuf;

use bailiwick_admin::import::matrix::{Axis, EmptyRows, MarkMeaning};
use bailiwick_admin::import::matrix_change::{KINDS, MatrixChoices};
use bailiwick_policy::ids::RequestId;
use bailiwick_policy::report::matrix::{MatrixKind, Resolution};
use bailiwick_policy::selector::Selector;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args, Subcommand};

use super::reports::UNUSED;
use super::{LayoutFlags, PlaceName};
use crate::parse::parse_delimiter;
use crate::time::{TimeSpec, parse_past};

/// Subcommands of `policy matrix`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum AnyMatrix {
    /// The matrices of grants.
    #[command(flatten)]
    Grants(Box<MatrixVerb>),
    /// Show the limits that each user group has through rules and action tables
    #[command(after_help = "Example:\n  bailiwick --dev policy matrix actions")]
    Actions {
        /// Write CSV to a new file; an existing file is never overwritten
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
    },
}

/// The subcommands of `policy matrix` that have filters.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum MatrixVerb {
    /// Show the Read and Write access of each access group to each resource
    #[command(after_help = "\
Examples:
  bailiwick --dev policy matrix access-groups --rows Coupon --granted-only
  bailiwick --dev policy matrix access-groups --columns POS,Kiosk --differences-only
  bailiwick --dev policy matrix access-groups --columns POS --granted-only --unused
  bailiwick --dev policy matrix access-groups --config --unfold --csv")]
    AccessGroups {
        /// Show the Config API instead of the Data API
        #[arg(long)]
        config: bool,
        /// The filters and the output.
        #[command(flatten)]
        flags: MatrixFlags,
    },
    /// Show the actions that each permission set grants on each module
    #[command(after_help = "\
Example:
  bailiwick --dev policy matrix permission-sets --rows 'Member Care' --granted-only")]
    PermissionSets {
        /// The filters and the output.
        #[command(flatten)]
        flags: MatrixFlags,
    },
    /// Show the permission sets or the effective rights of each user, with places and end dates
    #[command(after_help = "\
Examples:
  bailiwick --dev policy matrix users --place zone:north --granted-only
  bailiwick --dev policy matrix users --modules --out rights.csv")]
    Users {
        /// Show effective rights on modules instead of permission sets
        #[arg(long)]
        modules: bool,
        /// The filters and the output.
        #[command(flatten)]
        flags: MatrixFlags,
    },
    /// Show the scopes of each access control, or the access controls of each user group
    #[command(after_help = "\
Examples:
  bailiwick --dev policy matrix access-controls --rows order --granted-only
  bailiwick --dev policy matrix access-controls --user-groups --granted-only")]
    AccessControls {
        /// Show the access controls of each user group instead
        #[arg(long)]
        user_groups: bool,
        /// The filters and the output.
        #[command(flatten)]
        flags: MatrixFlags,
    },
    /// Show the privileges or the endpoints of each role, or the roles of each application
    #[command(after_help = "\
Examples:
  bailiwick --dev policy matrix roles --endpoints --rows exportProcess --granted-only
  bailiwick --dev policy matrix roles --applications --granted-only")]
    Roles {
        /// Show the endpoints that each role can call instead of its privileges
        #[arg(long)]
        endpoints: bool,
        /// Show the roles of each application instead
        #[arg(long, conflicts_with = "endpoints")]
        applications: bool,
        /// The filters and the output.
        #[command(flatten)]
        flags: MatrixFlags,
    },
}

/// The filters and the output of a matrix.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct MatrixFlags {
    /// Show only rows whose name or ID contains one of these comma-separated terms; `=TERM` must
    /// match exactly
    #[arg(long, value_name = "TERMS", default_value = "", hide_default_value = true)]
    pub rows: String,
    /// Show only matching columns, in the syntax of --rows
    #[arg(long, value_name = "TERMS", default_value = "", hide_default_value = true)]
    pub columns: String,
    /// Hide rows and columns in which nothing is granted
    #[arg(long)]
    pub granted_only: bool,
    /// Show only rows that differ between the columns; with --compare-with, only what has changed
    #[arg(long)]
    pub differences_only: bool,
    /// List the children of every row, such as the endpoints of each resource
    #[arg(long)]
    pub unfold: bool,
    /// Include the built-in objects that the organisation does not use, as CSV and JSON do
    #[arg(long)]
    pub built_in: bool,
    /// Show only what is in use within a place: zone:CODE, concept:CODE or store:CODE
    #[arg(long, value_name = "PLACE")]
    pub place: Option<PlaceName>,
    /// For access groups: show only those of the stores that match a selector
    #[arg(long = "where", value_name = "SELECTOR")]
    pub selector: Option<Selector>,
    /// Mark the cells that have changed since an earlier revision, and show their earlier values
    #[arg(long, value_name = "REVISION")]
    pub compare_with: Option<u64>,
    /// For access groups: mark what none of a group's stores and applications has called in this
    /// many days (30 if no value is given)
    #[arg(long, value_name = "DAYS", num_args = 0..=1, default_missing_value = UNUSED)]
    pub unused: Option<u32>,
    /// Print CSV instead of a table
    #[arg(long)]
    pub csv: bool,
    /// CSV column delimiter, such as `;` or `tab`; implies --csv [default: `,`]
    #[arg(long, value_name = "CHARACTER", value_parser = parse_delimiter)]
    pub delimiter: Option<u8>,
    /// Write to a new .csv, .tsv, .xlsx or .json file; an existing file is never overwritten
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
    /// End a CSV file with the revision, as a workbook always does, for `import matrix`
    #[arg(long = "with-origin", requires = "out")]
    pub records_origin: bool,
}

/// Arguments of `export matrix`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct MatrixExport {
    /// The matrix, named by its columns
    #[arg(value_parser = matrix_parser())]
    pub kind: MatrixKind,
    /// A new .xlsx, .csv or .tsv file; an existing file is never overwritten [default: CSV on
    /// standard output]
    pub file: Option<PathBuf>,
    /// Export only rows whose name or ID contains one of these comma-separated terms; `=TERM` must
    /// match exactly
    #[arg(long, value_name = "TERMS", default_value = "", hide_default_value = true)]
    pub rows: String,
    /// Export only matching columns, in the syntax of --rows
    #[arg(long, value_name = "TERMS", default_value = "", hide_default_value = true)]
    pub columns: String,
    /// Omit rows and columns in which nothing is granted
    #[arg(long)]
    pub granted_only: bool,
    /// Add a row for each endpoint of a resource
    #[arg(long)]
    pub unfold: bool,
    /// CSV column delimiter, such as `;` or `tab` [default: `,`]
    #[arg(long, value_name = "CHARACTER", value_parser = parse_delimiter)]
    pub delimiter: Option<u8>,
}

impl MatrixExport {
    /// The equivalent flags of `policy matrix`.
    pub fn flags(&self) -> MatrixFlags {
        let Self { kind: _, file, rows, columns, granted_only, unfold, delimiter } = self.clone();
        MatrixFlags {
            rows,
            columns,
            granted_only,
            unfold,
            delimiter,
            out: Some(file.unwrap_or_else(|| "-".into())),
            records_origin: true,
            ..MatrixFlags::default()
        }
    }
}

/// Import a permission matrix from a CSV file or a workbook; what it does not mention stays
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
#[command(after_help = "\
The file is a grid, either way round, or has one row for each grant. In a grid, a blank cell grants \
nothing. Unknown names, conflicts and marks such as X are asked about; without a terminal, the error \
names the options that answer them. The columns for --map are role, permission, section, action, \
level and class.

Examples:
  bailiwick --dev import matrix groups.xlsx --dry-run
  bailiwick --dev import matrix roles.csv --kind access-controls --mark X=no --create-unknown
  bailiwick --dev import matrix sets.csv --match 'Shop floor=Desk' --conflicts keep")]
pub struct MatrixImport {
    /// CSV file or workbook (xlsx, xlsm, xls, ods); `-` reads standard input
    #[arg(required_unless_present = "resume")]
    pub file: Option<PathBuf>,
    /// The matrix, named by what holds the grants [default: detected from the names]
    #[arg(long, value_parser = matrix_parser())]
    pub kind: Option<MatrixKind>,
    /// Whether the roles, groups or sets are the `columns` or the `rows` of a grid [default:
    /// detected]
    #[arg(long, value_name = "AXIS")]
    pub roles_in: Option<Axis>,
    /// What a mark means: yes, no, skip, or a known mark such as RW (repeatable)
    #[arg(long = "mark", value_name = "MARK=MEANING", allow_hyphen_values = true)]
    pub marks: Vec<MarkMeaning>,
    /// Whether rows without marks are `sections`, or `permissions` that nobody has
    #[arg(long, value_name = "MEANING")]
    pub empty_rows: Option<EmptyRows>,
    /// Read a name in the file as that of an existing object (repeatable)
    #[arg(long = "match", value_name = "NAME=EXISTING", allow_hyphen_values = true)]
    pub matches: Vec<String>,
    /// Create the group, set, control, role or scope that an unknown name stands for (repeatable)
    #[arg(long, value_name = "NAME", allow_hyphen_values = true)]
    pub create: Vec<String>,
    /// Like --create, under another name (repeatable)
    #[arg(long, value_name = "NAME=NEW", allow_hyphen_values = true)]
    pub create_as: Vec<String>,
    /// Ignore the cells of a row or column (repeatable)
    #[arg(long, value_name = "NAME", allow_hyphen_values = true)]
    pub skip: Vec<String>,
    /// Create all unknown groups, sets, controls, roles and scopes
    #[arg(long)]
    pub create_unknown: bool,
    /// Skip the unknown names that are not created
    #[arg(long)]
    pub skip_unknown: bool,
    /// What to do with cells that both the file and someone else have changed since the export
    #[arg(long, value_name = "ACTION", value_parser = resolution_parser())]
    pub conflicts: Option<Resolution>,
    /// When the file was exported, such as 2026-03-01T09:00Z or 2h, if it does not record that
    #[arg(long, value_name = "TIME", value_parser = parse_past)]
    pub exported_at: Option<TimeSpec>,
    /// The format of the file.
    #[command(flatten)]
    pub layout: LayoutFlags,
    /// Show the changes and who would gain or lose access, without changing anything
    #[arg(long)]
    pub dry_run: bool,
    /// Resume an interrupted import job, with the options and answers that it started with
    #[arg(long, value_name = "JOB", conflicts_with_all = [
        "kind", "roles_in", "marks", "empty_rows", "matches", "create", "create_as", "skip",
        "create_unknown", "skip_unknown", "conflicts", "exported_at", "dry_run", "maps", "ignored",
        "defaults", "delimiter", "encoding", "sheet", "hidden_rows", "errors",
    ])]
    pub resume: Option<RequestId>,
    /// Also write all validation errors to this file; the file is emptied if there are none
    #[arg(long, value_name = "FILE")]
    pub errors: Option<PathBuf>,
    /// The answers that were given in the console. They replace the flags for questions.
    #[arg(skip)]
    pub answered: Option<MatrixChoices>,
    /// The SHA-256 that the file must have.
    #[arg(skip)]
    pub sha256: Option<String>,
    /// The digest of the preview that the dry run showed.
    #[arg(skip)]
    pub expect: Option<String>,
}

fn matrix_parser() -> impl TypedValueParser<Value = MatrixKind> {
    let values = KINDS.map(|(name, kind)| {
        let class = kind.class().map(|class| format!(" of the {class} API")).unwrap_or_default();
        let rows = kind.rows_title().to_lowercase();
        PossibleValue::new(name).help(format!("{} by {rows}{class}", kind.columns_title()))
    });
    PossibleValuesParser::new(values).try_map(|given| {
        let found = KINDS.into_iter().find(|(name, _)| *name == given);
        found.map(|(_, kind)| kind).ok_or("unknown matrix")
    })
}

fn resolution_parser() -> impl TypedValueParser<Value = Resolution> {
    PossibleValuesParser::new(["keep", "overwrite"])
        .map(|name| if name == "keep" { Resolution::Keep } else { Resolution::Overwrite })
}

impl MatrixVerb {
    /// The subcommand that shows a matrix.
    pub fn new(kind: MatrixKind, flags: MatrixFlags) -> Self {
        let roles = |endpoints, applications, flags| Self::Roles { endpoints, applications, flags };
        match kind {
            MatrixKind::GroupsData => Self::AccessGroups { config: false, flags },
            MatrixKind::GroupsConfig => Self::AccessGroups { config: true, flags },
            MatrixKind::SetsModules => Self::PermissionSets { flags },
            MatrixKind::UsersSets => Self::Users { modules: false, flags },
            MatrixKind::UsersModules => Self::Users { modules: true, flags },
            MatrixKind::ControlsScopes => Self::AccessControls { user_groups: false, flags },
            MatrixKind::UserGroupsControls => Self::AccessControls { user_groups: true, flags },
            MatrixKind::RolesPrivileges => roles(false, false, flags),
            MatrixKind::RolesEndpoints => roles(true, false, flags),
            MatrixKind::ApplicationsRoles => roles(false, true, flags),
        }
    }

    /// The matrix that the subcommand shows.
    pub fn kind(&self) -> MatrixKind {
        match self {
            Self::AccessGroups { config: false, .. } => MatrixKind::GroupsData,
            Self::AccessGroups { config: true, .. } => MatrixKind::GroupsConfig,
            Self::PermissionSets { .. } => MatrixKind::SetsModules,
            Self::Users { modules: false, .. } => MatrixKind::UsersSets,
            Self::Users { modules: true, .. } => MatrixKind::UsersModules,
            Self::AccessControls { user_groups: false, .. } => MatrixKind::ControlsScopes,
            Self::AccessControls { user_groups: true, .. } => MatrixKind::UserGroupsControls,
            Self::Roles { applications: true, .. } => MatrixKind::ApplicationsRoles,
            Self::Roles { endpoints: true, .. } => MatrixKind::RolesEndpoints,
            Self::Roles { .. } => MatrixKind::RolesPrivileges,
        }
    }

    /// The filters and the output.
    pub fn flags(&self) -> &MatrixFlags {
        match self {
            Self::AccessGroups { flags, .. }
            | Self::PermissionSets { flags }
            | Self::Users { flags, .. }
            | Self::AccessControls { flags, .. }
            | Self::Roles { flags, .. } => flags,
        }
    }
}
