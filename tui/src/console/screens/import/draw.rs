//! Draws the steps of the import wizard.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_admin::import::ColumnUse;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_rpc::api::PreviewReply;
use ratatui::style::Modifier;

use super::{COLUMNS, Progress, ROWS, TRIAL, args, choices, is_checking, objects, trial};
use crate::cli::import::trial::{Fault, Trial, Valid, Verdict};
use crate::console::mouse::Target;
use crate::console::screens::pending;
use crate::console::screens::prelude::*;
use crate::console::screens::records::styled::padded;
use crate::console::stage::summary;
use crate::console::widgets::dialog::boxed;
use crate::console::widgets::{chart, tabs};
use crate::sentence::capitalised;

pub(super) const TOO_LARGE: &str = "▲ The file is too large for a preview, so it may remove access";
const WITHOUT_EMAILS: &str = "▲ To hire into a group whose rights you lack, do not set email \
    addresses: under Columns, import them as User ID.";
/// The different values that are shown of a column.
const SAMPLES: usize = 4;
/// The lines below the rows, for the selected fault.
const FAULT_LINES: u16 = 3;

pub(super) fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let theme = &model.theme;
    let trial = match (trial(model), model.requests.error(TRIAL)) {
        (_, Some(error)) => {
            let inner = padded(canvas.titled(area, "The file cannot be imported", "", true), 2);
            let hint = "Press e to change the file or how it is read, or R to read it again.";
            let lines = [
                (format!("✗ {error}"), theme.bad),
                (String::new(), theme.text),
                (hint.to_owned(), theme.dim),
            ];
            return canvas.lines(inner, &folded(lines, inner.width.into()));
        }
        (Some(trial), None) => trial,
        (None, None) => return canvas.centered(area, "Reading the file…", theme.dim, ""),
    };
    let [body, foot] = Layout::vertical([Constraint::Min(0), Constraint::Length(1)]).areas(area);
    match pane(model) {
        COLUMNS => draw_columns(model, canvas, body, trial),
        ROWS => draw_rows(model, canvas, body, trial),
        _ => draw_preview(model, canvas, body, trial),
    }
    let steps: Vec<_> =
        ["1 Columns", "2 Rows", "3 Preview"].into_iter().zip((0..).map(Target::Pane)).collect();
    tabs::draw(canvas, padded(body, 1), &steps, pane(model).into());
    canvas.lines(padded(foot, 1), &[status(model, trial)]);
}

/// What the dry run has found, and what to do next.
fn status(model: &Model, trial: &Trial) -> TextLine {
    let (theme, rows) = (&model.theme, counted(trial.row_count as u64, "row"));
    match (&trial.verdict, pane(model)) {
        _ if model.import.progress.is_some() => (String::new(), theme.dim),
        _ if is_checking(model) => ("◌ Checking the file…".to_owned(), theme.dim),
        (Verdict::Missing(fields), _) => {
            let fields: Vec<String> =
                fields.iter().map(|field| use_name(ColumnUse::Field(field))).collect();
            (
                format!(
                    "✗ Choose a column for {}: select it, and press enter",
                    fields.join(" and ")
                ),
                theme.bad,
            )
        }
        (Verdict::Faulty(_, count), pane) => {
            let next =
                if pane == ROWS { "correct the file, then press R" } else { "see them under Rows" };
            (format!("✗ {} in {rows}: {next}", counted(*count as u64, "error")), theme.bad)
        }
        (Verdict::Valid(_), COLUMNS | ROWS) => {
            (format!("✓ No errors in {rows}: press → to continue"), theme.good)
        }
        (Verdict::Valid(valid), _)
            if valid.preview.as_ref().is_some_and(|it| it.rejected.is_some()) =>
        {
            ("✗ Correct or remove the refused rows, then press R".to_owned(), theme.bad)
        }
        (Verdict::Valid(valid), _) => {
            (format!("Press enter to import {}", objects(valid)), theme.accent)
        }
    }
}

pub(super) fn use_name(column_use: ColumnUse) -> String {
    match column_use {
        ColumnUse::Skip => "Not imported".to_owned(),
        ColumnUse::Label => "Label".to_owned(),
        ColumnUse::Field("accessibleEntities") => "Store or place".to_owned(),
        ColumnUse::Field("groupName") => "User group".to_owned(),
        ColumnUse::Field("id") => "User ID".to_owned(),
        ColumnUse::Field("externalId") => "External ID".to_owned(),
        ColumnUse::Field("userRole") => "Designation".to_owned(),
        ColumnUse::Field(field) if field.starts_with("hours.") => {
            format!("{} hours", capitalised(field.trim_start_matches("hours.")))
        }
        ColumnUse::Field(field) => {
            // The fields of users are in camel case.
            let spaced = |it: char| {
                if it.is_uppercase() { format!(" {}", it.to_lowercase()) } else { it.to_string() }
            };
            capitalised(&field.replace('_', " ").chars().map(spaced).collect::<String>())
        }
    }
}

