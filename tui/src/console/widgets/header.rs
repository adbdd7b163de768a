//! The status lines of every screen: the header at the top, and the message at the bottom.

use std::collections::BTreeSet;

use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::model::codec::reserved_org;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::Span;
use ratatui::widgets::{Clear, Widget};

use super::canvas::{Canvas, tone, width, wrap};
use super::figures::span_of;
use crate::console::model::{Model, WAIT_CANCEL_MS, WAIT_MARK_MS};
use crate::console::query::QueryKey;
use crate::console::screens::home::is_operator;
use crate::console::{health, signed_out};

/// The status leaves one part in this many of the header for the organisation's name.
const NAME_SHARE: u16 = 5;
/// The most lines that a message takes.
const TOAST_LINES_MAX: usize = 4;

/// Draws the header: the org, the environment, the node that answers, and the cluster's health.
pub fn header(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let theme = &model.theme;
    canvas.buffer.set_style(area, theme.header);

    let brand = if model.is_narrow() { " " } else { " bailiwick  " };
    let badges = badges(model);
    let fixed_width = width(brand) + badges.iter().map(|badge| width(&badge.content)).sum::<u16>();
    let name = format!("{} ", org_name(model));
    let name_width_min = width(&name).min(area.width / NAME_SHARE);
    let (status, status_width) =
        fit_status(model, area.width.saturating_sub(fixed_width + name_width_min));

    // A long name is cut, so that the badges after it are visible.
    let name_width = width(&name).min(area.width.saturating_sub(status_width + fixed_width));
    let name_x = area.x + width(brand);
    canvas.text((area.x, area.y), width(brand), brand, theme.header);
    canvas.text((name_x, area.y), name_width, &name, theme.header.patch(theme.accent));

    let badges_width = area.width.saturating_sub(status_width + width(brand) + name_width);
    canvas.spans(Rect { x: name_x + name_width, width: badges_width, ..area }, badges);

    let status_x = area.right().saturating_sub(status_width.saturating_sub(2));
    canvas
        .spans(Rect { x: status_x, width: area.right().saturating_sub(status_x), ..area }, status);
}

fn org_name(model: &Model) -> String {
    match (&model.org_record, &model.org) {
        (Some(record), _) => record.name.to_string(),
        (None, Some(code)) => code.to_string(),
        (None, None) => "no organisation".to_owned(),
    }
}

/// The labels after the organisation's name: the cluster, any other organisations that staged
/// changes would go to, `SUSPENDED` and `READ-ONLY`.
fn badges(model: &Model) -> Vec<Span<'static>> {
    let theme = &model.theme;
    let mut badges = vec![cluster_badge(model)];

    let others = Vec::from_iter(other_staged_orgs(model).into_iter().map(OrgCode::as_str));
    if !others.is_empty() {
        let text = format!(" ± in {} ", others.join(", "));
        badges.push(Span::styled(text, theme.header.patch(theme.warn)));
    }
    if model.org_record.as_ref().is_some_and(|org| !org.active) {
        badges.push(Span::styled(" SUSPENDED ", theme.header.patch(theme.bad)));
    }
    if model.read_only {
        badges.push(Span::styled(" READ-ONLY ", theme.header.patch(theme.warn)));
    }
    badges
}

/// An operator can stage a change for another organisation, as with `--org` after `!`.
fn other_staged_orgs(model: &Model) -> BTreeSet<&OrgCode> {
    let orgs = model.stage.edits.iter().filter_map(|staged| staged.command.org());
    orgs.filter(|org| model.org.as_ref() != Some(*org) && *org != reserved_org()).collect()
}

/// Names the profile and, if that differs, the environment. Both are cut to leave room for the org.
fn cluster_badge(model: &Model) -> Span<'static> {
    let names = model.target.profile.iter().chain([&model.target.environment]);
    let mut names = Vec::from_iter(names.map(|name| name.to_uppercase()));
    names.dedup();

    let mut words = names.iter().flat_map(|name| name.split(|c: char| !c.is_alphanumeric()));
    let is_production = words.any(|word| word.starts_with("PROD"));
    let style = if is_production { model.theme.production } else { model.theme.environment };

    let chars_max = usize::from(model.size.0) / (names.len() + 2);
    for name in names.iter_mut().filter(|name| name.chars().count() > chars_max) {
        *name = name.chars().take(chars_max.saturating_sub(1)).chain(['…']).collect();
    }
    Span::styled(format!(" {} ", names.join(" · ")), style)
}

