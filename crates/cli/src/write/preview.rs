//! The result of a preview, and its text form.

use bailiwick_admin::results::change::{ChangeRecord, ImpactReport};
use bailiwick_policy::ids::Revision;
use bailiwick_policy::impact::counted;
use bailiwick_policy::object::{Delta, Object};
use bailiwick_rpc::api::PreviewReply;
use serde::{Serialize, Serializer};

use super::rejection::{RejectionJson, rejection};
use crate::exit::Exit;
use crate::output::irreversible::ends_sign_in;
use crate::output::render::{Render, Text};
use crate::output::show;
use crate::write::widening::note_warnings;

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
    changes: Vec<ChangeRecord>,
    changes_total: u64,
    impact: ImpactReport,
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
            changes: reply.changes.iter().map(ChangeRecord::from).collect(),
            changes_total: reply.changes_total,
            impact: ImpactReport::from(&reply.impact),
            digest: &reply.digest,
            warnings: &reply.warnings,
        };
        json.serialize(serializer)
    }
}

impl PreviewResult {
    /// Renders the impact above the changes, which are too many to scroll through in an import.
    pub(crate) fn render_impact_first(&self, text: &mut Text) {
        self.write(text, true);
    }

    fn write(&self, text: &mut Text, is_impact_first: bool) {
        let reply = &self.0;
        let revision = reply.revision;
        if let Some((_, body)) = &reply.rejected {
            return text
                .note(format!("at revision {revision}, the change would be {}", rejection(body)));
        }
        let (changes, total) = ChangeRecord::written(&reply.changes, reply.changes_total);
        text.line(format!("preview at revision {revision}: {}", counted(total, "change")));
        if is_impact_first {
            self.write_impact(text);
            text.lines((total > 0).then(|| "changes:".to_owned()));
        }
        let shown = changes.len().min(CHANGES_SHOWN_MAX) as u64;
        text.lines(changes.into_iter().take(CHANGES_SHOWN_MAX).flat_map(show::change_lines));
        if total > shown {
            text.line(format!("and {} more", total - shown));
        }
        if !is_impact_first {
            self.write_impact(text);
        }
        text.line("nothing was changed");
    }

    fn write_impact(&self, text: &mut Text) {
        text.lines(impact_lines(&self.0));
        note_warnings(text, &self.0.warnings);
    }
}

impl Render for PreviewResult {
    fn render(&self, text: &mut Text) {
        self.write(text, false);
    }

    fn exit(&self) -> Exit {
        if self.0.rejected.is_some() { Exit::Failed } else { Exit::Done }
    }
}

/// Formats the impact of a preview as text. The warning comes first, because a prompt cuts the end.
pub fn impact_lines(reply: &PreviewReply) -> Vec<String> {
    let mut lines = Vec::new();
    if reply.changes.iter().any(removes_user) {
        let warning = "warning: a removed user cannot be restored, and their ID cannot be reused";
        lines.push(warning.to_owned());
    }
    lines.push("impact:".to_owned());

    let mut impact = show::highlights(reply);
    let revoked = reply.changes.iter().filter(|change| ends_sign_in(change)).count() as u64;
    if revoked > 0 {
        impact.push(format!("{} can no longer be used", counted(revoked, "credential")));
    }
    if revoked == 0 || !reply.impact.is_none() {
        impact.extend(show::impact::lines(&reply.impact));
    }
    lines.extend(impact.iter().map(|line| format!("  {line}")));
    lines
}

fn removes_user(change: &Delta) -> bool {
    matches!((&change.before, &change.after), (Some(Object::User(_)), None))
}
