//! Scheduling a change, and the routes of schedules.

use serde_json::json;

use super::Node;

async fn with_store(node: Node) -> Node {
    node.send("POST stores", json!({"code": "s1", "name": "One"})).await.expect(201);
    node
}

#[tokio::test]
async fn a_change_is_scheduled_listed_and_cancelled() {
    let node = with_store(Node::new().await).await;
    let line = "POST stores/s1/suspend?schedule_at=31+December+24:00&schedule_time_zone=Asia/Tokyo";
    let preview = node.call(&format!("{line}&dry_run=true")).await.expect(200);
    assert_eq!(preview.json["changes"][0]["id"], "store:s1");
    let made = node.call(line).await.expect(202);
    let id = &made.json["schedule"];
    assert_eq!(made.header("location"), format!("/v1/orgs/acme/schedules/{id}"));
    assert!(made.json["due"].as_str().unwrap().ends_with("-12-31T15:00:00Z"), "{}", made.text);
    assert_eq!(node.call("GET stores/s1").await.expect(200).json["active"], true);
    let shown = node.call(&format!("GET schedules/{id}")).await.expect(200).json;
    assert_eq!(
        json!([shown["status"], shown["due"], shown["preview"]["changes_total"]]),
        json!(["pending", made.json["due"], 1])
    );

    let retry =
        || node.request("POST stores/s1/resume?schedule_at=2h").header("idempotency-key", "k");
    let second = retry().send().await.expect(202).json["schedule"].clone();
    assert_eq!(retry().send().await.expect(202).json["schedule"], second);
    let page = node.call("GET schedules?limit=1").await.expect(200).json;
    assert_eq!(&page["items"][0]["id"], id);
    let next = format!("GET schedules?cursor={}", page["next_cursor"].as_str().unwrap());
    let page = node.call(&next).await.expect(200).json;
    assert_eq!(json!([page["items"][0]["id"], page["next_cursor"]]), json!([second, null]));

    node.call(&format!("POST schedules/{id}/cancel")).await.expect(200);
    let page = node.call("GET schedules?status=cancelled").await.expect(200).json;
    assert_eq!(json!([page["items"][0]["id"], page["items"][1]]), json!([id, null]));
    node.call("POST schedules/999/cancel").await.problem(404, "schedule_unknown");
    node.call("GET schedules/999").await.problem(404, "not_found");
}

#[tokio::test]
async fn a_scheduled_edit_keeps_later_changes_of_other_fields() {
    let node = with_store(Node::new().await).await;
    node.send("POST zones", json!({"code": "top", "name": "Top"})).await.expect(201);
    let admin = json!({"id": "kit", "name": "Kit", "places": ["org"], "type": "admin"});
    let open = json!({"method": "GET", "path": "/scheduled", "open": true});
    for (kind, object, field, later) in [
        ("users", admin, "type", json!("standard")),
        ("stores", json!({"code": "s2", "name": "Two"}), "zone", json!("top")),
        ("zones", json!({"code": "z1", "name": "Zone"}), "parent", json!("top")),
        ("endpoints", open, "open", json!(false)),
    ] {
        let created = node.send(&format!("POST {kind}"), object).await.expect(201).json;
        let edit = format!("PATCH {kind}/{}", created["id"].as_str().unwrap());
        let scheduled = node.send(&format!("{edit}?schedule_at=2h"), json!({"name": "New"})).await;
        let show = format!("GET schedules/{}", scheduled.expect(202).json["schedule"]);
        node.send(&edit, json!({"name": "New", field: later})).await.expect(200);
        assert_eq!(
            node.call(&show).await.expect(200).json["preview"]["changes_total"],
            0,
            "{kind}"
        );
    }
}

#[tokio::test]
async fn an_invalid_time_names_its_parameter() {
    let node = with_store(Node::new().await).await;
    for (query, field) in [
        ("schedule_at=soon", "schedule_at"),
        ("schedule_at=2030-01-01T00:00:00+01:00", "schedule_at"),
        ("schedule_at=2030-01-01T00:00", "schedule_time_zone"),
        ("schedule_time_zone=UTC", "schedule_time_zone"),
    ] {
        node.call(&format!("POST stores/s1/suspend?{query}")).await.invalid(field);
    }
    node.call("GET schedules/x").await.invalid("id");
}
