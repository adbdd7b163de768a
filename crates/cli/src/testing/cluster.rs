//! The in-memory cluster's three members: their status, versions and backup.

use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::Actor;
use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::outcome::AuditRow;
use bailiwick_rpc::api::*;
use bailiwick_rpc::call::FailedNode;
use sha2::Digest;

use super::{BACKUP, CLUSTER, Fake};
use crate::api::{Api, CallError};

impl Fake {
    pub(super) fn cluster_status(&self, hashes: bool) -> ClusterStatus {
        let asked = self.asked.get();
        self.asked.set(asked + 1);
        let quorum = "3 voters, quorum 2; tolerates 1 failure".to_owned();
        let is_operator = Viewer::of_credential(&self.state.borrow(), &self.actor)
            .is_none_or(|viewer| viewer.org().is_none());
        let seen = |node: NodeStatus| {
            if is_operator {
                node
            } else {
                NodeStatus { decisions: Default::default(), writes: 0, ..node }
            }
        };
        ClusterStatus {
            answered_by: 1,
            nodes: (1..=3).map(|id| seen(self.node(id, asked, hashes))).collect(),
            quorum,
        }
    }

    /// Node 1 lost contact with each dead node a minute ago.
    pub(super) fn failed_nodes(&self) -> Vec<FailedNode> {
        let failed = |&id: &u64| {
            let errors = [(1, "no answer".to_owned())].into();
            FailedNode::new(
                id,
                Some(format!("pod-{id}")),
                Some(Tick(self.now - 60_000)),
                false,
                errors,
            )
        };
        self.dead.borrow().iter().map(failed).collect()
    }

    /// Member `pod-N` starts as node N, and is replaced by whichever node is added at `hN:7400`.
    pub(super) fn member(&self, member: MemberRef) -> MemberDetails {
        let text = member.to_string();
        let number = text.trim_end_matches(":7400").trim_start_matches(|c: char| !c.is_numeric());
        let first: u64 = number.parse().expect("a listed member");
        let (peer, client) = (format!("h{first}:7400"), format!("h{first}:7410"));
        let mut members = MemberSets { voters: vec![1, 2, 3], learners: Vec::new() };
        let (mut id, mut highest) = (first, 3);
        for made in self.members.borrow().iter().filter(|made| !made.dry_run) {
            change_sets(&mut members, &made.change);
            if let MemberChange::Add { id: added, peer: at, .. } = &made.change {
                highest = *added;
                id = if *at == peer { *added } else { id };
            }
        }
        let is_member = members.voters.contains(&id) || members.learners.contains(&id);
        MemberDetails {
            name: Some(format!("pod-{first}")),
            id: is_member.then_some(id),
            peer,
            client,
            error: self.dead.borrow().contains(&id).then(|| "no answer".to_owned()),
            is_lost: false,
            unused_id: highest + 1,
            members,
        }
    }

    /// The first request only starts the backup. Later ones return pieces of ten bytes.
    pub(super) fn backup_piece(&self, request: BackupRequest) -> Result<BackupReply, CallError> {
        let reply = BackupReply {
            node: 2,
            index: 9,
            bytes: BACKUP.len() as u64,
            revision: Revision(7),
            ..BackupReply::default()
        };
        if request.index.is_none() {
            return Ok(reply);
        }
        assert_eq!(
            (request.node, request.index),
            (Some(2), Some(9)),
            "the node that has it, and what it has"
        );
        if request.offset > 0 && self.breaks.get() > 0 {
            self.breaks.set(self.breaks.get() - 1);
            return Err(CallError::NoNode("node 2 has gone".to_owned()));
        }
        let from = usize::try_from(request.offset).expect("a small backup");
        let piece = BACKUP.get(from..BACKUP.len().min(from + 10)).unwrap_or_default();
        let id = sha2::Sha256::digest(BACKUP).iter().map(|byte| format!("{byte:02x}")).collect();
        Ok(BackupReply { id, data: piece.to_vec().into(), ..reply })
    }

    /// The cluster has three voters, and the members that were added since.
    pub(super) fn record_member_change(&self, request: MemberChangeRequest) -> MemberChangeReply {
        let mut sets = MemberSets { voters: vec![1, 2, 3], learners: Vec::new() };
        let made: Vec<MemberChange> = self
            .members
            .borrow()
            .iter()
            .filter(|made| !made.dry_run)
            .map(|made| made.change.clone())
            .collect();
        made.iter().for_each(|change| change_sets(&mut sets, change));
        self.members.borrow_mut().push(request.clone());
        let before = sets.clone();
        change_sets(&mut sets, &request.change);
        let (node, moves) = match request.change {
            MemberChange::Add { id, .. }
            | MemberChange::Promote { id }
            | MemberChange::Remove { id } => (id, false),
            MemberChange::Transfer { to } => (to.unwrap_or(2), true),
        };
        let changed = moves || before != sets;
        let lines = vec![format!("{} voters → {} voters", before.voters.len(), sets.voters.len())];
        MemberChangeReply { done: !request.dry_run, changed, node, before, after: sets, lines }
    }

