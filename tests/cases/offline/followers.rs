//! A follower process behind nginx, from its enrolment to its revocation.

use bailiwick_policy::command::Command;
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::nginx::Nginx;
use bailiwick_tests::harness::script::Shell;
use bailiwick_tests::harness::web::Web;
use bailiwick_tests::harness::*;

use crate::support::settings;

async fn until_printed(shell: &Shell, script: &str, text: &str) {
    until(text, BOUND, async || {
        let printed = shell.output(&format!("{script} 2>&1 || true"));
        if printed.contains(text) { Ok(()) } else { Err(printed) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nginx_keeps_answering_while_the_cluster_is_stopped() {
    let progress = Progress::begin();
    let cluster = Cluster::start(settings()).await;
    cluster.reached(seed::retailer(&cluster.node(1).caller, "acme", 3).await).await;
    let shell = Shell::new(&cluster, &settings());
    let key = shell.output("operator --org acme credential create enforcement-point gate --place s1 --token-out gate.token >&2
        operator --org acme follower create shop --place store:s1 --enforcement-point gate --token-out shop.token >&2
        operator --org acme follower create idle --where 's2' --token-out keys >&2
        test -s keys/idle-s2.token; cat gate.token");
    let address = format!("127.0.0.1:{}", ports::free(1)[0]);
    let follower = shell.follow(&cluster, &address);
    let servers = ("http", std::slice::from_ref(&address));
    let nginx = Nginx::before(
        servers,
        &cluster.ca(),
        &Token::parse(&key).expect("a key"),
        "k",
        "till:s1/t1",
    );
    let api = Web::new(&nginx.address, None);
    let answers = async |path: &str, status: u16| {
        until(&format!("{path} gets {status}"), BOUND, async || {
            let reply = api.send("GET", path, &[("x-api-key", "k")], "").await?;
            if reply.status == status { Ok(()) } else { Err(format!("{reply:?}")) }
        })
        .await;
    };
    shell.output("operator --org acme store allocate --group Instore s1");
    answers("/v2/unknown", 403).await;
    shell.output("operator --org acme store allocate --group Admin s1");
    answers("/v2/tasks", 200).await;

    progress.phase("a user's certificate is not skipped in favour of the gateway's word");
    let (kind, secret) = (
        CredentialKind::User { org: code("acme"), user: code("ada") },
        Secret::CertificateFingerprint([0x11; 32]),
    );
    cluster
        .node(1)
        .caller
        .change(&Command::CreateCredential { id: code("card"), label: code("Card"), kind, secret })
        .await;
    for (digit, status) in
        [("1", "HTTP/1.1 401"), ("2", "x-bailiwick-staleness-ms"), ("2", "HTTP/1.1 200")]
    {
        let certificate = digit.repeat(64);
        let call = format!(
            "curl -si --noproxy '*' {address}/authorize/original/trust=subject,certificate \
             -H 'X-Bailiwick-Key: {key}' -H 'X-Original-Method: GET' -H 'X-Original-URI: /v2/tasks' \
             -H 'X-Bailiwick-Subject: till:s1/t1' -H 'X-Bailiwick-Certificate: {certificate}'"
        );
        until_printed(&shell, &call, status).await;
    }

    progress.phase("its key does nothing else, and head office sees who is missing");
    cluster.equal().await;
    until_printed(&shell, "bailiwick --token-file shop.token whoami", "can only be used with")
        .await;
    until_printed(
        &shell,
        "bailiwick --token-file shop.token check till:s1/t1 GET /",
        "can only be used with",
    )
    .await;
    until_printed(&shell, "operator --org acme follower list", "current").await;
    until_printed(
        &shell,
        "operator --org acme --dry-run store suspend s2",
        "cannot reach 1 follower now: `idle-s2`",
    )
    .await;
    assert!(
        !shell.output("operator --org acme --dry-run store suspend s1 2>&1").contains("follower")
    );
    until_printed(&shell, "operator --org acme audit usage --unused 1", "is missing: idle-s2")
        .await;

    progress.phase("the cluster stops, and the follower is killed and restarted");
    cluster.nodes().iter().for_each(|node| node.process.kill());
    answers("/v2/tasks", 200).await;
    drop(follower);
    let _follower = shell.follow(&cluster, &address);
    answers("/v2/tasks", 200).await;
    answers("/v2/while-offline", 403).await;

    progress.phase("the cluster returns, and learns what has happened");
    for node in cluster.nodes() {
        cluster.start_node(node.id).await;
    }
    cluster.fresh().await;
    until_printed(&shell, "operator --org acme audit denies", "/v2/while-offline").await;
    until_printed(&shell, "operator --org acme audit usage | grep -v ^never", "allocation").await;
    shell.output("operator --org acme store suspend s1 --yes");
    answers("/v2/tasks", 403).await;

    shell.output("operator --org acme follower revoke shop");
    until_printed(&shell, "cat follower.log", "was revoked").await;
    assert_eq!(shell.output("ls copy"), "follower.lock");
}
