//! Cluster: every node with its figures, the members, and the progress of each in the log. Also
//! changes of the members: what a change would do is shown first, and typing the node's id confirms
//! it.

mod incident;
mod node;

use bailiwick_policy::ids::{OrgCode, Revision};
use bailiwick_rpc::api::{
    At, Build, ClusterStatus, ClusterVersion, MemberRef, NodeStatus, OverviewPart, OverviewRequest,
    VersionReport,
};

use super::answers::none_runs;
use super::home::is_operator;
use super::prelude::*;
use crate::cli::args::{ClusterVerb, Sure};
use crate::cli::cluster::health::{LAG_MANY, alarms, lag, lost_quorum};
use crate::cli::versions;
use crate::console::health::may_be_operator;
use crate::console::theme::Theme;
use crate::console::widgets::chart::{Frame, traffic_charts};

const TRAFFIC: QueryKey = QueryKey::Data(View::Cluster, 0);
const VERSIONS: QueryKey = QueryKey::Data(View::Cluster, 1);
const LAST_BACKUP: QueryKey = QueryKey::Data(View::Cluster, 2);
/// Milliseconds between reads of the builds, which change only when a node restarts.
const VERSIONS_EVERY_MS: u64 = 5_000;
/// Milliseconds between reads of the traffic.
const TRAFFIC_EVERY_MS: u64 = 2_000;
/// Milliseconds after which an unanswered read of the status puts the last one in doubt. A node
/// waits a second for a peer that does not answer.
const OVERDUE_MS: u64 = 1_500;

const NODE_ID: FormField = FormField::text("Node ID", "A number that no node has ever had.");
const PEER: FormField =
    FormField::text("Peer address", "The host:port at which other nodes reach it.").flag("--peer");
const CLIENT: FormField =
    FormField::text("Client address", "The host:port at which clients reach it.").flag("--client");

/// What the console knows about the cluster. Home shows it too.
#[derive(Clone, Debug, Default)]
pub struct Cluster {
    pub status: Option<ClusterStatus>,
}

pub static SCREEN: Screen = Screen {
    title: "Cluster",
    needs_org: false,
    keys: KEYS,
    age_query: Some(QueryKey::Status),
    queries,
    focus: |model| {
        Focus::Rows(model.cluster.status.as_ref().map_or(0, |status| status.nodes.len()))
    },
    copied: |model| current(model).map(|node| node.client.clone()),
    pane: |model| (pane_mut(model), 1),
    close: |model| std::mem::take(pane_mut(model)) > 0,
    draw,
    command_line: |_| Some(["cluster", "status"].map(str::to_owned).to_vec()),
    ..BLANK
};

const KEYS: &[Binding] = &[
    Binding::new(
        "open",
        "enter",
        "Details",
        "Show the node's figures and decisions",
        |model, _| {
            *pane_mut(model) = 1;
        },
    )
    .when(|model| {
        if pane(model) > 0 { Err("the node is already open") } else { role(model).map(drop) }
    }),
    incident::REPLACE,
    incident::BACK_UP,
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
    Binding::change(
        "upgrade-cluster",
        "V",
        "Upgrade",
        "Raise the cluster version, with a preview",
        |model, _| {
            let upgrade = Subcommand::Cluster(ClusterVerb::Upgrade { sure: Sure::default() });
            let command = Invocation::shown_as(upgrade, &["cluster", "upgrade"]);
            command_line::ask(model, command, None, None);
        },
    )
    .when(|model| {
        can_change(model)?;
        let report = report(model).ok_or("the nodes have not reported their builds")?;
        if report.available_upgrade().is_some() {
            Ok(())
        } else if report.nodes.iter().any(|node| node.build.is_none()) {
            Err("every member must be reachable")
        } else if report.newest() > report.common_max() {
            Err("install the new build on every node first")
        } else {
            Err("the cluster is at the newest version")
        }
    }),
];

/// The builds of the members, unless the last request for them failed.
fn report(model: &Model) -> Option<&VersionReport> {
    match (model.requests.reply(VERSIONS), model.requests.error(VERSIONS)) {
        (Some((_, Response::Versions(report))), None) => Some(report),
        _ => None,
    }
}

/// A member's name, which stays when it is replaced, or else its node ID.
fn label(model: &Model, id: u64) -> String {
    report(model).and_then(|report| report.name_of(id)).map_or(format!("n{id}"), str::to_owned)
}

fn build_of<'a>(model: &'a Model, node: &NodeStatus) -> Option<&'a Build> {
    report(model)?.build_of(node.id)
}

fn cluster_version(model: &Model) -> Option<ClusterVersion> {
    let result = report(model).map(Ok).or_else(|| model.requests.error(VERSIONS).map(Err));
    versions::cluster_version(result?)
}

