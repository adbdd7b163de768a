//! Restores a backup into the data directory of a new cluster's first node. The other nodes start
//! with empty directories and receive the state like any node that joins later. The cluster thus
//! has a single origin, and two nodes cannot form different clusters.

use std::fs;
use std::path::{Path, PathBuf};

use bailiwick_policy::ids::Revision;
use bailiwick_policy::object::Secret;
use bailiwick_policy::state::State;
use bailiwick_storage::{IdentityExpectation, Opened, PeerNode, Receiving, Storage, TypeConfig};
use openraft::storage::{RaftLogStorage, RaftStateMachine};

use super::renew::{Renewal, renew};
use super::{Input, ensure_same_owner, files, path_error};
use crate::config::{Config, InitialMember};
use crate::error::BoxError;

/// The staging directory inside the data directory. While it exists, the restore is incomplete.
const STAGING_DIR: &str = "restoring";
/// The parts of a node's data. The identity is moved last, so a directory that has one is complete.
const PARTS: [&str; 4] = ["raft", "state", "snapshots", "identity"];
/// The parts that a node adds while it runs.
const RUNTIME_PARTS: [&str; 2] = ["folders", "usage"];

/// Rejects a data directory that holds an incomplete restore.
pub fn refuse_unfinished(data: &Path) -> Result<(), BoxError> {
    if data.join(STAGING_DIR).exists() {
        ensure_no_node_data(data)?;
        return Err(path_error(
            data,
            "a restore into this directory was interrupted: run `bailiwick-node backup restore` \
             again",
        ));
    }
    Ok(())
}

/// Rejects a leftover staging directory alongside the data of a node that has run. That data was
/// moved here after the interrupted restore.
fn ensure_no_node_data(data: &Path) -> Result<(), BoxError> {
    if RUNTIME_PARTS.iter().any(|part| data.join(part).exists()) {
        let message = "this directory is left over from an interrupted restore, and the data \
            directory already contains a node's data: delete the leftover directory, then start \
            the node";
        return Err(path_error(&data.join(STAGING_DIR), message));
    }
    Ok(())
}

/// Restores a backup, and returns a summary with the next steps.
pub async fn restore(
    mut input: Input,
    config: &Config,
    operator: Option<&Path>,
) -> Result<String, BoxError> {
    let config = &Config { node: bootstrap_node_id(config)?, ..config.clone() };
    let operator =
        operator.map(super::fingerprint_of).transpose()?.map(Secret::CertificateFingerprint);
    let data = &config.data;
    ensure_same_owner(data)?;
    prepare_directory(data)?;

    let staging = data.join(STAGING_DIR);
    let expected = IdentityExpectation { cluster: config.cluster.clone(), node: config.node };
    let mut opened = Storage::open(&staging, &expected)?;
    let (backup, revision) = match install(&mut opened, &mut input, &config.cluster).await {
        Ok(installed) => installed,
        Err(error) => {
            opened.storage.close();
            drop(opened);
            // If this fails too, the next restore removes the directory.
            drop(remove_if_exists(&staging));
            return Err(error);
        }
    };
    let retention = opened.views.load().state.retention().days.map(|days| {
        format!("\nthe audit log is now kept forever: run `bailiwick audit retention {days}d` to prune it again")
    });
    let reason = format!("restored from a backup of revision {revision}");
    let voters = config
        .initial_ids()
        .map(|(id, m)| (id, PeerNode { peer: m.peer.clone(), client: m.client.clone() }))
        .collect();
    // All data directories of the new cluster are new, so its nodes may reuse former node IDs.
    renew(
        &mut opened,
        Renewal { node: config.node, voters, retired: Vec::new(), operator, reason },
    )
    .await?;
    let restored = files::describe_state(&opened.views.load().state);
    opened.storage.close();
    drop(opened);
    publish(data)?;
    let others: Vec<String> = config
        .initial_ids()
        .filter(|(id, _)| *id != config.node)
        .map(|(id, member)| member_label(id, member))
        .collect();
    let next = if others.is_empty() {
        "start this node".to_owned()
    } else {
        format!("start this node, then {} with empty data directories", others.join(" and "))
    };
    Ok(format!(
        "backup:   {backup}\nrestored: {restored}\nnext: {next}{}",
        retention.unwrap_or_default()
    ))
}

/// This node's ID in the new cluster. Fails unless this node is the one that forms the cluster. On
/// any other node, the restored state would be stranded alongside a new, empty cluster.
fn bootstrap_node_id(config: &Config) -> Result<u64, BoxError> {
    let (lowest, first) = config.first_member().ok_or("`initial_members` is empty")?;
    if config.own_member().is_some_and(|(id, _)| id == lowest) {
        return Ok(lowest);
    }
    let own = config
        .own_member()
        .map_or_else(|| format!("node {}", config.node), |(id, member)| member_label(id, member));
    Err(format!(
        "run the restore on {}, which has the lowest ID in `initial_members` and bootstraps the \
         cluster; start {own} with an empty data directory",
        member_label(lowest, first)
    )
    .into())
}

