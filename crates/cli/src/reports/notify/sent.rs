//! The state file: one line for each pending notice that has been sent. The lines are hashes, so
//! the file holds nothing that an erasure would have to reach.

use std::collections::BTreeSet;
use std::fs::{File, TryLockError};
use std::io::{self, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use bailiwick_policy::report::overview::Notice;
use sha2::{Digest, Sha256};

use crate::exit::CliError;

pub(super) struct Sent {
    /// Locked for as long as it is open.
    file: File,
    path: PathBuf,
    hashes: BTreeSet<String>,
}

impl Sent {
    pub fn open(path: &Path) -> Result<Self, CliError> {
        let failed =
            |why: &dyn std::fmt::Display| CliError::Local(format!("{}: {why}", path.display()));
        let opened = File::options().read(true).append(true).create(true).mode(0o600).open(path);
        let mut file = opened.map_err(|error| failed(&error))?;
        file.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => failed(&"another `audit notify` is using this file"),
            TryLockError::Error(error) => failed(&error),
        })?;
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes).map_err(|error| failed(&error))?;
        // A crash can leave a partial line, which matches no notice.
        let text = String::from_utf8_lossy(&bytes);
        let is_hash = |line: &str| line.bytes().all(|byte| byte.is_ascii_hexdigit());
        if let Some(index) = text.lines().position(|line| !is_hash(line)) {
            let line = index + 1;
            return Err(failed(&format!(
                "line {line} was not written by `audit notify`: name another file"
            )));
        }
        let hashes = text.split_whitespace().map(str::to_owned).collect();
        Ok(Self { file, path: path.to_owned(), hashes })
    }

    pub fn contains(&self, notice: &Notice) -> bool {
        self.hashes.contains(&hash(notice))
    }

    pub fn add(&mut self, notices: &[Notice]) -> Result<(), CliError> {
        let new: BTreeSet<String> = notices.iter().map(hash).collect();
        self.append(&new).map_err(|error| self.failed(&error))?;
        self.hashes.extend(new);
        Ok(())
    }

    /// Forgets the notices that are no longer pending.
    pub fn keep_only(&mut self, pending: &[Notice]) -> Result<(), CliError> {
        let kept: BTreeSet<String> =
            pending.iter().map(hash).filter(|it| self.hashes.contains(it)).collect();
        if kept.len() < self.hashes.len() {
            self.file
                .set_len(0)
                .and_then(|()| self.append(&kept))
                .map_err(|error| self.failed(&error))?;
            self.hashes = kept;
        }
        Ok(())
    }

    fn append(&self, hashes: &BTreeSet<String>) -> io::Result<()> {
        let lines: String = hashes.iter().flat_map(|hash| ["\n", hash]).collect();
        (&self.file).write_all(lines.as_bytes())?;
        self.file.sync_data()
    }

    fn failed(&self, error: &io::Error) -> CliError {
        CliError::Local(format!("{}: {error}", self.path.display()))
    }
}

fn hash(notice: &Notice) -> String {
    hex::encode(Sha256::digest(notice.key()))
}
