//! The subcommands for scopes, users and applications: makes their commands, and prints tables and single objects. Each file
//! has one kind of object, or two that belong together. Shared code is in `bundle` and here.

pub mod applications;
pub mod bundle;
pub mod groups;
pub mod issuers;
pub mod platform;
pub mod roles;
pub mod scopes;
pub mod sets;
pub mod users;

use std::fmt::Display;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use bailiwick_policy::command::{Assign, Verb};
use bailiwick_policy::name::Name;
use bailiwick_policy::place::{Bounds, Place};

use super::build::{self, text_field};
use super::exit::CliError;

/// Assignments of bundles, all at the same places and times.
fn assigns(bundles: &[String], places: &[Place], bounds: Bounds) -> Vec<Assign> {
    bundles
        .iter()
        .map(|text| Assign { bounds, ..Assign::new(text.trim()).at(places.to_vec()) })
        .collect()
}

/// Several values of one flag.
fn values<T: FromStr<Err: Display>>(flag: &str, texts: &[String]) -> Result<Vec<T>, CliError> {
    texts.iter().map(|text| build::value(flag, text.trim())).collect()
}

/// What to do with the members of a bundle, from the flags that set, add and remove. At most one of them is given.
fn done_with<T: FromStr<Err: Display>>(
    flags: [(&str, &Vec<String>); 3],
) -> Result<(Verb, Vec<T>), CliError> {
    let [set, add, drop] = flags;
    let verbs = [(Verb::Set, set), (Verb::Add, add), (Verb::Remove, drop)];
    match verbs.into_iter().find(|(_, (_, texts))| !texts.is_empty()) {
        Some((verb, (flag, texts))) => Ok((verb, values(flag, texts)?)),
        None => Ok((Verb::Add, Vec::new())),
    }
}

/// A new name, if one is given.
fn name(text: Option<&str>) -> Result<Option<Name>, CliError> {
    text.map(|text| build::value("--name", text)).transpose()
}

/// A new description, if one is given.
fn description(text: Option<&str>) -> Result<Option<Arc<str>>, CliError> {
    text.map(build::description).transpose()
}

/// A length of time in milliseconds.
pub fn ms(lasts: Duration) -> u64 {
    u64::try_from(lasts.as_millis()).unwrap_or(u64::MAX)
}

/// The error for a command line without any of these flags.
fn nothing(flags: &str) -> CliError {
    CliError::Usage(format!("nothing to change: give {flags}"))
}
