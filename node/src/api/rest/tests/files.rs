//! Policy files, policy tests, imports and exports.

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::limits::IMPORT_ROWS_MAX;
use serde_json::json;

use super::reports::{key_of, shop};
use super::{Answer, Node};
use crate::service::UPLOAD_BYTES_MAX;

async fn post(node: &Node, path: &str, file: impl Into<String>) -> Answer {
    node.request(&format!("POST {path}")).body(file.into()).send().await
}

/// A file that needs two batches.
fn many_zones() -> String {
    let rows: String = (0..=IMPORT_ROWS_MAX).map(|n| format!("z{n},Zone {n}\n")).collect();
    format!("code,name\n{rows}")
}

async fn count(node: &Node, kind: &str) -> usize {
    node.call(&format!("GET exports/{kind}")).await.expect(200).json.as_array().unwrap().len()
}

#[tokio::test]
async fn applying_an_export_changes_nothing() {
    let node = shop().await;
    for format in ["json", "yaml"] {
        let export = node.call(&format!("GET policy?format={format}")).await.expect(200);
        assert_eq!(export.header("content-type"), format!("application/{format}"));
        assert!(export.text.contains("North 2"));
        let result = post(&node, "policy/apply?prune=true", export.text).await.expect(200).json;
        assert_eq!((&result["changed"], &result["batches"]), (&json!(false), &json!(0)));
    }
    for kind in ["endpoints", "zones", "stores", "users"] {
        let export = node.call(&format!("GET exports/{kind}?format=csv")).await.expect(200);
        let result = post(&node, &format!("imports/csv/{kind}"), export.text).await.expect(200);
        assert_eq!((&result.json["changed"], &result.json["batches"]), (&json!(false), &json!(1)));
    }
    assert_eq!(count(&node, "stores?group=reader").await, 1);
    node.call("GET exports/stores?group=nothing").await.expect(404);
}

#[tokio::test]
async fn an_edited_matrix_is_imported_once_and_its_conflicts_name_their_remedy() {
    let node = shop().await;
    let matrix = "GET matrices/groups_data?columns=Reader&rows=Orders";
    let workbook = node.call(&format!("{matrix}&format=xlsx")).await.expect(200);
    assert!(workbook.header("content-type").ends_with("spreadsheetml.sheet"));
    assert!(workbook.text.starts_with("PK"));

    let export = node.call(&format!("{matrix}&format=csv&origin=true")).await.expect(200).text;
    let edited = |levels: &str| export.replace("Orders,Read", &format!("Orders,{levels}"));
    let cell =
        async || node.call(matrix).await.json["rows"][0]["cells"]["reader"]["access"].clone();

    let preview = post(&node, "imports/matrix?dry_run=true", edited("RW")).await.expect(200);
    assert_eq!((&preview.json["changes_total"], cell().await), (&json!(1), json!(["read"])));
    for is_changed in [true, false] {
        let result = post(&node, "imports/matrix", edited("RW")).await.expect(200);
        assert_eq!(result.json["changed"], is_changed);
        assert_eq!(cell().await, json!(["read", "write"]));
    }

    let conflict = post(&node, "imports/matrix", edited("W")).await.problem(422, "import_faulty");
    assert_eq!(conflict.json["errors"][0]["code"], "cell_conflict");
    assert!(conflict.text.contains("`conflicts=overwrite`"), "{conflict:?}");
    post(&node, "imports/matrix?conflicts=overwrite&propose=true", edited("W")).await.expect(202);
    assert_eq!(cell().await, json!(["read", "write"]));
    post(&node, "imports/matrix?conflicts=overwrite", edited("W")).await.expect(200);
    assert_eq!(cell().await, json!(["write"]));

    let foreign = "Resource,Night shift\nOrders,R\n";
    let unknown = post(&node, "imports/matrix", foreign).await.problem(422, "import_faulty");
    assert!(unknown.text.contains("`create=Night%20shift`"), "{unknown:?}");
    post(&node, "imports/matrix?create=Night%20shift", foreign).await.expect(200);
    node.call("GET access-groups/night-shift").await.expect(200);
    post(&node, "imports/matrix?kind=cats", foreign).await.invalid("kind");
}

