//! Pending changes: the staged edits, and a preview of the selected one. If other users have
//! changed the same objects, the preview compares both versions, and the operator can rebase the
//! edit, keep it staged, or discard it.

use bailiwick_policy::ids::Revision;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{Delta, Object};
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_rpc::api::{PreviewReply, RejectionBody};
use ratatui::style::Style;

use super::matrices::draft;
use super::prelude::*;
use crate::console::effect::Effects;
use crate::console::model::Cursor;
use crate::console::stage::pipeline::{PREVIEW, current, current_mut, gone};
use crate::console::stage::{Phase, Previewed, Risk, request, schedule, summary, together};
use crate::console::theme::Theme;
use crate::console::widgets::canvas::width;
use crate::console::widgets::dialog::{Act, Confirm};
use crate::show::three_way_diff;
use crate::time::moment;

/// How many edits by others the preview mentions.
const KEPT_EDITS_SHOWN: usize = 3;

/// The width of the column that shows the state of each edit.
const STATE_WIDTH: u16 = 15;
/// The width that the list needs for its cursor and its gaps.
const LIST_MARGINS: u16 = 5;
const COLUMNS: &[Column] = &[text("", STATE_WIDTH, STATE_WIDTH, 0), text("", 20, 400, 0)];

const IN_PROGRESS: &str = "changes are being applied: wait for their outcome";

/// The state of this screen.
#[derive(Clone, Debug, Default)]
pub struct Pending {
    /// Whether the preview lists every right and every object.
    is_full: bool,
}

pub static SCREEN: Screen = Screen {
    title: "Pending changes",
    needs_org: false,
    keys: KEYS,
    // A running command may stage an edit, and keys that are typed ahead are meant for that edit.
    awaits: |model| model.asked.contains_key(&QueryKey::Words).then_some(QueryKey::Words),
    queries: |model| Ok(pipeline::queries(model)),
    respond,
    refresh_derived,
    focus: |model| Focus::RowsOverText(model.stage.edits.len()),
    copied: |model| Some(current(model)?.phase.request()?.to_string()),
    prose,
    draw,
    command_line: equivalent_command,
    ..BLANK
};

const KEYS: &[Binding] = &[
    Binding::change(
        "commit",
        "enter",
        "Apply",
        "Apply the change, request a refused one, or list the stores that block it",
        apply,
    )
    .when(can_apply),
    Binding::change("commit-all", "*", "Apply all", "Apply all changes, in order", |model, _| {
        together::confirm(model)
    })
    .when(has_several),
    Binding::new(
        "rebase",
        "m",
        "Rebase",
        "Rebase the change on the latest state; skip deleted stores; overwrite conflicting cells",
        rebase,
    )
    .when(can_rebase),
    Binding::new("keep", "ctrl-k", "Keep", "Keep a conflicting change pending and go back", keep)
        .when(has_conflict),
    Binding::new("discard", "d delete", "Discard", "Discard the selected change", |model, _| {
        pipeline::discard(model)
    })
    .when(is_unsent),
    Binding::change("reopen", "E", "Edit", "Edit the change in its form", reopen).when(has_form),
    Binding::new(
        "preview-details",
        "T",
        "Details",
        "Show the full or the short preview",
        toggle_details,
    )
    .when(has_preview),
    Binding::change("reason", "e", "Reason", "Add a reason for the audit log", ask_for_reason)
        .when(is_unsent),
    Binding::change(
        "schedule",
        "@",
        "Schedule",
        "Schedule the change for a later time",
        schedule::open_form,
    )
    .when(schedule::can_schedule),
    Binding::new("discard-all", "ctrl-x", "Discard all", "Discard all changes", ask_to_discard_all)
        .when(has_several),
    Binding::new(
        "resend",
        "ctrl-r",
        "",
        "Resend a change with an unknown outcome (applied only once)",
        pipeline::resend,
    )
    .when(can_resend),
];

fn respond(model: &mut Model, key: QueryKey, read: &Read, result: Result<Response, CallError>) {
    match read {
        Read::Preview(request) if key == PREVIEW => pipeline::on_preview(model, request, result),
        _ => keep_reply(model, key, read, result),
    }
}

fn refresh_derived(model: &mut Model) {
    // An open dialog may be about the edit under the cursor, so the cursor stays there.
    let latest = model.stage.latest.take().filter(|_| model.overlay.is_none());
    if let Some(at) = model.stage.edits.iter().position(|staged| Some(staged.id) == latest) {
        model.cursors.insert(View::Pending, Cursor { at, ..Cursor::default() });
    }

    // A missing preview is requested again, even if the same request was answered before.
    if current(model).is_some_and(needs_preview) && model.requests.since(PREVIEW).is_none() {
        model.requests.forget(PREVIEW);
    }
}

