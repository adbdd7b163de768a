//! Action tables and external IDs, on the fixture of the certification scenario.

use super::*;

/// A request of a user. `action` and `resource` are a name or a type, and the properties.
fn request(user: &str, action: (&str, Value), resource: (&str, Value)) -> Value {
    json!({
        "subject": {"type": "user", "id": user},
        "action": {"name": action.0, "properties": action.1},
        "resource": {"type": resource.0, "id": "record-1", "properties": resource.1},
    })
}

fn bare(name: &str) -> (&str, Value) {
    (name, Value::Null)
}

fn archived() -> (&'static str, Value) {
    ("record", json!({"status": "archived"}))
}

fn claim(properties: Value) -> (&'static str, Value) {
    ("claim", properties)
}

/// Asserts the reason of each request, on its own and in one batch.
async fn assert_reasons(client: &Authzen, cases: &[(Value, &str)]) {
    let mut answers = Vec::new();
    for (request, reason) in cases {
        let answer =
            json!({"decision": reason.starts_with("permit_"), "context": {"reason": reason}});
        assert_eq!(client.json("evaluation", &[], request).await, answer, "{request}");
        answers.push(answer);
    }
    let requests: Vec<_> = cases.iter().map(|(request, _)| request).collect();
    let batch = json!({"evaluations": requests, "options": {"include_reasons": true}});
    assert_eq!(client.json("evaluations", &[], &batch).await, json!({"evaluations": answers}));
}

