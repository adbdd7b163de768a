//! An operator gets through incidents by what the console and the command line show.

use std::path::Path;

use bailiwick_tests::harness::{BOUND, Cli, Progress, Ran, Terminal, until};

use super::pods::Pods;
use crate::support::settings;

const SIZE: (u16, u16) = (80, 24);

/// Three nodes, or the only one, with a store, its manager `mona` and its cashier `kit`.
async fn shop(count: usize) -> Pods {
    let pods = Pods::prepare("");
    pods.list(count);
    pods.start(&Vec::from_iter(0..count)).await;

    pods.succeed("org create shop --name Shop --owner ada").await;
    for line in [
        "store create york --name York",
        "till create york/t1",
        "user create kit --name Kit --place store:york",
        "user create mona --name Mona --type admin --place store:york",
        &format!("credential create user mona --user mona --token-out {}", pods.path("mona.key")),
    ] {
        change(&pods, line);
    }
    pods
}

#[track_caller]
fn change(pods: &Pods, line: &str) -> Ran {
    let ran = pods.run(&format!("--org shop --yes {line}"));
    assert_eq!(ran.code, 0, "{ran}");
    ran
}

fn node_program(pods: &Pods) -> Cli {
    Cli::bare(&settings().node_program, Path::new(&pods.path("")))
}

#[tokio::test(flavor = "multi_thread")]
async fn the_console_leads_through_a_lost_quorum_and_a_replacement() {
    let progress = Progress::begin();
    let pods = shop(3).await;
    let operator = pods.holder("operator").with_flag("--org", "shop").console(SIZE);
    let manager = pods.anonymous().with_flag("--token-file", &pods.path("mona.key")).console(SIZE);
    operator.expect("✓ 3/3 nodes");
    manager.expect("● connected");

    progress.phase("a backup is taken, by way of the palette");
    take_backup(&operator, &pods.path("first.backup"));

    progress.phase("one node is killed, and loses its directory");
    pods.wipe(2);
    operator.press("2");
    operator.expect("2/3 nodes: one more stops checks");
    manager.expect("a server is down; service continues");
    operator.press("1");
    operator.expect("node 3 is unreachable");
    assert!(!operator.text().contains("at risk"), "one cause is one alarm:\n{}", operator.text());
    operator.press("8 down down");
    operator.expect("unreachable, last contact");
    operator.expect("from nodes 1, 2:");
    operator.expect("data lost: run `bailiwick cluster replace pod-2`");

    progress.phase("a second node is killed");
    pods.pod(1).process.kill();
    expect_outage(&operator, &manager);

    progress.phase("it is started again, as the screen says");
    operator.press("8 home down");
    operator.expect("sudo systemctl start bailiwick");
    pods.start(&[1]).await;
    operator.expect("2/3 nodes");
    manager.expect("a server is down; service continues");

    progress.phase("the first node is replaced");
    replace_third_node(&pods, &operator);
    manager.expect_gone("a server is down");
    pods.verify(&[("pod-0", 1), ("pod-1", 2), ("pod-2", 4)]).await;

    progress.phase("the new node knows of the backup");
    let newest = pods.holder("operator").at(&[pods.pod(2).client.clone()]);
    let status = newest.expect(0, &["cluster", "status"]);
    assert!(status.stdout.contains("last backup: 2"), "{status}");
}

fn take_backup(operator: &Terminal, file: &str) {
    operator.press(":");
    operator.type_text("backup");
    operator.expect("Take a backup of the whole cluster");
    operator.press("enter");
    operator.expect("Encrypt to");
    operator.press("ctrl-u");
    operator.type_text(file);
    operator.press("enter enter");

    operator.expect("backed up revision");
    operator.press("8");
    operator.expect("Last backup:");
}

fn expect_outage(operator: &Terminal, manager: &Terminal) {
    for section in ["2", "1"] {
        operator.press(section);
        operator.expect("no quorum: checks and changes fail");
        assert!(!operator.text().contains("· leader"), "{}", operator.text());
    }
    manager.expect("outage: checks and changes fail: tell a platform operator");

    for console in [operator, manager] {
        assert!(!console.text().contains("Stores per access group"), "{}", console.text());
    }
}

