//! Changes of the cluster's members. A change is shown first, confirmed by typing the node's id, and then made. A change that
//! was already made is no error, so a script can repeat it.

use bailiwick_rpc::api::{ApiError, MemberChange, MemberChangeReply, MemberChangeRequest};
use serde_json::{Value, json};

use super::args::{ClusterVerb, Sure};
use super::context::Context;
use super::exit::{CliError, Exit};
use super::out::Out;
use crate::api::{Api, CallError};
use crate::show;

/// The change that the arguments ask for, and their flags about confirmation; none if they change nothing.
pub fn change_of(verb: &ClusterVerb) -> Option<(MemberChange, Sure)> {
    Some(match verb {
        ClusterVerb::Status { .. } | ClusterVerb::Backup { .. } => return None,
        ClusterVerb::Add { id, peer, client, sure } => {
            (MemberChange::Add { id: *id, peer: peer.clone(), client: client.clone() }, *sure)
        }
        ClusterVerb::Promote { id, sure } => (MemberChange::Promote { id: *id }, *sure),
        ClusterVerb::Remove { id, sure } => (MemberChange::Remove { id: *id }, *sure),
        ClusterVerb::Transfer { to, sure } => (MemberChange::Transfer { to: *to }, *sure),
    })
}

/// Runs a `cluster` command that changes members.
pub(crate) async fn run<A: Api>(
    context: &Context<'_, A>,
    verb: &ClusterVerb,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    match change_of(verb) {
        Some((asked, sure)) => change(context, asked, sure, out).await,
        None => Err(CliError::Usage(
            "these words change no members: `cluster --help` has those that do".to_owned(),
        )),
    }
}

/// Makes a change, or shows what it would do.
pub(crate) async fn change<A: Api>(
    context: &Context<'_, A>,
    change: MemberChange,
    sure: Sure,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let mut request =
        MemberChangeRequest { change, dry_run: true, reason: context.common.reason.clone() };
    if sure.dry_run {
        return match ask(context, &request, out).await? {
            Ok(reply) => report(&reply, out),
            Err(exit) => Ok(exit),
        };
    }
    context.writable()?;
    if !context.common.yes {
        let Some(read_line) = context.terminal else {
            let told = "this changes the cluster's members, and there is no terminal to ask on: give --yes, or --dry-run to see what it would do";
            return Err(CliError::Usage(told.to_owned()));
        };
        let shown = match ask(context, &request, out).await? {
            Ok(reply) => reply,
            Err(exit) => return Ok(exit),
        };
        if shown.changed {
            shown.lines.iter().try_for_each(|line| out.note(line))?;
            out.note("type the node's id to go on; anything else ends here")?;
            if read_line()?.trim() != shown.node.to_string() {
                return Err(CliError::Local("not confirmed: nothing was changed".to_owned()));
            }
            // The node that was shown and confirmed must be the one in the request.
            if let MemberChange::Transfer { to } = &mut request.change {
                *to = Some(shown.node);
            }
        }
    }
    request.dry_run = false;
    match ask(context, &request, out).await? {
        Ok(reply) => report(&reply, out),
        Err(exit) => Ok(exit),
    }
}

/// Sends the request. An unknown outcome is reported here, and has an exit code of its own.
async fn ask<A: Api>(
    context: &Context<'_, A>,
    request: &MemberChangeRequest,
    out: &mut Out<'_>,
) -> Result<Result<MemberChangeReply, Exit>, CliError> {
    match context.api.change_members(request.clone()).await {
        Ok(reply) => Ok(Ok(reply)),
        Err(CallError::Api(error)) if error.code == ApiError::OUTCOME_UNKNOWN => {
            if out.json {
                out.value(
                    &json!({"outcome": "unknown", "code": error.code, "message": error.message}),
                )?;
            } else {
                out.note(&format!("outcome unknown: {}", error.message))?;
            }
            Ok(Err(Exit::Unknown))
        }
        Err(fault) => Err(fault.into()),
    }
}

fn report(reply: &MemberChangeReply, out: &mut Out<'_>) -> Result<Exit, CliError> {
    if out.json {
        let outcome = match (reply.done, reply.changed) {
            (true, true) => "done",
            (true, false) => "unchanged",
            (false, _) => "dry_run",
        };
        let mut value = json!(reply);
        if let Value::Object(fields) = &mut value {
            fields.insert("outcome".to_owned(), json!(outcome));
        }
        out.value(&value)?;
        return Ok(Exit::Done);
    }
    out.lines(&reply.lines)?;
    out.line(&format!(
        "{} {}",
        if reply.done { "members:" } else { "members would be:" },
        show::members(&reply.after)
    ))?;
    if !reply.done {
        out.line("nothing has been changed")?;
    }
    Ok(Exit::Done)
}
