//! What all changes share: preconditions, previews, proposals, retries and outcomes.

use bailiwick_policy::command::{Command, EndpointRow, Field, PutMode, StoreRow, UserRow};
use bailiwick_policy::object::{CredentialKind, UserType};
use bailiwick_policy::place::Place;
use serde_json::json;

use super::Node;
use crate::service::testing::Fixture;

async fn with_store(node: Node) -> Node {
    node.send("POST stores", json!({"code": "s1", "name": "One"})).await.expect(201);
    node
}

fn set_currency(currency: &str) -> Command {
    let row =
        StoreRow { currency: Field::To(currency.into()), ..StoreRow::new("s1".parse().unwrap()) };
    Command::PutStores { org: "acme".parse().unwrap(), mode: PutMode::Edit, rows: vec![row] }
}

#[tokio::test]
async fn etags_guard_reads_and_writes() {
    let node = with_store(Node::new().await).await;
    let first = node.call("GET stores/s1").await;
    let read = |etag: &str| node.request("GET stores/s1").header("if-none-match", etag);
    assert_eq!(read(first.header("etag")).send().await.expect(304).text, "");

    let rename = |etag: &str, name: &str| {
        node.request("PATCH stores/s1").header("if-match", etag).json(json!({"name": name}))
    };
    let second = rename(first.header("etag"), "Two").send().await.expect(200);
    assert_eq!(read(first.header("etag")).send().await.header("etag"), second.header("etag"));
    rename(first.header("etag"), "Three").send().await.problem(412, "precondition_failed");
    let delete = node.request("DELETE stores/s1").header("if-match", first.header("etag"));
    delete.send().await.expect(412);
    let bulk = node.request("POST bulk/suspend-stores").header("if-match", second.header("etag"));
    bulk.json(json!({"stores": ["s1"]})).send().await.expect(412);
    assert_eq!(node.call("GET stores/s1").await.json, second.json);

    let two_lines = rename(first.header("etag"), "Four").header("if-match", second.header("etag"));
    two_lines.send().await.expect(200);
}

#[tokio::test]
async fn a_put_creates_an_object_only_with_if_none_match() {
    let node = Node::new().await;
    let body = json!({"name": "One"});
    node.send("PUT stores/s1", body.clone()).await.problem(404, "not_found");
    let create = || node.request("PUT stores/s1").header("if-none-match", "*").json(body.clone());
    assert_eq!(create().send().await.expect(201).header("location"), "/v1/orgs/acme/stores/s1");
    create().send().await.problem(412, "precondition_failed");
}

#[tokio::test]
async fn a_patch_keeps_a_concurrent_change_and_if_match_detects_it() {
    let node = with_store(Node::new().await).await;
    node.fixture.cluster.commit_before_next_write(set_currency("EUR"));
    let patch = node.request("PATCH stores/s1").header("idempotency-key", "k");
    let merged = patch.json(json!({"name": "Two"})).send().await.expect(200);
    assert_eq!((&merged.json["name"], &merged.json["currency"]), (&json!("Two"), &json!("EUR")));

    node.fixture.cluster.commit_before_next_write(set_currency("GBP"));
    let patch = node.request("PATCH stores/s1").header("if-match", merged.header("etag"));
    patch.json(json!({"name": "Three"})).send().await.problem(412, "precondition_failed");
    let current = node.call("GET stores/s1").await;
    assert_eq!(current.json["name"], "Two");

    node.fixture.cluster.commit_before_next_write(set_currency("NOK"));
    let suspend = node.request("POST stores/s1/suspend").header("if-match", current.header("etag"));
    suspend.send().await.problem(412, "precondition_failed");
}

#[tokio::test]
async fn a_replay_gets_the_first_response() {
    let node = Node::new().await;
    let create = |name: &str| {
        let request = node.request("POST stores").header("idempotency-key", "create");
        request.json(json!({"code": "s1", "name": name}))
    };
    let first = create("One").send().await.expect(201);
    let patch = || {
        let request = node.request("PATCH stores/s1").header("idempotency-key", "patch");
        request.header("if-match", first.header("etag")).json(json!({"name": "Two"}))
    };
    let patched = patch().send().await.expect(200);
    let delete = || node.request("DELETE stores/s1").header("idempotency-key", "delete");
    let deleted = delete().send().await.expect(204);

    for (first, repeat) in [(&first, create("One")), (&patched, patch()), (&deleted, delete())] {
        let replay = repeat.send().await.expect(first.status);
        assert_eq!(replay.json, first.json);
        for name in ["location", "etag", "x-bailiwick-revision", "x-bailiwick-request-id"] {
            assert_eq!(replay.header(name), first.header(name), "{name}");
        }
        let marks = [first, &replay].map(|answer| answer.header("idempotent-replayed"));
        assert_eq!(marks, ["", "true"]);
    }
    create("Other").send().await.problem(422, "idempotency_key_reused");

    // A key belongs to its credential.
    let other = node.fixture.owner("other").await;
    create("One").key(Some(other.token.reveal())).send().await.problem(409, "id_retired");
}

#[tokio::test]
async fn an_unknown_outcome_can_be_queried() {
    let node = Node::new().await;
    for (outcome, status) in [("committed", json!(null)), ("rejected", json!(409))] {
        node.fixture.cluster.lose_next_reply();
        let lost = node.send("POST stores", json!({"code": "s1", "name": "One"})).await;
        let lost = lost.problem(504, "outcome_unknown");
        assert_eq!(lost.json["outcome_url"], lost.header("location"));
        let line = format!("GET {}", lost.header("location"));
        let known = node.call(&line).await.expect(200).json;
        assert_eq!((&known["outcome"], &known["rejection"]["status"]), (&json!(outcome), &status));
        assert_eq!(node.request(&line).operator().send().await.json["outcome"], "not_applied");
    }
}

