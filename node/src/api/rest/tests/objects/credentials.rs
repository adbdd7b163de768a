//! Credentials, keys and invitations.

use bailiwick_policy::object::Secret;
use bailiwick_rpc::certs::Authority;
use serde_json::{Value, json};

use super::{Node, assert_has};
use crate::service::testing::{CA, Fixture};

impl Node {
    /// Whether a response's `secret` authenticates. No key can list users unless it is a user's.
    async fn accepts(&self, created: &Value) -> bool {
        let key = created["secret"].as_str().unwrap();
        self.request("GET users").key(Some(key)).send().await.status != 401
    }
}

#[tokio::test]
async fn a_secret_is_shown_once_and_absent_from_a_replay() {
    let node = Node::new().await;
    for (path, body) in [
        ("credentials", json!({"kind": "user", "user": "ann"})),
        ("credentials", json!({"kind": "enforcement-point", "allow_search": true})),
        ("applications", json!({"id": "erp", "name": "ERP"})),
        ("applications/erp/rotate-key", json!({})),
        ("users/ann/invitations", json!({})),
    ] {
        let preview = node.send(&format!("POST {path}?dry_run=true"), body.clone()).await;
        assert!(!preview.expect(200).text.contains("bw_"), "{path}");
        let key = format!("{path} {body}");
        let request = || node.request(&format!("POST {path}")).header("Idempotency-Key", &key);
        let first = request().json(body.clone()).send().await.expect(201);
        assert!(node.accepts(&first.json).await, "{path}");

        let replay = request().json(body.clone()).send().await.expect(201);
        let mut expected = first.json.clone();
        expected.as_object_mut().unwrap().remove("secret");
        assert_eq!(
            (&replay.json, replay.header("location")),
            (&expected, first.header("location"))
        );
        assert_has(&expected, &node.read(first.header("location")).await);
    }
}

#[tokio::test]
async fn an_enforcement_point_has_a_lifetime_and_a_search_right_until_it_is_revoked() {
    let node = Node::new().await;
    let body = json!({
        "id": "gate", "label": "Gateway", "kind": "enforcement-point", "allow_search": true,
        "until": "2030-01-01T00:00:00Z",
    });
    let created = node.create("credentials", body.clone()).await;
    assert_has(&created, &body);
    assert_eq!(created["follower"], false);
    assert_eq!(node.call("GET credentials?kind=enforcement-point").await.ids(), ["gate"]);
    for allow_search in [false, false, true] {
        let patch = json!({"allow_search": allow_search});
        assert_has(&node.send("PATCH credentials/gate", patch.clone()).await.json, &patch);
    }
    node.send("PATCH credentials/gate", json!({"revoked": true})).await.invalid("revoked");
    let of_user = node.send("PATCH credentials/ann-key", json!({"allow_search": true})).await;
    of_user.problem(422, "wrong_kind");

    let elsewhere = node.request("POST /v1/orgs/rival/credentials/gate/revoke").operator();
    elsewhere.send().await.problem(404, "not_found");
    assert_eq!(node.call("POST credentials/gate/revoke").await.json["revoked"], true);
    assert!(!node.accepts(&created).await);
    assert_eq!(node.call("GET credentials?revoked=true").await.ids(), ["gate"]);
}

#[tokio::test]
async fn only_a_certificate_of_the_clusters_ca_is_registered() {
    let node = Node::new().await;
    let with = |field: &str, value: &str| json!({"kind": "enforcement-point", field: value});
    let foreign = Authority::create("c1").unwrap().issue_operator("gate").unwrap();
    for pem in [foreign.certificate_pem.as_str(), foreign.key_pem.as_str(), ""] {
        node.send("POST credentials", with("certificate", pem)).await.invalid("certificate");
    }
    let issued = CA.issue_operator("gate").unwrap();
    let created = node.create("credentials", with("certificate", &issued.certificate_pem)).await;
    assert!(created["uses_certificate"] == true && created["until"].is_string(), "{created}");
    assert!(created.get("secret").is_none());
    let view = bailiwick_pdp::StateSource::view(&*node.fixture.cluster);
    let stored = view.state.credential_with(&Secret::CertificateFingerprint(issued.fingerprint));
    assert_eq!(created["id"], stored.unwrap().id.as_str());

    let named = with("certificate_name", "dns:Gate.example");
    node.send("POST credentials", named.clone()).await.problem(403, "forbidden");
    let bound = node.request("POST credentials").operator().json(named.clone()).send().await;
    assert_eq!(bound.expect(201).json["label"], "DNS:gate.example");

    let upgrading = Node::on(Fixture::at_version_1().await).await;
    upgrading.send("POST credentials", named).await.invalid("certificate_name");
}

