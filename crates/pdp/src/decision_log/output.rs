//! Buffers the lines of the decision log, and writes them on a dedicated thread. A check never
//! waits for that thread: a line that does not fit into the buffer is dropped and counted.

use std::fs::{File, OpenOptions, Permissions};
use std::io::{self, Write};
use std::num::NonZeroU64;
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use serde::Serialize;
use tracing::warn;

/// The size of the buffer, in bytes.
const BUFFER_BYTES: usize = 16 << 20;
/// How often the buffer is written.
const WRITE_INTERVAL: Duration = Duration::from_millis(100);
/// The bytes that are allocated for a line at first.
const LINE_BYTES: usize = 512;

/// Where the lines go.
#[derive(Debug)]
pub enum Target {
    /// Standard output.
    Stdout,
    /// A file, which is reopened for each write so that it can be rotated.
    File {
        path: PathBuf,
        /// The size at which the file replaces the previous one, whose name ends with `.1`.
        rotate_bytes: Option<NonZeroU64>,
        /// Whether the file may grow. Lines are dropped while it may not.
        has_space: fn(&Path) -> bool,
    },
}

/// How many eighths of the buffer may be in use for a line to be accepted. A flood of lines of one
/// priority cannot displace those of a higher one.
#[derive(Clone, Copy)]
pub(super) enum Priority {
    Low = 4,
    Normal = 7,
    High = 8,
}

#[derive(Debug)]
pub(super) struct Output {
    target: Target,
    pending: Mutex<Lines>,
    /// Whether the last write failed. It is locked during a write, which keeps lines in order.
    has_failed: Mutex<bool>,
    dropped: AtomicU64,
    /// The bytes of low priority that were offered since the last rotation.
    low_priority_bytes: AtomicU64,
}

#[derive(Debug, Default)]
struct Lines {
    bytes: Vec<u8>,
    count: u64,
}

impl Output {
    /// Starts the thread, which ends when the output is dropped.
    pub fn start(target: Target) -> io::Result<Arc<Self>> {
        if let Target::File { path, .. } = &target {
            hide_from_others(&open(path)?);
        }
        let output = Arc::new(Self::new(target));
        let weak = Arc::downgrade(&output);
        std::thread::Builder::new().name("decisions".to_owned()).spawn(move || run(&weak))?;
        Ok(output)
    }

    fn new(target: Target) -> Self {
        Self {
            target,
            pending: Mutex::default(),
            has_failed: false.into(),
            dropped: 0.into(),
            low_priority_bytes: 0.into(),
        }
    }

    pub fn push(&self, line: &impl Serialize, priority: Priority) {
        let mut bytes = Vec::with_capacity(LINE_BYTES);
        let is_encoded = serde_json::to_writer(&mut bytes, line).is_ok();
        bytes.push(b'\n');
        let is_wanted = is_encoded && self.has_share_of_file(priority, bytes.len());

        let mut pending = self.pending.lock();
        if is_wanted && pending.bytes.len() + bytes.len() <= BUFFER_BYTES / 8 * priority as usize {
            pending.bytes.extend_from_slice(&bytes);
            pending.count += 1;
        } else {
            self.dropped.fetch_add(1, Ordering::Relaxed);
        }
    }

    pub fn flush(&self) {
        let mut has_failed = self.has_failed.lock();
        let lines = std::mem::take(&mut *self.pending.lock());
        let result = self.rotate_if_full().and_then(|()| self.target.write(&lines.bytes));
        if let Err(error) = &result {
            self.dropped.fetch_add(lines.count, Ordering::Relaxed);
            if !*has_failed {
                warn!(%error, "cannot write the decision log");
            }
        }
        // An empty write can succeed on a full disk or a closed pipe.
        *has_failed = result.is_err() || (*has_failed && lines.count == 0);
    }

    pub fn dropped(&self) -> u64 {
        self.dropped.load(Ordering::Relaxed)
    }

    /// Anyone can cause lines of low priority, so they must not rotate the others away.
    fn has_share_of_file(&self, priority: Priority, length: usize) -> bool {
        match (priority, &self.target) {
            (Priority::Low, Target::File { rotate_bytes: Some(limit), .. }) => {
                self.low_priority_bytes.fetch_add(length as u64, Ordering::Relaxed)
                    < limit.get() / 10
            }
            _unlimited => true,
        }
    }

