//! Streaming encryption of backups in the [age](https://age-encryption.org/v1) format, shared by
//! both programs.
//!
//! [`Recipients::writer`] encrypts, and [`reader`] decrypts. Both pass the data through unchanged
//! if the backup is not encrypted.

#![expect(deprecated, reason = "X25519 keys are the only kind that Debian 12's `age` supports")]

mod decrypt;
mod encrypt;

pub use decrypt::{DecryptError, reader};
pub use encrypt::{RecipientError, Recipients, Writer};

/// A path for an error message. Users sometimes pass a private key where its file belongs.
fn display_path(file: &std::path::Path) -> String {
    let text = file.display().to_string();
    if text.contains("AGE-SECRET-KEY-") {
        return "(a private key, which is not shown: pass the path of a file)".to_owned();
    }
    format!("`{text}`")
}

#[cfg(test)]
mod tests;
