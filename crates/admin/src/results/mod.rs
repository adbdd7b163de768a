//! The results of management operations. Their `Serialize` form is the JSON that `bailiwick --json`
//! prints, so field names are part of the release contract: add fields, never rename or remove one.
//!
//! Fields marked `#[serde(skip)]` carry context that only the text form shows.

pub mod access;
pub mod actions;
pub mod attachments;
pub mod audit;
pub mod calls;
pub mod change;
pub mod cluster;
pub mod decision;
pub mod denies;
pub mod directories;
pub mod error;
pub mod exclusions;
pub mod followers;
pub mod holders;
pub mod item;
pub mod lint;
pub mod matrix;
pub mod memberships;
pub mod object;
pub mod overview;
pub mod people;
pub mod records;
pub mod reviews;
pub mod rules;
pub mod schedules;
pub mod schema;
pub mod suggest;
pub mod tenures;
pub mod time;
pub mod trials;
pub mod usage;
pub mod zone_groups;
