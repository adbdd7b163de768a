//! Directories, their links and their report.

use serde_json::json;

use super::{Node, assert_has};

/// A node with the directory `okta`, and the users `bob` and `cy`. Returns the directory's key.
async fn with_directory() -> (Node, String) {
    let node = Node::new().await;
    let body = json!({"id": "okta", "name": "Okta", "places": ["org"]});
    let created = node.create("directories", body.clone()).await;
    assert_has(&created, &body);
    for id in ["bob", "cy"] {
        let email = format!("{id}@acme.example");
        node.create("users", json!({"id": id, "name": id, "email": email, "places": ["org"]}))
            .await;
    }
    (node, created["secret"].as_str().unwrap().to_owned())
}

#[tokio::test]
async fn a_directory_is_deleted_only_after_its_links() {
    let (node, _) = with_directory().await;
    node.create("user-groups", json!({"name": "Staff"})).await;
    let links = json!({
        "users": [{"id": "bob"}, {"id": "cy", "user_name": "CY", "external_id": "00u2"}],
        "user_groups": [{"id": "staff"}],
    });
    node.send("POST directories/okta/link", links).await.expect(200);
    let link = json!({"directory": "okta", "user_name": "bob@acme.example", "deactivated": false});
    assert_has(&node.read("users/bob").await["link"], &link);
    let fields = json!({"managed_fields": ["name", "members"]});
    assert_has(&node.read("user-groups/staff").await["link"], &fields);
    let edit = node.send("PATCH users/bob", json!({"name": "Robert"})).await;
    assert_eq!(edit.json["code"], "directory_owned");
    node.send("PUT users/bob", node.read("users/bob").await).await.expect(200);

    let first = node.call("GET directories/okta/users?limit=1").await;
    let cursor = first.json["next_cursor"].as_str().unwrap();
    let second = node.call(&format!("GET directories/okta/users?cursor={cursor}")).await;
    assert_eq!((first.ids(), second.ids()), (vec!["bob"], vec!["cy"]));
    assert_eq!(node.call("GET directories/okta/user-groups").await.ids(), ["staff"]);

    node.call("DELETE directories/okta").await.problem(409, "directory_in_use");
    node.create("directories", json!({"id": "entra", "name": "Entra", "places": ["org"]})).await;
    let all = json!({"users": ["bob", "cy"], "user_groups": ["staff"]});
    node.send("POST directories/entra/unlink", all.clone()).await.invalid("users");
    node.send("POST directories/okta/unlink", all).await.expect(200);
    node.call("DELETE directories/okta").await.expect(204);
    assert_eq!(node.call("GET directories").await.ids(), ["entra"]);
}

#[tokio::test]
async fn the_routes_of_directories_do_not_reach_an_application() {
    let (node, _) = with_directory().await;
    node.create("applications", json!({"id": "erp", "name": "ERP"})).await;
    assert_eq!(node.call("GET directories").await.ids(), ["okta"]);
    assert_eq!(node.read("applications/okta").await["directory"], json!({"places": ["org"]}));
    for (method, action) in
        [("GET", ""), ("GET", "/keys"), ("GET", "/users"), ("DELETE", ""), ("POST", "/suspend")]
    {
        node.call(&format!("{method} directories/erp{action}")).await.expect(404);
    }
    node.send("POST directories/erp/rotate-key", json!({})).await.expect(404);
    node.send("PUT directories/erp", json!({"name": "X", "places": ["org"]})).await.expect(404);
}

#[tokio::test]
async fn the_report_has_the_last_request_and_the_last_change() {
    let (node, key) = with_directory().await;
    let status = async || node.read("reports/directories").await["directories"][0].clone();
    assert_has(&status().await, &json!({"id": "okta", "linked_users": 0, "last_sync_at": null}));
    let report = node.read("reports/directories").await;
    assert_eq!(report["scim_url"], "https://bailiwick.example/scim/v2");

    node.request("GET /scim/v2/Users").key(Some(&key)).send().await.expect(200);
    let polled = status().await;
    assert!(polled["last_request_at"].is_string() && polled["last_change_at"].is_null());

    let schema = "urn:ietf:params:scim:schemas:core:2.0:User";
    let user = json!({"schemas": [schema], "userName": "dee", "active": false});
    node.request("POST /scim/v2/Users").key(Some(&key)).json(user).send().await.expect(201);
    let revision = node.read("reports/directories").await["revision"].clone();
    node.send("POST directories/okta/rotate-key", json!({})).await.expect(201);
    let expected =
        json!({"linked_users": 1, "deactivated_users": 1, "last_change_revision": revision});
    assert_has(&status().await, &expected);
}
