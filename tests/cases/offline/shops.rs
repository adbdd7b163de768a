//! A follower process in an ordinary shop: its network, its clock, its blocks and its log.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use bailiwick_node::follower::Upstream;
use bailiwick_node::lease::{Lease, Poll, Report};
use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::usage::Used;
use bailiwick_policy::version::VersionRange;
use bailiwick_rpc::certs::Authority;
use bailiwick_rpc::net::Tcp;
use bailiwick_rpc::token::Token;
use bailiwick_storage::codec::strict;
use bailiwick_tests::harness::script::{Background, Shell};
use bailiwick_tests::harness::*;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};

use crate::support::{one_node, settings, until_printed};

const FOLLOW: &str = "bailiwick-node follow --config shop.toml 2>>shop.log";
const PERMIT: &str = "permit_scope";
const SUSPENDED: &str = "subject_inactive";
const ENROL: &str = "
    for user in kim lee; do operator --org acme user create $user --place store:s1; done
    operator --org acme user-group create Cashiers
    operator --org acme user-group members add Cashiers kim lee
    operator --org acme rule create till --group Cashiers --allow refund/issue \
        --if 'resource.amount in 0..50'
    operator --org acme credential create enforcement-point gate --place s1 --token-out gate.token
    operator --org acme follower create shop --place store:s1 --enforcement-point gate \
        --token-out shop.token";

/// One node, and the keys of a follower at a store where `kim` and `lee` refund up to 50.
struct Shop {
    cluster: Cluster,
    shell: Shell,
    /// The follower's plain listener.
    address: String,
}

impl Shop {
    async fn enrol() -> Self {
        let cluster = Cluster::start(one_node()).await;
        seed::retailer(&cluster.node(1).caller, "acme", 2).await;

        let shell = Shell::new(&cluster, &settings());
        shell.output(ENROL);
        Self { cluster, shell, address: format!("127.0.0.1:{}", ports::free(1)[0]) }
    }

    /// Writes `shop.toml`, which starts with these lines.
    fn configure(&self, lines: &str) {
        let config = format!(
            "{lines}\nupstream = 'https://{}'\nplain_listen = '{}'\n\
             token_file = 'shop.token'\ndata = 'copy'\n",
            self.cluster.node(1).web_addr,
            self.address
        );
        std::fs::write(self.cluster.directory().join("shop.toml"), config).expect("a file");
    }

    fn start(&self, lines: &str) -> Background {
        self.configure(lines);
        self.shell.spawn(FOLLOW)
    }

    /// Starts a follower whose clock is wrong by an offset, such as `-3d`.
    fn start_with_clock(&self, offset: &str) -> (Background, Clock) {
        let clock = Clock::create(self.cluster.directory().join("offset")).expect("libfaketime");
        clock.set(offset);
        let variables = clock.environment().map(|(name, value)| format!("{name}={value:?}"));

        self.configure("");
        (self.shell.spawn(&format!("env {} {FOLLOW}", variables.join(" "))), clock)
    }

    /// A client of the node with the follower's key.
    fn upstream(&self) -> Upstream {
        let addresses = vec![self.cluster.node(1).web_addr.clone()];
        let key = Token::parse(&self.shell.output("cat shop.token")).expect("a key");
        Upstream::new(Arc::new(Tcp), addresses, self.cluster.ca(), key).expect("a CA")
    }

    /// The command that sends a request to one of the follower's AuthZEN routes.
    fn post(&self, route: &str, body: &Value) -> String {
        format!(
            "curl -s --noproxy '*' {}/access/v1/{route} \
             -H \"Authorization: Bearer $(cat gate.token)\" \
             -H 'Content-Type: application/json' --data '{body}'",
            self.address
        )
    }

    async fn until_reason(&self, request: &Value, reason: &str) {
        let script = format!("{} | jq -r .context.reason", self.post("evaluation", request));
        until_printed(&self.shell, &script, reason).await;
    }

    /// Waits until `follower list` shows a text.
    async fn until_listed(&self, text: &str) {
        let script = format!("operator --org acme follower list | grep -oF '{text}'");
        until_printed(&self.shell, &script, text).await;
    }

