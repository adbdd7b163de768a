//! Clocks for single nodes. libfaketime reads from a file by how much the clock of a process is
//! off. Monotonic time isn't changed, just as when a machine's clock is set.

use std::path::{Path, PathBuf};

/// The clock of one node.
#[derive(Debug)]
pub struct Clock {
    library: PathBuf,
    file: PathBuf,
}

impl Clock {
    /// Creates a clock that shows the right time, with its offset in `file`. Returns an error if
    /// libfaketime isn't installed.
    pub fn create(file: PathBuf) -> Result<Self, String> {
        let of_machine =
            |directory: std::fs::DirEntry| directory.path().join("faketime/libfaketimeMT.so.1");
        let directories = std::fs::read_dir("/usr/lib").map_err(|why| why.to_string())?;
        let library =
            directories.filter_map(Result::ok).map(of_machine).find(|path| path.is_file());
        let clock = Self {
            library: library.ok_or("clocks of their own need libfaketime: install `faketime`")?,
            file,
        };
        clock.set("+0");
        Ok(clock)
    }

    /// Sets the offset from the right time, such as `+2d`, `-1h` or `+0`.
    pub fn set(&self, offset: &str) {
        // Renamed into place: a node reads it at any moment.
        let next = self.file.with_extension("next");
        std::fs::write(&next, format!("{offset}\n")).expect("written");
        std::fs::rename(&next, &self.file).expect("renamed");
    }

    /// The environment variables that make a process use this clock.
    pub fn environment(&self) -> [(&'static str, &Path); 4] {
        [
            ("LD_PRELOAD", &self.library),
            ("FAKETIME_TIMESTAMP_FILE", &self.file),
            ("FAKETIME_NO_CACHE", Path::new("1")),
            ("FAKETIME_DONT_FAKE_MONOTONIC", Path::new("1")),
        ]
    }
}
