//! Pending changes: the staged edits, and exactly what the one under the cursor would do. If others have changed its objects, their
//! version stands beside the operator's, who applies the edit on top of it, keeps it staged, or drops it.

use bailiwick_policy::impact::Impact;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_rpc::api::PreviewReply;
use ratatui::style::Style;

use super::prelude::*;
use crate::console::model::Cursor;
use crate::console::stage::pipeline::{
    PREVIEW, TOGETHER, TOGETHER_MAX, current, current_mut, gone, unsent,
};
use crate::console::stage::{Phase, Previewed};
use crate::console::theme::Theme;
use crate::show::{changes_lines, three_way_diff, total};

const LINES_MAX: usize = 200;

pub static SCREEN: Screen = Screen {
    title: "Pending changes",
    needs_org: false,
    keys: KEYS,
    // The edit that comes with an answer is the one that the keys are for.
    awaits: |model| model.asked.contains_key(&QueryKey::Words).then_some(QueryKey::Words),
    queries: |model| Ok(pipeline::queries(model)),
    respond: |model, key, read, result| match read {
        Read::Preview(request) if key == PREVIEW => pipeline::on_preview(model, request, result),
        _ => (BLANK.respond)(model, key, read, result),
    },
    refresh_derived: |model| {
        // What is being asked may be about the edit under the cursor: that one stays there.
        let latest = model.stage.latest.take().filter(|_| model.overlay.is_none());
        if let Some(at) =
            latest.and_then(|id| model.stage.edits.iter().position(|staged| staged.id == id))
        {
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
    },
    focus: |model| Focus::RowsOverText(model.stage.edits.len()),
    copied: |model| Some(current(model)?.phase.request()?.to_string()),
    draw,
    command_line: |model| {
        let staged = current(model)?;
        let mut words =
            of_org(staged.command.org(), &[if staged.propose { "propose" } else { "preview" }]);
        words.extend(staged.words()?);
        Some(words)
    },
    ..BLANK
};

const KEYS: &[Binding] = &[
    Binding::change(
        "commit",
        "enter",
        "Apply",
        "Apply the change, or list the stores that block it",
        |model, _| match allocated_group(model) {
            // Show the stores that prevent the change.
            Some(group) => show_filtered(model, View::Allocate, &format!("group:={group}")),
            None => pipeline::confirm(model),
        },
    )
    .when(|model| match current(model).map(|staged| &staged.phase) {
        Some(Phase::Conflict { .. }) => Err("rebase or discard the conflicting change"),
        Some(Phase::Refused(_) | Phase::Failed(_)) if allocated_group(model).is_none() => {
            Err("press R to preview the change again")
        }
        _ => not_sent(model),
    }),
    Binding::new(
        "rebase",
        "m",
        "Rebase",
        "Rebase the change on the latest state; skip deleted stores",
        |model, _| pipeline::rebase(model),
    )
    .when(|model| if gone(model).is_empty() { in_conflict(model) } else { Ok(()) }),
    Binding::new(
        "keep",
        "ctrl-k",
        "Keep",
        "Keep a conflicting change pending and go back",
        |model, _| {
            model.notify(Tone::Plain, "the change is still pending; press p to return to it");
            go(model, model.last_view.unwrap_or_default());
        },
    )
    .when(in_conflict),
    Binding::new("discard", "d delete", "Discard", "Discard the selected change", |model, _| {
        pipeline::discard(model)
    })
    .when(not_sent),
    Binding::change("reason", "e", "Reason", "Add a reason for the audit log", |model, _| {
        let reason = current(model).and_then(|staged| staged.reason.clone()).unwrap_or_default();
        Form::new(
            "Reason for the change",
            "The reason is recorded with the change in the audit log.",
            &[("reason", &*reason)],
            |model, form, _| {
                if let Some(staged) = current_mut(model) {
                    staged.reason =
                        Some(form.text(0).to_owned()).filter(|reason| !reason.is_empty());
                }
                Ok(())
            },
        )
        // Every edit has a reason of its own.
        .reopen(model);
    })
    .when(not_sent),
    Binding::new(
        "resend",
        "ctrl-r",
        "",
        "Resend a change with an unknown outcome (applied only once)",
        pipeline::resend,
    )
    .when(|model| match current(model).map(|staged| &staged.phase) {
        Some(Phase::Sent { not_applied: true, .. }) => Ok(()),
        Some(Phase::Sent { unknown: Some(_), .. }) => {
            Err("no node has confirmed that the change was not applied")
        }
        Some(_) | None => Err("the change has no unknown outcome"),
    }),
];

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
    const COLUMNS: &[Column] = &[text("", 15, 15, 0), text("", 20, 400, 0)];
    let theme = &model.theme;
    let edits = &model.stage.edits;
    let Some(staged) = current(model) else {
        return canvas.centered(
            area,
            "No pending changes",
            theme.dim,
            "Edit a matrix, allocate a group (3) or create a user (4, then n).",
        );
    };
    let height = u16::try_from(edits.len() + 1).unwrap_or(u16::MAX).min(area.height / 3).max(2);
    let [top, below] =
        Layout::vertical([Constraint::Length(height), Constraint::Min(0)]).areas(area);
    let cursor = model.cursor(View::Pending);
    let note = format!("{} of {}", cursor.at + 1, edits.len());
    let table = Table { note, ..Table::new("Staged", COLUMNS, true) };
    table.rows(canvas, top, edits, Some(cursor), |_, staged| {
        let (word, style) = state(theme, &staged.phase);
        let reason =
            staged.reason.as_ref().map(|reason| format!(" ({reason})")).unwrap_or_default();
        vec![Cell::new(word, style), Cell::from(format!("{}{reason}", staged.title()))].into()
    });
    let note = if let Phase::Previewed(previewed) = &staged.phase {
        format!("as of revision {}", previewed.reply.revision)
    } else {
        String::new()
    };
    let inner = canvas.titled(below, "Preview", &note, false);
    let inner = Rect { x: inner.x + 1, width: inner.width.saturating_sub(1), ..inner };
    canvas.paged(inner, &folded(text_of(model, staged), usize::from(inner.width)), cursor.scroll);
}

