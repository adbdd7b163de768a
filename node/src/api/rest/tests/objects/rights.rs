//! A request needs the rights that the same change needs in the CLI.

use bailiwick_policy::object::CredentialKind;
use serde_json::json;

use super::Node;

#[tokio::test]
async fn a_service_account_can_propose_but_not_approve() {
    let node = Node::new().await;
    let owner = |id, is_service| json!({"id": id, "name": id, "type": "owner", "service_account": is_service});
    let robot = node.key_of_new_user(owner("ci", true)).await;
    node.create("users", owner("bea", false)).await;
    let bea = CredentialKind::User { org: "acme".parse().unwrap(), user: "bea".parse().unwrap() };
    let bea = node.fixture.credential("bea", bea).await;
    node.send("PATCH settings", json!({"approval": "required"})).await.expect(200);
    let as_robot = |line: &str| node.request(line).key(Some(&robot));

    let body = json!({"id": "erp", "name": "ERP", "external_id": "7"});
    as_robot("POST applications").json(body.clone()).send().await.problem(409, "approval_required");
    let proposed = as_robot("POST applications?propose=true").json(body).send().await.expect(202);
    let with_key = || node.request("GET users").key(proposed.json["secret"].as_str()).send();
    with_key().await.expect(401);
    let approval = format!("POST {}/approve", proposed.header("location"));
    node.call(&approval).await.problem(403, "approver_conflict");
    node.request(&approval).key(Some(bea.token.reveal())).send().await.expect(200);
    assert_eq!(node.read("applications/erp").await["external_id"], "7");
    with_key().await.expect(403);

    let unmark = json!({"service_account": false});
    as_robot("PATCH users/ci?propose=true").json(unmark.clone()).send().await.expect(403);
    let proposed = node.send("PATCH users/ci?propose=true", unmark).await.expect(202);
    for verb in ["approve", "decline"] {
        let line = format!("POST {}/{verb}?reason=test", proposed.header("location"));
        as_robot(&line).send().await.problem(403, "service_account_forbidden");
    }
    assert_eq!(node.read("users/ci").await["service_account"], true);
}

#[tokio::test]
async fn um_3_an_admin_replaces_a_user_as_long_as_only_assignments_differ() {
    let node = Node::new().await;
    let grants = json!([{"module": "Campaign/Report", "actions": ["view"]}]);
    node.create("permission-sets", json!({"name": "Reports", "grants": grants})).await;
    let sets = json!([{"set": "reports", "places": ["org"]}]);
    let admin = json!({"name": "Adam", "type": "admin", "places": ["org"], "sets": &sets});
    let admin = node.key_of_new_user(admin).await;
    let send = |line: &str, body| node.request(line).key(Some(&admin)).json(body).send();

    let bob = json!({"id": "bob", "name": "Bob", "places": ["org"], "external_id": "b"});
    let mut bob = send("POST users", bob).await.expect(201).json;
    assert_eq!(send("PUT users/bob", bob.clone()).await.json, bob);
    bob["sets"] = sets.clone();
    assert_eq!(send("PUT users/bob", bob.clone()).await.json["sets"], sets);
    send("PUT users/bob/permission-sets", json!({"items": sets})).await.expect(200);
    send("PATCH users/bob", json!({"active": false})).await.expect(200);
    for patch in [json!({"name": "Rob"}), json!({"active": true}), json!({"external_id": "c"})] {
        send("PATCH users/bob", patch).await.problem(403, "owner_only");
    }
    send("PATCH settings", json!({"contact": "IT"})).await.problem(403, "owner_only");
}

#[tokio::test]
async fn the_creator_gets_the_key_of_an_application_that_they_cannot_read() {
    let node = Node::new().await;
    let grants = json!([{"module": "Administration/Applications", "actions": ["create"]}]);
    node.create("permission-sets", json!({"name": "Register", "grants": grants})).await;
    let sets = json!([{"set": "register", "places": ["org"]}]);
    let key = node.key_of_new_user(json!({"name": "Bob", "places": ["org"], "sets": sets})).await;
    let request = |line: &str| node.request(line).key(Some(&key));

    let body = json!({"id": "erp", "name": "ERP", "roles": []});
    let created = request("POST applications").json(body).send().await.expect(201);
    assert!(created.json["secret"].as_str().unwrap().starts_with("bw_"));
    for path in ["applications/erp", "applications/erp/keys", "users/ann/credentials", "settings"] {
        request(&format!("GET {path}")).send().await.problem(404, "not_found");
    }
}
