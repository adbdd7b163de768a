//! Lists the imports that were begun on this machine, and the progress of each.

use serde_json::json;

use super::context::Context;
use super::exit::{CliError, Exit};
use super::import::{Job, jobs_folder};
use super::out::Out;
use crate::time::moment;

/// Prints the imports, the latest first.
pub(crate) fn list<A>(context: &Context<'_, A>, out: &mut Out<'_>) -> Result<Exit, CliError> {
    let folder = context.jobs.clone().map_or_else(jobs_folder, Ok)?;
    let jobs = Job::all(&folder);
    if out.json {
        out.value(&json!({"jobs": jobs}))?;
        return Ok(Exit::Done);
    }
    if jobs.is_empty() {
        out.note("none")?;
        return Ok(Exit::Done);
    }
    let row = |job: &Job| {
        let done = if job.applied == job.batches {
            "done".to_owned()
        } else {
            format!("{} of {} batches: `{}`", job.applied, job.batches, job.resume())
        };
        vec![
            moment(job.job.made_at()),
            job.org.to_string(),
            job.kind.clone(),
            done,
            job.file.display().to_string(),
        ]
    };
    // A long path is cut in the console, so that it comes last.
    out.table(
        &["begun", "org", "what", "how far", "file"],
        &jobs.iter().map(row).collect::<Vec<_>>(),
    )?;
    Ok(Exit::Done)
}
