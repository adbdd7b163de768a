//! Arguments for permission sets and roles.

use bailiwick_policy::permission::{Actions, ModuleGrant};
use clap::{Args, Subcommand};

use super::{CatalogueListing, EndpointPrivilegeVerb, Listing, Transfer};
use crate::parse::parse_module_grant;

/// Subcommands of `permission-set`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum SetVerb {
    /// Create a custom permission set, from scratch or as a copy of another
    #[command(
        after_help = "Examples:\n  bailiwick --dev permission-set create 'Returns desk' --grant 'Member Care/Customer PII=V' --grant 'Member Care/Goodwill=V'\n  bailiwick --dev permission-set create 'Our explorers' --clone-of 'Membercare Explore'\n  bailiwick --dev permission-set create 'Read everything' --grant 'Administration/*=view'"
    )]
    Create {
        /// Permission set name, from which the ID is derived
        name: String,
        /// Description
        #[arg(long, default_value = "", hide_default_value = true)]
        description: String,
        /// Grant actions on a sub-module: MODULE/SUB-MODULE=VCEDA or MODULE/SUB-MODULE=view,create;
        /// MODULE/* stands for all of a module's present sub-modules
        /// (repeatable)
        #[arg(long = "grant", value_name = "GRANT", value_parser = parse_module_grant)]
        grants: Vec<ModuleGrant>,
        /// Copy this permission set; actions that custom sets cannot grant are omitted and reported
        #[arg(long, value_name = "SET")]
        clone_of: Option<String>,
    },
    /// List permission sets, including the standard ones
    #[command(after_help = "Example:\n  bailiwick --dev permission-set list explore")]
    List(CatalogueListing),
    /// Show a permission set and its grants
    #[command(after_help = "Example:\n  bailiwick --dev permission-set show 'Membercare Explore'")]
    Show {
        /// Permission set ID or name
        set: String,
    },
    /// Edit a custom permission set
    #[command(
        after_help = "Example:\n  bailiwick --dev permission-set edit 'Returns desk' --grant 'Member Care/Goodwill=-' --description 'no goodwill'"
    )]
    Edit {
        /// Permission set ID or name
        set: String,
        /// New name
        #[arg(long)]
        name: Option<String>,
        /// New description
        #[arg(long)]
        description: Option<String>,
        /// Set the actions granted on a sub-module: MODULE/SUB-MODULE=VCEDA, or `=-` for none
        /// (repeatable)
        #[arg(long = "grant", value_name = "GRANT", value_parser = parse_module_grant)]
        grants: Vec<ModuleGrant>,
    },
    /// Copy a custom permission set and what it depends on to another organisation or cluster
    #[command(after_help = "\
Examples:
  bailiwick --dev permission-set copy 'Returns desk' --to-org outlet --dry-run
  bailiwick --profile staging permission-set copy 'Returns desk' --to-profile production")]
    Copy(super::CopyArgs),
    /// Give the holders of a permission set another one instead, in one change
    #[command(
        after_help = "Example:\n  bailiwick --dev permission-set transfer 'Membercare Explore' 'Returns desk' --dry-run"
    )]
    Transfer(Transfer),
    /// Remove a custom permission set
    #[command(
        after_help = "Example:\n  bailiwick --dev permission-set remove 'Returns desk' --force --dry-run"
    )]
    Remove {
        /// Permission set ID or name
        set: String,
        /// Also remove it from every user who has it
        #[arg(long)]
        force: bool,
    },
    /// List the sub-modules and the actions that custom permission sets can grant on them
    #[command(after_help = "Example:\n  bailiwick --dev permission-set modules 'Member Care'")]
    Modules(Listing),
}

/// A change to the privileges of a role.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct RightsEdit {
    /// Replace all privileges with these (repeatable)
    #[arg(long = "right", value_name = "PRIVILEGE", value_delimiter = ',', conflicts_with_all = ["add", "drop"])]
    pub set: Vec<String>,
    /// Add a privilege (repeatable)
    #[arg(
        long = "add-right",
        value_name = "PRIVILEGE",
        value_delimiter = ',',
        conflicts_with = "drop"
    )]
    pub add: Vec<String>,
    /// Remove a privilege (repeatable)
    #[arg(long = "drop-right", value_name = "PRIVILEGE", value_delimiter = ',')]
    pub drop: Vec<String>,
}

