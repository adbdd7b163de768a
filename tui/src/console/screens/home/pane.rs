//! A pane of Home: a titled list of lines, each of which may lead to another screen.

use ratatui::style::Style;

use super::first_steps::Step;
use crate::console::mouse::Target;
use crate::console::screens::prelude::{Canvas, Rect, TextLine, View};
use crate::console::widgets::canvas::width;
use crate::console::widgets::chart::{Frame, bar};
use crate::console::widgets::table::first_shown;

/// The columns left of a line, for the cursor.
pub const GUTTER: u16 = 2;

/// A later part of a line is left out if it would be cut to fewer columns than this.
const FRAGMENT_MIN_COLUMNS: u16 = 14;

/// A pane that is wider than this has a wider gap before its figures.
const NARROW_COLUMNS: u16 = 60;

/// What Enter opens.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Link {
    /// A screen with a filter.
    Screen(View, String),
    Lint,
    Step(Step),
}

impl From<View> for Link {
    fn from(view: View) -> Self {
        Self::Screen(view, String::new())
    }
}

#[derive(Clone, Debug, Default)]
pub struct Line {
    /// A first column, which has the same width in all lines of the pane.
    pub label: TextLine,
    pub text: Vec<TextLine>,
    /// A value to draw as a bar in place of the text.
    pub bar: Option<(u64, Style)>,
    /// A last column, aligned to the right.
    pub figure: TextLine,
    /// Only lines with a link can be selected.
    pub link: Option<Link>,
}

impl Line {
    pub fn plain(text: impl Into<String>, style: Style) -> Self {
        Self { text: vec![(text.into(), style)], ..Self::default() }
    }

    pub fn text_width(&self) -> u16 {
        self.text.iter().fold(0, |sum, (text, _)| sum.saturating_add(width(text)))
    }
}

#[derive(Clone, Debug, Default)]
pub struct Pane {
    /// A pane without a title has no frame.
    pub title: &'static str,
    pub note: String,
    pub lines: Vec<Line>,
}

/// The widths of a pane's columns, with their gaps, and the value of its longest bar.
struct Columns {
    label: u16,
    figure: u16,
    bar_max: u64,
}

impl Pane {
    pub fn links(&self) -> impl Iterator<Item = &Link> {
        self.lines.iter().filter_map(|line| line.link.as_ref())
    }

    /// Draws the pane. `cursor` counts from the pane's first link, and may lie outside the pane.
    pub fn draw(&self, canvas: &mut Canvas<'_>, area: Rect, frame: Frame, cursor: isize) {
        let linked = self.linked_lines();
        let selected = usize::try_from(cursor).ok().and_then(|at| linked.get(at)).copied();
        let inner = if self.title.is_empty() {
            area
        } else {
            frame.draw(canvas, area, (self.title, &self.note), selected.is_some())
        };

        let top = first_shown(0, selected.unwrap_or(0), self.lines.len(), inner.height.into());
        let columns = self.columns(inner.width);
        let lines = self.lines.iter().enumerate().skip(top);
        for (y, (index, line)) in (inner.top()..inner.bottom()).zip(lines) {
            let row = Rect { y, height: 1, ..inner };
            draw_line(canvas, row, line, &columns);
            if let Some(at) = linked.iter().position(|linked| *linked == index) {
                canvas.target(row, Target::Open { rows: at as isize - cursor });
            }
            if selected == Some(index) {
                canvas.select(row, true);
            }
        }
    }

    /// The indices of the lines that have a link.
    fn linked_lines(&self) -> Vec<usize> {
        let lines = self.lines.iter().enumerate();
        lines.filter(|(_, line)| line.link.is_some()).map(|(index, _)| index).collect()
    }

    fn columns(&self, room: u16) -> Columns {
        let widest = |text: fn(&Line) -> &str, gap: u16| {
            let widest = self.lines.iter().map(|line| width(text(line))).max().unwrap_or(0);
            if widest == 0 { 0 } else { widest.saturating_add(gap) }
        };

        let bars = self.lines.iter().filter_map(|line| line.bar);
        let figure_gap = if room > NARROW_COLUMNS { 2 } else { 1 };
        Columns {
            label: widest(|line| &line.label.0, 2).min(room / 2),
            figure: widest(|line| &line.figure.0, figure_gap).min(room / 3),
            bar_max: bars.map(|(value, _)| value).max().unwrap_or(0),
        }
    }
}

fn draw_line(canvas: &mut Canvas<'_>, row: Rect, line: &Line, columns: &Columns) {
    let left = row.x + GUTTER;
    let right = row.right().saturating_sub(1);

    let (label, label_style) = &line.label;
    canvas.text((left, row.y), columns.label.saturating_sub(1), label, *label_style);

    let (figure, figure_style) = &line.figure;
    let figure_width = width(figure).min(columns.figure);
    canvas.text((right.saturating_sub(figure_width), row.y), figure_width, figure, *figure_style);

    // The bar or the text fills the space between the label and the figure.
    let mut x = if label.is_empty() { left } else { left + columns.label };
    let end = right.saturating_sub(columns.figure);
    if let Some((value, style)) = line.bar {
        bar(canvas, (x, row.y), end.saturating_sub(x), (value, columns.bar_max), style);
    }
    for (index, (text, style)) in line.text.iter().enumerate() {
        let room = end.saturating_sub(x);
        if index > 0 && room < width(text).min(FRAGMENT_MIN_COLUMNS) {
            break;
        }
        canvas.text((x, row.y), room, text, *style);
        x = x.saturating_add(width(text));
    }
}
