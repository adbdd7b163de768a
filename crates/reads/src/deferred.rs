//! Previews a proposal or a schedule as it will run, and recalls the warnings of one that has run.
//!
//! Warnings are not stored. They are planned again from the state before the run.

use bailiwick_pdp::Error;
use bailiwick_policy::authority::visibility::visible;
use bailiwick_policy::command::Command;
use bailiwick_policy::credential::Principal;
use bailiwick_policy::ids::{CredentialId, ObjectId, Revision, Tick};
use bailiwick_policy::impact::Losses;
use bailiwick_policy::mutation::EntryKind;
use bailiwick_policy::object::Object;
use bailiwick_policy::outcome::AuditRow;
use bailiwick_policy::plan::forecast;
use bailiwick_policy::preview::of_forecast;
use bailiwick_policy::schedule::{ScheduleStatus, author_of_run};
use bailiwick_policy::state::State;
use bailiwick_rpc::api::{At, PreviewReply, PreviewRequest, encode_command};
use bailiwick_rpc::call::{DeferredPreviewReply, DeferredPreviewRequest, PreviewBasis};

use crate::audit::{AuditLog, AuditPage, AuditSubject, Order};
use crate::preview::{Planned, add_usage, preview_digest, to_reply};
use crate::{Context, Read, Snapshot};

impl Read for DeferredPreviewRequest {
    async fn serve(self, cx: Context) -> Result<DeferredPreviewReply, Error> {
        let Self { id, at, .. } = self;
        let snapshot = cx.snapshot(&at).await?;
        snapshot.caller.ensure_own_org(id.org())?;

        if !is_pending(snapshot.whole_state(), &id) {
            return finished(&cx, snapshot, id).await;
        }
        if !visible(&snapshot.viewer()?, snapshot.whole_state(), &id) {
            return Err(not_found(&id));
        }

        let approval = approval(&cx, &snapshot, &id, at).await?;
        let (mut reply, losses) =
            cx.run_blocking(move || pending(&snapshot, &id, approval)).await?;
        if let Some(losses) = losses {
            add_usage(&cx, &mut reply.preview, losses).await?;
        }
        Ok(reply)
    }
}

fn is_pending(state: &State, id: &ObjectId) -> bool {
    let object = state.get(id);
    let schedule = object.as_ref().and_then(|it| it.record()?.as_schedule());
    matches!(object, Some(Object::Proposal(_)))
        || schedule.is_some_and(|it| it.status == ScheduleStatus::Pending)
}

/// The preview of the caller's approval, if the work is a proposal in the present.
async fn approval(
    cx: &Context,
    snapshot: &Snapshot,
    id: &ObjectId,
    at: At,
) -> Result<Option<PreviewReply>, Error> {
    let Some(command) = approve(id).filter(|_| is_pending(&snapshot.caller.latest.state, id))
    else {
        return Ok(None);
    };

    let at_least = if let At::AtLeast(receipt) = at { Some(receipt) } else { None };
    let request = PreviewRequest {
        commands: vec![encode_command(&command)?],
        without_impact: false,
        at_least,
    };
    request.serve(cx.clone()).await.map(Some)
}

fn approve(id: &ObjectId) -> Option<Command> {
    let ObjectId::Proposal(org, proposal) = id else { return None };
    Some(Command::Approve { org: org.clone(), proposal: *proposal })
}

