//! The list of followers.

use bailiwick_model::ids::Revision;
use bailiwick_model::report::fleet::FollowerRow;
use serde::{Deserialize, Serialize};

/// The followers by ID, and the nodes that did not reply.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FollowersReply {
    pub followers: Vec<FollowerRow>,
    pub silent: Vec<u64>,
    pub revision: Revision,
    /// The revoked followers whose copies may still be in use.
    #[serde(default)]
    pub revoked: Vec<FollowerRow>,
}

impl FollowersReply {
    /// Creates a reply without revoked followers.
    pub fn new(followers: Vec<FollowerRow>, silent: Vec<u64>, revision: Revision) -> Self {
        Self { followers, silent, revision, revoked: Vec::new() }
    }

    /// The valid followers, and then the revoked ones.
    pub fn all(&self) -> impl Iterator<Item = &FollowerRow> {
        self.followers.iter().chain(&self.revoked)
    }
}
