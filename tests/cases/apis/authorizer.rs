//! The typed API of the client library against a real cluster, with its example and its guide.

use std::time::Duration;

use bailiwick_client::authz::{
    Authorizer, Consistency, Decision, EntityAction, ErrorKind, ModuleAction, Obligation, Place,
    Request, Subject, Verdict,
};
use bailiwick_rpc::api::{At, CheckContext, CheckRequest};
use bailiwick_tests::harness::*;
use bailiwick_tests::tidy;

use crate::support::one_node;

#[expect(dead_code, reason = "the test calls `run` instead of `main`")]
#[path = "../../../crates/client/examples/check.rs"]
mod example;

const ORG: &str = "acme";
const PROFILES: &str = "Member Care/Customer Profile";

/// Ann may work with customer profiles in the zone `north`, and manage her own parcels.
const POLICY: [&str; 10] = [
    "store edit s1 --zone north",
    "user create ann --place org",
    "permission-set create Care --grant 'Member Care/Customer Profile=VE'",
    "user sets add ann Care --place zone:north",
    "access-control entity create parcel --name Parcels",
    "access-control create Parcels --scope parcel.parcel_manageOwn",
    "user-group create Couriers",
    "user-group members add Couriers ann",
    "user-group controls add Couriers Parcels",
    "application register erp --no-roles --group POS",
];

#[tokio::test(flavor = "multi_thread")]
async fn typed_checks_agree_with_the_client() {
    let progress = Progress::begin();
    progress.phase("establish");
    let cluster = Cluster::start(one_node()).await;
    let operator = &cluster.node(1).caller;
    seed::retailer(operator, ORG, 2).await;
    operator.change(&seed::zones(ORG, &["north"])).await;
    let cli = cluster.cli(ORG);
    for line in POLICY {
        let words = shell_words::split(line).unwrap();
        cli.expect(0, &Vec::from_iter(words.iter().map(String::as_str)));
    }
    let (key, revision) = Gateway::credential(operator, ORG).await;
    cluster.reached(revision).await;
    let builder = Authorizer::builder().nodes(cluster.addresses()).ca_file(cluster.ca());
    let builder = builder.timeout(BOUND).node_timeout(Duration::from_secs(2));
    let by_key = builder.clone().token(key.reveal()).build().unwrap();
    let files = cluster.operator();
    let by_certificate =
        builder.certificate(&files.certificate, &files.key).org(ORG).build().unwrap();

    progress.phase("single checks and batches agree with the untyped client");
    let (client, cases) = (cluster.client(), cases());
    let requests: Vec<Request> = cases.iter().map(|(request, ..)| request.clone()).collect();
    for authorizer in [&by_key, &by_certificate] {
        let batch = authorizer.check_batch(&requests, Consistency::Linearizable).await.unwrap();
        assert_eq!(batch.len(), cases.len());
        for ((request, untyped, verdict), in_batch) in cases.iter().zip(batch) {
            let reply = client.check(untyped.clone()).await.unwrap();
            let single = authorizer.check(request, Consistency::Local).await.unwrap();
            for decision in [single, in_batch] {
                assert_eq!(decision.verdict(), verdict, "{request:?}: {reply:?}");
                assert_eq!(
                    (decision.is_permitted(), decision.reason(), decision.revision()),
                    (reply.permits_fully(), reply.reason.as_str(), reply.revision.0),
                    "{request:?}"
                );
            }
        }
    }
    assert!(by_key.check_batch(&[], Consistency::Local).await.unwrap().is_empty());

    progress.phase("the example");
    let key_file = cluster.directory().join("service.key");
    std::fs::write(&key_file, key.reveal()).unwrap();
    let (nodes, ca) = (cluster.addresses().join(","), cluster.ca());
    let args =
        [nodes.as_str(), ca.to_str().unwrap(), key_file.to_str().unwrap(), "ann", "s1", "s2"];
    let mut printed = Vec::new();
    example::run(&args.map(str::to_owned), &mut printed).await.unwrap();
    assert_eq!(
        String::from_utf8(printed).unwrap(),
        "view: permitted, masked, only at [zone:north]\n\
         edit at s1: permitted, masked\n\
         edit at s2: denied: out_of_scope\n"
    );

    progress.phase("a change is visible at its receipt, and not at an earlier revision");
    let tasks = Request::endpoint(Subject::store("s1"), "GET", "/v2/tasks");
    let (receipt, changed) = operator.change(&seed::allocate(ORG, &["s1"], Some("Instore"))).await;
    let summary = |decision: Decision| (decision.is_permitted(), decision.revision());
    let after = by_key.check(&tasks, Consistency::AtLeast(receipt.0)).await.unwrap();
    assert_eq!(summary(after), (true, changed.0));
    let before = by_key.check(&tasks, Consistency::AtExactly(revision.0)).await.unwrap();
    assert_eq!(summary(before), (false, revision.0));
    let foreign = by_key.check(&tasks, Consistency::AtLeast("other.1.1".into())).await;
    assert_eq!(foreign.unwrap_err().kind(), ErrorKind::InvalidRequest);
}