fn needs_preview(staged: &Staged) -> bool {
    matches!(staged.phase, Phase::Staged | Phase::Conflict { theirs: None, .. })
}

fn prose(model: &Model) -> Vec<TextLine> {
    let Some(staged) = current(model) else { return Vec::new() };
    let mut lines = vec![(staged.title(), model.theme.title)];
    lines.extend(detail_lines(model, staged));
    lines
}

fn equivalent_command(model: &Model) -> Option<Vec<String>> {
    let staged = current(model)?;
    let mut words = of_org(staged.command.org(), &[]);
    words.extend(staged.words()?);

    if let Some(timing) = &staged.timing {
        words.extend(["--when".to_owned(), moment(timing.due.at)]);
    }

    // A schedule that was typed as a command, not made by the Schedule form, gets neither flag.
    let is_typed_schedule = matches!(Mutation::from(&staged.command), Mutation::Schedule { .. });
    if !is_typed_schedule || staged.timing.is_some() {
        words.push(if staged.propose { "--propose" } else { "--dry-run" }.to_owned());
    }
    Some(words)
}

fn apply(model: &mut Model, effects: &mut Effects) {
    if is_dependent(model) {
        together::confirm(model);
    } else if can_request(model) {
        request::make(model);
    } else if let Some(group) = blocking_group(model) {
        // List the stores that prevent the change.
        show_filtered(model, View::Allocate, &format!("group:={group}"));
    } else {
        pipeline::apply(model, effects);
    }
}

fn can_apply(model: &Model) -> Result<(), &'static str> {
    if model.stage.run.is_some() {
        return Err(IN_PROGRESS);
    }
    // A dependent edit is rejected on its own, but can be applied with the earlier ones.
    if is_dependent(model) {
        return has_several(model);
    }

    match current(model).map(|staged| &staged.phase) {
        Some(Phase::Conflict { .. }) => Err("rebase or discard the conflicting change"),
        Some(Phase::Refused(_)) if blocking_group(model).is_none() && !can_request(model) => {
            Err("the change was rejected; press d to discard it")
        }
        Some(Phase::Failed(_)) => Err("press R to preview the change again"),
        _ => is_unsent(model),
    }
}

/// Whether the selected edit was refused, but can become an access request.
fn can_request(model: &Model) -> bool {
    let Some(staged) = current(model) else { return false };
    let Some(request) = request::find(staged) else { return false };

    // An edit that is already a proposal would be refused again, unless a user's creation is split
    // off.
    !staged.propose || request.creation.is_some()
}

fn has_several(model: &Model) -> Result<(), &'static str> {
    if model.stage.run.is_some() || model.stage.under_way() > 0 {
        return Err(IN_PROGRESS);
    }
    if model.stage.edits.len() > 1 { Ok(()) } else { Err("fewer than two changes are pending") }
}

/// Whether the edit under the cursor is valid only after the earlier ones.
fn is_dependent(model: &Model) -> bool {
    current(model).is_some_and(|staged| waits_for_earlier(model, staged))
}

fn waits_for_earlier(model: &Model, staged: &Staged) -> bool {
    matches!(staged.phase, Phase::Refused(_))
        && together::edits(model).iter().skip(1).any(|edit| edit.id == staged.id)
        && together::preview(model).is_some_and(|reply| reply.rejected.is_none())
}

fn ask_to_discard_all(model: &mut Model, _: &mut Effects) {
    let text = format!("Discard all {} pending changes", model.stage.edits.len());
    Confirm::open(model, vec![text], Risk::Plain, Act::DiscardAll);
}

fn keep(model: &mut Model, _: &mut Effects) {
    model.notify(Tone::Plain, "the change is still pending; press p to return to it");
    go(model, model.last_view.unwrap_or_default());
}

fn has_form(model: &Model) -> Result<(), &'static str> {
    is_unsent(model)?;

    // Replacing one part of a change would leave the others as they were.
    let staged = current(model).ok_or("no pending changes")?;
    let is_sibling = |edit: &&Staged| edit.words.is_some() && edit.words == staged.words;
    if model.stage.edits.iter().filter(is_sibling).count() > 1 {
        return Err("the change has several parts: discard them, and enter it again");
    }

    if staged.timing.is_some() {
        return Err("the change is scheduled: clear its time first");
    }

    model.forms.get(&staged.id).map(drop).ok_or("the change has no form: edit it on its screen")
}

