//! Resumes an interrupted import with the same file, batches and request IDs. A list of users or a
//! matrix is planned again instead, because its batches depend on what is already applied.

use std::path::{Path, PathBuf};

use bailiwick_admin::import::limits::Limits;
use bailiwick_admin::import::{
    self, Batch, ImportError, ImportKind, Layout, OptionSyntax, ParsedFile,
};
use bailiwick_admin::parse::{ParseError, parse_default, parse_encoding, parse_map};
use bailiwick_policy::ids::RequestId;
use bailiwick_policy::limits::REQUEST_KEPT_MS;
use bailiwick_rpc::call::WhoAmIRequest;

use super::job::Job;
use super::result::ImportResult;
use super::{Prepared, deferral, digest, jobs_directory, read_source, send};
use crate::args::Import;
use crate::context::Context;
use crate::exit::CliError;
use crate::input::{csv_error, file_error};
use crate::output::out::Out;

pub(super) async fn resume(
    context: &Context<'_>,
    args: &Import,
    id: RequestId,
    out: &mut Out<'_>,
) -> Result<ImportResult, CliError> {
    let read = |path: &Path| read_source(args.kind, path);
    let Reopened { mut job, path, bytes, mut layout } =
        reopen(context, id, args.kind.name(), args.file.as_deref(), read).await?;
    let path = path.as_path();
    if layout.openapi.prune {
        return Err(CliError::Usage(format!(
            "cannot resume job {id}, because --prune could now remove other endpoints: import the \
             file again without --resume (unchanged rows have no effect)"
        )));
    }

    let is_replanned =
        args.kind == ImportKind::Users && job.applied < job.batches && layout.deferral.is_none();
    let file = if is_replanned {
        replan_users(context, &job, &bytes, &mut layout).await
    } else {
        import::read(context, &job.org, args.kind, &bytes, &layout).await
    };
    let file = file.map_err(|error| csv_error(path, error))?;
    let mut batches = file.batches(&job.org).map_err(|error| csv_error(path, error))?;
    if let Some(error) = file.errors.first() {
        return Err(file_error(
            path,
            format!("line {error}; cannot resume job {id}: {}", restart_advice(&job)),
        ));
    }

    adopt_batches(&mut job, &mut batches, is_replanned)?;

    // A sync finds its leavers in the current state, so there may be more than at its start.
    if !batches.is_empty() {
        file.check_leavers(&layout).map_err(|error| csv_error(path, error))?;
    }

    send::submit_remaining(context, job, Prepared::of_rows(file, batches), None, out).await
}

/// An interrupted job, with its file.
pub(super) struct Reopened {
    pub job: Job,
    pub path: PathBuf,
    pub bytes: Vec<u8>,
    pub layout: Layout,
}

/// Loads a job that can be resumed, and reads its file, which must be unchanged.
pub(super) async fn reopen(
    context: &Context<'_>,
    id: RequestId,
    kind: &str,
    file: Option<&Path>,
    read: impl FnOnce(&Path) -> Result<Vec<u8>, CliError>,
) -> Result<Reopened, CliError> {
    context.writable()?;
    let job = Job::load(&jobs_directory(context.api)?, id)?;
    check_resumable(context, &job, kind).await?;

    if file.is_none() && job.read_stdin() {
        return Err(CliError::Usage(format!(
            "job {id} read standard input: pipe the same file into `{}`",
            job.resume()
        )));
    }
    let path = file.unwrap_or(&job.file).to_owned();
    let bytes = read(&path)?;
    if digest(&bytes) != job.sha256 {
        return Err(file_error(
            &path,
            format!("the file has changed since job {id} started: {}", restart_advice(&job)),
        ));
    }

    let mut layout = layout_from_job(&job).map_err(|error| CliError::Local(error.to_string()))?;
    layout.deferral = deferral(context);
    Ok(Reopened { job, path, bytes, layout })
}

