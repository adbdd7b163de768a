//! Shows a change's risk and impact before it is made, and asks for confirmation if it needs one.
//!
//! A terminal asks if the node finds the change wide or hazardous, or if it takes away what is in
//! use. A script has named what it wants and is not asked, but it needs `--yes` to remove what a
//! file merely omits.

use bailiwick_admin::submit::{SubmitError, TOO_LARGE, can_be_previewed, digest_conflict};
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::impact::{among, counted};
use bailiwick_policy::limits::EXAMPLES_MAX;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::risk::Risk;
use bailiwick_rpc::api::PreviewReply;
use bailiwick_rpc::call::WhoAmIRequest;

use crate::context::{Context, ReadLine};
use crate::exit::CliError;
use crate::output::out::Out;
use crate::output::show;
use crate::write::{self, WriteOptions};

/// Maximum number of lines before a prompt, so that the first is still on the screen.
const LINES_MAX: usize = 24;
/// Maximum number of those lines that name a loss in use.
const USED_LINES_MAX: usize = 8;

/// Previews commands that are about to be sent, and asks for confirmation if they need it.
///
/// Returns no preview if the change is too large for one, or if nothing needs it. A preview whose
/// digest isn't the expected one is returned as rejected.
pub(crate) async fn before(
    context: &Context<'_>,
    commands: &[Command],
    options: WriteOptions<'_>,
    out: &mut Out<'_>,
) -> Result<Option<PreviewReply>, CliError> {
    let WriteOptions { show_impact, expect, .. } = options;
    if !show_impact && expect.is_none() && !is_interactive(context) {
        return Ok(None);
    }
    if !can_be_previewed(commands) {
        if expect.is_some() {
            return Err(SubmitError::TooLargeToPreview.into());
        }
        without_preview(context, commands, options, out).await?;
        return Ok(None);
    }

    let mut reply = write::ask_preview(context, commands, false, context.newest().await).await?;
    complete(&mut reply, options);
    review(context, commands, &reply, options, out).await?;
    Ok(Some(reply))
}

/// Like [`before`], for a command whose very purpose is a new secret. Only what it destroys is
/// confirmed, such as the old keys of a rotation.
pub(crate) async fn before_secret(
    context: &Context<'_>,
    command: &Command,
    out: &mut Out<'_>,
) -> Result<(), CliError> {
    if !is_interactive(context) || !out.bars {
        return Ok(());
    }

    let commands = std::slice::from_ref(command);
    let reply = write::ask_preview(context, commands, false, context.newest().await).await?;
    if reply.risk.as_ref().is_none_or(Risk::is_irreversible) {
        show_and_ask(context, commands, &reply, WriteOptions::default(), out).await?;
    }
    Ok(())
}

/// Like [`before`], with a preview that no node can repeat. The caller must submit the commands on
/// the condition that nothing has changed since the preview's revision.
pub(crate) async fn with_local_preview(
    context: &Context<'_>,
    commands: &[Command],
    mut reply: PreviewReply,
    options: WriteOptions<'_>,
    out: &mut Out<'_>,
) -> Result<PreviewReply, CliError> {
    complete(&mut reply, options);
    show_and_ask(context, commands, &reply, options, out).await?;
    Ok(reply)
}

/// Adds what only this client knows to a preview.
fn complete(reply: &mut PreviewReply, options: WriteOptions<'_>) {
    reply.warnings.extend_from_slice(options.warnings);
    if reply.rejected.is_none() && options.expect.is_some_and(|digest| digest != reply.digest) {
        reply.rejected = Some((0, digest_conflict()));
    }
}

/// Shows a preview and asks for confirmation if it needs one. Fails if the preview is out of
/// date by the time of the answer. Does nothing for a rejected preview, which the caller reports.
pub(crate) async fn review(
    context: &Context<'_>,
    commands: &[Command],
    reply: &PreviewReply,
    options: WriteOptions<'_>,
    out: &mut Out<'_>,
) -> Result<(), CliError> {
    if !show_and_ask(context, commands, reply, options, out).await? {
        return Ok(());
    }

    // A digest does not cover the risk, because releases that lack it must agree on digests.
    let now = write::ask_preview(context, commands, false, context.newest().await).await?;
    if now.digest == reply.digest && now.risk == reply.risk {
        return Ok(());
    }
    Err(CliError::Local(
        "the change or its impact differs from what you confirmed, so nothing was changed: run \
         the command again"
            .to_owned(),
    ))
}

