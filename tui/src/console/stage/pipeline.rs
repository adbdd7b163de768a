//! Makes a change of a staged edit: previews it, has it confirmed, sends it, and finds out its
//! outcome.
//!
//! The command that is sent is the one that was previewed, with the objects that the preview read
//! and the preview's digest. Only `send` sends a new write, and only after a confirmation.
//! `resend` repeats a write under its old id.

use bailiwick_policy::codec;
use bailiwick_policy::command::{Command, PutMode};
use bailiwick_policy::ids::{ObjectId, RequestId, StoreCode, Tick, UserId};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::plan::is_undoable;
use bailiwick_policy::reassignment::Reassignment;
use bailiwick_policy::stored::Stored;
use bailiwick_reads::delivery::UNREACHABLE;
use bailiwick_rpc::api::{
    OutcomeReply, PreviewReply, PreviewRequest, RejectionBody, SubmitReply, SubmitRequest,
};

use super::together::{self, TOGETHER};
use super::{
    Confirming, Phase, Previewed, Risk, Stage, Staged, StagedId, request, schedule, summary,
};
use crate::api::{CallError, SubmitOutcome};
use crate::console::effect::{Effect, Effects, Read, Response};
use crate::console::model::{Model, Tone};
use crate::console::query::{Fresh, Query, QueryKey};
use crate::console::screen::{View, travel};
use crate::console::widgets::canvas::TextLine;
use crate::console::widgets::dialog::{Act, Confirm, Form, Overlay};
use crate::console::{abilities, names, reasons};
use crate::show::object_of;
use crate::show::warnings::grouped;

/// Milliseconds before an unknown outcome is asked for the first time, and the longest pause
/// between later questions.
const ASK_MS: (u64, u64) = (300, 5_000);
/// The preview of the edit under the cursor.
pub const PREVIEW: QueryKey = QueryKey::Data(View::Pending, 0);

pub fn current(model: &Model) -> Option<&Staged> {
    model.stage.edits.get(model.cursor(View::Pending).at)
}

pub fn current_mut(model: &mut Model) -> Option<&mut Staged> {
    let at = model.cursor(View::Pending).at;
    model.stage.edits.get_mut(at)
}

/// Changes the staged edits. The cursor stays on its own.
pub fn keeping_cursor(model: &mut Model, change: impl FnOnce(&mut Stage)) {
    let here = current(model).map(|staged| staged.id);
    change(&mut model.stage);
    if let Some(at) = model.stage.edits.iter().position(|staged| Some(staged.id) == here) {
        model.cursors.entry(View::Pending).or_default().at = at;
    }
}

/// Removes the edit that a form replaces, unless it has been sent.
pub fn remove_corrected(model: &mut Model, form: &Form) {
    if let Some(id) = form.corrects.filter(|id| unsent(model).any(|staged| staged.id == *id)) {
        keeping_cursor(model, |stage| stage.remove(id));
        model.forms.remove(&id);
    }
}

/// Stages the steps of a change. Like every other change, they wait until the operator opens the
/// preview. Returns those that could be staged.
pub fn stage(
    model: &mut Model,
    steps: impl IntoIterator<Item = Staged, IntoIter: ExactSizeIterator>,
) -> Vec<StagedId> {
    let steps = steps.into_iter();
    let count = steps.len();
    let hint = match model.view {
        View::Pending => String::new(),
        _ => format!("; press {} to preview", model.keymap.key(None, "pending")),
    };
    let mut ids = Vec::new();
    for (mut ready, at) in steps.zip(1..) {
        if count > 1 {
            ready.title.push_str(&format!(" ({at} of {count})"));
        }
        let text = format!("staged: {}{hint}", ready.title());
        let put = model.stage.put(ready);
        ids.extend(put.ok());
        staged(model, put.map(|_| ()), text);
    }
    if let Some(first) = ids.first() {
        model.stage.latest = Some(*first);
    }
    ids
}

/// Shows the result of staging something, and records what the screen shows of the staged objects.
pub fn staged(model: &mut Model, result: Result<(), &'static str>, text: impl Into<String>) {
    if let Err(why) = result {
        return model.notify(Tone::Warn, why);
    }
    let rows = model.rows(QueryKey::Rows(model.view, 0)).iter().cloned().filter_map(object_of);
    let shown: Vec<Stored> = rows.chain(model.org_record.clone().map(Stored::Org)).collect();
    for object in &shown {
        model.stage.record(object);
    }
    model.notify(Tone::Plain, text);
}

