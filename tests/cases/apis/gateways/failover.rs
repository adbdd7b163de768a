//! Every gateway that can run here, under concurrent permitted calls, while one of three nodes
//! fails. No call may be refused.

use std::fs;
use std::path::Path;
use std::process::Command as Program;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bailiwick_policy::issuer::KeySource;
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::web::Web;
use bailiwick_tests::harness::{
    BOUND, Cluster, Gateway, Identity, Namespaces, Progress, enough, seed, until,
};
use futures::future::{join_all, select_all};
use serde_json::{Value, json};

use super::proxies::{CADDY, ENVOY, Proxy, TRAEFIK, api, configured, is_installed};
use super::{CUSTOMER, ORG, changed, issuer, till};
use crate::support::{default_settings, settings};

/// The pause after each call of a caller, which leaves the nodes some processor time.
const THINK_TIME: Duration = Duration::from_millis(200);
/// The factor for the durations in the configurations, unless a test keeps them.
const SLOWDOWN: u32 = 3;

#[derive(Clone, Copy, PartialEq, Debug)]
enum Fault {
    /// Connections are reset.
    Killed,
    /// Connections are accepted, but get no answer.
    Frozen,
    /// The node hears only the gateways, so it answers until it is stale, and then cannot decide.
    CutOffFromPeers,
    /// Packets to the node are lost.
    Unreachable,
}

#[derive(Clone, Copy, Debug)]
enum Victim {
    Leader,
    Follower,
}

#[derive(Clone, Copy, Debug)]
enum Kind {
    Nginx,
    Caddy,
    Traefik,
    Envoy,
    /// Envoy with the settings of `envoy-gateway.yaml`, without the controller.
    EnvoyGateway,
    /// The listener through which APISIX asks, in plain nginx.
    Apisix,
}

const KINDS: [Kind; 6] =
    [Kind::Nginx, Kind::Caddy, Kind::Traefik, Kind::Envoy, Kind::EnvoyGateway, Kind::Apisix];

#[derive(Clone, Copy)]
struct Load {
    /// The concurrent callers of each gateway.
    callers: usize,
    /// The calls that each caller completes once a fault has taken effect.
    calls: usize,
    /// Whether the configurations keep their timeouts, which needs an idle machine.
    keeps_timeouts: bool,
}

/// A cluster, and the credentials for a permitted call.
struct Site {
    cluster: Cluster,
    key: Token,
    bearer: String,
}

