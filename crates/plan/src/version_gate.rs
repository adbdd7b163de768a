//! The version gate: keeps a plan from storing what some node of the cluster could not read.

use bailiwick_model::codec;
use bailiwick_model::command::Command;
use bailiwick_model::mutation::Mutation;
use bailiwick_model::outcome::Rejection;
use bailiwick_model::stored::Delta;
use bailiwick_model::version::{ClusterVersion, Feature};

/// Rejects a mutation that the cluster cannot run. At version 1, the released rules do that.
pub(super) fn check_mutation(
    cluster: ClusterVersion,
    mutation: &Mutation,
) -> Result<(), Rejection> {
    let feature = mutation.operation().feature.filter(|_| cluster > ClusterVersion::V1);
    feature.map_or(Ok(()), |feature| feature.check(cluster))
}

/// Rejects changes that leave an object which needs a newer version than the cluster's.
pub(super) fn check_changes(cluster: ClusterVersion, changes: &[Delta]) -> Result<(), Rejection> {
    let features = changes.iter().filter_map(|change| change.after.as_ref()?.feature());
    Feature::newest(features).map_or(Ok(()), |feature| feature.check(cluster))
}

/// Explains the rejection of a command that needs a newer cluster version. At version 1 it must
/// keep the code that the released rules give it, so only the message is replaced.
pub(super) fn explain(
    cluster: ClusterVersion,
    command: &Command,
    rejection: Rejection,
) -> Rejection {
    if cluster > ClusterVersion::V1 {
        return rejection;
    }
    let decoded = codec::decode(command, ClusterVersion::V2).ok();
    match decoded.and_then(|decoded| decoded.feature()?.check(cluster).err()) {
        Some(Rejection { message, .. }) => Rejection { message, ..rejection },
        None => rejection,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use bailiwick_model::ids::{OrgCode, RequestId, Revision, Tick};
    use bailiwick_model::object::{Meta, Proposal};
    use bailiwick_model::stored::Stored;

    fn created(proposal: Proposal) -> Delta {
        Delta { before: None, after: Some(Stored::Proposal(Arc::new(proposal))) }
    }

    #[test]
    fn a_patch_can_be_stored_only_from_version_2_on() {
        let org: OrgCode = "acme".parse().unwrap();
        let plain = Proposal {
            org: org.clone(),
            id: RequestId(1),
            maker: "ann".parse().unwrap(),
            user: None,
            until: Tick(1),
            planned_at: Revision(1),
            reason: None,
            command: Arc::new(Command::SetDefault { org, group: None, observe: false }),
            meta: Meta::default(),
        };
        let changes = [created(plain.clone()), created(plain.with_patch(Vec::new()))];
        assert_eq!(check_changes(ClusterVersion::V1, &changes[..1]), Ok(()));
        assert_eq!(check_changes(ClusterVersion::V2, &changes), Ok(()));
        assert_eq!(check_changes(ClusterVersion::V1, &[changes[1].inverse()]), Ok(()));
        let rejection = check_changes(ClusterVersion::V1, &changes).unwrap_err();
        assert_eq!(rejection.code_name(), "version_required");
        assert!(rejection.message.contains("requires cluster version 2"), "{rejection}");
    }
}
