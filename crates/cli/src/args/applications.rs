//! Arguments for applications and their keys.

use std::path::PathBuf;
use std::time::Duration;

use bailiwick_policy::object::ApplicationType;
use clap::{Args, Subcommand};

use super::Listing;
use super::assign::Bundles;
use crate::parse::{parse_lifetime, parse_switch};

/// Options for a new key. The key is generated locally, and only its hash is sent to the cluster.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct KeyFlags {
    /// Time until the key expires, from 1d to 366d [default: no expiry for a first key, and the
    /// previous key's lifetime in a rotation]
    #[arg(long = "key-ttl", alias = "key-lasts", value_name = "DURATION", value_parser = parse_lifetime)]
    pub key_lasts: Option<Duration>,
    /// Key ID, unique in the cluster [default: derived from the application ID]
    #[arg(long, value_name = "ID")]
    pub key_id: Option<String>,
    /// Write the key to this file (mode 0600) instead of printing it
    #[arg(long, value_name = "FILE")]
    pub key_out: Option<PathBuf>,
}

/// Subcommands of `application`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum ApplicationVerb {
    /// Register an application; its key is printed once and is not stored
    #[command(
        after_help = "Example:\n  bailiwick --dev application create erp --name ERP --role exporter --key-ttl 90d"
    )]
    Create {
        /// Internal ID of the application
        id: String,
        /// Display name [default: the ID]
        #[arg(long)]
        name: Option<String>,
        /// Type: application or extension; cannot be changed later
        #[arg(long = "type", value_name = "TYPE", default_value = "application")]
        kind: ApplicationType,
        /// Role to assign instead of the default role (repeatable)
        #[arg(
            long = "role",
            value_name = "ROLE",
            value_delimiter = ',',
            conflicts_with = "no_roles"
        )]
        roles: Vec<String>,
        /// Assign no roles, not even the default role
        #[arg(long)]
        no_roles: bool,
        /// Scope to grant to the application's credential (repeatable)
        #[arg(long = "scope", value_name = "SCOPE", value_delimiter = ',')]
        scopes: Vec<String>,
        /// Access group of the application
        #[arg(long, value_name = "GROUP")]
        group: Option<String>,
        /// Origin of the application, as free text
        #[arg(long, value_name = "TEXT")]
        source: Option<String>,
        /// Mark the application as third-party
        #[arg(long)]
        external: bool,
        /// The application's ID in another system; AuthZEN requests can name the application by it
        #[arg(long, value_name = "ID")]
        external_id: Option<String>,
        /// Do not create a key; use `rotate-key` to create one later
        #[arg(long, conflicts_with_all = ["key_lasts", "key_id", "key_out"])]
        without_key: bool,
        /// Options for the first key.
        #[command(flatten)]
        key: KeyFlags,
    },
    /// List applications
    #[command(after_help = "Example:\n  bailiwick --dev application list")]
    List(Listing),
    /// Show an application and its roles
    #[command(after_help = "Example:\n  bailiwick --dev application show erp")]
    Show {
        /// Application ID
        id: String,
    },
    /// Edit an application; its type cannot be changed
    #[command(
        after_help = "Examples:\n  bailiwick --dev application edit erp --scope order.order_read --group ''\n  bailiwick --dev application edit erp --external-id erp-client"
    )]
    Edit {
        /// Application ID
        id: String,
        /// New name
        #[arg(long)]
        name: Option<String>,
        /// Access group of the application; an empty string means none
        #[arg(long, value_name = "GROUP")]
        group: Option<String>,
        /// Replace the scopes of the application's credential with these (repeatable)
        #[arg(
            long = "scope",
            value_name = "SCOPE",
            value_delimiter = ',',
            conflicts_with = "no_scopes"
        )]
        scopes: Vec<String>,
        /// Remove all scopes from the application's credential
        #[arg(long)]
        no_scopes: bool,
        /// Origin of the application; an empty string clears it
        #[arg(long, value_name = "TEXT")]
        source: Option<String>,
        /// Mark the application as third-party
        #[arg(long, value_name = "ON|OFF", value_parser = parse_switch, num_args = 0..=1, require_equals = true, default_missing_value = "on")]
        external: Option<bool>,
        /// The application's ID in another system; an empty string clears it
        #[arg(long, value_name = "ID")]
        external_id: Option<String>,
    },
    /// Remove an application and its keys; this cannot be undone, and the ID cannot be reused
    #[command(after_help = "Example:\n  bailiwick --dev application remove erp --dry-run")]
    Remove {
        /// Application ID
        id: String,
        /// Ignored, as in `user remove`
        #[arg(long, hide = true)]
        force: bool,
    },
    /// Manage an application's roles
    #[command(subcommand, arg_required_else_help = true)]
    Roles(ApplicationRoles),
    /// Create a new key, printed once, and revoke the older keys immediately or after --overlap;
    /// this cannot be undone
    #[command(
        after_help = "Example:\n  bailiwick --dev application rotate-key erp --overlap 2h --key-ttl 90d"
    )]
    RotateKey {
        /// Application ID
        id: String,
        /// Time for which the older keys remain valid, such as 30m, 2h or 7d
        #[arg(long, value_name = "DURATION", value_parser = parse_lifetime)]
        overlap: Option<Duration>,
        /// Options for the new key.
        #[command(flatten)]
        key: KeyFlags,
        /// Create a key that never expires, even if the previous key had an expiry
        #[arg(long = "key-no-expiry", alias = "key-for-ever", conflicts_with = "key_lasts")]
        key_for_ever: bool,
    },
    /// Suspend an application
    #[command(
        after_help = "Example:\n  bailiwick --dev application suspend erp --reason 'key leaked'"
    )]
    Suspend {
        /// Application ID
        id: String,
    },
    /// Resume an application
    #[command(after_help = "Example:\n  bailiwick --dev application resume erp")]
    Resume {
        /// Application ID
        id: String,
    },
}

/// Subcommands of `application roles`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum ApplicationRoles {
    /// Replace an application's roles; an application without roles is denied all access
    #[command(
        after_help = "Example:\n  bailiwick --dev application roles set erp exporter --dry-run"
    )]
    Set(Bundles),
    /// Assign roles to an application
    #[command(
        after_help = "Example:\n  bailiwick --dev application roles add erp exporter --until 30d"
    )]
    Add(Bundles),
    /// Remove roles from an application
    #[command(after_help = "Example:\n  bailiwick --dev application roles remove erp exporter")]
    Remove(Bundles),
}

/// Subcommands of `role endpoint-privilege`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum EndpointPrivilegeVerb {
    /// List all endpoint privileges
    #[command(after_help = "Example:\n  bailiwick --dev role endpoint-privilege list")]
    List,
    /// Always fails, because endpoint privileges are predefined
    #[command(
        after_help = "Example:\n  bailiwick --dev role endpoint-privilege create endpoint.ccadmin.getSites"
    )]
    Create {
        /// Endpoint privilege ID
        id: String,
    },
}
