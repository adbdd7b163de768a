//! Arguments for users and their assignments.

use std::path::PathBuf;
use std::time::Duration;

use bailiwick_policy::object::{Audience, UserType};
use bailiwick_policy::selector::UserSelector;
use clap::{Args, Subcommand};

use super::PlaceName;
use super::assign::{Bundles, BundlesAddition, Placed, SetsAddition};
use super::{Listing, Smtp, When};
use crate::parse::{parse_audience, parse_lifetime, parse_switch, parse_user_type};

/// The optional fields of a user. An empty string clears a field.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
#[command(next_help_heading = "User fields (an empty string clears a field)")]
pub struct UserFields {
    /// Email, unique in the organisation
    #[arg(long, value_name = "EMAIL")]
    pub email: Option<String>,
    /// Place to which the user's access is limited: a code, org, zone:CODE, concept:CODE or store:CODE
    /// (repeatable); naming a temporary place makes it permanent
    #[arg(
        long = "place",
        value_name = "PLACE",
        value_delimiter = ',',
        conflicts_with = "no_place"
    )]
    pub places: Vec<PlaceName>,
    /// Give the user no places, so that they cannot act anywhere
    #[arg(long)]
    pub no_place: bool,
    /// Job title, and the kind of place at which the user can have assignments:
    /// NAME:org|zone|concept|store
    #[arg(long, value_name = "NAME:LEVEL")]
    pub designation: Option<String>,
    /// Title
    #[arg(long)]
    pub title: Option<String>,
    /// First name
    #[arg(long, value_name = "NAME")]
    pub first: Option<String>,
    /// Middle name
    #[arg(long, value_name = "NAME")]
    pub middle: Option<String>,
    /// Last name
    #[arg(long, value_name = "NAME")]
    pub last: Option<String>,
    /// Mobile phone number
    #[arg(long, value_name = "NUMBER")]
    pub mobile: Option<String>,
    /// The user's ID in another system, such as an identity provider; AuthZEN requests can name the
    /// user by it
    #[arg(long, value_name = "ID")]
    pub external_id: Option<String>,
    /// Mark the user as automation, which can propose changes but cannot approve or decline them
    #[arg(long, value_name = "ON|OFF", value_parser = parse_switch, num_args = 0..=1, require_equals = true, default_missing_value = "on")]
    pub service_account: Option<bool>,
}

const USER_LIST_HELP: &str = "\
A selector has terms, separated by spaces, that must all match:
  place:CODE     one of the user's places lies there; also store:, zone: and concept:
  set:NAME       the user has the permission set, by name or ID; also group: and role:
  inactive:*     the user has a permission set outside their own places
  KEY:A,B*       id, name, email, type or status is A, or starts with B
  !TERM          the term does not match
  TEXT           the ID, name, email, a place or a permission set contains it, or it is
                 the external ID

Examples:
  bailiwick --dev user list hale
  bailiwick --dev user list --where 'zone:north set:\"MemberCare Create\"'";

