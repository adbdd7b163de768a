//! Signs requests as the Standard Webhooks specification describes.

use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::hmac;
use sha2::{Digest, Sha256};

use crate::exit::CliError;
use crate::output::mail::read_secret;

/// The shortest secret that the specification allows.
const SECRET_BYTES_MIN: usize = 24;

pub(super) struct Signer(hmac::Key);

impl Signer {
    pub fn read(file: &Path) -> Result<Self, CliError> {
        Self::parse(&read_secret(file)?).ok_or_else(|| {
            CliError::Usage(format!(
                "invalid --webhook-secret-file {}: expected `whsec_` and at least \
                 {SECRET_BYTES_MIN} bytes in Base64, as from `echo whsec_$(openssl rand -base64 32)`",
                file.display()
            ))
        })
    }

    /// The ID depends only on the body, so a repeated message has the same one after a restart.
    pub fn headers(&self, body: &str, unix_s: u64) -> [(&'static str, String); 3] {
        let id = format!("msg_{}", hex::encode(Sha256::digest(body)));
        let signature = self.sign(&id, unix_s, body);
        [
            ("webhook-id", id),
            ("webhook-timestamp", unix_s.to_string()),
            ("webhook-signature", signature),
        ]
    }

    fn parse(secret: &str) -> Option<Self> {
        let secret = secret.trim();
        let key = STANDARD.decode(secret.strip_prefix("whsec_").unwrap_or(secret)).ok()?;
        (key.len() >= SECRET_BYTES_MIN).then(|| Self(hmac::Key::new(hmac::HMAC_SHA256, &key)))
    }

    fn sign(&self, id: &str, unix_s: u64, body: &str) -> String {
        let tag = hmac::sign(&self.0, format!("{id}.{unix_s}.{body}").as_bytes());
        format!("v1,{}", STANDARD.encode(tag))
    }
}