    fn node(&self, id: u64, asked: u64, hashes: bool) -> NodeStatus {
        if self.dead.borrow().contains(&id) {
            return NodeStatus {
                id,
                error: Some("no answer".into()),
                role: "voter".into(),
                ..NodeStatus::default()
            };
        }
        // Grows by a different amount each time, so that charts show something.
        let swell: u64 = (0..asked).map(|n| 300 + n % 7 * 90).sum();
        let applied = self.revision().0 + 41;
        let member = |id: u64| Member {
            id,
            peer: format!("127.0.0.1:71{id:02}"),
            client: format!("127.0.0.1:70{id:02}"),
            role: "voter".into(),
        };
        let decisions = [
            ("permit_group", 51_000 * id + swell),
            ("permit_default_group", 912_000),
            ("needs_write", 3_100 + asked * 4),
        ];
        NodeStatus {
            id,
            client: format!("127.0.0.1:70{id:02}"),
            error: None,
            cluster: CLUSTER.into(),
            state: if id == 2 { "leader" } else { "follower" }.into(),
            role: "voter".into(),
            term: 4,
            leader: Some(2),
            last_log: applied,
            committed: applied,
            applied: applied - u64::from(id == 3) * 2,
            persisted: applied - 3,
            snapshot: 0,
            purged: 0,
            revision: self.revision(),
            staleness_ms: Some(40 + id * 7),
            staleness_bound_ms: 5_000,
            read_index_us: 180 + id * 15,
            uptime_s: 7_320,
            version: "0.2.0".into(),
            decisions: decisions.map(|(reason, count)| (reason.to_owned(), count)).into(),
            writes: if id == 2 { 1_204 } else { 0 },
            write_p50_us: if id == 2 { 1_140 } else { 0 },
            write_p99_us: if id == 2 { 4_870 } else { 0 },
            disk_free_bytes: 41_200_000_000,
            resident_bytes: 88_000_000,
            history_hash: if id == 3 { "77b0".repeat(16) } else { "c4e1".repeat(16) },
            content_hash: hashes.then(|| "ab".repeat(32)),
            members: vec![member(1), member(2), member(3)],
            alarms: Vec::new(),
        }
    }
}

fn change_sets(sets: &mut MemberSets, change: &MemberChange) {
    match change {
        MemberChange::Add { id, .. } => sets.learners.push(*id),
        MemberChange::Promote { id } if sets.voters.contains(id) => {}
        MemberChange::Promote { id } => {
            sets.learners.retain(|learner| learner != id);
            sets.voters.push(*id);
        }
        MemberChange::Remove { id } => sets.voters.retain(|voter| voter != id),
        MemberChange::Transfer { .. } => {}
    }
}

pub(super) fn report(fake: &Fake) -> VersionReport {
    let others = fake.other_builds.borrow();
    let member = |id| {
        if fake.dead.borrow().contains(&id) {
            return MemberVersion { id, error: Some("no answer".into()), ..Default::default() };
        }
        let mut build = Build::current("5e1f07c3");
        if others.contains(&id) {
            build.supports.max = ClusterVersion::V5;
        }
        let cluster_version = Some(fake.version());
        MemberVersion { id, name: None, build: Some(build), cluster_version, error: None }
    };
    VersionReport { nodes: (1..=3).map(member).collect() }
}

pub(super) fn upgrade(fake: &Fake, request: UpgradeRequest) -> Result<UpgradeReply, CallError> {
    fake.upgrades.borrow_mut().push(request.clone());
    let report = report(fake);
    let from = fake.version();
    let to = VersionRange::SUPPORTED.max;
    if from == to {
        return Ok(UpgradeReply { from, to, report, ..UpgradeReply::default() });
    }
    if report.available_upgrade().is_none() {
        return Err(CallError::new(ApiError::NODE_UNREACHABLE, "node 3 is unreachable"));
    }
    let enables = from.features_up_to(to).map(str::to_owned).collect();
    let mut reply = UpgradeReply { from, to, revision: None, enables, report };
    if !request.dry_run {
        fake.set_version(to);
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
