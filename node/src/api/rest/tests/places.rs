//! Organisations, zones, concepts, stores and tills.

use serde_json::{Value, json};

use super::Node;

#[track_caller]
fn assert_has(object: &Value, fields: &Value) {
    for (name, value) in fields.as_object().unwrap() {
        assert_eq!(&object[name], value, "{name} of {object}");
    }
}

async fn with_stores(codes: &[&str]) -> Node {
    let node = Node::new().await;
    for code in codes {
        node.send("POST stores", json!({"code": code, "name": code})).await.expect(201);
    }
    node
}

#[tokio::test]
async fn every_kind_returns_what_was_written_and_accepts_it_back() {
    let node = Node::new().await;
    let store = json!({
        "code": "s1", "name": "One", "zone": "North", "concept": "Outlet", "active": false,
        "group": "POS", "trial": "Instore", "external_ids": ["b", "a"], "latitude": "-1.5",
        "longitude": "170", "time_zone": "Europe/Oslo", "language": "nb", "currency": "NOK",
    });
    let mut paths = Vec::new();
    for (kind, body) in [
        ("zones", json!({"code": "Europe", "name": "Europe"})),
        ("zones", json!({"code": "North", "name": "North", "parent": "Europe", "active": false})),
        ("concepts", json!({"code": "Outlet", "name": "Outlet", "parent": null})),
        ("stores", store),
        ("tills", json!({"store": "s1", "code": "T1", "name": "Front", "active": false})),
    ] {
        let created = node.send(&format!("POST {kind}"), body.clone()).await.expect(201);
        assert_has(&created.json, &body);
        let path = format!("/v1/orgs/acme/{kind}/{}", created.json["id"].as_str().unwrap());
        assert_eq!(created.header("location"), path);
        let read = node.call(&format!("GET {path}")).await.expect(200);
        assert_eq!((&read.json, read.header("etag")), (&created.json, created.header("etag")));
        for (method, body) in [("PUT", read.json.clone()), ("PUT", body), ("PATCH", json!({}))] {
            assert_eq!(node.send(&format!("{method} {path}"), body).await.json, read.json);
        }
        let listed = node.call(&format!("GET {kind}")).await.json;
        assert!(listed["items"].as_array().unwrap().contains(&read.json), "{listed}");
        for (action, active) in [("suspend", false), ("resume", true)] {
            assert_eq!(node.call(&format!("POST {path}/{action}")).await.json["active"], active);
        }
        paths.push(path);
    }
    node.call("DELETE zones/North").await.problem(409, "zone_in_use");
    for path in paths.iter().rev() {
        node.call(&format!("DELETE {path}")).await.expect(204);
        node.call(&format!("GET {path}")).await.problem(404, "not_found");
        node.call(&format!("DELETE {path}")).await.problem(404, "not_found");
    }
}

#[tokio::test]
async fn a_body_is_applied_atomically() {
    let node = with_stores(&["s1"]).await;
    let body = json!({"code": "s2", "name": "Two", "group": "nothing"});
    node.send("POST stores", body).await.problem(422, "group_unknown");
    let body = json!({"name": "Renamed", "group": "nothing"});
    node.send("PATCH stores/s1", body).await.problem(422, "group_unknown");
    assert_eq!(node.call("GET stores?search=Two").await.ids(), [""; 0]);
    assert_eq!(node.call("GET stores/s1").await.json["name"], "s1");
    node.send("POST stores", json!({"code": "s1", "name": "x"})).await.problem(409, "store_exists");
}

#[tokio::test]
async fn put_clears_omitted_details_but_not_access_and_patch_clears_with_null() {
    let node = with_stores(&["s1"]).await;
    let full = json!({
        "group": "POS", "trial": "Instore", "active": false, "currency": "NOK",
        "external_ids": ["a"],
    });
    node.send("PATCH stores/s1", full.clone()).await.expect(200);
    let put = node.send("PUT stores/s1", json!({"name": "One"})).await.json;
    assert_has(&put, &json!({"currency": null, "external_ids": []}));
    assert_has(&put, &json!({"group": "POS", "trial": "Instore", "active": false}));

    node.send("PATCH stores/s1", full).await.expect(200);
    let nulls = json!({"group": null, "trial": null, "external_ids": null});
    let patched = node.send("PATCH stores/s1", nulls).await.json;
    assert_has(&patched, &json!({"group": null, "trial": null, "external_ids": []}));
    assert_has(&patched, &json!({"name": "One", "currency": "NOK", "active": false}));

    node.send("PATCH stores/s1", json!({"name": null})).await.invalid("name");
    node.send("PATCH stores/s1", json!({"nam": null})).await.invalid("nam");
    node.send("PUT stores/s1", json!({"code": "s2", "name": "Two"})).await.invalid("code");
}

