//! Changes of users, and what a directory must not do to them.

use bailiwick_policy::command::{Command, PutMode, UserRow};
use bailiwick_policy::object::{AttachmentEdit, AttachmentKind, UserType};
use serde_json::{Value, json};

use super::super::USER_SCHEMA;
use super::{Node, create_directory, id, sorted, user_id, user_row};

fn set(path: &str, value: Value) -> Value {
    json!({"op": "replace", "path": path, "value": value})
}

#[tokio::test]
async fn a_refused_attribute_changes_nothing_but_never_blocks_a_deactivation() {
    let node = Node::new().await;
    node.hire("bob").await;
    let refused = [
        (set("userName", json!("BOB")), 409, "uniqueness"),
        (set("externalId", json!("x-bob")), 409, "uniqueness"),
        (set("emails", json!([{"value": "Bob@acme.example"}])), 409, "uniqueness"),
        (set("emails", json!([{"value": "no address"}])), 400, "invalidValue"),
        (set("displayName", json!("bell\u{7}")), 400, "invalidValue"),
        (set("name", json!(7)), 400, "invalidValue"),
        (set("userName", json!("")), 400, "invalidValue"),
        (set("emails[type co \"w\"].value", json!("a@b")), 400, "invalidPath"),
        (set("id", json!("other")), 400, "mutability"),
        (json!({"op": "remove", "path": "userName"}), 400, "mutability"),
        (json!({"op": "remove"}), 400, "noTarget"),
        (json!({"op": "move", "path": "name"}), 400, "invalidSyntax"),
    ];
    for (number, (operation, status, scim_type)) in refused.into_iter().enumerate() {
        let user = node.hire(&format!("user{number}")).await;
        let (path, before) = (format!("Users/{user}"), node.revision());
        let valid = set("name.givenName", json!("Eve"));
        node.patch(&path, json!([valid, operation])).await.error(status, scim_type);
        assert_eq!(node.revision(), before, "{operation}");

        let operations = json!([valid, operation, set("active", json!(false))]);
        node.patch(&path, operations).await.expect(200);
        assert!(node.skipped().await[0].contains(&user), "{operation}");
        let stored = node.stored(&user).unwrap();
        assert!(!stored.active && stored.more().profile.first.is_none(), "{operation}");
    }
    let eve = node.hire("eve").await;
    node.send(&format!("PUT Users/{eve}"), json!({"active": false})).await.expect(200);
    assert!(!node.stored(&eve).unwrap().active);
}

#[tokio::test]
async fn only_an_explicit_true_reactivates_and_it_never_lifts_a_local_suspension() {
    let node = Node::new().await;
    let eve = node.create("Users", json!({"userName": "eve", "active": false})).await;
    let path = format!("Users/{eve}");
    let put = node.send(&format!("PUT {path}"), json!({"userName": "eve2"})).await.expect(200);
    assert_eq!(put.json["active"], false);
    let removed = node.patch(&path, json!([{"op": "remove", "path": "active"}])).await.expect(200);
    assert!(removed.json["active"].is_null() && !node.stored(&eve).unwrap().active);

    node.fixture.commit(Command::Suspend { target: user_id(&eve) }).await;
    let resumed = node.patch(&path, json!([set("active", json!("True"))])).await.expect(200);
    assert!(resumed.json["active"] == true && !node.stored(&eve).unwrap().active);
}

#[tokio::test]
async fn attribute_names_can_have_any_case_and_the_schema_as_a_prefix() {
    let node = Node::new().await;
    let eve = node.create("Users", json!({"USERNAME": "eve", "Name": {"GIVENNAME": "Eve"}})).await;
    let value = json!({
        format!("{USER_SCHEMA}:name.familyName"): "Hart",
        USER_SCHEMA: {"displayname": "E. Hart"},
        "EMAILS": [
            {"value": "eve@home.example", "type": "home", "primary": true},
            {"Value": "eve@acme.example", "Type": "Work", "primary": false},
        ],
    });
    let body = json!({"operations": [{"OP": "REPLACE", "VALUE": value}]});
    let user = node.send(&format!("PATCH Users/{eve}"), body).await.expect(200).json;
    assert_eq!(user["name"], json!({"givenName": "Eve", "familyName": "Hart"}));
    assert_eq!(user["displayName"], "E. Hart");
    assert_eq!(
        user["emails"],
        json!([{"value": "eve@acme.example", "type": "work", "primary": false}])
    );

    let put = node.send(&format!("PUT Users/{eve}"), json!({"userName": "eve"})).await.expect(200);
    let names: Vec<&String> = put.json.as_object().unwrap().keys().collect();
    assert_eq!(sorted(&names), ["active", "id", "meta", "schemas", "userName"]);
}

