//! Styled text for detail views: access levels, places, dates and bars.

use bailiwick_policy::access::Levels;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::permission::{Action, Actions};
use bailiwick_policy::place::{Bounds, Place};
use ratatui::layout::Rect;

use crate::console::theme::Theme;
use crate::console::widgets::canvas::{Canvas, TextLine, width};
use crate::time::moment;

/// The pieces of one line, each with its style.
pub type Spans = Vec<TextLine>;

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;
/// The distance from now beyond which a date is shown with its year.
const HALF_YEAR_MS: u64 = 183 * DAY_MS;
const WEEK_MS: u64 = 7 * DAY_MS;

/// Draws the pieces in the first line of an area, and returns the width used.
pub fn draw(canvas: &mut Canvas<'_>, area: Rect, spans: &[TextLine]) -> u16 {
    let mut x = area.x;
    for (text, style) in spans {
        let room = area.right().saturating_sub(x);
        canvas.text((x, area.y), room, text, *style);
        x += width(text).min(room);
    }
    x - area.x
}

/// Draws the cursor on a row. A row that starts with a fold sign gets a bar, since the usual
/// triangle would look like a second fold sign.
pub fn draw_cursor(canvas: &mut Canvas<'_>, row: Rect, is_foldable: bool) {
    canvas.select(row, true);
    if is_foldable {
        canvas.text((row.x, row.y), 1, "┃", canvas.theme.accent.patch(canvas.theme.cursor));
    }
}

pub fn fold_sign(is_open: bool) -> &'static str {
    if is_open { "▾" } else { "▸" }
}

/// The area without `columns` on its left and right.
pub fn padded(area: Rect, columns: u16) -> Rect {
    Rect { x: area.x + columns, width: area.width.saturating_sub(2 * columns), ..area }
}

/// `RW`, `R·`, `·W` or `··`, followed by `◑` if the levels apply to some endpoints only.
pub fn levels(theme: &Theme, levels: Levels, is_limited: bool) -> Spans {
    let letter = |level, letter: &str, style| {
        if levels.contains(level) {
            (letter.to_owned(), style)
        } else {
            ("·".to_owned(), theme.dim)
        }
    };

    vec![
        letter(Levels::R, "R", theme.read),
        letter(Levels::W, "W", theme.write),
        (if is_limited { "◑" } else { " " }.to_owned(), theme.accent),
    ]
}

pub fn action_name(action: Action) -> &'static str {
    match action {
        Action::View => "View",
        Action::Create => "Create",
        Action::Edit => "Edit",
        Action::Delete => "Delete",
        Action::Approval => "Approve",
    }
}

/// `View, Create`.
pub fn action_names(actions: Actions) -> String {
    actions.each().map(action_name).collect::<Vec<_>>().join(", ")
}

/// The module and the name of a sub-module. A module that is granted as a whole is both.
pub fn split_module(id: &str) -> (&str, &str) {
    id.split_once('/').unwrap_or((id, id))
}

/// The places as `type:id`, which a screen replaces with names. An empty list means the whole
/// organisation.
pub fn places(places: &[Place]) -> String {
    if places.is_empty() || places.contains(&Place::Org) {
        return "everywhere".to_owned();
    }
    places.iter().map(Place::to_string).collect::<Vec<_>>().join(", ")
}

/// `26 Mar 2027 14:30 UTC`.
pub fn date_and_time(tick: Tick) -> String {
    let (day, year, time) = date_parts(tick);
    format!("{day} {year} {time} UTC")
}

/// Like [`date_and_time`], but a period that ends at midnight is named by its last day.
pub fn end_date_and_time(end: Tick) -> String {
    if !end.0.is_multiple_of(DAY_MS) {
        return date_and_time(end);
    }
    let (day, year, _) = date_parts(Tick(end.0.saturating_sub(1)));
    format!("{day} {year}")
}

/// The date on which a period ends. One that ends at midnight is named by its last day.
pub fn end_date(now_ms: u64, end: Tick) -> String {
    date(now_ms, Tick(end.0.saturating_sub(1)))
}

/// `26 Mar`, with the year if the date is more than half a year away.
fn date(now_ms: u64, tick: Tick) -> String {
    let (day, year, _) = date_parts(tick);
    if now_ms.abs_diff(tick.0) > HALF_YEAR_MS { format!("{day} {year}") } else { day }
}

/// Whether an end date is less than a week away.
pub fn is_soon(now_ms: u64, tick: Tick) -> bool {
    tick.0.saturating_sub(now_ms) < WEEK_MS
}

/// `from 1 Mar until 26 Mar`. A start that has passed is left out.
pub fn period(now_ms: u64, bounds: Bounds) -> String {
    let start = bounds.not_before.filter(|start| start.0 > now_ms);
    let start = start.map(|start| format!("from {}", date(now_ms, start)));
    let end = bounds.not_after.map(|end| {
        let prefix = if end.0 > now_ms { "until" } else { "expired" };
        format!("{prefix} {}", end_date(now_ms, end))
    });
    start.into_iter().chain(end).collect::<Vec<_>>().join(" ")
}

/// `store:north-8 until 26 Mar`.
pub fn temporary_place(now_ms: u64, place: &Place, bounds: Bounds) -> String {
    let end = if bounds.not_after.is_none() { "while assigned" } else { "" };
    let parts = [places(std::slice::from_ref(place)), period(now_ms, bounds), end.to_owned()];
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
}

/// The day with its month, the year, and the time of day.
fn date_parts(tick: Tick) -> (String, String, String) {
    const MONTHS: [&str; 12] =
        ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

    let timestamp = moment(tick);
    let mut fields = timestamp.split(['-', 'T', ':']);
    let [year, month, day, hour, minute] = std::array::from_fn(|_| fields.next().unwrap_or(""));

    let name = month.parse::<usize>().ok().and_then(|month| MONTHS.get(month.checked_sub(1)?));
    let day = format!("{} {}", day.trim_start_matches('0'), name.unwrap_or(&month));
    (day, year.to_owned(), format!("{hour}:{minute}"))
}

/// A bar for `part` of `whole`, at most `columns` wide. Any part above zero is visible.
pub fn bar(part: u64, whole: u64, columns: u64) -> String {
    const EIGHTHS: [&str; 8] = ["", "▏", "▎", "▍", "▌", "▋", "▊", "▉"];
    let eighths = (part * columns * 8).div_ceil(whole.max(part).max(1)) as usize;
    "█".repeat(eighths / 8) + EIGHTHS.get(eighths % 8).unwrap_or(&"")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_distant_date_has_its_year() {
        let tick = Tick(1_795_323_600_000);
        assert_eq!(date_and_time(tick), "22 Nov 2026 05:00 UTC");
        assert_eq!(date(tick.0 - 90 * DAY_MS, tick), "22 Nov");
        assert_eq!(date(tick.0 - 365 * DAY_MS, tick), "22 Nov 2026");
    }

    #[test]
    fn a_bar_shows_the_smallest_part_and_never_overflows() {
        let bars =
            [(0, 0), (1, 1_000_000), (5, 8), (9, 8)].map(|(part, whole)| bar(part, whole, 4));
        assert_eq!(bars, ["", "▏", "██▌", "████"]);
    }
}
