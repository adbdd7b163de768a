//! The job file, which records an import's options and progress for `--resume`. It is written
//! before the first batch and after each one.

use std::fs;
use std::path::{Path, PathBuf};

use bailiwick_admin::import::matrix_change::MatrixChoices;
use bailiwick_admin::import::{HiddenRows, LabelOptions, PlaceOptions, UserOptions, openapi};
use bailiwick_admin::locale::TimeZoneAlias;
use bailiwick_policy::ids::{OrgCode, RequestId, Tick};
use bailiwick_policy::moment::moment;
use serde::{Deserialize, Serialize};

use crate::api::Api;
use crate::exit::CliError;
use crate::output::new_file::NewFile;

/// An import in progress.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Job {
    /// The base from which the request IDs of the batches are derived.
    pub job: RequestId,
    /// The cluster on which the job was started.
    #[serde(default)]
    pub cluster: Option<String>,
    /// The connection flags that the command to resume the job must repeat.
    #[serde(default)]
    pub flags: Vec<String>,
    /// Whether the changes are proposed instead of made.
    #[serde(default)]
    pub proposing: bool,
    /// The time for which the changes are scheduled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub due: Option<Tick>,
    /// The kind of rows in the file.
    pub kind: String,
    pub org: OrgCode,
    pub file: PathBuf,
    /// The SHA-256 of the file, in hex. A changed file would split into different batches.
    pub sha256: String,
    /// Columns with other headers, as `COLUMN=HEADER`.
    pub maps: Vec<String>,
    /// The headers and columns that are not read.
    #[serde(default)]
    pub ignored: Vec<String>,
    /// The values of blank cells, as `COLUMN=VALUE`.
    #[serde(default)]
    pub defaults: Vec<String>,
    #[serde(default)]
    pub users: UserOptions,
    /// The columns that a store import keeps as labels.
    #[serde(default, skip_serializing_if = "LabelOptions::is_empty")]
    pub labels: LabelOptions,
    #[serde(default, skip_serializing_if = "PlaceOptions::is_empty")]
    pub places: PlaceOptions,
    /// Whether a store import reads a column of hours for each day.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub daily_hours: bool,
    /// Absent unless the user specified it, as are `encoding` and `sheet`.
    pub delimiter: Option<char>,
    #[serde(default)]
    pub encoding: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sheet: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hidden_rows: Option<HiddenRows>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub time_zone_aliases: Vec<TimeZoneAlias>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub openapi: Option<openapi::Options>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub matrix: Option<MatrixChoices>,
    /// The reason, for the audit log.
    #[serde(default)]
    pub reason: Option<String>,
    /// The number of batches.
    pub batches: usize,
    /// The number of leading batches that are known to be committed. Later ones may be too.
    pub applied: usize,
    /// The number of batches in earlier plans of this job, whose request IDs are not used again.
    #[serde(default)]
    pub replaced: usize,
    /// Counts the rejections of the next batch. It is part of the request ID, because the cluster
    /// would answer a repeated ID with the recorded rejection.
    #[serde(default)]
    pub attempt: u8,
}

impl Job {
    /// Whether the file was standard input, which must be supplied again to resume the job.
    pub fn read_stdin(&self) -> bool {
        super::is_stdin(&self.file)
    }

    /// The command line that resumes the job.
    pub fn resume(&self) -> String {
        let mode = match (self.due, self.proposing) {
            (Some(due), true) => Some(format!("--when {} --propose", moment(due))),
            (Some(due), false) => Some(format!("--when {}", moment(due))),
            (None, proposing) => proposing.then(|| "--propose".to_owned()),
        };
        let prefix: String =
            self.flags.iter().chain(&mode).map(|word| format!("{word} ")).collect();
        let stdin = if self.read_stdin() { " -" } else { "" };

        format!("bailiwick {prefix}import {}{stdin} --resume {}", self.kind, self.job)
    }

    pub fn path(directory: &Path, job: RequestId) -> PathBuf {
        directory.join(format!("{job}.json"))
    }

    /// Loads all jobs, newest first. Files that aren't jobs are ignored.
    pub fn all(directory: &Path) -> Vec<Self> {
        let files = fs::read_dir(directory).into_iter().flatten().flatten();
        let read = |entry: fs::DirEntry| {
            serde_json::from_str(&fs::read_to_string(entry.path()).ok()?).ok()
        };
        let mut jobs: Vec<Self> = files.filter_map(read).collect();
        jobs.sort_by_key(|job| std::cmp::Reverse(job.job));
        jobs
    }

    pub fn load(directory: &Path, job: RequestId) -> Result<Self, CliError> {
        let path = Self::path(directory, job);
        let text = fs::read_to_string(&path).map_err(|error| {
            CliError::Local(format!(
                "{}: {error}: resume the import on the machine where it was started, as the same \
                 user",
                path.display()
            ))
        })?;
        serde_json::from_str(&text)
            .map_err(|error| CliError::Local(format!("{}: {error}", path.display())))
    }

    /// Writes the file, readable by its owner only. It is replaced atomically where possible.
    pub fn save(&self, directory: &Path) -> Result<(), CliError> {
        let path = Self::path(directory, self.job);
        let failed =
            |error: std::io::Error| CliError::Local(format!("{}: {error}", path.display()));

        fs::create_dir_all(directory).map_err(failed)?;
        let text = serde_json::to_vec_pretty(self).map_err(|error| failed(error.into()))?;

        let mut file = NewFile::create(&path)?;
        file.write(&text)?;
        file.finish()
    }
}

pub fn directory(api: &dyn Api) -> Result<PathBuf, CliError> {
    api.jobs_directory().ok_or_else(|| {
        CliError::Local(
            "cannot locate the directory for job files: set XDG_STATE_HOME or HOME".to_owned(),
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_job_is_found_again_as_it_was_left() {
        let directory = std::env::temp_dir().join(format!("bailiwick-jobs-{}", std::process::id()));
        let job = Job {
            job: RequestId(0x0197_5f00_0000_1234_5678_9abc_def0_1234),
            cluster: Some("demo".to_owned()),
            flags: vec!["--profile".to_owned(), "north".to_owned()],
            proposing: true,
            due: None,
            kind: "stores".to_owned(),
            org: "acme".parse().expect("a code"),
            file: "/tmp/stores.csv".into(),
            sha256: "00".repeat(32),
            maps: vec!["code=store_id".to_owned()],
            ignored: vec!["zone".to_owned()],
            defaults: vec!["currency=GBP".to_owned()],
            users: UserOptions { reactivate: true, ..UserOptions::default() },
            labels: LabelOptions { named: vec!["zip=Postal Code".to_owned()], all: true },
            places: PlaceOptions { create_zones: true, ..PlaceOptions::default() },
            daily_hours: true,
            delimiter: Some(','),
            encoding: Some("windows-1252".to_owned()),
            sheet: Some("North".to_owned()),
            hidden_rows: Some(HiddenRows::Skip),
            time_zone_aliases: vec!["EST=America/New_York".parse().expect("an alias")],
            openapi: None,
            matrix: None,
            reason: None,
            batches: 3,
            applied: 1,
            replaced: 0,
            attempt: 0,
        };
        job.save(&directory).expect("written");
        assert_eq!(Job::load(&directory, job.job).ok(), Some(job.clone()));
        assert_eq!(
            job.resume(),
            format!("bailiwick --profile north --propose import stores --resume {}", job.job)
        );
        assert!(Job::load(&directory, RequestId(1)).is_err());
        fs::remove_dir_all(&directory).expect("removed");
    }
}