/// Returns whether the user was asked, and fails if they declined.
async fn show_and_ask(
    context: &Context<'_>,
    commands: &[Command],
    reply: &PreviewReply,
    options: WriteOptions<'_>,
    out: &mut Out<'_>,
) -> Result<bool, CliError> {
    if reply.rejected.is_some() {
        return Ok(false);
    }
    check_pruning(context, options)?;

    let is_prompt_seen = out.bars;
    let disrupts = reply.usage.as_ref().is_some_and(|usage| usage.needs_confirmation())
        && !commands.iter().all(blocks_somebody);
    let must_confirm = is_interactive(context)
        && (!options.pruned.is_empty()
            || ((disrupts || options.always_asks) && is_prompt_seen)
            || is_asked_for(reply.risk.as_ref(), is_prompt_seen));
    if must_confirm || (options.show_impact && !out.json) {
        note_impact(reply, out)?;
    }
    if !must_confirm {
        return Ok(false);
    }

    note_warnings(&reply.warnings, out)?;
    note_pruned(options.pruned, out)?;
    let summary = match &reply.risk {
        Some(risk) if risk.is_irreversible() => "this change cannot be undone".to_owned(),
        Some(risk) if risk.hazards.is_empty() && disrupts => {
            format!("{}; check the usage above", show::total(&reply.impact))
        }
        Some(risk) if risk.hazards.is_empty() => show::total(&reply.impact),
        Some(_) | None => "check the risk above".to_owned(),
    };
    ask(context, commands, &summary, out).await?;
    Ok(true)
}

/// Whether a terminal asks before a change of this risk. A script that only logs its errors, such
/// as one that offboards a user, sees no prompt and is not stopped by a hazard that it has named.
fn is_asked_for(risk: Option<&Risk>, is_prompt_seen: bool) -> bool {
    risk.is_none_or(|risk| risk.is_wide || (is_prompt_seen && !risk.hazards.is_empty()))
}

/// Whether a command suspends users, an application or a till. Stopping what they do is its purpose,
/// and may be urgent.
fn blocks_somebody(command: &Command) -> bool {
    Mutation::from(command).suspended().iter().any(|target| {
        matches!(target, ObjectId::User(..) | ObjectId::Application(..) | ObjectId::Till(..))
    })
}

/// Refuses the removals of `--prune` unless somebody confirms them, has reviewed their digest, or
/// will approve them. A file that has lost its last lines can still be valid.
fn check_pruning(context: &Context<'_>, options: WriteOptions<'_>) -> Result<(), CliError> {
    let WriteOptions { pruned, expect, .. } = options;
    let is_reviewed = is_interactive(context) || expect.is_some() || context.proposing.is_some();
    if pruned.is_empty() || context.common.yes || is_reviewed {
        return Ok(());
    }

    Err(CliError::Usage(format!(
        "--prune would remove {}, and no terminal is available to confirm that: check that the \
         file is complete and pass --yes, or preview the change with --dry-run",
        among(pruned, pruned.len() as u64)
    )))
}

fn note_impact(reply: &PreviewReply, out: &mut Out<'_>) -> Result<(), CliError> {
    let lines = write::impact_lines(reply, USED_LINES_MAX);
    lines.iter().take(LINES_MAX).try_for_each(|line| out.note(line))?;

    match lines.len().saturating_sub(LINES_MAX) as u64 {
        0 => Ok(()),
        more => out.note(&format!(
            "  and {}: use --dry-run to see the full impact",
            counted(more, "more line")
        )),
    }
}

fn note_pruned(pruned: &[String], out: &mut Out<'_>) -> Result<(), CliError> {
    if pruned.is_empty() {
        return Ok(());
    }
    out.note(&format!("--prune removes {}", among(pruned, pruned.len() as u64)))
}

pub(crate) fn note_warnings(warnings: &[String], out: &mut Out<'_>) -> Result<(), CliError> {
    let grouped = show::warnings::grouped(warnings, EXAMPLES_MAX);
    grouped.iter().try_for_each(|warning| out.note(&format!("warning: {warning}")))
}

