//! The routes of access reviews.

use serde_json::json;

use super::Node;

#[tokio::test]
async fn a_review_is_paged_decided_closed_and_exported() {
    let node = Node::new().await;
    for id in ["bob", "cy"] {
        let user = json!({"id": id, "name": id, "type": "admin", "places": ["org"]});
        node.send("POST users", user).await.expect(201);
    }
    let review = json!({"id": "q4", "place": "org"});
    node.send("POST reviews", review.clone()).await.expect(200);
    node.send("POST reviews", review).await.problem(409, "review_exists");
    let first = node.call("GET reviews/q4?limit=2").await.expect(200).json;
    let cursor = first["next_cursor"].as_str().unwrap();
    let second = node.call(&format!("GET reviews/q4?cursor={cursor}")).await.expect(200).json;
    assert_eq!(first["review"]["progress"]["undecided"], 3);
    assert_eq!(json!([second["rights"][0]["user"], second["next_cursor"]]), json!(["cy", null]));

    node.send("POST reviews/q4/revoke", json!({})).await.invalid("all");
    node.send("POST reviews/q4/revoke", json!({"targets": ["bob/x"]})).await.invalid("targets");
    let own = node.send("POST reviews/q4/confirm", json!({"targets": ["ann"]})).await;
    own.problem(403, "self_review");
    let bob = json!({"targets": ["bob/user-type:admin"], "comment": "moved"});
    node.send("POST reviews/q4/revoke?dry_run=true", bob.clone()).await.expect(200);
    assert_eq!(node.call("GET users/bob").await.json["type"], "admin");
    node.send("POST reviews/q4/revoke", bob).await.expect(200);
    assert_eq!(node.call("GET users/bob").await.json["type"], "standard");
    let rest = node.send("POST reviews/q4/confirm", json!({"all": true})).await.expect(200);
    assert!(rest.text.contains("skipped 1 right of your own"), "{}", rest.text);

    node.call("DELETE reviews/q4").await.problem(422, "review_open");
    node.call("POST reviews/q4/close").await.expect(200);
    let csv = node.call("GET reviews/q4/export").await.expect(200).text;
    let decisions = Vec::from_iter(csv.lines().filter_map(|row| row.split(',').nth(11)));
    assert_eq!(decisions, ["decision", "undecided", "revoked", "confirmed"], "{csv}");
    node.call("DELETE reviews/q4").await.expect(200);
    assert_eq!(node.call("GET reviews").await.json["reviews"], json!([]));
    node.call("GET reviews/q4").await.expect(404);
}
