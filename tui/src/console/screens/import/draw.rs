//! Draws the steps of the import wizard.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_admin::import::ColumnUse;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_rpc::api::PreviewReply;
use ratatui::style::Modifier;

use super::{
    COLUMNS, ImportState, Progress, ROWS, TRIAL, args, choices, describe_objects, is_checking,
    is_rejected, trial,
};
use crate::cli::import::trial::{Fault, Trial, Valid, Verdict};
use crate::console::mouse::Target;
use crate::console::screens::pending;
use crate::console::screens::prelude::*;
use crate::console::screens::records::styled::padded;
use crate::console::stage::summary;
use crate::console::theme::Theme;
use crate::console::widgets::dialog::boxed;
use crate::console::widgets::{chart, tabs};
use crate::sentence::capitalised;

pub(super) const TOO_LARGE: &str = "▲ The file is too large for a preview, so it may remove access";
const WITHOUT_EMAILS: &str = "▲ To hire into a group whose rights you lack, do not set email \
    addresses: under Columns, import them as User ID.";

/// The number of distinct values that are shown for a column.
const SAMPLES: usize = 4;
/// The lines below the rows, for the selected fault.
const FAULT_LINES: u16 = 3;
const CHOICES_WIDTH: u16 = 56;
const PROGRESS_BAR_WIDTH_MAX: u16 = 60;

pub(super) fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    if let Some(error) = model.requests.error(TRIAL) {
        return draw_error(&model.theme, canvas, area, error);
    }
    let Some(trial) = trial(model) else {
        return canvas.centered(area, "Reading the file…", model.theme.dim, "");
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
    canvas.lines(padded(foot, 1), &[status_line(model, trial)]);
}

fn draw_error(theme: &Theme, canvas: &mut Canvas<'_>, area: Rect, error: &CallError) {
    let inner = padded(canvas.titled(area, "The file cannot be imported", "", true), 2);
    let hint = "Press e to change the file or how it is read, or R to read it again.";
    let lines = [
        (format!("✗ {error}"), theme.bad),
        (String::new(), theme.text),
        (hint.to_owned(), theme.dim),
    ];
    canvas.lines(inner, &folded(lines, inner.width.into()));
}

/// What the dry run has found, and what to do next.
fn status_line(model: &Model, trial: &Trial) -> TextLine {
    let theme = &model.theme;
    if model.import.progress.is_some() {
        return (String::new(), theme.dim);
    }
    if is_checking(model) {
        return ("◌ Checking the file…".to_owned(), theme.dim);
    }

    let rows = counted(trial.row_count as u64, "row");
    match (&trial.verdict, pane(model)) {
        (Verdict::Missing(fields), _) => {
            let names = fields.iter().map(|field| use_name(ColumnUse::Field(field)));
            let names = Vec::from_iter(names).join(" and ");
            (format!("✗ Choose a column for {names}: select it, and press enter"), theme.bad)
        }
        (Verdict::Faulty(_, count), pane) => {
            let next =
                if pane == ROWS { "correct the file, then press R" } else { "see them under Rows" };
            (format!("✗ {} in {rows}: {next}", counted(*count as u64, "error")), theme.bad)
        }
        (Verdict::Valid(_), COLUMNS | ROWS) => {
            (format!("✓ No errors in {rows}: press → to continue"), theme.good)
        }
        (Verdict::Valid(valid), _) if is_rejected(valid) => {
            ("✗ Correct or remove the refused rows, then press R".to_owned(), theme.bad)
        }
        (Verdict::Valid(valid), _) => {
            (format!("Press enter to import {}", describe_objects(valid)), theme.accent)
        }
    }
}

