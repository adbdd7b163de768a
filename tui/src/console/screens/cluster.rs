//! Cluster: every node with its figures, the members, and the progress of each in the log. Also changes of the members: what
//! a change would do is shown first, and typing the node's id confirms it.

use std::cmp::Reverse;
use std::collections::VecDeque;

use bailiwick_policy::decision::{Reason, Verdict};
use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::{ClusterStatus, NodeStatus};
use ratatui::layout::Margin;
use ratatui::style::Style;
use ratatui::widgets::{RenderDirection, Sparkline, Widget};

use super::answers::none_runs;
use super::prelude::*;
use super::pulse::is_operator;
use crate::cli::args::{ClusterVerb, Sure};
use crate::cli::cluster::{LAG_MANY, lag, quorum};
use crate::console::theme::Theme;

/// Maximum number of samples in each sparkline, one a second.
const SAMPLES_MAX: usize = 240;

/// What the console knows about the cluster. Pulse shows it too.
#[derive(Clone, Debug, Default)]
pub struct Cluster {
    pub status: Option<ClusterStatus>,
    /// Checks in each of the last seconds, and how many of them were denied; the newest first. Only operators are told.
    pub samples: VecDeque<(u64, u64)>,
    /// When the status came, by the monotonic clock.
    came_ms: u64,
}

pub static SCREEN: Screen = Screen {
    title: "Cluster",
    needs_org: false,
    keys: KEYS,
    age_query: Some(QueryKey::Status),
    focus: |model| {
        Focus::Rows(model.cluster.status.as_ref().map_or(0, |status| status.nodes.len()))
    },
    copied: |model| current(model).map(|node| node.client.clone()),
    draw,
    command_line: |_| Some(["cluster", "status"].map(str::to_owned).to_vec()),
    ..BLANK
};

const KEYS: &[Binding] = &[
    Binding::change(
        "add-member",
        "n",
        "Add",
        "Add a node as a learner (a non-voting replica)",
        |model, _| add_node(model),
    )
    .when(can_change),
    Binding::change(
        "promote-member",
        "U",
        "Promote",
        "Promote the learner to a voter",
        |model, _| {
            ask(model, &["cluster", "promote"], |id, sure| ClusterVerb::Promote { id, sure })
        },
    )
    .when(|model| {
        can_change(model).and_then(|()| {
            if role(model)? == "voter" { Err("the node is already a voter") } else { Ok(()) }
        })
    }),
    Binding::change(
        "remove-member",
        "d delete",
        "Remove",
        "Remove the node permanently (its ID cannot be reused)",
        |model, _| ask(model, &["cluster", "remove"], |id, sure| ClusterVerb::Remove { id, sure }),
    )
    .when(|model| can_change(model).and_then(|()| role(model).map(|_| ()))),
    Binding::change(
        "transfer-leadership",
        "m",
        "Make leader",
        "Transfer leadership to the node",
        |model, _| {
            ask(model, &["cluster", "transfer", "--to"], |id, sure| ClusterVerb::Transfer {
                to: Some(id),
                sure,
            })
        },
    )
    .when(|model| {
        can_change(model).and_then(|()| {
            if role(model)? == "learner" {
                Err("promote the learner to a voter first")
            } else {
                Ok(())
            }
        })
    }),
];

fn current(model: &Model) -> Option<&NodeStatus> {
    model.cluster.status.as_ref()?.nodes.get(model.cursor(View::Cluster).at)
}

fn role(model: &Model) -> Result<&str, &'static str> {
    current(model).map(|node| node.role.as_str()).ok_or("no node selected")
}

fn can_change(model: &Model) -> Result<(), &'static str> {
    is_operator(model)?;
    none_runs(model)
}

fn add_node(model: &mut Model) {
    let note = "Enter a node ID that has never been used, and the host:port of the node's peer \
        and client listeners.";
    let lines = [("id", ""), ("--peer", ""), ("--client", "")];
    let build = |[id, peer, client]: [FormEntry; 3]| {
        Ok(Subcommand::Cluster(ClusterVerb::Add {
            id: id.parse_required(str::parse)?,
            peer: peer.required()?,
            client: client.required()?,
            sure: Sure::default(),
        }))
    };
    Form::command("Add a node", note, &["cluster", "add"], lines, build).open(model);
}