/// The edits that can still be sent, in their order.
pub fn unsent(model: &Model) -> impl Iterator<Item = &Staged> {
    model.stage.edits.iter().filter(|staged| !staged.phase.is_under_way())
}

/// The queries for what the edit under the cursor would do, and what all edits would do together.
/// Nothing is asked about an edit that is being confirmed: the cluster then compares the impact
/// itself.
pub fn queries(model: &Model) -> Vec<Query> {
    if model.stage.run.is_some() {
        return Vec::new();
    }

    let is_confirming = matches!(model.overlay, Some(Overlay::Confirm(_)));
    let one = current(model).filter(|staged| {
        !is_confirming && !staged.phase.is_under_way() && !matches!(staged.phase, Phase::Failed(_))
    });
    let query = |(key, edits): (QueryKey, Vec<&Staged>)| {
        let commands = edits.iter().filter_map(|staged| staged.encoded()).collect();
        let request =
            PreviewRequest { commands, without_impact: false, at_least: model.receipt.clone() };
        (!edits.is_empty()).then(|| Query::read(key, Read::Preview(request), Fresh::OnChange))
    };
    [(PREVIEW, Vec::from_iter(one)), (TOGETHER, together::edits(model))]
        .into_iter()
        .filter_map(query)
        .collect()
}

/// Has the edit under the cursor previewed again. It becomes a proposal again if the org still
/// wants that.
pub fn preview_again(model: &mut Model) {
    let is_shown = model.view == View::Pending;
    if let Some(staged) =
        current_mut(model).filter(|staged| is_shown && !staged.phase.is_under_way())
    {
        (staged.phase, staged.propose) = (Phase::Staged, false);
    }
}

/// The stores for which the edit under the cursor was refused, because they are gone. A refusal
/// names at most 20.
pub fn gone(model: &Model) -> Vec<StoreCode> {
    // A command line stays as it was entered.
    let Some(staged @ Staged { words: None, phase: Phase::Refused(refusal), .. }) = current(model)
    else {
        return Vec::new();
    };
    if refusal.code != RejectionCode::StoreUnknown.as_str() {
        return Vec::new();
    }
    let told = refusal.to_string();
    let is_gone = |code: &&StoreCode| {
        told.contains(&format!("`{code}`"))
            || refusal.examples.iter().any(|text| text == code.as_str())
    };
    staged.stores().filter(is_gone).cloned().collect()
}

/// Has the edit under the cursor previewed on top of others' changes, without the stores that are
/// gone.
pub fn rebase(model: &mut Model) {
    let gone = gone(model);
    let Some(staged) = current_mut(model) else { return };
    staged.retain_stores(|code| !gone.contains(code));
    if let Phase::Conflict { theirs: Some(Ok(theirs)), .. } = &staged.phase {
        staged.baseline.accept(theirs);
    }
    staged.phase = Phase::Staged;
    keeping_cursor(model, Stage::drop_empty);
    if gone.is_empty() {
        return model.notify(Tone::Plain, "your change was rebased on the latest state");
    }
    let names: Vec<&str> = gone.iter().map(StoreCode::as_str).collect();
    model.notify(Tone::Warn, format!("skipped deleted stores: {}", names.join(", ")));
}