pub(super) fn use_name(column_use: ColumnUse) -> String {
    match column_use {
        ColumnUse::Skip => "Not imported".to_owned(),
        ColumnUse::Label => "Label".to_owned(),
        ColumnUse::Creating("name") => "Name and code".to_owned(),
        ColumnUse::Creating(field) => format!("{} (create new)", capitalised(field)),
        ColumnUse::Field("accessibleEntities") => "Store or place".to_owned(),
        ColumnUse::Field("groupName") => "User group".to_owned(),
        ColumnUse::Field("id") => "User ID".to_owned(),
        ColumnUse::Field("externalId") => "External ID".to_owned(),
        ColumnUse::Field("userRole") => "Designation".to_owned(),
        ColumnUse::Field(field) if field.starts_with("hours.") => {
            format!("{} hours", capitalised(field.trim_start_matches("hours.")))
        }
        ColumnUse::Field(field) => capitalised(&split_into_words(field)),
    }
}

/// Turns a field name into lowercase words. The fields of users are in camel case, and the others
/// in snake case.
fn split_into_words(field: &str) -> String {
    let mut words = String::new();
    for letter in field.chars() {
        if letter == '_' {
            words.push(' ');
        } else if letter.is_uppercase() {
            words.push(' ');
            words.extend(letter.to_lowercase());
        } else {
            words.push(letter);
        }
    }
    words
}

fn draw_columns(model: &Model, canvas: &mut Canvas<'_>, area: Rect, trial: &Trial) {
    const TITLES: &[Column] =
        &[text("column", 12, 28, 0), text("imported as", 16, 22, 0), text("values", 16, 90, 0)];
    let theme = &model.theme;
    let picking = model.import.picking;
    let cursor = picking.unwrap_or(model.cursor(View::Import));

    let table = Table::new("", TITLES, picking.is_none());
    table.rows(canvas, area, &trial.columns, Some(cursor), |column, (header, column_use)| {
        let imported_as = use_cell(theme, *column_use, has_faults(trial, column));
        let samples = Cell::new(sample_values(trial, column).join(" · "), theme.dim);
        vec![Cell::from(header.as_str()), imported_as, samples].into()
    });

    if let Some((header, _)) = picking.and_then(|cursor| trial.columns.get(cursor.at)) {
        draw_choices(model, canvas, area, trial, header);
    }
}

fn use_cell(theme: &Theme, column_use: ColumnUse, has_faults: bool) -> Cell {
    let (sign, style) = match column_use {
        _ if has_faults => ("✗", theme.bad),
        ColumnUse::Skip => ("·", theme.dim),
        ColumnUse::Field(_) | ColumnUse::Creating(_) | ColumnUse::Label => ("✓", theme.good),
    };
    Cell::new(format!("{sign} {}", use_name(column_use)), style)
}

fn has_faults(trial: &Trial, column: usize) -> bool {
    let Verdict::Faulty(faults, _) = &trial.verdict else { return false };
    faults.iter().any(|fault| fault.column == Some(column))
}

/// The first distinct values of a column that are not blank.
fn sample_values(trial: &Trial, column: usize) -> Vec<&str> {
    let mut samples = Vec::new();
    for value in trial.rows.values().filter_map(|cells| cells.get(column)) {
        if samples.len() < SAMPLES && !value.is_empty() && !samples.contains(&value.as_str()) {
            samples.push(value.as_str());
        }
    }
    samples
}

fn draw_choices(model: &Model, canvas: &mut Canvas<'_>, area: Rect, trial: &Trial, header: &str) {
    const TITLES: &[Column] = &[text("", 16, 22, 0), text("", 10, 30, 0)];
    let choices = choices(model);

    // The box adds two borders and the table's title.
    let height = u16::try_from(choices.len() + 3).unwrap_or(u16::MAX);
    // The tabs are drawn over the first line.
    let below = Rect { y: area.y + 1, height: area.height.saturating_sub(1), ..area };
    let inner = boxed(canvas, below, (CHOICES_WIDTH, height), &format!("Import “{header}” as"));

    let table = Table::new("Type to search", TITLES, true);
    table.rows(canvas, inner, &choices, Some(model.cursor(View::Import)), |_, choice| {
        let note = choice_note(model, trial, header, *choice);
        vec![Cell::from(use_name(*choice)), Cell::new(note, model.theme.dim)].into()
    });
}

