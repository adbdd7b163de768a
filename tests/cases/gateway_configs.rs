//! Security-critical settings in the configurations of gateways that the tests cannot run.

use bailiwick_tests::tidy::root;
use serde_json::Value;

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
    let backoff = &ext_auth["grpc"]["backendSettings"]["retry"]["perRetry"]["backOff"];
    assert!(backoff["baseInterval"].is_string() && backoff["maxInterval"].is_string(), "{backoff}");
}
