//! Proposals on three nodes: submitted through one node, approved through another, with the same
//! result on all.

use bailiwick_policy::command::*;
use bailiwick_policy::ids::*;
use bailiwick_policy::object::UserType;
use bailiwick_policy::place::Place;
use bailiwick_policy::report::list::{Item, List};
use bailiwick_rpc::api::{At, PreviewRequest, SubmitReply, SubmitRequest, encode_command};
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::caller::request;
use bailiwick_tests::harness::seed::{credential, user};
use bailiwick_tests::harness::*;

use crate::support::settings;

const ORG: &str = "acme";
/// How long a short proposal lasts, in milliseconds: long enough to be seen waiting.
const SHORT_MS: u64 = 1_500;

pub fn approval(org: &str, required: bool) -> Command {
    Command::EditSettings {
        org: code(org),
        contact: Field::Keep,
        least_privilege_registration: None,
        approval_required: Some(required),
    }
}

fn propose(command: Command, lasts_ms: Option<u64>) -> Command {
    Command::Propose { org: code(ORG), command: Box::new(command), lasts_ms }
}

fn approve(proposal: RequestId) -> Command {
    Command::Approve { org: code(ORG), proposal }
}

/// Submits a proposal through a node. Returns its id, which is that of the request.
async fn proposed(
    cluster: &Cluster,
    maker: &Caller,
    command: Command,
    lasts_ms: Option<u64>,
) -> RequestId {
    let id = new_id();
    match maker.submit(request(id, &propose(command, lasts_ms))).await {
        Ok(SubmitReply::Committed { revision, changed: true, .. }) => {
            cluster.reached(revision).await
        }
        other => panic!("`{}` should be proposed: {other:?}", maker.addr()),
    }
    id
}

async fn waiting(caller: &Caller) -> Vec<RequestId> {
    let rows = caller.rows(ORG, List::Proposals, At::Local).await.expect("a list").window.items;
    rows.iter()
        .filter_map(
            |item| if let Item::Proposal { proposal } = item { Some(proposal.id) } else { None },
        )
        .collect()
}

/// The keys of the owners Ada and Bob, and of the standard user Sam.
struct Keys {
    ada: Token,
    bob: Token,
    sam: Token,
}

fn connect(cluster: &Cluster, node: u64, key: &Token) -> Caller {
    cluster.caller(node, &Credential::Token(key.clone()))
}

