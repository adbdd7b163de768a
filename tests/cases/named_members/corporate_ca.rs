//! A company's PKI, whose root has one intermediate CA for the cluster and one for everyone else.

use std::path::Path;

use bailiwick_rpc::tls::KeyFiles;
use bailiwick_tests::harness::process::NodeProcess;
use bailiwick_tests::harness::{BOUND, Cli, ports, until};
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair};

use crate::support::settings;

struct Ca {
    pem: String,
    issuer: Issuer<'static, KeyPair>,
}

impl Ca {
    fn new(name: &str, parent: Option<&Self>) -> Self {
        let (mut params, key) = (CertificateParams::default(), KeyPair::generate().expect("a key"));
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let certificate = match parent {
            Some(parent) => params.signed_by(&key, &parent.issuer),
            None => params.self_signed(&key),
        };
        Self { pem: certificate.expect("signed").pem(), issuer: Issuer::new(params, key) }
    }

    /// Writes `STEM.key`, and `STEM.pem` with the certificate followed by this CA's.
    fn issue(&self, directory: &Path, stem: &str, names: &[&str]) -> KeyFiles {
        let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
        let (params, key) = (CertificateParams::new(names), KeyPair::generate().expect("a key"));
        let certificate = params.expect("names").signed_by(&key, &self.issuer).expect("signed");
        let file = |extension: &str| directory.join(format!("{stem}.{extension}"));
        std::fs::write(file("pem"), certificate.pem() + &self.pem).expect("written");
        std::fs::write(file("key"), key.serialize_pem()).expect("written");
        KeyFiles { certificate: file("pem"), key: file("key") }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_peer_ca_can_issue_a_node_certificate() {
    let directory = tempfile::tempdir().expect("a directory");
    let (home, settings) = (directory.path(), settings());
    let root = Ca::new("root", None);
    let (dedicated, general) = (Ca::new("cluster", Some(&root)), Ca::new("general", Some(&root)));
    std::fs::write(home.join("root.pem"), &root.pem).expect("written");
    std::fs::write(home.join("cluster.pem"), &dedicated.pem).expect("written");
    dedicated.issue(home, "node", &["peer.corp.example", "127.0.0.1"]);
    general.issue(home, "other-shared", &["peer.corp.example"]);
    general.issue(home, "other-n1", &["n1.shop.bailiwick.internal"]);
    let operator = general.issue(home, "operator", &["ines.corp.example"]);

    let ports = ports::free(2);
    let [peer, client] = [0, 1].map(|index| format!("127.0.0.1:{}", ports[index]));
    let configure = |stem: &str| {
        let (file, home) = (home.join(format!("{stem}.toml")), home.display());
        let text = format!(
            "cluster = 'shop'\nnode = 1\ndata = '{home}/data'\npeer_listen = '{peer}'\n\
             client_listen = '{client}'\nfirst_operator = '{home}/operator.pem'\n\
             initial_members = [{{ peer = '{peer}', client = '{client}' }}]\n\
             [tls]\nca = '{home}/root.pem'\npeer_name = 'peer.corp.example'\n\
             certificate = '{home}/{stem}.pem'\nkey = '{home}/{stem}.key'\n"
        );
        std::fs::write(&file, text).expect("written");
        file
    };
    let node = NodeProcess::new(&settings.node_program, configure("node"), home.join("node.log"));
    let (nodes, ca) = ([client.clone()], home.join("root.pem"));
    let cli = Cli::new(&settings.console_program, home, &nodes, &ca, &operator, "shop");
    let start = async || {
        node.start();
        until("the operator authenticates", BOUND, async || {
            let ran = cli.run(&["whoami"]);
            if ran.code == 0 { Ok(()) } else { Err(format!("{ran}\n{}", node.tail())) }
        })
        .await;
    };
    let request_token = |stem: &str, id: &str| {
        let config = configure(stem).display().to_string();
        Cli::bare(&settings.node_program, home).run(&["operator", id, "--config", &config])
    };

    let config = configure("node").display().to_string();
    let ran = Cli::bare(&settings.node_program, home).run(&["check-config", "--config", &config]);
    assert!(ran.code == 1 && ran.stderr.contains("`tls.peer_ca` is required"), "{ran}");

    node.set_env("BAILIWICK_TLS_PEER_CA", ca.to_str());
    start().await;
    for stem in ["other-shared", "other-n1"] {
        let ran = request_token(stem, stem);
        assert_eq!(ran.code, 0, "every intermediate of the root counts: {ran}");
    }

    assert!(node.stop(BOUND).success());
    node.set_env("BAILIWICK_TLS_PEER_CA", home.join("cluster.pem").to_str());
    start().await;
    for stem in ["other-shared", "other-n1"] {
        let ran = request_token(stem, "refused");
        assert!(ran.code == 1 && ran.stderr.contains("failed the TLS handshake"), "{ran}");
    }
    let own = request_token("node", "rescue");
    assert_eq!(own.code, 0, "{own}");
}
