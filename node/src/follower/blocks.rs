//! The users whom a shop has blocked. The follower treats them as suspended.
//!
//! A block is an empty file in the data directory, so it cannot be torn, and the follower sees it
//! whoever owns it. Its name holds a hash of the user's ID, because it can outlast an erasure.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::Path;

use bailiwick_policy::object::User;
use bailiwick_policy::state::State;
use sha2::{Digest, Sha256};

const PREFIX: &str = "bailiwick-block-";

/// The file names of the blocks.
#[derive(PartialEq, Eq, Default)]
pub struct Blocks(BTreeSet<String>);

impl Blocks {
    pub fn read(data: &Path) -> io::Result<Self> {
        let mut names = BTreeSet::new();
        for entry in fs::read_dir(data)? {
            let name = entry?.file_name().to_string_lossy().into_owned();
            if name.starts_with(PREFIX) {
                names.insert(name);
            }
        }
        Ok(Self(names))
    }

    /// Blocks a user durably. An interrupted call may or may not have blocked them, and can be
    /// repeated.
    pub fn add(data: &Path, user: &str) -> io::Result<()> {
        let file = data.join(file_name(user));
        if !file.exists() {
            File::create_new(file)?.sync_all()?;
        }
        File::open(data)?.sync_all()
    }

    /// Removes a block. A power loss before this returns can bring it back, which only denies more.
    pub fn remove(data: &Path, user: &str) -> io::Result<()> {
        fs::remove_file(data.join(file_name(user)))?;
        File::open(data)?.sync_all()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn contains(&self, user: &str) -> bool {
        self.0.contains(&file_name(user))
    }

    /// The blocked users that a copy has, ordered by ID.
    pub fn users<'a>(&self, copy: &'a State) -> Vec<&'a User> {
        if self.is_empty() {
            return Vec::new();
        }

        let all = copy.orgs.values().flat_map(|org| org.users.values());
        all.map(|user| &**user).filter(|user| self.contains(user.id.as_str())).collect()
    }
}

fn file_name(user: &str) -> String {
    format!("{PREFIX}{}", hex::encode(Sha256::digest(user)))
}
