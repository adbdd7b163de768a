//! Offline operations on a data directory: taking, verifying and restoring backups, verifying the
//! audit log, and forming a cluster from the one node that is left.
//!
//! All but a restore read the directory through `open`, which changes nothing in it.
//!
//! A backup is a snapshot file, in the format that nodes send to each other. A cluster that starts
//! from a backup or from one node is a new incarnation (`renew`), which refuses the receipts and
//! the nodes of the old one. Start at `restore::restore` or `survivor::force_new_cluster`.

pub mod files;
mod input;
mod open;
mod ownership;
mod renew;
pub mod restore;
pub mod survivor;
pub mod verify;

use std::path::Path;

use bailiwick_policy::object::Secret;
use bailiwick_rpc::identity::fingerprint;
use bailiwick_rpc::tls::read_certificates;
use bailiwick_storage::DirectoryRegistry;

pub use input::Input;
pub use ownership::{ensure_accessible, ensure_same_owner};
pub use renew::{Renewal, apply_committed, renew, replace_log};
pub use restore::refuse_unfinished;

use crate::error::BoxError;

/// The fingerprint of the operator's certificate in a PEM file.
pub fn fingerprint_of(pem: &Path) -> Result<[u8; 32], BoxError> {
    let certificates =
        read_certificates(pem).map_err(|error| format!("first operator's certificate: {error}"))?;
    let first = certificates
        .first()
        .ok_or_else(|| format!("`{}` contains no certificate", pem.display()))?;
    Ok(fingerprint(first))
}

/// The secret of a credential for the operator's certificate in a PEM file.
pub(crate) fn operator_secret(pem: &Path) -> Result<Secret, BoxError> {
    fingerprint_of(pem).map(Secret::CertificateFingerprint)
}

/// Refuses a data directory whose state is known to have diverged from the cluster's.
fn refuse_diverged(data: &Path) -> Result<(), BoxError> {
    let reason = match DirectoryRegistry::divergence_in(data) {
        Ok(Some(reason)) => reason,
        Ok(None) => return Ok(()),
        Err(fault) if fault.kind.is_damage() => {
            tracing::warn!(fault.place, fault.cause, "cannot tell whether the state had diverged");
            return Ok(());
        }
        Err(fault) => return Err(fault.into()),
    };
    Err(format!(
        "the state in `{}` has diverged from the cluster's: use another surviving node or a \
         backup. The node reported: {reason}",
        data.display()
    )
    .into())
}

/// Prefixes an error with the file that it is about.
fn path_error(file: &Path, error: impl std::fmt::Display) -> BoxError {
    format!("`{}`: {error}", file.display()).into()
}