fn reopen(model: &mut Model, _: &mut Effects) {
    let Some(id) = current(model).map(|staged| staged.id) else { return };
    let Some(form) = model.forms.get(&id).cloned() else { return };

    Form { corrects: Some(id), focus: 0, ..*form }.reopen(model);
}

fn toggle_details(model: &mut Model, _: &mut Effects) {
    model.pending.is_full = !model.pending.is_full;
}

fn has_preview(model: &Model) -> Result<(), &'static str> {
    match current(model).map(|staged| &staged.phase) {
        Some(Phase::Staged | Phase::Previewed(_)) => Ok(()),
        _ => Err("the change has no preview"),
    }
}

fn ask_for_reason(model: &mut Model, _: &mut Effects) {
    let reason = current(model).and_then(|staged| staged.reason.clone()).unwrap_or_default();
    // Every edit has a reason of its own, so no earlier text is restored.
    Form::new("Reason for the change", "", &[(fields::REASON, &reason)], set_reason).reopen(model);
}

fn set_reason(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    if let Some(staged) = current_mut(model) {
        let reason = form.text(0);
        staged.reason = (!reason.is_empty()).then(|| reason.to_owned());
    }
    Ok(())
}

fn can_resend(model: &Model) -> Result<(), &'static str> {
    match current(model).map(|staged| &staged.phase) {
        Some(Phase::Sent { not_applied: true, .. }) => Ok(()),
        Some(Phase::Sent { unknown: Some(_), .. }) => {
            Err("no node has confirmed that the change was not applied")
        }
        Some(_) | None => Err("the change has no unknown outcome"),
    }
}

fn has_conflict(model: &Model) -> Result<(), &'static str> {
    if matches!(current(model), Some(Staged { phase: Phase::Conflict { .. }, .. })) {
        Ok(())
    } else {
        Err("no conflict")
    }
}

fn rebase(model: &mut Model, _: &mut Effects) {
    if has_conflicting_cells(model) {
        draft::overwrite_all(model);
    }
    pipeline::rebase(model);
}

fn has_conflicting_cells(model: &Model) -> bool {
    current(model).is_some_and(|staged| draft::has_conflicts(model, staged))
}

/// An edit can be rebased after a conflict, or after some of its stores were deleted.
fn can_rebase(model: &Model) -> Result<(), &'static str> {
    if has_conflicting_cells(model) {
        return is_unsent(model);
    }
    if gone(model).is_empty() { has_conflict(model) } else { Ok(()) }
}

fn is_unsent(model: &Model) -> Result<(), &'static str> {
    match current(model) {
        None => Err("no pending changes"),
        Some(staged) if staged.phase.is_under_way() => Err("the change has already been sent"),
        Some(_) => Ok(()),
    }
}

/// The group whose stores prevent the edit under the cursor, if that is why it was refused.
fn blocking_group(model: &Model) -> Option<String> {
    let Staged { command, phase: Phase::Refused(body), .. } = current(model)? else { return None };
    match command {
        Command::DeactivateGroup { group, .. }
            if body.code == RejectionCode::GroupAllocated.as_str() =>
        {
            Some(group.to_string())
        }
        _ => None,
    }
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let Some(staged) = current(model) else {
        let hint = "Edit a matrix, allocate a group (2) or create a user (3, then n).";
        return canvas.centered(area, "No pending changes", model.theme.dim, hint);
    };

    // The list has a title and one line for each edit, in at most a third of the screen.
    let list_lines = u16::try_from(model.stage.edits.len() + 1).unwrap_or(u16::MAX);
    let height = list_lines.min(area.height / 3).max(2);
    let [list, preview] =
        Layout::vertical([Constraint::Length(height), Constraint::Min(0)]).areas(area);

    draw_list(model, canvas, list);
    draw_preview(model, canvas, preview, staged);
}

fn draw_list(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let edits = &model.stage.edits;
    let cursor = model.cursor(View::Pending);
    let note = format!("{} of {}", cursor.at + 1, edits.len());

    let table = Table { note, ..Table::new("Staged", COLUMNS, true) };
    table.rows(canvas, area, edits, Some(cursor), |_, staged| edit_row(model, staged));
}

