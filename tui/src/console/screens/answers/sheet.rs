//! Styled text for the panes that show an answer: headings, labelled fields and diffs.

use ratatui::layout::Rect;
use ratatui::style::Style;

use crate::console::theme::Theme;
use crate::console::widgets::canvas::{Canvas, TextLine, folded, width, wrap};

/// The width of the column of labels.
const LABEL_WIDTH: usize = 11;

/// Lines that are wrapped to a width as they are added.
pub struct Sheet {
    columns: usize,
    lines: Vec<TextLine>,
    /// The labels of fields, each with the index of its line.
    labels: Vec<(usize, String)>,
}

impl Sheet {
    pub fn new(columns: u16) -> Self {
        Self { columns: columns.into(), lines: Vec::new(), labels: Vec::new() }
    }

    /// The number of lines so far.
    pub fn height(&self) -> usize {
        self.lines.len()
    }

    pub fn line(&mut self, text: impl Into<String>, style: Style) {
        let text = text.into();
        if usize::from(width(&text)) <= self.columns {
            self.lines.push((text, style));
        } else {
            self.lines.extend(folded([(text, style)], self.columns));
        }
    }

    /// Adds a heading after an empty line.
    pub fn heading(&mut self, theme: &Theme, text: &str) {
        self.line("", theme.text);
        self.line(text, theme.heading);
    }

    /// Adds a value next to its label.
    pub fn field(&mut self, label: &str, value: &str, style: Style) {
        self.labels.push((self.lines.len(), label.to_owned()));
        let lines = wrap(value, self.columns.saturating_sub(LABEL_WIDTH).max(1)).into_iter();
        self.lines.extend(lines.map(|line| (format!("{:LABEL_WIDTH$}{line}", ""), style)));
    }

    /// Draws the lines from `scroll` on. The last row says so if more follow.
    pub fn draw(&self, canvas: &mut Canvas<'_>, area: Rect, scroll: usize) {
        canvas.paged(area, &self.lines, scroll);

        // The labels go into the indentation that `field` has left for them.
        let top = scroll.min(canvas.scroll_end);
        let rows = area.height.saturating_sub(u16::from(top < canvas.scroll_end));
        for (line, y) in (top..).zip(area.y..area.y + rows) {
            if let Some((_, label)) = self.labels.iter().find(|(at, _)| *at == line) {
                canvas.text((area.x, y), area.width, label, canvas.theme.dim);
            }
        }
    }
}

/// The style for a line of a command's output or of a diff, by the signs and words it starts with.
pub fn output_style(theme: &Theme, line: &str) -> Style {
    let text = line.trim_start();
    // A change to a list reads `field: + value`.
    let value = text.split_once(": ").map_or("", |(_, value)| value);
    let starts_with_any =
        |prefixes: &[&str]| prefixes.iter().any(|prefix| text.starts_with(prefix));
    let is_header =
        text.contains("  ") && text.chars().all(|c| c.is_ascii_uppercase() || c == ' ' || c == '_');

    if starts_with_any(&["+ ", "permit:", "permitted "]) || value.starts_with("+ ") {
        theme.good
    } else if starts_with_any(&["- ", "deny:", "denied "]) || value.starts_with("- ") {
        theme.bad
    } else if starts_with_any(&["warning:", "incomplete:", "indeterminate:"]) {
        theme.warn
    } else if starts_with_any(&["~ "]) {
        theme.title
    } else if is_header {
        theme.heading
    } else {
        theme.text
    }
}
