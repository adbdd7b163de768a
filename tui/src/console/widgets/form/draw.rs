//! Draws a form: its note and fields, and below them the hint, the error and the suggestions.

use ratatui::layout::{Constraint, Layout, Rect};

use super::field::Kind;
use super::suggest::{self, Suggestion};
use super::{Form, resolve};
use crate::console::model::Model;
use crate::console::mouse::Target;
use crate::console::widgets::canvas::{Canvas, TextLine, folded, width};
use crate::console::widgets::dialog::{boxed, typed};

const WIDTH: u16 = 76;
/// The rows that are kept for the hint, so that the dialog keeps its size while typing.
const STATUS_ROWS: usize = 2;
/// The fields that get a row before anything else does.
const FIELD_ROWS_MIN: usize = 3;
/// The suggestions that get a row before the remaining fields do.
const SUGGESTION_ROWS_MIN: usize = 2;

pub fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect, form: &Form) {
    let theme = &model.theme;
    let columns = usize::from(WIDTH.min(area.width)).saturating_sub(4);
    let problems = resolve::problems(model, form);
    let suggestions = suggest::suggestions(model, form);
    let status = folded([status_line(model, form, &problems, &suggestions)], columns);
    let note = if form.note.is_empty() {
        Vec::new()
    } else {
        folded([(form.note.to_owned(), theme.dim), (String::new(), theme.dim)], columns)
    };

    let heights = allot_rows(form, area.height, note.len(), status.len());
    let inner = boxed(canvas, area, (WIDTH, heights.iter().sum::<u16>() + 2), &form.title);
    let [note_area, fields_area, rule_area, status_area, suggestions_area] =
        Layout::vertical(heights.map(Constraint::Length)).areas(inner);

    canvas.lines(note_area, &note);
    draw_fields(model, canvas, fields_area, form, &problems);
    canvas.lines(rule_area, &[("─".repeat(usize::from(rule_area.width)), theme.frame)]);
    canvas.lines(status_area, &status);
    draw_suggestions(canvas, suggestions_area, &suggestions, form.highlighted);
}

/// The heights of the note, the fields, the rule, the status and the suggestions. On a small screen
/// the note is left out first, then suggestions, and then the fields scroll.
fn allot_rows(form: &Form, height: u16, note_lines: usize, status_lines: usize) -> [u16; 5] {
    let fields = form.lines.len();
    let can_suggest = (0..fields).any(|at| has_suggestions(&form.field(at).kind));
    let suggestions = if can_suggest { suggest::SHOWN } else { 0 };

    // The frame and the rule take three rows.
    let mut room = usize::from(height.saturating_sub(3));
    let mut take = |wanted: usize| {
        let rows = wanted.min(room);
        room -= rows;
        u16::try_from(rows).unwrap_or(u16::MAX)
    };

    let mut field_rows = take(fields.min(FIELD_ROWS_MIN));
    let status_rows = take(status_lines.max(STATUS_ROWS));
    let mut suggestion_rows = take(suggestions.min(SUGGESTION_ROWS_MIN));
    field_rows += take(fields.saturating_sub(FIELD_ROWS_MIN));
    suggestion_rows += take(suggestions.saturating_sub(SUGGESTION_ROWS_MIN));
    let note_rows = take(note_lines);

    [note_rows, field_rows, 1, status_rows, suggestion_rows]
}

fn has_suggestions(kind: &Kind) -> bool {
    !matches!(kind, Kind::Text | Kind::Checked(_) | Kind::Day(_) | Kind::Labels)
}

