//! The file `confirmation`, from which a restarted node learns how old its state is. A node works
//! without it.

use std::path::Path;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::codec::{frame, strict};
use crate::disk;
use crate::fault::Fault;

/// The file's name in a data directory.
const FILE: &str = "confirmation";
const VERSION: u16 = 1;

/// What a node knew about the age of its state at one moment.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Confirmation {
    /// The incarnation of the cluster that the state belongs to.
    pub incarnation: u64,
    /// The index of the last applied entry.
    pub applied: u64,
    /// How long before this moment the state was last known to be current. `None` if unknown.
    pub age: Option<Duration>,
    /// Whether another node had reported that this one is not a member.
    pub is_excluded: bool,
    /// The moment by the cluster's time, in milliseconds since the Unix epoch.
    pub cluster_time_ms: u64,
    /// The moment by the machine's wall clock, since the Unix epoch.
    pub wall: Duration,
    /// The moment as the time since the machine booted.
    pub since_boot: Duration,
    /// The kernel's ID of that boot, if it could be read.
    pub boot_id: Option<String>,
}

impl Confirmation {
    /// Reads the record of a data directory, if it has one.
    pub fn read(directory: &Path) -> Result<Option<Self>, Fault> {
        let file = directory.join(FILE);
        let place = file.display().to_string();
        disk::read_if_exists(&file)?
            .map(|bytes| strict::from_slice(&place, frame::unwrap(&place, VERSION, &bytes)?.1))
            .transpose()
    }

    /// Replaces the record atomically. Blocks until the disk has synced it.
    pub fn write(&self, directory: &Path) -> Result<(), Fault> {
        disk::write_atomically(
            &directory.join(FILE),
            &frame::wrap(VERSION, &strict::to_named(self)),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_is_read_back_and_a_damaged_one_is_an_error() {
        let directory = tempfile::tempdir().unwrap();
        assert_eq!(Confirmation::read(directory.path()).unwrap(), None);
        let record = Confirmation {
            incarnation: 1,
            applied: 7,
            age: Some(Duration::from_millis(40)),
            is_excluded: false,
            cluster_time_ms: 9_000,
            wall: Duration::from_secs(9),
            since_boot: Duration::from_secs(2),
            boot_id: Some("boot".to_owned()),
        };
        record.write(directory.path()).unwrap();
        assert_eq!(Confirmation::read(directory.path()).unwrap(), Some(record));

        let file = directory.path().join(FILE);
        let mut bytes = std::fs::read(&file).unwrap();
        *bytes.last_mut().unwrap() ^= 1;
        std::fs::write(&file, bytes).unwrap();
        assert!(Confirmation::read(directory.path()).is_err());
    }
}
