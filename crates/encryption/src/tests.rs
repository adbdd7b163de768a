//! Round trips, and the errors for unusable keys and damaged streams.

use std::io::Read;
use std::path::{Path, PathBuf};

use age::secrecy::ExposeSecret;
use age::{pq, x25519};

use super::*;

/// The size of a chunk of the age format.
const CHUNK_BYTES: usize = 64 * 1024;

fn file(directory: &Path, name: &str, text: &str) -> PathBuf {
    std::fs::write(directory.join(name), text).unwrap();
    directory.join(name)
}

/// Returns a new public key, and the file with its private key.
fn key_pair(directory: &Path, name: &str) -> (String, PathBuf) {
    let key = x25519::Identity::generate();
    (key.to_public().to_string(), file(directory, name, key.to_string().expose_secret()))
}

fn encrypt(recipients: &Recipients, data: &[u8]) -> Vec<u8> {
    let mut output = Vec::new();
    let mut writer = recipients.writer(&mut output).unwrap();
    writer.write_all(data).unwrap();
    writer.finish().unwrap();
    output
}

fn decrypt(data: &[u8], identities: &[PathBuf]) -> Result<Vec<u8>, DecryptError> {
    let mut plaintext = Vec::new();
    reader(data, identities)?.0.read_to_end(&mut plaintext)?;
    Ok(plaintext)
}

#[test]
fn every_recipient_can_decrypt_and_nobody_else() {
    let directory = tempfile::tempdir().unwrap();
    let [first, second, other] = ["1", "2", "3"].map(|name| key_pair(directory.path(), name));
    let list = file(directory.path(), "list", &format!("# on call\r\n\r\n {}\r\n", second.0));
    let encrypted = encrypt(&Recipients::load(&[first.0], &[list]).unwrap(), b"policy");
    assert_eq!(decrypt(&encrypted, &[first.1]).unwrap(), b"policy");
    assert_eq!(decrypt(&encrypted, &[other.1.clone(), second.1]).unwrap(), b"policy");
    assert!(matches!(decrypt(&encrypted, &[other.1]), Err(DecryptError::WrongKey)));
    assert!(matches!(decrypt(&encrypted, &[]), Err(DecryptError::NoIdentity)));
    let public = directory.path().join("list");
    assert!(matches!(decrypt(&encrypted, &[public]), Err(DecryptError::InvalidIdentity { .. })));
}

#[test]
fn post_quantum_keys_work_but_not_together_with_classic_ones() {
    let directory = tempfile::tempdir().unwrap();
    let key = pq::Identity::generate();
    let identity = file(directory.path(), "pq", key.to_string().expose_secret());
    let keys = [key.to_public().to_string(), key_pair(directory.path(), "classic").0];
    let encrypted = encrypt(&Recipients::load(&keys[..1], &[]).unwrap(), b"policy");
    assert_eq!(decrypt(&encrypted, &[identity]).unwrap(), b"policy");
    assert!(matches!(Recipients::load(&keys, &[]), Err(RecipientError::Mixed)));
}

#[test]
fn without_recipients_data_passes_through() {
    for data in [&b""[..], b"age", b"a backup that is not encrypted"] {
        assert_eq!(encrypt(&Recipients::default(), data), data);
        assert_eq!(decrypt(data, &[]).unwrap(), data);
    }
}

#[test]
fn a_truncated_or_altered_stream_fails() {
    let directory = tempfile::tempdir().unwrap();
    let (key, identity) = key_pair(directory.path(), "key");
    let identities = [identity];
    let encrypted = encrypt(&Recipients::load(&[key], &[]).unwrap(), &vec![7; CHUNK_BYTES + 100]);
    // The last chunk has 100 bytes and a tag of 16.
    for length in [30, 1_000, encrypted.len() - 116, encrypted.len() - 1] {
        assert!(decrypt(&encrypted[..length], &identities).is_err(), "{length} bytes");
    }
    let mut altered = encrypted;
    altered[1_000] ^= 1;
    assert!(decrypt(&altered, &identities).is_err());
}

#[test]
fn an_unusable_recipient_is_located_but_not_quoted() {
    let directory = tempfile::tempdir().unwrap();
    let (key, private) = key_pair(directory.path(), "private");
    let error = |keys: &[String], files: &[PathBuf]| {
        Recipients::load(keys, files).err().expect("an error").to_string()
    };
    let message = error(&[], &[private]);
    assert!(message.contains("private`, line 1: this is a private key"), "{message}");
    assert!(!message.contains("AGE-SECRET-KEY"), "{message}");
    assert!(error(&[key, String::new()], &[]).starts_with("recipient 2 of --encrypt-to: invalid"));
    let comments = file(directory.path(), "comments", "# add a key here\n");
    assert!(error(&[], &[comments]).contains("lists no recipient"));
    assert!(error(&[], &[directory.path().join("missing")]).contains("cannot read"));
}

#[test]
fn a_private_key_in_place_of_a_path_is_not_shown() {
    let key = x25519::Identity::generate().to_string().expose_secret().to_owned();
    let as_path = [PathBuf::from(&key)];
    let errors = [
        reader(&b""[..], &as_path).err().unwrap().to_string(),
        Recipients::load(&[], &as_path).err().unwrap().to_string(),
    ];
    for error in errors {
        assert!(!error.contains(&key) && error.contains("pass the path of a file"), "{error}");
    }
}
