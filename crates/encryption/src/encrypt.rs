//! Parses recipients, and encrypts a stream to them.

use std::io::{self, Write};
use std::path::PathBuf;

use age::stream::StreamWriter;
use age::{Encryptor, Recipient, pq, x25519};

/// Why the recipients cannot be used. No message quotes a key, because it may be a private one.
#[derive(Debug, thiserror::Error)]
pub enum RecipientError {
    /// A value or a line is not a supported public key.
    #[error("{location}: {reason}")]
    Invalid { location: String, reason: &'static str },
    /// A recipients file cannot be read.
    #[error("cannot read the recipients file {}: {source}", crate::display_path(file))]
    Unreadable { file: PathBuf, source: io::Error },
    /// A recipients file has only comments and blank lines.
    #[error("the recipients file `{}` lists no recipient: add an age public key", .0.display())]
    Empty(PathBuf),
    /// The format forbids this, because a classic key would defeat the post-quantum ones.
    #[error("cannot mix post-quantum (`age1pq1…`) and classic recipients: use only one kind")]
    Mixed,
}

/// The public keys that a backup is encrypted to. Without any, it is not encrypted.
#[derive(Default)]
pub struct Recipients {
    classic: Vec<x25519::Recipient>,
    post_quantum: Vec<pq::Recipient>,
}

impl Recipients {
    /// Parses the values of `--encrypt-to`, and files with one key on each line.
    pub fn load(keys: &[String], files: &[PathBuf]) -> Result<Self, RecipientError> {
        let mut recipients = Self::default();
        for (number, key) in (1..).zip(keys) {
            recipients.add(key.trim(), format!("recipient {number} of --encrypt-to"))?;
        }
        for file in files {
            let text = bailiwick_text::read_keys(file)
                .map_err(|source| RecipientError::Unreadable { file: file.clone(), source })?;
            let mut lines = (1..)
                .zip(text.lines().map(str::trim))
                .filter(|(_, line)| !line.is_empty() && !line.starts_with('#'))
                .peekable();
            if lines.peek().is_none() {
                return Err(RecipientError::Empty(file.clone()));
            }
            for (number, line) in lines {
                recipients.add(line, format!("`{}`, line {number}", file.display()))?;
            }
        }
        if !recipients.classic.is_empty() && !recipients.post_quantum.is_empty() {
            return Err(RecipientError::Mixed);
        }
        Ok(recipients)
    }

    /// Whether there are no recipients, so that nothing is encrypted.
    pub fn is_empty(&self) -> bool {
        self.classic.is_empty() && self.post_quantum.is_empty()
    }

    /// Starts a stream that writes to `output`.
    pub fn writer<W: Write>(&self, output: W) -> io::Result<Writer<W>> {
        if self.is_empty() {
            return Ok(Writer(Stream::Plain(output)));
        }
        let classic = self.classic.iter().map(|key| key as &dyn Recipient);
        let post_quantum = self.post_quantum.iter().map(|key| key as &dyn Recipient);
        let encryptor = Encryptor::with_recipients(classic.chain(post_quantum))
            .map_err(|error| io::Error::other(error.to_string()))?;
        Ok(Writer(Stream::Encrypted(Box::new(encryptor.wrap_output(output)?))))
    }

    fn add(&mut self, key: &str, location: String) -> Result<(), RecipientError> {
        if let Ok(key) = key.parse() {
            self.classic.push(key);
        } else if let Ok(key) = key.parse() {
            self.post_quantum.push(key);
        } else {
            return Err(RecipientError::Invalid { location, reason: explain_invalid(key) });
        }
        Ok(())
    }
}

fn explain_invalid(key: &str) -> &'static str {
    if key.starts_with("AGE-SECRET-KEY-") {
        "this is a private key: use its public key, which `age-keygen -y FILE` prints"
    } else if key.starts_with("ssh-") {
        "SSH keys are not supported: use an age public key, or write the backup to `-` and pipe \
         it to `age`"
    } else {
        "invalid recipient: expected an age public key (`age1…`), as printed by `age-keygen`"
    }
}

/// A stream that may be encrypted. An encrypted one cannot be read to its end unless
/// [`Writer::finish`] was called.
pub struct Writer<W: Write>(Stream<W>);

enum Stream<W: Write> {
    Plain(W),
    Encrypted(Box<StreamWriter<W>>),
}

impl<W: Write> Writer<W> {
    /// Appends data.
    pub fn write_all(&mut self, data: &[u8]) -> io::Result<()> {
        match &mut self.0 {
            Stream::Plain(output) => output.write_all(data),
            Stream::Encrypted(stream) => stream.write_all(data),
        }
    }

    /// Ends the stream, and flushes the output.
    pub fn finish(self) -> io::Result<()> {
        match self.0 {
            Stream::Plain(mut output) => output.flush(),
            Stream::Encrypted(stream) => stream.finish()?.flush(),
        }
    }
}