/// Reads the cluster version again, without waiting for the next interval.
pub(super) fn refresh_versions(model: &mut Model) {
    model.requests.forget(VERSIONS);
}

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
    let lines = [(NODE_ID, ""), (PEER, ""), (CLIENT, "")];
    let build = |[id, peer, client]: [FormEntry; 3]| {
        Ok(Subcommand::Cluster(ClusterVerb::Add {
            id: MemberRef::Id(id.parse_required(str::parse)?),
            peer: Some(peer.required()?),
            client: Some(client.required()?),
            sure: Sure::default(),
        }))
    };
    Form::command("Add a node", note, &["cluster", "add"], lines, build).open(model);
}

/// Previews a membership change for the node under the cursor.
fn ask(model: &mut Model, words: &[&str], verb: fn(MemberRef, Sure) -> ClusterVerb) {
    let Some(id) = current(model).map(|node| node.id) else { return };
    let verb = verb(MemberRef::Id(id), Sure::default());
    let mut command = Invocation::shown_as(Subcommand::Cluster(verb), words);
    command.words.push(id.to_string());
    command_line::ask(model, command, None, None);
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    if !may_be_operator(model) {
        return Ok(Vec::new());
    }
    let versions = Query::read(VERSIONS, Read::Versions, Fresh::Every(VERSIONS_EVERY_MS));
    let backup = Query::read(LAST_BACKUP, Read::LastBackup, Fresh::Every(VERSIONS_EVERY_MS));
    let always = [traffic_query(TRAFFIC, None), versions, backup];
    Ok(always.into_iter().chain(incident::query(model)).collect())
}

/// The query for the traffic of an org, or of all orgs.
pub(super) fn traffic_query(key: QueryKey, org: Option<OrgCode>) -> Query {
    let part = if org.is_some() { OverviewPart::Traffic } else { OverviewPart::ClusterTraffic };
    let read = Read::Overview(OverviewRequest { org, part, at: At::Local });
    Query::read(key, read, Fresh::Every(TRAFFIC_EVERY_MS))
}

/// Draws the answer to a [`traffic_query`].
pub(super) fn draw_traffic(
    model: &Model,
    canvas: &mut Canvas<'_>,
    (area, frame): (Rect, Frame),
    key: QueryKey,
) {
    let reply = match model.requests.reply(key) {
        Some((_, Response::Overview(reply))) => Some(reply),
        _ => None,
    };
    let remark = match (reply, model.requests.error(key)) {
        (None, None) => "Loading…".to_owned(),
        (None, Some(error)) => format!("Not available: {error}"),
        (Some(_), Some(_)) => "outdated".to_owned(),
        (Some(reply), None) if !reply.silent.is_empty() => "partial".to_owned(),
        (Some(_), None) => String::new(),
    };
    traffic_charts(canvas, area, frame, reply.and_then(|reply| reply.traffic.as_ref()), &remark);
}

/// Handles the status of the nodes.
pub fn on_status(model: &mut Model, status: ClusterStatus) {
    model.revision =
        status.nodes.iter().map(|node| node.revision).fold(model.revision, Revision::max);
    model.cluster.status = Some(status);
}

/// Whether the last status may no longer be true, because a newer one failed or is overdue.
pub fn is_outdated(model: &Model) -> bool {
    let is_overdue = |since| model.now_ms.saturating_sub(since) >= OVERDUE_MS;
    model.requests.error(QueryKey::Status).is_some()
        || model.requests.since(QueryKey::Status).is_some_and(is_overdue)
}

