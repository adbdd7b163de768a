//! The three calls of Oracle Commerce, with the bodies and headers of its guide.

use serde_json::{Value, json};

use super::super::Answer;
use super::{Node, ROLE, assert_has};

const ROLES: &str = "POST /ccadmin/v1/adminRoles";
const APPLICATIONS: &str = "POST /ccadmin/v1/applicationIds";

/// Sends a body without `Content-Type`.
async fn send(node: &Node, line: &str, body: Value) -> Answer {
    node.request(line).header("x-ccasset-language", "en").body(body.to_string()).send().await
}

fn role(id: &str) -> Value {
    let rights = ["ora.extensionsPrivilege", "endpoint.ccadmin.executeExport"];
    let rights = rights.map(|right| json!({"repositoryId": right}));
    json!({"repositoryId": id, "accessRights": rights, "name": id})
}

fn application(role: &str) -> Value {
    json!({"name": "MyApp", "type": "application", "roles": [role]})
}

#[tokio::test]
async fn app_14_a_role_is_created_and_assigned_and_then_replaced() {
    let node = Node::new().await;
    node.send("PATCH users/ann", json!({"first": "Ann"})).await.expect(200);
    let created = send(&node, ROLES, role("CustomAppRole1")).await.expect(200).json;
    let expected = json!({
        "id": "CustomAppRole1", "repositoryId": "CustomAppRole1", "name": "CustomAppRole1",
        "description": null, "category": "Custom", "securityCriteria": [],
        "links": [{"rel": "self", "href": "/ccadmin/v1/adminRoles"}],
    });
    assert_has(&created, &expected);
    let name = "Admin Bulk Export Endpoint Privilege";
    assert_has(&created["accessRights"][0], &json!({"type": "endpoint", "displayName": name}));
    assert_has(&created["accessRights"][1], &json!({"type": "privilege", "name": "Extensions"}));

    let registered =
        send(&node, APPLICATIONS, application("CustomAppRole1")).await.expect(200).json;
    let expected = json!({
        "name": "MyApp", "type": "application", "source": "custom", "external": false,
        "inUse": false, "roles": [{"repositoryId": "CustomAppRole1"}],
        "repositoryId": registered["id"],
        "createdBy": {"id": "ann", "repositoryId": "ann", "firstName": "Ann", "lastName": null},
    });
    assert_has(&registered, &expected);

    send(&node, ROLES, role("CustomAppRole2")).await.expect(200);
    let id = registered["id"].as_str().unwrap();
    let put = format!("PUT /ccadmin/v1/applicationIds/{id}");
    let updated = send(&node, &put, application("CustomAppRole2")).await.expect(200).json;
    assert_eq!(updated["roles"], json!([{"repositoryId": "CustomAppRole2"}]));
    assert!(updated.get("token").is_none());
    let stored = node.read(&format!("applications/{id}")).await;
    assert_eq!(stored["roles"], json!([{"role": "CustomAppRole2"}]));

    let extension = json!({"name": "Mine", "type": "extension", "roles": []});
    let as_application = node.request(APPLICATIONS).key(registered["token"].as_str());
    as_application.json(extension).send().await.problem(403, "forbidden");
}

#[tokio::test]
async fn app_15_the_default_roles_last_until_roles_are_assigned() {
    let node = Node::new().await;
    let body = json!({"name": "MyApp", "type": "application"});
    let registered = send(&node, APPLICATIONS, body).await.expect(200).json;
    let roles = registered["roles"].as_array().unwrap();
    assert!(roles.len() > 1 && roles[0]["repositoryId"] == ROLE, "{registered}");

    let put = format!("PUT /ccadmin/v1/applicationIds/{}", registered["id"].as_str().unwrap());
    let renamed = send(&node, &put, json!({"name": "Other"})).await.expect(200).json;
    assert_has(&renamed, &json!({"name": "Other", "roles": roles}));
    let both = send(&node, &put, application(ROLE)).await.expect(200).json;
    assert_has(&both, &json!({"name": "MyApp", "roles": [{"repositoryId": ROLE}]}));

    send(&node, &put, application("none")).await.problem(422, "role_unknown");
    send(&node, &put, json!({"type": "extension"})).await.invalid("type");
    send(&node, "PUT /ccadmin/v1/applicationIds/none", application(ROLE)).await.expect(404);
    let without_id = json!({"name": "A", "accessRights": [{}]});
    send(&node, ROLES, without_id).await.invalid("accessRights[0].repositoryId");
    node.request(ROLES).operator().json(role("A")).send().await.problem(403, "forbidden");
}