#[tokio::test]
async fn lists_are_paged_and_filtered() {
    let node = with_stores(&["s1", "s2", "s3", "s4", "s5"]).await;
    let (mut pages, mut line) = (Vec::new(), "GET stores?limit=2".to_owned());
    loop {
        let page = node.call(&line).await;
        pages.push(page.ids().join(" "));
        let Some(cursor) = page.json["next_cursor"].as_str() else { break };
        line = format!("GET stores?limit=2&cursor={cursor}");
    }
    assert_eq!(pages, ["s1 s2", "s3 s4", "s5"]);

    let allocation = json!({"stores": ["s1", "s2"], "group": "POS"});
    assert_eq!(node.send("POST bulk/allocate-stores", allocation).await.json["changed"], true);
    node.send("POST bulk/suspend-stores", json!({"stores": ["s2", "s3"]})).await.expect(200);
    let unknown = node.send("POST bulk/resume-stores", json!({"stores": ["s2", "s8", "s9"]})).await;
    assert_eq!(unknown.problem(422, "store_unknown").json["examples"], json!(["s8", "s9"]));
    for (query, expected) in [
        ("group=POS", "s1 s2"),
        ("group=Admin", "s3 s4 s5"),
        ("group=Admin&explicit=true", ""),
        ("inheriting=true&active=true", "s4 s5"),
        ("active=false", "s2 s3"),
        ("search=S4", "s4"),
    ] {
        assert_eq!(node.call(&format!("GET stores?{query}")).await.ids().join(" "), expected);
    }
}

#[tokio::test]
async fn allocations_and_the_default_are_sub_resources() {
    let node = with_stores(&["s1"]).await;
    for path in ["stores/s1/access-group", "default-access-group"] {
        let body = json!({"group": "POS", "observe": false});
        assert_eq!(node.send(&format!("PUT {path}"), body.clone()).await.json, body);
        assert_eq!(node.call(&format!("GET {path}")).await.json, body);
        let cleared = node.call(&format!("DELETE {path}")).await.expect(204);
        let warns = cleared.header("x-bailiwick-warnings").contains("denied all access");
        assert_eq!(warns, path == "default-access-group");
        let none = json!({"group": null, "observe": false});
        assert_eq!(node.call(&format!("GET {path}")).await.json, none);
    }
    node.send("PUT stores/s9/access-group", json!({"group": "POS"})).await.expect(404);
}

#[tokio::test]
async fn ag_33_a_trial_leaves_the_allocation_alone() {
    let node = with_stores(&["s1"]).await;
    for path in ["stores/s1/access-group", "default-access-group"] {
        let put = async |body: Value| node.send(&format!("PUT {path}"), body).await;
        let enforced = json!({"group": "POS", "observe": false});
        let on_trial = json!({"group": "POS", "observe": false, "trial": "Instore"});
        put(enforced.clone()).await.expect(200);

        assert_eq!(put(json!({"group": "Instore", "observe": true})).await.json, on_trial);
        assert_eq!(put(enforced.clone()).await.json, on_trial);
        assert_eq!(put(json!({"group": "POS", "trial": null})).await.json, enforced);
        assert_eq!(put(on_trial.clone()).await.json, on_trial);
        put(json!({"group": "Admin", "observe": true, "trial": "POS"})).await.invalid("trial");
    }

    let patched = node.send("PATCH stores/s1", json!({"group": "Admin", "observe": true})).await;
    assert_has(&patched.json, &json!({"group": "POS", "observe": false, "trial": "Admin"}));
    let patched = node.send("PATCH /v1/orgs/acme", json!({"default_trial": "Admin"})).await;
    assert_has(&patched.json, &json!({"default_group": "POS", "default_trial": "Admin"}));
    let groupless = json!({"default_group": null, "default_trial": "Instore"});
    node.send("PATCH /v1/orgs/acme", groupless).await.invalid("default_trial");
}

#[tokio::test]
async fn ag_33_a_trial_is_enforced_or_dropped_at_some_stores_or_everywhere() {
    let node = with_stores(&["s1", "s2", "s3", "s4", "s5"]).await;
    let start = json!({"stores": ["s1", "s2", "s3", "s4"], "group": "POS", "observe": true});
    node.send("POST bulk/allocate-stores", start).await.expect(200);
    assert_eq!(node.call("GET reports/overview").await.json["trials"][0]["stores"], 4);
    node.send("POST bulk/enforce-trial", json!({"group": "POS"})).await.invalid("stores");

    let ids = async |query: &str| node.call(&format!("GET stores?{query}")).await.ids().join(" ");
    for (action, body, enforced, on_trial) in [
        ("enforce-trial", json!({"group": "POS", "stores": ["s1", "s5"]}), "s1", "s2 s3 s4"),
        (
            "enforce-trial-at-matching-stores",
            json!({"group": "POS", "where": "s2"}),
            "s1 s2",
            "s3 s4",
        ),
        ("drop-trial-at-matching-stores", json!({"group": "POS", "where": "s3"}), "s1 s2", "s4"),
        ("drop-trial", json!({"group": "POS", "stores": null}), "s1 s2", ""),
    ] {
        node.send(&format!("POST bulk/{action}"), body).await.expect(200);
        assert_eq!([ids("group=POS").await, ids("where=trial:POS").await], [enforced, on_trial]);
    }
}