/// The remark beside a choice for the column with this header.
fn choice_note(model: &Model, trial: &Trial, header: &str, choice: ColumnUse) -> String {
    let mut other_columns = trial.columns.iter().filter(|(other, _)| other != header);
    let current_source = other_columns.find(|(_, column_use)| column_use.field() == choice.field());

    match (choice, current_source) {
        (ColumnUse::Field(_), Some((other, _))) => format!("now from {other}"),
        (ColumnUse::Field(name), None) if is_required(model, name) => "required".to_owned(),
        (ColumnUse::Creating("name"), _) => "makes the code from the name".to_owned(),
        (ColumnUse::Creating(field), _) => format!("creates the missing {field}s"),
        (ColumnUse::Label, _) => "kept for filters".to_owned(),
        _ => String::new(),
    }
}

fn is_required(model: &Model, name: &str) -> bool {
    let fields = args(model).map(|args| args.kind.columns()).unwrap_or_default();
    fields.iter().any(|field| field.name == name && field.required)
}

/// Draws one row for each fault, or else the first rows of the file.
fn draw_rows(model: &Model, canvas: &mut Canvas<'_>, area: Rect, trial: &Trial) {
    let theme = &model.theme;
    let cursor = model.cursor(View::Import);
    let lines = listed_lines(trial);
    let selected_fault = lines.get(cursor.at).and_then(|(_, fault)| *fault);

    // A narrow terminal keeps the column of the selected fault.
    let faulty_column = selected_fault.and_then(|fault| fault.column);
    let imported = imported_columns(trial);
    let mut columns = vec![figure("line", 5, 0)];
    for (column, header) in &imported {
        let priority = u8::from(faulty_column != Some(*column));
        columns.push(text(header, 10, 30, priority));
    }

    // The fault is explained right below the rows, after the title, the header and a blank line.
    let fault_height = if matches!(trial.verdict, Verdict::Faulty(..)) { FAULT_LINES } else { 0 };
    let needed = u16::try_from(lines.len() + 3).unwrap_or(u16::MAX);
    let list_height = needed.min(area.height.saturating_sub(fault_height));
    let [list, below] =
        Layout::vertical([list_height, fault_height].map(Constraint::Length)).areas(area);

    Table::new("", &columns, true).rows(canvas, list, &lines, Some(cursor), |_, (line, fault)| {
        let number = Cell::new(line.to_string(), theme.dim);
        let values =
            imported.iter().map(|(column, _)| value_cell(theme, trial, *line, *column, *fault));
        Vec::from_iter([number].into_iter().chain(values)).into()
    });
    if let Some(fault) = selected_fault {
        draw_fault(theme, canvas, padded(below, 1), trial, fault);
    }
}

/// The line numbers of the faults, each with its fault, or else those of the first rows.
fn listed_lines(trial: &Trial) -> Vec<(u64, Option<&Fault>)> {
    match &trial.verdict {
        Verdict::Faulty(faults, _) => {
            faults.iter().map(|fault| (fault.line, Some(fault))).collect()
        }
        Verdict::Missing(_) | Verdict::Valid(_) => {
            trial.rows.keys().map(|line| (*line, None)).collect()
        }
    }
}

/// The index and the header of each column that is not skipped.
fn imported_columns(trial: &Trial) -> Vec<(usize, &str)> {
    let columns = trial.columns.iter().enumerate();
    let imported = columns.filter(|(_, (_, column_use))| *column_use != ColumnUse::Skip);
    imported.map(|(column, (header, _))| (column, header.as_str())).collect()
}

/// A value of the file, which is highlighted if it causes the fault.
fn value_cell(
    theme: &Theme,
    trial: &Trial,
    line: u64,
    column: usize,
    fault: Option<&Fault>,
) -> Cell {
    let value =
        trial.rows.get(&line).and_then(|cells| cells.get(column)).map_or("", String::as_str);
    if fault.is_some_and(|fault| fault.column == Some(column)) {
        Cell::new(format!("✗ {value}"), theme.bad.add_modifier(Modifier::UNDERLINED))
    } else {
        Cell::from(value)
    }
}