async fn search(client: &Authzen, kind: &str, request: &Value) -> Value {
    client.json(&format!("search/{kind}"), &[], request).await["results"].clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn action_tables_and_external_ids_apply_to_evaluations_and_searches() {
    let progress = Progress::begin();
    let deployment = Deployment::start(&data("records.sh")).await;
    let client = deployment.client("records");
    progress.phase("the decisions of the certification scenario");
    certification_decisions(&client).await;
    progress.phase("the searches of the certification scenario");
    certification_searches(&client).await;
    progress.phase("rows and their conditions");
    rows(&client).await;
    progress.phase("the names of subjects and owners");
    names(&client).await;
    progress.phase("obligations");
    obligations(&client).await;
    progress.phase("changes of the policy");
    changes(&deployment, &client).await;
}

async fn certification_decisions(client: &Authzen) {
    let delete = |soft: bool| ("delete", json!({"soft": soft}));
    let with_role = |user: &str| {
        let mut request = request(user, bare("write"), archived());
        request["subject"]["properties"] = json!({"role": "admin"});
        request
    };
    let cases = [
        (request("alice", bare("read"), bare("record")), "permit_scope"),
        (request("alice", bare("write"), bare("record")), "permit_scope"),
        (request("bob", bare("read"), bare("record")), "permit_scope"),
        (request("bob", bare("write"), bare("record")), "scope_missing"),
        (request("alice", bare("write"), archived()), "scope_missing"),
        (with_role("bob"), "permit_scope"),
        (request("alice", delete(true), bare("record")), "permit_scope"),
        (request("alice", delete(false), bare("record")), "scope_missing"),
        // Unlike in the scenario, a role that the caller claims grants nothing.
        (with_role("alice"), "scope_missing"),
    ];
    assert_reasons(client, &cases).await;

    // An item inherits the properties of a default only together with that default.
    let mut batch = request("alice", delete(true), archived());
    let (write, record) = (json!({"name": "write"}), json!({"type": "record", "id": "record-2"}));
    batch["evaluations"] = json!([
        {},
        {"action": {"name": "delete"}},
        {"action": write},
        {"action": write, "resource": record},
    ]);
    let expected = [true, false, false, true].map(|decision| json!({"decision": decision}));
    assert_eq!(client.json("evaluations", &[], &batch).await, json!({"evaluations": expected}));
}

async fn certification_searches(client: &Authzen) {
    let users = |ids: &[&str]| -> Value {
        ids.iter().map(|id| json!({"type": "user", "id": id})).collect()
    };
    let actions =
        |names: &[&str]| -> Value { names.iter().map(|name| json!({"name": name})).collect() };
    let soft = || ("delete", json!({"soft": true}));
    for (kind, request, expected) in [
        ("subject", request("", bare("read"), bare("record")), users(&["ada", "alice", "bob"])),
        ("subject", request("", bare("write"), archived()), users(&["ada", "bob"])),
        ("subject", request("", soft(), bare("record")), users(&["ada", "alice"])),
        // An action search has no action, and so no properties of one.
        ("action", request("alice", soft(), bare("record")), actions(&["read", "write"])),
        ("action", request("alice", bare(""), archived()), actions(&["read"])),
        ("action", request("bob", bare(""), archived()), actions(&["read", "write"])),
        // The scenario expects a record here.
        ("resource", request("alice", bare("read"), bare("record")), json!([])),
    ] {
        assert_eq!(search(client, kind, &request).await, expected, "{kind}: {request}");
    }

    let mut first = request("", soft(), bare("record"));
    first["page"] = json!({"limit": 1});
    let token = client.json("search/subject", &[], &first).await["page"]["next_token"].clone();
    let mut next = first;
    next["page"] = json!({"token": token});
    assert_eq!(search(client, "subject", &next).await, users(&["alice"]));
    next["action"]["properties"]["soft"] = json!(false);
    assert_eq!(client.post("search/subject", &[], &next).await.status, 400);
}

async fn rows(client: &Authzen) {
    let escalate = |priority: Value| {
        request("carol", bare("escalate"), claim(json!({"author": "carol", "priority": priority})))
    };
    let edit =
        |user: &str, author: &str| request(user, bare("edit"), claim(json!({"author": author})));
    let cases = [
        (escalate(json!(1)), "permit_own"),
        (escalate(json!(1.0)), "permit_own"),
        (escalate(json!(2)), "action_unknown"),
        // The rows replace the built-in actions, and their names are case-sensitive.
        (request("alice", bare("update"), bare("record")), "action_unknown"),
        (request("alice", bare("READ"), bare("record")), "action_unknown"),
        // Either scope of the row is sufficient, and the nearest denial gives the reason.
        (edit("bob", "carol"), "permit_scope"),
        (edit("carol", "carol"), "permit_own"),
        (edit("carol", "bob"), "not_owner"),
        (edit("alice", "alice"), "scope_missing"),
    ];
    assert_reasons(client, &cases).await;

    for (request, detail) in [
        (escalate(json!("1")), "resource.priority is the text"),
        (escalate(Value::Null), "resource.priority is missing"),
        // A condition reads the property of either the resource or the action.
        (
            request("ada", bare("delete"), ("record", json!({"soft": true}))),
            "action.soft is missing",
        ),
    ] {
        let context = &client.json("evaluation", &[], &request).await["context"];
        assert_eq!(context["reason"], "condition_failed", "{request}");
        assert!(context["detail"].as_str().is_some_and(|it| it.contains(detail)), "{context}");
    }
}

async fn names(client: &Authzen) {
    let edit = |user: &str, properties: Value| request(user, bare("edit"), claim(properties));
    let as_application = |name: &str, author: &str| {
        let mut request = edit(name, json!({"author": author}));
        request["subject"]["type"] = json!("application");
        request
    };
    let mut cases = vec![
        (edit("carol", json!({"author": 1042})), "permit_own"),
        (edit("carol", json!({"author": "user:1042"})), "permit_own"),
        (edit("carol", json!({"author": "nobody", "assigned_to": "1042"})), "permit_own"),
        (edit("carol", json!({"author": "nobody", "created_by": "carol"})), "not_owner"),
        (edit("client|7", json!({"author": "client|7"})), "subject_unknown"),
        (as_application("client|7", "application:erp"), "permit_own"),
        (as_application("erp", "application:client|7"), "permit_own"),
        (as_application("erp", "erp"), "not_owner"),
        (as_application("1042", "1042"), "subject_unknown"),
    ];
    let names = ["carol", "1042", "Carol@acme.example"];
    for user in names {
        cases.extend(names.map(|author| (edit(user, json!({"author": author})), "permit_own")));
    }
    assert_reasons(client, &cases).await;

    let own = edit("1042", json!({"author": "1042"}));
    assert_eq!(search(client, "action", &own).await, json!([{"name": "edit"}]));
    assert_eq!(
        search(client, "subject", &own).await[2],
        json!({"type": "user", "id": "carol", "properties": {"external_id": "1042"}})
    );
}

async fn obligations(client: &Authzen) {
    let obligation = async |action: &str| {
        let mut request = request("carol", bare(action), bare("claim"));
        assert_reasons(client, &[(request.clone(), "obligations_unsupported")]).await;
        request["context"] = json!({"supported_obligations": ["custom"]});
        let answer = client.json("evaluation", &[], &request).await;
        answer["context"]["obligations"][0]["properties"].clone()
    };
    assert_eq!(obligation("edit").await["name"], "own_only");
    // Carol holds each scope of the row at another store.
    assert_eq!(obligation("find").await["places"], json!(["store:s1", "store:s2"]));
}

async fn changes(deployment: &Deployment, client: &Authzen) {
    let write = request("alice", bare("write"), archived());
    let before = client.post("evaluation", &[], &write).await.header("x-bailiwick-revision");
    deployment.shell.output(
        "operator --org acme access-control entity actions clear record
        operator --org acme user edit carol --external-id Eve@acme.example
        operator --org acme user edit bob --email eve@acme.example
        operator org create rival --name Rival --owner ada
        operator --org rival credential create enforcement-point rival --token-out rival.key",
    );
    let edit = |user: &str| request(user, bare("edit"), claim(json!({"author": "carol"})));
    let cases = [
        (write.clone(), "permit_scope"),
        (edit("1042"), "subject_unknown"),
        (edit("eve@acme.example"), "permit_scope"),
        // This is Carol's external ID, and also Bob's address, whose case is ignored.
        (edit("Eve@acme.example"), "subject_unknown"),
    ];
    assert_reasons(client, &cases).await;

    let level = format!("at_exactly={}", before.expect("a revision"));
    let past =
        client.json("evaluation", &[("x-bailiwick-consistency", level.as_str())], &write).await;
    assert_eq!(past["decision"], false);

    // Another organisation learns nothing about the tables and the names.
    let rival = deployment.client("rival");
    for request in [
        edit("Eve@acme.example"),
        request("alice", bare("find"), bare("claim")),
        request("alice", bare("launch"), bare("claim")),
    ] {
        for org in ["acme", "nobody"] {
            let answer = rival.json("evaluation", &[("x-bailiwick-org", org)], &request).await;
            assert_eq!(answer["context"]["reason"], "org_unknown", "{org}: {request}");
        }
    }
}
