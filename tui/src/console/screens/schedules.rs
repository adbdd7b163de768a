//! Schedules: the changes that run at a later time, with the details of the one under the cursor.

use bailiwick_admin::schedule::{describe_distance, local_time, substitute_for_preview};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::report::overview::ScheduleSummary;
use bailiwick_policy::schedule::{ScheduleCommand, ScheduleStatus};
use bailiwick_rpc::api::{
    PreviewReply, PreviewRequest, SchedulesReply, SchedulesRequest, encode_command,
};
use ratatui::style::Style;

use super::answers::sheet::Sheet;
use super::panes;
use super::prelude::*;
use super::records::styled::padded;
use crate::cli::schedules::details;
use crate::console::effect::Effects;
use crate::console::stage::summary;
use crate::console::theme::Theme;
use crate::console::{abilities, reasons};

const ROWS: QueryKey = QueryKey::Data(View::Schedules, 0);
/// The command of the pending schedule under the cursor.
const COMMAND: QueryKey = QueryKey::Data(View::Schedules, 1);
const PREVIEW: QueryKey = QueryKey::Data(View::Schedules, 2);
/// The preview as a proposal, if the organisation requires approval.
const SUBSTITUTE: QueryKey = QueryKey::Data(View::Schedules, 3);

pub static SCREEN: Screen = Screen {
    title: "Schedules",
    keys: KEYS,
    filter: Some("an ID, or text in the status, change, author or reason"),
    age_query: Some(ROWS),
    queries,
    respond,
    focus: |model| if pane(model) > 0 { Focus::Text } else { Focus::Rows(rows(model).len()) },
    copied: |model| current(model).map(|schedule| schedule.id.to_string()),
    pane: |model| (pane_mut(model), 1),
    close: |model| std::mem::take(pane_mut(model)) > 0,
    prose: preview_lines,
    draw,
    command_line: |model| Some(of_org(model.org.as_ref(), &["schedule", "list"])),
    ..BLANK
};

const KEYS: &[Binding] = &[
    Binding::new("open", "enter", "Details", "Show what the schedule would do", |model, _| {
        *pane_mut(model) = 1;
    })
    .when(|model| current(model).map(drop).ok_or("no schedule selected")),
    Binding::change(
        "cancel-schedule",
        "d delete",
        "Cancel",
        "Cancel a pending schedule, or dismiss a failed one",
        cancel,
    )
    .when(can_cancel),
];

const COLUMNS: &[Column] = &[
    figure("id", 6, 1),
    text("status", 9, 9, 0),
    text("when", 13, 14, 0),
    text("change", 20, 70, 0),
    text("due", 24, 42, 2),
    text("by", 10, 18, 3),
];

/// The reply to a query, if it is about the current organisation.
fn reply(model: &Model, key: QueryKey) -> Option<&SchedulesReply> {
    match model.requests.reply(key)? {
        (Read::Schedules(request), Response::Schedules(reply)) if request.org == model.org => {
            Some(reply)
        }
        _ => None,
    }
}

fn rows(model: &Model) -> Vec<&ScheduleSummary> {
    let filter = model.filter_text(View::Schedules).to_lowercase();
    let matches = |it: &&ScheduleSummary| {
        let reason = it.reason.as_deref().unwrap_or_default();
        let text = [it.status.as_str(), it.change.as_str(), it.author.as_str(), reason].join(" ");
        let text = text.to_lowercase();
        filter.split_whitespace().all(|word| text.contains(word) || word == it.id.to_string())
    };
    reply(model, ROWS).into_iter().flat_map(|reply| &reply.schedules).filter(matches).collect()
}

fn current(model: &Model) -> Option<&ScheduleSummary> {
    rows(model).get(model.cursor(View::Schedules).at).copied()
}

fn pending(model: &Model) -> Option<&ScheduleSummary> {
    current(model).filter(|schedule| schedule.status == ScheduleStatus::Pending)
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let read =
        |id| Read::Schedules(SchedulesRequest { org: model.org.clone(), id, at: model.at() });
    let mut queries = vec![Query::read(ROWS, read(None), Fresh::OnChange)];
    queries.extend(pending(model).map(|it| Query::read(COMMAND, read(Some(it.id)), Fresh::Once)));
    let previews = previews(model).into_iter();
    queries.extend(previews.map(|(key, read)| Query::read(key, read, Fresh::OnChange)));
    Ok(queries)
}

/// The previews of the pending schedule under the cursor. The last is the one to show.
fn previews(model: &Model) -> Vec<(QueryKey, Read)> {
    let id = pending(model).map(|schedule| schedule.id);
    let loaded = reply(model, COMMAND).filter(|it| it.schedules.first().map(|it| it.id) == id);
    let (Some(command), Some(org)) = (loaded.and_then(|it| it.command.as_deref()), &model.org)
    else {
        return Vec::new();
    };
    let read = |command: &Command| {
        let commands = encode_command(command).into_iter().collect();
        let at_least = model.receipt.clone();
        Read::Preview(PreviewRequest { commands, without_impact: false, at_least })
    };
    let first = read(command);
    let substitute =
        preview(model, PREVIEW, &first).and_then(|it| substitute_for_preview(org, command, it));
    let mut reads = vec![(PREVIEW, first)];
    reads.extend(substitute.map(|command| (SUBSTITUTE, read(&command))));
    reads
}