/// Handles the answer to a preview. It is ignored if the edit has changed since.
pub fn on_preview(
    model: &mut Model,
    request: &PreviewRequest,
    result: Result<Response, CallError>,
) {
    let Some(command) = request.commands.first() else { return };
    let is_busy = model.overlay.is_some();
    let changes_nothing = abilities::changes_nothing(model);
    let confirming =
        if let Some(Overlay::Confirm(confirm)) = &model.overlay { confirm.staged() } else { None };
    let is_it = |staged: &&mut Staged| {
        !staged.phase.is_under_way()
            && confirming != Some(staged.id)
            && staged.encoded().as_ref() == Some(command)
    };
    let Some(staged) = model.stage.edits.iter_mut().find(is_it) else { return };
    let result = result.map_err(|error| format!("preview failed: {error}"));
    let (id, reply) = match (result, &mut staged.phase) {
        // It waits for the operator.
        (Ok(Response::Preview(_, reply)), Phase::Conflict { theirs, .. }) => {
            return *theirs = Some(Ok(Box::new(reply)));
        }
        (Err(why), Phase::Conflict { theirs, .. }) => return *theirs = Some(Err(why)),
        (Err(why), phase) => return *phase = Phase::Failed(why),
        (Ok(Response::Preview(id, reply)), _) => (id, reply),
        (Ok(_), _) => return,
    };
    // What is being asked may be about the edit.
    if !is_busy && staged.cells.as_ref().is_some_and(|cells| cells.is_made(&reply)) {
        let (id, title) = (staged.id, staged.title());
        remove(model, id);
        return model.notify(Tone::Warn, format!("this change has already been made: {title}"));
    }
    staged.name_target(&reply);
    let is_behind = staged.rebase(&reply);
    if !is_behind
        && let Some((message, earlier)) = staged.baseline.compare(&reply, &model.stage.own)
    {
        let sent = Box::new(Previewed { id, command: command.clone(), reply: earlier });
        staged.phase = Phase::Conflict { message, sent, theirs: Some(Ok(Box::new(reply))) };
        return;
    }
    staged.phase = match &reply.rejected {
        // The edit becomes a proposal, which is previewed next; the same key then sends it.
        Some((_, body))
            if !staged.propose && request::is_implied(body, staged, changes_nothing) =>
        {
            staged.propose = true;
            Phase::Staged
        }
        Some((_, body)) => Phase::Refused(body.clone()),
        // The command may set all that the bundle grants: it is made again from what others have
        // left there.
        None if is_behind => Phase::Staged,
        None => Phase::Previewed(Box::new(Previewed { id, command: command.clone(), reply })),
    };
    let awaited =
        current(model).is_some_and(|staged| model.confirming == Some(Confirming::One(staged.id)));
    if awaited && model.view == View::Pending && !is_busy {
        confirm(model);
    }
}

/// Asks the operator to confirm the edit under the cursor, as soon as its preview is there.
pub fn confirm(model: &mut Model) {
    let Some(staged) = current(model) else { return };
    let id = staged.id;
    match &staged.phase {
        Phase::Previewed(previewed) => {
            let text = confirmation(model, staged, &previewed.reply);
            let risk = Risk::assess(&staged.command, &previewed.reply);
            Confirm::open_styled(model, text, risk, Act::Send(id));
        }
        Phase::Staged => model.confirming = Some(Confirming::One(id)),
        _ => {}
    }
}

/// What a change does, who loses and gains access by it, and its warnings.
fn confirmation(model: &Model, staged: &Staged, reply: &PreviewReply) -> Vec<TextLine> {
    let theme = &model.theme;
    let blank = || (String::new(), theme.text);
    let mut text = vec![(staged.title(), theme.title), blank()];
    text.extend(schedule::lines(theme, staged, model.wall_ms));
    text.extend(summary::outcome(theme, &staged.command, reply));
    if !reply.warnings.is_empty() {
        text.push(blank());
        text.extend(summary::warnings(theme, &reply.warnings));
    }
    names::in_lines(model, text)
}

/// Sends an edit that the operator has confirmed, exactly as it was previewed.
pub fn send(model: &mut Model, id: StagedId, fx: &mut Effects) {
    let Some(staged) = model.stage.get_mut(id) else { return };
    let Phase::Previewed(previewed) = &staged.phase else {
        return model.notify(
            Tone::Warn,
            "the change was not sent because it is out of date: review the new preview",
        );
    };
    fx.push(write(previewed, staged.reason.clone()));
    staged.phase = Phase::Sent {
        sent: previewed.clone(),
        since_ms: model.now_ms,
        unknown: None,
        asked: 0,
        not_applied: false,
    };
}

/// Sends a write with an unknown outcome again, under its own id, so that it applies only once.
pub fn resend(model: &mut Model, fx: &mut Effects) {
    if let Some(Staged { phase: Phase::Sent { sent, unknown, not_applied, .. }, reason, .. }) =
        current_mut(model)
    {
        (*unknown, *not_applied) = (Some("resent with the same request ID".to_owned()), false);
        fx.push(write(sent, reason.clone()));
    }
}

fn write(sent: &Previewed, reason: Option<String>) -> Effect {
    let Previewed { id: request_id, command, reply: PreviewReply { reads, digest, .. } } =
        sent.clone();
    let expect = Some(digest).filter(|digest| !digest.is_empty());
    Effect::Write(SubmitRequest { request_id, command, reads, expect, reason, job: None })
}