#[tokio::test]
async fn a_selection_has_only_its_objects_and_applies_as_it_is() {
    let node = shop().await;
    let export = node.call("GET policy?only=access-group:reader").await.expect(200);
    assert!(export.json["access-groups"]["reader"].is_object() && export.json["stores"].is_null());

    let file = export.text;
    assert_eq!(post(&node, "policy/apply", file.clone()).await.expect(200).json["changed"], false);
    post(&node, "policy/apply?prune=true", file).await.problem(422, "invalid_selection");
    node.call("GET policy?only=access-group:reader&only=role:nothing").await.expect(404);
    node.call("GET policy?only=store:s1").await.expect(400);
}

#[tokio::test]
async fn an_admin_exports_and_changes_only_their_part() {
    let node = shop().await;
    let nora = key_of(&node, "nora").await;
    let as_nora = |line: &str| node.request(line).key(Some(nora.token.reveal()));
    as_nora("GET policy").send().await.problem(403, "forbidden");
    let stores = as_nora("GET exports/stores?format=csv").send().await.expect(200);
    assert!(stores.text.contains("North 2") && !stores.text.contains("South"), "{stores:?}");
    assert_eq!(stores.header("x-bailiwick-partial"), "true");
    let file = "stores: { s1: { name: South 1, zone: south } }";
    let guess = as_nora("POST policy/apply").body(file).send().await;
    assert!(matches!(guess.status, 403 | 409 | 422), "a right guess must not pass: {guess:?}");
}

#[tokio::test]
async fn pruning_follows_its_preview() {
    let node = shop().await;
    let file = "endpoints: { GET /orders: { resource: Orders } }";
    assert_eq!(post(&node, "policy/apply", file).await.expect(200).json["changed"], false);
    let preview = post(&node, "policy/apply?prune=true&dry_run=true", file).await.expect(200).json;
    assert_eq!(preview["changes"][0]["id"], "endpoint:POST /orders");
    assert_eq!(preview["risk"]["hazards"], json!([]));
    post(&node, "policy/apply?prune=true&expect=0", file).await.problem(409, "conflict");
    assert_eq!(count(&node, "endpoints").await, 2);
    let path = format!("policy/apply?prune=true&expect={}", preview["digest"].as_str().unwrap());
    post(&node, &path, file).await.expect(200);
    assert_eq!(count(&node, "endpoints").await, 1);
}

#[tokio::test]
async fn pruning_removes_nothing_unconfirmed() {
    let node = shop().await;
    let document = r#"{"openapi": "3.1.0", "paths": {"/orders": {"get": {"tags": ["Orders"]}}}}"#;
    let file = "endpoints: { GET /orders: { resource: Orders } }";
    for (path, file) in [("imports/openapi", document), ("policy/apply", file)] {
        let answer = post(&node, &format!("{path}?prune=true"), file).await;
        let problem = answer.problem(409, "confirmation_required").json;
        assert_eq!(problem["examples"], json!(["endpoint:POST /orders"]), "{path}");
    }
    assert_eq!(count(&node, "endpoints").await, 2);

    post(&node, "policy/apply?prune=true&confirm=true", file).await.expect(200);
    assert_eq!(count(&node, "endpoints").await, 1);
}

#[tokio::test]
async fn interim_access_needs_consent() {
    let node = shop().await;
    let policy = |old: &str, group: &str| {
        let store = |n| format!("  t{n}: {{name: T{n}, group: {group}}}\n");
        format!(
            "access-groups:
  old: {{name: Old, grants: {{Orders: {{data: {old}}}}}}}
  new: {{name: New, grants: {{Orders: {{data: Read}}}}}}
stores:
{}",
            (0..1_100).map(store).collect::<String>()
        )
    };
    post(&node, "policy/apply", policy("Read", "old")).await.expect(200);

    let file = policy("Read+Write", "new");
    post(&node, "policy/apply", &file).await.problem(422, "interim_access");
    post(&node, "policy/apply?allow_interim_access=true", &file).await.expect(200);
}

