//! The details of the node under the cursor: its alarms, replication, process and decisions.

use std::cmp::Reverse;

use bailiwick_policy::decide::request::{Reason, Verdict};
use bailiwick_rpc::api::{Build, ClusterStatus, NodeStatus};

use super::{build_of, incident, label, staleness_cell, version_report};
use crate::cli::cluster::health::{failure, has_quorum, lag};
use crate::cli::versions::versions;
use crate::console::reasons;
use crate::console::screens::prelude::*;
use crate::console::widgets::canvas::width;
use crate::console::widgets::chart::{Frame, bar};

/// The rows that the details need, without their frame and alarms.
pub const ROWS: u16 = 8;
/// The width of a fact's label, with its gap.
const LABEL_COLUMNS: u16 = 12;
/// The width from which the decisions fit beside the two panels of facts.
const THREE_PANELS_COLUMNS: u16 = 140;
/// The maximum width of a decision's label, with its sign.
const REASON_COLUMNS_MAX: u16 = 36;
/// The number of leading characters that are shown of the history hash.
const HASH_CHARS: usize = 16;

/// A label and its value.
type Fact = (&'static str, String);

pub fn draw(
    model: &Model,
    canvas: &mut Canvas<'_>,
    (area, frame): (Rect, Frame),
    status: &ClusterStatus,
    node: &NodeStatus,
) {
    let name = version_report(model).and_then(|report| report.name_of(node.id));
    let name = name.map(|name| format!(" ({name})")).unwrap_or_default();
    let title = |part: &str| format!("Node {}{name} · {part}", node.id);

    if node.error.is_some() {
        let inner = padded(frame.draw(canvas, area, (&title(failure(node)), &node.client), false));
        let lines = incident::details(model, status, node);
        return canvas.lines(inner, &folded(lines, inner.width.into()));
    }

    // The decisions go below the facts if there is room, or else beside them.
    let heights = [Constraint::Length(ROWS + frame.rows()), Constraint::Fill(1)];
    let [area, below] = Layout::vertical(heights).areas(area);
    let below = (below.height > frame.rows()).then_some(below);
    let has_third_panel = area.width >= THREE_PANELS_COLUMNS && below.is_none();
    let weights: &[u16] = if has_third_panel { &[3, 3, 4] } else { &[1, 1] };
    let areas = Layout::horizontal(weights.iter().copied().map(Constraint::Fill))
        .spacing(frame.gap())
        .split(area);

    let uptime = format!("up {}", span_of(node.uptime_s.saturating_mul(1_000)));
    let panels = [
        ("replication", "", replication_facts(model, status, node)),
        ("process", uptime.as_str(), process_facts(model, node)),
    ];
    for (area, (part, note, facts)) in areas.iter().zip(panels) {
        let inner = padded(frame.draw(canvas, *area, (&title(part), note), false));
        draw_facts(model, canvas, inner, &facts);
    }

    if let Some(area) = below.as_ref().or(areas.get(2)) {
        let inner = padded(frame.draw(canvas, *area, (&title("decisions"), "since start"), false));
        draw_decisions(model, canvas, inner, node);
    }
}

fn draw_facts(model: &Model, canvas: &mut Canvas<'_>, area: Rect, facts: &[Fact]) {
    let value_columns = area.width.saturating_sub(LABEL_COLUMNS);
    for (y, (label, value)) in (area.top()..area.bottom()).zip(facts) {
        canvas.text((area.x, y), area.width, label, model.theme.dim);
        canvas.text((area.x + LABEL_COLUMNS, y), value_columns, value, model.theme.text);
    }
}

fn padded(area: Rect) -> Rect {
    Rect { x: area.x + 2, width: area.width.saturating_sub(3), ..area }
}

fn replication_facts(model: &Model, status: &ClusterStatus, node: &NodeStatus) -> Vec<Fact> {
    let leader = node.leader.filter(|_| has_quorum(status));
    let leader = leader
        .map_or("unknown".to_owned(), |id| format!("{} in term {}", label(model, id), node.term));
    let staleness = staleness_cell(&model.theme, node).text;
    let bound = span_of(node.staleness_bound_ms);
    let members = node.members.iter().map(|member| match member.role.as_str() {
        "voter" => label(model, member.id),
        role => format!("{} ({role})", label(model, member.id)),
    });

    vec![
        ("leader", leader),
        ("staleness", format!("{staleness} (limit {bound})")),
        ("applied", format!("{}, {} behind", count(node.applied), count(lag(status, node)))),
        ("log", format!("{} last, {} committed", count(node.last_log), count(node.committed))),
        ("persisted", count(node.persisted)),
        ("snapshot", format!("{}, purged to {}", count(node.snapshot), count(node.purged))),
        ("read index", micros(node.read_index_us)),
        ("members", members.collect::<Vec<_>>().join(", ")),
        ("history", node.history_hash.chars().take(HASH_CHARS).collect()),
    ]
}

fn process_facts(model: &Model, node: &NodeStatus) -> Vec<Fact> {
    let build = build_of(model, node);
    let latency = format!("p50 {}, p99 {}", micros(node.write_p50_us), micros(node.write_p99_us));
    let checks = count(node.decisions.values().sum());
    let writes = format!("{}, {latency}", count(node.writes));
    let membership = node.members.iter().find(|member| member.id == node.id);

    vec![
        ("checks", checks),
        ("writes", writes),
        ("disk free", bytes(node.disk_free_bytes)),
        ("memory", bytes(node.resident_bytes)),
        (
            "build",
            format!("{}, commit {}", node.version, build.map_or("unknown", Build::commit_text)),
        ),
        ("supports", build.map_or("unknown".to_owned(), |build| versions(build.supports))),
        ("clients", node.client.clone()),
        ("peers", membership.map_or("not a member".to_owned(), |member| member.peer.clone())),
    ]
}

fn draw_decisions(model: &Model, canvas: &mut Canvas<'_>, area: Rect, node: &NodeStatus) {
    let theme = &model.theme;
    let mut decisions: Vec<(&String, &u64)> = node.decisions.iter().collect();
    decisions.sort_by_key(|(_, times)| Reverse(**times));
    let Some(max) = decisions.first().map(|(_, times)| **times) else {
        return canvas.centered(area, "No checks yet", theme.dim, "");
    };

    let label_columns = (area.width * 3 / 5).min(REASON_COLUMNS_MAX);
    let figure_columns = width(&count(max)) + 1;
    let bar_columns = area.width.saturating_sub(label_columns + figure_columns);

    for (y, (reason, times)) in (area.top()..area.bottom()).zip(decisions) {
        let (sign, style) = tone(theme, tone_of(reason));
        let label = reasons::describe(reason).unwrap_or(reason);
        canvas.text((area.x, y), 1, sign, style);
        canvas.text((area.x + 2, y), label_columns.saturating_sub(3), label, theme.text);
        bar(canvas, (area.x + label_columns, y), bar_columns, (*times, max), style);

        let figure = count(*times);
        let x = area.right().saturating_sub(width(&figure));
        canvas.text((x, y), width(&figure), &figure, theme.text);
    }
}

/// A newer node may send unknown reasons. They are denials unless they start with `permit`.
fn tone_of(reason: &str) -> Tone {
    match Reason::ALL.iter().find(|known| known.as_str() == reason).map(|known| known.verdict()) {
        Some(Verdict::Permit) => Tone::Good,
        Some(Verdict::Indeterminate) => Tone::Warn,
        None if reason.starts_with("permit") => Tone::Good,
        Some(Verdict::Deny) | None => Tone::Bad,
    }
}
