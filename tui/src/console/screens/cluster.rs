//! Cluster: every node with its metrics and its progress in the log, and membership changes. A
//! change is previewed first, and typing the node's ID confirms it.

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

/// The traffic charts are hidden if fewer rows are left for them.
const CHART_ROWS_MIN: u16 = 3;
/// The rows that the table's title and column headings take.
const TABLE_HEADER_ROWS: u16 = 2;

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
    .when(can_open),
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
            preview_change(model, &["cluster", "promote"], |id, sure| ClusterVerb::Promote {
                id,
                sure,
            })
        },
    )
    .when(can_promote),
    Binding::change(
        "remove-member",
        "d delete",
        "Remove",
        "Remove the node permanently (its ID cannot be reused)",
        |model, _| {
            preview_change(model, &["cluster", "remove"], |id, sure| ClusterVerb::Remove {
                id,
                sure,
            })
        },
    )
    .when(can_remove),
    Binding::change(
        "transfer-leadership",
        "m",
        "Make leader",
        "Transfer leadership to the node",
        |model, _| {
            preview_change(model, &["cluster", "transfer", "--to"], |id, sure| {
                ClusterVerb::Transfer { to: Some(id), sure }
            })
        },
    )
    .when(can_become_leader),
    Binding::change(
        "upgrade-cluster",
        "V",
        "Upgrade",
        "Raise the cluster version, with a preview",
        |model, _| preview_upgrade(model),
    )
    .when(can_upgrade),
];

/// The builds of the members, unless the last request for them failed.
fn version_report(model: &Model) -> Option<&VersionReport> {
    match (model.requests.reply(VERSIONS), model.requests.error(VERSIONS)) {
        (Some((_, Response::Versions(report))), None) => Some(report),
        _ => None,
    }
}

/// A member's name, which stays when it is replaced, or else its node ID.
fn label(model: &Model, id: u64) -> String {
    version_report(model)
        .and_then(|report| report.name_of(id))
        .map_or(format!("n{id}"), str::to_owned)
}

fn build_of<'a>(model: &'a Model, node: &NodeStatus) -> Option<&'a Build> {
    version_report(model)?.build_of(node.id)
}

fn cluster_version(model: &Model) -> Option<ClusterVersion> {
    version_report(model)?.cluster_version()
}

/// Reads the cluster version again, without waiting for the next interval.
pub(super) fn refresh_versions(model: &mut Model) {
    model.requests.forget(VERSIONS);
}

fn current(model: &Model) -> Option<&NodeStatus> {
    model.cluster.status.as_ref()?.nodes.get(model.cursor(View::Cluster).at)
}

fn selected_role(model: &Model) -> Result<&str, &'static str> {
    current(model).map(|node| node.role.as_str()).ok_or("no node selected")
}

fn can_change(model: &Model) -> Result<(), &'static str> {
    is_operator(model)?;
    none_runs(model)
}

fn can_open(model: &Model) -> Result<(), &'static str> {
    if pane(model) > 0 { Err("the node is already open") } else { selected_role(model).map(drop) }
}

fn can_promote(model: &Model) -> Result<(), &'static str> {
    can_change(model)?;
    if selected_role(model)? == "voter" { Err("the node is already a voter") } else { Ok(()) }
}

fn can_remove(model: &Model) -> Result<(), &'static str> {
    can_change(model)?;
    selected_role(model).map(drop)
}

fn can_become_leader(model: &Model) -> Result<(), &'static str> {
    can_change(model)?;
    if selected_role(model)? == "learner" {
        Err("promote the learner to a voter first")
    } else {
        Ok(())
    }
}

fn can_upgrade(model: &Model) -> Result<(), &'static str> {
    can_change(model)?;
    let report = version_report(model).ok_or("the nodes have not reported their builds")?;

    if report.available_upgrade().is_some() {
        Ok(())
    } else if report.nodes.iter().any(|node| node.build.is_none()) {
        Err("every member must be reachable")
    } else if report.newest() > report.common_max() {
        Err("install the new build on every node first")
    } else {
        Err("the cluster is at the newest version")
    }
}

