//! Sends batches one after the other, and records each in the job file when it is applied. If it stops, says how to resume.

use std::path::{Path, PathBuf};
use std::time::Instant;

use bailiwick_policy::impact::counted;
use serde_json::{Value, json};

use super::batch::Batch;
use super::job::Job;
use super::parse::Parsed;
use super::progress::Progress;
use super::{jobs_folder, rows_of};
use crate::api::{Api, Written};
use crate::cli::context::Context;
use crate::cli::exit::{CliError, Exit};
use crate::cli::out::Out;
use crate::cli::write;

/// Where job files are kept.
pub(super) fn jobs<A: Api>(context: &Context<'_, A>) -> Result<PathBuf, CliError> {
    match &context.jobs {
        Some(folder) => Ok(folder.clone()),
        None => jobs_folder(),
    }
}

/// Sends the batches that aren't applied yet. `impact` is the preview of the whole import, for `--json`.
pub(super) async fn all<A: Api>(
    context: &Context<'_, A>,
    mut job: Job,
    batches: &[Batch],
    parsed: &Parsed,
    impact: Option<Value>,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    // Only `--resume` needs the job file.
    let folder = match jobs(context).and_then(|folder| job.save(&folder).map(|()| folder)) {
        Ok(folder) => Some(folder),
        Err(error) => {
            out.note(&format!("this import can't be resumed if it is cut short: {error}"))?;
            None
        }
    };
    let total = batches.len();
    let verb = if job.applied == 0 { "importing" } else { "going on with" };
    out.note(&format!(
        "job {}: {verb} {} into org `{}` in {total} {}",
        job.job,
        rows_of(parsed),
        job.org,
        if total == 1 { "batch" } else { "batches" }
    ))?;
    let began = Instant::now();
    let done: usize = batches.iter().take(job.applied).map(|b| b.rows.len()).sum();
    let progress = Progress::new(done as u64, parsed.rows.len() as u64, out);
    let (mut changed, mut warnings, mut last) = (false, Vec::new(), None);
    for (at, part) in batches.iter().enumerate().skip(job.applied) {
        let number = at + 1;
        let id = bailiwick_admin::request_id::for_import_batch(job.job, number, job.attempt);
        match write::submit(context, &part.command, id, Some(job.job), job.reason.clone()).await? {
            Written::Committed { receipt, revision, changed: did, warnings: more } => {
                changed |= did;
                warnings.extend(more);
                job.applied = number;
                job.attempt = 0;
                record(&job, folder.as_deref(), out)?;
                let rows = part.rows.len() as u64;
                progress.batch(
                    &format!(
                        "batch {number} of {total}: {}, revision {revision}",
                        counted(rows, "row")
                    ),
                    rows,
                    out,
                )?;
                last = Some((receipt, revision));
            }
            stopped => {
                progress.end();
                if let Written::Rejected(_) = &stopped {
                    job.attempt = job.attempt.wrapping_add(1);
                    record(&job, folder.as_deref(), out)?;
                }
                return stop(&job, folder.is_some(), &stopped, out);
            }
        }
    }
    progress.end();
    let elapsed = began.elapsed();
    let (receipt, revision) = last.unzip();
    if out.json {
        out.value(&json!({
            "outcome": "committed", "job": job.job, "batches": total, "applied": job.applied, "revision": revision,
            "receipt": receipt, "changed": changed, "impact": impact, "warnings": warnings, "notes": parsed.notes.json(),
            "elapsed_ms": u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX),
        }))?;
        return Ok(Exit::Done);
    }
    match (receipt, revision) {
        (Some(receipt), Some(revision)) => {
            let unchanged = if changed { "" } else { "nothing to change · " };
            let seconds = elapsed.as_secs_f64();
            out.line(&format!("{unchanged}{} in {seconds:.1} s · revision {revision} · receipt {receipt} · job {}", rows_of(parsed), job.job))?;
        }
        _all_done_before => out.line(&format!("job {} was complete already", job.job))?,
    }
    for warning in &warnings {
        out.note(&format!("warning: {warning}"))?;
    }
    Ok(Exit::Done)
}

/// Updates the file of a job that has one. A batch that is missing there is sent again by `--resume`, and still applies once.
fn record(job: &Job, folder: Option<&Path>, out: &mut Out<'_>) -> Result<(), CliError> {
    match folder.map(|folder| job.save(folder)) {
        Some(Err(error)) => out.note(&format!("the job file isn't up to date: {error}")),
        Some(Ok(())) | None => Ok(()),
    }
}

fn stop(job: &Job, has_file: bool, written: &Written, out: &mut Out<'_>) -> Result<Exit, CliError> {
    let (batch, total) = (job.applied + 1, job.batches);
    let applied = match job.applied {
        0 => "no batch is applied".to_owned(),
        1 => format!("batch 1 of {total} is applied"),
        n => format!("batches 1 to {n} of {total} are applied"),
    };
    let resume = has_file.then(|| job.resume());
    let exit = match written {
        Written::Unknown(_) => Exit::Unknown,
        Written::Committed { .. } | Written::Rejected(_) | Written::Failed(_) => Exit::Failed,
    };
    out.verdict = exit;
    if out.json {
        let mut value = json!(write::OutcomeJson::from(written));
        if let serde_json::Value::Object(fields) = &mut value {
            fields.insert("job".to_owned(), json!(job.job));
            fields.insert("batch".to_owned(), json!(batch));
            fields.insert("batches".to_owned(), json!(total));
            fields.insert("applied".to_owned(), json!(job.applied));
            fields.insert("resume".to_owned(), json!(resume));
        }
        out.value(&value)?;
        return Ok(exit);
    }
    match written {
        Written::Rejected(body) => {
            out.note(&format!("batch {batch}: {}", write::rejection(body)))?
        }
        Written::Unknown(message) => {
            out.note(&format!("batch {batch}: outcome unknown: {message}"))?
        }
        Written::Failed(fault) => out.note(&format!("batch {batch}: not sent: {fault}"))?,
        Written::Committed { .. } => {}
    }
    match resume {
        Some(resume) => out.note(&format!("{applied}; resume: {resume}"))?,
        None => out.note(&format!(
            "{applied}; import the file anew: rows that are equal change nothing"
        ))?,
    }
    Ok(exit)
}
