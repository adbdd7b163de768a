//! Single evaluations, batches and discovery.

use bailiwick_pdp::usage::Use;

use super::*;
use crate::api::http::plain_routers;

fn alice_reads() -> Value {
    evaluation("alice", "read", "record", "record-1")
}

/// The reason of an answer, which must agree with its decision.
async fn reason(node: &Node, body: &Value) -> String {
    let answer = node.ask("evaluation", body).await.json();
    let reason = answer["context"]["reason"].as_str().unwrap();
    assert_eq!(answer["decision"], reason.starts_with("permit_"), "{body}: {answer}");
    reason.to_owned()
}

fn grants_used(node: &Node) -> usize {
    let uses = node.fixture.pdp.usage().take();
    uses.iter().filter(|(_, used)| matches!(used, Use::Request(..))).count()
}

/// The subject, path and reason of each recorded denial.
fn denials(node: &Node) -> Vec<String> {
    use bailiwick_pdp::denials::{Query, merge};

    let query = Query { org: Some("acme".parse().unwrap()), ..Query::default() };
    let now = node.fixture.pdp.reader().now();
    let rows =
        merge(&[node.fixture.pdp.denials().collect().select(&query, now, |_, _| true)], 0).rows;
    rows.iter().map(|row| format!("{} {} {}", row.subject, row.path, row.reason)).collect()
}

#[tokio::test]
async fn subjects_actions_and_resources_map_to_checks() {
    let node = Node::start().await;
    for (user, action, kind, id, expected) in [
        ("alice", "read", "record", "record-1", "permit_scope"),
        ("alice", "write", "record", "record-1", "permit_scope"),
        ("bob", "read", "record", "record-1", "permit_scope"),
        ("bob", "write", "record", "record-1", "scope_missing"),
        ("Bob@acme.example", "list", "record", "", "permit_scope"),
        ("eve@acme.example", "read", "record", "1", "subject_unknown"),
        ("not an ID", "read", "record", "1", "subject_unknown"),
        ("alice", "launch", "record", "1", "action_unknown"),
        ("alice", "read", "space ship", "1", "scope_missing"),
        // The navigation node of `record` would open for Carol.
        ("carol", "view", "record", "1", "not_owner"),
        ("carol", "create", "record", "1", "permit_own"),
        ("bob", "use", "scope", "record.record_read", "permit_scope"),
        ("bob", "delete", "scope", "record.record_read", "action_unknown"),
        ("ann", "approve", "module", "Member Care/Customer PII", "permit_owner"),
        ("ann", "launch", "module", "Member Care/Customer PII", "action_unknown"),
        ("ann", "view", "module", "Nothing", "module_unknown"),
        ("bob", "get", "endpoint", "/records/7?fields=all", "permit_scope"),
        ("bob", "GET", "endpoint", "/records/../7", "path_malformed"),
        ("bob", "GET", "route", "/records/{recordId}", "permit_scope"),
        ("bob", "HEAD", "route", "/records/:id", "permit_scope"),
        ("bob", "PUT", "route", "/records/{id}", "scope_missing"),
        // As paths, these two would match an endpoint.
        ("alice", "GET", "route", "/records/export", "endpoint_unknown"),
        ("alice", "GET", "route", "/files/{a}/{b}", "endpoint_unknown"),
        // Bob may call `/files/{name}`, which takes the wildcard's shortest paths.
        ("bob", "GET", "route", "/files/{rest+}", "scope_missing"),
        ("alice", "GET", "route", "/files/{rest+}", "permit_scope"),
    ] {
        let body = evaluation(user, action, kind, id);
        assert_eq!(reason(&node, &body).await, expected, "{body}");
    }

    let carol_edits = evaluation("carol", "edit", "record", "1");
    let dora_reads = evaluation("dora", "read", "record", "1");
    let alice_reads = alice_reads();
    for (body, path, value, expected) in [
        (&carol_edits, "resource.properties.created_by", "carol", "permit_own"),
        (&carol_edits, "resource.properties.assigned_to", "carol@acme.example", "permit_own"),
        (&carol_edits, "resource.properties.created_by", "bob", "not_owner"),
        (&dora_reads, "resource.properties.place", "store:s1", "permit_scope"),
        (&dora_reads, "resource.properties.place", "store:s1-a", "out_of_scope"),
        (&alice_reads, "subject.type", "identity", "permit_scope"),
        (&alice_reads, "subject.type", "spaceship", "subject_unknown"),
    ] {
        let body = with(body, path, json!(value));
        assert_eq!(reason(&node, &body).await, expected, "{body}");
    }
}