/// The error of the last submission, or else a problem or the hint of the focused field.
fn status_line(
    model: &Model,
    form: &Form,
    problems: &[Option<String>],
    suggestions: &[Suggestion],
) -> TextLine {
    let theme = &model.theme;
    if let Some(error) = &form.error {
        return (format!("✗ {error}"), theme.bad);
    }

    // While there are suggestions, the text is only incomplete.
    if suggestions.is_empty() {
        if let Some(Some(problem)) = problems.get(form.focus) {
            return (format!("▲ {problem}"), theme.warn);
        }
        if expects_match(model, form) {
            return (format!("▲ nothing matches `{}`", form.typed()), theme.warn);
        }
    }

    let mut other_fields = problems.iter().enumerate().filter(|(at, _)| *at != form.focus);
    match other_fields.find_map(|(at, problem)| Some((at, problem.as_ref()?))) {
        Some((at, problem)) => (format!("✗ {}: {problem}", form.field(at).label), theme.bad),
        None => (form.field(form.focus).hint.to_owned(), theme.dim),
    }
}

/// Whether the typed value must name something that exists, and the search for it has finished.
fn expects_match(model: &Model, form: &Form) -> bool {
    let kind = form.field(form.focus).kind;
    matches!(kind, Kind::Record(_) | Kind::Place | Kind::File { must_exist: true })
        && !form.typed().is_empty()
        && suggest::is_loaded(model, form)
}

fn draw_fields(
    model: &Model,
    canvas: &mut Canvas<'_>,
    area: Rect,
    form: &Form,
    problems: &[Option<String>],
) {
    let theme = &model.theme;
    let widest_label = form.lines.iter().map(|(field, _)| width(field.label)).max().unwrap_or(0);
    let indent = (widest_label + 4).min(area.width);
    let top = (form.focus + 1).saturating_sub(usize::from(area.height));

    for ((at, problem), y) in problems.iter().enumerate().skip(top).zip(area.top()..area.bottom()) {
        let (sign, style) = match (at == form.focus, problem) {
            (true, _) => ("▸", theme.accent),
            (false, Some(_)) => ("✗", theme.bad),
            (false, None) => (" ", theme.dim),
        };
        let row = Rect { y, height: 1, ..area };
        canvas.text((area.x, y), indent, &format!("{sign} {}", form.field(at).label), style);
        canvas.target(row, Target::Field(at));

        let input_area = Rect { x: area.x + indent, width: area.width - indent, ..row };
        draw_input(model, canvas, input_area, form, at);
    }
}

/// Draws the text of a field or its placeholder, followed by how the text is understood.
fn draw_input(model: &Model, canvas: &mut Canvas<'_>, area: Rect, form: &Form, at: usize) {
    let Some(input) = form.inputs.get(at) else { return };
    let theme = &model.theme;
    let is_focused = at == form.focus;

    if input.value().is_empty() && !is_focused {
        let placeholder =
            if form.field(at).is_extra { "· optional: tab to reach it" } else { "·" };
        canvas.text((area.x, area.y), area.width, placeholder, theme.dim);
    }
    let style = if is_focused && input.selected { theme.cursor } else { theme.text };
    typed(canvas, area, input, style, is_focused);

    if let Some(meaning) = resolve::meaning(model, form, at) {
        let used = width(input.value()).saturating_add(2).min(area.width);
        canvas.text(
            (area.x + used, area.y),
            area.width - used,
            &format!("→ {meaning}"),
            theme.good,
        );
    }
}

fn draw_suggestions(
    canvas: &mut Canvas<'_>,
    area: Rect,
    suggestions: &[Suggestion],
    highlighted: Option<usize>,
) {
    let theme = canvas.theme;
    let widest = suggestions.iter().map(|suggestion| width(&suggestion.value)).max().unwrap_or(0);
    let indent = widest.saturating_add(4).min(area.width);
    let top = highlighted.map_or(0, |at| (at + 1).saturating_sub(usize::from(area.height)));

    for ((at, suggestion), y) in
        suggestions.iter().enumerate().skip(top).zip(area.top()..area.bottom())
    {
        let row = Rect { y, height: 1, ..area };
        canvas.text((area.x + 2, y), indent.saturating_sub(2), &suggestion.value, theme.text);
        canvas.text((area.x + indent, y), area.width - indent, &suggestion.note, theme.dim);
        if highlighted == Some(at) {
            canvas.select(row, true);
        }
        canvas.target(row, Target::Suggestion(at));
    }
}
