//! Creates backup files from a stopped node's data, and verifies them.

use std::fs::{File, OpenOptions};
use std::io::{self, IsTerminal, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use bailiwick_encryption::Recipients;
use bailiwick_policy::state::State;
use bailiwick_storage::{Fault, Identity, Opened, Salvage, SnapshotFile, content_hash};

use super::open::open_recovered;
use super::renew::last_log_id;
use super::verify::describe_redactions;
use super::{Input, path_error};
use crate::error::BoxError;

/// The buffer size for copying.
const COPY_BYTES: usize = 4 * 1024 * 1024;

/// Writes a backup from a stopped node's data to a file, or to standard output for `-`.
pub async fn create(file: &Path, data: &Path, recipients: &Recipients) -> Result<String, BoxError> {
    let is_stdout = file.as_os_str() == "-";
    check_destination(file, is_stdout)?;

    // The backup is first written to a temporary file in the data directory. If a crash leaves that
    // file behind, the storage deletes it when it is next opened.
    let (mut opened, salvage) = open_recovered(data).await?;
    let backup = opened.storage.backup().await?;

    let destination = if is_stdout {
        copy(&backup, recipients, io::stdout().lock(), file)?;
        "standard output".to_owned()
    } else {
        copy_to_file(&backup, recipients, file)?;
        format!("`{}`", file.display())
    };

    let revision = opened.views.load().revision;
    let origin = describe_origin(&salvage);
    let omissions = describe_omissions(&mut opened, &salvage).await?;
    opened.storage.close();

    let unit = if recipients.is_empty() { "bytes" } else { "bytes before encryption" };
    Ok(format!(
        "{origin}, revision {revision}: {} {unit} in {destination}{omissions}",
        backup.len()
    ))
}

/// Validates a whole backup and returns a summary of its contents.
pub fn verify(mut input: Input) -> Result<String, BoxError> {
    let (state, audit, sha256) = input.read(|_| Ok(()))?;

    let state = describe_state(&state);
    let encryption = if input.is_encrypted() { " and encrypted" } else { "" };
    let redactions = describe_redactions(&audit);
    Ok(format!("{state}: the backup is valid{encryption}{redactions}\nsha256 {sha256}"))
}

/// Describes a state in one line.
pub(super) fn describe_state(state: &State) -> String {
    let cluster = state.cluster.as_ref().map_or("no cluster".to_owned(), |cluster| {
        format!("cluster `{}`, incarnation {}", cluster.id, cluster.incarnation)
    });
    format!("{cluster}, revision {}, content {}", state.revision, hex::encode(content_hash(state)))
}

fn check_destination(file: &Path, is_stdout: bool) -> Result<(), BoxError> {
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
    Ok(())
}

fn describe_origin(salvage: &Salvage) -> String {
    match &salvage.identity {
        Some(Identity { node, cluster, .. }) => format!("node {node} of cluster `{cluster}`"),
        None => "a node whose `identity` file is damaged".to_owned(),
    }
}

/// Describes what a backup of this node lacks. Each line begins with a newline.
async fn describe_omissions(opened: &mut Opened, salvage: &Salvage) -> Result<String, BoxError> {
    let last_index = last_log_id(opened).await?.map_or(0, |last| last.index);
    let view = opened.views.load();
    let mut omissions = String::new();

    if let Some(Fault { cause, .. }) = salvage.log_damage() {
        omissions += &format!(
            "\nThis node's Raft log is damaged ({cause}), so the backup may lack acknowledged \
             changes. Another node may have them"
        );
    }

    let floor = opened.audit.floor()?;
    if floor > view.state.oldest_retained() {
        omissions += &format!(
            "\nThe backup lacks the audit log before revision {floor}, because this node does not \
             have it. Another node may have all of it"
        );
    }

    let unapplied = last_index.saturating_sub(view.applied_index().unwrap_or(0));
    if unapplied > 0 {
        omissions += &format!(
            "\nThe backup does not include the unapplied entries in this node's Raft log \
             ({unapplied}), which may have been acknowledged. Another node may have applied them, \
             and `force-new-cluster` keeps them"
        );
    }
    Ok(omissions)
}

/// Copies a snapshot to a file that appears only when it is complete. Only the owner may read it,
/// because it contains hashes of secrets.
fn copy_to_file(from: &SnapshotFile, recipients: &Recipients, to: &Path) -> Result<(), BoxError> {
    let mut part = to.as_os_str().to_owned();
    part.push(".part");
    let part = Path::new(&part);
    let fail = |error: io::Error| path_error(part, error);

    // A crash before the rename leaves only the `.part` file. A repeated command replaces it, since
    // an existing file would keep its permissions. If the removal fails, so does the creation.
    drop(std::fs::remove_file(part));
    let mut target =
        OpenOptions::new().write(true).create_new(true).mode(0o600).open(part).map_err(fail)?;
    if let Err(error) = copy(from, recipients, &mut target, part) {
        // The failure to write is the error to report.
        drop(std::fs::remove_file(part));
        return Err(error);
    }
    target.sync_all().map_err(fail)?;

    // Sync the directory to make the rename durable.
    std::fs::rename(part, to).map_err(fail)?;
    let dir = to.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    File::open(dir).and_then(|dir| dir.sync_all()).map_err(|error| path_error(dir, error))
}

/// Copies a snapshot, encrypting it if there are recipients. Errors refer to the output as `name`.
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
