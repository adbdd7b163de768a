//! AuthZEN on a real node. The wire format is tested in `node/src/api/http/tests/authzen`.

use bailiwick_tests::harness::script::Shell;
use bailiwick_tests::harness::*;
use bailiwick_tests::tidy;
use serde_json::{Value, json};

use crate::support::settings;

/// The start of each subject ID of the interop cases, and the address that replaces the ID.
const SUBJECTS: [(&str, &str); 5] = [
    ("CiRmZDA2", "rick@the-citadel.com"),
    ("CiRmZDE2", "morty@the-citadel.com"),
    ("CiRmZDI2", "summer@the-smiths.com"),
    ("CiRmZDM2", "beth@the-smiths.com"),
    ("CiRmZDQ2", "jerry@the-smiths.com"),
];

#[tokio::test(flavor = "multi_thread")]
async fn the_gateway_interop_cases_pass_with_email_addresses_as_subject_ids() {
    let story =
        Story::begin("authzen::the_gateway_interop_cases_pass_with_email_addresses_as_subject_ids");
    let settings = Settings { nodes: 1, ..settings() };
    let cluster = Cluster::start(settings.clone()).await;
    let shell = Shell::new(&cluster, &settings);
    let data = tidy::root().join("tests/data/authzen-gateway");
    let read = |name: &str| std::fs::read_to_string(data.join(name)).expect("a file");
    shell.output(&read("policy.sh"));
    let address = &cluster.nodes()[0].web_addr;
    let client = Authzen::new(address, &cluster.ca(), &shell.output("cat gateway.key"));

    let file: Value = serde_json::from_str(&read("decisions.json")).expect("JSON");
    let cases = file["evaluation"].as_array().expect("an array");
    assert_eq!(cases.len(), 25);
    let (mut requests, mut expected) = (Vec::new(), Vec::new());
    for case in cases {
        let mut request = case["request"].clone();
        let id = request["subject"]["id"].as_str().expect("an ID");
        let (_, email) = SUBJECTS.iter().find(|(start, _)| id.starts_with(start)).expect("a user");
        request["subject"]["id"] = json!(email);
        let answer = client.json("evaluation", &[], &request).await;
        assert_eq!(answer["decision"], case["expected"], "{request}: {answer}");
        requests.push(request);
        expected.push(json!({"decision": case["expected"]}));
    }

    story.phase("one batch gives the same decisions");
    let answer = client.json("evaluations", &[], &json!({"evaluations": requests})).await;
    assert_eq!(answer, json!({"evaluations": expected}));

    story.phase("platform roles are refused, as they are over RPC");
    let request = &cases[0]["request"];
    for role in ["audit", "backup", "metrics"] {
        shell.output(&format!("operator credential create {role} {role} --token-out {role}.key"));
        let client =
            Authzen::new(address, &cluster.ca(), &shell.output(&format!("cat {role}.key")));
        for api in
            ["evaluation", "evaluations", "search/subject", "search/resource", "search/action"]
        {
            let reply = client.post(api, &[("x-bailiwick-org", "todo")], request).await;
            assert_eq!(reply.status, 403, "{role} at {api}: {}", reply.text());
        }
    }
}
