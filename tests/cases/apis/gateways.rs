//! Gateways in front of an API, with the configurations of `contrib/`; an identity provider that
//! changes its keys; and callers who attempt common attacks.

use std::collections::HashMap;

use bailiwick_pdp::http::envoy::{HttpRequest, Peer};
use bailiwick_policy::catalogue;
use bailiwick_policy::command::{
    Assign, Command, EndpointRow, Field, NewKey, PutMode, StoreRow, UserRow, Verb,
};
use bailiwick_policy::issuer::{Algorithm, Issuer, KeySource, TokenSubject};
use bailiwick_policy::object::{ApplicationType, CredentialKind, Platform, Secret};
use bailiwick_policy::permission::{ModuleGrant, Permission};
use bailiwick_policy::place::Place;
use bailiwick_rpc::api::{ApiError, At, CheckManyRequest};
use bailiwick_rpc::certs::Authority;
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::web::Web;
use bailiwick_tests::harness::{
    Answered, Asked, BOUND, Cluster, Gateway, Identity, Progress, check_of, code, seed, until,
};
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use serde_json::{Value, json};

use crate::support::{one_node, settings};

mod discovery;
mod failover;
mod flood;
mod protocols;
mod proxies;
mod publisher;

use proxies::{Proxy, logging_nodes};
use publisher::{Publisher, Says};

const ORG: &str = "acme";
const CUSTOMER: &str = "/v2/customers/42";

/// An issuer whose tokens identify tills by the claims `store` and `till`.
fn till_issuer(keys: KeySource) -> Issuer {
    Issuer {
        id: code("login"),
        issuer: "https://login.example/".into(),
        audiences: vec!["api".into()],
        keys,
        algorithms: vec![Algorithm::ES256],
        subject: TokenSubject::Till { store: "store".into(), till: "till".into() },
        leeway_s: 0,
    }
}

fn put_issuer(issuer: Issuer) -> Command {
    Command::PutIssuer { org: code(ORG), issuer }
}

/// Adds a [`till_issuer`].
fn issuer(keys: KeySource) -> Command {
    put_issuer(till_issuer(keys))
}

/// Sets the hosts from which keys may be fetched. `versions_ahead` must grow with each change.
fn allow_issuer_hosts(versions_ahead: u32, hosts: &[&str]) -> Command {
    let authored = catalogue::authored();
    Command::SetPlatform {
        platform: Box::new(Platform {
            version: authored.version + versions_ahead,
            issuer_hosts: hosts.iter().map(|host| (*host).into()).collect(),
            ..authored
        }),
    }
}

fn till(till: &str) -> Value {
    json!({"store": "s1", "till": till})
}

/// Replaces the header of a token, and its signature if one is given.
fn reheaded(bearer: &str, header: &Value, signature: Option<&str>) -> String {
    let token = bearer.strip_prefix("Bearer ").expect("a bearer token");
    let parts: Vec<&str> = token.split('.').collect();
    format!(
        "Bearer {}.{}.{}",
        BASE64_URL_SAFE_NO_PAD.encode(header.to_string()),
        parts[1],
        signature.unwrap_or(parts[2])
    )
}

/// HS256 with the public key as the secret.
fn confused(identity: &Identity) -> String {
    let part = |json: &Value| BASE64_URL_SAFE_NO_PAD.encode(json.to_string());
    let signed = format!(
        "{}.{}",
        part(&json!({"alg": "HS256", "kid": identity.key_id})),
        part(&identity.claims(60, &till("t1")))
    );
    let secret = identity.jwks()["keys"][0]["x"].as_str().expect("a number").to_owned();
    let signature = ring::hmac::sign(
        &ring::hmac::Key::new(ring::hmac::HMAC_SHA256, secret.as_bytes()),
        signed.as_bytes(),
    );
    format!("Bearer {signed}.{}", BASE64_URL_SAFE_NO_PAD.encode(signature))
}

#[tokio::test(flavor = "multi_thread")]
async fn nginx_admits_only_callers_that_the_org_knows() {
    let progress = Progress::begin();
    let cluster = Cluster::start(logging_nodes()).await;
    let operator = &cluster.node(1).caller;
    seed::retailer(operator, ORG, 2).await;
    let first = Identity::new("https://login.example/", "k1");
    let second = Identity::new("https://login.example/", "k2");
    changed(&cluster, &issuer(KeySource::Fixed(vec![first.public()]))).await;
    let (key, revision) = Gateway::credential(operator, ORG).await;
    cluster.reached(revision).await;
    let nginx = Proxy::nginx(
        &cluster,
        &key,
        &format!(
            "\"~^\\Qsecret+of/t1==\\E$\" \"till:s1/t1\";\n\"~^{}$\" \"till:s1/t1\";\n",
            "a1".repeat(32)
        ),
    );
    until("nginx to answer", BOUND, async || nginx.call("GET", "/", &[]).await).await;

    progress.phase("nginx keeps its connections to the nodes after a refusal");
    connections_are_kept(&cluster, &key).await;

    progress.phase("a token of the issuer, a key that the gateway knows, and nothing at all");
    let good = first.bearer(60, till("t1"));
    known_callers_are_admitted(&nginx, &good).await;

    progress.phase("a call's IDs reach the decision log");
    nginx.assert_ids_are_logged(&cluster, &good).await;

    progress.phase("tokens that prove nothing");
    invalid_tokens_are_refused(&nginx, &first, &second, &good).await;

    progress.phase("headers that only the gateway may set");
    gateway_headers_cannot_be_smuggled(&nginx, &key, &good).await;

    progress.phase("the issuer rotates its key");
    let good = rotate_issuer_key(&cluster, &nginx, &second, &good).await;

    progress.phase("an issuer whose keys cannot be fetched affects only its own tokens");
    unavailable_issuer_affects_no_other(&cluster, &nginx, &good).await;

    nginx_fails_over_and_then_fails_closed(&progress, &cluster, &nginx, &first, &good).await;
}

