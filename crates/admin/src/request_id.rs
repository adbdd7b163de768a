//! Derives the request IDs of batches from one base ID, so that a retry finds their outcomes.
//!
//! A derived ID keeps the base's timestamp and replaces only its low 32 bits. The derivation is
//! part of the release contract: a retry by another version must produce the same IDs.

use bailiwick_policy::codec::without_expiry;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::RequestId;
use bailiwick_policy::mutation::Mutation;
use bailiwick_rpc::api::{ApiError, encode_command};
use sha2::{Digest, Sha256};

/// The low bits that a derived ID replaces.
const DERIVED_BITS: u32 = 32;
/// The low bits that hold the number of an import's batch. The attempt is in the 8 above them.
const BATCH_BITS: u32 = 24;

/// Derives an ID from the bytes that identify a request.
///
/// The cluster answers a known ID with its first outcome, whatever the command is. Hashing the
/// request into the ID keeps a reused base ID from hiding a different change.
pub fn derive(base: RequestId, fingerprint: &[u8]) -> RequestId {
    let hash = Sha256::digest(fingerprint);
    with_low_bits(base, hash.iter().take(4).fold(0, |low, byte| low << 8 | u32::from(*byte)))
}

/// Derives an ID from the wire encoding of a command.
pub fn for_command(base: RequestId, command: &Command) -> Result<RequestId, ApiError> {
    let encoded = match command {
        // The first attempt increments the catalogue's version, so a retry carries another one.
        Command::SetPlatform { platform } => {
            let mut platform = platform.clone();
            platform.version = 0;
            encode_command(&Command::SetPlatform { platform })?
        }
        // The ID stays in the audit log. The base's replaced bits salt the hash of the user's ID.
        _ if is_erasure(command) => {
            [base.0.to_be_bytes().as_slice(), encode_command(command)?.as_slice()].concat().into()
        }
        // An expiry depends on the time of the attempt.
        _ => encode_command(&without_expiry(command.clone()))?,
    };
    Ok(derive(base, &encoded))
}

fn is_erasure(command: &Command) -> bool {
    matches!(Mutation::from(command).without_proposal(), Mutation::EraseUser { .. })
}

/// Derives the ID of an import's batch, counted from 1. A rejection is recorded under its ID, so
/// sending a rejected batch again needs a new `attempt`.
pub fn for_import_batch(job: RequestId, batch: usize, attempt: u8) -> RequestId {
    let number = (batch & ((1 << BATCH_BITS) - 1)) as u32;
    with_low_bits(job, u32::from(attempt) << BATCH_BITS | number)
}

/// Returns whether two IDs were derived from the same base.
pub fn have_same_base(one: RequestId, other: RequestId) -> bool {
    one.0 >> DERIVED_BITS == other.0 >> DERIVED_BITS
}

fn with_low_bits(base: RequestId, low: u32) -> RequestId {
    RequestId(base.0 >> DERIVED_BITS << DERIVED_BITS | u128::from(low))
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::object::Platform;

    use super::*;

    const BASE: RequestId = RequestId(0x0197_5f00_0000_1234_5678_9abc_def0_1234);

    #[test]
    fn derived_ids_are_those_of_released_versions() {
        // SHA-256 of `abc` starts with ba7816bf (FIPS 180-2).
        assert_eq!(derive(BASE, b"abc").0, 0x0197_5f00_0000_1234_5678_9abc_ba78_16bf);
        assert_eq!(for_import_batch(BASE, 1, 0).0, 0x0197_5f00_0000_1234_5678_9abc_0000_0001);
        assert_eq!(for_import_batch(BASE, 258, 3).0, 0x0197_5f00_0000_1234_5678_9abc_0300_0102);
        let command =
            Command::EditOrg { org: "acme".parse().unwrap(), name: "Acme".parse().unwrap() };
        assert_eq!(
            for_command(BASE, &command).unwrap().0,
            0x0197_5f00_0000_1234_5678_9abc_6df6_4653
        );
    }

    #[test]
    fn a_catalogue_has_one_id_whatever_its_version() {
        let id = |version, host: &str| {
            let platform =
                Platform { version, issuer_hosts: vec![host.into()], ..Platform::default() };
            for_command(BASE, &Command::SetPlatform { platform: Box::new(platform) }).unwrap()
        };
        assert_eq!(id(3, "a.example"), id(4, "a.example"));
        assert_ne!(id(3, "a.example"), id(3, "b.example"));
    }

    #[test]
    fn derived_ids_keep_the_base_and_its_timestamp() {
        let id = derive(BASE, b"abc");
        assert!(have_same_base(id, for_import_batch(BASE, 7, 1)));
        assert!(!have_same_base(id, RequestId(BASE.0 ^ 1 << 32)));
        assert_eq!(id.made_at(), BASE.made_at());
    }
}
