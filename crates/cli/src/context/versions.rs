//! Describes the cluster version and the builds of the nodes.

use bailiwick_rpc::api::{Build, ClusterVersion, VersionRange, VersionReport};

use crate::api::CallError;

/// The lines of `cluster status` about versions.
pub(crate) fn status_lines(report: Result<&VersionReport, &CallError>) -> Vec<String> {
    let version = report.ok().and_then(VersionReport::cluster_version).map(|it| it.to_string());
    let summary = format!("cluster version: {}", version.as_deref().unwrap_or("unknown"));
    match report {
        Ok(report) => {
            let mut lines = vec![summary];
            lines.extend(build_lines(report));
            lines.extend(advice(report));
            lines.extend(awaited_lines(report));
            lines
        }
        Err(error) => vec![format!("{summary} ({error})")],
    }
}

/// One line for each feature that the cluster version does not allow yet.
fn awaited_lines(report: &VersionReport) -> impl Iterator<Item = String> {
    let features = report.cluster_version().into_iter().flat_map(ClusterVersion::awaited_features);
    features.map(describe_awaited)
}

/// Says that a feature awaits the upgrade.
pub fn describe_awaited(feature: &str) -> String {
    format!("only after `cluster upgrade`: {feature}")
}

/// One line for each distinct build, with the nodes that run it.
pub fn build_lines(report: &VersionReport) -> Vec<String> {
    let line = |(build, ids): (&Build, Vec<String>)| {
        let nodes = if ids.len() == 1 { "node" } else { "nodes" };
        let version = build.version.as_deref().unwrap_or("unknown");
        let identity = format!("build {version}, commit {}", build.commit_text());
        format!("{identity}, supports {}: {nodes} {}", versions(build.supports), ids.join(", "))
    };
    builds(report).into_iter().map(line).collect()
}

/// What the operator should do next, if anything.
pub fn advice(report: &VersionReport) -> Option<String> {
    if is_mixed(report) {
        return Some("mixed builds: install the same build on every node".to_owned());
    }
    let newer = report.common_max().filter(|max| Some(*max) > report.cluster_version())?;
    report.cluster_version()?;
    Some(match report.available_upgrade() {
        Some(_) => {
            format!("upgrade due: run `bailiwick cluster upgrade` to raise the version to {newer}")
        }
        None => format!("upgrade pending: version {newer} needs every node to be reachable"),
    })
}

/// Whether the responding members run different builds.
pub fn is_mixed(report: &VersionReport) -> bool {
    builds(report).len() > 1
}

/// `version 1` or `versions 1 to 2`.
pub fn versions(range: VersionRange) -> String {
    format!("{} {range}", if range.min == range.max { "version" } else { "versions" })
}

/// The distinct builds, each with the IDs of its nodes.
fn builds(report: &VersionReport) -> Vec<(&Build, Vec<String>)> {
    let mut builds: Vec<(&Build, Vec<String>)> = Vec::new();
    for node in &report.nodes {
        let Some(build) = &node.build else { continue };
        match builds.iter_mut().find(|(known, _)| *known == build) {
            Some((_, ids)) => ids.push(node.id.to_string()),
            None => builds.push((build, vec![node.id.to_string()])),
        }
    }
    builds
}
