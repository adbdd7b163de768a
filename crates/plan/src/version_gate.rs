//! The version gate: keeps a plan from storing what some node of the cluster could not read.
//!
//! Version 1 rejects every later command without this gate. `codec::decode` leaves such a command
//! wrapped in an `Apply` of an object that no policy file may contain.

use bailiwick_model::object::Delta;
use bailiwick_model::outcome::Rejection;
use bailiwick_model::version::ClusterVersion;

/// Rejects changes that leave an object which needs a newer version than the cluster's.
pub(super) fn check_changes(cluster: ClusterVersion, changes: &[Delta]) -> Result<(), Rejection> {
    let mut written = changes.iter().filter_map(|change| change.after.as_ref());
    written.try_for_each(|object| cluster.require(object.min_version()))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use bailiwick_model::command::Command;
    use bailiwick_model::ids::{OrgCode, RequestId, Revision, Tick};
    use bailiwick_model::object::{Meta, Object, Proposal};

    fn created(proposal: Proposal) -> Delta {
        Delta { before: None, after: Some(Object::Proposal(Arc::new(proposal))) }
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