/// Subcommands of `role`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum RoleVerb {
    /// Create a custom role from any mix of privileges and endpoint privileges
    #[command(
        after_help = "Example:\n  bailiwick --dev role create exporter --name Exporter --right endpoint.ccadmin.executeExport --right endpoint.ccadmin.getExportProcess"
    )]
    Create {
        /// Role ID
        id: String,
        /// Display name [default: the ID]
        #[arg(long)]
        name: Option<String>,
        /// Description
        #[arg(long, default_value = "", hide_default_value = true)]
        description: String,
        /// Privilege to include (repeatable)
        #[arg(long = "right", value_name = "PRIVILEGE", value_delimiter = ',')]
        rights: Vec<String>,
    },
    /// List roles, including the predefined ones
    #[command(after_help = "Example:\n  bailiwick --dev role list agent")]
    List(CatalogueListing),
    /// Show a role and its privileges
    #[command(after_help = "Example:\n  bailiwick --dev role show exporter")]
    Show {
        /// Role ID or name
        role: String,
    },
    /// Edit a custom role
    #[command(
        after_help = "Example:\n  bailiwick --dev role edit exporter --add-right endpoint.ccadmin.abortExportProcess"
    )]
    Edit {
        /// Role ID or name
        role: String,
        /// New name
        #[arg(long)]
        name: Option<String>,
        /// New description
        #[arg(long)]
        description: Option<String>,
        /// The change to the privileges.
        #[command(flatten)]
        rights: RightsEdit,
    },
    /// Copy a custom role to another organisation or cluster
    #[command(after_help = "\
Examples:
  bailiwick --dev role copy exporter --to-org outlet --dry-run
  bailiwick --profile staging role copy exporter --to-profile production")]
    Copy(super::CopyArgs),
    /// Give the holders of a role another one instead, in one change
    #[command(after_help = "Example:\n  bailiwick --dev role transfer exporter auditor --dry-run")]
    Transfer(Transfer),
    /// Remove a custom role
    #[command(after_help = "Example:\n  bailiwick --dev role remove exporter --force --dry-run")]
    Remove {
        /// Role ID or name
        role: String,
        /// Also remove it from every user and application that has it
        #[arg(long)]
        force: bool,
    },
    /// List the privileges that roles can include
    #[command(after_help = "Example:\n  bailiwick --dev role privileges export")]
    Privileges(Listing),
    /// List the predefined endpoint privileges
    #[command(subcommand, arg_required_else_help = true)]
    EndpointPrivilege(EndpointPrivilegeVerb),
}

/// Subcommands of `policy exclusion`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum ExclusionVerb {
    /// Create or replace an exclusion; those who already violate it keep their access
    #[command(
        after_help = "Example:\n  bailiwick --dev policy exclusion set vendors --user-group Finance --user-group Marketing --dry-run"
    )]
    Set {
        /// Exclusion ID
        id: String,
        /// Permission set ID or name (repeatable)
        #[arg(long = "permission-set", value_name = "SET", value_delimiter = ',')]
        sets: Vec<String>,
        /// User group ID or name (repeatable)
        #[arg(long = "user-group", value_name = "GROUP", value_delimiter = ',')]
        groups: Vec<String>,
        /// Role ID or name (repeatable)
        #[arg(long = "role", value_name = "ROLE", value_delimiter = ',')]
        roles: Vec<String>,
        /// Allow two of the permission sets at places without a common store
        #[arg(long, value_name = "on|off", value_parser = crate::parse::parse_switch, action = clap::ArgAction::Set, num_args = 0..=1, require_equals = true, default_value = "off", default_missing_value = "on")]
        overlapping_places_only: bool,
    },
    /// List the exclusions; `policy lint` lists those who violate them
    #[command(after_help = "Example:\n  bailiwick --dev policy exclusion list")]
    List,
    /// Remove an exclusion
    #[command(
        after_help = "Example:\n  bailiwick --dev policy exclusion remove prices-and-payments --dry-run"
    )]
    Remove {
        /// Exclusion ID
        id: String,
    },
}

/// Subcommands of `org module`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum ModuleVerb {
    /// Create a sub-module, or replace its actions
    #[command(
        after_help = "Example:\n  bailiwick --dev org module set Till/Refunds --actions view,create,approve"
    )]
    Set {
        /// MODULE/SUB-MODULE
        id: String,
        /// Actions that permission sets can grant, as words or as letters (VCEDA)
        #[arg(long, value_name = "ACTIONS")]
        actions: Actions,
    },
    /// List the sub-modules of the platform and of the organisation
    #[command(after_help = "Example:\n  bailiwick --dev org module list Till")]
    List(CatalogueListing),
    /// Remove a sub-module that no permission set or endpoint names
    #[command(after_help = "Example:\n  bailiwick --dev org module remove Till/Refunds")]
    Remove {
        /// MODULE/SUB-MODULE
        id: String,
    },
}
