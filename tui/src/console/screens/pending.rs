//! Pending changes: the staged edits, and exactly what the one under the cursor would do. If others
//! have changed its objects, their version stands beside the operator's, who applies the edit on
//! top of it, keeps it staged, or drops it.

use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::stored::{Delta, Stored};
use bailiwick_rpc::api::PreviewReply;
use ratatui::style::Style;

use super::prelude::*;
use crate::cli::AccessRequest;
use crate::console::effect::Effects;
use crate::console::model::Cursor;
use crate::console::reasons;
use crate::console::stage::pipeline::{PREVIEW, current, current_mut, gone};
use crate::console::stage::{Phase, Previewed, Risk, request, schedule, summary, together};
use crate::console::theme::Theme;
use crate::console::widgets::canvas::width;
use crate::console::widgets::dialog::{Act, Confirm};
use crate::show::three_way_diff;
use crate::time::moment;

/// How many edits by others the preview mentions.
const KEPT_EDITS_SHOWN: usize = 3;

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
    // The edit that comes with an answer is the one that the keys are for.
    awaits: |model| model.asked.contains_key(&QueryKey::Words).then_some(QueryKey::Words),
    queries: |model| Ok(pipeline::queries(model)),
    respond,
    refresh_derived,
    focus: |model| Focus::RowsOverText(model.stage.edits.len()),
    copied: |model| Some(current(model)?.phase.request()?.to_string()),
    prose: |model| {
        let title = |staged: &Staged| (staged.title(), model.theme.title);
        current(model).map_or(Vec::new(), |it| [vec![title(it)], text_of(model, it)].concat())
    },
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
        "Rebase the change on the latest state; skip deleted stores",
        |model, _| pipeline::rebase(model),
    )
    .when(|model| if gone(model).is_empty() { in_conflict(model) } else { Ok(()) }),
    Binding::new("keep", "ctrl-k", "Keep", "Keep a conflicting change pending and go back", keep)
        .when(in_conflict),
    Binding::new("discard", "d delete", "Discard", "Discard the selected change", |model, _| {
        pipeline::discard(model)
    })
    .when(not_sent),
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
        .when(not_sent),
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
        _ => (BLANK.respond)(model, key, read, result),
    }
}

fn refresh_derived(model: &mut Model) {
    // An open dialog may be about the edit under the cursor, so the cursor stays there.
    let latest = model.stage.latest.take().filter(|_| model.overlay.is_none());
    if let Some(at) = model.stage.edits.iter().position(|staged| Some(staged.id) == latest) {
        model.cursors.insert(View::Pending, Cursor { at, ..Cursor::default() });
    }
    let is_unknown = current(model).is_some_and(|staged| match &staged.phase {
        Phase::Conflict { theirs, .. } => theirs.is_none(),
        phase => *phase == Phase::Staged,
    });
    // Ask again, even if the same question was answered before.
    if is_unknown && model.requests.since(PREVIEW).is_none() {
        model.requests.forget(PREVIEW);
    }
}

fn equivalent_command(model: &Model) -> Option<Vec<String>> {
    let staged = current(model)?;
    let mut words = of_org(staged.command.org(), &[]);
    words.extend(staged.words()?);

    if let Some(timing) = &staged.timing {
        words.extend(["--when".to_owned(), moment(timing.due.at)]);
    }
    let is_typed_schedule = matches!(Mutation::from(&staged.command), Mutation::Schedule { .. });
    if !is_typed_schedule || staged.timing.is_some() {
        words.push(if staged.propose { "--propose" } else { "--dry-run" }.to_owned());
    }
    Some(words)
}

fn apply(model: &mut Model, _: &mut Effects) {
    match allocated_group(model) {
        _ if is_dependent(model) => together::confirm(model),
        _ if can_request(model) => request::make(model),
        // Show the stores that prevent the change.
        Some(group) => show_filtered(model, View::Allocate, &format!("group:={group}")),
        None => pipeline::confirm(model),
    }
}

