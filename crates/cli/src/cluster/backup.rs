//! `cluster backup`: downloads a backup of the whole cluster to a file, a directory or standard
//! output, and optionally encrypts it on the way.

pub(crate) mod directory;

use std::io::{self, Write};
use std::path::Path;
use std::time::{Duration, Instant};

use bailiwick_admin::results::cluster::Backup;
use bailiwick_encryption::Recipients;
use bailiwick_rpc::api::{ApiError, BackupReply, BackupRequest};
use bailiwick_rpc::call::WhoAmIRequest;
use sha2::{Digest, Sha256};

use crate::api::{Api, CallError};
use crate::args::BackupArgs;
use crate::context::Context;
use crate::exit::{CliError, Exit};
use crate::output::new_file::{NewFile, exists};
use crate::output::out::Out;
use crate::output::render::{Render, Report, Text};
use directory::Series;

/// How often a backup to a file is attempted, since its node may fail during the download.
const ATTEMPTS: usize = 3;
/// How long a node may take to write its state to disk.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(30 * 60);
/// How often the cluster is probed until a node has accepted the request.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

/// Takes a backup, and prints its summary.
pub(crate) async fn backup(
    context: &Context<'_>,
    args: &BackupArgs,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let (api, target) = (context.api, args.file.as_path());
    let is_directory = !args.is_stdout() && exists(target)? && target.is_dir();
    if !is_directory && (args.keep.is_some() || target.to_string_lossy().ends_with('/')) {
        return Err(CliError::Usage(format!(
            "`{}` is not a directory: create it, or specify a file without --keep",
            target.display()
        )));
    }
    let recipients = Recipients::load(&args.encrypt_to, &args.recipients_file)
        .map_err(|error| CliError::Usage(error.to_string()))?;
    if args.is_stdout() {
        return to_stdout(context, &recipients, out).await;
    }
    if !is_directory {
        let backup = to_file(api, target, &recipients, out).await?;
        return out.report(&backup);
    }
    let caller = api.call(WhoAmIRequest::new()).await.map_err(without_quorum)?;
    let series = Series::new(target, &caller.cluster)?;
    let now = caller.now.unwrap_or_else(directory::local_time);
    let mut backup =
        to_file(api, &series.path(now, !recipients.is_empty()), &recipients, out).await?;
    if let Some(keep) = args.keep {
        backup.deleted = series.prune(now, keep).map_err(|error| {
            CliError::Local(format!("the backup `{}` is complete, but {error}", backup.file))
        })?;
    }
    out.report(&backup)
}

impl Render for Backup {
    fn render(&self, text: &mut Text) {
        text.lines(summary_lines(self));
    }
}

fn summary_lines(backup: &Backup) -> Vec<String> {
    let Backup { file, revision, bytes, sha256, node, encrypted, deleted } = backup;
    let target = if file == "-" { "standard output".to_owned() } else { format!("`{file}`") };
    let size = if *encrypted { "bytes before encryption" } else { "bytes" };
    let mut lines = vec![format!(
        "backed up revision {revision} to {target} ({bytes} {size}, from node {node})"
    )];
    // The checksum is that of the plaintext, so it would not match an encrypted file.
    lines.extend((!encrypted).then(|| format!("sha256 {sha256}")));
    lines.extend(deleted.iter().map(|file| format!("deleted `{file}`")));
    lines
}

/// Streams a backup. It cannot be restarted, because its first part has already been read.
async fn to_stdout(
    context: &Context<'_>,
    recipients: &Recipients,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    if out.columns.is_some() {
        return Err(CliError::Usage(
            "cannot write a backup to a terminal: redirect standard output, or specify a file"
                .to_owned(),
        ));
    }
    let (mut request, stdout) = (BackupRequest::default(), Path::new("-"));
    let reply = download(context.api, &mut request, recipients, &mut *out.stdout, stdout).await?;
    confirm(context.api, request, out).await?;
    let backup = describe(stdout, reply, recipients);
    let lines = if context.common.json {
        vec![backup.to_json()?.to_string()]
    } else {
        summary_lines(&backup)
    };
    lines.iter().try_for_each(|line| out.note(line))?;
    Ok(Exit::Done)
}

