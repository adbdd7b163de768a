//! The credentials that need cluster version 2: platform roles, and enforcement points with the
//! search right. The node's unit tests compare all other kinds with the RPC API.

use bailiwick_rpc::api::{ApiError, CheckManyRequest, CheckRequest, WhatCanRequest, WhoCanRequest};
use bailiwick_rpc::token::Token;

use super::*;

const APIS: [&str; 5] =
    ["evaluation", "evaluations", "search/subject", "search/resource", "search/action"];
const POLICY: &str = "
    operator org create acme --name Acme --owner ada
    operator org create rival --name Rival --owner ada
    operator --org acme credential create enforcement-point plain --token-out plain.key
    operator --org acme credential create enforcement-point finder --allow-search --token-out finder.key
    for role in audit backup metrics; do
        operator credential create $role $role --token-out $role.key
    done";
const MODULE: &str = "Member Care/Customer PII";

fn body() -> Value {
    json!({
        "subject": {"type": "user", "id": "ada"},
        "action": {"name": "view"},
        "resource": {"type": "module", "id": MODULE},
        "evaluations": [{}],
    })
}

async fn http_statuses(deployment: &Deployment, name: &str) -> Vec<u16> {
    let (client, mut statuses) = (deployment.client(name), Vec::new());
    for api in APIS {
        statuses.push(client.post(api, &[("x-bailiwick-org", "acme")], &body()).await.status);
    }
    statuses
}

/// The statuses that correspond to the results of the RPC operations behind [`APIS`].
async fn rpc_statuses(deployment: &Deployment, name: &str) -> [u16; 5] {
    let credential = Credential::Token(Token::parse(&deployment.key(name)).expect("a key"));
    let cluster = &deployment.cluster;
    let caller = Caller::new(cluster.node(1).caller.addr(), &cluster.ca(), &credential);
    let (subject, action) = ("user:ada".to_owned(), "view".to_owned());
    let (org, resource) = (Some("acme".to_owned()), format!("module:{MODULE}"));
    let checks = vec![(subject.clone(), action.clone(), resource.clone())];
    let batch = CheckManyRequest { org: org.clone(), checks, ..Default::default() };
    let who = WhoCanRequest {
        org: Some(code("acme")),
        action: action.clone(),
        resource: resource.clone(),
        ..Default::default()
    };
    let what =
        WhatCanRequest { org: Some(code("acme")), subject: subject.clone(), ..Default::default() };
    let check = CheckRequest { org, subject, action, resource, ..Default::default() };
    let what = caller.what_can(what).await.err();
    let errors = [
        caller.check(check).await.err(),
        caller.check_many(batch).await.err(),
        caller.who_can(who).await.err(),
        what.clone(),
        what,
    ];
    errors.map(|error| match error {
        None => 200,
        Some(error) if error.code() == Some(ApiError::FORBIDDEN) => 403,
        Some(other) => panic!("{name}: {other}"),
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_search_right_adds_to_the_access_over_rpc() {
    let progress = Progress::begin();
    let deployment = Deployment::start(POLICY).await;
    let checks_only = [200, 200, 403, 403, 403];
    for (name, rpc, http) in [
        ("audit", [403; 5], [403; 5]),
        ("backup", [403; 5], [403; 5]),
        ("metrics", [403; 5], [403; 5]),
        ("plain", checks_only, checks_only),
        // `who-can` and `what-can` also show names and grants, which the right does not cover.
        ("finder", checks_only, [200; 5]),
    ] {
        assert_eq!(rpc_statuses(&deployment, name).await, rpc, "{name}");
        assert_eq!(http_statuses(&deployment, name).await, http, "{name}");
    }

    progress.phase("the right covers only the credential's own organisation");
    let finder = deployment.client("finder");
    let other = finder.post("search/subject", &[("x-bailiwick-org", "rival")], &body()).await;
    assert_eq!(other.status, 404, "{}", other.text());

    progress.phase("a page token does not outlast the right");
    let mut page = body();
    page["page"] = json!({"limit": 0});
    let first = finder.json("search/subject", &[], &page).await;
    page["page"] = json!({"token": first["page"]["next_token"]});
    let second = finder.json("search/subject", &[], &page).await;
    assert_eq!(second["results"], json!([{"type": "user", "id": "ada"}]));
    deployment.shell.output("operator --org acme credential edit finder --allow-search=off");
    let refused = finder.post("search/subject", &[], &page).await;
    assert_eq!(refused.status, 403);

    progress.phase("the command in the error restores the right");
    let message = refused.text();
    let command = message.split('`').nth(1).expect("a command");
    deployment.shell.output(&command.replace("bailiwick", "operator --org acme"));
    assert_eq!(finder.json("search/subject", &[], &page).await, second);
}
