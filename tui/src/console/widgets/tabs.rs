//! The navigation lines: the sections with their digits, and below them the views of the current
//! section or the path to the current screen, with the filter.

use ratatui::layout::Rect;
use ratatui::text::Span;

use super::canvas::{Canvas, width};
use super::dialog::typed;
use crate::console::abilities::is_staff;
use crate::console::model::Model;
use crate::console::mouse::Target;
use crate::console::navigation::tabs_of;
use crate::console::screen::{Section, View};
use crate::console::text_input::TextInput;

/// Draws a row of tabs, with the active one in brackets. If they don't fit, the first ones scroll
/// out of view. Returns the width used.
pub fn draw(canvas: &mut Canvas<'_>, area: Rect, tabs: &[(&str, Target)], active: usize) -> u16 {
    let width_up_to_active = |first: usize| -> u16 {
        tabs.iter().take(active + 1).skip(first).map(|(name, _)| width(name) + 2).sum()
    };
    let first =
        (0..active).find(|first| width_up_to_active(*first) <= area.width).unwrap_or(active);

    let mut x = area.x;
    for (at, (name, target)) in tabs.iter().enumerate().skip(first) {
        let (text, style) = if at == active {
            (format!("[{name}]"), canvas.theme.accent)
        } else {
            (format!(" {name} "), canvas.theme.dim)
        };

        let tab_width = width(&text).min(area.right() - x);
        canvas.text((x, area.y), tab_width, &text, style);
        canvas.target(Rect { x, width: tab_width, height: 1, ..area }, *target);
        x += tab_width;
    }
    x - area.x
}

/// Draws the sections that the user may open. In a narrow terminal they lose their spacing.
pub fn sections(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    if area.height == 0 {
        return;
    }

    let theme = canvas.theme;
    let current = current_section(model);
    let shown: Vec<(&Section, View)> = View::SECTIONS
        .iter()
        .filter_map(|section| Some((section, *tabs_of(model, section).first()?)))
        .collect();
    let spaced_width: u16 = shown.iter().map(|(section, _)| width(section.name) + 4).sum();
    let gap = if spaced_width <= area.width { " " } else { "" };

    let mut x = area.x;
    for (section, first_tab) in shown {
        let digit = format!("{gap}{}{gap}", section.digit);
        let name = format!("{} ", section.name);
        let label = Rect { x, width: width(&digit) + width(&name), ..area }.intersection(area);
        let [digit_style, name_style] =
            if current == Some(section) { [theme.cursor; 2] } else { [theme.key, theme.text] };

        canvas.spans(label, vec![Span::styled(digit, digit_style), Span::styled(name, name_style)]);
        canvas.target(label, Target::View(first_tab));
        x += label.width;
    }
}

/// The section of the current view, or of the view that it was opened from. Pending belongs to no
/// section, and neither does Rights for a user who is not staff.
fn current_section(model: &Model) -> Option<&'static Section> {
    if model.view == View::Pending || (model.view == View::Rights && !is_staff(model)) {
        return None;
    }

    let parent_section = || (model.view.screen().parent)(model)?.section();
    model.view.section().or_else(parent_section)
}

/// Draws the views of the section, or the path to a screen below one, and the filter.
pub fn views(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let filter = model
        .filters
        .get(&model.view)
        .filter(|filter| model.is_filtering || !filter.value().is_empty());

    // A filter gets up to half of the line.
    let reserved = filter.map_or(1, |filter| (width(filter.value()) + 9).min(area.width / 2));
    let room = Rect { x: area.x + 1, width: area.width.saturating_sub(reserved), ..area };
    let used = draw_tabs_or_path(model, canvas, room);

    if let Some(filter) = filter {
        draw_filter(model, canvas, area, room.x + used + 3, filter);
    }
}

/// Draws the section's tabs, or the path to a screen below them. Returns the width used.
fn draw_tabs_or_path(model: &Model, canvas: &mut Canvas<'_>, area: Rect) -> u16 {
    let trail = (model.view.screen().trail)(model);
    match model.view.section() {
        Some(section) if trail.len() <= 1 => {
            let views = tabs_of(model, section);
            let tabs: Vec<_> =
                views.iter().map(|view| (view.title(), Target::View(*view))).collect();
            let active = views.iter().position(|view| *view == model.view).unwrap_or(0);
            draw(canvas, area, &tabs, active)
        }
        _ => {
            let path = trail.join(" › ");
            canvas.text((area.x, area.y), area.width, &path, canvas.theme.accent);
            width(&path).min(area.width)
        }
    }
}

/// Draws the filter from the column `left` to the end of the line.
fn draw_filter(model: &Model, canvas: &mut Canvas<'_>, area: Rect, left: u16, filter: &TextInput) {
    let theme = canvas.theme;
    canvas.text((left, area.y), 1, "/", theme.key);

    let line = Rect { x: left + 1, width: area.right().saturating_sub(left + 2), ..area };
    let style = match (model.is_filtering, filter.selected) {
        (true, true) => theme.cursor,
        (true, false) => theme.text,
        (false, _) => theme.accent,
    };
    typed(canvas, line, filter, style, model.is_filtering);
}
