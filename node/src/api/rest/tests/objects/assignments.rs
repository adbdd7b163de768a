//! Assignments and memberships.

use bailiwick_pdp::StateSource;
use bailiwick_policy::ids::Tick;
use serde_json::{Value, json};

use super::{Node, ROLE};
use crate::api::rest::Time;

/// Adds two zones, the permission sets `a` and `b`, the access controls `a` and `b`, the user group
/// `team`, and the users `bob`, `cy` and `di`.
async fn populated(node: Node) -> Node {
    node.create("entities", json!({"id": "todo", "name": "To-do"})).await;
    for name in ["a", "b"] {
        node.create("zones", json!({"code": name, "name": name})).await;
        node.create("permission-sets", json!({"name": name})).await;
        node.create("access-controls", json!({"name": name, "scopes": ["todo.todo_read"]})).await;
    }
    node.create("user-groups", json!({"name": "Team"})).await;
    for id in ["bob", "cy", "di"] {
        node.create("users", json!({"id": id, "name": id, "places": ["org"]})).await;
    }
    node.create("applications", json!({"id": "erp", "name": "ERP", "roles": []})).await;
    node
}

/// Each list with two assignments, and the ID in the first.
fn lists() -> [(&'static str, Value, Value, &'static str); 4] {
    let at = |field: &str, id, place| json!({field: id, "places": [place]});
    let role = |id| json!({"role": id});
    [
        ("users/bob/permission-sets", at("set", "a", "zone:a"), at("set", "b", "org"), "a"),
        (
            "user-groups/team/access-controls",
            at("control", "a", "org"),
            at("control", "b", "zone:b"),
            "a",
        ),
        ("users/bob/roles", role("catalog"), role("media"), "catalog"),
        ("applications/erp/roles", role(ROLE), role("ora.extensionsPrivilege"), ROLE),
    ]
}

#[tokio::test]
async fn every_list_is_replaced_extended_and_reduced() {
    let node = populated(Node::new().await).await;
    for (path, first, second, id) in lists() {
        let both = json!({"items": [&first, &second]});
        let put = format!("PUT {path}");
        node.send(&put, json!({"items": [&second]})).await.expect(200);
        assert_eq!(node.send(&format!("POST {path}"), first.clone()).await.json, both);

        let revision = node.latest_revision().await;
        assert_eq!(node.send(&put, json!({"items": [&second, &first]})).await.json, both);
        assert_eq!(node.latest_revision().await, revision, "{path}");

        node.call(&format!("DELETE {path}/{id}")).await.expect(204);
        node.call(&format!("DELETE {path}/{id}")).await.problem(404, "not_found");
        assert_eq!(node.read(path).await, json!({"items": [second]}));
        assert_eq!(node.send(&put, json!({"items": [&first]})).await.json["items"], json!([first]));
        assert_eq!(node.send(&put, json!({"items": []})).await.json["items"], json!([]));
    }
}

#[tokio::test]
async fn null_in_a_patch_removes_all_assignments() {
    let node = populated(Node::new().await).await;
    for (path, first, ..) in lists() {
        node.send(&format!("POST {path}"), first).await.expect(200);
    }
    node.send("PUT user-groups/team/members/bob", json!({})).await.expect(200);
    for (path, field) in [
        ("users/bob", "sets"),
        ("users/bob", "roles"),
        ("users/bob", "groups"),
        ("user-groups/team", "controls"),
        ("applications/erp", "roles"),
    ] {
        assert_ne!(node.read(path).await[field], json!([]));
        let patched = node.send(&format!("PATCH {path}"), json!({field: null})).await;
        assert_eq!(patched.json[field], json!([]), "{field} of {path}");
    }
}

#[tokio::test]
async fn an_assignment_that_has_ended_can_be_sent_back() {
    let node = populated(Node::new().await).await;
    for (path, mut ended, other, _) in lists() {
        // Each entry advances the fixture's clock by a millisecond.
        let until = Tick(node.fixture.cluster.now().0 + 3);
        ended["until"] = json!(Time(until));
        let put = format!("PUT {path}");
        node.send(&put, json!({"items": [&ended]})).await.expect(200);
        while node.fixture.cluster.now() <= until {
            node.fixture.tick(until).await;
        }
        for items in [json!([&ended]), json!([&ended, &other]), json!([&ended]), json!([&other])] {
            assert_eq!(node.send(&put, json!({"items": &items})).await.json["items"], items);
        }
        node.send(&put, json!({"items": [ended]})).await.problem(422, "bounds_invalid");
    }
}

#[tokio::test]
async fn a_permission_set_is_removed_at_some_places() {
    let node = populated(Node::new().await).await;
    let at = |places: &[&str]| json!({"set": "a", "places": places});
    let items = json!({"items": [at(&["zone:b"]), at(&["zone:a"])]});
    let merged = node.send("PUT users/bob/permission-sets", items).await;
    assert_eq!(merged.json["items"], json!([at(&["zone:a", "zone:b"])]));
    node.call("DELETE users/bob/permission-sets/a?place=zone:a").await.expect(204);
    assert_eq!(node.read("users/bob").await["sets"], json!([at(&["zone:b"])]));
    node.call("DELETE permission-sets/a").await.problem(409, "set_assigned");
    node.call("DELETE permission-sets/a?force=true").await.expect(204);
}

