//! The canvas: writes text in its place, cuts it where there is no room, and removes characters
//! that could change the text around it.

use std::borrow::Cow;

use bailiwick_policy::impact::counted;
use bailiwick_policy::name::is_bidirectional_control;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::style::Style;
use ratatui::text::{Line, Span};

pub(crate) use crate::cli::wrap;
use crate::console::model::Tone;
use crate::console::mouse::Target;
use crate::console::theme::Theme;

pub type TextLine = (String, Style);

/// The buffer of one frame, and what drawing it finds out about the cursor, scrolling and clicks.
pub struct Canvas<'a> {
    pub buffer: &'a mut Buffer,
    pub theme: &'a Theme,
    /// Where the terminal's cursor stands, if something is being typed.
    pub cursor: Option<Position>,
    /// The largest scroll offset of the scrollable text that was drawn.
    pub scroll_end: usize,
    /// The smallest and the largest scroll offset at which the selected line of a text is visible.
    pub scroll_chosen: (usize, usize),
    /// The clickable areas, in the order in which they were drawn.
    pub targets: Vec<(Rect, Target)>,
}

impl<'a> Canvas<'a> {
    pub fn new(buffer: &'a mut Buffer, theme: &'a Theme) -> Self {
        Self {
            buffer,
            theme,
            cursor: None,
            scroll_end: 0,
            scroll_chosen: (0, usize::MAX),
            targets: Vec::new(),
        }
    }

    /// Makes an area clickable.
    pub fn target(&mut self, area: Rect, target: Target) {
        self.targets.push((area, target));
    }

    /// Writes a text in at most `width` columns. A longer one is cut with an ellipsis.
    pub fn text(&mut self, at: (u16, u16), width: u16, text: &str, style: Style) {
        if width == 0 || !self.buffer.area.contains(at.into()) {
            return;
        }

        let text: Cow<'_, str> = if text.chars().any(is_unsafe) {
            text.chars().filter(|c| !is_unsafe(*c)).collect()
        } else {
            text.into()
        };

        let width = usize::from(width);
        let is_cut = text.len() > width && Span::raw(&*text).width() > width;
        let (end, _) =
            self.buffer.set_stringn(at.0, at.1, text, width - usize::from(is_cut), style);
        if is_cut {
            self.buffer.set_stringn(end, at.1, "…", 1, style);
        }
    }

    /// Draws as many lines as fit, from the top of the area.
    pub fn lines(&mut self, area: Rect, lines: &[TextLine]) {
        for (y, (text, style)) in (area.top()..area.bottom()).zip(lines) {
            self.text((area.x, y), area.width, text, *style);
        }
    }

    /// Draws a text from its line `top` on. The last lines fill the area, however far the text is
    /// scrolled.
    pub fn scrolled(&mut self, area: Rect, lines: &[TextLine], top: usize) {
        self.scroll_end = lines.len().saturating_sub(usize::from(area.height));
        self.lines(area, lines.get(top.min(self.scroll_end)..).unwrap_or_default());
    }

    /// Draws a text like `scrolled`. If there is more below, the last line says so.
    pub fn paged(&mut self, area: Rect, lines: &[TextLine], top: usize) {
        self.scrolled(area, lines, top);

        let more = self.scroll_end.saturating_sub(top);
        if more > 0 {
            let line = format!("… {} (pgdn to scroll)", counted(more as u64 + 1, "more line"));
            let line = format!("{line:<width$}", width = usize::from(area.width));
            self.text((area.x, area.bottom().saturating_sub(1)), area.width, &line, self.theme.dim);
        }
    }

    pub fn spans(&mut self, area: Rect, parts: Vec<Span<'_>>) {
        if area.height > 0 && area.width > 0 {
            self.buffer.set_line(area.x, area.y, &Line::from(parts), area.width);
        }
    }

    /// Draws a rule with a title, and a note on its right. Returns the area below it.
    pub fn titled(&mut self, area: Rect, title: &str, note: &str, is_focused: bool) -> Rect {
        if area.height == 0 || area.width < 4 {
            return area;
        }
        let theme = self.theme;

        let rule = "─".repeat(usize::from(area.width));
        let rule_style = if is_focused { theme.frame_on } else { theme.frame };
        self.text((area.x, area.y), area.width, &rule, rule_style);

        let title = format!(" {title} ");
        let title_style = if is_focused { theme.title } else { theme.heading };
        self.text((area.x + 1, area.y), area.width - 2, &title, title_style);

        let note_width = width(note) + 2;
        if !note.is_empty() && width(&title) + note_width + 3 < area.width {
            let x = area.right() - note_width - 1;
            self.text((x, area.y), note_width, &format!(" {note} "), theme.dim);
        }

        Rect { y: area.y + 1, height: area.height - 1, ..area }
    }

    /// Draws a rule down the left edge. Returns the padded area on its right.
    pub fn left_border(&mut self, area: Rect) -> Rect {
        for y in area.top()..area.bottom() {
            self.text((area.x, y), 1, "│", self.theme.frame);
        }
        Rect { x: area.x + 2, width: area.width.saturating_sub(2), ..area }
    }

    /// Draws a sentence in the middle of an area, with a second one below.
    pub fn centered(&mut self, area: Rect, text: &str, style: Style, below: &str) {
        let top = area.y + area.height.saturating_sub(2) / 2;
        let columns = usize::from(area.width.saturating_sub(2)).max(1);
        let lines = wrap(text, columns).into_iter().map(|line| (line, style));
        let lines =
            lines.chain(wrap(below, columns).into_iter().map(|line| (line, self.theme.dim)));

        for (y, (line, style)) in (top..area.bottom()).zip(lines) {
            let indent = area.width.saturating_sub(width(&line)) / 2;
            self.text((area.x + indent, y), area.width - indent, &line, style);
        }
    }

    /// Highlights the row under the cursor.
    pub fn select(&mut self, row: Rect, is_focused: bool) {
        let theme = self.theme;
        self.buffer.set_style(row, if is_focused { theme.cursor } else { theme.cursor_off });
        let mark = if is_focused { theme.accent.patch(theme.cursor) } else { theme.dim };
        self.text((row.x, row.y), 1, "▸", mark);
    }
}

