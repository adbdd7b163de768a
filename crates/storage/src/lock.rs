//! Keeps two processes from using one data directory.

use std::fs::{File, OpenOptions, TryLockError};
use std::path::Path;

use rustix::fs::{FlockOperation, fcntl_lock};
use rustix::io::Errno;

use crate::create;
use crate::fault::{Fault, FaultKind};

/// Locks a data directory until the returned handle is closed.
pub(crate) fn lock(directory: &Path) -> Result<File, Fault> {
    let place = directory.display().to_string();
    let handle = File::open(directory).map_err(|e| Fault::io(&place, &e))?;

    // Some network file systems cannot lock a directory. RocksDB's own lock still applies there.
    let is_locked = matches!(handle.try_lock(), Err(TryLockError::WouldBlock));
    if is_locked || is_log_open(directory) {
        let cause = "this data directory is in use by a running node";
        return Err(Fault::new(FaultKind::InUse, place, cause));
    }
    Ok(handle)
}

/// Whether another process holds RocksDB's lock on the log, the only one that older releases take.
fn is_log_open(directory: &Path) -> bool {
    let file = OpenOptions::new().write(true).open(directory.join(create::RAFT).join("LOCK"));
    file.is_ok_and(|file| {
        let locked = fcntl_lock(&file, FlockOperation::NonBlockingLockExclusive);
        matches!(locked, Err(Errno::AGAIN | Errno::ACCESS))
    })
}
