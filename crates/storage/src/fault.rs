//! Storage errors. A fault names the file or key space, the cause and the remedy.
//!
//! A failed write of the log or the state is never retried, and stops the node, because the
//! contents of the disk are then unknown. If the device fails while a snapshot is written, the
//! failure is reported and the snapshot is retried later.

use std::fmt;

/// The advice for a node that cannot continue on its data directory. A node does not know whether
/// the others are only slow to start, so the operator must make that distinction.
pub const REPLACE_OR_RECOVER: &str = "delete nothing, because this node may have the only copy of \
    some changes. If the other nodes have a quorum (`bailiwick cluster status`), move this data \
    directory aside and replace the node (`bailiwick cluster replace`). Otherwise start them \
    first. If they are lost too, or this is the only node, run `bailiwick-node force-new-cluster` \
    on each node that has data, which only reports without `--confirm`";

/// The category of a fault, which determines its remedy.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FaultKind {
    /// The data that was read differs from what was written.
    Corrupt,
    /// A required file or record does not exist.
    Missing,
    /// The state is corrupt or incomplete. It is derived data, so it can be rebuilt.
    DamagedState,
    /// Another process has the directory open.
    InUse,
    /// The directory belongs to another node or another cluster.
    WrongOwner,
    /// The directory may be an older copy of the node's own.
    Outdated,
    /// The data was written by a newer version.
    Newer,
    /// The log has unapplied commands that need another rules version.
    Rules,
    /// No space was left on the device.
    Full,
    /// The device or the file system reported an error.
    Io,
    /// The storage has been closed, or an earlier fault closed it.
    Stopped,
    /// The caller broke a contract of this crate.
    Misuse,
}

impl FaultKind {
    /// Whether the fault may be transient: the device was full, busy or failed, but the existing
    /// data is intact.
    pub fn is_transient(self) -> bool {
        match self {
            Self::Full | Self::Io | Self::InUse => true,
            Self::Corrupt
            | Self::Missing
            | Self::DamagedState
            | Self::WrongOwner
            | Self::Outdated
            | Self::Newer
            | Self::Rules
            | Self::Stopped
            | Self::Misuse => false,
        }
    }

    /// Whether stored data is corrupt or incomplete, and nothing is known to repair it.
    pub fn is_damage(self) -> bool {
        matches!(self, Self::Corrupt | Self::Missing)
    }

    /// The instructions for the operator.
    pub fn remedy(self) -> &'static str {
        match self {
            Self::Corrupt | Self::Missing | Self::Outdated => REPLACE_OR_RECOVER,
            Self::DamagedState => {
                "the node rebuilds its state when it next starts, and then deletes the damaged \
                 files: copy the data directory first if you need them as evidence"
            }
            Self::InUse => "stop the node first, or use another node",
            Self::WrongOwner => {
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
                 this version (`bailiwick cluster status`), move this data directory aside \
                 instead, and replace the node"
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

/// A storage error. Its message includes the remedy.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub struct Fault {
    /// The category.
    pub kind: FaultKind,
    /// The affected file or key space.
    pub place: String,
    /// The description of the error.
    pub cause: String,
}

impl Fault {
    /// Creates a fault. `place` is the affected file or key space.
    pub fn new(kind: FaultKind, place: impl Into<String>, cause: impl fmt::Display) -> Self {
        Self { kind, place: place.into(), cause: cause.to_string() }
    }

    /// Creates a [`FaultKind::Corrupt`] fault.
    pub fn corrupt(place: impl Into<String>, cause: impl fmt::Display) -> Self {
        Self::new(FaultKind::Corrupt, place, cause)
    }

    /// Converts an I/O error. A full disk gets its own kind, because its remedy differs.
    pub fn io(place: impl Into<String>, error: &std::io::Error) -> Self {
        let kind = match error.kind() {
            std::io::ErrorKind::StorageFull | std::io::ErrorKind::QuotaExceeded => FaultKind::Full,
            _other => FaultKind::Io,
        };
        Self::new(kind, place, error)
    }

    /// Attributes damage to the state. Any other fault stays as it is.
    pub fn in_state(self) -> Self {
        let kind = if self.kind.is_damage() { FaultKind::DamagedState } else { self.kind };
        Self { kind, ..self }
    }

    /// Prefixes the cause with the operation that failed, as in `while writing the log: …`.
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
            FaultKind::Corrupt
            | FaultKind::Missing
            | FaultKind::DamagedState
            | FaultKind::Newer
            | FaultKind::Rules => std::io::ErrorKind::InvalidData,
            FaultKind::InUse => std::io::ErrorKind::ResourceBusy,
            FaultKind::Full => std::io::ErrorKind::StorageFull,
            FaultKind::WrongOwner | FaultKind::Outdated | FaultKind::Misuse => {
                std::io::ErrorKind::InvalidInput
            }
            FaultKind::Io | FaultKind::Stopped => std::io::ErrorKind::Other,
        };
        Self::new(kind, fault)
    }
}
