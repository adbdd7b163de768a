//! Creates backup files from a stopped node's data, and verifies them.

use std::fmt::Display;
use std::fs::{File, OpenOptions};
use std::io::{self, IsTerminal, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use bailiwick_encryption::{Recipients, Writer};
use bailiwick_policy::state::State;
use bailiwick_storage::{Replica, content_hash};

use super::open::{describe_losses, describe_owner, read_recoverable};
use super::verify::describe_redactions;
use super::{Input, path_error};
use crate::error::BoxError;

/// Writes a backup from a stopped node's data to a file, or to standard output for `-`.
pub fn create(file: &Path, data: &Path, recipients: &Recipients) -> Result<String, BoxError> {
    let is_stdout = file.as_os_str() == "-";
    check_destination(file, is_stdout)?;

    let salvage = read_recoverable(data)?;
    let replica = &salvage.replica;
    let (bytes, destination) = if is_stdout {
        (write(replica, recipients, io::stdout().lock(), file)?, "standard output".to_owned())
    } else {
        (write_file(replica, recipients, file)?, format!("`{}`", file.display()))
    };

    let owner = describe_owner(&salvage);
    let revision = replica.view.revision;
    let unit = if recipients.is_empty() { "bytes" } else { "bytes before encryption" };
    let mut lines = vec![format!("{owner}, revision {revision}: {bytes} {unit} in {destination}")];
    lines.extend(describe_losses(&salvage));
    if !replica.unapplied.is_empty() {
        lines.push(format!(
            "The backup does not include the unapplied entries in this node's Raft log ({}), \
             which may have been acknowledged. Another node may have applied them, and \
             `force-new-cluster` keeps them.",
            replica.unapplied.len()
        ));
    }
    Ok(lines.join("\n"))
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

/// Writes a backup to a file that appears only when it is complete. Only the owner may read it,
/// because it contains hashes of secrets.
fn write_file(replica: &Replica, recipients: &Recipients, to: &Path) -> Result<u64, BoxError> {
    let mut part = to.as_os_str().to_owned();
    part.push(".part");
    let part = Path::new(&part);
    let fail = |error: io::Error| path_error(part, error);

    // A crash before the rename leaves only the `.part` file. A repeated command replaces it, since
    // an existing file would keep its permissions. If the removal fails, so does the creation.
    drop(std::fs::remove_file(part));
    let mut target =
        OpenOptions::new().write(true).create_new(true).mode(0o600).open(part).map_err(fail)?;
    let written = write(replica, recipients, &mut target, part);
    let bytes = written.inspect_err(|_| drop(std::fs::remove_file(part)))?;
    target.sync_all().map_err(fail)?;

    // Sync the directory to make the rename durable.
    std::fs::rename(part, to).map_err(fail)?;
    let dir = to.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    File::open(dir).and_then(|dir| dir.sync_all()).map_err(|error| path_error(dir, error))?;
    Ok(bytes)
}

/// Writes a backup, encrypting it if there are recipients. Returns its size before encryption.
/// Errors refer to the output as `name`.
fn write(
    replica: &Replica,
    recipients: &Recipients,
    output: impl Write,
    name: &Path,
) -> Result<u64, BoxError> {
    let fail = |cause: &dyn Display| path_error(name, format!("cannot write the backup: {cause}"));
    let writer = recipients.writer(output).map_err(|error| fail(&error))?;

    let mut counted = Counted { writer, bytes: 0 };
    replica.write_backup("", &mut counted).map_err(|fault| fail(&fault.cause))?;
    counted.writer.finish().map_err(|error| fail(&error))?;
    Ok(counted.bytes)
}

/// Counts the bytes that are written.
struct Counted<W: Write> {
    writer: Writer<W>,
    bytes: u64,
}

impl<W: Write> Write for Counted<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.writer.write_all(bytes)?;
        self.bytes += bytes.len() as u64;
        Ok(bytes.len())
    }

    /// [`Writer::finish`] flushes the output.
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