async fn connections_are_kept(cluster: &Cluster, key: &Token) {
    let bearer = format!("Bearer {}", key.reveal());
    let mut connections = 0.0;
    for node in cluster.nodes() {
        let web = Web::new(&node.web_addr, Some(&cluster.ca()));
        let counts = web
            .send("GET", "/metrics", &[("authorization", bearer.as_str())], "")
            .await
            .expect("an answer")
            .text();
        let count = counts
            .lines()
            .find_map(|line| line.strip_prefix("bailiwick_gateway_connections "))
            .expect("the count");
        connections += count.parse::<f64>().expect("a number");
    }
    assert!(
        connections > 3.0,
        "each node counts the one that asks for this, and nothing else: {connections}"
    );
}

async fn known_callers_are_admitted(nginx: &Proxy, good: &str) {
    Proxy::seen(
        nginx.call("GET", CUSTOMER, &[("Authorization", good)]).await,
        200,
        "GET /v2/customers/42 by till:s1/t1",
    );
    Proxy::seen(
        nginx.call("GET", CUSTOMER, &[("X-Api-Key", "secret+of/t1==")]).await,
        200,
        "by till:s1/t1",
    );
    for other in ["Secret+of/t1==", "secrettof/t1=="] {
        Proxy::seen(
            nginx.call("GET", CUSTOMER, &[("X-Api-Key", other)]).await,
            401,
            "caller_unknown",
        );
    }
    Proxy::seen(
        nginx
            .call(
                "GET",
                &format!("{CUSTOMER}?ids={}", "1,".repeat(3_000)),
                &[("Authorization", good)],
            )
            .await,
        200,
        "by till:s1/t1",
    );
    Proxy::seen(
        nginx.call("DELETE", CUSTOMER, &[("Authorization", good)]).await,
        403,
        r#"{"code":4000,"reason":"#,
    );
    Proxy::seen(
        nginx.call("GET", CUSTOMER, &[]).await,
        401,
        r#"{"code":4000,"reason":"caller_unknown"}"#,
    );
}

/// `first` has the issuer's current key, and `second` a key that is not published yet.
async fn invalid_tokens_are_refused(
    nginx: &Proxy,
    first: &Identity,
    second: &Identity,
    good: &str,
) {
    let other = Identity::new("https://login.example/", "k1");
    let none = json!({"alg": "none", "kid": "k1"});
    let wrong = [
        ("expired", first.bearer(-5, till("t1"))),
        (
            "not valid yet",
            first.bearer(60, json!({"store": "s1", "till": "t1", "nbf": 4_000_000_000_u64})),
        ),
        ("for others", first.bearer(60, json!({"store": "s1", "till": "t1", "aud": "shop"}))),
        (
            "of another issuer",
            first.bearer(60, json!({"store": "s1", "till": "t1", "iss": "https://evil.example/"})),
        ),
        ("forged", other.bearer(60, till("t1"))),
        ("of a key that isn't in use yet", second.bearer(60, till("t1"))),
        ("without an algorithm", reheaded(good, &none, Some(""))),
        ("by another algorithm", reheaded(good, &json!({"alg": "RS256", "kid": "k1"}), None)),
        ("by a shared secret", confused(first)),
        ("without an end", first.bearer(60, json!({"store": "s1", "till": "t1", "exp": null}))),
        ("garbled", "Bearer a.b.c".to_owned()),
        ("a key that nobody has", "Bearer bw_0123".to_owned()),
    ];

    for (what, token) in &wrong {
        let seen =
            nginx.call("GET", CUSTOMER, &[("Authorization", token)]).await.expect("an answer");
        assert_eq!(
            (seen.0, seen.1.as_str()),
            (401, "{\"code\":4000,\"reason\":\"credential_refused\"}\n"),
            "{what}"
        );
    }
}

async fn gateway_headers_cannot_be_smuggled(nginx: &Proxy, key: &Token, good: &str) {
    let smuggled = [
        ("X-Bailiwick-Subject", "till:s1/t1"),
        ("X-Bailiwick-Certificate", &"0".repeat(64)),
        ("X-Bailiwick-Key", key.reveal()),
        ("X-Original-URI", "/open"),
    ];
    Proxy::seen(nginx.call("GET", CUSTOMER, &smuggled).await, 401, "caller_unknown");

    let both = [
        ("Authorization", good),
        ("X-Bailiwick-Subject", "user:ada"),
        ("X-Original-URI", "/v2/customers/1"),
        ("X-Original-Method", "GET"),
    ];
    Proxy::seen(nginx.call("GET", CUSTOMER, &both).await, 200, "by till:s1/t1");
    Proxy::seen(nginx.call("DELETE", CUSTOMER, &both).await, 403, "4000");
    Proxy::seen(
        nginx.call("GET", "/v2/customers/42/../../../admin", &[("Authorization", good)]).await,
        403,
        "4000",
    );
}