#[tokio::test]
async fn the_permission_sets_of_a_user_group_are_a_list_and_a_field() {
    let node = populated(Node::new().await).await;
    let list = "user-groups/team/permission-sets";
    let at = |set: &str, places: &[&str]| json!({"set": set, "places": places});
    let items = json!({"items": [at("a", &["zone:a", "zone:b"])]});
    assert_eq!(node.send(&format!("PUT {list}"), items.clone()).await.json, items);
    node.send(&format!("POST {list}"), at("b", &["org"])).await.expect(200);
    node.call(&format!("DELETE {list}/a?place=zone:a")).await.expect(204);
    let sets = json!([at("a", &["zone:b"]), at("b", &["org"])]);
    let renamed = node.send("PUT user-groups/team", json!({"name": "Crew"})).await;
    assert_eq!(renamed.json["sets"], sets);
    node.call("DELETE permission-sets/a").await.problem(409, "set_assigned");

    node.create("user-groups", json!({"name": "Copy", "sets": &sets})).await;
    assert_eq!(node.read("user-groups/copy").await["sets"], sets);
    let cleared = node.send("PATCH user-groups/copy", json!({"sets": null})).await;
    assert_eq!(cleared.json["sets"], json!([]));
}

#[tokio::test]
async fn members_are_changed_one_by_one_in_bulk_and_as_a_whole() {
    let node = populated(Node::new().await).await;
    let (members, until) = ("user-groups/team/members", "2030-01-01T00:00:00Z");
    let bob = json!({"user": "bob", "until": until});
    assert_eq!(node.send(&format!("PUT {members}/bob"), json!({"until": until})).await.json, bob);
    assert_eq!(node.read(&format!("{members}/bob")).await, bob);
    node.send("POST user-groups/team/add-members", json!({"users": ["cy"]})).await.expect(200);

    let all = node.read(members).await;
    assert_eq!(all["items"], json!([bob, {"user": "cy"}]));
    assert_eq!(node.send(&format!("PUT {members}"), all).await.json["changed"], false);
    let page = node.read(&format!("{members}?limit=1")).await;
    node.send(&format!("PUT {members}"), page).await.invalid("next_cursor");

    let items = json!([{"user": "bob"}, {"user": "di", "from": until}]);
    node.send(&format!("PUT {members}"), json!({"items": &items})).await.expect(200);
    assert_eq!(node.read(members).await["items"], items);

    node.call("DELETE user-groups/team").await.problem(409, "user_group_in_use");
    node.send("POST user-groups/team/remove-members", json!({"users": ["di"]})).await.expect(200);
    node.call(&format!("DELETE {members}/bob")).await.expect(204);
    for line in [
        "GET user-groups/team/members/bob",
        "DELETE user-groups/team/members/bob",
        "GET user-groups/none/members",
    ] {
        node.call(line).await.problem(404, "not_found");
    }
    assert_eq!(node.read(members).await["items"], json!([]));
}

#[tokio::test]
async fn um_29_an_addition_widens_places_and_writing_the_user_back_keeps_them_temporary() {
    let node = populated(Node::new().await).await;
    node.send("PATCH users/bob", json!({"places": ["zone:a"]})).await.expect(200);
    let until = "2099-01-01T00:00:00Z";
    let set = json!({"set": "a", "places": ["zone:b"], "until": until});
    node.send("POST users/bob/permission-sets", set.clone()).await.expect(200);
    assert_eq!(node.read("users/bob").await["temporary_places"], json!([]));
    for (request, body) in [
        ("POST users/bob/permission-sets?widen_places=true", set),
        ("PUT user-groups/team/members/bob?widen_to=zone:b", json!({})),
        ("POST user-groups/team/add-members?widen_to=zone:b", json!({"users": ["bob"]})),
        ("POST users/bob/roles?widen_to=zone:b", json!({"role": "catalog"})),
    ] {
        node.send(request, body).await.expect(200);
    }
    let user = node.read("users/bob").await;
    let temporary = json!([
        {"place": "zone:b", "through": "permission-set:a", "until": until},
        {"place": "zone:b", "through": "user-group:team"},
        {"place": "zone:b", "through": "role:catalog"},
    ]);
    assert_eq!((&user["places"], &user["temporary_places"]), (&json!(["zone:a"]), &temporary));

    assert_eq!(node.send("PUT users/bob", user.clone()).await.expect(200).json, user);
    let renamed = node.send("PATCH users/bob", json!({"name": "Bo"})).await.expect(200).json;
    assert_eq!(renamed["temporary_places"], temporary);
    let both = json!({"places": ["zone:a", "zone:b"]});
    let user = node.send("PATCH users/bob", both.clone()).await.expect(200).json;
    assert_eq!((&user["places"], &user["temporary_places"]), (&both["places"], &json!([])));
}