fn can_apply(model: &Model) -> Result<(), &'static str> {
    match current(model).map(|staged| &staged.phase) {
        _ if model.stage.run.is_some() => Err(IN_PROGRESS),
        _ if is_dependent(model) => has_several(model),
        Some(Phase::Conflict { .. }) => Err("rebase or discard the conflicting change"),
        Some(Phase::Refused(_)) if allocated_group(model).is_none() && !can_request(model) => {
            Err("the change was rejected; press d to discard it")
        }
        Some(Phase::Failed(_)) => Err("press R to preview the change again"),
        _ => not_sent(model),
    }
}

fn can_request(model: &Model) -> bool {
    let is_new =
        |staged: &Staged, found: AccessRequest| !staged.propose || found.creation.is_some();

    current(model).is_some_and(|it| request::find(it).is_some_and(|found| is_new(it, found)))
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
    not_sent(model)?;

    // Replacing one part of a change would leave the others as they were.
    let staged = current(model).ok_or("no pending changes")?;
    let is_sibling = |it: &&Staged| it.words.is_some() && it.words == staged.words;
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

fn in_conflict(model: &Model) -> Result<(), &'static str> {
    if matches!(current(model), Some(Staged { phase: Phase::Conflict { .. }, .. })) {
        Ok(())
    } else {
        Err("no conflict")
    }
}

fn not_sent(model: &Model) -> Result<(), &'static str> {
    match current(model) {
        None => Err("no pending changes"),
        Some(staged) if staged.phase.is_under_way() => Err("the change has already been sent"),
        Some(_) => Ok(()),
    }
}

/// The group whose stores prevent the edit under the cursor, if that is why it was refused.
fn allocated_group(model: &Model) -> Option<String> {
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
    const STATE_COLUMNS: u16 = 15;
    const COLUMNS: &[Column] = &[text("", STATE_COLUMNS, STATE_COLUMNS, 0), text("", 20, 400, 0)];
    let theme = &model.theme;
    let edits = &model.stage.edits;
    let Some(staged) = current(model) else {
        return canvas.centered(
            area,
            "No pending changes",
            theme.dim,
            "Edit a matrix, allocate a group (2) or create a user (3, then n).",
        );
    };
    let height = u16::try_from(edits.len() + 1).unwrap_or(u16::MAX).min(area.height / 3).max(2);
    let [top, below] =
        Layout::vertical([Constraint::Length(height), Constraint::Min(0)]).areas(area);
    let cursor = model.cursor(View::Pending);
    let note = format!("{} of {}", cursor.at + 1, edits.len());
    let table = Table { note, ..Table::new("Staged", COLUMNS, true) };
    table.rows(canvas, top, edits, Some(cursor), |_, staged| {
        let (word, style) = state(model, staged);
        let reason =
            staged.reason.as_ref().map(|reason| format!(" ({reason})")).unwrap_or_default();
        let title = names::in_text(model, &staged.title());
        vec![Cell::new(word, style), Cell::from(format!("{title}{reason}"))].into()
    });
    let note = if let Phase::Previewed(previewed) = &staged.phase {
        format!("as of revision {}", previewed.reply.revision)
    } else {
        String::new()
    };
    let inner = canvas.titled(below, "Preview", &note, false);
    let inner = Rect { x: inner.x + 1, width: inner.width.saturating_sub(1), ..inner };
    let mut lines = text_of(model, staged);
    // The list cuts a long title off.
    if width(&staged.title()) > area.width.saturating_sub(STATE_COLUMNS + 5) {
        lines.insert(0, (staged.title(), theme.title));
    }
    let lines = names::in_lines(model, lines);
    canvas.paged(inner, &folded(lines, usize::from(inner.width)), cursor.scroll);
}

