//! The result of a preview, and how it is printed.

use bailiwick_policy::ids::Revision;
use bailiwick_policy::impact::counted;
use bailiwick_rpc::api::PreviewReply;
use serde::{Serialize, Serializer};
use serde_json::{Value, json};

use super::rejection::{RejectionJson, rejection};
use crate::cli::exit::{CliError, Exit};
use crate::cli::out::Out;
use crate::show;

/// Maximum number of changes printed as text; `--json` has all that the cluster sent.
const CHANGES_SHOWN_MAX: usize = 50;

/// What commands would do.
#[derive(Debug)]
pub struct PreviewResult(pub PreviewReply);

#[derive(Serialize)]
struct PreviewJson<'a> {
    outcome: &'static str,
    revision: Revision,
    rejected: Option<RejectedCommand<'a>>,
    changes: Vec<Value>,
    changes_total: u64,
    impact: Value,
    digest: &'a str,
    warnings: &'a [String],
}

#[derive(Serialize)]
struct RejectedCommand<'a> {
    /// The index of the command.
    command: usize,
    #[serde(flatten)]
    rejection: RejectionJson<'a>,
}

impl Serialize for PreviewResult {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let reply = &self.0;
        let rejected = reply
            .rejected
            .as_ref()
            .map(|(command, body)| RejectedCommand { command: *command, rejection: body.into() });
        let json = PreviewJson {
            outcome: if rejected.is_some() { "rejected" } else { "preview" },
            revision: reply.revision,
            rejected,
            changes: reply.changes.iter().map(show::change).collect(),
            changes_total: reply.changes_total,
            impact: show::impact(&reply.impact),
            digest: &reply.digest,
            warnings: &reply.warnings,
        };
        json.serialize(serializer)
    }
}

impl PreviewResult {
    pub fn exit(&self) -> Exit {
        if self.0.rejected.is_some() { Exit::Failed } else { Exit::Done }
    }

    pub fn print(&self, out: &mut Out<'_>) -> Result<Exit, CliError> {
        let reply = &self.0;
        out.verdict = self.exit();
        if out.json {
            out.value(&json!(self))?;
            return Ok(self.exit());
        }
        let revision = reply.revision;
        if let Some((_, body)) = &reply.rejected {
            out.note(&format!("at revision {revision} this would be {}", rejection(body)))?;
            return Ok(self.exit());
        }
        let total = counted(reply.changes_total, "change");
        out.line(&format!("preview at revision {revision}: {total}"))?;
        for change in reply.changes.iter().take(CHANGES_SHOWN_MAX) {
            out.lines(show::change_lines(change))?;
        }
        let shown = reply.changes.len().min(CHANGES_SHOWN_MAX) as u64;
        if reply.changes_total > shown {
            out.line(&format!("and {} more", reply.changes_total - shown))?;
        }
        out.lines(impact_lines(reply))?;
        for warning in &reply.warnings {
            out.note(&format!("warning: {warning}"))?;
        }
        out.line("nothing has been changed")?;
        Ok(self.exit())
    }
}

/// Formats the impact of a preview as text.
pub fn impact_lines(reply: &PreviewReply) -> Vec<String> {
    let lines = reply.impact.lines().into_iter().map(|line| format!("  {line}"));
    std::iter::once("impact:".to_owned()).chain(lines).collect()
}
