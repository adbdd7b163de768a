//! Security-critical settings in the configurations of gateways that the tests cannot run.

use std::io::Write;
use std::process::{Command, Stdio};

use bailiwick_tests::harness::Progress;
use bailiwick_tests::tidy::root;
use serde_json::{Value, json};

fn documents(path: &str) -> Vec<Value> {
    let text = std::fs::read_to_string(root().join(path)).expect("the file exists");
    text.split("\n---\n")
        .map(|document| serde_saphyr::from_str(document).expect("valid YAML"))
        .collect()
}

#[test]
fn apisix_checks_and_forwards_the_uri_as_the_client_sent_it() {
    let documents = documents("contrib/apisix/route.yaml");
    let plugins = &documents[0]["routes"][0]["plugins"];
    assert_eq!(plugins["forward-auth"]["extra_headers"]["X-Forwarded-Uri"], "$real_request_uri");
    assert_eq!(plugins["proxy-rewrite"]["use_real_request_uri_unsafe"], true);
    let to_api = plugins["forward-auth"]["upstream_headers"].as_array().expect("a list");
    assert!(to_api.contains(&Value::from("X-Bailiwick-Stale")), "{to_api:?}");
}

#[test]
fn apisix_and_envoy_gateway_pass_request_ids_to_the_check() {
    let apisix = documents("contrib/apisix/route.yaml");
    let to_check = &apisix[0]["routes"][0]["plugins"]["forward-auth"]["request_headers"];
    assert_eq!(*to_check, json!(["Authorization", "X-Request-ID", "traceparent"]));

    let envoy = documents("contrib/envoy/envoy-gateway.yaml");
    let policy = envoy.iter().find(|document| document["kind"] == "ClientTrafficPolicy");
    assert_eq!(policy.expect("a policy")["spec"]["headers"]["requestID"], "PreserveOrGenerate");
}

#[test]
fn envoy_gateway_fails_closed_and_has_a_complete_backoff() {
    let documents = documents("contrib/envoy/envoy-gateway.yaml");
    let policy = documents
        .iter()
        .find(|document| document["kind"] == "SecurityPolicy")
        .expect("a SecurityPolicy");
    let ext_auth = &policy["spec"]["extAuth"];
    assert_eq!(ext_auth["failOpen"], false);
    assert_eq!(ext_auth["statusOnError"], 503);
    assert_eq!(ext_auth["timeout"], "3s");
    let backoff = &ext_auth["grpc"]["backendSettings"]["retry"]["perRetry"]["backOff"];
    assert!(backoff["baseInterval"].is_string() && backoff["maxInterval"].is_string(), "{backoff}");
}

#[test]
fn apisix_asks_the_listener_that_retries_and_tells_callers_what_to_do() {
    let apisix = documents("contrib/apisix/route.yaml");
    let plugin = &apisix[0]["routes"][0]["plugins"]["forward-auth"];
    assert_eq!(plugin["uri"], "http://127.0.0.1:8482/authorize/forwarded");
    assert_eq!(plugin["timeout"], 4_000);
    assert_eq!(plugin["upstream_headers"][0], "Authorization", "a caller's key is replaced");
    assert_eq!(
        plugin["client_headers"],
        json!(["X-Bailiwick-Reason", "WWW-Authenticate", "Retry-After"])
    );
}

#[test]
fn kongs_function_retries_until_a_node_decides() {
    let progress = Progress::begin();
    if Command::new("luajit").arg("-v").output().is_err() {
        return progress.skipped("luajit is not installed: run scripts/test");
    }
    let documents = documents("contrib/kong/kong.yaml");
    let function = &documents[0]["services"][0]["plugins"][0]["config"]["access"][0];
    let cases = [
        ("200", "1: forwarded, stale: no"),
        ("stale", "1: forwarded, stale: 7000"),
        ("403", "1: 403 from a node"),
        ("refused", "1: 503 gateway_refused"),
        ("503 down 200", "3: forwarded, stale: no"),
        ("503 401", "2: 401 from a node, WWW-Authenticate: Bearer"),
        ("429", "1: 429 from a node, Retry-After: 2"),
        ("503 down down", "3: 503 from a node"),
        ("down down down", "3: 503 gateway_unanswered"),
    ];
    for (responses, expected) in cases {
        let mut lua = Command::new("luajit")
            .arg(root().join("tests/cases/apis/gateways/kong.lua"))
            .args(responses.split(' '))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("luajit starts");
        let code = function.as_str().expect("Lua code").as_bytes();
        lua.stdin.take().expect("a pipe").write_all(code).expect("luajit reads the code");
        let output = lua.wait_with_output().expect("luajit ends");
        assert_eq!(String::from_utf8_lossy(&output.stdout), expected, "{responses}");
    }
}