#[tokio::test]
async fn a_permit_with_obligations_is_a_denial_unless_the_caller_supports_them() {
    let node = Node::start().await;
    let body = evaluation("dora", "list", "record", "");
    let denied = json!({"decision": false, "context": {"reason": "obligations_unsupported"}});
    assert_eq!(node.ask("evaluation", &body).await.json(), denied);
    let other = with(&body, "context.supported_obligations", json!(["step-up"]));
    assert_eq!(node.ask("evaluation", &other).await.json(), denied);
    assert_eq!(denials(&node), ["user:dora entity:record obligations_unsupported"]);
    assert_eq!(grants_used(&node), 0);

    let obligations = json!([{
        "id": "places",
        "type": "custom",
        "properties": {"vendor": "bailiwick", "name": "places", "places": ["store:s1"]},
    }]);
    let supported = with_obligations(&body);
    assert_eq!(
        node.ask("evaluation", &supported).await.json(),
        json!({"decision": true, "context": {"reason": "permit_scope", "obligations": obligations}})
    );
    assert_eq!(grants_used(&node), 1);

    // An item's context replaces the default.
    let batch = with(&supported, "evaluations", json!([{}, {"context": {}}]));
    assert_eq!(
        node.ask("evaluations", &batch).await.json()["evaluations"],
        json!([{"decision": true, "context": {"obligations": obligations}}, {"decision": false}])
    );
}

#[tokio::test]
async fn a_denied_route_is_recorded_by_its_template() {
    let node = Node::start().await;
    reason(&node, &evaluation("bob", "PUT", "route", "/records/{id}")).await;
    reason(&node, &evaluation("bob", "GET", "route", "/new/{id}?key=secret")).await;
    let mut denials = denials(&node);
    denials.sort();
    assert_eq!(
        denials,
        ["user:bob /new/{id} endpoint_unknown", "user:bob /records/{id} scope_missing"]
    );
}

