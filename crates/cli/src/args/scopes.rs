//! Arguments for scopes, entities and access controls.

use std::path::PathBuf;

use bailiwick_admin::action_table::parse_row;
use bailiwick_policy::action_table::Row;
use bailiwick_policy::object::Audience;
use clap::{Args, Subcommand};

use super::{CatalogueListing, Listing};
use crate::parse::parse_audience;

/// Subcommands of `access-control scope`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum ScopeVerb {
    /// Create a scope; it grants nothing until it is assigned
    #[command(
        after_help = "Example:\n  bailiwick --dev access-control scope create orders.approve --description 'approve large orders'"
    )]
    Create {
        /// Scope name, which is also its ID
        id: String,
        /// Description
        #[arg(long, default_value = "", hide_default_value = true)]
        description: String,
        /// Limit the scope to instances that its holder created or is assigned to
        #[arg(long)]
        own: bool,
    },
    /// List the scopes defined by the platform, the organisation and its custom entities
    #[command(after_help = "Example:\n  bailiwick --dev access-control scope list order")]
    List(CatalogueListing),
    /// Show a scope
    #[command(after_help = "Example:\n  bailiwick --dev access-control scope show orders.approve")]
    Show {
        /// Scope name
        id: String,
    },
    /// Remove a scope that the organisation defined
    #[command(
        after_help = "Example:\n  bailiwick --dev access-control scope remove orders.approve"
    )]
    Remove {
        /// Scope name
        id: String,
    },
}

/// Subcommands of `access-control entity`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum EntityVerb {
    /// Create a custom entity, with a navigation node and four scopes (read and manage, for all or
    /// own instances)
    #[command(
        after_help = "Example:\n  bailiwick --dev access-control entity create warranty --name Warranties"
    )]
    Create {
        /// Entity ID, which becomes part of its scope names
        id: String,
        /// Display name [default: the ID]
        #[arg(long)]
        name: Option<String>,
    },
    /// List custom entities
    #[command(after_help = "Example:\n  bailiwick --dev access-control entity list")]
    List(Listing),
    /// Show a custom entity and its scopes
    #[command(after_help = "Example:\n  bailiwick --dev access-control entity show warranty")]
    Show {
        /// Entity ID
        id: String,
    },
    /// Manage an entity's action table, which maps an application's actions to scopes and limits
    #[command(subcommand, arg_required_else_help = true)]
    Actions(ActionsVerb),
    /// Remove a custom entity
    #[command(after_help = "Example:\n  bailiwick --dev access-control entity remove warranty")]
    Remove {
        /// Entity ID
        id: String,
    },
}

/// Subcommands of `access-control entity actions`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum ActionsVerb {
    /// Replace an entity's action table
    #[command(
        after_help = "Example:\n  bailiwick --dev access-control entity actions set warranty --creator-property ownerID --row 'view[resource.status=void]=warranty.warranty_manage' --row view=warranty.warranty_read"
    )]
    Set {
        /// Entity ID
        entity: String,
        /// A row: ACTION=SCOPE, with further scopes after commas if any one is sufficient. Limits
        /// follow `if`, as in `issue=SCOPE if resource.amount >= 0 and resource.amount <= 50`, and
        /// any row can then permit a request. In a table without them, the first row that matches
        /// applies: `ACTION[resource.PROPERTY=VALUE]=SCOPE`, or the same with `action.PROPERTY`.
        /// A request must then send the property, unless the word `optional` precedes it
        /// (repeatable)
        #[arg(long = "row", value_name = "ROW", value_parser = parse_row, required_unless_present_any = ["file", "creator_property"])]
        rows: Vec<Row>,
        /// Resource property that names the creator of an instance
        #[arg(long, value_name = "PROPERTY")]
        creator_property: Option<String>,
        /// YAML or JSON file with `creator-property`, `properties` and `rows`, as in a policy file;
        /// `-` reads standard input
        #[arg(long, value_name = "FILE", conflicts_with_all = ["rows", "creator_property"])]
        file: Option<PathBuf>,
    },
    /// Replace the conditions of one row
    #[command(
        after_help = "Example:\n  bailiwick --dev access-control entity actions edit payback --row 1 --require 'resource.amount >= 0 and resource.amount <= 80 and creator != subject' --dry-run"
    )]
    Edit {
        /// Entity ID
        entity: String,
        /// Number of the row, from 1
        #[arg(long, value_name = "N")]
        row: usize,
        /// Conditions that must all hold, joined with `and` (repeatable)
        #[arg(long, value_name = "TESTS", required = true)]
        require: Vec<String>,
        /// Drop the row's conditions that --require omits, instead of refusing the change
        #[arg(long)]
        drop_omitted: bool,
    },
    /// Show an entity's action table
    #[command(
        after_help = "Example:\n  bailiwick --dev access-control entity actions show warranty"
    )]
    Show {
        /// Entity ID
        entity: String,
    },
    /// Remove an entity's action table, so that only the standard action names apply
    #[command(
        after_help = "Example:\n  bailiwick --dev access-control entity actions clear warranty"
    )]
    Clear {
        /// Entity ID
        entity: String,
    },
}

