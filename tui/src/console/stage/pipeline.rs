//! Applies a staged edit: previews it, has it confirmed, sends it, and finds out its
//! outcome.
//!
//! The command that is sent is the one that was previewed, with the objects that the preview read
//! and the preview's digest. Only `send` sends a new write, and only after a confirmation.
//! `resend` repeats a write under its old id.

use bailiwick_policy::command::{Command, PutMode};
use bailiwick_policy::ids::{ObjectId, RequestId, Revision, StoreCode, Tick, UserId};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{Delta, Object};
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::plan::is_undoable;
use bailiwick_policy::reassignment::Reassignment;
use bailiwick_policy::risk::RiskLevel;
use bailiwick_reads::delivery::UNREACHABLE;
use bailiwick_rpc::api::{
    OutcomeReply, PreviewReply, PreviewRequest, Receipt, RejectionBody, SubmitReply, SubmitRequest,
};
use serde_bytes::ByteBuf;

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

/// The delay before an unknown outcome is first polled. Each poll adds as much to the delay.
const POLL_DELAY_MS: u64 = 300;
/// The longest delay between two polls of an unknown outcome.
const POLL_DELAY_MAX_MS: u64 = 5_000;
/// The preview of the edit under the cursor.
pub const PREVIEW: QueryKey = QueryKey::Data(View::Pending, 0);

pub fn current(model: &Model) -> Option<&Staged> {
    model.stage.edits.get(model.cursor(View::Pending).at)
}

pub fn current_mut(model: &mut Model) -> Option<&mut Staged> {
    let at = model.cursor(View::Pending).at;
    model.stage.edits.get_mut(at)
}

