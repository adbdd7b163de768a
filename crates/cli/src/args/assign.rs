//! Arguments for assignments: what is assigned, at which places, and for which period.

use clap::{Args, ValueEnum};

use super::PlaceName;
use crate::time::{TimeSpec, parse_ahead, parse_until};

/// The places at which an assignment applies.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct Places {
    /// Place at which the assignment applies, including its descendants: a code, org, zone:CODE,
    /// concept:CODE or store:CODE (repeatable)
    #[arg(long = "place", value_name = "PLACE", value_delimiter = ',')]
    pub places: Vec<PlaceName>,
}

/// The period during which an assignment is in effect.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct When {
    /// Start of the assignment: a day (2027-03-26, 'next monday'), a day with a time, or a
    /// duration from now (8h, 7d), optionally with a time zone [default zone: that of the stores
    /// concerned]
    #[arg(long, value_name = "TIME", value_parser = parse_ahead)]
    pub from: Option<TimeSpec>,
    /// Expiry of the assignment, in the same formats as --from; a date includes that whole day,
    /// and `never` removes an existing expiry
    #[arg(long, value_name = "TIME", value_parser = parse_until)]
    pub until: Option<TimeSpec>,
}

/// An assignment of roles or members, which has no places.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Bundles {
    /// User, application or user group to change; several users are separated by commas
    #[arg(value_name = "ID")]
    pub holder: String,
    /// Roles or members, by ID or name
    #[arg(value_name = "NAME")]
    pub bundles: Vec<String>,
    /// The period.
    #[command(flatten)]
    pub when: When,
}

/// An assignment of permission sets or access controls, at places.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Placed {
    /// User or user group to change; several users are separated by commas
    #[arg(value_name = "ID")]
    pub holder: String,
    /// Permission sets or access controls, by ID or name
    #[arg(value_name = "NAME")]
    pub bundles: Vec<String>,
    /// The places.
    #[command(flatten)]
    pub places: Places,
    /// The period.
    #[command(flatten)]
    pub when: When,
}

/// The arguments that add permission sets to a user.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct SetsAddition {
    #[command(flatten)]
    pub assignment: Placed,
    /// Also add the places to the user's own, for as long as the assignment lasts
    #[arg(long, value_name = "WHEN", value_enum, num_args = 0..=1, require_equals = true, default_missing_value = "always")]
    pub widen_places: Option<WidenWhen>,
}

/// The value of `--widen-places`.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub enum WidenWhen {
    /// Add every place that the user's own don't cover (the default for the flag)
    Always,
    /// Do so only if the assignment would have no effect at one of its places
    Auto,
    /// Leave the user's places unchanged
    Never,
}

/// The arguments that add roles to a user, or users to a user group.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct BundlesAddition {
    #[command(flatten)]
    pub assignment: Bundles,
    /// Place to add to the user's own, for as long as the assignment lasts: a code, org, zone:CODE,
    /// concept:CODE or store:CODE (repeatable)
    #[arg(long, value_name = "PLACE", value_delimiter = ',')]
    pub widen_to: Vec<PlaceName>,
}

/// The arguments that give the holders of one bundle another one instead.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Transfer {
    /// The one to take away, by ID or name
    pub from: String,
    /// The one to give instead, at the same places and for the same periods
    pub to: String,
    /// Transfer only this user (repeatable) [default: every holder]
    #[arg(long = "user", value_name = "ID", value_delimiter = ',')]
    pub users: Vec<String>,
}
