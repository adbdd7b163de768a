//! A card: titled sections of labelled values, laid out in as many columns as fit.

use ratatui::layout::Rect;
use ratatui::style::Style;

use super::styled::{self, Spans};
use crate::console::model::Model;
use crate::console::names;
use crate::console::theme::Theme;
use crate::console::widgets::canvas::{Canvas, TextLine, width, wrap};

/// The space between two columns of a card.
const GAP: u16 = 3;
/// The width of labels, unless a section has longer ones.
const LABEL_WIDTH: u16 = 12;
/// The space between a label and its value.
const LABEL_GAP: u16 = 2;
/// Sections of up to this many lines are split only if the card is too short for them.
const UNSPLIT_SECTION_LINES: usize = 20;
/// The fewest lines of a long section that may start at the bottom of a column.
const SECTION_START_LINES_MIN: usize = 3;

pub struct Card<'a> {
    model: &'a Model,
    theme: &'a Theme,
    sections: Vec<Section>,
    /// The values that refer to objects, before their names were put in.
    pub prose: Vec<TextLine>,
}

struct Section {
    title: String,
    rows: Vec<(String, Spans)>,
}

impl<'a> Card<'a> {
    pub fn new(model: &'a Model) -> Self {
        Self { model, theme: &model.theme, sections: Vec::new(), prose: Vec::new() }
    }

    /// Starts a section, unless the current one has this title. Sections without rows are hidden.
    pub fn section(&mut self, title: &str) {
        if self.sections.last().is_none_or(|last| last.title != title) {
            self.sections.push(Section { title: title.to_owned(), rows: Vec::new() });
        }
    }

    /// Adds a row, unless its value is empty. A row without a label has the full width.
    pub fn fact(&mut self, label: &str, value: impl ToString) {
        self.styled(label, value, self.theme.text);
    }

    /// Adds a row whose value refers to objects as `type:id`.
    pub fn named(&mut self, label: &str, value: String, style: Style) {
        self.styled(label, names::in_text(self.model, &value), style);
        self.prose.push((value, style));
    }

    pub fn optional(&mut self, label: &str, value: Option<impl ToString>) {
        if let Some(value) = value {
            self.fact(label, value);
        }
    }

    pub fn styled(&mut self, label: &str, value: impl ToString, style: Style) {
        let value = value.to_string();
        if !value.is_empty() {
            self.spans(label, vec![(value, style)]);
        }
    }

    /// Adds a row whose value is cut, not wrapped, if it has several pieces.
    pub fn spans(&mut self, label: &str, value: Spans) {
        if let Some(section) = self.sections.last_mut() {
            section.rows.push((label.to_owned(), value));
        }
    }

    /// Draws the whole card in `count` columns, from its line `top` on.
    pub fn draw_scrolled(&self, canvas: &mut Canvas<'_>, area: Rect, count: u16, top: usize) {
        let columns = self.lay_out(area.width, count, usize::MAX);
        let lines = columns.iter().map(Vec::len).max().unwrap_or(0);
        canvas.scroll_end = lines.saturating_sub(usize::from(area.height));
        let top = top.min(canvas.scroll_end);

        draw_columns(canvas, area, count, &columns, top);
        if top < canvas.scroll_end {
            draw_more(canvas, area, "… ↓ for more");
        }
    }

    /// Draws as much of the card as fits in `count` columns.
    pub fn draw_summary(&self, canvas: &mut Canvas<'_>, area: Rect, count: u16) {
        let columns = self.lay_out(area.width, count, usize::from(area.height));
        draw_columns(canvas, area, count, &columns, 0);
        if columns.len() > usize::from(count) {
            let column_width = width_per_column(area.width, count);
            let last = Rect {
                x: area.x + (count - 1) * (column_width + GAP),
                width: column_width,
                ..area
            };
            draw_more(canvas, last, "… → for more");
        }
    }