/// Publishes only the key of `second`, and returns a token that is signed with it.
async fn rotate_issuer_key(
    cluster: &Cluster,
    nginx: &Proxy,
    second: &Identity,
    old: &str,
) -> String {
    changed(cluster, &issuer(KeySource::Fixed(vec![second.public()]))).await;
    Proxy::seen(
        nginx.call("GET", CUSTOMER, &[("Authorization", old)]).await,
        401,
        "credential_refused",
    );

    let good = second.bearer(600, till("t1"));
    Proxy::seen(
        nginx.call("GET", CUSTOMER, &[("Authorization", &good)]).await,
        200,
        "by till:s1/t1",
    );
    good
}

async fn unavailable_issuer_affects_no_other(cluster: &Cluster, nginx: &Proxy, good: &str) {
    changed(cluster, &allow_issuer_hosts(1, &["localhost:9"])).await;
    let down = Identity::new("https://down.example/", "k1");
    let issuer = Issuer {
        id: code("down"),
        issuer: "https://down.example/".into(),
        ..till_issuer(KeySource::Url("https://localhost:9/keys".into()))
    };
    changed(cluster, &put_issuer(issuer)).await;

    let unjudged = down.bearer(600, till("t1"));
    for _ in 0..10 {
        Proxy::seen(
            nginx.call("GET", CUSTOMER, &[("Authorization", &unjudged)]).await,
            503,
            r#"{"code":4001,"reason":"issuer_unavailable"}"#,
        );
        Proxy::seen(
            nginx.call("GET", CUSTOMER, &[("Authorization", good)]).await,
            200,
            "by till:s1/t1",
        );
    }
}

/// `retired` signs with a key that the issuer no longer publishes.
async fn nginx_fails_over_and_then_fails_closed(
    progress: &Progress,
    cluster: &Cluster,
    nginx: &Proxy,
    retired: &Identity,
    good: &str,
) {
    progress.phase("a refused key of the gateway is an outage");
    let unknown = Proxy::nginx(cluster, &Token::generate(), "");
    proxies::wait_for_outage(&unknown, ("Authorization", good), "gateway_refused").await;

    progress.phase("a node is killed: the others answer");
    let leader = cluster.leader().await;
    let (killed, last) = (cluster.others(leader)[0].id, cluster.others(leader)[1].id);
    cluster.node(killed).process.kill();
    for _ in 0..20 {
        Proxy::seen(
            nginx.call("GET", CUSTOMER, &[("Authorization", good)]).await,
            200,
            "by till:s1/t1",
        );
    }

    progress.phase("the majority is gone: no call can be decided");
    cluster.node(last).process.kill();
    proxies::wait_for_outage(nginx, ("Authorization", good), "state_unavailable").await;
    // nginx tries the nodes in turn, so the last one is often a dead one.
    for _ in 0..10 {
        let answer = nginx.call("GET", CUSTOMER, &[("Authorization", good)]).await;
        Proxy::seen(answer, 503, "state_unavailable");
    }
    Proxy::seen(
        nginx.call("GET", CUSTOMER, &[("Authorization", &retired.bearer(600, till("t1")))]).await,
        503,
        r#"{"code":4001,"#,
    );

    cluster.node(leader).process.kill();
    Proxy::seen(
        nginx.call("GET", CUSTOMER, &[("Authorization", good)]).await,
        503,
        r#"{"code":4001,"reason":"gateway_unanswered"}"#,
    );
}

/// A user whose permit holds at each store that is both in a zone and of a concept.
#[tokio::test(flavor = "multi_thread")]
async fn a_permit_with_too_many_places_for_a_reply_is_refused() {
    const STORES: usize = 600;
    let progress = Progress::begin();
    let cluster = Cluster::start(one_node()).await;
    let org = || code(ORG);
    let store = |at: usize| StoreRow {
        name: Some(code("A store")),
        zone: Field::To(code("north")),
        concept: Field::To(code("outlet")),
        ..StoreRow::new(code(&format!("north-outlet-{at}")))
    };
    let basic: Permission = "Loyalty+/Basic:view".parse().expect("a permission");
    let endpoint = EndpointRow {
        permissions: Field::To(vec![basic]),
        ..EndpointRow::new("GET", "/v2/points")
    };
    let grant = ModuleGrant {
        module: "Loyalty+/Basic".parse().expect("a module"),
        actions: "V".parse().expect("an action"),
    };
    let bob = UserRow {
        name: Some(code("Bob")),
        places: Field::To(vec![Place::Zone(code("north"))]),
        ..UserRow::new(code("bob"))
    };
    let sets = vec![Assign::new("Points").at(vec![Place::Concept(code("outlet"))])];
    seed::retailer(&cluster.node(1).caller, ORG, 1).await;
    for command in [
        seed::zones(ORG, &["north"]),
        seed::concepts(ORG, &["outlet"]),
        Command::PutStores {
            org: org(),
            mode: PutMode::Create,
            rows: (0..STORES).map(store).collect(),
        },
        Command::PutEndpoints { org: org(), mode: PutMode::Create, rows: vec![endpoint] },
        Command::CreateSet {
            org: org(),
            name: code("Points"),
            description: "".into(),
            grants: vec![grant],
            clone_of: None,
        },
        Command::PutUsers { org: org(), mode: PutMode::Create, rows: vec![bob] },
        Command::AssignSets {
            org: org(),
            user: code("bob"),
            verb: Verb::Add,
            sets,
            permissions: Vec::new(),
        },
    ] {
        changed(&cluster, &command).await;
    }
    let node = cluster.node(1);
    let (key, revision) = Gateway::credential(&node.caller, ORG).await;
    cluster.reached(revision).await;

    progress.phase("by a gateway, in a header");
    let call =
        Asked { method: "GET", path: "/v2/points", subject: Some("user:bob"), ..Asked::default() };
    let answer = asked(&Gateway::new(&node.web_addr, &cluster.ca(), Some(&key)), call).await;
    assert_eq!((answer.status, answer.reply.reason.as_str()), (403, "places_too_many"));
    let cli = cluster.cli(ORG).at(std::slice::from_ref(&node.client_addr));
    let denied = cli.expect(0, &["audit", "denies", "--text", "/v2/points", "--json"]);
    assert_eq!(denied.json()["rows"][0]["reason"], "places_too_many", "{denied}");
    let used = cli.expect(0, &["audit", "usage", "--of", "user:bob", "--json"]);
    let grants = used.json()["rows"].as_array().cloned().unwrap_or_default();
    assert!(
        !grants.is_empty() && grants.iter().all(|grant| grant["last"].is_null()),
        "a call that is refused is no use: {used}"
    );

    progress.phase("by callers, in an answer to many checks");
    let one = check_of(ORG, "user:bob", "GET", "/v2/points", At::Local);
    assert_eq!(node.caller.check(one.clone()).await.expect("an answer").places.len(), STORES);
    let many = |count| CheckManyRequest {
        org: one.org.clone(),
        checks: vec![(one.subject.clone(), one.action.clone(), one.resource.clone()); count],
        ..CheckManyRequest::default()
    };
    assert_eq!(node.caller.check_many(many(10)).await.expect("an answer").places.len(), 10);
    let refused = node.caller.check_many(many(1_000)).await.expect_err("600,000 places");
    assert_eq!(refused.code(), Some(ApiError::BAD_REQUEST), "{refused}");
}

