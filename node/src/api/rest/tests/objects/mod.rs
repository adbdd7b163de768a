//! Every kind of object other than places. Each is taken through its whole life here.

mod assignments;
mod bad_input;
mod ccadmin;
mod credentials;
mod directories;
mod rights;

use serde_json::{Value, json};

use super::Node;

const ROLE: &str = "ora.advancedApplicationPlusExtensionsRole";
const GET_SITES: &str = "endpoint.ccadmin.getSites";

#[track_caller]
fn assert_has(object: &Value, fields: &Value) {
    for (name, value) in fields.as_object().unwrap() {
        assert_eq!(&object[name], value, "{name} of {object}");
    }
}

impl Node {
    /// Creates an object, and returns it.
    async fn create(&self, kind: &str, body: Value) -> Value {
        self.send(&format!("POST {kind}"), body).await.expect(201).json
    }

    async fn read(&self, path: &str) -> Value {
        self.call(&format!("GET {path}")).await.expect(200).json
    }

    /// The latest revision.
    async fn latest_revision(&self) -> String {
        self.call("GET settings").await.header("x-bailiwick-revision").to_owned()
    }

    /// Creates a user, and returns a key of theirs.
    async fn key_of_new_user(&self, user: Value) -> String {
        let id = self.create("users", user).await["id"].clone();
        let credential = self.create("credentials", json!({"kind": "user", "user": id})).await;
        credential["secret"].as_str().unwrap().to_owned()
    }
}

fn issuer() -> Value {
    json!({
        "id": "login", "issuer": "https://login.example.com", "audiences": ["api", "web"],
        "algorithms": ["EdDSA"], "user_claim": "sub", "leeway_s": 5,
        "keys": [{"kty": "OKP", "crv": "Ed25519", "kid": "k1", "x": "b".repeat(43)}],
    })
}

/// For each kind, in an order in which they can be created: a body, and a patch.
fn examples() -> Vec<(&'static str, Value, Value)> {
    let until = "2030-01-01T00:00:00.250Z";
    let table = json!({"creator_property": "ownerID", "rows": [
        {"action": "write", "when": {"of": "resource", "property": "n", "equals": 3},
            "scopes": ["order/read all"]},
        {"action": "write", "scopes": ["todo.todo_manage", "todo.todo_manageOwn"]},
    ]});
    let cell = |class, levels| json!({"resource": "Orders/EU", "class": class, "levels": levels});
    let mut narrowed = cell("Data", "Read+Write");
    narrowed["only"] = json!(["GET /orders/{}/{+}"]);
    vec![
        ("zones", json!({"code": "North", "name": "North"}), json!({})),
        ("resources", json!({"name": "Orders/EU", "description": "a"}), json!({"description": ""})),
        ("scopes", json!({"id": "order/read all", "own": true}), json!({"description": "b"})),
        (
            "endpoints",
            json!({
                "method": "GET", "path": "/orders/{id}/{rest+}", "name": "Read", "open": true,
                "resource": "Orders/EU", "level": "Write", "scopes": ["order/read all"],
                "all_scopes": true, "permissions": ["Campaign/Report:view"], "instance": false,
            }),
            json!({"name": null, "scopes": [], "permissions": [], "open": false, "instance": true}),
        ),
        (
            "access-groups",
            json!({"name": "Kiosk", "active": false, "grants": [narrowed, cell("Config", "Read")]}),
            json!({"name": "Self-service", "active": true, "grants": [cell("Data", "Write")]}),
        ),
        (
            "entities",
            json!({"id": "todo", "name": "To-do", "actions": table}),
            json!({"name": "Task", "actions": null}),
        ),
        (
            "access-controls",
            json!({"name": "Tasks", "audience": "employee", "scopes": ["todo.todo_read"]}),
            json!({"description": "c", "scopes": ["todo.todo_manage"]}),
        ),
        (
            "user-groups",
            json!({"name": "Planners", "audience": "employee", "controls": [
                {"control": "tasks", "places": ["zone:North"], "until": until},
            ]}),
            json!({"name": "Leads", "controls": [{"control": "tasks", "places": ["org"]}]}),
        ),
        (
            "permission-sets",
            json!({"name": "Analyst", "grants": [
                {"module": "Campaign/Report", "actions": ["view"]},
                {"module": "Campaign/Workflow", "actions": ["view", "approval"]},
            ]}),
            json!({"grants": [{"module": "Campaign/Workflow", "actions": ["create"]}]}),
        ),
        (
            "roles",
            json!({"id": "sites", "name": "Sites", "rights": [GET_SITES]}),
            json!({"rights": []}),
        ),
        (
            "users",
            json!({
                "id": "bob", "name": "Bob", "type": "admin", "active": false, "title": "Dr",
                "email": "bob@example.com", "places": ["zone:North"], "first": "Bob",
                "designation": {"name": "Lead", "level": "zone"}, "external_id": "00u/1",
                "service_account": true, "groups": [{"group": "planners", "until": until}],
                "sets": [{"set": "analyst", "places": ["zone:North"]}],
                "roles": [{"role": "csAgent", "from": until}],
            }),
            json!({
                "type": "standard", "active": true, "email": null, "title": null, "groups": [],
                "external_id": null, "service_account": false, "sets": [], "designation": null,
            }),
        ),
        (
            "applications",
            json!({
                "id": "erp", "name": "ERP", "type": "extension", "active": false, "group": "POS",
                "external_id": "7", "roles": [{"role": "sites"}], "scopes": ["todo.todo_read"],
                "source": "partner", "external": true,
            }),
            json!({"name": "New", "group": null, "source": null, "roles": [], "external_id": "8"}),
        ),
        (
            "issuers",
            issuer(),
            json!({"user_claim": null, "email_verification": null, "store_claim": "s", "till_claim": "t"}),
        ),
    ]
}

