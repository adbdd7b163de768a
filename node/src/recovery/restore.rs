//! Restores a backup into the data of a new cluster's first node. The others start on empty folders and are sent the state, as any node
//! that comes later. So there is one place at which the cluster begins, and no two nodes can form different ones.

use std::fs;
use std::io::{Read, Seek, SeekFrom};

use std::path::{Path, PathBuf};

use bailiwick_policy::object::Secret;
use bailiwick_storage::engine::Engine;
use bailiwick_storage::{IdentityExpectation, Opened, PeerNode, Receiving, Storage, TypeConfig};
use openraft::storage::{RaftLogStorage, RaftStateMachine};

use super::ensure_same_owner;
use super::renew::{Renewal, renew};
use super::{at, files};
use crate::config::Config;
use crate::error::BoxError;

/// The folder, within the data folder, in which the node's data is made. While it is there, the data is not whole.
const UNFINISHED: &str = "restoring";
/// What a node's data is made of. The identity comes last: a folder with one is whole.
const PARTS: [&str; 4] = ["raft", "state", "snapshots", "identity"];
/// What a node adds while it runs.
const LATER: [&str; 2] = ["folders", "usage"];
/// Bytes that are read at once.
const COPY_BYTES: usize = 4 * 1024 * 1024;

/// Refuses a data folder into which a backup was restored in part.
pub fn refuse_unfinished(data: &Path) -> Result<(), BoxError> {
    if data.join(UNFINISHED).exists() {
        not_beside_a_node(data)?;
        return Err(at(
            data,
            "a backup was restored into this folder and did not come to its end: run `bailiwick-node backup restore` again",
        ));
    }
    Ok(())
}

/// Refuses what an unfinished restoration has left beside the data of a node that has run, which was moved here since.
fn not_beside_a_node(data: &Path) -> Result<(), BoxError> {
    if LATER.iter().any(|part| data.join(part).exists()) {
        let told = "this is left of a restoration that did not come to its end, beside the data of a node: delete it, and start the node";
        return Err(at(&data.join(UNFINISHED), told));
    }
    Ok(())
}

/// Restores a backup, and says what is to be done next.
pub async fn restore(
    file: &Path,
    config: &Config,
    operator: Option<&Path>,
) -> Result<String, BoxError> {
    first_node(config)?;
    let operator =
        operator.map(super::fingerprint_of).transpose()?.map(Secret::CertificateFingerprint);
    let data = &config.data;
    ensure_same_owner(data)?;
    let (state, _) = files::read(file)?;
    match &state.cluster {
        Some(cluster) if *cluster.id == *config.cluster => {}
        Some(cluster) => {
            return Err(at(
                file,
                format!(
                    "this is a backup of cluster `{}`, and the configuration is of cluster `{}`",
                    cluster.id, config.cluster
                ),
            ));
        }
        None => {
            return Err(at(
                file,
                "this is the backup of a cluster that has no first entry yet: there is nothing to restore",
            ));
        }
    }
    let told = files::told(&state);
    let reason = format!("restored from a backup of revision {}", state.revision);
    drop(state);
    make_room(data)?;

    let made = data.join(UNFINISHED);
    let expected = IdentityExpectation { cluster: config.cluster.clone(), node: config.node };
    let mut opened = Storage::open(&made, &expected)?;
    install(&mut opened, file).await?;
    let voters = config
        .initial_members
        .iter()
        .map(|m| (m.id, PeerNode { peer: m.peer.clone(), client: m.client.clone() }))
        .collect();
    // Every folder of the new cluster is a new one, so its nodes may have ids of former ones.
    renew(
        &mut opened,
        Renewal { node: config.node, voters, retired: Vec::new(), operator, reason },
    )
    .await?;
    let now = files::told(&opened.views.load().state);
    opened.storage.close();
    drop(opened);
    publish(data)?;
    let others: Vec<String> = config
        .initial_members
        .iter()
        .filter(|m| m.id != config.node)
        .map(|m| format!("node {}", m.id))
        .collect();
    let next = if others.is_empty() {
        "start this node".to_owned()
    } else {
        format!("start this node, and {} on empty data folders", others.join(" and "))
    };
    Ok(format!("the backup: {told}\nrestored:   {now}\nnext: {next}"))
}

/// Only the node that forms a cluster may begin with a state: another would be left with it beside a new, empty cluster.
fn first_node(config: &Config) -> Result<(), BoxError> {
    match config.initial_members.iter().map(|m| m.id).min() {
        Some(least) if least == config.node => Ok(()),
        Some(least) => {
            let told = format!(
                "restore on node {least}, which has the least id of `initial_members` and forms the cluster; node {} starts on an empty data folder",
                config.node
            );
            Err(told.into())
        }
        None => Err("`initial_members` is empty".into()),
    }
}

