//! Arguments for user groups.

use bailiwick_policy::object::Audience;
use clap::{Args, Subcommand};

use super::Listing;
use super::PlaceName;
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
    /// Show a user group with its rules, access controls, permission sets and members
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
        after_help = "Example:\n  bailiwick --dev user-group transfer 'Service desk' Returns --dry-run"
    )]
    Transfer(Transfer),
    /// Remove a user group
    #[command(
        after_help = "Example:\n  bailiwick --dev user-group remove 'Service desk' --force --dry-run"
    )]
    Remove {
        /// User group ID or name
        group: String,
        /// Remove the group even if it has members or rules; its rules are removed with it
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
    /// Manage the user groups that the admins in a user group may assign without holding them
    #[command(subcommand, arg_required_else_help = true)]
    MayAssign(MayAssignVerb),
}

/// Subcommands of `user-group controls`. Without a place, an access control applies to the whole
/// organisation.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum ControlsVerb {
    /// Replace a user group's access controls
    #[command(
        after_help = "Example:\n  bailiwick --dev user-group controls set 'Service desk' 'Warranty desk' --dry-run"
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
        after_help = "Example:\n  bailiwick --dev user-group sets set 'Service desk' 'Membercare Explore' --place org --dry-run"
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
    /// Replace a user group's members, and keep those that were added with --place
    #[command(
        after_help = "Example:\n  bailiwick --dev user-group members set 'Service desk' bob cleo --dry-run"
    )]
    Set(Bundles),
    /// Add users to a user group, at their own places or at the given ones
    #[command(after_help = "\
To lend a user to another store, use --place, which grants only this group there. With --widen-to,
all of the user's other groups and permission sets apply there too.

Examples:
  bailiwick --dev user-group members add 'Service desk' bob --until 7d
  bailiwick --dev user-group members add 'Service desk' bob --place store:north-7 --until 7d")]
    Add(MembersAddition),
    /// Remove users from a user group, at all places or at the given ones
    #[command(after_help = "\
Examples:
  bailiwick --dev user-group members remove 'Service desk' bob --place store:north-7
  bailiwick --dev user-group members remove 'Service desk' bob")]
    Remove(MembersRemoval),
    /// Show a user group with its members
    #[command(after_help = "Example:\n  bailiwick --dev user-group members list 'Service desk'")]
    List {
        /// User group ID or name
        group: String,
    },
}

/// Arguments of `user-group members add`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct MembersAddition {
    #[command(flatten)]
    pub addition: BundlesAddition,
    /// Place at which the membership applies, regardless of the user's own places: a code, org, zone:CODE,
    /// concept:CODE or store:CODE (repeatable)
    #[arg(
        long = "place",
        value_name = "PLACE",
        value_delimiter = ',',
        conflicts_with = "widen_to"
    )]
    pub places: Vec<PlaceName>,
}

/// Arguments of `user-group members remove`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct MembersRemoval {
    #[command(flatten)]
    pub assignment: Bundles,
    /// End only the membership that was added with this --place (repeatable)
    #[arg(long = "place", value_name = "PLACE", value_delimiter = ',', conflicts_with_all = ["from", "until"])]
    pub places: Vec<PlaceName>,
}

/// Subcommands of `user-group may-assign`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum MayAssignVerb {
    /// Replace the user groups that a group's admins may assign
    #[command(
        after_help = "Example:\n  bailiwick --dev user-group may-assign set Managers Cashiers 'Service desk' --dry-run"
    )]
    Set(AssignableGroups),
    /// Let a group's admins assign other user groups to the users whom they manage, within the
    /// places and the period of their own membership
    #[command(
        after_help = "Example:\n  bailiwick --dev user-group may-assign add Managers Cashiers"
    )]
    Add(AssignableGroups),
    /// Stop a group's admins from assigning user groups; existing memberships stay
    #[command(
        after_help = "Example:\n  bailiwick --dev user-group may-assign remove Managers Cashiers"
    )]
    Remove(AssignableGroups),
    /// List the user groups that each group's admins may assign
    #[command(after_help = "Example:\n  bailiwick --dev user-group may-assign list")]
    List {
        /// List only this user group, by ID or name
        group: Option<String>,
    },
}

/// A user group, and groups that its admins may assign.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct AssignableGroups {
    /// User group of the admins, by ID or name
    pub group: String,
    /// User groups that they may assign, by ID or name
    #[arg(value_name = "ASSIGNABLE")]
    pub targets: Vec<String>,
}

impl From<Bundles> for MembersRemoval {
    fn from(assignment: Bundles) -> Self {
        Self { assignment, places: Vec::new() }
    }
}
