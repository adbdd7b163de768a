//! The time of the last successful backup, kept in a file of its own in the data directory. The
//! file is not replicated state.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

const FILE_NAME: &str = "last-backup";

/// When a backup last succeeded, in seconds since the Unix epoch.
pub(super) struct LastSuccess {
    seconds: AtomicU64,
    /// Locked while the file is written.
    path: Mutex<PathBuf>,
}

impl LastSuccess {
    /// Loads the time. An unreadable file counts as no backup, which makes an alert fire.
    pub fn load(data: &Path) -> Self {
        let path = data.join(FILE_NAME);
        let parsed = fs::read_to_string(&path)
            .and_then(|text| text.trim().parse::<u64>().map_err(io::Error::other));
        let seconds = parsed.unwrap_or_else(|error| {
            if error.kind() != ErrorKind::NotFound {
                tracing::warn!(path = %path.display(), %error, "cannot read the last backup time");
            }
            0
        });
        Self { seconds: AtomicU64::new(seconds), path: Mutex::new(path) }
    }

    /// The time, or 0 if no backup is known.
    pub fn get(&self) -> u64 {
        self.seconds.load(Ordering::Relaxed)
    }

    /// Sets the time, and blocks until it is saved. If saving fails, it lasts until the next
    /// restart.
    pub fn set(&self, seconds: u64) {
        let path = self.path.lock();
        if let Err(error) = save(&path, seconds) {
            tracing::warn!(path = %path.display(), %error, "cannot save the last backup time");
        }
        self.seconds.store(seconds, Ordering::Relaxed);
    }
}

/// Replaces the file atomically: after a crash it has the old time or the new one.
fn save(path: &Path, seconds: u64) -> io::Result<()> {
    let temporary = path.with_extension("tmp");
    let mut file = File::create(&temporary)?;
    writeln!(file, "{seconds}")?;
    file.sync_all()?;

    fs::rename(temporary, path)?;
    path.parent().map_or(Ok(()), |directory| File::open(directory)?.sync_all())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_survives_a_restart_and_a_damaged_file_counts_as_no_backup() {
        let data = tempfile::tempdir().unwrap();
        assert_eq!(LastSuccess::load(data.path()).get(), 0);
        LastSuccess::load(data.path()).set(1_700_000_000);
        assert_eq!(LastSuccess::load(data.path()).get(), 1_700_000_000);
        fs::write(data.path().join(FILE_NAME), "yesterday").unwrap();
        assert_eq!(LastSuccess::load(data.path()).get(), 0);
    }
}
