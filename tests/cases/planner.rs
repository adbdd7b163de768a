//! The leader plans, and the other nodes write the results: builds with different rules, entries
//! in flight, and the audit entries of membership changes.

use std::time::Duration;

use bailiwick_policy::command::Command;

use bailiwick_rpc::api::{
    At, AuditQuery, MemberChange, MemberChangeRequest, PreviewRequest, SubmitReply, SubmitRequest,
    encode_command,
};
use bailiwick_tests::harness::caller::request;
use bailiwick_tests::harness::*;

use crate::support::{default_settings, one_node, settings};

const ORG: &str = "acme";
const BOUND: Duration = Duration::from_secs(60);

async fn change_members(cluster: &Cluster, through: u64, change: MemberChange) {
    until("the members are changed", BOUND, async || {
        let reason = Some("growth".to_owned());
        let request = MemberChangeRequest { change: change.clone(), dry_run: false, reason };
        cluster.node(through).caller.change_members(request).await.map_err(|why| why.to_string())
    })
    .await;
}

async fn lead(cluster: &Cluster, node: u64) {
    change_members(cluster, node, MemberChange::Transfer { to: Some(node) }).await;
    assert_eq!(cluster.leader().await, node);
}

/// Summarises a reply as `committed`, `unknown` or the rejection code.
fn summary(reply: &SubmitReply) -> &str {
    match reply {
        SubmitReply::Committed { .. } => "committed",
        SubmitReply::Rejected(rejection) => &rejection.code,
        SubmitReply::Unknown { .. } => "unknown",
    }
}

/// Submits a request until it has a definite reply.
async fn settled(caller: &Caller, request: &SubmitRequest) -> SubmitReply {
    until("a definite reply", BOUND, async || match caller.submit(request.clone()).await {
        Ok(SubmitReply::Unknown { message }) => Err(message),
        Ok(reply) => Ok(reply),
        Err(error) => Err(error.to_string()),
    })
    .await
}

/// Submits a request, and runs `meanwhile` once the node has appended it to its log.
async fn while_in_flight<T>(
    caller: &Caller,
    request: SubmitRequest,
    meanwhile: impl AsyncFnOnce() -> T,
) -> (SubmitReply, T) {
    let status = async || caller.status(false).await.expect("a status");
    let before = status().await;
    let (reply, result) = tokio::join!(caller.submit(request), async {
        let logged = until("the entry is in the log", BOUND, async || {
            Some(status().await)
                .filter(|now| now.last_log > before.last_log)
                .ok_or("not yet".into())
        });
        assert_eq!(logged.await.revision, before.revision, "the entry is not applied yet");
        meanwhile().await
    });
    (reply.expect("a reply"), result)
}

