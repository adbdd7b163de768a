//! The parts around every screen: header, breadcrumb with the filter, message, key bar.

use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::Span;

use super::canvas::{Canvas, tone, width};
use super::dialog::{hints, typed};
use super::figures::span_of;
use crate::console::model::{Model, WAIT_CANCEL_MS, WAIT_MARK_MS};
use crate::console::query::QueryKey;
use crate::console::screen::View;

/// Draws the header: the org, the environment, the node that answers, and the age of the data.
pub fn header(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let theme = &model.theme;
    canvas.buffer.set_style(area, theme.header);
    let narrow = model.is_narrow();
    let environment = model.environment.to_uppercase();
    let is_production =
        environment.split(|c: char| !c.is_alphanumeric()).any(|word| word.starts_with("PROD"));
    let badges = [
        (
            !environment.is_empty(),
            environment.as_str(),
            if is_production { theme.production } else { theme.environment },
        ),
        (
            model.org_record.as_ref().is_some_and(|org| !org.active),
            "SUSPENDED",
            theme.header.patch(theme.bad),
        ),
        (model.read_only, "READ-ONLY", theme.header.patch(theme.warn)),
    ];
    let badges: Vec<Span<'_>> = badges
        .into_iter()
        .filter(|(is_so, ..)| *is_so)
        .map(|(_, text, style)| Span::styled(format!(" {text} "), style))
        .collect();
    let head = if narrow { " " } else { " bailiwick  " };
    let fixed = width(head) + badges.iter().map(|badge| width(&badge.content)).sum::<u16>();
    // The last parts matter most: age, revision, node. The name keeps 12 columns or more.
    let room = area.width.saturating_sub((fixed + 12).max(if narrow { 24 } else { 40 }));
    let rule = Span::styled(" │ ", theme.header.patch(theme.frame));
    let (mut parts, mut used) = (Vec::new(), 0);
    for (text, style) in right_parts(model).into_iter().rev() {
        let wide = width(&text) + 3;
        if used + wide <= room {
            used += wide;
            parts.extend([Span::styled(text, theme.header.patch(style)), rule.clone()]);
        }
    }
    // There is no rule before the first part.
    parts.pop();
    parts.reverse();
    let name = model.org_record.as_ref().map(|org| org.name.to_string());
    let name = name
        .or_else(|| model.org.as_ref().map(ToString::to_string))
        .unwrap_or_else(|| "no organisation".to_owned());
    // A long name is cut, so that the badges behind it are seen.
    let name = format!("{name} ");
    let wide = width(&name).min(area.width.saturating_sub(used + fixed));
    let left = area.x + width(head);
    canvas.text((area.x, area.y), width(head), head, theme.header);
    canvas.text((left, area.y), wide, &name, theme.header.patch(theme.accent));
    canvas.spans(
        Rect {
            x: left + wide,
            width: area.width.saturating_sub(used + width(head) + wide),
            ..area
        },
        badges,
    );
    let start = area.right().saturating_sub(used.saturating_sub(2));
    canvas.spans(Rect { x: start, width: area.right().saturating_sub(start), ..area }, parts);
}

fn right_parts(model: &Model) -> Vec<(String, Style)> {
    let (theme, health) = (&model.theme, &model.health);
    let under_way = model.stage.under_way();
    let staged = model.stage.edits.len() - under_way;
    let known = |n: Option<u64>| n.map_or("?".to_owned(), |n| n.to_string());
    let (link, style) = if health.failing_over {
        ("▲ reconnecting".to_owned(), theme.warn)
    } else if !health.connected
        && model.who.is_none()
        && model.requests.error(QueryKey::WhoAmI).is_none()
    {
        ("◌ connecting".to_owned(), theme.dim)
    } else if !health.connected {
        ("✗ not connected".to_owned(), theme.bad)
    } else {
        let terms =
            model.cluster.status.iter().flat_map(|status| &status.nodes).map(|node| node.term);
        let term = terms
            .max()
            .filter(|term| *term > 0 && model.size.0 >= 80)
            .map(|term| format!(" · term {term}"))
            .unwrap_or_default();
        (format!("n{} · leader n{}{term}", known(health.node), known(health.leader)), theme.header)
    };
    let parts = [
        (under_way > 0, format!("◌ {under_way} in flight"), theme.warn),
        (staged > 0, format!("± {staged} pending"), theme.changed),
        (model.frozen, "FROZEN".to_owned(), theme.warn),
        (true, link, style),
        (true, format!("r{}", model.revision), theme.header),
    ];
    parts
        .into_iter()
        .filter(|(is_so, ..)| *is_so)
        .map(|(_, text, style)| (text, style))
        .chain(age(model))
        .collect()
}

/// How old the data on the screen can be. Data without an age, such as a preview, gives its revision instead.
fn age(model: &Model) -> Option<(String, Style)> {
    let theme = &model.theme;
    let answered = model.view.age_query().and_then(|key| model.requests.answered(key));
    let age_ms = answered.map(|told_ms| model.now_ms.saturating_sub(told_ms));
    Some(match (model.waiting_ms(), age_ms) {
        (Some(waiting), _) if waiting >= WAIT_CANCEL_MS => {
            (format!("◌ waiting {}, esc cancels", span_of(waiting)), theme.warn)
        }
        (Some(waiting), Some(age)) if waiting >= WAIT_MARK_MS => {
            (format!("◌ stale {}", span_of(age)), theme.warn)
        }
        (Some(_), None) => ("◌ loading".to_owned(), theme.dim),
        (_, Some(age)) if age >= 5_000 => (format!("{} old", span_of(age)), theme.warn),
        (_, Some(age)) => (format!("{} old", span_of(age)), theme.header),
        (None, None) if model.view.age_query().is_none() => return None,
        (None, None) => ("no data yet".to_owned(), theme.dim),
    })
}

