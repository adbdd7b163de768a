//! Changes of groups, including those that take several batches.

use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::{Command, PutMode};
use bailiwick_policy::directory::Link;
use bailiwick_policy::limits::MEMBERS_MAX;
use bailiwick_policy::object::{AttachmentEdit, AttachmentValue, UserType};
use serde_json::{Value, json};

use super::{Node, id, sorted, user_id, user_row};

fn values(ids: &[String]) -> Value {
    ids.iter().map(|id| json!({"value": id})).collect()
}

/// Creates and links many users without a request for each. Returns their IDs in order.
async fn many_users(node: &Node, count: usize) -> Vec<String> {
    let users: Vec<String> = (0..count).map(|number| format!("m{number:05}")).collect();
    for batch in users.chunks(MEMBERS_MAX) {
        let link = |user: &String| {
            let link = Link { user_name: Some(user.as_str().into()), ..Link::new(id("staff")) };
            AttachmentEdit::Set { target: user_id(user), value: AttachmentValue::Link(link) }
        };
        let rows = batch.iter().map(|user| user_row(user, UserType::Standard)).collect();
        let commands = vec![Command::PutUsers { org: id("acme"), mode: PutMode::Create, rows }];
        let attachments = batch.iter().map(link).collect();
        node.fixture
            .commit(Compound { org: id("acme"), commands, attachments }.into_command())
            .await;
    }
    users
}

#[tokio::test]
async fn member_operations_apply_in_order_and_only_a_missing_value_removes_all() {
    let node = Node::new().await;
    let (bob, eve) = (node.hire("bob").await, node.hire("eve").await);
    let north = node.create("Groups", json!({"displayName": "North"})).await;
    let path = format!("Groups/{north}");
    let op = |op: &str, value: Value| json!({"op": op, "path": "members", "value": value});
    let (only_bob, only_eve) = (json!([{"value": bob}]), json!([{"value": eve}]));
    let steps = [
        (json!([op("add", only_bob.clone()), op("remove", only_bob.clone())]), vec![]),
        (json!([op("remove", only_bob.clone()), op("add", only_bob.clone())]), vec![&bob]),
        (json!([op("remove", json!([])), op("remove", json!([{"value": "gone"}]))]), vec![&bob]),
        (json!([{"op": "add", "value": {"members": only_eve}}]), vec![&bob, &eve]),
        (json!([{"op": "remove", "path": "members"}, op("add", only_eve)]), vec![&eve]),
        (json!([{"op": "remove", "path": "members"}]), vec![]),
    ];
    for (operations, members) in steps {
        node.patch(&path, operations.clone()).await.expect(204);
        assert_eq!(node.members(&north).await, sorted(&members), "{operations}");
    }
    let by_name = json!([{"op": "remove", "path": "members[display eq \"bob\"]"}]);
    node.patch(&path, by_name).await.error(400, "invalidPath");
    node.patch(&path, json!([op("remove", json!([{"display": "bob"}]))]))
        .await
        .error(400, "invalidValue");
}

#[tokio::test]
async fn a_request_without_a_difference_submits_nothing() {
    let node = Node::new().await;
    let eve = node.hire("eve").await;
    let north =
        node.create("Groups", json!({"displayName": "North", "members": [{"value": eve}]})).await;
    // This would be committed together with the next submission.
    node.fixture
        .cluster
        .commit_before_next_write(Command::EditOrg { org: id("acme"), name: id("New") });
    let before = node.revision();
    for path in [format!("Users/{eve}"), format!("Groups/{north}")] {
        node.send(&format!("PUT {path}"), node.get(&path).await).await.expect(200);
    }
    assert_eq!(node.revision(), before);
}

#[tokio::test]
async fn a_refused_request_still_removes_members() {
    let node = Node::new().await;
    let eve = node.hire("eve").await;
    let south = node.create("Groups", json!({"displayName": "South", "externalId": "s"})).await;
    let north = node.create("Groups", json!({"displayName": "North"})).await;
    let put = format!("PUT Groups/{north}");
    for (group, status, scim_type) in [
        (json!({"displayName": "x".repeat(101)}), 400, "invalidValue"),
        (json!({"displayName": true}), 400, "invalidValue"),
        (json!({"displayName": "south"}), 409, "uniqueness"),
        (json!({"displayName": "North", "externalId": "s"}), 409, "uniqueness"),
    ] {
        node.send(&put, json!({"displayName": "North", "members": [{"value": eve}]}))
            .await
            .expect(200);
        let detail = node.send(&put, group).await.error(status, scim_type);
        assert_eq!(detail.contains(&format!("`Groups/{south}`")), status == 409, "{detail}");
        assert!(node.members(&north).await.is_empty());
        assert!(node.skipped().await[0].contains(&detail), "{detail}");
    }

    node.send(&put, json!({"displayName": "North", "members": [{"value": eve}]})).await.expect(200);
    node.send(&put, json!({})).await.error(400, "invalidValue");
    assert_eq!(node.members(&north).await, [eve], "an empty body asks for no removal");

    let status = node.fixture.service.node_status(&node.fixture.operator, false).await.unwrap();
    assert!(status.alarms.concat().contains("from a directory was refused"));
    assert!(node.has_metric(r#"bailiwick_alarm{kind="directory_refused"} 1"#).await);
}

#[tokio::test]
async fn an_unknown_member_is_skipped_and_reported() {
    let node = Node::new().await;
    let eve = node.hire("eve").await;
    let group = json!({"displayName": "North", "members": [{"value": "gone"}, {"value": eve}]});
    let north = node.create("Groups", group).await;
    assert_eq!(node.members(&north).await, [eve]);
    assert!(node.skipped().await[0].contains("\"gone\""));
}

#[tokio::test]
async fn a_large_group_is_created_replaced_and_deleted_in_batches() {
    let node = Node::new().await;
    let users = many_users(&node, MEMBERS_MAX + 2).await;
    let (first, last) = (&users[..=MEMBERS_MAX], &users[MEMBERS_MAX + 1..]);
    let group = |members: &[String]| json!({"displayName": "All", "members": values(members)});
    let changes_since = |before: u64| node.revision().0 - before;

    // An interrupted request leaves its first batch, which the retry must complete.
    let all = node.create("Groups", group(&users[..MEMBERS_MAX])).await;
    node.send("POST Groups", group(&users[1..])).await.error(409, "uniqueness");
    assert_eq!(node.create("Groups", group(first)).await, all);
    assert_eq!(node.members(&all).await, first);
    node.call(&format!("DELETE Groups/{all}")).await.expect(204);
    assert!(users.iter().all(|user| node.stored(user).unwrap().more().groups.is_empty()));

    let before = node.revision().0;
    let all = node.create("Groups", group(first)).await;
    assert_eq!(changes_since(before), 2);
    let put = format!("PUT Groups/{all}");
    node.send(&put, group(&users[..MEMBERS_MAX])).await.expect(200);
    assert_eq!(changes_since(before), 3, "only the difference counts");

    node.send(&put, group(last)).await.expect(200);
    assert_eq!(node.members(&all).await, last);
    let changed = |user: &String| node.stored(user).unwrap().meta.revision;
    assert!(changed(&users[0]) < changed(&last[0]), "the removals come first");
}