/// A change to the scopes of an access control.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct ScopesEdit {
    /// Replace all scopes with these (repeatable)
    #[arg(long = "scope", value_name = "SCOPE", value_delimiter = ',', conflicts_with_all = ["add", "drop"])]
    pub set: Vec<String>,
    /// Add a scope (repeatable)
    #[arg(
        long = "add-scope",
        value_name = "SCOPE",
        value_delimiter = ',',
        conflicts_with = "drop"
    )]
    pub add: Vec<String>,
    /// Remove a scope (repeatable)
    #[arg(long = "drop-scope", value_name = "SCOPE", value_delimiter = ',')]
    pub drop: Vec<String>,
}

/// Subcommands of `access-control`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum ControlVerb {
    /// Create an access control: a named set of scopes to assign to user groups
    #[command(
        after_help = "Example:\n  bailiwick --dev access-control create 'Warranty desk' --scope warranty.warranty_manage --scope product.product_read"
    )]
    Create {
        /// Access control name, from which the ID is derived
        name: String,
        /// Description
        #[arg(long, default_value = "", hide_default_value = true)]
        description: String,
        /// Restrict the access control to user groups of this audience (employee or customer);
        /// cannot be changed later
        #[arg(long, value_name = "AUDIENCE", value_parser = parse_audience)]
        audience: Option<Audience>,
        /// Scope to include (repeatable)
        #[arg(long = "scope", value_name = "SCOPE", value_delimiter = ',', required = true)]
        scopes: Vec<String>,
    },
    /// List access controls, including the predefined ones
    #[command(after_help = "Example:\n  bailiwick --dev access-control list order")]
    List(CatalogueListing),
    /// Show an access control and its scopes
    #[command(after_help = "Example:\n  bailiwick --dev access-control show 'Warranty desk'")]
    Show {
        /// Access control ID or name
        control: String,
    },
    /// Edit an access control; the change applies to every user group that has it
    #[command(
        after_help = "Examples:\n  bailiwick --dev access-control edit 'Warranty desk' --add-scope category.category_read\n  bailiwick --dev access-control edit 'Warranty desk' --scope warranty.warranty_read --dry-run"
    )]
    Edit {
        /// Access control ID or name
        control: String,
        /// New name
        #[arg(long)]
        name: Option<String>,
        /// New description
        #[arg(long)]
        description: Option<String>,
        /// The change to the scopes.
        #[command(flatten)]
        scopes: ScopesEdit,
    },
    /// Copy a custom access control and what it depends on to another organisation or cluster
    #[command(after_help = "\
Examples:
  bailiwick --dev access-control copy 'Warranty desk' --to-org outlet --dry-run
  bailiwick --profile staging access-control copy 'Warranty desk' --to-profile production")]
    Copy(super::CopyArgs),
    /// Remove an access control
    #[command(
        after_help = "Example:\n  bailiwick --dev access-control remove 'Warranty desk' --force --dry-run"
    )]
    Remove {
        /// Access control ID or name
        control: String,
        /// Also remove it from every user group that has it
        #[arg(long)]
        force: bool,
    },
    /// Manage scopes, which access controls and credentials grant
    #[command(subcommand, arg_required_else_help = true)]
    Scope(ScopeVerb),
    /// Manage custom entities, each of which defines four scopes
    #[command(subcommand, arg_required_else_help = true)]
    Entity(EntityVerb),
}