/// Returns the reply, and its losses if their usage is still to be looked up.
fn pending(
    snapshot: &Snapshot,
    id: &ObjectId,
    approval: Option<PreviewReply>,
) -> Result<(DeferredPreviewReply, Option<Vec<Losses>>), Error> {
    let state = snapshot.whole_state();
    let viewer = snapshot.viewer()?;
    let forecast = forecast(state, id, &viewer, snapshot.now);
    let refusal = approval.as_ref().and_then(|it| it.rejected.clone()).map(|(_, body)| body);

    // Someone who can approve sees exactly what that does, and a request runs with their rights.
    if let Some(preview) = approval.filter(|_| refusal.is_none()) {
        let is_request = id
            .org()
            .and_then(|org| state.orgs.get(org)?.attachments.intent(id))
            .is_some_and(|it| it.is_request);
        let time = forecast.as_ref().map_or(snapshot.now, |it| it.time);
        let actor = forecast.filter(|_| !is_request).map_or(viewer.credential, |it| it.actor);
        let basis = basis(state, &actor, time);
        return Ok((DeferredPreviewReply::new(preview, Some(basis), None, None), None));
    }

    let Some(forecast) = forecast else {
        let withheld = PreviewReply { revision: snapshot.revision(), ..PreviewReply::default() };
        return Ok((DeferredPreviewReply::new(withheld, None, refusal, None), None));
    };
    let basis = basis(state, &forecast.actor, forecast.time);
    let planned = of_forecast(state, &viewer, forecast);

    // The digest is the one that an approver will be shown.
    let scheduled = || Some(Command::clone(&state.get(id)?.record()?.as_schedule()?.command));
    let digest = preview_digest(state, approve(id).or_else(scheduled).as_slice(), &planned);
    let Planned { reply, losses, .. } = to_reply(snapshot, &viewer, planned, digest);
    Ok((DeferredPreviewReply::new(reply, Some(basis), refusal, None), Some(losses)))
}

async fn finished(
    cx: &Context,
    snapshot: Snapshot,
    id: ObjectId,
) -> Result<DeferredPreviewReply, Error> {
    let head = snapshot.revision();
    let object = id.clone();
    let run = cx.read_audit(move |audit| find_run(audit, object, head)).await?;
    let run = run.ok_or_else(|| not_found(&id))?;
    let before = cx.state_at(Revision(run.revision.0.saturating_sub(1))).await?;

    cx.run_blocking(move || {
        let caller = &snapshot.caller;
        let viewer = caller.viewer.at(&caller.latest.state, &before);
        let viewer = viewer.filter(|it| visible(it, &before, &id)).ok_or_else(|| not_found(&id))?;

        let forecast = forecast(&before, &id, &viewer, run.at);
        let basis = forecast.as_ref().map(|it| basis(&before, &it.actor, run.at));
        let warnings =
            forecast.and_then(|it| it.plan.ok()).map(|it| it.warnings).unwrap_or_default();

        let warnings = warnings.iter().map(ToString::to_string).collect();
        let preview = PreviewReply { revision: head, warnings, ..PreviewReply::default() };
        Ok(DeferredPreviewReply::new(preview, basis, None, Some(run.revision)))
    })
    .await
}

/// The entry in which a schedule ran or a proposal was approved.
fn find_run(audit: &dyn AuditLog, id: ObjectId, head: Revision) -> Result<Option<AuditRow>, Error> {
    // A finished schedule is changed once more, when it is pruned.
    let page = AuditPage { from: head, order: Order::Down, max: 2 };
    for row in audit.about(&[AuditSubject::Object(id.clone())], page)? {
        let row = row?;
        let own_changes = row.changes.iter().filter(|it| it.id().as_ref() == Some(&id));
        let own_changes = Vec::from_iter(own_changes.cloned());
        let is_approval = row.kind() == Some(EntryKind::Approve)
            && own_changes.iter().any(|it| it.after.is_none());
        if author_of_run(&own_changes).is_some()
            || (is_approval && matches!(id, ObjectId::Proposal(..)))
        {
            return Ok(Some(row));
        }
    }
    Ok(None)
}

fn basis(state: &State, actor: &CredentialId, time: Tick) -> PreviewBasis {
    let rights_of = match state.credentials.get(actor) {
        Some(credential) => match state.principal(credential) {
            Principal::User { user, .. } => format!("user:{user}"),
            _other => credential.label.to_string(),
        },
        None => actor.to_string(),
    };
    PreviewBasis::new(rights_of, time)
}

fn not_found(id: &ObjectId) -> Error {
    Error::NotFound(format!("`{id}` not found"))
}
