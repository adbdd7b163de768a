//! `check-config`: verifies the files that a configuration names, as `serve` or `follow` would.

use std::path::Path;

use bailiwick_pdp::authn::jwks::KeySets;
use bailiwick_rpc::renewal::NodeTls;
use bailiwick_storage::Identity;
use rustix::fs::{Access, access};

use crate::config::{Config, DecisionLog, FollowerConfig};
use crate::error::BoxError;
use crate::{follower, recovery};

/// Returns the first fault that would keep the node from starting. Writes nothing.
pub fn run(config: &Config) -> Result<(), BoxError> {
    let identity = Identity::read(&config.data)?;
    let node = match &identity {
        Some(identity) if config.name.is_some() => identity.node,
        Some(_) | None => config.node,
    };
    if let Some(Identity { cluster, node: owner, .. }) = &identity
        && (*cluster != config.cluster || *owner != node)
    {
        return Err(format!(
            "`data` {:?} belongs to node {owner} of cluster `{cluster}`: correct `data`, `node` or \
             `cluster`",
            config.data
        )
        .into());
    }
    NodeTls::load(config.tls.settings(), &config.cluster, node)?;
    if identity.is_none() {
        recovery::fingerprint_of(&config.first_operator)?;
    }
    KeySets::load(config.issuer_ca.as_deref(), &config.data)?;
    check_log(config.decision_log.as_ref())
}

/// Like [`run`], for a follower.
pub fn run_for_follower(config: &FollowerConfig) -> Result<(), BoxError> {
    follower::check_files(config)?;

    // The follower creates its data directory before it opens the log.
    let data = &config.data;
    let has_data = data.try_exists().map_err(|error| format!("`data` {data:?}: {error}"))?;
    let is_created = |log: &DecisionLog| log.file.parent() == Some(data) && !has_data;
    check_log(config.decision_log.as_ref().filter(|log| !is_created(log)))
}

fn check_log(log: Option<&DecisionLog>) -> Result<(), BoxError> {
    if let Some(log) = log.filter(|log| log.file != Path::new("-")) {
        let file = std::path::absolute(&log.file)?;
        let is_missing = matches!(file.try_exists(), Ok(false));
        let existing = if is_missing { file.parent().unwrap_or(&file) } else { &file };
        access(existing, Access::WRITE_OK)
            .map_err(|error| format!("cannot write `decision_log.file` {:?}: {error}", log.file))?;
    }
    Ok(())
}