fn draw_columns(model: &Model, canvas: &mut Canvas<'_>, area: Rect, trial: &Trial) {
    const TITLES: &[Column] =
        &[text("column", 12, 28, 0), text("imported as", 16, 22, 0), text("values", 16, 90, 0)];
    let (theme, picking) = (&model.theme, model.import.picking);
    let cursor = picking.unwrap_or(model.cursor(View::Import));
    let table = Table::new("", TITLES, picking.is_none());
    table.rows(canvas, area, &trial.columns, Some(cursor), |at, (header, column_use)| {
        let mut samples: Vec<&str> = Vec::new();
        for cell in trial.rows.values().filter_map(|cells| cells.get(at)).filter(|cell| !cell.is_empty()) {
            if samples.len() < SAMPLES && !samples.contains(&cell.as_str()) {
                samples.push(cell);
            }
        }
        let has_faults = matches!(&trial.verdict, Verdict::Faulty(faults, _) if faults.iter().any(|it| it.column == Some(at)));
        let (sign, style) = match column_use {
            _ if has_faults => ("✗", theme.bad),
            ColumnUse::Skip => ("·", theme.dim),
            ColumnUse::Field(_) | ColumnUse::Label => ("✓", theme.good),
        };
        let imported = Cell::new(format!("{sign} {}", use_name(*column_use)), style);
        vec![Cell::from(header.as_str()), imported, Cell::new(samples.join(" · "), theme.dim)].into()
    });
    if let Some((header, _)) = picking.and_then(|cursor| trial.columns.get(cursor.at)) {
        draw_choices(model, canvas, area, trial, header);
    }
}

fn draw_choices(model: &Model, canvas: &mut Canvas<'_>, area: Rect, trial: &Trial, header: &str) {
    const TITLES: &[Column] = &[text("", 16, 22, 0), text("", 10, 30, 0)];
    let choices = choices(model);
    let fields = args(model).map(|args| args.kind.columns()).unwrap_or_default();
    let size = (56, u16::try_from(choices.len() + 3).unwrap_or(u16::MAX));
    // The tabs are drawn over the first line.
    let below = Rect { y: area.y + 1, height: area.height.saturating_sub(1), ..area };
    let inner = boxed(canvas, below, size, &format!("Import “{header}” as"));
    Table::new("Type to search", TITLES, true).rows(
        canvas,
        inner,
        &choices,
        Some(model.cursor(View::Import)),
        |_, choice| {
            let taken = trial.columns.iter().find(|(other, it)| it == choice && other != header);
            let note = match (choice, taken) {
                (ColumnUse::Field(_), Some((other, _))) => format!("now from {other}"),
                (ColumnUse::Field(name), None)
                    if fields.iter().any(|it| it.name == *name && it.required) =>
                {
                    "required".to_owned()
                }
                (ColumnUse::Label, _) => "kept for filters".to_owned(),
                _ => String::new(),
            };
            vec![Cell::from(use_name(*choice)), Cell::new(note, model.theme.dim)].into()
        },
    );
}

/// Draws one row for each fault, or else the first rows of the file.
fn draw_rows(model: &Model, canvas: &mut Canvas<'_>, area: Rect, trial: &Trial) {
    let (theme, cursor) = (&model.theme, model.cursor(View::Import));
    let (lines, height): (Vec<(u64, Option<&Fault>)>, _) = match &trial.verdict {
        Verdict::Faulty(faults, _) => {
            (faults.iter().map(|it| (it.line, Some(it))).collect(), FAULT_LINES)
        }
        Verdict::Missing(_) | Verdict::Valid(_) => {
            (trial.rows.keys().map(|line| (*line, None)).collect(), 0)
        }
    };
    let selected = lines.get(cursor.at).and_then(|(_, fault)| *fault);
    let imported = trial.columns.iter().enumerate().filter(|(_, (_, it))| *it != ColumnUse::Skip);
    let shown: Vec<(usize, &str)> =
        imported.map(|(at, (header, _))| (at, header.as_str())).collect();
    // A narrow terminal keeps the column of the selected fault.
    let priority = |at: usize| u8::from(selected.and_then(|fault| fault.column) != Some(at));
    let columns = shown.iter().map(|(at, header)| text(header, 10, 30, priority(*at)));
    let columns: Vec<_> = [figure("line", 5, 0)].into_iter().chain(columns).collect();

    // The fault is explained right below the rows, after the title, the header and a blank line.
    let needed = u16::try_from(lines.len() + 3).unwrap_or(u16::MAX);
    let list = Constraint::Length(needed.min(area.height.saturating_sub(height)));
    let [list, below] = Layout::vertical([list, Constraint::Length(height)]).areas(area);
    Table::new("", &columns, true).rows(canvas, list, &lines, Some(cursor), |_, (line, fault)| {
        let cell = |(at, _): &(usize, &str)| {
            let text =
                trial.rows.get(line).and_then(|cells| cells.get(*at)).map_or("", String::as_str);
            match fault {
                Some(fault) if fault.column == Some(*at) => {
                    Cell::new(format!("✗ {text}"), theme.bad.add_modifier(Modifier::UNDERLINED))
                }
                _ => Cell::from(text),
            }
        };
        let number = Cell::new(line.to_string(), theme.dim);
        [number].into_iter().chain(shown.iter().map(cell)).collect::<Vec<_>>().into()
    });
    if let Some(fault) = selected {
        let header = fault.column.and_then(|at| trial.columns.get(at));
        let header = header.map(|(header, _)| format!(", {header}")).unwrap_or_default();
        let text = (format!("Line {}{header}: {}", fault.line, fault.message), theme.warn);
        let below = padded(below, 1);
        canvas.lines(below, &folded([text], below.width.into()));
    }
}

