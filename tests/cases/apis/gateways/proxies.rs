//! Gateway programs that others make, with the configurations of `contrib/`, before an API that
//! tells what it got.

use std::convert::Infallible;
use std::path::Path;
use std::process::{Child, Command as Program, Stdio};

use bailiwick_policy::issuer::KeySource;
use bailiwick_policy::object::CredentialKind;
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::process::signal;
use bailiwick_tests::harness::script::Shell;
use bailiwick_tests::harness::web::Web;
use bailiwick_tests::harness::{
    BOUND, Cluster, Gateway, Identity, Progress, Settings, code, ports, seed, until,
};
use bailiwick_tests::tidy;
use bytes::Bytes;
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use serde_json::Value;
use tokio::net::TcpListener;

use super::{CUSTOMER, ORG, changed, credential, issuer, till};
use crate::support::{one_node, settings};

/// The command lines of the gateways, in the directory of their configuration.
pub const CADDY: [&str; 4] = ["caddy", "run", "--config", "Caddyfile"];
pub const ENVOY: [&str; 6] =
    ["envoy", "-c", "envoy.yaml", "--concurrency", "1", "--disable-hot-restart"];
pub const TRAEFIK: [&str; 2] = ["traefik", "--configFile=traefik.yaml"];

/// A gateway program on free ports.
pub struct Proxy {
    child: Child,
    address: String,
    web: Web,
    _directory: tempfile::TempDir,
}

/// Three nodes that print their decision logs, with request IDs.
pub fn logging_nodes() -> Settings {
    let variables = [
        ("BAILIWICK_DECISION_LOG_FILE", "-"),
        ("BAILIWICK_DECISION_LOG_ONE_IN", "1"),
        ("BAILIWICK_DECISION_LOG_IDENTITIES", "true"),
    ];
    let env = (1..=3).flat_map(|node| variables.map(|(name, value)| (node, name, value)));
    Settings { env: env.collect(), ..settings() }
}

/// Keeps Caddy from listening on every interface, and Traefik from looking for updates.
const ONLY_LOCAL: [(&str, &str); 2] = [
    (":8480 {", ":8480 {\n\tbind 127.0.0.1"),
    ("\nproviders:", "\nglobal: { checkNewVersion: false }\nproviders:"),
];

/// Copies a configuration into a directory of its own, with free ports and the nodes' addresses in
/// place of the ones that it has. Returns the ports for callers, of the API, and of the listener
/// through which a gateway asks the nodes, if it has one.
pub fn configured(cluster: &Cluster, name: &str) -> (tempfile::TempDir, [u16; 3]) {
    let directory = tempfile::tempdir().expect("a directory");
    let free = ports::free(3);
    let mut instead = Vec::from(ONLY_LOCAL.map(|(old, new)| (old.to_owned(), new.to_owned())));
    instead.extend((8480..).zip(&free).map(|(old, new)| (format!("{old}"), new.to_string())));
    instead.push(("/etc/caddy/".to_owned(), String::new()));
    if name == "caddy" && !caddy_has_trust_pools() {
        // The replacement that the Caddyfile describes for older versions.
        instead.push(("tls_trust_pool file".to_owned(), "tls_trusted_ca_certs".to_owned()));
    }
    for (port, node) in (7421..).zip(cluster.nodes()) {
        let for_envoy = node.web_addr.replace(':', ", port_value: ");
        instead.push((format!("127.0.0.1:{port}"), node.web_addr.clone()));
        instead.push((format!("127.0.0.1, port_value: {port}"), for_envoy));
    }
    for file in
        std::fs::read_dir(tidy::root().join("contrib").join(name)).expect("the configuration")
    {
        let file = file.expect("a file").path();
        let text = std::fs::read_to_string(&file).expect("text");
        let text = instead.iter().fold(text, |text, (old, new)| text.replace(old, new));
        std::fs::write(directory.path().join(file.file_name().expect("a name")), text)
            .expect("written");
    }
    std::fs::copy(cluster.ca(), directory.path().join("bailiwick-ca.pem")).expect("copied");
    (directory, [free[0], free[1], free[2]])
}

fn caddy_has_trust_pools() -> bool {
    let modules = Program::new("caddy").arg("list-modules").output().expect("Caddy runs");
    String::from_utf8_lossy(&modules.stdout).contains("tls.ca_pool.source.file")
}

