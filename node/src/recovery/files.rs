//! Creates backup files from a stopped node's data, and verifies them.

use std::fs::{File, OpenOptions};
use std::io::{self, IsTerminal, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use bailiwick_encryption::Recipients;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::state::State;
use bailiwick_storage::{SnapshotFile, content_hash};
use openraft::storage::RaftLogStorage;

use super::open::open_stopped;
use super::verify::describe_redactions;
use super::{Input, path_error, renew};
use crate::error::BoxError;

/// The buffer size for copying.
const COPY_BYTES: usize = 4 * 1024 * 1024;

/// Describes a state in one line.
pub(super) fn describe_state(state: &State) -> String {
    let cluster = state.cluster.as_ref().map_or("no cluster".to_owned(), |cluster| {
        format!("cluster `{}`, incarnation {}", cluster.id, cluster.incarnation)
    });
    format!("{cluster}, revision {}, content {}", state.revision, hex::encode(content_hash(state)))
}

/// Validates a whole backup and returns a summary of its contents.
pub fn verify(mut input: Input) -> Result<String, BoxError> {
    let (state, audit, sha256) = input.read(|_| Ok(()))?;
    let encryption = if input.is_encrypted() { " and encrypted" } else { "" };
    let (state, redactions) = (describe_state(&state), describe_redactions(&audit));
    Ok(format!("{state}: the backup is valid{encryption}{redactions}\nsha256 {sha256}"))
}

/// Writes a backup from a stopped node's data to a file, or to standard output for `-`.
pub async fn create(file: &Path, data: &Path, recipients: &Recipients) -> Result<String, BoxError> {
    let is_stdout = file.as_os_str() == "-";
    if is_stdout && io::stdout().is_terminal() {
        return Err(
            "cannot write a backup to a terminal: redirect standard output, or specify a file"
                .into(),
        );
    }
    if file.is_dir() {
        return Err(path_error(file, "this is a directory: specify a file name"));
    }
    if !is_stdout && file.exists() {
        return Err(path_error(
            file,
            "the file already exists, and backups are never overwritten: choose another file name",
        ));
    }
    super::refuse_diverged(data)?;
    let (identity, mut opened) = open_stopped(data)?;
    renew::catch_up(&mut opened, identity.node).await?;
    let written = opened.storage.backup().await?;
    let target = if is_stdout {
        copy(&written, recipients, io::stdout().lock(), file)?;
        "standard output".to_owned()
    } else {
        copy_to_file(&written, recipients, file)?;
        format!("`{}`", file.display())
    };
    let size = if recipients.is_empty() { "bytes" } else { "bytes before encryption" };
    let last = renew::log(&mut opened).get_log_state().await?.last_log_id.map(|last| last.index);
    let view = opened.views.load();
    let unapplied = last.unwrap_or(0).saturating_sub(view.applied_index().unwrap_or(0));
    let revision: Revision = view.revision;
    let floor = opened.audit.floor()?;
    opened.storage.close();
    let mut summary = format!(
        "node {} of cluster `{}`, revision {revision}: {} {size} in {target}",
        identity.node,
        identity.cluster,
        written.len()
    );
    if floor > view.state.oldest_retained() {
        summary += &format!(
            "\nThe backup lacks the audit log before revision {floor}, because this node does not \
             have it. Another node may have all of it"
        );
    }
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
fn copy_to_file(from: &SnapshotFile, recipients: &Recipients, to: &Path) -> Result<(), BoxError> {
    let mut part = to.as_os_str().to_owned();
    part.push(".part");
    let part = Path::new(&part);
    let fail = |error: io::Error| path_error(part, error);
    let mut target = OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(true)
        .mode(0o600)
        .open(part)
        .map_err(fail)?;
    if let Err(error) = copy(from, recipients, &mut target, part) {
        // The failure to write is the error to report.
        drop(std::fs::remove_file(part));
        return Err(error);
    }
    target.sync_all().and_then(|()| std::fs::rename(part, to)).map_err(fail)?;
    // Sync the directory to make the rename durable.
    let dir = to.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    File::open(dir).and_then(|dir| dir.sync_all()).map_err(|error| path_error(dir, error))
}

fn copy(
    from: &SnapshotFile,
    recipients: &Recipients,
    output: impl Write,
    name: &Path,
) -> Result<(), BoxError> {
    let fail = |error: io::Error| path_error(name, format!("cannot write the backup: {error}"));
    let mut writer = recipients.writer(output).map_err(fail)?;
    let mut offset = 0;
    while offset < from.len() {
        let bytes = from.read_at(offset, COPY_BYTES)?;
        writer.write_all(&bytes).map_err(fail)?;
        offset += bytes.len() as u64;
    }
    writer.finish().map_err(fail)
}
