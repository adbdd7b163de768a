//! The cluster as one node sees it.

pub(crate) mod backup;
pub(crate) mod cluster_report;
mod hashes;
pub mod health;
pub(crate) mod members;
pub(crate) mod replace;
pub(crate) mod upgrade;

use bailiwick_admin::results::cluster::NodeBuild;
use bailiwick_admin::results::time::Timestamp;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::moment::moment;
use bailiwick_rpc::api::{ClusterStatus, ClusterVersion, NodeStatus, VersionReport};
use bailiwick_rpc::call::{
    FailedNode, FailedNodesRequest, LastBackupRequest, StatusRequest, VersionsRequest,
};
use futures::future::try_join4;
use serde::Serialize;

use crate::api::CallError;
use crate::context::{Context, versions};
use crate::exit::{CliError, Exit};
use crate::output::render::{Render, Text};
use hashes::HashComparison;

/// The status of every node. Its exit code is 1 without a quorum.
#[derive(Clone, Serialize)]
#[serde(into = "StatusRecord")]
pub(crate) struct StatusView {
    #[serde(skip)]
    status: ClusterStatus,
    /// The status is useful even if this report cannot be read.
    #[serde(skip)]
    versions: Result<VersionReport, CallError>,
    /// `None` unless the node tells the caller.
    #[serde(skip)]
    last_backup: Option<Option<Tick>>,
    /// Empty unless the caller is an operator.
    #[serde(skip)]
    failed: Vec<FailedNode>,
    #[serde(skip)]
    show_hashes: bool,
}

/// The JSON form of a [`StatusView`].
#[derive(Serialize)]
struct StatusRecord {
    answered_by: u64,
    cluster_version: Option<ClusterVersion>,
    nodes: Vec<NodeRecord>,
    quorum: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    last_backup: Option<Timestamp>,
    /// Present with `--hashes`, if the nodes could be compared.
    #[serde(skip_serializing_if = "Option::is_none")]
    hashes_agree: Option<bool>,
}

#[derive(Serialize)]
struct NodeRecord {
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    #[serde(flatten)]
    status: NodeStatus,
    #[serde(flatten)]
    build: NodeBuild,
}

impl From<StatusView> for StatusRecord {
    fn from(view: StatusView) -> Self {
        let comparison = view.show_hashes.then(|| HashComparison::of(&view.status));
        let hashes_agree = comparison.and_then(|comparison| comparison.agrees());

        let ClusterStatus { answered_by, nodes, quorum } = view.status;
        let report = view.versions.as_ref();
        let record = |status: NodeStatus| {
            let reported = report.ok().and_then(|report| report.build_of(status.id));
            let build = reported.cloned().map(NodeBuild::from).unwrap_or_default();
            let name = report.ok().and_then(|report| report.name_of(status.id)).map(str::to_owned);
            NodeRecord { name, status, build }
        };
        let nodes = nodes.into_iter().map(record).collect();
        let last_backup = view.last_backup.flatten().map(Timestamp::from);
        let cluster_version = report.ok().and_then(VersionReport::cluster_version);
        Self { answered_by, cluster_version, nodes, quorum, last_backup, hashes_agree }
    }
}

/// Reads the status and the build of every node.
pub(crate) async fn status(context: &Context<'_>, hashes: bool) -> Result<StatusView, CliError> {
    let versions = async { Ok(context.api.call(VersionsRequest::new()).await) };
    let backup = async { Ok(context.api.call(LastBackupRequest::new()).await.ok()) };
    let failed =
        async { Ok(context.api.call(FailedNodesRequest::new()).await.unwrap_or_default()) };

    match try_join4(context.api.call(StatusRequest::new(hashes)), versions, backup, failed).await {
        Ok((status, versions, last_backup, failed)) => {
            Ok(StatusView { status, versions, last_backup, failed, show_hashes: hashes })
        }
        Err(error) if error.is_temporary() => Err(CliError::Local(format!(
            "{error}: check that the nodes are running and that the addresses in --nodes or the \
             profile are correct. If all nodes lost their data, run `bailiwick-node backup restore` \
             before you start them"
        ))),
        Err(error) => Err(error.into()),
    }
}

const COLUMNS: [&str; 10] = [
    "node",
    "address",
    "state",
    "role",
    "term",
    "leader",
    "applied",
    "revision",
    "staleness",
    "version",
];

impl Render for StatusView {
    fn render(&self, text: &mut Text) {
        let name =
            |node: &NodeStatus| Some(self.versions.as_ref().ok()?.name_of(node.id)?.to_owned());
        let has_names = self.status.nodes.iter().any(|node| name(node).is_some());
        let columns: Vec<&str> = has_names.then_some("name").into_iter().chain(COLUMNS).collect();
        let named_row = |node: &NodeStatus| -> Vec<String> {
            has_names.then(|| name(node).unwrap_or_default()).into_iter().chain(row(node)).collect()
        };
        text.table(&columns, self.status.nodes.iter().map(named_row));
        text.lines(health::faults(&self.status).into_iter().map(|fault| fault.text));
        text.lines(self.repair_lines());
        text.lines(lines(&self.status, self.show_hashes));
        text.lines(versions::status_lines(self.versions.as_ref()));
        text.lines(self.last_backup.map(|time| match time {
            Some(time) => format!("last backup: {}", moment(time)),
            None => "last backup: none".to_owned(),
        }));
        text.line(format!("answered by node {}", self.status.answered_by));
    }

    fn exit(&self) -> Exit {
        if health::has_quorum(&self.status) { Exit::Done } else { Exit::Failed }
    }
}

impl StatusView {
    /// What the other nodes know of each unreachable one, and what to do.
    fn repair_lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for node in self.status.nodes.iter().filter(|node| node.error.is_some()) {
            let Some(failed) = self.failed.iter().find(|it| it.id == node.id) else { continue };
            let contact =
                failed.last_contact.map(|time| format!("last contact at {}", moment(time)));
            let steps = health::repair(&self.status, node, Some(failed));

            let about_node = contact.into_iter().chain(health::sightings(failed)).chain(steps);
            lines.extend(about_node.map(|line| format!("node {}: {line}", node.id)));
        }
        lines.extend(health::quorum_repair(&self.status));
        lines
    }
}

fn lines(status: &ClusterStatus, hashes: bool) -> Vec<String> {
    let mut lines = Vec::new();
    for node in status.nodes.iter().filter(|node| hashes && node.error.is_none()) {
        let content = node.content_hash.as_deref().unwrap_or("not computed");
        lines.push(format!("node {}: history {}  content {content}", node.id, node.history_hash));
    }
    lines.extend(hashes.then(|| HashComparison::of(status).to_string()));
    lines.extend((!status.quorum.is_empty()).then(|| format!("quorum: {}", status.quorum)));
    lines
}

fn row(node: &NodeStatus) -> Vec<String> {
    let id = node.id.to_string();
    if node.error.is_some() {
        return vec![id, node.client.clone(), health::failure(node).to_owned()];
    }
    vec![
        id,
        node.client.clone(),
        node.state.clone(),
        node.role.clone(),
        node.term.to_string(),
        node.leader.map_or("none".to_owned(), |leader| leader.to_string()),
        node.applied.to_string(),
        node.revision.to_string(),
        node.staleness_ms.map_or("unknown".to_owned(), |ms| format!("{ms} ms")),
        node.version.clone(),
    ]
}