#[tokio::test]
async fn a_dry_run_and_a_proposal_have_the_same_risk() {
    let node = shop().await;
    let file = "users: { zed: { name: Zed, type: admin, places: [org] } }";
    let risk = post(&node, "policy/apply?dry_run=true", file).await.expect(200).json["risk"].take();
    assert_eq!(
        (&risk["level"], &risk["hazards"][0]["kind"]),
        (&json!("sensitive"), &json!("admin"))
    );

    let proposed = post(&node, "policy/apply?propose=true", file).await.expect(202).json;
    let path = format!("GET proposals/{}", proposed["proposals"][0].as_str().unwrap());
    assert_eq!(node.call(&path).await.expect(200).json["risk"], risk);
}

#[tokio::test]
async fn a_repeat_with_an_idempotency_key_gets_the_first_outcome() {
    let node = shop().await;
    let send = |path: &str, file: String| {
        node.request(&format!("POST {path}")).header("idempotency-key", path).body(file).send()
    };
    for (path, status) in [("policy/apply?propose=true", 202), ("policy/apply", 200)] {
        let file = || "zones: { east: { name: East } }".to_owned();
        let first = send(path, file()).await.expect(status);
        assert_eq!(send(path, file()).await.expect(status).json, first.json);
    }
    assert_eq!(node.call("GET proposals").await.ids().len(), 1);
    send("imports/csv/zones", many_zones()).await.invalid("Idempotency-Key");
}

#[tokio::test]
async fn a_policy_file_in_json_is_accepted_in_any_encoding_style() {
    let node = Node::new().await;
    let file = "{\n\t\"zones\":{\"a\":{\"name\":\"Caf\\u00e9 \\/ \\ud83d\\uded2\"}}}";
    post(&node, "policy/apply", file).await.expect(200);
    assert_eq!(node.call("GET exports/zones").await.json[0]["name"], "Café / 🛒");
}

#[tokio::test]
async fn an_invalid_file_is_refused_with_its_location() {
    let node = shop().await;
    let answer = post(&node, "policy/apply", "zones:\n  a: { nam: A }").await;
    assert!(answer.problem(422, "invalid_yaml").text.contains("line 2"));
    let export = node.call("GET policy?format=yaml").await.text;
    let truncated = export.split("\nusers:").next().unwrap();
    post(&node, "policy/apply?prune=true", truncated).await.problem(422, "export_truncated");
    post(&node, "policy/apply", " ".repeat(UPLOAD_BYTES_MAX + 1)).await.expect(413);
    post(&node, "policy/apply", "").await.problem(400, "bad_request");
    post(&node, "policy/test", "tests: []").await.problem(422, "tests_empty");
    post(&node, "imports/csv/stores?map=colour%3Dx", "code\n").await.invalid("map");
    post(&node, "imports/openapi?base_path=api", "{}").await.invalid("base_path");
    post(&node, "imports/openapi", "[".repeat(100_000)).await.problem(422, "import_faulty");

    let file = "code,name,zone\ne1,East,north\ne 2,East,north\ne3,East,east\n";
    let problem = post(&node, "imports/csv/stores", file).await.problem(422, "import_faulty").json;
    let errors = problem["errors"].as_array().unwrap().iter();
    let places: Vec<_> = errors.map(|error| [&error["line"], &error["column"]]).collect();
    assert_eq!(json!(places), json!([[3, "code"], [4, "zone"]]));
    assert_eq!(count(&node, "stores").await, 3);
}

#[tokio::test]
async fn a_directory_export_is_imported_with_query_parameters() {
    let node = shop().await;
    let file = "userPrincipalName,displayName,id,userType,accountEnabled\n\
                uma@acme.example,Uma,77-a,Member,False\n";
    let path =
        "imports/csv/users?default=place%3Dzone:north&map=externalId%3Did&ignore=displayName";
    let notes = post(&node, path, file).await.expect(200).json["notes"].take();
    assert_eq!(notes["provider"], "entra");
    assert_eq!(notes["users"], json!({ "created_suspended": ["uma-acme.example"] }));
    let exported = node.call("GET exports/users?format=csv").await.text;
    let row = "uma-acme.example,uma@acme.example,,,,,,,,zone:north,standard,employee,false,77-a";
    assert!(exported.contains(row), "{exported}");
    let with_sets = node.call("GET exports/users?format=csv&with_sets=true").await.text;
    assert!(with_sets.contains("externalId,permissionSets,inheritedPermissionSets"), "{with_sets}");

    let back = post(&node, "imports/csv/users?reactivate=true", file.replace("False", "True"));
    assert_eq!(back.await.json["notes"]["users"], json!({ "reactivated": ["uma-acme.example"] }));

    let list = "Email,Store\numa@acme.example,n2\n";
    let ignored = post(&node, "imports/csv/users", list).await.expect(200);
    assert!(ignored.text.contains("add `staff_list=true`"), "{}", ignored.text);
    assert!(!node.call("GET exports/users?format=csv").await.text.contains("store:n2"));
    post(&node, "imports/csv/users?staff_list=true", list).await.expect(200);
    assert!(node.call("GET exports/users?format=csv").await.text.contains("store:n2"));
}