#[tokio::test(flavor = "multi_thread")]
async fn builds_with_different_rules_keep_equal_histories_while_leadership_moves() {
    let env = vec![(2, "BAILIWICK_PLANT", "stricter-rule")];
    let cluster = Cluster::start(Settings { env, ..settings() }).await;
    seed::retailer(&cluster.node(1).caller, ORG, 4).await;
    let mut replies = Vec::new();
    for (round, leader) in [1, 2, 3, 2, 1].into_iter().enumerate() {
        lead(&cluster, leader).await;
        for node in cluster.nodes() {
            let store = seed::stores(ORG, [format!("r{round}-{}", node.id)]);
            let planted =
                SubmitRequest { reason: Some("planted".to_owned()), ..request(new_id(), &store) };
            let reply = settled(&node.caller, &planted).await;
            assert_eq!(summary(&reply), if leader == 2 { "forbidden" } else { "committed" });
            replies.push((planted, reply));
        }
        // A retry gets the first outcome, whichever rules the current leader has.
        for (planted, reply) in &replies {
            assert_eq!(&settled(&cluster.node(leader).caller, planted).await, reply);
        }
        cluster.equal().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_preview_is_compared_with_a_change_that_is_not_applied_yet() {
    let cluster = Cluster::start(one_node()).await;
    let node = cluster.node(1);
    seed::retailer(&node.caller, ORG, 4).await;
    cluster.stop(1);
    node.process.set_env("BAILIWICK_FAILPOINT", Some("apply_batch.before:delay:1000"));
    cluster.start_node(1).await;
    let caller = &node.caller;
    let expecting = |command: &Command, digest: &str| SubmitRequest {
        expect: Some(digest.to_owned()),
        ..request(new_id(), command)
    };
    let digest_of = async |command: &Command| {
        let commands = vec![encode_command(command).expect("a command")];
        let request = PreviewRequest { commands, without_impact: false, at_least: None };
        caller.preview(request).await.expect("a preview").digest
    };
    // This also waits until the node has applied the first entry of its term.
    settled(caller, &request(new_id(), &seed::stores(ORG, ["first"]))).await;

    // The change in flight widens the impact.
    let command = seed::allocate(ORG, &["s1"], Some("Admin"));
    let previewed = expecting(&command, &digest_of(&command).await);
    let new_till = request(new_id(), &seed::tills(ORG, ["s1/t9"]));
    let (first, second) =
        while_in_flight(caller, new_till, async || settled(caller, &previewed).await).await;
    assert_eq!([summary(&first), summary(&second)], ["committed", "conflict"]);

    // The change in flight makes a change valid whose impact nobody has seen.
    let command = seed::allocate(ORG, &["s1"], Some("Late"));
    let unseen = expecting(&command, "0");
    let new_group = request(new_id(), &seed::group(ORG, "Late", &[]));
    let (first, second) =
        while_in_flight(caller, new_group, async || settled(caller, &unseen).await).await;
    assert_eq!([summary(&first), summary(&second)], ["committed", "conflict"]);

    let current = expecting(&command, &digest_of(&command).await);
    assert_eq!(summary(&settled(caller, &current).await), "committed");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_confirmation_through_another_node_is_compared_by_the_leader() {
    let cluster = Cluster::start(settings()).await;
    seed::retailer(&cluster.node(1).caller, ORG, 4).await;
    let others = cluster.others(cluster.leader().await);
    let caller = &others[0].caller;
    let command = seed::allocate(ORG, &["s1"], Some("Admin"));
    let confirmation = async || {
        cluster.equal().await;
        let commands = vec![encode_command(&command).expect("a command")];
        let preview = PreviewRequest { commands, without_impact: false, at_least: None };
        let digest = caller.preview(preview).await.expect("a preview").digest;
        SubmitRequest { expect: Some(digest), ..request(new_id(), &command) }
    };

    // Another till widens the impact.
    let outdated = confirmation().await;
    settled(caller, &request(new_id(), &seed::tills(ORG, ["s1/t9"]))).await;
    assert_eq!(summary(&settled(caller, &outdated).await), "conflict");

    // An unrelated change does not.
    let current = confirmation().await;
    settled(caller, &request(new_id(), &seed::stores(ORG, ["unrelated"]))).await;
    let reply = settled(caller, &current).await;
    assert!(matches!(reply, SubmitReply::Committed { changed: true, .. }), "{reply:?}");
    assert_eq!(settled(caller, &current).await, reply, "a retry gets the recorded outcome");
}

/// Kills the followers, and creates the same group twice. On the leader's tip, the second request
/// is rejected because of the first. Returns the leader and both requests.
async fn cut_off_with_two_entries(cluster: &Cluster, name: &str) -> (u64, [SubmitRequest; 2]) {
    cluster.equal().await;
    let leader = cluster.leader().await;
    let caller = &cluster.node(leader).caller;
    let create = || request(new_id(), &seed::group(ORG, name, &[]));
    let (first, second) = (create(), create());
    cluster.others(leader).iter().for_each(|node| node.process.kill());
    let (first_reply, second_reply) =
        while_in_flight(caller, first.clone(), async || caller.submit(second.clone()).await).await;
    assert_eq!(summary(&first_reply), "unknown");
    assert_eq!(summary(&second_reply.expect("a reply")), "unknown");
    (leader, [first, second])
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_that_is_cut_off_answers_nothing_from_its_tip() {
    let progress = Progress::begin();
    // The leader accepts entries only while its lease lasts, which is longer with these timeouts.
    let cluster = Cluster::start(default_settings()).await;
    seed::retailer(&cluster.node(1).caller, ORG, 4).await;

    progress.phase("the others continue without its entries, and then it leads again");
    let (leader, [first, second]) = cut_off_with_two_entries(&cluster, "lost").await;
    cluster.node(leader).process.pause();
    let others = cluster.others(leader);
    for node in &others {
        cluster.start_node(node.id).await;
    }
    settled(&others[0].caller, &request(new_id(), &seed::stores(ORG, ["elsewhere"]))).await;
    cluster.node(leader).process.resume();
    lead(&cluster, leader).await;
    let caller = &cluster.node(leader).caller;
    assert_eq!(summary(&settled(caller, &second).await), "committed");
    assert_eq!(summary(&settled(caller, &first).await), "name_taken");

    progress.phase("it regains a quorum, and commits its entries");
    let (leader, [first, second]) = cut_off_with_two_entries(&cluster, "kept").await;
    let (caller, others) = (&cluster.node(leader).caller, cluster.others(leader));
    cluster.start_node(others[0].id).await;
    assert_eq!(summary(&settled(caller, &second).await), "name_taken");
    assert_eq!(summary(&settled(caller, &first).await), "committed");
    cluster.start_node(others[1].id).await;
    cluster.equal().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_forced_new_cluster_is_planned_behind_the_uncommitted_entries() {
    let cluster = Cluster::start(default_settings()).await;
    let base = seed::retailer(&cluster.node(1).caller, ORG, 4).await;
    let (survivor, [first, second]) = cut_off_with_two_entries(&cluster, "kept").await;
    cluster.node(survivor).process.kill();

    let config = cluster.config(survivor).display().to_string();
    cluster.node_cli().expect(0, &["force-new-cluster", "--config", &config, "--confirm", "tests"]);
    cluster.start_node(survivor).await;
    cluster.fresh_node(survivor).await;
    let caller = &cluster.node(survivor).caller;
    assert_eq!(caller.status(false).await.expect("a status").revision.0, base.0 + 2);
    assert_eq!(summary(&settled(caller, &second).await), "name_taken");
    assert_eq!(summary(&settled(caller, &first).await), "committed");
}

#[tokio::test(flavor = "multi_thread")]
async fn membership_changes_are_in_the_audit_log() {
    let mut cluster = Cluster::start(settings()).await;
    let follower = cluster.others(cluster.leader().await)[0].id;
    let id = cluster.add_node();
    let (peer, client) = (cluster.node(id).peer_addr.clone(), cluster.node(id).client_addr.clone());
    let add = MemberChange::Add { id, peer: peer.clone(), client };
    for change in [add.clone(), add, MemberChange::Promote { id }, MemberChange::Remove { id }] {
        change_members(&cluster, follower, change).await;
    }

    let query = AuditQuery { oldest_first: true, at: At::Linearizable, ..AuditQuery::default() };
    let audit = cluster.node(follower).caller.audit(query).await.expect("the audit log");
    let entries = &audit.entries[1..];
    let commands: Vec<&str> = entries.iter().map(|entry| entry.command.as_str()).collect();
    assert_eq!(
        commands,
        [&format!("cluster add 4 at {peer}"), "cluster promote 4", "cluster remove"]
    );
    for entry in entries {
        assert_eq!(entry.actor.as_deref(), Some("operator-1"));
        assert_eq!(entry.reason.as_deref(), Some("growth"));
    }
}