/// Previews a membership change for the node under the cursor.
fn ask(model: &mut Model, words: &[&str], verb: fn(u64, Sure) -> ClusterVerb) {
    let Some(id) = current(model).map(|node| node.id) else { return };
    let mut command = Invocation::shown_as(Subcommand::Cluster(verb(id, Sure::default())), words);
    command.words.push(id.to_string());
    command_line::ask(model, command, None, None);
}

/// Handles the status of the nodes.
pub fn on_status(model: &mut Model, status: ClusterStatus) {
    let cluster = &mut model.cluster;
    let elapsed_ms = model.now_ms.saturating_sub(cluster.came_ms).max(1);
    if let Some(before) = cluster
        .status
        .as_ref()
        .filter(|_| status.nodes.iter().any(|node| !node.decisions.is_empty()))
    {
        let before = |node: &NodeStatus| {
            before.nodes.iter().find(|was| was.id == node.id && was.error.is_none())
        };
        let per_second = |total: fn(&NodeStatus) -> u64| {
            // A node that was restarted counts from 0 again.
            let grown: u64 = status
                .nodes
                .iter()
                .filter_map(|node| Some(total(node).saturating_sub(total(before(node)?))))
                .sum();
            grown.saturating_mul(1_000) / elapsed_ms
        };
        cluster.samples.push_front((per_second(checks), per_second(denies)));
        cluster.samples.truncate(SAMPLES_MAX);
    }
    model.revision =
        status.nodes.iter().map(|node| node.revision).fold(model.revision, Revision::max);
    (cluster.status, cluster.came_ms) = (Some(status), model.now_ms);
}

/// Checks that a node has answered since it started.
fn checks(node: &NodeStatus) -> u64 {
    node.decisions.values().sum()
}

/// Checks that it has denied. A newer node may send unknown reasons; they count as a deny unless they start with "permit".
fn denies(node: &NodeStatus) -> u64 {
    let known = |reason: &str| Reason::ALL.iter().find(|known| known.as_str() == reason);
    let is_deny = |reason: &str| {
        known(reason)
            .map_or(!reason.starts_with("permit"), |known| known.verdict() == Verdict::Deny)
    };
    node.decisions.iter().filter(|(reason, _)| is_deny(reason)).map(|(_, n)| n).sum()
}

fn state(theme: &Theme, node: &NodeStatus) -> Cell {
    let (glyph, style) = match node.state.as_str() {
        "leader" => ("★", theme.accent),
        "candidate" => ("▲", theme.warn),
        "shutdown" => ("✗", theme.bad),
        _ => ("✓", theme.text),
    };
    Cell::new(format!("{glyph} {}", node.state), style)
}

fn staleness(theme: &Theme, node: &NodeStatus) -> Cell {
    let Some(ms) = node.staleness_ms else { return Cell::new("unknown", theme.warn) };
    let bound = node.staleness_bound_ms;
    let style = match ms {
        _ if bound == 0 || ms <= bound / 2 => theme.text,
        _ if ms <= bound => theme.warn,
        _ => theme.bad,
    };
    Cell::new(if ms < 1_000 { format!("{ms} ms") } else { span_of(ms) }, style)
}

