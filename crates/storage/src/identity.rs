//! The file `identity`, which names the owner of a data directory and is read before anything else.
//! The directory of another node or cluster is refused. Node IDs are never reused, so a wiped node
//! rejoins under a new one.

use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::codec::{frame, strict};
use crate::disk;
use crate::fault::{Fault, FaultKind};

/// The file's name in a data directory.
pub(crate) const FILE: &str = "identity";
/// The format of data directories that this build writes, and the newest that it reads.
pub const FORMAT_VERSION: u32 = 1;

const VERSION: u16 = 1;

/// The expected owner of a data directory.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct IdentityExpectation {
    /// The cluster's ID.
    pub cluster: String,
    /// The node's ID.
    pub node: u64,
}

/// The owner of a data directory.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Identity {
    /// The cluster's ID.
    pub cluster: String,
    /// The node's ID.
    pub node: u64,
    /// The incarnation in which the directory was created, which is always 1. The cluster's current
    /// incarnation is in the state, and increases when a backup is restored.
    pub incarnation: u64,
    /// The format version of the directory.
    pub format: u32,
}

impl Identity {
    /// The identity of a new data directory.
    pub fn new(expected: &IdentityExpectation) -> Self {
        Self {
            cluster: expected.cluster.clone(),
            node: expected.node,
            incarnation: 1,
            format: FORMAT_VERSION,
        }
    }

    /// Reads a directory's identity. Returns `None` if the file does not exist.
    pub fn read(directory: &Path) -> Result<Option<Self>, Fault> {
        let path = directory.join(FILE);
        let Some(bytes) = disk::read_if_exists(&path)? else { return Ok(None) };
        Self::decode(&path.display().to_string(), &bytes).map(Some)
    }

    /// Writes the identity file atomically and durably.
    pub fn write(&self, directory: &Path) -> Result<(), Fault> {
        disk::write_atomically(&directory.join(FILE), &self.encode())
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        frame::wrap(VERSION, &strict::to_named(self))
    }

    pub(crate) fn decode(place: &str, bytes: &[u8]) -> Result<Self, Fault> {
        let (_version, payload) = frame::unwrap(place, VERSION, bytes)?;
        let found: Self = strict::from_slice(place, payload)?;
        if found.format > FORMAT_VERSION {
            let cause =
                format_args!("unsupported format {} (supported: {FORMAT_VERSION})", found.format)
                    .to_string();
            return Err(Fault::new(FaultKind::Newer, place, cause));
        }
        Ok(found)
    }

    /// Refuses a directory that belongs to another node or cluster.
    pub fn check(&self, directory: &Path, expected: &IdentityExpectation) -> Result<(), Fault> {
        if self.cluster == expected.cluster && self.node == expected.node {
            return Ok(());
        }
        Err(Fault::new(
            FaultKind::WrongOwner,
            directory.join(FILE).display().to_string(),
            format_args!(
                "this data directory belongs to node {} of cluster `{}`, not to node {} of \
                 cluster `{}`",
                self.node, self.cluster, expected.node, expected.cluster
            ),
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn expected(cluster: &str, node: u64) -> IdentityExpectation {
        IdentityExpectation { cluster: cluster.into(), node }
    }

    #[test]
    fn a_strangers_disk_is_refused_by_name() {
        let directory = tempfile::tempdir().unwrap();
        assert_eq!(Identity::read(directory.path()), Ok(None));
        Identity::new(&expected("c1", 2)).write(directory.path()).unwrap();
        let found = Identity::read(directory.path()).unwrap().unwrap();
        assert_eq!(found.check(directory.path(), &expected("c1", 2)), Ok(()));
        for stranger in [expected("c1", 3), expected("c2", 2)] {
            let fault = found.check(directory.path(), &stranger).unwrap_err();
            assert_eq!(fault.kind, FaultKind::WrongOwner);
            assert!(fault.cause.contains("node 2 of cluster `c1`"), "{fault}");
        }
    }

    #[test]
    fn every_flipped_bit_is_refused() {
        let bytes = Identity::new(&expected("c1", 2)).encode();
        for at in 0..bytes.len() {
            for bit in 0..8 {
                let mut rotten = bytes.clone();
                rotten[at] ^= 1 << bit;
                assert!(Identity::decode("identity", &rotten).is_err(), "byte {at} bit {bit}");
            }
        }
    }
}