/// Joins the parts of the status that fit in `room` columns. Also returns their width, which counts
/// a separator for each part.
fn fit_status(model: &Model, room: u16) -> (Vec<Span<'static>>, u16) {
    let theme = &model.theme;
    let separator = Span::styled(" │ ", theme.header.patch(theme.frame));

    // The last parts matter most, so they get their room first.
    let mut spans = Vec::new();
    let mut used = 0;
    for (text, style) in status_parts(model).into_iter().rev() {
        let part_width = width(&text) + width(&separator.content);
        if used + part_width <= room {
            used += part_width;
            spans.extend([Span::styled(text, theme.header.patch(style)), separator.clone()]);
        }
    }

    // The first part has no separator before it.
    spans.pop();
    spans.reverse();
    (spans, used)
}

fn status_parts(model: &Model) -> Vec<(String, Style)> {
    let theme = &model.theme;
    let under_way = model.stage.under_way();
    let staged = model.stage.edits.len() - under_way;
    let health = health::summary(model).map(|(severity, text)| {
        let (sign, style) = tone(theme, severity);
        (format!("{sign} {text}"), style)
    });

    let parts = [
        connection_status(model),
        (under_way > 0).then(|| (format!("◌ {under_way} in flight"), theme.warn)),
        (staged > 0).then(|| (format!("± {staged} pending"), theme.changed)),
        model.frozen.then(|| ("FROZEN".to_owned(), theme.warn)),
        data_age(model),
        health,
    ];
    parts.into_iter().flatten().collect()
}

/// The state of the connection. In an outage, a connection and a last known leader would mislead.
fn connection_status(model: &Model) -> Option<(String, Style)> {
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

/// Says that the data on the screen may be out of date, if a request is slow or has failed.
fn data_age(model: &Model) -> Option<(String, Style)> {
    let theme = &model.theme;
    let query = model.view.age_query();
    let answered_ms = query.and_then(|key| model.requests.answered(key));
    let age_ms = answered_ms.map(|answered_ms| model.now_ms.saturating_sub(answered_ms));

    let waiting_ms = model.waiting_ms();
    if let Some(waiting_ms) = waiting_ms.filter(|ms| *ms >= WAIT_CANCEL_MS) {
        return Some((format!("◌ waiting {}, esc cancels", span_of(waiting_ms)), theme.warn));
    }

    let is_slow = waiting_ms.is_some_and(|ms| ms >= WAIT_MARK_MS);
    let has_failed = query.is_some_and(|key| model.requests.error(key).is_some());
    match age_ms {
        Some(age) if is_slow || has_failed => {
            Some((format!("◌ stale {}", span_of(age)), theme.warn))
        }
        None if waiting_ms.is_some() => Some(("◌ loading".to_owned(), theme.dim)),
        _ => None,
    }
}

/// Draws the last notification until it expires. A long one grows upwards from `last_line`, because
/// its end usually says what to do.
pub fn toast(model: &Model, canvas: &mut Canvas<'_>, last_line: Rect) {
    let Some(toast) = model.toast.as_ref().filter(|toast| toast.until_ms > model.now_ms) else {
        return;
    };

    let (glyph, style) = tone(&model.theme, toast.tone);
    let mut lines = wrap(&toast.text, usize::from(last_line.width.saturating_sub(5)));
    if lines.len() > TOAST_LINES_MAX {
        lines.drain(TOAST_LINES_MAX - 2..lines.len() - 2);
        lines.get_mut(TOAST_LINES_MAX - 3).into_iter().for_each(|line| line.push('…'));
    }

    let height = u16::try_from(lines.len()).unwrap_or(1);
    let area = Rect { y: last_line.bottom().saturating_sub(height), height, ..last_line };
    Clear.render(area, canvas.buffer);
    canvas.text((area.x + 1, area.y), 1, glyph, style);
    for (y, line) in (area.y..).zip(&lines) {
        canvas.text((area.x + 3, y), area.width.saturating_sub(4), line, style);
    }
}