    fn rotate_if_full(&self) -> io::Result<()> {
        if let Target::File { path, rotate_bytes: Some(limit), .. } = &self.target
            && path.metadata().is_ok_and(|file| file.len() >= limit.get())
        {
            std::fs::rename(path, path.with_added_extension("1"))?;
            self.low_priority_bytes.store(0, Ordering::Relaxed);
        }
        Ok(())
    }
}

impl Target {
    fn write(&self, bytes: &[u8]) -> io::Result<()> {
        match self {
            Self::Stdout => io::stdout().write_all(bytes),
            Self::File { path, has_space, .. } if has_space(path) => open(path)?.write_all(bytes),
            Self::File { .. } => {
                Err(io::Error::other("the disk is nearly full: delete old decision log files"))
            }
        }
    }
}

fn run(output: &Weak<Output>) {
    loop {
        std::thread::sleep(WRITE_INTERVAL);
        let Some(output) = output.upgrade() else { return };
        output.flush();
    }
}

fn open(path: &Path) -> io::Result<File> {
    let file = OpenOptions::new().create(true).append(true).mode(0o600).open(path);
    file.map_err(|error| io::Error::new(error.kind(), format!("`{}`: {error}", path.display())))
}

/// An existing log keeps the access of its group, which an operator may have given to a log shipper.
fn hide_from_others(file: &File) {
    if let Ok(metadata) = file.metadata()
        && metadata.is_file()
    {
        // Another user's file is theirs to share.
        drop(file.set_permissions(Permissions::from_mode(metadata.permissions().mode() & 0o770)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_dropped_for_a_full_disk_or_missing_directory_are_counted() {
        let dir = tempfile::tempdir().unwrap();
        let cases = [
            ("full.json", (|_| false) as fn(&Path) -> bool, ("", 1)),
            ("removed/decisions.json", |_| true, ("", 1)),
            ("decisions.json", |_| true, ("\"a\\nb\"\n", 0)),
        ];
        for (name, has_space, expected) in cases {
            let path = dir.path().join(name);
            let output =
                Output::new(Target::File { path: path.clone(), rotate_bytes: None, has_space });
            output.push(&"a\nb", Priority::Normal);
            output.flush();
            let text = std::fs::read_to_string(path).unwrap_or_default();
            assert_eq!((text.as_str(), output.dropped()), expected);
        }
    }

    #[test]
    fn a_full_file_replaces_the_previous_one() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("log.json");
        let rotate_bytes = NonZeroU64::new(4);
        let output = Output::new(Target::File { path, rotate_bytes, has_space: |_| true });

        for line in 1..=5 {
            output.push(&line, Priority::Normal);
            output.push(&"a flood that would fill the file", Priority::Low);
            output.flush();
        }

        let read = |name| std::fs::read_to_string(dir.path().join(name)).unwrap();
        assert_eq!(["log.json.1", "log.json"].map(read), ["3\n4\n", "5\n"]);
    }

    #[test]
    fn other_users_can_read_neither_an_existing_log_nor_its_successor() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("log.json");
        std::fs::write(&path, "full").unwrap();
        std::fs::set_permissions(&path, Permissions::from_mode(0o644)).unwrap();

        let target = Target::File { path, rotate_bytes: NonZeroU64::new(4), has_space: |_| true };
        Output::start(target).unwrap().flush();

        let mode = |name| dir.path().join(name).metadata().unwrap().permissions().mode() & 0o777;
        assert_eq!(["log.json.1", "log.json"].map(mode), [0o640, 0o600]);
    }

    #[test]
    fn a_blocked_reader_delays_no_line_and_a_flood_displaces_no_higher_priority() {
        let output = Output::new(Target::Stdout);
        let _blocked_write = output.has_failed.lock();
        // With its quotes and line break, each line fills an eighth of the buffer.
        let line = "x".repeat(BUFFER_BYTES / 8 - 3);
        let accepted = [Priority::Low, Priority::Normal, Priority::High].map(|priority| {
            (0..5).for_each(|_| output.push(&line, priority));
            output.pending.lock().count
        });
        assert_eq!((accepted, output.dropped()), ([4, 7, 8], 7));
    }
}
