//! Decisions, reports and matrices, compared with the service layer's own answers.

use std::time::{Duration, Instant};

use bailiwick_admin::results::access::WhatCanReport;
use bailiwick_admin::results::decision::Decision;
use bailiwick_admin::results::holders::WhoCanReport;
use bailiwick_policy::object::CredentialKind;
use bailiwick_rpc::api::{CheckRequest, HoldersRequest, WhatCanRequest};
use bailiwick_rpc::call::LintRequest;
use serde_json::{Value, json};

use super::{DOCUMENT, Node};
use crate::service::testing::Key;

const POLICY: &str = "
zones: { north: { name: North }, south: { name: South } }
resources: { Orders: '' }
endpoints:
  GET /orders: { resource: Orders }
  POST /orders: { resource: Orders }
access-groups:
  reader: { name: Reader, grants: { Orders: { data: Read } } }
permission-sets:
  care: { name: Care, grants: { Member Care/Customer Profile: V } }
stores:
  n1: { name: '=North 1', zone: north, group: reader }
  n2: { name: North 2, zone: north }
  s1: { name: South 1, zone: south }
users:
  nora: { name: Nora, type: admin, places: ['zone:north'] }
  olga: { name: Olga, type: owner }
  kit:
    name: Kit
    type: standard
    places: ['zone:north']
    permission-sets: [{ id: care, at: ['store:n1'] }]
";

/// A node with two zones. `nora` is the admin of `north`, and `olga` is a second owner.
pub async fn shop() -> Node {
    let node = Node::new().await;
    node.request("POST policy/apply").body(POLICY).send().await.expect(200);
    node
}

pub async fn key_of(node: &Node, user: &str) -> Key {
    let kind = CredentialKind::User { org: "acme".parse().unwrap(), user: user.parse().unwrap() };
    node.fixture.credential(&format!("{user}-key"), kind).await
}

fn order(store: &str) -> Value {
    json!({ "subject": format!("store:{store}"), "action": "post", "resource": "/orders" })
}

/// Reads every page of a report, and returns the rows in one field.
pub async fn all_pages(node: &Node, line: &str, field: &str) -> Vec<Value> {
    let (mut rows, mut cursor) = (Vec::new(), String::new());
    loop {
        let page = node.call(&format!("{line}&limit=1{cursor}")).await.expect(200).json;
        rows.extend(page[field].as_array().unwrap().iter().cloned());
        match page["next_cursor"].as_str() {
            Some(next) => cursor = format!("&cursor={next}"),
            None => return rows,
        }
    }
}

#[tokio::test]
async fn a_check_returns_the_same_decision_and_obligations_as_the_service_layer() {
    let node = shop().await;
    let module = "module:Member Care/Customer Profile";
    for (subject, action, resource, expected) in [
        ("store:n1", "GET", "/orders", "permit"),
        ("store:n1", "POST", "/orders", "deny"),
        ("user:kit", "view", module, "permit"),
    ] {
        let body = json!({ "subject": subject, "action": action, "resource": resource });
        let answer = node.send("POST check", body).await.expect(200).json;
        let [subject, action, resource] = [subject, action, resource].map(str::to_owned);
        let request = CheckRequest { subject, action, resource, ..CheckRequest::default() };
        let deadline = Instant::now() + Duration::from_secs(30);
        let reply = node.fixture.service.check(&node.owner.identity, request, deadline).await;
        let direct = json!(Decision::from(&reply.unwrap()));
        assert_eq!(answer["decision"], expected);
        for field in ["decision", "reason", "obligations", "places", "revision"] {
            assert_eq!(answer[field], direct[field], "{field}");
        }
    }
    let limited = json!({ "subject": "user:kit", "action": "view", "resource": module });
    assert_eq!(node.send("POST check", limited).await.json["places"], json!(["store:n1"]));
}

