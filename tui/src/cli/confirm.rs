//! Shows whose access a change affects before it is made, as `preview` does, and asks for a confirmation if many are
//! affected.

use bailiwick_policy::command::Command;
use bailiwick_policy::impact::{Impact, counted};
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_rpc::api::{PreviewReply, RejectionBody};

use super::context::{Context, ReadLine};
use super::exit::CliError;
use super::out::Out;
use super::write;
use crate::api::Api;
use crate::show;

/// Number of stores, of users and applications, or of places that a change may affect without a question.
const HIT_UNASKED: u64 = 1;

/// Maximum number of lines shown before a question, so that the first one is still on the screen.
const LINES_MAX: usize = 24;

/// Previews commands that are about to be sent, and asks for a confirmation if they affect many. With `tell`, the impact is
/// always shown. Without it, no preview is made if there is nobody to answer. If the preview hasn't the digest to `expect`, it
/// says that the change is rejected.
pub(crate) async fn before<A: Api>(
    context: &Context<'_, A>,
    commands: &[Command],
    tell: bool,
    expect: Option<&str>,
    out: &mut Out<'_>,
) -> Result<Option<PreviewReply>, CliError> {
    if !tell && !asks(context) {
        return Ok(None);
    }
    if !write::can_be_previewed(commands) {
        if expect.is_some() {
            return Err(CliError::Local(format!("--expect: {}", write::TOO_LARGE)));
        }
        out.note(write::TOO_LARGE)?;
        ask(context, commands, "whoever loses access by it isn't known", out).await?;
        return Ok(None);
    }
    let mut reply = write::ask_preview(context, commands, false, context.newest().await).await?;
    if reply.rejected.is_none() && expect.is_some_and(|digest| digest != reply.digest) {
        let message =
            "the change or its impact is no longer what was previewed: preview it again".to_owned();
        reply.rejected = Some((
            0,
            RejectionBody {
                code: RejectionCode::Conflict.as_str().to_owned(),
                message,
                ..RejectionBody::default()
            },
        ));
    }
    shown(context, commands, &reply, tell, out).await?;
    Ok(Some(reply))
}

/// Shows the preview of commands and asks for a confirmation if they affect many. Fails if others have changed what they do
/// by the time of the answer. Does nothing for a change that would be refused; the caller reports that.
pub(crate) async fn shown<A: Api>(
    context: &Context<'_, A>,
    commands: &[Command],
    reply: &PreviewReply,
    tell: bool,
    out: &mut Out<'_>,
) -> Result<(), CliError> {
    if reply.rejected.is_some() {
        return Ok(());
    }
    let asks = asks(context) && hits_many(&reply.impact);
    if asks || (tell && !out.json) {
        let lines = write::impact_lines(reply);
        lines.iter().take(LINES_MAX).try_for_each(|line| out.note(line))?;
        let more = lines.len().saturating_sub(LINES_MAX);
        if more > 0 {
            out.note(&format!(
                "  and {}: `preview` before the command shows all",
                counted(more as u64, "more line")
            ))?;
        }
    }
    if !asks {
        return Ok(());
    }
    ask(context, commands, &show::total(&reply.impact), out).await?;
    let now = write::ask_preview(context, commands, false, context.newest().await).await?;
    if now.digest == reply.digest {
        return Ok(());
    }
    Err(CliError::Local(
        "the change or its impact is no longer what was shown: nothing was changed; run it again"
            .to_owned(),
    ))
}

/// Asks whether to go on with commands, and names their org and the cluster. Without a terminal, as in a script, it goes on.
pub(crate) async fn ask<A: Api>(
    context: &Context<'_, A>,
    commands: &[Command],
    why: &str,
    out: &mut Out<'_>,
) -> Result<(), CliError> {
    let Some(read_line) = asker(context) else { return Ok(()) };
    let org = commands
        .iter()
        .find_map(Command::org)
        .map(|org| format!("org `{org}` of "))
        .unwrap_or_default();
    let cluster = context.api.whoami().await?.cluster;
    out.note(&format!(
        "{why}: type `yes` to go on in {org}cluster `{cluster}`; anything else ends here"
    ))?;
    match read_line()?.trim().to_ascii_lowercase().as_str() {
        "y" | "yes" => Ok(()),
        _other => Err(CliError::Local("not confirmed: nothing was changed".to_owned())),
    }
}

/// Whether somebody sees the preview and may be asked.
pub(crate) fn asks<A>(context: &Context<'_, A>) -> bool {
    asker(context).is_some()
}

/// The function that reads an answer; none if `--yes` was given. Proposals change nothing yet, so they need no confirmation.
fn asker<A>(context: &Context<'_, A>) -> Option<ReadLine> {
    context.terminal.filter(|_| !context.common.yes && context.proposing.is_none())
}

/// Whether an impact affects many. Subjects that gain access count too: a group that permits too much is as large a mistake
/// as one that permits too little.
fn hits_many(impact: &Impact) -> bool {
    let stores: u64 =
        impact.rows.iter().map(|row| if row.stores > 0 { row.stores } else { row.tills }).sum();
    stores.max(people(impact)).max(places(impact)) > HIT_UNASKED
}

fn people(impact: &Impact) -> u64 {
    impact.people.iter().map(|row| row.subjects).sum()
}

fn places(impact: &Impact) -> u64 {
    impact.places.iter().map(|row| row.places).sum()
}