const FIELDS: &[FieldOf<NodeStatus>] = &[
    (text("node", 4, 5, 0), |_, node| format!("n{}", node.id).into()),
    (text("state", 12, 14, 0), |model, node| state(&model.theme, node)),
    (text("role", 7, 8, 8), |_, node| node.role.as_str().into()),
    (figure("term", 5, 5), |_, node| node.term.to_string().into()),
    (figure("applied", 10, 1), |_, node| count(node.applied).into()),
    (figure("committed", 10, 6), |_, node| count(node.committed).into()),
    (figure("last log", 10, 10), |_, node| count(node.last_log).into()),
    (figure("lag", 6, 2), |model, node| {
        let behind = model.cluster.status.as_ref().map_or(0, |status| lag(status, node));
        Cell::new(
            count(behind),
            if behind > LAG_MANY { model.theme.warn } else { model.theme.text },
        )
    }),
    (figure("revision", 9, 4), |_, node| count(node.revision.0).into()),
    (figure("stale", 8, 3), |model, node| staleness(&model.theme, node)),
    (figure("read index", 10, 9), |_, node| micros(node.read_index_us).into()),
    (figure("write p99", 9, 7), |_, node| micros(node.write_p99_us).into()),
    (figure("writes", 9, 12), |model, node| {
        is_operator(model).map(|()| count(node.writes)).unwrap_or_default().into()
    }),
    (figure("disk free", 9, 11), |_, node| bytes(node.disk_free_bytes).into()),
    (figure("memory", 9, 13), |_, node| bytes(node.resident_bytes).into()),
    (figure("uptime", 7, 14), |_, node| span_of(node.uptime_s.saturating_mul(1_000)).into()),
    (text("address", 15, 24, 15), |model, node| Cell::new(node.client.as_str(), model.theme.dim)),
    (text("version", 7, 12, 16), |model, node| Cell::new(node.version.as_str(), model.theme.dim)),
];

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let theme = &model.theme;
    let Some(status) = &model.cluster.status else {
        return absent(canvas, area, &model.load(QueryKey::Status), false, ("", ""));
    };
    let error = model
        .requests
        .error(QueryKey::Status)
        .map(|error| (format!("▲ refresh failed: {error}"), theme.warn));
    let (is_lost, quorum) = quorum(status);
    let (glyph, style) = tone(theme, if is_lost { Tone::Bad } else { Tone::Plain });
    let quorum = (!quorum.is_empty()).then(|| (format!("{glyph} {quorum}"), style));
    let told = folded(error.into_iter().chain(quorum), usize::from(area.width.saturating_sub(2)));
    let lines = u16::try_from(told.len()).unwrap_or(1);
    let height = u16::try_from(status.nodes.len())
        .unwrap_or(3)
        .min(area.height.saturating_sub(3 + lines))
        .saturating_add(2);
    let bars = if area.height >= height + 17 { 5 } else { 0 };
    let [nodes, below, busy, detail] = Layout::vertical([
        Constraint::Length(height),
        Constraint::Length(lines),
        Constraint::Length(bars),
        Constraint::Min(0),
    ])
    .areas(area);
    canvas.lines(Rect { x: below.x + 2, width: below.width.saturating_sub(2), ..below }, &told);
    how_busy(model, canvas, busy);
    let columns: Vec<Column> = FIELDS.iter().map(|(column, _)| *column).collect();
    let title = format!("Nodes (reported by node {})", status.answered_by);
    let table = Table::new(&title, &columns, true);
    table.rows(canvas, nodes, &status.nodes, Some(model.cursor(View::Cluster)), |_, node| {
        match &node.error {
            // The reason takes the whole row.
            Some(error) => {
                vec![Cell::new(format!("n{:<4} ✗ unreachable: {error}", node.id), theme.bad)].into()
            }
            None => FIELDS.iter().map(|(_, cell)| cell(model, node)).collect::<Vec<_>>().into(),
        }
    });
    if let Some(node) = current(model) {
        about(model, canvas, detail, status, node);
    }
}

