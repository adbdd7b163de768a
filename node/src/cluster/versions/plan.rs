//! Decides from the members' replies whether the cluster version can be raised.

use bailiwick_rpc::api::{ApiError, ClusterVersion, UpgradeReply, VersionReport};

/// Plans an upgrade to the newest version that every member confirms, but not beyond `up_to`.
///
/// There is nothing to do if no member supports a newer version. If some do, the error names each
/// member that is unreachable or too old.
pub(super) fn plan(
    report: VersionReport,
    up_to: Option<ClusterVersion>,
) -> Result<UpgradeReply, ApiError> {
    let Some(from) = report.cluster_version() else {
        let message = "the cluster has not been initialised yet: retry in a few seconds";
        return Err(ApiError::new(ApiError::UNAVAILABLE, message));
    };

    // The version is never lowered, whatever `up_to` is.
    let newest = report.newest().unwrap_or(from);
    let wanted = up_to.map_or(newest, |limit| limit.min(newest)).max(from);
    let to = match report.available_upgrade() {
        _ if wanted == from => from,
        Some(available) => available.min(wanted),
        None => return Err(blocked_error(&report, from)),
    };

    let enables = from.features_up_to(to).map(str::to_owned).collect();
    Ok(UpgradeReply { from, to, revision: None, enables, report })
}

/// The error that names every member that prevents an upgrade from `current`.
fn blocked_error(report: &VersionReport, current: ClusterVersion) -> ApiError {
    let mut code = ApiError::NODE_UNREACHABLE;
    let mut reasons = Vec::new();
    for node in &report.nodes {
        let id = node.id;
        match &node.build {
            None => reasons.push(format!(
                "node {id} is unreachable ({}): start it, or remove it with `bailiwick cluster \
                 remove {id}`",
                node.error.as_deref().unwrap_or("no response")
            )),
            Some(build) if build.supports.max <= current => {
                code = ApiError::VERSION_UNSUPPORTED;
                reasons.push(format!(
                    "node {id} supports only cluster version {}: install the new build on it and \
                     restart it",
                    build.supports
                ));
            }
            Some(_) => {}
        }
    }

    ApiError::new(code, format!("the cluster stays at version {current}: {}", reasons.join("; ")))
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::version::WRITABLE_MIN;
    use bailiwick_rpc::api::{Build, MemberVersion, VersionRange};

    use super::*;

    /// A cluster whose members support versions up to these. 0 stands for an unreachable member.
    fn cluster(version: u32, maxima: &[u32]) -> VersionReport {
        let member = |(id, max): (u64, &u32)| {
            if *max == 0 {
                return MemberVersion { id, error: Some("timed out".into()), ..Default::default() };
            }
            let supports = VersionRange { min: ClusterVersion::V1, max: ClusterVersion(*max) };
            let build = Some(Build { supports, ..crate::cluster::build() });
            MemberVersion {
                id,
                name: None,
                build,
                cluster_version: Some(ClusterVersion(version)),
                error: None,
            }
        };
        VersionReport { nodes: (1..).zip(maxima).map(member).collect() }
    }

    fn target(version: u32, maxima: &[u32], up_to: Option<u32>) -> u32 {
        plan(cluster(version, maxima), up_to.map(ClusterVersion)).unwrap().to.0
    }

    #[test]
    fn the_target_is_the_newest_version_that_all_members_support() {
        assert_eq!(target(5, &[6, 6, 6], None), 6);
        assert_eq!(target(5, &[8, 7, 8], None), 7);
        assert_eq!(target(5, &[7, 7, 7], Some(6)), 6, "the operator confirmed version 6");
        assert_eq!(target(5, &[6, 6, 6], Some(9)), 6);
    }

    #[test]
    fn a_cluster_at_the_newest_version_has_nothing_to_do() {
        assert_eq!(target(5, &[5, 5, 0], None), 5, "even with an unreachable member");
        assert_eq!(target(6, &[7, 7, 7], Some(5)), 6, "the version is never lowered");
        assert_eq!(plan(cluster(5, &[5]), None).unwrap().enables, [""; 0]);
    }

    #[test]
    fn a_refusal_names_each_member_that_is_unreachable_or_too_old() {
        let error = plan(cluster(5, &[6, 5, 0, 5]), None).unwrap_err();
        assert_eq!(error.code, ApiError::VERSION_UNSUPPORTED);
        for part in ["node 2 supports only", "node 3 is unreachable (timed out)", "node 4 supports"]
        {
            assert!(error.message.contains(part), "{error}");
        }
        assert!(!error.message.contains("node 1"), "{error}");
        let error = plan(cluster(5, &[6, 6, 0]), None).unwrap_err();
        assert_eq!(error.code, ApiError::NODE_UNREACHABLE);
    }

    #[test]
    fn exactly_the_versions_that_an_operator_raises_list_what_they_enable() {
        for version in 2..=VersionRange::SUPPORTED.max.0 {
            let enables = plan(cluster(version - 1, &[version]), None).unwrap().enables;
            assert_eq!(enables.is_empty(), version <= WRITABLE_MIN.0, "{version}");
        }
    }
}