/// Whether a character could displace the text around it. U+FE0F selects a character's coloured
/// form, and terminals disagree on the width of that.
fn is_unsafe(c: char) -> bool {
    c.is_control() || is_bidirectional_control(c) || c == '\u{fe0f}'
}

/// The symbol and the style of a tone.
pub fn tone(theme: &Theme, tone: Tone) -> (&'static str, Style) {
    match tone {
        Tone::Good => ("✓", theme.good),
        Tone::Plain => ("·", theme.text),
        Tone::Warn => ("▲", theme.warn),
        Tone::Bad => ("✗", theme.bad),
    }
}

/// The number of terminal columns that a text takes.
pub fn width(text: &str) -> u16 {
    u16::try_from(Span::raw(text).width()).unwrap_or(u16::MAX)
}

/// Wraps lines to a width. Continuation lines are indented by two more columns.
pub fn folded(lines: impl IntoIterator<Item = TextLine>, columns: usize) -> Vec<TextLine> {
    let mut wrapped = Vec::new();
    for (line, style) in lines {
        let body = line.trim_start();
        let first_indent = line.len() - body.len();
        let hanging_indent = first_indent + 2;

        let parts = wrap(body, columns.saturating_sub(hanging_indent).max(1));
        for (at, part) in parts.into_iter().enumerate() {
            let indent = if at == 0 { first_indent } else { hanging_indent };
            wrapped.push((format!("{}{part}", " ".repeat(indent)), style));
        }
    }
    wrapped
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::console::runtime::text_of;

    #[test]
    fn a_name_in_wide_characters_is_cut_with_an_ellipsis() {
        let mut buffer = Buffer::empty(Rect::new(0, 0, 8, 1));
        let theme = Theme::default();
        Canvas::new(&mut buffer, &theme).text((0, 0), 6, "東京駅前店", Style::new());
        assert_eq!(text_of(&buffer), "東京…\n");
    }

    #[test]
    fn what_follows_an_emoji_stays_in_its_place() {
        let mut buffer = Buffer::empty(Rect::new(0, 0, 8, 1));
        let theme = Theme::default();
        Canvas::new(&mut buffer, &theme).text((0, 0), 8, "❤\u{fe0f} shop", Style::new());
        assert_eq!(text_of(&buffer), "❤ shop\n");
    }

    #[test]
    fn long_lines_wrap_with_a_hanging_indent() {
        assert_eq!(wrap("one two three", 7), ["one two", "three"]);
        let line = |text: &str| (text.to_owned(), Style::new());
        assert_eq!(folded([line("  one two three")], 11), [line("  one two"), line("    three")]);
    }
}