    async fn until_alarm(&self, text: &str) {
        let script = format!("{{ operator cluster status 2>&1 || true; }} | grep -oF '{text}'");
        until_printed(&self.shell, &script, text).await;
    }

    async fn until_logged(&self, text: &str) {
        until_printed(&self.shell, &format!("grep -om1 '{text}' shop.log"), text).await;
    }
}

fn refund(user: &str, amount: f64) -> Value {
    let properties = json!({"place": "store:s1", "amount": amount, "card": "4111"});
    json!({
        "subject": {"type": "user", "id": user},
        "action": {"name": "issue"},
        "resource": {"type": "refund", "id": "receipt-7", "properties": properties},
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_was_never_polled_takes_a_report() {
    let shop = Shop::enrol().await;
    let mut upstream = shop.upstream();

    let marks = [(Used::Credential(code("gate")).key(), (wall_clock(), wall_clock()))].into();
    upstream.report(&Report { marks, ..Report::default() }).await.expect("an accepted report");

    until_printed(
        &shop.shell,
        "operator --org acme audit usage 2>/dev/null | grep -v ^never | grep -cw gate",
        "1",
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_connects_through_a_proxy_with_a_password() {
    let shop = Shop::enrol().await;
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let proxy = listener.local_addr().expect("an address");
    let node = shop.cluster.node(1).web_addr.clone();
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            tokio::spawn(tunnel(client, node.clone()));
        }
    });

    let refused = shop.start(&format!("proxy = 'http://shop:guess@{proxy}'"));
    shop.until_logged("407 Proxy Authentication Required").await;
    drop(refused);
    assert!(!shop.shell.output("cat shop.log").contains("guess"));

    let _follower = shop.start(&format!("proxy = 'http://shop:p%40ss@{proxy}'"));
    shop.until_reason(&refund("kim", 20.0), PERMIT).await;
}

/// Serves one client of a proxy that lets `shop:p@ss` connect to one address.
async fn tunnel(client: TcpStream, target: String) -> std::io::Result<()> {
    let mut client = BufReader::new(client);
    let mut head = String::new();
    while client.read_line(&mut head).await? > "\r\n".len() {}

    if !head.starts_with(&format!("CONNECT {target} ")) || !head.contains("Basic c2hvcDpwQHNz") {
        return client.write_all(b"HTTP/1.1 407 No\r\ncontent-length: 0\r\n\r\n").await;
    }

    let mut server = TcpStream::connect(&target).await?;
    client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await?;
    copy_bidirectional(&mut client, &mut server).await.map(drop)
}

#[tokio::test(flavor = "multi_thread")]
async fn with_a_peer_ca_the_upstreams_ca_cannot_sign_a_copy() {
    let shop = Shop::enrol().await;
    shop.shell.output("bailiwick-node certs --dir other --cluster other --shared 127.0.0.1");
    let _follower = shop.start("tls.peer_ca = 'other/ca.pem'");
    shop.until_logged("not signed by a node of a trusted CA").await;

    shop.shell.output("cp $BAILIWICK_CA other/ca.pem");
    shop.until_reason(&refund("kim", 20.0), PERMIT).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn max_staleness_has_the_copy_confirmed_while_the_link_is_up() {
    let shop = Shop::enrol().await;
    let _follower = shop.start("");
    shop.until_reason(&refund("kim", 20.0), PERMIT).await;
    let status = format!(
        "{} -H 'X-Bailiwick-Consistency: max_staleness=0ms' -o /dev/null -w '%{{http_code}}'",
        shop.post("evaluation", &refund("kim", 20.0))
    );
    until_printed(&shop.shell, &format!("{status}; {status}"), "200200").await;

    shop.cluster.stop(1);
    assert_eq!(shop.shell.output(&status), "503");
    shop.until_reason(&refund("kim", 20.0), PERMIT).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_clock_before_the_start_of_the_nodes_certificate_does_not_prevent_connecting() {
    let shop = Shop::enrol().await;
    let _follower = shop.start_with_clock("-1000d");
    shop.until_reason(&refund("kim", 20.0), PERMIT).await;
    shop.until_listed("its clock is wrong").await;
    shop.until_alarm("clock is wrong by").await;
    shop.shell.output("operator cluster report report.json");
    let wrong_clocks =
        "jq -r '.followers[] | select(.build and .clock_error_ms != 0) | .id' report.json";
    assert_eq!(shop.shell.output(wrong_clocks), "shop");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_jump_of_the_clock_ends_grants_but_starts_none_and_opens_no_store() {
    let shop = Shop::enrol().await;
    shop.shell.output(
        "operator --org acme user create joe --place store:s1
        operator --org acme user-group members add Cashiers joe --from 1d
        operator --org acme user-group members add Cashiers lee --until 1d
        operator --org acme store edit s1 --time-zone UTC
        for days in 2 3; do
            operator --org acme store hours set org --date $(date -ud +${days}days +%F) --open 00:00-24:00
        done
        operator --org acme rule create large --group Cashiers --allow refund/issue --if 'store is open'",
    );
    let (_follower, clock) = shop.start_with_clock("+0");
    shop.until_reason(&refund("lee", 20.0), PERMIT).await;
    shop.cluster.stop(1);

    clock.set("+48h");
    shop.until_reason(&refund("lee", 20.0), "scope_missing").await;
    shop.until_reason(&refund("joe", 20.0), "scope_missing").await;
    shop.until_reason(&refund("kim", 900.0), "condition_failed").await;
    shop.until_reason(&refund("kim", 20.0), PERMIT).await;

    let mut list = refund("kim", 0.0);
    list["resource"] = json!({"type": "refund"});
    let filter = shop.shell.output(&shop.post("filter", &list));
    assert!(filter.contains("clock has jumped"), "{filter}");

    clock.set("+0");
    shop.until_reason(&refund("lee", 20.0), PERMIT).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_shops_log_has_its_refunds_but_not_its_hidden_buttons() {
    let shop = Shop::enrol().await;
    let _follower = shop.start(
        "decision_log.file = 'decisions.json'
        decision_log.one_in = 1
        decision_log.properties = ['resource.amount', 'context.mfa']
        decision_log.identities = true",
    );
    shop.until_reason(&refund("kim", 19.99), PERMIT).await;
    shop.cluster.stop(1);

    let buttons = json!({"evaluations": [refund("kim", 900.0)], "options": {"display_only": true}});
    let answers = shop.shell.output(&shop.post("evaluations", &buttons));
    assert_eq!(answers, r#"{"evaluations":[{"decision":false}]}"#);
    shop.until_reason(&refund("lee", 80.5), "condition_failed").await;

    let lines = "jq -c 'select(.decision) | [.subject, .decision, .resource_id, .properties]' decisions.json";
    let expected = [
        r#"["user:kim","permit","receipt-7",{"resource.amount":19.99}]"#,
        r#"["user:lee","deny","receipt-7",{"resource.amount":80.5}]"#,
    ];
    until_printed(&shop.shell, lines, &expected.join("\n")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn check_config_reads_a_followers_file() {
    const CHECK: &str = "bailiwick-node check-config --config shop.toml";
    let shop = Shop::enrol().await;
    shop.configure("decision_log.file = 'copy/decisions.json'");
    assert_eq!(
        shop.shell.output(&format!("{CHECK}; test ! -e copy")),
        "the configuration is valid"
    );

    for (line, message) in [
        ("proxy = 'shop:hunter2@proxy'", "line 1: `proxy`: expected http://"),
        ("proxy = 'http://shop:hunter2@proxy:1", "line 1"),
        ("tls.peer_ca = 'missing.pem'", "missing.pem"),
        ("decision_log.file = 'missing/log'", "cannot write `decision_log.file`"),
        ("decision_log = { file = '-', properties = ['amount'] }", "expected resource.NAME"),
    ] {
        shop.configure(line);
        let printed = shop.shell.expect(1, CHECK).stderr;
        assert!(printed.contains(message) && !printed.contains("hunter2"), "{printed}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn head_office_sees_the_build_and_an_expiring_certificate() {
    let shop = Shop::enrol().await;
    let company = Authority::create("company").expect("a CA");
    let day = Duration::from_secs(24 * 3_600);
    let now = SystemTime::now();

    for (name, end, note) in [("old", now - day, "has expired"), ("new", now + day, "expires soon")]
    {
        let issued = company.issue_operator_for(name, (now - 9 * day, end)).expect("a certificate");
        issued.write(shop.cluster.directory(), name).expect("its files");
        let _follower = shop.start(&format!(
            "web_listen = '127.0.0.1:0'\ntls = {{ certificate = '{name}.pem', key = '{name}.key' }}"
        ));
        shop.until_listed(&format!("its certificate {note}")).await;
        shop.until_alarm("is valid only until").await;
    }
    shop.until_listed(env!("CARGO_PKG_VERSION")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_denies_offline_survives_a_restart_and_reaches_head_office() {
    let shop = Shop::enrol().await;
    shop.shell.output("operator --org acme user edit kim --external-id E-17");
    let follower = shop.start("");
    shop.until_reason(&refund("E-17", 20.0), PERMIT).await;
    shop.cluster.stop(1);

    let printed = shop.shell.output("bailiwick-node block --data copy user:E-17");
    assert_eq!(printed, "blocked at this follower: user:kim");
    shop.until_reason(&refund("E-17", 20.0), SUSPENDED).await;

    drop(follower);
    let _follower = shop.start("");
    shop.until_reason(&refund("lee", 20.0), PERMIT).await;
    let answer = shop.shell.output(&shop.post("evaluation", &refund("kim", 20.0)));
    assert!(answer.contains(SUSPENDED), "{answer}");

    shop.cluster.start_node(1).await;
    shop.until_listed("blocked in the shop: user:kim").await;
    shop.shell.output("operator --org acme user suspend lee");
    shop.until_reason(&refund("lee", 20.0), SUSPENDED).await;
    shop.until_reason(&refund("kim", 20.0), SUSPENDED).await;

    shop.shell.output("bailiwick-node unblock --data copy user:kim");
    shop.until_reason(&refund("kim", 20.0), PERMIT).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_that_would_have_no_effect_fails() {
    let shop = Shop::enrol().await;
    let _follower = shop.start("");
    shop.until_reason(&refund("kim", 20.0), PERMIT).await;

    for (script, exit, message) in [
        ("bailiwick-node block --data copy kim", 2, "expected user:ID"),
        ("bailiwick-node block --data copy user:kin", 1, "check the ID"),
        ("bailiwick-node block --data . user:kim", 1, "holds no copy"),
        ("bailiwick-node unblock --data copy user:kim", 1, "has no block"),
        (": >copy/follower.lock; bailiwick-node block --data copy user:kim", 1, "ignores blocks"),
    ] {
        let printed = shop.shell.expect(exit, script).stderr;
        assert!(printed.contains(message), "{script}: {printed}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revoked_follower_is_listed_until_it_has_deleted_its_copy() {
    let shop = Shop::enrol().await;
    let follower = shop.start("");
    shop.until_listed("current").await;
    drop(follower);

    shop.shell.output("operator --org acme follower revoke shop");

    // A spare computer with the same key has no copy to delete.
    let spare = shop.shell.spawn(&format!("{FOLLOW} --data spare"));
    shop.until_logged("was revoked").await;
    shop.until_listed("revoked").await;
    drop(spare);

    let _follower = shop.start("");
    until_printed(&shop.shell, "operator --org acme follower list", "no results").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dismissal_names_the_shop_that_has_just_gone_offline() {
    let shop = Shop::enrol().await;
    let change = |line: &str| shop.shell.output(&format!("operator --org acme {line} 2>&1"));
    change("user create far --place store:s2");
    let follower = shop.start("");
    shop.until_listed("current").await;
    drop(follower);

    let elsewhere = change("user suspend far");
    assert!(!elsewhere.contains("cannot reach"), "{elsewhere}");

    for line in ["user suspend kim --json", "user-group members remove Cashiers lee"] {
        let result = change(line);
        assert!(result.contains("cannot reach 1 follower now: `shop` (store:s1)"), "{result}");
    }

    let shown: Value = serde_json::from_str(&change("follower show shop --json")).expect("JSON");
    let users = shown["copy"]["users"].as_array().expect("users");
    let standings = Vec::from_iter(users.iter().map(|it| [&it["id"], &it["standing"]]));
    assert_eq!(json!(standings), json!([["kim", "suspended"], ["lee", "changed"]]));
    assert_eq!(users[0]["until"], shown["decides_until"]);
    assert_eq!(shown["copy"]["missed_total"], 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_waits_for_the_shops_that_it_concerns() {
    let shop = Shop::enrol().await;
    let exit_of = |line: &str| {
        shop.shell.output(&format!("operator --org acme {line} >out 2>&1 && echo 0 || echo $?"))
    };

    assert_eq!(exit_of("user create far --place store:s2 --wait-for-followers 1s"), "0");
    for attempt in ["first", "repeated"] {
        assert_eq!(exit_of("user suspend kim --wait-for-followers 100ms"), "7", "{attempt}");
        assert!(shop.shell.output("cat out").contains("has not reached `shop`"));
    }

    let _follower = shop.start("");
    assert_eq!(exit_of("user suspend lee --wait-for-followers 60s"), "0");
    assert!(shop.shell.output(&shop.post("evaluation", &refund("lee", 5.0))).contains(SUSPENDED));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_confirms_only_what_it_has_saved() {
    let shop = Shop::enrol().await;
    let _follower = shop.start("");
    shop.until_listed("current").await;

    // A directory in place of the temporary file makes every save fail, even for root.
    shop.shell.output("mkdir copy/bailiwick-copy-lease.tmp");
    let dismissal = shop.shell.output("operator --org acme user suspend kim 2>&1");
    assert!(dismissal.contains("cannot reach 1 follower now: `shop`"), "{dismissal}");
    shop.until_reason(&refund("kim", 20.0), SUSPENDED).await;
    shop.until_listed("restart the follower only while its link is up").await;
    shop.shell.expect(7, "operator --org acme user suspend kim --wait-for-followers 1s");

    let shown = shop.shell.output("operator --org acme follower show shop --json");
    assert!(!shown.contains("restart the node"), "{shown}");
    let shown: Value = serde_json::from_str(&shown).expect("JSON");
    assert_eq!(shown["copy"]["missed_total"], 1);
    assert_eq!(shown["copy"]["users"][0]["standing"], "suspended");

    shop.shell.output("rmdir copy/bailiwick-copy-lease.tmp");
    shop.shell.output("operator --org acme user suspend lee --wait-for-followers 60s");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_problem_without_the_saved_lease_confirms_nothing_new() {
    let shop = Shop::enrol().await;
    let mut upstream = shop.upstream();
    let empty = Poll { version: Some(VersionRange::SUPPORTED.max), ..Poll::default() };
    let holding =
        |lease: &Lease| Poll { position: lease.position, terms: lease.terms, ..empty.clone() };
    let mut send = async |poll: Poll| -> Lease {
        let update = upstream.poll(&poll).await.expect("an update");
        strict::from_slice("lease", &update.lease.message).expect("a lease")
    };

    let old = send(empty.clone()).await;
    shop.shell.output("operator --org acme user suspend kim");
    let new = send(Poll { waits: true, ..holding(&old) }).await;

    // Earlier followers report a failed save like this.
    let problem = Some("cannot save the copy: read-only file system".to_owned());
    send(Poll { problem, ..holding(&new) }).await;
    let wait = "operator --org acme user suspend kim --wait-for-followers 100ms";
    shop.shell.expect(7, wait);

    send(holding(&new)).await;
    shop.shell.expect(0, wait);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dismissal_names_the_offline_shop_that_the_user_has_left() {
    let shop = Shop::enrol().await;
    let follower = shop.start("");
    shop.until_listed("current").await;
    drop(follower);

    shop.shell.output("operator --org acme user edit kim --place store:s2");
    let result = shop.shell.output("operator --org acme user suspend kim 2>&1");
    assert!(result.contains("cannot reach 1 follower now: `shop`"), "{result}");
}