/// Each typed request, the same request for the untyped client, and the expected verdict.
fn cases() -> Vec<(Request, CheckRequest, Verdict)> {
    use Obligation::{Mask, OwnOnly, Places};
    use Verdict::{Conditional, Deny, Permit};
    let untyped = |subject: &str, action: &str, resource: &str| {
        check_of(ORG, subject, action, resource, At::Linearizable)
    };
    let (ann, till) = (|| Subject::user("ann"), || Subject::till("s1", "t1"));
    let profiles = |action: &str, place: Option<&str>| CheckRequest {
        context: CheckContext { place: place.map(str::to_owned), ..CheckContext::default() },
        ..untyped("user:ann", action, &format!("module:{PROFILES}"))
    };
    let parcel = |creator: Option<&str>, assignee: Option<&str>| CheckRequest {
        context: CheckContext {
            instance: true,
            created_by: creator.map(str::to_owned),
            assigned_to: assignee.map(str::to_owned),
            ..CheckContext::default()
        },
        ..untyped("user:ann", "manage", "entity:parcel")
    };
    let edit = || Request::module(ann(), ModuleAction::Edit, PROFILES);
    let manage = || Request::entity(ann(), EntityAction::Manage, "parcel");
    let (customer, own_scope) = ("/v2/customers/42", "scope:parcel.parcel_manageOwn");
    vec![
        (
            Request::endpoint(till(), "post", customer),
            untyped("till:s1/t1", "POST", customer),
            Permit,
        ),
        (
            Request::endpoint(till(), "GET", "/v2/tasks"),
            untyped("till:s1/t1", "GET", "/v2/tasks"),
            Deny,
        ),
        (
            Request::endpoint(Subject::application("erp"), "GET", customer),
            untyped("application:erp", "GET", customer),
            Permit,
        ),
        (
            Request::module(ann(), ModuleAction::View, PROFILES),
            profiles("view", None),
            Conditional(vec![Mask, Places(vec![Place::Zone("north".into())])]),
        ),
        (
            edit().at(Place::Till { store: "s1".into(), till: "t1".into() }),
            profiles("edit", Some("till:s1/t1")),
            Conditional(vec![Mask]),
        ),
        (edit().at(Place::Store("s2".into())), profiles("edit", Some("store:s2")), Deny),
        (edit().at(Place::Org), profiles("edit", Some("org")), Deny),
        (
            Request::scope(ann(), "parcel.parcel_manageOwn"),
            untyped("user:ann", "", own_scope),
            Conditional(vec![OwnOnly]),
        ),
        (manage().instance(), parcel(None, None), Deny),
        (manage().created_by(ann()), parcel(Some("ann"), None), Permit),
        (manage().assigned_to(ann()), parcel(None, Some("ann")), Permit),
        // IDs that look like another subject or another kind of resource.
        (manage().created_by(Subject::user("user:ann")), parcel(Some("bob"), None), Deny),
        (
            Request::endpoint(Subject::user("application:erp"), "GET", customer),
            untyped("user:nobody", "GET", customer),
            Deny,
        ),
        (
            Request::endpoint(ann(), "GET", own_scope),
            untyped("user:ann", "GET", &format!("endpoint:{own_scope}")),
            Deny,
        ),
    ]
}

#[test]
fn rust_blocks_in_the_guide_and_the_readme_are_excerpts_of_the_example() {
    let read = |path: &str| std::fs::read_to_string(tidy::root().join(path)).unwrap();
    let words = |code: &str| Vec::from_iter(code.split_whitespace()).join(" ");
    let example = words(&read("crates/client/examples/check.rs"));
    for page in ["docs/guides/rust-client.md", "crates/client/README.md"] {
        let text = read(page);
        let blocks = text.split("```rust\n").skip(1).filter_map(|rest| rest.split("```").next());
        let blocks: Vec<&str> = blocks.collect();
        assert!(!blocks.is_empty(), "{page} has no Rust code");
        for block in blocks {
            assert!(example.contains(&words(block)), "{page}: not in the example:\n{block}");
        }
    }
}