#[tokio::test]
async fn every_kind_is_created_read_replaced_patched_and_deleted() {
    let node = Node::new().await;
    let mut objects = Vec::new();
    for (kind, body, patch) in examples() {
        let created = node.send(&format!("POST {kind}"), body.clone()).await.expect(201);
        assert_has(&created.json, &body);
        let path = created.header("location").to_owned();
        let read = node.call(&format!("GET {path}")).await.expect(200);
        assert_has(&created.json, &read.json);
        assert_eq!(read.header("etag"), created.header("etag"), "{kind}");
        let listed = node.read(&format!("{kind}?limit=1000")).await;
        assert!(listed["items"].as_array().unwrap().contains(&read.json), "{kind}");

        let revision = node.latest_revision().await;
        for (method, body) in [("PUT", read.json.clone()), ("PUT", body), ("PATCH", json!({}))] {
            let answer = node.send(&format!("{method} {path}"), body).await.expect(200);
            assert_eq!(answer.json, read.json, "{method} {path}");
        }
        assert_eq!(node.latest_revision().await, revision, "{kind} was changed");
        objects.push((path, read, patch));
    }
    for (path, read, patch) in objects.iter().skip(1).rev() {
        let request = node.request(&format!("PATCH {path}")).json(patch.clone());
        let patched = request.header("If-Match", read.header("etag")).send().await.expect(200);
        assert_has(&patched.json, patch);
        for (name, value) in read.json.as_object().unwrap() {
            let is_metadata = ["revision", "updated_at"].contains(&name.as_str());
            let is_kept = is_metadata || patch.get(name).is_some() || patched.json[name] == *value;
            assert!(is_kept, "{name} of {}", patched.json);
        }
        let stale = node.request(&format!("PUT {path}")).json(read.json.clone());
        stale.header("If-Match", read.header("etag")).send().await.expect(412);
    }
    node.send("PATCH access-groups/kiosk", json!({"grants": []})).await.expect(200);
    for (path, ..) in objects.iter().rev().filter(|it| !it.0.contains("access-groups")) {
        node.call(&format!("DELETE {path}")).await.expect(204);
        node.call(&format!("GET {path}")).await.problem(404, "not_found");
        node.call(&format!("DELETE {path}")).await.problem(404, "not_found");
    }
}

#[tokio::test]
async fn the_objects_of_a_new_organisation_round_trip_through_get_and_put() {
    let node = Node::new().await;
    let registered = node.create("applications", json!({"id": "erp", "name": "ERP"})).await;
    assert_eq!(registered["roles"], json!([{"role": ROLE}]));
    let revision = node.latest_revision().await;
    for path in [
        "settings",
        "users/ann",
        "users/ann/roles",
        "users/ann/permission-sets",
        "applications/erp",
        "applications/erp/roles",
    ] {
        let read = node.read(path).await;
        assert_eq!(node.send(&format!("PUT {path}"), read.clone()).await.expect(200).json, read);
    }
    assert_eq!(node.latest_revision().await, revision);
}

#[tokio::test]
async fn an_access_group_is_deactivated_instead_of_deleted() {
    let node = Node::new().await;
    node.create("access-groups", json!({"name": "Kiosk"})).await;
    node.call("DELETE access-groups/kiosk").await.problem(405, "method_not_allowed");
    assert_eq!(node.call("POST access-groups/kiosk/deactivate").await.json["active"], false);
    assert_eq!(node.call("GET access-groups?active=false").await.ids(), ["kiosk"]);
    assert_eq!(node.call("POST access-groups/kiosk/reactivate").await.json["active"], true);
}

