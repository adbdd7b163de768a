//! A card: titled sections of labelled values, laid out in as many columns as fit.

use ratatui::layout::Rect;
use ratatui::style::Style;

use super::styled::{self, Spans};
use crate::console::model::Model;
use crate::console::names;
use crate::console::theme::Theme;
use crate::console::widgets::canvas::{Canvas, TextLine, width, wrap};

/// The columns between two columns of a card.
const GAP: u16 = 3;
/// The width of labels, unless a section has longer ones.
const LABEL_WIDTH: u16 = 12;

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
        let columns = self.columns(area.width, count, usize::MAX);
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
        let columns = self.columns(area.width, count, usize::from(area.height));
        draw_columns(canvas, area, count, &columns, 0);
        if columns.len() > usize::from(count) {
            let wide = column_width(area.width, count);
            let last = Rect { x: area.x + (count - 1) * (wide + GAP), width: wide, ..area };
            draw_more(canvas, last, "… → for more");
        }
    }

    /// Distributes the sections evenly. There are more than `count` columns only if the card does
    /// not fit in `height` lines.
    fn columns(&self, total_width: u16, count: u16, height: usize) -> Vec<Vec<Spans>> {
        let wide = column_width(total_width, count);
        let shown = self.sections.iter().filter(|section| !section.rows.is_empty());
        let sections: Vec<Vec<Spans>> = shown.map(|section| self.lines(section, wide)).collect();
        let total: usize = sections.iter().map(|lines| lines.len() + 1).sum();
        // Short sections stay in one piece.
        let longest = sections.iter().map(Vec::len).max().unwrap_or(0).min(20);
        let mut lines = total.div_ceil(usize::from(count)).max(longest);
        loop {
            let columns = pack(&sections, lines.min(height).max(1));
            if columns.len() <= usize::from(count) || lines >= height {
                return columns;
            }
            lines += 1;
        }
    }

    fn lines(&self, section: &Section, wide: u16) -> Vec<Spans> {
        let widest = section.rows.iter().map(|(label, _)| width(label)).max().unwrap_or(0);
        let indent = widest.max(LABEL_WIDTH).min(wide * 3 / 5) + 2;
        let mut lines = vec![vec![(section.title.clone(), self.theme.accent)]];
        for (label, value) in &section.rows {
            let indent = if label.is_empty() { 0 } else { indent };
            let mut lead = label.as_str();
            if width(label) + 2 > indent && indent > 0 {
                lines.push(vec![(label.clone(), self.theme.dim)]);
                lead = "";
            }
            let values = match value.as_slice() {
                [(text, style)] => wrap(text, usize::from(wide.saturating_sub(indent)).max(1))
                    .into_iter()
                    .map(|line| vec![(line, *style)])
                    .collect(),
                _ => vec![value.clone()],
            };
            for value in values {
                let padding = " ".repeat(usize::from(indent.saturating_sub(width(lead))));
                lines.push([vec![(format!("{lead}{padding}"), self.theme.dim)], value].concat());
                lead = "";
            }
        }
        lines
    }
}

fn column_width(total_width: u16, count: u16) -> u16 {
    (total_width + GAP).checked_div(count).unwrap_or(0).saturating_sub(GAP)
}

/// Fills columns of `height` lines. A section starts a new column if that keeps it in one piece.
fn pack(sections: &[Vec<Spans>], height: usize) -> Vec<Vec<Spans>> {
    let (mut columns, mut column) = (Vec::new(), Vec::new());
    for section in sections {
        if !column.is_empty() {
            let room = height.saturating_sub(column.len() + 1);
            if room < section.len() && (section.len() <= height || room < 3) {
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
    let wide = column_width(area.width, count);
    for (at, column) in (0..count).zip(columns) {
        for (y, line) in (area.top()..area.bottom()).zip(column.iter().skip(top)) {
            styled::draw(canvas, Rect::new(area.x + at * (wide + GAP), y, wide, 1), line);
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
