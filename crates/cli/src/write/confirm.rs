//! Shows a change's impact before it is made, and asks for confirmation if it affects many.

use bailiwick_admin::submit::{SubmitError, TOO_LARGE, can_be_previewed, digest_conflict};
use bailiwick_policy::command::Command;
use bailiwick_policy::follower::REVOKES_FOLLOWER;
use bailiwick_policy::impact::{Impact, counted};
use bailiwick_policy::limits::EXAMPLES_MAX;
use bailiwick_rpc::api::PreviewReply;
use bailiwick_rpc::call::WhoAmIRequest;

use crate::context::{Context, ReadLine};
use crate::exit::CliError;
use crate::output::irreversible::{IRREVERSIBLE, is_irreversible};
use crate::output::out::Out;
use crate::output::show;
use crate::write::{self, WriteOptions};

/// How many stores, subjects or places a change may affect without confirmation.
const AFFECTED_UNCONFIRMED_MAX: u64 = 1;

/// Maximum number of lines before a prompt, so that the first is still on the screen.
const LINES_MAX: usize = 24;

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
    let WriteOptions { show_impact, expect, warnings, .. } = options;
    if !show_impact && expect.is_none() && !is_interactive(context) {
        return Ok(None);
    }
    if !can_be_previewed(commands) {
        if expect.is_some() {
            return Err(SubmitError::TooLargeToPreview.into());
        }
        if is_interactive(context) {
            note_warnings(warnings, out)?;
        }
        without_preview(context, commands, out).await?;
        return Ok(None);
    }

    let mut reply = write::ask_preview(context, commands, false, context.newest().await).await?;
    complete(&mut reply, options);
    review(context, commands, &reply, show_impact, out).await?;
    Ok(Some(reply))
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
    show_and_ask(context, commands, &reply, true, out).await?;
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
    show_impact: bool,
    out: &mut Out<'_>,
) -> Result<(), CliError> {
    if !show_and_ask(context, commands, reply, show_impact, out).await? {
        return Ok(());
    }
    let now = write::ask_preview(context, commands, false, context.newest().await).await?;
    if now.digest == reply.digest {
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
    show_impact: bool,
    out: &mut Out<'_>,
) -> Result<bool, CliError> {
    if reply.rejected.is_some() {
        return Ok(false);
    }

    let must_confirm = is_interactive(context) && affects_many(&reply.impact);
    if must_confirm || (show_impact && !out.json) {
        let lines = write::impact_lines(reply);
        lines.iter().take(LINES_MAX).try_for_each(|line| out.note(line))?;
        let more = lines.len().saturating_sub(LINES_MAX);
        if more > 0 {
            out.note(&format!(
                "  and {}: use --dry-run to see the full impact",
                counted(more as u64, "more line")
            ))?;
        }
    }
    if !must_confirm {
        // Scripts inherit terminals, so this must not become a prompt.
        let ends_follower = reply.warnings.iter().find(|it| it.starts_with(REVOKES_FOLLOWER));
        ends_follower.iter().try_for_each(|warning| out.note(&format!("warning: {warning}")))?;
        return Ok(false);
    }

    note_warnings(&reply.warnings, out)?;
    if commands.iter().any(|command| is_irreversible(command, reply)) {
        out.note(IRREVERSIBLE)?;
    }
    ask(context, commands, &show::total(&reply.impact), out).await?;
    Ok(true)
}

pub(crate) fn note_warnings(warnings: &[String], out: &mut Out<'_>) -> Result<(), CliError> {
    let grouped = show::warnings::grouped(warnings, EXAMPLES_MAX);
    grouped.iter().try_for_each(|warning| out.note(&format!("warning: {warning}")))
}

/// Asks for confirmation of a change that is too large for a preview.
pub(crate) async fn without_preview(
    context: &Context<'_>,
    commands: &[Command],
    out: &mut Out<'_>,
) -> Result<(), CliError> {
    out.note(TOO_LARGE)?;
    ask(context, commands, "cannot determine who would lose access", out).await
}

/// Prompts for confirmation, naming the organisation and the cluster. A script continues unasked.
pub(crate) async fn ask(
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

/// Whether an impact needs confirmation. Gains count as well as losses: granting too much is as
/// serious a mistake as granting too little.
fn affects_many(impact: &Impact) -> bool {
    let stores: u64 =
        impact.rows.iter().map(|row| if row.stores > 0 { row.stores } else { row.tills }).sum();
    stores.max(people(impact)).max(places(impact)) > AFFECTED_UNCONFIRMED_MAX
}

fn people(impact: &Impact) -> u64 {
    impact.people.iter().map(|row| row.subjects).sum()
}

fn places(impact: &Impact) -> u64 {
    impact.places.iter().map(|row| row.places).sum()
}