/// The state of an edit in one or two words, and their style.
fn state(model: &Model, staged: &Staged) -> (&'static str, Style) {
    let theme = &model.theme;
    match &staged.phase {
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

/// What is known of the edit under the cursor.
fn text_of(model: &Model, staged: &Staged) -> Vec<TextLine> {
    let theme = &model.theme;
    let mut out = Vec::new();
    if let Some(run) = &model.stage.run {
        out.push((format!("◌ {}", run.progress()), theme.accent));
    } else if let Some(stopped) = &model.stage.stopped {
        out.push((format!("✗ {stopped}"), theme.bad));
    }

    out.extend(schedule::lines(theme, staged, model.wall_ms));
    match &staged.phase {
        _ if waits_for_earlier(model, staged) => {
            let text = "This change depends on an earlier one. Press enter to apply them all.";
            out.push((text.to_owned(), theme.accent));
        }
        Phase::Staged => out.push(("◌ Loading the preview…".to_owned(), theme.dim)),
        Phase::Previewed(previewed) => out.extend(preview_lines(model, staged, &previewed.reply)),
        Phase::Conflict { message, sent, theirs } => {
            out.extend(conflict_lines(model, message, sent, theirs.as_ref()))
        }
        Phase::Refused(body) => {
            out.push((format!("✗ rejected: {}", reasons::refusal(body)), theme.bad));
            out.extend(request::advice(staged, body).map(|it| (format!("  {it}"), theme.accent)));
            out.extend(
                allocated_group(model)
                    .map(|_| ("  Press enter to list these stores.".to_owned(), theme.accent)),
            );
            let rebase = model.keymap.key(Some(View::Pending), "rebase");
            out.extend((!gone(model).is_empty()).then(|| {
                (format!("  Press {rebase} to continue without the deleted stores."), theme.accent)
            }));
        }
        Phase::Failed(why) => out.extend([
            (format!("✗ {why}"), theme.bad),
            ("  The change is still pending. Press R to retry.".to_owned(), theme.text),
        ]),
        Phase::Sent { sent, since_ms, unknown, asked, not_applied } => {
            let waited = span_of(model.now_ms.saturating_sub(*since_ms));
            let text = match unknown {
                None => format!("◌ Sending… {waited}"),
                Some(why) => format!(
                    "▲ outcome unknown after {waited}, checked {}: {why}",
                    counted(u64::from(*asked), "time")
                ),
            };
            out.extend([(text, theme.warn), (format!("  request {}", sent.id), theme.dim)]);
            out.extend(not_applied.then(|| {
                (
                    "  Not applied so far. Press ctrl-r to resend: it is applied only once."
                        .to_owned(),
                    theme.text,
                )
            }));
        }
    }
    // The preview describes a change better than the console can. That of a request has only the
    // request itself.
    let is_new_proposal =
        |it: Delta| matches!((it.before, it.after), (None, Some(Stored::Proposal(_))));
    match &staged.phase {
        Phase::Previewed(sent) | Phase::Sent { sent, .. } | Phase::Conflict { sent, .. }
            if sent.reply.changes.iter().any(|it| !is_new_proposal(it.clone().into())) =>
        {
            let title = format!("Changes to {}", counted(sent.reply.changes_total, "object"));
            let changes = summary::changes(theme, &sent.reply, model.pending.is_full);
            out.extend(section(theme, title, changes));
        }
        _ => out.extend(section(theme, "Changes".to_owned(), vec![(staged.text(), theme.text)])),
    }
    out.extend(combined_lines(model));
    out
}

/// The summary of a preview, its warnings, and its impact in detail.
fn preview_lines(model: &Model, staged: &Staged, reply: &PreviewReply) -> Vec<TextLine> {
    let theme = &model.theme;
    let mut out = summary::outcome(theme, &staged.command, reply);
    if reply.changes_total == 0 {
        out.push(("nothing to change: the policy is already in this state".to_owned(), theme.dim));
    }
    if model.pending.is_full {
        out.extend(reply.warnings.chunks(1).flat_map(|one| summary::warnings(theme, one)));
    } else {
        out.extend(summary::warnings(theme, &reply.warnings));
    }
    for edit in staged.baseline.kept.iter().take(KEPT_EDITS_SHOWN) {
        out.push((format!("· Meanwhile, {edit}. Your change keeps that edit."), theme.accent));
    }
    if !reply.impact.is_none() {
        let details = summary::details(theme, &reply.impact, model.pending.is_full);
        out.extend(section(theme, "Access".to_owned(), details));
    }
    out
}

/// Indented lines below a heading.
pub(super) fn section(theme: &Theme, title: String, lines: Vec<TextLine>) -> Vec<TextLine> {
    let mut out = vec![(String::new(), theme.text), (title, theme.heading)];
    out.extend(lines.into_iter().map(|(line, style)| (format!("  {line}"), style)));
    out
}

/// What the operator can do after a conflict, and what others have changed. What the edit changes
/// stands below.
fn conflict_lines(
    model: &Model,
    message: &str,
    sent: &Previewed,
    now: Option<&Result<Box<PreviewReply>, String>>,
) -> Vec<TextLine> {
    let theme = &model.theme;
    let mut out = vec![
        (format!("✗ {message}"), theme.bad),
        ("  Nothing was applied. Your change is still pending.".to_owned(), theme.text),
    ];
    for (name, what) in [
        ("rebase", "Rebase your change on theirs and preview it again"),
        ("discard", "Discard your change"),
        ("keep", "Keep your change pending and go back"),
    ] {
        out.push((
            format!("  {}  {what}", model.keymap.key(Some(View::Pending), name)),
            theme.accent,
        ));
    }
    out.push((String::new(), theme.text));
    match now {
        None => out.push(("◌ Loading the conflicting changes…".to_owned(), theme.dim)),
        Some(Err(why)) => out.push((format!("▲ {why}"), theme.warn)),
        Some(Ok(now)) => out.extend(theirs(theme, &sent.reply, now)),
    }
    out
}

/// What others have changed between two previews of an edit.
fn theirs(theme: &Theme, sent: &PreviewReply, now: &PreviewReply) -> Vec<TextLine> {
    if let Some((_, body)) = &now.rejected {
        return vec![(format!("▲ cannot rebase your change: {body}"), theme.warn)];
    }
    let change = |reply: &PreviewReply, id: &ObjectId| {
        reply
            .changes
            .iter()
            .find(|change| change.id().as_ref() == Some(id))
            .cloned()
            .map(Delta::from)
    };
    let mut out = Vec::new();
    // The lists of what was read are sorted.
    for (id, revision) in now.reads.iter().filter(|read| sent.reads.binary_search(read).is_err()) {
        let sides = (change(sent, id), change(now, id).map(|change| change.before));
        let id = id.clone().subject();
        let (Some(mine), Some(theirs)) = sides else {
            out.push((
                format!(
                    "{id} changed in r{revision}; your change depends on it but does not modify it"
                ),
                theme.warn,
            ));
            continue;
        };
        let by = theirs
            .as_ref()
            .map(|object| format!(", by {} in r{revision}", object.meta().updated_by))
            .unwrap_or_default();
        out.push((format!("{id}{by}"), theme.heading));
        out.extend(three_way_diff(&mine, theirs.as_ref()).into_iter().map(|(line, is_both)| {
            (format!("  {line}"), if is_both { theme.warn } else { theme.text })
        }));
    }
    if out.is_empty() {
        out.push((
            "· The objects are unchanged, but the impact of your change is now different."
                .to_owned(),
            theme.text,
        ));
    }
    out
}

/// What all edits would do as one change, if there are several.
fn combined_lines(model: &Model) -> Vec<TextLine> {
    let Some(reply) = together::preview(model) else { return Vec::new() };
    let theme = &model.theme;
    let edits = together::edits(model);

    let mut out = vec![
        (String::new(), theme.text),
        (format!("Combined impact of {} changes", edits.len()), theme.heading),
    ];
    match &reply.rejected {
        Some((place, body)) => {
            let title = edits.get(*place).map(|staged| staged.title()).unwrap_or_default();
            out.push((
                format!(
                    "▲ this change would be rejected after the earlier ones: {title}: {}",
                    body.message
                ),
                theme.warn,
            ));
        }
        None => {
            let commands = Vec::from_iter(edits.iter().map(|staged| &staged.command));
            out.extend(summary::combined_outcome(theme, &commands, reply));
            let details = summary::details(theme, &reply.impact, model.pending.is_full);
            out.extend(details.into_iter().map(|(line, style)| (format!("  {line}"), style)));
        }
    }
    out
}