#[tokio::test(flavor = "multi_thread")]
async fn no_call_is_refused_while_a_follower_fails() {
    let faults = [Fault::CutOffFromPeers, Fault::Frozen, Fault::Killed];
    check_failover(
        Victim::Follower,
        &faults,
        Load { callers: 10, calls: 2, keeps_timeouts: false },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_scim_proxy_sends_no_write_to_a_frozen_node() {
    let progress = Progress::begin();
    if !is_installed("nginx") {
        return progress.skipped("nginx is not installed: run scripts/test");
    }
    let cluster = Cluster::start(settings()).await;
    let (directory, [.., port]) = configured(&cluster, "nginx");

    // The proxy's public certificate is not under test.
    let text = fs::read_to_string(directory.path().join("scim.conf")).expect("text");
    let text = text.replace(" ssl;", ";").replace("ssl_certificate", "#");
    fs::write(directory.path().join("nginx.conf"), text).expect("written");
    let mut command = Program::new(NGINX[0]);
    command.args(&NGINX[1..]);
    let proxy = Proxy::start(command, &Token::generate(), directory, port);

    // Only a node answers 401. nginx takes the nodes in turn, so three calls reach each of them.
    let write = async || match proxy.call("POST", "/scim/v2/Users", &[]).await? {
        (401, _) => Ok(()),
        (status, body) => Err(format!("{status} {body}")),
    };
    for _ in cluster.nodes() {
        until("a node's answer", BOUND, write).await;
    }

    cluster.others(cluster.leader().await)[0].process.pause();
    for _ in cluster.nodes() {
        write().await.expect("another node answers");
    }
}

mod slow {
    use super::*;

    const FAULTS: [Fault; 4] =
        [Fault::CutOffFromPeers, Fault::Unreachable, Fault::Frozen, Fault::Killed];
    const LOAD: Load = Load { callers: 32, calls: 15, keeps_timeouts: !cfg!(debug_assertions) };

    #[tokio::test(flavor = "multi_thread")]
    async fn no_call_is_refused_after_any_fault_of_a_follower() {
        check_failover(Victim::Follower, &FAULTS, LOAD).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn no_call_is_refused_after_any_fault_of_the_leader() {
        check_failover(Victim::Leader, &FAULTS, LOAD).await;
    }
}

async fn check_failover(victim: Victim, faults: &[Fault], load: Load) {
    let progress = Progress::begin();
    if let Some(missing) =
        ["nginx", "caddy", "traefik", "envoy"].iter().find(|it| !is_installed(it))
    {
        return progress.skipped(&format!("{missing} is not installed: run scripts/test"));
    }
    let site = match Namespaces::create() {
        Ok(namespaces) => Site::start(namespaces).await,
        Err(why) => return progress.skipped(&why),
    };

    for &fault in faults {
        site.cluster.fresh().await;
        let leader = site.cluster.leader().await;
        let node = match victim {
            Victim::Leader => leader,
            Victim::Follower => site.cluster.others(leader)[0].id,
        };

        progress.phase(&format!("{fault:?}: node {node}, {victim:?}"));
        let calls = site.call_during(fault, node, load).await;
        progress.note(&format!("{calls} calls were permitted"));
        site.heal(fault, node).await;
    }
}

impl Site {
    async fn start(namespaces: Namespaces) -> Self {
        let cluster = Cluster::start_in(namespaces, default_settings()).await;
        let operator = &cluster.node(1).caller;
        seed::retailer(operator, ORG, 2).await;

        let identity = Identity::new("https://login.example/", "k1");
        changed(&cluster, &issuer(KeySource::Fixed(vec![identity.public()]))).await;
        let (key, revision) = Gateway::credential(operator, ORG).await;
        cluster.reached(revision).await;
        Self { cluster, key, bearer: identity.bearer(3_600, till("t1")) }
    }

    /// Starts the gateways, which then have all nodes in use, and causes a fault while they are
    /// called. Returns the number of calls.
    async fn call_during(&self, fault: Fault, node: u64, load: Load) -> usize {
        let gateways = join_all(KINDS.map(|kind| self.start_gateway(kind, load))).await;
        let callers = KINDS.iter().zip(&gateways).flat_map(|(kind, gateway)| {
            (0..load.callers).map(move |_| (*kind, gateway.connect(), AtomicUsize::new(0)))
        });
        let callers = Vec::from_iter(callers);

        // All callers start at once, which is an overload rather than a fault.
        let warm_up = callers.iter().map(|(kind, web, _)| {
            until("a first call of each caller", BOUND, async move || self.call(*kind, web).await)
        });
        join_all(warm_up).await;

        let counts =
            || Vec::from_iter(callers.iter().map(|(.., calls)| calls.load(Ordering::Relaxed)));
        let wait_for_calls = async |calls: usize| {
            let start = counts();
            until("calls of every caller", BOUND * 4, async || {
                counts().iter().zip(&start).try_for_each(|(now, start)| enough(now - start, calls))
            })
            .await;
        };
        let scenario = async {
            wait_for_calls(1).await;
            self.inject(fault, node).await;
            wait_for_calls(load.calls).await;
        };

        let calling = callers.iter().map(|(kind, web, calls)| {
            Box::pin(async move {
                loop {
                    if let Err(refusal) = self.call(*kind, web).await {
                        return format!("{kind:?} refused a call: {refusal}");
                    }
                    calls.fetch_add(1, Ordering::Relaxed);
                    tokio::time::sleep(THINK_TIME).await;
                }
            })
        });
        tokio::select! {
            (refusal, ..) = select_all(calling) => panic!("{fault:?}: {refusal}"),
            () = scenario => counts().iter().sum(),
        }
    }

    /// Causes a fault, and waits until it has taken effect.
    async fn inject(&self, fault: Fault, id: u64) {
        let node = self.cluster.node(id);
        match fault {
            Fault::Killed => node.process.kill(),
            Fault::Frozen => node.process.pause(),
            Fault::Unreachable => self.cluster.namespaces().cut(id, true),
            Fault::CutOffFromPeers => {
                for peer in self.cluster.others(id) {
                    self.cluster.namespaces().deafen(id, peer.id, true);
                }

                let web = Web::new(&node.web_addr, Some(&self.cluster.ca()));
                until("the node to be stale", BOUND, async || {
                    match web.send("GET", "/readyz", &[], "").await?.status {
                        503 => Ok(()),
                        status => Err(format!("status {status}")),
                    }
                })
                .await;
            }
        }
    }

    async fn heal(&self, fault: Fault, id: u64) {
        match fault {
            Fault::Killed => self.cluster.start_node(id).await,
            Fault::Frozen => self.cluster.node(id).process.resume(),
            Fault::Unreachable => self.cluster.namespaces().cut(id, false),
            // This deletes the rules for all peers.
            Fault::CutOffFromPeers => self.cluster.namespaces().deafen(id, id, false),
        }
    }

    async fn call(&self, kind: Kind, web: &Web) -> Result<(), String> {
        let mut headers = vec![("Authorization", self.bearer.as_str())];
        let mut path = CUSTOMER;
        if let Kind::Apisix = kind {
            // This is the request of the plugin `forward-auth`.
            path = "/authorize/forwarded";
            headers.push(("X-Bailiwick-Key", self.key.reveal()));
            headers.extend([("X-Forwarded-Method", "GET"), ("X-Forwarded-Uri", CUSTOMER)]);
        }

        let reply = web.send("GET", path, &headers, "").await?;
        if reply.status == 200 { Ok(()) } else { Err(format!("{} {}", reply.status, reply.text())) }
    }

    /// Starts a gateway, and waits until it permits a call.
    async fn start_gateway(&self, kind: Kind, load: Load) -> Proxy {
        let (name, words): (_, &[&str]) = match kind {
            Kind::Nginx => ("nginx", &NGINX),
            Kind::Apisix => ("apisix", &NGINX),
            Kind::Caddy => ("caddy", &CADDY),
            Kind::Traefik => ("traefik", &TRAEFIK),
            Kind::Envoy | Kind::EnvoyGateway => ("envoy", &ENVOY),
        };
        let (directory, [mut port, api_port, inner_port]) = configured(&self.cluster, name);
        let write = |name: &str, text: &str| fs::write(directory.path().join(name), text);
        if !load.keeps_timeouts {
            slow_down(directory.path());
        }

        match kind {
            Kind::Nginx => {
                let key = format!("proxy_set_header X-Bailiwick-Key {};", self.key.reveal());
                write("bailiwick-key.conf", &key).expect("written");
            }
            Kind::Apisix => {
                write("nginx.conf", AROUND_APISIX_LISTENER).expect("written");
                port = inner_port;
            }
            Kind::EnvoyGateway => {
                write("envoy.yaml", &translate_policy(directory.path())).expect("written");
                api(api_port).await;
            }
            Kind::Caddy | Kind::Traefik | Kind::Envoy => api(api_port).await,
        }

        let mut command = Program::new(words[0]);
        command.args(&words[1..]);
        let gateway = Proxy::start(command, &self.key, directory, port);
        let web = gateway.connect();
        until(&format!("{kind:?} to start"), BOUND, async || self.call(kind, &web).await).await;
        gateway
    }
}

const NGINX: [&str; 7] = ["nginx", "-p", ".", "-c", "nginx.conf", "-g", "daemon off;"];
const AROUND_APISIX_LISTENER: &str = "pid nginx.pid; error_log nginx.log; \
    events { worker_connections 4096; } http { include bailiwick.conf; }";

/// Lengthens the durations in a directory's configurations, so that a busy machine does not look
/// like a failed node.
fn slow_down(directory: &Path) {
    // The short timeouts cover TLS handshakes, which a debug build takes long over.
    let short = [" 200ms", " 0.2s", " 500ms", " 0.5s"];
    let scale = |word: &str| {
        let token = word.trim_end_matches(|c: char| !c.is_ascii_alphanumeric());
        let unit = ["ms", "s"].into_iter().find(|unit| token.ends_with(unit))?;
        let number: f64 = token.strip_suffix(unit)?.parse().ok()?;
        let scaled = format!("{:.3}", number * f64::from(SLOWDOWN));
        // nginx accepts only whole numbers.
        Some(format!("{}{}", scaled.trim_end_matches(".000"), &word[token.len() - unit.len()..]))
    };

    for file in fs::read_dir(directory).expect("the configuration") {
        let path = file.expect("a file").path();
        let text = fs::read_to_string(&path).expect("text");
        let text = short.iter().fold(text, |text, timeout| text.replace(timeout, " 1s"));

        let words = text.split_inclusive(char::is_whitespace);
        let text =
            String::from_iter(words.map(|word| scale(word).unwrap_or_else(|| word.to_owned())));
        // Envoy's timeout of an attempt has no unit.
        fs::write(path, text.replace("\"1000\"", &format!("\"{SLOWDOWN}000\""))).expect("written");
    }
}

/// `envoy.yaml` with the retries and the ejection that the controller of Envoy Gateway 1.10 derives
/// from the policy. It adds neither a host predicate nor active health checks.
fn translate_policy(directory: &Path) -> String {
    let read = |name: &str| -> Value {
        let text = fs::read_to_string(directory.join(name)).expect("text");
        serde_saphyr::from_str(text.split("\n---\n").next().expect("a document")).expect("YAML")
    };
    let seconds = |duration: &Value| {
        let text = duration.as_str().expect("a duration");
        let ms = text.strip_suffix("ms").map(|ms| ms.parse::<f64>().expect("a number"));
        ms.map_or(text.to_owned(), |ms| format!("{}s", ms / 1_000.0))
    };

    let policy = &read("envoy-gateway.yaml")["spec"]["extAuth"];
    let settings = &policy["grpc"]["backendSettings"];
    let retry = &settings["retry"];
    let backoff = &retry["perRetry"]["backOff"];
    let triggers = retry["retryOn"]["triggers"].as_array().expect("a list");
    let passive = &settings["healthCheck"]["passive"];

    let mut envoy = read("envoy.yaml");
    let filter = &mut envoy["static_resources"]["listeners"][0]["filter_chains"][0]["filters"][0];
    let service = &mut filter["typed_config"]["http_filters"][0]["typed_config"]["grpc_service"];
    service["initial_metadata"] = json!([service["initial_metadata"][0]]);
    service["timeout"] = policy["timeout"].clone();
    service["retry_policy"] = json!({
        "retry_on": Vec::from_iter(triggers.iter().filter_map(Value::as_str)).join(","),
        "num_retries": retry["numRetries"],
        "retry_back_off": {
            "base_interval": seconds(&backoff["baseInterval"]),
            "max_interval": seconds(&backoff["maxInterval"]),
        },
    });

    let cluster = &mut envoy["static_resources"]["clusters"][0];
    cluster["health_checks"] = json!([]);
    cluster["common_lb_config"] = json!({});
    cluster["circuit_breakers"] = json!({"thresholds": [{"max_retries": 1_024}]});
    cluster["connect_timeout"] = seconds(&settings["timeout"]["tcp"]["connectTimeout"]).into();
    cluster["outlier_detection"] = json!({
        "consecutive_5xx": passive["consecutive5XxErrors"],
        "max_ejection_percent": passive["maxEjectionPercent"],
        "interval": passive["interval"],
        "base_ejection_time": passive["baseEjectionTime"],
    });
    envoy.to_string()
}
