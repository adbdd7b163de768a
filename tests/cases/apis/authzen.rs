//! AuthZEN on a real node, with policies that the CLI creates. The wire format is tested in
//! `node/src/api/http/tests/authzen`.

mod action_tables;
mod conditions;
mod credentials;
mod rules;

use bailiwick_tests::harness::script::Shell;
use bailiwick_tests::harness::*;
use bailiwick_tests::tidy;
use serde_json::{Value, json};

use crate::support::one_node;

/// A cluster of one node.
struct Deployment {
    cluster: Cluster,
    shell: Shell,
}

impl Deployment {
    /// Starts the node, and runs a script that creates the policy.
    async fn start(script: &str) -> Self {
        let settings = one_node();
        let cluster = Cluster::start(settings.clone()).await;
        let shell = Shell::new(&cluster, &settings);
        shell.output(script);
        Self { cluster, shell }
    }

    /// The key that a script wrote to `NAME.key`.
    fn key(&self, name: &str) -> String {
        self.shell.output(&format!("cat {name}.key"))
    }

    fn client(&self, name: &str) -> Authzen {
        Authzen::new(&self.cluster.node(1).web_addr, &self.cluster.ca(), &self.key(name))
    }
}

fn data(name: &str) -> String {
    std::fs::read_to_string(tidy::root().join("tests/data/authzen").join(name)).expect("a file")
}

#[tokio::test(flavor = "multi_thread")]
async fn the_interop_cases_pass_unmodified() {
    let progress = Progress::begin();
    let deployment = Deployment::start(&data("interop.sh")).await;
    let client = deployment.client("todo-app");
    for (suite, count) in [("gateway", 25), ("todo", 43)] {
        progress.phase(suite);
        let file: Value =
            serde_json::from_str(&data(&format!("{suite}/decisions.json"))).expect("JSON");
        let mut passed = 0;
        // The cases are grouped by their API.
        for (api, field) in [("evaluation", "decision"), ("evaluations", "evaluations")] {
            for case in file[api].as_array().into_iter().flatten() {
                let answer = client.json(api, &[], &case["request"]).await;
                assert_eq!(answer[field], case["expected"], "{case}: {answer}");
                passed += 1;
            }
        }
        assert_eq!(passed, count, "{suite}");

        let (requests, expected): (Vec<_>, Vec<_>) = file["evaluation"]
            .as_array()
            .expect("an array")
            .iter()
            .map(|case| (&case["request"], json!({"decision": case["expected"]})))
            .unzip();
        let answer = client.json("evaluations", &[], &json!({"evaluations": requests})).await;
        assert_eq!(answer, json!({"evaluations": expected}), "{suite} as one batch");
    }
}
