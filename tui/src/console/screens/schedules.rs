//! Schedules: the changes that run at a later time, with the details of the one under the cursor.

use bailiwick_admin::results::schedules::BasisRecord;
use bailiwick_admin::schedule::{describe_distance, local_time};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::object::RecordId;
use bailiwick_policy::report::overview::ScheduleSummary;
use bailiwick_policy::schedule::{ScheduleCommand, ScheduleStatus};
use bailiwick_rpc::api::{SchedulesReply, SchedulesRequest};
use bailiwick_rpc::call::{DeferredPreviewReply, DeferredPreviewRequest};
use ratatui::style::Style;

use super::answers::sheet::Sheet;
use super::panes;
use super::prelude::*;
use super::records::styled::padded;
use crate::cli::schedules::details;
use crate::console::effect::Effects;
use crate::console::reasons;
use crate::console::stage::summary;
use crate::console::theme::Theme;

const ROWS: QueryKey = QueryKey::Data(View::Schedules, 0);
/// What the schedule under the cursor will do, or has warned of.
const OUTCOME: QueryKey = QueryKey::Data(View::Schedules, 1);

const DETAIL_PANE: u8 = 1;

pub static SCREEN: Screen = Screen {
    title: "Schedules",
    keys: KEYS,
    filter: Some("an ID, or text in the status, change, author or reason"),
    age_query: Some(ROWS),
    queries,
    respond,
    focus: |model| if pane(model) > 0 { Focus::Text } else { Focus::Rows(rows(model).len()) },
    copied: |model| current(model).map(|schedule| schedule.id.to_string()),
    pane: |model| (pane_mut(model), DETAIL_PANE),
    close: |model| std::mem::take(pane_mut(model)) > 0,
    prose: preview_lines,
    draw,
    command_line: |model| Some(of_org(model.org.as_ref(), &["schedule", "list"])),
    ..BLANK
};

const KEYS: &[Binding] = &[
    Binding::new("open", "enter", "Details", "Show what the schedule would do", focus_details)
        .when(has_current),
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
    let filter = search_form(model.filter_text(View::Schedules));
    let schedules = reply(model, ROWS).into_iter().flat_map(|reply| &reply.schedules);
    schedules.filter(|schedule| matches_filter(schedule, &filter)).collect()
}

/// Whether every word of a filter occurs in the schedule's ID or text.
fn matches_filter(schedule: &ScheduleSummary, filter: &str) -> bool {
    let ScheduleSummary { id, status, change, author, reason, .. } = schedule;
    let reason = reason.as_deref().unwrap_or_default();
    has_words(&format!("{id} {} {change} {author} {reason}", status.as_str()), filter)
}

fn current(model: &Model) -> Option<&ScheduleSummary> {
    rows(model).get(model.cursor(View::Schedules).at).copied()
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let all = SchedulesRequest { org: model.org.clone(), id: None, at: model.at() };
    let mut queries = vec![Query::read(ROWS, Read::Schedules(all), Fresh::OnChange)];

    if let Some(read) = read_outcome(model) {
        // A forecast depends on the current state, but the warnings of a past run are final.
        let fresh = if matches!(read, Read::Forecast(_)) { Fresh::OnChange } else { Fresh::Once };
        queries.push(Query::read(OUTCOME, read, fresh));
    }
    Ok(queries)
}

fn read_outcome(model: &Model) -> Option<Read> {
    let schedule = current(model)?;
    let id = RecordId::Schedule(schedule.id).object_id(model.org.as_ref()?);

    match schedule.status {
        ScheduleStatus::Pending => {
            Some(Read::Forecast(DeferredPreviewRequest::new(id, model.at())))
        }
        ScheduleStatus::Done => Some(Read::RunWarnings(id)),
        ScheduleStatus::Failed | ScheduleStatus::Cancelled => None,
    }
}

/// Stores a reply. The cursor stays on its schedule, wherever the row has moved.
fn respond(model: &mut Model, key: QueryKey, read: &Read, result: Result<Response, CallError>) {
    let selected = current(model).map(|schedule| schedule.id);
    keep_reply(model, key, read, result);

    let new_row = rows(model).iter().position(|schedule| Some(schedule.id) == selected);
    if let Some(row) = new_row {
        model.cursors.entry(View::Schedules).or_default().at = row;
    }
}

fn has_current(model: &Model) -> Result<(), &'static str> {
    current(model).map(drop).ok_or("no schedule selected")
}

fn focus_details(model: &mut Model, _: &mut Effects) {
    *pane_mut(model) = DETAIL_PANE;
}

fn can_cancel(model: &Model) -> Result<(), &'static str> {
    match current(model) {
        Some(schedule) if schedule.status.is_open() => Ok(()),
        Some(_) => Err("only a pending or failed schedule can be cancelled"),
        None => Err("no schedule selected"),
    }
}

fn cancel(model: &mut Model, _: &mut Effects) {
    let Some(schedule) = current(model) else { return };
    let Some(org) = &model.org else { return };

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
    let rows = rows(model);
    if rows.is_empty() {
        let inner = canvas.titled(area, "Schedules", "", true);
        let empty =
            ("No scheduled changes", "Stage a change, press p, then press @ to schedule it.");
        let is_filtered = !model.filter_text(View::Schedules).is_empty();
        return absent(canvas, inner, &model.load(ROWS), is_filtered, empty);
    }

    let cursor = model.cursor(View::Schedules);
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
    let Some(schedule) = current(model) else { return };
    let theme = &model.theme;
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

    let lines = names::in_lines(model, preview_lines(model));
    if !lines.is_empty() {
        let is_done = schedule.status == ScheduleStatus::Done;
        sheet.heading(theme, if is_done { "What it left" } else { "When it runs" });
    }
    for (line, style) in lines {
        sheet.line(line, style);
    }

    sheet.draw(canvas, inner, model.cursor(View::Schedules).scroll);
}

fn preview_lines(model: &Model) -> Vec<TextLine> {
    let theme = &model.theme;
    let Some(read) = read_outcome(model) else { return Vec::new() };
    let reply = model.requests.reply(OUTCOME).filter(|(answered, _)| *answered == read);

    match (reply, model.requests.error(OUTCOME)) {
        (Some((_, Response::Forecast(reply))), _) => forecast_lines(theme, reply),
        (Some((_, Response::RunWarnings(warnings))), _) => {
            summary::warnings(theme, warnings).into_iter().collect()
        }
        (_, Some(error)) => vec![(format!("▲ preview failed: {error}"), theme.warn)],
        (_, None) => vec![("◌ Loading the preview…".to_owned(), theme.dim)],
    }
}

fn forecast_lines(theme: &Theme, reply: &DeferredPreviewReply) -> Vec<TextLine> {
    let preview = &reply.preview;
    let basis = reply.basis.clone().map(BasisRecord::from);
    let mut lines = Vec::from_iter(basis.map(|basis| (format!("Planned {basis}."), theme.dim)));

    if let Some((_, rejection)) = &preview.rejected {
        lines.push((format!("✗ It would be rejected: {}", reasons::refusal(rejection)), theme.bad));
        return lines;
    }

    lines.extend(summary::headline(theme, preview));
    lines.extend(summary::warnings(theme, &preview.warnings));
    lines.extend(summary::details(theme, preview, false));
    lines.extend(summary::changes(theme, preview, false));
    lines
}