/// Gives or takes the permission set that lets Sam allocate.
fn assign_desk_to_sam(verb: Verb) -> Command {
    Command::AssignSets {
        org: code(ORG),
        user: code("sam"),
        verb,
        sets: vec![Assign::new("desk").at(vec![Place::Org])],
        permissions: Vec::new(),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn one_proposes_and_another_approves_through_any_node() {
    let progress = Progress::begin();
    progress.phase("establish: two owners, and somebody who allocates; approval is required");
    let cluster = Cluster::start(settings()).await;
    let keys = require_approval(&cluster).await;

    progress.phase("nothing changes without a second person, whoever asks, through any node");
    let proposal = changes_wait_for_approval(&cluster, &keys).await;

    progress.phase("another approves through another node, with the impact that was previewed");
    let revision = approve_as_previewed(&connect(&cluster, 2, &keys.bob), proposal).await;
    cluster.reached(revision).await;
    approval_is_applied_on_every_node(&cluster, proposal, revision).await;

    progress.phase("a proposal is refused on every node if its proposer has since lost the right");
    let late = proposer_must_still_have_the_right(&cluster, &keys).await;

    progress.phase("a proposal that nobody approves expires on every node at one revision");
    proposal_expires(&cluster, &keys).await;
    assert_eq!(waiting(&cluster.node(1).caller).await, [late]);
}

/// Creates the org and its users, and turns approval on.
async fn require_approval(cluster: &Cluster) -> Keys {
    let operator = &cluster.node(1).caller;
    seed::retailer(operator, ORG, 3).await;

    let keys = Keys { ada: Token::generate(), bob: Token::generate(), sam: Token::generate() };
    let desk = vec![bailiwick_policy::permission::ModuleGrant {
        module: code("Administration/Access groups"),
        actions: code("VE"),
    }];
    for command in [
        user(ORG, "bob", UserType::Owner),
        user(ORG, "sam", UserType::Standard),
        Command::CreateSet {
            org: code(ORG),
            name: code("Desk"),
            description: "".into(),
            grants: desk,
            clone_of: None,
        },
        assign_desk_to_sam(Verb::Add),
        credential(ORG, "ada", &keys.ada),
        credential(ORG, "bob", &keys.bob),
        credential(ORG, "sam", &keys.sam),
        approval(ORG, true),
    ] {
        let (_, revision) = operator.change(&command).await;
        cluster.reached(revision).await;
    }
    keys
}

/// Returns the ID of Ada's proposal.
async fn changes_wait_for_approval(cluster: &Cluster, keys: &Keys) -> RequestId {
    let allocation = seed::allocate(ORG, &["s1"], Some("Admin"));
    for node in 1..=3 {
        for caller in [
            &connect(cluster, node, &keys.ada),
            &connect(cluster, node, &keys.sam),
            &cluster.node(node).caller,
        ] {
            assert_eq!(caller.refused(&allocation).await.code, "approval_required");
        }
    }

    let proposal =
        proposed(cluster, &connect(cluster, 1, &keys.ada), allocation.clone(), None).await;
    for node in 1..=3 {
        assert_eq!(waiting(&connect(cluster, node, &keys.bob)).await, [proposal]);
        assert_eq!(
            connect(cluster, node, &keys.ada).refused(&approve(proposal)).await.code,
            "self_approval"
        );
    }
    proposal
}

async fn approve_as_previewed(checker: &Caller, proposal: RequestId) -> Revision {
    let command = encode_command(&approve(proposal)).expect("it encodes");
    let shown = checker
        .preview(PreviewRequest { commands: vec![command], without_impact: false, at_least: None })
        .await
        .expect("a preview");
    assert!(
        shown.rejected.is_none() && shown.impact.lines().iter().any(|line| line.contains("Admin")),
        "{shown:?}"
    );

    let stale = SubmitRequest {
        expect: Some("of something else".to_owned()),
        ..request(new_id(), &approve(proposal))
    };
    let refused = checker.submit(stale).await.expect("an answer");
    assert!(
        matches!(&refused, SubmitReply::Rejected(body) if body.code == "conflict"),
        "{refused:?}"
    );

    let held =
        SubmitRequest { expect: Some(shown.digest), ..request(new_id(), &approve(proposal)) };
    let Ok(SubmitReply::Committed { revision, .. }) = checker.submit(held).await else {
        panic!("the approval was refused")
    };
    revision
}

async fn approval_is_applied_on_every_node(
    cluster: &Cluster,
    proposal: RequestId,
    revision: Revision,
) {
    for node in 1..=3 {
        let caller = &cluster.node(node).caller;
        let reason = caller
            .check(check_of(ORG, "till:s1/t1", "GET", "/v2/reports", At::Local))
            .await
            .expect("an answer")
            .reason;
        assert_eq!(reason, "permit_group", "node {node}");
        assert_eq!(waiting(caller).await, []);

        let entry = caller.audit_entry(revision).await.expect("the entry");
        let proposed = entry.proposed.map(|proposed| (proposed.id, proposed.by, proposed.command));
        assert_eq!(
            (entry.actor_label.as_str(), proposed),
            ("bob", Some((proposal, "Ada".to_owned(), "allocate".to_owned())))
        );
    }
}

/// Returns the ID of Sam's proposal, which keeps waiting.
async fn proposer_must_still_have_the_right(cluster: &Cluster, keys: &Keys) -> RequestId {
    let late = proposed(
        cluster,
        &connect(cluster, 3, &keys.sam),
        seed::allocate(ORG, &["s2"], Some("Admin")),
        None,
    )
    .await;
    let less =
        proposed(cluster, &connect(cluster, 1, &keys.ada), assign_desk_to_sam(Verb::Remove), None)
            .await;
    let (_, revision) = connect(cluster, 3, &keys.bob).change(&approve(less)).await;
    cluster.reached(revision).await;

    for node in 1..=3 {
        let refused = connect(cluster, node, &keys.bob).refused(&approve(late)).await;
        assert_eq!(refused.code, "forbidden");
        assert!(refused.message.contains("the proposer `user:sam`"), "{refused}");
    }
    late
}

async fn proposal_expires(cluster: &Cluster, keys: &Keys) {
    let short = proposed(
        cluster,
        &connect(cluster, 2, &keys.ada),
        seed::default(ORG, None),
        Some(SHORT_MS),
    )
    .await;
    for node in 1..=3 {
        until("the proposal is gone", BOUND, async || {
            let left = waiting(&connect(cluster, node, &keys.bob)).await;
            if left.contains(&short) { Err(format!("{left:?}")) } else { Ok(()) }
        })
        .await;
    }
    assert_eq!(
        connect(cluster, 1, &keys.bob).refused(&approve(short)).await.code,
        "proposal_unknown"
    );

    let operator = &cluster.node(1).caller;
    let (revision, ..) = cluster.equal().await;
    assert_eq!(operator.audit_entry(revision).await.expect("the tick's entry").command, "tick");
}
