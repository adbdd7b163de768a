//! The directories that `follower enrol` writes, and the followers that start from them.

use bailiwick_tests::harness::script::{Background, Shell};
use bailiwick_tests::harness::*;
use serde_json::json;

use crate::support::{one_node, settings, until_printed};

pub const PERMIT: &str = "permit_scope";
const CHECKSUMS: &str = "sha256sum shops/ca/* shops/shop-s1/*";
const STAFF: &str = "
    for user in kim lee; do
        operator --org acme user create $user --place store:s1 --place store:s2 --place store:s3
    done
    operator --org acme user-group create Cashiers
    operator --org acme user-group members add Cashiers kim lee
    operator --org acme rule create till --group Cashiers --allow refund/issue \
        --if 'resource.amount in 0..50'";

/// A cluster with 20 stores. `kim` and `lee` refund up to 50 at `s1`, `s2` and `s3`.
pub async fn retailer(nodes: Settings) -> (Cluster, Shell) {
    let cluster = Cluster::start(nodes).await;
    cluster.reached(seed::retailer(&cluster.node(1).caller, "acme", 20).await).await;

    let shell = Shell::new(&cluster, &settings());
    shell.output(STAFF);
    (cluster, shell)
}

/// The command that enrols stores into the directory `shops`.
pub fn enrol(upstream: &str, options: &str) -> String {
    format!(
        "operator --org acme follower enrol shop --out shops --upstream https://{upstream} \
         --host '{{store}}.shops.test' {options}"
    )
}

/// A shop's computer, with a copy of its directory under the store's code.
pub struct Computer<'a> {
    shell: &'a Shell,
    store: &'a str,
    port: u16,
}

impl<'a> Computer<'a> {
    pub fn install(shell: &'a Shell, store: &'a str) -> Self {
        shell.output(&format!(
            "cp -a shops/shop-{store} {store}
            env -u BAILIWICK_CA bailiwick-node check-config --config {store}/follower.toml"
        ));
        Self { shell, store, port: ports::free(1)[0] }
    }

    pub fn start(&self, options: &str) -> Background {
        let Self { shell, store, port } = self;
        shell.spawn(&format!(
            "env -u BAILIWICK_CA bailiwick-node follow --config {store}/follower.toml \
             --web-listen 127.0.0.1:{port} {options} 2>>{store}.log"
        ))
    }

    /// The command that asks over TLS whether a user may refund an amount.
    pub fn refund(&self, user: &str, amount: u32) -> String {
        let Self { store, port, .. } = self;
        let properties = json!({"place": format!("store:{store}"), "amount": amount});
        let body = json!({
            "subject": {"type": "user", "id": user},
            "action": {"name": "issue"},
            "resource": {"type": "refund", "id": format!("receipt-{amount}"), "properties": properties},
        });

        format!(
            "curl -sS --http1.1 --noproxy '*' --cacert {store}/server-ca.pem \
             --resolve {store}.shops.test:{port}:127.0.0.1 \
             https://{store}.shops.test:{port}/access/v1/evaluation \
             -H \"Authorization: Bearer $(cat {store}/gateway.token)\" \
             -H 'Content-Type: application/json' --data '{body}'"
        )
    }