#[tokio::test]
async fn contradictory_fields_are_refused() {
    let node = Node::new().await;
    let (kind, until) = ("enforcement-point", "2030-01-01T00:00:00Z");
    for (body, field) in [
        (json!({"kind": "operator"}), "kind"),
        (json!({"kind": "user"}), "user"),
        (json!({"kind": kind, "user": "ann"}), "user"),
        (json!({"kind": kind, "until": until, "duration_s": 1}), "duration_s"),
        (json!({"kind": kind, "certificate_name": "DNS:*.example"}), "certificate_name"),
        (json!({"kind": kind, "certificate_name": "DNS:a", "certificate": ""}), "certificate_name"),
    ] {
        node.send("POST credentials", body).await.invalid(field);
    }
    let endless = json!({"kind": kind, "duration_s": u64::MAX});
    node.send("POST credentials", endless).await.problem(422, "lifetime_invalid");
}

#[tokio::test]
async fn app_19_a_rotation_inherits_the_lifetime_and_can_overlap() {
    let node = Node::new().await;
    let rotate = "applications/erp/rotate-key";
    let body = json!({"id": "erp", "name": "ERP"});
    let first = node.create("applications?key_id=k1&key_duration_s=172800", body).await;
    assert_eq!(first["key_id"], "k1");
    let second = node.create(rotate, json!({"id": "k2", "overlap_s": 60})).await;
    assert!(second["until"].as_str().unwrap().starts_with("2026-05-30T"), "{second}");
    assert!(node.accepts(&first).await && node.accepts(&second).await);
    let third = node.create(rotate, json!({"id": "k3", "no_expiry": true})).await;
    assert!(third["until"].is_null() && !node.accepts(&second).await, "{third}");

    let page = node.call("GET applications/erp/keys?limit=2").await;
    assert_eq!(page.ids(), ["k1", "k2"]);
    let cursor = page.json["next_cursor"].as_str().unwrap();
    let last = node.call(&format!("GET applications/erp/keys?limit=2&cursor={cursor}")).await;
    assert!(last.ids() == ["k3"] && last.json["next_cursor"].is_null(), "{last:?}");

    let keyless = node.create("applications?without_key=true", json!({"name": "CRM"})).await;
    assert!(keyless.get("secret").is_none() && keyless.get("key_id").is_none(), "{keyless}");
}

#[tokio::test]
async fn um_23_an_invitation_is_redeemed_once() {
    let node = Node::new().await;
    node.create("users", json!({"id": "bob", "name": "Bob", "places": ["org"]})).await;
    let invitation = node.create("users/bob/invitations", json!({"duration_s": 3_600})).await;
    let redeem = || {
        let request = node.request("POST redeem-invitation").key(invitation["secret"].as_str());
        request.json(json!({"id": "bob-laptop", "duration_s": 86_400})).send()
    };
    let credential = redeem().await.expect(201).json;
    assert_has(&credential, &json!({"kind": "user", "user": "bob", "label": "Bob"}));
    assert!(credential["until"].as_str().unwrap().starts_with("2026-05-29T"), "{credential}");
    let own = node.request("GET users").key(credential["secret"].as_str()).send().await;
    assert_eq!(own.ids(), ["bob"]);
    redeem().await.expect(401);
    node.send("POST redeem-invitation", json!({})).await.problem(403, "forbidden");
    assert_eq!(node.call("GET users/bob/credentials").await.ids().len(), 2);
}