/// Checks and denies of the last minutes.
fn how_busy(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    type Line = (&'static str, fn(&(u64, u64)) -> u64, Style);
    let lines: [Line; 2] = [
        ("checks/s", |(checks, _)| *checks, model.theme.good),
        ("denied/s", |(_, denies)| *denies, model.theme.warn),
    ];
    let halves: [Rect; 2] =
        Layout::horizontal([Constraint::Fill(1), Constraint::Fill(1)]).areas(area);
    for ((name, value, style), half) in lines.into_iter().zip(halves) {
        let now =
            model.cluster.samples.front().map(|sample| count(value(sample))).unwrap_or_default();
        let inner = canvas.titled(half, name, &now, false).inner(Margin::new(1, 0));
        let newest = || model.cluster.samples.iter().take(usize::from(inner.width)).map(value);
        // A value above 0 is always visible.
        let least = newest().max().unwrap_or(0).div_ceil(8 * u64::from(inner.height.max(1)));
        let bars = newest().map(|n| if n > 0 { n.max(least) } else { 0 });
        Sparkline::default()
            .data(bars)
            .direction(RenderDirection::RightToLeft)
            .style(style)
            .render(inner, canvas.buffer);
    }
}

/// All that is known of a node, or why it doesn't answer.
fn about(
    model: &Model,
    canvas: &mut Canvas<'_>,
    area: Rect,
    status: &ClusterStatus,
    node: &NodeStatus,
) {
    let theme = &model.theme;
    let inner = canvas.titled(area, &format!("Node {}", node.id), &node.client, false);
    let inner = Rect { x: inner.x + 1, width: inner.width.saturating_sub(1), ..inner };
    if let Some(error) = &node.error {
        return canvas
            .lines(inner, &folded([(error.clone(), theme.bad)], usize::from(inner.width)));
    }
    // An alarm ends with its remedy, so it is never cut to a column.
    let alarms = folded(
        node.alarms.iter().map(|alarm| (format!("alarm: {alarm}"), theme.bad)),
        usize::from(inner.width),
    );
    let [top, inner] = Layout::vertical([
        Constraint::Length(u16::try_from(alarms.len()).unwrap_or(u16::MAX)),
        Constraint::Fill(1),
    ])
    .areas(inner);
    canvas.lines(top, &alarms);
    let facts = facts(model, status, node);
    let columns = if inner.width >= 150 {
        3
    } else if inner.width >= 76 {
        2
    } else {
        1
    };
    // Fill the columns one after the other, with about the same number of facts in each.
    let each = facts.len().div_ceil(columns).min(usize::from(inner.height)).max(1);
    let areas = Layout::horizontal(vec![Constraint::Fill(1); columns]).spacing(2).split(inner);
    areas.iter().zip(facts.chunks(each)).for_each(|(column, facts)| canvas.lines(*column, facts));
}

fn facts(model: &Model, status: &ClusterStatus, node: &NodeStatus) -> Vec<TextLine> {
    let mut facts = vec![
        ("log", format!("{} last, {} committed", count(node.last_log), count(node.committed))),
        ("applied", format!("{}, {} behind", count(node.applied), count(lag(status, node)))),
        ("persisted", count(node.persisted)),
        ("snapshot", format!("{}, purged to {}", count(node.snapshot), count(node.purged))),
        (
            "leader",
            node.leader.map_or("unknown".to_owned(), |id| format!("n{id} in term {}", node.term)),
        ),
        (
            "staleness",
            format!(
                "{} (limit {})",
                staleness(&model.theme, node).text,
                span_of(node.staleness_bound_ms)
            ),
        ),
        ("read index", micros(node.read_index_us)),
        (
            "writes",
            format!(
                "{}p50 {}, p99 {}",
                is_operator(model).map(|()| count(node.writes) + ", ").unwrap_or_default(),
                micros(node.write_p50_us),
                micros(node.write_p99_us)
            ),
        ),
        ("disk free", bytes(node.disk_free_bytes)),
        ("memory", bytes(node.resident_bytes)),
        (
            "version",
            format!("{}, up {}", node.version, span_of(node.uptime_s.saturating_mul(1_000))),
        ),
        ("history", node.history_hash.chars().take(16).collect()),
        (
            "checks",
            is_operator(model).map_or("operators only".to_owned(), |()| count(checks(node))),
        ),
    ];
    let mut reasons: Vec<_> = node.decisions.iter().collect();
    reasons.sort_by_key(|(_, times)| Reverse(**times));
    facts.extend(
        reasons
            .into_iter()
            .take(4)
            .map(|(reason, times)| ("", format!("{reason} {}", count(*times)))),
    );
    facts.extend(node.members.iter().map(|member| {
        (
            "member",
            format!("n{}: {} {} (peers {})", member.id, member.role, member.client, member.peer),
        )
    }));
    facts
        .into_iter()
        .map(|(name, value)| (format!("{name:<12} {value}"), model.theme.text))
        .collect()
}