fn draw_fault(theme: &Theme, canvas: &mut Canvas<'_>, area: Rect, trial: &Trial, fault: &Fault) {
    let text = match fault.column.and_then(|column| trial.columns.get(column)) {
        Some((header, _)) => format!("Line {}, {header}: {}", fault.line, fault.message),
        None => format!("Line {}: {}", fault.line, fault.message),
    };
    canvas.lines(area, &folded([(text, theme.warn)], area.width.into()));
}

fn draw_preview(model: &Model, canvas: &mut Canvas<'_>, area: Rect, trial: &Trial) {
    let theme = &model.theme;
    let inner = padded(canvas.titled(area, "", "", true), 2);
    let Verdict::Valid(valid) = &trial.verdict else {
        let text = "There is no preview until the errors are corrected";
        return canvas.centered(inner, text, theme.text, "Press enter to see them.");
    };
    if let Some(progress) = &model.import.progress {
        return draw_progress(model, canvas, inner, valid, progress);
    }

    let mut lines = vec![(format!("Import {}", describe_objects(valid)), theme.title)];
    lines.extend(valid.notes.sync_summary().map(|summary| (summary, theme.accent)));
    add_outcome(&mut lines, theme, trial, valid);
    lines.extend(pending::section(theme, "File".to_owned(), file_notes(theme, valid)));

    canvas.paged(inner, &folded(lines, inner.width.into()), model.cursor(View::Import).scroll);
}

/// Adds the lines that say what the import would change, or why it would be rejected.
fn add_outcome(lines: &mut Vec<TextLine>, theme: &Theme, trial: &Trial, valid: &Valid) {
    match &valid.preview {
        None => {
            lines.push((TOO_LARGE.to_owned(), theme.warn));
            lines.extend(summary::warnings(theme, &valid.notes.warnings));
        }
        Some(PreviewReply { rejected: Some((_, rejection)), .. }) => {
            lines.push((format!("✗ {}", rejection.message), theme.bad));
            if imports_emails(trial)
                && rejection.code == RejectionCode::DelegationExceedsOwn.as_str()
            {
                lines.push((WITHOUT_EMAILS.to_owned(), theme.warn));
            }
        }
        Some(preview) => {
            lines.push((describe_changes(preview), theme.text));
            lines.extend(summary::headline(theme, preview));
            lines.extend(summary::warnings(theme, &preview.warnings));
            if !preview.impact.is_none() {
                let details = summary::details(theme, preview, false);
                lines.extend(pending::section(theme, "Access".to_owned(), details));
            }
        }
    }
}

fn imports_emails(trial: &Trial) -> bool {
    trial.columns.iter().any(|(_, column_use)| *column_use == ColumnUse::Field("email"))
}

/// The notes on how the file was read, without their hints.
fn file_notes(theme: &Theme, valid: &Valid) -> Vec<TextLine> {
    let mut notes = valid.notes.clone();
    notes.hints.clear();

    let lines = notes.lines(valid.args.kind.noun());
    lines.iter().map(|line| (capitalised(line.trim_start()), theme.text)).collect()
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
    let (title, style) = match &progress.state {
        ImportState::Running => (format!("◌ Importing {}…", describe_objects(valid)), theme.accent),
        ImportState::Done => (format!("✓ Imported {}", describe_objects(valid)), theme.good),
        ImportState::Stopped(why) => (format!("✗ The import stopped: {why}"), theme.bad),
    };

    let heights = [Constraint::Length(1), Constraint::Length(2), Constraint::Min(0)];
    let [_, bar, text] = Layout::vertical(heights).areas(area);
    let fraction = (progress.batches as u64, valid.batches as u64);
    chart::bar(canvas, (bar.x, bar.y), bar.width.min(PROGRESS_BAR_WIDTH_MAX), fraction, style);

    let mut lines = vec![
        (title, style),
        (format!("Batch {} of {}", progress.batches, valid.batches), theme.dim),
    ];
    if !progress.is_running() {
        lines.push(("Press esc to go back.".to_owned(), theme.dim));
    }
    canvas.lines(text, &folded(lines, text.width.into()));
}