/// What operators set for their own sites, beside Bailiwick's files. None of it may decide whether
/// a call is let through.
const SITE: [(&str, &str); 2] = [
    (
        "include bailiwick.conf;",
        "include bailiwick.conf; proxy_cache_path cache keys_zone=site:1m; proxy_cache site; proxy_cache_valid 200 1m; proxy_ignore_headers Cache-Control; proxy_intercept_errors on;",
    ),
    (
        "include authorize.conf;",
        "include authorize.conf; satisfy any; allow all; error_page 502 504 = @sorry; location @sorry { return 200; }",
    ),
];

impl Proxy {
    pub fn start(
        mut command: Program,
        key: &Token,
        directory: tempfile::TempDir,
        port: u16,
    ) -> Self {
        // Caddy takes commands there, and would take them on a fixed port.
        command.env("CADDY_ADMIN", "unix/caddy.sock");
        command
            .current_dir(directory.path())
            .env("HOME", directory.path())
            .env("BAILIWICK_KEY", key.reveal());
        let child = command
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .expect("`scripts/test` installs gateways");
        let address = format!("127.0.0.1:{port}");
        Self { child, web: Web::new(&address, None), address, _directory: directory }
    }

    /// A caller with a connection of its own.
    pub fn connect(&self) -> Web {
        Web::new(&self.address, None)
    }

    /// nginx, which also stands for the API.
    pub fn nginx(cluster: &Cluster, key: &Token, callers: &str) -> Self {
        let (directory, [port, ..]) = configured(cluster, "nginx");
        let write = |name: &str, text: String| {
            std::fs::write(directory.path().join(name), text).expect("written")
        };
        write(
            "bailiwick-nodes.conf",
            cluster
                .nodes()
                .iter()
                .map(|node| format!("server {} max_fails=0;\n", node.web_addr))
                .collect(),
        );
        write("bailiwick-key.conf", format!("proxy_set_header X-Bailiwick-Key {};", key.reveal()));
        write("callers.conf", callers.to_owned());
        let main = std::fs::read_to_string(directory.path().join("nginx.conf")).expect("text");
        write("nginx.conf", SITE.iter().fold(main, |text, (ours, site)| text.replace(ours, site)));
        let mut command = Program::new("nginx");
        command.arg("-p").arg(directory.path()).args(["-c", "nginx.conf", "-g", "daemon off;"]);
        Self::start(command, key, directory, port)
    }

    /// Calls the API. Returns the status and the body.
    pub async fn call(
        &self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
    ) -> Result<(u16, String), String> {
        self.web.send(method, path, headers, "").await.map(|reply| (reply.status, reply.text()))
    }

    /// Repeats a call while the gateway fails closed, as it does if a busy node answers late.
    async fn decided(&self, method: &str, path: &str, headers: &[(&str, &str)]) -> (u16, String) {
        until("a decision", BOUND, async || match self.call(method, path, headers).await? {
            (503, body) => Err(format!("503 {body}")),
            answer => Ok(answer),
        })
        .await
    }

    /// Asserts that a call's IDs reach the decision log of one of the [`logging_nodes`].
    pub async fn assert_ids_are_logged(&self, cluster: &Cluster, bearer: &str) {
        let request_id = "order-4711";
        let trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
        let headers =
            [("Authorization", bearer), ("X-Request-ID", request_id), ("traceparent", trace)];
        Self::seen(Ok(self.decided("GET", CUSTOMER, &headers).await), 200, CUSTOMER);

        until("a decision with both IDs", BOUND, async || {
            let logs: String = cluster.nodes().iter().map(|node| node.process.log_text()).collect();
            let mut lines =
                logs.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
            let traced = lines.find(|line| line["traceparent"] == trace);
            match traced {
                Some(line) if line["request_id"] == request_id => Ok(()),
                other => Err(format!("{other:?}")),
            }
        })
        .await;
    }

    /// Asserts the status of a call, and that its body has this text.
    #[track_caller]
    pub fn seen(seen: Result<(u16, String), String>, status: u16, text: &str) {
        let (got, body) = seen.expect("an answer");
        assert!(
            got == status && body.contains(text),
            "wanted {status} with `{text}`, not {got}: {body}"
        );
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        signal(self.child.id(), libc::SIGTERM);
        self.child.wait().expect("the gateway ends");
    }
}