/// Draws the path to this screen, and the filter.
pub fn crumbs(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let theme = &model.theme;
    let filter = model
        .filters
        .get(&model.view)
        .filter(|filter| model.is_filtering || !filter.value().is_empty());
    let between = Span::styled(" › ", theme.dim);
    let trail = (model.view.screen().trail)(model).into_iter();
    let mut parts: Vec<Span<'_>> = trail
        .flat_map(|crumb| [between.clone(), Span::styled(crumb, theme.accent)])
        .skip(1)
        .collect();
    // Pressing the same digit again leads to the other screens of that digit. A filter needs their room.
    if let Some((digit, views)) =
        model.view.digit().filter(|(_, views)| views.len() > 1 && filter.is_none())
    {
        let at = views.iter().position(|view| *view == model.view).unwrap_or(0);
        let others: Vec<&str> = views
            .iter()
            .cycle()
            .skip(at + 1)
            .take(views.len() - 1)
            .map(|view| view.title())
            .collect();
        parts.push(Span::styled(format!("   {digit}: {}", others.join(", ")), theme.dim));
    }
    let wide = parts.iter().map(|part| width(&part.content)).sum::<u16>();
    // A long path leaves up to half of the line to the filter.
    let wanted = filter.map_or(1, |filter| (width(filter.value()) + 9).min(area.width / 2));
    let used = wide.min(area.width.saturating_sub(wanted));
    canvas.spans(Rect { x: area.x + 1, width: used, ..area }, parts);
    if used < wide {
        canvas.text((area.x + used, area.y), 1, "…", theme.dim);
    }
    let Some(filter) = filter else { return digits(canvas, area, used) };
    let left = area.x + used + 4;
    canvas.text((left, area.y), 1, "/", theme.accent);
    let line = Rect { x: left + 1, width: area.right().saturating_sub(left + 2), ..area };
    let style = match (model.is_filtering, filter.selected) {
        (true, true) => theme.cursor,
        (true, false) => theme.text,
        (false, _) => theme.changed,
    };
    typed(canvas, line, filter, style, model.is_filtering);
}

/// Draws the digits and the screens that they open, if there is room beside the path.
fn digits(canvas: &mut Canvas<'_>, area: Rect, used: u16) {
    // The last word of each title is enough.
    let names = View::DIGITS.iter().filter_map(|(digit, views)| {
        Some(format!("{digit} {}", views.first()?.title().rsplit(' ').next()?.to_lowercase()))
    });
    let line = names.collect::<Vec<_>>().join("  ");
    let wide = width(&line) + 1;
    if used + wide + 4 <= area.width {
        canvas.text((area.right() - wide, area.y), wide, &line, canvas.theme.dim);
    }
}

pub fn toast(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    if let Some(toast) = model.toast.as_ref().filter(|toast| toast.until_ms > model.now_ms) {
        let (glyph, style) = tone(&model.theme, toast.tone);
        canvas.text(
            (area.x + 1, area.y),
            area.width.saturating_sub(2),
            &format!("{glyph} {}", toast.text),
            style,
        );
    }
}

/// Draws the key bar. Actions that aren't available are shown with the reason.
pub fn key_bar(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let theme = &model.theme;
    let mut rows: Vec<(String, &str, Option<&str>)> = match &model.overlay {
        Some(overlay) => {
            hints(overlay).into_iter().map(|(key, label)| (key.to_owned(), label, None)).collect()
        }
        None if model.is_filtering => [("enter", "Apply"), ("esc", "Clear"), ("up/down", "Move")]
            .map(|(key, label)| (key.to_owned(), label, None))
            .to_vec(),
        None => {
            let shown = model.keymap.pressed_in(model.view).filter(|(_, row, _)| {
                !row.label.is_empty() && (row.name != "back" || model.view != View::Pulse)
            });
            // The keys for help and for staged edits are always shown.
            let (last, first): (Vec<_>, Vec<_>) =
                shown.partition(|(_, row, _)| matches!(row.name, "help" | "pending"));
            let all = last.into_iter().chain(first);
            all.filter_map(|(_, row, keys)| {
                Some((
                    keys.split_whitespace().next()?.to_owned(),
                    row.label,
                    row.availability(model).err(),
                ))
            })
            .collect()
        }
    };
    // Available actions come first.
    rows.sort_by_key(|(.., reason)| reason.is_some());
    let mut parts = vec![Span::raw(" ")];
    let mut used = 1;
    for (key, label, reason) in rows {
        let (on_key, on_label, on_note) = if reason.is_some() {
            (theme.dim, theme.disabled, theme.dim)
        } else {
            (theme.accent, theme.text, theme.text)
        };
        let note = reason.map_or("  ".to_owned(), |reason| format!(" ({reason})  "));
        let row = [
            Span::styled(key, on_key),
            Span::styled(format!(" {label}"), on_label),
            Span::styled(note, on_note),
        ];
        let wide = row.iter().map(|part| width(&part.content)).sum::<u16>();
        if used + wide <= area.width {
            used += wide;
            parts.extend(row);
        }
    }
    canvas.spans(area, parts);
}