/// Asks for confirmation of a change that is too large for a preview.
pub(crate) async fn without_preview(
    context: &Context<'_>,
    commands: &[Command],
    options: WriteOptions<'_>,
    out: &mut Out<'_>,
) -> Result<(), CliError> {
    check_pruning(context, options)?;
    if is_interactive(context) {
        note_warnings(options.warnings, out)?;
        note_pruned(options.pruned, out)?;
    }

    out.note(TOO_LARGE)?;
    ask(context, commands, "cannot determine who would lose access", out).await
}

/// Prompts for confirmation, naming the organisation and the cluster. A script continues unasked.
async fn ask(
    context: &Context<'_>,
    commands: &[Command],
    warning: &str,
    out: &mut Out<'_>,
) -> Result<(), CliError> {
    let Some(read_line) = prompt_reader(context) else { return Ok(()) };
    let org = commands
        .iter()
        .find_map(Command::org)
        .map(|org| format!("organisation `{org}` on "))
        .unwrap_or_default();
    let cluster = context.api.call(WhoAmIRequest::new()).await?.cluster;
    let verb = if context.scheduling.is_some() {
        "schedule the change for"
    } else {
        "apply the change to"
    };
    out.note(&format!(
        "{warning}. Type `yes` to {verb} {org}cluster `{cluster}`, or anything else to cancel:"
    ))?;
    match read_line()?.trim().to_ascii_lowercase().as_str() {
        "y" | "yes" => Ok(()),
        _ => Err(CliError::Local("cancelled: nothing was changed".to_owned())),
    }
}

/// The confirmation of a cluster operation. Unlike a policy change, such an operation never runs
/// unconfirmed: the user types a value from its preview, or passes `--yes`.
pub(crate) struct TypedConfirmation(ReadLine);

impl TypedConfirmation {
    /// Returns `None` with `--yes`. Fails if the operation cannot be run or confirmed.
    pub fn required(context: &Context<'_>, operation: &str) -> Result<Option<Self>, CliError> {
        context.writable()?;
        if context.common.yes {
            return Ok(None);
        }
        let read_line = context.terminal.ok_or_else(|| {
            CliError::Usage(format!(
                "{operation} requires confirmation, but no terminal is available: pass --yes, or \
                 --dry-run to preview it"
            ))
        })?;
        Ok(Some(Self(read_line)))
    }

    /// Shows the preview, asks the user to type `what`, and fails unless the answer is `expected`.
    pub fn ask(
        self,
        preview: &[String],
        what: &str,
        expected: &str,
        out: &mut Out<'_>,
    ) -> Result<(), CliError> {
        preview.iter().try_for_each(|line| out.note(line))?;
        out.note(&format!("Type {what} to confirm, or anything else to cancel:"))?;
        if (self.0)()?.trim() != expected {
            return Err(CliError::Local("cancelled: nothing was changed".to_owned()));
        }
        Ok(())
    }
}

/// Whether a user can be prompted.
pub(crate) fn is_interactive(context: &Context<'_>) -> bool {
    prompt_reader(context).is_some()
}

/// The source of answers. There is none with `--yes`, or for a proposal, which changes nothing yet.
fn prompt_reader(context: &Context<'_>) -> Option<ReadLine> {
    context.terminal.filter(|_| !context.common.yes && context.proposing.is_none())
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::risk::{Hazard, HazardKind, RiskLevel};

    use super::*;

    #[test]
    fn an_unassessed_change_is_asked_for_and_a_hazard_only_where_the_prompt_is_seen() {
        let low = Risk { level: RiskLevel::Low, is_wide: false, hazards: Vec::new() };
        let wide = Risk { is_wide: true, ..low.clone() };
        let removal = Hazard { kind: HazardKind::Removal, count: 1, examples: Vec::new() };
        let hazardous = Risk { hazards: vec![removal], ..low.clone() };

        let asked = |risk| [true, false].map(|is_seen| is_asked_for(risk, is_seen));
        assert_eq!(asked(Some(&low)), [false, false]);
        assert_eq!(asked(Some(&hazardous)), [true, false]);
        assert_eq!(asked(Some(&wide)), [true, true]);
        assert_eq!(asked(None), [true, true]);
    }
}
