//! Subject, resource and action search.

use super::*;

/// The IDs or names of all results, fetched in pages of `limit`.
async fn all(node: &Node, kind: &str, body: &Value, limit: usize) -> Vec<String> {
    let (mut found, mut page) = (Vec::new(), json!({"limit": limit}));
    loop {
        let reply = search(node, kind, &with(body, "page", page)).await.json();
        let results = reply["results"].as_array().unwrap();
        assert!(results.len() <= limit && reply["page"]["count"] == results.len(), "{reply}");
        let key = if kind == "action" { "name" } else { "id" };
        found.extend(results.iter().map(|result| result[key].as_str().unwrap().to_owned()));
        if reply["page"]["next_token"] == "" {
            return found;
        }
        page = json!({"token": reply["page"]["next_token"]});
    }
}

async fn search(node: &Node, kind: &str, body: &Value) -> Reply {
    node.post(&node.owner, &format!("search/{kind}"), &[], body).await
}

fn readers() -> Value {
    evaluation("ignored", "read", "record", "record-1")
}

#[tokio::test]
async fn searches_list_exactly_what_evaluations_permit() {
    let node = Node::start().await;
    let health = evaluation("", "GET", "endpoint", "/health");
    let routes = ["/files/{name}", "/health", "/records", "/records/{id}"];
    let searches: [(&str, Value, &[&str]); 15] = [
        ("subject", readers(), &["alice", "ann", "bob"]),
        ("subject", with_obligations(&readers()), &["alice", "ann", "bob", "dora"]),
        (
            "subject",
            with(&readers(), "resource.properties.created_by", json!("carol")),
            &["alice", "ann", "bob", "carol"],
        ),
        ("subject", with(&health, "subject.type", json!("store")), &["s1", "s1-a"]),
        ("subject", with(&health, "subject.type", json!("till")), &["s1/t1", "s1/t2", "s1-a/t1"]),
        ("subject", with(&readers(), "subject.type", json!("spaceship")), &[]),
        ("subject", evaluation("", "GET", "route", "/records/export"), &[]),
        ("resource", evaluation("bob", "GET", "route", ""), &routes),
        ("resource", evaluation("bob", "HEAD", "endpoint", ""), &routes),
        ("resource", evaluation("bob", "view", "module", ""), &[]),
        ("resource", evaluation("alice", "read", "record", ""), &[]),
        ("action", evaluation("bob@acme.example", "", "record", "1"), &["list", "read", "view"]),
        ("action", evaluation("alice", "", "endpoint", "/records/7"), &["GET", "HEAD", "PUT"]),
        ("action", evaluation("bob", "", "scope", "record.record_read"), &["use"]),
        ("action", evaluation("nobody", "", "record", "1"), &[]),
    ];
    for (kind, body, expected) in searches {
        for limit in [1, 1_000] {
            assert_eq!(all(&node, kind, &body, limit).await, expected, "{kind}: {body}");
        }
        let field = if kind == "action" { "action.name".to_owned() } else { format!("{kind}.id") };
        for id in expected {
            let answer = node.ask("evaluation", &with(&body, &field, json!(id))).await.json();
            assert_eq!(answer["decision"], true, "{id}: {body}");
        }
    }

    let modules = all(&node, "resource", &evaluation("ann", "view", "module", ""), 50).await;
    assert_eq!(modules.len(), node.fixture.pdp.reader().latest().state.platform.modules.len());
    let mut scopes = all(&node, "resource", &evaluation("bob", "use", "scope", ""), 50).await;
    scopes.retain(|scope| scope.starts_with("record."));
    assert_eq!(scopes, ["record.record_read", "record.record_readOwn"]);
}

#[tokio::test]
async fn a_result_has_only_its_type_its_id_and_any_obligations() {
    let node = Node::start().await;
    let writers =
        with(&evaluation("", "write", "record", "1"), "subject", json!({"type": "identity"}));
    assert_eq!(
        search(&node, "subject", &writers).await.text,
        concat!(
            r#"{"page":{"next_token":"","count":2},"#,
            r#""results":[{"type":"identity","id":"alice"},{"type":"identity","id":"ann"}]}"#
        )
    );
    let reply = search(&node, "subject", &with_obligations(&readers())).await.json();
    assert_eq!(reply["results"][3]["obligations"][0]["properties"]["places"], json!(["store:s1"]));
    assert!(node.fixture.pdp.metrics().decisions().is_empty());
}

#[tokio::test]
async fn a_token_is_bound_to_its_search_and_revision() {
    let node = Node::start().await;
    let first = search(&node, "subject", &with(&readers(), "page.limit", json!(2))).await;
    let next = with(&readers(), "page.token", first.json()["page"]["next_token"].clone());
    node.fixture.commit(members("bob", Verb::Remove, "bob")).await;

    let second = search(&node, "subject", &with(&next, "page.limit", json!(2))).await;
    assert_eq!(second.json()["results"], json!([{"type": "user", "id": "bob"}]));
    assert_eq!(second.headers["x-bailiwick-revision"], first.headers["x-bailiwick-revision"]);
    assert_eq!(all(&node, "subject", &readers(), 2).await, ["alice", "ann"]);

    for (field, value, named) in [
        ("action.name", json!("write"), "`page.token`"),
        ("resource.properties.place", json!("org"), "`page.token`"),
        ("context.supported_obligations", json!(["custom"]), "`page.token`"),
        ("page.token", json!("7"), "`page.token`"),
        ("page.limit", json!(3), "`page.limit`"),
        ("page.limit", json!(-1), "`page.limit`"),
    ] {
        search(&node, "subject", &with(&next, field, value)).await.assert_error(400, named);
    }
    search(&node, "action", &next).await.assert_error(400, "`page.token`");

    let empty = search(&node, "subject", &with(&readers(), "page.limit", json!(0))).await.json();
    assert_eq!(empty["results"], json!([]));
    let next = with(&readers(), "page.token", empty["page"]["next_token"].clone());
    assert_ne!(next["page"]["token"], "");
    assert_eq!(search(&node, "subject", &next).await.json()["page"]["count"], 2);
}

#[tokio::test]
async fn only_the_searched_entity_may_be_incomplete() {
    let node = Node::start().await;
    for (kind, optional) in
        [("subject", "subject.id"), ("resource", "resource.id"), ("action", "action")]
    {
        for field in ["subject.type", "subject.id", "action", "resource.type", "resource.id"] {
            let reply = search(&node, kind, &with(&readers(), field, Value::Null)).await;
            if field == optional {
                assert_eq!(reply.status, 200, "{reply:?}");
            } else {
                reply.assert_error(400, &format!("missing required field `{field}`"));
            }
        }
    }
}
