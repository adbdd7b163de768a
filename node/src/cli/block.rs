//! `block` and `unblock`: edit the blocks in a follower's data directory, also while it runs.

use std::io;
use std::path::{Path, PathBuf};

use bailiwick_policy::decide::names;
use bailiwick_policy::decide::request::Subject;
use bailiwick_policy::state::State;

use crate::error::BoxError;
use crate::follower::{Blocks, applies_blocks, read_unverified};

#[derive(clap::Args)]
pub struct Options {
    /// Data directory of the follower
    #[arg(long, env = "BAILIWICK_DATA", value_name = "DIR")]
    data: PathBuf,
    /// User, by ID or external ID
    #[arg(value_name = "user:ID", value_parser = parse_user)]
    user: String,
}

pub fn block(Options { data, user }: &Options) -> Result<String, BoxError> {
    let copy = read_unverified(data)?;
    // A misspelt name must not look like a success.
    let id = find(&copy, user).ok_or_else(|| {
        format!("`user:{user}` names no single user in this follower's copy: check the ID")
    })?;

    // The block is on disk before success is reported. A running follower finds it at its next scan
    // of the directory, and a stopped one when it starts.
    Blocks::add(data, id).map_err(|error| describe_failure(data, &error))?;
    if !applies_blocks(data) {
        return Err("the block is saved, but the follower last started with a build that ignores \
                    blocks: restart it with this build"
            .into());
    }
    list(data, &copy)
}

pub fn unblock(Options { data, user }: &Options) -> Result<String, BoxError> {
    // The user may have left the copy, or the copy may have been deleted.
    let copy = read_unverified(data).unwrap_or_default();
    let id = find(&copy, user).unwrap_or(user);

    if !Blocks::read(data).map_err(|error| describe_failure(data, &error))?.contains(id) {
        return Err(format!("`user:{user}` has no block; {}", list(data, &copy)?).into());
    }
    Blocks::remove(data, id).map_err(|error| describe_failure(data, &error))?;
    list(data, &copy)
}

/// Finds a user by ID or external ID. An ID takes precedence, so that every user can be named.
fn find<'a>(copy: &'a State, name: &'a str) -> Option<&'a str> {
    let org = copy.orgs.values().next()?;
    if org.users.contains_key(name) {
        return Some(name);
    }

    let subject = names::unique(names::users(org, name).into_iter().flatten())?;
    if let Subject::User(id) = subject { Some(id) } else { None }
}

fn list(data: &Path, copy: &State) -> Result<String, BoxError> {
    let users = Blocks::read(data)?.users(copy);
    if users.is_empty() {
        return Ok("nobody in this follower's copy is blocked".to_owned());
    }

    let names: Vec<String> = users.iter().map(|user| format!("user:{}", user.id)).collect();
    Ok(format!("blocked at this follower: {}", names.join(", ")))
}

fn describe_failure(data: &Path, error: &io::Error) -> String {
    format!("cannot edit the blocks in {data:?}: {error}; check --data and its permissions")
}

fn parse_user(text: &str) -> Result<String, &'static str> {
    text.trim().strip_prefix("user:").map(str::to_owned).ok_or("expected user:ID")
}