fn preview<'a>(model: &'a Model, key: QueryKey, read: &Read) -> Option<&'a PreviewReply> {
    match model.requests.reply(key)? {
        (answered, Response::Preview(_, reply)) if answered == read => Some(reply),
        _ => None,
    }
}

/// Stores a reply. The cursor stays on its schedule, wherever the row has moved.
fn respond(model: &mut Model, key: QueryKey, read: &Read, result: Result<Response, CallError>) {
    let selected = current(model).map(|schedule| schedule.id);
    (BLANK.respond)(model, key, read, result);
    let at = rows(model).iter().position(|schedule| Some(schedule.id) == selected);
    if let Some(at) = at {
        model.cursors.entry(View::Schedules).or_default().at = at;
    }
}

fn can_cancel(model: &Model) -> Result<(), &'static str> {
    match current(model) {
        Some(schedule) if schedule.status.is_open() => Ok(()),
        Some(_) => Err("only a pending or failed schedule can be cancelled"),
        None => Err("no schedule selected"),
    }
}

fn cancel(model: &mut Model, _: &mut Effects) {
    let (Some(schedule), Some(org)) = (current(model), &model.org) else { return };
    let id = schedule.id;
    let title = format!("cancel schedule {id}: {}", schedule.change);
    let staged = Staged {
        words: Some(vec!["schedule".to_owned(), "cancel".to_owned(), id.to_string()]),
        ..Staged::new(title, ScheduleCommand::Cancel { id }.into_command(org))
    };
    pipeline::stage(model, [staged]);
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    if current(model).is_some() {
        panes(model, canvas, area, [1, 1], [draw_list, draw_detail]);
    } else {
        draw_list(model, canvas, area);
    }
}

fn draw_list(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let (rows, cursor) = (rows(model), model.cursor(View::Schedules));
    if rows.is_empty() {
        let inner = canvas.titled(area, "Schedules", "", true);
        let empty =
            ("No scheduled changes", "Stage a change, press p, then press @ to schedule it.");
        let is_filtered = !model.filter_text(View::Schedules).is_empty();
        return absent(canvas, inner, &model.load(ROWS), is_filtered, empty);
    }
    let note = format!("{} of {}", cursor.at + 1, rows.len());
    let table = Table { note, ..Table::new("Schedules", COLUMNS, pane(model) == 0) };
    table.rows(canvas, area, &rows, Some(cursor), |_, schedule| cells(model, schedule));
}

fn cells(model: &Model, schedule: &ScheduleSummary) -> Row {
    vec![
        Cell::from(schedule.id.to_string()),
        Cell::new(schedule.status.as_str(), status_style(&model.theme, schedule.status)),
        Cell::from(describe_distance(schedule.due, Tick(model.wall_ms))),
        Cell::from(schedule.change.as_str()),
        Cell::from(local_time(schedule.due, schedule.time_zone.as_deref())),
        Cell::from(schedule.author.as_str()),
    ]
    .into()
}

fn status_style(theme: &Theme, status: ScheduleStatus) -> Style {
    match status {
        ScheduleStatus::Pending => theme.accent,
        ScheduleStatus::Done => theme.good,
        ScheduleStatus::Failed => theme.bad,
        ScheduleStatus::Cancelled => theme.dim,
    }
}

fn draw_detail(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let (theme, Some(schedule)) = (&model.theme, current(model)) else { return };
    let title = format!("Schedule {}", schedule.id);
    let inner = padded(canvas.titled(area, &title, "", pane(model) > 0), 1);
    let mut sheet = Sheet::new(inner.width);
    for (label, value) in details(&schedule.clone().into(), Tick(model.wall_ms)) {
        let style = match label {
            "change" => theme.title,
            "status" | "failure" => status_style(theme, schedule.status),
            _ => theme.text,
        };
        sheet.field(label, &value, style);
    }
    if schedule.status == ScheduleStatus::Pending {
        sheet.heading(theme, "If you made this change now");
        for (line, style) in names::in_lines(model, preview_lines(model)) {
            sheet.line(line, style);
        }
    }
    sheet.draw(canvas, inner, model.cursor(View::Schedules).scroll);
}

fn preview_lines(model: &Model) -> Vec<TextLine> {
    let theme = &model.theme;
    let Some(reply) = previews(model).pop().and_then(|(key, read)| preview(model, key, &read))
    else {
        let mut errors = [COMMAND, PREVIEW, SUBSTITUTE].into_iter();
        return vec![match errors.find_map(|key| model.requests.error(key)) {
            Some(error) => (format!("▲ preview failed: {error}"), theme.warn),
            None => ("◌ Loading the preview…".to_owned(), theme.dim),
        }];
    };
    if reply.rejected.is_some() && abilities::changes_nothing(model) {
        return vec![("Its effect is shown to those who could make it.".to_owned(), theme.dim)];
    }
    if let Some((_, rejection)) = &reply.rejected {
        return vec![(
            format!("✗ It would be rejected: {}", reasons::refusal(rejection)),
            theme.bad,
        )];
    }
    let mut lines = summary::headline(theme, &reply.impact);
    lines.extend(summary::details(theme, &reply.impact, false));
    lines.extend(summary::changes(theme, reply, false));
    lines
}