/// Writes a file, which gets its name only when it is complete and synced.
async fn to_file(
    api: &dyn Api,
    path: &Path,
    recipients: &Recipients,
    out: &mut Out<'_>,
) -> Result<Backup, CliError> {
    if exists(path)? {
        return Err(CliError::Local(format!(
            "`{}` already exists, and backups are never overwritten: choose another name",
            path.display()
        )));
    }
    let mut attempt = 1;
    loop {
        // The backup contains hashes of secrets, so nobody else may read it.
        let mut file = NewFile::create(path)?;
        let mut request = BackupRequest::default();
        match download(api, &mut request, recipients, file.writer(), path).await {
            Ok(reply) => {
                file.finish()?;
                confirm(api, request, out).await?;
                return Ok(describe(path, reply, recipients));
            }
            // The backup had begun, and its node has gone or has dropped it.
            Err(CliError::Call(error)) if request.node.is_some() && attempt < ATTEMPTS => {
                out.note(&format!("{error}; restarting the backup on any available node"))?;
            }
            Err(error) => return Err(error),
        }
        attempt += 1;
    }
}

/// Copies a backup to `output`, and returns the last reply. The last chunk is written only if the
/// checksum matches, so that a stream is never both complete and wrong.
async fn download(
    api: &dyn Api,
    request: &mut BackupRequest,
    recipients: &Recipients,
    output: impl Write,
    name: &Path,
) -> Result<BackupReply, CliError> {
    // A closed pipe is a failure too, unlike in other commands.
    let write_failed = |error: io::Error| {
        CliError::Local(format!("cannot write the backup to `{}`: {error}", name.display()))
    };
    let mut reply = first_chunk(api, request).await?;
    let mut writer = recipients.writer(output).map_err(write_failed)?;
    let mut hash = Sha256::new();
    request.id.clone_from(&reply.id);
    loop {
        hash.update(&reply.data);
        request.offset += reply.data.len() as u64;
        if request.offset >= reply.bytes || reply.data.is_empty() {
            break;
        }
        writer.write_all(&reply.data).map_err(write_failed)?;
        reply = api.backup(request.clone()).await?;
    }
    let sha256: String = hash.finalize().iter().map(|byte| format!("{byte:02x}")).collect();
    if sha256 != request.id {
        return Err(CliError::Local(format!(
            "checksum mismatch in the backup received from node {}: run the backup again",
            reply.node
        )));
    }
    writer.write_all(&reply.data).and_then(|()| writer.finish()).map_err(write_failed)?;
    Ok(reply)
}

/// Starts a backup, and waits until its node has written it.
async fn first_chunk(api: &dyn Api, request: &mut BackupRequest) -> Result<BackupReply, CliError> {
    let started = Instant::now();
    loop {
        let reply = tokio::select! {
            biased;
            reply = api.backup(request.clone()) => reply?,
            error = quorum_lost(api), if request.node.is_none() => return Err(error),
        };
        (request.node, request.index) = (Some(reply.node), Some(reply.index));
        if !reply.id.is_empty() {
            return Ok(reply);
        }
        if started.elapsed() > SNAPSHOT_TIMEOUT {
            return Err(CliError::Local(format!(
                "timed out: node {} has not finished writing the backup after {} minutes; check \
                 its log",
                reply.node,
                SNAPSHOT_TIMEOUT.as_secs() / 60
            )));
        }
    }
}

/// Returns when no node can serve an ordinary request within the deadline. The request for a backup
/// has a much longer one, because a node needs time to write the file.
async fn quorum_lost(api: &dyn Api) -> CliError {
    loop {
        if let Err(error) = api.call(WhoAmIRequest::new()).await {
            return without_quorum(error);
        }
        tokio::time::sleep(PROBE_INTERVAL).await;
    }
}

/// Adds the remedy to the error of a cluster that is unavailable.
fn without_quorum(error: CallError) -> CliError {
    if error.code() != ApiError::UNAVAILABLE {
        return error.into();
    }
    let message = format!(
        "{error}; without a quorum, stop a node and run `bailiwick-node backup create` on its data"
    );
    CallError::NoNode(message).into()
}

/// Tells the node that the backup is stored, by requesting the offset of its end.
async fn confirm(api: &dyn Api, end: BackupRequest, out: &mut Out<'_>) -> Result<(), CliError> {
    match api.backup(end).await {
        Ok(_) => Ok(()),
        Err(error) => out.note(&format!(
            "warning: the backup is complete, but the cluster's metrics may not count it: {error}"
        )),
    }
}

fn describe(path: &Path, reply: BackupReply, recipients: &Recipients) -> Backup {
    let BackupReply { node, id, bytes, revision, .. } = reply;
    let (file, encrypted) = (path.display().to_string(), !recipients.is_empty());
    Backup { file, revision, bytes, sha256: id, node, encrypted, deleted: Vec::new() }
}
