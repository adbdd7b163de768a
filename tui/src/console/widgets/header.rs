//! The status lines of every screen: the header at the top, and the message at the bottom.

use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::Span;

use super::canvas::{Canvas, tone, width};

use super::figures::span_of;
use crate::console::model::{Model, WAIT_CANCEL_MS, WAIT_MARK_MS};
use crate::console::query::QueryKey;
use crate::console::screens::home::is_operator;
use crate::console::{health, signed_out};

/// Draws the header: the org, the environment, the node that answers, and the cluster's health.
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
    // The last parts matter most. The name keeps 12 columns or more.
    let room = area.width.saturating_sub(fixed + 12);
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
    let theme = &model.theme;
    let under_way = model.stage.under_way();
    let staged = model.stage.edits.len() - under_way;
    let health = health::summary(model).map(|(severity, text)| {
        let (sign, style) = tone(theme, severity);
        (format!("{sign} {text}"), style)
    });

    let parts = [
        Some((format!("r{}", model.revision), theme.header)),
        link(model),
        (under_way > 0).then(|| (format!("◌ {under_way} in flight"), theme.warn)),
        (staged > 0).then(|| (format!("± {staged} pending"), theme.changed)),
        model.frozen.then(|| ("FROZEN".to_owned(), theme.warn)),
        age(model),
        health,
    ];
    parts.into_iter().flatten().collect()
}

/// The state of the connection. In an outage, a connection and a last known leader would mislead.
fn link(model: &Model) -> Option<(String, Style)> {
    let theme = &model.theme;
    let health = &model.health;
    let is_starting = model.who.is_none() && model.requests.error(QueryKey::WhoAmI).is_none();
    let known = |n: Option<u64>| n.map_or("?".to_owned(), |n| n.to_string());

    Some(if model.sign_in.is_required || signed_out::cause(model).is_some() {
        ("✗ signed out".to_owned(), theme.bad)
    } else if health::is_outage(model) {
        return None;
    } else if health.failing_over {
        ("▲ reconnecting".to_owned(), theme.warn)
    } else if !health.connected && is_starting {
        ("◌ connecting".to_owned(), theme.dim)
    } else if !health.connected {
        ("✗ not connected".to_owned(), theme.bad)
    } else if is_operator(model).is_err() {
        ("● connected".to_owned(), theme.good)
    } else {
        (format!("node {} · leader {}", known(health.node), known(health.leader)), theme.header)
    })
}

/// How old the data on the screen can be, unless it is current.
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
        (_, Some(_current)) => return None,
        (None, None) if model.view.age_query().is_none() => return None,
        (None, None) => ("no data yet".to_owned(), theme.dim),
    })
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
