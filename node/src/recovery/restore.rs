//! Restores a backup into the data directory of a new cluster's first node. The other nodes start
//! with empty directories and receive the state like any node that joins later. The cluster thus
//! has a single origin, and two nodes cannot form different clusters.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use bailiwick_policy::ids::Revision;
use bailiwick_policy::object::Secret;
use bailiwick_policy::state::State;
use bailiwick_storage::{
    IdentityExpectation, Opened, PeerNode, Receiving, Storage, TypeConfig, exists,
};
use openraft::storage::{RaftLogStorage, RaftStateMachine};

use super::renew::{Renewal, renew};
use super::{Input, ensure_accessible, ensure_same_owner, files, operator_secret, path_error};
use crate::config::{Config, InitialMember};
use crate::error::BoxError;

/// The staging directory inside the data directory. While it exists, the restore is incomplete.
const STAGING_DIR: &str = "restoring";
/// The parts of a node's data. The identity is moved last, so a directory that has one is complete.
const PARTS: [&str; 4] = ["raft", "state", "snapshots", "identity"];
/// The parts that a node adds while it runs.
const RUNTIME_PARTS: [&str; 2] = ["folders", "usage"];

/// Restores a backup, and returns a summary with the next steps.
///
/// The node's data is built in a staging directory. If the process dies while that exists, the node
/// refuses to start, and a repeated restore discards all partial work.
pub async fn restore(
    mut input: Input,
    config: &Config,
    operator: Option<&Path>,
) -> Result<String, BoxError> {
    let config = &Config { node: bootstrap_node_id(config)?, ..config.clone() };
    let operator = operator.map(|file| operator_secret(file).map(|it| (file, it))).transpose()?;
    let data = &config.data;
    ensure_same_owner(data)?;
    ensure_accessible(data)?;
    prepare_directory(data)?;

    // Opening the storage creates the staging directory, and syncs its name.
    let staging = data.join(STAGING_DIR);
    let expected = IdentityExpectation { cluster: config.cluster.clone(), node: config.node };
    let mut opened = Storage::open(&staging, &expected)?;

    let (backup, revision) = match install(&mut opened, &mut input, &config.cluster).await {
        Ok(installed) => installed,
        Err(error) => {
            close(opened);
            // If this fails too, the next restore removes the directory.
            drop(remove_if_exists(&staging));
            return Err(error);
        }
    };
    // Read the retention before the new incarnation clears it.
    let retention_note = describe_cleared_retention(&opened.views.load().state);
    let (operator, access) = choose_operator(&opened.views.load().state, config, operator);

    let renewal = Renewal {
        node: config.node,
        voters: initial_voters(config),
        // All data directories of the new cluster are new, so its nodes may reuse former node IDs.
        retired: Vec::new(),
        operator,
        reason: format!("restored from a backup of revision {revision}"),
    };
    renew(&mut opened, renewal).await?;
    let restored = files::describe_state(&opened.views.load().state);

    close(opened);
    publish(data)?;

    let next = describe_next_step(config);
    Ok(format!(
        "backup:   {backup}\nrestored: {restored}\n{access}\nnext: {next}\nthen: run `bailiwick \
         audit undone FILE` on the lost cluster's audit feed or export, to list the revocations, \
         suspensions and erasures to repeat{retention_note}"
    ))
}

/// The certificate to register, and a line that says who can connect. The operator's own may be
/// newer than the backup. A revoked one is registered again only on request, since it may be stolen.
fn choose_operator(
    state: &State,
    config: &Config,
    given: Option<(&Path, Secret)>,
) -> (Option<Secret>, String) {
    let file = given.as_ref().map_or(config.first_operator.as_path(), |(file, _)| file);
    let (secret, status) = match operator_secret(file) {
        _ if given.is_some() => (given.map(|(_, secret)| secret), "can connect"),
        Err(_unreadable) => (None, "cannot be read"),
        Ok(secret) => match state.credential_with(&secret) {
            None => (Some(secret), "was not in the backup, and is now registered"),
            Some(known) if known.revoked => (None, "stays revoked"),
            Some(_known) => (None, "is registered"),
        },
    };
    let line = format!(
        "operator: `{}` {status}. If your profile has another credential, which is newer than the \
         backup, start the nodes and run `bailiwick-node operator rescue`",
        file.display()
    );
    (secret, line)
}

