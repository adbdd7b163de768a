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

pub fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect, form: &Form) {
    let theme = &model.theme;
    let columns = usize::from(WIDTH.min(area.width)).saturating_sub(4);
    let problems = resolve::problems(model, form);
    let suggestions = suggest::suggestions(model, form);
    let status = folded(status(model, form, &problems, &suggestions), columns);
    let mut note = Vec::new();
    if !form.note.is_empty() {
        note = folded([(form.note.to_owned(), theme.dim), (String::new(), theme.dim)], columns);
    }

    // On a small screen the note is left out first, then suggestions, and then the fields scroll.
    let mut room = usize::from(area.height.saturating_sub(3));
    let mut take = |wanted: usize| {
        let rows = wanted.min(room);
        room -= rows;
        u16::try_from(rows).unwrap_or(u16::MAX)
    };
    let suggests = (0..form.lines.len()).any(|at| has_suggestions(&form.field(at).kind));
    let listed = if suggests { suggest::SHOWN } else { 0 };
    let mut field_rows = take(form.lines.len().min(3));
    let status_rows = take(status.len().max(STATUS_ROWS));
    let mut list_rows = take(listed.min(2));
    field_rows += take(form.lines.len().saturating_sub(3));
    list_rows += take(listed.saturating_sub(2));
    let note_rows = take(note.len());

    let rows = [note_rows, field_rows, 1, status_rows, list_rows];
    let inner = boxed(canvas, area, (WIDTH, rows.iter().sum::<u16>() + 2), &form.title);
    let [above, fields, rule, below, list] =
        Layout::vertical(rows.map(Constraint::Length)).areas(inner);
    canvas.lines(above, &note);
    draw_fields(model, canvas, fields, form, &problems);
    canvas.lines(rule, &[("─".repeat(usize::from(rule.width)), theme.frame)]);
    canvas.lines(below, &status);
    draw_suggestions(canvas, list, &suggestions, form.highlighted);
}

fn has_suggestions(kind: &Kind) -> bool {
    !matches!(kind, Kind::Text | Kind::Checked(_) | Kind::Day(_) | Kind::Labels)
}

/// The error of the last submission, or else a problem or the hint of the focused field.
fn status(
    model: &Model,
    form: &Form,
    problems: &[Option<String>],
    suggestions: &[Suggestion],
) -> Vec<TextLine> {
    let theme = &model.theme;
    if let Some(error) = &form.error {
        return vec![(format!("✗ {error}"), theme.bad)];
    }
    let field = form.field(form.focus);
    let is_unknown =
        matches!(field.kind, Kind::Record(_) | Kind::Place | Kind::File { must_exist: true })
            && !form.typed().is_empty()
            && suggest::is_complete(model, form);
    // While there are suggestions, the text is only incomplete.
    if suggestions.is_empty() {
        match problems.get(form.focus) {
            Some(Some(problem)) => return vec![(format!("▲ {problem}"), theme.warn)],
            _ if is_unknown => {
                return vec![(format!("▲ nothing matches `{}`", form.typed()), theme.warn)];
            }
            _ => {}
        }
    }
    let elsewhere = problems.iter().enumerate().filter(|(at, _)| *at != form.focus);
    let mut elsewhere = elsewhere.filter_map(|(at, problem)| Some((at, problem.as_ref()?)));
    match elsewhere.next() {
        Some((at, problem)) => vec![(format!("✗ {}: {problem}", form.field(at).label), theme.bad)],
        None => vec![(field.hint.to_owned(), theme.dim)],
    }
}

fn draw_fields(
    model: &Model,
    canvas: &mut Canvas<'_>,
    area: Rect,
    form: &Form,
    problems: &[Option<String>],
) {
    let theme = &model.theme;
    let labels: Vec<&str> = (0..form.lines.len()).map(|at| form.field(at).label).collect();
    let indent = (labels.iter().map(|label| width(label)).max().unwrap_or(0) + 4).min(area.width);
    let top = (form.focus + 1).saturating_sub(usize::from(area.height));
    let fields = labels.iter().zip(&form.inputs).zip(problems).enumerate().skip(top);
    for ((at, ((label, input), problem)), y) in fields.zip(area.top()..area.bottom()) {
        let is_focused = at == form.focus;
        let (sign, style) = match (is_focused, problem) {
            (true, _) => ("▸", theme.accent),
            (false, Some(_)) => ("✗", theme.bad),
            (false, None) => (" ", theme.dim),
        };
        let row = Rect { y, height: 1, ..area };
        canvas.text((area.x, y), indent, &format!("{sign} {label}"), style);
        canvas.target(row, Target::Field(at));
        let room = Rect { x: area.x + indent, width: area.width - indent, ..row };
        if input.value().is_empty() && !is_focused {
            let placeholder =
                if form.field(at).is_extra { "· optional: tab to reach it" } else { "·" };
            canvas.text((room.x, y), room.width, placeholder, theme.dim);
        }
        let style = if is_focused && input.selected { theme.cursor } else { theme.text };
        typed(canvas, room, input, style, is_focused);
        if let Some(meaning) = resolve::meaning(model, form, at) {
            let used = width(input.value()).saturating_add(2).min(room.width);
            canvas.text((room.x + used, y), room.width - used, &format!("→ {meaning}"), theme.good);
        }
    }
}

fn draw_suggestions(
    canvas: &mut Canvas<'_>,
    area: Rect,
    suggestions: &[Suggestion],
    highlighted: Option<usize>,
) {
    let theme = canvas.theme;
    let widest = suggestions.iter().map(|one| width(&one.value)).max().unwrap_or(0);
    let indent = widest.saturating_add(4).min(area.width);
    let top = highlighted.map_or(0, |at| (at + 1).saturating_sub(usize::from(area.height)));
    for ((at, one), y) in suggestions.iter().enumerate().skip(top).zip(area.top()..area.bottom()) {
        let row = Rect { y, height: 1, ..area };
        canvas.text((area.x + 2, y), indent.saturating_sub(2), &one.value, theme.text);
        canvas.text((area.x + indent, y), area.width - indent, &one.note, theme.dim);
        if highlighted == Some(at) {
            canvas.select(row, true);
        }
        canvas.target(row, Target::Suggestion(at));
    }
}
