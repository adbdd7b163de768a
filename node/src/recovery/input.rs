//! Reads and validates a backup in a single pass, from a file or standard input, decrypting it if
//! necessary.

use std::fs::File;
use std::io::{self, BufReader, IsTerminal, Read};
use std::path::{Path, PathBuf};

use bailiwick_policy::state::State;
use bailiwick_storage::{ChainVerdict, Fault, snapshot};
use sha2::{Digest, Sha256};

use crate::error::BoxError;

/// The size of one read.
const READ_BYTES: usize = 4 * 1024 * 1024;

/// A backup that has been opened but not read.
pub struct Input {
    /// How messages refer to the backup.
    name: String,
    plaintext: Box<dyn Read>,
    is_encrypted: bool,
}

impl Input {
    /// Opens a file, or standard input for `-`. Fails if the backup is encrypted and none of the
    /// identity files has its key.
    pub fn open(file: &Path, identities: &[PathBuf]) -> Result<Self, BoxError> {
        let (name, source): (String, Box<dyn Read>) = if file.as_os_str() == "-" {
            if io::stdin().is_terminal() {
                return Err("cannot read a backup from a terminal: redirect standard input, or \
                    specify a file"
                    .into());
            }
            ("standard input".to_owned(), Box::new(io::stdin()))
        } else {
            let opened = File::open(file).map_err(|error| super::path_error(file, error))?;
            (format!("`{}`", file.display()), Box::new(opened))
        };

        let (plaintext, is_encrypted) = bailiwick_encryption::reader(source, identities)
            .map_err(|error| format!("{name}: {error}"))?;
        Ok(Self { name, plaintext, is_encrypted })
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    pub(super) fn is_encrypted(&self) -> bool {
        self.is_encrypted
    }

    /// Validates the whole backup, and passes its plaintext to `copy`. Returns its state, a summary
    /// of its audit log, and the SHA-256 of the plaintext.
    pub(super) fn read(
        &mut self,
        copy: impl FnMut(&[u8]) -> Result<(), Fault>,
    ) -> Result<(State, ChainVerdict, String), BoxError> {
        let mut tee = Tee { input: self, copy, hash: Sha256::new(), failure: None };
        let state = snapshot::state_of("", BufReader::with_capacity(READ_BYTES, &mut tee));

        let Tee { hash, failure, .. } = tee;
        if let Some(failure) = failure {
            return Err(failure);
        }

        let (state, audit) = state.map_err(|fault| {
            format!(
                "{}: cannot read the backup ({}): it is incomplete or corrupt, is not a backup, \
                 or was written by a newer version and must be verified with that version",
                self.name, fault.cause
            )
        })?;
        Ok((state, audit, hex::encode(hash.finalize())))
    }

    fn explain_read_error(&self, error: &io::Error) -> BoxError {
        // An error that does not come from the operating system comes from the decryption.
        if self.is_encrypted && error.raw_os_error().is_none() {
            let name = &self.name;
            format!(
                "{name}: the encrypted backup is truncated or corrupt ({error}): use another copy"
            )
            .into()
        } else {
            format!("{}: {error}", self.name).into()
        }
    }
}

/// Hashes and copies everything that is read. It keeps the cause of a failure, which the parser
/// would report as a corrupt backup.
struct Tee<'a, F> {
    input: &'a mut Input,
    copy: F,
    hash: Sha256,
    failure: Option<BoxError>,
}

impl<F: FnMut(&[u8]) -> Result<(), Fault>> Read for Tee<'_, F> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let failure = match self.input.plaintext.read(buffer) {
            Ok(length) => {
                let data = buffer.get(..length).unwrap_or_default();
                self.hash.update(data);
                match (self.copy)(data) {
                    Ok(()) => return Ok(length),
                    Err(fault) => fault.into(),
                }
            }
            Err(error) if error.kind() == io::ErrorKind::Interrupted => return Err(error),
            Err(error) => self.input.explain_read_error(&error),
        };

        self.failure = Some(failure);
        Err(io::ErrorKind::Other.into())
    }
}
