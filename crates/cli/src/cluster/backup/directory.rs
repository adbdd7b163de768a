//! Names the backups in a directory by cluster and time, and deletes old ones.

use std::fs::{self, File};
use std::io::ErrorKind;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use bailiwick_policy::ids::Tick;

use crate::exit::CliError;
use crate::time::moment;

/// The form of the timestamp in a name, with `0` for a digit. Timestamps sort by time.
const STAMP_PATTERN: &str = "00000000T000000.000Z";
const PLAIN_SUFFIX: &str = ".backup";
const ENCRYPTED_SUFFIX: &str = ".backup.age";
/// The suffix that a file has until it is complete.
const PARTIAL_SUFFIX: &str = ".part";

/// The backups of one cluster in one directory.
pub(super) struct Series<'a> {
    directory: &'a Path,
    cluster: &'a str,
}

impl<'a> Series<'a> {
    pub fn new(directory: &'a Path, cluster: &'a str) -> Result<Self, CliError> {
        if cluster.contains('/') {
            return Err(CliError::Local(format!(
                "the cluster name `{cluster}` cannot be part of a file name: specify a file"
            )));
        }
        Ok(Self { directory, cluster })
    }

    /// The path of a backup that is taken at `time`.
    pub fn path(&self, time: Tick, is_encrypted: bool) -> PathBuf {
        let suffix = if is_encrypted { ENCRYPTED_SUFFIX } else { PLAIN_SUFFIX };
        self.directory.join(format!("{}-{}{suffix}", self.cluster, stamp(time)))
    }

    /// Keeps the backup of `time` and the `keep - 1` before it. Deletes the older ones, and the
    /// partial files of interrupted runs. Returns the deleted paths.
    pub fn prune(&self, time: Tick, keep: NonZeroUsize) -> Result<Vec<String>, String> {
        let unlistable =
            |error| format!("`{}` cannot be listed: {error}", self.directory.display());
        let newest = stamp(time);
        let (mut older, mut abandoned) = (Vec::new(), Vec::new());
        for entry in fs::read_dir(self.directory).map_err(unlistable)? {
            let entry = entry.map_err(unlistable)?;
            let (name, path) = (entry.file_name(), entry.path());
            let Some(name) = name.to_str() else { continue };
            let partial = name.strip_suffix(PARTIAL_SUFFIX);
            let is_older = self.stamp_of(partial.unwrap_or(name)).is_some_and(|at| *at < *newest);
            if !is_older || !entry.file_type().is_ok_and(|kind| kind.is_file()) {
                continue;
            }
            if partial.is_none() {
                older.push(path);
            } else if File::open(&path).is_ok_and(|file| file.try_lock().is_ok()) {
                // A running backup holds the lock on its file.
                abandoned.push(path);
            }
        }
        older.sort();
        older.truncate(older.len().saturating_sub(keep.get() - 1));
        let mut deleted = Vec::new();
        for path in older.into_iter().chain(abandoned) {
            match fs::remove_file(&path) {
                Ok(()) => deleted.push(path.display().to_string()),
                Err(error) if error.kind() == ErrorKind::NotFound => {}
                Err(error) => {
                    return Err(format!("`{}` cannot be deleted: {error}", path.display()));
                }
            }
        }
        Ok(deleted)
    }

    /// The timestamp in a file name, if the name belongs to this series.
    fn stamp_of<'n>(&self, name: &'n str) -> Option<&'n str> {
        let rest = name.strip_prefix(self.cluster)?.strip_prefix('-')?;
        let stamp = rest.strip_suffix(ENCRYPTED_SUFFIX).or(rest.strip_suffix(PLAIN_SUFFIX))?;
        let form = stamp.chars().map(|c| if c.is_ascii_digit() { '0' } else { c });
        form.eq(STAMP_PATTERN.chars()).then_some(stamp)
    }
}

/// This machine's time, for a cluster that does not report its own.
pub(crate) fn local_time() -> Tick {
    let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Tick(u64::try_from(since_epoch.as_millis()).unwrap_or(u64::MAX))
}

/// Formats a time without colons, which some file systems reject.
fn stamp(time: Tick) -> String {
    format!("{}.{:03}Z", moment(time).replace(['-', ':', 'Z'], ""), time.0 % 1_000)
}
