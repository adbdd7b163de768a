//! `cluster upgrade`. An upgrade is previewed, confirmed by typing the new version, and then made.

use bailiwick_admin::results::cluster::{NodeBuild, Upgrade, UpgradeOutcome};
use bailiwick_rpc::api::{ApiError, UpgradeRequest};

use crate::api::CallError;
use crate::args::Sure;
use crate::context::Context;
use crate::context::versions::versions;
use crate::exit::{CliError, Exit};
use crate::output::out::Out;
use crate::output::render::{Render, Text};
use crate::write::confirm::TypedConfirmation;

/// Raises the cluster version, or previews that. The prompt is written to `out`.
pub(crate) async fn upgrade(
    context: &Context<'_>,
    sure: Sure,
    out: &mut Out<'_>,
) -> Result<UpgradeOutcome, CliError> {
    let mut request = dry_run(context);
    if sure.dry_run {
        return send(context, request).await;
    }
    if let Some(confirmation) = TypedConfirmation::required(context, "an upgrade")? {
        let preview = match send(context, request.clone()).await? {
            UpgradeOutcome::DryRun(preview) => preview,
            nothing_to_confirm => return Ok(nothing_to_confirm),
        };
        let version = preview.to.to_string();
        confirmation.ask(&preview_lines(&preview), &version, &version, out)?;
        request.up_to = Some(preview.to);
    }
    send(context, UpgradeRequest { dry_run: false, ..request }).await
}

/// The request for a preview.
pub(crate) fn dry_run(context: &Context<'_>) -> UpgradeRequest {
    UpgradeRequest { up_to: None, dry_run: true, reason: context.common.reason.clone() }
}

pub(crate) async fn send(
    context: &Context<'_>,
    request: UpgradeRequest,
) -> Result<UpgradeOutcome, CliError> {
    let is_dry_run = request.dry_run;
    match context.api.upgrade(request).await {
        Ok(reply) => Ok(UpgradeOutcome::new(reply, is_dry_run)),
        Err(CallError::Api(error)) if error.code == ApiError::OUTCOME_UNKNOWN => {
            Ok(UpgradeOutcome::Unknown { code: error.code, message: error.message })
        }
        Err(error) => Err(error.into()),
    }
}

/// Describes an upgrade that has not been made yet.
pub(crate) fn preview_lines(upgrade: &Upgrade) -> Vec<String> {
    let Upgrade { from, to, .. } = upgrade;
    let mut lines = vec![format!("cluster version: {from} → {to}")];
    lines.extend(upgrade.nodes.iter().map(|node| {
        let NodeBuild { build, commit, versions: range } = &node.build;
        let [build, commit] = [build, commit].map(|text| text.as_deref().unwrap_or("unknown"));
        let range = range.map_or("unknown versions".to_owned(), versions);
        format!("node {}: build {build}, commit {commit}, supports {range}", node.id)
    }));
    lines.extend(feature_lines(upgrade));
    lines.extend([
        format!("warning: returning to version {from} afterwards requires restoring a backup"),
        "take one first: bailiwick cluster backup before-upgrade.backup".to_owned(),
    ]);
    lines
}

fn feature_lines(upgrade: &Upgrade) -> impl Iterator<Item = String> {
    let heading = (!upgrade.enables.is_empty()).then(|| format!("with version {}:", upgrade.to));
    heading.into_iter().chain(upgrade.enables.iter().map(|feature| format!("  - {feature}")))
}

impl Render for UpgradeOutcome {
    fn render(&self, text: &mut Text) {
        match self {
            Self::Done(upgrade) => {
                let Upgrade { from, to, revision, .. } = upgrade;
                let at = revision.map(|at| format!(" at revision {at}")).unwrap_or_default();
                text.line(format!("raised the cluster version from {from} to {to}{at}"));
                text.lines(feature_lines(upgrade));
            }
            Self::Unchanged(upgrade) => text.line(format!(
                "the cluster is already at version {}: nothing to change",
                upgrade.to
            )),
            Self::DryRun(upgrade) => {
                text.lines(preview_lines(upgrade));
                text.line("nothing was changed");
            }
            Self::Unknown { message, .. } => text.note(format!("outcome unknown: {message}")),
        }
    }

    fn exit(&self) -> Exit {
        if matches!(self, Self::Unknown { .. }) { Exit::Unknown } else { Exit::Done }
    }
}
