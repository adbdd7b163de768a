//! Sends changes and reports their outcome. An unknown outcome is reported as such, with the id to ask again with.

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{RequestId, Revision};
use bailiwick_policy::name::check_text;
use bailiwick_rpc::api::{
    At, OutcomeReply, PREVIEW_COMMANDS_MAX, PreviewReply, PreviewRequest, RejectionBody,
    SubmitRequest, encode_command,
};
use serde_json::{Value, json};

use super::context::{Context, no_older};
use super::exit::{CliError, Exit};
use super::import::batch;
use super::out::Out;
use super::{confirm, proposals};
use crate::api::{Api, CallError, Written};
use crate::show;

/// Maximum number of changes that a preview shows; `--json` has all that the cluster sent.
const CHANGES_SHOWN_MAX: usize = 50;

/// Sends one command. If somebody confirmed it by a preview, it is refused where that no longer holds.
pub(crate) async fn submit<A: Api>(
    context: &Context<'_, A>,
    command: &Command,
    request_id: RequestId,
    job: Option<RequestId>,
    reason: Option<String>,
    confirmed: Option<&PreviewReply>,
) -> Result<Written, CliError> {
    context.writable()?;
    if let Some(reason) = &reason {
        check_text(reason).map_err(|error| CliError::Usage(format!("--reason: {error}")))?;
    }
    let command = encode_command(&proposals::wrapped(context, command)?).map_err(CallError::Api)?;
    let reads = confirmed.map(|preview| preview.reads.clone()).unwrap_or_default();
    let expect = confirmed.map(|preview| preview.digest.clone());
    let request = SubmitRequest { request_id, command, reads, expect, reason, job };
    Ok(context.api.submit(request).await)
}

/// Bytes of the commands that one preview can have; a message holds 8 MiB.
const PREVIEW_BYTES_MAX: usize = 6 * 1024 * 1024;
/// What is said where there are more.
pub(crate) const TOO_LARGE: &str = "the change is too large for its impact to be shown in one go";

/// Whether commands fit into one preview.
pub(crate) fn can_be_previewed(commands: &[Command]) -> bool {
    let bytes: usize = commands
        .iter()
        .filter_map(|command| encode_command(command).ok())
        .map(|bytes| bytes.len())
        .sum();
    bytes <= PREVIEW_BYTES_MAX && commands.len() <= PREVIEW_COMMANDS_MAX
}

/// Sends the commands of one subcommand, one after the other, and reports their outcomes. The last one goes under the id of the words
/// that `asked` for them, if they are given: once it has an outcome, all is done. If `tell` is set, it first shows whose access they
/// change. With a digest to `expect`, nothing is sent if their preview has another one.
pub(crate) async fn send<A: Api>(
    context: &Context<'_, A>,
    commands: &[Command],
    asked: Option<&str>,
    tell: bool,
    expect: Option<&str>,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let preview = confirm::before(context, commands, tell, expect, out).await?;
    let several = commands.len() > 1;
    // With several commands, the first would be applied before a later one is refused.
    if let Some((place, body)) = preview
        .as_ref()
        .and_then(|preview| preview.rejected.as_ref())
        .filter(|_| several || expect.is_some())
    {
        if context.proposing.is_some() && *place > 0 {
            let (part, all) = (place + 1, commands.len());
            out.note(&format!("this takes {all} proposals, and part {part} may need an earlier one to be approved first: propose less at once"))?;
        }
        return refused(body, out);
    }
    let base = context.request_id().await?;
    let is_held = expect.is_some() || confirm::asks(context);
    let confirmed =
        preview.as_ref().filter(|preview| !several && preview.rejected.is_none() && is_held);
    let mut warned = Vec::new();
    let mut any_changed = false;
    let mut waiting = Vec::new();
    for (done, command) in commands.iter().enumerate() {
        let last = done + 1 == commands.len();
        let id = match asked.filter(|_| last) {
            Some(asked) => batch::id_of(base, asked.as_bytes()),
            None => {
                let mut known = proposals::wrapped(context, command)?;
                // The first try has raised the catalogue's version, so a retry would have another id.
                if let Command::SetPlatform { platform } = &mut known {
                    platform.version = 0;
                }
                batch::id_of(base, &encode_command(&known).map_err(CallError::Api)?)
            }
        };
        let mut written =
            submit(context, command, id, None, context.common.reason.clone(), confirmed).await?;
        waiting.extend(proposals::made(context, &written, id));
        if let Written::Committed { changed, warnings, .. } = &mut written {
            any_changed |= *changed;
            warned.append(warnings);
            if !last {
                continue;
            }
            *changed = any_changed;
            *warnings = std::mem::take(&mut warned);
        }
        let mut more = proposals::waiting_json(context, &waiting);
        if several && !matches!(written, Written::Committed { .. }) {
            // A refusal is remembered by its id.
            let again = if matches!(written, Written::Rejected(_)) {
                String::new()
            } else {
                format!(" with --request-id {id}")
            };
            out.note(&format!(
                "{done} of {} batches are applied; the same command{again} goes on",
                commands.len()
            ))?;
            if let Value::Object(more) = &mut more {
                more.insert("applied".to_owned(), json!(done));
                more.insert("batches".to_owned(), json!(commands.len()));
            }
        }
        if let (true, Value::Object(more)) = (tell, &mut more) {
            more.insert(
                "impact".to_owned(),
                json!(preview.as_ref().map(|preview| show::impact(&preview.impact))),
            );
        }
        // The id that the audit has. A retry with it finds the same outcome: `id_of` makes the bits anew in which it differs from `base`.
        let exit = report(&written, id, out, more)?;
        proposals::waiting(&waiting, out)?;
        return Ok(exit);
    }
    Err(CliError::Usage("nothing to do".to_owned()))
}