fn member_label(id: u64, member: &InitialMember) -> String {
    member.name.as_ref().map_or_else(|| format!("node {id}"), |name| format!("`{name}`"))
}

/// Removes what an interrupted restore left behind. Rejects a directory that holds a node's data.
fn prepare_directory(data: &Path) -> Result<(), BoxError> {
    let staging = data.join(STAGING_DIR);
    if staging.exists() {
        ensure_no_node_data(data)?;
        // Any parts alongside the staging directory were moved out of it.
        for part in PARTS.map(|part| data.join(part)).into_iter().chain([staging]) {
            remove_if_exists(&part).map_err(|error| path_error(&part, error))?;
        }
    }
    match PARTS.iter().chain(&RUNTIME_PARTS).map(|part| data.join(part)).find(|part| part.exists())
    {
        Some(part) => Err(path_error(
            &part,
            "the data directory already contains a node's data, and a restore needs an empty one: \
             move the data away, or choose another directory with --data",
        )),
        None => Ok(()),
    }
}

fn remove_if_exists(path: &PathBuf) -> std::io::Result<()> {
    match fs::symlink_metadata(path) {
        Ok(found) if found.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}

/// Installs a backup into fresh storage, as if it were a snapshot from another node. Returns its
/// description and its revision.
async fn install(
    opened: &mut Opened,
    input: &mut Input,
    cluster: &str,
) -> Result<(String, Revision), BoxError> {
    let mut receiving = Receiving::create(opened.storage.snapshot_folder())?;
    let (state, ..) = input.read(|chunk| receiving.write_chunk(receiving.len(), chunk))?;
    ensure_cluster(&state, cluster).map_err(|reason| format!("{}: {reason}", input.name()))?;
    let installed = (files::describe_state(&state), state.revision);
    drop(state);
    let snapshot = receiving.finish()?;
    let meta = snapshot.meta().clone();
    RaftStateMachine::<TypeConfig>::install_snapshot(&mut opened.machine, &meta, snapshot).await?;
    if let Some(last) = meta.last_log_id {
        RaftLogStorage::<TypeConfig>::purge(&mut opened.log, last).await?;
    }
    Ok(installed)
}

fn ensure_cluster(state: &State, expected: &str) -> Result<(), String> {
    match &state.cluster {
        Some(cluster) if *cluster.id == *expected => Ok(()),
        Some(cluster) => Err(format!(
            "this is a backup of cluster `{}`, but the configuration is for cluster `{expected}`",
            cluster.id
        )),
        None => Err("nothing to restore: the backup was taken before the cluster was initialised"
            .to_owned()),
    }
}

/// Moves the parts out of the staging directory. The restore counts as incomplete until the last
/// step removes that directory.
fn publish(data: &Path) -> Result<(), BoxError> {
    let staging = data.join(STAGING_DIR);
    for part in PARTS {
        let (from, to) = (staging.join(part), data.join(part));
        fs::rename(&from, &to).map_err(|error| path_error(&from, error))?;
    }
    let sync = || fs::File::open(data).and_then(|dir| dir.sync_all());
    sync()
        .and_then(|()| fs::remove_dir_all(&staging))
        .and_then(|()| sync())
        .map_err(|error| path_error(data, error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_incomplete_restore_is_rejected_and_cleared_but_other_data_is_kept() {
        let dir = tempfile::tempdir().unwrap();
        let data = dir.path();
        fs::create_dir(data.join("lost+found")).unwrap();
        assert!(refuse_unfinished(data).is_ok() && prepare_directory(data).is_ok(), "a new device");

        fs::create_dir_all(data.join(STAGING_DIR).join("state")).unwrap();
        fs::create_dir(data.join("raft")).unwrap();
        assert!(refuse_unfinished(data).unwrap_err().to_string().contains("backup restore"));
        prepare_directory(data).unwrap();
        assert!(refuse_unfinished(data).is_ok() && !data.join("raft").exists());

        fs::create_dir(data.join(STAGING_DIR)).unwrap();
        for part in ["raft", "folders"] {
            fs::create_dir(data.join(part)).unwrap();
        }
        for result in [refuse_unfinished(data), prepare_directory(data)] {
            assert!(
                result.unwrap_err().to_string().contains(
                    "restoring`: this directory is left over from an interrupted restore"
                )
            );
        }
        for part in [STAGING_DIR, "raft", "folders"] {
            fs::remove_dir(data.join(part)).unwrap();
        }

        for part in PARTS.iter().chain(&RUNTIME_PARTS) {
            fs::write(data.join(part), "a node's").unwrap();
            assert!(prepare_directory(data).unwrap_err().to_string().contains(part));
            assert!(data.join(part).exists());
            fs::remove_file(data.join(part)).unwrap();
        }
    }
}
