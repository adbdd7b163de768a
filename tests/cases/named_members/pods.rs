//! Nodes that are run like the pods of a StatefulSet: from one configuration file and one
//! certificate, each with its name and its volume.

use std::path::PathBuf;

use bailiwick_tests::harness::process::NodeProcess;
use bailiwick_tests::harness::web::Web;
use bailiwick_tests::harness::{BOUND, Cli, Ran, ports, until};
use serde_json::Value;
use tempfile::TempDir;

use crate::support::settings;

/// How many pods have addresses. The configuration lists the first few of them.
const PODS: usize = 4;

pub struct Pods {
    pods: Vec<Pod>,
    /// Additional top-level settings.
    settings: &'static str,
    /// How many organisations have been acknowledged.
    orgs: usize,
    directory: TempDir,
}

pub struct Pod {
    pub name: String,
    pub process: NodeProcess,
    pub data: PathBuf,
    peer: String,
    pub client: String,
    https: String,
    plain: String,
}

impl Pods {
    /// Writes the certificates and a configuration that lists three pods. Starts nothing.
    pub fn prepare(extra_settings: &'static str) -> Self {
        let directory = tempfile::tempdir().expect("a directory");
        let path = |name: &str| directory.path().join(name);
        let pod = |(index, ports): (usize, &[u16])| {
            let [peer, client, https, plain] =
                [0, 1, 2, 3].map(|port| format!("127.0.0.1:{}", ports[port]));
            let name = format!("pod-{index}");
            let (data, log) = (path(&name), path(&format!("{name}.log")));
            let process = NodeProcess::new(&settings().node_program, path("node.toml"), log);
            for (variable, value) in [
                ("BAILIWICK_NAME", &name),
                ("BAILIWICK_DATA", &data.display().to_string()),
                ("BAILIWICK_PEER_LISTEN", &peer),
                ("BAILIWICK_CLIENT_LISTEN", &client),
                ("BAILIWICK_WEB_LISTEN", &https),
                ("BAILIWICK_PLAIN_LISTEN", &plain),
            ] {
                process.set_env(variable, Some(value.as_str()));
            }
            Pod { name, process, data, peer, client, https, plain }
        };
        let pods = ports::free(4 * PODS).chunks(4).enumerate().map(pod).collect();
        let pods = Self { pods, settings: extra_settings, orgs: 0, directory };
        let certs =
            ["certs", "--dir", &pods.path(""), "--cluster", "shop", "--shared", "127.0.0.1"];
        Cli::bare(&settings().node_program, pods.directory.path()).expect(0, &certs);
        pods.list(3);
        pods
    }

    /// Rewrites the configuration so that it lists this many pods.
    pub fn list(&self, count: usize) {
        let entry = |Pod { name, peer, client, .. }: &Pod| {
            format!("{{ name = '{name}', peer = '{peer}', client = '{client}' }},\n")
        };
        let entries: String = self.pods[..count].iter().map(entry).collect();
        let [ca, certificate, key, operator] =
            ["ca.pem", "node.pem", "node.key", "operator.pem"].map(|name| self.path(name));
        let text = format!(
            "cluster = 'shop'\nfirst_operator = '{operator}'\ninitial_members = [\n{entries}]\n\
             tls = {{ ca = '{ca}', certificate = '{certificate}', key = '{key}' }}\n\
             raft = {{ election_ms_min = 300, election_ms_max = 600 }}\n{}",
            self.settings
        );
        std::fs::write(self.path("node.toml"), text).expect("written");
    }

    pub fn path(&self, name: &str) -> String {
        self.directory.path().join(name).display().to_string()
    }

    pub fn pod(&self, index: usize) -> &Pod {
        &self.pods[index]
    }

    /// Starts these pods, and waits until they are ready.
    pub async fn start(&self, indexes: &[usize]) {
        indexes.iter().for_each(|index| self.pod(*index).process.start());
        for index in indexes {
            self.ready(*index).await;
        }
    }

    pub async fn ready(&self, index: usize) {
        self.probe(index, "/readyz", 200).await;
    }

    /// Kills a pod, and deletes its volume and its log.
    pub fn wipe(&self, index: usize) {
        let pod = self.pod(index);
        pod.process.kill();
        std::fs::remove_dir_all(&pod.data).expect("the pod had data");
        std::fs::write(pod.process.log(), "").expect("emptied");
    }

    /// Waits until a pod has logged `message`.
    pub async fn logs(&self, index: usize, message: &str) {
        self.pod(index).process.wait_for_log(message).await;
    }