/// Reports the outcome that the same words have already had under the given id; none if they have had none. If `tell` is set, `--json`
/// has the impact as `null`, since it isn't known any more.
pub(crate) async fn earlier<A: Api>(
    context: &Context<'_, A>,
    asked: Option<&str>,
    tell: bool,
    out: &mut Out<'_>,
) -> Result<Option<Exit>, CliError> {
    let Some((base, asked)) = context.common.request_id.zip(asked) else { return Ok(None) };
    let id = batch::id_of(base, asked.as_bytes());
    let Ok(OutcomeReply::Known(reply)) = context.api.outcome(id).await else { return Ok(None) };
    let written: Written = reply.into();
    let proposed = match proposals::made(context, &written, id) {
        Some(last) => proposals::parts(context, last).await?,
        None => Vec::new(),
    };
    let mut more = proposals::waiting_json(context, &proposed);
    if let (true, Value::Object(more)) = (tell, &mut more) {
        more.insert("impact".to_owned(), Value::Null);
    }
    let exit = report(&written, id, out, more)?;
    proposals::waiting(&proposed, out)?;
    Ok(Some(exit))
}

/// Reports why nothing was sent.
pub fn refused(body: &RejectionBody, out: &mut Out<'_>) -> Result<Exit, CliError> {
    out.verdict = Exit::Failed;
    if out.json {
        out.value(&rejection_json(body))?;
    } else {
        out.note(&rejection(body))?;
        out.note("nothing has been applied")?;
    }
    Ok(Exit::Failed)
}

/// Reports the outcome of a write. `more` holds additional fields for `--json`.
pub fn report(
    written: &Written,
    request_id: RequestId,
    out: &mut Out<'_>,
    more: Value,
) -> Result<Exit, CliError> {
    let exit = match written {
        Written::Committed { .. } => Exit::Done,
        Written::Rejected(_) | Written::Failed(_) => Exit::Failed,
        Written::Unknown(_) => Exit::Unknown,
    };
    out.verdict = exit;
    if out.json {
        let mut value = written_json(written);
        if let (Value::Object(fields), Value::Object(more)) = (&mut value, more) {
            fields.insert("request_id".to_owned(), json!(request_id));
            fields.extend(more);
        }
        out.value(&value)?;
        return Ok(exit);
    }
    match written {
        Written::Committed { receipt, revision, changed, warnings } => {
            let unchanged = if *changed { "" } else { "nothing to change · " };
            out.line(&format!("{unchanged}revision {revision} · receipt {receipt}"))?;
            for warning in warnings {
                out.note(&format!("warning: {warning}"))?;
            }
        }
        Written::Rejected(body) => out.note(&rejection(body))?,
        Written::Unknown(message) => out.note(&format!(
            "outcome unknown: {message}; the same command with --request-id {request_id} applies once and tells, and `bailiwick cluster status` says how the nodes are"
        ))?,
        Written::Failed(fault) => out.note(&format!("nothing was changed: {fault}"))?,
    }
    Ok(exit)
}

/// The outcome for `--json`.
pub fn written_json(written: &Written) -> Value {
    match written {
        Written::Committed { receipt, revision, changed, warnings } => {
            json!({"outcome": "committed", "revision": revision, "receipt": receipt, "changed": changed, "warnings": warnings})
        }
        Written::Rejected(body) => rejection_json(body),
        Written::Unknown(message) => json!({"outcome": "unknown", "message": message}),
        Written::Failed(fault) => {
            json!({"outcome": "error", "code": fault.code(), "message": fault.to_string()})
        }
    }
}

/// A rejection for `--json`.
pub fn rejection_json(body: &RejectionBody) -> Value {
    json!({
        "outcome": "rejected", "code": body.code, "message": body.message, "examples": body.examples,
        "count": body.count, "remedy": remedy(&body.code),
    })
}

/// A rejection for people, with a command that helps if there is one.
pub fn rejection(body: &RejectionBody) -> String {
    // Some messages of the cluster name the list themselves.
    match remedy(&body.code).filter(|_| !body.message.contains(" list`")) {
        Some(remedy) => format!("rejected: {body}; {remedy}"),
        None => format!("rejected: {body}"),
    }
}