#[tokio::test]
async fn the_last_owner_stays_and_raises_an_alarm_until_they_lose_access() {
    let node = Node::new().await;
    node.link("ann").await;
    let alarm = |count: u8| format!("bailiwick_alarm{{kind=\"last_owner\"}} {count}");
    assert!(node.has_metric(&alarm(0)).await);
    node.patch("Users/ann", json!([set("active", json!(false))])).await.error(400, "mutability");
    node.call("DELETE Users/ann").await.error(400, "mutability");
    let email = set("emails", json!([{"value": "thief@acme.example"}]));
    node.patch("Users/ann", json!([email])).await.error(400, "mutability");
    assert!(node.stored("ann").unwrap().active && node.has_metric(&alarm(1)).await);

    let rows = vec![user_row("bea", UserType::Owner)];
    node.fixture.commit(Command::PutUsers { org: id("acme"), mode: PutMode::Create, rows }).await;
    node.fixture.commit(Command::Suspend { target: user_id("ann") }).await;
    assert!(node.has_metric(&alarm(0)).await);
}

#[tokio::test]
async fn a_directory_neither_sees_nor_adopts_what_is_not_linked_to_it() {
    let node = Node::new().await;
    let eve = node.hire("eve").await;
    let north = node.create("Groups", json!({"displayName": "North"})).await;
    let rename = json!([set("displayName", json!("Managers"))]);
    node.patch(&format!("Groups/{north}"), rename).await.expect(204);
    let other = create_directory(&node.fixture, "other").await;
    let send =
        async |line: &str, body: Value| node.send_as(Some(&other), line, body.to_string()).await;
    let body =
        json!({"userName": "a", "displayName": "a", "Operations": [set("active", json!(false))]});
    for path in [format!("Users/{eve}"), "Users/ann".to_owned(), format!("Groups/{north}")] {
        for method in ["GET", "PUT", "PATCH", "DELETE"] {
            send(&format!("{method} {path}"), body.clone()).await.error(404, "");
        }
    }
    for filter in ["externalId+eq+x-eve", "emails+eq+eve@acme.example", "id+eq+ann"] {
        assert!(send(&format!("GET Users?filter={filter}"), Value::Null).await.ids().is_empty());
    }
    assert!(send("POST .search", json!({})).await.ids().is_empty());

    let user = json!({"userName": "eve", "emails": [{"value": "eve@acme.example"}]});
    for (line, body) in [("POST Users", user), ("POST Groups", json!({"displayName": "managers"}))]
    {
        let detail = send(line, body).await.error(409, "uniqueness");
        assert!(detail.contains("bailiwick directory link"), "{detail}");
        assert!(!detail.contains(&eve) && !detail.contains(&north), "{detail}");
    }
    let group = json!({"displayName": "South", "members": [{"value": eve}]});
    assert_eq!(send("POST Groups", group).await.expect(201).json["members"], json!([]));
}

#[tokio::test]
async fn concurrent_edits_of_one_user_are_all_applied() {
    let node = Node::new().await;
    let path = format!("Users/{}", node.hire("eve").await);
    let parts = ["givenName", "middleName", "familyName"];
    let edit = |part: &str| json!([set(&format!("name.{part}"), json!("X"))]);
    for answer in futures::future::join_all(parts.map(|part| node.patch(&path, edit(part)))).await {
        answer.expect(200);
    }
    let name = json!({"givenName": "X", "middleName": "X", "familyName": "X"});
    assert_eq!(node.get(&path).await["name"], name);
}

#[tokio::test]
async fn a_lost_reply_of_the_leader_creates_one_user() {
    let node = Node::new().await;
    node.fixture.cluster.lose_next_reply();
    let eve = node.hire("eve").await;
    assert_eq!(node.call("GET Users").await.ids(), [eve]);
}