/// Makes a change, and waits until every node that runs has it.
async fn changed(cluster: &Cluster, command: &Command) {
    let (_, revision) = cluster.node(1).caller.change(command).await;
    cluster.reached(revision).await;
}

/// Asks by HTTP and by gRPC, and asserts that both answers are the same.
async fn asked(gateway: &Gateway, asked: Asked<'_>) -> Answered {
    let answers = (
        gateway.nginx(asked).await.expect("an answer"),
        gateway.envoy(asked).await.expect("an answer"),
    );
    assert_eq!(answers.0, answers.1, "{asked:?}");
    answers.0
}

async fn credential(cluster: &Cluster, id: &str, kind: CredentialKind) -> Token {
    let token = Token::generate();
    changed(
        cluster,
        &Command::CreateCredential {
            id: code(id),
            label: code(id),
            kind,
            secret: Secret::TokenHash(token.hash()),
        },
    )
    .await;
    token
}

/// A call without any proof of who makes it.
const CALL: Asked<'static> =
    Asked { method: "GET", path: CUSTOMER, authorization: None, subject: None };
/// A call that the gateway attributes to a till.
const TILL_CALL: Asked<'static> = Asked { subject: Some("till:s1/t1"), ..CALL };

/// The keys of a gateway, of its org's owner, and of another org's owner.
struct Keys {
    gateway: Token,
    owner: Token,
    rival: Token,
}

fn bearer(key: &Token) -> String {
    format!("Bearer {}", key.reveal())
}

fn gateway_with(cluster: &Cluster, key: Option<&Token>) -> Gateway {
    Gateway::new(&cluster.node(1).web_addr, &cluster.ca(), key)
}

#[tokio::test(flavor = "multi_thread")]
async fn the_gateway_and_the_caller_are_authenticated_separately() {
    let progress = Progress::begin();
    let cluster = Cluster::start(one_node()).await;
    let operator = &cluster.node(1).caller;
    seed::retailer(operator, ORG, 2).await;
    changed(&cluster, &seed::org("rival")).await;
    let (key, revision) = Gateway::credential(operator, ORG).await;
    cluster.reached(revision).await;
    let owner = credential(
        &cluster,
        "ada-laptop",
        CredentialKind::User { org: code(ORG), user: code("ada") },
    )
    .await;
    let rival = credential(
        &cluster,
        "rival-owner",
        CredentialKind::User { org: code("rival"), user: code("ada") },
    )
    .await;
    let keys = Keys { gateway: key, owner, rival };
    let gateway = gateway_with(&cluster, Some(&keys.gateway));
    let web = Web::new(&cluster.node(1).web_addr, Some(&cluster.ca()));

    progress.phase("the subject is whom the gateway names, unless the caller shows a key");
    subject_is_named_or_authenticated(&gateway, &keys).await;

    progress.phase("an open endpoint needs no credential");
    open_endpoints_need_no_credential(&cluster, &gateway, &keys).await;

    progress.phase("a gateway without a key is refused, whoever calls");
    gateway_without_a_key_is_refused(&cluster, &keys).await;

    progress.phase("callers check themselves on one route, and gateways check them on another");
    callers_and_gateways_have_separate_routes(&web, &keys).await;

    progress.phase("a gateway that has lost its key is not treated as a caller");
    empty_gateway_key_is_refused(&web, &keys.owner).await;

    progress.phase("only an enforcement point is a gateway");
    for other in [&keys.owner, &Token::generate()] {
        let answer = asked(&gateway_with(&cluster, Some(other)), TILL_CALL).await;
        assert_eq!((answer.status, answer.reply.reason.as_str()), (403, "gateway_refused"));
    }

    progress.phase("a certificate that Envoy has seen, and headers that callers send to it");
    envoy_identifies_by_certificate_and_not_by_header(&cluster, &gateway, &keys.gateway).await;

    progress.phase("revoked credentials are refused");
    changed(&cluster, &Command::RevokeCredential { id: code("ada-laptop") }).await;
    assert_eq!(
        asked(&gateway, Asked { authorization: Some(&bearer(&keys.owner)), ..CALL }).await.status,
        401
    );
    changed(&cluster, &Command::RevokeCredential { id: code(&format!("{ORG}-gateway")) }).await;
    assert_eq!(asked(&gateway, TILL_CALL).await.reply.reason, "gateway_refused");
}