#[tokio::test]
async fn unknown_fields_are_ignored_at_every_depth() {
    let node = Node::start().await;
    let mut body = alice_reads();
    for parent in ["", "subject.", "action.properties.", "resource.properties.", "context."] {
        body = with(&body, &format!("{parent}future"), json!({"nested": [true, 1.5, null]}));
    }
    let request = post_as(&node.gateway, "evaluation").header("x-request-id", "r-1");
    let mut request = request.body(body.to_string().into()).unwrap();
    request
        .headers_mut()
        .insert("content-type", "Application/JSON; charset=utf-8".parse().unwrap());
    let reply = node.send(request).await;
    assert_eq!(reply.text, r#"{"decision":true,"context":{"reason":"permit_scope"}}"#);
    assert_eq!(reply.headers["x-request-id"], "r-1");
    assert_eq!(reply.headers["cache-control"], "no-store");
}

#[tokio::test]
async fn a_missing_or_invalid_field_is_named() {
    let node = Node::start().await;
    let required = [
        "subject",
        "subject.type",
        "subject.id",
        "action",
        "action.name",
        "resource",
        "resource.type",
        "resource.id",
    ];
    for api in ["evaluation", "evaluations"] {
        for field in required {
            let reply = node.ask(api, &with(&alice_reads(), field, Value::Null)).await;
            reply.assert_error(400, &format!("missing required field `{field}`"));
        }
    }
    for (field, value) in [
        ("subject", json!("alice")),
        ("subject", json!(["user", "alice", null])),
        ("subject.id", json!("a".repeat(8 * 1_024 + 1))),
        ("subject.properties", json!(1)),
        ("action.name", json!(123)),
        ("action.properties", json!([])),
        ("resource.properties", json!("place")),
        ("resource.properties.created_by", json!(7)),
        ("resource.properties.place", json!({"store": "s1"})),
        ("context", json!([])),
        ("context.supported_obligations", json!("custom")),
        ("evaluations", json!({})),
        ("evaluations", json!(vec![json!({}); 1_001])),
        ("options.evaluations_semantic", json!("first")),
    ] {
        let reply = node.ask("evaluations", &with(&alice_reads(), field, value)).await;
        reply.assert_error(400, &format!("invalid `{field}`"));
    }
    let item = with(&alice_reads(), "evaluations", json!([{}, {"action": {"name": 1}}]));
    node.ask("evaluations", &item).await.assert_error(400, "`evaluations[1].action.name`");
    assert!(node.fixture.pdp.metrics().decisions().is_empty());
}

#[tokio::test]
async fn a_malformed_request_is_refused_with_its_request_id() {
    let node = Node::start().await;
    let request = || post_as(&node.gateway, "evaluation").header("x-request-id", "r-1");
    let valid = alice_reads().to_string();
    let deep = format!(r#"{{"future":{}{}}}"#, "[".repeat(32), "]".repeat(32));
    let mut requests = Vec::new();
    for (body, part) in [
        (Vec::new(), "the body is empty"),
        (b"{".to_vec(), "invalid request body"),
        (b"[]".to_vec(), "expected an object"),
        (b"{\"future\":\"\xff\"}".to_vec(), "UTF-8"),
        (br#"{"action":{"name":"a","name":"b"}}"#.to_vec(), "duplicate field `name`"),
        (format!("{valid}{valid}").into_bytes(), "trailing characters"),
        (deep.into_bytes(), "32 levels"),
    ] {
        requests.push((request().body(Body::from(body)).unwrap(), 400, part));
    }
    let complete =
        |request: axum::http::request::Builder| request.body(Body::from(valid.clone())).unwrap();
    let mut untyped = complete(request());
    untyped.headers_mut().remove("content-type");
    requests.extend([
        (untyped, 400, "`Content-Type`"),
        (complete(request().header("x-bailiwick-consistency", "x")), 400, "Consistency`"),
        (complete(request().header("x-bailiwick-org", "No!")), 400, "`X-Bailiwick-Org`"),
        (complete(request().method("GET")), 405, "POST"),
    ]);
    for (request, status, part) in requests {
        let reply = node.send(request).await;
        reply.assert_error(status, part);
        assert_eq!(reply.headers["x-request-id"], "r-1");
    }
}

#[tokio::test(start_paused = true)]
async fn a_body_is_read_only_after_authentication_and_within_limits() {
    use futures::stream::{pending, repeat};
    let node = Node::start().await;
    let stalled = || Body::from_stream(pending::<Result<Vec<u8>, std::fmt::Error>>());
    let endless = Body::from_stream(repeat(Ok::<_, std::fmt::Error>(vec![b' '; 1_000])));
    let large = Body::from(vec![b' '; 1_024 * 1_024 + 1]);
    assert_eq!(node.send(post("evaluation").body(stalled()).unwrap()).await.status, 401);
    for (body, status) in [(stalled(), 408), (endless, 413), (large, 413)] {
        let reply = node.send(post_as(&node.gateway, "evaluation").body(body).unwrap()).await;
        assert_eq!(reply.status, status, "{reply:?}");
    }
}

#[tokio::test]
async fn batch_items_replace_defaults_and_fail_in_their_position() {
    let node = Node::start().await;
    let defaults = json!({
        "subject": {"type": "user", "id": "carol"},
        "resource": {"type": "record", "id": "1", "properties": {"created_by": "carol"}},
        "options": {"include_reasons": true},
    });
    let write = json!({"name": "write"});
    let items = json!([
        {"action": write},
        {},
        {"action": write, "resource": {"id": "2"}},
        {"action": write, "subject": {"type": "user"}},
    ]);
    let error = |field: &str| {
        let message = format!("missing required field `{field}`");
        json!({"decision": false, "context": {"error": {"status": 400, "message": message}}})
    };
    assert_eq!(
        node.ask("evaluations", &with(&defaults, "evaluations", items)).await.json(),
        json!({"evaluations": [
            {"decision": true, "context": {"reason": "permit_own"}},
            error("action"),
            {"decision": false, "context": {"reason": "not_owner"}},
            error("subject.id"),
        ]})
    );

    let single = node.ask("evaluation", &alice_reads()).await.json();
    for body in [alice_reads(), with(&alice_reads(), "evaluations", json!([]))] {
        assert_eq!(node.ask("evaluations", &body).await.json(), single);
    }
}

#[tokio::test]
async fn a_short_circuit_decides_nothing_after_the_deciding_item() {
    let node = Node::start().await;
    let decided = || node.fixture.pdp.metrics().decisions().values().sum::<u64>();
    for (semantic, actions, expected) in [
        ("execute_all", ["read", "write", "read"], vec![true, false, true]),
        ("deny_on_first_deny", ["read", "write", "read"], vec![true, false]),
        ("permit_on_first_permit", ["write", "read", "write"], vec![false, true]),
    ] {
        let items = actions.map(|action| evaluation("bob", action, "record", "1"));
        let body = json!({"evaluations": items, "options": {"evaluations_semantic": semantic}});
        let answers: Vec<_> = expected.iter().map(|it| json!({"decision": it})).collect();
        let before = decided();
        assert_eq!(node.ask("evaluations", &body).await.json(), json!({"evaluations": answers}));
        assert_eq!(decided() - before, expected.len() as u64, "{semantic}");
    }
}

#[tokio::test]
async fn the_consistency_header_selects_the_revision() {
    let node = Node::start().await;
    let before = node.fixture.pdp.reader().latest().revision.0;
    let body = alice_reads();
    let at = async |level: &str| {
        node.post(&node.gateway, "evaluation", &[("x-bailiwick-consistency", level)], &body).await
    };
    node.fixture.cluster.commit_elsewhere(members("alice", Verb::Remove, "alice"));
    for (level, decision, revision) in [
        ("local".to_owned(), true, before),
        ("linearizable".to_owned(), false, before + 1),
        (format!("at_exactly={before}"), true, before),
    ] {
        let reply = at(&level).await;
        assert_eq!(reply.json()["decision"], decision, "{level}");
        assert_eq!(reply.headers["x-bailiwick-revision"], revision.to_string().as_str());
        assert!(reply.headers.contains_key("x-bailiwick-staleness-ms"));
        assert!(!reply.headers.contains_key("x-bailiwick-stale"));
    }
    at("at_least=other.1.1").await.assert_error(400, "another cluster");
    at("at_exactly=9999").await.assert_error(503, "has not reached");

    node.fixture.cluster.partition();
    at("local").await.assert_error(503, "state_unavailable");
    let batch = with(&body, "evaluations", json!([{}, {}]));
    node.ask("evaluations", &batch).await.assert_error(503, "state_unavailable");
}

#[tokio::test]
async fn discovery_names_the_public_url_or_else_the_requested_host() {
    let mut node = Node::start().await;
    let request = || {
        let request = Request::get("/.well-known/authzen-configuration");
        request.header("host", "n1.example:7420").body(Body::empty()).unwrap()
    };
    let document = node.send(request()).await.json();
    assert_eq!(document["policy_decision_point"], "https://n1.example:7420");

    let (pdp, service) = (node.fixture.pdp.clone(), node.fixture.service.clone());
    let expected = json!({
        "policy_decision_point": "https://pdp.example",
        "access_evaluation_endpoint": "https://pdp.example/access/v1/evaluation",
        "access_evaluations_endpoint": "https://pdp.example/access/v1/evaluations",
        "search_subject_endpoint": "https://pdp.example/access/v1/search/subject",
        "search_resource_endpoint": "https://pdp.example/access/v1/search/resource",
        "search_action_endpoint": "https://pdp.example/access/v1/search/action",
        "supported_obligations": ["custom"],
    });
    let url = Some("https://pdp.example/");
    for router in [tls_router(&pdp, &service, url), plain_routers(&pdp, &service, url).0] {
        node.router = router;
        assert_eq!(node.send(request()).await.json(), expected);
    }

    node.router = plain_routers(&pdp, &service, None).0;
    assert_eq!(node.send(request()).await.status, 404);
    assert_eq!(reason(&node, &alice_reads()).await, "permit_scope");
}

#[tokio::test]
async fn a_filter_counts_as_a_use_and_a_search_does_not() {
    let node = Node::start().await;
    let body = evaluation("alice", "read", "record", "");

    node.post(&node.owner, "search/action", &[], &alice_reads()).await.json();
    assert_eq!(grants_used(&node), 0);

    node.ask("filter", &body).await.json();
    assert_eq!(grants_used(&node), 2, "one for any record, and one for her own");
}
