//! Submits an import's batches in order, and records each in the job file once it is applied.
//!
//! Each batch is atomic, but the import is not: if it stops, the earlier batches stay committed.

use std::path::{Path, PathBuf};
use std::time::Instant;

use bailiwick_admin::backend::SubmitOutcome;
use bailiwick_admin::import::Previews;
use bailiwick_admin::request_id;
use bailiwick_admin::results::change::ImpactReport;
use bailiwick_policy::command::Command;
use bailiwick_policy::impact::counted;

use super::job::Job;
use super::result::{Completed, ImportResult, Stopped};
use super::{Prepared, jobs_directory};
use crate::context::Context;
use crate::exit::CliError;
use crate::output::out::Out;
use crate::output::progress::Progress;
use crate::write::{self, proposing};

/// The commands as they are sent. A sync's suspensions take effect at once, even if it is proposed.
pub(super) fn as_sent(
    context: &Context<'_>,
    commands: &[Command],
    previews: &Previews,
) -> Result<Vec<Command>, CliError> {
    let mut sent = commands.to_vec();
    for command in sent.iter_mut().skip(previews.suspensions) {
        *command = proposing::wrapped(context, command)?;
    }
    Ok(sent)
}

/// Submits the batches that aren't applied yet. `impact` is that of the whole import.
pub(super) async fn submit_remaining(
    context: &Context<'_>,
    mut job: Job,
    prepared: Prepared,
    impact: Option<ImpactReport>,
    out: &mut Out<'_>,
) -> Result<ImportResult, CliError> {
    let Prepared { batches, previews, notes, matrix, .. } = prepared;
    let unit = if matrix.is_some() { "cell" } else { "row" };
    let directory = write_job_file(context, &job, out)?;
    out.note(&describe_job(&job, notes.rows))?;

    let total = job.batches;
    let started = Instant::now();
    let rows_done: usize = batches.iter().take(job.applied).map(|batch| batch.rows.len()).sum();
    let rows_total: usize = batches.iter().map(|batch| batch.rows.len()).sum();
    let progress = Progress::new(rows_done as u64, rows_total as u64, &format!("{unit}s"), out);
    let suspensions = previews.suspensions;
    let unproposed = Context { org: context.org.clone(), proposing: None, ..*context };

    let mut any_changed = false;
    let mut all_warnings = notes.warnings.clone();
    let mut last_commit = None;
    for (number, batch) in (1..).zip(&batches).skip(job.applied) {
        let id = request_id::for_import_batch(job.job, job.replaced + number, job.attempt);
        let context = if number <= suspensions { &unproposed } else { context };
        let outcome =
            write::submit(context, &batch.command, id, Some(job.job), job.reason.clone()).await?;

        let SubmitOutcome::Committed { receipt, revision, changed, warnings } = outcome else {
            progress.end();
            // Only a rejection changes the request ID. After an unknown outcome the batch may be
            // committed, and the same ID prevents it from being applied twice.
            if let SubmitOutcome::Rejected(_) = outcome {
                job.attempt = job.attempt.wrapping_add(1);
                update_job_file(&job, directory.as_deref(), out)?;
            }
            return Ok(ImportResult::Stopped(Stopped {
                outcome,
                job: job.job,
                batch: number,
                batches: total,
                applied: job.applied,
                resume: directory.map(|_| job.resume()),
            }));
        };

        any_changed |= changed;
        all_warnings.extend(warnings);

        // If the process dies here, the batch is committed but not recorded. `--resume` sends it
        // again under the same request ID, and gets the earlier outcome. If the batches depend on
        // the state, it instead replans them (users), or refuses once their number has changed.
        job.applied = number;
        job.attempt = 0;
        update_job_file(&job, directory.as_deref(), out)?;

        let rows = batch.rows.len() as u64;
        let content = describe_batch(rows, unit, number <= suspensions);
        let line = format!("batch {number} of {total}: {content}, revision {revision}");
        progress.batch(&line, rows, out)?;
        if let Some(on_batch) = out.on_batch {
            on_batch(number);
        }
        last_commit = Some((receipt, revision));
    }
    progress.end();

    let (receipt, mut revision) = last_commit.unzip();
    if total == 0 {
        revision = Some(context.newest().await);
    }
    Ok(ImportResult::Completed(Box::new(Completed {
        job: job.job,
        batches: total,
        applied: job.applied,
        revision,
        receipt,
        changed: any_changed,
        impact,
        warnings: all_warnings,
        notes,
        elapsed_ms: u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX),
    })))
}

/// Writes the job file before any batch is sent, and returns its directory. Only `--resume` needs
/// the file, so a failure is a note, and returns `None`.
fn write_job_file(
    context: &Context<'_>,
    job: &Job,
    out: &mut Out<'_>,
) -> Result<Option<PathBuf>, CliError> {
    match jobs_directory(context.api).and_then(|path| job.save(&path).map(|()| path)) {
        Ok(path) => Ok(Some(path)),
        Err(error) => {
            out.note(&format!("this import cannot be resumed if it is interrupted: {error}"))?;
            Ok(None)
        }
    }
}

/// Updates the job file, if there is one. A failure isn't fatal, because `--resume` copes with
/// batches that are committed but not recorded.
fn update_job_file(job: &Job, directory: Option<&Path>, out: &mut Out<'_>) -> Result<(), CliError> {
    match directory.map(|directory| job.save(directory)) {
        Some(Err(error)) => out.note(&format!("could not update the job file: {error}")),
        Some(Ok(())) | None => Ok(()),
    }
}

fn describe_job(job: &Job, rows: u64) -> String {
    format!(
        "job {}: {} {} into organisation `{}` in {} {}",
        job.job,
        if job.applied == 0 { "importing" } else { "resuming the import of" },
        counted(rows, "row"),
        job.org,
        job.batches,
        if job.batches == 1 { "batch" } else { "batches" }
    )
}

fn describe_batch(rows: u64, unit: &str, has_suspensions: bool) -> String {
    match rows {
        _ if has_suspensions => "suspensions".to_owned(),
        0 => "related changes".to_owned(),
        _ => counted(rows, unit),
    }
}