#[tokio::test]
async fn import_errors_name_query_parameters() {
    let node = shop().await;
    let server = r#"{"openapi":"3.1.0","servers":[{"url":"api"}],"paths":{}}"#;
    for (path, file, remedy) in [
        ("csv/users", "email\numa@acme.example\n", "`default=place%3DPLACE`"),
        ("csv/users", "email,active\numa@acme.example,perhaps\n", "`ignore=active`"),
        ("csv/users?default=place%3Dorg", "email,groupName\nu@acme.example,X\n", "create it first"),
        ("csv/stores", "number,name\n1,A\n", "`map=code%3DHEADER`"),
        ("csv/stores", "\"code,name\"\n", "`delimiter=%3B`"),
        ("csv/stores?ignore=zome", "code,name,zone\n", "`ignore=zome`"),
        ("openapi", server, "pass base_path"),
    ] {
        let answer = post(&node, &format!("imports/{path}"), file).await;
        let text = answer.problem(422, "import_faulty").text;
        assert!(text.contains(remedy) && !text.contains("--"), "{text}");
    }
    post(&node, "imports/csv/stores?default=colour%3Dx", "code\n").await.invalid("default");
    post(&node, "imports/csv/stores?provider=okta", "code\n").await.invalid("provider");
}

#[tokio::test]
async fn a_file_of_millions_of_short_lines_is_refused_before_it_is_parsed() {
    let node = Node::new().await;
    for path in ["imports/csv/stores", "reports/suggested-access-group"] {
        for line in ["a\n", "a\r"] {
            let file = format!("code,name,method,path\n{}", line.repeat(2_000_000));
            let answer = post(&node, path, file).await.problem(400, "bad_request");
            assert!(answer.text.contains("lines: split it"), "{answer:?}");
        }
    }
}

#[tokio::test]
async fn a_large_import_is_one_job_of_several_batches() {
    let node = Node::new().await;
    let preview = post(&node, "imports/csv/zones?dry_run=true", many_zones()).await.expect(200);
    assert_eq!(preview.json["changes_total"], IMPORT_ROWS_MAX + 1);
    let path = format!("imports/csv/zones?expect={}", preview.json["digest"].as_str().unwrap());
    assert_eq!(post(&node, &path, many_zones()).await.expect(200).json["batches"], 2);
    assert_eq!(count(&node, "zones").await, IMPORT_ROWS_MAX + 1);
    let entries = node.call("GET audit/entries?limit=2").await.json;
    assert!(entries["items"][0]["job"].is_string());
    assert_eq!(entries["items"][0]["job"], entries["items"][1]["job"]);
}

#[tokio::test]
async fn a_failed_import_reports_its_applied_batches() {
    let node = shop().await;
    let group = "user-groups: { desk: { name: Desk } }";
    post(&node, "policy/apply", group).await.expect(200);
    // Only the last of these users, who is in the second batch, joins the group.
    let rows = (0..IMPORT_ROWS_MAX).map(|n| format!("uma{n}@acme.example,,zone:north\n"));
    let rows: String = rows.chain(["uma@acme.example,Desk,zone:north\n".to_owned()]).collect();
    let file = format!("email,groupName,accessibleEntities\n{rows}");

    // A lost reply is resolved by sending the same batch again.
    node.fixture.cluster.lose_next_reply();
    assert_eq!(post(&node, "imports/csv/users", &file).await.expect(200).json["batches"], 2);

    // The group is removed after the validation, so only the first batch can succeed.
    let (org, id) = ("acme".parse().unwrap(), "desk".parse().unwrap());
    let id = ObjectId::UserGroup(org, id);
    node.fixture.cluster.commit_before_next_write(Command::Remove { target: id, force: true });
    let users = count(&node, "users").await;
    let answer = post(&node, "imports/csv/users", file.replace("uma", "ulf")).await;
    let problem = answer.problem(409, "partially_applied").json;
    assert_eq!([&problem["batches_applied"], &problem["batches"]], [1, 2]);
    assert_eq!(count(&node, "users").await, users + IMPORT_ROWS_MAX);
}

