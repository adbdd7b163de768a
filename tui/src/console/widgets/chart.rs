//! The parts of a dashboard: framed panels, horizontal bars, and charts of traffic over time.

use bailiwick_rpc::api::Traffic;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::{Modifier, Style};

use super::canvas::{Canvas, width};
use super::figures::{count, rate, span_of};

/// A column's top cell, by the number of eighths that are filled.
const EIGHTHS: [&str; 9] = [" ", "▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"];
/// The current rate is the average of this many intervals.
const CURRENT_INTERVALS: usize = 5;

/// From this height, the charts are stacked and not side by side.
const STACKED_MIN_ROWS: u16 = 18;
/// From this size of a dashboard, its panels are boxed.
const BOXED_MIN_COLUMNS: u16 = 110;
const BOXED_MIN_ROWS: u16 = 30;
/// From this size, a chart has labelled axes.
const AXES_MIN_COLUMNS: u16 = 30;
const AXES_MIN_ROWS: u16 = 4;
/// From this width, a chart's summary includes the total.
const TOTAL_MIN_COLUMNS: u16 = 44;

/// How a panel is framed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Frame {
    /// A rounded box.
    Boxed,
    /// Only a rule with the title, which saves a row on small screens.
    Rule,
}

impl Frame {
    /// The frame that a dashboard of this size has room for.
    pub fn fitting(area: Rect) -> Self {
        if area.width >= BOXED_MIN_COLUMNS && area.height >= BOXED_MIN_ROWS {
            Self::Boxed
        } else {
            Self::Rule
        }
    }

    /// The rows that the frame takes.
    pub fn rows(self) -> u16 {
        match self {
            Self::Boxed => 2,
            Self::Rule => 1,
        }
    }

    /// The columns between two panels side by side.
    pub fn gap(self) -> u16 {
        match self {
            Self::Boxed => 0,
            Self::Rule => 1,
        }
    }

    /// Draws a panel with a title, and a note on its right. Returns the area inside it.
    pub fn draw(
        self,
        canvas: &mut Canvas<'_>,
        area: Rect,
        (title, note): (&str, &str),
        is_focused: bool,
    ) -> Rect {
        if area.height < self.rows() || area.width < 6 {
            return Rect { width: 0, height: 0, ..area };
        }
        if self == Self::Rule {
            return canvas.titled(area, title, note, is_focused);
        }

        let inner = Rect { x: area.x + 1, width: area.width - 2, ..area };
        let inner =
            Rect { height: area.height - 2, ..canvas.titled(inner, title, note, is_focused) };

        let style = if is_focused { canvas.theme.frame_on } else { canvas.theme.frame };
        for (x, corner) in [(area.x, "╭"), (area.right() - 1, "╮")] {
            canvas.text((x, area.y), 1, corner, style);
            for y in inner.top()..inner.bottom() {
                canvas.text((x, y), 1, "│", style);
            }
        }

        let bottom = format!("╰{}╯", "─".repeat(usize::from(inner.width)));
        canvas.text((area.x, inner.bottom()), area.width, &bottom, style);
        inner
    }
}

/// `value / max` of `full`, rounded up so that any value above zero is visible.
fn scale(value: u64, max: u64, full: u64) -> u64 {
    let scaled = (u128::from(value) * u128::from(full)).div_ceil(u128::from(max.max(1)));
    u64::try_from(scaled).unwrap_or(full).min(full)
}

/// Reversed blocks would show the complement of a value.
fn without_reverse(style: Style) -> Style {
    style.remove_modifier(Modifier::REVERSED)
}

/// Draws a horizontal bar that fills `columns` at `max`.
pub fn bar(
    canvas: &mut Canvas<'_>,
    at: (u16, u16),
    columns: u16,
    (value, max): (u64, u64),
    style: Style,
) {
    let filled = u16::try_from(scale(value, max, columns.into())).unwrap_or(columns);
    canvas.text(at, columns, &"·".repeat(columns.into()), canvas.theme.frame);
    canvas.text(at, filled, &"▇".repeat(filled.into()), without_reverse(style));
}

/// Draws the charts of checks and of denials. Without `traffic`, they show `remark`
/// instead; with it, `remark` replaces their summaries unless it is empty.
pub fn traffic_charts(
    canvas: &mut Canvas<'_>,
    area: Rect,
    frame: Frame,
    traffic: Option<&Traffic>,
    remark: &str,
) {
    let weights = if frame == Frame::Boxed { [3, 2] } else { [1, 1] };
    let [first, second] = if area.height >= STACKED_MIN_ROWS {
        Layout::vertical(weights.map(Constraint::Fill)).areas(area)
    } else {
        Layout::horizontal(weights.map(Constraint::Fill)).spacing(frame.gap()).areas(area)
    };

    let theme = canvas.theme;
    let charts = [
        ("Checks", first, traffic.map(|traffic| &traffic.checks), theme.good),
        ("Denials", second, traffic.map(|traffic| &traffic.denied), theme.bad),
    ];

    for (title, area, values, style) in charts {
        let Some((values, traffic)) = values.zip(traffic) else {
            let inner = frame.draw(canvas, area, (title, ""), false);
            canvas.centered(inner, remark, theme.dim, "");
            continue;
        };

        let series = Series { values, interval_s: traffic.interval_s.max(1) };
        let note = if remark.is_empty() {
            series.summary(area.width >= TOTAL_MIN_COLUMNS)
        } else {
            remark.into()
        };
        let inner = frame.draw(canvas, area, (title, &note), false);
        if values.iter().all(|value| *value == 0) {
            let text = format!("No recent {}", title.to_lowercase());
            canvas.centered(inner, &text, theme.dim, "");
        } else {
            series.draw(canvas, inner, without_reverse(style));
        }
    }
}