/// Continues a job with the batches that its file has now. Unless they are planned afresh, they must
/// be those that the job started with.
pub(super) fn adopt_batches(
    job: &mut Job,
    batches: &mut Vec<Batch>,
    is_replanned: bool,
) -> Result<(), CliError> {
    let id = job.job;
    if is_replanned {
        // The new plan skips all request IDs of the old one. The cluster would answer a used ID
        // with its earlier outcome, and not apply the new batch.
        job.replaced += job.batches;
        job.batches = batches.len();
        job.applied = 0;
        job.attempt = 0;
    } else if job.applied == job.batches {
        batches.clear();
    } else if batches.len() != job.batches {
        return Err(CliError::Local(format!(
            "cannot resume job {id}: the file now splits into different batches, because some \
             of its changes have been made since, or the client version has changed; {}",
            restart_advice(job)
        )));
    }
    Ok(())
}

/// Compares a list of users with the current state, which includes every committed batch, whether
/// or not the job file records it.
async fn replan_users(
    context: &Context<'_>,
    job: &Job,
    bytes: &[u8],
    layout: &mut Layout,
) -> Result<ParsedFile, ImportError> {
    let (mut file, validation) =
        import::read_and_validate(context, &job.org, ImportKind::Users, bytes, layout).await?;
    file.errors = validation.errors;
    Ok(file)
}

/// Checks that the job was started in the same way, and that its outcomes are still recorded.
async fn check_resumable(context: &Context<'_>, job: &Job, kind: &str) -> Result<(), CliError> {
    let id = job.job;
    if job.kind != kind {
        return Err(CliError::Usage(format!("job {id} imports {}, not {kind}", job.kind)));
    }

    let who = context.api.call(WhoAmIRequest::new()).await?;
    if let Some(cluster) = job.cluster.as_ref().filter(|cluster| **cluster != who.cluster) {
        return Err(CliError::Usage(format!(
            "job {id} was started on cluster `{cluster}`: select that cluster with `--profile` \
             or `--nodes`"
        )));
    }

    if job.proposing != context.proposing.is_some()
        || job.due != context.scheduling.map(|due| due.at)
    {
        let command = job.resume();
        return Err(CliError::Usage(format!(
            "job {id} was started by a different command: resume it with `{command}`"
        )));
    }

    if who.now.is_some_and(|now| now.0.saturating_sub(id.made_at().0) >= REQUEST_KEPT_MS) {
        return Err(CliError::Local(format!(
            "job {id} has expired, because it started more than a day ago: start a new import of \
             the file{} (unchanged rows have no effect)",
            if job.users.staff_list { " with --staff-list" } else { "" }
        )));
    }
    Ok(())
}

/// A staff list whose users exist by now is no longer recognised as one.
fn restart_advice(job: &Job) -> String {
    let flag = if job.users.staff_list { " and with --staff-list" } else { "" };
    format!("import it again without --resume{flag} (unchanged rows have no effect)")
}

fn layout_from_job(job: &Job) -> Result<Layout, ParseError> {
    Ok(Layout {
        maps: job.maps.iter().map(|text| parse_map(text)).collect::<Result<_, _>>()?,
        ignored: job.ignored.clone(),
        defaults: job.defaults.iter().map(|text| parse_default(text)).collect::<Result<_, _>>()?,
        users: job.users.clone(),
        daily_hours: job.daily_hours,
        deferral: None,
        labels: job.labels.clone(),
        places: job.places,
        syntax: OptionSyntax::Flags,
        survey: None,
        delimiter: job.delimiter.and_then(|delimiter| u8::try_from(delimiter).ok()),
        encoding: job.encoding.as_deref().map(parse_encoding).transpose()?,
        sheet: job.sheet.clone(),
        hidden_rows: job.hidden_rows,
        is_complete: false,
        time_zone_aliases: job.time_zone_aliases.clone(),
        limits: Limits::default(),
        openapi: job.openapi.clone().unwrap_or_default(),
    })
}