fn edit_row(model: &Model, staged: &Staged) -> Row {
    let (label, style) = state_label(model, staged);
    let title = names::in_text(model, &staged.title());
    let reason = staged.reason.as_ref().filter(|reason| **reason != staged.title);
    let reason = reason.map(|reason| format!(" ({reason})")).unwrap_or_default();
    vec![Cell::new(label, style), Cell::from(format!("{title}{reason}"))].into()
}

fn draw_preview(model: &Model, canvas: &mut Canvas<'_>, area: Rect, staged: &Staged) {
    let note = if let Phase::Previewed(previewed) = &staged.phase {
        format!("as of revision {}", previewed.reply.revision)
    } else {
        String::new()
    };
    let inner = canvas.titled(area, "Preview", &note, false);
    let inner = Rect { x: inner.x + 1, width: inner.width.saturating_sub(1), ..inner };

    let mut lines = detail_lines(model, staged);
    // The list truncates a long title, so the preview repeats it in full.
    if width(&staged.title()) > area.width.saturating_sub(STATE_WIDTH + LIST_MARGINS) {
        lines.insert(0, (staged.title(), model.theme.title));
    }

    let lines = folded(names::in_lines(model, lines), usize::from(inner.width));
    canvas.paged(inner, &lines, model.cursor(View::Pending).scroll);
}

/// The state of an edit in one or two words, and their style.
fn state_label(model: &Model, staged: &Staged) -> (&'static str, Style) {
    let theme = &model.theme;
    match &staged.phase {
        // A dependent edit is in the phase `Refused`, so this arm must come first.
        _ if waits_for_earlier(model, staged) => ("waiting", theme.dim),
        Phase::Staged => ("staged", theme.dim),
        Phase::Previewed(_) => ("previewed", theme.text),
        Phase::Conflict { .. } => ("conflict", theme.bad),
        Phase::Refused(_) => ("rejected", theme.bad),
        Phase::Failed(_) => ("not sent", theme.bad),
        Phase::Sent { unknown: None, .. } => ("sending", theme.warn),
        Phase::Sent { .. } => ("outcome unknown", theme.warn),
    }
}

/// The text of the preview pane for the selected edit.
fn detail_lines(model: &Model, staged: &Staged) -> Vec<TextLine> {
    let theme = &model.theme;
    let mut lines = Vec::new();
    if let Some(run) = &model.stage.run {
        lines.push((format!("◌ {}", run.progress()), theme.accent));
    } else if let Some(stopped) = &model.stage.stopped {
        lines.push((format!("✗ {stopped}"), theme.bad));
    }

    lines.extend(schedule::lines(theme, staged, model.wall_ms));
    if draft::has_conflicts(model, staged) {
        let key = model.keymap.key(Some(View::Pending), "rebase");
        let text = format!(
            "▲ Some staged cells conflict with other changes. Press {key} to overwrite them all, \
             or choose for each in its matrix."
        );
        lines.push((text, theme.warn));
    }
    lines.extend(phase_lines(model, staged));
    lines.extend(changes_section(model, staged));
    lines.extend(combined_lines(model));
    lines
}

/// Describes how far an edit has come, and what the operator can do next.
fn phase_lines(model: &Model, staged: &Staged) -> Vec<TextLine> {
    let theme = &model.theme;
    if waits_for_earlier(model, staged) {
        let text = "This change depends on an earlier one. Press enter to apply them all.";
        return vec![(text.to_owned(), theme.accent)];
    }

    match &staged.phase {
        Phase::Staged => vec![("◌ Loading the preview…".to_owned(), theme.dim)],
        Phase::Previewed(previewed) => preview_lines(model, staged, &previewed.reply),
        Phase::Conflict { message, sent, theirs } => {
            conflict_lines(model, message, sent, theirs.as_ref())
        }
        Phase::Refused(rejection) => rejection_lines(model, staged, rejection),
        Phase::Failed(error) => vec![
            (format!("✗ {error}"), theme.bad),
            ("  The change is still pending. Press R to retry.".to_owned(), theme.text),
        ],
        Phase::Sent { sent, since_ms, unknown, asked, not_applied } => {
            let status = sending_status(model, *since_ms, unknown.as_deref(), *asked);
            let mut lines =
                vec![(status, theme.warn), (format!("  request {}", sent.id), theme.dim)];
            if *not_applied {
                let hint = "  Not applied so far. Press ctrl-r to resend: it is applied only once.";
                lines.push((hint.to_owned(), theme.text));
            }
            lines
        }
    }
}