#[tokio::test]
async fn a_node_that_cannot_decide_answers_with_an_error() {
    let node = shop().await;
    node.fixture.cluster.partition();
    node.send("POST check", order("n1")).await.expect(503);
}

#[tokio::test]
async fn an_explanation_covers_the_past_and_an_assumed_policy() {
    let node = shop().await;
    let before = node.send("POST explain", order("n1")).await.expect(200).json;
    assert_eq!((&before["decision"], before.get("now")), (&json!("deny"), None));
    assert!(before["sentence"].as_str().unwrap().contains("Reader"), "{before}");

    let grants = json!({ "Orders": { "data": "Read+Write" } });
    let policy = json!({ "access-groups": { "reader": { "name": "Reader", "grants": grants } } });
    let mut assuming = order("n1");
    assuming["assume"] = policy.clone();
    assert_eq!(node.send("POST explain", assuming.clone()).await.json["decision"], "permit");
    node.send("POST check", assuming).await.invalid("assume");
    assert_eq!(node.send("POST check", order("n1")).await.json["decision"], "deny");

    let changed = node.send("POST policy/apply", policy).await.expect(200).json;
    let at = format!("at_exactly={}", before["revision"]);
    let request = node.request("POST explain").header("x-bailiwick-consistency", &at);
    let past = request.json(order("n1")).send().await.expect(200).json;
    assert_eq!([&past["decision"], &past["now"]["decision"]], ["deny", "permit"]);
    assert_eq!(past["now"]["changed_at"], changed["revision"]);
}

#[tokio::test]
async fn concatenated_pages_equal_the_service_layers_reports() {
    let node = shop().await;
    let (service, owner) = (&node.fixture.service, &node.owner.identity);
    let (action, resource) = ("GET".to_owned(), "/orders".to_owned());
    let request = HoldersRequest { action, resource, ..HoldersRequest::default() };
    let direct = WhoCanReport::from(service.read(owner, request).await.unwrap());
    let line = "GET reports/who-can?action=GET&resource=/orders";
    assert!(direct.rows.len() >= 3);
    assert_eq!(json!(all_pages(&node, line, "rows").await), json!(direct.rows));
    let csv = node.call(&format!("{line}&format=csv")).await.expect(200);
    assert_eq!(csv.text.as_bytes(), direct.to_csv().unwrap());
    assert_eq!(csv.header("content-type"), "text/csv; charset=utf-8");
    assert!(csv.text.contains("'=North 1") && csv.header("x-bailiwick-partial").is_empty());

    let request = WhatCanRequest { subject: "store:n2".to_owned(), ..WhatCanRequest::default() };
    let direct = WhatCanReport::from(service.read(owner, request).await.unwrap());
    let paged = all_pages(&node, "GET reports/what-can?subject=store:n2", "endpoints").await;
    assert_eq!((paged.len(), json!(paged)), (2, json!(direct.endpoints)));

    let comparison = node.call("GET reports/comparison?first=store:n1&second=store:n2").await;
    assert_eq!(comparison.expect(200).json["differences"].as_array().unwrap().len(), 1);
}

#[tokio::test]
async fn reports_about_a_subject_default_to_the_caller() {
    let node = shop().await;
    let kit = key_of(&node, "kit").await;
    let as_kit = async |line: &str| node.request(line).key(Some(kit.token.reveal())).send().await;
    let whoami = as_kit("GET whoami").await.expect(200).json;
    assert_eq!([&whoami["user"], &whoami["holds"]["sets"][0]["set"]], ["kit", "care"]);
    assert_eq!(as_kit("GET reports/entitlements").await.json, whoami["holds"]);
    assert_eq!(node.call("GET reports/entitlements?subject=user:kit").await.json, whoami["holds"]);
    assert_eq!(as_kit("GET reports/effective-scopes").await.json["subject"], "user:kit");
    as_kit("GET reports/what-can?subject=user:olga").await.expect(404);
    as_kit("GET reports/lint").await.expect(403);
}

