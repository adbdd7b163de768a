//! Arguments for resources, endpoints and access groups.

use bailiwick_policy::access::{Class, Grant, Level};
use clap::{Args, Subcommand};

use super::{BreakGlass, DefaultVerb, Listing, Suggest, TrialVerb};
use crate::parse::{MatrixCell, Narrowing, parse_cell, parse_grant, parse_narrowing, parse_switch};
use std::path::PathBuf;

/// Subcommands of `endpoint resource`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum ResourceVerb {
    /// Create a resource
    #[command(
        after_help = "Example:\n  bailiwick --dev endpoint resource create 'Gift cards' --description 'issue, redeem, balance'"
    )]
    Create {
        /// Resource name, which is also its ID
        name: String,
        /// Description
        #[arg(long, default_value = "", hide_default_value = true)]
        description: String,
    },
    /// List resources; TEXT also matches their endpoints
    #[command(after_help = "Example:\n  bailiwick --dev endpoint resource list points")]
    List(Listing),
    /// Show a resource and its endpoints
    #[command(after_help = "Example:\n  bailiwick --dev endpoint resource show Points")]
    Show {
        /// Resource name
        name: String,
    },
    /// Remove a resource that has no endpoints
    #[command(after_help = "Example:\n  bailiwick --dev endpoint resource remove 'Gift cards'")]
    Remove {
        /// Resource name
        name: String,
    },
}

/// The optional fields of an endpoint.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct EndpointFields {
    /// Resource that the endpoint belongs to; an empty string means none
    #[arg(long, value_name = "NAME")]
    pub resource: Option<String>,
    /// Class: Data or Config [default: Data]
    #[arg(long, value_name = "CLASS")]
    pub class: Option<Class>,
    /// Access level: Read or Write [default: derived from the method]
    #[arg(long, value_name = "LEVEL")]
    pub level: Option<Level>,
    /// Display name; an empty string clears it
    #[arg(long)]
    pub name: Option<String>,
    /// Scopes that grant access (any one suffices), separated by spaces, commas or `|`; an empty
    /// string means none
    #[arg(long, value_name = "SCOPES")]
    pub scopes: Option<String>,
    /// Require all of the scopes instead of any one
    #[arg(long, value_name = "ON|OFF", value_parser = parse_switch, num_args = 0..=1, require_equals = true, default_missing_value = "on")]
    pub all_scopes: Option<bool>,
    /// Permissions that grant access (any one suffices), as MODULE/SUB-MODULE:ACTION separated by
    /// commas or `|`; an empty string means none
    #[arg(long, value_name = "PERMISSIONS")]
    pub permissions: Option<String>,
    /// Make the endpoint open to everyone
    #[arg(long, value_name = "ON|OFF", value_parser = parse_switch, num_args = 0..=1, require_equals = true, default_missing_value = "on")]
    pub open: Option<bool>,
    /// Treat the endpoint as addressing a single instance, so that `own` scopes require an
    /// ownership check [default: derived from the path template]
    #[arg(long, value_name = "ON|OFF", value_parser = parse_switch, num_args = 0..=1, require_equals = true, default_missing_value = "on")]
    pub instance: Option<bool>,
}

/// Subcommands of `endpoint`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum EndpointVerb {
    /// Create an endpoint
    #[command(
        after_help = "Examples:\n  bailiwick --dev endpoint create GET '/v2/gift-cards/{id}' --resource 'Gift cards'\n  bailiwick --dev endpoint create GET /v2/health --open\n  bailiwick --dev endpoint create GET '/warranty/{tenant}/claims' --scopes 'warranty.warranty_read,warranty.warranty_manage'"
    )]
    Create {
        /// HTTP method; declare an unusual one, as in `custom:BREW`
        method: String,
        /// Path template
        path: String,
        /// The optional fields.
        #[command(flatten)]
        fields: EndpointFields,
    },
    /// List endpoints; TEXT matches the path, name and resource
    #[command(
        after_help = "Example:\n  bailiwick --dev endpoint list --resource Points --class config"
    )]
    List {
        /// The filter and the row limit.
        #[command(flatten)]
        listing: Listing,
        /// Filter by resource
        #[arg(long, value_name = "NAME")]
        resource: Option<String>,
        /// Filter by class: Data or Config
        #[arg(long, value_name = "CLASS")]
        class: Option<Class>,
    },
    /// Show an endpoint
    #[command(after_help = "Example:\n  bailiwick --dev endpoint show GET '/v2/customers/{id}'")]
    Show {
        /// HTTP method
        method: String,
        /// Path template
        path: String,
    },
    /// Edit an endpoint
    #[command(
        after_help = "Example:\n  bailiwick --dev endpoint edit POST /v2/customers/search --level Read"
    )]
    Edit {
        /// HTTP method
        method: String,
        /// Path template
        path: String,
        /// The optional fields.
        #[command(flatten)]
        fields: EndpointFields,
    },
    /// Remove an endpoint
    #[command(after_help = "Example:\n  bailiwick --dev endpoint remove GET '/v2/gift-cards/{id}'")]
    Remove {
        /// HTTP method
        method: String,
        /// Path template
        path: String,
        /// Remove it even if a broader endpoint would then permit its calls
        #[arg(long)]
        force: bool,
    },
    /// Manage resources (named sets of endpoints)
    #[command(subcommand, arg_required_else_help = true)]
    Resource(ResourceVerb),
}

/// Narrowed cells (AG-6).
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct Narrowings {
    /// Narrow a cell to only these endpoints: `RESOURCE[:data|:config]=METHOD /path,METHOD /path`
    /// (repeatable)
    #[arg(long, value_name = "CELL=ENDPOINTS", value_parser = parse_narrowing)]
    pub only: Vec<Narrowing>,
    /// Narrow a cell to all endpoints except these; a cell cannot have both --only and --except
    #[arg(long, value_name = "CELL=ENDPOINTS", value_parser = parse_narrowing)]
    pub except: Vec<Narrowing>,
}