#[tokio::test]
async fn a_sync_moves_and_suspends_people_within_its_limit() {
    let node = shop().await;
    post(&node, "policy/apply", "user-groups: { desk: { name: Desk } }").await.expect(200);
    let both = "id,Name,Store,Group\numa,Uma,n1,Desk\nulf,Ulf,n1,Desk\n";
    let result = post(&node, "imports/csv/users?sync=true", both).await.expect(200).json;
    assert_eq!(result["notes"]["users"]["joiners"], json!(["uma", "ulf"]));

    let path = "imports/csv/users?sync=true&missing=suspend&where=code:n1";
    let one = "id,Name,Store,Group\numa,Uma,n2,Desk\n";
    let refusal = post(&node, &format!("{path}&max_leavers=0"), one).await;
    assert!(refusal.problem(422, "too_many_leavers").text.contains("`max_leavers="));
    post(&node, "imports/csv/users?max_leavers=1", one).await.expect(400);

    let users = &post(&node, path, one).await.expect(200).json["notes"]["users"];
    assert_eq!(users["movers"], json!(["uma"]));
    assert_eq!(node.call("GET users/ulf").await.expect(200).json["active"], false);

    let users = &post(&node, path, both).await.expect(200).json["notes"]["users"];
    assert_eq!(users["reactivated"], json!(["ulf"]));

    post(&node, path, one).await.expect(200);
    node.send("PATCH users/ulf", json!({ "active": false })).await.expect(200);
    let users = &post(&node, path, both).await.expect(200).json["notes"]["users"];
    assert_eq!(users["left_suspended"], json!(["ulf"]));
}

#[tokio::test]
async fn an_openapi_document_becomes_endpoints() {
    let node = Node::new().await;
    let paths = json!({ "/search": { "post": { "tags": ["Search"] } } });
    let document = json!({ "openapi": "3.1.0", "paths": paths });
    let line = "POST imports/openapi?base_path=/api&read_prefix=/search";
    let result = node.send(line, document).await.expect(200).json;
    assert_eq!(result["notes"]["openapi"][0]["code"], "read_level");
    let endpoint = &node.call("GET exports/endpoints").await.json[0];
    assert_eq!([&endpoint["path"], &endpoint["level"]], ["/api/search", "Read"]);
}

#[tokio::test]
async fn policy_tests_report_failures_and_record_no_denials() {
    let node = shop().await;
    let test = |action: &str| json!({ "subject": "store:n1", "action": action, "resource": "/orders", "expect": "permit" });
    let report = node.send("POST policy/test", json!({ "tests": [test("GET"), test("POST")] }));
    let report = report.await.expect(200).json;
    assert_eq!([&report["tests"], &report["failed"][0]["test"]], [2, 2]);
    assert_eq!(node.call("GET reports/denials").await.json["rows"], json!([]));
}

#[tokio::test]
async fn a_workbook_is_recognised_by_its_content() {
    const WORKBOOK: &[u8] = include_bytes!("../../../../../examples/stores.xlsx");
    let node = shop().await;
    let post =
        |query: &str| node.request(&format!("POST imports/csv/stores{query}")).body(WORKBOOK);
    let answer = post("").send().await.expect(422);
    assert!(answer.text.contains("`Open`, `Planned` with `sheet`"), "{}", answer.text);
    let answer = post("?sheet=Planned").send().await.expect(422);
    assert!(answer.text.contains("(sheet `Planned`, cell C2)"), "{}", answer.text);
    post("?sheet=Open&ignore=zone").send().await.expect(200);
    assert_eq!(node.call("GET stores/0071").await.expect(200).json["currency"], "GBP");
}