    /// Waits until a pod has logged `message`, and asserts that it is live, not ready and empty.
    pub async fn waits(&self, index: usize, message: &str) {
        self.logs(index, message).await;
        self.probe(index, "/livez", 200).await;
        self.probe(index, "/readyz", 503).await;
        let Pod { name, data, plain, .. } = self.pod(index);
        let headers = [("x-request-id", "r-1")];
        let reply = Web::new(plain, None).send("POST", "/access/v1/evaluation", &headers, "").await;
        assert_eq!(reply.expect("a response").header("x-request-id").as_deref(), Some("r-1"));
        assert!(!data.join("identity").exists(), "{name} has taken an ID");
    }

    /// Waits until both HTTP listeners of a pod respond with `status`.
    async fn probe(&self, index: usize, path: &str, status: u16) {
        let (pod, ca) = (self.pod(index), self.directory.path().join("ca.pem"));
        for (address, ca) in [(&pod.plain, None), (&pod.https, Some(ca.as_path()))] {
            until(&format!("{} answers {path} with {status}", pod.name), BOUND, async || {
                assert_eq!(pod.process.ended(), None, "{} has exited", pod.name);
                let reply = Web::new(address, ca).send("GET", path, &[], "").await?;
                if reply.status == status { Ok(()) } else { Err(reply.text()) }
            })
            .await;
        }
    }

    /// `bailiwick` with the nodes and the CA, but without a credential.
    pub fn anonymous(&self) -> Cli {
        let nodes: Vec<&str> = self.pods.iter().map(|pod| pod.client.as_str()).collect();
        let cli = Cli::bare(&settings().console_program, self.directory.path());
        cli.with_flag("--nodes", &nodes.join(",")).with_flag("--ca", &self.path("ca.pem"))
    }

    /// `bailiwick` with the certificate of this name.
    pub fn holder(&self, name: &str) -> Cli {
        let cli = self.anonymous().with_flag("--certificate", &self.path(&format!("{name}.pem")));
        cli.with_flag("--key", &self.path(&format!("{name}.key")))
    }

    /// Runs `bailiwick` as the first operator. The words of `line` are separated by spaces.
    pub fn run(&self, line: &str) -> Ran {
        self.holder("operator").run(&Vec::from_iter(line.split(' ')))
    }

    /// Runs `bailiwick` until it succeeds, as a script would during an election.
    pub async fn succeed(&self, line: &str) -> Ran {
        until(line, BOUND, async || {
            let ran = self.run(line);
            if ran.code == 0 { Ok(ran) } else { Err(ran.to_string()) }
        })
        .await
    }

    /// Runs `bailiwick-node` with the settings of a pod.
    pub fn offline(&self, index: usize, args: &[&str]) -> std::process::Output {
        let Pod { name, data, peer, client, .. } = self.pod(index);
        std::process::Command::new(settings().node_program)
            .args(args)
            .envs([("BAILIWICK_NAME", name), ("BAILIWICK_CONFIG", &self.path("node.toml"))])
            .envs([("BAILIWICK_PEER_LISTEN", peer), ("BAILIWICK_CLIENT_LISTEN", client)])
            .env("BAILIWICK_DATA", data)
            .output()
            .expect("the program runs")
    }

    /// Makes a change that must survive.
    pub fn change(&mut self) {
        let ran = self.run(&format!("org create org{0} --name Org{0} --owner ines", self.orgs));
        assert_eq!(ran.code, 0, "{ran}");
        self.orgs += 1;
    }

    /// Waits until exactly these pods are voters under these IDs, with equal hashes and no alarms,
    /// and asserts that every acknowledged change is there.
    pub async fn verify(&self, expected: &[(&str, u64)]) {
        until(&format!("equal voters {expected:?}"), BOUND, async || {
            let ran = self.run("cluster status --hashes --json");
            let nodes = ran.json()["nodes"].as_array().cloned().unwrap_or_default();
            let is_expected = |(node, (name, id)): (&Value, &(&str, u64))| {
                let is_equal = |hash: &str| node[hash].is_string() && node[hash] == nodes[0][hash];
                (node["name"] == *name && node["id"] == *id && node["role"] == "voter")
                    && node["alarms"].as_array().is_some_and(|all| all.iter().all(is_about_host))
                    && (is_equal("content_hash") && is_equal("history_hash"))
            };
            let is_done =
                nodes.len() == expected.len() && nodes.iter().zip(expected).all(is_expected);
            if is_done { Ok(()) } else { Err(ran.to_string()) }
        })
        .await;
        let listed = self.succeed("org list").await;
        assert!((0..self.orgs).all(|org| listed.stdout.contains(&format!("Org{org}"))), "{listed}");
    }
}

impl Drop for Pods {
    fn drop(&mut self) {
        if std::thread::panicking() {
            for pod in &self.pods {
                eprintln!("—— end of the log of {} ——\n{}", pod.name, pod.process.tail());
            }
        }
    }
}

/// Whether an alarm is about the free space on the machine that runs the tests.
fn is_about_host(alarm: &Value) -> bool {
    alarm.as_str().is_some_and(|text| text.starts_with("disk nearly full"))
}
