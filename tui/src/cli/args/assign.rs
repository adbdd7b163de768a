//! Arguments for assignments: whether to set, add or remove them, at which places they apply, and when they are in force.

use bailiwick_policy::place::Place;
use clap::Args;

use crate::parse::parse_place;
use crate::time::{Moment, parse_ahead, parse_until};

/// Where an assignment lies.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct Places {
    /// Where: org, zone:CODE, concept:CODE or store:CODE, and all below; may be repeated
    #[arg(long = "place", value_name = "PLACE", value_delimiter = ',', value_parser = parse_place)]
    pub places: Vec<Place>,
}

/// When an assignment is in force.
#[derive(Args, Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct When {
    /// In force from then on: a date (its start in UTC), a time as in RFC 3339, or how long from now (8h, 7d)
    #[arg(long, value_name = "TIME", value_parser = parse_ahead)]
    pub from: Option<Moment>,
    /// In force until then: written as `--from`, but a date includes that day
    #[arg(long, value_name = "TIME", value_parser = parse_until)]
    pub until: Option<Moment>,
}

/// Bundles of one holder, without places.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Bundles {
    /// Whose.
    #[arg(value_name = "ID")]
    pub holder: String,
    /// Which, by id or name.
    #[arg(value_name = "NAME")]
    pub bundles: Vec<String>,
    /// When.
    #[command(flatten)]
    pub when: When,
}

/// Bundles of one holder, at places.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Placed {
    /// Whose.
    #[arg(value_name = "ID")]
    pub holder: String,
    /// Which, by id or name.
    #[arg(value_name = "NAME")]
    pub bundles: Vec<String>,
    /// Where.
    #[command(flatten)]
    pub places: Places,
    /// When.
    #[command(flatten)]
    pub when: When,
}