fn draw_preview(model: &Model, canvas: &mut Canvas<'_>, area: Rect, trial: &Trial) {
    let theme = &model.theme;
    let inner = padded(canvas.titled(area, "", "", true), 2);
    let Verdict::Valid(valid) = &trial.verdict else {
        return canvas.centered(
            inner,
            "There is no preview until the errors are corrected",
            theme.text,
            "Press enter to see them.",
        );
    };
    if let Some(progress) = &model.import.progress {
        return draw_progress(model, canvas, inner, valid, progress);
    }
    let mut lines = vec![(format!("Import {}", objects(valid)), theme.title)];
    lines.extend(valid.notes.sync_summary().map(|summary| (summary, theme.accent)));
    match &valid.preview {
        None => {
            lines.push((TOO_LARGE.to_owned(), theme.warn));
            lines.extend(summary::warnings(theme, &valid.notes.warnings));
        }
        Some(PreviewReply { rejected: Some((_, rejection)), .. }) => {
            lines.push((format!("✗ {}", rejection.message), theme.bad));
            let has_emails = trial.columns.iter().any(|(_, it)| *it == ColumnUse::Field("email"));
            if has_emails && rejection.code == RejectionCode::DelegationExceedsOwn.as_str() {
                lines.push((WITHOUT_EMAILS.to_owned(), theme.warn));
            }
        }
        Some(preview) => {
            lines.push((describe_changes(preview), theme.text));
            lines.extend(summary::headline(theme, &preview.impact));
            lines.extend(summary::warnings(theme, &preview.warnings));
            if !preview.impact.is_none() {
                lines.extend(pending::section(
                    theme,
                    "Access".to_owned(),
                    summary::details(theme, &preview.impact, false),
                ));
            }
        }
    }
    let mut notes = valid.notes.clone();
    notes.hints.clear();
    let notes = notes.lines(valid.args.kind.noun());
    let notes = notes.iter().map(|line| (capitalised(line.trim_start()), theme.text)).collect();
    lines.extend(pending::section(theme, "File".to_owned(), notes));
    canvas.paged(inner, &folded(lines, inner.width.into()), model.cursor(View::Import).scroll);
}

/// Counts the changed objects by kind, as in `Creates 30 stores, creates 90 tills`.
fn describe_changes(preview: &PreviewReply) -> String {
    if preview.changes_total > preview.changes.len() as u64 {
        return format!("Makes {}", counted(preview.changes_total, "change"));
    }
    let mut counts: BTreeMap<_, u64> = BTreeMap::new();
    let mut seen = BTreeSet::new();
    for change in &preview.changes {
        // A new user who then joins a group is counted once.
        let Some(id) = change.id().filter(|id| seen.insert(id.clone())) else { continue };
        let subject = id.clone().subject();
        let verb = match change.before {
            _ if subject != id => "updates the details of",
            Some(_) => "edits",
            None => "creates",
        };
        *counts.entry((verb, subject.kind())).or_default() += 1;
    }
    let parts = counts.iter().map(|((verb, noun), count)| {
        format!("{verb} {}", counted(*count, &noun.replace('-', " ")))
    });
    let text = parts.collect::<Vec<_>>().join(", ");
    if text.is_empty() { "Changes nothing".to_owned() } else { capitalised(&text) }
}

fn draw_progress(
    model: &Model,
    canvas: &mut Canvas<'_>,
    area: Rect,
    valid: &Valid,
    progress: &Progress,
) {
    let theme = &model.theme;
    let (title, style) = match &progress.ended {
        None => (format!("◌ Importing {}…", objects(valid)), theme.accent),
        Some(Ok(())) => (format!("✓ Imported {}", objects(valid)), theme.good),
        Some(Err(why)) => (format!("✗ The import stopped: {why}"), theme.bad),
    };
    let [_, bar, text] =
        Layout::vertical([Constraint::Length(1), Constraint::Length(2), Constraint::Min(0)])
            .areas(area);
    chart::bar(
        canvas,
        (bar.x, bar.y),
        bar.width.min(60),
        (progress.batches as u64, valid.batches as u64),
        style,
    );
    let mut lines = vec![
        (title, style),
        (format!("Batch {} of {}", progress.batches, valid.batches), theme.dim),
    ];
    if progress.ended.is_some() {
        lines.push(("Press esc to go back.".to_owned(), theme.dim));
    }
    canvas.lines(text, &folded(lines, text.width.into()));
}