/// Counts in consecutive intervals, the oldest first.
struct Series<'a> {
    values: &'a [u64],
    interval_s: u64,
}

impl Series<'_> {
    fn seconds(&self, intervals: usize) -> u64 {
        self.interval_s.saturating_mul(intervals.min(self.values.len()) as u64)
    }

    fn sum_of_last(&self, intervals: usize) -> u64 {
        self.values.iter().rev().take(intervals).fold(0, |sum, value| sum.saturating_add(*value))
    }

    fn period(&self) -> String {
        span_of(self.seconds(usize::MAX).saturating_mul(1_000))
    }

    /// `8.4/s`, or `8.4/s · 2,480 in 5 min`.
    fn summary(&self, is_wide: bool) -> String {
        let current = rate(self.sum_of_last(CURRENT_INTERVALS), self.seconds(CURRENT_INTERVALS));
        if !is_wide {
            return current;
        }
        format!("{current} · {} in {}", count(self.sum_of_last(usize::MAX)), self.period())
    }

    /// The largest of the values that one of `columns` stands for.
    fn value_at(&self, column: usize, columns: usize) -> u64 {
        let first = column * self.values.len() / columns;
        let end = ((column + 1) * self.values.len() / columns).max(first + 1);
        self.values.get(first..end).and_then(|values| values.iter().copied().max()).unwrap_or(0)
    }

    fn draw(&self, canvas: &mut Canvas<'_>, area: Rect, style: Style) {
        let max = self.values.iter().copied().max().unwrap_or(0);
        let mut plot = Rect { x: area.x + 1, width: area.width.saturating_sub(2), ..area };
        if plot.height >= AXES_MIN_ROWS && plot.width >= AXES_MIN_COLUMNS {
            plot = self.draw_axes(canvas, plot, max);
        }

        for (column, x) in (plot.left()..plot.right()).enumerate() {
            let value = self.value_at(column, plot.width.into());
            let mut eighths = scale(value, max, 8 * u64::from(plot.height));
            for y in (plot.top()..plot.bottom()).rev() {
                let block = usize::try_from(eighths).ok().and_then(|filled| EIGHTHS.get(filled));
                canvas.text((x, y), 1, block.unwrap_or(&"█"), style);
                eighths = eighths.saturating_sub(8);
            }
        }
    }

    /// Labels the scale and the period. Returns the area that is left for the columns.
    fn draw_axes(&self, canvas: &mut Canvas<'_>, area: Rect, max: u64) -> Rect {
        let dim = canvas.theme.dim;
        let peak_rate = rate(max, self.interval_s);
        let indent = (width(&peak_rate).max(5) + 1).min(area.width / 2);
        let plot = Rect {
            x: area.x + indent,
            width: area.width - indent,
            height: area.height - 1,
            ..area
        };

        for (y, label) in [(plot.y, peak_rate.as_str()), (plot.bottom() - 1, "0")] {
            let label = format!("{label:>0$}", usize::from(indent - 1));
            canvas.text((area.x, y), indent - 1, &label, dim);
        }

        canvas.text((plot.x, plot.bottom()), plot.width, &format!("{} ago", self.period()), dim);
        canvas.text((plot.right() - 3, plot.bottom()), 3, "now", dim);
        plot
    }
}

#[cfg(test)]
mod tests {
    use ratatui::buffer::Buffer;

    use super::*;
    use crate::console::runtime::text_of;
    use crate::console::theme::Theme;

    fn drawn(columns: u16, rows: u16, draw: impl FnOnce(&mut Canvas<'_>, Rect)) -> String {
        let area = Rect::new(0, 0, columns, rows);
        let theme = Theme::default();
        let mut buffer = Buffer::empty(area);
        draw(&mut Canvas::new(&mut buffer, &theme), area);
        text_of(&buffer)
    }

    #[test]
    fn a_bar_is_proportional_and_shows_even_a_small_value() {
        let of =
            |value| drawn(4, 1, |canvas, _| bar(canvas, (0, 0), 4, (value, 100), Style::new()));
        assert_eq!([0, 1, 50, 100].map(of), ["····\n", "▇···\n", "▇▇··\n", "▇▇▇▇\n"]);
    }

    #[test]
    fn a_chart_is_stretched_to_its_width_and_keeps_peaks_when_it_is_squeezed() {
        let series = Series { values: &[0, 1, 4, 8], interval_s: 1 };
        let of =
            |columns| drawn(columns, 1, |canvas, area| series.draw(canvas, area, Style::new()));
        assert_eq!([10, 4].map(of), ["   ▁▁▄▄██\n", " ▁█\n"]);
    }

    #[test]
    fn charts_can_be_drawn_at_any_size_with_any_values() {
        let traffic = Traffic { interval_s: 0, checks: vec![u64::MAX; 3], denied: Vec::new() };
        for (columns, rows) in (0..90).flat_map(|columns| (0..8).map(move |rows| (columns, rows))) {
            for frame in [Frame::Boxed, Frame::Rule] {
                let text = drawn(columns, rows, |canvas, area| {
                    traffic_charts(canvas, area, frame, Some(&traffic), "");
                });
                assert!(columns < 30 || rows < 3 || text.contains('█'), "{text}");
            }
        }
    }
}
