//! Arguments of `policy matrix`.

use std::path::PathBuf;

use bailiwick_policy::report::matrix::MatrixKind;
use bailiwick_policy::selector::Selector;
use clap::{Args, Subcommand};

use super::PlaceName;
use super::reports::UNUSED;
use crate::parse::parse_delimiter;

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
    /// Write to a new .csv, .tsv or .json file; an existing file is never overwritten
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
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