async fn subject_is_named_or_authenticated(gateway: &Gateway, keys: &Keys) {
    assert_eq!(asked(gateway, TILL_CALL).await.status, 200);
    assert_eq!(
        asked(gateway, Asked { subject: Some("till:s1/t99"), ..CALL }).await.reply.reason,
        "till_unknown"
    );
    assert_eq!(asked(gateway, Asked { subject: Some("nobody"), ..CALL }).await.status, 403);

    let named = asked(gateway, Asked { authorization: Some(&bearer(&keys.owner)), ..CALL }).await;
    assert_eq!((named.status, named.subject.as_deref()), (200, Some("user:ada")));
    let both = Asked { authorization: Some(&bearer(&keys.owner)), ..TILL_CALL };
    assert_eq!(
        asked(gateway, both).await.subject.as_deref(),
        Some("user:ada"),
        "the caller's key outranks the gateway's claim"
    );

    for wrong in [bearer(&keys.rival), bearer(&keys.gateway), "Bearer nobody".to_owned()] {
        let answer = asked(gateway, Asked { authorization: Some(&wrong), ..TILL_CALL }).await;
        assert_eq!(
            (answer.status, answer.reply.reason.as_str()),
            (401, "credential_refused"),
            "never passed over: {wrong}"
        );
    }

    assert_eq!(
        asked(gateway, Asked { authorization: Some("Basic YTpi"), ..TILL_CALL }).await.status,
        200,
        "for others to judge"
    );

    let digest = "Digest username=\"ann\", realm=\"shop\"";
    assert_eq!(
        asked(gateway, Asked { authorization: Some(digest), ..TILL_CALL }).await.status,
        200,
        "it has commas of its own"
    );
}

async fn open_endpoints_need_no_credential(cluster: &Cluster, gateway: &Gateway, keys: &Keys) {
    let open = EndpointRow { open: Some(true), ..EndpointRow::new("OPTIONS", "/v2/{rest+}") };
    changed(
        cluster,
        &Command::PutEndpoints { org: code(ORG), mode: PutMode::Create, rows: vec![open] },
    )
    .await;

    let answer = asked(gateway, Asked { method: "OPTIONS", ..CALL }).await;
    assert_eq!(
        (answer.status, answer.reply.reason.as_str(), answer.subject.as_deref()),
        (200, "permit_open", None)
    );
    assert_eq!(asked(gateway, CALL).await.status, 401);

    for wrong in [bearer(&keys.rival), "Bearer a.b.c".to_owned()] {
        let answer =
            asked(gateway, Asked { method: "OPTIONS", authorization: Some(&wrong), ..CALL }).await;
        assert_eq!(
            (answer.status, answer.subject.as_deref()),
            (200, None),
            "as if it had not been sent: {wrong}"
        );
    }
    for (named, known) in [("user:ada", Some("user:ada")), ("user:nobody", None)] {
        let answer =
            asked(gateway, Asked { method: "OPTIONS", subject: Some(named), ..CALL }).await;
        assert_eq!((answer.status, answer.subject.as_deref()), (200, known), "{named}");
    }
}

async fn gateway_without_a_key_is_refused(cluster: &Cluster, keys: &Keys) {
    for authorization in [None, Some(bearer(&keys.owner)), Some(bearer(&keys.rival))] {
        let answer = asked(
            &gateway_with(cluster, None),
            Asked { authorization: authorization.as_deref(), ..TILL_CALL },
        )
        .await;
        assert_eq!((answer.status, answer.reply.reason.as_str()), (403, "gateway_refused"));
    }
}

async fn callers_and_gateways_have_separate_routes(web: &Web, keys: &Keys) {
    for (address, gateway_key, caller_key, status, subject) in [
        ("self", None, None, 401, None),
        ("self", None, Some(&keys.owner), 200, Some("user:ada")),
        ("self", None, Some(&keys.gateway), 403, None),
        ("self", Some(&keys.gateway), Some(&keys.owner), 403, None),
        ("request", None, Some(&keys.owner), 403, None),
        ("request", None, Some(&keys.rival), 403, None),
        ("request", Some(&keys.gateway), Some(&keys.owner), 200, Some("user:ada")),
        ("request", Some(&keys.gateway), Some(&keys.rival), 401, None),
    ] {
        let shown = caller_key.map(bearer);
        let headers = [
            ("x-bailiwick-key", gateway_key.map(Token::reveal)),
            ("authorization", shown.as_deref()),
        ];
        let headers: Vec<(&str, &str)> =
            headers.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
        let answer = web
            .send("GET", &format!("/authorize/{address}{CUSTOMER}"), &headers, "")
            .await
            .expect("an answer");
        assert_eq!(
            (answer.status, answer.header("x-bailiwick-subject").as_deref()),
            (status, subject),
            "{address}: {headers:?}"
        );
        assert_eq!(answer.header("cache-control").as_deref(), Some("no-store"));
    }
}

