//! Membership changes. A change is previewed, confirmed by typing the node's ID, and then made.
//! Repeating a change is not an error, so that a script can retry.

use bailiwick_admin::results::cluster::MembershipOutcome;
use bailiwick_rpc::api::{ApiError, MemberChange, MemberChangeRequest, MemberDetails, MemberRef};

use crate::api::CallError;
use crate::args::Sure;
use crate::context::Context;
use crate::exit::{CliError, Exit};
use crate::output::out::Out;
use crate::output::render::{Render, Text};
use crate::output::show;
use crate::write::confirm::TypedConfirmation;

/// Makes a change, or previews it. The prompt is written to `out`.
pub(crate) async fn change(
    context: &Context<'_>,
    change: MemberChange,
    sure: Sure,
    out: &mut Out<'_>,
) -> Result<MembershipOutcome, CliError> {
    let mut request =
        MemberChangeRequest { change, dry_run: true, reason: context.common.reason.clone() };
    if sure.dry_run {
        return send(context, request).await;
    }
    if let Some(confirmation) = TypedConfirmation::required(context, "a membership change")? {
        let outcome = send(context, request.clone()).await?;
        let Some(preview) = outcome.reply() else { return Ok(outcome) };
        if preview.changed {
            confirmation.ask(&preview.lines, "the node ID", &preview.node.to_string(), out)?;
            // The cluster must not pick another node than the one that was confirmed.
            if let MemberChange::Transfer { to } = &mut request.change {
                *to = Some(preview.node);
            }
        }
    }
    send(context, MemberChangeRequest { dry_run: false, ..request }).await
}

/// The change that adds a member. A name gets an unused ID, and by default the addresses in
/// `initial_members`.
pub(crate) async fn add(
    context: &Context<'_>,
    member: &MemberRef,
    peer: Option<&str>,
    client: Option<&str>,
) -> Result<MemberChange, CliError> {
    let found = match (member, peer, client) {
        (MemberRef::Id(id), Some(peer), Some(client)) => {
            let (peer, client) = (peer.to_owned(), client.to_owned());
            return Ok(MemberChange::Add { id: *id, peer, client });
        }
        (MemberRef::Id(_), ..) | (_, Some(_), None) | (_, None, Some(_)) => {
            return Err(CliError::Usage(
                "pass both --peer HOST:PORT and --client HOST:PORT, or only a name that the \
                 nodes have in `initial_members`"
                    .to_owned(),
            ));
        }
        (_, None, None) => context.api.call(member.clone()).await?,
        (_, Some(peer), Some(client)) => {
            let found = context.api.call(MemberRef::Peer(peer.to_owned())).await?;
            MemberDetails { client: client.to_owned(), ..found }
        }
    };
    let MemberDetails { name, id, peer, client, unused_id, members, .. } = found;
    if let Some(other) = name.filter(|name| *name != member.to_string()) {
        let message = format!("`initial_members` lists `{other}` at {peer}, not `{member}`");
        return Err(CallError::new(ApiError::ADDRESS_TAKEN, message).into());
    }
    if let Some(id) = id.filter(|id| members.voters.contains(id)) {
        let message = format!(
            "node {id} is already a voter at {peer}: if it has lost its data, run `bailiwick \
             cluster replace {member}`"
        );
        return Err(CallError::new(ApiError::NODE_KNOWN, message).into());
    }
    Ok(MemberChange::Add { id: id.unwrap_or(unused_id), peer, client })
}

/// The change that transfers leadership.
pub(crate) async fn transfer(
    context: &Context<'_>,
    to: Option<&MemberRef>,
) -> Result<MemberChange, CliError> {
    let Some(member) = to else { return Ok(MemberChange::Transfer { to: None }) };
    Ok(MemberChange::Transfer { to: Some(node_id(context, member).await?) })
}

/// A member's current node ID. Only a name needs a lookup.
pub(crate) async fn node_id(context: &Context<'_>, member: &MemberRef) -> Result<u64, CliError> {
    if let MemberRef::Id(id) = member {
        return Ok(*id);
    }
    context.api.call(member.clone()).await?.id.ok_or_else(|| {
        let message = format!("`{member}` is not a member: it was removed, or has not been added");
        CallError::new(ApiError::NODE_UNKNOWN, message).into()
    })
}

async fn send(
    context: &Context<'_>,
    request: MemberChangeRequest,
) -> Result<MembershipOutcome, CliError> {
    match context.api.change_members(request).await {
        Ok(reply) => Ok(reply.into()),
        Err(CallError::Api(error)) if error.code == ApiError::OUTCOME_UNKNOWN => {
            Ok(MembershipOutcome::Unknown { code: error.code, message: error.message })
        }
        Err(error) => Err(error.into()),
    }
}

impl Render for MembershipOutcome {
    fn render(&self, text: &mut Text) {
        match self {
            Self::Done(reply) | Self::Unchanged(reply) => {
                text.lines(&reply.lines);
                text.line(format!("members: {}", show::members(&reply.after)));
            }
            Self::DryRun(reply) => {
                text.lines(&reply.lines);
                text.line(format!("members after the change: {}", show::members(&reply.after)));
                text.line("nothing was changed");
            }
            Self::Unknown { message, .. } => text.note(format!("outcome unknown: {message}")),
        }
    }

    fn exit(&self) -> Exit {
        if self.reply().is_some() { Exit::Done } else { Exit::Unknown }
    }
}