fn state(model: &Model, node: &NodeStatus) -> Cell {
    let theme = &model.theme;
    let (glyph, style) = match node.state.as_str() {
        _ if is_outdated(model) => ("◌ was", theme.dim),
        // A leader keeps its state until another is elected, which never happens without a quorum.
        _ if model.cluster.status.as_ref().and_then(lost_quorum).is_some() => {
            return Cell::new("▲ no quorum", theme.warn);
        }
        "leader" => ("★", theme.accent),
        "follower" | "learner" => ("✓", theme.good),
        "shutdown" => ("✗", theme.bad),
        _ => ("▲", theme.warn),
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
    (text("node", 4, 12, 0), |model, node| label(model, node.id).into()),
    (text("state", 12, 15, 0), state),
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
    (figure("writes", 9, 12), |_, node| count(node.writes).into()),
    (figure("disk free", 9, 11), |_, node| bytes(node.disk_free_bytes).into()),
    (figure("memory", 9, 13), |_, node| bytes(node.resident_bytes).into()),
    (figure("uptime", 7, 14), |_, node| span_of(node.uptime_s.saturating_mul(1_000)).into()),
    (text("address", 15, 24, 15), |model, node| Cell::new(node.client.as_str(), model.theme.dim)),
    (text("version", 7, 12, 16), |model, node| Cell::new(node.version.as_str(), model.theme.dim)),
    (text("commit", 8, 8, 8), |model, node| {
        Cell::new(build_of(model, node).map_or("unknown", Build::commit_text), model.theme.dim)
    }),
];

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let Some(status) = &model.cluster.status else {
        return absent(canvas, area, &model.load(QueryKey::Status), false, ("", ""));
    };
    let frame = Frame::fitting(area);
    if let Some(current) = current(model).filter(|_| pane(model) > 0) {
        return node::draw(model, canvas, (area, frame), status, current);
    }

    let notices = folded(notices(model, status), usize::from(area.width.saturating_sub(5)));
    let notice_rows = u16::try_from(notices.len()).unwrap_or(u16::MAX).min(area.height / 2);
    let node_rows = u16::try_from(status.nodes.len())
        .unwrap_or(u16::MAX)
        .min(area.height.saturating_sub(3 + notice_rows))
        .saturating_add(2);
    let border_rows = frame.rows() - 1;
    let rest = area.height.saturating_sub(node_rows + notice_rows + border_rows);
    let mut chart_rows = rest.saturating_sub(node::ROWS + frame.rows());
    if chart_rows < 3 || status.nodes.iter().any(|node| node.error.is_some()) {
        chart_rows = 0;
    }
    let detail_rows = (rest - chart_rows).min(node::ROWS + frame.rows());
    let [mut nodes, below, details, charts, _] = Layout::vertical([
        Constraint::Length(node_rows),
        Constraint::Length(notice_rows + border_rows),
        Constraint::Length(detail_rows),
        Constraint::Length(chart_rows),
        Constraint::Fill(1),
    ])
    .areas(area);
    if frame == Frame::Boxed {
        // The table draws its title over the top of the box.
        frame.draw(canvas, nodes.union(below), ("", ""), true);
        nodes = Rect { x: nodes.x + 1, width: nodes.width.saturating_sub(3), ..nodes };
    }
    draw_nodes(model, canvas, nodes, status);
    canvas.lines(
        Rect { x: nodes.x + 3, width: nodes.width.saturating_sub(3), height: notice_rows, ..below },
        &notices,
    );
    if let Some(current) = current(model) {
        node::draw(model, canvas, (details, frame), status, current);
    }
    if chart_rows > 0 {
        draw_traffic(model, canvas, (charts, frame), TRAFFIC);
    }
}

/// The lines below the table: a failed refresh, the quorum, the builds, and the alarms.
fn notices(model: &Model, status: &ClusterStatus) -> Vec<TextLine> {
    let (theme, mut lines) = (&model.theme, Vec::new());
    if let Some(error) = model.requests.error(QueryKey::Status) {
        lines.push((format!("▲ refresh failed: {error}"), theme.warn));
    }
    match lost_quorum(status) {
        Some(consequence) => lines.push((format!("✗ {consequence}"), theme.bad)),
        None if status.quorum.is_empty() => {}
        None => lines.push((status.quorum.clone(), theme.dim)),
    }
    lines.extend(incident::notices(model, status));
    if let Some((_, Response::LastBackup(time))) = model.requests.reply(LAST_BACKUP)
        && lost_quorum(status).is_none()
    {
        lines.push(match time {
            Some(time) => (format!("Last backup: {}", ago(model.wall_ms, time.0)), theme.dim),
            None => ("▲ No backup is recorded: press b to take one".to_owned(), theme.warn),
        });
    }
    if let Some(report) = report(model) {
        lines.extend(versions::advice(report).map(|advice| (format!("▲ {advice}"), theme.warn)));
        if versions::is_mixed(report) {
            let builds = versions::build_lines(report).into_iter();
            lines.extend(builds.map(|line| (format!("  {line}"), theme.dim)));
        }
    }
    lines.extend(alarms(status).into_iter().map(|alarm| (format!("✗ {alarm}"), theme.bad)));
    lines
}

fn draw_nodes(model: &Model, canvas: &mut Canvas<'_>, area: Rect, status: &ClusterStatus) {
    let columns: Vec<Column> = FIELDS.iter().map(|(column, _)| *column).collect();
    let version = cluster_version(model).map(|version| format!("cluster version {version} · "));
    let note = format!("{}reported by node {}", version.unwrap_or_default(), status.answered_by);
    let table = Table { note, ..Table::new("Nodes", &columns, true) };
    table.rows(canvas, area, &status.nodes, Some(model.cursor(View::Cluster)), |_, node| {
        match &node.error {
            // The details below the table give the reason.
            Some(_) => {
                let text =
                    format!("{:<6} ✗ {}", label(model, node.id), incident::condition(model, node));
                vec![Cell::new(text, model.theme.bad)].into()
            }
            None => FIELDS.iter().map(|(_, cell)| cell(model, node)).collect::<Vec<_>>().into(),
        }
    });
}
