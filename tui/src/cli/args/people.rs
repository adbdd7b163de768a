//! Arguments for user groups.

use bailiwick_policy::object::Audience;
use clap::Subcommand;

use super::Listing;
use super::assign::{Bundles, BundlesAddition, Placed, Transfer};
use crate::parse::parse_audience;

/// Subcommands of `user-group`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum UserGroupVerb {
    /// Create a user group
    #[command(
        after_help = "Example:\n  bailiwick --dev user-group create 'Service desk' --description 'warranties and returns'"
    )]
    Create {
        /// User group name, from which the ID is derived
        name: String,
        /// Description
        #[arg(long, default_value = "", hide_default_value = true)]
        description: String,
        /// Audience: employee or customer [default: employee]
        #[arg(long, value_name = "AUDIENCE", value_parser = parse_audience)]
        audience: Option<Audience>,
    },
    /// List user groups
    #[command(after_help = "Example:\n  bailiwick --dev user-group list desk")]
    List(Listing),
    /// Show a user group with its access controls, permission sets and members
    #[command(after_help = "Example:\n  bailiwick --dev user-group show 'Service desk'")]
    Show {
        /// User group ID or name
        group: String,
    },
    /// Edit the name or description of a user group
    #[command(
        after_help = "Example:\n  bailiwick --dev user-group edit 'Service desk' --name 'Service'"
    )]
    Edit {
        /// User group ID or name
        group: String,
        /// New name
        #[arg(long)]
        name: Option<String>,
        /// New description
        #[arg(long)]
        description: Option<String>,
    },
    /// Move the members of a user group to another one, in one change
    #[command(
        after_help = "Example:\n  bailiwick --dev preview user-group transfer 'Service desk' Returns"
    )]
    Transfer(Transfer),
    /// Remove a user group
    #[command(
        after_help = "Example:\n  bailiwick --dev preview user-group remove 'Service desk' --force"
    )]
    Remove {
        /// User group ID or name
        group: String,
        /// Remove the group even if it has members
        #[arg(long)]
        force: bool,
    },
    /// Manage a user group's access controls
    #[command(subcommand, arg_required_else_help = true)]
    Controls(ControlsVerb),
    /// Manage the permission sets that a user group gives to its members
    #[command(subcommand, arg_required_else_help = true)]
    Sets(GroupSetsVerb),
    /// Manage a user group's members
    #[command(subcommand, arg_required_else_help = true)]
    Members(MembersVerb),
}

/// Subcommands of `user-group controls`. Without a place, an access control applies to the whole
/// organisation.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum ControlsVerb {
    /// Replace a user group's access controls
    #[command(
        after_help = "Example:\n  bailiwick --dev preview user-group controls set 'Service desk' 'Warranty desk'"
    )]
    Set(Placed),
    /// Assign access controls to a user group; without --place, they apply to the whole
    /// organisation
    #[command(
        after_help = "Example:\n  bailiwick --dev user-group controls add 'Service desk' 'Warranty desk' --place zone:north --until 30d"
    )]
    Add(Placed),
    /// Remove access controls from a user group
    #[command(
        after_help = "Example:\n  bailiwick --dev user-group controls remove 'Service desk' 'Warranty desk'"
    )]
    Remove(Placed),
}

/// Subcommands of `user-group sets`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum GroupSetsVerb {
    /// Replace a user group's permission sets
    #[command(
        after_help = "Example:\n  bailiwick --dev preview user-group sets set 'Service desk' 'Membercare Explore' --place org"
    )]
    Set(Placed),
    /// Assign permission sets to a user group at the given places; each member has them within
    /// their own places
    #[command(
        after_help = "Example:\n  bailiwick --dev user-group sets add 'Service desk' 'MemberCare Create' --place zone:north"
    )]
    Add(Placed),
    /// Remove permission sets from a user group at the given places, or everywhere if --place is
    /// omitted
    #[command(
        after_help = "Example:\n  bailiwick --dev user-group sets remove 'Service desk' 'MemberCare Create'"
    )]
    Remove(Placed),
}

/// Subcommands of `user-group members`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum MembersVerb {
    /// Replace a user group's members
    #[command(
        after_help = "Example:\n  bailiwick --dev preview user-group members set 'Service desk' bob cleo"
    )]
    Set(Bundles),
    /// Add users to a user group
    #[command(
        after_help = "Example:\n  bailiwick --dev user-group members add 'Service desk' bob --until 7d"
    )]
    Add(BundlesAddition),
    /// Remove users from a user group
    #[command(
        after_help = "Example:\n  bailiwick --dev user-group members remove 'Service desk' bob"
    )]
    Remove(Bundles),
}