/// Removes an edit that is done or discarded.
fn remove(model: &mut Model, id: StagedId) {
    let cells = model.stage.get_mut(id).and_then(|staged| staged.cells.as_ref());
    if let Some(cells) = cells
        .filter(|cells| cells.bundle.is_new && model.grants.open.as_ref() == Some(&cells.bundle.id))
    {
        // The new bundle is discarded or has another id now, so its sheet is closed and Esc leads
        // to the list.
        let list = cells.bundle.sheet().view;
        model.grants = Default::default();
        model
            .history
            .iter_mut()
            .filter(|view| **view == View::Grants)
            .for_each(|view| *view = list);
    }
    keeping_cursor(model, |stage| stage.remove(id));
    leave_if_done(model);
}

/// Returns to the screen that Pending was opened from, once nothing is pending any more.
fn leave_if_done(model: &mut Model) {
    let is_done = model.stage.edits.is_empty() && !model.asked.contains_key(&QueryKey::Words);
    if is_done && model.view == View::Pending && model.overlay.is_none() {
        travel(model, model.history_at.saturating_sub(1));
    }
}

/// Discards the edit under the cursor. One that has been sent stays.
pub fn discard(model: &mut Model) {
    let Some(staged) = current(model).filter(|staged| !staged.phase.is_under_way()) else { return };
    let (id, title) = (staged.id, staged.title());
    remove(model, id);
    model.notify(Tone::Plain, format!("discarded: {title}"));
}

/// Discards every edit that has not been sent.
pub fn discard_all(model: &mut Model) {
    for id in Vec::from_iter(unsent(model).map(|staged| staged.id)) {
        remove(model, id);
    }
    model.notify(Tone::Plain, "discarded all pending changes");
}

/// Continues confirmed work after any message.
pub fn settle(model: &mut Model, fx: &mut Effects) {
    together::advance(model, fx);
    remind_of_offline_shops(model);
}

/// Repeats that a shop still decides by the old policy, whenever no other message is shown.
fn remind_of_offline_shops(model: &mut Model) {
    if model.view == View::Followers {
        model.stage.undelivered = None;
    }

    let is_free = model.toast.as_ref().is_none_or(|toast| toast.until_ms <= model.now_ms);
    if let Some(revision) = model.stage.undelivered.filter(|_| is_free) {
        let text = format!("revision {revision} did not reach every shop: see Stores › Offline");
        model.notify(Tone::Warn, text);
    }
}

