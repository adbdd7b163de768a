//! Access tokens: 256 random bits as text. A token is shown once, and only its hash is stored.

use std::fmt;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::limits::TOKEN_BYTES_MAX;

/// A bearer token. `Debug` does not print it, and it has no `Display`.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Token(String);

/// An invalid access token. The message does not include the text.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("invalid access token: expected 1 to {TOKEN_BYTES_MAX} visible ASCII characters")]
pub struct BadToken;

/// The prefix of generated tokens. Secret scanners recognise leaked tokens by it, and gateways use
/// it to withhold them from upstream APIs.
pub const PREFIX: &str = "bw_";

impl Token {
    /// Generates a random token.
    pub fn generate() -> Self {
        let bits: [u8; 32] = rand::random();
        let hex: String = bits.iter().map(|byte| format!("{byte:02x}")).collect();
        Self(format!("{PREFIX}{hex}"))
    }

    /// Parses a token from user input or a file, ignoring trailing line breaks.
    pub fn parse(text: &str) -> Result<Self, BadToken> {
        let text = text.trim_end_matches(['\r', '\n']);
        if text.is_empty()
            || text.len() > TOKEN_BYTES_MAX
            || !text.bytes().all(|b| b.is_ascii_graphic())
        {
            return Err(BadToken);
        }
        Ok(Self(text.to_owned()))
    }

    /// The SHA-256 hash, which is stored and compared. A long random secret needs no slower hash.
    pub fn hash(&self) -> [u8; 32] {
        Sha256::digest(self.0.as_bytes()).into()
    }

    /// The secret itself, to be shown once or sent.
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token(hidden)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_differ_and_never_show_themselves() {
        let (one, two) = (Token::generate(), Token::generate());
        assert_ne!(one, two);
        assert_ne!(one.hash(), two.hash());
        assert_eq!(one.reveal().len(), 67);
        assert!(!format!("{one:?}").contains(one.reveal()));
        assert_eq!(Token::parse(&format!("{}\n", one.reveal())), Ok(one));
        assert!(
            Token::parse("").is_err()
                && Token::parse("a b").is_err()
                && Token::parse(&"x".repeat(600)).is_err()
        );
    }
}