#[tokio::test]
async fn a_dry_run_changes_nothing_and_its_digest_pins_the_impact() {
    let node = with_store(Node::new().await).await;
    // `Admin` permits this endpoint, and `POS` does not.
    let row = EndpointRow {
        resource: Field::To("Payroll".parse().unwrap()),
        ..EndpointRow::new("GET", "/payroll")
    };
    let org = "acme".parse().unwrap();
    node.fixture
        .commit(Command::PutEndpoints { org, mode: PutMode::Import, rows: vec![row] })
        .await;
    let body = json!({"name": "Two", "group": "POS"});
    let preview = node.send("PATCH stores/s1?dry_run=true", body.clone()).await.expect(200).json;
    assert_eq!((&preview["dry_run"], &preview["impact"]["stores"]), (&json!(true), &json!(1)));
    assert_eq!(preview["changes"][0]["after"]["name"], "Two");
    assert_eq!(node.call("GET stores/s1").await.json["name"], "One");
    let unknown = json!({"zone": "nowhere"});
    node.send("PATCH stores/s1?dry_run=true", unknown).await.problem(422, "zone_unknown");

    let line = format!("PATCH stores/s1?expect={}", preview["digest"].as_str().unwrap());
    node.send("POST tills", json!({"store": "s1", "code": "T1"})).await.expect(201);
    node.send(&line, body.clone()).await.problem(409, "conflict");
    node.call("DELETE tills/s1/T1").await.expect(204);
    assert_eq!(node.send(&line, body).await.expect(200).json["group"], "POS");
}

#[tokio::test]
async fn a_change_is_proposed_only_on_request() {
    let node = with_store(Node::new().await).await;
    let org = || "acme".parse().unwrap();
    let row = UserRow {
        name: Some("Bob".parse().unwrap()),
        user_type: Some(UserType::Owner),
        ..UserRow::new("bob".parse().unwrap())
    };
    node.fixture
        .commit(Command::PutUsers { org: org(), mode: PutMode::Create, rows: vec![row] })
        .await;
    let kind = CredentialKind::User { org: org(), user: "bob".parse().unwrap() };
    node.fixture.credential("bob-key", kind).await;
    let settings = Command::EditSettings {
        org: org(),
        contact: Field::Keep,
        least_privilege_registration: None,
        approval_required: Some(true),
    };
    node.fixture.commit(settings).await;

    let body = json!({"name": "Two", "group": "POS"});
    node.send("PATCH stores/s1", body.clone()).await.problem(409, "approval_required");
    let propose = || {
        let request = node.request("PATCH stores/s1?propose=true&reason=New+format");
        request.header("idempotency-key", "k").json(body.clone())
    };
    let proposed = propose().send().await.expect(202);
    let url = format!("/v1/orgs/acme/proposals/{}", proposed.json["proposal"].as_str().unwrap());
    assert_eq!(proposed.header("location"), url);
    assert_eq!(propose().send().await.expect(202).json, proposed.json);
    let unchanged = node.send("PATCH stores/s1?propose=true", json!({})).await.expect(200);
    assert_eq!((&unchanged.json["name"], unchanged.header("location")), (&json!("One"), ""));
    let view = node.fixture.pdp.reader().latest();
    let pending: Vec<String> =
        view.state.orgs["acme"].proposals.keys().map(ToString::to_string).collect();
    assert_eq!(json!(pending), json!([proposed.json["proposal"]]));
}

#[tokio::test]
async fn a_user_gets_only_what_they_may_see_and_do() {
    let node = with_store(Node::new().await).await;
    node.send("POST stores", json!({"code": "s2", "name": "Two"})).await.expect(201);
    let org = || "acme".parse().unwrap();
    let row = UserRow {
        name: Some("Cy".parse().unwrap()),
        user_type: Some(UserType::Admin),
        places: Field::To(vec![Place::Store("s1".parse().unwrap())]),
        ..UserRow::new("cy".parse().unwrap())
    };
    node.fixture
        .commit(Command::PutUsers { org: org(), mode: PutMode::Create, rows: vec![row] })
        .await;
    let kind = CredentialKind::User { org: org(), user: "cy".parse().unwrap() };
    let admin = node.fixture.credential("cy-key", kind).await;
    let request = |line: &str| node.request(line).key(Some(admin.token.reveal()));

    assert_eq!(request("GET stores").send().await.ids(), ["s1"]);
    request("GET stores/s2").send().await.problem(404, "not_found");
    request("DELETE stores/s2").send().await.problem(404, "not_found");
    // Even a request that would change nothing needs the permission.
    request("PATCH stores/s1").json(json!({})).send().await.problem(403, "forbidden");
}

#[tokio::test]
async fn until_the_raise_from_version_1_a_request_is_applied_whole_or_refused() {
    let node = with_store(Node::on(Fixture::at_version_1().await).await).await;
    node.send("PATCH stores/s1", json!({"group": "POS"})).await.expect(200);
    let both = json!({"name": "Two", "active": false});
    for line in ["PATCH stores/s1", "PATCH stores/s1?dry_run=true", "PATCH stores/s1?propose=true"]
    {
        node.send(line, both.clone()).await.problem(422, "wrong_kind");
    }
    let keyed = node.request("DELETE stores/s1").header("idempotency-key", "k");
    keyed.send().await.problem(422, "wrong_kind");
    assert_eq!(node.call("GET stores/s1").await.json["name"], "One");
}