/// An API that answers every call with its method, its path and its headers, each on a line.
pub async fn api(port: u16) {
    let listener = TcpListener::bind(("127.0.0.1", port)).await.expect("the port is free");
    tokio::spawn(async move {
        while let Ok((stream, _from)) = listener.accept().await {
            tokio::spawn(http1::Builder::new().serve_connection(
                TokioIo::new(stream),
                service_fn(async |call: Request<Incoming>| {
                    let headers = call.headers().iter().map(|(name, value)| {
                        format!("\n{name}: {}", String::from_utf8_lossy(value.as_bytes()))
                    });
                    Ok::<_, Infallible>(Response::new(Full::new(Bytes::from(format!(
                        "{} {}{}",
                        call.method(),
                        call.uri(),
                        headers.collect::<String>()
                    )))))
                }),
            ));
        }
    });
}

/// An address that callers claim to call from.
const ELSEWHERE: &str = "192.0.2.7";
/// The only one of the [`forwarded_headers`] that the API may get for a call of the till.
const GENUINE_HEADERS: [&str; 1] = ["x-bailiwick-subject: till:s1/t1"];

/// What the API is told about the caller: the headers that it may take for Bailiwick's, those that
/// change what was called, and those that have the address [`ELSEWHERE`].
fn forwarded_headers(body: &str) -> Vec<String> {
    let headers = body
        .lines()
        .skip(1)
        .filter_map(|line| line.split_once(": ").filter(|(_name, value)| !value.is_empty()));
    let readings = headers.map(|(name, value)| {
        (name.replace(|sign: char| !sign.is_ascii_alphanumeric(), "-"), value)
    });
    let matter = |name: &str, value: &str| {
        let of_ours = name.starts_with("x-bailiwick")
            && (value == "made-up"
                || !["x-bailiwick-reason", "x-bailiwick-revision"].contains(&name));
        let is_changed = name.contains("override")
            || ["x-http-method", "x-original-url", "x-rewrite-url", "upgrade"].contains(&name);
        of_ours || is_changed || value.contains(ELSEWHERE)
    };
    readings
        .filter(|(name, value)| matter(name, value))
        .map(|(name, value)| format!("{name}: {value}"))
        .collect()
}

/// The path that the most lenient API would take this for: decoded until nothing is left to decode,
/// without parameters, its dots and empty segments resolved.
fn leniently(path: &str) -> String {
    let mut path = path.split(['?', '#']).next().unwrap_or_default().to_owned();
    while let Some(at) = path.find('%') {
        let byte = path.get(at + 1..at + 3).and_then(|digits| u8::from_str_radix(digits, 16).ok());
        path.replace_range(
            at..(at + 3).min(path.len()),
            &byte.map_or_else(String::new, |byte| char::from(byte).to_string()),
        );
    }
    let mut segments = Vec::new();
    for segment in
        path.split(['/', '\\']).map(|segment| segment.split(';').next().unwrap_or_default())
    {
        match segment {
            "" | "." => (),
            ".." => drop(segments.pop()),
            other => segments.push(other),
        }
    }
    segments.join("/")
}

pub fn is_installed(program: &str) -> bool {
    Program::new(program).arg("--help").stdout(Stdio::null()).stderr(Stdio::null()).status().is_ok()
}

