//! `cluster replace`: gives a member that has lost its data a new node ID.
//!
//! A replacement is up to three ordinary membership changes: remove, add and promote. The steps are
//! derived from the current membership, so repeating an interrupted command continues it.

use std::time::Duration;

use bailiwick_admin::results::cluster::MembershipOutcome;
use bailiwick_rpc::api::{
    ApiError, MemberChange, MemberChangeReply, MemberChangeRequest, MemberDetails, MemberRef,
    MemberSets,
};
use tokio::time::{Instant, sleep};

use crate::api::CallError;
use crate::args::Replace;
use crate::context::Context;
use crate::exit::CliError;
use crate::output::out::Out;
use crate::write::confirm::TypedConfirmation;

/// The pause between two attempts to promote the new node.
const RETRY_PAUSE: Duration = Duration::from_millis(250);

/// The remaining steps of a replacement.
pub(crate) struct Replacement {
    member: MemberDetails,
    /// The ID to remove.
    old: Option<u64>,
    /// The ID to promote. It is added first, unless it is the member's current ID.
    new: u64,
    /// The preview.
    pub lines: Vec<String>,
}

/// Replaces a member, or previews that. The prompt and the progress are written to `out`.
pub(crate) async fn replace(
    context: &Context<'_>,
    args: &Replace,
    is_dry_run: bool,
    out: &mut Out<'_>,
) -> Result<MembershipOutcome, CliError> {
    if is_dry_run {
        return Ok(plan(context, &args.member).await?.preview().into());
    }
    let confirmation = TypedConfirmation::required(context, "a replacement")?;
    let replacement = plan(context, &args.member).await?;
    if let Some(confirmation) = confirmation {
        let typed = args.member.to_string();
        confirmation.ask(&replacement.lines, &typed, &typed, out)?;
        // The member may have been started while the prompt was waiting.
        if plan(context, &args.member).await?.old != replacement.old {
            return Err(CliError::Local(
                "the member has changed since the preview, so nothing was changed: repeat the command"
                    .to_owned(),
            ));
        }
    }
    let repeat = "repeat the command to continue the replacement";
    match replacement.execute(context, args.wait, out).await {
        Ok(reply) => Ok(reply.into()),
        Err(CliError::Call(CallError::Api(ApiError { code, message }))) => {
            let message = format!("{message}; {repeat}");
            if code == ApiError::OUTCOME_UNKNOWN {
                return Ok(MembershipOutcome::Unknown { code, message });
            }
            Err(CallError::new(&code, message).into())
        }
        Err(error) => Err(error),
    }
}

/// Works out the remaining steps. Fails if the member is running, or cannot be removed safely.
pub(crate) async fn plan(
    context: &Context<'_>,
    target: &MemberRef,
) -> Result<Replacement, CliError> {
    let member = context.api.call(target.clone()).await?;
    let old = id_to_remove(&member)?;
    let new = member.id.filter(|_| old.is_none()).unwrap_or(member.unused_id);

    let mut lines = prerequisites(&member, new);
    if let Some(id) = old {
        lines.push(match member.error.as_ref().filter(|_| !member.is_lost) {
            None => format!("remove node {id} permanently"),
            Some(error) => format!(
                "remove node {id} permanently; if its data is intact, start it instead ({error})"
            ),
        });
        let removal = send(context, MemberChange::Remove { id }, true).await?;
        // The advice on the number of voters that follows does not apply to a passing state.
        lines.extend(removal.lines.first().map(|line| format!("  {line}")));
    }
    if member.id != Some(new) {
        lines.push(format!("add node {new} at {} as a learner", member.peer));
    }
    lines.push(format!("promote node {new} to a voter once it has caught up"));
    Ok(Replacement { member, old, new, lines })
}