    pub async fn until_reason(&self, user: &str, amount: u32, reason: &str) {
        let script = format!("{} | jq -r .context.reason", self.refund(user, amount));
        until_printed(self.shell, &script, reason).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repeated_run_keeps_every_key_and_adds_only_the_missing_shops() {
    let (cluster, shell) = retailer(one_node()).await;
    let enrol = |options: &str| enrol(&cluster.node(1).web_addr, options);
    let added =
        |options: &str| shell.output(&format!("{} --json | jq '.shops | length'", enrol(options)));

    shell.expect(1, &enrol("--place store:s1 --enforcement-point unknown"));
    let written = shell.output(CHECKSUMS);
    let refusal = shell.expect(1, &enrol("--place store:s1 --host other.test")).stderr;
    assert!(refusal.contains("written with other options"), "{refusal}");

    shell.output("mkdir shops/.enrolling; touch shops/.enrolling/ca.pem");
    assert_eq!(added("--place store:s1"), "1");
    assert_eq!(added("--where s"), "19");
    assert_eq!(added("--where s"), "0");
    assert_eq!(shell.output(CHECKSUMS), written);
    assert_eq!(shell.output("find shops -perm /077"), "shops/ca/ca.pem");

    shell.output("operator --org acme follower revoke shop-s2");
    let warning = shell.expect(0, &enrol("--where s")).stderr;
    assert!(warning.contains("skipped `store:s2`"), "{warning}");

    let shop = Computer::install(&shell, "s1");
    let _follower = shop.start("");
    shop.until_reason("kim", 20, PERMIT).await;

    let check = "bailiwick --token-file s1/gateway.token check user:kim refund/issue amount=20";
    shell.output(&format!("{check} --place store:s1"));
    shell.expect(3, &format!("{check} --place store:s2"));
    let place = "operator --org acme credential show shop-s1-gateway --json | jq -r .place";
    assert_eq!(shell.output(place), "store:s1");

    shell.output("cp shops/shop-s3/gateway.token s1");
    let refusal = shell.output(&shop.refund("kim", 20));
    assert!(refusal.contains("--enforcement-point") && !refusal.contains("login"), "{refusal}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_preview_or_a_mistake_writes_nothing() {
    let (cluster, shell) = retailer(one_node()).await;
    let enrol = |options: &str| enrol(&cluster.node(1).web_addr, options);
    shell.output(
        "echo 'token_file = \"mine\"' >template.toml
        bailiwick-node certs --dir other --cluster other
        cat other/ca.pem other/ca.key >both.pem",
    );

    shell.output(&enrol("--where s").replace("follower enrol", "--dry-run follower enrol"));
    for (options, exit, message) in [
        ("--place org", 2, "must be a store"),
        ("--place store:nowhere", 1, "not found"),
        ("--where s --upstream http://office.test", 2, "expected https://"),
        ("--where s --host '*.shops.test'", 1, "invalid host"),
        ("--where s --template template.toml", 2, "remove `token_file`"),
        ("--where s --upstream-ca both.pem", 1, "private key"),
    ] {
        let printed = shell.expect(exit, &enrol(options)).stderr;
        assert!(printed.contains(message), "{options}: {printed}");
    }
    assert!(!cluster.directory().join("shops").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_renewed_certificate_is_trusted_in_the_shop_but_not_by_the_clusters_clients() {
    let (cluster, shell) = retailer(one_node()).await;
    shell.output(&enrol(&cluster.node(1).web_addr, "--place store:s1"));
    let shop = Computer::install(&shell, "s1");

    shell.output("bailiwick-node certs --dir shops/ca --renew-followers shops/shop-*");
    shell.expect(1, "cmp shops/shop-s1/server.pem s1/server.pem");
    shell.output("cp shops/shop-s1/server.{pem,key} s1");
    let _follower = shop.start("");
    shop.until_reason("kim", 20, PERMIT).await;

    // curl exits with 60 if it cannot verify the server.
    shell.expect(60, &shop.refund("kim", 20).replace("server-ca.pem", "ca.pem"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_shop_keeps_deciding_while_its_key_is_rotated() {
    const RETIRE: &str =
        "operator --org acme follower retire-keys --all >/dev/null 2>&1 && echo retired";
    let (cluster, shell) = retailer(one_node()).await;
    shell.output(&enrol(&cluster.node(1).web_addr, "--place store:s1"));
    let shop = Computer::install(&shell, "s1");
    let follower = shop.start("");
    shop.until_reason("kim", 20, PERMIT).await;

    // A running follower switches by itself.
    shell.output("operator --org acme follower rotate-key --all --token-out second");
    shell.expect(1, RETIRE);
    shell.output("cp second/shop-s1/follower.token s1");
    until_printed(&shell, RETIRE, "retired").await;
    shell.output("operator --org acme user suspend lee");
    shop.until_reason("lee", 20, "subject_inactive").await;

    // An offline restart with a key that it has never used keeps the copy.
    shell.output("operator --org acme follower rotate-key shop-s1 --token-out third.token");
    cluster.stop(1);
    drop(follower);
    shell.output("cp third.token s1/follower.token");
    let _follower = shop.start("");
    shop.until_reason("kim", 20, PERMIT).await;

    // A retired key gets nothing but the notice of the follower's revocation.
    cluster.start_node(1).await;
    until_printed(&shell, RETIRE, "retired").await;
    shell.output("cp second/shop-s1/follower.token s1");
    until_printed(&shell, "grep -om1 'not know this key' s1.log", "not know this key").await;
    shop.until_reason("kim", 20, PERMIT).await;

    shell.output("operator --org acme follower revoke shop-s1");
    until_printed(&shell, "find s1/data -name 'bailiwick-copy-*'", "").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_inaccessible_file_is_not_taken_for_a_missing_one() {
    let (cluster, shell) = retailer(one_node()).await;
    let enrol = |options: &str| enrol(&cluster.node(1).web_addr, options);
    shell.output(&enrol("--place store:s1"));
    shell.output(
        "echo \"decision_log.file = 'data/log'\" | cat - shops/shop-s1/follower.toml >with-log
        mv with-log shops/shop-s1/logging.toml",
    );

    let preview = enrol("--place store:s2").replace("follower enrol", "--dry-run follower enrol");
    let check = "bailiwick-node check-config --config shops/shop-s1/logging.toml";
    for (path, script) in
        [("shops/ca", &*preview), ("shops/shop-s2", &preview), ("shops/shop-s1/data", check)]
    {
        shell.output(script);

        // Even root cannot follow a link to itself.
        shell.output(&format!("[ ! -e {path} ] || mv {path} moved; ln -s $PWD/{path} {path}"));
        let printed = shell.expect(1, script).stderr;
        assert!(printed.contains("Too many levels of symbolic links"), "{path}: {printed}");
        shell.output(&format!("rm {path}; [ ! -e moved ] || mv moved {path}"));
    }
}