/// Subcommands of `user`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum UserVerb {
    /// Create a user
    #[command(
        after_help = "Examples:\n  bailiwick --dev user create bob --name 'Bob Hale' --email bob@harbour.example --place zone:north\n  bailiwick --dev user create deploy --type admin --place org --service-account\n  bailiwick --dev user create cleo --like bob\n  bailiwick --dev user create zoe --name 'Zoe Lin' --place store:north-7 --group Cashiers --until 90d"
    )]
    Create {
        /// User ID
        id: String,
        /// Display name [default: the ID]
        #[arg(long)]
        name: Option<String>,
        /// User type: standard, admin or owner [default: standard]
        #[arg(long = "type", value_name = "TYPE", value_parser = parse_user_type)]
        user_type: Option<UserType>,
        /// Audience: employee or customer; cannot be changed later [default: employee]
        #[arg(long, value_name = "AUDIENCE", value_parser = parse_audience)]
        audience: Option<Audience>,
        /// Copy this user's permission sets, groups and roles, and their places unless --place is
        /// given
        #[arg(long, value_name = "USER")]
        like: Option<String>,
        /// The optional fields.
        #[command(flatten)]
        fields: Box<UserFields>,
        /// What the user gets in the same change.
        #[command(flatten)]
        job: Box<Job>,
    },
    /// List users
    #[command(after_help = USER_LIST_HELP)]
    List {
        /// The text and the row limit.
        #[command(flatten)]
        listing: Listing,
        /// Filter by a selector, such as `zone:north !status:suspended`
        #[arg(long = "where", value_name = "SELECTOR")]
        selector: Option<UserSelector>,
        /// Show only the users with an own place within this one: a code, zone:CODE or concept:CODE
        #[arg(long, alias = "store", value_name = "PLACE", conflicts_with = "selector")]
        place: Option<PlaceName>,
    },
    /// Show a user with their groups, permission sets and roles
    #[command(after_help = "Example:\n  bailiwick --dev user show bob")]
    Show {
        /// User, by ID, external ID or email address
        id: String,
    },
    /// Edit a user
    #[command(
        after_help = "Examples:\n  bailiwick --dev user edit bob --type admin --place zone:north,zone:east\n  bailiwick --dev user edit bob --external-id 00u4f2k9"
    )]
    Edit {
        /// User, by ID, external ID or email address
        id: String,
        /// New name
        #[arg(long)]
        name: Option<String>,
        /// User type: standard, admin or owner
        #[arg(long = "type", value_name = "TYPE", value_parser = parse_user_type)]
        user_type: Option<UserType>,
        /// The optional fields.
        #[command(flatten)]
        fields: Box<UserFields>,
    },
    /// Move users to another place, with the permission sets that they have there
    #[command(
        after_help = "Examples:\n  bailiwick --dev user move bob --to zone:east\n  bailiwick --dev user move bob --from-place zone:north --to zone:east --when 'next monday'"
    )]
    Move {
        /// Users, by ID, external ID or email address
        #[arg(required = true, value_name = "ID", value_delimiter = ',')]
        ids: Vec<String>,
        /// The place that the users leave [default: the only place of the first user]
        #[arg(long, value_name = "PLACE")]
        from_place: Option<PlaceName>,
        /// Their new place
        #[arg(long = "to", alias = "to-place", value_name = "PLACE")]
        to_place: PlaceName,
    },
    /// Remove a user and their assignments; this cannot be undone, and the ID cannot be reused
    #[command(after_help = "Example:\n  bailiwick --dev user remove bob --dry-run")]
    Remove {
        /// User, by ID, external ID or email address
        id: String,
        /// Ignored rather than refused, so that no offboarding script fails over it
        #[arg(long, hide = true)]
        force: bool,
    },
    /// Erase a suspended or removed user's personal data from the state, the audit log and later
    /// backups; this cannot be undone
    #[command(
        after_help = "Examples:\n  bailiwick --dev user erase bob --dry-run\n  bailiwick --dev user erase bob --reason 'Request HR-2291'"
    )]
    Erase {
        /// User, by ID, external ID or email address
        id: String,
    },
    /// Let a removed or erased person become a user again, under a new ID
    ///
    /// Until then, imports and syncs skip their rows, and no user can get their email address or
    /// external ID.
    #[command(after_help = "Example:\n  bailiwick --dev user readmit bob@harbour.example")]
    Readmit {
        /// The ID, email address or external ID that the user had
        #[arg(value_name = "NAME")]
        identifier: String,
    },
    /// Manage a user's permission sets and the places at which they apply
    #[command(subcommand, arg_required_else_help = true)]
    Sets(SetsVerb),
    /// Manage a user's internal roles
    #[command(subcommand, arg_required_else_help = true)]
    Roles(RolesVerb),
    /// List a user's scopes, with the user group and access control that grant each one
    #[command(after_help = "Example:\n  bailiwick --dev user scopes bob")]
    Scopes {
        /// User, by ID, external ID or email address
        id: String,
    },
    /// Create a one-time code with which a user signs in using `login`; the code is printed once
    /// and is not stored
    #[command(after_help = "Example:\n  bailiwick --dev user invite bob --ttl 3d")]
    Invite {
        /// User, by ID, external ID or email address
        id: String,
        /// Time until the code expires, such as 2h or 7d
        #[arg(long = "ttl", alias = "lasts", value_name = "DURATION", default_value = "7d", value_parser = parse_lifetime)]
        lasts: Duration,
        /// Write the code to this file (mode 0600) instead of printing it
        #[arg(long, value_name = "FILE")]
        code_out: Option<PathBuf>,
        /// Mail the code to the user's email address instead of printing it
        #[arg(long, conflicts_with = "code_out")]
        send: bool,
        /// The mail server.
        #[command(flatten)]
        smtp: Smtp,
    },
    /// Suspend a user; a suspended user is denied all access and cannot authenticate
    ///
    /// An admin can suspend the users whom they manage. Only an owner can resume a user.
    #[command(after_help = "Example:\n  bailiwick --dev user suspend bob --reason 'left'")]
    Suspend {
        /// User, by ID, external ID or email address
        id: String,
    },
    /// Resume a suspended user; only an owner can do this
    #[command(after_help = "Example:\n  bailiwick --dev user resume bob")]
    Resume {
        /// User, by ID, external ID or email address
        id: String,
    },
}

/// Subcommands of `user sets`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum SetsVerb {
    /// Replace a user's permission sets
    #[command(
        after_help = "Example:\n  bailiwick --dev user sets set bob 'Membercare Explore' --place zone:north --dry-run"
    )]
    Set(Placed),
    /// Assign permission sets to a user at the given places
    #[command(
        after_help = "Example:\n  bailiwick --dev user sets add bob 'MemberCare Create' --place store:north-7 --until 2026-12-31\n  bailiwick --dev user sets add kit 'MemberCare Authorise' --place store:north-7,store:north-8 --until 90d --widen-places"
    )]
    Add(SetsAddition),
    /// Remove permission sets from a user at the given places, or everywhere if --place is omitted
    #[command(after_help = "Example:\n  bailiwick --dev user sets remove bob 'MemberCare Create'")]
    Remove(Placed),
}

/// Subcommands of `user roles`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum RolesVerb {
    /// Replace a user's roles
    #[command(after_help = "Example:\n  bailiwick --dev user roles set bob 'CS Agent' --dry-run")]
    Set(Bundles),
    /// Assign roles to a user
    #[command(after_help = "Example:\n  bailiwick --dev user roles add bob 'CS Agent' --until 30d")]
    Add(BundlesAddition),
    /// Remove roles from a user
    #[command(after_help = "Example:\n  bailiwick --dev user roles remove bob 'CS Agent'")]
    Remove(Bundles),
}

/// The assignments of a new user.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
#[command(next_help_heading = "Assignments")]
pub struct Job {
    /// Add the user to this user group, at their own places (repeatable)
    #[arg(long = "group", alias = "user-group", value_name = "GROUP", value_delimiter = ',')]
    pub groups: Vec<String>,
    /// Assign this permission set, at the user's own places (repeatable)
    #[arg(long = "set", value_name = "SET")]
    pub sets: Vec<String>,
    /// The period.
    #[command(flatten)]
    pub when: When,
}