/// Handles the outcome of a write, or the news that it isn't known yet.
pub fn on_written(model: &mut Model, request: RequestId, written: SubmitOutcome, fx: &mut Effects) {
    let is_limited = abilities::is_limited(model);
    let Some(staged) = model.stage.sent_mut(request) else { return };
    let Phase::Sent { sent, unknown, asked, .. } = &mut staged.phase else { return };
    match written {
        SubmitOutcome::Committed { receipt, revision, changed, warnings } => {
            // No undo is promised if the preview left some changes out. It can be tried.
            let (can_undo, is_whole) = (
                staged.timing.is_none()
                    && !(is_limited && suspends_user(&staged.command))
                    && is_undoable(&staged.command, &codec::deltas(&sent.reply.changes)),
                sent.reply.changes_total <= sent.reply.changes.len() as u64,
            );
            let (id, title, proposed) = (staged.id, staged.title(), staged.propose);
            let due = staged.timing.as_ref().map(|timing| timing.due.clone());
            let hired = created_user(&staged.command).filter(|_| !proposed && due.is_none());
            model.secrets.extend(staged.secret.take());
            remove(model, id);
            model.forms.remove(&id);
            if let Some(user) = hired {
                model.select_when_listed = Some((View::Users, user.to_string(), revision));
            }

            // The outcome of an earlier change may be known later.
            let is_last = model.last_commit.as_ref().is_none_or(|(last, _)| *last < revision);
            if changed && is_last {
                model.last_commit = (can_undo && !proposed).then(|| (revision, title.clone()));
            }
            if changed {
                model.stage.own.insert(revision);
            }
            if let Some(run) = &mut model.stage.run {
                run.record_commit(id, changed.then_some(revision));
            }
            if warnings.iter().any(|warning| warning.contains(UNREACHABLE)) {
                model.stage.undelivered.get_or_insert(revision);
            }
            model.revision = model.revision.max(revision);
            // What is shown is read back at the receipt, also by a frozen console.
            model.receipt = Some(receipt);
            let text = match (changed, proposed) {
                (false, _) => format!("nothing to change: {title}"),
                (true, true) => format!("awaiting approval: {title}; see Changes › Proposals"),
                (true, false) if due.is_some() => format!(
                    "schedule {revision} is due {}",
                    due.map(|due| due.describe(Tick(model.wall_ms))).unwrap_or_default()
                ),
                (true, false) if can_undo && is_whole => format!(
                    "revision {revision}: {title}; press {} to undo",
                    if is_last { "z" } else { "7" }
                ),
                (true, false) => format!("revision {revision}: {title}"),
            };
            let tone = if warnings.is_empty() { Tone::Good } else { Tone::Warn };
            model.notify(tone, [vec![text], grouped(&warnings, 1)].concat().join("; "));
        }
        SubmitOutcome::Rejected(body) if body.code == RejectionCode::Conflict.as_str() => {
            staged.phase =
                Phase::Conflict { message: body.to_string(), sent: sent.clone(), theirs: None };
            model.notify(Tone::Bad, "conflict: the change was not applied and is still pending");
        }
        SubmitOutcome::Rejected(body) => {
            let text = reasons::refusal(&body);
            staged.phase = Phase::Refused(body);
            model.notify(Tone::Bad, text);
        }
        // Only the repetition failed. Whether the first attempt arrived is still not known.
        SubmitOutcome::Failed(error) if unknown.is_some() => {
            *unknown = Some(format!("resend failed: {error}"));
            fx.push(Effect::AskOutcome { id: request, delay_ms: ASK_MS.1 });
        }
        SubmitOutcome::Failed(error) => {
            let why = format!("the change was not submitted: {error}");
            staged.phase = Phase::Failed(why.clone());
            model.notify(Tone::Bad, format!("{why}; it is still pending"));
        }
        SubmitOutcome::Unknown(message) => {
            (*unknown, *asked) = (Some(message), 0);
            fx.push(Effect::AskOutcome { id: request, delay_ms: ASK_MS.0 });
            model.notify(Tone::Warn, "outcome unknown, checking…");
        }
    }
}

/// Only an owner can take such a change back.
fn suspends_user(command: &Command) -> bool {
    Mutation::from(command).suspended().iter().any(|target| matches!(target, ObjectId::User(..)))
}

fn created_user(command: &Command) -> Option<UserId> {
    let first = match Mutation::from(command) {
        Mutation::Compound { parts, .. } => parts.into_iter().next()?,
        single => single,
    };

    match first {
        Mutation::Basic(Command::PutUsers { mode: PutMode::Create, rows, .. }) => {
            rows.into_iter().next().map(|row| row.id)
        }
        Mutation::Reassign { request: Reassignment::Copy { row, .. }, .. } => Some(row.id),
        _other => None,
    }
}

/// Handles the answer to a question for an unknown outcome. Asks again until the outcome is known.
pub fn on_outcome(
    model: &mut Model,
    request: RequestId,
    result: Result<OutcomeReply, CallError>,
    fx: &mut Effects,
) {
    let Some(staged) = model.stage.sent_mut(request) else { return };
    let Phase::Sent { unknown, asked, not_applied, .. } = &mut staged.phase else { return };
    *asked += 1;
    let delay_ms = ASK_MS.0.saturating_mul(u64::from(*asked)).min(ASK_MS.1);
    *unknown = Some(match result {
        Ok(OutcomeReply::Known(
            known @ (SubmitReply::Committed { .. } | SubmitReply::Rejected(_)),
        )) => return on_written(model, request, known.into(), fx),
        Ok(OutcomeReply::Expired) => {
            let code = RejectionCode::RequestExpired.as_str().to_owned();
            let message = format!(
                "the outcome of request {request} has expired: check the current state of the \
                 objects"
            );
            return staged.phase =
                Phase::Refused(RejectionBody { code, message, ..RejectionBody::default() });
        }
        Ok(OutcomeReply::Known(SubmitReply::Unknown { message })) => message,
        Ok(OutcomeReply::NotApplied) => {
            *not_applied = true;
            // The cause may be a conflict, which no node records.
            unknown.take().unwrap_or_default()
        }
        Err(error) => format!("a check of the outcome failed: {error}"),
    });
    fx.push(Effect::AskOutcome { id: request, delay_ms });
}