#[tokio::test]
async fn a_leavers_address_passes_to_a_new_user_and_a_shared_one_stays_with_its_holder() {
    let node = Node::new().await;
    let with_address =
        |name: &str| json!({"userName": name, "emails": [{"value": "lee@acme.example"}]});
    let address = |user: &str| node.stored(user).unwrap().more().email.clone();
    let leaver = node.create("Users", with_address("lee1")).await;
    let sharer = node.create("Users", with_address("lee2")).await;
    assert!(address(&leaver).is_some() && address(&sharer).is_none());
    assert!(node.skipped().await[0].contains(&sharer));

    node.patch(&format!("Users/{leaver}"), json!([set("active", json!(false))])).await.expect(200);
    node.send(&format!("PUT Users/{sharer}"), with_address("lee2")).await.expect(200);
    assert!(address(&sharer).is_none(), "the leaver's tokens must not gain a colleague's rights");
    let joiner = node.create("Users", with_address("lee3")).await;
    assert!(joiner != leaver && address(&joiner).is_some() && address(&leaver).is_none());
    assert!(!node.stored(&leaver).unwrap().active);

    let rows = vec![UserRow { name: None, ..user_row(&joiner, UserType::Admin) }];
    node.fixture.commit(Command::PutUsers { org: id("acme"), mode: PutMode::Edit, rows }).await;
    node.patch(&format!("Users/{joiner}"), json!([set("active", json!(false))])).await.expect(200);
    let last = node.create("Users", with_address("lee4")).await;
    assert!(address(&joiner).is_some() && address(&last).is_none());
}

#[tokio::test]
async fn a_long_name_is_truncated_and_a_search_by_manager_finds_nobody() {
    let node = Node::new().await;
    let eve =
        node.create("Users", json!({"userName": "eve", "displayName": "é".repeat(256)})).await;
    assert_eq!(node.stored(&eve).unwrap().name.as_str(), "é".repeat(100));
    let found = node.search("Users", &format!(r#"id eq "{eve}" and manager eq "u-1""#)).await;
    assert_eq!(found.expect(200).ids(), Vec::<String>::new());
}

#[tokio::test]
async fn a_rehire_is_told_of_the_inactive_user_and_each_remedy_works() {
    for remedy in ["reactivate", "delete", "unlink"] {
        let node = Node::new().await;
        let eve = node.hire("eve").await;
        let path = format!("Users/{eve}");
        let emails = json!([{"value": "eve@acme.example"}]);
        let rehire =
            json!({"userName": "hart", "externalId": "x-eve", "emails": emails, "active": true});

        let detail = node.send("POST Users", rehire.clone()).await.error(409, "uniqueness");
        assert!(detail.starts_with(&format!("user `{eve}`")), "{detail}");

        node.patch(&path, json!([set("active", json!(false))])).await.expect(200);
        for user in [rehire.clone(), json!({"userName": "EVE"})] {
            let detail = node.send("POST Users", user).await.error(409, "uniqueness");
            assert!(detail.starts_with(&format!("the inactive user `{eve}`")), "{detail}");
            assert!(detail.contains(&format!("unlink staff --user {eve}")), "{detail}");
        }

        match remedy {
            "reactivate" => {
                node.send(&format!("PUT {path}"), rehire).await.expect(200);
                assert!(node.stored(&eve).unwrap().active);
                continue;
            }
            "delete" => drop(node.call(&format!("DELETE {path}")).await.expect(204)),
            _unlink => {
                let unlink =
                    AttachmentEdit::Clear { target: user_id(&eve), kind: AttachmentKind::Link };
                node.fixture.commit(unlink.into_command(id("acme"))).await;
                node.fixture.commit(Command::Remove { target: user_id(&eve), force: false }).await;

                let detail = node.send("POST Users", rehire.clone()).await.error(409, "uniqueness");
                assert!(detail.contains("bailiwick user readmit"), "{detail}");
                let readmit = bailiwick_policy::mutation::Mutation::ReadmitUser {
                    org: id("acme"),
                    identifier: eve.as_str().into(),
                };
                node.fixture.commit(readmit.into_command()).await;
            }
        }
        assert_ne!(node.create("Users", rehire).await, eve);
    }
}

#[tokio::test]
async fn direction_marks_are_stripped_from_a_mobile_number() {
    let node = Node::new().await;
    let number = json!({"type": "mobile", "value": "\u{202a}+44 7700 900123\u{202c}"});
    let user = node.create("Users", json!({"userName": "eve", "phoneNumbers": [number]})).await;
    assert_eq!(
        node.get(&format!("Users/{user}")).await["phoneNumbers"][0]["value"],
        "+44 7700 900123"
    );
}
