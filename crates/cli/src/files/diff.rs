//! The `policy diff` command: how the policy differs between two revisions, or from a file.

use std::path::Path;

use bailiwick_admin::policy_file::ApplyOptions;
use bailiwick_admin::results::audit::RevisionDiff;
use bailiwick_admin::results::change::ChangeRecord;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::impact::counted;
use serde::Serialize;

use crate::args::Diff;
use crate::context::Context;
use crate::exit::{CliError, Exit};
use crate::files;
use crate::output::render::{Render, Text};
use crate::output::show;
use crate::reports::audit;

/// The result of `policy diff`.
#[derive(Serialize)]
pub(crate) struct DiffResult {
    #[serde(flatten)]
    differences: Differences,
    /// Whether differences have their own exit code.
    #[serde(skip)]
    exit_code: bool,
}

#[derive(Serialize)]
#[serde(untagged)]
enum Differences {
    Revisions(Box<RevisionDiff>),
    File(FileDiff),
}

/// The changes that would make the policy match a file.
#[derive(Serialize)]
struct FileDiff {
    file: String,
    revision: Revision,
    changes: Vec<ChangeRecord>,
    changes_total: u64,
    /// The grants that were not compared.
    warnings: Vec<String>,
}

/// Compares the policy with a file, or two of its revisions.
pub(crate) async fn diff(context: &Context<'_>, args: &Diff) -> Result<DiffResult, CliError> {
    let Diff { from, to, file, prune, from_other_org, exit_code } = args.clone();
    let differences = match (file, from) {
        (Some(file), _) => {
            let options = ApplyOptions { prune, force: false, from_other_org };
            Differences::File(with_file(context, &file, options).await?)
        }
        (None, Some(from)) => {
            Differences::Revisions(Box::new(audit::diff(context, from, to).await?))
        }
        (None, None) => return Err(CliError::Usage("specify a revision or --file".to_owned())),
    };
    Ok(DiffResult { differences, exit_code })
}

/// Compares without a preview, which would be rejected if changes need approval.
async fn with_file(
    context: &Context<'_>,
    file: &Path,
    options: ApplyOptions,
) -> Result<FileDiff, CliError> {
    if context.sees_a_part().await {
        return Err(CliError::Local(
            "permission denied: only owners, auditors and platform operators see the whole policy, \
             and can compare it with a file"
                .to_owned(),
        ));
    }
    let planned = files::plan(context, file, options).await?;
    let mut changes = Vec::new();
    for command in &planned.commands {
        if let Command::Apply { changes: batch, .. } = command {
            changes.extend(batch.iter().map(ChangeRecord::from));
        }
    }
    let (file, changes_total) = (file.display().to_string(), changes.len() as u64);
    Ok(FileDiff {
        file,
        revision: planned.revision,
        changes,
        changes_total,
        warnings: planned.own_warnings,
    })
}

impl Render for DiffResult {
    fn render(&self, text: &mut Text) {
        let FileDiff { file, revision, changes, changes_total, warnings } = match &self.differences
        {
            Differences::Revisions(diff) => return diff.render(text),
            Differences::File(diff) => diff,
        };
        warnings.iter().for_each(|warning| text.note(format!("warning: {warning}")));
        if changes.is_empty() {
            return text.line(format!("no differences: the policy matches {file}"));
        }
        let total = counted(*changes_total, "difference");
        text.line(format!("revision {revision} → {file}: {total}"));
        text.lines(show::changes_lines(changes.clone(), *changes_total, usize::MAX));
    }

    fn exit(&self) -> Exit {
        let total = match &self.differences {
            Differences::Revisions(diff) => diff.changes_total,
            Differences::File(diff) => diff.changes_total,
        };
        if self.exit_code && total > 0 { Exit::Differs } else { Exit::Done }
    }
}