/// Describes the wait for the outcome of an edit that was sent at `since_ms`.
fn sending_status(
    model: &Model,
    since_ms: u64,
    unknown_reason: Option<&str>,
    checks: u32,
) -> String {
    let waited = span_of(model.now_ms.saturating_sub(since_ms));
    let Some(reason) = unknown_reason else { return format!("◌ Sending… {waited}") };

    let times = counted(u64::from(checks), "time");
    format!("▲ outcome unknown after {waited}, checked {times}: {reason}")
}

/// The reason for a rejection, and the keys that can resolve it.
fn rejection_lines(model: &Model, staged: &Staged, rejection: &RejectionBody) -> Vec<TextLine> {
    let theme = &model.theme;
    let mut lines = Vec::new();

    if let Some(advice) = request::advice(staged, rejection) {
        lines.push((advice.to_owned(), theme.accent));
    }
    if blocking_group(model).is_some() {
        lines.push((
            "Press enter to list the stores that prevent the change.".to_owned(),
            theme.accent,
        ));
    }
    if !gone(model).is_empty() {
        let key = model.keymap.key(Some(View::Pending), "rebase");
        lines.push((format!("Press {key} to continue without the deleted stores."), theme.accent));
    }

    if rejection.code == RejectionCode::EndpointFallback.as_str() {
        let key = model.keymap.key(None, "command");
        let advice = format!(
            "To force it, press {key} and run `endpoint remove METHOD PATH --force`, or add --force \
             to `undo`, `policy apply` or `import openapi`."
        );
        lines.push((advice, theme.accent));
    }

    // Only a node of release 0.1.4, which cannot decode the command, rejects it in this way.
    if rejection.code == RejectionCode::WrongKind.as_str()
        && matches!(Mutation::from(&staged.command), Mutation::EditCells { .. })
    {
        let advice = "This node or the leader is too old to edit cells. Upgrade every node, or use \
                      a command such as `access-group edit`.";
        lines.push((advice.to_owned(), theme.accent));
    }

    lines.push((format!("✗ rejected: {}", rejection.message), theme.bad));
    let (examples, more) = crate::cli::rejection::examples(rejection);
    lines.extend(examples.iter().map(|example| (format!("  {example}"), theme.text)));
    if more > 0 {
        lines.push((format!("  and {} more", count(more)), theme.dim));
    }
    lines
}

/// Lists what an edit changes. A preview is more exact than the edit's own text, except that the
/// preview of a request contains only the new proposal.
fn changes_section(model: &Model, staged: &Staged) -> Vec<TextLine> {
    let theme = &model.theme;
    match &staged.phase {
        Phase::Previewed(sent) | Phase::Sent { sent, .. } | Phase::Conflict { sent, .. }
            if sent.reply.changes.iter().any(|change| !creates_proposal(change.clone())) =>
        {
            let title = format!("Changes to {}", counted(sent.reply.changes_total, "object"));
            let changes = summary::changes(theme, &sent.reply, model.pending.is_full);
            section(theme, title, changes)
        }
        _ => section(theme, "Changes".to_owned(), vec![(staged.text(), theme.text)]),
    }
}

fn creates_proposal(delta: Delta) -> bool {
    matches!((delta.before, delta.after), (None, Some(Object::Proposal(_))))
}

/// The summary of a preview, its warnings, and its impact in detail.
fn preview_lines(model: &Model, staged: &Staged, reply: &PreviewReply) -> Vec<TextLine> {
    let theme = &model.theme;
    let mut lines = summary::outcome(theme, &staged.command, reply);
    if reply.changes_total == 0 {
        lines
            .push(("nothing to change: the policy is already in this state".to_owned(), theme.dim));
    }

    if model.pending.is_full {
        // Warnings are described one at a time, so that none is summarised away.
        lines.extend(reply.warnings.chunks(1).flat_map(|one| summary::warnings(theme, one)));
    } else {
        lines.extend(summary::warnings(theme, &reply.warnings));
    }
    for edit in staged.baseline.kept.iter().take(KEPT_EDITS_SHOWN) {
        lines.push((format!("· Meanwhile, {edit}. Your change keeps that edit."), theme.accent));
    }

    if !reply.impact.is_none() {
        let details = summary::details(theme, reply, model.pending.is_full);
        lines.extend(section(theme, "Access".to_owned(), details));
    }
    lines
}

/// Indented lines below a heading.
pub(super) fn section(theme: &Theme, title: String, body: Vec<TextLine>) -> Vec<TextLine> {
    let mut lines = vec![(String::new(), theme.text), (title, theme.heading)];
    lines.extend(body.into_iter().map(indent));
    lines
}

