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

/// What is drawn on.
pub struct Canvas<'a> {
    pub buffer: &'a mut Buffer,
    pub theme: &'a Theme,
    /// Where the terminal's cursor stands, if something is being typed.
    pub cursor: Option<Position>,
    /// The last line from which a text that was drawn can start.
    pub scroll_end: usize,
    /// The first and the last line from which that text can start so that the line chosen in it is
    /// seen.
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
        // U+FE0F asks for a character's coloured form. Terminals disagree on the width of that, so
        // that what follows would be out of its place.
        let is_unsafe = |c: char| c.is_control() || is_bidirectional_control(c) || c == '\u{fe0f}';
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

    /// Lines of text from the top, as many as there is room for.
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
    pub fn titled(&mut self, area: Rect, title: &str, note: &str, focused: bool) -> Rect {
        if area.height == 0 || area.width < 4 {
            return area;
        }
        let theme = self.theme;
        let rule = "─".repeat(usize::from(area.width));
        self.text(
            (area.x, area.y),
            area.width,
            &rule,
            if focused { theme.frame_on } else { theme.frame },
        );
        let title = format!(" {title} ");
        self.text(
            (area.x + 1, area.y),
            area.width - 2,
            &title,
            if focused { theme.title } else { theme.heading },
        );
        let (named, noted) = (width(&title), width(note) + 2);
        if !note.is_empty() && named + noted + 3 < area.width {
            self.text((area.right() - noted - 1, area.y), noted, &format!(" {note} "), theme.dim);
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

    /// A sentence in the middle of an area, with a second one below.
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
    pub fn select(&mut self, row: Rect, focused: bool) {
        let theme = self.theme;
        self.buffer.set_style(row, if focused { theme.cursor } else { theme.cursor_off });
        let mark = if focused { theme.accent.patch(theme.cursor) } else { theme.dim };
        self.text((row.x, row.y), 1, "▸", mark);
    }
}

/// The shape and the style of a tone.
pub fn tone(theme: &Theme, tone: Tone) -> (&'static str, Style) {
    match tone {
        Tone::Good => ("✓", theme.good),
        Tone::Plain => ("·", theme.text),
        Tone::Warn => ("▲", theme.warn),
        Tone::Bad => ("✗", theme.bad),
    }
}

/// Columns that a text takes.
pub fn width(text: &str) -> u16 {
    u16::try_from(Span::raw(text).width()).unwrap_or(u16::MAX)
}

/// Wraps lines to this width. What has no room in a line stands below it, indented further.
pub fn folded(lines: impl IntoIterator<Item = TextLine>, columns: usize) -> Vec<TextLine> {
    let wrapped = |(line, style): TextLine| {
        let body = line.trim_start();
        let indent = line.len() - body.len();
        let parts = wrap(body, columns.saturating_sub(indent + 2).max(1)).into_iter().enumerate();
        parts.map(move |(at, part)| {
            (format!("{}{part}", " ".repeat(if at == 0 { indent } else { indent + 2 })), style)
        })
    };
    lines.into_iter().flat_map(wrapped).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::console::runtime::text_of;

    #[test]
    fn a_name_in_wide_characters_is_cut_with_an_ellipsis() {
        let (mut buffer, theme) = (Buffer::empty(Rect::new(0, 0, 8, 1)), Theme::default());
        Canvas::new(&mut buffer, &theme).text((0, 0), 6, "東京駅前店", Style::new());
        assert_eq!(text_of(&buffer), "東京…\n");
    }

    #[test]
    fn what_follows_an_emoji_stays_in_its_place() {
        let (mut buffer, theme) = (Buffer::empty(Rect::new(0, 0, 8, 1)), Theme::default());
        Canvas::new(&mut buffer, &theme).text((0, 0), 8, "❤\u{fe0f} shop", Style::new());
        assert_eq!(text_of(&buffer), "❤ shop\n");
    }

    #[test]
    fn words_are_folded() {
        assert_eq!(wrap("one two three", 7), ["one two", "three"]);
        let line = |text: &str| (text.to_owned(), Style::new());
        assert_eq!(folded([line("  one two three")], 11), [line("  one two"), line("    three")]);
    }
}
