//! Proposals: a change is proposed instead of made, shown to a second person, and approved, declined or withdrawn. The
//! cluster decides who may do which.

use bailiwick_admin::request_id;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, OrgCode, RequestId, Revision};
use bailiwick_policy::object::Proposal;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::query::{Item, List};
use bailiwick_rpc::api::{At, PreviewReply, SubmitRequest, encode_command};
use serde_json::{Value, json};

use super::args::{Approve, CredentialVerb, Import, Propose, Subcommand, UserVerb};
use super::context::Context;
use super::exit::{CliError, Exit};
use super::out::Out;
use super::{commands, confirm, run, write};
use crate::api::{Api, CallError, Written};
use crate::show;
use crate::time::moment;

/// In a context with this value, changes are proposed instead of made.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Proposing {
    /// Milliseconds that the proposal waits; none takes the cluster's default.
    pub lasts_ms: Option<u64>,
}

/// Proposes the changes of a subcommand, or shows what they would do.
pub(crate) async fn propose<A: Api>(
    context: &Context<'_, A>,
    args: &Propose,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let lasts_ms = args.lasts.map(commands::ms);
    let proposing = Context {
        api: context.api,
        common: context.common,
        org: context.org.clone(),
        read_only: context.read_only,
        jobs: context.jobs.clone(),
        terminal: context.terminal,
        proposing: Some(Proposing { lasts_ms }),
    };
    if !changes(&args.subcommand) {
        return Err(CliError::Usage("`propose` takes a command that changes something in an organisation, such as `allocate`".to_owned()));
    }
    if args.dry_run {
        return run::preview(&proposing, &args.subcommand, out).await;
    }
    context.writable()?;
    let exit = run::subcommand(&proposing, &args.subcommand, out).await?;
    if matches!(&*args.subcommand, Subcommand::Import(Import { dry_run: false, .. }))
        && exit == Exit::Done
        && !out.json
    {
        out.note("each batch waits as a proposal: `bailiwick proposals` lists them")?;
    }
    Ok(exit)
}

/// Whether a subcommand can change the policy. Verbs that only read are refused later, when they would read.
fn changes(subcommand: &Subcommand) -> bool {
    match subcommand {
        Subcommand::Allocate(_)
        | Subcommand::Default(_)
        | Subcommand::Suspend(_)
        | Subcommand::Resume(_)
        | Subcommand::Org(_)
        | Subcommand::Zone(_)
        | Subcommand::Concept(_)
        | Subcommand::Store(_)
        | Subcommand::Till(_)
        | Subcommand::Resource(_)
        | Subcommand::Endpoint(_)
        | Subcommand::AccessGroup(_)
        | Subcommand::Scope(_)
        | Subcommand::Entity(_)
        | Subcommand::AccessControl(_)
        | Subcommand::UserGroup(_)
        | Subcommand::PermissionSet(_)
        | Subcommand::Role(_)
        | Subcommand::Application(_)
        | Subcommand::EndpointPrivilege(_)
        | Subcommand::Issuer(_)
        | Subcommand::BreakGlass(_)
        | Subcommand::Catalogue(_)
        | Subcommand::Import(_)
        | Subcommand::Apply(_)
        | Subcommand::Undo { .. }
        | Subcommand::Suggest(_) => true,
        Subcommand::User(verb) => {
            !matches!(verb, UserVerb::List(_) | UserVerb::Show { .. } | UserVerb::Scopes { .. })
        }
        Subcommand::Credential(verb) => {
            !matches!(verb, CredentialVerb::List(_) | CredentialVerb::Show { .. })
        }
        // These settle proposals, only read, or are about the cluster itself.
        Subcommand::Proposals(_)
        | Subcommand::Proposal(_)
        | Subcommand::Approve(_)
        | Subcommand::Decline { .. }
        | Subcommand::Withdraw { .. }
        | Subcommand::Check(_)
        | Subcommand::Explain(_)
        | Subcommand::WhoCan(_)
        | Subcommand::WhatCan(_)
        | Subcommand::Compare(_)
        | Subcommand::Usage(_)
        | Subcommand::Test(_)
        | Subcommand::Export(_)
        | Subcommand::Jobs
        | Subcommand::Watch(_)
        | Subcommand::Audit(_)
        | Subcommand::Diff(_)
        | Subcommand::Denies(_)
        | Subcommand::Lint(_)
        | Subcommand::Cluster(_)
        | Subcommand::Whoami
        | Subcommand::Login(_) => false,
    }
}

/// The command in the form in which it is sent: itself, or a proposal of it.
pub(crate) fn wrapped<A: Api>(
    context: &Context<'_, A>,
    command: &Command,
) -> Result<Command, CliError> {
    let Some(Proposing { lasts_ms }) = context.proposing else { return Ok(command.clone()) };
    let Some(org) = command.org().or(context.org.as_ref()) else {
        return Err(CliError::Usage(format!(
            "`{}` is about no organisation, so nobody there could approve it",
            command.name()
        )));
    };
    Ok(Command::Propose { org: org.clone(), command: Box::new(command.clone()), lasts_ms })
}

/// The ids of new proposals, for `--json`; empty if nothing was proposed.
pub(crate) fn waiting_json<A>(context: &Context<'_, A>, waiting: &[RequestId]) -> Value {
    if context.proposing.is_some() { json!({"proposals": waiting}) } else { json!({}) }
}

/// Reports new proposals, and how to approve them.
pub(crate) fn waiting(ids: &[RequestId], out: &mut Out<'_>) -> Result<(), CliError> {
    if out.json {
        return Ok(());
    }
    for id in ids {
        out.line(&format!(
            "proposal {id} waits: another person approves it with `bailiwick approve {id}`"
        ))?;
    }
    if ids.len() > 1 {
        out.note("these are parts of one change: approve them in this order, since later ones may need the earlier")?;
    }
    Ok(())
}