/// Starts a gateway with this command line, and checks what is promised of every gateway.
async fn check_gateway(words: &[&str]) {
    let progress = Progress::begin();
    let (&program, arguments) = words.split_first().expect("a program");
    if !is_installed(program) {
        return progress.skipped(&format!("{program} is not installed: run scripts/test"));
    }

    let cluster = Cluster::start(logging_nodes()).await;
    let operator = &cluster.node(1).caller;
    seed::retailer(operator, ORG, 2).await;
    let identity = Identity::new("https://login.example/", "k1");
    changed(&cluster, &issuer(KeySource::Fixed(vec![identity.public()]))).await;
    let (key, revision) = Gateway::credential(operator, ORG).await;
    cluster.reached(revision).await;

    let (directory, [port, api_port, _]) = configured(&cluster, program);
    api(api_port).await;
    let command = || {
        let mut command = Program::new(program);
        command.args(arguments);
        command
    };
    let gateway = Proxy::start(command(), &key, directory, port);
    let good = identity.bearer(600, till("t1"));
    let token = ("Authorization", good.as_str());
    wait_for_status(&gateway, token, 200).await;

    progress.phase("a call's IDs reach the decision log");
    gateway.assert_ids_are_logged(&cluster, &good).await;

    progress.phase("callers forge what only the gateway may send");
    forged_headers_do_not_reach_the_api(&gateway, token).await;
    forged_identities_are_refused(&gateway).await;

    progress.phase("a caller's own key goes no further than the gateway");
    caller_keys_are_stripped(&cluster, &gateway, &good).await;

    progress.phase("a permit with obligations passes only where the gateway declares them");
    let cashier = cashier_with_obligations(&cluster).await;
    let cashier = ("Authorization", cashier.as_str());
    undeclared_obligations_are_denied(&gateway, cashier).await;
    {
        let (directory, [port, api_port, _]) = configured(&cluster, program);
        declare_obligations(directory.path());
        api(api_port).await;
        let declaring = Proxy::start(command(), &key, directory, port);
        wait_for_status(&declaring, token, 200).await;

        let answer = declaring.decided("GET", ORDERS, &[cashier]).await;
        Proxy::seen(Ok(answer), 200, "x-bailiwick-places: store:s1");
    }

    progress.phase("paths that the API may read differently from Bailiwick");
    ambiguous_paths_reach_no_other_endpoint(&gateway, token).await;

    // Traefik cannot choose a status by a header.
    if program != "traefik" {
        progress.phase("a refused key of the gateway is an outage");
        let (directory, [port, ..]) = configured(&cluster, program);
        let unknown = Proxy::start(command(), &Token::generate(), directory, port);
        wait_for_outage(&unknown, token, "gateway_refused").await;
    }

    progress.phase("a node is killed: the others answer");
    let leader = cluster.leader().await;
    let (killed, last) = (cluster.others(leader)[0].id, cluster.others(leader)[1].id);
    cluster.node(killed).process.kill();
    for _ in 0..20 {
        Proxy::seen(gateway.call("GET", CUSTOMER, &[token]).await, 200, CUSTOMER);
    }

    progress.phase("the majority is gone: no call is decided, and none is let through");
    cluster.node(last).process.kill();
    wait_for_status(&gateway, token, 503).await;
    cluster.node(leader).process.kill();
    wait_for_status(&gateway, token, 503).await;

    progress.phase("a node returns with `serve_stale_ms`: the API learns the age of the policy");
    cluster.node(leader).process.set_env("BAILIWICK_SERVE_STALE_MS", Some("3600000"));
    cluster.start_node(leader).await;
    wait_for_status(&gateway, token, 200).await;
    api_learns_the_true_staleness(&gateway, token).await;
}

/// The name and the value of an HTTP header.
type Header<'a> = (&'a str, &'a str);