/// Subcommands of `access-group`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum GroupVerb {
    /// Create a custom access group
    #[command(
        after_help = "Example:\n  bailiwick --dev access-group create 'Kiosk' --grant Customer=R --grant 'Points=RW' --grant 'Store:config=R'\n  bailiwick --dev access-group create 'Till search' --grant Customer=R --only 'Customer:Data=GET /v2/customers/{id},POST /v2/customers/search'"
    )]
    Create {
        /// Access group name, from which the ID is derived
        name: String,
        /// Description
        #[arg(long, default_value = "", hide_default_value = true)]
        description: String,
        /// Grant access in one cell of the matrix: `RESOURCE[:data|:config]=R|W|RW` (repeatable)
        #[arg(long = "grant", value_name = "CELL", value_parser = parse_grant)]
        grants: Vec<Grant>,
        /// Narrowed cells.
        #[command(flatten)]
        narrowings: Narrowings,
    },
    /// List access groups
    #[command(after_help = "Example:\n  bailiwick --dev access-group list --active")]
    List {
        /// The filter and the row limit.
        #[command(flatten)]
        listing: CatalogueListing,
        /// Show only active groups
        #[arg(long, conflicts_with = "inactive")]
        active: bool,
        /// Show only inactive groups
        #[arg(long)]
        inactive: bool,
    },
    /// Show an access group and its matrix
    #[command(after_help = "Example:\n  bailiwick --dev access-group show POS")]
    Show {
        /// Access group ID or name
        group: String,
    },
    /// Edit a custom access group; the change applies to every store that uses it
    #[command(
        after_help = "Example:\n  bailiwick --dev access-group edit Kiosk --grant Points=R --grant Customer=none --dry-run\n  bailiwick --dev access-group edit Kiosk --except 'Points=DELETE /v2/points/{id}' --widen Customer"
    )]
    Edit {
        /// Access group ID or name
        group: String,
        /// New name
        #[arg(long)]
        name: Option<String>,
        /// New description
        #[arg(long)]
        description: Option<String>,
        /// Set one cell of the matrix: `RESOURCE[:data|:config]=R|W|RW|none` (repeatable)
        #[arg(long = "grant", value_name = "CELL", value_parser = parse_grant)]
        grants: Vec<Grant>,
        /// Narrowed cells.
        #[command(flatten)]
        narrowings: Narrowings,
        /// Remove a cell's narrowing: `RESOURCE[:data|:config]` (repeatable)
        #[arg(long, value_name = "CELL", value_parser = parse_cell)]
        widen: Vec<MatrixCell>,
    },
    /// Copy a custom access group and its endpoints to another organisation or cluster
    #[command(after_help = "\
Examples:
  bailiwick --dev access-group copy Kiosk --to-org outlet --dry-run
  bailiwick --profile staging access-group copy Kiosk --to-profile production")]
    Copy(super::CopyArgs),
    /// Deactivate a custom access group that no store or application uses
    #[command(
        after_help = "Example:\n  bailiwick --dev access-group suspend Kiosk --reason 'season is over'"
    )]
    Suspend {
        /// Access group ID or name
        group: String,
    },
    /// Reactivate an access group
    #[command(after_help = "Example:\n  bailiwick --dev access-group resume Kiosk")]
    Resume {
        /// Access group ID or name
        group: String,
    },
    /// Count the stores of each zone by access group, and mark those that differ from their zone
    #[command(after_help = "Example:\n  bailiwick --dev access-group zones")]
    Zones,
    /// Export the stores that use an access group as CSV, showing whether it is allocated or
    /// inherited
    #[command(
        after_help = "Example:\n  bailiwick --dev access-group stores POS --out pos-stores.csv"
    )]
    Stores {
        /// Access group ID or name
        group: String,
        /// Output file [default: standard output]
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
    },
    /// End a store's break-glass access, which restores its previous allocation (requires --reason)
    #[command(
        after_help = "Example:\n  bailiwick --dev access-group end-break-glass north-7 --reason 'repaired'"
    )]
    EndBreakGlass {
        /// Store code
        store: String,
    },
    /// Manage the default access group, which stores without an allocation inherit
    #[command(subcommand, arg_required_else_help = true)]
    Default(DefaultVerb),
    /// List, enforce or drop the trials that `store allocate --observe` starts
    #[command(subcommand, arg_required_else_help = true)]
    Trial(TrialVerb),
    /// Allocate an access group to stores temporarily, then revert automatically (requires
    /// --reason)
    #[command(
        after_help = "Example:\n  bailiwick --dev access-group break-glass north-7 --group Admin --for 2h --reason 'till software is being replaced'"
    )]
    BreakGlass(BreakGlass),
    /// Suggest the smallest access group that permits the recorded calls of some stores and
    /// applications (by default, of all), or the calls in a log
    #[command(after_help = "\
Columns (* = required):  method* path* count

Examples:
  bailiwick --dev access-group suggest --group POS --narrow
  bailiwick --dev access-group suggest --where zone:north --since 7d --name 'North lean' --create --dry-run
  bailiwick --dev access-group suggest --log calls.csv --map path=request_path --narrow
  bailiwick --dev access-group suggest --log calls.csv --name Kiosk --create --dry-run")]
    Suggest(Suggest),
}

/// The filter and the row limit of a list that has built-in objects.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct CatalogueListing {
    /// The filter and the row limit.
    #[command(flatten)]
    pub listing: Listing,
    /// Include the built-in objects that the organisation does not use, as TEXT and --json do
    #[arg(long)]
    pub built_in: bool,
}
