//! `cluster backup`: writes a backup of the whole cluster to one file. The file gets its name only when it is complete and
//! its hash is right.

use std::path::Path;
use std::time::{Duration, Instant};

use bailiwick_admin::results::cluster::Backup;
use bailiwick_rpc::api::{BackupReply, BackupRequest};
use sha2::{Digest, Sha256};

use super::context::Context;
use super::exit::CliError;
use super::new_file::NewFile;
use super::out::Out;
use super::render::{Render, Text};
use crate::api::Api;

/// How often a backup is tried, since the node that takes it may fail in the middle.
const TRIES: usize = 3;
/// How long a node may take to write its state to disk.
const WRITTEN_WITHIN: Duration = Duration::from_secs(30 * 60);

/// Takes a backup and writes it to a file. Retries are reported to `out`.
pub(crate) async fn backup<A: Api>(
    context: &Context<'_, A>,
    file: &Path,
    out: &mut Out<'_>,
) -> Result<Backup, CliError> {
    let shown = file.display();
    if file.as_os_str() == "-" {
        return Err(CliError::Usage(
            "cannot write a backup to standard output, because it must be verified as complete: \
             specify a file"
                .to_owned(),
        ));
    }
    if file.exists() {
        return Err(CliError::Local(format!(
            "`{shown}` already exists, and backups are never overwritten: choose another name"
        )));
    }
    let BackupReply { node, id, bytes, revision, .. } =
        fetch_with_retries(context, file, out).await?;
    Ok(Backup { file: shown.to_string(), revision, bytes, sha256: id, node })
}

impl Render for Backup {
    fn render(&self, text: &mut Text) {
        let Self { file, revision, bytes, sha256, node } = self;
        text.line(format!(
            "backed up revision {revision} to `{file}` ({bytes} bytes, from node {node})"
        ));
        text.line(format!("sha256 {sha256}"));
    }
}

async fn fetch_with_retries<A: Api>(
    context: &Context<'_, A>,
    path: &Path,
    out: &mut Out<'_>,
) -> Result<BackupReply, CliError> {
    for _again in 1..TRIES {
        let mut request = BackupRequest::default();
        match fetch(context, path, &mut request).await {
            // The backup had begun, and its node has gone or has dropped it.
            Err(CliError::Call(fault)) if !request.id.is_empty() => {
                out.note(&format!("{fault}; restarting the backup on any available node"))?
            }
            ended => return ended,
        }
    }
    fetch(context, path, &mut BackupRequest::default()).await
}

async fn fetch<A: Api>(
    context: &Context<'_, A>,
    path: &Path,
    request: &mut BackupRequest,
) -> Result<BackupReply, CliError> {
    // The backup contains hashes of secrets, so nobody else may read it.
    let mut file = NewFile::with_mode(path, 0o600)?;
    let (mut hash, began) = (Sha256::new(), Instant::now());
    loop {
        let reply = context.api.backup(request.clone()).await?;
        (request.node, request.index) = (Some(reply.node), Some(reply.index));
        if reply.id.is_empty() {
            if began.elapsed() > WRITTEN_WITHIN {
                return Err(CliError::Local(format!(
                    "timed out: node {} has not finished writing the backup after {} minutes; \
                     check its log",
                    reply.node,
                    WRITTEN_WITHIN.as_secs() / 60
                )));
            }
            continue;
        }
        file.write(&reply.data)?;
        hash.update(&reply.data);
        request.id.clone_from(&reply.id);
        request.offset += reply.data.len() as u64;
        if request.offset < reply.bytes && !reply.data.is_empty() {
            continue;
        }
        let sha256: String = hash.finalize().iter().map(|byte| format!("{byte:02x}")).collect();
        if sha256 != reply.id {
            return Err(CliError::Local(format!(
                "checksum mismatch in the backup received from node {}: run the backup again",
                reply.node
            )));
        }
        file.finish()?;
        return Ok(reply);
    }
}