/// The id of the proposal that a write has made, if it has made one.
pub(crate) fn made<A>(
    context: &Context<'_, A>,
    written: &Written,
    id: RequestId,
) -> Option<RequestId> {
    let changed = matches!(written, Written::Committed { changed: true, .. });
    (changed && context.proposing.is_some()).then_some(id)
}

/// The proposals of a change in several parts, of which the last is given, as far as they still wait. Their ids differ only in the bits
/// that [`request_id::derive`] makes.
pub(crate) async fn parts<A: Api>(
    context: &Context<'_, A>,
    last: RequestId,
) -> Result<Vec<RequestId>, CliError> {
    let listed = context
        .list_at(Some(context.org().await?), List::Proposals, "", None, context.at_for_change())
        .await?;
    let part = |item: Item| match item {
        Item::Proposal { proposal } if request_id::have_same_base(proposal.id, last) => {
            Some((proposal.meta.revision, proposal.id))
        }
        _other => None,
    };
    let mut parts: Vec<(Revision, RequestId)> = listed.items.into_iter().filter_map(part).collect();
    parts.sort();
    Ok(parts.into_iter().map(|(_, id)| id).collect())
}

/// The command that approves a proposal.
pub(crate) fn approve(org: OrgCode, id: RequestId) -> Command {
    Command::Approve { org, proposal: id }
}

/// Approves a proposal, if its impact still is the one that is shown here, or the one of a given digest.
pub(crate) async fn approving<A: Api>(
    context: &Context<'_, A>,
    args: &Approve,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    context.writable()?;
    let command = approve(context.org().await?, args.id);
    let id = request_id::derive(
        context.request_id().await?,
        &encode_command(&command).map_err(CallError::Api)?,
    );
    let preview =
        confirm::before(context, std::slice::from_ref(&command), true, args.expect.as_deref(), out)
            .await?
            .filter(|preview| preview.rejected.is_none());
    let warnings = preview.as_ref().map(|preview| preview.warnings.clone()).unwrap_or_default();
    if !warnings.is_empty() && !out.json {
        warnings.iter().try_for_each(|warning| out.note(&format!("warning: {warning}")))?;
        confirm::ask(context, std::slice::from_ref(&command), "there are warnings", out).await?;
    }
    let expect =
        args.expect.clone().or_else(|| preview.as_ref().map(|preview| preview.digest.clone()));
    let command = encode_command(&command).map_err(CallError::Api)?;
    let request = SubmitRequest {
        request_id: id,
        command,
        reads: Vec::new(),
        expect,
        reason: context.common.reason.clone(),
        job: None,
    };
    let mut written = context.api.submit(request).await;
    if let Written::Committed { warnings: told, .. } = &mut written
        && !out.json
    {
        told.retain(|warning| !warnings.contains(warning));
    }
    write::report(
        &written,
        id,
        out,
        json!({"proposal": args.id, "impact": preview.map(|preview| show::impact(&preview.impact))}),
    )
}

/// Shows a proposal with what it would do now. Its maker sees what it would do when another person approves it.
pub(crate) async fn one<A: Api>(
    context: &Context<'_, A>,
    id: RequestId,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let org = context.org().await?;
    let (item, revision) = context.get(ObjectId::Proposal(org.clone(), id)).await?;
    let Item::Proposal { proposal } = item else {
        return Err(CliError::Local(format!("`proposal:{id}` is no proposal")));
    };
    let reply = effect(context, &org, &proposal, revision).await?;
    let digest = reply.rejected.is_none().then(|| reply.digest.clone());
    if out.json {
        let mut value = show::item(&Item::Proposal { proposal: proposal.clone() });
        if let Value::Object(fields) = &mut value {
            fields.insert("asked".to_owned(), json!(*proposal.command));
            fields.insert("at_revision".to_owned(), json!(revision));
            fields.insert("digest".to_owned(), json!(digest));
            fields.insert("preview".to_owned(), write::preview_json(&reply));
        }
        out.value(&value)?;
        return Ok(Exit::Done);
    }
    for (name, value) in [
        ("proposal", Some(id.to_string())),
        ("command", Some(proposal.command.name().to_owned())),
        ("by", Some(format!("{} ({})", show::people::proposer(&proposal), proposal.maker))),
        (
            "at",
            Some(format!("{}, revision {}", moment(proposal.meta.created_at), proposal.planned_at)),
        ),
        ("until", Some(moment(proposal.until))),
        ("reason", proposal.reason.as_deref().map(|reason| format!("“{reason}”"))),
        ("digest", digest),
    ] {
        if let Some(value) = value {
            out.line(&format!("{name:8}  {value}"))?;
        }
    }
    write::report_preview(&reply, out, json!({}))?;
    Ok(Exit::Done)
}

async fn effect<A: Api>(
    context: &Context<'_, A>,
    org: &OrgCode,
    proposal: &Proposal,
    revision: Revision,
) -> Result<PreviewReply, CliError> {
    let newest = match &context.common.at {
        Some(At::Linearizable) => context.newest().await,
        _other => revision,
    };
    let approving =
        write::ask_preview(context, &[approve(org.clone(), proposal.id)], false, newest).await?;
    let own = approving
        .rejected
        .as_ref()
        .is_some_and(|(_, body)| body.code == RejectionCode::SelfApproval.as_str());
    if !own {
        return Ok(approving);
    }
    let again = Command::Propose {
        org: org.clone(),
        command: Box::new((*proposal.command).clone()),
        lasts_ms: None,
    };
    write::ask_preview(context, &[again], false, newest).await
}
