//! The `import jobs` subcommand: lists the imports that were started on this machine.

use bailiwick_rpc::call::WhoAmIRequest;
use serde::Serialize;

use crate::context::Context;
use crate::exit::CliError;
use crate::files::import::{Job, jobs_directory};
use crate::output::render::{Render, Text};
use crate::time::moment;

/// The imports, newest first.
#[derive(Serialize)]
pub(crate) struct JobList {
    jobs: Vec<Job>,
}

pub(crate) async fn list(context: &Context<'_>, this_cluster: bool) -> Result<JobList, CliError> {
    let directory = jobs_directory(context.api)?;
    let mut jobs = Job::all(&directory);
    if this_cluster {
        let cluster = context.api.call(WhoAmIRequest::new()).await?.cluster;
        jobs.retain(|job| job.cluster.as_ref().is_none_or(|own| *own == cluster));
    }
    Ok(JobList { jobs })
}

impl Render for JobList {
    fn render(&self, text: &mut Text) {
        if self.jobs.is_empty() {
            return text.note("no import jobs");
        }
        let row = |job: &Job| {
            let progress = if job.applied == job.batches {
                "done".to_owned()
            } else {
                format!("{} of {} batches: `{}`", job.applied, job.batches, job.resume())
            };
            let (started, file) = (moment(job.job.made_at()), job.file.display().to_string());
            vec![started, job.org.to_string(), job.kind.clone(), progress, file]
        };
        // The path comes last, because the console truncates long rows.
        text.table(&["started", "org", "kind", "progress", "file"], self.jobs.iter().map(row));
    }
}
