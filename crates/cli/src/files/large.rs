//! Previews a policy file whose changes do not fit into one request.
//!
//! The batches depend on each other, so a node cannot preview them one by one. But the command line
//! has read the whole policy, and a file's changes are the resulting objects, so it computes the
//! impact and the risk itself, as a node would.

use bailiwick_admin::backend::Writer;
use bailiwick_admin::policy_file;
use bailiwick_admin::submit::{can_be_previewed, previewable_prefix};
use bailiwick_reads::preview::preview_digest;
use bailiwick_rpc::api::PreviewReply;
use bailiwick_rpc::call::WhoAmIRequest;

use super::Planned;
use crate::context::Context;
use crate::exit::CliError;

/// As many changes as a node lists in a preview.
const CHANGES_LISTED: usize = 200;

/// Returns `None` if a node can preview the change, or if a local preview could omit an effect.
pub(super) async fn preview(
    context: &Context<'_>,
    planned: &Planned,
) -> Result<Option<PreviewReply>, CliError> {
    let Planned { commands, revision, state, .. } = planned;
    let is_deferred = context.proposing.is_some() || context.scheduling.is_some();
    if is_deferred || can_be_previewed(commands) {
        return Ok(None);
    }
    let who = context.api.call(WhoAmIRequest::new()).await?;
    let is_owner = who.sees_all.is_some() && context.is_owner().await?;
    let Some(now) = who.now.filter(|_| is_owner) else { return Ok(None) };

    let validated = previewable_prefix(commands);
    let validation = Writer::preview(context, validated, false).await?;
    if validation.rejected.is_some() {
        return Ok(Some(validation));
    }
    let mut warnings = validation.warnings;
    warnings.push(format!(
        "only the first {} of {} batches were validated: an invalid later batch stops the change \
         partway",
        validated.len(),
        commands.len()
    ));

    let preview = policy_file::preview(state, commands, now);
    warnings.extend(preview.warnings.iter().map(ToString::to_string));
    Ok(Some(PreviewReply {
        revision: *revision,
        digest: preview_digest(state, commands, &preview),
        changes: preview.changes.iter().take(CHANGES_LISTED).cloned().collect(),
        changes_total: preview.changes.len() as u64,
        risk: Some(preview.hazards.risk(&preview.impact, |_| true)),
        impact: preview.impact,
        warnings,
        ..PreviewReply::default()
    }))
}
