//! Creates backup files from a stopped node's data, and verifies them.

use std::fs::{File, OpenOptions};
use std::io::{self, BufReader, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use bailiwick_policy::ids::Revision;
use bailiwick_policy::state::State;
use bailiwick_storage::{SnapshotFile, TypeConfig, content_hash, snapshot};
use openraft::storage::{RaftLogStorage, RaftSnapshotBuilder, RaftStateMachine};
use sha2::{Digest, Sha256};

use super::verify::open_stopped;
use super::{at, renew};
use crate::error::BoxError;

/// The buffer size for reading and copying.
const COPY_BYTES: usize = 4 * 1024 * 1024;

/// A reader that hashes everything read through it.
struct HashingReader<R> {
    source: R,
    hash: Sha256,
}

impl<R: Read> Read for HashingReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.source.read(buffer)?;
        self.hash.update(buffer.get(..read).unwrap_or_default());
        Ok(read)
    }
}

/// Reads and validates a whole backup. Returns its state and the SHA-256 of the file.
pub(super) fn read(file: &Path) -> Result<(State, String), BoxError> {
    let source =
        BufReader::with_capacity(COPY_BYTES, File::open(file).map_err(|error| at(file, error))?);
    let mut source = HashingReader { source, hash: Sha256::new() };
    let state = snapshot::state_of("", &mut source).map_err(|fault| {
        let message = format!(
            "cannot read the backup ({}): the file is corrupt, is not a backup, or was written by \
             a newer version and must be verified with that version",
            fault.cause
        );
        at(file, message)
    })?;
    Ok((state, hex::encode(source.hash.finalize())))
}

/// Describes a state in one line.
pub(super) fn describe(state: &State) -> String {
    let cluster = state.cluster.as_ref().map_or("no cluster".to_owned(), |cluster| {
        format!("cluster `{}`, incarnation {}", cluster.id, cluster.incarnation)
    });
    format!("{cluster}, revision {}, content {}", state.revision, hex::encode(content_hash(state)))
}

/// Validates a whole backup and returns a summary of its contents.
pub fn verify(file: &Path) -> Result<String, BoxError> {
    let (state, sha256) = read(file)?;
    Ok(format!("{}: the backup is valid\nsha256 {sha256}", describe(&state)))
}

/// Writes a backup from a stopped node's data.
pub async fn create(file: &Path, data: &Path) -> Result<String, BoxError> {
    if file.exists() {
        return Err(at(
            file,
            "the file already exists, and backups are never overwritten: choose another file name",
        ));
    }
    super::refuse_diverged(data)?;
    let (identity, mut opened) = open_stopped(data)?;
    renew::catch_up(&mut opened, identity.node).await?;
    let mut builder =
        RaftStateMachine::<TypeConfig>::get_snapshot_builder(&mut opened.machine).await;
    let written = RaftSnapshotBuilder::<TypeConfig>::build_snapshot(&mut builder).await?.snapshot;
    copy(&written, file)?;
    let last = renew::log(&mut opened).get_log_state().await?.last_log_id.map(|last| last.index);
    let view = opened.views.load();
    let unapplied = last.unwrap_or(0).saturating_sub(view.applied_index().unwrap_or(0));
    let revision: Revision = view.revision;
    opened.storage.close();
    let summary = format!(
        "node {} of cluster `{}`, revision {revision}: {} bytes in `{}`",
        identity.node,
        identity.cluster,
        written.len(),
        file.display()
    );
    Ok(match unapplied {
        0 => summary,
        _ => format!(
            "{summary}\n\
             The backup does not include the unapplied entries in this node's Raft log \
             ({unapplied}), which may have been acknowledged. Another node may have applied them, \
             and `force-new-cluster` keeps them"
        ),
    })
}

/// Copies a snapshot to a temporary file, and renames that file once it is synced. Only the owner
/// may read it, because it contains hashes of secrets.
fn copy(from: &SnapshotFile, to: &Path) -> Result<(), BoxError> {
    let mut part = to.as_os_str().to_owned();
    part.push(".part");
    let part = Path::new(&part);
    let fail = |error: io::Error| at(part, error);
    let mut target = OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(true)
        .mode(0o600)
        .open(part)
        .map_err(fail)?;
    let mut offset = 0;
    while offset < from.len() {
        let bytes = from.read_at(offset, COPY_BYTES)?;
        target.write_all(&bytes).map_err(fail)?;
        offset += bytes.len() as u64;
    }
    target.sync_all().and_then(|()| std::fs::rename(part, to)).map_err(fail)?;
    // Sync the directory to make the rename durable.
    let dir = to.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    File::open(dir).and_then(|dir| dir.sync_all()).map_err(|error| at(dir, error))
}
