//! The result of a preview, and its text form.

use bailiwick_admin::results::change::{ChangeRecord, ImpactReport, LossUsageReport, RiskReport};
use bailiwick_policy::ids::Revision;
use bailiwick_policy::impact::counted;
use bailiwick_policy::risk::NOT_ASSESSED;
use bailiwick_rpc::api::PreviewReply;
use serde::{Serialize, Serializer};

use super::rejection::{RejectionJson, rejection};
use crate::exit::Exit;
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
    risk: Option<RiskReport>,
    usage: Option<LossUsageReport>,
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
            risk: reply.risk.as_ref().map(Into::into),
            usage: reply.usage.as_deref().map(Into::into),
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
        text.lines(impact_lines(&self.0, usize::MAX));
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

/// Formats the risk, the usage and the impact of a preview as text. The impact comes last, because
/// a prompt cuts the end. At most `used_max` losses that are or may be in use are named.
pub fn impact_lines(reply: &PreviewReply, used_max: usize) -> Vec<String> {
    let risk = match &reply.risk {
        Some(risk) => risk.hazards.iter().map(ToString::to_string).collect(),
        None => vec![NOT_ASSESSED.to_owned()],
    };

    // "No change in access" would mislead where a key is revoked or an address changes.
    let mut impact = show::highlights(reply);
    if show::only_starts_trial(reply) {
        impact.push(show::TRIAL_IMPACT.to_owned());
    } else if risk.is_empty() || !reply.impact.is_none() {
        impact.extend(show::impact::lines(&reply.impact));
    }

    let usage = show::impact::usage_lines(reply, used_max).into_iter().map(|(line, _)| line);

    let mut lines = Vec::new();
    for (heading, section) in [("risk:", risk), ("usage:", usage.collect()), ("impact:", impact)] {
        lines.extend((!section.is_empty()).then(|| heading.to_owned()));
        lines.extend(section.iter().map(|line| format!("  {line}")));
    }
    lines
}