/// The state of an edit in one or two words, and their style.
fn state(theme: &Theme, phase: &Phase) -> (&'static str, Style) {
    match phase {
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
    match &staged.phase {
        Phase::Staged => out.push(("◌ Loading the preview…".to_owned(), theme.dim)),
        Phase::Previewed(previewed) => {
            let reply = &previewed.reply;
            out.extend(reply.warnings.iter().map(|warning| (format!("▲ {warning}"), theme.warn)));
            out.extend(impact_lines(theme, &reply.impact));
            let objects = match reply.changes_total {
                0 => "nothing to change: the policy is already in this state".to_owned(),
                n => format!("{} will be written", counted(n, "object")),
            };
            out.push((objects, theme.dim));
        }
        Phase::Conflict { message, sent, theirs } => {
            out.extend(conflict_lines(model, message, sent, theirs.as_ref()))
        }
        Phase::Refused(body) => {
            out.push((format!("✗ rejected: {body}"), theme.bad));
            out.extend(allocated_group(model).map(|_| {
                ("  Press enter to list these stores in Allocate.".to_owned(), theme.accent)
            }));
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
                    "  Press ctrl-r to resend. The request ID ensures it is applied only once."
                        .to_owned(),
                    theme.text,
                )
            }));
        }
    }
    out.extend([(String::new(), theme.text), ("Changes".to_owned(), theme.heading)]);
    // The preview describes a change better than the console can.
    let edit = match &staged.phase {
        Phase::Previewed(sent) | Phase::Sent { sent, .. } | Phase::Conflict { sent, .. }
            if !sent.reply.changes.is_empty() =>
        {
            changes_lines(&sent.reply.changes, sent.reply.changes_total, LINES_MAX)
        }
        _ => vec![staged.text()],
    };
    out.extend(edit.into_iter().map(|line| (format!("  {line}"), theme.changed)));
    out.extend(together(model));
    out
}

/// What the operator can do after a conflict, and what others have changed. What the edit changes stands below.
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
        reply.changes.iter().find(|change| change.id().as_ref() == Some(id)).cloned()
    };
    let mut out = Vec::new();
    // The lists of what was read are sorted.
    for (id, revision) in now.reads.iter().filter(|read| sent.reads.binary_search(read).is_err()) {
        let (Some(mine), Some(theirs)) =
            (change(sent, id), change(now, id).map(|change| change.before))
        else {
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

fn impact_lines(theme: &Theme, impact: &Impact) -> Vec<TextLine> {
    let (mark, style) = match (impact.takes_access(), impact.is_none()) {
        (true, _) => ("▲", theme.warn),
        (false, false) => ("·", theme.accent),
        (false, true) => return vec![("✓ no change in access".to_owned(), theme.good)],
    };
    let mut out = vec![(format!("{mark} {}", total(impact)), style)];
    out.extend(impact.lines().into_iter().map(|line| {
        (format!("  {line}"), if line.contains(" lose ") { theme.warn } else { theme.text })
    }));
    for row in impact.rows.iter().filter(|row| !row.examples.is_empty()) {
        let some: Vec<&str> = row.examples.iter().map(|code| code.as_str()).collect();
        let rest = row.stores.saturating_sub(some.len() as u64);
        let more = if rest > 0 { format!(" and {} more", count(rest)) } else { String::new() };
        out.push((format!("  affected stores: {}{more}", some.join(", ")), theme.dim));
    }
    out
}

/// What all edits would do as one change, if there are several.
fn together(model: &Model) -> Vec<TextLine> {
    let (theme, requests, several) = (&model.theme, &model.requests, unsent(model).count());
    if several > TOGETHER_MAX {
        return vec![
            (String::new(), theme.text),
            (
                format!(
                    "More than {TOGETHER_MAX} changes are pending, so each is previewed \
                     separately."
                ),
                theme.dim,
            ),
        ];
    }
    let is_known =
        several > 1 && requests.since(TOGETHER).is_none() && requests.error(TOGETHER).is_none();
    let Some((_, Response::Preview(_, reply))) = requests.reply(TOGETHER).filter(|_| is_known)
    else {
        return Vec::new();
    };
    let mut out = vec![
        (String::new(), theme.text),
        (format!("Combined impact of {several} changes"), theme.heading),
    ];
    match &reply.rejected {
        Some((place, body)) => {
            let title = unsent(model).nth(*place).map(Staged::title).unwrap_or_default();
            out.push((
                format!(
                    "▲ this change would be rejected after the earlier ones: {title}: {}",
                    body.message
                ),
                theme.warn,
            ));
        }
        None => out.extend(impact_lines(theme, &reply.impact)),
    }
    out
}