#[tokio::test]
async fn reports_on_the_organisation_show_its_checks_and_objects() {
    let node = shop().await;
    node.send("POST check", order("n1")).await.expect(200);
    let denials = node.call("GET reports/denials?text=orders").await.expect(200).json;
    assert_eq!(denials["rows"][0]["subject"], "store:n1");
    assert_eq!(node.call("GET reports/denials?observed=true").await.json["rows"], json!([]));
    let overview = node.call("GET reports/overview").await.expect(200).json;
    assert_eq!([&overview["stores"]["total"], &overview["most_denied"][0]["count"]], [3, 1]);
    assert!(node.call("GET reports/traffic").await.expect(200).json["checks"].is_array());

    let direct =
        node.fixture.service.read(&node.owner.identity, LintRequest::new(None)).await.unwrap();
    assert!(!direct.findings.is_empty());
    assert_eq!(node.call("GET reports/lint").await.json["findings"], json!(direct.findings));
    let unused = all_pages(&node, "GET reports/usage?of=user:kit&unused_days=1", "rows").await;
    assert!(unused.iter().any(|row| row["kind"] == "user-set"), "{unused:?}");

    let calls = node.call("GET reports/calls?store=n1").await.expect(200).json;
    assert_eq!((&calls["stores"], &calls["coverage"]["gaps"]), (&json!(1), &json!([])));
    node.call("GET reports/calls?group=nonsense").await.expect(404);

    let log = "verb,path\nGET,/orders?page=2\nGET,/nothing\n";
    let request = node.request("POST reports/suggested-access-group?map=method%3Dverb");
    let group = request.body(log).send().await.expect(200).json;
    assert_eq!(
        [&group["grants"][0]["resource"], &group["left"][0]["path"]],
        ["Orders", "/nothing"]
    );
}

#[tokio::test]
async fn ag_33_recorded_calls_give_a_group_that_can_be_created_and_mark_the_matrix() {
    let node = shop().await;
    let line = "GET reports/suggested-access-group?group=Reader&narrow=true";
    node.call(line).await.problem(404, "not_found");
    let matrix = "GET matrices/groups_data?rows=Orders&columns=Reader&unused_days=7";
    let cell = async || node.call(matrix).await.json["rows"][0]["cells"]["reader"].clone();
    assert_eq!(cell().await["uncalled"], json!({"access": ["read"], "verdict": "unused"}));
    let csv = node.call(&format!("{matrix}&format=csv")).await.text;
    assert!(csv.contains("Read (Read unused since "), "{csv}");

    let check = json!({ "subject": "store:n1", "action": "GET", "resource": "/orders" });
    node.send("POST check", check).await.expect(200);

    let group = node.call(line).await.expect(200).json;
    assert_eq!([&group["present_group"], &group["cells"][0]["change"]], ["reader", "kept"]);
    let body = json!({"name": "Lean", "grants": group["grants"]});
    node.send("POST access-groups", body).await.expect(201);
    assert!(cell().await["uncalled"].is_null());

    node.call("GET matrices/users_sets?unused_days=7").await.invalid("unused_days");
    node.call("GET reports/usage?of=access-group:nonsense").await.problem(404, "not_found");
}

#[tokio::test]
async fn the_windows_of_a_matrix_combine_into_the_full_matrix() {
    let node = shop().await;
    let line = "GET matrices/groups_data?rows=Orders&unfold=true";
    let whole = node.call(line).await.expect(200).json;
    assert_eq!(whole["rows"][0]["cells"]["reader"]["access"], json!(["read"]));
    assert_eq!(whole["row_total"], 3);
    for (offset, row) in whole["rows"].as_array().unwrap().iter().enumerate() {
        let window = node.call(&format!("{line}&row_offset={offset}&row_limit=1")).await.json;
        assert_eq!((&window["rows"], &window["row_offset"]), (&json!([row]), &json!(offset)));
    }
    let csv = node.call(&format!("{line}&columns=reader&format=csv&delimiter=;")).await;
    assert!(csv.text.starts_with("parent;id;name;Reader\n;Orders;Orders;Read\n"), "{csv:?}");

    let nora = key_of(&node, "nora").await;
    let request = node.request("GET matrices/users_sets?format=csv");
    let partial = request.key(Some(nora.token.reveal())).send().await.expect(200);
    assert!(partial.text.contains("Kit") && partial.header("x-bailiwick-partial") == "true");
}