/// Takes away what an earlier restoration has left unfinished; refuses a folder with data of a node.
fn make_room(data: &Path) -> Result<(), BoxError> {
    let unfinished = data.join(UNFINISHED);
    if unfinished.exists() {
        not_beside_a_node(data)?;
        // All parts beside it came out of it.
        for part in PARTS.map(|part| data.join(part)).into_iter().chain([unfinished]) {
            remove(&part).map_err(|why| at(&part, why))?;
        }
    }
    match PARTS.iter().chain(&LATER).map(|part| data.join(part)).find(|part| part.exists()) {
        Some(part) => Err(at(
            &part,
            "there is data of a node already, and a backup is restored into an empty folder: move it away, or name another by --data",
        )),
        None => Ok(()),
    }
}

fn remove(path: &PathBuf) -> std::io::Result<()> {
    match fs::symlink_metadata(path) {
        Ok(found) if found.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
        Err(why) if why.kind() == std::io::ErrorKind::NotFound => Ok(()),
        Err(why) => Err(why),
    }
}

/// Has a storage that is new take over the state of a backup, as if another node had sent it.
async fn install<E: Engine>(opened: &mut Opened<E>, file: &Path) -> Result<(), BoxError> {
    let mut source = fs::File::open(file).map_err(|why| at(file, why))?;
    let mut receiving = Receiving::create(opened.storage.snapshot_folder())?;
    let mut chunk = Vec::new();
    loop {
        source.seek(SeekFrom::Start(receiving.len())).map_err(|why| at(file, why))?;
        chunk.clear();
        source
            .by_ref()
            .take(COPY_BYTES as u64)
            .read_to_end(&mut chunk)
            .map_err(|why| at(file, why))?;
        if chunk.is_empty() {
            break;
        }
        receiving.write_chunk(receiving.len(), &chunk)?;
    }
    let snapshot = receiving.finish()?;
    let meta = snapshot.meta().clone();
    RaftStateMachine::<TypeConfig>::install_snapshot(&mut opened.machine, &meta, snapshot).await?;
    if let Some(last) = meta.last_log_id {
        RaftLogStorage::<TypeConfig>::purge(&mut opened.log, last).await?;
    }
    Ok(())
}

/// Moves the parts to where a node looks for them. Until the last step the folder counts as unfinished.
fn publish(data: &Path) -> Result<(), BoxError> {
    let made = data.join(UNFINISHED);
    for part in PARTS {
        let (from, to) = (made.join(part), data.join(part));
        fs::rename(&from, &to).map_err(|why| at(&from, why))?;
    }
    let sync = || fs::File::open(data).and_then(|folder| folder.sync_all());
    sync()
        .and_then(|()| fs::remove_dir_all(&made))
        .and_then(|()| sync())
        .map_err(|why| at(data, why))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_restored_in_part_serves_nobody_and_is_made_anew_and_other_data_is_left_alone() {
        let folder = tempfile::tempdir().unwrap();
        let data = folder.path();
        fs::create_dir(data.join("lost+found")).unwrap();
        assert!(refuse_unfinished(data).is_ok() && make_room(data).is_ok(), "a new device");

        fs::create_dir_all(data.join(UNFINISHED).join("state")).unwrap();
        fs::create_dir(data.join("raft")).unwrap();
        assert!(refuse_unfinished(data).unwrap_err().to_string().contains("backup restore"));
        make_room(data).unwrap();
        assert!(refuse_unfinished(data).is_ok() && !data.join("raft").exists());

        fs::create_dir(data.join(UNFINISHED)).unwrap();
        for part in ["raft", "folders"] {
            fs::create_dir(data.join(part)).unwrap();
        }
        for refused in [refuse_unfinished(data), make_room(data)] {
            assert!(
                refused
                    .unwrap_err()
                    .to_string()
                    .contains("restoring`: this is left of a restoration")
            );
        }
        for part in [UNFINISHED, "raft", "folders"] {
            fs::remove_dir(data.join(part)).unwrap();
        }

        for part in PARTS.iter().chain(&LATER) {
            fs::write(data.join(part), "a node's").unwrap();
            assert!(make_room(data).unwrap_err().to_string().contains(part));
            assert!(data.join(part).exists());
            fs::remove_file(data.join(part)).unwrap();
        }
    }
}