#[tokio::test]
async fn a_narrowing_names_endpoints_in_any_notation_and_can_be_removed() {
    let node = Node::new().await;
    node.create("resources", json!({"name": "Orders"})).await;
    let body = json!({"method": "post", "path": "/orders/{id}", "resource": "Orders"});
    let endpoint = node.create("endpoints", body).await;
    let derived = json!({"id": "UE9TVCAvb3JkZXJzL3t9", "signature": "POST /orders/{}"});
    assert_has(&endpoint, &derived);
    assert_has(&endpoint, &json!({"class": "Data", "level": "Write", "instance": true}));
    assert_eq!(node.call("GET endpoints?resource=Orders&class=Config").await.ids(), [""; 0]);

    let whole = json!({"resource": "Orders", "class": "Data", "levels": "Write"});
    let mut narrowed = whole.clone();
    narrowed["except"] = json!(["post /orders/{order}"]);
    let group = node.create("access-groups", json!({"name": "Kiosk", "grants": [narrowed]})).await;
    assert_eq!(group["grants"][0]["except"], json!(["POST /orders/{}"]));
    let widened = node.send("PATCH access-groups/kiosk", json!({"grants": [&whole]})).await;
    assert_eq!(widened.json["grants"], json!([whole]));
}

#[tokio::test]
async fn the_node_generates_an_omitted_id() {
    let node = Node::new().await;
    for (kind, body) in [
        ("users", json!({"name": "Bob", "places": ["org"]})),
        ("roles", json!({"name": "Sites"})),
        ("applications", json!({"name": "ERP"})),
    ] {
        let first = node.create(kind, body.clone()).await["id"].as_str().unwrap().to_owned();
        node.call(&format!("DELETE {kind}/{first}")).await.expect(204);
        node.send(&format!("POST {kind}?expect=abc"), body.clone()).await.invalid("expect");
        let again = || node.request(&format!("POST {kind}")).header("Idempotency-Key", kind);
        let second = again().json(body.clone()).send().await.expect(201).json["id"].clone();
        assert!(first.len() == 36 && second != first, "{first}");
        assert_eq!(again().json(body).send().await.expect(201).json["id"], second);
    }
}

#[tokio::test]
async fn the_catalogue_can_be_read_and_cloned_but_not_changed() {
    let node = Node::new().await;
    let modules = node.read("modules?search=Campaign/Report").await;
    assert_eq!(modules["items"], json!([{"id": "Campaign/Report", "offered": ["view"]}]));
    let privileges = node.read("privileges?search=getSites").await;
    assert_has(&privileges["items"][0], &json!({"id": GET_SITES, "kind": "endpoint"}));
    assert!(node.read("/v1/catalogue").await["endpoints"].as_array().unwrap().len() > 5);

    for list in [
        "access-groups?active=true",
        "scopes?tier=platform",
        "access-controls?predefined=true",
        "permission-sets?predefined=true",
        "roles?predefined=true",
    ] {
        let id = node.call(&format!("GET {list}")).await.ids()[0].replace(' ', "%20");
        let path = format!("{}/{id}", list.split('?').next().unwrap());
        let change = node.send(&format!("PATCH {path}"), json!({"description": "Mine"})).await;
        change.problem(422, "builtin_immutable");
    }
    assert_eq!(node.call("GET roles?predefined=false").await.ids(), [""; 0]);

    let grant = |module| json!({"module": module, "actions": ["view"]});
    let (report, workflow) = (grant("Campaign/Report"), grant("Campaign/Workflow"));
    node.create("permission-sets", json!({"name": "One", "grants": [&report]})).await;
    let body = json!({"name": "Two", "grants": [&workflow]});
    let clone = node.create("permission-sets/one/clone", body).await;
    assert_has(&clone, &json!({"id": "two", "grants": [report, workflow]}));
}

#[tokio::test]
async fn settings_keep_what_a_request_omits_and_leave_the_issuers_alone() {
    let node = Node::new().await;
    let put = node.request("PUT issuers/login").header("If-None-Match", "*");
    put.json(issuer()).send().await.expect(201);
    node.send("POST issuers", issuer()).await.problem(409, "conflict");
    let change = json!({"contact": "IT", "least_privilege_registration": true});
    assert_has(&node.send("PATCH settings", change.clone()).await.json, &change);
    let expected =
        json!({"contact": null, "least_privilege_registration": true, "approval": "off"});
    assert_eq!(node.send("PUT settings", json!({})).await.json, expected);
    assert_eq!(node.create("applications", json!({"name": "ERP"})).await["roles"], json!([]));
    assert_eq!(node.call("GET issuers").await.ids(), ["login"]);
}

#[tokio::test]
async fn the_options_of_an_issuer_are_created_patched_and_replaced() {
    let node = Node::new().await;
    let created = node.send("POST issuers", issuer()).await.expect(201);
    let defaults = json!({"email_verification": "required", "audience_claim": "aud"});
    assert_has(&created.json, &defaults);
    let options = json!({
        "email_verification": "vouched", "audience_claim": "cid",
        "sign_in": {"client_id": "cli", "scopes": ["email", "openid"]},
    });
    let patched = node.send("PATCH issuers/login", options.clone()).await.expect(200);
    assert_has(&patched.json, &options);
    assert_ne!(patched.header("etag"), created.header("etag"));
    let replaced = node.send("PUT issuers/login", issuer()).await.expect(200).json;
    assert_has(&replaced, &json!({"email_verification": "vouched", "audience_claim": "aud"}));
    assert_eq!(replaced["sign_in"], Value::Null);
}
