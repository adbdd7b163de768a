//! The freshness that a caller can ask for: at least a receipt, at most so stale, up to date, or
//! exactly a revision.

use bailiwick_node::config::Shares;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, Revision};
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_rpc::api::{
    ApiError, At, OutcomeReply, PreviewRequest, Receipt, SubmitReply, SubmitRequest, encode_command,
};
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::caller::request;
use bailiwick_tests::harness::*;
use futures::future::join_all;

use crate::support::settings;

const ORG: &str = "acme";

/// The reason why a till of the store may or may not see tasks. The group Instore permits it, and
/// POS doesn't.
async fn tasks(caller: &Caller, store: &str, at: At) -> String {
    let reply =
        caller.check(check_of(ORG, &format!("till:{store}/t1"), "GET", "/v2/tasks", at)).await;
    reply.map_or_else(|why| format!("error {}", why.code().unwrap_or("lost")), |reply| reply.reason)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_is_seen_everywhere_at_its_receipt() {
    let progress = Progress::begin();
    progress.phase("establish");
    let cluster = Cluster::start(settings()).await;
    seed::retailer(&cluster.node(1).caller, ORG, 30).await;

    progress.phase("a write through each node, seen by all three at its receipt");
    for (n, store) in seed::codes(30).iter().enumerate() {
        let through = cluster.node(1 + n as u64 % 3);
        let (receipt, revision) =
            through.caller.change(&seed::allocate(ORG, &[store], Some("Instore"))).await;
        let seen = join_all(
            cluster
                .nodes()
                .iter()
                .map(|node| tasks(&node.caller, store, At::AtLeast(receipt.clone()))),
        )
        .await;
        assert_eq!(
            seen, ["permit_group"; 3],
            "{store}, written through node {} at revision {revision}",
            through.id
        );
    }

    progress.phase("and by whoever asks for no staleness, or for now");
    for (n, at) in [At::MaxStaleness(0), At::Linearizable].into_iter().enumerate() {
        for round in 0..20 {
            let group = if round % 2 == 0 { None } else { Some("Instore") };
            let through = cluster.node(1 + (n as u64 + round) % 3);
            through.caller.change(&seed::allocate(ORG, &["s1"], group)).await;
            let wanted = if group.is_some() { "permit_group" } else { "resource_none" };
            let seen =
                join_all(cluster.nodes().iter().map(|node| tasks(&node.caller, "s1", at.clone())))
                    .await;
            assert_eq!(seen, [wanted; 3], "{at:?} after {group:?} through node {}", through.id);
        }
    }
    cluster.equal().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revision_is_answered_as_it_was() {
    let progress = Progress::begin();
    progress.phase("establish");
    let cluster = Cluster::start(settings()).await;
    let before = seed::retailer(&cluster.node(1).caller, ORG, 64).await;
    let (receipt, after) =
        cluster.node(1).caller.change(&seed::allocate(ORG, &["s1"], Some("Instore"))).await;
    assert_eq!(after, Revision(before.0 + 1));
    cluster.reached(after).await;

    progress.phase("AG-15: both sides of a change, on every node: it is in force at its revision and not before");
    for node in cluster.nodes() {
        assert_eq!(
            tasks(&node.caller, "s1", At::AtExactly(before)).await,
            "resource_none",
            "node {}",
            node.id
        );
        assert_eq!(
            tasks(&node.caller, "s1", At::AtExactly(after)).await,
            "permit_group",
            "node {}",
            node.id
        );
    }

    progress.phase("a revision that nobody has reached");
    let ahead = Revision(after.0 + 1_000);
    for at in [At::AtExactly(ahead), At::AtLeast(Receipt::new("tests", 1, ahead))] {
        let mut reason = tasks(&cluster.node(2).caller.impatient(), "s1", at.clone()).await;
        if reason == "error lost" {
            // The node waits until just before the deadline. On a busy machine its answer can miss
            // that.
            reason = tasks(&cluster.node(2).caller, "s1", at).await;
        }
        assert_eq!(reason, "behind");
    }

    progress.phase("receipts that are none of this cluster's");
    let (_, incarnation, revision) = receipt.parts().expect("a receipt");
    for wrong in [
        Receipt::new("others", incarnation, revision),
        Receipt::new("tests", incarnation + 1, revision),
        Receipt("nonsense".into()),
    ] {
        let answer = tasks(&cluster.node(3).caller, "s1", At::AtLeast(wrong.clone())).await;
        assert_eq!(answer, format!("error {}", ApiError::BAD_REQUEST), "{wrong}");
    }

    progress.phase("more than a thousand changes later");
    let caller = &cluster.node(1).caller;
    for round in 0..20 {
        let group = if round % 2 == 0 { "Admin" } else { "Instore" };
        let stores = seed::codes(64);
        join_all(stores.iter().map(|store| async move {
            caller.change(&seed::allocate(ORG, &[store], Some(group))).await
        }))
        .await;
    }
    cluster.equal().await;
    progress.phase(
        "and after a restart, when no view of that time is held: it is rebuilt from the audit",
    );
    cluster.node(3).process.kill();
    cluster.start_node(3).await;
    cluster.fresh().await;
    for node in cluster.nodes() {
        for (revision, wanted) in
            [(before, "resource_none"), (after, "permit_group"), (Revision(0), "org_unknown")]
        {
            assert_eq!(
                tasks(&node.caller, "s1", At::AtExactly(revision)).await,
                wanted,
                "node {} at revision {revision}",
                node.id
            );
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_applies_once_and_conflicts_are_reported() {
    let progress = Progress::begin();
    progress.phase("establish");
    let cluster = Cluster::start(settings()).await;
    seed::retailer(&cluster.node(1).caller, ORG, 5).await;
    cluster.equal().await;

    progress.phase("one id through every node, one after the other and all at once");
    one_request_id_applies_once(&cluster).await;

    progress.phase("what was read has changed");
    stale_reads_conflict(&cluster).await;

    progress.phase("the impact is no longer what was previewed");
    unexpected_impact_conflicts(&cluster).await;

    progress.phase("a retry gets the first outcome, although the change has no impact any more");
    retry_ignores_the_expected_impact(&cluster).await;

    progress.phase("a command that changes nothing has the present receipt");
    empty_change_has_the_current_revision(&cluster).await;
}

async fn one_request_id_applies_once(cluster: &Cluster) {
    let id = new_id();
    let command = seed::allocate(ORG, &["s1"], Some("Instore"));
    let first = cluster.node(1).caller.submit(request(id, &command)).await.expect("an answer");
    assert!(matches!(first, SubmitReply::Committed { changed: true, .. }), "{first:?}");
    for node in cluster.nodes() {
        assert_eq!(
            node.caller.submit(request(id, &command)).await.expect("an answer"),
            first,
            "node {}",
            node.id
        );
        assert_eq!(
            node.caller.outcome(id).await.expect("an answer"),
            OutcomeReply::Known(first.clone())
        );
    }

    let id = new_id();
    let command = seed::allocate(ORG, &["s2"], Some("Instore"));
    let answers =
        join_all(cluster.nodes().iter().map(|node| node.caller.submit(request(id, &command))))
            .await;
    let answers: Vec<SubmitReply> =
        answers.into_iter().map(|answer| answer.expect("an answer")).collect();
    assert!(answers.windows(2).all(|pair| pair[0] == pair[1]), "{answers:?}");
    assert_eq!(
        cluster.node(2).caller.outcome(new_id()).await.expect("an answer"),
        OutcomeReply::NotApplied
    );
}

async fn stale_reads_conflict(cluster: &Cluster) {
    let (_, now) =
        cluster.node(1).caller.change(&seed::allocate(ORG, &["s3"], Some("Instore"))).await;
    let mut stale = request(new_id(), &seed::allocate(ORG, &["s3"], None));
    stale.reads = vec![(seed::store_id(ORG, "s3"), Revision(now.0 - 1))];
    let SubmitReply::Rejected(conflict) =
        cluster.node(2).caller.submit(stale.clone()).await.expect("an answer")
    else {
        panic!("a conflict")
    };
    assert_eq!(
        (conflict.code.as_str(), conflict.examples.as_slice()),
        ("conflict", ["store:s3".to_owned()].as_slice())
    );

    // After the store is read again, the change passes. A change of another object doesn't matter.
    cluster.node(1).caller.change(&seed::allocate(ORG, &["s4"], Some("Instore"))).await;
    let fresh = cluster
        .node(3)
        .caller
        .get(seed::store_id(ORG, "s3"), At::Linearizable)
        .await
        .expect("the store");
    let bailiwick_policy::report::list::Item::Store { store, .. } = fresh.item else {
        panic!("a store")
    };
    stale.request_id = new_id();
    stale.reads =
        vec![(ObjectId::Store(store.org.clone(), store.code.clone()), store.meta.revision)];
    let passed = cluster.node(2).caller.submit(stale).await.expect("an answer");
    assert!(matches!(passed, SubmitReply::Committed { changed: true, .. }), "{passed:?}");
}

async fn unexpected_impact_conflicts(cluster: &Cluster) {
    let mut unexpected = request(new_id(), &seed::allocate(ORG, &["s5"], Some("Admin")));
    unexpected.expect = Some("0".repeat(64));
    let SubmitReply::Rejected(conflict) =
        cluster.node(1).caller.submit(unexpected).await.expect("an answer")
    else {
        panic!("a conflict")
    };
    assert_eq!(conflict.code, "conflict");
}

async fn retry_ignores_the_expected_impact(cluster: &Cluster) {
    let command = seed::allocate(ORG, &["s5"], Some("Instore"));
    let encoded = encode_command(&command).expect("a command");
    let shown = cluster
        .node(1)
        .caller
        .preview(PreviewRequest { commands: vec![encoded], without_impact: false, at_least: None })
        .await
        .expect("a preview");

    let expecting = SubmitRequest { expect: Some(shown.digest), ..request(new_id(), &command) };
    let first = cluster.node(1).caller.submit(expecting.clone()).await.expect("an answer");
    assert!(matches!(first, SubmitReply::Committed { changed: true, .. }), "{first:?}");
    assert_eq!(cluster.node(2).caller.submit(expecting).await.expect("an answer"), first);
}

async fn empty_change_has_the_current_revision(cluster: &Cluster) {
    let (revision, _, _) = cluster.equal().await;
    let same = cluster
        .node(3)
        .caller
        .submit(request(new_id(), &seed::allocate(ORG, &["s1"], Some("Instore"))))
        .await
        .expect("an answer");
    assert!(
        matches!(same, SubmitReply::Committed { changed: false, revision: at, .. } if at == revision),
        "{same:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn an_impact_is_compared_after_the_change_has_waited_for_its_turn() {
    let progress = Progress::begin();
    progress.phase("establish: a credential that makes one change a second");
    let cluster = Cluster::start(Settings {
        shares: Shares { changes_per_s: 2, ..Shares::default() },
        ..settings()
    })
    .await;
    let operator = &cluster.node(1).caller;
    seed::retailer(operator, ORG, 4).await;
    let (token, kind) =
        (Token::generate(), CredentialKind::User { org: code(ORG), user: code("ada") });
    let secret = Secret::TokenHash(token.hash());
    let (_, revision) = operator
        .change(&Command::CreateCredential {
            id: code("ada-1"),
            label: code("ada-1"),
            kind,
            secret,
        })
        .await;
    cluster.reached(revision).await;
    let leader = cluster.leader().await;
    let owner = cluster.caller(leader, &Credential::Token(token));

    progress.phase(
        "a change is previewed, waits for its turn, and somebody else changes whom it affects",
    );
    // On a slow machine the turn can come before the other change does.
    for (store, group) in
        ["s2", "s3", "s4"].into_iter().zip(["Instore", "Admin"].into_iter().cycle())
    {
        let default = seed::default(ORG, Some(group));
        owner.change(&seed::allocate(ORG, &["s1"], Some(group))).await;
        let previewed = owner
            .preview(PreviewRequest {
                commands: vec![encode_command(&default).expect("a command")],
                without_impact: false,
                at_least: None,
            })
            .await;
        let expect = Some(previewed.expect("a preview").digest);
        let meanwhile = seed::allocate(ORG, &[store], Some("Instore"));
        let (sent, _) = futures::join!(
            owner.submit(SubmitRequest { expect, ..request(new_id(), &default) }),
            operator.change(&meanwhile)
        );
        match sent.expect("an answer") {
            SubmitReply::Rejected(no) => return assert_eq!(no.code, "conflict", "{no:?}"),
            SubmitReply::Committed { .. } => progress.note("it was made before the other change"),
            other => panic!("{other:?}"),
        }
    }
    panic!("no change was found to affect others than its preview said");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_command_line_reads_its_own_writes() {
    let progress = Progress::begin();
    progress.phase("establish");
    let cluster = Cluster::start(settings()).await;
    seed::retailer(&cluster.node(1).caller, ORG, 3).await;
    cluster.equal().await;
    let cli = cluster.cli(ORG);
    let check = ["check", "till:s1/t1", "GET", "/v2/tasks"];
    let warning = "no node has confirmed";

    progress.phase("every node answers with the last change");
    for (address, (group, code)) in
        cluster.addresses().into_iter().zip([("Instore", 0), ("POS", 1), ("Instore", 0)])
    {
        cli.expect(0, &["store", "allocate", "--group", group, "s1"]);
        let ran = cli.at(&[address]).run(&check);
        assert_eq!(ran.code.min(1), code, "{ran}");
    }

    progress.phase("nodes that lack the last change delay one command, and none with --at");
    let receipts = cluster.directory().join("state/bailiwick/receipts");
    let file = std::fs::read_dir(&receipts).unwrap().next().unwrap().unwrap().path();
    let last = Receipt(std::fs::read_to_string(&file).unwrap());
    let (name, incarnation, revision) = last.parts().expect("a receipt");
    std::fs::write(&file, Receipt::new(name, incarnation, Revision(revision.0 + 1_000)).0).unwrap();
    assert!(!cli.with_flag("--at", "local").expect(0, &check).stderr.contains(warning));
    assert!(cli.expect(0, &check).stderr.contains(warning));
    assert!(!cli.expect(0, &check).stderr.contains(warning));

    progress.phase("a receipt from before a restore is ignored");
    std::fs::write(&file, Receipt::new(name, incarnation + 1, revision).0).unwrap();
    assert_eq!(cli.expect(0, &check).stderr, "");

    progress.phase("a change succeeds although its receipt cannot be saved");
    std::fs::remove_dir_all(&receipts).unwrap();
    std::fs::write(&receipts, "").unwrap();
    cli.expect(0, &["store", "allocate", "--group", "Instore", "s2"]);
    cli.expect(0, &check);
}