fn replace_third_node(pods: &Pods, operator: &Terminal) {
    operator.press("end");
    operator.expect("r shows the plan");
    operator.press("r");
    operator.expect("3. start it: `sudo systemctl start bailiwick`");
    operator.expect("remove node 3 permanently");

    operator.type_text("3");
    operator.press("enter");
    operator.expect("waiting for node 4 to catch up");
    operator.expect("has not joined yet");

    pods.pod(2).process.start();
    operator.expect("✓ 3/3 nodes");
    operator.expect_gone("waiting for node 4");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restore_admits_the_first_operator_and_lists_what_it_undid() {
    let pods = shop(1).await;
    let backup = pods.path("night.backup");
    pods.succeed(&format!("cluster backup {backup}")).await;

    // The operator's certificate is newer than the backup.
    node_program(&pods).expect(0, &["certs", "--dir", &pods.path(""), "--operator", "new"]);
    change(
        &pods,
        &format!("credential create operator new --with-certificate {}", pods.path("new.pem")),
    );
    for line in [
        "credential revoke mona",
        "credential revoke new",
        "till suspend york/t1",
        "store suspend york",
        "store resume york",
        "store edit york --name Jorvik",
        "user suspend kit",
        "user erase kit",
    ] {
        change(&pods, line);
    }
    let export = pods.path("audit.jsonl");
    pods.succeed(&format!("audit export {export}")).await;

    pods.wipe(0);
    std::fs::copy(pods.path("new.pem"), pods.path("operator.pem")).expect("copied");
    std::fs::copy(pods.path("new.key"), pods.path("operator.key")).expect("copied");
    let restored = pods.offline(0, &["backup", "restore", &backup]);
    assert!(
        String::from_utf8_lossy(&restored.stdout).contains("is now registered"),
        "{restored:?}"
    );
    pods.start(&[0]).await;

    let console = pods.holder("operator").with_flag("--org", "shop").console(SIZE);
    console.expect("revoked access can be back, so run `bailiwick audit undone`");

    let undone = pods.succeed(&format!("audit undone {export}")).await;
    let commands = Vec::from_iter(
        undone.stdout.lines().flat_map(|it| it.strip_prefix("bailiwick --org shop ")),
    );
    let expected =
        ["credential revoke mona", "till suspend york/t1", "user remove kit", "user erase kit"];
    assert_eq!(commands, expected, "{undone}");
    assert!(undone.stderr.contains("were lost: new"), "{undone}");
    assert!(undone.stderr.contains("`store:york` changed (revision"), "{undone}");
    assert!(undone.stderr.trim_end().ends_with(", name)"), "no other loss: {undone}");
    for command in commands {
        change(&pods, command);
    }
    let again = pods.succeed(&format!("audit undone {export}")).await;
    assert!(!again.stdout.contains(" user "), "the user is erased again: {again}");

    let wrong = pods.run(&format!("audit undone {}", pods.path("node.toml")));
    assert!(wrong.code == 1 && wrong.stderr.contains("line 1: not an audit log entry"), "{wrong}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_handshake_names_its_cause() {
    let pods = shop(1).await;
    let other = pods.path("other");
    node_program(&pods)
        .expect(0, &["certs", "--dir", &other, "--cluster", "shop", "--shared", "127.0.0.1"]);
    let address = &pods.pod(0).client;

    for (ca, holder, address, cause) in [
        ("ca", "other/operator", address.clone(), "the node does not trust your certificate"),
        ("other/ca", "operator", address.clone(), "your CA file lacks the CA of the node's"),
        ("ca", "operator", address.replace("127.0.0.1", "localhost"), "lacks this host"),
    ] {
        let [ca, certificate] = [ca, holder].map(|name| pods.path(&format!("{name}.pem")));
        let key = pods.path(&format!("{holder}.key"));
        let flags =
            ["--nodes", &address, "--ca", &ca, "--certificate", &certificate, "--key", &key];

        let cli = Cli::bare(&settings().console_program, Path::new(&other));
        let ran = cli.run(&[&flags[..], &["whoami"]].concat());
        assert!(ran.stderr.contains(cause), "{ran}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn logout_removes_a_profile_only_once_its_credential_has_ended() {
    let pods = shop(1).await;
    let home = Cli::bare(&settings().console_program, Path::new(&pods.path("")));
    let log_in = |id: &str| {
        let file = pods.path(&format!("{id}.code"));
        change(&pods, &format!("user invite kit --code-out {file}"));
        let code = std::fs::read_to_string(file).expect("a code");
        pods.anonymous().expect(0, &["login", code.trim(), "--as", "kit", "--id", id]);
    };
    let logout = ["--profile", "kit", "logout"];

    log_in("first");
    assert!(home.expect(2, &logout).stderr.contains("`first` is still valid"));

    change(&pods, "credential revoke first");
    until("the profile is removed", BOUND, async || {
        let ran = home.run(&logout);
        if ran.code == 0 { Ok(()) } else { Err(ran.to_string()) }
    })
    .await;
    log_in("second");
    home.expect(0, &["--profile", "kit", "whoami"]);
}
