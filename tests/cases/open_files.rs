//! A node with a hard limit of 1,024 open files, and clients that never close their connections.

use bailiwick_tests::harness::script::Shell;
use bailiwick_tests::harness::web::Web;
use bailiwick_tests::harness::*;
use tokio::net::TcpStream;

use crate::support::one_node;

const OPEN_FILES: usize = 1_024;

#[tokio::test(flavor = "multi_thread")]
async fn idle_connections_lock_out_neither_the_cli_nor_probes() {
    bailiwick_node::process::raise_open_file_limit();
    let cluster = Cluster::start(one_node()).await;
    let shell = Shell::new(&cluster, &one_node());
    let token = shell.output("operator credential create metrics monitor --token-out t >&2; cat t");
    restart_with_hard_limit(&cluster, &shell).await;

    // A monitor opens a connection for each request. Those that exceed its quota stay open too.
    let node = cluster.node(1);
    let bearer = format!("Bearer {token}");
    let mut monitors = Vec::new();
    for count in 0..OPEN_FILES {
        let path = if count % 4 == 0 { "/metrics" } else { "/readyz" };
        let monitor = Web::new(&node.web_addr, Some(&cluster.ca()));
        let reply = monitor.send("GET", path, &[("authorization", &bearer)], "").await;
        assert!(reply.is_ok(), "connection {count}: {reply:?}");
        monitors.push(monitor);
    }

    let mut silent = Vec::new();
    for address in [&node.client_addr, &node.peer_addr] {
        for _ in 0..OPEN_FILES / 4 {
            silent.push(TcpStream::connect(address).await.expect("a connection"));
        }
    }

    shell.output("operator org create acme --name Acme --owner ada; operator cluster backup file");
    let probe = Web::new(&node.web_addr, Some(&cluster.ca()));
    assert_eq!(probe.send("GET", "/readyz", &[], "").await.expect("a reply").status, 200);
    assert!(!node.process.log_text().contains("Too many open files"));
}

async fn restart_with_hard_limit(cluster: &Cluster, shell: &Shell) {
    shell.output(&format!(
        r#"printf '#!/bin/sh\nulimit -n {OPEN_FILES} && exec %s "$@"' "$PWD/bin/bailiwick-node" >limited
        chmod +x limited"#
    ));

    cluster.stop(1);
    cluster.node(1).process.set_program(&cluster.directory().join("limited"));
    cluster.start_node(1).await;
    cluster.fresh().await;
}
