//! Backups as files: written from a stopped node's data, and verified.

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

/// Bytes that are copied at once.
const COPY_BYTES: usize = 4 * 1024 * 1024;

/// Hashes all that is read through it.
struct Hashing<R> {
    source: R,
    hash: Sha256,
}

impl<R: Read> Read for Hashing<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.source.read(buffer)?;
        self.hash.update(buffer.get(..read).unwrap_or_default());
        Ok(read)
    }
}

/// Reads and judges all of a backup; its state, and the SHA-256 of the file.
pub(super) fn read(file: &Path) -> Result<(State, String), BoxError> {
    let source =
        BufReader::with_capacity(COPY_BYTES, File::open(file).map_err(|why| at(file, why))?);
    let mut source = Hashing { source, hash: Sha256::new() };
    let state = snapshot::state_of("", &mut source).map_err(|fault| at(file, format!("this program can't restore it: it is damaged, no backup, or from a newer version, whose program verifies it ({})", fault.cause)))?;
    Ok((state, hex::encode(source.hash.finalize())))
}

/// What a state is, in one line.
pub(super) fn told(state: &State) -> String {
    let cluster = state.cluster.as_ref().map_or("no cluster".to_owned(), |cluster| {
        format!("cluster `{}`, incarnation {}", cluster.id, cluster.incarnation)
    });
    format!("{cluster}, revision {}, content {}", state.revision, hex::encode(content_hash(state)))
}

/// Reads all of a backup and says what it holds.
pub fn verify(file: &Path) -> Result<String, BoxError> {
    let (state, sha256) = read(file)?;
    Ok(format!("{}: the backup is whole\nsha256 {sha256}", told(&state)))
}

/// Writes a backup from a stopped node's data.
pub async fn create(file: &Path, data: &Path) -> Result<String, BoxError> {
    if file.exists() {
        return Err(at(
            file,
            "it is there already, and backups are never overwritten: name another file",
        ));
    }
    super::refuse_wrong(data)?;
    let (identity, mut opened) = open_stopped(data)?;
    renew::catch_up(&mut opened, identity.node).await?;
    let mut builder =
        RaftStateMachine::<TypeConfig>::get_snapshot_builder(&mut opened.machine).await;
    let written = RaftSnapshotBuilder::<TypeConfig>::build_snapshot(&mut builder).await?.snapshot;
    copy(&written, file)?;
    let last = renew::log(&mut opened).get_log_state().await?.last_log_id.map(|last| last.index);
    let view = opened.views.load();
    let left = last.unwrap_or(0).saturating_sub(view.applied_index().unwrap_or(0));
    let revision: Revision = view.revision;
    opened.storage.close();
    let told = format!(
        "node {} of cluster `{}`, revision {revision}: {} bytes in `{}`",
        identity.node,
        identity.cluster,
        written.len(),
        file.display()
    );
    Ok(match left {
        0 => told,
        _ => format!(
            "{told}\nIts log goes on for {left} more, which may have been acknowledged: they aren't in the backup. Another node may know, and \
             `force-new-cluster` keeps them"
        ),
    })
}

/// Copies a snapshot under a temporary name, and renames it once it is whole on the disk. Only its owner may read it: it holds hashes of secrets.
fn copy(from: &SnapshotFile, to: &Path) -> Result<(), BoxError> {
    let mut part = to.as_os_str().to_owned();
    part.push(".part");
    let part = Path::new(&part);
    let fail = |why: io::Error| at(part, why);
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
    // Its name, too.
    let folder =
        to.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    File::open(folder).and_then(|folder| folder.sync_all()).map_err(|why| at(folder, why))
}