/// Rejects a data directory that holds an incomplete restore.
pub fn refuse_unfinished(data: &Path) -> Result<(), BoxError> {
    if exists(&data.join(STAGING_DIR))? {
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

/// This node's ID in the new cluster. Fails unless this node is the one that forms the cluster. On
/// any other node, the restored state would be stranded alongside a new, empty cluster.
fn bootstrap_node_id(config: &Config) -> Result<u64, BoxError> {
    let (lowest, first) = config.first_member().ok_or("`initial_members` is empty")?;
    if config.own_member().is_some_and(|(id, _)| id == lowest) {
        return Ok(lowest);
    }

    let own = match config.own_member() {
        Some((id, member)) => member_label(id, member),
        None => format!("node {}", config.node),
    };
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
    if exists(&staging)? {
        ensure_no_node_data(data)?;

        // Any parts alongside the staging directory were moved out of it. The directory is removed
        // last, so that the restore still counts as incomplete if the process dies here.
        for part in PARTS.map(|part| data.join(part)).into_iter().chain([staging]) {
            remove_if_exists(&part).map_err(|error| path_error(&part, error))?;
        }
    }

    let mut parts = PARTS.iter().chain(&RUNTIME_PARTS).map(|part| data.join(part));
    match parts.find(|part| part.exists()) {
        Some(part) => Err(path_error(
            &part,
            "the data directory already contains a node's data, and a restore needs an empty one: \
             move the data away, or choose another directory with --data",
        )),
        None => Ok(()),
    }
}

fn remove_if_exists(path: &Path) -> std::io::Result<()> {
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
    let mut receiving = Receiving::create(opened.storage.snapshot_directory())?.using_reserve();
    let (state, ..) = input.read(|chunk| receiving.write_chunk(receiving.len(), chunk))?;
    ensure_cluster(&state, cluster).map_err(|reason| format!("{}: {reason}", input.name()))?;
    let installed = (files::describe_state(&state), state.revision);
    // Free the state first, because the following steps decode it again.
    drop(state);

    let snapshot = receiving.finish()?;
    let meta = snapshot.meta().clone();
    RaftStateMachine::<TypeConfig>::install_snapshot(&mut opened.machine, &meta, snapshot).await?;

    // Purging makes the empty log continue after the snapshot's last entry.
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

fn initial_voters(config: &Config) -> BTreeMap<u64, PeerNode> {
    config
        .initial_ids()
        .map(|(id, member)| {
            (id, PeerNode { peer: member.peer.clone(), client: member.client.clone() })
        })
        .collect()
}

/// Flushes the storage and releases its files, so that they can be moved or deleted.
fn close(opened: Opened) {
    opened.storage.close();
    drop(opened);
}

/// Moves the parts out of the staging directory, which completes the restore.
fn publish(data: &Path) -> Result<(), BoxError> {
    let staging = data.join(STAGING_DIR);
    let sync = || fs::File::open(data).and_then(|dir| dir.sync_all());
    let fail = |error: std::io::Error| path_error(data, error);

    // After a crash here, some parts may have moved. A repeated restore deletes them.
    for part in PARTS {
        let staged = staging.join(part);
        fs::rename(&staged, data.join(part)).map_err(|error| path_error(&staged, error))?;
    }
    sync().map_err(fail)?;

    // Removing the staging directory is the commit point, so the renames must be durable first.
    fs::remove_dir_all(&staging).map_err(fail)?;
    sync().map_err(fail)
}

/// A further line if the backup's state limits the audit retention, or else nothing.
fn describe_cleared_retention(state: &State) -> String {
    match state.retention().days {
        Some(days) => format!(
            "\nthe audit log is now kept forever: run `bailiwick audit retention {days}d` to prune \
             it again"
        ),
        None => String::new(),
    }
}

fn describe_next_step(config: &Config) -> String {
    let others: Vec<String> = config
        .initial_ids()
        .filter(|(id, _)| *id != config.node)
        .map(|(id, member)| member_label(id, member))
        .collect();

    if others.is_empty() {
        "start this node".to_owned()
    } else {
        format!("start this node, then {} with empty data directories", others.join(" and "))
    }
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