    /// Distributes the sections evenly. There are more than `count` columns only if the card does
    /// not fit in `height` lines.
    fn lay_out(&self, total_width: u16, count: u16, height: usize) -> Vec<Vec<Spans>> {
        let column_width = width_per_column(total_width, count);
        let shown = self.sections.iter().filter(|section| !section.rows.is_empty());
        let sections: Vec<Vec<Spans>> =
            shown.map(|section| self.section_lines(section, column_width)).collect();
        let total: usize = sections.iter().map(|lines| lines.len() + 1).sum();

        // Start with an even split, and lengthen the columns until the sections fit.
        let longest = sections.iter().map(Vec::len).max().unwrap_or(0).min(UNSPLIT_SECTION_LINES);
        let mut lines = total.div_ceil(usize::from(count)).max(longest);
        loop {
            let columns = pack(&sections, lines.min(height).max(1));
            if columns.len() <= usize::from(count) || lines >= height {
                return columns;
            }
            lines += 1;
        }
    }

    fn section_lines(&self, section: &Section, column_width: u16) -> Vec<Spans> {
        // Labels take at most three fifths of the column.
        let widest = section.rows.iter().map(|(label, _)| width(label)).max().unwrap_or(0);
        let indent = widest.max(LABEL_WIDTH).min(column_width * 3 / 5) + LABEL_GAP;

        let mut lines = vec![vec![(section.title.clone(), self.theme.accent)]];
        for (label, value) in &section.rows {
            let indent = if label.is_empty() { 0 } else { indent };

            // A label that does not fit before its value gets its own line.
            let mut prefix = label.as_str();
            if indent > 0 && width(label) + LABEL_GAP > indent {
                lines.push(vec![(label.clone(), self.theme.dim)]);
                prefix = "";
            }

            for value in wrap_value(value, column_width.saturating_sub(indent)) {
                let padding = " ".repeat(usize::from(indent.saturating_sub(width(prefix))));
                lines.push([vec![(format!("{prefix}{padding}"), self.theme.dim)], value].concat());
                prefix = "";
            }
        }
        lines
    }
}

/// Wraps a value that has one style. A value of several pieces stays on one line.
fn wrap_value(value: &[TextLine], room: u16) -> Vec<Spans> {
    let [(text, style)] = value else { return vec![value.to_vec()] };
    let lines = wrap(text, usize::from(room).max(1));
    lines.into_iter().map(|line| vec![(line, *style)]).collect()
}

fn width_per_column(total_width: u16, count: u16) -> u16 {
    (total_width + GAP).checked_div(count).unwrap_or(0).saturating_sub(GAP)
}

/// Fills columns of `height` lines. A section starts a new column if that keeps it in one piece.
fn pack(sections: &[Vec<Spans>], height: usize) -> Vec<Vec<Spans>> {
    let mut columns = Vec::new();
    let mut column = Vec::new();

    for section in sections {
        if !column.is_empty() {
            let room = height.saturating_sub(column.len() + 1);
            if room < section.len() && (section.len() <= height || room < SECTION_START_LINES_MIN) {
                columns.push(std::mem::take(&mut column));
            } else {
                column.push(Spans::new());
            }
        }

        for line in section {
            if column.len() == height {
                columns.push(std::mem::take(&mut column));
            }
            column.push(line.clone());
        }
    }

    columns.push(column);
    columns
}

fn draw_columns(
    canvas: &mut Canvas<'_>,
    area: Rect,
    count: u16,
    columns: &[Vec<Spans>],
    top: usize,
) {
    let column_width = width_per_column(area.width, count);
    for (at, column) in (0..count).zip(columns) {
        for (y, line) in (area.top()..area.bottom()).zip(column.iter().skip(top)) {
            styled::draw(
                canvas,
                Rect::new(area.x + at * (column_width + GAP), y, column_width, 1),
                line,
            );
        }
    }
}

/// Replaces the last line of an area with a hint.
fn draw_more(canvas: &mut Canvas<'_>, area: Rect, hint: &str) {
    if area.height > 0 {
        let line = format!("{hint:<width$}", width = usize::from(area.width));
        canvas.text((area.x, area.bottom() - 1), area.width, &line, canvas.theme.dim);
    }
}
