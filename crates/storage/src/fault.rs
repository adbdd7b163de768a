//! What is wrong with this disk, or with this code. A fault names the file or the key family, what
//! is wrong there, and what to do; nothing is repaired by guessing.
//!
//! A fault of the log or of the state stops the node: nobody knows then what is on the disk, so
//! nothing is tried again. Writing a snapshot is a chore: one that failed because of the device is
//! told, and tried again later.

use std::fmt;

/// What kind of wrong, which decides the remedy.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FaultKind {
    /// Bytes that were written are not the bytes that were read.
    Corrupt,
    /// Something that must be there is not.
    Missing,
    /// The directory belongs to another node or another cluster.
    Stranger,
    /// Written by a newer version than this one.
    Newer,
    /// The log waits to be applied by the rules of another version.
    Rules,
    /// No space was left on the device.
    Full,
    /// The device or the file system refused.
    Io,
    /// The store has been closed, or an earlier fault closed it.
    Stopped,
    /// The caller broke a contract of this crate.
    Misuse,
}

impl FaultKind {
    /// Whether a chore that met it may succeed later: the device was full or refused, and what was
    /// written before is whole.
    pub fn may_pass(self) -> bool {
        match self {
            Self::Full | Self::Io => true,
            Self::Corrupt
            | Self::Missing
            | Self::Stranger
            | Self::Newer
            | Self::Rules
            | Self::Stopped
            | Self::Misuse => false,
        }
    }

    /// What an operator does about it.
    pub fn remedy(self) -> &'static str {
        match self {
            Self::Corrupt | Self::Missing => {
                "do not restart this node on this data directory: remove it from the cluster, \
                 then add it under a new node ID with an empty data directory"
            }
            Self::Stranger => {
                "point the node at its own data directory, or correct the node ID and cluster \
                 name in its configuration"
            }
            Self::Newer => {
                "run a version of the node at least as new as the one that wrote this data"
            }
            Self::Rules => {
                "upgrade in two steps: 1. start all nodes with the previous version and stop them \
                 cleanly; 2. start all nodes with this version. Delete nothing: this node may be \
                 the only one with the latest changes. If the cluster already has a leader on \
                 this version (`bailiwick cluster status`), remove this node instead and add it \
                 under a new ID with an empty data directory"
            }
            Self::Full => {
                "free some disk space, then restart the node; the database stays closed until the \
                 restart"
            }
            Self::Io => "check the disk and the system log, then restart the node",
            Self::Stopped => "see the earlier error in the log, then restart the node",
            Self::Misuse => "this is a bug: keep the log and report it",
        }
    }
}

/// One fact about what is wrong, where, and the remedy.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub struct Fault {
    /// What kind of wrong.
    pub kind: FaultKind,
    /// The file or the key family.
    pub place: String,
    /// What is wrong there.
    pub cause: String,
}

impl Fault {
    /// A fault of some kind at some place.
    pub fn new(kind: FaultKind, place: impl Into<String>, cause: impl fmt::Display) -> Self {
        Self { kind, place: place.into(), cause: cause.to_string() }
    }

    /// Bytes at this place are not what was written.
    pub fn corrupt(place: impl Into<String>, cause: impl fmt::Display) -> Self {
        Self::new(FaultKind::Corrupt, place, cause)
    }

    /// The system refused something to this file. Running out of space is told apart, since its
    /// remedy is.
    pub fn io(place: impl Into<String>, error: &std::io::Error) -> Self {
        let kind = match error.kind() {
            std::io::ErrorKind::StorageFull | std::io::ErrorKind::QuotaExceeded => FaultKind::Full,
            _other => FaultKind::Io,
        };
        Self::new(kind, place, error)
    }

    /// The same fault, met while doing something: `while` stands before the cause.
    pub fn while_doing(mut self, doing: impl fmt::Display) -> Self {
        self.cause = format!("while {doing}: {}", self.cause);
        self
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { kind, place, cause } = self;
        // The steps come first, because a service manager shows only the beginning of the line.
        if *kind == FaultKind::Rules {
            return write!(f, "{} ({place}: {cause})", kind.remedy());
        }
        write!(f, "{place}: {cause}; {}", kind.remedy())
    }
}

impl From<Fault> for std::io::Error {
    fn from(fault: Fault) -> Self {
        let kind = match fault.kind {
            FaultKind::Corrupt | FaultKind::Missing | FaultKind::Newer | FaultKind::Rules => {
                std::io::ErrorKind::InvalidData
            }
            FaultKind::Full => std::io::ErrorKind::StorageFull,
            FaultKind::Stranger | FaultKind::Misuse => std::io::ErrorKind::InvalidInput,
            FaultKind::Io | FaultKind::Stopped => std::io::ErrorKind::Other,
        };
        Self::new(kind, fault)
    }
}
