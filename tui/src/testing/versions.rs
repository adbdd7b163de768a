//! The in-memory cluster's answers to `Api::version_report` and `Api::upgrade`.

use bailiwick_policy::command::Actor;
use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::outcome::AuditRow;
use bailiwick_rpc::api::*;

use super::Fake;
use crate::api::{Api, CallError};

pub(super) fn report(fake: &Fake) -> Result<VersionReport, CallError> {
    let old = fake.old_builds.borrow();
    if old.len() == 3 {
        return Err(CallError::new(ApiError::UNSUPPORTED, "upgrade the nodes"));
    }
    let member = |id| {
        if fake.dead.borrow().contains(&id) {
            return MemberVersion { id, error: Some("no answer".into()), ..Default::default() };
        }
        let build = if old.contains(&id) { Build::UNVERSIONED } else { Build::current("5e1f07c3") };
        let cluster_version = Some(fake.cluster_version.get());
        MemberVersion { id, name: None, build: Some(build), cluster_version, error: None }
    };
    Ok(VersionReport { nodes: (1..=3).map(member).collect() })
}

pub(super) fn upgrade(fake: &Fake, request: UpgradeRequest) -> Result<UpgradeReply, CallError> {
    fake.upgrades.borrow_mut().push(request.clone());
    let (report, from, to) = (report(fake)?, fake.cluster_version.get(), ClusterVersion::V2);
    if from == to {
        return Ok(UpgradeReply { from, to, report, ..UpgradeReply::default() });
    }
    if report.available_upgrade().is_none() {
        return Err(CallError::new(ApiError::NODE_UNREACHABLE, "node 3 is unreachable"));
    }
    let enables = vec!["the audit log records membership changes".to_owned()];
    let mut reply = UpgradeReply { from, to, revision: None, enables, report };
    if !request.dry_run {
        fake.cluster_version.set(to);
        let revision = Revision(fake.revision().0 + 1);
        fake.state.borrow_mut().revision = revision;
        fake.rows.borrow_mut().push(AuditRow {
            revision,
            at: Tick(fake.now),
            org: None,
            actor: Actor::Credential(fake.actor.clone()),
            actor_label: "operator".into(),
            request_id: fake.new_request_id(),
            job: None,
            reason: request.reason.map(Into::into),
            command: format!("cluster upgrade to version {to}").into(),
            changes: Vec::new(),
        });
        fake.changed.send_replace(revision);
        reply.revision = Some(revision);
    }
    Ok(reply)
}