/// The command that helps with a rejection. The cluster's own message says what is wrong.
fn remedy(code: &str) -> Option<&'static str> {
    match code {
        "default_group_required" => Some("`bailiwick default set POS` sets one"),
        "group_unknown" => Some("`bailiwick access-group list` shows those that there are"),
        "org_unknown" => Some("`bailiwick org list` shows those that there are"),
        "zone_unknown" => Some("`bailiwick zone list` shows those that there are"),
        "concept_unknown" => Some("`bailiwick concept list` shows those that there are"),
        "store_unknown" => {
            Some("`bailiwick store list TEXT` finds one by a part of its code or name")
        }
        "till_unknown" => Some("`bailiwick till list --store STORE` shows those that there are"),
        "resource_unknown" => Some("`bailiwick resource list` shows those that there are"),
        "user_unknown" => {
            Some("`bailiwick user list TEXT` finds one by a part of their id or name")
        }
        "application_unknown" => Some("`bailiwick application list` shows those that there are"),
        "credential_unknown" => Some("`bailiwick credential list` shows those that there are"),
        "set_unknown" => Some("`bailiwick permission-set list` shows those that there are"),
        "place_required" => Some("name it by `--place`, as in `--place zone:north`"),
        "issuer_unknown" => Some("`bailiwick issuer list` shows those that there are"),
        "host_not_allowed" => {
            Some("an operator of the platform runs `bailiwick catalogue allow-host HOST`")
        }
        "request_expired" => Some("leave --request-id out"),
        "approval_required" => Some(
            "put `propose` before the command, as in `bailiwick propose default set POS`, and let another person `bailiwick approve` it",
        ),
        "proposal_unknown" => Some("`bailiwick proposals` lists those that wait"),
        "self_approval" => Some("`bailiwick withdraw` takes it away"),
        "approvers_required" => Some(
            "`bailiwick user edit USER --type owner` makes another owner, who signs in once `bailiwick user invite USER` has been done",
        ),
        _other => None,
    }
}

/// Previews commands, at a state that is no older than `newest`.
pub(crate) async fn ask_preview<A: Api>(
    context: &Context<'_, A>,
    commands: &[Command],
    without_impact: bool,
    newest: Revision,
) -> Result<PreviewReply, CliError> {
    let encoded = |command: &Command| {
        Ok::<_, CliError>(
            encode_command(&proposals::wrapped(context, command)?).map_err(CallError::Api)?,
        )
    };
    let commands = commands.iter().map(encoded).collect::<Result<Vec<_>, _>>()?;
    let at_least = match &context.common.at {
        Some(At::AtLeast(receipt)) => Some(receipt.clone()),
        _other => None,
    };
    let request = PreviewRequest { commands, without_impact, at_least };
    no_older(
        newest,
        async || Ok(context.api.preview(request.clone()).await?),
        |reply| reply.revision,
    )
    .await
}

/// Reports what commands would do, without changing anything.
pub(crate) async fn preview<A: Api>(
    context: &Context<'_, A>,
    commands: &[Command],
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let newest = match &context.common.at {
        None | Some(At::Linearizable) => context.newest().await,
        Some(_) => Revision(0),
    };
    if !can_be_previewed(commands) {
        return Err(CliError::Local(format!("{TOO_LARGE}: preview a part of it")));
    }
    let reply = ask_preview(context, commands, false, newest).await?;
    report_preview(&reply, out, json!({}))
}

/// Reports a preview. `more` holds additional fields for `--json`.
pub fn report_preview(
    reply: &PreviewReply,
    out: &mut Out<'_>,
    more: Value,
) -> Result<Exit, CliError> {
    let exit = if reply.rejected.is_some() { Exit::Failed } else { Exit::Done };
    out.verdict = exit;
    if out.json {
        let mut value = preview_json(reply);
        if let (Value::Object(fields), Value::Object(more)) = (&mut value, more) {
            fields.extend(more);
        }
        out.value(&value)?;
        return Ok(exit);
    }
    if let Some((_, body)) = &reply.rejected {
        out.note(&format!("at revision {} this would be {}", reply.revision, rejection(body)))?;
        return Ok(exit);
    }
    out.line(&format!(
        "preview at revision {}: {}",
        reply.revision,
        bailiwick_policy::impact::counted(reply.changes_total, "change")
    ))?;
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
    Ok(exit)
}

/// Whose access would change, for people.
pub fn impact_lines(reply: &PreviewReply) -> Vec<String> {
    let lines = reply.impact.lines().into_iter().map(|line| format!("  {line}"));
    std::iter::once("impact:".to_owned()).chain(lines).collect()
}

/// A preview for `--json`.
pub fn preview_json(reply: &PreviewReply) -> Value {
    let rejected = reply.rejected.as_ref().map(|(place, body)| {
        let mut value = rejection_json(body);
        if let Value::Object(fields) = &mut value {
            fields.remove("outcome");
            fields.insert("command".to_owned(), json!(place));
        }
        value
    });
    json!({
        "outcome": if rejected.is_some() { "rejected" } else { "preview" },
        "revision": reply.revision, "rejected": rejected,
        "changes": reply.changes.iter().map(show::change).collect::<Vec<_>>(), "changes_total": reply.changes_total,
        "impact": show::impact(&reply.impact), "digest": reply.digest, "warnings": reply.warnings,
    })
}