#[tokio::test]
async fn break_glass_needs_a_reason_and_survives_a_rename() {
    let node = with_stores(&["s1"]).await;
    let body = json!({"stores": ["s1"], "group": "POS", "duration_s": 3600});
    node.send("POST break-glass", body.clone()).await.problem(422, "reason_required");
    node.send("POST break-glass?reason=Outage", body).await.expect(200);
    node.send("PATCH stores/s1", json!({"name": "Renamed"})).await.expect(200);
    node.send("PATCH stores/s1", json!({"trial": "Instore"})).await.expect(200);
    for trial in [json!("Admin"), json!(null)] {
        let body = json!({"group": "POS", "observe": false, "trial": trial});
        node.send("PUT stores/s1/access-group", body).await.expect(200);
    }
    assert_eq!(node.call("GET break-glass").await.ids(), ["s1"]);
    let running = node.call("GET break-glass/s1").await.json;
    assert_has(&running, &json!({"group": "POS", "before": null}));
    node.call("DELETE stores/s1/access-group").await.expect(204);
    node.call("GET break-glass/s1").await.expect(404);
}

#[tokio::test]
async fn a_till_moves_and_its_store_is_deleted_only_by_force() {
    let node = with_stores(&["s1", "s2"]).await;
    node.send("POST tills", json!({"store": "s1", "code": "T1"})).await.expect(201);
    node.send("PATCH tills/s1/T1", json!({"store": "s2"})).await.invalid("store");
    assert_eq!(node.send("POST tills/s1/T1/move", json!({"to": "s2"})).await.json["id"], "s2/T1");
    assert_eq!(node.call("GET tills?store=s1").await.ids(), [""; 0]);
    node.call("DELETE stores/s2").await.problem(409, "store_in_use");
    node.call("DELETE stores/s2?force=true").await.expect(204);
    assert_eq!(node.call("GET tills").await.ids(), [""; 0]);
}

#[tokio::test]
async fn operators_create_and_suspend_organisations() {
    let node = Node::new().await;
    let body = json!({"org": "beta", "name": "Beta", "owner": "bo", "owner_name": "Bo"});
    node.send("POST /v1/orgs", body.clone()).await.problem(403, "forbidden");
    let created = node.request("POST /v1/orgs").operator().json(body).send().await.expect(201);
    assert_eq!(created.header("location"), "/v1/orgs/beta");
    let all = node.request("GET /v1/orgs").operator().send().await;
    assert_eq!(all.ids(), ["acme", "beta", "rival"]);
    assert_eq!(node.call("GET /v1/orgs").await.ids(), ["acme"]);

    let edit = json!({"name": "Acme Ltd", "default_group": "POS"});
    assert_has(&node.send("PATCH /v1/orgs/acme", edit.clone()).await.json, &edit);
    let suspended = node.request("POST /v1/orgs/beta/suspend").operator().send().await;
    assert_eq!(suspended.json["active"], false);
}

#[tokio::test]
async fn regional_settings_are_normalised_or_named_in_a_warning() {
    let node = with_stores(&["s1"]).await;
    let body = json!({"time_zone": "europe/oslo", "currency": "kr"});
    let answer = node.send("PATCH stores/s1", body).await.expect(200);
    assert_has(&answer.json, &json!({"time_zone": "Europe/Oslo", "currency": "kr"}));
    assert!(answer.header("x-bailiwick-warnings").contains("ISO 4217"));
}

#[tokio::test]
async fn a_time_zone_without_summer_time_is_refused_unless_an_import_says_what_it_means() {
    let node = with_stores(&["s1"]).await;
    let answer = node.send("PATCH stores/s1", json!({"time_zone": "EST"})).await;
    assert_has(&answer.json, &json!({"code": "time_zone_invalid"}));

    let import = async |query: &str| {
        let request = node.request(&format!("POST imports/csv/stores{query}"));
        request.body("code,name,time_zone\ns1,One,EST\n").send().await
    };
    assert!(import("").await.expect(422).text.contains("time_zone_alias="));
    import("?time_zone_alias=EST%3DAmerica%2FNew_York").await.expect(200);
}