fn preview_upgrade(model: &mut Model) {
    let upgrade = Subcommand::Cluster(ClusterVerb::Upgrade { sure: Sure::default() });
    let command = Invocation::shown_as(upgrade, &["cluster", "upgrade"]);
    command_line::ask(model, command, None, None);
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
fn preview_change(model: &mut Model, words: &[&str], verb: fn(MemberRef, Sure) -> ClusterVerb) {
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

fn state_cell(model: &Model, node: &NodeStatus) -> Cell {
    let theme = &model.theme;
    if is_outdated(model) {
        return Cell::new(format!("◌ was {}", node.state), theme.dim);
    }
    // A leader keeps its state until another is elected, which never happens without a quorum.
    if model.cluster.status.as_ref().and_then(lost_quorum).is_some() {
        return Cell::new("▲ no quorum", theme.warn);
    }

    let (glyph, style) = match node.state.as_str() {
        "leader" => ("★", theme.accent),
        "follower" | "learner" => ("✓", theme.good),
        "shutdown" => ("✗", theme.bad),
        _ => ("▲", theme.warn),
    };
    Cell::new(format!("{glyph} {}", node.state), style)
}

fn staleness_cell(theme: &Theme, node: &NodeStatus) -> Cell {
    let Some(ms) = node.staleness_ms else { return Cell::new("unknown", theme.warn) };

    let bound = node.staleness_bound_ms;
    let style = if bound == 0 || ms <= bound / 2 {
        theme.text
    } else if ms <= bound {
        theme.warn
    } else {
        theme.bad
    };

    Cell::new(if ms < 1_000 { format!("{ms} ms") } else { span_of(ms) }, style)
}

fn lag_cell(model: &Model, node: &NodeStatus) -> Cell {
    let behind = model.cluster.status.as_ref().map_or(0, |status| lag(status, node));
    let style = if behind > LAG_MANY { model.theme.warn } else { model.theme.text };
    Cell::new(count(behind), style)
}

const FIELDS: &[FieldOf<NodeStatus>] = &[
    (text("node", 4, 12, 0), |model, node| label(model, node.id).into()),
    (text("state", 12, 15, 0), state_cell),
    (text("role", 7, 8, 8), |_, node| node.role.as_str().into()),
    (figure("term", 5, 5), |_, node| node.term.to_string().into()),
    (figure("applied", 10, 1), |_, node| count(node.applied).into()),
    (figure("committed", 10, 6), |_, node| count(node.committed).into()),
    (figure("last log", 10, 10), |_, node| count(node.last_log).into()),
    (figure("lag", 6, 2), lag_cell),
    (figure("revision", 9, 4), |_, node| count(node.revision.0).into()),
    (figure("stale", 8, 3), |model, node| staleness_cell(&model.theme, node)),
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
    let heights = section_heights(area, frame, status, notice_rows);
    let [mut nodes, below, details, charts, _] = Layout::vertical([
        Constraint::Length(heights.table),
        Constraint::Length(heights.notices),
        Constraint::Length(heights.details),
        Constraint::Length(heights.charts),
        Constraint::Fill(1),
    ])
    .areas(area);

    if frame == Frame::Boxed {
        // The table draws its title over the top of the box.
        frame.draw(canvas, nodes.union(below), ("", ""), true);
        nodes = Rect { x: nodes.x + 1, width: nodes.width.saturating_sub(3), ..nodes };
    }
    draw_nodes(model, canvas, nodes, status);
    let notice_area =
        Rect { x: nodes.x + 3, width: nodes.width.saturating_sub(3), height: notice_rows, ..below };
    canvas.lines(notice_area, &notices);

    if let Some(current) = current(model) {
        node::draw(model, canvas, (details, frame), status, current);
    }
    if heights.charts > 0 {
        draw_traffic(model, canvas, (charts, frame), TRAFFIC);
    }
}

/// The rows that each section of the screen gets, from top to bottom.
struct Heights {
    table: u16,
    /// The notices, and the lower border of the table's frame.
    notices: u16,
    details: u16,
    charts: u16,
}

/// Divides the screen's rows among its sections. The charts get what the others leave.
fn section_heights(area: Rect, frame: Frame, status: &ClusterStatus, notice_rows: u16) -> Heights {
    let node_count = u16::try_from(status.nodes.len()).unwrap_or(u16::MAX);
    let room_for_nodes = area.height.saturating_sub(TABLE_HEADER_ROWS + 1 + notice_rows);
    let table = node_count.min(room_for_nodes).saturating_add(TABLE_HEADER_ROWS);
    let notices = notice_rows + (frame.rows() - 1);

    let rest = area.height.saturating_sub(table + notices);
    let full_details = node::ROWS + frame.rows();
    let spare = rest.saturating_sub(full_details);
    let has_failed_node = status.nodes.iter().any(|node| node.error.is_some());
    let charts = if spare < CHART_ROWS_MIN || has_failed_node { 0 } else { spare };

    Heights { table, notices, details: (rest - charts).min(full_details), charts }
}

/// The lines below the table: a failed refresh, the quorum, the builds, and the alarms.
fn notices(model: &Model, status: &ClusterStatus) -> Vec<TextLine> {
    let theme = &model.theme;
    let mut lines = Vec::new();

    if let Some(error) = model.requests.error(QueryKey::Status) {
        lines.push((format!("▲ refresh failed: {error}"), theme.warn));
    }
    match lost_quorum(status) {
        Some(consequence) => lines.push((format!("✗ {consequence}"), theme.bad)),
        None if status.quorum.is_empty() => {}
        None => lines.push((status.quorum.clone(), theme.dim)),
    }

    lines.extend(incident::notices(model, status));
    if lost_quorum(status).is_none() {
        lines.extend(backup_notice(model));
    }
    lines.extend(version_notices(model));
    lines.extend(alarms(status).into_iter().map(|alarm| (format!("✗ {alarm}"), theme.bad)));
    lines
}

fn backup_notice(model: &Model) -> Option<TextLine> {
    let theme = &model.theme;
    let (_, Response::LastBackup(time)) = model.requests.reply(LAST_BACKUP)? else { return None };

    Some(match time {
        Some(time) => (format!("Last backup: {}", ago(model.wall_ms, time.0)), theme.dim),
        None => ("▲ No backup is recorded: press b to take one".to_owned(), theme.warn),
    })
}

/// The advice about an upgrade, and the builds of the nodes if they differ.
fn version_notices(model: &Model) -> Vec<TextLine> {
    let theme = &model.theme;
    let Some(report) = version_report(model) else { return Vec::new() };

    let mut lines =
        Vec::from_iter(versions::advice(report).map(|advice| (format!("▲ {advice}"), theme.warn)));
    if versions::is_mixed(report) {
        let builds = versions::build_lines(report).into_iter();
        lines.extend(builds.map(|line| (format!("  {line}"), theme.dim)));
    }
    lines
}

fn draw_nodes(model: &Model, canvas: &mut Canvas<'_>, area: Rect, status: &ClusterStatus) {
    let columns: Vec<Column> = FIELDS.iter().map(|(column, _)| *column).collect();
    let version = cluster_version(model).map(|version| format!("cluster version {version} · "));
    let note = format!("{}reported by node {}", version.unwrap_or_default(), status.answered_by);
    let table = Table { note, ..Table::new("Nodes", &columns, true) };

    let cursor = Some(model.cursor(View::Cluster));
    table.rows(canvas, area, &status.nodes, cursor, |_, node| node_row(model, node));
}

fn node_row(model: &Model, node: &NodeStatus) -> Row {
    if node.error.is_some() {
        // The details below the table give the reason.
        let text = format!("{:<6} ✗ {}", label(model, node.id), incident::condition(model, node));
        return vec![Cell::new(text, model.theme.bad)].into();
    }

    FIELDS.iter().map(|(_, cell)| cell(model, node)).collect::<Vec<_>>().into()
}