#[tokio::test]
async fn bad_input_names_its_field() {
    let node = shop().await;
    for (field, value) in [("subject", "n1"), ("resource", "colour:red"), ("colour", "red")] {
        let mut body = order("n1");
        body[field] = json!(value);
        node.send("POST check", body).await.invalid(field);
    }
    let body = json!({ "subject": "user:kit", "action": "fly", "resource": "module:A/B" });
    node.send("POST explain", body).await.invalid("action");
    for (path, field) in [
        ("reports/who-can", "resource"),
        ("reports/who-can?action=GET&resource=/a&kind=cat", "kind"),
        ("reports/who-can?action=GET&resource=/a&format=csv&limit=5", "limit"),
        ("reports/what-can?subject=", "subject"),
        ("reports/comparison?first=user:kit&second=kit", "second"),
        ("reports/denials?limit=0", "limit"),
        ("reports/denials?since=yesterday", "since"),
        ("matrices/cats", "matrix"),
        ("matrices/users_sets?row_limit=0", "row_limit"),
        ("matrices/users_sets?delimiter=;", "delimiter"),
        ("audit/entries?object=cat:tom", "object"),
        ("audit/entries/-1", "revision"),
        ("audit/feed?after=7", "after"),
        ("events?after=soon", "after"),
        ("exports/users?group=reader", "group"),
        ("exports/stores?with_sets=true", "with_sets"),
        ("proposals/1", "id"),
    ] {
        node.call(&format!("GET {path}")).await.invalid(field);
    }
}

#[tokio::test]
async fn no_report_is_served_for_an_unknown_or_foreign_organisation() {
    let node = shop().await;
    let valid = [
        ("action", "GET"),
        ("resource", "/orders"),
        ("first", "user:ann"),
        ("second", "user:ann"),
        ("subject", "user:ann"),
        ("from", "1"),
        ("time", "2026-05-28T20:26:41Z"),
        ("since", "2026-05-01T00:00:00Z"),
        ("until", "2026-05-28T00:00:00Z"),
    ];
    let tags = ["Decisions", "Reports", "Audit", "Proposals", "Files"];
    let mut tried = 0;
    for (template, item) in DOCUMENT["paths"].as_object().unwrap() {
        for (method, operation) in item.as_object().unwrap() {
            if !tags.iter().any(|tag| operation["tags"][0] == *tag) {
                continue;
            }
            let parameters = operation["parameters"].as_array().unwrap();
            let takes = |name: &str| parameters.iter().any(|parameter| parameter["name"] == name);
            let query = valid.iter().filter(|(name, _)| takes(name));
            let query: String = query.map(|(name, value)| format!("{name}={value}&")).collect();
            let path = template
                .replace("{revision}", "3")
                .replace("{kind}", "stores")
                .replace("{matrix}", "users_sets")
                .replace("{id}", "01JD3ZK5V8ABCDEFGHJKMNPQRS");
            let request = |org: &str| {
                let (method, path) = (method.to_uppercase(), path.replace("{org}", org));
                let body = operation.get("requestBody").map(|_| order("n1").to_string());
                node.request(&format!("{method} {path}?{query}")).body(body.unwrap_or_default())
            };
            request("nobody").operator().send().await.expect(404);
            request("rival").send().await.expect(404);
            tried += 1;
        }
    }
    assert!(tried > 30, "{tried}");
}