fn indent((text, style): TextLine) -> TextLine {
    (format!("  {text}"), style)
}

/// What the operator can do after a conflict, and what other users have changed.
fn conflict_lines(
    model: &Model,
    message: &str,
    sent: &Previewed,
    rebased: Option<&Result<Box<PreviewReply>, String>>,
) -> Vec<TextLine> {
    let theme = &model.theme;
    let mut lines = vec![
        (format!("✗ {message}"), theme.bad),
        ("  Nothing was applied. Your change is still pending.".to_owned(), theme.text),
    ];

    for (binding, description) in [
        ("rebase", "Rebase your change on theirs and preview it again"),
        ("discard", "Discard your change"),
        ("keep", "Keep your change pending and go back"),
    ] {
        let key = model.keymap.key(Some(View::Pending), binding);
        lines.push((format!("  {key}  {description}"), theme.accent));
    }
    lines.push((String::new(), theme.text));

    match rebased {
        None => lines.push(("◌ Loading the conflicting changes…".to_owned(), theme.dim)),
        Some(Err(error)) => lines.push((format!("▲ {error}"), theme.warn)),
        Some(Ok(rebased)) => lines.extend(concurrent_change_lines(theme, &sent.reply, rebased)),
    }
    lines
}

/// Describes what other users have changed between two previews of an edit.
fn concurrent_change_lines(
    theme: &Theme,
    sent: &PreviewReply,
    rebased: &PreviewReply,
) -> Vec<TextLine> {
    if let Some((_, rejection)) = &rebased.rejected {
        return vec![(format!("▲ cannot rebase your change: {rejection}"), theme.warn)];
    }

    // A preview lists its reads in sorted order, each with the revision of its object.
    let changed_reads = rebased.reads.iter().filter(|read| sent.reads.binary_search(read).is_err());
    let mut lines = Vec::new();
    for (id, revision) in changed_reads {
        lines.extend(object_diff_lines(theme, sent, rebased, id, *revision));
    }

    if lines.is_empty() {
        let text = "· The objects are unchanged, but the impact of your change is now different.";
        lines.push((text.to_owned(), theme.text));
    }
    lines
}

/// Compares the operator's change to an object with the version that was written at `revision`.
fn object_diff_lines(
    theme: &Theme,
    sent: &PreviewReply,
    rebased: &PreviewReply,
    id: &ObjectId,
    revision: Revision,
) -> Vec<TextLine> {
    let subject = id.clone().subject();
    let Some((mine, rebased_delta)) = find_delta(sent, id).zip(find_delta(rebased, id)) else {
        let text = format!(
            "{subject} changed in r{revision}; your change depends on it but does not modify it"
        );
        return vec![(text, theme.warn)];
    };

    // The rebased edit starts from the other user's version.
    let theirs = rebased_delta.before.as_ref();
    let heading = match theirs {
        Some(object) => format!("{subject}, by {} in r{revision}", object.meta().updated_by),
        None => subject.to_string(),
    };

    let mut lines = vec![(heading, theme.heading)];
    for (text, is_changed_by_both) in three_way_diff(&mine, theirs) {
        let style = if is_changed_by_both { theme.warn } else { theme.text };
        lines.push(indent((text, style)));
    }
    lines
}

fn find_delta(reply: &PreviewReply, id: &ObjectId) -> Option<Delta> {
    let change = reply.changes.iter().find(|change| change.id().as_ref() == Some(id))?;
    Some(change.clone())
}

/// What all edits would do as one change, if there are several.
fn combined_lines(model: &Model) -> Vec<TextLine> {
    let Some(reply) = together::preview(model) else { return Vec::new() };
    let theme = &model.theme;
    let edits = together::edits(model);

    let mut lines = vec![
        (String::new(), theme.text),
        (format!("Combined impact of {} changes", edits.len()), theme.heading),
    ];

    match &reply.rejected {
        Some((index, rejection)) => {
            let title = edits.get(*index).map(|staged| staged.title()).unwrap_or_default();
            let message = &rejection.message;
            let text = format!(
                "▲ this change would be rejected after the earlier ones: {title}: {message}"
            );
            lines.push((text, theme.warn));
        }
        None => {
            let commands = Vec::from_iter(edits.iter().map(|staged| &staged.command));
            lines.extend(summary::combined_outcome(theme, &commands, reply));
            let details = summary::details(theme, reply, model.pending.is_full);
            lines.extend(details.into_iter().map(indent));
        }
    }
    lines
}
