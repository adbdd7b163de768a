//! Detects an encrypted stream, and decrypts it with identity files.

use std::io::{self, Cursor, Read};
use std::path::{Path, PathBuf};

use age::armor::ArmoredReader;
use age::{Decryptor, Identity, IdentityFile};

/// The length of the prefix by which an encrypted stream is recognised.
const PREFIX_BYTES: usize = 14;
/// The prefixes of the binary and of the ASCII-armoured format.
const PREFIXES: [&[u8; PREFIX_BYTES]; 2] = [b"age-encryption", b"-----BEGIN AGE"];

/// Why a stream cannot be opened.
#[derive(Debug, thiserror::Error)]
pub enum DecryptError {
    /// The stream cannot be read.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The stream is encrypted, and no identity file was given.
    #[error("the backup is encrypted: pass the file with its private key as --identity FILE")]
    NoIdentity,
    /// An identity file is missing or invalid.
    #[error(
        "cannot use the identity file {} ({reason}): expected a file that `age-keygen` created",
        crate::display_path(file)
    )]
    InvalidIdentity { file: PathBuf, reason: String },
    /// No identity matches a recipient.
    #[error(
        "wrong key: the backup was not encrypted to any key in the identity file; pass the \
         private key of one of its recipients"
    )]
    WrongKey,
    /// The stream was encrypted by `age --passphrase`.
    #[error(
        "the backup is encrypted with a passphrase: pipe `age --decrypt FILE` into this command, \
         with `-` as the file"
    )]
    Passphrase,
    /// The header is truncated or was altered.
    #[error("the encrypted backup is truncated or corrupt ({0}): use another copy")]
    Corrupt(String),
}

/// Returns the plaintext of `source`, and whether it is encrypted. Reading an encrypted stream
/// fails at the point where it is truncated or altered.
pub fn reader<'a>(
    mut source: impl Read + 'a,
    identity_files: &[PathBuf],
) -> Result<(Box<dyn Read + 'a>, bool), DecryptError> {
    let mut identities = Vec::new();
    for file in identity_files {
        identities.extend(load_identities(file)?);
    }
    let mut prefix = Vec::new();
    source.by_ref().take(PREFIX_BYTES as u64).read_to_end(&mut prefix)?;
    let is_encrypted = PREFIXES.iter().any(|known| prefix == known.as_slice());
    let source = Cursor::new(prefix).chain(source);
    if !is_encrypted {
        return Ok((Box::new(source), false));
    }
    let decryptor = Decryptor::new_buffered(ArmoredReader::new(source)).map_err(explain)?;
    if decryptor.is_scrypt() {
        return Err(DecryptError::Passphrase);
    }
    if identities.is_empty() {
        return Err(DecryptError::NoIdentity);
    }
    let identities = identities.iter().map(|identity| &**identity as &dyn Identity);
    Ok((Box::new(decryptor.decrypt(identities).map_err(explain)?), true))
}

fn load_identities(file: &Path) -> Result<Vec<Box<dyn Identity + Send + Sync>>, DecryptError> {
    let invalid = |reason: String| DecryptError::InvalidIdentity { file: file.to_owned(), reason };
    let identities = bailiwick_text::read_keys(file)
        .and_then(|text| IdentityFile::from_buffer(text.as_bytes()))
        .map_err(|error| invalid(error.to_string()))?
        .into_identities()
        .map_err(|error| invalid(error.to_string()))?;
    if identities.is_empty() {
        return Err(invalid("it contains no key".to_owned()));
    }
    Ok(identities)
}

fn explain(error: age::DecryptError) -> DecryptError {
    match error {
        age::DecryptError::NoMatchingKeys => DecryptError::WrongKey,
        other => DecryptError::Corrupt(other.to_string()),
    }
}
