//! The cluster version: whether it has a feature, and its part of `cluster status`.

use bailiwick_rpc::api::{ApiError, Build, ClusterVersion, VersionRange, VersionReport};
use bailiwick_rpc::call::VersionsRequest;

use crate::api::CallError;
use crate::context::Context;
use crate::exit::CliError;

/// The cluster version, given the result of the request for a report.
pub fn cluster_version(report: Result<&VersionReport, &CallError>) -> Option<ClusterVersion> {
    match report {
        Ok(report) => report.cluster_version(),
        // The nodes that responded predate cluster versions, so they support only the first.
        Err(error) => error.is_unsupported().then_some(ClusterVersion::V1),
    }
}

/// Whether the cluster can store attachments, and the lifetimes, names and roles of credentials.
pub(crate) async fn has_version_2(context: &Context<'_>) -> Result<bool, CliError> {
    has_version(context, ClusterVersion::V2).await
}

/// Whether the cluster is at a version after the first, or at a later one.
pub(crate) async fn has_version(
    context: &Context<'_>,
    version: ClusterVersion,
) -> Result<bool, CliError> {
    match context.api.call(VersionsRequest::new()).await {
        Ok(report) => Ok(report.cluster_version() >= Some(version)),
        Err(error) if error.is_unsupported() => Ok(context.common.policy.is_some()),
        // The change itself will be rejected, with the usual exit code.
        Err(error) if error.code() == ApiError::FORBIDDEN => Ok(true),
        Err(error) => Err(error.into()),
    }
}

/// Fails below cluster version 2, naming the feature that needs it.
pub(crate) async fn require_version_2(
    context: &Context<'_>,
    feature: &str,
) -> Result<(), CliError> {
    require_version(context, ClusterVersion::V2, feature).await
}

/// Fails below a cluster version with advice, which nodes that predate the feature cannot give.
pub(crate) async fn require_version(
    context: &Context<'_>,
    version: ClusterVersion,
    feature: &str,
) -> Result<(), CliError> {
    if has_version(context, version).await? {
        return Ok(());
    }
    Err(CliError::Local(format!(
        "{feature} requires cluster version {version}: upgrade every node, then run `bailiwick \
         cluster upgrade`"
    )))
}

/// The lines of `cluster status` about versions.
pub(crate) fn status_lines(report: Result<&VersionReport, &CallError>) -> Vec<String> {
    let version = cluster_version(report).map(|version| version.to_string());
    let summary = format!("cluster version: {}", version.as_deref().unwrap_or("unknown"));
    match report {
        Ok(report) => {
            [summary].into_iter().chain(build_lines(report)).chain(advice(report)).collect()
        }
        Err(error) if error.is_unsupported() => {
            vec![format!("{summary} (the nodes that responded are too old to report their builds)")]
        }
        Err(error) => vec![format!("{summary} ({error})")],
    }
}

/// One line for each distinct build, with the nodes that run it.
pub fn build_lines(report: &VersionReport) -> Vec<String> {
    let line = |(build, ids): (&Build, Vec<String>)| {
        let nodes = if ids.len() == 1 { "node" } else { "nodes" };
        let identity = match &build.version {
            Some(version) => format!("build {version}, commit {}", build.commit_text()),
            None => "older build, commit unknown".to_owned(),
        };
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