/// What the operator has to do on the member's machine, because the removal cannot be reversed.
fn prerequisites(member: &MemberDetails, new: u64) -> Vec<String> {
    let is_running = member.error.is_none() && member.id == Some(new);
    if is_running || (member.is_lost && member.name.is_some()) {
        return Vec::new();
    }

    let (host, _port) = member.peer.rsplit_once(':').unwrap_or_default();
    let mut steps = vec![
        "stop the node: `sudo systemctl stop bailiwick`".to_owned(),
        "move the contents of its data directory aside, except the file `mounted`".to_owned(),
    ];
    if member.name.is_none() {
        steps.push(format!(
            "unless the nodes share a certificate, install one for the new ID: `bailiwick-node \
             certs --dir certs --node {new}={host}`"
        ));
        steps.push(format!(
            "set `node = {new}`, and `id = {new}` in every node's `initial_members`"
        ));
    }
    steps.push("start it: `sudo systemctl start bailiwick`".to_owned());

    let mut lines =
        vec![format!("first, unless it runs empty already, on the machine at {}:", member.peer)];
    lines.extend((1..).zip(steps).map(|(number, step)| format!("  {number}. {step}")));
    lines.push("then this command will:".to_owned());
    lines
}

/// The member's current ID, unless that is a learner which may still catch up.
fn id_to_remove(member: &MemberDetails) -> Result<Option<u64>, CallError> {
    let Some(id) = member.id else { return Ok(None) };
    let is_voter = member.members.voters.contains(&id);
    if is_voter && !member.is_lost && member.error.is_none() {
        let name = member.name.as_ref().map(|name| format!(" (`{name}`)")).unwrap_or_default();
        let message = format!(
            "node {id}{name} is running as a voter, so there is nothing to replace: to discard \
             its data, stop it and move its data directory aside first"
        );
        return Err(CallError::new(ApiError::NODE_RUNNING, message));
    }
    Ok((is_voter || member.is_lost).then_some(id))
}

impl Replacement {
    fn preview(self) -> MemberChangeReply {
        let before = self.member.members;
        let without_member = |ids: &[u64]| -> Vec<u64> {
            ids.iter().copied().filter(|id| Some(*id) != self.member.id).collect()
        };
        let mut after = MemberSets {
            voters: without_member(&before.voters),
            learners: without_member(&before.learners),
        };
        after.voters.push(self.new);
        after.voters.sort_unstable();
        let (node, lines) = (self.new, self.lines);
        MemberChangeReply { done: false, changed: true, node, before, after, lines }
    }

    async fn execute(
        self,
        context: &Context<'_>,
        wait: Duration,
        out: &mut Out<'_>,
    ) -> Result<MemberChangeReply, CliError> {
        let Self { mut member, old, .. } = self;
        let before = member.members.clone();
        if let Some(id) = old {
            send(context, MemberChange::Remove { id }, false).await?;
            out.note(&format!("removed node {id}"))?;
            member.id = None;
        }
        if let Some(name) = member.name.clone() {
            // Another operator may have used the planned ID since the preview.
            member = context.api.call(MemberRef::Name(name)).await?;
        }
        let id = member.id.unwrap_or(member.unused_id);
        if member.id.is_none() {
            let (peer, client) = (member.peer.clone(), member.client.clone());
            send(context, MemberChange::Add { id, peer, client }, false).await?;
            out.note(&format!("added node {id} at {}", member.peer))?;
        }
        let subject = match &member.name {
            Some(name) => format!("`{name}`"),
            None => format!("the node at {}", member.peer),
        };
        out.note(&format!(
            "waiting for node {id} to catch up: {subject} must be running with an empty data \
             directory, as `bailiwick cluster replace {id} --dry-run` describes"
        ))?;

        let after = promote(context, id, wait).await?.after;
        let lines = vec![format!("{subject} is now a voter with node ID {id}")];
        Ok(MemberChangeReply { done: true, changed: true, node: id, before, after, lines })
    }
}

/// Promotes a learner as soon as it has caught up, waiting up to `wait` for that.
async fn promote(
    context: &Context<'_>,
    id: u64,
    wait: Duration,
) -> Result<MemberChangeReply, CallError> {
    let started = Instant::now();
    loop {
        match send(context, MemberChange::Promote { id }, false).await {
            Err(error)
                if (error.code() == ApiError::LEARNER_BEHIND || error.is_temporary())
                    && started.elapsed() < wait => {}
            result => return result,
        }
        sleep(RETRY_PAUSE).await;
    }
}

async fn send(
    context: &Context<'_>,
    change: MemberChange,
    dry_run: bool,
) -> Result<MemberChangeReply, CallError> {
    let reason = context.common.reason.clone();
    context.api.change_members(MemberChangeRequest { change, dry_run, reason }).await
}
