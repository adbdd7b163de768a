//! `audit verify`: verifies the hash chain of a stopped node's audit log, row by row, without a
//! cluster.

use std::path::Path;

use bailiwick_policy::ids::Revision;
use bailiwick_policy::impact::counted;
use bailiwick_storage::{ChainVerdict, Fault};

use super::open::{describe_owner, read_stopped};
use crate::error::BoxError;

/// Verifies the chain and returns a summary. An error says where the chain is broken.
pub fn verify(data: &Path) -> Result<String, BoxError> {
    let salvage = read_stopped(data)?;
    if let Some(Fault { place, cause, .. }) = &salvage.state_damage {
        return Err(format!(
            "the audit log in `{}` failed verification: {place}: {cause}; copy the data directory \
             if you need it as evidence. To rebuild the state, start the node, and run `bailiwick \
             audit verify` on it",
            data.display()
        )
        .into());
    }

    let chain = describe_chain(&salvage.replica.chain, salvage.replica.view.revision);
    Ok(format!("{}: {chain}", describe_owner(&salvage)))
}

/// Describes an intact chain that ends at revision `last`.
fn describe_chain(verdict: &ChainVerdict, last: Revision) -> String {
    let rows = counted(verdict.rows, "row");
    let head = hex::encode(verdict.head);
    if verdict.rows == 0 {
        return format!("{rows}: the audit log is empty at revision {last}, head {head}");
    }

    let first = verdict.from.max(Revision(1));
    let redactions = describe_redactions(verdict);
    format!(
        "{rows}, revisions {first} to {last}, head {head}: the hash chain is intact{redactions}"
    )
}

/// A further line about the redacted rows, or nothing if there are none.
pub(super) fn describe_redactions(verdict: &ChainVerdict) -> String {
    match verdict.last_erasure.filter(|_| verdict.redacted > 0) {
        Some(erasure) => format!(
            "\n{} redacted, last erasure at revision {erasure}, redaction digest {}",
            counted(verdict.redacted, "row"),
            hex::encode(verdict.redaction_digest)
        ),
        None => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use bailiwick_storage::{IdentityExpectation, Storage};

    use super::*;

    fn expected() -> IdentityExpectation {
        IdentityExpectation { cluster: "c1".to_owned(), node: 2 }
    }

    #[test]
    fn a_directory_without_an_identity_is_rejected_and_left_empty() {
        let dir = tempfile::tempdir().unwrap();
        let message = verify(dir.path()).unwrap_err().to_string();
        assert!(message.contains("not a node's data directory"), "{message}");
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0);
    }

    #[test]
    fn a_directory_in_use_is_rejected_and_a_stopped_one_is_verified() {
        let dir = tempfile::tempdir().unwrap();
        let data = dir.path().join("data");
        let opened = Storage::open(&data, &expected()).unwrap();
        let message = verify(&data).unwrap_err().to_string();
        assert!(message.contains("in use by a running node"), "{message}");
        opened.storage.close();
        drop(opened);
        let message = verify(&data).unwrap();
        assert!(message.starts_with("node 2 of cluster `c1`: 0 rows"), "{message}");
    }
}