/// Waits until the gateway answers 503 with this reason.
pub async fn wait_for_outage(gateway: &Proxy, token: Header<'_>, reason: &str) {
    let expected = format!(r#"{{"code":4001,"reason":"{reason}"}}"#);
    until(&format!("the gateway to answer {expected}"), BOUND, async || {
        match gateway.call("GET", CUSTOMER, &[token]).await? {
            (503, body) if body.trim() == expected => Ok(()),
            other => Err(format!("{other:?}")),
        }
    })
    .await;
}

async fn wait_for_status(gateway: &Proxy, token: Header<'_>, status: u16) {
    until(&format!("the gateway to answer {status}"), BOUND, async || {
        match gateway.call("GET", CUSTOMER, &[token]).await? {
            (seen, _body) if seen == status => Ok(()),
            other => Err(format!("{other:?}")),
        }
    })
    .await;
}

async fn forged_headers_do_not_reach_the_api(gateway: &Proxy, token: Header<'_>) {
    let made_up = [
        ("X-Bailiwick-Subject", "user:ada"),
        ("X-Bailiwick-Obligations", "made-up"),
        ("X-Bailiwick-Places", "made-up"),
        ("X-Bailiwick-Key", "made-up"),
        ("X-Bailiwick-Reason", "made-up"),
        ("X-Bailiwick-Would-Deny", "made-up"),
        ("X-Bailiwick-Stale", "made-up"),
        ("X_Bailiwick_Subject", "user:ada"),
        ("X.Bailiwick.Subject", "user:ada"),
        ("X-Bailiwick_Obligations", "made-up"),
        ("X`Bailiwick`Subject", "user:ada"),
        ("X-Forwarded-Uri", "/v2/tasks"),
        ("X-Forwarded-Method", "GET"),
        ("X-Original-URL", "/v2/tasks"),
        ("X-Rewrite-URL", "/v2/tasks"),
        ("X-HTTP-Method-Override", "DELETE"),
        ("X-HTTP-Method", "DELETE"),
        ("X-Method-Override", "DELETE"),
        ("X-Forwarded-For", ELSEWHERE),
        ("X-Real-IP", ELSEWHERE),
        ("Forwarded", ELSEWHERE),
        ("Connection", "X-Bailiwick-Subject"),
        ("Connection", "close, x-bailiwick-obligations"),
    ];
    for header in made_up {
        let (status, body) = gateway.decided("GET", CUSTOMER, &[token, header]).await;
        assert!(
            status == 400 || (status == 200 && forwarded_headers(&body) == GENUINE_HEADERS),
            "{header:?}: {status} {body}"
        );
        let (status, body) = gateway.decided("DELETE", CUSTOMER, &[token, header]).await;
        assert!(
            status == 400 || (status == 403 && body.contains(r#"{"code":4000,"reason":"#)),
            "{header:?}: {status} {body}"
        );
        let (status, body) = gateway.decided("GET", CUSTOMER, &[header]).await;
        assert!(
            status == 400 || (status == 401 && body.contains("caller_unknown")),
            "{header:?}: {status} {body}"
        );
    }

    let tunnel = gateway
        .decided("GET", CUSTOMER, &[token, ("Connection", "Upgrade"), ("Upgrade", "h2c")])
        .await;
    assert!(
        tunnel.0 == 400 || (tunnel.0 == 200 && forwarded_headers(&tunnel.1) == GENUINE_HEADERS),
        "{tunnel:?}"
    );
}

async fn forged_identities_are_refused(gateway: &Proxy) {
    let forged = Identity::new("https://login.example/", "k1").bearer(600, till("t1"));
    Proxy::seen(
        Ok(gateway.decided("GET", CUSTOMER, &[("Authorization", &forged)]).await),
        401,
        "credential_refused",
    );

    let trusting = format!("{CUSTOMER}?trust=subject,certificate");
    Proxy::seen(
        Ok(gateway.decided("GET", &trusting, &[("X-Bailiwick-Subject", "till:s1/t1")]).await),
        401,
        "caller_unknown",
    );
}

async fn caller_keys_are_stripped(cluster: &Cluster, gateway: &Proxy, good: &str) {
    let owner = credential(
        cluster,
        "ada-laptop",
        CredentialKind::User { org: code(ORG), user: code("ada") },
    )
    .await;
    let (status, body) = gateway
        .decided("GET", CUSTOMER, &[("Authorization", &format!("Bearer {}", owner.reveal()))])
        .await;
    assert!(
        status == 200 && body.contains("x-bailiwick-subject: user:ada") && !body.contains("bw_"),
        "{status} {body}"
    );

    let (_, body) = gateway.decided("GET", CUSTOMER, &[("Authorization", good)]).await;
    assert!(body.contains(good), "a token of an identity provider is for the API, too: {body}");
}

const ORDERS: &str = "/v2/store-orders";

/// Creates a user who may list [`ORDERS`] only for one store. Returns their `Authorization` header.
async fn cashier_with_obligations(cluster: &Cluster) -> String {
    let key = Shell::new(cluster, &settings()).output(&format!(
        "acme() {{ operator --org {ORG} --yes \"$@\" >&2; }}
        acme endpoint create GET {ORDERS} --scopes order.order_read
        acme user create kit --place store:s1
        acme user-group create Cashiers
        acme user-group controls add Cashiers 'Orders Viewer'
        acme user-group members add Cashiers kit
        acme credential create user kit --user kit --token-out kit.token
        cat kit.token"
    ));
    cluster.equal().await;
    format!("Bearer {key}")
}

async fn undeclared_obligations_are_denied(gateway: &Proxy, cashier: Header<'_>) {
    let claimed = [cashier, ("X-Bailiwick-Obligations", "places"), ("obligations", "places")];
    for path in [ORDERS, &format!("{ORDERS}?obligations=places")] {
        let answer = gateway.decided("GET", path, &claimed).await;
        Proxy::seen(Ok(answer), 403, "obligations_unsupported");
    }
}

/// Follows the comments in a configuration, to declare `own_only` and `places`.
fn declare_obligations(directory: &Path) {
    let declared = "/authorize/obligations=own_only,places/forwarded\n";
    for name in ["Caddyfile", "dynamic.yaml", "envoy.yaml"] {
        let file = directory.join(name);
        let Ok(text) = std::fs::read_to_string(&file) else { continue };

        let text = text
            .replace("/authorize/forwarded\n", declared)
            .replace("# typed_per_filter_config", "typed_per_filter_config")
            .replace("                #   ", "                  ");
        std::fs::write(file, text).expect("written");
    }
}

async fn ambiguous_paths_reach_no_other_endpoint(gateway: &Proxy, token: Header<'_>) {
    let plain =
        ["/v2/customers/4%32", "/v2/customers/42?x=/../../tasks", "/v2/customers/42?x=%2e%2e"];
    let crooked = [
        "/v2/customers/../tasks",
        "/v2/customers/42/../../tasks",
        "/v2/customers/%2e%2e/tasks",
        "/v2/customers/.%2E/tasks",
        "/v2/customers/..%2ftasks",
        "/v2/customers/42%2f..%2f..%2ftasks",
        "/v2/customers/%252e%252e%252ftasks",
        "/v2/customers/..%5ctasks",
        "/v2/customers/42;/../../tasks",
        "/v2/customers/..;/tasks",
        "/v2/customers/42%00",
        "//v2/customers/42",
        "/v2//tasks/../customers/42",
        "/v2/customers/42/.",
    ];

    for path in plain.iter().chain(&crooked) {
        let (status, body) = gateway.decided("GET", path, &[token]).await;
        let got = body
            .lines()
            .next()
            .and_then(|line| line.split_once(' '))
            .map(|(_method, path)| leniently(path));
        let is_judged = status == 200 && got.as_deref() == Some("v2/customers/42");
        assert!(
            is_judged || ([400, 403, 404].contains(&status) && !plain.contains(path)),
            "{path}: {status} {body}"
        );
    }
}

async fn api_learns_the_true_staleness(gateway: &Proxy, token: Header<'_>) {
    let forged = [token, ("X-Bailiwick-Stale", "0")];
    let (_, body) = gateway.call("GET", CUSTOMER, &forged).await.expect("an answer");
    let ages = body.lines().filter_map(|line| line.strip_prefix("x-bailiwick-stale: "));
    let ages: Vec<u64> = ages.map(|age| age.parse().expect("milliseconds")).collect();
    assert!(matches!(ages[..], [age] if age > 5_000), "{body}");
}

#[tokio::test(flavor = "multi_thread")]
async fn caddy_forwards_only_what_was_authorized() {
    check_gateway(&CADDY).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn envoy_forwards_only_what_was_authorized() {
    check_gateway(&ENVOY).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn traefik_forwards_only_what_was_authorized() {
    check_gateway(&TRAEFIK).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nginx_tells_a_caller_when_to_retry_after_the_quota() {
    let mut settings = one_node();
    settings.shares.checks_per_s = Some(2);
    let cluster = Cluster::start(settings).await;
    seed::retailer(&cluster.node(1).caller, ORG, 1).await;
    let (key, revision) = Gateway::credential(&cluster.node(1).caller, ORG).await;
    cluster.reached(revision).await;
    let nginx = Proxy::nginx(&cluster, &key, "");

    let refusal = until("the quota to be exceeded", BOUND, async || {
        let reply = nginx.web.send("GET", CUSTOMER, &[], "").await?;
        if reply.text().contains("overloaded") { Ok(reply) } else { Err(reply.text()) }
    })
    .await;
    assert_eq!((refusal.status, refusal.header("retry-after").as_deref()), (503, Some("1")));
}