async fn empty_gateway_key_is_refused(web: &Web, owner: &Token) {
    let own = bearer(owner);
    let headers = [
        ("x-forwarded-method", "GET"),
        ("x-forwarded-uri", CUSTOMER),
        ("x-bailiwick-key", ""),
        ("authorization", own.as_str()),
    ];
    let answer = web.send("GET", "/authorize/forwarded", &headers, "").await.expect("an answer");
    assert!(answer.status == 403 && answer.text().contains("gateway_refused"), "{}", answer.text());
}

async fn envoy_identifies_by_certificate_and_not_by_header(
    cluster: &Cluster,
    gateway: &Gateway,
    key: &Token,
) {
    let directory = tempfile::tempdir().expect("a directory");
    let authority = Authority::create("callers").expect("an authority");
    let (file, _) = authority
        .issue_operator("ada")
        .and_then(|issued| issued.write(directory.path(), "ada"))
        .expect("a certificate");
    let pem =
        std::fs::read_to_string(&file).expect("there").replace('+', "%2B").replace('\n', "%0A");
    let der = bailiwick_rpc::tls::read_certificates(&file).expect("a certificate").remove(0);
    let secret = Secret::CertificateFingerprint(bailiwick_rpc::identity::fingerprint(&der));
    let kind = CredentialKind::User { org: code(ORG), user: code("ada") };
    changed(
        cluster,
        &Command::CreateCredential { id: code("ada-card"), label: code("ada-card"), kind, secret },
    )
    .await;

    let http = |headers: &[(&str, &str)]| HttpRequest {
        method: "GET".to_owned(),
        path: CUSTOMER.to_owned(),
        headers: headers
            .iter()
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
            .collect(),
        ..HttpRequest::default()
    };
    let shown = gateway
        .envoy_about(http(&[]), HashMap::new(), Peer { certificate: pem })
        .await
        .expect("an answer");
    assert_eq!((shown.status, shown.subject.as_deref()), (200, Some("user:ada")));

    let smuggled =
        http(&[("x-bailiwick-subject", "till:s1/t1"), ("x-bailiwick-key", key.reveal())]);
    assert_eq!(
        gateway
            .envoy_about(smuggled, HashMap::new(), Peer::default())
            .await
            .expect("an answer")
            .status,
        401
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_are_fetched_from_hosts_that_an_operator_allows() {
    fetch_keys_despite(&[Says::Elsewhere]).await;
}

mod slow {
    use super::{Says, fetch_keys_despite};

    /// A node waits 10 s after each failure.
    #[tokio::test(flavor = "multi_thread")]
    async fn keys_are_kept_after_each_kind_of_failed_fetch() {
        fetch_keys_despite(&[Says::Nothing, Says::Rubbish, Says::Elsewhere]).await;
    }
}

async fn fetch_keys_despite(failures: &[Says]) {
    let progress = Progress::begin();
    let first = Identity::new("https://login.example/", "k1");
    // Its key has no name, so no token can say that it was signed with another.
    let mut nameless = first.jwks();
    nameless["keys"][0].as_object_mut().expect("a key").remove("kid");
    let publisher = Publisher::start(nameless).await;
    let mut settings = one_node();
    settings.issuer_ca = Some(publisher.ca.clone());
    let cluster = Cluster::start(settings).await;
    let operator = &cluster.node(1).caller;
    seed::retailer(operator, ORG, 2).await;
    let users = vec![UserRow {
        name: Some(code("Bob")),
        email: Field::To("Bob@acme.example".into()),
        places: Field::To(vec![Place::Org]),
        ..UserRow::new(code("bob"))
    }];
    changed(&cluster, &Command::PutUsers { org: code(ORG), mode: PutMode::Create, rows: users })
        .await;
    let url = format!("https://{}/keys", publisher.host);
    changed(&cluster, &allow_issuer_hosts(1, &[&publisher.host])).await;
    changed(&cluster, &issuer(KeySource::Url(url.as_str().into()))).await;
    let (key, revision) = Gateway::credential(operator, ORG).await;
    cluster.reached(revision).await;
    let gateway = Gateway::new(&cluster.node(1).web_addr, &cluster.ca(), Some(&key));

    progress.phase("the first token fetches the keys");
    assert_eq!(ask_with_token(&gateway, &first.bearer(600, till("t1"))).await.status, 200);

    progress
        .phase("the issuer rotates its key: the new one is fetched, and the old one is refused");
    let second = Identity::new("https://login.example/", "k2");
    publisher.says(Says::Keys, Some(second.jwks()));
    wait_for_status(&gateway, "the new key", &second.bearer(600, till("t1")), 200).await;
    assert_eq!(ask_with_token(&gateway, &first.bearer(600, till("t1"))).await.status, 401);

    progress.phase("the address hangs, lies, or points elsewhere: the last good keys stay");
    failed_fetches_keep_the_last_keys(&gateway, &publisher, &second, failures).await;

    progress.phase("a node that restarts meanwhile still has them");
    publisher.says(Says::Nothing, None);
    cluster.stop(1);
    cluster.start_node(1).await;
    wait_for_status(
        &gateway,
        "the node to have the last good keys",
        &second.bearer(600, till("t1")),
        200,
    )
    .await;

    progress.phase("the host is no longer allowed");
    changed(&cluster, &allow_issuer_hosts(2, &[])).await;
    assert_eq!(ask_with_token(&gateway, &second.bearer(600, till("t1"))).await.status, 401);

    progress.phase("a user by their e-mail address, in any case, if the issuer has verified it");
    only_verified_addresses_identify_users(&cluster, &gateway, &second).await;

    progress.phase("Entra ID's and Auth0's ways to say that an address is unverified");
    vendor_claims_verify_addresses(&cluster, &gateway, &second).await;

    progress.phase("a name that the user chose is no address, unless the issuer has verified it");
    chosen_names_must_match_the_verified_address(&cluster, &gateway, &second).await;

    progress.phase("an application, though its own key was revoked");
    tokens_identify_applications(&cluster, &gateway, &second).await;
}

async fn ask_with_token(gateway: &Gateway, token: &str) -> Answered {
    asked(gateway, Asked { authorization: Some(token), ..CALL }).await
}

async fn wait_for_status(gateway: &Gateway, what: &str, token: &str, status: u16) {
    // Asks by HTTP only, since the answer may change between two questions.
    until(what, BOUND, async || {
        match gateway.nginx(Asked { authorization: Some(token), ..CALL }).await? {
            answer if answer.status == status => Ok(()),
            answer => Err(format!("{answer:?}")),
        }
    })
    .await;
    assert_eq!(ask_with_token(gateway, token).await.status, status, "{what}");
}

async fn failed_fetches_keep_the_last_keys(
    gateway: &Gateway,
    publisher: &Publisher,
    identity: &Identity,
    failures: &[Says],
) {
    for &says in failures {
        publisher.says(says, None);
        let before = publisher.asked();
        let unknown = Identity::new("https://login.example/", &format!("{says:?}"));
        wait_for_status(
            gateway,
            "a key that isn't published",
            &unknown.bearer(600, till("t1")),
            401,
        )
        .await;
        until("the address to be asked again", BOUND, async || {
            // One protocol only: the status changes from 401 to 503 when the next fetch starts.
            let token = unknown.bearer(600, till("t1"));
            gateway.nginx(Asked { authorization: Some(&token), ..CALL }).await?;
            if publisher.asked() > before {
                Ok(())
            } else {
                Err(format!("{says:?}: asked {before} times"))
            }
        })
        .await;
        assert_eq!(
            ask_with_token(gateway, &identity.bearer(600, till("t1"))).await.status,
            200,
            "{says:?}"
        );
    }
    assert_eq!(publisher.followed(), 0, "nobody is followed elsewhere");
}

/// Makes the issuer trust only the key of `identity`, and take the subject from other claims.
async fn set_token_subject(cluster: &Cluster, identity: &Identity, subject: TokenSubject) {
    let issuer = Issuer { subject, ..till_issuer(KeySource::Fixed(vec![identity.public()])) };
    changed(cluster, &put_issuer(issuer)).await;
}

async fn only_verified_addresses_identify_users(
    cluster: &Cluster,
    gateway: &Gateway,
    identity: &Identity,
) {
    set_token_subject(cluster, identity, TokenSubject::User("email".into())).await;
    let with_claims = async |claims| ask_with_token(gateway, &identity.bearer(600, claims)).await;

    assert_eq!(with_claims(json!({"email": "bob@acme.example"})).await.status, 401);
    assert_eq!(
        with_claims(json!({"email": "bob@ACME.example", "email_verified": true}))
            .await
            .subject
            .as_deref(),
        Some("user:bob")
    );
    assert_eq!(
        with_claims(json!({"email": "bob@acme.example", "email_verified": "true"}))
            .await
            .subject
            .as_deref(),
        Some("user:bob")
    );
    for unverified in [json!(false), json!("False"), json!(0), json!(null)] {
        assert_eq!(
            with_claims(json!({"email": "bob@acme.example", "email_verified": unverified}))
                .await
                .status,
            401,
            "{unverified}"
        );
    }

    assert_eq!(
        with_claims(json!({"email": "bob", "email_verified": true})).await.status,
        401,
        "an id that was typed in as an address"
    );
    assert_eq!(
        with_claims(json!({"email": "eve@acme.example", "email_verified": true})).await.status,
        401
    );
    assert_eq!(
        with_claims(json!({"email": "\u{ff42}ob@acme.example", "email_verified": true}))
            .await
            .status,
        401,
        "an address that only looks the same"
    );
    assert_eq!(with_claims(json!({"sub": "bob"})).await.status, 401);

    let bound = json!({"email": "bob@acme.example", "cnf": {"jkt": "k"}, "email_verified": true});
    assert_eq!(
        with_claims(bound).await.status,
        401,
        "a token that counts only together with its holder's key"
    );
}

async fn vendor_claims_verify_addresses(cluster: &Cluster, gateway: &Gateway, identity: &Identity) {
    let with_claims = async |claims| ask_with_token(gateway, &identity.bearer(600, claims)).await;
    for verified in [json!(false), json!("0"), json!(null)] {
        assert_eq!(
            with_claims(json!({"email": "bob@acme.example", "xms_edov": verified})).await.status,
            401,
            "{verified}"
        );
    }
    for verified in [json!(true), json!("1")] {
        let answer = with_claims(json!({"email": "bob@acme.example", "xms_edov": verified})).await;
        assert_eq!(answer.subject.as_deref(), Some("user:bob"), "{verified}");
    }

    set_token_subject(cluster, identity, TokenSubject::User("https://shop/email".into())).await;
    let by_namespaced = async |address: &str, verified: bool| {
        with_claims(json!({"https://shop/email": address, "https://shop/email_verified": verified}))
            .await
    };
    assert_eq!(by_namespaced("bob@acme.example", true).await.subject.as_deref(), Some("user:bob"));
    assert_eq!(by_namespaced("bob@acme.example", false).await.status, 401);
    assert_eq!(
        by_namespaced("bob", true).await.status,
        401,
        "an ID that was entered as an address"
    );
}

async fn chosen_names_must_match_the_verified_address(
    cluster: &Cluster,
    gateway: &Gateway,
    identity: &Identity,
) {
    set_token_subject(cluster, identity, TokenSubject::User("preferred_username".into())).await;
    let by_name = async |email: &str| {
        let claims = json!({
            "preferred_username": "bob@acme.example",
            "email": email,
            "email_verified": true,
        });
        ask_with_token(gateway, &identity.bearer(600, claims)).await
    };

    assert_eq!(by_name("eve@acme.example").await.status, 401);
    assert_eq!(by_name("bob@acme.example").await.subject.as_deref(), Some("user:bob"));
}

async fn tokens_identify_applications(cluster: &Cluster, gateway: &Gateway, identity: &Identity) {
    set_token_subject(cluster, identity, TokenSubject::Application("azp".into())).await;
    let key = NewKey { id: code("lost"), secret: Secret::TokenHash([6; 32]), lasts_ms: None };
    let register = Command::RegisterApplication {
        org: code(ORG),
        id: code("erp"),
        name: code("ERP"),
        kind: ApplicationType::Application,
        roles: None,
        scopes: Vec::new(),
        group: Some("POS".into()),
        source: None,
        external: false,
        key: Some(key),
    };
    changed(cluster, &register).await;
    changed(cluster, &Command::RevokeCredential { id: code("lost") }).await;

    let answer = ask_with_token(gateway, &identity.bearer(600, json!({"azp": "erp"}))).await;
    assert_eq!((answer.status, answer.subject.as_deref()), (200, Some("application:erp")));
    let person =
        ask_with_token(gateway, &identity.bearer(600, json!({"azp": "erp", "sub": "bob"}))).await;
    assert_eq!(person.status, 401, "somebody who signed in through the application isn't it");
}

#[tokio::test(flavor = "multi_thread")]
async fn what_the_dashboard_shows_is_counted() {
    let progress = Progress::begin();
    let cluster = Cluster::start(settings()).await;
    let operator = &cluster.node(1).caller;
    seed::retailer(operator, ORG, 2).await;
    let (key, revision) = Gateway::credential(operator, ORG).await;
    cluster.reached(revision).await;
    let node = cluster.node(1);
    let web = Web::new(&node.web_addr, Some(&cluster.ca()));
    let get = async |path: &str, key: Option<&Token>| {
        let bearer = key.map(|key| format!("Bearer {}", key.reveal()));
        let headers: Vec<(&str, &str)> =
            bearer.iter().map(|bearer| ("authorization", bearer.as_str())).collect();
        let reply = web.send("GET", path, &headers, "").await.expect("an answer");
        (reply.status, reply.text())
    };
    assert_eq!(get("/livez", None).await.0, 200);
    assert_eq!(get("/readyz", None).await.0, 200);
    assert_eq!(get("/metrics", None).await.0, 401);
    assert_eq!(get("/nowhere", None).await.0, 404);

    let gateway = Gateway::new(&node.web_addr, &cluster.ca(), Some(&key));
    let call =
        Asked { method: "GET", path: CUSTOMER, subject: Some("till:s1/t1"), ..Asked::default() };
    asked(&gateway, call).await;

    let (status, before) = get("/metrics", Some(&key)).await;
    assert_eq!(status, 200);
    let value = |text: &str, name: &str| -> Option<f64> {
        let lines = text.lines().filter(|line| {
            line.strip_prefix(name).is_some_and(|rest| rest.starts_with(['{', ' ']))
        });
        let values: Vec<f64> =
            lines.filter_map(|line| line.rsplit_once(' ')?.1.parse().ok()).collect();
        (!values.is_empty()).then(|| values.iter().sum())
    };

    progress.phase("the metrics move");
    asked(&gateway, call).await;
    changed(&cluster, &seed::default(ORG, Some("Admin"))).await;
    let (_, after) = get("/metrics", Some(&key)).await;
    for name in [
        "bailiwick_decisions_total",
        "bailiwick_gateway_answers_total",
        "bailiwick_check_seconds_count",
        "bailiwick_check_seconds_sum",
        "bailiwick_writes_total",
        "bailiwick_log_syncs_total",
        "bailiwick_revision",
        "bailiwick_raft_applied_index",
    ] {
        assert!(
            value(&after, name) > value(&before, name),
            "{name}: {:?} and then {:?}",
            value(&before, name),
            value(&after, name)
        );
    }

    progress.phase("a node that is alone isn't ready, and says why");
    cluster.others(1).iter().for_each(|other| other.process.kill());
    until("it not to be ready", BOUND, async || match get("/readyz", None).await {
        (503, why) if why.contains("ms old") => Ok(()),
        other => Err(format!("{other:?}")),
    })
    .await;
    assert_eq!(get("/livez", None).await.0, 200);
}