/// Changes the staged edits. The cursor stays on the edit that it was on.
pub fn keeping_cursor(model: &mut Model, change: impl FnOnce(&mut Stage)) {
    let selected = current(model).map(|staged| staged.id);
    change(&mut model.stage);
    if let Some(at) = model.stage.edits.iter().position(|staged| Some(staged.id) == selected) {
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
    for (mut step, number) in steps.zip(1..) {
        if count > 1 {
            step.title.push_str(&format!(" ({number} of {count})"));
        }
        let text = format!("staged: {}{hint}", step.title());
        let result = model.stage.put(step);
        ids.extend(result.ok());
        staged(model, result.map(|_| ()), text);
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
    let shown: Vec<Object> = rows.chain(model.org_record.clone().map(Object::Org)).collect();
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

    let mut queries = Vec::new();
    let is_confirming = matches!(model.overlay, Some(Overlay::Confirm(_)));
    if let Some(staged) = current(model)
        && !is_confirming
        && !matches!(staged.phase, Phase::Sent { .. } | Phase::Failed(_))
    {
        queries.push(preview_query(model, PREVIEW, &[staged]));
    }

    let edits = together::edits(model);
    if !edits.is_empty() {
        queries.push(preview_query(model, TOGETHER, &edits));
    }
    queries
}

fn preview_query(model: &Model, key: QueryKey, edits: &[&Staged]) -> Query {
    let commands = edits.iter().filter_map(|staged| staged.encoded()).collect();
    let request =
        PreviewRequest { commands, without_impact: false, at_least: model.receipt.clone() };
    Query::read(key, Read::Preview(request), Fresh::OnChange)
}

/// Has the edit under the cursor previewed again. It becomes a proposal again if the org still
/// wants that.
pub fn preview_again(model: &mut Model) {
    if model.view == View::Pending
        && let Some(staged) = current_mut(model)
        && !staged.phase.is_under_way()
    {
        staged.phase = Phase::Staged;
        staged.propose = false;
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

    let message = refusal.to_string();
    let is_gone = |code: &&StoreCode| {
        message.contains(&format!("`{code}`"))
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
    let Some(staged) = find_previewed(model, command) else { return };

    let result = result.map_err(|error| format!("preview failed: {error}"));
    match (result, &mut staged.phase) {
        // A conflict stays until the operator resolves it. The preview only shows the other side.
        (Ok(Response::Preview(_, reply)), Phase::Conflict { theirs, .. }) => {
            *theirs = Some(Ok(Box::new(reply)));
        }
        (Err(error), Phase::Conflict { theirs, .. }) => *theirs = Some(Err(error)),
        (Err(error), phase) => *phase = Phase::Failed(error),
        (Ok(Response::Preview(request_id, reply)), _) => {
            let id = staged.id;
            apply_preview(model, id, Previewed { id: request_id, command: command.clone(), reply });
        }
        (Ok(_), _) => {}
    }
}

/// Finds the edit that has this command, unless it has been sent or is being confirmed.
fn find_previewed<'a>(model: &'a mut Model, command: &ByteBuf) -> Option<&'a mut Staged> {
    let confirming = match &model.overlay {
        Some(Overlay::Confirm(confirm)) => confirm.staged(),
        _ => None,
    };
    model.stage.edits.iter_mut().find(|staged| {
        !staged.phase.is_under_way()
            && confirming != Some(staged.id)
            && staged.encoded().as_ref() == Some(command)
    })
}

/// Moves an edit to the phase that its preview calls for, and opens a confirmation that awaits it.
fn apply_preview(model: &mut Model, id: StagedId, mut previewed: Previewed) {
    let has_overlay = model.overlay.is_some();
    let changes_nothing = abilities::changes_nothing(model);
    let Some(staged) = model.stage.edits.iter_mut().find(|staged| staged.id == id) else { return };
    previewed.reply.warnings.splice(..0, staged.warnings.clone());
    let reply = &previewed.reply;

    staged.name_target(reply);
    if let Some((message, earlier)) = staged.baseline.compare(reply, &model.stage.own) {
        let sent = Box::new(Previewed { reply: earlier, ..previewed });
        let theirs = Some(Ok(Box::new(previewed.reply)));
        staged.phase = Phase::Conflict { message, sent, theirs };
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
        None => Phase::Previewed(Box::new(previewed)),
    };

    let is_awaited =
        current(model).is_some_and(|staged| model.confirming == Some(Confirming::One(staged.id)));
    if is_awaited && model.view == View::Pending && !has_overlay {
        confirm(model);
    }
}

/// Sends the edit under the cursor if its preview is on the screen and is harmless. Otherwise asks
/// for confirmation.
pub fn apply(model: &mut Model, effects: &mut Effects) {
    match current(model) {
        Some(Staged { id, phase: Phase::Previewed(previewed), .. })
            if level(&previewed.reply) == Some(RiskLevel::Low)
                && previewed.reply.warnings.is_empty() =>
        {
            send(model, *id, effects);
        }
        _ => confirm(model),
    }
}

/// Asks the operator to confirm the edit under the cursor, as soon as its preview is there.
fn confirm(model: &mut Model) {
    let Some(staged) = current(model) else { return };
    let id = staged.id;
    match &staged.phase {
        Phase::Previewed(previewed) => {
            let text = confirmation(model, staged, &previewed.reply);
            let name = name_to_type(&staged.command, &previewed.reply);
            let risk = Risk::for_level(level(&previewed.reply), name);
            Confirm::open_styled(model, text, risk, Act::Send(id));
        }
        Phase::Staged => model.confirming = Some(Confirming::One(id)),
        _ => {}
    }
}

fn level(reply: &PreviewReply) -> Option<RiskLevel> {
    reply.risk.as_ref().map(|risk| risk.level)
}

/// The ID of the one object that a command is about, or else the code of its organisation.
fn name_to_type(command: &Command, reply: &PreviewReply) -> String {
    match command {
        Command::RevokeCredential { id } => id.to_string(),
        Command::RotateKey { application, .. } => application.to_string(),
        Command::Suspend { target } | Command::Remove { target, .. } => {
            let text = target.to_string();
            text.split_once(':').map_or(text.as_str(), |(_, key)| key).to_owned()
        }
        _ => command
            .org()
            .or_else(|| reply.changes.iter().find_map(Delta::org))
            .map_or_else(|| "platform".to_owned(), ToString::to_string),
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
pub fn send(model: &mut Model, id: StagedId, effects: &mut Effects) {
    let Some(staged) = model.stage.get_mut(id) else { return };
    let Phase::Previewed(previewed) = &staged.phase else {
        return model.notify(
            Tone::Warn,
            "the change was not sent because it is out of date: review the new preview",
        );
    };

    effects.push(write_effect(previewed, staged.reason.clone()));
    staged.phase = Phase::Sent {
        sent: previewed.clone(),
        since_ms: model.now_ms,
        unknown: None,
        asked: 0,
        not_applied: false,
    };
}

/// Sends a write with an unknown outcome again, under its own id, so that it applies only once.
pub fn resend(model: &mut Model, effects: &mut Effects) {
    if let Some(Staged { phase: Phase::Sent { sent, unknown, not_applied, .. }, reason, .. }) =
        current_mut(model)
    {
        *unknown = Some("resent with the same request ID".to_owned());
        *not_applied = false;
        effects.push(write_effect(sent, reason.clone()));
    }
}

fn write_effect(sent: &Previewed, reason: Option<String>) -> Effect {
    let Previewed { id: request_id, command, reply: PreviewReply { reads, digest, .. } } =
        sent.clone();
    let expect = Some(digest).filter(|digest| !digest.is_empty());
    Effect::Write(SubmitRequest { request_id, command, reads, expect, reason, job: None })
}

/// Removes an edit that is done or discarded.
fn remove(model: &mut Model, id: StagedId) {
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
    let id = staged.id;
    let title = staged.title();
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
pub fn settle(model: &mut Model, effects: &mut Effects) {
    together::advance(model, effects);
    remind_of_offline_shops(model);
}

/// Repeats that a store still decides by the old policy, whenever no other message is shown.
fn remind_of_offline_shops(model: &mut Model) {
    if model.view == View::Followers {
        model.stage.undelivered = None;
    }

    let has_no_toast = model.toast.as_ref().is_none_or(|toast| toast.until_ms <= model.now_ms);
    if let Some(revision) = model.stage.undelivered.filter(|_| has_no_toast) {
        let text = format!("revision {revision} did not reach every store: see Stores › Offline");
        model.notify(Tone::Warn, text);
    }
}

/// Handles the outcome of a write, or the news that it isn't known yet.
pub fn on_written(
    model: &mut Model,
    request: RequestId,
    outcome: SubmitOutcome,
    effects: &mut Effects,
) {
    let Some(staged) = model.stage.sent_mut(request) else { return };
    let Phase::Sent { sent, unknown, asked, .. } = &mut staged.phase else { return };

    match outcome {
        SubmitOutcome::Committed { receipt, revision, changed, warnings } => {
            on_committed(
                model,
                request,
                Commit { receipt, revision, has_changed: changed, warnings },
            );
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
            effects.push(Effect::AskOutcome { id: request, delay_ms: POLL_DELAY_MAX_MS });
        }
        SubmitOutcome::Failed(error) => {
            let cause = format!("the change was not submitted: {error}");
            staged.phase = Phase::Failed(cause.clone());
            model.notify(Tone::Bad, format!("{cause}; it is still pending"));
        }
        SubmitOutcome::Unknown(message) => {
            *unknown = Some(message);
            *asked = 0;
            effects.push(Effect::AskOutcome { id: request, delay_ms: POLL_DELAY_MS });
            model.notify(Tone::Warn, "outcome unknown, checking…");
        }
    }
}

/// The cluster's answer to a write that was committed.
struct Commit {
    receipt: Receipt,
    revision: Revision,
    /// False if the state already was as requested.
    has_changed: bool,
    warnings: Vec<String>,
}

/// Removes a committed edit from the stage, records its revision, and notifies the operator.
fn on_committed(model: &mut Model, request: RequestId, commit: Commit) {
    let is_limited = abilities::is_limited(model);
    // The outcome of an earlier change may arrive after that of a later one.
    let is_latest = model.last_commit.as_ref().is_none_or(|(last, _)| *last < commit.revision);
    let Some(staged) = model.stage.sent_mut(request) else { return };
    let Phase::Sent { sent, .. } = &staged.phase else { return };

    let can_undo = can_be_undone(staged, &sent.reply, is_limited);
    // No undo is promised if the preview left some changes out, although it can be tried.
    let is_preview_complete = sent.reply.changes_total <= sent.reply.changes.len() as u64;
    let undo_key = model.keymap.key(None, if is_latest { "undo" } else { "go-audit" });
    let undo_key = (can_undo && is_preview_complete).then_some(undo_key.as_str());
    let text = describe_commit(staged, &commit, undo_key, Tick(model.wall_ms));

    let id = staged.id;
    let title = staged.title();
    let new_user = first_created_user(&staged.command).filter(|_| !staged.is_deferred());
    model.secrets.extend(staged.secret.take());
    remove(model, id);
    model.forms.remove(&id);

    if let Some(user) = new_user {
        model.select_when_listed = Some((View::Users, user.to_string(), commit.revision));
    }
    if commit.has_changed && is_latest {
        model.last_commit = can_undo.then_some((commit.revision, title));
        model.earlier_commits.clear();
        if let Some(run) = &mut model.stage.run {
            run.commits.push(model.last_commit.clone());
        }
    }
    record_commit(&mut model.stage, id, &commit);

    // The screen is read again at the receipt, even if the console is frozen.
    model.revision = model.revision.max(commit.revision);
    model.receipt = Some(commit.receipt);

    let tone = if commit.warnings.is_empty() { Tone::Good } else { Tone::Warn };
    model.notify(tone, [vec![text], grouped(&commit.warnings, 1)].concat().join("; "));
}

/// Whether this user can undo an edit once it is committed.
fn can_be_undone(staged: &Staged, preview: &PreviewReply, is_limited: bool) -> bool {
    let needs_owner = is_limited && suspends_user(&staged.command);
    !staged.is_deferred() && !needs_owner && is_undoable(&staged.command, &preview.changes)
}

/// The notification of a commit, without its warnings.
fn describe_commit(staged: &Staged, commit: &Commit, undo_key: Option<&str>, now: Tick) -> String {
    let title = staged.title();
    let revision = commit.revision;

    if !commit.has_changed {
        format!("nothing to change: {title}")
    } else if staged.propose {
        format!("awaiting approval: {title}; see Changes › Proposals")
    } else if let Some(timing) = &staged.timing {
        format!("schedule {revision} is due {}", timing.due.describe(now))
    } else if let Some(key) = undo_key {
        format!("revision {revision}: {title}; press {key} to undo")
    } else {
        format!("revision {revision}: {title}")
    }
}

/// Records a commit for conflict detection, for the current run, and for the reminder of offline
/// stores.
fn record_commit(stage: &mut Stage, id: StagedId, commit: &Commit) {
    if commit.has_changed {
        stage.own.insert(commit.revision);
    }
    if let Some(run) = &mut stage.run {
        run.record_commit(id, commit.has_changed.then_some(commit.revision));
    }
    if commit.warnings.iter().any(|warning| warning.contains(UNREACHABLE)) {
        stage.undelivered.get_or_insert(commit.revision);
    }
}

/// Whether a command suspends a user, which only an owner can undo.
fn suspends_user(command: &Command) -> bool {
    Mutation::from(command).suspended().iter().any(|target| matches!(target, ObjectId::User(..)))
}

fn first_created_user(command: &Command) -> Option<UserId> {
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

/// Handles the answer to a poll of an unknown outcome. Polls again until the outcome is known.
pub fn on_outcome(
    model: &mut Model,
    request: RequestId,
    result: Result<OutcomeReply, CallError>,
    effects: &mut Effects,
) {
    let Some(staged) = model.stage.sent_mut(request) else { return };
    let Phase::Sent { unknown, asked, not_applied, .. } = &mut staged.phase else { return };
    *asked += 1;

    let cause = match result {
        Ok(OutcomeReply::Known(
            known @ (SubmitReply::Committed { .. } | SubmitReply::Rejected(_)),
        )) => return on_written(model, request, known.into(), effects),
        Ok(OutcomeReply::Expired) => {
            staged.phase = Phase::Refused(expired_rejection(request));
            return;
        }
        Ok(OutcomeReply::Known(SubmitReply::Unknown { message })) => message,
        Ok(OutcomeReply::NotApplied) => {
            *not_applied = true;
            // The earlier cause is kept: it may be a conflict, which no node records.
            unknown.take().unwrap_or_default()
        }
        Err(error) => format!("a check of the outcome failed: {error}"),
    };
    *unknown = Some(cause);

    let delay_ms = POLL_DELAY_MS.saturating_mul(u64::from(*asked)).min(POLL_DELAY_MAX_MS);
    effects.push(Effect::AskOutcome { id: request, delay_ms });
}

fn expired_rejection(request: RequestId) -> RejectionBody {
    let code = RejectionCode::RequestExpired.as_str().to_owned();
    let message = format!(
        "the outcome of request {request} has expired: check the current state of the objects"
    );
    RejectionBody { code, message, ..RejectionBody::default() }
}
